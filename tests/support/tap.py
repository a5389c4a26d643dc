"""The least of TAP: run(case, ...) calls each function, which raises to fail, and exits accordingly.

A failed case prints its traceback and the variables of its functions, so a plain assert shows its values.
RDB_CASE in the environment picks the cases whose names contain it."""

import os
import re
import subprocess
import sys
import traceback
import types
from collections.abc import Mapping

VALUE_CHARACTERS_MAX = 500
STANDARD_LIBRARY = os.path.dirname(os.__file__)


class Skip(Exception):
    """Raised by a case that cannot run here; the text says why."""


def need_pgbench():
    if subprocess.run("pgbench --version", shell=True, capture_output=True, check=False).returncode != 0:
        raise Skip("pgbench comes with PostgreSQL's server")


def shown(value):
    """The value's repr on one line. Of a long one, only the start and the end."""
    try:
        if isinstance(value, Mapping) and "PATH" in value:  # an environment: what it inherits may be secret
            value = {name: text for name, text in value.items() if os.environ.get(name) != text}
        text = repr(value).replace("\n", " ")
    except Exception as error:
        return f"<repr raised {type(error).__name__}>"
    half = VALUE_CHARACTERS_MAX // 2
    return text if len(text) <= VALUE_CHARACTERS_MAX else f"{text[:half]} ... {text[-half:]}"


def variable_lines(trace):
    """For each frame, the innermost last: its local variables, and the global ones that its current line names."""
    for (frame, _), place in zip(traceback.walk_tb(trace), traceback.extract_tb(trace)):
        if frame.f_globals is globals() or place.filename.startswith(STANDARD_LIBRARY):
            continue
        named = {word: frame.f_globals[word] for word in re.findall(r"\w+", place.line or "") if word in frame.f_globals}
        lines = [f"  {name} = {shown(value)}" for name, value in (named | frame.f_locals).items()
                 if not isinstance(value, (types.ModuleType, types.FunctionType, type))]
        if lines:
            yield f"Variables of {place.name}, line {place.lineno}:"
            yield from lines


def run(*cases):
    cases = [case for case in cases if os.environ.get("RDB_CASE", "") in case.__name__]
    print(f"1..{len(cases)}")
    failed = False
    for number, case in enumerate(cases, 1):
        try:
            case()
            print(f"ok {number} - {case.__name__}")
        except Skip as why:
            print(f"ok {number} - {case.__name__} # SKIP {why}")
        except Exception as error:
            failed = True
            print(f"not ok {number} - {case.__name__}")
            for line in [*traceback.format_exc().splitlines(), *variable_lines(error.__traceback__)]:
                print("# " + line)
    sys.exit(failed)
