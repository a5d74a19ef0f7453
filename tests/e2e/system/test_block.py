"""A block leaves no way in, or fails. Each way is tried with the real client."""

import json
import re
import shutil
import time
import unittest
from pathlib import Path
from typing import Any

import installers
from clocks import LIBRARY
from processes import require_dynamic, wait_until
from sites import TEMPLATE, Done, Process, Site, Word, each, easy_rsa, said
from test_enforce import link
from test_setup import Installed
from tiers import long_story

# How long a client waits for a server that refuses it in silence.
REFUSED_S = 3
# The server logs this. An idle client may not learn that it was disconnected.
DISCONNECTED = r"mira/\S+ SIGTERM\[soft,"
CONNECTED = "blocked-user-connected"


def start(site: Site, *options: Word, revokes: bool = False) -> None:
    site.add(f"management {site.dir}/management.sock unix")
    site.start_vpn()
    site.init(*options)
    if revokes:
        site.edit(r"\[openvpn\]", "[openvpn]\nrevoke_in_pki = true", of=site.config)
    site.serve()


def enforce(site: Site) -> Process:
    service = site.start("enforce", site.program, "enforce", "--config", site.config)
    assert service.logs(r"server\.conf"), service.log
    return service


def api(site: Site, method: str, path: str, body: object, role: str = "admin") -> tuple[int, Any]:
    header = site.jeton("admin-link", "--role", role, "--format", "header").stdout.strip()
    options = ["-X", method, "-H", header, "-H", "Content-Type: application/json", "-d", json.dumps(body)]
    answer = site.dir / "answer.json"
    status = site.get(f"http://127.0.0.1:8444/api/v1/{path}", *options, to=answer)
    return status, json.loads(answer.read_text())


def run_as_printed(site: Site, remedy: str) -> None:
    command = re.findall("run `([^`]+)`", remedy)[0]
    said(site.run("sh", "-c", f"PATH={site.public_program().parent}:$PATH; {command}"), 0)


def block_fails(site: Site, user: str) -> str:
    done = site.jeton("user", "block", user, "--wait", 60)
    assert said(done, 1).startswith(f"{user} can STILL connect"), said(done)
    return done.stdout


def assert_shut_out(site: Site, user: str, *profiles: Path) -> None:
    site.assign_as_named()
    assert_is_out(site, user, *profiles)


def assert_is_out(site: Site, user: str, *profiles: Path) -> None:
    """A handshake may fail on a busy machine, and a repeated block judges again."""
    for _ in range(3):
        text = said(site.jeton("user", "block", user, "--wait", 60), 0)
        if "was not seen to refuse" not in text:
            break
    assert re.fullmatch(rf"{user} is out.*\.\s*", text), text
    assert not faults(site)
    assert not any(site.connects(profile, wait_s=REFUSED_S) for profile in profiles)


def is_admitted(site: Site, profile: Path) -> bool:
    """jeton soon closes the tunnel of a blocked user, so this waits for no ping."""
    tunnel = site.dial(profile)
    tunnel.client.kill()
    return tunnel.is_up


def faults(site: Site, name: str = "way-in-open") -> list[dict[str, str]]:
    problems = json.loads(site.jeton("status", "--format", "json").stdout)["problems"]
    return [problem for problem in problems if problem.get("name") == name]


def metrics(site: Site) -> str:
    site.get("http://127.0.0.1:8444/metrics", to=site.dir / "metrics")
    return (site.dir / "metrics").read_text()


def revoked(site: Site) -> list[str]:
    return re.findall(r"(?m)^R.*/CN=(.*)", (site.pki / "index.txt").read_text())


def the_remedy_for_the_installers_profile_works(site: Site) -> None:
    start(site, "--issue")
    profile = site.by_hand("mira")
    text = said(site.jeton("revoke", "--downloads", "--user", "mira", "--wait", 60), 0)
    assert "the PKI still has a valid certificate of mira" in text, text
    text = said(site.jeton("user", "block", "mira@example.com", "--wait", 60), 1)
    assert text.startswith("mira can STILL connect"), text

    text = block_fails(site, "mira")
    _, answer = api(site, "PUT", "users/mira/blocked", {"blocked": True})
    assert answer["open_ways"][0]["way_type"] == "pki_certificate", answer
    assert is_admitted(site, profile)
    assert not revoked(site)
    assert not (site.pki / "jeton-revocations").exists()
    assert len(faults(site)) == 1
    said(site.jeton("healthcheck"), 0)

    run_as_printed(site, text)
    assert_shut_out(site, "mira", profile)
    assert site.connects(site.by_hand("noor"))


