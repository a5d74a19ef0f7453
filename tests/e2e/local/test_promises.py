"""Programs for the last release, and the data of every release, keep working. The checks are in tests/compat."""

import sys
import unittest
from subprocess import run

from processes import JETON, ROOT, require_dynamic
from tiers import long_story


class Promises(unittest.TestCase):
    def check(self, script, *arguments):
        command = [sys.executable, "-B", ROOT / "tests" / "compat" / script, JETON, *arguments]
        done = run(command, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_everything_that_programs_could_use_is_still_there(self):
        self.check("surface.py")

    def test_the_homes_of_the_first_and_the_last_release_open_whole(self):
        require_dynamic()
        releases = ROOT / "tests" / "compat" / "releases"
        self.check("stored_data.py", releases / "66f4961", releases / "11939eb")

    @long_story
    def test_the_homes_of_all_releases_open_whole(self):
        require_dynamic()
        self.check("stored_data.py")

    def test_the_files_beside_the_ledger_of_all_releases_stay_in_use(self):
        require_dynamic()
        self.check("stored_machine.py")
