"""`jeton doctor` beside real servers. test_layouts.py compares its verdicts with the real client."""

import json
import re
import shutil
from datetime import UTC, datetime, timedelta

import sites
from fixtures import Case
from processes import HARNESS, JETON, must
from sites import TEMPLATE, said

STORIES = {}


def story(function):
    STORIES[function.__name__] = function


def running(site, *init):
    site.start_vpn()
    site.init(*init)
    site.serve()


def enforced(site, *init):
    """As in the packages, `jeton enforce` writes the list and cuts tunnels, and the node does not."""
    site.add(f"management {site.dir}/management.sock unix")
    site.start_vpn()
    site.init(*init)
    site.edit("crl = ", "", of=site.config)
    site.serve()
    site.start("enforce", site.program, "enforce", "--config", site.config)


def assert_results(diagnosis, **expected):
    found = {name: " ".join(diagnosis.results(name)) for name in expected}
    assert found == expected, f"{found}\n{diagnosis}"


def beside_a_user(site, protocol, *init, start=running):
    """mira is connected with the keys that the doctor tries, unless it downloads its own."""
    for file in "server.conf", "client-common.txt":
        site.edit("proto ", f"proto {protocol}", of=file)
    site.write("note.sh", '#!/bin/sh\necho "$common_name" >>/var/cache/admitted\n', 0o755)
    site.add("script-security 2", "client-connect note.sh")
    start(site, *init)
    pings = site.dial(site.download("mira")).keep_pinging()
    diagnosis = site.doctor()
    # A tunnel that was dropped answers no more.
    assert pings.logs(f"icmp_seq={pings.log.count('icmp_seq=') + 10} ")
    numbers = sorted(map(int, re.findall(r"icmp_seq=(\d+) ", pings.log)))
    assert numbers == list(range(1, len(numbers) + 1)), "a packet was lost"
    assert site.run("cat", "/var/cache/admitted").stdout == "mira\n"
    assert site.servers["server"].log.count("pool returned") == 1
    assert not diagnosis.has_fault, diagnosis
    return diagnosis


@story
def disturbs_no_user_over_udp(site):
    diagnosis = beside_a_user(site, "udp")
    assert_results(diagnosis, download="not_tested", handshake="ok", revocation="not_tested")
    assert "keys of mira" in str(diagnosis)


@story
def disturbs_no_user_over_tcp(site):
    assert_results(beside_a_user(site, "tcp"), handshake="ok")


@story
def leaves_nothing_that_works(site):
    diagnosis = beside_a_user(site, "udp", "--issue", start=enforced)
    assert_results(diagnosis, links="warning", download="ok", handshake="ok", revocation="ok")
    assert "self-signed" in str(diagnosis)
    assert re.search("(?m)^ok +revocation: ", said(site.jeton("doctor"), 0))

    def listed(*command):
        return json.loads(site.jeton(*command, "--format", "json").stdout)

    assert listed("list") == []
    assert [download["user"] for download in listed("downloads")] == ["mira"]
    for command in (["list", "--state", "all"], ["downloads", "--all"]):
        assert {one["user"] for one in listed(*command)} == {"mira"}
    own = listed("downloads", "--all", "--user", "jeton  doctor")
    soon = datetime.now(UTC) + timedelta(minutes=5)
    assert len(own) == 4 and all(datetime.fromisoformat(one["not_after"]) <= soon for one in own)
    assert site.jeton("mint", "--user", own[0]["user"]).returncode != 0


@story
def proves_the_gate_without_links(site):
    site.use_tls_crypt_v2()
    running(site)
    assert_results(site.doctor(), download="not_tested", handshake="ok", revocation="ok")
    assert "is revoked" in site.servers["server"].log


@story
def finds_a_server_that_accepts_ended_downloads(site):
    """Its file has `crl-verify`, but it was started without."""
    site.edit("crl-verify ", "")
    site.start_vpn()
    site.add("crl-verify crl.pem")
    site.init("--issue")
    site.serve()
    assert_results(site.doctor(), handshake="ok", revocation="fault")


@story
def tries_each_server(site):
    site.init("--issue")
    site.serve()
    second = site.write("second.conf", sites.SERVER.replace("10.77", "10.78"))
    site.add("port 21195", "proto tcp", "local ::1", to=second)
    assert_results(site.doctor(), download="ok", handshake="fault", revocation="not_tested")
    site.start_vpn()
    site.start_vpn("second")
    diagnosis = site.doctor("--openvpn", second)
    assert_results(diagnosis, handshake="ok ok", revocation="ok ok")
    assert not diagnosis.has_fault, diagnosis


