"""The life cycle of a node: it starts completely or not at all, stops after its
downloads are done, and never resets its counts by itself."""

import re
import shutil
import socket
import ssl
import time
from datetime import datetime
from pathlib import Path

import forge
from faults import Faults, require_strace
from fixtures import Case, World, directory_source, vpn_directory
from operators import Operator
from processes import JETON, TIMEOUT_S, free_port, jeton, must, tree, wait_until
from web import REST, Response, request


def self_signed(cert, key, host="localhost"):
    """Makes another certificate for a host, with its key."""
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2"
    names = ["-subj", "/CN=other", "-addext", f"subjectAltName=DNS:{host}"]
    must([*command.split(), *names, "-out", cert, "-keyout", key])
    key.chmod(0o600)


class Start(Case):
    def test_a_node_has_the_thread_that_returns_memory_while_it_is_idle(self):
        if b"jemalloc_bg_thd" not in Path(JETON).read_bytes():
            self.skipTest("needs a binary with jemalloc: make with-jemalloc")
        with World() as world:
            threads = Path(f"/proc/{world.serve().pid}/task").glob("*/comm")
            self.assertIn("jemalloc_bg_thd\n", [name.read_text() for name in threads])

    def test_a_node_grants_as_soon_as_it_is_ready_also_after_a_crash(self):
        with World() as world:
            token = world.mint(uses=2).token
            for status in 200, 200, 410:
                node = world.serve()
                self.assertEqual(world.download(token).status, status)
                node.kill()

    def test_a_second_node_on_the_same_ledger_is_refused(self):
        with World() as world:
            world.serve()
            other = world.dir / "other.toml"
            text = world.config.read_text()
            for port in (world.port, world.admin_port):
                text = text.replace(f":{port}", f":{free_port()}")
            other.write_text(text)
            # The running node saves the results of its address checks there. `status` waits for them.
            world.jeton("status")
            before = tree(world.dir / "ledger")
            done = jeton("serve", "--config", other)
            self.assert_failed(done, world.dir / "ledger")
            self.assertEqual(tree(world.dir / "ledger"), before)
            self.assert_profile(world.download(world.mint().token))


