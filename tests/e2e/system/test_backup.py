"""`jeton backup`, `jeton restore` and the daily backups, where they need root or a running service."""

import itertools
import os
import shutil
import tarfile
import tempfile
from pathlib import Path

import console
from cluster import ClusterCase
from faults import require_strace
from fixtures import Case, World
from installed_server import ADDRESS, InstalledServer
from machine import ENVIRONMENT, NAME
from operators import Operator
from processes import JETON, file_contents, must, require, run, wait_until
from terminal import converse
from test_disks import small_disk
from test_guides import section
from tiers import long_story

SERVICE = 64_123


class Daily(Case):
    def test_a_lost_ledger_returns_from_the_daily_backup_and_the_audit_log(self):
        world = self.enterContext(World())
        world.serve()
        wait_until("a backup", lambda: list(world.dir.glob("ledger.backups/*.ledger")))
        used = world.mint().token
        self.assert_profile(world.download(used))
        key = world.key("profile").stem.removeprefix("profile-")
        world.jeton("user", "block", "bob")
        world.must("revoke", "--key", key)
        self.stop(world)
        shutil.rmtree(world.dir / "ledger")

        said = world.jeton("ledger", "restore").stderr
        self.assertIn("Blocked again: bob.", said)
        self.assertRegex(said, r"Trusted keys: \w+ \(admin\)\.")
        world.serve()
        self.assertEqual(world.download(used).status, 410)

    def test_the_server_page_shows_the_public_url_and_the_last_backup(self):
        world = self.enterContext(World())
        world.serve()
        browser = Operator(world).session()
        page = browser.request("GET", "/server").text
        self.assertIn(f"<code>{world.url}</code>", page)
        self.assertRegex(page, "Last backup<.*None yet")
        files = {world.must("backup", world.dir) for _ in range(2)}
        self.assertEqual(len(files), 2)
        self.assertRegex(browser.request("GET", "/server").text, "Last backup<.*<time")

    def test_no_backup_takes_the_space_that_the_ledger_needs(self):
        disk = self.enterContext(small_disk("size=20m"))
        world = self.enterContext(World())
        world.change('dir = "ledger"', f'dir = "{disk}/ledger"')
        world.must("ledger", "new")
        world.serve()
        wait_until("the warning", lambda: "reserved for the ledger" in world.log.read_text())
        self.assertEqual([path.name for path in disk.iterdir()], ["ledger"])


class Member(ClusterCase):
    def test_its_backup_starts_no_second_ledger_unless_the_others_are_gone(self):
        first = self.first()
        other = self.member(first)
        archive = first.must("backup", other.dir).strip()
        self.stop(first)
        shutil.rmtree(first.dir / "ledger")
        before = file_contents(first.dir)

        refused = run([JETON, "restore", "--yes", archive])
        self.assert_failed(refused, "member of a cluster", other.cluster_port)
        self.assertIn("jeton setup --join -", refused.stderr)
        changed = {path for path, _ in before.items() ^ file_contents(first.dir).items()}
        self.assertEqual(changed, set())

        self.stop(other)
        must([JETON, "restore", "--yes", "--others-are-gone", archive])
        first.serve()


class Interrupted(Case):
    @long_story
    def test_a_restore_that_is_killed_at_any_rename_can_be_repeated(self):
        require_strace()
        home = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-"))) / "node"
        must([JETON, "init", "--dir", home, "--public-url", "https://localhost"])
        archive = must([JETON, "backup", "--config", home / "jeton.toml", home.parent]).strip()
        keys = file_contents(home / "keys")
        restore = [JETON, "restore", "--yes", archive]
        for number in itertools.count(1):
            shutil.rmtree(home)
            kill = ["strace", "-o", os.devnull, "-e", f"inject=/^rename:signal=KILL:when={number}"]
            if run([*kill, *restore]).returncode == 0:
                break
            must(restore)
            self.assertEqual(file_contents(home / "keys"), keys)
            self.assert_failed(run(restore), "working ledger")
        self.assertGreater(number, len(keys))


