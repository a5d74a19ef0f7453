"""The program under test, with a directory and ports of its own."""

import contextlib
import http.client
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

RELEASES = Path(__file__).resolve().parent / "releases"

# Seconds for any step, on a slow and busy machine.
TIMEOUT = 120


def free_ports(count: int) -> list[int]:
    """Returns different ports without a listener."""
    with contextlib.ExitStack() as stack:
        address = ("127.0.0.1", 0)
        listeners = [stack.enter_context(socket.create_server(address)) for _ in range(count)]
        return [listener.getsockname()[1] for listener in listeners]


class Node:
    """Runs `program` in the directory `home`."""

    def __init__(self, program: str, home: Path) -> None:
        self.program = os.path.abspath(shutil.which(program) or program)
        self.home = home
        self.public, self.admin, self.cluster = free_ports(3)
        self.environment = {
            "PATH": os.environ.get("PATH", os.defpath),
            "JETON_CONFIG": str(home / "jeton.toml"),
            "JETON_PUBLIC_LISTEN": f"127.0.0.1:{self.public}",
            "JETON_ADMIN_LISTEN": f"127.0.0.1:{self.admin}",
        }

    def attempt(self, *arguments: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Runs a command, which may fail."""
        return subprocess.run(
            [self.program, *arguments],
            cwd=self.home,
            env=self.environment,
            input=stdin,
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )

    def run(self, *arguments: str, stdin: str = "") -> str:
        """Returns the output of a command that must succeed."""
        done = self.attempt(*arguments, stdin=stdin)
        if done.returncode:
            raise RuntimeError(f"jeton {' '.join(arguments)}: {done.stderr.strip()}")
        return done.stdout

    def json(self, *arguments: str) -> Any:
        """Returns the parsed output of a command with `--format json`."""
        return json.loads(self.run(*arguments, "--format", "json"))

    def issue_certificates(self) -> bool:
        """Switches the demo to a certificate for each download, if the program can do that."""
        if self.attempt("ca", "--help").returncode:
            return False
        self.run("ca", "new", "--parent", "openvpn/pki")
        file = self.home / "jeton.toml"
        authority = 'ca_cert = "ca/ca.crt"\nca_key = "ca/ca.key"'
        text = re.sub(r"(?m)^pki = .*", authority, file.read_text())
        file.write_text(text.replace('"easy-rsa"', '"issue"'))
        return True

    def request(
        self, path: str, method: str = "GET", *, admin: bool = False, bearer: str = "", body: Any = None
    ) -> tuple[int, str]:
        """Returns the status and the body of a response; the status is 0 without one."""
        headers = {"Authorization": f"Bearer {bearer}"} if bearer else {}
        if body is not None:
            headers["Content-Type"], body = "application/json", json.dumps(body)
        connection: http.client.HTTPConnection
        if admin:
            connection = http.client.HTTPConnection("127.0.0.1", self.admin, timeout=TIMEOUT)
        else:
            # The certificate is made by the node's clock, which may be far from the real one.
            tls = ssl.create_default_context()
            tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
            connection = http.client.HTTPSConnection(
                "127.0.0.1", self.public, timeout=TIMEOUT, context=tls
            )
        with contextlib.closing(connection), contextlib.suppress(OSError):
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return response.status, response.read().decode()
        return 0, ""

    @contextlib.contextmanager
    def serving(self) -> Iterator[None]:
        """Runs the node, and ends it with SIGKILL."""
        log = self.home / "log"
        with log.open("w") as output:
            process = subprocess.Popen(
                [self.program, "serve"],
                cwd=self.home,
                env=self.environment,
                stdout=output,
                stderr=output,
            )
        try:
            deadline = time.monotonic() + TIMEOUT
            while self.request("/readyz")[0] != 200:
                if process.poll() is not None or time.monotonic() > deadline:
                    raise RuntimeError(f"the node does not start: {log.read_text()[-500:]}")
                time.sleep(0.05)
            yield
        finally:
            process.kill()
            process.wait()
            # libfaketime removes these only when a process exits by itself.
            for left in Path("/dev/shm").glob(f"*faketime_s?m_{process.pid}"):
                left.unlink(missing_ok=True)
