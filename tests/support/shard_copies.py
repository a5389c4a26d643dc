"""Two schemas with the same rows, of which one is spread over groups: what tests of queries on shards compare."""
import json

from pgwire import PgError

NOTED = {"Aggregate": "group", "Unique": "group", "Limit": "limit", "WindowAgg": "window",
         "LockRows": "lock", "ModifyTable": "change", "SetOp": "setop"}
GROUPS = [("if that is one", "choice"), ("the group of", "one"), ("the groups of the keys", "dealt"),
          ("the groups of", "some"), (",", "all"), ("", "fixed")]


def nodes(plan):
    yield plan
    for child in plan.get("Plans", []):
        yield from nodes(child)


def remotes(plan):
    if plan["Node Type"] == "Remote":
        yield plan
    for child in plan.get("Plans", []):
        if child["Parent Relationship"] not in ("Fragment", "Otherwise"):
            yield from remotes(child)


def summary(remote):
    """Such as "all: a b input / group": the groups, what the fragment reads, and what it does beside joining."""
    inside = list(nodes(next(child for child in remote["Plans"] if child["Parent Relationship"] == "Fragment")))
    reads = {node.get("Relation Name", "input") for node in inside
             if "Relation Name" in node or node["Node Type"] == "Input"}
    does = {NOTED[node["Node Type"]] for node in inside if node["Node Type"] in NOTED}
    does |= {"merge"} if "Merge Key" in remote else set()
    groups = next(name for words, name in GROUPS if words in remote["Groups"])
    return " ".join([f"{groups}:", *sorted(reads), *(["/", *sorted(does)] if does else [])])


def answer(connection, sql, ordered=False):
    """The tag, the types and the rows of the last statement, or the SQLSTATE and the message."""
    try:
        result = connection.query(sql)[-1]
    except PgError as e:
        return e.sqlstate, e.fields["M"]
    rows = [tuple(v if v is None else v.decode() for v in row) for row in result.rows]
    return result.tag, result.columns, rows if ordered else sorted(rows, key=repr)


class Copies:
    """`placements`: for a table its distribution key, "reference", or the key and the number of shards."""

    def __init__(self, server, script, placements, name=""):
        self.server, self.name = server, name
        self.plain, self.spread = self.connect("plain"), self.connect("spread")
        for connection, schema in (self.plain, "plain"), (self.spread, "spread"):
            connection.query(f"CREATE SCHEMA {schema}{name}")
            script(connection) if callable(script) else connection.query(script)
        for table, how in placements.items():
            key, shards = how if isinstance(how, tuple) else (how, 32)
            self.spread.query(f"SELECT rustdb_replicate_table('{table}')" if key == "reference" else
                              f"SELECT rustdb_distribute('{table}', '{key}', {shards})")

    def connect(self, schema="spread"):
        connection = self.server.connect(timeout=60)
        connection.query(f"SET search_path = {schema}{self.name}")
        return connection

    def both(self, sql):
        self.plain.query(sql)
        self.spread.query(sql)

    def plan(self, sql, options=""):
        return json.loads(self.spread.query(f"EXPLAIN (FORMAT JSON{options}) {sql}")[-1].rows[0][0])[0]["Plan"]

    def where(self, sql):
        return "; ".join(sorted(summary(remote) for remote in remotes(self.plan(sql))))

    def difference(self, sql, ordered=False):
        wanted, got = answer(self.plain, sql, ordered), answer(self.spread, sql, ordered)
        return None if wanted == got else f"{sql}\n  one group: {str(wanted)[:400]}\n  spread:    {str(got)[:400]}"

    def difference_of_change(self, sql, tables):
        """It is rolled back."""
        self.both("BEGIN")
        found = [self.difference(text) for text in (sql, *(f"TABLE {table}" for table in tables))]
        self.both("ROLLBACK")
        return next((text for text in found if text), None)
