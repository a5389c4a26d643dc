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

import tap
from server import Server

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


def stating(lines, *statements):
    """A statement is a method of XlsxWriter's sheet with its arguments. Every formula has the result 0."""
    data = io.BytesIO()
    with xlsxwriter.Workbook(data) as book:
        sheet, bold = book.add_worksheet("it's!1"), book.add_format({"bold": True})
        for method, *arguments in statements:
            getattr(sheet, method)(*(bold if argument == "bold" else argument for argument in arguments))
        for i, line in enumerate(lines):
            sheet.write_row(i, 0, line)
    return data.getvalue()


def zipped(members, method=zipfile.ZIP_DEFLATED):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", method) as archive:
        for name, content in members.items():
            archive.writestr(name, content)
    return data.getvalue()


def parts_of(data):
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def with_sheet_changed(data, old, new):
    parts = parts_of(data)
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


def a_cell_with_two_texts_has_the_one_that_its_type_names():
    for cell in (b'inlineStr"><v>9</v><is><t>4</t></is>', b'inlineStr"><is><t>4</t></is><v>9</v>',
                 b'inlineStr"><v>4</v>', b'n"><v>4</v><is><t>9</t></is>', b'n"><is><t>9</t></is><v>4</v>'):
        assert loaded(with_sheet_changed(workbook(a=PARTS), b'n"><v>4</v>', cell), "--header") == [["bolt", "4"]]


def the_header_is_the_row_that_the_workbook_sets_off():
    words = [["Who", "Whence"], ["Lee", "Oslo"], ["Kim", "Rome"]]
    refused(stating(words), "could be a header")
    signs = [("add_table", "A2:B4"), ("autofilter", "A2:B4"), ("freeze_panes", 2, 0), ("repeat_rows", 0, 1),
             ("set_row", 1, None, "bold")]
    for sign in signs:
        assert loaded(stating([["Guests"], *words], sign)) == words[1:], sign
    assert loaded(stating([["Guests"], *words], ("add_table", "A2:B4", {"header_row": False}))) == words
    assert loaded(stating(words, ("add_table", "A1:B3")), "--no-header") == words
    numbers = [[], [1, 2], [5, 6], [7, 8]]
    refused(stating(numbers, signs[2]), "line 2 could be a header")
    assert loaded(stating(numbers, *signs[2:])) == [["5", "6"], ["7", "8"]]
    for sign in signs[1:]:  # amid the data
        assert len(loaded(stating([*PARTS, ["nut", 7]], sign))) == 2, sign
        refused(stating(words, sign), "line 1 could be a header")
    assert len(loaded(stating([*PARTS, ["nut", 7], ["pin", 1]], ("add_table", "D3:E4")), "--header")) == 3


def stated_totals_are_left_out_and_reported():
    parts, expected = [*PARTS, ["nut", 7]], [["bolt", "4"], ["nut", "7"]]
    for total in [None, "=SUM(B2:B3)"], ["Total stock", "=B2+$B$3"], ["Ergebnis", "=ROUND(SUBTOTAL(9,B2:B3),2)"]:
        assert loaded(stating([*parts, total])) == expected, total
    assert loaded(stating([*parts, ["All", 11]], ("add_table", "A1:B4", {"total_row": True}))) == expected
    groups = stating([*PARTS, ["Subtotal", "=SUM(B2:B2)"], ["nut", 7], [], ["Total", "=SUM(B3,B4)"]])
    assert loaded(groups) == loaded(groups, "--footer", "1") == expected
    assert loaded(groups, "--footer", "2") == expected[:1] and len(loaded(groups, "--footer", "0")) == 4
    assert "2 rows left out, which --footer 0 loads (first: line 3)" in run(groups, ()).stdout
    query = f"""SELECT sum(stock) FROM read_csv('{server.folder}/t.data', '{{"format": "xlsx"}}')"""
    done = subprocess.run([PROGRAM, "shell", "-h", server.host, "-p", str(server.port), "-Atc", query],
                          timeout=120, capture_output=True, text=True)
    assert done.stdout == "11\n" and "2 rows left out" in done.stderr and "t.data" in done.stderr, done
    for formula in "=B3", "=MAX(B2:B3)+1", "=SUM(B2:B3)*2", "=SUM(C2:C3)", "=SUM(B2!B2:B3)", "=B3-B2":
        assert len(loaded(stating([*parts, [None, formula]]))) == 3, formula
    for typed in 1, True:
        assert len(loaded(stating([*parts, [typed, "=B2+B3"], ["pin", 1]]))) == 4, typed


