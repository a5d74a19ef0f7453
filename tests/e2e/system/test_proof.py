"""A revocation is confirmed by a handshake with the running server, and by nothing else."""

import json
import re
import shutil
from collections.abc import Callable
from functools import partial
from typing import Any

import sites
from fixtures import Case
from processes import E2E, old_program, require, wait_until
from sites import Site, Word, said
from test_enforce import add_socket, enforce, is_refused, link, revoke, serve_without_rights
from tiers import long_story

ACCEPTED = "accepted a revoked test device"
ADMIN = "127.0.0.1:21444"
FAIL2BAN = E2E / ".tools" / "fail2ban"


def servers(site: Site) -> Any:
    return json.loads(site.jeton("cluster", "status", "--format", "json").stdout)["servers"]


def wait_for_proof(site: Site) -> None:
    wait_until("a handshake", lambda: {one["proof"] for one in servers(site)} == {"handshake"})


def proof(site: Site, code: int) -> str:
    """Revokes the devices of mira, and returns the proof in the answer."""
    done = site.jeton("revoke", "--downloads", "--user", "mira", "--wait", 60, "--format", "json")
    said(done, code)
    return str(json.loads(done.stdout)["proof"])


def the_probe_is_harmless(site: Site, with_gate: bool) -> None:
    note = '#!/bin/sh\necho "$script_type $common_name" >>/var/cache/calls\n'
    site.write("note.sh", note, 0o755)
    site.add("script-security 2", "client-connect note.sh", "auth-user-pass-verify note.sh via-file")
    if with_gate:
        site.use_tls_crypt_v2()
    server = site.start_vpn()
    site.init(*([] if with_gate else ["--issue"]))
    site.serve("env", f"JETON_ADMIN_LISTEN={ADMIN}")

    assert proof(site, 0) == "handshake"
    calls = set(site.run("cat", "/var/cache/calls").stdout.splitlines())
    assert calls == (set() if with_gate else {"user-pass-verify jeton  doctor"}), calls
    assert not server.has_logged("pool returned|mira|noor"), server.log

    for command in ("list", "--state", "all"), ("downloads", "--all"), ("user", "list"):
        assert "jeton  doctor" not in said(site.jeton(*command, "--format", "json"), 0)
    token = site.jeton("admin-link", "--role", "viewer", "--format", "token").stdout.strip()
    answer = site.dir / "answer"
    assert site.get(f"http://{ADMIN}/api/v1/activity", "--oauth2-bearer", token, to=answer) == 200
    assert "doctor" not in answer.read_text()
    site.get(f"http://{ADMIN}/metrics", to=answer)
    assert 'jeton_vpn_server_proofs{proof="handshake"} 1' in answer.read_text()


def lines_come_back_without_a_restart(site: Site, with_gate: bool, probes: bool = True) -> None:
    """A playbook restarts the server without jeton's line, and then the line is added again."""
    if with_gate:
        site.use_tls_crypt_v2()
    site.start_vpn()
    site.init(*([] if with_gate else ["--issue"]))
    site.serve("env", f"JETON_OPENVPN_PROBE={probes}")
    profile = site.download("mira")
    assert ("was not seen to refuse" in revoke(site, 0, user="noor")) != probes
    assert site.servers["server"].has_logged("doctor") == probes

    whole = (site.vpn / "server.conf").read_text()
    site.edit("tls-crypt-v2-verify " if with_gate else "crl-verify ", "")
    site.start_vpn()
    revoke(site, 1, user="noor")
    site.write("server.conf", whole)
    answer = revoke(site, 1)
    assert "restart the OpenVPN server" in answer and (ACCEPTED in answer) == probes, answer
    assert not is_refused(site, profile)

    site.start_vpn()
    assert proof(site, 0) == ("handshake" if probes else "none")


def a_changed_gate_raises_an_alarm(site: Site) -> None:
    """The device reconnects while the gate admits everyone, and is disconnected after the repair."""
    site.use_tls_crypt_v2(with_gate=False)
    working = f'#!/bin/sh\nexec {site.public_program()} "$@"\n'
    gate = site.write("bin/jeton", working, 0o755)
    site.add("script-security 2", f'tls-crypt-v2-verify "{gate} gate"')
    add_socket(site)
    site.start_vpn()
    site.init()
    site.serve()
    profile = site.download("mira")
    wait_for_proof(site)

    gate.write_text("#!/bin/sh\n")
    wait_until("the alarm", lambda: ACCEPTED in said(site.jeton("cluster", "status")), 60)
    said(site.jeton("cluster", "status", "--check"), 1)
    assert proof(site, 1) == "none"
    tunnel = site.dial(profile)
    assert tunnel.is_up, tunnel.client.log
    tunnel.keep_pinging()

    gate.write_text(working)
    wait_for_proof(site)
    assert tunnel.client.logs("server-pushed-connection-reset")


