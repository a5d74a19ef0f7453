"""The training of `make guided`: uses the binary that JETON names as three companies would. One issues a
certificate for each device and has a download node, one delivers those of its easy-rsa PKI, and one has
a directory of exported profiles.

The compiler optimizes for size what the training does not run, so each common job belongs here. All
servers listen on loopback. It fails if a step fails, or if the commands or the nodes leave no counts.
"""

import argparse
import datetime
import itertools
import json
import ssl
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPSConnection
from pathlib import Path

import mail_servers
from accounts import Visitor, add_sign_in
from fixtures import World
from fleet import download_node_of, share_secret
from operators import Operator, admin_token
from processes import ENVIRONMENT, JETON, JETON_MINT, TIMEOUT_S, must, run
from scripted_provider import ScriptedProvider, account
from user_jobs import BESIDE_SERVER, DIRECTORIES, NAME
from users import section, write_users
from web import REST

USERS, USERS_MIN = 3_000, 20
CLIENTS = 24
APP = {"User-Agent": "OpenVPN Connect/3.7", "Accept": "*/*"}
BROWSER = {
    "User-Agent": "Mozilla/5.0 (Windows NT 10.0; Win64; x64) Chrome/150.0 Safari/537.36",
    "Accept": "text/html,application/xhtml+xml,*/*;q=0.8",
    "Accept-Encoding": "gzip, deflate, br",
}
LANGUAGES = ("en-US,en;q=0.9", "de-DE,de;q=0.9,en;q=0.8", "fr", "ja,en;q=0.5")
FIRST_NAMES = ("anna", "bertrand", "chen", "dilek", "emeka", "francesca", "gil", "hiroko")
SYLLABLES = ("ber", "cas", "dor", "fin", "gal", "holm", "ka", "lind", "mor", "nu", "pe", "sato")
PAGES = ("/overview", "/users", "/tokens", "/downloads", "/downloads?state=unassigned", "/activity")


@dataclass(frozen=True)
class Request:
    target: str
    headers: dict[str, str]
    status: int = HTTPStatus.OK


def send(node: World, requests: list[Request], per_connection: int) -> None:
    """Sends the requests from many clients at once, and checks the status of each response."""
    tls = ssl.create_default_context(cafile=node.dir / "tls" / "cert.pem")

    def visit(first: int) -> None:
        connection = HTTPSConnection("localhost", node.port, context=tls, timeout=TIMEOUT_S)
        with closing(connection):
            for request in requests[first : first + per_connection]:
                connection.request("GET", request.target, headers=request.headers)
                response = connection.getresponse()
                response.read()
                assert response.status == request.status, f"{response.status}, not {request.status}"

    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(visit, range(0, len(requests), per_connection)))


def downloads(tokens: list[str], status: int = HTTPStatus.OK) -> list[Request]:
    return [Request(f"{REST}?token={token}", APP, status) for token in tokens]


def share_pages(tokens: list[str]) -> list[Request]:
    return [
        Request(f"/t/{token}", BROWSER | {"Accept-Language": language})
        for token, language in zip(tokens, itertools.cycle(LANGUAGES))
    ]


def logins() -> Iterator[str]:
    """Yields different logins in three styles."""
    for number, syllables in enumerate(itertools.product(SYLLABLES, repeat=4)):
        first, last = FIRST_NAMES[number % len(FIRST_NAMES)], "".join(syllables)
        yield (f"{first[0]}{last}", f"{first}.{last}", f"{first}.{last}@example.com")[number % 3]


