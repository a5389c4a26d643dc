"""A small client of the server's gRPC side, on Debian's python3-grpcio.

    with grpc_client.Client(server, user="ann", password="secret") as c:
        c.execute("select $1::int", [1]).rows         # [["1"]]
        c.sqlstate("drop table t")                    # "42501"; empty after a success

A call that fails raises Failure. The messages are those of proto/, which protoc compiles when this is imported.
"""
import collections
import pathlib
import subprocess
import tempfile
import urllib.parse

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

import web

PROTO = pathlib.Path(__file__).resolve().parents[2] / "proto"
Code = grpc.StatusCode
Result = collections.namedtuple("Result", "columns rows tag")


def compile_protos():
    names = [str(path.relative_to(PROTO)) for path in PROTO.rglob("*.proto")]
    pool = descriptor_pool.DescriptorPool()
    with tempfile.NamedTemporaryFile() as out:
        subprocess.run(["protoc", f"-I{PROTO}", "-I/usr/include", "--include_imports", f"-o{out.name}", *names],
                       check=True)
        for file in descriptor_pb2.FileDescriptorSet.FromString(out.read()).file:
            pool.Add(file)
    return message_factory.MessageFactory(pool)


FACTORY = compile_protos()


def message_type(name):
    return FACTORY.GetPrototype(FACTORY.pool.FindMessageTypeByName(name))


def declaration_of(method):
    """From its file: protobuf's pure Python implementation keeps the declaration of nothing smaller."""
    found = FACTORY.pool.FindMethodByName(method)
    file = descriptor_pb2.FileDescriptorProto.FromString(found.containing_service.file.serialized_pb)
    return file.service[found.containing_service.index].method[found.index]


QueryRequest, QueryResponse = message_type("rustdb.v1.QueryRequest"), message_type("rustdb.v1.QueryResponse")


class Failure(Exception):
    """`code` is a Code; `trailers` are decoded; `sqlstate` is None if the server has not ended the call."""

    def __init__(self, error):
        self.code, self.message = error.code(), error.details()
        self.trailers = {name: urllib.parse.unquote(value) for name, value in error.trailing_metadata() or ()}
        self.sqlstate = self.trailers.get("sqlstate")
        super().__init__(f"{self.code.name} {self.sqlstate}: {self.message}")


def request(sql, params=()):
    kinds = {str: "string_value", bool: "bool_value", int: "number_value", float: "number_value"}
    values = [{"null_value": 0} if p is None else {kinds[type(p)]: p} for p in params]
    return QueryRequest(query=sql, params=values)


def result_of(messages):
    return Result([(column.name, column.type) for m in messages for column in m.columns],
                  [[v.string_value if v.HasField("string_value") else None for v in row.values]
                   for m in messages for row in m.rows], messages[-1].tag)


class Client:
    """One connection. `login`: user (None sends no credentials), password or token. With `tls` it checks the
    certificate in the server's data directory."""

    def __init__(self, server, database=None, tls=False, metadata=(), options=(), **login):
        target = f"{server.host}:{server.port}"
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1), *options]
        if tls:
            trusted = grpc.ssl_channel_credentials(pathlib.Path(server.data, "server.crt").read_bytes())
            self.channel = grpc.secure_channel(target, trusted, options)
        else:
            self.channel = grpc.insecure_channel(target, options)
        self.metadata = [("authorization", value) for value in web.authorization(**login).values()]
        self.metadata += [*metadata, *([] if database is None else [("database", database)])]

    def start(self, name, argument, timeout=120, **more):
        """Begins a call of a method, such as "grpc.health.v1.Health.Check". Gives grpcio's future, or its iterator if
        the server streams. The argument is a message, or an iterator of them if the client streams."""
        method = FACTORY.pool.FindMethodByName(name)
        declared = declaration_of(name)
        kind = "_".join("stream" if s else "unary" for s in (declared.client_streaming, declared.server_streaming))
        call = getattr(self.channel, kind)(f"/{method.containing_service.full_name}/{method.name}",
                                           lambda message: message.SerializeToString(),
                                           FACTORY.GetPrototype(method.output_type).FromString)
        return (call if declared.server_streaming else call.future)(argument, timeout, self.metadata, **more)

    def call(self, name, argument, **more):
        """The list of the server's messages."""
        started = self.start(name, argument, **more)
        try:
            return list(started) if declaration_of(name).server_streaming else [started.result()]
        except grpc.RpcError as error:
            raise Failure(error) from None

    def execute(self, sql, params=(), **more):
        return result_of(self.call("rustdb.v1.Database.Execute", request(sql, params), **more))

    def query(self, sql, params=(), **more):
        return result_of(self.call("rustdb.v1.Database.Query", request(sql, params), **more))

    def sqlstate(self, sql, params=()):
        try:
            self.execute(sql, params)
            return ""
        except Failure as failure:
            if failure.sqlstate is None:
                raise
            return failure.sqlstate

    def close(self):
        self.channel.close()

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        self.close()
