"""`setup` on servers that the last release has set up, and on the servers of other systems."""

from installed_server import ADDRESS, InstalledServer
from machine import NAME

SERVER = "/etc/openvpn/server"
SETUP = "jeton setup --yes --restart-openvpn --move-pool --no-acme"


class Server(InstalledServer):
    layout = "nyr"

    def setUp(self):
        super().setUp()
        self.start_machine()
        self.script("install", NAME, ADDRESS)
        self.script("add", "olga")
        # The HTTPS certificate is self-signed.
        self.machine.file("/root/.curlrc").write_text("insecure\n")

    def assert_a_block_works(self):
        self.download("dora", "dora")
        self.block("dora", [self.connect("dora")])
        self.assert_is_refused("dora")
        self.assert_vpn_is_healthy()


class UpgradedPiVpn(Server):
    layout, unit = "pivpn", "openvpn@server"

    def test_keeps_working_and_switches_to_several_devices(self):
        self.machine.install_last_release()
        self.must(SETUP)
        self.download("mira", "laptop")

        self.machine.install_jeton()
        self.assert_a_block_works()

        self.must(f"{SETUP} --several-devices")
        self.download("mira", "phone")
        laptop, phone = self.connect("laptop"), self.connect("phone")
        self.assertTrue(laptop.has_traffic())
        # The laptop's certificate still has the user's name.
        name = self.machine.file("/root/laptop.ovpn").read_text().split()[3]
        self.assertIn("is out", self.must(f"jeton device revoke -- {name} 2>&1"))
        self.assertEqual([laptop.has_traffic(), phone.has_traffic()], [False, True])


class UpgradedWithoutCd(Server):
    def test_a_second_setup_lets_the_server_start_in_any_directory(self):
        absolute = rf"s,^(ca|cert|key|tls-crypt|ifconfig-pool-persist) ,&{SERVER}/,"
        self.must(f"sed -Ei '{absolute}; /^crl-verify/d' {SERVER}/server.conf")
        self.must(f"systemctl restart {self.unit}")
        self.machine.install_last_release()
        self.must(SETUP)
        # jeton 0.4.0 wrote relative paths.
        self.must(rf"sed -Ei 's,^(crl-verify|capath) {SERVER}/,\1 ,' {SERVER}/server.conf")
        self.must(f"grep -x 'crl-verify jeton-crl.pem' {SERVER}/server.conf")
        self.must(f"systemctl restart {self.unit}")

        self.machine.install_jeton()
        self.assertNotIn("restart openvpn", self.must(f"{SETUP} 2>&1"))
        command = f"/usr/sbin/openvpn --config {SERVER}/server.conf"
        self.override_unit(f"WorkingDirectory=/\nExecStart=\nExecStart={command}")
        self.assert_a_block_works()


class Arch(Server):
    def test_a_server_that_never_is_root_gets_a_socket(self):
        self.must(
            "useradd --system --uid $(($(id -u nobody) + 100000)) openvpn\n"
            f"sed -i '/^user /d; /^group /d' {SERVER}/server.conf\n"
            f"chown openvpn {SERVER} {SERVER}/*.* /run/openvpn-server{{,/*}}; chmod 750 {SERVER}"
        )
        # udev gives the device this mode, and the test machine has no udev.
        self.must("mknod -m 666 /dev/tun c 10 200; mount --bind /dev/tun /dev/net/tun")
        self.override_unit("User=openvpn\nAmbientCapabilities=CAP_NET_ADMIN")
        self.machine.install_jeton()
        self.must(SETUP)
        self.assert_a_block_works()


class Fedora(Server):
    def test_opens_the_directory_only_if_no_key_becomes_readable(self):
        self.must(f"chmod 750 {SERVER}; chmod 644 {SERVER}/tc.key")
        self.machine.install_jeton()
        state = "getfacl -Rp /etc/openvpn; ls /etc/jeton"
        before = self.must(state)
        self.assert_failed(self.machine.run(SETUP), f"could then read {SERVER}/tc.key")
        self.assertEqual(self.must(state), before)

        self.must(f"chmod 600 {SERVER}/tc.key; {SETUP}")
        self.assert_a_block_works()