@story
def tests_what_it_can_without_keys_or_node(site):
    running(site, "--issue")
    site.edit("signing = ", "", of=site.config)
    diagnosis = site.doctor()
    assert_results(diagnosis, node="ok", download="not_tested", handshake="not_tested")
    assert not diagnosis.has_fault, diagnosis
    site.node.stop()
    site.servers["server"].stop()
    assert_results(site.doctor(), node="fault", download="not_tested", handshake="fault")


@story
def tries_the_remote_of_a_configuration_without_servers(site):
    site.start_vpn()
    site.init("--issue")
    site.edit("config = ", "", of=site.config)
    site.serve()
    assert_results(site.doctor(), findings="not_tested", handshake="ok")


@story
def says_what_recipients_meet(site):
    running(site, "--issue")
    trusting = "env", f"SSL_CERT_FILE={site.config.parent}/tls/cert.pem", site.program
    done = site.run(*trusting, "doctor", "--format", "json", "--config", site.config)
    assert_results(sites.Diagnosis(done), links="ok", download="ok")
    # Behind a proxy on this machine that has stopped.
    site.node.stop()
    site.run("ip", "address", "add", "192.0.2.1/32", "dev", "lo")
    site.edit("public_url = ", 'public_url = "https://192.0.2.1"', of=site.config)
    site.edit(r"\[public\]", '[public]\ntrusted_proxies = ["127.0.0.1"]', of=site.config)
    site.serve()
    assert_results(site.doctor(), links="fault", download="not_tested", revocation="ok")


@story
def says_why_a_file_does_not_connect(site):
    site.start_vpn()
    mark = site.dir / "mark"
    harmful = f"script-security 2\nup '/bin/touch {mark}'\nlog {mark}\ndev-type tun\n"
    files = "ca ca.crt\ncert easy-rsa/pki/issued/mira.crt\nkey easy-rsa/pki/private/mira.key\n"
    good = TEMPLATE + files + "tls-crypt tc.key\n"

    def doctor(text, *options):
        path = site.write("tried.ovpn", text)
        return sites.Diagnosis(site.run(site.program, "doctor", "--format", "json", path, *options))

    assert_results(doctor(good + harmful), handshake="ok")
    assert not mark.exists()
    from_windows = doctor(good.replace("\n", "\r\n"), "--openvpn", site.vpn / "server.conf")
    assert from_windows.results("handshake") == ["ok"] and not from_windows.has_fault, from_windows
    locked = "openssl pkey -in easy-rsa/pki/private/mira.key -aes256 -passout pass:word -out m.key"
    must(locked.split(), cwd=site.vpn)
    assert_results(doctor(good + "key m.key\n"), handshake="not_tested")
    public = site.write(site.dir / "public.ovpn", site.by_hand("mira").read_text())
    user = "setpriv", "--reuid", "daemon", "--regid", "daemon", "--clear-groups"
    done = site.run(*user, site.public_program(), "doctor", "--format", "json", public)
    assert_results(sites.Diagnosis(done), handshake="ok")
    for text, why in [
        (good + "verify-x509-name other name\n", "X509NAME"),
        (good.replace("21194", "21195"), "connection refused"),
        (good.replace("mira.key", "gone.key"), "cannot read"),
        (good + "key gateway.key\n", "refuses the profile"),
        (good + "no-such-option\n", "no-such-option"),
        ("<html>\n", "no end tag"),
    ]:
        diagnosis = doctor(text)
        assert diagnosis.has_fault and why in str(diagnosis), diagnosis


@story
def disturbs_no_user_with_openvpn_2_7(site):
    newer = HARNESS / "clients.sh", "run"
    server = site.start("server", *newer, "openvpn", "--cd", site.vpn, "--config", "server.conf")
    site.stack.callback(server.stop)
    assert server.logs(sites.UP), server.log
    profile = site.by_hand("mira")
    tunnel = site.dial(profile)
    doctor = *newer, shutil.copy(JETON, site.dir), "doctor", "--format", "json", profile
    assert_results(sites.Diagnosis(site.run(*doctor)), handshake="ok")
    assert tunnel.passes_ping()
    assert server.log.count("pool returned") == 1


class Doctor(Case):
    def test_the_doctor_says_only_what_it_saw(self):
        sites.each(self, STORIES)
