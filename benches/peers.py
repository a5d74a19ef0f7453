"""The contenders of `make bench`, and their load.

* jeton: one node, or three;
* the signed links of nginx (`secure_link`), which it does not count;
* `benches/peers`: the download node that people would write, which verifies the same links and
  counts them in Redis (`appendfsync always`) or in PostgreSQL, or does less;
* three nodes of etcd, which only count;
* the server of cfssl and the script easy-rsa, which only make a key and a certificate.

All have the same kind of certificate, and choose among the key exchanges that browsers offer first.
The load is made on the same processors.
"""

import base64
import collections
import hashlib
import itertools
import json
import os
import re
import resource
import shutil
import subprocess
import tempfile
import time
from contextlib import contextmanager, suppress
from pathlib import Path

from cluster import start_three_voters
from fixtures import World, easy_rsa_source, vpn_directory
from processes import ENVIRONMENT, LOOPBACK, free_port, must, run, wait_until
from user_jobs import NAME, process_seconds
from users import issuing_sections, write_users
from web import REST

QUIET = ("--log-level", "warn")
SECRET = "a secret that nginx and the minter share"
# The users of links: a new one each time, or always the same where only the ledger is measured.
NEW_USERS, ONE_USER = map(NAME.format, itertools.count()), itertools.repeat("alice")

NGINX = """
daemon off;
worker_processes auto;
error_log {dir}/error.log;
pid {dir}/pid;
events {{ worker_connections 1024; }}
http {{
    access_log off;
    keepalive_requests 1000000000;
    types {{ application/x-openvpn-profile ovpn; }}
    limit_req_zone $binary_remote_addr zone=requests:1m rate=1000000r/s;
    limit_conn_zone $binary_remote_addr zone=connections:1m;
    server {{
        listen 127.0.0.1:{port} ssl;
        ssl_certificate {certificate};
        ssl_certificate_key {key};
        ssl_protocols TLSv1.3;
        location / {{
            secure_link $arg_md5,$arg_expires;
            secure_link_md5 "$secure_link_expires$uri {secret}";
            if ($secure_link = "") {{ return 403; }}
            if ($secure_link = "0") {{ return 410; }}
            add_header Cache-Control no-store;
            add_header Content-Disposition 'attachment; filename="alice.ovpn"';
            root {dir};
            {guards}
        }}
    }}
}}
"""

# What jeton does for each request, and nginx can do as well. No client reaches the limits.
NGINX_GUARDS = """
limit_req zone=requests burst=1000000 nodelay;
limit_conn connections 10000;
add_header Content-Security-Policy "default-src 'none'; frame-ancestors 'none'";
add_header Referrer-Policy no-referrer;
add_header X-Content-Type-Options nosniff;
"""

# What cfssl signs, and the request for it: as jeton, a key on P-256 and a certificate for a client.
CFSSL_POLICY = {"signing": {"default": {"expiry": "19800h", "usages": ["signing", "client auth"]}}}
CFSSL_PATH = "/api/v1/cfssl/newcert"
CFSSL_REQUEST = json.dumps({"request": {"CN": "alice", "key": {"algo": "ecdsa", "size": 256}}})

# The processes of a server, the port and the certificate of each of its nodes, and a function that
# returns up to so many paths of links. Its clients run with the command prefix.
Server = collections.namedtuple("Server", "pids nodes links command_prefix", defaults=[()])

# Processor time of a download in microseconds, downloads per second, latencies in milliseconds,
# the number of downloads, and the key exchange.
Run = collections.namedtuple("Run", "cost rate median p99 count exchange", defaults=["none"])


def thread_seconds(pids):
    """Returns the processor time of each thread of these processes and of their children, by its
    id and name."""
    times = collections.Counter()
    for pid in pids:
        for task in Path(f"/proc/{pid}/task").glob("*"):
            # A thread may end at any time.
            with suppress(FileNotFoundError, ProcessLookupError):
                nanoseconds = int((task / "schedstat").read_text().split()[0])
                times[task.name, (task / "comm").read_text().strip()] = nanoseconds / 1e9
                times += thread_seconds((task / "children").read_text().split())
    return times


def minted(world, count, uses=1, users=ONE_USER):
    """Returns the paths of new links."""
    options = f"--csv - --unchecked --uses {uses} --expires 1d --format url".split()
    table = "\n".join(["user", *itertools.islice(users, count), ""])
    urls = world.must("mint", *options, input=table, timeout=None)
    return [f"{REST}?token={url.partition('token=')[2]}" for url in urls.splitlines()]


def node_of(world, port=None):
    return str(port or world.port), world.dir / "tls" / "cert.pem"


def counting(worlds, users=ONE_USER):
    """Returns running nodes of jeton as a server of links that are good for one use."""
    pids = [world.node.pid for world in worlds]
    return Server(pids, [*map(node_of, worlds)], lambda count: minted(worlds[0], count, users=users))


