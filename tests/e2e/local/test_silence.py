"""Connections that never finish what they began keep no other client out, at any door.

Each flood holds more connections than the door has slots for. `make floods` holds 1,000
and 4,000 with the default limits, and prints how long good clients take.
"""

import functools
import http.client
import json
import math
import os
import socket
import ssl
import statistics
import subprocess
import sys
import time
from pathlib import Path

from cluster import enable_cluster_listener
from fixtures import Case, World
from operators import Operator
from processes import HARNESS, TIMEOUT_S
from tiers import long_story

FLOOD = HARNESS / "flood.py"
# The sizes of the floods, and whether to measure.
FULL = [int(count) for count in os.environ.get("FLOODS", "").split()]
# The admin door has 896 slots.
COUNTS = FULL or [1_000]
# How many connections a flood replaces each second. To measure, as many as it can.
RATE = 1_000_000 if FULL else 300
RSS_MAX_KB = 256 * 1024
# The time that a good client may take under a flood.
LATENCY_MAX_S = 0.25


class Flood:
    """A flood of a door, by a process of its own."""

    def __init__(self, port, kind, is_tls, count, source):
        tls = "tls" if is_tls else "plain"
        command = [sys.executable, "-B", FLOOD, str(port), kind, tls, str(count), source, str(RATE)]
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )

    def __enter__(self):
        assert json.loads(self.process.stdout.readline()) == {"ready": True}
        return self

    def __exit__(self, *_):
        # It closes stdin and waits.
        self.process.communicate(timeout=TIMEOUT_S)


class Floods(Case):
    # How long a good client waits before it asks again.
    pause_s = 0

    def world(self):
        world = self.enterContext(World())
        if FULL:
            # The default time limits.
            world.change("head_time_s = 30\nhandshake_time_s = 30\n", "")
        else:
            world.change("rate_burst", "connections = 800\nrate_burst")
        return world

    def assert_holds(self, world, port, is_tls, ask, source="127.0.0.1"):
        """Floods a door in all ways, and checks that `ask` gets its answers."""
        usual = [timed(ask) for _ in range(10)]
        kinds = ["silent", "handshake", "head", "body"] if is_tls else ["silent", "head", "body"]
        for count in COUNTS:
            for kind in kinds:
                # Without measuring, one kind from many networks stands for all.
                for sources in [source, "many"] if FULL or kind == "silent" else [source]:
                    with self.subTest(count=count, kind=kind, sources=sources):
                        with Flood(port, kind, is_tls, count, sources):
                            times = sample(ask, self.pause_s)
                            rss = resident_kb(world)
                        self.report(kind, sources, count, times, rss)
                        self.assertLess(rss, RSS_MAX_KB)
                        self.assert_quick(times, usual)

    def assert_quick(self, times, usual):
        if FULL:
            self.assertLess(percentile_99(times), LATENCY_MAX_S)
        # CI is busy and stalls now and then. Who has to wait for a flood's connections to
        # time out waits for 30 s.
        limit = max(1, 10 * statistics.median(usual))
        self.assertLess(statistics.median(times), limit)

    def report(self, kind, sources, count, times, rss):
        if FULL:
            door = self._testMethodName.removeprefix("test_").split("_door")[0]
            median, worst = statistics.median(times) * 1e3, percentile_99(times) * 1e3
            where = "many networks" if sources == "many" else "one address"
            print(
                f"{door:<13} {kind:<10} {count:>5} from {where:<13} median {median:>4.0f} ms,"
                f" p99 {worst:>4.0f} ms, {rss // 1024:>3} MB",
                flush=True,
            )

    def test_public_tls_door(self):
        world = self.world()
        world.serve()
        token = world.mint(uses="unlimited").token

        self.assert_holds(world, world.port, True, functools.partial(download, world, token))

    def test_public_plain_door(self):
        world = self.world().behind_a_proxy()
        # The flood does not come from the proxy.
        world.change('"127.0.0.1"', '"127.0.0.9"')
        world.serve()
        token = world.mint(uses="unlimited").token

        self.assert_holds(world, world.port, False, functools.partial(download, world, token))

    def test_admin_door(self):
        world = self.world()
        world.serve()
        operator = Operator(world)
        self.assert_holds(world, world.admin_port, False, lambda: operator.must("GET", "status"))

    @long_story
    def test_cluster_door(self):
        world = enable_cluster_listener(self.world())
        world.serve()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE

        def ask():
            """Asks to join, as a node without an invitation."""
            with socket.create_connection(("127.0.0.1", world.cluster_port), TIMEOUT_S) as plain:
                # As a node does.
                plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                with context.wrap_socket(plain) as connection:
                    connection.sendall(b"POST /join HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n")
                    reply = http.client.HTTPResponse(connection)
                    reply.begin()
                    self.assertEqual(reply.status, 400)

        # An unauthenticated subnet may connect 16 times a second.
        self.pause_s = 1 / 16
        self.assert_holds(world, world.cluster_port, True, ask, source="127.0.0.2")

    def test_requests_sent_ahead_take_little_memory(self):
        """The clients read no responses, so the node cannot answer all requests."""
        world = self.world().behind_a_proxy()
        world.serve()
        before = resident_kb(world)
        requests = b"GET /nothing HTTP/1.1\r\nHost: x\r\n\r\n" * 2_000
        for _ in range(10):
            client = self.enterContext(world.connect(receive_buffer=4_096))
            client.settimeout(0.2)
            with self.assertRaises(TimeoutError):
                for _ in range(1_000):
                    client.sendall(requests)
        self.assertLess(resident_kb(world) - before, 30 * 1024)

    def test_garbage_in_place_of_tls_is_not_logged(self):
        world = self.world()
        world.serve()
        for garbage in b"\x17\x03\x03\x00\x01x", b"\x15\x03\x03\x00\x02\x01\x64" * 5:
            with socket.create_connection(("127.0.0.1", world.port), TIMEOUT_S) as client:
                client.sendall(garbage)
                client.shutdown(socket.SHUT_WR)
                client.recv(99)
        self.assertNotIn("rustls", world.log.read_text())


def download(world, token):
    for answer in world.get("/readyz"), world.download(token):
        if answer.status != 200:
            raise ConnectionError(answer)


def timed(ask):
    """Returns how long a client waits, which is for ever if its connection is closed."""
    started = time.monotonic()
    try:
        ask()
    except (OSError, http.client.HTTPException):
        return math.inf
    return time.monotonic() - started


def sample(ask, pause_s):
    """Returns the times of good clients for half a second, or for three seconds to measure."""
    until = time.monotonic() + (3 if FULL else 0.5)
    times = []
    while time.monotonic() < until or len(times) < 5:
        times.append(timed(ask))
        time.sleep(pause_s)
    return times


def percentile_99(times):
    return sorted(times)[int(len(times) * 0.99)]


def resident_kb(world):
    """Returns the memory that the node uses."""
    status = Path(f"/proc/{world.node.pid}/status").read_text()
    return next(int(line.split()[1]) for line in status.splitlines() if line.startswith("VmRSS"))
