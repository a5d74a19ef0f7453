"""Writes packaging/THIRD-PARTY-LICENSES.txt, the notices of all code that is linked into jeton.

    licenses.py            generates the file with cargo-about
    licenses.py --check    fails unless the file lists exactly the linked crates; needs only cargo

A published crate never changes, so the same names and versions mean the same notices.
"""

import json
import re
import shutil
import subprocess
import sys
import textwrap
from collections import defaultdict
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
FILE = ROOT / "packaging/THIRD-PARTY-LICENSES.txt"
BOTS = ROOT / "crates/jeton-service/src/listeners/public/bots.txt"
TARGETS = [f"--target={cpu}-unknown-linux-{libc}" for cpu in ("x86_64", "aarch64") for libc in ("gnu", "musl")]
MINTER_TARGETS = [f"--target={one}" for one in ("x86_64-pc-windows-msvc", "x86_64-apple-darwin", "aarch64-apple-darwin")]
LICENSE_FILE = re.compile(r"(LICEN[CS]E|COPYING|COPYRIGHT|NOTICE)(?!.*\.rs$).*")
PLACEHOLDER = "<year> <copyright holders>"
RULE = "=" * 79
HEAD = """\
Licenses of third-party code in jeton and jeton-mint

`make licenses` generates this file with cargo-about. Where a crate offers a choice of licenses, the
file has one of them. The source of each crate is at https://crates.io/crates/NAME.

The binary also contains Rust's standard library (Apache-2.0 or MIT, copyright The Rust Project
Developers). The static binary contains musl (MIT, copyright Rich Felker and others).
"""


def cargo(*arguments: str) -> str:
    return subprocess.run(["cargo", *arguments], cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


def linked_crates() -> set[str]:
    """Returns `NAME VERSION` of each crate in the binaries, except jeton's own."""
    command = ["tree", "--locked", "-e", "normal,no-proc-macro", "--prefix", "none"]
    tree = cargo(*command, "-p", "jeton", *TARGETS) + cargo(*command, "-p", "jeton-mint", *MINTER_TARGETS)
    crates = re.findall(r"(?m)^(\S+) v(\S+)", tree)
    return {f"{name} {version}" for name, version in crates if not re.fullmatch("jeton(-.*)?", name)}


def notices(linked: set[str]) -> dict[tuple[str, str], set[str]]:
    """Returns the crates that each title and text applies to."""
    options = ["--locked", "--offline", "--fail", "--format", "json", "--config", "packaging/about.toml"]
    cargo("fetch", "--locked")
    found = defaultdict(set)
    for license in json.loads(cargo("about", "generate", *options, *TARGETS, *MINTER_TARGETS))["licenses"]:
        for user in license["used_by"]:
            crate = user["crate"]
            name = f"{crate['name']} {crate['version']}"
            if name not in linked:
                continue
            directory = Path(crate["manifest_path"]).parent
            files = [file for file in directory.rglob("*") if file.is_file() and LICENSE_FILE.fullmatch(file.name)]
            # cargo-about falls back on a template without copyright holders if it recognizes no file.
            has_unrecognized_file = not license["source_path"] and any(file.parent == directory for file in files)
            if not has_unrecognized_file:
                holders = ", ".join(crate["authors"]) or f"the authors of {crate['name']}"
                found[license["name"], tidy(license["text"].replace(PLACEHOLDER, holders))].add(name)
            for file in files:
                # cargo-about also leaves out Apache's NOTICE files, and the licenses of bundled code.
                if has_unrecognized_file or file.parent != directory or file.name.startswith("NOTICE"):
                    found["Included license file", tidy(file.read_text())].add(name)
    return found


def tidy(text: str) -> str:
    return textwrap.dedent("\n".join(line.rstrip() for line in text.splitlines())).strip("\n")


def section(title: str, parts: list[str], text: str) -> str:
    return "\n".join([RULE, f"{title}, for:", *parts, RULE, "", text, ""])


def generate() -> None:
    if not shutil.which("cargo-about"):
        sys.exit("error: cargo-about is missing\nhint: cargo install --locked --features cli cargo-about@0.9.3")
    sections = [
        section(title, [f"  * {crate}" for crate in sorted(crates)], text)
        for (title, text), crates in sorted(notices(linked_crates()).items())
    ]
    bots = "\n".join(re.findall(r"(?m)^# ?(.*)$", BOTS.read_text()))
    sections.append(section("MIT License", ["  the list of preview bots"], bots[bots.index("Most are from") :]))
    FILE.write_text("\n".join([HEAD, *sections]))


def check() -> None:
    lists = re.findall(rf"(?ms)^{RULE}\n[^\n]+, for:\n(.*?)^{RULE}$", FILE.read_text())
    listed, linked = set(re.findall(r"(?m)^  \* (.+)$", "".join(lists))), linked_crates()
    differences = [f"error: {FILE.name} is missing {crate}" for crate in sorted(linked - listed)]
    differences += [f"error: {FILE.name} lists {crate}, which is not linked" for crate in sorted(listed - linked)]
    if differences:
        sys.exit("\n".join([*differences, "hint: make licenses"]))
    print(f"{FILE.name} lists all {len(linked)} linked crates")


if __name__ == "__main__":
    if sys.argv[1:] != ["--check"]:
        generate()
    check()
