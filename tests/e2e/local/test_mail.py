"""Links by mail: `mint --mail`, `mail test` and the API, against servers on the loopback."""

import base64
import collections
import csv
import http.server
import json
import subprocess
import threading
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from fixtures import Case, World
from mail_servers import (
    SHARE_LINK,
    Mailpit,
    ScriptedServer,
    body,
    certificate,
    configure,
    link_in,
    parse,
    tls_context,
)
from operators import Operator
from processes import ENVIRONMENT, JETON, ROOT, TIMEOUT_S, file_contents, free_port, wait_until
from tiers import long_story

PASSWORD = "correct horse 1"
LANGUAGES = sorted(path.name for path in (ROOT / "crates/jeton-api/locales").iterdir() if path.is_dir())


def at(start, reply):
    """Returns the script that gives this reply to commands that begin with `start`."""
    return lambda command: reply if command.startswith(start) else None


class MailCase(Case):
    def setUp(self):
        self.world = self.enterContext(World())
        self.table = self.world.dir / "people.csv"
        self.journal = self.world.dir / "people.csv.mail-journal"
        password = self.world.dir / "password"
        password.write_text(f"{PASSWORD}\r\n")
        password.chmod(0o600)
        self.login = {"user": "vpn", "password_file": "password"}

    def scripted(self, *arguments, **settings):
        server = self.enterContext(ScriptedServer(*arguments))
        configure(self.world, server.port, **settings)
        return server

    def mail_one(self, *more, **options):
        return self.world.jeton(
            "mint", "--user", "alice", "--mail", "a@example.com", *more, **options
        )

    def write_table(self, *users):
        self.table.write_text("user,email\n" + "".join(f"{u},{u}@example.com\n" for u in users))

    def mail_table(self, *more):
        return self.world.jeton("mint", "--csv", self.table, "--mail", "--unchecked", *more)

    def assert_states(self, done, *states):
        found = [row["state"] for row in csv.DictReader(done.stdout.splitlines())]
        self.assertEqual(found, list(states), done)


class Transports(MailCase):
    def test_mailpit_takes_a_working_link_in_each_way(self):
        self.world.serve()
        for security, logins in (
            ("starttls", ["plain", "login"]),
            ("tls", ["plain"]),
            ("none", [None]),
        ):
            with Mailpit(security, logins[0] and f"vpn:{PASSWORD}".replace(" ", "-")) as server:
                for auth in logins:
                    configure(
                        self.world, server.port, security=security, auth=auth, user=auth and "vpn"
                    )
                    environment = {**ENVIRONMENT, "JETON_MAIL_PASSWORD": PASSWORD.replace(" ", "-")}
                    done = self.mail_one(env=environment)
                    self.assertEqual(done.returncode, 0, done)
                    self.assertRegex(done.stderr, r"\AThe link for alice expires on .*\n\Z")
                    token = link_in(server.mails()[-1]).rpartition("/")[2]
                    self.assertNotIn(token, done.stdout)
                    self.assert_profile(self.world.press(token), "alice")
                    tested = self.world.must("mail", "test", "--format", "json", env=environment)
                    self.assertEqual(json.loads(tested)["login"], auth and auth.upper())
                self.assertEqual(server.count(), len(logins), "without an address, no test is sent")

    def test_sendmail_gets_the_mail_but_no_secret_and_is_run_again_after_a_temporary_failure(self):
        script = self.world.dir / "send mail"
        script.write_text(
            '#!/bin/sh\ncd "$(dirname "$0")"\n[ -e tried ] || { touch tried; exit 75; }\n'
            'echo "$* $JETON_PASSPHRASE" >arguments; cat >mail\n'
        )
        script.chmod(0o700)
        configure(self.world, None, sendmail="'./send mail' -v")
        done = self.mail_one("--format", "share", env={**ENVIRONMENT, "JETON_PASSPHRASE": "x"})
        self.assertEqual(done.returncode, 0, done)
        arguments = (self.world.dir / "arguments").read_text()
        self.assertEqual(arguments, "-v -i -f vpn@example.com -- a@example.com \n")
        self.assertEqual(
            link_in(parse((self.world.dir / "mail").read_bytes())), done.stdout.strip()
        )
        configure(self.world, None, sendmail="sh -c 'echo no queue >&2; exit 73'")
        self.assert_failed(self.mail_one(), "73", "no queue")
        configure(self.world, None, sendmail="./missing")
        self.assert_failed(self.mail_one(), "cannot run", "missing")

    def test_xoauth2_takes_its_token_from_a_command_or_from_client_credentials(self):
        server = self.scripted(user="vpn@example.com", token_command="echo from-command")
        self.assertEqual(self.mail_one().returncode, 0)
        forms = []

        class Endpoint(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                form = self.rfile.read(int(self.headers["Content-Length"])).decode()
                forms.append(dict(urllib.parse.parse_qsl(form)))
                is_known = forms[-1]["client_id"] == "jeton"
                refusal = {"error": "invalid_client", "error_description": f"not {PASSWORD}"}
                answer = json.dumps({"access_token": "granted"} if is_known else refusal).encode()
                self.send_response(200 if is_known else 401)
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer)

            def log_message(self, *_):
                pass

        endpoint = self.enterContext(http.server.HTTPServer(("127.0.0.1", free_port()), Endpoint))
        endpoint.socket = tls_context().wrap_socket(endpoint.socket, server_side=True)
        threading.Thread(target=endpoint.serve_forever, args=[0.01], daemon=True).start()
        self.addCleanup(endpoint.shutdown)
        client = {"token_url": f"https://127.0.0.1:{endpoint.server_port}/token", "scope": "smtp"}
        configure(self.world, server.port, **self.login, **client, client_id="jeton")
        direct = {**ENVIRONMENT, "NO_PROXY": "127.0.0.1", "no_proxy": "127.0.0.1"}
        self.assertEqual(self.mail_one("--offline", "--expires=1h", env=direct).stderr, "")
        self.assertEqual(
            server.logins,
            [
                "user=vpn@example.com\1auth=Bearer from-command\1\1",
                "user=vpn\1auth=Bearer granted\1\1",
            ],
        )
        self.assertEqual(
            forms,
            [
                {
                    "grant_type": "client_credentials",
                    "client_id": "jeton",
                    "client_secret": PASSWORD,
                    "scope": "smtp",
                }
            ],
        )
        configure(self.world, server.port, **self.login, **client, client_id="other")
        self.assert_failed(self.mail_one(env=direct), "401 invalid_client not [hidden]")


