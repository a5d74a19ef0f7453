"""A certificate for each download: several devices at the same time, and one can be ended."""

import concurrent.futures
import json
import random
import re
import shutil
import subprocess
import tempfile
import time
import tomllib
from pathlib import Path

import cluster
import installers
import vpn
from clocks import Clock
from fixtures import Case, World
from processes import ENVIRONMENT, HARNESS, JETON, must, run, wait_until
from web import REST, request


class Beside(Case):
    """jeton beside the default of the most used installer. The VPN server knows nothing of it but
    the file that `crl-verify` names."""

    tls = "tls-crypt-v2"

    def setUp(self):
        self.dir = Path(tempfile.mkdtemp(prefix="jeton-e2e-issuing-"))
        self.addCleanup(shutil.rmtree, self.dir)
        self.server = installers.angristan(self.dir, self.tls)
        self.world = self.enterContext(World(init=["--openvpn", self.dir, "--issue"]))
        # Its `client-config-dir` is empty.
        if World.program == JETON:
            self.world.change('common_name = "user"', 'common_name = "per-download"')
        self.crl = self.dir / "crl.pem"
        self.trust = {"env": ENVIRONMENT | {"SSL_CERT_FILE": str(self.world.dir / "tls/cert.pem")}}
        rules = 'rules = "/var/cache/jeton/gate.rules"'
        if rules in self.world.config.read_text():
            self.world.change(rules, f'rules = "{self.dir}/gate.rules"')

    def write(self, profile, name):
        path = self.dir / f"{name}.ovpn"
        path.write_text(profile)
        return path

    def press(self, token, world=None):
        """Downloads a profile as a browser does."""
        answer = (world or self.world).press(token.token)
        self.assert_profile(answer)
        return answer.body.decode()

    def issued(self):
        """Returns the index of the ledger, by the name of the download."""
        listed = json.loads(self.world.must("downloads", "--all", "--format", "json"))
        return {download["download"]: download for download in listed}


