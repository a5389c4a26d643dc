"""What the tests of moving databases share: stopping the manager in a stage, and a client that knows its rows."""
import collections
import contextlib
import random

from answers import expect, one, rows, wait_until

CREATED, MARKED, CATALOG, COPYING, COPIED, CAUGHT_UP, SWITCHING, SWITCHED, DROPPING = STAGES = range(11, 20)
SCHEMA = """
    create table keyed (id int primary key, v int, long text); create index on keyed (v);
    create unlogged table loose (gone text, k bigint, v int); alter table loose drop column gone;
    create sequence numbers"""


def long_value(size):
    return f"(select string_agg(md5(g::text), '' order by g) from generate_series(1, {size}) g)"


def job_of(admin, job, columns="state"):
    return one(admin, f"select {columns} from rustdb_cluster_jobs where id = {job}")


def order(admin, database, group):
    return one(admin, f"select rustdb_move_database('{database}', {group})")


def await_job(admin, job, state="done"):
    wait_until(lambda: job_of(admin, job) != "running", f"job {job}", 300)
    assert job_of(admin, job) == state, job_of(admin, job, "state, detail")


def move(admin, database, *groups):
    for group in groups:
        await_job(admin, order(admin, database, group))


def waits_in(admin, stage):
    return bool(rows(admin, f"select from pg_locks where locktype = 'advisory' and objid = {stage} and not granted"))


def await_stage(admin, stage):
    wait_until(lambda: waits_in(admin, stage), f"stage {stage}")


@contextlib.contextmanager
def stopping_at(admin, stage):
    """With RDB_PLANT=move_stages, the partition manager waits in this stage until the block ends."""
    admin.query(f"select pg_advisory_lock({stage})")
    yield
    admin.query(f"select pg_advisory_unlock({stage})")


class Writer:
    """Changes the rows of SCHEMA that end in its number, and a large object of its own. It knows what they must be."""

    def __init__(self, number):
        self.number, self.random = number, random.Random(number)
        self.keyed, self.loose, self.bytes = {}, collections.Counter(), None
        self.last_number = self.commits = 0

    def change_keyed(self, keyed):
        key = self.random.randrange(40) * 10 + self.number
        if key not in keyed:
            keyed[key] = 0, self.random.choice((1, 1, 1, 400))
            return f"insert into keyed values ({key}, 0, {long_value(keyed[key][1])})"
        if self.random.random() < 0.2:
            del keyed[key]
            return f"delete from keyed where id = {key}"
        keyed[key] = keyed[key][0] + 1, keyed[key][1]
        return f"update keyed set v = v + 1 where id = {key}"

    def change_loose(self, loose):
        key = k, v = self.random.randrange(12), self.random.randrange(2) * 10 + self.number
        choice = self.random.random()
        if choice < 0.6:
            loose[key] += 2
            return f"insert into loose values ({k}, {v}), ({k}, {v})"
        n = loose.pop(key, 0)
        if choice < 0.8:
            return f"delete from loose where k = {k} and v = {v}"
        loose[k, (v + 10) % 20] += n
        return f"update loose set v = {(v + 10) % 20} where k = {k} and v = {v}"

    def change_object(self, data):
        """Returns the statement, and the object's bytes after it."""
        oid, at, byte = 900 + self.number, self.random.randrange(9000), self.random.randrange(256)
        if data is None:
            return f"select lo_create({oid})", b""
        if self.random.random() < 0.1:
            return f"select lo_unlink({oid})", None
        data = data.ljust(at + 1, b"\0")
        return f"select lo_put({oid}, {at}, '\\x{byte:02x}')", data[:at] + bytes([byte]) + data[at + 1:]

    def transact(self, c, n):
        keyed, loose = dict(self.keyed), collections.Counter(self.loose)
        changes = [self.change_keyed(keyed) if self.random.random() < 0.5 else self.change_loose(loose)
                   for _ in range(n)]
        of_object, data = self.change_object(self.bytes)
        number = int(one(c, "; ".join(["begin", *changes, of_object, "select nextval('numbers')"])))
        assert number > self.last_number, "the sequence has gone back"
        self.last_number = number
        commits = self.random.random() < 0.9 or n > 10
        c.query("commit" if commits else "rollback")
        if commits:
            self.keyed, self.loose, self.bytes = keyed, loose, data
            self.commits += 1

    def check(self, c):
        expect(c, f"""select id, v, length(long) / 32, long = {long_value('length(long) / 32')} from keyed
                      where id % 10 = {self.number} order by 1""",
               *(f"{key}|{v}|{size}|t" for key, (v, size) in sorted(self.keyed.items())))
        expect(c, f"select k, v, count(*) from loose where v % 10 = {self.number} group by 1, 2 order by 1, 2",
               *(f"{k}|{v}|{n}" for (k, v), n in sorted(self.loose.items()) if n > 0))
        expect(c, f"select encode(lo_get(oid), 'hex') from pg_largeobject_metadata where oid = {900 + self.number}",
               *([] if self.bytes is None else [self.bytes.hex()]))
        assert int(one(c, "select nextval('numbers')")) > self.last_number, "the sequence has gone back"
