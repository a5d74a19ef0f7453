"""From a table to a tunnel: the mails in mailpit, the German one at a phone's width, its page, the
button, and the real client. The screenshots of the mails are kept in screenshots/."""

import json
import struct
import zlib

import vpn
from fixtures import Case, World, vpn_directory
from mail_servers import Mailpit, configure, link_in
from operators import Operator, admin_token
from processes import E2E, ENVIRONMENT, run

PEOPLE = """user,email,language,name
alice,alice@example.com,de,Alice Müller
bob,bob@example.com,ar,Bob Haddad
bob,robert@example.com,,
"""
SHARE = '\n[share]\nname = "Example Ltd"\ncontact = "help@example.com"\nlogo = "logo.png"\n'


def logo():
    """Returns a PNG of dark stripes on nothing, which a dark background would swallow."""

    def chunk(data):
        return struct.pack(">I", len(data) - 4) + data + struct.pack(">I", zlib.crc32(data))

    row = b"\0" + (b"\x10\x20\x40\xff" * 16 + b"\0" * 32) * 5
    head = b"IHDR" + struct.pack(">IIBBBBB", 120, 48, 8, 6, 0, 0, 0)
    chunks = head, b"IDAT" + zlib.compress(row * 48), b"IEND"
    return b"\x89PNG\r\n\x1a\n" + b"".join(map(chunk, chunks))


class MailJourney(Case):
    def test_a_mailed_link_leads_to_a_tunnel(self):
        vpn.require_tunnel()
        world, server = self.enterContext(World().with_signing_key()), self.enterContext(Mailpit())
        (world.dir / "logo.png").write_bytes(logo())
        world.config.write_text(world.config.read_text() + SHARE)
        configure(world, server.port)
        world.serve("--log-level", "info")
        (world.dir / "people.csv").write_text(PEOPLE)
        world.must("mint", "--csv", world.dir / "people.csv", "--mail", "--expires", "7d")
        mailpit, profile = f"http://127.0.0.1:{server.http_port}", world.dir / "alice.ovpn"
        languages = [mail["Content-Language"] for mail in server.mails()]
        self.assertEqual(sorted(languages), ["ar", "de", "en"])
        screenshots = E2E / "screenshots"
        screenshots.mkdir(exist_ok=True)
        options = {
            "name": "mail",
            "screenshots": str(screenshots),
            "mails": {
                tag: f"{mailpit}/view/{id}.html"
                for tag, id in zip(languages, server.ids(), strict=True)
            },
            "mailpit": mailpit,
            "publicUrl": world.url,
            "profile": str(profile),
            "link": f"http://{Operator(world).host}/sign-in#{admin_token(world)}",
        }
        environment = {**ENVIRONMENT, "TMPDIR": str(world.dir)}
        script = E2E / "browser" / "mail.mjs"
        done = run(["node", script], input=json.dumps(options), env=environment, timeout=600)
        self.assertEqual(done.returncode, 0, f"{done.stdout}\n{done.stderr}")
        login = "--auth-user-pass", vpn_directory() / "alice.password"
        vpn.with_server(self, vpn_directory(), "both", vpn.connects(profile, *login))
        [of_page] = [mail for mail in server.mails() if mail["To"] == "b@example.com"]
        self.assertEqual(
            (of_page["Content-Language"], link_in(of_page)), ("ja", done.stdout.strip())
        )
