"""Reads the LC_COLLATE sections of glibc's locales, as far as ISO 14651 and its tailorings need it."""
import dataclasses
import pathlib
import re
from typing import NamedTuple

COMMON = "iso14651_t1"
NAME = re.compile(r"<([^>]+)>")
CHARACTER = re.compile(r"U[0-9A-Fa-f]{4}([0-9A-Fa-f]{4})?")
Place = tuple[int, ...]  # A tailoring puts a name after another by extending that one's place.


class Element(NamedTuple):
    """A character, or a sequence of them that sorts as one."""
    levels: tuple[tuple[str, ...], ...]  # the names whose places are its weights
    is_backward: bool  # at the second level


@dataclasses.dataclass
class Order:
    places: dict[str, Place] = dataclasses.field(default_factory=dict)
    elements: dict[str, Element] = dataclasses.field(default_factory=dict)
    sequences: dict[str, str] = dataclasses.field(default_factory=dict)  # the characters of each

    def copy(self) -> "Order":
        return Order(dict(self.places), dict(self.elements), dict(self.sequences))

    def characters(self, name: str) -> str:
        """Empty for a symbol, which is only a weight."""
        return self.sequences.get(name, "") if name.startswith("<") and len(name) > 1 else name


def section(file: pathlib.Path) -> list[str]:
    text = file.read_text(encoding="utf-8").partition("\nLC_COLLATE")[2].partition("\nEND LC_COLLATE")[0]
    return [bare for line in text.split("\n") if (bare := line.partition("%")[0].strip())]


def names(text: str) -> tuple[str, ...]:
    """A character is its own name; other names keep their brackets."""
    return tuple(chr(int(name[1:], 16)) if CHARACTER.fullmatch(name) else f"<{name}>" for name in NAME.findall(text))


class Locales:
    def __init__(self, folder: pathlib.Path) -> None:
        self.sections = {file.name: section(file) for file in sorted(folder.iterdir())}
        self.orders: dict[tuple[str, bool], Order] = {}

    def origin(self, locale: str) -> str:
        """The locale whose order this one copies unchanged, or itself."""
        lines = self.sections.get(locale, [])
        return self.origin(lines[0].split('"')[1]) if len(lines) == 1 and lines[0].startswith("copy") else locale

    def order(self, locale: str, is_defined: bool = False) -> Order:
        """`is_defined` is about DIACRIT_BACKWARD, the only condition in these files."""
        if (locale, is_defined) not in self.orders:
            self.orders[locale, is_defined] = self.read(locale, is_defined)
        return self.orders[locale, is_defined]

    def read(self, locale: str, is_defined: bool) -> Order:
        order, last = Order(), ""
        after: Place = ()
        is_backward = is_skipped = False
        for number, line in enumerate(self.sections[locale]):
            word, rest = (line.split(None, 1) + [""])[:2]
            if word in ("ifdef", "else", "endif"):
                is_skipped = word == ("else" if is_defined else "ifdef")
            elif is_skipped or word in ("script", "collating-symbol", "order_end", "reorder-end"):
                continue
            elif word == "define":
                is_defined = True
            elif word == "copy":
                order = self.order(rest.strip('"'), is_defined).copy()
            elif word == "collating-element":
                spelling = rest.split('"')[1]
                order.sequences[names(rest)[0]] = "".join(names(spelling)) or spelling
            elif word == "order_start":
                is_backward = "backward" in rest
            elif word == "reorder-after":
                after = (*order.places[names(rest)[0]], -number)
            elif word == "..":  # the ideographs, each its own first weight
                for name in map(chr, range(ord(last) + 1, ord(names(self.sections[locale][number + 1])[0]))):
                    order.places[name] = (len(order.places),)
                    order.elements[name] = Element(((name,), (), (), ()), is_backward)
            else:
                last, = names(word)
                order.places[last] = (*after, number) if after else (len(order.places),)
                if order.characters(last):
                    levels = tuple(map(names, rest.split(";"))) if rest else ((last,),) * 4
                    order.elements[last] = Element(levels, is_backward)
        return order
