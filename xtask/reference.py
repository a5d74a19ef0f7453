"""Writes the generated pages of docs/reference, or with --check fails if one is stale.

The sources are files that Rust tests compare with the program: the example configuration, the
snapshots of the help texts, and the OpenAPI document. So this needs no build.
"""

import argparse
import json
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
REFERENCE = ROOT / "docs" / "reference"
EXAMPLE = "crates/jeton-service/src/node/config/example.toml"
HELP = "tests/cmd/help"
EXIT_CODES = "src/main.rs"
OPENAPI = "docs/openapi.json"

CONFIGURATION = """\
This page lists every setting of `jeton.toml` with its default, as `jeton config example` prints it.
A setting that is commented out has no default, and the value shown is an example. Relative paths
start at the directory of `jeton.toml`. `jeton config check` reports all mistakes at once.

An environment variable overrides each setting. Its name is `JETON_SECTION_KEY`: for example,
`JETON_PUBLIC_TLS_CERT` sets `tls_cert` in `[public]`, and `JETON_PUBLIC_URL` sets `public_url`.
Separate the elements of a list with commas. An unknown `JETON_*` variable causes a warning, or an
error if it looks like a mistyped setting.
"""
COMMANDS = """\
This page is an index of all commands. For the options and examples of one, run
`jeton help COMMAND`, for example `jeton help user block`, or `man jeton-user-block`.

All commands accept `--config FILE`, `--log-format` and `--log-level`. Without `--config`, jeton
reads `./jeton.toml`, or else `/etc/jeton/jeton.toml`.
"""


def read(path: str) -> str:
    return (ROOT / path).read_text()


def head(title: str, source: str) -> str:
    return f"# {title}\n\n<!-- `make reference` writes this page from {source}. -->\n"


def block(language: str, text: str) -> str:
    lines = [line.rstrip() for line in text.strip("\n").splitlines()]
    return "\n".join([f"```{language}", *lines, "```\n"])


def table(columns: list[str], rows: list[list[str]]) -> str:
    lines = [f"| {' | '.join(cells)} |" for cells in [columns, *rows]]
    return "\n".join([lines[0], "|---" * len(columns) + "|", *lines[1:]]) + "\n"


def configuration() -> str:
    """Returns a section for each table of the example, with its comments as they are."""
    _, _, rest = read(EXAMPLE).partition("\n\n")
    parts = [head("Configuration", EXAMPLE), CONFIGURATION]
    # A table begins with the comment above its header.
    for text in re.split(r"\n\n(?=(?:#.*\n)*\[\w+\]\n)", rest):
        header = re.search(r"(?m)^\[(\w+)\]$", text)
        section = header[1] if header else ""
        parts += [f"## {section or 'Top level'}\n", block("toml", text)]
    return "\n".join(parts)


def help_texts(words: list[str]) -> dict[str, str]:
    """Returns the help of a command and of all below it, in the order in which it lists them."""
    text = read(f"{HELP}/{'-'.join(words)}.txt")
    texts = {" ".join(words): text}
    listing = re.search(r"(?m)^Commands:\n((?: .*\n)+)", text)
    for name in re.findall(r"(?m)^  ([a-z]\S*)", listing[1]) if listing else []:
        if name != "help":
            texts |= help_texts([*words, name])
    return texts


def runs_by_itself(help_text: str) -> bool:
    """Returns whether a command does something without a subcommand."""
    return not re.search(r"(?m)^Usage: .*<COMMAND>", help_text)


def commands() -> str:
    texts = help_texts(["jeton"])
    snapshots = {path.stem for path in (ROOT / HELP).glob("jeton*.txt")}
    if unlisted := snapshots - {name.replace(" ", "-") for name in texts}:
        sys.exit(f"error: no help text lists {', '.join(sorted(unlisted))}")
    codes = re.findall(r"(?m)^//! \| (\d+) \| (.*) \|$", read(EXIT_CODES))
    if not codes:
        sys.exit(f"error: {EXIT_CODES} has no table of exit codes")
    parts = [head("Commands", f"{HELP}/"), COMMANDS]
    # The list of commands has a line such as `-- Set up --` above each group.
    for title, listing in re.findall(r"(?m)^  -- (.*) --\n((?:  [a-z].*\n)+)", texts["jeton"]):
        group = re.findall(r"(?m)^  (\S+)", listing)
        rows = [
            [f"`{name}`", text.splitlines()[0].removesuffix(".")]
            for name, text in texts.items()
            if " " in name and name.split()[1] in group and runs_by_itself(text)
        ]
        parts += [f"## {title}\n", table(["command", "purpose"], rows)]
    parts += [
        "## Exit codes\n",
        table(["code", "meaning"], [list(row) for row in codes]),
        "If a command gives 0 and 1 a more specific meaning, its help says so.\n",
    ]
    return "\n".join(parts)


def api() -> str:
    """Returns the page with the routes of the admin API between its two marks."""
    rows = []
    for path, methods in json.loads(read(OPENAPI))["paths"].items():
        for method, operation in methods.items():
            description = " ".join(operation.get("description", "").split())
            role = re.search(r"Role: ([^.]*)", description)
            unnamed = "no token" if operation.get("security") == [{}] else "any"
            needs = role[1] if role else unnamed
            rows.append([f"`{method.upper()} {path}`", operation["summary"], needs])
    before, mark, rest = (REFERENCE / "api.md").read_text().partition("<!-- routes -->")
    routes = table(["request", "purpose", "role"], rows)
    return f"{before}{mark}\n\n{routes}\n{rest[rest.index('<!-- end -->') :]}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing")
    check = parser.parse_args().check
    pages = {"api.md": api(), "commands.md": commands(), "configuration.md": configuration()}
    stale = []
    for name, text in pages.items():
        page = REFERENCE / name
        if not check:
            page.write_text(text)
        elif not page.exists() or page.read_text() != text:
            stale.append(str(page.relative_to(ROOT)))
    if stale:
        sys.exit(f"error: out of date: {', '.join(stale)}\nhint: run `make reference`")


if __name__ == "__main__":
    main()
