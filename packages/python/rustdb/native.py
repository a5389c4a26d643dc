"""The core, whose source is in ../core. It is loaded at its first use: a server needs none."""
import functools
import importlib.machinery
import importlib.util
import pathlib
from typing import Any

from . import errors, statement, values

FOLDER = pathlib.Path(__file__).resolve().parent / "native"
PROGRAM = FOLDER / "bin/rustdb"


@functools.cache
def core() -> Any:
    """It stands beside the library that it was built with, also if the package has only a link to that."""
    name, path = "rustdb_core", str((FOLDER / "lib/librustdb.so.0").resolve().with_name("rustdb_core.abi3.so"))
    loader = importlib.machinery.ExtensionFileLoader(name, path)
    module = importlib.util.module_from_spec(importlib.machinery.ModuleSpec(name, loader, origin=path))
    module.set_hooks(vars(errors) | vars(statement) | vars(values))
    return module
