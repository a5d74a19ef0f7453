"""A block follows the owner of an older certificate, as the real client shows."""

import json
import unittest

import installers
from sites import Site, each, said
from test_block import REFUSED_S, add_user, api, assert_is_out, enforce, revoked, second_node, start
from test_setup import Installed


def a_block_closes_the_tunnel_of_the_owner_alone(site: Site) -> None:
    site.easy_rsa("build-client-full", "client1", "nopass")
    start(site, "--issue", revokes=True)
    profile = site.by_hand("client1")
    tunnel, other = site.dial(profile), site.dial(site.by_hand("noor"))
    site.download("anna")
    text = said(site.jeton("user", "block", "anna", "--wait", 60), 0)
    assert "could not check everything" in text and "jeton device assign" in text, text
    assert tunnel.passes_ping()

    said(site.jeton("device", "assign", "client1", "--user", "anna", "--yes", "--wait", 60), 0)
    assert site.servers["server"].logs(r"client1/\S+ SIGTERM\[soft,")
    said(site.jeton("device", "assign", "--as-named", "--yes", "--wait", 60), 0)
    assert_is_out(site, "anna", profile)
    assert revoked(site) == ["client1"]
    assert other.passes_ping()


def a_node_that_does_not_see_the_pki_follows_the_owner(site: Site) -> None:
    site.add(f"management {site.dir}/management.sock unix")
    site.start_vpn()
    site.init("--issue")
    site.edit(r"\[openvpn\]", "[openvpn]\nrevoke_in_pki = true", of=site.config)
    site.add("[cluster]", 'listen = "127.0.0.1:21501"', to=site.config)
    site.serve()
    enforce(site)
    block = [site.program, "user", "block", "anna", "--wait", 60, "--config", second_node(site)]
    profile = site.by_hand("mira")
    said(site.jeton("device", "assign", "mira", "--user", "anna"), 0)

    assert "1 older certificate has no owner" in said(site.run(*block), 0)
    assert revoked(site) == ["mira"]
    assert not site.connects(profile, wait_s=REFUSED_S)


def root_revokes_ten_certificates_that_only_the_service_names(site: Site) -> None:
    names = [f"pc{number}" for number in range(11)]
    for name in names:
        site.easy_rsa("build-client-full", name, "nopass")
    start(site, revokes=True)
    owners = {"assignments": [{"device": name, "user": "anna"} for name in names]}
    assert api(site, "POST", "devices/owners", owners, role="operator")[0] == 403
    assert api(site, "POST", "devices/owners", owners)[0] == 200

    text = said(site.jeton("user", "block", "anna", "--wait", 5), 1)
    assert "jeton enforce approve" in text, text
    assert len(revoked(site)) == 10
    said(site.jeton("enforce", "approve", "--yes"), 0)
    assert sorted(revoked(site)) == sorted(names)


class Owners(unittest.TestCase):
    def test_a_block_follows_the_owner(self) -> None:
        stories = [
            a_block_closes_the_tunnel_of_the_owner_alone,
            a_node_that_does_not_see_the_pki_follows_the_owner,
            root_revokes_ten_certificates_that_only_the_service_names,
        ]
        each(self, {story.__name__: story for story in stories})


class Packaged(Installed):
    def test_the_units_follow_the_owner(self) -> None:
        self.install(installers.nyr)
        profiles = {name: add_user(self, name) for name in ("client1", "olga")}
        self.assertIn("jeton device assign", self.must(f"{self.setup} 2>&1"))
        self.must("jeton device assign client1 --user anna && jeton device assign --as-named --yes")

        curl = "curl -fsS -H @- -H 'Content-Type: application/json' http://127.0.0.1:8444/api/v1/blocks"
        body = json.dumps({"users": ["anna"], "wait": 30})
        answer = json.loads(self.must(f"jeton admin-link --format header | {curl} -d '{body}'"))["users"][0]
        self.assertEqual((answer["open_ways"], answer["doubts"]), ([], []))
        self.assert_is_refused(profiles["client1"])
        self.assert_connects(profiles["olga"])
