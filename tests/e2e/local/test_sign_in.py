"""Accounts get names, devices and roles, and only their own."""

import re
import shutil
import time
from datetime import datetime

from accounts import CODE, ROLE_GROUPS, SESSION, SignInCase, at_once, sign_in_operator, text_of
from clocks import Clock
from mail_servers import body
from mailbox_dir import Mailbox
from operators import ROLES, Operator
from processes import ENVIRONMENT, TIMEOUT_S, wait_until
from scripted_provider import Script, account
from sites import easy_rsa, said
from web import request

SAME_ORIGIN = {"Sec-Fetch-Site": "same-origin"}


class Names(SignInCase):
    def prepare_server(self):
        (self.vpn / "ccd").mkdir()
        for name in "Router", "DEFAULT":
            (self.vpn / "ccd" / name).touch()
        with (self.vpn / "server.conf").open("a") as file:
            file.write("client-config-dir ccd\n")

    def test_no_account_takes_a_name_that_is_known_or_looks_like_one(self):
        easy_rsa(self.vpn / "easy-rsa/pki", "revoke", "noor")
        self.serve()
        self.assertEqual(self.signed_in("Alice").user(), "alice")
        self.assert_profile(self.world.download(self.world.mint("Bob").token))
        self.world.must("mint", "--user", "carol")
        self.world.must("user", "allow-autologin", "dave")
        self.world.must("user", "block", "Erin", "--wait", TIMEOUT_S)
        (self.vpn / "ccd/printer").touch()
        before = self.users()

        of_server = "mira", "MIRA", "noor", "gateway", "router", "printer", "default"
        of_jeton = "alice", "ALICE", "bob", "carol", "dave", "erin", "cli", "bob@example.com"
        similar = "a1ice", "rnira", "b0b", "al\xedce", "ali\u0301ce"
        imitations = "\u0430lice", "\uff41lice", "ali\u200bce", "alice ", "alice.4f3c2a10"
        for message, names in (
            ("name-taken-text", (*of_server, *of_jeton, *similar)),
            ("name-unusable-text", (*imitations, "", "a" * 56, "corp\\x", "../x", "<b>x", "x\ny")),
        ):
            for name in names:
                with self.subTest(name):
                    self.assert_not_admitted(account(name, sub="newcomer"), message)
        self.assertEqual(self.users(), before)
        self.assertEqual(self.signed_in("o'brien", sub="newcomer").user(), "o'brien")

    def test_only_the_subject_finds_the_user(self):
        self.serve()
        address = {"email": "alice@example.com", "email_verified": True}
        self.signed_in("alice", sub="a", **address).add()
        self.signed_in("bob", sub="A")
        renamed = self.signed_in("alice", sub="A", **address)
        self.assertEqual((renamed.user(), renamed.devices()), ("bob", {}))
        self.assertEqual(self.signed_in("carol", **address).devices(), {})
        self.restart()
        self.assert_not_admitted(account("bob"), "name-taken-text")
        self.assertEqual(self.signed_in("alicia", sub="a").user(), "alice")

    def test_one_account_wins_a_race_for_a_name(self):
        self.serve()
        visitors = {}
        for number, name in enumerate(["olga", "Olga", "0lga", "o1ga"] * 3):
            visitor = self.visitor()
            visitors[visitor.begin(account(name, sub=str(number)))] = visitor
        statuses = at_once(lambda back: visitors[back].send(back).status, visitors)
        self.assertEqual(sorted(statuses), [303] + [403] * 11)
        self.assertEqual(len(self.users()), 1)

    def test_an_administrator_adopts_and_unbinds_an_account(self):
        self.serve()
        world = self.world
        code = self.assert_not_admitted(account("mira"), "name-taken-text")
        other = self.assert_not_admitted(account("mira", sub="other"), "name-taken-text")
        mistyped = code[:-1] + ("1" if code.endswith("0") else "0")
        self.assertIn("typo", said(world.jeton("user", "set", "mira", "--adopt", mistyped)))
        world.must("user", "set", "mira", "--adopt", code)
        self.assertIn(code, world.must("user", "show", "mira"))
        mira = self.signed_in("mira")
        self.assert_says(mira.send("/account"), 200, "device-from-administrator")
        self.assert_failed(world.jeton("user", "set", "noor", "--adopt", code))
        self.assert_not_admitted(account("mira", sub="other"), "name-taken-text")

        world.must("user", "set", "mira", "--unbind")
        self.assertNotIn(code, world.must("user", "show", "mira"))
        self.assertIsNone(mira.user())
        self.assert_not_admitted(account("mira"), "name-taken-text")
        world.must("user", "set", "mira", "--adopt", other)
        self.assertEqual(self.signed_in("mira", sub="other").user(), "mira")

    def test_the_successor_of_a_leaver_keeps_her_code_and_gets_another_name(self):
        self.serve()
        self.signed_in("smith")
        self.world.must("user", "block", "smith", "--wait", TIMEOUT_S)
        jane = self.visitor()
        back = jane.begin(account("smith", sub="jane"))
        [code] = {CODE.findall(text_of(jane.send(back)))[0] for _ in range(2)}
        for name, cause in ("cli", "audit log"), ("j" * 65, "room for 64"), ("smith", "blocked"):
            self.assertIn(cause, said(self.world.jeton("user", "set", name, "--adopt", code), 1))
        self.world.must("user", "set", "jane", "--adopt", code)
        self.assertEqual(jane.sign_in(account("smith", sub="jane")).user(), "jane")
        self.assertEqual(list(jane.cookies), [SESSION])
        self.assertIn(b'href="/account"', jane.send(f"/t/{jane.link()}").body)
        self.assert_not_admitted(account("smith"), "blocked-text")

    def test_a_refusal_names_the_account_and_offers_another(self):
        self.serve(**ROLE_GROUPS)
        visitor, wrong = self.visitor(), account("adm-<b>", groups=[])
        page = visitor.try_sign_in(wrong)
        self.assertIn("Account: adm-<b>", text_of(page))
        [other] = re.findall(r'href="(.*?)">Sign in with another', page.body.decode())
        self.assertIn("prompt=login", visitor.send(other).header("Location"))
        self.assertNotIn("prompt", visitor.send("/account/sign-in").header("Location"))

        reply, _ = sign_in_operator(self.world, self.provider, wrong)
        self.assertRegex(reply.text, "adm-&.*b&")
        [other] = re.findall(r'href="([^"]*)">Sign in with another', reply.text)
        begun = Operator.anonymous(self.world).request("GET", other)
        self.assertIn("prompt=login", begun.header("Location"))

    def test_adopt_existing_takes_only_an_unbound_user_of_that_name(self):
        self.serve(adopt_existing=True)
        self.assertEqual(self.signed_in("router").user(), "Router")
        for name in "Router", "rnira", "gateway":
            self.assert_not_admitted(account(name), "name-taken-text")

    def test_a_restore_holds_new_bindings_until_the_loss_is_acknowledged(self):
        self.serve()
        world, clock = self.world, Clock(self.world)
        self.signed_in("alice")
        self.signed_in("dora")
        world.must("ledger", "backup", world.dir / "backup")
        world.must("user", "set", "dora", "--unbind")
        bob = self.signed_in("bob")
        self.stop(world)
        shutil.rmtree(world.dir / "ledger")
        restored = world.jeton("ledger", "restore", world.dir / "backup")
        self.assertIn("dora is bound to no account", restored.stderr)
        # Commands sign in only after the start time of the new ledger.
        clock.set("+62")
        world.serve(environment=clock.environment)

        self.assertIsNone(bob.user())
        self.assertEqual(self.signed_in("alice").user(), "alice")
        for claims in account("bob", sub="other"), account("carol"):
            self.assert_not_admitted(claims, "names-unknown-text")
        world.must("ledger", "acknowledge-loss", env=ENVIRONMENT | clock.environment)
        self.assertEqual(self.signed_in("carol").user(), "carol")


