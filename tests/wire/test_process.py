"""The server as a process of the operating system: its user, signals, file modes, sockets and limits.

    tests/wire/test_process.py PROGRAM

Cases that need root or a tool that is not installed are skipped.
"""
import contextlib
import os
import pathlib
import platform
import pty
import resource
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

import server
import tap
from answers import value, wait_until
from pgwire import Connection, PgError

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(sys.argv[1])
NOBODY = 65534


def mode(path):
    return os.stat(path).st_mode & 0o777


def owners(folder):
    return {path.lstat().st_uid for path in [pathlib.Path(folder), *pathlib.Path(folder).rglob("*")]}


def run(*arguments, **more):
    return subprocess.run([str(a) for a in arguments], capture_output=True, text=True, check=False, timeout=120, **more)


def refusal(*options):
    done = run(PROGRAM, "serve", *options)
    assert done.returncode == 1, done
    return done.stderr


def need_root():
    if os.getuid() != 0:
        raise tap.Skip("needs root")


def need_tool(name):
    if shutil.which(name) is None:
        raise tap.Skip(f"needs {name}")


def uids(s):
    status = pathlib.Path(f"/proc/{s.process.pid}/status").read_text(encoding="ascii")
    return {int(uid) for line in status.splitlines() if line.startswith("Uid:") for uid in line.split()[1:]}


def login_as_nobody(s, **more):
    """Returns "in" or the SQLSTATE. The kernel notes the effective user of the moment of connecting."""
    os.seteuid(NOBODY)
    try:
        Connection(host=s.folder, port=s.port, **more).close()
        return "in"
    except PgError as e:
        return e.sqlstate
    except PermissionError:
        return "denied"
    finally:
        os.seteuid(0)


# ---- the user ----

def root_is_warned_and_can_hand_a_directory_over():
    need_root()
    with server.Server(PROGRAM) as s:
        s.connect().query("create table t as select 7 as a")
        wait_until(lambda: "running as root" in s.log())
        s.stop()
        # The folder around the data directory stays closed to the user.
        pathlib.Path(s.data, "rules").write_text("host all all 127.0.0.1/32 trust\n", encoding="ascii")
        outside = pathlib.Path(s.folder, "outside")
        outside.write_text("root's", encoding="ascii")
        os.symlink(outside, f"{s.data}/link")
        s.options = ("--run-as", "nobody", "--tls", "--set", "hba_file=rules")
        c = s.start().connect()
        os.unlink(f"{s.data}/link")
        assert uids(s) == owners(s.data) == {NOBODY} and outside.stat().st_uid == 0
        assert value(c, "select a from t") == "7" and value(c, "select count(*) from pg_hba_file_rules") == "1"
        assert value(c, "show data_directory") == os.path.realpath(s.data)
        try:
            c.query(f"copy t to '{outside}'")
        except PgError:
            pass
        assert outside.read_text(encoding="ascii") == "root's"
        assert s.stop() == 0
        assert "belongs to uid" in refusal("--data", s.data, "--run-as", "daemon")
        assert "not empty" in refusal("--data", s.folder, "--run-as", "nobody") and os.stat(s.folder).st_uid == 0


def root_leaves_no_files_of_its_own():
    need_root()
    with tempfile.TemporaryDirectory() as folder:
        s = server.Server(PROGRAM, "--set", f"log_file={folder}/named", data=folder)
        os.mkdir(s.data)
        os.chown(s.data, NOBODY, NOBODY)
        done = run(PROGRAM, "shell", "--data", s.data, "-c", "create table t (a int)")
        assert done.returncode == 0 and owners(s.data) == {NOBODY}, done
        with s:
            assert uids(s) == {NOBODY}
        pathlib.Path(s.data, "rustdb.conf").write_text(f"log_file = '{folder}/of_the_owner'", encoding="ascii")
        assert "Permission denied" in refusal("--data", s.data, "--port", s.port)


def root_opens_sockets_only_where_root_has_named():
    need_root()
    with tempfile.TemporaryDirectory() as folder:
        s = server.Server(PROGRAM, "--run-as", "nobody", data=folder)
        os.chmod(folder, 0o755)
        with s:
            Connection(host=folder, port=s.port).close()
        closed = pathlib.Path(folder, "closed")
        closed.mkdir(0o755)
        bystander = closed / f".s.PGSQL.{s.port}"
        bystander.write_text("root's", encoding="ascii")
        pathlib.Path(s.data, "rustdb.conf").write_text(f"unix_socket_directories = '{closed}'", encoding="ascii")
        assert "Permission denied" in refusal("--data", s.data, "--port", s.port)
        assert list(closed.iterdir()) == [bystander] and bystander.read_text(encoding="ascii") == "root's"


def a_database_of_roots_stays_so():
    need_root()
    with server.Server(PROGRAM) as s:
        s.stop()
        os.chown(s.data, NOBODY, NOBODY)
        assert uids(s.start()) == {0} and s.stop() == 0
        os.chown(s.data, 0, NOBODY)
        os.chmod(s.data, 0o770)
        assert run(PROGRAM, "check", s.data).returncode == 0 and mode(s.data) == 0o770


