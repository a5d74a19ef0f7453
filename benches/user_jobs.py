"""The jobs of `make bench-users`, and the node at which they run."""

import json
import math
import re
import resource
import ssl
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import dataclass
from functools import cached_property
from http import HTTPStatus
from http.client import HTTPSConnection
from pathlib import Path

import mail_servers
from accounts import Visitor, add_sign_in
from fixtures import World
from operators import Operator, admin_token
from processes import JETON, run
from scripted_provider import ScriptedProvider, account
from web import REST

NAME = "user{:06}"
QUIET = ("--log-level", "warn")
TIMEOUT_S = 3_600
# A node is idle while it uses less than this share of a processor. The hourly count of expiring
# certificates takes a tenth, for minutes with 20,000 users, and is not waited for.
IDLE_SHARE = 0.15
IDLE_WAIT_S = 120
# A job is repeated for this long, but no more often than a signed-in user may ask in all rounds.
MEASURED_S, RUNS_MAX = 1, 50
CLIENTS = 16
# The profile cache grows with the users, to its default size at 20,000. A fixed cache would hold ten
# times the share of the smaller company, so a job with a constant cost per user would exceed its limit.
USERS_PER_CACHED_PROFILE = 20


def process_seconds(pid: int) -> float:
    """Returns the processor time of a running process, with its threads that have ended."""
    # Source: `clock_getcpuclockid` of glibc.
    return time.clock_gettime(~pid << 3 | 2)


class Company:
    """A running node with the `count` users in `root`."""

    def __init__(self, stack: ExitStack, source: str, section: str, root: Path, count: int) -> None:
        self.source, self.root, self.count = source, root, count
        self.names = [NAME.format(number) for number in range(count)]
        self.issues = source == "issue"
        # The most memory of a command since the last reset, in KiB.
        self.command_memory = 0
        self.runs = self.blocked = 0

        self.world = stack.enter_context(World(section))
        cached = math.ceil(count / USERS_PER_CACHED_PROFILE)
        self.world.change("[limits]\n", f"[limits]\ncached_profiles = {cached}\n")
        if self.issues:
            self.provider = stack.enter_context(ScriptedProvider())
            self.mail = stack.enter_context(mail_servers.ScriptedServer())
            add_sign_in(self.world.with_signing_key().config, self.provider.issuer)
            mail_servers.configure(self.world, self.mail.port)
        self.world.serve(*QUIET)
        self.operator = Operator(self.world, token=admin_token(self.world, lifetime=8 * 3_600))
        if self.issues:
            self.add_devices()
            for name in self.tenth(0):
                self.operator.must("POST", f"users/{name}/settings", {"email": f"{name}@a.test"})
        # The node opens each certificate of the PKI once.
        self.jeton("device", "list")

    @cached_property
    def visitor(self) -> Visitor:
        """A signed-in user with two devices."""
        visitor: Visitor = Visitor(self.provider, self.world).sign_in(account("signed-in"))
        visitor.add()
        visitor.add()
        return visitor

    def tenth(self, number: int) -> list[str]:
        size = self.count // 10
        return self.names[number * size : (number + 1) * size]

    def table(self, head: str, rows: list[str]) -> Path:
        file = self.root / "table.csv"
        file.write_text("\n".join([head, *rows]))
        return file

    def jeton(self, *words: object, codes: tuple[int, ...] = (0,)) -> str:
        """Runs a command, notes its memory, and returns its output."""
        memory = self.root / "memory"
        timed = ["/usr/bin/time", "-q", "-f", "%M", "-o", memory]
        command = [*timed, JETON, "--config", self.world.config, *words]
        done = run([*map(str, command)], timeout=TIMEOUT_S)
        assert done.returncode in codes, f"{words}: {done.stdout[-2_000:]}{done.stderr[-2_000:]}"
        self.command_memory = max(self.command_memory, int(memory.read_text()))
        return str(done.stdout)

    def add_devices(self) -> None:
        """Gives each user two devices from jeton."""
        minted = self.jeton("mint", "--csv", self.root / "people.csv", "--uses", 2, "--format=json")
        tokens = 2 * [json.loads(line)["token"] for line in minted.splitlines()]
        tls = ssl.create_default_context(cafile=self.world.dir / "tls" / "cert.pem")

        def download(first: int) -> None:
            with closing(HTTPSConnection("localhost", self.world.port, context=tls)) as connection:
                for token in tokens[first::CLIENTS]:
                    connection.request("GET", f"{REST}?token={token}")
                    response = connection.getresponse()
                    assert response.read() and response.status == HTTPStatus.OK

        with ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(download, range(CLIENTS)))

    def seconds(self) -> float:
        """Returns the processor time of the commands that have ended, and of the node."""
        used = resource.getrusage(resource.RUSAGE_CHILDREN)
        return used.ru_utime + used.ru_stime + process_seconds(self.world.node.pid)

    def reset_memory(self) -> None:
        self.command_memory = 0
        Path(f"/proc/{self.world.node.pid}/clear_refs").write_text("5")

    def memory(self) -> int:
        """Returns the most memory of the node plus that of a command since the reset, in KiB."""
        status = Path(f"/proc/{self.world.node.pid}/status").read_text()
        return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) + self.command_memory

    def wait_until_idle(self) -> None:
        """Waits for the work that follows a change, which would otherwise count for the next job."""
        for _ in range(IDLE_WAIT_S):
            before = self.seconds()
            time.sleep(1)
            if self.seconds() - before < IDLE_SHARE:
                return
        sys.exit(f"error: the node is still busy after {IDLE_WAIT_S} s without a request")


