"""The nodes of a cluster share their settings and host rules.

    tests/cluster/test_cluster_settings.py PROGRAM

The cases share one cluster, which was a single server with settings and host rules of its own.
"""
import contextlib
import datetime
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest.mock

import tap
import web
from answers import one, sqlstate
from cluster import PATIENCE_SECONDS, Cluster, wait_until
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = sys.argv[1]
SMALL = ("--set", "buffer_pool_size=16MB")
COPY = "rustdb.cluster_hba.conf"


def rules(rejected):
    return f"host all {rejected} all reject\nhost all,replication all all trust\n"


def run(node, *statements, **more):
    """Returns the notices."""
    notices = []
    with contextlib.closing(node.connect(on_notice=notices.append, **more)) as session:
        for statement in statements:
            session.query(statement)
    return [notice["M"] for notice in notices]


def alter(node, *changes, **more):
    return run(node, *(f"alter system {change}" for change in changes), "select pg_reload_conf()", **more)


def shown(node, name):
    return node.rows(f"show {name}", cluster_route="local")[0][0] or ""


def all_show(name, value):
    wait_until(lambda: {shown(node, name) for node in c.running()} == {value}, f"{name} = {value} on all nodes")


def differences_are(*names):
    query = "select distinct name from rustdb_node_settings where differs order by 1"
    wait_until(lambda: c.leader().rows(query) == [(name,) for name in names], f"the differences {names}")


def raised(metric):
    text = web.request(c.leader(), "GET", "/metrics").body.decode()
    return re.findall(rf'^rustdb_cluster_{metric}{{name="(\w+)"}} 1', text, re.MULTILINE)


def rejects(node, user):
    return sqlstate(lambda: node.connect(user=user, cluster_route="local").close()) == "28000"


def edit(node, name, text):
    pathlib.Path(node.data, "edited").write_text(text, encoding="utf-8")
    os.rename(f"{node.data}/edited", f"{node.data}/{name}")
    node.process.send_signal(signal.SIGHUP)


def switch_to(node):
    def leads():
        if node.role() != "leader":
            node.rows(f"select rustdb_switchover({node.node_id()}); select rustdb_cluster_wait()")
        return node.role() == "leader"
    wait_until(leads, f"the lead of {node}")


def tool(*words):
    done = subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


def new_nodes_start_with_the_files_of_the_leader():
    for node in c.nodes:
        assert [shown(node, name) for name in ("lock_timeout", "max_prepared_transactions")] == ["77s", "7"]
        assert rejects(node, "ann") and not rejects(node, "bob")
        assert node.rows("select count(*) from pg_hba_file_rules", cluster_route="local") == [("2",)]
    assert [shown(node, "hba_file") for node in c.nodes] == ["own_rules", "", ""]
    wait_until(lambda: len(first.rows("select distinct node from rustdb_node_settings")) == 3, "all reports")
    differences_are()


def a_change_reaches_all_nodes_from_any():
    odd = "it's \\ # é" + "x" * 20000
    assert not alter(second, "set work_mem = '5MB'", f"set archive_cleanup_command = $${odd}$$")
    all_show("work_mem", "5MB")
    all_show("archive_cleanup_command", odd)
    assert not alter(second, "set work_mem = '6MB'", "reset archive_cleanup_command", cluster_route="replica")
    all_show("work_mem", "6MB")
    all_show("archive_cleanup_command", "")
    assert not run(second, "alter system set work_mem = '8MB'", "begin isolation level serializable, read only",
                   "select pg_reload_conf() from rustdb_node_settings limit 1", "rollback")
    all_show("work_mem", "8MB")
    assert sqlstate(lambda: alter(second, "set work_mem = 'much'")) == "22023"
    assert sqlstate(lambda: alter(second, "set work_mem = '7MB'", user="bob")) == "42501"


def a_signal_at_one_node_applies_a_change():
    run(first, "alter system set work_mem = '7MB'")
    c.leader().process.send_signal(signal.SIGHUP)
    all_show("work_mem", "7MB")


