"""Clients and files in other encodings than UTF-8: the protocol, COPY, psycopg2, psql and the shell.

    tests/wire/test_encodings.py PROGRAM
"""
import io
import os
import struct
import subprocess
import sys

import psycopg2

import tap
from server import Server
from pgwire import PgError

# An encoding, Python's name for it, and a text. In SJIS, GBK and BIG5 one character ends with a backslash, one with |.
SAMPLES = [("LATIN1", "latin-1", "Größe é"), ("WIN1252", "cp1252", "5 € – œ"), ("WIN1251", "cp1251", "Привет"),
           ("LATIN10", "iso8859-16", "Țară ș"), ("EUC_JP", "euc_jp", "日本ｶﾅ"), ("SJIS", "cp932", "ポｶ表"),
           ("GBK", "gbk", "亅乗"), ("BIG5", "big5", "四功"), ("UHC", "cp949", "똠방"), ("GB18030", "gb18030", "ß😀乗")]


def exchange(c, *messages):
    """Sends messages, and returns the bodies of the answers up to ReadyForQuery by their type."""
    for kind, body in messages:
        c._send(kind, body)
    answers = {}
    while "Z" not in answers:
        kind, body = c._receive()
        answers.setdefault(kind.decode(), []).append(body)
    return answers


def ask(c, sql):
    return exchange(c, (b"Q", sql + b"\0"))


def values(c, sql):
    return [row[0] for row in c.query(sql)[-1].rows]


def failure(c, sql, data=None):
    try:
        c.query(sql, data)
    except PgError as e:
        return e.fields
    raise AssertionError(f"{sql} did not fail")


def execute(c, sql, value, binary, name=b""):
    """One parameter and the results, all in text or all in binary."""
    formats = struct.pack("!hh", 1, binary)
    bind = name + b"\0" + name + b"\0" + formats + struct.pack("!hi", 1, len(value)) + value + formats
    return exchange(c, (b"P", name + b"\0" + sql + b"\0\0\0"), (b"B", bind), (b"D", b"P" + name + b"\0"),
                    (b"E", name + b"\0\0\0\0\0"), (b"S", b""))


def single_byte_encodings_agree_with_python():
    c = server.connect()
    codecs = {f"WIN{n}": f"cp{n}" for n in (866, 874, *range(1250, 1259))}
    codecs |= {f"LATIN{i}": f"iso8859-{n}" for i, n in enumerate((1, 2, 3, 4, 9, 10, 13, 14, 15, 16), 1)}
    codecs |= {f"ISO_8859_{n}": f"iso8859-{n}" for n in range(5, 9)} | {"KOI8R": "koi8-r", "KOI8U": "koi8-u"}
    for name, codec in codecs.items():
        known = bytes(b for b in range(1, 256) if bytes([b]).decode(codec, "ignore"))
        text = known.decode(codec).encode()
        assert values(c, f"SELECT convert_from('\\x{known.hex()}', '{name}')") == [text], name
        assert values(c, f"SELECT convert('\\x{text.hex()}', 'UTF8', '{name}')") == [b"\\x" + known.hex().encode()]
        for unknown in set(range(1, 256)) - set(known):
            assert failure(c, f"SELECT convert_from('\\x{unknown:02x}', '{name}')")["C"] == "22P05", (name, unknown)


def statements_names_and_results():
    for name, codec, text in SAMPLES:
        c, raw = server.connect(client_encoding=name), text.encode(codec)
        assert c.parameters["client_encoding"] == name
        answer = ask(c, f"SELECT '{text}' AS \"{text}\", length(E'{text}'), to_json(text '{text}')".encode(codec))
        assert answer["T"][0][2:].startswith(raw + b"\0"), name
        assert c._data_row(answer["D"][0]) == [raw, b"%d" % len(text), b'"' + raw + b'"'], name


def parameters_and_results_in_both_formats():
    server.connect().query("CREATE TYPE size AS ENUM ('groß')")
    c, raw = server.connect(client_encoding="LATIN1"), "groß".encode("latin-1")
    for binary in (0, 1):
        for kind in (b"text", b"size"):
            answer = execute(c, b"SELECT $1::%s, md5($1::%s::text)" % (kind, kind), raw, binary)
            assert c._data_row(answer["D"][0]) == [raw, values(server.connect(), "SELECT md5('groß')")[0]]
    array = struct.pack("!iiiiii", 1, 0, 25, 1, 1, len(raw)) + raw
    answer = execute(c, b"SELECT $1::text[], ($1::text[])[1] = 'gro' || chr(223)", array, 1)
    assert c._data_row(answer["D"][0]) == [array, b"\1"]
    assert c._data_row(execute(c, b"SELECT $1::bytea", raw, 1, name=raw)["D"][0]) == [raw]
    assert values(c, "SELECT name FROM pg_prepared_statements") == [raw]


