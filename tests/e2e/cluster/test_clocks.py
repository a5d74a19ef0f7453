"""Clocks that are wrong for a while, set by libfaketime while real nodes run."""

import json
from contextlib import ExitStack

from clocks import Clock
from cluster import Member, enable_cluster_listener, own_id, promote, start_first
from fixtures import Case, World
from processes import JETON, must, wait_until

STEPS = ("+2h", "+2d", "+400d", "-2d", "@2100-01-01 00:00:00")


def readiness(world):
    """Returns the status and the text of `/readyz`."""
    answer = world.get("/readyz")
    return answer.status, answer.body.decode()


def run_there(world, clock, *arguments):
    """Runs a command on the machine with this clock, and returns its output."""
    command, *rest = map(str, arguments)
    shell = [f"{name}={value}" for name, value in clock.environment.items()]
    return must(["env", *shell, JETON, command, "--config", str(world.config), *rest])


class ClockTest(Case):
    def check_while_wrong(self, worlds, clocks, link):
        """Checks nodes whose clocks are wrong: they say so, and can revoke."""
        for world, clock in zip(worlds, clocks):
            status, text = wait_until("a red node", lambda: self.red(world))
            self.assertIn("the clock", text)
            self.assertTrue(any("the clock" in alarm for alarm in self.alarms(world, clock)))
            # No user is told that a good link has expired.
            new = world.mint(expires="1h")
            answer = world.download(new.token)
            self.assertIn(answer.status, (200, 503), answer)
        revoked = worlds[0].mint(expires="30d", uses=9)
        run_there(worlds[0], clocks[0], "revoke", revoked.id)
        # Far in the future, these links seem to have expired before.
        for dead in revoked, link:
            self.assertIn(worlds[0].download(dead.token).status, (410, 503))
        return revoked

    def check_after(self, worlds, link, revoked):
        """Checks nodes whose clocks are right again."""
        for world in worlds:
            wait_until("a ready node", world.is_ready)
            new = world.mint(expires="5m").token
            # The last reports of other nodes may still contradict the clock. A 503 spends nothing.
            wait_until("a profile", lambda: world.download(new).is_profile)
            for dead, reason in (link, "used up"), (revoked, "revoked"):
                answer = wait_until(reason, lambda: self.decided(world.download(dead.token)))
                self.assert_refused(answer, 410, reason)
            world.must("list")

    @staticmethod
    def decided(answer):
        return None if answer.status == 503 else answer

    @staticmethod
    def red(world):
        status, text = readiness(world)
        return (status, text) if status == 503 and "the clock" in text else None

    @staticmethod
    def alarms(world, clock):
        """Returns the alarms, as the command line reads them on that machine."""
        found = run_there(world, clock, "cluster", "status", "--format", "json")
        return json.loads(found)["alarms"]

    def test_a_clock_that_is_set_wrongly_while_a_lone_node_runs(self):
        with World() as world:
            clock = Clock(world)
            world.serve(environment=clock.environment)
            link = world.mint(expires="30d")
            self.assert_profile(world.download(link.token))
            for step in STEPS:
                with self.subTest(step):
                    clock.set(step)
                    revoked = self.check_while_wrong([world], [clock], link)
                    clock.set("+0")
                    self.check_after([world], link, revoked)

    def test_a_clock_that_is_wrong_when_a_lone_node_starts(self):
        with World() as world:
            clock = Clock(world)
            world.serve(environment=clock.environment)
            link = world.mint(expires="30d")
            self.assert_profile(world.download(link.token))
            for step in STEPS:
                with self.subTest(step):
                    self.stop(world)
                    clock.set(step)
                    world.start(environment=clock.environment)
                    wait_until("the door to open", lambda: self.answers(world))
                    revoked = self.check_while_wrong([world], [clock], link)
                    self.stop(world)
                    clock.set("+0")
                    world.serve(environment=clock.environment)
                    self.check_after([world], link, revoked)

    def test_an_operator_corrects_a_ledger_that_was_ahead(self):
        with World() as world:
            clock = Clock(world)
            world.serve(environment=clock.environment)
            link = world.mint(expires="30d")
            self.assert_profile(world.download(link.token))
            clock.set("+2d")
            wait_until("a red node", lambda: self.red(world))
            # By mistake, the operator trusts it, so the ledger follows it.
            run_there(world, clock, "ledger", "trust-clock")
            wait_until("a ready node", world.is_ready)
            revoked = world.mint(expires="30d")
            run_there(world, clock, "revoke", revoked.id)
            clock.set("+0")
            _, text = wait_until("a red node", lambda: self.red(world))
            self.assertIn("behind the ledger", text)
            corrected = run_there(world, clock, "ledger", "trust-clock", "--format", "json")
            corrected = json.loads(corrected)
            self.assertLess(corrected["now"], corrected["log_time_before"])
            self.check_after([world], link, revoked)

    @staticmethod
    def answers(world):
        try:
            return readiness(world)
        except OSError:
            return None

    def test_clocks_that_are_wrong_together_on_three_nodes(self):
        with ExitStack() as stack:
            worlds, clocks = self.three(stack)
            link = worlds[0].mint(expires="30d")
            self.assert_profile(worlds[0].download(link.token))
            for step in STEPS:
                with self.subTest(step):
                    for clock in clocks:
                        clock.set(step)
                    revoked = self.check_while_wrong(worlds, clocks, link)
                    for clock in clocks:
                        clock.set("+0")
                    self.check_after(worlds, link, revoked)

    def test_a_node_that_started_with_its_clock_ahead_rejoins_soon_after_the_correction(self):
        with ExitStack() as stack:
            first = start_first(stack)
            member = stack.enter_context(Member(first))
            clock = Clock(member)
            member.serve()
            self.stop(member)
            # A node's certificate is valid from 7 days before its issue.
            clock.set("+30d")
            member.start(environment=clock.environment)
            wait_until("the door to open", lambda: self.answers(member))
            token = first.mint().token
            self.assertEqual(member.download(token).status, 503)
            clock.set("+0")
            wait_until("a profile", lambda: member.download(token).is_profile, timeout_s=20)

    def three(self, stack):
        """Starts three voters, each with a clock of its own."""
        first = enable_cluster_listener(stack.enter_context(World()))
        clocks = [Clock(first)]
        first.serve(environment=clocks[0].environment)
        first.id = own_id(first)
        others = [stack.enter_context(Member(first)) for _ in range(2)]
        for other in others:
            clocks.append(Clock(other))
            other.serve(environment=clocks[-1].environment)
        promote(first, *others)
        for other in others:
            # By itself, a new member believes its clock only up to 250 ms later.
            other.must("ledger", "trust-clock")
        return [first, *others], clocks
