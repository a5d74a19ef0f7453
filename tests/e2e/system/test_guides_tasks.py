"""The pages on everyday tasks, keys and the CA do what they say, after the README's set-up."""

import json
import re
import shlex
import shutil
from pathlib import Path
from typing import Any

import console
import installers
import test_guides
import vpn
from mail_servers import MAILPIT
from processes import require, wait_until
from test_guides import BLOCK, commands, section
from tiers import long_story

# The page's mail server is a mailpit on the machine, which has no route to other hosts.
START_MAIL = """
echo 127.0.0.1 smtp.example.com >> /etc/hosts
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mail \
    -addext subjectAltName=DNS:smtp.example.com -addext basicConstraints=CA:FALSE \
    -keyout mail.key -out mail.crt
cat mail.crt >> /etc/ssl/certs/ca-certificates.crt
install -m 600 <(echo secret) /etc/jeton/mail-password
setsid ./mailpit --disable-version-check --smtp-disable-rdns --smtp-auth-accept-any \
    --smtp 127.0.0.1:587 --listen 127.0.0.1:8025 \
    --smtp-tls-cert mail.crt --smtp-tls-key mail.key >mail.log 2>&1 &
until curl -sf http://127.0.0.1:8025/readyz; do sleep 0.05; done
"""
MAIL_API = "http://127.0.0.1:8025/api/v1"
PKI = "/etc/openvpn/server/easy-rsa/pki"
SERVICES = "openvpn-server@server jeton jeton-enforce"


def server_with_mira(directory: Path) -> None:
    installers.angristan(directory).add("mira")
    (directory / "easy-rsa" / "easyrsa").symlink_to(installers.EASY_RSA / "easyrsa")


class Tasks(test_guides.Guide):
    installer = staticmethod(server_with_mira)
    set_up_by = ("../../README.md", "Install it")

    def run_quoted(self, page: str, heading: str | None = None, **words: str) -> str:
        """Runs the commands that the text of a section quotes, and returns their output."""
        quoted = re.findall(r"`((?:jeton|systemctl) [^`]+)`", section(page, heading))
        # A command that ends in a dash reads a pipe, which the text only describes.
        script = "\n".join(command for command in quoted if not command.endswith(" -"))
        self.assertTrue(script)
        for word, value in words.items():
            script = script.replace(word, value)
        return str(self.must(f"set -x\n{script}"))

    def devices(self, user: str) -> list[dict[str, Any]]:
        return list(json.loads(self.must(f"jeton device list --all --format json --user {user}")))

    def states(self, user: str) -> list[str]:
        return sorted(device["state"] for device in self.devices(user))

    def assert_connects(self, profile: str) -> None:
        self.file("/root/device.ovpn").write_text(profile)
        self.must(vpn.SOURCE + vpn.connects("device.ovpn"))

    def assert_is_refused(self, profile: str) -> None:
        self.file("/root/device.ovpn").write_text(profile)
        self.must(vpn.SOURCE + vpn.fails("device.ovpn", "TLS key negotiation", "--hand-window", 3))


class People(Tasks):
    def test_devices_are_listed_and_revoked_until_jeton_is_removed(self) -> None:
        phone = self.profile_of("alice")
        [lost] = self.devices("alice")
        laptop = self.profile_of("alice")
        self.follow("users.md", "See who has access")
        self.assertIn("mira", self.run_quoted("users.md", "See who has access"))
        self.assertIn("alice@example.com", self.must("jeton user show alice"))

        self.follow("revoke.md", "A lost device", **{"alice.4f3c2a10": lost["name"]})
        self.assertIn("new phone", self.must("jeton list"))
        [kept] = (device for device in self.devices("alice") if device["state"] == "valid")
        name = {"alice.91d07be4": kept["name"]}
        self.follow("revoke.md", "If you cannot tell the devices apart", **name)
        self.assertIn("work laptop", self.must("jeton device list"))
        self.assert_is_refused(phone)
        self.file("/root/alice.ovpn").write_text(laptop)
        self.follow("install.md", "Check that it works")
        self.follow("troubleshooting.md", "A profile does not connect")

        self.follow("users.md", "Set a last day")
        self.assertIn("2035", self.must("jeton user show carol"))
        self.follow("users.md", "Extend the contract")
        self.assertNotIn("2035", self.must("jeton user show carol"))

        for user in ("bob", "router-1"):
            self.profile_of(user)
        self.file("/root/staff.csv").write_text("user\nalice\ncarol\n")
        self.follow("import.md", "Sync with the staff list")
        states = [self.states(user) for user in ("bob", "router-1", "mira")]
        self.assertEqual(states, [["revoked"], ["valid"], ["valid"]])

        self.follow("uninstall.md", "Uninstall", **{"--undo": "--undo --yes"})
        self.assertEqual(self.machine.run("systemctl is-active jeton").stdout, "inactive\n")
        self.follow("uninstall.md", "Remove the package", **{"apt remove": "apt-get remove --yes"})
        self.assertFalse(self.file("/usr/bin/jeton").exists())
        self.assert_connects(laptop)


