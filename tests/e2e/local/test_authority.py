"""Authorities that `jeton ca` creates under PKIs of the real easy-rsa, as openssl and openvpn
see them."""

import json
import re
import shutil
import tempfile
from pathlib import Path

import installers
import vpn
from clocks import shifted
from fixtures import Case, World
from processes import JETON, jeton, must, require_dynamic, run

PASSPHRASE = "correct horse"
KEYS = [{"KEY_SIZE": 2048}, {"ALGO": "ec", "CURVE": "secp384r1"}, {"ALGO": "ed", "CURVE": "ed25519"}]
LIMITS = "basicConstraints=CA:FALSE\nextendedKeyUsage=clientAuth\n"


class Directory(Case):
    """Tests in a directory of their own."""

    def setUp(self):
        self.dir = Path(tempfile.mkdtemp(prefix="jeton-e2e-authority-"))
        self.addCleanup(shutil.rmtree, self.dir)
        self.passphrase = self.secret("passphrase", PASSPHRASE)

    def secret(self, name, text):
        path = self.dir / name
        path.write_text(f"{text}\n")
        path.chmod(0o600)
        return path

    def pki(self, name="pki", has_passphrase=False, **variables):
        """Makes an easy-rsa PKI with an authority."""
        server = installers.Server(self.dir / name, **variables)
        if has_passphrase:
            words = ["--passin=env:PASSPHRASE", "--passout=env:PASSPHRASE", "build-ca"]
            server.easy_rsa(*words, PASSPHRASE=PASSPHRASE)
        else:
            server.easy_rsa("build-ca", "nopass")
        return server

    def ca(self, *words, **options):
        return jeton("ca", *words, cwd=self.dir, **options)

    def must(self, *words):
        done = self.ca(*words)
        self.assertEqual(done.returncode, 0, done)
        return done

    def verify(self, root, certificate, *options):
        """Returns what `openssl verify` says."""
        command = ["openssl", "verify", "-CAfile", root, *options, certificate]
        done = run(list(map(str, command)))
        return done.stdout + done.stderr

    def client(self, authority):
        """Issues a certificate for a client with openssl."""
        key, request, extensions = (self.dir / f"alice.{end}" for end in ("key", "csr", "ext"))
        command = "openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
        must([*command.split(), "-subj", "/CN=alice", "-keyout", key, "-out", request])
        extensions.write_text(LIMITS)
        command = ["openssl", "x509", "-req", "-in", request, "-CA", authority / "ca.crt"]
        command += ["-CAkey", authority / "ca.key", "-extfile", extensions, "-set_serial", "7"]
        certificate = self.dir / "alice.crt"
        certificate.write_text(must(command))
        return certificate

    def extensions(self, certificate):
        text = must(["openssl", "x509", "-in", certificate, "-noout", "-text"])
        return set(re.findall(r"X509v3 ([\w ]+):", text))


class Under(Directory):
    """Authorities under that of a PKI."""

    def test_openssl_accepts_it_and_its_clients_under_every_kind_of_authority(self):
        for number, variables in enumerate(KEYS):
            for has_passphrase in (False, True):
                with self.subTest(variables, has_passphrase=has_passphrase):
                    name = f"{number}-{has_passphrase}"
                    parent = self.pki(name, has_passphrase, **variables).pki
                    new = self.dir / f"new-{name}"
                    words = ["--passphrase-file", self.passphrase] if has_passphrase else []
                    self.must("new", "--parent", parent, "--dir", new, *words)
                    self.assertEqual((new / "ca.key").stat().st_mode & 0o777, 0o600)
                    self.assertIn(": OK", self.verify(parent / "ca.crt", new / "ca.crt"))
                    options = ["-untrusted", new / "ca.crt", "-purpose", "sslclient"]
                    client = self.client(new)
                    self.assertIn(": OK", self.verify(parent / "ca.crt", client, *options))

    def test_it_has_what_an_authority_of_easy_rsa_has(self):
        server = self.pki()
        self.must("new", "--parent", server.pki, "--dir", "new", "--name", "jeton CA vpn")
        theirs = self.dir / "theirs"
        other = installers.Server(theirs)
        other.easy_rsa("build-ca", "nopass", "subca")
        server.easy_rsa("import-req", other.pki / "reqs/ca.req", "theirs")
        server.easy_rsa("sign-req", "ca", "theirs")
        # jeton also limits its own to clients.
        expected = self.extensions(server.pki / "issued/theirs.crt") | {"Extended Key Usage"}
        self.assertEqual(self.extensions(self.dir / "new/ca.crt"), expected)
        shown = json.loads(self.must("show", "--dir", "new", "--format", "json").stdout)
        self.assertEqual((shown["name"], shown["key_matches"]), ("CN=jeton CA vpn", True))
        command = ["openssl", "x509", "-in", self.dir / "new/ca.crt", "-noout", "-fingerprint"]
        self.assertIn(shown["sha256"], must([*command, "-sha256"]))

    def test_its_key_can_have_another_passphrase(self):
        parent = self.pki(has_passphrase=True).pki
        own = self.secret("own", "battery staple")
        words = ["new", "--parent", parent, "--dir", "new", "--encrypt", "--passphrase-file", own]
        self.must(*words, "--parent-passphrase-file", self.passphrase)
        must(["openssl", "pkey", "-in", self.dir / "new/ca.key", "-passin", f"file:{own}", "-noout"])
        shown = self.must("show", "--dir", "new").stdout
        self.assertIn("is encrypted", shown)
        shown = self.must("show", "--dir", "new", "--passphrase-file", own).stdout
        self.assertIn("belongs to it", shown)

    def test_a_renewed_one_accepts_the_clients_of_the_old_one(self):
        parent = self.pki().pki
        self.must("new", "--parent", parent, "--dir", "new", "--days", "30")
        new, old = self.dir / "new", (self.dir / "new/ca.crt").read_text()
        serial = json.loads(self.must("show", "--dir", "new", "--format", "json").stdout)["serial"]
        client = self.client(new)
        self.must("renew", "--parent", parent, "--dir", "new", "--days", "300")
        self.assertEqual((new / f"ca-{serial}.crt").read_text(), old)
        options = ["-untrusted", new / "ca.crt", "-attime", str(int(client.stat().st_mtime) + 5)]
        self.assertIn(": OK", self.verify(parent / "ca.crt", client, *options))
        again = self.ca("renew", "--parent", parent, "--dir", "new", "--days", "30")
        self.assert_failed(again, "no later than the old one")
        other = self.pki("other").pki
        self.assert_failed(self.ca("renew", "--parent", other, "--dir", "new"), "by another CA")


