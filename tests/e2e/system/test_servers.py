"""jeton beside the OpenVPN servers that people have, set up by `jeton init --openvpn`."""

import json
import re
import shlex
import shutil
import tempfile
import time
from pathlib import Path

import installers
import vpn
from clocks import shifted
from fixtures import Case, World, vpn_directory
from processes import JETON, require_dynamic, run
from tiers import long_story


class Beside(Case):
    """A directory for a server, and jeton beside it."""

    def setUp(self):
        self.dir = Path(tempfile.mkdtemp(prefix="jeton-e2e-server-"))
        self.addCleanup(shutil.rmtree, self.dir)

    def world(self):
        return self.enterContext(World(init=["--openvpn", self.dir]))

    def download(self, world, token, number=1):
        path = self.dir / f"{token.id}-{number}.ovpn"
        answer = world.download(token.token)
        self.assert_profile(answer)
        path.write_text(answer.body.decode())
        return path


class Layouts(Beside):
    """Without any edit, the real client connects with the delivered profile."""

    def assert_only_the_gate_may_lack(self, world):
        faults = json.loads(world.jeton("config", "check", "--format", "json").stdout)["faults"]
        self.assertEqual([fault for fault in faults if not fault.startswith("gate-missing")], [])

    def assert_connects(self, server, *users):
        vpn.require_tunnel()
        world = self.world()
        self.assert_only_the_gate_may_lack(world)
        world.serve()
        profiles = [self.download(world, world.mint(user=user)) for user in users]
        commands = [*map(vpn.connects, profiles), vpn.connects_with_newer(profiles[0])]
        vpn.with_server(self, server.running.parent, server.name, " && ".join(commands))
        return world

    def assert_has_no_profile(self, world, user, *words):
        self.assert_failed(world.jeton("mint", "--user", user), user, *words)

    def test_angristan(self):
        for number, options in enumerate(
            [
                {"tls": "tls-crypt", "proto": "tcp", "KEY_SIZE": 2048},
                {"tls": "tls-auth", "ALGO": "ec", "CURVE": "secp384r1"},
            ]
        ):
            with self.subTest(options):
                self.dir = self.dir / str(number)
                server = installers.angristan(self.dir, **options)
                server.add("alice")
                self.assert_connects(server, "alice")

    def test_angristan_without_an_authority_and_ipv6(self):
        server = installers.angristan_fingerprints(self.dir)
        for user in ("alice", "bob", "carol"):
            server.add(user)
        server.revoke("bob")
        world = self.assert_connects(server, "alice", "carol")
        self.assert_has_no_profile(world, "bob", "revoked")
        server.revoke("carol")
        self.assert_has_no_profile(world, "carol", "revoked")

    def test_users_come_and_go(self):
        server = installers.angristan(self.dir)
        for user in ("alice", "bob", "carol"):
            server.add(user)
        server.revoke("bob")
        server.revoke("carol")
        server.add("carol")
        server.easy_rsa("renew", "alice", "nopass", EASYRSA_CERT_RENEW="9999")
        world = self.assert_connects(server, "alice", "carol")
        self.assert_has_no_profile(world, "bob", "revoked")

    def test_a_key_with_a_passphrase(self):
        vpn.require_tunnel()
        server = installers.angristan(self.dir)
        passwords = ["--passin=env:PASSPHRASE", "--passout=env:PASSPHRASE"]
        server.easy_rsa(*passwords, "build-client-full", "alice", PASSPHRASE="correct horse")
        world = self.world()
        self.assert_only_the_gate_may_lack(world)
        world.serve()
        (self.dir / "passphrase").write_text("correct horse\n")
        profile = self.download(world, world.mint())
        connects = vpn.connects(profile, "--askpass", self.dir / "passphrase")
        vpn.with_server(self, self.dir, "server", connects)

    def test_a_server_that_checks_passwords_and_certificates(self):
        vpn.require_tunnel()
        made = vpn_directory()
        world = self.enterContext(World(init=["--openvpn", made / "both.conf"]))
        world.must("config", "check")
        world.serve()
        done = world.jeton("mint", "--user", "alice", "--profile-type", "server-locked")
        self.assert_failed(done, "no server-locked profiles")
        profile = self.download(world, world.mint())
        connects = vpn.connects(profile, "--auth-user-pass", made / "alice.password")
        vpn.with_server(self, made, "both", connects)

    def test_an_expired_crl_is_named(self):
        """Then the VPN server takes no client at all."""
        with World() as world:
            check = [JETON, "config", "check", "--config", world.config]
            self.assertNotIn("gen-crl", run(check).stderr)
            require_dynamic()
            later = run([*shifted("+200d"), *check])
            self.assertIn("crl.pem expired at", later.stderr)
            self.assertEqual(later.returncode, 0, later)

    @long_story
    def test_nyr(self):
        server = installers.nyr(self.dir)
        server.add("alice")
        self.assert_connects(server, "alice")

    @long_story
    def test_kylemanna(self):
        server = installers.kylemanna(self.dir)
        server.add("alice")
        self.assert_connects(server, "alice")

    @long_story
    def test_set_up_by_hand(self):
        server = installers.plain(self.dir)
        server.add("alice")
        self.assert_connects(server, "alice")