def only_a_known_user_can_be_named():
    with tempfile.TemporaryDirectory() as folder:
        assert "no user" in refusal("--data", f"{folder}/data", "--run-as", "no such user")
        assert os.getuid() == 0 or "only root" in refusal("--data", f"{folder}/data", "--run-as", "root")
        assert os.listdir(folder) == []


def make_run_works_below_a_closed_directory():
    with tempfile.TemporaryDirectory() as folder:
        os.symlink(PROGRAM, f"{folder}/rustdb")
        ours, theirs = pty.openpty()
        env = {"PATH": os.environ["PATH"], "HOME": folder, "PORT": str(server.free_port())}
        with subprocess.Popen([ROOT / "tools/run.sh", "./rustdb", "data"], cwd=folder, env=env,
                              stdin=theirs, stdout=theirs, stderr=theirs) as script:
            try:
                seen = b""
                for awaited, typed in ((b"postgres=#", b"select 6 * 7007;\n"), (b"42042", b"\\q\n")):
                    while awaited not in seen:
                        assert select.select([ours], [], [], 60)[0], seen
                        seen += os.read(ours, 4096)
                    os.write(ours, typed)
                assert script.wait(60) == 0 and f"console is at http://127.0.0.1:{env['PORT']}/".encode() in seen
            finally:
                script.terminate()
        assert owners(f"{folder}/data") == {os.getuid() or NOBODY}


# ---- files and signals ----

def the_log_is_private_and_rotates():
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder, "server.log")
        with server.Server(PROGRAM, "--set", f"log_file={path}") as s:
            c = s.connect()
            assert mode(path) == 0o600 and value(c, "show log_file_mode") == "0600"
            pathlib.Path(s.data, "rustdb.conf").write_text("log_file_mode = 0664", encoding="ascii")
            s.process.send_signal(signal.SIGHUP)
            wait_until(lambda: value(c, "show log_file_mode") == "0664")
            path.rename(path.with_suffix(".old"))
            s.process.send_signal(signal.SIGUSR1)
            s.process.send_signal(signal.SIGUSR2)
            wait_until(lambda: path.exists() and mode(path) == 0o664)
            assert value(c, "select 1") == "1" and s.stop() == 0
            assert "stopped" in path.read_text(encoding="utf-8")


def an_open_directory_is_closed():
    with tempfile.TemporaryDirectory() as folder:
        for before, after, warns in ((0o777, 0o700, True), (0o755, 0o700, False), (0o750, 0o750, False)):
            os.chmod(folder, before)
            done = run(PROGRAM, "shell", "--data", folder, "-c", "select 1")
            assert (done.returncode, mode(folder), "open to other users" in done.stderr) == (0, after, warns), done


