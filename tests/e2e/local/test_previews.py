"""Programs that open a link before its user does, such as messenger previews and mail
scanners, follow links and spend no use."""

import re
import urllib.parse

from fixtures import Case, World
from operators import Operator
from web import REST

# The user agents of real services.
USER_AGENTS = [
    "WhatsApp/2.23.20.0 A",
    "TelegramBot (like TwitterBot)",
    "Slackbot-LinkExpanding 1.0 (+https://api.slack.com/robots)",
    "Twitterbot/1.0",
    "facebookexternalhit/1.1 (+http://www.facebook.com/externalhit_uatext.php)",
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko)"
    " Chrome/120.0.0.0 Safari/537.36 Edg/120.0.0.0 MicrosoftSafeLinks",
    "Mozilla/5.0 (compatible; Microsoft Defender for Office 365)",
    "Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)",
    "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_5) AppleWebKit/605.1.15 (KHTML, like Gecko)"
    " Version/13.1.1 Safari/605.1.15 (Applebot/0.1; +http://www.apple.com/go/applebot)",
    "LinkedInBot/1.0 (compatible; Mozilla/5.0; Apache-HttpClient +http://www.linkedin.com)",
    "Mozilla/5.0 (compatible; Discordbot/2.0; +https://discordapp.com)",
    "Mozilla/5.0 (Windows NT 6.1; WOW64) SkypeUriPreview Preview/0.5",
    "Mattermost-Bot/1.1",
    "Synapse (bot; +https://github.com/matrix-org/synapse)",
    "Mozilla/5.0 (compatible; ZulipURLPreview/9.0; +https://chat.example.com)",
    "Mozilla/4.0 (compatible; ms-office; MSOffice 16)",
]

CHROME = "AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0"
# VPN clients, download tools, libraries, a front proxy, and browsers.
DOWNLOADERS = [
    *"openvpn-gui/1.0 OpenVPN/3.11 Tunnelblick/8.0 Viscosity/1.11 okhttp/4.12.0".split(),
    *"curl/8.5.0 Wget/1.21.3 aria2/1.36.0 Axel/2.17 lftp/4.9.2 HTTPie/3.2.2 uclient-fetch".split(),
    *"python-requests/2.32 Python-urllib/3.11 Go-http-client/2.0 Java/21.0.1 ureq/3.5".split(),
    *"ansible-httpget libwww-perl/6.68 axios/1.7.2 node Mikrotik/7.x Microsoft-BITS/7.8".split(),
    "AndroidDownloadManager/14 (Linux; U; Android 14; Pixel 8 Build/AP2A.240805.005)",
    "Dalvik/2.1.0 (Linux; U; Android 14; SM-S918B Build/UP1A.231005.007)",
    "Mozilla/5.0 (Windows NT; Windows NT 10.0; en-US) WindowsPowerShell/5.1.19041.4648",
    "OpenVPN%20Connect/3.5 CFNetwork/1568.100.1 Darwin/24.0.0",
    "Amazon CloudFront",
    "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
    "Mozilla/5.0 (Macintosh) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.5 Safari/605.1.15",
    f"Mozilla/5.0 (Windows NT 10.0; Win64; x64) {CHROME} Safari/537.36 Edg/140.0.0.0",
    f"Mozilla/5.0 (Linux; Android 13; CUBOT X70) {CHROME} YaBrowser/25.6 Mobile Safari/537.36",
    f"Mozilla/5.0 (Linux; Android 9; ViewSonic) {CHROME} Safari/537.36 SogouMobileBrowser/5.28",
    f"Mozilla/5.0 (Linux; Android 11; KFTRWI) {CHROME} Silk/130.4 Safari/537.36",
    "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 HeadlessChrome/140.0.0.0 Safari/537.36",
]