class OfAnInstaller(Beside):
    """The default of the most used installer: certificates, no passwords, tls-crypt-v2."""

    def setUp(self):
        super().setUp()
        server = installers.angristan(self.dir)
        server.add("alice")
        self.rules = self.dir / "gate.rules"
        gate = f"{JETON} gate --stale closed --rules {self.rules}"
        with server.conf.open("a") as conf:
            conf.write(f'script-security 2\ntls-crypt-v2-verify "{gate}"\n')

    def world(self):
        world = super().world()
        world.change("/var/cache/jeton/gate.rules", str(self.rules))
        return world

    def test_an_ended_download_is_refused_at_its_next_connection(self):
        vpn.require_tunnel()
        world = self.world()
        world.serve()
        token, other = world.mint(uses=2), world.mint(uses="unlimited")
        one, two = self.download(world, token, 1), self.download(world, token, 2)
        three = self.download(world, other, "x")

        def end(*which):
            """Ends downloads, and waits until the gate knows."""
            command = [JETON, "revoke", "--config", world.config, "--downloads", *which]
            known = f"until grep -q '^{'user' if '--user' in which else 'download'} ' {self.rules}"
            return f"{shlex.join(map(str, command))} && {known}; do sleep 0.1; done"

        def is_refused(path):
            return vpn.fails(path, "TLS key negotiation failed", "--hand-window", 5)

        name = one.read_text().splitlines()[0].removeprefix("# jeton download ")
        steps = [
            *map(vpn.connects, (one, two, three)),
            *(end(name), is_refused(one), vpn.connects(two)),
            *(end("--user", "alice"), is_refused(two), is_refused(three)),
        ]
        vpn.with_server(self, self.dir, "server", " && ".join(steps))
        log = (self.dir / "server.log").read_text()
        self.assertIn(f"the device {name} of alice is revoked", log)
        # A new link works again.
        new = self.download(world, world.mint(), 1)
        vpn.with_server(self, self.dir, "server", vpn.connects(new))

    def test_a_download_that_is_repeated_later_is_the_same_file(self):
        world = self.world()
        world.serve()
        for uses in 1, "unlimited":
            token = world.mint(uses=uses)
            address = world.get(f"/t/{token.token}", method="POST").header("Location")
            first = world.get(address).body
            # The TLS key has a date, in whole seconds.
            time.sleep(1.1)
            self.assertIn(b"<tls-crypt-v2>", first)
            self.assertEqual(world.get(address).body, first)

    def test_profiles_connect_unedited_and_each_has_its_own_key(self):
        vpn.require_tunnel()
        world = self.world()
        world.must("config", "check")
        world.serve()
        token = world.mint(uses=2)
        page = world.get(f"/t/{token.token}", headers=["Accept: text/html"])
        self.assertNotIn(b"password when", page.body)
        self.assertNotIn(b"With your password", page.body)
        connects, keys = [], set()
        for number in (1, 2):
            profile = world.download(token.token).body.decode()
            self.assertEqual(profile.splitlines()[0], f"# jeton download {token.id}/{number}")
            self.assertNotIn("auth-user-pass", profile)
            keys.add(re.search("(?s)<tls-crypt-v2>.*</tls-crypt-v2>", profile)[0])
            path = self.dir / f"{number}.ovpn"
            path.write_text(profile)
            connects.append(vpn.connects(path))
        self.assertEqual(len(keys), 2)
        vpn.with_server(self, self.dir, "server", " && ".join(connects))
        names = [event.get("download") for event in world.audit]
        self.assertIn(f"{token.id}/2", names)

    def test_there_are_no_server_locked_links(self):
        world = self.world()
        done = world.jeton("mint", "--user", "alice", "--profile-type", "server-locked")
        self.assert_failed(done, "no server-locked profiles")
