"""The manual's recipe for Dask reads three nodes in parallel: PYTHON tests/clients/arrow_dask.py PROGRAM"""
import pathlib
import re
import sys

import distributed

import tap
from cluster import Cluster
from server import free_port

ROOT = pathlib.Path(__file__).resolve().parents[2]
ROWS = 200_000


def frame_of(query):
    recipe = {}
    page = (ROOT / "docs/shards/SHARDS_PARALLEL_READS.md").read_text(encoding="utf-8")
    exec(re.search(r"```python\n(.*?)```", page, re.S)[1], recipe)
    node = cluster.followers()[0]
    return recipe["parallel_frame"](f"grpc://{node.host}:{node.port}", "analyst", "secret", query)


def workers_read_one_snapshot_under_the_policy():
    with frame_of("SELECT * FROM orders -- " + "long " * 50) as orders:
        assert orders.npartitions == 3
        for _ in range(2):
            leader.rows("UPDATE orders SET amount = amount + 1 WHERE id <= 100")
            assert orders.groupby("region").amount.sum().compute().to_dict() == dict.fromkeys((1, 2, 3), ROWS // 4)
    assert leader.rows("SELECT 1 FROM pg_stat_activity WHERE usename = 'analyst' AND state LIKE 'idle in%'") == []


def other_queries_have_one_partition():
    with frame_of("SELECT id FROM orders ORDER BY id LIMIT 4") as orders:
        assert orders.npartitions == 1 and list(orders.compute().id) == [1, 2, 3, 5]


if __name__ == "__main__":
    with (Cluster(sys.argv[1], "--set", "cluster_election_timeout=20s") as cluster,
          distributed.LocalCluster(n_workers=2, host="127.0.0.1", scheduler_port=free_port(),
                                   dashboard_address=f"127.0.0.1:{free_port()}") as workers,
          distributed.Client(workers)):
        leader = cluster.leader()
        leader.rows("CREATE TABLE orders (id int, region int, amount int, note text) WITH (distributed_by = 'id')")
        cluster.settle()
        leader.rows(f"""INSERT INTO orders SELECT i, i % 4, 1, md5(i::text) FROM generate_series(1, {ROWS}) i;
                        CREATE ROLE analyst LOGIN PASSWORD 'secret'; GRANT SELECT ON orders TO analyst;
                        ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON orders USING (region > 0)""")
        tap.run(workers_read_one_snapshot_under_the_policy, other_queries_have_one_partition)
