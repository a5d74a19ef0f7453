#!/usr/bin/env python3
"""Checks that a program goes on with the files that a release keeps beside its ledger.

These are the private keys, the ACME store, a journal of mails, the files of `jeton enforce`, and the
reports and credentials of VPN servers, renewal links, renewed devices, recorded emails, the owners
of older certificates, and the facts about links and users. They are useless without their keys, so the
archive is a whole demo, with keys that were made for it and protect nothing.
"""

import argparse
import json
import os
import re
import ssl
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from node import RELEASES, TIMEOUT, Node
from stored_data import Comparison, download, extract, report

ARCHIVE = "unsafe-test-machine.tar.xz"
CRL = "openvpn/pki/crl.pem"
MAIL_RUN = ("mint", "--csv", "people.csv", "--expires", "30d", "--mail")

SETTINGS = """
[openvpn]
config = ["openvpn/server.conf"]

[mail]
from = "vpn@example.com"
sendmail = "./sendmail"
per_minute = 600

[acme]
agree_to_terms = true
directory = "{directory}"
ca_file = "acme-roots.pem"
challenge = "tls-alpn-01"
"""

# Appends each mail to a file. While the file `crash` exists, it kills jeton after the mail to erik.
SENDMAIL = """#!/bin/sh
cat >>mails
case "$*" in *erik*) [ ! -e crash ] || kill -KILL $PPID ;; esac
"""


def becomes_true(condition: Callable[[], bool]) -> bool:
    """Returns True as soon as the condition holds, and False after the timeout."""
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.1)
    return True


def revoked_serials(node: Node) -> list[str]:
    """Returns the serial numbers in all CRLs of the VPN server's file."""
    file = (node.home / CRL).read_text()
    show = ["openssl", "crl", "-noout", "-text"]
    crls = re.findall(r"(?s)-----BEGIN X509 CRL.*?END X509 CRL-----", file)
    texts = [subprocess.check_output(show, input=crl, text=True) for crl in crls]
    return sorted(re.findall(r"Serial Number: (\w+)", "".join(texts)))


def take_mailed_tokens(node: Node) -> list[str]:
    """Returns the token of each mail since the last call."""
    mails = node.home / "mails"
    text = mails.read_text().replace("=\n", "")
    mails.unlink()
    return list(dict.fromkeys(re.findall(r"/t/([\w-]+)", text)))


def server_names(node: Node) -> list[str]:
    """Returns the VPN servers and machines that have to confirm a revocation."""
    return [server["name"] for server in node.json("cluster", "status")["servers"]]


def report_status(node: Node, credential: str) -> int:
    """Returns the status of a report that another machine sends with its credential."""
    facts: Any = {"alarm": None, "uncut": None, "cuts": []}
    body = {"server": "server.conf", "position": 0, "facts": facts}
    return node.request("/enforce/v1/report", "POST", admin=True, bearer=credential, body=body)[0]


def links_of(node: Node, user: str) -> Any:
    """Returns a user's address, and when each link was mailed and which device it renews."""
    shown = node.json("user", "show", user)
    return [shown["email"], [[link["mailed_at"], link["renews"]] for link in shown["links"]]]


def emails(node: Node) -> Any:
    """Returns the latest email of each link that has one."""
    links = node.json("list", "--state", "all")
    fields = "mailed_to", "mailed_at", "mail_outcome"
    return {link["id"]: [link[field] for field in fields] for link in links if link["mailed_to"]}


def owners(node: Node) -> Any:
    """Returns the user of each device."""
    return {device["name"]: device["user"] for device in node.json("device", "list", "--all")}


def add_device(node: Node, user: str, *command: str) -> str:
    """Uses the link that a command prints, and returns the name of the user's new device."""
    before = owners(node)
    download(node, node.json(*command, "--user", user)["token"])
    (name,) = owners(node).keys() - before.keys()
    return str(name)


def renew_devices(node: Node) -> dict[str, str]:
    """Renews three laptops in different ways, and returns the right state of each device."""
    renew = "device", "renew", "--all"
    laptops = {user: add_device(node, user, "mint") for user in ("nina", "olaf", "yara")}
    states = {laptops["nina"]: "replaced", add_device(node, "nina", *renew): "valid"}
    # A stranger uses the links of the other two.
    for user in "olaf", "yara":
        strangers = add_device(node, user, *renew)
        node.attempt("device", "revoke", strangers, "--wait", "0")
        states[strangers] = "revoked"
    states |= {laptops["olaf"]: "replaced", add_device(node, "olaf", *renew): "valid"}
    return states | {laptops["yara"]: "valid", add_device(node, "yara", "mint"): "valid"}


