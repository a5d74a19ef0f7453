"""Faults of nodes and of the network never add a use and never lose a download.

Three real nodes, each in its own network namespace, serve clients while nodes are
killed and paused, their disks fail or are slow, and links are cut, lossy and slow. The
test prints the seed of its fault plan; JETON_SEED=N repeats that plan. CHAOS_FAULTS and
CHAOS_TOKENS set the number of faults and of tokens. JETON_FIRST=PROGRAM has the nodes begin
with an older jeton, and upgrades them meanwhile.

`AutomaticMembers` replaces nodes instead, and CHAOS_ROUNDS sets how often each event occurs.
"""

import collections
import os
import random
import shutil
import statistics
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from chaos import Nemesis, plan
from checks import check_counts, check_same_state, check_steps
from churn import Churn
from clocks import remove_shared_memory
from cluster import start_three_voters
from fixtures import Case, World
from fleet import Fleet
from namespaces import Network, require_namespaces
from processes import JETON, wait_until
from redeemers import History, LoadGenerator, Probers, mint

CLIENTS = 32


def size(name, default):
    return int(os.environ.get(f"CHAOS_{name.upper()}") or default)


def choose_seed():
    seed = int(os.environ.get("JETON_SEED") or random.randrange(1 << 32))
    print(f"        JETON_SEED={seed}", flush=True)
    return seed


class Chaos(Case):
    faults, tokens = 70, 3_000
    base = (0.0, 0.0)

    def test_faults_exceed_no_limit_and_lose_no_download(self):
        require_namespaces()
        seed = choose_seed()
        with ExitStack() as stack:
            network = stack.enter_context(Network(3, seed))
            worlds = start_three_voters(stack, hosts=network.hosts())
            history = History()
            nemesis = Nemesis(worlds, network, history, self.base)
            try:
                self.run_faults(worlds, network, history, nemesis, seed)
                if World.program != JETON:
                    # It logs no steps, or others.
                    check_upgraded(worlds[0])
                    return
                # Their logs are read one after the other.
                for world in worlds:
                    world.node.kill()
                logs = Path(stack.enter_context(tempfile.TemporaryDirectory()))
                for world in worlds:
                    (logs / f"{world.id}.log").symlink_to(world.log)
                print(f"        {check_steps(logs)}", flush=True)
            except BaseException as error:
                error.add_note(f"JETON_SEED={seed}, logs in {save_logs(worlds, nemesis)}")
                raise

    def run_faults(self, worlds, network, history, nemesis, seed):
        count = size("tokens", self.tokens)
        limits = [1 + number % 2 * 2 for number in range(count)]
        tokens = mint(worlds[0], limits)
        probe_tokens = mint(worlds[0], [1_000_000] * len(worlds))
        faults = plan(seed, size("faults", self.faults))
        load = LoadGenerator(worlds, history, tokens, seed, CLIENTS)
        started = time.monotonic()
        with Probers(worlds, history, probe_tokens):
            try:
                load.start()
                nemesis.run(faults, lambda done: load.allow(done / len(faults)))
                load.finish()
            finally:
                load.abort()
        elapsed = time.monotonic() - started
        self.report(history, nemesis, network, elapsed)
        self.assertEqual(history.violations, [])
        # First, so that the node whose counts are read has applied the last grants.
        check_same_state(worlds)
        check_counts(worlds, [*tokens, *probe_tokens])
        for world in worlds:
            wait_until("a profile", lambda: world.download(worlds[0].mint().token).is_profile)
        self.assertGreater(grants_during_faults(history, nemesis), count / 2)

    def report(self, history, nemesis, network, elapsed):
        kinds = collections.Counter(kind for _, kind, *_ in nemesis.log)
        during_faults = grants_during_faults(history, nemesis)
        for line in (
            f"{len(nemesis.log)} faults: {dict(kinds)}",
            f"{nemesis.broken} nodes died of a disk fault, {nemesis.changed} changes of the voters",
            f"{elapsed:.0f} s, {nemesis.last - nemesis.first:.0f} s of it with faults",
            f"{len(history.grants)} grants, {during_faults} of them during faults",
            f"outcomes: {dict(history.outcomes)}",
            f"slowest responses, in seconds: {dict(history.longest)}",
            f"time without a grant after a leader's death, in seconds: {spread(nemesis.gaps)}",
            f"  until both other nodes granted: {spread(nemesis.gaps_until_both)}",
            f"time until each node granted after healing, in seconds: {spread(nemesis.recoveries)}",
            f"network: {network.statistics()}",
            f"stalls of this machine, in seconds: {stall_spread(network)}",
        ):
            print(f"        {line}", flush=True)


