"""Random transactions: the tables, the statements, and a client that writes down what it was told."""
import itertools
import random
import time

from model import ANY, Outcome, Predicate, Read, Row, Savepoint, Transaction, Write
from pgwire import PgError

# An UPDATE copies the state that it replaces into the old_ columns, so that RETURNING can tell it. The padding makes rows outgrow their pages.
SCHEMA = """CREATE TABLE items (id bigint NOT NULL, key int PRIMARY KEY, tag int NOT NULL, value text NOT NULL,
                                old_key int, old_tag int, old_value text, padding text);
            CREATE TABLE receipts (id bigint)"""
# No statement changes a key then, and no transaction is prepared by its client.
SHARDED_SCHEMA = SCHEMA.replace("text);", "text) WITH (distributed_by = 'key', shards = 10);") + " WITH (distributed_by = 'id', shards = 10)"
# With the index a new tag moves the row. Without it the tag changes in place, and table scans look for it.
TAG_INDEX = ("CREATE INDEX IF NOT EXISTS by_tag ON items (tag, key, id)", "DROP INDEX IF EXISTS by_tag")
COLUMNS = "id, key, tag, value"
KEEP_OLD = "old_key = items.key, old_tag = items.tag, old_value = items.value"
RETURNING_OLD = "RETURNING id, old_key, old_tag, old_value"

CONFLICTS = {"40001", "40P01", "23505", "55P03"}
CANCELED, UNDEFINED_OBJECT, OUTCOME_UNKNOWN, DISK_FULL, IO_ERROR = "57014", "42704", "08007", "53100", "58030"
DISCONNECTS = {"57P01", "57P02", "57P03"}
GROUP_IS_DOWN = {"08001", "08006"}
SAVEPOINT_DEPTH_MAX = 2
ABSENT_PROBES = 1000
PATIENCE_SECONDS = 120


class Refused(Exception):
    """An error that this workload must expect; the argument is its SQLSTATE."""


def attempts(what):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        yield
        time.sleep(0.005)
    raise TimeoutError(f"gave up on: {what}")


def to_rows(result):
    return [Row(int(row_id), int(key), int(tag), value and value.decode()) for row_id, key, tag, value in result.rows if key is not None]


def is_list(row_id):
    """A write appends to the value of a list, and replaces that of a register."""
    return row_id % 2 == 0


