#!/usr/bin/env python3
"""Checks that a program opens what a release has stored, whole.

The archive of a release has jeton.toml, the public keys, a ledger as SIGKILL left it (a snapshot and
a log after it), a backup if the release had them, and the links with what is expected of them. It
has no private key: each run makes a new PKI, authority, TLS key and admin key.

The program runs under libfaketime, shortly after the time of the archive, so its links never expire.
That needs a dynamically linked program.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from node import RELEASES, Node

# How often each link is downloaded. A link with so many uses left is unlimited.
TRIES = 4

AUTOLOGIN = ("--profile-type", "autologin", "--allow-autologin")

# What was compared, what the program returned, and what was expected.
Comparison = tuple[str, object, object]


def download(node: Node, token: str) -> int:
    """Returns the status of a download."""
    return node.request(f"/rest/GetProfileViaToken?token={token}")[0]


def account_code(account: str) -> str:
    """Returns the code of a company account: 16 bytes and the end of their CRC-32."""
    digest = account.encode().ljust(16, b".")
    return (digest + zlib.crc32(digest).to_bytes(4, "big")[2:]).hex()


def registered(node: Node, user: str) -> Any:
    """Returns what the ledger's registry has of a user, without what depends on the PKI."""
    shown = node.json("user", "show", user)
    settings = "user", "email", "until", "blocked", "closed_elsewhere", "account"
    facts = "name", "serial", "label", "platform", "profile_type", "created_at", "revoked_at"
    devices = sorted([device[key] for key in facts] for device in shown["devices"])
    return {"devices": devices, **{key: shown.get(key) for key in settings}}


def invitation(node: Node, user: str) -> Any:
    """Returns a user's email address, and whether their invitation has expired."""
    shown = node.json("user", "show", user)
    return [shown["email"], (shown.get("invitation") or {}).get("expired")]


