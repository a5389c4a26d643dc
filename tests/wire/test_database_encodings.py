"""Databases in SQL_ASCII, LATIN1, LATIN9 and WIN1252, beside PostgreSQL.

    tests/wire/test_database_encodings.py PROGRAM

RDB_ROUNDS sizes the random comparison, and RDB_SEED changes its strings.
"""
import os
import pathlib
import random
import struct
import subprocess

import oracle
import server
import tap
import web
from answers import cells, fails, raw_value, value, wait_until
from moves import PROGRAM, Move, findings, ours

ENCODINGS = ("SQL_ASCII", "LATIN1", "LATIN9", "WIN1252")
ROUNDS, SEED = int(os.environ.get("RDB_ROUNDS", "2")), int(os.environ.get("RDB_SEED", "1"))
ALL_BYTES = bytes(range(1, 256))
LETTERS = b"abzAZ \x80\x81\x8a\x9f\xa4\xa6\xa9\xb5\xbc\xc3\xc9\xdf\xe9\xff"
EXPRESSIONS = """
    @a; length(@a); octet_length(@a); bit_length(@a); octet_length(@a::char(9)); @a::varchar(3); md5(@a); ascii(@a);
    @a::bytea; sha256(@a::bytea); decode(@a, 'escape'); encode(@a::bytea, 'escape'); hashtext(@a); @a::"char";
    hashtextextended(@a, 7); hashbpchar(@a::char(9)); hashname(@a::name); hash_array(array[@a, @b]); upper(@a);
    lower(@a); initcap(@a); reverse(@a); substr(@a, 2, 3); strpos(@a, right(@a, 1)); lpad(@a, 12, @b); to_ascii(@a);
    to_ascii(@a, 'LATIN1'); translate(@a, @b, 'xy'); @a < @b; @a collate "C" >= @b; @a::name < @b::name;
    @a::char(9) > @b::char(9); greatest(@a, @b); array[@a] < array[@b]; (@a, 1) < (@b, 2); @a like '_%' || right(@a, 1);
    @a ilike @b; @a ~ '^[[:alpha:]]'; regexp_replace(@a, '..', @b); convert_to(@a, 'UTF8'); convert_to(@a, 'SQL_ASCII');
    convert_from(@a::bytea, 'SQL_ASCII'); convert_from(@a::bytea, 'UTF8'); convert_from(convert_to(@a, 'UTF8'), 'UTF8');
    textsend(@a); chr(ascii(@a)); quote_literal(@a); to_jsonb(@a); to_json(array[@a]); to_json(@a) #>> '{}'; row(@a, 1);
    to_tsvector('simple', @a); digest(@a, 'sha1');
    hmac(@a, @b, 'md5'); crypt(@a, '$1$salt'); uuid_generate_v5(uuid_ns_url(), @a);
    pgp_sym_decrypt(pgp_sym_encrypt(@a, @b, 's2k-mode=1'), @b);
    pgp_sym_decrypt_bytea(pgp_sym_encrypt(@a, 'k', 's2k-mode=1, unicode-mode=1'), 'k');
    pgp_sym_decrypt(pgp_sym_encrypt(@a, 'k', 's2k-mode=1, unicode-mode=1'), 'k');
    pgp_sym_decrypt_bytea(pgp_sym_encrypt(@a, 'k', 's2k-mode=1'), 'k')"""
STATEMENTS = r"""
    show server_encoding; select getdatabaseencoding(), pg_client_encoding();
    select E'caf\351', E'\xe9\x80x', length(E'\303\251'), E'\\351', E'\'\344'; select E'\351' + ; select E'\u00e9';
    select E'\u20ac'; select E'\u0153\x41'; select E'\U0001F600'; select E'\ud83d\ude00'; select U&'\00e9';
    select U&'\0416'; select U&'!0416' uescape '!'; select U&'\0416' uescape '!'; select E'\u0041\0'; select chr(256);
    select chr(128), chr(164), chr(255); select chr(129); select unistr('\00e9'); select unistr('\20ac');
    select '"\u0041"'::jsonb; select '"\u0416"'::json; select normalize('a');
    select '$."\u00e9"'::jsonpath; select convert_from('\xe282ac', 'UTF8'); select convert_from('\x00', 'SQL_ASCII');
    select 1 as "é"; select '€'; select 'é'::bytea, octet_length('é'); select 'Ж'; select é"""


