"""POST /import, the file readers and the XML functions have the limits of a statement, and are audited.

    tests/wire/test_reader_limits.py PROGRAM
"""
import base64
import contextlib
import http.client
import json
import pathlib
import subprocess
import sys

import tap
from answers import expect, fails, rows, wait_until
from server import Server

SURVEYS = "from pg_stat_activity where state = 'active' and query = 'POST /import?table=t&dry-run'"


def zstd(data: bytes, *options: str) -> bytes:
    return subprocess.run(["zstd", *options], input=data, capture_output=True, check=True).stdout


ENDLESS = zstd(b"1,2\n" * 250000) * 900


def post(user: str, body: bytes) -> http.client.HTTPConnection:
    client = http.client.HTTPConnection(SERVER.host, SERVER.port, timeout=120)
    client.request("POST", "/import?table=t&dry-run", body,
                   {"Authorization": "Basic " + base64.b64encode(f"{user}:".encode()).decode()})
    return client


def outcome(client: http.client.HTTPConnection) -> str:
    with contextlib.closing(client):
        return str(json.load(client.getresponse()).get("code", "00000"))


def a_survey_is_shown_and_can_be_ended() -> None:
    for function, sqlstate in ("pg_cancel_backend", "57014"), ("pg_terminate_backend", "57P01"), ("", ""):
        client = post("postgres", ENDLESS)
        wait_until(lambda: len(rows(DB, f"select {function}(pid) {SURVEYS}")) == 1, "the survey")
        assert not function or outcome(client) == sqlstate
        client.close()
        wait_until(lambda: not rows(DB, f"select pid {SURVEYS}"), "its end")
    expect(DB, "select count(*) from rustdb_audit where statement ~ '^POST' and object = 't' and sqlstate ~ '^57'", "3")
    for setting, sqlstate in ("statement_timeout", "57014"), ("transaction_timeout", "25P04"):
        DB.query(f"create user {setting}; alter role {setting} set {setting} = 300")
        assert outcome(post(setting, ENDLESS)) == sqlstate


def the_window_of_zstd_counts_for_the_role() -> None:
    text = b"1,2\n" * 40000
    path = pathlib.Path(SERVER.folder, "wide.zst")
    path.write_bytes(zstd(text, "--long=26"))
    assert outcome(post("small", path.read_bytes())) == "53200"
    assert outcome(post("small", zstd(text))) == "00000"
    fails(SERVER.connect("small"), f"select from read_csv('{path}')", "53200")


def each_reading_of_a_file_is_recorded() -> None:
    path = pathlib.Path(SERVER.folder, "rows")
    DB.query(f"copy (select 1 as a) to '{path}.parquet' (format parquet)")
    path.with_suffix(".csv").write_bytes(b"a\n1\n")
    path.with_suffix(".json").write_bytes(b'{"a": 1}\n')
    for kind, command in ("csv", "{}"), ("json", "explain {}"), ("parquet", "do $$begin perform ({}); end$$"):
        DB.query(command.format(f"select a from read_{kind}('{path}.{kind}')"))
    fails(DB, f"select from read_csv('{path}.absent')", "58P01")
    expect(DB, f"select distinct object, sqlstate from rustdb_audit where class = 'admin' and object ^@ '{path}'"
           " order by 1", f"{path}.absent|58P01", *(f"{path}.{kind}|00000" for kind in ("csv", "json", "parquet")))


def xml_has_limits() -> None:
    def tag(attributes: int) -> str:
        return "<e " + " ".join(f'n{i}=">"' for i in range(attributes)) + "/>"

    hidden = tag(10001).replace("<", "&#60;")
    defaults = " ".join(f'n{i} CDATA ""' for i in range(10001))
    for text in (tag(10001), f"<!DOCTYPE r [<!ENTITY x '{hidden}'>]><r>&x;</r>",
                 f"<!DOCTYPE r [<!ATTLIST r {defaults}>]><r/>"):
        fails(DB, f"select xml_is_well_formed($${text}$$)", "54000")
    expect(DB, f"select xml_is_well_formed('{tag(2000)}<!--i<n{'=' * 20000}-->{'=' * 20000}')", "t")
    expect(DB, """select xml_is_well_formed('<!DOCTYPE r [<!ENTITY x "<b>&x;</b>">]><r>&x;</r>')""", "f")
    small = SERVER.connect("small")
    fails(small, f"select xpath_exists('concat({'string(/),' * 400}1)', xmlelement(name r, repeat('x', 100000)))",
          "53200")
    fails(small, f"""select xml_is_well_formed('<!DOCTYPE r [<!ENTITY x "{'<e/>' * 1000}">]><r>{'&x;' * 900}</r>')""",
          "53200")
    c = SERVER.connect(statement_timeout="300")
    fails(c, f"select xml_is_well_formed(repeat('{tag(9000)}', 30))", "57014")
    fails(c, "select xpath('//e[//e[//e[string(/)]]]', xmlelement(name r, repeat('<e/>', 3000)::xml))", "57014")


with Server(sys.argv[1], "--set", "audit=admin,write") as SERVER:
    DB = SERVER.connect()
    DB.query("create user small in role pg_read_server_files; alter role small set role_memory_limit = '24MB'")
    tap.run(a_survey_is_shown_and_can_be_ended, the_window_of_zstd_counts_for_the_role,
            each_reading_of_a_file_is_recorded, xml_has_limits)
