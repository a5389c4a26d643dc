"""Vector searches as applications write them, for tests/wire/test_search_forms.py and bench/vector_forms.py.

They read item(id, v), which has an index by cosine, and what SCHEMA makes. $1 is the query's vector. `{near}` is a
distance that few rows are within, and `{far}` one that many are.
"""
D = "(v <=> $1)"
TOP = f"order by {D} limit 10"

SCHEMA = """
create table source as select id, id % 5 as kind from item; alter table source add primary key (id); analyze source;
create view plain as select id, v, kind from item join source using (id);
create view guarded with (security_barrier) as select id, v from item where id % 10 > 0;
create role tenant; create role member; grant select on item, source to tenant, member;
alter table item enable row level security;
create policy by_column on item to tenant using (id % 10 > 0);
create policy by_join on item to member using (id in (select id from source where kind > 0));
create function match_sql(q vector, threshold float, n int) returns table (id int, score float) stable language sql as
    'select id, 1 - (v <=> q) from item where v <=> q < 1 - threshold order by v <=> q limit least(n, 200)';
create function match_all(q vector, threshold float) returns setof item stable language sql as
    'select * from item where 1 - (v <=> q) > threshold order by v <=> q';
create function match_plpgsql(q vector, threshold float, n int) returns table (found int, score float) language plpgsql
    as 'begin return query select id, 1 - (v <=> q) as s from item
        where threshold is null or 1 - (v <=> q) > threshold order by s desc limit n; end';
create function first_by_cursor(q vector) returns setof int language plpgsql as
    'declare c cursor for select id from item order by v <=> q; n int;
     begin open c; for i in 1..10 loop fetch c into n; return next n; end loop; close c; end';
create function embed(q vector) returns vector language plpgsql as 'begin return q; end'
"""

SIMILARITIES = [f"1 - {D}", f"-{D}", f"{D} * -1", f"(2 - {D}) / 2", f"100 * (1 - {D})", f"1 / (1 + {D})", f"exp(-{D})",
                f"1 - sqrt({D})", f"(1 - {D})::real", f"round((1 - {D})::numeric, 9)"]
THRESHOLDS = [f"{D} < {{near}}", f"{D} < {{far}}", f"1 - {{near}} <= 1 - {D}", f"1 - {D} / 2 > 1 - {{near}} / 2",
              "cosine_distance($1, v) < {near}", f"{D} * -1 > -{{near}}", f"{D} between 0 and {{near}}",
              f"not {D} > {{near}}", f"1 / (1 + {D}) > 1 / (1 + {{near}})", f"{D} ^ 2 < {{near}} ^ 2",
              f"round((1 - {D})::numeric, 3) >= 1 - {{near}}", f"{D}::numeric(4, 2) <= {{near}}",
              f"greatest(0, 1 - {D}) > 1 - {{near}}", f"({D} < {{near}}) is true",
              f"{D} < (select {{near}})", f"{D} < {{far}} and {D} < {{near}} and id % 3 > 0"]
LIKE_SEVEN = "(v <=> (select v from item where id = 7))"

FORMS = {
    "the nearest 10": f"select id from item {TOP}",
    "the nearest 40": f"select id from item order by {D} limit 40",
    "the third page": f"select id from item {TOP} offset 20",
    "the third page, with a second key": f"select id from item order by {D}, id limit 10 offset 20",
    **{f"by `{key}`, descending": f"select id, {key} from item order by 2 desc limit 10" for key in SIMILARITIES},
    **{f"where `{condition}`": f"select id from item where {condition} {TOP}" for condition in THRESHOLDS},
    "a similarity with NULLS LAST": f"select id from item order by 1 - {D} desc nulls last, id limit 10",
    "a similarity from a subquery":
        f"select * from (select id, 1 - {D} as s from item) scored where s > 1 - {{near}} order by s desc limit 10",
    "a similarity over a join": f"select id from plain where kind < 4 order by 1 - {D} desc limit 10",
    "a threshold over a join": f"select id from plain where kind < 4 and 1 - {D} > 1 - {{near}} {TOP}",
    "a threshold over a security barrier": f"select id from guarded where 1 - {D} > 1 - {{near}} {TOP}",
    "rows like one, with a threshold":
        f"select id from item where {LIKE_SEVEN} < {{near}} order by {LIKE_SEVEN} limit 10",
    "rows like one, over a join": f"select id, kind from plain order by {LIKE_SEVEN} limit 10",
    "rows like one, by a self-join":
        "select a.id from item a join item b on a.id <> b.id where b.id = 7 order by a.v <=> b.v limit 10",
    "the vector in VALUES": "select id from item, (values ($1::vector)) given(q) order by v <=> q limit 10",
    "the vector in WITH": "with given as (select $1::vector as q) select id from item, given order by v <=> q limit 10",
    "the vector in WITH MATERIALIZED":
        "with given as materialized (select $1::vector as q) select id from given, plain "
        "where v <=> q < {near} order by 1 - (v <=> q) desc limit 10",
    "the vector from a function in FROM": "select id from embed($1) q, item order by v <=> q limit 10",
    "the mean of some vectors":
        "select id from item, (select avg(v) as q from item where id between 1 and 3) mean order by v <=> q limit 10",
    "a search for each of five rows":
        "select b.id from item a, lateral (select id from item order by v <=> a.v limit 3) b "
        "where a.id between 1 and 5 order by 1",
    "a rank": f"select id, rank() over (order by {D}) from item {TOP}",
    "a rank over a join": f"select id, rank() over (order by {D}) from plain where kind < 4 {TOP}",
    "ordered by the rank": f"select id, row_number() over (order by 1 - {D} desc) from plain order by 2 limit 20",
    "UNION ALL": f"select id from (table item union all table item) twice {TOP}",
    "a function in SQL": "select * from match_sql($1, 1 - {near}, 10)",
    "a LIMIT outside the function": "select id from match_all($1, 1 - {far}) where id % 3 > 0 limit 10",
    "a function in PL/pgSQL": "select * from match_plpgsql($1, 1 - {near}, 10)",
}

EXACT_FORMS = {
    "a radius": f"select id from item where {D} < {{near}} order by {D}",
    "a count within a radius": f"select count(*) from item where 1 - {D} > 1 - {{near}}",
    "a cursor": "select * from first_by_cursor($1)",
}

ROLES = {"tenant": "a policy", "member": "a policy with a subquery"}
POLICY_FORMS = {
    "the nearest 10": FORMS["the nearest 10"],
    "a threshold": f"select id from item where 1 - {D} > 1 - {{near}} {TOP}",
    "a function in PL/pgSQL": FORMS["a function in PL/pgSQL"],
}
