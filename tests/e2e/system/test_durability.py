"""What a command reports as done survives a power failure: every file that it wrote and
every name that it created is synced before it ends."""

import shutil
import tempfile
from pathlib import Path

import installers
from cluster import enable_cluster_listener, own_id
from faults import require_strace
from fixtures import Case, World
from processes import ENVIRONMENT, JETON, copy_directory, free_port, keygen, must, run
from syncs import strace, unsynced

# A node that does not exist.
NOBODY = "0123456789abcdef"

# Commands without subcommands that run until they are stopped.
SERVERS = {"crl follow", "demo", "gate follow", "serve"}

# The commands that write files. What any other command writes is checked, too.
WRITERS = {
    "backup",
    "ca install",
    "ca new",
    "ca renew",
    "ca trust",
    "cluster join",
    "crl install",
    "fetch",
    "init",
    "key new",
    "key retire",
    "key trust",
    "ledger backup",
    "ledger moved",
    "ledger new",
    "ledger restore",
    "man",
    "mint",
    "restore",
    "setup",
}


def pages(directory):
    """Returns the names of the manual pages of all commands without subcommands."""
    must([JETON, "man", "--dir", directory])
    names = {path.stem.partition("-")[2] for path in directory.glob("jeton-*.1")}
    return {name for name in names if not any(other.startswith(f"{name}-") for other in names)}


