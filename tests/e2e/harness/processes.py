"""Runs commands and nodes, and waits for them.

A `Node` is a real process that can be killed and restarted. Nothing here sleeps for a fixed time.
Conditions are polled until a deadline.
"""

import collections
import os
import random
import shutil
import signal
import socket
import subprocess
import time
import unittest
from contextlib import contextmanager, suppress
from pathlib import Path

HARNESS = Path(__file__).resolve().parent
E2E = HARNESS.parent
ROOT = E2E.parents[1]
JETON = os.environ.get("JETON", str(ROOT / "target" / "debug" / "jeton"))
JETON_MINT = str(Path(JETON).with_name("jeton-mint"))
# The limit of every wait. It allows for a slow, busy machine that stalls for seconds;
# only failures take this long.
TIMEOUT_S = 60

# Where a node runs: its address, and the prefix of commands that run there.
Host = collections.namedtuple("Host", "address command_prefix")
LOOPBACK = Host("127.0.0.1", ())

# Keeps the caller's configuration away from the program under test.
ENVIRONMENT = {
    name: value
    for name, value in os.environ.items()
    if not name.startswith("JETON") and name not in ("RUST_LOG", "NO_COLOR")
}


def wait_until(what, condition, timeout_s=TIMEOUT_S):
    """Polls `condition` until it returns a true value, and returns that value."""
    deadline = time.monotonic() + timeout_s
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out after {timeout_s} s waiting for {what}")
        time.sleep(0.01)
    return found


def require(is_available, reason):
    """Skips the test if a prerequisite is missing; on CI, fails it."""
    if is_available:
        return
    if os.environ.get("CI"):
        raise AssertionError(f"tests must not be skipped on CI: {reason}")
    raise unittest.SkipTest(reason)


def keygen(private):
    """Creates a key pair with jeton-mint, and returns the path of the public key."""
    must([JETON_MINT, "keygen", private])
    return private.with_suffix(".pub.pem")


def old_program():
    """Returns the program of the last release, which `make old` builds."""
    path = os.environ.get("JETON_OLD") or ROOT / "target" / "old" / "jeton"
    require(os.access(path, os.X_OK), "needs the program of the last release: make old")
    return os.path.abspath(path)


def require_dynamic():
    """The static program loads no library, such as libfaketime."""
    require("libc.so" in run(["ldd", JETON]).stdout, "needs a program that is not static")


# Ports below the ephemeral range, so no outgoing connection takes them. Each is
# handed out once, because a node that is down does not hold its port.
PORTS = iter(random.sample(range(20_000, 32_000), 12_000))


def free_port(kind=socket.SOCK_STREAM):
    """Returns a port that is free and stays reserved while its node is down."""
    for port in PORTS:
        with socket.socket(socket.AF_INET, kind) as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
            return port
    raise AssertionError("no port is free")


def run(command, **options):
    """Runs a command to completion and returns its `CompletedProcess`."""
    options = {"env": ENVIRONMENT, "stdin": subprocess.DEVNULL, "timeout": 2 * TIMEOUT_S, **options}
    if "input" in options:
        del options["stdin"]
    return subprocess.run(command, capture_output=True, text=True, **options)


def copy_directory(source, target, **options):
    """Copies a directory of a node, which may be running: without its socket, which cannot be
    copied, and without the files that it renames or removes meanwhile."""

    def copy(file, to):
        with suppress(FileNotFoundError):
            shutil.copy2(file, to)

    sockets = shutil.ignore_patterns("*.sock")
    return shutil.copytree(source, target, ignore=sockets, copy_function=copy, **options)


def file_contents(directory):
    """Returns the bytes of each file below a directory, by its path. A node may be running there,
    so a file may be gone between the listing and the reading."""
    contents = {}
    for path in filter(Path.is_file, directory.rglob("*")):
        with suppress(FileNotFoundError):
            contents[path] = path.read_bytes()
    assert contents, f"{directory} has no files"
    return contents


def must(command, **options):
    """Runs a command that must succeed and returns its standard output."""
    done = run(command, **options)
    if done.returncode:
        raise AssertionError(f"{command} failed:\n{done.stdout}{done.stderr}")
    return done.stdout


def jeton(*arguments, **options):
    """Runs jeton to completion and returns its `CompletedProcess`."""
    return run([JETON, *map(str, arguments)], **options)


def tree(directory):
    """Returns the contents of a directory: names, modes and file contents."""
    return {
        str(path.relative_to(directory)): (
            oct(path.lstat().st_mode),
            path.read_bytes() if path.is_file() else None,
        )
        for path in sorted(directory.rglob("*"))
    }


def config_option(world):
    """Returns the option that names a node's configuration file, if it has one."""
    return ["--config", world.config] if world.config else []


class Node:
    """A running `jeton serve`. Its output goes to the world's log."""

    def __init__(self, world, *options, environment=None, limit="true", under=()):
        """Starts the process from a shell that first runs `limit`. Adds
        `environment` to the variables. `under` is a command that runs the node,
        such as strace."""
        self.world = world
        self.started = time.monotonic()
        options = options or ("--log-level", "trace")
        shell = ["bash", "-c", f'{limit}; exec "$0" "$@"']
        with world.log.open("ab") as log:
            self.process = subprocess.Popen(
                [
                    *shell,
                    *world.host.command_prefix,
                    *under,
                    *(world.program, "serve", *config_option(world), *options),
                ],
                env={**ENVIRONMENT, **(environment or {})},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    @property
    def pid(self):
        return self.process.pid

    def wait_until_ready(self):
        def ready():
            if self.process.poll() is not None:
                raise AssertionError(f"the node exited with {self.process.returncode}")
            return self.world.is_ready()

        wait_until("the node to be ready", ready)

    def kill(self):
        """Kills the process with SIGKILL and reaps it."""
        self.process.kill()
        self.process.wait(TIMEOUT_S)

    @contextmanager
    def paused(self):
        """Suspends the process, so that nothing on its disk changes."""
        self.pause()
        try:
            yield
        finally:
            self.resume()

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def send_sighup(self):
        self.process.send_signal(signal.SIGHUP)

    def terminate(self):
        self.process.terminate()

    def wait_for_exit(self):
        """Waits until the process exits and returns the exit code."""
        return self.process.wait(TIMEOUT_S)
