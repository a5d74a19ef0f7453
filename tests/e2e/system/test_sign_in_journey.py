"""From a company account to a tunnel and its end, with real providers, Chromium and OpenVPN.
The screenshots of the pages are kept as screenshots/account-*.png."""

import json
import re
from contextlib import contextmanager

import real_providers
import vpn
from accounts import add_sign_in, assert_no_secrets
from cluster import enable_cluster_listener
from fixtures import Case, World
from machine import enter_network
from processes import E2E, HARNESS, ROOT, free_port, run, wait_until
from sites import Site, said
from test_mail_journey import SHARE, logo
from test_sign_in_nodes import add_two_nodes
from tiers import long_story

SCENARIO_TIMEOUT_S = 600
RULES = {"users": ["group:earthlings"], "operators": ["group:timelords"]}
# Sends each request to the next node, also within a connection.
BALANCER = """\
global
    maxconn 100
    log stdout format raw daemon
listen nodes
    mode http
    bind 127.0.0.1:{port} ssl crt {certificate}
    balance roundrobin
    log global
    log-format "%s served %HP"
    timeout connect 60s
    timeout client 60s
    timeout server 60s
"""
# Runs the real program without its D-Bus modules, which it needs only to store a profile.
OPENVPN3_AS = """
import runpy, sys, unittest.mock
sys.modules["dbus"] = sys.modules["openvpn3"] = unittest.mock.Mock(**{"constants.VERSION": "0"})
runpy.run_path("/usr/bin/openvpn3-as", run_name="__main__")
"""


