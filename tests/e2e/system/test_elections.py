"""Real nodes replace a leader behind a firewall, and elect one although their disks are slow."""

from contextlib import ExitStack

from cluster import leader, start_three_voters
from faults import Faults, require_strace
from fixtures import Case
from namespaces import Network, require_namespaces
from processes import must, wait_until


def wait_for_a_counted_profile(minter, world):
    wait_until("a profile", lambda: world.download(minter.mint().token).is_profile, 60)


class Firewall(Case):
    """The others still hear this leader, so Raft alone would never replace it."""

    def test_replaces_a_leader_whose_port_is_closed(self):
        require_namespaces()
        with ExitStack() as stack:
            worlds = start_three_voters(stack, hosts=stack.enter_context(Network(3, 1)).hosts())
            first = leader(worlds)
            others = [world for world in worlds if world is not first]
            rule = f"INPUT -p tcp --dport {first.cluster_port} -j DROP"
            must([*first.host.command_prefix, "iptables", "-A", *rule.split()])
            wait_for_a_counted_profile(worlds[0], others[0])
            self.assertIn(leader(others), others)


class SlowDisks(Case):
    def test_a_longer_election_timeout_replaces_a_leader_although_each_sync_takes_400_ms(self):
        require_strace()
        with ExitStack() as stack:
            worlds = start_three_voters(stack)
            for world in worlds:
                world.node.kill()
                world.change("\n[cluster]", "\n[cluster]\nelection_timeout_ms = 1500")
                world.start()
            for world in worlds:
                wait_until("a ready node", world.is_ready, 60)
            first = leader(worlds)
            others = [world for world in worlds if world is not first]
            for world in others:
                slow = Faults(world.node, "fdatasync:delay_enter=400000", world.dir / "strace")
                stack.enter_context(slow)
            first.node.kill()
            wait_for_a_counted_profile(worlds[0], others[0])
