"""Encryption as an operator meets it: keys, conversion, rotation, refusals, and the tools on an encrypted directory.

    tests/wire/test_encryption.py PROGRAM [KILLS]

KILLS is the number of times that the server is killed during conversions under load.
"""
import contextlib
import hashlib
import os
import pathlib
import random
import secrets
import shutil
import struct
import subprocess
import sys
import threading
from typing import Iterator

import manual
import tap
import web
from answers import wait_until
from damage import PAGE, TABLE, Directory
from pgwire import PgError

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(sys.argv[1])
KILLS = int(sys.argv[2]) if len(sys.argv) > 2 else 2
MARKER = "PLANTED_MARKER"
# The logs of the server and of the audit are not encrypted, so statements do not spell the marker.
MARKED = "('PLANTED_' || 'MARKER')"


class Keyed(Directory):
    """A directory whose server is given the key file `self.key`, unless `keyed` is false."""

    def __init__(self, *options: str, like: "Keyed | None" = None, keyed: bool = True) -> None:
        super().__init__(PROGRAM, *options, like=like)
        self.key = pathlib.Path(self.folder, "master.key")
        self.key.touch(mode=0o600)
        self.key.write_text(like.key.read_text() if like else secrets.token_hex(32) + "\n")
        self.options += ("--key-file", str(self.key)) if keyed else ()

    def state(self) -> tuple[str, ...]:
        return tuple(self.run("table rustdb_encryption")[0])

    def await_on(self) -> None:
        wait_until(lambda: self.state()[0] == "on")

    def contents(self) -> Iterator[tuple[pathlib.Path, bytes]]:
        for path in pathlib.Path(self.data).rglob("*"):
            with contextlib.suppress(FileNotFoundError, IsADirectoryError):  # a running server removes spare segments
                yield path, path.read_bytes()

    def marked_files(self) -> list[str]:
        return [path.name for path, content in self.contents() if MARKER.encode() in content]

    def key_ids(self) -> set[int]:
        return {struct.unpack_from("<I", page.content, PAGE - 4)[0] for page in self.pages()}

    def digests(self) -> dict[str, bytes]:
        return {str(path): hashlib.md5(content).digest() for path, content in self.contents()}

    def metric(self, name: str) -> float:
        lines = web.request(self, "GET", "/metrics").body.decode().splitlines()
        return float(next(line for line in lines if line.startswith(name + " ")).split()[1])


def sqlstate_of(s: Keyed, *statements: str) -> str:
    try:
        s.run(*statements)
    except PgError as error:
        return str(error.sqlstate)
    return "00000"


def plant(s: Keyed) -> None:
    """In rows, index entries, long values, deleted rows, a dropped table and the catalog."""
    s.run(f"create table t as select i, {MARKED} || i as a from generate_series(1, 20000) i", "create index on t (a)",
          f"create table gone as select {MARKED} || i from generate_series(1, 20000) i",
          "checkpoint", "drop table gone",
          f"create table long as select string_agg({MARKED} || md5(i::text), '') from generate_series(1, 2000) i",
          "delete from t where i % 2 = 0",
          f"do $$ begin execute format('comment on table t is %L', {MARKED}); end $$")


def a_new_directory_is_born_encrypted() -> None:
    with Keyed(like=born) as s:
        assert not s.marked_files() and s.key_ids() == {1}
        s.options += ("--set", "pg_stat_statements.save=on")
        assert s.start().state() == ("on", "aes-256-gcm", "1", "0")
        s.run(f'select 1 as "{MARKER}"', f"insert into t values (0, {MARKED})")
        assert s.stop() == 0 and not s.has_warned(), s.log()
        assert s.path("rustdb.statements").exists()
        assert not s.marked_files(), s.marked_files()
        assert s.start().value(f"select count(*) from pg_stat_statements where strpos(query, {MARKED}) > 0") == "1"
        s.run(f"insert into t values (0, {MARKED})")
        s.kill()
        assert not s.marked_files()
        assert s.start().value(f"select count(*) from t where starts_with(a, {MARKED})") == "10002"


