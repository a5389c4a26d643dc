"""Tokens: how they are obtained, what is refused, and everything that ends one.

    tests/wire/test_tokens.py PROGRAM
"""
import base64
import concurrent.futures
import contextlib
import datetime
import hmac
import json
import pathlib
import sys
import time

import grpc_client
import logins
import tap
from answers import wait_until
import web
from logins import sqlstate_of

NASTY = 'a"b\\\n<é>' + "\x01" * 54  # as long as a name can be
pool = concurrent.futures.ThreadPoolExecutor(16)


def part(token, number):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[number] + "=="))


def encode(data):
    return base64.urlsafe_b64encode(data if isinstance(data, bytes) else json.dumps(data).encode()).decode().rstrip("=")


def ask(token, sql):
    return web.query(server, sql, token=token)


def statuses(*tokens):
    return list(pool.map(lambda token: ask(token, "select 1").status, tokens))


def create(role, lifetime="1 hour"):
    """The administrator's own session is trusted, so a token that it created would need `trust`."""
    return web.query(server, "select rustdb_create_token($1, $2)", [role, lifetime], password="root").rows[0][0]


def revoke(token):
    return f"select rustdb_revoke_token('{part(token, 1)['jti']}')"


def a_login_gives_a_token_for_every_protocol():
    answer = web.request(server, "POST", "/login", user="ann", password="secret")
    token, claims = answer.json()["token"], part(answer.json()["token"], 1)
    assert part(token, 0)["alg"] == "HS256" and part(token, 0)["kid"] and answer.headers["cache-control"] == "no-store"
    assert (claims["sub"], claims["iss"], claims["exp"] - claims["iat"]) == ("ann", "rustdb", 3600)
    assert datetime.datetime.fromisoformat(answer.json()["expires_at"]).timestamp() == claims["exp"]
    listed = "select id, role, extract(epoch from created_at)::int8, extract(epoch from expires_at)::int8"
    assert ask(token, listed + " from rustdb_tokens").rows == [[claims["jti"], "ann", claims["iat"], claims["exp"]]]
    assert web.websocket(server, "ann", password=token).query("select user")[0].rows[0][0] == b"ann"
    with grpc_client.Client(server, token=token) as client:
        assert client.execute("select user").rows == [["ann"]]
    assert server.sqlstate("neon", "ann", token) == "" and server.sqlstate("websocket", "postgres", token) == "28000"
    assert web.request(server, "POST", "/login", user="ann", password="wrong").status == 401
    assert web.request(server, "POST", "/logout", user="ann", password="secret").status == 400
    assert web.request(server, "POST", "/logout", token=token).status == 204
    assert statuses(token) == [401]


def a_token_names_the_role_and_not_its_name():
    server.sql('create user "' + NASTY.replace('"', '""') + '"')
    token = create(NASTY)
    assert part(token, 1)["sub"] == NASTY
    server.sql('alter role "' + NASTY.replace('"', '""') + '" rename to plain')
    assert ask(token, "select user").rows == [["plain"]]
    server.sql("drop role plain; create user plain")
    assert statuses(token) == [401]


def forged_tokens_are_refused():
    token, other = server.token("ann", "secret"), create("postgres")
    head, body, signature = token.split(".")

    def signed(header, key=b"", digest="sha256"):
        text = f"{encode({**part(token, 0), **header})}.{body}"
        return f"{text}.{encode(hmac.digest(key, text.encode(), digest))}"

    forged = [f"{encode({**part(token, 0), 'alg': alg})}.{body}.{tail}"
              for alg in ("none", "NONE", "RS256", None, 1) for tail in ("", signature)]
    forged += [f"{head}.{encode({**part(token, 1), 'sub': 'postgres'})}.{signature}", f"{head}.{body}.", token[:-1],
               f"{head}.{other.split('.')[1]}.{signature}", token + "A", token + ".", signed({}), signed({}, bytes(32)),
               signed({"alg": "HS512"}, digest="sha512"), signed({"kid": "../secret"}), signed({"kid": 7}), "", "eyJ..",
               encode(b'{"a":' + b"[" * 600) + "..", head + "." + "A" * 5000 + "." + signature]
    assert statuses(token, *forged) == [200] + [401] * len(forged)