class RulesForOneUser(Tasks):
    def connect(self, profile: str) -> str:
        """Returns the log of a client that connects."""
        self.assert_connects(profile)
        return str(self.must("cat device.ovpn.log"))

    def is_reported(self) -> bool:
        return "name-rules-bypassed" in self.machine.run("jeton status").stdout

    def test_each_rule_reaches_a_new_device_and_one_that_the_user_already_has(self) -> None:
        self.must("jeton setup --yes --several-devices")
        old = self.profile_of("alice")
        [device] = self.devices("alice")
        # jeton asks the server for its clients whenever it lists devices.
        self.file("/root/old.ovpn").write_text(old)
        self.must("systemd-run --unit old openvpn --config /root/old.ovpn --ifconfig-noexec --route-noexec")
        wait_until("her connection", lambda: self.devices("alice")[0]["last_seen"])
        self.must("systemctl stop old")

        text = section("user-rules.md", "Rules for one user")
        suspension, address, route = re.findall(r"(?m)\| `([^`]+)` \|$", text)
        rules = self.file(re.findall(r"here `(/\S+)`", text)[0])
        rules.write_text(f"{address}\n{route}\n")
        rules.chmod(0o644)
        setting = re.findall(r"`(common_name = [^`]+)`", text)[0]
        self.must(f"sed -i 's/^common_name = .*/{setting}/' /etc/jeton/jeton.toml; systemctl reload jeton")
        wait_until("her device in the problem", lambda: device["name"] in self.machine.run("jeton status").stdout)
        new = self.profile_of("alice")
        self.assertNotIn(address.replace("-push", ""), self.connect(old))

        self.follow("user-rules.md", "Rules for one user", **{"alice.4f3c2a10": device["name"]})
        wait_until("the end of the problem", lambda: not self.is_reported())
        for profile in old, new:
            log = self.connect(profile)
            self.assertIn(address.replace("-push", ""), log)
            self.assertIn(route.split('"')[1], log)

        rules.write_text(f"{suspension}\n")
        for profile in old, new:
            self.file("/root/device.ovpn").write_text(profile)
            self.must(vpn.SOURCE + vpn.fails("device.ovpn", "AUTH_FAILED"))
        rules.write_text("")
        self.assert_connects(old)


class Mail(Tasks):
    def take_mails(self) -> dict[str, str]:
        """Empties the mail server, and returns the text for each local part of an address."""
        mails = {}
        for mail in json.loads(self.must(f"curl -sf {MAIL_API}/messages"))["messages"]:
            whole = json.loads(self.must(f"curl -sf {MAIL_API}/message/{mail['ID']}"))
            mails[mail["To"][0]["Address"].partition("@")[0]] = whole["Text"]
        self.must(f"curl -sf -X DELETE {MAIL_API}/messages")
        return mails

    def use_link_in(self, mail: str) -> None:
        [token] = re.findall(r"/t/([\w-]+)", mail)
        self.assertEqual(self.download(token), 200)

    def test_first_links_and_renewal_links_arrive(self) -> None:
        require(MAILPIT.exists(), "needs mailpit: make test-deps")
        shutil.copy(MAILPIT, self.file("/root"))
        self.must(START_MAIL)
        text = section("links.md", "Send links by email")
        settings, console = (block for _, _, block in BLOCK.findall(text))
        config = self.file("/etc/jeton/jeton.toml")
        lasting = f"{config.read_text()}\n{settings}"
        config.write_text(lasting.replace("certificate_days = 3650", "certificate_days = 20"))
        self.must("\n".join(["systemctl reload jeton", *commands(console)]))
        mails = self.take_mails()
        self.assertEqual(set(mails), {"you", "alice"})
        self.use_link_in(mails["alice"])
        config.write_text(lasting)
        self.must("systemctl reload jeton")

        self.follow("import.md", "Mint links from a table")
        self.follow("import.md", "Email the links")
        self.assertEqual(set(self.take_mails()), {"alice", "bob"})

        self.follow("users.md", "Renew profiles")
        self.use_link_in(self.take_mails()["alice"])
        self.assertEqual(self.states("alice"), ["replaced", "valid"])
        self.follow("unattended.md", "Renew profiles")
        self.must("systemctl start jeton-renew")
        self.assertEqual(self.take_mails(), {})

        [old] = self.devices("mira")
        self.follow("older-certificates.md", "Migrate existing users")
        self.use_link_in(self.take_mails()["mira"])
        name = {"mira.pki-1a2b3c4d": old["name"]}
        self.follow("older-certificates.md", "Revoke the older certificate", **name)
        self.assertEqual(self.states("mira"), ["revoked", "valid"])

        [template] = re.findall(r'(?m)^template = "(.*)"', lasting)
        self.must(f"cd /etc/jeton; sed -i 's/^remote [^ ]*/remote vpn.example.com/' {template}")
        wait_until("outdated profiles", lambda: "outdated" in self.states("alice"))
        self.follow("users.md", "After the server has changed")
        self.assertEqual(set(self.take_mails()), {"alice", "mira"})


