"""jeton beside PiVPN, whose server admits only listed TLS keys and gives each user a fixed address.

The layout follows pivpn/pivpn aa96de7: `install.sh`, `makeOVPN.sh` and `removeOVPN.sh`."""

import base64
import itertools
import re
import shutil
import unittest
from pathlib import Path

import sites
from processes import ENVIRONMENT, file_contents, must, wait_until
from sites import Site, Word, said
from terminal import converse

# The server refuses the key of jeton's test device too, and logs no name for either.
CLIENT_ADDRESS = "127.0.0.7"
KEY_REFUSED = rf"{re.escape(CLIENT_ADDRESS)}:\d+ TLS CRYPT V2 VERIFY SCRIPT ERROR"

VERIFY = """\
#!/bin/bash
[[ $script_type == tls-crypt-v2-verify && $metadata_type == 0 ]] || exit 1
grep -q " $(head -c 22 "$metadata_file")$" "{}"
"""


class PiVpn:
    """Turns a site into a server of PiVPN, and does what `pivpn add` and `pivpn revoke` do."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.conf = site.vpn / "server.conf"
        self.listed = site.write(site.dir / "pivpn/tc-v2-metadata.txt", "")
        self.script = site.write(site.dir / "pivpn/TLSCryptV2Verify.sh", VERIFY.format(self.listed), 0o755)
        self.key = site.pki / "tc-v2/server.key"
        self.key.parent.mkdir()
        must(["openvpn", "--genkey", "tls-crypt-v2-server", self.key])
        (site.vpn / "client-common.txt").rename(site.pki / "Default.txt")
        (site.vpn / "ccd").mkdir()
        site.edit("ca ", f"ca {site.pki}/ca.crt")
        site.edit("tls-crypt ", f"tls-crypt-v2 {self.key}\ntls-crypt-v2-verify {self.script}\nscript-security 2")
        site.add(f"client-config-dir {site.vpn}/ccd", "remote-cert-tls client", "tls-version-min 1.3")
        site.program = site.public_program()
        self.setup_command: list[Word] = [site.program, "setup", "--no-acme", "--dir", site.config.parent]
        self.setup_command += ["--openvpn", site.vpn, "--public-url", sites.URL]

    def profile(self, user: str, key_id: str) -> Path:
        """Returns a profile with the certificate of `user`, and a TLS key with this id."""
        key = self.key.with_name(f"{key_id}.key")
        metadata = base64.b64encode(key_id.encode()).decode()
        must(["openvpn", "--tls-crypt-v2", self.key, "--genkey", "tls-crypt-v2-client", key, metadata])
        profile = self.site.by_hand(user)
        without_key = profile.read_text().partition("<tls-crypt>")[0]
        profile.write_text(f"{without_key}<tls-crypt-v2>\n{key.read_text()}</tls-crypt-v2>\n")
        return profile

    def add(self, user: str) -> Path:
        self.site.easy_rsa("build-client-full", user, "nopass")
        key_id = user.ljust(22, "0")
        self.site.add(f"{user} {key_id}", to=self.listed)
        taken = "".join(file.read_text() for file in (self.site.vpn / "ccd").iterdir())
        host = next(host for host in itertools.count(2) if f"10.77.0.{host} " not in taken)
        self.site.write(f"ccd/{user}", f"ifconfig-push 10.77.0.{host} 255.255.255.0\n")
        return self.profile(user, key_id)

    def revoke(self, user: str) -> None:
        self.site.easy_rsa("revoke", user)
        self.site.easy_rsa("gen-crl")
        shutil.copyfile(self.site.pki / "crl.pem", self.site.vpn / "crl.pem")
        (self.site.vpn / "ccd" / user).unlink()
        self.site.edit(f"{user} ", "", of=self.listed)

    def setup(self, *options: Word, code: int = 0) -> str:
        return said(self.site.run(*self.setup_command, "--yes", *options), code)

    def assert_refused(self, profile: Path, reason: str) -> None:
        """A slow server is silent too, so this waits for the reason in the server's log."""
        server = self.site.servers["server"]
        start = len(server.log)
        bound = profile.read_text().replace("\nnobind\n", f"\nlocal {CLIENT_ADDRESS}\nlport 0\n")
        config = self.site.write(self.site.dir / "refused.ovpn", bound, 0o600)
        client = self.site.start("refused", "openvpn", "--config", config, "--ifconfig-noexec")
        wait_until(reason, lambda: re.search(reason, server.log[start:]) or client.has_logged(sites.UP))
        client.kill()
        assert not client.has_logged(sites.UP), client.log


