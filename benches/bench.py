"""`make bench`: measures jeton next to its peers and its floors, in turns, and writes the tables of
docs/performance.md and benches/results.md. Each part is written as soon as it is measured. The parts of
`ONLY_PRINTED` have no place on those pages. The part `costs` writes the costs of the scaling model.
"""

import argparse
import collections
import io
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from contextlib import ExitStack
from functools import partial
from statistics import median

import matplotlib.pyplot as plot

import costs as model_costs
from download_nodes import DownloadNodes, megabytes
from overload import CALM_S, distant_learner, slow_node, slow_node_behind_nginx, slow_signer
from pages import DOCS, here_and_now, pages_with, table
from peers import NGINX_GUARDS, QUIET, Contenders, minted, thread_seconds
from processes import JETON, must, wait_until

ROOT = DOCS.parent
PEERS = ROOT / "benches/peers"
MODEL = ROOT / "benches/scaling.rs"

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("parts", nargs="*", metavar="PART", help="by default, all")
parser.add_argument(
    "--beside",
    action="append",
    default=[],
    metavar="NAME=PROGRAM",
    help="another build of jeton for the parts downloads, certificates, peak and overload",
)
parser.add_argument("--profile", default="guided", help="the build profile of jeton, for the captions")
parser.add_argument("--peers", metavar="PROGRAM", help="a build of benches/peers; by default, it is built")
parser.add_argument("--smoke", action="store_true", help="debug builds, for a moment; writes nothing")
OPTIONS = parser.parse_intermixed_args()
IS_SMOKE = OPTIONS.smoke
ROUNDS = 1 if IS_SMOKE else 5
# The links of one round, the links of a large ledger, and the numbers of clients in the plot.
LINKS, MILLION, STEPS = (100, 1_000, [4]) if IS_SMOKE else (12_000, 1_000_000, [1, 4, 16, 64, 256])
CLIENTS = 64
BESIDE = {name: os.path.abspath(path) for name, _, path in (one.partition("=") for one in OPTIONS.beside)}
BUILDS = {"jeton": JETON} | BESIDE

COUNTED, UNLIMITED, NGINX = "jeton, counted", "jeton, unlimited link", "nginx, not counted"
REDIS, POSTGRES = "actix-web and Redis", "actix-web and PostgreSQL"
SIGNATURE, NOTHING = "actix-web, only the signature", "actix-web, no check"
SYNC, GUARDED = "actix-web, signature and a sync", "nginx, with limits and headers"
CACHES = "actix-web, caches and headers"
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
    if 0 < value < 0.1:
        return f"{value:.2g}"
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


def run_line(command):
    command += f" BENCH_PROFILE={OPTIONS.profile}"
    if os.environ.get("ARCH"):
        command += f" ARCH={os.environ['ARCH']}"
    if BESIDE:
        command += f' BESIDE="{" ".join(f"{name}=PATH" for name in BESIDE)}"'
    return f"`{command}`: {must([JETON, '--version']).strip()}, {here_and_now()}."


class Report:
    """The tables of one part of the page."""

    def __init__(self, part):
        self.parts = {f"run of {part}": run_line(f"make bench PARTS={part}")}

    def table(self, name, head, rows):
        self.parts[name] = table(head, rows)
        print(f"measured: {name}" if IS_SMOKE else f"\n{self.parts[name]}", flush=True)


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
    figure.savefig(io.StringIO() if IS_SMOKE else file, format="svg", metadata={"Date": None})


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
    figures = figures_of("limits") | figures_of("tokens", PEERS)
    # The seconds of one signature, if all processors share the work.
    sign, verify = (median(figures.pop(name)) for name in ("sign", "verify"))
    rows = [[*name.split(" | "), spread(values)] for name, values in figures.items()]
    report.table("limits", ["jeton", "its floor, or a peer", "ratio of the rates"], rows)
    rows = [
        ["sign 100,000 links", f"{number(100_000 * sign)} s"],
        ["sign and verify 10,000 links", f"{number(10_000 * (sign + verify))} s"],
    ]
    report.table("signatures", ["only the signatures, on all processors", "time"], rows)


