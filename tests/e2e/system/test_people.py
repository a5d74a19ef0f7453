"""The lists of users and devices agree with a real server, its PKI and real clients."""

import json
import shutil
import signal
import unittest
from typing import Any

import sites
from clocks import LIBRARY
from processes import must, require_dynamic, wait_until
from sites import Site, said

Row = dict[str, Any]


def ask(site: Site, *words: str) -> Any:
    done = site.jeton(*words, "--format", "json")
    said(done, 0)
    return json.loads(done.stdout)


def users(site: Site, *options: str) -> dict[str, Row]:
    return {row["user"]: row for row in ask(site, "user", "list", *options)}


def devices(site: Site, *options: str) -> list[tuple[str, str, str]]:
    rows = ask(site, "device", "list", *options)
    return sorted((row["user"], row["source"], row["state"]) for row in rows)


def problems(site: Site) -> dict[str, Row]:
    overview = json.loads(site.jeton("status", "--format", "json").stdout)
    return {problem["name"]: problem for problem in overview["problems"]}


def begin(site: Site, *options: str) -> None:
    site.start_vpn()
    site.init(*options)
    site.serve()


def restart_on_day(site: Site, day: int) -> None:
    """Restarts jeton as after a boot on that day. Commands get the same clock."""
    site.node.stop()
    boot = site.write(site.dir / f"boot-{day}", f"{day:08}-0000-4000-8000-000000000000\n")
    said(site.run("mount", "--bind", boot, "/proc/sys/kernel/random/boot_id"), 0)
    clock = [f"LD_PRELOAD={LIBRARY}", f"FAKETIME=+{day}d", "FAKETIME_DONT_FAKE_MONOTONIC=1"]
    site.inside = [*site.inside, "env", *clock]
    site.serve()
    said(site.jeton("ledger", "trust-clock"), 0)


def existing_staff_and_new_devices(site: Site) -> None:
    site.add(f"management {site.vpn}/management.sock unix")
    begin(site, "--issue")
    assert devices(site) == [("mira", "pki", "valid"), ("noor", "pki", "valid")]

    assert site.dial(site.download("alice")).is_up
    site.download("alice")
    assert site.dial(site.by_hand("mira")).is_up
    connected = {"alice": True, "mira": True, "noor": False}
    wait_until(
        "both connections",
        lambda: {name: row["connected"] for name, row in users(site).items()} == connected,
    )
    laptop, older = (row for row in ask(site, "device", "list") if row["connected"])
    assert (older["user"], older["source"]) == ("mira", "pki"), older
    assert f"CN={laptop['name']}" in site.servers["server"].log

    ask(site, "device", "label", laptop["serial"], "laptop")
    ask(site, "device", "label", "mira", "=desk")
    ask(site, "user", "set", "alice", "--email", "alice@example.com", "--until", "90d")
    alice = ask(site, "user", "show", "alice")
    assert alice["email"] == "alice@example.com", alice
    assert {row["label"]: row["connected"] for row in alice["devices"]} == {
        "laptop": True,
        "": False,
    }
    assert ",'=desk," in said(site.jeton("device", "list", "--format", "csv"), 0)
    assert "did you mean mira" in said(site.jeton("user", "show", "Mira"), 1)

    site.doctor()
    for words in "user list", "device list --all", "downloads --all", "list --state all":
        assert "doctor" not in said(site.jeton(*words.split()), 0), words
    status = ask(site, "status")
    assert (status["users"], status["devices"], status["connections"]) == (3, 4, 2), status

    site.edit("crl-verify", "")
    wait_until("a fault", lambda: site.jeton("status").returncode == 1)


def without_a_certificate_for_each_device(site: Site) -> None:
    site.add(f"status {site.dir}/status.log 1")
    begin(site)
    tunnel = site.dial(site.download("mira"), "--explicit-exit-notify", 1)
    wait_until("the connection", lambda: users(site)["mira"]["connected"])
    tunnel.client.stop()
    wait_until("its end", lambda: users(site)["mira"]["connected"] is False)

    site.node.stop()
    site.easy_rsa("revoke", "noor")
    site.serve()
    assert users(site)["mira"]["last_seen"]
    # The server admits noor until it gets the new CRL.
    assert devices(site) == [("mira", "pki", "valid"), ("noor", "pki", "valid")]
    site.easy_rsa("--days=3650", "gen-crl")
    site.copy("crl.pem")
    assert devices(site, "--all") == [("mira", "pki", "valid"), ("noor", "pki", "revoked")]


