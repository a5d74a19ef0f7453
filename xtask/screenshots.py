"""Takes the pictures in docs/images from a running node: screenshots.py PROGRAM

The node has a throwaway PKI in a temporary directory. It and its OpenVPN server listen on loopback
only, and create no network device.
"""

import argparse
import csv
import json
import os
import signal
import socket
import ssl
import subprocess
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

from PIL import Image

from accounts import Visitor, add_sign_in
from scripted_provider import ScriptedProvider, account
from web import REST, Response, request

ROOT = Path(__file__).resolve().parents[1]
IMAGES = ROOT / "docs" / "images"
SCENARIO = ROOT / "tests" / "e2e" / "browser" / "manual.mjs"
HOST = "vpn.example.com"
PUBLIC_URL = f"https://{HOST}"
START_S = 60
COLORS = 128
USERS = 300
FIRST_NAMES = ["anna", "ben", "carla", "david", "elif", "femi", "greta", "hugo", "ines", "jonas"]
FIRST_NAMES += ["kenji", "lena", "mateo", "nadia", "omar"]
LAST_NAMES = ["adler", "bauer", "costa", "diaz", "evans", "fischer", "garcia", "haddad", "ito"]
LAST_NAMES += ["jensen", "kaya", "lopez", "meyer", "novak", "okafor", "petrov", "rossi", "silva"]
LAST_NAMES += ["tanaka", "weber"]
NO_DEVICE = ["--dev", "null", "--dev-type", "tun", "--ifconfig-noexec", "--route-noexec"]
PHONE = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Safari/604.1"
LAPTOP = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) Firefox/140.0"


def free_address() -> str:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{probe.getsockname()[1]}"