class UntrustedService(Case):
    """The service owns `state`, and only root may read or write `private`."""

    def setUp(self):
        require(os.geteuid() == 0, "only root can give files to another user")
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-")))
        self.dir.chmod(0o755)
        self.state, self.private = self.dir / "state", self.dir / "private"
        self.config, self.archive = self.dir / "jeton.toml", self.dir / "saved.tar.gz"
        self.config.write_text('[ledger]\ndir = "state/ledger"\n[log]\naudit = "state/log/audit"\n')
        self.private.mkdir(0o700)
        (self.private / "state").write_text("only for root")
        (self.private / "state").chmod(0o600)
        (self.state / "log").mkdir(parents=True)
        (self.state / "log/audit").write_text("{}\n")
        must(["chown", "-R", f"{SERVICE}:{SERVICE}", self.state])
        must([JETON, "ledger", "new", "--config", self.config])

    def back_up(self, file):
        return run([JETON, "backup", "--config", self.config, file])

    def test_its_links_add_no_file_of_root_to_a_backup(self):
        (self.state / "ledger/acme").symlink_to(self.private)
        (self.state / "log/audit.1").symlink_to(self.private / "state")
        (self.state / "log/audit.2").hardlink_to(self.private / "state")
        os.mkfifo(self.state / "log/audit.3")
        self.assert_failed(self.back_up(self.archive), "written without")
        with tarfile.open(self.archive) as tar:
            contents = [tar.extractfile(one).read() for one in tar if one.isfile()]
        self.assertIn(b"{}\n", contents)
        self.assertNotIn(b"only for root", contents)

    def test_its_links_redirect_no_write(self):
        (self.state / "ledger.backups").symlink_to(self.private)
        self.assertEqual(self.back_up(self.archive).returncode, 0)
        for name in "ledger", "log":
            shutil.rmtree(self.state / name)
        (self.state / "log").symlink_to(self.private)
        self.assert_failed(run([JETON, "restore", "--yes", self.archive]), "log/audit")
        self.assertEqual([path.name for path in self.private.iterdir()], ["state"])

        (self.state / "log").unlink()
        must([JETON, "restore", "--yes", self.archive])
        self.assertEqual((self.state / "log/audit").stat().st_uid, SERVICE)

    def test_it_controls_neither_the_archive_nor_the_settings(self):
        self.assert_failed(self.back_up(self.state), "could replace")
        server = self.dir / "server.conf"
        server.write_text(f"server 10.8.0.0 255.255.255.0\nkey {self.private}/state\n")
        self.config.write_text(f'{self.config.read_text()}[openvpn]\nconfig = "{server}"\n')
        for file in server, self.config:
            os.chown(file, SERVICE, SERVICE)
            self.assert_failed(self.back_up(self.archive), file)
        self.assertFalse(self.archive.exists())


@long_story
class NewMachine(InstalledServer):
    layout, unit = "pivpn", "openvpn@server"

    def test_old_profiles_and_new_links_work_and_the_nat_rule_follows_the_subnet(self):
        self.start_machine()
        self.script("install", NAME, ADDRESS)
        self.script("add", "olga")
        self.machine.install_jeton()
        self.must("jeton setup --yes --no-acme --several-devices --move-pool --restart-openvpn")
        trust = "cat /etc/jeton/tls/cert.pem >> /etc/ssl/certs/ca-certificates.crt"
        self.must(trust)
        for user in "mira", "tom":
            self.download(user, user)
        self.must("jeton user block tom; jeton backup - > vpn.tar.gz")
        old = self.machine

        self.start_machine()
        for name in "vpn.tar.gz", "olga.ovpn", "mira.ovpn", "tom.ovpn":
            shutil.copy(old.file(f"/root/{name}"), self.machine.file("/root"))
        # In this order, the two accounts get each other's ids.
        self.machine.install_jeton()
        self.assert_failed(self.machine.run("jeton restore --yes vpn.tar.gz"), "openvpn")
        self.must("sed -i s/10.8.0/10.9.9/ layouts.sh")
        self.script("install", NAME, ADDRESS)
        self.must("iptables -t nat -A POSTROUTING -s 10.9.9.0/24 -j MASQUERADE")
        self.must("mkdir /etc/iptables; iptables-save > /etc/iptables/rules.v4")
        self.must(f"jeton restore --yes vpn.tar.gz; {trust}")

        for rules in "iptables-save", "cat /etc/iptables/rules.v4":
            self.assertIn("-s 10.8.0.0/24 -j MASQUERADE", self.must(rules))
        self.download("noor", "noor")
        for profile in "olga", "mira", "noor":
            self.assert_connects(profile)
        self.assert_is_refused("tom")


