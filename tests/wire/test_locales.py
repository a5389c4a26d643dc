"""The locales of databases, and databases that are copies of templates.

    tests/wire/test_locales.py PROGRAM
"""
import subprocess
import sys

import server
import tap
from pgwire import Connection, PgError

NAMES = "unnest('{Zoe,adam,Émile,Bob}'::text[]) n"
SORTED = f"select string_agg(n, ' ' order by n) from {NAMES}"


def answer(c: Connection, sql: str) -> str:
    """The rows of the last statement, its tag if it has none, or the SQLSTATE."""
    try:
        result = c.query(sql)[-1]
    except PgError as e:
        return str(e.sqlstate)
    return "\n".join("|".join("" if v is None else v.decode() for v in row) for row in result.rows) or str(result.tag)


def expect(c: Connection, sql: str, wanted: str) -> None:
    got = answer(c, sql)
    assert got == wanted, f"{sql}: {got!r}, not {wanted!r}"


def created(name: str, options: str) -> Connection:
    expect(admin, f"create database {name} {options}", "CREATE DATABASE")
    return s.connect(database=name)


def a_new_directory_has_byte_order_and_unicode_case() -> None:
    expect(admin, "select current_setting('lc_collate'), datctype from pg_database where oid = 1", "C.UTF-8|C.UTF-8")
    expect(admin, SORTED, "Bob Zoe adam Émile")
    expect(admin, "select 'Ä' ilike 'ä', upper('café'), lower('ÖL'), initcap('élan vital'), "
           "'Ж' ~* '^ж$', 'é' ~ '\\w'",
           "t|CAFÉ|öl|Élan Vital|t|t")
    expect(admin, "select lower('Ä'::name), lower('Ä' collate \"C\"), "
           "jsonb_path_match('\"Ä\"', '$ like_regex \"ä\" flag \"i\"')",
           "Ä|Ä|t")
    expect(admin, "select to_tsvector('simple', 'École—Größe «Жанна»'), "
           "to_tsvector('french', '[\"Écoles\"]'::jsonb) @@ "
           "plainto_tsquery('french', 'ÉCOLE')", "'größe':2 'école':1 'жанна':3|t")
    admin.query("create table account (name text); create unique index on account (lower(name))")
    expect(admin, "insert into account values ('Émile'), ('émile')", "23505")
    admin.query("set enable_seqscan = off; create index on account (name)")
    assert "Index Cond" in answer(admin, "explain select * from account where name like 'a%'")
    admin.query("reset all")


def a_database_sorts_by_its_locale() -> None:
    for name, options in (("libc", "locale 'en_US.UTF-8'"),
                          ("icu", "template template0 locale_provider icu icu_locale 'en'")):
        c = created(name, options)
        expect(c, SORTED, "adam Bob Émile Zoe")
        expect(c, "select 'a' union select 'B' order by 1", "a\nB")
        expect(c, "select distinct * from (values ('B'), ('a')) v order by 1", "a\nB")
        expect(c, "select * from regexp_split_to_table('B a', ' ') order by 1", "a\nB")
        expect(c, "select 'a' < 'B', 'a'::name < 'B', 1::text || 'a' < '1B', greatest('a', 'B')", "t|f|t|B")
        c.query(f"create table t (n varchar(9) primary key); insert into t select * from {NAMES}")
        c.query("set enable_seqscan = off")
        expect(c, "select n from t where n > 'b' order by n", "Bob\nÉmile\nZoe")
        expect(c, "select n from t where n like 'a%'", "adam")
        c.query("set enable_hashjoin = off; set enable_nestloop = off")
        expect(c, f"select count(*) from t join {NAMES} using (n)", "4")
        expect(c, f"select count(*) from t join (select n::name from {NAMES}) x on x.n = t.n", "4")
        c.close()
    expect(admin, "select datcollate, daticulocale, datcollversion is not null from pg_database "
           "where datname in ('icu', 'libc') order by 1",
           "C.UTF-8|en|t\nen_US.UTF-8||t")
    c = created("plain", "encoding 'unicode' lc_collate 'C' lc_ctype 'C'")
    expect(c, "select upper('é'), current_setting('lc_ctype')", "é|C")
    c.close()


def libc_locales_sort_as_glibc_unless_the_database_keeps_icu() -> None:
    def order(collation: str, texts: str) -> str:
        return f"select string_agg(n, ',' order by n collate \"{collation}\") from unnest('{{{texts}}}'::text[]) n"
    for collation, texts in (("en_US", "1-a,1a,_b,Lagos,La Paz"), ("en_US.UTF-8", "a,A,á"), ("de_DE.utf8", "ab,ä c"),
                             ("es_MX", "La Paz,Lagos,nz,ña"), ("cs_CZ", "cz,h,ch"), ("da_DK", "A,a,z,aa"),
                             ("fr_CA", "côte,coté"), ("en-x-icu", "La Paz,Lagos"), ("ja_JP", "La Paz,Lagos")):
        expect(admin, order(collation, texts), texts)
    for name, options, texts in (("glibc", "lc_collate 'en_US.utf8' collation_version '2.31'", "Lagos,La Paz"),
                                 ("kept", "locale 'en_US' collation_version 'icu'", "La Paz,Lagos"),
                                 ("kept_copy", "template kept collation_version 'glibc 2.36'", "La Paz,Lagos")):
        expect(admin, f"create database {name} {options}", "CREATE DATABASE")
        admin.query(f"alter database {name} refresh collation version")
        c = s.connect(database=name)
        c.query("create collation if not exists own (locale = 'en_US.UTF-8')")
        for collation in "default", "en_US", "own":
            expect(c, order(collation, texts), texts)
        c.close()
    expect(admin, "create database refused template libc collation_version 'icu'", "22023")
    expect(admin, "select bool_and(datcollversion = pg_database_collation_actual_version(oid)) from pg_database", "t")


