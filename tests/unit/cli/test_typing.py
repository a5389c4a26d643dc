"""The shell as somebody at a terminal sees it.

    tests/unit/cli/test_typing.py PROGRAM
"""
import os
import pathlib
import signal
import sys
import tempfile
import termios

import server
import tap
from typist import PROGRAM, Typist

shared = None
UP, CTRL_A, CTRL_C, CTRL_D = "\x1b[A", "\x01", "\x03", "\x04"


def on_server(*args, **more):
    t = Typist("--port", str(shared.port), *args, **more)
    t.see("postgres=# ")
    return t


def rows(sql):
    c = shared.connect()
    try:
        return c.query(sql)[0].rows
    finally:
        c.close()


def an_abandoned_statement_does_not_run():
    shared.connect().query("create table acc as select generate_series(1, 20) as a")
    with on_server() as t:
        t.ask("delete from acc", "postgres-# ")
        t.type(CTRL_C)
        t.see(r"\^C\r\n[^\n]*postgres=# ")
        t.ask("delete from acc", "postgres-# ")
        t.ask("\\r", "cleared[^$]*postgres=# ")
        t.type("delete from acc;" + CTRL_C)  # the line itself
        t.see(r"\^C\r\n[^\n]*postgres=# ")
        t.ask("delete from acc", "postgres-# ")
        t.ask("quit", r"Use \\q to quit.[^$]*postgres-# ")
        t.type(CTRL_D)
        t.see(r"\\q\r\n")
        t.ends()
    with on_server() as t:
        t.ask("delete from acc", "postgres-# ")
        t.type("\\q\r")
        t.ends()
    assert rows("select count(*) from acc") == [[b"20"]]


def lines_are_edited_and_remembered():
    with tempfile.TemporaryDirectory() as home:
        with on_server(home=home) as t:
            t.type("elect 'é' || 'x' as y;" + CTRL_A + "s\r")
            t.see(r" éx\r\n\(1 row\)[^$]*postgres=# ")
            t.ask("select 40", "postgres-# ")
            t.ask("+ 2;", r" 42\r\n\(1 row\)[^$]*postgres=# ")
            t.ask("alter role postgres password null;", "ALTER ROLE[^$]*postgres=# ")
            t.type(UP + "\r")
            t.see(r" 42\r\n\(1 row\)[^$]*postgres=# ")
            t.ask("exit", "\r\n")
            t.ends()
        kept = pathlib.Path(home, ".rustdb_history")
        assert kept.stat().st_mode & 0o777 == 0o600
        assert "password" not in kept.read_text(encoding="utf-8")
        with on_server(home=home) as t:
            t.type(UP + UP + "\r")
            t.see(r" 42\r\n\(1 row\)[^$]*postgres=# ")


def running_statements_are_cancelled():
    with on_server() as t:
        t.type("select pg_sleep(600);\r")
        while rows("select 1 from pg_stat_activity where state = 'active' and query like 'select pg_sleep%'") != [[b"1"]]:
            pass
        t.type(CTRL_C)
        t.see("canceling statement due to user request[^$]*postgres=# ")
        t.ask("create table c (a int);", "CREATE TABLE[^$]*postgres=# ")
        t.ask("copy c from stdin;", ">> ")
        t.ask("1", ">> ")
        t.type(CTRL_C)
        t.see("ERROR: [^$]*postgres=# ")
        t.ask("select count(*) from c;", r" 0\r\n")


def a_stopped_shell_goes_on():
    """Ctrl-Z and fg: another shell has had the terminal meanwhile, and its modes."""
    with on_server() as t:
        before = termios.tcgetattr(t.fd)
        t.type("select 4")
        t.see("select 4")
        t.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, t.process.pid, os.WSTOPPED | os.WNOWAIT)
        cooked = list(before)
        cooked[3] |= termios.ICANON | termios.ECHO
        termios.tcsetattr(t.fd, termios.TCSANOW, cooked)
        t.process.send_signal(signal.SIGCONT)
        t.see("select 4")
        assert termios.tcgetattr(t.fd)[3] & termios.ICANON == 0
        t.ask("2;", r" 42\r\n")


