#!/usr/bin/env python3
"""Measures the tests: changes the code in one place at a time, and lists what no test notices.
Exits with 1 if such a change has no reason in survivors.toml. Those that have one are not tried.

One build has all changes, and an environment variable turns on one of them. Each change is tried
only with the tests that reach it: first with the one that noticed it last time.

usage: mutants.py [PATH...]    files or directories; by default token, keyring, ledger and redeem
"""

import json
import os
import shelve
import subprocess
import sys
import tempfile
import threading
import time
import tomllib
from collections import Counter, defaultdict, namedtuple
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from pathlib import Path

from run import COPY, ROOT, SWITCH, copy_with, lines_of

# The name has no line number, so that it outlasts other changes of the file.
Mutant = namedtuple("Mutant", "number file first last name")
Test = namedtuple("Test", "binary name seconds")

ROOMS = ["src/token", "src/keyring", "src/ledger", "src/redeem.rs", "src/redeem/"]
OPTIONS = ["--profile=simulation", "--offline", "--message-format=json"]
# How many simulated runs a change must survive.
SEEDS = "20"
# What the programs that a test starts need of its environment.
SWITCH_VARIABLES = 'std::env::vars().filter(|(name, _)| name.starts_with("PLANTED_"))'
# Each process of tests/serve.rs takes the same ports.
PORTS = threading.Lock()
# How much of the changed code a name has.
CODE_LEN = 60


def sources(paths):
    """Returns the files of production code below these paths."""
    files = lines_of("git", "ls-files", "--cached", "--others", "--exclude-standard", *paths)
    return [name for name in files if name.endswith(".rs") and not ("test" in name or "fuzz" in name)]


def explained(files):
    """Returns the names of the changes of these files that have a reason to survive."""
    groups = tomllib.loads(Path(__file__).with_name("survivors.toml").read_text())["survivors"]
    names = (name for group in groups for name in group["changes"])
    paths = {name: f"src/{name.split()[0]}" for name in names}
    return {name for name, path in paths.items() if path in files or not (ROOT / path).exists()}


def plant(files, left_out):
    """Puts all changes but those left out into the copy, and returns them."""
    for name in files:
        (COPY / name).write_text((ROOT / name).read_text())
    result = subprocess.run(
        [ROOT / "target/debug/examples/mutants", COPY, *files],
        input=" ".join(map(str, left_out)), check=True, capture_output=True, text=True,
    )
    (COPY / "src/lib.rs").write_text((ROOT / "src/lib.rs").read_text() + SWITCH.read_text())
    mutants, seen = [], Counter()
    for line in result.stdout.splitlines():
        number, file, first, last, function, what, code = line.split("\t")
        name = f"{file.removeprefix('src/')} {function}: {what}"
        name += "" if code == function else f": {code[:CODE_LEN].strip()}"
        seen[name] += 1
        name += f" ({seen[name]})" if seen[name] > 1 else ""
        mutants.append(Mutant(int(number), file, int(first), int(last), name))
    return mutants


def replace(name, old, new):
    (COPY / name).write_text((COPY / name).read_text().replace(old, new))


def cargo(*arguments):
    """Runs cargo on the copy, and returns its messages."""
    result = subprocess.run(
        ["cargo", *arguments, *OPTIONS],
        cwd=COPY, env=os.environ | {"CARGO_TARGET_DIR": str(ROOT / "target/mutants")},
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
    )
    return [json.loads(line) for line in result.stdout.splitlines()]


def lines_with_errors(messages):
    found = set()
    for message in messages:
        error = message.get("message") or {}
        for span in error.get("spans", []) if error.get("level") == "error" else []:
            while span["expansion"]:
                span = span["expansion"]["span"]
            lines = range(span["line_start"], span["line_end"] + 1)
            found |= {(span["file_name"], line) for line in lines}
    return found


def near(mutants, lines, distance):
    """Returns the numbers of the changes that are at most so many lines from one of these."""
    return {
        one.number for one in mutants
        if any((one.file, line) in lines
               for line in range(one.first - distance, one.last + distance + 1))
    }


