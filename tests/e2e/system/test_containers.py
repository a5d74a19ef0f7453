"""The container: the program without a file, files of a pod, the image's file system, and the
files in packaging/container."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import helm_python.chart
import kubernetes_validate
import yaml
import vpn
from containers import PACKAGING, START_SERVER, UNSHARED, Container, Image, new_volume
from containers import require_containers
from fixtures import Case, World, directory_source, profile_of, vpn_directory
from namespaces import Network, require_namespaces
from processes import JETON, free_port, must, require, run, wait_until

USER, OTHER_GROUP = 65_532, 65_531
AS_POD = ("setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups")
PROFILE = {"ca": "ca.crt", "cert": "issued/alice.crt", "key": "private/alice.key"}
TLS_SECRET = {"tls_crt": "cert.pem", "tls_key": "key.pem"}


def documented(start):
    """Returns the words after `start` of each command in docs/guide/containers.md that begins with it."""
    page = (PACKAGING.parents[1] / "docs" / "guide" / "containers.md").read_text().replace("\\\n", " ")
    found = re.findall(rf"(?m)^\$ {re.escape(start)} (.*)$", page)
    assert found, f"no command begins with {start}"
    return [shlex.split(command) for command in found]


def pairs(words, option, separator):
    """Returns the values of an option, such as `--env NAME=VALUE`, by name."""
    values = [value for word, value in zip(words, words[1:]) if word == option]
    return dict(value.split(separator)[:2] for value in values)


class Pod(Case):
    """A node as user 65532, with files as Kubernetes provides them."""

    def setUp(self):
        require(os.geteuid() == 0 and shutil.which("setpriv"), "needs root and setpriv")
        self.world = self.enterContext(World(directory_source("profiles")))
        (self.world.dir / "profiles").mkdir()
        # Secrets belong to root. A volume belongs to root and the group of the pod, which has
        # access to everything in it.
        for path in (self.world.dir, *self.world.dir.rglob("*")):
            os.chown(path, 0, USER)
            path.chmod(0o750 if path.is_dir() else 0o440)
        for path in (self.ledger, *self.ledger.rglob("*")):
            path.chmod(0o2770 if path.is_dir() else 0o660)
        self.world.dir.chmod(0o2770)

    @property
    def ledger(self):
        return self.world.dir / "ledger"

    def assert_refused_at_start(self, *words):
        command = [*AS_POD, JETON, "serve", "--config", self.world.config]
        self.assert_failed(run(command), *words)

    def test_starts_with_the_files_of_a_pod(self):
        self.world.serve(under=AS_POD)
        self.stop(self.world)
        # What it has written, such as the audit log, is chmodded by the next mount.
        for path in (self.world.audit_file, *self.ledger.rglob("*")):
            path.chmod(0o2770 if path.is_dir() else 0o660)
        self.world.serve(under=AS_POD)

    def test_refuses_what_others_can_access(self):
        key = self.world.dir / "tls" / "key.pem"
        for path, mode in ((key, 0o444), (self.ledger, 0o2771)):
            before = path.stat().st_mode
            path.chmod(mode)
            self.assert_refused_at_start(path)
            path.chmod(before)
        os.chown(self.ledger, USER, OTHER_GROUP)
        self.ledger.chmod(0o2770)
        self.assert_refused_at_start(self.ledger)

    def test_refuses_a_key_that_a_foreign_group_can_read(self):
        key = self.world.dir / "tls" / "key.pem"
        os.chown(key, USER, OTHER_GROUP)
        self.assert_refused_at_start(key)
        key.chmod(0o400)
        self.world.serve(under=AS_POD)


class Running(Case):
    def setUp(self):
        require_containers()
        self.image = Image(self)

    def wait_for(self, container, what, *command):
        """Waits until a command in a container succeeds, and returns its output."""

        def succeeded():
            if container.process.poll() is not None:
                raise AssertionError(container.log.read_text())
            nonlocal done
            done = container.execute(*command)
            return done.returncode == 0

        done = None
        try:
            wait_until(what, succeeded)
        except AssertionError as error:
            error.add_note(f"{done}\n{container.log.read_text()}")
            raise
        return done.stdout


class Containers(Running):
    def test_a_container_waits_for_its_node(self):
        port = free_port()
        settings = {
            "JETON_PUBLIC_URL": f"https://localhost:{port}",
            "JETON_PUBLIC_LISTEN": f"127.0.0.1:{port}",
            "JETON_ADMIN_LISTEN": "off",
            "JETON_PROFILES_SOURCE": "directory",
            "JETON_PROFILES_ROOT": "/profiles",
        }
        container = Container(self, self.image, settings, [(new_volume(self), "/profiles")])
        wait_until("a message", lambda: "jeton init" in container.log.read_text())
        self.assertEqual(container.execute(*self.image.healthcheck).returncode, 1)
        self.assertEqual(container.execute("jeton", "init").returncode, 0)
        self.wait_for(container, "the node", *self.image.healthcheck)
        minted = container.execute("jeton", "mint", "--user", "alice", "--unchecked")
        self.assertIn("token=", minted.stdout, minted)
        # All settings can be variables.
        container.stop()
        (container.volume / "jeton.toml").unlink()
        files = {"JETON_PUBLIC_TLS_CERT": "tls/cert.pem", "JETON_PUBLIC_TLS_KEY": "tls/key.pem"}
        container.environment |= files
        done = container.execute("jeton", "config", "check")
        self.assertEqual((done.returncode, done.stdout[:35]), (0, "the JETON_* variables: no problems\n"))
        container.start()
        self.wait_for(container, "the node without a file", *self.image.healthcheck)
        container.environment["JETON_PUBLIC_LISTN"] = "0.0.0.0:1"
        self.assert_failed(container.execute("jeton", "serve"), "JETON_PUBLIC_LISTN: no setting")

    def test_the_documented_commands_give_a_profile(self):
        require_namespaces()
        (words,) = documented("docker run")
        mounts, port = pairs(words, "--volume", ":"), pairs(words, "--publish", ":")["443"]
        self.assertEqual(mounts["jeton"], self.image.workdir)
        profiles = new_volume(self, USER, USER)
        profiles.chmod(0o700)
        (profiles / "alice.ovpn").write_text(profile_of(vpn_directory() / "pki", PROFILE))
        network = self.enterContext(Network(1, 1))
        settings, volumes = pairs(words, "--env", "="), [(profiles, mounts["/srv/profiles"])]
        container = Container(self, self.image, settings, volumes, network.command_prefix(0))
        for command in documented("docker exec jeton"):
            done = container.execute(*command)
            self.assertEqual(done.returncode, 0, done)
            self.wait_for(container, "the node", *self.image.healthcheck)
        target = re.search(r"/rest/\S+", done.stdout)[0]
        url = f"https://{network.addresses[0]}:{port}{target}"
        self.assertIn("remote vpn.example.com", must(["curl", "-sk", url]))

    def test_a_lost_ledger_is_not_replaced(self):
        settings = {"JETON_PUBLIC_URL": "https://localhost:1"}
        container = Container(self, self.image, settings)
        self.assertEqual(container.execute("jeton", "init").returncode, 0)
        container.stop()
        shutil.rmtree(container.volume / "ledger")
        container.start()
        wait_until("a message", lambda: "ledger restore" in container.log.read_text())
        self.assertFalse((container.volume / "ledger").exists())


class Chart(Running):
    """The Helm chart: its manifests are valid, and what they say gives three voters."""

    def rendered(self, **values):
        """Returns the manifests by kind and name."""
        with helm_python.chart.Chart.load(PACKAGING / "chart") as chart:
            files = chart.render(values, name="vpn", namespace="ns", is_install=True)
        self.notes = files.pop("jeton/templates/NOTES.txt")
        manifests = [one for text in files.values() for one in yaml.safe_load_all(text)]
        for manifest in manifests:
            kubernetes_validate.validate(manifest, "1.37", strict=True)
        return {(one["kind"], one["metadata"]["name"]): one for one in manifests}

    def secret(self, **files):
        """Returns a volume as Kubernetes makes it from a Secret."""
        volume = Path(tempfile.mkdtemp(prefix="jeton-e2e-secret-"))
        self.addCleanup(shutil.rmtree, volume)
        volume.chmod(0o755)
        (volume / "..2026").mkdir(mode=0o755)
        (volume / "..data").symlink_to("..2026")
        for name, text in files.items():
            name = name.replace("_", ".")
            (volume / "..2026" / name).write_text(text)
            (volume / "..2026" / name).chmod(0o440)
            os.chown(volume / "..2026" / name, 0, USER)
            (volume / name).symlink_to(f"..data/{name}")
        return volume

    def test_the_documented_values_and_secrets_reach_the_pods(self):
        (words,) = documented("helm install vpn packaging/container/chart")
        settings, values = pairs(words, "--set", "="), {}
        for name, value in settings.items():
            table, _, key = name.rpartition(".")
            (values.setdefault(table, {}) if table else values)[key] = value
        spec = self.rendered(**values)["StatefulSet", "vpn"]["spec"]["template"]["spec"]
        for value in settings.values():
            self.assertIn(value, json.dumps(spec))
        mounted = {one["secret"]["secretName"] for one in spec["volumes"] if "secret" in one}
        self.assertEqual(mounted, {name for _, name, *_ in documented("kubectl create secret")})

    def test_pods_become_voters_and_a_learner_and_one_loses_its_volume(self):
        require_namespaces()
        self.rendered()
        options = {"storage": {"permissionsImage": "busybox"}, "metricsFrom": [{"podSelector": {}}]}
        manifests = self.rendered(publicUrl="https://localhost", learners=1, **options)
        self.assertEqual(manifests["StatefulSet", "vpn"]["spec"]["replicas"], 4)
        spec = manifests["StatefulSet", "vpn"]["spec"]["template"]["spec"]
        (pod,), (permissions,) = spec["containers"], spec["initContainers"]
        tls = self.enterContext(World()).dir / "tls"
        tls = {name: (tls / file).read_text() for name, file in TLS_SECRET.items()}
        profile = profile_of(vpn_directory() / "pki", PROFILE)
        volumes = [(self.secret(**tls), "/tls"), (self.secret(alice_ovpn=profile), "/profiles")]
        network = self.enterContext(Network(4, 1))
        names = [f"vpn-{number}" for number in range(4)]
        hosts = [f"{ip} {n}.vpn-nodes.ns.svc\n" for ip, n in zip(network.addresses, names)]
        (self.image.root / "etc" / "hosts").write_text("".join(hosts))

        def start(number):
            name = names[number]
            values = {one["name"]: one.get("value", name) for one in pod["env"]}
            values = {key: value.replace("$(POD_NAME)", name) for key, value in values.items()}
            prefix = network.command_prefix(number)
            state = new_volume(self)
            state.chmod(0o777)
            must([word.replace(self.image.workdir, str(state)) for word in permissions["command"]])
            return Container(self, self.image, values, volumes, prefix, state)

        first, *others = map(start, range(4))
        init, invite, _, status, promote = documented("kubectl exec vpn-0 --")
        invite, join = invite[: invite.index("|")], invite[invite.index("--") + 1 :]
        self.assertEqual(first.execute(*init).returncode, 0)

        def joined(pod):
            """Returns the id of the pod's new node."""
            line = self.wait_for(first, "an invitation", *invite)
            done = pod.execute(*join, input=line)
            self.assertEqual(done.returncode, 0, done)
            self.wait_for(pod, "the new node", *self.image.healthcheck)
            return done.stdout.strip()

        lost, voter, learner = map(joined, others)
        self.wait_for(first, "three voters", *promote[: promote.index("ID")], lost, voter)
        others[0].stop()
        cluster = lambda: json.loads(first.execute(*status, "--format=json").stdout)
        is_silent = lambda alarm: lost in alarm and "has not been heard from" in alarm
        wait_until("an alarm", lambda: any(map(is_silent, cluster()["alarms"])))
        # Its new node has the address of the lost one.
        new = joined(start(1))
        self.wait_for(first, "its replacement", "jeton", "cluster", "replace", lost, "--by", new)
        members = cluster()["members"]
        roles = {one["node_id"]: one["role"] for one in members if not one["is_this"]}
        self.assertEqual(roles, {new: "voter", voter: "voter", learner: "learner"})
        link = self.wait_for(first, "a link", "jeton", "mint", "--user", "alice")
        token = re.search("token=(\\S+)", link)[1]
        urls = [f"https://{ip}:8443/rest/GetProfileViaToken?token={token}" for ip in network.addresses]
        bodies = [must(["curl", "-sk", url]) for url in reversed(urls)]
        self.assertIn("remote vpn.example.com", bodies[0])
        self.assertIn("used up", bodies[1])
        self.assertIn("jeton_", must(["curl", "-s", f"http://{network.addresses[0]}:9464/metrics"]))


