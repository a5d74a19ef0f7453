"""The admin pages and the share page in a real Chromium.

The scenarios are in browser/*.mjs. Screenshots of every page are kept in screenshots/
for inspection.
"""

import csv
import json
import re
import tempfile
import time
from pathlib import Path

import installers
from cluster import Member, enable_cluster_listener, own_id, promote
from fixtures import Case, World, vpn_directory
from mail_servers import Mailpit, ScriptedServer, configure
from operators import ROLES, Operator, admin_token, record_tokens
from processes import E2E, ENVIRONMENT, ROOT, run, wait_until
from tiers import long_story

SCREENSHOTS = E2E / "screenshots"
SCENARIO_TIMEOUT_S = 1200


class Scenarios(Case):
    """Runs scenarios against `self.world`, or against a node that it is given."""

    def run_scenario(self, name, world=None, **options):
        """Runs a scenario in the browser with these options and returns its output."""
        world = world or self.world
        token = admin_token(world, name="olga")
        admin_url = f"http://{Operator(world).host}"
        defaults = {
            "adminUrl": admin_url,
            "publicUrl": world.url,
            "token": token,
            "link": f"{admin_url}/sign-in#{token}",
        }
        return self.run_script(name, world.dir, defaults | options)

    def run_script(self, name, directory, options, under=()):
        """Runs a scenario by the command `under`, with Chromium's temporary files in `directory`."""
        SCREENSHOTS.mkdir(exist_ok=True)
        command = [*map(str, under), "node", E2E / "browser" / f"{name}.mjs"]
        options = json.dumps({"name": name, "screenshots": str(SCREENSHOTS)} | options)
        environment = {**ENVIRONMENT, "TMPDIR": str(directory)}
        done = run(command, input=options, env=environment, timeout=SCENARIO_TIMEOUT_S)
        self.assertEqual(done.returncode, 0, f"{done.stdout}\n{done.stderr}")
        return done.stdout

    def issuing_world(self, *staff):
        """Returns a node that gives each device a certificate, beside a PKI that has `staff`."""
        directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-vpn-")))
        installed = installers.angristan(directory, tls="tls-crypt")
        for user in staff:
            installed.add(user)
        return self.enterContext(World(init=["--openvpn", directory, "--issue"]).with_signing_key())


