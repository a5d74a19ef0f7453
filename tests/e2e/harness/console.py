"""Reads the `console` blocks of the manual: prompts, commands, `#` comments and output."""

import re
import textwrap
from dataclasses import dataclass

BLOCK = re.compile(r"(?ms)^ *```console\n(.*?)^ *```$")
PROMPT = re.compile(r"(?m)^(\w*)[$#] ")
# A command continues after a line that ends in `\`, `|` or `&&`.
COMMAND = re.compile(r"(?:.*(?:\\|\||&&)\n)*.*\n?")
QUOTED = re.compile(r"""\\.|'[^']*'|"(?:\\.|[^"\\])*["]""")


@dataclass(frozen=True)
class Step:
    """A command on one line and without its comment, and the output that the page shows for it."""

    host: str
    command: str
    output: str

    def shows(self, printed: str) -> bool:
        """Returns `True` if `printed` is the page's output, in which `...` stands for any text."""
        parts = " ".join(self.output.split()).split("...")
        pattern = ".*".join(re.escape(part.strip()) for part in parts)
        return re.fullmatch(pattern, " ".join(printed.split())) is not None


def masked(command: str) -> str:
    """Replaces each quoted character with `_`, so that only the shell's syntax remains."""
    return QUOTED.sub(lambda quoted: "_" * len(quoted[0]), command)


def on_one_line(command: str) -> str:
    """Joins the lines of a command, and removes its comment."""
    line = re.sub(r" *\\?\n *", " ", command).strip()
    comment = re.search(r"(^| +)#", masked(line))
    return line[: comment.start()] if comment else line


def steps(block: str) -> list[Step]:
    """Returns the commands of a block. `host` is the name before the prompt, as in `node1#`."""
    _, *parts = PROMPT.split(textwrap.dedent(block))
    found = []
    for host, text in zip(parts[::2], parts[1::2], strict=True):
        command = COMMAND.findall(text)[0]
        found.append(Step(host, on_one_line(command), text.removeprefix(command)))
    return found


def steps_of_page(text: str) -> list[Step]:
    return [step for block in BLOCK.findall(text) for step in steps(block)]