class Mistakes(MailCase):
    def assert_named(self, cause, remedy):
        done = self.world.jeton("mail", "test", "a@example.org", "--log-level", "trace")
        self.assert_failed(done, cause)
        self.assertIn(remedy, done.stderr.partition("hint:")[2])
        self.assertNotIn(PASSWORD, done.stdout + done.stderr)
        return done

    def test_names_the_wrong_security_certificate_and_login(self):
        tls = self.enterContext(Mailpit("tls"))
        starttls = self.enterContext(Mailpit("starttls", "vpn:another"))
        plain = self.enterContext(Mailpit("none"))
        authority = self.enterContext(ScriptedServer())
        authority.tls = tls_context(True)
        oauth_only = self.enterContext(ScriptedServer(auth="XOAUTH2"))
        for port, settings, cause, remedy in (
            (tls.port, {"timeout_s": 1}, "expects TLS from the first byte", 'security = "tls"'),
            (starttls.port, {"security": "tls"}, "expects STARTTLS", 'security = "starttls"'),
            (starttls.port, {"security": "none"}, "needs an encrypted", 'security = "starttls"'),
            (plain.port, self.login, "does not offer STARTTLS", "587"),
            (plain.port, {**self.login, "security": "none"}, "offers no login", "mail.user"),
            (starttls.port, {"ca_file": None}, "is not trusted", "mail.ca_file"),
            (tls.port, {"ca_file": None, "security": "tls"}, "is not trusted", "mail.ca_file"),
            (starttls.port, {"host": "localhost"}, "is for another name", "mail.host"),
            (authority.port, {"ca_file": certificate(True)[0]}, "of a CA", "CA:FALSE"),
            (starttls.port, {}, "needs a login", "mail.user"),
            (starttls.port, self.login, "login is refused", "password"),
            (starttls.port, {"user": "vpn"}, "no password", "JETON_MAIL_PASSWORD"),
            (oauth_only.port, self.login, "offers a login by XOAUTH2", "mail.token_url"),
            (free_port(), {}, "cannot connect", "mail.port"),
        ):
            with self.subTest(cause):
                configure(self.world, port, **settings)
                self.assert_named(cause, remedy)
        self.assertEqual([server.count() for server in (tls, starttls, plain)], [0, 0, 0])

    def test_names_the_refusals_of_providers(self):
        server = self.scripted(**self.login)
        for command, reply, cause, remedy in (
            (
                "AUTH",
                "550 5.7.30 Basic authentication is not supported for Client Submission.",
                "Microsoft 365 accepts no password",
                "OAuth",
            ),
            (
                "AUTH",
                "535 5.7.139 Authentication unsuccessful, SmtpClientAuthentication is disabled",
                "Microsoft 365",
                "SMTP AUTH",
            ),
            (
                "AUTH",
                "534-5.7.9 Application-specific password required.\r\n534 5.7.9 - gsmtp",
                "Google",
                "app password",
            ),
            ("AUTH", "535 5.7.8 Username and Password not accepted.", "Google", "app password"),
            ("AUTH", f"535 {PASSWORD} is wrong", "[hidden] is wrong", "mail.user"),
            ("MAIL", "553 5.7.1 no", "sender is refused", "mail.from"),
            (
                "RCPT",
                "553 5.7.1 <vpn@example.com>: Sender address rejected: not owned by user vpn",
                "sender is refused",
                "mail.from",
            ),
            (".", "554 5.2.252 SendAsDenied; vpn not allowed", "sender is refused", "mail.from"),
            ("RCPT", "554 5.7.1 <a@example.org>: Relay access denied", "not relay", "log in"),
            ("RCPT", "454 4.7.1 <a@example.org>: Relay access denied", "not relay", "log in"),
            ("RCPT", "550 5.1.1 \x1b[31mUser unknown", "recipient is refused", "address"),
        ):
            with self.subTest(reply):
                server.script = at(command, reply)
                self.assertNotIn("\x1b", self.assert_named(cause, remedy).stderr)
        server.script = lambda command: f"535 bad {command}" if command[:4] == "AUTH" else None
        sent = base64.b64encode(f"\0vpn\0{PASSWORD}".encode()).decode()
        self.assertNotIn(sent, self.assert_named("login is refused", "mail.user").stderr)
        # Google refuses a token in two steps.
        server.script = lambda command: (
            "334 e30="
            if command[:4] == "AUTH"
            else (None if command else "535 5.7.8 Username and Password not accepted.")
        )
        configure(self.world, server.port, user="vpn", token_command="echo expired")
        self.assert_named("Google refuses the login", "https://mail.google.com/")

    def test_settings_that_cannot_work_or_expose_the_password_are_faults(self):
        self.assert_failed(self.mail_one(), "`mail.host` is not set")
        for settings, fault in (
            ({"from": None}, "`mail.host` needs `mail.from`"),
            ({"from": "a@example.com, b@example.com"}, "must be ADDRESS"),
            ({"host": "127.0.0.1:25"}, "the port is `mail.port`"),
            ({"sendmail": "sendmail"}, "contradicts"),
            ({"password_file": "password"}, "needs `mail.user`"),
            ({**self.login, "host": "mail.invalid", "security": "none"}, "could read the password"),
            ({**self.login, "token_url": "http://127.0.0.1/", "client_id": "a"}, "https://"),
            ({"user": "vpn", "password_file": "missing"}, "cannot read the SMTP password"),
        ):
            with self.subTest(fault):
                configure(self.world, free_port(), **settings)
                done = self.world.jeton("config", "check")
                self.assertEqual(done.returncode, 1, done)
                self.assertIn(fault, done.stdout + done.stderr)


