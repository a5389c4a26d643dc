#!/usr/bin/env python3
"""Calls into ICU, libxml2, PCRE2 and GMP: leaks after a cancel or a failure, timeouts, and the end of the stack.

    tests/wire/test_library_limits.py PROGRAM [CALLS]

CALLS (100) is the number of cancelled and failed calls into each library; `make library-leaks` has 10,000. A statement
that is to be cancelled would otherwise run for many minutes, so no outcome depends on the speed of the machine.
"""
import itertools
import pathlib
import re
import sys

import tap
from answers import expect, fails, one
from server import Server

CALLS = int(sys.argv[2]) if len(sys.argv) > 2 else 100
GROWTH_KB_MAX = 20 * 1024
CANCELED, NO_MEMORY = "57014", "53200"
ELEMENTS = "('<r>' || repeat('<a k=\"v\">t</a>', {}) || '</r>')"


def endless(call: str) -> tuple[str, str]:
    """The call may use the number h, which keeps it from being computed once."""
    return f"do $$ declare h int := 0; begin loop h := h % 30000 + 1; perform {call}; end loop; end $$", CANCELED


def entities(count: int, depth: int) -> str:
    """A document with `count` entities, each of which holds the one before within `depth` elements."""
    declared = "".join(f'<!ENTITY e{i + 1} "{"<a>" * depth}&e{i};{"</a>" * depth}">' for i in range(count))
    return f"""'<!DOCTYPE r [<!ENTITY e0 "x">{declared}]><r>{"".join(f"&e{i + 1};" for i in range(count))}</r>'"""


ICU = [
    endless("initcap(repeat('éß 日本語 ', 5000) || h::text collate root)"),
    endless("upper(repeat('éß a', 60000) || h::text collate root)"),
    endless("normalize(repeat(U&'\\FDFA', 20000) || h, nfkd)"),
    endless("(repeat('é', 20000) || h::text collate root) < repeat('É', 20000)"),
    endless("(select min(x) from (select repeat('é', 20000) || h || i::text collate root from generate_series(1, 3) i "
            "order by 1) s (x))"),
    ("select normalize(repeat('é', 20000) || repeat(U&'\\0301', 3000))", "54000"),
    ("select normalize(repeat(U&'\\FDFA', 300000), nfkd)", NO_MEMORY),
    ("select initcap(repeat('é', 1000000) collate root)", NO_MEMORY),
    ("create collation wrong (provider = icu, locale = 'de', rules = '&a < b < ch <')", "22023"),
]
LIBXML2 = [
    endless(f"xml_is_well_formed({ELEMENTS.format(5000)} || h)"),
    endless(f"xpath('//a[@k = concat(\"v\", translate(., \"t\", \"\"))]', {ELEMENTS.format('500 + h % 2')}::xml)"),
    (f"select xpath('count(//a/following::a)', {ELEMENTS.format(300)}::xml), pg_sleep(1000)", CANCELED),
    endless(f"(select count(x) from xmltable('//a' passing ({ELEMENTS.format('300 + h % 2')}::xml) "
            "columns x xml path '..'))"),
    (f"select ({ELEMENTS.format(2000)} || '<')::xml", "2200N"),
    (f"select xpath('//a[contains(.)]', {ELEMENTS.format(1000)}::xml)", "22000"),
    (f"select * from xmltable('/r' passing ({ELEMENTS.format(1000)}::xml) columns x text path 'a')", "21000"),
    (f"select xml_is_well_formed({entities(30, 100)})", NO_MEMORY),
    (f"select xpath('concat({'/r,' * 200}1)', xmlelement(name r, repeat('x', 100000)))", NO_MEMORY),
]
PCRE2 = [
    endless("repeat('a', 100000) || h ~ '(?=.*b)a|(?<=a)c'"),
    endless("regexp_replace(repeat('ab', 20000) || h, '(a|ab)(b*)', '\\2', 'g')"),
    endless("repeat('ab', 3000) ~ (repeat('(?:a|b[0-9]*)', 100) || h || random())"),
    endless("regexp_match(repeat('a', 5000) || h, '^(a*)*(a*)\\1\\2b')"),
    ("select 'a' ~ (repeat('(a|b)', 2000) || '(')", "2201B"),
    ("select 'a' ~ '((a{1,255}){1,255}){1,255}b'", NO_MEMORY),
]
GMP = [
    endless("sqrt((repeat('7', 20000) || h)::numeric)"),
    endless("ln(('2.' || repeat('7', 5000) || h)::numeric)"),
    endless("power(('1.' || repeat('3', 900) || h)::numeric, 5000.5)"),
    endless("exp(5000 + h / 7000.0)"),
    ("select power(10::numeric, 131072)", "22003"),
    ("select length(repeat('x', 2500000) || sqrt(repeat('7', 131000)::numeric + random()::int))", NO_MEMORY),
]


