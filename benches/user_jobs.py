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
from processes import JETON, must, run
from scripted_provider import ScriptedProvider, account
from web import REST

NAME = "user{:06}"
# It has a fixed length, as `NAME` has, so a copy of a certificate can replace both.
SERIAL = "7E57{:012X}"
# The sources of profiles. The last has the configuration of a VPN server, which is not started.
DIRECTORIES = ("directory", "directory with a CRL", "directory with index.txt")
BESIDE_SERVER = ("issue, beside a server",)
ISSUING = ("issue", *BESIDE_SERVER)
WITH_PKI = ("easy-rsa", *ISSUING)
SOURCES = ("easy-rsa", *DIRECTORIES, *ISSUING)
QUIET = ("--log-level", "warn")
TIMEOUT_S = 3_600
# A node is idle while it uses less than this share of a processor. The hourly count of expiring
# certificates takes a tenth, for minutes with 20,000 users, and is not waited for.
IDLE_SHARE = 0.15
IDLE_WAIT_S = 120
# A job is repeated for this long, but no more often than a signed-in user may ask in all rounds.
MEASURED_S, RUNS_MAX = 1, 50
# The ledger forgets recent outcomes after 30 seconds, and the allocator returns their memory after 10.
RELEASED_WITHIN_S = 45
# A node that issues also keeps each new key for 150 seconds, so that a download can be repeated.
KEYS_RELEASED_WITHIN_S = 180
CLIENTS = 16
# How much more a job may cost for ten times the users. Sorting 20,000 takes 13 times as long as 2,000.
ONE_USER_RATIO_MAX, ALL_USERS_RATIO_MAX, MEMORY_RATIO_MAX = 2, 13, 11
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
        self.issues = source in ISSUING
        # The most memory of a command since the last reset, in KiB.
        self.command_memory = 0
        self.runs = self.blocked = 0
        # The users whom jobs have added. They stay on the staff list.
        self.newcomers = ["signed-in"]
        # The users whom `block_one` has not blocked yet.
        self.leavers = iter(self.tenth(7))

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

    def jeton(self, *words: object, codes: tuple[int, ...] = (0,), **settings: object) -> str:
        """Runs a command with further `settings`, notes its memory, and returns its output."""
        memory = self.root / "memory"
        timed = ["/usr/bin/time", "-q", "-f", "%M", "-o", memory]
        variables = [f"JETON_{name.upper()}={value}" for name, value in settings.items()]
        command = ["env", *variables, *timed, JETON, "--config", self.world.config, *words]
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
        return self.node_memory("VmHWM") + self.command_memory

    def node_memory(self, field: str) -> int:
        status = Path(f"/proc/{self.world.node.pid}/status").read_text()
        return int(re.findall(rf"{field}:\s*(\d+)", status)[0])

    def idle_memory(self, seconds: int) -> int:
        """Returns the least memory of the node in `seconds` after it has looked at each user, in KiB."""
        self.jeton("device", "list")
        # A background task may hold a view of all users at any one moment.
        samples = []
        for _ in range(seconds):
            time.sleep(1)
            samples.append(self.node_memory("VmRSS"))
        return min(samples)

    def restart(self) -> None:
        self.world.node.kill()
        self.world.serve(*QUIET)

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
    sources: tuple[str, ...] = SOURCES
    # What comes before each run, and is not measured. Such a job runs once in a round.
    prepare: Callable[[Company], object] | None = None

    @property
    def ratio_max(self) -> int:
        return ONE_USER_RATIO_MAX if self.is_about_one else ALL_USERS_RATIO_MAX

    def applies_to(self, company: Company) -> bool:
        return company.source in self.sources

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
        company.command_memory = 0
        company.restart()
        self.run(company)
        company.wait_until_idle()
        return Cost(process_seconds(company.world.node.pid), company.memory())


class AccountPage(Job):
    def measure(self, company: Company) -> Cost:
        # The first use signs in, which is not measured.
        assert company.visitor.user() == "signed-in"
        return super().measure(company)


