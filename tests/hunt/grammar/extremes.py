"""Operators, casts and functions on the values at the ends of their types."""
import re

from hunt.grammar.columns import HUGE
from hunt.grammar.dice import Dice
from hunt.grammar.queries import Queries
from hunt.markup import opt

FUNCTIONS = ["create function outcome(call text) returns text language plpgsql as $$declare result text; begin "
             "execute 'select (' || call || ')::text' into result; return result; "
             "exception when data_exception or feature_not_supported then return 'fails'; end$$"]
EDGES = {
    "int2": ["-32768", "-1", "0", "2", "32767"],
    "int4": ["-2147483648", "-2147483647", "-1", "0", "1", "31", "64", "2147483647"],
    "int8": ["0", *map(str, HUGE)],
    "numeric": ["0", "-0.5", "1e-30", "999999999999999999", "9223372036854775807.5", "-1e38", "NaN", "Infinity"],
    "float8": ["-0", "-1", "0.999999999", "1.000000001", "1.5", "5e-324", "1.7e308", "2147483647.5", "NaN", "-Infinity",
               "9223372036854775808"],
    "date": ["4714-11-24 BC", "0001-01-01", "2000-02-29", "294276-12-31", "5874897-12-31", "infinity", "-infinity"],
    "timestamp": ["4714-11-24 BC", "1999-12-31 23:59:59.999999", "294276-12-31 23:59:59", "infinity", "-infinity"],
    "time": ["00:00", "23:59:59.999999", "24:00"],
}
NUMBERS = ["int2", "int4", "int8", "numeric", "float8"]
EXACT = ["{number} + {number}", "{number} - {number}", "{number} * {number}", "{number} / {number}", "{int8} % {int4}",
         "{number} < {number}", "-{number}", "abs({number})", "{number}::int4", "{number}::int8", "{int8} << {int4}",
         "{number}::numeric(18,2)", "gcd({int8}, {int8})", "lcm({int4}, {int4})", "substr('abc', {int4}, {int4})",
         "left('abc', {int4})", "(array[1,2])[{int4}:{int4}]", "int4range({int4}, {int4}, '[]')", "{date} + {int4}",
         "{date} - {date}", "{date} < {timestamp}", "{date}::timestamp", "{interval} < {interval}",
         "{interval} + {interval}", "{interval} - {interval}", "-{interval}"]
# PostgreSQL 15 lets some of these wrap around, so their values are not compared.
UNCHECKED = ["{interval} * {float8}", "{float8} * {interval}", "{interval} / {float8}", "{timestamp} + {interval}",
             "{date} - {interval}", "{timestamp} - {timestamp}", "{time} + {interval}", "{date} + {time}",
             "justify_interval({interval})", "extract(epoch from {interval})", "age({timestamp}, {timestamp})",
             "date_bin({interval}, {timestamp}, {timestamp})", "make_interval({int4}, 1, {int4}, secs => {float8})",
             "to_timestamp({float8})", "make_date({int4}, 1, 1)", "date_trunc('week', {timestamp})",
             "{interval}::interval(0)", "to_char({interval}, 'YYYY DDD HH24 SSSS')", "{int8}::money * {float8}",
             "width_bucket({float8}, {float8}, {float8}, {int4})", "{timestamp} at time zone {interval}"]


def edge(dice: Dice, type_name: str) -> str:
    if type_name == "interval":  # The very last is infinity here, as from PostgreSQL 17 on.
        months, days = (dice.choice([0, 1, -1, 2**31 - 1, -2**31]) for _ in range(2))
        return f"('{months} mon {days} day {dice.choice([0, 0, 1, 2**63 - 9, 9 - 2**63])} us'::interval)"
    type_name = dice.choice(NUMBERS) if type_name == "number" else type_name
    return f"('{dice.choice(EDGES[type_name])}'::{type_name})"


def extremes(q: Queries) -> str:
    exact = q.dice.chance(.5)
    calls = [re.sub(r"\{(\w+)\}", lambda match: edge(q.dice, str(match[1])), template)
             for template in q.dice.choices(EXACT if exact else UNCHECKED, k=36)]
    listed = "".join(opt("".join(opt(f"$${call}$$, ") for call in calls[i::6])) for i in range(6))
    return f"select call, outcome(call){'' if exact else ' is null'} c1 from unnest(array[{listed}'1']) call"
