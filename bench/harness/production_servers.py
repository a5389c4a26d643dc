"""RustDB and PostgreSQL 18 on a slow disk, with the same memory, and what can be read off them while they work."""
import contextlib
import mmap
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import time
import urllib.request
from collections.abc import Iterator
from typing import NamedTuple

from harness.systems import PostgreSQL18, RustDB, System

READ_US, SYNC_US = 1000, 3000
MB = 1 << 20
MAP_LOCKED = 0x2000


class Sizes(NamedTuple):
    pool_mb: int
    max_wal_mb: int


class Gauges(NamedTuple):
    wal_mb: float
    data_mb: float
    memory_mb: float
    dead_rows: float
    purge_lag_seconds: float | None  # PostgreSQL has no such figure


def disk_mb(folder: pathlib.Path) -> float:
    blocks = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                blocks += os.stat(os.path.join(parent, name)).st_blocks
    return blocks * 512 / MB


def read_seconds(path: pathlib.Path) -> float:
    """The median of repeated reads of the same bytes, which a cache would serve."""
    taken = []
    with open(path, "rb", buffering=0) as file:
        for _ in range(20):
            begin = time.monotonic()
            os.pread(file.fileno(), 512, 0)
            taken.append(time.monotonic() - begin)
    return statistics.median(taken)


class Server(System):
    """It loads its data on the real disk and with much memory. `sizes` is set while it runs on the slow disk."""
    wal_folder = probe_file = ""
    sizes: Sizes | None = None

    def files(self) -> pathlib.Path:
        return pathlib.Path(self.folder, "data" if self.sizes is None else "device")

    def data_mb(self) -> float:
        return disk_mb(self.files()) - disk_mb(self.files() / self.wal_folder)

    def purge_lag_seconds(self) -> float | None:
        return None

    def remove_dead_rows(self) -> None:
        raise NotImplementedError

    def clean_up(self) -> float:
        """Does the work that a load has left behind, and returns the seconds that it took."""
        begin = time.monotonic()
        self.remove_dead_rows()
        self.do("checkpoint")
        return time.monotonic() - begin

    def gauges(self, dead_rows: float) -> Gauges:
        while True:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError, AttributeError):  # a process has ended
                memory_mb = self.memory_mb()
                break
        return Gauges(disk_mb(self.files() / self.wal_folder), self.data_mb(), memory_mb, dead_rows,
                      self.purge_lag_seconds())

    @contextlib.contextmanager
    def device_in_memory(self) -> Iterator[None]:
        """So the real disk adds no latency of its own. Large files are locked in memory, if the limits allow it."""
        with contextlib.ExitStack() as locked, open(os.devnull, "wb") as nowhere:
            for path in filter(pathlib.Path.is_file, self.files().rglob("*")):
                with open(path, "rb") as file:
                    shutil.copyfileobj(file, nowhere, MB)
                    if file.tell() > MB and path.parent.name != self.wal_folder:
                        with contextlib.suppress(OSError):
                            locked.enter_context(
                                mmap.mmap(file.fileno(), 0, mmap.MAP_SHARED | MAP_LOCKED, mmap.PROT_READ))
            yield

    @contextlib.contextmanager
    def on_slow_disk(self, slow_disk: pathlib.Path, sizes: Sizes) -> Iterator[None]:
        """The server is stopped before and afterwards."""
        mount = self.files()
        self.sizes = sizes
        mount.rename(self.files())
        mount.mkdir()
        with self.device_in_memory(), \
                subprocess.Popen([slow_disk, self.files(), mount, str(READ_US), str(SYNC_US)]) as disk:
            try:
                with contextlib.suppress(PermissionError):  # a real disk does not wait for a processor
                    os.setpriority(os.PRIO_PROCESS, disk.pid, -20)
                while not mount.is_mount() and disk.poll() is None:
                    time.sleep(0.01)
                if disk.poll() is not None or read_seconds(mount / self.probe_file) < READ_US / 1e6:
                    raise RuntimeError("the slow disk does not work; it needs /dev/fuse")
                self.start()
                yield
            finally:
                if self.is_running():
                    self.stop()
                disk.terminate()


def shared_settings(sizes: Sizes) -> dict[str, str]:
    return {"max_connections": "100", "max_wal_size": f"{sizes.max_wal_mb}MB", "max_parallel_workers_per_gather": "0"}


class Own(Server, RustDB):
    wal_folder, probe_file = "wal", "control"

    def settings(self) -> dict[str, str]:
        if self.sizes is None:
            return dict(super().settings())
        return {"buffer_pool_size": f"{self.sizes.pool_mb}MB", "memory_limit": "512MB", **shared_settings(self.sizes)}

    def purge_lag_seconds(self) -> float | None:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.host}:{self.port}/metrics") as response:
            found = re.search(r"^rustdb_purge_lag_seconds (\S+)", response.read().decode(), re.M)
        return float(found[1]) if found else None

    def remove_dead_rows(self) -> None:
        """Any VACUUM purges all tables. One of `account` would also scan it for space that a crash has lost."""
        self.do("vacuum pg_am")


class Peer(Server, PostgreSQL18):
    wal_folder, probe_file = "pg_wal", "PG_VERSION"

    def settings(self) -> dict[str, str]:
        if self.sizes is None:
            return dict(super().settings())
        pool = f"{self.sizes.pool_mb}MB"
        return {"shared_buffers": pool, "effective_cache_size": pool, "jit": "off", "io_workers": "16",
                "effective_io_concurrency": "64", "maintenance_io_concurrency": "64", "wal_buffers": "16MB",
                "wal_init_zero": "off", **shared_settings(self.sizes)}

    def remove_dead_rows(self) -> None:
        self.do("vacuum (index_cleanup on, truncate off, buffer_usage_limit 0) account")
