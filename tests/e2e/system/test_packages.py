"""The packages: what they install runs as a service with few rights, survives upgrades, and can be
removed. The guides (test_guides.py) use them, too."""

import shutil
import tempfile
from pathlib import Path

import vpn
from fixtures import Case
from machine import NAME, PACKAGING, Machine, package
from processes import ROOT, must, run, wait_until
from test_guides import Guide
from tiers import long_story

# A system call that the unit does not allow ends the node, instead of failing.
STRICT = """
mkdir -p /etc/systemd/system/jeton.service.d
printf '[Service]\\nSystemCallErrorNumber=kill\\nRestart=no\\n' \
    > /etc/systemd/system/jeton.service.d/strict.conf
systemctl daemon-reload
"""
# A node without a VPN server.
INIT = f"""
jeton init --public-url https://{NAME}
mkdir /srv/profiles
printf '\\n[profiles]\\nsource = "directory"\\nroot = "/srv/profiles"\\n' >> /etc/jeton/jeton.toml
"""


class Package(Case):
    def setUp(self):
        self.machine = Machine(self)
        self.must = self.machine.must
        self.machine.install_jeton()

    def test_upgrades_keep_everything_and_only_purge_removes_it(self):
        self.must(f"{INIT} systemctl enable --now jeton; jeton user allow-autologin alice")
        self.must("systemctl enable jeton-crl@etc-crl.pem")
        # The service does not get at files of root by links to them.
        link = "ln -s /etc/shadow /var/lib/jeton/eve.ovpn"
        self.must(
            f"sed -i 's|/srv/profiles|/var/lib/jeton|' /etc/jeton/jeton.toml; runuser -u jeton -- {link}"
            "; systemctl restart jeton; ! runuser -u jeton -- cat /etc/shadow"
        )
        state = "jeton ledger hash | grep hash; systemctl show --property MainPID jeton"
        before = self.must(state).splitlines()
        self.machine.install_jeton()
        after = self.must(state).splitlines()
        self.assertEqual(before[0], after[0])
        self.assertNotEqual(before[1], after[1], "the upgrade did not restart the node")
        self.must("logrotate --force /etc/logrotate.d/jeton; jeton user deny-autologin alice")
        self.must("until grep -q alice /var/log/jeton/audit.jsonl; do sleep 0.1; done")
        self.must("dpkg --remove jeton; test -d /var/lib/jeton/ledger; ! pgrep -x jeton")
        # No later user inherits what the service could read.
        number = self.must("id -u jeton")
        self.must("rm /var/lib/jeton/eve.ovpn; dpkg --purge jeton; useradd --system later")
        self.assertNotEqual(self.must("id -u later"), number)
        left = "find /etc /var /usr /run -xdev -name '*jeton*' -not -path '/var/lib/dpkg/*'"
        self.assertEqual(self.must(left), "")

    def test_installing_again_after_a_removal_restores_the_state_of_each_unit(self):
        self.must(f"{INIT} systemctl enable --now jeton.socket jeton; systemctl enable jeton-enforce")
        self.must("systemctl enable --now jeton-renew.timer")
        units = "jeton.socket jeton.service jeton-enforce.service"
        state = f"systemctl show --value --property ActiveState,UnitFileState {units}"
        before = self.must(state)
        self.assertEqual(before.split(), "active enabled active enabled inactive enabled".split())
        self.must("dpkg --remove jeton")
        self.assertEqual(self.machine.run("pgrep -x jeton").stdout, "")
        self.machine.install_jeton()
        self.assertEqual(self.must(state), before)
        self.assertEqual(self.machine.run("systemctl is-enabled jeton-renew.timer").stdout, "disabled\n")
        # An upgrade starts nothing that the administrator has stopped since.
        self.must("systemctl stop jeton.socket jeton")
        self.machine.install_jeton()
        self.assertEqual(self.machine.run("systemctl is-active jeton").stdout, "inactive\n")

    def test_warnings_and_errors_have_their_priority_in_the_journal(self):
        def journal(unit, priority):
            return self.must(f"journalctl --quiet --output cat --priority {priority} _SYSTEMD_UNIT={unit}.service")

        self.must(f"{INIT} systemctl start jeton; jeton user allow-autologin alice")
        self.must("rm /etc/jeton/tls/cert.pem; echo damaged > /etc/jeton/tls/cert.pem; systemctl reload jeton")
        wait_until("a warning", lambda: "new certificate rejected" in journal("jeton", "warning"))
        self.assertNotIn("INFO", journal("jeton", "warning"))
        self.assertRegex(journal("jeton", "info..info"), r"(?m)^\S+ +INFO ")
        self.assertNotRegex(journal("jeton", "debug"), r"(?m)^<\d>")

        # A command that fails, and a service that goes on after an error.
        self.must("echo '[oops' >> /etc/jeton/jeton.toml; systemctl start jeton-enforce")
        for unit in "jeton-enforce", "jeton-grant":
            wait_until(f"an error of {unit}", lambda unit=unit: "\nhint: " in journal(unit, "err"))
        redirected = "systemd-run --wait --quiet sh -c 'jeton status 2> /root/said'; cat /root/said"
        self.assertRegex(self.machine.run(redirected).stdout, r"\Aerror: ")

    def test_systemd_can_own_the_port_and_the_key(self):
        self.must(
            f"{INIT} cd /etc/jeton\n"
            "sed -i 's|^tls_key = .*|tls_key = \"/run/credentials/jeton.service/tls.key\"|' jeton.toml\n"
            "sed -i 's|^#LoadCredential|LoadCredential|' /usr/lib/systemd/system/jeton.service\n"
            "systemctl daemon-reload; systemctl enable --now jeton.socket"
        )
        ready = f"curl --fail --silent --show-error --insecure https://{NAME}/readyz"
        # The first connection starts the node.
        self.must("! systemctl is-active jeton")
        self.must(f"{ready}; systemctl is-active jeton")
        self.must(f"systemctl restart jeton & for _ in {{1..20}}; do {ready}; done; wait")

    def test_any_login_reaches_the_admin_pages_through_the_socket_but_only_with_a_token(self):
        self.must(f"{INIT} systemctl start jeton; systemctl restart jeton")
        self.assertIn("-L 8444:/run/jeton-pages.sock", self.must("jeton admin-link 2>&1"))
        curl = "runuser -u nobody -- curl -s -o /dev/null -w '%{http_code}' --unix-socket /run/jeton-pages.sock"
        status = "http://127.0.0.1:8444/api/v1/status"
        self.assertEqual(self.must(f"jeton admin-link --format header | {curl} -H @- {status}"), "200")
        self.assertEqual(self.must(f"{curl} {status}"), "401")
        as_root = "-H 'Authorization: Bearer local' --json null http://localhost/enforce/v1/has-machines"
        self.assertEqual(self.must(f"{curl} {as_root}"), "401")
        # A connection must not start a service that was stopped.
        self.must(f"systemctl stop jeton; ! {curl} {status}; ! systemctl is-active jeton")

    def test_one_command_restores_a_rolled_back_ledger_while_the_service_runs(self):
        ledger = "/var/lib/jeton/ledger"
        self.must(f"{INIT} systemctl enable --now jeton; jeton user allow-autologin bob; systemctl stop jeton")
        self.must(f"cp -a {ledger} old; systemctl start jeton; jeton user deny-autologin bob")
        self.must(f"systemctl stop jeton; rm -r {ledger} {ledger}.backups; mv old {ledger}")
        # The snapshot of a volume needs no confirmation, which the audit log would contradict.
        log = "/var/log/jeton/audit.jsonl"
        self.must(f"mv {log} aside; jeton ledger moved --is-newest; mv aside {log}; systemctl start jeton")
        self.assertIn("ledger-rolled-back", self.machine.run("jeton status").stdout)
        self.assertIn("bob is denied autologin", self.must("jeton ledger restore 2>&1"))
        self.must("jeton healthcheck")

    def test_the_units_are_hardened_and_every_page_is_there(self):
        self.must("systemd-analyze security --offline=true --threshold=15 jeton.service")
        units = "jeton.service jeton-grant.service jeton-enforce.service jeton.socket jeton-crl@etc-crl.pem.service"
        units += " jeton-pages.socket"
        for job in "alerts", "backup", "renew", "staff":
            units += f" jeton-{job}.service jeton-{job}.timer"
            self.assertEqual(self.machine.run(f"systemctl is-enabled jeton-{job}.timer").stdout, "disabled\n")
        self.assertEqual(self.machine.run(f"systemd-analyze verify {units}").stderr, "")
        self.must("man jeton.toml | grep -q public_url; man sacli | grep -q AddProfileToken")

    def test_the_rpm_installs_the_same_files(self):
        self.machine.copy_package("rpm")
        of_deb = self.must("dpkg --listfiles jeton").split()
        self.must("dpkg --purge jeton; rpm --install --nodeps jeton-*.rpm")
        self.must("runuser -u jeton -- jeton --version; jeton-mint --version; systemctl cat jeton")
        of_rpm = self.must("rpm --query --list jeton").replace("site-functions", "vendor-completions")
        # rpm refuses a package that has a directory of another one, with another mode.
        own = {path for path in of_deb if "jeton" in path or "sacli" in path}
        only_in_one = {path.rpartition("/")[2] for path in set(of_rpm.split()) ^ own if "lintian" not in path}
        self.assertEqual(only_in_one, {"LICENSE-APACHE", "changelog.gz", "copyright"})

    def test_rpm_upgrade_and_erase_keep_the_ledger_and_the_configuration(self):
        self.machine.copy_package("rpm")
        install = "rpm --install --nodeps jeton-*.rpm"
        self.must(f"dpkg --purge jeton; {install}")
        self.must(f"{INIT} systemctl enable --now jeton; jeton user allow-autologin alice")
        state = "jeton ledger hash | grep hash; find /etc/jeton -type f | sort | xargs sha256sum"
        pid = "systemctl show --property MainPID jeton"
        before, old_pid = self.must(state), self.must(pid)
        # This runs the scripts of the new package and of the old one, as an upgrade does.
        self.must("rpm --reinstall --nodeps jeton-*.rpm; systemctl is-enabled jeton")
        self.assertEqual(self.must(state), before)
        self.assertNotEqual(self.must(pid), old_pid, "the upgrade did not restart the node")
        self.must("rpm --erase jeton; test ! -e /usr/bin/jeton; ! pgrep -x jeton")
        self.must(f"{install}; systemctl start jeton")
        self.assertEqual(self.must(state), before)


