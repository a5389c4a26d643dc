#!/usr/bin/python3
"""Writes what the fuzzers of tests/fuzz begin with: tests/fuzz/seeds.py FUZZER FOLDER. Those without seeds find their way alone."""
import gzip
import hashlib
import json
import pathlib
import re
import sys

import slt

ROOT = pathlib.Path(__file__).resolve().parents[2]
HEADS = ("statement", "query", "connection")
MAKES = re.compile(r"(create|insert) (?:\w+ )*?(?:table|view|type|domain|sequence|into) (\w+)", re.I)
SCRIPT_BYTES = 1000
FULL = ["1", "3", "0.5", "2020-02-29", "1 day", "{a,b}", "[1]", "\\\\x00ff", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "10.0.0.1/8", "abc", "x", "12:34",
        "1e5", "7", "1.5", "2020-01-01 00:00", "12:00+01"]
COPIES = [  # the copy of lib_fuzz_copy.c, the size of pieces, data
    (0, 2, "1\ta\\tb\n2\t\\N\n\\.\n"), (1, 5, "\t".join(FULL) + "\n2" + "\t\\N" * 17 + "\n"), (2, 3, ",".join(f'"{v}"' for v in FULL) + "\n2" + "," * 17 + "\n"),
    (3, 9, "PGCOPY\n\xff\r\n\0" + "\0" * 8 + "\0\x12\0\0\0\4\0\0\0\1" + "\xff\xff\xff\xff" * 17 + "\xff\xff"),
    (4, 7, "c0,c1,c5,c7\r\n200,'it''s','{1,NULL}','(1,\"a b\")'\r\n201,x,x,x\r\n"), (5, 1, "1;\"a\\\"b\"\n2;\"\"\n3;\n"),
    (6, 4, "PGCOPY\n\xff\r\n\0" + "\0" * 8 + "\0\4\0\0\0\4\0\0\1\xf4" + "\xff\xff\xff\xff" * 3 + "\xff\xff"), (7, 9, "c0|c5|c6|c4\n1|{\"x\"}|[1]|2 hours\n60|\\N|\\N|\\N\n")]
IMPORTS = [b'Title\n\nname;n;d\r\n"a""\n";1.234,5;31.01.2024\r\nZo\xeb 2";-7;1 Feb 2024 3:04 PM\nTotal;;\n', b"a,b,c\n'x, y',1.5e3,2024-01-02T03:04:05.6+01:00\n",
           b'{"name":"\\ud83d\\ude00","n":1.5,"j":[{"a":null}]}\n{"d":"01/13/24"}\n', "name\tn\n\U0001f600\ttrue\n".encode("utf-16"),
           gzip.compress(b"sep=|\nname|n\n\xcc\xee\xf1\xea\xe2\xe0|007\n", mtime=0)]
WORKBOOK = "\0".join([
    "xl/workbook.xml", '<workbook><sheet name="a" id="1"/><definedName name="_xlnm.Print_Titles" localSheetId="0">'
    "'a'!$A:$A,a!$1:$2</definedName></workbook>",
    "xl/_rels/workbook.xml.rels", '<r><r Id="1" Type="/worksheet" Target="w/a"/><r Type="/styles" Target="/f"/>'
    '<r Type="/sharedStrings" Target="/s"/></r>',
    "s", "<sst><si><t>name</t></si><si><t>Total_x0020_a</t></si></sst>",
    "f", '<s><numFmts><n numFmtId="164" formatCode="[>9]d/m;000"/></numFmts><fonts><font/><font><b val="1"/></font></fonts>'
    '<cellXfs><xf/><xf fontId="1" numFmtId="164"/></cellXfs></s>',
    "xl/w/_rels/a.rels", '<r><r Id="1" Type="/table" Target="../t"/><r Id="2" Type="/pivotTable" Target="/p"/></r>',
    "p", '<p><location ref="D20:E29" firstDataRow="2"/><rowFields count="1"/><rowItems><i t="grand"/></rowItems><colItems/></p>',
    "xl/t", '<table ref="A2:B7" headerRowCount="1" totalsRowCount="1"/>',
    "xl/w/a", '<w><sheetViews><sheetView topLeftCell="A1"><pane ySplit="2" state="frozen"/></sheetView></sheetViews><sheetData>'
    '<row><c t="str"><v>Title</v></c></row>'
    '<row r="2"><c s="1" t="s"><v>0</v></c><c s="1" t="inlineStr"><v>n</v><is><t>n</t></is></c></row>'
    '<row><c s="1"><v>45000</v></c><c><v>1</v></c></row><row><c t="s"><v>1</v></c><c><f>SUM($B$3:B3)+B6</f><v>3</v></c></row>'
    '<row><c r="B5"><f>MAX(B3,B4)</f><v>3</v></c></row><row><c t="b"><v>1</v></c><c><v>2</v></c></row>'
    '<row><c r="B7"><f>SUBTOTAL(9,B3:B6)</f><v>9</v></c></row>NOTE'
    '</sheetData><autoFilter ref="A2:B6"/><tableParts><tablePart id="1"/></tableParts></w>']).encode()
