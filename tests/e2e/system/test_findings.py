"""Findings beside a real server: a running node notices a change, the real client agrees, no use is
spent, and the advice that jeton prints mends it."""

import json
import re
import shlex
import shutil
import signal
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

import sites
from processes import must, wait_until
from sites import Site, said
from tiers import long_story

TEMPLATE = "client-common.txt"
METRICS = "127.0.0.1:21900"
PUSHED = "compress lz4-v2", 'push "compress lz4-v2"'

# A refused client waits for this long. Load only makes it fail sooner.
SILENCE_S = 2
# The start of a server changes no file, so only the periodic look, after up to 60 s, may notice it.
NEXT_LOOK_S = 90


def configure(site: Site, section: str, line: str) -> None:
    """Sets a key of jeton.toml."""
    key = line.split()[0]
    text = site.config.read_text()
    if f"\n[{section}]\n" not in text:
        text += f"\n[{section}]\n"
    head, title, rest = text.partition(f"\n[{section}]\n")
    own, bracket, others = rest.partition("\n[")
    own = re.sub(f"(?m)^{key} = .*$", "", own)
    site.config.write_text(f"{head}{title}{line}\n{own}{bracket}{others}")


def template(site: Site) -> Path:
    return site.config.parent / re.findall(r'(?m)^template = "(.*)"', site.config.read_text())[0]


def begin(site: Site, *options: str, under: tuple[str, ...] = ()) -> None:
    site.start_vpn()
    site.init(*options)
    configure(site, "metrics", f'listen = "{METRICS}"')
    if not under:
        site.serve()


def metric(site: Site, level: str, name: str) -> int:
    page = site.run("curl", "--noproxy", "*", "-s", f"http://{METRICS}/metrics").stdout
    counts = re.findall(rf'jeton_vpn_{level}s{{finding="{name}"}} (\d+)', page)
    assert counts, page
    return sum(map(int, counts))


def checked(site: Site) -> dict[str, Any]:
    done = site.jeton("config", "check", "--format", "json")
    result: dict[str, Any] = json.loads(done.stdout)
    assert done.returncode == bool(result["faults"]), done
    return result


def is_clean(site: Site) -> bool:
    result = checked(site)
    return not result["faults"] and not result["warnings"]


def noticed(site: Site, name: str, level: str = "fault", is_urgent: bool = False) -> str:
    """Waits until the node has a finding, and returns it as `config check` prints it. The node counts
    an urgent warning as a fault."""
    counted = "fault" if is_urgent else level
    wait_until(f"the {counted} {name}", lambda: metric(site, counted, name) > 0, NEXT_LOOK_S)
    result = checked(site)
    found: list[str] = [line for line in result[f"{level}s"] if line.startswith(f"{name}: ")]
    assert found, result
    return found[0]


def gone(site: Site, name: str) -> None:
    wait_until(f"the end of {name}", lambda: metric(site, "(?:fault|warning)", name) == 0, NEXT_LOOK_S)
    result = checked(site)
    assert not any(name in line for line in result["faults"] + result["warnings"]), result


def follow(site: Site, finding: str) -> None:
    """Does what a finding says, by its words alone."""
    if found := re.search(r"write `(\S+)([^`]*)` in (\S+?);?( |$)", finding):
        option, rest, file = found[1], found[2], Path(found[3])
        file.write_text(re.sub(f"(?m)^{option} .*\n", "", file.read_text()) + f"{option}{rest}\n")
    elif found := re.search(r"from (\S+), and put the key of (\S+) there", finding):
        site.add(f"<tls-auth>\n{Path(found[2]).read_text()}</tls-auth>", to=found[1])
    elif found := re.search(r"remove `(\S+)` from (\S+)", finding):
        site.edit(found[1], "", of=found[2])
    elif found := re.search(r"add (`.*`) to (\S+),", finding):
        site.add(*re.findall(r"`(.*?)`", found[1]), to=found[2])
    elif found := re.search(r'set `(\w+)\.(\w+ = ".*?")`', finding):
        configure(site, found[1], found[2])
    elif found := re.search(r'set `profiles\.(\w+)` to (".*?")', finding):
        site.edit("tls_(auth|crypt)", f"{found[1]} = {found[2]}", of=site.config)
    else:
        command = re.findall(r"run `(.*?)`", finding)[0]
        jeton = shlex.join([str(site.program), "--config", str(site.config)])
        tools = f'jeton() {{ {jeton} "$@"; }}'
        said(site.run("sh", "-c", f"{tools}; {command}"), 0)
    if "restart the server" in finding:
        site.start_vpn()
    if "reload jeton" in finding or "`profiles." in finding:
        site.node.process.send_signal(signal.SIGHUP)


