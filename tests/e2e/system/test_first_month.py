"""The first month on the default server of each popular install script, under systemd."""

import itertools
import re
import shutil

import vpn
from fixtures import Case
from machine import ENVIRONMENT, NAME, Machine
from pebble import Pebble
from processes import HARNESS, wait_until
from terminal import converse, press_enter
from test_setup import enter_network

ADDRESS = "192.0.2.1"
UP = "Initialization Sequence Completed"
REFUSAL = "certificate revoked|is revoked|TLS CRYPT V2 VERIFY SCRIPT ERROR"


class Device:
    """A client in a network of its own."""

    numbers = itertools.count(2)

    def __init__(self, machine, profile):
        number = next(self.numbers) % 250 + 2
        self.machine, self.name = machine, f"device{number}"
        self.log = machine.file(f"/root/{self.name}.log")
        machine.must(
            f"ip netns add {self.name}\n"
            f"ip link add {self.name} master lan up type veth peer eth0 netns {self.name}\n"
            f"ip -n {self.name} address add 192.0.2.{number}/24 dev eth0\n"
            f"ip -n {self.name} link set eth0 up\n"
            f"ip netns exec {self.name} openvpn --cd /root --config {profile}.ovpn --daemon"
            f" --log {self.name}.log --writepid {self.name}.pid --route-nopull"
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.machine.run(f"kill -KILL $(cat {self.name}.pid); ip netns delete {self.name}")

    def has_connected(self):
        return UP in self.log.read_text()

    def has_traffic(self):
        """Returns whether a closed port at the server's end of the tunnel answers."""
        knock = "socat -u /dev/null TCP:10.8.0.1:9,connect-timeout=2"
        return "refused" in self.machine.run(f"ip netns exec {self.name} {knock}").stderr


class FirstMonth:
    """What an administrator does. A subclass names the layout and its unit."""

    unit = "openvpn-server@server"
    restart_question = "Users are disconnected for a few seconds. [Y/n]"

    def script(self, *words):
        """Runs the install script."""
        self.must(f"./layouts.sh {self.layout} {' '.join(words)}")

    def start_machine(self):
        vpn.require_tunnel()
        self.machine = Machine(self)
        self.must = self.machine.must
        outside = self.enterContext(open("/proc/thread-self/ns/net"))
        self.addCleanup(enter_network, outside)
        enter_network(self.enterContext(open(f"/proc/{self.machine.pid}/ns/net")))
        self.machine.file("/etc/hosts").write_text(f"127.0.0.1 localhost\n{ADDRESS} {NAME}\n")
        self.must(f"ip link add lan up type bridge; ip address add {ADDRESS}/24 dev lan")
        shutil.copy(HARNESS / "layouts.sh", self.machine.file("/root"))

    def connect(self, profile):
        device = self.enterContext(Device(self.machine, profile))
        wait_until(f"a tunnel for {profile}", device.has_connected)
        self.assertTrue(device.has_traffic(), profile)
        return device

    def assert_connects(self, profile):
        self.connect(profile).__exit__()

    def assert_is_refused(self, profile):
        """A slow server is silent too, so this waits for the reason in the server's log."""

        def refusals():
            log = self.must(f"journalctl --output cat --unit {self.unit}")
            return len(re.findall(REFUSAL, log))

        before = refusals()
        with Device(self.machine, profile) as device:
            wait_until("a refusal", lambda: refusals() > before or device.has_connected())
            self.assertFalse(device.has_connected(), profile)

    def download(self, user, profile):
        link = self.must(f"jeton mint --user {user} --format share").strip()
        self.must(f"curl -fsSL -d '' -o {profile}.ovpn {link}")

    def assert_vpn_is_healthy(self):
        self.assert_connects("olga")
        broken = "systemctl list-units --no-legend --state failed,auto-restart"
        self.assertEqual(self.must(broken), "")

    def assert_all_is_healthy(self):
        self.assert_vpn_is_healthy()
        status = self.must("jeton status 2>&1")
        self.assertIn("No problems.", status)

    def set_up(self):
        self.must("apt-get install --yes ./jeton_*.deb")
        pebble = self.enterContext(Pebble())
        shutil.copy(pebble.ca_file, self.machine.file("/etc/ssl/directory.pem"))
        self.must("cat >> /etc/ssl/certs/ca-certificates.crt", input=pebble.roots.read_text())
        acme = f"--acme-directory {pebble.url} --acme-ca-file /etc/ssl/directory.pem"
        code, screen = press_enter(self.machine.inside(f"jeton setup {acme}"), ENVIRONMENT)
        self.assertEqual(code, 0, screen)
        self.assertIn(self.restart_question, screen)
        self.assertIn("Ready.", screen)
        self.assertNotRegex(screen, "(?i)warning|error|duplicate-cn")
        return screen

    def block(self, user, devices):
        answer = self.must(f"jeton user block {user} 2>&1")
        self.assertRegex(answer, rf"\A{user} is out: [^\n]*\n\Z")
        for device in devices:
            self.assertFalse(device.has_traffic())
            device.__exit__()

    def undo(self):
        undo = self.machine.inside("jeton setup --undo")
        code, screen = press_enter(undo, ENVIRONMENT)
        self.assertEqual(code, 1, screen)
        self.must("systemctl is-active jeton")
        dialogue = [("Go ahead? [y/N] ", "y\n"), ("[y/N] ", "y\n")]
        code, screen = converse(undo, ENVIRONMENT, dialogue)
        self.assertEqual(code, 0, screen)

    def test_enter_at_every_question_gives_a_month_without_problems(self):
        self.start_machine()
        self.script("install", NAME, ADDRESS)
        for user in "olga", "paul", "noor":
            self.script("add", user)
        # The server is in use: it saves olga's address when it stops.
        self.assert_connects("olga")
        self.must(f"systemctl restart {self.unit}")

        self.set_up()
        self.assert_all_is_healthy()

        for user, profile in ("mira", "laptop"), ("mira", "phone"), ("noor", "tablet"):
            self.download(user, profile)
        of_mira = [self.connect("laptop"), self.connect("phone")]
        of_noor = [self.connect("noor"), self.connect("tablet")]
        self.assertEqual([device.has_traffic() for device in of_mira + of_noor], [True] * 4)
        self.assert_all_is_healthy()

        self.script("revoke", "paul")
        self.assert_is_refused("paul")
        self.assert_all_is_healthy()

        self.block("mira", of_mira)
        self.assertTrue(of_noor[1].has_traffic())
        self.block("noor", of_noor)
        self.assert_all_is_healthy()

        self.machine.reboot()
        self.assert_all_is_healthy()
        self.download("dora", "dora")
        self.assert_connects("dora")
        for profile in "phone", "noor", "paul":
            self.assert_is_refused(profile)

        self.undo()
        self.assert_vpn_is_healthy()
        self.assert_is_refused("phone")

        self.must("apt-get purge --yes jeton")
        self.machine.reboot()
        self.assert_vpn_is_healthy()
        for profile in "phone", "noor":
            self.assert_is_refused(profile)


class PiVpn(FirstMonth, Case):
    layout, unit = "pivpn", "openvpn@server"
    restart_question = "Users are disconnected for up to 2 minutes. [Y/n]"

    def set_up(self):
        screen = super().set_up()
        self.assertIn("move the address pool to 10.8.0.1", screen)
        self.assertIn("`pivpn revoke` does not revoke", screen)
        return screen


class Angristan(FirstMonth, Case):
    layout = "angristan"
    restart_question = "Users are disconnected for up to 2 minutes. [y/N]"


class Nyr(FirstMonth, Case):
    layout = "nyr"


class Hwdsl2(FirstMonth, Case):
    layout = "hwdsl2"
