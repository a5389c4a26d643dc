"""How long a cancel request takes to end a statement, by what the statement is doing.

The time runs from before the request's connection is opened until the statement's client has read ReadyForQuery, so it includes giving back
locks, memory and files. Each state is confirmed from another connection first; a statement that ends in any other way than 57014 fails the run.
"""
import contextlib
import random
import socket
import time
from dataclasses import dataclass

ROWS = 1000000
SORTED_ROWS = 100000
SPREAD_S = 0.01  # the request comes at a random moment this long after the state was reached


@dataclass
class State:
    """`reached` is a query that gives true once session {pid} is in the state; {mark} is new for each run."""
    statement: str
    reached: str
    work_mem: str = "64MB"


def waits(*events):
    return f"select wait_event in ({', '.join(map(repr, events))}) from pg_stat_activity where pid = {{pid}}"


# A sequence is seen by others at once: with it a statement tells which row it has come to.
MARKED = "select last_value = {mark} from progress"
SCAN = "select count(*) from big where t like '%x%y%'"
STATES = {
    "waiting": State("update locked set a = 2", waits("transactionid", "tuple")),
    "scanning": State(" union all ".join(["select setval('progress', {mark})"] + [SCAN] * 50), MARKED),
    # The mark is set by the last row that goes into the sort. The keys differ only far behind, so ordering them takes much longer than reading them.
    # A run that is found asleep has finished its sort, and does not count.
    "sorting": State("select pg_sleep(count(t)) from (select t from (select t from unsorted union all select setval('progress', {mark})::text) as a"
                     " order by t offset 0) as b", MARKED),
    # The mark is set when 20 times work_mem have gone into the sort, and most of its input is still to come.
    "spilling": State("select t from ((select t from big limit 40000) union all select setval('progress', {mark})::text"
                      + " union all select t from big" * 10 + ") as a order by t", MARKED, work_mem="64kB"),
    # The client reads nothing until it has cancelled; then the error comes behind the rows that were on their way.
    "sending": State("select * from unsorted, generate_series(1, 100)", waits("ClientWrite")),
}


def load(db):
    db.do("create sequence progress", "create table locked as select 1 as a",
          f"create table big as select i, md5(i::text) as t from generate_series(1, {ROWS}) i",
          f"create table unsorted as select repeat('x', 100) || t as t from big limit {SORTED_ROWS}")
    db.settle()


def until(observer, sql):
    deadline = time.monotonic() + 60
    while observer.query(sql)[0].rows != [[b"t"]]:
        if time.monotonic() > deadline:
            raise RuntimeError(f"never true: {sql}")
        time.sleep(0.0005)


def read_cancelled(sock):
    """Reads up to ReadyForQuery without decoding the rows before it, which would take Python longer than all the rest."""
    tail = b""
    while not tail.endswith(b"Z\0\0\0\5I"):
        piece = sock.recv(1 << 16)
        if not piece:
            raise ConnectionError("the server closed the connection")
        tail = (tail + piece[-1000:])[-1000:]
    if b"\0C57014\0" not in tail:
        raise RuntimeError(f"the statement was not cancelled: {tail[-200:]}")


def latencies_ms(db, state, count):
    found = []
    with contextlib.closing(db.session()) as victim, contextlib.closing(db.connect()) as observer, contextlib.closing(db.connect()) as holder:
        victim.query(f"set work_mem = '{state.work_mem}'")
        victim.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 18)  # or the kernel lets it grow to many megabytes
        holder.query("begin; update locked set a = 1")
        first = int(observer.query("select nextval('progress')")[0].rows[0][0]) + 1
        for mark in range(first, first + 2 * count):
            victim.send_query(state.statement.format(mark=mark))
            until(observer, state.reached.format(pid=victim.pid, mark=mark))
            time.sleep(random.uniform(0, SPREAD_S))
            overtaken = observer.query(waits("PgSleep").format(pid=victim.pid))[0].rows == [[b"t"]]
            begin = time.monotonic()
            victim.cancel()
            read_cancelled(victim.sock)
            if not overtaken:
                found.append((time.monotonic() - begin) * 1000)
            if len(found) == count:
                return found
    raise RuntimeError(f"too often over before it could be cancelled: {state.statement}")
