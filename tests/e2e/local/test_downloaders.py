"""What download managers spend, which ask for parts of a file."""

from concurrent.futures import ThreadPoolExecutor

from fixtures import Case, World
from processes import run
from web import REST

# Each writes the file `out`.
COMMANDS = {
    "curl": "curl -sS --cacert {ca} -C - -o out {url}",
    "wget": "wget -nv --ca-certificate={ca} -c -O out {url}",
    "aria2c": "aria2c -x8 -s8 -k1M --ca-certificate={ca} --allow-overwrite=true -o out {url}",
    "axel": "axel -q -k -n8 -o out {url}",
    "lftp": "lftp -c 'set ssl:ca-file {ca}; set net:max-retries 1; pget -n8 {url} -o out'",
}
RESUMING = {
    "curl": COMMANDS["curl"],
    "wget": COMMANDS["wget"],
    "lftp": "lftp -c 'set ssl:ca-file {ca}; set net:max-retries 1; get -c {url} -o out'",
}


def unnamed(profile):
    """Returns a profile without its first line, the name of the download."""
    return profile.partition(b"\n")[2]


class Downloaders(Case):
    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(World())
        cls.world.serve("--log-level", "info")
        cls.profile = cls.world.download(cls.world.mint(uses="unlimited").token).body

    def setUp(self):
        self.out = self.world.dir / "out"
        self.out.unlink(missing_ok=True)

    def run_client(self, command, url):
        certificate = self.world.dir / "tls" / "cert.pem"
        command = command.format(ca=certificate, url=f'"{url}"')
        return run(["bash", "-c", command], cwd=self.world.dir)

    def used(self, minted):
        return self.world.listed().get(minted.id, {"used": 0})["used"]

    def test_every_program_gets_the_whole_profile_for_the_only_use(self):
        for name, command in COMMANDS.items():
            with self.subTest(name):
                self.out.unlink(missing_ok=True)
                done = self.run_client(command, self.world.mint(uses=1).download_url)
                self.assertEqual(done.returncode, 0, done)
                self.assertEqual(unnamed(self.out.read_bytes()), unnamed(self.profile))

    def test_resuming_a_download_fails_and_spends_nothing(self):
        """No program may take the part that it has for the whole file."""
        minted = self.world.mint(uses=9)
        for name, command in RESUMING.items():
            with self.subTest(name):
                self.out.write_bytes(self.profile[:100])
                done = self.run_client(command, minted.download_url)
                self.assertNotEqual(done.returncode, 0, done)
                self.assertEqual(self.out.read_bytes(), self.profile[:100])
                if name != "curl":
                    self.assertIn("Remove The Incomplete File", done.stderr)
        self.assertEqual(self.used(minted), 0)

    def test_parallel_requests_for_parts_spend_nothing(self):
        minted = self.world.mint(uses=9)
        parts = [f"{start}-{start + 99}" for start in range(0, 800, 100)]
        with ThreadPoolExecutor(8) as clients:
            answers = clients.map(
                lambda part: self.world.get(
                    f"{REST}?token={minted.token}", headers=[f"Range: bytes={part}"]
                ),
                parts,
            )
        self.assertEqual([answer.status for answer in answers], [416] + [400] * 7)
        self.assertEqual(self.used(minted), 0)
