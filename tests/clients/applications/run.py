#!/usr/bin/python3
"""Installs real applications and frameworks, and runs each against a new database. Speaks TAP.

    tests/clients/applications/run.py PROGRAM FOLDER [NAME ...]

What is downloaded stays in FOLDER. `tools/install-deps.sh applications` installs the rest.
"""
import collections
import contextlib
import gzip
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1]))
import server  # noqa: E402
from clients.applications.bacula import PACKAGES as BACULA_PACKAGES, back_up_and_restore  # noqa: E402
from clients.installs import detached, node_modules, unpacked, upstream_source  # noqa: E402

FOLDER = pathlib.Path(sys.argv[2]).resolve()
DJANGO_DIFFERENCES = {
    "test_order_by_slice",  # expects rows with equal sort keys in the order that PostgreSQL's quicksort leaves
}
DOCTRINE_DIFFERENCES = {
    "testListTableColumnsOidConflictWithNonTableObject",  # changes OIDs by UPDATE of the catalogs
}
RAILS_DIFFERENCES = {  # classes or single tests
    "test_pk_and_sequence_for_with_collision_pg_class_oid",  # inserts a row into pg_depend that stands for no DDL
}
# Patterns for the results of PostgreSQL that RustDB does not give (suites.py).
SUITE_DIFFERENCES = {
    "pgtap": [
        "altered_enum",  # reorders labels by UPDATE pg_enum
        "opclasses_are",  # needs a DEFAULT operator class of its own
    ],
    "pg_partman": [],
    "asyncpg": [
        "test_unknown_type_text_fallback",  # needs a range of citext
    ],
    "psycopg": [
        r"^(input_and_output|column_descriptions): .*'_(positive|code)'",  # arrays of domains have the base type
        r"\('code', ('abcd'|'abc', 'long')",  # a parameter's cast to a domain cuts it, as it cuts a literal
        r"json_build_array\(\$1\)",  # takes a parameter without a type
        r"^column_descriptions: ok - 'timestamptz\(7\)",  # no warning that the precision is reduced
        "internal_query",  # CONTEXT has the statement instead
        "password_encryption = md5",  # there are no MD5 passwords
        r"\('decimal', ('-?inf', True|'binary')",  # PostgreSQL sends infinity with a meaningless scale of 32
        r"^encodings: .*'hstore\(%b, null\)', True",  # PostgreSQL sends the lengths from before the conversion
    ],
}


def run(*command, **options):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout
    return done.stdout


def psql(script):
    return run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", input=script).strip()


def from_npm(name):
    def application(_):
        run("node", HERE / "node.js", name, env={**os.environ, "NODE_PATH": str(node_modules(FOLDER / "node"))})
    return application


def pgjdbc(_):
    run("java", "-cp", "/usr/share/java/postgresql.jar", HERE / "Jdbc.java")
    run("java", "-cp", "/usr/share/java/postgresql.jar", HERE / "JdbcReplication.java")


def rails(_):
    run("ruby", HERE / "rails.rb")


