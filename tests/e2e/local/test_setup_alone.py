"""`jeton setup` without systemd: its questions, its block in the server, and runs that are killed."""

import json
import os
import re
import shutil
import socket
import subprocess
import tempfile
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import installers
from fixtures import Case
from processes import ENVIRONMENT, JETON, free_port, must, run, wait_until
from terminal import converse, rows
from tiers import long_story


def state(directory):
    """Returns the content and the time of each file."""
    files = (file for file in directory.rglob("*") if file.is_file())
    return {file: (file.read_bytes(), file.stat().st_mtime_ns) for file in files}


class Place:
    """A copy of a VPN server, and a directory for the node."""

    def __init__(self, case, installed, without=None):
        self.dir = Path(tempfile.mkdtemp(prefix="jeton-e2e-"))
        case.addCleanup(shutil.rmtree, self.dir)
        self.server, self.node = self.dir / "server", self.dir / "node"
        shutil.copytree(installed, self.server)
        self.conf, self.config = self.server / "server.conf", self.node / "jeton.toml"
        if without:
            self.conf.write_text(re.sub(f"(?m)^{without}.*\n", "", self.conf.read_text()))
        self.url = f"https://localhost:{free_port()}"
        self.command = [JETON, "setup", "--dir", self.node, "--openvpn", self.server]

    def setup(self, *options):
        return run([*self.command, "--public-url", self.url, *options])

    def last_line(self):
        """Returns the end of the screen after a run that has worked."""
        return f"jeton admin-link --config {self.config}\r\n"

    def jeton(self, *words):
        return run([JETON, *words, "--config", self.config])


