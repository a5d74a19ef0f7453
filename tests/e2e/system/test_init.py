"""`jeton init` takes the servers that people have, and their profiles connect."""

import json
import os
import re
import shutil
import unittest
from pathlib import Path

import sites
from processes import file_contents, must, wait_until
from sites import Site, said
from tiers import long_story

SAMPLE = """\
client
dev tun
proto udp
remote my-server-1 1194
nobind
ca ca.crt
cert client.crt
key client.key
remote-cert-tls server
tls-auth ta.key 1
"""


def assert_connects(site: Site, user: str = "mira", server: str = "server") -> Path:
    site.start_vpn(server)
    site.serve()
    profile = site.download(user)
    assert site.connects(profile)
    return profile


def subject(profile: Path) -> str:
    certificate = re.findall("(?s)<cert>\n(.*)</cert>", profile.read_text())[0]
    return str(must(["openssl", "x509", "-noout", "-subject"], input=certificate)).split()[-1]


def a_pki_and_a_sample_in_a_home(site: Site) -> None:
    home = site.dir / "home"
    site.write(home / "client-configs/base.conf", SAMPLE)
    shutil.move(site.pki.parent, home)
    (site.vpn / "client-common.txt").unlink()
    assert "--pki" in said(site.try_init(), 1)
    text = site.init("--pki", home / "easy-rsa")
    for part in "remote 127.0.0.1 21194 udp", "`cert`", "`key`", "`ca`", "`tls-auth`":
        assert part in text, text
    assert_connects(site)


@long_story
def a_profile_as_the_template(site: Site) -> None:
    profile = site.by_hand("noor")
    site.init("--issue", "--template", profile)
    assert "PRIVATE KEY" not in (site.config.parent / "client-template.txt").read_text()
    assert subject(assert_connects(site)).startswith("mira.")


@long_story
def a_flat_directory_and_names_with_a_prefix(site: Site) -> None:
    keys = site.vpn / "keys"
    keys.mkdir()
    shutil.move(site.vpn / "ca.crt", keys)
    shutil.move(site.pki / "private/ca.key", keys / "ca-key.pem")
    shutil.rmtree(site.pki.parent)
    site.edit("ca ", "ca keys/ca.crt")
    site.add("verify-x509-name Staff- name-prefix")
    assert "add --issue" in said(site.try_init(), 1)
    assert "--user Staff-alice" in site.init("--issue")
    assert_connects(site, "Staff-alice")


@long_story
def one_profile_for_two_instances(site: Site) -> None:
    tcp = sites.SERVER.replace("proto udp", "proto tcp").replace("21194", "21195")
    site.write("tcp.conf", tcp)
    site.add("explicit-exit-notify", "server-poll-timeout 1", to="client-common.txt")
    site.init("--issue")
    assert "tcp.conf" in site.config.read_text()
    site.start_vpn("tcp")
    site.serve()
    client = site.start("client", "openvpn", "--config", site.download("mira"), "--ifconfig-noexec")
    assert client.logs(sites.UP)


def setup_checks_the_template_before_any_change(site: Site) -> None:
    setup = ["setup", "--yes", "--public-url", sites.URL, "--openvpn", str(site.vpn)]
    setup += ["--dir", str(site.config.parent)]
    script = "/etc/openvpn/update-resolv-conf"
    site.add("script-security 2", f"up {script}", f"down {script}", "nobnid", to="client-common.txt")

    before = file_contents(site.vpn)
    for done in site.run(site.program, *setup), site.try_init("--issue"):
        assert "`nobnid`" in said(done, 1)
    assert file_contents(site.vpn) == before
    assert not site.config.parent.exists()

    site.edit("nobnid", "", of="client-common.txt")
    assert "`up`, is left out" in said(site.run(site.program, *setup), 0)
    assert script in (site.vpn / "client-common.txt").read_text()
    assert script not in assert_connects(site).read_text()


def the_key_of_the_ca_is_elsewhere(site: Site) -> None:
    key = (site.pki / "private/ca.key").rename(site.dir / "office.key")
    assert "--ca-key" in said(site.try_init("--issue"), 1)
    site.init("--issue", "--ca-key", key)
    assert subject(assert_connects(site)).startswith("mira.")


def all_keys_inline_with_crlf(site: Site) -> None:
    for name, file in ("ca", "ca.crt"), ("cert", "gateway.crt"), ("key", "gateway.key"):
        site.edit(f"{name} ", f"<{name}>\n{(site.vpn / file).read_text()}</{name}>")
    site.edit("tls-crypt ", f"key-direction 1\n<tls-auth>\n{(site.vpn / 'tc.key').read_text()}</tls-auth>")
    conf = site.vpn / "server.conf"
    conf.write_bytes(b"# B\xfcro\r\n" + conf.read_bytes().replace(b"\n", b"\r\n"))
    site.init()
    assert 'tls_auth = "control-channel.key"' in site.config.read_text()
    assert_connects(site)


