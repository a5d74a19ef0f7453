"""With the keys mounted, every voter, the secret and the signing key are replaced under load."""

import itertools
import secrets
import shutil
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from cluster import ClusterCase
from fleet import Fleet
from processes import wait_until
from tiers import long_story

USES = 2


class Replacing(ClusterCase):
    def setUp(self):
        super().setUp()
        self.fleet = Fleet(self.stack)
        self.first = self.fleet.first
        self.keys = shutil.copytree(self.first.home / "keys", self.first.dir / "keys")
        for voter in self.fleet.voters:
            voter.set(keys_trusted=self.keys / "trusted", keys_signing=self.keys / "signing")
            voter.set(cluster_election_timeout_ms=1000)
            voter.serve()
        self.fleet.wait_for_members(learners=0)
        self.downloaders = [self.fleet.download_node() for _ in range(2)]
        self.nodes = [*self.fleet.voters, *self.downloaders]

    @long_story
    def test_no_link_exceeds_its_limit_and_no_lost_node_needs_a_command(self):
        tokens = [link.token for link in self.first.mint_each(map("u{}".format, range(200)), uses=USES)]
        kept, done = self.first.mint(uses=1_000_000).token, threading.Event()
        used = self.first.mint(uses=1).token
        self.assert_profile(self.first.download(used))
        (old_key,) = (self.keys / "trusted/profile").iterdir()
        with ThreadPoolExecutor() as pool:
            clients = [pool.submit(download_until, done, node, tokens) for node in self.nodes]
            try:
                self.downloaders[0].serve()
                self.rotate_the_secret()
                for voter in self.fleet.voters:
                    voter.wipe()
                    voter.serve()
                    self.fleet.wait_for_members(learners=2)
                self.wait_for_status(kept, 200)
                for node in self.nodes:
                    self.assert_refused(node.download(used), 410, "used up")
                self.rotate_the_key(old_key, kept)
            finally:
                done.set()
        deliveries = sum((client.result() for client in clients), Counter())
        self.assertEqual(max(deliveries.values()), USES)

    def rotate_the_secret(self):
        new = secrets.token_hex(32)
        self.fleet.secret.write_text(f"{self.fleet.secret.read_text()}\n{new}\n")
        self.downloaders[1].serve()
        self.fleet.secret.write_text(new)

    def rotate_the_key(self, old_key, old_token):
        self.first.must("key", "new")
        self.reload_voters()
        new_token = self.first.mint(uses=1_000_000).token
        self.wait_for_status(new_token, 200)

        old_key.unlink()
        self.reload_voters()
        self.wait_for_status(old_token, 404)
        self.wait_for_status(new_token, 200)

    def reload_voters(self):
        for voter in self.fleet.voters:
            voter.node.send_sighup()

    def wait_for_status(self, token, status):
        for node in self.nodes:
            wait_until(f"the status {status}", lambda node=node: node.download(token).status == status)


def download_until(done, node, tokens):
    """Tries each token in turn at one node. Returns how often each one delivered a profile."""
    deliveries, queue = Counter(), itertools.cycle(tokens)
    while not done.wait(0.3):
        token = next(queue)
        with suppress(OSError):
            deliveries[token] += node.download(token).is_profile
    return deliveries
