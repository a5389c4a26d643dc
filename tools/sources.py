#!/usr/bin/python3
"""The sources of others that the build pins, and how it gets them.

    tools/sources.py PACKAGE FOLDER     unpacks the pinned files of PACKAGE as FOLDER, unless that exists
    tools/sources.py FILE.wrap          puts its archive where Meson unpacks it
    tools/sources.py --name PACKAGE     prints "PACKAGE (= VERSION)", as Debian's Built-Using has it

A pin is a checksum of the content that the build uses, so an archive may come from anywhere and be packed anew.
The first archive that fits the pin is taken, from:
  1. the cache, ${XDG_CACHE_HOME:-~/.cache}/rustdb, which all checkouts share; to build offline, put the file there
  2. the mirrors of Debian that apt is configured for
  3. its makers
  4. Debian's own servers, and its archive of former releases
"""
import configparser
import contextlib
import dataclasses
import fnmatch
import hashlib
import http.client
import lzma
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import urllib.request
import zlib
from collections.abc import Callable, Iterator
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[1]
APT_HELPER = "/usr/lib/apt/apt-helper"
UNPACKED_BYTES_MAX = 1 << 29
# What a failed download, or an archive with any other content, can raise.
FAILURES = (OSError, EOFError, ValueError, LookupError, http.client.HTTPException, tarfile.TarError, lzma.LZMAError,
            zlib.error)


class Mirror(NamedTuple):
    url: str
    is_security: bool = False


PUBLIC_MIRRORS = [Mirror(f"https://{host}.debian.org/debian{suffix}/", bool(suffix))
                  for host in ("deb", "archive") for suffix in ("", "-security")]


def checksum_of_files(folder: pathlib.Path) -> str:
    names = sorted(str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file())
    lines = (f"{hashlib.sha256((folder / name).read_bytes()).hexdigest()}  {name}\0" for name in names)
    return hashlib.sha256("".join(lines).encode()).hexdigest()


@dataclasses.dataclass(frozen=True)
class Source:
    package: str  # Debian's source package
    version: str  # with Debian's revision, if Built-Using names it
    url: str  # of its makers' archive
    members: str  # patterns of the files to unpack, without the archive's top folder
    pin: str
    checksum: Callable[[pathlib.Path], str] = checksum_of_files  # of the unpacked files
    suite: str = ""  # if set, other versions may fit too, and this suite of Debian is asked for its current one

    @property
    def archive(self) -> str:
        return f"{self.package}_{re.sub(r'-[0-9]+$', '', self.version)}.orig.tar.{self.url.rpartition('.')[2]}"


SOURCES = {source.package: source for source in (
    Source("snowball", "2.2.0-2", "https://github.com/snowballstem/snowball/archive/refs/tags/v2.2.0.tar.gz",
           "COPYING algorithms/*.sbl compiler/*.[ch] include/*.h libstemmer/libstemmer_c.in runtime/*.[ch]",
           "c9c9ebf873c685e4f39cfc9cc5592c1a84819c44032e468b8eb370dc4d10aba2"),
    Source("postgresql-15", "15.18", "https://ftp.postgresql.org/pub/source/v15.18/postgresql-15.18.tar.bz2",
           "src/backend/regex/regc_[cln]*.c src/backend/regex/regcomp.c src/backend/regex/rege_dfa.c "
           "src/backend/regex/regerror.c src/backend/regex/regexec.c src/backend/regex/regfree.c "
           "src/include/regex/*.h",
           "fb7b0d3c8ec9cc28db6ab5af3574578afacafda24d73fc5ba75bdd9ec590e974", suite="bookworm"),
    Source("glibc", "2.36", "https://ftp.gnu.org/gnu/glibc/glibc-2.36.tar.xz",
           "localedata/locales/*_[A-Z][A-Z] localedata/locales/iso14651_t1 localedata/locales/iso14651_t1_common",
           "3a2873444d47bc6b42d9dcf4d5be913b9c6085d12f6005edef01a4b19fa384d4"),
    Source("etcd", "3.4.23-4", "https://github.com/etcd-io/etcd/archive/refs/tags/v3.4.23.tar.gz",
           "LICENSE NOTICE raft/*.go",
           "d3d4830190a46de6be4925f0613add5af6683a8016cf79beaf2b67314519ca83"),
    Source("golang-gogoprotobuf", "1.3.2-3", "https://github.com/gogo/protobuf/archive/refs/tags/v1.3.2.tar.gz",
           "LICENSE gogoproto/*.go proto/*.go protoc-gen-gogo/descriptor/*.go",
           "d91b3080954f6524aeab2ee95a5e6615a0a65a66fba487b6e8a62677d4792f76"),
    Source("golang-github-golang-protobuf-1-3", "1.3.5-4",
           "https://github.com/golang/protobuf/archive/refs/tags/v1.3.5.tar.gz", "LICENSE proto/*.go",
           "8ddfbeb9af98dc563a2f69852389d5ef69511e1edeae393dd6db08167ba12e7d"),
)}


