"""What the matrix asks of each type, and under which conditions.

In the statements, {t} is a table of some thousand rows and {v} its column of the type; {k} numbers a row's value,
and {s} is a table (k, v) with each value once. Of equal values that are written differently, a result's column
named v may show any.
"""
import dataclasses
import random
from collections.abc import Callable

COMPARISONS = ["<", "<=", "=", "<>", ">=", ">"]
ORDERS = ["asc", "desc", "nulls first", "desc nulls last"]
HASH_JOIN = "set local enable_mergejoin = off; set local enable_nestloop = off;"
MERGE_JOIN = "set local enable_hashjoin = off; set local enable_nestloop = off;"
NESTED_LOOP = "set local enable_hashjoin = off; set local enable_mergejoin = off;"
PAIRS = "{k} + id % 2"  # groups of two values each


class Draw(random.Random):
    def __init__(self, seed, is_long):
        super().__init__(seed)
        self.is_long = is_long

    def some(self, choices, n):
        """All of them in the long form."""
        return choices if self.is_long else self.sample(choices, min(n, len(choices)))


@dataclasses.dataclass
class Condition:
    name: str
    table: str  # the prefix of its name
    settings: str = ""
    shows: str = ""  # in EXPLAIN (ANALYZE, BUFFERS), as a regular expression


PLAIN = Condition("plain", "plain")
FROZEN = Condition("frozen", "frozen")  # its size shows that
PARALLEL = Condition("parallel", "frozen", "set local parallel_setup_cost = 0; set local parallel_tuple_cost = 0;",
                     "Workers Launched")
SPILLED = Condition("spilled", "plain", "set local debug_execution = files;", "temp .*written=")
SHARDED = Condition("sharded", "sharded", "", "Remote")
CONDITIONS = [PLAIN, FROZEN, PARALLEL, SPILLED, SHARDED]


@dataclasses.dataclass
class Operation:
    name: str
    statements: Callable | list  # or a function of the kind and a Draw that gives them
    shows: str  # in the plan of one of them
    settings: str = ""
    spills: bool = False
    is_ordered: bool = False
    only: str = ""  # a regular expression for the kinds that must show the plan
    without: str = "$"  # one for the kinds that are left out
    with_partner: bool = False  # {s} and the constants are of another kind of the family


def in_order(query):
    return f"select md5(string_agg(id::text, ',')) from ({query}) q"


def tests(conditions, draw, results=("count(*)", "sum(id)", "max(id)")):
    """One statement. Each of these results has a way of its own through frozen rows."""
    escaped = (c.replace("{", "{{").replace("}", "}}").replace("@v", "{v}") for c in conditions)
    return "select " + ", ".join(f"(select {draw.choice(results)} from {{t}} where {c})" for c in escaped)


def comparisons(kind, draw):
    return [tests([f"@v {op} {kind.literal(v)}" for v in kind.modest], draw) for op in draw.some(COMPARISONS, 2)]


