"""A purge deletes jeton's scripts and sockets at a VPN server, unless the server may still use them."""

import installers
from processes import ROOT
from test_setup_safety import SERVER, SETUP, Story

PROGRESS = (ROOT / "tests/data/enforce-progress-1").read_text()
OF_JETON = "find /etc/openvpn /etc/systemd /run/openvpn-server /var/lib/misc -name '*jeton*' -printf '%f\\n'"


class Purge(Story):
    def purge(self):
        self.said = self.must("dpkg --purge jeton 2>&1")
        return set(self.must(OF_JETON).split())

    def purge_again(self):
        self.machine.install_jeton()
        return self.purge()

    def test_the_gate_stays_while_a_configuration_or_a_running_server_has_it(self):
        self.install(installers.angristan, edit=self.without_ca_key)
        self.must(SETUP)
        bob = self.device("bob")
        self.device("alice")
        self.must("jeton revoke --downloads --user alice")
        used = {"jeton-gate.sh", "jeton-gate.conf", "jeton-server.sock"}
        self.assertLessEqual(used, self.purge())
        self.assert_connects(bob)

        # The lines move into an included file.
        self.must(f"cd {SERVER}; mv server.conf /etc/all.inc; echo 'config \"/etc/all.inc\"' > server.conf")
        self.must(f"systemctl restart {self.unit}")
        self.assertLessEqual(used, self.purge_again())

        # The saved configuration comes back with its old date, and the server still runs the gate.
        self.must(f"cd {SERVER}; cp -p server.conf.before-jeton old; mv old server.conf")
        self.assertLessEqual(used, self.purge_again())
        self.assertIn("jeton-gate.sh stays", self.said)
        self.assert_connects(bob)

        self.must(f"systemctl restart {self.unit}")
        kept = {"jeton-gate.rules", "jeton-gate.rules.jeton-kept", "server.conf.before-jeton"}
        self.assertEqual(self.purge_again(), kept)

    def test_after_undo_only_records_certificates_and_the_saved_configuration_stay(self):
        self.install(installers.nyr, "/etc/openvpn")
        self.must(SETUP)
        alice, bob = self.device("alice"), self.device("bob")
        self.must("jeton user block alice; test -S /etc/openvpn/jeton-sockets/jeton-server.sock")
        self.must("jeton setup --undo --yes --restart-openvpn")
        # jeton 0.4.0 gave its progress file this name, so Debian starts it as a VPN server.
        self.file("/etc/openvpn/crl.pem.jeton-server.conf").write_text(PROGRESS)
        bogus = "openvpn@crl.pem.jeton-server"
        self.machine.run(f"systemctl start {bogus}")
        self.file("/etc/openvpn/client/mine.jeton-test.conf").write_text("client\n")
        self.file("/etc/openvpn/.crl.pem.jeton-tmp").write_text("half a CRL")

        left = self.purge()
        [ca] = (name for name in left if name.startswith("jeton-ca-"))
        records = {ca, "jeton-cas", "crl.pem.jeton-kept", "jeton-revocations"}
        self.assertEqual(left, records | {"server.conf.before-jeton", "mine.jeton-test.conf"})
        self.assertEqual(self.machine.run(f"systemctl is-active {bogus}").stdout, "inactive\n")
        self.must(f"systemctl restart {self.unit}")
        self.assert_connects(bob)
        self.assert_is_refused(alice)
