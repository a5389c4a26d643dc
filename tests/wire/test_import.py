"""rustdb import, the shell's \\import and POST /import, over a server and on a data directory.

    tests/wire/test_import.py PROGRAM
"""
import contextlib
import gzip
import os
import pathlib
import pty
import random
import signal
import subprocess
import sys
import time
import urllib.parse

import tap
import web
from server import Server

PROGRAM = os.path.abspath(sys.argv[1])
PARTS = b"part,stock\nbolt,4\nnut,7\n"


def save(name, data):
    pathlib.Path(server.folder, name).write_bytes(data)
    return name


def command(name, *arguments):
    target = [] if "--data" in arguments else ["-h", server.host, "-p", str(server.port)]
    return [PROGRAM, name, *arguments, *target]


def run(name, *arguments, status=0, data=b""):
    """Returns standard output and standard error together."""
    done = subprocess.run(command(name, *arguments), input=data, cwd=server.folder, timeout=120,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == status, (done.returncode, done.stdout)
    return done.stdout.decode()


def rows(sql):
    with contextlib.closing(server.connect()) as c:
        return [[None if v is None else v.decode() for v in row] for row in c.query(sql)[-1].rows]


def exists(table):
    return rows(f"SELECT to_regclass('{table}') IS NOT NULL") == [["t"]]


def wait_for(sql):
    deadline = time.monotonic() + 60
    while not rows(sql):
        assert time.monotonic() < deadline, sql
        time.sleep(0.01)


def a_spreadsheet_export_is_created_and_appended_to():
    text = "Aufträge;;;\r\n;;;\r\nKunde;PLZ;Preis (€);Datum\r\nJörg;01067;1.234,50;01.02.2024\r\n\"\";10115;;\r\n"
    name = save("Aufträge 2024.csv", text.encode("cp1252"))
    said = run("import", name)
    for finding in "WIN1252", 'separated by ";"', "header    line 3", "decimal comma", "Created table", "with 2 rows":
        assert finding in said, said
    assert "Appended 2 rows" in run("import", name)
    assert rows("SELECT kunde, plz, preis, datum FROM aufträge_2024") == 2 * [
        ["Jörg", "01067", "1234.50", "2024-02-01"], ["", "10115", None, None]]


def gzip_from_a_pipe_in_several_members():
    data = gzip.compress(b'{"id": 1, "tags": ["a"]}\n') + gzip.compress(b'{"id": 2, "note": "x\\ty"}\n')
    assert run("import", "-", "-t", "piped", "-q", data=data) == ""
    assert rows("TABLE piped") == [["1", '["a"]', None], ["2", None, "x\ty"]]


def a_truncated_or_damaged_gzip_file_loads_nothing():
    whole = gzip.compress(PARTS)
    for data, word in (whole[:-1], "truncated"), (whole[:20], "truncated"), (whole[:-8] + 8 * b"\1", "damaged"):
        assert word in run("import", save("cut.csv.gz", data), status=1)
    assert not exists("cut")


def a_row_that_the_server_refuses_is_named_by_its_line():
    rows("CREATE DOMAIN price AS numeric(6,2);"
         "CREATE TABLE keyed (id serial, part text UNIQUE, stock smallint, cost price)")
    head = b'Stock\n\nSTOCK,Part\n1,"two\nlines"\n\n2,nut\n'
    said = run("import", save("keyed.csv", head + b"3,nut\n"), status=1)
    assert "line 8: duplicate key" in said and "nothing was loaded" in said, said
    assert "line 8, column stock: " in run("import", save("keyed.csv", head + b"99999,pin\n"), status=1)
    assert "would be rounded" in run("import", save("keyed.csv", b"cost\n1.25\n0.125\n"), status=1)
    assert rows("TABLE keyed") == []


def a_failed_load_takes_the_new_table_with_it():
    for target in [], ["--data", "own"]:
        name = save("narrow.csv", PARTS + b"pin,70000\n")
        assert "line 4" in run("import", name, "--type", "stock=smallint", *target, status=1)
        assert "Created table narrow with 3 rows" in run("import", name, *target)


def within_a_transaction_a_failure_undoes_only_the_import():
    save("good.csv", PARTS)
    save("bad file.csv", PARTS + b"pin,70000\n")
    said = run("shell", "-q", status=1, data=b"""BEGIN; CREATE TABLE earlier ();
        \\import good.csv --table kept;
        \\echo rows :ROW_COUNT
        \\import 'bad file.csv' --type stock=smallint
        \\echo state :SQLSTATE
        COMMIT; BEGIN;
        \\import good.csv -t undone
        ROLLBACK;""")
    assert "rows 2" in said and "state 22003" in said, said
    assert [exists(t) for t in ("earlier", "kept", "bad_file", "undone")] == [True, True, False, False]
    assert "after" not in run("shell", "-v", "ON_ERROR_STOP=1", status=3, data=b"\\import none.csv\n\\echo after\n")


def the_shells_client_encoding_changes_nothing():
    save("latin.csv", "größe,n\nweiß,1\n".encode())
    said = run("shell", "-qAt", data=b"SET client_encoding = LATIN1;\n\\import latin.csv\nSHOW client_encoding;")
    assert said == "LATIN1\n" and rows("SELECT größe FROM latin") == [["weiß"]], said


def names_and_values_stay_text():
    heading = 'a"); DROP TABLE x; --\x1b[2J'
    values = ["\\.", "\\N", "'); --\x1b]0;x\x07"]
    text = '"' + heading.replace('"', '""') + '",n\n' + "".join(f"{value},1\n" for value in values)
    name = save("odd\x1b.csv", text.encode())
    said = run("import", name, "--keep-names", "--header", "-t", "it's; odd")
    said += run("import", name, "--header", "-t", "odd", "--type", "a_drop_table_x_2j=int[]", status=1)
    assert "\x1b" not in said and "\\x1b" in said, said
    assert rows('TABLE "it\'s; odd"') == [[value, "1"] for value in values]
    assert rows("SELECT attname FROM pg_attribute WHERE attrelid = '\"it''s; odd\"'::regclass AND attnum = 1") == [
        [heading]]


def a_dry_run_and_a_wrong_command_line_change_nothing():
    assert "CREATE TABLE dry (part text, stock bigint);" in run("import", save("dry.csv", PARTS), "--dry-run")
    assert "--decimal must be" in run("import", "dry.csv", "--decimal", "x", status=2)
    assert "--table" in run("import", "-", status=2)
    assert "could not open" in run("import", "none.csv", "--data", "unmade", status=1)
    assert not exists("dry") and not pathlib.Path(server.folder, "unmade").exists()


def ctrl_c_during_the_load_leaves_nothing():
    with contextlib.closing(server.connect()) as holder:
        holder.query("CREATE TABLE held (part text UNIQUE, stock int)")
        holder.query("BEGIN; INSERT INTO held VALUES ('nut', 0)")
        p = subprocess.Popen(command("import", save("held.csv", PARTS), "-q"), cwd=server.folder,
                             stderr=subprocess.PIPE)
        wait_for("SELECT FROM pg_stat_activity WHERE query LIKE 'COPY held%' AND wait_event_type = 'Lock'")
        p.send_signal(signal.SIGINT)
        assert b"nothing was loaded" in p.communicate(timeout=60)[1] and p.returncode == 130
    assert rows("TABLE held") == []


def progress_is_shown_on_a_terminal_and_ctrl_c_ends_the_wait_for_a_pipe():
    ours, theirs = pty.openpty()
    p = subprocess.Popen(command("import", "-", "-t", "slow"), stdin=subprocess.PIPE, stderr=theirs, bufsize=0)
    os.close(theirs)
    os.set_blocking(ours, False)
    screen, deadline = b"", time.monotonic() + 60
    while b"Receiving: " not in screen:
        assert time.monotonic() < deadline, screen
        p.stdin.write(b"1,2\n")
        time.sleep(0.05)
        try:
            screen += os.read(ours, 4096)
        except BlockingIOError:
            pass
    p.send_signal(signal.SIGINT)
    assert p.wait(60) == 130 and not exists("slow")
    p.stdin.close()
    os.close(ours)


def post(data, *parameters, **login):
    return web.request(server, "POST", "/import?" + urllib.parse.urlencode(parameters), data, **login)


def rows_keep_the_order_of_the_file():
    sizes = random.Random(1)
    for table, choices in ("short", range(200)), ("uneven", (3, 10, 900)), ("long", (0, 10, 1900, 30000)):
        for first in 0, 700:
            lines = (f"{i},{sizes.randbytes(sizes.choice(choices) // 2).hex()}x\n" for i in range(first, first + 700))
            run("import", save(f"{table}.csv", ("id,note\n" + "".join(lines)).encode()))
        ids = [int(row[0]) for row in rows(f"SELECT id FROM {table}")]
        assert [i for i in ids if i < 700] + [i for i in ids if i >= 700] == list(range(1400)), table


def the_route_gives_what_the_command_gives():
    text = 'Kunden\n\nName;Preis;Tag;X\nJörg;1.234;01/02/2024;1\n"a\\\tb\nc";n/a;-;2\n'.encode("cp1252")
    options = [("decimal", "comma"), ("date-order", "mdy"), ("null", "n/a"), ("null", "-"), ("ignore", "x")]
    dry = post(gzip.compress(text), ("name", "By Route.csv.gz"), ("dry-run", "true"), *options).json()
    assert (dry["table"], dry["existed"], dry["rows"]) == ("by_route", False, 2) and not exists("by_route"), dry
    assert dry["sample"] == [["Jörg", "1234", "2024-01-02"], ["a\\\tb\nc", None, None]], dry
    for existed in False, True:
        assert post(text, ("table", "by_route"), *options).json()["existed"] == existed
        run("import", save("same.csv", text), *(f"--{name}={value}" for name, value in options))
    assert rows("TABLE by_route") == rows("TABLE same") == 2 * dry["sample"]
    unclear = b"a;b\n52.520;12,50\n"
    assert post(unclear, ("table", "t")).json()["message"] in run("import", save("unclear.csv", unclear), status=1)


def the_route_names_a_refused_line_and_leaves_nothing():
    answer = post(PARTS + 20000 * b"pin,1\n" + b"\npin,70000\n", ("table", "lost"), ("type", "stock=smallint"))
    assert answer.sqlstate == "22003" and answer.json()["message"].startswith("line 20005, column stock"), answer
    answer = post(PARTS + b"pin,1.5\n", ("table", "lost"), ("type", "stock=integer"))
    assert answer.json()["message"].startswith("line 4") and not exists("lost"), answer
    for wrong in ("decimals", "comma"), ("decimal", "x"), ("pad", "false"), ("table", "other"), ("units", "99"):
        assert post(PARTS, ("table", "lost"), wrong).sqlstate == "22023", wrong
    assert [post(PARTS).sqlstate, post(b"", ("table", "t")).sqlstate] == ["42602", "22P04"]


def the_route_has_the_rights_and_limits_of_its_role():
    rows("CREATE ROLE clerk LOGIN PASSWORD 'secret'; ALTER ROLE clerk SET temp_file_limit = '64kB';"
         "CREATE TABLE guarded (part text, stock int, who name DEFAULT current_user);"
         "ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; CREATE TABLE open (LIKE guarded INCLUDING DEFAULTS);"
         "GRANT INSERT ON guarded, open TO clerk; CREATE SCHEMA closed; GRANT USAGE ON SCHEMA closed TO clerk")
    clerk = {"user": "clerk", "password": "secret"}
    assert post(PARTS, ("table", "open"), user="nobody").status == 401
    assert post(PARTS, ("table", "closed.t"), **clerk).sqlstate == "42501"
    assert post(PARTS, ("table", "guarded"), **clerk).status != 200 and rows("TABLE guarded") == []
    assert post(PARTS + 12000 * b"pin,1\n", ("table", "open"), **clerk).sqlstate == "53400"
    assert post(PARTS, ("table", "open"), **clerk).status == 200
    assert rows("SELECT DISTINCT who FROM open") == [["clerk"]]


with Server(PROGRAM) as server:
    tap.run(
        a_spreadsheet_export_is_created_and_appended_to,
        gzip_from_a_pipe_in_several_members,
        a_truncated_or_damaged_gzip_file_loads_nothing,
        a_row_that_the_server_refuses_is_named_by_its_line,
        a_failed_load_takes_the_new_table_with_it,
        within_a_transaction_a_failure_undoes_only_the_import,
        the_shells_client_encoding_changes_nothing,
        names_and_values_stay_text,
        a_dry_run_and_a_wrong_command_line_change_nothing,
        ctrl_c_during_the_load_leaves_nothing,
        progress_is_shown_on_a_terminal_and_ctrl_c_ends_the_wait_for_a_pipe,
        rows_keep_the_order_of_the_file,
        the_route_gives_what_the_command_gives,
        the_route_names_a_refused_line_and_leaves_nothing,
        the_route_has_the_rights_and_limits_of_its_role,
    )
