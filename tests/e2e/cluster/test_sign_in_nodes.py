"""Signing in at three nodes, of which one mints and has the client secret."""

import collections
import re
import shutil
import ssl
import threading
import time

import cluster
from accounts import SESSION, SignInCase, Visitor, add_sign_in, assert_no_secrets, at_once
from fleet import download_node_of, share_secret
from processes import must, wait_until
from scripted_provider import account
from web import REST, Response, request


def add_two_nodes(case, first, issuer, **settings):
    """Returns two more voters, without the CA's key, a signing key or the client secret."""
    profiles = re.search(r"(?s)\[profiles\]\n.*?\n\n", first.config.read_text())[0]
    profiles = profiles.replace('ca_key = "ca/ca.key"\n', "")
    others = []
    for _ in range(2):
        other = case.enterContext(cluster.Member(first, profiles=profiles))
        (other.dir / "ca").mkdir()
        shutil.copy(first.dir / "ca/ca.crt", other.dir / "ca")
        add_sign_in(other.config, issuer, secret=None, **settings)
        other.serve()
        others.append(other)
    cluster.promote(first, *others)
    return others


class DownloadNode(SignInCase):
    def test_a_user_signs_in_and_adds_a_device_at_an_ephemeral_node(self):
        share_secret(self.world)
        self.serve()
        node = self.enterContext(download_node_of(self.world))
        node.serve()
        visitor = Visitor(self.provider, node).sign_in(account("alice"))
        self.assert_profile(visitor.send(f"{REST}?token={visitor.link('phone')}"))
        self.assertEqual(list(wait_until("the device", visitor.devices).values()), ["phone"])


class ThreeNodes(SignInCase):
    def setUp(self):
        super().setUp()
        cluster.enable_cluster_listener(self.world)
        self.serve(devices=3, certificate_days=17)
        # Only the limits of the node that mints count.
        limits = {"devices": 9, "certificate_days": 300}
        self.others = add_two_nodes(self, self.world, self.provider.issuer, **limits)
        self.worlds = [*self.others, self.world]
        for other in self.others:
            self.addCleanup(assert_no_secrets, other, self.provider.secrets)

    def test_each_node_serves_each_step_while_the_minting_node_runs(self):
        cluster.take_the_lead(self.others[0])
        for first, name in enumerate(["alice", "bob", "carol"]):
            worlds = self.worlds[first:] + self.worlds[:first]
            visitor = Visitor(self.provider, *worlds).sign_in(account(name))
            answer = visitor.send(f"{REST}?token={visitor.link('phone')}")
            self.assert_lasts_17_days(answer)
            [device] = wait_until("the device", visitor.devices)
            visitor.submit("rename", device=device, label="tablet")
            self.assertEqual(visitor.devices(), {device: "tablet"})
            visitor.submit("revoke", device=device)
            self.assertEqual(visitor.devices(), {})
            session = visitor.cookies[SESSION]
            visitor.submit("sign-out")
            visitor.cookies[SESSION] = session
            # The minting node is a follower, which applies the revocation just after the leader.
            wait_until("the end of the session", lambda visitor=visitor: visitor.user() is None, 5)

        alice = Visitor(self.provider, *self.others).sign_in(account("alice"))
        self.stop(self.world)
        self.assert_says(alice.send("/account"), 503, "sign-in-unavailable")
        self.world.serve()
        wait_until("the page", lambda: all(alice.send("/account").status == 200 for _ in range(2)))
        self.assertEqual(alice.user(), "alice")

    def assert_lasts_17_days(self, answer):
        self.assert_profile(answer)
        certificate = answer.body.decode().partition("<cert>")[2]
        end = must(["openssl", "x509", "-noout", "-enddate"], input=certificate)
        seconds = ssl.cert_time_to_seconds(end.strip().partition("=")[2]) - time.time()
        self.assertAlmostEqual(seconds, 17 * 86_400, delta=600)

    def test_64_downloads_at_once_give_exactly_three_devices(self):
        alice = self.signed_in("alice")
        links = {alice.link(): self.worlds[number % 3] for number in range(64)}
        all_connected = threading.Barrier(len(links), timeout=120)

        def download(link):
            with links[link].connect() as connection:
                all_connected.wait()
                connection.sendall(request(f"{REST}?token={link}"))
                return Response.read(connection)

        answers = dict(zip(links, at_once(download, links), strict=True))
        statuses = collections.Counter(answer.status for answer in answers.values())
        self.assertEqual(statuses, {200: 3, 409: 61})
        refused = [link for link in links if answers[link].status == 409]
        for link in links.keys() - refused:
            self.assert_lasts_17_days(answers[link])
        states = cluster.wait_for_same_index(self.worlds)
        self.assertEqual(len({state["hash"] for state in states}), 1)
        self.assertEqual(len(self.ask("device", "list", "--all", "--user", "alice")), 3)
        self.assert_says(alice.submit("add", label=""), 409, "limit-title")

        alice.submit("revoke", device=min(alice.devices()))
        self.assert_lasts_17_days(self.others[0].download(refused[0]))
        self.assertEqual(self.others[1].download(refused[1]).status, 409)
