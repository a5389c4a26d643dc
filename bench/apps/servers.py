"""The servers on which programs are recorded and replayed."""
import pathlib
import subprocess

from harness.systems import PostgreSQL18, RustDB, System

from apps.program import DATABASE, Program

SETTINGS = {"max_connections": "100"}


class Ours(RustDB):
    def __init__(self, program: pathlib.Path, port: int) -> None:
        super().__init__(program)
        self.port = port

    def settings(self) -> dict[str, str]:
        return {**super().settings(), **SETTINGS}

    def command(self) -> list[str]:
        return [*super().command(), "--locale", "C"]


class Theirs(PostgreSQL18):
    initdb_options = ("--auth=trust", "--no-sync")

    def __init__(self, folder: pathlib.Path, port: int) -> None:
        super().__init__(folder)
        self.port = port

    def settings(self) -> dict[str, str]:
        return {**super().settings(), **SETTINGS, "listen_addresses": self.host, "jit": "off"}


def address(db: System) -> str:
    return f"host={db.host} port={db.port} user=postgres dbname={DATABASE}"


def create_database(db: System, program: type[Program]) -> None:
    db.do(f"create database {DATABASE}", *(f"create role {role}" for role in program.roles))


def restore(db: System, program: type[Program], psql: pathlib.Path, dump: pathlib.Path) -> None:
    """Leaves no work of the load for the time that is measured."""
    create_database(db, program)
    subprocess.run([psql, "-Xq", "-v", "ON_ERROR_STOP=1", "-c", "set synchronous_commit = off", "-f", dump,
                    "-c", "vacuum (freeze, analyze)", "-c", "checkpoint", address(db)],
                   stdout=subprocess.DEVNULL, check=True)