def root_revokes_a_renewed_certificate_too(site: Site) -> None:
    old = site.by_hand("mira")
    site.easy_rsa("--renew-days=9999", "renew", "mira", "nopass")
    site.easy_rsa("revoke", "noor", "keyCompromise")
    start(site, "--issue", revokes=True)
    new = site.by_hand("mira")
    index = (site.pki / "index.txt").read_text()
    assert site.dial(old).is_up

    assert_shut_out(site, "mira", old, new, site.download("mira"))
    assert not faults(site, CONNECTED)
    assert site.servers["server"].logs(DISCONNECTED)
    assert sorted(revoked(site)) == ["mira", "mira", "noor"]
    assert (site.pki / "jeton-revocations/index.txt.1").read_text() == index
    assert "Key Compromise" in said(site.run("openssl", "crl", "-text", "-in", site.pki / "crl.pem"), 0)

    site.easy_rsa("build-client-full", "mira", "nopass")
    assert is_admitted(site, site.by_hand("mira"))
    run_as_printed(site, faults(site)[0]["remedy"])
    assert not faults(site)


def the_service_gets_ten_revocations_a_day(site: Site) -> None:
    users = ["mira", *(f"user{number}" for number in range(9))]
    for user in users[1:]:
        site.easy_rsa("build-client-full", user, "nopass")
    start(site, revokes=True)
    service = enforce(site)
    profile = site.by_hand("noor")
    assert site.dial(site.by_hand("mira")).is_up
    assert api(site, "POST", "devices/revocations", {"device": "mira"}, role="operator")[0] == 403

    _, answer = api(site, "POST", "blocks", {"users": users, "wait": 30})
    assert not any(user["open_ways"] for user in answer["users"]), answer
    assert site.servers["server"].logs(DISCONNECTED)

    service.kill()
    enforce(site)
    _, answer = api(site, "POST", "blocks", {"users": ["noor"], "wait": 30})
    assert "waits for approval" in answer["users"][0]["open_ways"][0]["cause"], answer
    assert "noor" in said(site.jeton("enforce", "approve"), 1)
    assert revoked(site) == users

    run_as_printed(site, faults(site)[0]["remedy"])
    assert "noor" in revoked(site)
    assert_shut_out(site, "noor", profile)


def second_node(site: Site) -> Path:
    """Starts a node that sees neither the VPN server nor the PKI, and returns its configuration."""
    home = site.dir / "second"
    line = site.write("invitation", site.jeton("cluster", "invite").stdout, 0o600)
    join = f"{site.program} cluster join - --dir {home} --listen 127.0.0.1:21502 < {line}"
    said(site.run("sh", "-c", join), 0)
    for name in "ca", "keys/signing":
        shutil.copytree(site.config.parent / name, home / name, dirs_exist_ok=True)
    config = home / "jeton.toml"
    profiles = f"""
[profiles]
source = "issue"
ca_cert = "ca/ca.crt"
ca_key = "ca/ca.key"
template = "{site.vpn}/client-common.txt"
tls_crypt = "{site.vpn}/tc.key"
passwords = "none"
"""
    config.write_text(config.read_text().replace("#signing =", "signing =") + profiles)
    ports = ["JETON_PUBLIC_LISTEN=127.0.0.1:21452", "JETON_ADMIN_LISTEN=127.0.0.1:21462"]
    site.start("second", "env", *ports, site.program, "serve", "--config", config)
    wait_until("the second node", lambda: site.get("https://127.0.0.1:21452/readyz") == 200)
    return config


def a_block_at_another_node(site: Site) -> None:
    site.add(f"management {site.dir}/management.sock unix")
    site.start_vpn()
    site.init("--issue")
    site.edit(r"\[openvpn\]", "[openvpn]\nrevoke_in_pki = true", of=site.config)
    site.add("[cluster]", 'listen = "127.0.0.1:21501"', to=site.config)
    site.serve()
    config = second_node(site)
    profile = site.by_hand("mira")

    def at_second(*words: Word) -> Done:
        return site.run(site.program, *words, "--config", config)

    # Nothing revokes in the PKI yet, and both nodes say so.
    text = said(at_second("user", "block", "mira", "--wait", 5), 1)
    assert text.startswith("mira can STILL connect"), text
    assert "at the node 127.0.0.1:21501: as root, run" in text, text
    assert "way-in-open" in said(at_second("status"), 1)

    enforce(site)
    for _ in range(3):
        text = said(at_second("user", "block", "noor", "--wait", 60), 0)
        if "was not seen to refuse" not in text:
            break
    assert text.startswith("noor is out: 1 device revoked"), text
    assert sorted(revoked(site)) == ["mira", "noor"]
    assert not site.connects(profile, wait_s=REFUSED_S)