class KeysAndCa(Tasks):
    def follow_laptop_page(self, heading: str) -> str:
        """Runs a section's commands for both machines here, and compares the output that it shows."""
        text, screen = section("laptop.md", heading), ""
        for step in console.steps_of_page(text):
            if not step.command.startswith(("ssh ", "scp ")):
                printed = self.must(f"export JETON_PASSPHRASE=secret; umask 077; {step.command} 2>&1")
                self.assertTrue(not step.output or step.shows(printed), (step, printed))
                screen += printed
        return screen

    def mint_on_a_laptop(self) -> None:
        key = self.follow_laptop_page("Create a key").split()[0]
        self.follow_laptop_page("Trust it on the server")
        used, revoked, lost = (self.follow_laptop_page("Mint a link").split("/t/")[1].strip() for _ in range(3))
        status, profile, _ = self.get(f"/rest/GetProfileViaToken?token={used}", "127.0.0.1")
        self.assertEqual(status, 200, profile)
        self.assert_connects(profile)

        self.file("/root/link.txt").write_text(revoked)
        self.follow_laptop_page("Revoke a link")
        self.assertEqual(self.download(revoked), 410)
        self.assertIn("alice", self.follow_laptop_page("Administer from a Linux laptop"))
        self.follow("keys.md", "Revoke the key", KEY_ID=key)
        wait_until("the reload", lambda: self.download(lost) == 404)
        self.assertEqual(self.states("alice"), ["revoked"])

    def test_a_key_is_rotated_and_the_ca_is_replaced(self) -> None:
        [key] = self.file("/etc/jeton/keys/signing").glob("profile-*.pem")
        self.mint_on_a_laptop()
        link = self.mint("--user", "alice")
        self.run_quoted("keys.md", "Replace a key", OLD=key.stem.removeprefix("profile-"))
        self.assertFalse(key.exists())
        self.assertEqual(self.download(link["token"]), 200)

        options = re.findall(r"(?m)\| `(--.*)` \|$", section("links.md", "Options"))
        self.assertGreater(len(options), 4)
        for option in options:
            words = shlex.split(option.replace("KIND", "user-locked"))
            expected = "Saved the profile" if "--save" in words else "/t/"
            self.assertIn(expected, self.must(shlex.join(["jeton", "mint", "--user", "bob", *words])))

        old = self.profile_of("alice")
        self.follow("older-certificates.md", "Install a CRL")
        self.assert_connects(old)
        self.follow("ca.md", "Replace the CA", **{"easyrsa revoke": "easyrsa --batch revoke"})
        self.must(r"sed -i '/^ca_\(cert\|key\)/s|ca/|ca2/|' /etc/jeton/jeton.toml")
        self.must("systemctl reload jeton; " + self.on_this_machine("jeton setup"))
        self.assert_is_refused(old)
        self.assert_connects(self.profile_of("alice"))


def without_chain(profile: str) -> str:
    """Returns what an app uses that sends only its own certificate."""
    return re.sub(r"(?s)<extra-certs>.*</extra-certs>\n", "", profile)


