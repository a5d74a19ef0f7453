"""Writes measured figures into docs/performance.md and benches/results.md."""

import datetime
import os
import re
from pathlib import Path

DOCS = Path(__file__).resolve().parents[1] / "docs"
PERFORMANCE = DOCS / "performance.md"
RESULTS = DOCS.parent / "benches" / "results.md"


def table(head, rows):
    """Returns a table in Markdown."""
    line = lambda cells: f"| {' | '.join(map(str, cells))} |"
    return "\n".join([line(head), "|---" * len(head) + "|", *map(line, rows)])


def here_and_now():
    """Returns the date and this machine's processors."""
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    kind = model[1] if model else os.uname().machine
    return f"{datetime.date.today()}, {os.cpu_count()} CPUs ({kind})"


def pages_with(parts):
    """Returns the new text of each page. The long tables are not in the manual."""
    detailed = {name: part for name, part in parts.items() if f"<!-- {name} -->" in RESULTS.read_text()}
    others = {name: part for name, part in parts.items() if name not in detailed}
    return {RESULTS: filled(RESULTS, detailed), PERFORMANCE: filled(PERFORMANCE, others)}


def filled(page, parts):
    """Returns the text of a page with each part between `<!-- NAME -->` and `<!-- end -->`."""
    text = page.read_text()
    for name, part in parts.items():
        new = f"<!-- {name} -->\n\n{part}\n\n<!-- end -->"
        text, count = re.subn(rf"(?s)<!-- {name} -->.*?<!-- end -->", lambda _: new, text)
        assert count == 1, f"{page} has no place for {name}"
    return text
