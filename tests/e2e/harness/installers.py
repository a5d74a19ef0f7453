"""OpenVPN servers as the popular installers leave them, made by the installers' own steps
with Debian's easy-rsa.

Sources: angristan/openvpn-install 63448d5, Nyr/openvpn-install 2fdf0e2, and
kylemanna/docker-openvpn 1228577. Left out are `push` lines, which would change the routes
of this machine, and `user`, `status` and `management`, which need files outside of the
directory."""

import os
import re
import shutil
import socket
from pathlib import Path

from processes import free_port, must

EASY_RSA = Path("/usr/share/easy-rsa")


class Server:
    """A server in `dir`, with its configuration `name`.conf and an easy-rsa PKI."""

    def __init__(self, directory, name="server", pki="easy-rsa/pki", **variables):
        self.dir, self.name, self.pki = directory, name, directory / pki
        self.port = free_port(socket.SOCK_DGRAM)
        self.environment = os.environ | {"EASYRSA_BATCH": "1", "EASYRSA_PKI": str(self.pki)}
        self.environment |= {f"EASYRSA_{key}": str(value) for key, value in variables.items()}
        self.pki.parent.mkdir(parents=True, exist_ok=True)
        self.easy_rsa("init-pki")
        self.conf = directory / f"{name}.conf"
        # What the server is started with.
        self.running = self.conf

    def easy_rsa(self, *words, **variables):
        must([EASY_RSA / "easyrsa", *words], env=self.environment | variables, cwd=self.pki.parent)

    def copy(self, *names):
        """Copies files of the PKI beside the configuration."""
        for name in names:
            shutil.copy(self.pki / name, self.dir)

    def add(self, user):
        self.easy_rsa("build-client-full", user, "nopass")

    def revoke(self, user):
        self.easy_rsa("revoke", user)
        self.easy_rsa("gen-crl")
        self.copy("crl.pem")


def angristan(directory, tls="tls-crypt-v2", proto="udp", address="127.0.0.1", **variables):
    """The most used installer, in all its modes with an authority."""
    variables = variables or {"ALGO": "ec", "CURVE": "prime256v1"}
    server = Server(directory, **variables)
    name = "server_a1B2c3D4e5F6g7H8"
    server.easy_rsa("--req-cn=cn_h8G7f6E5d4C3b2A1", "build-ca", "nopass")
    server.easy_rsa("build-server-full", name, "nopass")
    server.easy_rsa("gen-crl")
    server.copy("ca.crt", "private/ca.key", f"issued/{name}.crt", f"private/{name}.key", "crl.pem")
    authority = "crl-verify crl.pem\nca ca.crt", "remote-cert-tls client"
    write_angristan(server, name, tls, proto, address, variables.get("ALGO", "rsa"), *authority)
    return server


def angristan_fingerprints(directory, address="::1"):
    """Its mode without an authority. Debian's easy-rsa cannot sign certificates with their
    own keys, so this does what the newer one does."""
    server = Server(directory)
    name = "server_a1B2c3D4e5F6g7H8"
    (server.pki / "issued").mkdir(exist_ok=True)
    (server.pki / "private").mkdir(exist_ok=True)

    def self_sign(user, usage):
        cert, key = server.pki / f"issued/{user}.crt", server.pki / f"private/{user}.key"
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
        extensions = ["-addext", f"extendedKeyUsage={usage}"]
        must([*command.split(), "-subj", f"/CN={user}", *extensions, "-keyout", key, "-out", cert])
        done = must(["openssl", "x509", "-in", cert, "-fingerprint", "-sha256", "-noout"])
        return done.strip().partition("=")[2]

    def add(user):
        line = f"# {user}\n{self_sign(user, 'clientAuth')}\n</peer-fingerprint>"
        text = server.conf.read_text()
        if "<peer-fingerprint>" not in text:
            text += "# Client fingerprints are listed below\n<peer-fingerprint>\n</peer-fingerprint>\n"
        server.conf.write_text(text.replace("</peer-fingerprint>", line))

    def revoke(user):
        text = server.conf.read_text()
        server.conf.write_text(re.sub(rf"(?m)^# {user}\n.*\n", "", text))

    self_sign(name, "serverAuth")
    server.copy(f"issued/{name}.crt", f"private/{name}.key")
    write_angristan(server, name, "tls-crypt-v2", "udp6", address, "ec", "", "")
    template = directory / "client-template.txt"
    template.write_text(re.sub("(?m)^(remote-cert-tls|verify-x509-name).*\n", "", template.read_text()))
    server.add, server.revoke = add, revoke
    return server


