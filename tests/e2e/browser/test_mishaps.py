"""What the pages say and leave behind when a reader goes back, cancels or mistypes."""

import tempfile
import threading
from pathlib import Path

import installers
from accounts import SESSION, SignInCase, text_of
from fixtures import World
from mail_servers import ScriptedServer, configure
from operators import Operator, admin_token
from test_browser import Scenarios
from web import request

BROWSER = ["Accept: text/html"]
REPEAT_ENDED = "The offer to repeat the download has ended."
STILL_WORKS = "If you have downloaded the file, it still works."


class Downloads(Scenarios):
    def setUp(self):
        self.world = self.issuing_world()
        self.world.serve()

    def test_a_download_survives_back(self):
        links = [Operator(self.world).mint("mira", uses=uses) for uses in (1, 3)]
        self.run_scenario("going_back", shareUrls=[link.share_url for link in links])
        listed = Operator(self.world).must("GET", "users/mira")["links"]
        self.assertEqual(sorted(link["used"] for link in listed), [1, 2])

    def test_the_page_offers_only_a_repeat_that_is_free(self):
        operator = Operator(self.world)
        late, cut = ([operator.mint("mira", uses=uses).share_url for uses in (1, 3)] for _ in range(2))
        self.run_scenario("lost_download", late=late, cut=cut)
        self.assertEqual([link["used"] for link in operator.must("GET", "users/mira")["links"]], [1] * 4)

    def test_the_page_offers_no_repeat_of_a_key_that_a_restart_has_lost(self):
        world = self.world
        page = f"/t/{world.mint(uses=3).token}"
        pressed = world.send(request(page, "POST", BROWSER))
        browser = [*BROWSER, "Cookie: " + pressed.header("Set-Cookie").partition(";")[0]]
        file = f"{pressed.header('Location')}/profile.ovpn"
        self.assert_profile(world.send(request(file, "GET", browser)))
        self.assertIn("Download the file again", text_of(world.send(request(page, "GET", browser))))
        self.stop(world)
        world.serve()
        answer = world.send(request(page, "GET", browser))
        self.assertNotIn("Download the file again", text_of(answer))
        self.assertIn(f'action="{page}?new"', answer.body.decode())
        self.assertIn(REPEAT_ENDED, text_of(world.send(request(f"{file}?again", "GET", browser))))

    def test_a_retry_after_a_restart_tells_what_is_left(self):
        world, files = self.world, []
        for uses in 3, 1:
            pressed = world.send(request(f"/t/{world.mint(uses=uses).token}", "POST", BROWSER))
            files.append(request(f"{pressed.header('Location')}/profile.ovpn", "GET", BROWSER))
            self.assert_profile(world.send(files[-1]))
        self.stop(world)
        world.serve()
        with_uses, without = (text_of(world.send(file)) for file in files)
        self.assertIn("Uses left: 2", with_uses)
        self.assertNotIn("used up", with_uses)
        self.assertIn("This link is used up", without)
        self.assertIn(REPEAT_ENDED, without)

    def test_a_page_promises_a_working_file_only_while_all_devices_of_its_link_work(self):
        world, operator = self.world, Operator(self.world)
        link = operator.mint("mira", uses=2)

        def page(path=f"/t/{link.token}"):
            return text_of(world.get(path, headers=BROWSER))

        file = world.get(f"/t/{link.token}", "POST").header("Location") + "/profile.ovpn"
        self.assert_profile(world.get(file))
        [device] = operator.must("GET", "devices")["devices"]
        world.jeton("device", "revoke", device["name"])
        self.assertRegex(page(file), r"Uses left: 1\s+The device of this download is revoked")
        self.assert_profile(world.download(link.token))
        self.assertNotIn(STILL_WORKS, page())

        other = operator.mint("mira")
        self.assert_profile(world.download(other.token))
        world.must("revoke", other.id)
        revoked = page(f"/t/{other.token}")
        self.assertIn(STILL_WORKS, revoked)
        self.assertNotIn("for a new one", revoked)

    def test_a_page_promises_nothing_about_a_profile_that_the_pki_has_revoked(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-vpn-")))
        installed = installers.angristan(directory, tls="tls-crypt")
        installed.add("mira")
        world = self.enterContext(World(init=["--openvpn", directory]))
        world.serve()
        token = world.mint("mira").token
        self.assert_profile(world.download(token))
        self.assertIn(STILL_WORKS, text_of(world.get(f"/t/{token}", headers=BROWSER)))
        installed.revoke("mira")
        self.assertNotIn(STILL_WORKS, text_of(world.get(f"/t/{token}", headers=BROWSER)))


class Accounts(Scenarios, SignInCase):
    def test_back_repeats_a_replacement_but_gives_nothing_after_signing_out(self):
        self.serve()
        alice = self.signed_in("alice")
        alice.add("phone")
        sessions = [visitor.cookies[SESSION] for visitor in (alice, self.signed_in("alice"))]
        self.run_scenario("signing_out", cookies=[{"name": SESSION, "value": it} for it in sessions])
        self.assertEqual(list(self.signed_in("alice").devices().values()), ["phone"])

    def test_the_page_claims_only_revocations_that_have_happened(self):
        self.serve()
        alice = self.signed_in("alice")
        device = alice.add()
        for query in f"revoke&device={device}", f"rename&device={device}&name=x", "rename":
            self.assertNotIn(b'role="status"', alice.send(f"/account?done={query}").body)

        cookies, alice.cookies = alice.cookies, {}
        self.assertIn("NOT revoked", text_of(alice.submit("revoke", device=device)))
        alice.cookies = cookies
        for _ in range(2):
            answer = alice.submit("revoke", device=device)
            self.assert_says(alice.send(answer.header("Location")), 200, "device-revoked")

    def test_an_outdated_page_says_what_it_has_not_done(self):
        self.serve()
        alice = self.signed_in("alice")
        device = alice.add()
        alice.cookies = self.signed_in("alice").cookies
        self.assert_says(alice.submit("sign-out"), 403, "not-signed-out")
        self.assert_says(alice.submit("revoke", device=device), 403, "not-revoked")

    def test_the_link_of_a_blocked_user_does_not_lead_to_her_devices(self):
        self.serve()
        page = f"/t/{self.signed_in('alice').link()}"
        self.world.jeton("user", "block", "alice")
        text = text_of(self.world.get(page, headers=BROWSER))
        self.assertIn("Ask your administrator", text)
        self.assertNotIn("devices", text)

    def test_a_user_above_the_limit_is_not_told_to_revoke_one_device(self):
        self.serve(devices=1)
        alice = self.signed_in("alice")
        alice.add()
        self.assert_says(alice.send("/account"), 200, "limit-text")
        self.assert_profile(self.world.download(self.world.mint("alice").token))
        self.assert_says(alice.send("/account"), 200, "over-limit")


class Dialogs(Scenarios):
    def test_a_dialog_that_is_canceled_or_fails_leaves_nothing_behind(self):
        second_email = threading.Event()

        def script(command):
            if command.startswith("RCPT") and "slow@" in command:
                second_email.wait(60)
            elif command.startswith("RCPT") and "ben@" in command:
                second_email.set()
            return "451 try later" if command.startswith("RCPT") and "down@" in command else None

        world = self.issuing_world("anna", "ben")
        configure(world, self.enterContext(ScriptedServer(script)).port)
        world.serve()
        self.run_scenario("canceling", world)

        operator = Operator(world)
        self.assertEqual(operator.must("GET", "tokens?user=anna")["tokens"], [])
        users = {one["user"]: one.get("email") for one in operator.must("GET", "users")["users"]}
        self.assertEqual(sorted(users), ["anna", "ben", "carla"])
        self.assertEqual(users["carla"], "down@example.com")

    def test_a_device_can_be_renewed_again_after_a_stranger_has_used_its_link(self):
        world = self.issuing_world()
        world.serve()
        operator = Operator(world)

        def names():
            return {device["name"] for device in operator.must("GET", "devices")["devices"]}

        self.assert_profile(world.download(operator.mint("mira").token))
        [own] = names()
        self.assert_profile(world.download(operator.mint("mira", renews=own).token))
        [strangers] = names() - {own}
        self.run_scenario("stranger_renewal", world, own=own, strangers=strangers)
        self.assertEqual(names(), {own})

    def test_a_correction_holds_whatever_becomes_of_its_email(self):
        released = threading.Event()

        def script(command):
            if command.startswith("RCPT TO:<slow@"):
                released.wait(60)
            elif command.startswith("RCPT TO:<release@"):
                released.set()
            replies = {"RCPT TO:<down": "421 closing", "RCPT TO:<gone": "550 5.1.1 no such user"}
            return replies.get(command.partition("@")[0])

        world = self.issuing_world()
        configure(world, self.enterContext(ScriptedServer(script)).port)
        world.serve()
        operator = Operator(world)
        links = {user: operator.mint(user, email=f"{user}@exmaple.com") for user in ("ida", "jan")}
        operator.mint("lea", email="gone@example.com")
        operator.mint("max", network="192.0.2.0/24", email="max@exmaple.com")
        operator.must("POST", "users/max/settings", {"email": "max@example.com"})
        self.stop(world)
        world.serve()
        urls = {
            user: f"{world.url}/rest/GetProfileViaToken?token={link.token}"
            for user, link in links.items()
        }
        self.run_scenario("corrections", world, urls=urls)

        users = {one["user"]: one["email"] for one in Operator(world).must("GET", "users")["users"]}
        self.assertEqual(sorted(users), ["ida", "jan", "lea", "max", "otto"])
        self.assertEqual(users["ida"], "down@example.com")

    def test_a_verdict_has_a_button_in_place_of_a_command(self):
        world = self.issuing_world()
        world.serve()
        operator = Operator(world)
        self.assert_profile(world.download(operator.mint("mira").token))
        [older] = operator.must("GET", "devices")["devices"]
        self.assert_profile(world.download(operator.mint("mira", renews=older["name"]).token))
        self.run_scenario("older_profile", world, older=older["name"])
        self.assertEqual(operator.must("GET", "devices")["devices"], [])

    def test_revoking_the_old_profile_of_a_lost_device_offers_its_successor(self):
        world = self.issuing_world()
        world.serve()
        operator = Operator(world)
        self.assert_profile(world.download(operator.mint("mira", note="laptop").token))
        [older] = operator.must("GET", "devices")["devices"]
        self.assert_profile(world.download(operator.mint("mira", renews=older["name"]).token))
        [newer] = [one for one in operator.must("GET", "devices")["devices"] if "replaces" in one]
        self.run_scenario("lost_after_renewal", world, older=older["name"], newer=newer["name"])
        self.assertEqual(operator.must("GET", "devices")["devices"], [])

    def test_a_verdict_has_no_button_that_the_role_cannot_use(self):
        world = self.issuing_world("mira")
        world.serve()
        operator = Operator(world)
        [older] = operator.must("GET", "devices")["devices"]
        self.assert_profile(world.download(operator.mint("mira", renews=older["name"]).token))
        self.run_scenario("older_certificate", world, operator=admin_token(world, "operator"))
