"""Fails if a page refers to something in this repository that does not exist.

It checks links, their anchors, paths in backticks and make targets in all Markdown files, the paths
of pages in all other files, and that the book's contents list each page of the manual. It asks no
other host.
"""

import functools
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote, urlsplit

ROOT = Path(__file__).resolve().parents[1]
SUMMARY = ROOT / "docs" / "SUMMARY.md"

FENCE = re.compile(r"(?ms)^ *```.*?^ *```$")
LINK = re.compile(r'(?:\]\(|<img src=")([^)"\s]+)')
PATH = re.compile(
    r"`((?:benches|contributing|crates|docs|examples|fuzz|packaging|src|tests|xtask)/[\w./-]*)`"
)
TARGET = re.compile(r"(?m)(?:`|^\$ )make ([a-z][a-z0-9-]*)")
PAGE = re.compile(r"\b(?:contributing|docs)/[\w/-]+\.md\b")


def git(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False
    )


def is_ignored(path: str) -> bool:
    return git("check-ignore", path).returncode == 0


def files() -> list[Path]:
    listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    listed.check_returncode()
    return [ROOT / name for name in listed.stdout.split("\0") if (ROOT / name).is_file()]


@functools.cache
def prose(page: Path) -> str:
    return FENCE.sub("", page.read_text())


def anchors(page: Path) -> set[str]:
    """Returns the anchors of the headings, as GitHub and mdBook make them."""
    headings = re.findall(r"(?m)^#+ (.*)$", prose(page))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def faults_of_page(page: Path, targets: set[str]) -> Iterator[str]:
    for link in LINK.findall(prose(page)):
        parts = urlsplit(link)
        if parts.scheme:
            continue
        to = (page.parent / unquote(parts.path)).resolve() if parts.path else page
        if not to.exists() or (parts.fragment and parts.fragment not in anchors(to)):
            yield f"the link to {link} is dead"
    for path in PATH.findall(prose(page)):
        # NAME is a placeholder, and what git ignores is made by a build or a test.
        if "NAME" not in path and not (ROOT / path).exists() and not is_ignored(path):
            yield f"there is no {path}"
    for target in set(TARGET.findall(page.read_text())) - targets:
        yield f"there is no target `make {target}`"


def faults(path: Path, targets: set[str], listed: set[Path]) -> Iterator[str]:
    if path.suffix == ".md":
        yield from faults_of_page(path, targets)
        if path.is_relative_to(SUMMARY.parent) and path not in listed:
            yield "docs/SUMMARY.md does not list this page"
    else:
        for name in set(PAGE.findall(path.read_text(errors="replace"))):
            if not (ROOT / name).exists():
                yield f"there is no {name}"


def main() -> None:
    makefiles = "".join((ROOT / name).read_text() for name in ("Makefile", "xtask/more.mk"))
    rules = re.findall(r"(?m)^([a-z][a-z0-9 -]*):", makefiles)
    targets = {target for rule in rules for target in rule.split()}
    listed = {SUMMARY, *(SUMMARY.parent / link for link in LINK.findall(prose(SUMMARY)))}
    found = [
        f"{path.relative_to(ROOT)}: {fault}"
        for path in files()
        for fault in faults(path, targets, listed)
    ]
    if found:
        sys.exit("\n".join(found))


if __name__ == "__main__":
    main()
