"""What recipients see: a link in the wrong place says what to do, in their language, and
names its sender."""

import html
import re
import sys
import tempfile
import urllib.parse
from pathlib import Path

from fixtures import Case, World, directory_source, profile_of, vpn_directory
from processes import E2E, ENVIRONMENT, HARNESS, ROOT, must, require
from web import REST, request

BROWSER = "Accept: text/html,application/xhtml+xml,*/*;q=0.8"
WEBKIT = "AppleWebKit/537.36 (KHTML, like Gecko)"
IPHONE = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15"
IN_APP = [
    f"Mozilla/5.0 (Linux; Android 14; wv) {WEBKIT} Chrome/130.0 Mobile Safari/537.36",
    f"{IPHONE} Mobile/15E148",
    f"{IPHONE} Mobile/15E148 Safari/604.1 [FBAN/FBIOS;FBAV/480.0]",
    f"{IPHONE} Mobile/15E148 Safari Line/14.0.0",
]
LOGO = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 9 9"><path d="M0 0h9v9z"/></svg>'
SHARE = """[share]
name = "M\u00fcller & <S\u00f6hne>"
contact = "IT <help@example.com>"
logo = "logo.svg"
languages = ["de", "ar", "en"]
"""


def text_of(answer):
    """Returns what a person reads on a page."""
    return html.unescape(re.sub(r"<[^>]*>", "", answer.body.decode().partition("<body>")[2]))


class WrongPlaces(Case):
    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(World())
        cls.world.serve()

    def test_a_vpn_client_is_told_to_open_the_page_which_has_its_address(self):
        minted = self.world.mint()
        page = f"/t/{minted.token}"
        for agent in ("openvpn-gui/1.0", "OpenVPN Connect/3.5", "okhttp/4.12.0"):
            answer = self.world.get(page, headers=[f"User-Agent: {agent}"])
            self.assertEqual(answer.status, 406, agent)
            self.assertEqual(answer.header("Content-Type"), "text/plain; charset=utf-8")
            self.assertIn(b"Open it in a browser", answer.body)
            self.assertNotIn(minted.token.encode(), answer.body)
        shown = text_of(self.world.get(page, headers=[BROWSER]))
        self.assertRegex(shown, rf"Import from URL.*\n{re.escape(minted.download_url)}\n")
        self.assertEqual(self.world.curl(minted.download_url, "-A", "openvpn-gui/1.0")[0], 200)

    def test_a_range_from_zero_gets_the_whole_file_only_where_repeating_is_free(self):
        token = self.world.mint(uses=2).token
        whole = ["Range: bytes=0-"]
        self.assertEqual(self.world.get(f"{REST}?token={token}", headers=whole).status, 416)
        file = self.world.get(f"/t/{token}", "POST").header("Location") + "/profile.ovpn"
        for headers in (whole, [], whole, ["Range: bytes=0-0"]):
            self.assert_profile(self.world.get(file, headers=headers))
        self.assertEqual(self.world.get(file, headers=["Range: bytes=9-"]).status, 400)
        self.assertEqual(self.world.get(f"{REST}/{token}", "HEAD").header("Jeton-Uses-Left"), "1")

    def test_a_dead_download_link_is_a_page_for_browsers_and_xml_for_programs(self):
        token = self.world.mint().token
        self.assert_profile(self.world.get(f"{REST}?token={token}", headers=[BROWSER]))
        java = "Accept: text/html, image/gif, image/jpeg, */*; q=0.2"
        for link in (f"{REST}?token={token}", f"{REST}/{token}"):
            page = self.world.get(link, headers=[BROWSER])
            self.assertEqual(
                page.comparable, self.world.get(f"/t/{token}", "GET", [BROWSER]).comparable
            )
            self.assertIn("localhost\n", text_of(page))
            self.assertIn("Ask your administrator", text_of(page))
            for headers in ([], ["Accept: */*"], [java], [BROWSER, "User-Agent: openvpn-gui/1.0"]):
                self.assert_refused(self.world.get(link, headers=headers), 410, "used up")

    def test_a_browser_inside_an_app_is_told_beforehand_to_open_a_real_one(self):
        token = self.world.mint().token
        for agent in IN_APP:
            for link in (f"/t/{token}", f"{REST}?token={token}"):
                page = self.world.get(link, headers=[BROWSER, f"User-Agent: {agent}"])
                self.assertRegex(
                    text_of(page), "(?s)Open this page in your browser.*Download", agent
                )
        safari = [BROWSER, f"User-Agent: {IPHONE} Version/18.5 Mobile/15E148 Safari/604.1"]
        self.assertNotIn("browser", text_of(self.world.get(f"/t/{token}", headers=safari)))
        self.assert_profile(self.world.get(f"{REST}?token={token}", headers=safari))

    def test_the_paste_page_takes_a_link_as_mail_shows_it(self):
        minted = self.world.mint()
        share = minted.share_url
        for link in [
            f"https://filter.example/?url={urllib.parse.quote(share, safe='')}&data=05&reserved=0",
            f"https://filter.example/v3/__{share}__;!!Ab1!Cd2$",
            f"<{share}>",
            f"{share}.",
            share.removeprefix("https://"),
        ]:
            form = urllib.parse.urlencode({"link": link}).encode()
            headers = ["Content-Type: application/x-www-form-urlencoded"]
            head = request(
                "/openvpn-api/profile", "POST", [*headers, f"Content-Length: {len(form)}"]
            )
            self.assertEqual(self.world.send(head + form).header("Location"), f"/t/{minted.token}")

    def test_every_page_is_in_the_language_of_the_browser(self):
        token = self.world.mint(uses=3, network="127.0.0.0/8").token
        download = self.world.get(f"/t/{token}", "POST").header("Location")
        pages = [f"/t/{token}", download, "/t/x", "/nothing", "/openvpn-api/profile"]
        english = (ROOT / "crates/jeton-api/locales/en/pages.ftl").read_text()
        ids = set(re.findall(r"(?m)^(\w+-[\w-]+) =", english))
        seen = set()
        for tag in sorted(path.name for path in (ROOT / "crates/jeton-api/locales").iterdir()):
            for path in pages:
                accepted = f"Accept-Language: sv, en;q=0.1, {tag}-XX;q=0.9"
                page = self.world.get(path, headers=[BROWSER, accepted])
                self.assertEqual(page.header("Content-Language"), tag)
                self.assertIn("Accept-Language", page.header("Vary"))
                direction = ' dir="rtl"' if tag == "ar" else ""
                self.assertIn(f'<html lang="{tag}"{direction}>', page.body.decode())
                # A text that is missing shows its id, and an argument its braces.
                self.assertEqual(ids & set(text_of(page).split()), set())
                self.assertNotIn("{", text_of(page))
                seen.add(text_of(page))
        self.assertEqual(len(seen), 14 * len(pages))

    def test_each_output_with_another_link_says_which_one_to_send(self):
        for name in ("text", "url", "json", "csv", "share"):
            said = self.world.jeton("mint", "--user", "alice", "--format", name).stderr
            self.assertEqual("Send the share link" in said, name != "share", name)


