"""`rustdb record` and `rustdb replay`, between databases of one RustDB.

    tests/wire/test_replay.py PROGRAM
"""
import concurrent.futures
import contextlib
import html.parser
import io
import os
import resource
import struct

import psycopg2

import certificates
import manual
import replays
import server
import tap
from answers import wait_until
from replays import SHOP, Recording, counts, new_file, record, replay, replay_text, run, shape

authority = certificates.Authority(replays.scratch.name, "ca")
CERTIFICATE, KEY = authority.sign("server", "localhost")
ours = server.Server(replays.PROGRAM, "--set", "ssl=on", "--set", f"ssl_cert_file={CERTIFICATE}",
                     "--set", f"ssl_key_file={KEY}")
HERE = f"host=127.0.0.1 port={ours.port} user=postgres password=own-secret dbname=postgres"


def copies(n, sql=SHOP):
    return [replays.new_database(HERE, sql) for _ in range(n)]


def error_of(call, *arguments):
    try:
        call(*arguments)
    except psycopg2.Error as error:
        return str(error)
    raise AssertionError(f"no error: {arguments}")


def planted_faults_are_found():
    a, b = copies(2, SHOP + "create table big as select generate_series(1, 20000)::text k;"
                            "create index by_hash on big (md5(repeat(k, 100))); analyze big")
    file = record(a, "select name from item where id = 7", "select twice(4)",
                  *(f"select k from big where md5(repeat(k, 100)) = '{i}'" for i in range(8)))
    assert counts(replay(file, a, b)["answers"]) == {"equal": 10}
    run(b, "drop index by_hash")
    # A pause of the machine during a call on `a` can hide the difference in one replay, but not in all.
    slow = wait_until(lambda: (found := shape(replay(file, a, b), "from big"))["slower"] and found, "a slower shape")
    assert slow["calls"] == 8, slow
    assert "by_hash" in slow["worst"]["from_plan"] and "Seq Scan" in slow["worst"]["to_plan"], slow
    wait_until(lambda: "slower: select k" in replay_text(file, a, b, "--fail-slower", "1.5", status=1),
               "the exit status for it", ignoring=(AssertionError,))
    run(b, "update item set name = 'changed' where id = 7", "drop function twice",
        "create index on big (md5(repeat(k, 100)))")
    missing, changed, _ = replay(file, a, b, status=1)["shapes"]
    assert "42883" in missing["difference"]["to"] and "name = 'changed'" in changed["difference"]["to"]
    assert "'" not in replay_text(file, a, b, "--no-values", "--json", status=1)
    assert replay(file, b, a, status=1)["answers"]["no_error"] == 1
    assert replay(file, a, b, "--clients", "2", status=1)["answers"]["new_error"] == 1


def harmless_differences_hide_no_real_ones():
    a, b = copies(2, SHOP + "create table heap (id int, kind int); create table word (w text);"
                            "insert into word values ('a'), ('B')")
    run(a, "insert into heap select i, i % 2 from generate_series(1, 9) i")
    run(b, "insert into heap select i, i % 2 from generate_series(9, 1, -1) i",
        'alter table word alter w type text collate "en-x-icu"',
        "update item set made = made + '1 s' where id = 1", "update item set code = gen_random_uuid() where id = 2",
        "update item set name = null where id = 3", "delete from item where id = 30")
    expected = {
        "select * from heap": "order",
        "select * from heap order by kind": "order",
        "select * from heap limit 2 offset 1": "order",
        "select h.id, h.kind as k from heap h order by h.kind limit 2": "order",
        "select id from heap order by kind": "undecided",
        "select array_agg(id) from heap": "undecided",
        "select now()": "time",
        "select oid, current_database() from pg_class where relname = 'heap'": "catalog",
        "select w from word order by w": "different",
        "select made from item where id = 1": "different",
        "select code from item where id = 2": "different",
        "select name from item where id = 3 limit 1": "different",
        "select now(), name from item where id = 3 and made < now()": "different",
        "select (select name from item where id = 3 limit 1)": "different",
        "select id from item where made < now()": "different",
        "select count(*) from item": "different",
    }
    file = record(a, *expected)
    for options in ([], ["--allow-writes"]):
        found = verdicts(replay(file, a, b, *options, status=1))
        assert found == expected, found.items() ^ expected.items()


