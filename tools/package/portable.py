"""Makes a folder of a finished build that runs with glibc 2.34, if it was built on Debian 12.

    bin/rustdb   include/rustdb.h   lib/librustdb.so.0   share/doc/rustdb/
    lib/rustdb/  the plug-ins, the program rustdb-geos, all shared libraries but glibc's, OpenSSL's legacy provider,
                 time zones, and proj.db

The libraries are those that the dynamic linker finds for the build, so a new dependency needs no line here. Each gets
another name: a Python or Node process that has loaded its own ICU or OpenSSL must neither lend us that nor get ours.
For the same reason no symbol stays unique to the process (`unshare_symbols`).
"""
import pathlib
import re
import shutil
import struct
import subprocess
import sys
import tempfile

import glibc
from target import Target

ROOT = pathlib.Path(__file__).resolve().parents[2]
GLIBC = re.compile(r"(ld-linux.*|lib(c|m|mvec|dl|rt|pthread|resolv|util|anl))\.so\.\d+")
ELF_MACHINES = {62: "x86_64", 183: "aarch64"}
SYMBOL_BYTES, SYMBOL_INFO_AT = struct.calcsize("=IBBHQQ"), 4  # of Elf64_Sym
STB_GLOBAL, STB_GNU_UNIQUE = 1, 10
ZONES = pathlib.Path("/usr/share/zoneinfo")
PROJ_DATABASE = "/usr/share/proj/proj.db"
# PROJ reads and fetches grids with these. The folder has no grids, and Debian's libtiff needs a library under the GPL.
LEFT_OUT = re.compile(r"lib(tiff|curl-gnutls)\.so\.\d+")
# A GCC that is not Debian's brings its own versions of these. Debian's packages of them have the text of their licence.
GCC_RUNTIME = {"libstdc++.so.6": "libstdc++6", "libgcc_s.so.1": "libgcc-s1"}
PKG_CONFIG = """prefix=${{pcfiledir}}/../..

Name: rustdb
Description: SQL database in your process, with the dialect of PostgreSQL
Version: {version}
Cflags: -I${{prefix}}/include
Libs: -L${{prefix}}/lib -Wl,-rpath,${{prefix}}/lib -lrustdb
"""


def output(*command: object) -> str:
    return subprocess.check_output([str(word) for word in command], text=True)


def version_of(folder: pathlib.Path) -> str:
    return str(re.findall(r"Version: (\S+)", (folder / "lib/pkgconfig/rustdb.pc").read_text(encoding="utf-8"))[0])


def machine_of(folder: pathlib.Path) -> str:
    """The processor that the folder is for, as uname names it."""
    with open(folder / "bin/rustdb", "rb") as program:
        return ELF_MACHINES[int.from_bytes(program.read(20)[18:], "little")]


def libraries_of(system: Target, binary: pathlib.Path) -> dict[str, pathlib.Path]:
    """All that are loaded with the binary, except glibc's and those that only LEFT_OUT need, by their sonames."""
    listing = system.ldd(binary)
    if "not found" in listing:
        sys.exit(f"{binary} needs a library that is missing:\n{listing}")
    paths = dict(re.findall(r"^\s*(\S+) => (/\S+)", listing, re.MULTILINE))
    found: dict[str, pathlib.Path] = {}
    users = [binary]
    while users:
        for name in output("patchelf", "--print-needed", users.pop()).split():
            if name not in found and not GLIBC.fullmatch(name):
                found[name] = system.path(paths[name])
                users += [] if LEFT_OUT.fullmatch(name) else [found[name]]
    return found


def build_stand_in(system: Target, source: pathlib.Path, target: pathlib.Path) -> None:
    """A library with the functions of `source`. All return NULL, so nothing can be opened with it."""
    versions = dict(re.findall(r" FUNC .* (\w+)@@(\S+)", glibc.readelf("--dyn-syms", source)))
    with tempfile.NamedTemporaryFile("w", encoding="utf-8") as script:
        for version in sorted(set(versions.values())):
            names = "".join(f"{name};" for name in versions if versions[name] == version)
            print(f"{version} {{ {names} }};", file=script, flush=True)
        subprocess.run([*system.compiler, "-shared", "-fPIC", "-xc", "-", "-o", target,
                        f"-Wl,-soname,{target.name},--version-script,{script.name}"], text=True, check=True,
                       input="".join(f"void *{name}(void) {{ return 0; }}\n" for name in versions))