def root_revokes_no_certificate_of_a_server(site: Site) -> None:
    site.easy_rsa("build-serverClient-full", "branch", "nopass")
    start(site, revokes=True)
    text = said(site.jeton("user", "block", "gateway", "branch", "noor"), 1)
    assert text.startswith("branch can STILL connect"), text
    assert revoked(site) == ["noor"]

    (site.pki / "lock.file").touch()
    block_fails(site, "mira")
    assert revoked(site) == ["noor"]


def a_revocation_must_reach_the_server(site: Site) -> None:
    start(site)
    profile = site.by_hand("mira")
    site.easy_rsa("revoke", "mira")
    run_as_printed(site, block_fails(site, "mira"))
    assert_shut_out(site, "mira", profile)


def a_second_pki_revokes_its_own_certificates(site: Site) -> None:
    of_first = site.by_hand("mira")
    second = site.vpn / "next/pki"
    second.parent.mkdir()
    for words in "init-pki", "--req-cn=Next build-ca nopass", "build-client-full nina nopass", "gen-crl":
        easy_rsa(second, *words.split())
    for name in "ca.crt", "crl.pem":
        site.add((second / name).read_text(), to=site.vpn / name)
    own = f"<cert>\n{(second / 'issued/nina.crt').read_text()}</cert>\n"
    own += f"<key>\n{(second / 'private/nina.key').read_text()}</key>\n"
    of_second = site.write(site.dir / "nina.ovpn", re.sub(r"(?s)<cert>.*</key>\n", own, of_first.read_text()))
    start(site, "--issue", "--pki", site.pki, revokes=True)
    assert '"Next"' in faults(site, "profiles-lack-ca")[0]["cause"]
    assert is_admitted(site, of_second)

    assert_shut_out(site, "nina", of_second)
    assert not revoked(site)
    assert site.connects(of_first)


def a_revocation_by_easy_rsa_closes_the_tunnel(site: Site) -> None:
    start(site, "--issue")
    colleague = site.dial(site.by_hand("noor"))
    assert colleague.is_up and site.dial(site.by_hand("mira")).is_up
    site.easy_rsa("revoke", "mira")
    wait_until("the missing CRL", lambda: "is MISSING revocations" in said(site.jeton("status")))

    site.easy_rsa("--days=3650", "gen-crl")
    said(site.jeton("crl", "install"), 0)
    assert site.servers["server"].logs(DISCONNECTED)
    assert colleague.passes_ping(20)


def a_directory_of_serial_numbers(site: Site) -> None:
    (site.vpn / "revoked").mkdir(0o755)
    site.edit("crl-verify", "crl-verify revoked dir")
    start(site)
    profile = site.by_hand("mira")
    run_as_printed(site, block_fails(site, "mira"))
    assert_shut_out(site, "mira", profile)


def a_refused_command_is_not_recommended_again(site: Site) -> None:
    (site.vpn / "revoked").mkdir(0o755)
    site.edit("crl-verify", "crl-verify revoked dir")
    start(site)
    profile = site.by_hand("mira")
    key = site.pki / "private/ca.key"
    offline = key.rename(site.dir / "offline.key")
    site.write(key, "damaged", 0o600)
    command = re.findall("run `(JETON_OPENVPN_REVOKE_IN_PKI=true [^`]+)`", block_fails(site, "mira"))[0]
    refused = said(site.run("sh", "-c", f"PATH={site.public_program().parent}:$PATH; {command}"), 1)
    repeated = block_fails(site, "mira")
    for text in refused, repeated, json.dumps(faults(site)):
        assert "with the tools of the PKI" in text and "device revoke" not in text, text

    offline.rename(key)
    site.easy_rsa("revoke", "mira")
    Path(re.findall(r"create the empty file (\S+)", repeated)[0]).touch()
    assert_shut_out(site, "mira", profile)


