"""The files that the release workflow builds make a complete release, and the commands in its notes
install the right one for each system. A directory takes the place of GitHub."""

import re
import tempfile
from pathlib import Path

import yaml
from fixtures import Case
from processes import ENVIRONMENT, ROOT, run

VERSION = "1.2.3"
# deb.sh and rpm.sh choose these names.
PACKAGES = ["jeton_1.2.3_amd64.deb", "jeton_1.2.3_arm64.deb", "jeton-1.2.3-1.x86_64.rpm", "jeton-1.2.3-1.aarch64.rpm"]

# The line above the commands, the system, and what the commands must do as root.
INSTALLATIONS = [
    ("Debian", "Linux x86_64", "apt install ./jeton_1.2.3_amd64.deb"),
    ("Debian", "Linux aarch64", "apt install ./jeton_1.2.3_arm64.deb"),
    ("Fedora", "Linux x86_64", "dnf install ./jeton-1.2.3-1.x86_64.rpm"),
    ("Fedora", "Linux aarch64", "dnf install ./jeton-1.2.3-1.aarch64.rpm"),
    ("Any other Linux", "Linux x86_64", "install jeton-linux-x86_64 /usr/local/bin/jeton"),
    ("Any other Linux", "Linux aarch64", "install jeton-linux-arm64 /usr/local/bin/jeton"),
    ("macOS and Linux", "Linux x86_64", "install jeton-mint-linux-x86_64 /usr/local/bin/jeton-mint"),
    ("macOS and Linux", "Linux aarch64", "install jeton-mint-linux-arm64 /usr/local/bin/jeton-mint"),
    ("macOS and Linux", "Darwin x86_64", "install jeton-mint-macos-x86_64 /usr/local/bin/jeton-mint"),
    ("macOS and Linux", "Darwin arm64", "install jeton-mint-macos-arm64 /usr/local/bin/jeton-mint"),
]

# Makes the shell behave like the system in $SYSTEM. sudo only prints its command.
OTHER_SYSTEM = """
uname() { case $1 in -m) echo "${SYSTEM#* }" ;; -sm) echo "$SYSTEM" ;; esac; }
dpkg() { case $SYSTEM in *x86_64) echo amd64 ;; *aarch64) echo arm64 ;; esac; }
sudo() { echo "as root: $*"; }
"""


def files_of_the_workflow():
    jobs = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())["jobs"]
    static, image, minter = (jobs[name]["strategy"]["matrix"]["include"] for name in ("static", "image", "minter"))
    return [
        *PACKAGES,
        *(build["file"] + suffix for build in static for suffix in ("", ".cdx.json")),
        *(f"jeton-image-{build['arch']}.tar.gz" for build in image),
        *(build["file"] + build.get("suffix", "") for build in minter),
    ]


class Release(Case):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-")))
        self.files = self.work / f"Owner/jeton/releases/download/v{VERSION}"
        self.files.mkdir(parents=True)
        for name in files_of_the_workflow():
            (self.files / name).write_text(name)

    def collect(self):
        github = {"GITHUB_SERVER_URL": self.work.as_uri(), "GITHUB_REPOSITORY": "Owner/jeton"}
        return run([ROOT / "packaging/release.sh", VERSION, self.files], env=ENVIRONMENT | github)

    def notes(self):
        done = self.collect()
        self.assertEqual(done.returncode, 0, done)
        return done.stdout

    def paste(self, notes, heading, system):
        """Runs the commands below `heading` in an empty directory, and returns what they do as root."""
        commands = re.search(rf"(?ms)^{heading}[^\n]*:\n\n```sh\n(.*?)^```", notes)[1]
        directory = tempfile.mkdtemp(dir=self.work)
        done = run(["sh", "-c", OTHER_SYSTEM + commands], cwd=directory, env=ENVIRONMENT | {"SYSTEM": system})
        return re.findall("(?m)^as root: (.*)", done.stdout)

    def test_each_file_has_a_checksum_and_the_notes_have_real_addresses(self):
        notes = self.notes()

        listed = (self.files / "SHA256SUMS").read_text().split()[1::2]
        self.assertCountEqual([*listed, "SHA256SUMS"], [file.name for file in self.files.iterdir()])
        self.assertNotRegex(notes, "@[A-Z]+@")
        self.assertIn(f"docker pull ghcr.io/owner/jeton:{VERSION}\n", notes)

    def test_a_missing_file_stops_the_release(self):
        (self.files / "jeton-mint-macos-arm64").unlink()

        done = self.collect()

        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("jeton-mint-macos-arm64", done.stderr)

    def test_the_notes_install_the_file_for_each_system(self):
        notes = self.notes()
        for heading, system, installation in INSTALLATIONS:
            with self.subTest(heading=heading, system=system):
                self.assertEqual(self.paste(notes, heading, system)[-1:], [installation])

    def test_the_notes_install_no_damaged_or_missing_file(self):
        notes = self.notes()
        for name, harm in ("damaged", lambda file: file.write_text("damaged")), ("missing", Path.unlink):
            for file in files_of_the_workflow():
                harm(self.files / file)
            for heading, system, _ in INSTALLATIONS:
                with self.subTest(file=name, heading=heading, system=system):
                    self.assertEqual(self.paste(notes, heading, system), [])
