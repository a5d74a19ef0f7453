"""The Helm chart: its manifests, and its pods in namespaces."""

import json
import re
import shutil

from containers import Image, new_volume
from fixtures import Case, profile_of
from pods import CHART, DOWNLOADS, SLOW, VOTERS, Pods, key_pair, old_chart, rendered
from processes import JETON, must, old_program, wait_until
from tiers import long_story

AUTOMATIC = {"clusterSecret": "jeton-cluster"}
MOUNTED_KEYS = {"keysSecret": "jeton-keys"}
ISSUE = {"JETON_PROFILES_SOURCE": "issue"}
THREE = ["vpn-0", "vpn-1", "vpn-2"]
DOWNLOAD = "vpn-download-a"
ALICE = {"ca": "ca.crt", "cert": "issued/alice.crt", "key": "private/alice.key"}
PKI = [f"pki/{file}" for file in ("index.txt", *ALICE.values())] + ["client-template.txt"]


def new_secrets(case):
    """Returns the Secrets of the guide, and those for the two other profile sources."""
    at = new_volume(case)
    must([JETON, "init", "--demo", "--dir", at, "--public-url", "https://vpn.example.com"])
    must([JETON, "ca", "new", "--dir", at / "ca", "--parent", at / "openvpn/pki"])
    ca = [at / "ca/ca.crt", at / "ca/ca.key", at / "openvpn/client-template.txt"]
    tls = {"tls.crt": at / "tls/cert.pem", "tls.key": at / "tls/key.pem"}
    return {
        "jeton-cluster": {"secret": must(["openssl", "rand", "-hex", "32"])},
        "jeton-keys": key_pair("profile") | key_pair("admin"),
        "jeton-tls": {name: file.read_text() for name, file in tls.items()},
        "jeton-profiles": {"alice.ovpn": profile_of(at / "openvpn/pki", ALICE)},
        "ca": {file.name: file.read_text() for file in ca},
        "pki": {file.replace("/", "-"): (at / "openvpn" / file).read_text() for file in PKI},
    }


def selectors(manifests):
    """Returns the labels by which each manifest selects pods."""
    specs = {name: one["spec"] for name, one in manifests.items() if name != "notes"}
    found = {name: spec.get("selector", spec.get("podSelector")) for name, spec in specs.items()}
    return {name: one.get("matchLabels", one) for name, one in found.items() if one}


