"""A download that is ended stays so, whatever happens to the ledger and the clocks."""

import concurrent.futures
import json
import re
import shutil
import subprocess
import time
from functools import partial
from unittest import mock

import cluster
import vpn
from clocks import Clock
from fixtures import World
from operators import Operator
from processes import ENVIRONMENT, JETON, copy_directory, must, old_program, wait_until
from test_issuing import Beside, serial


class Running(Beside):
    """jeton beside a running VPN server, all on one clock."""

    # With a TLS key for each download, the gate could end what the list lacks.
    tls = "tls-crypt"

    def setUp(self):
        vpn.require_tunnel()
        super().setUp()
        self.server.easy_rsa("--days=3650", "gen-crl")
        self.server.copy("crl.pem")
        self.clock = Clock(self.world)
        self.faked = {"env": ENVIRONMENT | self.clock.environment}
        self.serve()
        self.vpn_log = self.openvpn(self.server.conf)[1]
        wait_until("the VPN server", lambda: "Sequence Completed" in self.vpn_log.read_text())

    def serve(self):
        self.world.serve(environment=self.clock.environment)

    def jeton(self, *arguments):
        return self.world.jeton(*arguments, **self.faked)

    def must(self, *arguments):
        return self.world.must(*arguments, **self.faked)

    def mint(self, user):
        return json.loads(self.must("mint", "--unchecked", "--user", user, "--format", "json"))

    def download(self, user):
        answer = self.world.download(self.mint(user)["token"])
        self.assert_profile(answer)
        return answer.body.decode()

    def end(self, profile):
        self.must("revoke", "--downloads", "--", name(profile))
        self.wait_for_list(profile)

    def wait_for_list(self, profile):
        wait_until("the serial in the list", lambda: serial(profile) in vpn.crl_text(self.crl))

    def openvpn(self, config, *options):
        log = self.dir / f"{config.stem}-{time.monotonic_ns()}.log"
        log.touch()
        command = ["openvpn", "--cd", self.dir, "--config", config, "--log", log, *options]
        quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL}
        process = subprocess.Popen(command, **quiet, **self.faked)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process, log

    def verdict(self, profile):
        """Returns `connects`, or why the VPN server refuses the profile."""
        seen = len(self.vpn_log.read_text())
        options = ["--dev", "null", "--ifconfig-noexec", "--route-noexec", "--verb", "3"]
        client, log = self.openvpn(self.write(profile, "client"), *options)

        def outcome():
            refusal = re.search("VERIFY ERROR(?!.*doctor).*error=([^:]*)", self.vpn_log.read_text()[seen:])
            return refusal[1] if refusal else "PUSH_REPLY" in log.read_text() and "connects"

        found = wait_until("the handshake", outcome)
        client.kill()
        client.wait()
        return found

    def assert_verdicts(self, good=(), ended=()):
        verdicts = [self.verdict(profile) for profile in (*good, *ended)]
        self.assertEqual(verdicts, ["connects"] * len(good) + ["certificate revoked"] * len(ended))

    def reboot(self, clock):
        """After a boot, a node has nothing to compare its clock with."""
        self.stop(self.world)
        (self.world.dir / "ledger/clock").unlink(missing_ok=True)
        self.clock.set(clock)
        self.serve()

    def metric(self, name):
        text = Operator.anonymous(self.world).request("GET", "/metrics").text
        return int(re.search(rf"(?m)^jeton_{name} (\d+)$", text)[1])


