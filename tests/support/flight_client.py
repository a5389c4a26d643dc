"""A client of Flight SQL on grpcio, which reads results whose first column is an integer."""
import itertools
import struct

import grpc_client

SERVICE = "arrow.flight.protocol.FlightService."


def flight(name, **fields):
    return grpc_client.message_type("arrow.flight.protocol." + name)(**fields)


def sealed(name, **fields):
    return flight("sql.Envelope", type_url="type.googleapis.com/arrow.flight.protocol.sql." + name,
                  value=flight("sql." + name, **fields).SerializeToString()).SerializeToString()


def descriptor(name, **fields):
    return flight("FlightDescriptor", type="CMD", cmd=sealed(name, **fields))


def first_column(messages):
    """Of a result whose first column is an integer without nulls, which the body begins with."""
    values = []
    for message in messages[1:]:
        def field(table, number, data=message.data_header):
            vtable = table - struct.unpack_from("<i", data, table)[0]
            return table + struct.unpack_from("<H", data, vtable + 4 + 2 * number)[0]

        reference = field(struct.unpack_from("<I", message.data_header)[0], 2)
        batch = reference + struct.unpack_from("<I", message.data_header, reference)[0]
        rows = struct.unpack_from("<q", message.data_header, field(batch, 0))[0]
        values += struct.unpack_from(f"<{rows}i", message.data_body)
    return values


class Flight(grpc_client.Client):
    def info(self, sql, transaction=None, **more):
        command = descriptor("CommandStatementQuery", query=sql, transaction_id=transaction)
        return self.call(SERVICE + "GetFlightInfo", command, **more)[0]

    def get(self, info):
        return self.call(SERVICE + "DoGet", info.endpoint[0].ticket)

    def column(self, sql, transaction=None):
        return first_column(self.get(self.info(sql, transaction)))

    def put(self, command, data=()):
        messages = itertools.chain([flight("FlightData", flight_descriptor=command)], data)
        counts = [flight("sql.DoPutUpdateResult").FromString(r.app_metadata).record_count
                  for r in self.call(SERVICE + "DoPut", messages)]
        return counts[0] if counts else None

    def update(self, sql, transaction=None):
        return self.put(descriptor("CommandStatementUpdate", query=sql, transaction_id=transaction))

    def act(self, name, **fields):
        results = self.call(SERVICE + "DoAction", flight("Action", type=name,
                                                         body=sealed(f"Action{name}Request", **fields)))
        bodies = [flight("sql.Envelope").FromString(r.body).value for r in results]
        return flight(f"sql.Action{name}Result").FromString(bodies[0]) if bodies else None

    def begin(self):
        return self.act("BeginTransaction").transaction_id

    def end(self, transaction, action):
        self.act("EndTransaction", transaction_id=transaction, action=action)

    def prepare(self, sql, transaction=None):
        return self.act("CreatePreparedStatement", query=sql, transaction_id=transaction).prepared_statement_handle

    def data(self, sql):
        return self.get(self.info(sql))

    def update_prepared(self, handle, data=()):
        return self.put(descriptor("CommandPreparedStatementUpdate", prepared_statement_handle=handle), data)

    def query_prepared(self, handle, data=None):
        command = descriptor("CommandPreparedStatementQuery", prepared_statement_handle=handle)
        if data is not None:
            self.put(command, data)
        return first_column(self.get(self.call(SERVICE + "GetFlightInfo", command)[0]))

    def handshake(self):
        call = self.start(SERVICE + "Handshake", iter([flight("HandshakeRequest")]))
        assert len(list(call)) == 1
        return dict(call.initial_metadata())["authorization"].removeprefix("Bearer ")


def state_of(function, *arguments, **more):
    try:
        function(*arguments, **more)
        return ""
    except grpc_client.Failure as failure:
        return failure.sqlstate or failure.code.name
