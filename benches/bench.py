"""`make bench`: measures jeton next to its peers and its limits, in turns, and writes the tables and
plots of docs/performance.md.

    bench.py [--smoke]

With --smoke, debug builds do each measurement for a moment, and nothing is written.
"""

import collections
import io
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import median

import matplotlib.pyplot as plot

from pages import DOCS, filled, here_and_now, table
from peers import NGINX_GUARDS, QUIET, Contenders, minted, thread_seconds
from processes import JETON, wait_until

ROOT = DOCS.parent
PEERS = ROOT / "benches/peers"
IS_SMOKE = sys.argv[1:] == ["--smoke"]
ROUNDS = 1 if IS_SMOKE else 5
# The links of one round, the links of a large ledger, and the numbers of clients in the plot.
LINKS, MILLION, STEPS = (100, 1_000, [4]) if IS_SMOKE else (12_000, 1_000_000, [1, 4, 16, 64, 256])
CLIENTS = 64

COUNTED, UNLIMITED, NGINX = "jeton, counted", "jeton, unlimited link", "nginx, not counted"
REDIS, POSTGRES = "actix-web and Redis", "actix-web and PostgreSQL"
SIGNATURE, NOTHING = "actix-web, only the signature", "actix-web, no check"
SYNC, GUARDED = "actix-web, signature and a sync", "nginx, with limits and headers"
CACHES = "actix-web, caches and headers"
FAST_COUNTED, FAST_UNLIMITED = "`make fast`, counted", "`make fast`, unlimited link"
FAST = JETON if IS_SMOKE else ROOT / "target/fast/jeton"
# Whether clients keep their connections.
CONNECTIONS = {False: "new connection", True: "kept connection"}

# What the threads of a node do, by their names.
THREADS = {
    "actix-server wo": "TLS, HTTP, signature, checks and profile",
    "actix-server ac": "accepting connections",
    "tokio-rt-worker": "Raft, the count and snapshots",
    "ledger-log": "writing and syncing the log",
    "audit-log": "the audit log",
}


def number(value):
    return f"{value:,.{0 if value >= 20 else 1 if value >= 3 else 2}f}"


def spread(values, unit=""):
    """Returns the median of the rounds, with the lowest and the highest."""
    ends = f" ({number(min(values))} to {number(max(values))})" if len(values) > 1 else ""
    return f"{number(median(values))}{unit}{ends}"


def ratios(ours, others, figure="cost"):
    return [getattr(one, figure) / getattr(other, figure) for one, other in zip(ours, others)]


def in_turns(contenders, rounds=ROUNDS):
    """Returns the runs of each contender, which is a function."""
    turns = [[contender() for contender in contenders.values()] for _ in range(rounds)]
    return dict(zip(contenders, zip(*turns)))


class Report:
    """The parts of the page."""

    def __init__(self):
        self.parts, self.goals = {"machine": f"Measured on {here_and_now()}."}, []

    def table(self, name, head, rows):
        self.parts[name] = table(head, rows)
        print(f"measured: {name}" if IS_SMOKE else f"\n{self.parts[name]}", flush=True)

    def goal(self, what, values, goal, limit=""):
        """`goal` is written like `<= 50 ms`; `limit` is what was measured without jeton's part."""
        relation, bound, unit = re.fullmatch(r"([<>])= ([\d.]+)(.*)", goal).groups()
        above = round(median(values), 2) - float(bound)
        is_met = above <= 0 if relation == "<" else above >= 0
        self.goals.append([what, spread(values, unit), goal, "yes" if is_met else "**no**", limit])


def draw(file, across, steps, panels, scale):
    """Draws one plot for each panel, which has the values of its lines at `steps`."""
    plot.rcParams.update({"svg.hashsalt": "jeton", "svg.fonttype": "none", "font.size": 9})
    figure, plots = plot.subplots(1, len(panels), figsize=(10, 3.4), layout="constrained")
    for axes, (title, lines) in zip(plots, panels.items()):
        drawn = [axes.plot(steps, values, marker="o")[0] for values in lines.values()]
        axes.set(xscale=scale, yscale=scale, xlabel=across, title=title)
        axes.set_ylim(bottom=0 if scale == "linear" else None)
        axes.set_xticks(steps, [f"{step:g}" for step in steps])
        axes.grid(alpha=0.3)
    if len(lines) > 1:
        figure.legend(drawn, lines, loc="outside lower center", ncols=len(lines))
    figure.savefig(io.StringIO() if IS_SMOKE else DOCS / file, format="svg", metadata={"Date": None})