class Faulty(Case):
    """Each fault gives one error line that names it and one hint, and changes nothing
    on disk."""

    def break_toml(self, world):
        world.config.write_text(world.config.read_text() + "\n[limits\n")
        return "jeton.toml"

    def add_unknown_key(self, world):
        world.change("[ledger]\n", "[ledger]\nshards = 3\n")
        return "shards"

    def give_a_word_for_a_number(self, world):
        world.change("rate_burst = 1000000", 'rate_burst = "many"')
        return "rate_burst"

    def forget_the_public_url(self, world):
        world.change("public_url =", "#public_url =")
        return "public_url"

    def forget_the_profiles(self, world):
        text = world.config.read_text()
        world.config.write_text(re.sub(r'(?m)^source = "easy-rsa"\n', "", text))
        return "profiles"

    def lose_the_pki(self, world):
        text = world.config.read_text()
        world.config.write_text(re.sub('(?m)^pki = .*$', 'pki = "gone-pki"', text))
        return "gone-pki"

    def lose_the_template(self, world):
        text = world.config.read_text()
        world.config.write_text(re.sub('(?m)^template = .*$', 'template = "gone.txt"', text))
        return "gone.txt"

    def lose_the_profile_directory(self, world):
        text = world.config.read_text()
        section = directory_source("gone")
        world.config.write_text(re.sub(r"(?ms)^\[profiles\]\n.*?\n\n", section, text))
        return "gone"

    def lose_the_trusted_keys(self, world):
        shutil.rmtree(world.dir / "keys" / "trusted")
        return "keys/trusted"

    def trust_no_key(self, world):
        world.key("profile", "trusted").unlink()
        return "keys/trusted"

    def damage_a_trusted_key(self, world):
        path = world.key("profile", "trusted")
        path.write_text("-----BEGIN PUBLIC KEY-----\nMCow\n-----END PUBLIC KEY-----\n")
        return path

    def replace_a_key_by_a_directory(self, world):
        path = world.key("profile", "trusted")
        path.unlink()
        path.mkdir()
        return path

    def lose_the_certificate(self, world):
        (world.dir / "tls" / "cert.pem").unlink()
        return "cert.pem"

    def mismatch_certificate_and_key(self, world):
        self_signed(world.dir / "tls" / "cert.pem", world.dir / "other.pem")
        return "tls"

    def lose_the_ledger(self, world):
        shutil.rmtree(world.dir / "ledger")
        return "ledger"

    def empty_the_ledger(self, world):
        shutil.rmtree(world.dir / "ledger")
        (world.dir / "ledger").mkdir(mode=0o700)
        return "ledger"

    def take_the_public_port(self, world):
        self.occupy(world.port)
        return str(world.port)

    def take_the_admin_port(self, world):
        self.occupy(world.admin_port)
        return str(world.admin_port)

    def occupy(self, port):
        taken = self.enterContext(socket.socket())
        taken.bind(("127.0.0.1", port))
        taken.listen()

    CASES = [
        break_toml,
        add_unknown_key,
        give_a_word_for_a_number,
        forget_the_public_url,
        forget_the_profiles,
        lose_the_pki,
        lose_the_template,
        lose_the_profile_directory,
        lose_the_trusted_keys,
        trust_no_key,
        damage_a_trusted_key,
        replace_a_key_by_a_directory,
        lose_the_certificate,
        mismatch_certificate_and_key,
        lose_the_ledger,
        empty_the_ledger,
        take_the_public_port,
        take_the_admin_port,
    ]

    # `config check` may run beside the node, which uses the ports.
    UNSEEN_BY_CHECK = [take_the_public_port, take_the_admin_port]

    def test_each_fault_is_named_and_changes_nothing(self):
        for break_it in self.CASES:
            with self.subTest(break_it.__name__), World() as world:
                named = break_it(self, world)
                before = tree(world.dir)
                self.assert_failed(world.jeton("serve"), named)
                self.assertEqual(tree(world.dir), before)
                if break_it not in self.UNSEEN_BY_CHECK:
                    done = world.jeton("config", "check")
                    self.assertEqual(done.returncode, 1)
                    self.assertIn(str(named), done.stderr)

    def test_config_check_reports_all_faults_at_once(self):
        with World() as world:
            self.assertEqual(world.jeton("config", "check").returncode, 0)
            named = [
                self.add_unknown_key(world),
                self.lose_the_pki(world),
                self.lose_the_certificate(world),
                self.lose_the_ledger(world),
                self.damage_a_trusted_key(world),
            ]
            before = tree(world.dir)
            done = world.jeton("config", "check")
            self.assertEqual(done.returncode, 1)
            for name in named:
                self.assertIn(str(name), done.stderr)
            self.assertEqual(tree(world.dir), before)

    def test_init_refuses_an_existing_directory_and_changes_nothing(self):
        with World() as world:
            before = tree(world.dir)
            self.assert_failed(jeton("init", "--dir", world.dir), world.dir)
            self.assertEqual(tree(world.dir), before)


