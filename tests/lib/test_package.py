"""The library as it is installed: header, names, pkg-config file, examples.

Arguments: the build directory, the example programs.
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import tap

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD, EXAMPLES = pathlib.Path(sys.argv[1]), sys.argv[2:]
MESON = "/usr/bin/meson" if os.path.exists("/usr/bin/meson") else "meson"
HEADER = ROOT / "include/rustdb.h"
ANSWERS = {
    "people": "Ada was born on 1815-12-10\nGrace was born on 1906-12-09\n",
    "columns": "200000 rows\n179100 values, sum 268650.0\n",
    "rows": "100000 rows\n",
}


def run(*command, **more):
    done = subprocess.run([str(c) for c in command], capture_output=True, text=True, check=False, **more)
    assert done.returncode == 0, f"{' '.join(map(str, command))}\n{done.stdout}{done.stderr}"
    return done.stdout


def header_is_clean_c_and_cpp():
    flags = ["-Wall", "-Wextra", "-Wconversion", "-Wshadow", "-pedantic-errors", "-Werror", "-fsyntax-only"]
    for compiler, language, standards in (("gcc", "c", ("c99", "c11", "c17", "c23")),
                                          ("g++", "c++", ("c++11", "c++17", "c++20", "c++23"))):
        for standard in standards:
            run(compiler, f"-std={standard}", *flags, "-x", language, "-include", HEADER, os.devnull)


def declared():
    return set(re.findall(r"^RDB_API [^;(]*?\b(rdb_\w+)\(", HEADER.read_text(encoding="utf-8"), re.MULTILINE))


def libraries_show_what_the_header_declares():
    for flags, library in ((["-D"], "librustdb.so"), (["-g"], "librustdb.a")):
        lines = run("nm", *flags, "--defined-only", "-P", BUILD / library).splitlines()
        names = [line.split()[0] for line in lines if len(line.split()) > 1 and not line.startswith("RUSTDB_")]
        assert library.endswith(".a") or all("@@RUSTDB_" in name for name in names), names
        shown = {name.split("@")[0] for name in names}
        assert shown == declared(), f"{library}: too many {shown - declared()}, missing {declared() - shown}"


def the_libraries_bring_their_own_stemmers():
    for flags, library in ((["-D"], "librustdb.so"), (["-g"], "librustdb.a")):
        assert "sb_stemmer" not in run("nm", *flags, "--undefined-only", BUILD / library), library


def examples_run():
    for program in EXAMPLES:
        name = os.path.basename(program).removeprefix("example_")
        with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
            answer = run(program, os.path.join(folder, "data"))
            assert answer == ANSWERS[name], answer


def package_is_enough_to_build_with():
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        run(MESON, "install", "-C", BUILD, "--no-rebuild", "--destdir", folder)
        found = list(pathlib.Path(folder).rglob("rustdb.pc"))
        assert len(found) == 1, found
        env = {**os.environ, "PKG_CONFIG_PATH": str(found[0].parent), "PKG_CONFIG_SYSROOT_DIR": folder}
        library = found[0].parents[1]
        for kind in ([], ["--static"]):
            flags = run("pkg-config", *kind, "--cflags", "--libs", "rustdb", env=env).split()
            if kind:  # this archive, the system's shared libraries
                flags = [str(library / "librustdb.a") if f == "-lrustdb" else f for f in flags]
            run("gcc", ROOT / "examples/people.c", *flags, "-o", f"{folder}/people")
            answer = run(f"{folder}/people", f"{folder}/data", env={**env, "LD_LIBRARY_PATH": str(library)})
            assert answer == ANSWERS["people"], answer


def a_program_linked_without_versions_runs():
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        pathlib.Path(folder, "stub.c").write_text("".join(f"void {name}(void) {{}}\n" for name in declared()), encoding="ascii")
        run("gcc", "-shared", "-fPIC", "-Wl,-soname,librustdb.so.0", f"{folder}/stub.c", "-o", f"{folder}/stub.so")
        run("gcc", f"-I{HEADER.parent}", ROOT / "examples/people.c", f"{folder}/stub.so", "-o", f"{folder}/people")
        assert run(f"{folder}/people", f"{folder}/data", env={"LD_LIBRARY_PATH": str(BUILD)}) == ANSWERS["people"]


def an_unusual_host_is_safe():
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        run("gcc", f"-I{HEADER.parent}", "-pthread", ROOT / "tests/lib/hosts/unusual_host.c", "-o", f"{folder}/host")
        run(f"{folder}/host", BUILD / "librustdb.so", f"{folder}/data")


tap.run(a_program_linked_without_versions_runs, an_unusual_host_is_safe, the_libraries_bring_their_own_stemmers,
        header_is_clean_c_and_cpp, libraries_show_what_the_header_declares, examples_run, package_is_enough_to_build_with)
