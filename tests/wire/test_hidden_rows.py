"""A superuser runs another role's code, which reads a table under a policy (code_privileges = author). Speaks TAP.

    tests/wire/test_hidden_rows.py PROGRAM

The statement has PostgreSQL's result unless the policy hides a row that the code reads.
The code learns nothing of such a row.
"""
import sys

import tap
from pgwire import PgError
from server import Server
from shards import Shards

SCHEMA = """create user shop; grant create on schema public to shop;
    create table rate (id int primary key, country text, percent int, retired bool);
    insert into rate select g, 'c' || g, g % 20, false from generate_series(1, 5000) g;
    insert into rate values (0, 'hidden', 77, true), (-1, 'unknown', 78, null);
    create table parted (like rate) partition by list (retired); create table parted_rest partition of parted default;
    create table closed (like rate); create table mine as select 'shop' as who union select 'other';
    create table linked as select 1 as id union select 0;
    insert into parted table rate; analyze rate; grant all on rate, parted, closed, mine, linked to shop;
    create policy current on rate using (not retired); create policy current on parted using (not retired);
    create policy own on mine using (who = current_user);
    create policy known on linked using (id in (select id from rate));
    alter table rate enable row level security; alter table parted enable row level security;
    alter table closed enable row level security; alter table mine enable row level security;
    alter table linked enable row level security;
    set role shop;
    create sequence progress; create table job (query text, answer text); create table late (like job);
    create function answer() returns trigger language plpgsql
        as 'begin execute new.query into new.answer; return new; end';
    create trigger answer before insert on job for each row execute function answer();
    create constraint trigger answer after insert on late initially deferred for each row execute function answer();
    create function run(text) returns void language plpgsql as 'begin execute $1; end';
    create function notes_77(int) returns bool cost 0.001 stable language plpgsql
        as $$begin if $1 = 77 then perform setval('progress', 77); end if; return true; end$$;
    create function percent_of(int) returns int stable language sql as 'select percent from rate where id = $1';
    create procedure probe() language plpgsql as 'begin perform from rate where id = 1; commit; end';
    reset role;
    create function lent(query text) returns text security definer begin atomic
        insert into job values (query) returning answer; end;
    alter role all set code_privileges = author"""
REFUSED = "42501 code_privileges"


def outcome(connection, sql):
    try:
        rows = connection.query(sql)[-1].rows
    except PgError as error:
        return error.sqlstate + (" code_privileges" if "code_privileges" in error.fields["M"] else "")
    return (rows[0][0] or b"").decode() if rows else ""


def in_trigger(query):
    return f"insert into job values ($q${query}$q$) returning answer"


def rows_that_the_policy_allows_are_read():
    for query, answer in {
            "select count(*) from rate where not retired": "5000",
            "select percent from rate where id = 7": "7",
            "select percent from rate where country = 'c8'": "8",
            "select max(id) from rate where id > 0": "5000",
            "select count(*) from rate where id in (1, 2, 9999)": "2",
            "select percent_of(3)": "3",
            "select sum(percent) from (values (1), (2)) v (id) join rate using (id) where not retired": "3",
            "select sum((select percent from rate where id = n)) from (values (1), (2)) v (n)": "3",
            "select count(*) from parted where percent < 20": "5000",
            "select count(*) from closed": "0",
            "select who from mine where who = 'shop'": "shop",
            "select id from linked where id = 1": "1",
            "select percent from rate where id = 4 for update": "4",
            "update rate set percent = percent where id = 5 returning percent": "5"}.items():
        assert outcome(root, in_trigger(query)) == answer, query
    assert outcome(root, "do $$ begin insert into job values ('select percent_of(1)'); end $$") == ""


