"""Statements that write one row each, in tables with indexes, foreign keys and triggers, as scripts of pgbench."""
from harness.systems import System

CUSTOMERS, PRODUCTS, ROWS = 10000, 1000, 50000

SCHEMA = f"""
create table shopper (id int primary key, name text not null);
create table product (id int primary key, name text not null);
insert into shopper select i, 'shopper ' || i from generate_series(1, {CUSTOMERS}) i;
insert into product select i, 'product ' || i from generate_series(1, {PRODUCTS}) i;

create table event (id bigserial primary key, shopper int not null, kind text not null, at timestamptz default now());
insert into event (shopper, kind) select i % {CUSTOMERS}, 'kind ' || i % 50 from generate_series(1, {ROWS}) i;
create index on event (shopper, at);
create index on event (kind);
create index on event (at);

create table purchase (id bigserial primary key, shopper int not null references shopper,
                       product int not null references product, amount numeric(10, 2) check (amount > 0));
create index on purchase (shopper);

create table counter (name text primary key, hits bigint not null);

create table wallet (id int primary key, balance numeric(12, 2) not null, changed timestamptz);
create table wallet_log (id bigserial primary key, wallet int, operation text, change numeric, at timestamptz);
insert into wallet select i, 0 from generate_series(1, {ROWS}) i;
create function stamp() returns trigger language plpgsql as $$ begin new.changed := now(); return new; end $$;
create function log_change() returns trigger language plpgsql as $$
begin
    insert into wallet_log (wallet, operation, change, at) values (new.id, tg_op, new.balance - old.balance, now());
    return null;
end $$;
create trigger stamp before update on wallet for each row execute function stamp();
create trigger log_change after update on wallet for each row execute function log_change();
"""

VARIABLES = f"\\set s random(1, {CUSTOMERS})\n\\set p random(1, {PRODUCTS})\n\\set r random(1, {ROWS})\n"
STATEMENTS = {
    "INSERT with four indexes": "insert into event (shopper, kind) values (:s, 'kind ' || :p::int % 50) returning id",
    "UPDATE of an indexed column": "update event set shopper = :s where id = :r",
    "INSERT with two foreign keys": "insert into purchase (shopper, product, amount) values (:s, :p, :r) returning id",
    "INSERT ON CONFLICT": "insert into counter values ('page ' || :s, 1) "
                          "on conflict (name) do update set hits = counter.hits + 1",
    "UPDATE with two triggers": "update wallet set balance = balance + :p where id = :r",
}


def load(db: System) -> None:
    db.do(SCHEMA)
    db.settle()


def arguments(name: str, folder: str) -> list[str]:
    """pgbench's, with the script written to the folder."""
    path = f"{folder}/write.sql"
    with open(path, "w", encoding="ascii") as file:
        print(VARIABLES + STATEMENTS[name], file=file)
    return ["-f", path]