def a_restart_raises_an_alarm(site: Site) -> None:
    """The configuration file stays the same, but the server has read another text."""
    site.start_vpn()
    site.init("--issue")
    serve_without_rights(site)
    enforce(site)
    wait_for_proof(site)

    site.servers["server"].kill()
    other = site.write("other", sites.SERVER.replace("crl-verify crl.pem\n", ""))
    script = f"cd {site.vpn} && mount --bind {other} server.conf && exec openvpn server.conf"
    server = site.start("server", "unshare", "--mount", "sh", "-c", script)
    assert server.logs(sites.UP)
    unmount = ["nsenter", "--mount", "--target", str(server.pid_in_site), "umount"]
    said(site.run(*unmount, site.vpn / "server.conf"), 0)
    wait_until("the alarm", lambda: site.jeton("cluster", "status", "--check").returncode, 60)
    assert proof(site, 1) == "none"


def a_copy_of_the_configuration_confirms_nothing(site: Site) -> None:
    site.edit("remote ", "remote 192.0.2.12 21194", of="client-common.txt")
    with Site() as far:
        link(site, far)
        site.init("--issue")
        site.serve()
        answer = revoke(site, 0)
        # A closed port on this machine says more than a silent `remote`.
        assert "not seen to refuse: jeton reaches no server at 127.0.0.1 21194" in answer, answer
        far.start_vpn()
        assert re.search(f"not in effect at server.conf: .*{ACCEPTED}.* a copy", revoke(site, 1))
        assert site.doctor().results("revocation") == ["fault"]


def another_machine_is_probed_from_here(site: Site, is_old: bool) -> None:
    site.edit("remote ", "remote 192.0.2.12 21194", of="client-common.txt")
    node = site.config.parent
    place: list[Word] = ["--dir", node, "--public-url", "https://192.0.2.11:21443"]
    said(site.run(site.program, "init", *place, "--openvpn", site.vpn, "--issue"), 0)
    site.edit("(config|crl) = ", "", of=site.config)
    with Site() as far:
        link(site, far)
        site.serve("env", "JETON_ADMIN_LISTEN=192.0.2.11:21444")
        far.start_vpn()
        credential = site.jeton("enforce", "add", "far").stdout.strip()
        prober = enforce(site)
        command: list[Word] = ["env", f"SSL_CERT_FILE={node}/tls/cert.pem"]
        command += [old_program() if is_old else site.program, "enforce"]
        command += ["--node", "https://192.0.2.11:21444", "--ca-cert", node / "ca/ca.crt"]
        command += ["--openvpn", far.vpn / "server.conf"]
        writer = far.start("enforce", *command, "--token-file", far.write("secret", credential))

        assert proof(site, 0) == "handshake"
        assert prober.logs("confirmed: far/server.conf refuses"), prober.log
        assert not writer.has_logged("error"), writer.log
        for path in "probes", "probe-result":
            url = f"https://192.0.2.11:21444/enforce/v1/{path}"
            assert far.get(url, "--oauth2-bearer", credential, "--json", "{}") == 401


def an_unknown_instance_accepts_the_device(site: Site) -> None:
    site.add("remote 127.0.0.1 21195 tcp", to="client-common.txt")
    site.start_vpn()
    site.init("--issue")
    site.serve()
    second = sites.SERVER.replace("10.77", "10.78").replace("crl-verify crl.pem\n", "")
    site.write("second.conf", f"{second}port 21195\nproto tcp\n")
    site.start_vpn("second")
    assert f"127.0.0.1 21195/tcp {ACCEPTED}" in revoke(site, 1)
    assert site.doctor().results("revocation") == ["ok", "fault"]


def a_machine_without_openvpn_gets_a_warning(site: Site) -> None:
    site.start_vpn()
    site.init("--issue")
    said(site.run("mount", "--bind", "/dev/null", str(shutil.which("openvpn"))), 0)
    site.serve()
    answer = revoke(site, 0)
    assert re.search("not seen to refuse: .*is not installed.*; install OpenVPN", answer), answer
    assert "warning" in site.doctor().results("handshake")


