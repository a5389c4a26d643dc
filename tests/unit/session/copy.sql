# COPY whose answers must be PostgreSQL's to the letter.
create table t(a int, b text, c char(5) not null default 'q', d numeric(5,2) check (d < 100), primary key (a))
copy t from '/nonexist'
copy t to 'relative'
copy nope from stdin
copy t(zz) from stdin
copy t(a,a) from stdin
copy t from stdin (format foo)
copy t from stdin (foo)
copy t from stdin (format csv, format csv)
copy t from stdin (delimiter 'aa')
copy t from stdin (delimiter E'\n')
copy t from stdin (delimiter 'a')
copy t from stdin (quote 'a')
copy t from stdin (escape 'a')
copy t from stdin (format csv, quote ',')
copy t from stdin (format csv, quote 'ab')
copy t from stdin (format csv, escape 'ab')
copy t from stdin (null E'a\n')
copy t from stdin (format binary, null 'x')
copy t from stdin (format binary, delimiter 'x')
copy t from stdin (format binary, header)
copy t from stdin (header foo)
copy t to stdout (header match)
copy t from stdin (force_quote *)
copy t from stdin (format csv, force_quote *)
copy t to stdout (format csv, force_null (a))
copy t to stdout (format csv, force_not_null (a))
copy t from stdin (force_null (a))
copy t from stdin (format csv, force_null (zz))
copy t(a) from stdin (format csv, force_null (b))
copy t(a) from stdin (format csv, force_not_null (b))
copy t from stdin (null E'a\tb')
copy t from stdin (format csv, null '"')
copy t from stdin (encoding 'foo')
copy t from stdin (freeze 5)
copy t to stdout (format csv, force_quote 5)
copy pg_roles to stdout
copy pg_roles from stdin
copy t_pkey to stdout
copy (insert into t(a) values (1)) to stdout
copy (select 1 into x) to stdout
< 1\tx\ty\t5\nx\ty\tz\t5\n
copy t from stdin
< 1\tx\ty\n
copy t from stdin
< 1\tx\ty\t5\t6\n
copy t from stdin
< 1\tx\t\\N\t5\n
copy t from stdin
< 1\tx\tyy\t500\n
copy t from stdin
< 1\tx\tyy\t50000\n
copy t from stdin
< 1\tx\tyy\t5\n1\tz\tyy\t5\n
copy t from stdin
< 1\tx\tyyyyyyy\t5\n
copy t from stdin
< 1\tx\xff\ty\t5\n
copy t from stdin
< 1\tx\\xff\ty\t5\n
copy t from stdin
< 1\tx\ry\ty\t5\n2\tx\ty\t5\n
copy t from stdin
< a\tb\tc\n
copy t from stdin (header match)
< a\tb\tc\te\n
copy t from stdin (header match)
< a\t\\N\tc\te\n
copy t from stdin (header match)
< 1,"x
copy t from stdin (format csv)
< 1,"x""y",z,5\r\n2,"x\r\nz",q,6\n
copy t from stdin (format csv)
< 8\tx\ty\t5\r\n9\tx\ty\t5\n
copy t from stdin
< 8\\.x\n
copy t from stdin
< 8\tx\\0y\tz\t5\n
copy t from stdin
< PGCOPX
copy t from stdin (format binary)
< 123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890\tx\n
copy t from stdin
select count(*) from t
< 7\tx\\ty\\n\\101\\x41\\q\\\nz\tq\t5\n\\.\n2
copy t from stdin
< a\tb\tc\td\n-8\t\\N\t\t\\N\n
copy t from stdin (header match)
< "x,""1""",9\r\n,10\r\n"",+11\r\n
copy t (b, a) from stdin csv
< 12;<null>\n13;x\n
copy t (a, b) from stdin (delimiter ';', null '<null>')
< 14,,\n15,"",""\n
copy t (a, b, c) from stdin (format csv, force_null (b), force_not_null (c))
copy t to stdout
copy t (b, a) to stdout csv header
copy t (c, d) to stdout (format csv, force_quote (c), null 'nil')
copy (select a, b is null as n from t where a > 9 order by a) to stdout (header)
copy (values (1,'a"b',null::text,E'x\ty\\\n\b\v\x01'),(2,'',E'\\.','N')) to stdout
copy (values (1,'a"b',null::text,E'x,y\\\n'),(2,'',E'\\.','N')) to stdout csv header
copy (values (E'\\.'),('a')) to stdout csv header quote '''' escape '\' force quote *
copy (select) to stdout
< 21\n22\n
begin; copy t (a) from stdin; select count(*) from t; rollback
select a from t order by a
create table cq (a text, b text)
< \n
copy cq (b) from stdin (format csv, null 'x', force_not_null (b))
< \nx\n
copy cq (b) from stdin (format csv, null 'x')
select b, b is null from cq order by b
# WHERE.
create table cw(a int, b text default 'def', c int, d serial)
copy cw (a, c) from stdin where a > 1 and b = 'def' and d is not null
< 1\t1\n2\t2\n3\t3\n
select * from cw order by a
copy cw (a) from stdin where b is distinct from 'def' or c is null
< 7\n
copy cw (a) from stdin where false
copy cw (a) from stdin where a > 1 and now() < '2000-01-01'
copy cw (a, c) from stdin where (select true)
copy cw (a, c) from stdin where sum(a) > 1
copy cw (a, c) from stdin where nosuch
copy cw (a, c) from stdin where a
copy cw (a, c) from stdin where generate_series(1, a) > 1
copy cw to stdout where a > 1
create table cs(id serial, a int)
< 1\n2\n1\n3\n
copy cs (a) from stdin where a > 1
select * from cs order by a
< 7\n
alter table cw drop d, add check (c < 10)
copy cw (a, c) from stdin where a > 1
< 1\t11\n2\t9\n1\t11\n3\t12\n4\t1\n
copy cw (a, c) from stdin where a > 1
< 2\t9\nx\t12\n
drop table cw
# Numerics in the form in which an operator makes them.
copy (select i, first_value(7.5) over (), lag(cast(i::int2 as numeric), 0) over (order by i) from generate_series(1, 3) i order by i) to stdout
copy (select i, first_value(7.5) over () from generate_series(1, 2) i) to stdout (format csv)
