"""A connection whose errors are values, and that gives up on a server that does not answer."""
import dataclasses
import select
from collections.abc import Iterable

import psycopg2  # type: ignore[import]
from psycopg2 import extensions

SILENCE_SECONDS_MAX = 180
LOST, SILENT, TIMED_OUT, REFUSED = "lost", "silent", "57014", "0A000"
Row = tuple[str | None, ...]


def number(text: str | None, _cursor: object) -> str | None:
    if text and "." in text and "e" not in text:
        return text.rstrip("0").rstrip(".")
    return "0" if text == "-0" else text


# Values stay texts. Any one of several equal values may stand for a group, so scale and padding are removed.
extensions.string_types.clear()
extensions.register_type(extensions.new_type((701, 1700), "number", number))
extensions.register_type(extensions.new_type((1042,), "padded", lambda text, _: text and text.rstrip()))


@dataclasses.dataclass
class Answer:
    rows: list[Row] = dataclasses.field(default_factory=list)
    types: tuple[int, ...] = ()
    tag: str = ""
    error: str = ""  # an SQLSTATE, LOST or SILENT
    message: str = ""
    effects: list[Row] = dataclasses.field(default_factory=list)


class Client:
    def __init__(self, host: str, port: int, database: str, folder: str = "") -> None:
        """`folder` takes the place of $FOLDER in statements."""
        self.folder = folder
        self.connection = psycopg2.connect(
            host=host, port=port, dbname=database, user="postgres", sslmode="disable", async_=True,
            client_encoding="UTF8", options="-c timezone=UTC -c client_min_messages=error")
        self.wait()

    def wait(self) -> None:
        while (state := self.connection.poll()) != extensions.POLL_OK:
            poller = select.poll()
            poller.register(self.connection, select.POLLIN if state == extensions.POLL_READ else select.POLLOUT)
            if not poller.poll(SILENCE_SECONDS_MAX * 1000):
                raise TimeoutError

    def run_all(self, statements: Iterable[str]) -> Answer:
        """The rows of all the statements, or the first error."""
        answer = Answer()
        try:
            cursor = self.connection.cursor()
            for statement in statements:
                cursor.execute(statement.replace("$FOLDER", self.folder))
                self.wait()
                answer.tag = cursor.statusmessage
                if cursor.description:
                    answer.types = tuple(column.type_code for column in cursor.description)
                    answer.rows += cursor.fetchall()
        except psycopg2.Error as error:
            return Answer(error=error.pgcode or LOST, message=str(error).partition("\n")[0])
        except UnicodeDecodeError as error:
            return Answer(error="XX000", message=f"the answer is not UTF-8: {error}")
        except TimeoutError:
            self.close()
            return Answer(error=SILENT, message=f"no answer in {SILENCE_SECONDS_MAX} s")
        return answer

    def run(self, statement: str) -> Answer:
        return self.run_all([statement])

    def in_block(self) -> bool:
        return not self.connection.closed and self.connection.info.transaction_status != 0

    def brackets(self) -> tuple[str, str, str]:
        """The statements that begin, keep and undo a step."""
        if self.in_block():
            return "savepoint step", "release step", "rollback to step; release step"
        return "begin", "commit", "rollback"

    def attempt(self, settings: Iterable[str], statements: list[str], probe: str = "") -> Answer:
        """Runs the statements and the probe, and rolls them back."""
        begin, _, undo = self.brackets()
        answer = self.run_all(["; ".join([begin, *(f"set local {setting}" for setting in settings)]), *statements])
        if probe and not answer.error:
            seen = self.run(probe)
            answer.effects, answer.error, answer.message = seen.rows, seen.error, seen.message
        undone = self.run(undo)
        if undone.error == TIMED_OUT:
            undone = self.run(undo)
        if statements[0].startswith("prepare trial"):
            self.attempt([], ["deallocate trial"])
        return undone if undone.error and not answer.error else answer

    def close(self) -> None:
        self.connection.close()
