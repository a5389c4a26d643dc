#!/usr/bin/python3
"""Links the program and both libraries of a finished build again into BUILD/optimized, with their hot files compiled
anew under link-time and profile-guided optimisation.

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
from target import Target

# Where short statements spend most of their instructions, by callgrind on the works of bench/transactions.py, and
# on the programs with short requests of bench/apps.
HOT_FILES = {
    "base": "arena map mem observe/metrics observe/relation_tally str",
    "os": "clock epoch lock net/socket thread",
    "lock": "lock lock_fast lock_owner lock_table",
    "parse": "deallocate fingerprint hide normalize scan",
    "settings": "plan_hash settings settings_value",
    "storage": "buf latch object op wal wal/store_wal",
    "access": "btree/btree btree/btree_node btree/btree_scan btree/btree_write heap/heap_page heap/heap_place "
              "heap/heap_read heap/heap_redo heap/heap_redo_insert heap/heap_value heap/heap_write sparse/tuple",
    "txn": "index insert read row snapshot txn undo/undo undo/versions",
    "types": "func io registry vector",
    "expr": "eval",
    "catalog": "cache index_key method/methods names objects/view read_set relation",
    "exec": "exec result scan/index_range scan/index_scan scan/scan write/batch write/modify write/writer",
    "sysinfo": "statement_stats/statement_table",
    "session": "access/firewall audit/statements client_text command constraint/references interrupts notice "
               "notify/notify plan_cache/cached_executors plan_cache/plan_tables plan_cache/text_cache "
               "plan_cache/text_slots plan_cache/validation query session settings/facts settings/set statement/names "
               "statement/portal statement/prepare statement/prepared statement/statement stats/measure "
               "transaction/txn_block",
    "lib": "row run statement",
    "net": "batch_io connection gate outq worker",
    "pgwire": "order pgwire_frame pgwire_message pgwire_read protocol query reply rows",
}
HOT_NAMES = [f"{module}/{file}" for module, files in HOT_FILES.items() for file in files.split()]
NOT_IN_LIBRARY = "net/", "pgwire/"
LIB_ARCHIVE = "src/librdb_lib.a"
SOURCES = pathlib.Path(__file__).resolve().parents[2] / "src"

# Threads race for the counters. Code that the training runs rarely or never must not be optimised for size.
USE_PROFILE = ["-fprofile-use", "-fprofile-correction", "-fprofile-partial-training",
               "--param=hot-bb-count-ws-permille=999"]


def words_of(command: str) -> list[str]:
    """Without the compiler cache, the precompiled header, the choice of linker, and the options that name outputs."""
    words = [w for w in shlex.split(command)
             if not w.endswith("ccache") and not w.startswith(("-MD", "-fuse-ld", "-fpch"))]
    for option in {"-o", "-MQ", "-MF", "-include"} & set(words):
        at = words.index(option)
        del words[at:at + 2]
    return words


def object_of(name: str) -> str:
    return f"optimized/objects/{name.replace('/', '-')}.o"


class Optimizer:
    """It repeats the build's own commands with more options. Their paths are relative to the build."""

    def __init__(self, build: pathlib.Path, jobs: int) -> None:
        self.build, self.jobs = build, jobs
        self.shared = (build / "librustdb.so").resolve().name
        self.products = ["rustdb", self.shared, "librustdb.a"]
        entries = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
        known = {(build / e["file"]).resolve(): e for e in entries if e["output"].startswith("src/")}
        self.compiles = {object_of(name): words_of(known.pop(SOURCES / f"{name}.c")["command"]) for name in HOT_NAMES}
        self.rest_of_lib = [e["output"] for e in known.values() if e["output"].startswith(LIB_ARCHIVE)]
        self.compiler = self.command_of("rustdb")[0]

    def command_of(self, output: str) -> list[str]:
        return words_of(subprocess.check_output(["ninja", "-t", "commands", "-s", output], cwd=self.build, text=True))

    def run(self, *command: str) -> None:
        subprocess.run(command, cwd=self.build, check=True)

    def link_library(self, output: str, *options: str) -> None:
        """The libraries take the archive of src/lib whole, so its objects replace it."""
        command = self.command_of(output)
        at = command.index(LIB_ARCHIVE)
        command[at:at + 1] = [object_of("library"), *self.rest_of_lib]
        self.run(*command, *options, "-o", f"optimized/{output}")

    def make_program_and_shared(self, *more: str) -> None:
        """The build has checked the warnings. Line tables stay, for the backtraces of the stripped packages."""
        options = ["-O2", "-w", "-g1", *more]
        with ThreadPoolExecutor(self.jobs) as pool:
            list(pool.map(lambda output: self.run(*self.compiles[output], *options, "-o", output), self.compiles))
        self.run(self.compiler, *self.compiles, *self.command_of("rustdb")[1:], *options, "-o", "optimized/rustdb")
        # One object of machine code serves both libraries, so that users of the static one need not have our compiler.
        self.run(self.compiler, "-r", "-nostdlib", "-fPIC", "-flinker-output=nolto-rel", *options, "-o",
                 object_of("library"), *(object_of(name) for name in HOT_NAMES if not name.startswith(NOT_IN_LIBRARY)))
        self.link_library(self.shared, *options)

    def make_static(self) -> None:
        self.link_library("rustdb_all.o", "--strip-debug")
        for output in "rustdb.o", "librustdb.a":  # Each command ends with its two files.
            *command, first, second = self.command_of(output)
            self.run(*command, f"optimized/{first}", f"optimized/{second}")

    def make_all(self) -> None:
        folder, target = self.build / "optimized", Target(self.build)
        print(f"Building {folder} with counters, and training it", flush=True)
        self.make_program_and_shared("-fprofile-generate")
        answers = training.run(target, folder)
        for output in self.compiles:
            if not (self.build / output).with_suffix(".gcda").exists():
                sys.exit(f"{sys.argv[0]}: the training has left no profile for {output}")
        print(f"Building {folder} with that profile", flush=True)
        self.make_program_and_shared(f"-flto={self.jobs}", *USE_PROFILE)
        if training.run(target, folder) != answers:
            sys.exit(f"{sys.argv[0]}: the optimised build answers differently from the one with counters")
        self.make_static()


