"""Revoked tokens are refused from the next request on, also after a crash."""

import json

import forge
from fixtures import Case, World
from processes import must
from sites import shared_server

REVOKED = "revoked"


class Revocation(Case):
    def setUp(self):
        self.world = self.enterContext(World())
        self.node = self.world.serve()

    def mint_used(self, user="alice", **options):
        """Mints a token and uses it once, so that it is cached everywhere."""
        minted = self.world.mint(user, uses=9, **options)
        self.assert_profile(self.world.download(minted.token))
        return minted

    def assert_revoked(self, *tokens):
        for minted in tokens:
            self.assert_refused(self.world.download(minted.token), 410, REVOKED)

    def restart(self):
        self.node.kill()
        self.node = self.world.serve()

    def test_revokes_a_token_by_id_text_or_link(self):
        names = {
            "id": lambda minted: minted.id,
            "token": lambda minted: minted.token,
            "import link": lambda minted: minted.import_url,
            "download link": lambda minted: minted.download_url,
            "share link": lambda minted: minted.share_url,
        }
        revoked, other = [], self.mint_used()
        for name, name_of in names.items():
            with self.subTest(name):
                minted = self.mint_used()
                self.world.must("revoke", name_of(minted))
                self.assert_revoked(minted)
                revoked.append(minted)
        piped = [self.mint_used(), self.mint_used()]
        lines = "\n\n".join(minted.share_url for minted in piped)
        cut = self.world.jeton("revoke", "-", input=lines[:-30])
        self.assertRegex(cut.stderr, "^error: link 2 of 2: .*\nhint: nothing was revoked; ")
        self.world.must("revoke", "-", input=lines)
        revoked += piped
        self.restart()
        self.assert_revoked(*revoked)
        self.assert_profile(self.world.download(other.token))

    def test_each_command_takes_an_id_that_begins_with_a_hyphen(self):
        world = self.enterContext(World(init=["--openvpn", shared_server(), "--issue"]))
        world.serve()

        def labels():
            devices = json.loads(world.must("device", "list", "--user=alice", "--format=json"))
            return {one["download"]: one["label"] for one in devices if one["download"]}

        for link, separator in ("-T3cgGZ1YSY-MJCwbrhQYw", []), ("--3cgGZ1YSY-MJCwbrhQYw", ["--"]):
            with self.subTest(link):
                token = forge.token(world.key("profile"), uses=9, nonce=forge.decode(link))
                for _ in range(2):
                    self.assert_profile(world.download(token))
                first, second = f"{link}/1", f"{link}/2"
                self.assertIn(second, world.must("downloads", "--format=csv", *separator, link))
                world.must("device", "label", *separator, first, "phone")
                self.assertEqual(labels(), {first: "phone", second: ""})
                world.must("device", "revoke", *separator, first)
                self.assertEqual(labels(), {second: ""})
                world.must("revoke", "--downloads", *separator, second)
                self.assertEqual(labels(), {})
                world.must("revoke", *separator, link)
                self.assert_refused(world.download(token), 410, REVOKED)

    def test_revokes_an_unused_token(self):
        minted = self.world.mint(uses="unlimited")
        self.world.must("revoke", minted.id)
        self.assert_revoked(minted)
        self.restart()
        self.assert_revoked(minted)

    def test_names_devices_only_for_a_link_that_was_used(self):
        unused = self.world.must("mint", "--user", "alice", "--format", "share")
        admin = self.world.must("admin-link")
        for link, has_devices in (self.mint_used().token, True), (unused, False), (admin, False):
            done = self.world.jeton("revoke", "-", input=link)
            self.assertEqual((done.returncode, "still connect" in done.stderr), (0, has_devices), done)

    def test_revokes_a_batch(self):
        batch = self.world.mint_each(["alice", "bob"], uses=9)
        other = self.mint_used()
        self.assert_profile(self.world.download(batch[0].token))
        self.world.must("revoke", "--batch", batch[0].batch)
        self.assert_revoked(*batch)
        self.restart()
        self.assert_revoked(*batch)
        self.assert_profile(self.world.download(other.token))

    def test_revokes_a_users_tokens_issued_until_now(self):
        old, other = self.mint_used("alice"), self.mint_used("bob")
        done = self.world.jeton("revoke", "--user", "alice")
        self.assertEqual((done.returncode, done.stdout), (0, "Revoked the links of alice.\n"), done)
        new = self.world.mint("alice", uses=9)
        self.assert_revoked(old)
        self.assert_profile(self.world.download(new.token), "alice")
        self.restart()
        self.assert_revoked(old)
        self.assert_profile(self.world.download(new.token), "alice")
        self.assert_profile(self.world.download(other.token), "bob")

    def test_changes_to_a_user_named_like_a_token_leave_its_count_alone(self):
        minted = self.world.mint(uses=2)
        self.assert_profile(self.world.download(minted.token))
        for name in minted.id, minted.batch, minted.key_id:
            self.world.must("user", "allow-autologin", name)
            self.world.must("user", "deny-autologin", name)
            self.world.must("revoke", "--user", name)
        self.restart()
        self.assert_profile(self.world.download(minted.token))
        self.assert_refused(self.world.download(minted.token), 410, "used up")

    def test_revokes_all_tokens_of_a_key(self):
        old = self.mint_used()
        self.world.must("revoke", "--key", old.key_id)
        self.assert_revoked(old, self.world.mint())
        self.restart()
        self.assert_revoked(old, self.world.mint())

    def test_revoking_an_unknown_token_fails_and_changes_nothing(self):
        minted = self.mint_used()
        forged = minted.token[:-3] + ("AAA" if minted.token[-3:] != "AAA" else "BBB")
        for nonsense in ("nonsense", forged, "https://localhost/t/" + forged):
            self.assert_failed(self.world.jeton("revoke", nonsense))
        self.assert_profile(self.world.download(minted.token))

    def test_a_revoked_token_is_not_listed(self):
        minted = self.mint_used()
        self.assertIn(minted.id, self.world.listed())
        self.world.must("revoke", minted.id)
        self.assertNotIn(minted.id, self.world.listed())

    def test_granting_and_denying_autologin_survive_a_crash(self):
        minted = self.world.mint(profile_type="autologin", uses=9)
        self.world.must("user", "allow-autologin", "alice")
        self.restart()
        self.assert_profile(self.world.download(minted.token))
        mistyped = self.world.jeton("user", "deny-autologin", "ailce")
        self.assert_failed(mistyped, "alice still has access")
        self.world.must("user", "deny-autologin", "Alice")
        self.assertEqual(self.world.download(minted.token).status, 403)
        self.restart()
        self.assertEqual(self.world.download(minted.token).status, 403)

    def test_the_admin_door_accepts_only_admin_tokens(self):
        profile = forge.token(self.world.key("profile"), purpose=forge.ADMIN, variant=2)
        for token in ("nonsense", self.world.mint().token, profile):
            with self.subTest(token[:10]):
                status = must(self.api_request(token))
                self.assertIn(status, ("401", "403"))
        admin = forge.token(self.world.key("admin"), purpose=forge.ADMIN, variant=2, uses=None)
        self.assertEqual(must(self.api_request(admin)), "200")

    def api_request(self, token):
        """Returns a curl command that prints the status of an API request."""
        url = f"http://127.0.0.1:{self.world.admin_port}/api/v1/tokens"
        header = f"Authorization: Bearer {token}"
        return ["curl", "-sS", "-o", "/dev/null", "-w", "%{http_code}", "-H", header, url]