def the_rest_of_a_statement_excuses_no_changed_value():
    a, b = copies(2, """
        create table t (id int, at timestamptz, f float4, span interval, blob oid, price numeric, pg_rank int);
        insert into t values (1, '2020-01-01 00:00:00.5', 1000000, '1 day', 5, 1.5, 1); create sequence s;
        create table pg_search_documents as select 1 as n; create table heap (id int)""")
    run(a, "insert into heap values (1), (2), (3)")
    run(b, "insert into heap values (3), (2), (1)", "update pg_search_documents set n = 2",
        "update t set at = at + '0.1 s', f = f + 1, span = '1 year', blob = 6, price = 2.5, pg_rank = 2")
    expected = {
        **{f"select now(), {column} from t": "different" for column in ("at", "f", "span", "blob", "price")},
        "select pg_rank + 1 from t": "different",
        "select sum(n) from pg_search_documents": "different",
        "select pg_size_pretty(price) from t": "different",
        "select case when price < 2 then 'infinity'::float8 else 0 end from t": "different",
        "select price from t order by id offset 0 rows fetch first 5 rows only": "different",
        "select price from t fetch next row only": "different",
        "select id from heap fetch first 2 rows only": "order",
        "select sum(id) from (table heap limit 1) h limit 1": "undecided",
        "select price, pg_backend_pid() from t": "undecided",
        "select now() - '2020-01-01' + span from t": "undecided",
        "select now() - '2020-01-01'": "time",
    }
    found = verdicts(replay(record(a, *expected), a, b, status=1))
    assert found == expected, found.items() ^ expected.items()
    file = record(a, "select nextval('s'), price from t")
    assert replay(file, a, b, "--allow-writes", status=1)["answers"]["different"] == 1


def verdicts(report):
    return {s["difference"]["statement"]: next(iter(counts(s["answers"]))) for s in report["shapes"] if s["difference"]}


def a_wrong_order_is_found_wherever_it_is_asked_for():
    a, b = copies(2, """create table w (id int, s text, kind int); insert into w values (1, 'a', 0), (2, 'B', 0);
                        create view listed as select json_agg(s order by s) as list from w""")
    run(b, "drop view listed", 'alter table w alter s type text collate "en-x-icu"',
        "create view listed as select json_agg(s order by s) as list from w")
    expected = {
        **{f"select {call} from w": "different" for call in (
            "json_agg(s order by s)", "array_agg(w.s order by s desc)", "string_agg(upper(s) || '!', ',' order by s)")},
        "select array(select s from w order by s)": "different",
        "select array(select s from w order by 1)": "different",
        "table listed": "different",
        "(select s from w order by s)": "different",
        "select w.*, 1 from w join (select) x on true order by w.s": "different",
        "select *, s || '' from w order by s || ''": "different",
        "select s as limit, id as order from w order by w.s": "different",
        "select s from w union select s from w order by 1": "different",
        "select * from (select s from w order by s) x": "different",
        "with x as (select s from w order by s) select * from x": "different",
        "select id from (select id, s from w order by s) x": "undecided",
        "select array_agg(id order by s) from w": "undecided",
        "select kind as s, id from w order by w.s": "undecided",
    }
    found = verdicts(replay(record(a, *expected), a, b, status=1))
    assert found == expected, found.items() ^ expected.items()


def names_are_not_taken_for_keywords():
    a, b = copies(2, "create table p (id int, update int, nextval int); insert into p values (1, 2, 3)")
    with Recording(a) as recording:
        run(recording.address, "select id as merge from p", "select p.update, nextval from p", "select 1 as into",
            'select U&"nextv\\0061l" from p')
        assert "syntax error" in error_of(run, recording.address, "selec 1")
    report = replay(recording.file, a, b)
    assert counts(report["answers"]) == {"equal": 4} and counts(report["left_out"]) == {"unparsed": 1}, report
    report = replay(recording.file, a, b, "--allow-writes")
    assert counts(report["answers"]) == {"equal": 4, "same_error": 1} and report["unparsed"] == 1, report


