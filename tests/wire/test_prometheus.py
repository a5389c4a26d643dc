"""Debian's Prometheus scrapes the server, and runs the queries of examples/monitoring. Also the examples of the manual.

    tests/wire/test_prometheus.py PROGRAM
"""
import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import sys
import time
import types
import urllib.parse

import manual
import tap
import web
from server import Server, free_port

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / "examples/monitoring"


@contextlib.contextmanager
def started_prometheus():
    """With the shipped configuration, but for the port and the intervals."""
    folder = pathlib.Path(server.folder, "prometheus")
    shutil.copytree(EXAMPLES, folder)
    config = folder / "prometheus.yml"
    config.write_text(config.read_text().replace(":5432", f":{server.port}").replace("15s", "500ms"))
    address = types.SimpleNamespace(host="127.0.0.1", port=free_port())
    with open(folder / "log", "wb") as log:
        process = subprocess.Popen(["prometheus", f"--config.file={config}", f"--storage.tsdb.path={folder}/data",
                                    f"--web.listen-address={address.host}:{address.port}"], stdout=log, stderr=log)
    try:
        yield address
    finally:
        process.kill()
        process.wait()


def api(path, **parameters):
    answer = web.request(prometheus, "GET", f"/api/v1/{path}?{urllib.parse.urlencode(parameters)}", user=None)
    assert answer.status == 200, (parameters, answer)
    return answer.json()["data"]


def values(query):
    return [float(sample["value"][1]) for sample in api("query", query=query)["result"]]


def has_data(query):
    return any(value == value for value in values(query))  # NaN is no data


def promtool(*arguments, text=None):
    done = subprocess.run(["promtool", "check", *arguments], input=text, capture_output=True, check=False)
    assert done.returncode == 0, done
    return done.stdout + done.stderr


def promtool_finds_nothing():
    assert promtool("metrics", text=web.request(server, "GET", "/metrics", user=None).body) == b""
    assert b"SUCCESS" in promtool("rules", EXAMPLES / "alerts.yml")
    assert b"SUCCESS" in promtool("config", EXAMPLES / "prometheus.yml")


def prometheus_scrapes_the_server():
    deadline = time.monotonic() + 120
    while True:
        assert web.query(server, "select 1").status == 200 and web.query(server, "select 1 / 0").status == 400
        with contextlib.suppress(ConnectionError, AssertionError):  # until it has started
            if values("rate(rustdb_queries_total[1m]) > 0 and on (instance) up == 1"):
                break
        assert time.monotonic() < deadline, pathlib.Path(server.folder, "prometheus/log").read_text()
        time.sleep(0.1)
    assert [target["scrapeUrl"] for target in api("targets")["activeTargets"]] == [
        f"http://127.0.0.1:{server.port}/metrics"]


def every_query_of_the_dashboard_gives_data():
    dashboard = json.loads((EXAMPLES / "dashboard.json").read_text())
    metric, label = re.fullmatch(r"label_values\((\w+), (\w+)\)", dashboard["templating"]["list"][1]["query"]).groups()
    instance, = api(f"label/{label}/values", **{"match[]": metric})
    queries = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", ())]
    assert len(queries) > 30
    for query in queries:
        assert has_data(query.replace("$instance", instance).replace("$__rate_interval", "1m")), query


def every_rule_compares_data_with_its_threshold():
    rules = [rule for group in api("rules")["groups"] if group["name"] == "rustdb" for rule in group["rules"]]
    assert len(rules) == (EXAMPLES / "alerts.yml").read_text().count("- alert:")
    for rule in rules:
        query, changed = re.subn(r" (<|>|==) ([\d.]+)$", r" \1 bool \2", rule["query"])
        assert changed == 1 and has_data(query) and rule["health"] != "err", rule
    assert values(next(rule["query"] for rule in rules if rule["name"] == "RustDBRestarted"))
    assert not values(next(rule["query"] for rule in rules if rule["name"] == "RustDBDown"))


def the_manual_lists_every_metric_and_its_examples_run():
    text = web.request(server, "GET", "/metrics", user=None).body.decode()
    exported = re.findall(r"^# TYPE (\w+)", text, re.MULTILINE)
    page = (ROOT / "docs/reference/METRICS.md").read_text(encoding="utf-8")
    assert [name for name in exported if f"`{name}" not in page] == []
    manual.run("MONITORING.md", server)


with Server(sys.argv[1]) as server, started_prometheus() as prometheus:
    tap.run(
        promtool_finds_nothing,
        prometheus_scrapes_the_server,
        every_query_of_the_dashboard_gives_data,
        every_rule_compares_data_with_its_threshold,
        the_manual_lists_every_metric_and_its_examples_run,
    )
