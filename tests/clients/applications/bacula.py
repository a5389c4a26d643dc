"""Bacula installs its catalog with its own scripts, and backs up and restores a file whose name is not UTF-8.

Its three daemons listen on the loopback interface, on ports of their own. The variables PG* name the server.
"""
import contextlib
import os
import pathlib
import socket
import subprocess

import server
from answers import wait_until

PACKAGES = ("bacula-common", "bacula-common-pgsql", "bacula-console", "bacula-director", "bacula-director-pgsql",
            "bacula-fd", "bacula-sd", "liblzo2-2", "libwrap0")
NAMES = (b"plain.txt", b"caf\xe9.txt", "thé.txt".encode())
FOLDERS = 'WorkingDirectory = "{scratch}"; PidDirectory = "{scratch}"'
CONFIGURATIONS = {
    "bacula-dir": """
        Director {{ Name = dir; Password = secret; DirAddress = 127.0.0.1; DirPort = {ports[0]}; Messages = log
                    QueryFile = "/dev/null"; {folders} }}
        Catalog {{ Name = catalog; DbName = bacula; User = bacula; Password = secret
                   DbAddress = {host}; DbPort = {port} }}
        Messages {{ Name = log; append = "{scratch}/messages" = all; catalog = all }}
        Storage {{ Name = sd; Address = 127.0.0.1; SdPort = {ports[1]}; Password = secret; Device = disk
                   MediaType = File }}
        Client {{ Name = fd; Address = 127.0.0.1; FdPort = {ports[2]}; Password = secret; Catalog = catalog }}
        Pool {{ Name = pool; PoolType = Backup; LabelFormat = "volume" }}
        FileSet {{ Name = files; Include {{ Options {{ Signature = MD5 }}; File = "{scratch}/files" }} }}
        JobDefs {{ Name = common; Client = fd; FileSet = files; Storage = sd; Pool = pool; Messages = log }}
        Job {{ Name = save; JobDefs = common; Type = Backup; Level = Full }}
        Job {{ Name = restore; JobDefs = common; Type = Restore; Where = "{scratch}/restored" }}""",
    "bacula-sd": """
        Storage {{ Name = sd; SdAddress = 127.0.0.1; SdPort = {ports[1]}; {folders} }}
        Director {{ Name = dir; Password = secret }}
        Device {{ Name = disk; MediaType = File; ArchiveDevice = "{scratch}"; LabelMedia = yes; RandomAccess = yes
                  AutomaticMount = yes; RemovableMedia = no }}
        Messages {{ Name = log; director = dir = all }}""",
    "bacula-fd": """
        FileDaemon {{ Name = fd; FdAddress = 127.0.0.1; FdPort = {ports[2]}; {folders} }}
        Director {{ Name = dir; Password = secret }}
        Messages {{ Name = log; director = dir = all, !skipped, !restored }}""",
    "bconsole": "Director {{ Name = dir; Address = 127.0.0.1; DirPort = {ports[0]}; Password = secret }}",
}


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def back_up_and_restore(root: pathlib.Path, scratch: pathlib.Path) -> None:
    """`root` has the files of PACKAGES."""
    libraries = [root / "usr/lib/bacula", *root.glob("**/lib/*-linux-gnu")]
    environment = os.environ | {"LD_LIBRARY_PATH": ":".join(map(str, libraries)), "db_name": "bacula",
                                "db_user": "bacula", "db_password": "secret"}

    def run(*command, **options):
        return subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=True,
                              timeout=300, **options).stdout

    for script in "create_postgresql_database", "make_postgresql_tables", "grant_postgresql_privileges":
        output = run("sh", root / "usr/share/bacula-director" / script)
        assert b"ERROR" not in output, output
    ports = [server.free_port() for _ in range(3)]
    for name, text in CONFIGURATIONS.items():
        filled = text.format(scratch=scratch, ports=ports, folders=FOLDERS.format(scratch=scratch),
                             host=os.environ["PGHOST"], port=os.environ["PGPORT"])
        (scratch / f"{name}.conf").write_text(filled + "\n", encoding="utf-8")
    (scratch / "files").mkdir()
    for name in NAMES:
        (scratch / "files" / os.fsdecode(name)).write_bytes(name)

    with contextlib.ExitStack() as daemons:
        for name, port in zip(CONFIGURATIONS, ports):
            command = [root / "usr/sbin" / name, "-f", "-c", scratch / f"{name}.conf"]
            daemon = daemons.enter_context(subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL))
            daemons.callback(daemon.kill)
            wait_until(lambda d=daemon, p=port: d.poll() is not None or listens(p), name)
            assert daemon.poll() is None, f"{name} has ended"
        output = run(root / "usr/sbin/bconsole", "-c", scratch / "bconsole.conf",
                     input=b"run job=save yes\nwait\nrestore client=fd current select all done yes\nwait\n")
    messages = output + (scratch / "messages").read_bytes()
    assert b"Backup OK" in messages and b"Restore OK" in messages, messages.decode(errors="replace")
    restored = scratch / "restored" / scratch.relative_to("/") / "files"
    assert {os.fsencode(f.name): f.read_bytes() for f in restored.iterdir()} == {name: name for name in NAMES}
    assert set(NAMES) <= set(run("psql", "-XAt", "-d", "bacula", "-c", "select name from filename").splitlines())
