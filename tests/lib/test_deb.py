"""The Debian package: its content, and the program, library and service when they run from it. Installs nothing.

    tests/lib/test_deb.py BUILD_DIR
"""
import ctypes
import gzip
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tools/manual"))
import cluster  # noqa: E402
import links  # noqa: E402
import server  # noqa: E402
import tap  # noqa: E402
from pgwire import Connection, PgError  # noqa: E402


def run(*command, **more):
    done = subprocess.run([str(c) for c in command], capture_output=True, text=True, check=False, **more)
    assert done.returncode == 0, done
    return done.stdout


def has_its_files_and_dependencies():
    listing = run("dpkg-deb", "--contents", package)
    assert all(line.split()[1] == "root/root" for line in listing.splitlines()) and "usr/local" not in listing
    assert "./var" not in listing  # so that dpkg has no data to remove
    for name in ("/librustdb.a", "/librustdb.so.0 ", "/rustdb.h", "/rustdb.pc", "doc/rustdb/docs/start/INSTALL.md",
                 "share/rustdb/monitoring/alerts.yml", "share/rustdb/monitoring/dashboard.json",
                 "share/rustdb/proto/rustdb/v1/database.proto", "usr/lib/rustdb/rustdb-raft.so",
                 "usr/lib/rustdb/rustdb-spatial.so", "usr/lib/rustdb/rustdb-geos"):
        assert name in listing, name
    depends = run("dpkg-deb", "--field", package, "Depends")
    assert all(name in depends for name in ("adduser", "tzdata", "libc6 (>=", "libicu", "libssl", "libedit")), depends
    notices = (usr / "share/doc/rustdb/copyright").read_text(encoding="utf-8")
    assert all(name in notices for name in ("libpg_query", "PostgreSQL Global", "xxHash", "protobuf-c", "Snowball"))
    assert "etcd" in notices and "Go Authors" in notices
    assert "etcd (= " in run("dpkg-deb", "--field", package, "Built-Using")
    assert ("\npreact\n" in notices) == (b"/console/console.js" in (usr / "bin/rustdb").read_bytes())
    unit = (usr.parent / "lib/systemd/system/rustdb.service").read_text(encoding="utf-8")
    assert "\nRestart=on-failure\n" in unit and "\nUser=rustdb\n" in unit and "\nType=notify\n" in unit
    assert "libstemmer" not in depends
    assert os.access(usr.parent / re.search(r"^ExecStart=/(\S+)", unit, re.MULTILINE)[1], os.X_OK)


def the_links_of_its_manual_lead_somewhere():
    pages = list((usr / "share/doc/rustdb").rglob("*.md"))
    assert len(pages) > 60 and not list(links.broken(pages)), list(links.broken(pages))


def all_parts_have_the_version_of_the_release_notes():
    version = re.search(r"^## (\d\S*)", (ROOT / "CHANGELOG.md").read_text(encoding="utf-8"), re.MULTILINE)[1]
    assert run(usr / "bin/rustdb", "--version") == f"rustdb {version}\n"
    assert run("dpkg-deb", "--field", package, "Version").strip() == version
    library = ctypes.CDLL(str(next(usr.rglob("librustdb.so.0"))))
    library.rdb_version.restype = ctypes.c_char_p
    assert library.rdb_version().decode() == version


def complete(*words):
    script = ('. "$0"; COMP_WORDS=(rustdb "$@"); COMP_CWORD=$#; _rustdb; printf "%s\\n" "${COMPREPLY[@]}"')
    return run("bash", "-c", script, usr / "share/bash-completion/completions/rustdb", *words, cwd=usr).split()


def man_page_and_completion_follow_the_help():
    page = gzip.decompress((usr / "share/man/man1/rustdb.1.gz").read_bytes()).decode().replace("\\-", "-")
    commands = re.findall(r"^  (\w+)  ", run(usr / "bin/rustdb", "--help"), re.MULTILINE)
    assert {"serve", "shell", "check"} <= set(commands) <= set(complete(""))
    for command in commands:
        section = page.split(f".SS rustdb {command}\n")[1].split("\n.S")[0]
        flags = re.findall(r"^  (?:-., )?(--[\w-]+)", run(usr / "bin/rustdb", command, "--help"), re.MULTILINE)
        assert complete(command, "--") == flags and all(f"{flag}\\fR" in section for flag in flags), command
    assert complete("serve", "--data", "sh") == complete("serve", "--data", "=", "sh") == ["share"]
    assert complete("check", "sh") == ["share"] and complete("serve", "--port", "") == []
    assert complete("audit", "") == ["verify"] and complete("audit", "verify", "sh") == ["share"]


def a_program_builds_against_it():
    pc = next(usr.rglob("rustdb.pc"))
    env = {**os.environ, "PKG_CONFIG_PATH": str(pc.parent), "PKG_CONFIG_SYSROOT_DIR": str(usr.parent),
           "LD_LIBRARY_PATH": str(pc.parents[1])}
    flags = run("pkg-config", "--cflags", "--libs", "rustdb", env=env).split()
    run("gcc", ROOT / "examples/people.c", *flags, "-o", f"{folder}/people")
    assert "Ada" in run(f"{folder}/people", f"{folder}/embedded", env=env)


def connect_when_ready(process, **where):
    while process.poll() is None:
        try:
            return Connection(**where)
        except OSError:
            time.sleep(0.02)
    raise AssertionError("the service has ended")


def the_service_has_a_password_and_survives_a_kill():
    home, port = pathlib.Path(folder, "home"), server.free_port()
    home.mkdir()
    for query in ("create table t as select 7 a; table t", "table t"):
        command = [usr / "libexec/rustdb/service", home, "--socket", home, "--port", str(port)]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
            try:
                assert connect_when_ready(process, host=str(home), port=port).query(query)[-1].rows == [[b"7"]]
                Connection(port=port, password=(home / "initial-password").read_text(encoding="ascii").strip()).close()
                try:
                    Connection(port=port)
                    raise AssertionError("no password was asked for")
                except PgError as e:
                    assert e.sqlstate == "28P01", e
            finally:
                process.kill()
    assert (home / "initial-password").stat().st_mode & 0o777 == 0o600


def a_node_finds_the_plugin_or_says_that_it_is_missing():
    with cluster.Cluster(usr / "bin/rustdb", size=1) as one:
        assert one.leader().rows("SELECT count(*) FROM rustdb_nodes") == [("1",)]
    (usr / "lib/rustdb/rustdb-raft.so").unlink()
    done = subprocess.run([usr / "bin/rustdb", "serve", "--data", f"{folder}/node", "--port", str(server.free_port()),
                           "--cluster", f"127.0.0.1:{server.free_port()}"],
                          capture_output=True, text=True, check=False, timeout=60)
    assert done.returncode != 0 and "could not find rustdb-raft.so" in done.stderr, done


with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
    package = run(ROOT / "tools/package/build-deb.sh", sys.argv[1], folder).strip()
    run("dpkg-deb", "--extract", package, f"{folder}/root")
    usr = pathlib.Path(folder, "root/usr")
    tap.run(has_its_files_and_dependencies, the_links_of_its_manual_lead_somewhere,
            all_parts_have_the_version_of_the_release_notes,
            man_page_and_completion_follow_the_help, a_program_builds_against_it,
            the_service_has_a_password_and_survives_a_kill, a_node_finds_the_plugin_or_says_that_it_is_missing)