class Messages(MailCase):
    def test_each_language_has_a_mail_with_the_share_link_alone_and_names_as_text(self):
        name, user = 'Müller & <Söhne> "IT"', "<b>o'hara & {co}"
        share = f'\n[share]\nname = {json.dumps(name)}\ncontact = "help@example.com"\n'
        self.world.config.write_text(self.world.config.read_text() + share)
        server = self.scripted()
        lines = [f"{user},{tag}@example.com,{tag}" for tag in LANGUAGES]
        self.table.write_text("\n".join(["user,email,language", *lines, "bob,b@example.com,"]))
        done = self.mail_table("--language", "de", "--format", "json", "--network", "192.0.2.0/24")
        minted = [json.loads(line) for line in done.stdout.splitlines()]
        tags = [mail["Content-Language"] for mail in server.mails]
        self.assertEqual((len(LANGUAGES), tags), (14, [*LANGUAGES, "de"]), done)
        self.assertEqual(len({mail["Subject"] for mail in server.mails}), len(LANGUAGES))
        for tag, mail, one in zip(LANGUAGES, server.mails, minted, strict=False):
            text, html = body(mail), body(mail, "html")
            [sender] = mail["From"].addresses
            self.assertEqual((sender.display_name, sender.addr_spec), (name, "vpn@example.com"))
            self.assertEqual(
                (mail["To"], mail["Reply-To"]), (f"{tag}@example.com", "help@example.com")
            )
            self.assertIn(name, mail["Subject"])
            self.assertIn(one["share_url"], text.splitlines())
            for fact in name, user, "help@example.com", one["expires_at"][:4], "192.0.2.0/24":
                self.assertIn(fact, text)
            self.assertEqual(set(SHARE_LINK.findall(html)), {one["share_url"]})
            self.assertEqual((text + html).count(one["token"]), 3)
            self.assertNotRegex(html, "<b>o|<Söhne>|openvpn://|/rest/")
            self.assertIn(f'lang="{tag}" dir="{"rtl" if tag == "ar" else "ltr"}"', html)

    def test_the_name_of_a_person_stays_text(self):
        server = self.scripted()
        names = ["Jo\r\nBcc: c@example.com", 'Doe, <b>"J" \\ (x); c@example.com', "Zoë", "x" * 5000]
        with self.table.open("w", newline="") as file:
            rows = [("alice", "a@example.com", name) for name in names]
            rows += [("bob", "Bob <a@example.com>", "")]
            csv.writer(file).writerows([("user", "email", "name"), *rows])
        self.assert_states(self.mail_table(), *["sent"] * 5)
        shown = ["Jo Bcc: c@example.com", *names[1:3], "x" * 100, "Bob"]
        for name, mail in zip(shown, server.mails, strict=True):
            [to] = mail["To"].addresses
            self.assertEqual(
                (to.display_name, to.addr_spec, mail["Bcc"]), (name, "a@example.com", None)
            )
            self.assertEqual(body(mail).splitlines()[0], f"Hello {name},")
            self.assertNotIn("<b>", body(mail, "html"))

    def test_a_link_that_a_filter_quotes_is_not_shown(self):
        server = self.scripted()
        server.script = lambda c: f"554 blocked {link_in(server.mails[-1])}" if c == "." else None
        self.assert_failed(self.mail_one(), "/t/[hidden]")

    def test_an_address_outside_ascii_needs_a_server_that_takes_it(self):
        server = self.scripted()
        command = "mint", "--user", "alice", "--mail", "jürgen@büro.example"
        self.assert_failed(self.world.jeton(*command), "only ASCII addresses")
        server.script = at("EHLO", "250-mail.test\r\n250-STARTTLS\r\n250 SMTPUTF8")
        self.world.must(*command)
        self.assertEqual(len(server.mails), 1)


