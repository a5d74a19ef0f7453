"""The guards between the service and root: the service reads only the secrets that it needs, root
trusts nothing that the service can write, and a playbook that sets modes finds nothing to change."""

import os
import re
import shutil
import unittest
from collections.abc import Callable
from functools import partial
from pathlib import Path

import sites
import test_guides
from processes import must, wait_until
from sites import Process, Site, said

USER = 4711
AS_SERVICE = "setpriv", "--reuid", USER, "--regid", USER, "--clear-groups"


def prepare(site: Site, source: str) -> None:
    """Creates a node whose ledger belongs to the service, as the packages do."""
    site.program = site.public_program()
    site.init(*["--issue"] * (source == "issue"))
    text = re.sub("(?m)^(audit|crl|rules) = .*$", "", site.config.read_text())
    if source == "directory":
        site.write("clients/mira.ovpn", site.by_hand("mira").read_text())
        text = re.sub("(?m)^(pki|template|tls_crypt) = .*$", "", text)
        text = text.replace('"easy-rsa"', f'"directory"\nroot = "{site.vpn}/clients"')
    site.config.write_text(text)
    must(["chown", "-R", f"{USER}:{USER}", site.config.parent / "ledger"])


def grant(site: Site) -> None:
    output = said(site.jeton("config", "grant"), 0)
    assert "warning" not in output, output


def follow(site: Site) -> Process:
    return site.start("grant", site.program, "config", "grant", "--follow", "--config", site.config)


def tree(site: Site) -> list[Path]:
    return [site.vpn, *site.vpn.rglob("*")]


def modes(site: Site) -> dict[Path, int]:
    return {path: path.stat().st_mode for path in tree(site)}


def set_modes(site: Site, of_files: int, of_directories: int) -> None:
    for path in tree(site):
        path.chmod(of_directories if path.is_dir() else of_files)


def readable_keys(site: Site) -> set[str]:
    """Returns the private keys that the service can read, besides its own key for HTTPS."""
    files = [*tree(site), *site.config.with_suffix(".copies").rglob("*")]
    found = site.run(*AS_SERVICE, "grep", "-ls", "PRIVATE KEY", *files).stdout
    return {Path(line).name for line in found.splitlines()} - {"key.pem"}


def can(site: Site, access: str, path: Path) -> bool:
    return site.run(*AS_SERVICE, "test", access, path).returncode == 0


def reads_only_the_keys_it_needs(source: str, directory: str, site: Site) -> None:
    site.copy("private/ca.key")
    site.write("old/mira.ovpn", site.by_hand("mira").read_text())
    passphrase = site.write("passphrase", "sesame")
    prepare(site, source)
    set_modes(site, 0o644, 0o755)
    if directory != "open":
        site.vpn.chmod(0o700)
    if directory == "opened by 0.2.0":
        must(["setfacl", "-m", f"u:{USER}:x", site.vpn])

    grant(site)
    needed = {"mira.key", "noor.key"} if source == "easy-rsa" else set()
    assert readable_keys(site) == needed, readable_keys(site)
    assert can(site, "-r", passphrase) == (directory == "open")
    assert said(site.jeton("config", "grant"), 0) == ""
    site.serve(*AS_SERVICE)
    site.download("mira")

    follow(site)
    site.write("later.ovpn", site.by_hand("noor").read_text())
    wait_until("the new key to be closed", lambda: readable_keys(site) == needed)


def changes_no_mode(site: Site) -> None:
    site.edit("user ", "")
    prepare(site, "issue")
    set_modes(site, 0o600, 0o700)
    site.config.chmod(0o600)
    before = modes(site)
    grant(site)
    assert modes(site) == before and site.config.stat().st_mode & 0o777 == 0o600
    site.serve(*AS_SERVICE)
    site.download("mira")

    key = site.vpn / "tc.key"
    must(["openvpn", "--genkey", "secret", key])
    assert "jeton config grant" in said(site.jeton("config", "check"))
    follow(site)
    profile = site.dir / "new.ovpn"
    line = key.read_text().splitlines()[5]
    link = partial(site.mint, "mira")
    wait_until("the key", lambda: site.get(link(), to=profile) == 200 and line in profile.read_text())
    site.start_vpn()
    assert site.connects(profile)


def undoes_no_chmod(source: str, site: Site) -> None:
    site.edit("user ", "")
    prepare(site, source)
    set_modes(site, 0o600, 0o700)
    wanted = modes(site)
    # 0.2.0 left these entries.
    must(["setfacl", "-m", f"u:{USER}:x", site.vpn])
    must(["setfacl", "-m", f"u:{USER}:r", site.vpn / "tc.key"])
    grant(site)
    site.serve(*AS_SERVICE)
    follow(site)

    set_modes(site, 0o600, 0o700)
    link = site.mint("mira")
    wait_until("the profile", lambda: site.get(link) == 200)
    grant(site)
    assert modes(site) == wanted
    site.node.stop()
    site.serve(*AS_SERVICE)
    site.download("mira")
    if source != "issue":
        assert site.get(site.mint("omar")) == 404
    if source == "easy-rsa":
        site.easy_rsa("revoke", "noor")
        wait_until("the copy to go", lambda: readable_keys(site) == {"mira.key"})
        assert site.get(site.mint("noor")) == 404


