"""What a test starts from.

A `World` is one installation: the directory that `jeton init` makes (keys, ledger,
certificate, jeton.toml), with profiles from a real easy-rsa PKI. `World.serve`
starts its `Node`. `World.send` sends it raw bytes.
"""

import atexit
import functools
import json
import os
import re
import shutil
import socket
import ssl
import tempfile
import tomllib
import types
import unittest
from pathlib import Path

from processes import HARNESS, JETON, LOOPBACK, TIMEOUT_S, Node, config_option, free_port, must, run
from web import REST, Response, request


@functools.cache
def vpn_directory():
    """Makes one easy-rsa PKI for the whole run. Tests must not change it."""
    directory = Path(tempfile.mkdtemp(prefix="jeton-e2e-vpn-"))
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    port = free_port(socket.SOCK_DGRAM)
    must(["bash", HARNESS / "pki.sh", directory, str(port)])
    return directory


class World:
    """The directory of one node, with everything that the node needs."""

    alive = []
    # The program that a machine has. With JETON_FIRST, it starts with an older one, for upgrades.
    program = os.environ.get("JETON_FIRST") or JETON

    def __init__(self, profiles=None, host=LOOPBACK, init=(), program=None):
        self.program = program or self.program
        self.host = host
        self.dir = Path(tempfile.mkdtemp(prefix="jeton-e2e-"))
        self.has_tls = True
        self.port, self.admin_port = free_port(), free_port()
        self.url = f"https://localhost:{self.port}"
        self.config = self.dir / "jeton.toml"
        self.log = self.dir / "serve.log"
        self.node = None
        must([self.program, "init", "--dir", self.dir, "--public-url", self.url, *init])
        self.keys = {
            (purpose, role): path
            for purpose in ("profile", "admin")
            for role, pattern in (("signing", f"{purpose}-*.pem"), ("trusted", f"{purpose}/*.pem"))
            for path in (self.dir / "keys" / role).glob(pattern)
        }
        # Options of `init` set the source of profiles.
        self.configure(profiles or ("" if init else easy_rsa_source(vpn_directory())))

    def __enter__(self):
        World.alive.append(self)
        return self

    def __exit__(self, _, error, __):
        if self.node:
            self.node.kill()
        if error:
            error.add_note(self.last_log_lines())
        World.alive.remove(self)
        shutil.rmtree(self.dir, ignore_errors=True)

    def last_log_lines(self):
        """Returns the last 15 log lines, for a test that failed."""
        lines = self.log.read_text(errors="replace").splitlines() if self.log.exists() else []
        return "\n".join([f"last lines of {self.log}:", *lines[-15:]])

    def configure(self, profiles):
        """Sets the profile source and the listeners. Lifts the rate limits and
        extends the time limits for slow machines."""
        text = self.config.read_text()
        public, admin = f"{self.host.address}:{self.port}", f"127.0.0.1:{self.admin_port}"
        for door, address in ("public", public), ("admin", admin):
            line = rf'(?m)^(\[{door}\]\nlisten = )".*"$'
            text, count = re.subn(line, rf'\1"{address}"', text)
            assert count == 1, text
        limits = "[limits]\nrate_burst = 1000000\nrate_per_second = 1000000\n"
        limits += "head_time_s = 30\nhandshake_time_s = 30\n"
        self.config.write_text(f"{text}\n{profiles}\n{limits}")

    def behind_a_proxy(self):
        """Configures plain HTTP and trusts a proxy on this machine."""
        self.change("tls_cert =", 'plain_http = true\ntrusted_proxies = ["127.0.0.1"]\n#')
        self.change("tls_key =", "#tls_key =")
        self.has_tls = False
        return self

    def with_signing_key(self):
        """Configures a signing key, which a node does not have by default."""
        key = self.key("profile").relative_to(self.dir)
        self.change("[admin]\n", f'[admin]\nsigning_key = "{key}"\n')
        return self

    @property
    def audit_file(self):
        return self.dir / tomllib.loads(self.config.read_text())["log"]["audit"]

    @property
    def audit(self):
        """The events of the audit log, without checkpoints, and without a last line that is incomplete."""
        file = self.audit_file
        lines = file.read_text().splitlines(keepends=True) if file.exists() else []
        events = [json.loads(line) for line in lines if line.endswith("\n")]
        return [{key: event[key] for key in event if key != "checkpoint"} for event in events]

    def change(self, old, new):
        """Replaces a text in jeton.toml, which must contain it."""
        text = self.config.read_text()
        assert old in text, (old, text)
        self.config.write_text(text.replace(old, new, 1))

    def jeton(self, *arguments, **options):
        """Runs a jeton command with this configuration and returns its
        `CompletedProcess`."""
        command, *rest = arguments
        words = [self.program, command, *config_option(self), *rest]
        return run([*self.host.command_prefix, *map(str, words)], **options)

    def must(self, *arguments, **options):
        """Runs a jeton command that must succeed and returns its standard output."""
        done = self.jeton(*arguments, **options)
        if done.returncode:
            raise AssertionError(f"jeton {arguments} failed:\n{done.stdout}{done.stderr}")
        return done.stdout

    def mint(self, user="alice", **options):
        """Mints one token and returns the fields of `--format json`. `uses=3` stands
        for `--uses 3`."""
        return self.mint_each([user], **options)[0]

    def mint_each(self, users, **options):
        """Mints one token per user, in one batch."""
        arguments = [word for user in users for word in ("--user", user)]
        for name, value in options.items():
            arguments += [f"--{name.replace('_', '-')}", str(value)]
        if options.get("profile_type") == "autologin":
            arguments.append("--allow-autologin")
        lines = self.must("mint", "--unchecked", "--format", "json", *arguments).splitlines()
        return [types.SimpleNamespace(**json.loads(line)) for line in lines]

    def listed(self):
        """Returns the ledger's live tokens by id."""
        return {token["id"]: token for token in json.loads(self.must("list", "--format", "json"))}

    def key(self, purpose, role="signing"):
        """Returns the path of a key that `init` made; `role` is signing or trusted."""
        return self.keys[purpose, role]

    def serve(self, *options, **more):
        """Starts the node with the options of `Node` and waits until it is ready."""
        node = self.start(*options, **more)
        node.wait_until_ready()
        return node

    def start(self, *options, **more):
        """Starts the node without waiting until it is ready."""
        self.node = Node(self, *options, **more)
        return self.node

    def is_ready(self):
        """Returns `True` if `/readyz` answers 200."""
        try:
            return self.get("/readyz").status == 200
        except OSError:
            return False

    def connect(self, receive_buffer=None):
        """Opens a TLS connection that trusts only the node's own certificate.
        `receive_buffer` is in bytes; a small one makes a slow reader."""
        context = ssl.create_default_context(cafile=self.dir / "tls" / "cert.pem")
        plain = socket.socket()
        try:
            plain.settimeout(TIMEOUT_S)
            # As browsers and curl do. A request would wait 40 ms for the handshake's acknowledgment.
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if receive_buffer:
                plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
            plain.connect((self.host.address, self.port))
            if not self.has_tls:
                return plain
            return context.wrap_socket(plain, server_hostname="localhost")
        except BaseException:
            plain.close()
            raise

    def send(self, request):
        """Sends raw bytes and returns the first response."""
        with self.connect() as connection:
            connection.sendall(request)
            return Response.read(connection, request[:5] == b"HEAD ")

    def get(self, target, method="GET", headers=()):
        """Sends an ordinary request."""
        return self.send(request(target, method, headers))

    def download(self, token):
        """Redeems a token by the query form."""
        return self.get(f"{REST}?token={token}")

    def press(self, token):
        """Presses the button of the share page and follows it to the download."""
        return self.get(self.get(f"/t/{token}", method="POST").header("Location"))

    def curl(self, url, *options):
        """Fetches a URL with the real curl and returns the status and the body."""
        out = self.dir / "curl.out"
        out.unlink(missing_ok=True)
        status = must([*self.curl_command(out), *options, url])
        return int(status), out.read_bytes() if out.exists() else b""

    def curl_command(self, out):
        """Returns a curl command that writes the body to `out` and prints the status."""
        certificate = self.dir / "tls" / "cert.pem"
        limits = f"--max-time {TIMEOUT_S} --cacert {certificate}"
        return f"curl -sS {limits} -o {out} -w %{{http_code}}".split()