class OnAnotherMachine(Directory):
    """The key of the authority above is elsewhere, and signs a request."""

    def test_jeton_signs(self):
        parent = self.pki(has_passphrase=True).pki
        self.must("new", "--request", "--dir", "new")
        words = ["sign", "new/ca.csr", "--parent", parent, "--passphrase-file", self.passphrase]
        (self.dir / "answer").write_text(self.must(*words).stdout)
        self.must("install", "answer", "--dir", "new")
        self.assertIn(": OK", self.verify(parent / "ca.crt", self.dir / "new/ca.crt"))
        self.must("new", "--request", "--dir", "other")
        refused = self.ca("install", "answer", "--dir", "other")
        self.assert_failed(refused, "other/ca.key", "does not belong")
        self.assertFalse((self.dir / "other/ca.crt").exists())

    def test_easy_rsa_signs_and_renews(self):
        server = self.pki()
        self.must("new", "--request", "--dir", "new")
        for name, days, more in (("one", 300, [server.pki / "ca.crt"]), ("two", 600, [])):
            server.easy_rsa("import-req", self.dir / "new/ca.csr", name)
            server.easy_rsa(f"--days={days}", "sign-req", "ca", name)
            answer = server.pki / f"issued/{name}.crt"
            if more:
                self.assert_failed(self.ca("install", answer, "--dir", "new"), "is missing")
            self.must("install", answer, *more, "--dir", "new")
            self.assertIn(": OK", self.verify(server.pki / "ca.crt", self.dir / "new/ca.crt"))
            self.must("renew", "--request", "--dir", "new")


class Refused(Directory):
    """Each error says what is wrong, and leaves nothing behind."""

    def test_what_is_no_parent_is_named(self):
        empty = self.dir / "empty"
        empty.mkdir()
        locked = self.pki("locked", has_passphrase=True).pki
        without = self.pki("without").pki
        (without / "private/ca.key").unlink()
        old = self.pki("old").pki
        wrong = self.secret("wrong", "incorrect horse")
        for parent, options, words in [
            (empty, [], ["is not the PKI", "ca.crt is missing"]),
            (without, [], ["private/ca.key is missing"]),
            (locked, [], ["no passphrase was given"]),
            (locked, ["--passphrase-file", wrong], ["the passphrase is wrong"]),
        ]:
            with self.subTest(words):
                done = self.ca("new", "--parent", parent, "--dir", "new", *options)
                self.assert_failed(done, *words)
        require_dynamic()
        later = [*shifted("+4000d"), JETON, "ca", "new", "--parent", old, "--dir", "new"]
        self.assert_failed(run(list(map(str, later)), cwd=self.dir), "ca.crt expired at")
        self.assertFalse((self.dir / "new").exists())

    def test_existing_files_stay(self):
        self.must("new", "--dir", "new")
        key = (self.dir / "new/ca.key").read_text()
        for words in (["new"], ["new", "--request"]):
            self.assert_failed(self.ca(*words, "--dir", "new"), "new/ca.key already exists")
        self.assertEqual((self.dir / "new/ca.key").read_text(), key)

    def test_a_root_is_valid_alone_and_renews_itself(self):
        self.must("new", "--dir", "new", "--days", "30")
        root = self.dir / "new/ca.crt"
        shutil.copy(root, self.dir / "old.crt")
        client = self.client(self.dir / "new")
        self.must("renew", "--dir", "new")
        for trusted in (root, self.dir / "old.crt"):
            self.assertIn(": OK", self.verify(trusted, client, "-purpose", "sslclient"))


class BesideAServer(Directory):
    """The most used installer, and an authority that `init --openvpn --issue` makes."""

    def test_the_server_refuses_its_clients_once_the_authority_is_revoked(self):
        vpn.require_tunnel()
        server = installers.angristan(self.dir)
        world = self.enterContext(World(init=["--openvpn", self.dir, "--issue"]))
        world.must("config", "check")
        world.serve()
        profile = self.dir / "alice.ovpn"
        profile.write_text(world.press(world.mint().token).body.decode())

        refused = vpn.fails(profile, "TLS key negotiation failed", "--hand-window", 5)
        # The server takes its clients before it has a list of the new authority.
        vpn.with_server(self, self.dir, "server", vpn.connects(profile))
        with (self.dir / "crl.pem").open("ab") as lists:
            lists.write(world.get("/crl.pem").body)
        vpn.with_server(self, self.dir, "server", vpn.connects(profile))
        # As in docs/guide/ca.md.
        shutil.copy(world.dir / "ca/ca.crt", server.pki / "issued/jeton.crt")
        server.revoke("jeton")
        vpn.with_server(self, self.dir, "server", refused)
