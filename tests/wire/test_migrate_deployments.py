"""`rustdb migrate start` follows the schema changes of the side that is in use, during a move and on the way back.

    tests/wire/test_migrate_deployments.py PROGRAM
"""
import contextlib
import re

import oracle
import tap
from answers import cells, value, wait_until
from moves import Move, both_directions, facts, findings, ours

SCHEMA = """create schema shop; create type plan as enum ('free', 'pro'); create domain plans as plan[];
    create type shop."Odd; name" as (had plans);
    create function twice(n int) returns int immutable language sql as 'select n * 2';
    create function fits(n int) returns bool immutable language sql as 'select n >= 0';
    create domain amount as int check (public.fits(value));
    create table account (id serial primary key, plan plan, mail text, score int default twice(1));
    create table archive (id int primary key, was shop."Odd; name");
    create table bystander (id int primary key, account int references account, tag text);
    create table priced (id int generated always as identity primary key, price amount);
    create table keyless (a int); create table one (a int primary key); create table two (like one including all);
    create table event (id int, month int, primary key (id, month)) partition by list (month);
    create index event_month on event (month);
    create table event_1 partition of event for values in (1); create table event_2 partition of event default;
    create view paying as select id, mail from account where plan = 'pro'; comment on view paying is 'it IS so';
    create function note() returns trigger language plpgsql as 'begin return new; end';
    create trigger "on ON" before insert on bystander for each row execute function note();
    alter table bystander enable row level security; create policy own on bystander using (id > 0);
    create table shown (id int, tag text); grant select, update (tag) on shown to pg_monitor;
    grant select (id) on shown to pg_monitor, public;
    alter default privileges in schema shop grant select on tables to pg_monitor;
    insert into account (plan, mail) values ('pro', 'a'), ('free', 'b'); insert into archive values (1, '({pro})');
    insert into bystander values (1, 1, 'x'), (2, 2, 'x'); insert into priced (price) values (3);
    insert into keyless values (1), (1); insert into one values (1); insert into two values (2);
    insert into event values (1, 1), (2, 2)"""

# None of them changes the columns of `bystander`, so that table must never be copied again.
DEPLOYMENTS = [
    """alter table account add currency text; update account set currency = 'EUR';
       alter table account alter currency set not null, alter currency set default 'CHF';
       create table coupon (id serial primary key, account int references account); insert into coupon values (1, 1);
       delete from bystander where id = 2; create unique index single on bystander (tag);
       comment on index single is 'new'; alter table keyless add id serial primary key""",
    """alter type plan rename value 'pro' to 'legacy'; alter type plan add value 'pro';
       alter table one alter a type int using a + 10;
       alter table two add spare int; update two set spare = 1; alter table two drop spare""",
    """alter table one rename to away; alter table two rename to one; alter table away rename to two;
       alter index one_pkey rename to away; alter index two_pkey rename to one_pkey;
       alter index away rename to two_pkey; insert into one values (5);
       alter table coupon rename to voucher; insert into voucher values (2, 2); alter table archive set schema shop;
       alter table event add body text; update event set body = 'b'""",
    """create or replace function twice(n int) returns int immutable language sql as 'select n + n';
       alter schema shop owner to pg_monitor; alter table shown owner to pg_read_all_data;
       revoke select on shown from pg_monitor; grant select (id) on shown to pg_monitor;
       alter policy own on bystander using (id > 1); alter table bystander disable row level security;
       drop trigger "on ON" on bystander; comment on view paying is null;
       alter default privileges in schema shop revoke select on tables from pg_monitor;
       alter table event detach partition event_1; drop index event_month; alter table priced alter id set cycle""",
    """alter function fits rename to holds; drop view paying; drop table voucher;
       alter table account drop plan, alter id type bigint; alter sequence account_id_seq as bigint;
       alter table keyless drop constraint keyless_pkey, add primary key (id, a); delete from keyless where id = 1;
       alter function twice rename to once; drop table shop.archive; drop type plan cascade""",
]


