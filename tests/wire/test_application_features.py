"""Rules, text search objects and their kin where they meet pg_dump, feeds, restarts and the protocol.

    tests/wire/test_application_features.py PROGRAM
"""
import subprocess
import sys

import subscribers
import tap
from pgwire import PgError
from server import Server

SCHEMA = r"""
    CREATE EXTENSION unaccent;
    CREATE TEXT SEARCH DICTIONARY stems (template = snowball, language = french, stopwords = french);
    CREATE TEXT SEARCH CONFIGURATION plain (copy = simple);
    ALTER TEXT SEARCH CONFIGURATION plain ALTER MAPPING FOR word, asciiword WITH unaccent, stems;
    CREATE TABLE note (id int PRIMARY KEY, body text DEFAULT 'a\b', gone boolean DEFAULT false, area circle);
    CREATE INDEX ON note USING gin (to_tsvector('plain', body));
    CREATE TABLE trail (id int, body text);
    CREATE FUNCTION is_sound(note) RETURNS boolean LANGUAGE sql IMMUTABLE AS 'SELECT $1.id > 0';
    ALTER TABLE note ADD CHECK (is_sound(note));
    CREATE FUNCTION marked(text) RETURNS text LANGUAGE sql AS $$ SELECT $1 || '!' $$;
    CREATE RULE keep AS ON DELETE TO note DO INSTEAD UPDATE note SET gone = true WHERE id = old.id;
    CREATE RULE log AS ON INSERT TO note WHERE new.body <> 'c\d'
        DO ALSO (INSERT INTO trail VALUES (new.id, marked(new.body)); INSERT INTO trail VALUES (-new.id, 'e\f'));
    CREATE RULE off AS ON UPDATE TO note DO INSTEAD NOTHING;
    ALTER TABLE note DISABLE RULE off;
    CREATE VIEW shown AS SELECT id, body FROM note TABLESAMPLE bernoulli (100) WHERE NOT gone;
    CREATE RULE add AS ON INSERT TO shown DO INSTEAD INSERT INTO note VALUES (new.*) RETURNING id, body;
    REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC;
    INSERT INTO note VALUES (1, 'les forêts', false, '<(1,2),3>')"""
USE = """
    INSERT INTO shown VALUES (2, 'une foret'); INSERT INTO note VALUES (3); DELETE FROM note WHERE id = 1;
    SELECT (SELECT array_agg(t ORDER BY id) FROM trail t), (SELECT array_agg(n ORDER BY id) FROM note n),
        (SELECT count(*) FROM shown), (SELECT count(*) FROM note WHERE to_tsvector('plain', body) @@ 'foret'),
        has_language_privilege('public', 'plpgsql', 'usage')"""


def client(program, database, *options, text=None):
    command = [program, "-h", server.host, "-p", str(server.port), "-U", "postgres", "-d", database, *options]
    done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def database(name, script=""):
    server.connect().query(f"CREATE DATABASE {name}")
    client("psql", name, "-Xq", "-v", "ON_ERROR_STOP=1", text=script)
    return server.connect(database=name)


def a_dump_restores_what_behaves_the_same():
    original = database("original", SCHEMA)
    copies = [database("copied", client("pg_dump", "original"))]
    original.query("ALTER DATABASE original SET standard_conforming_strings = off")
    dump = client("pg_dump", "original")
    assert "standard_conforming_strings = off" in dump
    copies.append(database("with_escapes", dump))
    expected = original.query(USE)[-1].rows
    assert b"une foret!" in expected[0][0] and expected[0][2:] == [b"2", b"2", b"f"], expected
    for copy in copies:
        assert copy.query(USE)[-1].rows == expected


def a_feed_shows_what_the_rules_did():
    c = database("fed", SCHEMA + "; ALTER TABLE note SET (history = '1 day')")
    with subscribers.changes(server, "http/1.1", "note", database="fed") as feed:
        feed.next()
        c.query("DELETE FROM note")
        assert [change["op"] for change in feed.commit()[0]] == ["update"]


def a_crash_keeps_them():
    database("crashed", SCHEMA + """;
        ALTER DATABASE crashed SET default_text_search_config = 'public.plain';
        UPDATE note SET body = 'les châteaux'""")
    server.kill()
    c = server.start().connect(database="crashed")
    c.query("DELETE FROM note; SET enable_seqscan = off")
    found = c.query("SELECT gone FROM note WHERE to_tsvector('plain', body) @@ to_tsquery('château')")[0].rows
    assert found == [[b"t"]], found


def the_server_tells_its_address():
    found = server.connect().query("SELECT inet_server_addr(), inet_server_port()")[0].rows
    assert found == [[b"127.0.0.1", b"%d" % server.port]], found


def long_errors_arrive_whole():
    try:
        server.connect().query(
            "DO $$ BEGIN RAISE '%', repeat('m', 3000) USING detail = repeat('d', 70000), hint = 'h'; END $$")
    except PgError as e:
        assert [len(e.fields[field]) for field in "MDH"] == [3000, 70000, 1]
    else:
        raise AssertionError("no error")


with Server(sys.argv[1]) as server:
    tap.run(a_dump_restores_what_behaves_the_same, a_feed_shows_what_the_rules_did, a_crash_keeps_them,
            the_server_tells_its_address, long_errors_arrive_whole)
