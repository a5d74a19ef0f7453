"""Upgrades of three real nodes from the program of the last release, and the way back."""

import json
import re
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import datetime
from unittest import mock

from cluster import (
    ClusterCase,
    Member,
    enable_cluster_listener,
    own_id,
    promote,
    take_the_lead,
    wait_for_same_index,
)
from fixtures import World, easy_rsa_source, vpn_directory
from operators import Operator
from processes import JETON, ROOT, jeton, old_program, tree, wait_until

# The highest state versions of the last release and of this one.
OLD_VERSION, NEW_VERSION = 8, 9
QUIET = "--log-level", "info"


def state_version(world):
    """Returns the state version in force: in a backup, the first section of the snapshot."""
    file = world.dir / "backup"
    file.unlink(missing_ok=True)
    world.must("ledger", "backup", file)
    return re.search(rb"(?s)jeton snapshot 1\n\x04.{12}(.)", file.read_bytes())[1][0]


def with_gate(world):
    """Gives each download a TLS key of its own, so that it can be ended."""
    key = world.dir / "server.key"
    shutil.copy(ROOT / "tests/data/unsafe-test-tls-crypt-v2-server.key", key)
    key.chmod(0o600)
    shared = f'tls_crypt = "{vpn_directory()}/tls-crypt.key"'
    world.change(shared, f'tls_crypt_v2_server = "{key}"\n[gate]\nrules = "gate.rules"')
    return world


class Upgrade(ClusterCase):
    def setUp(self):
        super().setUp()
        self.old = old_program()
        with mock.patch.object(World, "program", self.old):
            first = self.enter(World(easy_rsa_source(vpn_directory())))
            with_gate(enable_cluster_listener(first)).serve(*QUIET)
            first.id = own_id(first)
            others = [with_gate(self.enter(Member(first))) for _ in range(2)]
        self.nodes = [first, *others]
        for world in self.nodes:
            world.program = self.old
        for world in others:
            world.serve(*QUIET)
        promote(first, *others)
        # As a load balancer does, the clients leave out a node while it is replaced.
        self.serving, self.turn = list(self.nodes), threading.Lock()

    def install(self, world, program):
        with self.turn:
            self.serving.remove(world)
        self.stop(world)
        world.program = program
        world.serve(*QUIET)
        with self.turn:
            self.serving.append(world)

    @contextmanager
    def downloads_all_the_time(self):
        """Checks that no download fails meanwhile, and that each costs exactly one use."""
        link, done, numbers = self.nodes[0].mint(uses=10_000), threading.Event(), []

        def download():
            while not done.wait(0.05):
                with self.turn:
                    answer = self.serving[len(numbers) % len(self.serving)].download(link.token)
                self.assert_profile(answer)
                numbers.append(int(re.match(rb"# jeton download .*/(\d+)", answer.body)[1]))

        with ThreadPoolExecutor(1) as pool:
            downloading = pool.submit(download)
            try:
                yield
            finally:
                done.set()
            downloading.result()
        self.assertGreater(len(numbers), len(self.nodes))
        self.assertEqual(numbers, list(range(1, len(numbers) + 1)))
        self.assert_same_state()
        for world in self.nodes:
            self.assertEqual(world.listed()[link.id]["used"], len(numbers))

    def assert_same_state(self):
        first, *others = wait_for_same_index(self.nodes)
        self.assertEqual(others, [first, first])

    def assert_each_serves(self):
        link = self.nodes[0].mint(uses=3)
        statuses = [world.download(link.token).status for world in self.nodes * 2]
        self.assertEqual(statuses, [200] * 3 + [410] * 3)

    def revoke_with_downloads(self, world, user):
        """Checks that all nodes end the links and the downloads of a user at the same second."""
        link = world.mint(user)
        revoked = world.must("revoke", "--user", user, "--downloads", "--format", "json")
        until = datetime.fromisoformat(json.loads(revoked)["issued_until"])
        rule = f"user {until.timestamp():.0f} {user}\n"
        for other in self.nodes:
            rules = other.dir / "gate.rules"
            wait_until("the rule", lambda file=rules: rule in file.read_text())
            self.assert_refused(other.download(link.token), 410, "revoked")
        self.assert_same_state()

    def test_one_upgraded_node_of_three_serves_and_can_go_back(self):
        upgraded = self.nodes[2]
        with self.downloads_all_the_time():
            self.install(upgraded, JETON)
            take_the_lead(upgraded)
            self.assert_each_serves()
            self.revoke_with_downloads(upgraded, "bob")
            # Enough for a snapshot, which the older program then has to read.
            while not any(upgraded.dir.glob("ledger/snapshot/*.snapshot")):
                options = "--unchecked", "--csv", "-", "--record", "--note", "\U0001f511" * 200
                upgraded.must("mint", *options, input="user\n" + "alice\n" * 500)
            self.assertEqual(state_version(upgraded), OLD_VERSION)
            self.install(upgraded, self.old)
            self.assert_each_serves()

    def test_the_leadership_passes_between_the_releases_in_both_directions(self):
        old, new = self.nodes[0], self.nodes[2]
        with self.downloads_all_the_time():
            # The third voter runs the old release in the first round, and the new one in the second.
            for upgraded in new, self.nodes[1]:
                self.install(upgraded, JETON)
                for leader in old, new, old:
                    take_the_lead(leader)
                    self.assert_each_serves()

    def test_a_rolling_upgrade_serves_throughout_and_ends_with_the_newest_state_version(self):
        with self.downloads_all_the_time():
            for number, world in enumerate(self.nodes):
                self.assertEqual(state_version(self.nodes[0]), OLD_VERSION)
                self.install(world, JETON)
                self.assert_each_serves()
                self.revoke_with_downloads(world, f"user{number}")
            for world in self.nodes:
                wait_until("the new rules", lambda one=world: state_version(one) == NEW_VERSION)
            self.revoke_with_downloads(self.nodes[0], "bob")

        world = self.nodes[2]
        if OLD_VERSION == NEW_VERSION:
            self.install(world, self.old)
            self.assert_each_serves()
            return

        # There is no way back now, and trying it harms nothing.
        self.stop(world)
        world.program = self.old
        self.assertEqual(world.start(*QUIET).wait_for_exit(), 1)
        self.assertIn(f"raised the ledger to state version {NEW_VERSION}", world.last_log_lines())
        world.program = JETON
        world.serve(*QUIET)
        self.assert_each_serves()


