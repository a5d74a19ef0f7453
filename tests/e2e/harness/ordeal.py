"""Faults for five machines with real file systems and clocks of their own, of which three or five
are a cluster; and an operator who revokes links and changes a permission meanwhile."""

import collections
import math
import random
import shutil
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from chaos import DISK_FAULTS, Fault, Nemesis
from clocks import Clock
from cluster import join_command, roles
from linearizability import Operation, forbidden
from processes import HARNESS, JETON, must, wait_until
from redeemers import Client, mint

# How often each kind of fault is drawn.
LINK_FAULTS = dict.fromkeys(["cut a pair", "cut one way", "lose one way", "hold back one way"], 2)
WEIGHTS = {
    **{"kill": 16, "power failure": 8, "failing device": 4, "power failure everywhere": 1},
    **{"pause": 3, "isolate": 3, "wrong clock": 3, "short writes": 4},
    **dict.fromkeys([*DISK_FAULTS, "pwrite64:error=EROFS", "pwrite64:error=EINTR"], 1),
    **LINK_FAULTS,
}
# Whole days, so that the time of day still gives the order of the nodes' steps.
WRONG_CLOCKS = "-2d", "+2d", "+400d"
# How long a node that is cut off delivers unlimited links: `max_staleness_s`.
STALENESS_MAX_S = 10
# A command whose outcome is unknown may be carried out for 15 s of the log's time.
UNKNOWN_MAX_S = 30


def plan(rng, count):
    """Draws faults of all kinds. Their targets depend on the members, and are drawn later."""
    kinds = [*WEIGHTS, *rng.choices([*WEIGHTS], WEIGHTS.values(), k=count - len(WEIGHTS))]
    rng.shuffle(kinds)
    draw = rng.uniform
    return [Fault(kind, None, rng.random(), draw(0.1, 1.5), draw(0.05, 0.8)) for kind in kinds]


class Machines(Nemesis):
    """Takes over five running voters, and moves their ledgers to `devices`. The log of each node is
    in the directory `logs`."""

    def __init__(self, worlds, network, history, devices, logs, rng):
        super().__init__(worlds, network, history)
        self.devices, self.logs, self.rng = devices, logs, rng
        self.clocks = [Clock(world) for world in worlds]
        self.counts = collections.Counter()
        self.is_a_clock_wrong = False
        self.library = logs / "ordeal.so"
        must(["cc", "-shared", "-fPIC", "-o", self.library, HARNESS / "ordeal.c"])
        for node, world in enumerate(worlds):
            world.node.kill()
            world.log = world.log.replace(logs / f"{world.id}.log")
            world.change('dir = "ledger"', f'dir = "{devices[node].path}/ledger"')
            self.install(node, world.dir / "ledger")

    def install(self, node, ledger):
        """Starts a node with a ledger from another file system."""
        device = self.devices[node]
        shutil.rmtree(device.path / "ledger", ignore_errors=True)
        must(["mv", ledger, device.path])
        self.worlds[node].must("ledger", "moved", "--is-newest")
        self.start(node)

    def start(self, node):
        steps = {"RUST_LOG": "warn,openraft=error,jeton::redemption=off,jeton_ledger=trace"}
        environment = self.clocks[node].environment | steps
        environment["LD_PRELOAD"] += f" {self.library}"
        environment["SHORT_WRITES"] = str(self.worlds[node].dir / "short-writes")
        self.worlds[node].start("--log-format", "text", environment=environment)

    def restart(self, node):
        self.counts["kills"] += self.worlds[node].node.process.returncode < 0
        super().restart(node)

    def finish_upgrade(self):
        """Upgrades the members that no restart has upgraded yet, one after the other."""
        for node in self.nodes:
            if self.worlds[node].program != JETON:
                self.worlds[node].program = JETON
                self.take_down(node, is_killed=True)()
                self.heal()

    def resolve_target(self, fault):
        if fault.kind in LINK_FAULTS:
            return tuple(self.rng.sample(self.nodes, 2))
        return self.rng.choice([node for node in self.nodes if node not in self.down])

    def start_fault(self, fault, node):
        match fault.kind:
            case "power failure":
                return self.cut_power([node])
            case "power failure everywhere":
                self.undo_all()
                self.cut_power(self.nodes)()
                return lambda: None
            case "failing device":
                return self.fail_device(node)
            case "wrong clock":
                return self.set_clock(node)
            case "short writes":
                return self.shorten_writes(node)
        return super().start_fault(fault, node)

    def cut_power(self, nodes):
        self.down.update(nodes)
        for node in nodes:
            self.devices[node].fail()
            self.worlds[node].node.process.kill()
        for node in nodes:
            self.worlds[node].node.wait_for_exit()
            self.devices[node].power_off()
        self.counts["power failures"] += len(nodes)

        def undo():
            for node in nodes:
                self.devices[node].power_on()
                self.restart(node)
                self.down.remove(node)

        return undo

    def fail_device(self, node):
        """Has writes fail for a while. The node then starts with pages that the kernel calls clean
        and that the device lacks, unless the file system has to be mounted again."""
        device = self.devices[node]
        self.down.add(node)
        device.fail()

        def undo():
            device.repair()
            if device.is_writable():
                self.take_down(node, is_killed=True)()
            else:
                self.cut_power([node])()

        return undo

    def shorten_writes(self, node):
        counter = self.worlds[node].dir / "short-writes"
        if counter.exists():
            return lambda: None
        counter.touch()

        def undo():
            self.counts["short writes"] += counter.stat().st_size
            counter.unlink()

        return undo

    def set_clock(self, node):
        """Makes the clock of one node wrong. A majority of wrong clocks would be right."""
        if self.is_a_clock_wrong:
            self.undo_all()
        self.is_a_clock_wrong = True
        self.clocks[node].set(self.rng.choice(WRONG_CLOCKS))

        def undo():
            self.clocks[node].set("+0")
            self.is_a_clock_wrong = False

        return undo

    def resize(self):
        """Has five voters become three, or three five."""
        self.heal()
        absent = [node for node in range(len(self.worlds)) if node not in self.nodes]
        if absent:
            self.grow(absent)
        else:
            self.shrink(self.rng.sample(self.nodes, 2))
        self.counts["changes of size"] += 1

    def shrink(self, leaving):
        """Removes two voters, which go on running. One has an old disk."""
        self.put_disk_back(leaving[0])
        self.nodes = [node for node in self.nodes if node not in leaving]
        asked, ids = self.worlds[self.nodes[0]], {self.worlds[node].id for node in leaving}
        self.insist("cluster", "demote", *ids)
        is_done = lambda: asked.jeton("cluster", "remove", *ids) and not ids & roles(asked).keys()
        wait_until("the removal", is_done)

    def put_disk_back(self, node):
        world, device = self.worlds[node], self.devices[node]
        power_on = self.cut_power([node])
        device.save()
        power_on()
        self.heal()
        power_on = self.cut_power([node])
        device.put_back()
        # Its first step breaks the rules.
        world.log = self.logs / f"old-disk-of-{world.id}.txt"
        power_on()
        wait_until("the old disk to be refused", lambda: "an old disk" in world.log.read_text())
        self.counts["old disks"] += 1

    def grow(self, joining):
        """Has machines join as new nodes."""
        for node in joining:
            world = self.worlds[node]
            world.node.kill()
            # The members may have rules that an older program does not know.
            world.program = JETON
            line = self.insist("cluster", "invite").strip()
            with tempfile.TemporaryDirectory() as directory:
                command = join_command(line, directory, world.cluster_port, world.host.address)
                world.id = must([*world.host.command_prefix, *command]).strip()
                world.log = self.logs / f"{world.id}.log"
                self.install(node, Path(directory, "ledger"))
        self.nodes += joining
        self.restore_voters()

    def insist(self, *command):
        """Repeats a command at a member until it succeeds, and returns its output."""
        attempt = lambda: self.worlds[self.nodes[0]].jeton(*command)
        return wait_until(command, lambda: (done := attempt()).returncode == 0 and done).stdout


