"""What concerns the whole cluster, and background work, in databases that other groups than home own.

    tests/cluster/test_cluster_wide.py PROGRAM [all]

The cases share one cluster. `all` adds moves and failovers.
"""
import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys

import subscribers
import tap
import web
from answers import (expect, fails, one, rows, sqlstate, start_blocked, value, wait_for_session, wait_for_value,
                     wait_until)
from logins import coming_from
from pgwire import PgError
from placement import create_databases, spread_cluster

PROGRAM = os.path.abspath(sys.argv[1])
DENIED = "42501"
OPTIONS = ("--set", "autovacuum_naptime=1s", "--set", "audit=login,role,admin", "--set", "login_failure_limit=3",
           "--set", "cron.enable_superuser_jobs=on", "--set", f"encryption_key_command=echo {os.urandom(32).hex()}")
STACK = contextlib.ExitStack()
SHARED = []


def cluster():
    """`shop` and `mail` are in two groups other than home. `ann` has no privileges."""
    if not SHARED:
        SHARED.append(STACK.enter_context(spread_cluster(PROGRAM, *OPTIONS)))
        create_databases(SHARED[0].leader(), "shop", "mail")
        SHARED[0].leader().rows("CREATE ROLE ann LOGIN")
        nodes = {ask(database, "SELECT rustdb_node_id()") for database in ("postgres", "shop", "mail")}
        assert len(nodes) == 3, nodes
    return SHARED[0]


def connect(database, user="postgres", **more):
    return contextlib.closing(cluster().running()[0].connect(user, database, **more))


def ask(database, sql, user="postgres", **more):
    """The rows of the last statement, on lines."""
    with connect(database, user, **more) as c:
        return "\n".join(rows(c, sql))


def comes(database, sql, wanted):
    wait_until(lambda: ask(database, sql) == wanted, f"{wanted} from {sql} in {database}", ignoring=(OSError, PgError))


def node_of(database):
    number = ask(database, "SELECT rustdb_node_id()")
    return next(node for node in cluster().running() if str(node.node_id()) == number)


def address_of(database):
    """Of a node that does not run the database, so that the cluster must route."""
    node = next(node for node in cluster().running() if node is not node_of(database))
    return f"host={node.host} port={node.port} user=postgres dbname={database}"


def audited(node):
    return "".join(path.read_text(encoding="utf-8") for path in pathlib.Path(node.data).glob("**/audit/*"))


# ---- changes and background work ----

def history_projections_and_analyze_work():
    with connect("shop") as c:
        c.query("CREATE TABLE orders (id int PRIMARY KEY, amount int) WITH (history = '1 day')")
        c.query("CREATE MATERIALIZED VIEW total WITH (incremental) AS SELECT sum(amount) FROM orders")
        c.query("INSERT INTO orders SELECT generate_series(1, 500), 1")
        before = value(c, "SELECT max(lsn) FROM rustdb_changes('{orders}')")
        xid = value(c, "WITH d AS (DELETE FROM orders WHERE id > 100) SELECT pg_current_xact_id()")
        c.query("SELECT rustdb_wait('total')")
        expect(c, "TABLE total", "100")
        c.query(f"SET as_of = '{before}'")
        expect(c, "SELECT count(*) FROM orders", "500")
        c.query("RESET as_of")
        c.query(f"SELECT rustdb_undo({xid})")
        expect(c, "SELECT count(*) FROM orders", "500")
    comes("shop", "SELECT count(*) FROM pg_stats WHERE tablename = 'orders'", "2")


def feeds_and_live_queries_work():
    ask("shop", "CREATE TABLE watched (k int PRIMARY KEY) WITH (history = '1 day')")
    node = next(node for node in cluster().running() if node is not node_of("shop"))
    query = {"query": "SELECT sum(k) FROM watched", "database": "shop"}
    with subscribers.changes(node, "http/1.1", "watched", database="shop") as feed, \
            subscribers.over_http(node, "http/1.1", "/live", query, {}) as live:
        feed.next()
        ask("shop", "INSERT INTO watched VALUES (3), (4)")
        assert [change["new"] for change in feed.commit()[0]] == [{"k": 3}, {"k": 4}]
        live.reaches([{"sum": 7}])