def a_device_of_a_former_ca(site: Site) -> None:
    start(site, "--issue")
    profile = site.download("nora")
    wait_until("jeton's CRL", lambda: (site.vpn / "crl.pem").read_text().count("BEGIN") == 2)
    said(site.jeton("ca", "new", "--parent", site.pki, "--dir", site.config.parent / "ca2"), 0)
    site.node.stop()
    site.config.write_text(site.config.read_text().replace('"ca/ca.', '"ca2/ca.'))
    site.serve()
    assert "former CA" in block_fails(site, "nora")
    assert is_admitted(site, profile)

    shutil.copy(site.config.parent / "ca/ca.crt", site.pki / "issued/jeton.crt")
    site.easy_rsa("revoke", "jeton")
    site.easy_rsa("gen-crl")
    site.copy("crl.pem")
    wait_until("the restored CRLs", lambda: (site.vpn / "crl.pem").read_text().count("BEGIN") == 3)
    assert "if you ever renewed that CA" in said(site.jeton("user", "block", "nora", "--wait", 60), 0)
    assert not faults(site)
    assert not site.connects(profile, wait_s=REFUSED_S)


def a_fingerprint(site: Site) -> None:
    site.edit("ca ", "")
    site.edit("crl-verify", "<peer-fingerprint>\n</peer-fingerprint>")
    for user in "mira", "noor":
        show = ["openssl", "x509", "-fingerprint", "-sha256", "-noout", "-in"]
        fingerprint = site.run(*show, site.pki / f"issued/{user}.crt").stdout.partition("=")[2]
        site.edit("</peer-fingerprint>", f"{fingerprint}</peer-fingerprint>")
    start(site)

    for user in "mira", "noor":
        profile = site.by_hand(user)
        text = block_fails(site, user)
        # noor never connects, so in the end only her files show that the name is right.
        if user == "mira":
            assert is_admitted(site, profile)
        run_as_printed(site, text)
        assert "until it is restarted" in said(site.jeton("user", "block", user))
        site.start_vpn()
        assert_shut_out(site, user, profile)


def a_password(site: Site) -> None:
    checker = site.write("check.sh", "#!/bin/sh\nexit 0\n", 0o755)
    site.add("script-security 2", f"auth-user-pass-verify {checker} via-file", "verify-client-cert none")
    start(site)
    login = site.write("login", "mira\nsecret\n", 0o600)
    files = f"ca {site.vpn}/ca.crt\ntls-crypt {site.vpn}/tc.key\nauth-user-pass {login}\n"
    profile = site.write(site.dir / "password.ovpn", TEMPLATE + files)
    text = block_fails(site, "mira")
    assert is_admitted(site, profile)

    checker.write_text("#!/bin/sh\nexit 1\n")
    run_as_printed(site, text)
    assert_shut_out(site, "mira", profile)


def one_device_and_then_the_last_day(site: Site) -> None:
    start(site, "--issue", revokes=True)
    enforce(site)
    lost = site.download("mira")
    devices = json.loads(site.jeton("device", "list", "--format", "json").stdout)
    kept = [site.download("mira"), site.by_hand("mira")]
    name = next(device["name"] for device in devices if device["source"] == "jeton")
    said(site.jeton("device", "revoke", name, "--wait", 60), 0)
    assert not site.connects(lost, wait_s=REFUSED_S)
    assert site.connects(kept[0])
    assert site.dial(kept[1]).is_up

    until = time.strftime("%FT%TZ", time.gmtime(time.time() + 6))
    said(site.jeton("user", "set", "mira", "--until", until), 0)
    wait_until("the last day", lambda: revoked(site) == ["mira"] and not faults(site))
    assert site.servers["server"].logs(DISCONNECTED)
    assert not any(site.connects(profile, wait_s=REFUSED_S) for profile in kept)


def a_last_day_in_a_leap_needs_a_confirmation(site: Site) -> None:
    require_dynamic()
    start(site, revokes=True)
    until = time.strftime("%FT%TZ", time.gmtime(time.time() + 2 * 86_400))
    said(site.jeton("user", "set", "mira", "--until", until), 0)
    assert "unchanged" in said(site.jeton("user", "confirm-last-day", "mira"), 1)
    site.node.stop()

    site.inside += ["env", f"LD_PRELOAD={LIBRARY}", "FAKETIME=+5d", "FAKETIME_DONT_FAKE_MONOTONIC=1"]
    node = site.start("node", site.program, "serve", "--config", site.config)
    assert node.logs("ledger ready")
    wait_until("the new time", lambda: site.jeton("ledger", "trust-clock").returncode == 0)

    def to_confirm() -> list[dict[str, str]]:
        """Until the service has acted on the trusted clock, this problem has another remedy."""
        return [one for one in faults(site, "last-day-held") if "confirm-last-day" in one["remedy"]]

    held = wait_until("the fault", to_confirm)
    assert not revoked(site)

    run_as_printed(site, held[0]["remedy"])
    assert revoked(site) == ["mira"]
    assert not faults(site, "last-day-held")