def pair(encoding, client):
    """Sessions of RustDB and of PostgreSQL in the database of this encoding."""
    name = encoding.lower()
    there = oracle.connect(name, client_encoding=client, jit="off")  # It would compile each plan that is forced.
    return ours.connect(database=name, client_encoding=client), there


def exchange(c, *messages):
    """The messages of the answer that both servers must send alike. An error gives only its code."""
    for kind, body in messages:
        c._send(kind, body)
    answer = []
    while (message := c._receive())[0] != b"Z":
        if message[0] == b"E":
            answer = [field for field in message[1].split(b"\0") if field[:1] == b"C"]
        elif message[0] in b"Dd":
            answer.append(message[1])
    return answer


def same(sessions, sql):
    answers = [exchange(c, (b"Q", sql + b"\0")) for c in sessions]
    assert answers[0] == answers[1], (sql, answers)
    return answers[0]


def succeeds(sessions, sql):
    answer = same(sessions, sql)
    assert not any(part.startswith(b"C") and len(part) == 6 for part in answer), (sql, answer)


def literal(text):
    return b"E'" + b"".join(b"\\%03o" % byte for byte in text) + b"'"


def word(rng):
    return bytes(rng.choices(LETTERS, k=rng.randint(1, 6))) if rng.random() < 0.8 else "é€".encode()


def functions_agree_with_postgres():
    rng = random.Random(SEED)
    for encoding in ENCODINGS:
        for client in (encoding, "UTF8"):
            sessions = pair(encoding, client)
            for statement in STATEMENTS.split(";"):
                same(sessions, statement.encode())
            for _ in range(ROUNDS):
                a, b = literal(word(rng)), literal(word(rng))
                succeeds(sessions, b"truncate two; insert into two values (%s, %s)" % (a, b))
                for e in EXPRESSIONS.encode().split(b";"):
                    same(sessions, b"select " + e.replace(b"@a", a + b"::text").replace(b"@b", b + b"::text"))
                    same(sessions, b"select " + e.replace(b"@", b"") + b" from two")


def regular_expressions_number_characters_by_their_bytes():
    patterns = (rb"[\x80-\xff]", b"[\x80-\xa4]", b"[^\x8a-\xbc]", b"[a-\xa6]", b"[\xa6-\xa4]", rb"\x80", rb"\244",
                rb"\u20ac", rb"[^\x01-\x7f]", b"[[:cntrl:]]", b"\x8a|\xa4", b"[[.\xa4.]]", rb"(?i)[A\xa6]")
    for encoding in ENCODINGS:
        sessions = pair(encoding, encoding)
        for pattern in patterns:
            same(sessions, b"select regexp_replace(%s, %s, '<\\&>', 'g')" % (literal(ALL_BYTES), literal(pattern)))
    ours.connect().query("create database french encoding 'LATIN9' locale 'fr_FR@euro' template template0")
    assert cells(ours.connect(database="french"), r"""select 'œ' ~* '[\xbc]', 'œ' ~ '^[[:alpha:]]|\xa4',
        '€' ~ '[[:alpha:]\x80]', '€' ~ '\xa4' """) == [["t", "t", "f", "t"]]


