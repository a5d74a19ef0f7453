"""Measures the costs that the scaling model (`scaling.rs`) simulates, for `make bench`.

A thread's time for a run is taken to be a cost for each entry of the log, plus a cost for each use.
With one client, each use has an entry of its own; with many, they share entries. The two runs give
both costs.
"""

import json
import os
import re
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from statistics import median

from cluster import start_three_voters, take_the_lead
from fixtures import World
from peers import QUIET, Contenders, counting, thread_seconds

# The names of a node's threads.
LISTENER, ENGINE, LOG = ("actix-server wo", "actix-server ac"), "tokio-rt-worker", "ledger-log"
CLIENTS = 64
SYNCS = 200


@dataclass
class Usage:
    """What one node has done in a run: the nanoseconds of its threads, by their names."""

    nanoseconds: Counter[str]
    entries: int
    uses: int


def usage(world: World, load: Callable[[], int]) -> Usage:
    """Measures the node of `world` while `load` runs, which returns the number of its downloads."""

    def applied() -> int:
        return int(json.loads(world.must("ledger", "hash", "--format", "json"))["applied"])

    assert world.node
    first, before = applied(), thread_seconds([world.node.pid])
    uses = load()
    nanoseconds: Counter[str] = Counter()
    for (_, name), seconds in (thread_seconds([world.node.pid]) - before).items():
        nanoseconds[name] += round(seconds * 1e9)
    return Usage(nanoseconds, applied() - first, uses)


def per_entry_and_use(alone: Usage, shared: Usage) -> tuple[float, float]:
    """Returns the engine's cost of an entry and of a use."""
    one, many = (run.nanoseconds[ENGINE] / run.entries for run in (alone, shared))
    few_uses, many_uses = (run.uses / run.entries for run in (alone, shared))
    use = max(0, (many - one) / (many_uses - few_uses))
    return one - use * few_uses, use


def sync_nanoseconds(world: World) -> float:
    """Returns the time of a small write and its sync, on the disk of the ledger."""
    times = []
    with (world.dir / "syncs").open("wb", buffering=0) as file:
        # The ledger writes into a file that has its length already.
        file.write(bytes(SYNCS * 512))
        os.fsync(file.fileno())
        for number in range(SYNCS):
            began = time.monotonic_ns()
            os.pwrite(file.fileno(), b"x" * 512, number * 512)
            os.fdatasync(file.fileno())
            times.append(time.monotonic_ns() - began)
    return median(times)


def measure(contenders: Contenders, links: int, rounds: int) -> dict[str, int]:
    """Returns the nanoseconds of each cost, by its field in `Costs`."""
    single = contenders.world
    leader, follower, _ = start_three_voters(contenders.stack, *QUIET)
    take_the_lead(leader)

    def run(served_by: World, measured: World, clients: int, *, keeps: bool = True) -> Usage:
        server = counting([served_by])
        load = contenders.download
        return usage(measured, lambda: int(load(server, clients, keeps, links, seconds=2).count))

    def one_round() -> dict[str, float]:
        new = run(single, single, CLIENTS, keeps=False)
        alone = run(single, single, 1)
        entry, spend = per_entry_and_use(alone, run(single, single, CLIENTS))
        # A follower reads one message for each entry, and writes one. All its work counts for these.
        both, both_for_spend = per_entry_and_use(*(run(leader, follower, n) for n in (1, CLIENTS)))
        return {
            "download": sum(new.nanoseconds[name] for name in LISTENER) / new.uses,
            "entry": entry,
            "spend": spend,
            "message": both / 2,
            "message_spend": both_for_spend / 2,
            "write": alone.nanoseconds[LOG] / alone.entries,
            "sync": sync_nanoseconds(single),
        }

    measured = [one_round() for _ in range(rounds)]
    return {name: round(median(one[name] for one in measured)) for name in measured[0]}


def in_model(source: str, costs: dict[str, int]) -> str:
    """Returns the text of `scaling.rs` with these `costs` in its constant `MEASURED`."""
    head, start, rest = source.partition("const MEASURED: Costs = Costs {\n")
    for name, nanoseconds in costs.items():
        rest, count = re.subn(rf"(?m)^    {name}: .*,$", f"    {name}: {nanoseconds:_},", rest, count=1)
        assert count == 1, f"the model has no cost {name}"
    return head + start + rest
