"""Scripts, dumps and configuration files as editors and later versions of PostgreSQL's tools write them.

    tests/wire/test_saved_files.py PROGRAM
"""
import codecs
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

import tap
from answers import value
from server import Server
from pgwire import PgError

FORMS = [(codecs.BOM_UTF8, "utf-8"), (codecs.BOM_UTF16_LE, "utf-16-le"), (codecs.BOM_UTF16_BE, "utf-16-be"),
         (b"", "utf-16-le"), (b"", "utf-16-be")]


def saved(text):
    return [mark + text.replace("\n", "\r\n").encode(codec) for mark, codec in FORMS]


def shell(*arguments, script=b""):
    done = subprocess.run([server.program, "shell", "-qAt", "-p", str(server.port), "-h", server.host, *arguments],
                          input=script, capture_output=True)
    return done.returncode, done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace")


def scripts_in_every_form():
    word = "Zoë 上ਊĀ😀"  # in UTF-16 some of these contain the byte of a line feed
    path = pathlib.Path(server.folder, "script.sql")
    for script in saved(f"CREATE TEMP TABLE t (v text);\nCOPY t FROM STDIN;\n{word}\n\\.\nSELECT v, '{word}' FROM t"):
        path.write_bytes(script)
        for result in shell("-f", path), shell("-c", f"\\i {path}"), shell(script=script):
            assert result == (0, f"{word}|{word}\n", ""), (script, result)


def joined_scripts_and_marks_in_data():
    script = "\ufeffSELECT 1;\n\ufeffSELECT length('\n\ufeff');\n"
    assert shell(script=script.encode()) == (0, "1\n2\n", "")


def a_mark_outweighs_the_client_encoding():
    for script in saved("SET client_encoding = latin1;\nSELECT ascii('é'), length('é');\n"):
        assert shell(script=script) == (0, "233|1\n", "")


def a_script_that_cannot_be_read_stops_with_one_message():
    broken = "SELECT 1;\nSELECT 2\n".encode("utf-16") + b"\0\xd8" + ";\nSELECT 3;\n".encode("utf-16-le")
    status, out, messages = shell(script=broken)
    assert status != 0 and out == "1\n" and messages.count("\n") == 1 and "UTF-16" in messages, messages
    status, out, messages = shell(script="SELECT 1;\nSELECT 2;\n".encode("utf-32"))
    assert status != 0 and out == "" and messages.count("\n") == 1 and "UTF-32" in messages, messages


def restrict_allows_sql_and_no_command():
    assert shell(script=b"\\restrict abc\r\nSELECT 1;\n\\unrestrict abc\r\n\\echo free\n") == (0, "1\nfree\n", "")
    trace = pathlib.Path(server.folder, "trace")
    status, out, messages = shell(script=f"""\\restrict abc
\\! touch {trace}
\\echo `touch {trace}`
\\unrestrict `touch {trace}`
\\restrict other
\\unrestrict
\\unrestrict abc
\\unrestrict abc
""".encode())
    assert status == 1 and out == "" and not trace.exists()
    refused = "backslash commands are restricted; only \\unrestrict is allowed"
    assert messages.splitlines() == [refused, refused, "\\unrestrict: wrong key", refused,
                                     "\\unrestrict: missing required argument",
                                     "\\unrestrict: not currently in restricted mode"]