def any_bytes_make_the_round_trip():
    for encoding in ENCODINGS:
        for client in (encoding, "SQL_ASCII", "UTF8", "LATIN1" if encoding == "SQL_ASCII" else encoding):
            sessions = pair(encoding, client)
            for binary in (0, 1):
                formats = struct.pack("!hh", 1, binary)
                bind = b"\0\0" + formats + struct.pack("!hi", 1, len(ALL_BYTES)) + ALL_BYTES + formats
                answers = [exchange(c, (b"P", b"\0select $1::text, array[$1], length($1)\0\0\0"), (b"B", bind),
                                    (b"E", b"\0\0\0\0\0"), (b"S", b"")) for c in sessions]
                assert answers[0] == answers[1] and (client == "UTF8" or ALL_BYTES in answers[0][0]), answers
        sessions = pair(encoding, encoding)
        for c in sessions:
            c.query("create temp table t (a text, b bytea); copy t from stdin", b"\xe9\\351\\x80\t\xff\\\\001\n")
            c.query("copy t from stdin (format csv, encoding 'UTF8')", "é,é\n".encode())
        for options in (b"text", b"csv", b"binary", b"text, encoding 'UTF8'"):
            same(sessions, b"copy t to stdout (format " + options + b")")
        assert b"\xe9\xe9\x80" in same(sessions, b"table t")[0]


def indexes_and_sorts_have_the_order_of_bytes():
    rng = random.Random(SEED)
    words = [word(rng) for _ in range(300)]
    for encoding in ENCODINGS:
        sessions = pair(encoding, encoding)
        succeeds(sessions, b"""create table w (t text, c char(8) collate "C", n name); create index on w (t, c);
            create index on w (c desc); create index on w (n); create index on w (md5(t || chr(233)));
            create index on w ((t::bytea)) where octet_length(t) < 5; create index on w using
            hash (t); create index on w (t text_pattern_ops); create table h (t text) partition by hash (t);
            create table r (t text) partition by range (t); create table r1 partition of r default;
            create table r0 partition of r for values from (E'\\200') to (E'\\351');""" + b"".join(
            b"create table h%d partition of h for values with (modulus 3, remainder %d);" % (i, i) for i in range(3)))
        succeeds(sessions, b"insert into w select t, t, t from unnest(array[%s]) t; insert into h select t from w;"
                 b"insert into r select t from w; create table \"\xe9\xa4\" (); create table \"\xe9\x80\" ();"
                 b"create table \"\xe9\xe9\" (); analyze" % b",".join(map(literal, words)))
        for plan in (b"enable_seqscan = off", b"enable_seqscan = on; set enable_indexscan = off;"
                     b"set enable_bitmapscan = off; set enable_indexonlyscan = off"):
            succeeds(sessions, b"set " + plan)
            for sql in (b"select t from w order by t", b"select c from w order by c desc limit 200",
                        b"select n from w order by n", b"select min(t), max(t), max(c) from w where t < E'\\351'",
                        b"select tableoid::regclass, t from h order by 2", b"select count(*) from r0",
                        b"select relname from pg_class where relname > E'\\351' order by 1",
                        b"select relname from pg_class where relname = E'\\351\\244'",
                        b"select t, count(*) from w group by 1 order by 1"):
                succeeds(sessions, sql)
            for text in words[:ROUNDS]:
                for table, test in ((b"w", b"t > @"), (b"w", b"c <= @"), (b"w", b"n >= @"),
                                    (b"w", b"md5(t || chr(233)) = md5(@ || chr(233))"),
                                    (b"w", b"t::bytea = @::text::bytea and octet_length(t) < 5"),
                                    (b"w", b"t like left(@, 1) || '%'"), (b"h", b"t = @"), (b"r", b"t < @")):
                    succeeds(sessions, b"select count(*) from %s where " % table + test.replace(b"@", literal(text)))
        sessions[0].query("create extension amcheck; select bt_index_check('w_t_c_idx', true),"
                          " bt_index_check('w_md5_idx', true), bt_index_check('w_c_idx', true)")


