#!/usr/bin/env python3
"""Prints how many regions of the core the Rust tests reach, and the files with the most of the rest.
Exits with 1 if a room is below the goal.

usage: regions.py FILE    the output of `cargo llvm-cov --json`

llvm-cov's own summary also counts the unit tests at the end of each file.
"""

import json
import re
import sys
from collections import Counter
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ROOMS = ["crates/jeton-core/src/token", "crates/jeton-ledger/src", "crates/jeton-redeem/src/redeemer"]
FOR_TESTS = re.compile(r"/(tests|fuzzing|volatile)\b")
GOAL = 0.95


def counts(file):
    """Returns how often each region above the unit tests of a file has run."""
    code = Path(file["filename"]).read_text()
    end = re.split(r"(?m)^(?:pub\S* )?mod tests \{", code)[0].count("\n")
    return [
        count
        for line, _column, count, has_count, is_start, is_gap in file["segments"]
        if has_count and is_start and not is_gap and line <= end
    ]


def main(report):
    (data,) = json.loads(Path(report).read_text())["data"]
    files = {file["filename"].removeprefix(f"{ROOT}/"): file for file in data["files"]}
    print("| code | regions | reached | most of the rest |")
    below = []
    for room in ROOMS:
        names = (name for name in files if name.startswith(room) and not FOR_TESTS.search(name))
        own = {name.removeprefix("crates/"): counts(files[name]) for name in names}
        missed = +Counter({name: runs.count(0) for name, runs in own.items()})
        regions = sum(map(len, own.values()))
        reached = 1 - missed.total() / regions
        rest = ", ".join(f"`{name}` {count}" for name, count in missed.most_common(8))
        print(f"| `{room}` | {regions:,} | {100 * reached:.1f} % | {rest} |")
        below += [room] * (reached < GOAL)
    sys.exit(f"error: below {GOAL:.0%}: {', '.join(below)}" if below else 0)


if __name__ == "__main__":
    main(*sys.argv[1:])