def a_directory_is_converted_and_rotated() -> None:
    with Keyed("--set", "undo_memory=4MB", keyed=False) as s:
        plant(s.start())
        assert s.state() == ("off", None, None, "0") and sqlstate_of(s, "select rustdb_encrypt()") == "55000"
        s.run("begin", "update t set a = repeat(a, 30)", "update t set a = 'x'", "rollback")
        assert "data" in s.marked_files() and any(name.endswith(".wal") for name in s.marked_files())
        s.run(f"alter system set encryption_key_file = '{s.key}'", "select pg_reload_conf()", "create role nobody")
        assert sqlstate_of(s, "select rustdb_encrypt('des')") == "22023"
        assert sqlstate_of(s, "set role nobody", "select rustdb_encrypt()") == "42501"
        assert sqlstate_of(s, "begin read only", "select rustdb_encrypt()") == "25006"
        assert s.state()[0] == "off" and not s.path("keyring").exists()
        for key_id, cipher in ((1, "chacha20-poly1305"), (2, "aes-256-gcm")):
            assert s.value(f"select rustdb_encrypt('{cipher}')") == str(key_id)
            s.await_on()
            assert s.state() == ("on", cipher, str(key_id), "0")
            assert not s.marked_files() and s.key_ids() == {key_id}, (s.marked_files(), s.key_ids())
        assert s.metric('rustdb_encryption_state{state="on"}') == 1
        assert s.metric("rustdb_encryption_pages_rewritten_total") > 100
        records = "select count(*) from rustdb_audit where class = 'admin' and object = 'data key'"
        assert int(s.value(records + " and sqlstate = '00000'")) >= 2
        s.run("alter system set key_rotation_interval = '1s'", "select pg_reload_conf()")
        wait_until(lambda: s.value(records + " and statement like 'key_rotation_interval%'") != "0")
        assert int(s.state()[2]) > 2
        assert s.value(f"select count(*) from t where starts_with(a, {MARKED})") == "10000"
        assert s.stop() == 0 and not s.has_warned(), s.log()
        assert s.command("check")[0] == 0


def conversions_outlast_kills_under_load() -> None:
    def insert(acknowledged: list[int]) -> None:
        try:
            connection = s.connect()
            while True:
                connection.query(f"insert into t values (-1, {MARKED}); select count(*) from t")
                acknowledged.append(1)
        except OSError:
            pass

    with Keyed("--set", "buffer_pool_size=2MB", like=born) as s:
        rows = 0
        for kill in range(KILLS):
            acknowledged: list[int] = []
            s.start().run(f"select rustdb_encrypt('{('aes-256-gcm', 'chacha20-poly1305')[kill % 2]}')")
            writer = threading.Thread(target=insert, args=(acknowledged,))
            writer.start()
            left = random.randint(0, int(s.state()[3]))
            wait_until(lambda: int(s.state()[3]) <= left and bool(acknowledged))
            s.kill()
            writer.join()
            found = int(s.start().value("select count(*) from t where i = -1"))
            assert 0 <= found - rows - len(acknowledged) <= 1, (found, rows, len(acknowledged))
            rows = found
            s.kill()
        s.start().await_on()
        assert s.stop() == 0 and not s.has_warned(), s.log()
        assert not s.marked_files() and s.key_ids() == {KILLS + 1}
        assert s.command("check", "--key-file", str(s.key))[0] == 0


def a_wrong_or_missing_key_changes_nothing() -> None:
    with Keyed(like=born, keyed=False) as s:
        wrong, empty = pathlib.Path(s.folder, "wrong"), pathlib.Path(s.folder, "empty")
        wrong.write_text(secrets.token_hex(32) + "\nsome passphrase\n")
        empty.write_text("\n")
        before, plain = s.digests(), s.options
        for options, wanted in (((), "no master key is given"), (("--key-file", str(wrong)), "wrong master key"),
                                (("--key-file", str(empty)), "has no master key"),
                                (("--key-file", s.folder + "/none"), "could not read")):
            for words in (("check", *options), ("shell", *options, "-c", "select 1", "--data")):
                status, output = s.command(*words)
                assert status != 0 and wanted in output and output.count("\n") == 1, (words, output)
            s.options = plain + options
            assert wanted in s.refusal()
            assert s.digests() == before
        for command, wanted in (("exit 3", "failed with exit status 3"), ("yes", "more than 16384 bytes")):
            s.options = plain + ("--set", f"encryption_key_command={command}")
            assert wanted in s.refusal()
        s.options += ("--set", f"encryption_key_file={s.key}")
        assert "only one of" in s.refusal() and s.digests() == before


