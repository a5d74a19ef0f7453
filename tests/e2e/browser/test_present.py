"""Refresh and every action bring all of a page up to date."""

import json
import os
import threading
import unittest

from operators import Operator
from processes import wait_until
from sites import Site, said
from test_browser import Scenarios


class Present(Scenarios):
    @unittest.skipUnless(os.geteuid() == 0, "a real VPN server needs root")
    def test_refresh_shows_that_the_vpn_server_has_stopped_and_is_back(self):
        site = self.enterContext(Site())
        server = site.start_vpn()
        site.init("--issue")
        site.serve("env", "JETON_ADMIN_LISTEN=127.0.0.1:21444")

        def is_proven():
            status = json.loads(site.jeton("cluster", "status", "--format", "json").stdout)
            return [one["proof"] for one in status["servers"]] == ["handshake"]

        wait_until("a handshake", is_proven)
        header = said(site.jeton("admin-link", "--format", "header"), 0)
        options = {
            "link": f"http://127.0.0.1:21444/sign-in#{header.split()[-1]}",
            "serverPid": server.pid_in_site,
            "serverArguments": ["--cd", str(site.vpn), "--config", "server.conf"],
        }
        # The scenario stops the server, which would stay in the list of processes until it is reaped.
        threading.Thread(target=server.process.wait, daemon=True).start()
        self.run_script("stopped_server", site.dir, options, under=site.inside)

    def test_an_action_shows_all_that_it_has_changed(self):
        world = self.issuing_world()
        world.serve()
        world.must("user", "allow-autologin", "cleo")
        Operator(world).mint("cleo", profile_type="autologin", note="kiosk")
        for user in "dana", "erik", "finn":
            Operator(world).mint(user, note="old laptop")
        world.must("user", "set", "dana", "--until", "30d")
        for user in "erik", "finn":
            world.must("user", "set", user, "--until", "2s")

        def ended():
            links = Operator(world).must("GET", "tokens?state=all")["tokens"]
            return sum(link["refusal"] == "access-ended" for link in links)

        wait_until("the end of the last days", lambda: ended() == 2)
        self.run_scenario("present", world)
