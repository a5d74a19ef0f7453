"""The Compose commands of docs/guide/containers.md, on a real container engine."""

import re
import shutil

import console
from containers import GUIDE
from fixtures import Case
from machine import Machine
from processes import E2E, HARNESS, JETON, JETON_MINT, ROOT, TIMEOUT_S, must, require, wait_until
from tiers import long_story

SYSTEM = E2E / ".tools" / "podman"
BUILD_TIMEOUT_S = 20 * TIMEOUT_S
ENGINE = "export DOCKER_HOST=unix:///run/podman/podman.sock DOCKER_BUILDKIT=0; cd src"
JETON_IN_COMPOSE = "docker compose exec jeton jeton"
# The users reach the published ports from a network of their own.
AS_USER = "ip netns exec user"
USER_NETWORK = """
ip netns add user
ip link add outside type veth peer name eth0 netns user
ip address add 192.0.2.50/24 dev outside; ip link set outside up
ip -n user address add 192.0.2.2/24 dev eth0; ip -n user link set eth0 up
printf '127.0.0.1 localhost\\n192.0.2.50 vpn.example.com\\n' > /etc/hosts
# Without a name server outside loopback, podman would give the containers public ones.
echo 'nameserver 192.0.2.50' > /etc/resolv.conf
"""


def steps(heading):
    text = GUIDE.read_text().partition(f"# {heading}\n")[2].partition("\n##")[0]
    return console.steps_of_page(text)


@long_story
class Podman(Case):
    def setUp(self):
        require((SYSTEM / "made").exists(), "needs podman: make release-deps")
        self.machine, self.exports = Machine(self, SYSTEM), []
        self.machine.must("mkdir src given" + USER_NETWORK)
        home = self.machine.file("/root")
        sources = "git ls-files -z --cached --others --exclude-standard"
        copy = f"tar --null --ignore-failed-read -cT - | tar -xC {home}/src"
        must(["sh", "-c", f"{sources} | {copy}"], cwd=ROOT)
        must(["strip", "-o", home / "given/jeton", JETON])
        must(["strip", "-o", home / "given/jeton-mint", JETON_MINT])
        shutil.copy(HARNESS / "podman.sh", home)
        self.machine.must("./podman.sh start", timeout=BUILD_TIMEOUT_S)

    def shell(self, command):
        script = "\n".join([ENGINE, *self.exports, command])
        return self.machine.must(script, timeout=BUILD_TIMEOUT_S)

    def follow(self, *chosen):
        for step in chosen:
            if step.command.startswith("export "):
                self.exports.append(step.command)
            printed = self.shell(step.command)
            self.assertTrue(not step.output or step.shows(printed), printed)
        return printed

    def download(self, minted):
        link = re.search(r"https://\S+token=\S+", minted)[0]
        return self.shell(f"{AS_USER} curl -sSk '{link}'")

    def dial(self, profile):
        """Replaces the running VPN client by one with `profile`."""
        self.machine.run("systemctl stop client")
        self.machine.file("/root/client.ovpn").write_text(profile)
        client = "openvpn --config /root/client.ovpn --route-nopull"
        self.shell(f"systemd-run --collect --unit client {AS_USER} {client}")

    def has_tunnel(self):
        return self.machine.run(f"sleep 1; {AS_USER} ping -c1 -W2 10.8.0.1").returncode == 0

    def assert_alice_is_refused(self, profile):
        self.dial(profile)
        log = "sleep 1; docker compose logs openvpn"
        wait_until("the refusal", lambda: "of alice is revoked" in self.shell(log))
        self.assertFalse(self.has_tunnel())

    def test_a_tunnel_and_a_block_survive_the_loss_of_all_volumes(self):
        *start, mint, block = steps("Docker Compose with OpenVPN")
        self.follow(*start)
        alice = self.download(self.follow(mint))
        self.dial(alice)
        wait_until("alice's tunnel", self.has_tunnel)
        self.follow(block)
        wait_until("the end of her tunnel", lambda: not self.has_tunnel())
        self.assert_alice_is_refused(alice)

        bobs_link = self.shell(f"{JETON_IN_COMPOSE} mint --user bob --uses 2")
        bob = self.download(bobs_link)
        self.follow(*steps("Back up the volumes"))
        self.assertEqual(self.shell("stat --format %a jeton-*.tar.gz"), "600\n")
        self.shell("mv jeton-*.tar.gz backup.tar.gz")
        restore = steps("Restore the volumes")
        self.assertRaisesRegex(AssertionError, "File exists", self.follow, *restore)

        self.shell("docker compose down --volumes")
        self.follow(*restore)
        self.assert_alice_is_refused(alice)
        self.assertIn("<Error>", self.download(bobs_link))
        self.assertIn("<key>", self.download(self.shell(f"{JETON_IN_COMPOSE} mint --user carol")))
        self.dial(bob)
        wait_until("bob's tunnel", self.has_tunnel)
        self.assertIn("bob is out", self.shell(f"{JETON_IN_COMPOSE} user block bob --wait=60s"))

    def test_the_image_takes_a_finished_binary_as_the_release_workflow_gives_it(self):
        # An artifact loses its permissions.
        self.shell("mkdir packaging/static; echo guided > packaging/static/jeton")
        given = "--build-arg JETON_BINARY=packaging/static/jeton"
        self.shell(f"docker build -f packaging/container/Dockerfile {given} -t released .")

        self.shell("podman cp $(podman create released):/usr/bin/jeton copied")
        self.assertEqual(self.shell("cat copied; stat --format %a copied"), "guided\n755\n")

    def test_compose_starts_from_a_released_image_without_compiling(self):
        self.shell("docker build -f packaging/container/Dockerfile -t released .")
        # Without Rust's image and the cached layers, any attempt to compile fails.
        self.shell("podman save --output /root/released.tar released; podman rmi --all --force")
        self.shell("podman load --input /root/released.tar; cd; ./podman.sh debian")
        notes = (ROOT / "packaging/release-notes.md.in").read_text()
        self.exports.append(re.search(r"(?m)^export .*", notes)[0].replace("@IMAGE@", "released"))

        *start, mint, block = steps("Docker Compose with OpenVPN")
        self.follow(*start)
        self.dial(self.download(self.follow(mint)))
        wait_until("alice's tunnel", self.has_tunnel)
        self.follow(block)
