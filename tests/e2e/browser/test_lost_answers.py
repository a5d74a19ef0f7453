"""What the admin pages do when an answer is lost, when they are out of date, or get a pasted link."""

from mail_servers import ScriptedServer, configure
from operators import Operator
from test_browser import Scenarios


class LostAnswers(Scenarios):
    def test_the_pages_find_out_what_has_happened(self):
        recipients = []

        def script(command):
            if command.startswith("RCPT"):
                recipients.append(command)

        world = self.issuing_world("olga", "ben", "cleo", "client7")
        configure(world, self.enterContext(ScriptedServer(script)).port)
        world.serve()
        self.run_scenario("lost_answers", world)

        self.assertEqual(recipients, ["RCPT TO:<nora@example.com>"])
        live = [link["user"] for link in Operator(world).must("GET", "tokens")["tokens"]]
        self.assertEqual(sorted(live), ["nora", "otto", "otto"])
