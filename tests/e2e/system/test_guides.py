"""docs/guide/: the commands and the files of each page do what the page says, on a machine of their
own with real services. The names, paths and ports are those of the page."""

import atexit
import csv
import functools
import html.parser
import json
import re
import shlex
import shutil
import sys
import tempfile
from pathlib import Path
from urllib.parse import unquote, urlsplit

import console
import installers
import vpn
from fixtures import Case
from machine import NAME, Machine
from processes import E2E, JETON, ROOT, must, run, wait_until
from tiers import long_story
from web import REST

GUIDES = ROOT / "docs" / "guide"
# The paragraph before a code block, its language and its text.
BLOCK = re.compile(r"(?ms)(?:^((?:[^\n]+\n)+)\n)?^```(\w+)\n(.*?)^```$")

ACME = {
    "listenAddress": "127.0.0.1:14000",
    "managementListenAddress": "127.0.0.1:15000",
    "certificate": "acme.crt",
    "privateKey": "acme.key",
    "httpPort": 80,
    "tlsPort": 443,
}
ACME_URL = "https://localhost:14000/dir"
START_ACME = """
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost \
    -addext subjectAltName=DNS:localhost -keyout acme.key -out acme.crt
trusted=/etc/ssl/certs/ca-certificates.crt
cat acme.crt >> $trusted
PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 setsid pebble -config acme.json >acme.log 2>&1 &
until curl -sf https://localhost:15000/roots/0 >> $trusted; do sleep 0.05; done
"""


def section(page, heading=None):
    """Returns the text below a heading, or that before the first one."""
    text = (GUIDES / page).read_text()
    if heading:
        text = text.partition(f"# {heading}\n")[2]
        assert text, f"{page} has no heading {heading}"
    return re.split("(?m)^##", text)[0]


def commands(block):
    """Returns the commands of a console block."""
    return [step.command for step in console.steps(block) if not step.host]


@functools.cache
def made_by(installer):
    """Returns a directory with the VPN server of an installer. Tests must not change it."""
    directory = Path(tempfile.mkdtemp(prefix="jeton-e2e-server-"))
    atexit.register(shutil.rmtree, directory)
    installer(directory)
    return directory


class Guide(Case):
    """A machine with the VPN server of an installer, on which the test does what a page says."""

    installer = staticmethod(installers.angristan)
    set_up_by = ("other-installs.md", "Manual setup")

    def setUp(self):
        self.machine = Machine(self)
        self.must, self.file = self.machine.must, self.machine.file
        server = made_by(self.installer)
        shutil.copytree(server, self.file("/etc/openvpn/server"), dirs_exist_ok=True)
        self.follow(*self.set_up_by)
        self.trust_certificate()

    def trust_certificate(self):
        self.must("cat /etc/jeton/tls/cert.pem >> /etc/ssl/certs/ca-certificates.crt")

    def follow(self, page, heading=None, **words):
        """Changes the files and runs the commands of a section, with real ids for its words."""
        text = section(page, heading)
        for word, value in words.items():
            text = text.replace(word, value)
        for before, language, block in BLOCK.findall(text):
            if language == "console":
                self.must("\n".join(["set -ex", *map(self.on_this_machine, commands(block))]))
            elif language == "csv":
                self.file("/root/" + re.search(r"`(\w+\.csv)`", before)[1]).write_text(block)
            elif language == "toml":
                said = " ".join(before.split())
                self.assertIn("eplace `[public]` in `/etc/jeton/jeton.toml` with:", said)
                self.replace_public(block)
            elif language != "text" or re.search(r"(?m)^# /", block):
                path = re.search(r"(?m)^# (/\S+)$", block)[1]
                with self.file(path).open("a" if "Add this to" in before else "w") as file:
                    file.write(block)

    @staticmethod
    def on_this_machine(command):
        """Other packages than that of jeton are installed already."""
        if command.startswith("apt install ./"):
            return command.replace("apt install", "apt-get install --yes --reinstall")
        if command == "jeton setup":
            # No public directory certifies this name, so none is asked.
            answers = f"--yes --restart-openvpn --public-url https://{NAME}"
            return f"systemctl start openvpn-server@server; {command} {answers}"
        return command.replace("apt install", "dpkg --listfiles >/dev/null")

    def replace_public(self, block):
        file = self.file("/etc/jeton/jeton.toml")
        text, count = re.subn(r"(?ms)^\[public\]\n.*?(?=^\[)", f"{block}\n", file.read_text())
        self.assertEqual(count, 1)
        file.write_text(text)

    def mint(self, *options):
        return json.loads(self.must(shlex.join(["jeton", "mint", "--format", "json", *options])))

    def get(self, path, client, *options):
        """Returns the status, the body and the address that the answer leads to."""
        write = "\n%{http_code} %{redirect_url}"
        command = ["curl", "-s", "--interface", client, "-w", write, *options]
        done = self.machine.run(shlex.join([*command, f"https://{NAME}{path}"]))
        body, _, last = done.stdout.rpartition("\n")
        status, _, location = last.partition(" ")
        return int(status), body, location

    def profile_of(self, user):
        """Returns the profile that a new link gives."""
        token = self.mint("--user", user)["token"]
        status, profile, _ = self.get(f"{REST}?token={token}", "127.0.0.1")
        self.assertEqual(status, 200, profile)
        return profile

    def download(self, token, client="127.0.0.1"):
        return self.get(f"{REST}?token={token}", client)[0]

    def start_acme(self):
        """Starts an authority that checks names as Let's Encrypt does."""
        self.file("/root/acme.json").write_text(json.dumps({"pebble": ACME}))
        self.must(START_ACME)
        options = f"server = {ACME_URL}\nagree-tos = true\nregister-unsafely-without-email = true\n"
        self.file("/etc/letsencrypt/cli.ini").write_text(options)


