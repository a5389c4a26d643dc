#!/usr/bin/python3
"""Links BUILD/optimized/rustdb: the program of a finished build by gcc, with its hot files compiled anew under
link-time and profile-guided optimisation.

    tools/package/optimize.py BUILD JOBS

The new objects stand before the modules' archives, so the linker takes them in place of those in there. The vectorized
kernels are left alone: a profile of single rows would tell the compiler that their loops are short.
"""
import json
import pathlib
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import training

# Where short statements spend most of their instructions, by callgrind on the works of bench/transactions.py.
HOT_FILES = {
    "base": "arena map mem metrics relation_tally str",
    "os": "clock epoch lock net/socket thread",
    "lock": "lock lock_fast lock_owner lock_table",
    "settings": "settings",
    "storage": "buf latch object op wal wal/store_wal",
    "access": "btree btree_node btree_scan btree_write heap_page heap_place heap_read heap_redo heap_redo_insert "
              "heap_value heap_write",
    "txn": "index insert read row snapshot txn undo/undo undo/versions",
    "types": "func io registry vector",
    "expr": "eval",
    "catalog": "cache index_key names objects/view relation",
    "exec": "exec result scan/index_range scan/index_scan scan/scan write/batch write/modify write/writer",
    "session": "access/firewall audit/statements client_text constraint/references facts interrupts notice notify "
               "query session statement/names statement/plan_tables statement/portal statement/statement "
               "stats/measure stats/statement_table txn_block",
    "net": "batch_io connection gate outq worker",
    "pgwire": "order pgwire_frame pgwire_message pgwire_read protocol query reply rows",
}
HOT_NAMES = [f"{module}/{file}" for module, files in HOT_FILES.items() for file in files.split()]
SOURCES = pathlib.Path(__file__).resolve().parents[2] / "src"

# Threads race for the counters. Code that the training runs rarely or never must not be optimised for size.
USE_PROFILE = ["-fprofile-use", "-fprofile-correction", "-fprofile-partial-training",
               "--param=hot-bb-count-ws-permille=999"]


def words_of(command: str) -> list[str]:
    """Without the compiler cache, the choice of linker, and the options that name outputs."""
    words = [w for w in shlex.split(command) if not w.endswith("ccache") and not w.startswith(("-MD", "-fuse-ld"))]
    for option in {"-o", "-MQ", "-MF"} & set(words):
        at = words.index(option)
        del words[at:at + 2]
    return words


def compile_commands(build: pathlib.Path) -> dict[str, list[str]]:
    """By the path of the new object."""
    entries = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    known = {(build / e["file"]).resolve(): e["command"] for e in entries if e["output"].startswith("src/")}
    return {f"optimized/{name.replace('/', '-')}.o": words_of(known[SOURCES / f"{name}.c"]) for name in HOT_NAMES}


def link_command(build: pathlib.Path) -> list[str]:
    return words_of(subprocess.check_output(["ninja", "-t", "commands", "-s", "rustdb"], cwd=build, text=True))


def make_program(build: pathlib.Path, jobs: int, options: list[str], name: str) -> pathlib.Path:
    """The build has checked the warnings, and packages have no debugging information."""
    def run(output: str, command: list[str]) -> None:
        subprocess.run([*command, "-w", "-g0", *options, "-o", output], cwd=build, check=True)

    print(f"building {build}/optimized/{name}", flush=True)
    objects = compile_commands(build)
    with ThreadPoolExecutor(jobs) as pool:
        list(pool.map(run, objects.keys(), objects.values()))
    link = link_command(build)
    run(f"optimized/{name}", [link[0], "-O2", "-Wl,--strip-debug", *objects, *link[1:]])
    return build / "optimized" / name


def main() -> None:
    if len(sys.argv) != 3 or not sys.argv[2].isdigit():
        sys.exit(__doc__)
    build, jobs = pathlib.Path(sys.argv[1]).resolve(), max(1, int(sys.argv[2]))
    program = build / "optimized/rustdb"
    inputs = build / "rustdb", pathlib.Path(__file__), pathlib.Path(training.__file__)
    if program.exists() and all(program.stat().st_mtime > path.stat().st_mtime for path in inputs):
        return
    if "clang" in subprocess.check_output([link_command(build)[0], "--version"], text=True):
        sys.exit(f"{sys.argv[0]}: this needs a build by gcc. `make deb OPTIMIZE=no` does without.")
    shutil.rmtree(program.parent, ignore_errors=True)
    program.parent.mkdir()
    answers = training.run(make_program(build, jobs, ["-fprofile-generate"], "instrumented"))
    if not any(program.parent.glob("*.gcda")):
        sys.exit(f"{sys.argv[0]}: the training has left no profile")
    candidate = make_program(build, jobs, [f"-flto={jobs}", *USE_PROFILE], "candidate")
    if training.run(candidate) != answers:
        sys.exit(f"{sys.argv[0]}: {candidate} answers differently from the instrumented program")
    candidate.rename(program)


if __name__ == "__main__":
    main()