def stored_definitions_keep_their_escapes():
    for encoding in ENCODINGS:
        sessions = pair(encoding, encoding)
        succeeds(sessions, rb"""create table d (t text default E'\351' check (t <> E'\244'), y bytea default E'\351',
                n int generated always as (octet_length(t || E'\200')) stored);
            create index on d ((t || E'\351')) where t > E'\200'; create view v as select E'\351' || t as t from d;
            create function f() returns text language sql as $$ select E'\351' $$;
            create function a() returns text begin atomic select E'\351'; end;
            create function p(x text default E'\200') returns text language plpgsql as $$ declare y text := E'\244';
                begin raise debug E'\351'; execute 'select E''\351'' || $1' into y using y; return x || y; end $$;
            create trigger same before update on d for each row when (old.t = E'\351')
                execute function suppress_redundant_updates_trigger(E'\351');
            create policy own on d using (t = E'\351'); create rule none as on delete to d where old.t = E'\351'
                do instead nothing; create domain word as text default E'\351' check (value < E'\377');
            create type span as range (subtype = text);
            create type mood as enum (E'\351'); comment on table d is E'\351'""")
        succeeds(sessions, b"insert into d default values; update d set t = t; delete from d")
        succeeds(sessions, b"select d, v, f(), a(), p(), 'a'::word, enum_range(null::mood), obj_description("
                           b"'d'::regclass) from d, v")
        assert same(sessions, rb"insert into d values (E'\244')") == [b"C23514"]


def creating_follows_the_rules_of_postgres():
    sessions = ours.connect(), oracle.connect()
    for options in ("encoding 'LATIN1'", "encoding 'SJIS' template template0", "encoding 99",
                    "template latin9 encoding 6", "encoding 'LATIN1' template template0 locale 'C.UTF-8'",
                    "encoding 'SQL_ASCII' template template0 locale_provider icu icu_locale 'de'"):
        assert len(same(sessions, f"create database refused {options}".encode())) == 1
    c = sessions[0]
    fails(c, "create database refused encoding 'LATIN2' template template0", "0A000")
    fails(c, "create database refused locale 'de_DE.ISO-8859-1' template template0", "22023")
    c.query("create database german encoding 8 locale 'de_DE.ISO-8859-1' template template0")
    c.query("create database copied template german")
    c.query("""create role "josé" login password 'x'; create role "日本" """)
    assert cells(ours.connect(database="copied"), """show server_encoding; select upper('äÿµ'), 'ä' < 'b', md5('ä'),
        upper('ÿ' collate "de-x-icu") = chr(26), current_setting('server_encoding')""") == [
        ["Äÿµ", "t", "c15bcc5577f9fade4b4a3256190a59b0", "t", "LATIN1"]]
    for encoding in ENCODINGS:
        c = ours.connect(database=encoding.lower())
        assert cells(c, "select rolname from pg_roles where rolname > 'j' and rolname !~ '^p' order by 1") == [
            ["josé"], ["日本"]]
        c.query('grant select on two to "josé"; revoke all on two from "josé"; reset all')
        plain = subprocess.run(["psql", "-XAtc", "show client_encoding", address(encoding.lower())],
                               capture_output=True, text=True, check=True)
        assert plain.stdout == encoding + "\n"
    fails(ours.connect(database="sql_ascii"), 'create role "é"', "0A000")


def address(database):
    return f"host=127.0.0.1 port={ours.port} user=postgres dbname={database}"


