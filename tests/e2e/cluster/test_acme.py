"""The node gets and renews the certificate of its links, from Pebble and from servers that fail."""

import base64
import http.server
import json
import re
import socket
import ssl
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from cluster import ClusterCase, alarms
from fixtures import World
from fleet import download_node_of, share_secret
from pebble import Pebble, loopback_certificate
from processes import ENVIRONMENT, TIMEOUT_S, file_contents, free_port, must, wait_until
from tiers import long_story

NAME = "vpn.test"


def use_acme(world, directory, host=NAME, **settings):
    """Gives the links this host, and its certificate to `directory`."""
    settings = {"directory": directory.url, "ca_file": directory.ca_file, **settings}
    lines = "".join(f'{key} = "{value}"\n' for key, value in settings.items())
    text = re.sub(r'(?m)^(public_url = "https://)[^:]*', rf"\g<1>{host}", world.config.read_text())
    text = text.partition("\n[acme]")[0]
    world.config.write_text(f"{text}\n[acme]\nagree_to_terms = true\n{lines}")


def trusted(world, pebble, host=NAME):
    """Returns the certificate of a handshake that trusts only Pebble's root, or `None`."""
    context = ssl.create_default_context(cafile=pebble.roots)
    try:
        with socket.create_connection(("127.0.0.1", world.port), TIMEOUT_S) as plain:
            with context.wrap_socket(plain, server_hostname=host) as connection:
                return connection.getpeercert(binary_form=True)
    except OSError:
        return None


