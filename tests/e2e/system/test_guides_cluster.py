"""docs/guide/cluster.md and cluster-recovery.md: from one machine to three voters behind HAProxy, with the package."""

import json
import re
import shutil
import tempfile
import threading
from pathlib import Path

import console
import installers
import vpn
from fixtures import Case
from machine import ENVIRONMENT, NAME, Machine
from processes import must, run, wait_until
from terminal import press_enter
from test_guides import BLOCK, made_by, section
from tiers import long_story
from web import REST

NODES = ("node1", "node2", "node3", "node4")
HOSTS = "".join(f"192.0.2.{at} {name}.example.com\n" for at, name in enumerate(NODES, 1))
LINKS = "links.example.com"
BALANCER = 10
# One more than root revokes in a day on the word of the service.
LEAVERS = [f"leaver{letter}" for letter in "abcdefghijk"]
BACKUP = "/root/vpn.tar.gz"
TEMPLATE = "/etc/openvpn/server/client-template.txt"
RECOVERY = "cluster-recovery.md"
# Answers every question for an IPv4 address with that of node4.
NAME_SERVER = """
import socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
while True:
    query, client = server.recvfrom(512)
    question = query[12 : query.index(0, 12) + 5]
    record = bytes.fromhex("c00c 0001 0001 00000005 0004") + socket.inet_aton("192.0.2.4")
    server.sendto(query[:2] + bytes.fromhex("8180 0001 0001 0000 0000") + question + record, client)
"""


def block_of(heading, page="cluster.md", number=0):
    return BLOCK.findall(section(page, heading))[number][2]


def commands_of(*block):
    """Returns each command of a block, with the node on which to run it."""
    return [(step.host, step.command) for step in console.steps(block_of(*block))]


def with_leavers(directory):
    server = installers.angristan(directory)
    for user in LEAVERS:
        server.add(user)