def a_file_size_limit_is_a_full_disk():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("create table t (v text); alter table t alter v set storage external; insert into t values ('kept')")
        before = resource.prlimit(s.process.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(s.process.pid, resource.RLIMIT_FSIZE, (40 << 20, before[1]))
        try:
            c.query("insert into t select repeat(g::text, 200000) from generate_series(100, 200) g")
            raise AssertionError("the limit did not bite")
        except PgError as e:
            assert e.sqlstate == "53100", e
        resource.prlimit(s.process.pid, resource.RLIMIT_FSIZE, before)
        assert value(c, "insert into t values ('more'); select count(*) from t") == "2"


def a_refused_io_uring_is_replaced():
    need_tool("strace")
    if run("strace", "true").returncode != 0:
        raise tap.Skip("tracing is not allowed")
    with tempfile.TemporaryDirectory() as folder:
        data, trace = f"{folder}/data", pathlib.Path(folder, "trace")

        def work(*injection):
            done = run("strace", "-f", "--seccomp-bpf", "-o", trace, "-e", "trace=io_uring_setup,io_uring_enter",
                       *injection, PROGRAM, "shell", "--data", data, "-qAt", "-c",
                       "create table t as select generate_series(1, 20000) a", "-c", "checkpoint",
                       "-c", "select count(*) from t", "-c", "drop table t")
            assert done.returncode == 0 and done.stdout == "20000\n", done

        work("-e", "inject=io_uring_enter:error=EPERM")
        work("-e", "inject=io_uring_enter:error=ENOMEM:when=3+")  # after the probe
        assert "io_uring_setup" in trace.read_text(encoding="ascii")
        pathlib.Path(data, "rustdb.conf").write_text("io_uring = off", encoding="ascii")
        work()
        assert "io_uring" not in trace.read_text(encoding="ascii")
        assert run(PROGRAM, "check", data).returncode == 0


def an_old_processor_is_named():
    need_tool("qemu-x86_64")
    if platform.machine() != "x86_64" or "san.so" in run("ldd", PROGRAM).stdout:
        raise tap.Skip("needs a plain x86-64 build")
    with tempfile.TemporaryDirectory() as folder:
        done = run("qemu-x86_64", "-cpu", "qemu64", PROGRAM, "shell", "--data", folder, "-c", "select 1")
        assert done.returncode == 1 and "x86-64-v2" in done.stderr and os.listdir(folder) == [], done


# ---- Unix sockets ----

@contextlib.contextmanager
def server_with_sockets(folder, directories, *options):
    """Unlike server.Server it chooses the directories, and waits on the first."""
    s = server.Server(PROGRAM, data=folder)
    command = [PROGRAM, "serve", "--data", s.data, "--port", str(s.port), "--socket", directories, *options]
    with open(f"{folder}/log", "wb") as log:
        s.process = subprocess.Popen(command, stderr=log)
    try:
        wait_until(lambda: "ready for connections" in s.log() or s.process.poll() is not None)
        assert s.process.poll() is None, s.log()
        yield s
    finally:
        s.stop()


def sockets_follow_their_settings():
    with tempfile.TemporaryDirectory() as folder:
        places = [f"{folder}/data", f"{folder}/a,b"]  # the first is the data directory, and does not exist yet
        os.mkdir(places[1])
        group = NOBODY if os.getuid() == 0 else os.getgid()
        with server_with_sockets(folder, f'{places[0]} , "{places[1]}"', "--set", "unix_socket_permissions=0770",
                                 "--set", f"unix_socket_group={group}") as s:
            for place in places:
                assert value(Connection(host=place, port=s.port), "show unix_socket_permissions") == "0770"
                path = f"{place}/.s.PGSQL.{s.port}"
                assert (mode(path), os.stat(path).st_gid) == (0o770, group)
        assert os.listdir(places[1]) == []
        assert "does not exist" in refusal("--data", s.data, "--port", s.port, "--socket", places[1],
                                           "--set", "unix_socket_group=no such group")


def the_default_mode_trusts_nobody_new():
    need_root()
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        rules = pathlib.Path(folder, "rules")
        rules.write_text("local all all trust\n", encoding="ascii")
        with server_with_sockets(folder, folder) as s:
            s.connect().query("create role app login password 'secret'")
            assert login_as_nobody(s) == "28P01"
        for options in (["--listen", ""], ["--set", f"hba_file={rules}"]):
            with server_with_sockets(folder, folder, *options) as s:
                assert login_as_nobody(s) == "28P01" and login_as_nobody(s, user="app", password="secret") == "in"
        for permissions, answer in (("0777", "in"), ("0700", "denied")):
            with server_with_sockets(folder, folder, *options, "--set", f"unix_socket_permissions={permissions}") as s:
                assert login_as_nobody(s) == answer


def the_socket_of_another_server_is_left_alone():
    with tempfile.TemporaryDirectory() as folder:
        s = server.Server(PROGRAM, data=folder)
        options = ("--data", s.data, "--port", s.port, "--socket", folder)
        path = pathlib.Path(folder, f".s.PGSQL.{s.port}")
        lock = pathlib.Path(f"{path}.lock")
        with socket.socket(socket.AF_UNIX) as other:
            other.bind(str(path))
            other.listen()
            assert "in use by another server" in refusal(*options) and os.listdir(folder) == [path.name]
        as_postgresql = f"{os.getpid()}\n/somewhere\n0\n{s.port}\n{folder}\n"
        lock.write_text(as_postgresql, encoding="ascii")
        assert f"process {os.getpid()}" in refusal(*options) and lock.read_text(encoding="ascii") == as_postgresql
        lock.write_text(f"{os.getpid()}\nRustDB\n", encoding="ascii")  # a crash, and the pid was used again
        with s:
            Connection(host=folder, port=s.port).close()


def a_lone_client_seldom_wakes_the_watch():
    with server.Server(PROGRAM, "--set", "run_tokens=2") as s:
        c = s.connect()
        watch, = (task for task in pathlib.Path(f"/proc/{s.process.pid}/task").iterdir()
                  if (task / "comm").read_text(encoding="ascii") == "net watch\n")

        def wake_ups_per_second():
            def count():
                status = (watch / "status").read_text(encoding="ascii")
                return int(status.split("\nvoluntary_ctxt_switches:")[1].split()[0])
            before, begin = count(), time.monotonic()
            while time.monotonic() < begin + 0.5:
                c.query("select 1")
            return (count() - before) / (time.monotonic() - begin)

        wait_until(lambda: wake_ups_per_second() < 60)  # It is 200 with several clients.


tap.run(root_is_warned_and_can_hand_a_directory_over, root_leaves_no_files_of_its_own, only_a_known_user_can_be_named,
        root_opens_sockets_only_where_root_has_named, a_database_of_roots_stays_so,
        make_run_works_below_a_closed_directory, the_log_is_private_and_rotates, an_open_directory_is_closed,
        a_file_size_limit_is_a_full_disk, a_refused_io_uring_is_replaced, an_old_processor_is_named,
        sockets_follow_their_settings, the_default_mode_trusts_nobody_new, the_socket_of_another_server_is_left_alone,
        a_lone_client_seldom_wakes_the_watch)