def print_builds(builds, new, kept):
    """Prints what a download costs with each build, which has a counted and an unlimited link."""
    rows = []
    for kind, ours in enumerate([COUNTED, UNLIMITED]):
        for name in [ours, *(names[kind] for names in builds)]:
            rows.append([name])
            for runs in new, kept:
                rows[-1].append(f"{number(median(run.cost for run in runs[name]))} us")
                rows[-1] += [spread(ratios(runs[name], runs[other])) for other in (ours, NGINX)]
    head = [cell for name in CONNECTIONS.values() for cell in (name, "it / jeton", "it / nginx")]
    print(f"\n{table(['', *head], rows)}", flush=True)


def downloads(report, contenders):
    servers = {
        COUNTED: contenders.stored(LINKS),
        UNLIMITED: contenders.hot(contenders.jeton()),
        NGINX: contenders.nginx(),
        GUARDED: contenders.nginx(NGINX_GUARDS),
        REDIS: contenders.redis(),
        POSTGRES: contenders.postgres(),
        SYNC: contenders.peer("sync"),
        SIGNATURE: contenders.peer("signature"),
        CACHES: contenders.hot(contenders.peer("cache")),
        NOTHING: contenders.hot(contenders.peer("none")),
    }
    published, builds = list(servers), []
    for name, program in BESIDE.items():
        builds.append([f"{name}, counted", f"{name}, unlimited link"])
        servers |= zip(builds[-1], contenders.other_build(program, LINKS))

    def measure(names, clients, keeps, rounds):
        load = lambda name: contenders.download(servers[name], clients, keeps, LINKS, seconds=1)
        return in_turns({name: partial(load, name) for name in names}, rounds)

    # The first downloads open the connections to the databases.
    measure([REDIS, POSTGRES], CLIENTS, True, 1)
    new, kept = (measure(servers, CLIENTS, keeps, 3 * ROUNDS - 2) for keeps in CONNECTIONS)

    def cells(name, runs):
        cost = f"{number(median(run.cost for run in runs[name]))} us"
        return [cost, "" if name == COUNTED else spread(ratios(runs[COUNTED], runs[name]))]

    rows = [[name, *cells(name, new), *cells(name, kept)] for name in published]
    rows.append(["rustls, only the handshake", f"{number(contenders.handshake())} us", "", "", ""])
    head = [cell for name in CONNECTIONS.values() for cell in (name, "jeton, counted / this row")]
    report.table("downloads", ["", *head], rows)

    rows = [
        [link, other, spread(ratios(runs[ours], runs[other])), spread(ratios(runs[floor], runs[other]))]
        for link, runs, ours, floor, others in (
            ("counted, new connection", new, COUNTED, SYNC, [NGINX, SIGNATURE, REDIS, POSTGRES]),
            ("unlimited, kept connection", kept, UNLIMITED, CACHES, [NGINX, GUARDED]),
        )
        for other in others
    ]
    report.table("floors", ["link", "peer", "jeton / peer", "floor / peer"], rows)
    if builds:
        print_builds(builds, new, kept)

    names = [COUNTED, NGINX, REDIS, POSTGRES]
    steps = [measure(names, clients, True, min(ROUNDS, 3)) for clients in STEPS]
    line = lambda name, figure: [median(getattr(run, figure) for run in one[name]) for one in steps]
    titles = {"rate": "downloads per second", "median": "median, ms", "p99": "99th percentile, ms"}
    panels = {title: {name: line(name, one) for name in names} for one, title in titles.items()}
    draw(ROOT / "benches/performance.svg", "clients at once", STEPS, panels, "log")


