"""Settings, keys, templates, profiles and links as people save and paste them."""

import http.client
import json
import shlex
import shutil
import ssl
import tempfile
import urllib.parse
from pathlib import Path

from fixtures import Case, World, directory_source, profile_of, vpn_directory
from operators import Operator
from processes import JETON, must, run

BOM = b"\xef\xbb\xbf"
TEMPLATE = "openvpn/client-template.txt"
SAVED = {
    "a byte order mark": lambda text: BOM + text,
    "CRLF": lambda text: text.replace(b"\n", b"\r\n"),
    "CR": lambda text: text.replace(b"\n", b"\r"),
    "no last line end": lambda text: text.rstrip(),
}


def limited(command):
    """Runs a shell command with a gigabyte of memory."""
    return run(["sh", "-c", f"ulimit -v 1000000; {command}"])


class Files(Case):
    @classmethod
    def setUpClass(cls):
        cls.dir = Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "My VPN")
        cls.created = run([JETON, "init", "--demo", "--dir", cls.dir])
        cls.jeton = shlex.join(map(str, [JETON, "--config", cls.dir / "jeton.toml"]))
        (cls.signing,) = cls.dir.glob("keys/signing/profile-*.pem")

    def check(self, change, *names, command="config check"):
        """Runs a command while the files are changed."""
        before = {self.dir / name: (self.dir / name).read_bytes() for name in names}
        try:
            for path, text in before.items():
                path.write_bytes(change(text))
            return limited(f"{self.jeton} {command}")
        finally:
            for path, text in before.items():
                path.write_bytes(text)

    def assert_names(self, done, *words):
        self.assertEqual(done.returncode, 1, done)
        self.assertLess(len(done.stderr), 20_000)
        for word in words:
            self.assertIn(word, done.stderr)

    def test_every_file_may_have_a_byte_order_mark_and_any_line_end(self):
        keys = [path for end in ("pem", "key", "crt") for path in self.dir.glob(f"**/*.{end}")]
        keys = [path for path in keys if "ledger" not in path.parts and path.name != "crl.pem"]
        clean = self.check(bytes)
        for name, change in SAVED.items():
            with self.subTest(name):
                done = self.check(change, "jeton.toml", TEMPLATE, *keys)
                self.assertEqual((done.returncode, done.stdout), (0, clean.stdout), done.stderr)

    def test_another_encoding_is_named_with_its_remedy(self):
        for name in "jeton.toml", TEMPLATE, "tls/key.pem", "tls/cert.pem":
            with self.subTest(name):
                done = self.check(lambda text: text.decode().encode("utf-16"), name)
                self.assert_names(done, "UTF-16", "save it as UTF-8")
        done = self.check(lambda text: b"# B\xfcro\n" + text, "jeton.toml")
        self.assert_names(done, "line 1 is not UTF-8", "save it as UTF-8")
        self.assertEqual(self.check(lambda text: b"# B\xfcro\n" + text, TEMPLATE).returncode, 0)
        self.assert_names(self.check(lambda _: b"client\nremote b\xfcro\n", TEMPLATE), "line 2 is")
        self.assert_names(self.check(lambda _: b"{\\rtf1 client}", TEMPLATE), "plain text")
        der = self.check(lambda text: ssl.PEM_cert_to_DER_cert(text.decode()), "tls/cert.pem")
        self.assert_names(der, "DER")

    def test_a_typing_error_in_a_template_is_named_by_its_line(self):
        for line in [
            "remote 127.0.0.1:22194",
            "remote https://vpn.example.com",
            "remote vpn.example.com, 1194",
            "remote vpn.example.com udp",
            "remote\u00a0vpn.example.com",
            "remote \u201cvpn.example.com\u201d",
        ]:
            with self.subTest(line):
                text = f"client\ndev tun\n{line}\nremote-cert-tls server\n".encode()
                self.assert_names(self.check(lambda _, text=text: text, TEMPLATE), "line 3: ")

    def test_messages_name_the_cause(self):
        blanks = self.check(
            lambda text: text.replace(b"\n", b" \n"), self.signing, command="key list"
        )
        self.assert_names(blanks, "blanks")
        self.assertNotIn("key new", blanks.stderr)
        url = self.check(lambda _: b'public_url = "vpn.example.com"', "jeton.toml")
        self.assert_names(url, "with or without a path")
        curly = self.check(lambda _: "public_url = \u201chttps://a\u201d".encode(), "jeton.toml")
        self.assert_names(curly, "line 1", "curly quotes")
        self.assert_names(limited(f"{self.jeton} mint --user alice --expires 400d"), "366 days")
        self.assertIn(
            "1200m or 1200h\n", limited(f"{self.jeton} mint --user a --expires 1200").stderr
        )

    def test_each_input_has_a_limit(self):
        self.assert_names(
            self.check(lambda text: text + b"a " * 25_000, TEMPLATE), "must not exceed 254"
        )
        self.assert_names(self.check(lambda _: b"<connection>\n" * 10_000, TEMPLATE), "not closed")
        self.assert_names(self.check(lambda _: b"x\n" * 5_000, TEMPLATE), " more")
        self.assert_names(self.check(lambda _: b"a,b\n" * 20_000, "jeton.toml"), " more")
        for name in "jeton.toml", TEMPLATE, "tls/key.pem", "tls/cert.pem", self.signing:
            with self.subTest(name):
                self.assertRegex(
                    self.check(lambda _: b"#" * (2 << 20), name).stderr, "(larg|long)er than"
                )
        for command in [
            f"{shlex.quote(str(JETON))} --config /dev/zero config check",
            f"{self.jeton} mint --user alice --users /dev/zero",
            f"{self.jeton} inspect - </dev/zero",
            f"yes | {self.jeton} revoke -",
        ]:
            with self.subTest(command):
                self.assert_names(limited(command), "larger than the limit")

    def test_printed_commands_quote_their_paths(self):
        self.assertIn(
            f"--config '{self.dir}/jeton.toml'", self.created.stdout + self.created.stderr
        )
        self.signing.chmod(0o644)
        self.addCleanup(self.signing.chmod, 0o600)
        self.assert_names(limited(f"{self.jeton} key list"), f"chmod 600 '{self.signing}'")

    def test_a_passphrase_file_may_have_a_byte_order_mark(self):
        key, secret = self.dir / "encrypted.p8", self.dir / "passphrase"
        secret.touch(0o600)
        # OpenSSL takes the mark for a part of the passphrase.
        for written in b"secret\n", BOM + b"secret\n":
            secret.write_bytes(written)
            encrypt = ["-topk8", "-v2", "aes-256-cbc", "-iter", "1", "-passout", f"file:{secret}"]
            must(["openssl", "pkcs8", *encrypt, "-in", self.signing, "-out", key])
            secret.write_bytes(BOM + b"secret\r\n")
            options = shlex.join(["--key", str(key), "--passphrase-file", str(secret)])
            done = limited(f"{self.jeton} mint --user alice {options}")
            self.assertEqual(done.returncode, 0, done.stderr)