def easy_rsa_source(directory):
    """Returns the `[profiles]` section for a directory that pki.sh made."""
    return (
        f'[profiles]\nsource = "easy-rsa"\npki = "{directory}/pki"\n'
        f'template = "{directory}/client-template.txt"\ntls_crypt = "{directory}/tls-crypt.key"\n'
    )


def directory_source(directory):
    """Returns the `[profiles]` section for a directory of .ovpn files."""
    return f'[profiles]\nsource = "directory"\nroot = "{directory}"\n'


def profile_of(directory, files):
    """Returns a profile whose inline blocks, by their names, are these files of a directory."""
    profile = "client\nremote vpn.example.com\n"
    for name, file in files.items():
        pem = (directory / file).read_text().partition("-----BEGIN")
        profile += f"<{name}>\n{pem[1]}{pem[2]}</{name}>\n"
    return profile


class Case(unittest.TestCase):
    """A test case with the assertions that the suite shares."""

    def stop(self, world):
        """Stops a node gracefully."""
        world.node.terminate()
        self.assertEqual(world.node.wait_for_exit(), 0)

    def assert_profile(self, answer, user=None):
        self.assertTrue(answer.is_profile, answer)
        if user:
            self.assertEqual(answer.header("Content-Disposition").count(f"{user}.ovpn"), 2)

    def assert_refused(self, answer, status, text):
        """Asserts Access Server's XML error with this status, and `text` in its
        message."""
        self.assertEqual(answer.status, status, answer)
        self.assertEqual(answer.header("Content-Type"), "text/xml", answer)
        body = answer.body.decode()
        for element in ("<Error>", "<Type>", "<Synopsis>REST method failed</Synopsis>"):
            self.assertIn(element, body)
        self.assertIn(text, re.search("<Message>(.*)</Message>", body)[1])

    def assert_failed(self, done, *words):
        """Asserts exit code 1 and, on stderr, one `error:` line that contains the
        words and one `hint:` line."""
        self.assertEqual(done.returncode, 1, done)
        errors = re.findall("(?m)^error: .*", done.stderr)
        hints = re.findall("(?m)^hint: .*", done.stderr)
        self.assertEqual((len(errors), len(hints)), (1, 1), done.stderr)
        for word in words:
            self.assertIn(str(word), errors[0])
