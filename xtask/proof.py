"""`make proof`: runs the long checks, and writes what they print into target/proof/.

    proof.py [PART...]

Each part is written as soon as it has passed, with its command, the date and the machine.
"""

import re
import subprocess
import sys
import time
from collections import Counter

from pages import DOCS, here_and_now, table

RESULTS = DOCS.parent / "target" / "proof"
# The fuzz targets with the most executions per second.
QUICK = "key_metadata token_text"


def printed_table(output):
    head, *rows = (row.split(" | ") for row in re.findall(r"(?m)\| (.*) \|$", output))
    return table(head, rows)


def facts(output):
    found = re.findall(r"(?m)\b(faults|machines|requests|operator|checked): (\d.*)$", output)
    return table(["", "in this run"], found)


def executions(output):
    runs, seconds = Counter(), Counter()
    for name, count, time_taken in re.findall(r"(?m)^(\w+): Done (\d+) runs in (\d+)", output):
        runs[name] += int(count)
        seconds[name] += int(time_taken)
    rows = [(name, f"{runs[name]:,}", f"{seconds[name]:,}") for name in runs]
    return table(["target", "executions", "seconds"], [*rows, ("all", f"{runs.total():,}", "")])


# The command of each part, and what is kept of its output.
PARTS = {
    "model": ("make model PART=every_scope", printed_table),
    "protocol": ("make model PART=entries_in_each_scope", printed_table),
    "refinement": ("make model PART=each_step_of_the_model", printed_table),
    "old disks": ("make model PART=within_each_scope", printed_table),
    "simulation": ("make simulate SEEDS=1000", printed_table),
    "planted": ("make planted", printed_table),
    "coverage": ("make coverage", printed_table),
    "ordeal": ("make test-faults FAULTS=3600 TOKENS=400000", facts),
    "races": ("make races", facts),
    "fuzzing": (f'make fuzz S=160 && make fuzz S=900 T="{QUICK}"', executions),
}


def prove(name):
    command, show = PARTS[name]
    began, lines = time.monotonic(), []
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    with subprocess.Popen(command, shell=True, cwd=DOCS.parent, **options) as process:
        for line in process.stdout:
            print(line, end="", flush=True)
            lines.append(line)
    if process.returncode:
        sys.exit(f"error: `{command}` has failed")
    minutes = round((time.monotonic() - began) / 60)
    part = f"{show(''.join(lines))}\n\n`{command}`: {minutes} minute{'s' * (minutes != 1)}, {here_and_now()}."
    RESULTS.mkdir(parents=True, exist_ok=True)
    (RESULTS / f"{name}.md").write_text(f"{part}\n")


if __name__ == "__main__":
    for name in sys.argv[1:] or PARTS:
        prove(name)