def serial_numbers_are_replaced_only_beside_ids():
    live, a, b = copies(3, "create table t (id serial, n int); create table u (t_id int, n int)")
    run(b, "select setval('t_id_seq', 50)")
    file = record(live, "insert into t (n) values (0) returning id", "insert into u (n, t_id) select 1, 1",
                  "insert into u (t_id, n) values (1, 1)", "update u set n = 1 + n where 1 = t_id",
                  "update u set n = n + 1 where (n, t_id) in ((2, 1), (7, 7))")
    replay(file, a, b, "--allow-writes")
    assert run(a, "table u") == [(1, 3)] * 2 and run(b, "table u") == [(51, 3)] * 2


def the_summary_tells_what_a_replay_is_worth():
    live, a, b = copies(3, "create table t (a int, b int)")
    file = record(live, "insert into t (a, b) values (1, 2)", "insert into t (b, a) values (3, 4)", "table t")
    report = replay(file, a, b, "--allow-writes", "--fail-errors")
    assert shape(report, "insert")["calls"] == 2 and not report["mostly_fails"] and report["ratio"] > 0, report
    assert (report["to"]["product"], report["to"]["address"]) == ("RustDB", f"127.0.0.1:{ours.port}/{b.split('=')[-1]}")
    for copy in a, b:
        run(copy, "drop table t")
    replay(record(live, "begin", "set work_mem = '8MB'", "table t", "commit"), a, b, status=1)  # It compares nothing.
    file = record(live, "select 1", "table t", "table t")
    text = replay_text(file, a, b, "--allow-writes")
    assert "most requests fail on both" in text and "In all, --to takes" in text, text
    assert "RustDB as PostgreSQL 15" in text, text
    assert replay(file, a, b, "--allow-writes", "--fail-errors", status=1)["mostly_fails"]


def one_short_call_is_no_evidence_of_a_slower_shape():
    a, b = copies(2, "create view v as select 1 as n")
    run(b, "create or replace view v as select sign(count(md5(i::text)))::int as n from generate_series(1, 10000) i")
    found = shape(replay(record(a, "table v"), a, b), "table v")
    assert found["slower"] == (found["to_ms"] - found["from_ms"] >= 100 and found["ratio"] > 2), found


def strings_that_mention_a_password_are_kept_or_counted():
    live, a, b = copies(3, "create table article (body text)")
    prose = "Only owners can create user accounts or reset a password."
    file = record(live, f"insert into article values ('{prose}')",
                  "insert into article values ('Create user accounts with a password.')")
    assert replay(file, a, b, "--allow-writes")["emptied"] == 1
    assert run(b, "table article") == [(prose,), ("",)]
    assert "could have been passwords: 1" in replay_text(file, a, b, "--allow-writes")


def reordered_rows_are_paired_by_their_uuids():
    a, b = copies(2, "create table queue (id uuid, name text, made timestamptz)")
    fill = "insert into queue select md5(i::text)::uuid, 'default', to_timestamp(i) from generate_series({}) i"
    run(a, fill.format("1, 4"))
    run(b, fill.format("4, 1, -1"))
    file = record(a, "select *, now() from queue", "select id, now() from queue")
    for options in ([], ["--allow-writes"]):
        assert counts(replay(file, a, b, *options)["answers"]) == {"order": 2}
    run(b, "update queue set made = to_timestamp(5 - extract(epoch from made))")
    assert counts(replay(file, a, b, status=1)["answers"]) == {"order": 1, "different": 1}


def exchange_all(c, *messages):
    for message in (*messages, (b"S", b"")):
        c._send(*message)
    while (reply := c._receive())[0] != b"Z":
        assert reply[0] != b"E", reply


def read_only_sessions_keep_their_settings_and_free_their_statements():
    (a,) = copies(1, "create schema s; create table s.hidden (); create table shown ()")
    execute = b"E", bytes(5)
    with Recording(a) as recording:
        c = server.Connection(port=recording.port, database=a.split("=")[-1])
        for sql in ("begin; set local search_path = s; table hidden; commit", "table shown",
                    "set search_path = s; select 1", "table hidden", "discard all", "table shown"):
            c.query(sql)
        for name in b"a", b"b", b"c":
            exchange_all(c, (b"P", name + b"\0select 1" + bytes(3)), (b"B", b"\0" + name + bytes(7)), execute)
        c.query("deallocate a")
        exchange_all(c, (b"C", b"Sb\0"), (b"P", b"\0delete from shown" + bytes(3)), (b"B", bytes(8)), execute)
        c.query("select 1 / (count(*) = 1)::int from pg_prepared_statements")
        c.query("deallocate all")
        c.query("select 1 / (count(*) = 0)::int from pg_prepared_statements")
        c.close()
    assert (answers := counts(replay(recording.file, a, a)["answers"])) == {"equal": 11}, answers


