"""`jeton serve` runs under valgrind, so that a download's instructions can be counted."""

import shutil

from fixtures import Case, World
from processes import require


class Valgrind(Case):
    def test_the_service_delivers_a_profile_and_stops(self):
        """Without its feature `use-libc-auxv`, rustix looks for a vDSO that valgrind has unmapped."""
        require(shutil.which("valgrind"), "needs valgrind")
        with World() as world:
            token = world.mint().token
            world.serve("--log-level", "warn", under=("valgrind", "--quiet", "--tool=none"))
            self.assert_profile(world.download(token), "alice")
            self.stop(world)
