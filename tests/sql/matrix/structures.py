"""The structures that keep values: indexes of every operator class, partitions, shards and projections.

Each has a small table (id, v) with the structure in RustDB, and the same rows without it in PostgreSQL.
"""
import re

from operations import COMPARISONS, NESTED_LOOP, OTHER_EXTREMES
from pgwire import PgError

PATHS = [*(f"{method} index" for method in ("btree", "hash", "brin", "gin", "gist", "spgist", "bloom", "unique")),
         *(f"{strategy} partitions" for strategy in ("range", "list", "hash")),
         "btree order", "btree joins", "distribution key", "projections"]
COPIES = 4
BY_INDEX = "set local enable_seqscan = off;"
# Of the classes that take the type as it is, as an array, or as a member of a polymorphic family.
CLASSES = """select amname, opcname from pg_opclass join pg_am a on a.oid = opcmethod, pg_type t
    where t.oid = (select coalesce(nullif(typbasetype, 0), oid) from pg_type where oid = '{type}'::regtype)
    and opcname <> 'record_image_ops' and (
        opcintype = t.oid or
        opcintype = (case t.typtype when 'e' then 'anyenum' when 'r' then 'anyrange' when 'm' then 'anymultirange'
                     when 'c' then 'record'
                     else case when typcategory = 'A' and typname <> 'oidvector' then 'anyarray' end end)::regtype or
        exists (select from pg_cast
                where (castsource, casttarget, castmethod, castcontext) = (t.oid, opcintype, 'b', 'i')))
    order by 1, 2"""
OPERATORS = """select distinct oprname, case when amoprighttype <> opcintype and typtype <> 'p' then typname end
    from pg_opclass join pg_am a on a.oid = opcmethod
    join pg_amop on amopfamily = opcfamily and amoplefttype = opcintype
    join pg_operator o on o.oid = amopopr join pg_type t on t.oid = amoprighttype
    where (amname, opcname, amoppurpose) = ('{method}', '{name}', 's')
    and (amoprighttype = opcintype or amname not in ('btree', 'hash', 'brin'))
    order by 1, 2"""


def fill(judge, kind, table, copies):
    return (f"insert into {table} select 100 * copy + k, v from {judge.values_of(kind)}, generate_series{copies} copy "
            f"where k in ({', '.join(str(kind.values.index(v)) for v in kind.modest)})")


def found_by(table, op, kind):
    # In the locale C, PostgreSQL's trigrams have letters of ASCII only.
    values = [v for v in kind.modest if "%" not in op or str(v).isascii()]
    return "select " + ", ".join(f"(select sum(id) from {table} where v {op} {kind.literal(v)})" for v in values)


def is_made(judge, sql):
    """A structure may refuse a type, if it says so."""
    try:
        judge.ask(sql)
        return True
    except PgError as e:
        judge.counts["refusals"] += 1
        if e.sqlstate not in ("0A000", "42704", "42883"):
            judge.failures.append(f"{e}\n    {sql[:300]}")
        return False


def compare(judge, path, statements, settings="", shows=(), **how):
    judge.compare(path, statements, [sql.replace("kept", "small") for sql in statements], settings, shows, **how)


def is_sought(kind):
    """Equal values of oidvector may have different keys, so no scan seeks by one."""
    return kind.name != "oidvector"


def btree(judge, kind, partners, draw):
    listed = ", ".join(kind.literal(v) for v in kind.modest[::2])
    has_order = bool(judge.first_equal)
    statements = [*(f"select id from kept order by v {order}, id limit 999" for order in ("asc", "desc")),
                  f"select sum(id) from kept where v in ({listed})",
                  "select v, count(*) from kept group by 1 order by 1 limit 30"]
    if not re.match(OTHER_EXTREMES, kind.name):
        statements.append("select min(v) as v, max(v) as v from kept")
    compare(judge, "btree order", statements, BY_INDEX + "set local enable_sort = off;", ["Index Scan"],
            is_ordered=True, must_show=has_order)
    for other in [kind, *partners]:
        statements = [f"select k, sum(id) from {judge.values_of(other)} s join kept x on x.v {op} s.v group by 1"
                      for op in ("=", "<", ">=")]
        if other is not kind:
            statements += [found_by("kept", op, other) for op in draw.some(COMPARISONS, 2)]
        compare(judge, "btree joins", statements, BY_INDEX + NESTED_LOOP, ["Index Scan"],
                must_show=has_order and other is kind and is_sought(kind))
    judge.ask(f"create table once (v {kind.name} unique); insert into once select v from small on conflict do nothing")
    judge.compare("unique index", ["select count(v) from once"], ["select count(distinct v) from small"])
    judge.ask("drop table once")


