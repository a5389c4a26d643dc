"""What the tests of the Python package share. It runs from its source, on the build that the command line names."""
import contextlib
import importlib
import pathlib
import sys
import tempfile
import warnings

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "packages/python"))
import rustdb  # noqa: E402
import tap  # noqa: E402

BUILD = pathlib.Path(sys.argv[1]).resolve()
TOP = tempfile.TemporaryDirectory(prefix="rustdb-test-")
FOLDER = pathlib.Path(TOP.name)
(FOLDER / "lib").symlink_to(BUILD)
rustdb.native.FOLDER, rustdb.native.PROGRAM = FOLDER, BUILD / "rustdb"
ENGINE = rustdb.Engine()
warnings.simplefilter("error", rustdb.Warning)


@contextlib.contextmanager
def raises(kind, text=""):
    try:
        yield
    except kind as error:
        assert text in str(error), error
    else:
        raise AssertionError(f"no {kind.__name__}")


def optional(name):
    if name == "pandas":
        optional("pyarrow")  # The package reaches pandas through it.
    try:
        return importlib.import_module(name)
    except ImportError:
        raise tap.Skip(f"{name} is not installed") from None


def one(c, sql, *parameters):
    return c.execute(sql, parameters or None).fetchone()[0]


def run(*cases):
    with TOP:
        tap.run(*cases)
