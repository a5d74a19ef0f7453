"""Front proxies with the files of docs/guide/https.md.

Only addresses and paths differ from the guide. No proxy asks for a certificate or a new version.
"""

import http.client
import re
import shutil
import ssl
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from fixtures import World
from processes import E2E, ENVIRONMENT, ROOT, TIMEOUT_S, require, wait_until
from web import Response

TRAEFIK = E2E / ".tools" / "traefik" / "bin" / "traefik"

# As in Debian's files. nginx has a cache for all its sites, which turns HEAD into GET.
NGINX = """daemon off; master_process off; pid {dir}/pid; error_log {dir}/main.log; events {{}}
http {{
    client_body_temp_path {dir}/b; proxy_temp_path {dir}/p; fastcgi_temp_path {dir}/f;
    uwsgi_temp_path {dir}/u; scgi_temp_path {dir}/s; access_log off;
    proxy_cache_path {dir}/cache keys_zone=all:1m; proxy_cache all;
    include {dir}/jeton.conf;
}}
"""
HAPROXY = """global
    log stdout format raw local0
defaults
    log global
    mode http
    timeout connect 5s
    timeout client 50s
    timeout server 50s
"""
QUIET_CADDY = "admin off\n\tauto_https off\n\t# For all logs"
QUIET_TRAEFIK = "global:\n  checkNewVersion: false\n  sendAnonymousUsage: false\n"


class Proxy:
    """The proxy of a heading of the guide, in front of a node."""

    def __init__(self, heading: str, world: World, port: int) -> None:
        self.heading, self.world, self.port = heading, world, port
        self.dir = world.dir / f"proxy-{port}"
        self.dir.mkdir()

    def files(self, changes: Mapping[str, str]) -> dict[str, str]:
        """Returns the guide's files by their names."""
        guide = (ROOT / "docs" / "guide" / "https.md").read_text()
        section = guide.partition(f"# {self.heading}\n")[2].partition("\n##")[0]
        tls, live = self.world.dir / "tls", "/etc/letsencrypt/live/vpn.example.com"
        both = (tls / "cert.pem").read_text() + (tls / "key.pem").read_text()
        (self.dir / "both.pem").write_text(both)
        here = {
            f"{live}/fullchain.pem": f"{tls}/cert.pem",
            f"{live}/privkey.pem": f"{tls}/key.pem",
            "/etc/haproxy/vpn.example.com.pem": f"{self.dir}/both.pem",
            "/var/log/nginx": str(self.dir),
            "filename: /etc/traefik": f"filename: {self.dir}",
            "127.0.0.1:8080": f"127.0.0.1:{self.world.port}",
            "    listen [::]:443 ssl;\n": "",
            "listen 443": f"listen 127.0.0.1:{self.port}",
            "bind :443": f"bind 127.0.0.1:{self.port}",
            '":443"': f'"127.0.0.1:{self.port}"',
            "vpn.example.com {": f"localhost:{self.port} {{\n\tbind 127.0.0.1\n"
            f"\ttls {tls}/cert.pem {tls}/key.pem",
            "vpn.example.com": "localhost",
            "# For all logs": QUIET_CADDY,
        }
        for old, new in {**here, **changes}.items():
            section = section.replace(old, new)
        blocks = re.findall(r"(?ms)^```\w+\n# (/etc/\S+)\n(.*?)^```$", section)
        assert blocks, f"the guide has no file below {self.heading}"
        return {Path(path).name: text for path, text in blocks}

    @contextmanager
    def running(self, changes: Mapping[str, str] | None = None) -> Iterator["Proxy"]:
        """Runs the proxy, with `changes` to the guide's text."""
        files = self.files(changes or {})
        if "jeton.conf" in files:
            files["nginx.conf"] = NGINX.format(dir=self.dir)
            command = ["nginx", "-e", f"{self.dir}/main.log", "-c", f"{self.dir}/nginx.conf"]
        elif "Caddyfile" in files:
            command = ["caddy", "run", "--adapter", "caddyfile", "--config", "Caddyfile"]
        elif "haproxy.cfg" in files:
            files["haproxy.cfg"] = HAPROXY + files["haproxy.cfg"]
            command = ["haproxy", "-db", "-f", "haproxy.cfg"]
        else:
            files["traefik.yml"] += QUIET_TRAEFIK
            command = [str(TRAEFIK), "--configFile=traefik.yml"]
        require(shutil.which(command[0]), f"needs {command[0]}: make test-deps")
        for name, text in files.items():
            (self.dir / name).write_text(text)
        homes = dict.fromkeys(["HOME", "XDG_DATA_HOME", "XDG_CONFIG_HOME"], str(self.dir))
        with (self.dir / "output.log").open("w") as log:
            environment = ENVIRONMENT | homes
            process = subprocess.Popen(
                command, cwd=self.dir, env=environment, stdout=log, stderr=log
            )
        try:
            wait_until(f"{self.heading} to answer", lambda: self.is_ready(process))
            yield self
        finally:
            process.kill()
            process.wait(TIMEOUT_S)

    def is_ready(self, process: "subprocess.Popen[bytes]") -> bool:
        assert process.poll() is None, self.log()
        try:
            return bool(self.get("/readyz").status == 200)
        except OSError:
            return False

    def log(self) -> str:
        return "".join(path.read_text() for path in self.dir.glob("*.log"))

    def get(
        self,
        target: str,
        method: str = "GET",
        headers: Mapping[str, str] | None = None,
        source: str = "127.0.0.5",
    ) -> Response:
        """Sends a request from the address `source`."""
        context = ssl.create_default_context(cafile=self.world.dir / "tls" / "cert.pem")
        connection = http.client.HTTPSConnection(
            "localhost", self.port, timeout=TIMEOUT_S, source_address=(source, 0), context=context
        )
        try:
            connection.request(method, target, headers=dict(headers or {}))
            answer = connection.getresponse()
            head = "".join(f"{name.lower()}: {value}\n" for name, value in answer.getheaders())
            return Response(answer.status, head, answer.read(), True)
        finally:
            connection.close()
