"""Evaluates our alert rules on the metrics of real servers.

The rules wait for minutes, and a test must not depend on the speed of its machine. So the test says how long each
scraped state would have lasted for a person, and promtool replays that history."""

import json
import subprocess

from prometheus_client.parser import text_string_to_metric_families

from tests.support.project import ROOT

RULES = ROOT / "deploy" / "prometheus-alerts.yml"
RULES_TEXT = RULES.read_text()
INTERVAL_S = 15


class AlertHistory:
    def __init__(self, folder):
        self._file = folder / "alerts.yml"
        self._scrapes = []

    def add(self, texts, duration_s):
        """Append a state that lasts this long. `texts` has the metrics of each target; None if it does not answer."""
        values = {}
        for target, text in texts.items():
            labels = {"job": "tf-raft", "instance": target}
            values[_series("up", labels)] = int(text is not None)
            for family in text_string_to_metric_families(text or ""):
                for sample in family.samples:
                    if sample.name in RULES_TEXT:
                        values[_series(sample.name, sample.labels | labels)] = sample.value
        self._scrapes += [values] * (duration_s // INTERVAL_S)

    def firing(self):
        """What promtool says about the alerts that fire at any time; empty if there are none."""
        names = sorted({name for values in self._scrapes for name in values})
        duration = f"{len(self._scrapes) * INTERVAL_S}s"
        fired = f'count by (alertname, problem) (max_over_time(ALERTS{{alertstate="firing"}}[{duration}]))'
        story = {
            "interval": f"{INTERVAL_S}s",
            "input_series": [{"series": name, "values": self._values_of(name)} for name in names],
            "promql_expr_test": [{"expr": fired, "eval_time": duration, "exp_samples": []}],
        }
        test = {"rule_files": [str(RULES)], "evaluation_interval": f"{INTERVAL_S}s", "tests": [story]}
        self._file.write_text(json.dumps(test))
        done = subprocess.run(["promtool", "test", "rules", str(self._file)], capture_output=True, text=True)
        report = done.stdout + done.stderr
        assert done.returncode == 0 or "alertname=" in report, report
        return report.rpartition("got:")[2].strip() if done.returncode else ""

    def _values_of(self, name):
        return " ".join(f"{values[name]:f}" if name in values else "stale" for values in self._scrapes)


def _series(name, labels):
    return name + "{" + ",".join(f"{key}={json.dumps(value)}" for key, value in labels.items()) + "}"
