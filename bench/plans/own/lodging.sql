-- Rooms for rent: random keys, periods, and the readings of sensors in partitions of four days.
create table host (
    id uuid primary key, first_name text not null, last_name text not null, country text not null, languages text[],
    created_at timestamptz not null);
create index on host ((first_name || ' ' || last_name));

create table room (
    id int primary key, host_id uuid not null references host, name text not null, type text not null,
    price numeric(8, 2) not null, amenities int[] not null, guests int4range not null, attributes jsonb not null,
    is_listed boolean not null, created_at timestamptz not null);
create index on room (host_id);
create index on room (price);
create index on room using gin (amenities);
create index on room using gin (attributes);

create table guest (
    id uuid primary key, email text not null unique, level int not null, born date, created_at timestamptz not null);

create table booking (
    id bigint primary key, room_id int not null references room, guest_id uuid not null references guest,
    during tstzrange not null, status text not null, total numeric(10, 2) not null, cancelled_at timestamptz,
    created_at timestamptz not null);
create index on booking (room_id);
create index on booking (guest_id, created_at);
create index on booking using gist (during);

create table rate (
    id bigint primary key, room_id int not null references room, valid daterange not null, amount numeric(8, 2) not null);
create index on rate (room_id);
create index on rate using gist (valid);

create table sensor (id int primary key, room_id int not null references room, kind text not null, retired_on date);
create index on sensor (room_id);

create table reading (
    id bigint, sensor_id int not null references sensor, level int not null, value float8 not null,
    created_at timestamptz, primary key (id, created_at)) partition by range (created_at);
create index on reading (sensor_id, created_at);
create index on reading (created_at);
select format('create table reading_%s partition of reading for values from (%L) to (%L)', n, day, day + 4)
from generate_series(0, 51) n, lateral (select date '2022-01-01' + 4 * n) first (day) \gexec
