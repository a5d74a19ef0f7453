"""compose.yaml does what docs/guide/containers.md says."""

import json
import re
import shlex
import subprocess
from urllib.parse import urlsplit

import console
import vpn
from compose import Project
from containers import GUIDE, USER, new_volume, require_containers
from fixtures import Case
from namespaces import require_namespaces
from processes import must, run, wait_until

EXEC = "docker compose exec jeton "


class Compose(Case):
    def setUp(self):
        require_containers()
        require_namespaces()
        vpn.require_tunnel()
        self.project = Project(self)
        self.project.start_openvpn()
        self.jeton = self.project.start_jeton()

    def follow(self, command, *options):
        """Runs the guide's command that begins so, and compares the output that the guide shows."""
        steps = console.steps_of_page(GUIDE.read_text())
        (step,) = (one for one in steps if one.command.startswith(EXEC + command))
        done = self.jeton.execute(*shlex.split(step.command.removeprefix(EXEC)), *options)
        is_right = done.returncode == 0 and (not step.output or step.shows(done.stdout))
        self.assertTrue(is_right, done.stdout + done.stderr + self.project.log.read_text())
        return done.stdout

    def curl(self, url, *options):
        """Requests `url` through the port that the service publishes for it."""
        published = dict(one.split(":")[-2:] for one in self.project.services["jeton"]["ports"])
        route = f"::{self.project.jeton_address}:{published[str(urlsplit(url).port or 443)]}"
        return must(["curl", "-sk", "--noproxy", "*", "--connect-to", route, *options, url])

    def connect(self, minted):
        directory = new_volume(self)
        profile, log = directory / "profile.ovpn", directory / "log"
        profile.write_text(self.curl(re.search(r"https://\S+token=\S+", minted)[0]))
        log.touch()
        options = ["--remote", self.project.server_address, "--config", profile]
        options += ["--route-nopull", "--log", log]
        client = self.enterContext(subprocess.Popen([*self.project.client, "openvpn", *options]))
        self.addCleanup(client.kill)
        wait_until("a tunnel", lambda: "Sequence Completed" in log.read_text())
        # The containers start side by side, and a block needs all three.
        wait_until("jeton enforce", self.project.is_enforcing)

    def test_a_blocked_user_is_out_even_after_an_upgrade(self):
        self.connect(self.follow("jeton mint"))
        self.follow("jeton user block", "--wait=60s")

        self.project.stop_openvpn()
        self.jeton.stop()
        # The volume of 0.5.0 has these modes, and no settings for root.
        server = self.project.volumes["openvpn"]
        must(["chmod", "-R", "go=", server / "pki"])
        (server / "enforce.toml").unlink()
        # If root obeyed this setting of the service, it could not close bob's tunnel.
        config = self.project.volumes["jeton"] / "jeton.toml"
        must(["sed", "-i", '/^.openvpn]/a management = ["/run/other.sock"]', config])
        self.assertIn("other.sock", config.read_text())
        self.project.start_openvpn()
        self.jeton = self.project.start_jeton()
        self.connect(self.jeton.must("jeton", "mint", "--user", "bob"))
        self.assertIn("bob is out", self.jeton.must("jeton", "user", "block", "bob", "--wait=60s"))

        as_jeton = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups"]
        found = run([*as_jeton, "grep", "-rh", "BEGIN", server / "pki"]).stdout
        self.assertIn("CERTIFICATE", found)
        self.assertNotIn("PRIVATE", found)

    def test_the_admin_pages_are_reachable_and_mint_only_if_asked_to(self):
        self.assertIn("127.0.0.1:8444:8444", self.project.services["jeton"]["ports"])
        page, token = self.follow("jeton admin-link").strip().split("#")
        origin = page.removesuffix("/sign-in")
        form = ["-L", "--cookie", "", "-H", f"Origin: {origin}", "-d", f"token={token}"]
        self.assertIn("Overview", self.curl(page, *form))

        mint = [f"{origin}/api/v1/tokens", "--oauth2-bearer", token, "--json", '{"user": "bob"}']
        self.assertIn("signing_key", self.curl(*mint))
        key = re.search(r"\S+/profile-\w+\.pem", self.jeton.must("jeton", "key", "list"))[0]
        self.jeton.stop()
        self.project.exported["JETON_ADMIN_SIGNING_KEY"] = key
        self.project.start_jeton()
        self.assertIn("token", json.loads(self.curl(*mint)))

    def test_keeps_the_settings_of_a_volume_behind_a_proxy(self):
        self.jeton.stop()
        self.project.stop_openvpn()
        config = self.project.volumes["jeton"] / "jeton.toml"
        text = re.sub(r"(?m)^(tls_cert|tls_key|link_url) = .*\n", "", config.read_text())
        text = text.replace("0.0.0.0:8444", "127.0.0.1:8444")
        config.write_text(text.replace("[public]", "[public]\nplain_http = true"))
        self.project.start_openvpn()
        link = self.project.start_jeton().must("jeton", "admin-link")
        self.assertTrue(link.startswith("http://127.0.0.1:8444/"))
