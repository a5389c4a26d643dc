"""Flight SQL with an endpoint for each group, on three nodes.

    tests/wire/test_flight_groups.py PROGRAM
"""
import contextlib
import os
import pathlib
import sys
import unittest.mock

import tap
from cluster import Cluster, wait_until
from flight_client import SERVICE, Flight, descriptor, first_column, flight, sealed, state_of
from server import Server
from shards import Shards, requests_of

BY_GROUP = [("rustdb-endpoints", "groups")]
ALL = list(range(1, 301))
TABLE = """CREATE TABLE {0} (k int PRIMARY KEY, n int, owner text) WITH (distributed_by = 'k');
           INSERT INTO {0} SELECT i, i % 10, CASE WHEN i % 2 = 0 THEN 'ann' END FROM generate_series(1, 300) i"""


def close_session(c):
    c.call(SERVICE + "DoAction", flight("Action", type="CloseSession"))


@contextlib.contextmanager
def client(server=None, **login):
    with Flight(server or cluster.followers()[0], metadata=BY_GROUP, **login) as c:
        yield c
        close_session(c)


def node_of(endpoint):
    return next(n for n in cluster.nodes if endpoint.location[0].uri.endswith(f":{n.port}"))


def read(endpoint, server=None, **login):
    with Flight(server or node_of(endpoint), metadata=BY_GROUP, **login) as c:
        return first_column(c.call(SERVICE + "DoGet", endpoint.ticket))


def read_all(info, **more):
    return sorted(k for endpoint in info.endpoint for k in read(endpoint, **more))


def states(info, **more):
    return {state_of(read, endpoint, **more) for endpoint in info.endpoint}


def each_node_gives_its_own_rows():
    with client() as c:
        info = c.info("SELECT k FROM t")
        assert not info.ordered and len({node_of(e) for e in info.endpoint}) == 3
        assert read_all(info) == ALL
        through_home = requests_of(leader, lambda: read_all(info, server=leader))
        assert requests_of(leader, lambda: read_all(info)) < through_home
    with Flight(leader) as c:
        assert sorted(c.column("SELECT k FROM t")) == ALL


def only_unions_of_groups_are_divided():
    leader.rows("""CREATE TABLE ref (n int) WITH (reference); INSERT INTO ref VALUES (1), (2), (77);
        CREATE TABLE plain AS TABLE ref; CREATE VIEW v AS SELECT * FROM t WHERE n > 4;
        CREATE TABLE p (k int, n int) PARTITION BY RANGE (n); CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (5);
        CREATE TABLE p2 PARTITION OF p DEFAULT;
        CREATE FUNCTION is_low(int) RETURNS bool IMMUTABLE RETURN $1 < 5;
        CREATE FUNCTION most() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT max(n) FROM t); END'""")
    leader.rows("SELECT rustdb_distribute('p', 'k')")
    cluster.settle()
    leader.rows("INSERT INTO p SELECT k, n FROM t")
    divided = ("k + 1 FROM t WHERE n < 3 AND owner LIKE 'a%'", "k FROM v", "k FROM t JOIN ref USING (n)", "7 FROM t",
               "k FROM t a JOIN t b USING (k)", "max(n) FROM t GROUP BY k", "k FROM p", "k FROM p WHERE n = 7",
               "k FROM t WHERE n IN (TABLE ref)", "k, now(), current_user FROM t",
               "k FROM t WHERE owner <> current_setting('TimeZone')", "k FROM t WHERE n > 100")
    whole = ("k FROM t ORDER BY k", "count(*)::int FROM t", "1 FROM t LIMIT 5", "DISTINCT n FROM t", "n FROM ref",
             "k FROM t WHERE k = 5", "k FROM t JOIN plain USING (n)", "k FROM t WHERE random() < 2", "1",
             "n FROM ref LEFT JOIN t USING (n)", "k FROM t WHERE n = (SELECT max(n) FROM t)", "k FROM t FOR SHARE",
             "k FROM t WHERE n = most()", "a.k FROM t a JOIN t b ON a.n = b.k", "k FROM t UNION ALL SELECT 0",
             "(rank() OVER (ORDER BY n))::int FROM t", "k FROM t WHERE is_low(n)")
    for text in divided + whole:
        with client() as c:
            info = c.info("SELECT " + text)
            assert len(info.endpoint) == (3 if text in divided else 1), text
            assert read_all(info) == sorted(int(row[0]) for row in leader.rows("SELECT " + text)), text
    with client() as c:
        assert len(c.info("TABLE t", c.begin()).endpoint) == 1
        command = descriptor("CommandPreparedStatementQuery", prepared_statement_handle=c.prepare("TABLE t"))
        assert len(c.call(SERVICE + "GetFlightInfo", command)[0].endpoint) == 3


def tickets_share_one_snapshot_and_can_be_read_again():
    leader.rows(TABLE.format("changing"))
    with client() as c:
        info = c.info("SELECT k FROM changing")
        for change in ("DELETE FROM changing WHERE n < 5", "INSERT INTO changing SELECT generate_series(400, 500)",
                       "VACUUM (FREEZE, ANALYZE) changing", "CREATE INDEX ON changing (n)"):
            leader.rows(change)
            assert read_all(info) == ALL, change
        before = leader.rows("SELECT now()")[0][0]
        times = set(read_all(c.info(f"SELECT (1000 * extract(epoch FROM now() - '{before}'))::int FROM t")))
        assert len(times) == 1 and min(times) >= 0
        assert read_all(c.info("SELECT k FROM t WHERE now() = 'now' AND now() = statement_timestamp()")) == ALL
    wait_until(lambda: states(info) == {"34000"}, "the snapshot ends with the session")