def conditions_show_in_the_prompt():
    with on_server() as t:
        t.ask("\\if false", "postgres@# ")
        t.ask("select 'not run';", "postgres@# ")
        t.type(CTRL_C)
        t.see("postgres=# ")


def tab_completes():
    with on_server() as t:
        t.ask("create table harvest (apples int, apricots int, pears int);", "CREATE TABLE[^$]*postgres=# ")
        t.tab("insert into harv", "est ")
        t.ask("values (1, 2, 3);", r"INSERT 0 1[^$]*postgres=# ")
        t.tab("sel", "ect ")
        t.tab("pea", "rs ")
        t.ask("from harvest;", r" pears \r\n-+\r\n +3\r\n[^$]*postgres=# ")
        t.tab("select ap", r"apples +apricots\r\n")
        t.type(CTRL_C)
        t.see(r"\^C\r\n[^\n]*postgres=# ")
        t.tab("\\conni", "nfo ")
        t.ask("", "You are connected to database \"postgres\"[^$]*postgres=# ")
        t.tab("\\d harv", "est ")
        t.ask("", r"Table \"public.harvest\"[^$]*postgres=# ")
        t.ask("select\t'pasted\ttext' as\tx;", "pasted[^$]*pasted[^$]*text[^$]*1 row[^$]*postgres=# ")
        t.ask("copy harvest (apples, pears) from stdin;", ">> ")
        t.tab("4", r"\r")  # the cursor moves
        t.ask("5", ">> ")
        t.ask("\\.", r"COPY 1\r\n[^$]*postgres=# ")
        t.ask("begin; select 1/0;", "postgres=!# ")
        t.tab("select * from harv", "\x07")  # nobody answers
        t.type(CTRL_C)
        assert "ERROR" not in t.see("postgres=!# ")


def tab_completes_arguments():
    shared.connect().query("create database shop")
    with tempfile.TemporaryDirectory() as folder, on_server() as t:
        pathlib.Path(folder, "new goods").mkdir()
        pathlib.Path(folder, "new goods/items.csv").write_text("1\n2\n")
        t.ask(f"\\cd {folder}", "\n[^$]*postgres=# ")
        t.ask("create table basket (a int);", "CREATE TABLE[^$]*postgres=# ")
        t.tab("\\copy basket FROM 'new", "goods/")
        t.tab("it", r"ems\.csv' ")
        t.ask("csv", "COPY 2[^$]*postgres=# ")
        t.tab("\\imp", "ort ")
        t.tab("'new goods/it", r"ems\.csv' ")
        t.tab("--tab", "le ")
        t.tab("bask", "et ")
        t.ask("", "Appended 2 rows to table basket[^$]*postgres=# ")
        t.tab("\\pset form", "at ")
        assert "basket" not in t.tab("", r"aligned +unaligned +csv +json +markdown\r\n")
        t.tab("mark", "down ")
        t.ask("", "Output format is markdown[^$]*postgres=# ")
        t.tab("\\c sh", "op ")
        t.tab("postg", "res ")
        t.ask("", "shop=# ")