def slots_have_one_name_and_show_everywhere():
    create = "SELECT 1 FROM pg_create_logical_replication_slot('{}', 'test_decoding')"
    with connect("shop") as shop, connect("mail") as mail, connect("postgres") as home:
        shop.query("CREATE TABLE decoded (k int PRIMARY KEY)")
        shop.query(create.format("of_shop"))
        home.query(create.format("of_home"))
        for c, name in (mail, "of_shop"), (home, "of_shop"), (shop, "of_home"):
            fails(c, create.format(name), "42710")
        shop.query("INSERT INTO decoded VALUES (7)")
        assert "k[integer]:7" in str(rows(shop, "SELECT data FROM pg_logical_slot_get_changes('of_shop', NULL, NULL)"))
        for c in shop, mail, home:
            expect(c, "SELECT slot_name, database FROM pg_replication_slots WHERE slot_name LIKE 'of%' ORDER BY 1",
                   "of_home|postgres", "of_shop|shop")
            expect(c, "SELECT total_txns FROM pg_stat_replication_slots WHERE slot_name = 'of_shop'", "1")
        assert sqlstate(ask, "mail", "SELECT pg_drop_replication_slot('of_shop')", "ann") == DENIED
        mail.query("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name LIKE 'of%'")
        fails(mail, "SELECT pg_drop_replication_slot('of_shop')", "42704")
        shop.query("SELECT pg_replication_origin_create('far'), pg_replication_origin_advance('far', '0/10')")
        expect(shop, "SELECT pg_replication_origin_progress('far', true)", "0/10")


def a_database_subscribes_to_one_of_another_group():
    for database in "shop", "mail":
        ask(database, "CREATE TABLE news (k int PRIMARY KEY)")
    ask("shop", "INSERT INTO news VALUES (1); CREATE PUBLICATION news FOR TABLE news")
    ask("mail", f"CREATE SUBSCRIPTION news CONNECTION '{address_of('shop')}' PUBLICATION news")
    comes("mail", "TABLE news", "1")
    ask("shop", "INSERT INTO news VALUES (2)")
    comes("mail", "SELECT count(*) FROM news", "2")
    comes("postgres", "SELECT state FROM pg_stat_replication WHERE application_name = 'news'", "streaming")
    assert sqlstate(ask, "postgres", "DROP DATABASE mail WITH (FORCE)") == "55006"


def dblink_and_postgres_fdw_reach_other_groups():
    ask("mail", "CREATE TABLE letters AS SELECT 5 AS k")
    parts = re.findall(r"(host|port|dbname)=(\S+)", address_of("mail"))
    options = ", ".join(f"{name} '{text}'" for name, text in parts)
    with connect("shop") as c:
        c.query(f"""CREATE EXTENSION dblink; CREATE EXTENSION postgres_fdw;
                    CREATE SERVER mail FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({options});
                    CREATE USER MAPPING FOR postgres SERVER mail;
                    CREATE FOREIGN TABLE letters (k int) SERVER mail""")
        c.query("INSERT INTO letters VALUES (6)")
        expect(c, "SELECT sum(k) FROM letters", "11")
        expect(c, f"SELECT * FROM dblink('{address_of('postgres')}', 'SELECT current_database()') t (d text)",
               "postgres")


# ---- pg_cron ----

def runs_of(database, job, status="succeeded"):
    return int(ask(database, f"""SELECT count(*) FROM cron.job_run_details JOIN cron.job USING (jobid)
                                 WHERE jobname = '{job}' AND status = '{status}'"""))


