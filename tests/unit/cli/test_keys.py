"""Editing keys, pasted text, the terminal's modes and password prompts, at a pseudo-terminal.

    tests/unit/cli/test_keys.py PROGRAM
"""
import hashlib
import pathlib
import tempfile
import termios
import threading

import tap
from server import Server
from typist import PROGRAM, Typist

PROMPT = "postgres=# "
MARKS_ON, MARKS_OFF = "\x1b[?2004h", "\x1b[?2004l"
server = Server(PROGRAM)


def shell(home: str | None = None) -> Typist:
    t = Typist("-At", "-h", server.host, "-p", str(server.port), home=home)
    t.see(PROMPT)
    return t


def pasted(text: str) -> str:
    return "\x1b[200~" + text.replace("\n", "\r") + "\x1b[201~"


def answer(t: Typist, keys: str) -> str:
    """Types the keys and Enter. Returns what is printed between the editing of this line and of the next."""
    start = len(t.raw)
    threading.Thread(target=t.type, args=(keys + "\r",), daemon=True).start()
    while MARKS_ON not in t.raw[start:].partition(MARKS_OFF)[2]:
        t.see(PROMPT)
    return t.raw[start:].partition(MARKS_OFF)[2].partition(MARKS_ON)[0].replace("\r", "").strip()


def is_restored(t: Typist) -> bool:
    modes = termios.tcgetattr(t.fd)
    return (bool(modes[3] & termios.ICANON) and modes[6][termios.VSUSP] == b"\x1a"
            and t.raw.rfind(MARKS_OFF) > t.raw.rfind(MARKS_ON))


def words() -> None:
    edits = {"\x17": "one X", "\x1b\x7f": "one o.größe_X", "\x1bb\x1bb\x1bd": "one o.X_id",
             "\x1bb\x1b[3~": "one o.größe_Xd", "\x17\x19\x19": "one o.größe_ido.größe_idX"}
    for left, right in (("b", "f"), ("[1;5D", "[1;5C"), ("[1;3D", "[1;3C"), ("Od", "Oc"), ("\x1b[D", "\x1b[C")):
        edits[f"\x1b{left}" * 2] = "one o.Xgröße_id"
        edits[f"\x1b{left}" * 9 + f"\x1b{right}" * 2] = "oneX o.größe_id"
    with shell() as t:
        for keys, wanted in edits.items():
            assert (got := answer(t, f"\\echo one o.größe_id{keys}X")) == wanted, (keys, got)
        for home, end in (("[H", "[F"), ("OH", "OF"), ("[1~", "[4~"), ("[7~", "[8~")):
            assert answer(t, f"elect 1\x1b{home}s\x1b{end}2;") == "12", home


def unknown_sequences_type_nothing() -> None:
    with shell() as t:
        for key in ("[15~", "[1;2D", "OP", "[[A", "[Z", "[5~", "[3$", "[<0;10;20M", "[201~",
                    "[" + "1;" * 99 + "m", "é", "z"):
            assert answer(t, f"\\echo a\x1b{key}b") == "ab", key


def the_history_is_searched() -> None:
    with shell() as t:
        assert [answer(t, f"\\echo {word}") for word in ("apple", "pear")] == ["apple", "pear"]
        assert answer(t, "\x12app") == "apple"
        assert answer(t, "\x12pea\x1b[Fs") == "pears"


def editrc_overrides_keys() -> None:
    for text, keys in (('bind "\\e[5~" ed-move-to-beg', "elect 1;\x1b[5~s"),
                       ("bind -v", pasted("elect 1;") + "\x1b0is")):
        with tempfile.TemporaryDirectory() as home:
            pathlib.Path(home, ".editrc").write_text(text + "\n", encoding="utf-8")
            with shell(home) as t:
                assert answer(t, keys) == "1", text


