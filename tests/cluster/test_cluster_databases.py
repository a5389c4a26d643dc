"""Databases that belong to one group each: where they go, and what their sessions can do there.

    tests/cluster/test_cluster_databases.py PROGRAM
"""
import concurrent.futures
import contextlib
import itertools
import os
import sys

import tap
from answers import expect, fails, one, rows, start_blocked, wait_until
from pgwire import PgError
from placement import create_databases, node_of, spread_cluster

PROGRAM = os.path.abspath(sys.argv[1])
NAMES = "a", "b", "c"  # in the groups 2, 3 and 1


def session(database, node=None, **more):
    return contextlib.closing((node or cluster.leader()).connect(database=database, **more))


def in_each_group(query):
    return {tuple(cluster.leader().rows(query, database=name)) for name in NAMES}


def new_databases_go_to_different_nodes():
    create_databases(cluster.leader(), *NAMES)
    assert len({node_of(cluster, name) for name in NAMES}) == 3
    for node in cluster.nodes:
        for route in "leader", "any":
            assert node.rows("SELECT current_database(), rustdb_node_id()", database="a", cluster_route=route) == [
                ("a", str(node_of(cluster, "a").node_id()))]


def a_database_has_all_of_a_single_server():
    with session("a") as c, session("a", cluster.nodes[2]) as listener:
        heard = []
        listener.on_notification = lambda *notification: heard.append(notification)
        listener.query("LISTEN news")
        c.query("""CREATE TYPE mood AS ENUM ('low', 'high');
                   CREATE TABLE t (id serial PRIMARY KEY, m mood, note text);
                   CREATE TABLE child (t int REFERENCES t ON DELETE CASCADE);
                   INSERT INTO t (m) SELECT 'low' FROM generate_series(1, 100);
                   CREATE TEMP TABLE picked AS SELECT id FROM t WHERE id < 4;
                   CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM t;
                   SELECT lo_from_bytea(7000, 'invoice'), pg_advisory_lock(1), setval('t_id_seq', 500); NOTIFY news""")
        c.query("CREATE INDEX CONCURRENTLY ON t (m)")
        c.query("VACUUM FULL ANALYZE t")
        expect(c, "SELECT count(*), nextval('t_id_seq'), encode(lo_get(7000), 'escape') FROM picked", "3|501|invoice")
        expect(listener, "SELECT pg_try_advisory_lock(1), count FROM total", "f|100")
        wait_until(lambda: listener.query("SELECT 1") and heard, "the notification")
        c.query("BEGIN ISOLATION LEVEL SERIALIZABLE; DELETE FROM t WHERE id = 1; COMMIT")
        c.query("BEGIN; DELETE FROM t WHERE id = 2; PREPARE TRANSACTION 'p'")
        listener.query("COMMIT PREPARED 'p'")
        expect(c, "SELECT count(*) FROM t", "98")
        expect(c, "SELECT locktype FROM pg_locks WHERE pid = pg_backend_pid() ORDER BY 1",
               "advisory", "relation", "virtualxid")
        c.query("""CREATE TABLE whole (k int PRIMARY KEY) PARTITION BY LIST (k); CREATE TABLE part (k int PRIMARY KEY);
                   ALTER TABLE whole ATTACH PARTITION part DEFAULT""")
        fails(c, "DROP INDEX part_pkey", "2BP01", "because index whole_pkey requires it")
        fails(c, "CREATE TABLE spread (k int) WITH (distributed_by = k)", "0A000", "belongs to one group")
        fails(c, "SELECT rustdb_replicate_table('t')", "0A000", "belongs to one group")


def no_oid_is_given_in_two_groups():
    many = "SELECT lo_creat(-1) FROM generate_series(1, 9000)"  # more than one range
    oids = [row for name in NAMES for row in cluster.leader().rows(f"BEGIN; {many}", database=name)]
    assert len(set(oids)) == 3 * 9000