def a_lost_keyring_is_named() -> None:
    with Keyed(like=born) as s:
        keyring = s.path("keyring").read_bytes()
        s.path("keyring").unlink()
        assert 'file "keyring" is missing' in s.refusal()
        status, output = s.command("repair", "--yes", "--key-file", str(s.key))
        assert status == 1 and 'file "keyring" is missing' in output and "Nothing is changed" in output, output
        s.path("keyring").write_bytes(keyring[:-1])
        assert 'file "keyring" is damaged' in s.refusal()
        s.path("keyring").write_bytes(keyring)
        s.start().run("select rustdb_encrypt()", "insert into t values (0, '')")
        s.kill()
        newer = s.path("keyring").read_bytes()
        s.path("keyring").write_bytes(keyring)
        assert 'key 2, which file "keyring" does not have' in s.refusal()
        s.path("keyring").write_bytes(newer)
        assert s.start().value("select count(*) from t") == "10001"


def the_master_key_changes_by_reload_or_at_the_start() -> None:
    with Keyed(like=born, keyed=False) as s:
        old, plain = s.key.read_text(), s.options
        s.options += ("--set", "encryption_key_command=cat ../master.key")
        s.start()
        s.key.write_text("a new passphrase\n")
        s.run("select pg_reload_conf()")
        assert "wrong master key" in s.log() and s.metric("rustdb_encryption_master_key_error") == 1
        s.key.write_text("a new passphrase\n" + old)
        s.run("select pg_reload_conf()")
        wait_until(lambda: s.metric("rustdb_encryption_master_key_error") == 0)
        assert s.value("select count(*) from rustdb_audit where object = 'master key'") == "1"
        s.kill()
        s.options = plain + ("--key-file", str(s.key))
        s.key.write_text(old)
        assert "wrong master key" in s.refusal()
        s.key.write_text(old + "a new passphrase\n")
        assert s.start().value("select count(*) from rustdb_audit where object = 'master key'") == "2"
        s.kill()
        s.key.write_text(old)
        assert s.start().state() == ("on", "aes-256-gcm", "1", "0")
        assert "passphrase" not in s.log() and old.strip() not in s.log()


def the_first_key_needs_a_master_key_that_still_exists() -> None:
    with Keyed(keyed=False) as s:
        s.start().run(f"alter system set encryption_key_file = '{s.key}'")
        assert s.stop() == 0
        s.start().key.unlink()
        for sqlstate in ("F0000", "55000"):
            assert sqlstate_of(s, "select rustdb_encrypt()") == sqlstate
            assert sqlstate_of(s, "select rustdb_create_key('k')") == sqlstate
            s.key.write_text(secrets.token_hex(32))
        assert not s.path("keyring").exists()
        s.run("select pg_reload_conf()", "select rustdb_encrypt()")
        s.kill()
        assert s.start().state()[2] == "1"


def a_line_before_the_key_does_not_become_the_key() -> None:
    with Keyed(like=born) as s:
        key, keyring = s.key.read_text(), s.path("keyring").read_bytes()
        for line in ("# production", "-----BEGIN KEY-----", "{"):
            s.key.write_text(f"{line}\n{key}")
            assert "instead of a master key" in s.refusal() and s.path("keyring").read_bytes() == keyring


