"""What a session sends besides queries: changes, cursors, prepared statements, COPY both ways. Each is a list of statements for one transaction."""
from random_sql import COMMON, ELEMENTS, STORED, VALUES, Node

DIRECTIONS = ["NEXT", "PRIOR", "FIRST", "LAST", "ABSOLUTE 2", "ABSOLUTE -1", "RELATIVE 2", "RELATIVE -1", "RELATIVE 0", "3", "ALL", "FORWARD 2", "FORWARD ALL",
              "BACKWARD", "BACKWARD 2", "BACKWARD ALL", "0"]
EXECUTIONS = 8  # of a prepared statement: from the sixth on the plan may be one for all values


class Script:
    def __init__(self, generator):
        self.g, self.rng, self.chance = generator, generator.rng, generator.chance
        self.names = 0

    def make(self):
        choice = self.rng.random()
        if choice < .7:
            return [self.change() for _ in range(self.rng.randint(1, 4))]
        return self.cursor() if choice < .8 else self.prepared() if choice < .92 else self.copy()

    def name(self, letter):
        self.names += 1
        return f"{letter}{self.names}"

    def table(self, plain=False):
        return self.rng.choice([t for t in self.g.tables.values() if t.settable and (not plain or t.name[0] == "t")])

    # ---- changes ----

    def change(self):
        g, rng, chance = self.g, self.rng, self.chance
        table = self.table()
        scope = [(f"{table.name}.{c}", t) for c, t in table.columns]
        items = [g.expression(t, scope, 1) for _, t in rng.sample(table.columns, min(2, len(table.columns)))]
        returning = Node("optional", " RETURNING ", Node("list", *items, by=", ")) if chance(.4) else ""
        choice = rng.random()
        if choice < .02:
            return Node("change", rng.choice(["SET CONSTRAINTS ALL DEFERRED", "SET CONSTRAINTS ALL IMMEDIATE"]))
        if choice < .35:
            return self.insert(table, scope, returning)
        source, more = (g.source([], 1) if chance(.2) else ("", []))
        where = g.where(scope + more, 1, .9)
        if choice < .8:
            return Node("change", f"UPDATE {table.name} SET ", self.sets(table, scope), Node("optional", " FROM ", source) if source else "", where, returning)
        return Node("change", f"DELETE FROM {table.name}", Node("optional", " USING ", source) if source else "", where, returning)

    def sets(self, table, scope):
        """With a second source a row may match twice and either match may win: then only the row's own columns are used."""
        g, rng = self.g, self.rng
        some = rng.sample(table.settable, rng.randint(1, min(3, len(table.settable))))
        if self.chance(.15):
            names = ", ".join(c for c, _ in some)
            if self.chance(.5):
                return Node("set", f"({names}) = ROW(", Node("row", *(self.new_value(t, scope) for _, t in some), by=", "), ")")
            source, inner = g.source(scope, 0)
            items = [g.aggregate(t, inner, 1) for _, t in some]
            return Node("set", f"({names}) = (SELECT ", Node("row", *items, by=", "), " FROM ", source, g.where(inner + scope, 1), ")")
        return Node("list", *(Node("set", f"{c} = ", self.new_value(t, scope, 2)) for c, t in some), by=", ")

    def insert(self, table, scope, returning):
        g, rng, chance = self.g, self.rng, self.chance
        names = ", ".join(c for c, _ in table.settable)
        conflict = ""
        if chance(.5):
            rows = Node("list", *(Node("row", "(", Node("row", *(self.new_value(t) for _, t in table.settable), by=", "), ")")
                                  for _ in range(rng.randint(1, 4))), by=", ")
            body = Node("rows", "VALUES ", rows)
            if chance(.6):  # not with a query, of whose rows any may come first
                conflict = Node("optional", " ON CONFLICT DO NOTHING")
                if chance(.5):
                    c, t = rng.choice(table.settable)
                    both = scope + [(f"excluded.{c}", t) for c, t in table.columns]
                    conflict = Node("optional", f" ON CONFLICT (c0) DO UPDATE SET {c} = ", g.expression(t, both, 1),
                                    Node("optional", " WHERE ", g.expression("bool", scope, 1)) if chance(.3) else "")
        else:
            body, _ = g.query([], 1, [t for _, t in table.settable])
        return Node("change", f"INSERT INTO {table.name} ({names}) ", body, conflict, returning)

    def new_value(self, kind, scope=(), depth=1):
        return Node(kind, "DEFAULT") if self.chance(.03) else self.g.expression(kind, list(scope), depth)

    # ---- cursors ----

    def cursor(self):
        """Over a query whose rows have an order, read in all directions; or over a table, whose rows change under it."""
        g, rng, name = self.g, self.rng, self.name("cur")
        if self.chance(.3):
            return self.current_of(name)
        query, kinds = g.select([], rng.randint(0, 2), None)
        order = ", ".join(map(str, range(1, len(kinds) + 1)))
        scroll = rng.choice(["SCROLL ", "SCROLL ", "NO SCROLL "])
        hold = rng.choice(["", "", "WITH HOLD "])
        steps = [rng.choice(DIRECTIONS if scroll[0] == "S" else ["NEXT", "3", "ALL", "FORWARD 2"]) for _ in range(rng.randint(2, 8))]
        return [Node("query", f"DECLARE {name} {scroll}CURSOR {hold}FOR ", query, f" ORDER BY {order}"),
                *(Node("query", f"{rng.choice(['FETCH', 'FETCH', 'MOVE'])} {step} FROM {name}") for step in steps), Node("query", f"CLOSE {name}")]

    def current_of(self, name):
        g, rng, table = self.g, self.rng, self.table(True)
        scope = [(f"{table.name}.{c}", t) for c, t in table.columns]
        change = Node("change", f"UPDATE {table.name} SET ", self.sets(table, scope)) if self.chance(.6) else Node("change", f"DELETE FROM {table.name}")
        # One row, so that no order of the table's rows matters.
        which = f"(SELECT min(c0) FROM (SELECT c0 FROM {table.name} GROUP BY c0 HAVING count(*) = 1) x)"
        return [Node("query", f"DECLARE {name} CURSOR FOR SELECT * FROM {table.name} WHERE c0 = {which}{rng.choice(['', ' FOR UPDATE'])}"),
                Node("query", f"MOVE {name}"), Node("change", change, f" WHERE CURRENT OF {name}"),
                Node("query", f"FETCH NEXT FROM {name}"), Node("query", f"CLOSE {name}")]

    # ---- prepared statements ----

    def prepared(self):
        g, rng, name = self.g, self.rng, self.name("p")
        kinds = [rng.choice(COMMON if self.chance(.7) else STORED) for _ in range(rng.randint(1, 3))]
        query, _ = g.query([(f"${i + 1}", t) for i, t in enumerate(kinds)], rng.randint(0, 2))
        table = rng.choice(list(g.tables.values()))
        if self.chance(.4):
            column, kind = rng.choice(table.columns)
            kinds, query = [kind], Node("query", f"SELECT * FROM {table.name} WHERE {column} {rng.choice(['=', '=', '<', '>='])} $1")
        runs = [Node("query", f"EXECUTE {name}(", Node("row", *(Node(t, g.value(t)) for t in kinds), by=", "), ")") for _ in range(EXECUTIONS)]
        declared = f"({', '.join(kinds)})" if self.chance(.6) else ""
        return [Node("query", f"PREPARE {name} {declared} AS ", query), *runs, Node("query", f"DEALLOCATE {name}")]

    # ---- COPY ----

    def copy(self):
        rng, table = self.rng, self.table(True)
        form = rng.choice(["", "", "FORMAT csv", "FORMAT csv, HEADER", "DELIMITER '|', NULL 'none'", "FORMAT csv, QUOTE '''', FORCE_QUOTE *", "FORMAT csv, DELIMITER ';'"])
        options = f" WITH ({form})" if form else ""
        columns = table.settable if self.chance(.7) else rng.sample(table.settable, rng.randint(1, len(table.settable)))
        names = ", ".join(c for c, _ in columns)
        query, kinds = self.g.select([], 1, None)
        order = ", ".join(map(str, range(1, len(kinds) + 1)))
        load = Node("change", f"COPY {table.name} ({names}) FROM STDIN{options.replace(', FORCE_QUOTE *', '')}")
        load.data = "".join(self.line([t for _, t in columns], form) for _ in range(rng.randint(0, 6))).encode()
        return [load, Node("query", "COPY (", query, f" ORDER BY {order}) TO STDOUT{options}"), Node("query", f"COPY {table.name} TO STDOUT{options}")]

    def line(self, kinds, form):
        """A row of the format; now and then one that is wrong."""
        rng = self.rng
        delimiter = "|" if "'|'" in form else ";" if "';'" in form else "," if "csv" in form else "\t"
        quote = "'" if "QUOTE" in form else '"'
        null = "none" if "none" in form else "" if "csv" in form else "\\N"
        values = []
        for kind in kinds:
            value = rng.choice(VALUES[kind][:3] if self.chance(.9) else VALUES[rng.choice(list(ELEMENTS))])
            if "csv" in form:
                value = quote + value.replace(quote, quote * 2) + quote if self.chance(.5) or quote in value or delimiter in value else value
            else:
                value = value.replace("\\", "\\\\").replace(delimiter, "\\" + delimiter)
            values.append(null if self.chance(.15) else value)
        return delimiter.join(values[1:] if self.chance(.02) else values) + "\n"