def one_error_brings_no_others():
    a, b = copies(2)
    run(b, "drop function twice")
    with Recording(a) as recording:
        c = server.Connection(port=recording.port, database=a.split("=")[-1])
        c.query("begin; select twice(1)")
        exchange_all(c, (b"P", b"used\0table part" + bytes(3)), (b"P", b"unused\0select" + bytes(3)))
        for sql in "savepoint s", "rollback to s", "commit", "deallocate unused":
            c.query(sql)
        exchange_all(c, (b"B", b"\0used" + bytes(7)), (b"E", bytes(5)))
        c.close()
    report = replay(recording.file, a, b, "--allow-writes", status=1)
    assert report["answers"]["new_error"] == shape(report, "table part")["answers"]["equal"] == 1, report["answers"]


def types_of_users_have_other_oids_on_each_server():
    a, b = copies(2, "create type mood as enum ('ok'); create table t as select 'ok'::mood as m, 1 as n")
    ((oid,),) = run(a, "select 'mood'::regtype::oid")
    run(b, "update t set n = 2")
    with Recording(a) as recording:
        c = server.Connection(port=recording.port, database=a.split("=")[-1])
        for item in b"array[m]", b"n":
            parse = b"\0select %s from t where m = $1 and n > $2\0" % item + struct.pack(">HII", 2, oid, 21)
            bind = struct.pack(">2xHHHI2sIhHH", 1, 1, 2, 2, b"ok", 2, -300, 1, 1)
            exchange_all(c, (b"P", parse), (b"B", bind), (b"E", bytes(5)))
        c.close()
    report = replay(recording.file, a, b, status=1)
    assert counts(report["answers"]) == {"generated": 1, "different": 1}, report["answers"]
    assert shape(report, "select n")["difference"]["parameters"] == "$1 = 'ok', $2 = '-300'"


def each_server_gets_back_the_values_that_it_made():
    live, a, b = copies(3)
    with Recording(live) as recording:
        replays.shop_application(recording.address)
    run(b, "select setval('item_id_seq', 500)")
    answers = counts(replay(recording.file, a, b, "--allow-writes")["answers"])
    assert set(answers) == {"equal", "generated", "time", "catalog"}, answers
    assert run(a, "table part order by 1") == [(31, 32), (32, 32), (33, 32)]
    assert run(b, "table part order by 1") == [(501, 32), (502, 32), (503, 32)]
    assert "one database" in replay_text(recording.file, a, a, "--allow-writes", status=2)


def what_is_computed_from_random_values_is_undecided():
    live, a, b = copies(3)
    file = record(live, "insert into item default values", "select left(code::text, 13) from item where id = 31",
                  "select upper(name) from item where id = 1")
    run(b, "update item set name = 'changed' where id = 1")
    report = replay(file, a, b, "--allow-writes", status=1)
    assert shape(report, "left")["answers"]["undecided"] == shape(report, "upper")["answers"]["different"] == 1


def by_default_nothing_is_changed():
    live, a = copies(2, SHOP + "create view locker as select pg_try_advisory_lock(1); create schema s;"
                               "create table s.hidden ()")
    file = record(live, "delete from item where id = 1", "select 1; commit; delete from item where id = 2",
                  "with d as (delete from item returning 1) table d", "select nextval('item_id_seq')", "table locker",
                  "set default_transaction_read_only = off", "select 1 into copied", "select from item for share",
                  "begin", "set local search_path = s", "table hidden", "commit", "set search_path = s", "table hidden")
    report = replay(file, a, a, "--rate", "20")
    assert counts(report["left_out"]) == {"write": 5, "volatile": 2, "transaction": 5}, report["left_out"]
    assert counts(report["answers"]) == {"equal": 4} and report["to"]["elapsed_ms"] >= 150
    assert run(a, "select count(*), nextval('item_id_seq') from item") == [(30, 31)]
    with contextlib.closing(psycopg2.connect(a)) as holder:
        holder.cursor().execute("lock part")
        assert "57014" in replay_text(record(live, "table part"), live, a, "--timeout", "1", status=1)


