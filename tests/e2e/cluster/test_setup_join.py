"""`jeton setup --join` and `jeton setup` on a member, without systemd."""

import copy
import shutil
import tempfile
from pathlib import Path

from cluster import ClusterCase, enable_cluster_listener
from fixtures import World
from operators import Operator
from processes import ENVIRONMENT, JETON, Node, file_contents, free_port, jeton, wait_until
from sites import shared_server
from terminal import converse


class Joining(ClusterCase):
    def scratch(self):
        return Path(self.stack.enter_context(tempfile.TemporaryDirectory(prefix="jeton-e2e-")))

    def join(self, first, line):
        """Returns a running node that has joined with `line`, and the plan of that."""
        node = copy.copy(first)
        node.dir = self.scratch()
        node.config, node.log = node.dir / "jeton.toml", node.dir / "serve.log"
        options = ["--dir", node.dir, "--address", f"127.0.0.1:{free_port()}", "--yes"]
        done = jeton("setup", "--join", "-", *options, input=line)
        self.assertIn("Start jeton", done.stderr)
        self.stack.callback(Node(node).kill)
        wait_until("the node", lambda: node.jeton("healthcheck").returncode == 0)
        return node, done.stdout

    def differences(self, node):
        return [line for line in node.jeton("status").stdout.splitlines() if "nodes-differ" in line]

    def first_with_ca(self):
        server = shutil.copytree(shared_server(), self.scratch() / "server")
        first = self.enter(World(init=["--openvpn", server, "--issue"])).with_signing_key()
        enable_cluster_listener(first).serve()
        return first

    def test_a_signer_takes_a_typed_key_and_gives_up_a_replaced_ca(self):
        first = self.first_with_ca()
        signer, _ = self.join(first, first.must("cluster", "invite", "--signer"))
        key = first.must("key", "new").strip()
        first.must("ca", "new", "--dir", first.dir / "ca2")
        for name in "ca.crt", "ca.key":
            first.change(f'"ca/{name}"', f'"ca2/{name}"')
        first.node.send_sighup()
        wait_until("both differences", lambda: len(self.differences(first)) == 2)

        dialogue = [("or press Enter: ", f"{key}\n"), ("[Y/n] ", "y\n")]
        code, screen = converse([JETON, "setup", "--config", signer.config], ENVIRONMENT, dialogue)
        self.assertEqual(code, 0, screen)
        self.assertIn("no longer sign here", screen)
        self.assertEqual(self.differences(first), [])
        self.assertNotRegex(signer.config.read_text(), "(?m)^ca_key")

    def test_no_admin_token_and_no_member_fetches_a_key_that_signs(self):
        first = self.first_with_ca()
        keys = [first.dir / "ca/ca.key", first.key("profile"), first.key("admin")]
        ca_key, *others = (key.read_text().splitlines()[1] for key in keys)

        def stored_by(node):
            return b"".join(file_contents(node.dir).values()).decode(errors="replace")

        # The invitation with the key is open while the admin token makes another.
        for_signer = first.must("cluster", "invite", "--signer")
        line = Operator(first).must("POST", "cluster/invites", {})["line"]
        plain, plan = self.join(first, line)
        self.assertNotIn("the key of the CA", plan)
        signer, plan = self.join(first, for_signer)
        self.assertIn("the key of the CA", plan)
        self.assertIn("A test download from this node has worked", signer.must("setup", "--yes"))

        # A member that lacks its CA certificate fetches all that it can.
        (plain.dir / "ca/ca.crt").unlink()
        wait_until("the problem", lambda: self.differences(signer))
        self.assertIn("write the CA certificate", plain.must("setup", "--yes"))
        self.assertEqual(self.differences(signer), [])

        self.assertNotIn(ca_key, stored_by(plain))
        self.assertIn(ca_key, stored_by(signer))
        for key in others:
            self.assertNotIn(key, stored_by(plain) + stored_by(signer))
