#!/usr/bin/python3
"""Installs real applications and frameworks, and runs each against a new database. Speaks TAP.

    tests/clients/applications/run.py PROGRAM FOLDER [NAME ...]

What is downloaded stays in FOLDER. `tools/install-deps.sh applications` installs the rest.
"""
import contextlib
import gzip
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1]))
import server  # noqa: E402

FOLDER = pathlib.Path(sys.argv[2]).resolve()


def run(*command, **options):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout
    return done.stdout


def psql(script):
    return run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", input=script).strip()


def unpacked(folder, *packages):
    """A folder with the files of Debian's packages. Installing them would set up services on the machine."""
    if not (folder / "usr").exists():
        folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["apt-get", "-qq", "download", *packages], cwd=folder, check=True)
        for package in folder.glob("*.deb"):
            subprocess.run(["dpkg-deb", "--extract", package, folder], check=True)
    return folder


def from_npm(name):
    def application(_):
        folder, lock = FOLDER / "node", "package-lock.json"
        if not (folder / "node_modules").exists() or (folder / lock).read_bytes() != (HERE / lock).read_bytes():
            folder.mkdir(parents=True, exist_ok=True)
            for file in "package.json", lock:
                shutil.copy(HERE / file, folder)
            run("npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts", cwd=folder)
        run("node", HERE / "node.js", name, env={**os.environ, "NODE_PATH": str(folder / "node_modules")})
    return application


def pgjdbc(_):
    run("java", "-cp", "/usr/share/java/postgresql.jar", HERE / "Jdbc.java")
    run("java", "-cp", "/usr/share/java/postgresql.jar", HERE / "JdbcReplication.java")


def rails(_):
    run("ruby", HERE / "rails.rb")


def django(_):
    run(sys.executable, HERE / "django_postgres.py")


def sqlalchemy(scratch):
    """The suite that SQLAlchemy ships for every dialect."""
    files = {"setup.cfg": "[sqla_testing]\nrequirement_cls=sqlalchemy_requirements:Requirements\nprofile_file=none\n"
                          "[tool:pytest]\npython_classes=*Test\n",
             "conftest.py": "from sqlalchemy.testing.plugin.pytestplugin import *\n",
             "test_suite.py": "from sqlalchemy.testing.suite import *\n"}
    for name, text in files.items():
        (scratch / name).write_text(text, encoding="utf-8")
    psql("create schema test_schema; create schema test_schema_2")
    uri = "postgresql+psycopg2://{PGUSER}@{PGHOST}:{PGPORT}/{PGDATABASE}".format_map(os.environ)
    return run(sys.executable, "-m", "pytest", "-q", "--tb=line", "--disable-warnings", "--dburi", uri, cwd=scratch,
               env={**os.environ, "PYTHONPATH": str(HERE)})


def mediawiki(scratch):
    """Installs a wiki, edits a page twice and searches."""
    root = unpacked(FOLDER / "mediawiki", "mediawiki", "mediawiki-classes")
    wiki = root / "usr/share/mediawiki"
    for link in wiki.iterdir():
        if link.is_symlink() and link.readlink().is_absolute():
            link.unlink()  # to the system's configuration, cache and uploads

    def maintain(script, *arguments, **options):
        return run("php", wiki / "maintenance" / script, *arguments, **options)
    maintain("install.php", "--dbtype=postgres",
             f"--dbserver={os.environ['PGHOST']}", f"--dbport={os.environ['PGPORT']}",
             f"--dbname={os.environ['PGDATABASE']}", f"--dbuser={os.environ['PGUSER']}", "--dbpass=unused",
             "--pass=a long password 4711", f"--confpath={scratch}", "--scriptpath=/w", "Test", "Admin")
    settings = f"--conf={scratch}/LocalSettings.php"
    for text in "A first draft.", "Hedgehogs are sleeping in [[winter]].":
        maintain("edit.php", settings, "--user=Admin", "Animals", input=text)
    maintain("runJobs.php", settings)
    assert "Hedgehogs" in maintain("getText.php", settings, "Animals")
    search = ("foreach (MediaWiki\\MediaWikiServices::getInstance()->newSearchEngine()->searchText('hedgehog') as $r) "
              "echo $r->getTitle();\n")
    found = maintain("eval.php", settings, input=search)
    assert "Animals" in found, found


def zabbix(scratch):
    """Loads schema and templates, and lets the server collect its own metrics. No check leaves the process."""
    root = unpacked(FOLDER / "zabbix", "zabbix-server-pgsql")
    for part in "schema", "images", "data":
        psql(gzip.decompress((root / f"usr/share/zabbix-server-pgsql/{part}.sql.gz").read_bytes()).decode())
    psql("update items set status = 1 where type <> 5; update items set delay = '1s' where type = 5 and flags = 0")
    settings = {"DBHost": os.environ["PGHOST"], "DBPort": os.environ["PGPORT"], "DBName": os.environ["PGDATABASE"],
                "DBUser": os.environ["PGUSER"], "ListenIP": "127.0.0.1", "StartTrappers": 0, "StartDiscoverers": 0,
                "StartPingers": 0, "StartHTTPPollers": 0, "StartProxyPollers": 0, "AllowRoot": 1, "SocketDir": scratch,
                "LogFile": scratch / "log", "PidFile": scratch / "pid"}
    (scratch / "conf").write_text("".join(f"{name}={value}\n" for name, value in settings.items()), encoding="utf-8")
    collected = "select count(*) >= 100 from history"
    with subprocess.Popen([root / "usr/sbin/zabbix_server", "--foreground", "--config", scratch / "conf"],
                          stdout=subprocess.DEVNULL) as process:
        deadline = time.monotonic() + 300
        while process.poll() is None and time.monotonic() < deadline and psql(collected) != "t":
            time.sleep(1)
        process.terminate()
    log = (scratch / "log").read_text(encoding="utf-8")
    assert psql(collected) == "t" and "query failed" not in log, log


APPLICATIONS = {
    **{name: from_npm(name) for name in ("pg-boss", "graphile-worker", "postgraphile", "typeorm", "sequelize")},
    **{function.__name__: function for function in (pgjdbc, rails, django, sqlalchemy, mediawiki, zabbix)}}


def main():
    names = sys.argv[3:] or list(APPLICATIONS)
    print(f"1..{len(names)}")
    failed = 0
    for number, name in enumerate(names, 1):
        with server.Server(sys.argv[1], locale=None) as s, tempfile.TemporaryDirectory() as scratch:
            with contextlib.closing(s.connect()) as c:
                c.query("create database application")
            os.environ.update(PGHOST=s.host, PGPORT=str(s.port), PGUSER="postgres", PGDATABASE="application")
            try:
                verdict, lines = "ok", (APPLICATIONS[name](pathlib.Path(scratch)) or "").splitlines()[-4:]
            except AssertionError as error:
                verdict, lines = "not ok", str(error).splitlines()
                failed += 1
        print("".join(f"# {line}\n" for line in lines) + f"{verdict} {number} - {name}", flush=True)
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