def copy_large_objects_and_cancels_pass():
    live, a, b = copies(3, "create table t (n int, long text)")
    with Recording(live) as recording, contextlib.closing(psycopg2.connect(recording.address)) as connection:
        c, data, out = connection.cursor(), f"1\t{'x' * 400000}\n" * 6, io.StringIO()
        c.copy_from(io.StringIO(data), "t")
        c.copy_to(out, "t")
        assert out.getvalue() == data
        connection.lobject(mode="w").write("large")
        connection.commit()
        assert "invalid input" in error_of(c.copy_from, io.StringIO("x\ty\n" + data), "t")
        connection.rollback()
        c.execute("delete from t")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            sleeper = pool.submit(error_of, c.execute, "select pg_sleep(100)")
            wait_until(lambda: run(live, "select 1 from pg_stat_activity where query like 'select pg_sl%'"), "it runs")
            connection.cancel()
            assert "canceling" in sleeper.result()
        connection.commit()
    assert replay(recording.file, a, b)["left_out"]["write"] > 3
    report = replay(recording.file, a, b, "--allow-writes")
    assert report["left_out"]["cancelled"] == 1 and report["answers"]["same_error"] == 1, report["answers"]
    assert report["answers"]["undecided"] == 0, report["answers"]
    assert run(b, "select count(*), (select lo_get(oid) = 'large' from pg_largeobject_metadata) from t") == [(6, True)]


def extended_messages_keep_their_meaning():
    live, a, b = copies(3)
    bind, execute, sync = (b"B", bytes(8)), (b"E", bytes(5)), (b"S", b"")

    def parse(sql):
        return b"P", b"\0" + sql + bytes(3)

    def exchange(*messages, until=b"Z"):
        c.sock.sendall(b"".join(kind + (len(body) + 4).to_bytes(4, "big") + body for kind, body in messages))
        replies = {}
        while until not in replies:
            replies.update([c._receive()])
        assert b"E" not in replies, replies
        return replies

    with Recording(live) as recording:
        c = server.Connection(port=recording.port, database=live.split("=")[-1], password="own-secret")
        exchange(parse(b"copy part from stdin"), bind, execute, sync, until=b"G")
        exchange((b"d", b"1\t2\n"), (b"c", b""), sync)
        exchange(bind, execute, until=b"G")  # The server asks for the data before the Sync arrives.
        exchange(sync, (b"d", b"2\t3\n"), sync, (b"c", b""), sync)
        exchange((b"Q", b"copy part from stdin\0"), (b"H", b""), until=b"G")
        exchange((b"d", b"3\t4\n"), (b"c", b""))
        exchange(parse(b"insert into item default values returning code, made"), (b"D", b"S\0"), sync)
        row = exchange((b"B", bytes(6) + b"\0\1\0\1"), execute, sync)[b"D"]
        exchange(parse(b"update item set kind = 9 where code = $1 and made = $2"),
                 (b"B", b"\0\0\0\1\0\1" + row + bytes(2)), execute, sync)
        exchange(parse(b"table part"), sync)
        for _ in range(2):
            exchange(bind, execute, sync)
        c.close()
    assert counts(replay(recording.file, a, b)["answers"]) == {"equal": 2}
    assert counts(replay(recording.file, a, b, "--allow-writes")["answers"]) == {"equal": 6, "generated": 1}
    assert run(b, "select count(*) from item, part where kind = 9") == [(3,)]


def a_session_that_waits_for_a_lock_holds_up_no_other():
    a, b = copies(2)
    log = new_file()
    lines = [(1, "begin"), (1, "update item set kind = 5"), (2, "update item set kind = kind * 2"),
             (2, "select max(kind) from item"), (1, "commit")]
    log.write_text("".join(f',,d,,,{session},,,,,,LOG,00000,"statement: {sql}",,,,,\n' for session, sql in lines))
    assert counts(replay(log, a, b, "--allow-writes")["answers"]) == {"equal": 5}
    assert run(b, "select min(kind) from item") == [(10,)]
    assert replay(log, a, b, "--allow-writes", "--clients", "1")["to"]["errors"] == 0


