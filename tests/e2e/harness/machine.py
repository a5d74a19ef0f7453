"""A Debian machine with systemd (machine.sh), on which tests install packages and start services."""

import atexit
import ctypes
import fcntl
import functools
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from processes import HARNESS, JETON, JETON_MINT, ROOT, TIMEOUT_S, must, old_program, require, run, wait_until

PACKAGING = ROOT / "packaging"
NAME = "vpn.example.com"
ENVIRONMENT = {"PATH": "/usr/local/sbin:/usr/sbin:/usr/bin", "HOME": "/root", "LANG": "C.UTF-8"}
NAMESPACES = "--mount --pid --uts --ipc --net --cgroup --root --wd".split()


@functools.cache
def packages_directory():
    """Returns the directory that suite.py shares between the files of a run, or a new one."""
    if shared := os.environ.get("E2E_PACKAGES"):
        return Path(shared)
    directory = Path(tempfile.mkdtemp(prefix="jeton-e2e-packages-"))
    atexit.register(shutil.rmtree, directory)
    return directory


def package(kind, compression="zstd"):
    """Returns the deb or rpm of the binary under test, without its debug information.
    zstd is much faster than the default, which `compression=""` selects for a deb."""
    directory = packages_directory() / f"{kind}-{compression}"
    with open(f"{directory}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not directory.exists():
            unfinished = Path(tempfile.mkdtemp(dir=directory.parent))
            build_package(kind, compression, unfinished)
            unfinished.rename(directory)
    return next(directory.iterdir())


def build_package(kind, compression, directory):
    program, minter = directory / "jeton", directory / "jeton-mint"
    must(["strip", "-o", program, JETON])
    must(["strip", "-o", minter, JETON_MINT])
    setting = [f"DPKG_DEB_COMPRESSOR_TYPE={compression}"] if compression else ["DPKG_DEB_COMPRESSOR_LEVEL=0"]
    must(["env", *setting, PACKAGING / f"{kind}.sh", program, directory])
    program.unlink()
    minter.unlink()


def child(parent, name):
    """Returns the child process `name`, if there is one."""
    return run(["pgrep", "--parent", str(parent), "--exact", name]).stdout.strip()


def enter_network(file):
    """Moves this thread, and all that it starts, into a network namespace."""
    assert ctypes.CDLL(None).setns(file.fileno(), 0) == 0


class Machine:
    def __init__(self, case, root=""):
        require(os.geteuid() == 0, "only root can boot a machine in namespaces")
        process = subprocess.Popen(["env", f"MACHINE_ROOT={root}", HARNESS / "machine.sh", "boot"], stdin=subprocess.DEVNULL)
        case.addCleanup(process.wait, TIMEOUT_S)
        case.addCleanup(process.terminate)
        # The name "bash" would also match the short-lived subshells that come before it.
        power_on = ["pgrep", "--parent", str(process.pid), "--full", " power-on "]
        self.power = wait_until("the namespaces", lambda: run(power_on).stdout.strip())
        self.pid = None
        self.wait_for_boot()
        self.file("/etc/hosts").write_text(f"127.0.0.1 localhost {NAME}\n")
        if not root:
            self.copy_package("deb")
        functions = self.file(str(HARNESS / "openvpn.sh"))
        functions.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(HARNESS / "openvpn.sh", functions)

    def wait_for_boot(self):
        def new_systemd():
            unshare = child(self.power, "unshare")
            found = unshare and child(unshare, "systemd")
            return found != self.pid and found

        self.pid = wait_until("systemd", new_systemd)
        self.root = Path(f"/proc/{self.pid}/root")
        started = lambda: self.run("systemctl is-system-running").stdout in ("running\n", "degraded\n")
        wait_until("its services", lambda: self.file("/run/systemd/system").exists() and started())

    def reboot(self):
        """Keeps the files and the network."""
        self.run("systemctl reboot")
        self.wait_for_boot()

    def file(self, path):
        return self.root / path.lstrip("/")

    def inside(self, command):
        """Returns what runs a shell command as root, in root's directory."""
        return ["nsenter", "--target", self.pid, *NAMESPACES, "bash", "-c", f"cd; {command}"]

    def run(self, command, **options):
        return run(self.inside(command), env=ENVIRONMENT, **options)

    def must(self, command, **options):
        done = self.run(f"set -e; {command}", **options)
        assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}{self.last_log_lines()}"
        return done.stdout

    def last_log_lines(self):
        log = "journalctl --no-pager --output cat --lines 30; tail -n 15 /var/log/nginx/*"
        return self.run(log).stdout

    def copy_package(self, kind):
        shutil.copy(package(kind), self.file("/root"))

    def install_jeton(self):
        self.must("dpkg --install ./jeton_*.deb")

    def install_last_release(self):
        """Replaces the package by one with the program, units and scripts of the last release."""
        commit = re.search(r"(?m)^RELEASE\W+(\w+)", (ROOT / "Makefile").read_text())[1]
        git = ["git", "-c", "safe.directory=*", "-C", ROOT]
        with tempfile.TemporaryDirectory() as name:
            work = Path(name)
            must([*git, "archive", "--output", work / "old.tar", commit])
            must(["tar", "-xf", "old.tar"], cwd=work)
            must(["strip", "-o", work / "jeton", old_program()])
            script = ["env", "DPKG_DEB_COMPRESSOR_TYPE=zstd", work / "packaging/deb.sh"]
            must([*script, work / "jeton", self.file("/root/old")])
        self.must("dpkg --purge jeton; dpkg --install old/*.deb")
