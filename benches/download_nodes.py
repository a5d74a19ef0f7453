"""Measures ephemeral download nodes around three voters, for `make bench`.

All nodes are real processes on this machine, and each download gets a new certificate.
"""

import re
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from cluster import take_the_lead
from fixtures import World
from fleet import Fleet, FleetNode
from load_balancer import LoadBalancer
from peers import NEW_USERS, QUIET, Contenders, Run, Server, counting, node_of
from processes import wait_until

# Concurrent clients of each node while CPU time is measured, and of the load balancer.
CLIENTS, BALANCED_CLIENTS = 30, 4
# The number of links that one command records.
RECORDED_AT_ONCE = 50_000


def megabytes(world: World, field: str) -> float:
    """Returns a figure of a node's memory, such as `VmRSS`."""
    assert world.node
    status = Path(f"/proc/{world.node.pid}/status").read_text()
    return int(re.findall(rf"{field}:\s*(\d+)", status)[0]) * 1024 / 1e6


def download_until(done: threading.Event, balancer: LoadBalancer, token: str) -> Counter[bool]:
    """Downloads without retrying. Returns how often that succeeded and failed."""
    outcomes: Counter[bool] = Counter()
    while not done.wait(0.01):
        try:
            outcomes[balancer.download_once(token).is_profile] += 1
        except OSError:
            outcomes[False] += 1
    return outcomes


class DownloadNodes:
    """Three running voters, of which only the first can sign, and `count` stopped download nodes."""

    def __init__(self, contenders: Contenders, count: int) -> None:
        self.contenders = contenders
        self.fleet = Fleet(contenders.stack, signers=1)
        self.first: FleetNode = self.fleet.first
        for voter in self.fleet.voters:
            voter.serve(*QUIET)
        self.fleet.wait_for_members(0)
        self.nodes: list[FleetNode] = [self.fleet.download_node() for _ in range(count)]

    @contextmanager
    def running(self, nodes: list[FleetNode]) -> Iterator[None]:
        """Starts nodes at once and waits until all are ready. Afterwards, has them leave."""
        processes = [node.start(*QUIET) for node in nodes]
        for process in processes:
            process.wait_until_ready()
        yield
        for process in processes:
            process.terminate()
        for process in processes:
            assert process.wait_for_exit() == 0
        self.fleet.wait_for_members(0)

    def seconds_to_first_download(self) -> float:
        """Returns the time from the start of one node until it has delivered a profile."""
        token = self.first.mint().token
        started = time.monotonic()
        with self.running(self.nodes[:1]):
            assert self.nodes[0].download(token).is_profile
            return time.monotonic() - started

    def seconds_until_all_are_ready(self) -> float:
        """Returns the time from the start of all nodes until the last one is ready."""
        started = time.monotonic()
        with self.running(self.nodes):
            return time.monotonic() - started

    def downloads_while_scaling(self) -> Counter[bool]:
        """Adds and removes all nodes behind HAProxy. Counts the successful and failed downloads."""
        link, done = self.first.mint(uses=1_000_000), threading.Event()
        with LoadBalancer() as balancer, ThreadPoolExecutor(BALANCED_CLIENTS) as pool:
            balancer.balance_connections([*self.fleet.voters, *self.nodes])
            clients = [
                pool.submit(download_until, done, balancer, link.token)
                for _ in range(BALANCED_CLIENTS)
            ]
            try:
                with self.running(self.nodes):
                    # A download node writes its audit log to standard output.
                    wait_until(
                        "a download at each node",
                        lambda: all(link.id in node.log.read_text() for node in self.nodes),
                    )
                balancer.wait_for_servers(len(self.fleet.voters))
            finally:
                done.set()
            return sum((client.result() for client in clients), Counter())

    def footprint_after(self, joins: int) -> tuple[float, int]:
        """Has this many nodes join and leave. Returns the leader's memory in MB, and its stored bytes.

        A backup stands in for the log and the snapshots, whose size depends on when the log was last
        compacted.
        """
        take_the_lead(self.first)
        for _ in range(joins // len(self.nodes)):
            self.seconds_until_all_are_ready()
        ledger, backup = self.first.home / "ledger", self.first.dir / "backup"
        backup.unlink(missing_ok=True)
        self.first.must("ledger", "backup", backup)
        files = [file for file in ledger.rglob("*") if file.parent.name not in ("log", "snapshot")]
        stored = sum(file.stat().st_size for file in [backup, *files] if file.is_file())
        return megabytes(self.first, "VmRSS"), stored

    def leader_costs(self, links: int) -> tuple[Run, Run, Run]:
        """Measures the leader while it serves downloads itself, while the download nodes serve them
        and another voter signs, and while they serve them and the leader signs."""
        itself = self.load(self.first, [self.first], links)
        with self.running(self.nodes):
            only_counting = self.load(self.fleet.voters[1], self.nodes, links)
            return itself, only_counting, self.load(self.first, self.nodes, links)

    def load(self, leader: FleetNode, serving: list[FleetNode], links: int) -> Run:
        """Makes a voter the leader, and measures its CPU time while `serving` deliver profiles."""
        take_the_lead(leader)
        assert leader.node
        mint = counting([self.first], NEW_USERS).links
        server = Server([leader.node.pid], [*map(node_of, serving)], mint)
        # Handshakes at other nodes cost the leader nothing, and would only take this machine's CPUs.
        keeps = leader not in serving
        clients = min(CLIENTS * len(serving), links // 10)
        # Open the connections between the nodes gradually, because all share this machine's CPUs.
        for share in 30, 3, 1:
            self.contenders.download(server, clients // share, keeps, links // 5, seconds=1)
        run: Run = self.contenders.download(server, clients, keeps, links, seconds=3)
        return run

    def record_links(self, count: int) -> None:
        """Adds this many links to the ledger."""
        for done in range(0, count, RECORDED_AT_ONCE):
            users = "user\n" + "alice\n" * min(RECORDED_AT_ONCE, count - done)
            self.first.must("mint", "--csv", "-", "--record", input=users, timeout=600)
