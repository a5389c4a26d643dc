#!/usr/bin/python3
"""After any change of a session's setting, a cached text runs with the same plan and result as a new text.

    tests/wire/test_plan_key.py PROGRAM

It fails for a setting that plans depend on, but that lacks the mark AFFECTS_PLANS in settings.def.
"""
import itertools
import re
import sys

import server
import tap
from answers import cells, value, wait_until
from pgwire import PgError

SCHEMA = """
create extension pg_trgm; create extension pg_stat_statements;
create table item (id int primary key, kind int, owner name, name text);
insert into item select i, i % 40, case when i % 2 = 0 then 'reader' end, 'item ' || i from generate_series(1, 3000) i;
create index on item (kind);
create table kind (id int primary key, label text);
insert into kind select i, 'kind ' || i from generate_series(0, 39) i;
create schema other;
create table other.kind as select id, 'other' label from kind;
create role reader superuser;
create text search configuration other.plain (copy = simple);
create function costly(i int) returns int language plpgsql stable cost 10000 as 'begin return i; end';
analyze"""

# {} is the name of the first column. Another name makes a text that no cache knows.
TEXTS = [
    "select name {} from item where id = 7",
    "select count(*) {} from item where kind < 2 or id < 30",
    "select kind {} from item where kind = 3 limit 1",
    "select id {} from item where ctid = '(0,1)'",
    "select id {}, kind from item order by kind, name limit 3",
    "select min(label) {}, count(*) from item join kind on kind.id = kind group by kind.id order by 1 limit 2",
    "select label {} from item join kind on kind.id = kind where item.id = 5",
    "select count(*) {} from item a join item b using (id)",
    "select distinct length(name) {} from item order by 1",
    "select sum(c) {} from item join (select id, costly(id) c from kind order by id limit 5) k on k.id = kind",
    "select '01/02/03'::date - date '2000-01-01' {}, extract(epoch from '2020-06-01 12:00'::timestamptz)",
    "select extract(epoch from '-1 2:00'::interval) {}",
    "select 'a<b/>'::xml {}",
    "select '$1.50'::money::numeric {}",
    "select 0.1234567890123456789::float8::text {}, '\\x01ff'::bytea::text, concat(date '2020-01-02', 5::money)",
    "select xmlelement(name a, '\\x01ff'::bytea) {}, (interval '1 day 1 hour')::text",
    "select to_tsvector('the items') {}, 'item' % 'items'::text, 'item' <% 'an items list'::text",
    "select current_user {}, current_schema, 'kind'::regclass::oid, version()",
    "select count(*) {} from pg_catalog.pg_stat_io",
    "select 'a\\\\b' {}, null = null, '{{null}}'::text[]",
]
STRINGS = {
    "application_name": ["other"], "client_encoding": ["LATIN1"], "DateStyle": ["ISO, DMY", "German", "SQL, YMD"],
    "default_text_search_config": ["simple", "other.plain"], "lc_monetary": ["en_US.UTF-8"], "role": ["reader"],
    "session_authorization": ["reader"], "search_path": ["other, public"], "TimeZone": ["Asia/Tokyo"],
    "restrict_nonsystem_relation_kind": ["view"], "requested_search_path": ["other"],
    "createrole_self_grant": ["set"], "default_tablespace": ["pg_default"], "temp_tablespaces": ["pg_default"],
    "as_of": [], "cluster_key": [],  # test_as_of and the tests of shards run cached texts under these
}
# These would end or refuse the statements, or hide the plans that the test reads.
LEFT_ALONE = re.compile(r".*_timeout|auto_explain\..*|client_min_messages|transaction_.*|.*_memory_limit|"
                        r"seed|statement_firewall")
SHOW_PLANS = "set auto_explain.log_min_duration = 0; set auto_explain.log_level = notice"
column_names = (f"c{i}" for i in itertools.count())


class Session:
    def __init__(self):
        self.plans = []
        self.c = node.connect(on_notice=lambda fields: self.plans.append(fields["M"]))
        self.c.query(SHOW_PLANS)

    def outcome(self, text):
        """The rows or the SQLSTATE, and the plan that ran, without the lines on the duration and the text."""
        self.plans.clear()
        try:
            result = self.c.query(text)[-1].rows
        except PgError as e:
            return e.sqlstate
        return result, [line for plan in self.plans for line in plan.splitlines()[2:]]

    def run_cached_texts(self):
        return [self.outcome(text.format("kept")) for text in TEXTS]

    def run_new_texts(self):
        """Runs each text twice, because the second run has the plan that is cached, with parameters for literals."""
        self.c.query("begin; set local random_page_cost = 1234; rollback")  # the session reads all settings anew
        self.c.query("discard plans")
        name = next(column_names)
        return [[self.outcome(text.format(name)) for _ in range(2)][-1] for text in TEXTS]


def other_values(name, kind, now, low, high, words):
    if kind == "string":
        return STRINGS[name]
    if kind == "bool":
        return ["off" if now == "on" else "on"]
    if kind == "enum":
        return [word for word in words.split("|") if word != now]
    return [str(min(max(float(bound), -1e6), 1e6)).removesuffix(".0") for bound in (low, high)]