class Contents(Case):
    @long_story
    def test_the_deb_follows_debians_rules_and_suits_the_dpkg_of_debian_11(self):
        deb = package("deb", compression="")
        done = run(["lintian", "--allow-root", "--fail-on", "error", deb], timeout=900)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual(must(["ar", "t", deb]).split(), ["debian-binary", "control.tar.xz", "data.tar.xz"])
        self.assertIn("/usr/share/doc/jeton/THIRD-PARTY-LICENSES.txt", must(["dpkg-deb", "--contents", deb]))
        self.assertEqual(must(["dpkg-deb", "--field", deb, "Recommends"]).strip(), "logrotate")

    def test_contacts_come_from_the_file_or_else_from_the_tag_and_the_repository(self):
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (work / "packaging").mkdir()
        shutil.copy(PACKAGING / "contact.sh", work / "packaging")
        (work / "CONTACTS").write_text("maintainer:\nsecurity:\n")
        git = ["git", "-C", work, "-c", "user.name=Ann Lee", "-c", "user.email=ann@example.org"]
        github = "GITHUB_SERVER_URL=https://git.example GITHUB_REPOSITORY=o/r GITHUB_ACTOR=bo GITHUB_ACTOR_ID=7".split()
        page = "https://git.example/o/r/security/advisories/new"

        def contacts(*variables):
            script = ["env", "-i", "PATH=/usr/bin:/bin", *variables, work / "packaging/contact.sh"]
            return [must([*script, role]).strip() for role in ("maintainer", "security")]

        self.assertEqual(contacts(), ["", ""])
        must([*git, "init", "--quiet"])
        must([*git, "commit", "--quiet", "--allow-empty", "--message", "One"])
        must([*git, "tag", "v1.0.0"])
        self.assertEqual(contacts(*github), ["bo <7+bo@users.noreply.git.example>", page])
        must([*git, "tag", "--force", "--message", "Release", "v1.0.0"])
        self.assertEqual(contacts(*github), ["Ann Lee <ann@example.org>", page])
        (work / "CONTACTS").write_text("maintainer: M <m@example.org>\nsecurity: S <s@example.org>\n")
        self.assertEqual(contacts(*github), ["M <m@example.org>", "S <s@example.org>"])

    def test_a_cross_build_first_lists_each_missing_tool_with_its_command(self):
        tools = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "bash", "uname":
            (tools / name).symlink_to(shutil.which(name))
        other = "x86_64" if must(["uname", "-m"]).strip() == "aarch64" else "aarch64"
        done = run(["env", f"PATH={tools}", f"QEMU_LD_PREFIX={tools}", PACKAGING / "cross.sh", "check", other])
        self.assertEqual(done.returncode, 1)
        for command in "rustup", "pipx install cargo-zigbuild", "install qemu-user$", "install libc6-":
            self.assertRegex(done.stderr, f"(?m)^hint: .*{command}")
        refused = run(["make", "--directory", ROOT, "deb", "ARCH=armhf"])
        self.assertIn("ARCH=armhf is not supported", refused.stderr)


