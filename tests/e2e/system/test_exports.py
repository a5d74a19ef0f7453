"""From an appliance's exported profiles to connected clients, on a machine without OpenVPN."""

import re
import shutil
import tempfile
from pathlib import Path

import vpn
from fixtures import Case
from machine import ENVIRONMENT, NAME, Machine, enter_network
from pebble import Pebble
from processes import ROOT, must, wait_until
from sites import Process
from terminal import converse, press_enter
from tiers import long_story

SAMPLES = ROOT / "tests/data/exports"
PASSWORDS = "--script-security 2 --auth-user-pass-verify /bin/true via-file"
SERVERS = {
    1194: f"--auth SHA256 --tls-auth tls.key 0 {PASSWORDS}",
    1195: "",
    1196: f"--comp-lzo --auth SHA512 --verify-client-cert none {PASSWORDS}",
    1197: "--proto tcp-server --auth SHA256 --tls-auth tls.key 0",
}
USERS = {
    "alice": "fw-UDP4-1194-pfsense-config.ovpn",
    "bob": "Staff_VPN_opnsense.ovpn",
    "VPNConfig": "VPNConfig.ovpn",
    "mikrotik": "client1767225600.ovpn",
    "azure": "vpnconfig_cert.ovpn",
    "aws": "aws-mutual.ovpn",
}


class Appliance(Case):
    """The VPN servers share the machine's network, but neither its files nor its processes."""

    def setUp(self):
        vpn.require_tunnel()
        self.machine = Machine(self)
        self.must, self.file = self.machine.must, self.machine.file
        self.addCleanup(enter_network, self.enterContext(open("/proc/thread-self/ns/net")))
        enter_network(self.enterContext(open(f"/proc/{self.machine.pid}/ns/net")))
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.start_servers()
        self.must("rm -r /etc/openvpn /usr/sbin/openvpn; mkdir exports")
        self.exported = {user: self.export(user, sample) for user, sample in USERS.items()}
        self.export("saml", "downloaded-client-config.ovpn")

        self.machine.install_jeton()
        self.pebble = self.enterContext(Pebble())
        shutil.copy(self.pebble.ca_file, self.file("/etc/ssl/directory.pem"))
        self.must("cat >> /etc/ssl/certs/ca-certificates.crt", input=self.pebble.roots.read_text())
        self.acme = f"--acme-directory {self.pebble.url} --acme-ca-file /etc/ssl/directory.pem"

    def certify(self, name, options):
        new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -days 365"
        must(
            f"{new} -subj /CN={name} -keyout {name}.key -out {name}.crt {options}".split(),
            cwd=self.work,
        )

    def issue(self, name, purpose):
        # RouterOS exports only encrypted keys.
        options = "-passout file:login" if name == "mikrotik" else "-nodes"
        for extension in "basicConstraints=CA:FALSE", "keyUsage=digitalSignature":
            options += f" -addext {extension}"
        self.certify(name, f"-CA ca.crt -CAkey ca.key -addext extendedKeyUsage={purpose} {options}")

    def start_servers(self):
        self.certify("ca", "-nodes")
        self.issue("server", "serverAuth")
        (self.work / "login").write_text("someone\npassword\n")
        must(["openvpn", "--genkey", "secret", self.work / "tls.key"])
        for port, options in SERVERS.items():
            line = (
                f"openvpn --cd {self.work} --dev tun --ca ca.crt --cert server.crt --key server.key"
            )
            line += (
                f" --dh none --port {port} --server 10.213.{port % 100}.0 255.255.255.0 {options}"
            )
            server = Process(line.split(), self.work / f"{port}.log")
            self.addCleanup(server.kill)
            self.assertTrue(server.logs("Sequence Completed"), server.log)

    def export(self, user, sample):
        """Saves `sample` with a new certificate as Notepad does, and returns its text."""
        self.issue(user, "clientAuth")
        files = {"ca": "ca.crt", "cert": f"{user}.crt", "key": f"{user}.key", "tls-auth": "tls.key"}
        text = (SAMPLES / sample).read_text()
        for block, name in files.items():
            text = text.replace(f"@{block}@\n", (self.work / name).read_text())
        self.file(f"/root/exports/{sample}").write_text(text, encoding="utf-8-sig", newline="\r\n")
        return text

    def download(self, user, config=""):
        link = self.must(f"jeton mint {config} --user {user} --format share").strip()
        return re.sub(
            r"(?m)^# (jeton download|valid until) .*\n", "", self.must(f"curl -fsSL -d '' {link}")
        )

    def assert_all_connect_and_nothing_is_wrong(self, config=""):
        for user, exported in self.exported.items():
            profile = self.work / f"{user}.ovpn"
            profile.write_text(self.download(user, config))
            self.assertEqual(profile.read_text(), exported)
            options = [
                "--log",
                f"{profile}.log",
                "--cd",
                self.work,
                "--config",
                profile,
                "--route-noexec",
            ]
            options += ["--auth-user-pass", "login"] * ("auth-user-pass" in exported)
            options += ["--askpass", "login"] * ("ENCRYPTED" in exported)
            client = Process(["openvpn", *options], Path(f"{profile}.log"))
            self.addCleanup(client.kill)
            self.assertTrue(client.logs("Sequence Completed"), client.log)
            client.kill()
        self.assertIn("\nauth-federate\n", self.download("downloaded-client-config", config))
        self.assertIn("No problems", self.must(f"jeton status {config}"))
        self.assertNotRegex(self.must(f"jeton doctor {config} 2>&1"), "(?m)^(warning|error)")

    def test_the_package_delivers_replaces_and_backs_up_exports(self):
        self.assertIn("--profiles", self.machine.run("jeton setup --yes").stderr)
        said = self.must(
            f"jeton setup --profiles ./exports --yes --public-url https://{NAME} {self.acme} 2>&1"
        )
        self.assertRegex(said, r"(?m)^Ready\b")
        self.assertNotEqual(self.machine.run("systemctl is-enabled jeton-enforce").returncode, 0)
        self.assert_all_connect_and_nothing_is_wrong()
        self.assertIn("mikrotik", self.must("jeton user list"))

        new = self.export("alice", USERS["alice"])
        again = self.machine.inside("jeton setup --profiles exports")
        press_enter(again, ENVIRONMENT)
        self.assertEqual(self.download("alice"), self.exported["alice"])
        code, screen = converse(again, ENVIRONMENT, [("[y/N] ", "y\n"), ("[Y/n] ", "\n")])
        self.assertEqual((code, self.download("alice")), (0, new), screen)

        self.assertIn(
            "profiles/alice.ovpn", self.must("jeton backup all.tar.gz; tar -tf all.tar.gz")
        )
        blocked = self.machine.run("jeton user block alice 2>&1")
        self.assertRegex(blocked.stdout, r"serial \w+ and \w+")
        self.must("jeton user set alice --closed-elsewhere; jeton user block alice")
        self.assertIn("No problems", self.must("jeton status"))

    @long_story
    def test_a_directory_gets_its_certificate_from_a_later_setup(self):
        self.must(
            f"jeton setup --dir node --profiles exports --yes --public-url https://{NAME} --no-acme"
        )
        self.must(f"rm -r exports; jeton setup --dir node --yes {self.acme}")
        config = "--config /root/node/jeton.toml"
        self.must(f"systemd-run jeton serve {config}")
        wait_until(
            "HTTPS", lambda: self.machine.run(f"curl -f https://{NAME}/readyz").returncode == 0
        )
        self.assert_all_connect_and_nothing_is_wrong(config)