class Sender(Case):
    def setUp(self):
        self.world = self.enterContext(World())
        self.world.change("[limits]\n", f"{SHARE}[limits]\n")
        self.logo = self.world.dir / "logo.svg"
        self.logo.write_text(LOGO)

    def test_pages_name_the_sender_and_a_dead_link_says_whom_to_ask(self):
        self.world.serve()
        token = self.world.mint().token
        live = self.world.get(f"/t/{token}", headers=[BROWSER, "Accept-Language: fr"])
        self.assert_profile(self.world.download(token))
        dead = self.world.get(f"{REST}/{token}", headers=[BROWSER])
        for page in (live, dead):
            self.assertIn("M\u00fcller & <S\u00f6hne>", text_of(page))
            self.assertIn("Kontakt: IT <help@example.com>", text_of(page))
            self.assertIn(b'href="mailto:help@example.com"', page.body)
            self.assertIn(b'<img src="data:image/svg+xml;base64,', page.body)
            self.assertIn("; img-src data:", page.header("Content-Security-Policy"))

    def test_each_card_of_a_sheet_has_the_sender_and_its_own_language(self):
        table = "user,language,uses\nalice,pl-PL,5\nbob,,1\nalice,sv,1\nbob,Arabic,2\n"
        for options, default in [([], "de"), (["--language", "ja"], "ja")]:
            sheet = self.world.dir / f"{default}.html"
            done = self.world.jeton("mint", "--csv", "-", "--sheet", sheet, *options, input=table)
            self.assertIn('not support the language "sv", first in line 4', done.stderr)
            text = html.unescape(sheet.read_text())
            cards = re.findall(r'<article lang="(\w+)" dir="(\w+)"', text)
            self.assertEqual(cards, [("pl", "ltr"), *[(default, "ltr")] * 2, ("ar", "rtl")])
            self.assertIn("5 import\u00f3w", text)
            counts = [text.count(part) for part in ("M\u00fcller", "help@example", "data:image")]
            self.assertEqual(counts, [4, 4, 1])
        done = self.world.jeton("mint", "--user", "alice", "--language", "sv")
        self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertIn("expected one of en, de", done.stderr)

    def test_wrong_settings_are_named_and_a_bad_logo_stops_no_link(self):
        for variable, value, said in [
            ("NAME", "a\nb", "must be one line"),
            ("CONTACT", "x" * 201, "1 to 200 characters"),
            ("LANGUAGES", "de,xx", 'contains "xx": expected one of'),
            ("LANGUAGES", "", "must name a language"),
            ("LOGO", "missing.png", "cannot read the logo"),
            ("LOGO", "tls/key.pem", "is not an image"),
        ]:
            environment = ENVIRONMENT | {f"JETON_SHARE_{variable}": value}
            done = self.world.jeton("config", "check", env=environment)
            self.assertEqual(done.returncode, 1, done)
            self.assertIn(said, done.stderr)
        self.logo.write_text(LOGO + " " * 256 * 1024)
        sheet = self.world.dir / "sheet.html"
        self.assert_failed(self.world.jeton("mint", "--user", "alice", "--sheet", sheet), "limit")
        self.assertFalse(sheet.exists())
        self.world.serve()
        page = self.world.get(f"/t/{self.world.mint().token}")
        self.assertEqual((page.status, b"<img" in page.body), (200, False))
        self.assertIn("the pages have no logo", self.world.log.read_text())