def certificates(report, contenders):
    """Measures a counted download with a new certificate, and what the same key and certificate
    cost with other programs."""
    servers = {f"{name}, new certificate": contenders.issuing(one) for name, one in BUILDS.items()}
    servers |= {NGINX: contenders.nginx(), "cfssl": contenders.cfssl()}
    script = partial(contenders.issue_with_easy_rsa, 1 if IS_SMOKE else 3)
    for keeps, connection in CONNECTIONS.items():
        load = lambda server: contenders.download(server, CLIENTS, keeps, LINKS // 4, seconds=1)
        turns = {name: partial(load, one) for name, one in servers.items()}
        runs = in_turns(turns if keeps else turns | {"easy-rsa": script})
        ours, rows = runs["jeton, new certificate"], []
        for name, others in runs.items():
            ratio = "" if others is ours else spread(ratios(ours, others))
            rows.append([name, others[0].exchange, spread([run.cost for run in others], " us"), ratio])
            rows[-1].append("" if name == "cfssl" else spread(ratios(others, runs["cfssl"])))
        head = ["", "key exchange", "CPU time", "first row / this row", "this row / cfssl"]
        report.table(f"certificates, {connection}", head, rows)


def peak(report, contenders):
    """Measures the highest rate of downloads with a new certificate, on new connections."""
    rows = []
    for place, start, clients in (
        ("one node", contenders.issuing, CLIENTS),
        ("a download node 100 ms from its leader", partial(distant_learner, contenders), 8 * CLIENTS),
    ):
        load = lambda server: contenders.download(server, min(clients, LINKS // 4), False, LINKS // 2, seconds=3)
        turns = {name: partial(load, start(program)) for name, program in BUILDS.items()}
        # The first downloads open the connections between the nodes.
        in_turns(turns, 1)
        runs = in_turns(turns, min(ROUNDS, 3))
        rows.append([place, str(clients), *(spread([run.rate for run in one]) for one in runs.values())])
    report.table("peak", ["downloads per second at", "clients", *BUILDS], rows)


def overload(report, contenders):
    """Measures what bursts of several times the capacity deliver, and how many links they waste."""
    # A debug build needs a larger share of a CPU.
    factors, seconds, share, clients = ([3], 3, 0.5, 4) if IS_SMOKE else ([3, 8], 15, 0.1, CLIENTS)
    rows = []
    for place, start, limit in (
        ("one node", slow_node, share),
        ("one signer", slow_signer, share / 2),
        ("behind nginx", slow_node_behind_nginx, share),
    ):
        for name, program in BUILDS.items():
            with ExitStack() as stack:
                bottleneck = start(contenders, stack, program, limit)
                for factor in factors:
                    # The speed of a shared machine drifts, so each burst has a capacity of its own.
                    capacities, bursts = [], []
                    for _ in range(min(ROUNDS, 3)):
                        capacities.append(bottleneck.capacity(clients, seconds // 3))
                        bursts.append(bottleneck.burst(capacities[-1], factor, seconds))
                    recoveries = [burst.recovery() for burst in bursts]
                    wasted, links = sum(one.burned() for one in bursts), sum(len(one.visits) for one in bursts)
                    rows.append([f"{name}, {place}" if BESIDE else place, spread(capacities, "/s"), f"{factor} times"])
                    rows[-1] += [spread([100 * one.rate() / rate for one, rate in zip(bursts, capacities)], "%"), f"{wasted:,} of {links:,}"]
                    rows[-1].append(f"over {CALM_S} s" if None in recoveries else f"{max(recoveries):.1f} s")
                    print(*rows[-1], sep="; ", flush=True)
    report.table("overload", ["", "capacity", "load", "delivered / capacity", "links wasted", "slowest recovery"], rows)


def anatomy(report, contenders):
    """Measures where the time and the system calls of a counted download go."""
    server = contenders.stored(LINKS)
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
    etcd, rows, compared = contenders.etcd(), [], []
    for clients in CLIENTS, 1_024:
        running = CLIENTS if IS_SMOKE else clients
        load = lambda server: contenders.download(server, running, True, 2 * LINKS, seconds=2)
        turns = {name: partial(load, server) for name, server in servers.items()}
        runs = in_turns(turns | {"etcd": partial(contenders.count_in_etcd, etcd, running)})
        pairs = ("three", "one"), ("three", "etcd"), (SYNC, "etcd")
        rates = [spread(ratios(runs[ours], runs[other], "rate")) for ours, other in pairs]
        compared.append([f"{clients:,}", *rates])
        rows.append([f"{clients:,}", *(spread([run.rate for run in one]) for one in runs.values())])
    head = ["clients", "three nodes", "one node", SYNC, "three nodes of etcd"]
    report.table("three nodes", head, rows)
    head = ["clients", "three nodes / one", "three nodes / etcd", "signature and a sync / etcd"]
    report.table("three nodes compared", head, compared)


def download_nodes(report, contenders):
    """Measures how fast ephemeral nodes come and go, and what they cost the voters."""
    count, joins = (2, 4) if IS_SMOKE else (10, 500)
    cluster, rounds = DownloadNodes(contenders, count), range(min(ROUNDS, 3))
    rows = []

    def add(what, figure):
        rows.append([what, figure])
        print(f"{what}: {figure}", flush=True)

    def seconds(measure):
        return spread([measure() for _ in rounds], " s")

    add("from a node's start to its first download", seconds(cluster.seconds_to_first_download))
    add(f"{count} nodes start at once, until all are ready", seconds(cluster.seconds_until_all_are_ready))

    before, after = cluster.footprint_after(0), cluster.footprint_after(joins)
    add(f"the leader's memory before and after {joins} more nodes come and go", f"{before[0]:.1f} and {after[0]:.1f} MB")
    add("its stored state, without logs", f"{before[1]:,} and {after[1]:,} bytes")

    outcomes = sum((cluster.downloads_while_scaling() for _ in rounds), collections.Counter())
    scaling = f"failed downloads behind HAProxy, from 3 nodes to {3 + count} and back"
    add(scaling, f"{outcomes[False]} of {outcomes.total():,}")

    itself, counting, signing = zip(*(cluster.leader_costs(LINKS // 4) for _ in rounds))
    add("the leader's CPU time for a download that it serves", spread([run.cost for run in itself], " us"))
    for signer, runs in ("another voter", counting), ("the leader", signing):
        rate = number(median(run.rate for run in runs))
        add(f"relative to that, if {count} nodes serve and {signer} signs", f"{spread(ratios(runs, itself))}, at {rate} per second")

    cluster.record_links(MILLION)
    add("from start to first download, with a million links", seconds(cluster.seconds_to_first_download))
    report.table("download nodes", ["", "measured"], rows)


def costs(report, contenders):
    """Measures the costs of the scaling model, and writes them into it."""
    measured = model_costs.measure(contenders, LINKS, min(ROUNDS, 3))
    report.table("costs", ["cost", "microseconds"], [[name, number(ns / 1e3)] for name, ns in measured.items()])
    model = model_costs.in_model(MODEL.read_text(), measured)
    write({"run of costs": report.parts["run of costs"]})
    if not IS_SMOKE:
        MODEL.write_text(model)


def ledger_alone(report):
    figures = figures_of("cluster")
    rows = [[name, spread(values)] for name, values in figures.items()]
    for clients in 64, 1_024:
        places = "all three", "each of 3 lone nodes"
        three, lone = (figures[f"spend, {clients} at once, at {at}"] for at in places)
        shared = [cluster / one for cluster, one in zip(three, lone)]
        rows.append([f"spend, {clients} at once, at all three / at each of 3 lone nodes", spread(shared)])
    report.table("ledger alone", ["the ledger alone", "rate / that of one node"], rows)


def growth(report):
    figures = figures_of("growth")
    links, rows = figures["links"], []
    for when in "at rest", "after a burst":
        each = [memory / links[-1] for memory in figures[f"memory {when}"]]
        rows.append([f"memory of a link, {when}", spread(each, " B")])
        rows.append([f"start, {when}", spread(figures[f"start {when}"], " s")])
    rows.append(["slowest use", spread([max(figures["slowest spend"])], " ms")])
    floor = "its floor: the slowest sync beside a file that grows"
    rows.append([floor, spread(figures["slowest sync"], " ms")])
    for place in "the log", "a snapshot":
        rows.append([f"a use in {place}", spread(figures[f"bytes in {place}"], " B")])
    report.table("growth", ["ten million links", "measured"], rows)
    panels = {
        "time of a use, us": {"jeton": [1e6 / rate for rate in figures["spends per second"]]},
        "slowest use, ms": {"jeton": figures["slowest spend"]},
        "memory of the process, MB": {"jeton": figures["memory"]},
    }
    draw(ROOT / "target/growth.svg", "million links", [count / 1e6 for count in links], panels, "linear")


def timed(world, *arguments, **options):
    """Runs a command of jeton some times. Returns its seconds, and its most memory in MB."""
    command = ["/usr/bin/time", "-f", "%e %M", JETON, "--config", world.config, *arguments]
    options |= {"stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE, "text": True, "check": True}
    runs = [subprocess.run(command, **options).stderr.split() for _ in range(min(ROUNDS, 3))]
    return [float(run[-2]) for run in runs], [int(run[-1]) * 1024 / 1e6 for run in runs]


def one_node(report, contenders):
    """Measures a node from its start to a million downloads, and the commands with it."""
    world, starts, idle = contenders.world, [], []
    for link in minted(world, ROUNDS):
        world.node.kill()
        started = world.serve(*QUIET).started
        wait_until("a profile", lambda: world.get(link).is_profile)
        starts.append((time.monotonic() - started) * 1e3)
        idle.append(megabytes(world, "VmRSS"))

    assert contenders.download(contenders.jeton(), CLIENTS, True, MILLION, 3_600).count == MILLION
    most = megabytes(world, "VmHWM")
    world.node.terminate()
    world.node.wait_for_exit()
    world.serve(*QUIET)
    rows = [
        ["start, to the first profile", spread(starts, " ms"), ""],
        ["an idle node", "", spread(idle, " MB")],
        ["a million downloads", "", spread([most], " MB")],
        ["idle after them and a restart", "", spread([megabytes(world, "VmRSS")], " MB")],
    ]
    seconds, memory = timed(world, "list", "--state", "all")
    rows.append(["`jeton list` of a million links", spread(seconds, " s"), spread(memory, " MB")])
    for option, count in ("--unchecked", MILLION // 10), ("--record", MILLION // 100):
        users = "user\n" + "alice\n" * count
        seconds, memory = timed(world, "mint", "--csv", "-", option, input=users)
        what = f"`jeton mint --csv {option}` of {count:,} links"
        rows.append([what, spread(seconds, " s"), spread([max(memory)], " MB")])

    def memory_for(count):
        users = "user\n" + "".join(f"user{number}\n" for number in range(count))
        return timed(world, "mint", "--csv", "-", "--unchecked", input=users)[1]

    more, fewer = memory_for(MILLION), memory_for(MILLION // 10)
    times = spread([one / other for one, other in zip(more, fewer)])
    memory = f"{number(max(more))} MB, {times} times that for 100,000"
    rows.append(["`jeton mint --csv` for a million different users", "", memory])
    report.table("one node", ["", "time", "peak memory"], rows)


def with_contenders(part):
    """Returns a part that has servers and their load."""

    def run(report):
        build = ["cargo", "build", "--locked", "--bins", "--bench=tokens"]
        if not OPTIONS.peers:
            subprocess.run(build if IS_SMOKE else [*build, "--release"], cwd=PEERS, check=True)
        program = OPTIONS.peers or PEERS / "target" / ("debug" if IS_SMOKE else "release") / "jeton-peers"
        with ExitStack() as stack:
            part(report, Contenders(stack, program))

    return run


PARTS = {
    "operations": operations,
    **{one.__name__: with_contenders(one) for one in (downloads, certificates, anatomy, three_nodes, one_node, costs)},
    **{one.__name__: with_contenders(one) for one in (download_nodes, peak, overload)},
    "ledger_alone": ledger_alone,
    "growth": growth,
}
ONLY_PRINTED = {"operations", "anatomy", "three_nodes", "costs", "ledger_alone", "growth"}


def write(parts):
    for page, text in pages_with(parts).items():
        if not IS_SMOKE:
            page.write_text(text)


def main():
    if not set(OPTIONS.parts) <= set(PARTS):
        parser.error(f"the parts are {', '.join(PARTS)}")
    for name, program in BESIDE.items():
        if name == "jeton" or not shutil.which(program):
            parser.error(f"--beside {name}: needs a name of its own, `=` and the path of a program")
    for part in OPTIONS.parts or PARTS:
        report = Report(part)
        PARTS[part](report)
        if part not in ONLY_PRINTED:
            write(report.parts)


if __name__ == "__main__":
    main()