class BusyOperator:
    """Revokes counted and unlimited links, and allows and denies autologin, at any node. A client
    at each node tries those links all the time."""

    # How many of the last links the clients try. Most are revoked for longer than a node is stale.
    TRIED = 16

    def __init__(self, worlds, history, count):
        self.worlds, self.history = worlds, history
        self.stopping = threading.Event()
        self.left = mint(worlds[0], [1_000_000, "unlimited"] * count)
        kind = "--profile-type", "autologin", "--allow-autologin"
        (self.autologin,) = mint(worlds[0], [1_000_000], *kind)
        self.autologin.refusal = "denied"
        self.changes = {self.autologin: [Operation(-math.inf, -math.inf, "denied")]}

    def __enter__(self):
        self.pool = ThreadPoolExecutor(len(self.worlds) + 1)
        self.running = [self.pool.submit(self.redeem, node) for node in range(len(self.worlds))]
        self.running.append(self.pool.submit(self.operate))
        return self

    def __exit__(self, *_):
        self.stopping.set()
        with self.pool:
            for one in self.running:
                one.result()

    def redeem(self, node):
        client = Client(self.worlds, self.history)
        while not self.stopping.wait(0.03):
            last = [*self.changes][-self.TRIED :]
            client.redeem(random.choice([self.autologin, last[-1], random.choice(last)]), node)
        client.close()

    def operate(self):
        while self.left and not self.stopping.is_set():
            token = self.left.pop()
            token.refusal = "revoked"
            self.changes[token] = [Operation(-math.inf, -math.inf, "allowed")]
            self.change(self.autologin, "allowed", "user", "allow-autologin", "alice")
            self.change(token, "denied", "revoke", "--", token.id)
            self.change(self.autologin, "denied", "user", "deny-autologin", "alice")

    def change(self, token, outcome, *command):
        """Repeats a command until a node acknowledges it."""
        while not self.stopping.wait(0.3):
            requested, world = time.monotonic(), random.choice(self.worlds)
            if not world.is_ready():
                continue
            is_done = world.jeton(*command).returncode == 0
            # A denial that has failed forbids nothing.
            later = 0 if is_done else UNKNOWN_MAX_S if outcome == "allowed" else math.inf
            self.changes[token].append(Operation(requested, time.monotonic() + later, outcome))
            if is_done:
                return

    def wait_for_refusals(self):
        """Waits until there is something to check, which a short run may lack."""
        outcomes = self.history.outcomes
        wait_until("refusals", lambda: all(outcomes[one] for one in ("revoked", "denied", "used up")))

    def violations(self):
        """Returns the responses that no revocation and no permission explains."""
        grace_s = lambda token: STALENESS_MAX_S if token.limit == "unlimited" else 0
        return [
            (token.id, operation)
            for token, changes in self.changes.items()
            for operation in forbidden(token.operations, changes, grace_s(token))
        ]