class Install(Guide):
    """Other tests have jeton beside angristan's server, to which test_issuing.py connects."""

    installer = staticmethod(installers.nyr)
    set_up_by = ("install.md",)

    def test_a_link_gives_a_connection_until_the_user_leaves(self):
        vpn.require_tunnel()
        self.must("systemctl start openvpn-server@server")
        used, unused = (self.mint("--user", "alice")["token"] for _ in "12")
        status, profile, _ = self.get(f"{REST}?token={used}", "127.0.0.1")
        self.assertEqual((status, self.download(used)), (200, 410))
        self.file("/root/alice.ovpn").write_text(profile)
        self.must(vpn.SOURCE + vpn.connects("alice.ovpn"))
        crl = self.file("/etc/openvpn/server/crl.pem")
        self.follow("revoke.md", "Someone leaves")
        self.assertEqual(self.download(unused), 410)
        # The file also changes when the node's first list arrives, which is empty.
        wait_until("a revoked certificate", lambda: "Revocation Date" in vpn.crl_text(crl))
        self.must(vpn.SOURCE + vpn.fails("alice.ovpn", "TLS key negotiation", "--hand-window", 3))
        self.file("/root/bob.ovpn").write_text(self.profile_of("bob"))
        self.must(vpn.SOURCE + vpn.connects("bob.ovpn"))
        self.must(vpn.SOURCE + vpn.fails("alice.ovpn", "TLS key negotiation", "--hand-window", 3))


class Readme(Guide):
    set_up_by = ("../../README.md", "Install it")

    def test_its_set_up_gives_profiles_by_links_and_tables(self):
        self.assertIn("<key>", self.profile_of("alice"))
        self.follow("links.md")
        self.follow("links.md", "See what became of a link")
        self.follow("import.md", "Mint links from a table")
        links = list(csv.DictReader(self.must("cat links.csv").splitlines()))
        self.assertEqual([link["email"] for link in links], ["alice@example.com", "bob@example.com"])
        self.assertEqual([self.download(links[1]["token"]) for _ in "12"], [200, 410])
        self.follow("import.md", "Print a sheet")
        self.assertIn("bob", self.must("cat links.html"))