def errors_notices_notifications_and_reports():
    c = server.connect(client_encoding="WIN1252")
    error = ask(c, b"SELECT '\x80', caf\xe9")["E"][0]
    assert b'Mcolumn "caf\xe9" does not exist\0' in error and b"P13\0" in error, error
    assert b'table "caf\xe9" does not exist' in ask(c, b"DROP TABLE IF EXISTS caf\xe9")["N"][0]
    assert ask(c, b"LISTEN caf\xe9; NOTIFY caf\xe9, '\x80'")["A"][0][4:] == b"caf\xe9\0\x80\0"
    ask(c, b"CREATE ROLE caf\xe9")
    assert b"session_authorization\0caf\xe9\0" in ask(c, b"SET SESSION AUTHORIZATION caf\xe9")["S"]


def what_a_message_cannot_say_is_a_question_mark():
    c = server.connect(client_encoding="LATIN1")
    assert failure(c, "SELECT chr(8364)::int")["M"] == 'invalid input syntax for type integer: "?"'
    assert ask(c, b"LISTEN n; SELECT pg_notify('n', chr(8364) || chr(233))")["A"][0][4:] == b"n\0?\xe9\0"


def what_cannot_be_converted_fails_the_statement():
    c = server.connect(client_encoding="WIN1252")
    assert failure(c, b"SELECT '\x81'")["M"] == (
        'character with byte sequence 0x81 in encoding "WIN1252" has no equivalent in encoding "UTF8"')
    assert b"C22P05\0" in execute(c, b"SELECT $1::text", b"\x81", 0)["E"][0]
    assert b"C22P05\0" in execute(c, b"SELECT $1::text", b"\x81", 1)["E"][0]
    assert failure(c, 'SELECT 1 AS U&"\\0416"')["C"] == "22P05"
    c.query("CREATE TEMPORARY TABLE t (v text)")
    assert failure(c, "INSERT INTO t VALUES (chr(1046)) RETURNING v")["M"] == (
        'character with byte sequence 0xd0 0x96 in encoding "UTF8" has no equivalent in encoding "WIN1252"')
    assert values(c, "SELECT count(*) FROM t") == [b"0"]
    c.query("SET client_encoding = sjis")
    assert failure(c, b"SELECT '\x95'")["M"] == 'invalid byte sequence for encoding "SJIS": 0x95 0x27'
    assert failure(c, rb"SELECT E'it\'s'")["C"] == "22P06"
    assert values(c, b"SELECT E'\x95\\', E'\\\\', '\\'") == [b"\x95\\"]
    c.query("SET backslash_quote = on")
    assert values(c, rb"SELECT E'it\'s'") == [b"it's"]


def the_setting_follows_transactions():
    c = server.connect()
    c.query("BEGIN; SET client_encoding = 'iso-8859-1'")
    assert c.parameters["client_encoding"] == "LATIN1"
    assert b'"\xe9"' in ask(c, b"SELECT '\xe9'::int")["E"][0]
    c.query("ROLLBACK")
    assert values(c, "SELECT 'é' || length('é')") == ["é1".encode()]
    c.query("SET client_encoding = latin1")
    c.query("RESET ALL")
    assert c.parameters["client_encoding"] == "UTF8" and values(c, "SELECT chr(233)") == ["é".encode()]
    assert failure(c, "SET client_encoding = mule_internal")["C"] == "0A000"
    assert failure(c, "SET client_encoding = klingon")["C"] == "22023"


def copy_writes_and_reads_every_format():
    c = server.connect()
    c.query("CREATE TEMPORARY TABLE t (a text, b text)")
    for name, codec, text in SAMPLES:
        for options, line in (("DELIMITER '|'", f"{text}|\\\\\\|{text}\n"),
                              ("FORMAT csv, DELIMITER '|', ESCAPE '\\'", f'{text}|"\\\\|{text}"\n')):
            raw, options = line.encode(codec), f"({options}, ENCODING '{name}')"
            c.query("TRUNCATE t")
            exchange(c, (b"Q", f"COPY t FROM STDIN {options}\0".encode()), *((b"d", bytes([b])) for b in raw),
                     (b"c", b""))
            assert c.query("SELECT * FROM t")[0].rows == [[text.encode(), f"\\|{text}".encode()]], name
            assert values(c, f"COPY t TO STDOUT {options}") == [raw], name
    assert values(c, "COPY (SELECT '¥n') TO STDOUT (ENCODING 'SJIS')") == [b"\\\\n\n"]
    assert values(c, "COPY (SELECT NULL é) TO STDOUT (HEADER, NULL 'ø', ENCODING 'LATIN1')") == [b"\xe9\n", b"\xf8\n"]
    assert failure(c, "COPY (SELECT '€') TO STDOUT (ENCODING 'LATIN1')")["C"] == "22P05"


