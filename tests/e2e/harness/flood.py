"""Floods one door with connections that never finish what they began, and replaces those
that the node closes.

    flood.py PORT KIND TLS COUNT SOURCE RATE

KIND names what each connection sends, once: see `sent`. TLS is `tls` or `plain`. SOURCE
is an address, or `many` for many networks of 127.0.0.0/8. RATE is how many connections
it replaces each second at most.

Prints a line of JSON when it has finished with COUNT connections: they have sent
everything, or the node has closed them. Runs until stdin closes, and then prints how
many there were in all.
"""

import json
import os
import random
import resource
import select
import socket
import ssl
import sys
import time

# How many connections may be under way to the node at a time.
OPENING_MAX = 64
HEAD = b"POST /t/x HTTP/1.1\r\nHost: localhost\r\nConnection: keep-alive\r\n"


def sent(kind):
    """Returns what each connection sends after its handshake, if it has one."""
    if kind == "handshake":
        # The first 48 KiB of a ClientHello of 64 KiB, in records of 16 KiB.
        hello = b"\1\0\xff\xf0" + bytes(3 * 16_384 - 4)
        records = (hello[start : start + 16_384] for start in range(0, len(hello), 16_384))
        return b"".join(b"\x16\3\1\x40\0" + record for record in records)
    return {
        "silent": b"",
        "head": HEAD + b"X-Padding: " + b"v" * 16_000,
        "body": HEAD + b"Content-Type: application/json\r\nContent-Length: 900\r\n\r\n{",
    }[kind]


class Flood:
    def __init__(self, port, kind, is_tls, count, source):
        self.port, self.count, self.source = port, count, source
        self.message = sent(kind)
        self.tls = None
        if is_tls and kind not in ("silent", "handshake"):
            self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        self.events = select.epoll()
        # By file: the socket and what it has yet to send.
        self.open = {}
        self.opening = set()
        self.finished = 0

    def connect(self):
        plain = socket.socket()
        plain.setblocking(False)
        source = self.source
        if source == "many":
            source = f"127.{random.randrange(256)}.{random.randrange(256)}.7"
        plain.bind((source, 0))
        try:
            plain.connect(("127.0.0.1", self.port))
        except BlockingIOError:
            pass
        except OSError:
            # No port is free for now.
            plain.close()
            return False
        if self.tls:
            plain = self.tls.wrap_socket(plain, do_handshake_on_connect=False)
        self.open[plain.fileno()] = (plain, memoryview(self.message))
        self.opening.add(plain.fileno())
        self.events.register(plain.fileno(), select.EPOLLIN | select.EPOLLOUT)
        return True

    def go_on(self, file):
        """Continues the handshake, sends, and notices that the node closes."""
        connection, unsent = self.open[file]
        wanted = select.EPOLLIN
        try:
            if self.tls:
                connection.do_handshake()
            if unsent:
                unsent = unsent[connection.send(unsent) :]
            if unsent:
                wanted |= select.EPOLLOUT
            self.open[file] = connection, unsent
            if not connection.recv(4_096):
                return self.close(file)
        except (BlockingIOError, ssl.SSLWantReadError):
            pass
        except ssl.SSLWantWriteError:
            wanted |= select.EPOLLOUT
        except OSError:
            return self.close(file)
        if not unsent:
            self.finish(file)
        self.events.modify(file, wanted)

    def close(self, file):
        self.events.unregister(file)
        self.open.pop(file)[0].close()
        self.finish(file)

    def finish(self, file):
        if file in self.opening:
            self.opening.remove(file)
            self.finished += 1

    def run(self, rate):
        is_ready = False
        allowed, at = self.count, time.monotonic()
        self.events.register(0, select.EPOLLIN)
        while True:
            if is_ready:
                now = time.monotonic()
                allowed, at = min(allowed + (now - at) * rate, rate), now
            while (
                len(self.open) < self.count
                and len(self.opening) < OPENING_MAX
                and (allowed >= 1 or not is_ready)
                and self.connect()
            ):
                allowed -= 1
            for file, _ in self.events.poll(0.01):
                if file == 0:
                    return
                if file in self.open:
                    self.go_on(file)
            if not is_ready and self.finished >= self.count:
                is_ready, allowed, at = True, 0, time.monotonic()
                write(ready=True)


def write(**fields):
    print(json.dumps(fields), flush=True)


def main(port, kind, tls, count, source, rate):
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    # The good client of the test has to get its turn on a machine with two processors.
    os.nice(5)
    flood = Flood(int(port), kind, tls == "tls", int(count), source)
    flood.run(int(rate))
    write(finished=flood.finished)


if __name__ == "__main__":
    main(*sys.argv[1:])