def a_server_certificate_of_another_authority_and_without_a_purpose(site: Site) -> None:
    new = ["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "group:P-256"]
    must([*new, "-subj", "/CN=Servers", "-keyout", "other.key", "-out", "other.crt"], cwd=site.vpn)
    issuer = ["-CA", "other.crt", "-CAkey", "other.key", "-addext", "basicConstraints=CA:false"]
    files = ["-keyout", "gateway.key", "-out", "gateway.crt"]
    must([*new, *issuer, "-subj", "/CN=the gateway", *files], cwd=site.vpn)
    site.add((site.vpn / "other.crt").read_text(), to="ca.crt")
    assert "verify-x509-name" in site.init("--issue")
    assert_connects(site)


def compression_is_pushed_and_options_are_compared(site: Site) -> None:
    site.add("compress lz4-v2", 'push "compress lz4-v2"', "tun-mtu 1400", "opt-verify")
    site.init()
    assert_connects(site)


def the_port_of_the_links_is_shared(site: Site) -> None:
    site.edit("port ", "port 21443")
    site.edit("proto ", "proto tcp")
    site.add("port-share 127.0.0.1 21444")
    assert "jeton listens on 127.0.0.1:21444" in site.init()
    assert_connects(site)


def fingerprints_in_an_included_file(site: Site) -> None:
    def line(user: str) -> str:
        certificate = site.pki / f"issued/{user}.crt"
        printed = must(["openssl", "x509", "-noout", "-fingerprint", "-sha256", "-in", certificate])
        return f"peer-fingerprint {printed.partition('=')[2]}"

    site.edit("ca ", "config clients.inc")
    site.edit("crl-verify ", "")
    site.write("clients.inc", line("mira"))
    site.init()
    assert_connects(site)
    site.write("clients.inc", line("noor"))
    wait_until("mira's refusal", lambda: site.get(site.mint("mira")) != 200)
    site.download("noor")


def the_users_name_keeps_its_rules(site: Site) -> None:
    site.add("client-config-dir ccd", "ccd-exclusive", "status status.log 1")
    site.write("ccd/mira", "ifconfig-push 10.77.0.50 255.255.255.0\n")
    site.write("ccd/noor", "disable\n")
    assert "one device" in site.init("--issue")
    site.edit(r"\[gate\]", f'[gate]\nstatus = "{site.vpn}/status.log"', of=site.config)
    site.start_vpn()
    site.serve()
    assert site.dial(site.download("mira")).address == "10.77.0.50"

    wait_until("the status", lambda: "\nmira," in (site.vpn / "status.log").read_text())
    # A node reads the file when it starts.
    site.node.stop()
    site.serve()

    def seen() -> list[str]:
        downloads = json.loads(site.jeton("downloads", "--format", "json").stdout)
        return [download["user"] for download in downloads if download["last_seen"]]

    assert wait_until("a download that was seen", seen) == ["mira"]
    assert not site.dial(site.download("noor")).is_up

    def remark(uses: str) -> bool:
        remarks = said(site.jeton("mint", "--user", "mira", "--uses", uses), 0)
        # With that line, mira's devices would share her fixed address.
        assert "duplicate-cn" not in remarks, remarks
        return "only one device" in remarks

    assert [remark("1"), remark("2"), remark("unlimited")] == [False, True, True]
    site.add("duplicate-cn")
    assert not remark("2")


def the_authority_certifies_clients_only(site: Site) -> None:
    site.init("--issue")
    said(site.jeton("ca", "new", "--dir", site.dir / "root"), 0)
    for directory in site.config.parent / "ca", site.dir / "root":
        authority = directory / "ca.crt"
        shown = must(["openssl", "x509", "-noout", "-subject", "-ext", "subjectKeyIdentifier", "-in", authority])
        name, _, identifier = shown.splitlines()
        assert name.endswith(" " + identifier.strip().replace(":", "").lower()[:8]), shown
        issued = directory / "issued.crt"
        new = ["openssl", "req", "-x509", "-nodes", "-newkey", "ed25519", "-keyout", os.devnull]
        issuer = ["-CA", authority, "-CAkey", directory / "ca.key", "-subj", "/CN=gateway"]
        must([*new, *issuer, "-addext", "basicConstraints=CA:false", "-out", issued])
        for purpose, code in ("sslclient", 0), ("sslserver", 2):
            verify = ["openssl", "verify", "-CAfile", authority, "-purpose", purpose, issued]
            said(site.run(*verify), code)


class Init(unittest.TestCase):
    def test_servers(self) -> None:
        stories = [
            a_pki_and_a_sample_in_a_home,
            a_profile_as_the_template,
            a_flat_directory_and_names_with_a_prefix,
            one_profile_for_two_instances,
            setup_checks_the_template_before_any_change,
            the_key_of_the_ca_is_elsewhere,
            all_keys_inline_with_crlf,
            a_server_certificate_of_another_authority_and_without_a_purpose,
            compression_is_pushed_and_options_are_compared,
            the_port_of_the_links_is_shared,
            fingerprints_in_an_included_file,
            the_users_name_keeps_its_rules,
            the_authority_certifies_clients_only,
        ]
        sites.each(self, {story.__name__: story for story in stories})
