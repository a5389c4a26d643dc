#!/usr/bin/env python3
"""Writes the lists of docs/reference/SETTINGS.md from src/settings/settings.def; with --check, only says whether they are as they should be.

    tools/settings_doc.py [--check]
"""
import json
import pathlib
import re
import sys

import gen_settings
import setting_classes

ROOT = pathlib.Path(__file__).resolve().parents[1]
DOC = ROOT / "docs/reference/SETTINGS.md"
SETTING = re.compile(r'SETTING\(([\w.]+), SETTING_(\w+), SETTING_(\w+), ("[^"]*"), (".*?(?<!\\)"), (".*?(?<!\\)"), (NULL|".*?(?<!\\)"), '
                     r'([^,]*), ([^,]*), (NULL|"[^"]*"), (true|false), (true|false), (?:true|false), \w+\)')
AUTO = {"buffer_pool_size", "memory_limit", "work_mem"}
WHEN = {"POSTMASTER": "restart", "SIGHUP": "reload", "SU_BACKEND": "connection, superuser", "SUSET": "SET, superuser", "USER": "SET",
        "INTERNAL": "never"}


def read():
    found = []
    for line in (ROOT / "src/settings/settings.def").read_text(encoding="ascii").splitlines():
        line = re.sub(r"^DOTTED_SETTING\((\w+), ", r"SETTING(\1.", line)
        if line.startswith("SETTING("):
            name, kind, context, unit, category, text, boot, low, high, words, _, inert = SETTING.fullmatch(line).groups()
            found.append({"name": name, "type": kind, "context": context, "unit": json.loads(unit), "category": json.loads(category),
                          "text": json.loads(text), "boot": "" if boot == "NULL" else json.loads(boot), "low": float(low),
                          "high": float(high), "words": "" if words == "NULL" else json.loads(words), "inert": inert == "true"})
    return found


def value(s, text):
    """As SHOW shows it: the largest unit that fits."""
    steps = {"kB": [("kB", 1024), ("MB", 1024), ("GB", 1024), ("TB", 1024)], "MB": [("MB", 1024), ("GB", 1024), ("TB", 1024)],
             "ms": [("ms", 1000), ("s", 60), ("min", 60), ("h", 24), ("d", 10**9)], "s": [("s", 60), ("min", 60), ("h", 24), ("d", 10**9)]}
    if s["unit"] not in steps or not re.fullmatch(r"[1-9]\d*", text):
        return text
    n = int(text)
    for unit, factor in steps[s["unit"]]:
        if n % factor or unit == steps[s["unit"]][-1][0]:
            return f"{n} {unit}"
        n //= factor
    raise AssertionError(text)


def bounds(s):
    if s["type"] == "INTEGER":
        return f"{value(s, str(int(s['low'])))} to {value(s, str(int(s['high'])))}"
    return s["words"].replace(",", ", ") if s["type"] == "ENUM" else {"BOOL": "on, off", "STRING": "text"}.get(s["type"], "number")


def table(rows, with_bounds):
    yield f"| parameter | default |{' values |' if with_bounds else ''} changes with | |"
    yield f"|---|---|{'---|' if with_bounds else ''}---|---|"
    for s in rows:
        more = f" {bounds(s)} |" if with_bounds else ""
        default = ("auto; library: " if s["name"] in AUTO else "") + value(s, s["boot"])
        yield f"| `{s['name']}` | {default} |{more} {WHEN[s['context']]} | {s['text']} |"


def lists():
    own = {row[0] for row in gen_settings.OWN}
    every = read()
    yield "own", "\n".join(table([s for s in every if s["name"] in own], True))
    yield "live", "\n".join(table([s for s in every if s["name"] not in own and not s["inert"]], False))
    yield "limited", "\n".join(["| parameter | accepted | because |", "|---|---|---|"] + [
        f"| `{name}` | {', '.join(f'`{value}`' for value in accepted) or 'empty'} | {reason} |"
        for name, (accepted, reason) in setting_classes.limited().items()])
    yield "inert", "\n\n".join(f"**{group}.** {reason}\n{', '.join(f'`{name}`' for name in names.split())}."
                               for group, (reason, names) in setting_classes.HARMLESS.items())


def main():
    before = text = DOC.read_text(encoding="utf-8")
    for name, content in lists():
        begin, end = f"<!-- {name}: written by tools/settings_doc.py -->\n", f"\n<!-- end of {name} -->"
        head, rest = text.split(begin)
        text = head + begin + content + end + rest.split(end)[1]
    if "--check" in sys.argv:
        print("1..1\n" + ("ok 1" if text == before else "not ok 1 - docs/reference/SETTINGS.md is old: run tools/settings_doc.py"))
    else:
        DOC.write_text(text, encoding="utf-8")
    return text != before and "--check" in sys.argv


if __name__ == "__main__":
    sys.exit(main())