def write_angristan(server, name, tls, proto, address, algorithm, authority, purpose):
    """Writes the keys and configurations that follow the PKI."""
    key = {"tls-crypt-v2": "tls-crypt-v2-server"}.get(tls, "secret")
    must(["openvpn", "--genkey", key, server.dir / f"{tls}.key"])
    (server.dir / "ccd").mkdir()
    direction = " 0" if tls == "tls-auth" else ""
    cipher = f"TLS-ECDHE-{'RSA' if algorithm == 'rsa' else 'ECDSA'}-WITH-AES-128-GCM-SHA256"
    suites = "TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256"
    server.conf.write_text(f"""\
port {server.port}
proto {proto}
dev tun
persist-key
persist-tun
keepalive 10 120
topology subnet
server 10.8.0.0 255.255.255.0
ifconfig-pool-persist ipp.txt
dh none
tls-groups X25519:prime256v1:secp384r1:secp521r1
{tls} {tls}.key{direction}
{authority}
cert {name}.crt
key {name}.key
auth SHA256
cipher AES-128-GCM
ignore-unknown-option data-ciphers
data-ciphers AES-128-GCM
ncp-ciphers AES-128-GCM
tls-server
tls-version-min 1.2
{purpose}
tls-cipher {cipher}
tls-ciphersuites {suites}
client-config-dir ccd
verb 3
""")
    client = f"proto {proto}\nexplicit-exit-notify"
    if proto.startswith("tcp"):
        client = f"proto {proto}-client"
    (server.dir / "client-template.txt").write_text(f"""\
client
{client}
remote {address} {server.port}
dev tun
resolv-retry infinite
nobind
persist-key
persist-tun
remote-cert-tls server
verify-x509-name {name} name
auth SHA256
auth-nocache
cipher AES-128-GCM
ignore-unknown-option data-ciphers
data-ciphers AES-128-GCM
ncp-ciphers AES-128-GCM
tls-client
tls-version-min 1.2
tls-cipher {cipher}
tls-ciphersuites {suites}
ignore-unknown-option block-outside-dns
setenv opt block-outside-dns # Prevent Windows 10 DNS leak
verb 3
""")


def nyr(directory):
    """The other popular installer."""
    server = Server(directory)
    server.easy_rsa("build-ca", "nopass")
    must(["openvpn", "--genkey", "secret", directory / "tc.key"])
    make_dh(directory / "dh.pem")
    server.easy_rsa("--days=3650", "build-server-full", "server", "nopass")
    server.easy_rsa("--days=3650", "gen-crl")
    server.copy("ca.crt", "private/ca.key", "issued/server.crt", "private/server.key", "crl.pem")
    server.conf.write_text(f"""\
local 127.0.0.1
port {server.port}
proto udp
dev tun
ca ca.crt
cert server.crt
key server.key
dh dh.pem
auth SHA512
tls-crypt tc.key
topology subnet
server 10.8.0.0 255.255.255.0
ifconfig-pool-persist ipp.txt
keepalive 10 120
persist-key
persist-tun
verb 3
crl-verify crl.pem
explicit-exit-notify
""")
    (directory / "client-common.txt").write_text(f"""\
client
dev tun
proto udp
remote 127.0.0.1 {server.port}
resolv-retry infinite
nobind
persist-key
persist-tun
remote-cert-tls server
auth SHA512
ignore-unknown-option block-outside-dns
verb 3
""")
    return server


def kylemanna(directory):
    """The container, whose volume has other paths on the host than inside. It has no client
    template."""
    server = Server(directory, name="openvpn", pki="pki")
    server.easy_rsa("build-ca", "nopass")
    make_dh(server.pki / "dh.pem")
    must(["openvpn", "--genkey", "secret", server.pki / "ta.key"])
    server.easy_rsa("build-server-full", "vpn.example.com", "nopass")
    server.easy_rsa("gen-crl")
    server.conf.write_text(f"""\
server 192.168.255.0 255.255.255.0
verb 3
key /etc/openvpn/pki/private/vpn.example.com.key
ca /etc/openvpn/pki/ca.crt
cert /etc/openvpn/pki/issued/vpn.example.com.crt
dh /etc/openvpn/pki/dh.pem
tls-auth /etc/openvpn/pki/ta.key
key-direction 0
keepalive 10 60
persist-key
persist-tun

proto udp
# Rely on Docker to do port mapping, internally always 1194
port {server.port}
dev tun0
comp-lzo no

### Route Configurations Below
route 192.168.254.0 255.255.255.0
""")
    inside = directory / "inside"
    inside.mkdir()
    inside = inside / server.conf.name
    inside.write_text(server.conf.read_text().replace("/etc/openvpn", str(directory)))
    server.running = inside
    return server


def plain(directory):
    """A server set up by hand: Ed25519 keys, and a TLS key without a direction."""
    server = Server(directory, ALGO="ed", CURVE="ed25519")
    server.easy_rsa("build-ca", "nopass")
    server.easy_rsa("build-server-full", "server", "nopass")
    must(["openvpn", "--genkey", "secret", directory / "ta.key"])
    server.conf.write_text(f"""\
port {server.port}
proto tcp-server
dev tun
ca easy-rsa/pki/ca.crt
cert easy-rsa/pki/issued/server.crt
key easy-rsa/pki/private/server.key  # This file should be kept secret
dh none
server 10.8.0.0 255.255.255.0
tls-auth ta.key
tun-mtu 1400
verb 3
""")
    return server


def make_dh(path):
    must(["openssl", "dhparam", "-dsaparam", "-out", path, "2048"])