def figures_of(bench, crate=ROOT):
    """Runs a benchmark of benches/, and returns the rounds of each figure that it reports."""
    figures = collections.defaultdict(list)
    with tempfile.NamedTemporaryFile("r") as file:
        command = ["cargo", "test" if IS_SMOKE else "bench", "-q", "--locked", "--bench", bench]
        subprocess.run(command, cwd=crate, env=os.environ | {"JETON_FIGURES": file.name}, check=True)
        for name, value in (line.split("\t") for line in file):
            figures[name].append(float(value))
    return dict(figures)


def operations(report):
    """Returns the seconds that all processors take to sign, and to verify."""
    figures = figures_of("limits") | figures_of("tokens", PEERS)
    seconds = [median(figures.pop(name)) for name in ("sign", "verify")]
    rows = [[*name.split(" | "), spread(values)] for name, values in figures.items()]
    report.table("limits", ["jeton", "its limit, or a peer", "ratio of the rates"], rows)
    verify = [1 / ratio for ratio in figures["verify a token | dalek's verify_strict"]]
    report.goal("time to verify a token / `verify_strict`", verify, "<= 1.03")
    mint = figures["mint a token, in the program | aws-lc's sign"]
    report.goal("rate of minting / of signing", mint, ">= 0.95")
    return seconds


def downloads(report, contenders):
    servers = {
        COUNTED: contenders.jeton(),
        UNLIMITED: contenders.hot(contenders.jeton()),
        **dict(zip([FAST_COUNTED, FAST_UNLIMITED], contenders.other_build(FAST))),
        NGINX: contenders.nginx(),
        GUARDED: contenders.nginx(NGINX_GUARDS),
        REDIS: contenders.redis(),
        POSTGRES: contenders.postgres(),
        SYNC: contenders.peer("sync"),
        SIGNATURE: contenders.peer("signature"),
        CACHES: contenders.hot(contenders.peer("cache")),
        NOTHING: contenders.hot(contenders.peer("none")),
    }

    def measure(names, clients, keeps, rounds):
        load = lambda name: contenders.download(servers[name], clients, keeps, LINKS, seconds=1)
        return in_turns({name: partial(load, name) for name in names}, rounds)

    # The first downloads open the connections to the databases.
    measure([REDIS, POSTGRES], CLIENTS, True, 1)
    new, kept = (measure(servers, CLIENTS, keeps, 3 * ROUNDS - 2) for keeps in CONNECTIONS)

    def cells(name, runs):
        cost = f"{number(median(run.cost for run in runs[name]))} us"
        return [cost, "" if name == COUNTED else spread(ratios(runs[COUNTED], runs[name]))]

    rows = [[name, *cells(name, new), *cells(name, kept)] for name in servers]
    rows.append(["rustls, only the handshake", f"{number(contenders.handshake())} us", "", "", ""])
    head = [cell for name in CONNECTIONS.values() for cell in (name, "jeton, counted / it")]
    report.table("downloads", ["", *head], rows)

    def compare(what, runs, ours, other, goal, floor):
        limit = f"{floor}: {spread(ratios(runs[floor], runs[other]))}"
        report.goal(what, ratios(runs[ours], runs[other]), goal, limit)

    compare("unlimited link, kept connection / nginx", kept, UNLIMITED, NGINX, "<= 1.0", CACHES)
    compare("the same / nginx with limits and headers", kept, UNLIMITED, GUARDED, "<= 1.0", CACHES)
    sizes = [number(os.path.getsize(program) / 1e6) for program in (FAST, JETON)]
    what = "the same with `make fast` ({} MB in place of {}) / nginx".format(*sizes)
    compare(what, kept, FAST_UNLIMITED, NGINX, "<= 1.0", CACHES)
    for name, other, goal in (
        ("nginx", NGINX, "<= 0.75"),
        ("only the signature", SIGNATURE, "<= 1.15"),
        ("Redis", REDIS, "<= 0.67"),
        ("PostgreSQL", POSTGRES, "<= 0.4"),
    ):
        compare(f"counted link, new connection / {name}", new, COUNTED, other, goal, SYNC)

    names = [COUNTED, NGINX, REDIS, POSTGRES]
    steps = [measure(names, clients, True, min(ROUNDS, 3)) for clients in STEPS]
    line = lambda name, figure: [median(getattr(run, figure) for run in one[name]) for one in steps]
    titles = {"rate": "downloads per second", "median": "median, ms", "p99": "99th percentile, ms"}
    panels = {title: {name: line(name, one) for name in names} for one, title in titles.items()}
    draw("performance.svg", "clients at once", STEPS, panels, "log")