def changes():
    """Each setting that a session can change and that has an effect, with some other values."""
    settings = cells(admin, """select name, vartype, setting, min_val, max_val, array_to_string(enumvals, '|')
                               from pg_settings where context in ('user', 'superuser') and short_desc !~ 'no effect'""")
    return [(row[0], other) for row in settings if not LEFT_ALONE.fullmatch(row[0]) for other in other_values(*row)]


def differences(a, b):
    return [(text, x, y) for text, x, y in zip(TEXTS, a, b) if x != y]


def a_cached_text_follows_every_setting():
    s = Session()
    usual = s.run_new_texts()
    mattered = set()
    for name, other in changes():
        s.run_cached_texts()
        assert not differences(s.run_cached_texts(), usual), name
        try:
            s.c.query(f"set {name} = '{other}'" if name != "search_path" else f"set {name} = {other}")
        except PgError as e:
            assert e.sqlstate in ("22023", "0A000"), (name, other, e.fields)
            continue
        for _ in range(2):  # A user's text search configuration enters the hash only with the first statement.
            s.run_cached_texts()
        cached, new = s.run_cached_texts(), s.run_new_texts()
        assert not differences(cached, new), (name, other, differences(cached, new))
        if new != usual:
            mattered.add(name)
        s.c.query(f"reset {name}")
    expected = {"DateStyle", "IntervalStyle", "TimeZone", "bytea_output", "cpu_tuple_cost",
                "default_text_search_config", "enable_hashjoin", "enable_indexscan", "enable_tidscan",
                "extra_float_digits", "postgres_version", "role", "search_path", "xmlbinary", "xmloption"}
    assert mattered >= expected, expected - mattered


def a_text_of_the_server_wide_cache_follows_every_kind_of_setting():
    for change in ("TimeZone = 'Asia/Tokyo'", "DateStyle = 'ISO, DMY'", "enable_indexscan = off", "cpu_tuple_cost = 99",
                   "search_path = other, public", "role = reader", "postgres_version = 18",
                   "default_text_search_config = 'other.plain'"):
        giver = Session()
        giver.run_cached_texts()
        giver.run_cached_texts()
        pid = value(giver.c, "select pg_backend_pid()")
        giver.c.close()
        wait_until(lambda pid=pid: value(admin, f"select count(*) from pg_stat_activity where pid = {pid}") == "0")
        taker = Session()
        taker.c.query(f"set {change}")
        for _ in range(2):  # A text that the taker cannot use has its first plan made for its values.
            taker.run_cached_texts()
        different = differences(taker.run_cached_texts(), taker.run_new_texts())
        assert not different, (change, different)
        taker.c.close()


def an_sql_function_reads_its_literals_under_the_settings_of_each_query():
    c = node.connect()
    c.query("create function opening() returns date language sql security definer as $$ select '01/02/2020'::date $$")
    for order, expected in ("MDY", "2020-01-02"), ("DMY", "2020-02-01"), ("MDY", "2020-01-02"):
        c.query(f"set DateStyle = 'ISO, {order}'")
        assert [value(c, "select opening()") for _ in range(3)] == [expected] * 3
    c.query("""set TimeZone = 'UTC';
        create function is_new(timestamptz) returns bool stable language sql as
          $$ select $1 >= '2020-01-01' from kind limit 1 $$;
        create function is_new_in_tokyo(timestamptz) returns bool stable language sql set TimeZone = 'Asia/Tokyo' as
          $$ select is_new($1) from kind limit 1 $$""")
    moments = "select timestamptz '2019-12-31 20:00+00' + id * interval '1 s' t from item offset 0"
    counts = "count(*) filter (where is_new(t)), count(*) filter (where is_new_in_tokyo(t))"
    assert [tuple(row) for row in cells(c, f"select {counts} from ({moments}) m")] == [("0", "3000")]


def settings_that_have_ended_keep_the_cached_plans():
    c = node.connect()
    c.query("set pg_stat_statements.track_planning = on")

    def plans_after(*settings):
        admin.query("select pg_stat_statements_reset()")
        for setting in settings:
            c.query(f"begin; set local {setting}; commit")
            c.query("select label as counted from kind where id = 1")
        return int(value(admin, "select sum(plans) from pg_stat_statements where query ~ '^select label as c'"))

    plans_after("lock_timeout = 9000", "lock_timeout = 9000")
    # One plan is allowed, since a session that is idle for two seconds empties its cache.
    harmless = ["application_name = 'x'", "app.tenant = 5", "lock_timeout = 9000", "TimeZone = 'UTC'"]
    assert plans_after(*harmless * 3) <= 1
    assert plans_after(*["enable_sort = off"] * 6) <= 1
    c.query("set enable_sort = off")
    assert plans_after(*harmless) >= 2


with server.Server(sys.argv[1]) as node:
    admin = node.connect()
    admin.query(SCHEMA)
    tap.run(a_cached_text_follows_every_setting, a_text_of_the_server_wide_cache_follows_every_kind_of_setting,
            an_sql_function_reads_its_literals_under_the_settings_of_each_query,
            settings_that_have_ended_keep_the_cached_plans)
