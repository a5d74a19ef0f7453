"""jeton shares the CRL file with other programs, and /var/cache with its own service.

Whatever happens to those files, a revoked user stays out and the other users get in.
"""

import json
import shutil
from collections.abc import Callable
from pathlib import Path

import sites
from fixtures import Case
from processes import old_program, wait_until
from sites import Site, said
from test_enforce import AS_SERVICE, add_socket, confirms, enforce, is_refused, revoke

CACHE = "/var/cache/jeton"

# Ways to put the CRL `$new` into the file `$crl`.
COMPLETE_WRITERS = [
    "{ sleep 1; cat $new; } > $crl",
    "{ head -c 100 $new; sleep 1; tail -c +101 $new; } > $crl",
    "head -c 100 $new > $crl; sleep 1; tail -c +101 $new >> $crl",
    ": > $crl; sleep 1; cat $new >> $crl",
    "rm $crl; sleep 1; cp $new $crl; chown nobody $crl",
    "install -m 644 $new $crl.new; sleep 1; mv $crl.new $crl",
    "openssl crl -in $new -outform DER -out $crl",
]
DYING_WRITERS = [": > $crl", "rm $crl", "head -c 100 $new > $crl"]


def revoke_in_both_cas(site: Site) -> list[Path]:
    """Returns a profile that the PKI has revoked, and a profile that jeton has revoked."""
    by_hand = site.by_hand("noor")
    site.easy_rsa("revoke", "noor")
    site.easy_rsa("gen-crl")
    site.copy("crl.pem")
    site.start_vpn()
    site.init("--issue")
    site.serve()
    downloaded = site.download("mira")
    revoke(site, 0)
    return [by_hand, downloaded]


def write_crl(site: Site, script: str) -> None:
    """Runs a writer, and waits until the file has the PKI's CRL and another CRL."""
    new = site.pki / "crl.pem"
    crl = site.vpn / "crl.pem"
    said(site.run("env", f"new={new}", f"crl={crl}", "sh", "-ec", script), 0)

    def has_both() -> bool:
        text = crl.read_text(errors="replace") if crl.exists() else ""
        return new.read_text() in text and text.count("END X509 CRL") >= 2

    wait_until(f"both CRLs after `{script}`", has_both)


def assert_only_revoked_are_out(site: Site, revoked: list[Path]) -> None:
    site.start_vpn()
    assert all(is_refused(site, profile) for profile in revoked)
    assert not is_refused(site, site.by_hand("mira"))


def a_new_crl_arrives_however_it_is_written(site: Site) -> None:
    revoked = revoke_in_both_cas(site)
    for script in COMPLETE_WRITERS:
        site.easy_rsa("gen-crl")
        write_crl(site, script)
    assert_only_revoked_are_out(site, revoked)


def the_crl_outlives_a_writer_that_dies(site: Site) -> None:
    crl = site.vpn / "crl.pem"
    revoked = revoke_in_both_cas(site)
    said(site.run("sh", "-ec", f"chown daemon: {crl}; setfacl -m u:nobody:r,o::- {crl}"), 0)
    permissions = site.run("getfacl", crl).stdout
    for script in DYING_WRITERS:
        write_crl(site, script)
        assert site.run("getfacl", crl).stdout == permissions, script
    assert_only_revoked_are_out(site, revoked)
    wait_until("the alarm", lambda: "damaged CRL" in said(site.jeton("cluster", "status")))


def the_crl_of_an_untrusted_ca_can_be_removed(site: Site) -> None:
    stranger = site.dir / "pki"
    for words in ["init-pki"], ["--req-cn=Stranger", "build-ca", "nopass"], ["gen-crl"]:
        sites.easy_rsa(stranger, *words)
    stray = (stranger / "crl.pem").read_text()
    site.add(stray, to="crl.pem")
    site.init("--issue")
    site.serve()
    revoke(site, 0)
    assert stray in (site.vpn / "crl.pem").read_text()
    write_crl(site, "cat $new > $crl")
    assert stray not in (site.vpn / "crl.pem").read_text()


def close_crl(site: Site) -> None:
    """Revokes noor as `pivpn revoke` does, which leaves a CRL that only root can read."""
    site.easy_rsa("revoke", "noor")
    site.easy_rsa("gen-crl")
    said(site.run("sh", "-ec", f"cd {site.vpn}; chmod 600 {site.pki}/crl.pem; cp -a {site.pki}/crl.pem ."), 0)


def is_readable(site: Site) -> bool:
    return site.run("runuser", "-u", "nobody", "--", "cat", site.vpn / "crl.pem").returncode == 0


def error_names(site: Site) -> list[str]:
    problems = json.loads(site.jeton("status", "--format", "json").stdout)["problems"]
    return [problem["name"] for problem in problems if problem["level"] == "fault"]


def root_makes_a_closed_crl_readable(site: Site) -> None:
    by_hand = site.by_hand("noor")
    site.start_vpn()
    site.init("--issue")
    site.serve()
    downloaded = site.download("mira")
    revoke(site, 0)
    close_crl(site)
    wait_until("a readable CRL", lambda: is_readable(site))
    wait_until("jeton's CRL", lambda: (site.vpn / "crl.pem").read_text().count("END X509 CRL") >= 2)
    assert is_refused(site, by_hand) and is_refused(site, downloaded)
    assert not is_refused(site, site.by_hand("mira"))