def anatomy(report, contenders):
    """Measures where the time and the system calls of a counted download go."""
    server = contenders.jeton()
    (pid,) = server.pids
    load = lambda keeps: contenders.download(server, CLIENTS, keeps, LINKS, seconds=3).count

    def times(keeps):
        before, count, each = thread_seconds([pid]), load(keeps), collections.Counter()
        for (_, name), seconds in (thread_seconds([pid]) - before).items():
            each[THREADS.get(name, "others")] += seconds / count * 1e6
        return each

    def calls(keeps):
        trace = ["strace", "-f", "-c", "-U", "name,calls", "-p", str(pid)]
        with subprocess.Popen(trace, stderr=subprocess.PIPE, text=True) as tracer:
            # strace prints a line once it is attached.
            tracer.stderr.readline()
            count = load(keeps)
            tracer.send_signal(signal.SIGINT)
            counts = re.findall(r"(?m)^(?!total)(\w+) +(\d+)$", tracer.stderr.read())
        return collections.Counter({f"`{name}`": int(calls) / count for name, calls in counts})

    for name, measure in ("microseconds", times), ("system calls", calls):
        new, kept = map(measure, CONNECTIONS)
        shown = [one for one, both in (new + kept).most_common() if both >= 0.1]
        rows = [[one, f"{new[one]:.1f}", f"{kept[one]:.1f}"] for one in shown]
        report.table(name, [name, *CONNECTIONS.values()], rows)


def three_nodes(report, contenders):
    servers = {"three": contenders.three_nodes(), "one": contenders.jeton()}
    servers[SYNC] = contenders.peer("sync")
    etcd, rows = contenders.etcd(), []
    for clients, goal in (CLIENTS, ">= 0.5"), (1_024, ">= 0.6"):
        running = CLIENTS if IS_SMOKE else clients
        load = lambda server: contenders.download(server, running, True, 2 * LINKS, seconds=2)
        turns = {name: partial(load, server) for name, server in servers.items()}
        runs = in_turns(turns | {"etcd": partial(contenders.count_in_etcd, etcd, running)})
        rates = lambda ours, other: ratios(runs[ours], runs[other], "rate")
        what = f"downloads per second, {clients:,} clients: three nodes"
        report.goal(f"{what} / one", rates("three", "one"), goal)
        limit = f"{SYNC}: {spread(rates(SYNC, 'etcd'))}"
        report.goal(f"{what} / counts of etcd", rates("three", "etcd"), ">= 5", limit)
        rows.append([f"{clients:,}", *(spread([run.rate for run in one]) for one in runs.values())])
    head = ["clients", "three nodes", "one node", SYNC, "three nodes of etcd"]
    report.table("three nodes", head, rows)


def ledger_alone(report):
    figures = figures_of("cluster")
    rows = [[name, spread(values)] for name, values in figures.items()]
    report.table("ledger alone", ["the ledger alone", "rate of three voters / of one"], rows)
    places = "all three", "each of 3 lone nodes"
    for clients, goal in (64, ">= 0.5"), (1_024, ">= 0.6"):
        what = f"uses per second in the ledger alone, {clients:,} clients: three nodes / one"
        three, limit = (figures[f"spend, {clients} at once, at {at}"] for at in places)
        report.goal(what, three, goal, f"each of three lone nodes: {spread(limit)}")
        shared = [cluster / lone for cluster, lone in zip(three, limit)]
        report.goal("the same / one that also has a third of the machine", shared, goal)


