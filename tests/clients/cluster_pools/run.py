#!/usr/bin/python3
"""Runs the recipes of docs/cluster/CLUSTER_POOLS.md while the first node of their strings is frozen. Speaks TAP.

    tests/clients/cluster_pools/run.py PROGRAM NODE_FOLDER FOLDER

NODE_FOLDER has the packages of package.json. psycopg, Go and pgx are installed into FOLDER.
`tools/install-deps.sh applications` installs pgjdbc and HikariCP.
"""
import contextlib
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))

import conda  # noqa: E402
import tap  # noqa: E402
from cluster import Cluster, wait_until  # noqa: E402
from installs import unpacked, upstream_source  # noqa: E402

PROGRAM, NODE_FOLDER, FOLDER = (pathlib.Path(word).resolve() for word in sys.argv[1:4])
PAGE = (HERE.parents[2] / "docs/cluster/CLUSTER_POOLS.md").read_text(encoding="utf-8")
BLOCKS = dict(re.findall(r"^```(\w+)\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL))
PAUSE_SECONDS_MAX, POOL_SIZE = 10, 10


def conda_program(name):
    programs = conda.environment(FOLDER / "conda", "python=3.14", "psycopg=3.3", "psycopg-pool=3.3", "go-nocgo=1.26")
    if programs is None:
        raise tap.Skip("micromamba is missing")
    return programs / name


def psycopg(_):
    return conda_program("python"), "user.py"


def pgjdbc(_):
    jars = (f"/usr/share/java/{name}.jar" for name in ("postgresql", "HikariCP", "slf4j-api", "slf4j-nop"))
    return "java", "-cp", ":".join(jars), "User.java"


def node_postgres(folder):
    (folder / "node_modules").symlink_to(NODE_FOLDER / "node_modules")
    return "node", "user.mjs"


def pgx(folder):
    """Debian 12 has only the driver's version 4."""
    go = conda_program("go")
    libraries = unpacked(FOLDER / "go", "golang-github-jackc-pgpassfile-dev", "golang-github-jackc-pgservicefile-dev",
                         "golang-golang-x-sync-dev", "golang-golang-x-text-dev") / "usr/share/gocode"
    for name, version in ("pgx", "v5"), ("puddle", "v2"):
        source = upstream_source(FOLDER / name, f"golang-github-jackc-{name}-{version}", "forky")
        shutil.copytree(source, libraries / "src/github.com/jackc" / name / version, dirs_exist_ok=True)
    env = {"GO111MODULE": "off", "GOPATH": libraries, "GOCACHE": FOLDER / "go-cache", "CGO_ENABLED": "0"}
    subprocess.run([go, "build", "-gcflags=all=-lang=go1.26", "user.go", "recipe.go"], cwd=folder, env=env, check=True)
    return (folder / "user",)


DRIVERS = {"python": (psycopg, "recipe.py"), "properties": (pgjdbc, "recipe.properties"),
           "js": (node_postgres, "recipe.mjs"), "go": (pgx, "recipe.go")}


class Application:
    """Runs the two workers, and notes when each has committed."""

    def __init__(self, command, folder):
        self.commits = {"1": [], "2": []}
        with open(folder / "errors", "w", encoding="utf-8") as errors:
            self.process = subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=errors, text=True)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.process.stdout:
            self.commits[line.strip()].append(time.monotonic())

    def longest_pause(self):
        """Waits until each worker has made more commits than the pool has connections."""
        starts = {worker: max(len(times) - 1, 0) for worker, times in self.commits.items()}
        wait_until(lambda: all(len(self.commits[w]) > start + 3 * POOL_SIZE for w, start in starts.items()), "commits")
        spans = [self.commits[worker][start:] for worker, start in starts.items()]
        return max(later - earlier for times in spans for earlier, later in zip(times, times[1:]))

    def close(self):
        self.process.kill()
        self.process.wait()


def make_leader(node):
    wait_until(lambda: node.role() == "leader" or not node.rows(f"SELECT rustdb_switchover({node.node_id()})"),
               f"a switchover to {node}")


def case_of(language, leader_at_login, leader_at_freeze, frozen):
    prepare, file = DRIVERS[language]

    def case():
        with tempfile.TemporaryDirectory(prefix="rustdb-test-") as name:
            folder = pathlib.Path(shutil.copytree(HERE, name, dirs_exist_ok=True))
            recipe = BLOCKS[language]
            for number, node in enumerate(c.nodes, 1):
                recipe = recipe.replace(f"db{number}:5432", f"{node.host}:{node.port}")
            (folder / file).write_text(recipe, encoding="utf-8")
            command = prepare(folder)
            make_leader(c.nodes[leader_at_login])
            with contextlib.closing(Application(command, folder)) as application:
                try:
                    pause = pause_of(application, c.nodes[leader_at_freeze])
                finally:
                    errors = (folder / "errors").read_text(encoding="utf-8")
        print(f"# the longest pause: {pause:.1f} s")
        assert pause < PAUSE_SECONDS_MAX, errors
    case.__name__ = f"{prepare.__name__} with a frozen {frozen}"
    return case


def pause_of(application, leader):
    is_full = f"SELECT FROM pg_stat_activity WHERE usename = 'app' HAVING count(*) >= {POOL_SIZE}"
    wait_until(lambda: c.leader().rows(is_full), "a full pool")
    application.longest_pause()
    make_leader(leader)
    application.longest_pause()
    c.nodes[0].pause()
    try:
        return application.longest_pause()
    finally:
        c.nodes[0].resume()


assert set(BLOCKS) == {"console", *DRIVERS}
with Cluster(PROGRAM, "--set", "buffer_pool_size=16MB") as c:
    c.leader().rows("CREATE ROLE app LOGIN; " + BLOCKS["console"])
    c.leader().rows("CREATE DATABASE shop OWNER app")
    c.leader().rows("CREATE TABLE counters AS SELECT generate_series(1, 2) worker, 0 n", user="app", database="shop")
    tap.run(*(case_of(language, *situation) for language in DRIVERS
              for situation in ((1, 1, "follower"), (0, 1, "follower that has led"), (0, 0, "leader"))))
