"""The source tree keeps its layers, and no source or test file is left out of the build.

Arguments: the modules, bottom up.
"""

import importlib
import pathlib
import re
import subprocess
import sys

import tap

ROOT = pathlib.Path(__file__).resolve().parents[3]
MODULES = sys.argv[1:]
# These modules work inside sessions and engines, and no others may.
SESSION_PARTS = ("distributed", "logical", "incremental", "contrib", "replication", "monitor", "maintenance")
SESSION_INSIDE = ("session/core.h", "session/engine/engine_int.h", "session/replica/replica_int.h",
                  "session/cluster/distribution.h")
EXTENSIONS = "types/extensions/extensions.def"
INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"', re.MULTILINE)


def sources(module):
    return sorted(path for path in (ROOT / "src" / module).rglob("*") if path.suffix in (".c", ".h"))


def fail_on(problems):
    assert not problems, "\n".join(problems)


def folders_are_modules():
    known = set(MODULES)
    fail_on([f"src/{path.name} is not in the list of modules in meson.build"
             for path in (ROOT / "src").glob("*/") if path.is_dir() and path.name not in known])


def modules_include_only_below():
    problems = []
    for rank, module in enumerate(MODULES):
        for path in sources(module):
            for name in INCLUDE.findall(path.read_text(encoding="utf-8")):
                owner = name.split("/")[0] if "/" in name else module
                if owner in MODULES and MODULES.index(owner) > rank:
                    problems.append(f"{path.relative_to(ROOT)} includes {name} of a module above it")
                if owner != module and name.endswith(("_int.h", "/core.h", "/distribution.h")) and not (
                        module in SESSION_PARTS and name in SESSION_INSIDE):
                    problems.append(f"{path.relative_to(ROOT)} includes {name}, which is private to {owner}")
    fail_on(problems)


def every_source_is_built():
    # A folder without a meson.build is left out on purpose: it is not built yet.
    problems = []
    folders = [*(ROOT / "src").glob("*/"), *(ROOT / "tests").rglob("*/")]
    for folder in folders:
        build_file = folder / "meson.build"
        if not build_file.is_file():
            continue
        listed = build_file.read_text(encoding="utf-8")
        if "extension_sources" in listed:
            found = subprocess.check_output([ROOT / "tools/extension_sources.sh", folder.name], text=True)
            listed += repr(found.split())
        for path in sorted(folder.rglob("*.c") if folder.parent == ROOT / "src" else folder.glob("*.c")):
            if f"'{path.relative_to(folder)}'" not in listed:
                problems.append(f"{path.relative_to(ROOT)} is in neither its meson.build nor an extension")
    fail_on(problems)


def every_unit_test_folder_is_built():
    problems = []
    for folder in (ROOT / "tests/unit").glob("*/"):
        if list(folder.glob("test_*.c")) and not (folder / "meson.build").is_file():
            problems.append(f"{folder.relative_to(ROOT)} has tests but no meson.build")
        if folder.name not in MODULES + ["build"]:
            problems.append(f"{folder.relative_to(ROOT)} belongs to no module")
    fail_on(problems)


def formats_stand_in_one_table() -> None:
    """Code names a row of features.def. It compares the active format with no number or constant of its own."""
    own_number = r"(?!CATALOG_FORMAT)[A-Z1-9]"
    pattern = re.compile(rf"\bFORMAT_(OF|WITH)_\w+|(active_format(\([^()]*\)|\))?|format\.stored)\s+([<>]=?|[!=]=)\s+"
                         rf"{own_number}|catalog_require_format\([^(),]*,\s+{own_number}")
    fail_on([f"{path.relative_to(ROOT)}: {found[0]}: add a row to src/catalog/upgrade/features.def instead"
             for module in MODULES for path in sources(module)
             for found in pattern.finditer(path.read_text(encoding="utf-8"))])


