"""Lists of people as directories, spreadsheets and databases export them."""

import csv
import io
import json
import re
import shlex
import zipfile
from datetime import UTC, datetime, timedelta
from xml.sax.saxutils import escape

from fixtures import Case, World
from operators import Operator
from processes import ENVIRONMENT, JETON, run

NAMES, ADDRESSES = ["alice", "bob"], ["alice@example.com", "bob@example.com"]
ENTRA = (
    "\ufeffuserPrincipalName,displayName,mail,id,userType,state,accountEnabled\r\n"
    "alice@example.com,Alice,al@example.org,1,Member,WA,True\r\n"
    "bob@example.com,Bob,,2,Member,WA,False\r\n"
)

# Each has alice and bob, and the text that a remark must have.
EXPORTS = {
    "Google": (
        "First Name [Required],Email Address [Required],Recovery Email\n"
        "A,alice@example.com,a@example.org\nB,bob@example.com,\n",
        "`Email Address [Required]`",
    ),
    "Okta": (
        "login,firstName,email\nalice@example.com,A,alice@example.com\nbob@example.com,B,\n",
        "`login`",
    ),
    "Entra ID's template": (
        "version:v1.0,\nName [displayName] Required,User name [userPrincipalName] Required\n"
        "A,alice@example.com\nB,bob@example.com\n",
        "line 1",
    ),
    "Export-Csv": (
        '#TYPE Selected.Microsoft.ActiveDirectory.Management.ADUser\r\n"ObjectClass";'
        '"SamAccountName";"Name"\r\n"user";"alice";"A, B"\r\n"user";"bob";\r\n'.encode("utf-16"),
        "`SamAccountName`",
    ),
    "Format-Table": (
        "\nName        SamAccountName\n----        --------------\nAlice Smith alice\nBob         bob\n\n",
        "`SamAccountName`",
    ),
    "psql": (" usename | n\n---------+---\n alice   | 1\n bob     | 2\n(2 rows)\n", "line 5"),
    "psql with one column": (" login\n-------\n alice\n bob\n(2 Zeilen)\n", "line 5"),
    "mysql": (
        "+-------+\n| user  |\n+-------+\n| alice |\n| bob   |\n+-------+\n2 rows in set (0.00 sec)\n",
        "line 7",
    ),
    "sqlcmd": ("user  n\n----- --\nalice  1\nbob    2\n\n(2 rows affected)\n", "line 6"),
    "a plain list": ("alice\nbob\n", "no header"),
    "a plain list with a comment": ("# staff\ralice\r\rbob", "line 1"),
    "a title": ("VPN access, March;\n;\nBenutzername;Abteilung\nalice;1,5\nbob;2\n", "line 1"),
    "a title like a header": ("Users\nusername,team\nalice,a\nbob,b\n", "line 1"),
    "a comment": ('user\nalice\n# carol left, "for now\nbob\n', "line 3"),
    "two files": ("user,team\nalice,a\n\ufeffUser,Team\nbob,b\n", "line 3"),
    "a total": ("user,uses\nalice,1\nbob,2\nTotal,3\n", "line 4"),
    "a total in another column": ("team,user\na,alice\nb,bob\nSumme:,2\n", "line 4"),
    "a blank before a quote": ('email, user\na@x.example, "alice"\nb@x.example, bob\n', ""),
    "a comma in a name of a column": ('user;"Name, Vorname"\nalice;"S, A"\nbob;B\n', ""),
    "Excel's line for the separator": ("sep=:\nuser:team\nalice:a\nbob:b\n", ""),
    "text as a formula": ('user\n="alice"\n"=""bob"""\n', ""),
    "a column without a name": ("user,,team\nalice,Alice Smith,a\nbob,,b\n", "column 2"),
    "ditto marks": ('user,team\nalice,"\ncarol,"\nbob,b\n', "several lines"),
}

