"""psqlODBC, through unixODBC: the catalog functions, and keyset and static cursors that change rows with SQLSetPos."""
import contextlib
import ctypes
import glob
import os

from sessions import connect, value

odbc = ctypes.CDLL("libodbc.so.2")
Handle, Length = ctypes.c_void_p, ctypes.c_long
ENVIRONMENT, CONNECTION, STATEMENT = 1, 2, 3
ATTR_ODBC_VERSION, ATTR_AUTOCOMMIT, ATTR_CURSOR_TYPE, ATTR_CONCURRENCY = 200, 102, 6, 7
CURSORS = {"keyset": 1, "static": 3}
CONCUR_ROWVER, FETCH_ABSOLUTE, REFRESH, UPDATE, DELETE, ADD = 3, 5, 1, 2, 3, 4
C_CHAR, C_LONG, TERMINATED, NO_DATA = 1, 4, -3, 100


def call(name, kind, handle, *arguments):
    """Returns False for SQL_NO_DATA, and raises on an error."""
    function = getattr(odbc, name)
    function.restype = ctypes.c_short
    result = function(handle, *(Length(a) if isinstance(a, int) else a for a in arguments))
    if result < 0:
        state, message = ctypes.create_string_buffer(6), ctypes.create_string_buffer(1000)
        odbc.SQLGetDiagRec(kind, handle, 1, state, None, message, 1000, None)
        raise RuntimeError(f"{name}: {state.value.decode()} {message.value.decode()}")
    return result != NO_DATA


def allocate(kind, parent):
    handle = Handle()
    odbc.SQLAllocHandle(kind, parent, ctypes.byref(handle))
    return handle


def open_connection(options):
    environment = allocate(ENVIRONMENT, None)
    call("SQLSetEnvAttr", ENVIRONMENT, environment, ATTR_ODBC_VERSION, 3, 0)
    connection = allocate(CONNECTION, environment)
    driver, = glob.glob("/usr/lib/*/odbc/psqlodbca.so")
    text = "Driver={};Server={PGHOST};Port={PGPORT};Database=postgres;Uid=postgres;".format(driver, **os.environ)
    call("SQLDriverConnect", CONNECTION, connection, None, (text + options).encode(), TERMINATED, None, 0, None, 0)
    return connection


def show_catalog(connection, function, columns, *arguments):
    statement, cell, length = allocate(STATEMENT, connection), ctypes.create_string_buffer(200), Length()
    call(function, STATEMENT, statement, *arguments)
    while call("SQLFetch", STATEMENT, statement):
        row = []
        for column in columns:
            call("SQLGetData", STATEMENT, statement, column, C_CHAR, cell, 200, ctypes.byref(length))
            row.append(cell.value.decode() if length.value >= 0 else None)
        print(function, row)


class Cursor:
    """An updatable cursor on the table member, with its first two columns bound."""

    def __init__(self, connection, kind, columns=b"id, name"):
        self.statement = allocate(STATEMENT, connection)
        self.id, self.name = ctypes.c_int(), ctypes.create_string_buffer(20000)
        self.lengths = Length(), Length()
        self.call("SQLSetStmtAttr", ATTR_CURSOR_TYPE, CURSORS[kind], 0)
        self.call("SQLSetStmtAttr", ATTR_CONCURRENCY, CONCUR_ROWVER, 0)
        self.call("SQLExecDirect", b"select " + columns + b" from member order by id", TERMINATED)
        self.call("SQLBindCol", 1, C_LONG, ctypes.byref(self.id), 4, ctypes.byref(self.lengths[0]))
        self.call("SQLBindCol", 2, C_CHAR, self.name, len(self.name), ctypes.byref(self.lengths[1]))

    def call(self, name, *arguments):
        return call(name, STATEMENT, self.statement, *arguments)

    def row(self):
        return self.id.value, self.name.value[:12].decode(), len(self.name.value)

    def fetch(self, number):
        return self.call("SQLFetchScroll", FETCH_ABSOLUTE, number) and self.row()

    def set_position(self, operation, key=None, name=None):
        if key is not None:
            self.id.value, self.name.value, self.lengths[0].value, self.lengths[1].value = key, name, 4, TERMINATED
        self.call("SQLSetPos", 1, operation, 0)
        return self.row()


