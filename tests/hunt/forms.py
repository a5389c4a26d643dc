"""The ways to run one statement. A form gives statements whose rows, put together, are the statement's rows."""
from collections.abc import Callable

from hunt.markup import fixed, parametrised, type_of


def plain(text: str, _columns: str) -> list[str]:
    return [fixed(text)]


def prepared(text: str, _columns: str) -> list[str]:
    """The second execution counts, since it meets what the first has left in the plan."""
    body, values = parametrised(text)
    call = f"execute trial({', '.join(values)})" if values else "execute trial"
    return [f"prepare trial as {body}; savepoint first; {call}; rollback to first", call]


def explained(text: str, _columns: str) -> list[str]:
    return [f"savepoint first; explain (analyze, verbose) {fixed(text)}; rollback to first", fixed(text)]


def cursor(text: str, _columns: str) -> list[str]:
    return [f"declare trial no scroll cursor for {fixed(text)}", "fetch 1 trial", "fetch 7 trial", "fetch all trial"]


def scroll(text: str, _columns: str) -> list[str]:
    return [f"declare trial scroll cursor for {fixed(text)}; move 5 trial; move backward all trial", "fetch all trial"]


def view(text: str, _columns: str) -> list[str]:
    return [f"create view trial as {fixed(text)}", "table trial"]


def insert(text: str, columns: str) -> list[str]:
    return [f"create table trial ({columns})", f"insert into trial {fixed(text)} returning *"]


def function(definition: str) -> Callable[[str, str], list[str]]:
    def form(text: str, columns: str) -> list[str]:
        body, values = parametrised(text)
        head = f"create function trial({', '.join(map(type_of, values))}) returns table ({columns})"
        return [f"{head} {definition.format(body)}", f"select * from trial({', '.join(values)})"]
    return form


FORMS: dict[str, Callable[[str, str], list[str]]] = {
    "plain": plain, "prepared": prepared, "explained": explained, "cursor": cursor, "scroll": scroll, "view": view,
    "insert": insert,
    "plpgsql": function("language plpgsql as $f$begin return query {}; end$f$"),
    "sql": function("language sql as $f${}$f$"),
    "atomic": function("begin atomic {}; end"),
}