# Each is refused with these words.
REFUSED = {
    ENTRA: ["`userPrincipalName`, `mail`", "`displayName`"],
    "K\u00fcrzel,Role\nab,User\ncd,Admin\n": ["line 1", "`K\u00fcrzel`, `Role`"],
    "Belegschaft\nalice\nbob\n": ["line 1", "a header or a user"],
    "alice\nbob\nuser\ncarol\n": ["line 3"],
    "user,team\nalice,a\nteam,user\nb,bob\n": ["line 3", "header"],
    "user\nalice;7d\n": ["line 2", "separator"],
    "user\nalice\nNULL\n#N/A\n1,23E+11\n": ["line 3", "line 4", "line 5"],
    "user,team\nalice,a\n,\nExported by HR,\n": ["line 4", "remark"],
    'user,name\nalice,"Al\nbob,Bob\ncarol,"Caro\ndave,Dave\n': ["line 2", "line 4"],
    "user,expires\nalice,17:00:00\n": ["line 2", "ambiguous"],
    "user,expires\nalice,01/02/2031\n": ["2031-02-01", "2031-01-02"],
    "user,expires\nalice,1M\n": ["minutes", "months"],
    "user,uses\nalice,1.000\n": ["line 2", "uses"],
}

MAIN = 'xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"'
OFFICE = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"


def cell(place, value):
    """Returns a cell of text, a number, or a day as Excel stores it."""
    if isinstance(value, str):
        return f'<c r="{place}" t="inlineStr"><is><t>{escape(value)}</t></is></c>'
    if isinstance(value, datetime):
        days = (value - datetime(1899, 12, 30, tzinfo=UTC)).days
        return f'<c r="{place}" s="1"><v>{days}</v></c>'
    return "" if value is None else f'<c r="{place}"><v>{value}</v></c>'


def workbook(sheets, parts=()):
    """Returns an .xlsx with these rows by the names of its sheets, and with further parts."""

    def relations(*pairs):
        each = (
            f'<Relationship Id="r{n}" Type="{OFFICE}/{kind}" Target="{to}"/>'
            for n, (kind, to) in enumerate(pairs)
        )
        return f"<Relationships>{''.join(each)}</Relationships>"

    names = "".join(f'<sheet name="{name}" r:id="r{n}"/>' for n, name in enumerate(sheets))
    files = {
        "_rels/.rels": relations(("officeDocument", "xl/workbook.xml")),
        "xl/workbook.xml": f'<workbook {MAIN} xmlns:r="{OFFICE}"><sheets>{names}</sheets></workbook>',
        "xl/_rels/workbook.xml.rels": relations(
            *(("worksheet", f"worksheets/{n}.xml") for n in range(len(sheets)))
        ),
        "xl/styles.xml": f'<styleSheet {MAIN}><cellXfs><xf/><xf numFmtId="14"/></cellXfs></styleSheet>',
    }
    for n, rows in enumerate(sheets.values()):
        cells = (
            "".join(cell(f"{x}{y}", one) for x, one in zip("ABCDEF", row, strict=False))
            for y, row in enumerate(rows, 1)
        )
        data = "".join(f"<row>{row}</row>" for row in cells)
        files[f"xl/worksheets/{n}.xml"] = (
            f"<worksheet {MAIN}><sheetData>{data}</sheetData></worksheet>"
        )
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as out:
        for name, text in (files | dict(parts)).items():
            out.writestr(name, text)
    return archive.getvalue()


