"""The first month on the default server of each popular install script, under systemd."""

import shutil

from installed_server import ADDRESS, InstalledServer
from machine import ENVIRONMENT, NAME
from pebble import Pebble
from processes import wait_until
from terminal import converse, press_enter
from tiers import long_story


class FirstMonth:
    """What an administrator does."""

    restart_question = "Users are disconnected for a few seconds. [Y/n]"

    def set_up(self):
        self.must("apt-get install --yes ./jeton_*.deb")
        pebble = self.enterContext(Pebble())
        shutil.copy(pebble.ca_file, self.machine.file("/etc/ssl/directory.pem"))
        self.must("cat >> /etc/ssl/certs/ca-certificates.crt", input=pebble.roots.read_text())
        acme = f"--acme-directory {pebble.url} --acme-ca-file /etc/ssl/directory.pem"
        code, screen = press_enter(self.machine.inside(f"jeton setup {acme}"), ENVIRONMENT)
        self.assertEqual(code, 0, screen)
        self.assertIn(self.restart_question, screen)
        self.assertIn("Ready.", screen)
        self.assertNotRegex(screen, "(?i)warning|error|duplicate-cn")
        return screen

    def undo(self):
        undo = self.machine.inside("jeton setup --undo")
        code, screen = press_enter(undo, ENVIRONMENT)
        self.assertEqual(code, 1, screen)
        self.must("systemctl is-active jeton")
        dialogue = [("Go ahead? [y/N] ", "y\n"), ("[y/N] ", "y\n")]
        code, screen = converse(undo, ENVIRONMENT, dialogue)
        self.assertEqual(code, 0, screen)

    def test_enter_at_every_question_gives_a_month_without_problems(self):
        self.start_machine()
        self.script("install", NAME, ADDRESS)
        for user in "olga", "paul", "noor":
            self.script("add", user)
        # The server is in use: it saves olga's address when it stops.
        self.assert_connects("olga")
        self.must(f"systemctl restart {self.unit}")

        self.set_up()
        self.assert_all_is_healthy()

        for user, profile in ("mira", "laptop"), ("mira", "phone"), ("noor", "tablet"):
            self.download(user, profile)
        of_mira = [self.connect("laptop"), self.connect("phone")]
        of_noor = [self.connect("noor"), self.connect("tablet")]
        self.assertEqual([device.has_traffic() for device in of_mira + of_noor], [True] * 4)
        self.assert_all_is_healthy()

        self.script("revoke", "paul")
        self.assert_is_refused("paul")
        # For a moment, status still describes the files between the steps of the script.
        wait_until("status", lambda: "No problems." in self.machine.run("jeton status").stdout, 15)
        self.assert_all_is_healthy()

        self.block("mira", of_mira)
        self.assertTrue(of_noor[1].has_traffic())
        self.block("noor", of_noor)
        self.assert_all_is_healthy()

        self.reboot()
        self.assert_all_is_healthy()
        self.download("dora", "dora")
        self.assert_connects("dora")
        for profile in "phone", "noor", "paul":
            self.assert_is_refused(profile)

        self.undo()
        self.assert_vpn_is_healthy()
        self.assert_is_refused("phone")

        self.must("apt-get purge --yes jeton")
        self.machine.reboot()
        self.assert_vpn_is_healthy()
        for profile in "phone", "noor":
            self.assert_is_refused(profile)


class PiVpn(FirstMonth, InstalledServer):
    layout, unit = "pivpn", "openvpn@server"
    restart_question = "Users are disconnected for up to 2 minutes. [Y/n]"

    def set_up(self):
        screen = super().set_up()
        self.assertIn("move the address pool", screen)
        self.assertIn("`pivpn revoke` does not revoke", screen)
        return screen


@long_story
class Angristan(FirstMonth, InstalledServer):
    layout = "angristan"
    restart_question = "Nobody is connected. [Y/n]"


@long_story
class Nyr(FirstMonth, InstalledServer):
    layout = "nyr"


@long_story
class Hwdsl2(FirstMonth, InstalledServer):
    layout = "hwdsl2"
