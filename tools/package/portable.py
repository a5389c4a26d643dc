"""Makes a folder of a finished build that runs with glibc 2.34, if it was built on Debian 12.

    bin/rustdb   include/rustdb.h   lib/librustdb.so.0   share/doc/rustdb/
    lib/rustdb/  the plug-in, all shared libraries but glibc's, OpenSSL's legacy provider, and the time zones

The libraries are those that the dynamic linker finds for the build, so a new dependency needs no line here. Each gets
another name: a Python or Node process that has loaded its own ICU or OpenSSL must neither lend us that nor get ours.
"""
import pathlib
import re
import shutil
import subprocess
import sys

import glibc

ROOT = pathlib.Path(__file__).resolve().parents[2]
GLIBC = re.compile(r"(ld-linux.*|lib(c|m|mvec|dl|rt|pthread|resolv|util|anl))\.so\.\d+")
ZONES = pathlib.Path("/usr/share/zoneinfo")
PKG_CONFIG = """prefix=${{pcfiledir}}/../..

Name: rustdb
Description: SQL database in your process, with the dialect of PostgreSQL
Version: {version}
Cflags: -I${{prefix}}/include
Libs: -L${{prefix}}/lib -Wl,-rpath,${{prefix}}/lib -lrustdb
"""


def output(*command: object) -> str:
    return subprocess.check_output([str(word) for word in command], text=True)


def version_of(program: pathlib.Path) -> str:
    return output(program, "--version").split()[1]


def libraries_of(binary: pathlib.Path) -> dict[str, pathlib.Path]:
    """All that are loaded with the binary, except glibc's, by their sonames."""
    listing = output("ldd", binary)
    if "not found" in listing:
        sys.exit(f"{binary} needs a library that is missing:\n{listing}")
    found = re.findall(r"^\s*(\S+) => (/\S+)", listing, re.MULTILINE)
    return {name: pathlib.Path(path) for name, path in found if not GLIBC.fullmatch(name)}


def private_name(soname: str) -> str:
    return soname.replace(".so", "-rustdb.so", 1)


def copy_binary(source: pathlib.Path, target: pathlib.Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    target.chmod(0o755)


def relink(binary: pathlib.Path, to_libraries: str) -> None:
    """Makes it need the private libraries, at the relative path `to_libraries`."""
    needed = [name for name in output("patchelf", "--print-needed", binary).split() if not GLIBC.fullmatch(name)]
    needs_compat = glibc.lower(binary)
    if needs_compat:
        output("patchelf", "--add-needed", glibc.COMPAT, binary)
    if needed:
        renames = [word for name in needed for word in ("--replace-needed", name, private_name(name))]
        output("patchelf", *renames, binary)
    if needed or needs_compat:
        output("patchelf", "--set-rpath", f"$ORIGIN{to_libraries}", binary)


def binaries_in(folder: pathlib.Path) -> list[pathlib.Path]:
    return [folder / "bin/rustdb", *(folder / "lib").rglob("*.so*")]


def oldest_glibc(folder: pathlib.Path) -> tuple[int, int]:
    """The oldest release of glibc that has every symbol that the folder's binaries use."""
    return max(map(glibc.needed_by, binaries_in(folder)))


def package_of(file: pathlib.Path) -> str:
    """Debian's package of the file. dpkg knows it either with or without /usr."""
    real = str(file.resolve())
    for path in real, real.removeprefix("/usr"):
        found = subprocess.run(["dpkg-query", "--search", path], capture_output=True, text=True, check=False)
        if found.returncode == 0:
            return found.stdout.split(":")[0]
    sys.exit(f"{file} belongs to no Debian package, so its licence is unknown")


def write_licences(build: pathlib.Path, foreign_files: list[pathlib.Path], doc: pathlib.Path) -> None:
    licences = doc / "licences"
    shutil.copytree("/usr/share/common-licenses", licences / "common-licenses")
    shutil.copyfile(ROOT / "LICENSE", doc / "LICENSE")
    shutil.copyfile(build / "rustdb-raft.notices", licences / "rustdb-raft.txt")
    console = re.search(r"-Dconsole=(/.*?)( -D|\n)", (build / "configured").read_text(encoding="utf-8"))
    if console:
        shutil.copyfile(pathlib.Path(console[1], "console-notices.txt"), licences / "console.txt")
    packages = sorted({package_of(file) for file in foreign_files})
    for package in packages:
        shutil.copyfile(f"/usr/share/doc/{package}/copyright", licences / f"{package}.txt")
    sources = output("dpkg-query", "--show", "--showformat", "${source:Package} (= ${source:Version})\n", *packages)
    sources += (build / "rustdb-raft.sources").read_text(encoding="utf-8")
    (licences / "SOURCES.txt").write_text(
        "The files of lib/rustdb come from these source packages of Debian, which https://snapshot.debian.org keeps.\n"
        "The shared libraries differ from Debian's only in their names, search paths and references to glibc,\n"
        f"and may be replaced. {glibc.COMPAT} is a part of RustDB.\n\n"
        + "".join(f"{line}\n" for line in sorted(set(sources.splitlines()))), encoding="utf-8")


def make_folder(build: pathlib.Path, folder: pathlib.Path) -> None:
    """Its only symbolic link is lib/librustdb.so, which wheels and npm's packages do without."""
    shutil.rmtree(folder, ignore_errors=True)
    program, library, private = folder / "bin/rustdb", folder / "lib/librustdb.so.0", folder / "lib/rustdb"
    provider = pathlib.Path(output("pkg-config", "--variable=modulesdir", "libcrypto").strip(), "legacy.so")
    version = version_of(build / "rustdb")
    curl = pathlib.Path(output("pkg-config", "--variable=libdir", "libcurl").strip(), "libcurl.so.4")
    libraries = {curl.name: curl} | libraries_of(curl)  # The program loads it on first use.
    for source, target, to_libraries in (
            (build / "rustdb", program, "/../lib/rustdb"),
            (build / f"librustdb.so.{version}", library, "/rustdb"),
            (build / "rustdb-raft.so", private / "rustdb-raft.so", ""),
            (provider, private / "ossl-modules/legacy.so", "/..")):
        libraries |= libraries_of(source)
        copy_binary(source, target)
        if target in (program, library):
            output("strip", "--strip-debug", target)  # Backtraces need the symbols.
        relink(target, to_libraries)
    for soname, source in libraries.items():
        target = private / private_name(soname)
        copy_binary(source, target)
        output("patchelf", "--set-soname", target.name, target)
        relink(target, "")
    glibc.build_compat(private)
    glibc.check(binaries_in(folder))

    shutil.copytree(ZONES, private / "zoneinfo", ignore=shutil.ignore_patterns("posix", "right", "localtime"))
    (folder / "lib/librustdb.so").symlink_to(library.name)
    shutil.copytree(ROOT / "include", folder / "include")
    (folder / "lib/pkgconfig").mkdir()
    (folder / "lib/pkgconfig/rustdb.pc").write_text(PKG_CONFIG.format(version=version), encoding="utf-8")
    doc = folder / "share/doc/rustdb"
    write_licences(build, [*libraries.values(), provider, ZONES / "Etc/UTC"], doc)
    output(sys.executable, ROOT / "tools/manual/stage.py", doc)
    assert version_of(program) == version
