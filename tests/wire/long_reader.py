#!/usr/bin/env python3
"""Holds one snapshot while pgbench writes as fast as it can, and shows what that costs.

The reader asks the same question again and again and must get the same answer, and no writer may fail. Each line has the writers' rate,
the size of the undo file and the server's resident memory.
"""
import argparse
import os
import pathlib
import subprocess
import time

import server

STATE = """select (select count(*) from pgbench_history), (select sum(delta) from pgbench_history), (select sum(abalance) from pgbench_accounts),
                  (select sum(tbalance) from pgbench_tellers), (select sum(bbalance) from pgbench_branches)"""
LOOKS = 12


def state(connection):
    transactions, *sums = connection.query(STATE)[0].rows[0]
    assert len(set(sums)) == 1, f"the sums differ: {sums}"
    return int(transactions), int(sums[0])


def resident_mb(pid):
    return int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") >> 20


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seconds", type=int, default=3600)
    parser.add_argument("--scale", type=int, default=10)
    parser.add_argument("--clients", type=int, default=16)
    options = parser.parse_args()
    with server.Server(options.program) as s:
        def pgbench(*arguments):
            done = subprocess.run(["pgbench", "-h", s.folder, "-p", str(s.port), "-U", "postgres", *arguments, "postgres"], capture_output=True, text=True)
            assert done.returncode == 0, done.stderr

        def write(seconds):
            pgbench("-n", "-M", "prepared", "-c", str(options.clients), "-T", str(seconds))

        pgbench("-i", "-s", str(options.scale))
        step = max(1, options.seconds // LOOKS)
        write(min(step, 10))
        reader, young = s.connect(timeout=600), s.connect(timeout=600)
        reader.query("begin isolation level repeatable read")
        first = last = state(reader)
        print(f"without the reader: {first[0] // min(step, 10)} transactions a second", flush=True)
        for look in range(1, LOOKS + 1):
            write(step)
            began = time.monotonic()
            assert state(reader) == first, "the reader's answer has changed"
            took, now = time.monotonic() - began, state(young)
            print(f"{look * step:5} s: {(now[0] - last[0]) // step} a second, {now[0] - first[0]} in all; undo file {os.path.getsize(s.data + '/undo') >> 20} MB, "
                  f"resident {resident_mb(s.process.pid)} MB; the reader's query took {took:.1f} s", flush=True)
            last = now
        reader.query("commit")
        assert s.stop(600) == 0, s.log()[-2000:]


main()