@dataclass
class Cost:
    """The processor time of one run of a job, and its most memory in KiB."""

    seconds: float
    memory: int


@dataclass
class Job:
    title: str
    run: Callable[[Company], object]
    is_about_one: bool = False
    # Whether it needs devices from jeton.
    needs_devices: bool = False
    # What comes before each run, and is not measured. Such a job runs once in a round.
    prepare: Callable[[Company], object] | None = None

    @property
    def ratio_max(self) -> int:
        return 2 if self.is_about_one else 12

    def applies_to(self, company: Company) -> bool:
        return company.issues or not self.needs_devices

    @property
    def rounds(self) -> int:
        return 3 if self.prepare else 5

    def measure(self, company: Company) -> Cost:
        if self.prepare:
            self.prepare(company)
        runs_max = 1 if self.prepare else RUNS_MAX
        company.reset_memory()
        before, runs = company.seconds(), 0
        while runs < runs_max and company.seconds() - before < MEASURED_S:
            self.run(company)
            runs += 1
        return Cost((company.seconds() - before) / runs, company.memory())


class Start(Job):
    """From a crash to an idle node that has answered a question."""

    def measure(self, company: Company) -> Cost:
        company.world.node.kill()
        company.command_memory = 0
        company.world.serve(*QUIET)
        self.run(company)
        company.wait_until_idle()
        return Cost(process_seconds(company.world.node.pid), company.memory())


class AccountPage(Job):
    def measure(self, company: Company) -> Cost:
        # The first use signs in, which is not measured.
        assert company.visitor.user() == "signed-in"
        return super().measure(company)


class Assignment(Job):
    def applies_to(self, company: Company) -> bool:
        # A directory of profiles has no PKI, and so no older certificates.
        return not company.source.startswith("directory")


def show_user(company: Company) -> None:
    assert company.names[-1] in company.jeton("user", "show", company.names[-1])


def set_user(company: Company) -> None:
    company.runs += 1
    company.jeton("user", "set", company.names[-1], "--until", f"{1_000 + company.runs}d")


def show_page(company: Company) -> None:
    reply = company.operator.request("GET", f"/users/{company.names[-1]}")
    assert reply.status == HTTPStatus.OK, reply


def list_all(company: Company, *words: object) -> None:
    assert company.jeton(*words).count("\n") > company.count, f"{words} left users out"


def list_devices(company: Company) -> None:
    # Without an index, jeton knows no certificate that it has not delivered.
    if company.source in ("directory", "directory with a CRL"):
        company.jeton("device", "list")
    else:
        list_all(company, "device", "list")


def assign_all(company: Company) -> None:
    table = company.table("name,user", [f"{name},{name}" for name in company.names])
    done = company.jeton("device", "assign", "--csv", table, "--format", "json")
    assert len(json.loads(done)["devices"]) == company.count


def set_last_days(company: Company) -> None:
    company.runs += 1
    rows = [f"{name},{1_000 + company.runs}d" for name in company.tenth(8)]
    company.jeton("mint", "--csv", company.table("user,access_until", rows))


def revoke_links(company: Company) -> None:
    """A device with a renewal link gets no second one."""
    links = json.loads(company.jeton("list", "--format", "json"))
    for batch in {link["batch"] for link in links}:
        company.jeton("revoke", "--batch", batch)
    company.mail.mails.clear()
    company.wait_until_idle()


def renew(company: Company) -> None:
    company.jeton("device", "renew", "--mail")
    assert len(company.mail.mails) == len(company.tenth(0))


def block_a_tenth(company: Company) -> None:
    company.blocked += len(company.tenth(0))
    staff = company.table("user", [*company.names[company.blocked :], "signed-in"])
    # The users' certificates in the PKI stay valid, so the command ends with 1.
    company.jeton("user", "sync", staff, "--yes", "--at-most", company.count, codes=(0, 1))
    assert company.operator.must("GET", f"users/{company.names[company.blocked - 1]}")["blocked"]


def people(company: Company) -> Path:
    return company.root / "people.csv"


# In the order in which they run: the later ones change the users.
JOBS = {
    "user show": Job("`user show`", show_user, is_about_one=True),
    "user set": Job("`user set`", set_user, is_about_one=True),
    "page": Job("one user's page", show_page, is_about_one=True),
    "account": AccountPage(
        "`/account`", lambda it: it.visitor.page(), is_about_one=True, needs_devices=True
    ),
    "config check": Job("`config check`", lambda it: it.jeton("config", "check")),
    "user list": Job("`user list`", lambda it: list_all(it, "user", "list")),
    "device list": Job("`device list`", list_devices),
    "status": Job("`status`", lambda it: it.jeton("status")),
    "user sync": Job("`user sync`, the plan", lambda it: it.jeton("user", "sync", people(it))),
    "mint --csv": Job("`mint --csv`", lambda it: list_all(it, "mint", "--csv", people(it))),
    "assign": Assignment("`device assign --csv`", assign_all, prepare=Company.wait_until_idle),
    "last days": Job("last days for a tenth", set_last_days, prepare=Company.wait_until_idle),
    "renewals": Job("renewal emails for a tenth", renew, needs_devices=True, prepare=revoke_links),
    "blocks": Job(
        "`user sync` blocks a tenth",
        block_a_tenth,
        needs_devices=True,
        prepare=Company.wait_until_idle,
    ),
    "start": Start("start", show_user),
}