def story(
    name: str,
    change: Callable[[Site], object],
    *init: str,
    mend: Callable[[Site, str], object] = follow,
) -> Callable[[Site], None]:
    """After `change` of the server, no profile connects. `mend` is for advice that leaves a choice."""

    def run(site: Site) -> None:
        begin(site, *init)
        old, link = site.download("mira"), site.mint("mira")
        change(site)
        site.start_vpn()
        finding = noticed(site, name)
        wait_until("the refusal", lambda: site.get(link, "--head") == 503, NEXT_LOOK_S)
        assert site.get(link) == 503
        assert not site.connects(old, wait_s=SILENCE_S), finding
        mend(site, finding)
        gone(site, name)
        wait_until("the link", lambda: site.get(link, "--head") == 200, NEXT_LOOK_S)
        assert site.get(link, to=site.dir / "new.ovpn") == 200
        assert site.connects(site.dir / "new.ovpn"), finding

    return run


def adding(*lines: str) -> Callable[[Site], None]:
    return lambda site: site.add(*lines)


def new_key(site: Site) -> None:
    must(["openvpn", "--genkey", "secret", site.vpn / "new.key"])
    site.edit("tls-crypt ", "tls-auth new.key 0")


def expired_list(site: Site) -> None:
    site.expire_crl()


def rules_by_name(site: Site) -> None:
    site.write("ccd/mira", "")
    site.add("client-config-dir ccd", "ccd-exclusive")


def closed_script(site: Site) -> None:
    site.write("admit", "#!/bin/sh\n", 0o700)
    site.add("script-security 2", "client-connect admit")


def closed_authorities(site: Site) -> None:
    name = site.run("openssl", "x509", "-hash", "-noout", "-in", site.vpn / "ca.crt").stdout.strip()
    site.write(f"trusted/{name}.0", (site.vpn / "ca.crt").read_text(), 0o600)
    site.edit("ca ", "capath trusted")


def closed_rules(site: Site) -> None:
    rules_by_name(site)
    (site.vpn / "ccd").chmod(0o700)


def foreign_certificate(site: Site) -> None:
    other = site.dir / "other" / "pki"
    other.parent.mkdir()
    for words in ["init-pki"], ["--req-cn=Other", "build-ca", "nopass"]:
        sites.easy_rsa(other, *words)
    sites.easy_rsa(other, "build-server-full", "gateway", "nopass")
    for name in "issued/gateway.crt", "private/gateway.key":
        shutil.copy(other / name, site.vpn)


def trust_it_in_the_template(site: Site, finding: str) -> None:
    assert f"`<ca>` in {template(site)}" in finding
    authorities = "".join((pki / "ca.crt").read_text() for pki in (site.pki, site.dir / "other/pki"))
    site.add(f"<ca>\n{authorities}</ca>", to=template(site))


def correct_the_remote(site: Site, finding: str) -> None:
    assert f"correct `remote` in {template(site)}" in finding
    site.edit("remote ", "remote 127.0.0.2 21194", of=template(site))


def take_all_names(site: Site, finding: str) -> None:
    assert "change `verify-x509-name`" in finding
    site.edit("verify-x509-name ", "")
    site.start_vpn()


def the_gate_cannot_run(site: Site) -> None:
    site.use_tls_crypt_v2()
    story("gate-cannot-run", lambda site: site.edit("script-security ", ""))(site)


def the_remote_is_a_placeholder(site: Site) -> None:
    begin(site)
    link = site.mint("mira")
    site.edit("remote ", "remote YOUR_SERVER_IP 21194", of=template(site))
    assert f"there, in {template(site)}" in noticed(site, "remote-no-host")
    wait_until("the refusal", lambda: site.get(link, "--head") == 503, NEXT_LOOK_S)
    site.edit("remote ", "remote 127.0.0.1 21194", of=template(site))
    gone(site, "remote-no-host")
    assert site.get(link) == 200


