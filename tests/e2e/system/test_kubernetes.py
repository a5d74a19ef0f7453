"""The Helm chart with the real helm, kubectl and API server, as docs/guide/containers.md says."""

import re
import shlex

import console
from api_server import ApiServer
from containers import GUIDE, PACKAGING
from pods import DOWNLOADS, SLOW, VOTERS, Pods, key_pair, old_chart
from processes import JETON_MINT, TIMEOUT_S, must, wait_until
from test_chart import DOWNLOAD, THREE, Running, new_secrets
from tiers import long_story

AUTOSCALER = ("HorizontalPodAutoscaler", "vpn-download")
UPGRADE = "helm upgrade vpn packaging/container/chart --reuse-values"


def blocks(heading):
    text = GUIDE.read_text().partition(f"# {heading}\n")[2].partition("\n#")[0]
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

    def install(self, steps):
        given = new_secrets(self)
        tls, profile = given["jeton-tls"], given["jeton-profiles"]["alice.ovpn"]
        self.write({"fullchain.pem": tls["tls.crt"], "privkey.pem": tls["tls.key"]})
        self.write({"profiles/alice.ovpn": profile})
        for step in steps:
            self.api.must(step.command.replace("jeton-mint", shlex.quote(JETON_MINT)))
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
        installation, start = blocks("Kubernetes")
        self.install(installation)
        pods = self.pods
        *_, minted, link = (self.follow(one) for one in start if "port-forward" not in one.command)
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
        form = ["-L", "--cookie", "", "-d", f"token={admin}"]
        self.assertIn("Overview", pods.forwarded("vpn-0", page, *form))
        api = page.replace("sign-in", "api/v1/tokens")
        mint = [api, "--oauth2-bearer", admin, "--json", '{"user": "alice"}']
        self.assertIn("signing_key", pods.forwarded("vpn-0", *mint))

        self.rotate_the_key()
        self.assertIn("token=", pods.forwarded("vpn-0", *mint))
        pods["vpn-1"].wait_for("a status without errors", "jeton", "status")
        self.restore_all_voters()

    def rotate_the_key(self):
        pods = self.pods
        older = pods.mint("vpn-0")
        pods.secrets["jeton-keys"] |= key_pair("new")
        pods.roll_out(self.upgrade("keys.profile.trusted={profile.pub.pem,new.pub.pem}"))
        pods.roll_out(self.upgrade("keys.profile.signing=new.pem", "adminMinting=true"))
        pods.wait_until_ready()
        newer = pods.mint("vpn-2")
        self.assertNotEqual(older[:6], newer[:6])
        for token in (older, newer):
            self.assert_delivered_once(pods, token, DOWNLOAD, "vpn-1")

    def restore_all_voters(self):
        pods = self.pods
        (backup,), (restore,) = blocks("Back up and restore")
        pods["vpn-1"].must("jeton", "user", "set", "alice", "--email", "alice@example.com")
        self.follow(backup)
        for name in pods.names:
            pods[name].stop()
        pods.claims.clear()
        pods.start()
        self.follow(restore)
        pods.wait_until_ready()

        def shown():
            return pods["vpn-2"].execute("jeton", "user", "show", "alice").stdout

        self.assertIn("alice@example.com", wait_until("the user", shown, 2 * TIMEOUT_S))
