"""An OpenVPN server, jeton beside it, and real clients, with their own directory, network and processes.

Sites share nothing but the PKI that they copy, so `each` runs them in threads, and all use the same
ports. They need root.

    with Site() as site:
        site.add("client-config-dir ccd")
        site.start_vpn()
        site.init("--issue")
        site.serve()
        assert site.connects(site.download("mira"))
"""

import atexit
import ctypes
import functools
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Self

import vpn
from clocks import shifted
from processes import ENVIRONMENT, JETON, TIMEOUT_S, must, run, wait_until

Word = str | int | Path
Done = subprocess.CompletedProcess[str]

URL = "https://127.0.0.1:21443"
UP = "Initialization Sequence Completed"

# A server passes the kernel's IPv6 router solicitations on to its clients. A client whose device is
# down cannot write that packet, and reads nothing more from the server, not even a request to stop.
NO_SOLICITATIONS = "sysctl --quiet --ignore net.ipv6.conf.default.router_solicitations=0"

SERVER = """\
port 21194
proto udp
dev tun
topology subnet
server 10.77.0.0 255.255.255.0
ca ca.crt
cert gateway.crt
key gateway.key
dh none
tls-crypt tc.key
crl-verify crl.pem
keepalive 10 120
user nobody
persist-key
persist-tun
verb 3
"""

TEMPLATE = """\
client
dev tun
proto udp
remote 127.0.0.1 21194
nobind
remote-cert-tls server
verb 3
"""

# Sites mostly wait, for silence among other things.
THREADS = int(os.environ.get("SITES", "12"))


def easy_rsa(pki: Path, *words: Word, days_ago: int = 0) -> None:
    variables = {"PKI": str(pki), "BATCH": "1", "ALGO": "ec", "CURVE": "prime256v1"}
    environment = ENVIRONMENT | {f"EASYRSA_{name}": value for name, value in variables.items()}
    clock = shifted(f"{-days_ago:+}d") if days_ago else []
    must([*clock, "/usr/share/easy-rsa/easyrsa", *map(str, words)], env=environment, cwd=pki.parent)


@functools.cache
def shared_server() -> Path:
    """Makes the directory of a server as installers leave it, with the users mira and noor."""
    directory = Path(tempfile.mkdtemp(prefix="jeton-e2e-pki-"))
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    pki = directory / "easy-rsa" / "pki"
    pki.parent.mkdir()
    easy_rsa(pki, "init-pki")
    easy_rsa(pki, "build-ca", "nopass")
    easy_rsa(pki, "build-server-full", "gateway", "nopass")
    for user in "mira", "noor":
        easy_rsa(pki, "build-client-full", user, "nopass")
    easy_rsa(pki, "--days=3650", "gen-crl")
    for name in "ca.crt", "crl.pem", "issued/gateway.crt", "private/gateway.key":
        shutil.copy(pki / name, directory)
    must(["openvpn", "--genkey", "secret", directory / "tc.key"])
    (directory / "server.conf").write_text(SERVER)
    (directory / "client-common.txt").write_text(TEMPLATE)
    (directory / "crl.pem").chmod(0o644)
    directory.chmod(0o755)
    return directory


def set_namespace(path: str) -> None:
    with open(path) as namespace:
        assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0, path


@contextmanager
def children_beside(pid: int) -> Iterator[None]:
    """Starts this thread's children in the process namespace of `pid`. `nsenter --pid` would stay as
    their parent, and get the signals that a test sends them."""
    set_namespace(f"/proc/{pid}/ns/pid")
    try:
        yield
    finally:
        set_namespace("/proc/self/ns/pid")


class Process:
    """A program in the background, and its log."""

    def __init__(self, command: list[Word], log: Path) -> None:
        self.path = log
        with log.open("wb") as out:
            self.process = subprocess.Popen(
                [*map(str, command)],
                env=ENVIRONMENT,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=out,
                start_new_session=True,
            )

    @property
    def log(self) -> str:
        return self.path.read_text(errors="replace")

    @property
    def pid_in_site(self) -> int:
        """The ID by which the site's commands know this process."""
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.findall(r"(?m)^NSpid:.*\s(\d+)$", status)[0])

    @property
    def has_exited(self) -> bool:
        return self.process.poll() is not None

    def logs(self, pattern: str) -> bool:
        """Waits until the log matches, or the program exits. Returns whether it matches."""
        wait_until(f"{pattern} in {self.path}", lambda: self.has_exited or self.has_logged(pattern))
        return self.has_logged(pattern)

    def has_logged(self, pattern: str) -> bool:
        return bool(re.search(pattern, self.log))

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(TIMEOUT_S)

    def kill(self) -> None:
        """Kills what it has started, too."""
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait(TIMEOUT_S)