def block(site: Site, user: str, code: int) -> Any:
    site.assign_as_named()
    done = site.jeton("user", "block", user, "--wait", 60, "--format", "json")
    said(done, code)
    return json.loads(done.stdout)


def a_certificate_that_only_a_file_shows(site: Site) -> None:
    profile = site.by_hand("mira")
    index = site.pki / "index.txt"
    index.write_text(re.sub(r"(?m)^.*/CN=mira\n", "", index.read_text()))
    start(site, "--issue", revokes=True)
    text = block_fails(site, "mira")
    assert "that is not in the index" in text, text
    assert not revoked(site)
    run_as_printed(site, text)
    assert_shut_out(site, "mira", profile)


def a_revocation_outlives_its_row(site: Site) -> None:
    lost = site.by_hand("mira")
    start(site, "--issue", revokes=True)
    enforce(site)
    said(site.jeton("device", "revoke", "mira", "--wait", 60), 0)
    index = site.pki / "index.txt"
    index.write_text(re.sub(r"(?m)^R.*\n", "", index.read_text()))
    site.easy_rsa("build-client-full", "mira", "nopass")
    site.easy_rsa("gen-crl")
    other_rows = index.read_text()
    assert not revoked(site)

    site.copy("crl.pem")
    wait_until("the row", lambda: revoked(site) == ["mira"])
    wait_until("the new CRL", lambda: not faults(site))
    assert index.read_text().startswith(other_rows)
    assert not site.connects(lost, wait_s=REFUSED_S)
    assert site.connects(site.by_hand("mira"))
    site.easy_rsa("gen-crl")


def profile_without_a_trace(site: Site, user: str) -> Path:
    """Returns a profile whose certificate the PKI has lost, as after a restore."""
    shutil.copytree(site.pki, site.dir / "pki")
    site.easy_rsa("build-client-full", user, "nopass")
    profile = site.by_hand(user)
    shutil.rmtree(site.pki)
    shutil.copytree(site.dir / "pki", site.pki)
    return profile


def a_certificate_that_only_a_tunnel_shows(site: Site) -> None:
    hidden = profile_without_a_trace(site, "nora")
    start(site, "--issue")
    site.download("nora")
    assert site.dial(hidden).is_up
    answer = block(site, "nora", 0)
    assert answer["verdict"] == "unchecked", answer
    assert "that the PKI does not list" in answer["doubts"][0], answer
    assert "that the PKI does not list" in faults(site, "block-unchecked")[0]["cause"]

    certificate = site.write("nora.crt", re.findall(r"(?s)<cert>(.*)</cert>", hidden.read_text())[0])
    serial = site.run("openssl", "x509", "-in", certificate, "-noout", "-serial").stdout.strip().split("=")[1]
    site.add(f"V\t490101000000Z\t\t{serial}\tunknown\t/CN=nora", to=site.pki / "index.txt")
    answer = block(site, "nora", 1)
    assert [way["way_type"] for way in answer["open_ways"]] == ["pki_certificate"], answer
    assert not answer["doubts"], answer
    # On a busy machine, only the first survey in the background comes soon.
    site.node.stop()
    site.serve()
    wait_until("the fault in the metrics", lambda: 'jeton_faults{name="way-in-open"} 1' in metrics(site))


def a_certificate_that_jeton_cannot_know(site: Site) -> None:
    """The net closes the connection, and the fault stays until the user is unblocked."""
    hidden = profile_without_a_trace(site, "nora")
    start(site, "--issue")
    site.download("nora")
    other = site.dial(site.by_hand("noor"))
    assert_shut_out(site, "nora")

    site.dial(hidden)
    assert site.servers["server"].logs(DISCONNECTED.replace("mira", "nora"))
    assert "nora connected to server.conf" in faults(site, CONNECTED)[0]["cause"]
    assert block(site, "nora", 0)["verdict"] == "unchecked"
    assert other.passes_ping()
    wait_until("the saved fault", (site.config.parent / "ledger/intrusions").exists)
    site.node.stop()
    site.serve()
    assert faults(site, CONNECTED)
    said(site.jeton("user", "unblock", "nora"), 0)
    assert not faults(site, CONNECTED)


