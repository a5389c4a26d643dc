-- A server's worth of definitions and rows, for dump_restore.py.
create role staff;
create role app login password 'secret' connection limit 20 valid until '2999-01-01 00:00+00' in role staff;
create role "Night Audit" login createdb createrole noinherit bypassrls replication;
grant staff to "Night Audit" with admin option;
grant pg_read_all_data to "Night Audit";
comment on role staff is 'who works here';
alter role app set work_mem = '8MB';
alter role app set search_path = sales, "$user", public;

create database shop owner app;
create database "old shop's" connection limit 3 is_template true;
comment on database shop is 'what is sold';
alter database shop set timezone = 'Europe/Berlin';
alter database shop set datestyle = iso, dmy;
alter database "old shop's" set lock_timeout = '5s';
alter role app in database shop set statement_timeout = '1min';
revoke all on database shop from public;
grant connect, temporary on database shop to staff;
grant create on database shop to "Night Audit" with grant option;

create table note (t text constraint short check (length(t) < 9) check (t <> ''));
alter table note drop constraint short;
insert into note values ('in the first database');

\c "old shop's"
create table leftover as select generate_series(1, 3) as n;

\c shop
create schema sales authorization app;
comment on schema sales is 'orders';
grant usage on schema sales to staff;
grant create on schema public to app;
alter default privileges for role app in schema sales grant select on tables to staff;
alter default privileges for role app grant usage on sequences to staff;

create type mood as enum ('sad', 'fine');
alter type mood add value 'so so' before 'fine';
create type address as (street text, zip int);
create domain price as numeric(10, 2) not null default 0 constraint positive check (value >= 0);
comment on type mood is 'of a customer';
comment on domain price is 'in euros';
comment on column address.zip is 'five digits';
revoke usage on type mood from public;
grant usage on type mood to staff;
create sequence ticket as integer start 100 increment 5 maxvalue 1000 cycle cache 1;
select nextval('ticket'), nextval('ticket');
grant usage on sequence ticket to staff;

create table customer (
    id int generated always as identity (start 10) primary key,
    name varchar(40) collate "C" not null unique,
    shout text generated always as (upper(name)) stored,
    gone int check (gone > 0),
    mood mood default 'fine',
    home address,
    tags text[] default '{}',
    referrer int references customer on delete set null deferrable initially deferred
) with (fillfactor = 80);
alter table customer drop column gone;
alter table customer alter name set statistics 50, alter tags set storage external, alter mood set (n_distinct = 3);
insert into customer (name, mood, home, tags, referrer)
values ('Ada', 'so so', ('Main St, "1"', 12345), '{a,"b c",NULL}', 11), (e'Zoë\t\\\n', null, null, default, null);
create index by_lower on customer (lower(name) desc nulls last) include (mood) where mood <> 'sad';
alter table customer cluster on customer_pkey, replica identity full;
comment on table customer is 'it''s them';
comment on column customer.name is 'in full';
comment on index by_lower is 'for searches';
grant select (id, name), update (name) on customer to staff;
grant all on customer to app with grant option;

create unlogged table sample (
    b bool, s smallint, l bigint, r real, d float8, n numeric, c char(3), y bytea, u uuid, j json,
    day date, t time, ts timestamp(3), tz timestamptz, i interval, grid int[][], unique nulls not distinct (b, s)
);
insert into sample values
    (true, -1, 9223372036854775807, 0.1, 1e-300, 'NaN', 'a', '\x00ff', '00000000-0000-0000-0000-000000000001', '{"a": [1,  2]}',
     '0044-03-15 BC', '24:00', 'infinity', '2024-03-31 01:30+00', '-1 year 2 days -3 s', '{{1,2},{3,4}}'),
    (null, null, null, '-infinity', 'NaN', 1.500, '', '', null, 'null', null, null, null, null, null, '[0:0]={1}');

set role app;
create table sales.item (
    id bigserial primary key,
    customer int not null,
    cost price,
    placed date default current_date check (placed > '2000-01-01')
);
insert into sales.item (customer, cost, placed) values (10, 9.5, '2024-02-01'), (11, 0, '2024-01-02');
alter table sales.item add foreign key (customer) references customer on update cascade,
    add constraint cheap check (cost < 5) not valid;
comment on constraint cheap on sales.item is 'from now on';
create view sales.free with (security_barrier) as select id, cost from sales.item where cost = 0 with local check option;
create view sales.ranking as
    with spent as (select customer, sum(cost) as total from sales.item group by 1)
    select c.name, rank() over (order by total desc) from spent s left join customer c on c.id = s.customer;
create materialized view sales.daily as select placed, count(*) from sales.item group by placed;
create unique index on sales.daily (placed);
create materialized view sales.later as select 1 as one with no data;
comment on view sales.free is 'gifts';
grant select on customer to "Night Audit";
create function sales.gross(net numeric, rate numeric default 0.19) returns numeric immutable return round(net * (1 + rate), 2);
create function sales.items(who int, out id int, out cost numeric) returns setof record language sql stable security definer
    set search_path = sales, public as 'select id::int, cost::numeric from item where customer = who';
create function sales.spent(who int) returns numeric stable begin atomic select sum(sales.gross(cost)) from sales.items(who); end;
create procedure sales.forget(inout n int) language plpgsql as $$begin n := 0; end$$;
create aggregate sales.product(numeric) (sfunc = numeric_mul, stype = numeric, initcond = 1, parallel = safe);
create operator sales.%+ (leftarg = numeric, rightarg = numeric, function = sales.gross);
create index on sales.item (sales.gross(cost));
comment on function sales.gross is 'with tax';
revoke execute on function sales.items from public;
alter procedure sales.forget owner to app;