def old_and_new_users_side_by_side(site: Site) -> None:
    pivpn = PiVpn(site)
    olga, unlisted = pivpn.add("olga"), pivpn.profile("noor", "x" * 22)
    site.start_vpn()
    plan = pivpn.setup("--move-pool", "--verbose")
    assert f"hand all others to {pivpn.script}" in plan and "Restart the VPN server" in plan, plan
    site.start_vpn()
    site.serve()
    assert "Nothing needs to change." in pivpn.setup("--dry-run")

    old, profile = site.dial(olga), site.download("ines")
    new = site.dial(profile)
    assert (old.address, new.address) == ("10.77.0.2", "10.77.0.128")
    assert old.passes_ping() and new.passes_ping()
    pivpn.assert_refused(unlisted, KEY_REFUSED)

    for user, tunnel in ("ines", new), ("olga", old):
        said(site.jeton("user", "block", user), 0)
        # An idle client may not learn that it was disconnected.
        assert site.servers["server"].logs(rf"{user}\S* SIGTERM\[soft,")
        tunnel.client.kill()
    pivpn.assert_refused(profile, "of ines is revoked")
    pivpn.assert_refused(olga, "certificate revoked: CN=olga")

    paul = pivpn.add("paul")
    tunnel = site.dial(paul)
    assert tunnel.address == "10.77.0.3" and tunnel.passes_ping()
    tunnel.client.kill()
    pivpn.revoke("paul")
    pivpn.assert_refused(paul, KEY_REFUSED)
    assert site.connects(site.download("jana"))
    pivpn.assert_refused(profile, "of ines is revoked")


def the_script_stays_in_force_without_jeton(site: Site) -> None:
    pivpn = PiVpn(site)
    olga, unlisted = pivpn.add("olga"), pivpn.profile("noor", "x" * 22)
    original = pivpn.conf.read_text()
    assert "fixed address of olga (10.77.0.2)" in pivpn.setup()
    assert "ifconfig-pool" not in pivpn.conf.read_text()
    site.start_vpn()
    site.serve()
    assert "fixed-address-in-pool" in said(site.jeton("config", "check"), 0)
    ines = site.download("ines")
    site.node.stop()

    # The package is removed.
    said(site.run("umount", "--lazy", site.program), 0)
    assert site.connects(ines) and site.connects(olga)
    pivpn.assert_refused(unlisted, KEY_REFUSED)

    site.public_program().unlink()
    site.public_program()
    undone = pivpn.setup("--undo")
    assert "DEVICES FROM JETON NO LONGER CONNECT" in undone and "connect only while" in undone, undone
    assert pivpn.conf.read_text() == original


def follows_a_change_of_the_own_line(site: Site) -> None:
    pivpn = PiVpn(site)
    end = f"jeton admin-link --config {site.config}\r\n"
    dialogue = (("]: ", "\n"), ("Go ahead? [Y/n] ", "\n"), (end, ""))
    code, screen = converse([*map(str, [*site.inside, *pivpn.setup_command])], ENVIRONMENT, dialogue)
    assert code == 0 and "ifconfig-pool 10.77.0.128 10.77.0.254\n" in pivpn.conf.read_text(), screen

    other = site.write("other check", '#!/bin/sh\n[ "$1" = "open sesame" ]\n', 0o755)
    site.edit(f"tls-crypt-v2-verify {pivpn.script}", f"tls-crypt-v2-verify \"'{other}' 'open sesame'\"")
    assert "own-key-check" in said(site.jeton("config", "check"))
    assert "sesame" not in pivpn.setup("--verbose")
    assert "own-key-check" not in said(site.jeton("config", "check"))
    site.start_vpn()
    assert site.connects(pivpn.profile("noor", "x" * 22))


def refuses_a_server_that_cannot_run_the_gate(site: Site) -> None:
    pivpn = PiVpn(site)
    site.add("chroot .")
    before = file_contents(site.vpn)
    failure = pivpn.setup(code=1)
    assert str(pivpn.script) in failure and "`chroot`" in failure, failure
    assert file_contents(site.vpn) == before
    assert not site.config.parent.exists()


class BesidePiVpn(unittest.TestCase):
    def test_keeps_the_list_of_keys_and_the_fixed_addresses_of_pivpn(self) -> None:
        stories = (
            old_and_new_users_side_by_side,
            the_script_stays_in_force_without_jeton,
            follows_a_change_of_the_own_line,
            refuses_a_server_that_cannot_run_the_gate,
        )
        sites.each(self, {story.__name__: story for story in stories})
