"""The servers that the benchmarks compare, with the same memory and processors, and what they cost."""
import os
import pathlib
import pwd
import re
import select
import shutil
import subprocess
import sys
import tempfile
import time

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[2] / folder) for folder in ("tools", "tests/support")]
import server  # noqa: E402
from pgwire import Connection, PgError  # noqa: E402

BIN = "/usr/lib/postgresql/15/bin/"
TICK = os.sysconf("SC_CLK_TCK")


def total_memory_mb():
    return os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") >> 20


MEMORY_MB = min(8192, total_memory_mb() // 2)
POOL_MB = MEMORY_MB // 4
# Both know these. Checkpoints come by the log's size, which is the same for both.
COMMON = {"max_connections": "1100", "work_mem": "64MB", "max_wal_size": "4GB", "checkpoint_timeout": "30min"}


def run_as(user, *command):
    """The command, for the user when we are root."""
    return ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", *command] if os.geteuid() == 0 else list(command)


def processes(pid):
    """A process and its living children."""
    found = [pid]
    for status in pathlib.Path("/proc").glob("[0-9]*/stat"):
        try:
            parent = int(status.read_text(encoding="ascii", errors="replace").rpartition(")")[2].split()[1])
        except OSError:
            continue
        if parent == pid:
            found.append(int(status.parent.name))
    return found


class System:
    """A server with a directory of its own, in temporary files; `with` starts and removes it."""
    name = ""
    session_settings = ()

    def __init__(self):
        self.host, self.port = "127.0.0.1", server.free_port()
        self.folder = tempfile.mkdtemp(prefix="rustdb-bench-")
        self.process = None

    def command(self):
        raise NotImplementedError

    def statement_process(self, connection):
        raise NotImplementedError

    def start(self):
        """Returns the seconds until the answer to a first query."""
        begin = time.monotonic()
        with open(f"{self.folder}/log", "ab") as log:
            self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/")
        while self.process.poll() is None:
            try:
                c = self.connect()
                c.query("select 1")
                took = time.monotonic() - begin
                c.close()
                return took
            except OSError:
                pass
            except PgError as e:  # "the database system is starting up"
                if e.sqlstate != "57P03":
                    raise
            time.sleep(0.001 + (time.monotonic() - begin) / 100)  # asking more often would take a processor from recovery
        raise RuntimeError(f"{self.name} did not start:\n" + pathlib.Path(self.folder, "log").read_text(encoding="utf-8")[-2000:])

    def stop(self):
        self.process.send_signal(self.gentle)
        self.process.wait(120)

    def restart_cold(self):
        """RustDB would refill its pool."""
        self.stop()
        pathlib.Path(self.folder, "data/pool_pages").unlink(missing_ok=True)
        self.start()

    def crash(self):
        """kill -9 of all its processes. They have ended afterwards: PostgreSQL does not start while one has its shared memory."""
        dying = []
        for pid in processes(self.process.pid):
            try:
                dying.append(os.pidfd_open(pid))
                os.kill(pid, 9)
            except ProcessLookupError:
                pass
        for fd in dying:
            select.select([fd], [], [])
            os.close(fd)
        self.process.wait()

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(self, kind, value, trace):
        if self.process is not None and self.process.poll() is None:
            self.stop()
        shutil.rmtree(self.folder, ignore_errors=True)

    def pid(self):
        return self.process.pid

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def connect(self, database="postgres"):
        return Connection(host=self.host, port=self.port, database=database, timeout=3600)

    def session(self):
        """A connection with the settings under which queries are compared."""
        c = self.connect()
        for setting in self.session_settings:
            c.query(setting)
        return c

    def do(self, *statements):
        c = self.connect()
        for sql in statements:
            c.query(sql)
        c.close()

    def settle(self):
        """Statistics, frozen rows and all dirty pages written, so that no work of the past is in what is measured next."""
        self.do("vacuum (freeze, analyze)", "checkpoint")

    def cpu_seconds(self):
        """User and system time of its processes, those too that have ended."""
        while True:  # the time of a child that ends meanwhile moves to its parent, and would be missed
            pids = processes(self.process.pid)
            total = self.cpu_seconds_of(pids)
            if all(os.path.exists(f"/proc/{pid}") for pid in pids):
                return total

    def cpu_seconds_of(self, pids):
        total = 0
        for pid in pids:
            try:
                fields = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii", errors="replace").rpartition(")")[2].split()
            except OSError:
                continue
            total += sum(map(int, fields[11:15] if pid == self.process.pid else fields[11:13]))
        return total / TICK

    def memory_mb(self):
        """Resident memory, what is shared among its processes counted once."""
        total = 0
        for pid in processes(self.process.pid):
            rollup = pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text(encoding="ascii")
            total += int(re.search(r"^Pss: +(\d+)", rollup, re.M).group(1))
        return total / 1024


