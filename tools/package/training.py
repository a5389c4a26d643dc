"""The work by which optimize.py profiles the server and the library: a help desk's short statements and reports.

No benchmark has this schema or these statements, so the reports do not measure what the compiler was shown.
"""
import hashlib
import pathlib
import random
import struct
import subprocess
import sys
import tempfile
from collections.abc import Iterator

from target import Target

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tools"), str(ROOT / "tests/support")]
from server import Server  # noqa: E402

CLIENTS, ROUNDS, LIBRARY_ROUNDS, ROWS_OF_CLIENT = 6, 100, 400, 2000

SCHEMA = f"""
create table ticket (id int primary key, queue int not null, subject text, hours numeric(12, 2), views int default 0,
                     fields jsonb, changed timestamptz);
create table reply (id bigserial primary key, ticket int references ticket, minutes int check (minutes >= 0), body text,
                    edited timestamptz);
create table unread (agent int, kind varchar(20), n bigint, changed timestamptz, primary key (agent, kind));
insert into ticket select i, i / 10, md5(i::text), i, 0, case when i % 3 = 0 then jsonb_build_object('tier', i % 5) end,
                          now() from generate_series(0, {CLIENTS * ROWS_OF_CLIENT - 1}) i;
create index on ticket (queue);
create index on reply (ticket, body);
create function stamp() returns trigger language plpgsql as $$ begin new.changed := now(); return new; end $$;
create trigger stamp before update on unread for each row execute function stamp();
analyze ticket;
"""

# $1 is a ticket of the client's own, so the answers do not depend on the order in which the clients are served.
READS = ["select subject, hours, fields from ticket where id = $1", "select queue, views from ticket where id = $1"]
WRITES = [
    "update ticket set hours = hours + 1.5, changed = now() where id = $1 returning hours",
    "update ticket set views = views + 1, changed = now() where id = $1",
    "insert into reply (ticket, minutes, body) values ($1, $1 % 100, 'answer number ' || $1)",
    "insert into unread values ($1 / 100, 'replies', 1) on conflict (agent, kind) do update set n = unread.n + 1",
]
STATEMENTS = [
    *READS, *READS, *READS, *WRITES, "begin", *READS, *WRITES,
    "select subject, fields ->> 'tier' from ticket where id >= $1 order by id limit 20",
    "select count(*), sum(minutes) from ticket t left join reply r on r.ticket = t.id where t.id = $1",
    "select queue, hours from ticket where id = $1 for update skip locked",
    "update ticket set queue = queue + 1, views = 0 where id = $1",
    "delete from reply where id = (select min(id) from reply where ticket = $1)",
    "commit",
]
SETTINGS = ["set names 'utf8'", "set search_path = public", "begin", "set transaction isolation level read committed",
            "set local desk.agent = '{}'", "commit"]
REPORTS = """
select queue % 7, count(*), sum(hours), max(subject) from ticket where subject like '%a%' group by 1 order by 1;
select case when minutes < 50 then 'short' end, avg(hours) from ticket t join reply on ticket = t.id
    group by 1 order by 1;
update ticket set hours = hours * 2 where id % 10 = 0;
select sum(n) from unread;
"""


def message(kind: bytes, body: bytes = b"") -> bytes:
    return kind + struct.pack("!i", len(body) + 4) + body


def requests(number: int, ticket: int, round_number: int) -> list[bytes]:
    """As libpq sends them. The first round prepares, some use the simple protocol, and some prepare each call."""
    text, value = STATEMENTS[number].encode(), b"%d" % ticket
    if round_number % 5 == 4:
        return [message(b"Q", text.replace(b"$1", value) + b"\0")]
    is_single_use = round_number % 10 == 7
    name = b"call_%d_%d\0" % (round_number, number) if is_single_use else b"s%d\0" % number
    int4 = 23
    parse = message(b"P", name + text + struct.pack("!xhi", 1, int4))
    bind = message(b"B", b"\0" + name + struct.pack("!hhi", 0, 1, len(value)) + value + struct.pack("!hh", 1, 0))
    run = bind + message(b"D", b"P\0") + message(b"E", bytes(5)) + message(b"S")
    if is_single_use:
        return [parse + message(b"S"), run, message(b"Q", b"DEALLOCATE " + name)]
    return [parse + run if round_number == 0 else run]


def answers(server: Server) -> Iterator[object]:
    clients = [server.connect() for _ in range(CLIENTS)]
    clients[0].query(SCHEMA)
    draw = random.Random(1)
    for round_number in range(ROUNDS):
        tickets = [i * ROWS_OF_CLIENT + draw.randrange(ROWS_OF_CLIENT) for i in range(CLIENTS)]
        for text in SETTINGS:
            clients[round_number % CLIENTS].query(text.format(round_number))
        for number in range(len(STATEMENTS)):
            for turn in zip(*(requests(number, ticket, round_number) for ticket in tickets)):
                for client, request in zip(clients, turn):
                    client.sock.sendall(request)
                yield [(result.tag, result.rows) for client in clients for result in client.read_results()]
    for text in REPORTS, "vacuum freeze ticket", REPORTS:
        yield [result.rows for result in clients[0].query(text)]
    for client in clients:
        client.close()


def run_library(target: Target, library: pathlib.Path, work: pathlib.Path) -> bytes:
    subprocess.run([*target.compiler, f"-I{ROOT}/include", pathlib.Path(__file__).with_suffix(".c"), library,
                    f"-Wl,-rpath,{library.parent},--allow-shlib-undefined", "-o", work / "training"], check=True)
    # LD_LIBRARY_PATH could lead to an installed library.
    return subprocess.check_output(["env", "-u", "LD_LIBRARY_PATH", *target.emulator, work / "training", work / "data",
                                    SCHEMA, str(LIBRARY_ROUNDS), *STATEMENTS])


def run(target: Target, folder: pathlib.Path) -> str:
    """Runs the folder's server and then its library, each to a clean stop. Returns a digest of their answers."""
    with tempfile.TemporaryDirectory(prefix="training-", dir=folder) as name:
        work = pathlib.Path(name)
        with Server(target.launcher(folder / "rustdb", work)) as server:
            served = repr(list(answers(server))).encode()
        return hashlib.sha256(served + run_library(target, folder / "librustdb.so", work)).hexdigest()
