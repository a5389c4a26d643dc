"""One login for all protocols: host rules, passwords and their verifiers, the firewall, and bans.

    tests/wire/test_access.py PROGRAM
"""
import concurrent.futures
import contextlib
import os
import pathlib
import socket
import ssl
import struct
import subprocess
import sys
import time

import certificates
import logins
import manual
import tap
import web
from answers import wait_until
from logins import PROTOCOLS, coming_from, sqlstate_of
from server import Server

SCRAM = "host all all all scram-sha-256"
OF_PYTHON = ("postgres", "http", "neon", "websocket")


def at_once(function, items):
    with concurrent.futures.ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(function, items))


def everywhere(*login, protocols=PROTOCOLS):
    return set(at_once(lambda protocol: server.sqlstate(protocol, *login), protocols))


def refused_on(*login):
    return {p for p, state in zip(PROTOCOLS, at_once(lambda p: server.sqlstate(p, *login), PROTOCOLS)) if state}


def command_line(program, user, password, options=""):
    target = f"host=127.0.0.1 port={server.port} user={user} dbname=postgres {options}"
    command = ["psql", "-XAtw", target] if program == "psql" else [server.program, "shell", "-At", "-d", target]
    done = subprocess.run([*command, "-c", "select current_user"], env={**os.environ, "PGPASSWORD": password},
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    return (done.stdout + done.stderr).strip()


def tls(certificate=None):
    context = ssl.create_default_context(cafile=authority.root)
    if certificate is not None:
        context.load_cert_chain(*certificate)
    return web.connect(server, context)


def tls_settings():
    return {"ssl": "on", "ssl_cert_file": own[0], "ssl_key_file": own[1], "ssl_ca_file": authority.root}


def every_protocol_refuses_alike_and_slowly():
    cases = {("ann", "wrong"): "28P01", ("nobody", "secret"): "28P01", ("team", "secret"): "28000",
             ("old", "secret"): "28P01", ("ann", "secret", "nowhere"): "3D000", ("ann", "wrong", "nowhere"): "28P01",
             ("ann", "secret", "closed"): "55000", ("ann", ""): "28P01", ("a\nb", "secret"): "28P01"}

    def refuse(case):
        begin = time.monotonic()
        state = server.sqlstate(case[0], *case[1])
        assert state == cases[case[1]] and time.monotonic() - begin >= 0.25, (case, state)

    assert everywhere("ann", "secret") == {""}
    at_once(refuse, [(protocol, login) for protocol in PROTOCOLS for login in cases])
    assert server.log().count("login refused: host=127.0.0.1 user=team") == len(PROTOCOLS)
    assert "\nb database=" not in server.log()
    audited = "select distinct protocol from rustdb_audit where role = 'team' and sqlstate = '28000' order by 1"
    assert server.sql(audited) == [["grpc"], ["http"], ["postgres"], ["websocket"]]


def a_try_without_a_password_is_no_refusal():
    before = server.log().count("login refused")
    assert "no password supplied" in command_line("psql", "ann", "")
    assert web.query(server, "select 1", user=None).status == 401
    assert server.log().count("login refused") == before


def host_rules_name_protocols():
    server.configure("host all ann all reject protocol=http,grpc", SCRAM)
    assert refused_on("ann", "secret") == {"http", "neon", "grpc"}
    assert server.sql("select options from pg_hba_file_rules where options is not null") == [['{"protocol=http,grpc"}']]
    server.configure('host all +team all trust "protocol=websocket,http"')
    assert refused_on("ann", "wrong") == {"postgres", "grpc"}
    server.sql("revoke team from ann")
    assert everywhere("ann", "wrong") == {"28000"}
    server.configure("host all all all trust protocol=ftp")
    assert 'invalid value for protocol: "ftp"' in server.log() and server.sqlstate("http", "ann") == "28000"


def settings_choose_protocols_and_refuse_bad_lists():
    server.configure(protocols="postgres, grpc")
    assert server.sqlstate("http", "ann", "secret") == "0A000"
    assert everywhere("ann", "secret", protocols=("postgres", "grpc")) == {""}
    server.configure(protocols="http")
    assert server.sqlstate("postgres", "ann", "secret") == "0A000" and server.sqlstate("http", "ann", "secret") == ""
    for name, value in ("protocols", "http,ftp"), ("firewall_deny", "10.0.0.0/33"), ("metrics_allow", "localhost"):
        server.configure(**{name: value})
        assert f'invalid value for parameter "{name}"' in server.log()
    server.configure()


def a_remembered_login_follows_its_role():
    server.sql("create user bob password 'one'")
    for change, password, expected in (("login", "one", ""), ("password 'two'", "one", "28P01"), ("login", "two", ""),
                                       ("nologin", "two", "28000"), ("login", "two", "")):
        server.sql(f"alter role bob {change}")
        assert server.sqlstate("http", "bob", password) == expected, change
    soon = server.sql("select now() + interval '1 s'")[0][0]
    server.sql(f"alter role bob valid until '{soon}'")
    server.sqlstate("http", "bob", "two")
    wait_until(lambda: server.sql(f"select now() > '{soon}'") == [["t"]])
    assert server.sqlstate("http", "bob", "two") == "28P01"


def trust_is_not_for_proxies_and_skips_an_unasked_password():
    server.configure("host all all all trust")
    assert everywhere("ann", "wrong") == {""}
    proxied = {"X-Forwarded-For": "192.0.2.9"}
    assert web.query(server, "select 1", user="ann", password="wrong", headers=proxied).status == 401
    assert sqlstate_of(web.websocket, server, "ann", password="wrong", headers=proxied) == "28P01"
    for headers in ({}, proxied):  # as Neon's client: start-up, password and query at once
        start = struct.pack("!i", 196608) + b"user\0ann\0database\0postgres\0\0"
        with web.WebSocket(server, headers) as tunnel:
            tunnel.sendall(b"".join(kind + struct.pack("!i", len(body) + 4) + body for kind, body in
                                    ((b"", start), (b"p", b"secret\0"), (b"Q", b"select 6 * 707\0"))))
            while b"4242" not in (answer := tunnel.read(4096)):
                assert answer


def certificates_count_for_http():
    server.configure("hostssl all all all cert", **tls_settings())
    anns = authority.sign("ann", "ann")
    for user, certificate, expected in ("ann", anns, ""), ("postgres", anns, "28000"), ("ann", None, "28000"):
        with contextlib.closing(tls(certificate)) as connection:
            assert web.query(server, "select 1", user=user, connection=connection).sqlstate == expected


def system_user_tells_the_method():
    def over_http(**login):
        return web.query(server, "select system_user", **login).rows[0][0]

    server.sql("grant team to ann")
    server.configure(SCRAM, "local all ann scram-sha-256")
    with contextlib.closing(server.connect("ann", password="secret")) as ann:
        assert ann.query("set role team; select system_user")[-1].rows[0][0] == b"scram-sha-256:ann"
    assert over_http(user="ann", password="secret") == "password:ann"
    server.configure("hostssl all all all cert", **tls_settings())
    with contextlib.closing(tls(authority.sign("ann", "ann"))) as connection:
        assert over_http(user="ann", connection=connection) == "cert:ann"
    server.configure("host all all all trust")
    assert over_http(user="ann") is None


def an_old_pg_dumpall_drops_no_option_of_a_membership():
    def dump(**variables):
        command = ["pg_dumpall", "--roles-only", "-w", "-h", "127.0.0.1", "-p", str(server.port), "-U", "postgres"]
        return subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, check=False)

    server.configure("host all all all trust")
    server.sql("create role dan; grant team to dan with inherit true, set true")
    assert "GRANT team TO dan" in dump().stdout
    for options, lost in ("set false", "SET"), ("set true, inherit false", "INHERIT"):
        server.sql(f"grant team to dan with {options}")
        for done in dump(), dump(PGAPPNAME="nightly"):
            assert done.returncode != 0 and "GRANT team" not in done.stdout, done
            assert f'would lose the option {lost} of the membership of "dan" in "team"' in done.stderr, done
        assert server.sql("select count(*) from pg_auth_members where member = 'dan'::regrole") == [["1"]]
    server.sql("alter role dan noinherit")
    assert dump().returncode == 0
    server.sql("drop role dan")


