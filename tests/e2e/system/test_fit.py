"""jeton's CA costs no connection, and a profile asks for what the server needs."""

import re
import shutil
from pathlib import Path

import sites
from fixtures import Case
from processes import file_contents, must
from sites import Site, Word, said

PAM = "/usr/lib/openvpn/openvpn-plugin-auth-pam.so"
FROM_PKI = "Profiles get the PKI's own certificates"


def setup(site: Site, *options: Word, code: int = 0) -> str:
    place: list[Word] = ["--dir", site.config.parent, "--openvpn", site.vpn]
    quiet = ["--yes", "--no-acme", "--public-url", sites.URL]
    return said(site.run(site.program, "setup", *place, *quiet, *options), code)


def first_profile(site: Site) -> Path:
    site.start_vpn()
    site.serve()
    return site.download("mira")


def without_chain(profile: Path) -> Path:
    text, count = re.subn("(?s)<extra-certs>.*</extra-certs>", "", profile.read_text())
    assert count == 1
    profile.write_text(text)
    return profile


def assert_refused(site: Site, profile: Path, reason: str) -> None:
    client = site.start("refused", "openvpn", "--config", profile)
    assert site.servers["server"].logs(f"VERIFY ERROR: {reason}")
    client.kill()


def client_sends_no_chain(site: Site) -> None:
    site.edit("ca ", f"ca {site.pki}/ca.crt")
    original = (site.vpn / "server.conf").read_text()
    before = file_contents(site.pki)
    assert re.search(r"after a restart:\n +capath /\S+/jeton-cas", setup(site, "--verbose"))
    assert file_contents(site.pki) == before

    mira = without_chain(first_profile(site))
    assert site.connects(mira)
    said(site.jeton("revoke", "--downloads", "--user", "mira"), 0)
    assert_refused(site, mira, "depth=0, error=certificate revoked: CN=mira")
    assert site.connects(site.by_hand("noor"))
    assert site.connects(without_chain(site.download("noor")))

    setup(site, "--undo")
    assert (site.vpn / "server.conf").read_text() == original


def the_ca_file_still_decides(site: Site) -> None:
    setup(site)
    mira = without_chain(first_profile(site))
    site.node.stop()

    site.easy_rsa("init-pki")
    site.easy_rsa("--req-cn=Another CA", "build-ca", "nopass")
    site.copy("ca.crt")
    site.start_vpn()
    assert_refused(site, mira, "depth=1, error=unable to get issuer")


def the_pki_still_revokes_the_ca(site: Site) -> None:
    setup(site)
    mira = without_chain(first_profile(site))
    assert site.connects(mira)
    site.node.stop()

    shutil.copy(site.config.parent / "ca/ca.crt", site.pki / "issued/jeton.crt")
    site.easy_rsa("revoke", "jeton")
    site.easy_rsa("gen-crl")
    site.copy("crl.pem")
    assert_refused(site, mira, "depth=1, error=certificate revoked")


def renewed_ca(site: Site) -> None:
    setup(site)
    reissue_root(site, "CA:TRUE")
    said(site.jeton("ca", "renew", "--parent", site.pki, "--days", 5000), 0)
    assert "before its renewal" in said(site.jeton("config", "check"))

    assert "update jeton's CA" in setup(site)
    assert "before its renewal" not in said(site.jeton("config", "check"))
    assert "Nothing needs to change" in setup(site)
    assert site.connects(without_chain(first_profile(site)))


def server_in_a_chroot(site: Site) -> None:
    (site.vpn / "jail/tmp").mkdir(parents=True)
    shutil.move(site.vpn / "crl.pem", site.vpn / "jail")
    site.add("chroot jail")
    setup(site)
    assert site.connects(without_chain(first_profile(site)))