def lacking_characters_are_refused_on_every_way_in():
    parquet, csv = pathlib.Path(ours.folder, "rows.parquet"), pathlib.Path(ours.folder, "rows.csv")
    ours.connect().query(f"copy (select 'Ж' as a, 'x' as b) to '{parquet}' (format parquet)")
    csv.write_text("a,b\nЖ,1\nx,2\n", encoding="utf-8")
    c = ours.connect(database="latin1")
    for sql in (f"copy two from '{parquet}' (format parquet)",
                f"insert into two select * from read_parquet('{parquet}')",
                f"copy two from '{csv}' (format csv)", f"insert into two select * from read_csv('{csv}')",
                """select '"\\u0416"'::jsonb""", """select '["\\u0416"]'::json ->> 0"""):
        fails(c, sql, "22P05")
    assert cells(c, r"""select '"\u00e9"'::jsonb, '["\u00e9"]'::json ->> 0""") == [['"é"', "é"]]
    fails(ours.connect(database="sql_ascii"), r"""select '"\u00e9"'::jsonb""", "22P05")
    fails(c, r"""select json_strip_nulls('["\u0416"]')""", "22P05")
    assert cells(ours.connect(database="sql_ascii"), """create extension unaccent;
        select unaccent('é'), json_serialize('"é"' returning bytea)""") == [["é", r"\x22c3a922"]]
    imported = subprocess.run([PROGRAM, "import", csv, "--table", "two", "-d", address("latin1")], capture_output=True,
                              text=True, check=False)
    assert imported.returncode != 0 and "has no equivalent" in imported.stderr + imported.stdout, imported
    for name in ("latin1", "sql_ascii"):
        assert web.query(ours, "select 'Ж'", database=name).sqlstate == "22P05"
        assert web.query(ours, "select $1::text[]", ["{Ж}"], database=name).sqlstate == "22P05"
        assert web.query(ours, "select $1::text, ascii($1), E'\\351'", ["é"], database=name).rows == [["é", 233, "é"]]


def a_table_refuses_a_lacking_character_from_a_function():
    c = ours.connect(database="latin1", client_encoding="UTF8")
    euro = "(xpath('/p/text()', '<p>&#8364;</p>'))[1]::text"
    c.query("create table price (label text, labels text[]); insert into price values ('free')")
    for sql in (f"insert into price values ({euro})", f"update price set labels = array[{euro}]",
                f"create table other as select {euro}", f"alter table price add sign text default {euro}",
                f"alter table price alter label type varchar using {euro}"):
        assert exchange(c, (b"Q", sql.encode() + b"\0")) == [b"C22P05"], sql
    c.query("drop table price")


def change_streams_carry_the_bytes():
    for encoding in ("SQL_ASCII", "WIN1252"):
        sessions = pair(encoding, encoding)
        succeeds(sessions, b"create table s (t text); create publication s for table s")
        for c in sessions:
            c.query("select pg_create_logical_replication_slot('texts', 'test_decoding')")
            c.query("select pg_create_logical_replication_slot('rows', 'pgoutput')")
        sessions[0].query("select pg_create_logical_replication_slot('json', 'wal2json')")
        succeeds(sessions, b"insert into s values ('\xe9\x80');"
                           b"select pg_logical_emit_message(true, 'p', '\xe9') > '0/0'")
        for function in (b"peek", b"peek_binary"):
            succeeds(sessions, b"select data from pg_logical_slot_%s_changes('texts', null, null,"
                               b" 'include-xids', 'off', 'skip-empty-xacts', 'on')" % function)
        succeeds(sessions, b"select substr(data, 6) from pg_logical_slot_peek_binary_changes('rows', null, null,"
                           b" 'proto_version', '1', 'publication_names', 's') where get_byte(data, 0) = ascii('I')")
        assert b'["\xe9\x80"]' in raw_value(sessions[0], "select string_agg(data, '') from"
                                                         " pg_logical_slot_peek_changes('json', null, null)")
        for c in sessions:
            c.query("select pg_drop_replication_slot(slot_name) from pg_replication_slots")