def verifiers_follow_the_setting():
    server.configure()
    stored = "select rolpassword from pg_authid where rolname = 'cat'"
    server.sql("create user cat password 'pässword'")
    assert server.sql(stored)[0][0].startswith("SCRAM-SHA-256$") and "argon2" not in server.sql(stored)[0][0]
    scram = server.sql(stored)[0][0]
    server.sql("set password_verifiers = argon2id; alter role cat password 'other'")
    argon = server.sql(stored)[0][0]
    assert argon.startswith("$argon2id$v=19$m=19456,t=2,p=1$")
    assert everywhere("cat", "other", protocols=PROTOCOLS[1:]) == {""}
    for program in "psql", "shell":
        assert command_line(program, "cat", "other") == "cat"
        assert "password authentication failed" in command_line(program, "cat", "wrong")
        assert "channel binding required" in command_line(program, "cat", "other", "channel_binding=require")
    server.sql(f"alter role cat password '{scram} {argon}'")  # of two passwords, which shows who checks what
    assert server.sql(stored) == [[scram]]
    assert refused_on("cat", "other") == {"postgres"}
    server.sql("set password_verifiers = 'scram-sha-256'; alter role cat password 'third'")
    assert everywhere("cat", "third") == {""} and server.sqlstate("http", "cat", "other") == "28P01"
    server.sql(f"alter role cat password '{argon.replace('t=2', 't=2000000000')}'")
    assert server.sqlstate("http", "cat", "other") == "28P01"


