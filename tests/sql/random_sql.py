"""What random statements are made of: pieces that can be made smaller, calls from PostgreSQL's catalog, queries and changes.

Answers must hang on nothing but the data: no order among equal rows, no sums of floats, no moment, no machine.
"""
import collections
import random
import re

from pgwire import PgError

# What literals of a type are made of. Values repeat, so that joins and groups meet.
VALUES = {
    "bool": ["true", "false"],
    "int2": ["0", "1", "2", "-1", "7", "100", "32767", "-32768"],
    "int4": ["0", "1", "2", "3", "-1", "5", "10", "42", "1000", "2147483647", "-2147483648"],
    "int8": ["0", "1", "2", "-3", "10", "77", "4294967296", "9223372036854775807"],
    "numeric": ["0", "1", "1.0", "-1.5", "2.25", "100", "0.001", "12345678901234567890.123", "NaN", "Infinity"],
    "float4": ["0", "1", "0.5", "-2.25", "1e10", "NaN"],
    "float8": ["0", "1", "0.5", "-2.25", "1e100", "3", "-Infinity", "NaN"],
    "text": ["", "a", "b", "ab", "abc", "A", " a ", "1", "12.5", "a%b", "a_b", "été", "日本", "x,y,z", "true", "2020-02-29"],
    "varchar": ["", "a", "b", "ab", "Abc", "a ", "10", "%"],
    "bpchar": ["", "a", "b ", "ab", "  c"],
    "name": ["a", "pg_class", "B"],
    "bytea": ["", "a", "\\x00ff", "\\x6162"],
    "date": ["2020-02-29", "1999-12-31", "2024-03-10", "2000-01-01", "0044-03-15 BC", "infinity"],
    "time": ["00:00:00", "12:34:56.789", "24:00:00", "23:59:59"],
    "timestamp": ["2020-02-29 12:00:00", "1999-12-31 23:59:59.999999", "2024-03-10 02:30:00", "2000-01-01", "-infinity"],
    "timestamptz": ["2020-02-29 12:00:00+00", "2024-11-03 05:30:00+00", "2024-03-10 07:00:00+00", "1900-01-01 00:00:00+00"],
    "interval": ["1 day", "-1 mon", "1 year 2 mons 3 days 04:05:06.789", "00:00:01", "36:00:00", "0", "30 days"],
    "timetz": ["12:34:56+02", "00:00:00+00", "12:34:56-05", "24:00:00-15:59"],
    "json": ["1", "[1, null, {\"a\": \"b\"}]", "{\"a\": 1, \"b\": [true]}", "\"x\"", "null"],
    "inet": ["10.0.0.1", "10.0.0.0/8", "::1", "192.168.1.5/24"],
    "uuid": ["a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "00000000-0000-0000-0000-000000000000"],
    "int4[]": ["{}", "{1,2,3}", "{1,NULL,3}", "{42}", "{{1,2},{3,4}}", "[2:3]={5,6}"],
    "text[]": ["{}", "{a,b}", "{NULL,a}", "{\"a b\",\"\",c}", "{{a},{b}}"],
    "numeric[]": ["{}", "{1.5,2}", "{NULL}", "{{1},{2}}"],
    "date[]": ["{}", "{2020-02-29,1999-12-31}", "{NULL,2000-01-01}", "{infinity}"],
    "mood": ["sad", "ok", "happy"],
    "small": ["0", "1", "3", "-1", "99"],
    "pair": ["(1,a)", "(2,b)", "(1,)", "(,)", "(0,\"x y\")"],
}
USER_TYPES = [  # of each round's schema
    "CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy')",
    "CREATE DOMAIN small AS int4 CHECK (VALUE < 100)",
    "CREATE TYPE pair AS (a int4, b text)"]
# What leads to and from them: text and the types of expressions in between.
CONVERSIONS = {
    "mood": [("enum_last(", "mood", ")"), ("CAST(lower(", "mood", "::text) AS mood)")],
    "small": [("CAST(", "int4", " AS small)"), ("CAST(", "bool", "::int4 AS small)")],
    "pair": [("CAST(ROW(", "int4", ", ", "text", ") AS pair)")],
    "int4": [("CAST(", "small", " AS int4)"), ("(", "pair", ").a"), ("(", "small", " + 1)")],
    "text": [("(", "pair", ").b"), ("CAST(", "mood", " AS text)"), ("CAST(", "pair", " AS text)")],
    "text[]": [("CAST(enum_range(", "mood", ") AS text[])")],
}
WITHOUT_ORDER = {"json"}
USUAL = 4  # the first values of each type rarely make a function fail
STORED = [t for t in VALUES if t != "name"]
COMMON = ["int4", "int4", "int4", "text", "text", "int8", "numeric", "bool", "timestamp", "float8", "varchar"]
OFFSETS = {  # of frames with RANGE, by the type of the key
    **dict.fromkeys(["int2", "int4", "int8", "numeric"], ["0", "1", "3", "2147483647"]), **dict.fromkeys(["float4", "float8"], ["0.5", "1", "'Infinity'"]),
    **dict.fromkeys(["date", "timestamp", "timestamptz", "time", "interval"], ["'1 day'", "'1 mon'", "'2 years 3 hours'", "'0'"])}
ELEMENTS = {"int4[]": "int4", "text[]": "text", "numeric[]": "numeric", "date[]": "date"}
NOT_CALLED = re.compile(  # what depends on the moment, the session or the machine, or can ask for a gigabyte
    r"^(pg_|has_|.*cmp$|current|inet_|txid_|xml|query_to|table_to|schema_|database_|cursor_|to_reg|lo_|hash|.*hash|row_security|"
    r"(now|timeofday|version|random|setseed|set_config|getpgusername|user|session_user|clock_timestamp|age|statement_timestamp|"
    r"transaction_timestamp|repeat|lpad|rpad|factorial|gcd|lcm|power|pow|numeric_power|dpow|generate_series|convert.*|to_ascii|"
    r"obj_description|col_description|shobj_description|currval|nextval|lastval|setval|like_escape|similar_.*|"
    r"ts_.*|.*tsvector.*|.*tsquery.*|array_to_tsvector|getdatabaseencoding|exp|.*exp)$)")
CATALOG = r"""
select 'function', proname::text, prorettype::regtype::text, array(select a::regtype::text from unnest(proargtypes) a)::text
  from pg_proc where prokind = 'f' and not proretset and provolatile <> 'v' and pronamespace = 11 and provariadic = 0
union all select 'aggregate', proname::text, prorettype::regtype::text, array(select a::regtype::text from unnest(proargtypes) a)::text
  from pg_proc where prokind = 'a' and pronamespace = 11 and cardinality(proargtypes::oid[]) = 1
union all select 'operator', oprname::text, oprresult::regtype::text,
  array(select a::regtype::text from unnest(array[nullif(oprleft, 0), oprright]) a where a is not null)::text from pg_operator
union all select 'cast', '', casttarget::regtype::text, array[castsource::regtype::text]::text from pg_cast where castcontext in ('e', 'i', 'a')
order by 1, 2, 3, 4"""
SQL_NAMES = {
    "boolean": "bool", "smallint": "int2", "integer": "int4", "bigint": "int8", "real": "float4", "double precision": "float8",
    "character varying": "varchar", "character": "bpchar", "timestamp without time zone": "timestamp",
    "timestamp with time zone": "timestamptz", "time without time zone": "time", "time with time zone": "timetz", "integer[]": "int4[]"}


class Node:
    """A piece of SQL: strings and nodes. The kind says what may stand in its place when a failure is made smaller: an expression's
    is its type; an 'optional' may be left out, and so may all but one of the parts of a 'list'."""

    def __init__(self, kind, *parts, by=""):
        self.kind, self.parts, self.by = kind, list(parts), by

    def __str__(self):
        return self.by.join(map(str, self.parts))

    def nodes(self):
        for part in self.parts:
            if isinstance(part, Node):
                yield part
                yield from part.nodes()

    def smaller(self):
        """Yields ways to make this piece smaller, the large steps first: (undo) after each change in place."""
        for i, part in enumerate(self.parts):
            if not isinstance(part, Node):
                continue
            instead = [p for p in part.nodes() if p.kind == part.kind]
            if part.kind == "optional":
                instead = [""]
            elif part.kind in VALUES and part.parts and isinstance(part.parts[0], Node) | (len(part.parts) > 1):
                instead += [Node(part.kind, literal(part.kind, v)) for v in VALUES[part.kind][:2]] + [Node(part.kind, f"NULL::{part.kind}")]
            for new in instead:
                self.parts[i] = new
                yield
                self.parts[i] = part
            if self.kind == "list" and len(self.parts) > 1:
                del self.parts[i]
                yield
                self.parts.insert(i, part)
        for part in list(self.parts):
            if isinstance(part, Node):
                yield from part.smaller()


def literal(kind, value):
    if kind in ("int4", "bool") and not value.startswith("-"):
        return value
    return f"'{value}'::{kind}"


class Calls:
    """What can be called, by the type of the result: (kind, name, argument types)."""

    def __init__(self, oracle, rustdb):
        self.functions, self.safe, self.aggregates, self.left_out = (collections.defaultdict(list) for _ in range(4))
        rng = random.Random(0)
        for kind, name, result, arguments in oracle.query(CATALOG)[0].rows:
            kind, name, result = kind.decode(), name.decode(), SQL_NAMES.get(result.decode(), result.decode())
            types = [SQL_NAMES.get(t.strip('"'), t.strip('"')) for t in arguments.decode()[1:-1].split(",") if t]
            if result not in VALUES or any(t not in VALUES for t in types) or (kind != "operator" and NOT_CALLED.match(name)):
                continue
            if kind == "operator" and name in ("^", "%%"):
                continue
            call = (kind, name, types)
            try:
                rustdb.query("SELECT " + self.text(call, result, [Node(t, f"NULL::{t}") for t in types]).__str__())
            except PgError as e:
                if e.sqlstate in ("0A000", "42883", "42846"):
                    self.left_out[e.sqlstate].append(f"{kind} {name}({','.join(types)})")
                    continue
            (self.aggregates if kind == "aggregate" else self.functions)[result].append(call)
            if kind != "aggregate" and all(self.works(oracle, call, result, rng) for _ in range(6)):
                self.safe[result].append(call)

    def works(self, oracle, call, result, rng):
        """Whether the call has a value for some usual arguments. Queries use what mostly has, or most of them would fail."""
        try:
            oracle.query(f"SELECT {self.text(call, result, [Node(t, literal(t, rng.choice(VALUES[t][:USUAL]))) for t in call[2]])}")
            return True
        except PgError:
            return False

    @staticmethod
    def text(call, result, arguments):
        kind, name, _ = call
        if kind == "cast":
            return Node(result, "CAST(", arguments[0], f" AS {result})")
        if kind == "operator":
            return Node(result, "(", *(arguments[:-1]), f" {name} ", arguments[-1], ")")
        return Node(result, f'"{name}"' if name in ("overlay", "position", "substring") else name, "(", Node("arguments", *arguments, by=", "), ")")


class Table:
    """A table or a view, as queries and changes see it. What is indexed is written with '@.' before each column: (text, type)."""

    def __init__(self, name, columns, settable):
        self.name, self.columns, self.settable, self.indexed = name, columns, settable, []


class Generator:
    def __init__(self, rng, calls):
        self.rng, self.calls, self.aliases = rng, calls, 0
        self.wild = False  # expressions that often fail: extreme values, any function
        self.flat = False  # expressions without queries inside
        self.tables = {}  # by name: Table
        self.of_alias = {}  # the tables that aliases stand for

    def chance(self, p):
        return self.rng.random() < p

    def value(self, kind):
        return "NULL" if self.chance(.15) else self.literal(kind)

    def literal(self, kind):
        return literal(kind, self.rng.choice(VALUES[kind] if self.wild or self.chance(.02) else VALUES[kind][:USUAL]))

    # ---- expressions ----

    def expression(self, kind, scope, depth, aggregates=False):
        """An expression of exactly this type over the columns of scope: [(text, type)]."""
        rng = self.rng
        columns = [c for c, t in scope if t == kind]
        if depth <= 0 or self.chance(.15):
            if columns and self.chance(.8):
                return Node(kind, rng.choice(columns))
            return Node(kind, f"NULL::{kind}" if self.chance(.1) else self.literal(kind))

        def sub(k):
            return self.expression(k, scope, depth - 1, aggregates)

        if aggregates and self.calls.aggregates[kind] and self.chance(.5):
            return self.aggregate(kind, scope, depth)
        choice = rng.random()
        if kind == "bool" and choice < .6:
            return self.condition(scope, depth, aggregates)
        if choice < .08:
            return Node(kind, "CASE WHEN ", sub("bool"), " THEN ", sub(kind), Node("optional", " ELSE ", sub(kind)), " END")
        if choice < .12:
            key = rng.choice(COMMON)
            return Node(kind, "CASE ", sub(key), " WHEN ", sub(key), " THEN ", sub(kind), " WHEN ", sub(key), " THEN ", sub(kind), " END")
        if choice < .17:
            return Node(kind, rng.choice(["coalesce", "greatest", "least", "nullif"] if kind not in WITHOUT_ORDER else ["coalesce"]), "(", sub(kind), ", ", sub(kind), ")")
        if choice < .21 and not aggregates and not self.flat:
            return self.scalar_subquery(kind, scope, depth)
        if choice < .24 and kind in ELEMENTS:
            return Node(kind, "ARRAY[", sub(ELEMENTS[kind]), ", ", sub(ELEMENTS[kind]), "]")
        if choice < .26 and kind in ELEMENTS and not aggregates and not self.flat:
            query, _ = self.select(scope, depth - 1, [ELEMENTS[kind]])
            return Node(kind, "ARRAY(", query, " ORDER BY 1)")
        if choice < .28 and kind in ELEMENTS:
            return Node(kind, *rng.choice([("array_append(", sub(kind), ", ", sub(ELEMENTS[kind]), ")"),
                                           ("(", sub(kind), " || ", sub(kind), ")"),
                                           ("array_remove(", sub(kind), ", ", sub(ELEMENTS[kind]), ")")]))
        if choice < .3 and kind in ELEMENTS.values():
            array = next(a for a, e in ELEMENTS.items() if e == kind)
            return Node(kind, "(", sub(array), ")[", str(rng.randint(-1, 4)), "]")
        if kind == "text" and choice < .4:
            return Node(kind, *rng.choice([("(", sub(kind), ' COLLATE "C")'),
                                           ("lpad(", sub(kind), ", ", str(rng.randint(-1, 9)), ", ", sub(kind), ")"),
                                           ("repeat(", sub(kind), ", ", str(rng.randint(-1, 4)), ")"),
                                           ("array_to_string(", sub("text[]"), ", ", sub(kind), ")"),
                                           ("substring(", sub(kind), " FROM ", str(rng.randint(-1, 4)), " FOR ", str(rng.randint(0, 4)), ")"),
                                           ("to_char(", sub("timestamp"), ", 'YYYY-MM-DD HH24:MI Dy')")]))
        if kind in CONVERSIONS and (choice > .93 or not self.calls.safe[kind]):
            return Node(kind, *(sub(part) if part in VALUES else part for part in rng.choice(CONVERSIONS[kind])))
        calls = (self.calls.functions if self.wild else self.calls.safe)[kind]
        if not calls:
            return sub(kind)
        call = rng.choice(calls)
        return Calls.text(call, kind, [sub(t) for t in call[2]])

    def condition(self, scope, depth, aggregates=False):
        rng = self.rng
        kind = rng.choice([t for _, t in scope if t not in WITHOUT_ORDER] or COMMON) if self.chance(.7) else rng.choice(COMMON)

        def sub(k):
            return self.expression(k, scope, depth - 1, aggregates)

        def plain():
            return Node("bool", "(", sub(kind), rng.choice([" = ", " = ", " <> ", " < ", " >= "]), sub(kind), ")")

        choice = rng.randint(0, 16 if aggregates or self.flat else 22)
        if choice < 5:
            return plain()
        if choice < 8:
            return Node("bool", "(", sub("bool"), rng.choice([" AND ", " OR "]), sub("bool"), ")")
        if choice == 8:
            return Node("bool", "(NOT ", sub("bool"), ")")
        if choice == 9:
            return Node("bool", "(", sub(kind), rng.choice([" IS NULL", " IS NOT NULL"]), ")")
        if choice == 10:
            flat, self.flat = self.flat, True  # with subqueries the texts of views differ: some of them PostgreSQL puts in an array
            some = Node("list", *(sub(kind) for _ in range(rng.randint(1, 5))), by=", ")
            self.flat = flat
            return Node("bool", "(", sub(kind), rng.choice([" IN (", " NOT IN ("]), some, "))")
        if choice == 11:
            return Node("bool", "(", sub(kind), rng.choice([" BETWEEN ", " NOT BETWEEN ", " BETWEEN SYMMETRIC "]), sub(kind), " AND ", sub(kind), ")")
        if choice == 12:
            return Node("bool", "(", sub(kind), rng.choice([" IS DISTINCT FROM ", " IS NOT DISTINCT FROM "]), sub(kind), ")")
        if choice == 13:
            return Node("bool", "(", sub("text"), rng.choice([" LIKE ", " NOT LIKE ", " ILIKE "]),
                        Node("text", "'" + "".join(rng.choice("ab%_A1 ") for _ in range(rng.randint(0, 4))) + "'"), ")")
        if choice == 14:
            return Node("bool", "(", sub("bool"), rng.choice([" IS TRUE", " IS NOT TRUE", " IS FALSE", " IS UNKNOWN"]), ")")
        if choice == 15:
            array = rng.choice(list(ELEMENTS))
            return Node("bool", "(", sub(ELEMENTS[array]), rng.choice([" = ANY (", " <> ALL (", " < ANY ("]), sub(array), "))")
        if choice == 16:
            return Node("bool", "((", sub(kind), ", ", sub("int4"), ")", rng.choice([" = ", " < ", " >= ", " <> "]), "(", sub(kind), ", ", sub("int4"), "))")
        if choice < 19:
            query, _ = self.select(scope, depth - 1, [kind])
            return Node("bool", "(", sub(kind), rng.choice([" IN (", " NOT IN (", " = ANY (", " <> ALL (", " < ALL (", " >= ANY ("]), query, "))")
        if choice == 19:
            query, _ = self.select(scope, depth - 1, [kind, "int4"])
            return Node("bool", "((", sub(kind), ", ", sub("int4"), ")", rng.choice([" IN (", " NOT IN (", " = ANY (", " <> ALL ("]), query, "))")
        if choice == 20:
            source, inner = self.source(scope, depth - 1)
            query = Node("query", "SELECT ", self.aggregate(kind, inner, 1), ", ", self.aggregate("int4", inner, 1), " FROM ", source, self.where(inner + scope, 1))
            return Node("bool", "((", sub(kind), ", ", sub("int4"), ")", rng.choice([" = ", " <> ", " < ", " >= "]), "(", query, "))")
        query, _ = self.select(scope, depth - 1, None)
        return Node("bool", "EXISTS (", query, ")")

    def scalar_subquery(self, kind, scope, depth):
        source, inner = self.source(scope, depth - 1)
        body = self.aggregate(kind, inner + scope if self.chance(.3) else inner, depth - 1) if self.calls.aggregates[kind] else Node(kind, f"max(NULL::text)::{kind}")
        return Node(kind, "(SELECT ", body, " FROM ", source, self.where(inner + scope, depth - 1), ")")

    def aggregate(self, kind, scope, depth):
        """An aggregate whose answer does not hang on the order of the rows."""
        rng = self.rng
        if kind == "int8" and self.chance(.4):
            return Node(kind, "count(*)")
        if self.chance(.25) and (ordered := self.ordered_aggregate(kind, scope)):
            return Node(kind, *ordered, Node("optional", " FILTER (WHERE ", self.expression("bool", scope, 1), ")") if self.chance(.15) else "")
        exact = self.exact_aggregates(kind)
        if not exact:
            return Node(kind, f"CAST(max(NULL::text) AS {kind})")
        call = rng.choice(exact)
        argument = self.expression(call[2][0], scope, min(depth - 1, 1))
        return Node(kind, call[1], "(", Node("optional", "DISTINCT ") if self.chance(.2) else "", argument, ")",
                    Node("optional", " FILTER (WHERE ", self.expression("bool", scope, 1), ")") if self.chance(.15) else "")

    def ordered_aggregate(self, kind, scope):
        """One that hangs on an order, with all that gives it."""
        rng = self.rng
        key = self.expression(kind if kind not in ELEMENTS else ELEMENTS[kind], scope, 1)
        order = rng.choice(["", " DESC", " NULLS FIRST"])
        ways = []
        if kind not in WITHOUT_ORDER:
            ways += [("percentile_disc(", rng.choice(["0", "0.3", "0.5", "1"]), ") WITHIN GROUP (ORDER BY ", key, order, ")"), ("mode() WITHIN GROUP (ORDER BY ", key, order, ")")]
        if kind == "float8":
            ways = [("percentile_cont(", rng.choice(["0", "0.3", "0.5"]), ") WITHIN GROUP (ORDER BY ", key, order, ")")]
        if kind == "text":
            ways += [("string_agg(", key, ", ", rng.choice(["','", "''", "NULL"]), " ORDER BY ", key, order, ")"),
                     ("string_agg(DISTINCT ", key, ", '-' ORDER BY ", key, order, ")")] * 2
        if kind in ELEMENTS:
            ways = [("array_agg(", key, " ORDER BY ", key, order, ")"), ("array_agg(DISTINCT ", key, " ORDER BY ", key, order, ")")]
        if kind == "int8":
            ways = [(rng.choice(["rank(", "dense_rank("]), "1", ") WITHIN GROUP (ORDER BY ", self.expression("int4", scope, 1), order, ")")]
        return rng.choice(ways) if ways else None

    def exact_aggregates(self, kind):
        return [c for c in self.calls.aggregates[kind] if c[1] in ("max", "min", "count", "bool_and", "bool_or", "every", "bit_and", "bit_or", "bit_xor")
                or (c[1] in ("sum", "avg") and c[2][0] not in ("float4", "float8", "numeric", "interval"))
                or (c[1].startswith(("var", "stddev")) and c[2][0].startswith("int"))]

    # ---- window functions ----

    def window(self, kind, scope, total):
        """A window function. Unless total, rows that are equal in ORDER BY get the same answer; else the order is by all columns.
        One query has at most one total window: two could number rows that are equal in all columns in different orders."""
        rng = self.rng

        def sub(k):
            return self.expression(k, scope, 1)

        calls = [("rank()",), ("dense_rank()",), ("count(*)",)] if kind == "int8" else [("percent_rank()",), ("cume_dist()",)] if kind == "float8" else []
        framed = [(name, "(", sub(types[0]), ")", Node("optional", " FILTER (WHERE ", sub("bool"), ")") if self.chance(.2) else "")
                  for _, name, types in rng.sample(self.exact_aggregates(kind), min(2, len(self.exact_aggregates(kind))))]
        if total:
            calls += [("row_number()",)] if kind == "int8" else [("ntile(", str(rng.randint(1, 4)), ")")] if kind == "int4" else []
            calls += [(rng.choice(["lag(", "lead("]), sub(kind), *rng.choice([(), (", ", str(rng.randint(-1, 3))), (", 1, ", sub(kind))]), ")")]
            framed += [(rng.choice(["first_value(", "last_value("]), sub(kind), ")"), ("nth_value(", sub(kind), f", {rng.randint(1, 3)})")]
        if not calls + framed:
            return sub(kind)
        partition = Node("optional", "PARTITION BY ", sub(rng.choice(COMMON))) if self.chance(.5) else ""
        scope = [(c, t) for c, t in scope if t not in WITHOUT_ORDER]
        keys = [(Node(t, c), t) for c, t in scope] if total else [(Node(t, c), t) for c, t in rng.sample(scope, min(len(scope), rng.randint(0, 2)))]
        keys += [(Node("text", f"{c}::text"), "text") for c, t in scope if total and t == "numeric"]  # 1 and 1.0 are equal, but differ
        rng.shuffle(keys)
        order = Node("list", *(Node("key", key, rng.choice(["", "", " DESC", " NULLS FIRST", " DESC NULLS LAST"])) for key, _ in keys), by=", ")
        frame = self.frame([t for _, t in keys], total) if self.chance(.6) else ""
        return Node(kind, *rng.choice(calls + framed * 2), " OVER (", partition, Node("optional", " ORDER BY ", order) if keys else "", frame, ")")

    def frame(self, keys, total):
        rng = self.rng
        offsets = OFFSETS.get(keys[0], []) if len(keys) == 1 else []
        mode = rng.choice((["ROWS"] * 2 if total else []) + ["RANGE"] * (1 + 2 * bool(offsets)) + (["GROUPS"] if keys else []))
        if mode != "RANGE":
            offsets = ["0", "1", "2", "5"]
        places = [0, 1, 2, 3, 4] if offsets else [0, 2, 4]
        start, end = sorted((rng.choice(places[:-1]), rng.choice(places[1:])))
        names = ["UNBOUNDED PRECEDING", f"{rng.choice(offsets or [0])} PRECEDING", "CURRENT ROW", f"{rng.choice(offsets or [0])} FOLLOWING", "UNBOUNDED FOLLOWING"]
        exclude = rng.choice(["", "", " EXCLUDE CURRENT ROW", " EXCLUDE GROUP", " EXCLUDE TIES", " EXCLUDE NO OTHERS"])
        return Node("optional", f" {mode} BETWEEN {names[start]} AND {names[end]}", Node("optional", exclude))

    # ---- queries ----

    def alias(self):
        self.aliases += 1
        return f"a{self.aliases}"

    def source(self, outer, depth):
        """An item of FROM and its columns."""
        rng = self.rng
        choice = rng.random()
        alias = self.alias()
        if depth > 0 and choice < .35:
            return self.join(outer, depth)
        if depth > 0 and choice < .5:
            lateral = "LATERAL " if outer and self.chance(.5) else ""
            query, kinds = self.query(outer if lateral else [], depth - 1)
            names = [f"x{i}" for i in range(len(kinds))]
            return Node("source", lateral, "(", query, f") AS {alias}({', '.join(names)})"), [(f"{alias}.{n}", t) for n, t in zip(names, kinds)]
        if choice < .53:
            array = rng.choice(list(ELEMENTS))
            call = Node("source", "unnest(", self.expression(array, outer if self.chance(.5) else [], 1), ")")
            if self.chance(.5):
                return Node("source", call, f" WITH ORDINALITY AS {alias}(x, n)"), [(f"{alias}.x", ELEMENTS[array]), (f"{alias}.n", "int8")]
            return Node("source", "ROWS FROM (", call, f", generate_series(1, {rng.randint(0, 4)})) AS {alias}(x, n)"), [(f"{alias}.x", ELEMENTS[array]), (f"{alias}.n", "int4")]
        if choice < .55:
            return Node("source", f"generate_series({rng.randint(-2, 2)}, {rng.randint(0, 9)}) AS {alias}(g)"), [(f"{alias}.g", "int4")]
        if choice < .6:
            kinds = [rng.choice(COMMON) for _ in range(rng.randint(1, 3))]
            rows = [Node("row", "(", Node("row", *(Node(t, self.value(t) if i else f"NULL::{t}") for t in kinds), by=", "), ")") for i in range(rng.randint(1, 4))]
            names = [f"v{i}" for i in range(len(kinds))]
            return Node("source", "(VALUES ", Node("list", *rows, by=", "), f") AS {alias}({', '.join(names)})"), [(f"{alias}.{n}", t) for n, t in zip(names, kinds)]
        table = rng.choice(list(self.tables.values()))
        self.of_alias[alias] = table
        return Node("source", f"{table.name} AS {alias}"), [(f"{alias}.{c}", t) for c, t in table.columns]

    def join(self, outer, depth):
        rng = self.rng
        how = rng.choice(["JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN", "CROSS JOIN"])
        left, left_scope = self.source(outer, depth - 1)
        right, right_scope = self.source(outer if how[0] in "RF" else outer + left_scope, depth - 1)
        scope = left_scope + right_scope
        if how == "CROSS JOIN":
            return Node("source", "(", left, " CROSS JOIN ", right, ")"), scope
        names = [[(c.split(".")[1], t) for c, t in side] for side in (left_scope, right_scope)]
        shared = [(c, t) for c, t in names[0] if (c, t) in names[1] and t not in WITHOUT_ORDER and all([n for n, _ in side].count(c) == 1 for side in names)]
        if shared and self.chance(.3):
            some, alias = rng.sample(shared, min(len(shared), rng.choice([1, 1, 2]))), self.alias()
            using = f" {how} ", right, f" USING ({', '.join(c for c, _ in some)}) AS {alias}"
            return Node("source", "(", left, *using, ")"), scope + [(f"{alias}.{c}", t) for c, t in some]
        pairs = [(a, b) for a, t in left_scope for b, u in right_scope if t == u and t not in WITHOUT_ORDER]
        on = Node("bool", "TRUE")
        if pairs:
            on = Node("bool", "(", Node("bool", " = ".join(rng.choice(pairs))),
                      Node("optional", " AND ", Node("bool", " = ".join(rng.choice(pairs)))) if self.chance(.2) else "",
                      Node("optional", " AND ", self.expression("bool", scope, 1)) if self.chance(.3) and how != "FULL JOIN" else "", ")")
        return Node("source", "(", left, f" {how} ", right, " ON ", on, ")"), scope

    def where(self, scope, depth, p=.6):
        if not self.chance(p):
            return ""
        condition = self.expression("bool", scope, min(depth, 2) + 1)
        indexed = self.indexed(scope) if self.chance(.5) else None
        return Node("optional", " WHERE ", Node("bool", "(", indexed, " AND ", condition, ")") if indexed else condition)

    def indexed(self, scope):
        """What a partial index or one on an expression could answer, if a table of scope has such."""
        alias = self.rng.choice(scope)[0].split(".")[0] if scope else ""
        table = self.of_alias.get(alias) or self.tables.get(alias)
        if not table or not table.indexed:
            return None
        text, kind = self.rng.choice(table.indexed)
        text = text.replace("@.", f"{alias}.")
        return Node("bool", text) if kind == "bool" else Node("bool", f"({text}", self.rng.choice([" = ", " < ", " >= "]), self.expression(kind, [], 0), ")")

    def select(self, outer, depth, kinds):
        """A SELECT without ORDER BY that gives columns of these types (None: any)."""
        rng = self.rng
        kinds = kinds or [rng.choice(COMMON if self.chance(.7) else STORED) for _ in range(rng.randint(1, 4))]
        source, scope = self.source(outer, depth)
        sources = Node("list", source, by=", ")
        if self.chance(.15) and depth > 0:
            more, more_scope = self.source(outer + scope, depth - 1)
            sources.parts.append(more)
            scope = scope + more_scope
        where = self.where(scope + outer, depth)
        if self.chance(.3):
            return self.grouped(kinds, scope, depth, sources, where), kinds
        inner = scope + (outer if self.chance(.3) else [])
        items = [self.expression(t, inner, min(depth, 2) + 1) for t in kinds]
        if self.chance(.25):
            items = self.with_windows(items, scope)
        distinct = Node("optional", "DISTINCT ") if self.chance(.15) else ""
        return Node("query", "SELECT ", distinct, Node("list", *items, by=", "), " FROM ", sources, where), kinds

    def with_windows(self, items, scope, distinguishable=True):
        """The items, some of them window functions over scope."""
        total = self.rng.randrange(len(items)) if distinguishable and len(scope) <= 10 and not any(t in WITHOUT_ORDER for _, t in scope) else -1
        return [self.window(item.kind, scope, i == total) if i == total or self.chance(.6) else item for i, item in enumerate(items)]

    def grouped(self, kinds, scope, depth, sources, where):
        """A query with GROUP BY. Aggregates see the keys mostly: that is enough, and always valid."""
        rng = self.rng
        keys = [k for k in rng.sample(scope, min(len(scope), rng.randint(0, 3))) if k[1] not in WITHOUT_ORDER]
        names = [k for k, _ in keys]
        items = [self.expression(t, keys, min(depth, 1) + 1, True) if not self.chance(.1) else self.aggregate(t, scope, 1) for t in kinds]
        if not keys:
            group = " GROUP BY ()"
        elif self.chance(.4):
            group = Node("optional", " GROUP BY ", self.grouping_sets(names))
            items = [Node("int4", f"GROUPING({', '.join(rng.sample(names, rng.randint(1, len(names))))})") if i.kind == "int4" and self.chance(.6) else i for i in items]
        else:
            group = Node("optional", " GROUP BY ", ", ".join(names))
        if self.chance(.15):
            of_groups = keys + [(str(self.aggregate(t, scope, 1)), t) for t in ("int8", "int4")]
            items = self.with_windows(items, of_groups, "(" not in str(group))  # groups of several sets may be equal in all columns
        having = Node("optional", " HAVING ", self.expression("bool", keys, 2, True)) if self.chance(.3) else ""
        return Node("query", "SELECT ", Node("list", *items, by=", "), " FROM ", sources, where, group, having)

    def grouping_sets(self, names):
        """Every name stands in some set."""
        rng = self.rng

        def some():
            return f"({', '.join(rng.sample(names, rng.randint(0, len(names))))})"

        listed = ", ".join(names)
        return rng.choice(["", "", "", "DISTINCT "]) + rng.choice([
            f"ROLLUP ({listed})", f"CUBE ({listed})", f"GROUPING SETS (({listed}), {some()}, {some()})", f"GROUPING SETS ({listed}, ())",
            f"{names[0]}, ROLLUP ({listed})", f"GROUPING SETS (ROLLUP ({listed}), {some()}), {names[-1]}", f"CUBE (({listed}), {names[0]})"])

    def query(self, outer, depth, kinds=None):
        """With WITH, set operations, ORDER BY all columns and LIMIT."""
        if depth > 0 and self.chance(.12):
            return self.with_query(outer, depth, kinds)
        rng = self.rng
        query, kinds = self.select(outer, depth, kinds)
        if self.chance(.2):
            other, _ = self.query(outer, depth - 1, kinds)
            query = Node("query", "(", query, ")", rng.choice([" UNION ", " UNION ALL ", " EXCEPT ", " INTERSECT ", " EXCEPT ALL ", " INTERSECT ALL "]), "(", other, ")")
        if self.chance(.35):
            order = ", ".join(f"{i + 1}{rng.choice(['', '', ' DESC', ' NULLS FIRST', ' DESC NULLS LAST'])}" for i in rng.sample(range(len(kinds)), len(kinds)))
            limit = Node("optional", f" LIMIT {rng.choice([0, 1, 3, 10])}") if self.chance(.5) else ""
            offset = Node("optional", f" OFFSET {rng.choice([0, 1, 5])}") if self.chance(.2) else ""
            query = Node("query", query, Node("optional", f" ORDER BY {order}", limit, offset))
        elif self.chance(.08) and not WITHOUT_ORDER & set(kinds):
            alias, names = self.alias(), [f"x{i}" for i in range(len(kinds))]
            keys = ", ".join(names[:rng.randint(1, len(names))])
            query = Node("query", f"SELECT DISTINCT ON ({keys}) * FROM (", query, f") AS {alias}({', '.join(names)}) ORDER BY {', '.join(names)}")
        elif self.chance(.1):  # in parentheses, for the order of the rows says nothing
            order = f" ORDER BY {rng.randint(1, len(kinds))}{rng.choice(['', ' DESC', ' NULLS FIRST'])}"
            query = Node("query", "(", query, order, f" FETCH FIRST {rng.choice(['', '0', '1', '2', '5'])} ROWS WITH TIES)")
        return query, kinds

    def with_query(self, outer, depth, kinds):
        """The query sees one or two more tables: of other queries, changes or a recursion."""
        rng, before = self.rng, dict(self.tables)
        parts, recursive = [], ""
        for _ in range(rng.choice([1, 1, 2])):
            name = self.alias()
            if self.chance(.35):
                recursive, (body, columns) = "RECURSIVE ", self.recursion(outer, name)
            else:
                body, of = self.query(outer, depth - 1)
                columns = [(f"x{i}", t) for i, t in enumerate(of)]
            how = rng.choice(["", "", "MATERIALIZED ", "NOT MATERIALIZED "])
            parts.append(Node("with", f"{name} ({', '.join(c for c, _ in columns)}) AS {how}(", body, ")"))
            self.tables[name] = Table(name, columns, [])
        rest, kinds = self.select(outer, depth - 1, kinds)
        self.tables = before
        return Node("query", f"(WITH {recursive}", Node("list", *parts, by=", "), " ", rest, ")"), kinds

    def recursion(self, outer, name):
        """Counts its steps, so it ends; with UNION it may end before."""
        rng = self.rng
        kind = rng.choice(["int4", "text", "int8", "bool", "date"])
        columns = [("n", "int4"), ("x", kind)]
        alias = self.alias()
        scope = [(f"{alias}.{c}", t) for c, t in columns]
        start = Node("query", "SELECT ", str(rng.randint(0, 2)), ", ", self.expression(kind, outer, 1))
        more, more_scope = self.source([], 0) if self.chance(.4) else ("", [])
        where = self.expression("bool", scope + more_scope, 1) if self.chance(.4) else "true"
        step = Node("query", f"SELECT {alias}.n + 1, ", self.expression(kind, scope + more_scope, 2), f" FROM {name} AS {alias}", ", " if more else "", more,
                    f" WHERE {alias}.n < {rng.randint(1, 2 if more else 5)} AND ", where)
        return Node("query", start, rng.choice([" UNION ALL ", " UNION "]), step), columns
