#!/usr/bin/python3
"""Writes PostgreSQL 15's stop words and its rules for unaccent into src/types/gen, as sorted C arrays.

    tools/oracle.sh tools/gen_search_data.py

Stored tsvectors and indexes depend on both, so they are part of the data format and must not follow a later PostgreSQL.
"""
import pathlib
import subprocess

OUTPUT = pathlib.Path(__file__).resolve().parents[1] / "src/types/gen"
HEAD = "/* Written by tools/gen_search_data.py from PostgreSQL 15. Do not edit: stored data depends on it. */\n"
LINE_LENGTH = 120


def filled(items: list[str]) -> str:
    lines = [""]
    for item in items:
        if len(lines[-1]) + len(item) + 2 > LINE_LENGTH:
            lines.append("")
        lines[-1] += f" {item},"
    return "".join(f"{line.lstrip()}\n" for line in lines)


def stop_words(path: pathlib.Path) -> str:
    words = [f'{{"{word.decode()}", {len(word)}}}' for word in sorted(set(path.read_bytes().lower().split()))]
    return f"\nstatic const Str stop_words_{path.stem}[] = {{\n{filled(words)}}};\n"


def unaccent_rule(line: str) -> str:
    character, _, replacement = line.partition("\t")
    escaped = replacement.strip().replace("\\", "\\\\").replace('"', '\\"').replace("?", "\\?")
    return f'{{0x{ord(character):04x}, "{escaped}"}}'


def main() -> None:
    query = "select setting from pg_config where name = 'SHAREDIR'"
    folder = pathlib.Path(subprocess.check_output(["psql", "-XAtc", query], text=True).strip(), "tsearch_data")
    OUTPUT.mkdir(parents=True, exist_ok=True)
    lists = "".join(map(stop_words, sorted(folder.glob("*.stop"))))
    (OUTPUT / "stop_words.def").write_text(HEAD + lists, encoding="utf-8")
    lines = sorted(filter(None, (folder / "unaccent.rules").read_text(encoding="utf-8").split("\n")))
    (OUTPUT / "unaccent_rules.def").write_text(HEAD + filled(list(map(unaccent_rule, lines))), encoding="utf-8")


if __name__ == "__main__":
    main()
