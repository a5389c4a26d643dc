"""The work by which optimize.py profiles the server: mostly short prepared statements, with a load and some reports."""
import hashlib
import pathlib
import random
import struct
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tools"), str(ROOT / "tests")]
from server import Server  # noqa: E402

CLIENTS, ROUNDS, ROWS_OF_CLIENT = 6, 100, 2000

SCHEMA = f"""
create table account (id int primary key, branch int not null, name text, balance numeric(12, 2), changed timestamptz);
create table entry (id bigserial primary key, account int references account, amount int check (amount >= 0),
                    memo text);
create table tally (account int, kind varchar(20), n bigint, changed timestamptz, primary key (account, kind));
insert into account select i, i / 10, md5(i::text), i from generate_series(0, {CLIENTS * ROWS_OF_CLIENT - 1}) i;
create index on account (branch);
create index on entry (account, memo);
create function stamp() returns trigger language plpgsql as $$ begin new.changed := now(); return new; end $$;
create trigger stamp before update on tally for each row execute function stamp();
analyze account;
"""

# $1 is an account of the client's own, so the answers do not depend on the order in which the clients are served.
READS = ["select name, balance from account where id = $1", "select branch from account where id = $1"]
WRITES = [
    "update account set balance = balance + 1.5, changed = now() where id = $1 returning balance",
    "insert into entry (account, amount, memo) values ($1, $1 % 100, 'payment number ' || $1)",
    "insert into tally values ($1 / 100, 'payments', 1) on conflict (account, kind) do update set n = tally.n + 1",
]
STATEMENTS = [
    *READS, *READS, *READS, *WRITES, "begin", *READS, *WRITES,
    "select name from account where id between $1 and $1 + 30 order by name",
    "select count(*), sum(amount) from account a join entry e on e.account = a.id where a.id = $1",
    "select balance from account where id = $1 for update",
    "update account set branch = branch + 1 where id = $1",
    "delete from entry where id = (select min(id) from entry where account = $1)",
    "commit",
]
REPORTS = """
select branch % 7, count(*), sum(balance), max(name) from account where name like '%a%' group by 1 order by 1;
select case when amount < 50 then 'low' end, avg(balance) from account a join entry on account = a.id
    group by 1 order by 1;
update account set balance = balance * 2 where id % 10 = 0;
select sum(n) from tally;
"""


def message(kind: bytes, body: bytes = b"") -> bytes:
    return kind + struct.pack("!i", len(body) + 4) + body


def request(number: int, account: int, round_number: int) -> bytes:
    """As libpq sends it. The first round prepares, and some rounds use the simple protocol."""
    text, name, value = STATEMENTS[number].encode(), b"s%d\0" % number, b"%d" % account
    if round_number % 5 == 4:
        return message(b"Q", text.replace(b"$1", value) + b"\0")
    int4 = 23
    parse = message(b"P", name + text + struct.pack("!xhi", 1, int4)) if round_number == 0 else b""
    bind = message(b"B", b"\0" + name + struct.pack("!hhi", 0, 1, len(value)) + value + struct.pack("!hh", 1, 0))
    return parse + bind + message(b"D", b"P\0") + message(b"E", bytes(5)) + message(b"S")


def answers(server: Server) -> Iterator[object]:
    clients = [server.connect() for _ in range(CLIENTS)]
    clients[0].query(SCHEMA)
    draw = random.Random(1)
    for round_number in range(ROUNDS):
        accounts = [i * ROWS_OF_CLIENT + draw.randrange(ROWS_OF_CLIENT) for i in range(CLIENTS)]
        for number in range(len(STATEMENTS)):
            for client, account in zip(clients, accounts):
                client.sock.sendall(request(number, account, round_number))
            yield [(result.tag, result.rows) for client in clients for result in client.read_results()]
    for text in REPORTS, "vacuum freeze account", REPORTS:
        yield [result.rows for result in clients[0].query(text)]
    for client in clients:
        client.close()


def run(program: pathlib.Path) -> str:
    """Starts a server of its own and stops it cleanly. Returns a digest of its answers."""
    with Server(program) as server:
        return hashlib.sha256(repr(list(answers(server))).encode()).hexdigest()
