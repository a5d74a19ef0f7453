"""Disks that are full, out of inodes, read-only or hung. The node says which, refuses
links unspent, still revokes, and continues without a restart where nothing is lost."""

import os
import re
import shutil
import subprocess
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

from cluster import alarms
from devices import FILE_SYSTEMS, Device
from faults import Faults, require_strace
from fixtures import Case, World
from operators import Operator
from processes import copy_directory, must, require, wait_until
from web import REST

# What no hint may propose while a disk is to blame: both give up all links.
GIVES_UP_LINKS = re.compile("ledger restore|ledger new|fresh directory")


@contextmanager
def small_disk(*options):
    """Mounts a file system in memory with these options, and returns its directory."""
    require(os.geteuid() == 0, "only root can mount a file system")
    path = Path(tempfile.mkdtemp(prefix="jeton-e2e-"))
    must(["mount", "-t", "tmpfs", "-o", ",".join(("mode=0700", *options)), "tmpfs", path])
    try:
        yield path
    finally:
        must(["umount", "--lazy", path])
        path.rmdir()


def fill(disk):
    """Leaves no space on a disk. Returns the file that takes it."""
    ballast = disk / "ballast"
    with ballast.open("ab", buffering=0) as file:
        try:
            while True:
                file.write(bytes(65_536))
        except OSError:
            return ballast


def use_up_inodes(disk):
    """Creates files until no inode is left. Returns their directory."""
    directory = disk / "files"
    directory.mkdir(exist_ok=True)
    try:
        for number in range(1_000_000):
            (directory / str(number)).touch()
    except OSError:
        return directory


