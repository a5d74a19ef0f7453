"""A refusal gives the reason if the token is authentic. Otherwise all failures look the
same."""

import time

import forge
from clocks import Clock
from fixtures import Case, World
from processes import ENVIRONMENT, must, wait_until
from web import REST

NOT_FOUND = "AUTH ERROR: token not found"


class Refusals(Case):
    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(World())
        cls.world.serve()
        cls.key = cls.world.key("profile")

    def forge(self, **claims):
        return forge.token(self.key, **claims)

    def test_accepts_a_token_of_a_second_implementation(self):
        self.assert_profile(self.world.download(self.forge()), "alice")

    def test_tolerates_a_minters_clock_that_is_a_minute_ahead(self):
        token = self.forge(issued_at=int(time.time()) + 55)
        self.assert_profile(self.world.download(token))

    def test_a_link_for_seven_days_works_on_its_last_day(self):
        with World() as world:
            week, shorter = world.mint(expires="7d"), world.mint(expires="6d")
            clock = Clock(world)
            world.serve(environment=clock.environment)
            clock.set("+167h")
            wait_until("the node to doubt its clock", lambda: not world.is_ready())
            world.must("ledger", "trust-clock", env=ENVIRONMENT | clock.environment)
            world.node.wait_until_ready()
            self.assert_profile(world.download(week.token))
            self.assert_refused(world.download(shorter.token), 410, "expired")

    def test_refuses_a_token_issued_before_the_ledger(self):
        born = int((self.world.dir / "ledger").stat().st_ctime)
        answer = self.world.download(self.forge(issued_at=born - 600))
        self.assert_refused(answer, 410, "issued before")


class InvalidTokens(Case):
    """Until the signature is verified, every failure gives the same response."""

    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(World())
        cls.world.serve()
        cls.key = cls.world.key("profile")
        cls.token = cls.world.mint(uses=2).token
        cls.nonsense = cls.world.download("nonsense").comparable

    def assert_same(self, name, token):
        for form in (f"{REST}?token={token}", f"{REST}/{token}"):
            with self.subTest(name, form=form[: len(REST) + 1]):
                self.assertEqual(self.world.get(form).comparable, self.nonsense)

    def test_the_response_is_404_token_not_found(self):
        answer = self.world.download("nonsense")
        self.assert_refused(answer, 404, NOT_FOUND)
        self.assertIsNone(answer.header("WWW-Authenticate"))

    def test_all_failures_before_the_signature_give_the_same_response(self):
        foreign = self.world.dir / "foreign.pem"
        must(["openssl", "genpkey", "-algorithm", "ed25519", "-out", foreign])
        good = forge.decode(self.token)
        cases = {
            "not base64": "!" * 40,
            "too long": "A" * 513,
            "far too long": "A" * 20_000,
            "one character": "A",
            "version 0": forge.encode(b"\0" + good[1:]),
            "version 2": forge.encode(b"\2" + good[1:]),
            "signed version 2": forge.token(self.key, version=2),
            "foreign key": forge.token(foreign),
            "foreign key, our key id": self.with_signature_by(foreign),
            "signature of another token": self.with_signature_by(self.key),
            "no signature": forge.encode(good[:-64] + bytes(64)),
            "admin token by the admin key": forge.token(
                self.world.key("admin"), purpose=forge.ADMIN, variant=2
            ),
            "profile token by the admin key": forge.token(self.world.key("admin")),
            "admin token by the profile key": forge.token(
                self.key, purpose=forge.ADMIN, variant=2
            ),
        }
        for name, token in cases.items():
            self.assert_same(name, token)

    def with_signature_by(self, key):
        """Returns our claims and key id with a signature by `key` over other claims."""
        other = forge.decode(forge.token(key))
        return forge.encode(forge.decode(self.token)[:-64] + other[-64:])


class HostileNames(Case):
    def test_a_user_name_forges_no_field_of_the_log(self):
        name = 'bob kind=autologin client=6.6.6.6 uses_left="unlimited"'
        with World() as world:
            world.serve("--log-level", "info")
            self.assertEqual(world.download(world.mint(name).token).status, 404)
            [line] = [line for line in world.log.read_text().splitlines() if "bob" in line]
        escaped = name.replace('"', '\\"')
        self.assertIn(f' user="{escaped}" kind=user-locked client=127.0.0.1 ', line)


class RateLimit(Case):
    def test_excess_connections_are_closed_before_the_handshake(self):
        with World() as world:
            world.change("rate_burst = 1000000", "rate_burst = 20")
            world.change("rate_per_second = 1000000", "rate_per_second = 1")
            world.serve()

            def connects():
                try:
                    return world.get("/readyz").status == 200
                except OSError:
                    return False

            served = sum(connects() for _ in range(200))
            # On a slow machine, two more each second.
            self.assertTrue(20 <= served < 150, served)
            wait_until("a connection", connects)


class UnknownRequests(Case):
    def test_unknown_routes_are_404_and_never_401(self):
        with World() as world:
            world.serve()
            token = world.mint().token
            for target in ("/", f"/{token}", f"/rest/{token}", f"/rest/GetUserlogin?token={token}"):
                with self.subTest(target[:20]):
                    self.assertEqual(world.get(target).status, 404)
            self.assert_profile(world.download(token))

    def test_garbage_from_a_client_is_not_logged_as_an_error(self):
        with World() as world:
            world.serve()
            for garbage in (b"nonsense\r\n\r\n", b"GET / HTTP/1.1\r\nA B: c\r\n\r\n", b"GET \0\r\n\r\n"):
                self.assertIn(world.send(garbage).status, (400, None))
            self.assertNotIn("ERROR", world.log.read_text())