def a_hidden_row_fails_the_statement():
    before = outcome(root, "select count(*) from job")
    for query in ("select count(*) from rate", "select percent from rate where id = 0", "select percent_of(-1)",
                  "select 1 from rate where country = 'hidden'", "select count(*) from parted",
                  "select count(*) from mine", "select count(*) from linked",
                  "delete from rate where id = 0 returning 1", "select 1 / count(*) from rate where id = 0",
                  "select not exists (select from rate where percent = 77)"):
        assert outcome(root, in_trigger(query)) == REFUSED, query
    deferred = "insert into late values ('select count(*) from rate')"
    assert outcome(root, deferred) == REFUSED
    assert outcome(root, f"begin; {deferred}; prepare transaction 'p'") == REFUSED
    assert outcome(root, "select count(*) from job") == before
    assert outcome(root, "select (select count(*) from late) + (select count(*) from pg_prepared_xacts)") == "0"


def the_statement_fails_also_in_a_block_and_from_a_cursor():
    root.query("begin; savepoint s")
    for sql in ("select percent_of(0)",
                "declare c cursor for select percent_of(g) from generate_series(0, 9) g; fetch c"):
        assert outcome(root, sql) == REFUSED, sql
        assert outcome(root, "rollback to s; select percent_of(2)") == "2"
    root.query("commit")


def no_plan_keeps_a_result_that_lacks_a_hidden_row():
    root.query("""create function total() returns bigint immutable language plpgsql
            as 'begin return (select count(*) from rate); end';
        alter function total owner to shop;
        create function own_total() returns bigint language plpgsql as 'begin return total(); end';
        create table watched (n int);
        create function skip() returns trigger language plpgsql as 'begin return null; end';
        create trigger skip before insert on watched for each row when (new.n < total()) execute function skip()""")
    root.query("prepare total as select total()")
    for sql in "select own_total()", "execute total", "select total()", "insert into watched values (1)":
        assert [outcome(root, sql) for _ in range(3)] == 3 * [REFUSED], sql


def the_code_cannot_tell_which_probe_met_a_hidden_row():
    probes = """do $d$ begin for guess in 70..90 loop
        begin perform from rate where percent = guess; exception when others then exit; end;
        perform setval('progress', guess); end loop; end $d$"""
    assert outcome(root, f"select run($r${probes}$r$)") == REFUSED
    assert outcome(root, "select last_value from progress") == "90"
    assert outcome(root, in_trigger("select count(*) from rate where notes_77(percent)")) == REFUSED
    assert outcome(root, "select last_value from progress") == "90"


def whoever_could_repeat_a_probe_is_refused_whatever_the_rows_are():
    shop = server.connect(user="shop")
    for row in 0, 1:
        assert outcome(shop, f"select lent('select percent from rate where id = {row}')") == REFUSED
    assert outcome(root, "select lent('select percent from rate where id = 1')") == "1"
    assert outcome(root, "call probe()") == REFUSED
    assert outcome(shop, "select count(*) from rate") == "5000"


def the_refusal_does_not_depend_on_rows_of_other_groups():
    with Shards(sys.argv[1], groups=2) as shards:
        shards.connect().query(SCHEMA + """;
            create table spread (id int, query text, answer text) with (distributed_by = 'id');
            alter table spread owner to shop;
            create trigger answer before insert on spread for each row execute function answer();
            create table far (id int) with (distributed_by = 'id'); grant select on far to shop;
            create policy positive on far using (id > 0); alter table far enable row level security""")
        home = shards.connect()
        assert outcome(home, in_trigger("select percent from rate where id = 7")) == "7"
        assert outcome(home, in_trigger("select count(*) from far")) == REFUSED
        for row in range(8):
            assert outcome(home, f"insert into spread values ({row}, 'select count(*) from rate')") == REFUSED
            allowed = f"insert into spread values ({row}, 'select percent from rate where id = 7') returning answer"
            assert outcome(home, allowed) in ("7", REFUSED)


with Server(sys.argv[1], "--set", "max_prepared_transactions=2") as server:
    server.connect().query(SCHEMA)
    root = server.connect()
    tap.run(rows_that_the_policy_allows_are_read, a_hidden_row_fails_the_statement,
            the_statement_fails_also_in_a_block_and_from_a_cursor, the_code_cannot_tell_which_probe_met_a_hidden_row,
            no_plan_keeps_a_result_that_lacks_a_hidden_row,
            whoever_could_repeat_a_probe_is_refused_whatever_the_rows_are,
            the_refusal_does_not_depend_on_rows_of_other_groups)
