"""Somebody who types at a pseudo-terminal. The program is the first argument of the test."""
import fcntl
import os
import pty
import re
import select
import shutil
import struct
import subprocess
import sys
import tempfile
import termios
import time

PROGRAM = os.path.abspath(sys.argv[1])


class Typist:
    """with Typist("--data", DIR) as t: t.type("select 1;\\r"); t.see("1 row")"""

    def __init__(self, *args: str, home: str | None = None, command: list[str] | None = None) -> None:
        self.home = home or tempfile.mkdtemp(prefix="rustdb-home-")
        self.own_home = home is None
        self.screen, self.at = "", 0
        self.raw = ""  # the screen with its escape sequences
        ours, theirs = pty.openpty()
        env = {**os.environ, "HOME": self.home, "TERM": "xterm", "PAGER": "cat"}
        self.process = subprocess.Popen([*(command or [PROGRAM, "shell"]), *args],
                                        stdin=theirs, stdout=theirs, stderr=theirs, env=env,
                                        start_new_session=True,
                                        preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))
        fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
        os.close(theirs)
        self.fd = ours

    def __enter__(self) -> "Typist":
        return self

    def __exit__(self, *_: object) -> None:
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        os.close(self.fd)
        if self.own_home:
            shutil.rmtree(self.home)

    def type(self, text: str) -> None:
        os.write(self.fd, text.encode())

    def see(self, what: str, seconds: float = 60) -> str:
        """Waits until the text, new since the last call, matches; returns it up to there."""
        end = time.monotonic() + seconds
        while True:
            found = re.search(what, self.screen[self.at:])
            if found:
                text = self.screen[self.at:self.at + found.end()]
                self.at += found.end()
                return text
            if not select.select([self.fd], [], [], max(0, end - time.monotonic()))[0]:
                raise AssertionError(f"not seen: {what!r} in {self.screen[self.at:]!r}")
            try:
                self.read()
            except OSError:  # the other side has ended
                raise AssertionError(f"ended without {what!r}: {self.screen[self.at:]!r}") from None

    def read(self) -> None:
        more = os.read(self.fd, 65536).decode(errors="replace")
        self.raw += more
        self.screen += re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", more)

    def ask(self, text: str, what: str) -> str:
        """Types at an empty prompt."""
        self.type(text + "\r")
        return self.see(what)

    def ends(self, status: int = 0) -> None:
        got = self.process.wait(60)
        assert got == status, got

    def tab(self, text: str, what: str) -> str:
        """A Tab behind the text, once that is there: in one piece it would be taken for pasted."""
        if text:
            self.type(text)
            self.see(re.escape(text[-1]))
        self.type("\t")
        return self.see(what)