def formulas_that_are_filled_down_compute_data():
    for formula in "=SUBTOTAL(3,B$1:B{})", "=B{}+$B$2", "=AVERAGE(B$2:B{})":
        for label in None, "nut":
            assert len(loaded(stating([*PARTS, *([label, formula.format(i)] for i in (2, 3, 4))]))) == 4, formula
    parts = [*PARTS, ["nut", 7]]
    shared = with_sheet_changed(stating([*parts, [None, "=B2+B3"], [None, "=1"]]), b"<f>1", b'<f t="shared" si="0">')
    assert len(loaded(with_sheet_changed(shared, b"<f>", b'<f t="shared" ref="B4:B5" si="0">'))) == 4
    assert len(loaded(stating([*parts, *[["All", "=SUBTOTAL(9,B2:B3)"]] * 2]))) == 2
    refused(stating([*parts, *parts[1:], ["Total bolts", "=B2+B4"], ["Total nuts", "=B3+B5"]]), "--footer 2")


def a_pivot_table_states_its_header_and_total():
    parts = parts_of(stating([["Sum of stock", "size"], ["part", 8], ["bolt", 4], ["All", 4]]))
    parts["xl/worksheets/_rels/sheet1.xml.rels"] = '<r><r Id="1" Type="/pivotTable" Target="../p.xml"/></r>'
    pivot = ('<p><location ref="A1:B4" firstDataRow="2"/>'
             '<rowItems><i/>{}</rowItems><colItems><i t="grand"/></colItems></p>')
    assert loaded(zipped({**parts, "xl/p.xml": pivot.format('<i t="grand"/>')})) == [["bolt", "4"]]
    assert len(loaded(zipped({**parts, "xl/p.xml": pivot.format("<i/>")}))) == 2


def parts_that_no_cell_needs_may_be_missing():
    parts = parts_of(stating([[1, 2], [3, 4]], ("add_table", "A1:B2")))
    del parts["xl/tables/table1.xml"], parts["xl/sharedStrings.xml"]
    assert loaded(zipped(parts)) == [["1", "2"], ["3", "4"]]


def doubtful_totals_and_notes_are_asked_about():
    parts = [*PARTS, ["nut", 7]]
    for tail, cause, *statements in [([["set", "=SUM(B2:B3)"]], "line 4, the last, has a formula"),
                                     ([[None, "=AVERAGE(B2:B3)"], ["Draft"]], "line 4 has a formula"),
                                     ([["Total", "=SUM(B2:B3)"], ["Draft"]], "line 5 stands below a total"),
                                     ([["Draft"], ["version", 2]], "line 4 stands below the table",
                                      ("add_table", "A1:B3"))]:
        data = stating(parts + tail, *statements)
        refused(data, cause)
        refused(data, f"--footer {len(tail)} ")
        assert len(loaded(data, "--footer", str(len(tail)))) == 2
    assert len(loaded(stating(parts, ("add_table", "A1:B2")))) == 2
    for row in ["set", "=SUM(B2:B3)"], ["Total", "=SUM(B2:B3)", 5]:
        assert "1 row loaded that may sum up" in run(stating([*parts, row, ["pin", 1]]), ()).stdout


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


def level_0_3_reads_only_the_values():
    rows("ALTER DATABASE postgres SET compatibility_level = '0.3'")
    parts = [*PARTS, ["nut", 7]]
    for tail in [[None, "=SUM(B2:B3)"]], [["set", "=SUM(B2:B3)"]], [["Total", "=SUM(B2:B3)"], ["Draft"]]:
        assert len(loaded(stating(parts + tail, ("add_table", "A1:B3")))) == 2 + len(tail), tail
    refused(stating([*parts, ["Total", "=SUM(B2:B3)"]]), "looks like a total")
    assert len(loaded(stating([[1, 2], [5, 6], [7, 8]], ("freeze_panes", 1, 0), ("autofilter", "A1:B3")))) == 3
    assert len(loaded(b"2024-01-01,2024-02-01\n1,2\n3,4\n")) == 3
    rows("ALTER DATABASE postgres RESET ALL")