def served_certificate(node: Node) -> str:
    """Returns the certificate of the public listener."""
    return ssl.get_server_certificate(("127.0.0.1", node.public))


def acme_state(node: Node) -> Any:
    """Returns the stored ACME account, and the dates that count against the weekly limit."""
    file = node.home / "ledger/acme/state"
    if not file.exists():
        return [None, []]
    state = json.loads(file.read_text().partition("\n")[2])
    return [state["account"], state["schedule"]["issued"]]


def serves_acme_certificate(node: Node) -> bool:
    """The count of orders does not show this, because it grows before the certificate arrives."""
    return b"jeton, self-signed" not in ssl.PEM_cert_to_DER_cert(served_certificate(node))


def configure(node: Node, directory: str, roots: Path) -> None:
    """Creates a demo that has a VPN server, mail and ACME."""
    node.run("init", "--demo", "--dir", ".")
    node.issue_certificates()
    file = node.home / "jeton.toml"
    text = re.sub(r"(?m)^tls_(cert|key) = .*\n", "", file.read_text())
    text = text.replace("localhost:8443", "vpn.test")
    file.write_text(text + SETTINGS.format(directory=directory))
    (node.home / "acme-roots.pem").write_bytes(roots.read_bytes())
    (node.home / "sendmail").write_text(SENDMAIL)
    (node.home / "sendmail").chmod(0o700)
    people = [f"{name},{name}@example.com\n" for name in ("dora", "erik", "fay")]
    (node.home / "people.csv").write_text("user,email\n" + "".join(people))


def store_facts(node: Node) -> None:
    """Stores a link's network limit, a last day from a table, and who was on a staff list."""
    node.run("mint", "--user", "nils", "--expires", "30d", "--network", "10.0.0.0/8")
    node.run("mint", "--user", "vera", "--expires", "30d")
    (node.home / "leaves.csv").write_text(f"user,Left\ntom,{time.gmtime().tm_year + 1}-06-30\n")
    node.run("mint", "--csv", "leaves.csv", "--leaving-date-column", "Left", "--expires", "30d")
    node.run("user", "set", "vera", "--until", "400d")
    node.run("user", "sync", "leaves.csv", "--ignore-column", "Left", "--keep", "*", "--yes")


def facts(node: Node) -> Any:
    """Returns the network of nils's link, and whether a list without tom or vera needs a decision."""
    networks = [link.get("network") for link in node.json("list", "--user", "nils")]
    found = [networks]
    for rows in "user\nnils\n", "user,Left\ntom,\n":
        (node.home / "staff.csv").write_text(rows)
        column = ["--leaving-date-column", "Left"] if "Left" in rows else []
        plan = node.attempt("user", "sync", "staff.csv", *column, "--format", "json").stdout
        spared = json.loads(plan)["spared"]
        found.append([[one["user"], one["undone"]] for one in spared if one["user"] in ("tom", "vera")])
    return found


def write(node: Node, archive: Path, directory: str, roots: Path) -> None:
    """Stores a demo that the node's program has worked in."""
    configure(node, directory, roots)
    expected: dict[str, Any] = {"pki_crl": (node.home / CRL).read_text()}
    with node.serving():
        if not becomes_true(lambda: serves_acme_certificate(node)):
            raise RuntimeError("the ACME server issues no certificate")
        download(node, node.json("mint", "--user", "mira")["token"])
        node.run("user", "block", "mira")
        credential = node.run("enforce", "add", "gateway2").strip()
        renewal = node.json("device", "renew", "--from-pki", "--user", "alice", "--include-idle")
        node.run("mint", "--user", "gus", "--expires", "30d", "--mail", "gus@example.com")
        take_mailed_tokens(node)
        node.run("device", "assign", "bob", "--user", "gus", "--yes")
        expected["renewed"] = renew_devices(node)
        store_facts(node)
        expected["facts"] = facts(node)
        (node.home / "crash").touch()
        node.attempt(*MAIL_RUN)
        (node.home / "crash").unlink()
        expected.update(
            written_at=int(time.time()),
            certificate=served_certificate(node),
            acme=acme_state(node),
            servers=server_names(node),
            revoked=revoked_serials(node),
            mailed=take_mailed_tokens(node),
            credential=credential,
            renewal=renewal,
            links={user: links_of(node, user) for user in ("alice", "gus")},
            emails=emails(node),
            owners=owners(node),
        )
    (node.home / "expected.json").write_text(json.dumps(expected))
    for name in "ledger/clock", "log", "audit.jsonl":
        (node.home / name).unlink()
    with tarfile.open(archive, "w:xz") as tar:
        for path in sorted(node.home.iterdir()):
            tar.add(path, path.name)