def pasted_text_waits_for_enter() -> None:
    with shell() as t:
        text = pasted("create table p (a int, b text);\ncopy p from stdin;\n1\tü\n\\.\n\\echo next\ntable p;\n")
        t.type(text)
        t.see("table p;")
        t.type("\x03")
        t.see(r"\^C[^$]*" + PROMPT)
        assert answer(t, text) == "CREATE TABLE\nCOPY 1\nnext\n1|ü"
        assert answer(t, "select " + pasted("1 +\n2") + "\x7f3;") == "4"


def pasted_text_is_unchanged() -> None:
    with shell() as t:
        for text in ("sel\t\n\nexit\n表 🙂 e\u0301 \x1b[D \x1b[20 \x01\x04\x17", "x" * 20000, "a\tlong päste\n" * 10000):
            assert answer(t, pasted(f"select md5('{text}');")) == hashlib.md5(text.encode()).hexdigest(), text[:40]
        assert answer(t, "\x1b[200~select 'a\r\nb\n\nc' = E'a\\nb\\n\\nc';\x1b[201~") == "t"
        assert answer(t, pasted("select 1\0 + 1;")) == "" and "Nothing was pasted" in t.raw


def the_rest_of_a_paste_is_abandoned() -> None:
    with shell() as t:
        t.type(pasted("do $$ begin raise notice '%', 6 * 7; perform pg_sleep(600); end $$;\n\\set ran yes"))
        t.ask("", "NOTICE:  42")
        t.type("\x03")
        t.see("canceling statement[^$]*" + PROMPT)
        answer(t, pasted("\\c nosuch\n\\set ran yes"))
        answer(t, pasted("\\set ON_ERROR_STOP on\nselect 1/0; \\set ran yes\n\\set ran yes"))
        assert answer(t, "\\echo :{?ran}") == "FALSE"


def other_programs_get_the_terminal_as_it_was() -> None:
    waits = "sh -c \"expr 40 + 2; read line </dev/tty\""
    with shell() as t:
        for setting in (f"setenv PSQL_PAGER '{waits}'", f"setenv PSQL_EDITOR '{waits}'", "pset pager always"):
            answer(t, "\\" + setting)
        for command in ("\\e", "select 1;", f"\\! {waits}"):
            t.ask(command, "42\r\n")
            assert is_restored(t), command
            t.ask("", PROMPT)
            assert not is_restored(t)


def suspension_and_exit_restore_the_terminal() -> None:
    job = f"'{PROGRAM}' shell -At -h {server.host} -p {server.port}; echo stopped; read line; fg"
    with Typist("-mc", job, command=["sh"]) as t:
        t.see(PROMPT)
        t.type("select 4\x1a")
        t.see("stopped")
        assert is_restored(t)
        t.ask("", "select 4")
        assert answer(t, pasted("2;")) == "42"
        t.type("\x04")
        t.see(r"\\q")
        assert is_restored(t)
    with shell() as t:
        t.process.terminate()
        t.ends(1)
        t.read()
        assert is_restored(t)


def passwords_are_asked_for_as_the_flags_say() -> None:
    with Server(PROGRAM) as guarded:
        where = ("-h", guarded.host, "-p", str(guarded.port), "-Atc", "select 6 * 7")
        for _ in ("without a password", "with one"):
            with Typist("-W", *where) as t:
                t.see("Password: ")
                assert "secret" not in t.ask("secret", "42")
            guarded.connect(password="secret").query("alter role postgres password 'secret'")
        with Typist("-w", *where) as t:
            t.see("none was given")
            t.ends(1)


with server:
    tap.run(words, unknown_sequences_type_nothing, the_history_is_searched, editrc_overrides_keys,
            pasted_text_waits_for_enter, pasted_text_is_unchanged, the_rest_of_a_paste_is_abandoned,
            other_programs_get_the_terminal_as_it_was, suspension_and_exit_restore_the_terminal,
            passwords_are_asked_for_as_the_flags_say)