def a_client_without_inline_logins_probes_a_server_with_passwords(site: Site) -> None:
    """A wrapper stands in for OpenVPN 2.5, which has the same message."""
    wrapper = f"""#!/bin/bash
text=$(cat)
if [[ $text == *'<auth-user-pass>'* ]]; then
    echo "Options error: option 'auth-user-pass' is not expected to be inline (stdin:89)"
    exit 1
fi
exec {shutil.which("openvpn")} "$@" <<<"$text"
"""
    old = site.write(site.dir / "old" / "openvpn", wrapper, 0o755).parent
    site.add("script-security 2", "auth-user-pass-verify /bin/false via-file")
    site.start_vpn()
    site.init("--issue")
    site.serve("env", f"PATH={old}:/usr/bin:/bin")
    assert proof(site, 0) == "handshake"


def doctor_fails_if_a_script_limits_the_depth(site: Site) -> None:
    site.init("--issue")
    site.write("depth.sh", '#!/bin/sh\n[ "$1" -le 1 ]\n', 0o755)
    site.add("script-security 2", "tls-verify depth.sh")
    site.start_vpn()
    site.serve()
    diagnosis = site.doctor()
    assert diagnosis.results("handshake") == ["fault"], diagnosis
    assert "refuses even a valid test device" in revoke(site, 0)


def fail2ban_bans_only_a_real_client(site: Site) -> None:
    """The jail bans at the first line that the usual filters for OpenVPN look for."""
    server = site.start_vpn()
    jail = site.dir / "fail2ban"
    files = f"socket = {jail}/socket\npidfile = {jail}/pid\ndbfile = None\nlogtarget = STDOUT\n"
    site.write(jail / "fail2ban.conf", f"[Definition]\nloglevel = INFO\n{files}")
    failures = r"<ADDR>:\d+ (VERIFY ERROR|TLS Error|TLS Auth Error|Connection reset)"
    site.write(jail / "filter.d/vpn.conf", f"[Definition]\nfailregex = {failures}\n")
    rules = f"enabled = true\nfilter = vpn\nmaxretry = 1\nbackend = polling\nlogpath = {server.path}"
    site.write(jail / "jail.conf", f"[vpn]\n{rules}\n")
    modules = f"PYTHONPATH={FAIL2BAN}/usr/lib/python3/dist-packages"
    program = FAIL2BAN / "usr/bin/fail2ban-server"
    fail2ban = site.start("fail2ban", "env", modules, program, "-f", "-c", jail, "start")
    assert fail2ban.logs("Jail 'vpn' started"), fail2ban.log

    site.init("--issue")
    site.serve()
    profile = site.download("mira")
    assert proof(site, 0) == "handshake"
    assert fail2ban.logs("Ignore 127.0.0.1 by ignoreself")
    with Site() as far:
        link(site, far)
        profile.write_text(profile.read_text().replace("remote 127.0.0.1", "remote 192.0.2.11"))
        far.start("client", "openvpn", "--config", profile)
        assert fail2ban.logs("Ban 192.0.2.12") and not fail2ban.has_logged("Ban 127")


STORIES: dict[str, Callable[[Site], object]] = {
    "harmless, CRL": partial(the_probe_is_harmless, with_gate=False),
    "harmless, gate": partial(the_probe_is_harmless, with_gate=True),
    "lines, CRL": partial(lines_come_back_without_a_restart, with_gate=False),
    "lines, gate": partial(lines_come_back_without_a_restart, with_gate=True),
    "lines, no probe": partial(lines_come_back_without_a_restart, with_gate=False, probes=False),
    "changed gate": a_changed_gate_raises_an_alarm,
    "restart": a_restart_raises_an_alarm,
    "copy": a_copy_of_the_configuration_confirms_nothing,
    "another machine": partial(another_machine_is_probed_from_here, is_old=False),
    "unknown instance": an_unknown_instance_accepts_the_device,
    "no openvpn": a_machine_without_openvpn_gets_a_warning,
    "OpenVPN 2.5": a_client_without_inline_logins_probes_a_server_with_passwords,
    "depth": doctor_fails_if_a_script_limits_the_depth,
}


class Proof(Case):
    def test_only_a_handshake_confirms(self) -> None:
        sites.each(self, STORIES)

    def test_enforce_of_the_last_release_is_confirmed(self) -> None:
        old_program()
        sites.each(self, {"old": partial(another_machine_is_probed_from_here, is_old=True)})

    @long_story
    def test_fail2ban_ignores_the_probe(self) -> None:
        require((FAIL2BAN / "made").exists(), "needs fail2ban: make test-deps")
        sites.each(self, {"fail2ban": fail2ban_bans_only_a_real_client})
