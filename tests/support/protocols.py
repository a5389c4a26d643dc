"""One way to run a statement as a role over each protocol.

    for name in protocols.NAMES:
        with protocols.client(server, name, "ann") as run:
            run("drop table t")         # "42501"; empty after a success
"""
import contextlib

import grpc_client
import web
from pgwire import PgError

NAMES = ("postgres", "/query", "/sql", "/v2", "grpc")


def sqlstate(connection, sql):
    try:
        connection.query(sql)
        return ""
    except PgError as error:
        return error.sqlstate


@contextlib.contextmanager
def client(server, name, user):
    if name == "/query":
        yield lambda sql: web.query(server, sql, user=user).sqlstate
    elif name == "/sql":
        yield lambda sql: web.neon(server, sql, user=user).sqlstate
    elif name == "grpc":
        with grpc_client.Client(server, user=user) as c:
            yield c.sqlstate
    else:
        with contextlib.closing(web.websocket(server, user) if name == "/v2" else server.connect(user)) as c:
            yield lambda sql: sqlstate(c, sql)
