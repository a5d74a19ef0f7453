"""`jeton mint` uses the service of its machine where it can, and does not depend on it."""

import json
import signal
import unittest
from typing import Any

from fixtures import World
from mailbox_dir import Mailbox
from operators import Operator
from processes import ENVIRONMENT, JETON
from sites import said
from terminal import converse


class MintingBesideTheService(unittest.TestCase):
    def setUp(self) -> None:
        self.world: Any = self.enterContext(World())
        self.mailbox = Mailbox(self.world.config)

    def mint(self, *words: str, table: str | None = None) -> Any:
        return self.world.jeton("mint", *words, input=table)

    def settings(self, field: str) -> dict[str, Any]:
        users = json.loads(self.world.must("user", "list", "--format", "json"))
        return {user["user"]: user[field] for user in users if user[field]}

    def test_a_link_is_listed_at_once_unless_minted_offline(self) -> None:
        self.world.serve()
        for option in "--offline", "--unchecked", "--dry-run":
            said(self.mint("--user", "alice", option), 0)
        self.assertEqual(self.world.listed(), {})

        done = self.mint("--user", "alice", "--format", "json")
        self.assertEqual(list(self.world.listed()), [json.loads(done.stdout)["id"]])
        self.assertRegex(done.stderr, r"expires on .* profile is valid for [\d,]+ days")

        done = self.mint("--csv", "-", table=f"user,note\nalice,{'x' * 201}\nbob,phone\n")
        self.assertIn("notes are not recorded: line 2", said(done, 0))
        notes = sorted(link["note"] or "" for link in self.world.listed().values())
        self.assertEqual(notes, ["", "", "phone"])

    def test_a_terminal_gets_the_share_link_and_verbose_the_rest(self) -> None:
        self.world.serve()
        command = [JETON, "mint", "--config", self.world.config, "--user", "alice"]
        last = [("gets a trusted one.\r\n", "")]
        _, screen = converse(command, ENVIRONMENT, last)
        lines = r"The link for alice works once, and expires on .*\nhttps://\S+/t/\S+\r\n"
        self.assertRegex(screen, rf"\A{lines}.*self-signed.*\n\Z")
        _, screen = converse([*command, "--offline", "--verbose"], ENVIRONMENT, last)
        self.assertIn("openvpn://import-profile/", screen)

    def test_a_stopped_or_frozen_service_costs_one_remark(self) -> None:
        self.assertEqual(said(self.mint("--user", "alice"), 0).count("Not recorded"), 1)

        self.world.serve().process.send_signal(signal.SIGSTOP)
        self.assertEqual(said(self.mint("--user", "alice"), 0).count("Not recorded"), 1)

    def test_a_blocked_user_gets_no_link(self) -> None:
        self.world.serve()
        self.world.jeton("user", "block", "alice", "--wait", "0")
        for words in [], ["--record"], ["--mail", "a@example.com"]:
            self.assertIn("alice is blocked", said(self.mint("--user", "alice", *words), 1))

        table = "user,email\nalice,a@example.com\nbob,b@example.com\n"
        journal = f"--journal={self.world.dir}/journal"
        said(self.mint("--csv", "-", "--mail", journal, table=table), 1)
        told = said(self.mint("--user", "bob", "--mail", "other@example.com"), 0)
        self.assertIn("still go to b@example.com", told)
        self.assertEqual(sorted(self.mailbox.take()), ["b", "other"])
        self.assertEqual(self.settings("email"), {"bob": "b@example.com"})
        for role, sees_address in ("operator", True), ("viewer", False):
            events = str(Operator(self.world, role).events())
            self.assertEqual("b@example.com" in events, sees_address, events)

    def test_blocking_a_stray_spelling_does_not_stop_the_real_user(self) -> None:
        self.world.with_signing_key().serve()
        api = Operator(self.world)
        api.must("PUT", "users/Alice/blocked", {"blocked": True})
        for words in ["--user", "alice"], ["--user", "alice", "--record"], ["--csv", "-"]:
            self.assertIn("/t/", said(self.mint(*words, table="user\nalice\n"), 0))
        said(self.mint("--user", "alice", "--mail", "a@example.com"), 0)
        self.assertEqual(list(self.mailbox.take()), ["a"])
        self.assertEqual(self.world.download(api.mint().token).status, 200)
        for name in "Alice", "ALICE":
            self.assertEqual(api.api("POST", "tokens", {"user": name}).error, "blocked")

    def test_the_api_renews_only_a_device_of_the_same_user(self) -> None:
        self.world.with_signing_key().serve()
        api = Operator(self.world, "operator")
        self.assertEqual(self.world.download(api.mint(network="127.0.0.0/8").token).status, 200)
        [planned] = api.must("GET", "renewals?select=pki&user=alice")["devices"]

        wrong = api.api("POST", "tokens", {"user": "bob", "renews": planned["device"]})
        self.assertEqual(wrong.status, 404, wrong)
        link = api.mint(renews=planned["device"], email="a@example.com")
        self.assertEqual(link.network, "127.0.0.0/8")
        self.assertIn("renew", self.mailbox.take()["a"]["Subject"])
        [planned] = api.must("GET", "renewals?select=pki&user=alice")["devices"]
        self.assertEqual((planned["skipped"], planned["email"]), ("live_link", "a@example.com"))

    def test_no_link_is_shown_unless_the_last_day_is_stored(self) -> None:
        table = "user,access_until\nalice,2090-03-31T12:00Z\nbob,\n"

        def assert_refused(cause: str, text: str, *words: str) -> None:
            done = self.mint("--csv", "-", *words, table=text)
            self.assertIn(cause, said(done, 1))
            self.assertEqual(done.stdout, "")

        assert_refused("cannot store", table)
        self.world.serve()
        assert_refused("cannot store", table, "--offline")
        assert_refused("in the past", table, "--access-until", "2001-01-01")
        assert_refused("in the past", table + "bob,2001-01-01\n")
        assert_refused("another last day", table + "alice,90d\n")
        assert_refused("access_until", table.replace("until", "untill"))
        said(self.mint("--csv", "-", "--dry-run", table=table), 0)
        self.assertEqual(self.settings("until"), {})

        said(self.mint("--csv", "-", "--access-until", "2091-01-01T00:00Z", table=table), 0)
        expected = {"alice": "2090-03-31T12:00:00Z", "bob": "2091-01-01T00:00:00Z"}
        self.assertEqual(self.settings("until"), expected)
        self.assertIn("6mo for months", said(self.world.jeton("user", "set", "bob", "--until", "6m"), 2))