def roles_are_defined_from_any_group():
    for name in NAMES:
        with session(name) as c:
            c.query(f"""BEGIN; CREATE TABLE owned (k int); CREATE ROLE {name}_owner LOGIN PASSWORD 'secret';
                        SAVEPOINT s; CREATE ROLE never; ROLLBACK TO s;
                        CREATE ROLE {name}_user IN ROLE {name}_owner; ALTER TABLE owned OWNER TO {name}_owner;
                        ALTER ROLE {name}_owner SET search_path = here, public; COMMENT ON ROLE {name}_owner IS 'first';
                        ALTER ROLE {name}_owner SET default_text_search_config = 'simple';
                        ALTER DATABASE {name} SET work_mem = '3MB'; COMMENT ON DATABASE {name} IS 'mine';
                        GRANT CREATE ON DATABASE {name} TO {name}_owner;
                        GRANT SET ON PARAMETER log_statement TO {name}_owner;
                        ALTER ROLE {name}_user RENAME TO {name}_member; COMMIT""")
            c.query("BEGIN; CREATE ROLE never; ROLLBACK")
            fails(c, f"CREATE ROLE {name}_owner", "42710")
    assert len(in_each_group("SELECT a::text FROM pg_authid a UNION ALL SELECT d::text FROM pg_database d UNION ALL "
                             "SELECT s::text FROM pg_db_role_setting s UNION ALL SELECT m::text FROM pg_auth_members m "
                             "UNION ALL SELECT p::text FROM pg_parameter_acl p "
                             "UNION ALL SELECT c::text FROM pg_shdescription c ORDER BY 1")) == 1
    assert in_each_group("SELECT count(*) FROM pg_roles WHERE rolname ~ '^._|never'") == {(("6",),)}
    with session("b", user="b_owner") as c:
        expect(c, "SELECT current_setting('search_path'), current_setting('work_mem')", "here, public|3MB")
        fails(c, "CREATE ROLE more", "42501")
        fails(c, "ALTER DATABASE a SET work_mem = '1MB'", "42501")
        c.query("ALTER ROLE CURRENT_USER PASSWORD 'other'")
    assert len(in_each_group("SELECT rolpassword FROM pg_authid WHERE rolname = 'b_owner'")) == 1


def a_role_is_dropped_only_when_no_group_needs_it():
    with session("a") as a, session("b") as b, session("postgres") as home:
        b.query("REVOKE ALL ON DATABASE b FROM b_owner; REVOKE ALL ON PARAMETER log_statement FROM b_owner")
        for c in a, b, home:
            fails(c, "DROP ROLE b_owner", "2BP01")
        a.query("ALTER DATABASE c OWNER TO a_owner")
        a.query("REASSIGN OWNED BY a_owner TO c_owner; DROP OWNED BY a_owner; DROP ROLE a_owner")
        expect(a, "SELECT tableowner FROM pg_tables WHERE tablename = 'owned'", "c_owner")
        assert in_each_group("SELECT datdba::regrole FROM pg_database WHERE datname = 'c'") == {(("c_owner",),)}
        b.query("DROP OWNED BY b_owner")
        home.query("DROP ROLE b_owner")
        notices = []
        b.on_notice = notices.append
        b.query("DROP ROLE IF EXISTS b_owner")
        assert len(notices) == 1


def a_refused_drop_role_lists_the_objects_of_all_groups():
    databases = "postgres", *NAMES
    cluster.leader().rows("CREATE ROLE busy; GRANT CONNECT ON DATABASE a TO busy")
    for name in databases:
        cluster.leader().rows("CREATE SCHEMA desk AUTHORIZATION busy", database=name)
    for name in databases:
        with session(name) as c:
            fails(c, "DROP ROLE nobody, busy", "42704")
            try:
                c.query("DROP ROLE IF EXISTS nobody, busy")
            except PgError as error:
                assert error.fields["D"].splitlines() == [
                    "privileges for database a", "owner of schema desk",
                    *(f"1 object in database {other}" for other in databases if other != name)], error.fields
            else:
                raise AssertionError("the role was dropped")
    with session("c", user="c_owner") as c:
        fails(c, "DROP ROLE busy", "42501")
    for name in databases:
        cluster.leader().rows("DROP OWNED BY busy", database=name)
    cluster.leader().rows("DROP ROLE busy", database="b")