def databases_move_in_and_their_dumps_move_out():
    for encoding in ("SQL_ASCII", "WIN1252"):
        x = Move(r"""create table "é" (k text primary key, "ü" text default E'\244') partition by hash (k);
            create table p0 partition of "é" for values with (modulus 2, remainder 0);
            create table "ö" partition of "é" for values with (modulus 2, remainder 1);
            create extension hstore; create table members as select '{"éé": 1, "abc": {"ßß": [2], "xyz": 3}}'::jsonb j,
                'éé=>1, abc=>2'::hstore h, array['{"éé": 1, "abc": 2}'::jsonb] a, E'\240 \200'::tsvector v;
            comment on table p0 is E'\377'; insert into "é" select chr(i) from generate_series(1, 255) i""",
                 f"encoding '{encoding}' template template0")
        if encoding == "SQL_ASCII":  # The name is not UTF-8, and the two servers word the condition differently.
            oracle.connect(x.name, client_encoding=encoding).query(
                b"""create unlogged table "\xfc" (v varchar check (v in ('a', 'b')))""")
            assert "TABLE public.ü" in findings(x.run("check", "--no-verify"), "note")
        assert "DATABASE" not in findings(x.run("start"), "warning")
        x.there.query(r"""insert into "é" values (E'\351\351'); update "é" set "ü" = k where k > 'z'""")
        x.run("finish")
        rows = """select md5(string_agg(tableoid::regclass || t::text, '' order by k)), getdatabaseencoding()
                  from "é" t"""
        assert x.is_equal(rows)
        x.there.query(f"create database new_{x.name} encoding '{encoding}' template template0")
        script = subprocess.run(["pg_dump", x.target], capture_output=True, check=True).stdout
        subprocess.run(["psql", "-Xq", "-vON_ERROR_STOP=1", oracle.address(f"new_{x.name}")], input=script,
                       stdout=subprocess.DEVNULL, check=True)
        assert cells(oracle.connect(f"new_{x.name}"), rows) == cells(x.there, rows)


def a_subscription_copies_any_bytes():
    here, there = pair("SQL_ASCII", "SQL_ASCII")
    succeeds((here, there), b'create table "\xe9" ("\xfc" text)')
    there.query(b'insert into "\xe9" values (%s); create publication any_bytes for table "\xe9"' % literal(ALL_BYTES))
    here.query(f"create subscription any_bytes connection '{oracle.address('sql_ascii')}' publication any_bytes")
    there.query(b'insert into "\xe9" values (%s)' % literal(ALL_BYTES))
    wait_until(lambda: value(here, b'select count(*) from "\xe9"') == "2")
    succeeds((here, there), b'table "\xe9"')
    here.query("drop subscription any_bytes")


def shards_compute_with_the_same_bytes():
    rng = random.Random(SEED)
    rows = b"".join(word(rng) + b"\n" for _ in range(200))
    with server.Server(PROGRAM, "--set", "debug_groups=2") as sharded:
        for encoding in ("SQL_ASCII", "WIN1252"):
            sharded.connect().query(f"create database {encoding} encoding '{encoding}' template template0")
            sessions = sharded.connect(database=encoding.lower(), client_encoding=encoding), pair(encoding, encoding)[1]
            for c, options in zip(sessions, ("with (distributed_by = 't', shards = 4)", "")):
                c.query(rf"create table spread (t text, y bytea default E'\351' check (t <> E'\1\351')) {options}")
                c.query("create index on spread (t); copy spread (t) from stdin", rows)
            for sql in (b"insert into spread select t || E'\\200', t::bytea from spread",
                        b"select t, y, md5(t), octet_length(t), t::bytea b from spread order by t, y limit 300",
                        b"select max(t), sum(hashtext(t)) from spread where t < '\xe9'",
                        b"select count(*) from spread where t = '%s'" % rows.split(b"\n")[0]):
                succeeds(sessions, sql)


def prepare():
    for encoding in ENCODINGS:
        for c in (ours.connect(), oracle.connect()):
            c.query(f"create database {encoding} encoding '{encoding}' locale 'C' template template0")
        for c in pair(encoding, encoding):
            c.query('create extension pgcrypto; create extension "uuid-ossp"; create table two (a text, b text)')
            c.close()


with ours:
    prepare()
    tap.run(creating_follows_the_rules_of_postgres, functions_agree_with_postgres,
            regular_expressions_number_characters_by_their_bytes, any_bytes_make_the_round_trip,
            indexes_and_sorts_have_the_order_of_bytes, stored_definitions_keep_their_escapes,
            lacking_characters_are_refused_on_every_way_in,
            a_table_refuses_a_lacking_character_from_a_function, change_streams_carry_the_bytes,
            databases_move_in_and_their_dumps_move_out, a_subscription_copies_any_bytes,
            shards_compute_with_the_same_bytes)
