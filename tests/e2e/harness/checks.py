"""Checks a cluster after a run with faults: its counts, its states, and each step of each node."""

import json
import os
import subprocess

from cluster import wait_for_same_index
from linearizability import fits, violation
from processes import ROOT

# The search of all orders takes too long for more requests, as those of the probed links.
SEARCHED_MAX = 16


def check_counts(worlds, tokens):
    """Compares the ledger's counts with the clients' responses, and these with each other."""
    listed = worlds[0].must("list", "--state", "all", "--format", "json")
    used = {token["id"]: token["used"] for token in json.loads(listed)}
    wrong = []
    for token in tokens:
        least, most = token.use_bounds()
        counted = used.get(token.id, 0)
        is_free = token.count("used up") and counted < token.limit
        misfit = violation(token.limit, token.operations)
        is_searched = token.refusal == "used up" and len(token.operations) <= SEARCHED_MAX
        if is_searched and not fits(token.limit, token.operations):
            misfit = misfit or "no order of the requests fits"
        if misfit or not least <= counted <= most or is_free:
            wrong.append((token.id, counted, misfit, vars(token)))
    assert not wrong, f"{len(wrong)} tokens, such as {wrong[:5]}"


def check_same_state(worlds):
    """Compares the state of all nodes at the same index of the log."""
    states = wait_for_same_index(worlds)
    assert len({state["hash"] for state in states}) == 1, states


def check_steps(logs):
    """Checks what each node did by the rules that the simulation has, too. The directory has a
    `NODE_ID.log` for each node. Returns how many steps of how many nodes these were."""
    optimized = "--locked --offline --profile simulation -p jeton-ledger"
    test = "the_steps_of_real_nodes_keep_the_rules"
    done = subprocess.run(
        f"cargo test {optimized} --lib {test} -- --ignored --nocapture".split(),
        env=os.environ | {"JETON_TRACE": str(logs)},
        cwd=ROOT,
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, f"{done.stdout[-6000:]}{done.stderr[-2000:]}"
    return done.stderr.splitlines()[-1]