def compare_registry(node: Node, expected: Any) -> Iterator[Comparison]:
    """Uses the stored links, known VPN servers and credentials."""
    for user, links in expected["links"].items():
        yield f"the links of {user}", links_of(node, user), links
    renewal = expected["renewal"]
    yield "the renewal link", download(node, renewal["token"]), 200
    states = {device["name"]: device["state"] for device in node.json("device", "list")}
    yield "the renewed device", states.get(renewal["device"]), "replaced"
    yield "the credential is accepted", report_status(node, expected["credential"]) // 100, 2


def compare_renewed(node: Node, expected: dict[str, str]) -> Iterator[Comparison]:
    """Compares the states of the renewed devices, and whom the next renewal would email."""
    devices = [one for one in node.json("device", "list", "--all") if one["name"] in expected]
    yield "renewed devices", {one["name"]: one["state"] for one in devices}, expected
    plan = node.run("device", "renew", "--all", "--dry-run", "--format", "json").splitlines()
    again = [one["user"] for one in map(json.loads, plan) if one["device"] in expected]
    yield "devices that need a renewal", again, ["yara", "yara"]


def compare(node: Node, archive: Path) -> Iterator[Comparison]:
    """Opens the demo, and goes on where the release was killed."""
    expected = extract(node, archive)
    # No server of this test listens at the demo's `remote`.
    node.environment["JETON_OPENVPN_PROBE"] = "false"
    node.run("ledger", "moved", "--is-newest")

    # An installer overwrites the file while the node is down. Only the kept copy has jeton's CRL.
    (node.home / CRL).write_text(expected["pki_crl"])
    command = [node.program, "enforce"]
    with subprocess.Popen(command, env=node.environment, stderr=subprocess.DEVNULL) as enforce:
        becomes_true(lambda: revoked_serials(node) == expected["revoked"])
        enforce.terminate()
    yield "revoked certificates, from the kept CRL", revoked_serials(node), expected["revoked"]

    with node.serving():
        yield "the certificate from ACME", served_certificate(node), expected["certificate"]
        yield "VPN servers", server_names(node), expected["servers"]
        if "owners" in expected:
            yield "recorded emails", emails(node), expected["emails"]
            yield "owners", owners(node), expected["owners"]
        if "facts" in expected:
            yield "the facts about links and users", facts(node), expected["facts"]
        if "renewed" in expected:
            yield from compare_renewed(node, expected["renewed"])
        if "renewal" in expected:
            yield from compare_registry(node, expected)
        node.run(*MAIL_RUN)
        mailed = take_mailed_tokens(node)
        yield "the mail in doubt has the same link", mailed[0] == expected["mailed"][1], True
        yield "the links of the two missing mails", [download(node, t) for t in mailed], [200, 200]
    yield "the ACME account and its count are kept", acme_state(node) == expected["acme"], True


def main() -> int:
    """Returns the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument(
        "--write",
        nargs=3,
        metavar=("DIR", "URL", "ROOTS"),
        help="store a demo of the program, with a Pebble that has PEBBLE_VA_ALWAYS_VALID=1",
    )
    arguments = parser.parse_args()
    os.umask(0o077)
    if arguments.write:
        release, directory, roots = arguments.write
        with tempfile.TemporaryDirectory() as home:
            node = Node(arguments.program, Path(home))
            write(node, Path(release) / ARCHIVE, directory, Path(roots))
        return 0
    results = []
    for archive in sorted(RELEASES.glob(f"*/{ARCHIVE}")):
        with tempfile.TemporaryDirectory() as home:
            node = Node(arguments.program, Path(home))
            results.append(report(archive.parent, list(compare(node, archive))))
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