def a_local_session_changes_its_own_node():
    for number, node in enumerate(c.nodes, 1):
        notices = alter(node, f"set work_mem = '{number}MB'", cluster_route="local")
        assert notices == [f"ALTER SYSTEM has changed only node {node.node_id()}"], notices
    web.query(third, "alter system set work_mem = '9MB'", headers={"rustdb-cluster-route": "local"})
    alter(first)
    wait_until(lambda: [shown(node, "work_mem") for node in c.nodes] == ["1MB", "2MB", "9MB"], "three values")
    differences_are("work_mem")
    assert raised("setting_differs") == ["work_mem"]
    assert not first.rows("table rustdb_node_settings", user="bob")
    assert second.rows("set role pg_monitor; table rustdb_node_settings", cluster_route="local")
    alter(first, "reset work_mem")
    differences_are()


def some_settings_stay_with_a_node():
    assert len(alter(first, "set cluster_zone = 'unshared'", "set s3_credentials_file = 'unshared'")) == 2
    differences_are("s3_credentials_file")
    assert "unshared" not in str(first.rows("table rustdb_node_settings"))
    assert [shown(node, "cluster_zone") for node in c.followers()] == ["", ""]
    alter(first, "reset cluster_zone", "reset s3_credentials_file")
    manual = (ROOT / "docs/cluster/CLUSTER_SETTINGS.md").read_text(encoding="utf-8")
    listed = re.findall(r"`(\w+)`", manual.partition("| kind | settings |")[2].partition("\n\n")[0])
    assert set(listed) == set(re.findall(r"case SETTING_(\w+)", (ROOT / "src/settings/scope.c").read_text()))


def a_node_that_was_down_catches_up_before_it_serves():
    alter(third, "set cluster_zone = 'kept'", "set seq_page_cost = 3", cluster_route="local")
    switch_to(first)
    third.kill()
    alter(first, "set cpu_tuple_cost = 0.5", "reset all", "set max_prepared_transactions = 9")
    edit(first, "own_rules", rules("bob"))
    wait_until(lambda: rejects(second, "bob"), "the new rules")
    third.start()
    assert rejects(third, "bob") and not rejects(third, "ann")
    names = "max_prepared_transactions", "cpu_tuple_cost", "seq_page_cost", "cluster_zone"
    assert [shown(third, name) for name in names] == ["9", "0.01", "1", "kept"]
    query = "select setting, pending_restart from rustdb_node_settings where differs order by node"
    wait_until(lambda: first.rows(query) == [("7", "t"), ("7", "t"), ("9", "f")], "two pending restarts")


def host_rules_are_edited_on_any_node():
    edit(second, COPY, "nonsense\n")
    wait_until(lambda: "the old ones stay" in second.log(), "the refusal")
    alter(first)
    assert "nonsense" not in pathlib.Path(third.data, COPY).read_text()
    edit(second, COPY, rules("all"))
    wait_until(lambda: rejects(third, "postgres"), "the lockout")
    assert not rejects(first, "postgres")
    wait_until(lambda: "host_rules" in raised("setting_differs"), "the difference")
    edit(third, COPY, "")
    wait_until(lambda: not rejects(second, "bob"), "the default rules")
    edit(third, COPY, rules("cy"))
    wait_until(lambda: rejects(second, "cy"), "new rules")
    os.remove(f"{second.data}/{COPY}")
    alter(first)
    wait_until(lambda: os.path.exists(f"{second.data}/{COPY}") and rejects(second, "cy"), "the lost file")
    edit(first, "own_rules", "# the same\n" + rules("  cy"))
    wait_until(lambda: "host_rules" not in raised("setting_differs"), "equal rules")


def rules_of_one_node_stay_there():
    def stays(text):
        notice = "changed on this node only"
        before = first.log().count(notice)
        edit(first, "own_rules", text)
        wait_until(lambda: first.log().count(notice) > before, "the edit")
        alter(first)
        return pathlib.Path(second.data, COPY).read_text() == rules(shared)
    for shared, own in ("ann", "bob"), ("cy", "cy"):  # before each edit, the first node's rules are not the cluster's
        edit(third, COPY, rules(shared))
        wait_until(lambda: rejects(second, shared), "other rules")
        assert stays(rules(own))


