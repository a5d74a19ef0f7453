"""A token for N uses gives at most N profiles: under races, after crashes, and on failing
disks."""

import os
import random
import socket
import subprocess
import threading
from collections import Counter

from cluster import ClusterCase, leader
from faults import Faults, require_strace, strace_command, was_injected
from fixtures import Case, World
from operators import Operator
from processes import TIMEOUT_S, wait_until
from redeemers import mint
from tiers import long_story
from web import REST, Response, request

USED_UP = "used up"


class Uses(Case):
    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(World())
        cls.world.serve()

    def used(self, token):
        return self.world.listed()[token.id]["used"]

    def test_64_simultaneous_curls_get_exactly_three_profiles(self):
        token = self.world.mint(uses=3)
        curls = [self.start_curl(number, token.download_url) for number in range(64)]
        statuses, complete = Counter(), 0
        for number, curl in enumerate(curls):
            status = int(curl.communicate(timeout=2 * TIMEOUT_S)[0])
            statuses[status] += 1
            body = (self.world.dir / f"{number}.out").read_bytes()
            complete += status == 200 and body.rstrip().endswith(b"</tls-crypt>")
        self.assertEqual(statuses, {200: 3, 410: 61})
        self.assertEqual(complete, 3)
        self.assertEqual(Operator(self.world).listed(state="all")[token.id]["used"], 3)

    def start_curl(self, number, url):
        command = self.world.curl_command(self.world.dir / f"{number}.out")
        return subprocess.Popen([*command, url], stdout=subprocess.PIPE, text=True)

    def test_a_client_that_closes_its_side_without_ending_tls_gets_its_profile(self):
        with self.world.connect() as connection:
            connection.sendall(request(f"{REST}?token={self.world.mint().token}"))
            socket.socket.shutdown(connection, socket.SHUT_WR)
            self.assert_profile(Response.read(connection))

    def test_head_returns_the_uses_left_and_spends_nothing(self):
        token = self.world.mint(uses=2)
        for target in [f"{REST}?token={token.token}", f"{REST}/{token.token}"] * 5:
            answer = self.world.get(target, method="HEAD")
            self.assertEqual((answer.status, answer.body), (200, b""))
            self.assertEqual(answer.header("Jeton-Uses-Left"), "2")
            self.assertEqual(answer.header("Jeton-Expires"), token.expires_at)
        self.assert_profile(self.world.download(token.token))
        self.assertEqual(self.used(token), 1)
        self.assert_profile(self.world.download(token.token))
        self.assert_refused(self.world.download(token.token), 410, USED_UP)

    def test_a_prefetch_spends_nothing_and_gives_no_profile(self):
        token = self.world.mint()
        for header in [
            "Sec-Purpose: prefetch",
            "Sec-Purpose: prefetch;prerender",
            "Purpose: prefetch",
            "purpose: Preview",
            "X-Purpose: preview",
            "X-Moz: prefetch",
        ]:
            with self.subTest(header):
                answer = self.world.get(f"{REST}?token={token.token}", headers=[header])
                self.assertEqual((answer.status, answer.body), (503, b""))
        self.assert_profile(self.world.download(token.token))

    def test_an_unlimited_token_is_not_counted(self):
        token = self.world.mint(uses="unlimited")
        for _ in range(5):
            self.assert_profile(self.world.download(token.token))


class Races(Case):
    """Others check a token and count its use in two steps, so that requests at the same moment
    share a use: Keycloak (issue 51220), Spring Security (CVE-2026-22751)."""

    CLIENTS = 64

    def test_requests_that_end_at_the_same_moment_get_one_profile_for_each_use(self):
        """RACES sets the number of rounds."""
        world = self.enterContext(World().behind_a_proxy())
        world.serve("--log-level", "warn")
        limits = [number % 5 + 1 for number in range(int(os.environ.get("RACES") or 100))]
        clients = [self.enterContext(world.connect()) for _ in range(self.CLIENTS)]
        for token in mint(world, limits):
            line = f"GET {REST}?token={token.text} HTTP/1.1\r\n"
            request = f"{line}Host: localhost\r\nX-Forwarded-For: 192.0.2.9\r\n\r\n".encode()
            for client in clients:
                client.sendall(request[:-1])
            for client in clients:
                client.sendall(request[-1:])
            answers = Counter(map(self.read_status, clients))
            self.assertEqual(answers, {200: token.limit, 410: self.CLIENTS - token.limit})
        print(f"requests: {len(limits):,} rounds of {self.CLIENTS}, {sum(limits):,} profiles")

    def read_status(self, client):
        """Reads a whole response. `Response.read` would take most of the test's time."""
        received = b""
        while True:
            received += client.recv(65_536) or self.fail("the node has closed a connection")
            head, end, body = received.partition(b"\r\n\r\n")
            if end and b"content-length: %d\r\n" % len(body) in head + end:
                return int(head[9:12])