class Manifests(Case):
    def test_the_line_for_a_credential_survives_a_failure_and_a_second_paste(self):
        notes = rendered(adminFrom=["192.0.2.0/24"], adminHost="admin.example.com")["notes"]
        (line,) = (one for one in notes.splitlines() if "enforce add" in one)
        directory = new_volume(self)
        for kubectl, kept in ("false", ""), ("echo first", "first\n"), ("echo second", "first\n"):
            must(["sh", "-c", f"kubectl() {{ {kubectl}; }}; {line}; true"], cwd=directory)
            self.assertEqual((directory / "gateway.credential").read_text(), kept)

    def test_the_values_of_the_last_release_give_the_same_manifests(self):
        # `--reuse-values` renders the new templates with the old defaults.
        reused = shutil.copytree(CHART, new_volume(self) / "chart")
        shutil.copy(old_chart(self) / "values.yaml", reused)
        scaled = {"downloads": {"autoscaling": {"maxReplicas": 9}}}
        for values in ({}, AUTOMATIC | MOUNTED_KEYS | scaled):
            self.assertEqual(rendered(reused, **values), rendered(**values))

    def test_download_pods_stay_outside_the_selectors_of_the_last_release(self):
        old, new = rendered(old_chart(self), learners=2), rendered(learners=2, **AUTOMATIC)
        self.assertEqual(selectors(rendered()), selectors(old))
        self.assertEqual(*({**one[VOTERS]["spec"], "template": None} for one in (old, new)))

        def selecting(manifests, workload):
            labels = workload["spec"]["template"]["metadata"]["labels"].items()
            return {name for name, one in selectors(manifests).items() if one.items() <= labels}

        self.assertEqual(selecting(old, new[DOWNLOADS]), set())
        self.assertEqual(selecting(new, old[VOTERS]), set(selectors(old)))
        own = {DOWNLOADS, ("NetworkPolicy", "vpn-download"), ("Service", "vpn")}
        self.assertEqual(selecting(new, new[DOWNLOADS]), own)

    def test_download_pods_get_no_signing_key_and_no_ca(self):
        manifests = rendered(settings=ISSUE, adminMinting=True, **AUTOMATIC, **MOUNTED_KEYS)
        for private in ('"profile.pem"', '"admin.pem"', "jeton-profiles", "SIGNING_KEY", "CA_KEY"):
            self.assertIn(private, json.dumps(manifests[VOTERS]))
            self.assertNotIn(private, json.dumps(manifests[DOWNLOADS]))
        self.assertNotIn("SIGNING_KEY", json.dumps(rendered(**MOUNTED_KEYS)[VOTERS]))

    def test_settings_replace_the_variables_of_the_chart(self):
        settings = {"JETON_PUBLIC_LISTEN": "[::]:8443", "JETON_LIMITS_CACHED_TOKENS": 10**7}
        (pod,) = rendered(settings=settings)[VOTERS]["spec"]["template"]["spec"]["containers"]
        for name, value in settings.items():
            found = [one["value"] for one in pod["env"] if one["name"] == name]
            self.assertEqual(found, [str(value)])

    def test_only_the_given_networks_reach_the_admin_listener_of_the_voters(self):
        self.assertNotIn("8444", json.dumps([*(rendered(**AUTOMATIC) | {"notes": ""}).values()]))
        network = "203.0.113.7/32"
        manifests = rendered(adminFrom=[network], adminHost="admin.example.com", **AUTOMATIC)
        service, policy = ("Service", "vpn-admin"), ("NetworkPolicy", "vpn-admin")
        self.assertEqual(manifests[service]["spec"]["loadBalancerSourceRanges"], [network])
        rule = {"ports": [{"port": 8444}], "from": [{"ipBlock": {"cidr": network}}]}
        self.assertEqual(manifests[policy]["spec"]["ingress"], [rule])
        for one in (service, policy):
            self.assertEqual(selectors(manifests)[one], selectors(manifests)[VOTERS])
        self.assertNotIn("JETON_OPENVPN_IGNORE", json.dumps([*manifests.values()]))

    def test_contradictory_values_are_refused(self):
        one_at_most = {"downloads": {"autoscaling": {"maxReplicas": 1}}}
        for values, error in (
            (AUTOMATIC | {"voters": 2}, "1, 3 or 5"),
            ({"adminMinting": True}, "Set keysSecret"),
            (one_at_most, "Set clusterSecret"),
            ({"adminFrom": ["203.0.113.7/32"]}, "Set adminHost"),
            ({"adminHost": "admin.example.com"}, "Set adminFrom"),
            (AUTOMATIC | one_at_most, "between 1 and"),
        ):
            self.assertRaisesRegex(Exception, error, rendered, **values)


class Running(Case):
    def assert_delivered_once(self, pods, token, first, second):
        self.assertIn("<key>", pods.download(first, token))
        self.assertIn("used up", pods.download(second, token))


class Automatic(Running):
    def install(self, names, **values):
        pods = Pods(self, rendered(**AUTOMATIC, **values), new_secrets(self), names)
        pods.start()
        pods["vpn-0"].must("jeton", "init")
        pods.wait_until_ready()
        return pods

    def test_one_init_gives_voters_and_a_download_node_that_issues(self):
        pods = self.install([*THREE, DOWNLOAD], settings=ISSUE | SLOW, profilesSecret="ca")
        self.assert_delivered_once(pods, pods.mint("vpn-0"), DOWNLOAD, "vpn-2")
        pods.wait_for_voters("vpn-1", 3)
        pods[DOWNLOAD].wait_for("the health check of the image", *pods.image.healthcheck)
        self.assertEqual(pods[DOWNLOAD].terminate(), 0)
        pods["vpn-2"].wait_for("a status without errors", "jeton", "status")

    def test_a_pod_accepts_the_keys_of_a_secret(self):
        first = self.install(["vpn-0"], voters=1, adminMinting=True, **MOUNTED_KEYS)["vpn-0"]
        first.must("jeton", "config", "check")
        self.assertIn("/keys/signing/profile-", first.must("jeton", "key", "list"))

    def test_a_download_node_serves_mounted_profiles(self):
        items = [{"key": file.replace("/", "-"), "path": file} for file in PKI]
        pki = {"secret": {"secretName": "pki", "defaultMode": 0o440, "items": items}}
        for source, volume in (("directory", {}), ("easy-rsa", pki)):
            with self.subTest(source):
                values = {"settings": {"JETON_PROFILES_SOURCE": source}, "profilesVolume": volume}
                values |= {"voters": 1, "metricsFrom": [{"podSelector": {}}]}
                pods = self.install(["vpn-0", DOWNLOAD], **values)
                self.assert_delivered_once(pods, pods.mint("vpn-0"), DOWNLOAD, "vpn-0")
                for address in pods.addresses.values():
                    self.assertIn("jeton_", must(["curl", "-s", f"http://{address}:9464/metrics"]))