class Credentials(ClusterCase):
    def report(self, world, credential):
        """Returns the status of a report that is sent with a machine's credential."""
        facts = {"alarm": None, "uncut": None, "cuts": []}
        body = {"server": "server.conf", "position": 0, "facts": facts}
        return Operator(world, token=credential).request("POST", "/enforce/v1/report", body).status

    def test_a_credential_outlives_the_upgrade_and_a_restore_names_it(self):
        with mock.patch.object(World, "program", old_program()):
            world = with_gate(self.enter(World(easy_rsa_source(vpn_directory()))))
            world.serve()
            old = Operator(world).must("POST", "servers", {"name": "old"})["credential"]
            accepted = self.report(world, old)
        self.assertLess(accepted, 300)

        self.stop(world)
        world.program = JETON
        world.serve()
        wait_until("the new rules", lambda: state_version(world) == NEW_VERSION)
        new = Operator(world).must("POST", "servers", {"name": "new"})["credential"]
        for credential in old, new:
            self.assertEqual(self.report(world, credential), accepted)
            self.assertEqual(self.report(world, credential[:-1]), 401)

        backup = world.dir / "with-both"
        world.must("ledger", "backup", backup)
        Operator(world).must("POST", "servers/removals", {"name": "old"})
        self.assertEqual(self.report(world, old), 401)

        self.stop(world)
        shutil.rmtree(world.dir / "ledger")
        restored = world.jeton("ledger", "restore", backup, "--format", "json")
        self.assertEqual(json.loads(restored.stdout)["credentials"], ["new"])
        self.assertIn("the old credential of old is removed", restored.stderr)
        self.assertIn("`jeton enforce remove new`", restored.stderr)


class NewerFiles(ClusterCase):
    def test_no_command_advises_to_replace_what_a_newer_jeton_wrote(self):
        world = self.enter(World())
        ledger, other = world.dir / "ledger", self.enter(World())
        shutil.rmtree(other.dir / "ledger")

        def assert_newer(done):
            self.assert_failed(done, "written by a newer jeton")
            self.assertIn("hint: install the version of jeton that wrote it", done.stderr)
            self.assertNotRegex(done.stderr, "ledger (restore|new)")

        for name, own, newer, commands in (
            ("identity.toml", b"format = 1", b"format = 2", ("moved", "restore")),
            ("log/00000000000000000001", b"jetonlog\x01", b"jetonlog\x02", ("restore",)),
            ("log/place", b"jeton place 1", b"jeton place 2", ("moved",)),
            ("clock", b"jeton clock 1", b"jeton clock 2", ()),
        ):
            with self.subTest(name):
                whole = (ledger / name).read_bytes()
                (ledger / name).write_bytes(whole.replace(own, newer, 1))
                before = tree(ledger)
                assert_newer(world.jeton("serve"))
                if "moved" in commands:
                    assert_newer(world.jeton("ledger", "moved", "--is-newest"))
                if "restore" in commands:
                    assert_newer(other.jeton("ledger", "restore", ledger))
                self.assertTrue(tree(ledger) == before, "a file was changed")
                (ledger / name).write_bytes(whole)
        assert_newer(jeton("cluster", "join", "jeton-join:2:other", "--dir", other.dir / "new"))
        world.serve()