def jobs_run_in_their_group_and_in_others():
    for database in "shop", "mail", "postgres":
        ask(database, "CREATE TABLE ticks (who name DEFAULT current_user, pid int DEFAULT pg_backend_pid());"
                      "GRANT INSERT ON ticks TO PUBLIC")
    tick = "'1 second', 'INSERT INTO ticks DEFAULT VALUES'"
    with connect("shop") as c:
        c.query("CREATE EXTENSION pg_cron; CREATE ROLE clerk LOGIN")
        for database in "shop", "mail", "postgres":
            c.query(f"SELECT cron.schedule_in_database('{database}', {tick}, '{database}', 'clerk')")
        c.query("SELECT cron.schedule_in_database('bad', '1 second', 'TABLE ticks', 'mail', 'clerk')")
        c.query("SELECT cron.schedule_in_database('slow', '1 second', 'SELECT pg_sleep(600)', 'mail', 'clerk')")
        for database in "shop", "mail", "postgres":
            wait_until(lambda name=database: runs_of("shop", name), f"a run in {database}")
            assert ask(database, "SELECT DISTINCT who FROM ticks") == "clerk"
        failed = "SELECT DISTINCT return_message FROM cron.job_run_details WHERE status = 'failed' ORDER BY 1"
        wait_for_value(lambda: rows(c, failed), ["ERROR:  permission denied for table ticks"])
        wait_until(lambda: rows(c, """SELECT pg_terminate_backend(pid) FROM pg_stat_activity JOIN cron.job_run_details
                                      ON pid = job_pid WHERE query = 'SELECT pg_sleep(600)' AND state = 'active'"""))
        wait_until(lambda: runs_of("shop", "slow", "failed"), "the end of the terminated job")
        c.query("SELECT cron.alter_job(jobid, active := false) FROM cron.job WHERE jobname IN ('slow', 'bad')")
        c.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'")

        ask("mail", "ALTER ROLE clerk RENAME TO scribe")
        expect(c, "SELECT DISTINCT username FROM cron.job", "scribe")
        comes("mail", "SELECT count(*) > 0 FROM ticks WHERE who = 'scribe'", "t")
        ask("postgres", "DROP ROLE scribe")
        expect(c, "SELECT DISTINCT active FROM cron.job", "f")


def jobs_follow_renames_and_copies_of_their_database():
    create_databases(cluster().leader(), "first")
    ask("first", "CREATE EXTENSION pg_cron; SELECT cron.schedule('own', '1 second', 'SELECT 1')")
    wait_until(lambda: sqlstate(ask, "mail", "ALTER DATABASE first RENAME TO second") is None, "the rename")
    assert ask("second", "SELECT database FROM cron.job") == "second"

    restored = next(name for name in ("mail", "postgres") if node_of(name) is not node_of("second"))
    ask(restored, """CREATE EXTENSION pg_cron;
                     INSERT INTO cron.job (jobid, schedule, command, database, username, jobname)
                     VALUES (1, '1 second', 'SELECT 1', 'second', 'postgres', 'own')""")
    comes(restored, "SELECT database FROM cron.job", restored)
    ask(restored, "DROP EXTENSION pg_cron")

    wait_until(lambda: sqlstate(ask, "postgres", "CREATE DATABASE third TEMPLATE second") is None, "the copy")
    assert ask("third", "SELECT database FROM cron.job") == "third"
    before = runs_of("third", "own")
    wait_until(lambda: runs_of("third", "own") > before, "a run in the copy")
    for name in "second", "third":
        ask("postgres", f"DROP DATABASE {name} WITH (FORCE)")