def each_deployment_needs_only_start():
    for x in both_directions(SCHEMA):
        written = "select xmin from bystander where id = 1"
        copied_by = value(x.receiver, written)
        for deployment in DEPLOYMENTS:
            x.sender.query(deployment)
            x.sender.query("insert into account (mail) values ('later'); insert into priced (price) values (4)")
            x.start()
            assert findings(x.run("verify", "--wait", "300"), "warning") == {}, deployment
        assert value(x.receiver, written) == copied_by
        x.run(x.last_step, "--wait", "300")


def several_deployments_are_followed_at_once():
    for x in both_directions(SCHEMA):
        for deployment in DEPLOYMENTS:
            x.sender.query(deployment)
        x.start()
        x.run(x.last_step, "--wait", "300")


def a_label_that_changes_its_meaning_alters_its_tables():
    """The labels end as they began, so the dumps do not show it."""
    swap = "alter type plan rename value 'pro' to 'x'; alter type plan rename value 'free' to 'pro';" \
           " alter type plan rename value 'x' to 'free'"
    for x in both_directions(SCHEMA):
        x.sender.query(f"{swap}; insert into account (plan) values ('pro');"
                       f" insert into archive values (2, '({{pro}})'); {swap}")
        altered = {name for name in findings(x.run("status", "--wait", "300"), "warning") if name.startswith("ROWS")}
        assert altered == {"ROWS of public.account", "ROWS of public.archive"}
        x.run(x.last_step, "--no-verify", "--wait", "300")
        assert x.move.is_equal("table account") and x.move.is_equal("table archive")


def status_names_the_change_and_the_retained_log():
    for x in both_directions("create table t (id int primary key); create view v as select 1"):
        x.sender.query("alter table t add last int; insert into t values (1, 1); drop view v")
        events = []

        def warns():
            events[:] = x.run("status", "--wait", "2", ok=False)
            return any(name.startswith("WAL of the slot") for name in findings(events, "warning"))
        wait_until(warns, "the receiver is stuck")
        advice = {e["object"]: e["advice"] for e in events if e["event"] == "finding"}
        assert re.search("only the (source|target) has `last integer`$", findings(events)["TABLE public.t"])
        assert facts(events)["log_kept_bytes"] > 0
        assert "changed" in advice["TABLE public.t"] and "dropped" in advice["VIEW public.v"]
        assert "Run start" in advice["TABLE public.t"]
        x.run("abort", "--wait", "1")


def the_receivers_own_objects_stay():
    schema = "create type e as enum ('a'); create table t (id int primary key, gone int); create table u (a int)"
    for x in both_directions(schema):
        x.receiver.query("""create index mine on t (id); create view lost as select gone from t;
            create table notes (v e); insert into notes values ('a'); alter table u add early int""")
        x.sender.query("alter table t drop gone; alter type e add value 'b'")
        assert "TABLE public.notes" in x.start(ok=False)[-1]["error"]
        assert cells(x.receiver, "table notes") == [["a"]] and cells(x.receiver, "table lost") == []
        x.receiver.query("drop table notes")
        assert "VIEW public.lost" in x.start(ok=False)[-1]["error"]
        x.receiver.query("drop view lost; create index useless on t (gone)")
        lost = {e["object"] for e in x.start() if "Its definition was: CREATE" in (e.get("advice") or "")}
        assert lost == {"INDEX public.useless"}
        assert set(findings(x.run("verify", "--wait", "300", ok=False))) == {"TABLE public.u", "INDEX public.mine"}
        x.sender.query("alter table u add late int")
        assert "TABLE public.u" in x.start(ok=False)[-1]["error"], "the column `early` would be lost"
        x.sender.query("drop table u")
        x.start("--accept", "ROWS of public.u")
        assert cells(x.receiver, "select count(early) from u") == [["0"]]
        x.run("abort")


