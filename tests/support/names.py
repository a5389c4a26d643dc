"""A network and host names of a test's own, in namespaces. No name server is asked."""
import os
import pathlib
import subprocess
import sys

HOSTS_BYTES = 2000


def run(*command):
    subprocess.run(list(map(str, command)), check=True)


def enter():
    """Starts the script again in new namespaces. False where that is not allowed."""
    if os.environ.get("RUSTDB_PRIVATE_NAMES") != str(os.getpid()):
        trial = "unshare -nm sh -c 'ip link add type bridge && ip link add type veth && mount -t tmpfs run /run'"
        if subprocess.run(trial, shell=True, capture_output=True, check=False).returncode != 0:
            return False
        os.environ["RUSTDB_PRIVATE_NAMES"] = str(os.getpid())
        os.execvp("unshare", ["unshare", "-nm", sys.executable, *sys.orig_argv[1:]])
    run("ip", "link", "set", "lo", "up")
    run("mount", "-t", "tmpfs", "run", "/run")
    for name, text in ("hosts", ""), ("nsswitch.conf", "hosts: files\npasswd: files\n"):
        pathlib.Path("/run", name).write_text(text, encoding="ascii")
        run("mount", "--bind", f"/run/{name}", f"/etc/{name}")
    return True


def publish(addresses):
    """Replaces all names. The file is never empty meanwhile."""
    with open("/run/hosts", "r+", encoding="ascii") as file:
        file.write("".join(f"{address} {name}\n" for name, address in addresses.items()).ljust(HOSTS_BYTES))