def functions_declare_their_properties() -> None:
    """Above `types`, only the places counted here look at a function's name or OID. Each implements, prints or
    estimates one particular function. What holds for a class of functions is a flag in types/func.h."""
    allowed = {
        "bind/expr_call.c": 2, "bind/hypothetical.c": 1, "bind/overload.c": 2, "bind/stored/query_from.c": 1,
        "catalog/method/classes.c": 1, "catalog/objects/trigger.c": 1, "ddl/routine/function.c": 1, "expr/compile.c": 1,
        "expr/deparse.c": 1, "plan/build_select.c": 1, "plan/build_window.c": 1, "plan/cost/cost.c": 2,
        "plan/scan/distance_form.c": 2, "plan/scan/scan_nearest.c": 1, "plan/selectivity.c": 1,
        "exec/stream.c": 1, "plan/shard/ctids.c": 1, "plpgsql/array.c": 1, "plpgsql/scalar.c": 3,
        "session/trigger/builtin.c": 1, "sysinfo/keys/manage.c": 1, "sysinfo/restore_statistics.c": 1,
        "distributed/wide/functions.c": 1,  # It finds the row of wide/functions.def, which declares the property.
    }
    pattern = re.compile(
        r"(?:\b(?:strn?cmp|strstr|memcmp|str_eq\w*|\w*(?:_with|one_of|prefix)\w*)\([^;{]{0,80}?|char \*\w+ = [^;(]*?)"
        r"(?:\bfn->(?:name|src)|\bdef->src)\b|\bfn->oid [=!]= [A-Z1-9]|switch \(\S*fn->oid")
    fail_on([f"{path.relative_to(ROOT)} decides by a function's name: declare a property in src/types/func.h instead"
             for module in MODULES if module != "types" for path in sources(module)
             if ("fn->" in (text := path.read_text(encoding="utf-8")) or "->src" in text)
             and len(pattern.findall(text)) > allowed.get(str(path.relative_to(ROOT / "src")), 0)])


def costs_stand_in_the_cost_model() -> None:
    pattern = re.compile(r"#define (?:COST|WORTH)_\w+|\b(?:[A-Z]+_)*COST[A-Z_]* = \d")
    fail_on([f"{path.relative_to(ROOT)}: {found}: move it to src/plan/cost/cost_model.h"
             for module in ("plan", "exec", "contrib") for path in sources(module) if path.name != "cost_model.h"
             for found in pattern.findall(path.read_text(encoding="utf-8"))])


def conditions_inside_try_do_not_spread() -> None:
    """New code writes `if (c) { TRY(f()); }`. Lower the number when older code loses some."""
    pattern = re.compile(r"TRY\(.*\?.*ST_OK")
    n = sum(len(pattern.findall(path.read_text(encoding="utf-8"))) for module in MODULES for path in sources(module))
    assert n <= 2471, f"{n} uses of TRY(c ? f() : ST_OK): write `if` in new code"


def conditional_assignments_do_not_spread() -> None:
    """New code writes `if (c) { x = y; }`. Lower the number when older code loses some."""
    pattern = re.compile(r"^ *([\w.*>\[\]-]+) = [^;?]*\? (?:\1\s+:[^;]*|[^;]*: \1);", re.MULTILINE)
    for planted in "    x = c ? y : x;", "    n->uses[i] = c ? n->uses[i] : y;", "    *out = a &&\n b ? y\n : *out;":
        assert pattern.search(planted), planted
    assert not pattern.search("    x = c ? y : x + 1;")
    n = sum(len(pattern.findall(path.read_text(encoding="utf-8"))) for module in MODULES for path in sources(module))
    assert n <= 1640, f"{n} uses of x = c ? y : x: write `if` in new code"


def foreign_uses_of_extensions(files: dict[str, str]) -> list[str]:
    """`files` has the code without comments, by its path below src."""
    owners: dict[str, str] = {}  # By what only one extension may write.
    homes: dict[str, str] = {}
    folders: dict[str, str] = {}  # By the name in SQL.
    requires: dict[str, list[str]] = {}
    for name, first, blocks in re.findall(r"^EXTENSION\((\w+), *(\d+), *(\d+)", files[EXTENSIONS], re.M):
        places = (f"types/extensions/{name}/", f"contrib/{name}/")
        own = [path for path in files if path.startswith(places)]
        code = "".join(files[path] for path in own)
        oids = re.findall(r"[{,]\s*(OID_\w+)", " ".join(re.findall(r"enum \{[^}]*_OID\([^}]*", code)))
        symbols = [f"EXTENSION_{name}", f"EXTENSION_{name}_BLOCKS", f"{name}_extension", f"{name}_contrib"]
        thousands = [str(1073000 + int(first) + i) for i in range(int(blocks))]
        owners |= dict.fromkeys([*places, *oids, *symbols, *thousands], name)
        homes |= dict.fromkeys(own, name)
        folders[re.findall(rf'{name}_extension = .*?\.name = "(.*?)"', code, re.S)[0]] = name
        requires[name] = re.findall(r"[\w-]+", "".join(re.findall(r'\.requires = "(.*?)"', code)))
    # Each pattern begins with a literal, which makes the search fast.
    uses = [re.compile(pattern) for pattern in (r"types/extensions/\w+/(?=\w)", r"contrib/\w+/(?=\w)", r"OID_\w+",
                                                r"EXTENSION_\w+", r"1073(?!000000)\d{3}(?=\d{3}[uU]?\b)")]
    problems = []
    for path, code in files.items():
        allowed = [homes[path], *(folders.get(name) for name in requires[homes[path]])] if path in homes else []
        words = {word for use in uses for word in use.findall(code)}
        if "_extension" in code or "_contrib" in code:
            words |= set(re.findall(r"\w+", code))
        problems += [f"src/{path} uses {word} of the extension {owners[word]}: declare a property instead"
                     for word in sorted(words & owners.keys()) if owners[word] not in allowed]
    return problems