def reissue_root(site: Site, constraints: str) -> None:
    """Gives the PKI's CA a longer certificate with the same key, name and serial number."""
    text = f"basicConstraints={constraints}\nsubjectKeyIdentifier=hash\n"
    extensions = site.write(site.dir / "root.ext", text)
    sign = ["openssl", "x509", "-days", "9000", "-signkey", site.pki / "private/ca.key"]
    files = ["-in", site.vpn / "ca.crt", "-out", site.pki / "ca.crt"]
    must([*sign, "-clrext", "-extfile", extensions, *files])
    site.copy("ca.crt")


def limited_path_length(site: Site) -> None:
    reissue_root(site, "CA:TRUE,pathlen:0")
    assert "--certificates pki" in setup(site, "--certificates", "device", "--dry-run", code=1)
    assert re.search(f"{FROM_PKI}.*path length", setup(site))
    assert site.connects(first_profile(site))


def script_limits_the_depth(site: Site) -> None:
    script = site.write("depth.sh", '#!/bin/sh\n[ "$1" -le 1 ]\n', 0o755)
    site.add("script-security 2", f"tls-verify {script}")
    assert "sign a new CA" in setup(site, "--certificates", "device", "--dry-run")
    assert re.search(f"{FROM_PKI}.*tls-verify", setup(site))
    assert site.connects(first_profile(site))


def option_chooses_the_pki(site: Site) -> None:
    assert "capath" not in setup(site, "--certificates", "pki", "--verbose")
    assert 'source = "easy-rsa"' in site.config.read_text()
    assert "contradicts" in setup(site, "--certificates", "device", code=1)


def one_time_code(site: Site) -> None:
    site.add(f'plugin {PAM} "vpn login USERNAME password PASSWORD code OTP"')
    setup(site)
    site.serve()
    assert re.search("(?ms)^auth-user-pass$.*^static-challenge ", site.download("mira").read_text())


def optional_password(site: Site) -> None:
    site.add("script-security 2", "auth-user-pass-verify /bin/true via-file")
    site.add("auth-user-pass-optional")
    assert "Passwords are optional" in setup(site)
    assert site.connects(first_profile(site))


def tap_on_the_share_page(site: Site) -> None:
    site.edit("dev ", "dev tap")
    setup(site)
    site.serve()
    token = site.mint("mira").partition("token=")[2]
    page = site.dir / "page.html"
    assert site.get(f"{sites.URL}/t/{token}", "-A", "Mozilla/5.0 (iPhone)", to=page) == 200
    assert "uses TAP" in page.read_text()
    assert not re.search('openvpn://|class="qr"', page.read_text())


def sha1_pki(site: Site) -> None:
    site.easy_rsa("--digest=sha1", "build-server-full", "old", "nopass")
    site.copy("issued/old.crt", "private/old.key")
    site.add("cert old.crt", "key old.key", "tls-cipher DEFAULT:@SECLEVEL=0")
    assert "SHA-1" in setup(site)
    assert site.connects(first_profile(site))

    site.edit("tls-cert-profile", "", of=site.config.parent / "client-template.txt")
    assert "tls-cert-profile insecure" in said(site.jeton("config", "check"))


def point_to_point(site: Site) -> None:
    site.edit("server ", "tls-server\nifconfig 10.77.0.1 10.77.0.2")
    assert "point-to-point" in setup(site, code=1)
    assert not site.config.exists()


class Fit(Case):
    def test_the_ca_of_jeton_costs_no_connection(self) -> None:
        stories = [
            client_sends_no_chain,
            the_ca_file_still_decides,
            the_pki_still_revokes_the_ca,
            renewed_ca,
            server_in_a_chroot,
            limited_path_length,
            script_limits_the_depth,
            option_chooses_the_pki,
        ]
        sites.each(self, {story.__name__: story for story in stories})

    def test_a_profile_has_what_the_server_needs(self) -> None:
        stories = [one_time_code, optional_password, tap_on_the_share_page, sha1_pki, point_to_point]
        sites.each(self, {story.__name__: story for story in stories})