def plain_names_give_the_user_a_time(site: Site) -> None:
    site.write("ccd/DEFAULT", "")
    site.add("client-config-dir ccd", f"status {site.dir}/status.log 1")
    begin(site, "--issue")
    assert site.dial(site.download("alice")).is_up
    first = wait_until("the connection", lambda: users(site)["alice"]["last_seen"])
    site.download("alice")
    wait_until("a later time", lambda: users(site)["alice"]["last_seen"] > first)
    assert not any(row["last_seen"] or row["never_seen"] for row in ask(site, "device", "list"))


def the_service_learns_from_root(site: Site) -> None:
    site.add(f"management {site.vpn}/management.sock unix")
    site.pki = site.pki.rename(site.dir / "unusual")
    site.start_vpn()
    site.init("--issue", "--pki", site.pki)
    must(["chown", "-R", "daemon:", site.config.parent])
    site.program = site.public_program()
    said(site.jeton("config", "grant"), 0)
    as_service = "setpriv", "--reuid=daemon", "--regid=daemon", "--clear-groups"
    site.serve(*as_service)
    said(site.run(*as_service, "cat", site.pki / "index.txt"), 1)
    assert list(users(site)) == ["mira", "noor"]

    site.start("enforce", site.program, "enforce", "--config", site.config)
    site.easy_rsa("build-client-full", "olga", "nopass")
    assert site.dial(site.by_hand("olga")).is_up
    wait_until("the new user", lambda: users(site).get("olga", {}).get("connected"))

    site.add("damaged", to=site.pki / "index.txt")
    wait_until("a warning", lambda: "is malformed" in site.jeton("device", "list").stderr)


def a_new_tls_key_outdates_devices(site: Site) -> None:
    begin(site, "--issue")
    old = site.download("alice")
    must(["openvpn", "--genkey", "secret", site.vpn / "tc.key"])
    site.start_vpn()
    wait_until("the finding", lambda: "devices-outdated" in said(site.jeton("config", "check")))
    assert not site.connects(old, wait_s=2)
    assert site.connects(site.download("bob"))
    assert devices(site)[:2] == [("alice", "jeton", "outdated"), ("bob", "jeton", "valid")]


def a_moved_user_is_not_a_leaver(site: Site) -> None:
    begin(site, "--issue")
    site.download("mira")
    site.easy_rsa("revoke", "mira")
    remedy = problems(site)["revoked-user-has-downloads"]["remedy"]
    _program, *words = remedy.split("`")[-2].split()
    ask(site, *words)
    assert "revoked-user-has-downloads" not in problems(site)
    assert ("mira", "jeton", "valid") in devices(site)


def an_expiry_is_announced_and_remembered(site: Site) -> None:
    site.init("--issue")
    site.config.write_text(site.config.read_text().replace("certificate_days", "#"))
    site.edit("source = ", 'source = "issue"\ncertificate_days = 100', of=site.config)
    site.serve()
    site.download("alice")
    assert "devices-expire" not in problems(site)

    restart_on_day(site, 93)
    wait_until("the warning", lambda: "devices-expire" in said(site.jeton("healthcheck"), 0))
    assert devices(site, "--due") == [("alice", "jeton", "expiring")]

    restart_on_day(site, 107)
    site.download("bob")
    assert devices(site, "--due") == [("alice", "jeton", "expired")]
    assert users(site)["alice"]["devices"] == 0


def a_renewed_ca_does_not_hide_the_end(site: Site) -> None:
    def date_root(days: int) -> None:
        signing = ["-signkey", site.pki / "private/ca.key", "-days", str(days)]
        site.write("ca.crt", must(["openssl", "x509", "-in", site.pki / "ca.crt", *signing]))
        shutil.copy(site.vpn / "ca.crt", site.pki)

    date_root(20)
    site.init("--issue")
    site.serve()
    site.download("alice")
    assert "certificate-expires" in problems(site)

    date_root(3650)
    said(site.jeton("ca", "renew", "--parent", site.pki), 0)
    site.node.process.send_signal(signal.SIGHUP)
    wait_until("the renewed CA", lambda: "certificate-expires" not in problems(site))
    assert "alice" in problems(site)["devices-expire"]["cause"]


class People(unittest.TestCase):
    def test_the_lists_agree_with_the_server(self) -> None:
        stories = [
            existing_staff_and_new_devices,
            without_a_certificate_for_each_device,
            plain_names_give_the_user_a_time,
            the_service_learns_from_root,
            a_new_tls_key_outdates_devices,
            a_moved_user_is_not_a_leaver,
        ]
        sites.each(self, {story.__name__: story for story in stories})

    def test_nothing_expires_unannounced(self) -> None:
        require_dynamic()
        stories = [an_expiry_is_announced_and_remembered, a_renewed_ca_does_not_hide_the_end]
        sites.each(self, {story.__name__: story for story in stories})
