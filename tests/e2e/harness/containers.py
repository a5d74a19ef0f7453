"""Containers without an engine: the image of packaging/container/Dockerfile, made and run by the
Dockerfile's own words, in namespaces and with a file system that cannot be written to."""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

import console
from processes import JETON, ROOT, TIMEOUT_S, must, require, run, wait_until

PACKAGING = ROOT / "packaging" / "container"
GUIDE = ROOT / "docs" / "guide" / "containers.md"
USER = 65_532

# $1 the image, $2 the working directory, $3 user:group, then SOURCE TARGET[:ro] for each volume,
# `--`, and the command.
START = """
set -e
root=$1 dir=$2 user=$3; shift 3
mount --bind "$root" "$root"
mount --rbind /dev "$root/dev"
mount -t proc proc "$root/proc"
while [ "$1" != -- ]; do
    target=$root${2%:ro}; mkdir -p "$target"; mount --bind "$1" "$target"
    [ "$target" = "$root$2" ] || mount -o remount,ro,bind "$target"
    shift 2
done
shift
mount -o remount,ro,bind "$root"
# The shell stays, because what changes its user would survive --kill-child.
unshare --root="$root" --wd="$dir" --setgid="${user#*:}" --setuid="${user%:*}" "$@"
exit 0
"""

UNSHARED = ("unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c")


def require_containers():
    require(os.geteuid() == 0 and shutil.which("unshare"), "needs root and unshare")
    require(run(["unshare", "--mount", "--pid", "--fork", "true"]).returncode == 0, "no namespaces")


def documented(start):
    """Returns the words after `start` of each command in the guide that begins with it."""
    commands = [step.command for step in console.steps_of_page(GUIDE.read_text())]
    found = [one.removeprefix(start) for one in commands if one.startswith(f"{start} ")]
    assert found, f"no command begins with {start}"
    return [shlex.split(command) for command in found]


class Image:
    """The stage `compiled` of the Dockerfile. If the program is not static, its libraries are added."""

    def __init__(self, case, binary=JETON):
        self.root = Path(tempfile.mkdtemp(prefix="jeton-e2e-image-"))
        case.addCleanup(shutil.rmtree, self.root)
        self.root.chmod(0o755)
        must([PACKAGING / "root.sh", binary, self.root])
        for name in ("dev", "proc"):
            (self.root / name).mkdir()
        for library in re.findall(r"(/\S+) \(0x", run(["ldd", binary]).stdout):
            target = self.root / library[1:]
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, target)
        stage = (PACKAGING / "Dockerfile").read_text().partition(" AS compiled\n")[2].partition("\nFROM ")[0]
        words = dict(re.findall(r"(?m)^([A-Z]+) (.*)$", stage))
        self.user, self.workdir = words["USER"], words["WORKDIR"]
        self.entrypoint, self.command = json.loads(words["ENTRYPOINT"]), json.loads(words["CMD"])
        self.healthcheck = json.loads(words["HEALTHCHECK"].partition("CMD ")[2])
        self.environment = dict([words["ENV"].split("=", 1)]) | {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}


def new_volume(case, user=0, group=0):
    volume = Path(tempfile.mkdtemp(prefix="jeton-e2e-volume-"))
    case.addCleanup(shutil.rmtree, volume)
    volume.chmod(0o755)
    os.chown(volume, user, group)
    return volume


def children(pid):
    return [int(one) for one in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def kill(process):
    """Kills the container that `process` has started, and waits until all its processes are gone."""
    if process.poll() is None:
        for one in children(process.pid) or [process.pid]:
            os.kill(one, signal.SIGKILL)
    process.wait(TIMEOUT_S)


class Container:
    """A container with a volume for its working directory, which is new unless it is named."""

    def __init__(self, case, image, environment, volumes=(), prefix=(), volume=None):
        self.image, self.prefix = image, list(prefix)
        self.environment = image.environment | environment
        self.volume = volume or new_volume(case, *map(int, image.user.split(":")))
        self.volumes = [(self.volume, image.workdir), *volumes]
        self.log = new_volume(case) / "log"
        self.start()
        case.addCleanup(self.stop)

    def start(self):
        words = self.words([*self.image.entrypoint, *self.image.command])
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(words, stdout=log, stderr=log, **self.options())

    def words(self, command):
        mounts = [str(word) for volume in self.volumes for word in volume]
        image = self.image
        words = [*UNSHARED, START, "sh", image.root, image.workdir, image.user, *mounts, "--"]
        words += command
        return [*self.prefix, *map(str, words)]

    def options(self):
        return {"env": self.environment, "stdin": subprocess.DEVNULL}

    def execute(self, *command, **options):
        """Runs a command beside the container's, as `docker exec` does."""
        return run(self.words(command), **{**self.options(), **options})

    def must(self, *command, **options):
        return must(self.words(command), **{**self.options(), **options})

    def wait_for(self, what, *command):
        """Waits until a command succeeds, and returns its output."""

        def succeeded():
            assert self.process.poll() is None, "the container has exited"
            nonlocal done
            done = self.execute(*command)
            return done.returncode == 0

        done = None
        try:
            wait_until(what, succeeded)
        except AssertionError as error:
            error.add_note((done.stdout + done.stderr if done else "") + self.log.read_text())
            raise
        return done.stdout

    def terminate(self):
        """Sends SIGTERM to jeton, as an engine does, and returns its exit code."""
        (shell,) = children(self.process.pid)
        os.kill(*children(shell), signal.SIGTERM)
        return self.process.wait(TIMEOUT_S)

    def stop(self):
        kill(self.process)
