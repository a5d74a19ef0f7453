"""No fault of a machine adds a use, or undoes a revocation or a permission.

Five voters become three and five again, under load, with the faults of ordeal.py. ORDEAL_FAULTS and
ORDEAL_TOKENS set the number of faults and of tokens, and JETON_SEED=N repeats a plan.
JETON_FIRST=PROGRAM has the nodes begin with an older jeton, and upgrades them meanwhile.
"""

import collections
import itertools
import os
import random
import re
import shutil
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from checks import check_counts, check_same_state, check_steps
from clocks import remove_shared_memory
from cluster import promote, start_first, start_member
from devices import FILE_SYSTEMS, Device
from fixtures import Case, World
from namespaces import Network, require_namespaces
from ordeal import BusyOperator, Machines, plan
from processes import JETON
from redeemers import History, LoadGenerator, Probers, mint

FAULTS = int(os.environ.get("ORDEAL_FAULTS") or 45)
TOKENS = int(os.environ.get("ORDEAL_TOKENS") or 600)
# How many faults lie between two changes of size.
PHASE = min(FAULTS // 3, 100)
CLIENTS = 48


class Ordeal(Case):
    def test_no_fault_adds_a_use_or_undoes_a_revocation(self):
        require_namespaces()
        seed = int(os.environ.get("JETON_SEED") or random.randrange(1 << 32))
        logs = Path(tempfile.mkdtemp(prefix="jeton-ordeal-"))
        print(f"        JETON_SEED={seed}, logs in {logs}", flush=True)
        began = time.strftime("%H:%M:%S", time.gmtime())
        with ExitStack() as stack:
            stack.callback(remove_shared_memory)
            network = stack.enter_context(Network(5, seed))
            kinds = itertools.cycle(FILE_SYSTEMS)
            devices = [stack.enter_context(Device(next(kinds))) for _ in network.hosts()]
            first = start_first(stack, host=network.hosts()[0])
            worlds = [first, *(start_member(stack, first, host=one) for one in network.hosts()[1:])]
            promote(*worlds)
            machines = Machines(worlds, network, History(), devices, logs, random.Random(seed))
            try:
                self.endure(machines, seed)
            finally:
                (logs / "faults.txt").write_text("".join(f"{one}\n" for one in machines.log))
        # An older program logs no steps, or others.
        if World.program == JETON:
            for log in logs.glob("*.log"):
                correct_dates(log, began)
            print(f"        checked: {check_steps(logs)}", flush=True)
        shutil.rmtree(logs)

    def endure(self, machines, seed):
        worlds, history = machines.worlds, machines.history
        tokens = mint(worlds[0], [1 + number % 5 for number in range(TOKENS)])
        probed = mint(worlds[0], [1_000_000] * len(worlds))
        load = LoadGenerator(worlds, history, tokens, seed, CLIENTS)

        def after_each(done):
            load.allow(done / FAULTS)
            self.assertEqual(history.violations, [])
            if done % PHASE == 0 and done < FAULTS:
                print(f"        after {done} faults: {dict(history.outcomes)}", flush=True)
                machines.resize()

        with Probers(worlds, history, probed), BusyOperator(worlds, history, FAULTS) as operator:
            try:
                load.start()
                machines.run(plan(machines.rng, FAULTS), after_each)
                machines.finish_upgrade()
                operator.wait_for_refusals()
            finally:
                load.abort()
        report(machines, operator)
        self.assertEqual([*history.violations, *operator.violations()], [])
        members = [worlds[node] for node in machines.nodes]
        check_same_state(members)
        check_counts(members, [*tokens, *probed, operator.autologin])


def report(machines, operator):
    outcomes = machines.history.outcomes
    kinds = collections.Counter(kind for _, kind, *_ in machines.log)
    listed = lambda counts: ", ".join(f"{count:,} {name}" for name, count in counts.most_common())
    del outcomes["not reached"]
    for line in (
        f"faults: {kinds.total():,} in {machines.last - machines.first:,.0f} s ({listed(kinds)})",
        f"machines: {listed(machines.counts)}",
        f"requests: {outcomes.total():,} ({listed(outcomes)})",
        f"operator: {len(operator.changes) - 1:,} revocations, "
        f"{len(operator.changes[operator.autologin]) - 1:,} changes of a permission",
    ):
        print(f"        {line}", flush=True)


def correct_dates(log, began):
    """Replaces the date of each line, which may be that of a wrong clock, by the number of the day.
    The run began at this time of day, and took less than a day."""
    day = lambda found: "0T" if found[1] >= began else "1T"
    log.write_text(re.sub(r"(?m)^[\d-]{10}T(?=(.{8}))", day, log.read_text()))
