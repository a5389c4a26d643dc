"""dblink, connected to the server that runs it.

    tests/wire/test_dblink.py PROGRAM
"""
import concurrent.futures
import sys

import tap
from answers import expect, fails, rows, value, wait_until
from logins import Server

SECRET = "open-sesame"


def connect(**more):
    """Returns a session with the unnamed link and the link `a`."""
    c = SERVER.connect(**more)
    c.query(f"select dblink_connect('{HERE}'), dblink_connect('a', '{HERE}')")
    return c


def a_link_commits_by_itself():
    c = connect()
    c.query("create table attempt (what text)")
    expect(c, f"begin; select dblink_exec('{HERE}', $$insert into attempt values ('x'), (null)$$)", "INSERT 0 2")
    expect(c, "rollback; select * from dblink('table attempt') t (w text)", "x", "")
    expect(c, "select * from dblink('a', 'delete from attempt') t (tag text)", "DELETE 2")
    fails(c, "select dblink_exec('a', 'select 1')", "2F003")


def a_command_needs_no_column_definition_list():
    c = connect()
    c.query("do $$ begin perform dblink('a', 'begin read only'); end $$")
    fails(c, "select dblink_exec('a', 'create table refused ()')", "25006")
    expect(c, "select dblink('a', 'rollback'), to_json(dblink('reset all'))", '(ROLLBACK)|{"status":"RESET"}')
    fails(c, "select dblink('a', 'select 1')", "0A000")
    expect(c, "select dblink_send_query('a', 'reset all'); select dblink_get_result('a')", "(RESET)")


def rows_take_the_types_of_the_call():
    c = connect()
    expect(c, "select * from dblink('select 1.26, array[1, 2], $$é$$') t (a numeric(3, 1), b int[], c char(2))",
           "1.3|{1,2}|é ")
    expect(c, "select * from dblink('select 1; set work_mem = 99; select 2') t (a int)", "2")
    fails(c, "select * from dblink('select 1, 2') t (a int)", "42804")
    fails(c, "select * from dblink('select $$x$$') t (a int)", "22P02")
    c.query("create domain positive as int check (value > 0)")
    fails(c, "select * from dblink('select -1') t (a positive)", "23514")
    fails(c, "select * from dblink('select array[1, -1]') t (a positive[])", "23514")
    expect(c, "select * from dblink('values (1), (null)') t (a positive)", "1", "")
    c.query("create domain closing as int check (dblink_disconnect() = 'OK')")
    fails(c, "select * from dblink('select 1') t (a closing)", "55006")
    c.query("select dblink_exec('set datestyle = $$SQL, DMY$$; set intervalstyle = sql_standard')")
    expect(c, "select * from dblink($$select date '2020-03-04', interval '-1 day -2 hours'$$) t (d date, i interval)",
           "2020-03-04|-1 days -02:00:00")


def errors_keep_their_sqlstate_or_become_notices():
    c = connect()
    late = "select 1 / (3 - i) from generate_series(1, 3) i"
    fails(c, f"select * from dblink('a', '{late}') t (a int)", "22012")
    expect(c, "select dblink_error_message('a')", "ERROR:  division by zero")
    expect(c, f"select * from dblink('a', 'select 1; {late}', false) t (a int)")
    expect(c, "select dblink_exec('a', 'nonsense', false), dblink_exec('a', 'reset all'), dblink_error_message('a')",
           "ERROR|RESET|OK")
    c.query("do $$ begin perform dblink_exec('a', 'drop table nothing'); exception when undefined_table then end $$")
    fails(c, "select dblink_exec('a', 'copy (select 1) to stdout')", "0A000")
    fails(c, "select dblink_exec('a', 'select pg_terminate_backend(pg_backend_pid())')", "08006")
    fails(c, "select dblink_exec('a', 'reset all')", "08006")


def names_are_kept_until_the_session_ends():
    c = connect()
    fails(c, f"select dblink_connect('a', '{HERE}')", "42710")
    c.query(f"select dblink_connect('b', '{HERE} application_name=leaving')")
    expect(c, "select dblink_disconnect('a'), dblink_disconnect(), dblink_get_connections()", "OK|OK|{b}")
    fails(c, "select dblink_exec('reset all')", "08003")
    fails(c, "select dblink_disconnect('a')", "08003")
    fails(c, "select dblink_exec('a', 'reset all')", "08001")
    c.close()
    wait_until(lambda: SERVER.sql("select from pg_stat_activity where application_name = 'leaving'") == [])