class Ledgers(Running):
    def test_a_restore_keeps_what_the_server_refuses_and_says_what_it_cannot_end(self):
        kept, ended_later = self.download("alice"), self.download("alice")
        self.must("user", "block", "mallory")
        self.must("ledger", "backup", self.dir / "backup")
        unlisted, unlisted_and_ended = self.download("bob"), self.download("bob")
        self.end(ended_later)
        self.end(unlisted_and_ended)
        self.stop(self.world)
        shutil.rmtree(self.world.dir / "ledger")

        said = self.jeton("ledger", "restore", self.dir / "backup").stderr
        self.assertIn("Revoked certificates: 2.", said)
        self.assertRegex(said, "taken over from .*crl.pem")
        self.assertIn("cannot be revoked by user", said)
        # Commands sign in only after the start time of the new ledger.
        self.clock.set("+62")
        self.serve()
        self.assert_verdicts(good=[kept, unlisted], ended=[ended_later, unlisted_and_ended])
        self.assertEqual(self.metric("ledger_set_back"), 0)
        self.assertEqual(self.world.download(self.mint("mallory")["token"]).status, 410)

        for command in ("revoke", "--downloads", "--user", "bob"), ("user", "block", "bob"):
            done = self.jeton(*command)
            self.assertEqual(done.returncode, 1, done)
            self.assertIn("are not listed, so they are not revoked", done.stderr)
        self.end(unlisted)
        self.assert_verdicts(good=[kept], ended=[unlisted])
        self.must("ledger", "acknowledge-loss")
        self.must("revoke", "--downloads", "--user", "alice")

    def test_a_disk_that_was_set_back_learns_from_the_server_and_refuses_links(self):
        kept, ended, later = self.download("alice"), self.download("alice"), self.download("carol")
        ledger, link = self.world.dir / "ledger", self.mint("bob")["token"]
        self.stop(self.world)
        copy_directory(ledger, self.dir / "old")
        self.serve()
        unlisted = self.world.download(link).body.decode()
        self.end(ended)
        self.end(unlisted)
        self.stop(self.world)
        shutil.rmtree(ledger)
        shutil.rmtree(self.world.dir / "ledger.backups", ignore_errors=True)
        copy_directory(self.dir / "old", ledger)
        # The audit log is rolled back too, so only the VPN server has proof.
        self.world.audit_file.unlink()
        [progress] = self.crl.parent.glob("*.progress")
        self.assert_failed(self.jeton("ledger", "moved", "--is-newest"), progress.name)
        # The snapshot of a volume needs no confirmation.
        aside = progress.rename(self.dir / "aside")
        self.must("ledger", "moved", "--is-newest")
        aside.rename(progress)
        self.world.start()

        wait_until("the alarm", lambda: "all links are refused" in self.jeton("status").stdout)
        self.assertEqual(self.metric("ledger_set_back"), 1)
        self.assertEqual(self.world.download(link).status, 503)
        wait_until("the adoption", lambda: self.metric("revocations_adopted_total") >= 2)
        self.end(later)
        self.assert_verdicts(good=[kept], ended=[ended, unlisted, later])
        blocked = self.jeton("user", "block", "bob")
        self.assertEqual(blocked.returncode, 1)
        self.assertIn("there may be others", blocked.stdout + blocked.stderr)

        self.stop(self.world)
        self.must("ledger", "restore")
        self.serve()
        self.assertEqual(self.world.download(link).status, 410)
        self.assertEqual(self.metric("ledger_set_back"), 0)

    def test_a_user_who_leaves_is_blocked_until_an_admin_ends_that(self):
        world, user = self.world, "mira"
        self.server.add(user)
        own, other, old = self.download(user), self.download("bob"), self.mint(user)["token"]
        done = self.jeton("user", "block", user)
        self.assertEqual(done.returncode, 1, done)
        self.assertIn(f"the PKI still has a valid certificate of {user}", done.stderr)
        self.wait_for_list(own)
        self.assert_verdicts(good=[other], ended=[own])
        later = self.mint(user)["token"]
        self.assertEqual([world.download(token).status for token in (old, later)], [410, 410])
        self.assertIn("the user is blocked", self.must("user", "list"))
        self.assertIn('"pki_certificate":false', self.must("user", "block", "bob", "--format", "json"))

        self.must("user", "unblock", user)
        self.assertEqual(world.download(old).status, 410)
        self.assert_verdicts(good=[world.download(later).body.decode()], ended=[own])