def tab_completes_roles_extensions_and_settings():
    c = shared.connect()
    c.query("create table letters (postal_code text, cube_size int, work_days int); create role postman; create extension citext")
    c.query("create role \"Night Shift\"")
    with on_server() as t:
        t.tab("grant sel", "ect ")
        t.tab("on letters to postm", "an ")
        t.tab(", Nig", "\x07")  # a name without quotes is in lower case
        t.tab("\x7f\x7f\x7f\"Nig", 'ht Shift" ')
        t.ask(";", "GRANT[^$]*postgres=# ")
        t.tab("revoke all on letters from postm", "an ")
        t.ask(";", "REVOKE[^$]*postgres=# ")
        t.tab("alter table letters owner to postm", "an ")
        t.ask(";", "ALTER TABLE[^$]*postgres=# ")
        t.tab("create extension cub", "e ")
        t.ask(";", "CREATE EXTENSION[^$]*postgres=# ")
        t.tab("create extension uuid", 'uuid-ossp" ')
        t.ask(";", "CREATE EXTENSION[^$]*postgres=# ")
        t.tab("drop extension cube, ci", "text ")
        t.ask(";", "DROP EXTENSION[^$]*postgres=# ")
        t.tab("SET work_", "mem ")
        t.ask("= '5MB';", "SET[^$]*postgres=# ")
        t.tab("show dates", "tyle ")
        t.ask(";", "ISO[^$]*postgres=# ")
        t.tab("update letters set work_", "days ")
        t.ask("= 1;", "UPDATE 0[^$]*postgres=# ")


def statements_are_edited_and_watched():
    with tempfile.TemporaryDirectory() as folder:
        editor = pathlib.Path(folder, "editor")
        editor.write_text("#!/bin/sh\nsed -i s/1/41+1/ \"$1\"\necho ';' >>\"$1\"\n")
        editor.chmod(0o755)
        os.environ["EDITOR"] = str(editor)
        with on_server() as t:
            t.ask("select 1", "postgres-# ")
            t.ask("\\e", r" 42\r\n[^$]*postgres=# ")
            t.ask("select 'again' \\watch 0.01", "every 0.01s[^$]*again[^$]*again[^$]*again")
            t.type(CTRL_C)
            t.see("postgres=# ")
            t.ask("\\c template1", 'You are now connected to database "template1"[^$]*template1=# ')
            t.ask("\\c nosuch", "Previous connection kept[^$]*template1=# ")


def long_results_go_to_a_pager():
    with on_server() as t:
        t.ask("\\setenv PAGER 'sed s/^/P/'", "postgres=# ")
        t.ask("select generate_series(1, 100) as n;", r"P +100\r\nP\(100 rows\)[^$]*postgres=# ")
        t.ask("select 1 as n;", r"\n +1\r\n\(1 row\)[^$]*postgres=# ")


def long_statements_show_their_time():
    with on_server() as t:
        t.type("select pg_sleep(600);\r")
        t.see("3 s, 0 rows; Ctrl-C cancels")
        t.type(CTRL_C)
        t.see("canceling statement due to user request[^$]*postgres=# ")


def a_server_may_come_back():
    with server.Server(PROGRAM) as s, Typist("--port", str(s.port)) as t:
        t.see("postgres=# ")
        s.kill()
        t.ask("select 1;", "Not connected[^$]*postgres=# ")
        s.start()
        t.ask("select 1;", "Connected again[^$]*postgres=# ")
        t.ask("select 41 + 1 as n;", r" 42\r\n")


def it_works_without_a_server():
    with tempfile.TemporaryDirectory() as folder:
        data = os.path.join(folder, "data")
        s = server.Server(PROGRAM, data=folder)
        s.start().stop()
        with Typist("--data", data) as t:
            t.see("postgres=# ")
            t.ask("begin;", r"postgres=\*# ")
            t.ask("select (", r"postgres\(\*# ")
            t.type(CTRL_C)
            t.see(r"postgres=\*# ")
            t.ask("select 1/0;", r"postgres=!# ")
            t.ask("rollback;", r"postgres=# ")
            t.type(CTRL_D)
            t.ends()


def main():
    global shared
    cases = (an_abandoned_statement_does_not_run, lines_are_edited_and_remembered, running_statements_are_cancelled, a_stopped_shell_goes_on,
             conditions_show_in_the_prompt, tab_completes, tab_completes_arguments, tab_completes_roles_extensions_and_settings,
             statements_are_edited_and_watched, long_results_go_to_a_pager,
             long_statements_show_their_time, a_server_may_come_back, it_works_without_a_server)
    with server.Server(PROGRAM) as shared:
        tap.run(*(case for case in cases if case.__name__ in sys.argv[2:] or not sys.argv[2:]))


main()