def a_second_server(site: Site) -> None:
    """At first no setting names it, and then it takes the management socket of the first one."""
    start(site, "--issue")
    site.download("nora")
    shutil.copy(site.pki / "crl.pem", site.vpn / "own.pem")
    (site.vpn / "own.pem").chmod(0o644)
    text = (site.vpn / "server.conf").read_text().replace("10.77", "10.78")
    site.write("second.conf", f"{text}port 21195\ncrl-verify own.pem\n")
    site.start_vpn("second")

    answer = block(site, "nora", 1)
    assert [way["way_type"] for way in answer["open_ways"]] == ["unnamed_server"], answer
    assert "another OpenVPN server answers" in answer["tunnels_left"], answer
    assert "second.conf" in faults(site, "server-not-named")[0]["cause"]
    assert (site.vpn / "own.pem").read_text().count("BEGIN") == 1


def a_second_server_that_jeton_cannot_read(site: Site) -> None:
    text = (site.vpn / "server.conf").read_text().replace("10.77", "10.78")
    start(site, "--issue")
    site.download("nora")
    text = re.sub(r"(?m)^(ca|cert|key|crl-verify) .*\n", "", text)
    files = ["-in", site.vpn / "gateway.crt", "-inkey", site.vpn / "gateway.key", "-certfile", site.vpn / "ca.crt"]
    said(site.run("openssl", "pkcs12", "-export", "-passout", "pass:", *files, "-out", site.vpn / "all.p12"), 0)
    second = site.write("second.conf", f"{text}port 21195\npkcs12 all.p12\n")
    site.start_vpn("second")

    for change in (second.touch, lambda: second.write_text("config missing.conf\n"), second.unlink):
        change()
        answer = block(site, "nora", 0)
        assert answer["verdict"] == "unchecked", answer
        assert any("second.conf" in doubt for doubt in answer["doubts"]), answer
        assert "may trust the same CA" in faults(site, "server-not-named")[0]["cause"]
    site.edit(r"\[openvpn\]", '[openvpn]\nignore = ["server-not-named"]', of=site.config)
    site.node.stop()
    site.serve()
    assert_shut_out(site, "nora")
    assert not faults(site, "server-not-named")


def a_standby_that_the_profiles_lead_to(site: Site) -> None:
    site.add("remote 192.0.2.12 21194", to="client-common.txt")
    with Site() as far:
        link(site, far)
        start(site, "--issue")
        profile = site.download("nora")
        site.download("ines")
        # An address that does not answer is no doubt.
        assert block(site, "ines", 0)["verdict"] == "out"

        standby = far.start_vpn()
        site.node.stop()
        site.serve()
        assert "192.0.2.12 21194/udp" in block_fails(site, "nora")
        assert len(faults(site, "server-not-managed")) == 1
        profile.write_text(re.sub("remote 127.*", "", profile.read_text()))
        assert is_admitted(site, profile)

        # Her profile still leads there.
        site.edit("remote 192.0.2.12", "", of="client-common.txt")
        block_fails(site, "nora")
        standby.stop()
        assert block(site, "nora", 0)["verdict"] == "out"
        assert not faults(site, "server-not-managed")


def a_colleague_who_logs_in_with_the_blocked_name(site: Site) -> None:
    site.add("script-security 2", "auth-user-pass-verify /bin/true via-file")
    start(site, "--issue")
    site.download("tom")
    login = site.write("login", "tom\nsecret\n", 0o600)
    colleague = site.dial(site.download("ines"), "--auth-user-pass", login)
    assert block(site, "tom", 0)["verdict"] == "unchecked"
    assert colleague.passes_ping()
    run_as_printed(site, faults(site, "blocked-login-in-use")[0]["remedy"])
    answer = block(site, "tom", 0)
    assert answer["verdict"] == "out", answer


def a_management_socket_that_is_gone(site: Site) -> None:
    start(site, "--issue")
    assert site.dial(site.download("nora")).is_up
    assert not faults(site, "management-socket-unusable")
    (site.dir / "management.sock").unlink()
    assert faults(site, "management-socket-unusable")
    assert "nora is still connected" in block_fails(site, "nora")

    site.servers["server"].stop()
    wait_until("a stopped server", lambda: not faults(site, "management-socket-unusable"))
    assert block(site, "nora", 0)["verdict"] == "out"


def a_repeated_sync_finishes_the_block(site: Site) -> None:
    start(site)
    sync: list[Word] = ["user", "sync", site.write("staff.csv", "user\nnoor\n"), "--include-pki", "--yes"]
    said(site.jeton(*sync), 1)
    run_as_printed(site, said(site.jeton(*sync), 1))
    assert "mira" not in said(site.jeton(*sync), 0)


