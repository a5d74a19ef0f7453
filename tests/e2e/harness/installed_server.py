"""The server of a popular install script on a machine with systemd, and devices that use it."""

import itertools
import re
import shutil
from pathlib import Path

import vpn
from fixtures import Case
from machine import NAME, Machine, enter_network
from processes import HARNESS, wait_until

ADDRESS = "192.0.2.1"
UP = "Initialization Sequence Completed"
REFUSAL = "VERIFY ERROR.*certificate revoked|TLS CRYPT V2 VERIFY SCRIPT ERROR"


class Device:
    """A client in a network of its own."""

    numbers = itertools.count(2)

    def __init__(self, machine, profile):
        number = next(self.numbers) % 250 + 2
        self.machine, self.name = machine, f"device{number}"
        self.address = f"192.0.2.{number}"
        self.log = machine.file(f"/root/{self.name}.log")
        machine.must(
            f"ip netns add {self.name}\n"
            f"ip link add {self.name} master lan up type veth peer eth0 netns {self.name}\n"
            f"ip -n {self.name} address add {self.address}/24 dev eth0\n"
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


class InstalledServer(Case):
    """A subclass names a `layout` of layouts.sh. The user olga never meets jeton."""

    layout = ""
    unit = "openvpn-server@server"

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
        # The install scripts do this, but /proc/sys is read-only inside the machine.
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        self.machine.file("/etc/hosts").write_text(f"127.0.0.1 localhost\n{ADDRESS} {NAME}\n")
        # By default a bridge takes the lowest address of its ports, so a new device could change it.
        self.must("ip link add lan address 02:00:00:00:00:01 up type bridge")
        self.must(f"ip address add {ADDRESS}/24 dev lan")
        shutil.copy(HARNESS / "layouts.sh", self.machine.file("/root"))

    def override_unit(self, settings):
        """Restarts the server with other settings in `[Service]`."""
        file = self.machine.file(f"/etc/systemd/system/{self.unit}.service.d/test.conf")
        file.parent.mkdir(exist_ok=True)
        file.write_text(f"[Service]\n{settings}\n")
        self.must(f"systemctl daemon-reload; systemctl restart {self.unit}")

    def connect(self, profile):
        device = self.enterContext(Device(self.machine, profile))
        wait_until(f"a tunnel for {profile}", device.has_connected)
        self.assertTrue(device.has_traffic(), profile)
        return device

    def assert_connects(self, profile):
        self.connect(profile).__exit__()

    def assert_is_refused(self, profile):
        """A slow server is silent too, so this waits for the reason in the server's log. Only the
        device's address tells it from the refusals of jeton's test device."""

        def has_refused(device):
            log = self.must(f"journalctl --output cat --unit {self.unit}")
            return re.search(rf"{re.escape(device.address)}:\d+ ({REFUSAL})", log)

        with Device(self.machine, profile) as device:
            wait_until("a refusal", lambda: has_refused(device) or device.has_connected())
            self.assertFalse(device.has_connected(), profile)

    def download(self, user, profile):
        link = self.must(f"jeton mint --user {user} --format share").strip()
        self.must(f"curl -fsSL -d '' -o {profile}.ovpn {link}")

    def reboot(self):
        """Returns once `jeton enforce` has reported. systemd does not wait for that."""
        self.machine.reboot()
        log = "journalctl --output cat _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID jeton-enforce)"
        wait_until("jeton enforce", lambda: "all revocations are written" in self.machine.run(log).stdout)

    def assert_vpn_is_healthy(self):
        self.assert_connects("olga")
        broken = "systemctl list-units --no-legend --state failed,auto-restart"
        self.assertEqual(self.must(broken), "")

    def assert_all_is_healthy(self):
        self.assert_vpn_is_healthy()
        status = self.must("jeton status 2>&1")
        self.assertIn("No problems.", status)

    def block(self, user, devices):
        self.must("jeton device assign --as-named --yes")
        answer = self.must(f"jeton user block {user} 2>&1")
        self.assertRegex(answer, rf"\A{user} is out: [^\n]*\n\Z")
        for device in devices:
            self.assertFalse(device.has_traffic())
            device.__exit__()