def rails_suite(scratch):
    """The tests of Active Record's adapter. What fails on PostgreSQL too does not count."""
    def failures(*wrapper):
        done = subprocess.run([*wrapper, "ruby", HERE / "rails_suite.rb", source], cwd=scratch, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert re.search(r"^\d{3,} runs", done.stdout, re.MULTILINE), done.stdout
        return set(re.findall(r"^ *\d+\) (?:Error|Failure):\n(\S+)#(\w+)", done.stdout, re.MULTILINE)), done.stdout
    source = upstream_source(FOLDER / "rails", "rails") / "activerecord"
    (ours, output), (theirs, _) = failures(), failures(HERE.parents[2] / "tools/oracle.sh")
    assert {group if group in RAILS_DIFFERENCES else test for group, test in ours - theirs} == RAILS_DIFFERENCES, output
    return output.splitlines()[-1]


def doctrine(_):
    """The functional tests of Doctrine DBAL, without those that try to reach another host."""
    def failures(*wrapper):
        done = subprocess.run([*wrapper, "phpunit", "--no-configuration", "--do-not-cache-result", "--bootstrap",
                               HERE / "doctrine.php", "--filter", "/^(?!.*(InvalidHost|ConnectionException))/",
                               "tests/Functional"], cwd=source, text=True, check=False, capture_output=True)
        assert re.search(r"^Tests: \d{3,}, Assertions: \d{4,}", done.stdout, re.MULTILINE), done.stdout + done.stderr
        return set(re.findall(r"^\d+\) \S+::(\w+)", done.stdout, re.MULTILINE)), done.stdout
    source = upstream_source(FOLDER / "doctrine", "php-doctrine-dbal")
    (ours, output), (theirs, _) = failures(), failures(HERE.parents[2] / "tools/oracle.sh")
    assert ours - theirs == DOCTRINE_DIFFERENCES, output
    return output.splitlines()[-1]


def django(_):
    run(sys.executable, HERE / "django_postgres.py")


def django_suite(scratch):
    """Django's own tests of contrib.postgres and JSONField."""
    tests = upstream_source(FOLDER / "django", "python-django") / "tests"
    databases = {name: {"ENGINE": "django.db.backends.postgresql", "NAME": name} for name in ("default", "other")}
    (scratch / "on_rustdb.py").write_text(f"from test_sqlite import *\nDATABASES = {databases}\n", encoding="utf-8")
    done = subprocess.run([sys.executable, "runtests.py", "--settings=on_rustdb", "--parallel=1", "--noinput",
                           "postgres_tests", "model_fields.test_jsonfield"], cwd=tests, text=True, check=False,
                          env={**os.environ, "PYTHONPATH": str(scratch)}, stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE)
    failed = set(re.findall(r"^(?:ERROR|FAIL): (\w+)", done.stderr, re.MULTILINE))
    assert failed == DJANGO_DIFFERENCES and re.search(r"^Ran \d{3,} tests", done.stderr, re.MULTILINE), done.stderr
    return done.stderr.split("-" * 70)[-1]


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


def beside_postgresql(name, source, oracle_options=""):
    """Runs a suite of suites.py on both servers. What fails on PostgreSQL too does not count."""
    def results(*wrapper):
        done = subprocess.run([*wrapper, sys.executable, HERE / "suites.py", name, source], text=True, check=False,
                              capture_output=True, env={**os.environ, "RDB_ORACLE_OPTIONS": oracle_options})
        assert done.returncode == 0, done.stderr
        return collections.Counter(line for line in done.stdout.splitlines() if ": ok" in line), done.stderr
    (ours, errors), (theirs, _) = results(), results(HERE.parents[2] / "tools/oracle.sh")
    missed = theirs - ours
    unknown = [line for line in missed if not any(re.search(known, line) for known in SUITE_DIFFERENCES[name])]
    assert theirs.total() > 200 and not unknown, "\n".join([errors, *unknown])
    return f"{theirs.total() - missed.total()} of the {theirs.total()} checks that PostgreSQL passes"


def install_extension(folder, source, scripts):
    """As its Makefile would, which needs PostgreSQL's headers."""
    control, = source.glob("*.control")
    version = re.search(r"default_version = '((\d+\.\d+).*)'", control.read_text(encoding="utf-8"))
    text = "".join(file.read_text(encoding="utf-8") for pattern in scripts for file in sorted(source.glob(pattern)))
    shutil.copy(control, folder)
    (folder / f"{control.stem}--{version[1]}.sql").write_text(
        text.replace("__OS__", "linux").replace("__VERSION__", version[2]), encoding="utf-8")


def extension_suite(name):
    def application(scratch):
        # Debian's PostgreSQL also looks for extensions below its setting extension_destdir.
        folder = scratch / "usr/share/postgresql/15/extension"
        folder.mkdir(parents=True)
        scratch.chmod(0o755)
        source = upstream_source(FOLDER / "pgtap", "pgtap", "trixie")
        install_extension(folder, source, ["sql/pgtap.sql.in"])
        if name == "pg_partman":
            source = upstream_source(FOLDER / name, "pg-partman", "trixie")
            parts = ("types", "tables", "functions", "procedures")
            install_extension(folder, source, [f"sql/{part}/*.sql" for part in parts])
        psql(f"alter system set extension_directory = '{folder}'; select pg_reload_conf()")
        return beside_postgresql(name, source, f"-c extension_destdir={scratch} -c max_locks_per_transaction=1024")
    return application


def pgmq(_):
    """Debian has no package of it, so its script comes from the data beside the source tree."""
    script = HERE.parents[3] / "shared/corpus/schemas/pgmq.sql"
    if not script.exists():
        raise unittest.SkipTest("there is no ../shared/corpus/schemas")
    psql(script.read_text(encoding="utf-8"))
    psql((HERE / "pgmq.sql").read_text(encoding="utf-8"))


def asyncpg(_):
    source = upstream_source(FOLDER / "asyncpg", "asyncpg", "trixie")
    if not any(source.glob("asyncpg/protocol/*.so")):
        run(sys.executable, "setup.py", "build_ext", "--inplace", cwd=source)
    return beside_postgresql("asyncpg", source)


def psycopg(_):
    """Our own checks, in psycopg_checks/."""
    return beside_postgresql("psycopg", HERE)


def mediawiki(scratch):
    """Installs a wiki, edits a page twice and searches."""
    wiki = detached(unpacked(FOLDER / "mediawiki", "mediawiki", "mediawiki-classes") / "usr/share/mediawiki")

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


def bacula(scratch):
    back_up_and_restore(unpacked(FOLDER / "bacula", *BACULA_PACKAGES), scratch)


APPLICATIONS = {
    **{name: from_npm(name) for name in ("pg-boss", "graphile-worker", "postgraphile", "typeorm", "sequelize")},
    **{name: extension_suite(name) for name in ("pgtap", "pg_partman")},
    **{function.__name__: function for function in
       (pgjdbc, rails, rails_suite, doctrine, django, django_suite, sqlalchemy, pgmq, asyncpg, psycopg, mediawiki,
        zabbix, bacula)}}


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
            except unittest.SkipTest as reason:
                verdict, lines, name = "ok", [], f"{name} # SKIP {reason}"
            except AssertionError as error:
                verdict, lines = "not ok", str(error).splitlines()
                failed += 1
        print("".join(f"# {line}\n" for line in lines) + f"{verdict} {number} - {name}", flush=True)
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
