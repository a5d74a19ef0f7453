#!/usr/bin/env python3
"""Checks that a program still offers everything that other programs could use in the last release.

Compares commands, flags with their values and variables, configuration keys, fields of JSON and CSV
output, some exit codes, public routes, API routes with their fields, and metrics with their labels.
Additions are fine, except a field that an existing request now requires.
"""

import argparse
import json
import os
import re
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from node import Node, free_ports

LIST = Path(__file__).resolve().with_name("surface.txt")

REST = "/rest/GetProfileViaToken"

PUBLIC_CALLS = (
    f"GET {REST}?token=TOKEN",
    f"HEAD {REST}?token=TOKEN",
    f"GET {REST}/TOKEN",
    f"GET {REST}?token=junk",
    "GET /t/TOKEN",
    "POST /t/TOKEN",
    "GET /openvpn-api/profile",
    "GET /crl.pem",
    "GET /healthz",
    "GET /readyz",
)

# Their output is compared, in this order.
OUTPUT_CALLS = (
    "mint --user alice",
    "list",
    "downloads",
    "user allow-autologin alice",
    "user list",
    "key list",
    "inspect TOKEN",
    "inspect --node TOKEN",
    "cluster status",
    "ledger hash",
    "config check",
    "healthcheck",
    "admin-link",
    "ca show",
    "ledger backup saved",
    "revoke TOKEN",
    "revoke --user bob",
    "user set alice --email alice@example.com --until 9d",
    "device label -- DEVICE phone",
    "user show alice",
    "device list",
    "status",
    "user sync staff.csv",
    "device renew --from-pki --dry-run",
    "device renew --from-pki",
    "device revoke -- DEVICE",
    "user block eve",
    "user unblock eve",
)

# Their exit codes are compared.
EXIT_CALLS = (
    "inspect junk",
    "mint",
    "sacli --user alice AddProfileToken",
    "sacli ListProfileTokens",
    "cluster status --check",
    "status",
)

# The routes that exist only with [sign_in], and whether the admin listener has them.
SIGN_IN_ROUTES = {
    "/account": False,
    "/account/sign-in": False,
    "/account/callback": False,
    "/rest/GetUserlogin": False,
    "/rest/GetAutologin": False,
    "/sign-in/callback": True,
}

SIGN_IN = """
[sign_in]
issuer = "https://127.0.0.1:{port}"
client_id = "jeton"
client_secret_file = "secret"
users = ["group:users"]
admins = ["group:admins"]
"""


def flags(case: str, name: str) -> Iterator[str]:
    """Yields the flags and their values in a command's case of the completions for bash."""
    takes = dict(re.findall(r"(?m)^ +(--[\w-]+)\)\n((?:.*\n)*?) +;;", case))
    for flag in re.findall(r'(?<=[" ])-[\w-]+', case.partition("\n")[0]):
        yield f"flag {name} {flag}" + (" VALUE" if flag in takes else "")
        for words in re.findall(r'compgen -W "(.*?)"', takes.get(flag, "")):
            yield from (f"value {name} {flag} {word}" for word in words.split())


def commands(node: Node, completions: str, label: str = "jeton", *path: str) -> Iterator[str]:
    """Yields a command, its options, and the same for the commands below it.

    They come from the completions, which also have what the help hides. Only the help has the
    variables, whose names end with those of their flags, and says that a value is optional.
    """
    name = " ".join(("jeton", *path))
    yield f"command {name}"
    for case in re.findall(rf"(?ms)^ +{label}\)\n( +opts=.*?^ +esac)", completions):
        yield from flags(case, name)
    text = node.attempt("help", *path).stdout
    yield from (f"flag {name} {flag}" for flag in re.findall(r"(--[\w-]+)\s*\[=?<", text))
    named = set(re.findall(r"--[\w-]+", text))
    for variable in set(re.findall(r"env:\s+(JETON_\w+)", text)):
        words = variable.lower().split("_")
        endings = ("--" + "-".join(words[start:]) for start in range(len(words)))
        flag = next((ending for ending in endings if ending in named), "")
        yield f"variable {name} {flag} {variable}"
    for command, below in re.findall(rf'(?m)^ +{label},([\w-]+)\)\n +cmd="(\w+)"', completions):
        if command != "help":
            yield from commands(node, completions, below, *path, command)