# ---- where archives are ----

def cache() -> pathlib.Path:
    home = pathlib.Path(os.environ.get("HOME") or ROOT / "subprojects/packagecache")
    return pathlib.Path(os.environ.get("XDG_CACHE_HOME") or home / ".cache").absolute() / "rustdb"


def apt_mirrors() -> list[Mirror]:
    if not shutil.which("apt-get"):
        return []
    listed = subprocess.run(["apt-get", "indextargets", "--format", "$(REPO_URI) $(LABEL)"], capture_output=True,
                            text=True, check=False).stdout
    found = re.findall(r"^(\S+) Debian(-Security)?$", listed, re.M)
    return list(dict.fromkeys(Mirror(url, bool(security)) for url, security in found))


def download(url: str, file: pathlib.Path) -> None:
    """apt downloads from its own mirrors, since it may have a proxy, a password or a transport for them."""
    file.unlink(missing_ok=True)
    if not url.startswith("file:") and os.path.exists(APT_HELPER) and any(url.startswith(m.url) for m in apt_mirrors()):
        done = subprocess.run([APT_HELPER, "-o", "APT::Sandbox::User=root", "download-file", url, str(file)],
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise OSError(done.stderr.partition("\n")[0].rpartition(url)[2].strip())
        return
    with urllib.request.urlopen(url, timeout=30) as response, file.open("wb") as out:
        shutil.copyfileobj(response, out)


def on_mirrors(source: Source, mirrors: list[Mirror], work: pathlib.Path, failures: list[str]) -> Iterator[str]:
    """The pinned version's place in each pool, which no suite need list; then the versions that the suite lists."""
    def pool(mirror: Mirror) -> str:
        initial = source.package[:4 if source.package.startswith("lib") else 1]
        return f"{mirror.url}pool/{'updates/' if mirror.is_security else ''}main/{initial}/{source.package}/"

    yield from (pool(mirror) + source.archive for mirror in mirrors)
    listed = re.compile(rf" ({re.escape(source.package)}_[\w.+~-]+\.orig\.tar\.\w+)\n")
    for mirror in mirrors if source.suite else []:
        index = f"{mirror.url}dists/{source.suite}{'-security' if mirror.is_security else ''}/main/source/Sources.xz"
        try:
            download(index, work / "index")
            with lzma.open(work / "index", "rt", encoding="utf-8") as text:
                names = set(listed.findall(text.read(UNPACKED_BYTES_MAX)))
        except FAILURES as error:
            failures.append(f"{index}: {error}")
            continue
        yield from (pool(mirror) + name for name in sorted(names - {source.archive}))


def places(source: Source, work: pathlib.Path, failures: list[str]) -> Iterator[str]:
    yield from (path.as_uri() for path in sorted(cache().glob(f"{source.package}_*.orig.tar.*")))
    print(f"Downloading {source.package}", flush=True)
    yield from on_mirrors(source, apt_mirrors(), work, failures)
    yield source.url
    yield from on_mirrors(source, PUBLIC_MIRRORS, work, failures)


def publish(archive: pathlib.Path, file: pathlib.Path) -> None:
    """Another build may be reading the file: hence the rename."""
    file.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=file.parent) as work:
        os.replace(shutil.copy(archive, work), file)