class WaysIn(unittest.TestCase):
    def test_a_block_leaves_no_way_in_or_fails(self) -> None:
        stories = [
            the_remedy_for_the_installers_profile_works,
            root_revokes_a_renewed_certificate_too,
            the_service_gets_ten_revocations_a_day,
            a_block_at_another_node,
            root_revokes_no_certificate_of_a_server,
            a_revocation_must_reach_the_server,
            a_second_pki_revokes_its_own_certificates,
            a_revocation_by_easy_rsa_closes_the_tunnel,
            a_directory_of_serial_numbers,
            a_refused_command_is_not_recommended_again,
            a_device_of_a_former_ca,
            a_fingerprint,
            a_password,
            one_device_and_then_the_last_day,
            a_last_day_in_a_leap_needs_a_confirmation,
            a_certificate_that_only_a_file_shows,
            a_revocation_outlives_its_row,
            a_certificate_that_only_a_tunnel_shows,
            a_certificate_that_jeton_cannot_know,
            a_second_server,
            a_second_server_that_jeton_cannot_read,
            a_standby_that_the_profiles_lead_to,
            a_colleague_who_logs_in_with_the_blocked_name,
            a_management_socket_that_is_gone,
            a_repeated_sync_finishes_the_block,
        ]
        each(self, {story.__name__: story for story in stories})


def add_user(case: Installed, user: str) -> Path:
    """Adds a user as the installer does, and returns the profile."""
    easy_rsa = "cd /etc/openvpn/server/easy-rsa; /usr/share/easy-rsa/easyrsa --batch"
    case.must(f"{easy_rsa} build-client-full {user} nopass")
    server = case.file("/etc/openvpn/server")
    text = (server / "client-common.txt").read_text()
    files = {"ca": "ca.crt", "tls-crypt": "tc.key"}
    files |= {"cert": f"easy-rsa/pki/issued/{user}.crt", "key": f"easy-rsa/pki/private/{user}.key"}
    for name, file in files.items():
        text += f"<{name}>\n{(server / file).read_text()}</{name}>\n"
    profile: Path = case.work / f"{user}.ovpn"
    profile.write_text(text)
    return profile