def copy_names_the_line_of_a_bad_character():
    c = server.connect(client_encoding="SJIS")
    c.query("CREATE TEMPORARY TABLE t (n int, v text)")
    error = failure(c, "COPY t FROM STDIN", b"1\ta\n2\tb\n3\t\x95")
    assert (error["C"], error["W"]) == ("22021", "COPY t, line 3")
    assert failure(c, "COPY t FROM STDIN", b"x\ta\n2\t\x95\n")["C"] == "22P02"
    assert c.query("COPY t FROM STDIN", b"1\t\x95\\\n\\.\n\xff\xff")[0].tag == "COPY 1"
    binary = b"".join(values(c, "COPY t TO STDOUT (FORMAT binary)"))
    assert b"\0\0\0\2\x95\\" in binary
    c.query("COPY t FROM STDIN (FORMAT binary)", binary)
    assert values(c, "SELECT ascii(v) FROM t") == [b"%d" % ord("表")] * 2


def psycopg2_stores_what_it_means():
    server.connect().query("CREATE TABLE words (v text)")
    for name, codec, text in SAMPLES:
        with psycopg2.connect(host=server.host, port=server.port, user="postgres") as db, db.cursor() as cursor:
            db.set_client_encoding(name)
            cursor.execute("TRUNCATE words; INSERT INTO words VALUES (%s) RETURNING v", (text + "'",))
            assert cursor.fetchall() == [(text + "'",)], name
            cursor.copy_expert("COPY words FROM STDIN", io.BytesIO(f"{text}'\n".encode(codec)))
        db.close()
        assert values(server.connect(), "SELECT v FROM words") == [f"{text}'".encode()] * 2, name


SCRIPT = r"""\encoding
\echo :ENCODING
\set word 'TEXT'
SELECT E'TEXT' AS "TEXT", :'word' AS same, length(:'word') AS n, 1 AS TEXT_;
SELECT 1 AS a, 'x|TEXT' AS b \g (format=csv csv_fieldsep=|)
CREATE TEMPORARY TABLE t (v text);
COPY t FROM STDIN;
TEXT
\.
\encoding UTF8
SELECT v FROM t;
"""


def the_shell_prints_what_psql_prints():
    target = ["-q", "-h", server.host, "-p", str(server.port), "-U", "postgres"]
    local = ["-q", "--data", os.path.join(server.folder, "local")]
    for name, codec, text in ("WIN1252", "cp1252", "Größe€"), ("SJIS", "cp932", "ポ表"), ("GBK", "gbk", "亅乗"):
        outputs = [subprocess.run(command, input=SCRIPT.replace("TEXT", text).encode(codec), capture_output=True,
                                  check=True, env={**os.environ, "PGCLIENTENCODING": name}).stdout
                   for command in (["psql", "-X", *target], [server.program, "shell", *target],
                                   [server.program, "shell", *local])]
        assert text.encode(codec) in outputs[0] and text.encode() in outputs[0], outputs[0]
        assert outputs[1] == outputs[0] and outputs[2] == outputs[0], outputs


def the_shell_reports_errors_in_the_client_encoding():
    script = b"SET client_encoding = latin1;\nSELECT '\xe9\xe9', caf\xe9;\nSELECT chr(8364);\n\\encoding klingon\n"
    for target in ["-h", server.host, "-p", str(server.port)], ["--data", os.path.join(server.folder, "local")]:
        done = subprocess.run([server.program, "shell", "-q", *target], input=script, capture_output=True)
        assert b"LINE 1: SELECT '\xe9\xe9', caf\xe9;\n" + b" " * 21 + b"^\n" in done.stderr, done.stderr
        assert b'no equivalent in encoding "LATIN1"' in done.stderr and b"klingon: invalid encoding" in done.stderr
        assert done.returncode == 1


with Server(sys.argv[1]) as server:
    tap.run(single_byte_encodings_agree_with_python, statements_names_and_results,
            parameters_and_results_in_both_formats, errors_notices_notifications_and_reports,
            what_a_message_cannot_say_is_a_question_mark, what_cannot_be_converted_fails_the_statement,
            the_setting_follows_transactions, copy_writes_and_reads_every_format,
            copy_names_the_line_of_a_bad_character, psycopg2_stores_what_it_means, the_shell_prints_what_psql_prints,
            the_shell_reports_errors_in_the_client_encoding)