def jobs_move_with_their_database():
    create_databases(cluster().leader(), "nomad")
    ask("nomad", """CREATE EXTENSION pg_cron; CREATE TABLE nodes (id int);
                    SELECT cron.schedule('where', '1 second', 'INSERT INTO nodes SELECT rustdb_node_id()')""")
    for group in 2, 3, 1:
        ask("postgres", f"SELECT rustdb_move_database('nomad', {group})")
        cluster().settle()
        ask("nomad", "DELETE FROM nodes")
        comes("nomad", "SELECT DISTINCT id = rustdb_node_id() FROM nodes", "t")
    ask("nomad", "SELECT cron.unschedule('where')")
    comes("nomad", "SELECT count(*) FROM cron.job_run_details WHERE status = 'running'", "0")

    ask("postgres", "SELECT rustdb_move_database('nomad', 2)")
    cluster().settle()
    with connect("nomad") as c:
        fails(c, "SELECT rustdb_move_database('nomad', 3), rustdb_cluster_wait()", "55006")
    cluster().settle()
    ask("postgres", "DROP DATABASE nomad WITH (FORCE)")


# ---- tokens and keys ----

def id_of(token):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))["jti"]


@contextlib.contextmanager
def blocked_request(node, database, token):
    """Yields a request of the token that waits for an advisory lock, and the connection that holds the lock."""
    with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.closing(node.connect(database=database)) as holder:
        holder.query("SELECT pg_advisory_lock(1)")
        request = pool.submit(web.query, node, "SELECT 1 FROM pg_advisory_xact_lock(1)", database=database, token=token)
        wait_for_session(holder, "wait_event = 'advisory'")
        yield request, holder


def tokens_are_made_used_and_revoked_anywhere():
    with connect("shop", "ann") as c, connect("shop") as admin:
        admin.query("CREATE TABLE issued (k int)")
        fails(c, "SELECT rustdb_create_token('postgres', '1h')", DENIED)
        fails(c, "SELECT rustdb_rotate_token_key()", DENIED)
        fails(c, "BEGIN READ ONLY; SELECT rustdb_create_token('ann', '1h')", "25006")
        c.query("ROLLBACK; BEGIN; SELECT rustdb_create_token('ann', '1h')")
        expect(c, "SELECT role FROM rustdb_tokens", "ann")
        c.query("ROLLBACK")
        expect(c, "TABLE rustdb_tokens")
        admin.query("BEGIN; INSERT INTO issued VALUES (1); SELECT rustdb_create_token('postgres', '1h'); COMMIT")
        assert ask("postgres", "SELECT role FROM rustdb_tokens") == "postgres"
        expect(c, "TABLE rustdb_tokens")
        c.query("SELECT rustdb_create_token('ann', '1h')")
        expect(c, "SELECT rustdb_revoke_token(id) FROM rustdb_tokens", "t")
        assert ask("postgres", "SELECT role FROM rustdb_tokens") == "postgres"
    assert re.search(r"token \w+ of ann", audited(node_of("shop")))


def a_token_logs_in_to_any_group_until_it_is_revoked():
    token = ask("shop", "SELECT rustdb_create_token('ann', '1h')", "ann")
    node = cluster().running()[0]
    assert web.query(node, "SELECT current_user", database="mail", token=token).rows == [["ann"]]
    (child,), = web.query(node, "SELECT rustdb_create_token('ann', '30 days')", database="mail", token=token).rows
    assert ask("shop", "SELECT count(*), max(expires_at) < now() + '61 min' FROM rustdb_tokens", "ann") == "2|t"
    with blocked_request(node, "mail", token) as (request, _):
        ask("shop", f"SELECT rustdb_revoke_token('{id_of(token)}')", "ann")
        assert request.result().sqlstate == "57P01"
    for ended in token, child:
        wait_until(lambda t=ended: web.query(node, "SELECT 1", database="mail", token=t).status == 401, "the refusal")