class Proxies(Guide):
    def assert_passes_on(self, log):
        """Asserts that links work, that jeton knows their clients, and that no log has a token.
        The command `log` prints that of the proxy."""
        here, elsewhere = "127.0.0.5", "127.0.0.7"
        tokens = [self.mint("--user", "alice", "--network", f"{here}/32")["token"] for _ in "123"]
        self.assertEqual(self.download(tokens[0], elsewhere), 403)
        self.assertEqual(self.download(tokens[0], here), 200)
        share = f"/t/{tokens[1]}"
        self.assertEqual(self.get(share, here)[0], 200)
        status, _, location = self.get(share, here, "-X", "POST", "-H", "Origin: https://" + NAME)
        self.assertEqual(status, 303)
        path = location.removeprefix(f"https://{NAME}")
        self.assertEqual(self.get(path, here, "-e", f"https://{NAME}{share}")[0], 200)
        audit = self.must("tail -n 1 /var/log/jeton/audit.jsonl")
        self.assertEqual(json.loads(audit)["client"], here)
        # This link still works later.
        self.must("systemctl stop jeton")
        self.assertIn(self.get(f"{REST}?token={tokens[2]}", here, "-m", "1")[0], (0, 502, 503))
        self.must("systemctl start jeton")
        self.assertIn(here, self.must(log))
        patterns = shlex.join(word for token in tokens for word in ("-e", token))
        found = self.machine.run(f"(journalctl; cat $(find /var/log -name '*.log')) | grep -F {patterns}")
        self.assertEqual((found.returncode, found.stdout), (1, ""))

    def test_nginx(self):
        self.start_acme()
        self.follow("https.md", "jeton's settings")
        self.must("systemctl start nginx")
        self.follow("https.md", "nginx")
        self.assert_passes_on("cat /var/log/nginx/jeton.log")

    def test_caddy(self):
        self.start_acme()
        self.follow("https.md", "jeton's settings")
        acme = {"# For all logs": f"acme_ca {ACME_URL}\n\t# For all logs"}
        self.follow("https.md", "Caddy", **acme)
        wait_until("its certificate", lambda: self.get("/readyz", "127.0.0.1")[0] == 200)
        self.assert_passes_on("journalctl --unit caddy")

    def test_haproxy(self):
        before = self.file("/etc/haproxy/haproxy.cfg").read_text()
        self.follow("https.md", "HAProxy")
        self.assert_passes_on("journalctl --unit haproxy")
        self.must("jeton healthcheck")
        self.file("/etc/haproxy/haproxy.cfg").write_text(before)
        self.must("cat /etc/jeton/tls/*.pem > /etc/haproxy/vpn.example.com.pem")
        self.follow("https.md", "jeton's settings")
        self.must("journalctl --rotate --vacuum-time=1s")
        self.follow("https.md", "HAProxy with the certificate")
        self.assert_passes_on("journalctl --unit haproxy")


class Certificates(Guide):
    def assert_is_trusted(self):
        """Asserts that clients who trust only the authority accept the node."""
        self.must("curl -s https://localhost:15000/roots/0 > root.pem")
        ready = lambda: self.get("/readyz", "127.0.0.1", "--cacert", "root.pem")[0] == 200
        wait_until("the new certificate", ready)

    def test_certbot(self):
        self.start_acme()
        self.follow("https.md", "certbot")
        self.assert_is_trusted()
        self.must("certbot renew --force-renewal --no-random-sleep-on-renew")
        # The hook has the service reload, which lets its user read the new files.
        hash_of = "openssl x509 -noout -fingerprint"
        new = self.must(f"{hash_of} -in /etc/letsencrypt/live/{NAME}/cert.pem")
        served = f"openssl s_client -connect {NAME}:443 </dev/null 2>&1 | {hash_of}"
        wait_until("the renewed certificate", lambda: self.must(served) == new)
        self.follow("https.md", "Check your links")

    @long_story
    def test_acme_sh(self):
        self.start_acme()
        script = must(["chroot", E2E / ".clients", "sh", "-c", "cat $(dpkg -L acme.sh | grep bin/)"])
        self.file("/usr/bin/acme.sh").write_text(script)
        self.file("/usr/bin/acme.sh").chmod(0o755)
        self.follow("https.md", "acme.sh", letsencrypt=ACME_URL)
        self.assert_is_trusted()


class Operation(Guide):
    @long_story
    def test_a_lost_disk_is_restored(self):
        used, unused = (self.mint("--user", "alice") for _ in "12")
        self.assertEqual(self.download(used["token"]), 200)
        backup, _ = console.steps_of_page(section("backup.md"))
        file = self.must(backup.command).strip()
        self.must("systemctl disable --now jeton jeton-enforce")
        self.must("rm -r /etc/jeton /etc/openvpn /var/lib/jeton/*")
        self.follow("backup.md", "Restore", **{"vpn.tar.gz": f"{file} --yes"})
        self.assertEqual([self.download(one["token"]) for one in (used, unused)], [410, 410])
        self.assertIn(used["id"], self.must("jeton downloads"))
        serial = json.loads(self.must("jeton downloads --format json"))[0]["serial"]
        revoke = "jeton revoke --downloads --user alice"
        self.assert_failed(self.machine.run(revoke), "are not listed")
        self.must(f"jeton ledger acknowledge-loss; {revoke}")
        crl = "openssl storeutl -text -crls /etc/openvpn/server/crl.pem"
        wait_until("the new CRL", lambda: serial in self.must(crl))
        self.must("jeton status")

    def test_a_damaged_ledger_is_repaired(self):
        vpn.require_tunnel()
        self.must("systemctl start openvpn-server@server")
        used = self.mint("--user", "alice")
        self.assertEqual(self.download(used["token"]), 200)
        self.must("systemctl stop jeton")
        (segment,) = self.file("/var/lib/jeton/ledger/log").glob("0*")
        data = bytearray(segment.read_bytes())
        data[len(data.rstrip(b"\0"))] ^= 1
        segment.write_bytes(data)
        self.assertNotEqual(self.machine.run("systemctl start jeton").returncode, 0)
        status, repair = console.steps_of_page(section("recovery.md", "Repair a damaged ledger"))
        printed = self.machine.run(status.command).stderr
        self.assertTrue(status.shows(printed), printed)
        self.must(repair.command)
        self.assertEqual(self.download(used["token"]), 410)
        self.assertIn(used["id"], self.must("jeton downloads"))
        self.follow("../reference/metrics.md")
        self.follow("upgrade.md")


