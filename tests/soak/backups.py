"""The archive and the scheduled backups in the bucket, and the checks that use the program's commands."""
import contextlib
import datetime
import re
import subprocess
import time

from cluster import wait_until
from deployment import Deployment
from server import Server

ARCHIVE, BACKUPS = "s3://vault/soak/archive", "s3://vault/soak/backups"


def rustdb(cluster: Deployment, *arguments: str) -> str:
    done = subprocess.run([cluster.program, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=1800, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"rustdb {' '.join(arguments)}: {done.stdout[-2000:]}")
    return done.stdout


def turn_on(cluster: Deployment, endpoint: str, every_minutes: int) -> None:
    """On one ordinary connection. The credentials are in the environment of each node."""
    settings = {"s3_endpoint": endpoint, "archive_directory": ARCHIVE, "backup_directory": BACKUPS,
                "backup_schedule": f"*/{every_minutes} * * * *", "backup_full_interval": f"{3 * every_minutes}min",
                "backup_retention": f"{3 * every_minutes}min"}
    with contextlib.closing(cluster.leader().connect()) as db:
        for name, value in settings.items():
            db.query(f"ALTER SYSTEM SET {name} = '{value}'")
        db.query("SELECT pg_reload_conf()")
        wait_until(lambda: db.query("SELECT id FROM rustdb_backups WHERE state = 'done'")[-1].rows, "a backup", 600)


def age_seconds(listing: str) -> float:
    """Of the newest time in the output of a command."""
    newest = max(re.findall(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d", listing))
    return time.time() - datetime.datetime.fromisoformat(newest + "+00:00").timestamp()


def archive_age_seconds(cluster: Deployment) -> float:
    return age_seconds(rustdb(cluster, "archive", "list", ARCHIVE))


def backup_age_seconds(cluster: Deployment) -> float:
    return age_seconds(rustdb(cluster, "backup", "list", BACKUPS))


def restored(cluster: Deployment, name: str, backup: str) -> Server:
    """A server, not yet started, on a checked restore to the end of the archive."""
    (cluster.work / name).mkdir()
    server = Server(cluster.program, "--safe-mode", "--set", "backup_schedule=", "--set", "archive_directory=",
                    "--set", "buffer_pool_size=128MB", data=str(cluster.work / name))
    rustdb(cluster, "restore", "--check", "--backup", backup, "--archive", ARCHIVE, "--data", server.data)
    return server


def oldest_backup(cluster: Deployment) -> str:
    names = re.findall(r"^(\S+) +full ", rustdb(cluster, "backup", "list", BACKUPS), re.MULTILINE)
    return f"{BACKUPS}/{min(names)}"
