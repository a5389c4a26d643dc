"""CREATEROLE within the limits of PostgreSQL 16: where they apply, what they allow, and that they stay. Speaks TAP.

    tests/wire/test_role_creators.py PROGRAM
"""
import os
import subprocess
import sys

import tap
from answers import expect, fails
from server import Server
from shards import Shards

PROGRAM = sys.argv[1]
ROLES = "create user maker createrole createdb; create user stranger"
OUT_OF_REACH = ("grant stranger to maker", "grant pg_read_server_files to maker", "revoke stranger from postgres",
                "alter role stranger password 'mine'", "alter role stranger set work_mem = '1MB'",
                "alter role stranger rename to other", "comment on role stranger is 'x'", "drop role stranger",
                "create role joined in role stranger", "alter group stranger add user maker")
MEMBERSHIP = """set postgres_version = 18; select member::regrole, admin_option, inherit_option, set_option
    from pg_auth_members where roleid = '{}'::regrole order by 1"""


def assert_limited(connection):
    for sql in OUT_OF_REACH:
        fails(connection, f"set postgres_version = 15; {sql}", "42501")


def assert_unlimited(connection):
    connection.query("begin; grant stranger to maker; alter role stranger nologin; rollback")


def the_version_of_the_server_limits_existing_roles():
    with Server(PROGRAM) as server:
        server.connect().query(ROLES)
        assert_unlimited(server.connect("maker"))
        expect(server.connect("maker"), "create role old; select from pg_auth_members where roleid = 'old'::regrole")
        server.stop()
        server.options += ("--set", "postgres_version=16")
        server.start()
        maker = server.connect("maker")
        maker.query("create database own")
        maker.query("alter database own set postgres_version = 15; alter role maker set postgres_version = 15")
        assert_limited(server.connect("maker", "own"))


def the_version_of_one_database_limits_them_everywhere():
    with Server(PROGRAM) as server:
        root = server.connect()
        root.query(ROLES)
        for leave in ("alter database shop reset all", "alter database shop set postgres_version = 15",
                      "drop database shop"):
            root.query("drop database if exists shop")
            root.query("create database shop owner maker")
            root.query("alter database shop set postgres_version = 18")
            maker = server.connect("maker")
            assert_limited(maker)
            maker.query(leave)
            assert_limited(maker)
            root.query("alter role maker reset rustdb.createrole_limits")
            assert_unlimited(maker)


def the_limits_stay_with_the_role_and_pass_to_those_that_it_creates():
    with Server(PROGRAM) as server:
        server.connect().query(f"set postgres_version = 17; {ROLES}; alter role maker reset all")
        maker = server.connect("maker")
        maker.query("alter role maker reset all; create user deputy createrole; create user later")
        maker.query("alter role later createrole")
        fails(maker, "alter role maker reset rustdb.createrole_limits", "42501")
        fails(maker, 'alter role deputy reset "RustDB.createrole_limits"', "42501")
        fails(maker, "alter role deputy set rustdb.createrole_limits = off", "22023")
        maker.query("set rustdb.createrole_limits = off")
        for connection in maker, server.connect("deputy"), server.connect("later"):
            assert_limited(connection)


def a_dump_keeps_the_limits():
    def client(server, *words, **more):
        return subprocess.run([*words, "-h", server.host, "-p", str(server.port), "-U", "postgres"],
                              capture_output=True, text=True, check=False, **more)

    with Server(PROGRAM) as source, Server(PROGRAM) as copy:
        source.connect().query(f"set postgres_version = 18; {ROLES}")
        client(copy, "psql", "-X", input=client(source, "pg_dumpall", "--roles-only").stdout)
        assert_limited(copy.connect("maker"))
        source.connect("maker").query("create role made")
        renamed = client(source, "pg_dumpall", "--roles-only", env={**os.environ, "PGAPPNAME": "nightly"})
        assert renamed.returncode != 0 and "would lose the option SET" in renamed.stderr, renamed


def the_creator_administers_its_roles():
    with Server(PROGRAM, "--set", "postgres_version=18") as server:
        server.connect().query(f"{ROLES}; create role team; grant stranger to team with admin option")
        maker = server.connect("maker")
        maker.query("create role made createdb role stranger; revoke made from stranger")
        for sql, row in (("", "t|f|f"), ("grant made to maker", "t|t|t"), ("revoke made from maker", "t|f|f"),
                         ("grant made to maker with inherit false", "t|f|t"),
                         ("revoke admin option for made from maker", "t|f|t")):
            expect(maker, f"{sql}; {MEMBERSHIP.format('made')}", f"maker|{row}")
        for attribute in "superuser", "replication", "bypassrls":
            fails(maker, f"create role strong {attribute}", "42501")
            fails(maker, f"alter role made {attribute}", "42501")
        maker.query("alter role made login; alter role made rename to renamed; drop role renamed")
        fails(maker, "set createrole_self_grant = 'admin'", "22023")
        for options, row in ("set", "t|f|t"), ("inherit", "t|t|f"), ("Set, inherit", "t|t|t"):
            maker.query(f"set createrole_self_grant = '{options}'; create role made")
            expect(maker, MEMBERSHIP.format("made"), f"maker|{row}")
            maker.query("drop role made")
        server.connect().query("alter role maker nocreatedb; grant team to maker with set false, inherit false")
        fails(maker, "create role strong createdb", "42501")
        fails(maker, "grant stranger to maker", "42501")


def all_groups_agree():
    with Shards(PROGRAM, groups=2) as shards:
        c = shards.connect()
        c.query(f"set postgres_version = 18; {ROLES}")
        c.query("set postgres_version = 15; set role maker; set createrole_self_grant = 'set'")
        c.query("create role made createrole; grant made to stranger")
        assert_limited(c)
        c.query("drop role made")


tap.run(the_version_of_the_server_limits_existing_roles, the_version_of_one_database_limits_them_everywhere,
        the_limits_stay_with_the_role_and_pass_to_those_that_it_creates, a_dump_keeps_the_limits,
        the_creator_administers_its_roles, all_groups_agree)
