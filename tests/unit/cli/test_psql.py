"""The shell prints, letter for letter, what psql prints of the same server.

    tests/unit/cli/test_psql.py PROGRAM

Without psql 15 the cases are skipped.
"""
import difflib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import server
import tap

PROGRAM = os.path.abspath(sys.argv[1])
shared = None
expected = {}  # psql's outcomes

SCHEMA = r"""
create table a (id int primary key, name text not null default 'x', price numeric(10,2) check (price > 0), b int unique);
create index a_name on a (name);
create table b (a_id int, "Odd name" text collate "C", n int generated always as identity);
create schema s2;
create table s2.t (x int);
create sequence sq increment 5;
create role reader login;
comment on table a is 'the first';
insert into a values (1, 'one', 1.5, null), (2, E'two\nlines', 22.25, 7), (3, 'dr|ei "3", ü', null, 8);
"""

CASES = {
    "tables": "select * from a; select 1 as a, null as b; select; table s2.t;",
    "borders": "\\pset border 0\nselect * from a;\n\\pset border 2\nselect * from a;\nselect * from a limit 0;",
    "expanded": "\\x\nselect * from a;\nselect * from a limit 0;\n\\pset border 0\nselect * from a;\n\\pset border 2\nselect * from a;\n\\t\nselect * from a;",
    "linestyle": "\\pset linestyle unicode\nselect * from a;\n\\pset border 2\nselect * from a;\n\\t\nselect * from a;\n\\x\nselect * from a;\n\\t\nselect * from a;\n\\pset border 1\nselect * from a;\n\\pset border 0\nselect * from a;"
                 "\n\\x\nselect * from a;\n\\pset linestyle ascii\nselect 1;",
    "unaligned": "\\a\nselect * from a;\n\\f ;\nselect * from a;\n\\t\nselect * from a;\n\\x\nselect * from a;\nselect * from a limit 0;\n\\t\nselect * from a;",
    "csv": "\\pset format csv\nselect * from a;\n\\t\nselect * from a;\n\\x\nselect * from a;",
    "pset": "\\pset null (none)\nselect * from a;\n\\pset footer\nselect 1;\n\\pset title 'A title'\nselect * from a;\n\\C\n\\t\nselect 1;\n\\pset border",
    "tags": "create table z (a int);\ninsert into z values (1), (2) returning *;\nupdate z set a = 3;\nbegin;\nfetch all from nosuch;\nrollback;\ndrop table z;",
    "variables": "\\set x 5\n\\set name 'it''s'\nselect :x + 1, :'name', :{?x}, :{?y};\n\\set t a\nselect count(*) from :\"t\";\nselect ':x', 3::text, (array[1,2,3])[1:2];"
                 "\nselect 1 as one, 'b' as two, null as three \\gset p_\n\\echo :p_one :p_two :p_three :x x:x '':x''\n\\unset x\n\\echo :x\nselect 1/0;\n\\echo :ERROR :SQLSTATE :ROW_COUNT\nselect 1;\n\\echo :ERROR :SQLSTATE :ROW_COUNT",
    "buffer": "select 1 \\p\n\\r\nselect 2\n\\g\n\\g\nselect 3 as x, 4 as y \\gx\nselect 5 \\; select 6;\nselect 'select 7' union all select 'select 8' order by 1 \\gexec\n\\x \\\\ select 9;",
    "bodies": "begin;\ncreate or replace function f() returns int Begin /* ; */\nAtomic\nselect 'end;' as äend, 1 a$end;\n"
              "select case when true then (case 1 when 1 then 2 end) end;\nend; select f();\n"
              "select 1 \\; create procedure p() begin atomic delete from b; select 1; end;\ncall p();\nrollback;",
    "echo": "\\echo a  b 'c  d' \"e  f\" 'tab\\tx' `echo out`\n\\echo -n x\n\\qecho y",
    "relations": "\\d\n\\dt\n\\di\n\\dv\n\\ds\n\\dt s2.*\n\\dt a*\n\\dt+\n\\dn\n\\du\n\\dT\n\\dD\n\\df\n\\da sum\n\\df lower\n\\dp\n\\z a\n\\l\n\\db\n\\dt nosuch\n\\dconfig deadlock_timeout",
    "relation": "\\d a\n\\d b\n\\d pg_tables\n\\d sq\n\\d a_pkey\n\\d a_name\n\\d s2.t\n\\d+ a\n\\d+ pg_indexes\n\\d nosuch\n\\d b_n_seq",
    "copy": "copy a to stdout;\ncreate table c (x int, y text);\ncopy c from stdin;\n1\tone\n2\t\\N\n\\.\nselect * from c;\n\\copy c to '{dir}/c.csv' csv header\n\\copy c from '{dir}/c.csv' with (format csv, header)\n"
            "\\copy (select count(*) from c) to stdout\n\\copy c to program 'cat >{dir}/d'\n\\copy c(x) from program 'echo 9'\nselect count(*), sum(x) from c;\ndrop table c;",
    "files": "\\o {dir}/out\nselect 1;\n\\o\n\\echo `cat {dir}/out`\nselect 2 \\g {dir}/out2\n\\echo `cat {dir}/out2`\nselect 3 \\g |cat\n\\! echo hello\n\\i {dir}/included.sql\n\\echo end",
    "conditions": "\\set x on\n\\if :x\nselect 'yes' as x;\n\\else\nselect 'no' as x;\nselect unfinished\n\\endif\n\\if false\nselect 1/0;\n\\if true\n\\echo never\n\\endif\n\\elif :{?x}\n\\echo second\n"
                  "\\elif true\n\\echo third\n\\else\n\\echo last\n\\endif\n\\if maybe\n\\echo no\n\\endif\n\\endif\nselect 2;",
    "controls": "select E'a\\tb\\n123456789\\tc' as x, E'\\x01\\r' as y, E'ü\\t|' as z;\n\\x\nselect E'a\\tb' as x;\n\\a\nselect E'a\\tb' as x;",
    "format of one result": "select 1 as a, 'x' as b \\g (format=csv tuples_only=on)\nselect 2 as a, null as b \\g (null=- border=2) |cat\nselect 3 as a \\gx (title='A title')\nselect 4 as a;",
    "errors kept apart": "\\set ON_ERROR_ROLLBACK on\nbegin;\ncreate temp table k (a int primary key);\nselect 1/0;\nsavepoint a;\ninsert into k values (9);\ninsert into k values (9);"
                         "\nselect * from k;\nrollback to a;\nselect * from k;\nrollback;\nselect 1/0;",
    "verbosity": "\\set VERBOSITY terse\nselect nosuch;\n\\set VERBOSITY sqlstate\nselect nosuch;\n\\set VERBOSITY verbose\nselect nosuch;\n\\set VERBOSITY default\nselect nosuch;\n\\errverbose",
    "definitions": "create view v with (security_barrier) as select id from a where id > 1 with local check option;\n\\sv v\n\\sf now\n\\sf lower(text)\ncreate type pair as (x int, y text);\n\\d pair"
                   "\nalter default privileges in schema s2 grant select on tables to reader;\n\\ddp\n\\do ||\n\\dO C\nalter role reader set work_mem = '1MB';\n\\drds\n\\drds nosuch"
                   "\nalter role reader reset all;\nalter default privileges in schema s2 revoke select on tables from reader;\ndrop view v;\ndrop type pair;",
    "wrong database": "\\c nosuch\nselect 'must not run';",
    "stop": "\\set ON_ERROR_STOP on\nselect 1;\nselect nosuch;\nselect 2;",
}