class Manual(Running):
    def follow_the_notes(self, pods, notes):
        """Runs the commands that Helm prints, each with the output of the one before as input."""
        pattern = r"exec (?:-i )?(\S+) -- ([^|\n]+)|Ready pod/(\S+)"
        printed = ""
        for name, command, awaited in re.findall(pattern, notes.partition("Mint a link")[0]):
            if awaited:
                pods.wait_until_ready(awaited)
            elif "promote" in command:
                pods[name].wait_for("the promotion", *command.split())
            else:
                printed = pods[name].must(*command.split(), input=printed)

    def test_pods_become_voters_and_a_learner_and_one_loses_its_volume(self):
        manifests = rendered(learners=1, storage={"permissionsImage": "busybox"}, settings=SLOW)
        pods = Pods(self, manifests, new_secrets(self), [*THREE, "vpn-3"])
        pods.start()
        self.follow_the_notes(pods, manifests["notes"])
        first = pods["vpn-0"]
        (lost,) = (one["node_id"] for one in pods.members("vpn-0") if "vpn-1" in one["address"])
        pods.lose("vpn-1")
        status = ["jeton", "cluster", "status"]
        wait_until("an alarm", lambda: "not been heard from" in first.execute(*status).stderr)
        line = first.wait_for("an invitation", "jeton", "cluster", "invite")
        new = pods["vpn-1"].must("jeton", "cluster", "join", "-", input=line).strip()
        pods.wait_until_ready()
        first.wait_for("its replacement", "jeton", "cluster", "replace", lost, "--by", new)
        pods.wait_for_voters("vpn-0", 3)
        self.assert_delivered_once(pods, pods.mint("vpn-0"), "vpn-3", "vpn-1")

    @long_story
    def test_the_pods_of_the_last_release_upgrade_and_then_join_by_themselves(self):
        old, new = rendered(old_chart(self), settings=SLOW), rendered(settings=SLOW)
        pods = Pods(self, old, new_secrets(self), [*THREE, DOWNLOAD])
        pods.use(Image(self, old_program()))
        pods.start(*THREE)
        self.follow_the_notes(pods, new["notes"])
        token = pods.mint("vpn-0", "--uses=2")
        self.assertIn("<key>", pods.download("vpn-1", token))

        pods.use(Image(self))
        pods.roll_out(new)
        keys = {}
        for purpose in ("profile", "admin"):
            (private,) = pods.claims["vpn-0"].glob(f"keys/signing/{purpose}-*")
            (public,) = pods.claims["vpn-0"].glob(f"keys/trusted/{purpose}/*")
            pods.secrets["jeton-keys"] |= {one.name: one.read_text() for one in (private, public)}
            keys[purpose] = {"signing": private.name, "trusted": [public.name]}
        pods.roll_out(rendered(settings=SLOW, keys=keys, **AUTOMATIC, **MOUNTED_KEYS))
        pods.start(DOWNLOAD)
        pods.lose("vpn-0")
        pods.wait_until_ready()
        pods.wait_for_voters("vpn-1", 3)
        self.assert_delivered_once(pods, token, DOWNLOAD, "vpn-0")