def is_idle(pid):
    """Returns `True` if a process uses less than 3% of a CPU during the next two seconds."""
    before = process_seconds(pid)
    time.sleep(2)
    return process_seconds(pid) - before < 0.06


@contextmanager
def running(command, **options):
    """Runs a server. Yields its process."""
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, **options) as process:
        try:
            yield process
        finally:
            process.terminate()


class Contenders:
    """Starts servers, loads them with `program` (benches/peers), and stops them at the end."""

    def __init__(self, stack, program):
        self.stack, self.program = stack, program
        self.world = stack.enter_context(World())
        self.world.serve(*QUIET)
        self.unlimited = minted(self.world, 1, "unlimited")
        self.profile = self.world.get(self.unlimited[0]).body
        (self.world.dir / "profile.ovpn").write_bytes(self.profile)

    def download(self, server, clients, keeps, count, seconds):
        """Has clients download until the links or the time are used up. Returns the `Run`."""
        links, nodes, commands = server.links(count), len(server.nodes), []
        for number, node in enumerate(server.nodes):
            file = self.world.dir / f"links-{number}"
            file.write_text("\n".join(links[number::nodes]))
            options = [str(max(1, clients // nodes)), str(seconds), "kept" if keeps else "new"]
            commands.append([*server.command_prefix, self.program, "load", *node, file, *options])
        before = thread_seconds(server.pids)
        loads = [subprocess.Popen(one, stdout=subprocess.PIPE, text=True) for one in commands]
        results = [load.communicate()[0].split() for load in loads]
        used = (thread_seconds(server.pids) - before).total()
        assert not any(load.returncode for load in loads), f"a download has failed: {server}"
        counts, times, medians, p99s = zip(*(map(float, one[:-1]) for one in results))
        done = sum(counts)
        return Run(used / done * 1e6, done / max(times), max(medians), max(p99s), done, results[0][-1])

    def count_in_etcd(self, addresses, clients):
        """Has clients count uses in etcd, and returns the `Run`."""
        rate = float(must([self.program, "etcd", str(clients), "1", *addresses]))
        return Run(None, rate, None, None, None)

    def handshake(self):
        """Returns the microseconds of a handshake of rustls, without a network."""
        return float(must([self.program, "handshakes", self.world.dir]))

    def directory(self):
        path = Path(tempfile.mkdtemp(prefix="jeton-peer-"))
        self.stack.callback(shutil.rmtree, path)
        path.chmod(0o755)
        return path

    def start(self, command, **options):
        return self.stack.enter_context(running(command, **options)).pid

    def jeton(self):
        return counting([self.world])

    def stored(self, count, program=None):
        """Starts a node of jeton with a PKI of `count` users, who get links in turn."""
        root = self.directory()
        write_users(root, count)
        world = self.stack.enter_context(World(easy_rsa_source(root), program=program))
        node = world.serve(*QUIET)
        wait_until("the node to check all profiles", lambda: is_idle(node.pid), timeout_s=600)
        return counting([world], itertools.cycle(map(NAME.format, range(count))))

    def issuing_world(self, program=None, host=LOOPBACK):
        """Returns a stopped node of jeton that issues a certificate for each device."""
        root = shutil.copytree(vpn_directory(), self.directory() / "vpn")
        return World(issuing_sections(root, has_server=False), host, program=program)

    def issuing(self, program=None):
        """Starts such a node. Each of its links is for a new user."""
        world = self.stack.enter_context(self.issuing_world(program))
        world.serve(*QUIET)
        return counting([world], NEW_USERS)

    def cfssl(self):
        """Starts the server of cfssl, without a database and without authentication."""
        port, pki, tls = free_port(), vpn_directory() / "pki", self.world.dir / "tls"
        policy = self.directory() / "policy.json"
        policy.write_text(json.dumps(CFSSL_POLICY))
        command = ["cfssl", "serve", "-address", "127.0.0.1", "-port", str(port), "-loglevel", "3"]
        command += ["-ca", pki / "ca.crt", "-ca-key", pki / "private/ca.key", "-config", policy]
        command += ["-tls-cert", tls / "cert.pem", "-tls-key", tls / "key.pem"]
        pid = self.start(command, stderr=subprocess.DEVNULL)
        fetch = ["curl", "-sk", "-d", CFSSL_REQUEST, f"https://127.0.0.1:{port}{CFSSL_PATH}"]
        parts = "BEGIN CERTIFICATE-", "PRIVATE KEY-"
        wait_until("a key and a certificate", lambda: all(one in run(fetch).stdout for one in parts))
        return Server([pid], [node_of(self.world, port)], lambda _: [f"{CFSSL_PATH}\t{CFSSL_REQUEST}"])

    def issue_with_easy_rsa(self, count):
        """Has easy-rsa make `count` keys and certificates in a new copy of the PKI. Returns the `Run`."""
        pki = shutil.copytree(vpn_directory() / "pki", self.directory() / "pki")
        variables = {"PKI": str(pki), "BATCH": "1", "ALGO": "ec", "CURVE": "prime256v1"}
        environment = ENVIRONMENT | {f"EASYRSA_{name}": value for name, value in variables.items()}
        used = lambda: sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        before = used()
        for number in range(count):
            command = ["/usr/share/easy-rsa/easyrsa", "build-client-full", f"new{number}", "nopass"]
            must(command, env=environment, cwd=pki.parent)
        return Run((used() - before) / count * 1e6, None, None, None, count)

    def other_build(self, program, users):
        """Starts a node of another build of jeton. Returns it with counted links, and with an
        unlimited one."""
        world = self.stack.enter_context(World(program=program))
        world.serve(*QUIET)
        server, unlimited = counting([world]), minted(world, 1, "unlimited")
        return self.stored(users, program), server._replace(links=lambda _: unlimited)

    def hot(self, server):
        """Returns the server with one unlimited link for all downloads."""
        return server._replace(links=lambda _: self.unlimited)

    def nginx(self, guards=""):
        """Starts nginx, which serves the profile for signed links."""
        directory, port, tls = self.directory(), free_port(), self.world.dir / "tls"
        (directory / "alice.ovpn").write_bytes(self.profile)
        names = {"certificate": tls / "cert.pem", "key": tls / "key.pem", "secret": SECRET}
        configuration = directory / "nginx.conf"
        configuration.write_text(NGINX.format(dir=directory, port=port, guards=guards, **names))
        pid = self.start(["nginx", "-c", configuration])
        expires = int(time.time()) + 86_400
        digest = hashlib.md5(f"{expires}/alice.ovpn {SECRET}".encode()).digest()
        signature = base64.urlsafe_b64encode(digest).decode().rstrip("=")
        link = f"/alice.ovpn?md5={signature}&expires={expires}"
        return self.ready(Server([pid], [node_of(self.world, port)], lambda _: [link]))

    def ready(self, server):
        """Waits until a server delivers the profile."""
        ((port, _),) = server.nodes
        url = f"https://127.0.0.1:{port}{server.links(1)[0]}"
        fetch = ["curl", "-sk", url]
        # Each download may have a name of its own.
        unnamed = lambda text: re.sub(r"\A# jeton download \S{32}\n", "", text)
        is_delivered = lambda: unnamed(run(fetch).stdout) == unnamed(self.profile.decode())
        wait_until(f"the profile at port {port}", is_delivered)
        return server

    def peer(self, check, databases=(), environment=()):
        """Starts the server of benches/peers."""
        port = free_port()
        command = [self.program, "serve", check, str(port), self.world.dir]
        pid = self.start(command, env={**os.environ, **dict(environment)})
        return self.ready(Server([pid, *databases], [node_of(self.world, port)], self.jeton().links))

    def redis(self):
        port = free_port()
        command = f"redis-server --port {port} --appendonly yes --appendfsync always"
        options = ["--save", "", "--dir", self.directory(), "--loglevel", "warning"]
        pid = self.start([*command.split(), *options])
        ping = ["redis-cli", "-p", str(port), "ping"]
        wait_until("redis", lambda: run(ping).stdout == "PONG\n")
        return self.peer("redis", [pid], {"REDIS_URL": f"redis://127.0.0.1:{port}"})

    def postgres(self):
        directory = self.directory()
        programs = Path(must(["pg_config", "--bindir"]).strip())
        shutil.chown(directory, "postgres")
        as_user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
        must([*as_user, programs / "initdb", "-D", directory / "data", "-A", "trust"], cwd="/")
        command = [*as_user, programs / "postgres", "-D", directory / "data", "-k", directory]
        options = {"cwd": "/", "stderr": subprocess.DEVNULL}
        pid = self.start([*command, "-c", "listen_addresses="], **options)
        select = ["psql", "-h", directory, "-U", "postgres", "-c", "SELECT 1"]
        wait_until("postgres", lambda: run(select).returncode == 0)
        return self.peer("postgres", [pid], {"PGHOST": str(directory)})

    def three_nodes(self):
        """Starts three nodes of jeton with a ledger of their own."""
        return counting(start_three_voters(self.stack, *QUIET))

    def etcd(self):
        """Starts three nodes of etcd. Returns their addresses."""
        peers = {name: f"http://127.0.0.1:{free_port()}" for name in "abc"}
        cluster = ",".join(f"{name}={url}" for name, url in peers.items())
        clients = []
        for name, peer in peers.items():
            client = f"http://127.0.0.1:{free_port()}"
            options = f"--name {name} --initial-cluster {cluster} --log-level error"
            for kind, url in ("client", client), ("peer", peer):
                initial = "initial-" if kind == "peer" else ""
                options += f" --listen-{kind}-urls {url} --{initial}advertise-{kind}-urls {url}"
            command = ["etcd", *options.split(), "--data-dir", self.directory() / "data"]
            self.start(command, stderr=subprocess.DEVNULL)
            clients.append(client)
        health = ["curl", "-s", f"{clients[0]}/health"]
        wait_until("etcd", lambda: '"true"' in run(health).stdout)
        return clients