WORKBOOKS = [WORKBOOK.replace(b"NOTE", note).replace(b'<tablePart id="1"/>', table)
             for note in (b"", b'<row r="9"><c t="str"><v>note</v></c></row>') for table in (b"", b'<tablePart id="1"/>')]
MESSAGES = [b"\n\1t\n\3s.u\x12\x140/1@0123456789abcdef",
            b"\n\1q\x12\3\x1a\1a\x12\2\x08\0\x12\t\x11\0\0\0\0\0\0\xf0?", b"\x12\x11\x32\x0f\n\r\x2a\x0b\n\t\n\1k\x12\4\x20\1\x20\0",
            b"\n\1h\x2a\5\n\1t\x10\7", b"rustdb.v1.Column.name", b"100m"]
PGP_MESSAGE = bytes.fromhex("c30404070002c922a1dd7e12cfff6919cfe51ab85841c4ac0e43e90a4568032885552f93b2f8c24f1956")
EXTENSION_CALLS = [b"\2\x13" + bytes([len(PGP_MESSAGE)]) + PGP_MESSAGE + b"p",  # pgp_sym_decrypt_bytea, then dearmor
                   b"\2\x22-----BEGIN PGP MESSAGE-----\nk: v\n\nYWJj\n=uhx7\n-----END PGP MESSAGE-----\n"]

SELECT = b'{"query":"select $1::int[], $2::text, repeat(\'x\', 9000)","params":[[1,null],"\\u00e9"]}'
STARTUP = b"\0\0\0\x25\0\3\0\0user\0fuzz\0database\0postgres\0\0Q\0\0\0\x0dselect 1\0"
REQUESTS = [b"\0Accept: text/csv;q=0.5, */*\r\nTransfer-Encoding: chunked\r\n\r\n8\r\nselect 1\r\n0\r\n\r\n"
            b"GET /metrics?a=%41 HTTP/1.1\r\nHost: [::1]:1\r\nOrigin: http://[::1]:1\r\n\r\n",
            b"\0Accept: application/vnd.apache.arrow.stream\r\nContent-Length: 18\r\n\r\nselect 1, now(), 2",
            b"\1" + SELECT, b'\2{"queries":[' + SELECT + b"]}", b"\3\0\0\x08\0\1\0\0\0\1select 1",
            b"\3\0\0\4\3\0\0\0\0\1\0\0\0\x08", b"\4\x89\x80\0\0\0\0\x82" + bytes([128 + len(STARTUP)]) + b"\0" * 4 + STARTUP,
            b"\5POST /sql HTTP/1.0\r\nNeon-Connection-String: postgres://fuzz:%41@h/postgres?x\r\nContent-Length: 2\r\n\r\n{}",
            b"\5POST /logout HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer eyJhbGciOiJIUzI1NiJ9.e30.AAAA\r\n\r\n",
            b"\6changes?tables=kept,%22kept%22&after=oldest", b"\6changes?tables=kept&after=0/1000000@0123456789abcdef",
            b"\6live?query=select+*,$2+from+kept+where+id>$1&params=[0,%22a'%22]&after=0/1",
            b'\7\x89\x81\0\0\0\0p\1\x81\0\0\0\0{\x80\xa1\0\0\0\0"authorization":"Basic ZnV6ejo="}\x88\x82\0\0\0\0\3\xe8']


def statements(path):
    for record in slt.read_records(path):
        lines = [line for line in record.lines if not line.startswith(HEADS)]
        yield "\n".join(lines[:lines.index("----")] if "----" in lines else lines), any(" error" in line for line in record.lines if line.startswith(HEADS))


def scripts(path):
    """Each statement of a file behind those that made and first filled what it names."""
    made = {}  # name: [(place in the file, statement)], with what those need in turn
    for place, (sql, fails) in enumerate(statements(path)):
        target = MAKES.match(sql)
        creates, name = (target[1].lower() == "create", target[2].lower()) if target else (False, None)
        script = sorted({step for word in set(re.findall(r"\w+", sql.lower())) - {name if creates else None} for step in made.get(word, ())})
        script.append((place, sql))
        if target and not fails and (creates or (name in made and made[name][-1][1][:6].lower() == "create")):
            made[name] = script
        yield "\0".join(text for _, text in script)