class Devices(Beside):
    def openvpn(self, config, *options):
        """Starts openvpn, which runs until the test ends, and returns its process and log."""
        log = self.dir / f"{config.stem}-{time.monotonic_ns()}.log"
        log.touch()
        command = ["openvpn", "--cd", self.dir, "--config", config, "--log", log, *options]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process, log

    def connect(self, profile):
        process, log = self.openvpn(profile, "--ifconfig-noexec", "--route-noexec")
        completed = "Initialization Sequence Completed"
        wait_until(f"{profile.name} to connect", lambda: completed in log.read_text())
        return process

    def connected(self):
        """Returns the common names of the clients that have an address in the VPN. The server also
        lists the unfinished handshakes of jeton's probe, for a minute."""
        rows = [line.split(",") for line in self.status().splitlines()]
        return sorted(row[1] for row in rows if row[0] == "CLIENT_LIST" and row[3])

    def test_three_devices_connect_at_the_same_time_and_one_is_ended(self):
        vpn.require_tunnel()
        world = self.world
        world.must("config", "check")
        world.serve()
        token = world.mint(uses=3)
        profiles = [self.write(self.press(token), number) for number in (1, 2, 3)]
        self.assertEqual(world.download(token.token).status, 410)

        status = ["--status", "status", "1", "--status-version", "2"]
        self.openvpn(self.server.conf, *status)
        clients = [self.connect(profile) for profile in profiles]
        names = sorted(map(common_name, profiles))
        self.assertEqual(len(set(names)), 3)
        wait_until("three clients", lambda: self.connected() == names)

        revoke = ("revoke", "--downloads")
        typo = world.jeton(*revoke, f"{token.id}/7")
        self.assertEqual((typo.returncode, "warning" in typo.stderr), (0, True), typo.stderr)
        # Once jeton has found the status file, it sees a tunnel that it has no socket to close.
        wait_until(
            "the verdict about the tunnel",
            lambda: "alice is still connected" in world.jeton(*revoke, f"{token.id}/2").stderr,
        )
        serial = f"{self.issued()[f'{token.id}/2']['serial']}"
        wait_until("the revoked certificate", lambda: serial in vpn.crl_text(self.crl))
        clients[1].terminate()
        clients[1].wait()
        _, log = self.openvpn(profiles[1], "--connect-retry-max", "1", "--hand-window", "5")
        wait_until("the refusal", lambda: "TLS handshake failed" in log.read_text())
        names.remove(common_name(profiles[1]))
        wait_until("the other two", lambda: self.connected() == names)
        refusal = f"certificate revoked: CN={common_name(profiles[1])}"
        self.assertIn(refusal, " ".join(server_logs(self.dir)))
        # The list of the PKI is still there: its own certificates can be revoked, too.
        self.assertIn("cn_h8G7f6E5d4C3b2A1", vpn.crl_text(self.crl))

    def test_a_list_with_another_revocation_has_a_later_date(self):
        """OpenVPN may ignore one with the same date, and the device would still connect."""
        self.world.serve()
        token, dates = self.world.mint(uses=4), []
        for number in range(1, 5):
            self.press(token)
            self.world.must("revoke", "--downloads", f"{token.id}/{number}")
            crl = self.world.get("/crl.pem").body.decode()
            dates.append(must("openssl crl -noout -lastupdate -dateopt iso_8601".split(), input=crl))
        self.assertEqual(dates, sorted(set(dates)))

    def test_lists_say_when_a_download_last_connected(self):
        vpn.require_tunnel()
        self.world.change("[gate]\n", f'[gate]\nstatus = "{self.dir}/status"\n')
        self.world.serve()
        token = self.world.mint(uses=2)
        first, _ = [self.write(self.press(token), number) for number in (1, 2)]
        self.openvpn(self.server.conf, "--status", "status", "1")
        client = self.connect(first)
        last_seen = lambda number: self.issued()[f"{token.id}/{number}"]["last_seen"]
        at = wait_until("the connection", lambda: last_seen(1))
        wait_until("a later time", lambda: last_seen(1) > at)
        self.assertIsNone(last_seen(2))
        client.terminate()
        client.wait()
        wait_until("the end of the connection", lambda: common_name(first) not in self.status())
        at = last_seen(1)
        self.world.node.terminate()
        self.world.node.wait_for_exit()
        self.world.serve()
        # A last report may have been under way.
        self.assertGreaterEqual(last_seen(1), at)
        self.assertIsNone(last_seen(2))

    def status(self):
        return (self.dir / "status").read_text()

    def test_openssl_and_all_clients_agree(self):
        vpn.require_tunnel()
        world = self.world
        world.serve()
        profile = self.write(self.press(world.mint()), "alice")
        pem = self.dir / "alice.pem"
        pem.write_text(re.search("(?s)<cert>\n(.*?)</cert>", profile.read_text())[1])
        chain = ["-CAfile", self.server.pki / "ca.crt", "-untrusted", world.dir / "ca/ca.crt"]
        crl = self.dir / "jeton.crl"
        crl.write_text(world.must("crl", **self.trust))

        def verify():
            words = ["-purpose", "sslclient", "-crl_check", "-CRLfile", crl]
            return run(["openssl", "verify", *chain, *words, pem])

        self.assertEqual(verify().returncode, 0, verify())
        text = must(["openssl", "x509", "-in", pem, "-noout", "-text", "-serial"])
        for expected in ("TLS Web Client Authentication", "Digital Signature", "CA:FALSE"):
            self.assertIn(expected, text)
        [download] = self.issued().values()
        self.assertIn(f"serial={download['serial']}", text)

        inside = f"{HARNESS}/clients.sh run"
        core = f"{inside} openvpn3 session-start --timeout 30 --config {profile} | grep Connected"
        commands = [vpn.connects(profile), vpn.connects_with_newer(profile), core]
        vpn.with_server(self, self.dir, "server", " && ".join(commands))

        world.must("revoke", "--downloads", "--user", "alice")
        crl.write_text(world.must("crl", **self.trust))
        self.assertIn("certificate revoked", verify().stderr)

    def test_a_private_key_that_never_travels(self):
        vpn.require_tunnel()
        world = self.world
        world.serve()
        token = world.mint()
        out = self.dir / "own.ovpn"
        must([JETON, "fetch", "-", "--out", out], input=token.share_url, **self.trust)
        self.assertEqual(out.stat().st_mode & 0o777, 0o600)
        vpn.with_server(self, self.dir, "server", vpn.connects(out))
        again = run([JETON, "fetch", token.share_url, "--out", self.dir / "b"], **self.trust)
        self.assert_failed(again, "used up")
        self.assertFalse((self.dir / "b").exists())
        bare = run([JETON, "fetch", "-"], input=world.mint().token, **self.trust)
        self.assert_failed(bare, "that is not a link to a profile")
        world.change('passwords = "none"', 'passwords = "asked"')
        locked = world.mint(profile_type="server-locked").share_url
        self.assert_failed(run([JETON, "fetch", locked], **self.trust), "server-locked")

    def test_a_damaged_authority_at_a_reload_leaves_the_old_one_in_use_until_its_key_is_gone(self):
        world = self.world
        node, token = world.serve(), world.mint(uses=2)
        key = world.dir / tomllib.loads(world.config.read_text())["profiles"]["ca_key"]
        key.write_text("damaged")
        node.send_sighup()
        rejected = "new CA rejected"
        wait_until("the reload", lambda: rejected in world.log.read_text())
        self.press(token)
        self.assertNotIn("profiles reloaded", world.log.read_text())
        key.unlink()
        node.send_sighup()
        wait_until("the reload", lambda: "profiles reloaded" in world.log.read_text())
        self.assertEqual(world.download(token.token).status, 503)

    def ask(self, token, body):
        """Sends a certificate request."""
        head = request(f"/t/{token.token}", "POST", ["Content-Type: application/pkcs10"])
        head = head.replace(b"\r\n\r\n", f"\r\nContent-Length: {len(body)}\r\n\r\n".encode(), 1)
        return self.world.send(head + body)

    def test_a_certificate_request_that_is_repeated_costs_one_use(self):
        self.world.serve()
        token = self.world.mint()
        curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        new = ["openssl", "req", "-new", *curve, "-nodes", "-subj", "/CN=x", "-keyout"]
        body = must([*new, self.dir / "own.key"]).encode()
        first = self.ask(token, body)
        # Dates are whole seconds.
        time.sleep(1.1)
        again = self.ask(token, body)
        self.assertEqual((first.status, first.body), (200, again.body))
        self.assertEqual(len(self.issued()), 1)

    def test_a_node_issues_certificates_at_once_after_a_reboot(self):
        world, clock = self.world, Clock(self.world)
        world.serve()
        self.assert_profile(world.download(world.mint().token))
        self.stop(world)
        (world.dir / "ledger/clock").unlink(missing_ok=True)
        clock.set("+10m")
        world.serve(environment=clock.environment)
        self.assert_profile(world.download(world.mint().token))

    def test_a_node_cannot_replace_the_list_of_the_authority_above(self):
        parent, new = self.dir / "parent.pem", self.dir / "new.pem"
        parent.write_text(must(["openssl", "crl", "-in", self.crl]))
        done = run([JETON, "crl", "follow", "--config", self.world.config, "--from", parent, "--to", new])
        self.assert_failed(done, "did not sign")
        self.assertFalse(new.exists())

    def test_a_server_without_a_node_follows_only_the_authority_that_it_names(self):
        world, new = self.world, self.dir / "new.pem"
        world.serve()
        config = tomllib.loads(world.config.read_text())
        follow = [JETON, "crl", "follow", "--url", config["public_url"], "--to", new]
        tls = world.dir / "tls/cert.pem"
        options = {"cwd": "/", **self.trust}
        self.assertIn("--ca-cert", run(follow, **options).stderr)
        self.assert_failed(run([*follow, "--ca-cert", tls], **options), "did not sign")
        self.assertFalse(new.exists())
        ca_cert = world.dir / config["profiles"]["ca_cert"]
        follower = self.enterContext(subprocess.Popen([*follow, "--ca-cert", ca_cert], **options))
        self.addCleanup(follower.kill)
        wait_until("the list", new.exists)
        must(["openssl", "crl", "-in", new])

    def test_a_bad_certificate_request_spends_nothing(self):
        self.world.serve()
        token = self.world.mint()
        weak = ["openssl", "req", "-new", "-newkey", "rsa:1024", "-nodes", "-subj", "/CN=x"]
        weak = must([*weak, "-keyout", self.dir / "weak.key"]).encode()
        for body in (b"", b"hello", weak, b"0" * 20_000):
            answer = self.ask(token, body)
            self.assertIn(answer.status, (400, 413), answer)
        self.assertEqual(self.issued(), {})
        self.press(token)