def a_wait_in_home_can_be_cancelled():
    ask("postgres", "SELECT rustdb_create_key('contested')")
    with connect("postgres") as holder, connect("shop") as waiter, concurrent.futures.ThreadPoolExecutor() as pool:
        holder.query("BEGIN; SELECT rustdb_rotate_key('contested')")
        waiter.query("BEGIN; SELECT rustdb_create_key('kept'); SAVEPOINT s")
        waiting = start_blocked(pool, waiter, "SELECT rustdb_drop_key('contested')", holder)
        waiter.cancel()
        assert sqlstate(waiting.result) == "57014"
        waiter.query("ROLLBACK TO s; COMMIT")
        holder.query("SELECT rustdb_drop_key('contested'), rustdb_drop_key('kept'); COMMIT")


def a_follower_uses_tokens_and_the_clusters_views():
    token = ask("shop", "SELECT rustdb_create_token('ann', '1h')", "ann")
    follower = next(node for node in cluster().running() if node is not node_of("shop"))
    with contextlib.closing(follower.connect("postgres", "shop", cluster_route="local")) as c:
        expect(c, "SELECT pg_is_in_recovery(), count(*) FROM rustdb_nodes", "t|3")
        fails(c, "SELECT rustdb_rebalance()", "25006")
        fails(c, "SELECT rustdb_create_token('ann', '1h')", "25006")
        fails(c, "ALTER SYSTEM SET work_mem = '5MB'", "0A000")
        expect(c, "SELECT pg_database_size('mail') > 0", "t")
    answer = web.query(follower, "SELECT pg_is_in_recovery()", database="shop", token=token,
                       headers={"rustdb-cluster-route": "local"})
    assert answer.rows == [[True]]
    ask("shop", f"SELECT rustdb_revoke_token('{id_of(token)}')")


def named_keys_seal_in_every_group():
    with connect("shop") as c, connect("mail", "ann") as ann:
        c.query("""BEGIN; SELECT rustdb_create_key('cards');
                   CREATE TABLE cards AS SELECT k, rustdb_seal(nullif(k, 9)::text::bytea, 'cards') AS sealed
                   FROM generate_series(1, 3000) k; COMMIT""")
        expect(c, "SELECT count(*) FROM cards WHERE rustdb_unseal(sealed) = k::text::bytea", "2999")
        unseal = f"SELECT convert_from(rustdb_unseal('{value(c, 'SELECT sealed FROM cards WHERE k = 42')}'), 'UTF8')"
        fails(ann, unseal, DENIED)
        fails(ann, "SELECT rustdb_grant_key('cards', 'ann')", DENIED)
        expect(ann, "TABLE rustdb_keys")
        c.query("SELECT rustdb_grant_key('cards', 'ann'), rustdb_rotate_key('cards')")
        expect(ann, unseal, "42")
        expect(ann, "SELECT name, version, roles FROM rustdb_keys", "cards|2|{postgres,ann}")
        assert ask("postgres", unseal) == "42"
        for level in "REPEATABLE READ", "SERIALIZABLE":
            c.query(f"BEGIN ISOLATION LEVEL {level}; UPDATE cards SET k = k WHERE k = 1")
            c.query("SELECT rustdb_rotate_key('cards')")
            expect(c, unseal, "42")
            c.query("COMMIT")
        expect(ann, "SELECT version FROM rustdb_keys", "4")
        version = "get_byte(rustdb_seal('', 'cards'), 8)"
        expect(c, f"SELECT {version}, rustdb_rotate_key('cards'), {version}", "4|5|5")
        fails(c, "BEGIN; SELECT rustdb_rotate_key('cards'); PREPARE TRANSACTION 'key'", "0A000")
        c.query("SELECT rustdb_drop_key('cards')")
        fails(ann, unseal, "42704")


# ---- the cluster ----

def settings_reach_all_nodes_from_any_group():
    with connect("shop") as c, connect("mail", "ann") as ann:
        c.query("ALTER SYSTEM SET work_mem = '7MB'")
        fails(c, "ALTER SYSTEM SET work_mem = 'much'", "22023")
        fails(ann, "ALTER SYSTEM SET work_mem = '9MB'", DENIED)
        fails(ann, "SELECT pg_reload_conf()", DENIED)
        c.query("SELECT pg_reload_conf()")
        for database in "postgres", "shop", "mail":
            comes(database, "SHOW work_mem", "7MB")
        c.query("GRANT ALTER SYSTEM ON PARAMETER work_mem TO ann")
        ann.query("ALTER SYSTEM RESET work_mem")
        c.query("SELECT pg_reload_conf()")
        comes("mail", "SELECT current_setting('work_mem') = '7MB'", "f")


