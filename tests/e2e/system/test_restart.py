"""A restart of the VPN server is pending only if something that matters differs from what it loaded."""

import json
from collections.abc import Callable

import sites
from fixtures import Case
from processes import wait_until
from sites import URL, Site, said
from test_enforce import add_socket, confirms
from test_grant import prepare

RESTART = "server-not-restarted"


def problems(site: Site) -> dict[str, str]:
    """Returns the problems of `status`, apart from the test's self-signed HTTPS certificate."""
    found = json.loads(site.jeton("status", "--format", "json").stdout)["problems"]
    causes = {problem["name"]: problem["cause"] for problem in found}
    causes.pop("links-certificate-self-signed", None)
    return causes


def block(site: Site, user: str) -> str:
    site.assign_as_named()
    done = site.jeton("user", "block", user, "--wait", 60, "--format", "json")
    return str(json.loads(done.stdout)["verdict"])


def revoke_in_pki(site: Site, user: str) -> None:
    site.easy_rsa("revoke", user)
    site.easy_rsa("gen-crl")
    site.copy("crl.pem")


def start_questions(site: Site) -> int:
    """Returns how often jeton has asked the server when it started."""
    return site.servers["server"].log.count("CMD 'state all'")


def setup(site: Site) -> None:
    place = ["--dir", site.config.parent, "--public-url", URL, "--openvpn", site.vpn]
    said(site.run(site.program, "setup", "--yes", "--no-acme", *place), 0)


def a_declined_optional_restart_and_harmless_edits_cost_nothing(site: Site) -> None:
    add_socket(site)
    revoke_in_pki(site, "noor")
    site.start_vpn()
    site.copy("ca.crt")
    setup(site)
    assert "capath" in (site.vpn / "server.conf").read_text()
    site.add("# a remark", 'push "route 10.1.0.0 255.255.0.0"', "verb 4", "route 10.2.0.0 255.255.0.0")
    site.edit("crl-verify ", f"crl-verify {site.vpn}/crl.pem")
    for name in "ca.crt", "gateway.crt", "gateway.key", "tc.key":
        (site.vpn / name).touch()
    site.serve()
    site.download("dora")
    assert [block(site, "dora"), block(site, "noor")] == ["out", "out"]
    assert not problems(site)
    assert start_questions(site) == 0


def a_real_change_is_pending_until_it_is_loaded_or_undone(site: Site) -> None:
    add_socket(site)
    site.start_vpn()
    site.init("--issue")
    site.serve()
    site.download("dora")
    wait_until("the confirmation", lambda: confirms(site))
    site.add("duplicate-cn")
    wait_until("the warning", lambda: "`duplicate-cn`" in problems(site).get(RESTART, ""))
    assert block(site, "dora") == "unchecked"
    site.edit("duplicate-cn", "")
    wait_until("its end", lambda: RESTART not in problems(site))

    site.easy_rsa("build-server-full", "next", "nopass")
    site.write("gateway.crt", (site.pki / "issued/next.crt").read_text())
    site.write("gateway.key", (site.pki / "private/next.key").read_text(), 0o600)
    wait_until("the warning", lambda: "`cert`, `key`" in problems(site).get(RESTART, ""))
    assert start_questions(site) == 0
    site.start_vpn()
    wait_until("its end", lambda: RESTART not in problems(site))


def without_a_record_a_probe_settles_only_devices_from_jeton(site: Site) -> None:
    add_socket(site)
    revoke_in_pki(site, "noor")
    site.start_vpn()
    site.add("# written before jeton first saw the server")
    site.init("--issue")
    site.serve()
    site.download("dora")
    assert block(site, "dora") == "out"
    wait_until("no warning", lambda: RESTART not in problems(site))
    assert block(site, "noor") == "unchecked"


def a_replaced_crl_counts_until_a_later_crl_or_a_restart(site: Site) -> None:
    add_socket(site)
    site.easy_rsa("gen-crl")
    site.copy("crl.pem")
    site.start_vpn()
    site.init()
    site.serve()
    site.assign_as_named()
    site.jeton("doctor")
    site.easy_rsa("revoke", "noor")
    site.easy_rsa("gen-crl", days_ago=1)
    site.copy("crl.pem")
    assert block(site, "noor") == "open"
    site.start_vpn()
    assert block(site, "noor") == "out"


def the_entries_of_a_grant_need_no_restart(site: Site) -> None:
    site.edit("key gateway", "")
    site.add("<key>", (site.vpn / "gateway.key").read_text(), "</key>")
    (site.vpn / "server.conf").chmod(0o644)
    prepare(site, "issue")
    site.start_vpn()
    before = (site.vpn / "server.conf").stat().st_ctime_ns
    site.jeton("config", "grant")
    assert (site.vpn / "server.conf").stat().st_ctime_ns > before
    assert RESTART not in said(site.jeton("doctor"))


def a_missing_line_is_one_problem(site: Site) -> None:
    add_socket(site)
    site.edit("crl-verify ", "")
    site.start_vpn()
    setup(site)
    site.serve()
    site.download("dora")
    wait_until("one problem", lambda: list(problems(site)) == ["revocations-not-in-effect"])
    site.start_vpn()
    wait_until("no problem", lambda: not problems(site))


def a_probe_leaves_no_client_in_the_status_file(site: Site) -> None:
    add_socket(site)
    status = site.dir / "status.log"
    # Without help, the server would keep the handshakes for longer than the test waits.
    site.add(f"status {status} 1", "hand-window 3600")
    server = site.start_vpn()
    site.init("--issue")
    site.serve()
    wait_until("the confirmation", lambda: confirms(site))
    assert server.logs("client-kill")
    wait_until("the end of the handshakes", lambda: "doctor" not in status.read_text())


class PendingRestart(Case):
    def test_only_a_difference_that_matters_needs_a_restart(self) -> None:
        stories: list[Callable[[Site], None]] = [
            a_declined_optional_restart_and_harmless_edits_cost_nothing,
            a_real_change_is_pending_until_it_is_loaded_or_undone,
            without_a_record_a_probe_settles_only_devices_from_jeton,
            a_replaced_crl_counts_until_a_later_crl_or_a_restart,
            the_entries_of_a_grant_need_no_restart,
            a_missing_line_is_one_problem,
            a_probe_leaves_no_client_in_the_status_file,
        ]
        sites.each(self, {story.__name__: story for story in stories})
