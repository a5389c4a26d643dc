"""What DROP OWNED, REASSIGN OWNED and stored expressions ask of a role that is no superuser. Speaks TAP.

    tests/wire/test_owned_objects.py PROGRAM
"""
import contextlib
import sys

import tap
from answers import expect, fails, rows
from server import Server

PROGRAM = sys.argv[1]


@contextlib.contextmanager
def undone(setup):
    c = server.connect()
    try:
        c.query(f"begin; {setup}")
        yield c
    finally:
        c.query("rollback")


def refused(c, sql):
    c.query("savepoint before")
    fails(c, sql, "42501")
    c.query("rollback to before")


def drop_owned_leaves_what_the_caller_could_not_revoke():
    dependencies = "select classid::regclass, objsubid, deptype from pg_shdepend where refobjid = 'staff'::regrole"
    with undone("""create table t (a int, b int); create function f() returns int return 1; create schema s;
            grant select, update (b) on t to staff; grant execute on function f to staff;
            grant usage on schema s to staff; grant create on database postgres to staff;
            grant set on parameter log_statement to staff; alter default privileges grant select on tables to staff;
            create policy alone on t as restrictive to staff using (a < 5);
            create policy shared on t as restrictive to staff, heir using (b < 5)""") as c:
        before = sorted(rows(c, dependencies))
        assert len(before) == 9, before
        for caller in "staff", "intern":
            c.query(f"set role {caller}; drop owned by staff; reset role")
            assert sorted(rows(c, dependencies)) == before, caller
        expect(c, f"drop owned by staff; {dependencies}")


def drop_owned_removes_what_the_caller_could_revoke():
    with undone("""create table others (a int); grant select on others to intern with grant option;
            grant insert on others to staff; set role intern; grant select on others to staff;
            create table own (a int); grant select, update (a) on own to staff; create policy p on own to staff;
            alter default privileges grant select on tables to staff; drop owned by staff; reset role""") as c:
        expect(c, """select relname, privilege_type from pg_class, aclexplode(relacl)
            where grantee = 'staff'::regrole""", "others|INSERT")
        expect(c, "select count(*) from pg_shdepend where refobjid = 'staff'::regrole", "1")


def reassign_owned_checks_as_alter_owner_does():
    reassign = "set role intern; reassign owned by staff to heir"
    with undone("grant heir to intern with set false; create table t (); alter table t owner to staff") as c:
        refused(c, reassign)
        c.query(f"grant heir to intern with set true, inherit false; {reassign}")
    for owned, remedy in (("alter database template1 owner to staff", "alter role intern createdb"),
                          ("create schema authorization staff", "grant create on database postgres to intern"),
                          ("create schema s; create function s.f() returns int return 1; "
                           "alter function s.f owner to staff", "grant create on schema s to heir")):
        with undone(f"grant heir to intern; {owned}") as c:
            refused(c, reassign)
            c.query(f"{remedy}; {reassign}")


TIER = """create type tier as enum ('gold'); create table tiers (t tier); grant select on tiers to intern;
    grant create on database postgres to intern; set role intern; create table card (name text, n int); reset role"""
IS_GOLD = "('gold'::tier is not null)"


def stored_expressions_need_usage_on_their_types():
    definitions = [
        f"create view v as select {IS_GOLD}", "create view v as table tiers",
        f"create materialized view v as select {IS_GOLD}", f"alter table card add check {IS_GOLD}",
        f"create table t (b bool default {IS_GOLD})",
        f"alter table card add b bool generated always as {IS_GOLD} stored",
        f"create index on card (n) where {IS_GOLD}", f"create policy p on card using {IS_GOLD}",
        f"create domain d as int check {IS_GOLD}", f"create function f() returns bool return {IS_GOLD}",
        f"create function f(b bool default {IS_GOLD}) returns int return 1",
        "create function f(tier[]) returns int return 1", "create type r as range (subtype = float8)",
        f"create rule r as on insert to card where {IS_GOLD} do instead nothing",
        f"create table child (check {IS_GOLD}) inherits (card)",
        f"create trigger t before update on card for each row when {IS_GOLD} "
        "execute function suppress_redundant_updates_trigger()"]
    with undone(f"{TIER}; revoke usage on type tier, float8 from public; set role intern") as c:
        for sql in definitions:
            refused(c, sql)
        c.query("reset role; grant usage on type tier, float8 to intern; set role intern")
        for sql in definitions:
            c.query(f"savepoint allowed; {sql}; rollback to allowed")


def existing_expressions_outlast_the_loss_of_usage():
    with undone(f"""{TIER}; set role intern;
            create table p (k int, n int check (n > 0 or {IS_GOLD}), b bool default {IS_GOLD}) partition by list (k);
            create index on p (n) where {IS_GOLD}; create table loose (like p including constraints);
            reset role; revoke usage on type tier from public; set role intern""") as c:
        c.query("""create table p1 partition of p for values in (1); alter table p attach partition loose default;
            alter table p rename n to m; alter table p alter m type bigint""")


with Server(PROGRAM) as server:
    server.connect().query("""create role staff; create role intern in role staff; create role heir;
        grant create on schema public to public""")
    tap.run(drop_owned_leaves_what_the_caller_could_not_revoke, drop_owned_removes_what_the_caller_could_revoke,
            reassign_owned_checks_as_alter_owner_does, stored_expressions_need_usage_on_their_types,
            existing_expressions_outlast_the_loss_of_usage)