class Site:
    """`vpn` is the directory of the server, `pki` its PKI, and `config` the file that `init` writes.
    Names of files are relative to `vpn`."""

    def __init__(self) -> None:
        self.stack = ExitStack()
        self.numbers = itertools.count(1)
        self.dir = Path(self.stack.enter_context(tempfile.TemporaryDirectory(prefix="jeton-e2e-")))
        self.dir.chmod(0o755)
        self.vpn = self.dir / "openvpn" / "server"
        self.pki = self.vpn / "easy-rsa" / "pki"
        self.config = self.dir / "node" / "jeton.toml"
        self.program: Word = JETON
        self.servers: dict[str, Process] = {}
        shutil.copytree(shared_server(), self.vpn)
        self.pid = self.start_first_process()
        self.inside = [*self.prefix_for(self.pid), "--pid"]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if error:
            for log in sorted(self.dir.glob("*.log")):
                lines = log.read_text(errors="replace").splitlines()[-6:]
                error.add_note("\n".join([f"last lines of {log.name}:", *lines]))
        self.stack.close()

    def start_first_process(self) -> int:
        """Creates the site's namespaces, so that jeton inspects no other site's OpenVPN."""
        steps = [
            "ip link set lo up",
            # The second directory is the default place of the gate's rules.
            "mount -t tmpfs none /var/cache && mkdir /var/cache/jeton",
            NO_SOLICITATIONS,
            "echo made",
            # The kernel reaps the orphans of a process that ignores this signal.
            "exec env --ignore-signal=CHLD sleep infinity",
        ]
        unshare = ["unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc"]
        parent = self.background("site", [*unshare, "sh", "-c", " && ".join(steps)])
        assert parent.logs("made"), parent.log
        return int(run(["pgrep", "--parent", str(parent.process.pid)]).stdout)

    def prefix_for(self, pid: int) -> list[Word]:
        return ["nsenter", "--target", pid, "--net", "--mount", f"--wd={self.dir}"]

    def namespace(self, setup: str = "true") -> tuple[int, list[Word]]:
        """Makes a further network and mounts. Returns the ID of their process in the site, and the
        prefix of commands there."""
        script = f"ip link set lo up && {setup} && echo made && exec sleep infinity"
        with children_beside(self.pid):
            holder = self.background("namespace", ["unshare", "--net", "--mount", "sh", "-c", script])
        assert holder.logs("made"), holder.log
        return holder.pid_in_site, self.prefix_for(holder.process.pid)

    def background(self, name: str, command: list[Word]) -> Process:
        process = Process(command, self.dir / f"{next(self.numbers):02}-{name}.log")
        self.stack.callback(process.kill)
        return process

    def start(self, name: str, *command: Word) -> Process:
        """Starts a program in the site's network, until the site ends."""
        nsenter, *options = self.inside
        with children_beside(self.pid):
            return self.background(name, [nsenter, "--no-fork", *options, *command])

    def run(self, *command: Word) -> Done:
        done: Done = run([*map(str, [*self.inside, *command])])
        return done

    def write(self, name: Word, text: str, mode: int = 0o644) -> Path:
        path = self.vpn / str(name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(mode)
        return path

    def add(self, *lines: str, to: Word = "server.conf") -> None:
        with (self.vpn / str(to)).open("a") as file:
            file.writelines(f"{line}\n" for line in lines)

    def edit(self, pattern: str, new: str, of: Word = "server.conf") -> None:
        """Replaces each whole line that begins with `pattern`. There must be one."""
        path = self.vpn / str(of)
        text, count = re.subn(f"(?m)^{pattern}.*$", lambda _: new, path.read_text())
        assert count, f"{path} has no line {pattern}"
        path.write_text(text)

    def easy_rsa(self, *words: Word, days_ago: int = 0) -> None:
        easy_rsa(self.pki, *words, days_ago=days_ago)

    def copy(self, *names: str) -> None:
        """Copies files of the PKI beside the configuration, as installers do."""
        for name in names:
            copy = Path(shutil.copy(self.pki / name, self.vpn))
            copy.chmod(0o600 if copy.suffix == ".key" else 0o644)

    def expire_crl(self) -> None:
        """Gives the server a CRL that has expired. It has to be the PKI's latest CRL, or jeton would
        restore the previous one."""
        settings = f"[brief]\ndatabase = {self.pki}/index.txt\ndefault_md = sha256\n"
        ca = ["openssl", "ca", "-config", str(self.write(self.dir / "brief.cnf", settings))]
        ca += ["-name", "brief", "-cert", f"{self.pki}/ca.crt", "-keyfile", f"{self.pki}/private/ca.key"]
        must([*ca, "-gencrl", "-crlsec", "1", "-out", self.pki / "crl.pem"])
        expiry = time.time() + 1
        wait_until("the expiry of the CRL", lambda: time.time() > expiry)
        self.copy("crl.pem")

    def use_tls_crypt_v2(self, with_gate: bool = True) -> None:
        must(["openvpn", "--genkey", "tls-crypt-v2-server", self.vpn / "v2.key"])
        self.edit("tls-crypt ", "tls-crypt-v2 v2.key")
        if with_gate:
            self.add("script-security 2", f'tls-crypt-v2-verify "{self.public_program()} gate"')

    def public_program(self) -> Path:
        """Returns a path of jeton that every user can run in the site."""
        path = self.dir / "jeton"
        if not path.exists():
            path.touch()
            assert self.run("mount", "--bind", JETON, path).returncode == 0
        return path

    def by_hand(self, user: str, template: str = TEMPLATE) -> Path:
        """Returns the profile that an installer would write."""
        files = {
            "ca": self.pki / "ca.crt",
            "cert": self.pki / f"issued/{user}.crt",
            "key": self.pki / f"private/{user}.key",
            "tls-crypt": self.vpn / "tc.key",
        }
        for name, file in files.items():
            _, begin, rest = file.read_text().partition("-----BEGIN")
            template += f"<{name}>\n{begin}{rest}</{name}>\n"
        return self.write(self.dir / f"{user}-{next(self.numbers)}.ovpn", template, 0o600)

    def start_vpn(self, name: str = "server") -> Process:
        """Starts or restarts the server of `name`.conf, as its systemd unit does."""
        if name in self.servers:
            self.servers[name].kill()
        server = self.start(name, "openvpn", "--cd", self.vpn, "--config", f"{name}.conf")
        assert server.logs(UP), server.log
        self.servers[name] = server
        return server

    def try_init(self, *options: Word) -> Done:
        """Runs `jeton init`; for the directory of the server, unless `options` name another."""
        server = [] if "--openvpn" in options else ["--openvpn", self.vpn]
        place = ["--dir", self.config.parent, "--public-url", URL]
        return self.run(self.program, "init", *place, *server, *options)

    def init(self, *options: Word) -> str:
        """Returns all that `jeton init` says. It must succeed."""
        return said(self.try_init(*options), 0)

    def jeton(self, *words: Word) -> Done:
        return self.run(self.program, *words, "--config", self.config)

    def serve(self, *under: Word) -> Process:
        """Starts the node, by the command `under` if there is one, and waits until it is ready."""
        self.node = self.start("node", *under, self.program, "serve", "--config", self.config)
        assert self.node.logs("ledger ready"), self.node.log
        wait_until("the node", lambda: self.node.has_exited or self.get(f"{URL}/readyz") == 200)
        assert not self.node.has_exited, self.node.log
        return self.node

    def assign_as_named(self) -> None:
        """Gives the certificates of the PKI their owners, without which no block says `out`."""
        said(self.jeton("device", "assign", "--as-named", "--yes", "--wait", 0), 0)

    def get(self, url: str, *options: Word, to: Word = os.devnull) -> int:
        """Returns the status of a request by curl, or 0."""
        curl = ["curl", "--noproxy", "*", "-sk", "-m", TIMEOUT_S, "-w", "%{http_code}"]
        return int(self.run(*curl, "-o", to, *options, url).stdout)

    def mint(self, user: str, *options: Word) -> str:
        """Returns a link that downloads, without asking whether it would."""
        done = self.jeton("mint", "--user", user, "--unchecked", "--format", "json", *options)
        said(done, 0)
        return f"{URL}/rest/GetProfileViaToken?token={json.loads(done.stdout)['token']}"

    def download(self, user: str, *options: Word) -> Path:
        """Mints a link and returns the profile that it gives."""
        path = self.dir / f"{user}-{next(self.numbers)}.ovpn"
        status = self.get(self.mint(user, *options), to=path)
        assert status == 200, f"{status}: {path.read_text()}{said(self.jeton('config', 'check'))}"
        return path

    def dial(self, profile: Path, *options: Word, wait_s: int = 20) -> "Tunnel":
        """Starts a client, which stays connected. It gives up after `wait_s` of silence."""
        return Tunnel(self, profile, options, wait_s)

    def connects(self, profile: Path, *options: Word, wait_s: int = 20) -> bool:
        """Returns `True` if the real client connects, and a ping passes through its tunnel."""
        tunnel = self.dial(profile, *options, wait_s=wait_s)
        is_working = tunnel.is_up and tunnel.passes_ping(wait_s)
        tunnel.client.kill()
        return is_working

    def doctor(self, *words: Word) -> "Diagnosis":
        return Diagnosis(self.jeton("doctor", "--format", "json", *words))


class Tunnel:
    """A client. Its device is moved to a network of its own, from which only the tunnel leads to
    the server. So it cannot reconnect: that needs a new `Tunnel`."""

    def __init__(self, site: Site, profile: Path, options: tuple[Word, ...], wait_s: int) -> None:
        self.site = site
        once = ["--tls-exit", "--connect-retry-max", 1, "--resolv-retry", 0]
        patience = ["--hand-window", wait_s, "--server-poll-timeout", wait_s]
        quiet = ["--ifconfig-noexec", "--route-noexec", "--disable-dco", "--verb", 3]
        command = ["openvpn", "--config", profile, *once, *patience, *quiet, *options]
        self.client = site.start("client", *command)
        self.is_up = self.client.logs(UP)
        pushed = re.search(r"[,']ifconfig ([0-9.]+)", self.client.log)
        self.address = pushed[1] if pushed else ""

    @functools.cached_property
    def ping(self) -> list[Word]:
        """The command that pings the server through the tunnel."""
        device = re.findall(r"TUN/TAP device (\S+) opened", self.client.log)[-1]
        pid, inside = self.site.namespace()
        said(self.site.run("ip", "link", "set", device, "netns", pid), 0)
        setup = f"ip address add {self.address}/24 dev {device} && ip link set {device} up"
        must([*map(str, inside), "sh", "-c", setup])
        return [*inside, "ping", "-n", self.address.rpartition(".")[0] + ".1"]

    def passes_ping(self, wait_s: int = 20) -> bool:
        return bool(run([*map(str, [*self.ping, "-c1", "-i0.1", "-w", wait_s])]).returncode == 0)

    def keep_pinging(self) -> Process:
        """Pings 50 times a second. The log has a line with `icmp_seq=N` for each answer."""
        pings = self.site.background("ping", [*self.ping, "-i0.02"])
        assert pings.logs("icmp_seq="), pings.log
        return pings


class Diagnosis:
    """What `jeton doctor` found."""

    def __init__(self, done: Done) -> None:
        assert done.stdout, done.stderr
        self.checks: list[dict[str, Any]] = json.loads(done.stdout)["checks"]
        self.has_fault = any(check["result"] == "fault" for check in self.checks)
        assert done.returncode == int(self.has_fault), done

    def results(self, name: str) -> list[str]:
        return [check["result"] for check in self.checks if check["name"] == name]

    def __str__(self) -> str:
        return "\n".join(" | ".join(map(str, check.values())) for check in self.checks)


def said(done: Done, code: int | None = None) -> str:
    """Returns all output of a command, which must have exited with `code` if there is one."""
    text = done.stdout + done.stderr
    assert code in (None, done.returncode), f"exit code {done.returncode}:\n{text}"
    return text


def each(case: unittest.TestCase, stories: Mapping[str, Callable[[Site], object]]) -> None:
    """Runs each function with a site of its own, as a subtest. The variable ONLY is a pattern that
    selects some by name."""
    vpn.require_tunnel()
    shared_server()

    def with_site(story: Callable[[Site], object]) -> None:
        with Site() as site:
            story(site)

    names = [name for name in stories if re.search(os.environ.get("ONLY", ""), name)]
    with ThreadPoolExecutor(THREADS) as pool:
        running = {name: pool.submit(with_site, stories[name]) for name in names}
    for name, result in running.items():
        with case.subTest(name):
            result.result()
