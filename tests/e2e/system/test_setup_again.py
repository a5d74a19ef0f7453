"""`jeton setup` on a home server, and after the machine has changed."""

import re
import shutil

import installers
from console import steps_of_page
from installed_server import ADDRESS, InstalledServer
from machine import ENVIRONMENT, NAME
from pebble import Pebble
from processes import ROOT, free_port, must, wait_until
from terminal import press_enter, rows
from test_guides import made_by
from test_setup_safety import EASY_RSA, SERVER, SETUP, Story
from tiers import long_story

LOCAL, PUBLIC = "192.168.1.50", "203.0.113.7"
NOTHING = "Nothing needs to change"


def acme_options(case, pebble):
    """Makes the machine trust `pebble`, and returns the options for it."""
    case.enterContext(pebble)
    shutil.copy(pebble.ca_file, case.machine.file("/etc/ssl/directory.pem"))
    case.must("cat >> /etc/ssl/certs/ca-certificates.crt", input=pebble.roots.read_text())
    return f"--acme-directory {pebble.url} --acme-ca-file /etc/ssl/directory.pem"


class Home(InstalledServer):
    """PiVPN next to Pi-hole, behind a router that does not loop connections back."""

    layout, unit = "pivpn", "openvpn@server"

    def add_router_and_pihole(self):
        self.machine.file("/etc/hosts").write_text(f"127.0.0.1 localhost\n{PUBLIC} {NAME}\n")
        self.must(f"""
            ip netns add router; ip netns add world
            ip link add home up type veth peer lan netns router
            ip -n router link add wan up type veth peer eth0 netns world
            ip -n router link set lan up; ip -n world link set eth0 up
            ip address add {LOCAL}/24 dev home; ip route replace default via 192.168.1.1
            ip -n router address add 192.168.1.1/24 dev lan; ip -n router address add {PUBLIC}/24 dev wan
            ip -n world address add 203.0.113.9/24 dev eth0
            ip netns exec router nft 'table ip nat {{ chain in {{ type nat hook prerouting priority 0; }}; }}'
            cp /usr/bin/socat /usr/bin/pihole-FTL
            for port in 80 443; do systemd-run pihole-FTL TCP-LISTEN:$port,fork EXEC:true; done
        """)
        router = f"--net={self.machine.file('/run/netns/router')}"
        must(["nsenter", router, "sysctl", "-qw", "net.ipv4.ip_forward=1"])

    def forward(self, protocol, outer, inner):
        rule = f"iif wan {protocol} dport {outer} dnat to {LOCAL}:{inner}"
        self.must(f"ip netns exec router nft add rule ip nat in {rule}")

    def start_acme_server(self):
        """Starts Pebble, whose validation comes from outside the router. Returns the options for it."""
        port = free_port()
        relay = f"ip netns exec world socat - TCP:{PUBLIC}:443"
        self.machine.file("/root/relay").write_text(relay)
        self.must(f"systemd-run socat TCP-LISTEN:{port},fork 'EXEC:sh /root/relay'")
        return acme_options(self, Pebble(tls_port=port))

    def test_enter_and_one_router_rule_give_a_trusted_link(self):
        self.start_machine()
        self.script("install", NAME, LOCAL)
        self.add_router_and_pihole()
        self.forward("tcp", 443, 8443)
        self.machine.install_jeton()
        self.must("ufw allow 443/tcp; ufw --force enable")
        rules = self.must("ufw status")

        setup = self.machine.inside(f"jeton setup {self.start_acme_server()}")
        code, screen = press_enter(setup, ENVIRONMENT)
        self.assertEqual(code, 0, screen)
        self.assertIn(f"forward TCP port 443 to {LOCAL}, port 8443.\r\nGo ahead?", screen)
        self.assertLessEqual(rows(screen), 30, screen)
        self.assertRegex(screen, r"\nReady\. .*\n.*\n\Z")
        self.assertNotRegex(screen, "warning|capath|the gate")
        link = self.must("jeton mint --user alice --format share").strip()
        self.assertTrue(link.startswith(f"https://{NAME}/t/"))
        self.assertIn("</cert>", self.must(f"ip netns exec world curl -fsSL -d '' {link}"))
        self.assertIn(NOTHING, self.must("jeton setup --yes"))

        self.must("jeton setup --undo --yes")
        self.assertEqual(self.must("ufw status"), rules)


class NewAddress(InstalledServer):
    layout = "nyr"

    @long_story
    def test_enter_moves_the_server_its_nat_rule_profiles_and_links(self):
        new = "192.0.2.250"
        self.start_machine()
        self.script("install", ADDRESS, ADDRESS)
        rule = f"POSTROUTING -t nat -s 10.8.0.0/24 -j SNAT --to {ADDRESS}"
        self.machine.file("/etc/systemd/system/openvpn-iptables.service").write_text(
            f"[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=iptables -A {rule}\nExecStop=iptables -D {rule}\n"
        )
        self.must("systemctl start openvpn-iptables")
        self.machine.install_jeton()
        self.must(f"jeton setup --yes --restart-openvpn {acme_options(self, Pebble())}")
        self.download("alice", "old")

        self.must(f"ip address delete {ADDRESS}/24 dev lan; ip address add {new}/24 dev lan")
        code, screen = press_enter(self.machine.inside("jeton setup"), ENVIRONMENT)
        self.assertEqual(code, 0, screen)
        shown = steps_of_page((ROOT / "docs/guide/address.md").read_text())[0]
        self.assertTrue(shown.shows(screen), screen)
        self.assertEqual(re.findall(r"--to-source (\S+)", self.must("iptables-save")), [new])

        links = self.must(re.search("Send new ones: (.*)\r", screen)[1])
        link = re.search(rf"https://{new}/t/[\w-]+", links)[0]
        self.must(f"curl -fsSL -d '' -o new.ovpn {link}")
        self.assert_connects("new")
        self.assertIn(NOTHING, self.must("jeton setup --yes"))


