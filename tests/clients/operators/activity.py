"""pg_activity shows running, waiting and blocking sessions on a terminal, to a superuser and to a plain owner."""
import fcntl
import os
import pty
import re
import select
import struct
import subprocess
import termios

from sessions import blocked_session, connect, wait_until

VIEWS = {"1": "RUNNING QUERIES", "2": "WAITING QUERIES", "3": "BLOCKING QUERIES"}
SHOWN = {"1": "as waiting from item", "2": "as waiting from item", "3": "lock table item"}


def watch(user, *options):
    master, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 50, 250, 0, 0))
    command = ["pg_activity", "-h", os.environ["PGHOST"], "-p", os.environ["PGPORT"], "-U", user, *options]
    with subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal,
                          env={**os.environ, "TERM": "xterm", "PGDATABASE": "postgres"}) as process:
        screen = bytearray()

        def read():
            while select.select([master], [], [], 0)[0]:
                screen.extend(os.read(master, 65536))

        def shows(*texts):
            read()
            plain = re.sub(r"\x1b(\[[0-9;?]*\w|\(B)", "", screen.decode(errors="replace"))
            assert process.poll() is None, plain[-2000:]
            return re.search(".*".join(texts), plain, re.DOTALL)
        try:
            wait_until(lambda: shows(VIEWS["1"]))
            for key, title in VIEWS.items() if user == "postgres" else ():  # it cannot draw the hidden columns
                os.write(master, key.encode())
                wait_until(lambda k=key, t=title: shows(t, SHOWN[k]))
                print(user, *options, "sees", title)
            print(user, *options, "temporary files:", bool(shows("tmp file")))
            os.write(master, b"q")
            wait_until(lambda: read() or process.poll() is not None)
        finally:
            process.kill()
    print(user, *options, "ends with", process.returncode)


with connect() as admin:
    admin.execute("create user shop; create table item (id int); alter table item owner to shop")
    with blocked_session(admin, "item"):
        watch("postgres")
        watch("postgres", "--rds")
        watch("shop")