class Crashes(Beside):
    """Whatever happens, there are never more certificates than uses, and none that is in no
    index."""

    def test_kill_9_at_any_moment(self):
        world, randomness = self.world, random.Random(7)
        world.serve()
        links = [world.mint(uses=3) for _ in range(12)]
        delivered = {}
        for link in links:
            with concurrent.futures.ThreadPoolExecutor(8) as pool:
                asked = [pool.submit(self.try_to_download, link) for _ in range(8)]
                time.sleep(randomness.uniform(0, 0.03))
                world.node.kill()
                profiles = [one.result() for one in asked]
            world.serve()
            while (profile := self.try_to_download(link)) is not None:
                profiles.append(profile)
            delivered[link.id] = [profile for profile in profiles if profile]
        issued = self.issued()
        for link, profiles in delivered.items():
            names = [profile.splitlines()[0].removeprefix("# jeton download ") for profile in profiles]
            self.assertEqual(len(set(names)), len(profiles), "each has its own use")
            self.assertLessEqual(len(profiles), 3)
            for name, profile in zip(names, profiles):
                self.assertEqual(serial(profile), issued[name]["serial"])
        self.assertLessEqual(len(issued), 3 * len(links))

    def try_to_download(self, link):
        try:
            answer = self.world.get(f"{REST}?token={link.token}")
        except OSError:
            return None
        return answer.body.decode() if answer.status == 200 and answer.is_complete else None

    def test_64_clients_race_for_one_use(self):
        world = self.world
        world.serve()
        link = world.mint()
        with concurrent.futures.ThreadPoolExecutor(64) as pool:
            profiles = list(pool.map(self.try_to_download, [link] * 64))
        [profile] = filter(None, profiles)
        [download] = self.issued().values()
        self.assertEqual(serial(profile), download["serial"])

    def test_no_private_key_is_written(self):
        world = self.world
        world.serve("--log-level", "trace")
        profiles = [self.press(world.mint()) for _ in range(3)]
        world.node.terminate()
        world.node.wait_for_exit()
        files = [path.read_bytes() for path in world.dir.rglob("*") if path.is_file()]
        for profile in profiles:
            key = self.dir / "key.pem"
            key.write_text(re.search("(?s)<key>\n(.*?)</key>", profile)[1])
            text = must(["openssl", "pkey", "-in", key, "-noout", "-text"])
            digits = "".join(text.partition("priv:")[2].partition("pub:")[0].split())
            secret = bytes.fromhex(digits.replace(":", ""))[-32:]
            lines = key.read_bytes().splitlines()[1:3]
            for part in (secret, secret.hex().encode(), *lines):
                self.assertFalse(any(part in file for file in files))