def memberships_in_the_syntax_of_postgresql_16():
    c = server.connect()
    c.query("CREATE ROLE team; CREATE ROLE heir; CREATE ROLE guest NOINHERIT")
    members = ("SELECT string_agg(member::regrole || ' ' || admin_option, ',' ORDER BY member) "
               "FROM pg_auth_members WHERE roleid = 'team'::regrole")
    c.query("GRANT team TO heir WITH ADMIN OPTION, INHERIT TRUE GRANTED BY postgres;"
            "grant team to guest with /* ; */ inherit false, set true")
    assert value(c, members) == "heir true,guest false"
    assert value(c, "SELECT pg_has_role('heir', 'team', 'usage') AND NOT pg_has_role('guest', 'team', 'usage')") == "t"
    c.query("GRANT team TO heir WITH ADMIN FALSE; GRANT team TO guest WITH ADMIN TRUE;"
            "REVOKE INHERIT OPTION FOR team FROM guest")
    for sql, sqlstate in [("GRANT team TO heir WITH INHERIT", "42601"),
                          ("GRANT team TO heir WITH SET TRUE,", "42601"),
                          ("GRANT team TO heir WITH SET TRUE; SELEC", "42601"),
                          ("GRANT SELECT ON pg_class TO heir WITH INHERIT TRUE", "42601"),
                          ("REVOKE SET OPTION FOR SELECT ON pg_class FROM heir", "42601")]:
        try:
            c.query(sql)
            raise AssertionError(sql)
        except PgError as e:
            assert e.sqlstate == sqlstate, (sql, e)
    assert value(c, members) == "heir false,guest true"


def configuration_files_at_start_and_reload():
    with tempfile.TemporaryDirectory() as folder:
        with Server(sys.argv[1], data=folder):
            pass
        conf, rules = pathlib.Path(folder, "data/rustdb.conf"), pathlib.Path(folder, "rules")
        conf.write_bytes(saved("work_mem = 5MB\n")[1])
        rules.write_bytes(saved("host all all 127.0.0.1/32 trust\n")[0])
        with Server(sys.argv[1], "--set", f"hba_file={rules}", data=folder) as s:
            c = s.connect()
            assert value(c, "SHOW work_mem") == "5MB"
            for i in range(len(FORMS)):
                conf.write_bytes(saved(f"work_mem = {i + 6}MB\n")[i])
                rules.write_bytes(saved(f"host all all 127.0.0.{i + 1}/8 trust\n")[i])
                assert value(c, "SELECT error IS NULL FROM pg_hba_file_rules") == "t"
                s.process.send_signal(signal.SIGHUP)
                deadline = time.monotonic() + 60
                while value(c, "SHOW work_mem") != f"{i + 6}MB":
                    assert time.monotonic() < deadline, s.log()
                    time.sleep(0.01)
            c.close()
        conf.write_bytes(b"work_mem = 5MB\n" + "port = 1\n".encode("utf-16-le"))
        done = subprocess.run([server.program, "serve", "--data", s.data, "--port", str(s.port), "--socket", folder],
                              capture_output=True, timeout=60)
        assert done.returncode != 0 and b"UTF-16" in done.stderr, done.stderr


class ServerWithPassword(Server):
    def connect(self, **more):
        return super().connect(password="säcret", **more)


def password_files():
    path = pathlib.Path(server.folder, "password")
    for content in saved("säcret\nnot this\n")[:2]:
        path.write_bytes(content)
        with ServerWithPassword(sys.argv[1], "--password-file", path) as s:
            assert value(s.connect(), "SELECT rolpassword IS NOT NULL FROM pg_authid WHERE rolsuper") == "t"
    for content, cause in (b"sec\0ret\n", b"zero byte"), (b"x" * 9000, b"too long"), (codecs.BOM_UTF8, b"no password"):
        path.write_bytes(content)
        data = pathlib.Path(server.folder, "never")
        done = subprocess.run([server.program, "serve", "--data", data, "--port", str(s.port), "--socket",
                               server.folder, "--password-file", path], capture_output=True, timeout=60)
        assert done.returncode != 0 and cause in done.stderr and not data.exists(), done.stderr


with Server(sys.argv[1]) as server:
    tap.run(scripts_in_every_form, joined_scripts_and_marks_in_data, a_mark_outweighs_the_client_encoding,
            a_script_that_cannot_be_read_stops_with_one_message, restrict_allows_sql_and_no_command,
            memberships_in_the_syntax_of_postgresql_16, configuration_files_at_start_and_reload, password_files)