class Journey(Case):
    def setUp(self):
        vpn.require_tunnel()
        self.site = site = self.enterContext(Site())
        self.addCleanup(enter_network, self.enterContext(open("/proc/thread-self/ns/net")))
        site.add(f"management {site.vpn}/management.sock unix")
        self.server = site.start_vpn()
        enter_network(self.enterContext(open(f"/proc/{self.server.process.pid}/ns/net")))
        self.world = self.enterContext(World(init=["--openvpn", site.vpn, "--issue"]))
        self.admin_url = f"http://127.0.0.1:{self.world.admin_port}"

    def serve(self, provider, devices=1):
        world = self.world.with_signing_key()
        (world.dir / "logo.png").write_bytes(logo())
        world.config.write_text(world.config.read_text() + SHARE)
        redirects = [f"{world.url}/account/callback", f"{self.admin_url}/sign-in/callback"]
        issuer = provider(self.site, redirects)
        add_sign_in(world.config, issuer, real_providers.SECRET, devices=devices, **RULES)
        world.serve()

    @contextmanager
    def scenario(self, name, **options):
        """Runs a scenario in the browser, beside the block. It must succeed."""
        site = self.site
        (E2E / "screenshots").mkdir(exist_ok=True)
        options |= {"name": name, "screenshots": str(E2E / "screenshots")}
        options |= {"publicUrl": self.world.url, "adminUrl": self.admin_url}
        site.write(site.dir / "options", json.dumps(options | {"directory": str(site.dir)}))
        command = 'TMPDIR=$PWD exec node "$0" <options'
        self.browser = site.start("browser", "sh", "-c", command, E2E / "browser" / f"{name}.mjs")
        yield
        self.assertEqual(self.browser.process.wait(SCENARIO_TIMEOUT_S), 0, self.browser.log)

    @contextmanager
    def after(self, step):
        """Runs the block while the scenario pauses after `step`."""
        browser, line = self.browser, f"paused: {step}"
        wait_until(step, lambda: browser.has_exited or browser.has_logged(line), SCENARIO_TIMEOUT_S)
        self.assertFalse(browser.has_exited, browser.log)
        yield
        (self.site.dir / step).touch()

    def connect(self, profile):
        tunnel = self.site.dial(profile, wait_s=60)
        self.assertTrue(tunnel.is_up and tunnel.passes_ping(), tunnel.client.log)
        return tunnel

    def assert_ends(self, tunnel, profile):
        wait_until("the end of the tunnel", lambda: not tunnel.passes_ping(1))
        self.assertTrue(tunnel.client.logs("server-pushed"), tunnel.client.log)
        tunnel.client.kill()
        certificate = profile.read_text().partition("<cert>")[2]
        subject = said(run(["openssl", "x509", "-noout", "-subject"], input=certificate), 0)
        client = self.site.start("revoked", "openvpn", "--config", profile)
        name = subject.rpartition("=")[2].strip()
        self.assertTrue(self.server.logs(f"certificate revoked: CN={name}"), self.server.log)
        client.kill()

    def manage_devices(self, *others):
        site = self.site
        old, new = site.dir / "old.ovpn", site.dir / "new.ovpn"
        # Run it in the nodes' process namespace, or they would not recognize the server in its report.
        site.background("enforce", [site.program, "enforce", "--config", self.world.config])
        with self.scenario("account"):
            with self.after("added"):
                tunnel = self.connect(old)
            with self.after("offered"):
                self.assertTrue(tunnel.passes_ping())
            with self.after("replaced"):
                self.assert_ends(tunnel, old)
                tunnel = self.connect(new)
            with self.after("revoked"):
                self.assert_ends(tunnel, new)

        # Two each of codes, links and sessions.
        secrets = (site.dir / "secrets").read_text().split()
        self.assertEqual(len(secrets), 6)
        for world in *others, self.world:
            assert_no_secrets(world, [*secrets, real_providers.SECRET])

    def test_a_user_manages_devices_with_oidc_provider(self):
        self.serve(real_providers.oidc_provider)
        self.manage_devices()

    @long_story
    def test_a_user_manages_devices_with_lemonldap(self):
        self.serve(real_providers.lemonldap)
        self.manage_devices()

    def test_a_user_manages_devices_with_each_request_at_another_node(self):
        site, world = self.site, enable_cluster_listener(self.world)
        public_port, world.port = world.port, free_port()
        world.change(f'"127.0.0.1:{public_port}"', f'"127.0.0.1:{world.port}"')
        self.serve(real_providers.oidc_provider)
        others = add_two_nodes(self, world, real_providers.ISSUER, **RULES)

        pem = "".join((world.dir / "tls" / name).read_text() for name in ("cert.pem", "key.pem"))
        text = BALANCER.format(port=public_port, certificate=site.write(site.dir / "tls.pem", pem))
        for number, node in enumerate([world, *others]):
            text += f"    server node{number} 127.0.0.1:{node.port} ssl verify none\n"
        balancer = site.start("balancer", "haproxy", "-f", site.write(site.dir / "haproxy", text))
        wait_until("the load balancer", lambda: site.get(f"{world.url}/readyz") == 200)
        self.manage_devices(*others)
        self.assertEqual(len(set(re.findall(r"(node\d) served \S*/account", balancer.log))), 3)

    @long_story
    def test_the_pages_of_signing_in_fit_and_are_accessible(self):
        self.serve(real_providers.oidc_provider, devices=2)
        self.world.must("mint", "--user", "msmith")
        languages = [path.parent.name for path in ROOT.glob("crates/jeton-api/locales/*/account.ftl")]
        with self.scenario("account_pages", languages=languages):
            self.assertEqual(len(languages), 14)

    def test_openvpn3_as_shows_where_to_sign_in_and_sends_no_password(self):
        world = self.world.with_signing_key()
        add_sign_in(world.config, real_providers.ISSUER)
        world.serve()
        # It prints each request that it sends. Without a terminal, it reads the password on stdin.
        client = [HARNESS / "clients.sh", "run", "env", "OPENVPN3_DEBUG=1"]
        client += ["python3", "-c", OPENVPN3_AS]
        for path, options in ("GetUserlogin", []), ("GetAutologin", ["--autologin"]):
            command = [*client, "--insecure-certs", "--username", "alice", *options, world.url]
            output = said(run(command, input="the company password\n", start_new_session=True))
            self.assertIn(f"Sign in at {world.url}/account in a browser", output)
            [sent] = re.findall("(?m)^send: .*", output)
            self.assertIn(f"GET /rest/{path}", sent)
            self.assertNotIn("authorization", sent.lower())
