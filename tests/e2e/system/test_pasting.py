"""The lines of `setup --undo` and the blocks of guide/ca.md do what they promise, and are harmless if
a step fails or if they are pasted twice. The key of the root CA has a passphrase."""

import base64
import re

import console
from installed_server import ADDRESS, InstalledServer
from machine import ENVIRONMENT, NAME
from terminal import paste
from test_guides import commands, section

SERVER = "/etc/openvpn/server"
PKI = f"{SERVER}/easy-rsa/pki"
OWN_CA = "/etc/jeton/ca/ca.crt"
SETUP = "jeton setup --yes --no-acme --restart-openvpn"
RIGHT, WRONG = "right-passphrase", "wrong-passphrase"


def without_own_crl(text: str) -> str:
    """Replaces the content of jeton's CRL, which the service signs again after a reload or a probe."""

    def masked(crl: re.Match[str]) -> str:
        return "jeton's CRL" if b"jeton" in base64.b64decode(crl[1]) else crl[0]

    return re.sub(r"-----BEGIN X509 CRL-----([^-]+)", masked, text)


def blocks(heading: str) -> list[list[str]]:
    """Returns the blocks of a section of guide/ca.md, with the line breaks in each command."""
    found = []
    for block in console.BLOCK.findall(section("ca.md", heading)):
        found.append([command.rstrip() for command in re.split("(?m)^# ", block)[1:]])
        assert len(found[-1]) == len(commands(block)), block
    return found


class Pasting(InstalledServer):
    layout = "nyr"
    pki = PKI

    def install(self, *users: str) -> None:
        self.start_machine()
        self.script("install", NAME, ADDRESS)
        self.must(f"ln -s /usr/share/easy-rsa/easyrsa {SERVER}/easy-rsa")
        for user in ("olga", *users):
            self.script("add", user)
        self.machine.install_jeton()

    def download(self, user: str, profile: str) -> None:
        self.must("cp /etc/jeton/tls/cert.pem /etc/ssl/certs/ca-certificates.crt")
        super().download(user, profile)

    def encrypt_root_key(self) -> None:
        encrypt = f"openssl pkey -in ca.key -aes256 -passout pass:{RIGHT} -out encrypted"
        self.must(f"cd {PKI}/private; {encrypt}; mv encrypted ca.key")

    def install_with_a_blocked_user(self) -> None:
        """Gives bob and mira devices from jeton, and blocks mira."""
        self.install()
        self.must(SETUP)
        for user in ("bob", "mira"):
            self.download(user, user)
        self.must("jeton user block mira --wait 60")
        self.encrypt_root_key()

    def paste(self, block: list[str], passphrase: str = RIGHT) -> tuple[int, str]:
        answers = {r"(?i:pass ?phrase)[^\n]*: ?": passphrase, "Continue with revocation: ": "yes"}
        return paste(self.machine.inside, ENVIRONMENT, block, answers)

    def assert_succeeds(self, block: list[str]) -> None:
        code, screen = self.paste(block)
        self.assertEqual(code, 0, screen)

    def assert_fails_harmlessly(self, block: list[str], passphrase: str = RIGHT) -> None:
        """Checks that the server keeps its files and its process."""
        state = (
            f"cat {self.pki}/ca.crt {SERVER}/ca.crt {SERVER}/crl.pem;"
            f" systemctl show --property InvocationID {self.unit}"
        )
        before = without_own_crl(self.must(state))
        code, screen = self.paste(block, passphrase)
        self.assertNotEqual(code, 0, screen)
        self.assertEqual(without_own_crl(self.must(state)), before, screen)

    def assert_after_restart(self, connecting: list[str], refused: list[str]) -> None:
        """A running server may still have a former CRL in memory."""
        self.must(f"systemctl reset-failed {self.unit}; systemctl restart {self.unit}")
        for profile in connecting:
            self.assert_connects(profile)
        for profile in refused:
            self.assert_is_refused(profile)

    def count_cas(self, file: str) -> int:
        return str(self.machine.file(file).read_text()).count("BEGIN CERTIFICATE")


class Undo(Pasting):
    def lines_of(self, command: str) -> list[str]:
        said = self.must(f"{command} 2>&1")
        return re.findall(r"(?m)^    cd .*\{\n(?:    .*\n)+?    \}$", said)

    def test_the_lines_revoke_the_ca_and_never_undo_a_block(self) -> None:
        self.install_with_a_blocked_user()
        lines = self.lines_of("jeton setup --undo --yes")
        self.assertEqual(self.lines_of("dpkg --purge jeton"), lines)

        self.assert_fails_harmlessly(lines, WRONG)
        self.must(f"mv {SERVER}/easy-rsa /root")
        code, screen = self.paste(lines)
        self.assertEqual((code, "cp: " in screen), (1, False), screen)
        self.must(f"mv /root/easy-rsa {SERVER}")
        self.assert_after_restart(["olga", "bob"], ["mira"])

        self.must(f"truncate --size -1 {SERVER}/crl.pem")
        for _ in range(2):
            self.assert_succeeds(lines)
            self.assert_after_restart(["olga"], ["bob", "mira"])
        self.assertNotIn("\n\n", self.must(f"cat {SERVER}/crl.pem"))

    def test_the_lines_for_users_run_as_the_owner_of_a_named_pki(self) -> None:
        self.layout = "angristan"
        self.install("bob", "mira")
        self.script("revoke", "mira")
        self.encrypt_root_key()
        self.must(f"useradd admin; mkdir /srv/admin; mv {SERVER}/easy-rsa /srv/admin")
        self.must("chown -hR admin: /srv/admin")
        self.pki = "/srv/admin/easy-rsa/pki"
        self.must(f"{SETUP} --certificates pki --pki {self.pki}")
        self.download("bob", "lost")
        self.must("jeton revoke --downloads --user bob --wait 60")
        lines = self.lines_of("jeton setup --undo --yes")

        self.assert_fails_harmlessly(lines, WRONG)
        for _ in range(2):
            self.assert_succeeds(lines)
            self.assert_after_restart(["olga"], ["lost", "mira"])
        self.assertEqual(self.must("find /srv/admin ! -user admin"), "")


