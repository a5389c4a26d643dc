"""A program that embeds the library does not notice the worker processes of GEOS, and gets its signals meanwhile.

    tests/lib/test_python_workers.py BUILD
"""
import contextlib
import os
import signal

from answers import wait_until
from geos_processes import processes_of
from python_package import ENGINE, one, raises, run, rustdb

# GEOS computes with `zigzags` in a worker, and with `tangle` in this process.
SHAPES = """create extension if not exists postgis;
create temp table shapes as select
    (select ST_MakeLine(ST_Point(sin(1.7 * i * i), cos(2.3 * i * i)) order by i) from generate_series(1, 700) i) tangle,
    (select ST_Collect(ST_Translate(g, 0, 20000 * k)) from generate_series(1, 20) k,
        (select ST_MakeLine(ST_Point(i, i % 2 * i) order by i) g from generate_series(1, 10000) i) z) zigzags"""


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


@contextlib.contextmanager
def alarms(handler):
    """Runs the handler whenever the process next can, 10 ms after the handler's last end."""
    def handle(*_):
        handler()
        signal.setitimer(signal.ITIMER_REAL, 0.01)

    signal.signal(signal.SIGALRM, handle)
    signal.setitimer(signal.ITIMER_REAL, 0.01)
    try:
        yield
    finally:
        signal.signal(signal.SIGALRM, signal.SIG_IGN)
        signal.setitimer(signal.ITIMER_REAL, 0)


def signal_handlers_run_while_geos_computes():
    def interrupt_at_last():
        calls.append(1)
        if len(calls) == 10:
            raise KeyboardInterrupt

    with ENGINE.connect(autocommit=True) as c:
        c.execute(SHAPES)
        for call in "ST_SimplifyPreserveTopology(zigzags, 0.1)", "ST_Buffer(ST_Scale(tangle, 1e3, 1e3), 0.1, 0)":
            calls = []
            with raises(KeyboardInterrupt), alarms(interrupt_at_last):
                c.execute(f"select ST_NPoints({call}) from shapes")


def a_signal_handler_may_use_geos_itself():
    def compute():
        for segments in 8, 1000:
            circle = f"ST_Buffer(ST_Point(2, 2), 1, {segments})"
            assert one(other, f"select ST_NPoints({circle})") == 4 * segments + 1
            with raises(rustdb.Error, "GEOS cannot process"):  # A failure frees the blocks of its call.
                other.execute(f"select ST_Union('POLYGON((0 0,4 4,4 0,0 4,0 0))', {circle})")

    with ENGINE.connect(autocommit=True) as c, ENGINE.connect(autocommit=True) as other:
        c.execute(SHAPES)
        for shape in "tangle", "ST_Segmentize(tangle, 0.5)":
            sql = f"select md5(ST_UnaryUnion({shape})::text) from shapes"
            expected = one(c, sql)
            with alarms(compute):
                assert one(c, sql) == expected


run(they_are_not_its_children, a_forked_child_has_its_own_and_takes_them_along, signal_handlers_run_while_geos_computes,
    a_signal_handler_may_use_geos_itself)
