# Columns that change: types, generated ones. Answers must be PostgreSQL's to the letter. They build on each other.
create table t(a int, b varchar(10) default 'x', c text default '7', d numeric(6,2) not null, e timestamp)
alter table t alter a type nosuch
alter table t alter nosuch type text
alter table t alter b type int
alter table t alter b type varchar(5) using 7
alter table t alter c type int
alter table t alter c type int using c::int
alter table t alter c drop default, alter c type int using c::int
alter table t alter a type boolean
alter table t alter d type int[]
alter table t alter d type "char"
alter table t alter a type numeric(4,1) using zz + 1
alter table t alter a type int using (select 1)
alter table t alter a type int using count(*)
alter table t alter a type int using sum(a) over ()
alter table t alter a type int using generate_series(1,2)
alter table t alter a type text using b || 1, alter a type int
alter table t alter a type text collate nosuch
alter table t alter a type int collate "C"
alter table t alter a type anyelement
alter table t alter a type serial
alter table t alter "A" set data type text
alter table nosuch alter a type text
alter table if exists nosuch alter a type text
insert into t values (1, 'aaaaaaaaaa', 2, 3.45, '2020-01-01 12:34:56.789'), (null, null, null, 4.5, null)
alter table t alter b type varchar(3)
alter table t alter d type numeric(2,2)
alter table t alter d type int using null
alter table t alter a type int using 1 / (a - 1)
alter table t alter d type bigint, alter e type date, add column f int default 3, alter a type text using a || b
select * from t
select attname, atttypid::regtype, atttypmod, attlen, attstorage, attalign, attbyval, attcollation from pg_attribute where attrelid = 't'::regclass and attnum > 0 order by attnum
alter table t alter a type int using length(a), drop column f
select * from t
drop table t
# Defaults, and what PostgreSQL makes of them.
create table t(a int default 5, b text default 'x', c varchar(4) default 'abc', d int default 1 + 2, e date default current_date, s serial)
alter table t alter a type text, alter b type varchar(3), alter c type text, alter d type bigint, alter e type timestamp, alter s type bigint
select attname, pg_get_expr(adbin, adrelid) from pg_attrdef join pg_attribute on attrelid = adrelid and attnum = adnum where adrelid = 't'::regclass order by adnum
alter table t alter a set default 'y', alter a type char(3)
select attname, pg_get_expr(adbin, adrelid) from pg_attrdef join pg_attribute on attrelid = adrelid and attnum = adnum where adrelid = 't'::regclass and adnum = 1
drop table t
# Identities.
create table t(i int generated always as identity, j int)
alter table t alter i type text
alter table t alter i type numeric
alter table t alter i type smallint
select seqtypid::regtype, seqmax from pg_sequence where seqrelid = 't_i_seq'::regclass
drop table t
# Indexes and constraints follow.
create table p(a int primary key, b text unique, c int check (c > 0), d text)
create index p_d on p (d text_pattern_ops)
create table r(a int references p, b text references p(b), primary key (a))
alter table p alter a type text
alter table p alter a type bigint
alter table p alter a type json using null
alter table p alter d type int using d::int
alter table p alter c type text
alter table p alter c type numeric
alter table p alter b type int using 1
alter table r alter a type timestamp using now()
select conrelid::regclass, conname, pg_get_constraintdef(oid) from pg_constraint where conrelid in ('p'::regclass, 'r'::regclass) order by 1, 2
select indexrelid::regclass, pg_get_indexdef(indexrelid) from pg_index where indrelid = 'p'::regclass order by indexrelid::regclass::text collate "C"
insert into p values (1, 'x', 1, 'd'), (2, 'y', 2, 'e')
insert into r values (1, 'x')
alter table p alter a type int using a + 1
alter table p alter a type int using 7
alter table p alter c type int using -1
alter table p alter c type int using c + 1, alter a type int
select * from p order by a
drop table p, r
# Generated columns.
create table g(a int, b int generated always as (a * 2) stored, c text generated always as ('x' || a::text) stored not null)
select adnum, refobjsubid, deptype from pg_depend join pg_attrdef d on objid = d.oid where refobjid = 'g'::regclass and classid = 'pg_attrdef'::regclass order by 1, 2, 3
select attname, attgenerated, atthasdef, pg_get_expr(adbin, adrelid) from pg_attribute left join pg_attrdef on adrelid = attrelid and adnum = attnum where attrelid = 'g'::regclass and attnum > 0 order by attnum
select column_name, column_default, is_generated, generation_expression from information_schema.columns where table_name = 'g' order by 1
create table h(a int, b int generated always as (a * c) stored)
create table h(a int, b int generated always as (a * 2) stored, c int generated always as (b * 3) stored)
create table h(a int, b int generated always as (c) stored, c int generated always as (a) stored)
create table h(a int, b int generated always as (b) stored)
create table h(a int, b int generated always as (random()) stored)
create table h(a int, b date generated always as (now()) stored)
create table h(a int, b int generated always as ((select 1)) stored)
create table h(a int, b int generated always as (sum(a)) stored)
create table h(a int, b int generated always as (generate_series(1, a)) stored)
create table h(a int, b boolean generated always as (a) stored)
create table h(a int, b int default 1 generated always as (a) stored)
create table h(a int, b int generated always as (a) stored default 1)
create table h(a int, b int generated always as (a) stored generated always as (a) stored)
create table h(a int, b int generated always as identity generated always as (a) stored)
create table h(a int, b int generated always as (a) stored generated always as identity)
create table h(a int, b serial generated always as (a) stored)
create table h(a int, b int generated by default as (a) stored)
insert into g values (1, 2, 'x')
insert into g values (1, default, 'x')
insert into g (a, b) values (1, 3)
insert into g select 1, 2
insert into g (a) overriding system value values (1) returning *
insert into g values (2, default, default), (3, default, default) returning *
insert into g (a) values (null)
update g set b = 1
update g set b = default, a = a + 1 returning *
update g set a = null
copy g to stdout
copy g (b) to stdout
copy g (a, b) from stdin
copy g from stdin
< 7\n8\n
select * from g order by a
alter table g alter b set default 3
alter table g alter b drop default
alter table g alter b add generated always as identity
alter table g alter a type text
alter table g alter b type bigint using 3
alter table g alter b type boolean
alter table g alter b type date
alter table g alter b type numeric
alter table g drop a
alter table g rename a to "A b"
select attname, pg_get_expr(adbin, adrelid) from pg_attribute left join pg_attrdef on adrelid = attrelid and adnum = attnum where attrelid = 'g'::regclass and attnum > 0 order by attnum
alter table g add d int generated always as ("A b" + b) stored
alter table g add d int generated always as ("A b" + nosuch) stored
alter table g add d int generated always as ("A b" + 100) stored unique check (d > 105)
alter table g add d int generated always as ("A b" + 100) stored unique check (d > 50)
select * from g order by d
alter table g alter "A b" drop expression
alter table g alter "A b" drop expression if exists
alter table g alter d drop expression
update g set d = 5 where d = 107
select * from g order by d
alter table g add foreign key (b) references g (d) on update cascade
alter table g drop column "A b" cascade
select * from g order by d
drop table g
# LIKE.
create table s(a int primary key, b text not null default 'x' check (b <> ''), c int generated always as (a + 1) stored, d int generated by default as identity (start 5 increment 2), e serial, unique (b, a), constraint ab check (a > 0) no inherit)
create index s_c on s (c desc)
comment on column s.a is 'first'
comment on constraint ab on s is 'positive'
comment on index s_c is 'by c'
create table l1(like s)
create table l2(x int, like s including all, y int)
create table l3(like s including defaults including constraints)
create table l4(like s including all excluding defaults excluding indexes, check (a > 7))
create table l5(like s, a int)
create table l5(like nosuch)
create table l5(like s_c)
create table l5(like s_d_seq)
create table l5(like s including all, primary key (b))
select attrelid::regclass, attname, atttypid::regtype, attnotnull, attidentity, attgenerated, pg_get_expr(adbin, adrelid) from pg_attribute left join pg_attrdef on adrelid = attrelid and adnum = attnum where attrelid in ('l1'::regclass, 'l2'::regclass, 'l3'::regclass, 'l4'::regclass) and attnum > 0 order by attrelid, attnum
select conrelid::regclass, conname, pg_get_constraintdef(oid), connoinherit, obj_description(oid, 'pg_constraint') from pg_constraint where conrelid in ('l1'::regclass, 'l2'::regclass, 'l3'::regclass, 'l4'::regclass) order by 1, 2
select indexrelid::regclass, pg_get_indexdef(indexrelid), obj_description(indexrelid, 'pg_class') from pg_index where indrelid in ('l1'::regclass, 'l2'::regclass, 'l3'::regclass, 'l4'::regclass) order by indexrelid::regclass::text collate "C"
select col_description('l2'::regclass, 2), col_description('l1'::regclass, 1)
insert into l2 (a) values (1), (2) returning *
drop table l1, l2, l3, l4, s
# NOT VALID, ALTER CONSTRAINT.
create table v(a int check (a > 0) not valid, b int)
select conname, convalidated from pg_constraint where conrelid = 'v'::regclass
insert into v values (1, -1)
alter table v add constraint pos check (b > 0) not valid
alter table v add constraint pos check (b > 0) not valid
insert into v values (1, -1)
update v set a = 2
select pg_get_constraintdef(oid) from pg_constraint where conname = 'pos'
alter table v validate constraint pos
update v set b = 1
alter table v validate constraint pos
select pg_get_constraintdef(oid) from pg_constraint where conname = 'pos'
alter table v alter constraint pos deferrable
alter table v alter constraint nosuch deferrable
create table w(a int primary key, b int references w)
alter table w alter constraint w_b_fkey deferrable initially deferred
select pg_get_constraintdef(oid) from pg_constraint where conname = 'w_b_fkey'
alter table w alter constraint w_b_fkey not deferrable
select pg_get_constraintdef(oid) from pg_constraint where conname = 'w_b_fkey'
drop table v, w
# SET SCHEMA.
create schema other
create table m(a serial primary key, b int generated always as identity, c int check (c > 0))
create index on m (c)
create sequence q
alter table m set schema nosuch
alter table m_a_seq set schema other
alter sequence m_a_seq set schema other
alter sequence m set schema other
alter table if exists nosuch set schema other
alter table m set schema other
alter table m set schema other
alter table other.m set schema other
select relname, relkind from pg_class where relnamespace = 'other'::regnamespace order by 1
select typname from pg_type where typnamespace = 'other'::regnamespace order by 1
select conname from pg_constraint where connamespace = 'other'::regnamespace order by 1
insert into other.m (c) values (1) returning *
create table m()
alter table other.m set schema public
alter sequence q set schema other
select 'other.q'::regclass
drop table m
drop schema other cascade
# CLUSTER.
create table k(a int, b text)
create index k_a on k (a)
create index k_b on k (b desc nulls last)
insert into k values (3, 'x'), (1, 'z'), (2, null), (null, 'y')
cluster k
cluster k using nosuch
cluster k using k
cluster nosuch using k_a
cluster k using k_a
select * from k
alter table k cluster on k_b
alter table k cluster on nosuch
select indexrelid::regclass, indisclustered from pg_index where indrelid = 'k'::regclass order by 1
cluster k
select * from k
alter table k set without cluster
cluster k
drop table k
# LOGGED and UNLOGGED.
create table lp(a int primary key, s serial)
create table lc(a int references lp)
alter table lp set unlogged
alter table lc set unlogged
alter table lp set unlogged
select relname, relpersistence from pg_class where relname like 'lp%' or relname like 'lc%' order by 1
alter table lc set logged
alter table lp set logged, set unlogged
alter table lp set logged
create temp table tt(a int)
create table bad(a int) on commit drop
create unlogged table un(a int references tt)
create temp table un(a int references lp)
drop table lc, lp, tt
# Indexes with expressions and conditions are made again.
create table x(a int, b text, c int)
create index x_e on x ((a + 1), c)
create unique index x_p on x (c desc) include (b) where b <> 'no' and a > 0
create index x_c on x (c) where c > 0
insert into x values (1, 'yes', 1), (2, 'no', 1), (3, 'yes', 2)
alter table x alter a type bigint, alter b type varchar(5)
select indexrelid::regclass, pg_get_indexdef(indexrelid) from pg_index where indrelid = 'x'::regclass order by indexrelid::regclass::text collate "C"
alter table x alter a type numeric using a / 2.0
insert into x values (1, 'yes', 1)
cluster x using x_e
select * from x
cluster x using x_p
create table xl(like x including all)
select indexrelid::regclass, pg_get_indexdef(indexrelid) from pg_index where indrelid = 'xl'::regclass order by indexrelid::regclass::text collate "C"
drop table x, xl
# What views read does not change its type.
create table vt(a int, b int, c int)
create view vv as select a, b + 1 as b1 from vt
alter table vt alter a type bigint
alter table vt alter b type text
alter table vt alter c type text
alter table vv alter a type text
create schema vs
alter view vv set schema vs
alter table vt set schema vs
select * from vs.vv
create table vl(like vs.vv)
select attname, atttypid::regtype from pg_attribute where attrelid = 'vl'::regclass and attnum > 0
alter view vs.vv set schema public
alter table vs.vt set schema public
drop schema vs
drop table vl
drop table vt cascade
# User types.
create type mood as enum ('sad', 'ok', 'happy')
create domain posint as int check (value > 0)
create table ut(a text default 'ok', b int default 3, c int generated always as (b + 1) stored)
insert into ut values ('sad', 1), ('happy', -2)
alter table ut alter a type mood
alter table ut alter a drop default, alter a type mood using a::mood
alter table ut alter a set default 'happy'
drop type mood
alter table ut drop c
alter table ut alter b type posint
delete from ut where b < 0
alter table ut alter b type posint
insert into ut values ('ok', 0)
drop domain posint
insert into ut default values returning *
alter table ut alter a drop default, alter a type text, alter b type bigint
drop type mood
drop domain posint
select * from ut order by b
drop table ut
# Temporary views.
create temp table tv(a int)
create temp view tw as select 1 as one
create view ty as select * from tv
create view public.ty as select * from tv
create materialized view tm as select * from tv
create view tz as select * from ty
select relname, relpersistence from pg_class where relname in ('tv', 'tw', 'ty', 'tz') order by 1
drop table tv cascade
drop view tw
alter view tw set schema public
create view nv as select 1 as one
alter sequence nv set schema public
alter table nv set schema pg_temp
drop view nv
create temp table oa(a int primary key) on commit delete rows
create temp table ob(a int references oa)
create temp table ob(a int references oa) on commit delete rows
insert into oa values (1)
select * from oa
drop table oa, ob
# What is no column of the table.
create table h(a int, b text generated always as (xmin::text) stored)
create table h(a int, b text generated always as (h::text) stored)
create table h(a int, b text generated always as (h.a::text) stored)
create table h3(a int check (xmin is null))
drop table h