class Packaged(Installed):
    @long_story
    def test_the_units_revoke_the_installers_profiles(self) -> None:
        self.install(installers.nyr)
        by_page = add_user(self, "olga")
        self.assertIn("let jeton revoke blocked users in", self.must(f"{self.setup} 2>&1"))
        self.must("jeton device assign --as-named --yes")
        self.assert_connects(by_page)

        curl = "curl -fsS -H @- -H 'Content-Type: application/json' http://127.0.0.1:8444/api/v1/blocks"
        body = json.dumps({"users": ["olga"], "wait": 30})
        answer = json.loads(self.must(f"jeton admin-link --format header | {curl} -d '{body}'"))["users"][0]
        self.assertEqual((answer["open_ways"], answer["doubts"]), ([], []))
        self.assert_is_refused(by_page)

        by_root = add_user(self, "paul")
        self.assertRegex(self.must("jeton user block paul --wait 60 2>&1"), r"\Apaul is out: ")
        self.assert_is_refused(by_root)
        self.assert_connects(add_user(self, "rita"))

        self.conf.write_text(self.conf.read_text() + "verify-client-cert optional\n")
        self.assertIn("needs only a password", self.machine.run("jeton user block paul").stdout)

    def block_with_the_pki_in(self, home: str, owner: str) -> None:
        self.install(installers.nyr)
        profiles = {user: add_user(self, user) for user in ("olga", "paul")}
        self.must(f"useradd --create-home --home-dir /home/admin admin; chmod 700 {home}")
        self.must(f"mv /etc/openvpn/server/easy-rsa {home}; chown -R {owner}: {home}/easy-rsa")
        self.must(f"{self.setup} --pki {home}/easy-rsa/pki --no-revoke-in-pki")
        self.must("jeton device assign --as-named --yes")
        self.assert_connects(profiles["olga"])

        text = self.machine.run("jeton user block olga --wait 60").stdout
        self.assertNotIn("not checked", text)
        self.must(re.findall(f"run `(cd {home}/easy-rsa [^`]+)`", text)[0])
        self.assertRegex(self.must("jeton user block olga --wait 60 2>&1"), r"\Aolga is out")
        self.assert_is_refused(profiles["olga"])

        self.must(f"cd {home}/easy-rsa; runuser -u {owner} -- /usr/share/easy-rsa/easyrsa --batch revoke paul")
        wait_until("an error", lambda: "pki-revocations-missing" in said(self.machine.run("jeton status")))
        self.assert_connects(profiles["paul"])

    @long_story
    def test_the_printed_command_works_in_the_home_of_root(self) -> None:
        self.block_with_the_pki_in("/root", "root")

    @long_story
    def test_the_printed_command_works_in_the_home_of_a_user(self) -> None:
        self.block_with_the_pki_in("/home/admin", "admin")

    def block_with_an_old_copy_in(self, home: str, owner: str) -> tuple[str, dict[str, Path]]:
        """Revokes paul in the original after the copy was made. Returns the verdict on olga."""
        self.install(installers.nyr)
        profiles = {user: add_user(self, user) for user in ("olga", "paul", "rita")}
        self.must(f"useradd --create-home --home-dir /home/admin admin; chmod 700 {home}")
        self.must(f"mv /etc/openvpn/server/easy-rsa /srv; cp -a /srv/easy-rsa {home}")
        self.must(f"chown -R {owner}: {home}/easy-rsa")
        self.revoke_in_the_original("paul")
        self.must(f"{self.setup} --pki {home}/easy-rsa/pki --no-revoke-in-pki")
        self.must("jeton device assign --as-named --yes")

        text = self.machine.run("jeton user block olga --wait 60").stdout
        self.assertNotIn("gen-crl", text)
        return text, profiles

    def revoke_in_the_original(self, user: str) -> None:
        easy_rsa = "/usr/share/easy-rsa/easyrsa --batch"
        self.must(f"cd /srv/easy-rsa; {easy_rsa} revoke {user}; {easy_rsa} --days=3650 gen-crl")
        self.must("cp /srv/easy-rsa/pki/crl.pem /etc/openvpn/server/crl.pem")

    def assert_both_leavers_are_out(self, profiles: dict[str, Path]) -> None:
        self.assertRegex(self.must("jeton user block olga --wait 60 2>&1"), r"\Aolga is out")
        self.assert_is_refused(profiles["olga"])
        self.assert_is_refused(profiles["paul"])
        self.assert_connects(profiles["rita"])

    @long_story
    def test_the_command_for_an_old_copy_of_root_keeps_an_earlier_revocation(self) -> None:
        text, profiles = self.block_with_an_old_copy_in("/root", "root")
        self.must(re.findall("run `([^`]+)`", text)[0])
        self.assert_both_leavers_are_out(profiles)

    @long_story
    def test_the_steps_for_an_old_copy_of_a_user_lead_to_the_original(self) -> None:
        text, profiles = self.block_with_an_old_copy_in("/home/admin", "admin")
        self.assertIn("A CRL of /home/admin/easy-rsa/pki would let up to 1 revoked certificate back in", text)
        self.assertIn("`jeton crl install FILE --openvpn /etc/openvpn/server/server.conf`", text)
        self.revoke_in_the_original("olga")
        self.assert_both_leavers_are_out(profiles)

    @long_story
    def test_the_service_sees_a_former_ca_and_a_fingerprint(self) -> None:
        self.install(installers.nyr)
        self.must(self.setup)
        profile = self.download(re.findall(r"https://\S+/t/[\w-]+", self.must("jeton mint --user alice"))[0])
        pki = "/etc/openvpn/server/easy-rsa/pki"
        self.must(f"jeton ca new --parent {pki} --dir /etc/jeton/ca2")
        self.replace("/etc/jeton/jeton.toml", r"ca/ca\.", "ca2/ca.")
        self.must("jeton config grant; systemctl restart jeton")
        self.assertRegex(self.machine.run("jeton user block alice").stdout, "STILL connect: .* former CA")
        self.assert_connects(profile)

        profile = add_user(self, "olga")
        shown = self.must(f"openssl x509 -fingerprint -sha256 -noout -in {pki}/issued/olga.crt")
        conf = "/etc/openvpn/server/server.conf"
        self.replace(conf, "^ca .*", f"peer-fingerprint {shown.partition('=')[2]}")
        self.replace(conf, "^(crl-verify|capath) .*", "")
        self.must(f"systemctl restart {self.unit}")
        text = self.machine.run("jeton user block olga").stdout
        self.assert_connects(profile)
        self.must(f"{re.findall('`(sed [^`]+)`', text)[0]}; systemctl restart {self.unit}")
        self.assert_is_refused(profile, "certificate hash verification failed")
