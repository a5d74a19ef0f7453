"""What jeton knows about clients, compared with the real ones: Debian's OpenVPN 2.6, and
OpenVPN 2.7 and the OpenVPN 3 client in a root of their own."""

import json
import os
import re
import shlex
import tempfile
from pathlib import Path

import installers
import vpn
from fixtures import Case, World, directory_source, vpn_directory
from processes import E2E, HARNESS, ROOT, require, run
from tiers import long_story

TABLE = ROOT / "crates/jeton-core/src/profile/client_options.txt"
INSIDE = [HARNESS / "clients.sh", "run"]

# They end the client before it has read its configuration, or print something else.
NOT_TRIED = {"config", "daemon", "genkey", "mktun", "rmtun", "test-crypto", "version", "help"}

# Lines that some clients refuse, and lines that look like them. `+` separates two.
LINES = """\
allow-password-save 0
auth nosuch
auth SHA512
auth-retry maybe
block-ipv6
cipher BF-CBC
comp-lzo maybe
data-ciphers AES-256-GCM:?BF-CBC
data-ciphers AES-256-GCM:BF-CBC
data-ciphers DEFAULT:AES-256-CBC
data-ciphers-fallback BF-CBC
http-proxy 127.0.0.1 9
keepalive 10 15
keepalive 10 60
nobind+bind
nobind+lport 5
nobind yes
opt-verify
proto nosuch
proto tcp+http-proxy 127.0.0.1 9
pull-filter drop x
push-peer-info 1
redirect-gateway def2
register-dns
remote-cert-tls srv
setenv opt nobnid 5
setenv opt register-dns
socks-proxy 127.0.0.1 9
static-challenge code 1 concat
tls-cert-profile nosuch
tls-groups nosuch
tls-groups secp384r1:X25519
tls-version-max 1.1+tls-version-min 1.2
tls-version-min 1.3
tls-version-min 1.4
topology subnet
verb loud
verify-x509-name x nosuch"""

VALUES = {
    **dict.fromkeys(["client-connect", "client-disconnect", "learn-address"], "/bin/true"),
    "auth-user-pass-verify": "/bin/true via-env",
    "client-crresponse": "/bin/true",
    "ifconfig-ipv6-pool": "fd00::/112",
    "verify-client-cert": "none",
    "vlan-accept": "tagged",
    "vlan-pvid": "2",
}

# Categories of the OpenVPN 3 core that stop it.
FATAL = (
    "Removed deprecated option",
    "Server only option",
    "OpenVPN 2.x command line operation",
    "Option allowed only to be pushed by the server",
    "OpenVPN management interface is not supported by this client",
    "UNKNOWN/UNSUPPORTED OPTIONS",
)

# A wrong value of these ends the core before it has looked at other options, or makes it ask.
NOT_TRIED_IN_CORE = {
    *("askpass", "auth", "auth-user-pass", "ca", "cert", "cipher", "comp-lzo", "compress"),
    *("crl-verify", "dh", "dev", "dev-type", "dhcp-option", "dns", "extra-certs", "fragment"),
    *("http-proxy", "http-proxy-option", "http-proxy-override", "http-proxy-user-pass"),
    *("inactive", "key", "key-direction", "key-method", "mode", "mssfix", "ns-cert-type", "peer-fingerprint"),
    # Debian's core refuses it, and the newest one takes it.
    "block-outside-dns",
    # Only the newest core has been tried with these.
    *("block-ipv4", "remote-cache-lifetime", "sni"),
    # It ignores this one, and then has no certificate.
    "pkcs12",
    *("port", "proto", "proto-force", "pull-filter", "redirect-gateway", "redirect-private"),
    *("remote", "remote-cert-eku", "remote-cert-ku", "remote-cert-tls", "route", "route-ipv6"),
    *("secret", "setenv", "static-challenge", "tls-auth", "tls-cert-profile", "tls-cipher"),
    *("tls-ciphersuites", "tls-client", "tls-crypt", "tls-crypt-v2", "tls-groups"),
    *("tls-version-max", "tls-version-min", "tun-mtu", "tun-mtu-max", "verify-x509-name"),
    "windows-driver",
}


def openvpn3(profiles, expected, limit_s=30):
    """Returns the shell command that starts a session with each profile and writes its log. Its
    services may be too slow for the first ones, so it tries again until a line matches
    `expected`."""
    start = f"timeout -k 1 {limit_s} openvpn3 session-start --timeout 1 --config"
    tries = f'{start} "$profile" >"$profile.log" 2>&1; grep -Eq "{expected}" "$profile.log"'
    return f"for profile in {profiles}; do for try in 1 2 3; do {tries} && break; done; done"


def table():
    """Returns the columns of each option."""
    rows = [line.split() for line in TABLE.read_text().splitlines() if line[:1].isalpha()]
    return {name: columns for name, *columns in rows[1:]}