class Statements:
    """Runs the random statements of one transaction, and adds what they read and wrote to its operations."""

    def __init__(self, client, transaction):
        self.query, self.random, self.tick, self.key_count = client.query, client.random, client.tick, client.key_count
        self.note, self.changes_keys = transaction.operations.append, not client.options.shards
        self.wrote = False

    def number(self):
        return self.random.randrange(self.key_count)

    def predicate(self):
        low = self.number()
        few, half = range(low, low + self.random.choice((1, 1, 1, 2, 4))), range(self.number(), self.key_count)
        return self.random.choices([Predicate(keys=few), Predicate(tags=few), Predicate(few, half), Predicate(half, few)], (6, 2, 1, 1))[0]

    def condition(self, predicate):
        """One of many ways to say it, so that it is evaluated by many plans."""
        terms = []
        for column, values in zip(("key", "tag"), predicate):
            if values == ANY:
                continue
            low, high = values[0], values[-1]
            forms = [f"BETWEEN {low} AND {high}", f"> {low - 1} AND {column} < {high + 1}", f"+ 0 BETWEEN {low} AND {high}",
                     f"BETWEEN (SELECT {low}) AND {high}::bigint"]
            if len(values) <= 4:
                forms += [f"IN ({', '.join(map(str, values))})", f"IN (SELECT generate_series({low}, {high}))",
                          *[f" OR {column} ".join(f"= {v}" for v in values)] * 4]
            terms.append(f"({column} {self.random.choice(forms)})")
        return " AND ".join(terms)

    def read(self, predicate, sql):
        rows = to_rows(self.query(sql))
        self.note(Read(predicate, rows))
        return rows

    def write(self, row_id, row):
        self.note(Write(row_id, row, self.tick()))
        self.wrote = True

    def select(self):
        predicate = self.predicate()
        columns = self.random.choice([COLUMNS, COLUMNS, COLUMNS, "id, key, tag, NULL"])  # an index alone can answer the last
        self.read(predicate, f"SELECT {columns} FROM items WHERE {self.condition(predicate)}")

    def select_prepared(self):
        key = self.number()
        self.read(Predicate(keys=range(key, key + 1)), f"EXECUTE by_key({key})")

    def select_joined(self):
        """Probes the index once for each key. Rarely also for so many absent keys that the server must summarize what was read."""
        key, absent = self.number(), ABSENT_PROBES if self.random.random() < 0.02 else 0
        parts = self.random.sample([f"SELECT generate_series({key}, {key + 1})", f"SELECT -2 * generate_series(1, {absent})"], 2)
        self.read(Predicate(keys=range(key, key + 2)),
                  f"SELECT {COLUMNS} FROM ({' UNION ALL '.join(parts)}) probes (k), LATERAL (SELECT * FROM items WHERE key = k LIMIT 9) found")

    def select_nearest(self):
        """A scan that stops early has read the keys before the one at which it stopped, and that row."""
        start, upward = self.number(), self.random.random() < 0.5
        sql = f"SELECT {COLUMNS} FROM items WHERE key " + (f">= {start} ORDER BY key" if upward else f"<= {start} ORDER BY key DESC")
        cursor = f"c{self.tick()}"
        rows = to_rows(self.query(self.random.choice([f"{sql} LIMIT 1", f"DECLARE {cursor} CURSOR FOR {sql}; FETCH {cursor}"])))
        gap = range(start, rows[0].key if rows else ANY.stop) if upward else range(rows[0].key + 1 if rows else 0, start + 1)
        self.note(Read(Predicate(keys=gap), []))
        self.note(Read(None, rows))

    def lock(self):
        predicate = self.predicate()
        mode = self.random.choice(["UPDATE", "UPDATE", "UPDATE NOWAIT", "NO KEY UPDATE", "SHARE", "KEY SHARE"])
        self.read(predicate, f"SELECT {COLUMNS} FROM items WHERE {self.condition(predicate)} FOR {mode}")

    def change(self, **columns):
        """The text of a SET clause, and a function that gives the row that it must make of an old one."""
        element = self.tick()
        clauses = [KEEP_OLD, f"value = CASE WHEN items.id % 2 = 0 THEN items.value || ' {element}' ELSE '{element}' END",
                   *(f"{column} = {value}" for column, value in columns.items())]
        if self.random.random() < 0.1:
            clauses.append(f"padding = repeat('x', {self.random.choice((0, 300, 1280))})")
        return ", ".join(clauses), lambda old: old._replace(value=f"{old.value} {element}" if is_list(old.id) else str(element), **columns)

    def update(self):
        predicate = self.predicate()
        clause, changed = self.change(**self.random.choices([{}, {"tag": self.number()}, {"key": self.number()}], (7, 3, self.changes_keys))[0])
        for old in self.read(predicate, f"UPDATE items SET {clause} WHERE {self.condition(predicate)} {RETURNING_OLD}"):
            self.write(old.id, changed(old))

    def delete(self):
        predicate = self.predicate()
        for old in self.read(predicate, f"DELETE FROM items WHERE {self.condition(predicate)} RETURNING {COLUMNS}"):
            self.write(old.id, None)

    def insert(self):
        row_id = self.tick()
        row = Row(row_id, self.number(), self.number(), str(row_id))
        clause, changed = self.change()
        conflict = self.random.choices(["", "ON CONFLICT DO NOTHING ", f"ON CONFLICT (key) DO UPDATE SET {clause} "], (1, 2, 3))[0]
        result = self.query(f"INSERT INTO items VALUES {tuple(row)} {conflict}{RETURNING_OLD}")
        if replaced := to_rows(result):
            self.note(Read(None, replaced))
            self.write(replaced[0].id, changed(replaced[0]))
        elif result.rows:
            self.write(row.id, row)

    def savepoint(self, read_only, depth):
        name = f"s{self.tick()}"
        self.query(f"SAVEPOINT {name}")
        self.note(Savepoint.SET)
        try:
            try:
                self.run(self.random.randint(1, 2), read_only, depth + 1)
                keep = self.random.random() < 0.5
            except Refused:
                keep = False
            self.query(f"RELEASE {name}" if keep else f"ROLLBACK TO {name}; RELEASE {name}")
        except Refused:
            self.note(Savepoint.ROLL_BACK)  # with whatever encloses it
            raise
        self.note(Savepoint.RELEASE if keep else Savepoint.ROLL_BACK)

    def run(self, count, read_only, depth=0):
        weights = {self.select: 7, self.select_prepared: 2, self.select_joined: 1, self.select_nearest: 2}
        if not read_only:
            weights |= {self.lock: 1, self.update: 6, self.delete: 1, self.insert: 3}
        for statement in self.random.choices(list(weights), weights.values(), k=count):
            if depth < SAVEPOINT_DEPTH_MAX and self.random.random() < 0.1:
                self.savepoint(read_only, depth)
            else:
                statement()