class RustDB(System):
    name = "RustDB"
    gentle = 15
    session_settings = ("set max_parallel_workers_per_gather = 0",)

    def __init__(self, program):
        super().__init__()
        self.program = os.path.abspath(program)

    def settings(self):
        return {"buffer_pool_size": f"{POOL_MB}MB", "memory_limit": f"{POOL_MB}MB", **COMMON}

    def command(self):
        options = [word for name, value in self.settings().items() for word in ("--set", f"{name}={value}")]
        return [self.program, "serve", "--data", f"{self.folder}/data", "--port", str(self.port), "--socket", self.folder, *options]

    def statement_process(self, _):
        return self.process.pid


class PostgreSQL(System):
    name = "PostgreSQL 15"
    programs = BIN
    gentle = 2  # ends the sessions too
    initdb_options: tuple[str, ...] = ()
    session_settings = ("set max_parallel_workers_per_gather = 0", "set jit = off")

    def __init__(self):
        super().__init__()
        os.chmod(self.folder, 0o755)
        if os.geteuid() == 0:
            os.chown(self.folder, pwd.getpwnam("postgres").pw_uid, -1)
        subprocess.run(run_as("postgres", self.programs + "initdb", "-D", f"{self.folder}/data", "-U", "postgres", "--locale=C", "--encoding=UTF8", "--data-checksums", *self.initdb_options),
                       check=True, stdout=subprocess.DEVNULL, cwd="/")

    def settings(self):
        return {"shared_buffers": f"{POOL_MB}MB", "effective_cache_size": f"{MEMORY_MB * 3 // 4}MB", "full_page_writes": "on", **COMMON}

    def command(self):
        options = [word for name, value in self.settings().items() for word in ("-c", f"{name}={value}")]
        return run_as("postgres", self.programs + "postgres", "-D", f"{self.folder}/data", "-p", str(self.port), "-k", self.folder, *options)

    def statement_process(self, connection):
        return int(connection.query("select pg_backend_pid()")[-1].rows[0][0])


class PostgreSQL18(PostgreSQL):
    name = "PostgreSQL 18"

    def __init__(self, folder):
        self.programs = f"{folder}/bin/"
        super().__init__()

    @staticmethod
    def is_in(folder):
        """For the user who will run it."""
        try:
            done = subprocess.run(run_as("postgres", f"{folder}/bin/postgres", "--version"), capture_output=True, text=True, check=False, cwd="/")
        except OSError:
            return False
        return "(PostgreSQL) 18" in done.stdout


def pgbench(db, *arguments, database="postgres"):
    done = subprocess.run(["pgbench", "-h", db.host, "-p", str(db.port), "-U", "postgres", *arguments, database],
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"pgbench on {db.name}: {done.stderr[-1000:]}")
    return done.stdout


def thread_seconds(pid):
    """CPU time of the living threads of a process, to the nanosecond."""
    return sum(int((task / "schedstat").read_text(encoding="ascii").split()[0]) for task in pathlib.Path(f"/proc/{pid}/task").iterdir()) / 1e9


def timed_query(db, sql):
    """(rows, seconds, CPU seconds) of one statement, in one process without parallel workers."""
    c = db.session()
    pid = db.statement_process(c)
    cpu, begin = thread_seconds(pid), time.monotonic()
    rows = c.query(sql)[-1].rows
    took, cpu = time.monotonic() - begin, thread_seconds(pid) - cpu
    c.close()
    return rows, took, cpu
