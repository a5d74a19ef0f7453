"""Marks the slow stories that `make check` leaves to `make check-release`."""

import os
import unittest

# For a story whose cases a Rust test covers. Another story of its kind must stay in CI.
long_story = unittest.skipIf(os.environ.get("STORIES") == "short", "a long story")