def an_operator_undoes_a_lockout():
    def is_closed(node):
        with contextlib.suppress(OSError):
            return node.local().close()
        return True
    node = c.followers()[0]
    alter(first, "set firewall_deny = '127.0.0.0/8'")
    wait_until(lambda: all(map(is_closed, c.nodes)), "the lockout")
    altered = pathlib.Path(node.data, "rustdb.auto.conf")
    edit(node, altered.name, re.sub("firewall_deny.*", "", altered.read_text()))
    wait_until(node.role, "a login")
    run(node, "set cluster_route = leader", "alter system reset firewall_deny", "select pg_reload_conf()",
        cluster_route="local")
    all_show("firewall_deny", "")


def a_node_starts_again_once_its_bad_setting_is_reset():
    node = c.followers()[0]
    node.stop()
    alter(c.leader(), "set ssl_ecdh_curve = 'none such'")
    options, node.options = node.options, (*node.options, "--tls")
    node.launch()
    assert node.process.wait(PATIENCE_SECONDS) == 1
    alter(c.leader(), "reset ssl_ecdh_curve")
    node.start()
    node.options = options


def the_archive_outlasts_a_failover():
    alter(second, f"set archive_directory = '{folder}/archive'")
    switch_to(second)
    tool("backup", "--host", second.host, "--port", second.port, "--user", "postgres", "--to", folder / "backup")
    alter(second, "set work_mem = '11MB'")
    switch_to(third)
    run(third, "create table late as select 1")
    before = datetime.datetime.now(datetime.timezone.utc).strftime("%F %T")
    run(third, "select pg_switch_wal()")
    (folder / "copy").mkdir()
    said = tool("restore", "--backup", folder / "backup", "--archive", folder / "archive",
                "--data", folder / "copy/data")
    assert re.search(r"restored up to (.*), where the archive ends", said)[1] >= before, said
    assert "--set archive_directory=" in said, said


def check_late_node(cluster):
    """It keeps its own lines, and takes no bad ones."""
    leader, late = cluster.leader(), cluster.invite()
    alter(leader, "set work_mem = '12MB'")
    pathlib.Path(leader.data, "rustdb.conf").write_text(
        "nonsense\nstatement_timeout = never\nseq_page_cost = 2\nrandom_page_cost = 2\ncluster_election_timeout = 60s")
    os.mkdir(late.data, 0o700)
    pathlib.Path(late.data, "rustdb.conf").write_text("seq_page_cost = 3\n")
    late.start()
    assert [shown(late, name) for name in ("work_mem", "seq_page_cost", "random_page_cost")] == ["12MB", "3", "2"]
    wait_until(late.is_ready, "the new node")
    leader.pause()
    time.sleep(1.5)  # more than the default timeout, with which the node has started
    wait_until(late.is_ready, "health by the cluster's election timeout", 20)


def a_restore_takes_nothing_from_the_catalog():
    (folder / "copy/data/rustdb.auto.conf").unlink()
    with Cluster(PROGRAM, *SMALL, size=1, first=str(folder / "copy")) as copy:
        node = copy.leader()
        alter(node)
        assert node.rows("table late") and rejects(node, "cy")
        assert shown(node, "archive_directory") == "" and shown(node, "work_mem") != "11MB"
        wait_until(lambda: node.rows("select distinct node from rustdb_node_settings") == [("1",)], "one report")
        check_late_node(copy)


def an_archive_that_ends_by_accident_raises_an_alert():
    assert not raised("backup_setting_lost")
    alter(c.leader(), "reset archive_directory", cluster_route="local")
    assert raised("backup_setting_lost") == ["archive_directory"]
    alter(first, "reset all")
    assert raised("backup_setting_lost") == ["archive_directory"]
    alter(first, "set archive_directory = ''")
    assert not raised("backup_setting_lost")


def is_applied_by_a_promotion(cluster):
    """The former leader stays down, because its next engine would apply the change too."""
    leader = cluster.leader()
    run(leader, "alter system set work_mem = '13MB'")
    leader.stop()
    return shown(cluster.leader(), "work_mem") == "13MB"


