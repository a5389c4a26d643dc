"""What the tests of damage share: data directories to break, and the commands that look at them."""
import collections
import os
import pathlib
import struct
import subprocess

from server import Server

PAGE = 16384
EXTENT_MAP, OBJECT_HEADER, OBJECT_SLOTS, TABLE, INDEX, OVERFLOW = 1, 2, 7, 8, 9, 10
Page = collections.namedtuple("Page", "offset object ordinal kind content")


class Directory(Server):
    """A server that is not started on entry, with a copy of another one's directory if that is given."""

    def __init__(self, program, *options, like=None):
        super().__init__(program, "--set", "autovacuum=off", "--set", "buffer_pool_size=16MB", *options)
        if like is not None:
            subprocess.run(["cp", "-a", "--sparse=always", like.data, self.data], check=True)

    def __enter__(self):
        return self

    def path(self, name):
        return pathlib.Path(self.data, name)

    def run(self, *statements, database="postgres"):
        """Runs each in a transaction of its own, and returns the rows of the last."""
        connection = self.connect(database=database)
        try:
            rows = [connection.query(s) for s in statements][-1][-1].rows
            return [tuple(value and value.decode() for value in row) for row in rows]
        finally:
            connection.close()

    def value(self, *statements):
        return self.run(*statements)[0][0]

    def command(self, *words, answer=""):
        """Exit status and output of `rustdb WORDS DIR`."""
        done = subprocess.run([self.program, *words, self.data], input=answer, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace", timeout=300)
        return done.returncode, done.stdout

    def refusal(self):
        """What the server says if it does not start. None: it runs."""
        before = len(self.log()) if os.path.exists(os.path.join(self.folder, "log")) else 0
        try:
            self.start()
        except RuntimeError:
            assert self.process.poll() == 1, f"the server ended with {self.process.poll()}:\n{self.log()[before:]}"
            return self.log()[before:]
        return None

    def repair(self):
        """Repairs the directory, which must then be whole; starts the server and returns the report."""
        status, report = self.command("repair", "--yes")
        assert status == 0, report
        status, output = self.command("check")
        assert status == 0, report + output
        self.start()
        return report

    def pages(self):
        """Those of the data file that have been written."""
        content = self.path("data").read_bytes()
        for offset in range(0, len(content), PAGE):
            number, owner, ordinal, kind = struct.unpack_from("<QQIB", content, offset + 24)
            if kind != 0 and number == offset // PAGE:
                yield Page(offset, owner, ordinal, kind, content[offset:offset + PAGE])

    def overwrite(self, name, offset, content):
        with open(self.path(name), "r+b") as file:
            file.seek(offset)
            file.write(content)

    def break_pages(self, test):
        """Damages the pages that pass the test, beyond the help of the doublewrite area."""
        chosen = [page for page in self.pages() if test(page)]
        assert chosen, "no page is to be damaged"
        for page in chosen:
            self.overwrite("data", page.offset + 9000, b"damaged!")
        self.overwrite("doublewrite", 0, bytes(512))
        return chosen

    def segments(self):
        return sorted(f"wal/{name}" for name in os.listdir(self.path("wal")))

    def find_in_log(self, text):
        """File and offset of the first place that has the text."""
        places = ((name, self.path(name).read_bytes().find(text)) for name in self.segments())
        return next(place for place in places if place[1] >= 0)
