"""No command hands out a dead link in silence, and none raises a false alarm."""

import json
import shutil
import socket
import time

from clocks import shifted
from fixtures import Case, World
from operators import Operator
from processes import ENVIRONMENT, JETON, free_port, must, wait_until
from proxies import Proxy
from sites import said
from tiers import long_story


def warnings(done):
    assert done.returncode == 0, done
    return [line for line in done.stderr.splitlines() if line.startswith("warning: ")]


class LinkCase(Case):
    def setUp(self):
        self.world = self.enterContext(World())

    def mint(self, *words):
        return self.world.jeton("mint", "--user", "alice", *words)

    def assert_links(self, state, cause=None):
        """Asserts what `status` and the metrics say, and that `mint` warns only of `cause`."""
        done = self.world.jeton("status", "--format", "json")
        self.assertEqual(json.loads(done.stdout)["links"]["state"], state, done.stdout)
        self.assertEqual(done.returncode, int(state == "dead"), done.stdout)
        metrics = Operator.anonymous(self.world).request("GET", "/metrics").text
        self.assertIn(f'jeton_link_check{{state="{state}"}} 1', metrics)
        lines = warnings(self.mint())
        self.assertEqual(len(lines), int(bool(cause)), lines)
        self.assertIn(cause or "", "".join(lines))


class BehindAProxy(LinkCase):
    def setUp(self):
        super().setUp()
        self.port = free_port()
        self.world.behind_a_proxy().change(self.world.url, f"https://localhost:{self.port}")
        self.world.serve()
        self.nginx = Proxy("nginx", self.world, self.port)

    def with_share_links(self, action):
        return self.nginx.running({"location / {": f"location /t/ {{ {action}; }} location / {{"})

    def test_commands_follow_a_proxy_that_starts_and_stops(self):
        world = self.world
        self.assert_links("dead", "the connection is refused")
        for command in ["user", "list"], ["device", "list"]:
            [line] = warnings(world.jeton(*command))
            self.assertIn("links-unreachable", line)
        self.assertIn("no link works", Operator(world).request("GET", "/users").text)
        for command in ["config", "check"], ["cluster", "status", "--check"], ["healthcheck"]:
            world.must(*command)

        with self.nginx.running():
            self.assert_links("working")
            self.assertEqual(world.jeton("user", "list").stderr, "")
            self.assertNotIn("Needs attention", Operator(world).request("GET", "/users").text)
        wait_until("a warning without `status`", lambda: warnings(self.mint()))
        self.assertEqual([event for event in world.audit if event.get("reason")], [])

    def test_a_proxy_that_does_not_forward_links_is_an_error(self):
        upstream = f"127.0.0.1:{self.world.port}"
        for action, cause in [
            (f"return 302 http://{upstream}/t/check", "status 302"),
            (f"proxy_pass http://127.0.0.1:{free_port()}", "status 502"),
            (f"proxy_pass http://{upstream}", "does not send the client's address"),
        ]:
            with self.subTest(action), self.with_share_links(action):
                self.assert_links("dead", cause)

    @long_story
    def test_another_ledger_and_a_hung_proxy_are_errors_but_an_allow_list_is_none(self):
        other = self.enterContext(World())
        other.serve()
        with self.with_share_links(f"proxy_pass https://127.0.0.1:{other.port}"):
            self.assert_links("dead", "another ledger")
        with socket.create_server(("127.0.0.1", self.port)):
            self.assert_links("dead", "times out")
        with self.with_share_links("deny all"):
            self.assert_links("unchecked")

    @long_story
    def test_the_other_proxies_of_the_guide_raise_no_alarm(self):
        shutil.rmtree(self.nginx.dir)
        for heading in "Caddy", "HAProxy with the certificate", "Traefik":
            with self.subTest(heading), Proxy(heading, self.world, self.port).running() as proxy:
                self.assert_links("working")
            shutil.rmtree(proxy.dir)


class Directly(LinkCase):
    def test_an_example_url_is_not_checked_and_a_changed_url_needs_a_restart(self):
        self.world.change(self.world.url, "https://vpn.example.com")
        self.world.behind_a_proxy().serve()
        self.assert_links("unchecked")
        self.world.change("https://vpn.example.com", "https://links.example.com")
        self.assert_links("unchecked", "systemctl restart jeton")

    def test_an_untrusted_key_is_a_warning_and_a_revoked_key_a_failure(self):
        world = self.world
        world.serve()
        self.assert_links("working")
        key = world.must("key", "new").strip()
        done = self.mint("--key", key)
        [line] = warnings(done)
        self.assertIn("systemctl reload jeton", line)
        self.assertNotIn("Not recorded", done.stderr)

        world.node.send_sighup()
        wait_until("the reload", lambda: not warnings(self.mint("--key", key)))
        world.must("revoke", "--user", "alice")
        self.assert_profile(world.download(json.loads(self.mint("--format=json").stdout)["token"]))
        world.must("revoke", "--key", key)
        done = self.mint("--key", key)
        self.assert_failed(done, "could never work")
        self.assertEqual(done.stdout, "")

    def test_mint_waits_out_the_first_minute_of_a_ledger(self):
        shutil.rmtree(self.world.dir / "ledger")
        new = [JETON, "ledger", "new", "--config", self.world.config]
        began = int(time.time())
        must([*shifted("-57"), *new], env=ENVIRONMENT | {"NO_FAKE_STAT": "1"})
        link = json.loads(self.mint("--format=json").stdout)
        self.assertGreaterEqual(time.time(), began + 3)
        self.world.serve()
        self.assert_profile(self.world.download(link["token"]))

    def test_save_is_one_counted_download_into_a_new_private_file(self):
        world, file = self.world.behind_a_proxy(), self.world.dir / "alice.ovpn"
        self.assert_failed(self.mint("--save", file), "cannot reach the service")
        world.serve()
        self.assert_failed(self.mint("--save", file, "--user", "bob"), "one profile")
        self.assert_failed(self.mint("--save", file / "below"), "cannot create")
        self.assertFalse(file.exists())

        self.assertNotIn("/t/", said(self.mint("--save", file), 0))
        profile = file.read_text()
        self.assertRegex(profile, r"(?s)\A# jeton download .*<key>.*>\n\Z")
        self.assertEqual(file.stat().st_mode & 0o777, 0o600)
        self.assert_failed(self.mint("--save", file), "exists")
        self.assertEqual(file.read_text(), profile)
        [link] = json.loads(world.must("list", "--state", "all", "--format", "json"))
        self.assertEqual(link["used"], 1)
