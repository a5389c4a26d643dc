#!/usr/bin/python3
"""The wheel beside numpy, pyarrow, shapely and pyproj, in both orders of import, under conda and on Debian 13.

    tests/lib/test_wheel_neighbours.py BUILD WHEEL

Each library must give the answers that it gives without the other side. It needs micromamba, debootstrap and root.
Debian 13 has no pyarrow, so conda's environment runs on it too. The environment and the root stay in BUILD.
"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/clients"))
import conda  # noqa: E402
import tap  # noqa: E402

BUILD, WHEEL = (pathlib.Path(argument).resolve() for argument in sys.argv[1:])
NEIGHBOURS = ["numpy", "pyarrow", "shapely", "pyproj"]
DEBIAN_NEIGHBOURS = ["numpy", "shapely", "pyproj"]
DEBIAN = BUILD / "debian-13"
# The arguments are the root, two folders that keep their paths in it, and the command. All of it ends with the command.
INSIDE = """mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"
for folder in "$1" "$2"; do mkdir -p "$0$folder"; mount --bind "$folder" "$0$folder"; done
shift 2; exec chroot "$0" "$@" """


def run(*command):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=1800, check=False)
    assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout.strip()


def in_debian():
    """Returns the start of a command that runs in a minimal root of Debian 13."""
    ready = DEBIAN / "rustdb-ready"
    if not ready.exists():
        mirror = os.environ.get("MIRROR") or run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian",
                                                 "Identifier: Packages").split()[0]
        run("rm", "-rf", "--one-file-system", DEBIAN)
        # All suites share the script of sid, and debootstrap does not know those that are newer than itself.
        run("unshare", "--mount", "debootstrap", "--variant=minbase", "trixie", DEBIAN, mirror, "sid")
        apt = ["chroot", DEBIAN, "apt-get", "--yes", "--no-install-recommends", "-oAcquire::Check-Valid-Until=false"]
        run(*apt, "update")
        run(*apt, "install", *(f"python3-{name}" for name in DEBIAN_NEIGHBOURS))
        ready.touch()
    return ["unshare", "--mount", "--pid", "--kill-child", "sh", "-ec", INSIDE, DEBIAN, WORK, PROGRAMS.parent]


def compare(neighbours, *python, prefix=()):
    def answers(*modules):
        return json.loads(run(*prefix, "env", "-i", f"PYTHONPATH={WORK}", *python, WORK / "neighbours.py", *modules))

    apart = answers("rustdb") | answers(*neighbours)
    assert apart["rustdb"][-2:] == ["57014", "57014"]
    print(f"# GEOS {apart['rustdb'][0]} beside {apart['shapely'][0]}, PROJ {apart['rustdb'][1]} beside",
          apart["pyproj"][0])
    assert answers("rustdb", *neighbours) == apart
    assert answers(*neighbours, "rustdb") == apart


def under_conda(prefix=()):
    """An activated environment has the variable."""
    compare(NEIGHBOURS, f"PROJ_DATA={PROGRAMS.parent}/share/proj", PROGRAMS / "python", prefix=prefix)


def under_conda_with_its_libraries_first():
    compare(NEIGHBOURS, f"LD_LIBRARY_PATH={PROGRAMS.parent}/lib", PROGRAMS / "python")


def on_debian_13():
    compare(DEBIAN_NEIGHBOURS, "/usr/bin/python3", prefix=in_debian())


def under_conda_on_debian_13():
    under_conda(in_debian())


PROGRAMS = conda.environment(BUILD / "conda-neighbours", "python=3.12", "pip", *NEIGHBOURS)
if PROGRAMS is None or os.getuid() != 0:
    sys.exit("this test needs micromamba and root")
with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
    WORK = pathlib.Path(folder)
    run(PROGRAMS / "python", "-m", "pip", "install", "--no-index", "--no-deps", "--target", WORK, WHEEL)
    for script in "tests/lib/hosts/neighbours.py", "tests/support/geos_processes.py":
        shutil.copy(ROOT / script, WORK)
    tap.run(under_conda, under_conda_with_its_libraries_first, on_debian_13, under_conda_on_debian_13)