def a_dump_with_icus_order_restores_at_level_0_4() -> None:
    def psql(database: str, script: bytes) -> None:
        subprocess.run(["psql", "-Xq", "-vON_ERROR_STOP=1", *address, database], input=script, capture_output=True,
                       check=True)
    address = ["-h", s.host, "-p", str(s.port), "-U", "postgres"]
    old = created("towns", "locale 'en_US.UTF-8' collation_version 'icu'")
    old.query("""create table town (name text) partition by range (name);
        create table low partition of town for values from (minvalue) to ('M');
        create table high partition of town for values from ('M') to (maxvalue);
        insert into town values ('''s-Hertogenbosch'), ('Breda'), ('Zwolle')""")
    old.close()
    dump = subprocess.run(["pg_dump", "--create", *address, "towns"], capture_output=True, check=True).stdout
    admin.query("drop database towns (force)")
    admin.query("alter role all set compatibility_level = '0.4'")
    psql("postgres", dump)
    psql("postgres", b"create database towns_glibc template template0 locale 'en_US' collation_version 'glibc'")
    admin.query("alter role all reset compatibility_level")
    plain = subprocess.run(["pg_dump", *address, "towns"], capture_output=True, check=True).stdout
    for name, level, rows in ("routed", "0.4", "1|2"), ("strict", "0.5", "0|1"):
        created(name, "locale 'en_US.UTF-8'").query(f"alter database {name} set compatibility_level = '{level}'")
        subprocess.run(["psql", "-Xq", *address, name], input=plain, capture_output=True, check=True)
        expect(s.connect(database=name), "select (select count(*) from low), (select count(*) from high)", rows)
    # A parallel restore empties each partition before it loads it, so no row may go to another.
    parallel = b"set check_function_bodies = off; begin; truncate only low; copy low (name) from stdin;\nUtrecht\n\\.\n"
    done = subprocess.run(["psql", "-Xq", *address, "routed"], input=parallel, capture_output=True, check=True)
    assert b"violates partition constraint" in done.stderr, done.stderr
    expect(s.connect(database="towns"), "select count(*) from low", "2")
    expect(s.connect(database="towns_glibc"), "select 'Lagos' < 'La Paz'", "t")
    expect(created("towns_new", "locale 'en_US'"), "select 'Lagos' < 'La Paz'", "t")


def bad_locales_are_refused() -> None:
    for options, state in (("locale 'xx_YY'", "42809"), ("locale 'de_DE.KOI8-R'", "42809"),
                           ("icu_locale 'en'", "42P17"),
                           ("locale_provider icu", "22023"), ("template libc locale 'C'", "22023")):
        expect(admin, f"create database refused {options}", state)
    done = subprocess.run([sys.argv[1], "serve", "--data", s.folder + "/other", "--locale", "nowhere"],
                          capture_output=True,
                          text=True, timeout=60, check=False)
    assert done.returncode != 0 and "invalid locale name" in done.stderr, done.stderr


CONTENTS = """select count(*), sum(id), sum(length(body)), sum(added), count(*) filter (where mood = 'ok'),
    (select count(*) from item where lower(name) = 'n3'), (select count(*) from item where tags @> '{5}'),
    (select sum(n) from totals) from item"""


def a_copy_has_all_that_its_template_has() -> None:
    c = created("seed", "")
    c.query("""create type mood as enum ('ok', 'sad');
        create table item (id serial primary key, gone int, name text collate "en-x-icu",
                           body text, tags int[], mood mood);
        insert into item (name, body, tags, mood)
            select 'N' || i % 7,
                   case when i % 500 = 0 then (select string_agg(md5(k::text), '') from generate_series(1, i) k) end,
                   array[i % 10, i % 3], 'ok' from generate_series(1, 2000) i;
        create index on item (lower(name)); create index on item using gin (tags);
        alter table item drop gone, add added int default 2;
        create table part (item int references item);
        create materialized view totals as select name, count(*) n from item group by 1;
        create view names as select name from item""")
    c.query("delete from item where id % 11 = 0; update item set name = 'N3' where id % 13 = 0")
    c.query("analyze; set enable_seqscan = off")
    contents = answer(c, CONTENTS)
    c.close()
    created("copy", "template seed").close()
    admin.query("drop database seed")
    s.kill()
    s.start()
    c = s.connect(database="copy")
    c.query("set enable_seqscan = off")
    expect(c, CONTENTS, contents)
    expect(c, "insert into item (name) values ('new') returning id, added", "2001|2")
    expect(c, "insert into item (id) values (1)", "23505")
    expect(c, "insert into part values (11)", "23503")
    expect(c, "alter table item add more int; delete from item where id > 1000; select count(*) from names", "910")
    c.close()


def template0_has_nothing_of_template1() -> None:
    c = s.connect(database="template1")
    c.query("create table inherited as select 1 v")
    c.close()
    for name, template, wanted in (("of_one", "template1", "1"), ("of_zero", "template0", "42P01")):
        c = s.connect()
        c.query(f"create database {name} template {template}")
        expect(s.connect(database=name), "select v from inherited", wanted)


def the_directory_is_sound() -> None:
    s.stop()
    done = subprocess.run([sys.argv[1], "check", s.data], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


with server.Server(sys.argv[1], locale=None) as s:
    admin = s.connect()
    tap.run(a_new_directory_has_byte_order_and_unicode_case, a_database_sorts_by_its_locale, bad_locales_are_refused,
            libc_locales_sort_as_glibc_unless_the_database_keeps_icu, a_dump_with_icus_order_restores_at_level_0_4,
            a_copy_has_all_that_its_template_has, template0_has_nothing_of_template1, the_directory_is_sound)
