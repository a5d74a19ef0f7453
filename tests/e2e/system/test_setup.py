"""Three commands from an installer's VPN server to a connected client, on a machine with systemd."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

import installers
import vpn
from fixtures import Case
from machine import ENVIRONMENT, NAME, Machine, enter_network
from pebble import Pebble
from processes import must, wait_until
from sites import Process
from terminal import converse, rows
from test_enforce import REFUSAL
from test_guides import made_by
from tiers import long_story

FILES = "find /etc/jeton /etc/openvpn /etc/systemd -type f ! -name ipp.txt -printf '%p %T@\\n' | sort"


class Installed(Case):
    """A machine on which an installer's server runs, with the package and a directory."""

    def install(self, installer, directory="/etc/openvpn/server", edit=lambda: None):
        vpn.require_tunnel()
        self.machine = Machine(self)
        self.must, self.file = self.machine.must, self.machine.file
        outside = self.enterContext(open("/proc/thread-self/ns/net"))
        self.addCleanup(enter_network, outside)
        enter_network(self.enterContext(open(f"/proc/{self.machine.pid}/ns/net")))
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(made_by(installer), self.file(directory), dirs_exist_ok=True)
        self.file(directory).chmod(0o755)
        self.conf = self.file(f"{directory}/server.conf")
        self.conf.write_text(f"{self.conf.read_text()}user nobody\ngroup nogroup\n")
        self.file(f"{directory}/crl.pem").chmod(0o644)
        edit()
        self.original = self.conf.read_text()
        self.unit = "openvpn-server@server" if directory.endswith("server") else "openvpn@server"
        self.must(f"systemctl start {self.unit}")
        self.install_package()
        self.pebble = self.enterContext(Pebble())
        shutil.copy(self.pebble.ca_file, self.file("/etc/ssl/directory.pem"))
        self.must("cat >> /etc/ssl/certs/ca-certificates.crt", input=self.pebble.roots.read_text())
        directory = f"--acme-directory {self.pebble.url} --acme-ca-file /etc/ssl/directory.pem"
        self.setup = f"jeton setup {directory} --yes --restart-openvpn"

    def install_package(self):
        self.must("apt-get install --yes ./jeton_*.deb")

    def replace(self, path, old, new):
        file = self.file(path)
        text, count = re.subn(f"(?m){old}", new, file.read_text())
        self.assertTrue(count, old)
        file.write_text(text)

    def set_up(self, host, options=""):
        """Runs `setup`, and returns the share link of alice."""
        said = self.must(f"{self.setup} {options} --verbose 2>&1")
        self.assertRegex(said, r"(?ms)^ok +download.*^ok +handshake")
        self.assertIsNone(re.search("(?m)^error|warning|^not tested +(handshake|download)", said), said)
        end = "Ready. Send a link: jeton mint --user alice --qr\nOpen the admin pages: jeton admin-link\n"
        self.assertTrue(said.endswith(end), said)
        shown = self.must("jeton mint --user alice --qr 2>&1")
        self.assertNotIn("self-signed", shown)
        return re.search(rf"https://{re.escape(host)}/t/[\w-]+", shown)[0]

    def download(self, link, name="alice"):
        """Presses the button as the client 127.0.0.9, and returns the file of the profile."""
        profile = self.work / f"{name}.ovpn"
        options = ["--cacert", self.pebble.roots, "--resolve", f"{NAME}:443:127.0.0.1"]
        must(["curl", "-fsSL", "-d", "", "--interface", "127.0.0.9", *options, "-o", profile, link])
        profile.write_text(profile.read_text().replace(f"remote {NAME}", "remote 127.0.0.1"))
        return profile

    def block_while_connected(self, profile):
        log = self.work / "client.log"
        client = subprocess.Popen(["openvpn", "--config", profile, "--log", log], stdout=subprocess.DEVNULL)
        self.addCleanup(client.wait)
        self.addCleanup(client.kill)
        wait_until("a tunnel", lambda: log.exists() and "Sequence Completed" in log.read_text())
        self.must("jeton device assign --as-named --yes")
        answer = self.must("jeton user block alice 2>&1")
        self.assertRegex(answer, r"\Aalice is out: \d devices? revoked, 1 connection closed\.\s*\Z")
        # Both are right. The revocation of a device restarts its client, and the watch on blocked users
        # halts it. Whichever of the two sees the tunnel first closes it.
        wait_until("its end", lambda: re.search("SIGUSR1|SIGTERM", log.read_text()))
        client.kill()

    def assert_connects(self, profile):
        must(["bash", "-c", vpn.SOURCE + vpn.connects(profile, "--tls-exit")])

    def assert_is_refused(self, profile, reason=REFUSAL):
        """A slow server is silent too, so this waits for the reason in the server's log."""

        def refusals():
            return len(re.findall(reason, self.must(f"journalctl --output cat --unit {self.unit}")))

        before = refusals()
        client = Process(["openvpn", "--config", profile], self.work / "refused.log")
        self.addCleanup(client.kill)
        wait_until("a refusal", lambda: refusals() > before or client.has_logged("Peer Connection"))
        client.kill()
        self.assertNotIn("Peer Connection", client.log)


