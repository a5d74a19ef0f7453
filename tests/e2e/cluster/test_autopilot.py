"""What operators see while a cluster looks after its own members."""

import json
import urllib.request

from cluster import ClusterCase, leader, status
from fleet import Fleet
from processes import wait_until
from tiers import long_story


def metrics(node):
    with urllib.request.urlopen(f"http://{node.variables['JETON_ADMIN_LISTEN']}/metrics") as answer:
        return answer.read().decode()


class Autopilot(ClusterCase):
    def setUp(self):
        super().setUp()
        self.fleet = Fleet(self.stack)
        for voter in self.fleet.voters:
            voter.set(cluster_election_timeout_ms=1000, log_audit=voter.dir / "audit.jsonl")
            voter.serve()
        self.fleet.wait_for_members(learners=0)

    def is_audited(self, words):
        return any(words in (voter.dir / "audit.jsonl").read_text() for voter in self.fleet.voters)

    def start_download_node(self):
        before = status(self.fleet.first)
        node = self.fleet.download_node()
        node.serve()
        (node.id,) = status(self.fleet.first).keys() - before.keys()
        return node

    @long_story
    def test_lost_ephemeral_nodes_need_no_command_and_cause_no_problem(self):
        first, voters = self.fleet.first, self.fleet.voters
        stopped, killed = self.start_download_node(), self.start_download_node()
        self.assertRegex(first.must("cluster", "status"), rf"{killed.id} +\S+ +ephemeral ")
        self.assertIn("nothing changed", first.must("cluster", "promote", "--all"))
        self.assert_failed(first.jeton("cluster", "promote", stopped.id, killed.id), "cannot vote")

        self.stop(stopped)
        wait_until("the audit log", lambda: self.is_audited(f"removed {stopped.id}, which left"))
        killed.node.kill()
        wait_until("its silence", lambda: status(first)[killed.id]["is_reachable"] is False)
        reported = metrics(leader(voters))
        self.assertIn("jeton_cluster_ephemeral_members 1\n", reported)
        self.assertNotIn(killed.id, reported)
        for voter in voters:
            problems = json.loads(voter.jeton("status", "--format", "json").stdout)["problems"]
            self.assertEqual([one for one in problems if one["name"].startswith("node")], [])
        wait_until("its removal", lambda: self.is_audited(f"removed {killed.id}, which did"), 180)

    def test_a_wiped_voter_returns_by_itself_and_knows_the_counts(self):
        voters = self.fleet.voters
        token = voters[0].mint(uses=2).token
        self.assert_profile(voters[0].download(token))

        lost = voters[2].id
        voters[2].wipe()
        voters[2].serve()
        self.fleet.wait_for_members(learners=0)
        wait_until("the audit log", lambda: self.is_audited(f"removed {lost}"))
        self.assertTrue(self.is_audited(f"promoted {voters[2].id} and demoted {lost}"))
        self.assert_profile(voters[2].download(token))
        self.assert_refused(voters[2].download(token), 410, "used up")