class Clocks(Running):
    def test_a_list_after_a_reboot_is_later_than_that_of_the_idle_node(self):
        # OpenVPN ignores a CRL that is dated before the last one.
        kept, ended = self.download("alice"), self.download("alice")
        # Its last list is 200 s later than the last download.
        self.clock.set("+200")
        self.must("ledger", "trust-clock")
        self.stop(self.world)
        self.serve()
        before = self.date()
        self.assert_verdicts(good=[ended])
        self.reboot("+400")
        self.assertGreater(self.date(), before)
        self.end(ended)
        self.assert_verdicts(good=[kept], ended=[ended])

    def date(self):
        crl = self.world.get("/crl.pem").body.decode()
        return must(["openssl", "crl", "-noout", "-lastupdate", "-dateopt", "iso_8601"], input=crl)

    def test_a_certificate_of_a_clock_that_is_ahead_connects_and_can_be_ended(self):
        self.reboot("+2h")
        profile = self.download("alice")
        self.clock.set("+0")
        self.assert_verdicts(good=[profile])
        self.must("revoke", "--downloads", "--user", "alice")
        self.wait_for_list(profile)
        self.assert_verdicts(ended=[profile])

    def test_a_paused_machine_issues_and_the_list_outlives_jeton(self):
        self.must("ledger", "trust-clock")
        self.clock.set("+300")
        kept, ended = self.download("alice"), self.download("alice")
        self.end(ended)
        self.stop(self.world)
        self.clock.set("+800d")
        self.assert_verdicts(good=[kept], ended=[ended])


class Repeats(Beside):
    def test_all_nodes_repeat_a_download_at_once_until_it_is_ended_or_its_key_is_gone(self):
        first, second = worlds = with_member(self)

        def press(link):
            return first.get(f"/t/{link.token}", method="POST").header("Location")

        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            for link in first.mint_each([f"user{number}" for number in range(20)]):
                address = press(link)
                answers = list(pool.map(lambda world, at=address: world.get(at), worlds))
                self.assertEqual([answer.status for answer in answers], [200, 200], answers)
                self.assertEqual(*(serial(answer.body.decode()) for answer in answers))
        second.must("revoke", "--downloads", f"{link.id}/1")
        self.assertEqual([world.get(address).status for world in worlds], [410, 410])

        address = press(first.mint())
        self.assert_profile(second.get(address))
        self.stop(second)
        second.serve()
        self.assertEqual([world.get(address).status for world in worlds], [410, 410])


class Upgrade(Beside):
    def setUp(self):
        self.enterContext(mock.patch.object(World, "program", old_program()))
        super().setUp()

    def test_lists_stay_current_beside_a_node_of_the_last_release(self):
        worlds = with_member(self)
        for upgraded in worlds:
            self.stop(upgraded)
            upgraded.program = JETON
            upgraded.serve()
            profile = self.press(upgraded.mint(), upgraded)
            upgraded.must("revoke", "--downloads", "--", name(profile))
            for world in worlds:
                wait_until("the list", partial(self.lists, world, profile))
            upgraded.must("user", "block", "bob")
            self.stop(upgraded)
            upgraded.program = old_program()
            upgraded.serve()

    def lists(self, world, profile):
        return serial(profile) in vpn.crl_text(self.write(world.get("/crl.pem").body.decode(), "crl"))


def with_member(case):
    """Starts the issuer, and a node without the key of the authority."""
    first = cluster.enable_cluster_listener(case.world)
    first.serve()
    profiles = re.search(r"(?s)\[profiles\]\n.*?\n\n", first.config.read_text())[0]
    second = case.enterContext(cluster.Member(first, profiles=re.sub("ca_key.*\n", "", profiles)))
    (second.dir / "ca").mkdir()
    shutil.copy(first.dir / "ca/ca.crt", second.dir / "ca")
    second.serve()
    return [first, second]


def name(profile):
    return profile.splitlines()[0].removeprefix("# jeton download ")
