"""Finds the processes of rustdb-geos that work for a server or a host of the library. They are not its children."""
import contextlib
import os
import pathlib


def status_number(pid: int, name: str) -> int:
    return int(pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8").split(f"\n{name}:")[1].split()[0])


def processes_of(owner: int) -> list[int]:
    """Returns the launcher first, and then the workers."""
    parents = {}
    for command in (pathlib.Path("/proc", name, "cmdline") for name in os.listdir("/proc") if name.isdigit()):
        with contextlib.suppress(OSError):
            if command.read_bytes() == f"./rustdb-geos\0{owner}\0".encode():
                parents[int(command.parent.name)] = status_number(int(command.parent.name), "PPid")
    return sorted(parents, key=lambda pid: parents[pid] in parents)


def resident_mb(owner: int) -> float:
    """Returns the anonymous memory of a process, its launcher and its workers."""
    kilobytes = status_number(owner, "RssAnon")
    for pid in processes_of(owner):
        with contextlib.suppress(OSError, IndexError):  # It has just ended.
            kilobytes += status_number(pid, "RssAnon")
    return kilobytes / 1024