def build(files):
    """Returns all changes that compile, and the binaries of the tests."""
    build_planter = "cargo build --locked --quiet --no-default-features --example mutants"
    subprocess.run(build_planter.split(), cwd=ROOT, check=True)
    copy_with([])
    replace("Cargo.toml", 'unused_must_use = "deny"', "")
    for name in "tests/cli.rs", "tests/serve.rs":
        replace(name, ".env_clear()", f".env_clear().envs({SWITCH_VARIABLES})")
    # It reads the sources.
    (COPY / "tests/architecture.rs").write_text("")
    left_out = set()
    while True:
        mutants = plant(files, left_out)
        wrong = lines_with_errors(cargo("check", "--lib"))
        if not wrong:
            break
        # The compiler may name only lines near the one that causes an error.
        found = (near(mutants, wrong, distance) for distance in (0, 3, 10))
        bad = next(filter(None, found), None)
        if not bad:
            sys.exit(f"error: the sources do not compile: {sorted(wrong)[:5]}")
        left_out |= bad
    messages = cargo("test", "--no-run", "--lib", "--test=*")
    if not messages[-1]["success"]:
        sys.exit(f"error: the tests do not compile: {sorted(lines_with_errors(messages))[:5]}")
    built = (message for message in messages if message.get("executable"))
    return mutants, [message["executable"] for message in built if message["profile"]["test"]]


def passes(binary, name, limit_s, **environment):
    """Runs a test. One that does not end fails."""
    command = ["timeout", "--signal=KILL", str(limit_s), binary, "--exact", name]
    environment = os.environ | {"JETON_SEEDS": SEEDS, "RUST_BACKTRACE": "0"} | environment
    silent = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    with PORTS if Path(binary).name.startswith("serve-") else nullcontext():
        return subprocess.run(command, cwd=COPY, env=environment, **silent).returncode == 0


def reach(binary, name):
    """Runs a test without a change. Returns it, and the numbers of the changes that it reaches."""
    with tempfile.NamedTemporaryFile() as reached:
        started = time.monotonic()
        if not passes(binary, name, 600, PLANTED_REACHED=reached.name):
            sys.exit(f"error: this test fails without a change: {name}")
        seconds = time.monotonic() - started
        return Test(binary, name, seconds), {int(line) for line in reached.read().split()}


def noticed_by(mutant, tests, last_time):
    """Returns the name of a test that fails with the change twice in a row, or None."""
    module = mutant.file.removeprefix("src/").removesuffix(".rs").replace("/", "::")

    def order(test):
        return test.name != last_time, not test.name.startswith(module), test.seconds

    for test in sorted(tests, key=order):
        run = test.binary, test.name, 5 + 5 * test.seconds
        if not any(passes(*run, PLANTED_FAULT=str(mutant.number)) for _ in range(2)):
            return test.name
    return None


def survivors(mutants, binaries):
    """Returns the changes that no test notices, and prints them."""
    listed = ((binary, line) for binary in binaries for line in lines_of(binary, "--list"))
    tests = [(binary, line.removesuffix(": test")) for binary, line in listed if line.endswith(": test")]
    print(f"trying {len(mutants)} changes with {len(tests)} tests", flush=True)
    reaching, found = defaultdict(list), []
    with ThreadPoolExecutor(os.cpu_count()) as pool, shelve.open(ROOT / "target/mutants/noticed") as memory:
        for test, numbers in pool.map(lambda test: reach(*test), tests):
            for number in numbers:
                reaching[number].append(test)
        tries = [(one, reaching[one.number], memory.get(one.name)) for one in mutants]
        for mutant, test in zip(mutants, pool.map(noticed_by, *zip(*tries))):
            memory[mutant.name] = test
            if not test:
                found.append(mutant)
                print(f"line {mutant.first}, {len(reaching[mutant.number])} tests: {mutant.name}", flush=True)
    return found


def main():
    rooms = sys.argv[1:] or ROOMS
    files = sources(rooms) or sys.exit(f"error: no Rust files in {' '.join(rooms)}")
    mutants, binaries = build(files)
    reasons = explained(files)
    missed = survivors([one for one in mutants if one.name not in reasons], binaries)
    print("| code | changes | a test fails | with a reason | without one |")
    for room in rooms:
        own = [one for one in mutants if one.file.startswith(room)]
        with_reason, without = sum(one.name in reasons for one in own), sum(one in missed for one in own)
        print(f"| `{room}` | {len(own)} | {len(own) - with_reason - without} | {with_reason} | {without} |")
    gone = sorted(reasons - {one.name for one in mutants})
    errors = [f"error: survivors.toml has a change that no longer exists: {name}" for name in gone]
    errors += [f"error: {len(missed)} changes need a test, or a reason in survivors.toml"] * bool(missed)
    sys.exit("\n".join(errors) or 0)


if __name__ == "__main__":
    main()
