"""What the benchmark needs of a program, and the tools with which a program's file provides it."""
import abc
import os
import pathlib
import subprocess

from clients import conda
from pgwire import Connection

from apps.user import HOST, User

DATABASE = "app"
Command = list[str | pathlib.Path]


class Program(abc.ABC):
    """The steps are `prepare`, `fill`, and then `log_in` and `visit` for each user. Only visits are measured."""
    name: str
    version: str
    client: str  # what sends its statements
    data: str
    visits: int  # of each user
    visit_counter = ""  # a query for a number that each visit raises by one, if there is one
    roles: tuple[str, ...] = ()  # that its dump names
    has_short_requests = False  # small tables, and a driver that prepares each call; such programs have own targets

    def __init__(self, installs: pathlib.Path, work: pathlib.Path, db: Connection, db_port: int, port: int,
                 database: str = DATABASE) -> None:
        """The program connects to `db_port`. It serves HTTP on `port`, and may take the next port too."""
        self.installs, self.work, self.db, self.db_port, self.port = installs, work, db, db_port, port
        self.database = database
        self.folder = installs / self.name.lower()
        self.url = f"http://{HOST}:{port}"
        self.db_url = f"postgresql://postgres@{HOST}:{db_port}/{database}"
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(work), "LANG": "C.UTF-8"}
        db.query(pathlib.Path(__file__).with_name("skew.sql").read_text(encoding="utf-8"))

    @abc.abstractmethod
    def prepare(self) -> Command:
        """Installs and configures the program, and returns the command that serves it."""

    @abc.abstractmethod
    def fill(self, admin: User) -> None:
        """Makes the data, while the program runs."""

    def log_in(self, user: User) -> None:
        """For programs that have accounts."""

    @abc.abstractmethod
    def visit(self, user: User) -> None:
        """Makes a round of typical requests. Each user has a thread."""

    def close(self) -> None:
        """Ends what `prepare` has started beside the program."""

    def from_conda(self, *packages: str) -> pathlib.Path:
        programs = conda.environment(self.folder, *packages)
        if programs is None:
            raise RuntimeError(f"{self.name} is installed with micromamba, which is missing")
        return pathlib.Path(programs)

    def run(self, *command: str | pathlib.Path) -> None:
        done = subprocess.run(command, cwd=self.work, env=self.environment, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{command[0]} failed:\n{done.stdout}")

    def append(self, name: str, text: str) -> pathlib.Path:
        """Adds to a file of the work folder, which need not exist."""
        path = self.work / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a", encoding="utf-8") as file:
            file.write(text)
        return path

    def column(self, sql: str) -> list[str]:
        return [row[0].decode() for row in self.db.query(sql)[-1].rows]

    def multiply(self, table: str, source: int | str, where: str = "true", /, **values: str) -> None:
        """Copies the table's last row that meets `where`, with SQL expressions in place of some of its values.

        There is a copy for each row `s` of the query `source`, or for each `n` from 1 to that number.
        """
        names = self.column(f"""
            select attname from pg_attribute where attrelid = '{table}'::regclass and attnum > 0
            and case when not attisdropped then pg_get_serial_sequence('{table}', attname) is null end""")
        items = {name: f'model."{name}"' for name in names} | values
        rows = f"select generate_series(1, {source}) n" if isinstance(source, int) else source
        done, = self.db.query(f"""
            insert into {table} ("{'", "'.join(items)}") select {", ".join(items.values())}
            from (select * from {table} where {where} order by 1 desc limit 1) model, ({rows}) s""")
        if done.tag == "INSERT 0 0":
            raise RuntimeError(f"{table} has no row to copy")
        self.db.query(f"analyze {table}")
