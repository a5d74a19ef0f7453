"""Fails if an example in a Markdown file or a help text cannot be pasted into a shell.

It reads the help texts from their snapshots, so it needs no build.
"""

import doctest
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from console import COMMAND, masked, on_one_line, steps_of_page
from links import ROOT, files
from reference import HELP

SCRIPT = re.compile(r"(?ms)^ *```(?:sh|bash|shell)\n(.*?)^ *```$")
# A gap, a sentence, or more plain words after an option of jeton than its value and one operand.
EXPLANATION = re.compile(r"\s\s|\t|^[A-Z][a-z]+ |^jeton [^|;&]* --[a-z-]+ [^-\s]\S*( [a-z]+){3}\b")
CLAP_SECTION = re.compile(r"(?m)^(?:Usage:.*|Commands:|Arguments:|.*:(?=\n +-))\n(?: .*\n|\n)*")


def problem(command: str) -> str | None:
    """Returns why a shell would not run `command` as its author meant.

    >>> problem("jeton mint --note 'two  spaces'   # alice's link")
    >>> problem("jeton setup   shows its plan")
    'put `#` before the explanation'
    >>> problem("                 on the server")
    'put `#` before the explanation'
    >>> problem("jeton user set carol --until never removes the last day")
    'put `#` before the explanation'
    >>> problem("With curl:")
    'put `#` before the explanation'
    >>> problem("jeton init --issue ...")
    'write out the arguments that `...` stands for'
    >>> problem("jeton revoke <id>")
    'this is not valid shell syntax'
    """
    line = on_one_line(command)
    if not line:
        return None
    if command.startswith(" " * 12) or EXPLANATION.search(masked(line)):
        return "put `#` before the explanation"
    if "..." in masked(line).split():
        return "write out the arguments that `...` stands for"
    if re.search(r"""['"`()<>]""", masked(line)):
        parsed = subprocess.run(["bash", "-nc", line], capture_output=True, check=False)
        if parsed.returncode:
            return "this is not valid shell syntax"
    return None


def examples(path: Path) -> Iterator[str]:
    if path.suffix == ".md":
        text = path.read_text()
        yield from (step.command for step in steps_of_page(text))
        yield from COMMAND.findall("".join(SCRIPT.findall(text)))
    elif path.parent == ROOT / HELP:
        # Outside the sections that clap writes, each indented line is an example.
        indented = re.findall(r"(?m)^  (.*\n)", CLAP_SECTION.sub("", path.read_text()))
        yield from COMMAND.findall("".join(indented))


def main() -> None:
    if doctest.testmod().failed:
        sys.exit("error: the check of the examples is broken")
    found = [
        f"{path.relative_to(ROOT)}: {reason}: {command.strip()}"
        for path in files()
        for command in examples(path)
        if (reason := problem(command))
    ]
    if found:
        sys.exit("\n".join(found))


if __name__ == "__main__":
    main()