class NewRoot(Tasks):
    def verdict(self, user: str) -> str:
        done = self.machine.run(f"jeton user block {user} --format json")
        return str(re.findall(r'"verdict": ?"(\w+)', done.stdout)[0])

    def renewed(self, user: str) -> str:
        [token] = re.findall(r"/t/([\w-]+)", self.must(f"jeton device renew --all --user {user}"))
        status, profile, _ = self.get(f"/rest/GetProfileViaToken?token={token}", "127.0.0.1")
        self.assertEqual(status, 200, profile)
        return str(profile)

    def with_older_certificate(self, profile: str) -> str:
        """Returns the profile with the certificate that mira has had since before jeton."""
        for block, file in ("cert", "issued/mira.crt"), ("key", "private/mira.key"):
            pem = self.file(f"{PKI}/{file}").read_text()
            profile = re.sub(rf"(?s)<{block}>.*</{block}>", f"<{block}>\n{pem}</{block}>", profile)
        return without_chain(profile)

    @long_story
    def test_profiles_connect_and_verdicts_are_true_throughout_the_move(self) -> None:
        self.must("jeton device assign --as-named --yes")
        old, early, _ = map(self.profile_of, ("alice", "erin", "frank"))
        self.assertEqual(self.verdict("erin"), "out")
        self.assert_connects(without_chain(old))

        self.follow("ca.md", "Add the new root")
        self.must(r"sed -i '/^ca_\(cert\|key\)/s|ca/|ca2/|' /etc/jeton/jeton.toml")
        self.must("systemctl reload jeton")
        wait_until("the new CA", lambda: self.profile_of("carol").count("BEGIN CERTIFICATE") > 3)
        new, miras, lost = self.renewed("alice"), self.renewed("mira"), self.profile_of("bob")
        older = self.with_older_certificate(new)
        # No verdict is `out` while the server trusts the former CA, for which jeton signs no CRL.
        self.assertNotEqual(self.verdict("bob"), "out")
        self.assertEqual(self.verdict("frank"), "open")
        for profile in old, older, without_chain(new):
            self.assert_connects(profile)
        self.assert_is_refused(early)

        conf = self.file("/etc/openvpn/server/server.conf")
        name = re.findall(r"(?m)^verify-x509-name (\S+)", new)[0]
        text = re.sub(r"(?m)^cert .*", f"cert ca2/pki/issued/{name}.crt", conf.read_text())
        conf.write_text(re.sub(r"(?m)^key .*", f"key ca2/pki/private/{name}.key", text))
        self.follow("ca.md", "Retire the old root", **{"full server": f"full {name}"})
        for profile in without_chain(new), miras, self.profile_of("dave"):
            self.assert_connects(profile)
        self.assertEqual([self.verdict(user) for user in ("mira", "frank", "bob")], ["out"] * 3)
        self.assertEqual(self.states("mira"), ["revoked", "revoked"])
        for profile in older, lost:
            self.assert_is_refused(profile)
        self.file("/root/device.ovpn").write_text(old)
        self.must(vpn.SOURCE + vpn.fails("device.ovpn", "VERIFY ERROR"))
        self.assertNotIn("way-in-open", self.machine.run("jeton status").stdout)


class OtherCas(Tasks):
    set_up_by = ("other-installs.md", "Manual setup")

    def test_each_way_to_create_the_ca_gives_profiles_that_connect(self) -> None:
        def blocks(heading: str) -> list[list[str]]:
            text = section("ca.md", heading).replace("--parent PKI", f"--parent {PKI}")
            return [commands(block) for _, _, block in BLOCK.findall(text)]

        (request, *by_jeton), (*by_easy_rsa, install) = blocks(
            "If the root key is on another machine"
        )
        [under_the_pki] = blocks("Create the CA yourself")
        carry_request = "cp /etc/jeton/ca/ca.csr ."
        carry_answer = f"cp {PKI}/issued/jeton.crt {PKI}/ca.crt ."
        ways = {
            "under the PKI": [*under_the_pki, *blocks("Clients that send no chain")[0]],
            "signed by jeton": [request, carry_request, *by_jeton],
            "signed by easy-rsa": [request, carry_request, *by_easy_rsa, carry_answer, install],
            "a root": ["jeton ca new", *blocks("A separate root")[0]],
        }
        easy_rsa = f"export PATH=$PATH:{installers.EASY_RSA} EASYRSA_BATCH=1 EASYRSA_PKI={PKI}"
        for name, script in ways.items():
            with self.subTest(name):
                self.must(f"systemctl stop {SERVICES}; rm -r /etc/jeton/ca")
                self.must("\n".join([easy_rsa, *script, f"systemctl start {SERVICES}"]))
                self.assert_connects(self.profile_of("alice"))