def the_clusters_views_and_functions_keep_the_callers_rights():
    views = ("id, address, status FROM rustdb_nodes", "* FROM rustdb_zones", "* FROM rustdb_health",
             "group_id, node, role FROM rustdb_replicas", "id, kind FROM rustdb_cluster_jobs",
             "* FROM rustdb_node_settings", "* FROM rustdb_encryption", "* FROM rustdb_backups",
             "* FROM rustdb_backup_check")
    for user in "postgres", "ann":
        with connect("postgres", user) as home, connect("shop", user) as shop:
            for view in views:
                def outcome(c, sql=f"SELECT {view}"):
                    return sqlstate(c.query, sql) or sorted(rows(c, sql))
                wait_until(lambda: outcome(home) == outcome(shop) != "42P01", view)
    assert ask("shop", "SELECT count(*), count(address) FROM rustdb_nodes", "ann") == "3|0"
    with connect("shop") as c, connect("shop", "ann") as ann:
        for call in ("rustdb_add_node('127.0.0.1:1')", "rustdb_drain_node(1)", "rustdb_remove_node(1)",
                     "rustdb_encrypt()", "rustdb_switchover(1)", "rustdb_rebalance()", "rustdb_cluster_wait()"):
            fails(ann, f"SELECT {call}", DENIED)
        c.query("""CREATE FUNCTION addresses() RETURNS int8 SECURITY DEFINER
                   RETURN (SELECT count(address) FROM rustdb_nodes)""")
        expect(ann, "SELECT addresses()", "3")
        fails(c, "SELECT rustdb_switchover(99)", "42704")
        fails(c, "BEGIN READ ONLY; SELECT rustdb_rebalance()", "25006")
        c.query("ROLLBACK")
        job = value(c, "SELECT rustdb_rebalance()")
        c.query("SELECT rustdb_cluster_wait()")
        expect(c, f"SELECT state FROM rustdb_cluster_jobs WHERE id = {job}", "done")
    assert any("shop" in line and "rustdb_rebalance" in line for line in audited(cluster().leader()).splitlines())


# ---- statistics and limits ----

def statistics_cover_all_groups():
    with connect("shop") as shop, connect("mail") as mail, connect("postgres") as home:
        for c in shop, mail, home:
            c.query("CREATE EXTENSION pg_stat_statements")
        mail.query("SELECT pg_stat_reset()")
        mail.query("CREATE TABLE counted AS SELECT generate_series(1, 20000) AS k")
        mail.query("UPDATE counted SET k = 0 WHERE k <= 77")
        mail.query("BEGIN; CREATE TABLE undecided (); PREPARE TRANSACTION 'in mail'")
        size = value(mail, "SELECT pg_database_size('mail')")
        updates = """SELECT datname, rows FROM pg_stat_statements JOIN pg_database ON oid = dbid
                     WHERE query LIKE 'UPDATE counted%' """
        for c in shop, home:
            expect(c, "SELECT tup_updated >= 77, numbackends > 0 FROM pg_stat_database WHERE datname = 'mail'", "t|t")
            expect(c, updates, "mail|77")
            expect(c, "SELECT gid, database FROM pg_prepared_xacts", "in mail|mail")
            expect(c, f"SELECT pg_database_size('mail') >= {size}, pg_database_size('postgres') > 0", "t|t")
        assert ask("shop", updates, "ann") == ""
        mail.query("ROLLBACK PREPARED 'in mail'")
        assert sqlstate(ask, "shop", "SELECT pg_stat_statements_reset()", "ann") == DENIED
        shop.query("SELECT pg_stat_statements_reset()")
        expect(mail, updates)

        home.query("CREATE TABLESPACE far LOCATION '/far'")
        mail.query("ALTER TABLE counted SET TABLESPACE far")
        size = value(mail, "SELECT pg_tablespace_size('far')")
        assert int(size) > 0
        expect(shop, """SELECT pg_tablespace_size(t.oid), datname FROM pg_tablespace t, pg_tablespace_databases(t.oid) d
                        JOIN pg_database b ON b.oid = d WHERE spcname = 'far'""", f"{size}|mail")


