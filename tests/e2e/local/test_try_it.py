"""The commands of docs/guide/try-it.md do what the page says."""

import re
import tempfile
from pathlib import Path

from fixtures import Case
from processes import ENVIRONMENT, JETON, ROOT, free_port, run

# Other checks build the binary and run the fuzzer.
NEEDS_THE_SOURCE_TREE = ("make ", "export PATH=", "cd -")
STOP_THE_NODE = "trap 'kill $(jobs -p) 2>/dev/null || true' EXIT"


class TryIt(Case):
    def test_a_link_that_was_minted_offline_works_once_at_a_node_without_a_private_key(self):
        page = (ROOT / "docs" / "guide" / "try-it.md").read_text()
        commands = re.findall(r"(?m)^\$ (.*)$", page)
        script = "\n".join(one for one in commands if not one.startswith(NEEDS_THE_SOURCE_TREE))
        # Other tests run at the same time, so the default ports may be taken.
        script = script.replace("localhost:8443", f"localhost:{(port := free_port())}")
        work = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-")))
        (work / "jeton").symlink_to(JETON)
        environment = {
            **ENVIRONMENT,
            "PATH": f"{work}:{ENVIRONMENT['PATH']}",
            "TMPDIR": str(work),
            "JETON_PUBLIC_URL": f"https://localhost:{port}",
            "JETON_ADMIN_LISTEN": "off",
        }

        done = run(["bash", "-ec", f"{STOP_THE_NODE}\n{script}\nwait"], env=environment)

        self.assertEqual(done.returncode, 0, done)
        self.assertRegex(done.stdout, r"(?s)signature +valid.*HTTP/1.1 410.*used up")
        [profile] = work.glob("*/alice.ovpn")
        self.assertIn("<key>", profile.read_text())
        keys = [file.read_text() for file in (profile.parent / "node" / "keys").rglob("*.pem")]
        self.assertEqual(["PUBLIC KEY" in key for key in keys], [True, True])
        self.assertNotIn("ERROR", (profile.parent / "node.log").read_text())
