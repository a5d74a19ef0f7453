"""`ledger backup -` and `ledger restore -`, for containers that have no tool to copy a file."""

import os
import shutil

from fixtures import Case, World
from processes import JETON, run


class Pipe(Case):
    def setUp(self):
        self.world = self.enterContext(World())
        self.world.serve()
        self.world.must("revoke", "--user", "bob")

    def ledger(self, line):
        return run(["sh", "-c", f'"$0" ledger {line}', JETON], cwd=self.world.dir)

    def test_only_a_complete_backup_is_restored(self):
        directory = self.world.dir
        self.assertEqual(self.ledger("backup - > saved").returncode, 0)
        self.assertFalse((directory / "-").exists())
        self.stop(self.world)
        shutil.rmtree(directory / "ledger")
        (directory / "cut").write_bytes((directory / "saved").read_bytes()[:-1])
        self.assert_failed(self.ledger("restore -"), "no backup on stdin")
        self.assert_failed(self.ledger("restore - < cut"), "cannot read")
        self.assertFalse((directory / "ledger").exists())

        # A file named `-` needs its directory.
        shutil.copy(directory / "saved", directory / "-")
        self.assert_failed(self.ledger("restore -"), "no backup on stdin")
        for line in "restore - < saved", "restore ./-":
            self.assertIn("Revocations restored: 1.", self.ledger(line).stderr)
            shutil.rmtree(directory / "ledger")

    def test_a_terminal_and_a_full_disk_are_errors(self):
        controller, terminal = os.openpty()
        self.addCleanup(os.close, controller)
        self.addCleanup(os.close, terminal)
        self.assert_failed(self.ledger(f"backup - > {os.ttyname(terminal)}"), "terminal")
        self.assert_failed(self.ledger("backup - > /dev/full"), "cannot write the backup")
