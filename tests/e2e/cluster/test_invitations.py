"""An invitation belongs to the operator who made it."""

import json
import tempfile
from contextlib import ExitStack

from cluster import Member, join_command, start_first, status
from fixtures import Case
from operators import Operator, admin_token
from processes import free_port, run, wait_until


class Invitations(Case):
    def setUp(self):
        self.stack = self.enterContext(ExitStack())
        self.first = start_first(self.stack)
        self.token = admin_token(self.first, name="carol")
        self.line = Operator(self.first, token=self.token).must("POST", "cluster/invites", {})["line"]

    def test_the_audit_log_says_who_admitted_a_node(self):
        member = self.stack.enter_context(Member(self.first, self.line))
        lines = lambda: (self.first.dir / "audit.jsonl").read_text().splitlines()
        joins = lambda: [line for line in lines() if f"admitted node {member.id}" in line]
        (line,) = wait_until("the join in the audit log", joins)
        self.assertEqual(json.loads(line)["operator"], "carol")

    def test_an_invitation_ends_with_its_revoked_admin_token(self):
        self.first.must("revoke", "-", input=self.token)
        with tempfile.TemporaryDirectory() as directory:
            joined = run(join_command(self.line, directory, free_port()))
        self.assertIn("is revoked", joined.stderr)
        self.assertEqual([*status(self.first)], [self.first.id])

    def test_an_open_invitation_does_not_keep_the_log_open_at_a_stop(self):
        self.first.node.terminate()
        self.first.node.wait_for_exit()
        self.assertNotIn("its log is still open", self.first.log.read_text())
