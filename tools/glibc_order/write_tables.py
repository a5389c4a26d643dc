#!/usr/bin/python3
"""Writes the tables of src/types/text/glibc_tables.h.

    tools/glibc_order/write_tables.py FOLDER     unpacks glibc's locales there, and adds glibc_tables.c

All orders share the codes of their weights, so a tailoring shares most of its pages with the common order.
"""
import collections
import gc
import hashlib
import itertools
import os
import pathlib
import re
import sys
from collections.abc import Iterable, Iterator

from collate_source import COMMON, Element, Locales, Order, Place

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import sources  # noqa: E402

# Index keys hold these codes, and the list of locales decides the order of stored rows. So the output never changes.
FROZEN = "caed1519300af98d87b8535c69867fce16b64317f64721b111970ff7d354a163"
TAILORINGS = """bg_BG cs_CZ da_DK en_CA es_ES et_EE fi_FI fr_CA hr_HR hu_HU is_IS lt_LT lv_LV nb_NO pl_PL ro_RO sv_SE
                tr_TR uk_UA vi_VN""".split()

CODE_BYTES = range(2, 254)
CONTINUED = b"\xff"  # before each further weight of one element at the last level
SHORT_LEADS = (24, 4, 1, 2)  # by level: how many first bytes a gap between frequent weights may use for two-byte codes
PAGE = 256
IS_BACKWARD, MAY_GO_ON, MAY_FOLLOW, FLAG_BITS = 1, 2, 4, 3

Weights = tuple[tuple[Place, ...], ...]
Weighted = dict[str, tuple[Weights, bool]]  # by the characters of an element


def weighted(order: Order, elements: Iterable[tuple[str, Element]]) -> Weighted:
    place = order.places.__getitem__
    return {order.characters(name): (tuple(tuple(map(place, level)) for level in element.levels), element.is_backward)
            for name, element in elements}


def changes(order: Order, common: Order, users: dict[str, list[str]]) -> Weighted:
    moved = (name for name, place in common.places.items() if order.places[name] != place)
    changed = {user for name in moved for user in users.get(name, ())}
    return weighted(order, ((name, element) for name, element in order.elements.items()
                            if name in changed or element != common.elements.get(name)))


def codes_of_gap(leads: Iterator[int], count: int, short_leads: int) -> Iterator[bytes]:
    for used in itertools.count():
        lead = next(leads)
        is_short = used < short_leads or count - used * len(CODE_BYTES) <= len(CODE_BYTES)
        yield from (bytes((lead, *rest)) for rest in itertools.product(CODE_BYTES, repeat=1 if is_short else 2))


def codes_of_level(level: int, orders: list[Weighted]) -> dict[Place, bytes]:
    """They sort as the weights do, and none begins another. The weights of printable ASCII have one byte."""
    places = sorted({place for order in orders for weights, _ in order.values() for place in weights[level]})
    frequent = {place for order in (orders if level in (1, 2) else orders[:1]) for code in range(32, 127)
                if chr(code) in order for place in order[chr(code)][0][level]}
    leads = iter(CODE_BYTES)
    codes: dict[Place, bytes] = {}
    for is_frequent, group in itertools.groupby(places, frequent.__contains__):
        run = list(group)
        single = (bytes([lead]) for lead in leads)
        codes.update(zip(run, single if is_frequent else codes_of_gap(leads, len(run), SHORT_LEADS[level])))
    return codes


