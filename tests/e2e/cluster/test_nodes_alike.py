"""What keeps a cluster correct after the join: settings, the HTTPS certificate, and restarts."""

import socket
import ssl
import threading
import time

from cluster import ClusterCase, unverified_context
from processes import ENVIRONMENT, JETON, TIMEOUT_S, file_contents, must, wait_until
from terminal import converse
from web import REST, Response, request

NEW_CERTIFICATE = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes".split()


def differences(node):
    return [line for line in node.jeton("status").stdout.splitlines() if "nodes-differ" in line]


def restart(node):
    node.node.terminate()
    node.node.wait_for_exit()
    node.start()
    wait_until("the node", lambda: node.jeton("healthcheck").returncode == 0)


def issue(node, issuer, days):
    """Replaces the node's HTTPS certificate as certbot would. Returns the new one."""
    ca, ca_key = node.dir / f"{issuer}.crt", node.dir / f"{issuer}.key"
    if not ca.exists():
        must([*NEW_CERTIFICATE, "-subj", f"/CN={issuer}", "-keyout", ca_key, "-out", ca])
    options = ["-subj", "/CN=links", "-days", str(days), "-CA", ca, "-CAkey", ca_key]
    options += ["-addext", "basicConstraints=CA:false", "-addext", "subjectAltName=DNS:localhost"]
    leaf = must([*NEW_CERTIFICATE, *options, "-keyout", node.dir / "tls/key.pem"])
    (node.dir / "tls/cert.pem").write_text(leaf + ca.read_text())
    return ssl.PEM_cert_to_DER_cert(leaf)


def presented(node):
    return ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(("127.0.0.1", node.port)))


class Alike(ClusterCase):
    def test_setup_takes_the_public_url_and_proxies_only_on_the_word_of_the_administrator(self):
        first = self.first()
        second = self.member(first)
        # The others follow the only node with private keys.
        second.change("signing = ", "#signing = ")
        second.change("[limits]\n", "[limits]\nconnections = 500\n")
        restart(second)
        url = first.url.replace("localhost", "127.0.0.1")
        first.change(first.url, url)
        first.change("[limits]\n", '[share]\nname = "Example Ltd"\n[limits]\n')
        restart(first)
        (found,) = wait_until("the difference", lambda: differences(first))
        self.assertRegex(found, f"{second.cluster_port} .*: public_url, share.name in jeton.toml")

        unconfirmed = second.jeton("setup", "--yes")
        self.assertEqual(unconfirmed.returncode, 1)
        self.assertIn("Example Ltd", second.config.read_text())
        self.assertNotIn(url, second.config.read_text())
        confirmed = second.jeton("setup", "--yes", "--public-url", url)
        self.assertEqual(confirmed.returncode, 0, confirmed)
        self.assertIn("Restart `jeton serve`", confirmed.stderr)
        self.assertTrue(differences(first), "a setting counts once it is in effect")
        restart(second)
        wait_until("equal nodes", lambda: not differences(first))

        first.change("[public]\n", '[public]\ntrusted_proxies = ["192.0.2.7"]\n')
        first.node.kill()
        first.start()
        wait_until("the proxy", lambda: "trusted_proxies" in second.jeton("setup", "--yes").stderr)
        command = [JETON, "setup", "--config", second.config]
        self.assertEqual(converse(command, ENVIRONMENT, [("change? [y/N] ", "\n")])[0], 1)
        self.assertNotIn("192.0.2.7", second.config.read_text())
        dialogue = [("change? [y/N] ", "y\n"), ("] ", "y\n")]
        self.assertEqual(converse(command, ENVIRONMENT, dialogue)[0], 0)
        self.assertIn("192.0.2.7", second.config.read_text())

    def test_a_renewed_certificate_spreads_only_if_it_is_from_the_same_issuer(self):
        first = self.first()
        second = self.member(first)
        initial = issue(first, "ca", 10)
        for node in first, second:
            (found,) = wait_until("the warning", lambda node=node: differences(node))
            self.assertIn(f"{second.cluster_port} has a different HTTPS certificate", found)
        second.must("setup", "--yes")
        wait_until("the certificate from setup", lambda: presented(second) == initial)

        configured = file_contents(second.dir / "tls")
        renewed = issue(first, "ca", 20)
        wait_until("the renewed certificate", lambda: presented(second) == renewed)
        wait_until("equal nodes", lambda: not differences(first) + differences(second))
        self.assertEqual(file_contents(second.dir / "tls"), configured)

        issue(first, "stranger", 30)
        wait_until("the refusal", lambda: "chains neither" in second.log.read_text())
        self.assertTrue(differences(first) and differences(second))
        restart(second)
        self.assertEqual(presented(second), renewed)

    def test_a_client_that_a_restarting_node_lets_connect_gets_its_profile(self):
        nodes = self.three_voters()
        target, statuses = f"{REST}?token={nodes[0].mint(uses=100000).token}", []
        stop = threading.Event()
        self.addCleanup(stop.set)

        def download(node):
            """Acts as a load balancer, which tries another node only if it cannot connect."""
            while not stop.is_set():
                try:
                    plain = socket.create_connection(("127.0.0.1", node.port), TIMEOUT_S)
                except ConnectionRefusedError:
                    time.sleep(0.005)
                    continue
                try:
                    with unverified_context().wrap_socket(plain) as connection:
                        connection.sendall(request(target))
                        statuses.append(Response.read(connection, False).status)
                except OSError as error:
                    statuses.append(repr(error))

        clients = [threading.Thread(target=download, args=[node]) for node in nodes * 2]
        for client in clients:
            client.start()
        for node in nodes:
            restart(node)
        stop.set()
        for client in clients:
            client.join()
        self.assertEqual(set(statuses), {200})

    def test_a_node_without_a_majority_starts_and_says_so(self):
        nodes = self.three_voters()
        for node in nodes:
            node.node.kill()
        nodes[0].start()
        wait_until("the reason", lambda: "majority" in nodes[0].jeton("status").stderr)
        self.assertEqual(nodes[0].get("/readyz").status, 503)