class Client:
    """Runs one transaction after the other, through cancelled statements, lost connections and restarts of the server."""

    def __init__(self, connect, tick, options, key_count, seed):
        self.connect, self.tick, self.options, self.key_count = connect, tick, options, key_count
        self.random = random.Random(seed)
        self.connection, self.name, self.only_reads = None, None, False
        self.log = []

    def query(self, sql):
        """The last Result. Raises Refused or ConnectionError for what is to be expected; any other exception is a finding."""
        try:
            result = self.connection.query(sql)[-1]
        except PgError as e:
            self.log.append(f"{sql} -> {e}")
            if e.sqlstate in CONFLICTS or e.sqlstate == CANCELED:
                raise Refused(e.sqlstate) from e
            if e.sqlstate in DISCONNECTS:
                raise ConnectionError from e
            raise
        except OSError as e:
            self.log.append(f"{sql} -> {e!r}")
            raise
        self.log.append(f"{sql} -> {[b'|'.join(v or b'' for v in row).decode() for row in result.rows] or result.tag}")
        return result

    def reconnect(self):
        """Returns when the previous session is gone and its outcome is settled, for until then it may still commit."""
        previous, self.name = self.name, f"history{self.tick()}"
        for _ in attempts("connecting"):
            if self.connection:
                self.connection.drop()
            try:
                self.connection = self.connect(application_name=self.name, timeout=PATIENCE_SECONDS)
                for _ in attempts(f"the end of session {previous}"):
                    if not self.connection.query(f"SELECT 1 FROM pg_stat_activity WHERE application_name = '{previous}'")[0].rows:
                        break
                # A commit outlives a client that hangs up. A read that meets it is answered when a majority has it.
                self.connection.query("SELECT count(*) FROM receipts")
                self.connection.query(f"SET enable_seqscan = {self.random.random() < 0.2}; PREPARE by_key AS SELECT {COLUMNS} FROM items WHERE key = $1")
                if self.options.skip_validation:
                    self.connection.query("SET debug_skip_validation = on")
                return
            except ConnectionError:
                pass
            except PgError as e:
                if e.sqlstate not in DISCONNECTS | GROUP_IS_DOWN | {CANCELED} and not (self.options.shards and e.sqlstate in CONFLICTS):
                    raise

    def insist(self, sql):
        for _ in attempts(sql):
            try:
                self.query(sql)
                return
            except Refused as e:
                if e.args[0] != CANCELED:
                    raise RuntimeError(f"{sql} must not fail") from e
            except ConnectionError:
                self.reconnect()

    def commit(self, t):
        t.outcome, t.committing = Outcome.UNKNOWN, self.tick()
        if self.random.random() < 0.01:
            self.connection.send_query("COMMIT")
            raise ConnectionError("the client does not wait for the answer")
        t.outcome = Outcome.COMMITTED if self.query("COMMIT").tag == "COMMIT" else Outcome.ABORTED

    def commit_in_two_phases(self, t):
        """An acknowledged PREPARE is a promise: if the transaction is then missing, it counts as a lost commit."""
        try:
            self.query(f"PREPARE TRANSACTION '{t}'")
            outcome = Outcome.COMMITTED
        except ConnectionError:
            outcome = Outcome.UNKNOWN
            self.reconnect()
        time.sleep(self.random.uniform(0, 0.02))  # lets others run beside the prepared transaction
        t.outcome, t.committing = outcome if self.random.random() < 0.9 else Outcome.ABORTED, self.tick()
        try:
            self.insist(f"{'ROLLBACK' if t.outcome is Outcome.ABORTED else 'COMMIT'} PREPARED '{t}'")
        except PgError as e:
            if e.sqlstate != UNDEFINED_OBJECT:  # it was never prepared, or an attempt whose answer was lost has finished it
                raise

    def transact(self):
        began = self.tick()
        t = Transaction(began, began)
        self.log = t.statements
        read_only, statements = self.only_reads or self.random.random() < 0.2, Statements(self, t)
        try:
            self.query(f"BEGIN ISOLATION LEVEL {self.options.level.upper()}" + (" READ ONLY" if read_only else ""))
            is_long = read_only and self.random.random() < 0.02
            statements.run(self.random.randint(1, 100 if is_long else 5), read_only)
            if statements.wrote:
                self.query(f"INSERT INTO receipts VALUES ({t.id})")
                t.has_receipt = True
            if self.random.random() < 0.03:
                self.query("ROLLBACK")
            elif self.options.two_phase and not self.only_reads and self.random.random() < 0.15:
                self.commit_in_two_phases(t)
            else:
                self.commit(t)
        except Refused:
            t.outcome = Outcome.ABORTED
            self.insist("ROLLBACK")
        except ConnectionError:
            self.reconnect()
        t.ended = self.tick()
        return t


def read_everything(connection, tick):
    """A last transaction that reads all rows from the table and through each index. Returns it, the rows and the receipts, which it removes."""
    began = tick()
    t = Transaction(began, began, outcome=Outcome.COMMITTED)
    connection.query("SET enable_seqscan = off")
    for how in ("", "WHERE tag >= 0 ORDER BY tag", "WHERE key >= 0 ORDER BY key"):
        rows = to_rows(connection.query(f"SELECT {COLUMNS} FROM items {how}")[0])
        t.operations.append(Read(Predicate(), rows))
    t.committing, t.ended = tick(), tick()
    return t, rows, set(map(int, itertools.chain(*connection.query("DELETE FROM receipts RETURNING id")[0].rows)))
