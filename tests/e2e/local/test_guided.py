"""The steps of `make guided`, with a short training. In place of the two long builds, `cargo` only
copies the binary under test, which counts nothing."""

import tempfile
from pathlib import Path

from fixtures import Case
from processes import ENVIRONMENT, JETON, JETON_MINT, ROOT, run

CARGO = f"""#!/bin/sh -e
echo "$RUSTFLAGS" >>"$CALLS"
install -D -t "$CARGO_TARGET_DIR/$(rustc --print host-tuple)/dist" {JETON} {JETON_MINT}
"""


class Guided(Case):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-")))
        self.calls, self.result = self.work / "calls", self.work / "guided"
        (self.work / "cargo").touch(0o700)
        (self.work / "cargo").write_text(CARGO)

    def build(self, *kind, profdata="true"):
        tools = {"CARGO": self.work / "cargo", "CALLS": self.calls, "LLVM_PROFDATA": profdata}
        environment = ENVIRONMENT | tools | {"RUSTFLAGS": "", "TRAINING_USERS": "20"}
        return run([ROOT / "packaging/guided.sh", self.result, *kind], env=environment, timeout=600)

    def test_the_whole_training_runs_and_no_binary_is_built_without_a_profile(self):
        self.result.mkdir()
        (self.result / "jeton").write_text("from an earlier build")

        done = self.build()

        # A step that fails would end the training with another error.
        self.assert_failed(done, "the training has left no profile")
        self.assertEqual(self.calls.read_text().split(), ["-Cprofile-generate"])
        self.assertFalse((self.result / "jeton").exists())

    def test_what_cannot_work_is_refused_before_the_first_build(self):
        self.assert_failed(self.build(profdata=self.work / "missing"), "llvm-profdata")
        self.assert_failed(self.build("portable", "riscv64"), "cannot run", "riscv64")
        self.assertFalse(self.calls.exists())