def resident_kb() -> int:
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text(encoding="utf-8")
    return int(re.findall(r"VmRSS:\s*(\d+)", status)[0])


def check_for_leaks(library: str, calls: list[tuple[str, str]]) -> None:
    """One round of the calls comes before the first measurement, because it loads the library's code and tables."""
    if "libasan" in (maps := pathlib.Path(f"/proc/{server.process.pid}/maps").read_text("utf-8")) or "libtsan" in maps:
        raise tap.Skip("a sanitizer keeps freed memory")
    hasty = [server.connect(statement_timeout=str(ms), timeout=120) for ms in (2, 3, 5, 8, 13, 21, 34)]
    small, before_kb = server.connect("small"), 0
    for i, (sql, sqlstate) in zip(range(-len(calls), CALLS), itertools.cycle(calls)):
        if i == 0:
            before_kb = resident_kb()
        c = hasty[i // len(calls) % len(hasty)] if sqlstate == CANCELED else small if sqlstate == NO_MEMORY else db
        fails(c, sql, sqlstate)
    growth_kb = resident_kb() - before_kb
    print(f"# {library}: resident memory has grown by {growth_kb} kB over {CALLS} calls")
    assert growth_kb <= GROWTH_KB_MAX
    for c in (*hasty, small):
        c.close()


def icu_does_not_leak() -> None:
    check_for_leaks("ICU", ICU)


def libxml2_does_not_leak() -> None:
    check_for_leaks("libxml2", LIBXML2)


def pcre2_does_not_leak() -> None:
    check_for_leaks("PCRE2", PCRE2)


def gmp_does_not_leak() -> None:
    check_for_leaks("GMP", GMP)


def a_call_at_the_end_of_the_stack_does_not_overflow_it() -> None:
    """The function recurses until that fails, and then tries the call at each level on its way back."""
    for call in ("xpath(repeat('1+', 4000) || '1', '<r/>')", "xpath(repeat('0or', 4000) || '1', '<r/>')",
                 "xpath(repeat('(', 480) || '1' || repeat(')', 480), '<r/>')",
                 "xpath(repeat('/r[', 480) || '1' || repeat(']', 480), '<r/>')", "xpath(repeat('/r[1]', 4000), '<r/>')",
                 "xpath('/', (repeat('<a>', 250) || n || repeat('</a>', 250))::xml)",
                 "xmlserialize(content (repeat('<a>', 250) || n || repeat('</a>', 250))::xml as text indent)",
                 "('<!DOCTYPE r [<!ELEMENT r ' || repeat('(', 120) || 'a' || repeat(')', 120) || '>]><r/>' || n)::xml",
                 f"xpath('/', ({entities(6, 250)} || n)::xml)",
                 f"xmlserialize(content ({entities(6, 250)} || n)::xml as text indent)",
                 "sqrt(repeat('7', 131000)::numeric)", "power(('1.' || repeat('3', 16000))::numeric, 100000)",
                 "repeat('a', 3000) ~ (repeat('(', 240) || 'a*' || repeat(')*', 240) || 'b')",
                 "initcap(repeat('กาก日本語 é', 1000) collate root)"):
        db.query(f"""create or replace function deepest(n text) returns bool language plpgsql as $$ begin
                         return deepest(n);
                     exception when statement_too_complex then
                         return {call} is not null;
                     end $$""")
        expect(db, "select deepest('')", "t")


def long_but_flat_xml_needs_no_more_stack() -> None:
    """The sequence counts the levels that the function goes back from the end of the stack until the call succeeds."""
    db.query("""create sequence levels;
                create function go_back(path text, document text) returns bool language plpgsql as $$ begin
                    return go_back(path, document);
                exception when statement_too_complex then
                    perform nextval('levels');
                    return xpath_exists(path, document::xml);
                end $$""")

    def levels_back(path: str, document: str) -> int:
        db.query(f"select setval('levels', 1); select go_back({path}, {document})")
        return int(one(db, "select currval('levels')"))

    least = levels_back("""'"-"'""", ELEMENTS.format(1))
    assert levels_back("""'"' || repeat('-', 10000) || '"'""", ELEMENTS.format(1)) <= least + 1
    assert levels_back("""'"-"'""", ELEMENTS.format(1000)) <= least + 1
    declared = """string_agg(format('<!ENTITY e%s "<a><b>&amp;</b></a>">', i), '')"""
    expect(db, f"select xml_is_well_formed('<!DOCTYPE r [' || {declared} || ']><r>&e1;</r>') "
           "from generate_series(1, 20000) i", "t")


def long_xml_calls_heed_a_timeout() -> None:
    hasty = server.connect(statement_timeout="300", timeout=120)
    fails(hasty, f"select xpath('count(//a/following-sibling::a)', {ELEMENTS.format(10000)}::xml)", CANCELED)
    # The watcher of one evaluation stays for the next row, and for the next column.
    paths = "'count(/r/a)', 'count(//a/following-sibling::a)'"
    fails(hasty, f"select xpath(p, {ELEMENTS.format(10000)}::xml) from unnest(array[{paths}]) p", CANCELED)
    fails(hasty, f"select * from xmltable('/r' passing ({ELEMENTS.format(10000)}::xml) columns n int path 'count(a)', "
          "m int path 'count(a/following-sibling::a)')", CANCELED)
    expect(db, f"select sum(n) from xmltable('/r/a[position() < 4]' passing ({ELEMENTS.format(10000)}::xml) "
           "columns n int path 'count(../a)')", "30000")
    expect(db, "select xml_is_well_formed('<r><!--' || repeat('-- ', 3000000) || '--></r>')", "f")
    expect(db, "select xml_is_well_formed('<!DOCTYPE r [<!ENTITY % p \"<!--' || repeat('x', 1000000) || '-->\">' "
               "|| repeat('%p;', 1000000) || ']><r>')", "f")


def xpath_has_linear_string_functions() -> None:
    document = "xmlelement(name r, xmlforest(repeat('a', 2000000) as a, repeat('a', 1000000) || 'b' as b, " \
               "repeat('b', 1000000) as c))"
    for path, result in (("contains(//a, //b)", "false"), ("string-length(substring-after(//a, //b))", "0"),
                         ("string-length(substring-before(concat(//a, //c), //b))", "1000000"),
                         ("string-length(translate(//b, //c, \"\"))", "1000000")):
        expect(db, f"select (xpath('{path}', {document}))[1]", result)
    for path, result in (('translate("ärgerä", "ärää", "Ö")', "ÖgeÖ"), ('translate("ab", "", "x")', "ab"),
                         ('concat(1 div 4, true(), /r, /absent, "é")', "0.25truexé"), ('contains("", "")', "true"),
                         ('substring-after("ab", "")', "ab"), ('substring-before("ab", "")', ""),
                         ('substring-after("a=b=c", "=")', "b=c"), ('substring-before("a=b=c", "=")', "a")):
        expect(db, f"select '[' || (xpath('{path}', '<r>x</r>'))[1] || ']'", f"[{result}]")
    fails(db, "select xpath('concat(1)', '<r/>')", "22000")


def the_case_of_a_long_text_is_that_of_its_words() -> None:
    for function, collation in itertools.product(("lower", "upper", "initcap"), ("root", "greek", "dutch")):
        word = f"('ΟΔΟΣ ή ijs ßa''b (İ)。Σ ' collate {collation})"
        assert one(db, f"select {function}(repeat({word}, 30000)) = repeat({function}({word}), 30000)") == "t"


def rules_with_too_many_spellings_are_refused() -> None:
    for rule in ("K" * 40, "\u1ec7" * 14, "é" * 12 + "o", "'<\u00c5" + "\u00c5" * 30 + "'",
                 "x" + "".join(map(chr, range(0x5b0, 0x5bd)))):
        fails(db, f"create collation slow (provider = icu, locale = 'und', rules = $$&a < {rule}$$)", "54000")
    letters = " < ".join("áàảãạấầẩẫậắằẳẵặéèẻẽẹếềểễệ")
    db.query(f"create collation many (provider = icu, locale = 'und', rules = '&z < {letters} # {'K' * 40}')")
    expect(db, "select 'z' < 'ệ' collate many", "t")
    for rules in "&z < 'příliš žluťoučký'", "&강원특별자치도 = x", f"&{'K' * 15} < x / {'K' * 15}", "&z < " + "ệ" * 6:
        db.query(f"create collation cheap (provider = icu, locale = 'und', rules = $${rules}$$); drop collation cheap")


server = Server(sys.argv[1], "--set", "buffer_pool_size=16MB", "--set", "memory_limit=256MB", "--set", "autovacuum=off",
                "--set", "log_min_messages=fatal")
# The allocator returns freed pages at once, and not over the next seconds. The first is jemalloc's, the second glibc's.
server.environment = {"MALLOC_CONF": "dirty_decay_ms:0,tcache:false", "MALLOC_TRIM_THRESHOLD_": "131072"}
with server:
    db = server.connect(timeout=120)
    db.query("create user small; alter role small set role_memory_limit = '4MB'")
    for name, locale in ("root", "und"), ("greek", "el"), ("dutch", "nl"):
        db.query(f"create collation {name} (provider = icu, locale = '{locale}')")
    tap.run(icu_does_not_leak, libxml2_does_not_leak, pcre2_does_not_leak, gmp_does_not_leak,
            a_call_at_the_end_of_the_stack_does_not_overflow_it, long_but_flat_xml_needs_no_more_stack,
            long_xml_calls_heed_a_timeout,
            xpath_has_linear_string_functions, the_case_of_a_long_text_is_that_of_its_words,
            rules_with_too_many_spellings_are_refused)
