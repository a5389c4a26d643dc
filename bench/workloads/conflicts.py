"""Scripts for pgbench that show how often SERIALIZABLE aborts: where it never has to, where keys are popular, and where it must."""
ROWS, ROWS_PER_CLIENT, PAIRS = 100000, 1000, 20


def load(db):
    db.do("create table balances (id int primary key, amount bigint not null)", f"insert into balances select i, 100 from generate_series(1, {ROWS}) i")
    db.settle()


def zipf(exponent):
    """A key. pgbench's own random_zipfian() needs an exponent above 1, so this inverts the distribution function of the continuous power law,
    rounds to a rank, and scatters the ranks over the table."""
    low, high = 0.5 ** (1 - exponent), (ROWS + 0.5) ** (1 - exponent)
    rank = f"int(pow({low} + {high - low} * random(1, 999999999) / 1000000000.0, {1 / (1 - exponent)}))"
    return f"1 + permute({rank} - 1, {ROWS}, 1)"


def read_two_write_one(key):
    return f"""\\set a {key}
\\set b {key}
\\set c {key}
BEGIN;
SELECT amount FROM balances WHERE id = :a;
SELECT amount FROM balances WHERE id = :b;
UPDATE balances SET amount = amount + 1 WHERE id = :c;
COMMIT;
"""


# Withdraws from one account of a pair if both together cover it, and deposits otherwise.
WRITE_SKEW = f"""\\set second 2 * random(1, {PAIRS})
\\set first :second - 1
\\set own random(:first, :second)
BEGIN;
SELECT sum(amount) AS total FROM balances WHERE id BETWEEN :first AND :second \\gset
\\set change case when :total >= 150 then -150 else 150 end
UPDATE balances SET amount = amount + :change WHERE id = :own;
COMMIT;
"""

SCRIPTS = {
    "disjoint keys": read_two_write_one(f":client_id * {ROWS_PER_CLIENT} + random(1, {ROWS_PER_CLIENT})"),
    "Zipf 0.9": read_two_write_one(zipf(0.9)),
    "write skew": WRITE_SKEW,
}
