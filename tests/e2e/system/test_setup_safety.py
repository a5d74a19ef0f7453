"""`jeton setup` and the packages break no VPN, lose no file, and say what they change and leave."""

import re
import shlex

import installers
from machine import NAME
from processes import wait_until
from terminal import rows
from test_setup import Installed
from tiers import long_story

SERVER = "/etc/openvpn/server"
SETUP = f"jeton setup --yes --restart-openvpn --no-acme --public-url https://{NAME}"
EASY_RSA = f"cd {SERVER}/easy-rsa; EASYRSA_BATCH=1 /usr/share/easy-rsa/easyrsa"


class Story(Installed):
    def device(self, user, host="127.0.0.1"):
        """Mints a link, and returns the file of the profile that it gives."""
        token = self.must(f"jeton mint --user {user} --format share").strip().rpartition("/")[2]
        profile = self.work / f"{user}.ovpn"
        profile.write_text(self.must(f"curl -fsSkg 'https://{host}/rest/GetProfileViaToken?token={token}'"))
        return profile

    def files(self):
        """Returns the content, owner, mode and ACL of everything below /etc/openvpn."""
        found = {}
        for entry in self.must("getfacl --recursive --absolute-names /etc/openvpn").strip().split("\n\n"):
            path = self.file(entry.splitlines()[0].removeprefix("# file: "))
            # OpenVPN writes this file.
            if path.name != "ipp.txt":
                found[path] = entry, path.read_bytes() if path.is_file() else None
        return found

    def changed_since(self, before):
        now = self.files()
        return {path.name for path in before | now if before.get(path) != now.get(path)}

    def run_printed_commands(self, said):
        self.must(re.search(r"(?m)^    cd .*\n(    .*\n)+", said)[0])

    def without_ca_key(self):
        self.must(f"{EASY_RSA} build-client-full alice nopass; {EASY_RSA} build-client-full bob nopass")
        self.must(f"rm {SERVER}/ca.key; mv {SERVER}/easy-rsa/pki/private/ca.key /root")


class Removal(Story):
    @long_story
    def test_names_each_difference_and_its_commands_work_after_a_purge(self):
        self.install(installers.angristan)
        self.must(f"cd {SERVER}; echo mine | tee server.conf.new server.conf.before-jeton /etc/jeton/notes")
        before = self.files()

        plan = self.must(f"{SETUP} --dry-run 2>&1")
        self.assertLessEqual(rows(plan), 22, plan)
        for named in "new CA", "pki/private/ca.key", "tls-crypt-v2.key", "TCP port 443", "jeton-grant":
            self.assertIn(named, plan)
        short = self.must(SETUP)
        alice, bob = self.device("alice"), self.device("bob", host="[::1]")
        self.must("jeton user block alice")
        for name in self.changed_since(before):
            # The name of the file in this directory follows from the new CA.
            named = re.sub(r"^[0-9a-f]{8}\.0$", "jeton-cas", name)
            self.assertIn(re.sub(r".*\.jeton-.*", "*.jeton-*", named), plan)
        for name in self.changed_since(before) & {path.name for path in before}:
            self.assertIn(name, short)

        counts = "(?s)1 device can still connect.*1 revoked device can connect again"
        said = self.must("jeton setup --undo --yes --restart-openvpn 2>&1")
        self.assertRegex(said, counts)
        stays = re.findall(r"(?m)/([^/\n]+)$", said.partition("This stays")[2])
        self.assertEqual(self.changed_since(before), set(stays) - {"server.conf.before-jeton"})

        # The service is stopped now, so these numbers come from the ledger's files.
        said = self.must("dpkg --purge jeton 2>&1")
        self.assertRegex(said, counts)
        self.assertEqual(self.must("ls -A /etc/jeton"), "notes\n")
        self.assert_connects(bob)
        self.run_printed_commands(said)
        self.must(f"systemctl restart {self.unit}")
        self.assert_is_refused(bob)
        self.assert_is_refused(alice)
        self.must(f"cd {SERVER}; openssl verify -crl_check -CRLfile crl.pem -CAfile ca.crt server_*.crt")

    def test_a_mistake_in_the_configuration_holds_up_neither_upgrade_nor_removal(self):
        self.install(installers.nyr)
        self.must(SETUP)
        self.device("alice")
        self.must("echo '[oops' >> /etc/jeton/jeton.toml")

        self.assertIn("jeton config check", self.must("dpkg --install ./jeton_*.deb 2>&1"))
        self.assertRegex(self.must("dpkg --status jeton"), "(?s)install ok installed.*ca-certificates")
        said = self.must("dpkg --purge jeton 2>&1")
        self.assertIn("1 device can still connect", said)
        self.run_printed_commands(said)


