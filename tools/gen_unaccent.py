#!/usr/bin/python3
"""Writes PostgreSQL's rules for unaccent as rows of a C array, sorted by character. The build runs it.

    tools/gen_unaccent.py RULES OUTPUT
"""
import pathlib
import sys


def row(rule: str) -> str:
    character, _, replacement = rule.partition("\t")
    escaped = "".join(f"\\{byte:03o}" for byte in replacement.strip().encode())
    return f'{{{ord(character)}, "{escaped}"}},\n'


def main() -> None:
    source, output = map(pathlib.Path, sys.argv[1:])
    if not source.exists():
        sys.exit(f"{source} is missing: run tools/install-deps.sh")
    rules = sorted(filter(None, source.read_text(encoding="utf-8").split("\n")))
    output.write_text("/* Written by tools/gen_unaccent.py. */\n" + "".join(map(row, rules)), encoding="ascii")


if __name__ == "__main__":
    main()