def settings(node: Node) -> Iterator[str]:
    """Yields the keys of the configuration."""
    section, example = "", node.run("config", "example")
    for header, key in re.findall(r"(?m)^#?(?:\[([\w.]+)\]|(\w+) = )", example):
        if header:
            section = f"{header}."
        else:
            yield f"config {section}{key}"


class Api:
    """An OpenAPI document."""

    def __init__(self, document: Any) -> None:
        self.document = document

    def resolved(self, value: Any) -> Any:
        """Follows references."""
        while "$ref" in value:
            path, value = value["$ref"].split("/")[1:], self.document
            for part in path:
                value = value[part]
        return value

    def required(self, value: Any) -> set[str]:
        """Returns the fields that every form of a request has."""
        value = self.resolved(value)
        names = set(value.get("required", [])).union(*map(self.required, value.get("allOf", [])))
        forms = [self.required(form) for form in value.get("oneOf", []) + value.get("anyOf", [])]
        return names | set.intersection(*forms) if forms else names

    def schema(self, value: Any, at: str, depth: int = 0) -> Iterator[str]:
        """Yields the types and the words of a value and of its parts."""
        value = self.resolved(value)
        if depth > 12:
            return
        types = value.get("type", [])
        types = [types] if isinstance(types, str) else types
        yield from (f"schema {at} : {name}" for name in types if name != "null")
        yield from (f"schema {at} = {word}" for word in value.get("enum", []))
        for key, field in value.get("properties", {}).items():
            yield from self.schema(field, f"{at}.{key}", depth + 1)
        if isinstance(value.get("items"), dict):
            yield from self.schema(value["items"], f"{at}[]", depth + 1)
        for kind in "allOf", "oneOf", "anyOf":
            for part in value.get(kind, []):
                yield from self.schema(part, at, depth + 1)

    def operation(self, operation: Any, at: str) -> Iterator[str]:
        """Yields the parameters, the request and the responses of an operation."""
        yield f"route {at}"
        for parameter in map(self.resolved, operation.get("parameters", [])):
            yield from self.schema(parameter["schema"], f"{at} ?{parameter['name']}")
            if parameter.get("required"):
                yield f"requires {at} ?{parameter['name']}"
        bodies = {"request": operation.get("requestBody", {}), **operation["responses"]}
        for status, body in bodies.items():
            where = "ANY error" if status[0] in "45" else f"{at} {status}"
            for content in self.resolved(body).get("content", {}).values():
                schema = content.get("schema", {})
                yield from self.schema(schema, where)
                if status == "request":
                    yield from (f"requires {where}.{key}" for key in self.required(schema))

    def items(self) -> Iterator[str]:
        """Yields all operations."""
        for path, methods in self.document["paths"].items():
            for method, operation in methods.items():
                yield from self.operation(operation, f"{method.upper()} {path}")


def fields(value: Any, at: str = "") -> Iterator[str]:
    """Yields the paths of all fields of a JSON value."""
    if isinstance(value, dict):
        for key, inner in value.items():
            yield f"{at}.{key}"
            yield from fields(inner, f"{at}.{key}")
    elif isinstance(value, list):
        for inner in value:
            yield from fields(inner, f"{at}[]")


