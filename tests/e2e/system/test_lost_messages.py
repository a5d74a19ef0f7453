"""Old messages and lost entries: what a node was told too late, and what its disk forgot."""

import os
import time
from contextlib import ExitStack

from cluster import ClusterCase, alarms, leader, start_three_voters
from fixtures import Case
from namespaces import Network, require_namespaces
from processes import wait_until

MAX_STALENESS_S = 10


class LatePackets(Case):
    """A node that is cut off gives no profile of a revoked link once `max_staleness` has
    passed, whatever still arrives. LATE_PACKETS_S="5 45 90" sets other delays."""

    def test_packets_that_arrive_late_do_not_make_a_node_fresh(self):
        require_namespaces()
        with ExitStack() as stack:
            network = stack.enter_context(Network(3, 1))
            worlds = start_three_voters(stack, hosts=network.hosts())
            for delay_s in os.environ.get("LATE_PACKETS_S", "14").split():
                with self.subTest(delay_s=delay_s):
                    self.check(worlds, network, float(delay_s))

    def check(self, worlds, network, delay_s):
        first = leader(worlds)
        victim = next(world for world in worlds if world is not first)
        cut_off = worlds.index(victim)
        link = first.mint(uses="unlimited", expires="8h")
        wait_until("a profile", lambda: victim.download(link.token).is_profile)
        others = [number for number in range(3) if number != cut_off]
        there = [(other, cut_off) for other in others]
        back = [(cut_off, other) for other in others]
        begun = time.monotonic()
        network.set_links({way: (False, 0.0, delay_s) for way in there})
        # Entries and heartbeats for the victim, which are now on their way.
        for _ in range(3):
            first.download(first.mint().token)
        time.sleep(0.5)
        network.set_links({way: (True, 0.0, 0.0) for way in there + back})
        first.must("revoke", link.id)
        revoked = time.monotonic()
        last_profile = revoked
        while time.monotonic() < max(begun + delay_s, revoked + MAX_STALENESS_S) + 3:
            asked = time.monotonic()
            if victim.download(link.token).is_profile:
                last_profile = asked
            time.sleep(0.1)
        self.assertLess(last_profile - revoked, MAX_STALENESS_S)
        network.set_links({way: (False, 0.0, 0.0) for way in there + back})
        wait_until("the revocation", lambda: victim.download(link.token).status == 410)


class LostEntry(ClusterCase):
    """A disk that reported an entry as written, and lost it."""

    def test_a_node_that_lost_an_entry_is_refused_and_nothing_spins(self):
        worlds = self.three_voters()
        first = leader(worlds)
        victim, other = (world for world in worlds if world is not first)
        segments = sorted((victim.dir / "ledger/log").glob("0*"))

        def contents():
            return [segment.read_bytes() for segment in segments]

        token = first.mint().token
        # A node writes about once a second. Afterwards there is time for one download.
        before = contents()
        wait_until("a write", lambda: contents() != before)
        time.sleep(0.1)
        before = contents()
        # Without the third node, the use is granted only once the victim has acknowledged it.
        with other.node.paused():
            self.assert_profile(first.download(token))
        victim.node.kill()
        for segment, older in zip(segments, before):
            segment.write_bytes(older)
        victim.start()
        says_why = f"node {victim.id}: its directory was restored from an old disk"
        wait_until("an alarm", lambda: any(says_why in alarm for alarm in alarms(first)))
        nodes = [world.node.pid for world in worlds]
        before = [processor_time(pid) for pid in nodes]
        time.sleep(2)
        for pid, earlier in zip(nodes, before):
            self.assertLess(processor_time(pid) - earlier, 1, "seconds of two")
        self.assertFalse(victim.is_ready())
        for world in (first, other):
            self.assert_profile(world.download(first.mint().token))


def processor_time(pid):
    """Returns the seconds of processor time that a process has used."""
    with open(f"/proc/{pid}/stat") as stat:
        fields = stat.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
