"""Front proxies as they are run: those of the guide, and what others send."""

import socket
import ssl
from concurrent.futures import ThreadPoolExecutor

from fixtures import Case, World
from processes import TIMEOUT_S, free_port, wait_until
from proxies import Proxy
from web import REST, Response

CLIENT = "X-Forwarded-For: 192.0.2.7"
READY = f"GET /readyz HTTP/1.1\r\nHost: localhost\r\n{CLIENT}\r\n\r\n".encode()


class Front(Case):
    def assert_logged(self, world, words):
        wait_until(f"{words} in the log", lambda: words in world.log.read_text())

    def connect(self, world, source="127.0.0.1"):
        address = ("127.0.0.1", world.port)
        return self.enterContext(socket.create_connection(address, TIMEOUT_S, (source, 0)))


class BehindAProxy(Front):
    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(World().behind_a_proxy())
        cls.world.change(f'"{cls.world.url}"', f'"{cls.world.url}/vpn"')
        cls.world.change("head_time_s = 30", "head_time_s = 30\nkeep_alive_s = 1")
        cls.world.serve("--log-level", "info")

    def test_the_proxies_of_the_guide_pass_on_links_and_log_no_token(self):
        headings = ["nginx", "Caddy", "HAProxy with the certificate", "Traefik"]
        proxies = [Proxy(heading, self.world, free_port()) for heading in headings]
        with ThreadPoolExecutor(len(proxies)) as pool:
            list(pool.map(self.assert_passes_on, proxies))

    def assert_passes_on(self, proxy):
        plain, shared = self.world.mint_each(["alice", "bob"], network="127.0.0.5/32")
        link, page = f"/vpn{REST}?token={plain.token}", f"/vpn/t/{shared.token}"
        with proxy.running():
            self.assertEqual(proxy.get(link, "HEAD").status, 200, proxy.heading)
            claimed = {"X-Forwarded-For": "127.0.0.5"}
            self.assert_refused(proxy.get(link, "GET", claimed, "127.0.0.7"), 403, "network")
            self.assert_profile(proxy.get(link, headers={"Cookie": "a=" + "b" * 7_000}), "alice")
            self.assert_refused(proxy.get(link), 410, "used up")
            for language in ("de", "fr"):
                shown = proxy.get(page, headers={"Accept-Language": language})
                self.assertEqual(shown.header("Content-Language"), language)
            download = proxy.get(page, "POST", {"Referer": page}).header("Location")
            self.assertTrue(download.startswith(f"{page}/"), download)
            self.assert_profile(proxy.get(download), "bob")
            wait_until("a line for each request", lambda: proxy.log().count("127.0.0.5") >= 8)
            for minted in (plain, shared):
                self.assertNotIn(minted.token, proxy.log())

    def test_a_cache_turns_a_look_into_a_download_without_the_line_of_the_guide(self):
        link = f"{REST}?token={self.world.mint().token}"
        with Proxy("nginx", self.world, free_port()).running({"proxy_cache off;": ""}) as proxy:
            self.assertEqual([proxy.get(link, "HEAD").status, proxy.get(link).status], [200, 410])

    def test_a_proxy_may_keep_or_remove_the_path(self):
        token = self.world.mint(uses=4).token
        for base in ("", "/vpn"):
            for link in (f"{REST}?token={token}", f"{REST}/{token}"):
                self.assert_profile(self.world.get(base + link, headers=[CLIENT]))
            for path in ("/readyz", "/openvpn-api/profile"):
                self.assertEqual(self.world.get(base + path, headers=[CLIENT]).status, 200)
            moved = self.world.get(f"{base}/t/{token}.", headers=[CLIENT])
            self.assertEqual(moved.header("Location"), f"/vpn/t/{token}")
        self.assert_refused(self.world.get(f"/vpn{REST}/{token}", headers=[CLIENT]), 410, "used up")
        for base in ("/vpn/vpn", "/vpnx", "/other"):
            self.assertEqual(self.world.get(f"{base}/t/{token}", headers=[CLIENT]).status, 404)
        self.assert_logged(self.world, "no-such-path")
        self.assertNotIn(token, self.world.log.read_text())

    def test_only_the_idle_connection_of_a_proxy_stays_open(self):
        proxy = self.connect(self.world)
        proxy.sendall(READY)
        self.assertEqual(Response.read(proxy).status, 200)
        # One after the other, so that the proxy is idle for twice their time.
        for _ in range(2):
            other = self.connect(self.world, "127.0.0.9")
            other.settimeout(20)
            other.sendall(READY)
            self.assertEqual(Response.read(other).status, 200)
            self.assertEqual(other.recv(1), b"")
        proxy.sendall(READY)
        self.assertEqual(Response.read(proxy).status, 200)

    def test_reads_the_forms_of_addresses_that_proxies_send(self):
        for network, forms in {
            "192.0.2.7/32": ["192.0.2.7:51234", "::ffff:192.0.2.7", "unknown, 192.0.2.7"],
            "2001:db8::7/128": ["[2001:db8::7]:443", "2001:db8::7:51234", "2001:DB8::7%eth0"],
        }.items():
            link = f"{REST}?token={self.world.mint(uses=3, network=network).token}"
            for form in forms:
                self.assert_profile(self.world.get(link, headers=[f"X-Forwarded-For: {form}"]))

    def test_the_log_says_why_the_client_is_unknown(self):
        link = f"{REST}?token={self.world.mint().token}"
        for header, cause in [
            ("Via: 1.1 proxy", "sent no X-Forwarded-For"),
            ("X-Real-IP: 192.0.2.7", "sent Forwarded or X-Real-IP"),
            ("X-Forwarded-For: unix:", "is not an IP address"),
        ]:
            self.assert_refused(self.world.get(link, headers=[header]), 400, "proxy")
            self.assert_logged(self.world, cause)

    def test_each_request_that_is_not_served_has_a_status_and_a_line(self):
        link = f"{REST}?token={self.world.mint().token}"
        for method, headers, status, reason in [
            ("GET", ["Cookie: " + "c" * 70_000], 431, "head-too-large"),
            ("GET", [f"X-{number}: 1" for number in range(100)], 431, "too-many-headers"),
            ("GET", ["No colon"], 400, "malformed"),
            ("GET", ["Content-Length: 1"], 400, "unwanted-body"),
            ("PUT", [], 405, 'reason="method"'),
            ("PROXY TCP4 192.0.2.7 127.0.0.1 1 2\r\nGET", [], 400, "unexpected-proxy-header"),
        ]:
            self.assertEqual(
                self.world.get(link, method, [CLIENT, *headers]).status, status, reason
            )
            self.assert_logged(self.world, reason)
        with self.assertRaises(OSError):
            ssl.create_default_context().wrap_socket(self.connect(self.world), server_hostname="x")
        self.assert_logged(self.world, "unexpected-tls")
        self.assert_profile(self.world.get(link, headers=[CLIENT, "Cookie: " + "c" * 60_000]))


class WithTls(Front):
    def test_answers_plain_http_and_large_heads(self):
        world = self.enterContext(World())
        world.serve("--log-level", "info")
        plain = self.connect(world)
        plain.sendall(READY)
        self.assertEqual(Response.read(plain).status, 400)
        self.assert_logged(world, "plain-http")
        link = f"{REST}?token={world.mint().token}"
        self.assertEqual(world.get(link, headers=["Cookie: " + "c" * 40_000]).status, 431)
        self.assert_profile(world.get(link, headers=["Cookie: " + "c" * 30_000]))
        self.assertEqual(world.log.read_text().count("not served"), 2)


class SpareConnections(Front):
    def test_a_proxy_may_connect_ahead_of_need_and_the_node_still_stops(self):
        world = self.enterContext(World().behind_a_proxy())
        world.change("head_time_s = 30", "head_time_s = 1\nstop_time_s = 600")
        world.serve()
        proxy, _unused = self.connect(world), self.connect(world)
        self.assertEqual(self.connect(world, "127.0.0.9").recv(1), b"")
        proxy.sendall(READY)
        self.assertEqual(Response.read(proxy).status, 200)
        self.stop(world)