class Browser(Scenarios):
    """Each test has its own node, because its scenario changes the node."""

    def setUp(self):
        self.world = self.enterContext(World().with_signing_key())
        self.world.serve("--log-level", "info")
        self.operator = Operator(self.world)

    def certificate(self, user):
        """Returns the user's certificate, which no other profile contains."""
        issued = (vpn_directory() / "pki" / "issued" / f"{user}.crt").read_text()
        begin = "-----BEGIN CERTIFICATE-----"
        return begin + issued.partition(begin)[2].rstrip()

    def test_an_operator_mints_shares_and_revokes(self):
        self.world.must("user", "allow-autologin", "alice")
        self.run_scenario("journey", certificate=self.certificate("alice"))
        events = [event["event"] for event in self.operator.events()]
        self.assertEqual(events.count("delivered"), 1)

    def test_pages_offer_each_role_only_its_own_actions(self):
        for user in ("alice", "bob"):
            self.operator.mint(user, uses=3)
        tokens = {role: admin_token(self.world, role, role) for role in ROLES}
        self.run_scenario("roles", tokens=tokens)

    def test_the_dialog_works_with_the_keyboard_alone(self):
        self.operator.must("PUT", "users/alice/autologin", {"allowed": True})
        self.run_scenario("keyboard")

    @long_story
    def test_every_page_fits_and_is_accessible_at_every_width_in_light_and_dark(self):
        dead = self.fill_pages()
        share = self.operator.mint("bob", uses=2, lifetime=40 * 86_400)
        self.run_scenario("pages", shareUrl=share.share_url, deadUrl=dead.share_url)

    def test_the_pages_of_recipients_fit_a_phone_in_every_language(self):
        world = self.enterContext(World())
        logo = '<rect width="60" height="20" fill="#036"/><circle cx="10" cy="10" r="6" fill="#fc0"/>'
        logo = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 60 20">{logo}</svg>'
        (world.dir / "logo.svg").write_text(logo)
        share = '[share]\nname = "Example Ltd."\ncontact = "+49 30 123456"\nlogo = "logo.svg"\n'
        world.change("[limits]\n", f"{share}[limits]\n")
        world.serve("--log-level", "info")
        live, dead = world.mint(uses=22, expires="50h", network="127.0.0.0/8"), world.mint()
        world.download(dead.token)
        sheet = world.dir / "sheet.html"
        world.must("mint", "--csv", "-", "--sheet", sheet, input="user,language\nalice,ar\nbob,de\n")
        self.run_scenario(
            "recipients",
            world,
            languages=[path.name for path in (ROOT / "crates/jeton-api/locales").iterdir()],
            shareUrl=live.share_url,
            downloadUrl=live.download_url,
            deadUrl=dead.download_url,
            sheetUrl=sheet.as_uri(),
        )

    @long_story
    def test_the_nodes_page_shows_members_and_alarms(self):
        first = self.enterContext(enable_cluster_listener(World()))
        first.serve()
        first.id = own_id(first)
        members = [self.enterContext(Member(first)) for _ in range(3)]
        for member in members:
            member.serve()
        promote(first, *members[:2])
        ids = [world.id for world in (first, *members)]
        self.run_scenario("nodes", first, view="nodes-healthy", members=ids)
        members[1].node.kill()
        # Whether it says "for" or "since" depends on how long the leader has led.
        silent = f"{members[1].id} at .* has not been heard from (for|since)"
        wait_until("the alarm about the lost node", lambda: any(
            re.search(silent, one) for one in Operator(first).must("GET", "cluster")["alarms"]
        ))
        self.run_scenario("nodes", first, view="nodes-lost", members=ids, alarm=silent)
        for world in (members[0], members[2]):
            world.node.kill()
        stale = "not heard from a majority for"
        wait_until("it to be stale", lambda: Operator(first).must("GET", "status")["is_stale"])
        self.run_scenario("nodes", first, view="nodes-stale", members=ids, alarm=stale)

    def fill_pages(self):
        """Makes tokens and events for the pages to show. Returns a used-up token."""
        operator = self.operator
        operator.must("PUT", "users/alice/autologin", {"allowed": True})
        for number in range(12):
            user = ("alice", "bob")[number % 2]
            minted = operator.mint(user, uses=number % 4 + 1, note=f"device {number}")
            for _ in range(number % 3):
                self.world.download(minted.token)
        operator.mint(profile_type="autologin", uses="unlimited", note="a kiosk, far away")
        operator.must("POST", "revocations", {"token": operator.mint("bob").id})
        self.world.download("nonsense")
        dead = operator.mint()
        for _ in range(2):
            self.world.download(dead.token)
        return dead

    def test_devices_are_renewed_and_revoked(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-vpn-")))
        installers.angristan(directory)
        world = World(init=["--openvpn", directory, "--issue"])
        self.enterContext(world.with_signing_key())
        world.change('common_name = "user"', 'common_name = "per-download"')
        source = 'source = "issue"\n'
        world.change(source, f"{source}certificate_days = 10\n")
        world.serve()
        expiring = world.mint("bob")
        self.assert_profile(world.download(expiring.token))
        [download] = Operator(world).must("GET", "downloads")["downloads"]
        status = directory / "status"
        header = "HEADER,CLIENT_LIST,Common Name,Real Address,Virtual Address"
        client = f"CLIENT_LIST,bob.{download['serial'][:8].lower()},127.0.0.1:1,10.8.0.2"
        status.write_text(f"{header}\n{client}\nGLOBAL_STATS\nEND\n")
        world.node.kill()
        world.change("[gate]\n", f'[gate]\nstatus = "{status}"\n')
        world.change("certificate_days = 10", "certificate_days = 100")
        world.serve()
        valid = world.mint("alice")
        self.assert_profile(world.download(valid.token))
        self.run_scenario("downloads", world)

    def test_an_admin_adds_edits_and_blocks_users(self):
        world = self.issuing_world("mira")
        world.serve()
        for user in ("erik", "finn"):
            self.assert_profile(world.download(world.mint(user).token))
        self.run_scenario("people", world, viewer=admin_token(world, "viewer"))
        users = Operator(world).must("GET", "users")["users"]
        blocked = {one["user"]: one.get("blocked", False) for one in users}
        self.assertEqual(blocked, {"dora": False, "erik": False, "finn": True, "mira": True})

    def test_the_dialogs_ask_about_a_guest_and_about_the_address_of_a_leaver(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-vpn-")))
        installed = installers.angristan(directory, tls="tls-crypt")
        installed.add("mira")
        installed.easy_rsa("--days=20", "build-client-full", "gus", "nopass")
        world = self.enterContext(World(init=["--openvpn", directory, "--issue"]).with_signing_key())
        world.serve()
        for user in ("erik", "finn"):
            self.assert_profile(world.download(world.mint(user).token))
            world.must("user", "set", user, "--email", f"{user} <{user}@example.com>")
        world.jeton("user", "block", "erik", "finn", "--wait", "0")
        self.run_scenario("guests", world)
        emails = {one["user"]: one["email"] for one in Operator(world).must("GET", "users")["users"]}
        self.assertEqual([emails["erik"], emails["finn"]], [None, "finn@example.com"])

    def test_an_expired_invitation_is_sent_again(self):
        world = self.issuing_world()
        server = self.enterContext(Mailpit())
        configure(world, server.port)
        world.serve()
        operator = Operator(world)
        world.must("user", "set", "carol", "--email", "carol@example.com")
        for user in ("carol", "dave"):
            operator.mint(user, lifetime=3)

        def expired():
            users = operator.must("GET", "users")["users"]
            return [one["user"] for one in users if (one["invitation"] or {}).get("expired")]

        wait_until("the links to expire", lambda: expired() == ["carol", "dave"])
        world.must("user", "allow-autologin", "erin")
        operator.mint("erin", profile_type="autologin", network="192.0.2.0/24")
        operator.mint("maria", email="mario@example.com")
        self.run_scenario("invitations", world)
        recipients = sorted(mail["To"].partition("@")[0] for mail in server.mails())
        self.assertEqual(recipients, ["carol", "maria", "maria", "mario"])
        links = operator.must("GET", "users/maria")["links"]
        self.assertEqual(sorted(link["state"] for link in links), ["revoked"] * 3 + ["unused"])
        self.assertEqual(expired(), ["carol"], "her link went with her address")

    def test_the_pages_tell_what_has_become_of_a_link(self):
        def script(command):
            return "550 5.1.1 no such user" if command.startswith("RCPT TO:<gone") else None

        world = self.issuing_world()
        configure(world, self.enterContext(ScriptedServer(script)).port)
        world.serve()
        operator = Operator(world)
        operator.mint("eve", lifetime=2, uses=3, note="three tablets")
        links = {
            user: operator.mint(user, email=f"{user}@exmaple.com")
            for user in ("anna", "bert", "beth")
        }
        links["finn"] = operator.mint("finn")
        world.must("user", "allow-autologin", "cleo")
        operator.mint("cleo", profile_type="autologin")
        world.must("user", "deny-autologin", "cleo")
        world.must("user", "set", "dana", "--until", "2d")
        urls = {
            user: f"{world.url}/rest/GetProfileViaToken?token={link.token}"
            for user, link in links.items()
        }
        self.run_scenario("link_truth", world, operator=admin_token(world, "operator"), urls=urls)

    def test_renewal_links_are_mailed_once_even_after_a_failure(self):
        world = self.issuing_world("mira", "noah")
        server = self.enterContext(Mailpit())
        configure(world, server.port)
        world.serve()
        world.must("user", "set", "mira", "--email", "mira@example.com")
        self.run_scenario("renewals", world, mailpit=f"http://127.0.0.1:{server.http_port}")
        self.assertEqual([mail["To"] for mail in server.mails()], ["mira@example.com"])

        viewer = Operator(world, role="viewer")
        self.assertNotIn("mira@", json.dumps(viewer.events()))
        self.assertIn("to be mailed to mira@example.com", json.dumps(world.audit))

    @long_story
    def test_a_renewal_goes_on_after_a_refused_recipient_and_names_whom_it_has_missed(self):
        def script(command):
            if command.startswith("RCPT") and "user03@" in command:
                return "550 5.1.1 no such user"
            if command.startswith("RCPT") and len(server.mails) == 11:
                return "550 5.4.5 Daily user sending limit exceeded"
            return "" if command == "." and server.mails[-1]["To"].startswith("user05@") else None

        world, server = self.issuing_world(), self.enterContext(ScriptedServer(script))
        configure(world, server.port)
        world.serve()
        operator = Operator(world)
        users = [f"user{number:02}" for number in range(1, 51)]
        for user in users:
            self.assert_profile(world.download(operator.mint(user, note="work phone").token))
            operator.must("POST", f"users/{user}/settings", {"email": f"{user}@example.com"})
        self.run_scenario("renewal_run", world)

        # The email to user05 has arrived although jeton cannot know it, so its link must work.
        reached = [user for user in users[:12] if user != "user03"]
        self.assertEqual([mail["To"].partition("@")[0] for mail in server.mails], reached)
        links = operator.must("GET", "tokens")["tokens"]
        self.assertEqual(sorted(link["user"] for link in links), reached)

    @long_story
    def test_a_renewal_stops_after_five_equal_refusals(self):
        users = [f"user{number}" for number in range(7)]
        world = self.issuing_world(*users)
        refusing = ScriptedServer(lambda command: "554 no" if command == "DATA" else None)
        configure(world, self.enterContext(refusing).port)
        world.serve()
        for user in users:
            world.must("user", "set", user, "--email", f"{user}@example.com")
        self.run_scenario("renewal_refusals", world)
        self.assertEqual(Operator(world).must("GET", "tokens")["tokens"], [])

    def test_an_admin_gives_the_older_certificates_their_owners(self):
        world = self.issuing_world("client1", "client2", "laptop", "olga")
        world.serve()
        Operator(world).mint("mira.holt")
        world.jeton("user", "block", "gone", "--wait", "0")
        self.run_scenario("owners", world)
        devices = Operator(world).must("GET", "devices")["devices"]
        owners = {device["common_name"]: device["user"] for device in devices}
        expected = {"client1": "anna", "client2": "mira.holt", "laptop": "laptop", "olga": "olga"}
        self.assertEqual({name: owners[name] for name in expected}, expected)

    @long_story
    def test_closing_the_question_stops_a_renewal(self):
        users = [f"user{number:02}" for number in range(12)]
        world, server = self.issuing_world(*users), self.enterContext(ScriptedServer())
        configure(world, server.port, per_minute=4)
        world.serve()
        for user in users:
            world.must("user", "set", user, "--email", f"{user}@example.com")
        self.run_scenario("renewal_stop", world)
        self.assertEqual([mail["To"].partition("@")[0] for mail in server.mails], users[:8])

    @long_story
    def test_a_renewal_keeps_to_the_rate_and_outlasts_a_failed_connection(self):
        attempts = []

        def script(command):
            if command == "STARTTLS":
                attempts.append(time.monotonic())
                return "" if len(attempts) == 4 else None
            return None

        world, server = self.issuing_world(), self.enterContext(ScriptedServer(script))
        configure(world, server.port, per_minute=30)
        world.serve()
        operator = Operator(world)
        for user in (f"user{number:02}" for number in range(60)):
            self.assert_profile(world.download(operator.mint(user).token))
            operator.must("POST", f"users/{user}/settings", {"email": f"{user}@example.com"})
        self.run_scenario("renewal_pace", world)
        self.assertEqual((len(attempts), len(server.mails)), (60, 59))
        self.assertGreaterEqual(min(later - first for first, later in zip(attempts, attempts[30:])), 60)

    @long_story
    def test_the_pages_are_accessible_with_no_user_and_with_2_000(self):
        world = self.issuing_world()
        world.serve()
        self.run_scenario("many_users", world, count=0)
        table = "user\n" + "".join(f"user{number:04}\n" for number in range(2_000))
        minted = world.must("mint", "--csv", "-", "--record", "--format", "csv", input=table)
        for link in list(csv.DictReader(minted.splitlines()))[:240:2]:
            self.assert_profile(world.download(link["token"]))
        self.run_scenario("many_users", world, count=2_000)

    def test_only_links_that_a_user_opens_are_spent(self):
        embedded = (
            "icon image background style script video frame object preload preloadedImage fetch"
        ).split()
        opened = "click saveAttribute saveLinkAs clickInFrame addressBar".split()
        minted = {name: self.world.mint(uses=9) for name in embedded + opened}
        urls = {name: one.download_url for name, one in minted.items()}
        self.run_scenario(
            "spending",
            embedded={name: urls[name] for name in embedded},
            opened={name: urls[name] for name in opened},
        )

        def refused():
            metrics = Operator.anonymous(self.world).request("GET", "/metrics").text
            return int(re.search(r'refusals_total\{reason="embedded"\} (\d+)', metrics)[1])

        wait_until("a response to each embedded link", lambda: refused() == len(embedded))
        listed = self.world.listed()
        used = {name: listed.get(one.id, {"used": 0})["used"] for name, one in minted.items()}
        self.assertEqual(used, {name: int(name in opened) for name in minted})

    def test_the_tokens_page_stays_fast_with_10_000_tokens(self):
        count = 10_000
        record_tokens(self.operator, count)
        output = self.run_scenario("many_tokens", count=count, withinMs=5_000)
        print(f"\n        {output.strip()}")
