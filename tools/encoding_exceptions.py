#!/usr/bin/python3
"""Lists the characters that PostgreSQL 15 and ICU convert differently.

    tools/oracle.sh tools/encoding_exceptions.py > src/types/gen/encoding_exceptions.def

Every byte sequence and every code point is converted by both. The ICU side follows the rules of
src/types/text/encoding.c, so that ICU and the printed rows together give PostgreSQL's result. A character's code is its
bytes read as a big-endian number; 0 stands for "no equivalent".
"""
import ctypes
import ctypes.util
import itertools
import pathlib
import re
import subprocess
from collections.abc import Iterable, Iterator

Mapping = dict[int, int]

TABLE = pathlib.Path(__file__).resolve().parent.parent / "src/base/text/encoding_name.c"
ATTEMPT = """
create function pg_temp.attempt(bytes bytea, source name, target name) returns bytea language plpgsql as
'begin return convert(bytes, source, target); exception when data_exception then return null; end';
create temporary table probe(hex text);
copy probe from stdin;
{rows}
\\.
select hex, encode(pg_temp.attempt(decode(hex, 'hex'), '{source}', '{target}'), 'hex') from probe;
"""


def bytes_of(code: int) -> bytes:
    return code.to_bytes((code.bit_length() + 7) // 8, "big")


def ask_postgres(inputs: Iterable[bytes], source: str, target: str) -> Iterator[tuple[bytes, bytes]]:
    script = ATTEMPT.format(rows="\n".join(b.hex() for b in inputs), source=source, target=target)
    output = subprocess.run(["psql", "-qAtX", "-v", "ON_ERROR_STOP=1"], input=script, text=True, check=True,
                            stdout=subprocess.PIPE).stdout
    for line in output.splitlines():
        given, result = line.split("|")
        if result:
            yield bytes.fromhex(given), bytes.fromhex(result)


class Icu:
    """One ICU converter that reports an unknown character instead of substituting it."""

    def __init__(self, encoding: str, icu_name: str) -> None:
        path = ctypes.util.find_library("icuuc") or "libicuuc.so"
        library, version = ctypes.CDLL(path), path.rsplit(".", 1)[1]
        self.function = lambda name: getattr(library, f"{name}_{version}")
        self.encoding = encoding
        self.function("ucnv_open").restype = ctypes.c_void_p
        status = ctypes.byref(ctypes.c_int())
        self.handle = ctypes.c_void_p(self.function("ucnv_open")(icu_name.encode(), status))
        for setter, stop in (("ucnv_setToUCallBack", "UCNV_TO_U_CALLBACK_STOP"),
                             ("ucnv_setFromUCallBack", "UCNV_FROM_U_CALLBACK_STOP")):
            self.function(setter)(self.handle, self.function(stop), None, None, None, status)

    def convert(self, function: str, data: bytes, units: int, unit_bytes: int) -> bytes:
        out, status = ctypes.create_string_buffer(16), ctypes.c_int()
        n = self.function(function)(self.handle, out, 8, data, units, ctypes.byref(status))
        return out.raw[:n * unit_bytes] if status.value <= 0 else b""

    def decode(self, code: int) -> int:
        if self.encoding == "EUC_TW" and code >> 16 == 0x8ea1:
            code &= 0xffff
        data = bytes_of(code)
        text = self.convert("ucnv_toUChars", data, len(data), 2).decode("utf-16-le")
        return ord(text) if len(text) == 1 else 0

    def encode(self, point: int) -> int:
        data = chr(point).encode("utf-16-le")
        return int.from_bytes(self.convert("ucnv_fromUChars", data, len(data) // 2, 1), "big")


def codes_of(encoding: str, multibyte: bool) -> list[int]:
    """Every well-formed character beyond ASCII, but GB18030's supplementary planes, which both sides compute."""
    high, euc, digits = range(0x80, 0x100), range(0xa1, 0xff), range(0x30, 0x3a)
    forms: list[tuple[Iterable[int], ...]]
    if not multibyte:
        forms = [(high,)]
    elif encoding.startswith("EUC_"):
        forms = [(euc, euc)]
        forms += [([0x8e], range(0xa1, 0xe0)), ([0x8f], euc, euc)] if encoding == "EUC_JP" else []
        forms += [([0x8e], range(0xa1, 0xa8), euc, euc)] if encoding == "EUC_TW" else []
    elif encoding == "SJIS":
        forms = [(range(0xa1, 0xe0),), ([*range(0x81, 0xa0), *range(0xe0, 0xfd)], range(0x40, 0xfd))]
    else:
        forms = [(high, range(0x40, 0x100))]
        forms += [(range(0x81, 0x85), digits, range(0x81, 0xff), digits)] if encoding == "GB18030" else []
    return sorted(int.from_bytes(bytes(b), "big") for form in forms for b in itertools.product(*form))


def print_rows(macro: str, encoding: str, keys: list[int], wanted: Mapping, icu: Mapping) -> None:
    """Prints the keys that differ. Consecutive mappings share a row, and so do refusals with no mapping between."""
    rows: list[list[int]] = []
    extensible = False
    for key in keys:
        value = wanted.get(key, 0)
        if value == icu.get(key, 0):
            extensible = extensible and value == 0
            continue
        first, last, to = rows[-1] if rows else (0, 0, 0)
        if extensible and (to == 0 if value == 0 else to != 0 and key == last + 1 and value - to == key - first):
            rows[-1][1] = key
        else:
            rows.append([key, key, value])
        extensible = True
    for first, last, to in rows:
        print(f"{macro}({encoding}, {first:#x}, {last:#x}, {to:#x})")


def compare(encoding: str, multibyte: bool, icu: Icu) -> None:
    codes = codes_of(encoding, multibyte)
    decoded = {int.from_bytes(given, "big"): ord(result.decode())
               for given, result in ask_postgres(map(bytes_of, codes), encoding, "UTF8")}
    print_rows("DECODE", encoding, codes, decoded, {code: icu.decode(code) for code in codes})

    points = {*range(0x80, 0xd800), *range(0xe000, 0x10000)} if multibyte else set(decoded.values())
    points |= set(range(0x20000, 0x30000)) if encoding == "EUC_TW" else set()
    encoded = {ord(given.decode()): int.from_bytes(result, "big")
               for given, result in ask_postgres((chr(p).encode() for p in points), "UTF8", encoding)}
    if encoding == "EUC_TW":  # PostgreSQL writes plane 14, which it cannot read back; the converter refuses it.
        points -= {p for p, code in encoded.items() if code >> 16 == 0x8eae}
    # The converter trusts ICU's code only if that code decodes to the same character again.
    by_icu = {p: code for p in points if (code := icu.encode(p)) != 0 and decoded.get(code) == p}
    print_rows("ENCODE", encoding, sorted(points), encoded, by_icu)


def main() -> None:
    print("/* Generated by tools/encoding_exceptions.py. A row is (encoding, first, last, what the first becomes). */")
    for encoding, bytes_max, icu_name in re.findall(r'= \{"(\w+)", (\d), "([^"]+)"', TABLE.read_text()):
        compare(encoding, bytes_max != "1", Icu(encoding, icu_name))


if __name__ == "__main__":
    main()