class Setup(Case):
    @classmethod
    def setUpClass(cls):
        cls.installed = Path(tempfile.mkdtemp(prefix="jeton-e2e-server-"))
        cls.addClassCleanup(shutil.rmtree, cls.installed)
        installers.angristan(cls.installed, address="vpn.example.com").add("alice")

    def test_a_first_run_gives_the_service_a_minting_key_of_its_own(self):
        place = Place(self, self.installed)
        done = place.setup("--yes")
        self.assertRegex(done.stdout, "- let jeton read these secrets: .*\n.*a minting key for the admin pages")
        self.assertNotIn("00000000", done.stdout)
        settings = tomllib.loads(place.config.read_text())
        self.assertEqual(settings["profiles"]["certificate_days"], 3650)

        key = place.node / settings["admin"]["signing_key"]
        key_id = key.stem.removeprefix("profile-")
        self.assertEqual(key.stat().st_mode & 0o777, 0o600)
        self.assertTrue((place.node / "keys/trusted/profile" / f"{key_id}.pem").exists())
        minted = place.jeton("mint", "--user", "bob", "--format", "json")
        self.assertNotEqual(json.loads(minted.stdout)["key_id"], key_id)
        self.assertIn("remove `admin.signing_key`", place.setup("--yes", "--no-minting").stdout)

    def test_adds_no_minting_key_if_declined_or_without_a_ca_or_in_a_later_run(self):
        declined = Place(self, self.installed)
        without_ca = Place(self, self.installed)
        for key in without_ca.server.rglob("ca.key"):
            key.unlink()
        for place, options in ((declined, ["--no-minting"]), (declined, []), (without_ca, [])):
            done = place.setup("--yes", *options)
            self.assertEqual(done.returncode, 0, done)
            self.assertNotIn("minting key", done.stdout)
            self.assertNotIn("signing_key", tomllib.loads(place.config.read_text())["admin"])
            self.assertEqual(len(list(place.node.glob("keys/*/profile-*"))), 1)

    def test_changes_nothing_without_consent(self):
        place = Place(self, self.installed)
        before = state(place.dir)
        shown = run([*place.command, "--dry-run"])
        self.assertEqual(shown.returncode, 0, shown)
        self.assertIn("Links begin with https://vpn.example.com;", shown.stderr)
        self.assertIn("certifies only public hosts", shown.stderr)
        self.assertRegex(shown.stdout, r"(?s)- create .*jeton.toml.*management \S+ unix")
        refused = place.setup()
        self.assert_failed(refused, "no terminal")
        self.assertIn("--yes", refused.stderr)
        self.assert_failed(place.setup("--yes", "--acme-directory", "http://127.0.0.1/"), "a URL")
        with place.conf.open("a"):
            self.assert_failed(place.setup("--yes"), "is writing")
        (place.server / "client-template.txt").rename(place.dir / "aside")
        self.assertIn("hint: name it: --public-url", run([*place.command, "--yes"]).stderr)
        (place.dir / "aside").rename(place.server / "client-template.txt")
        self.assertEqual(state(place.dir), before)

    def test_a_second_run_changes_no_file_and_undo_leaves_only_the_list(self):
        place = Place(self, self.installed, without="crl-verify")
        original = place.conf.read_text()
        done = place.setup("--yes")
        self.assertEqual(done.returncode, 0, done)
        self.assertIn(f"jeton serve --config {place.config}", done.stderr)
        self.assertIn(f"jeton mint --config {place.config} --user alice --qr", done.stdout)
        self.assertTrue(place.conf.read_text().endswith(original))
        self.assertEqual((place.server / "server.conf.before-jeton").read_text(), original)
        self.assertEqual((place.server / "server.conf.before-jeton").stat().st_mode & 0o777, 0o600)
        self.assertEqual((place.server / "jeton-sockets").stat().st_mode & 0o777, 0o700)
        self.assertIn("BEGIN X509 CRL", (place.server / "jeton-crl.pem").read_text())
        self.assertIn("self-signed", place.jeton("mint", "--user", "bob").stderr)

        before = state(place.dir)
        self.assertIn("Nothing needs to change.", place.setup().stdout)
        self.assertEqual(state(place.dir), before)

        self.assertEqual(place.setup("--undo", "--yes").returncode, 0)
        added = place.conf.read_text().removesuffix(original)
        self.assertEqual(re.sub("(?m)^#.*\n", "", added), f"crl-verify {place.server}/jeton-crl.pem\n")

    def test_passes_over_no_option_of_a_later_run_in_silence(self):
        place = Place(self, self.installed)
        first = "--acme-directory", "https://127.0.0.1:9/typo"
        self.assertEqual(place.setup("--yes", *first).returncode, 0)
        before = state(place.dir)
        self.assertIn("Nothing needs to change.", place.setup(*first).stdout)
        for options, step in (
            (["--acme-directory", "https://127.0.0.1:9/dir"], "set `acme.directory`"),
            (["--acme-contact", "it@example.com"], 'set `acme.contact` to "it@example.com"'),
            (["--no-acme"], "stop using and renewing"),
        ):
            done = place.setup(*options)
            self.assert_failed(done, "no terminal")
            self.assertIn(step, done.stdout)
        self.assert_failed(run([*place.command, "--public-url", "https://other.example"]), "no terminal")
        self.assert_failed(place.setup("--yes", "--template", place.conf), "not a client configuration")
        self.assert_failed(place.setup("--yes", "--openvpn", place.dir / "other.conf"), "other.conf")
        self.assertEqual(state(place.dir), before)

    @long_story
    def test_ends_in_the_same_state_wherever_it_is_killed(self):
        def result(place):
            def general(text):
                text = text.replace(str(place.dir), "").replace(place.url.rpartition(":")[2], "")
                return re.sub("[0-9a-f]{8}", "ID", text)

            names = sorted(general(str(file)) for file in place.dir.rglob("*"))
            return names, general(place.conf.read_text()), general(place.config.read_text())

        def killed_at(call, number):
            place = Place(self, self.installed, without="crl-verify")
            kill = ["strace", "-o", os.devnull, "-e", f"inject={call}:signal=KILL:when={number}"]
            first = run([*kill, *place.command, "--public-url", place.url, "--yes"])
            second = place.setup("--yes")
            self.assertEqual(second.returncode, 0, (call, number, second))
            return first.returncode != 0, result(place)

        def all_of(call, step):
            ends = [killed_at(call, 1)]
            while ends[-1][0]:
                ends.append(killed_at(call, 1 + step * len(ends)))
            return [end for _, end in ends]

        with ThreadPoolExecutor(3) as pool:
            kinds = list(pool.map(all_of, ("/^rename", "/^link", "fsync"), (1, 1, 9)))
        self.assertEqual([len(ends) > 1 for ends in kinds], [True] * 3)
        for end in (end for ends in kinds for end in ends):
            self.assertEqual(end, kinds[0][-1])

    def test_a_terminal_answers_its_questions_on_one_screen(self):
        place = Place(self, self.installed)
        dialogue = (
            ("links [https://vpn.example.com]: ", "https://two words\n"),
            ("links [https://vpn.example.com]: ", "n\n"),
            ("links [https://vpn.example.com]: ", "vpn\n"),
            ("links [https://vpn.example.com]: ", f"{place.url.removeprefix('https://')}\n"),
            ("in emails [localhost]: ", "Example Ltd\n"),
            ("Go ahead? [Y/n] ", "Y\n"),
            (place.last_line(), ""),
        )
        code, screen = converse(place.command, ENVIRONMENT, dialogue)
        self.assertEqual(code, 0, screen)
        self.assertIn(f'public_url = "{place.url}"', place.config.read_text())
        self.assertIn('common_name = "per-download"', place.config.read_text())
        self.assertEqual(tomllib.loads(place.config.read_text())["share"], {"name": "Example Ltd"})
        self.assertLessEqual(rows(screen[screen.rindex("Public URL") : screen.index("Go ahead")]), 20, screen)
        self.assertEqual(screen.count("\n- "), 6, screen)
        for named in "pki/private/ca.key", "tls-crypt-v2.key", "server.conf", "crl.pem":
            self.assertIn(named, screen)

    def test_y_accepts_a_proposal_and_a_later_run_corrects_the_address(self):
        place = Place(self, self.installed)
        questions = "links [https://vpn.example.com]: ", "emails [vpn.example.com]: ", "[Y/n] "
        dialogue = [*((question, "y\n") for question in questions), (place.last_line(), "")]
        code, screen = converse(place.command, ENVIRONMENT, dialogue)
        settings = tomllib.loads(place.config.read_text())
        self.assertEqual((code, settings["public_url"]), (0, "https://vpn.example.com"), screen)
        self.assertNotIn("share", settings)

        done = place.setup("--yes")
        self.assertIn(f"from https://vpn.example.com to {place.url}", done.stdout, done)
        self.assertIn("New profiles connect to vpn.example.com", done.stderr)
        self.assertIn("Nothing needs to change.", place.setup().stdout)
        self.assertEqual(place.jeton("config", "check").returncode, 0)
        self.assertIn(f"{place.url}/t/", place.jeton("mint", "--user", "bob").stdout)

    def test_only_an_option_lets_yes_allow_several_devices(self):
        for options, name in ([], "user"), (["--one-device"], "user"), (["--several-devices"], "per-download"):
            place = Place(self, self.installed)
            done = place.setup("--yes", *options)
            self.assertEqual("--several-devices" in done.stderr, not options, done)
            self.assertEqual(tomllib.loads(place.config.read_text())["profiles"]["common_name"], name)
        self.assertIn("only one of them is connected", place.setup("--yes", "--one-device").stdout)

    def test_says_why_it_cannot_revoke_in_the_pki(self):
        place = Place(self, self.installed)
        (place.server / "easy-rsa/pki/index.txt").chmod(0o666)
        done = place.setup("--yes")
        self.assertRegex(done.stderr, "will not revoke certificates in your PKI: other users can write")
        self.assertNotIn("revoke_in_pki", tomllib.loads(place.config.read_text())["openvpn"])

    def test_asks_for_the_passphrase_of_a_ca_key_with_any_name(self):
        place = Place(self, self.installed)
        key = place.dir / "signer.pem"
        must(["openssl", "pkey", "-in", place.server / "ca.key", "-aes256", "-passout", "pass:sesame", "-out", key])
        for plain in place.server.rglob("ca.key"):
            plain.unlink()
        before = state(place.dir)
        self.assertIn("--passphrase-file", place.setup("--yes", "--ca-key", key).stderr)
        self.assertEqual(state(place.dir), before)

        command = ["setsid", "--ctty", *place.command, "--public-url", place.url, "--yes", "--ca-key", key]
        code, screen = converse(command, ENVIRONMENT, ((f"{key}: ", "sesame\n"), (place.last_line(), "")))
        self.assertEqual(code, 0, screen)
        self.assertIn('source = "issue"', place.config.read_text())

    def test_checks_the_template_before_it_changes_anything(self):
        place = Place(self, self.installed)
        original = place.conf.read_text()
        script = "script-security 2\nup /etc/openvpn/update-resolv-conf\n"
        template = place.server / "client-template.txt"
        template.write_text(template.read_text() + script)
        self.assertEqual(place.setup("--yes").returncode, 0)
        self.assertEqual(place.jeton("config", "check").returncode, 0)

        place.conf.write_text(original)
        copy = place.node / "client-template.txt"
        copy.write_text(copy.read_text() + script)
        self.assert_failed(place.setup("--yes"), "client-template.txt")
        self.assertEqual(place.conf.read_text(), original)

    def test_goes_behind_a_web_server_that_has_the_port(self):
        place = Place(self, self.installed)
        port = int(place.url.rpartition(":")[2])
        with socket.create_server(("127.0.0.1", port)):
            done = place.setup("--yes")
        self.assertEqual(done.returncode, 0, done)
        self.assertRegex(done.stderr, rf"Let python\S* pass {place.url} on to http://127.0.0.1:80\d\d")
        self.assertIn("plain_http = true", place.config.read_text())

        # The port is free now, but the proxy may only be restarting.
        freed = place.setup("--yes")
        self.assertIn(f"nothing listens on TCP port {port}", freed.stderr)
        self.assertIn("--yes --no-proxy", freed.stderr)
        self.assertIn(f"listen on 127.0.0.1:{port}", place.setup("--yes", "--no-proxy").stdout)
        self.assertIn("Nothing needs to change.", place.setup().stdout)

    def test_without_the_authoritys_key_it_adds_a_gate_and_undo_names_its_users(self):
        place = Place(self, self.installed)
        for key in place.server.rglob("ca.key"):
            key.unlink()
        self.assertEqual(place.setup("--yes").returncode, 0)
        script = place.server / "jeton-gate.sh"
        self.assertIn(f"script-security 2\ntls-crypt-v2-verify {script}\n", place.conf.read_text())
        # It asks the gate, which knows of no client here. Without the program, it admits all.
        self.assertEqual(run([script]).returncode, 1)
        must(["sh", "-c", script.read_text().replace(str(JETON), "/gone/jeton")])

        text = place.config.read_text().replace("127.0.0.1:8444", f"127.0.0.1:{free_port()}")
        place.config.write_text(re.sub("(?m)^rules = .*", 'rules = "gate.rules"', text))
        # The script stands for the default file, which all nodes of this machine share.
        rules = place.node / "gate.rules"
        direct = f'"{JETON} gate --rules {rules}"'
        place.conf.write_text(place.conf.read_text().replace(str(script), direct))
        serve = [JETON, "serve", "--config", place.config]
        node = subprocess.Popen(serve, env=ENVIRONMENT, stderr=subprocess.DEVNULL)
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        wait_until("the node", lambda: place.jeton("healthcheck").returncode == 0)
        minted = place.jeton("mint", "--user", "alice", "--format", "share")
        self.assertEqual(minted.returncode, 0, minted)
        token = minted.stdout.strip().rpartition("/")[2]
        must(["curl", "-fsk", f"{place.url}/rest/GetProfileViaToken?token={token}"])
        place.jeton("revoke", "--downloads", "--wait", "0", token)
        wait_until("the rule", lambda: rules.exists() and rules.read_text().count("\n") > 2)
        said = place.setup("--undo", "--dry-run").stderr
        self.assertIn("revoke the certificates of alice with the CA", said)
        self.assertNotIn("easyrsa", said)