def each_node_exports_the_workload_of_its_groups():
    def updated():
        pages = "".join(wait_until(lambda n=node: n.page("/metrics")) for node in cluster().running())
        return sum(map(int, re.findall(r'rustdb_group_rows_total\{group="\d+",operation="update"\} (\d+)', pages)))
    ask("mail", "CREATE TABLE measured AS SELECT generate_series(1, 5000) AS k")
    before = updated()
    ask("mail", "UPDATE measured SET k = 0")
    assert 5000 <= updated() - before < 6000
    subprocess.run(["promtool", "check", "metrics"], input=node_of("mail").page("/metrics").encode(), check=True)


def a_role_has_one_connection_limit_and_one_last_login():
    ask("postgres", "CREATE ROLE few LOGIN CONNECTION LIMIT 2")
    last_login = "SELECT last_login IS NOT NULL FROM rustdb_users WHERE name = 'few'"
    assert ask("mail", last_login) == "f"
    with connect("shop", "few"):
        assert ask("postgres", last_login) == ask("mail", last_login) == "t"
        with connect("postgres", "few"):
            for database in "shop", "mail", "postgres":
                assert sqlstate(ask, database, "SELECT 1", "few") == "53300"
        wait_until(lambda: sqlstate(ask, "mail", "SELECT 1", "few") is None, "a free place")


def a_ban_covers_the_groups_of_its_node():
    node = node_of("shop")
    with coming_from("127.0.0.9"):
        for _ in range(3):
            assert sqlstate(node.connect, "nobody", "shop") in ("28000", "28P01")
        assert sqlstate(lambda: node.connect("nobody", "postgres", cluster_route="local")) == "08004"
    assert ask("mail", "SELECT address, role FROM rustdb_bans") == "127.0.0.9|nobody"
    assert sqlstate(ask, "mail", "TABLE rustdb_bans", "ann") == DENIED


def a_role_has_one_allowlist():
    ask("postgres", "CREATE ROLE app LOGIN; ALTER ROLE app SET statement_firewall = learn")
    ask("shop", "SELECT 1 + 1", "app")
    ask("postgres", "SELECT 2 * 2", "app")
    ask("postgres", "ALTER ROLE app SET statement_firewall = enforce")
    assert ask("mail", "SELECT count(*) FROM rustdb_allowed_statements WHERE role = 'app'") == "2"
    with connect("mail", "app") as mail, connect("postgres", "app") as home:
        for c in mail, home:
            expect(c, "SELECT 3 + 4", "7")
            expect(c, "SELECT 3 * 4", "12")
            fails(c, "SELECT 3 - 4", DENIED)
        assert ask("shop", """SELECT rustdb_forget_statement(role, fingerprint) FROM rustdb_allowed_statements
                              WHERE statement LIKE '%+%'""") == "t"
        for c in mail, home:
            fails(c, "SELECT 3 + 4", DENIED)
            expect(c, "SELECT 3 * 4", "12")
        assert ask("postgres", "SELECT rustdb_forget_statements('app')") == "1"
        fails(mail, "SELECT 3 * 4", DENIED)


# ---- failovers ----

