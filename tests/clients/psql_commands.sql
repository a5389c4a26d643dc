create table a(id int primary key, name text not null default 'x', v varchar(10), n numeric(10,2) check (n > 0), ts timestamptz default now(), unique (name, v));
create index a_ts on a(ts desc);
create table b(id bigint primary key, a_id int, note char(5));
create schema s2;
create table s2.t(x int);
comment on table a is 'a comment';
comment on column a.id is 'the key';
\echo == d
\d
\echo == d a
\d a
\echo == d+ a
\d+ a
\echo == d b
\d b
\echo == d+ b
\d+ b
\echo == d a_pkey
\d a_pkey
\echo == d+ a_ts
\d+ a_ts
\echo == d pg_tables
\d pg_tables
\echo == d s2.*
\d s2.*
\echo == du
\du
\echo == du+
\du+
\echo == dg
\dg
\echo == di
\di
\echo == dn
\dn
\echo == dn+
\dn+
\echo == df
\df
\echo == df+ lower
\df+ lower
\echo == df pg_catalog.lower
\df pg_catalog.lower
\echo == dv
\dv
\echo == dt
\dt
\echo == dt s2.*
\dt s2.*
\echo == dm
\dm
\echo == ds
\ds
\echo == dE
\dE
\echo == da bool_or
\da bool_or
\echo == dA+
\dA+
\echo == db
\db
\echo == dc
\dc
\echo == dd
\dd
\echo == dD
\dD
\echo == ddp
\ddp
\echo == des
\des
\echo == det
\det
\echo == deu
\deu
\echo == dew
\dew
\echo == dFp
\dFp
\echo == dL
\dL
\echo == dO
\dO
\echo == dp
\dp
\echo == z
\z
\echo == dP
\dP
\echo == drds
\drds
\echo == dRp
\dRp
\echo == dRs
\dRs
\echo == dT
\dT
\echo == dT+ int4
\dT+ int4
\echo == dx
\dx
\echo == dx+
\dx+
\echo == dX
\dX
\echo == dy
\dy
\echo == dconfig work_mem
\dconfig work_mem
\echo == sf uppertext
\sf upper(text)