def each_reader_has_its_own_rights():
    leader.rows(TABLE.format("secret"))
    leader.rows("""CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN; GRANT SELECT ON secret TO ann;
                   ALTER TABLE secret ENABLE ROW LEVEL SECURITY;
                   CREATE POLICY own ON secret USING (owner = current_user)""")
    with Flight(leader, user="ann") as c:
        token = c.handshake()
    with client(token=token) as anns, client() as superusers:
        for c in anns, superusers:
            info = c.info("SELECT k FROM secret")
            assert len(info.endpoint) == 3 and read_all(info, token=token) == ALL[1::2]
            assert states(info, user="bob") == {"42501"}


def a_snapshot_expires():
    leader.rows("CREATE ROLE brief LOGIN SUPERUSER; ALTER ROLE brief SET idle_in_transaction_session_timeout = 500")
    with client(user="brief") as c:
        info = c.info("SELECT k FROM t")
        wait_until(lambda: states(info) == {"34000"}, "the tickets expire")


def edited_tickets_are_refused():
    with client() as c:
        for endpoint in c.info("SELECT k FROM t").endpoint:
            message = flight("sql.TicketGroupQuery").FromString(
                flight("sql.Envelope").FromString(endpoint.ticket.ticket).value)
            fields = {field.name: value for field, value in message.ListFields()}
            for name, value, state in (("group_id", 0, "34000"), ("group_id", 2**32 - 1, "34000"),
                                       ("snapshot", 0, "08P01"), ("snapshot", 1, "34000"), ("query", "", "08P01"),
                                       ("query", "DELETE FROM t", "08P01"), ("query", "SELECT 1", "40001"),
                                       ("query", "SELECT k FROM t LIMIT 1", "40001"),
                                       ("query", "COMMIT; DELETE FROM t", "42601")):
                endpoint.ticket.ticket = sealed("TicketGroupQuery", **{**fields, name: value})
                assert state_of(read, endpoint) == state, (name, value)
        assert state_of(read, c.info("TABLE t").endpoint[0], cluster.followers()[0]) == "34000"
    with Flight(leader, metadata=[("rustdb-endpoints", "many")]) as c:
        assert state_of(c.info, "TABLE t") == "22023"


def changed_tables_fail_their_readers():
    leader.rows(TABLE.format("altered"))
    leader.rows("CREATE VIEW shown AS SELECT k FROM altered")
    for change in ("CREATE OR REPLACE VIEW shown AS SELECT k FROM altered WHERE n > 0",
                   "ALTER TABLE altered ADD r float8 DEFAULT random()", "TRUNCATE altered",
                   """SELECT rustdb_move_shard(min(shard), 3) FROM rustdb_shards
                      WHERE group_id = 2 AND table_name = 'altered'::regclass"""):
        with client() as c:
            info = c.info("TABLE shown")
            leader.rows(change)
            cluster.settle()
            assert states(info) == {"40001"}, change


def changed_columns_of_a_condition_fail_their_readers():
    leader.rows(TABLE.format("swapped"))
    for change in ("ALTER TABLE swapped DROP n, ADD n int DEFAULT 1, ADD m int",
                   "ALTER TABLE swapped RENAME n TO old; ALTER TABLE swapped RENAME m TO n"):
        with client() as c:
            info = c.info("SELECT k FROM swapped WHERE n < 5")
            leader.rows(change)
            assert states(info) == {"40001"}, change


def the_planted_reader_of_a_truncated_table_is_found():
    if b"partial_read_ignores_ddl" not in pathlib.Path(sys.argv[1]).read_bytes():
        raise tap.Skip("needs a build with slow checks")
    with (unittest.mock.patch.dict(os.environ, RDB_PLANT="partial_read_ignores_ddl"), Shards(sys.argv[1]) as server,
          client(server) as c):
        admin = server.connect()
        admin.query(TABLE.format("t"))
        info = c.info("TABLE t")
        assert len(info.endpoint) == 3 and read_all(info, server=server) == ALL
        admin.query("TRUNCATE t")
        assert read_all(info, server=server) == []


def a_single_server_has_one_endpoint():
    with Server(sys.argv[1]) as server, client(server) as c:
        server.connect().query(TABLE.format("t"))
        info = c.info("TABLE t")
        assert len(info.endpoint) == 1 and not info.endpoint[0].location and read_all(info, server=server) == ALL


with Cluster(sys.argv[1], "--set", "buffer_pool_size=32MB", "--set", "cluster_election_timeout=20s") as cluster:
    leader = cluster.leader()
    with client() as unsharded:
        assert read_all(unsharded.info("SELECT 1")) == [1]
    leader.rows(TABLE.format("t"))
    cluster.settle()
    tap.run(each_node_gives_its_own_rows, only_unions_of_groups_are_divided,
            tickets_share_one_snapshot_and_can_be_read_again, each_reader_has_its_own_rights, a_snapshot_expires,
            edited_tickets_are_refused, changed_tables_fail_their_readers,
            changed_columns_of_a_condition_fail_their_readers,
            the_planted_reader_of_a_truncated_table_is_found, a_single_server_has_one_endpoint)