class Runs(MailCase):
    def start(self):
        command = [JETON, "mint", "--config", self.world.config, "--csv", self.table, "--mail"]
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        process = subprocess.Popen([*command, "--unchecked"], env=ENVIRONMENT, **quiet)
        self.addCleanup(process.wait, TIMEOUT_S)
        self.addCleanup(process.kill)
        return process

    @long_story
    def test_1000_people_get_one_link_each_despite_a_kill_and_temporary_refusals(self):
        server = self.enterContext(Mailpit("starttls", "vpn:secret"))
        (self.world.dir / "password").write_text("secret")
        configure(self.world, server.port, **self.login)
        server.refuse(451, Sender=1, Recipient=10, Authentication=10)
        users = [f"user{number}" for number in range(1000)]
        self.write_table(*users)
        process = self.start()
        wait_until(
            "half of the mails",
            lambda: self.journal.exists() and (self.journal.read_bytes().count(b'{"sent"') >= 500),
            5 * TIMEOUT_S,
        )
        process.kill()
        self.assertEqual(process.wait(TIMEOUT_S), -9)
        left = b"".join(file_contents(self.world.dir).values())
        done = self.mail_table("--format", "json")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(
            done.stderr, r"sending: 100 of \d+\n(.|\n)*Emailed 1000 of 1,000 links, \d+ of"
        )
        self.assertIn("451", done.stderr)
        links, ids = collections.defaultdict(set), server.ids()
        with ThreadPoolExecutor(2) as pool:
            for mail in pool.map(lambda id: json.loads(server.api("GET", f"message/{id}")), ids):
                links[mail["To"][0]["Address"]].update(SHARE_LINK.findall(mail["Text"]))
        minted = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertEqual([one["user"] for one in minted], users)
        self.assertEqual(
            links, {f"{one['user']}@example.com": {one["share_url"]} for one in minted}
        )
        self.assertLessEqual(len(ids), 1001)
        self.assertEqual(len({one["batch"] for one in minted}), 1)
        # The end of a token is its signature.
        self.assertFalse([one for one in minted if one["token"][-40:].encode() in left])
        self.assertEqual(self.journal.stat().st_mode & 0o777, 0o600)

    def test_a_mail_without_an_answer_is_sent_again_with_the_same_link(self):
        killed = threading.Event()
        server = self.scripted()

        def script(command):
            if command == "." and len(server.mails) == 2:
                killed.wait(TIMEOUT_S)
            return "" if command == "." and len(server.mails) in (2, 3) else None

        server.script = script
        self.write_table("alice", "bob", "dora")
        process = self.start()
        wait_until("the second mail", lambda: len(server.mails) == 2)
        self.assert_failed(self.mail_table(), "another run")
        process.kill()
        process.wait(TIMEOUT_S)
        killed.set()
        with self.journal.open("a") as journal:
            journal.write('{"sent":{"us')
        self.write_table("dora", "bob", "alice")
        self.assert_states(self.mail_table("--uses", "3"), "sent", "sent", "sent_before")
        self.assertEqual([mail["To"][0] for mail in server.mails], list("abddb"))
        copies = {(mail["To"], mail["Message-ID"], link_in(mail)) for mail in server.mails}
        self.assertEqual(len(copies), 3)

    def test_failures_are_listed_and_the_same_command_mails_only_the_rest(self):
        refusals = {
            "RCPT TO:<bob@example.com>": "550 unknown",
            "RCPT TO:<dora@example.com>": "452 full",
        }
        server = self.scripted(refusals.get, retry_time_s=1)
        self.write_table("dora", "bob", "alice", "alice")
        done = self.mail_table()
        self.assert_failed(done, "2 links not emailed")
        self.assert_states(done, "failed", "failed", "sent", "sent")
        self.assertRegex(done.stderr, "emailed: dora .*452 full\nnot emailed: bob .*550 unknown")
        self.table.write_text(self.table.read_text().replace("bob@", "robert@"))
        server.script = at("MAIL", "553 no")
        self.assert_states(self.mail_table(), "failed", "unsent", "sent_before", "sent_before")
        server.script = lambda _: None
        self.assert_states(self.mail_table(), "sent", "sent", "sent_before", "sent_before")
        self.assertIn(f"rm {self.journal}", self.mail_table("--verbose").stderr)
        self.assertEqual([mail["To"][0] for mail in server.mails], list("aadr"))
        self.assertEqual(len({link_in(mail) for mail in server.mails}), 4)

    def test_a_limit_of_the_account_stops_the_run_and_the_same_command_goes_on(self):
        limit = "550-5.7.1 Daily SMTP\r\n550 5.7.1 relay limit exceeded for customer. - gsmtp"
        server = self.scripted(at("RCPT TO:<b", limit))
        self.write_table("alice", "bob", "dora")
        done = self.mail_table()
        self.assert_failed(done, "reached its sending limit")
        self.assert_states(done, "sent", "failed", "unsent")
        server.script = lambda _: None
        self.assert_states(self.mail_table(), "sent_before", "sent", "sent")

    def test_equal_refusals_stop_a_run_but_do_not_hold_up_the_next(self):
        self.scripted(at("RCPT TO:<gone", "550 no"))
        self.write_table(*(f"gone{number}" for number in range(5)), "alice")
        done = self.mail_table()
        self.assert_failed(done, "5 identical refusals in a row")
        self.assert_states(done, *["failed"] * 5, "unsent")
        self.assert_states(self.mail_table(), *["failed"] * 5, "sent")

    def test_keeps_to_the_rate_and_records_what_it_mails(self):
        self.world.serve()
        self.scripted(per_minute=200)
        self.write_table("alice", "bob", "alice")
        started = time.monotonic()
        done = self.mail_table("--record")
        self.assertGreaterEqual(time.monotonic() - started, 0.6)
        ids = {row["id"] for row in csv.DictReader(done.stdout.splitlines())}
        self.assertEqual((len(ids), set(self.world.listed())), (3, ids))

    def test_records_each_email_although_the_service_was_stopped_meanwhile(self):
        def script(command):
            if command.startswith("RCPT TO:<first@"):
                self.stop(self.world)
            elif command.startswith("RCPT TO:<third@"):
                self.world.serve()

        self.scripted(script)
        self.world.serve()
        addresses = [f"{name}@example.com" for name in ("first", "second", "third", "fourth")]
        self.table.write_text("user,email\n" + "".join(f"alice,{to}\n" for to in addresses))
        done = self.world.jeton("mint", "--csv", self.table, "--mail")
        self.assertNotIn("Not recorded", done.stderr)
        listed = json.loads(self.world.must("list", "--format", "json"))
        recorded = {link["mailed_to"]: link["mail_outcome"] for link in listed}
        self.assertEqual(recorded, dict.fromkeys(addresses, "sent"))

    def test_bad_input_mails_nothing(self):
        server = self.scripted(per_minute=1)
        self.table.write_text(
            'user,email\nalice,a@example.com\nbob,\nbob,"b@example.com\nBcc: c@d"\n'
        )
        self.assert_failed(self.mail_table(), "line 3", "line 4")
        self.table.write_text("user\nalice\n")
        self.assert_failed(self.mail_table(), "no column `email`")
        self.write_table("alice", "bob", "dora")
        self.assert_failed(self.mail_table("--expires", "90s"), "expire before they are sent")
        self.assert_failed(self.mail_one("--user", "bob"), "one --user")
        self.assert_failed(self.mail_table("--journal", self.world.config), "not an email journal")
        self.assertEqual(self.mail_table("--dry-run").returncode, 0)
        self.assertFalse(self.journal.exists())
        for text, mode, cause in (
            ("jeton mail journal 2\n", 0o600, "newer jeton"),
            ("jeton mail journal 1\n{}\n", 0o600, "line 2 is damaged"),
            ("jeton mail journal 1\n", 0o666, "only this user"),
        ):
            self.journal.write_text(text)
            self.journal.chmod(mode)
            self.assert_failed(self.mail_table(), cause)
            self.assertEqual(self.journal.read_text(), text)
        self.assertEqual(server.mails, [])