@long_story
class OtherServer(InstalledServer):
    """The machine already has a VPN of its own, with the user ute."""

    def back_up_and_replace(self, old_layout):
        self.layout = old_layout
        self.start_machine()
        self.script("install", NAME, ADDRESS)
        self.script("add", "olga")
        self.machine.install_jeton()
        self.must("jeton setup --yes --no-acme --restart-openvpn")
        self.move = console.steps_of_page(section("move.md", "Move to a new machine"))
        stop_jeton, back_up = self.move[:2]
        self.must(stop_jeton.command)
        archive = self.must(back_up.command).strip()
        self.must(f"mv {archive} vpn.tar.gz")
        old, self.layout = self.machine, "angristan"
        self.start_machine()
        for name in "vpn.tar.gz", "olga.ovpn":
            shutil.copy(old.file(f"/root/{name}"), self.machine.file("/root"))
        self.must("useradd --system openvpn")
        self.script("install", NAME, ADDRESS)
        self.script("add", "ute")
        self.machine.install_jeton()

    def test_a_server_on_the_same_port_is_disabled_only_with_consent(self):
        self.back_up_and_replace("pivpn")
        disable, restore = console.steps_of_page(section("recovery.md", "If the install script has changed"))
        self.assertIn(disable.command, self.machine.run(restore.command).stderr)
        asking = self.machine.inside("jeton restore vpn.tar.gz")
        code, _ = converse(asking, ENVIRONMENT, [("Nobody is connected. [Y/n] ", "\n"), ("[y/N] ", "\n")])
        self.assertEqual(code, 1)
        with self.connect("ute") as device:
            code, _ = converse(asking, ENVIRONMENT, [("1 connected user. [y/N] ", "\n")])
            self.assertEqual((code, device.has_traffic()), (1, True))
        self.assertFalse(self.machine.file("/etc/jeton/jeton.toml").exists())

        self.must("printf 'y\\ny\\ny\\ny\\n' | script --quiet --return --command 'jeton restore vpn.tar.gz' /dev/null", timeout=300)
        self.must(f"! systemctl is-enabled {self.unit}")
        self.assert_connects("olga")

    def test_a_move_to_the_wrong_machine_can_be_undone(self):
        self.back_up_and_replace("nyr")
        self.must("chown nobody /etc/openvpn/server/crl.pem")
        access = "stat --format '%a %U' / /etc /etc/openvpn/server/{,crl.pem,easy-rsa/pki}"
        before = self.must(access)
        restore = self.move[-1]
        self.must(f"mv vpn.tar.gz {restore.command.split()[2]}")
        self.assertIn("will stop working (ute)", self.must(f"{restore.command} --yes 2>&1"))
        self.assert_connects("olga")
        self.must("jeton user block olga")

        for step in console.steps_of_page(section("recovery.md", "Undo a restore on the wrong machine")):
            self.must(step.command.replace("DATE", "*"))
        self.assertEqual(self.must(access), before)
        self.assert_connects("ute")
