"""Links for many users at once, from a table to a table or to a printable sheet with a
QR code for each."""

import csv
import io
import json
import time

import codes
from fixtures import Case, World, directory_source
from operators import Operator
from processes import JETON, run
from tiers import long_story
from web import REST

PEOPLE = """\
user,profile_type,expires,uses
alice,user-locked,2h,3
bob,server-locked,1d,
alice,,,unlimited
"""


class Bulk(Case):
    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(World())
        cls.world.serve()

    def file(self, text, name="users.csv"):
        path = self.world.dir / name
        path.write_bytes(text if isinstance(text, bytes) else text.encode())
        return path

    def bulk(self, text, *options):
        return self.world.jeton("mint", "--unchecked", "--csv", self.file(text), *options, timeout=600)

    def minted(self, text, *options):
        """Mints from a table, which must succeed, and returns the rows of the result."""
        done = self.bulk(text, "--format", "csv", *options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return list(csv.DictReader(io.StringIO(done.stdout)))

    def test_each_row_sets_the_properties_of_its_link(self):
        rows = self.minted(PEOPLE)
        self.assertEqual([row["user"] for row in rows], ["alice", "bob", "alice"])
        kinds = [row["profile_type"] for row in rows]
        self.assertEqual(kinds, ["user-locked", "server-locked", "user-locked"])
        uses = [self.inspect(row)["uses"] for row in rows]
        self.assertEqual(uses, [3, 1, None])
        self.assertEqual(len({row["id"] for row in rows}), 3)
        for row in rows:
            self.assertEqual(self.world.curl(row["download_url"])[0], 200)

    def inspect(self, row):
        return json.loads(self.world.must("inspect", row["share_url"], "--format", "json"))

    def test_only_the_user_is_required_and_columns_may_have_any_order(self):
        self.assertEqual(len(self.minted("user\nalice\nbob\n")), 2)
        (row,) = self.minted("uses,user\n7,alice\n")
        self.assertEqual(self.inspect(row)["uses"], 7)

    def test_names_the_columns_that_it_leaves_out(self):
        done = self.bulk("user,expires_at,ID\nalice,2020-01-01T00:00Z,4711\n", "--verbose")
        self.assertRegex(done.stderr, "Left out.*: id, expires_at")

    def test_warns_if_it_cannot_check_any_profile(self):
        with World(directory_source("/nowhere")) as world:
            done = world.jeton("mint", "--user", "alice")
            self.assertEqual(done.returncode, 0)
            self.assertIn("warning: cannot open the profiles", done.stderr)

    def test_reads_tables_as_spreadsheets_write_them(self):
        for name, text in {
            "a byte order mark": b"\xef\xbb\xbfuser,uses\nalice,2\n",
            "Windows line endings": b"user,uses\r\nalice,2\r\n",
            "quotes": b'"user","uses"\n"alice","2"\n',
            "no final line ending": b"user,uses\nalice,2",
            "semicolons": b"user;uses\r\nalice;2\r\n",
            "tabs": b"user\tuses\nalice\t2\n",
            "upper-case column names": b"User,USES\nalice,2\n",
            "Unicode text": "user\tuses\r\nalice\t2\r\n".encode("utf-16"),
            "empty cells at the end": b"user;uses;;\r\nalice;2;;\r\n;;;\r\n",
        }.items():
            with self.subTest(name):
                (row,) = self.minted(text)
                self.assertEqual(self.inspect(row)["uses"], 2)

    def test_reads_the_tables_that_jeton_writes(self):
        users = ["=1+1", "+49151", "-rf", "@home", "J\u00fcrgen M\u00fcller", "alice"]
        text = "user\n" + "".join(f"{user}\n" for user in users)
        minted = self.bulk(text, "--format", "csv").stdout
        self.assertIn("'+49151", minted, "a spreadsheet would evaluate the cell")
        for table in (minted, self.world.must("user", "list", "--format", "csv")):
            written = [row["user"] for row in csv.DictReader(io.StringIO(table))]
            again = [row["user"] for row in self.minted(table)]
            self.assertEqual(again, written)
        done = self.bulk(minted, "--format", "json")
        self.assertEqual([json.loads(line)["user"] for line in done.stdout.splitlines()], users)

    def test_names_users_with_several_links(self):
        self.assertIn("Users with several links: alice (2)", self.bulk(PEOPLE).stderr)

    def test_only_the_text_of_a_long_table_is_kept_in_memory(self):
        def kibibytes(lines):
            table = self.file("user,remark\n" + f"alice,{'x' * 2_000}\n" * lines)
            mint = [JETON, "--config", self.world.config, "mint", "--unchecked", "--csv", table]
            done = run(["/usr/bin/time", "-f", "%M", *mint, "--format", "url"], timeout=600)
            self.assertEqual(len(set(done.stdout.splitlines())), lines, done.stderr)
            return int(done.stderr.split()[-1])

        # The longer table has 24 MB more, which are held once. Its links are not kept.
        self.assertLess(kibibytes(16_000) - kibibytes(4_000), 24_000 + 6_000)

    def test_no_table_needs_a_temporary_file(self):
        def mint(table):
            command = [JETON, "--config", self.world.config, "mint", "--csv", self.file(table)]
            return run(["env", "TMPDIR=/nowhere", *command])

        self.assertEqual(mint("user\nalice\n").returncode, 0)
        done = mint(f"user,remark\nalice,{'x' * 5_000_000}\n")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_failed_output_names_the_batch_to_revoke(self):
        mint = [JETON, "--config", self.world.config, "mint", "--csv", self.file("user\nalice\n")]
        done = run(["sh", "-c", '"$@" >/dev/full', "sh", *mint])
        self.assertRegex(done.stderr, r"hint: .*jeton revoke --batch [0-9a-f]{8}\n")

    def test_json_has_the_same_fields_as_the_table(self):
        done = self.bulk(PEOPLE, "--format", "json")
        rows = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertEqual([row["user"] for row in rows], ["alice", "bob", "alice"])
        self.assertEqual(rows[0].keys(), self.minted(PEOPLE)[0].keys())

    def test_a_bad_row_is_named_by_line_and_column_and_nothing_is_minted(self):
        good = "user,profile_type,expires,uses\nalice,user-locked,1h,1\n"
        for row, column in [
            ("a/b,,,", "user"),
            (",,1h,", "user"),
            ("bob,other,,", "profile_type"),
            ("bob,,yesterday,", "expires"),
            ("bob,,0h,", "expires"),
            ("bob,,,0", "uses"),
            ("bob,,,many", "uses"),
        ]:
            with self.subTest(row):
                done = self.bulk(f"{good}{row}\nalice,,,\n")
                self.assert_failed(done, "line 3", column)
                self.assertEqual(done.stdout, "")
        done = self.bulk(good + "bob,,\n")
        self.assert_failed(done, "line 3")
        self.assertEqual(done.stdout, "")

    def test_a_bad_heading_is_named(self):
        for text, word in [
            ("name,uses\nalice,1\n", "user"),
            ("user,profil_type\nalice,autologin\n", "profil_type"),
            ("user,user\nalice,bob\n", "user"),
            ("", "user"),
        ]:
            with self.subTest(text):
                done = self.bulk(text)
                self.assert_failed(done, word)
                self.assertEqual(done.stdout, "")

    def test_reports_several_bad_cells_at_once(self):
        done = self.bulk("user,uses\n" + "alice,0\n" * 7)
        self.assert_failed(done, "line 2", "line 6", "and 2 more")
        self.assertEqual(done.stdout, "")

    def test_a_table_cannot_send_control_characters_to_the_terminal(self):
        self.assertNotIn("\x1b", self.bulk("user,\x1b[31mred\nalice,1\n").stderr)

    def test_a_bad_file_is_not_reported_as_a_bad_cell(self):
        self.assertIn("CSV UTF-8", self.bulk(b"user\nj\xfcrgen\n").stderr)
        self.assert_failed(self.bulk('user\nalice\n"bob\n'), "line 3 has an opening quote")
        done = self.world.jeton("mint", "--csv", "none.csv")
        self.assert_failed(done, "none.csv")
        self.assertNotIn("column", done.stderr)

    def test_autologin_in_a_table_needs_the_permission(self):
        done = self.bulk("user,profile_type\nalice,\nbob,autologin\n")
        self.assert_failed(done, "line 3", "need autologin")
        self.assertEqual(done.stdout, "")
        rows = self.minted("user,profile_type\nbob,autologin\n", "--allow-autologin")
        self.assertEqual(len(rows), 1)

    def test_one_command_revokes_the_whole_batch(self):
        rows, others = self.minted(PEOPLE), self.minted("user\nbob\n")
        (batch,) = {row["batch"] for row in rows}
        self.assertEqual(self.world.curl(rows[0]["download_url"])[0], 200)
        self.world.must("revoke", "--batch", batch)
        for row in rows:
            status, body = self.world.curl(row["download_url"])
            self.assertEqual(status, 410)
            self.assertIn(b"revoked", body)
        self.assertEqual(self.world.curl(others[0]["download_url"])[0], 200)

    @long_story
    def test_100_000_rows_are_minted_in_seconds(self):
        count = 100_000
        text = "user\n" + "".join(f"user{number}@example.test\n" for number in range(count))
        started = time.monotonic()
        rows = self.minted(text)
        print(f"        {count} rows in {time.monotonic() - started:.1f} s")
        self.assertEqual(len({row["id"] for row in rows}), count)
        self.assertEqual(rows[-1]["user"], f"user{count - 1}@example.test")
        self.assertEqual(len({row["batch"] for row in rows}), 1)

    def test_a_sheet_has_a_readable_qr_code_for_each_link(self):
        sheet = self.world.dir / "sheet.html"
        rows = self.minted(PEOPLE, "--sheet", sheet)
        self.assertEqual(sheet.stat().st_mode & 0o077, 0, "other users cannot read the links")
        text = sheet.read_text()
        self.assertNotIn("<script", text)
        tokens = [row["download_url"].partition("token=")[2] for row in rows]
        scanned = {f"openvpn://import-profile/{self.world.url}{REST}/{token}" for token in tokens}
        self.assertEqual(set(codes.read_file(sheet)), scanned)
        for row in rows:
            self.assertIn(row["user"], text)
        self.assert_failed(self.bulk(PEOPLE, "--sheet", sheet), sheet)
        self.assertEqual(sheet.read_text(), text, "an existing sheet is not overwritten")

    def test_a_piped_table_has_no_terminal_sequences(self):
        done = self.bulk(PEOPLE, "--format", "csv")
        self.assertNotIn("\x1b", done.stdout + done.stderr)
        self.assertEqual(done.stdout.splitlines()[0].split(",")[:1], ["id"])


class Recorded(Case):
    def test_a_table_can_be_recorded_at_the_node(self):
        with World() as world:
            world.serve()
            path = world.dir / "users.csv"
            path.write_text("user\nalice\nbob\n")
            done = world.must("mint", "--csv", path, "--format", "csv", "--record")
            ids = {row["id"] for row in csv.DictReader(io.StringIO(done))}
            self.assertEqual(set(Operator(world).listed()), ids)

    def test_recording_checks_users_and_permissions_at_the_node(self):
        with World() as world:
            world.serve()
            path = world.dir / "users.csv"
            path.write_text("user,profile_type\nalice,\nmallory,\nbob,autologin\n")
            done = world.jeton("mint", "--csv", path, "--record")
            words = ["line 3, column `user`: unknown user mallory"]
            words += ["line 4, column `profile_type`: the user needs permission"]
            self.assert_failed(done, *words)
            self.assertEqual(done.stdout, "")
            self.assertEqual(Operator(world).listed(state="all"), {})
            world.must("user", "allow-autologin", "bob")
            world.must("mint", "--user", "bob", "--profile-type", "autologin", "--record")
            world.must("mint", "--user", "mallory", "--unchecked", "--record")
            self.assertEqual(len(Operator(world).listed()), 2)