class Devices(SignInCase):
    def test_a_user_neither_sees_nor_changes_the_device_of_another(self):
        self.serve()
        alice, bob = self.signed_in("alice"), self.signed_in("bob")
        device = alice.add("her phone")
        self.assertNotRegex(bob.page(), "alice|her phone")
        for action in "rename", "replace", "revoke":
            for name in device, "alice.00000000", "alice", "mira":
                self.assert_says(bob.submit(action, device=name, label="x"), 404, "no-device-text")
        self.assertEqual(alice.devices(), {device: "her phone"})

    def test_revoking_a_device_names_the_older_profile_that_it_may_hold(self):
        self.serve()
        alice = self.signed_in("alice")
        old = alice.add("old profile")
        # A new address outdates the first profile, and she adds the next one to the same phone.
        [template] = re.findall(r'(?m)^template = "(.*)"', self.world.config.read_text())
        file = self.world.dir / template
        file.write_text(re.sub(r"(?m)^remote \S+", "remote new.example.com", file.read_text()))
        wait_until("the outdated profile", lambda: "needs a new profile" in alice.page())
        new = alice.add("phone")

        page = alice.send(alice.submit("revoke", device=new).header("Location"))
        self.assert_says(page, 200, "device-older-profile")
        self.assertRegex(text_of(page), rf"{old}\s*\(\s*old profile")

    def test_a_replaced_profile_is_marked_and_its_revocation_names_the_successor(self):
        self.serve(adopt_existing=True)
        operator = Operator(self.world)
        self.assert_profile(self.world.download(operator.mint("alice", note="laptop").token))
        [old] = [one["name"] for one in operator.must("GET", "devices?user=alice")["devices"]]
        self.assert_profile(self.world.download(operator.mint("alice", renews=old).token))
        alice = self.signed_in("alice")
        [new] = set(alice.devices()) - {old}
        alice.add("phone")

        page = alice.send("/account")
        for message in "device-old-profile", "device-replaced", "limit-replaced-text":
            self.assert_says(page, 200, message)
        replaceable = re.findall(r'value="replace">\s*<input[^>]* value="(.*?)"', alice.page())
        self.assertEqual(set(alice.devices()) - set(replaceable), {old})

        operator.mint("alice")
        page = alice.send(alice.submit("revoke", device=old).header("Location"))
        self.assertRegex(text_of(page), rf"The new profile\W*{new}\W*keeps working")
        self.assertNotIn("You still have a link", text_of(page))

        page = alice.send(alice.submit("revoke", device=new).header("Location"))
        self.assert_says(page, 200, "device-link-works")

    def test_refuses_forms_from_another_site(self):
        self.serve()
        alice, bob = self.signed_in("alice"), self.signed_in("bob")
        device = alice.add("phone")
        for forgery in (
            {"form_token": "", "headers": []},
            {"form_token": bob.form_token},
            {"headers": ["Sec-Fetch-Site: cross-site"]},
            {"headers": ["Sec-Fetch-Site: same-site"]},
        ):
            for action in "add", "rename", "replace", "revoke", "sign-out":
                with self.subTest(action, **forgery):
                    answer = alice.submit(action, device=device, label="x", **forgery)
                    self.assert_says(answer, 403, "other-site-text")
        page = alice.send(f"/account?action=revoke&device={device}&form_token={alice.form_token}")
        self.assertIn("frame-ancestors 'none'", page.header("Content-Security-Policy"))
        self.assertIn("no-store", page.header("Cache-Control"))
        self.assertEqual(alice.devices(), {device: "phone"})

    def test_labels_stay_text(self):
        self.serve()
        alice, label = self.signed_in("alice"), "\"'><marquee>&amp;{ $user }"
        device = alice.add(label)
        pages = ("/users/alice", "/downloads", "/tokens?state=all")
        operator = Operator(self.world).session()
        for answer in alice.send("/account"), *(operator.request("GET", page) for page in pages):
            self.assertIn(label, text_of(answer))
            self.assertNotIn(b"<marquee", answer.body)
        self.assertNotIn("<script", alice.page())
        answer = alice.submit("rename", device=device, label="x" * 300)
        self.assert_says(answer, 400, "bad-label-text")
        self.assertEqual(alice.devices(), {device: label})
        for typed, stored in ("two\nlines", "two lines"), ("\x1b[2J", "[2J"):
            alice.submit("rename", device=device, label=typed)
            self.assertEqual(alice.devices(), {device: stored})

    def test_the_renewal_mail_has_no_token_and_is_sent_once(self):
        world, mailbox, clock = self.world, Mailbox(self.world.config), Clock(self.world)
        self.serve(certificate_days=10)
        self.signed_in("alice", email="alice@example.com", email_verified=True).add("phone")
        world.must("device", "renew", "--mail")
        self.assertEqual(mailbox.take(), {})

        self.stop(world)
        clock.set("+8d")
        later = {"env": ENVIRONMENT | clock.environment}
        world.start(environment=clock.environment)
        wait_until("the node", lambda: not world.jeton("ledger", "trust-clock", **later).returncode)
        world.node.wait_until_ready()
        world.must("device", "renew", "--mail", **later)
        mail = mailbox.take()["alice"]
        for kind in "plain", "html":
            self.assertIn(f"{world.url}/account", body(mail, kind))
            self.assertNotRegex(body(mail, kind), r"/t/|token=|[\w-]{60}")
        self.assertEqual(world.must("list", "--format", "json", **later).strip(), "[]")
        world.must("device", "renew", "--mail", **later)
        self.assertEqual(mailbox.take(), {})
        self.assertNotIn("devices-expir", said(world.jeton("status", "--format", "json", **later)))

        now = int(time.time()) + 8 * 86_400
        self.provider.script = Script(claims={"iat": now, "exp": now + 600})
        self.assert_says(self.signed_in("alice").send("/account"), 200, "device-needs-profile")


