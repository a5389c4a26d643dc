#!/usr/bin/python3
"""Without a password and host rules, only the server's operating-system user and root log in. Speaks TAP.

    tests/wire/test_local_users.py build/rustdb

A socket belongs to the effective user who has created it, so the test opens those of another user itself, as root.
"""
import base64
import contextlib
import os
import socket
import sys
import unittest.mock

import logins
import tap
from cluster import Cluster
from pgwire import PgError
from server import Server

PROGRAM = sys.argv[1]
OTHER_USER = 54321


@contextlib.contextmanager
def sockets_of_another_user():
    if os.geteuid() != 0:
        raise tap.Skip("it needs root")
    create = socket.socket.__init__

    def create_as_other(self, *args, **more):
        os.seteuid(OTHER_USER)
        try:
            create(self, *args, **more)
        finally:
            os.seteuid(0)
    with unittest.mock.patch("socket.socket.__init__", create_as_other):
        yield


def without_rules(*options):
    server = logins.Server(PROGRAM)
    server.options = options
    return server


def another_user_needs_a_password_on_each_protocol():
    protocols = [name for name in logins.PROTOCOLS if name != "grpc"]  # that client has sockets of its own
    with without_rules() as s:
        s.sql("CREATE USER app PASSWORD 'secret'")
        assert {s.sqlstate(name, "postgres", "none") for name in logins.PROTOCOLS} == {""}
        with sockets_of_another_user():
            for name in protocols:
                answers = [s.sqlstate(name, *login) for login in (("postgres", "none"), ("app", "secret"))]
                assert answers == ["28P01", ""], (name, answers)
            try:
                Server.connect(s, "app", password="wrong")
                raise AssertionError("a wrong password was accepted")
            except PgError as error:
                assert "operating-system user" in error.fields["H"], error.fields


def request(sql):
    login = base64.b64encode(b"postgres:").decode()
    return (f"POST /query HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}\r\n"
            f"Content-Length: {len(sql)}\r\n\r\n{sql}").encode()


def the_owner_is_found_in_each_address_family():
    def status(family, host):
        with socket.socket(family) as client:
            client.connect((host, s.port))
            client.sendall(request("select 1"))
            return client.recv(12)[-3:]

    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        raise tap.Skip("there is no IPv6") from None
    addresses = (socket.AF_INET6, "::1"), (socket.AF_INET6, "::ffff:127.0.0.1")
    with Server(PROGRAM, "--listen", "127.0.0.1,::1") as s:
        assert [status(*address) for address in addresses] == [b"200", b"200"]
        with sockets_of_another_user():
            assert [status(*address) for address in addresses] == [b"401", b"401"]


def a_rule_trusts_all_users_unless_it_names_the_owner():
    with logins.Server(PROGRAM) as s:
        for option, expected in ("", ""), ("owner=server", "28P01"):
            s.configure(f"host all all all trust {option}", "host all all all scram-sha-256")
            assert s.sqlstate("postgres", "postgres", "none") == ""
            with sockets_of_another_user():
                assert s.sqlstate("postgres", "postgres", "none") == expected
        assert s.sql("SELECT options FROM pg_hba_file_rules WHERE line_number = 2") == [["{owner=server}"]]


def the_leader_learns_the_owner_from_the_node_of_the_client():
    with Cluster(PROGRAM, "--set", "buffer_pool_size=16MB", size=2) as cluster:
        follower, = cluster.followers()
        assert follower.rows("SELECT pg_is_in_recovery()") == [("f",)]
        with sockets_of_another_user():
            assert logins.sqlstate_of(follower.connect, password="none") == "28P01"


tap.run(another_user_needs_a_password_on_each_protocol, the_owner_is_found_in_each_address_family,
        a_rule_trusts_all_users_unless_it_names_the_owner, the_leader_learns_the_owner_from_the_node_of_the_client)
