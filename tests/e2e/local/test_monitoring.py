"""A real Prometheus, configured as docs/reference/metrics.md says, answers each query of the dashboard and of
the alerts. Grafana itself is in no package registry, but its types are: they know each field."""

import json
import re
import subprocess
import urllib.error
import urllib.parse
import urllib.request

from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.cog.plugins import register_default_plugins
from grafana_foundation_sdk.models.dashboard import Dashboard

from fixtures import Case, World
from processes import ENVIRONMENT, ROOT, free_port, must, wait_until

DOCS = ROOT / "docs"
DASHBOARD = json.loads((DOCS / "grafana.json").read_text())

# What Grafana puts in place of these.
VARIABLES = {"$__rate_interval": "10s", "$__range": "1m", "$job": ".*", "$instance": ".*"}

# Grafana's types lack what only an import reads, and what only the editor shows.
NOT_IN_TYPES = {"__requires", "id", "definition"}


class Prometheus:
    """A server that scrapes the metrics of a world's node each second."""

    def __init__(self, world):
        [config] = re.findall(r"(?ms)^```yaml\n(.*?)^```$", (DOCS / "reference" / "metrics.md").read_text())
        config = config.replace("127.0.0.1:8444", f"127.0.0.1:{world.admin_port}")
        config = config.replace("scrape_interval: 15s", "scrape_interval: 1s")
        intervals = "global: {evaluation_interval: 1s}\nrule_files: [rules.yml]\n"
        self.config = world.dir / "prometheus.yml"
        self.config.write_text(intervals + config)
        (world.dir / "rules.yml").write_text((DOCS / "alerts.yml").read_text())
        self.address = f"127.0.0.1:{free_port()}"
        self.data = world.dir / "prometheus"

    def __enter__(self):
        options = {
            "config.file": self.config,
            "storage.tsdb.path": self.data,
            "web.listen-address": self.address,
            "log.level": "error",
        }
        command = ["prometheus", *(f"--{name}={value}" for name, value in options.items())]
        self.process = subprocess.Popen(command, env=ENVIRONMENT)
        wait_until("prometheus", self.is_ready)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def is_ready(self):
        try:
            with urllib.request.urlopen(f"http://{self.address}/-/ready"):
                return True
        except OSError:
            return False

    def get(self, path, **parameters):
        """Returns the data of a response."""
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        try:
            with urllib.request.urlopen(url) as response:
                return json.load(response)["data"]
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{parameters}: {error.read().decode()}") from error

    def query(self, expression):
        return self.get("query", query=expression)["result"]

    def has_scraped(self, count):
        """Returns `True` after `count` scrapes that got metrics."""
        samples = self.query('sum_over_time(up{job="jeton"}[1h])')
        return bool(samples) and int(samples[0]["value"][1]) >= count


class Monitoring(Case):
    def test_prometheus_answers_each_query_and_a_healthy_node_raises_no_alarm(self):
        world = self.enterContext(World())
        world.serve()
        with Prometheus(world) as prometheus:
            must(["promtool", "check", "config", prometheus.config])
            wait_until("a scrape", lambda: prometheus.has_scraped(1))
            minted = world.mint()
            self.assert_profile(world.download(minted.token))
            self.assert_refused(world.download(minted.token), 410, "used up")
            scraped = prometheus.query("scalar(sum_over_time(up[1h]))")
            wait_until("two more scrapes", lambda: prometheus.has_scraped(int(scraped[1]) + 2))
            for panel in DASHBOARD["panels"]:
                for target in panel.get("targets", []):
                    expression = target["expr"]
                    for name, value in VARIABLES.items():
                        expression = expression.replace(name, value)
                    with self.subTest(panel["title"], expression=expression):
                        self.assertTrue(prometheus.query(expression))
            (group,) = prometheus.get("rules")["groups"]
            for rule in group["rules"]:
                with self.subTest(rule["name"]):
                    self.assertEqual((rule["health"], rule["alerts"]), ("ok", []), rule)

    def test_grafana_knows_each_field_of_the_dashboard(self):
        register_default_plugins()
        known = json.loads(JSONEncoder().encode(Dashboard.from_json(DASHBOARD)))
        self.assert_within(DASHBOARD, known)

    def assert_within(self, part, whole):
        """Asserts that `whole` has each value of `part`."""
        if isinstance(part, dict):
            for name in part.keys() - NOT_IN_TYPES:
                with self.subTest(name):
                    self.assertIn(name, whole)
                    self.assert_within(part[name], whole[name])
        elif isinstance(part, list):
            self.assertEqual(len(part), len(whole))
            for one, other in zip(part, whole):
                self.assert_within(one, other)
        else:
            self.assertEqual(part, whole)
