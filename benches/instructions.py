#!/usr/bin/env python3
"""Counts the processor's instructions for each operation, and compares them with instructions.toml.
Unlike times, they do not depend on what else the machine does. Exits with 1 if one has grown by more
than 5 %. `--accept` writes the new counts. Another compiler or kind of processor has others.
"""

import re
import subprocess
import sys
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
KNOWN = Path(__file__).with_name("instructions.toml")
PROGRAM = ROOT / "target/dist/examples/instructions"
BUILD = "cargo build --profile dist --locked -p jeton --no-default-features --example instructions"

# How often each operation runs. The difference between once and twice as often leaves out the start.
TIMES = {"mint": 200, "verify": 200, "spend": 2_000, "snapshot": 20, "restore": 20}
GROWTH_MAX = 0.05


def total(operation, times):
    command = ["valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null"]
    command += [str(PROGRAM), operation, str(times)]
    result = subprocess.run(command, check=True, capture_output=True, text=True)
    return int(re.search(r"Collected : (\d+)", result.stderr)[1])


def build():
    """An example is built with all dependencies of the tests. Those need no optimizing here."""

    def packages(crates, edges):
        tree = f"cargo tree --locked {crates} --no-default-features --prefix none --edges {edges}"
        lines = subprocess.run(
            tree.split(), cwd=ROOT, check=True, capture_output=True, text=True
        ).stdout
        return {"@".join(found) for found in re.findall(r"(?m)^(\S+) v(\S+)", lines)}

    unused = sorted(
        packages("-p jeton", "normal,dev") - packages("-p jeton -p jeton-ledger", "normal")
    )
    options = [f'--config=profile.dist.package."{name}".opt-level=0' for name in unused]
    subprocess.run([*BUILD.split(), *options], cwd=ROOT, check=True)


def main():
    build()
    known = tomllib.loads(KNOWN.read_text()) if KNOWN.exists() else {}
    counts, grown = {}, []
    print(f"{'operation':<12}{'instructions':>14}{'before':>12}{'change':>9}")
    for operation, times in TIMES.items():
        count = (total(operation, 2 * times) - total(operation, times)) // times
        before = known.get(operation, count)
        change = count / before - 1
        print(f"{operation:<12}{count:>14,}{before:>12,}{change:>+9.1%}")
        counts[operation] = count
        if change > GROWTH_MAX:
            grown.append(operation)
    if "--accept" in sys.argv:
        lines = [f"{operation} = {count}\n" for operation, count in counts.items()]
        KNOWN.write_text("# Written by `make instructions ACCEPT=1`.\n" + "".join(lines))
    elif grown:
        hint = "if that is right, or the compiler is another one: make instructions ACCEPT=1"
        sys.exit(f"error: more than 5 % more instructions: {', '.join(grown)}\nhint: {hint}")


if __name__ == "__main__":
    main()
