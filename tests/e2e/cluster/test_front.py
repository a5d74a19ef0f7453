"""What is in front of a node: a load balancer that may choose any member of one ledger, or
distinguish the tokens of two ledgers by their first characters; a proxy that passes on TLS; and
operators and monitoring systems on other machines."""

import base64
import re
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from cluster import Member, enable_cluster_listener, leader, own_id, promote
from fixtures import Case, World
from load_balancer import LoadBalancer
from operators import Operator
from processes import ROOT, free_port, wait_until
from web import REST, Response, request


class BehindOneName(Case):
    def setUp(self):
        self.stack = ExitStack()
        self.addCleanup(self.stack.close)
        self.proxy = self.stack.enter_context(LoadBalancer())

    def world(self):
        return self.proxy.configure_backend(self.stack.enter_context(World()))

    def test_members_share_their_counts_and_one_may_fail(self):
        first = enable_cluster_listener(self.world())
        first.serve()
        first.id = own_id(first)
        worlds = [first]
        for _ in range(2):
            worlds.append(self.proxy.configure_backend(self.stack.enter_context(Member(first))))
            worlds[-1].serve()
        promote(first, *worlds[1:])
        self.proxy.start(first.dir / "tls", {"jeton": worlds}, "default_backend jeton")
        tokens = [one.token for one in first.mint_each(["alice"] * 40, uses=1)]
        with ThreadPoolExecutor(16) as clients:
            answers = list(clients.map(self.proxy.download, tokens * 3))
        self.assertEqual(sum(answer.is_profile for answer in answers), 40)
        self.assertEqual({answer.status for answer in answers}, {200, 410})

        lost = leader(worlds)
        lost.node.kill()
        rest = [world for world in worlds if world is not lost]
        leader(rest)
        wait_until(
            "the proxy to drop the lost node",
            lambda: all(self.proxy.download(tokens[0]).status == 410 for _ in range(9)),
        )
        for token in [one.token for one in first.mint_each(["alice"] * 9, uses=1)]:
            self.assert_profile(self.proxy.download(token))
            self.assert_refused(self.proxy.download(token), 410, "used up")

    def test_the_first_characters_of_a_token_select_its_ledger(self):
        groups = {"a": self.world(), "b": self.world()}
        choice = "default_backend a\n"
        for name, world in groups.items():
            world.serve()
            prefix = self.token_prefix(world)
            self.assertTrue(world.mint().token.startswith(prefix))
            choice += (
                f"  use_backend {name} if {{ url_param(token) -m beg {prefix} }}"
                f" || {{ path_beg /t/{prefix} }}\n"
            )
        self.proxy.start(
            groups["a"].dir / "tls", {name: [world] for name, world in groups.items()}, choice
        )
        other = {"a": "b", "b": "a"}
        for name, world in groups.items():
            minted = world.mint(uses=2)
            self.assert_profile(self.proxy.download(minted.token))
            self.assertEqual(world.listed()[minted.id]["used"], 1)
            self.assert_profile(self.proxy.download(minted.token))
            self.assert_refused(self.proxy.download(minted.token), 410, "used up")
            # The other ledger does not know the token's key.
            target = f"{REST}?token={minted.token}"
            answer = groups[other[name]].get(target, headers=["X-Forwarded-For: 192.0.2.7"])
            self.assertEqual(answer.status, 404)

    @staticmethod
    def token_prefix(world):
        """Returns the prefix of all tokens of a key: the version and the key id."""
        key_id = world.key("profile").stem.removeprefix("profile-")
        return base64.urlsafe_b64encode(bytes.fromhex(f"01{key_id}")).decode()[:6]