class Options(Case):
    @classmethod
    def setUpClass(cls):
        require(os.geteuid() == 0, "only root can start clients in a root of their own")
        made = vpn_directory()
        cls.identity = "".join(
            f"<{tag}>\n{(made / path).read_text()}</{tag}>\n"
            for tag, path in (
                ("ca", "pki/ca.crt"),
                ("cert", "pki/issued/alice.crt"),
                ("key", "pki/private/alice.key"),
            )
        )

    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="jeton-e2e-clients-")
        self.addCleanup(directory.cleanup)
        self.dir = Path(directory.name)

    def write(self, name, *lines):
        profile = self.dir / f"{name}.ovpn"
        head = "client\ndev tun\nremote-cert-tls server\n"
        if not lines[0].startswith("remote "):
            head += "remote 127.0.0.1 9\n"
        profile.write_text(head + "".join(f"{line}\n" for line in lines) + self.identity)
        return profile

    def openvpn2(self, column, *prefix):
        """Finds the options with which OpenVPN 2 disagrees with the table."""
        known, wrong = table(), []
        names = [name for name in known if name not in NOT_TRIED and not name.startswith("show-")]
        for name in names:
            # It ends at once if it accepts the option, because it cannot use this cipher.
            arguments = self.arguments(known[name])
            value = VALUES.get(name, " 1" * arguments)
            self.write(name, f"{name} {value}", "tls-cipher none-such")
        script = 'for profile in "$1"/*.ovpn; do openvpn --config "$profile" >"$profile.log" 2>&1; done'
        run([*prefix, "bash", "-c", script, "bash", self.dir], cwd=self.dir)
        for name in names:
            log = (self.dir / f"{name}.ovpn.log").read_text()
            refusals = (
                rf"Unrecognized option or .*: {name} \(",
                rf"--{name}\b.*requires (--mode server|TCP server mode)",
                rf"/{name}\b.*requires --mode server",
                rf"'{name}' cannot be used in this context",
                rf"(?m)^(Options error: |[-: \d]*)--{name} was removed",
                rf"--{name} has been replaced",
            )
            is_refused = any(re.search(refusal, log) for refusal in refusals)
            if is_refused != self.is_refused(known[name][column]):
                wrong.append((name, known[name][column], log.splitlines()[:3]))
        self.assertFalse(wrong, "\n".join(map(str, wrong)))

    @staticmethod
    def arguments(columns):
        counts = [re.match(r"\d+", column) for column in columns[:2]]
        return next((int(count[0]) for count in counts if count), 1)

    @staticmethod
    def is_refused(column):
        return column in ("-", "server") or "w" in column

    def test_openvpn_2_6(self):
        self.openvpn2(0)

    def test_openvpn_2_7(self):
        self.openvpn2(1, *INSIDE)

    def test_openvpn_3(self):
        """The core says why it refuses an option, for many at once."""
        known = table()
        names = [name for name in known if name not in NOT_TRIED | NOT_TRIED_IN_CORE]
        groups = [names[at : at + 30] for at in range(0, len(names), 30)]
        for number, group in enumerate(groups):
            options = (name + " 1" * self.arguments(known[name]) for name in group)
            self.write(f"group{number}", *options, "none-such")
        run([*INSIDE, "bash", "-c", openvpn3(f"{self.dir}/*.ovpn", "UNUSED_OPTIONS")], cwd=self.dir)
        wrong = []
        for number, group in enumerate(groups):
            log = (self.dir / f"group{number}.ovpn.log").read_text()
            refused = re.findall(rf"(?:{'|'.join(FATAL)}): (\S+)", log)
            refused = set(",".join(refused).split(","))
            if "none-such" not in refused:
                wrong.append((group, log))
            accepted = {name for name in group if known[name][2] == "yes"}
            wrong += [(name, known[name]) for name in group if (name in refused) == (name in accepted)]
        self.assertFalse(wrong, "\n".join(map(str, wrong)))

    @long_story
    def test_jeton_knows_who_refuses_a_line(self):
        lines = LINES.splitlines()
        expected = dict(zip(lines, self.judged(lines)))
        for at, line in enumerate(lines):
            self.write(f"{at:02}", *line.split("+"))
        command = "timeout 3 openvpn --config @ --dev null --ifconfig-noexec --route-noexec"
        each = f'cd "$1"; ls *.ovpn | xargs -P 16 -I @ sh -c "{command} >@.$2 2>&1 </dev/null"'
        run(["bash", "-c", each, "bash", self.dir, "2.6"], cwd=self.dir)
        run([*INSIDE, "bash", "-c", each, "bash", self.dir, "2.7"], cwd=self.dir)
        refusal = "Options error|fatal error|OpenSSL: error|Invalid cert"
        wrong = []
        for at, line in enumerate(lines):
            for client in ("2.6", "2.7"):
                log = (self.dir / f"{at:02}.ovpn.{client}").read_text()
                if bool(re.search(refusal, log)) == (client in expected[line]):
                    wrong.append((line, client, expected[line], log[-300:]))
        self.assertFalse(wrong, "\n".join(map(str, wrong)))

        # The core takes seconds, so it gets the options that it accepts in one profile.
        accepted = {
            option.split()[0]: option
            for line in lines
            if "Connect" in expected[line] and "proto" not in line
            for option in line.split("+")
        }
        refused = [line for line in lines if "Connect" not in expected[line]]
        self.write("core", *accepted.values())
        for at, line in enumerate(refused):
            self.write(f"core{at}", *line.split("+"))
        waits = r"Failed to connect \(timeout\)"
        one = openvpn3(f"{self.dir}/core.ovpn", waits)
        # With some of these it only hangs.
        rest = openvpn3(f"{self.dir}/core?*.ovpn", ".", limit_s=5)
        run([*INSIDE, "bash", "-c", f"{one}; {rest}"], cwd=self.dir)
        self.assertRegex((self.dir / "core.ovpn.log").read_text(), waits)
        for at, line in enumerate(refused):
            self.assertNotRegex((self.dir / f"core{at}.ovpn.log").read_text(), waits, line)

    def test_jeton_agrees_with_openvpn_2_about_lines_from_its_manual(self):
        lines = (E2E / "system" / "client_lines.txt").read_text().splitlines()
        expected = self.judged(lines)
        for at, line in enumerate(lines):
            # Clients that accept the line end here.
            self.write(f"{at:03}", line, "tls-cipher none-such")
        command = 'timeout 5 openvpn --config "$profile" --dev null --ifconfig-noexec --route-noexec'
        each = f'for profile in "$1"/*.ovpn; do {command} >"$profile.$2" 2>&1 </dev/null; done'
        run(["bash", "-c", each, "bash", self.dir, "2.6"], cwd=self.dir)
        run([*INSIDE, "bash", "-c", each, "bash", self.dir, "2.7"], cwd=self.dir)
        wrong = []
        for at, line in enumerate(lines):
            for client in ("2.6", "2.7"):
                log = (self.dir / f"{at:03}.ovpn.{client}").read_text()
                end = re.search("Options error|fatal error|no cipher match", log)
                # Some lines send the log elsewhere.
                is_refused = end is not None and end[0] != "no cipher match"
                if is_refused == (client in expected[at]):
                    wrong.append((line, client, expected[at], log[-300:]))
        self.assertFalse(wrong, "\n".join(map(str, wrong)))

    def judged(self, lines):
        """Returns the clients that accept each line, as a node says."""
        profiles = self.dir / "profiles"
        head = "client\ndev tun\nremote-cert-tls server\nauth-user-pass\nsetenv CLIENT_CERT 0\n"
        authority = self.identity.partition("<cert>")[0]
        for at, line in enumerate(lines):
            (profiles / f"u{at:03}").mkdir(parents=True)
            remote = "" if line.startswith("remote ") else "remote 127.0.0.1 9\n"
            text = head + remote + line.replace("+", "\n") + "\n" + authority
            (profiles / f"u{at:03}/server-locked.ovpn").write_text(text)
        with World(directory_source(profiles)) as world:
            world.serve()
            users = json.loads(world.must("user", "list", "--format", "json"))
        accepted = []
        for user in users:
            needs = user["problem"] or "needs OpenVPN Connect or OpenVPN 2"
            names = needs.removeprefix("needs ").split(" or ") if needs.startswith("needs") else []
            names = [name.removesuffix(" except on Windows") for name in names]
            versions = {"OpenVPN 2": ["2.6", "2.7"], "OpenVPN Connect": ["Connect"]}
            versions |= {f"OpenVPN {version}": [version] for version in ("2.6", "2.7")}
            accepted.append([client for name in names for client in versions.get(name, [])])
        return accepted


class Connections(Case):
    def test_newer_clients_connect_with_a_delivered_profile(self):
        vpn.require_tunnel()
        with tempfile.TemporaryDirectory(prefix="jeton-e2e-clients-") as directory:
            directory = Path(directory)
            server = installers.angristan(directory)
            server.add("alice")
            profile = directory / "alice.ovpn"
            with World(init=["--openvpn", directory]) as world:
                world.serve()
                profile.write_text(world.download(world.mint().token).body.decode())
            inside = shlex.join(map(str, INSIDE))
            core = f"{inside} openvpn3 session-start --timeout 30 --config {profile} | grep Connected"
            commands = f"{vpn.connects_with_newer(profile)} && {{ {core} || {core}; }}"
            vpn.with_server(self, directory, "server", commands)
