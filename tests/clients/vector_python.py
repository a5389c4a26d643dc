"""pgvector's Python package with psycopg and SQLAlchemy, against DATABASE_URL."""
import os

import numpy as np
import psycopg
import sqlalchemy as sa
from pgvector import HalfVector, SparseVector
from pgvector.psycopg import register_vector
from pgvector.sqlalchemy import VECTOR, avg

URL = os.environ["DATABASE_URL"]

with psycopg.connect(URL, autocommit=True) as c:
    register_vector(c)
    c.execute("create table copied(v vector(3), h halfvec(3), s sparsevec(3))")
    c.execute("create index on copied using hnsw (v vector_l2_ops)")
    with c.cursor().copy("copy copied from stdin (format binary)") as copy:
        copy.set_types(["vector", "halfvec", "sparsevec"])
        for numbers in ([i, 0, 0.5] for i in range(2000)):
            copy.write_row([np.array(numbers), HalfVector(numbers), SparseVector(numbers)])
    for mark, binary in ("%t", False), ("%b", True):
        v, h, s = c.execute(f"select * from copied order by v <-> {mark} limit 1", [np.array([7.2, 0, 0])],
                            binary=binary).fetchone()
        assert v.tolist() == h.to_list() == s.to_list() == [7, 0, 0.5]

metadata = sa.MetaData()
note = sa.Table("note", metadata, sa.Column("id", sa.Integer, primary_key=True), sa.Column("v", VECTOR(2)))
sa.Index("by_angle", note.c.v, postgresql_using="hnsw", postgresql_with={"m": 12},
         postgresql_ops={"v": "vector_cosine_ops"})
with sa.create_engine(URL.replace("postgresql", "postgresql+psycopg", 1)).begin() as c:
    metadata.create_all(c)
    c.execute(note.insert(), [{"v": [3, 0]}, {"v": [0, 3]}, {"v": [3, 3]}])
    assert c.scalars(sa.select(note.c.id).order_by(note.c.v.cosine_distance([1, 9])).limit(2)).all() == [2, 3]
    assert list(c.scalar(sa.select(avg(note.c.v)))) == [2, 2]
    assert sa.inspect(c).get_columns("note")[1]["type"].dim == 2
    assert sa.inspect(c).get_indexes("note")[0]["dialect_options"]["postgresql_with"] == {"m": "12"}
print("psycopg and SQLAlchemy work with vectors")