class ThreeCommands(Installed):
    def test_with_a_name_and_a_browser_and_then_leaving(self):
        template = "/etc/openvpn/server/client-template.txt"
        self.install(installers.angristan, edit=lambda: self.replace(template, "127.0.0.1", NAME))
        # The first address is wrong, and the second run corrects it.
        self.machine.run(f"{self.setup} --several-devices --public-url https://127.0.0.1")
        link = self.set_up(NAME, f"--public-url https://{NAME}")
        self.assertIn("<form", self.opened_in_chromium(link))
        alice = self.download(link)
        bob = self.download(self.must("jeton mint --user bob --format share").strip(), "bob")
        self.block_while_connected(alice)

        self.assertIn("take jeton's block out", self.must("jeton setup --undo --yes"))
        self.assertEqual(self.conf.read_text(), self.original)
        self.assertNotEqual(self.machine.run("systemctl is-active jeton jeton-enforce").returncode, 0)
        self.must(f"systemctl restart {self.unit}")
        self.assert_connects(bob)
        self.assert_is_refused(alice)

    def opened_in_chromium(self, link):
        database = self.work / ".pki/nssdb"
        database.mkdir(parents=True)
        certutil = ["certutil", "-d", f"sql:{database}"]
        must([*certutil, "-N", "--empty-password"])
        must([*certutil, "-A", "-t", "C,,", "-n", "pebble", "-i", self.pebble.roots])
        options = "--headless --no-sandbox --disable-gpu --no-first-run --no-proxy-server"
        options += " --disable-background-networking --disable-component-update --dump-dom"
        names = f"--host-resolver-rules=MAP {NAME} 127.0.0.1, MAP * ~NOTFOUND"
        variables = {"HOME": str(self.work), "PATH": os.environ["PATH"]}
        return must(["chromium", *options.split(), names, link], env=variables)

    def test_with_an_address_and_a_second_run(self):
        self.install(installers.nyr)
        link = self.set_up("127.0.0.1")
        self.assert_a_second_run_changes_nothing()
        self.block_while_connected(self.download(link))
        self.assert_a_second_run_changes_nothing()

    def assert_a_second_run_changes_nothing(self):
        state = f"{FILES}; systemctl show --property MainPID jeton jeton-enforce {self.unit}"
        before = self.must(state).splitlines()
        self.assertRegex(self.must("jeton setup"), "(?s)^Nothing needs to change.*did not test a link")
        # The services would follow within this time.
        time.sleep(1.5)
        self.assertEqual(self.must(state).splitlines(), before)
        self.assertEqual(self.pebble.orders, 1)

    def test_with_pivpns_layout_on_tcp_443_and_then_a_purge(self):
        def edit():
            template = "/etc/openvpn/easy-rsa/pki/Default.txt"
            self.file("/etc/openvpn/client-common.txt").rename(self.file(template))
            self.replace(template, r"^proto udp\nremote .*", f"proto tcp\nremote {NAME} 443")
            self.replace("/etc/openvpn/server.conf", r"^port .*\nproto udp", "port 443\nproto tcp")
            self.replace("/etc/openvpn/server.conf", "^(explicit-exit-notify|crl-verify|local).*\n", "")

        self.install(installers.nyr, "/etc/openvpn", edit)
        alice = self.download(self.set_up(NAME))
        events = map(json.loads, self.must("cat /var/log/jeton/audit.jsonl").splitlines())
        requests = (event for event in events if event["event"] != "operation")
        of_alice = {event["client"] for event in requests if event.get("user") == "alice"}
        self.assertEqual(of_alice, {"127.0.0.9"})
        bob = self.download(self.must("jeton mint --user bob --format share").strip(), "bob")
        self.block_while_connected(alice)

        self.must(f"apt-get purge --yes jeton; systemctl restart {self.unit}")
        self.assert_connects(bob)
        self.assert_is_refused(alice)


