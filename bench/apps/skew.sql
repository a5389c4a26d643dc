-- Seeded values for the rows that fill a program's tables. The dump leaves this schema out.
create schema skew;
select setseed(0.5);

-- From 1 to count. Half of the values are 1, the large tenant, and the others follow Zipf's law.
create function skew.skewed(count int) returns int language sql as $$
    select case when random() < 0.5 then 1 else floor((count + 1) ^ random())::int end
$$;

create function skew.words(count int) returns text language sql as $$
    select string_agg('word' || floor(5000 ^ random()), ' ') from generate_series(1, count)
$$;

-- The n-th of count times in the last year.
create function skew.moment(n bigint, count int) returns timestamptz language sql as $$
    select date_trunc('second', now() - interval '365 days' * (1 - n::float / count))
$$;
