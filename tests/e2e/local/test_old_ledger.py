"""A ledger that an earlier jeton has written keeps its counts and its revocations.

The jeton of commit c549093 wrote the first archive. Add one for each release:

    JETON=PROGRAM PYTHONPATH=tests/e2e/harness \
        python3 -B tests/e2e/local/test_old_ledger.py tests/data/ledger-VERSION.tar.xz

An archive has the ledger, the public keys and the links, and no private key.
"""

import json
import shutil
import sys
import time

from clocks import Clock
from fixtures import Case, World, directory_source, profile_of
from processes import ROOT, must

DATA = ROOT / "tests" / "data"
# A new certificate would not be valid yet at the time of an archive.
PROFILE = {"ca": "pki/ca.crt", "cert": "pki/issued/alice.crt", "key": "unsafe-test-alice.key"}


def use_links(world):
    """Returns new links, each with the number of its uses that are left."""
    unused, used, used_up, revoked = (world.mint(uses=3) for _ in range(4))
    for link in used, used_up, used_up, used_up:
        assert world.download(link.token).is_profile
    world.must("revoke", "--", revoked.id)
    return {unused.token: 3, used.token: 2, used_up.token: 0, revoked.token: 0}


def write(archive):
    with World() as world:
        world.serve()
        left = use_links(world)
        while not any(world.dir.glob("ledger/snapshot/*.snapshot")):
            options = "--csv", "-", "--record", "--note", "filler" * 30
            world.must("mint", *options, input="user\n" + "alice\n" * 200)
        # These are only in the log.
        left |= use_links(world)
        world.node.kill()
        (world.dir / "links.json").write_text(json.dumps({"at": time.time(), "left": left}))
        must(["tar", "-cJf", archive, "-C", world.dir, "ledger", "keys/trusted", "links.json"])


class OldLedger(Case):
    def test_each_link_has_the_uses_that_an_earlier_version_left_it(self):
        archives = list(DATA.glob("ledger-*.tar.xz"))
        self.assertTrue(archives)
        for archive in archives:
            with self.subTest(archive.name), World(directory_source("profiles")) as world:
                (world.dir / "profiles").mkdir(0o700)
                (world.dir / "profiles/alice.ovpn").write_text(profile_of(DATA, PROFILE))
                (world.dir / "profiles/alice.ovpn").chmod(0o600)
                shutil.rmtree(world.dir / "ledger")
                # On the machine that wrote it, that file would show that the clock is set back.
                must(["tar", "-xf", archive, "-C", world.dir, "--exclude", "ledger/clock"])
                links, clock = json.loads((world.dir / "links.json").read_text()), Clock(world)
                clock.set(f"{links['at'] + 10 - time.time():+.0f}")
                world.must("ledger", "moved", "--is-newest")
                world.serve(environment=clock.environment)
                profiles = lambda token: sum(world.download(token).is_profile for _ in range(4))
                self.assertEqual({one: profiles(one) for one in links["left"]}, links["left"])


if __name__ == "__main__":
    write(sys.argv[1])
