"""Three nodes on slow disks, behind HAProxy."""
import contextlib
import os
import pathlib
import shutil
import struct
import subprocess
from collections.abc import Iterator
from typing import Any

from cluster import Node, restart_steps, wait_until
from harness.production_servers import READ_US, SYNC_US
from installs import unpacked
from lossy import LossyCluster
from server import free_port

MEMORY_LIMIT_MB, MAX_WAL_MB, RECOVERY_SECONDS = 256, 256, 180
# The manual's condition for the next step of a rolling restart.
ALL_CAUGHT_UP = restart_steps()[1]


@contextlib.contextmanager
def running(*command: str | pathlib.Path, **more: Any) -> Iterator["subprocess.Popen[bytes]"]:
    with subprocess.Popen(command, **more) as process:
        try:
            yield process
        finally:
            process.terminate()


def set_disk(node: Node, read_ms: int = 0, sync_ms: int = 0, full: bool = False, hung: bool = False) -> None:
    """Writes the Faults of slow_disk.c. The defaults are a sound disk."""
    with pathlib.Path(node.folder, "faults").open("r+b") as file:
        file.write(struct.pack("qqqq", 1000 * read_ms, 1000 * sync_ms, full, hung))


def files_of(node: Node) -> pathlib.Path:
    """Its data directory below the slow disk."""
    return pathlib.Path(node.folder, "device/data")


class Deployment(LossyCluster):
    """A node's folder is in `work`, and its log in `results`. Freezing is off, as it would shrink the data."""

    def __init__(self, build: pathlib.Path, work: pathlib.Path, results: pathlib.Path, pool_mb: int) -> None:
        settings = (f"buffer_pool_size={pool_mb}MB", f"memory_limit={MEMORY_LIMIT_MB}MB", "freeze_after=-1",
                    f"max_wal_size={MAX_WAL_MB}MB", "cluster_log_retention=512MB", "max_standby_streaming_delay=1min")
        super().__init__(str(build / "rustdb"), *(word for setting in settings for word in ("--set", setting)))
        self.build, self.work, self.results, self.disks = build, work, results, contextlib.ExitStack()

    def new_node(self, *options: str, data: str | None = None) -> Node:
        folder = self.work / f"db{len(self.nodes) + 1}"
        device, mount, log = folder / "device", folder / "mount", self.results / f"{folder.name}.log"
        device.mkdir(parents=True)
        mount.mkdir()
        log.write_bytes(b"")
        (folder / "log").symlink_to(log)
        (folder / "faults").touch()
        node = super().new_node(*options, data=str(folder))
        node.data = str(mount / "data")
        set_disk(node)
        disk = self.disks.enter_context(
            running(self.build / "bench/slow_disk", device, mount, str(READ_US), str(SYNC_US), folder / "faults"))
        with contextlib.suppress(PermissionError):  # a real disk does not wait for a processor
            os.setpriority(os.PRIO_PROCESS, disk.pid, -20)
        wait_until(mount.is_mount, "the slow disk, which needs /dev/fuse", 20)
        return node

    def repair(self) -> None:
        self.unblock()
        for node in self.nodes:
            set_disk(node)

    def await_catch_up(self) -> None:
        wait_until(lambda: self.leader().rows(ALL_CAUGHT_UP, timeout=20) == [("t",)], "all nodes to catch up",
                   RECOVERY_SECONDS)

    def await_health(self) -> None:
        """Afterwards any node may fail."""
        def is_healthy(node: Node) -> bool:
            node.check_alive()
            if node.is_ready("?role=leader"):
                return "\nrustdb_cluster_failure_tolerance 1\n" in (node.page("/metrics") or "")
            return bool(node.is_ready("?role=replica") and node.role())
        wait_until(lambda: all(map(is_healthy, self.nodes)), "three healthy nodes", RECOVERY_SECONDS)
        self.await_catch_up()

    def __exit__(self, *exception: object) -> None:
        with self.disks:
            self.repair()  # a process cannot end while it waits for a hung disk
            super().__exit__(*exception)


def haproxy_command(folder: pathlib.Path) -> list[str]:
    """The system's HAProxy, or else that of Debian 12, unpacked into the folder."""
    if installed := shutil.which("haproxy"):
        return [installed]
    unpacked(folder, "haproxy", "liblua5.3-0", "libopentracing-c-wrapper0", "libopentracing1")
    libraries = ":".join({str(path.parent) for path in folder.rglob("lib*.so.*")})
    return ["env", f"LD_LIBRARY_PATH={libraries}", str(folder / "usr/sbin/haproxy")]


@contextlib.contextmanager
def balancer(command: list[str], cluster: Deployment) -> Iterator[int]:
    """The manual's recipe, with HAProxy's default checks. Yields the port."""
    port, config = free_port(), cluster.work / "haproxy.cfg"
    servers = "\n".join(f"server {node.peer_host} {node.host}:{node.port} check" for node in cluster.nodes)
    config.write_text(f"""
        global
            maxconn 200
        defaults
            mode tcp
            timeout connect 5s
            timeout client 1h
            timeout server 1h
        frontend clients
            bind 127.0.0.1:{port}
            default_backend writes
        backend writes
            log stdout format iso local0
            option httpchk GET /ready?role=leader
            {servers}\n""", encoding="ascii")
    log = cluster.results / "haproxy.log"
    with log.open("wb") as file, running(*command, "-db", "-f", config, stdout=file, stderr=file):
        wait_until(lambda: "1 active" in log.read_text(encoding="utf-8"), f"HAProxy to find the leader: see {log}")
        yield port
