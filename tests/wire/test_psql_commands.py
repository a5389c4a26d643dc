"""The server answers every query that psql's backslash commands send.

    tests/wire/test_psql_commands.py PROGRAM
"""
import subprocess
import sys

import tap
from server import Server

SCHEMA = """
create table a(id int primary key, name text not null default 'x', v varchar(10), n numeric(10,2) check (n > 0),
               ts timestamptz default now(), unique (name, v));
create index a_ts on a(ts desc);
create table b(id bigint primary key, a_id int references a(id), note char(5));
create index b_part on b(a_id) where a_id > 3;
create schema s2;
create table s2.t(x int);
create view vv as select id from a;
create sequence sq;
"""
COMMANDS = """
d|d a|d+ a|d b|d+ b|d a_pkey|d+ a_ts|d+ vv|d sq|d s2.*|l|l+|du|du+|di|di+|dn|dn+|df|df+ lower|df pg_catalog.lower
dv|dv+|dt|dt+|dt s2.*|dm|ds|dE|dS|dtS|da|da sum|dA|dA+|dAc|dAf|dAo|dAp|db|db+|dc|dC|dd|dD|ddp|des|det|deu|dew
dF|dFd|dFp|dFt|dL|dl|do|do +|dO|dp|z|dP|drds|dRp|dRs|dT|dT+ int4|dx|dx+|dX|dy|dconfig work_mem|sf upper(text)
sv pg_tables|d+ information_schema.*|df+ information_schema.*
""".strip().replace("\n", "|").split("|")


def no_command_fails():
    with Server(sys.argv[1]) as server:
        done = subprocess.run(["psql", "-Xq", "-vON_ERROR_STOP=1", f"host=127.0.0.1 port={server.port} user=postgres"],
                              input=SCHEMA + "".join(f"\\{command}\n" for command in COMMANDS),
                              capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "ERROR" not in done.stderr, done.stderr
    assert 'Table "public.a"' in done.stdout and "CREATE OR REPLACE VIEW pg_catalog.pg_tables" in done.stdout


tap.run(no_command_fails)
