"""Runs the end-to-end tests: all of them, or those named.

    suite.py [test_file[.Class[.test]] | test]...
    suite.py [directory]...

Directories run E2E_JOBS files at once, if this user may create network namespaces. The slowest
files of times.json are first, and E2E_RECORD=1 updates that file.
The last line is `N passed, N failed`. Skipped tests are listed before it.
A few lines on each failure are added to the file that E2E_SUMMARY names.
A run of directories leaves out the files that E2E_LEAVE_OUT names.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import time
import traceback
import unittest
from concurrent.futures import ThreadPoolExecutor

from fixtures import World
from processes import E2E, ENVIRONMENT, JETON

# Each file of tests, by its name, which is that of its module.
FILES = {path.stem: path for path in sorted(E2E.glob("*/test_*.py"))}
assert len(FILES) == len([*E2E.glob("*/test_*.py")]), "two files of tests have the same name"
sys.path += sorted({str(path.parent) for path in FILES.values()})


def summary(test, error):
    """Returns three lines: the test, the lines of tests that led to `error`, and its message."""
    frames = traceback.extract_tb(error.__traceback__)
    places = [f"{os.path.basename(frame.filename)}:{frame.lineno}" for frame in frames]
    places = [place for place in places if place.startswith("test_")]
    message = " ".join(f"{type(error).__name__}: {error}".split())
    return f"{test.id()}\n    {' '.join(places)}\n    {message[:1500]}\n"


class Result(unittest.TextTestResult):
    """Prints the time of each test and adds the last log lines to each failure."""

    passed = 0

    def startTest(self, test):
        self.started = time.monotonic()
        self.successes = []
        self.problems_before = len(self.failures) + len(self.errors)
        super().startTest(test)

    def addSuccess(self, test):
        self.successes.append(test)
        super().addSuccess(test)

    def addSubTest(self, test, subtest, error):
        if error is None:
            self.successes.append(subtest)
        super().addSubTest(test, subtest, error)

    def stopTest(self, test):
        # unittest reports no success for a test of which one story was skipped.
        if self.successes and len(self.failures) + len(self.errors) == self.problems_before:
            self.passed += 1
        self.stream.writeln(f"        {time.monotonic() - self.started:.1f} s")
        super().stopTest(test)

    def _exc_info_to_string(self, error, test):
        if path := os.environ.get("E2E_SUMMARY"):
            with open(path, "a") as file:
                file.write(summary(test, error[1]))
        logs = [world.last_log_lines() for world in World.alive]
        return "\n".join([super()._exc_info_to_string(error, test), *logs])


# Files in a network of their own have the same ports and addresses without a conflict. Without an
# address like the second one, aria2 looks up no names. With mounts of their own, the containers of
# one keep no file system that another unmounts, and no node takes over the gate's rules of another.
NETWORK = "ip link set lo up && ip address add 192.0.2.1/32 dev lo && mkdir -p /var/cache/jeton"
NETWORK += " && mount -t tmpfs -o mode=755 none /var/cache/jeton"
# As on Debian and in Docker, `localhost` also has the address ::1, whatever this machine has.
# The file is not deleted but left on a detached tmpfs, because tests mount their own over it.
NETWORK += ' && dir=$(mktemp -d) && mount -t tmpfs none "$dir" && cp /etc/hosts "$dir"'
NETWORK += ' && { echo; echo "::1 localhost"; } >> "$dir/hosts" && mount --bind "$dir/hosts" /etc/hosts'
NETWORK += ' && umount "$dir" && rmdir "$dir"'
NETWORK += ' && exec env E2E_IS_ISOLATED=1 "$@"'
IN_ITS_OWN_NETWORK = ["unshare", "--net", "--mount", "sh", "-c", NETWORK, "sh"]


TIMES = E2E / "times.json"
# Tests spend much of their time waiting, so one file for each CPU would leave the CPUs idle.
JOBS = int(os.environ.get("E2E_JOBS", os.cpu_count() + 1))


def run_all(files):
    """Runs each file in a process of its own, and returns the exit code. Files without a recorded
    time count as one minute, and the largest of them are first."""
    started = time.monotonic()
    times = json.loads(TIMES.read_text())
    files = sorted(files, key=lambda path: (-times.get(path.stem, 60), -path.stat().st_size))

    def run(path):
        began = time.monotonic()
        command = [*IN_ITS_OWN_NETWORK, sys.executable, "-B", __file__, path.stem]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        times[path.stem] = round(time.monotonic() - began)
        print(f"\n{path.name}\n{done.stdout}", end="", flush=True)
        counts = re.search(r"(\d+) passed, (\d+) failed\n$", done.stdout)
        # A file that ends without counts has failed as a whole.
        return [*map(int, counts.groups())] if counts else [0, 1]

    with tempfile.TemporaryDirectory(prefix="jeton-e2e-") as packages, ThreadPoolExecutor(JOBS) as pool:
        os.environ["E2E_PACKAGES"] = packages
        passed, failed = map(sum, zip(*pool.map(run, files)))
    if os.environ.get("E2E_RECORD"):
        recorded = {name: times[name] for name in sorted(FILES) if name in times}
        TIMES.write_text(json.dumps(recorded, indent=2) + "\n")
    print(f"\nall files, {time.monotonic() - started:.0f} s\n{passed} passed, {failed} failed")
    return 1 if failed or not passed else 0


def named(name):
    """Returns the tests of a file or a class, or the test that has this name in any file."""
    loader = unittest.TestLoader()
    if "." in name or name in FILES:
        return loader.loadTestsFromName(name)
    loader.testNamePatterns = [f"*.{name}"]
    tests = loader.loadTestsFromNames(FILES)
    return tests if tests.countTestCases() else sys.exit(f"error: no file or test is named {name}")


def main(names):
    loader = unittest.TestLoader()
    directories = {path.parent.name for path in FILES.values()}
    # `make test-arm` builds the package that the tests in arm/ need.
    files = [path for path in FILES.values() if path.parent.name in (names or directories - {"arm"})]
    files = [path for path in files if path.stem not in os.environ.get("E2E_LEAVE_OUT", "").split()]
    can_isolate = subprocess.run([*IN_ITS_OWN_NETWORK, "true"], stderr=subprocess.DEVNULL).returncode == 0
    # A node that runs as root probes the `remote` of its profiles, which must not leave the test.
    if not can_isolate and os.geteuid() == 0:
        ENVIRONMENT["JETON_OPENVPN_PROBE"] = "false"
    if not directories.issuperset(names):
        if can_isolate and "E2E_IS_ISOLATED" not in os.environ:
            os.execvp("unshare", [*IN_ITS_OWN_NETWORK, sys.executable, "-B", __file__, *names])
        tests = loader.suiteClass(map(named, names))
    elif can_isolate:
        return run_all(files)
    else:
        tests = loader.loadTestsFromNames([path.stem for path in files])
    started = time.monotonic()
    result = unittest.TextTestRunner(resultclass=Result, verbosity=2).run(tests)
    for test, reason in result.skipped:
        print(f"SKIPPED {test}: {reason}")
    failed = len(result.failures) + len(result.errors) + len(result.unexpectedSuccesses)
    print(f"{JETON}, {time.monotonic() - started:.0f} s, {len(result.skipped)} skipped")
    print(f"{result.passed} passed, {failed} failed")
    return 1 if failed or not result.passed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
