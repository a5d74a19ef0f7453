#!/usr/bin/env python3
"""Writes crates/jeton-service/src/listeners/public/bots.txt: the names by which preview bots and crawlers are known.

    bots.py DIRECTORY

DIRECTORY is the unpacked package crawler-user-agents; `make bots` gets it from npm. Its
patterns become plain names, which jeton looks for at the start of each word of User-Agent.
"""

import json
import re
import sys
from pathlib import Path
from typing import Any

OUTPUT = Path(__file__).parent.parent / "crates/jeton-service/src/listeners/public/bots.txt"

# People and scripts download with these, and front proxies have such names.
TOOL_TAGS = {"http-library", "browser-automation"}

# Crawlers with such a tag.
CRAWLERS = {"Scrapy", "SimpleCrawler", "crawler4j", "phpcrawl", "python-opengraph", "trafilatura"}

# These are also in the names of browsers, of devices, or of tools that fetch for their user.
AMBIGUOUS = {"Daum/", "Sogou", "Sonic"}
AMBIGUOUS |= {"Google-Apps-Script", "Indy Library", "Integromat/", "Make/", "Retool/", "Zapier"}

# What the package lacks, and longer forms of ambiguous names. Office fetches a link that is clicked
# before it opens the browser.
MORE = [
    "Google-PageRenderer",
    "GoogleMessages",
    "Microsoft Defender",
    "Microsoft Office",
    "MicrosoftSafeLinks",
    "Nextcloud Server Crawler",
    "RankSonic",
    "Sogou News Spider",
    "Sogou Pic Spider",
    "Sogou web spider",
    "ZulipURLPreview",
    "Zoombot",
    "compatible; Daum/",
    "compatible; Sonic/",
    "kakaotalk-scrap",
    "ms-office",
]


def names_of(pattern: str) -> set[str]:
    """Returns texts of which a header has one if the pattern matches."""
    if choice := re.search(r"(?<!\\)\(([^()]*\|[^()]*)\)", pattern):
        options = [re.sub(r"^\[\^.\]$|^[\^ ]$", "", one) for one in choice[1].split("|")]
    elif choice := re.search(r"\[(\w+)\]", pattern):
        options = list(choice[1])
    else:
        # What is before a wildcard has to do.
        plain = [re.split(r"\[\\s\\S\]|\\d|\$", one)[0] for one in pattern.split("|")]
        assert not re.search(r"(?<!\\)[\[(*+?]", "".join(plain)), pattern
        return {re.sub(r"\\(.)", r"\1", one) for one in plain}
    before, after = pattern[: choice.start()], pattern[choice.end() :]
    return {name for one in options for name in names_of(before + one + after)}


def names_in(entry: dict[str, Any]) -> set[str]:
    """Returns the names of an entry, also with the start of the words that its examples
    have them in."""
    pattern = entry["pattern"]
    if TOOL_TAGS & set(entry.get("tags", [])) and pattern not in CRAWLERS:
        return set()
    # A common word before a wildcard says nothing: the end of the pattern is the name.
    names = names_of(pattern.rpartition(r"[\s\S]*")[2]) - AMBIGUOUS
    names = {name.lstrip(" ;") for name in names}
    words = (
        re.findall(rf"[A-Za-z0-9]*{re.escape(name)}", example)
        for name in names
        for example in entry["instances"]
    )
    return names.union(*words)


def main() -> None:
    package = Path(sys.argv[1])
    version = json.loads((package / "package.json").read_text())["version"]
    entries = json.loads((package / "crawler-user-agents.json").read_text())
    names = set(MORE).union(*map(names_in, entries))
    head = [
        "Names of preview bots and crawlers. xtask/bots.py writes this file. A name with ^ counts",
        "at the start of User-Agent only.",
        "",
        f"Most are from crawler-user-agents {version}, by Martin Monperrus and its contributors:",
        "https://github.com/monperrus/crawler-user-agents",
        "",
        *(package / "LICENSE").read_text().strip().splitlines(),
    ]
    lines = [f"# {line}".rstrip() for line in head] + sorted(filter(str.isascii, names))
    OUTPUT.write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main()