def stored_results_follow_their_function():
    body = "create or replace function inner_key(text) returns text immutable language sql as 'select {}'"
    for x in both_directions(body.format("$1") + """; create function key_of(text) returns text immutable
            language plpgsql as 'begin return public.inner_key($1); end';
            create table u (id int primary key, mail text); create unique index on u (key_of(mail));
            create table g (id int primary key, mail text, k text generated always as (key_of(mail)) stored);
            insert into u values (1, 'A'); insert into g values (1, 'A')"""):
        x.sender.query(body.format("lower($1)") + "; reindex table u; update g set mail = mail")
        x.start()
        x.run(x.last_step, "--wait", "300")
        assert value(x.receiver, "set enable_seqscan = off; select count(*) from u where key_of(mail) = 'a'") == "1"


def keys_and_indexes_of_partitions_can_be_renamed():
    for x in both_directions(SCHEMA):
        x.sender.query("""alter table keyless add n int; insert into keyless values (2, 2);
            alter index one_pkey rename to key_of_one; update one set a = 7;
            alter index event_1_month_idx rename to other; alter table two rename to second""")
        x.start("--copy-again", "second")
        x.run(x.last_step, "--wait", "300")


def a_new_owner_drops_nothing():
    for x in both_directions("create schema shop; create table shop.t as select 1 as a"):
        role, copied_by = f"owner_{x.move.name}", value(x.receiver, "select xmin from shop.t")
        x.sender.query(f"create role {role}; alter schema shop owner to {role}")
        if x.is_back:
            assert role in x.start(ok=False)[-1]["error"]
            x.receiver.query(f"create role {role}")
        x.start()
        x.run(x.last_step, "--wait", "300")
        assert value(x.receiver, "select xmin from shop.t") == copied_by


def an_earlier_level_follows_too():
    x = Move("create table archive as select 1 as a")
    x.run("start")
    x.here().query(f"alter database new_{x.name} set compatibility_level = '0.5'")
    x.there.query("drop table archive")
    x.run("start")
    assert cells(x.here(), "select from pg_class where relname = 'archive'") == []
    x.run("abort")


def an_interrupted_start_is_resumed():
    """The receiver's rows violate a new index, after the changed table has been dropped."""
    for x in both_directions("create table t (id int primary key); insert into t values (1); create table u (a int)"):
        x.receiver.query("create index mine on t (id); insert into u values (1), (1)")
        x.sender.query("alter table t add n int default 1; create unique index on u (a); insert into t values (2)")
        x.start(ok=False)
        x.receiver.query("truncate u")
        x.start()
        x.run(x.last_step, "--accept", "INDEX public.mine", "--wait", "300")
        assert value(x.receiver, "select 'mine'::regclass") == "mine"


def a_record_of_release_0_5_follows_later_changes():
    for x in both_directions("create table t (id int primary key); insert into t values (1)"):
        with contextlib.closing(x.move.here()) as here:
            here.query("set search_path = rustdb_migrate;"
                       "drop table baseline, own_objects, copied_back, delivered, spared")
        x.start()
        x.sender.query("alter table t add n int default 1; insert into t values (2)")
        x.start()
        x.run(x.last_step, "--wait", "300")


def an_offline_copy_follows_too():
    x = Move("create table t (a int); insert into t values (1)")
    x.run("start", "--offline")
    x.there.query("alter table t add check (a > 0)")
    x.run("start", "--offline")
    assert x.is_equal("table t")
    x.run("finish")


oracle.connect().query("alter system set wal_retrieve_retry_interval = '200ms'")
oracle.connect().query("select pg_reload_conf()")
with ours:
    tap.run(each_deployment_needs_only_start, several_deployments_are_followed_at_once,
            a_label_that_changes_its_meaning_alters_its_tables, status_names_the_change_and_the_retained_log,
            the_receivers_own_objects_stay, an_interrupted_start_is_resumed,
            a_record_of_release_0_5_follows_later_changes, an_offline_copy_follows_too,
            stored_results_follow_their_function, keys_and_indexes_of_partitions_can_be_renamed,
            a_new_owner_drops_nothing, an_earlier_level_follows_too)
