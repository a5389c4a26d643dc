"""The definitions of foreign data in dumps, copies of databases, other groups and the tools for damage; their import.

    tests/wire/test_foreign_data.py PROGRAM
"""
import subprocess
import sys

import manual
import tap
from answers import expect, fails, rows
from server import Server
from shards import Shards

DEFINITIONS = """
    create extension postgres_fdw;
    create foreign data wrapper plain validator postgresql_fdw_validator;
    create server s type 't' version '1' foreign data wrapper postgres_fdw options (host '/nowhere');
    comment on server s is 'far'; grant usage on foreign server s to public;
    create user mapping for public server s options (user 'u', password 'it''s');
    create table p (k int not null, v text check (v <> '')) partition by range (k);
    create table near partition of p for values from (0) to (10); insert into near values (1, 'x');
    create foreign table far partition of p for values from (10) to (20) server s options (table_name 'r');
    alter foreign table far alter v options (column_name 'w'); create index p_v on p (v);
    create foreign table f (id serial, gone int, n int default 7 not null) server s; alter table f drop gone;
    create table heir () inherits (f)"""


def run(*command, text=None):
    done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, (command, done.stdout, done.stderr)
    return done.stdout


def address(server, database):
    return f"host={server.host} port={server.port} user=postgres dbname={database}"


def loopback(server):
    return f"""create server here foreign data wrapper postgres_fdw
                   options (host '127.0.0.1', port '{server.port}', dbname 'postgres');
               create user mapping for current_user server here"""


def dump(server, database):
    lines = run("pg_dump", address(server, database)).splitlines(keepends=True)
    return "".join(line for line in lines if not line.startswith(("\\restrict", "\\unrestrict")))


def definitions_survive_a_dump_a_copy_and_a_crash():
    with Server(sys.argv[1]) as server:
        admin = server.connect()
        admin.query("create database first")
        admin.query("create database restored")
        server.connect(database="first").query(DEFINITIONS)
        original = dump(server, "first")
        assert "CREATE FOREIGN TABLE public.far" in original and "password 'it''s'" in original
        run("psql", "-Xq", "-vON_ERROR_STOP=1", address(server, "restored"), text=original)
        expect(server.connect(database="restored"), "select bool_and(indisvalid) from pg_index", "t")
        admin.query("create database copied template first")
        server.kill()
        server.start()
        assert dump(server, "first") == dump(server, "restored") == dump(server, "copied") == original
        assert server.stop() == 0
        run(server.program, "check", server.data)


def maintenance_passes_over_foreign_partitions():
    with Server(sys.argv[1]) as server:
        c = server.connect()
        c.query(DEFINITIONS)
        for statement in ("vacuum", "vacuum p", "vacuum full p", "vacuum freeze far", "reindex table p",
                          "reindex index p_v", "reindex database postgres", "alter table p set (history = '1h')",
                          "create publication everything for all tables", "begin; lock table p; commit",
                          "create publication one for table p", "table pg_stat_user_tables",
                          "select pg_database_size('postgres'), sum(pg_total_relation_size(oid)) from pg_class"):
            c.query(statement)
        expect(c, "select distinct tablename from pg_publication_tables order by 1", "heir", "near")
        fails(c, "reindex table far", "42809")
        fails(c, "cluster far", "42809")
        fails(c, "select 1; lock table far", "42809")
        fails(c, "set restrict_nonsystem_relation_kind = 'foreign-table'; table far", "55000", "restricted")


def event_triggers_name_the_objects():
    with Server(sys.argv[1]) as server:
        c = server.connect()
        c.query("""
            create table seen (n serial, what text);
            create function made() returns event_trigger language plpgsql as $$ begin insert into seen (what)
                select concat_ws(': ', command_tag, object_type, object_identity) from pg_event_trigger_ddl_commands();
                end $$;
            create function gone() returns event_trigger language plpgsql as $$ begin insert into seen (what)
                select concat_ws(': ', object_type, object_identity) from pg_event_trigger_dropped_objects()
                where object_type <> 'type' order by 1; end $$;
            create event trigger made on ddl_command_end execute function made();
            create event trigger gone on sql_drop execute function gone();
            create foreign data wrapper w; create server s foreign data wrapper w; alter server s version '2';
            create user mapping for public server s; create foreign table f (a int) server s;
            alter foreign table f options (a '1'); drop server s cascade""")
        expect(c, "select what from seen order by n", "CREATE FOREIGN DATA WRAPPER: foreign-data wrapper: w",
               "CREATE SERVER: server: s", "ALTER SERVER: server: s",
               "CREATE USER MAPPING: user mapping: public on server s", "CREATE FOREIGN TABLE: foreign table: public.f",
               "ALTER FOREIGN TABLE: foreign table: public.f", "foreign table: public.f", "server: s",
               "user mapping: public on server s")


