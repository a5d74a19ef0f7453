"""Years pass at a company. At each step, jeton's lists agree with what the real client can do."""

import json
import re
import unittest
import uuid
from pathlib import Path
from typing import Any

from clocks import LIBRARY, remove_shared_memory
from mail_servers import body, link_in
from mailbox_dir import Mailbox
from processes import ROOT, must, require_dynamic, wait_until
from sites import URL, Site, Word, each, said

CAN_CONNECT = {"valid", "expiring", "replaced"}


class Company:
    """A site after `jeton setup`, whose certificates last 825 days. mira and noor were there before."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.inside = site.inside
        self.profiles: dict[str, Path] = {}
        site.easy_rsa("--days=3650", "build-server-full", "lasting", "nopass")
        site.copy("issued/lasting.crt", "private/lasting.key")
        site.edit("cert ", "cert lasting.crt")
        site.edit("key ", "key lasting.key")
        site.add("status status.log 1")

        node = site.config.parent
        place: list[Word] = ["--dir", node, "--openvpn", site.vpn, "--public-url", URL]
        said(site.run(site.program, "setup", *place, "--no-acme", "--yes"), 0)
        site.config.write_text(re.sub(r"(?m)^certificate_days.*", "", site.config.read_text()))
        lasting = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 9000"
        name = "-subj /CN=127.0.0.1 -addext subjectAltName=IP:127.0.0.1"
        files = ["-keyout", node / "tls/key.pem", "-out", node / "tls/cert.pem"]
        must(["openssl", *f"{lasting} {name} -addext basicConstraints=CA:FALSE".split(), *files])
        self.mailbox = Mailbox(site.config)

        site.start_vpn()
        site.serve()
        self.profiles = {device["name"]: site.by_hand(device["user"]) for device in self.devices()}

    def boot_on_day(self, day: int) -> None:
        site = self.site
        site.node.stop()
        boot = site.write(site.dir / f"boot-{day}", f"{uuid.uuid4()}\n")
        said(site.run("mount", "--bind", boot, "/proc/sys/kernel/random/boot_id"), 0)
        clock = [f"LD_PRELOAD={LIBRARY}", f"FAKETIME=+{day}d", "FAKETIME_DONT_FAKE_MONOTONIC=1"]
        site.inside = [*self.inside, "env", *clock]
        site.start_vpn()
        site.serve()

    def must(self, *words: Word) -> str:
        done = self.site.jeton(*words)
        said(done, 0)
        return done.stdout

    def devices(self, *options: Word) -> list[dict[str, Any]]:
        return list(json.loads(self.must("device", "list", "--all", "--format", "json", *options)))

    def fetch(self, share_link: str) -> str:
        """Downloads a profile, and returns the name of the new device."""
        token = share_link.strip().rpartition("/")[2]
        path = self.site.dir / f"{next(self.site.numbers)}.ovpn"
        assert self.site.get(f"{URL}/t/{token}", to=path) == 200
        assert "the profile is valid until <time" in path.read_text()
        assert self.site.get(f"{URL}/rest/GetProfileViaToken?token={token}", to=path) == 200

        [device] = [device for device in self.devices() if device["name"] not in self.profiles]
        head = path.read_text().splitlines()[1]
        assert head == f"# valid until {device['expires_at']}", (head, device)
        self.profiles[device["name"]] = path
        return str(device["name"])

    def invite(self, user: str, *options: Word) -> str:
        return self.fetch(self.must("mint", "--user", user, "--format", "share", *options))

    def read_mail(self, words: str, *users: str) -> list[str]:
        """Exactly these users have a mail with these words. Each follows its link."""
        mails = self.mailbox.take()
        assert sorted(mails) == sorted(users), list(mails)
        assert all(words in body(mail) for mail in mails.values()), [*map(body, mails.values())]
        return [self.fetch(link_in(mails[user])) for user in users]

    def run_timer(self, code: int = 0) -> str:
        unit = (ROOT / "packaging/system/jeton-renew.service").read_text()
        [command] = re.findall(r"(?m)^ExecStart=/usr/bin/jeton (.*)", unit)
        output = said(self.site.jeton(*command.split()), code)
        assert URL not in output, "the journal has a link"
        return output

    def expect(self, state: str, *names: str) -> None:
        """The devices are listed in this state, and the client agrees."""
        listed = {device["name"]: device["state"] for device in self.devices()}
        for name in names:
            assert listed[name] == state, (name, listed)
            works = state in CAN_CONNECT
            assert self.site.connects(self.profiles[name], wait_s=20 if works else 2) == works, name

    def work(self, *names: str) -> None:
        """Keeps each device connected until jeton has seen it."""
        tunnels = [self.site.dial(self.profiles[name]) for name in names]

        def are_seen() -> bool:
            users = json.loads(self.must("user", "list", "--format", "json"))
            connected = {user["user"] for user in users if user["connected"]}
            return connected >= {name.partition(".")[0] for name in names}

        wait_until("the connections", are_seen)
        for tunnel in tunnels:
            tunnel.client.kill()


def first_months(company: Company) -> list[str]:
    """Returns the devices of alice, bob, dora and mira."""
    site = company.site
    old_mira, noor = sorted(company.profiles)
    company.expect("valid", old_mira, noor)

    rows = "".join(f"{user},{user}@example.com,laptop\n" for user in ("alice", "bob", "dora"))
    table = site.write(site.dir / "people.csv", f"user,email,note\n{rows}")
    company.must("mint", "--csv", table, "--mail", "--network", "127.0.0.0/8")
    staff = company.read_mail("has prepared", "alice", "bob", "dora")
    phone = company.invite("alice", "--note", "phone")
    contractor = company.invite("carl", "--access-until", "90d")
    company.expect("valid", *staff, phone, contractor)

    company.must("user", "set", "mira", "--email", "mira@example.com")
    output = said(site.jeton("device", "renew", "--from-pki", "--mail"), 0)
    assert f"no email address: {noor}" in output, output
    staff += company.read_mail("phased out", "mira")
    company.expect("replaced", old_mira)

    company.boot_on_day(80)
    [lost] = [device["name"] for device in company.devices() if device["label"] == "phone"]
    company.must("device", "revoke", lost)
    company.expect("revoked", phone)
    company.expect("valid", *staff)
    assert "carl" not in company.run_timer()

    company.boot_on_day(100)
    company.expect("expired", contractor)
    # For an hour after a leap, jeton doubts its clock, and refuses with 503.
    assert site.get(site.mint("carl")) == 503
    assert "carl is past the last day" in said(site.jeton("mint", "--user", "carl"), 1)
    return staff


def three_years(site: Site) -> None:
    company = Company(site)
    staff = first_months(company)

    must(["openvpn", "--genkey", "secret", site.vpn / "tc.key"])
    company.boot_on_day(200)
    company.expect("outdated", staff[0])
    company.must("device", "renew", "--outdated", "--include-idle", "--mail")
    alice, bob, dora, mira = company.read_mail("have changed", "alice", "bob", "dora", "mira")
    company.expect("valid", alice, bob, dora, mira)

    # dora has stopped connecting, and bob's first mail bounces.
    company.boot_on_day(1000)
    company.work(alice, bob, mira)
    company.expect("expiring", alice)
    company.must("user", "set", "bob", "--email", "unknown@example.com")
    assert f"may have left: {dora}" in company.run_timer(1)
    company.must("user", "set", "bob", "--email", "bob@example.com")
    company.run_timer()
    new_alice, new_bob, new_mira = company.read_mail("expires on", "alice", "bob", "mira")
    company.run_timer()
    assert not company.mailbox.take()
    company.expect("replaced", alice)

    company.boot_on_day(1095)
    company.expect("expired", alice, dora)
    company.expect("valid", new_alice, new_bob, new_mira)
    short = site.write(site.dir / "short.csv", "user\nalice\n")
    assert "fewer than half" in said(site.jeton("user", "sync", short, "--yes"), 1)
    table = site.write(site.dir / "staff.csv", "user,enabled\nalice,true\nMira,true\nbob,false\n")
    assert re.findall(r"  block (\w+)", company.must("user", "sync", table)) == ["bob", "carl", "dora"]
    said(site.jeton("user", "sync", table, "--at-most", 2, "--yes"), 1)
    company.expect("valid", new_bob)
    company.must("user", "sync", table, "--yes")
    company.expect("revoked", new_bob)
    company.expect("valid", new_alice, new_mira)
    assert json.loads(company.must("user", "sync", table, "--yes", "--format", "json"))["block"] == []


def renewal_by_hand(site: Site) -> None:
    company = Company(site)
    company.must("user", "allow-autologin", "router")
    company.invite("router", "--profile-type", "autologin", "--network", "127.0.0.0/8")
    company.invite("alice")
    company.invite("alice")

    company.boot_on_day(805)
    renew = "device", "renew", "--user", "router", "--include-idle", "--format", "json"
    link = json.loads(company.must(*renew))
    assert (link["profile_type"], link["network"], link["uses"]) == ("autologin", "127.0.0.0/8", 1)
    assert company.must(*renew) == ""
    company.fetch(link["share_url"])
    company.invite("alice")

    company.boot_on_day(813)
    assert company.must(*renew) == ""
    due = company.must("downloads", "--expiring", "21d", "--by-user", "--format", "csv")
    assert due.splitlines()[1:] == ["alice,user-locked,1"], due


class Years(unittest.TestCase):
    def test_the_lists_agree_with_the_client_and_no_device_is_renewed_twice(self) -> None:
        require_dynamic()
        self.addCleanup(remove_shared_memory)
        each(self, {"three years": three_years, "renewal by hand": renewal_by_hand})