def extensions_stay_in_their_folders() -> None:
    files = {str(path.relative_to(ROOT / "src")): re.sub(r"/\*\s.*?\*/", "", path.read_text("utf-8"), flags=re.S)
             for path in (ROOT / "src").rglob("*") if path.suffix in (".c", ".h", ".def")}
    of_extensions = {path: code for path, code in files.items() if path.startswith("types/extensions/")}
    for planted in "OID_CUBE", "EXTENSION_cube", "cube_extension", "1073014100", '"types/extensions/cube/cube.h"':
        places = ["bind/x.c", "contrib/cube/x.c", "contrib/earthdistance/x.c", "types/extensions/ltree/x.c"]
        found = foreign_uses_of_extensions(of_extensions | dict.fromkeys(places, planted))
        assert [place for place in places if place in "".join(found)] == [places[0], places[-1]], (planted, found)
    fail_on(foreign_uses_of_extensions(files))


def invariants_name_their_checks() -> None:
    """In cluster and distributed, each numbered invariant names the function that asserts it, or its test."""
    invariant = re.compile(r"^(?:- \*\*| \* +)([A-Z]+\d+)(?:\*\*|  )(.*\n(?:(?: \*  )?  .*\n)*)", re.MULTILINE)
    tests = [*ROOT.glob("tests/*/test_*.py"), *ROOT.glob("tests/unit/cluster/*.c"), ROOT / "tests/long.mk"]
    known = "".join(path.read_text(encoding="utf-8") for path in tests)
    files = [*sources("cluster"), *sources("distributed")]
    code = "".join(path.read_text(encoding="utf-8") for path in [*files, ROOT / "src/session/feed/capture.c"])
    asserted = {(name, number)
                for name, body in re.findall(r"^\w[^\n(]* \*?(\w+)\([^;{]*\n\{(.*?)^\}", code, re.M | re.S)
                for number in re.findall(r"ASSERT\w*\([^;]*; +/\* (\w+)", body)}
    problems = []
    for path in [*files, *ROOT.glob("src/cluster/**/README.md"), *ROOT.glob("src/distributed/**/README.md")]:
        for number, text in invariant.findall(path.read_text(encoding="utf-8")):
            checks = re.findall(r"(Asserted|Tested)[\s*]+(?:in|by)[\s*]+`(\w+)`", text)
            if not checks or not all(name in known if how == "Tested" else (name, number) in asserted
                                     for how, name in checks):
                problems.append(f"{path.relative_to(ROOT)}: {number} names no assert or test that exists")
    fail_on(problems)


def hot_files_exist() -> None:
    sys.path.append(str(ROOT / "tools/package"))
    fail_on([f"tools/package/optimize.py names src/{name}.c, which is missing"
             for name in importlib.import_module("optimize").HOT_NAMES if not (ROOT / f"src/{name}.c").is_file()])


tap.run(
    hot_files_exist,
    invariants_name_their_checks,
    functions_declare_their_properties,
    extensions_stay_in_their_folders,
    costs_stand_in_the_cost_model,
    conditions_inside_try_do_not_spread,
    conditional_assignments_do_not_spread,
    formats_stand_in_one_table,
    folders_are_modules,
    modules_include_only_below,
    every_source_is_built,
    every_unit_test_folder_is_built,
)
