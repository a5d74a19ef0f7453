"""The pages in WebKit. The other browser tests use Chromium, which differs in cookies and layout."""

import re

from fixtures import Case, World
from operators import Operator
from processes import wait_until
from webkit import open_webkit


class WebKitPages(Case):
    def setUp(self) -> None:
        self.world = self.enterContext(World())
        self.world.serve()
        self.browser = self.enterContext(open_webkit(self.world.dir))

    def test_an_admin_link_signs_in_and_a_message_leaves_the_page_usable(self) -> None:
        browser = self.browser
        browser.visit(re.search(r"http://\S+", self.world.must("admin-link"))[0])
        browser.wait_for_text("Sign out")
        self.assertEqual(browser.evaluate("document.querySelector('h1').innerText"), "Overview")

        browser.click("[data-task=refresh]")
        self.assertLess(browser.wait_for("document.querySelector('.toast')?.offsetHeight"), 100)
        browser.click(".who button")
        browser.wait_for("location.pathname === '/sign-in'")
        self.assertEqual(browser.command("/cookie", "GET"), [])

    def test_the_share_page_delivers_a_profile_and_then_offers_the_repeat(self) -> None:
        browser, link = self.browser, self.world.mint()
        browser.visit(link.share_url)
        browser.click("form button")
        events = Operator(self.world).events
        wait_until("the download", lambda: "delivered" in [event["event"] for event in events()])
        browser.wait_for_text("Your profile is being downloaded")

        browser.visit(link.share_url)
        browser.wait_for_text("Download the file again")
