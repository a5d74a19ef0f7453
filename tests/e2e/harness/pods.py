"""Renders the Helm chart, and runs its pods in namespaces with the volumes that a kubelet gives."""

import copy
import functools
import json
import os
import re
import time
from pathlib import Path

import helm_python.chart
import kubernetes_validate
import yaml
from containers import PACKAGING, USER, Container, Image, new_volume, require_containers
from namespaces import Network, require_namespaces
from processes import ROOT, must, run, wait_until
from web import REST

CHART = PACKAGING / "chart"
VOTERS, DOWNLOADS = ("StatefulSet", "vpn"), ("Deployment", "vpn-download")
# Several debug builds share the CPUs with other tests.
SLOW = {"JETON_CLUSTER_ELECTION_TIMEOUT_MS": 1000}


def old_chart(case):
    """Returns the directory of the last release's chart."""
    release = re.search(r"(?m)^RELEASE = (\w+)", (ROOT / "Makefile").read_text())[1]
    directory = new_volume(case)
    tree = f"{release}:{CHART.relative_to(ROOT)}"
    must(["sh", "-c", f"git archive {tree} | tar -x -C {directory}"], cwd=ROOT)
    return directory


def rendered(directory=CHART, **values):
    """Returns the validated manifests by kind and name, and the notes as "notes"."""
    with helm_python.chart.Chart.load(directory) as chart:
        files = chart.render(values, name="vpn", namespace="default", is_install=True)
    notes = files.pop("jeton/templates/NOTES.txt")
    manifests = [one for text in files.values() for one in yaml.safe_load_all(text) if one]
    for manifest in manifests:
        kubernetes_validate.validate(manifest, "1.37", strict=True)
    return by_name(manifests) | {"notes": notes}


def by_name(manifests):
    return {(one["kind"], one["metadata"]["name"]): one for one in manifests}


def key_pair(name):
    """Returns the two files that `jeton-mint keygen NAME.pem` writes."""
    private = must(["openssl", "genpkey", "-algorithm", "ed25519"])
    public = must(["openssl", "pkey", "-pubout"], input=private)
    return {f"{name}.pem": private, f"{name}.pub.pem": public}