def cut_and_damaged_files():
    whole, file = record(HERE, "select 1", "select 22", "select 333").read_bytes(), new_file()
    at = whole.index(b"select 333")
    for size in (at, at - 10, at - 29):
        file.write_bytes(whole[:size])
        report = replay(file, HERE, HERE)
        assert report["cut_off"] and report["requests"] == 2
    for place in (at, at - 20):
        file.write_bytes(whole[:place] + b"\x7f" + whole[place + 1:])
        report = replay(file, HERE, HERE, status=2)
        assert "damaged" in report["error"] and report["requests"] == 2
    for data, message in ((whole[:12] + struct.pack("<I", 9) + whole[16:], "format 9"), (b"", "no statements"),
                          (b"select 1;\n", "no statements"), (bytes(range(256)), "no statements")):
        file.write_bytes(data)
        assert message in replay_text(file, HERE, HERE, status=2)


def a_full_or_stalled_disk_stops_only_the_recording():
    def limit():
        resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000))

    with Recording(HERE, status=1, preexec_fn=limit) as recording:
        run(recording.address, *["select 1"] * 40)
        assert "stopped recording" in recording.process.stderr.readline()
        assert run(recording.address, "select 2") == [(2,)]
    report = replay(recording.file, HERE, HERE)
    assert report["cut_off"] and 10 < report["requests"] < 40
    os.mkfifo(pipe := new_file())
    with open(pipe, "r+b", buffering=0) as unread, Recording(HERE, file=pipe, status=1) as recording:
        assert run(recording.address, *[f"select length('{'x' * 100000}')"] * 5) == [(100000,)]
        unread.close()


def text_stays_text_in_the_page():
    class Page(html.parser.HTMLParser):
        tags, text = set(), ""

        def handle_starttag(self, tag, _):
            self.tags.add(tag)

        def handle_data(self, data):
            self.text += data

    markup, path, page = "</title></pre><script>&lt;", new_file(), Page()
    file = record(HERE, f"""select '<img>\x1b' || now() as "{markup}" """)
    replay_text(file, HERE, HERE, "--html", path)
    page.feed(path.read_text())
    assert "circle" in page.tags and not page.tags & {"script", "img"}
    assert markup in page.text and "<img>\\x1b" in page.text and path.stat().st_mode & 0o777 == 0o600


def the_manuals_examples_run():
    a, b = copies(2, "create table orders (id int, total numeric); insert into orders values (1, 20)")
    run(b, "update orders set total = 21")
    variables = {"SOURCE": a, "TARGET": b, "PORT": str(server.free_port()), "PGDATABASE": a.split("=")[-1]}
    manual.run("REPLAY.md", ours, variables)
    # On a busy machine any call may count as slower, and the report then says more.
    run(b, "alter table orders rename to stored",
        "create view orders as select * from stored "
        "where (select max(md5(i::text)) from generate_series(1, 100000) i) > ''")
    manual.run("REPLAY.md", ours, variables)


def the_manual_tries_a_migration():
    with server.Server(replays.PROGRAM) as live:
        live.connect().query("create table orders (id int, total numeric); insert into orders values (1, 19.99)")
        ports = {name: str(server.free_port()) for name in ("PROXY", "OLD", "NEW")}
        manual.run("TRYING_MIGRATIONS.md", live, ports)


def statements_still_run_without_their_quoted_passwords():
    a, b = copies(2, "create table form (id int, body jsonb, note text)")
    file = record(a, r"""insert into form values (1, '{"en": "<field password=\"a secret\"/>"}', 'kept-1')""",
                  r"""insert into form values (2, E'{"en": "<field pwd=\\"b secret\\" x=\\"1\\"/>"}', 'kept-2')""",
                  r"insert into form values (3, null, 'password = ''c\'' secret'' host=kept-3')",
                  r"insert into form (note, id) values ('kept-4 password=''d secret''', 4)",
                  r"""insert into form values (5, null, $$pwd="e"" secret";kept-5$$)""",
                  r"""insert into form values (6, '{"en": "<field pwd=\"\"/>"}', 'kept-6')""")
    assert b"secret" not in file.read_bytes()
    run(a, "delete from form")
    assert counts(replay(file, a, b, "--allow-writes")["answers"]) == {"equal": 6}
    assert run(b, "select body ->> 'en', note from form order by id") == [
        ('<field password="***"/>', "kept-1"), ('<field pwd="***" x="1"/>', "kept-2"),
        (None, "password = '***' host=kept-3"), (None, "kept-4 password='***'"), (None, 'pwd="***";kept-5'),
        ('<field pwd=""/>', "kept-6")]
    # Where the value's end is in doubt, the rest of the statement is dropped.
    file = record(a, "select 'password=' || 'f secret'", "select 'password=''g' || ' secret'''",
                  "select 'password='\n' secret'", """select 'password="h"i secret'""",
                  """select 'password="j"!secret'""", "select format('password=''%s'' host=k', 'secret')",
                  "select 'select ''password='' || ''#secret'''")
    assert b"secret" not in file.read_bytes()


