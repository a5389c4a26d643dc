"""Writes rows into the tables of any schema, with a value in each column as far as the constraints allow.

Foreign keys and triggers are off meanwhile. A statement that a constraint refuses is left out.
"""
import collections
import itertools

from answers import cells
from pgwire import PgError

Table = collections.namedtuple("Table", "name columns")
Column = collections.namedtuple("Column", "name type base element label is_required is_identity")

# `#` stands for the number of the row. Other types take that number itself.
SAMPLES = {"text": "#é\t\\ \"", "varchar": "#é", "bool": "t", "numeric": "#.50", "float4": "#.1", "float8": "#.1e-7",
           "date": "2022-02-0#", "timestamp": "2022-02-0# 01:02:03.456", "timestamptz": "2022-02-0# 01:02:03.4+05",
           "time": "0#:02", "timetz": "0#:02+03", "interval": "# mon -2 days 3 s", "bytea": r"\x00ff0#",
           "uuid": "0000000#-0000-4000-8000-00000000abcd", "json": '{"a":  #}', "jsonb": '{"b": [#.0, null]}',
           "inet": "192.0.2.#/24", "cidr": "192.0.2.#", "tsvector": "a:# b", "hstore": "a=>#", "ltree": "a.b#"}


def tables(c):
    found = cells(c, """
        select format('%I.%I', nspname, relname), quote_ident(attname), format_type(atttypid, atttypmod), b.typname,
               e.typname, (select min(enumlabel::text) from pg_enum where enumtypid in (b.oid, e.oid)),
               nullif(attnotnull and not atthasdef, false), nullif(attidentity, '')
        from pg_class c join pg_namespace n on n.oid = relnamespace join pg_attribute on attrelid = c.oid
             join pg_type t on t.oid = atttypid join pg_type b on b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
             left join pg_type e on e.typarray = b.oid
        where relkind = 'r' and c.oid >= 16384 and attnum > 0 and attgenerated = '' order by 1, attnum""")
    return [Table(name, [Column(*row[1:]) for row in group])
            for name, group in itertools.groupby(found, lambda row: row[0])]


def sample(column, n):
    text = column.label or SAMPLES.get(column.element or column.base, "#").replace("#", str(n))
    return (f"array[$${text}$$]" if column.element else f"$${text}$$") + f"::{column.type}"


def is_taken(c, sql):
    try:
        c.query(f"set local session_replication_role = replica; {sql}")
    except PgError as e:
        if e.sqlstate[:2] not in ("22", "23"):
            raise
        return False
    return True


def insert(c, into, after):
    """The two rows that follow the number `after`."""
    for t, n in itertools.product(into, (after + 1, after + 2)):
        for is_whole in True, False:
            values = ", ".join(sample(a, n) if is_whole or a.is_required else "default" for a in t.columns)
            if is_taken(c, f"insert into {t.name} ({', '.join(a.name for a in t.columns)})"
                           f" overriding system value values ({values})"):
                break


def change(c, of):
    """Updates a row of each table, and deletes one."""
    for t in of:
        last, one = t.columns[-1], f"ctid = (select max(ctid) from only {t.name})"
        if not last.is_identity:
            is_taken(c, f"update only {t.name} set {last.name} = {sample(last, 2)} where {one}")
        is_taken(c, f"delete from only {t.name} where {one} and (select count(*) from only {t.name}) > 2")


def remove_orphans(c):
    """Makes the foreign keys hold."""
    deletes = cells(c, """
        select format('delete from %s f where (%s) is not null and not exists (select from %s p where (%s) = (%2$s))'
                      ' returning 1', conrelid::regclass, string_agg(format('f.%I', f.attname), ','),
                      confrelid::regclass, string_agg(format('p.%I', p.attname), ','))
        from pg_constraint c, unnest(conkey, confkey) k (own, other), pg_attribute f, pg_attribute p
        where contype = 'f' and conparentid = 0 and (f.attrelid, f.attnum, p.attrelid, p.attnum) =
              (conrelid, own, confrelid, other) group by c.oid, conrelid, confrelid""")
    while sum(len(cells(c, f"set local session_replication_role = replica; {sql}")) for (sql,) in deletes):
        pass
