#!/usr/bin/python3
"""Runs the recipes of docs/shards/SHARDS_POOLS.md through the restart of a node. Speaks TAP.

    tests/clients/pools_manual.py PROGRAM NODE_FOLDER

NODE_FOLDER has the packages of package.json. `tools/install-deps.sh applications` installs psycopg and its pool.
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import tap
from cluster import Cluster, wait_until

ROOT = pathlib.Path(__file__).resolve().parents[2]
# For each key on standard input, these print the node that runs its transaction.
USERS = {"python": ("recipe.py", "/usr/bin/python3", """
for line in open(0):
    with transaction_for(int(line)) as c:
        c.execute("UPDATE orders SET paid = true WHERE tenant = %s", [int(line)])
        node = c.execute("SELECT rustdb_node_id()").fetchone()[0]
    print(node, flush=True)
"""), "js": ("recipe.mjs", "node", """
import readline from 'node:readline';
for await (const line of readline.createInterface({ input: process.stdin })) {
  const client = await clientFor(line);
  await client.query('UPDATE orders SET paid = true WHERE tenant = $1', [line]);
  console.log((await client.query('SELECT rustdb_node_id() AS id').finally(() => client.release())).rows[0].id);
}
process.exit();
""")}


def is_beside_its_rows(application):
    def node_for(key):
        print(key, file=application.stdin, flush=True)
        line = application.stdout.readline()
        assert line, "the application has failed"
        return line.strip()

    places = c.leader().rows("""select k, node from generate_series(1, 12) k
                                join rustdb_shards on shard = rustdb_shard_of('orders', k)""")
    return [(key, node_for(key)) for key, _ in places] == places and len({n for _, n in places}) == len(c.running())


def case_of(language, recipe):
    def case():
        name, command, user = USERS[language]
        pathlib.Path(folder, name).write_text(recipe + user, encoding="utf-8")
        first, restarted = c.followers()[0], c.leader()
        env = {**os.environ, "DATABASE_URL": f"postgresql://app@{first.host}:{first.port}/postgres"}
        with subprocess.Popen([command, name], cwd=folder, env=env, text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as application:
            for step in (c.settle, restarted.stop, restarted.start):
                step()
                wait_until(lambda: is_beside_its_rows(application), f"the right nodes after {step.__name__}")
    case.__name__ = language
    return case


page = (ROOT / "docs/shards/SHARDS_POOLS.md").read_text(encoding="utf-8")
recipes = re.findall(r"^```(\w+)\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
assert {language for language, _ in recipes} == set(USERS)
with Cluster(sys.argv[1], "--set", "buffer_pool_size=16MB", "--set", "cluster_election_timeout=5s") as c, \
        tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
    os.symlink(pathlib.Path(sys.argv[2], "node_modules").resolve(), f"{folder}/node_modules")
    c.leader().rows("""create table orders (tenant bigint, paid bool) with (distributed_by = 'tenant', shards = 3);
                       insert into orders select generate_series(1, 12);
                       create role app login; grant all on orders to app""")
    tap.run(*(case_of(*recipe) for recipe in recipes))