class Writer:
    """Fills a new home with links in every state, both in its snapshot and in its log."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.links: list[dict[str, Any]] = []
        self.ended: list[str] = []
        self.blocked: list[str] = []
        self.registered: list[str] = []
        node.run("init", "--demo", "--dir", ".")
        file = node.home / "jeton.toml"
        file.write_text(re.sub(r"(?m)^signing_key = .*\n", "", file.read_text()))
        self.issues = node.issue_certificates()
        (self.key,) = self.keys()
        node.run("key", "new")
        node.run("key", "new")
        self.spare_keys = self.keys() - {self.key}

    def keys(self) -> set[str]:
        """Returns the ids of the profile keys."""
        return {file.stem[-8:] for file in self.node.home.glob("keys/signing/profile-*")}

    def add(self, what: str, used: int, left: int, *more: str, **options: str) -> Any:
        """Mints a link, and downloads it `used` times."""
        options = {"user": "alice", "uses": "3", "expires": "366d", "key": self.key, **options}
        link = self.node.json("mint", *(f"--{k}={value}" for k, value in options.items()), *more)
        if any(download(self.node, link["token"]) != 200 for _ in range(used)):
            raise RuntimeError(f"{what}: the download is refused")
        self.links.append({"what": what, "token": link["token"], "left": left})
        return link

    def add_every_state(self, place: str, user: str) -> None:
        """Adds the links that both the snapshot and the log have, and allows `user` autologin."""
        run = self.node.run
        run("user", "allow-autologin", user)
        self.add(f"unused ({place})", 0, 3)
        self.add(f"used once ({place})", 1, 2)
        self.add(f"used up ({place})", 3, 0)
        self.add(f"unlimited ({place})", 1, TRIES, uses="unlimited")
        self.add(f"recorded ({place})", 0, 3, "--record", note="Grüße")
        self.add(f"autologin ({place})", 1, 2, *AUTOLOGIN)
        run("revoke", "--", self.add(f"revoked id ({place})", 1, 0)["id"])
        run("revoke", "--batch", self.add(f"revoked batch ({place})", 1, 0)["batch"])
        key = self.spare_keys.pop()
        run("revoke", "--key", self.add(f"revoked key ({place})", 1, 0, key=key)["key_id"])
        if self.issues:
            self.ended.append(self.add(f"one download ended ({place})", 2, 1)["id"] + "/1")
            run("revoke", "--downloads", "--", self.ended[-1])

    def block(self, place: str) -> None:
        """Blocks a user who has a device, and blocks and unblocks another user."""
        self.blocked.append(f"blocked-{place}")
        link = self.add(f"blocked user ({place})", 1, 0, user=self.blocked[-1])
        self.ended.append(link["id"] + "/1")
        self.node.run("user", "block", self.blocked[-1])
        self.node.run("user", "block", f"unblocked-{place}")
        self.node.run("user", "unblock", f"unblocked-{place}")

    def register(self, place: str) -> None:
        """Gives a user each setting, and devices with labels, of which one is revoked."""
        run, user = self.node.run, f"registered-{place}"
        link = self.add(f"labeled ({place})", 3, 1, user=user, uses="4", note="from the link")
        run("device", "label", "--", link["id"] + "/2", "Grüße")
        self.ended.append(link["id"] + "/3")
        run("device", "revoke", "--", self.ended[-1])
        settings = "--email", f"{place}@example.com", "--until", "400d"
        run("user", "set", user, *settings, "--adopt", account_code(place))
        run("user", "set", f"blocked-{place}", "--closed-elsewhere")
        self.registered += user, f"blocked-{place}"

    def run_before(self) -> None:
        """Leaves a device with its user's name as the common name, and an expired invitation. The
        service records both at its next start."""
        self.node.environment["JETON_PROFILES_COMMON_NAME"] = "user"
        with self.node.serving():
            self.add("plain common name", 1, 2, user="plain")
            self.node.run("mint", "--user=invited", "--expires=1m", "--record", "--key", self.key)
        del self.node.environment["JETON_PROFILES_COMMON_NAME"]
        self.registered.append("plain")
        time.sleep(61)

    def force_snapshot(self) -> None:
        """Records links with long notes until the node writes a snapshot."""
        mint = ("mint", "--csv", "-", "--key", self.key, "--expires", "366d", "--record")
        for _ in range(15):
            self.node.run(*mint, "--note", "\U0001f600" * 200, stdin="user\n" + "alice\n" * 200)
            time.sleep(1)
            if any(self.node.home.glob("ledger/snapshot/*.snapshot")):
                return
        raise RuntimeError("the node writes no snapshot")

    def fill(self) -> dict[str, Any]:
        """Makes all changes at the running node. Returns what a later program must show."""
        node = self.node
        self.add_every_state("snapshot", "alice")
        self.add("revoked user (snapshot)", 1, 0, user="bob")
        node.run("revoke", "--user", "bob")
        node.run("user", "allow-autologin", "bob")
        self.block("snapshot")
        self.register("snapshot")
        self.force_snapshot()
        self.block("log")
        self.register("log")
        self.add_every_state("log", "dora")
        self.add("autologin denied (log)", 1, 0, *AUTOLOGIN, user="bob")
        node.run("user", "deny-autologin", "bob")
        for link in self.links:
            link["refusal"] = download(node, link["token"]) if link["left"] == 0 else 410
        expected = {
            "written_at": int(time.time()),
            "links": self.links,
            "list": node.json("list", "--state", "all"),
            "autologin": ["alice", "dora"],
            "blocked": sorted(self.blocked),
            "users": [registered(node, user) for user in self.registered],
            "invitations": {"invited": invitation(node, "invited")},
        }
        if self.issues:
            downloads = expected["downloads"] = node.json("downloads", "--all")
            expected["crl"] = sorted(d["serial"] for d in downloads if d["download"] in self.ended)
            node.run("ledger", "backup", "backup")
        return expected


def write(node: Node, archive: Path) -> None:
    """Stores a home that the node's program writes."""
    writer = Writer(node)
    writer.run_before()
    with node.serving():
        expected = writer.fill()
    (node.home / "expected.json").write_text(json.dumps(expected))
    # It names one boot of one machine.
    (node.home / "ledger/clock").unlink(missing_ok=True)
    with tarfile.open(archive, "w:xz") as tar:
        for name in "jeton.toml", "keys/trusted", "ledger", "expected.json":
            tar.add(node.home / name, name)
        if writer.issues:
            tar.add(node.home / "backup", "backup")


def extract(node: Node, archive: Path) -> Any:
    """Extracts an archive, and sets the node's clock to its time. Returns what is expected."""
    subprocess.run(["tar", "--no-same-owner", "-xJf", archive, "-C", node.home], check=True)
    expected = json.loads((node.home / "expected.json").read_text())
    ask = ["faketime", "-m", "-f", "+0", "printenv", "LD_PRELOAD"]
    node.environment.update(
        LD_PRELOAD=subprocess.check_output(ask, text=True, env=node.environment).strip(),
        FAKETIME=f"{int(expected['written_at'] + 600 - time.time()):+}",
        FAKETIME_DONT_FAKE_MONOTONIC="1",
    )
    return expected