class Previews(Case):
    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(World().with_signing_key())
        cls.world.serve()
        cls.operator = Operator(cls.world)

    def preview(self, target, user_agent):
        """Requests a page as such programs do: with HEAD and GET, several times."""
        headers = [f"User-Agent: {user_agent}", "Accept: */*"]
        return [self.world.get(target, method, headers) for method in ("HEAD", "GET", "GET")]

    def test_previews_of_a_share_page_spend_no_use(self):
        minted = self.operator.mint()
        for user_agent in USER_AGENTS:
            for answer in self.preview(f"/t/{minted.token}", user_agent):
                self.assertEqual(answer.status, 200, user_agent)
                self.assertEqual(answer.header("Content-Type"), "text/html; charset=utf-8")
        self.assertEqual(self.operator.listed()[minted.id]["used"], 0)
        self.assert_profile(self.world.press(minted.token), "alice")
        self.assert_refused_page(minted)

    def assert_refused_page(self, minted):
        answer = self.world.get(f"/t/{minted.token}", headers=["Accept: text/html"])
        self.assertEqual(answer.status, 410)
        self.assertIn("used up", answer.body.decode())

    def test_following_every_link_of_a_share_page_gives_no_profile(self):
        minted = self.operator.mint()
        page = self.world.get(f"/t/{minted.token}").body.decode()
        plain = re.sub(r"openvpn://import-profile/https://[^\s\"'<>]+", "", page)
        self.assertNotIn(REST, plain, "only OpenVPN Connect has a link to the file")
        targets = re.findall(r"""(?:href|src|action|content)=["']?([^"'\s>]+)""", page)
        self.assertIn(f"openvpn://import-profile/{self.world.url}{REST}/{minted.token}", targets)
        for target in targets:
            parts = urllib.parse.urlsplit(urllib.parse.urljoin(minted.share_url, target))
            if parts.netloc == urllib.parse.urlsplit(self.world.url).netloc:
                for answer in self.preview(parts.path, USER_AGENTS[0]):
                    self.assertFalse(answer.is_profile, target)
        self.assertEqual(self.operator.listed()[minted.id]["used"], 0)

    def test_a_preview_does_not_reveal_the_token(self):
        """Messengers show the title and the meta elements."""
        minted = self.operator.mint()
        page = self.world.get(f"/t/{minted.token}").body.decode()
        for shown in re.findall(r"<title>.*?</title>|<meta[^>]*>", page):
            self.assertNotIn(minted.token[:20], shown)
        self.assertIn('<meta name="robots" content="noindex">', page)

    def test_a_preview_of_the_link_inside_an_import_link_gets_the_share_page(self):
        minted = self.operator.mint()
        download = self.world.get(f"/t/{minted.token}", "POST").header("Location")
        inside = minted.import_url.partition(self.world.url)[2]
        for user_agent in USER_AGENTS:
            for target in (inside, f"{REST}/{minted.token}", download, f"{download}/profile.ovpn"):
                look, *pages = self.preview(target, user_agent)
                self.assertEqual(look.header("Content-Type"), "text/html; charset=utf-8", user_agent)
                for page in pages:
                    self.assertIn(b"<title>VPN profile for alice</title>", page.body)
                    self.assertNotIn(b"PRIVATE KEY", page.body)
        self.assertEqual(self.operator.listed()[minted.id]["used"], 0)
        self.assert_profile(self.world.get(inside), "alice")

    def test_no_client_browser_or_download_tool_is_taken_for_a_preview(self):
        minted = self.operator.mint(uses="unlimited")
        for user_agent in DOWNLOADERS:
            with self.subTest(user_agent):
                self.assert_profile(self.preview(f"{REST}/{minted.token}", user_agent)[1])

    def test_a_person_whose_app_has_the_name_of_a_bot_can_press_the_button(self):
        download = self.world.get(f"/t/{self.operator.mint().token}", "POST").header("Location")
        headers = ["User-Agent: Mozilla/5.0 Viber/22.0", "Sec-Fetch-Site: same-origin"]
        self.assert_profile(self.world.get(f"{download}/profile.ovpn", headers=headers))
