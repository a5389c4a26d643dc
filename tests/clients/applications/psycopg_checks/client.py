"""A connection that tells what the server has answered, in terms that two servers can agree on."""
import time

import psycopg

ERROR_FIELDS = ("severity_nonlocalized", "sqlstate", "message_primary", "message_detail", "message_hint",
                "statement_position", "internal_position", "internal_query", "context", "schema_name", "table_name",
                "column_name", "datatype_name", "constraint_name")


def fields(diagnostic):
    return {name: getattr(diagnostic, name) for name in ERROR_FIELDS if getattr(diagnostic, name)}


def attempt(function, *arguments, **options):
    """The function's result, or the kind of its failure."""
    try:
        return function(*arguments, **options)
    except psycopg.Error as error:
        return type(error).__name__, error.sqlstate


class Client(psycopg.Connection):
    @classmethod
    def open(cls, autocommit=True, **options):
        self = cls.connect(autocommit=True, prepare_threshold=None, **options)
        self.notices = []
        self.add_notice_handler(lambda notice: self.notices.append(fields(notice)))
        self.type_names = dict(self.rows("select oid, typname from pg_type "
                                         "where typnamespace::regnamespace::text in ('public', 'other')"))
        self.autocommit = autocommit
        return self

    def rows(self, query, parameters=None, **options):
        """The rows as psycopg loads them."""
        return attempt(lambda: self.execute(query, parameters, **options).fetchall())

    def answer(self, query, parameters=None, **options):
        """The results as the server sends them, its notices, and the state of the transaction."""
        def results():
            cursor = self.execute(query, parameters, **options)
            found = [self.shown(cursor.pgresult)]
            while cursor.nextset():
                found.append(self.shown(cursor.pgresult))
            return found
        self.notices.clear()
        return attempt(results), *self.notices, self.info.transaction_status.name

    def shown(self, result):
        if result.status == psycopg.pq.ExecStatus.FATAL_ERROR:
            return result.error_field(psycopg.pq.DiagnosticField.SQLSTATE)
        columns = range(result.nfields)
        return (result.command_status,
                [(result.fname(i), self.type_name(result.ftype(i)), result.fmod(i), result.fsize(i)) for i in columns],
                [[self.without_oids(result.get_value(row, i)) for i in columns] for row in range(result.ntuples)])

    def type_name(self, oid):
        return self.type_names.get(oid, oid)

    def without_oids(self, data):
        """Binary arrays and records hold the OIDs of users' types, which differ between servers."""
        for oid, name in self.type_names.items() if data else ():
            data = data.replace(oid.to_bytes(4, "big"), f"<{name}>".encode())
        return data

    def copy_out(self, statement):
        """The messages, and then the count of rows or the error."""
        def read():
            with self.cursor().copy(statement) as copy:
                messages.append("started")
                messages.extend(self.without_oids(bytes(message)) for message in copy)
            return copy.cursor.rowcount
        messages = []
        return messages, attempt(read)

    def copy_in(self, statement, *pieces):
        def write():
            with self.cursor().copy(statement) as copy:
                for piece in pieces:
                    copy.write_row(piece) if isinstance(piece, tuple) else copy.write(piece)
            return copy.cursor.rowcount
        return attempt(write)

    def wait_until(self, condition):
        deadline = time.monotonic() + 120
        while not condition():
            assert time.monotonic() < deadline
            time.sleep(0.01)
            self.execute("")  # receives notifications