class BadNetwork(Chaos):
    """The same test where each link loses 5 % of the packets and delays them by 50 ms.
    It is slower, so by default it is smaller."""

    faults, tokens = 70, 1_500
    base = (0.05, 0.05)


class AutomaticMembers(Case):
    def test_lost_nodes_are_replaced_without_a_command_and_add_no_use(self):
        require_namespaces()
        self.addCleanup(remove_shared_memory)
        seed = choose_seed()
        with ExitStack() as stack:
            network = stack.enter_context(Network(5, seed))
            fleet = Fleet(stack, network.hosts()[:3])
            worlds = [*fleet.voters, *map(fleet.download_node, network.hosts()[3:])]
            churn = Churn(fleet, worlds, network, History(), seed)
            try:
                self.replace_nodes(churn, seed)
            except BaseException as error:
                error.add_note(f"JETON_SEED={seed}, logs in {save_logs(worlds, churn)}")
                raise

    def replace_nodes(self, churn, seed):
        worlds, history, rounds = churn.worlds, churn.history, size("rounds", 1)
        churn.start(0)
        worlds[0].node.wait_until_ready()
        tokens = mint(worlds[0], [1 + number % 2 * 2 for number in range(size("tokens", 600))])
        probe_tokens = mint(worlds[0], [1_000_000] * len(worlds))
        load = LoadGenerator(worlds, history, tokens, seed, CLIENTS)
        with Probers(worlds, history, probe_tokens, interval_s=0.5):
            try:
                load.start()
                churn.run(rounds, load.allow)
                load.finish()
            finally:
                load.abort()
        voters, learners = len(churn.seen["voter"]), len(churn.seen["learner"])
        print(f"        {len(churn.log)} faults, {voters} voters, {learners} download nodes")
        print(f"        outcomes: {dict(history.outcomes)}", flush=True)

        self.assertEqual(history.violations, [])
        check_same_state(churn.fleet.voters)
        check_counts(worlds, [*tokens, *probe_tokens])
        # Each event has brought a node with a new identity.
        self.assertEqual(voters, 3 + 2 * rounds)
        self.assertGreaterEqual(learners, 2 + 3 * rounds)


def check_upgraded(world):
    """Checks that the older program serves the ledger, or refuses it for its newer rules."""
    world.node.kill()
    world.program = World.program
    world.start()
    why = "a newer version of jeton has raised the ledger"
    wait_until("the older program", lambda: why in world.last_log_lines() or world.is_ready())


def grants_during_faults(history, nemesis):
    return sum(nemesis.first < grant.granted < nemesis.last for grant in history.grants)


def stall_spread(network):
    stalls = [until - since for since, until in network.stalls()]
    return spread(stalls) if stalls else "never"


def spread(values):
    values = sorted(values)
    middle = statistics.median(values)
    return f"{len(values)} times, {values[0]:.2f} to {values[-1]:.2f}, median {middle:.2f}"


def save_logs(worlds, nemesis):
    """Saves the logs of the nodes and of the faults, and returns their directory."""
    directory = Path(tempfile.mkdtemp(prefix="jeton-chaos-"))
    for world in worlds:
        if world.log.exists():
            shutil.copy(world.log, directory / f"{world.id}.log")
    faults = "".join(f"{entry}\n" for entry in nemesis.log)
    (directory / "faults.txt").write_text(faults)
    return directory
