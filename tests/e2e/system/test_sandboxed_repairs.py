"""What jeton-enforce repairs at a VPN server from within the sandbox of its packaged unit."""

import installers
from processes import wait_until
from test_setup import Installed

OLD_PROGRESS = "/etc/openvpn/crl.pem.jeton-server.conf"
STRAY_UNIT = "openvpn@crl.pem.jeton-server"


class SandboxedRepairs(Installed):
    def test_a_closed_crl_and_the_progress_file_of_release_0_4_0(self) -> None:
        self.install(installers.nyr, "/etc/openvpn")
        alice = self.download(self.set_up("127.0.0.1"))
        crl = self.file("/etc/openvpn/crl.pem")
        self.must("cd /etc/openvpn; install -m 600 easy-rsa/pki/crl.pem closed; cp -a closed crl.pem")
        wait_until("a readable CRL", lambda: crl.stat().st_mode & 0o777 == 0o644)
        self.assert_connects(alice)

        # A boot runs Debian's generator, and then starts the units that it has listed.
        self.must("systemctl stop jeton-enforce")
        self.file(OLD_PROGRESS).write_text("jeton enforce 1\ncut 0\nlines a\n")
        self.machine.run(f"systemctl daemon-reload; systemctl start {STRAY_UNIT}")
        state = f"systemctl show --value --property ActiveState {STRAY_UNIT}"
        self.assertEqual(self.must(state).strip(), "activating")
        self.assertIn(STRAY_UNIT, self.must("systemctl list-dependencies --plain openvpn"))

        self.must("systemctl start jeton-enforce")
        wait_until("the end of the unit", lambda: self.must(state).strip() == "inactive")
        wait_until("systemd to forget it", lambda: "jeton" not in self.must("systemctl show -p Wants openvpn"))
        self.assertEqual(self.must("ls /etc/openvpn/*.conf"), "/etc/openvpn/server.conf\n")
        self.assertEqual(self.must("systemctl --failed --no-legend"), "")
        self.block_while_connected(alice)