def status(world):
    """Returns the node's metrics about ACME."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        text = opener.open(f"http://127.0.0.1:{world.admin_port}/metrics").read().decode()
    except OSError:
        return {}
    return {name: int(value) for name, value in re.findall(r"(?m)^jeton_acme_(\w+) (\d+)", text)}


def wait_for_failure(world):
    """Returns what `healthcheck` says once an order has failed, and the seconds until the next."""
    wait_until("an order to fail", lambda: status(world).get("failed"))
    said = world.jeton("healthcheck")
    assert said.returncode == 0, said
    return said.stderr, status(world)["next_attempt_timestamp_seconds"] - time.time()


class BadDirectory(http.server.ThreadingHTTPServer):
    """Counts the requests, and answers each with `answer(handler)`."""

    def __init__(self, directory, answer):
        self.requests = 0

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(handler):
                self.requests += 1
                answer(handler)

            def log_message(self, *_):
                pass

        super().__init__(("127.0.0.1", free_port()), Handler)
        self.ca_file, key = loopback_certificate(directory)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.ca_file, key)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.url = f"https://127.0.0.1:{self.server_port}/dir"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Acme(ClusterCase):
    def setUp(self):
        super().setUp()
        self.world = self.stack.enter_context(World())

    def pebble(self, **options):
        options = {"tls_port": self.world.port, "http_port": free_port(), **options}
        return self.stack.enter_context(Pebble(**options))

    def test_gets_one_for_a_name_and_an_address_by_either_challenge(self):
        world, port = self.world, free_port()
        pebble = self.pebble(http_port=port, bad_nonces=5)
        for host, settings in (
            (NAME, {"challenge": "tls-alpn-01", "contact": "admin@example.com"}),
            ("127.0.0.1", {"challenge": "tls-alpn-01"}),
            ("other.test", {"http_listen": f"127.0.0.1:{port}"}),
            ("127.0.0.1", {"http_listen": f"127.0.0.1:{port}"}),
        ):
            with self.subTest(host=host, **settings):
                use_acme(world, pebble, host, **settings)
                world.must("config", "check")
                world.start()
                leaf = wait_until("a certificate", lambda at=host: trusted(world, pebble, at))
                if host == "127.0.0.1":
                    # Only the short profile is for addresses.
                    ends = ["openssl", "x509", "-noout", "-enddate"]
                    end = must(ends, input=ssl.DER_cert_to_PEM_cert(leaf)).strip().partition("=")[2]
                    self.assertLess(ssl.cert_time_to_seconds(end), time.time() + 7 * 86_400)
                self.assertEqual(status(world)["failed"], 0)
                self.assertNotIn("HTTPS certificate", world.jeton("healthcheck").stderr)
                with socket.socket() as probe:
                    self.assertNotEqual(probe.connect_ex(("127.0.0.1", port)), 0)
                self.stop(world)
        self.assertEqual((pebble.orders, pebble.count("accounts in memory")), (4, 1))
        self.assertNotIn("PRIVATE KEY", world.log.read_text())

    def test_renews_on_advice_under_load_and_outlasts_an_outage(self):
        world, pebble = self.world, self.pebble()
        use_acme(world, pebble, challenge="tls-alpn-01")
        world.change("tls_cert =", "#tls_cert =")
        world.change("tls_key =", "#tls_key =")
        world.start()
        first = wait_until("a certificate", lambda: trusted(world, pebble))

        def shake_hands(_):
            seen, deadline = [], time.monotonic() + TIMEOUT_S
            while len(set(seen)) < 2 and time.monotonic() < deadline:
                seen.append(trusted(world, pebble))
            return seen

        with ThreadPoolExecutor(2) as pool:
            clients = pool.map(shake_hands, range(2))
            pebble.suggest_renewing_now(first)
            world.node.send_sighup()
            seen = {leaf for client in clients for leaf in client}
        self.assertNotIn(None, seen)
        [second] = seen - {first}
        self.assertEqual(pebble.count("is a replacement of"), 1)

        pebble.stop()
        self.stop(world)
        world.start()
        self.assertEqual(wait_until("a handshake", lambda: trusted(world, pebble)), second)
        self.assertEqual(status(world)["failed"], 0)

    @long_story
    def test_renews_a_short_one_by_itself(self):
        world, pebble = self.world, self.pebble(lifetime=10)
        use_acme(world, pebble, challenge="tls-alpn-01")
        world.start()
        first = wait_until("a certificate", lambda: trusted(world, pebble))
        wait_until("the next one", lambda: trusted(world, pebble) not in (None, first))

    @long_story
    def test_names_a_closed_port_and_keeps_to_the_limits_in_a_crash_loop(self):
        world, pebble = self.world, self.pebble(tls_port=free_port())
        use_acme(world, pebble, challenge="tls-alpn-01")
        world.start()
        said, pause = wait_for_failure(world)
        self.assertRegex(said, f"open TCP port 443 of {NAME} .*the ACME server says .*not issued")
        self.assertTrue(0 < pause <= 60, pause)
        self.assertTrue(any("was not issued" in alarm for alarm in alarms(world)))
        for _ in range(3):
            world.node.kill()
            # The certificate of `init` serves meanwhile.
            world.serve()
        self.assertEqual(pebble.orders, 1)
        for failures in range(2, 6):
            world.node.send_sighup()
            wait_until("a failure", lambda n=failures: world.log.read_text().count("TCP port") >= n)
        world.node.send_sighup()
        wait_until("the limit", lambda: 3_000 < wait_for_failure(world)[1] < 3_600)
        self.assertEqual(pebble.orders, 5)

    @long_story
    def test_obeys_a_directory_that_refuses(self):
        def refuse(handler):
            handler.send_response(429)
            handler.send_header("Retry-After", "7200")
            handler.end_headers()

        directory = self.stack.enter_context(BadDirectory(self.world.dir, refuse))
        use_acme(self.world, directory)
        self.world.serve()
        said, pause = wait_for_failure(self.world)
        self.assertIn("the ACME server answers 429", said)
        self.world.node.send_sighup()
        wait_until("the reload", lambda: "profiles reloaded" in self.world.log.read_text())
        self.assertGreater(min(pause, wait_for_failure(self.world)[1]), 7_000)
        self.assertEqual(directory.requests, 1)

    def test_serves_and_stops_while_the_directory_is_silent(self):
        released = threading.Event()
        directory = self.stack.enter_context(BadDirectory(self.world.dir, lambda _: released.wait()))
        self.stack.callback(released.set)
        use_acme(self.world, directory)
        self.world.serve()
        wait_until("a request", lambda: directory.requests)
        self.assert_profile(self.world.download(self.world.mint().token))
        self.stop(self.world)
        self.world.serve()
        self.assertGreater(status(self.world)["next_attempt_timestamp_seconds"], time.time())
        self.assertEqual(directory.requests, 1)

    def test_finishes_its_order_after_a_kill(self):
        world, pebble = self.world, self.pebble(retryAfter={"authz": 1, "order": 3})
        use_acme(world, pebble, challenge="tls-alpn-01")
        world.start()
        wait_until("the signature", lambda: pebble.count("Issued certificate"))
        world.node.kill()
        order = world.dir / "ledger/acme/order"
        world.start()
        wait_until("a certificate", lambda: trusted(world, pebble))
        self.assertEqual((pebble.orders, order.exists()), (1, False))

    def test_names_the_package_of_root_certificates(self):
        server = self.stack.enter_context(BadDirectory(self.world.dir, lambda _: None))
        use_acme(self.world, server)
        self.world.change(f'ca_file = "{server.ca_file}"', "")
        with mock.patch.dict(ENVIRONMENT, SSL_CERT_FILE=str(self.world.dir / "missing"), SSL_CERT_DIR=""):
            self.world.start()
        self.assertRegex(wait_for_failure(self.world)[0], "no root certificates.*ca-certificates")

    def test_binds_an_external_account(self):
        world, key = self.world, base64.urlsafe_b64encode(b"k" * 32).decode().rstrip("=")
        pebble = self.pebble(externalAccountBindingRequired=True, externalAccountMACKeys={"id": key})
        use_acme(world, pebble, challenge="tls-alpn-01")
        world.start()
        self.assertIn("acme.eab_key_id", wait_for_failure(world)[0])
        self.stop(world)
        (world.dir / "eab.key").touch(0o600)
        (world.dir / "eab.key").write_text(f"{key}\r\n")
        use_acme(world, pebble, challenge="tls-alpn-01", eab_key_id="id", eab_key_file="eab.key")
        world.serve().send_sighup()
        wait_until("a certificate", lambda: trusted(world, pebble))

    def test_one_of_three_nodes_orders_and_another_answers(self):
        nodes = sorted(self.three_voters(), key=lambda node: node.id)
        pebble = self.pebble(tls_port=nodes[-1].port)
        for node in nodes:
            use_acme(node, pebble, challenge="tls-alpn-01")
            self.stop(node)
        # The first order may come before the last node runs. A reload repeats it.
        for node in nodes:
            node.start()
            wait_until("its listener", lambda one=node: status(one))
        wait_until("an order", lambda: pebble.orders)

        def one_for_all():
            if status(nodes[0]).get("failed"):
                nodes[0].node.send_sighup()
                wait_until("the next order", lambda: trusted(nodes[0], pebble))
            leaves = {trusted(node, pebble) for node in nodes}
            return leaves.pop() if len(leaves) == 1 else None

        first = wait_until("one certificate on all nodes", one_for_all)
        self.assertEqual(pebble.count("Issued certificate"), 1)

        self.stop(nodes[0])
        pebble.suggest_renewing_now(first)
        nodes[1].node.send_sighup()
        wait_until("a renewal", lambda: trusted(nodes[2], pebble) not in (None, first))
        nodes[0].start()
        wait_until("it on all nodes", lambda: one_for_all() not in (None, first))
        self.assertEqual(pebble.count("Issued certificate"), 2)
        self.assertEqual(pebble.count("accounts in memory"), 1)

        key = (nodes[0].dir / "ledger/acme/certificate.pem").read_text().splitlines()[3].encode()
        for node in nodes:
            for file, content in file_contents(node.dir).items():
                self.assertEqual(key in content, file.name == "certificate.pem", file)

    def test_a_download_node_answers_the_challenge_and_gets_the_certificate(self):
        world = share_secret(self.world)
        early, late = (self.stack.enter_context(download_node_of(world)) for _ in range(2))
        pebble = self.pebble(tls_port=early.port)
        use_acme(world, pebble, challenge="tls-alpn-01")
        world.start()
        wait_for_failure(world)
        early.start()
        wait_until("the download node", lambda: early.jeton("healthcheck").returncode == 0)
        world.node.send_sighup()
        leaf = wait_until("a certificate", lambda: trusted(early, pebble))

        late.start()
        wait_until("the next one", lambda: late.jeton("healthcheck").returncode == 0)
        self.assertEqual(trusted(late, pebble), leaf)
        self.assertEqual(pebble.count("Issued certificate"), 1)

    def test_says_what_is_wrong_with_its_settings(self):
        before = self.world.config.read_text()
        agrees = "agree_to_terms = true\n"
        for section, words in (
            ('contact = "a@example.com"', "needs `acme.agree_to_terms`"),
            (f'{agrees}directory = "http://127.0.0.1/dir"', "must be a URL"),
            (f'{agrees}contact = "a, b"', "one email address"),
            (f'{agrees}eab_key_id = "id"', "need each other"),
            (f'{agrees}ca_file = "missing.pem"', "`acme.ca_file`: cannot read"),
        ):
            self.world.config.write_text(f"{before}[acme]\n{section}\n")
            done = self.world.jeton("config", "check", "--format", "json")
            self.assertEqual(done.returncode, 1, section)
            self.assertIn(words, json.dumps(json.loads(done.stdout)))