def show_user(company: Company) -> None:
    assert company.names[-1] in company.jeton("user", "show", company.names[-1])


def set_user(company: Company) -> None:
    company.runs += 1
    company.jeton("user", "set", company.names[-1], "--until", f"{1_000 + company.runs}d")


def show_page(company: Company, path: str) -> None:
    reply = company.operator.request("GET", path)
    assert reply.status == HTTPStatus.OK, reply


def list_all(company: Company, *words: object) -> None:
    lines = company.jeton(*words).splitlines()
    assert len(lines) > company.count, f"{words} printed only {len(lines)} lines: {lines[-3:]}"


def list_devices(company: Company) -> None:
    # Without an index, jeton knows no certificate that it has not delivered.
    if company.source in DIRECTORIES[:2]:
        company.jeton("device", "list")
    else:
        list_all(company, "device", "list")


def assign_all(company: Company, owners: list[str]) -> None:
    rows = [f"{SERIAL.format(number)},{owner}" for number, owner in enumerate(owners)]
    table = company.table("name,user", rows)
    done = company.jeton("device", "assign", "--csv", table, "--yes", "--format", "json")
    assert len(json.loads(done)["devices"]) == company.count


def assign_to_others(company: Company) -> None:
    """Assigning a certificate to its present owner would write nothing."""
    assign_all(company, company.names[::-1])
    company.wait_until_idle()


def assign_one(company: Company) -> None:
    company.runs += 1
    owner = {"device": SERIAL.format(company.count - 1), "user": company.names[company.runs % 2]}
    assert company.operator.must("POST", "devices/owners", {"assignments": [owner]})["devices"]


def mail_a_tenth(company: Company) -> None:
    table = company.table("user,email", [f"{name},{name}@a.test" for name in company.tenth(0)])
    # The journal of an earlier run would skip everyone.
    table.with_suffix(".csv.mail-journal").unlink(missing_ok=True)
    company.jeton("mint", "--csv", table, "--mail")
    assert len(company.mail.mails) == len(company.tenth(0))


def mint_without_device(company: Company) -> None:
    assert company.names[0] not in company.jeton(
        "mint", "--csv", people(company), "--without-device"
    )


def sign_crl(root: Path) -> None:
    pki = root / "pki"
    signer = ["-cert", pki / "ca.crt", "-keyfile", pki / "private/ca.key", "-md", "sha256"]
    result = ["-gencrl", "-crldays", "90", "-out", pki / "crl.pem"]
    must(["openssl", "ca", "-config", root / "ca.cnf", *signer, *result])


def sign_later_crl(company: Company) -> None:
    # This takes at least a second, and so the new CRL has a later date.
    company.wait_until_idle()
    sign_crl(company.root)


def block_one(company: Company) -> None:
    leaver = next(company.leavers)
    # No server runs that could confirm the block, so the command ends with 1.
    company.jeton("user", "block", leaver, "--wait", 0, codes=(0, 1))
    assert company.operator.must("GET", f"users/{leaver}")["blocked"]


def ask_for_verdict(company: Company) -> None:
    company.operator.must("POST", "verdicts", {"users": company.tenth(7)[:1]})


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
    staff = company.table("user", company.names[company.blocked :] + company.newcomers)
    # The users' certificates in the PKI stay valid, so the command ends with 1.
    company.jeton("user", "sync", staff, "--yes", "--at-most", company.count, codes=(0, 1))
    assert company.operator.must("GET", f"users/{company.names[company.blocked - 1]}")["blocked"]


def plan_blocks(company: Company) -> None:
    leavers = company.table("user", company.tenth(9))
    # Without --yes, the command shows its plan and ends with 1.
    assert company.tenth(9)[-1] in company.jeton("user", "block", "--csv", leavers, codes=(1,))


def mint_first_link(company: Company) -> None:
    name = f"newcomer-{len(company.newcomers)}"
    company.newcomers.append(name)
    company.jeton("mint", "--user", name, "--record")


def send_alerts(company: Company) -> None:
    company.jeton("status", "--mail", alerts_to="it@a.test")


