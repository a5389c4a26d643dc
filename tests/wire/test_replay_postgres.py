"""`rustdb replay` of PostgreSQL's traffic and logs, on PostgreSQL and RustDB.

    tests/wire/test_replay_postgres.py PROGRAM
"""
import gzip
import os
import pathlib
import subprocess

os.environ["RDB_ORACLE_OPTIONS"] = "-c logging_collector=on -c log_destination=csvlog,jsonlog -c log_filename=all"
import oracle  # noqa: E402
import replays  # noqa: E402
import server  # noqa: E402
import tap  # noqa: E402
from answers import wait_until  # noqa: E402
from replays import Recording, counts, new_database, new_file, replay, run, shape  # noqa: E402

ours = server.Server(replays.PROGRAM)
THERE, HERE = oracle.address("postgres"), f"host=127.0.0.1 port={ours.port} user=postgres dbname=postgres"
TRANSACTION = """begin;
update item set kind = kind + 1, name = :name where id = :id returning kind;
select name, made from item where id = :id;
end;
"""
TOTAL = "select sum(kind), max(name) from item"


def three_copies():
    return new_database(THERE), new_database(THERE), new_database(HERE)


def pgbench(address, mode, script=TRANSACTION):
    (path := new_file()).write_text("\\set id random(1, 2)\n" + script)
    subprocess.run(["pgbench", "-n", "-c", "4", "-t", "5", "-M", mode, "-D", "name='z\"'', $2 = \n'", "-f", path,
                    address], check=True, capture_output=True)


def pgbench_in_all_modes():
    live, a, b = three_copies()
    with Recording(live) as recording:
        for mode in ("simple", "extended", "prepared"):
            pgbench(recording.address, mode)
        pgbench(recording.address, "prepared", f"\\startpipeline\n{TRANSACTION}\\endpipeline\n")
    assert counts(replay(recording.file, a, b, "--rate", "0")["answers"]) == {"equal": 80}
    report = replay(recording.file, a, b, "--allow-writes")
    assert counts(report["answers"]) == {"equal": 260} and shape(report, "begin; update")["calls"] == 20
    assert report["from"]["cpu_ms"] > 0 and report["to"]["cpu_ms"] > 0
    assert run(live, TOTAL) == run(a, TOTAL) == run(b, TOTAL)
    report = replay(recording.file, a, b, "--allow-writes", "--clients", "4")
    assert counts(report["answers"]) == {"not_compared": 260} and report["from"]["cpu_ms"] > 0
    assert run(a, TOTAL)[0][0] == run(b, TOTAL)[0][0] == 30 + 2 * 80


def an_application_gets_the_same_answers():
    live, a, b = three_copies()
    with Recording(live) as recording:
        replays.shop_application(recording.address)
        subprocess.run(["psql", "-X", "-c", "\\d+ item", "-c", "\\copy item to stdout", recording.address],
                       check=True, capture_output=True)
    assert replay(recording.file, a, b, "--allow-writes")["answers"]["undecided"] == 0
    assert run(b, "select sum(amount) from part") == [(96,)]


def logs_are_replayed():
    for suffix, setting in (("csv", "log_statement=all"), ("json", "log_min_duration_statement=0")):
        live, a, b = three_copies()
        log, logged = pathlib.Path(oracle.HOST, f"data/log/all.{suffix}"), f"{live} options=-c{setting}"
        for mode in ("simple", "prepared"):
            pgbench(logged, mode)
        run(logged, "do $$ begin raise log 'statement: delete from item'; end $$", f"select 'end of {suffix}'")
        wait_until(lambda log=log, suffix=suffix: f"end of {suffix}" in log.read_text(), "the log is written")
        only = "--database", live.split("=")[-1]
        report = replay(log, a, b, "--allow-writes", *only)
        assert report["requests"] == 162 and report["to"]["errors"] == 0, report["answers"]
        assert run(live, TOTAL) == run(b, TOTAL)
        (cut := new_file()).write_bytes(gzip.compress(log.read_bytes().split(f"end of {suffix}".encode())[0]))
        report = replay(cut, a, b, "--rate", "0", *only)
        assert report["cut_off"] and counts(report["answers"]) == {"equal": 40}


with ours:
    tap.run(pgbench_in_all_modes, an_application_gets_the_same_answers, logs_are_replayed)
