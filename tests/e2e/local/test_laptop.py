"""A laptop without a configuration mints links and administers a service."""

import json
import tempfile
from datetime import date, timedelta
from pathlib import Path

from fixtures import Case, World
from processes import ENVIRONMENT, JETON, JETON_MINT, keygen, must, run, tree
from sites import said

TOMORROW = str(date.today() + timedelta(days=1))


class Laptop(Case):
    def setUp(self):
        self.world = self.enterContext(World())
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-")))
        self.private = self.dir / "laptop.pem"
        self.public = keygen(self.private)
        self.options = ["--key", self.private, "--public-url", self.world.url, "--format", "json"]

    def mint(self):
        return json.loads(must([JETON_MINT, *self.options, "--user", "alice"]))

    def listed(self, key_id):
        keys = json.loads(self.world.must("key", "list", "--format", "json"))
        return [(key["place"], key["revoked"]) for key in keys if key["id"] == key_id]

    def test_a_trusted_key_works_at_once_until_it_is_revoked(self):
        self.world.serve()
        link = self.mint()
        self.assertEqual(self.world.download(link["token"]).status, 404)
        self.public.write_text(self.public.read_text(), "utf-16", newline="\r\n")
        self.assertIn("now trusts", self.world.must("key", "trust", self.public))
        self.assertTrue(self.world.download(link["token"]).is_profile)
        self.assertEqual(self.listed(link["key_id"]), [("trusted", False)])

        self.world.must("revoke", "--key", link["key_id"])
        self.assertEqual(self.listed(link["key_id"]), [("trusted", True)])
        self.assertRegex(self.world.must("key", "list"), f"{link['key_id']} +profile +revoked")
        self.assert_failed(self.world.jeton("key", "trust", self.public), "is revoked")

    def test_a_private_key_is_refused_and_a_stopped_service_trusts_at_its_start(self):
        before = tree(self.world.dir)
        self.assert_failed(self.world.jeton("key", "trust", self.private), "contains a private key")
        self.assertEqual(tree(self.world.dir), before)

        self.assertIn("not running", self.world.must("key", "trust", "-", input=self.public.read_text()))
        link = self.mint()
        self.assertEqual(self.listed(link["key_id"]), [("trusted", None)])
        self.world.serve()
        self.assertTrue(self.world.download(link["token"]).is_profile)

    def test_trust_fails_if_the_service_does_not_load_the_key(self):
        self.world.serve()
        elsewhere = {**ENVIRONMENT, "JETON_KEYS_TRUSTED": str(self.dir / "trusted")}
        (self.dir / "trusted").mkdir(0o755)
        self.assert_failed(self.world.jeton("key", "trust", self.public, env=elsewhere), "did not load it")

    def test_both_binaries_mint_the_same_claims(self):
        options = ["--user", "zoe\u0308", "--uses", "3", "--network", "2001:db8::/32", "--expires", TOMORROW]
        options += ["--profile-type", "autologin", "--allow-autologin", *self.options]
        claims = []
        for minter, inspector in ([JETON_MINT], JETON), ([JETON, "mint"], JETON_MINT):
            token = json.loads(must([*minter, *options], cwd=self.dir))["token"]
            shown = must([inspector, "inspect", "-", "--keys", self.public, "--format", "json"], input=token)
            claims.append({**json.loads(shown), "id": None, "batch": None, "issued_at": None})
        self.assertEqual(*claims)
        self.assertEqual((claims[0]["user"], claims[0]["signature"]), ("zo\u00eb", "holds"))

    def remote(self, *words, **options):
        return run([JETON, *words, f"--node=http://127.0.0.1:{self.world.admin_port}"], cwd=self.dir, **options)

    def test_commands_with_node_need_only_an_admin_key(self):
        self.world.serve()
        self.world.must("key", "trust", self.public)
        self.world.must("key", "trust", "--purpose", "admin", keygen(self.dir / "admin-laptop.pem"))
        key = "--admin-key=admin-laptop.pem"
        self.assert_failed(self.remote("list"), "needs an admin key")
        signing = {**ENVIRONMENT, "JETON_KEYS_SIGNING": str(self.world.dir / "keys" / "signing")}
        said(self.remote("list", env=signing), 0)

        said(self.remote("mint", "--record", "--user", "bob", *self.options, key), 0)
        self.assertIn("bob", said(self.remote("list", key), 0))
        for command in "status", "user list", "device list", "device renew --dry-run", "cluster status", "ledger hash":
            said(self.remote(*command.split(), key), 0)

        token = self.mint()["token"]
        self.assertIn("would deliver", said(self.remote("inspect", "-", key, input=token), 0))
        damaged = token[:20] + ("A" if token[20] != "A" else "B") + token[21:]
        self.assert_failed(self.remote("revoke", "-", key, input=damaged), "not signed by a key")
        said(self.remote("revoke", "-", key, input=token), 0)
        self.assertEqual(self.world.download(token).status, 410)
