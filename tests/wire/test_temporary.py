"""Temporary servers: they work like others, sync nothing, and leave nothing behind.

    tests/wire/test_temporary.py PROGRAM
"""
import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile

import tap
from answers import value
from pgwire import Connection

PROGRAM = os.path.abspath(sys.argv[1])
SERVE = [PROGRAM, "serve", "--temporary", "--port", "0"]


@contextlib.contextmanager
def temporary(*options, wrapper=()):
    """Gives the process, its port, and the folder that is its working and its temporary directory."""
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
            [*wrapper, *SERVE, "--until-eof", *options], cwd=folder, env=os.environ | {"TMPDIR": folder},
            stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            ready = next(line for line in process.stderr if "ready for connections" in line)
            yield process, int(re.search(r"port (\d+)", ready)[1]), folder
        finally:
            process.kill()


def refusal(*options, **environment):
    done = subprocess.run([*SERVE, *options], capture_output=True, text=True, env=os.environ | environment, timeout=120)
    assert done.returncode != 0, done
    return done.stderr


def it_spills_checkpoints_and_leaves_nothing_after_a_kill():
    with temporary("--set", "max_wal_size=2MB", "--set", "max_files_per_process=64") as (process, port, folder):
        c = Connection(port=port, work_mem="64kB")
        assert value(c, "show port") == str(port)
        c.query("create table t(id int primary key, pad text)")
        for _ in range(3):  # The log recycles segments, which renames them.
            c.query("truncate t; insert into t select g, string_agg(md5(g || ' ' || k), '')"
                    " from generate_series(1, 2000) g, generate_series(1, 100) k group by g")
            c.query("checkpoint")
        assert value(c, "select count(*) from (select distinct pad from t order by 1) s") == "2000"
        c.query("alter system set work_mem = '7MB'")
        c.query("select pg_reload_conf()")
        assert value(Connection(port=port), "show work_mem") == "7MB"
        assert os.listdir(folder) == []
        process.kill()
        process.wait()
        assert os.listdir(folder) == []


def it_syncs_nothing_and_stops_at_the_end_of_its_input():
    if not shutil.which("strace") or subprocess.run(["strace", "true"], capture_output=True).returncode != 0:
        raise tap.Skip("strace does not work here")
    with tempfile.NamedTemporaryFile("r") as trace:
        strace = ["strace", "-E", "ASAN_OPTIONS=detect_leaks=0", "-f", "-o", trace.name,
                  "-e", "trace=fsync,fdatasync,io_uring_setup,listen"]
        with temporary(wrapper=strace) as (process, port, _):
            c = Connection(port=port)
            c.query("create table t as select 1")
            c.query("checkpoint")
            c.close()
            process.stdin.close()
            assert "stopped" in process.stderr.read() and process.wait() == 0
        assert set(re.findall(r"(\w+)\(", trace.read())) == {"listen"}


def what_needs_a_directory_is_refused():
    for options in (["--data", "d"], ["--cluster", "127.0.0.1:1"], ["--run-as", "nobody"]):
        assert "--temporary cannot be combined" in refusal(*options)
    assert "no directory for a certificate" in refusal("--tls")
    assert '"/nonexistent"' in refusal(TMPDIR="/nonexistent")


tap.run(it_spills_checkpoints_and_leaves_nothing_after_a_kill, it_syncs_nothing_and_stops_at_the_end_of_its_input,
        what_needs_a_directory_is_refused)