class Durability(Case):
    def setUp(self):
        require_strace()
        self.at = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-")))
        self.log = self.at / "strace.log"

    def commands(self, world):
        """Returns every command with arguments that let it do its work."""
        at = self.at
        (at / "staff.csv").write_text("user\nalice\n")
        line = world.must("cluster", "invite").strip()
        token, link = world.mint().token, world.mint().share_url
        copy_directory(world.dir / "ledger", at / "copy")
        for name in "asked", "answered":
            world.must("ca", "new", "--request", "--dir", at / name)
        parent = ["--parent", self.server.pki]
        answer = at / "answer.crt"
        answer.write_text(world.must("ca", "sign", at / "answered/ca.csr", *parent))
        other, url = copy_directory(at / "server", at / "other"), f"https://localhost:{free_port()}"
        (other / "crl.pem").write_text("")
        must([JETON, "init", "--dir", at / "lost", "--public-url", url])
        must([JETON, "backup", "--config", at / "lost/jeton.toml", at / "lost.tar.gz"])
        # The running node soon overtakes a copy of its own ledger, which `ledger moved` then refuses.
        copy_directory(at / "lost/ledger", at / "moved")
        shutil.rmtree(at / "lost")
        return {
            "admin-link": [],
            "backup": [at / "machine.tar.gz"],
            "ca install": [answer, "--dir", at / "answered"],
            "ca new": ["--dir", at / "root"],
            "ca renew": ["--dir", at / "root", "--days", "4000"],
            "ca show": ["--dir", at / "root"],
            "ca sign": [at / "asked/ca.csr", *parent],
            "ca trust": ["--dir", at / "root"],
            "cluster demote": [NOBODY],
            "cluster invite": [],
            "cluster join": [line, "--dir", at / "member", "--listen", "127.0.0.1:1"],
            "cluster lead": [own_id(world)],
            "cluster promote": [NOBODY],
            "cluster remove": [NOBODY],
            "cluster replace": [NOBODY, "--by", NOBODY],
            "cluster status": [],
            "completions": ["bash"],
            "config check": [],
            "config example": [],
            "config grant": [],
            "crl install": ["--openvpn", at / "other"],
            "device assign": ["--as-named", "--yes"],
            "device label": ["alice", "laptop"],
            "device list": [],
            "device renew": ["--from-pki"],
            "device revoke": ["nobody"],
            "doctor": [],
            "downloads": [],
            "enforce add": ["gateway2"],
            "enforce approve": [],
            "enforce remove": ["gateway2"],
            "fetch": [link],
            "healthcheck": [],
            "init": ["--dir", at / "node", "--demo"],
            "inspect": [token],
            "key list": [],
            "key new": [],
            "key retire": [world.must("key", "new").strip()],
            "key trust": [keygen(at / "laptop.pem")],
            "ledger acknowledge-loss": [],
            "ledger backup": [at / "backup"],
            "ledger hash": [],
            "ledger moved": ["--is-newest"],
            "ledger new": ["--forget-downloads"],
            "ledger restore": [at / "copy"],
            "ledger trust-clock": [],
            "list": [],
            "mail test": ["nobody@example.com"],
            "man": ["--dir", at / "man"],
            "mint": ["--user", "alice", "--sheet", at / "sheet.html"],
            "restore": [at / "lost.tar.gz", "--yes"],
            "revoke": [token],
            "sacli": ["--user", "alice", "AddProfileToken"],
            "setup": ["--yes", "--dir", at / "set-up", "--openvpn", other, "--public-url", url],
            "sign-in test": ["--wait", "0"],
            "staff": [],
            "status": [],
            "user allow-autologin": ["alice"],
            "user block": ["bob"],
            "user confirm-last-day": ["bob"],
            "user deny-autologin": ["alice"],
            "user list": [],
            "user set": ["alice", "--email", "alice@example.com"],
            "user show": ["alice"],
            "user sync": [at / "staff.csv"],
            "user unblock": ["bob"],
        }

    def test_every_command_syncs_what_it_writes(self):
        self.server = installers.angristan(self.at / "server")
        issuing = World(init=["--openvpn", self.at / "server", "--issue"])
        world = enable_cluster_listener(self.enterContext(issuing))
        world.serve()
        commands = self.commands(world)
        (self.at / "pages").mkdir()
        (self.at / "man").mkdir()
        every = {name.replace(" ", "-") for name in SERVERS | set(commands)}
        self.assertEqual(every, pages(self.at / "pages"), "the table lacks a command")
        ledgers = {"ledger moved": "moved", "ledger new": "new", "ledger restore": "restored"}
        ledgers["restore"] = "lost/ledger"
        writers = set()
        for name, arguments in commands.items():
            ledger = self.at / ledgers[name] if name in ledgers else world.dir / "ledger"
            environment = {"JETON_CONFIG": str(world.config), "JETON_LEDGER_DIR": str(ledger)}
            environment["SSL_CERT_FILE"] = str(world.dir / "tls/cert.pem")
            with self.subTest(name):
                before, existing = self.files(world), self.existing(world)
                command = [JETON, *name.split(), *map(str, arguments)]
                done = run(
                    [*strace(self.log), *command], cwd=self.at, env={**ENVIRONMENT, **environment}
                )
                # It vouches for a ledger that another program copied.
                copied = set(ledger.rglob("*")) if name == "ledger moved" else set()
                lost = unsynced(self.log, self.at, existing, copied & existing)
                self.assertEqual(lost, [], done)
                if self.files(world) != before:
                    writers.add(name)
        self.assertEqual(writers, WRITERS)

    def existing(self, world):
        return {path for root in (self.at, world.dir) for path in root.rglob("*")}

    def files(self, world):
        """Returns the files that a command may change, and their inodes. The node writes
        the others."""
        ledger = world.dir / "ledger"
        paths = {one for one in self.existing(world) if not one.is_relative_to(ledger)}
        lists = {one for one in paths if one.parent == self.server.dir and "crl.pem" in one.name}
        paths -= {self.log, world.log, *lists}
        return {(one, one.stat().st_ino) for one in paths}

    def test_finds_what_is_not_synced(self):
        for script, left in {
            "echo a > f": [f"bytes of {self.at}/f", f"name {self.at}/f"],
            "echo a > f; sync f; mv f g": [f"name {self.at}/g"],
            "echo a > f; sync f; mv f g; sync .": [],
            "mkdir d; echo a > d/f; sync d/f d; mv d e; sync .": [],
            "mkdir d; echo a > d/f; sync d/f; mv d e; sync .": [f"name {self.at}/e/f"],
        }.items():
            with self.subTest(script):
                run(["bash", "-c", "rm -rf d e f g"], cwd=self.at)
                existing = set(self.at.rglob("*"))
                must([*strace(self.log), "bash", "-c", script], cwd=self.at)
                self.assertEqual(sorted(unsynced(self.log, self.at, existing)), left)
