"""The Helm chart with the real helm, kubectl and API server, as docs/guide/containers.md says."""

import re
import shlex
import subprocess

import console
import installers
from api_server import ApiServer
from containers import GUIDE, PACKAGING
from pods import DOWNLOADS, SLOW, VOTERS, Pods, key_pair, old_chart
from processes import JETON, JETON_MINT, TIMEOUT_S, must, wait_until
from test_chart import DOWNLOAD, THREE, Running
from tiers import long_story

AUTOSCALER = ("HorizontalPodAutoscaler", "vpn-download")
UPGRADE = "helm upgrade vpn packaging/container/chart --reuse-values"
CERTIFICATE = """openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 90 \
    -subj /CN=test -addext subjectAltName=DNS:links.example.com,DNS:admin.example.com \
    -addext basicConstraints=CA:FALSE -keyout privkey.pem -out fullchain.pem"""
# The worst case for the Service vpn-admin: each connection leads to another pod.
BALANCER = "listen admin\n bind 127.0.0.1:8444\n balance roundrobin\n option redispatch 1\n"


def blocks(heading, page=GUIDE):
    text = page.read_text().partition(f"# {heading}\n")[2].partition("\n##")[0]
    return [console.steps(block) for block in console.BLOCK.findall(text)]


@long_story
class Kubernetes(Running):
    def setUp(self):
        self.api = ApiServer(self)
        (self.api.dir / "packaging").symlink_to(PACKAGING.parent)

    def upgrade(self, *values):
        self.api.must(UPGRADE + "".join(f" --set {shlex.quote(one)}" for one in values))
        return self.api.get("statefulsets,deployments,horizontalpodautoscalers")

    def write(self, files):
        for name, text in files.items():
            (self.api.dir / name).parent.mkdir(exist_ok=True)
            (self.api.dir / name).write_text(text)

    def here(self, command):
        """Returns a command of the guide with the test's binaries and directories."""
        command = command.replace("/etc/openvpn/server", str(self.server.dir))
        command = command.replace("/etc/jeton", str(self.api.dir))
        command = command.replace("jeton-mint", shlex.quote(JETON_MINT))
        return re.sub("^jeton ", f"{shlex.quote(JETON)} ", command)

    def install(self):
        self.server = installers.angristan(self.api.dir / "server", tls="tls-crypt")
        self.api.must(CERTIFICATE)
        self.write({"values.yaml": re.search(r"(?s)yaml\n(image:.*?)```", GUIDE.read_text())[1]})
        at_server, at_cluster = blocks("Install the chart")
        for step in at_server + at_cluster:
            self.api.must(self.here(step.command))
        manifests = self.upgrade(*(f"settings.{name}={value}" for name, value in SLOW.items()))
        self.pods = Pods(self, manifests, self.api.secrets(), [*THREE, DOWNLOAD])
        self.pods.start()

    def follow(self, step):
        """Runs a command of the guide, with namespaces in place of `kubectl exec`."""
        first = self.pods["vpn-0"]
        variables = [f"{name}={value}" for name, value in first.environment.items()]
        inside = shlex.join(["env", "-i", *variables, *first.words([])])
        command = re.sub("kubectl exec (-i )?vpn-0 --", lambda _: inside, step.command)
        printed = must(["bash", "-ec", command], cwd=self.api.dir)
        self.assertTrue(not step.output or step.shows(printed), printed)
        return printed

    def test_the_last_release_upgrades_with_its_values(self):
        self.api.must(f"helm install vpn {old_chart(self)} --set learners=2")
        before = self.api.get("statefulsets")[VOTERS]
        self.assertEqual(set(self.upgrade()), {VOTERS})
        after = self.upgrade("clusterSecret=a", "keysSecret=b", "downloads.replicas=4")
        self.assertEqual(after[VOTERS]["metadata"]["uid"], before["metadata"]["uid"])
        for workload, replicas in ((VOTERS, 5), (DOWNLOADS, 4)):
            self.assertEqual(after[workload]["spec"]["replicas"], replicas)
            self.api.admit(after[workload])
        scaler = self.upgrade("downloads.autoscaling.maxReplicas=9")[AUTOSCALER]["spec"]
        self.assertEqual((scaler["minReplicas"], scaler["maxReplicas"]), (4, 9))

        # A later upgrade keeps the number that the autoscaler has chosen.
        self.api.must("kubectl scale deployment vpn-download --replicas 7")
        self.assertEqual(self.upgrade("adminMinting=true")[DOWNLOADS]["spec"]["replicas"], 7)

    def test_the_guide_gives_a_cluster_that_survives_the_loss_of_each_pod(self):
        self.install()
        pods = self.pods
        (init, mint), (_, admin_link) = blocks("Create the ledger")
        _, minted, link = map(self.follow, (init, mint, admin_link))
        pods.wait_until_ready()
        used = re.search(r"token=(\S+)", minted)[1]
        self.assert_delivered_once(pods, used, DOWNLOAD, "vpn-1")

        pods.wait_for_voters("vpn-0", 3)
        for name in THREE:
            pods.lose(name)
            pods.wait_until_ready()
            pods.wait_for_voters(name, 3)
            self.assertIn("used up", pods.download(name, used))
        page, admin = link.strip().split("#")
        form = ["-kL", "--cookie", "", "-d", f"token={admin}"]
        self.assertIn("Overview", pods.forwarded("vpn-0", page, *form))
        api = page.replace("sign-in", "api/v1/tokens")
        mint = [api, "-k", "--oauth2-bearer", admin, "--json", '{"user": "alice"}']
        self.assertIn("signing_key", pods.forwarded("vpn-0", *mint))

        self.rotate_the_key()
        self.assertIn("token=", pods.forwarded("vpn-0", *mint))
        pods["vpn-1"].wait_for("a status without errors", "jeton", "status")

    def rotate_the_key(self):
        pods = self.pods
        older = pods.mint("vpn-0")
        pods.secrets["jeton-keys"] |= key_pair("new")
        for step in blocks("On Kubernetes", GUIDE.with_name("keys.md"))[0]:
            self.api.must(step.command)
            pods.roll_out(self.upgrade("adminMinting=true"))
        pods.wait_until_ready()
        newer = pods.mint("vpn-2")
        self.assertNotEqual(older[:6], newer[:6])
        for token in (older, newer):
            self.assert_delivered_once(pods, token, DOWNLOAD, "vpn-1")

    def spawn(self, name, script, awaited=""):
        """Keeps a command running, with mounts of its own, and waits for a text in its output."""
        log = self.api.dir / f"{name}.log"
        with log.open("w") as file:
            words = ["unshare", "--mount", "sh", "-ec", script]
            process = subprocess.Popen(words, stdout=file, stderr=file, **self.api.options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until(name, lambda: awaited in log.read_text() or process.poll() is not None)
        self.assertIn(awaited, log.read_text())

    def connect_the_vpn_server(self):
        with self.server.conf.open("a") as conf:
            conf.write(f"management {self.server.dir}/server.sock unix\n")
        self.follow(blocks("Connect the VPN server")[0][0])
        voters = "".join(f" server {name} {self.pods.addresses[name]}:8444\n" for name in THREE)
        self.write({"haproxy.cfg": BALANCER + voters, "hosts": "127.0.0.1 admin.example.com\n"})
        self.spawn("balancer", "exec haproxy -n 100 -f haproxy.cfg")
        self.spawn("server", "cd server; exec openvpn --config server.conf", "Sequence Completed")
        enforce = self.here("jeton enforce " + re.search("OPTIONS=(.*)", GUIDE.read_text())[1])
        script = f"mount --bind hosts /etc/hosts; exec env SSL_CERT_FILE=fullchain.pem {enforce}"
        self.spawn("enforce", script, "are written")

    def test_a_block_takes_effect_and_survives_the_loss_of_most_voters(self):
        self.install()
        pods = self.pods
        pods["vpn-0"].must("jeton", "init")
        pods.wait_until_ready()
        pods.wait_for_voters("vpn-0", 3)
        self.connect_the_vpn_server()
        profile = pods.download(DOWNLOAD, pods.mint("vpn-0"))
        self.assertIn("<key>", profile, pods[DOWNLOAD].log.read_text())
        self.write({"alice.ovpn": profile})
        client = "exec openvpn --config alice.ovpn --route-nopull --ifconfig-noexec"
        self.spawn("client", client, "Sequence Completed")
        self.follow(blocks("Back up the ledger")[0][0])
        self.assertIn("gateway/server.conf", pods["vpn-1"].execute("jeton", "status").stdout)

        pods["vpn-0"].must("jeton", "mint", "--user", "bob")
        unchecked = pods["vpn-0"].execute("jeton", "user", "block", "bob", "--wait=60s")
        self.assertRegex(unchecked.stdout + unchecked.stderr, "(?s)not check.*server-elsewhere")
        ((accept, block),) = blocks("Block a user")
        self.api.must(accept.command)
        pods.roll_out(self.upgrade())
        self.follow(block)
        self.spawn("client", client)
        log = self.api.dir / "server.log"
        wait_until("the refusal", lambda: "certificate revoked: CN=alice" in log.read_text())

        self.recover()
        users = pods["vpn-2"].wait_for("the users", "jeton", "user", "list")
        self.assertRegex(users, "alice.*blocked")

    def recover(self):
        pods = self.pods
        (save,), (delete, create, restore) = blocks("Recover from the loss of most voters")
        pods["vpn-2"].stop()
        pods.lose("vpn-1")
        pods.lose("vpn-2")
        wait_until("the loss of the majority", lambda: not pods.is_ready("vpn-0"))
        self.follow(save)
        self.api.must(delete.command)
        self.assertEqual(self.api.get("statefulsets,deployments"), {})
        for name in pods.names:
            pods[name].stop()
        pods.claims.clear()
        self.api.must(create.command)
        pods.manifests = self.api.get("statefulsets,deployments")
        pods.start()
        self.follow(restore)
        pods.wait_until_ready()
        listing = "jeton", "user", "list"
        wait_until("its start time", lambda: pods["vpn-2"].execute(*listing).stdout, 2 * TIMEOUT_S)