class ThreeMachines(Case):
    def setUp(self):
        vpn.require_tunnel()
        self.machines = {name: Machine(self) for name in NODES[:3]}
        self.links_address = "192.0.2.1"
        self.first, self.second, self.third = self.machines.values()
        # The switch is in the third machine, which stays on. It also answers ARP for that machine,
        # and without a fixed address, it would change its address when a port is added.
        self.third.must("ip link add switch address 02:00:00:00:00:01 up type bridge")
        for at, machine in enumerate(self.machines.values(), 1):
            self.plug_in(at, machine)

        server = self.first.file("/etc/openvpn/server")
        shutil.copytree(made_by(with_leavers), server, dirs_exist_ok=True)
        server.chmod(0o755)
        self.first.must("systemctl start openvpn-server@server")
        self.first.must(f"jeton setup --yes --restart-openvpn --no-acme --public-url https://{NAME}")
        ((_, command),) = commands_of("Give the links their own host name")
        self.first.must(f"{command} --yes --no-acme")
        add = r"sed -i '/^\[public\]/r /dev/stdin' /etc/jeton/jeton.toml; systemctl restart jeton"
        self.first.must(add, input=block_of("Trust the load balancer"))

    def plug_in(self, at, machine):
        peer = ["peer", "name", "eth0", "netns", machine.pid]
        must(["ip", "link", "add", f"port{at}", "netns", self.third.pid, "type", "veth", *peer])
        self.third.must(f"ip link set port{at} master switch up")
        machine.must(f"ip address add 192.0.2.{at}/24 dev eth0; ip link set eth0 up")
        machine.must("cat >> /etc/hosts", input=f"{HOSTS}{self.links_address} {LINKS}\n")
        machine.install_jeton()

    def follow_the_five_commands(self):
        """Returns what each command has printed."""
        commands = commands_of("Without a shared secret")
        self.assertEqual(len(commands), 5)
        said = [""]
        for name, command in commands:
            machine = self.machines[name]
            if "--join" not in command:
                said.append(machine.must(command))
                continue
            line = said[-1]
            self.assertIn("add --yes", machine.run(command, input=line).stderr)
            if machine is self.third:
                self.fail_half_way(f"{command} --yes", line)
            said.append(machine.must(f"{command} --yes", input=line))
        return said[1:]

    def fail_half_way(self, command, line):
        self.third.must("systemctl mask --quiet jeton")
        self.assertIn("run this again", self.third.run(command, input=line).stderr)
        self.third.must("systemctl unmask --quiet jeton")

    def start_haproxy(self):
        """Starts it on a machine of its own, and points the name of the links at that."""
        self.balancer = Machine(self)
        self.plug_in(BALANCER, self.balancer)
        settings = block_of("Put a load balancer in front")
        self.balancer.must("rm -f /etc/resolv.conf; echo nameserver 127.0.0.1 > /etc/resolv.conf")
        self.balancer.must("cat >> /etc/haproxy/haproxy.cfg; systemctl start haproxy", input=settings)
        self.links_address = f"192.0.2.{BALANCER}"
        for machine in self.machines.values():
            machine.must(f"sed -i 's/.* {LINKS}$/{self.links_address} {LINKS}/' /etc/hosts")
            machine.file("/root/links.pem").write_text(self.first.must("cat /etc/jeton/tls/cert.pem"))

    def curl(self, token, client=None):
        url = f'url = "https://{LINKS}{REST}?token={token}"'
        return (client or self.third).run("curl -sSf --cacert links.pem --config -", input=url)

    def assert_the_balancer_tells_clients_apart(self):
        """A link for one client's address works from there only, and the checks pass on each node."""
        minted = self.first.must("jeton mint --user kim --uses 9 --network 192.0.2.2/32 --format json")
        token = json.loads(minted)["token"]
        wait_until("a profile for the second machine", lambda: self.curl(token, self.second).stdout)
        self.assertEqual({self.curl(token, self.third).stdout for _ in range(4)}, {""})
        for machine in self.machines.values():
            self.assertIn("answers from here", machine.must("jeton status"))
        self.assertNotRegex(self.first.must("jeton doctor 2>&1"), "(?m)^error")

    def download(self, token):
        """Returns the profile that a link gives through HAProxy, if it gives one."""
        return self.curl(token).stdout

    def mint(self, user, uses):
        minted = self.first.must(f"jeton mint --user {user} --uses {uses} --format json")
        return json.loads(minted)["token"]

    def connects(self, profile, machine):
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "client.ovpn"
        file.write_text(profile)
        network = ["nsenter", "--target", machine.pid, "--net"]
        script = vpn.SOURCE + vpn.connects(file, "--tls-exit")
        return run([*network, "bash", "-c", script]).returncode == 0

    def differences(self, machine):
        return re.findall("(?m)nodes-differ: (.*)$", machine.run("jeton status").stdout)

    def mend_a_new_key_and_template(self):
        made = self.first.run("jeton key new")
        key, command = made.stdout.strip(), made.stderr.splitlines()[-1]
        self.first.must(f"echo 'verb 4' >> {TEMPLATE}; systemctl reload jeton")
        for machine in self.machines.values():
            wait_until("both differences of both", lambda m=machine: len(self.differences(m)) == 4)
        self.assertIn(
            f"192.0.2.2:7443 refuses the links of the key {key}", str(self.differences(self.third))
        )

        unconfirmed = self.second.run("jeton setup --yes")
        self.assertIn("+ verb 4", unconfirmed.stdout)
        self.assertEqual(unconfirmed.returncode, 1)
        self.assertNotIn(key, self.second.must("jeton key list"))
        for machine in self.second, self.third:
            machine.must(f"{command} --yes")
        self.assertEqual([self.differences(one) for one in self.machines.values()], [[]] * 3)
        self.assertEqual(self.third.must("jeton setup 2>&1"), "Nothing needs to change.\n")

    def follow_a_new_organization(self):
        said = self.first.must("jeton setup --yes --no-acme --organization 'Example Ltd'")
        self.assertNotRegex(said, r"\b503\b")
        wait_until("the differences", lambda: len(self.differences(self.third)) == 2)
        for machine in self.second, self.third:
            self.assertIn("restart jeton", machine.must("jeton setup --yes"))
        wait_until("equal nodes", lambda: not self.differences(self.first))

    def restart_each_node_under_load(self):
        token, errors, stop = self.mint("load", 100000), [], threading.Event()

        def keep_downloading():
            while not stop.is_set():
                errors.append(self.curl(token).stderr)

        client = threading.Thread(target=keep_downloading)
        client.start()
        try:
            for machine in self.machines.values():
                machine.must("systemctl restart jeton")
        finally:
            stop.set()
            client.join()
        self.assertEqual(set(errors), {""}, f"{errors}\n{self.third.last_log_lines()}")

    def replace_the_first_machine(self, backup):
        """Follows the guide on a new machine. Returns that, and what `setup` has printed."""
        fourth = self.machines["node4"] = Machine(self)
        self.plug_in(4, fourth)
        fourth.file(BACKUP).write_bytes(backup)
        self.assertIn("jeton setup --join", fourth.run(f"jeton restore --yes {BACKUP}").stderr)
        commands = commands_of("Replace the first machine", RECOVERY)
        (_, invite), *restoring, (_, join), replace, remove = commands
        line = self.second.must(invite)
        for name, command in restoring:
            self.machines[name].must(command)
        said = fourth.must(f"{join} --yes 2>&1", input=line)
        for name, command in replace, remove:
            printed = re.search(re.sub("DEAD|NEW", r"\\w{16}", command), said)
            self.assertTrue(printed, said)
            self.machines[name].must(printed[0])
        return fourth, said

    @long_story
    def test_five_commands_make_three_voters_that_survive_the_loss_of_the_first_and_replace_it(self):
        _, second, _, third, promoted = self.follow_the_five_commands()
        for said in second, third:
            self.assertIn("A test download from this node has worked.", said)
        self.assertIn("the key of the CA", second)
        self.assertRegex(promoted, r"\Apromoted \w{16}, \w{16}\n\Z")
        private = (
            "cd /etc/jeton; grep -rl 'PRIVATE KEY' * --exclude-dir jeton.copies | sed 's/-.*//'"
        )
        self.assertCountEqual(
            self.third.must(private).split(), ["keys/signing/admin", "tls/key.pem"]
        )

        self.mend_a_new_key_and_template()
        self.first.must(f"jeton backup {BACKUP}")
        backup = self.first.file(BACKUP).read_bytes()
        self.follow_a_new_organization()
        self.start_haproxy()
        self.assert_the_balancer_tells_clients_apart()
        self.restart_each_node_under_load()
        three = self.mint("mira", 3)
        profiles = [self.download(three) for _ in range(5)]
        self.assertEqual([bool(profile) for profile in profiles], [True] * 3 + [False] * 2)
        for profile in profiles[:3]:
            self.assertIn("verb 4", profile)
            self.assertTrue(self.connects(profile, self.first))

        self.first.must(f"jeton user block {' '.join(LEAVERS)}")
        later = self.mint("noor", 100)
        before_block = self.download(later)
        self.first.must("ip link set eth0 down")
        wait_until("links without node1", lambda: all(self.download(later) for _ in range(3)))
        self.assertIn("noor", self.third.run("jeton user block noor --wait 0 2>&1").stdout)
        self.assertEqual([self.download(later) for _ in range(3)], [""] * 3)

        fourth, said = self.replace_the_first_machine(backup)
        self.assertRegex(said, r"(?s)leaverk .*Example Ltd.*revocations .* are lost")
        index = fourth.must("cat /etc/openvpn/server/easy-rsa/pki/index.txt")
        self.assertCountEqual(re.findall(r"(?m)^R.*CN=(\w+)", index), LEAVERS)
        self.assertFalse(self.connects(before_block, fourth))
        self.assertTrue(self.connects(profiles[0], fourth))
        self.assertIn("mira is out", self.third.must("jeton user block mira"))
        self.assertFalse(self.connects(profiles[0], fourth))
        self.assertEqual(self.differences(fourth), [])
        api = "jeton admin-link --format header | curl -sf -H @- http://127.0.0.1:8444/api/v1/status"
        self.assertTrue(json.loads(fourth.must(api))["can_mint"])

    def follow(self, *block, old=""):
        """Runs a block, `jeton setup` on a terminal. Each command gets what the last one has printed."""
        printed = ""
        for name, text in commands_of(*block):
            command = text.replace("--join -", f"--join {printed}").replace("key ID", f"key {printed}")
            if command.startswith("jeton setup"):
                code, screen = press_enter(self.machines[name].inside(command), ENVIRONMENT)
                self.assertEqual((code, screen.count("Go ahead?")), (0, 1), screen)
            else:
                printed = self.machines[name].must(command.replace("OLD", old)).strip() or printed

    def wait_for_voters(self, machine, count):
        """Waits until `machine` is one of three voters among `count` members. Returns its ID."""

        def own_id():
            listed = machine.run("jeton cluster status --format json").stdout
            members = json.loads(listed)["members"] if listed else []
            voters = [one for one in members if one["role"] == "voter" and one["is_reachable"]]
            own = [one["node_id"] for one in voters if one["is_this"]]
            return (len(voters), len(members)) == (3, count) and own

        return wait_until("three voters", own_id, 180)[0]

    def wait_for_servers(self, machine, count):
        def listed():
            return json.loads(machine.must("jeton cluster status --format json"))["servers"]

        wait_until(f"{count} VPN servers", lambda: len(listed()) == count)

    def add_a_download_node(self):
        """Starts it on a fourth machine, and waits until HAProxy has found it."""
        fourth = Machine(self)
        self.plug_in(4, fourth)
        fourth.must("cat > /srv/cluster.secret", input=self.first.must("cat /etc/jeton/cluster.secret"))
        start = "cat > start.sh; systemd-run --unit download sh /root/start.sh"
        fourth.must(start, input=block_of("Add download nodes"))
        self.balancer.must("cat > names.py; systemd-run python3 /root/names.py", input=NAME_SERVER)
        log = "journalctl --unit download"
        wait_until("its audit log", lambda: self.download(self.many) and "delivered" in fourth.must(log))

    @long_story
    def test_voters_with_the_secret_survive_wipes_and_keep_a_block_when_the_majority_is_lost(self):
        self.first.must("cat >> /etc/jeton/jeton.toml", input=block_of("Let nodes join by themselves"))
        self.follow("Let nodes join by themselves", "cluster.md", 1)
        self.follow("From one node to three")
        first_id = self.wait_for_voters(self.first, 3)
        self.assertNotIn("single-", self.first.run("jeton status").stdout)
        self.follow("In a cluster", "keys.md")
        # Nobody is out while an older certificate has no owner.
        self.first.must("jeton device assign --as-named --yes")

        self.start_haproxy()
        once, self.many = self.mint("mira", 1), self.mint("load", 100000)
        profile = wait_until("a profile", lambda: self.download(once))
        self.first.must("systemctl stop jeton")
        self.add_a_download_node()
        self.first.must("systemctl start jeton")

        wipe = "systemctl stop jeton; rm -r /var/lib/jeton"
        for machine, members in (self.second, 4), (self.third, 4), (self.first, 5):
            machine.must(f"{wipe}; systemctl restart jeton")
            self.wait_for_voters(machine, members)
        self.wait_for_servers(self.first, 2)
        self.follow("If it hosts a VPN server", RECOVERY, old=first_id)
        self.wait_for_servers(self.first, 1)
        self.assertEqual({self.download(once) for _ in range(8)}, {""})
        self.assertTrue(self.connects(profile, self.first))
        self.assertIn("mira is out", self.third.must("jeton user block mira"))

        for command in wipe, "systemctl start --no-block jeton":
            for machine in self.second, self.third:
                machine.must(command)
        self.first.must("\n".join(command for _, command in commands_of("The majority is lost", RECOVERY)))
        self.wait_for_voters(self.second, 4)
        self.assertIn("blocked", self.second.run("jeton user show mira").stdout)
        self.assertFalse(self.connects(profile, self.first))
