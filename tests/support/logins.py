"""A server whose host rules and settings a test changes, and one login on each protocol.

    with logins.Server(program) as s:
        s.configure("host all all all scram-sha-256", login_failure_limit=3)
        s.sqlstate("http", "ann", "secret")         # "28P01"; empty after a success
"""
import contextlib
import pathlib
import signal
import socket
import unittest.mock

import grpc_client
import server
import web
import pgwire
from answers import wait_until

PROTOCOLS = ("postgres", "http", "neon", "websocket", "grpc")


def sqlstate_of(function, *args, **more):
    try:
        function(*args, **more)
        return ""
    except pgwire.PgError as error:
        return error.sqlstate


@contextlib.contextmanager
def coming_from(address):
    """Python's own clients connect from this address of the machine."""
    connect = socket.create_connection
    with unittest.mock.patch("socket.create_connection",
                             lambda target, timeout, *_: connect(target, timeout, (address, 0))):
        yield


class Server(server.Server):
    """The administrator is always trusted on the Unix socket, which `connect` uses."""

    def __init__(self, program, *options):
        super().__init__(program, *options)
        self.rules = pathlib.Path(self.folder, "hba")
        self.rules.write_text("local all postgres trust\nhost all all all scram-sha-256\n", encoding="utf-8")
        self.options += ("--set", f"hba_file={self.rules}")
        self.first_settings = None

    def connect(self, user="postgres", database="postgres", **more):
        return pgwire.Connection(host=self.folder, port=self.port, user=user, database=database, **more)

    def sql(self, text):
        """The rows of the last statement, as the administrator."""
        with contextlib.closing(self.connect()) as admin:
            return [[value and value.decode() for value in row] for row in admin.query(text)[-1].rows]

    def configure(self, *rules, **settings):
        """Replaces what the last call has set."""
        lines = ("local all postgres trust", *(rules or ["host all all all scram-sha-256"]))
        self.rules.write_text("".join(line + "\n" for line in lines), encoding="utf-8")
        path = pathlib.Path(self.data, "rustdb.conf")
        self.first_settings = self.first_settings or path.read_text(encoding="utf-8")
        path.write_text(self.first_settings + "".join(f"{k} = '{v}'\n" for k, v in settings.items()), encoding="utf-8")
        reloads = self.log().count("host rules")
        self.process.send_signal(signal.SIGHUP)
        wait_until(lambda: self.log().count("host rules") > reloads)

    def sqlstate(self, protocol, user, password="", database="postgres"):
        login = {"user": user, "password": password, "database": database}
        if protocol == "postgres":
            return sqlstate_of(lambda: pgwire.Connection(host=self.host, port=self.port, **login).close())
        if protocol == "websocket":
            return sqlstate_of(lambda: web.websocket(self, **login).close())
        if protocol == "grpc":
            with grpc_client.Client(self, **login) as client:
                return client.sqlstate("select 1")
        return (web.neon if protocol == "neon" else web.query)(self, "select 1", **login).sqlstate

    def token(self, user, password=""):
        answer = web.request(self, "POST", "/login", user=user, password=password)
        assert answer.status == 200, answer
        return answer.json()["token"]