class PassedOn(Case):
    """A proxy passes on connections from 127.0.0.9 without opening their TLS."""

    def test_a_node_knows_the_clients_of_a_proxy_that_passes_on_tls(self):
        with LoadBalancer() as proxy, World() as world:
            proxy_settings = 'trusted_proxies = ["127.0.0.9"]\nproxy_protocol = true'
            world.change("[public]\n", f"[public]\n{proxy_settings}\n")
            world.serve()
            for client, version in ("127.0.0.5", "send-proxy"), ("127.0.0.6", "send-proxy-v2"):
                proxy.pass_on(world, f"source 127.0.0.9 {version}")
                token = world.mint(uses=1, network=f"{client}/32").token
                self.assert_refused(self.ask(world, proxy, token, "127.0.0.7"), 403, "network")
                self.assert_profile(self.ask(world, proxy, token, client))
                clients = lambda: [event["client"] for event in world.audit[-1:]]
                wait_until("its line in the audit log", lambda: clients() == [client])
            world.must("healthcheck")
            # It would otherwise count as the address of all its clients.
            proxy.pass_on(world, "source 127.0.0.9")
            with self.assertRaises(OSError):
                self.ask(world, proxy, world.mint().token, "127.0.0.5")

    def test_the_guides_nginx_passes_clients_on_and_skips_nodes_that_are_down(self):
        guide = (ROOT / "docs" / "guide" / "cluster.md").read_text()
        [settings] = re.findall(r"(?ms)^```nginx\n(.*?)^```$", guide)
        with LoadBalancer() as proxy, World() as world:
            proxy_settings = 'trusted_proxies = ["127.0.0.9"]\nproxy_protocol = true'
            world.change("[public]\n", f"[public]\n{proxy_settings}\n")
            world.serve()
            for node, port in enumerate([free_port(), world.port, free_port()], 1):
                settings = settings.replace(f"node{node}.example.com:443", f"127.0.0.1:{port}")
            proxy.run_nginx(settings.replace("listen 443;", f"listen 127.0.0.1:{proxy.port}; proxy_bind 127.0.0.9;"))
            token = world.mint(uses=3, network="127.0.0.5/32").token
            self.assert_refused(self.ask(world, proxy, token, "127.0.0.7"), 403, "network")
            for _ in range(3):
                self.assert_profile(self.ask(world, proxy, token, "127.0.0.5"))

    def test_each_client_of_such_a_proxy_has_its_own_limit_of_connections(self):
        with LoadBalancer() as proxy, World() as world:
            proxy_settings = 'trusted_proxies = ["127.0.0.9"]\nproxy_protocol = true'
            world.change("[public]\n", f"[public]\n{proxy_settings}\n")
            world.change("= 1000000\nrate_per_second = 1000000", "= 5\nrate_per_second = 1")
            world.serve()
            proxy.pass_on(world, "source 127.0.0.9 send-proxy-v2")
            with self.assertRaises(OSError):
                for _ in range(200):
                    self.ask(world, proxy, "x", "127.0.0.5")
            self.assert_profile(self.ask(world, proxy, world.mint().token, "127.0.0.6"))

    @staticmethod
    def ask(world, proxy, token, client):
        context = ssl.create_default_context(cafile=world.dir / "tls" / "cert.pem")
        address = ("127.0.0.1", proxy.port)
        with socket.create_connection(address, 60, source_address=(client, 0)) as plain:
            with context.wrap_socket(plain, server_hostname="localhost") as connection:
                connection.sendall(request(f"{REST}?token={token}"))
                return Response.read(connection)


class FromOtherMachines(Case):
    def test_only_a_trusted_proxy_names_the_operators_address_in_the_audit_log(self):
        # The client wrote the first address, and the proxy added the second.
        headers = {"X-Forwarded-For": "198.51.100.1, 192.0.2.7"}
        for proxy, client in ("127.0.0.1", "192.0.2.7"), ("127.0.0.2", "127.0.0.1"):
            with self.subTest(proxy), World().behind_a_proxy() as world:
                world.change('["127.0.0.1"]', f'["{proxy}"]')
                world.serve()
                Operator(world).must("POST", "revocations", {"user": "bob"}, headers=headers)
                (event,) = wait_until("the audit log", lambda: world.audit)
                self.assertEqual((event["operator"], event["client"]), ("root", client))

    def test_operators_have_tls_and_monitoring_systems_a_door_of_their_own(self):
        with World() as world:
            world.change(f'"127.0.0.1:{world.admin_port}"', f'"0.0.0.0:{world.admin_port}"')
            metrics = free_port()
            world.change("[keys]\n", f'[metrics]\nlisten = "127.0.0.1:{metrics}"\n\n[keys]\n')
            world.serve()
            link = world.must("admin-link", "--role", "viewer")
            operators = f"https://localhost:{world.admin_port}"
            self.assertTrue(link.startswith(f"{operators}/sign-in#"), link)
            header = world.must("admin-link", "--role", "viewer", "--format", "header").strip()
            self.assertEqual(world.curl(f"{operators}/metrics")[0], 401)
            for path in "/metrics", "/api/v1/status", "/":
                self.assertEqual(world.curl(operators + path, "-LH", header)[0], 200, path)
            status, text = world.curl(f"http://127.0.0.1:{metrics}/metrics")
            self.assertEqual((status, b"jeton_ledger_ready 1" in text), (200, True))
            for path in "/", "/api/v1/status", "/sign-in":
                self.assertEqual(world.curl(f"http://127.0.0.1:{metrics}{path}")[0], 404)
