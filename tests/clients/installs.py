"""Applications from Debian and npm, each installed into a folder of its own."""
import pathlib
import shutil
import subprocess

APPLICATIONS = pathlib.Path(__file__).resolve().with_name("applications")


def unpacked(folder: pathlib.Path, *packages: str) -> pathlib.Path:
    """A folder with the files of Debian's packages. Installing them would set up services on the machine."""
    if not (folder / "usr").exists():
        folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["apt-get", "-qq", "download", *packages], cwd=folder, check=True)
        for package in folder.glob("*.deb"):
            subprocess.run(["dpkg-deb", "--extract", package, folder], check=True)
    return folder


def detached(folder: pathlib.Path) -> pathlib.Path:
    """Removes the folder's links to the system's configuration, cache and uploads."""
    for link in folder.iterdir():
        if link.is_symlink() and link.readlink().is_absolute():
            link.unlink()
    return folder


def node_modules(folder: pathlib.Path) -> pathlib.Path:
    """The packages of applications/package.json."""
    lock = "package-lock.json"
    if not (folder / "node_modules").exists() or (folder / lock).read_bytes() != (APPLICATIONS / lock).read_bytes():
        folder.mkdir(parents=True, exist_ok=True)
        for file in "package.json", lock:
            shutil.copy(APPLICATIONS / file, folder)
        subprocess.run(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts", "--loglevel=error"], cwd=folder,
                       stdout=subprocess.DEVNULL, check=True)
    return folder / "node_modules"


def upstream_source(folder, package, release="$(RELEASE)"):
    """The top folder of the upstream archive of a Debian package. The system's lists of packages stay as they are."""
    def run(*command, **more):
        return subprocess.check_output(command, text=True, **more)

    if not (folder / "source").exists():
        (folder / "lists/partial").mkdir(parents=True, exist_ok=True)
        mirrors = run("apt-get", "indextargets", "--format", f"deb-src $(REPO_URI) {release} main",
                      "Origin: Debian" if release == "$(RELEASE)" else "Label: Debian", "Identifier: Packages")
        (folder / "sources.list").write_text("\n".join(set(mirrors.splitlines())), encoding="utf-8")
        apt = ["apt-get", "-qq", "-o", f"Dir::Etc::SourceList={folder}/sources.list", "-o", "Dir::Etc::SourceParts=-",
               "-o", f"Dir::State::Lists={folder}/lists", "-o", f"Dir::Cache={folder}"]
        run(*apt, "update")
        files = [line.split() for line in run(*apt, "source", "--print-uris", package).splitlines()]
        uri, name, _, checksum = next(file for file in files if ".orig.tar." in file[1])
        run("/usr/lib/apt/apt-helper", "download-file", uri.strip("'"), folder / name, checksum)
        run("tar", "-xf", name, "--one-top-level=source", "--strip-components=1", cwd=folder)
    return folder / "source"
