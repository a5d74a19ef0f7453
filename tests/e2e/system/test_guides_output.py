"""The output that the main examples show is what jeton prints on a terminal."""

import shlex

import console
import test_guides_tasks
from processes import wait_until
from test_guides import section
from web import REST


class Output(test_guides_tasks.Tasks):
    def compare(self, page, heading=None, **words):
        """Runs the commands of a section that show their output."""
        text = section(page, heading)
        for word, value in words.items():
            text = text.replace(word, value)
        steps = [step for step in console.steps_of_page(text) if step.output]
        self.assertTrue(steps, (page, heading))
        for step in steps:
            command = shlex.quote(f"stty cols 120; NO_COLOR=1 {step.command}")
            printed = self.must(f"script -qec {command} /dev/null")
            self.assertTrue(step.shows(printed), f"{step.command} printed:\n{printed}")

    def test_the_examples_from_a_first_link_to_a_block(self):
        self.compare("links.md")
        token = self.mint("--user", "alice", "--note", "phone", "--expires", "2h")["token"]
        self.get(f"{REST}?token={token}", "127.0.0.1", "-A", "Mozilla/5.0 (iPhone) Safari/604.1")
        [phone] = self.devices("alice")
        name = {"alice.4f3c2a10": phone["name"]}
        self.compare("links.md", "See what became of a link")
        self.compare("users.md", "See who has access")
        _, host, port = self.must("grep '^remote ' /etc/openvpn/server/client-template.txt").split()
        address = {"vpn.example.com, UDP 1194": f"{host}, UDP {port}"}
        self.compare("install.md", "Check that it works", **address)
        self.compare("revoke.md", "A lost device", **name)
        self.compare("users.md", "Set a last day")

        self.file("/root/alice.ovpn").write_text(self.profile_of("alice"))
        self.must("openvpn --config alice.ovpn --route-nopull --ifconfig-noexec --daemon")
        wait_until("her tunnel", lambda: "connected" in self.must("jeton user list"))
        self.must("jeton device assign --as-named --yes")
        self.compare("revoke.md", "Someone leaves")