def a_promotion_applies_what_nobody_has_reloaded():
    leader = c.leader()
    assert is_applied_by_a_promotion(c)
    leader.start()


def each_node_logs_in_the_shared_format():
    def prefix_of(node):
        sqlstate(lambda: node.rows("select 1 / 0", cluster_route="local"))
        return re.findall(r"(.*)ERROR.*division by zero", node.log())[-1:]
    run(c.leader(), "alter system set log_line_prefix = 'shared %d '", "select pg_reload_conf()")
    for node in c.nodes:
        wait_until(lambda n=node: prefix_of(n) == ["shared postgres "], "the format of each node")
    follower = c.followers()[0]
    follower.stop()
    follower.start()
    wait_until(lambda: prefix_of(follower) == ["shared postgres "], "the format after a restart")
    assert follower.rows("select min_recovery_end_lsn <= pg_last_wal_replay_lsn(), w.name is not null"
                         " from pg_control_recovery(), pg_control_checkpoint()"
                         " left join pg_ls_waldir() w on w.name = redo_wal_file", cluster_route="local") == [("t", "t")]
    run(c.leader(), "alter system reset log_line_prefix", "select pg_reload_conf()")
    c.settle()


def further_groups_follow():
    def in_own_group(node, name):
        with contextlib.closing(node.connect(cluster_route="any")) as session:
            return one(session, "select rustdb_node_id()") == str(node.node_id()) and one(session, f"show {name}")
    run(first, "create table spread (k int) with (distributed_by = 'k', shards = 3)")
    c.settle()
    node = c.followers()[0]
    alter(first, "set work_mem = '14MB'")
    wait_until(lambda: in_own_group(node, "work_mem") == "14MB", "the value in a further group")
    assert sqlstate(lambda: node.connect(user="cy", cluster_route="any")) == "28000"
    node.stop()
    alter(c.leader(), "set max_prepared_transactions = 15")
    node.start()
    c.leader().rows("select rustdb_rebalance()")
    assert wait_until(lambda: in_own_group(node, "max_prepared_transactions"), "the lead of a group") == "15"


def the_planted_promotion_keeps_settings_is_found():
    if b"promotion_keeps_settings" not in pathlib.Path(PROGRAM).read_bytes():
        raise tap.Skip("the build has no planted bugs")
    with (unittest.mock.patch.dict(os.environ, RDB_PLANT="promotion_keeps_settings"),
          Cluster(PROGRAM, *SMALL, "--set", "cluster_election_timeout=5s") as planted):
        assert not is_applied_by_a_promotion(planted)


with tempfile.TemporaryDirectory(prefix="rustdb-test-") as path:
    folder = pathlib.Path(path)
    with Server(PROGRAM, *SMALL, data=path) as single:
        assert not run(single, "create user ann; create user bob; create user cy",
                       "alter system set max_prepared_transactions = 7")
    (folder / "data/own_rules").write_text(rules("ann"))
    with open(folder / "data/rustdb.conf", "a", encoding="utf-8") as conf:
        conf.write("lock_timeout = 77s\nhba_file = 'own_rules'\n")
    with Cluster(PROGRAM, *SMALL, "--set", "cluster_election_timeout=5s", first=path) as c:
        first, second, third = c.nodes
        tap.run(new_nodes_start_with_the_files_of_the_leader, a_change_reaches_all_nodes_from_any,
                a_signal_at_one_node_applies_a_change, a_local_session_changes_its_own_node,
                some_settings_stay_with_a_node, a_node_that_was_down_catches_up_before_it_serves,
                each_node_logs_in_the_shared_format,
                host_rules_are_edited_on_any_node, rules_of_one_node_stay_there, an_operator_undoes_a_lockout,
                a_node_starts_again_once_its_bad_setting_is_reset, the_archive_outlasts_a_failover,
                a_restore_takes_nothing_from_the_catalog, an_archive_that_ends_by_accident_raises_an_alert,
                a_promotion_applies_what_nobody_has_reloaded, further_groups_follow,
                the_planted_promotion_keeps_settings_is_found)
