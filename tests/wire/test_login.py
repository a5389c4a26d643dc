"""What a client can put into its start-up packet and its password, and what others get to see of it.

    tests/wire/test_login.py PROGRAM
"""
import json
import os
import pathlib
import socket
import struct
import subprocess
import sys
import threading

import psycopg2
import server
import tap
from answers import value
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])


def message(kind, body):
    return kind + struct.pack("!i", len(body) + 4) + body


def login(s, **pairs):
    """Sends bytes as they are. Returns the SQLSTATE of the refusal, or the application name that is reported."""
    pairs = {"user": b"postgres", "database": b"postgres", **pairs}
    body = b"".join(name.encode("latin-1") + b"\0" + value + b"\0" for name, value in pairs.items())
    with socket.create_connection((s.host, s.port), 60) as sock:
        sock.sendall(message(b"", struct.pack("!i", 3 << 16) + body + b"\0"))
        answer = b""
        while not answer.endswith(message(b"Z", b"I")) and (piece := sock.recv(4096)):
            answer += piece
    field = b"\0C" if b"SFATAL\0" in answer else b"application_name\0"
    return answer.split(field)[1].split(b"\0")[0].decode()


def a_long_application_name_is_shortened_with_a_notice():
    notices = []
    db = shared.connect(application_name="a" * 64, on_notice=notices.append)
    db.query(f"set application_name = '{'b' * 63}'; set application_name = '{'c' * 64}'")
    assert [(notice["C"], notice["M"].split('"')[3]) for notice in notices] == [("42622", c * 63) for c in "ac"]


def start_up_values_are_checked():
    assert login(shared, application_name=b"B\xfcro\n") == "B?ro?"
    assert login(shared, options=b"-c application_name=\xc3\xa9" + b"x" * 100) == "??" + "x" * 61
    for pairs in ({"user": b"\xfc"}, {"database": b"a\xc3"}, {"search_path": b"\xfc"}, {"options": b"-c a.b=\xfc"},
                  {"a.\xfc": b"1"}):
        assert login(shared, **pairs) == "22021", pairs
    assert value(shared.connect(options="-c a.b=é"), "show a.b") == "é"
    assert value(shared.connect(), "set application_name = 'é'; show application_name") == "??"


def shown_texts_are_valid():
    c, other = shared.connect(), shared.connect()
    shown = f"select query from pg_stat_activity where pid = {c.pid}"
    try:
        c.query(b"select 'B\xfcro'")
    except PgError as e:
        assert e.sqlstate == "22021"
    assert value(other, shown) == "select 'B?ro'"
    for text in ("select 'é" + "é" * 5000 + "'", "select 'x" + "é" * 5000 + "'"):  # one is cut within a character
        c.query(text)
        assert text.startswith(value(other, shown))
    assert value(other, "show cluster_name") == "B?ro"
    lines = pathlib.Path(shared.folder, "log").read_text(encoding="utf-8").splitlines()
    assert any("B\\xfcro" in json.loads(line)["message"] for line in lines)


def the_shell_shows_bad_bytes():
    def serve(listener):
        sock = listener.accept()[0]
        sock.recv(4096)
        sock.sendall(message(b"R", bytes(4)) + message(b"Z", b"I"))
        sock.recv(4096)
        sock.sendall(message(b"T", b"\0\1n\xe4\0" + struct.pack("!ihihih", 0, 0, 25, -1, -1, 0))
                     + message(b"D", b"\0\1\0\0\0\4B\xfcro") + message(b"C", b"SELECT 1\0") + message(b"Z", b"I"))
        sock.recv(4096)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, args=(listener,), daemon=True).start()
        done = subprocess.run([PROGRAM, "shell", "-h", "127.0.0.1", "-p", str(listener.getsockname()[1]), "--sslmode",
                               "disable", "-c", "select"], capture_output=True, text=True, check=False, timeout=60)
    assert done.returncode == 0 and "n\\xE4" in done.stdout and "B\\xFCro" in done.stdout, done


def replication_is_a_boolean():
    for given, answer in ((b"off", ""), (b"no", ""), (b"0", ""), (b"FALSE", ""), (b"on", ""),
                          (b"database", ""), (b"perhaps", "22023")):
        assert login(shared, replication=given) == answer, given


def long_names_are_truncated():
    c = shared.connect()
    for name, kept in (("n" * 70, "n" * 63), ("é" * 40, "é" * 31)):
        c.query(f'create role "{name}" login')
        c.query(f'create database "{name}"')
        both = value(shared.connect(user=name, database=name), "select current_user || '/' || current_database()")
        assert both == f"{kept}/{kept}"


def libpq_and_the_server_prepare_passwords_alike():
    passwords = ["a\u0340", "\u2135a", "\ufb1d", "\u05d0\u00a0\u05d1", "\u05d0a\u00aa", "\u2168\u00ad", "\u00ad",
                 "\u00aa\u200b", "\u00aa\u0221", "\U0001f100", "\u05d0\u2800\u00a0\u05d0", "\U0002f868"]
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("alter role postgres password 'ends trust'; create role r login")
        for password in passwords:
            c.query(f"alter role r password '{password}'")
            psycopg2.connect(host=s.host, port=s.port, user="r", dbname="postgres", password=password).close()


with server.Server(PROGRAM, "--set", "log_format=json", "--set", b"cluster_name=B\xfcro") as shared:
    tap.run(start_up_values_are_checked, shown_texts_are_valid, the_shell_shows_bad_bytes, replication_is_a_boolean,
            long_names_are_truncated, a_long_application_name_is_shortened_with_a_notice,
            libpq_and_the_server_prepare_passwords_alike)
