"""From a statement with placeholders to the SQL that is prepared. The core calls parse, arrange and typed_text."""
import functools
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from . import values
from .errors import ProgrammingError

Parameters = Sequence[Any] | Mapping[str, Any]
PLACEHOLDER = re.compile(r"%(?:\(([^)]+)\))?(.?)", re.DOTALL)
READERS = ("read_csv", "read_json", "read_parquet")
# Of a template: comments, strings, quoted names, words, braces and fields.
TOKEN = re.compile(r"""--[^\n]*|/\*.*?\*/|e'(?:[^'\\]|\\.|'')*'|'[^']*'|"[^"]*"|(\$\w*\$).*?\1|[\w$]+|{{|{\d+}|\S""",
                   re.DOTALL)


class Template(NamedTuple):
    text: str  # for str.format, with a field for each parameter
    keys: tuple[int | str, ...]  # the index or name of each parameter
    shape: type | None  # tuple or dict, if such parameters need no arrange()
    literals: frozenset[int]  # the parameters that are arguments of a reader of files


def arguments_of_readers(text: str) -> frozenset[int]:
    """They decide the columns, so the statement cannot be prepared without their values."""
    found, depth, previous = set(), 0, ""
    for token in (match[0] for match in TOKEN.finditer(text)) if "read_" in text else ():
        if token == "(" and (depth or previous in READERS):
            depth += 1
        elif token == ")" and depth:
            depth -= 1
        elif depth and token[0] == "{" and token[1:-1].isdigit():
            found.add(int(token[1:-1]))
        previous = token.strip('"')
    return frozenset(found)


@functools.lru_cache(256)
def parse(sql: str) -> Template:
    keys: dict[int | str, int] = {}
    parts = PLACEHOLDER.split(sql)
    texts = [text.replace("{", "{{").replace("}", "}}") for text in parts[::3]]
    pieces = texts[:1]
    for name, letter, text in zip(parts[1::3], parts[2::3], texts[1:]):
        if letter == "s":
            pieces.append(f"{{{keys.setdefault(name or len(keys), len(keys))}}}{text}")
        elif letter == "%" and name is None:
            pieces.append(f"%{text}")
        else:
            raise ProgrammingError("a placeholder is %s or %(name)s; write %% for a percent sign")
    text = "".join(pieces)
    literals = arguments_of_readers(text.lower())
    shapes = {dict if isinstance(key, str) else tuple for key in keys}
    return Template(text, tuple(keys), shapes.pop() if len(shapes) == 1 and not literals else None, literals)


def pick(keys: tuple[int | str, ...], parameters: Parameters) -> Sequence[Any]:
    if isinstance(parameters, Mapping):
        for key in keys:
            if not isinstance(key, str) or key not in parameters:
                raise ProgrammingError(f"no value is given for the parameter {key!r}")
        return [parameters[str(key)] for key in keys]
    if values.is_of(parameters, "numpy", "ndarray", "void"):
        parameters = list(parameters)
    if isinstance(parameters, (str, bytes)) or not isinstance(parameters, Sequence):
        raise ProgrammingError("the parameters must be a list, a tuple or a mapping")
    if any(isinstance(key, str) for key in keys):
        raise ProgrammingError("placeholders with names need a mapping")
    if len(keys) != len(parameters):
        raise ProgrammingError(f"the statement has {len(keys)} placeholders, but {len(parameters)} values are given")
    return parameters


def quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def cast(operand: str, type_name: str) -> str:
    return f"({operand}::pg_catalog.{type_name})" if type_name else f"{operand} "


def literal(value: Any) -> str:
    """It has no character that could end a string, a name or a comment, wherever its placeholder stands."""
    type_name, text = values.typed(values.plain(value))
    if text is None:
        return " NULL "
    return cast(" E'" + re.sub(r"[^\w/.:@]", lambda match: f"\\U{ord(match[0]):08x}", text) + "'", type_name)


def arrange(template: Template, parameters: Parameters) -> tuple[str, tuple[Any, ...]]:
    """Gives the text of a template and the values of its fields, or plain SQL and no values."""
    text, picked = template.text, pick(template.keys, parameters)
    if template.literals:
        others = [number for number in range(len(picked)) if number not in template.literals]
        fields = {f"{{{number}}}": f"{{{new}}}" for new, number in enumerate(others)}
        fields |= {f"{{{number}}}": literal(picked[number]) for number in template.literals}
        text = re.sub(r"{{|{\d+}", lambda match: fields.get(match[0], match[0]), text)
        picked = [picked[number] for number in others]
    return text if picked else text.format(), tuple(picked)


def typed_text(session: Any, text: str, kinds: bytes) -> str:
    """Gives the SQL with $1, $2, ..., each cast to the type of its value.

    A list is an array wherever that is valid. Otherwise those lists whose places take JSON or a vector get no cast.
    """
    names = [values.KINDS[kind] for kind in kinds]

    def without_casts(numbers: set[int]) -> str:
        return text.format(*(cast(f"${n + 1}", "" if n in numbers else name) for n, name in enumerate(names)))

    sql, lists = without_casts(set()), {n for n, name in enumerate(names) if name.endswith("[]")}
    if not lists or session.parameter_types(sql) is not None:
        return sql
    inferred = session.parameter_types(without_casts(lists)) or ()
    return without_casts({n for n, oid in enumerate(inferred) if n in lists and oid in values.WRITTEN_AS_JSON})
