"""docs/guide/sign-in.md as written, after `jeton setup` on a machine with the package."""

import re
import shlex
import socket
import ssl

import installers
from accounts import CODE, Visitor, text_of
from machine import NAME
from processes import TIMEOUT_S, wait_until
from scripted_provider import CLIENT_SECRET, ScriptedProvider, account
from sites import Process
from test_guides import BLOCK, commands, section
from test_setup import Installed
from web import Response

PAGE = "sign-in.md"
CONFIG = "/etc/jeton/jeton.toml"


def block(heading, language):
    """Returns the one code block of a section that is in this language."""
    [text] = (text for _, kind, text in BLOCK.findall(section(PAGE, heading)) if kind == language)
    return text


class SignInGuide(Installed):
    def test_users_and_a_help_desk_sign_in_as_the_guide_says(self):
        template = "/etc/openvpn/server/client-template.txt"
        self.install(installers.angristan, edit=lambda: self.replace(template, "127.0.0.1", NAME))
        self.set_up(NAME, "--one-device")
        self.provider = self.enterContext(ScriptedProvider())
        self.set_up_signing_in()

        hana = Visitor(self.provider, self).sign_in(account("hana"))
        profile = self.download(f"https://{NAME}/t/{hana.link('laptop')}", "hana")
        client = Process(["openvpn", "--config", profile], self.work / "client.log")
        self.addCleanup(client.kill)
        self.assertTrue(client.logs("Sequence Completed"), client.log)
        hana.submit("revoke", device=min(hana.devices()))
        self.assertTrue(client.logs("server-pushed"), client.log)

        self.adopt_and_unbind()
        self.admit_a_help_desk()
        self.assertIn(f"{self.provider.issuer} answers", self.must("jeton status"))
        self.must("jeton doctor")
        journal = self.must("journalctl --no-pager --output cat")
        self.assertEqual([secret for secret in self.provider.secrets if secret in journal], [])

    def send(self, request):
        """Sends a request of a `Visitor` to the public listener."""
        context = ssl.create_default_context(cafile=self.pebble.roots)
        plain = socket.create_connection(("127.0.0.1", 443), TIMEOUT_S)
        with context.wrap_socket(plain, server_hostname=NAME) as connection:
            connection.sendall(request)
            return Response.read(connection)

    def set_up_signing_in(self):
        issuer = self.provider.issuer
        settings = block(None, "toml").replace("https://login.example.com", issuer)
        self.must("umask 077; cat >/etc/jeton/oidc-secret", input=f"{CLIENT_SECRET}\n")
        self.must(f"cat >>{CONFIG}", input=f"\n{settings}")
        script = " && ".join(commands(block(None, "console")))
        shell = Process(self.machine.inside(script), self.work / "shell.log")
        self.addCleanup(shell.kill)

        address = rf"({issuer}/authorize\S+)\n"
        self.assertTrue(shell.logs(address), shell.log + self.machine.last_log_lines())
        back = self.provider.authorize(re.search(address, shell.log)[1], account("hana"))
        self.assertIn(f"`{back.partition('?')[0]}`", section(PAGE))
        Visitor(self.provider, self).send(back)
        self.assertEqual(shell.process.wait(TIMEOUT_S), 0, shell.log)
        self.assertNotIn("warning", shell.log)

    def adopt_and_unbind(self):
        # The service cannot read the PKI, and learns of this user from root.
        easy_rsa = "/usr/share/easy-rsa/easyrsa --batch build-client-full mira nopass"
        self.must(f"cd /etc/openvpn/server/easy-rsa; {easy_rsa}")
        wait_until("the user of the PKI", lambda: "mira" in self.must("jeton user list"))
        mira = Visitor(self.provider, self)
        refusal = text_of(mira.try_sign_in(account("mira")))
        self.assertIn("is already in use on this VPN", refusal)

        [adopt] = commands(block("Accounts and user names", "console"))
        self.must(adopt.replace("CODE", CODE.search(refusal)[0]))
        self.assertEqual(mira.sign_in(account("mira")).user(), "mira")
        unbind = block("When the provider changes", "console")
        self.must(*commands(unbind))
        self.assertIsNone(mira.user())

    def admit_a_help_desk(self):
        def quoted(pattern):
            text = section(PAGE, "Give a help desk access without SSH")
            return re.search(f"`({pattern})`", text)[1]

        self.replace(CONFIG, r"^\[sign_in\]$", "[sign_in]\n" + quoted("operators = .*?"))
        self.replace(CONFIG, r'^listen = ".*:8444"', quoted("listen = .*?"))
        self.must(quoted("systemctl .*?"))

        pages, curl = quoted(r"https://\S+:8444"), "curl -fsS -b cookies -c cookies"
        self.assertIn("/sign-in/provider", self.must(f"{curl} -L {pages}"))
        address = self.must(f"{curl} -w '%{{redirect_url}}' {pages}/sign-in/provider")
        back = self.provider.authorize(address, account("olga", groups=["helpdesk"]))
        self.assertEqual(back.partition("?")[0], quoted(r"https://\S+/callback"))
        self.must(f"{curl} {shlex.quote(back)}")
        self.assertRegex(self.must(f"{curl} {pages}/users"), "(?s)olga.*hana")