def a_change_of_the_role_ends_its_tokens_for_good():
    changes = ["password 'new'", "password null", "nologin", "valid until '2001-01-01'", "connection limit 9"]
    server.sql(";".join(f"create user u{i}" for i in range(len(changes))))
    tokens = [create(f"u{i}") for i in range(len(changes))]
    altering = ";".join(f"alter role u{i} {change}" for i, change in enumerate(changes))
    server.sql(f"begin; {altering}; rollback")
    assert statuses(*tokens) == [200] * 5
    server.sql(altering)
    assert statuses(*tokens) == [401] * 4 + [200]
    server.sql("alter role u2 login; alter role u3 valid until 'infinity'")
    assert statuses(*tokens) == [401] * 4 + [200]


def a_token_ends_with_the_one_that_created_it():
    chain = [create("boss", "10 min")]
    while (answer := ask(chain[-1], "select rustdb_create_token('ann', '1 day')")).status == 200:
        chain.append(answer.rows[0][0])
    assert answer.sqlstate == "54000" and len(chain) == 8 and part(chain[7], 1)["exp"] == part(chain[0], 1)["exp"]
    assert server.sql(revoke(chain[4])) == [["t"]] and server.sql(revoke(chain[5])) == [["f"]]
    assert statuses(*chain) == [200] * 4 + [401] * 4
    server.sql("alter role boss password 'new'")
    assert statuses(*chain) == [401] * 8


def roles_manage_their_own_and_administrators_more():
    ann, boss, root = create("ann"), create("boss"), create("postgres")
    server.sql("create user dev in role pg_developer; create user peer in role pg_developer;"
               "create materialized view loot as select rustdb_create_token('peer', '1h') with no data;"
               "alter materialized view loot owner to peer")
    seen = "select distinct role from rustdb_tokens where role in ('ann', 'boss', 'postgres') order by 1"
    assert [len(ask(token, seen).rows) for token in (ann, boss, root)] == [1, 2, 3]
    cases = [(ann, revoke(boss), "42501"), (boss, revoke(root), "42501"),
             (ann, "select rustdb_create_token('boss', '1h')", "42501"),
             (boss, "select rustdb_create_token('postgres', '1h')", "42501"),
             (boss, "select rustdb_create_token('heir', '1h')", "42501"),
             (create("dev"), "refresh materialized view loot", "42501"),
             (ann, "select rustdb_rotate_token_key()", "42501"),
             (boss, "select rustdb_create_token('nobody', '1h')", "42704"),
             (root, "select rustdb_create_token('pg_monitor', '1h')", "55000"),
             (ann, "select rustdb_create_token('ann', '-1h')", "22023"),
             (ann, "select rustdb_create_token('ann', '100000000 years')", "22023"),
             (ann, "set transaction read only; " + revoke(ann), "25006"), (boss, revoke(ann), "")]
    for token, sql, expected in cases:
        assert ask(token, sql).sqlstate == expected, sql


def a_trusted_token_needs_trust():
    server.configure("host all all all trust")
    trusted, proved = server.token("ann"), server.sql("select rustdb_create_token('ann', '1h')")[0][0]
    child = ask(trusted, "select rustdb_create_token('ann', '1h')").rows[0][0]
    assert statuses(trusted, proved, child) == [200] * 3
    assert web.query(server, "select 1", token=trusted, headers={"Host": "rebound.example"}).status == 401
    server.configure()
    assert statuses(trusted, proved, child) == [401] * 3
    token = server.token("ann", "secret")
    server.configure("host all ann all reject")
    assert statuses(token) == [401]
    server.configure()