def lists(kind, draw):
    def some(n):
        return ", ".join(kind.literal(v)
                         for v in draw.choices(draw.sample(kind.modest, len(kind.modest) // 2 + 1), k=n))
    return [tests([f"@v {op} ({some(n)})" for n in (2, 3, 10, 20) for op in ("in", "not in")], draw)]


def aggregates(*calls, where="true"):
    listed = ", ".join(f"{call}({{v}}) as v" for call in calls)
    varied = ", ".join(f"{call}({how}{{v}}) filter (where id % 3 > 0) as v" for call in calls
                       for how in ("", "distinct "))
    return [f"select {listed} from {{t}} where {where}",
            f"select {listed} from {{t}} where {where} and id > {{late}}",
            f"select {PAIRS}, {listed} from {{t}} where {where} group by 1",
            f"select {PAIRS}, id % 16, {listed} from {{t}} where {where} group by rollup (1, 2)",
            f"select {PAIRS}, {varied} from {{t}} where {where} group by 1"]


def sliding(*calls, where="true"):
    listed = ", ".join(f"{call}({{v}}) over w as v" for call in calls)
    return [f"select id, {listed} from {{t}} where {where} and id % 17 = 0 window w as (order by id rows {frame})"
            for frame in ("between 1 preceding and 1 following", "20 preceding")]


def joins(*kinds):
    return [f"select k, count(*), sum(id) from {{t}} {kind} join (select * from {{s}} where k % 3 <> {i}) s on {{v}} "
            "= s.v group by 1"
            for i, kind in enumerate(kinds)] + [
        "select count(*), sum(a.id * b.id) from {t} a join {t} b using ({v}) where a.id % 30 = 0 and b.id % 50 = 1",
        "select count(*), sum(id) from {t} where exists (select from {s} s where k % 2 = 0 and s.v = {v})",
        "select count(*), sum(id) from {t} where not exists (select from {s} s where k % 2 = 1 and s.v = {v})"]


def first_rows(kind, draw):
    return [in_order(f"select id from {{t}} order by {{v}} {order}, id limit {draw.choice([1, 7, 200, 450])}")
            for order in ORDERS]


INTEGERS = r"(int[248]|date|timestamp(tz)?|numeric\(10,2\))$"
MERGEABLE = r"(?!money|bit|varbit|tsvector|tsquery|box|circle|line|lseg|path|xid$|cid)"
OTHER_EXTREMES = "oidvector$"  # PostgreSQL's min and max do not follow its ORDER BY
OPERATIONS = [
    Operation("read", ["select {v}::text collate \"C\", count(*), sum(id) from {t} group by 1",
                       "select id, {v} from {t} where id % 97 = 0",
                       "select (select count(*) from {t} where {v} is null), (select sum(id) from {t} where {v} is "
                       "not null)"], "Seq Scan"),
    Operation("comparisons", comparisons, "Seq Scan"),
    Operation("mixed comparisons", comparisons, "Seq Scan", with_partner=True),
    Operation("IN lists", lists, "Seq Scan"),
    Operation("mixed IN lists", lists, "Seq Scan", with_partner=True),
    Operation("hashed IN",
              ["select {v} in (select v from {s} where k % 2 = 0), {v} not in (select v from {s} where k % 2 = 1), "
               "count(*), sum(id) from {t} group by 1, 2"], "SubPlan"),
    Operation("correlated subqueries", ["select k, (select sum(id) from {t} where {v} = s.v), "
                                        "(select max(s.v::text || id) from {t} where id % 500 = 0) from {s} s"],
              "SubPlan"),
    Operation("min and max", aggregates("min", "max"), "Aggregate", spills=True, without=OTHER_EXTREMES),
    Operation("sum and avg", aggregates("sum", where="{summable}") + aggregates("avg", where="{summable}"), "Aggregate",
              spills=True),
    Operation("variance", aggregates("var_samp", "stddev_pop", where="{summable}"), "Aggregate", spills=True),
    Operation("bit_and", aggregates("bit_and", "bit_or", "bit_xor", where="{v} is not null"), "Aggregate", spills=True),
    Operation("bool_and", aggregates("bool_and", "bool_or"), "Aggregate", spills=True),
    Operation("count distinct", aggregates("count"), "Aggregate", spills=True),
    Operation("percentiles",
              [f"select {PAIRS}, percentile_disc(0.3) within group (order by {{v}}) as v from {{t}} group by 1"],
              "Aggregate", spills=True),
    Operation("ranks", ["select sum(id * a), sum(id * b), sum(id * c) from (select id, rank() over (order by {v}) a, "
                        "dense_rank() over (order by {v} desc) b, count(*) over (partition by {v}) c from {t}) q",
                        "select count(*), sum(id) from (select id, rank() over (partition by id % 50 order by {v} "
                        "desc nulls last) r from {t}) q where r <= 3"], "WindowAgg", spills=True),
    Operation("RANGE frames", [f"select sum(id * n) from (select id, count(*) over (order by {{v}} {order} range "
                               "between '1' preceding and '1' following) n from {t} where {summable} and id % 9 = 0) q"
                               for order in ("asc", "desc")],
              "WindowAgg", spills=True),
    Operation("sliding min and max", sliding("min", "max"), "WindowAgg", spills=True, without=OTHER_EXTREMES),
    Operation("sliding sums", sliding("sum", where="{summable}"), "WindowAgg", spills=True),
    Operation("lag", sliding("lag", "first_value"), "WindowAgg", spills=True),
    Operation("sort", [in_order("select id from {t} order by {v}, id"),
                       in_order("select id from {t} order by id % 2, {v} desc, id desc"),
                       "select {v} as v from {t} where id % 29 = 0 order by 1 nulls first"], "Sort", spills=True,
              is_ordered=True),
    Operation("top-N", first_rows, "Sort"),
    Operation("bounds of top-N",
              [in_order(f"select id from {{t}} order by {{v}} {order}, id limit 3") for order in ORDERS],
              "Runtime Filters", only="$"),  # a scan decides by a sample whether it tests the bound
    Operation("hashed groups", ["select {v} as v, count(*), sum(id) from {t} group by 1",
                                "select id % 3, {v} as v, sum(id) from {t} group by cube (1, 2)",
                                "select count(*), sum(n) from (select distinct {v}, id % 99 as n from {t}) q"],
              "HashAggregate|MixedAggregate", spills=True),
    Operation("sorted groups", ["select {v} as v, count(*), sum(id) from {t} group by 1 order by 1",
                                "select {v} as v, count(*) from {t} group by 1 order by 1 desc limit 30",
                                "select distinct on ({v}) id from {t} order by {v}, id"],
              "GroupAggregate|Unique", "set local enable_hashagg = off;", spills=True, is_ordered=True),
    Operation("set operations",
              [f"select v, count(*) from (select {{v}} as v, id % 49 from {{t}} where id % 2 = 0 {op} "
               "select {v}, id % 49 from {t} where id % 3 = 0 and {k} % 3 > 0) q group by 1"
               for op in ("union", "intersect", "intersect all", "except", "except all")], "SetOp", spills=True),
    Operation("mixed set operations",
              [f"select count(*) from (select {{v}}, id % 49 from {{t}} {op} select v, 7 from {{s}}) q"
               for op in ("union", "intersect")], "SetOp", spills=True, with_partner=True),
    *(Operation(prefix + name, statements, shows, settings, spills, only=only, with_partner=bool(prefix))
      for prefix in ("", "mixed ")
      for name, statements, shows, settings, spills, only in [
          ("hash joins", joins("inner", "left", "full"), r"Hash (\w+ )*Join", HASH_JOIN, True,
           "(?!box|circle|line|lseg|path)"),
          ("merge joins", joins("inner", "right"), r"Merge (\w+ )*Join", MERGE_JOIN, True, MERGEABLE),
          ("nested loops", joins("inner"), "Nested Loop", NESTED_LOOP, False, "")]),
    Operation("runtime filters",
              [f"select k, count(*), sum(id) from {{t}} join {{s}} s on {{v}} = s.v and k % 4 = {i} group by 1"
               for i in range(4)], "Runtime Filters", HASH_JOIN, only=INTEGERS),
]