def outputs(node: Node, link: Any) -> Iterator[str]:
    """Yields the JSON fields, the CSV columns and the exit codes of commands."""
    (node.home / "staff.csv").write_text("user\nalice\nbob\n")
    for call in OUTPUT_CALLS:
        line = call.replace("DEVICE", link["id"] + "/1").replace("TOKEN", link["token"])
        words, *operands = map(str.split, line.partition(" -- "))
        last = [word for part in operands for word in part]
        done = node.attempt(*words, "--format", "json", *last)
        if done.returncode == 0 and done.stdout:
            # Some commands print one object for each line.
            first = json.JSONDecoder().raw_decode(done.stdout)[0]
            yield from (f"json {call}: {field}" for field in fields(first))
        done = node.attempt(*words, "--format", "csv", *last)
        if done.returncode == 0 and done.stdout:
            columns = enumerate(done.stdout.splitlines()[0].split(","))
            yield from (f"csv {call}: {number} {name}" for number, name in columns)
    for call in EXIT_CALLS:
        yield f"exit {call}: {node.attempt(*call.split()).returncode}"


def metrics(text: str) -> Iterator[str]:
    """Yields the metrics, their labels, and the values of labels that are words."""
    yield from (f"metric {metric}" for metric in re.findall(r"(?m)^# TYPE (.*)", text))
    for name, labels in re.findall(r"(?m)^(\w+)\{(.*)\}", text):
        for key, value in re.findall(r'(\w+)="(.*?)"', labels):
            # A background check raises this warning, so it may appear too late for this list.
            if value == "block-unchecked":
                continue
            yield f"label {name} {key}" + (f"={value}" if re.fullmatch("[a-z_-]+", value) else "")


def served(node: Node) -> Iterator[str]:
    """Yields what needs a running node."""
    link = node.json("mint", "--user", "alice", "--uses", "9", "--record", "--note", "n")
    for call in PUBLIC_CALLS:
        method, path = call.split()
        status = node.request(path.replace("TOKEN", link["token"]), method)[0]
        if status != 404 or "junk" in call:
            yield f"public {call} {status}"
    yield from outputs(node, link)
    yield from Api(json.loads(node.request("/openapi.json", admin=True)[1])).items()
    yield from metrics(node.request("/metrics", admin=True)[1])


def sign_in_routes(node: Node) -> Iterator[str]:
    """Adds [sign_in], with a provider that does not answer, and yields the routes that it adds."""
    (node.home / "secret").write_text("none")
    with (node.home / "jeton.toml").open("a") as file:
        file.write(SIGN_IN.format(port=free_ports(1)[0]))
    with node.serving():
        for path, is_admin in SIGN_IN_ROUTES.items():
            if node.request(path, admin=is_admin)[0] not in {0, 404}:
                yield f"sign-in GET {path}"


def surface(program: str) -> set[str]:
    """Returns everything that `program` offers, one line for each item."""
    with tempfile.TemporaryDirectory() as home:
        node = Node(program, Path(home))
        node.run("init", "--demo", "--dir", ".", "--public-url", f"https://localhost:{node.public}")
        node.environment["JETON_CLUSTER_LISTEN"] = f"127.0.0.1:{node.cluster}"
        node.issue_certificates()
        with node.serving():
            items = {*settings(node), *served(node)}
        return {*items, *commands(node, node.run("completions", "bash")), *sign_in_routes(node)}


def breaks(before: set[str], now: set[str]) -> set[str]:
    """Returns the items that are gone, and what an existing request newly requires."""
    gone = {f"gone: {item}" for item in before - now if not item.startswith("requires ")}
    required = (item for item in now - before if item.startswith("requires "))
    return gone | {f"now {r}" for r in required if "route " + " ".join(r.split()[1:3]) in before}


def main() -> int:
    """Returns the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument(
        "--write", action="store_true", help=f"replace {LIST.name} with the program's list"
    )
    arguments = parser.parse_args()
    os.umask(0o077)
    now = surface(arguments.program)
    if arguments.write:
        LIST.write_text("".join(f"{item}\n" for item in sorted(now)))
        return 0
    before = set(LIST.read_text().splitlines())
    found = sorted(breaks(before, now))
    print(*found, f"{len(before)} items, {len(found)} broken", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