class Tables:
    def __init__(self, orders: list[Weighted]) -> None:
        self.codes = [codes_of_level(level, orders) for level in range(4)]
        self.weights = bytearray(1)  # No element begins at 0.
        self.offsets: dict[Weights, int] = {}
        self.pages: dict[tuple[int, ...], int] = {}

    def element(self, weights: Weights, is_backward: bool) -> int:
        if weights not in self.offsets:
            self.offsets[weights] = len(self.weights)
            for level, places in enumerate(weights):
                code = (CONTINUED if level == 3 else b"").join(self.codes[level][place] for place in places)
                self.weights += bytes([len(code)]) + code
        return self.offsets[weights] << FLAG_BITS | is_backward * IS_BACKWARD

    def elements(self, order: Weighted) -> dict[str, int]:
        return {text: self.element(*element) for text, element in order.items()}

    def order(self, name: str, elements: dict[str, int]) -> Iterator[str]:
        pages: dict[int, list[int]] = collections.defaultdict(lambda: [0] * PAGE)
        sequences = sorted(text for text in elements if len(text) > 1)
        marks = [(c, flag) for text in sequences for flag, part in ((MAY_GO_ON, text[:-1]), (MAY_FOLLOW, text[1:]))
                 for c in part]
        for text, bits in itertools.chain(elements.items(), marks):
            if len(text) == 1:
                pages[ord(text) // PAGE][ord(text) % PAGE] |= bits
        numbers = {at: self.pages.setdefault(tuple(page), len(self.pages) + 1) for at, page in sorted(pages.items())}
        yield f"static const GlibcSequence {name}_sequences[] = {{"
        yield from (f"{{{c_string(text.encode())}, {elements[text]}}}," for text in sequences)
        yield f"}};\nstatic const GlibcOrder {name} = {{{name}_sequences, {len(sequences)}, {int(name == COMMON)},"
        common = (self.codes[level][place].hex() for level, place in self.usual(elements["a"]))
        yield f"{{0x{', 0x'.join(common)}}}, {{{', '.join(f'[{at}] = {page}' for at, page in numbers.items())}}}}};"

    def usual(self, element: int) -> list[tuple[int, Place]]:
        """The second and third weight of an element."""
        weights = next(weights for weights, offset in self.offsets.items() if offset == element >> FLAG_BITS)
        return [(level, weights[level][0]) for level in (1, 2)]


def c_string(data: bytes) -> str:
    return '"\\x' + data.hex(" ").replace(" ", "\\x") + '"'


def source(locales: Locales) -> Iterator[str]:
    common = locales.order(COMMON)
    users = collections.defaultdict(list)
    for user, element in common.elements.items():
        for name in itertools.chain(*element.levels):
            users[name].append(user)
    orders = {COMMON: weighted(common, common.elements.items())}
    orders |= {name: changes(locales.order(name), common, users) for name in TAILORINGS}
    tables = Tables(list(orders.values()))
    shared = tables.elements(orders[COMMON])
    yield '/* Written by tools/glibc_order/write_tables.py. */\n#include "types/text/glibc_tables.h"'
    for name, order in orders.items():
        yield from tables.order(name, shared | tables.elements(order))
    yield "const uint8_t glibc_weights[] ="
    yield from (c_string(bytes(tables.weights[at:at + 1024])) for at in range(0, len(tables.weights), 1024))
    yield ";\nconst uint32_t glibc_pages[][GLIBC_PAGE] = {{0},"
    yield from (f"{{{','.join(map(str, page))}}}," for page in tables.pages)
    served = [name for name in locales.sections
              if re.fullmatch("[a-z]+_[A-Z]+", name) and locales.origin(name) in orders]
    yield "};\nconst GlibcLocale glibc_locales[] = {"
    yield from (f'{{"{name}", &{locales.origin(name)}}},' for name in served)
    yield f"}};\nconst size_t glibc_locale_count = {len(served)};\n"


def main(folder: pathlib.Path) -> None:
    """Another build may be reading the file: hence the rename."""
    sources.fetch(sources.SOURCES["glibc"], folder)
    file = folder / "glibc_tables.c"
    if file.exists() and hashlib.sha256(file.read_bytes()).hexdigest() == FROZEN:
        return
    gc.disable()  # There are millions of tuples and no cycles.
    text = "\n".join(source(Locales(folder / "localedata/locales"))).encode()
    if (checksum := hashlib.sha256(text).hexdigest()) != FROZEN:
        sys.exit(f"The tables have changed to {checksum}, so searches would miss stored rows")
    fresh = file.with_suffix(f".{os.getpid()}")
    fresh.write_bytes(text)
    fresh.replace(file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]))