def own_address():
    """One of this machine that is not loopback. The server still listens on loopback alone."""
    listed = subprocess.run(["hostname", "-I"], capture_output=True, text=True, check=False).stdout.split()
    for address in (a for a in listed if "." in a):
        with contextlib.suppress(OSError), socket.create_connection((server.host, server.port), 5, (address, 0)):
            return address
    raise tap.Skip("the machine has only loopback addresses")


def secrets_in_clear_need_tls():
    server.configure(**tls_settings())
    token = server.token("ann", "secret")
    server.sql("set password_verifiers = argon2id; alter role cat password 'other'")
    with coming_from(own_address()):
        assert everywhere("ann", "secret", protocols=OF_PYTHON[1:]) == {"28000"}
        assert "only over TLS" in web.query(server, "select 1", token=token).json()["message"]
        assert server.sqlstate("postgres", "ann", "secret") == ""
        assert server.sqlstate("postgres", "cat", "other") == "28P01"  # it is not asked for the password in clear
        with contextlib.closing(tls()) as connection:
            assert web.query(server, "select 1", token=token, connection=connection).status == 200
        server.configure(http_allow_cleartext="on")
        assert everywhere("ann", "secret", protocols=OF_PYTHON) == {""}
        server.configure()
        assert server.sqlstate("http", "ann", "secret") == "28000"


def is_served_from(address):
    with coming_from(address), contextlib.suppress(ConnectionError):
        return server.sqlstate("http", "ann", "secret") == ""
    return False


def the_firewall_filters_at_accept():
    server.configure(firewall_deny="127.0.1.7, 10.0.0.0/8", firewall_allow="127.0.1.0/24")
    assert [is_served_from(a) for a in ("127.0.1.6", "127.0.1.7", "127.0.0.1")] == [True, False, False]
    assert "connection refused: host=127.0.1.7: the address is in firewall_deny" in server.log()
    server.configure(firewall_max_connections_per_address=2)
    with coming_from("127.0.2.1"):
        held = [web.websocket(server, "ann", password="secret") for _ in range(2)]
    assert not is_served_from("127.0.2.1") and is_served_from("127.0.2.2")
    held.pop().close()
    wait_until(lambda: is_served_from("127.0.2.1"))
    held.pop().close()