class Sessions(SignInCase):
    def operator(self, name, *groups):
        return sign_in_operator(self.world, self.provider, account(name, groups=groups))[1]

    def test_the_rules_admit_by_group_domain_or_subject(self):
        self.serve(users=["group:vpn", "domain:example.com", "subject:Guest"])
        address = {"email": "x@example.com"}
        for claims in (
            {"groups": ["vpn-guests", "VPN"]},
            {"sub": "guest"},
            address,
            address | {"email_verified": False},
            {"email": "x@not-example.com", "email_verified": True},
        ):
            self.assert_not_admitted(account("x", groups=None) | claims, "not-admitted-text")
        overflow = account("x", groups=None, _claim_names={"groups": "src1"})
        self.assert_not_admitted(overflow, "too-many-groups-text")
        self.signed_in("alice", groups="vpn")
        self.signed_in("bob", groups=None, sub="Guest")
        self.signed_in("carol", groups=None, hd="example.com")
        self.signed_in("dave", groups=None, email_verified=True, **address)
        self.assertEqual(self.users(), {"alice", "bob", "carol", "dave"})

    def test_a_session_is_no_link_and_its_copy_ends_with_it(self):
        self.serve(**ROLE_GROUPS)
        alice, copy = self.signed_in("alice", groups=["vpn", "admin"]), self.visitor()
        cookie = alice.cookies[SESSION]
        self.assertEqual(self.world.download(cookie).status, 404)
        self.assertEqual(Operator(self.world, cookie=cookie).api("GET", "session").status, 401)
        for value, user in (alice.link(), None), (cookie[:-20] + "A" * 20, None), (cookie, "alice"):
            copy.cookies = {SESSION: value}
            self.assertEqual(copy.user(), user)
        self.assertEqual(alice.submit("sign-out").header("Clear-Site-Data"), '"cache"')
        self.assertEqual((alice.cookies, copy.user()), ({}, None))

    def test_a_block_ends_both_kinds_of_session_and_the_links(self):
        self.serve(**ROLE_GROUPS)
        alice, operator = self.signed_in("alice"), self.operator("alice", "admin")
        link = alice.link()
        operator.must("GET", "users")
        self.world.must("user", "block", "alice", "--wait", TIMEOUT_S)
        self.assertIsNone(alice.user())
        self.assertEqual(operator.api("GET", "users").status, 401)
        self.assertEqual(self.world.download(link).status, 410)
        renamed = account("alice", preferred_username="alicia", groups=["vpn", "admin"])
        self.assert_not_admitted(renamed, "blocked-text")
        self.assertIsNone(sign_in_operator(self.world, self.provider, renamed)[1])

    def test_revoking_a_user_ends_the_sessions_but_allows_new_ones(self):
        self.serve(**ROLE_GROUPS)
        alice, operator = self.signed_in("alice"), self.operator("alice", "admin")
        self.world.must("revoke", "--user", "alice")
        self.assertEqual((alice.user(), operator.api("GET", "users").status), (None, 401))
        self.assert_profile(self.world.download(self.signed_in("alice").link()))

    def test_user_sync_blocks_an_account_that_has_left(self):
        self.serve()
        visitors = [self.signed_in(name) for name in ("alice", "bob", "carol", "dave")]
        visitors[2].add()
        staff = "user\nalice\nbob\nmira\nnoor\n"
        self.world.must("user", "sync", "-", "--yes", "--wait", TIMEOUT_S, input=staff)
        self.assertEqual([visitor.user() for visitor in visitors], ["alice", "bob", None, None])
        self.assertEqual(self.ask("device", "list", "--user", "carol"), [])
        self.assert_not_admitted(account("carol"), "blocked-text")

    def test_operators_have_the_role_of_their_group_but_change_no_keys_or_members(self):
        self.serve(**ROLE_GROUPS)
        self.assertIsNone(self.operator("alice", "vpn"))
        self.assert_not_admitted(account("olga", groups=["admin"]), "not-admitted-text")
        for role, rank in ROLES.items():
            session = self.operator(f"the-{role}", "viewer", role)
            expiry = datetime.fromisoformat(session.must("GET", "session")["expires_at"])
            self.assertAlmostEqual(expiry.timestamp(), time.time() + 3600, delta=120)
            for status, *call in (
                (200, "GET", "users"),
                (201 if rank >= ROLES["operator"] else 403, "POST", "tokens", {"user": "bob"}),
                (200 if role == "admin" else 403, "PUT", "users/bob/autologin", {"allowed": True}),
                (403, "POST", "revocations", {"key": "01020304"}),
                (403, "POST", "cluster/invites", {}),
                (403, "POST", "cluster/changes", {"lead": "0000000000000001"}),
            ):
                with self.subTest(role, request=call):
                    reply = session.api(*call, headers=SAME_ORIGIN)
                    self.assertEqual(reply.status, status, reply)

        def names_the_operator(event):
            return "the-operator" in str(event) and "bob" in str(event)

        wait_until("the audit log", lambda: any(map(names_the_operator, self.world.audit)))