def cursors_share_a_transaction():
    c = connect()
    state = "select * from dblink('a', 'select now() = statement_timestamp()') t (is_idle bool)"
    c.query("select dblink_open('a', 'one', 'select generate_series(1, 3)'), dblink_open('a', 'two', 'select 7')")
    expect(c, "select * from dblink_fetch('a', 'one', 2) t (a int)", "1", "2")
    expect(c, f"select dblink_close('a', 'two'); {state}", "f")
    expect(c, "select * from dblink_fetch('a', 'one', 2) t (a int)", "3")
    expect(c, f"select dblink_close('a', 'one'); {state}", "t")
    fails(c, "select * from dblink_fetch('one', 1) t (a int)", "34000")
    expect(c, "select dblink_close('one', false)", "ERROR")


def a_query_runs_in_the_background():
    c = connect()
    result = "select * from dblink_get_result('a') t (a text)"
    expect(c,
           "select pg_advisory_lock(1), dblink_send_query('a', 'select pg_advisory_xact_lock(1); select 2; table no')",
           "|1")
    expect(c, "select dblink_is_busy('a'), dblink_send_query('a', 'select'), pg_advisory_unlock(1)", "1|0|t")
    wait_until(lambda: value(c, "select dblink_is_busy('a')") == "0")
    expect(c, result, "")
    expect(c, result, "2")
    wait_until(lambda: value(c, "select dblink_is_busy('a')") == "0")
    fails(c, result, "42P01")
    expect(c, result)
    c.query("select pg_advisory_lock(1), dblink_send_query('a', 'select pg_advisory_xact_lock(1)')")
    wait_until(lambda: rows(c, "select 1 from pg_locks where not granted"))
    expect(c, "select dblink_cancel_query('a')", "OK")
    fails(c, result, "57014")
    c.query("select pg_advisory_unlock(1), dblink_exec('a', 'listen ch'), dblink_exec('a', 'notify ch, $$hi$$')")
    wait_until(lambda: rows(c, "select notify_name, extra from dblink_get_notify('a')") == ["ch|hi"])


def a_job_outlasts_its_link():
    c = connect()
    c.query("create table report (id int); select pg_advisory_lock(3)")
    c.query("select dblink_send_query('a', 'select pg_advisory_xact_lock(3); insert into report values (1)')")
    wait_until(lambda: rows(c, "select 1 from pg_locks where not granted"))
    c.query("select dblink_disconnect('a'); select pg_sleep(0.2); select pg_advisory_unlock(3)")
    wait_until(lambda: rows(c, "table report") == ["1"], "the job", 30)


def the_port_of_this_server_means_its_socket():
    address = f"port={SERVER.port} user=postgres"
    expect(connect(), f"select * from dblink('{address}', 'select inet_client_addr()') t (a inet)", "")


def a_cancel_reaches_the_remote_statement():
    c, other = connect(), SERVER.connect()
    pid = value(c, "select pg_backend_pid()")
    other.query("select pg_advisory_lock(2)")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiter = pool.submit(fails, c, "select * from dblink('a', 'select pg_advisory_lock(2)') t (a text)", "57014")
        wait_until(lambda: rows(other, "select 1 from pg_locks where not granted"))
        other.query(f"select pg_cancel_backend({pid})")
        waiter.result()
    wait_until(lambda: not rows(other, "select 1 from pg_locks where not granted"))


def a_large_result_spills():
    c = connect()
    large = "select i, repeat($$x$$, 1000) from generate_series(1, 40000) i"
    c.query("set work_mem = '1MB'; set role_memory_limit = '24MB'")
    expect(c, f"select sum(a), sum(length(b)) from dblink('{large}') t (a int, b text)", "800020000|40000000")
    c.query(f"select dblink_send_query('a', '{large}')")
    wait_until(lambda: value(c, "select dblink_is_busy('a')") == "0")
    expect(c, "select count(*) from dblink_get_result('a') t (a int, b text)", "40000")


