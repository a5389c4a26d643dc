#!/usr/bin/python3
"""Writes the tables of src/types/text/glibc_classes.h.

    tools/glibc_order/write_classes.py FOLDER FILE     reads the locales that write_tables.py has unpacked in FOLDER

glibc's locales copy their LC_CTYPE from a common file, which is not among the pinned ones. tr_TR has all of that file
in itself, and differs from it only in the cases of "i" and "I".
"""
import hashlib
import pathlib
import re
import sys
from collections.abc import Iterator

# Indexes and constraints hold the results of regular expressions. So the output never changes.
FROZEN = "c7f929c814623241167d0348ea8b12bd21d19e954fd83c0ed2678fe17c5d6780"
CLASSES = "digit", "alpha", "upper", "lower", "graph", "print", "punct", "space"  # in the order of their bits
PAGE, CHARACTERS = 256, 0x110000
Properties = tuple[int, int, int]  # as GlibcCharacter


def definitions(file: pathlib.Path) -> dict[str, str]:
    """Returns the text after each keyword of LC_CTYPE."""
    section = file.read_text(encoding="utf-8").partition("\nLC_CTYPE")[2].partition("\nEND LC_CTYPE")[0]
    lines = re.sub(r"(?m)^%.*\n", "", section).replace("/\n", "").split("\n")
    return {keyword: rest for keyword, _, rest in (line.partition(" ") for line in lines)}


def offsets(mapping: str) -> dict[int, int]:
    return {int(a, 16): int(b, 16) - int(a, 16) for a, b in re.findall(r"\(<U(\w+)>,<U(\w+)>\)", mapping)}


def characters(defined: dict[str, str]) -> list[Properties]:
    classes = bytearray(CHARACTERS)
    for bit, name in enumerate(CLASSES):
        with_bit = bytes(byte | 1 << bit for byte in range(256))
        for first, last in re.findall(r"<U(\w+)>(?:\.\.<U(\w+)>)?", defined[name]):
            members = slice(int(first, 16), int(last or first, 16) + 1)
            classes[members] = classes[members].translate(with_bit)
    to_upper = offsets(defined["toupper"]) | {ord("i"): ord("I") - ord("i")}
    to_lower = offsets(defined["tolower"]) | {ord("I"): ord("i") - ord("I")}
    return [(bits, to_upper.get(code, 0), to_lower.get(code, 0)) for code, bits in enumerate(classes)]


def source(properties: list[Properties]) -> Iterator[str]:
    distinct: dict[Properties, int] = {(0, 0, 0): 0}
    numbers = bytes(distinct.setdefault(one, len(distinct)) for one in properties)
    pages: dict[bytes, int] = {}
    page_of = bytes(pages.setdefault(numbers[at:at + PAGE], len(pages)) for at in range(0, CHARACTERS, PAGE))
    yield '/* Written by tools/glibc_order/write_classes.py. */\n#include "types/text/glibc_classes.h"'
    yield "const GlibcCharacter glibc_characters[] = {"
    yield from (f"{{{classes}, {upper}, {lower}}}," for classes, upper, lower in distinct)
    yield "};\nconst uint8_t glibc_character_pages[][GLIBC_CLASS_PAGE] = {"
    yield from (f"{{{','.join(map(str, page))}}}," for page in pages)
    yield f"}};\nconst uint8_t glibc_character_page_of[GLIBC_CLASS_PAGES] = {{{','.join(map(str, page_of))}}};\n"


def main(folder: pathlib.Path, file: pathlib.Path) -> None:
    text = "\n".join(source(characters(definitions(folder / "localedata/locales/tr_TR")))).encode()
    if (checksum := hashlib.sha256(text).hexdigest()) != FROZEN:
        sys.exit(f"The tables have changed to {checksum}, so searches would miss stored rows")
    file.write_bytes(text)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]))