class Company:
    """A node that is not started yet, its `staff`, and the directory for the counts."""

    def __init__(self, world: World, staff: list[str], counts: Path) -> None:
        self.world, self.staff, self.counts = world, staff, counts
        self.tenth = staff[: len(staff) // 10]

    def start(self, node: World) -> None:
        node.serve("--log-level", "info", environment={"LLVM_PROFILE_FILE": self.counts_of(node)})

    def counts_of(self, node: World) -> Path:
        return self.counts / f"node-{node.port}-%m.profraw"

    def table(self, head: str, rows: list[str]) -> Path:
        file: Path = self.world.dir / "table.csv"
        file.write_text("\n".join([head, *rows]))
        return file

    def jeton(self, *words: object, may_warn: bool = False) -> str:
        """Runs a command. With `may_warn`, it may also fail because no VPN server is running."""
        done = run([JETON, "--config", self.world.config, *map(str, words)])
        assert done.returncode in (0, int(may_warn)), f"{words[0]}: {done.stderr[-2_000:]}"
        return str(done.stdout)

    def mint(self, users: list[str], *options: object) -> list[str]:
        lines = self.jeton("mint", "--csv", self.table("user", users), "--format=json", *options)
        return [json.loads(line)["token"] for line in lines.splitlines()]


def stop(node: World) -> None:
    """Only a process that exits by itself writes its counts."""
    assert node.node is not None
    node.node.terminate()
    assert node.node.wait_for_exit() == 0, node.last_log_lines()


def roll_out(company: Company, node: World, users: list[str]) -> None:
    """Each user looks at a link, and uses it for three devices. Some come back to a used one."""
    tokens = company.mint(users, "--uses", 3, "--record")
    few = tokens[: len(tokens) // 10]
    send(node, share_pages(tokens[::2]), per_connection=2)
    # Apps open a connection for each download, whereas a reverse proxy keeps its own.
    send(node, downloads(tokens), per_connection=1)
    send(node, downloads(2 * tokens[len(few) :]), per_connection=50)
    for token in few:
        assert node.press(token).is_profile

    company.jeton("revoke", few[0])
    refused = downloads([few[0], *tokens[-len(few) :]], HTTPStatus.GONE)
    truncated = downloads([token[:-9] for token in few], HTTPStatus.NOT_FOUND)
    send(node, refused + truncated, per_connection=1)


def use_unlimited_links(company: Company) -> None:
    tokens = company.mint(company.tenth[:20], "--uses", "unlimited")
    send(company.world, downloads(tokens * (len(company.staff) // len(tokens))), per_connection=50)


def administer(company: Company) -> None:
    """The commands and pages of an ordinary day."""
    for words in (
        ("list",),
        ("user", "list"),
        ("device", "list"),
        ("device", "list", "--unassigned"),
    ):
        company.jeton(*words)
        company.jeton(*words, "--format=json")
    company.jeton("status", may_warn=True)
    company.jeton("config", "check", may_warn=True)
    company.jeton("backup", company.world.dir / "backup")
    must(
        [
            JETON_MINT,
            "--key",
            company.world.key("profile"),
            "--public-url",
            company.world.url,
            "--user",
            "alice",
        ]
    )

    browser = Operator(company.world, token=admin_token(company.world, lifetime=3_600)).session()
    for user in company.tenth[:10]:
        company.jeton("mint", "--user", user)
        company.jeton("user", "show", user)
        company.jeton("user", "set", user, "--until", "900d")
        for path in *PAGES, f"/users/{user}":
            assert browser.request("GET", path).status == HTTPStatus.OK, path


def follow_staff_list(company: Company, others: list[str]) -> None:
    """Some people give notice, and a tenth leaves. The `others` have only older certificates."""
    last_day = datetime.datetime.now(datetime.UTC).date() + datetime.timedelta(days=90)
    rows = [f"{user},{last_day}" for user in company.tenth]
    company.jeton("mint", "--csv", company.table("user,access_until", rows))
    company.jeton("mint", "--csv", company.table("user", company.staff), "--without-device")
    company.jeton("user", "sync", company.table("user", company.staff + others), "--yes")

    *leavers, dismissed = company.staff[-len(company.tenth) :]
    company.jeton("user", "block", dismissed, "--wait", 0, may_warn=True)
    company.jeton("user", "block", "--csv", company.table("user", leavers), may_warn=True)
    remaining = company.table("user", company.staff[: -len(company.tenth)] + others)
    company.jeton("user", "sync", remaining, "--yes", "--at-most", len(leavers), may_warn=True)
    assert Operator(company.world).must("GET", f"users/{leavers[0]}")["blocked"]


def use_own_devices_page(company: Company, provider: ScriptedProvider) -> None:
    for number in range(10):
        visitor = Visitor(provider, company.world).sign_in(account(f"visitor{number}"))
        visitor.add()
        visitor.page()


def issue_certificates(stack: ExitStack, world: World, older: list[str], counts: Path) -> None:
    provider = stack.enter_context(ScriptedProvider())
    mail = stack.enter_context(mail_servers.ScriptedServer())
    add_sign_in(share_secret(world.with_signing_key()).config, provider.issuer)
    mail_servers.configure(world, mail.port)
    company = Company(world, list(itertools.islice(logins(), len(older))), counts)
    company.start(world)

    rows = [f"{user},{user.partition('@')[0]}@example.com" for user in company.tenth]
    company.jeton("mint", "--csv", company.table("user,email", rows), "--mail")
    roll_out(company, world, company.staff)
    use_unlimited_links(company)
    # Only this client offers the post-quantum key exchange, as browsers do.
    trusting = ENVIRONMENT | {"SSL_CERT_FILE": str(world.dir / "tls" / "cert.pem")}
    for number, token in enumerate(company.mint(company.tenth[:20])):
        profile = world.dir / f"{number}.ovpn"
        world.must("fetch", f"{world.url}/t/{token}", "--out", profile, env=trusting)

    download_node = stack.enter_context(download_node_of(world))
    company.start(download_node)
    roll_out(company, download_node, company.staff[::2])
    stop(download_node)

    administer(company)
    owners = [f"{name},{user}" for name, user in zip(older[::2], company.staff, strict=False)]
    company.jeton("device", "assign", "--csv", company.table("name,user", owners), "--yes")
    company.jeton("device", "renew", "--mail")
    company.jeton("crl", "install")
    follow_staff_list(company, older[1::2])
    use_own_devices_page(company, provider)
    stop(world)
    company.start(world)
    company.jeton("user", "list")
    stop(world)


def deliver_existing_certificates(world: World, staff: list[str], counts: Path) -> None:
    company = Company(world, staff, counts)
    company.start(world)
    roll_out(company, world, staff)
    use_unlimited_links(company)
    administer(company)
    stop(world)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("counts", type=Path, help="a new directory for the counts")
    parser.add_argument("--users", type=int, default=USERS, help="of each company")
    options = parser.parse_args()
    if not USERS_MIN <= options.users <= len(SYLLABLES) ** 4:
        parser.error(f"--users must be from {USERS_MIN} to {len(SYLLABLES) ** 4}")
    counts = options.counts.resolve()
    counts.mkdir()
    # With %m, all commands add to one file.
    ENVIRONMENT["LLVM_PROFILE_FILE"] = str(counts / "commands-%m.profraw")

    names = [NAME.format(number) for number in range(options.users)]
    for source in *BESIDE_SERVER, "easy-rsa", DIRECTORIES[-1]:
        print(f"training: {source}", flush=True)
        with ExitStack() as stack:
            root = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            write_users(root, options.users)
            world = stack.enter_context(World(section(source, root)))
            if source in BESIDE_SERVER:
                issue_certificates(stack, world, names, counts)
            else:
                deliver_existing_certificates(world, names, counts)

    for process in "commands", "node":
        if not any(file.stat().st_size for file in counts.glob(f"{process}-*.profraw")):
            sys.exit("error: the training has left no profile\nhint: build with -Cprofile-generate")


if __name__ == "__main__":
    main()
