"""Uses the installed package and other libraries in one process, and prints their answers as JSON.

    neighbours.py MODULE...     each is imported and used in this order, and then all are used again side by side

It fails if the package changes what belongs to the process or to another library.
"""
import concurrent.futures
import ctypes
import importlib
import io
import itertools
import json
import locale
import os
import pathlib
import resource
import signal
import sys

from geos_processes import processes_of

BOW_TIE = "POLYGON((0 0, 2 2, 2 0, 0 2, 0 0))"
GLIBC_SIGNALS = 3 << 31  # The first thread of a process installs their handlers.


def use_numpy(numpy):
    return [numpy.linalg.inv([[1.0, 2], [3, 4]]).round(9).tolist(), str(numpy.float64(5e-324) * 2)]


def use_pyarrow(pyarrow):
    parquet, compute = map(importlib.import_module, ("pyarrow.parquet", "pyarrow.compute"))
    file = io.BytesIO()
    parquet.write_table(pyarrow.table({"price": [1.5, 2]}), file, compression="zstd")
    return [str(parquet.read_table(file)), compute.utf8_upper("é").as_py()]


def use_shapely(shapely):
    bow_tie, circle = shapely.from_wkt(BOW_TIE), shapely.Point(0, 0).buffer(1, 2000)
    try:
        error = bow_tie.union(circle).wkt
    except shapely.errors.GEOSException as refusal:
        error = str(refusal)
    return [shapely.geos_version_string, shapely.is_valid_reason(bow_tie), circle.buffer(0.5).area, error]


def use_pyproj(pyproj):
    return [pyproj.proj_version_str, pyproj.datadir.get_data_dir(), pyproj.CRS(25832).name,
            pyproj.Transformer.from_crs(4326, 25832).transform(50, 9)]


def use_rustdb(rustdb):
    with rustdb.connect(autocommit=True) as c:
        c.execute("create extension if not exists postgis")
        answers = c.execute(f"""select postgis_geos_version(), postgis_proj_version(), ST_IsValidReason('{BOW_TIE}'),
            ST_AsText(ST_Transform(ST_Point(9, 50, 4326), 25832)), ST_Area(ST_Buffer(ST_Point(0, 0), 1, 2000)),
            xpath('/a/text()', '<a>b</a>')::text, 'a' < 'B' collate "de-x-icu", (10::numeric ^ 300 / 7)::text,
            'abc' ~ 'b.$', sha256('a')::text""").fetchone()
        c.execute("set statement_timeout = 50")
        for n in 300, 5000:  # in this process, and in a worker
            try:
                c.execute("select count(ST_Buffer(g, 0.001 * k)) from generate_series(1, 9999) k, (select ST_MakeLine("
                          f"ST_Point(sin(i * 1.7 * i), cos(i * 2.3 * i))) from generate_series(1, {n}) i) t (g)")
            except rustdb.Error as error:
                answers += (error.sqlstate,)
        return answers


def state_of_process():
    status = dict(line.split(":", 1) for line in pathlib.Path("/proc/self/status").read_text("utf-8").splitlines())
    environ = ctypes.POINTER(ctypes.c_char_p).in_dll(ctypes.CDLL(None), "environ")
    return ([int(status[name], 16) & ~GLIBC_SIGNALS for name in ("SigBlk", "SigIgn", "SigCgt")], status["Umask"],
            list(itertools.takewhile(bool, environ)), locale.setlocale(locale.LC_ALL), os.getcwd(),
            resource.getrlimit(resource.RLIMIT_NOFILE), resource.getrlimit(resource.RLIMIT_STACK),
            [name for name in ("rdb_open", "GEOSversion", "proj_info", "xmlFree", "__gmpz_init", "SSL_new")
             if hasattr(ctypes.CDLL(None), name)])


def libraries_that_point_into(folder):
    """Returns the other libraries whose data has an address of the package's code, as a binding or a hook would."""
    lines = (line.split() for line in pathlib.Path("/proc/self/maps").read_text("utf-8").splitlines())
    code, data, path = [], [], ""
    for addresses, access, _, _, _, *name in lines:
        start, end = (int(address, 16) for address in addresses.split("-"))
        is_bss = not name and data and data[-1][1] == start and data[-1][2] == path and end - start < 1 << 20
        path = name[0] if name else path if is_bss else ""
        if path.startswith(folder):
            code += [range(start, end)] if "x" in access else []
        elif ".so" in path and access in ("r--p", "rw-p") and not pathlib.Path(path).name.startswith(("libc.", "ld-")):
            data.append((start, end, path))
    numpy = importlib.import_module("numpy")
    limits = numpy.array([limit for part in code for limit in (part.start, part.stop)], numpy.uint64)
    return {path for start, end, path in data if (numpy.searchsorted(
        limits, numpy.frombuffer(ctypes.string_at(start, end - start), numpy.uint64), "right") % 2).any()}


def main(names):
    modules, answers, ended_children = {}, {}, []
    signal.signal(signal.SIGCHLD, lambda *_: ended_children.append(1))

    def use(name):
        return globals()[f"use_{name}"](modules[name])

    for name in names:
        before, n_ended = state_of_process(), len(ended_children)
        modules[name] = importlib.import_module(name)
        answers[name] = use(name)
        assert name != "rustdb" or (state_of_process(), len(ended_children)) == (before, n_ended)
    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        for name, again in zip(names, pool.map(lambda name: [use(name) for _ in range(3)], names)):
            assert again == [answers[name]] * 3, (name, again)
    if "rustdb" in names and "numpy" in names:
        pointing = libraries_that_point_into(str(pathlib.Path(modules["rustdb"].__file__).resolve().parent))
        assert not pointing, pointing
        assert processes_of(os.getpid()), "no worker has run"
    print(json.dumps(answers))


main(sys.argv[1:])