def only_the_list_knows_of_a_revocation(site: Site) -> None:
    begin(site)
    old, index = site.download("noor"), (site.pki / "index.txt").read_text()
    kept = shutil.copytree(site.pki, site.dir / "kept")
    sites.easy_rsa(kept, "revoke", "noor")
    sites.easy_rsa(kept, "gen-crl")
    site.write("crl.pem", (kept / "crl.pem").read_text())
    assert (site.pki / "index.txt").read_text() == index
    assert "noor" in noticed(site, "client-revoked", "warning")
    assert not site.connects(old, wait_s=SILENCE_S)
    assert site.get(site.mint("noor")) == 404
    assert site.connects(site.download("mira"))


def no_one_checks_the_password(site: Site) -> None:
    begin(site)
    configure(site, "profiles", 'passwords = "with-certificate"')
    site.node.process.send_signal(signal.SIGHUP)
    finding = noticed(site, "password-unchecked", "warning")
    assert site.connects(site.download("mira"), "--auth-user-pass", site.write("login", "any\nthing\n"))
    follow(site, finding)
    gone(site, "password-unchecked")
    assert site.connects(site.download("mira"))


def a_profile_has_no_certificate(site: Site) -> None:
    begin(site)
    profile = site.by_hand("mira")
    text = re.sub("(?s)<cert>.*</key>\n", "", profile.read_text())
    profile.write_text(f"{text}<auth-user-pass>\nmira\nsesame\n</auth-user-pass>\n")
    diagnosis = site.doctor(profile)
    assert diagnosis.results("certificate-required") == ["fault"], diagnosis
    # The server would not start with it.
    assert "verify-client-cert" not in str(diagnosis)
    site.add("script-security 2", "auth-user-pass-verify /bin/true via-file")
    site.start_vpn()
    assert not site.connects(profile, wait_s=SILENCE_S)
    site.add(re.findall("give the server `(.*?)`", str(site.doctor(profile)))[0])
    site.start_vpn()
    assert not site.doctor(profile).has_fault
    assert site.connects(profile)


def the_service_cannot_write_the_list(site: Site) -> None:
    begin_as_service(site, "--issue")
    site.node.stop()
    configure(site, "gate", 'crl = "ledger/crl.pem"')
    site.serve(*AS_NODE)
    profile = site.download("mira")
    site.jeton("revoke", "--downloads", "--user", "mira", "--wait", "0")
    assert "start `jeton enforce`" in noticed(site, "crl-file-differs")
    assert site.connects(profile)
    site.start("enforce", site.program, "enforce", "--config", site.config)
    wait_until("the list", lambda: not checked(site)["faults"])
    assert not site.connects(profile, wait_s=SILENCE_S)


def the_rules_are_closed(site: Site) -> None:
    site.use_tls_crypt_v2()
    begin(site)
    profile = site.download("mira")
    said(site.jeton("revoke", "--downloads", "--user", "mira"), 0)
    said(site.run("chmod", "700", "/var/cache/jeton"), 0)
    # The gate still reads the rules that root keeps beside the server.
    assert checked(site)["faults"] == []
    assert not site.connects(profile, wait_s=SILENCE_S)
    site.node.stop()
    (site.vpn / "jeton-gate.rules").unlink()
    (finding,) = checked(site)["faults"]
    assert finding.startswith("gate-rules-unread: "), finding
    follow(site, finding)
    assert checked(site)["faults"] == []
    assert not site.connects(profile, wait_s=SILENCE_S)
    site.serve()
    assert site.connects(site.download("noor"))


def the_authority_could_certify_a_server(site: Site) -> None:
    begin(site, "--issue")
    site.node.stop()
    own, request = site.config.parent / "ca", site.pki / "reqs/open.req"
    must(["openssl", "req", "-new", "-key", own / "ca.key", "-subj", "/CN=open", "-out", request])
    site.easy_rsa("sign-req", "ca", "open")
    must(["openssl", "x509", "-in", site.pki / "issued/open.crt", "-out", own / "ca.crt"])
    site.add((site.pki / "ca.crt").read_text(), to=own / "ca.crt")
    site.serve()
    assert "Replace the CA" in noticed(site, "authority-signs-servers", "warning")
    said(site.jeton("ca", "new", "--parent", site.pki, "--dir", site.config.parent / "ca2"), 0)
    configure(site, "profiles", 'ca_cert = "ca2/ca.crt"')
    configure(site, "profiles", 'ca_key = "ca2/ca.key"')
    site.node.process.send_signal(signal.SIGHUP)
    gone(site, "authority-signs-servers")
    assert site.connects(site.download("mira"))