def private_name(soname: str) -> str:
    return soname.replace(".so", "-rustdb.so", 1)


def copy_binary(source: pathlib.Path, target: pathlib.Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    target.chmod(0o755)


def unshare_symbols(binary: pathlib.Path) -> None:
    """Makes its STB_GNU_UNIQUE symbols ordinary global ones, in place.

    The loader binds a unique symbol to the first definition in the process, whatever the library's name and scope. Two
    copies of libstdc++ would then share a part of their state, such as the numbers of the locales' facets."""
    ((offset, size),) = re.findall(r" DYNSYM +\w+ (\w+) (\w+)", glibc.readelf("--section-headers", binary))
    data = bytearray(binary.read_bytes())
    for at in range(int(offset, 16) + SYMBOL_INFO_AT, int(offset, 16) + int(size, 16), SYMBOL_BYTES):
        if data[at] >> 4 == STB_GNU_UNIQUE:
            data[at] = STB_GLOBAL << 4 | data[at] & 0xf
    binary.write_bytes(data)


def relink(binary: pathlib.Path, to_libraries: str) -> None:
    """Makes it need the private libraries, at the relative path `to_libraries`."""
    needed = [name for name in output("patchelf", "--print-needed", binary).split() if not GLIBC.fullmatch(name)]
    unshare_symbols(binary)
    needs_compat = glibc.lower(binary)
    if needs_compat:
        output("patchelf", "--add-needed", glibc.COMPAT, binary)
    if needed:
        renames = [word for name in needed for word in ("--replace-needed", name, private_name(name))]
        output("patchelf", *renames, binary)
    if needed or needs_compat:
        output("patchelf", "--set-rpath", f"$ORIGIN{to_libraries}", binary)


def binaries_in(folder: pathlib.Path) -> list[pathlib.Path]:
    return [folder / "bin/rustdb", folder / "lib/rustdb/rustdb-geos", *(folder / "lib").rglob("*.so*")]


def oldest_glibc(folder: pathlib.Path) -> tuple[int, int]:
    """The oldest release of glibc that has every symbol that the folder's binaries use."""
    return max(map(glibc.needed_by, binaries_in(folder)))


def package_of(root: pathlib.Path, file: pathlib.Path) -> tuple[str, str]:
    """Debian's package of a file below `root`, and its source. dpkg knows the file either with or without /usr."""
    query, real = ["dpkg-query", f"--admindir={root / 'var/lib/dpkg'}"], f"/{file.resolve().relative_to(root)}"
    for path in real, real.removeprefix("/usr"):
        found = subprocess.run([*query, "--search", path], capture_output=True, text=True, check=False)
        if found.returncode == 0:
            name = found.stdout.split(":")[0]
            return name, output(*query, "--show", "--showformat", "${source:Package} (= ${source:Version})\n", name)
    if file.name in GCC_RUNTIME:
        return GCC_RUNTIME[file.name], f"gcc (= {output('c++', '-dumpfullversion').strip()}), of https://gcc.gnu.org\n"
    sys.exit(f"{file} belongs to no Debian package, so its licence is unknown")


def write_licences(build: pathlib.Path, system: Target, foreign_files: list[pathlib.Path], doc: pathlib.Path) -> None:
    licences = doc / "licences"
    shutil.copytree("/usr/share/common-licenses", licences / "common-licenses")
    shutil.copyfile(ROOT / "LICENSE", doc / "LICENSE")
    shutil.copyfile(build / "rustdb-raft.notices", licences / "rustdb-raft.txt")
    console = re.search(r"-Dconsole=(/.*?)( -D|\n)", (build / "configured").read_text(encoding="utf-8"))
    if console:
        shutil.copyfile(pathlib.Path(console[1], "console-notices.txt"), licences / "console.txt")
    sources = (build / "rustdb-raft.sources").read_text(encoding="utf-8")
    for file in foreign_files:
        root = system.root if file.is_relative_to(system.root) else pathlib.Path("/")
        package, source = package_of(root, file)
        shutil.copyfile(root / f"usr/share/doc/{package}/copyright", licences / f"{package}.txt")
        sources += source
    (licences / "SOURCES.txt").write_text(
        "The files of lib/rustdb come from these source packages of Debian, which https://snapshot.debian.org keeps,\n"
        "unless a line names another origin.\n"
        "The shared libraries differ from Debian's only in their names, search paths, references to glibc and\n"
        "the binding of their unique symbols, and may be replaced.\n"
        f"{glibc.COMPAT} and the empty libtiff and libcurl-gnutls are parts of RustDB.\n\n"
        + "".join(f"{line}\n" for line in sorted(set(sources.splitlines()))), encoding="utf-8")


def make_folder(build: pathlib.Path, products: pathlib.Path, folder: pathlib.Path) -> None:
    """The program and the library come from `products`, which is the build or its optimised form.

    The folder's only symbolic link is lib/librustdb.so, which wheels and npm's packages do without."""
    system = Target(build)
    shutil.rmtree(folder, ignore_errors=True)
    program, library, private = folder / "bin/rustdb", folder / "lib/librustdb.so.0", folder / "lib/rustdb"
    provider = system.folder_of("libcrypto", "modulesdir") / "legacy.so"
    version = output(*system.emulator, products / "rustdb", "--version").split()[1]
    curl = system.folder_of("libcurl", "libdir") / "libcurl.so.4"
    libraries = {curl.name: curl} | libraries_of(system, curl)  # The program loads it on first use.
    for source, target, to_libraries in (
            (products / "rustdb", program, "/../lib/rustdb"),
            (products / f"librustdb.so.{version}", library, "/rustdb"),
            (build / "rustdb-raft.so", private / "rustdb-raft.so", ""),
            (build / "rustdb-spatial.so", private / "rustdb-spatial.so", ""),
            (build / "rustdb-geos", private / "rustdb-geos", ""),
            (provider, private / "ossl-modules/legacy.so", "/..")):
        libraries |= libraries_of(system, source)
        copy_binary(source, target)
        if target in (program, library):
            output(system.strip, "--strip-debug", target)  # Backtraces need the symbols.
        relink(target, to_libraries)
    for soname in list(filter(LEFT_OUT.fullmatch, libraries)):
        build_stand_in(system, libraries.pop(soname), private / private_name(soname))
    for soname, source in libraries.items():
        target = private / private_name(soname)
        copy_binary(source, target)
        if soname in GCC_RUNTIME:
            output(system.strip, "--strip-unneeded", target)
        output("patchelf", "--set-soname", target.name, target)
        relink(target, "")
    glibc.build_compat(system.compiler, private)
    glibc.check(binaries_in(folder))

    shutil.copytree(ZONES, private / "zoneinfo", ignore=shutil.ignore_patterns("posix", "right", "localtime"))
    (private / "proj").mkdir()
    shutil.copy(system.path(PROJ_DATABASE), private / "proj")
    (folder / "lib/librustdb.so").symlink_to(library.name)
    shutil.copytree(ROOT / "include", folder / "include")
    (folder / "lib/pkgconfig").mkdir()
    (folder / "lib/pkgconfig/rustdb.pc").write_text(PKG_CONFIG.format(version=version), encoding="utf-8")
    doc = folder / "share/doc/rustdb"
    write_licences(build, system, [*libraries.values(), provider, ZONES / "Etc/UTC", system.path(PROJ_DATABASE)], doc)
    output(sys.executable, ROOT / "tools/manual/stage.py", doc)
    assert output(*system.emulator, program, "--version").split()[1] == version