def code_keeps_its_author_when_the_role_goes():
    stand_ins = "SELECT oid, rolname FROM pg_roles WHERE rolname ~ 'former role' ORDER BY 1"
    cluster.leader().rows("CREATE USER ann IN ROLE pg_administrator")
    for owner, dropper in ("a", "a"), ("a", "b"), ("a", "postgres"), ("c", "b"):
        with session(owner) as c, session(dropper) as d:
            c.query(f"""CREATE ROLE writer;
                        CREATE FUNCTION by_{dropper}() RETURNS name SECURITY DEFINER RETURN current_user;
                        ALTER FUNCTION by_{dropper} OWNER TO writer; REASSIGN OWNED BY writer TO postgres""")
            if owner == dropper:
                c.query("GRANT CONNECT ON DATABASE a TO writer; DROP OWNED BY writer")
            d.query("DROP ROLE writer")
            label = one(c, f"SELECT label FROM pg_seclabels WHERE objname = 'by_{dropper}()'")
            assert label.startswith("writer (former role") and one(c, f"SELECT by_{dropper}()")
    cluster.leader().rows("SECURITY LABEL FOR author ON FUNCTION by_a IS 'from_a_dump'", database="a")
    assert [len(found) for found in in_each_group(stand_ins)] == [5]
    assert len(in_each_group("SELECT datacl FROM pg_database ORDER BY oid")) == 1


def pg_database_can_be_updated():
    for limit, name in enumerate(("postgres", "a", "c")):
        cluster.leader().rows(f"UPDATE pg_database SET datconnlimit = 9{limit} WHERE datname = 'b'", database=name)
        assert in_each_group("SELECT datconnlimit FROM pg_database WHERE datname = 'b'") == {((f"9{limit}",),)}


def the_same_role_from_two_groups_does_not_deadlock():
    with (session("a") as a, session("b") as b, session("c") as observer,
          concurrent.futures.ThreadPoolExecutor() as pool):
        a.query("BEGIN; CREATE ROLE twice")
        second = start_blocked(pool, b, "CREATE ROLE twice", observer)
        a.query("COMMIT")
        assert isinstance(second.exception(), PgError) and second.exception().sqlstate in ("23505", "42710")


def a_role_that_appears_during_a_statement_stays_in_all_groups():
    """The home group skips the role `late` and then waits for `early`. The other groups would find both."""
    for name in "b", "c", "postgres":
        with session("a") as a, session(name) as c, session("postgres") as observer, \
                concurrent.futures.ThreadPoolExecutor() as pool:
            a.query("CREATE ROLE early")
            a.query("BEGIN; CREATE ROLE late; GRANT early TO late; REVOKE early FROM late")
            dropping = start_blocked(pool, c, "DROP ROLE IF EXISTS late, early", observer)
            a.query("COMMIT")
            failure = dropping.exception()
            assert len(in_each_group("SELECT rolname FROM pg_roles ORDER BY 1")) == 1
            assert failure is None or failure.sqlstate == "40001"
            a.query("DROP ROLE IF EXISTS late, early")


def what_a_role_gets_while_it_is_dispossessed_is_the_same_in_all_groups():
    """The home group finds only database `a`, and waits for it. The other groups would also find `b`."""
    cases = [("DROP OWNED BY leaver", "GRANT CREATE ON DATABASE {} TO leaver"),
             ("REASSIGN OWNED BY leaver TO postgres", "ALTER DATABASE {} OWNER TO leaver")]
    for name, (statement, gift) in itertools.product(("b", "c", "postgres"), cases):
        with session("a") as a, session(name) as c, session("postgres") as observer, \
                concurrent.futures.ThreadPoolExecutor() as pool:
            a.query(f"CREATE ROLE leaver; {gift.format('a')}")
            a.query(f"BEGIN; GRANT TEMP ON DATABASE a TO PUBLIC; {gift.format('b')}")
            running = start_blocked(pool, c, statement, observer)
            a.query("COMMIT")
            failure = running.exception()
            assert len(in_each_group("SELECT datdba, datacl FROM pg_database ORDER BY oid")) == 1, (name, statement)
            assert failure is None or failure.sqlstate == "40001"
            c.query(f"{statement}; DROP ROLE leaver")


