"""The shell takes psql's flags, and command lines without -X keep their own order and exit statuses.

    tests/unit/cli/test_flags.py PROGRAM
"""
import os
import pathlib
import shlex
import sys

import tap
from beside_psql import PSQL, SHELL, compare, run, skip_without_psql, use_server
from server import Server

FILES = {
    "good": "-- first\n\nselect 1 as a,\n\n  'x\n\ny' as b; select 2;\n\\echo between\n"
            "select 'select 3' \\gexec\nselect 4\n",
    "bad": "select 1;\nselect 1/0;\nselect 2;\n",
    "quits": "select 1;\n\\q\nselect 2;\n",
    "includes": "\\dt nosuch\nselect 1;\n\\i missing\nselect 2;\n",
}
STOP = "-v ON_ERROR_STOP=1"


def same(*lines: str) -> None:
    for line in lines:
        compare(*shlex.split(line), script=FILES["good"])


def separators() -> None:
    same(*(f"{options} -c \"values (1, null), (2, 'x')\" -c 'select 1 where false'" for options in (
        "-AF,", "-AtF '' -R ';'", "-Az", "-At0", "-Axz0", "-Az -F:", "-A -F: -z", "--csv -t", "-x -P null=-",
        "--no-align --field-separator=: --record-separator /", "-A --field-separator-zero --record-separator-zero")))
    same(r"-c '\pset fieldsep_zero' -c '\pset recordsep_zero' -c '\f ,'")


def echoes() -> None:
    same(*(rf"{option} -f good -f bad -c 'select 1/0' -c '\echo x' -f -" for option in (
        "-a", "-e", "-b", "--echo-all --echo-queries", "--variable ECHO=errors")))
    hidden = run(SHELL, "-Ec", r"\dn").stdout.split("*\n")[1].rstrip("*")
    assert run(SHELL, "-Atc", hidden).stdout == "public|pg_database_owner\n"
    assert run(SHELL, "-v", "ECHO=loud").returncode == 2


def connections() -> None:
    who = "-c 'select user, current_catalog'"
    same("-l", "-lqt", "--list -U ann", f"--username=ann --dbname template1 {who}", f"{who} template1 ann",
         f"-wqAtUann -dtemplate1 {who}")
    assert run(SHELL, "-V").stdout == run(SHELL[:1], "--version").stdout


def output_files() -> None:
    same("-o '|tr 1 7' -c 'select 1'")
    assert run(SHELL, "-Ato", "out", "-c", "select 1", "-c", r"\echo 2").stdout == "2\n"
    assert pathlib.Path("out").read_text(encoding="utf-8") == "1\n"


def order_and_statuses_with_x() -> None:
    same(*(f"{stop} {actions}" for stop in ("", STOP) for actions in (
        "-c 'select 0' -f good -c 'select 9'", "-f bad -f good", "-f bad", "-c 'select 1/0' -c 'select 1'",
        "-c 'select 1/0'", "-f missing", "-f missing -f good", "-f quits -f good", "-f includes", r"-c '\d nosuch'",
        r"-c '\dt nosuch'")))
    for line, status in (("-d nosuch", 2), ("--nosuch", 1), ("-o missing/out", 1),
                         ("-c 'select pg_terminate_backend(pg_backend_pid()), pg_sleep(60)'", 2)):
        assert [run(client, "-X", *shlex.split(line)).returncode for client in (PSQL, SHELL)] == [status] * 2, line


def order_and_statuses_without_x() -> None:
    for line, status, shown in (("-f bad -c 'select 0'", 1, "120"), ("-f bad -c 'select 0' -f quits", 1, "1201"),
                                (f"{STOP} -c 'select 1/0'", 3, ""), (f"{STOP} -f includes", 3, "1"),
                                (f"{STOP} -f missing -c 'select 0'", 3, ""),
                                ("-d nosuch", 1, ""), ("--nosuch", 2, "")):
        done = run(SHELL, "-At", *shlex.split(line))
        assert (done.returncode, "".join(done.stdout.split())) == (status, shown), done


def single_transactions() -> None:
    run(SHELL, "-c", "create table t (n int unique deferrable initially deferred)").check_returncode()
    add = "-c 'insert into t values (1)'"
    for line, rows in ((add, 1), (f"{add} -f bad", 0), (f"{STOP} {add} -f bad", 0), (f"{STOP} {add} -f missing", 0),
                       (f"{STOP} {add} -f includes", 0), (f"{STOP} {add} {add}", 0), (f"{add} -f quits", 1), ("", 0)):
        statuses = []
        for client in ([*PSQL, "-X"], [*SHELL, "-X"], SHELL):
            done = run(client, "-1", *shlex.split(line), script="insert into t values (1);\nwrong;")
            statuses.append(done.returncode)
            assert run(SHELL, "-c", "delete from t").stdout == f"DELETE {rows}\n", (client, line)
        assert statuses[0] == statuses[1] and (statuses[2] == 0) == (rows == 1), (line, statuses)


def main() -> None:
    skip_without_psql()
    with Server(sys.argv[1]) as server:
        use_server(server.host, server.port)
        os.chdir(server.folder)
        for name, text in FILES.items():
            pathlib.Path(name).write_text(text, encoding="utf-8")
        run(SHELL, "-c", "create role ann login").check_returncode()
        tap.run(separators, echoes, connections, output_files, order_and_statuses_with_x, order_and_statuses_without_x,
                single_transactions)


main()