class Killed(Case):
    def setUp(self):
        self.world = self.enterContext(World())
        self.node = self.world.serve()

    def restart(self):
        self.node.kill()
        self.node = self.world.serve()

    def test_kills_between_downloads_leave_three_profiles_in_total(self):
        token = self.world.mint(uses=3).token
        profiles = 0
        for _ in range(5):
            profiles += self.world.download(token).is_profile
            self.restart()
        self.assertEqual(profiles, 3)
        self.assert_refused(self.world.download(token), 410, USED_UP)

    def test_kills_under_load_add_no_use_and_lose_none(self):
        seed = random.randrange(1 << 32)
        uses = 3
        tokens = self.world.mint_each(["alice"] * 40, uses=uses)
        delivered = Counter()
        for burst in range(4):
            with self.subTest(seed=seed, burst=burst):
                self.load_until_killed(random.Random(seed + burst), tokens, delivered)
                self.node = self.world.serve()
                self.assert_counted(tokens, delivered, uses)
        for token in tokens:
            while self.world.download(token.token).is_profile:
                delivered[token.id] += 1
        over = {id: count for id, count in delivered.items() if count > uses}
        self.assertEqual(over, {}, f"seed {seed}")

    def load_until_killed(self, rng, tokens, delivered):
        """Downloads from four threads at once. One of them kills the node after a random
        number of profiles, so the tokens last for all bursts on any machine."""
        lock, killed, limit = threading.Lock(), threading.Event(), rng.randrange(8, 25)
        profiles = 0

        def download_until_killed(rng):
            nonlocal profiles
            while not killed.is_set():
                token = rng.choice(tokens)
                try:
                    answer = self.world.download(token.token)
                except OSError:
                    return
                with lock:
                    delivered[token.id] += answer.is_profile
                    profiles += answer.is_profile
                    if profiles >= limit and not killed.is_set():
                        self.node.kill()
                        killed.set()

        threads = [
            threading.Thread(target=download_until_killed, args=(random.Random(rng.random()),))
            for _ in range(4)
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(2 * TIMEOUT_S)
        self.assertTrue(killed.is_set(), f"{profiles} of {limit} profiles")

    def assert_counted(self, tokens, delivered, uses):
        """Asserts that the ledger has counted every delivered profile. It lists only
        live tokens, so a used-up one is missing there."""
        listed = self.world.listed()
        for token in tokens:
            used = listed[token.id]["used"] if token.id in listed else None
            if used is None and delivered[token.id]:
                answer = self.world.get(f"{REST}?token={token.token}", method="HEAD")
                self.assertEqual(answer.status, 410, "not listed, but not used up")
                used = uses
            self.assertGreaterEqual(used or 0, delivered[token.id])


class FailingDisk(Case):
    """After the first failed write or sync the node grants nothing and ends, so that its
    supervisor restarts it. It then begins with the acknowledged state. A write that only
    lacked space is repeated instead."""

    FAULTS = [
        # (system call, injected fault, which calls it affects)
        *(("fdatasync", "error=EIO", k) for k in ("1", "2", "3", "5", "8", "1+", "4+")),
        *(("fdatasync", "error=ENOSPC", k) for k in ("1", "2+")),
        *(("pwrite64", "error=EIO", k) for k in ("1", "2+")),
    ]
    USES = 12

    @classmethod
    def setUpClass(cls):
        require_strace()
        cls.world = cls.enterClassContext(World())
        cls.trace = cls.world.dir / "strace.log"

    def test_grants_nothing_after_the_first_fault_and_ends(self):
        for call, fault, when in self.FAULTS:
            with self.subTest(call=call, fault=fault, when=when):
                self.fail_at(call, fault, when)

    def serve_with_reserve(self):
        node = self.world.serve()
        self.wait_for_reserve()
        return node

    def wait_for_reserve(self):
        # The node writes it soon after its start, and after it has given it up for lack of space.
        # If the fault hit that write, it would refuse uses.
        reserve = self.world.dir / "ledger/log/reserve"
        wait_until("the reserve", lambda: reserve.exists() and reserve.stat().st_size)

    def fail_at(self, call, fault, when):
        node = self.serve_with_reserve()
        token = self.world.mint(uses=self.USES)
        with Faults(node, f"{call}:{fault}:when={when}", self.trace):
            statuses = [self.status(token.token) for _ in range(self.USES)]
            self.assertEqual(node.wait_for_exit(), 1)
        self.assertTrue(was_injected(self.trace), "no fault was injected")
        profiles = statuses.index(503)
        self.assertEqual(statuses[:profiles], [200] * profiles)
        self.assertLessEqual(set(statuses[profiles:]), {503, "no answer"})
        self.assertLess(profiles, self.USES)
        *_, error, hint = self.world.log.read_text().splitlines()
        self.assertRegex(error, "error: the (log failed|ledger has stopped): ")
        self.assertRegex(hint, "hint: .* start jeton again")
        self.assert_counts_after_restart(token, profiles)

    def test_repeats_a_write_that_lacked_space(self):
        node = self.serve_with_reserve()
        for when in ("1", "2", "5", "1+"):
            with self.subTest(when=when):
                self.wait_for_reserve()
                token = self.world.mint(uses=self.USES)
                with Faults(node, f"pwrite64:error=ENOSPC:when={when}", self.trace):
                    statuses = [self.status(token.token) for _ in range(self.USES - 1)]
                self.assertTrue(was_injected(self.trace), "no fault was injected")
                wait_until("the node to be ready", self.world.is_ready)
                left = self.uses_left(token)
                profiles = statuses.count(200)
                self.assertIn(self.USES - left - profiles, (0, 1))
                self.assertEqual(profiles == len(statuses), when != "1+")
                self.assert_profile(self.world.download(token.token))
        node.kill()

    def uses_left(self, token):
        answer = self.world.get(f"{REST}?token={token.token}", method="HEAD")
        return int(answer.header("Jeton-Uses-Left"))

    def assert_counts_after_restart(self, token, profiles):
        """Asserts that delivered profiles are counted. The use that failed may be burnt."""
        node = self.world.serve()
        self.assertIn(self.USES - self.uses_left(token) - profiles, (0, 1))
        self.assert_profile(self.world.download(token.token))
        node.kill()

    def test_a_kill_at_any_write_or_sync_adds_no_use_and_loses_none(self):
        for call in ("fdatasync", "pwrite64"):
            for when in range(1, 7):
                with self.subTest(call=call, when=when):
                    self.die_at(call, when)

    def die_at(self, call, when):
        node = self.world.serve()
        token = self.world.mint(uses=self.USES)
        profiles = 0
        with Faults(node, f"{call}:signal=SIGKILL:when={when}", self.trace):
            while node.process.poll() is None:
                try:
                    profiles += self.world.download(token.token).is_profile
                except OSError:
                    break
        node.kill()
        self.assertLess(profiles, self.USES)
        self.assert_counts_after_restart(token, profiles)

    @long_story
    def test_a_kill_at_any_change_of_a_file_from_start_to_stop_adds_no_use(self):
        for call in ("pwrite64", "fdatasync", "fsync", "/^rename", "/^unlink", "write"):
            when = 1
            while self.lives_and_dies_at(call, when):
                when += 1
            self.assertGreater(when, 1, call)

    def lives_and_dies_at(self, call, when):
        """Starts a node, uses a link and stops the node. Returns `True` if it was killed before."""
        token = self.world.mint(uses=self.USES)
        strace = strace_command(f"{call}:signal=SIGKILL:when={when}", self.trace)
        node = self.world.start("--log-level", "error", under=[*strace, "-D"])
        wait_until("a start", lambda: node.process.poll() is not None or self.world.is_ready())
        profiles = self.status(token.token) == 200
        node.terminate()
        is_killed = node.wait_for_exit() != 0
        self.assert_counts_after_restart(token, profiles)
        return is_killed

    def test_grants_nothing_after_a_fault_at_startup(self):
        token = self.world.mint(uses=99).token
        for call, fault in (("fdatasync", "error=EIO"), ("pwrite64", "error=EIO")):
            for when in range(1, 5):
                with self.subTest(call=call, when=when):
                    self.start_with(f"{call}:{fault}:when={when}", token)
        node = self.world.serve()
        self.assert_profile(self.world.download(token))
        node.kill()

    def start_with(self, fault, token):
        """Asserts that the node refuses to start, or grants nothing after the fault."""
        self.trace.write_text("")
        # -D makes strace the grandchild, so that the node is our child.
        node = self.world.start(under=[*strace_command(fault, self.trace), "-D"])
        wait_until("the fault", lambda: self.status(token) and was_injected(self.trace))
        statuses = {self.status(token) for _ in range(3)}
        self.assertLessEqual(statuses, {503, "no answer"})
        self.assertIn(node.process.poll(), (None, 1))
        node.kill()

    def status(self, token):
        try:
            return self.world.download(token).status or "no answer"
        except OSError:
            return "no answer"

    def test_a_refusal_after_a_disk_fault_has_a_retry_after_header(self):
        node = self.world.serve()
        token = self.world.mint(uses=9).token
        with Faults(node, "fdatasync:error=EIO:when=1", self.trace):
            self.world.download(token)
            answer = self.world.download(token)
        node.kill()
        self.assert_refused(answer, 503, "try again shortly")
        self.assertTrue(int(answer.header("Retry-After")) > 0)
        self.assertRegex(self.world.log.read_text(), "(?m)^.*ERROR.*$")


class RepeatedDownload(ClusterCase):
    """A download that the button of the share page began, and that did not arrive."""

    def test_another_node_repeats_it_after_the_first_one_has_died(self):
        worlds = self.three_voters()
        first = leader(worlds)
        other = next(world for world in worlds if world is not first)
        token = first.mint().token
        address = first.get(f"/t/{token}", method="POST").header("Location")
        profile = first.get(address)
        self.assert_profile(profile)
        first.node.kill()
        wait_until("the same download", lambda: other.get(address).is_profile)
        self.assertEqual(other.get(address).body, profile.body)
        self.assert_refused(other.download(token), 410, "used up")