def index(judge, kind, method, name, by_name):
    """Half of the rows are there when the index is built."""
    judge.ask(f"drop table if exists kept; create table kept (id int, v {kind.name}); "
              f"{fill(judge, kind, 'kept', (1, COPIES // 2))}")
    if not is_made(judge, f"create index on kept using {method} (v {name})"):
        return False
    judge.ask(fill(judge, kind, "kept", (COPIES // 2 + 1, COPIES)))
    operators = judge.ask_oracle(OPERATORS.format(method=method, name=name))
    statements = [found_by("kept", op, by_name[other] if other else kind) for op, other in operators
                  if other in (None, *by_name)]
    compare(judge, f"{method} index", statements, BY_INDEX, ["Index Scan"],
            must_show=is_sought(kind) and (bool(judge.first_equal) or method != "hash"))
    return True


def keyed(judge, kind, path, definition, partners, shows):
    """A table whose rows are placed by their values."""
    judge.ask("drop table if exists kept")
    if judge.wants(path) and is_made(judge, f"create table kept (id int, v {kind.name}) {definition}"):
        judge.ask("insert into kept table small")
        compare(judge, path, [found_by("kept", op, other) for other in [kind, *partners] for op in ("=", "<", ">=")] + [
            "select v, count(*) from kept group by 1", "select count(distinct v) from kept",
            "select count(*), sum(a.id * b.id) from kept a join kept b using (v)"], shows=[shows])


def partitions(judge, kind, partners, draw):
    bound = kind.literal(draw.choice([v for v in kind.modest if v is not None]))
    schemes = [("range", [f"for values from ({bound}) to (maxvalue)", "default"]),
               ("list", [f"for values in ({bound})", "default"]),
               ("hash", [f"for values with (modulus 3, remainder {i})" for i in range(3)])]
    for strategy, bounds in draw.some(schemes, 1):
        members = "".join(f"; create table kept{i} partition of kept {b}" for i, b in enumerate(bounds))
        keyed(judge, kind, f"{strategy} partitions", f"partition by {strategy} (v){members}", partners, "kept[01]")


def projections(judge, kind, draw):
    """Each value comes and goes, since a group is computed anew when its extreme goes."""
    summable = ", ".join(str(k) for k, v in enumerate(kind.values) if v not in kind.unsummable)
    queries = ["select id, v as exact from small where v is not null", "select v, count(*) from small group by 1",
               "select id % 100 / 2 as g, min(v) as v from small group by 1",
               "select id % 100 / 2 as g, max(v) as v from small group by 1",
               f"select id % 100 / 2 as g, sum(v) as v from small where id % 100 in ({summable}) group by 1",
               "select a.id, count(*) from small a join small b using (v) group by 1"]
    views = {}
    for i, query in enumerate(queries):
        if re.match(OTHER_EXTREMES, kind.name) and re.search("min|max", query):
            continue
        try:
            judge.ask_oracle(query)
        except PgError:
            continue
        if is_made(judge, f"create materialized view projection{i} with (incremental) as {query}"):
            views[f"projection{i}"] = query
    for change in [f"delete from small where id % 2 = {draw.randrange(2)}",
                   fill(judge, kind, "small", (COPIES + 1, COPIES + 2)),
                   f"delete from small where id % 100 % 3 = {draw.randrange(3)}"]:
        judge.both(f"set local synchronous_commit = on; {change}")
        judge.ask("select " + ", ".join(f"rustdb_wait('{view}')" for view in views))
        judge.compare("projections", [f"table {view}" for view in views], list(views.values()))
    assert judge.ask("select count(*) from rustdb_projections where state = 'active'") == [(str(len(views)),)]


def check(judge, kind, partners, by_name, draw):
    judge.both(f"drop table if exists small cascade; create table small (id int, v {kind.name})")
    judge.both(fill(judge, kind, "small", (1, COPIES)))
    classes = [c for c in judge.ask(CLASSES.format(type=kind.type)) if judge.wants(f"{c[0]} index")]
    orders = [c for c in classes if c[0] == "btree" and "pattern" not in c[1]][:1]
    for method, name in orders + draw.some([c for c in classes if c not in orders], 2):
        if index(judge, kind, method, name, by_name) and (method, name) in orders:
            btree(judge, kind, partners, draw)
    partitions(judge, kind, partners, draw)
    keyed(judge, kind, "distribution key", "with (distributed_by = 'v', shards = 3)", partners, "Remote")
    if judge.wants("projections"):
        projections(judge, kind, draw)
