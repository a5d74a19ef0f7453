"""The container: the program without a file, files of a pod, the image's file system, and the
files in packaging/container."""

import os
import re
import shutil
import sys
from pathlib import Path

from containers import PACKAGING, USER, Container, Image, documented, new_volume, require_containers
from fixtures import Case, World, directory_source, profile_of, vpn_directory
from namespaces import Network, require_namespaces
from processes import JETON, free_port, must, require, run, wait_until

OTHER_GROUP = 65_531
AS_POD = ("setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups")
PROFILE = {"ca": "ca.crt", "cert": "issued/alice.crt", "key": "private/alice.key"}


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


class Containers(Case):
    def setUp(self):
        require_containers()
        self.image = Image(self)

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
        container.wait_for("the node", *self.image.healthcheck)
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
        container.wait_for("the node without a file", *self.image.healthcheck)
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
            self.assertNotIn("set [profiles]", done.stderr)
            container.wait_for("the node", *self.image.healthcheck)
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