class Ledger(Case):
    def setUp(self):
        self.world = self.enterContext(World())

    def replace_ledger(self):
        """Deletes the ledger, makes a new one, and returns the new one's birth."""
        shutil.rmtree(self.world.dir / "ledger")
        done = self.world.jeton("ledger", "new")
        self.assertEqual(done.returncode, 0, done)
        printed = re.search(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ", done.stderr)[0]
        return int(datetime.fromisoformat(printed).timestamp())

    def test_a_new_ledger_refuses_tokens_from_before_its_birth(self):
        node, old = self.world.serve(), self.world.mint(uses=9)
        self.assert_profile(self.world.download(old.token))
        node.kill()
        before = int(time.time())
        born = self.replace_ledger()
        self.assertLessEqual(before, born - 60)
        self.assertLessEqual(born - 60, int(time.time()))
        self.world.serve()
        key = self.world.key("profile")
        # The old ledger's revocations are lost, so unlimited tokens are refused too.
        for name, issued_at, uses in [
            ("just minted", None, 9),
            ("one second earlier", born - 1, 9),
            ("unlimited", born - 1, None),
        ]:
            with self.subTest(name):
                token = forge.token(key, issued_at=issued_at, uses=uses)
                self.assert_refused(self.world.download(token), 410, "issued before")
        self.assert_refused(self.world.download(old.token), 410, "issued before")
        newer = forge.token(key, issued_at=born, uses=9)
        self.assert_profile(self.world.download(newer))

    def test_an_existing_ledger_is_never_replaced(self):
        before = tree(self.world.dir)
        self.assert_failed(self.world.jeton("ledger", "new"), "ledger")
        self.assertEqual(tree(self.world.dir), before)

    def test_a_node_with_a_damaged_log_refuses_to_start_and_names_the_file(self):
        node = self.world.serve()
        token = self.world.mint(uses=100).token
        for _ in range(20):
            self.assert_profile(self.world.download(token))
        node.kill()
        path = self.first_segment()
        data = bytearray(path.read_bytes())
        used = len(bytes(data).rstrip(b"\0"))
        data[used // 2] ^= 1
        path.write_bytes(data)
        before = tree(self.world.dir / "ledger")
        self.assert_failed(self.world.jeton("serve"), path.name)
        self.assertEqual(tree(self.world.dir / "ledger"), before)

    def first_segment(self):
        files = [path for path in (self.world.dir / "ledger").rglob("*") if path.is_file()]
        return max(files, key=lambda path: path.stat().st_size)


class Stop(Case):
    def assert_stopped(self, node):
        """Asserts that the node exits with 0 and has closed its ledger."""
        self.assertEqual(node.wait_for_exit(), 0)
        log = node.world.log.read_text()
        self.assertIn("stopped", log.splitlines()[-1])
        self.assertNotIn("still open", log)

    def test_a_slow_reader_receives_the_rest_of_the_file(self):
        with World(directory_source("profiles")) as world:
            write_large_profile(world.dir / "profiles")
            node = world.serve()
            token = world.mint(profile_type="server-locked").token
            with world.connect(receive_buffer=4096) as connection:
                connection.sendall(request(f"{REST}?token={token}"))
                wait_until("the delivery", lambda: '"delivered"' in world.log.read_text())
                node.terminate()
                answer = Response.read(connection)
            self.assert_profile(answer)
            self.assertGreater(len(answer.body), 240_000)
            self.assert_stopped(node)

    def test_a_download_that_waits_for_the_disk_completes(self):
        require_strace()
        with World() as world:
            node, token = world.serve(), world.mint().token
            slow, trace = "fdatasync:delay_enter=1000000", world.dir / "strace.log"
            with Faults(node, slow, trace), world.connect() as connection:
                connection.sendall(request(f"{REST}?token={token}"))
                wait_until("a sync to begin", lambda: "fdatasync" in trace.read_text())
                node.terminate()
                self.assert_profile(Response.read(connection))
                self.assert_stopped(node)
            world.serve()
            self.assertEqual(world.download(token).status, 410)

    def test_an_idle_node_stops_at_once(self):
        with World() as world:
            node = world.serve()
            node.terminate()
            started = time.monotonic()
            self.assert_stopped(node)
            # The node would wait for a download, for at most 30 s.
            self.assertLess(time.monotonic() - started, 15)


class Reload(Case):
    def setUp(self):
        self.world = self.enterContext(World())
        self.node = self.world.serve()
        self.cert = self.world.dir / "tls" / "cert.pem"
        self.key = self.world.dir / "tls" / "key.pem"

    def current_certificate(self):
        """Returns the certificate that the node presents now."""
        return ssl.get_server_certificate(("127.0.0.1", self.world.port), timeout=TIMEOUT_S)

    def error_count(self):
        return len(re.findall("(?m)^.*ERROR.*$", self.world.log.read_text()))

    def assert_one_line_per_record(self):
        for line in self.world.log.read_text().splitlines():
            self.assertRegex(line, r"\A\d{4}-\d\d-\d\dT", "a log line begins with its time")

    def test_a_new_certificate_is_used_without_a_restart(self):
        old = self.current_certificate()
        self_signed(self.cert, self.key)
        new = self.cert.read_text()
        self.assertNotEqual(old.split(), new.split())
        self.node.send_sighup()
        wait_until("the new certificate", lambda: self.current_certificate().split() == new.split())
        self.assert_profile(self.world.download(self.world.mint().token))

    def test_the_configuration_is_read_again(self):
        template = re.search('(?m)^template = "(.*)"', self.world.config.read_text())[1]
        new = self.world.dir / "new-template.txt"
        new.write_text(Path(template).read_text() + "\nremote new.example.com 1194\n")
        self.world.change(template, str(new))
        self.world.change("head_time_s = 30", "head_time_s = 31")
        self.node.send_sighup()
        token = self.world.mint(uses="unlimited").token
        wait_until("the new template", lambda: b"new.example" in self.world.download(token).body)
        self.assertIn("restart jeton", self.world.log.read_text())
        # A fault in it changes nothing.
        self.world.change(str(new), "missing.txt")
        self.world.config.write_text(self.world.config.read_text() + "\n[nonsense]\n")
        self.node.send_sighup()
        wait_until("the error", lambda: "nothing was reloaded" in self.world.log.read_text())
        self.assertIn(b"new.example", self.world.download(token).body)

    def test_keeps_the_old_files_when_the_new_ones_are_bad(self):
        old_cert = self.current_certificate()
        for name, break_it in {
            "no certificate": lambda: self.cert.write_text("nothing"),
            "another key": lambda: self_signed(self.world.dir / "x.pem", self.key),
            "another host": lambda: self_signed(self.cert, self.key, "other.test"),
            "no trusted key": lambda: self.world.key("profile", "trusted").write_text("nothing"),
        }.items():
            with self.subTest(name):
                trusted = self.world.key("profile", "trusted")
                kept = {path: path.read_text() for path in (self.cert, self.key, trusted)}
                break_it()
                errors = self.error_count()
                self.node.send_sighup()
                wait_until("an error in the log", lambda: self.error_count() > errors)
                self.assertEqual(self.current_certificate(), old_cert)
                self.assert_one_line_per_record()
                for path, text in kept.items():
                    path.write_text(text)
                self.assert_profile(self.world.download(self.world.mint().token))


class RefusedCertificate(Case):
    def test_an_operator_learns_that_clients_refuse_the_certificate(self):
        with World() as world:
            world.change(f'public_url = "{world.url}"', 'public_url = "https://vpn.example.com"')
            world.serve("--log-level", "info")
            fault = "is not for the host of `public_url`: clients refuse it"
            wait_until(
                "an error in the log",
                lambda: re.search(f"ERROR jeton_net::tls: the certificate {fault}", world.log.read_text()),
            )
            status = world.jeton("cluster", "status", "--check")
            self.assertEqual(status.returncode, 1)
            self.assertIn(f"alarm: the HTTPS certificate {fault}", status.stderr)
            health = world.jeton("healthcheck")
            self.assertEqual(health.returncode, 0, health)
            self.assertIn("warning: links-certificate-refused: ", health.stderr)
            self.assertIn(fault, health.stderr)
            metrics = Operator.anonymous(world).request("GET", "/metrics").text
            self.assertIn("\njeton_certificate_refused 1\n", metrics)


class Lengths(Case):
    def test_a_token_is_short_enough_for_a_chat(self):
        with World() as world:
            email = "abcdefgh@example.com"
            self.assertEqual(len(email), 20)
            self.assertLessEqual(len(world.mint("alice").token), 140)
            self.assertLessEqual(len(world.mint(email).token), 160)


def write_large_profile(root):
    """Writes a server-locked profile just below the size limit."""
    certificate = (vpn_directory() / "pki" / "ca.crt").read_text()
    text = f"client\ndev tun\nremote a.test 1194 udp\nauth-user-pass\n<ca>\n{certificate}</ca>\n"
    root.mkdir(mode=0o700)
    path = root / "alice.ovpn"
    path.write_text(text + ("#" * 200 + "\n") * 1_200)
    path.chmod(0o600)