def back_up(company: Company) -> None:
    directory = company.world.dir / "backups"
    directory.mkdir(exist_ok=True)
    # The servers' files may be incomplete, which ends the command with 1.
    company.jeton("backup", codes=(0, 1), backup_to=directory, backup_keep=1)
    assert any(directory.iterdir())


def follow_staff(company: Company) -> None:
    # The users who sign in or are added later are on no list.
    settings = {"staff_file": people(company), "staff_keep": "signed-in,newcomer-*"}
    assert "No changes" in company.jeton("staff", "--yes", codes=(0,), **settings)


def people(company: Company) -> Path:
    return company.root / "people.csv"


# In the order in which they run: the later ones change the users.
JOBS = {
    "user show": Job("`user show`", show_user, is_about_one=True),
    "user set": Job("`user set`", set_user, is_about_one=True),
    "page": Job(
        "one user's page", lambda it: show_page(it, f"/users/{it.names[-1]}"), is_about_one=True
    ),
    "account": AccountPage("`/account`", lambda it: it.visitor.page(), True, ISSUING),
    "config check": Job("`config check`", lambda it: it.jeton("config", "check", codes=(0, 1))),
    "user list": Job("`user list`", lambda it: list_all(it, "user", "list")),
    "device list": Job("`device list`", list_devices),
    "status": Job("`status`", lambda it: it.jeton("status", codes=(0, 1))),
    "alerts": Job("`status --mail`", send_alerts, sources=ISSUING),
    "backup": Job("`backup` without a file", back_up),
    "staff": Job("`staff --yes` without a change", follow_staff, prepare=follow_staff),
    "user sync": Job("`user sync`, the plan", lambda it: it.jeton("user", "sync", people(it))),
    "block --csv": Job("`user block --csv`, the plan for a tenth", plan_blocks),
    "mint --csv": Job("`mint --csv`", lambda it: list_all(it, "mint", "--csv", people(it))),
    "without device": Job("`mint --csv --without-device`", mint_without_device, sources=ISSUING),
    "unassigned": Job(
        "`device list --unassigned`",
        lambda it: list_all(it, "device", "list", "--unassigned"),
        sources=WITH_PKI,
    ),
    "unassigned page": Job(
        "*Devices* without an owner",
        lambda it: show_page(it, "/downloads?state=unassigned"),
        sources=WITH_PKI,
    ),
    # This and "first link" scan the server's files, to see whom it admits.
    "assign one": Job("one assignment, by the API", assign_one, sources=WITH_PKI),
    "assign": Job(
        "`device assign --csv`",
        lambda it: assign_all(it, it.names),
        sources=WITH_PKI,
        prepare=assign_to_others,
    ),
    "crl install": Job(
        "`crl install`",
        lambda it: it.jeton("crl", "install"),
        sources=BESIDE_SERVER,
        prepare=sign_later_crl,
    ),
    "last days": Job("last days for a tenth", set_last_days, prepare=Company.wait_until_idle),
    "renewals": Job("renewal emails for a tenth", renew, sources=ISSUING, prepare=revoke_links),
    "emails": Job("`mint --mail` for a tenth", mail_a_tenth, sources=ISSUING, prepare=revoke_links),
    "list": Job("`list`", lambda it: it.jeton("list"), sources=ISSUING),
    "links page": Job("*Links*", lambda it: show_page(it, "/tokens"), sources=ISSUING),
    "activity page": Job("*Activity*", lambda it: show_page(it, "/activity"), sources=ISSUING),
    "block": Job("`user block`", block_one, True, ISSUING, prepare=Company.wait_until_idle),
    "verdict": Job("one verdict, by the API", ask_for_verdict, True, ISSUING),
    # This precedes the blocks of the next job, because `mint` fetches all blocks.
    "first link": Job("`mint` for a new name", mint_first_link, sources=ISSUING),
    "blocks": Job(
        "`user sync` blocks a tenth",
        block_a_tenth,
        sources=ISSUING,
        prepare=Company.wait_until_idle,
    ),
    "start": Start("start, with the check for a rollback", show_user),
}