class Profiles(Case):
    def test_a_directory_as_windows_and_macos_leave_it(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        files = {"ca": "pki/ca.crt", "cert": "pki/issued/alice.crt", "key": "pki/private/alice.key"}
        text = profile_of(vpn_directory(), files).replace("</ca>", "</ca> ").encode()
        (root / "alice.ovpn").write_bytes(BOM + b"# B\xfcro\r\n" + text.replace(b"\n", b"\r\n"))
        (root / "._alice.ovpn").write_bytes(b"\x00\x05\x16\x07\xff")
        misnamed = "bob.OVPN", "carol.conf", "dave.ovpn.txt", "zoe\u0308.ovpn"
        for name in misnamed:
            (root / name).write_bytes(text)
        crl = Path(shutil.copy(vpn_directory() / "pki/crl.pem", root))
        crl.write_bytes(BOM + crl.read_bytes())
        with World(directory_source(root) + f'crl = "{crl}"\n') as world:
            done = world.jeton("config", "check")
            self.assertEqual(done.returncode, 0, done.stderr)
            for name in misnamed:
                self.assertIn(f"{name} is not used", done.stderr)
            self.assertIn("rename the file", world.jeton("mint", "--user", "zo\u00eb").stderr)
            world.serve()
            self.assertIn(b"\n</ca>\n<cert>\n", world.download(world.mint().token).body)
            must(
                [
                    "openssl",
                    "crl",
                    "-in",
                    vpn_directory() / "pki/crl.pem",
                    "-outform",
                    "DER",
                    "-out",
                    crl,
                ]
            )
            self.assertIn("DER", world.jeton("config", "check").stderr)


class Pasted(Case):
    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(World())
        cls.world.serve()

    def test_commands_find_the_link_in_a_mail(self):
        minted = self.world.mint()
        link, escaped = minted.share_url, urllib.parse.quote(minted.download_url, safe="")
        for text in [
            f"<{link}>",
            f'\ufeff"{link}".\r\n',
            link.removeprefix("https://") + "/",
            f"Hello,\n\n> {link[:70]}\n> {link[70:]}\n\nThanks\n",
            f"https://eur05.safelinks.protection.outlook.com/?url={escaped}&data=05%7C02",
        ]:
            with self.subTest(text):
                for arguments, options in ([text], {}), (["-"], {"input": text}):
                    shown = self.world.must("inspect", *arguments, "--format", "json", **options)
                    self.assertEqual(json.loads(shown)["id"], minted.id)
                self.assertIn(minted.id, self.world.must("revoke", "-", input=text))
        self.assertIn(minted.id, self.world.must("revoke", "-", input=f"\ufeff{minted.id}\r\n"))
        self.assertIn(minted.batch, self.world.must("revoke", "--batch", minted.batch.upper()))

    def test_a_link_that_lacks_its_end_is_called_cut_off(self):
        link = self.world.mint().share_url
        for missing in range(1, 41):
            self.assertIn("cut off", self.world.jeton("inspect", link[:-missing]).stderr, missing)

    def test_fetch_follows_no_link_inside_of_an_unknown_hosts(self):
        escaped = urllib.parse.quote(self.world.mint().share_url, safe="")
        done = self.world.jeton("fetch", f"{self.world.url}/?url={escaped}", cwd=self.world.dir)
        self.assert_failed(done, "only wraps")

    def test_the_api_names_an_encoding_and_a_name_that_may_be_mistyped(self):
        operator = Operator(self.world)

        def revoke(body):
            headers = {
                "Authorization": f"Bearer {operator.token}",
                "Content-Type": "application/json",
            }
            connection = http.client.HTTPConnection(operator.host)
            self.addCleanup(connection.close)
            connection.request("POST", "/api/v1/revocations", body, headers)
            return json.load(connection.getresponse())

        self.world.must("mint", "--user", "bob", "--record")
        mistyped = revoke(BOM + b'{"user": "Bob"}')
        self.assertEqual((mistyped["matched"], mistyped["did_you_mean"]), (False, "bob"))
        self.assertTrue(revoke(b'{"user": "bob"}')["matched"])
        self.assertIn("is UTF-16", revoke("{}".encode("utf-16"))["error"]["message"])
        self.assertIn("is not UTF-8", revoke(b'{"user": "j\xfcrgen"}')["error"]["message"])
