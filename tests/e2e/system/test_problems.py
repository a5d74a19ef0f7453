"""`jeton status` says "No problems." only with evidence, and shows what the other commands know."""

import json
import time
from collections.abc import Callable

import sites
from fixtures import Case
from processes import wait_until
from sites import Site, said
from test_enforce import add_socket, enforce, link
from test_proof import wait_for_proof

METRICS = "127.0.0.1:21900"
REFUSED = "test-device-refused"
SELF_SIGNED = {"links-certificate-self-signed": "warning"}


def levels(site: Site) -> dict[str, str]:
    """Returns the level of each problem of `jeton status`, by its name."""
    done = site.jeton("status", "--format", "json")
    problems = json.loads(done.stdout)["problems"]
    assert all(problem["name"] and problem["remedy"] for problem in problems), problems
    assert done.returncode == any(problem["level"] == "fault" for problem in problems), done
    return {problem["name"]: problem["level"] for problem in problems}


def begin(site: Site) -> None:
    add_socket(site)
    site.start_vpn()
    site.init("--issue")
    site.serve("env", f"JETON_METRICS_LISTEN={METRICS}")


def a_server_refuses_every_new_device(site: Site) -> None:
    site.use_tls_crypt_v2(with_gate=False)
    check = site.write("keys.sh", "#!/bin/sh\n", 0o755)
    site.add("script-security 2", f"tls-crypt-v2-verify {check}")
    begin(site)
    wait_for_proof(site)
    # A tunnel from before the change shows nothing about new connections.
    assert site.dial(site.download("mira")).is_up
    usual = SELF_SIGNED | {"own-key-check": "warning"}
    assert (found := levels(site)) == usual, found

    check.write_text("#!/bin/sh\nexit 1\n")
    wait_until("the fault", lambda: levels(site).get(REFUSED) == "fault", 60)
    assert REFUSED in said(site.jeton("healthcheck"), 0)
    assert f"note: the service has an error: {REFUSED}" in said(site.jeton("config", "check"), 0)
    assert "refuses a valid test device" in said(site.jeton("cluster", "status", "--check"), 1)
    assert site.get(f"http://{METRICS}/metrics", to=site.dir / "metrics") == 200
    assert f'jeton_faults{{name="{REFUSED}"}} 1' in (site.dir / "metrics").read_text()
    site.download("noor")

    check.write_text("#!/bin/sh\n")
    wait_until("the end of the fault", lambda: levels(site) == usual, 60)


def a_real_device_outweighs_a_check_of_names(site: Site) -> None:
    check = site.write("names.sh", '#!/bin/sh\ncase "$2" in *doctor*) exit 1;; esac\n', 0o755)
    site.add("script-security 2", f"tls-verify {check}")
    begin(site)
    wait_until("the warning", lambda: levels(site).get(REFUSED) == "warning", 60)
    # Only a connection from a later second than the server's start counts.
    time.sleep(1)
    assert site.dial(site.download("mira")).is_up
    wait_until("the end of the warning", lambda: REFUSED not in levels(site))


def status_shows_an_open_key_and_a_stopped_server(site: Site) -> None:
    begin(site)
    wait_for_proof(site)
    ledger = site.config.parent / "ledger"
    ledger.chmod(0o755)
    assert (found := levels(site)) == {"configuration": "fault", **SELF_SIGNED}, found
    ledger.chmod(0o700)

    site.servers["server"].kill()
    wait_until("the fault", lambda: levels(site).get("server-not-running") == "fault", 60)
    site.start_vpn()
    wait_until("the end of the warning", lambda: levels(site) == SELF_SIGNED, 60)


def the_gate_has_a_low_limit_on_tasks(site: Site) -> None:
    site.use_tls_crypt_v2()
    start = ["openvpn", "--cd", str(site.vpn), "--config", "server.conf"]
    site.servers["server"] = site.start("server", "prlimit", "--nproc=200", *start)
    assert site.servers["server"].logs(sites.UP)
    site.init()
    site.serve()
    wait_until("the warning", lambda: levels(site).get("gate-task-limit-low") == "warning")
    site.start_vpn()
    wait_until("the end of the warning", lambda: levels(site) == SELF_SIGNED)


def an_address_of_another_machine_stops_answering(site: Site) -> None:
    """A second server with the same keys answers as a router with loopback would."""

    def is_confirmed() -> bool:
        overview = json.loads(site.jeton("status", "--format", "json").stdout)
        return overview.get("profiles", {}).get("is_confirmed", False)

    site.edit("remote ", "remote 192.0.2.12 21194", of="client-common.txt")
    with Site() as far:
        link(site, far)
        site.start_vpn()
        site.init()
        site.serve()
        enforce(site)
        assert (found := levels(site)) == SELF_SIGNED, found

        router = far.start_vpn()
        wait_until("an answer", is_confirmed, 60)
        assert not router.has_logged("VERIFY"), router.log
        router.kill()
        wait_until("the warning", lambda: "vpn-address-unreachable" in levels(site), 60)


STORIES: dict[str, Callable[[Site], object]] = {
    "silent address": an_address_of_another_machine_stops_answering,
    "all refused": a_server_refuses_every_new_device,
    "check of names": a_real_device_outweighs_a_check_of_names,
    "limit on tasks": the_gate_has_a_low_limit_on_tasks,
    "files and process": status_shows_an_open_key_and_a_stopped_server,
}


class Problems(Case):
    def test_status_needs_evidence(self) -> None:
        sites.each(self, STORIES)