class Paths(SignInCase):
    def test_a_form_whose_body_stalls_gets_an_answer(self):
        self.serve()
        form = "Content-Type: application/x-www-form-urlencoded", "Content-Length: 99"
        head = request("/account", "POST", ["Sec-Fetch-Site: same-origin", *form])
        self.assertEqual(self.world.send(head).status, 408)

    def test_the_paths_exist_only_with_the_settings(self):
        world, client = self.world, Operator.anonymous(self.world)
        world.serve()
        paths = "/", "/account", "/account/sign-in", "/account/callback", "/rest/GetUserlogin"
        for path in *paths, "/rest/GetAutologin":
            for method in "GET", "POST":
                answer, unknown = world.get(path, method), world.get(f"{path}x", method)
                self.assertEqual((answer.status, answer.comparable), (404, unknown.comparable))
        for path in "/sign-in/provider", "/sign-in/callback":
            self.assertEqual(Operator(world).session().request("GET", path).status, 404)
        self.assertNotIn("/sign-in/provider", client.request("GET", "/sign-in").text)
        self.assertNotIn(b"/account", world.get("/openvpn-api/profile").body)

        self.stop(world)
        self.serve(**ROLE_GROUPS)
        self.assertEqual(world.get("/").header("Location"), "/account")
        self.assertIn("/sign-in/provider", client.request("GET", "/sign-in").text)
        for method in "HEAD", "GET":
            probe = world.get("/openvpn-api/profile", method)
            self.assertEqual(probe.status, 200)
            self.assertRegex(probe.header("Ovpn-WebAuth"), ",external$")
        self.assertIn(b"/account/sign-in", probe.body)

        # The cookie of an attempt must be for the host to which the provider leads back.
        def begin_at_alias(target):
            return world.send(request(target).replace(b"localhost", b"alias")).header("Location")

        moved = begin_at_alias("/account/sign-in?label=phone")
        self.assertRegex(moved, f"^{world.url}/account/sign-in.*label=phone")
        self.assertIn(self.provider.issuer, begin_at_alias(moved.removeprefix(world.url)))

    def test_a_sign_in_for_operators_alone_invites_no_user(self):
        self.serve(users=[], **ROLE_GROUPS)
        for path in "/", "/account", "/account/sign-in", "/rest/GetUserlogin":
            self.assertEqual(self.world.get(path).status, 404)
        self.assertNotIn(b"/account", self.world.get("/openvpn-api/profile").body)
        self.assertEqual(self.world.get("/account/callback").status, 400)
