"""A program that embeds the library does not notice the worker processes of GEOS.

    tests/lib/test_python_workers.py BUILD
"""
import os
import signal

from answers import wait_until
from geos_processes import processes_of
from python_package import one, raises, run, rustdb


def compute_in_a_worker():
    with rustdb.connect(autocommit=True) as c:
        c.execute("create extension if not exists postgis")
        assert one(c, "select ST_NPoints(ST_Buffer(ST_Point(0, 0), 1, 1000))") == 4001
        with raises(rustdb.Error, "GEOS cannot process"):  # A worker ends after a failure.
            c.execute("select ST_Union('POLYGON((0 0,4 4,4 0,0 4,0 0))', ST_Buffer(ST_Point(2, 2), 1, 1000))")
    assert processes_of(os.getpid())


def they_are_not_its_children():
    ended = []
    signal.signal(signal.SIGCHLD, lambda *_: ended.append(1))
    compute_in_a_worker()
    wait_until(lambda: len(processes_of(os.getpid())) == 1)
    assert not ended
    with raises(ChildProcessError):
        os.waitpid(-1, os.WNOHANG)


def a_forked_child_has_its_own_and_takes_them_along():
    compute_in_a_worker()
    child = os.fork()
    if child == 0:
        status = 1
        try:
            signal.signal(signal.SIGCHLD, signal.SIG_IGN)
            compute_in_a_worker()
            status = 0
        finally:
            os._exit(status)
    assert os.waitpid(child, 0)[1] == 0
    wait_until(lambda: not processes_of(child))
    compute_in_a_worker()


run(they_are_not_its_children, a_forked_child_has_its_own_and_takes_them_along)