class Compose(Running):
    def test_a_link_gives_a_connection_to_the_server_beside_it(self):
        vpn.require_tunnel()
        require_namespaces()
        compose = yaml.safe_load((PACKAGING / "compose.yaml").read_text())
        volumes = {name: new_volume(self) for name in compose["volumes"]}

        def mounts(service):
            split = [volume.split(":") for volume in compose["services"][service]["volumes"]]
            return {target: volumes[name] for name, target, *_ in split}

        network = self.enterContext(Network(2, 1))
        here = network.addresses[0]
        server = [*network.command_prefix(0), *UNSHARED, START_SERVER, "sh", new_volume(self)]
        server += [JETON, PACKAGING / "openvpn.sh"]
        server += [word for pair in mounts("openvpn").items() for word in reversed(pair)]
        environment = os.environ | {"JETON_PUBLIC_URL": f"https://{here}"}
        log = self.enterContext((volumes["gate"] / "server.log").open("w+"))
        server = [str(word) for word in [*server, "--"]]
        process = subprocess.Popen(server, env=environment, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until("the server", lambda: (volumes["openvpn"] / "created").exists())
        others = [(source, target) for target, source in mounts("jeton").items()]
        others.remove((volumes["jeton"], self.image.workdir))
        prefix = network.command_prefix(0)
        node = Container(self, self.image, {}, others, prefix, volumes["jeton"])
        self.wait_for(node, "the node", *self.image.healthcheck)
        (mint,) = documented("docker compose -f packaging/container/compose.yaml exec jeton")
        link = self.wait_for(node, "a link", *mint)
        token = re.search("token=(\\S+)", link)[1]
        profile = new_volume(self) / "alice.ovpn"
        url = f"https://{here}:8443/rest/GetProfileViaToken?token={token}"
        profile.write_text(must(["curl", "-sk", url]))
        client = " ".join([*network.command_prefix(1), "openvpn"])
        connects = f"{vpn.SOURCE} OPENVPN='{client}' {vpn.connects(profile)}"
        must(["bash", "-c", connects])


class Files(Case):
    def test_the_context_of_the_build_has_its_scripts_and_a_whole_manifest(self):
        root, context = PACKAGING.parents[1], new_volume(self)
        for pattern in re.findall(r"(?m)^!(.*)$", (root / ".dockerignore").read_text()):
            must(["sh", "-c", f"cp -a --parents {pattern} {context}"], cwd=root)
        for script in re.findall(r"packaging/\S+\.sh", (PACKAGING / "Dockerfile").read_text()):
            self.assertTrue(os.access(context / script, os.X_OK), script)
        must(["cargo", "tree", "--locked", "--offline", "--depth", "0"], cwd=context)

    def test_the_linters_find_nothing(self):
        tools = Path(sys.executable).parent
        must([tools / "hadolint", PACKAGING / "Dockerfile"])
        must([tools / "shellcheck", *PACKAGING.glob("*.sh")])
        schema = ["--builtin-schema", "vendor.compose-spec"]
        must([tools / "check-jsonschema", *schema, PACKAGING / "compose.yaml"])
