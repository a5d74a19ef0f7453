"""A renewal link reaches the right person once."""

import json
import os
import subprocess
import unittest
from typing import Any

from accounts import at_once
from fixtures import World
from mail_servers import link_in
from mailbox_dir import Mailbox
from operators import Operator
from processes import ENVIRONMENT, JETON, TIMEOUT_S
from sites import said, shared_server
from terminal import converse, press_enter

RENEW = "device", "renew", "--from-pki"


class Renewals(unittest.TestCase):
    """mira and noor have certificates of the PKI, and addresses."""

    def setUp(self) -> None:
        self.world: Any = self.enterContext(World(init=["--openvpn", shared_server(), "--issue"]))
        self.mailbox = Mailbox(self.world.config)
        self.world.with_signing_key().serve()
        for user in "mira", "noor":
            self.world.must("user", "set", user, "--email", f"{user}@example.com")

    def live_links(self) -> list[str]:
        return sorted(link["user"] for link in json.loads(self.world.must("list", "--format=json")))

    def command(self, *words: str) -> list[str]:
        return [str(JETON), *words, "--config", str(self.world.config)]

    def test_a_terminal_gets_only_share_links_and_a_pipe_gets_csv(self) -> None:
        table = self.world.dir / "people.csv"
        table.write_text("user\nann\nbob\n")
        for words in ("device", "renew", "--all"), ("mint", "--csv", str(table)):
            code, screen = press_enter(self.command(*words), ENVIRONMENT)
            self.assertEqual((code, screen.count("/t/")), (0, 2), screen)
            self.assertNotIn("token=", screen)
            self.world.must("revoke", "--user", "mira")
            self.assertIn(",download_url,", self.world.must(*words))

        self.world.must("revoke", "--user", "mira")
        _, screen = press_enter(self.command(*RENEW, "--format", "csv"), ENVIRONMENT)
        self.assertIn("Send the share link", screen)

    def test_a_table_is_emailed_only_once_a_terminal_has_agreed(self) -> None:
        Operator(self.world).must("POST", "blocks", {"users": ["noor"], "wait": 0})
        table = self.world.dir / "people.csv"
        users = "noor", "mira", "mria", "zoe"
        table.write_text("user,email\n" + "".join(f"{it},{it}@example.com\n" for it in users))
        command = self.command("mint", "--csv", str(table), "--mail")

        code, screen = press_enter(command, ENVIRONMENT)
        self.assertRegex(screen, r"(?s)mria is not the user mira.*Send 3 emails, and add 2 new users")
        self.assertEqual((code, self.mailbox.take()), (1, {}))

        code, screen = converse(command, ENVIRONMENT, [("[y/N] ", "y\n"), ("rest\r\n", "")])
        self.assertEqual((code, sorted(self.mailbox.take())), (1, ["mira", "mria", "zoe"]))
        self.assertRegex(screen, r"(?s)zoe,zoe@example.com,sent.*not emailed: noor")

        table.write_text(table.read_text() + "yuri,yuri@example.com\n")
        _, screen = press_enter([*command, "--yes"], ENVIRONMENT)
        self.assertNotIn("Send 1 email", screen)
        self.assertEqual(list(self.mailbox.take()), ["yuri"])

    def test_mint_mails_to_the_stored_addresses(self) -> None:
        both = self.world.jeton("mint", "--user", "mira", "--user", "noor", "--mail")
        said(both, 0)
        self.assertEqual(sorted(self.mailbox.take()), ["mira", "noor"])

        unknown = self.world.jeton("mint", "--user", "mira", "--user", "ann", "--mail")
        self.assertIn("none is stored for ann", said(unknown, 1))
        self.assertFalse(self.mailbox.take())

    def test_a_block_on_a_terminal_asks_about_a_typo_after_the_other_names(self) -> None:
        def blocked() -> list[str]:
            users = json.loads(self.world.must("user", "list", "--format=json"))
            return [one["user"] for one in users if one["blocked"]]

        block = self.command("user", "block", "--wait=0")
        code, screen = press_enter([*block, "mirra", "zachary"], ENVIRONMENT)
        self.assertRegex(screen, r"(?s)zachary.*Did you mean mira\?")
        self.assertEqual((code, blocked()), (1, ["zachary"]))

        converse([*block, "mirra"], ENVIRONMENT, [("[y/N] ", "y\n")])
        _, screen = press_enter([*block, "--format=text", "nooor"], ENVIRONMENT)
        self.assertNotIn("[y/N]", screen)
        self.assertEqual(blocked(), ["mirra", "nooor", "zachary"])

    def test_runs_at_once_mail_each_link_once(self) -> None:
        api = Operator(self.world, "operator")
        planned = api.must("GET", "renewals?select=pki")["devices"][0]
        at_once(lambda _: self.world.must(*RENEW, "--mail"), range(4))
        self.assertEqual(sorted(self.mailbox.take()), ["mira", "noor"])
        self.assertEqual(self.live_links(), ["mira", "noor"])

        request = {"user": planned["user"], "renews": planned["device"]}
        late = api.api("POST", "tokens", request | {"exclusive": True})
        self.assertEqual((late.status, late.json["error"]["code"]), (409, "needless_renewal"))
        self.assertEqual(api.api("POST", "tokens", request).status, 201)

    def test_a_link_that_reaches_no_one_is_revoked_and_made_again(self) -> None:
        reader, writer = os.pipe()
        os.close(reader)
        words = [JETON, *RENEW, "--config", self.world.config]
        with os.fdopen(writer) as pipe:
            done = subprocess.run(
                words,
                stdout=pipe,
                stderr=subprocess.PIPE,
                env=ENVIRONMENT,
                timeout=TIMEOUT_S,
                check=False,
            )
        self.assertEqual((done.returncode, self.live_links()), (1, []), done.stderr)

        self.world.must("user", "set", "mira", "--email", "unknown@example.com")
        said(self.world.jeton(*RENEW, "--mail"), 1)
        self.assertEqual((list(self.mailbox.take()), self.live_links()), (["noor"], ["noor"]))
        self.world.must("user", "set", "mira", "--email", "mira@example.com")
        self.world.must(*RENEW, "--mail")
        self.assertEqual(list(self.mailbox.take()), ["mira"])

    def test_revoking_a_device_revokes_its_link_but_no_later_link(self) -> None:
        self.world.must(*RENEW, "--mail")
        tokens = {to: link_in(mail).rpartition("/")[2] for to, mail in self.mailbox.take().items()}
        [device] = json.loads(self.world.must("device", "list", "--user", "mira", "--format=json"))
        api = Operator(self.world)
        api.must("POST", "devices/revocations", {"device": device["name"], "wait": 0})
        statuses = {user: self.world.download(token).status for user, token in tokens.items()}
        self.assertEqual(statuses, {"mira": 410, "noor": 200})
        renewal = api.request("POST", "/api/v1/tokens", {"user": "mira", "renews": device["name"]})
        self.assertEqual(renewal.status, 409, renewal)
        self.assertEqual(self.world.download(api.mint("mira").token).status, 200)

    def test_unblocking_can_keep_the_stored_address(self) -> None:
        Operator(self.world).must("POST", "blocks", {"users": ["mira"], "wait": 0})
        self.world.must(*RENEW, "--mail")
        self.assertEqual(list(self.mailbox.take()), ["noor"])
        self.world.must("user", "unblock", "mira", "--keep-email")
        self.assertIn("mira@example.com", self.world.must("user", "show", "mira"))
        told = said(self.world.jeton("mint", "--user", "mira", "--mail", "new@example.com"), 0)
        self.assertIn("still go to mira@example.com", told)

    def test_nothing_is_sent_for_a_blocked_user_in_another_letter_case(self) -> None:
        Operator(self.world).must("POST", "blocks", {"users": ["mira"], "wait": 0})
        table = self.world.dir / "people.csv"
        table.write_text("user,email\nMira,mira@example.com\nNoor,noor@example.com\n")
        told = said(self.world.jeton("mint", "--csv", table, "--mail"), 1)
        self.assertIn("mira is blocked", told)
        self.assertIn("Noor is not the user noor", told)
        self.assertEqual(list(self.mailbox.take()), ["noor"])

        printed = self.world.jeton("mint", "--csv", table, "--format", "json")
        self.assertIn("no link for Mira (mira is blocked)", said(printed, 1))
        self.assertEqual([json.loads(line)["user"] for line in printed.stdout.splitlines()], ["Noor"])
        self.assertIn("NOOR is not the user", said(self.world.jeton("mint", "--user", "NOOR"), 0))
        self.assertEqual(self.world.jeton("mint", "--user", "MIRA").stdout, "")