class Disks(Case):
    def move_ledger(self, world, disk):
        """Moves a node's ledger to another disk, as docs/guide/cluster-recovery.md describes."""
        ledger = disk / "ledger"
        copy_directory(world.dir / "ledger", ledger)
        shutil.rmtree(world.dir / "ledger")
        world.change('dir = "ledger"', f'dir = "{ledger}"')
        world.must("ledger", "moved", "--is-newest")
        return ledger

    def readiness(self, world):
        return world.get("/readyz").body.decode()

    def uses_left(self, world, token):
        return int(world.get(f"{REST}?token={token}", method="HEAD").header("Jeton-Uses-Left"))

    def assert_start_fails(self, world, *words):
        """Asserts that a start, and `config check`, name the fault and a harmless remedy."""
        done = world.jeton("serve")
        self.assert_failed(done)
        for word in words:
            self.assertIn(word, done.stderr)
        self.assertNotRegex(done.stderr, GIVES_UP_LINKS)

    def assert_only_revokes(self, world, fault):
        """Asserts what a lone node does whose disk takes no more uses."""
        counted, unlimited = world.mint().token, world.mint(uses="unlimited")
        self.assertIn(fault, self.readiness(world))
        (alarm,) = alarms(world)
        self.assertIn(fault, alarm)
        self.assertNotRegex(alarm, GIVES_UP_LINKS)
        self.assert_refused(world.download(counted), 503, "nothing was used up")
        self.assert_profile(world.download(unlimited.token))
        world.must("revoke", unlimited.id)
        self.assert_refused(world.download(unlimited.token), 410, "revoked")
        return counted

    def exhaust(self, world, ledger, use_up):
        """Uses up a disk while the node runs. The node may have kept space back already:
        it notices that a file which holds it was removed."""

        def is_refusing():
            (ledger / "log" / "reserve").unlink(missing_ok=True)
            use_up(ledger.parent)
            return not world.is_ready()

        wait_until("the node to notice", is_refusing)

    def assert_recovers(self, world, token, uses):
        """Asserts that a node counts again without a restart, from where it was."""
        wait_until("the node to be ready", world.is_ready)
        self.assertEqual(alarms(world), [])
        self.assert_profile(world.download(token))
        self.assertEqual(self.uses_left(world, token), uses)

    def test_a_full_disk_takes_revocations_and_recovers_without_a_restart(self):
        for options, use_up, fault in (
            (["size=24m"], fill, "the disk is full"),
            (["size=64m", "nr_inodes=100"], use_up_inodes, "no inodes left"),
        ):
            with self.subTest(fault), small_disk(*options) as disk, World() as world:
                ledger = self.move_ledger(world, disk)
                world.serve()
                token = world.mint(uses=5).token
                self.assert_profile(world.download(token))
                self.exhaust(world, ledger, use_up)
                counted = self.assert_only_revokes(world, fault)
                metrics = Operator.anonymous(world).request("GET", "/metrics").text
                self.assertEqual(len(re.findall(r"(?m)^jeton_ledger_disk_fault.* 1$", metrics)), 1)

                # Without the space that was kept back, a start has to wait for some.
                self.stop(world)
                use_up(disk)
                self.assert_start_fails(world, "No space left on device", "free some space")
                self.free(disk)
                world.serve()
                self.exhaust(world, ledger, use_up)
                self.free(disk)
                self.assert_recovers(world, token, 3)
                self.assert_profile(world.download(counted))

    def test_the_room_that_a_failed_start_asks_for_is_enough_to_revoke(self):
        with small_disk("size=24m") as disk, World() as world:
            ledger = self.move_ledger(world, disk)
            (ledger / "log" / "reserve").unlink(missing_ok=True)
            ballast = fill(disk)
            mebibytes = int(re.search(r"needs (\d+) MiB", world.jeton("serve").stderr)[1])
            os.truncate(ballast, ballast.stat().st_size - (mebibytes << 20))
            world.serve()
            link = world.mint()
            world.must("revoke", "--", link.id)
            self.assert_refused(world.download(link.token), 410, "revoked")

    def free(self, disk):
        """Removes what uses up a disk."""
        (disk / "ballast").unlink(missing_ok=True)
        shutil.rmtree(disk / "files", ignore_errors=True)

    def test_a_node_that_kept_space_back_starts_on_a_full_disk(self):
        with small_disk("size=24m") as disk, World() as world:
            ledger = self.move_ledger(world, disk)
            world.serve()
            wait_until("the reserve", (ledger / "log" / "reserve").exists)
            fill(disk)
            token = world.mint(uses=5).token
            for left in (4, 3, 2):
                self.assert_profile(world.download(token))
                self.assertEqual(self.uses_left(world, token), left)
                self.stop(world)
                world.serve()

    def test_a_start_on_a_read_only_disk_names_it_and_loses_nothing(self):
        with small_disk("size=24m") as disk, World() as world:
            self.move_ledger(world, disk)
            world.serve()
            token = world.mint(uses=5).token
            self.assert_profile(world.download(token))
            self.stop(world)
            must(["mount", "-o", "remount,ro", disk])
            self.assertIn("Read-only file system", world.jeton("config", "check").stderr)
            self.assert_start_fails(world, "Read-only file system", "mount it writable")
            must(["mount", "-o", "remount,rw", disk])
            world.serve()
            self.assertEqual(self.uses_left(world, token), 4)

    def test_a_hung_disk_gets_nothing_more_and_burns_only_what_was_under_way(self):
        require_strace()
        with World() as world:
            node = world.serve()
            token = world.mint(uses=99).token
            trace = world.dir / "strace.log"
            with Faults(node, "fdatasync:delay_enter=7000000:when=1", trace):
                first = subprocess.Popen(
                    world.curl_command(world.dir / "out") + [f"{world.url}{REST}?token={token}"],
                    stdout=subprocess.DEVNULL,
                )
                wait_until("the node to notice", lambda: "does not answer" in self.readiness(world))
                for _ in range(20):
                    started = time.monotonic()
                    self.assert_refused(world.download(token), 503, "nothing was used up")
                    self.assertLess(time.monotonic() - started, 2)
                self.assertEqual(first.wait(), 0)
                wait_until("the disk to answer", world.is_ready)
            self.assertEqual(self.uses_left(world, token), 98)

    def test_a_use_survives_a_power_failure_also_after_a_sync_that_failed(self):
        """The kernel calls a page clean that it could not write. A node that reads it at its next
        start, and builds on it, loses everything after it with the power ("fsyncgate")."""
        for file_system in FILE_SYSTEMS:
            with self.subTest(file_system), Device(file_system) as device, World() as world:
                self.move_ledger(world, device.path)
                world.serve()
                token = world.mint(uses=99).token
                self.assert_profile(world.download(token))
                # With nothing left for its journal, the file system does not give up.
                must(["sync", "--file-system", device.path])
                device.fail()
                self.assert_refused(world.download(token), 503, "try again shortly")
                device.repair()
                self.assertEqual(world.node.wait_for_exit(), 1)
                if not device.is_writable():
                    device.power_off()
                    device.power_on()
                world.serve()
                for _ in range(20):
                    self.assert_profile(world.download(token))
                left = self.uses_left(world, token)
                self.assertIn(99 - left, (21, 22))

                (device.path / "unsynced").write_text("lost")
                device.fail()
                world.node.kill()
                device.power_off()
                device.power_on()
                self.assertNotIn("lost", [one.read_text() for one in device.path.glob("unsynced")])
                world.serve()
                self.assertEqual(self.uses_left(world, token), left)

    def test_lost_lines_of_the_audit_log_are_an_alarm(self):
        with small_disk("size=4k") as disk, World() as world:
            world.change('audit = "audit.jsonl"', f'audit = "{disk}/audit.jsonl"')
            world.serve()
            fill(disk)
            unlimited = world.mint(uses="unlimited").token

            def lost():
                self.assert_profile(world.download(unlimited))
                return [alarm for alarm in alarms(world) if "audit log" in alarm]

            (alarm,) = wait_until("an alarm", lost)
            self.assertIn("the disk is full", alarm)
            self.assertTrue(world.is_ready())