class Api(MailCase):
    def test_a_node_that_mints_mails_and_says_if_that_fails(self):
        self.world.with_signing_key().serve()
        operator, order = Operator(self.world), {"user": "alice", "email": "a@example.com"}
        refused = operator.api("POST", "tokens", order)
        self.assertEqual((refused.status, refused.json["error"]["code"]), (409, "no_mail"))
        self.assertEqual(operator.listed(), {})
        server = self.scripted(**self.login)
        self.world.node.send_sighup()
        session = operator.session()
        wait_until("the reload", lambda: 'id="email"' in session.request("GET", "/users").text)
        self.assertEqual(Operator(self.world, "viewer").api("POST", "tokens", order).status, 403)
        for wrong in {"email": "a@example.com\r\nBcc: b@example.com"}, {"language": "xx"}:
            self.assertEqual(operator.api("POST", "tokens", order | wrong).status, 400)
        self.assertNotIn("mail", vars(operator.mint()))
        sent = operator.mint(**order, language="fr", note="for operators only")
        [mail] = server.mails
        self.assertEqual((link_in(mail), mail["Content-Language"]), (sent.share_url, "fr"))
        self.assertNotIn("for operators", body(mail) + body(mail, "html"))
        self.assertEqual(
            sent.mail, {"to": "a@example.com", "sent": True, "problem": None, "hint": None}
        )
        server.script = at("AUTH", f"535 not {PASSWORD}")
        failed = operator.mint(**order)
        self.assertFalse(failed.mail["sent"])
        self.assertIn("login is refused", failed.mail["problem"])
        self.assert_profile(self.world.download(failed.token))
        self.stop(self.world)
        logs = self.world.log.read_text() + self.world.audit_file.read_text()
        self.assertIn("to be mailed to a@example.com", logs)
        self.assertIn("link not mailed", logs)
        for secret in PASSWORD, sent.token, failed.token:
            self.assertNotIn(secret, logs)