def all_groups_get_the_definitions():
    with Shards(sys.argv[1], groups=2) as server:
        c = server.connect()
        c.query(DEFINITIONS + "; alter table p add w int default random(); alter table p alter w type bigint")
        c.query("create table spread (k int, v text) partition by range (k) with (distributed_by = k)")
        fails(c, "create foreign table part partition of spread default server s", "0A000", "distributed")
        fails(c, "select rustdb_distribute('p', 'k')", "42809")
        fails(c, "select rustdb_replicate_table('f')", "42809")
        c.query(loopback(server) + "; create schema copy")
        c.query("import foreign schema public limit to (near) from server here into copy")
        c.query("alter table copy.near add more int; drop extension postgres_fdw cascade")
        assert rows(c, "select from pg_foreign_table") == []


def a_schema_is_imported():
    def imported(clauses):
        c.query(f"drop schema if exists copy cascade; create schema copy; import foreign schema far {clauses}")
        return rows(c, """
            select concat_ws(' ', relname, attname, format_type(atttypid, atttypmod),
                             nullif(attcollation, 0)::regcollation, nullif(attnotnull, false),
                             nullif(attgenerated, ''), pg_get_expr(adbin, adrelid))
            from pg_class c left join pg_attribute on attrelid = c.oid and attnum > 0
            left join pg_attrdef on adrelid = c.oid and adnum = attnum
            where relnamespace = 'copy'::regnamespace order by relname, attnum""")

    with Server(sys.argv[1]) as server:
        c = server.connect()
        c.query(f"""
            create extension postgres_fdw; {loopback(server)}; create schema far; create type far.mood as enum ('ok');
            create table far."It's" (gone int, "A b" int not null default 4, t varchar(3) collate "C",
                                     g int generated always as ("A b" * 2) stored, m far.mood[]);
            alter table far."It's" drop gone; insert into far."It's" (t) values ('x'); create table far.bare ();
            create table far.p (k int) partition by list (k); create table far.part partition of far.p default;
            create view far.v as select 1 as one""")
        assert imported("from server here into copy") == [
            "It's A b integer t", 'It\'s t character varying(3) "C"', 'It\'s g integer s ("A b" * 2)',
            "It's m far.mood[]", "bare", "p k integer", "v one integer"]
        expect(c, 'table copy."It\'s"', "4|x|8|")
        assert imported("""limit to ("It's", part, missing) from server here into copy options (import_default 'true',
                           import_collate 'false', import_generated 'false', import_not_null 'false')""") == [
            "It's A b integer 4", 'It\'s t character varying(3) "default"', "It's g integer", "It's m far.mood[]",
            "part k integer"]
        assert imported("""except ("It's", p) from server here into copy""") == ["bare", "v one integer"]
        fails(c, "import foreign schema far from server here into copy", "42P07")
        expect(c, "select count(*) from pg_foreign_table", "2")
        fails(c, "import foreign schema nowhere from server here into copy", "HV00Q")
        fails(c, "import foreign schema far from server here into nowhere", "3F000")
        fails(c, "import foreign schema far from server here into copy options (odd 'true')", "HV00D")
        c.query("create foreign data wrapper plain; create server idle foreign data wrapper plain; create role ann")
        fails(c, "import foreign schema far from server idle into copy", "55000")
        fails(c, "set local role ann; import foreign schema far from server here into copy", "42501", "server")
        c.query("grant usage on foreign server here to ann")
        fails(c, "set local role ann; import foreign schema far from server here into copy", "42501", "schema")


def the_examples_of_the_manual_run():
    with Server(sys.argv[1]) as server:
        manual.run("FOREIGN_DATA.md", server)


if __name__ == "__main__":
    tap.run(definitions_survive_a_dump_a_copy_and_a_crash, maintenance_passes_over_foreign_partitions,
            event_triggers_name_the_objects, all_groups_get_the_definitions, a_schema_is_imported,
            the_examples_of_the_manual_run)
