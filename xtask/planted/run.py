#!/usr/bin/env python3
"""Measures the simulation: plants each fault of faults.toml into a copy of the sources, and counts
the seeds until the simulation fails. One build has all faults; an environment variable turns on one
of them. Exits with 1 if a fault is not found in SEEDS runs (default 1,000).

usage: run.py [SEEDS] [PART OF A NAME]
       run.py --sample             only every third fault, each with one search
       run.py --check              only checks that each fault still has its place in the sources
"""

import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COPY = ROOT / "target/planted"
SWITCH = Path(__file__).with_name("switch.rs")

# Where the three searches for each fault begin.
FIRST_SEEDS = [0, 100_000, 200_000]
SIMULATION = "simulated_faults_never"

# How many seeds must pass without a fault. `make test-ledger` runs more.
CONTROL_SEEDS = 20

# How long one search may take. A run that does not end fails.
TIMEOUT_S = 1_200


def plant(copy, number, fault):
    """Replaces the good code by a choice between it and the bad code."""
    path = copy / fault["file"]
    text, context = path.read_text(), fault.get("after", "")
    start = text.find(context) + len(context)
    pattern = re.compile(r"\s+".join(map(re.escape, fault["good"].split())))
    found = pattern.search(text, start) if context in text else None
    if not found or ("after" not in fault and pattern.search(text, found.end())):
        sys.exit(f"error: not one place in {fault['file']} for: {fault['name']}")
    choice = f"if crate::planted({number}) {{ {fault['bad']} }} else {{ {found[0]} }}"
    if not fault["good"].rstrip().endswith(";"):
        choice = f"({choice})"
    path.write_text(text[: found.start()] + choice + text[found.end() :])


def lines_of(*command):
    result = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True)
    return result.stdout.splitlines()


def copy_with(faults, copy=COPY):
    """Copies the sources, with all faults in them."""
    shutil.rmtree(copy, ignore_errors=True)
    for name in lines_of("git", "ls-files", "--cached", "--others", "--exclude-standard"):
        (copy / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, copy / name)
    (metadata,) = lines_of("cargo", "metadata", "--locked", "--format-version=1")
    packages = json.loads(metadata)["packages"]
    (openraft,) = [package for package in packages if package["name"] == "openraft"]
    shutil.copytree(Path(openraft["manifest_path"]).parent, copy / "openraft")
    for number, fault in enumerate(faults):
        plant(copy, number, fault)
        if "also" in fault:
            plant(copy, number, fault | fault["also"])


def keep_dates_if_unchanged():
    """Dates the copy at the time when its content last changed, so that cargo builds only then."""
    files = sorted(path for path in COPY.rglob("*") if path.is_file() and path.suffix != ".md")
    digest = hashlib.sha256(b"".join(map(Path.read_bytes, files))).hexdigest()
    last = COPY.with_suffix(".sha256")
    if not last.exists() or last.read_text() != digest:
        last.write_text(digest)
    for path in COPY.rglob("*"):
        os.utime(path, (last.stat().st_mtime,) * 2)


def build():
    """Returns the test binary of the copy."""
    for crate in "crates/jeton-ledger/src", "openraft/src":
        with open(COPY / crate / "lib.rs", "a") as lib:
            lib.write(SWITCH.read_text())
    with open(COPY / "Cargo.toml", "a") as manifest:
        manifest.write('[patch.crates-io]\nopenraft = { path = "openraft" }\n')
    keep_dates_if_unchanged()
    # The patch changes the lock file, and nothing else in it.
    command = "cargo test --offline --profile simulation -p jeton-ledger --lib"
    # A directory of its own, so that other builds can run meanwhile.
    environment = os.environ | {"CARGO_TARGET_DIR": f"{COPY}-build"}
    built = subprocess.run(
        [*command.split(), "--no-run", "--message-format=json"],
        cwd=COPY, env=environment, stdout=subprocess.PIPE, text=True,
    )
    messages = [json.loads(line) for line in built.stdout.splitlines()]
    for message in messages:
        if message.get("message", {}).get("level") == "error":
            print(message["message"]["rendered"], file=sys.stderr)
    if built.returncode:
        sys.exit("error: the sources with the faults do not compile")
    return next(message["executable"] for message in messages if message.get("executable"))


def failure(binary, number, test, first=0, seeds_max=0):
    """Runs a test with a fault. Returns the seeds that it took and why it failed, or None."""
    environment = os.environ | {
        "PLANTED_FAULT": str(number),
        "JETON_FIRST_SEED": str(first),
        "JETON_SEEDS": str(seeds_max),
        "RUST_BACKTRACE": "0",
    }
    command = ["timeout", str(TIMEOUT_S), binary, "--nocapture", test]
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    output, seed = "", None
    with subprocess.Popen(command, env=environment, **options) as process:
        for line in process.stdout:
            output += line
            if seed := re.search(r"seed (\d+) fails", line):
                # It would go on to shrink the run.
                process.terminate()
                break
    if process.returncode == 0:
        return None
    why = re.search(r"panicked at .*:\n(.*)", output)
    return int(seed[1]) - first + 1 if seed else 0, why[1] if why else "it does not end"


def check_without_faults(binary, faults):
    """Exits unless the checks pass without a fault. One that always fails would find each fault."""
    tests = {fault.get("test", SIMULATION) for fault in faults}
    environment = os.environ | {"JETON_SEEDS": str(CONTROL_SEEDS)}
    if subprocess.run([binary, "--quiet", *tests], env=environment, timeout=TIMEOUT_S).returncode:
        sys.exit("error: a check fails without a planted fault")


def search(binary, number, fault, firsts, seeds_max):
    """Returns the middle number of seeds of the searches, and why a run failed, or None."""
    if "test" in fault:
        return failure(binary, number, fault["test"])
    found = []
    for first in firsts:
        result = failure(binary, number, SIMULATION, first, seeds_max)
        if result is None:
            return None
        found.append(result)
    return sorted(found)[len(found) // 2]


def main():
    flags = [sys.argv[1:] == [flag] for flag in ("--check", "--sample")]
    is_check, is_sample = flags
    arguments = [] if any(flags) else sys.argv[1:]
    seeds_max = int(arguments[0]) if arguments else 1_000
    part = arguments[1] if len(arguments) > 1 else ""
    firsts = FIRST_SEEDS[:1] if is_sample else FIRST_SEEDS
    with open(Path(__file__).with_name("faults.toml"), "rb") as table:
        faults = tomllib.load(table)["fault"]
    if is_check:
        with tempfile.TemporaryDirectory() as copy:
            return copy_with(faults, Path(copy))
    copy_with(faults)
    binary = build()
    check_without_faults(binary, faults)
    missed = 0
    print("| fault | found by | runs | seconds |")
    for number, fault in enumerate(faults):
        if part not in fault["name"] or is_sample and (number % 3 != 1 or "survives" in fault):
            continue
        began = time.monotonic()
        seeds, why = search(binary, number, fault, firsts, seeds_max) or (0, None)
        if why:
            by = f"`{fault['test']}`" if "test" in fault else "simulation"
        else:
            by = f"**not found**: {fault.get('survives', 'no reason is known')}"
            missed += "survives" not in fault
        print(f"| {fault['name']} | {by} | {seeds or ''} | {time.monotonic() - began:.0f} |")
        print(f"    {(why or '')[:100]}", flush=True)
    sys.exit(f"error: {missed} faults were not found" if missed else 0)


if __name__ == "__main__":
    main()