class Manual(Pasting):
    def test_a_crl_is_installed_at_a_running_server_without_the_services(self) -> None:
        self.install("paul")
        self.must(SETUP)
        self.download("mira", "mira")
        self.must("jeton user block mira --wait 60; systemctl stop jeton jeton-enforce")
        easy_rsa = f"cd {SERVER}/easy-rsa; ./easyrsa --batch"
        self.must(f"cp -p {PKI}/index.txt /root; {easy_rsa} revoke paul; {easy_rsa} gen-crl")
        self.must(f"openssl crl -in {PKI}/crl.pem -outform der -out new.crl; rm {SERVER}/crl.pem")
        self.must("jeton crl install new.crl")
        self.assert_connects("olga")
        self.assert_is_refused("paul")
        self.assert_is_refused("mira")

        # A CRL is dated in whole seconds, and only a later one is installed.
        self.must(f"sleep 1; cp -p /root/index.txt {PKI}; {easy_rsa} gen-crl")
        self.assert_fails_harmlessly(["jeton crl install"])
        self.must("jeton crl install --drop-revocations")
        self.assert_connects("paul")

    def test_the_root_is_renewed(self) -> None:
        self.install_with_a_blocked_user()
        root, own = blocks("Renew the root CA")
        first_root = self.must(f"cat {PKI}/ca.crt")
        self.assert_fails_harmlessly(root, WRONG)
        self.assert_fails_harmlessly([line.replace(PKI, "/missing") for line in root])

        for is_link in (False, True):
            if is_link:
                self.must(f"ln -sf {PKI}/ca.crt {SERVER}/ca.crt")
            self.assert_succeeds(root)
            self.assertNotEqual(self.must(f"cat {SERVER}/ca.crt"), first_root)
            self.must(f"cmp {PKI}/ca.crt {SERVER}/ca.crt")
            self.assertIn(first_root, self.must(f"cat {PKI}/ca-before-renewal.crt*"))
            self.assert_connects("olga")

        self.assert_fails_harmlessly(own, WRONG)
        self.assert_succeeds(own)
        self.assert_fails_harmlessly(own)
        self.must(SETUP)
        self.download("paul", "paul")
        self.assert_after_restart(["olga", "bob", "paul"], ["mira"])

    def test_the_ca_is_replaced(self) -> None:
        self.install_with_a_blocked_user()
        revoke, install_crl, _ = blocks("Replace the CA")
        for block in (revoke, install_crl):
            self.assert_fails_harmlessly(block, WRONG)
        self.assert_after_restart(["olga", "bob"], ["mira"])

        self.assert_succeeds(revoke)
        self.assert_fails_harmlessly(revoke)
        for _ in range(2):
            self.assert_succeeds(install_crl)
            self.assert_after_restart(["olga"], ["bob", "mira"])

    def test_the_ca_is_added_once_for_clients_that_send_no_chain(self) -> None:
        self.install_with_a_blocked_user()
        [block] = blocks("Clients that send no chain")
        self.must("sed '/<extra-certs>/,/<.extra-certs>/d' bob.ovpn > bare.ovpn")
        self.must(f"sed -i /^capath/d {SERVER}/server.conf; truncate --size -1 {SERVER}/ca.crt")
        self.assert_fails_harmlessly([f"{line} --dir /missing" for line in block])

        for _ in range(2):
            self.assert_succeeds(block)
            self.assertEqual(self.count_cas(f"{SERVER}/ca.crt"), 2)
            self.assert_connects("olga")
            self.assert_connects("bare")
        self.assert_is_refused("mira")

    def test_a_separate_root_is_added_once(self) -> None:
        self.install()
        [block] = blocks("A separate root")
        block = [f"{line} --dir /etc/jeton/ca --openvpn {SERVER}/server.conf" for line in block]
        self.must("mkdir -p -m 700 /etc/jeton/ca")
        self.assert_fails_harmlessly(block)

        self.must("jeton ca new --dir /etc/jeton/ca")
        for _ in range(2):
            self.assert_succeeds(block)
            self.assertEqual([self.count_cas(f"{SERVER}/ca.crt"), self.count_cas(OWN_CA)], [2, 2])
            self.assert_connects("olga")

    def test_a_second_root_is_added_once_and_undo_gives_words_for_it(self) -> None:
        self.install()
        [block] = blocks("The root key")
        block = [line.replace("jeton setup", SETUP) for line in block]
        self.must("touch /root/vpn-root")
        self.assert_fails_harmlessly(block)

        self.must("rm /root/vpn-root")
        for _ in range(2):
            self.assert_succeeds(block)
            self.assertEqual(self.count_cas(f"{SERVER}/ca.crt"), 2)
            self.download("bob", "bob")
            self.assert_connects("olga")
            self.assert_connects("bob")

        said = self.must("jeton setup --undo --yes 2>&1")
        self.assertIn("remove it from the server's `ca` file", said)
        self.assertNotIn("easyrsa", said)
