"""Named keys, which seal single values.

    tests/wire/test_named_keys.py PROGRAM
"""
import contextlib
import os
import pathlib
import sys
import tempfile
from typing import Iterator

import server
import tap
from answers import expect, fails, one, wait_until
from pgwire import PgError
from shards import Shards

PROGRAM = os.path.abspath(sys.argv[1])
OLD, NEW = "11" * 32, "22" * 32


@contextlib.contextmanager
def keyed_server() -> Iterator[tuple[server.Server, pathlib.Path]]:
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "master")
        file.touch(0o600)
        file.write_text(OLD + "\n")
        with server.Server(PROGRAM, "--set", f"encryption_key_file={file}") as s:
            yield s, file


def a_key_needs_a_master_key() -> None:
    with server.Server(PROGRAM) as s:
        c = s.connect()
        fails(c, "select rustdb_create_key('k')", "55000")
        expect(c, "table rustdb_keys")


def values_are_sealed_and_authenticated() -> None:
    with keyed_server() as (s, _):
        c = s.connect()
        c.query("select rustdb_create_key('aes'), rustdb_create_key('chacha', 'chacha20-poly1305')")
        expect(c, "select name, cipher, version, rotated_at, roles from rustdb_keys order by name",
               "aes|aes-256-gcm|1||{postgres}", "chacha|chacha20-poly1305|1||{postgres}")
        c.query("""create table t as select data, rustdb_seal(data, key) sealed from (select repeat('secret',
                       n)::bytea data, key
                   from unnest('{0, 1, 2, 2, 3, 50000}'::int[]) n, unnest('{aes, chacha}'::text[]) key) x""")
        expect(c, """select count(distinct sealed), bool_and(rustdb_unseal(sealed) = data), min(length(sealed) -
                         length(data)),
                     max(position('secret' in sealed)) from t""", "12|t|45|0")
        expect(c, "select rustdb_seal(null, 'aes'), rustdb_seal('', null), rustdb_unseal(null)", "||")
        sealed = bytes.fromhex(one(c, "select encode(rustdb_seal('abc', 'aes'), 'hex')"))
        for at in range(len(sealed)):
            flipped = sealed[:at] + bytes([sealed[at] ^ 0x40]) + sealed[at + 1:]
            fails(c, f"select rustdb_unseal('\\x{flipped.hex()}')", "42704" if at in range(1, 9) else "22000")
            fails(c, f"select rustdb_unseal('\\x{sealed[:at].hex()}')", "22000")
        for call, sqlstate in (("create_key('aes')", "42710"), ("create_key('')", "22023"),
                               ("create_key(repeat('k', 64))", "22023"),
                               ("create_key('k', 'rot13')", "22023"), ("seal('', 'k')", "42704"),
                               ("drop_key(repeat('k', 9000))", "42704"),
                               ("grant_key('aes', 'nobody')", "42704"), ("rotate_key('k')", "42704")):
            fails(c, f"select rustdb_{call}", sqlstate)
        fails(c, "set transaction read only; select rustdb_drop_key('aes')", "25006")


def only_granted_roles_use_a_key() -> None:
    with keyed_server() as (s, _):
        c = s.connect()
        c.query("create role team; create role member login in role team; select rustdb_create_key('k')")
        c.query("create table t as select rustdb_seal('a', 'k') v; grant select on t to public")
        member = s.connect(user="member")
        uses = "select rustdb_unseal(v), rustdb_unseal(rustdb_seal('b', 'k')) from t"
        for role in ("member", "team", "public"):
            fails(member, "select rustdb_unseal(v) from t", "42501", '"k"')
            fails(member, "select rustdb_seal('b', 'k')", "42501")
            expect(member, "table rustdb_keys")
            c.query(f"select rustdb_grant_key('k', '{role}')")
            expect(member, uses, "\\x61|\\x62")
            expect(member, f"select name from rustdb_keys where '{role}' = any (roles)", "k")
            for call in ("create_key('m')", "grant_key('k', 'member')", "revoke_key('k', 'member')", "rotate_key('k')",
                         "drop_key('k')"):
                fails(member, f"select rustdb_{call}", "42501")
            c.query(f"select rustdb_revoke_key('k', '{role}')")
        expect(c, "select rustdb_grant_key('k', 'team'); drop role team; select roles from rustdb_keys", "{postgres}")
        expect(c, "select class, count(*) from rustdb_audit where object = 'key k' group by 1 order by 1", "admin|1",
               "role|7")


def rows_in_other_groups_never_share_a_sealed_value() -> None:
    with Shards(PROGRAM, "--set", f"encryption_key_command=echo {OLD}") as s:
        c = s.connect()
        c.query("select rustdb_create_key('k')")
        c.query("create table t (k int, n int, v bytea, primary key (k, n)) with (distributed_by = k)")
        c.query("insert into t select k, n from generate_series(1, 12) k, generate_series(1, 2) n")
        for k in range(1, 13):  # some are in each group
            c.query(f"update t set v = rustdb_seal('secret', 'k') where k = {k} and n = 1")
            try:
                c.query(f"update t set v = rustdb_seal('secret', 'k') where k = {k}")
            except PgError as e:
                assert e.sqlstate == "0A000", e
        fails(c, "update t set v = rustdb_seal('secret', 'k')", "0A000", "rustdb_seal")
        expect(c, "select count(v) = count(distinct v), count(v) >= 12 from t", "t|t")


def values_survive_rotations_and_end_with_their_key() -> None:
    with keyed_server() as (s, file):
        c = s.connect()
        c.query("select rustdb_create_key('k'); create table t as select rustdb_seal('a', 'k') v")
        expect(c, "select rustdb_rotate_key('k')", "2")
        c.query("insert into t values (rustdb_seal('b', 'k'))")
        keyring = pathlib.Path(s.data, "keyring")
        before = keyring.read_bytes()
        file.write_text(f"{NEW}\n{OLD}\n")
        c.query("select pg_reload_conf()")
        wait_until(lambda: keyring.read_bytes() != before, "the rotation of the master key")
        file.write_text(NEW + "\n")
        s.kill()
        c = s.start().connect()
        expect(c, "begin; select rustdb_drop_key('k'); rollback; select rustdb_unseal(v), get_byte(v, 8) from t order "
                  "by 1", "\\x61|1", "\\x62|2")
        c.query("select rustdb_drop_key('k'); select rustdb_create_key('k')")
        for _restart in range(2):
            fails(c, "select rustdb_unseal(v) from t", "42704")
            s.kill()
            c = s.start().connect()


tap.run(a_key_needs_a_master_key, values_are_sealed_and_authenticated, only_granted_roles_use_a_key,
        rows_in_other_groups_never_share_a_sealed_value,
        values_survive_rotations_and_end_with_their_key)
