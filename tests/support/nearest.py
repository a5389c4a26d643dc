"""What the tests of vector indexes share: data, and the comparison of a search with the exact answer."""
import json
import subprocess

from answers import cells, one


def vector(dimensions=12, row="i", shift="0"):
    """SQL for a vector that depends on the row's number alone."""
    return (f"(select array_agg(sin(1e6::float8 * sin(({row}) * 5000 + d)) + {shift}) "
            f"from generate_series(1, {dimensions}) d)::vector")


def fill(first, last, table="t", **how):
    return f"insert into {table} (id, v) select i, {vector(**how)} from generate_series({first}, {last}) i"


def queries(c, count=8, cast="{}", **how):
    return [one(c, f"select quote_literal({cast.format(vector(row=-i, **how))})") for i in range(1, count + 1)]


def plan(c, sql):
    return json.dumps(cells(c, f"explain (costs off) {sql}"))


def recall(c, values, source="t", distance="v <-> {}", tail="limit 10"):
    """Asserts that an index answers, with as many rows as the exact search, each once and in order."""
    right = total = 0
    for value in values:
        key = distance.format(value)
        sql = f"select id, {key} from {source} order by 2 {tail}"
        assert "Order By" in plan(c, sql), plan(c, sql)
        found, exact = cells(c, sql), cells(c, f"select id, ({key}) + 0 from {source} order by 2 {tail}")
        distances = [float(row[1]) for row in found]
        assert len({row[0] for row in found}) == len(found) == len(exact) > 0, (sql, found, exact)
        assert distances == sorted(distances), (sql, found)
        right += sum(d <= float(exact[-1][1]) + 1e-7 for d in distances)
        total += len(exact)
    return right / total


def assert_pages(c, sql):
    """Pages of uneven sizes are full and sorted, and have the 60 rows of one long page. `sql` gives id and distance."""
    assert "Order By" in plan(c, f"{sql} limit 10"), plan(c, f"{sql} limit 10")
    ids = []
    for size in 7, 10, 3, 25, 15:
        page = cells(c, f"{sql} limit {size}" + (f" offset {len(ids)}" if ids else ""))
        assert len(page) == size and page == sorted(page, key=lambda row: float(row[1])), (sql, page)
        ids += [row[0] for row in page]
    assert sorted(ids) == sorted({row[0] for row in cells(c, f"{sql} limit 60")}), (sql, ids)


def assert_sound(server):
    checked = subprocess.run([server.program, "check", server.data], capture_output=True, text=True, check=False)
    assert checked.returncode == 0, checked.stdout + checked.stderr