def a_key_file_that_all_users_can_read_is_refused() -> None:
    with Keyed(like=born) as s:
        s.key.chmod(0o644)
        assert s.refusal() is None and s.stop() == 0  # Its directory is private.
        s.key.parent.chmod(0o711)
        assert "can be read by all users" in s.refusal()
        status, output = s.command("check", "--key-file", str(s.key))
        assert status != 0 and "0600" in output, output
        for mode in 0o640, 0o444:
            s.key.chmod(mode)
            assert s.refusal() is None and s.stop() == 0


def a_pipe_is_read_once() -> None:
    with Keyed(like=born) as s:
        key = s.key.read_text()
        s.key.unlink()
        os.mkfifo(s.key, 0o600)
        threading.Thread(target=s.key.write_text, args=(key,), daemon=True).start()
        s.start().run("select pg_reload_conf()")
        assert s.metric("rustdb_encryption_master_key_error") == 0 and s.stop() == 0


def the_tools_open_and_repair_it() -> None:
    with Keyed(like=born, keyed=False) as s:
        words = [PROGRAM, "shell", "--data", "data", "--key-file", "master.key", "-Atc", "select count(*) from t"]
        done = subprocess.run(words, cwd=s.folder, capture_output=True, text=True, timeout=300, check=False)
        assert (done.stdout, done.stderr) == ("10000\n", ""), done
        with s.path("rustdb.conf").open("a") as conf:
            conf.write("encryption_key_file = '../master.key'\n")
        older = {page.object for page in s.pages()}
        s.start().run(f"create table victim as select {MARKED} || i from generate_series(1, 10000) i")
        assert s.stop() == 0
        s.break_pages(lambda page: page.object > max(older) and (page.ordinal, page.kind) == (3, TABLE))
        s.path("control").unlink()
        assert "The control file is missing or damaged" in s.repair()
        assert 9000 < int(s.value("select count(*) from victim")) < 10000 and s.state()[0] == "on"
        assert not s.marked_files()


def directories_of_an_earlier_release_are_encrypted() -> None:
    archives = sorted((ROOT.parent / "shared/compat").glob("a8aeede/*.tar.zst"))  # the release without encryption
    if not archives:
        raise tap.Skip("there is no ../shared/compat")
    for archive in archives:
        with Keyed() as s:
            s.locale, s.options = [], ("--key-file", str(s.key))
            subprocess.run(["tar", "--zstd", "--no-same-owner", "-xf", archive, "-C", s.folder], check=True)
            assert s.key_ids() == {0}
            s.start().run("select rustdb_encrypt()")
            s.await_on()
            s.kill()
            assert s.key_ids() == {1}
            assert not [name for name in ["data", *s.segments()] if b"template1" in s.path(name).read_bytes()]
            s.start()
            psql = ["psql", "-X", "-q", "-A", "-h", s.host, "-p", str(s.port), "-U", "postgres", "-f", "-"]
            answers = subprocess.run(psql, input=archive.with_name("queries.sql").read_bytes(), stdout=subprocess.PIPE,
                                     stderr=subprocess.STDOUT, timeout=300, check=False).stdout
            expected = archive.with_name(archive.name.replace(".tar.zst", ".expected")).read_bytes()
            assert answers == expected, set(answers.splitlines()) ^ set(expected.splitlines())


def the_manual_is_right() -> None:
    if not shutil.which("openssl"):
        raise tap.Skip("there is no program openssl")
    with Keyed(keyed=False) as s:
        manual.run("ENCRYPTION.md", s.start())
        assert "the keyring is now sealed with the first key of" in s.log() and s.state()[1] == "chacha20-poly1305"


with Keyed() as born:
    plant(born.start())
    assert born.stop() == 0
    tap.run(a_new_directory_is_born_encrypted, a_directory_is_converted_and_rotated,
            conversions_outlast_kills_under_load, a_wrong_or_missing_key_changes_nothing, a_lost_keyring_is_named,
            the_master_key_changes_by_reload_or_at_the_start, the_first_key_needs_a_master_key_that_still_exists,
            a_line_before_the_key_does_not_become_the_key, a_pipe_is_read_once, the_tools_open_and_repair_it,
            a_key_file_that_all_users_can_read_is_refused, directories_of_an_earlier_release_are_encrypted,
            the_manual_is_right)