def outcome(command, text):
    """What it prints, the folder's name left out; whether ON_ERROR_STOP ended it; its errors."""
    where = {"PGHOST": shared.host, "PGPORT": str(shared.port), "PGUSER": "postgres", "PGDATABASE": "postgres", "LC_ALL": "C.UTF-8"}
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "included.sql").write_text("select 'included' as x;\n\\echo done\nselect 'no semicolon'")
        done = subprocess.run(command, input=text.replace("{dir}", folder), capture_output=True, text=True, timeout=120, check=False,
                              env={**os.environ, **where})
        errors = [line for line in done.stderr.splitlines() if line.startswith("ERROR")]
        return [line.replace(folder, "DIR") for line in done.stdout.splitlines()], done.returncode == 3, errors


def same(name, wanted, got):
    assert wanted == got, f"{name}\n" + "\n".join(difflib.unified_diff(wanted[0], got[0], "psql", "shell", lineterm="")) + f"\n{wanted[1:]}\n{got[1:]}"


def make_case(name):
    def case():
        expected[name] = outcome(["psql", "-X"], CASES[name])
        same(name, expected[name], outcome([PROGRAM, "shell"], CASES[name]))
    case.__name__ = name.replace(" ", "_")
    return case


def the_data_of_a_failed_copy_are_no_statements():
    """psql does the same only from 15.19 on, so it is not asked."""
    data = "x; select 'data';\n\\.\n"
    for script in (f"copy nosuch (a) from stdin;\n{data}", f"\\copy nosuch from stdin\n{data}",
                   f"copy nosuch from stdin \\; copy nosuch from stdin;\n{data}{data}",
                   "copy (select from stdin) to stdout;\n", "copy nosuch from '/stdin';\n"):
        lines, _, errors = outcome([PROGRAM, "shell", "-At"], f"{script}select 'next';")
        assert (lines, len(errors)) == (["next"], 1), (script, lines, errors)


def without_a_server():
    shared.stop()
    for name, wanted in expected.items():
        same(name, wanted, outcome([PROGRAM, "shell", "--data", shared.data], CASES[name]))


def main():
    global shared
    psql = shutil.which("psql")
    if psql is None or " 15." not in subprocess.run([psql, "--version"], capture_output=True, text=True, check=True).stdout:
        print("1..0 # SKIP no psql 15")
        return
    with server.Server(PROGRAM) as shared:
        shared.connect().query(SCHEMA)
        wanted = sys.argv[2:] or list(CASES)
        tap.run(*(make_case(name) for name in wanted), the_data_of_a_failed_copy_are_no_statements,
                without_a_server)


main()
