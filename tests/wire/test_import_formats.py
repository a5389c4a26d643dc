#!/usr/bin/python3
"""Imports of workbooks as openpyxl and XlsxWriter write them, of JSON arrays, and of ZIP and zstd files.

    tests/wire/test_import_formats.py PROGRAM
"""
import contextlib
import datetime
import io
import json
import os
import pathlib
import subprocess
import sys
import zipfile

import openpyxl
import xlsxwriter

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tests/unit/build")]
import tap  # noqa: E402
from server import Server  # noqa: E402

PROGRAM = os.path.abspath(sys.argv[1])
PARTS = [["part", "stock"], ["bolt", 4]]
SHEET = "xl/worksheets/sheet1.xml"


def rows(sql):
    with contextlib.closing(server.connect()) as c:
        return [[None if v is None else v.decode() for v in row] for row in c.query(sql)[-1].rows]


def run(data, options):
    rows("DROP TABLE IF EXISTS t")
    pathlib.Path(server.folder, "t.data").write_bytes(data)
    return subprocess.run([PROGRAM, "import", "t.data", "-h", server.host, "-p", str(server.port), *options],
                          cwd=server.folder, timeout=120, capture_output=True, text=True)


def loaded(data, *options):
    done = run(data, options)
    assert done.returncode == 0, done.stderr
    return rows("TABLE t")


def refused(data, cause, *options):
    done = run(data, options)
    assert done.returncode == 1 and cause in done.stderr and "t.data" in done.stderr, done
    assert rows("SELECT to_regclass('t')") == [[None]]


def workbook(hidden=(), **sheets):
    book, data = openpyxl.Workbook(), io.BytesIO()
    book.remove(book.active)
    for name, lines in sheets.items():
        sheet = book.create_sheet(name)
        sheet.sheet_state = "hidden" if name in hidden else "visible"
        for line in lines:
            sheet.append(line)
    book.save(data)
    return data.getvalue()


def zipped(members, method=zipfile.ZIP_DEFLATED):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", method) as archive:
        for name, content in members.items():
            archive.writestr(name, content)
    return data.getvalue()


def with_sheet_changed(data, old, new):
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        parts = {name: archive.read(name) for name in archive.namelist()}
    assert old in parts[SHEET], parts[SHEET]
    return zipped({**parts, SHEET: parts[SHEET].replace(old, new)})


def zstd(data):
    return subprocess.run(["zstd"], input=data, capture_output=True, check=True).stdout


def cells_keep_their_values_below_titles():
    text = ' "a",\\n <&>\r\n_x000D_ é '
    cells = [(text, "General", text, "text"), ("12", "@", "12", "text"), (1067, "00000", "01067", "text"),
             (1.234, '[Red]0.0 "days"', "1.234", "numeric"), (7, "0 USD", "7", "bigint"),
             (12345678, "[$-409]000\\-00\\-0000", "012345678", "text"), (7, '00" kg"', "7", "bigint"),
             (501, "[<=99999]00000;00000-0000", "00501", "text"),
             (5010001, "[<=99999]0;00000-0000", "005010001", "text"),
             (datetime.date(2021, 3, 4), '[<1]"-";d/m/yy', "2021-03-04", "date"),
             (1e-7, "0.00E+00", "0.0000001", "numeric"), (True, "General", "t", "boolean"),
             (datetime.date(2024, 2, 1), 14, "2024-02-01", "date"),
             (datetime.date(9999, 12, 31), "[$-407]mmmm", "9999-12-31", "date"),
             (datetime.datetime(1999, 12, 31, 23, 59, 59, 5000), "dd.mm.yyyy", "1999-12-31 23:59:59.005", "timestamp"),
             (datetime.time(9, 30), "h:mm:ss.00 AM/PM", "09:30:00", "time"), (1.0625, "[h]:mm", "25:30:00", "text")]
    for options in {}, {"date_1904": True, "constant_memory": True}:  # The second writes strings into the cells.
        data = io.BytesIO()
        with xlsxwriter.Workbook(data, options) as book:
            sheet = book.add_worksheet()
            sheet.merge_range("B2:D2", "Open\norders", book.add_format())
            sheet.write_row("B4", [f"Column {chr(65 + i)}" for i in range(len(cells) + 2)])
            for i, (value, code, _, _) in enumerate(cells, 1):
                sheet.write(4, i, value, book.add_format({"num_format": code}))
            sheet.write_formula(4, len(cells) + 1, "=1+2", None, 3)
            sheet.write_rich_string(4, len(cells) + 2, "two ", book.add_format({"bold": True}), "runs")
            sheet.write_blank("ZZ9000", None, book.add_format({"bold": True}))
        assert loaded(data.getvalue()) == [[cell[2] for cell in cells] + ["3", "two runs"]], rows("TABLE t")
        assert rows("SELECT typname FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attnum > 0 "
                    "AND attrelid = 't'::regclass ORDER BY attnum")[:-2] == [
            rows(f"SELECT typname FROM pg_type WHERE oid = '{cell[3]}'::regtype")[0] for cell in cells]


