"""Real file systems on block devices that can fail and lose their power.

    file system -> loop device -> nbdfuse -> nbdkit -> image file

A killed process loses nothing that it has written, because the kernel has it. Only a device shows
whether it was synced, and what the kernel does with pages that it could not write.
"""

import os
import subprocess
import tempfile
from contextlib import ExitStack
from pathlib import Path

from processes import TIMEOUT_S, must, require, run, wait_until

FILE_SYSTEMS = "ext4", "xfs"
# The least that mkfs.xfs takes. The image has holes.
SIZE = "300M"


class Device:
    """A file system that is mounted at `path`."""

    def __init__(self, file_system):
        require(os.geteuid() == 0, "only root can mount a file system")
        for name in "/dev/fuse", "/dev/loop-control":
            require(os.access(name, os.W_OK), f"{name} is not available")
        self.file_system = file_system

    def __enter__(self):
        with ExitStack() as stack:
            directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="jeton-e2e-")))
            names = "image", "copy", "failing", "fuse", "mounted"
            self.image, self.copy, self.failing, self.fuse, self.path = map(directory.joinpath, names)
            self.fuse.mkdir()
            self.path.mkdir()
            must(["truncate", "--size", SIZE, self.image])
            must([f"mkfs.{self.file_system}", "-q", self.image])
            stack.callback(self.power_off)
            self.power_on()
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def power_on(self):
        self.repair()
        # The machine's own disk need not sync the image.
        nbdkit = ["nbdkit", "-s", "--log=null", "--filter=error", "--filter=fua", "file", self.image]
        nbdkit += ["fuamode=discard", "error-pwrite-rate=1", f"error-pwrite-file={self.failing}"]
        command = ["nbdfuse", "-C", "1", self.fuse, "--command", *nbdkit]
        self.server = subprocess.Popen(command, stderr=subprocess.DEVNULL)
        wait_until("the device", (self.fuse / "nbd").exists)
        must(["mount", "-t", self.file_system, "-o", "loop", self.fuse / "nbd", self.path])

    def power_off(self):
        """Loses all that the device has not got yet. No process may have a file open."""
        self.fail()
        for path in self.path, self.fuse:
            is_gone = lambda: run(["umount", path]).returncode == 0 or not is_mounted(path)
            wait_until(f"{path} to be unmounted", is_gone)
        self.server.wait(TIMEOUT_S)

    def fail(self):
        """Has each write to the device fail."""
        self.failing.touch()

    def repair(self):
        self.failing.unlink(missing_ok=True)

    def is_writable(self):
        """Returns `False` if the file system has given up, because it could not write its journal."""
        return run(["dd", "if=/dev/zero", f"of={self.path}/probe", "count=1", "conv=fsync"]).returncode == 0

    def save(self):
        """Copies the image, which must be powered off."""
        must(["cp", "--sparse=always", self.image, self.copy])

    def put_back(self):
        """Replaces the image, which must be powered off, by its copy."""
        self.copy.replace(self.image)


def is_mounted(path):
    return f" {path} " in Path("/proc/self/mounts").read_text()