def what_a_token_has_opened_ends_with_it():
    server.sql("create user brief")
    revoked, kept = create("ann"), create("ann")
    expiring, outlived = create("ann", "3 s"), create("brief")
    soon = server.sql("select now() + interval '2 s'")[0][0]
    server.sql(f"alter role brief valid until '{soon}'")
    running = [pool.submit(ask, token, "select pg_sleep(600)") for token in (revoked, expiring, outlived)]
    idle, stays = (web.websocket(server, "ann", password=token) for token in (revoked, kept))
    server.sql(f"begin; {revoke(kept)}; rollback")
    server.sql(f"begin; {revoke(revoked)}; prepare transaction 'p'")
    idle.query("select 1")
    server.sql("commit prepared 'p'")
    assert b"57P01" in idle.buffer.read()
    assert {answer.result().sqlstate for answer in running} <= {"57P01", "28000"}
    assert statuses(revoked, expiring, outlived, kept) == [401, 401, 401, 200]
    stays.query("select 1")
    stays.close()


def a_stream_that_nobody_reads_ends_too():
    token, endless = create("ann"), "select repeat('x', 1000) from generate_series(1, 1000000000)"
    stalled = f"select count(*) from pg_stat_activity where query = $${endless}$$"
    with contextlib.closing(web.connect(server)) as connection:
        connection.request("POST", "/query", endless, web.authorization(token=token))
        assert connection.getresponse().status == 200 and server.sql(stalled) == [["1"]]
        server.sql(revoke(token))
        wait_until(lambda: server.sql(stalled) == [["0"]])


def a_request_whose_body_is_late_does_not_outlive_its_token():
    token = create("ann")
    with contextlib.closing(web.connect(server)) as connection:
        connection.request("POST", "/query", headers={"Content-Length": "8", **web.authorization(token=token)})
        time.sleep(0.1)
        server.sql(revoke(token))
        connection.send(b"select 1")
        assert connection.getresponse().status == 401


def no_token_is_logged_or_shown():
    token = create("ann")
    assert token not in ask(token, f"select rustdb_revoke_token('{token}')").body.decode()
    with contextlib.closing(server.connect()) as session:
        assert sqlstate_of(session.query, f"select '{token}'::int") == "22P02"
        assert server.sql(f"select query from pg_stat_activity where pid = {session.pid}") == [["select '***'::int"]]
    assert web.query(server, "select 1", user=token).status == 401
    audit = "".join(path.read_text(encoding="utf-8") for path in pathlib.Path(server.data, "audit").iterdir())
    assert part(token, 1)["jti"] in audit and token.split(".")[2] not in server.log() + audit


def keys_rotate_and_all_survives_a_crash():
    old, logged_out, revoked = (server.token("ann", "secret") for _ in range(3))
    server.sql("select rustdb_rotate_token_key()")
    new = server.token("ann", "secret")
    assert part(new, 0)["kid"] != part(old, 0)["kid"]
    assert web.request(server, "POST", "/logout", token=logged_out).status == 204
    server.sql(f"set synchronous_commit = off; {revoke(revoked)}")
    server.kill()
    server.start()
    assert statuses(old, new, logged_out, revoked) == [200, 200, 401, 401]
    assert part(server.token("ann", "secret"), 0)["kid"] == part(new, 0)["kid"]
    assert server.stop() == 0 and not server.has_warned(), server.log()


with logins.Server(sys.argv[1], "--set", "max_prepared_transactions=1") as server:
    server.sql("alter role postgres password 'root'; create user ann password 'secret';"
               "create user boss in role pg_administrator; create role super superuser; create user heir in role super")
    tap.run(
        a_login_gives_a_token_for_every_protocol,
        a_token_names_the_role_and_not_its_name,
        forged_tokens_are_refused,
        a_change_of_the_role_ends_its_tokens_for_good,
        a_token_ends_with_the_one_that_created_it,
        roles_manage_their_own_and_administrators_more,
        a_trusted_token_needs_trust,
        what_a_token_has_opened_ends_with_it,
        a_stream_that_nobody_reads_ends_too,
        a_request_whose_body_is_late_does_not_outlive_its_token,
        no_token_is_logged_or_shown,
        keys_rotate_and_all_survives_a_crash,
    )