def wait_until(what: str, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + START_S
    while time.monotonic() < deadline:
        with suppress(ChildProcessError):
            if is_done():
                return
        time.sleep(0.2)
    raise TimeoutError(what)


class Node:
    """A node that gives each device a certificate, as the guide sets it up."""

    def __init__(self, program: Path, directory: Path, processes: ExitStack) -> None:
        self.program, self.directory = program, directory
        self.processes = processes
        self.public, self.admin = free_address(), free_address()
        self.environment = {"PATH": os.environ["PATH"] + ":/usr/sbin", "TZ": "UTC"}
        self.run("init", "--demo", "--dir", "vpn")
        self.start_vpn_server()

        server = ["--openvpn", "vpn/openvpn/server.conf", "--issue"]
        self.run("init", "--dir", "node", *server, "--public-url", PUBLIC_URL)
        self.certify_links()
        self.environment |= {
            "JETON_CONFIG": str(directory / "node" / "jeton.toml"),
            "JETON_PUBLIC_LISTEN": self.public,
            "JETON_ADMIN_LISTEN": self.admin,
            "JETON_ADMIN_SIGNING_KEY": str(next(directory.glob("node/keys/signing/profile-*"))),
            # `setup` writes this lifetime, whereas `init` leaves the default.
            "JETON_PROFILES_CERTIFICATE_DAYS": "3650",
            "JETON_OPENVPN_PROBE": "false",
            "JETON_LOG_LEVEL": "error",
        }

    def start(self, *command: str | Path, directory: str = ".") -> subprocess.Popen[bytes]:
        """Starts a program that runs until the pictures are taken."""
        process = subprocess.Popen(
            command, cwd=self.directory / directory, env=self.environment, stdout=subprocess.DEVNULL
        )
        self.processes.enter_context(process)
        self.processes.callback(process.terminate)
        return process

    def certify_links(self) -> None:
        """Has a throwaway CA sign the certificate of the links. A self-signed one is a problem."""
        ca = "-subj /CN=CA -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem"
        ca += " -addext keyUsage=keyCertSign"
        links = f"-subj /CN={HOST} -key node/tls/key.pem -out node/tls/cert.pem"
        links += " -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:false"
        links += f" -addext subjectAltName=DNS:{HOST}"
        for options in (ca, links):
            command = ["openssl", "req", "-x509", "-days", "90", *options.split()]
            subprocess.run(command, cwd=self.directory, check=True, capture_output=True)

    def start_vpn_server(self) -> None:
        port = free_address().partition(":")[2]
        files = self.directory / "vpn" / "openvpn"
        management = f"management {files}/management unix\n"
        for name, added in (("server.conf", management), ("client-template.txt", "")):
            file = files / name
            file.write_text(file.read_text().replace("1194", port) + added)
        self.start("openvpn", "--config", "server.conf", *NO_DEVICE, directory="vpn/openvpn")

    def run(self, *arguments: str) -> str:
        done = subprocess.run(
            [self.program, *arguments],
            cwd=self.directory,
            env=self.environment,
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            raise ChildProcessError(f"jeton {arguments[0]}: {done.stderr}")
        return done.stdout.strip()

    def mint(self, user: str, note: str, uses: int = 1) -> str:
        """Returns the token of a recorded link."""
        options = ["--user", user, "--uses", str(uses), "--expires", "7d", "--note", note]
        token: str = json.loads(self.run("mint", *options, "--record", "--format", "json"))["token"]
        return token

    def send(self, message: bytes) -> Response:
        """Sends a request to the public listener."""
        context = ssl.create_default_context(cafile=self.directory / "ca.pem")
        context.check_hostname = False
        host, _, port = self.public.partition(":")
        with context.wrap_socket(socket.create_connection((host, int(port)), START_S)) as tls:
            tls.sendall(message)
            answer: Response = Response.read(tls)
        return answer

    def download(self, token: str, agent: str) -> bytes:
        answer = self.send(request(f"{REST}?token={token}", headers=[f"User-Agent: {agent}"]))
        if not answer.is_profile:
            raise ChildProcessError(f"jeton refuses a download: {answer}")
        return bytes(answer.body)

    def connect(self, user: str, note: str, agent: str) -> None:
        """Gives the user a device, and connects it."""
        profile = self.directory / f"{user}.ovpn"
        profile.write_bytes(self.download(self.mint(user, note), agent))
        self.start("openvpn", "--config", profile, *NO_DEVICE)

        def is_connected() -> bool:
            users = json.loads(self.run("user", "list", "--format", "json"))
            return any(one["user"] == user and one["connected"] for one in users)

        wait_until(f"{user} connects", is_connected)


def add_company(node: Node) -> None:
    """Invites people until there are USERS. Three of four download a profile."""
    known = len(json.loads(node.run("user", "list", "--format", "json")))
    names = [f"{first}.{last}" for last in LAST_NAMES for first in FIRST_NAMES][: USERS - known]
    (node.directory / "staff.csv").write_text("\n".join(["user", *names, ""]))
    links = node.run("mint", "--csv", "staff.csv", "--expires", "7d", "--record", "--format", "csv")
    for number, link in enumerate(csv.DictReader(links.splitlines())):
        if number % 4:
            node.download(link["token"], PHONE if number % 2 else LAPTOP)


def photograph(node: Node) -> None:
    """Gives the node some users, and has Chromium write PNG files into its directory."""
    node.run("device", "assign", "--as-named", "--yes")
    node.run("mint", "--user", "cleo", "--expires", "5s", "--record")
    token = node.mint("alice", "phone", uses=3)
    node.download(token, PHONE)
    node.run("user", "set", "dave", "--email", "dave@example.com")
    node.run("user", "set", "erin", "--until", "90d")
    node.download(node.mint("dave", "work phone"), PHONE)
    node.connect("dave", "laptop", LAPTOP)
    node.connect("erin", "project laptop", LAPTOP)
    node.mint("farid", "new laptop")
    node.mint("grace", "tablet")
    links_of_cleo = ["list", "--state", "all", "--user", "cleo"]
    wait_until("a link expires", lambda: "expired" in node.run(*links_of_cleo))
    users = ["--user", "alice", "--user", "bob"]
    node.run("mint", *users, "--expires", "7d", "--offline", "--sheet", "sheet.html")
    admin = node.run("admin-link", "--user", "olga", "--format", "token")
    options = {
        "shareUrl": f"https://{node.public}/t/{token}",
        "adminUrl": f"http://{node.admin}",
        "link": f"http://{node.admin}/sign-in#{admin}",
        "sheet": (node.directory / "sheet.html").as_uri(),
        "directory": str(node.directory),
    }
    subprocess.run(["node", SCENARIO], input=json.dumps(options), text=True, check=True)

    add_company(node)
    scenario = SCENARIO.with_name("manual_phone.mjs")
    subprocess.run(["node", scenario], input=json.dumps(options), text=True, check=True)


def photograph_account(node: Node, service: subprocess.Popen[bytes]) -> None:
    """Switches signing in on, and takes the picture of a user's own devices."""
    provider = node.processes.enter_context(ScriptedProvider())
    add_sign_in(node.directory / "node" / "jeton.toml", provider.issuer)
    service.send_signal(signal.SIGHUP)
    visitor = Visitor(provider, node)
    wait_until("jeton reloads", lambda: visitor.send("/account").status == 200)
    visitor.sign_in(account("hana"))
    node.download(visitor.link("Work laptop"), LAPTOP)
    options = {
        "url": f"https://{node.public}/account",
        "cookies": visitor.cookies,
        "path": str(node.directory / "account.png"),
    }
    scenario = SCENARIO.with_name("manual_account.mjs")
    subprocess.run(["node", scenario], input=json.dumps(options), text=True, check=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    program = parser.parse_args().program.resolve()
    with ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="jeton-screenshots-"))
        node = Node(program, Path(directory), stack)
        service = node.start(program, "serve")
        wait_until("jeton answers", lambda: bool(node.run("user", "list")))
        node.start(program, "enforce")
        photograph(node)
        photograph_account(node, service)

        for path in sorted(node.directory.glob("*.png")):
            with Image.open(path) as image:
                small = image.convert("RGB").quantize(COLORS, dither=Image.Dither.NONE)
            small.save(IMAGES / path.name, optimize=True)
            print((IMAGES / path.name).relative_to(ROOT))


if __name__ == "__main__":
    main()