class Trouble(Installed):
    def refuse_to_start_with(self, pattern):
        """Has the VPN server fail while a line of its configuration matches."""
        override = self.file(f"/etc/systemd/system/{self.unit}.service.d/refuse.conf")
        override.parent.mkdir(exist_ok=True)
        override.write_text(f"[Service]\nExecStartPre=/bin/sh -c '! grep -q {pattern} server.conf'\n")
        self.must("systemctl daemon-reload")

    def test_puts_the_configuration_back_and_names_what_is_in_the_way(self):
        self.install(installers.nyr)
        self.assert_failed(self.machine.run("cd /tmp; runuser -u nobody jeton setup"), "only root")
        self.refuse_to_start_with("^management")
        site = "server { listen 443; }"
        self.must(f"echo '{site}' > /etc/nginx/conf.d/site.conf; systemctl start nginx")
        self.assert_failed(self.machine.run(self.setup), "is restored, and the server runs again")
        self.assertEqual(self.conf.read_text(), self.original)

        self.refuse_to_start_with("^nothing")
        self.assertIn("proxy_pass http://127.0.0.1:8080;", self.machine.run(self.setup).stderr)
        self.assertEqual(self.pebble.orders, 0)

        gate = 'script-security 2\ntls-crypt-v2-verify "/usr/bin/jeton gate"\n'
        self.conf.write_text(self.conf.read_text() + gate)
        self.assertIn("refuses everyone", self.must("dpkg --remove jeton 2>&1"))

    @long_story
    def test_does_not_restart_after_a_no_and_keeps_later_edits_if_that_fails(self):
        self.install(installers.nyr)
        process = f"systemctl show --property MainPID {self.unit}"
        before = self.must(process)
        question = f"Restart {self.unit} now? Users are disconnected for a few seconds. [Y/n] "
        dialogue = (
            ("links [https://127.0.0.1]: ", "\n"),
            ("in emails [127.0.0.1]: ", "\n"),
            ("Go ahead? [Y/n] ", "y\n"),
            (question, "n\n"),
            ("jeton admin-link\r\n", ""),
        )
        asking = self.machine.inside("jeton setup --no-acme")
        code, screen = converse(asking, ENVIRONMENT, dialogue)
        self.assertEqual((code, self.must(process)), (0, before), screen)
        self.assertLessEqual(rows(screen[: screen.index(question)]), 23, screen)
        self.assertIn(f"systemctl restart {self.unit}", screen)
        self.assertIn("Until OpenVPN restarts,", screen[: screen.index(question)])

        for command in "status", "user block tom", "mint --user tom", "doctor", "config check":
            said = self.must(f"cd /tmp; ! runuser -u nobody -- jeton {command} 2>&1")
            self.assertEqual(re.findall("with sudo|chown|faults|warning", said), ["with sudo"], said)

        # The packaged service can read its minting key.
        request = """curl -sS -H @- --json '{"user": "dora"}' http://127.0.0.1:8444/api/v1/tokens"""
        self.assertIn("share_url", self.must(f"jeton admin-link --format header | {request}"))

        with_block = self.conf.read_text()
        self.conf.write_text(f"{with_block}no-such-option\n")
        restarting = "jeton setup --no-acme --yes --restart-openvpn"
        self.assert_failed(self.machine.run(restarting), "IS DOWN: it starts neither with")
        self.assertEqual(self.conf.read_text(), f"{with_block}no-such-option\n")

        self.conf.write_text(with_block)
        self.must(f"systemctl reset-failed; systemctl restart {self.unit}; sleep 0.1")
        self.conf.write_text(f"max-clients 99\n{with_block}mute-replay-warnings\n")
        self.refuse_to_start_with("^management")
        self.assert_failed(self.machine.run(restarting), "and the server runs again")
        self.assertEqual(self.conf.read_text(), f"max-clients 99\n{self.original}mute-replay-warnings\n")

        self.refuse_to_start_with("^nothing")
        before = self.must(process)
        code, screen = converse(asking, ENVIRONMENT, (dialogue[2], (question, "y\n"), dialogue[4]))
        self.assertEqual(code, 0, screen)
        self.assertNotEqual(self.must(process), before)
        # The certificate is self-signed.
        self.assertIn("could not confirm that recipients reach the links without a warning", screen)
        self.assertNotIn("Ready", screen)

    def test_says_that_revoked_devices_connect_when_the_gate_has_to_go(self):
        self.install(installers.angristan, edit=lambda: self.must("find /etc/openvpn -name ca.key -delete"))
        restarting = "jeton setup --no-acme --yes --restart-openvpn"
        self.must(restarting)
        self.assertIn("tls-crypt-v2-verify", self.conf.read_text())
        self.conf.write_text(f"{self.conf.read_text()}max-clients 99\n")
        self.refuse_to_start_with("^tls-crypt-v2-verify")
        self.assert_failed(self.machine.run(restarting), "REVOKED DEVICES CAN CONNECT AGAIN")
        self.assertEqual(self.conf.read_text(), f"{self.original}max-clients 99\n")

    @long_story
    def test_names_a_firewall_if_and_only_if_it_closes_the_port(self):
        self.install(installers.nyr)
        self.must(
            "ip netns add world; ip link add wan type veth peer wan netns world\n"
            "ip address add 192.0.2.1/24 dev wan; ip -n world address add 192.0.2.2/24 dev wan\n"
            "ip link set wan up; ip -n world link set wan up; ip route add default via 192.0.2.2\n"
            f"jeton setup --yes --restart-openvpn --no-acme --public-url https://{NAME}"
        )

        def named(command="jeton setup --no-acme --dry-run"):
            return re.search(r"(\w+) closes TCP port 443: (.*)", self.must(f"{command} 2>&1"))

        def is_open():
            knock = "socat -u /dev/null TCP:192.0.2.1:443,connect-timeout=0.5"
            return self.machine.run(f"ip netns exec world {knock}").returncode == 0

        chain = "chain input { type filter hook input priority 0; policy drop; iif lo accept; }"
        ufw, firewalld = "ufw --force reset; ufw --force enable", "firewall-cmd --complete-reload"
        rich = "firewall-cmd --add-rich-rule"
        for closer, rules in (
            ("nftables", f"nft 'table inet wall {{ {chain}; }}'"),
            ("iptables", "nft flush ruleset; iptables -A INPUT -i lo -j ACCEPT"
                         "; iptables -A INPUT -i tun0 -j ACCEPT; iptables -P INPUT DROP"),
            ("iptables", "nft flush ruleset; iptables-legacy -A INPUT -i wan -j DROP"),
            ("ufw", f"iptables-legacy -F; {ufw}; ufw allow in on tun0 to any port 443 proto tcp"),
            ("ufw", "ufw deny 443/tcp"),
            ("ufw", f"{ufw}; ufw deny 400:500/tcp"),
            (None, f"{ufw}; ufw allow to 192.0.2.1 port 443 proto tcp"),
            (None, f"{ufw}; ufw allow log 443/tcp"),
            ("firewalld", "ufw disable; systemctl start firewalld"),
            ("firewalld", "firewall-cmd --zone=dmz --add-interface=wan"),
            (None, f"{firewalld}; {rich} 'rule service name=https accept' --zone=work"
                   "; firewall-cmd --zone=work --change-interface=wan"),
        ):  # fmt: skip
            with self.subTest(rules):
                self.must(rules)
                said = named("jeton setup --no-acme") if closer == "nftables" else named()
                self.assertEqual((said and said[1], is_open()), (closer, closer is None))
                if said:
                    self.must(said[2])
                    self.assertEqual((named(), is_open()), (None, True), said[2])