def change_rows(admin, kind, options, autocommit):
    label = f"{kind} {options} autocommit={autocommit}:"
    admin.execute("truncate member cascade; insert into member select i, 'name ' || i from generate_series(1, 300) i")
    connection = open_connection("UpdatableCursors=1;" + options)
    call("SQLSetConnectAttr", CONNECTION, connection, ATTR_AUTOCOMMIT, autocommit, 0)
    c = Cursor(connection, kind)
    print(label, "update", c.fetch(2), c.set_position(UPDATE, 2, b"edited"), c.fetch(2))
    print(label, "update again", c.set_position(UPDATE, 2, b"long " * 500), c.fetch(2))
    c.fetch(5)
    admin.execute("update member set name = 'by another' where id = 5")
    print(label, "refresh", c.set_position(REFRESH))
    c.fetch(9)
    admin.execute("update member set name = 'first' where id = 9")
    c.set_position(UPDATE, 9, b"second")
    print(label, "update of the key", c.fetch(250), c.set_position(UPDATE, 1250, b"moved"), c.fetch(250))
    print(label, "add", c.set_position(ADD, 999, b"added"))
    print(label, "delete", c.fetch(3), c.set_position(DELETE))
    odbc.SQLEndTran(CONNECTION, connection, 0)
    call("SQLDisconnect", CONNECTION, connection)
    print(label, "of two concurrent updates stays the", value(admin, "select name from member where id = 9"))
    print(label, admin.execute("select id, left(name, 12) from member where id < 8 or id > 299 order by 1").fetchall())


def contend(admin, kind, options, autocommit):
    """Returns the name that stays when a cursor changes a row that another session has changed since the fetch."""
    admin.execute("truncate member cascade; insert into member select i, 'name ' || i from generate_series(1, 300) i")
    connection = open_connection("UpdatableCursors=1;" + options)
    call("SQLSetConnectAttr", CONNECTION, connection, ATTR_AUTOCOMMIT, autocommit, 0)
    c = Cursor(connection, kind, b"id, name")
    c.fetch(2)
    for name in b"once", b"twice":
        assert c.set_position(UPDATE, 2, name) == c.fetch(2) == (2, name.decode(), len(name))
    c.fetch(9)
    admin.execute("update member set name = 'first' where id = 9")
    with contextlib.suppress(RuntimeError):
        c.set_position(UPDATE, 9, b"second")
    odbc.SQLEndTran(CONNECTION, connection, 0)
    call("SQLDisconnect", CONNECTION, connection)
    return value(admin, "select name from member where id = 9")


def a_cursor_notices_another_update(admin):
    for kind in CURSORS:
        for options, autocommit in ("", 1), ("ConnSettings=SET default_transaction_isolation TO 'repeatable read'", 0):
            print(kind, options, "keeps the", contend(admin, kind, options, autocommit))


with connect() as session:
    session.execute("create table member (id int primary key, name text);"
                    "create table loan (id serial, member int references member, due date default '2030-01-01',"
                    "fee numeric(6, 2)); create index by_due on loan (due desc)")
    plain, NONE = open_connection(""), (None, 0)
    show_catalog(plain, "SQLTables", (2, 3, 4), *NONE, b"public", TERMINATED, *NONE, *NONE)
    show_catalog(plain, "SQLColumns", (4, 5, 6, 7, 9, 11, 13), *NONE, *NONE, b"loan", TERMINATED, *NONE)
    show_catalog(plain, "SQLPrimaryKeys", (3, 4, 6), *NONE, *NONE, b"member", TERMINATED)
    show_catalog(plain, "SQLForeignKeys", (3, 4, 7, 8, 12), *NONE, *NONE, b"member", TERMINATED, *NONE * 3)
    show_catalog(plain, "SQLStatistics", (4, 6, 9, 10), *NONE, *NONE, b"loan", TERMINATED, 1, 0)
    show_catalog(plain, "SQLSpecialColumns", (2, 4), 2, *NONE, *NONE, b"member", TERMINATED, 0, 1)
    for cursor_kind in CURSORS:
        for more in "", "UseDeclareFetch=1;Fetch=20":
            for commits in 1, 0:
                change_rows(session, cursor_kind, more, commits)
    a_cursor_notices_another_update(session)
