"""`make bench-idle`: what the three processes of a packaged installation cost while nothing happens:
the service, `jeton enforce`, and `jeton config grant --follow`. It needs root, and fails if they wake up
or write too often. It only reports their CPU time, which depends on the machine.

A real OpenVPN server runs beside them, with one connected user. One user is blocked. Each of the other
users has two devices from jeton and a certificate in the index of the PKI.
"""

import argparse
import hashlib
import json
import math
import re
import sys
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path

from sites import URL, Site, Word, said
from user_jobs import NAME, process_seconds

WAKE_UPS_MAX = 15
# The CRL is renewed this often, which is just below ten minutes.
WRITTEN_EVERY_S = 590
# After this many seconds, the keys of the last download are wiped, and the servers are no longer asked
# about the blocked user.
SETTLED_S = 160
# Changes that are at most this many seconds apart count as one write.
SAMPLE_S = 2
SERVICE = "65532"
AS_SERVICE = ("setpriv", f"--reuid={SERVICE}", f"--regid={SERVICE}", "--clear-groups")
UNLIMITED = ("env", "JETON_LIMITS_RATE_BURST=1000000", "JETON_LIMITS_RATE_PER_SECOND=1000000")

# The time of a file's last change, and a digest of its content.
Files = dict[Path, tuple[int, bytes]]


def add_users(site: Site, count: int) -> None:
    names = [NAME.format(number) for number in range(count)]
    lines = [f"V\t490101000000Z\t\t7E57{at:012X}\tunknown\t/CN={it}" for at, it in enumerate(names)]
    site.add(*lines, to=site.pki / "index.txt")

    table = site.write(site.dir / "people.csv", "\n".join(["user", *names]))
    minted = site.jeton("mint", "--csv", table, "--uses", 2, "--unchecked", "--format", "json")
    said(minted, 0)
    tokens = 2 * [json.loads(line)["token"] for line in minted.stdout.splitlines()]
    urls = "".join(f'url = "{URL}/rest/GetProfileViaToken?token={token}"\n' for token in tokens)
    curl = ("curl", "--noproxy", "*", "-skf", "--parallel", "--config")
    said(site.run(*curl, site.write(site.dir / "urls", urls)), 0)


def install(site: Site) -> dict[str, int]:
    """Starts jeton as the packages do, and returns the id of each process."""
    (site.dir / "run").mkdir(mode=0o700)
    site.add(f"management {site.dir / 'run/management'} unix", f"status {site.dir / 'run/status'}")
    site.start_vpn()
    site.init("--issue")
    site.edit("(audit|crl) = ", "", of=site.config)
    said(site.run("chown", "-R", f"{SERVICE}:{SERVICE}", site.config.parent / "ledger"), 0)
    site.config.parent.chmod(0o755)
    site.program = site.public_program()
    said(site.jeton("config", "grant"), 0)

    started = {"serve": site.serve(*UNLIMITED, *AS_SERVICE)}
    for words in ["enforce"], ["config", "grant", "--follow"]:
        command: list[Word] = [site.program, *words, "--config", site.config]
        started[" ".join(words)] = site.start(words[0], *command)
    return {name: one.process.pid for name, one in started.items()}


def wake_ups(pid: int) -> Counter[str]:
    """Returns how often each thread of a process has gone to sleep."""
    counts: Counter[str] = Counter()
    for task in Path(f"/proc/{pid}/task").iterdir():
        with suppress(OSError):
            status = dict(re.findall(r"(?m)^(\w+):\s+(.*)$", (task / "status").read_text()))
            counts[f"{status['Name']} {task.name}"] = int(status["voluntary_ctxt_switches"])
    return counts


def read_files(site: Site, known: Files) -> Files:
    files = {}
    for path in [*site.config.parent.rglob("*"), *site.vpn.rglob("*")]:
        with suppress(OSError):
            if path.is_file():
                changed_at = path.stat().st_ctime_ns
                files[path] = known.get(path, (0, b""))
                if files[path][0] != changed_at:
                    files[path] = (changed_at, hashlib.sha256(path.read_bytes()).digest())
    return files


def watch_files(site: Site, seconds: int) -> tuple[int, int]:
    """Returns how often files were written, and how often a file got nothing but a new time."""
    files = read_files(site, {})
    writes, renewals, was_written = 0, 0, False
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        time.sleep(SAMPLE_S)
        before, files = files, read_files(site, files)
        is_written = any(before.get(path, (0, b""))[1] != now[1] for path, now in files.items())
        writes += is_written and not was_written
        renewals += files != before and not is_written
        was_written = is_written
    return writes, renewals


def measure(users: int, options: argparse.Namespace) -> list[str]:
    """Prints the figures for so many users, and returns the aims that they miss."""
    with Site() as site:
        pids = install(site)
        add_users(site, users)
        site.download("leaver")
        assert site.dial(site.download("stays")).is_up
        said(site.jeton("user", "block", "leaver", "--wait", 60), 0)
        time.sleep(SETTLED_S)

        began = time.monotonic()
        before = {name: (process_seconds(pid), wake_ups(pid)) for name, pid in pids.items()}
        writes, renewals = watch_files(site, options.seconds)
        took = time.monotonic() - began
        shares = {name: (process_seconds(pid) - before[name][0]) / took for name, pid in pids.items()}
        woken = {name: wake_ups(pid) - before[name][1] for name, pid in pids.items()}

    print(f"{users} users, {took:.0f} s")
    for name, threads in woken.items():
        print(f"  {name}: {shares[name]:.3%} of a CPU, {threads.total() / took:.1f} wake-ups a second")
        for thread, count in threads.most_common() if options.threads else []:
            print(f"    {count / took:5.2f} {thread}")
    share, rate = sum(shares.values()), sum(one.total() for one in woken.values()) / took
    print(f"  together: {share:.3%} of a CPU, {rate:.1f} wake-ups a second")
    print(f"  disk writes: {writes}; new times of unchanged files: {renewals}", flush=True)

    aims = {
        f"{WAKE_UPS_MAX} wake-ups a second": rate <= WAKE_UPS_MAX,
        f"one write in {WRITTEN_EVERY_S} s": writes <= math.ceil(took / WRITTEN_EVERY_S),
    }
    return [f"more than {aim} with {users} users" for aim, is_met in aims.items() if not is_met]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--users", type=int, nargs="+", default=[10, 2_000])
    parser.add_argument("--seconds", type=int, default=580, help="how long to measure each number")
    parser.add_argument("--threads", action="store_true", help="list the wake-ups of each thread")
    options = parser.parse_args()

    missed = [aim for users in options.users for aim in measure(users, options)]
    if missed:
        sys.exit(f"error: {'; '.join(missed)}")


if __name__ == "__main__":
    main()
