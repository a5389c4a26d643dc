"""Ansible's modules of community.postgresql set up a database. Each task runs twice, to show what it finds changed."""
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

SHOP = {"db": "shop"}
TASKS = [
    ("ping", {}),
    ("user", {"name": "owner", "password": "first secret", "role_attr_flags": "CREATEDB", "conn_limit": 5,
              "expires": "2040-01-01", "comment": "owns the shop"}),
    ("user", {"name": "readers", "role_attr_flags": "NOLOGIN"}),
    ("membership", {"groups": "readers,pg_monitor", "target_roles": "owner"}),
    ("db", {"name": "shop", "owner": "owner", "encoding": "UTF-8", "template": "template0", "conn_limit": "20"}),
    ("schema", {**SHOP, "name": "sales", "owner": "owner"}),
    ("ext", {**SHOP, "name": "pg_trgm"}),
    ("lang", {**SHOP, "lang": "plpgsql", "trust": True}),
    ("table", {**SHOP, "name": "sales.item", "columns": ["id bigserial primary key", "note text"], "owner": "owner"}),
    ("idx", {**SHOP, "name": "by_note", "schema": "sales", "table": "item", "columns": "note"}),
    ("sequence", {**SHOP, "name": "ticket", "schema": "sales", "increment": 2, "maxvalue": 1000}),
    ("query", {**SHOP, "query": "insert into sales.item (note) values (%s)", "positional_args": ["it's"]}),
    ("script", {**SHOP, "path": "{{ playbook_dir }}/script.sql"}),
    ("copy", {**SHOP, "src": "sales.item", "copy_to": "{{ playbook_dir }}/item.txt"}),
    ("privs", {**SHOP, "roles": "readers", "type": "database", "privs": "CONNECT,TEMP"}),
    ("privs", {**SHOP, "roles": "readers", "type": "schema", "objs": "sales", "privs": "USAGE"}),
    ("privs", {**SHOP, "roles": "readers", "schema": "sales", "objs": "ALL_IN_SCHEMA", "privs": "SELECT"}),
    ("privs", {**SHOP, "roles": "readers", "type": "sequence", "schema": "sales", "objs": "ticket", "privs": "USAGE"}),
    ("privs", {**SHOP, "roles": "readers", "type": "function", "schema": "sales", "objs": "twice(int)",
               "privs": "ALL"}),
    ("privs", {**SHOP, "roles": "readers", "type": "language", "objs": "plpgsql", "privs": "USAGE"}),
    ("privs", {**SHOP, "roles": "readers", "type": "default_privs", "schema": "sales", "objs": "TABLES",
               "privs": "SELECT", "target_roles": "owner"}),
    ("privs", {**SHOP, "roles": "readers", "type": "tablespace", "objs": "pg_default", "privs": "CREATE"}),
    ("tablespace", {"name": "fast", "location": "{{ playbook_dir }}/fast", "owner": "owner"}),
    ("tablespace", {"name": "fast", "set": {"random_page_cost": "1.1"}}),
    ("tablespace", {"name": "fast", "state": "absent"}),
    ("owner", {**SHOP, "obj_type": "sequence", "obj_name": "ticket", "new_owner": "owner",
               "connect_params": {"options": "-c search_path=sales"}}),
    ("publication", {**SHOP, "name": "items", "tables": ["sales.item"], "parameters": {"publish": "insert,update"}}),
    ("slot", {**SHOP, "name": "changes", "slot_type": "logical", "output_plugin": "pgoutput"}),
    ("set", {"name": "work_mem", "value": "32MB"}),
    ("set", {"name": "log_min_duration_statement", "value": "250ms"}),
    ("set", {"name": "log_line_prefix", "value": "%m [%p] %u "}),
    ("set", {"name": "shared_buffers", "value": "512MB"}),
    ("set", {"name": "work_mem", "reset": True}),
    ("info", {}),
    ("user_obj_stat_info", SHOP),
    ("slot", {**SHOP, "name": "changes", "state": "absent"}),
    ("db", {"name": "shop", "state": "dump", "target": "{{ playbook_dir }}/shop.sql"}),
    ("db", {"name": "shop", "state": "absent", "force": True}),
    ("db", {"name": "copy"}),
    ("db", {"name": "copy", "state": "restore", "target": "{{ playbook_dir }}/shop.sql"}),
    ("db", {"name": "copy", "state": "absent"}),
    ("user", {"name": "owner", "state": "absent"}),
]
ONCE = ("query", "script", "copy", "info", "user_obj_stat_info", "ping")
LOGIN = {"login_host": os.environ["PGHOST"], "port": int(os.environ["PGPORT"]), "login_user": "postgres"}


def play():
    tasks = []
    for number, (module, arguments) in enumerate(TASKS):
        runs_once = module in ONCE or arguments.get("state") in ("dump", "restore")
        subject = arguments.get("name", arguments.get("type", ""))
        for run in ("once",) if runs_once else ("first", "again"):
            tasks.append({"name": f"{number} {module} {subject} {run}", "ignore_errors": True,
                          f"community.postgresql.postgresql_{module}": {**LOGIN, **arguments}})
    return [{"hosts": "localhost", "connection": "local", "gather_facts": False, "tasks": tasks}]


with tempfile.TemporaryDirectory() as scratch:
    os.chmod(scratch, 0o777)  # the server writes a file there
    os.mkdir(f"{scratch}/fast")
    if os.geteuid() == 0:  # PostgreSQL then runs as another user
        shutil.chown(f"{scratch}/fast", "postgres")
    pathlib.Path(scratch, "script.sql").write_text("create function sales.twice(int) returns int return 2 * $1;\n")
    pathlib.Path(scratch, "play.yml").write_text(json.dumps(play()))
    done = subprocess.run(["ansible-playbook", "-i", "localhost,", "-e", "ansible_python_interpreter=/usr/bin/python3",
                           "play.yml"], cwd=scratch, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=True,
                          env={**os.environ, "ANSIBLE_STDOUT_CALLBACK": "json", "ANSIBLE_PIPELINING": "1",
                               "ANSIBLE_HOME": scratch, "ANSIBLE_REMOTE_TMP": scratch, "LC_ALL": "C.UTF-8"})
for task in json.loads(done.stdout)["plays"][0]["tasks"]:
    result = task["hosts"]["localhost"]
    outcome = "changed" if result.get("changed") else "unchanged"
    print(task["task"]["name"] + ":", "failed " + repr(result.get("msg"))[:300] if result.get("failed") else outcome)