class BesideAServer(Guide):
    def test_the_service_runs_within_its_restrictions(self):
        vpn.require_tunnel()
        self.must(f"{STRICT} systemctl restart jeton; systemctl start openvpn-server@server")
        self.machine.file("/root/alice.ovpn").write_text(self.profile_of("alice"))
        self.must(vpn.SOURCE + vpn.connects("alice.ovpn"))
        self.must("jeton revoke --downloads --user alice; systemctl reload jeton; jeton list")
        self.must("jeton ledger backup /root/backup; systemctl is-active jeton")
        self.must("systemctl stop jeton; ! systemctl is-failed jeton")

    def test_it_reads_keys_of_users_and_not_that_of_the_authority(self):
        init = f"jeton init --openvpn /etc/openvpn/server --public-url https://{NAME}"
        self.must(f"systemctl stop jeton; rm -r /etc/jeton/* /var/lib/jeton/*; {init}")
        self.trust_certificate()
        # The installer's menu does this for a new user.
        self.must(
            "cd /etc/openvpn/server/easy-rsa; export EASYRSA_PKI=$PWD/pki EASYRSA_BATCH=1\n"
            "/usr/share/easy-rsa/easyrsa build-client-full bob nopass; systemctl start jeton\n"
            "/usr/share/easy-rsa/easyrsa build-client-full carol nopass\n"
            "until runuser -u jeton -- test -r pki/private/carol.key -a -r pki/issued/carol.crt \\\n"
            "    -a -r pki/index.txt; do sleep 0.1; done"
        )
        for user in "bob", "carol":
            self.assertIn("BEGIN PRIVATE KEY", self.profile_of(user))
        private = "/etc/openvpn/server/easy-rsa/pki/private"
        for secret in (
            f"{private}/ca.key",
            f"{private}/server_*.key",
            "/etc/openvpn/server/ca.key",
            "/etc/jeton/keys/signing/profile-*.pem",
        ):
            self.must(f"test -s {secret}; ! runuser -u jeton -- head -c 1 {secret}")

    def test_it_knows_the_server_without_its_key_or_its_management_socket(self):
        self.must(
            "cd /etc/openvpn/server; key=$(awk '$1 == \"key\" { print $2 }' server.conf)\n"
            "sed -i '/^key /d; /^management /d' server.conf; echo sesame > password\n"
            "{ echo '<key>'; cat $key; echo '</key>'; } >> server.conf\n"
            "echo 'management /run/openvpn-server/m.sock unix password' >> server.conf\n"
            "chmod 644 server.conf password; systemctl restart jeton\n"
            "systemctl restart openvpn-server@server; test -S /run/openvpn-server/m.sock"
        )
        for secret in "server/server.conf", "server/password":
            self.must(f"runuser -u jeton -- test ! -r /etc/openvpn/{secret}")
        self.must("runuser -u jeton -- test ! -w /run/openvpn-server/m.sock")
        self.assertNotRegex(self.must("cat /var/cache/jeton/jeton.openvpn.json"), "PRIVATE|sesame")
        self.must(
            "sed -i 's/^proto .*/proto tcp/' /etc/openvpn/server/server.conf\n"
            "until jeton cluster status 2>&1 | grep protocol-differs; do sleep 0.1; done"
        )


# Its own tests are in test_guides.py.
del Guide
