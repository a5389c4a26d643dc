"""The scripts that install packages and build the plug-in and earlier releases, with stand-ins for what they call."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile

import tap

TOOLS = pathlib.Path(__file__).resolve().parents[3] / "tools"
STAND_INS = {
    "bin/id": 'echo "${USER_ID:-1000}"',
    "bin/dpkg-query": """case $2 in *Version*) echo "$VERSION"; exit ;; esac
        for p; do case " $ABSENT " in *" $p "*) ;; *) echo "installed $p" ;; esac; done""",
    "bin/apt-cache": r"""echo asked apt >&2; for p in $OFFERED; do printf '%s:\n  Candidate: %s\n' $p "$NEW"; done""",
    "bin/apt-get": "exit 1",
    "bin/rpm": 'for p; do case " $ABSENT " in *" $p "*) exit 1 ;; esac; done',
    "bin/dnf": 'echo "ran dnf $*"',
    "bin/make": """echo built; mkdir "$2/build"; cd "$2/build"; touch rustdb-raft.so
        echo '[ -z "${BROKEN-}" ]' >rustdb""",
    "bin/go": """[ "$1" = build ] || exit 0
        echo "built $GOARCH $CC"; while [ "$1" != -o ]; do shift; done; touch "$2" """,
    "tools/name_missing.sh": "",
}


@contextlib.contextmanager
def tree():
    """Yields a folder, and a function that runs a command in it and returns what that prints."""
    with tempfile.TemporaryDirectory() as name:
        top = pathlib.Path(name)
        scripts = {file: f"#!/bin/sh\n{text}\n" for file, text in STAND_INS.items()}
        for file in "install-deps.sh", "build_release.sh", "raft_plugin.sh":
            scripts["tools/" + file] = (TOOLS / file).read_text().replace("/usr/bin/go", f"{top}/bin/go")
        scripts["tools/sources.py"] = "import os, sys\nos.makedirs(sys.argv[2] + '/raft', exist_ok=True)\n"
        for file, text in scripts.items():
            (top / file).parent.mkdir(exist_ok=True)
            (top / file).write_text(text)
            (top / file).chmod(0o755)

        def run(command, status=0, **variables):
            env = {"PATH": f"{top}/bin:{os.environ['PATH']}", "HOME": name, "OS_RELEASE": f"{top}/os"} | variables
            done = subprocess.run(command, shell=True, cwd=top, env=env, text=True, capture_output=True, check=False)
            assert done.returncode == status, done
            return done.stdout + done.stderr

        yield top, run


def apt_chooses_the_names():
    with tree() as (top, run):
        for system, status in ("ID=debian", 1), ("ID=ubuntu\nID_LIKE=debian", 0), ("ID=mint\nID_LIKE=ubuntu", 0):
            (top / "os").write_text(system)
            assert run("tools/install-deps.sh cross", ABSENT="libllhttp-dev") == ""
            for offered in "libllhttp-dev node-llhttp", "node-llhttp":
                said = run("tools/install-deps.sh oracle", status, ABSENT="libllhttp-dev node-llhttp postgresql-15",
                           OFFERED=offered, NEW="1")
                assert said.endswith(f"sudo apt-get install --no-install-recommends {offered.split()[0]}\n"), said


def apt_waits_for_a_lock_but_not_for_other_errors():
    with tree() as (top, run):
        (top / "os").write_text("ID=debian")
        (top / "bin/sleep").symlink_to("/bin/true")
        (top / "bin/apt-get").write_text("""#!/bin/sh
            [ -e "tried-$2" ] || { touch "tried-$2"; echo "E: ${ERROR:-Could not get lock} of $2" >&2; exit 100; }
            echo "ran $2" """)
        command = "USER_ID=0 ABSENT=meson OFFERED=meson NEW=1 tools/install-deps.sh"
        run("sed -i s,/usr/sbin/policy-rc.d,policy,\\;s,/etc/postgresql-common,etc, tools/install-deps.sh")
        said = run(command)
        assert said.count("Waiting") == 2 and "lock of update" in said and "ran install" in said, said
        assert run("rm tried-*; " + command, 1, ERROR="No mirror").endswith("E: No mirror of update\n")


def a_compiler_that_apt_lacks_is_named():
    with tree() as (top, run):
        (top / "os").write_text("ID=debian")
        for program, text in ("cc", "echo 12"), ("apt-get", 'echo "ran $*"'):
            (top / "bin" / program).write_text(f"#!/bin/sh\n{text}\n")
            (top / "bin" / program).chmod(0o755)
        run("sed -i s,/usr/sbin/policy-rc.d,policy,\\;s,/etc/postgresql-common,etc, tools/install-deps.sh")
        command = "ABSENT='g++-16 clang-22' NEW=1 tools/install-deps.sh"
        for user in "0", "1000":
            said = run(command, 1, USER_ID=user, OFFERED="clang-16")
            assert "bookworm-security" in said and "install" not in said, said
        for offered in "g++-16", "clang-22":
            assert f"Pattern-Only=true {offered}\n" in run(command, USER_ID="0", OFFERED=offered)


def an_old_oracle_is_noticed():
    if not shutil.which("dpkg"):
        raise tap.Skip("dpkg compares the versions")
    with tree() as (top, run):
        (top / "os").write_text("ID=debian")
        command = "OFFERED=postgresql-15 tools/install-deps.sh oracle"
        assert "install postgresql-15" in run(command, VERSION="15.8-1", NEW="15.20-1")
        assert "install" not in run(command, VERSION="15.8-1", NEW="15.18-1")
        assert run(command, VERSION="15.20-1", NEW="15.21-1") == ""


def dnf_installs_or_is_named():
    with tree() as (top, run):
        (top / "os").write_text("ID=fedora")
        command, absent = "tools/install-deps.sh plugin", "pkgconfig(yajl) golang"
        assert run(command) == ""
        assert run(command, ABSENT=absent).endswith("sudo dnf install 'pkgconfig(yajl)' 'golang'\n")
        last = run(command, ABSENT=absent, USER_ID="0").splitlines()[-1]
        assert last.startswith("ran dnf install -y") and last.endswith(absent), last


def a_release_is_built_once():
    with tree() as (top, run):
        run("git init -q && git add tools && git -c user.name=a -c user.email=a@example.org commit -qm release")
        build = "tools/build_release.sh HEAD "
        said = [run(build + rest) for rest in ("a", "a", "b", "b -Dx=1", "a -Dx=1")]
        assert said == ["built\n", "", "", "built\n", ""]
        assert (top / "b/rustdb-raft.so").exists()
        assert run(build + "a", CC="echo another") == run(build + "a", BROKEN="1") == "built\n"
        assert run(build + "c", XDG_CACHE_HOME="/dev/null") == "built\n"


def the_plugin_follows_its_target_and_pins():
    with tree() as (top, run):
        shutil.copytree(TOOLS.parent / "src/raft/plugin", top / "src/raft/plugin")
        build = "tools/raft_plugin.sh build out"
        assert "built  gcc" in run(build) and run(build) == ""
        assert "built" in run("echo >>tools/sources.py && " + build)
        assert "built arm64 gcc" in run(build, GOARCH="arm64")
        assert "built arm64 cross" in run(build, GOARCH="arm64", PLUGIN_CC="cross")


tap.run(apt_chooses_the_names, apt_waits_for_a_lock_but_not_for_other_errors, a_compiler_that_apt_lacks_is_named,
        an_old_oracle_is_noticed, dnf_installs_or_is_named, a_release_is_built_once,
        the_plugin_follows_its_target_and_pins)
