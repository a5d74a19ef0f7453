"""The page "Run it unattended" does what it says, with the package's timers and a real SMTP server."""

import json
import shutil
from typing import Any

from mail_servers import MAILPIT
from processes import require, wait_until
from test_guides import BLOCK, commands, section
from test_guides_tasks import MAIL_API, START_MAIL, Tasks

PAGE = "unattended.md"
HEARTBEAT_PORT = 8026
START_HEARTBEAT = f"""
mkdir monitor; touch monitor/5ecre7
setsid python3 -u -m http.server --bind 127.0.0.1 --directory monitor {HEARTBEAT_PORT} >monitor.log 2>&1 &
until curl -sf http://127.0.0.1:{HEARTBEAT_PORT}/; do sleep 0.05; done
"""
QUICK_TIMER = """
mkdir /etc/systemd/system/jeton-alerts.{timer,service}.d
printf '[Timer]\nOnActiveSec=1s\nOnUnitActiveSec=1s\n' > /etc/systemd/system/jeton-alerts.timer.d/quick.conf
printf '[Unit]\nStartLimitIntervalSec=0\n' > /etc/systemd/system/jeton-alerts.service.d/quick.conf
systemctl daemon-reload
"""


class Unattended(Tasks):
    def setUp(self) -> None:
        require(MAILPIT.exists(), "needs mailpit: make test-deps")
        super().setUp()
        shutil.copy(MAILPIT, self.file("/root"))
        self.must(START_MAIL)
        self.configure(BLOCK.findall(section("links.md", "Send links by email"))[0][2])

    def configure(self, settings: str) -> None:
        with self.file("/etc/jeton/jeton.toml").open("a") as config:
            config.write(f"\n{settings}")

    def follow_section(self, heading: str, pasted: str = "") -> None:
        for _, language, block in BLOCK.findall(section(PAGE, heading)):
            if language == "toml":
                self.configure(block)
            elif language == "console":
                self.must("\n".join(["set -ex", *commands(block)]), input=pasted)

    def emails(self) -> list[dict[str, Any]]:
        return list(json.loads(self.must(f"curl -sf {MAIL_API}/messages"))["messages"])

    def wait_for_runs(self, count: int) -> None:
        def heartbeats() -> int:
            return int(self.file("/root/monitor.log").read_text().count("GET /5ecre7"))

        goal = heartbeats() + count
        wait_until("the timer's runs", lambda: heartbeats() >= goal)

    def test_the_timer_is_quiet_until_the_service_stops(self) -> None:
        self.must(START_HEARTBEAT + QUICK_TIMER)
        self.follow_section("Get alerts")
        self.follow_section("Notice a dead machine", f"http://127.0.0.1:{HEARTBEAT_PORT}/5ecre7\n")
        self.wait_for_runs(2)
        logs = "journalctl --unit openvpn-server@server | wc -l; wc -l < /var/log/jeton/audit.jsonl"
        before = self.must(logs)
        self.wait_for_runs(3)
        self.assertEqual((self.emails(), self.must(logs)), ([], before))
        self.assertRegex(self.must("jeton status"), r"alerts +to it@example.com, the heartbeat URL; last run")

        self.must("systemctl stop jeton.socket jeton")
        self.wait_for_runs(5)
        [email] = self.emails()
        self.assertIn("status-unknown", email["Snippet"])
        self.assertNotIn("5ecre7", self.must("journalctl --no-pager"))

        self.must("systemctl start jeton.socket jeton; jeton setup --undo --yes")
        self.assertEqual(self.machine.run("systemctl is-enabled jeton-alerts.timer").stdout, "disabled\n")

    def test_the_daily_backup_restores(self) -> None:
        profile = self.profile_of("alice")
        self.must("mkdir -p /mnt/backup/jeton")
        self.follow_section("Back up every day")
        self.must("rm /mnt/backup/jeton/*; systemctl start jeton-backup")
        self.assertRegex(self.must("jeton status"), r"last backup +less than a minute ago")

        self.must("systemctl stop jeton.socket jeton jeton-enforce; rm -r /var/lib/jeton/ledger")
        self.must("systemctl disable --now jeton-backup.timer")
        self.assertIn("jeton-backup.timer", self.must("jeton restore /mnt/backup/jeton/* --yes 2>&1"))
        self.assertEqual(self.machine.run("systemctl is-enabled jeton-backup.timer").stdout, "disabled\n")
        self.assertEqual(self.states("alice"), ["valid"])
        self.assert_connects(profile)

    def export(self, rows: dict[str, str]) -> None:
        lines = "".join(f"{user},{user}@example.com,{cells}\n" for user, cells in rows.items())
        self.must("mkdir -p /srv/hr; cat > /srv/hr/staff.csv", input=f"user,email,Status,Last day\n{lines}")

    def test_the_staff_job_reports_a_leaver_and_a_joiner_once(self) -> None:
        self.profile_of("alice")
        users = json.loads(self.must("jeton user list --format json"))
        staff = {user["user"]: "Active," for user in users}
        self.export(staff)
        self.configure(BLOCK.findall(section(PAGE, "Get alerts"))[0][2])
        self.follow_section("Follow the staff list")
        self.configure("invite = true")
        self.assertEqual(self.emails(), [])

        self.export(staff | {"alice": "Terminated,", "noor": "Active,"})
        self.must("systemctl start jeton-staff; systemctl start jeton-staff")
        emails = {email["To"][0]["Address"]: email for email in self.emails()}
        self.assertEqual((len(self.emails()), set(emails)), (2, {"it@example.com", "noor@example.com"}))
        self.assertIn("Invited: noor Blocked: alice", emails["it@example.com"]["Snippet"])
        self.assertEqual(self.states("alice"), ["revoked"])
