"""Pebble, the ACME directory for tests, with a name server that answers 127.0.0.1 for every name."""

import json
import shutil
import socket
import ssl
import subprocess
import tempfile
import urllib.request
from pathlib import Path

from processes import E2E, TIMEOUT_S, free_port, must, require, wait_until

PROGRAMS = E2E / ".tools/pebble/usr/bin"


def loopback_certificate(directory: Path) -> tuple[Path, Path]:
    """Makes a certificate for 127.0.0.1 and its key. Clients trust it as a root."""
    certificate, key = directory / "directory.pem", directory / "directory.key"
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=directory"
    more = "-addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE"
    must([*new.split(), *more.split(), "-out", certificate, "-keyout", key])
    certificate.chmod(0o644)
    return certificate, key


class Pebble:
    """A running directory. It validates on `tls_port` and `http_port`.

    `url` is the directory, `ca_file` has the certificate of that URL, and `roots` what it issues
    under. `lifetime` is in seconds. `settings` are added to its configuration.
    """

    def __init__(
        self,
        tls_port: int = 443,
        http_port: int = 80,
        lifetime: int = 90 * 86_400,
        bad_nonces: int = 0,
        **settings: object,
    ) -> None:
        require((PROGRAMS / "pebble").exists(), "needs Pebble: make test-deps")
        self.dir = Path(tempfile.mkdtemp(prefix="jeton-e2e-pebble-"))
        self.dir.chmod(0o755)
        self.ca_file, key = loopback_certificate(self.dir)
        self.roots, self.log = self.dir / "roots.pem", self.dir / "log"
        listen, manage, names, manage_names = (f"127.0.0.1:{free_port()}" for _ in range(4))
        self.url, self.management = f"https://{listen}/dir", f"https://{manage}"
        # Pebble picks a profile at random for an order that names none.
        lifetimes = {"default": lifetime, "shortlived": min(lifetime, 160 * 3_600)}
        config = {
            "listenAddress": listen,
            "managementListenAddress": manage,
            "certificate": str(self.ca_file),
            "privateKey": str(key),
            "tlsPort": tls_port,
            "httpPort": http_port,
            "keyAlgorithm": "ecdsa",
            "retryAfter": {"authz": 1, "order": 1},
            "profiles": {name: {"validityPeriod": time} for name, time in lifetimes.items()},
            **settings,
        }
        (self.dir / "config.json").write_text(json.dumps({"pebble": config}))
        only_names = "-defaultIPv6= -doh= -http01= -https01= -tlsalpn01=".split()
        commands = [
            ["pebble-challtestsrv", f"-dnsserver={names}", f"-management={manage_names}", *only_names],
            ["pebble", "-config", str(self.dir / "config.json"), "-dnsserver", names],
        ]
        variables = {
            "PEBBLE_VA_NOSLEEP": "1",
            "PEBBLE_AUTHZREUSE": "0",
            "PEBBLE_WFE_NONCEREJECT": str(bad_nonces),
        }
        with self.log.open("ab") as log:
            self.processes = [
                subprocess.Popen([PROGRAMS / name, *rest], env=variables, stdout=log, stderr=log)
                for name, *rest in commands
            ]
        try:
            for address in listen, manage, names:
                wait_until("Pebble to listen", lambda at=address: self._listens(at))
            self.roots.write_bytes(self.manage("/roots/0"))
        except BaseException:
            self.stop()
            raise

    def __enter__(self) -> "Pebble":
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        shutil.rmtree(self.dir)

    @staticmethod
    def _listens(address: str) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", int(address.partition(":")[2]))) == 0

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def manage(self, path: str, body: object = None) -> bytes:
        """Sends a request to the management interface."""
        https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.ca_file))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), https)
        data = None if body is None else json.dumps(body).encode()
        with opener.open(self.management + path, data, TIMEOUT_S) as answer:
            return bytes(answer.read())

    def suggest_renewing_now(self, certificate: bytes) -> None:
        """Moves the renewal window of a certificate, in DER, into the past."""
        window = {"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}
        advice = json.dumps({"suggestedWindow": window})
        pem = ssl.DER_cert_to_PEM_cert(certificate)
        self.manage("/set-renewal-info/", {"Certificate": pem, "ARIResponse": advice})

    def count(self, text: str) -> int:
        """Returns how often its log has `text`."""
        return self.log.read_text().count(text)

    @property
    def orders(self) -> int:
        return self.count("Added order ")