def undo_restores_all_permissions(site: Site) -> None:
    site.add(f"management {site.vpn}/management.sock unix")
    site.vpn.chmod(0o700)
    prepare(site, "easy-rsa")
    permissions = partial(site.run, "getfacl", "-pn", *tree(site))
    before = permissions().stdout
    grant(site)
    assert permissions().stdout != before
    said(site.run(site.program, "setup", "--undo", "--yes", "--dir", site.config.parent), 0)
    assert permissions().stdout == before
    assert not any(site.config.with_suffix(".copies").iterdir())


def no_link_chooses_the_user(site: Site) -> None:
    prepare(site, "issue")
    for name, owner in ("state", USER), ("other", 4712):
        (site.dir / name).mkdir()
        os.chown(site.dir / name, owner, owner)
    ledger = site.dir / "state/ledger"
    site.edit("dir = ", f'dir = "{ledger}"', of=site.config)
    for target in site.dir / "other", Path("/"):
        said(site.run(*AS_SERVICE, "ln", "-sfn", target, ledger), 0)
        assert "cannot tell which user" in said(site.jeton("config", "grant"), 1)
    assert "user:4712" not in said(site.run("getfacl", "-Rn", site.config.parent), 0)


def no_pipe_holds_up_root(site: Site) -> None:
    prepare(site, "issue")
    ledger = site.config.parent / "ledger"
    for path in ledger / "log/place", *ledger.glob("*.toml"):
        path.unlink(missing_ok=True)
        os.mkfifo(path)
        assert re.search(f"{path.name}.*not a regular file", said(site.jeton("config", "check"), 1))


def a_new_socket_is_closed_at_once(source: str, place: str, mode: int, site: Site) -> None:
    socket = site.dir / place / "management.sock"
    socket.parent.mkdir(exist_ok=True)
    socket.parent.chmod(mode)
    site.add(f"management {socket} unix")
    prepare(site, source)
    grant(site)
    site.start_vpn()
    assert socket.is_socket() and not can(site, "-w", socket)


def a_socket_that_stays_open_is_reported(site: Site) -> None:
    site.add(f"management {site.dir}/management.sock unix")
    prepare(site, "issue")
    grant(site)
    assert "management-socket-exposed" in said(site.jeton("config", "check"), 0)


def an_emptied_cache_comes_back(site: Site) -> None:
    site.use_tls_crypt_v2()
    site.init("--issue")
    shutil.chown(site.config.parent / "ledger", USER)
    assert follow(site).logs("can read")
    said(site.run("rm", "-r", "/var/cache/jeton"), 0)
    wait_until("the directory", lambda: can(site, "-w", Path("/var/cache/jeton")))


class Grant(unittest.TestCase):
    def test_the_service_reads_only_the_keys_it_needs(self) -> None:
        # Opening a directory for the service must not open the `ca.key` in it.
        stories = {
            f"{source}, {directory}": partial(reads_only_the_keys_it_needs, source, directory)
            for source, directory in [
                ("issue", "closed"),
                ("issue", "opened by 0.2.0"),
                ("easy-rsa", "closed"),
                ("easy-rsa", "open"),
            ]
        }
        sites.each(self, stories)

    def test_a_playbook_finds_no_mode_to_change(self) -> None:
        # A playbook runs `chmod 600` on the TLS key each time. jeton must not undo that.
        stories: dict[str, Callable[[Site], None]] = {"new machine": changes_no_mode}
        for source in "issue", "easy-rsa", "directory":
            stories[source] = partial(undoes_no_chmod, source)
        sites.each(self, stories)

    def test_undo_restores_all_permissions(self) -> None:
        sites.each(self, {"undo": undo_restores_all_permissions})

    def test_root_trusts_nothing_in_the_directories_of_the_service(self) -> None:
        stories = no_link_chooses_the_user, no_pipe_holds_up_root, an_emptied_cache_comes_back
        sites.each(self, {story.__name__: story for story in stories})

    def test_a_restart_does_not_open_the_management_socket(self) -> None:
        stories = {
            "open to all": partial(a_new_socket_is_closed_at_once, "issue", "run", 0o755),
            "opened": partial(a_new_socket_is_closed_at_once, "easy-rsa", "openvpn/server", 0o700),
            "shared": a_socket_that_stays_open_is_reported,
        }
        sites.each(self, stories)


class Packaged(test_guides.Guide):
    def test_the_packaged_service_reads_no_private_key_but_its_own(self) -> None:
        # Ansible's default mode leaves only the directories to protect the keys.
        self.must("chmod -R a+rX /etc/openvpn/server; systemctl restart jeton")
        self.assertIn("BEGIN PRIVATE KEY", self.profile_of("alice"))

        places = "/etc/openvpn /etc/jeton /var/lib/jeton /var/cache/jeton /var/log/jeton /run/jeton"
        keys = self.must(f"grep -rl -e '^-----BEGIN.*PRIVATE KEY' {places}").split()
        self.assertIn("/etc/openvpn/server/easy-rsa/pki/private/ca.key", keys)
        readable = self.machine.run(f"runuser -u jeton -- grep -ls PRIVATE {' '.join(keys)}").stdout
        self.assertCountEqual(
            readable.split(), ["/etc/jeton/ca/ca.key", "/etc/jeton/jeton.copies/etc/jeton/tls/key.pem"]
        )

        self.must("chmod -R go= /etc/openvpn/server; systemctl restart jeton")
        self.assertIn("BEGIN PRIVATE KEY", self.profile_of("bob"))
        self.assertEqual(self.must("find /etc/openvpn/server -perm /077 -not -name '*jeton*'"), "")