def background_work_goes_on_at_the_next_leader():
    ask("shop", "SELECT cron.schedule('beat', '1 second', 'SELECT 1')")
    for database in "shop", "mail":
        node = node_of(database)
        observer = next(name for name in ("postgres", "shop", "mail") if node_of(name) is not node)
        with contextlib.closing(node_of(observer).connect(database=observer)) as c:
            node.kill()
            expect(c, f"SELECT count(numbackends) FROM pg_stat_database WHERE datname = '{database}'", "1")
            expect(c, "SELECT count(*) < 9 FROM pg_replication_slots, pg_prepared_xacts", "t")
        comes("shop", "INSERT INTO orders SELECT max(id) + 1, 1 FROM orders RETURNING amount", "1")
        comes("mail", "SELECT 1", "1")
        node.start()
        before = wait_until(lambda: runs_of("shop", "beat") + 1, "the runs", ignoring=(OSError, PgError))
        comes("shop", "INSERT INTO news SELECT max(k) + 1 FROM news RETURNING 1", "1")
        comes("mail", "SELECT count(*) FROM news", ask("shop", "SELECT count(*) FROM news"))
        comes("shop", "SELECT sum = (SELECT count(*) FROM orders) FROM total", "t")
        comes("shop", f"SELECT count(*) > {before} FROM cron.job_run_details WHERE command = 'SELECT 1'", "t")
        comes("shop", "SELECT count(*) > 900 FROM rustdb_changes('{orders}')", "t")
        cluster().settle(300)


def a_tokens_session_outlasts_a_failover_of_home():
    token = ask("shop", "SELECT rustdb_create_token('ann', '1h')", "ann")
    home = cluster().leader()
    database = next(name for name in ("shop", "mail") if node_of(name) is not home)
    with blocked_request(node_of(database), database, token) as (request, holder):
        home.kill()
        expect(holder, f"SELECT role FROM rustdb_tokens WHERE id = '{id_of(token)}'", "ann")
        holder.query("SELECT pg_sleep(2), pg_advisory_unlock(1)")  # by then the token has been checked again
        assert request.result().rows == [[1]]
    home.start()
    cluster().settle(300)


def a_session_orders_and_awaits_a_switchover_of_home():
    """The wait may end its session, because the lead of that group can move too."""
    comes("shop", "SELECT bool_and(health = 'ok') FROM rustdb_health", "t")
    with connect("shop") as c:
        target = one(c, "SELECT min(node) FROM rustdb_replicas WHERE group_id = 1 AND role = 'follower' "
                        "AND node <> rustdb_node_id()")
        c.query(f"SELECT rustdb_switchover({target})")
    leader = "SELECT node FROM rustdb_replicas WHERE group_id = 1 AND role = 'leader'"
    comes("shop", f"SELECT rustdb_cluster_wait(); {leader}", target)


LONG = (jobs_move_with_their_database, background_work_goes_on_at_the_next_leader,
        a_tokens_session_outlasts_a_failover_of_home, a_session_orders_and_awaits_a_switchover_of_home)
with STACK:
    tap.run(history_projections_and_analyze_work, feeds_and_live_queries_work,
            slots_have_one_name_and_show_everywhere,
            a_database_subscribes_to_one_of_another_group, dblink_and_postgres_fdw_reach_other_groups,
            jobs_run_in_their_group_and_in_others, jobs_follow_renames_and_copies_of_their_database,
            tokens_are_made_used_and_revoked_anywhere, a_token_logs_in_to_any_group_until_it_is_revoked,
            a_wait_in_home_can_be_cancelled, a_follower_uses_tokens_and_the_clusters_views,
            named_keys_seal_in_every_group,
            settings_reach_all_nodes_from_any_group, the_clusters_views_and_functions_keep_the_callers_rights,
            statistics_cover_all_groups, each_node_exports_the_workload_of_its_groups,
            a_role_has_one_connection_limit_and_one_last_login, a_role_has_one_allowlist,
            a_ban_covers_the_groups_of_its_node,
            *(LONG if "all" in sys.argv[2:] else ()))