def an_included_file_is_missing(site: Site) -> None:
    begin(site)
    site.add("config more.conf")
    assert "more.conf" in noticed(site, "server-unreadable", "warning")
    assert site.connects(site.download("mira"))
    site.write("more.conf", "verb 3\n")
    gone(site, "server-unreadable")


def tls_auth_story(name: str, change: Callable[[Site], object]) -> Callable[[Site], None]:
    def run(site: Site) -> None:
        site.edit("tls-crypt ", "tls-auth tc.key 0")
        story(name, change)(site)

    return run


def every_place_says_it(site: Site) -> None:
    begin(site, "--issue")
    link = site.mint("mira")
    assert is_clean(site)
    site.edit("proto ", "proto tcp")
    # The running server is still the old one.
    noticed(site, "protocol-differs")
    noticed(site, "server-not-restarted", "warning")
    assert site.connects(site.download("mira"))
    site.start_vpn()
    wait_until("the refusal", lambda: site.get(link, "--head") == 503, NEXT_LOOK_S)
    assert "protocol-differs" in said(site.jeton("mint", "--user", "mira"), 0)
    assert "protocol-differs" in said(site.jeton("healthcheck"), 0)
    assert "alarm: protocol-differs" in said(site.jeton("cluster", "status", "--check"), 1)
    assert site.node.has_logged("ERROR.*protocol-differs")
    # Revoking stays possible.
    site.node.stop()
    site.serve()
    assert site.get(link) == 503
    said(site.jeton("revoke", "--user", "noor"), 0)
    configure(site, "openvpn", 'ignore = ["protocol-differ"]')
    assert 'did you mean "protocol-differs"' in said(site.jeton("config", "check"), 1)
    configure(site, "openvpn", 'ignore = ["protocol-differs"]')
    site.node.process.send_signal(signal.SIGHUP)
    gone(site, "protocol-differs")
    assert site.get(link) == 200


def one_good_instance_is_enough(site: Site) -> None:
    begin(site)
    second = site.write("tcp.conf", sites.SERVER.replace("udp", "tcp").replace("10.77", "10.78"))
    configure(site, "openvpn", f'config = ["{site.vpn}/server.conf", "{second}"]')
    site.node.process.send_signal(signal.SIGHUP)
    assert is_clean(site)
    site.add("remote 127.0.0.1 21194 tcp", to=template(site))
    site.add("data-ciphers AES-256-CBC", to="tcp.conf")
    noticed(site, "cipher-differs", "warning")
    assert site.connects(site.download("mira"))


def the_unit_has_options(site: Site) -> None:
    site.init()
    site.add("data-ciphers AES-256-CBC", to=template(site))
    assert "cipher-differs" in str(checked(site)["faults"])
    # Fedora's unit has such a list.
    ciphers = ["--data-ciphers", "AES-256-GCM:AES-256-CBC"]
    server = site.start("server", "openvpn", *ciphers, "--cd", site.vpn, "--config", "server.conf")
    assert server.logs(sites.UP)
    site.serve()
    assert checked(site)["faults"] == []
    assert site.connects(site.download("mira"))


def another_port_stops_nothing(site: Site) -> None:
    begin(site)
    site.edit("port ", "port 21195")
    site.start_vpn()
    finding = noticed(site, "port-differs", "warning")
    site.download("mira")
    follow(site, finding)
    gone(site, "port-differs")
    assert site.connects(site.download("mira"))


def ends_are_known_ahead(site: Site) -> None:
    begin(site)
    site.easy_rsa("gen-crl", days_ago=175)
    site.copy("crl.pem")
    finding = noticed(site, "crl-expires", "warning", is_urgent=True)
    assert "warning: crl-expires" in said(site.jeton("mint", "--user", "mira"), 0)
    follow(site, finding)
    gone(site, "crl-expires")
    site.easy_rsa("--days=20", "build-server-full", "short", "nopass")
    site.copy("issued/short.crt", "private/short.key")
    site.edit("cert ", "cert short.crt")
    site.edit("key ", "key short.key")
    finding = noticed(site, "certificate-expires", "warning")
    assert "the server's certificate" in finding
    assert "certificate-expires" not in said(site.jeton("mint", "--user", "mira"), 0)
    profile = site.download("mira")
    follow(site, finding)
    gone(site, "certificate-expires")
    assert site.connects(profile)


