#!/usr/bin/python3
"""kill -9 while triggers write: what a statement's triggers did is there exactly if the statement's own rows are.

    tests/crash/kill_triggers.py PROGRAM [ROUNDS]      (3)
"""
import concurrent.futures
import random
import sys

import tap
from server import Server
from pgwire import Connection, PgError

ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 3
CLIENTS = 3
SCHEMA = """
    CREATE TABLE account (k int PRIMARY KEY, balance bigint, version bigint);
    INSERT INTO account SELECT generate_series(0, 19), 0, 0;
    CREATE TABLE history (source text, delta bigint);
    CREATE FUNCTION count_version() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN new.version := old.version + 1; RETURN new; END $$;
    CREATE FUNCTION note_row() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN INSERT INTO history VALUES (tg_name, new.balance - old.balance); RETURN NULL; END $$;
    CREATE FUNCTION note_all() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO history SELECT tg_name, n.balance - o.balance FROM o JOIN n USING (k); RETURN NULL; END $$;
    CREATE TRIGGER version BEFORE UPDATE ON account FOR EACH ROW EXECUTE FUNCTION count_version();
    CREATE TRIGGER each_row AFTER UPDATE ON account FOR EACH ROW EXECUTE FUNCTION note_row();
    CREATE TRIGGER statement AFTER UPDATE ON account REFERENCING OLD TABLE o NEW TABLE n EXECUTE FUNCTION note_all();
    CREATE CONSTRAINT TRIGGER at_commit AFTER UPDATE ON account INITIALLY DEFERRED
        FOR EACH ROW EXECUTE FUNCTION note_row()"""
ROWS_PER_UPDATE = 4
ENDINGS = ["COMMIT"] * 3 + ["ROLLBACK", "ROLLBACK TO s; COMMIT", "SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK TO s; COMMIT"]


def write_and_kill(server: Server, connection: Connection, rng: random.Random) -> int:
    """Returns the number of updates whose commit was acknowledged."""
    committed = 0
    try:
        for _ in range(rng.randrange(20, 80)):
            update = f"UPDATE account SET balance = balance + {rng.randrange(1, 99)} WHERE k % 5 = {rng.randrange(5)}"
            ending = rng.choice(ENDINGS)
            try:
                connection.query(f"BEGIN; {update}; SAVEPOINT s; {update}; {ending}")
                committed += {"COMMIT": 2, "ROLLBACK": 0}.get(ending, 1)
            except PgError as e:
                assert e.sqlstate == "40P01", e
                connection.query("ROLLBACK")
        server.kill()
    except OSError:
        pass  # another client was first
    return committed


def triggers_commit_with_their_statements() -> None:
    committed = 0
    with Server(sys.argv[1]) as server, concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        server.connect().query(SCHEMA)
        for number in range(ROUNDS):
            clients = [server.connect() for _ in range(CLIENTS)]
            jobs = [pool.submit(write_and_kill, server, c, random.Random(CLIENTS * number + i))
                    for i, c in enumerate(clients)]
            committed += sum(job.result() for job in jobs)
            check = server.start().connect()
            versions, balance = check.query("SELECT sum(version), sum(balance) FROM account")[0].rows[0]
            noted = check.query("SELECT count(*), sum(delta) FROM history GROUP BY source")[0].rows
            assert [tuple(row) for row in noted] == [(versions, balance)] * 3, (noted, versions, balance)
            assert int(versions) >= committed * ROWS_PER_UPDATE > 0


tap.run(triggers_commit_with_their_statements)
