"""Offers more downloads than jeton can deliver, and measures its peak rate, for `make bench`.

In a burst, clients arrive at a fixed rate whether or not earlier ones were served. The node's CPU
time is limited, because the clients run on the same machine and could not overload it otherwise.
"""

import json
import math
import os
import resource
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from http import HTTPStatus

from cluster import take_the_lead
from fixtures import World, vpn_directory
from fleet import Fleet, download_node_of, share_secret
from namespaces import Network
from peers import NEW_USERS, QUIET, Contenders, Server, counting, node_of, running
from processes import free_port, wait_until
from proxies import Proxy
from user_jobs import process_seconds

# A client gives up after this many seconds, and does not retry.
PATIENCE_S = 10
# After a burst, clients arrive at this share of the capacity for `CALM_S` seconds. Service is normal
# once each of them gets its profile within `NORMAL_S` seconds.
CALM_SHARE, CALM_S, NORMAL_S = 0.2, 10, 1
# The period of a CPU limit, as in Linux's `cpu.max`, and how often the limit is checked.
PERIOD_S, CHECK_S = 0.1, 0.002
# An upper bound of downloads per CPU second, to mint enough links.
RATE_MAX = 8_000
ROUND_TRIP_S = 0.1
# The settings of Debian 12's nginx.conf that affect a proxy, around the file of docs/guide/https.md.
DEBIAN_NGINX = """
daemon off;
worker_processes auto;
error_log {dir}/error.log;
pid {dir}/pid;
events {{ worker_connections 768; }}
http {{
    sendfile on;
    tcp_nopush on;
    ssl_protocols TLSv1 TLSv1.1 TLSv1.2 TLSv1.3;
    ssl_prefer_server_ciphers on;
    gzip on;
    {site}
}}
"""


@contextmanager
def throttled(pid: int, share: float) -> Iterator[None]:
    """Limits a process to a share of one CPU, by stopping it when it has used a period's time."""
    done = threading.Event()

    def enforce() -> None:
        allowed = process_seconds(pid)
        while not done.is_set():
            end = time.monotonic() + PERIOD_S
            # Unused time expires, and excess time is taken from the next period.
            allowed = min(allowed, process_seconds(pid)) + share * PERIOD_S
            if process_seconds(pid) < allowed:
                os.kill(pid, signal.SIGCONT)
            while time.monotonic() < end and process_seconds(pid) < allowed:
                time.sleep(CHECK_S)
            if process_seconds(pid) >= allowed:
                os.kill(pid, signal.SIGSTOP)
            done.wait(end - time.monotonic())

    thread = threading.Thread(target=enforce)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
        os.kill(pid, signal.SIGCONT)


@dataclass(frozen=True, order=True)
class Visit:
    """One client. Times are in seconds since the burst began, and status 0 means no response."""

    arrived: float
    left: float
    status: int


@dataclass
class Burst:
    """The clients of a burst and of the calm after it, and how many uses the ledger has counted."""

    seconds: float
    visits: list[Visit]
    counted: int

    def served(self) -> list[Visit]:
        return [visit for visit in self.visits if visit.status == HTTPStatus.OK]

    def rate(self) -> float:
        """Returns the profiles per second that arrived before the burst ended."""
        return sum(visit.left <= self.seconds for visit in self.served()) / self.seconds

    def burned(self) -> int:
        """Returns the number of links that were counted without delivering a profile."""
        return self.counted - len(self.served())

    def recovery(self) -> float | None:
        """Returns the seconds from the burst's end to normal service, or `None` if it never came."""
        since = None
        for visit in sorted(self.visits, reverse=True):
            is_normal = visit.status == HTTPStatus.OK and visit.left - visit.arrived <= NORMAL_S
            if visit.arrived < self.seconds or not is_normal:
                break
            since = visit.arrived - self.seconds
        return since