class Theft(Guide):
    def test_stolen_keys_are_replaced(self):
        stolen = self.mint("--user", "alice")["token"]
        operator = self.must("jeton admin-link --format header").strip()
        keys = sorted(self.file("/etc/jeton/keys/signing").glob("*.pem"))
        self.follow("keys.md", "If a key is stolen")
        for key in keys:
            self.follow("keys.md", "Revoke the key", KEY_ID=key.stem.partition("-")[2])
        self.assertEqual(self.download(stolen), 404)
        self.assertEqual(self.download(self.mint("--user", "alice")["token"]), 200)
        status = "curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:8444/api/v1/status -H "
        self.assertEqual(self.must(status + shlex.quote(operator)), "401")
        operator = self.must("jeton admin-link --format header").strip()
        self.assertEqual(self.must(status + shlex.quote(operator)), "200")


class Page(html.parser.HTMLParser):
    """The places and the links of a page."""

    def __init__(self, path):
        super().__init__()
        self.ids, self.links = set(), set()
        self.feed(path.read_text())

    def handle_starttag(self, _, attributes):
        attributes = dict(attributes)
        self.ids.add(attributes.get("id"))
        self.links |= {attributes.get("href"), attributes.get("src")} - {None, ""}


class Book(Case):
    def test_no_link_is_broken(self):
        directory = Path(tempfile.mkdtemp(prefix="jeton-e2e-book-"))
        self.addCleanup(shutil.rmtree, directory)
        mdbook = Path(sys.executable).parent / "mdbook"
        must([mdbook, "build", "--dest-dir", directory, ROOT / "docs"])
        pages = {path: Page(path) for path in directory.rglob("*.html")}
        broken = []
        for path, page in pages.items():
            # These two have links that are relative to others.
            for link in page.links if path.name not in ("404.html", "print.html") else ():
                to = urlsplit(link)
                target = (path.parent / unquote(to.path)).resolve() if to.path else path
                places = pages[target].ids | {""} if target in pages else {""}
                if not to.scheme and not (target.exists() and to.fragment in places):
                    broken.append(f"{path.name}: {link}")
        self.assertEqual(broken, [])
        self.assertGreater(len(pages), 10)


class Commands(Case):
    def test_the_readme_and_the_guide_begin_with_the_same_commands(self):
        sections = section("../../README.md", "Install it"), section("install.md")
        readme, guide = (commands(BLOCK.search(text)[3]) for text in sections)
        self.assertEqual(readme[: len(guide)], guide)
        self.assertTrue(guide)

    def test_every_command_in_the_documentation_exists(self):
        found = set()
        for page in [ROOT / "README.md", ROOT / "SECURITY.md", *(ROOT / "docs").rglob("*.md")]:
            text = re.sub(r"\$\(.*?\)", "VALUE", page.read_text())
            for step in console.steps_of_page(text):
                found |= set(re.split(r" 2?[|<>]|; | && ", step.command))
            # This page has texts that begin with the program's name.
            if page.name != "token.md":
                found |= set(re.findall(r"`(jeton [^`|]+)[`|]", text))
        found = {" ".join(one.split()).replace("jeton help ", "jeton ") for one in found}
        found = sorted(one for one in found if re.match("jeton [a-z]", one))
        self.assertGreater(len(found), 50)
        for command in found:
            # Values may be placeholders.
            error = run([JETON, *shlex.split(command)[1:], "--help"]).stderr
            self.assertNotRegex(error, "unexpected argument|unrecognized subcommand", command)
