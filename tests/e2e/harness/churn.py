"""Faults for a cluster that manages its own members: nodes are lost and replaced while the network
is partitioned and a clock is wrong. No command ever repairs the cluster."""

import random
import time

from chaos import LEADER, Fault, Nemesis
from clocks import Clock

VOTERS, DOWNLOAD_NODES = (0, 1, 2), (3, 4)
EVENTS = (
    "wipe the leader",
    "wipe a voter",
    "kill a download node",
    "stop a download node",
    "cut off a download node",
)
CLOCK_OFFSETS = "-2h", "-90", "+90", "+2h"

# The leader removes a download node after a minute of silence, and each election restarts that timer.
REMOVED_WITHIN_S = 180


class Churn(Nemesis):
    """Runs the voters of `fleet` and two download nodes, which are the `worlds` in that order."""

    def __init__(self, fleet, worlds, network, history, seed):
        super().__init__(worlds, network, history)
        self.fleet, self.rng = fleet, random.Random(seed)
        self.clocks = [Clock(world) for world in worlds]
        # The IDs of all nodes that have been members, by their role.
        self.seen = {"voter": set(), "learner": set()}
        for number, world in enumerate(worlds):
            world.id = f"node{number}"

    def start(self, node):
        self.worlds[node].start("--log-level", "info", environment=self.clocks[node].environment)

    def run(self, rounds, after_each):
        """Grows the cluster from its running first node, and causes each event `rounds` times."""
        events = ["grow", *self.rng.sample(EVENTS * rounds, len(EVENTS) * rounds)]
        self.first = time.monotonic()
        for number, event in enumerate(events):
            # A sole voter has nobody to contradict its clock.
            skewed = self.rng.choice(self.nodes[1:] if event == "grow" else self.nodes)
            offset = self.rng.choice(CLOCK_OFFSETS)
            self.note(f"clock {offset}", skewed)
            self.clocks[skewed].set(offset)
            self.partition()
            self.cause(event)
            # These partitions last longer than the ten seconds before a promotion.
            for step in range(1, 11):
                after_each((number + step / 10) / len(events))
                self.partition()
                self.wait(self.rng.uniform(0.5, 2.5))
            self.clocks[skewed].set("+0")
            self.heal()
        self.last = time.monotonic()

    def partition(self):
        """Cuts random links for up to three seconds."""
        pair = tuple(self.rng.sample(self.nodes, 2))
        choices = ("isolate", LEADER), ("isolate", pair[0]), ("cut a pair", pair), ("cut one way", pair)
        self.inject(Fault(*self.rng.choice(choices), 1, self.rng.uniform(0.2, 3.0), 0))

    def cause(self, event):
        if event == "grow":
            for node in self.nodes[1:]:
                self.start(node)
            return
        node = self.rng.choice(VOTERS if event.startswith("wipe") else DOWNLOAD_NODES)
        if event == "wipe the leader":
            node = self.leader()
        self.note(event, node)
        world = self.worlds[node]
        if event == "cut off a download node":
            # The same process has to join again after its removal.
            self.undo_all()
            reconnect = self.start_fault(Fault("isolate", node, 1, 0, 0), node)
            self.wait(60)
            self.fleet.wait_for_members(len(DOWNLOAD_NODES) - 1, REMOVED_WITHIN_S)
            reconnect()
            return
        if event == "stop a download node":
            world.node.terminate()
            self.wait(3)
            assert world.node.wait_for_exit() == 0, world.last_log_lines()
        world.wipe()
        self.start(node)

    def restore_voters(self):
        """Waits until the cluster has admitted all running nodes, and removed all others."""
        for world in self.worlds:
            world.node.wait_until_ready()
        members = self.fleet.wait_for_members(len(DOWNLOAD_NODES), REMOVED_WITHIN_S)
        for id, member in members.items():
            self.seen[member["role"]].add(id)

    def note(self, what, node):
        self.record(Fault(what, node, 1, 0, 0), node)
