"""Containers without an engine: the image of packaging/container/Dockerfile, made and run by the
Dockerfile's own words, in namespaces and with a file system that cannot be written to."""

import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

from processes import JETON, ROOT, TIMEOUT_S, must, require, run

PACKAGING = ROOT / "packaging" / "container"

# $1 the image, $2 the working directory, $3 user:group, then SOURCE TARGET for each volume, `--`,
# and the command.
START = """
set -e
root=$1 dir=$2 user=$3; shift 3
mount --bind "$root" "$root"
mount --rbind /dev "$root/dev"
mount -t proc proc "$root/proc"
while [ "$1" != -- ]; do mkdir -p "$root$2"; mount --bind "$1" "$root$2"; shift 2; done
shift
mount -o remount,ro,bind "$root"
# The shell stays, because what changes its user would survive --kill-child.
unshare --root="$root" --wd="$dir" --setgid="${user#*:}" --setuid="${user%:*}" "$@"
exit 0
"""

# The same for the image of the OpenVPN server, which is this machine's file system with what the
# Dockerfile copies. $1 is an empty directory; all changes go to memory.
START_SERVER = """
set -e
root=$1/root; mount -t tmpfs tmpfs "$1"; mkdir "$root" "$1/new" "$1/work"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/new,workdir=$1/work" "$root"
cp "$2" "$root/usr/bin/jeton"; cp "$3" "$root/usr/bin/openvpn.sh"; shift 3
mount --rbind /dev "$root/dev"
mount -t proc proc "$root/proc"
while [ "$1" != -- ]; do mkdir -p "$root$2"; mount --bind "$1" "$root$2"; shift 2; done
chroot "$root" openvpn.sh
exit 0
"""
UNSHARED = ("unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c")


def require_containers():
    require(os.geteuid() == 0 and shutil.which("unshare"), "needs root and unshare")
    require(run(["unshare", "--mount", "--pid", "--fork", "true"]).returncode == 0, "no namespaces")


class Image:
    """The last stage of the Dockerfile. If the program is not static, its libraries are added."""

    def __init__(self, case):
        self.root = Path(tempfile.mkdtemp(prefix="jeton-e2e-image-"))
        case.addCleanup(shutil.rmtree, self.root)
        self.root.chmod(0o755)
        must([PACKAGING / "root.sh", JETON, self.root])
        for name in ("dev", "proc"):
            (self.root / name).mkdir()
        for library in re.findall(r"(/\S+) \(0x", run(["ldd", JETON]).stdout):
            target = self.root / library[1:]
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, target)
        stage = (PACKAGING / "Dockerfile").read_text().split("\nFROM ")[-1]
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


class Container:
    """A container with a volume for its working directory, which is new unless it is named."""

    def __init__(self, case, image, environment, volumes=(), prefix=(), volume=None):
        self.image, self.prefix = image, list(prefix)
        self.environment = image.environment | environment
        self.volume = volume or new_volume(case, *map(int, image.user.split(":")))
        self.volumes = [(self.volume, image.workdir), *volumes]
        self.log = self.volume.with_suffix(".log")
        case.addCleanup(self.log.unlink)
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

    def stop(self):
        """Returns when nothing of it runs any more: its first process ends after all others, and
        `unshare` after that."""
        if self.process.poll() is None:
            pid = self.process.pid
            first = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
            for one in map(int, first or [pid]):
                os.kill(one, signal.SIGKILL)
        self.process.wait(TIMEOUT_S)