def a_server_that_failed_to_load_its_crl_loads_it_again(site: Site) -> None:
    server = site.start_vpn()
    site.init()
    site.serve()
    profile = site.download("mira")
    site.node.stop()
    close_crl(site)
    assert not site.connects(profile, wait_s=3) and server.has_logged("CRL not loaded")

    # Without a CA of its own, jeton adds nothing to the CRL that would make the server look again.
    content = (site.vpn / "crl.pem").read_text()
    site.serve()
    wait_until("a readable CRL", lambda: is_readable(site))
    assert site.connects(profile)
    assert (site.vpn / "crl.pem").read_text() == content


def a_closed_file_with_a_key_stays_closed_and_is_one_problem(site: Site) -> None:
    crl = site.vpn / "crl.pem"
    site.start_vpn()
    site.init("--issue")
    site.serve()
    site.download("mira")
    revoke(site, 0)
    site.node.stop()
    close_crl(site)
    site.add((site.vpn / "gateway.key").read_text(), to=crl)
    content = crl.read_text()
    site.serve()
    wait_until("the remedy", lambda: "only the CRL" in revoke(site, 1, "--wait", 2))
    wait_until("one problem", lambda: error_names(site) == ["crl-unreadable"])
    assert "now refuses every client" in said(site.jeton("status"), 1)
    assert crl.read_text() == content and not is_readable(site)

    said(site.run("cp", "-a", site.pki / "crl.pem", crl), 0)
    revoke(site, 0)
    wait_until("no problem", lambda: not error_names(site))


def a_read_only_directory_gets_a_remedy_for_the_sandbox(site: Site) -> None:
    usr = site.dir / "usr"
    usr.mkdir()
    site.edit("crl-verify ", f"crl-verify {shutil.copy(site.vpn / 'crl.pem', usr)}")
    site.init("--issue")
    said(site.run("mount", "--bind", "-o", "ro", usr, usr), 0)
    site.serve()
    wait_until("the remedy", lambda: f'ReadWritePaths="{usr}"' in revoke(site, 1, "--wait", 2))
    said(site.run("mount", "-o", "remount,bind,rw", usr), 0)
    revoke(site, 0)


def a_mounted_file_is_written_in_place(site: Site) -> None:
    outside = Path(shutil.copy(site.vpn / "crl.pem", site.dir))
    said(site.run("mount", "--bind", outside, site.vpn / "crl.pem"), 0)
    site.init("--issue")
    site.serve()
    revoke(site, 0)
    assert outside.read_text().count("END X509 CRL") == 2


def the_service_can_neither_stall_nor_open_the_gate(site: Site) -> None:
    site.use_tls_crypt_v2()
    site.start_vpn()
    site.init()
    said(site.run("chown", "-R", "65532:65532", site.config.parent, CACHE), 0)
    said(site.run("setfacl", "-Rm", "u:65532:rX", site.pki, site.vpn / "v2.key"), 0)
    site.program = site.public_program()
    site.serve(*AS_SERVICE)
    assert enforce(site).logs("all revocations are written")
    revoked = site.download("mira")
    valid = site.download("noor")
    revoke(site, 0)
    said(site.run("mv", CACHE, f"{CACHE}.gone"), 0)
    revoke(site, 0)
    said(site.run("grep", "mira", f"{CACHE}/gate.rules"), 0)
    assert site.run("find", CACHE, "-name", "gate.*", "-user", "root").stdout == ""

    site.node.stop()
    for command in "mkfifo", "ln -s /dev/zero", r"printf 'jeton download rules 1\nend\n' >":
        said(site.run(*AS_SERVICE, "sh", "-ec", f"cd {CACHE}; rm gate.*; {command} gate.rules"), 0)
        assert is_refused(site, revoked) and not is_refused(site, valid), command


def a_gate_of_the_last_release_needs_no_restart(site: Site) -> None:
    site.use_tls_crypt_v2()
    add_socket(site)
    site.start_vpn()
    site.program = old_program()
    site.init()
    site.serve()
    profile = site.download("mira")
    revoke(site, 0)
    site.node.stop()

    # Only the progress file knows that the server runs with the gate in spite of this edit.
    site.add("# a remark")
    site.program = site.public_program()
    site.serve()
    revoke(site, 0, user="noor")
    site.node.stop()
    said(site.run("rm", "-r", CACHE), 0)
    assert is_refused(site, profile)


def an_emptied_cache_is_filled_again(site: Site) -> None:
    site.init("--issue")
    site.edit("crl = ", f'crl = "{CACHE}/crl.pem"', of=site.config)
    site.serve()
    site.download("mira")
    wait_until("the confirmation", lambda: confirms(site))
    said(site.run("mv", CACHE, f"{CACHE}.gone"), 0)
    revoke(site, 0)
    assert "Serial Number" in site.run("openssl", "crl", "-text", "-in", f"{CACHE}/crl.pem").stdout


class SharedFiles(Case):
    def test_no_revocation_is_lost(self) -> None:
        stories: list[Callable[[Site], None]] = [
            a_new_crl_arrives_however_it_is_written,
            the_crl_outlives_a_writer_that_dies,
            the_crl_of_an_untrusted_ca_can_be_removed,
            root_makes_a_closed_crl_readable,
            a_server_that_failed_to_load_its_crl_loads_it_again,
            a_closed_file_with_a_key_stays_closed_and_is_one_problem,
            a_read_only_directory_gets_a_remedy_for_the_sandbox,
            a_mounted_file_is_written_in_place,
            the_service_can_neither_stall_nor_open_the_gate,
            a_gate_of_the_last_release_needs_no_restart,
            an_emptied_cache_is_filled_again,
        ]
        sites.each(self, {story.__name__: story for story in stories})