class Cluster(Beside):
    """Only one of three nodes has the key of the authority."""

    def setUp(self):
        super().setUp()
        self.first = cluster.enable_cluster_listener(self.world)
        self.first.serve()
        profiles = re.search(r"(?s)\[profiles\]\n.*?\n\n", self.first.config.read_text())[0]
        profiles = profiles.replace('ca_key = "ca/ca.key"\n', "")
        self.others = []
        for _ in range(2):
            other = self.enterContext(cluster.Member(self.first, profiles=profiles))
            (other.dir / "ca").mkdir()
            shutil.copy(self.first.dir / "ca/ca.crt", other.dir / "ca")
            other.serve()
            self.others.append(other)

    def test_others_ask_the_issuer_and_refuse_without_it(self):
        second, third = self.others
        cluster.promote(self.first, second, third)
        link = self.first.mint(uses=4)
        start = second.get(f"/t/{link.token}", method="POST").header("Location")
        answers = [world.get(start) for world in (second, third, self.first, second)]
        self.assert_profile(answers[0])
        # The TLS key says in which second it was made.
        same = {answer.body.partition(b"<tls-crypt-v2>")[0] for answer in answers}
        self.assertEqual(len(same), 1, same)
        self.assertEqual(list(self.issued()), [f"{link.id}/1"])
        self.assertEqual(second.get("/crl.pem").status, 200)

        self.first.node.kill()
        cluster.leader(self.others)
        refused = wait_until("the refusal", lambda: self.refusal(third, link))
        self.assertIn(b"nothing was used up", refused.body)
        self.first.serve()
        self.press(link, third)
        wait_until("the index", lambda: set(self.issued()) == {f"{link.id}/{n}" for n in (1, 2)})

    def refusal(self, world, link):
        answer = world.get(f"{REST}?token={link.token}")
        self.assertEqual(answer.status, 503, answer)
        return answer if world.is_ready() else None


def common_name(profile):
    command = ["openssl", "x509", "-noout", "-subject"]
    return re.search("CN ?= ?(.*)", must(command, input=certificate(profile.read_text())))[1]


def serial(profile):
    command = ["openssl", "x509", "-noout", "-serial"]
    return must(command, input=certificate(profile)).strip().removeprefix("serial=")


def certificate(profile):
    return re.search("(?s)<cert>\n(.*?)</cert>", profile)[1]


def server_logs(directory):
    return [log.read_text() for log in directory.glob("server-*.log")]
