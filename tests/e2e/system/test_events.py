"""jeton waits for events, and misses nothing that polling would have found.

`jeton enforce` also looks every five seconds, which would hide a missed event. So each change is made
several times, each right after the last reaction, and most reactions must come well before that.
"""

import json
import shutil
import statistics
import time
from collections.abc import Callable
from pathlib import Path

import sites
from fixtures import Case
from processes import JETON, old_program, wait_until
from sites import Process, Site, said
from test_enforce import (
    AS_SERVICE,
    add_socket,
    confirms,
    enforce,
    is_refused,
    revoke,
    serve_without_rights,
)

RECHECK_S = 5
ROUNDS = 5


def seconds(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return time.monotonic() - began


def start(site: Site) -> None:
    """Starts a service that cannot write the server's files itself."""
    add_socket(site)
    site.start_vpn()
    site.init("--issue")
    serve_without_rights(site)


def has_both_crls(site: Site) -> bool:
    return site.run("cat", site.vpn / "crl.pem").stdout.count("END X509 CRL") == 2


def assert_restores_at_once(site: Site, script: str) -> None:
    """Runs a script that leaves only the PKI's CRL `$new` in `$vpn/crl.pem`."""
    new = shutil.copy(site.pki / "crl.pem", site.dir / "new.pem")
    Path(new).chmod(0o644)
    # Under load, a probe takes long, and its CRL would hide a missed event.
    wait_until("the confirmation", lambda: confirms(site))
    times = []
    for _ in range(ROUNDS):
        said(site.run("env", f"new={new}", f"vpn={site.vpn}", "sh", "-ec", script), 0)
        times.append(seconds(lambda: wait_until("jeton's CRL", lambda: has_both_crls(site))))
    assert statistics.median(times) < RECHECK_S / 2, times


def start_unprobed(site: Site, *under: str) -> Process:
    """Starts both services. Without probes, nothing but the file can wake `jeton enforce`."""
    add_socket(site)
    site.init("--issue")
    site.edit(r"\[openvpn\]", "[openvpn]\nprobe = false", of=site.config)
    site.start_vpn()
    serve_without_rights(site)
    return site.start("enforce", *under, site.program, "enforce", "--config", site.config)


def a_crl_that_is_replaced_by_a_rename(site: Site) -> None:
    start_unprobed(site)
    assert_restores_at_once(site, "cp $new $vpn/next; mv $vpn/next $vpn/crl.pem")


def a_crl_behind_a_swapped_link(site: Site) -> None:
    (site.vpn / "lists.0").mkdir()
    (site.vpn / "lists").symlink_to("lists.0")
    (site.vpn / "crl.pem").rename(site.vpn / "lists/crl.pem")
    (site.vpn / "crl.pem").symlink_to("lists/crl.pem")
    site.edit("crl-verify ", "crl-verify lists/crl.pem")
    start_unprobed(site)
    script = "cd $vpn; mkdir lists.$$; cp $new lists.$$/crl.pem; ln -s lists.$$ next; mv -T next lists"
    assert_restores_at_once(site, script)


def a_crl_whose_directory_is_deleted_and_created_again(site: Site) -> None:
    (site.vpn / "lists").mkdir()
    (site.vpn / "crl.pem").rename(site.vpn / "lists/crl.pem")
    (site.vpn / "crl.pem").symlink_to("lists/crl.pem")
    site.edit("crl-verify ", "crl-verify lists/crl.pem")
    start_unprobed(site)
    script = "cd $vpn; until rm -r lists; do :; done; mkdir -p lists; cp $new lists/crl.pem"
    assert_restores_at_once(site, script)


def a_crl_that_is_mounted_by_itself(site: Site) -> None:
    outside = shutil.copy(site.vpn / "crl.pem", site.dir / "outside.pem")
    said(site.run("mount", "--bind", outside, site.vpn / "crl.pem"), 0)
    start_unprobed(site)
    assert_restores_at_once(site, f"cat $new > {outside}")


def a_file_that_is_mounted_over_the_crl_later(site: Site) -> None:
    """A mount causes no event, so the slow re-check has to find it, and to watch the new file."""
    start_unprobed(site)
    wait_until("jeton's CRL", lambda: has_both_crls(site))
    outside = site.write(site.dir / "outside.pem", (site.pki / "crl.pem").read_text())
    said(site.run("mount", "--bind", outside, site.vpn / "crl.pem"), 0)
    wait_until("jeton's CRL in the mounted file", lambda: has_both_crls(site))
    assert_restores_at_once(site, f"cat $new > {outside}")


def without(limit: str) -> Callable[[Site], None]:
    def story(site: Site) -> None:
        # A user namespace has limits of its own, so the machine's stay as they are.
        holder = site.start("users", "unshare", "--user", "sh", "-c", "echo made; exec sleep infinity")
        assert holder.logs("made"), holder.log
        for name in "uid_map", "gid_map":
            Path(f"/proc/{holder.process.pid}/{name}").write_text("0 0 65536")
        inside = ["nsenter", "--user", "--target", str(holder.pid_in_site)]
        said(site.run(*inside, "sh", "-c", f"echo 0 > /proc/sys/user/{limit}"), 0)
        writer = start_unprobed(site, *inside)
        assert_restores_at_once(site, "cp $new $vpn/next; mv $vpn/next $vpn/crl.pem")
        details = site.run("sh", "-c", f"cat /proc/{writer.pid_in_site}/fdinfo/*").stdout
        assert "mnt_id" in details and "inotify wd" not in details

    return story


def assert_revokes_at_once(site: Site) -> None:
    wait_until("the confirmation", lambda: confirms(site))
    crl = site.vpn / "crl.pem"
    times = []
    for number in range(ROUNDS):
        site.download(f"user{number}")
        before = crl.read_text()
        site.jeton("revoke", "--downloads", "--user", f"user{number}", "--wait", 0)
        times.append(seconds(lambda old=before: wait_until("a CRL", lambda: crl.read_text() != old)))
    assert statistics.median(times) < RECHECK_S / 4, times

    profile = site.download("mira")
    assert site.dial(profile).is_up
    assert "1 connection closed" in revoke(site, 0)
    assert is_refused(site, profile)


def a_revocation_wakes_enforce_also_after_a_restart_and_a_reload(site: Site) -> None:
    start(site)
    enforce(site)
    wait_until("the confirmation", lambda: confirms(site))
    site.node.stop()
    site.serve(*AS_SERVICE)
    site.add("# a comment", to=site.config)
    assert_revokes_at_once(site)


def the_enforce_of_the_last_release_works_with_this_service(site: Site) -> None:
    start(site)
    site.start("enforce", old_program(), "enforce", "--config", site.config)
    assert_revokes_at_once(site)


def this_enforce_works_with_the_service_of_the_last_release(site: Site) -> None:
    add_socket(site)
    site.start_vpn()
    current, site.program = site.program, old_program()
    site.init("--issue")
    site.edit("crl = ", "", of=site.config)
    said(site.run("chown", "-R", "65532:65532", site.config.parent), 0)
    said(site.run("setfacl", "-m", "u:65532:r", site.vpn / "tc.key"), 0)
    site.program = site.write(site.dir / "old", "")
    said(site.run("mount", "--bind", old_program(), site.program), 0)
    site.serve(*AS_SERVICE)
    site.start("enforce", current, "enforce", "--config", site.config)
    assert_revokes_at_once(site)


def gate_follow_writes_a_revocation_at_once(site: Site) -> None:
    site.init("--issue")
    site.serve("env", "JETON_OPENVPN_PROBE=false")
    rules = site.dir / "followed.rules"
    follower = site.start("follow", JETON, "gate", "follow", "--config", site.config, "--to", rules)
    assert follower.logs("is current"), follower.log

    def block(user: str) -> float:
        before = rules.read_text()
        site.jeton("user", "block", user, "--wait", 0)
        return seconds(lambda: wait_until("new rules", lambda: rules.read_text() != before))

    users = [f"leaver{letter * 4}" for letter in "abcde"]
    for user in users:
        site.download(user)
    assert statistics.median(map(block, users)) < RECHECK_S / 2


def gate_follow_works_with_the_service_of_the_last_release(site: Site) -> None:
    site.program = old_program()
    gate_follow_writes_a_revocation_at_once(site)


def long_poll(site: Site, path: str, credential: str) -> Process:
    """Starts a poll that the service would hold for a minute. Its log ends with the status."""
    curl = ["curl", "-s", "--noproxy", "*", "--oauth2-bearer", credential]
    curl += [f"http://127.0.0.1:21444/{path}/v1/wait", "--json"]
    seen = json.loads(site.run(*curl, '{"seen": null, "wait_s": 0}').stdout)
    query = json.dumps({"seen": seen, "wait_s": 60})
    poll = site.start("poll", *curl, query, "-v", "-w", "status %{http_code}")
    assert poll.logs("completely sent|bytes data"), poll.log
    return poll


def a_long_poll_ends_with_its_credential_and_delays_no_stop(site: Site) -> None:
    site.init("--issue")
    site.serve("env", "JETON_ADMIN_LISTEN=127.0.0.1:21444", "JETON_OPENVPN_PROBE=false")
    credentials = [site.jeton("enforce", "add", name).stdout.strip() for name in ("far", "near")]

    def ends_with(status: int, path: str, credential: str, action: Callable[[], object]) -> None:
        # The node's first reports end a poll, too.
        poll = wait_until("a poll that is held", lambda: held(long_poll(site, path, credential)))
        assert seconds(lambda: (action(), poll.logs("status"))) < 20
        assert f"status {status}" in poll.log, poll.log

    ends_with(401, "enforce", credentials[0], lambda: said(site.jeton("enforce", "remove", "far"), 0))
    viewer = site.jeton("admin-link", "--role", "viewer", "--format", "token").stdout.strip()
    ends_with(401, "gate", viewer, lambda: said(site.jeton("revoke", viewer), 0))
    ends_with(503, "enforce", credentials[1], site.node.stop)


def held(poll: Process) -> Process | None:
    time.sleep(2)
    return None if poll.has_exited else poll


def enforce_follows_its_configuration_during_a_long_poll(site: Site) -> None:
    writer = start_unprobed(site)
    for count in range(1, ROUNDS + 1):
        # Each reload starts new loops, which print their state. A poll lasts for 25 seconds.
        def has_started(count: int = count) -> bool:
            return writer.log.count("all revocations are written") >= count

        assert seconds(lambda: wait_until("new loops", has_started)) < 15
        site.add("# a comment", to=site.config)


def an_idle_service_writes_nothing_and_still_knows_that_its_server_reports(site: Site) -> None:
    start(site)
    enforce(site)
    site.download("mira")
    revoke(site, 0)

    def stays_unwritten() -> bool:
        """Watches for longer than it takes until a server counts as silent."""
        files = [*(site.config.parent / "ledger/log").iterdir(), site.vpn / "crl.pem"]
        before = [file.stat().st_mtime_ns for file in files]
        time.sleep(35)
        return before == [file.stat().st_mtime_ns for file in files]

    # The first seconds have the last results of the probes.
    assert stays_unwritten() or stays_unwritten()
    assert confirms(site)


class Events(Case):
    def test_no_change_of_a_file_is_missed(self) -> None:
        stories = [
            a_crl_that_is_replaced_by_a_rename,
            a_crl_behind_a_swapped_link,
            a_crl_whose_directory_is_deleted_and_created_again,
            a_crl_that_is_mounted_by_itself,
            a_file_that_is_mounted_over_the_crl_later,
        ]
        limits = {name: without(name) for name in ("max_inotify_watches", "max_inotify_instances")}
        sites.each(self, {story.__name__: story for story in stories} | limits)

    def test_no_work_of_the_service_is_missed(self) -> None:
        stories = [
            a_revocation_wakes_enforce_also_after_a_restart_and_a_reload,
            the_enforce_of_the_last_release_works_with_this_service,
            this_enforce_works_with_the_service_of_the_last_release,
            gate_follow_writes_a_revocation_at_once,
            gate_follow_works_with_the_service_of_the_last_release,
            a_long_poll_ends_with_its_credential_and_delays_no_stop,
            enforce_follows_its_configuration_during_a_long_poll,
            an_idle_service_writes_nothing_and_still_knows_that_its_server_reports,
        ]
        sites.each(self, {story.__name__: story for story in stories})