def find(source: Source, work: pathlib.Path, checksum: Callable[[pathlib.Path], str]) -> pathlib.Path:
    """Returns a copy in `work` of the first archive whose checksum is the pin. Exits if there is none."""
    archive = work / "archive"
    failures: list[str] = []
    for url in places(source, work, failures):
        try:
            download(url, archive)
        except FAILURES as error:
            failures.append(f"{url}: {error}")
            continue
        try:
            if (found := checksum(archive)) != source.pin:
                raise ValueError(f"its checksum is {found}")
        except FAILURES as error:
            failures.append(f"{url} does not have the pinned content: {error}")
            print(failures[-1], file=sys.stderr)
            continue
        if not url.startswith(cache().as_uri() + "/"):
            with contextlib.suppress(OSError):  # the build does without a cache that cannot be written
                publish(archive, cache() / (source.archive if url == source.url else url.rpartition("/")[2]))
        return archive
    sys.exit("\n  ".join([f"Could not get {source.package} with the checksum {source.pin}:", *failures])
             + f"\nSave {source.url} as {cache() / source.archive} and try again.")


# ---- unpacking ----

def unpack(source: Source, archive: pathlib.Path, folder: pathlib.Path) -> None:
    """The archive is not verified yet. So this writes only plain files, only below `folder`, and of a bounded size."""
    wanted = re.compile("|".join(map(fnmatch.translate, source.members.split())))
    total_bytes = 0
    with tarfile.open(archive) as tar:
        for member in tar:
            total_bytes += tarfile.BLOCKSIZE + abs(member.size)
            if total_bytes > UNPACKED_BYTES_MAX:
                raise ValueError("it is too large")
            name = member.name.partition("/")[2]
            if not wanted.match(name) or name.endswith("_test.go"):
                continue
            if {"", ".."} & set(name.split("/")) or not member.isreg() or not (content := tar.extractfile(member)):
                raise ValueError(f"{member.name!r} is not a plain file within the archive's folder")
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(content.read())


def fetch(source: Source, folder: pathlib.Path) -> None:
    """The folder appears whole and verified, or not at all."""
    if folder.exists():
        return
    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=f"{folder.name}-", dir=folder.parent.absolute()) as work:
        unpacked = pathlib.Path(work, "unpacked")

        def checksum(archive: pathlib.Path) -> str:
            shutil.rmtree(unpacked, ignore_errors=True)
            unpack(source, archive, unpacked)
            return source.checksum(unpacked)

        find(source, pathlib.Path(work), checksum)
        try:
            unpacked.rename(folder)
        except OSError:
            if not folder.exists():  # otherwise another build was faster
                raise


def fetch_wrapped(wrap_file: pathlib.Path) -> None:
    """Meson checks and unpacks the archive of a wrap file itself, so its pin is the checksum of the archive."""
    wraps = configparser.ConfigParser()
    wraps.read(wrap_file)
    wrap = wraps["wrap-file"]
    if (wrap_file.parent / wrap["directory"] / "meson.build").exists():
        return
    package, version = wrap["source_filename"].partition(".orig.")[0].split("_")
    source = Source(package, version, wrap["source_url"], "", wrap["source_hash"])
    with tempfile.TemporaryDirectory() as work:
        archive = find(source, pathlib.Path(work), lambda file: hashlib.sha256(file.read_bytes()).hexdigest())
        publish(archive, wrap_file.parent / "packagecache" / wrap["source_filename"])


def main(arguments: list[str]) -> None:
    if len(arguments) == 1 and arguments[0].endswith(".wrap"):
        fetch_wrapped(pathlib.Path(arguments[0]))
    elif len(arguments) == 2 and arguments[0] in SOURCES:
        fetch(SOURCES[arguments[0]], pathlib.Path(arguments[1]))
    elif len(arguments) == 2 and arguments[0] == "--name" and arguments[1] in SOURCES:
        print(f"{arguments[1]} (= {SOURCES[arguments[1]].version})")
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