def keys_follow_the_groups(groups: str) -> Callable[[Site], None]:
    def run(site: Site) -> None:
        site.easy_rsa("--use-algo=rsa", "build-server-full", "rsa", "nopass")
        site.copy("issued/rsa.crt", "private/rsa.key")
        site.edit("cert ", "cert rsa.crt")
        site.edit("key ", "key rsa.key")
        site.add(f"tls-groups {groups}", "tls-version-max 1.2", *PUSHED)
        begin(site, "--issue")
        assert checked(site)["faults"] == []
        assert site.connects(site.download("mira"))

    return run


def the_gate_is_missing(site: Site) -> None:
    site.use_tls_crypt_v2(with_gate=False)
    site.program = site.public_program()
    begin(site)
    finding = noticed(site, "gate-missing")
    site.download("mira")
    follow(site, finding)
    gone(site, "gate-missing")
    assert site.connects(site.download("mira"))


def the_list_is_not_read(site: Site) -> None:
    site.edit("crl-verify ", "")
    begin(site, "--issue")
    follow(site, noticed(site, "crl-verify-missing"))
    gone(site, "crl-verify-missing")
    site.edit("crl-verify ", f"crl-verify {site.pki}/crl.pem")
    for _ in range(3):
        wait_until("the fault", lambda: metric(site, "fault", "crl-unreadable") > 0, NEXT_LOOK_S)
        for finding in checked(site)["faults"]:
            # Root makes the file readable by itself, but changes no directory.
            if "jeton-enforce" not in finding:
                follow(site, finding)
        if not any("setfacl" in finding for finding in checked(site)["faults"]):
            break
    site.start_vpn()
    gone(site, "crl-unreadable")
    assert site.connects(site.download("mira"))


def revoked_in_the_pki(site: Site) -> None:
    begin(site, "--issue")
    site.download("mira")
    for user in "mira", "noor":
        site.easy_rsa("revoke", user)
    site.easy_rsa("gen-crl")
    site.copy("crl.pem")
    finding = noticed(site, "revoked-user-has-downloads", "warning")
    assert metric(site, "warning", "revoked-user-has-downloads") == 1
    follow(site, finding)
    gone(site, "revoked-user-has-downloads")


def the_crl_lacks_a_revocation(site: Site) -> None:
    begin(site, "--issue")
    profile = site.by_hand("noor")
    site.easy_rsa("revoke", "noor")
    finding = noticed(site, "pki-revocations-missing")
    assert '"noor"' in finding
    assert finding in json.loads(site.jeton("healthcheck", "--format", "json").stdout)["warnings"]
    assert site.connects(profile)
    follow(site, finding)
    gone(site, "pki-revocations-missing")
    assert not site.connects(profile, wait_s=SILENCE_S)
    assert site.connects(site.download("mira"))


def a_second_crl_verify_hides_a_revocation(site: Site) -> None:
    site.write("last.pem", (site.vpn / "crl.pem").read_text())
    site.add("crl-verify last.pem")
    begin(site)
    profile = site.by_hand("noor")
    site.easy_rsa("revoke", "noor")
    site.easy_rsa("gen-crl")
    site.copy("crl.pem")
    noticed(site, "crl-verify-overridden")
    assert site.connects(profile)
    site.edit("crl-verify last", "")
    site.start_vpn()
    gone(site, "crl-verify-overridden")
    assert not site.connects(profile, wait_s=SILENCE_S)


def the_gate_has_no_room(site: Site) -> None:
    site.use_tls_crypt_v2()
    site.init()
    site.serve()
    profile = site.download("mira")
    tmp = site.dir / "full"
    tmp.mkdir()
    # Only the server has this mount, as with systemd's PrivateTmp.
    fill = 'mount -t tmpfs -o size=4k none "$TMPDIR" && echo >"$TMPDIR/fill" && exec "$@"'
    private = ["env", f"TMPDIR={tmp}", "unshare", "--mount", "sh", "-c", fill, "sh"]
    server = site.start("server", *private, "openvpn", "--cd", site.vpn, "--config", "server.conf")
    site.servers["server"] = server
    assert server.logs(sites.UP)
    (finding,) = checked(site)["faults"]
    assert finding.startswith("gate-tmp-dir-full: ") and str(tmp) in finding, finding
    assert not site.connects(profile, wait_s=SILENCE_S)
    follow(site, finding)
    assert checked(site)["faults"] == []
    assert site.connects(profile)