def databases_are_copied_renamed_and_dropped_from_any_group():
    with session("a") as a, session("b") as b:
        a.query("CREATE TEMP TABLE mine (k int)")
        b.query("CREATE DATABASE copy TEMPLATE a")
        assert node_of(cluster, "copy") is node_of(cluster, "a")
        assert cluster.leader().rows("SELECT count(*), to_regclass('mine') FROM t", database="copy") == [("98", None)]
        b.query("CREATE DATABASE latin TEMPLATE template0 ENCODING LATIN1 LOCALE 'C'")
        assert cluster.leader().rows("SHOW server_encoding", database="latin") == [("LATIN1",)]
        fails(b, "BEGIN; DROP DATABASE latin", "25001")
        b.query("ROLLBACK")
        fails(b, "DROP DATABASE b", "55006", "currently open")
        with session("copy") as user:
            b.query("DROP DATABASE copy WITH (FORCE)")
            with contextlib.suppress(OSError):
                fails(user, "SELECT 1", "57P01")
        a.query("ALTER DATABASE latin RENAME TO western")
        assert cluster.leader().rows("SELECT current_database()", database="western") == [("western",)]
        a.query("DROP DATABASE western")
        a.query("CREATE TABLESPACE far LOCATION '/nowhere'")
        b.query("CREATE TABLE there (k int) TABLESPACE far")
        fails(a, "DROP TABLESPACE far", "55000")
    assert in_each_group("SELECT count(*) FROM pg_database") == {(("5",),)}


def all_definitions_of_shared_objects_work_outside_home():
    with session("b") as c:
        for statement in """CREATE GROUP team; CREATE USER u VALID UNTIL 'infinity' CONNECTION LIMIT 3 ADMIN team
                ALTER GROUP team ADD USER c_owner; ALTER GROUP team DROP USER c_owner
                GRANT u TO c_member WITH ADMIN OPTION
                REVOKE ADMIN OPTION FOR u FROM c_member; REVOKE u FROM c_member; ALTER ROLE ALL SET work_mem = '5MB'
                ALTER ROLE ALL RESET ALL; ALTER ROLE u IN DATABASE a SET temp_tablespaces = far
                ALTER ROLE u SET search_path FROM CURRENT; ALTER ROLE u SET role = team; ALTER ROLE u SET my.own = 1
                ALTER TABLESPACE far OWNER TO u; ALTER TABLESPACE far SET (seq_page_cost = 2)
                ALTER TABLESPACE far RESET (seq_page_cost); GRANT CREATE ON TABLESPACE far TO team
                COMMENT ON TABLESPACE far IS 'away'; ALTER TABLESPACE far RENAME TO near
                ALTER TABLE ALL IN TABLESPACE near SET TABLESPACE pg_default
                CREATE DATABASE more OWNER u TABLESPACE near CONNECTION LIMIT 2 IS_TEMPLATE true
                ALTER DATABASE more SET TABLESPACE pg_default
                ALTER DATABASE more IS_TEMPLATE false ALLOW_CONNECTIONS false
                ALTER DATABASE more REFRESH COLLATION VERSION
                ALTER DATABASE more SET default_tablespace = near; ALTER DATABASE more RESET ALL
                REVOKE CONNECT ON DATABASE more, b FROM PUBLIC; GRANT CONNECT ON DATABASE b TO PUBLIC
                ALTER DEFAULT PRIVILEGES FOR ROLE u GRANT SELECT ON TABLES TO team; CREATE SCHEMA AUTHORIZATION u
                DO $$ BEGIN CREATE ROLE u; EXCEPTION WHEN duplicate_object THEN ALTER ROLE u NOLOGIN; END $$
                DROP DATABASE more
                DROP DATABASE IF EXISTS more
                DROP OWNED BY u, team
                DROP TABLESPACE near
                DROP USER u, team""".splitlines():
            c.query(statement)
    assert in_each_group("SELECT count(*), to_regrole('u') FROM pg_tablespace") == {(("2", None),)}


def the_limits_of_createrole_hold_in_all_groups():
    with session("b") as c:
        c.query("ALTER DATABASE a SET postgres_version = 18")
        c.query("CREATE ROLE maker CREATEROLE; GRANT CREATE ON DATABASE a TO maker")
        c.query("ALTER DATABASE a RESET ALL")
        c.query("SET ROLE maker; SET createrole_self_grant = 'set, inherit'")
        c.query("CREATE ROLE made CREATEROLE; DROP OWNED BY made, maker")
        fails(c, "GRANT c_owner TO maker", "42501")
        assert in_each_group("""SELECT admin_option, rolconfig, has_database_privilege('maker', 'a', 'CREATE')
            FROM pg_auth_members, pg_roles r WHERE r.oid = roleid AND rolname = 'made'""") == {
                (("t", "{rustdb.createrole_limits=on}", "t"),)}
        c.query("DROP ROLE made")
        c.query("RESET ROLE; DROP OWNED BY maker; DROP ROLE maker")