def main() -> None:
    if len(sys.argv) != 3 or not sys.argv[2].isdigit():
        sys.exit(__doc__)
    build = pathlib.Path(sys.argv[1]).resolve()
    optimizer, folder = Optimizer(build, max(1, int(sys.argv[2]))), build / "optimized"
    stamp, script = folder / "finished", pathlib.Path(__file__)
    inputs = [*(build / name for name in optimizer.products), script, *script.parent.glob("training.*")]
    if stamp.exists() and all(stamp.stat().st_mtime > path.stat().st_mtime for path in inputs):
        return
    for path in stamp, *folder.glob("*rustdb*"):  # The benchmarks' results stay.
        path.unlink(missing_ok=True)
    shutil.rmtree(folder / "objects", ignore_errors=True)
    (folder / "objects").mkdir(parents=True)
    for name in "librustdb.so", "librustdb.so.0":
        (folder / name).symlink_to(optimizer.shared)
    for name in "rustdb-raft.so", "rustdb-spatial.so", "rustdb-geos":
        (folder / name).symlink_to(f"../{name}")
    if "clang" in subprocess.check_output([optimizer.compiler, "--version"], text=True):
        print(f"{sys.argv[0]}: the optimisation needs gcc, so {folder} gets the build as it is", file=sys.stderr)
        for name in optimizer.products:
            shutil.copy(build / name, folder)
    else:
        optimizer.make_all()
    stamp.touch()


if __name__ == "__main__":
    main()