class Pods:
    """The pods of the release `vpn`. `secrets` contains the files of each Secret."""

    def __init__(self, case, manifests, secrets, names):
        require_containers()
        require_namespaces()
        self.case, self.manifests, self.secrets, self.names = case, manifests, secrets, names
        self.network = case.enterContext(Network(len(names), 1))
        self.addresses = dict(zip(names, self.network.addresses, strict=True))
        self.claims, self.running = {}, {}
        self.use(Image(case))

    def __getitem__(self, name):
        return self.running[name]

    def use(self, image):
        """Chooses the image of new pods, and gives it the names of the headless Service."""
        self.image, service = image, "vpn-nodes.default.svc"
        pods = [(name, ip) for name, ip in self.addresses.items() if "download" not in name]
        hosts = "".join(f"{ip} {name}.{service}\n{ip} {service}\n" for name, ip in pods)
        (image.root / "etc/hosts").write_text(hosts)
        (image.root / "etc/host.conf").write_text("multi on\n")

    def start(self, *names):
        for name in names or self.names:
            self.running[name] = self.container(name)
        for name in names or self.names:
            wait_until(f"the log of {name}", self[name].log.read_text)

    def workload(self, name):
        return self.manifests[DOWNLOADS if "download" in name else VOTERS]

    def container(self, name):
        workload = self.workload(name)
        spec = workload["spec"]["template"]["spec"]
        (container,) = spec["containers"]
        volumes = {one["name"]: self.volume(one) for one in spec["volumes"]}
        for claim in workload["spec"].get("volumeClaimTemplates", []):
            volumes[claim["metadata"]["name"]] = self.claim(name, spec)
        mounts = [
            (volumes[one["name"]], one["mountPath"] + (":ro" if one.get("readOnly") else ""))
            for one in container["volumeMounts"]
        ]
        image = copy.copy(self.image)
        image.command = container["args"]
        prefix = self.network.command_prefix(self.names.index(name))
        variables = self.variables(name, container)
        # Without a claim, the working directory is not writable.
        return Container(self.case, image, variables, mounts, prefix, new_volume(self.case))

    def variables(self, name, container):
        fields, found = {"metadata.name": name, "status.podIP": self.addresses[name]}, {}
        for one in container["env"]:
            if "valueFrom" in one:
                found[one["name"]] = fields[one["valueFrom"]["fieldRef"]["fieldPath"]]
            else:
                found[one["name"]] = re.sub(r"\$\((\w+)\)", lambda at: found[at[1]], one["value"])
        return found

    def claim(self, name, spec):
        if name not in self.claims:
            self.claims[name] = new_volume(self.case, 0, USER)
            self.claims[name].chmod(0o777 if "initContainers" in spec else 0o2775)
        volume = self.claims[name]
        for container in spec.get("initContainers", []):
            must([word.replace(self.image.workdir, str(volume)) for word in container["command"]])
        return volume

    def volume(self, source):
        """Returns a Secret's volume or an emptyDir, with the owners and modes of `fsGroup`."""
        volume = new_volume(self.case, 0, USER)
        is_tmpfs = "secret" in source or source["emptyDir"].get("medium") == "Memory"
        volume.chmod(0o3777 if is_tmpfs else 0o2777)
        if secret := source.get("secret"):
            files = self.secrets[secret["secretName"]]
            for item in secret.get("items") or [{"key": key, "path": key} for key in files]:
                file = volume / "..2027" / item["path"]
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(files[item["key"]])
                file.chmod(secret["defaultMode"])
            (volume / "..data").symlink_to("..2027")
            for entry in os.listdir(volume / "..data"):
                (volume / entry).symlink_to(Path("..data", entry))
        return volume

    def wait_until_ready(self, *names):
        for name in names or self.names:
            try:
                wait_until(f"{name} to be ready", functools.partial(self.is_ready, name))
            except AssertionError as error:
                error.add_note(self[name].log.read_text())
                raise

    def is_ready(self, name):
        """Sends the readiness probe of the pod. After a failure, curl waits for a second."""
        (container,) = self.workload(name)["spec"]["template"]["spec"]["containers"]
        probe = container["readinessProbe"]["httpGet"]
        port = {one["name"]: one["containerPort"] for one in container["ports"]}[probe["port"]]
        url = f"{probe['scheme']}://{self.addresses[name]}:{port}{probe['path']}"
        options = ["--max-time", "10", "--retry", "1", "--retry-all-errors", "--noproxy", "*"]
        return run(["curl", "-skf", *options, url]).returncode == 0

    def roll_out(self, manifests):
        """Restarts the running pods one by one, from the last to the first."""
        self.manifests = manifests
        for name in sorted(self.running, reverse=True):
            assert self[name].terminate() == 0, self[name].log.read_text()
            self.start(name)
            self.wait_until_ready(name)

    def lose(self, name):
        """Kills a pod, and starts it with an empty volume."""
        self[name].stop()
        self.claims.pop(name, None)
        self.start(name)

    def members(self, name):
        status = self[name].wait_for("the members", "jeton", "cluster", "status", "--format=json")
        return json.loads(status)["members"]

    def wait_for_voters(self, name, count):
        def are_up():
            # Each look starts a container, and promotions need healthy pods with CPU time left.
            time.sleep(1)
            voters = [one for one in self.members(name) if one["role"] != "learner"]
            return [one["is_reachable"] for one in voters] == [True] * count

        wait_until(f"{count} voters", are_up)

    def mint(self, name, *options):
        command = ["jeton", "mint", "--user", "alice", "--format=json", *options]
        return json.loads(self[name].must(*command))["token"]

    def download(self, name, token):
        url = f"https://{self.addresses[name]}:8443{REST}?token={token}"
        return must(["curl", "-sk", "--noproxy", "*", url])

    def forwarded(self, name, *arguments):
        """Runs curl where `kubectl port-forward` connects from: in the pod's network."""
        return run([*self[name].prefix, "curl", "-s", "--noproxy", "*", *arguments]).stdout
