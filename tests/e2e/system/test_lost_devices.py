"""A device that the ledger has lost is learned when it connects, and can then be revoked."""

import json
import shutil
import unittest
from pathlib import Path

from processes import wait_until
from sites import Site, each, said
from test_block import REFUSED_S, block, enforce, start
from tiers import long_story


def lose_ledger(site: Site, *users: str) -> list[Path]:
    """Returns a profile of each user that the new ledger does not know."""
    profiles = [site.download(user) for user in users]
    wait_until("jeton's CRL", lambda: (site.vpn / "crl.pem").read_text().count("BEGIN") == 2)
    site.node.stop()
    shutil.rmtree(site.config.parent / "ledger")
    assert "the CA was not replaced" in said(site.jeton("ledger", "new", "--forget-downloads"), 0)
    site.serve()
    return profiles


def devices(site: Site, user: str) -> list[str]:
    listed = json.loads(site.jeton("device", "list", "--format", "json").stdout)
    return [device["name"] for device in listed if device["user"] == user]


def a_device_is_learned_before_or_during_the_block(site: Site) -> None:
    start(site, "--issue")
    doras, emils = lose_ledger(site, "dora", "emil")
    assert block(site, "fred", 1)["verdict"] == "open"
    said(site.jeton("ledger", "acknowledge-loss"), 0)

    assert site.dial(doras).is_up
    assert block(site, "dora", 0)["verdict"] == "out"
    assert not site.connects(doras, wait_s=REFUSED_S)
    assert_is_learned(site, "emil", emils)


def assert_is_learned(site: Site, user: str, profile: Path) -> None:
    tunnel = site.dial(profile)
    [name] = wait_until("the device", lambda: devices(site, user))
    assert tunnel.passes_ping()
    assert "is out" in said(site.jeton("device", "revoke", name, "--wait", 60), 0)
    assert not site.connects(profile, wait_s=REFUSED_S)


def a_device_with_its_users_name_is_learned(site: Site) -> None:
    start(site, "--issue")
    site.node.stop()
    site.edit("common_name", 'common_name = "user"', of=site.config)
    site.serve()
    [profile] = lose_ledger(site, "dora")
    enforce(site)
    assert_is_learned(site, "dora", profile)


def without_a_socket_the_device_stays_open_across_a_restart(site: Site) -> None:
    site.add(f"status {site.dir}/status.log 1")
    site.start_vpn()
    site.init("--issue")
    site.serve()
    [profile] = lose_ledger(site, "dora")
    said(site.jeton("ledger", "acknowledge-loss"), 0)
    tunnel = site.dial(profile)
    wait_until("the note", (site.config.parent / "ledger/unknown-devices").exists)
    tunnel.client.kill()
    site.node.stop()
    site.start_vpn()
    site.serve()
    assert "it is not in the ledger" in block(site, "dora", 1)["open_ways"][0]["cause"]


class LostDevices(unittest.TestCase):
    def test_a_lost_device_can_be_revoked(self) -> None:
        each(self, {"block": a_device_is_learned_before_or_during_the_block})

    @long_story
    def test_other_servers(self) -> None:
        stories = [
            a_device_with_its_users_name_is_learned,
            without_a_socket_the_device_stays_open_across_a_restart,
        ]
        each(self, {story.__name__: story for story in stories})