class Changes(Story):
    def move_vpn(self, protocol, port, restart=True):
        self.replace(f"{SERVER}/server.conf", "^port .*\nproto .*", f"port {port}\nproto {protocol}")
        if restart:
            self.machine.run(f"systemctl restart {self.unit}")
            wait_until("its failure", lambda: self.machine.run("pgrep --exact openvpn").returncode)

    def assert_works(self):
        self.assert_connects(self.device("alice"))
        self.assertIn(NOTHING, self.must(SETUP))

    @long_story
    def test_openvpn_takes_the_port_of_the_links_and_releases_it(self):
        self.install(installers.nyr)
        self.must(SETUP)
        without_restart = SETUP.replace("--restart-openvpn", "")
        for protocol, port, cause in ("tcp", 443, "TCP port 443"), ("udp", 1194, "`port-share`"):
            self.move_vpn(protocol, port)
            status = self.machine.run("jeton status")
            self.assertRegex(status.stdout, f"error.*cannot start.*{cause}")
            self.assertIn(f"start {self.unit}", self.must(without_restart))
            self.assert_works()

        # This time, setup runs before OpenVPN has loaded its new configuration.
        self.move_vpn("tcp", 443, restart=False)
        self.must(SETUP)
        self.move_vpn("udp", 1194, restart=False)
        self.assertIn("has released port 443", self.must(f"{without_restart} 2>&1"))
        self.must(SETUP)
        self.assert_works()

    @long_story
    def test_a_fresh_start_and_then_a_new_pki(self):
        self.install(installers.nyr)
        self.must(f"{SETUP}; dpkg --purge jeton")
        self.machine.install_jeton()
        code, screen = press_enter(self.machine.inside(SETUP.replace("--yes", "")), ENVIRONMENT)
        self.assertEqual(code, 0, screen)
        self.assertIn("Revoke that CA? [Y/n]", screen)
        self.block_while_connected(self.device("alice"))
        self.assertNotIn("jeton CA", self.must("jeton user list; jeton status"))
        self.must(f"jeton user unblock alice; {EASY_RSA} gen-crl")

        self.must(f"systemctl stop {self.unit}; rm -r {SERVER}")
        shutil.copytree(made_by(installers.angristan), self.file(SERVER))
        self.must(f"systemctl start {self.unit}")
        done = self.machine.run(SETUP)
        self.assertNotIn(NOTHING, done.stdout + self.machine.run(SETUP).stdout)
        self.must(re.search("To create a new CA: (.*)", done.stderr)[1] + " --restart-openvpn")
        self.assert_works()

    @long_story
    def test_an_upgrade_adds_apparmor_rules_and_setup_then_changes_nothing(self):
        self.install(installers.nyr)
        self.machine.install_last_release()
        self.must(SETUP)
        self.must("mkdir -p /etc/apparmor.d; ln -s /bin/true /usr/sbin/apparmor_parser")
        self.machine.install_jeton()
        local = self.file("/etc/apparmor.d/local/openvpn")
        self.assertIn("/run/openvpn-server/jeton-server.sock rw,", local.read_text())

        units = f"jeton jeton-enforce {self.unit}"
        state = f"cat {SERVER}/server.conf /etc/jeton/jeton.toml; systemctl show -p MainPID {units}"
        before = self.must(state)
        self.assertIn(NOTHING, self.must("jeton setup --yes"))
        local.unlink()
        self.assertIn("apparmor-rules-missing", self.must("jeton status"))
        self.must(SETUP)
        self.assertNotIn("apparmor-rules-missing", self.must("jeton status"))
        self.assertEqual(self.must(state), before)

    @long_story
    def test_undo_restores_the_rules_of_firewalld_and_of_ufw(self):
        self.install(installers.nyr)
        listed = "firewall-cmd --list-ports; firewall-cmd --list-ports --permanent"
        for prepare, rules in (
            ("systemctl start firewalld", listed),
            ("firewall-cmd --permanent --add-port=443/tcp", listed),
            ("systemctl stop firewalld; ufw deny 443/tcp; ufw --force enable", "ufw status"),
        ):
            self.must(prepare)
            before = self.must(rules)
            self.assertIn("closes TCP port 443", self.must(f"{SETUP} --dry-run 2>&1"))
            self.must(f"{SETUP} --open-firewall")
            self.assertIn(NOTHING, self.must(f"{SETUP} --dry-run"))
            self.must("jeton setup --undo --yes")
            self.assertEqual(self.must(rules), before)