def unpack(node: Node, archive: Path) -> Any:
    """Makes the node's home from an archive and new private keys. Returns what is expected."""
    expected = extract(node, archive)
    node.run("init", "--demo", "--dir", "fresh")
    for part in "openvpn", "tls", "keys":
        shutil.copytree(node.home / "fresh" / part, node.home / part, dirs_exist_ok=True)
    if "downloads" in expected:
        node.run("ca", "new", "--parent", "openvpn/pki", "--dir", "ca")
    node.run("ledger", "moved", "--is-newest")
    return expected


def rows(what: str, key: str, found: Any, wanted: Any) -> Iterator[Comparison]:
    """Compares two lists. The rows that are found may have more fields."""
    yield f"number of {what}", len(found), len(wanted)
    by_key = {row[key]: row for row in found}
    differing = [row[key] for row in wanted if not row.items() <= by_key.get(row[key], {}).items()]
    yield f"{what} that differ", differing, []


def lasting(node: Node, expected: Any, when: str) -> Iterator[Comparison]:
    """Compares what also survives a restore."""
    allowed = sorted(row["user"] for row in node.json("user", "list") if row["autologin"])
    yield f"autologin {when}", allowed, expected["autologin"]
    users = node.json("user", "list")
    blocked = sorted(row["user"] for row in users if "blocked" in (row["problem"] or ""))
    yield f"blocked users {when}", blocked, expected.get("blocked", [])
    for user in expected.get("users", []):
        yield f"{user['user']} {when}", registered(node, user["user"]), user
    for user, invited in expected.get("invitations", {}).items():
        yield f"the invitation of {user} {when}", invitation(node, user), invited
    if "downloads" in expected:
        downloads = node.json("downloads", "--all")
        yield from rows(f"downloads {when}", "download", downloads, expected["downloads"])
        crl = node.request("/crl.pem")[1]
        text = subprocess.check_output(["openssl", "crl", "-noout", "-text"], input=crl, text=True)
        serials = sorted(re.findall(r"Serial Number: (\w+)", text))
        yield f"revoked certificates {when}", serials, expected["crl"]


def compare(node: Node, expected: Any) -> Iterator[Comparison]:
    """Opens the home, spends all that is left, starts again, and restores the backup."""
    links = expected["links"]
    with node.serving():
        # The program that wrote the list may have left out the expired links.
        stored = {row["id"] for row in expected["list"]}
        listed = node.json("list", "--state", "all")
        listed = [row for row in listed if row["id"] in stored or row.get("refusal") != "expired"]
        yield from rows("listed links", "id", listed, expected["list"])
        yield from lasting(node, expected, "as stored")
        for link in links:
            wanted = [200] * link["left"] + [link["refusal"]] * (TRIES - link["left"])
            yield link["what"], [download(node, link["token"]) for _ in range(TRIES)], wanted
    with node.serving():
        counted = [link for link in links if link["left"] < TRIES]
        found = [download(node, link["token"]) for link in counted]
        yield "after another SIGKILL", found, [link["refusal"] for link in counted]
    if (node.home / "backup").exists():
        shutil.rmtree(node.home / "ledger")
        node.run("ledger", "restore", "backup")
        with node.serving():
            yield from lasting(node, expected, "from the backup")
            yield "an older link after the restore", download(node, links[0]["token"]), 410


def check(program: str, release: Path) -> bool:
    """Prints what differs in the home of a release. Returns True if nothing does."""
    with tempfile.TemporaryDirectory() as home:
        node = Node(program, Path(home))
        # The service requests its public URL, and the stored port may belong to another program.
        node.environment["JETON_PUBLIC_URL"] = f"https://localhost:{node.public}"
        try:
            comparisons = list(compare(node, unpack(node, release / "home.tar.xz")))
        except RuntimeError as error:
            print(f"{release.name}: {error}")
            return False
    return report(release, comparisons)


def report(release: Path, comparisons: list[Comparison]) -> bool:
    """Prints the comparisons that have failed. Returns True if none has."""
    failed = [(what, found, wanted) for what, found, wanted in comparisons if found != wanted]
    for what, found, wanted in failed:
        print(f"{release.name}: {what}: {found!s:.150}, expected {wanted!s:.150}")
    print(f"{release.name}: {len(comparisons)} checks, {len(failed)} failed")
    return not failed


def main() -> int:
    """Returns the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("releases", nargs="*", type=Path, help="default: all in releases/")
    parser.add_argument("--write", type=Path, metavar="DIR", help="store a home of the program")
    arguments = parser.parse_args()
    os.umask(0o077)
    if arguments.write:
        arguments.write.mkdir(exist_ok=True)
        with tempfile.TemporaryDirectory() as home:
            write(Node(arguments.program, Path(home)), arguments.write / "home.tar.xz")
        return 0
    releases = arguments.releases or sorted(RELEASES.iterdir())
    results = [check(arguments.program, release) for release in releases]
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