def only_a_superuser_lends_the_servers_access():
    admin = SERVER.connect()
    admin.query(f"""
        create role ann login password '{SECRET}'; create role boss in role pg_administrator;
        create server back foreign data wrapper dblink_fdw options (host '127.0.0.1', port '{SERVER.port}',
                                                                    dbname 'postgres');
        create user mapping for ann server back options (user 'ann', password '{SECRET}')""")
    fails(admin, "alter server back options (user 'x')", "HV00J")
    fails(admin, "select dblink_connect('back')", "42704")
    by_password = f"host=127.0.0.1 port={SERVER.port} dbname=postgres user=ann password={SECRET}"
    for role in "boss", "ann":
        admin.query(f"set session authorization {role}")
        fails(admin, f"select dblink_connect('{HERE}')", "2F003")
        fails(admin, f"select dblink_connect('{HERE} password=unused')", "2F003")
        fails(admin, f"select dblink_connect('{by_password} passfile=/etc/passwd')", "42501")
        fails(admin, f"select dblink_connect_u('{HERE}')", "42501")
        fails(admin, "alter server back options (set port '1')", "42501")
    expect(admin, f"select * from dblink('{by_password}', 'select user') t (u text)", "ann")
    fails(admin, "select dblink_connect('back')", "42501")
    SERVER.sql("grant usage on foreign server back to ann; grant execute on function dblink_connect_u(text) to ann")
    expect(admin, "select * from dblink('back', 'select user') t (u text)", "ann")
    expect(admin, f"select dblink_connect_u('{HERE}'); select * from dblink('select user') t (u text)", "postgres")


def passwords_stay_out_of_the_log_and_the_statistics():
    c = SERVER.connect()
    c.query("set log_statement = 'all'; create server quiet foreign data wrapper dblink_fdw")
    c.query(f"create user mapping for public server quiet options (user 'u', password '{SECRET}')")
    c.query(f"""alter user mapping for public server quiet options (set "password" '{SECRET}',
                                                                    sslpassword '{SECRET}')""")
    fails(c, f"alter user mapping for public server quiet options (password '{SECRET}')", "42710")
    for target in f"{HERE} password={SECRET} odd", f"postgres://nobody:{SECRET}@127.0.0.1:{SERVER.port}/postgres":
        fails(c, f"select dblink_exec('{target}', 'reset all')", "08001")
        fails(c, f"do $$ begin perform dblink_open('{target}', 'c', 'select'); end $$", "08003")
    assert SERVER.sql(f"select query from pg_stat_activity where pid <> pg_backend_pid() and query ~ '{SECRET[1:]}'"
                      f" union all select query from pg_stat_statements where query ~ '{SECRET[1:]}'") == []
    assert "quiet" in SERVER.log() and SECRET not in SERVER.log(), SERVER.log()


def statements_are_written_for_a_row():
    c = SERVER.connect()
    c.query(r"""create table "T" (gone int, a int, "B" text, c text, primary key (a, "B")); alter table "T" drop gone;
                insert into "T" values (1, 'x', E'it''s \\'), (2, 'x', null)""")
    expect(c, """select * from dblink_get_pkey('"T"')""", "1|a", "2|B")
    expect(c, """select dblink_build_sql_insert('"T"', '1 2', 2, '{1,x}', '{9,y}')""",
           r"""INSERT INTO "T"(a,"B",c) VALUES('9','y',E'it''s \\')""")
    expect(c, """select dblink_build_sql_update('"T"', '1', 1, '{2}', '{3}')""",
           """UPDATE "T" SET a = '3', "B" = 'x', c = NULL WHERE a = '3'""")
    expect(c, """select dblink_build_sql_delete('"T"', '1 2', 2, '{1,NULL}')""",
           """DELETE FROM "T" WHERE a = '1' AND "B" IS NULL""")
    fails(c, """select dblink_build_sql_insert('"T"', '2', 1, '{x}', '{y}')""", "21000")
    fails(c, """select dblink_build_sql_delete('"T"', '4', 1, '{1}')""", "22023")
    fails(c, """select dblink_build_sql_delete('"T"', '1', 1, '{1,2}')""", "2202E")


if __name__ == "__main__":
    with Server(sys.argv[1]) as SERVER:
        HERE = f"host={SERVER.folder} port={SERVER.port} user=postgres dbname=postgres"
        SERVER.sql("create extension dblink")
        tap.run(a_link_commits_by_itself, a_command_needs_no_column_definition_list,
                rows_take_the_types_of_the_call, errors_keep_their_sqlstate_or_become_notices,
                names_are_kept_until_the_session_ends, cursors_share_a_transaction, a_query_runs_in_the_background,
                a_job_outlasts_its_link, the_port_of_this_server_means_its_socket,
                a_cancel_reaches_the_remote_statement, a_large_result_spills, only_a_superuser_lends_the_servers_access,
                passwords_stay_out_of_the_log_and_the_statistics, statements_are_written_for_a_row)