class Upgrade(Story):
    def assert_goes_on_working(self):
        self.machine.install_last_release()
        self.must(SETUP)
        alice = self.device("alice")
        self.must("jeton revoke --downloads --user alice")
        untouched = f"cat {SERVER}/server.conf /etc/jeton/jeton.toml; systemctl show -p MainPID {self.unit}"
        before = self.must(untouched)

        self.machine.install_jeton()
        self.must("systemctl is-active jeton; systemctl is-active jeton-enforce")
        # The package waits only for the units that it restarts by name.
        wait_until("jeton-grant", lambda: self.machine.run("systemctl is-active jeton-grant").returncode == 0)
        bob = self.device("bob")
        self.assert_connects(bob)
        self.assert_is_refused(alice)
        self.must("jeton revoke --downloads --user bob")
        self.assert_is_refused(bob)
        self.must("jeton config check; jeton doctor")
        self.assertEqual(self.must(untouched), before)

    @long_story
    def test_with_a_certificate_for_each_device(self):
        self.install(installers.angristan)
        self.assert_goes_on_working()
        # A server that 0.2.0 has set up lacks this line.
        self.replace(f"{SERVER}/server.conf", "^capath .*\n", "")
        self.must(f"rm -r {SERVER}/jeton-cas; systemctl restart {self.unit}")
        self.assertIn(f"capath {SERVER}/jeton-cas", self.must(f"{SETUP} --verbose"))
        self.assertIn("Nothing needs to change", self.must(SETUP))

    @long_story
    def test_with_the_gate(self):
        self.install(installers.angristan, edit=self.without_ca_key)
        self.assert_goes_on_working()
        # A server that 0.2.0 has set up lacks this line and this file.
        self.replace(f"{SERVER}/server.conf", "^tmp-dir .*\n", "")
        self.must(f"rm /etc/systemd/system/{self.unit}.service.d/jeton-gate.conf; systemctl daemon-reload")
        self.must(f"systemctl restart {self.unit}")
        self.assertRegex(self.must(f"{SETUP} --verbose"), "(?s)tmp-dir /dev/shm.*LimitNPROC")
        self.assertIn("Nothing needs to change", self.must(SETUP))


