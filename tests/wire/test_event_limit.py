"""Who gives way at max_event_store_size, and that the limit holds.

    tests/wire/test_event_limit.py PROGRAM
"""
import sys

import tap
from answers import wait_until
from damage import OVERFLOW, TABLE, Directory
from streams import refusal

PROGRAM = sys.argv[1]
HISTORY = "with (history = '1 day')"
FILL = "insert into busy select repeat('x', 1000) from generate_series(1, 200)"  # a fifth of the limit
SLOT = "select pg_create_logical_replication_slot('{}', 'test_decoding')"


def limited():
    return Directory(PROGRAM, "--set", "max_event_store_size=1MB")


def settle(d):
    """Waits until all commits so far are stored, and the store is within its limit."""
    d.run(f"create table if not exists tick (i int) {HISTORY}", "alter table tick set (history = '1 ms')")
    before = d.value("insert into tick values (1)", "select last_lsn from rustdb_event_store")
    is_settled = (f"select h.kept_after >= '{before}' and bytes <= max_bytes "
                  "from rustdb_event_holders h, rustdb_event_store where name = 'tick'")
    wait_until(lambda: d.value(is_settled) == "t", "the store is within its limit")


def lost(d, database="postgres"):
    return [name for name, in d.run("select name from rustdb_event_holders where lost order by 1", database=database)]


def inserts(d, table):
    return int(d.value(f"select count(*) from rustdb_changes('{{{table}}}') where op = 'insert'"))


def a_forgotten_slot_is_lost_alone():
    with limited() as d:
        d.start().run(f"create table small (i int) {HISTORY}", SLOT.format("idle"), "insert into small values (1)",
                      "create database other template template0")
        d.run(f"create table near (i int) {HISTORY}; create table busy (t text)", "insert into near values (1)",
              SLOT.format("forgotten"), *[FILL] * 7, database="other")
        for _ in range(2):  # the first crash may come before the commits are stored
            d.kill()
            d.start()
            settle(d)
            assert (lost(d), lost(d, "other"), inserts(d, "small")) == ([], ["forgotten"], 1), d.log()
            assert d.run("select count(*) from rustdb_changes('{near}')", database="other") == [("2",)]
            assert d.value("select count(*) from pg_logical_slot_peek_changes('idle', null, null) "
                           "where data ~ 'small'") == "1"
        assert 'slot "forgotten" has lost its place' in d.log() and "cut short" not in d.log()


def a_large_history_is_cut_alone():
    with limited() as d:
        d.start().run(f"create table small (i int) {HISTORY}; create table busy (t text) {HISTORY}",
                      "insert into small values (1)", "create database other template template0")
        d.run("create table t (i int)", SLOT.format("idle"), "insert into t values (1)", database="other")
        d.run(*[FILL] * 4)
        d.stop()
        d.start().run(*[FILL] * 5)
        settle(d)
        assert (lost(d), lost(d, "other"), inserts(d, "small")) == (["busy"], [], 1)
        assert inserts(d, "busy") in (800, 1000)
        assert len(d.run("select pg_logical_slot_get_changes('idle', null, null)", database="other")) == 3
        assert d.log().count('history of table "public.busy" in database "postgres" is cut short') == 1
        d.run("alter table busy reset (history)")
        wait_until(lambda: int(d.value("select bytes from rustdb_event_store")) < 9000, "its events go")


def messages_of_a_plain_role_end_no_slot():
    with limited() as d:
        d.start().run("create user guest", SLOT.format("s"))
        guest = d.connect(user="guest")
        emit = "select pg_logical_emit_message({}, 'p', repeat('m', 50000))"
        assert "53400" in refusal(guest.query, emit.format("true") + " from generate_series(1, 30)")
        refused = 0
        for i in range(40):
            try:
                refused += "53400" in refusal(guest.query, emit.format(i % 2 == 0))
            except AssertionError:
                pass
            if i % 10 == 0:
                settle(d)
        settle(d)
        assert 0 < refused < 40 and lost(d) == []
        d.run(emit.format("true"), "select count(*) from pg_logical_slot_get_changes('s', null, null)")
        wait_until(lambda: int(d.value("select bytes from rustdb_event_store")) < 9000, "the messages go")
        settle(d)
        guest.query(emit.format("true"))


def the_limit_holds_past_damage(choose_page):
    with limited() as d:
        d.start().run(f"create table busy (t text) {HISTORY}")
        d.stop()
        before = {page.offset for page in d.pages()}
        d.start().run("set synchronous_commit = off", "insert into busy values ('only in' || ' the events')",
                      "truncate busy", *["insert into busy values ('filler')"] * 1000)
        d.stop()
        d.start().run("insert into busy values ('last')")
        d.stop()
        damaged = choose_page(list(d.pages()), before)
        d.break_pages(lambda page: page.offset == damaged.offset)
        d.start().run(*[FILL] * 12)
        settle(d)
        assert "the damaged ones are given up" in d.log() and inserts(d, "busy") in (800, 1000)
        d.run("drop table busy, tick")
        wait_until(lambda: d.value("select bytes from rustdb_event_store") == "0", "the store is empty")


def a_damaged_batch_is_given_up():
    the_limit_holds_past_damage(lambda pages, _: next(
        page for page in pages if page.kind == TABLE and page.content.count(b"only in the events") == 2))


def a_damaged_list_of_commits_is_given_up():
    """The batches are short, so only rows of rdb_commit have new long values."""
    the_limit_holds_past_damage(lambda pages, before: next(
        page for page in pages if page.kind == OVERFLOW and page.offset not in before))


tap.run(a_forgotten_slot_is_lost_alone, a_large_history_is_cut_alone, messages_of_a_plain_role_end_no_slot,
        a_damaged_batch_is_given_up, a_damaged_list_of_commits_is_given_up)