def the_firewall_filters_while_the_server_starts():
    def answer_to(address):
        with coming_from(address), contextlib.suppress(ConnectionError):
            return web.request(starting, "GET", "/ready", user=None).status
        return None

    with Server(sys.argv[1], "--set", "firewall_deny=127.0.1.7") as starting:
        starting.stop()
        secret = pathlib.Path(starting.data, "rustdb.secret")
        secret.unlink()
        os.mkfifo(secret)  # nobody writes it, so the engine never opens
        with contextlib.suppress(RuntimeError):
            starting.start(seconds=0)
        wait_until(lambda: answer_to("127.0.1.6") == 503)
        assert answer_to("127.0.1.7") is None


def failures_ban_a_role_and_then_the_address():
    bans = "select address, role, failures from rustdb_bans order by 1, 2"
    server.configure(login_failure_limit=4)
    with coming_from("127.0.3.1"):
        assert server.sqlstate("http", "ann", "secret") == ""
        assert everywhere("ann", "wrong", protocols=OF_PYTHON) == {"28P01"}
        assert everywhere("ann", "secret", protocols=OF_PYTHON) == {"08004"}
        assert web.query(server, "select 1", user="ann", password="wrong").status == 429
        assert server.sqlstate("http", "cat", "other") == ""
        assert server.sql(bans) == [["127.0.3.1", "ann", "4"]]
        at_once(lambda i: server.sqlstate("http", f"guess{i}", "wrong"), range(36))
        assert server.sqlstate("http", "cat", "other") == "08004"
    assert server.sql(bans) == [["127.0.3.1", "ann", "4"], ["127.0.3.1", None, "40"]]
    assert is_served_from("127.0.3.2")
    assert web.query(server, bans, user="ann", password="secret").sqlstate == "42501"
    server.configure(login_failure_limit=1, login_ban_time="1s", firewall_exempt="127.0.3.0/24")
    assert is_served_from("127.0.3.1")
    assert server.sqlstate("http", "ann", "wrong") == "28P01" and "user=ann is banned for 1 s" in server.log()
    wait_until(lambda: is_served_from("127.0.0.1"))


def a_client_that_falls_back_to_another_rule_is_not_banned():
    """libpq tries with TLS and then without, or the other way round, for each connection."""
    server.sql("create user eve password 'secret'")
    for sslmode, *rules in (("prefer", "hostnossl all all all scram-sha-256"),
                            ("allow", "hostssl all all all scram-sha-256"),
                            ("prefer", "hostssl all all all cert", SCRAM)):
        server.configure(*rules, login_failure_limit=1, firewall_exempt="", **tls_settings())
        assert command_line("psql", "eve", "secret", f"sslmode={sslmode}") == "eve", rules


def the_examples_of_the_manual_run():
    with Server(sys.argv[1]) as fresh:
        manual.run("SECURITY.md", fresh)


with logins.Server(sys.argv[1]) as server:
    authority = certificates.Authority(server.folder, "ca")
    own = authority.sign("server", "localhost", "IP:127.0.0.1")
    server.sql("create role team password 'secret'; create user ann password 'secret' in role team;"
               "create user old password 'secret' valid until '2001-01-01'")
    server.sql("create database closed allow_connections false")
    tap.run(
        every_protocol_refuses_alike_and_slowly,
        a_try_without_a_password_is_no_refusal,
        host_rules_name_protocols,
        settings_choose_protocols_and_refuse_bad_lists,
        a_remembered_login_follows_its_role,
        trust_is_not_for_proxies_and_skips_an_unasked_password,
        certificates_count_for_http,
        system_user_tells_the_method,
        an_old_pg_dumpall_drops_no_option_of_a_membership,
        verifiers_follow_the_setting,
        secrets_in_clear_need_tls,
        the_firewall_filters_at_accept,
        the_firewall_filters_while_the_server_starts,
        failures_ban_a_role_and_then_the_address,
        a_client_that_falls_back_to_another_rule_is_not_banned,
        the_examples_of_the_manual_run,
    )