class NetworkManager(Case):
    LINES = (
        "",
        "route 192.168.50.0 255.255.255.0",
        "route 192.168.50.0 255.255.255.0 10.8.0.1 5",
        "route 192.168.50.0 255.255.255.0 net_gateway",
        "route 192.168.50.0 255.255.255.0 default 5",
        "route intranet.example.com",
        "route remote_host 255.255.255.255 net_gateway",
        "setenv opt route 192.168.50.0 255.255.255.0 net_gateway",
        "route-ipv6 2001:db8::/32",
        "compress lz4-v2",
        "compress stub-v2",
        "mssfix 1400",
        "mssfix 1400 mtu",
        "fragment 1400 mtu",
        "reneg-sec 0",
        "reneg-sec 3600 1800",
        "remote other.example.com 443 tcp-client",
        "remote other.example.com https",
        "proto tcp\nhttp-proxy proxy.example.com 8080 auto",
        "proto tcp\nhttp-proxy proxy.example.com 8080 auto-nct",
        "tls-version-min 1.2 or-highest",
        "<connection>\nremote other.example.com 443 tcp\n</connection>",
    )

    def test_check_and_page_warn_of_exactly_what_its_importer_refuses(self):
        plugins = list((E2E / ".tools" / "importer").rglob("libnm-vpn-plugin-openvpn.so"))
        require(plugins, "needs NetworkManager's importer: make test-deps")
        root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-profiles-")))
        blocks = {"ca": "ca.crt", "cert": "issued/alice.crt", "key": "private/alice.key"}
        common = profile_of(vpn_directory() / "pki", blocks) + "auth-user-pass\n"
        files = [root / f"{number}.txt" for number in range(len(self.LINES))]
        for file, line in zip(files, self.LINES, strict=True):
            file.write_text(f"{common}{line}\n")
        world = self.enterContext(World(directory_source(root)))
        world.serve()
        libraries = {"LD_LIBRARY_PATH": str(plugins[0].parents[1]), "HOME": str(world.dir)}
        command = [sys.executable, HARNESS / "importer.py", plugins[0], *files]
        verdicts = must(command, env=ENVIRONMENT | libraries).split()
        self.assertEqual(verdicts[:4], ["imported"] * 3 + ["refused"])
        token = world.mint().token
        for line, verdict, file in zip(self.LINES, verdicts, files, strict=True):
            with self.subTest(line):
                file.rename(root / "alice.ovpn")
                page = world.get(f"/t/{token}")
                self.assertEqual(page.status, 200)
                self.assertEqual(b"NetworkManager" in page.body, verdict == "refused")
        checked = world.jeton("config", "check")
        self.assertEqual(checked.returncode, 0, checked)
        self.assertRegex(checked.stderr, "`connection`: NetworkManager cannot import")