class Lists(Case):
    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(World())
        cls.day = datetime.now(UTC) + timedelta(days=30)

    def mint(self, table, *options, zone="UTC"):
        """Mints from a table with a gigabyte of memory."""
        path = self.world.dir / "people"
        path.write_bytes(table if isinstance(table, bytes) else table.encode())
        words = [JETON, "mint", "--config", self.world.config, "--unchecked", "--csv", path]
        limited = ["sh", "-c", 'ulimit -v 1000000; exec "$@"', "sh", *words, *options]
        return run(limited, env={**ENVIRONMENT, "TZ": zone})

    def rows(self, done):
        self.assertEqual(done.returncode, 0, done.stderr)
        return list(csv.DictReader(io.StringIO(done.stdout)))

    def users(self, done):
        return [row["user"] for row in self.rows(done)]

    def test_only_the_people_of_an_export_get_links(self):
        for name, (table, remark) in EXPORTS.items():
            with self.subTest(name):
                done = self.mint(table, "--verbose")
                has_addresses = name in ("Google", "Okta", "Entra ID's template")
                self.assertEqual(self.users(done), ADDRESSES if has_addresses else NAMES)
                self.assertIn(remark, done.stderr)

    def test_a_doubtful_table_is_refused_with_its_cause(self):
        # Two stray quotes, for example, would swallow the lines between them.
        for table, words in REFUSED.items():
            with self.subTest(table):
                done = self.mint(table)
                self.assert_failed(done, *words)
                self.assertEqual(done.stdout, "")

    def test_options_settle_the_doubt(self):
        self.assertIn("--user-column NAME", self.mint(ENTRA).stderr)
        done = self.mint(ENTRA, "--user-column", "UserPrincipalName")
        self.assertEqual(self.users(done), ADDRESSES[:1])
        self.assertIn("disabled: bob@example.com (line 3: ", done.stderr)
        self.assert_failed(self.mint(ENTRA, "--user-column", "nick"), "`nick`", "`mail`")
        self.assertEqual(
            self.users(self.mint("Staff\nalice\nbob\n", "--user-column", "staff")), NAMES
        )
        headless = self.mint("1,alice\n2,bob\n", "--no-header", "--user-column", "2")
        self.assertEqual(self.users(headless), NAMES)

    def test_other_columns_are_kept_as_text(self):
        table = "user,userid,tier,sex,=1+2,email,email\nalice,7,1,f,=1+2,a,b\n"
        self.assertTrue(self.mint(table).stdout.partition("\n")[0].endswith(",'=1+2,email,email_7"))
        row = json.loads(self.mint(table, "--format", "JSON").stdout)
        self.assertEqual(
            [row[name] for name in ("userid", "tier", "sex", "=1+2")], ["7", "1", "f", "=1+2"]
        )

    def test_values_may_be_typed_in_any_case(self):
        table = "User,Profile Type,USES,Expires\nalice,Autologin,Unlimited,7D\nbob,,3.0,2 Weeks\n"
        alice, bob = self.rows(self.mint(table, "--allow-autologin"))
        self.assertEqual(
            [alice["profile_type"], alice["uses"], bob["uses"]], ["autologin", "unlimited", "3"]
        )

    def test_a_date_is_the_end_of_that_day_here(self):
        done = self.mint(
            f"user,expires\nalice,{self.day:%F}\nbob,{self.day:%d.%m.%Y}\n",
            "--verbose",
            zone="ABC-2",
        )
        self.assertEqual(
            {row["expires_at"] for row in self.rows(done)}, {f"{self.day:%F}T21:59:59Z"}
        )
        self.assertIn(f"end of that day: {self.day:%F}T21:59:59Z", done.stderr)

    def test_names_that_may_be_mistakes_get_a_remark(self):
        self.assertIn("Alice and alice", self.mint("user\nalice\nAlice\n").stderr)
        done = self.world.jeton("mint", "--unchecked", "--user", "alice,bob")
        self.assertIn("each is read as one user: `alice,bob`", done.stderr)

    def test_a_hint_quotes_the_name_for_a_shell(self):
        (self.world.dir / "users.toml").touch()
        for name in "$(echo hi)", "o'brien", "-x":
            done = self.mint(
                f"user,profile_type\n{name},autologin\n", "--users", self.world.dir / "users.toml"
            )
            words = re.search("`jeton user allow-autologin (.*)` allows", done.stderr)[1]
            shown = run(["sh", "-c", f"printf '%s\\n' {words}"]).stdout.splitlines()
            self.assertEqual(shown, ["--", name] if name == "-x" else [name])

    def test_a_dry_run_shows_who_would_get_what_and_mints_nothing(self):
        sheet = self.world.dir / "dry.html"
        done = self.mint("user,uses\nalice,3\n# x\nbob,unlimited\n", "--dry-run", "--sheet", sheet)
        self.assertRegex(
            done.stdout, r"\n2 +alice +user-locked +3 .*\n4 +bob +user-locked +unlimited "
        )
        self.assertNotIn("https://", done.stdout + done.stderr)
        self.assertFalse(sheet.exists())
        self.assert_failed(self.mint("user,uses\nalice,0\n", "--dry-run"), "line 2")

    def test_reads_a_workbook_by_its_rows(self):
        head = [None, "user", "uses", "expires", "team"]
        rows = [["VPN"], [], head, [None, "alice", 3, self.day, 'a,\n"b"'], [None, 4711]]
        alice, other = self.rows(self.mint(workbook({"Notes": [["see HR"]], "Staff": rows})))
        found = [alice["uses"], alice["expires_at"], alice["team"], other["user"]]
        self.assertEqual(found, ["3", f"{self.day:%F}T23:59:59Z", 'a,\n"b"', "4711"])
        self.assert_failed(self.mint(workbook({"Staff": [*rows, [None, "bob", 0]]})), "line 6")
        both = workbook({"Staff": rows, "Leavers": [["user"], ["carol"]]})
        self.assert_failed(self.mint(both), "`Staff`, `Leavers`")
        self.assertEqual(self.users(self.mint(both, "--worksheet", "leavers")), ["carol"])

    def test_names_the_format_of_a_file_that_it_does_not_read(self):
        self.assert_failed(self.mint(b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"), ".xls")
        self.assert_failed(self.mint(workbook({}, {"content.xml": ""})), ".ods")
        self.assert_failed(self.mint(workbook({"A": [["user"]]})[:-30]), "damaged")

    def test_a_workbook_cannot_unpack_beyond_the_limits(self):
        def sheet(cells):
            return {"xl/worksheets/0.xml": f"<worksheet><sheetData>{cells}</sheetData></worksheet>"}

        strings = {"xl/sharedStrings.xml": f"<sst><si><t>{'a' * 1_000_000}</t></si></sst>"}
        for parts in [
            {"xl/sharedStrings.xml": b" " * (65 << 20)},
            strings | sheet('<row><c t="s"><v>0</v></c></row>' * 2_000),
            {"xl/sharedStrings.xml": f"<sst>{'<si/>' * 2_000_001}</sst>"},
            {"xl/styles.xml": f"<styleSheet><cellXfs>{'<xf/>' * 200_000}</cellXfs></styleSheet>"},
            sheet("".join(cell(f"XFD{row}", 1) for row in range(1, 5_000))),
        ]:
            with self.subTest(list(parts)):
                self.assert_failed(self.mint(workbook({"A": []}, parts)), "limit")
        # The directory of the archive says that a part is small.
        archive = workbook({"A": [["user"]]}, {"xl/sharedStrings.xml": b" " * 0x123456})
        false = archive.replace((0x123456).to_bytes(4, "little"), (9).to_bytes(4, "little"))
        self.assert_failed(self.mint(false), "damaged")

    def test_an_endless_table_is_refused_by_a_limit(self):
        mint = shlex.join(map(str, [JETON, "mint", "--config", self.world.config, "--csv", "-"]))
        for source, words in {
            "yes | tr -d '\\n' | head -c 9M": "line 1 is longer than the limit of 8 MiB",
            "yes | head -c 3M": "more lines than the limit",
            f"yes {'a' * 999}": "limit of 64 MiB",
            "yes , | head -20000 | tr -d '\\n'": "more cells than the limit",
        }.items():
            with self.subTest(source[:20]):
                self.assert_failed(
                    run(["sh", "-c", f"ulimit -v 1000000; {source} | {mint}"]), words
                )

    def test_the_column_note_is_recorded_with_each_link(self):
        self.world.serve()
        self.rows(self.mint("user,note\nalice,phone\nbob,\n", "--record", "--note", "laptop"))
        notes = {link["user"]: link["note"] for link in Operator(self.world).listed().values()}
        self.assertEqual(notes, {"alice": "phone", "bob": "laptop"})
        self.assertIn("ALICE is not the user alice", self.mint("user\nALICE\n", "--record").stderr)
