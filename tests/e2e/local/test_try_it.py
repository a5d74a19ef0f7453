"""The first commands of the README, and those of the two introductory guides, do what they say."""

import tempfile
from pathlib import Path

import console
from fixtures import Case
from processes import ENVIRONMENT, JETON, JETON_MINT, ROOT, free_port, run

# Other checks build the binary, and run the fuzzer and the demo.
CHECKED_ELSEWHERE = ("make ", "cargo ", "jeton demo", "export PATH=", "cd -")
SEPARATOR = "END-OF-STEP"
STOP_THE_NODE = "trap 'kill $(jobs -p) 2>/dev/null || true' EXIT"
# Stands in for an installed service.
START_THE_NODE = """
```console
$ cd "$(mktemp -d)" && jeton init --demo --dir . > init.log 2>&1
$ jeton serve 2> serve.log &
$ until jeton healthcheck > /dev/null 2>&1; do kill -0 %jeton; sleep 0.1; done
```
"""
FIRST_ID = "\"$(sacli ListProfileTokens | awk 'NR == 2 { print $1 }')\""


class TryIt(Case):
    def follow(self, page):
        """Runs the commands, compares their output, and returns their temporary directory."""
        # Other tests run at the same time, so the default ports may be taken.
        page = page.replace("localhost:8443", f"localhost:{(port := free_port())}")
        steps = [step for step in console.steps_of_page(page) if not step.command.startswith(CHECKED_ELSEWHERE)]
        script = "".join(f"{step.command}\necho {SEPARATOR}\n" for step in steps)
        work = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-")))
        (work / "jeton").symlink_to(JETON)
        (work / "sacli").symlink_to(JETON)
        (work / "jeton-mint").symlink_to(JETON_MINT)
        environment = {
            **ENVIRONMENT,
            "PATH": f"{work}:{ENVIRONMENT['PATH']}",
            "TMPDIR": str(work),
            "JETON_PUBLIC_URL": f"https://localhost:{port}",
            "JETON_ADMIN_LISTEN": "off",
        }

        done = run(["bash", "-ec", f"exec 2>&1\n{STOP_THE_NODE}\n{script}\nwait"], env=environment)

        self.assertEqual(done.returncode, 0, done)
        for step, printed in zip(steps, done.stdout.split(SEPARATOR)[:-1], strict=True):
            self.assertTrue(step.shows(printed), f"{step.command} printed:\n{printed}")
        return work

    def test_the_readme_shows_a_link_that_works_once(self):
        self.follow((ROOT / "README.md").read_text().partition("## Install it")[0])

    def test_sacli_creates_lists_and_deletes_a_token_url(self):
        page = (ROOT / "docs" / "guide" / "access-server.md").read_text()
        page = page.replace("vpn.example.com", "localhost:8443")
        page = page.replace("--id ID", f"--id {FIRST_ID}")
        self.follow(f"{START_THE_NODE}{page}\n```console\n$ kill %jeton\n```\n")

    def test_a_link_that_was_minted_offline_works_once_at_a_node_without_a_private_key(self):
        work = self.follow((ROOT / "docs" / "guide" / "how-it-works.md").read_text())
        [profile] = work.glob("*/alice.ovpn")
        self.assertIn("<key>", profile.read_text())
        keys = [file.read_text() for file in (profile.parent / "keys").rglob("*.pem")]
        self.assertEqual(["PUBLIC KEY" in key for key in keys], [True] * 3)
        self.assertNotIn("ERROR", (profile.parent / "node.log").read_text())