def escapes_are_units_of_utf16():
    data = io.BytesIO()
    with xlsxwriter.Workbook(data, {"constant_memory": True}) as book:
        book.add_worksheet().write_column("A1", ["word", "PLACE"])
    escaped = with_sheet_changed(data.getvalue(), b"PLACE", b"_x00e4__x20AC__xD834__xDD1E_ _xD834_ _x0000_ _x12G4_")
    assert loaded(escaped, "--header") == [["ä€\U0001D11E _xD834_ _x0000_ _x12G4_"]]


def a_tag_has_a_bound():
    tag = b"<wide " + b" ".join(b"n%d='>'" % i for i in range(20000)) + b"/>"
    refused(with_sheet_changed(workbook(a=PARTS), b"<sheetData>", tag + b"<sheetData>"), "10000 attributes")


def days_around_the_false_leap_day():
    days = [datetime.date(1850, 6, 1), datetime.date(1900, 2, 28), datetime.date(1900, 3, 1)]
    assert loaded(workbook(a=[["date"], *([day] for day in days)])) == [[str(day)] for day in days]


def one_sheet_is_chosen_or_asked_for():
    other = [["part", "stock"], ["nut", 7]]
    assert loaded(workbook(hidden="c", a=[], b=PARTS, c=other)) == [["bolt", "4"]]
    two = workbook(**{"R&D": PARTS, "b": other})
    refused(two, '--sheet: "R&D", "b"')
    refused(two, 'no sheet "3"', "--sheet", "3")
    assert loaded(two, "--sheet", "r&d") + loaded(two, "--sheet", "2") == [["bolt", "4"], ["nut", "7"]]
    refused(b"a,b\n1,2\n", "needs a workbook", "--sheet", "1")


def messages_name_the_row_of_the_sheet():
    refused(workbook(a=[*PARTS, ["a\nb", 1], [], ["nut", "many"]]), "line 5, column stock", "--type", "stock=int",
            "--header")
    refused(workbook(a=[*PARTS, ["nut", "=B2"]]), "line 3, column 2 has a formula")


def a_damaged_or_encrypted_workbook_loads_nothing():
    data = workbook(a=PARTS)
    refused(data[:-30], "truncated")
    refused(b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1" + bytes(600), "encrypted workbook")
    for old, new, cause in [(b"</worksheet>", b"", "malformed XML"), (b'r="B2"', b'r="ZZZZZZZZ2"', "out of order"),
                            (b"<worksheet", b'<!DOCTYPE w [<!ENTITY e "x">]><worksheet', "document type"),
                            (b't="n"', b't="s"', "string is missing"), (b">4<", b">4,5<", "invalid number")]:
        refused(with_sheet_changed(data, old, new), cause)


def packed_files_of_many_blocks():
    objects = [{"id": i, "note": "}é" * (i % 9 + 1)} for i in range(6000)]
    expected = [[str(o["id"]), o["note"]] for o in objects]
    text = json.dumps(objects, indent=1, ensure_ascii=False).encode("utf-16")
    assert loaded(json.dumps(objects).encode()) == expected
    assert loaded(zstd(text[:1001]) + zstd(text[1001:])) == expected
    assert loaded(zipped({"d/": "", "d/a.json": text, "__MACOSX/d/._a.json": "x"})) == expected
    assert loaded(workbook(a=[["id", "note"], *(list(o.values()) for o in objects[:999])])) == expected[:999]
    refused(zstd(text)[:-2], "zstd file is truncated")
    refused(zstd(text)[:-4] + b"1234", "zstd file is damaged")


def one_member_is_chosen_and_verified():
    two = zipped({"a.csv": "id,n\n1,2\n", "b.csv": "id,n\n3,4\n"}, zipfile.ZIP_STORED)
    refused(two, '--member: "a.csv", "b.csv"')
    assert loaded(two, "--member", "b.csv") == [["3", "4"]]
    refused(two.replace(b"3,4", b"3,5"), "damaged: CRC", "--member", "b.csv")
    refused(zipped({}), "no file")


def what_unpacks_beyond_the_limit_is_refused():
    text = b"id,note\n" + (b"1," + b"x" * 1000 + b"\n") * 2000
    refused(zstd(text), "limit of 1 MB", "--unpack-limit", "1")
    for stated, cause in (10**9, "limit of 256 MB"), (10, "damaged"):
        refused(zipped({"a": text}).replace(len(text).to_bytes(4, "little"), stated.to_bytes(4, "little")), cause)


with Server(PROGRAM) as server:
    tap.run(
        cells_keep_their_values_below_titles,
        escapes_are_units_of_utf16,
        a_tag_has_a_bound,
        days_around_the_false_leap_day,
        one_sheet_is_chosen_or_asked_for,
        messages_name_the_row_of_the_sheet,
        a_damaged_or_encrypted_workbook_loads_nothing,
        packed_files_of_many_blocks,
        one_member_is_chosen_and_verified,
        what_unpacks_beyond_the_limit_is_refused,
    )