def sessions_follow_the_leader_of_their_group():
    old = node_of(cluster, "a")
    entry = next(node for node in cluster.followers() if node is not old)
    with session("a", entry) as c:
        c.query("PREPARE next AS INSERT INTO t DEFAULT VALUES; SET application_name = 'kept'")
        before = one(c, "SELECT rustdb_node_id()")
        old.stop()
        c.query("EXECUTE next; CREATE TABLE after_switchover (k int)")
        assert rows(c, "SELECT rustdb_node_id(), current_setting('application_name')") != [f"{before}|kept"]
        expect(c, "SHOW application_name", "kept")
    old.start()
    cluster.settle()


def spread(is_on):
    cluster.leader().rows(f"ALTER SYSTEM SET cluster_spread_databases = {is_on}")
    cluster.leader().rows("SELECT pg_reload_conf()")
    wait_until(lambda: cluster.leader().rows("SHOW cluster_spread_databases") == [(is_on,)])
    cluster.settle()


def a_busy_replica_gets_more_of_its_nodes_memory():
    ceiling = "SELECT ceiling FROM rustdb_resources WHERE name = 'memory_limit'"
    with session("b") as c:
        spread("off")
        wait_until(lambda: one(c, "SHOW cluster_spread_databases") == "off")
        equal_share = min(int(one(c, f"SELECT pg_sleep(0.5); {ceiling}")) for _ in range(6))
        spread("on")
        work = f"SELECT count(*) FROM generate_series(1, 300000); {ceiling}"
        wait_until(lambda: int(one(c, work)) > 1.2 * equal_share, "the larger share")


def the_setting_turns_the_databases_of_home_into_common_ones_and_back():
    with session("c") as c:
        c.query("CREATE TABLE kept (k int); INSERT INTO kept VALUES (1); PREPARE count AS SELECT count(*) FROM kept")
        for _ in range(2):
            spread("off")
            c.query("ALTER TABLE kept ADD more int; ALTER TABLE kept DROP more")
            c.query("CREATE TABLE wide (k int) WITH (distributed_by = k)")
            c.query("INSERT INTO wide SELECT generate_series(1, 99)")
            expect(c, "SELECT count(*), (SELECT count(DISTINCT group_id) FROM rustdb_shards) FROM wide", "99|3")
            spread("on")
            c.query("DROP TABLE wide")
            cluster.settle()
            fails(c, "CREATE TABLE wide (k int) WITH (distributed_by = k)", "0A000")
            c.query("CREATE OR REPLACE FUNCTION local_only() RETURNS int RETURN 1")
            expect(c, "EXECUTE count", "1")
    assert cluster.leader().rows("SELECT count(*) FROM t", database="a") == [("99",)]


with spread_cluster(PROGRAM, "--set", "max_prepared_transactions=2") as cluster:
    tap.run(new_databases_go_to_different_nodes, a_database_has_all_of_a_single_server, no_oid_is_given_in_two_groups,
            roles_are_defined_from_any_group, a_role_is_dropped_only_when_no_group_needs_it,
            a_refused_drop_role_lists_the_objects_of_all_groups,
            code_keeps_its_author_when_the_role_goes, pg_database_can_be_updated,
            the_same_role_from_two_groups_does_not_deadlock,
            a_role_that_appears_during_a_statement_stays_in_all_groups,
            what_a_role_gets_while_it_is_dispossessed_is_the_same_in_all_groups,
            databases_are_copied_renamed_and_dropped_from_any_group,
            all_definitions_of_shared_objects_work_outside_home, the_limits_of_createrole_hold_in_all_groups,
            sessions_follow_the_leader_of_their_group,
            the_setting_turns_the_databases_of_home_into_common_ones_and_back,
            a_busy_replica_gets_more_of_its_nodes_memory)