def logins_pass_and_no_password_is_recorded():
    file = record(HERE, "alter role postgres password 'own-secret'", "create role r encrypted password E'a\\'secret'",
                  "do $$ begin alter role r password 'b-secret' login; end $$",
                  "do $$ begin execute format('alter role r password %L', 'c-secret'); end $$",
                  "alter /* d */ role r password /* d-secret */ $x$e-secret$x$", "set app.db_password = 'f-secret'",
                  "select 'host=h password=g-secret', 'postgres://u:h-secret@h/d'",
                  "select $$host=h password=i-secret$$, E'it\\'s', $c$pwd = j-secret$c$, 'pass'\n'word=k-secret'",
                  "do $$ begin perform $c$host=h password=l-secret$c$; end $$",
                  "create foreign data wrapper w; create server s foreign data wrapper w",
                  "create user mapping for r server s options (password 'm-secret', sslpassword 'n-secret')",
                  "alter user mapping for r server s options (set \"password\" 'o-secret')",
                  "drop foreign data wrapper w cascade",
                  "select 'kept' as password, 'create user'")
    data = file.read_bytes()
    assert b"secret" not in data and b"'kept' as password" in data and file.stat().st_mode & 0o777 == 0o600, data
    encrypted = "select ssl from pg_stat_ssl where pid = pg_backend_pid()"
    with Recording(f"{HERE} sslmode=require") as plain:
        assert run(plain.address, encrypted) == [(True,)]
        assert "authentication failed" in error_of(run, f"{plain.address} password=wrong")
        assert "channel binding" in error_of(run, f"{plain.address} channel_binding=require")
    with Recording(HERE, "--tls-cert", CERTIFICATE, "--tls-key", KEY) as same:
        assert run(f"{same.address} sslmode=require channel_binding=require", encrypted) == [(True,)]
    certificate, key = authority.sign("proxy", "localhost")
    with Recording(HERE, "--tls-cert", certificate, "--tls-key", key) as other:
        assert "cannot pass the proxy" in error_of(run, f"{other.address} sslmode=require")
        assert run(f"{other.address} sslmode=require channel_binding=disable", encrypted) == [(True,)]
    assert replay(other.file, HERE, HERE)["requests"] == 1


with ours:
    tap.run(
        planted_faults_are_found,
        harmless_differences_hide_no_real_ones,
        the_rest_of_a_statement_excuses_no_changed_value,
        a_wrong_order_is_found_wherever_it_is_asked_for,
        names_are_not_taken_for_keywords,
        serial_numbers_are_replaced_only_beside_ids,
        the_summary_tells_what_a_replay_is_worth,
        one_short_call_is_no_evidence_of_a_slower_shape,
        strings_that_mention_a_password_are_kept_or_counted,
        reordered_rows_are_paired_by_their_uuids,
        read_only_sessions_keep_their_settings_and_free_their_statements,
        one_error_brings_no_others,
        types_of_users_have_other_oids_on_each_server,
        each_server_gets_back_the_values_that_it_made,
        what_is_computed_from_random_values_is_undecided,
        by_default_nothing_is_changed,
        copy_large_objects_and_cancels_pass,
        extended_messages_keep_their_meaning,
        a_session_that_waits_for_a_lock_holds_up_no_other,
        cut_and_damaged_files,
        a_full_or_stalled_disk_stops_only_the_recording,
        text_stays_text_in_the_page,
        the_manuals_examples_run,
        the_manual_tries_a_migration,
        statements_still_run_without_their_quoted_passwords,
        logins_pass_and_no_password_is_recorded,  # last, since it gives the administrator a password
    )
