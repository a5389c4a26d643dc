"""Joins made at random, for random_shards.py: few or many rows, NULLs, equal keys, and up to seven tables joined in every way there is."""


class Joins:
    def __init__(self, rng):
        self.rng = rng
        self.names = 0

    def tables(self, n=5):
        """The statements that make them."""
        r = self.rng
        out = []
        for i in range(n):
            rows, keys = r.choice([0, 1, 3, 12, 40, 150]), r.choice([3, 10, 40])
            kind = r.choice(["int", "int", "bigint"])
            out.append(f"create table t{i} (a {kind}, b int, c text)")
            values = [f"({r.randrange(keys) if r.random() < .9 else 'null'}, {r.randrange(8) if r.random() < .8 else 'null'}, "
                      f"{repr('c%d' % r.randrange(6)) if r.random() < .8 else 'null'})" for _ in range(rows)]
            if values:
                out.append(f"insert into t{i} values {', '.join(values)}")
            for column in ("a", "b", "a, b"):
                if r.random() < .3:
                    out.append(f"create index on t{i} ({column})")
            if r.random() < .6:
                out.append(f"analyze t{i}")
        return out

    def name(self):
        self.names += 1
        return f"x{self.names}"

    def column(self, scope):
        return f"{self.rng.choice(scope)}.{self.rng.choice('aab')}"

    def condition(self, left, right):
        """Mostly ties both sides."""
        r = self.rng
        kind = r.random()
        both = left + right
        if kind < .6:
            return f"{self.column(left)} = {self.column(right)}"
        if kind < .7:
            return f"{self.column(left)} = {self.column(right)} and {self.column(both)} {r.choice(['<', '>=', '<>'])} {self.column(both)}"
        if kind < .75:
            return f"{self.column(left)} is not distinct from {self.column(right)}"
        if kind < .8:
            return f"{self.column(left)} + {self.column(left)} = {self.column(right)}"
        if kind < .85:
            return f"{r.choice(left)}.c = {r.choice(right)}.c"
        if kind < .9:
            return f"{self.column(both)} = {r.randrange(5)} and {self.column(left)} = {self.column(right)}"
        if kind < .95:
            return f"({self.column(left)} = {self.column(right)} or {self.column(both)} is null)"
        return r.choice(["true", f"{self.column(left)} < {self.column(right)}", f"coalesce({self.column(right)}, 1) = {self.column(left)}"])

    def source(self, depth, outer=()):
        """(text, names) of a FROM item."""
        r = self.rng
        if depth == 0 or r.random() < .25:
            x = self.name()
            table = f"t{r.randrange(5)}"
            if r.random() < .8:
                return f"{table} {x}", [x]
            inner = self.name()
            where = f" where {self.condition(list(outer), [inner])}" if outer and r.random() < .5 else ""
            lateral = "lateral " if where else ""
            body = r.choice([f"select a, b, c from {table} {inner}{where}",
                             f"select a, min(b) as b, max(c) as c from {table} {inner}{where} group by a",
                             f"select distinct a, b, null::text as c from {table} {inner}{where}"])
            return f"{lateral}({body}) {x}", [x]
        left, names = self.source(depth - 1, outer)
        kind = r.choice(["join", "join", "join", "left join", "left join", "right join", "full join", "cross join"])
        may_look_left = kind in ("join", "left join", "cross join")
        right, more = self.source(r.randrange(depth), [*outer, *names] if may_look_left else ())
        if kind == "cross join":
            return f"({left} cross join {right})", names + more
        on = self.condition(names, more)
        if kind == "full join":  # PostgreSQL wants an equality and nothing else
            on = f"{self.column(names)} = {self.column(more)}"
        return f"({left} {kind} {right} on {on})", names + more

    def locking_query(self):
        """Below FOR UPDATE, joins also deliver what identifies each row's partners, those of IN and EXISTS too."""
        r = self.rng
        x = self.name()
        where = []
        for _ in range(r.choice([1, 1, 2])):
            text, names = self.source(r.choice([0, 0, 1]))
            where.append(r.choice([f"exists (select from {text} where {self.condition([x], names)})",
                                   f"{self.column([x])} in (select {self.column(names)} from {text})"]))
        return f"select * from t{r.randrange(5)} {x} where {' and '.join(where)} for update"

    def query(self):
        r = self.rng
        items, names = [], []
        for _ in range(r.choice([1, 1, 2, 3])):
            text, more = self.source(r.choice([0, 1, 2, 3]), names)
            items.append(text)
            names += more
        where = []
        for _ in range(r.choice([0, 1, 2, 3])):
            kind = r.random()
            x = self.name()
            table = f"t{r.randrange(5)}"
            if kind < .5:
                where.append(self.condition(names, names))
            elif kind < .7:
                where.append(f"{r.choice(['', 'not '])}exists (select 1 from {table} {x} where {self.condition(names, [x])})")
            elif kind < .8:
                where.append(f"{self.column(names)} in (select {self.column([x])} from {table} {x})")
            elif kind < .85:
                where.append(f"{self.column(names)} not in (select {self.column([x])} from {table} {x} where {x}.a is not null and {x}.b is not null)")
            else:
                where.append(f"{self.column(names)} {r.choice(['=', '<', 'is not null and 1 ='])} {r.randrange(6)}")
        columns = ", ".join(self.column(names) for _ in range(r.choice([1, 2, 3])))
        condition = f" where {' and '.join(where)}" if where else ""
        return f"select {columns}, count(*) from {', '.join(items)}{condition} group by {', '.join(str(i + 1) for i in range(columns.count(',') + 1))}"
