"""Functions that look into a running server: pg_ls_*, pg_control_*, pgrowlocks, pg_buffercache and sslinfo.

    tests/wire/test_inspection.py PROGRAM
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import tap
from answers import expect, fails, one, rows, value, wait_until
from certificates import Authority
from server import Server


def directories_are_listed():
    c = server.connect()
    assert min(rows(c, "select pg_ls_dir('wal')")) == min(os.listdir(f"{server.data}/wal"))
    expect(c, "select count(*) from pg_ls_dir('', false, true) name where name in ('.', '..', 'control')", "3")
    expect(c, "select pg_ls_dir('missing', true, false)")
    fails(c, "select pg_ls_dir('missing')", "58P01")
    fails(c, "select pg_ls_replslotdir('missing')", "42704")
    fails(c, "select pg_ls_tmpdir(1)", "42704")
    c.query("select pg_create_logical_replication_slot('listed', 'pgoutput', true)")
    calls = ("pg_ls_tmpdir()", "pg_ls_archive_statusdir()", "pg_ls_logicalmapdir()", "pg_ls_logicalsnapdir()",
             "pg_ls_replslotdir('listed')", "pg_ls_logdir()")
    for call in calls:
        expect(monitor, f"select * from {call}")
        fails(app, f"select * from {call}", "42501")
    fails(monitor, "select pg_ls_dir('.')", "42501")
    c.query("grant execute on function pg_ls_dir(text) to app")
    assert "control" in rows(app, "select pg_ls_dir('.')") and rows(app, f"select pg_ls_dir('{server.data}/wal')")
    for path in "..", "wal/../..", server.folder, f"{server.data}/..", f"{server.data}2":
        fails(app, f"select pg_ls_dir('{path}')", "42501")
    c.query("grant pg_read_server_files to app")
    assert "data" in rows(app, "select pg_ls_dir('..')")


def files_are_read():
    c, name = server.connect(), f"{server.data}/notes"
    pathlib.Path(name).write_text("größe" * 100_000)
    expect(c, f"select length(pg_read_file('notes')), length(pg_read_binary_file('{name}'))", "500000|700000")
    expect(c, "select pg_read_file('notes', 2, 4), pg_read_file('notes', -3, 10), pg_read_file('notes', 700001, 1)",
           "öß|ße|")
    expect(c, "select pg_read_file('missing', 0, 1, true) is null, pg_stat_file('missing', true) is null", "t|t")
    expect(c, "select size, isdir, modification > now() - interval '1h' from pg_stat_file('notes')", "700000|f|t")
    expect(c, "select (pg_stat_file('wal')).isdir, pg_read_file('/proc/meminfo') like 'MemTotal%'", "t|t")
    expect(c, "select length(pg_read_binary_file('/proc/self/mem', 4194304, 10))", "0")
    os.mkfifo(f"{server.data}/pipe")
    for arguments, state in [("'missing'", "58P01"), ("'notes', 3, 1", "22021"), ("'notes', 0, -1", "22023"),
                             ("'notes', -700001, 1", "22023"), ("'pipe'", "42809"), ("'/dev/zero'", "42809")]:
        fails(c, f"select pg_read_file({arguments})", state)
    c.query("create database latin template template0 encoding 'LATIN1' locale 'C'")
    expect(server.connect(database="latin", client_encoding="UTF8"), "select pg_read_file('notes', 2, 2)", "Ã¶")
    c.query("create role reader login; grant execute on function pg_read_file(text), pg_stat_file(text) to reader")
    reader = server.connect(user="reader")
    expect(reader, "select length(pg_read_file('notes')), (pg_stat_file('notes')).size", "500000|700000")
    for call in "pg_read_file('/proc/meminfo')", "pg_stat_file('..')", "pg_read_binary_file('notes')":
        fails(reader, f"select {call}", "42501")
        fails(monitor, f"select {call}", "42501")
    os.remove(name)
    os.remove(f"{server.data}/pipe")


def temporary_files_are_listed_while_they_exist():
    c = server.connect()
    c.query("set work_mem = '64kB'; begin; declare sorted cursor for"
            " select md5(i::text) from generate_series(1, 100000) i order by 1; fetch sorted")
    expect(monitor, "select sum(size) > 1e6, min(modification) > now() - interval '1h' from pg_ls_tmpdir(1663)", "t|t")
    expect(monitor, "select * from pg_ls_tmpdir(1664)")
    c.query("commit")
    expect(monitor, "select * from pg_ls_tmpdir()")


def the_control_file_follows_checkpoints():
    admin.query("create table before_checkpoint as select 1")
    lsn, xid = one(admin, "select pg_current_wal_lsn(), txid_current()").split("|")
    admin.query("checkpoint")
    expect(app, f"select checkpoint_lsn > '{lsn}', checkpoint_lsn between redo_lsn and pg_current_wal_lsn(),"
                f" split_part(next_xid, ':', 2)::int8 > {xid}, next_oid > 'before_checkpoint'::regclass::oid,"
                " checkpoint_time between now() - interval '1h' and now() from pg_control_checkpoint()", "t|t|t|t|t")
    redo_file = "select name from pg_control_checkpoint() join pg_ls_waldir() on name = redo_wal_file"
    assert re.fullmatch("00000001[0-9A-F]{16}", value(admin, redo_file))
    expect(app, "select pg_walfile_name(redo_lsn) = redo_wal_file, pg_walfile_name('0/0') <= redo_wal_file,"
                " pg_walfile_name('FFFF/0') = pg_walfile_name(pg_current_wal_lsn()) from pg_control_checkpoint()",
           "t|t|t")
    assert value(server.connect(compatibility_level="0.5"), redo_file) in os.listdir(f"{server.data}/wal")
    expect(app, "select * from pg_control_recovery()", "0/0|0|0/0|0/0|f")
    expect(admin, "select bytes_per_wal_segment = (select max(size) from pg_ls_waldir()), max_identifier_length"
                  " from pg_control_init()", "t|64")


def an_lsn_has_an_offset_in_its_segment():
    admin.query("select pg_switch_wal(); create table first_in_segment as select 1")
    early = value(admin, "select pg_current_wal_flush_lsn()")
    admin.query("create table later_in_segment as select md5(i::text) from generate_series(1, 1000) i")
    late = value(admin, "select pg_current_wal_flush_lsn()")
    expect(app, f"select a.file_name = pg_walfile_name('{early}'), a.file_name = b.file_name, a.file_offset > 0,"
                f" b.file_offset - a.file_offset = pg_wal_lsn_diff('{late}', '{early}')"
                f" from pg_walfile_name_offset('{early}') a, pg_walfile_name_offset('{late}') b", "t|t|t|t")
    expect(app, "select (pg_walfile_name_offset(l)).file_offset from (values ('0/0'::pg_lsn)) v (l)", "0")
    expect(app, "select (pg_walfile_name_offset(l)).file_offset is null from (values (null::pg_lsn)) v (l)", "t")


def a_slot_has_no_spill_files():
    admin.query("select pg_create_logical_replication_slot('watched', 'pgoutput')")
    expect(admin, "select count(*) from pg_replication_slots, pg_ls_dir('pg_replslot/' || slot_name) f"
                  " where f <> 'state'", "0")
    fails(monitor, "select pg_ls_dir('pg_replslot/watched')", "42501")
    fails(admin, "select pg_ls_dir('pg_replslot/watched/more')", "58P01")
    admin.query("select pg_drop_replication_slot('watched')")


def settings_show_what_the_server_has_chosen():
    expect(app, "select setting, boot_val, current_setting(name) from pg_settings where name = 'wal_buffers'",
           "2048|-1|16MB")
    expect(app, "show data_checksums", "on")


def a_vacuum_of_the_database_counts_for_the_catalogs():
    admin.query("vacuum")
    expect(app, "select count(*) > 0, bool_and(last_vacuum is not null) from pg_stat_sys_tables", "t|t")


def segments_that_wait_for_the_archive_are_ready():
    with tempfile.TemporaryDirectory() as archive, \
            Server(sys.argv[1], "--set", f"archive_directory={archive}", "--set", "archive_command=test -e go") as s:
        c = s.connect()
        c.query("create table t as select (select string_agg(md5(i || '.' || k), '') from generate_series(1, 30) k)"
                " from generate_series(1, 40000) i")
        ready = ("select count(*) > 0 from pg_ls_archive_statusdir() a, pg_ls_waldir() w"
                 " where a.name = w.name || '.ready'")
        expect(c, ready, "t")
        pathlib.Path(archive, "go").touch()
        wait_until(lambda: c.query("select pg_switch_wal()") and one(c, ready) == "f")


def row_locks_name_their_holders():
    admin.query("create extension pgrowlocks; create table r (id int primary key, v int);"
                "insert into r select i, 0 from generate_series(1, 5000) i;"
                "create table parted (id int) partition by list (id); create view over_r as table r")
    locks = "select id, multi, modes, pids from r join pgrowlocks('r') on locked_row = r.ctid order by 1"
    a, b = server.connect(), server.connect()
    a.query("begin; select from r where id = 1 for key share; select from r where id = 2 for share;"
            "select from r where id = 3 for no key update; select from r where id = 4 for share;"
            "select from r where id = 4 for update; update r set v = 1 where id = 5; delete from r where id = 6;"
            "update r set id = 0 where id = 4999; insert into r values (-1);"
            "savepoint s; select from r where id = 7 for update; rollback to s")
    b.query("begin; select from r where id = 2 for share; update r set v = 2 where id = 1")
    both, only = f"{{{a.pid},{b.pid}}}", f"{{{a.pid}}}"
    expect(admin, locks, f'1|t|{{"For Key Share","No Key Update"}}|{both}', f'2|t|{{"For Share","For Share"}}|{both}',
           f'3|f|{{"For No Key Update"}}|{only}', f'4|f|{{"For Update"}}|{only}', f'5|f|{{"No Key Update"}}|{only}',
           f"6|f|{{Update}}|{only}", f"4999|f|{{Update}}|{only}")
    expect(monitor, "select distinct locker::text from pgrowlocks('r')", value(a, "select txid_current()"))
    b.query("commit")
    expect(admin, locks + " limit 1", f'1|f|{{"For Key Share"}}|{only}')
    a.query("commit")
    expect(admin, locks)
    fails(app, "select pgrowlocks('r')", "42501")
    for name in "parted", "over_r", "r_pkey":
        fails(admin, f"select pgrowlocks('{name}')", "42809")


def the_buffer_pool_is_shown_and_emptied():
    admin.query("create extension pg_buffercache; create table cached (id int, note text); truncate cached;"
                "insert into cached select i, md5(i::text) from generate_series(1, 20000) i")
    pages = ("select count(distinct relblocknumber) from pg_buffercache where relforknumber = 0 and relfilenode ="
             " pg_relation_filenode('cached')"
             " and reldatabase = (select oid from pg_database where datname = 'postgres')")
    used = one(admin, "select count(distinct (ctid::text::point)[0]) from cached")
    assert int(one(monitor, pages)) >= int(used) > 10
    expect(monitor, "select count(*) * (select database_block_size from pg_control_init()),"
                    " pg_size_bytes(current_setting('shared_buffers')) from pg_buffercache", f"{64 << 20}|{64 << 20}")
    expect(monitor, "select buffers_used + buffers_unused = (select sum(buffers) from pg_buffercache_usage_counts()),"
                    " buffers_used > 10, usagecount_avg > 0 from pg_buffercache_summary()", "t|t|t")
    wait_until(lambda: admin.query("select pg_buffercache_evict_relation('cached')") and one(monitor, pages) == "0")
    expect(admin, "select count(*), sum(id) from cached", "20000|200010000")
    admin.query("update cached set id = -id where id < 100")
    expect(admin, "select count(*) > 0 from pg_buffercache, pg_buffercache_evict(bufferid)"
                  " where relfilenode = pg_relation_filenode('cached') and buffer_evicted", "t")
    expect(admin, "select buffers_evicted > 0 from pg_buffercache_evict_all()", "t")
    expect(admin, "select count(*) from cached where id < 0", "99")
    fails(admin, "select pg_buffercache_evict(0)", "22023")
    for source in "pg_buffercache", "pg_buffercache_summary()", "pg_buffercache_usage_counts()", "pg_buffercache_numa":
        fails(app, f"select from {source}", "42501")
    for call in "evict(1)", "evict_all()", "evict_relation('cached')":
        fails(monitor, f"select pg_buffercache_{call}", "42501")


def sslinfo_describes_the_connection():
    admin.query("create extension sslinfo")
    facts = ("select ssl_is_used(), ssl_version(), ssl_client_cert_present(), ssl_client_dn(), ssl_issuer_dn(),"
             " ssl_client_dn_field('commonName'), ssl_client_dn_field('L'), ssl_issuer_field('CN')")
    expect(app, facts, "f||f|||||")
    expect(app, "select * from ssl_extension_info()")
    name = "a name that is too long for the whole subject to fit in 63 bytes"
    certificate, key = authority.sign("client", name)

    def over_tls(sql):
        target = (f"host={server.host} port={server.port} user=app dbname=postgres"
                  f" sslmode=require sslcert={certificate} sslkey={key}")
        done = subprocess.run(["psql", "-XAt", "-c", sql, target], text=True, capture_output=True, check=False)
        return (done.stdout + done.stderr).strip()
    assert over_tls(facts) == f"t|TLSv1.3|t|{('/O=Tests/CN=' + name)[:63]}|/CN=authority|{name}||authority"
    assert over_tls("select (cipher, client_serial) = (ssl_cipher(), ssl_client_serial())"
                    " from pg_stat_ssl where pid = pg_backend_pid()") == "t"
    assert "basicConstraints|CA:FALSE|f" in over_tls("select * from ssl_extension_info()")
    assert 'invalid X.509 field name: "none such"' in over_tls("select ssl_issuer_field('none such')")


with tempfile.TemporaryDirectory() as folder:
    authority = Authority(folder, "authority")
    own_certificate, own_key = authority.sign("server", "localhost")
    settings = ("buffer_pool_size=64MB", "ssl=on", f"ssl_cert_file={own_certificate}", f"ssl_key_file={own_key}",
                f"ssl_ca_file={authority.root}")
    with Server(sys.argv[1], *(word for setting in settings for word in ("--set", setting))) as server:
        admin = server.connect()
        admin.query("create user app; create user monitor in role pg_monitor")
        app, monitor = server.connect(user="app"), server.connect(user="monitor")
        tap.run(directories_are_listed, files_are_read, temporary_files_are_listed_while_they_exist,
                the_control_file_follows_checkpoints, an_lsn_has_an_offset_in_its_segment, a_slot_has_no_spill_files,
                settings_show_what_the_server_has_chosen, a_vacuum_of_the_database_counts_for_the_catalogs,
                segments_that_wait_for_the_archive_are_ready,
                row_locks_name_their_holders, the_buffer_pool_is_shown_and_emptied, sslinfo_describes_the_connection)