def audit_chain():
    lines, prev = [], "0" * 64
    for seq, statement in enumerate(['DROP TABLE "a\n\\\x01"', "removal of old records by audit_retention"], 1):
        record = {"seq": seq, "time": "2026-01-02T03:04:05.678901Z", "class": "admin", "role": None, "address": "::1",
                  "protocol": "http", "database": "d", "object": f"{seq - 1}:{prev}", "statement": statement,
                  "sqlstate": "00000", "xid": 7, "prev": prev}
        lines.append(json.dumps(record, separators=(",", ":")).encode())
        prev = hashlib.sha256(lines[-1]).hexdigest()
    return b"\n".join(lines) + b"\n"


def traffic():
    """Lines of both logs, and the messages of requests."""
    detail = "parameters: $1 = 'it''s', $2 = NULL"
    for sql in ("select a from t where id in ($1, $2) limit 1", "set local a = 1; insert into t values (1), (2)",
                "do $$ begin alter role r password 'x'; end $$", "deallocate s"):
        for message in (f"statement: {sql}", f"duration: 1 ms  execute s/p: {sql}"):
            yield f',,d,,,1,,,,,,LOG,00000,"{message}","{detail}",,,,\n'.encode()
            yield json.dumps({"error_severity": "LOG", "message": message, "detail": detail}).encode() + b"\n"
        messages = (f"Ps\0{sql}\0\0\0", "B\0s\0\0\0\0\1\0\0\0\1x\0\0", "DP\0", "E\0\0\0\0\0", "CSs\0", f"Q{sql}\0")
        yield b"".join(m[:1].encode() + (len(m) + 3).to_bytes(4, "big") + m[1:].encode() for m in messages)


WKB = "0107000020E610000002000000" "0101000000" + "00" * 16 + "0000000003" "00000001" "00000001" + "3F" * 16
GEOMETRIES = [
    WKB.encode(), bytes.fromhex(WKB), bytes.fromhex("010700000001000000" * 70), b"GEOMETRYCOLLECTION(" * 70,
    b"SRID=3;GEOMETRYCOLLECTION M(MULTIPOINT(EMPTY, 1 2 3, (NaN 1e9 0)), MULTILINESTRING((0 0 0, -1 .5 2)))",
    b"MULTIPOLYGON(((0 0, 1 0, 1 1, 0 0)), EMPTY)",
    b'{"type": "GeometryCollection", "crs": {"properties": {"name": "EPSG:3857"}}, "geometries": [{"type": "Point", '
    b'"coordinates": [1, "2", 3]}, {"type": "MultiPolygon", "coordinates": [[[[0, 0], [1, 1e-9]], []]]}]}',
]


def main():
    fuzzer, folder = sys.argv[1], pathlib.Path(sys.argv[2])
    seeds = []
    files = slt.find_files([str(ROOT / "tests/sql")])
    if fuzzer == "parse_fuzz_sql":
        seeds = (sql.encode() for path in files for sql, _ in statements(path))
    elif fuzzer == "lib_fuzz_sql":
        seeds = (script.encode() for path in files for script in scripts(path) if len(script) < SCRIPT_BYTES)
    elif fuzzer == "plpgsql_fuzz_body":
        texts = (sql for path in files for sql, _ in statements(path) if "plpgsql" in sql or sql.startswith("do "))
        seeds = (re.sub(r"\b(item|account)\b", "t0", body).encode() for sql in texts for body in sql.split("$$")[1::2])
    elif fuzzer == "lib_fuzz_copy":
        seeds = (bytes([which, size]) + data.encode("latin1") for which, size, data in COPIES)
    elif fuzzer == "grpc_fuzz_request":
        seeds = (bytes([method, 2]) + prefix + data for method in range(8) for data in MESSAGES for prefix in (b"", len(data).to_bytes(5, "big")))
    elif fuzzer == "import_fuzz_file":
        seeds = [bytes([variant, 0]) + data for variant in (0, 1) for data in IMPORTS]
        seeds += [bytes([128 + variant, 0]) + data for variant in (0, 1, 16) for data in WORKBOOKS]
        seeds += [bytes(2) + data.replace(b"\n", b"\n\f", 2) + b"\f" + data for data in IMPORTS]
    elif fuzzer == "parquet_fuzz_file":
        seeds = (path.read_bytes() for path in (ROOT / "tests/wire/parquet").glob("*.parquet"))
    elif fuzzer == "audit_fuzz_file":
        seeds = [audit_chain()]
    elif fuzzer == "cli_fuzz_traffic":
        seeds = traffic()
    elif fuzzer == "http_fuzz_connection":
        seeds = REQUESTS
    elif fuzzer == "types_fuzz_extensions":
        seeds = EXTENSION_CALLS
    elif fuzzer == "types_fuzz_geometry":
        seeds = GEOMETRIES
    for number, seed in enumerate(seeds):
        (folder / f"seed-{number}").write_bytes(seed)


if __name__ == "__main__":
    main()
