"""jeton runs under valgrind, so that a download's instructions can be counted."""

import shutil
import tempfile
from pathlib import Path

from fixtures import Case, World
from processes import JETON, must, require, wait_until
from tiers import long_story

VALGRIND = ("valgrind", "--quiet", "--tool=none")


class Valgrind(Case):
    def setUp(self):
        require(shutil.which("valgrind"), "needs valgrind")

    def test_a_ledger_opens(self):
        """The ledger reads the uptime, which crashes without rustix's feature `use-libc-auxv`."""
        with tempfile.TemporaryDirectory() as directory:
            must([*VALGRIND, JETON, "init", "--dir", directory, "--public-url", "https://localhost"])
            self.assertTrue(Path(directory, "ledger").is_dir())

    @long_story
    def test_the_service_delivers_a_profile_and_stops(self):
        with World() as world:
            token = world.mint().token
            node = world.start("--log-level", "warn", under=VALGRIND)
            # A debug build needs about 20 CPU seconds to start.
            wait_until("the start", lambda: node.process.poll() or world.is_ready(), timeout_s=300)
            self.assert_profile(world.download(token), "alice")
            self.stop(world)