def growth(report):
    figures = figures_of("growth")
    links = figures["links"]
    for when in "at rest", "after a burst":
        each = [memory / links[-1] for memory in figures[f"memory {when}"]]
        report.goal(f"memory of a link, at 10 million, {when}", each, "<= 64 B")
        report.goal(f"start with 10 million links, {when}", figures[f"start {when}"], "<= 3 s")
    limit = f"slowest sync beside a file that grows: {spread(figures['slowest sync'], ' ms')}"
    report.goal("slowest of 10 million uses", [max(figures["slowest spend"])], "<= 50 ms", limit)
    for place in "the log", "a snapshot":
        report.goal(f"a use in {place}", figures[f"bytes in {place}"], "<= 60 B")
    panels = {
        "time of a use, us": {"jeton": [1e6 / rate for rate in figures["spends per second"]]},
        "slowest use, ms": {"jeton": figures["slowest spend"]},
        "memory of the process, MB": {"jeton": figures["memory"]},
    }
    draw("growth.svg", "million links", [count / 1e6 for count in links], panels, "linear")


def megabytes(world, field):
    status = Path(f"/proc/{world.node.pid}/status").read_text()
    return int(re.search(rf"{field}:\s*(\d+)", status)[1]) * 1024 / 1e6


def timed(world, *arguments, **options):
    """Runs a command of jeton some times. Returns its seconds, and its most memory in MB."""
    command = ["/usr/bin/time", "-f", "%e %M", JETON, "--config", world.config, *arguments]
    options |= {"stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE, "text": True, "check": True}
    runs = [subprocess.run(command, **options).stderr.split() for _ in range(min(ROUNDS, 3))]
    return [float(run[-2]) for run in runs], [int(run[-1]) * 1024 / 1e6 for run in runs]


def one_node(sign, verify, report, contenders):
    """Measures a node from its start to a million downloads, and the commands with it."""
    world, starts, idle = contenders.world, [], []
    for link in minted(world, ROUNDS):
        world.node.kill()
        started = world.serve(*QUIET).started
        wait_until("a profile", lambda: world.get(link).is_profile)
        starts.append((time.monotonic() - started) * 1e3)
        idle.append(megabytes(world, "VmRSS"))
    report.goal("memory of an idle node", idle, "<= 20 MB")
    report.goal("start of a node, to the first profile", starts, "<= 100 ms")

    assert contenders.download(contenders.jeton(), CLIENTS, True, MILLION, 3_600).count == MILLION
    what = "most memory of a node during a million downloads"
    most = megabytes(world, "VmHWM")
    world.node.terminate()
    world.node.wait_for_exit()
    world.serve(*QUIET)
    limit = f"the same state after a restart, idle: {number(megabytes(world, 'VmRSS'))} MB"
    report.goal(what, [most], "<= 100 MB", limit)
    seconds, memory = timed(world, "list", "--state", "all")
    report.goal("`jeton list` of a million links", seconds, "<= 5 s")
    report.goal("its memory", memory, "<= 50 MB")
    for option, count, goal, each in (
        ("--unchecked", MILLION // 10, "<= 2 s", sign),
        ("--record", MILLION // 100, "<= 1 s", sign + verify),
    ):
        users = "user\n" + "alice\n" * count
        seconds, memory = timed(world, "mint", "--csv", "-", option, input=users)
        what = f"`jeton mint --csv {option}` of {count:,} links, in {number(max(memory))} MB"
        report.goal(what, seconds, goal, f"only the signatures: {number(count * each)} s")

    def memory_for(count):
        users = "user\n" + "".join(f"user{number}\n" for number in range(count))
        return timed(world, "mint", "--csv", "-", "--unchecked", input=users)[1]

    more, fewer = memory_for(MILLION), memory_for(MILLION // 10)
    what = f"memory of `mint --csv`: a million users, in {number(max(more))} MB / 100,000"
    report.goal(what, [one / other for one, other in zip(more, fewer)], "<= 1.1")


def main():
    profile = "debug" if IS_SMOKE else "release"
    build = ["cargo", "build", "--locked", "--bins", "--bench=tokens", *([] if IS_SMOKE else ["--release"])]
    subprocess.run(build, cwd=PEERS, check=True)
    report = Report()
    sign, verify = operations(report)
    for part in downloads, anatomy, three_nodes, partial(one_node, sign, verify):
        with ExitStack() as stack:
            part(report, Contenders(stack, PEERS / "target" / profile / "jeton-peers"))
    ledger_alone(report)
    growth(report)
    report.table("goals", ["", "measured", "goal", "met", "limit"], report.goals)
    page = DOCS / "performance.md"
    text = filled(page, report.parts)
    if not IS_SMOKE:
        page.write_text(text)


if __name__ == "__main__":
    main()