def a_second_authority(site: Site) -> None:
    begin(site, "--issue")
    wait_until("the list", lambda: (site.vpn / "crl.pem").read_text().count("BEGIN") == 2)
    site.node.stop()
    site.config = site.dir / "second" / "jeton.toml"
    site.init("--issue")
    assert any(line.startswith("other-authority: ") for line in checked(site)["warnings"])


def one_users_trouble(site: Site) -> None:
    site.easy_rsa("build-client-full", "omar", "nopass")
    (site.pki / "private/omar.key").unlink()
    rules_by_name(site)
    begin(site)
    assert "for noor" in noticed(site, "user-not-admitted", "warning")
    result = checked(site)
    assert result["faults"] == [] and "key of omar" in str(result["warnings"]), result
    link = site.mint("noor")
    assert [site.get(link), site.get(site.mint("omar"))] == [404, 404]
    assert site.connects(site.download("mira"))
    site.write("ccd/noor", "")
    gone(site, "user-not-admitted")
    assert site.get(link) == 200
    site.write("ccd/noor", "disable\n")
    assert "`disable`" in said(site.jeton("mint", "--user", "noor"), 0)


AS_NODE = ("setpriv", "--reuid", "games", "--regid", "games", "--clear-groups")


def begin_as_service(site: Site, *options: str) -> None:
    """Does what the units of the packages do."""
    site.program = site.public_program()
    begin(site, *options, under=AS_NODE)
    site.config.write_text(re.sub("(?m)^(audit|crl|rules) = .*$", "", site.config.read_text()))
    must(["chown", "-R", "games", site.config.parent / "ledger"])
    assert "warning" not in said(site.jeton("config", "grant"), 0)
    site.serve(*AS_NODE)


def node_can(site: Site, access: str, path: Path) -> bool:
    return site.run(*AS_NODE, "test", access, path).returncode == 0


def the_service_gets_no_secret(site: Site) -> None:
    key = (site.vpn / "gateway.key").read_text()
    site.edit("key ", f"<key>\n{key}</key>")
    site.write("password", "sesame-4711\n")
    site.add("management socket unix password")
    # Only their directory protects them. The node gets a copy of the TLS key.
    (site.vpn / "server.conf").chmod(0o644)
    must(["chgrp", "nogroup", site.vpn])
    site.add("group nogroup")
    site.vpn.chmod(0o750)
    begin_as_service(site, "--issue")
    site.start_vpn()
    assert not node_can(site, "-x", site.vpn)
    assert not node_can(site, "-r", site.vpn / "server.conf")
    assert not node_can(site, "-r", site.vpn / "password")
    assert (site.vpn / "socket").exists() and not node_can(site, "-w", site.vpn / "socket")
    published = site.config.with_suffix(".openvpn.json").read_text()
    secrets = ["sesame", key.splitlines()[1], (site.vpn / "tc.key").read_text().splitlines()[5]]
    assert not any(secret in published for secret in secrets)
    assert checked(site)["warnings"] == []
    assert site.connects(site.download("mira"))
    site.start("grant", site.program, "config", "grant", "--follow", "--config", site.config)
    link = site.mint("mira")
    site.edit("proto ", "proto tcp")
    site.start_vpn()
    wait_until("the refusal", lambda: site.get(link, "--head") == 503, NEXT_LOOK_S)


def access_lasts(site: Site) -> None:
    # As on Fedora, where the installer gives all to the server's user.
    must(["chown", "-R", "daemon:", site.vpn.parent])
    site.edit("user ", "user daemon")
    begin_as_service(site)
    assert checked(site)["warnings"] == []
    link = site.mint("mira")
    site.easy_rsa("revoke", "noor")
    assert site.get(link) == 503
    follow(site, noticed(site, "profiles-unreadable"))
    gone(site, "profiles-unreadable")
    site.start("grant", site.program, "config", "grant", "--follow", "--config", site.config)
    site.easy_rsa("build-server-full", "second", "nopass")
    site.easy_rsa("build-client-full", "omar", "nopass")
    link = site.mint("omar")
    wait_until("the new user", lambda: site.get(link, "--head") == 200)
    assert site.connects(site.download("omar"))
    for name in "ca", "gateway", "second":
        assert not node_can(site, "-r", site.pki / f"private/{name}.key"), name


