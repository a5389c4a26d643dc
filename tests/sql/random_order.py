#!/usr/bin/python3
"""Sorts, comparisons and indexes under libc locales must have the order of the system's strcoll.

    tests/sql/random_order.py PROGRAM [--seed N] [--families N] [LOCALE ...]

It compiles each locale, which takes some seconds, unless LOCPATH names a folder that has it.
"""
import argparse
import ctypes
import functools
import locale
import os
import pathlib
import random
import re
import string
import subprocess
import sys
import uuid

from random_json import quoted
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
RANGES = [(1, 0x80), (0xa0, 0x250), (0x300, 0x500), (0x590, 0x1000), (0x1e00, 0x3100)]
POOLS = [string.printable, "ab12 -._/@'", "chszdaly", "äåéèñöøčıłß·\u0301", "иіь\u0306", "中文한글😀🥰あア",
         *("".join(map(chr, range(*codes))) for codes in RANGES)]
rng = random.Random()


def family():
    """Texts of few characters, so that many differ only at a later level."""
    pools = rng.choice([POOLS[:3], POOLS[:4], POOLS])
    letters = [rng.choice(rng.choice(pools)) for _ in range(4)]
    prefix = letters[0] * rng.choice([0] * 20 + [125, 254])
    return [prefix + "".join(rng.choices([*letters, letters[0].upper()], k=rng.randint(0, 6))) for _ in range(30)]


def realistic(count):
    pages = sorted((ROOT / "docs").rglob("*.md"))
    text = "".join(page.read_text(encoding="utf-8") for page in pages)
    words = re.findall(r"\b[A-Za-z]{2,4}\b", text)
    yield from (str(page.relative_to(ROOT)) for page in pages)
    yield from re.findall(r"(?m)^#+ (.*)", text)
    for _ in range(count):
        yield str(uuid.UUID(int=rng.getrandbits(128)))
        yield ".".join(str(rng.randrange(13)) for _ in range(3)) + rng.choice(["", "-rc1", "rc1", "+b2"])
        yield rng.choice(["", ".", "_", "-"]).join(rng.choices(words, k=2)) + "@example.org"


def differences(connection, name, texts):
    def count(sql):
        return int(connection.query(f"select count(*) from {sql}")[0].rows[0][0])
    by_strcoll = functools.cmp_to_key(ctypes.CDLL(None).strcoll)  # Python's own calls wcscoll
    ordered = sorted(sorted(texts), key=lambda text: by_strcoll(text.encode()))
    connection.query(f"""begin; create collation c (locale = '{name}'); create table t (n int, v text collate c);
        insert into t values {', '.join(f'({n}, {quoted(text)})' for n, text in enumerate(ordered))}""")
    misplaced = "(select n, lag(n) over (order by v) as before from t) s where before > n"
    found = [count("t a join t b on b.n = a.n + 1 where not (a.v < b.v and b.v > a.v)"), count(misplaced)]
    connection.query("create unique index on t (v); set local enable_seqscan = off; set local enable_sort = off")
    found.append(count(misplaced))
    connection.query("rollback")
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("locales", nargs="*", default=["en_US"])
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--families", type=int, default=300)
    options = parser.parse_intermixed_args()
    if os.confstr("CS_GNU_LIBC_VERSION") != "glibc 2.36" or not os.path.exists("/usr/share/i18n/locales/en_US"):
        print("1..0 # SKIP it needs glibc 2.36 with its locales")
        return False
    rng.seed(options.seed)
    texts = {text for _ in range(options.families) for text in family()} | set(realistic(options.families))
    failed = False
    print(f"1..{len(options.locales)}")
    with Server(options.program) as server:
        folder = pathlib.Path(os.environ.setdefault("LOCPATH", server.folder))
        for number, language in enumerate(options.locales, 1):
            name = f"{language}.UTF-8"
            if not (folder / name).exists():
                subprocess.run(["localedef", "-i", language, "-f", "UTF-8", folder / name], check=True)
            locale.setlocale(locale.LC_COLLATE, name)
            found = differences(server.connect(), name, texts)
            failed |= any(found)
            print(f"{'not ok' if any(found) else 'ok'} {number} - {name}: {found} of {len(texts)} texts are misplaced")
    return failed


if __name__ == "__main__":
    sys.exit(main())