class WorkingVpn(Story):
    def override_unit(self, *settings):
        file = self.file(f"/etc/systemd/system/{self.unit}.service.d/override.conf")
        file.parent.mkdir(exist_ok=True)
        file.write_text("\n".join(["[Service]", *settings, ""]))
        self.must(f"systemctl daemon-reload; systemctl reset-failed; systemctl restart {self.unit}")

    def test_the_gate_works_with_a_full_temporary_directory_and_many_tasks_of_its_user(self):
        self.install(installers.angristan, edit=self.without_ca_key)
        self.must("mkdir /full; mount -t tmpfs -o size=4k none /full; head -c 4096 /dev/zero > /full/file")
        self.override_unit("Environment=TMPDIR=/full")
        self.conf.write_text(f"{self.original}tmp-dir /full\n")
        self.assertRegex(self.must(f"{SETUP} --dry-run 2>&1"), "gets no gate, because .* /full")

        self.conf.write_text(f"{self.original}script-security 1\n")
        self.must(SETUP)
        self.must("for _ in {1..10}; do systemd-run --service-type exec --uid $(id -u nobody) sleep 1h; done")
        alice, bob = self.device("alice"), self.device("bob")
        self.must("jeton revoke --downloads --user alice")
        self.assert_connects(bob)
        self.assert_is_refused(alice)

        said = self.must(f"mv ca.key {SERVER}/easy-rsa/pki/private; dpkg --purge jeton 2>&1")
        self.assertRegex(said, "1 device can still connect.* 1 revoked device can connect again")
        self.assertIn(f"{self.unit}.service.d/jeton-gate.conf", said)
        self.run_printed_commands(said)
        self.assert_connects(bob)
        self.assert_is_refused(alice)

    def test_a_later_crl_verify_of_the_administrator_wins_and_may_be_below_usr(self):
        conf, crl = f"{SERVER}/server.conf", "/usr/share/easy-rsa/crl.pem"
        self.install(installers.nyr, edit=lambda: self.replace(conf, "^crl-verify.*", f";crl-verify {crl}"))
        self.must(SETUP)
        alice, bob = self.device("alice"), self.device("bob")
        self.must("jeton user block alice")

        self.must(f"{EASY_RSA} build-client-full mira nopass")
        mira = self.work / "mira.ovpn"
        text = bob.read_text()
        for tag, name in ("cert", "issued/mira.crt"), ("key", "private/mira.key"):
            pem = self.must(f"sed -n '/^-----BEGIN/,$p' {SERVER}/easy-rsa/pki/{name}")
            text = re.sub(f"(?s)<{tag}>.*</{tag}>", f"<{tag}>\n{pem}</{tag}>", text)
        mira.write_text(text)
        self.assert_connects(mira)

        self.must(f"{EASY_RSA} revoke mira; {EASY_RSA} gen-crl; install -m 644 pki/crl.pem {crl}")
        self.replace(conf, "^;crl-verify", "crl-verify")
        self.must(f"systemctl restart {self.unit}")
        wait_until("jeton's CRL", lambda: self.file(crl).read_text().count("BEGIN X509 CRL") == 2)
        self.assert_connects(bob)
        self.assert_is_refused(alice)
        self.assert_is_refused(mira)

        self.must(SETUP)
        self.assertNotIn("jeton-crl.pem", self.conf.read_text())

    def test_adds_a_socket_only_where_the_server_may_create_it(self):
        # Under AppArmor, a socket in another place keeps OpenVPN from starting.
        self.install(installers.nyr)
        self.override_unit("ProtectSystem=strict", "ExecStart=", "ExecStart=/usr/sbin/openvpn server.conf")
        self.assertRegex(self.must(f"{SETUP} --dry-run 2>&1"), "no management socket, because .* sandbox")
        self.override_unit()

        # The kernel's list of profiles and the parser are stand-ins.
        def confined(command):
            loaded = "/sys/kernel/security/apparmor"
            script = f"set -e; mount -t tmpfs none /sys/kernel; mkdir -p {loaded}\n"
            script += f"echo 'openvpn (enforce)' > {loaded}/profiles; {command}"
            return self.machine.run(f"unshare --mount sh -c {shlex.quote(script)}")

        self.assertIn("no management socket, because AppArmor", confined(f"{SETUP} --dry-run").stderr)
        self.must(
            "mkdir -p /etc/apparmor.d/local; cd /etc/apparmor.d; echo '/srv/** r,' > local/openvpn\n"
            "echo 'profile openvpn { include if exists <local/openvpn> }' > openvpn"
        )
        local, parser = self.file("/etc/apparmor.d/local/openvpn"), self.file("/usr/sbin/apparmor_parser")
        parser.write_text('#!/bin/sh\n[ "$1" = --version ]\n')
        parser.chmod(0o755)
        self.assert_failed(confined(SETUP), "AppArmor did not load")
        self.assertEqual((local.read_text(), self.conf.read_text()), ("/srv/** r,\n", self.original))

        parser.write_text("#!/bin/sh\ncp /etc/apparmor.d/local/openvpn /root/loaded\n")
        self.assertIn("add to /etc/apparmor.d/local/openvpn", confined(SETUP).stdout)
        socket = re.search(r"management (\S+) unix", self.conf.read_text())[1]
        self.assertRegex(self.must("cat loaded"), rf"(?s)\n{socket} rw,\n.*/srv/\*\* r,")

    def test_leaves_a_managed_file_to_its_template(self):
        def edit():
            self.replace(f"{SERVER}/server.conf", "^crl-verify.*", "# Ansible managed")

        self.install(installers.nyr, edit=edit)
        before = self.files()
        said = self.must(f"{SETUP} 2>&1")
        self.assertEqual({path: state for path, state in self.files().items() if path in before}, before)

        self.conf.write_text(re.search(r"(?s)# BEGIN.*# END jeton setup\n", said)[0] + self.original)
        self.must(f"sleep 0.1; systemctl restart {self.unit}")
        self.assertIn("Nothing needs to change", self.must(SETUP))
        self.block_while_connected(self.device("alice"))