@dataclass
class Bottleneck:
    """A server whose `slow` node has a `share` of one CPU while it is measured."""

    contenders: Contenders
    server: Server
    slow: World
    share: float

    def capacity(self, clients: int, seconds: int) -> float:
        """Returns the downloads per second for clients that wait for each other."""
        assert self.slow.node
        # Open the connections between the nodes gradually, and fill their caches.
        for some in clients // 4, clients:
            self.contenders.download(self.server, some, False, 4 * clients, seconds=1)
        links = self.server.links(math.ceil(RATE_MAX * self.share * seconds))
        server = self.server._replace(links=lambda _: links)
        with throttled(self.slow.node.pid, self.share):
            return float(self.contenders.download(server, clients, False, len(links), seconds).rate)

    def burst(self, capacity: float, factor: int, seconds: int) -> Burst:
        """Offers `factor` times the capacity for `seconds`, and then a light load."""
        assert self.slow.node
        times = arrivals(0, seconds, factor * capacity)
        times += arrivals(seconds, CALM_S, CALM_SHARE * capacity)
        links = self.server.links(len(times))
        before = self.settled_uses()
        with throttled(self.slow.node.pid, self.share):
            visits = self.offer([f"{at} {link}" for at, link in zip(times, links, strict=True)])
        burst = Burst(seconds, visits, self.settled_uses() - before)
        assert len(visits) == len(times), "a client is missing"
        assert burst.burned() >= 0, "a profile was delivered without being counted"
        return burst

    def offer(self, schedule: list[str]) -> list[Visit]:
        """Spreads the clients of a schedule over the server's nodes."""
        _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
        loads = []
        for number, node in enumerate(self.server.nodes):
            file = self.slow.dir / f"schedule-{number}"
            file.write_text("\n".join(schedule[number :: len(self.server.nodes)]))
            command = [self.contenders.program, "offer", *node, file, str(PATIENCE_S)]
            loads.append(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        rows = [line.split() for load in loads for line in load.communicate()[0].splitlines()]
        return [Visit(float(arrived), float(left), int(status)) for arrived, left, status in rows]

    def settled_uses(self) -> int:
        """Returns the uses in the ledger, once the nodes have worked off their queues."""
        earlier = None
        while True:
            # An overloaded cluster may have lost its leader.
            links = json.loads(wait_until("the ledger to answer", self.listed_links))
            uses: int = sum(link["used"] for link in links)
            if uses == earlier:
                return uses
            earlier = uses
            time.sleep(1)

    def listed_links(self) -> str | None:
        done = self.slow.jeton("list", "--state", "all", "--format", "json")
        return None if done.returncode else str(done.stdout)


def arrivals(start: float, seconds: float, rate: float) -> list[float]:
    return [start + number / rate for number in range(math.ceil(seconds * rate))]


def slow_node(contenders: Contenders, stack: ExitStack, program: str, share: float) -> Bottleneck:
    """Starts a single node."""
    world = stack.enter_context(contenders.issuing_world(program))
    world.serve(*QUIET)
    return Bottleneck(contenders, counting([world], NEW_USERS), world, share)


def slow_node_behind_nginx(
    contenders: Contenders, stack: ExitStack, program: str, share: float
) -> Bottleneck:
    """Starts a single node with plain HTTP. nginx ends TLS, and its CPU time is not limited."""
    world = stack.enter_context(contenders.issuing_world(program))
    world.behind_a_proxy()
    world.serve(*QUIET)
    proxy = Proxy("nginx", world, free_port())
    configuration = proxy.dir / "nginx.conf"
    configuration.write_text(DEBIAN_NGINX.format(dir=proxy.dir, site=proxy.files({})["jeton.conf"]))
    nginx = stack.enter_context(running(["nginx", "-c", configuration]))
    wait_until("nginx", lambda: proxy.is_ready(nginx))
    server = counting([world], NEW_USERS)._replace(nodes=[node_of(world, proxy.port)])
    return Bottleneck(contenders, server, world, share)


def slow_signer(contenders: Contenders, stack: ExitStack, program: str, share: float) -> Bottleneck:
    """Starts three voters. The slow one leads and is the only signer, and the others serve."""
    fleet = Fleet(stack, signers=1)
    for voter in fleet.voters:
        voter.program = program
        voter.set(profiles_tls_crypt=vpn_directory() / "tls-crypt.key")
        voter.serve(*QUIET)
    fleet.wait_for_members(0)
    take_the_lead(fleet.first)
    server = counting(fleet.voters, NEW_USERS)
    return Bottleneck(contenders, server._replace(nodes=server.nodes[1:]), fleet.first, share)


def distant_learner(contenders: Contenders, program: str) -> Server:
    """Starts a download node that is `ROUND_TRIP_S` away from its leader, which also signs."""
    stack = contenders.stack
    network = stack.enter_context(Network(2, seed=0))
    near, far = network.hosts()
    leader = share_secret(stack.enter_context(contenders.issuing_world(program, near)))
    leader.serve(*QUIET)
    learner = stack.enter_context(download_node_of(leader))
    learner.program, learner.machine = program, far
    # The clients run in the learner's namespace, so that their packets bypass the emulator.
    learner.set(public_listen=f"0.0.0.0:{learner.port}")
    learner.serve(*QUIET)
    network.set_links(dict.fromkeys([(0, 1), (1, 0)], (False, 0, ROUND_TRIP_S / 2)))
    server: Server = counting([leader, learner], NEW_USERS)
    return server._replace(nodes=[node_of(learner)], command_prefix=far.command_prefix)