def an_object_may_break_its_lines_anywhere():
    for gap in b"\n", b"\r\n", b" " * 2**21 + b"\n":
        assert loaded(b'{"a": "}",%b"b": 1}\n{"b": 2}' % gap) == [["}", "1"], [None, "2"]]
    refused(b'{"a": 1\n{"a": 2}\n', "line 1")


def the_format_that_fits_is_named():
    assert "--format geojson" in run(b'{"type": "FeatureCollection", "features": [\n]}', ()).stdout
    refused(workbook(parts=PARTS), '{"format": "xlsx"}', "--format", "csv")


def geojson_features_become_rows():
    def feature(n, **more):
        return {"properties": {"n": n}, "geometry": {"type": "Point", "coordinates": [n, 2]}, "type": "Feature"} | more

    def collection(*features, indent=None, **more):
        return json.dumps({"type": "FeatureCollection", **more, "features": features, "size": 1, "bbox": [0, 0, 1, 1]},
                          indent=indent).encode()

    geojson = "--format", "geojson"
    crs = {"type": "name", "properties": {"name": "urn:ogc:def:crs:EPSG::3857"}}
    refused(collection(feature(1)), '"geometry" does not exist', *geojson)
    rows("CREATE EXTENSION postgis")
    assert len(loaded(collection(feature(1), feature(2)))) == 1
    odd = feature(3, id="x", geometry=None, properties={"geom": '"}]'})
    for indent in None, 2:
        loaded(collection(feature(1), feature(2, properties=None), odd, indent=indent, crs=crs, name="]"), *geojson)
        assert rows("SELECT n, ST_AsEWKT(geom), feature_id, property_geom FROM t") == [
            ["1", "SRID=3857;POINT(1 2)", None, None], [None, "SRID=3857;POINT(2 2)", None, None],
            [None, None, "x", '"}]']]
    assert len(loaded(collection(*map(feature, range(20000))), *geojson)) == 20000
    assert rows("SELECT DISTINCT ST_SRID(geom) FROM t") == [["4326"]]
    for start in "", "\x1e":
        loaded("".join(f"{start}{json.dumps(feature(n))}\n" for n in (1, 2)).encode(), *geojson,
               "--type", "geom=geography(Point, 4326)")
        assert rows("SELECT sum(n), max(pg_typeof(geom)::text) FROM t") == [["3", "geography"]]
    refused(collection(feature(1), feature(2, geometry={"type": "Point"}), indent=0), "line 17", *geojson)
    refused(collection(feature(1), 5), "neither a Feature", *geojson)
    refused(json.dumps({"features": [feature(1)], "crs": crs}).encode(), "move it before", *geojson)
    for cut in 1, 12, 40, 60:
        refused(collection(feature(1))[:-cut], "JSON", *geojson)


with Server(PROGRAM) as server:
    tap.run(cells_keep_their_values_below_titles, escapes_are_units_of_utf16,
            a_cell_with_two_texts_has_the_one_that_its_type_names, the_header_is_the_row_that_the_workbook_sets_off,
            stated_totals_are_left_out_and_reported, formulas_that_are_filled_down_compute_data,
            a_pivot_table_states_its_header_and_total, parts_that_no_cell_needs_may_be_missing,
            doubtful_totals_and_notes_are_asked_about, a_tag_has_a_bound, days_around_the_false_leap_day,
            one_sheet_is_chosen_or_asked_for, messages_name_the_row_of_the_sheet,
            a_damaged_or_encrypted_workbook_loads_nothing, packed_files_of_many_blocks,
            one_member_is_chosen_and_verified, what_unpacks_beyond_the_limit_is_refused,
            level_0_3_reads_only_the_values, geojson_features_become_rows, an_object_may_break_its_lines_anywhere,
            the_format_that_fits_is_named)