def a_link_leads_to_no_file_of_root(site: Site) -> None:
    must(["chown", "-R", "daemon:", site.vpn.parent])
    begin_as_service(site)
    secret = site.write(site.dir / "secret", "of root", 0o600)
    key = site.pki / "private/noor.key"
    key.unlink()
    key.symlink_to(secret)
    assert f"no access to {key}" in said(site.jeton("config", "grant"), 0)
    assert not node_can(site, "-r", secret)


def advice_keeps_the_service_working(site: Site) -> None:
    begin_as_service(site, "--issue")
    (site.vpn / "tc.key").chmod(0o644)
    (warning,) = checked(site)["warnings"]
    follow(site, f"run `{warning.rpartition(': ')[2]}`")
    assert checked(site)["warnings"] == []
    site.download("mira")


class Findings(unittest.TestCase):
    def test_a_fault_spends_no_use_and_its_advice_mends_it(self) -> None:
        stories = {
            "cipher-differs": story("cipher-differs", adding("data-ciphers AES-256-CBC")),
            "capath": story("client-not-trusted", closed_authorities),
            "control-key-differs": story("control-key-differs", new_key),
            "gate-cannot-run": the_gate_cannot_run,
            "crl-expired": story("crl-expired", expired_list, "--issue"),
            "name-rules-bypassed": story("name-rules-bypassed", rules_by_name, "--issue"),
        }
        sites.each(self, stories)

    @long_story
    def test_the_real_client_agrees_with_the_other_faults(self) -> None:
        stories = {
            "pushed": story("framing-differs", adding(*PUSHED)),
            "opt-verify": story("framing-differs", adding("opt-verify", "tun-mtu 1400")),
            "digest-differs": tls_auth_story("digest-differs", adding("auth SHA256")),
            "key-direction-differs": tls_auth_story(
                "key-direction-differs", lambda site: site.edit("tls-auth ", "tls-auth tc.key")
            ),
            "script-cannot-run": story("script-cannot-run", closed_script),
            "client-config-unreadable": story("client-config-unreadable", closed_rules),
            "tls-differs": story("tls-differs", adding("tls-ciphersuites TLS_AES_128_CCM_SHA256")),
            "address-differs": story("address-differs", adding("local 127.0.0.2"), mend=correct_the_remote),
            "server-not-trusted": story(
                "server-not-trusted", foreign_certificate, mend=trust_it_in_the_template
            ),
            "client-name-refused": story(
                "client-name-refused", adding("verify-x509-name Staff- name-prefix"), mend=take_all_names
            ),
            "remote-no-host": the_remote_is_a_placeholder,
            "crl-invalid": story("crl-invalid", lambda site: site.write("crl.pem", "text\n")),
        }
        sites.each(self, stories)

    def test_the_node_watches_the_server(self) -> None:
        stories = [
            every_place_says_it,
            the_unit_has_options,
            the_gate_is_missing,
            revoked_in_the_pki,
            one_users_trouble,
            a_profile_has_no_certificate,
            the_crl_lacks_a_revocation,
            the_gate_has_no_room,
        ]
        curve = {"secp521r1": keys_follow_the_groups("secp521r1")}
        sites.each(self, {one.__name__: one for one in stories} | curve)

    @long_story
    def test_the_node_notices_the_other_findings(self) -> None:
        plain = [
            one_good_instance_is_enough,
            another_port_stops_nothing,
            ends_are_known_ahead,
            the_list_is_not_read,
            a_second_authority,
            a_second_crl_verify_hides_a_revocation,
            only_the_list_knows_of_a_revocation,
            no_one_checks_the_password,
            the_authority_could_certify_a_server,
            the_rules_are_closed,
            an_included_file_is_missing,
        ]
        curve = {"X25519": keys_follow_the_groups("X25519")}
        sites.each(self, {one.__name__: one for one in plain} | curve)

    def test_the_service_has_the_access_that_it_needs_and_no_more(self) -> None:
        stories = [
            the_service_gets_no_secret,
            access_lasts,
            the_service_cannot_write_the_list,
            a_link_leads_to_no_file_of_root,
            advice_keeps_the_service_working,
        ]
        sites.each(self, {one.__name__: one for one in stories})
