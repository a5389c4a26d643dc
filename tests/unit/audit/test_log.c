/*
 * tests/unit/audit/test_log.c: the writer of the audit log on the simulated disk: power cuts, faults, threads, retention.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "audit/audit_int.h"
#include "audit/reader.h"
#include "os/sim/simdisk.h"
#include "os/thread.h"

#define OK(call) assert_int_equal((call), ST_OK)

enum { SMALL_FILE_BYTES = 1500, RECORDS = 24, THREADS = 8 };

typedef struct Fixture {
    Budget budget;
    SimDisk *disk;
    Vfs *vfs;
    AuditLog *log;
} Fixture;

static const AuditRecord RECORD = {.cls = AUDIT_DDL, .role = {"ann", 3}, .statement = {"DROP TABLE t", 12}};

static void open_log(Fixture *f, uint64_t file_bytes)
{
    OK(simdisk_vfs(f->disk, NULL, &f->vfs));
    OK(audit_log_new(&(AuditOptions){.vfs = f->vfs, .budget = &f->budget, .file_bytes = file_bytes}, NULL, &f->log));
}

static void close_log(Fixture *f)
{
    audit_log_free(f->log);
    vfs_free(f->vfs);
}

static void begin(Fixture *f, uint64_t file_bytes)
{
    budget_init(&f->budget, "test", NULL, 0, 0);
    OK(simdisk_new(&f->budget, NULL, &f->disk));
    open_log(f, file_bytes);
}

static void end(Fixture *f)
{
    close_log(f);
    simdisk_free(f->disk);
    budget_done(&f->budget);
}

static void cut_power(Fixture *f, uint64_t seed)
{
    SimDisk *survivor;
    simdisk_cut_now(f->disk);
    close_log(f);
    OK(simdisk_survivor(f->disk, seed, NULL, &survivor));
    simdisk_free(f->disk);
    f->disk = survivor;
    open_log(f, SMALL_FILE_BYTES);
}

static AuditSummary verified(Fixture *f, const AuditHead *expected)
{
    Error err;
    AuditSummary summary = {0};
    err_clear(&err);
    if (audit_verify(f->vfs, &f->budget, expected, &err, &summary) != ST_OK) {
        fail_msg("%s", err.message);
    }
    assert_false(summary.torn);
    return summary;
}

static uint64_t append(Fixture *f)
{
    uint64_t seq = 0;
    OK(audit_append(f->log, &RECORD, AUDIT_SHARE_HALF, NULL, &seq));
    return seq;
}

/* Appends records, asks for the head after every fourth, and goes on after failures. Returns the last head it got. */
static AuditHead work(Fixture *f, uint64_t *out_appended)
{
    AuditHead durable = {0};
    *out_appended = 0;
    for (unsigned i = 1; i <= RECORDS; i++) {
        uint64_t seq;
        Status st = audit_append(f->log, &RECORD, AUDIT_SHARE_HALF, NULL, &seq);
        *out_appended += st == ST_OK;
        st = st == ST_OK && i % 4 == 0 ? audit_head(f->log, NULL, &durable) : st;
        assert_true(st == ST_OK || st == ST_IO_ERROR);
    }
    return durable;
}

static void any_bytes_stay_one_record(void **state)
{
    static char line[AUDIT_LINE_BYTES], texts[AUDIT_LINE_BYTES], worst[2 * AUDIT_STATEMENT_BYTES];
    AuditRecord in = {.seq = 1, .role = STR_LIT("a\"b\\c\nd\xe2\x80\xa8\xc3\xa9"), .database = STR_LIT("x\0\xff\xc3")},
                out;
    (void)state;
    memset(worst, 1, sizeof worst);
    in.address = in.protocol = in.object = in.statement = in.sqlstate = (Str){worst, sizeof worst};
    const size_t len = audit_record_format(&in, line);
    assert_null(memchr(line, '\n', len));
    assert_true(audit_record_parse((Str){line, len}, texts, &out));
    assert_true(str_eq(out.role, in.role));
    assert_true(str_eq(out.database, STR_LIT("x\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd")));
    assert_int_equal(out.statement.len, AUDIT_STATEMENT_BYTES + strlen("..."));
    for (size_t shorter = len - 200; shorter < len; shorter++) {
        assert_false(audit_record_parse((Str){line, shorter}, texts, &out));
    }
}

static void a_power_cut_at_every_io(void **state)
{
    static const uint64_t seeds[] = {0, 1, 2, 3, UINT64_MAX};
    (void)state;
    bool was_cut = true;
    for (uint64_t io = 1; was_cut; io++) {
        for (size_t i = 0; i < ARRAY_LEN(seeds); i++) {
            Fixture f;
            uint64_t appended;
            begin(&f, SMALL_FILE_BYTES);
            simdisk_cut_at(f.disk, io);
            const AuditHead durable = work(&f, &appended);
            was_cut = simdisk_is_cut(f.disk);
            cut_power(&f, seeds[i]);
            const uint64_t next = append(&f);
            assert_true(next > durable.seq);
            assert_int_equal(verified(&f, &durable).head.seq, next);
            end(&f);
        }
    }
}

/* What is acknowledged after a failed write or sync must survive a power cut that keeps nothing unsynced. */
static void a_fault_at_every_io(void **state)
{
    (void)state;
    bool fired = true;
    for (uint64_t io = 1; fired; io++) {
        for (int persistent = 0; persistent < 2; persistent++) {
            Fixture f;
            AuditHead head;
            uint64_t appended;
            begin(&f, SMALL_FILE_BYTES);
            simdisk_fail_at(f.disk, SIM_ANY, io, persistent, persistent ? ST_DISK_FULL : ST_IO_ERROR);
            (void)work(&f, &appended);
            fired = simdisk_faults_fired(f.disk) > 0;
            simdisk_heal(f.disk);
            assert_int_equal(append(&f), appended + 1);
            OK(audit_head(f.log, NULL, &head));
            cut_power(&f, 0);
            assert_int_equal(verified(&f, &head).head.seq, appended + 1);
            end(&f);
        }
    }
}

static void commit_records(void *arg)
{
    for (unsigned i = 0; i < RECORDS; i++) {
        Fixture *f = arg;
        uint64_t seq;
        const bool ok = audit_append(f->log, &RECORD, AUDIT_SHARE_HALF, NULL, &seq) == ST_OK &&
                        audit_sync(f->log, seq, NULL) == ST_OK;
        ASSERT(ok);
    }
}

static uint64_t ios_of_threads(uint64_t file_bytes)
{
    Fixture f;
    OsThread *threads[THREADS];
    begin(&f, file_bytes);
    simdisk_set_latency(f.disk, 0, 0, 2000);
    for (unsigned i = 0; i < THREADS; i++) {
        OK(os_thread_start("commits", commit_records, &f, NULL, &threads[i]));
    }
    for (unsigned i = 0; i < THREADS; i++) {
        os_thread_join(threads[i]);
    }
    const uint64_t ios = simdisk_io_count(f.disk);
    cut_power(&f, 0);
    assert_int_equal(verified(&f, NULL).head.seq, THREADS * RECORDS);
    end(&f);
    return ios;
}

static void threads_share_syncs_and_change_files(void **state)
{
    (void)state;
    assert_true(ios_of_threads(0) < 2 * THREADS * RECORDS); /* a write and a sync for each record */
    (void)ios_of_threads(SMALL_FILE_BYTES);
}

static void a_power_cut_at_every_io_of_pruning(void **state)
{
    (void)state;
    bool was_cut = true;
    for (uint64_t io = 1; was_cut; io++) {
        Fixture f;
        uint64_t appended;
        begin(&f, SMALL_FILE_BYTES);
        const AuditHead head = work(&f, &appended);
        os_sleep_us(200);
        OK(audit_log_start(f.log, 100, NULL));
        simdisk_cut_at(f.disk, io);
        audit_upkeep(f.log);
        was_cut = simdisk_is_cut(f.disk);
        cut_power(&f, io);
        (void)append(&f);
        const AuditSummary summary = verified(&f, &head);
        assert_true(was_cut || summary.first_seq == RECORDS + 1);
        end(&f);
    }
}

static void a_flood_of_refusals_is_counted(void **state)
{
    enum { FLOOD = 20000 };
    Fixture f;
    Arena arena;
    AuditReader *reader;
    AuditLine line;
    AuditRecord r;
    Error err;
    uint64_t refusals = 0, records = 0;
    (void)state;
    err_clear(&err);
    begin(&f, 0);
    for (unsigned i = 0; i < FLOOD; i++) {
        const AuditRecord refusal = {.role = i % 2 ? STR_LIT("ann") : STR_LIT("bob"), .address = STR_LIT("192.0.2.1")};
        audit_append_refusal(f.log, AUDIT_REFUSED_CLIENT, &refusal);
    }
    close_log(&f);
    open_log(&f, 0);
    arena_init(&arena, &f.budget, 1024);
    OK(audit_reader_new(f.vfs, &arena, &err, &reader));
    for (; audit_reader_next(reader, &err, &line) == ST_OK; records++) {
        assert_true(audit_reader_parse(reader, &line, &r) && str_eq(r.address, STR_LIT("192.0.2.1")));
        const uint64_t n = r.statement.len > 0 ? strtoull(r.statement.p, NULL, 10) : 1;
        assert_true(n == 1 || r.role.len == 0);
        refusals += n;
    }
    assert_int_equal(refusals, FLOOD);
    assert_true(records < FLOOD / 10);
    arena_done(&arena);
    end(&f);
}

typedef struct Totals {
    uint64_t records, events;
} Totals;

/* Counts the records of a role, or all if `role` is empty, and the events that they stand for. */
static Totals totals_of(Fixture *f, Str role)
{
    Arena arena;
    AuditReader *reader;
    AuditLine line;
    AuditRecord r;
    Totals totals = {0};
    arena_init(&arena, &f->budget, 1024);
    OK(audit_reader_new(f->vfs, &arena, NULL, &reader));
    while (audit_reader_next(reader, NULL, &line) == ST_OK) {
        assert_true(audit_reader_parse(reader, &line, &r));
        if (role.len == 0 || str_eq(r.role, role)) {
            totals.records++;
            totals.events += r.statement.len > 0 ? strtoull(r.statement.p, NULL, 10) : 1;
        }
    }
    arena_done(&arena);
    return totals;
}

static void logins_from_ever_new_addresses_are_bounded(void **state)
{
    enum { FLOOD = 5000 };
    Fixture f;
    uint64_t seq;
    char address[16];
    (void)state;
    begin(&f, 0);
    for (unsigned i = 0; i < FLOOD; i++) {
        (void)snprintf(address, sizeof address, "10.0.%u.%u", i / 256, i % 256);
        const AuditRecord login = {.role = STR_LIT("app"), .address = str_from(address)};
        OK(audit_append_login(f.log, &login, AUDIT_SHARE_HALF, NULL, &seq));
    }
    OK(audit_append_login(f.log, &(AuditRecord){.role = STR_LIT("rare")}, AUDIT_SHARE_HALF, NULL, &seq));
    assert_int_equal(totals_of(&f, STR_LIT("rare")).records, 1);
    close_log(&f);
    open_log(&f, 0);
    const Totals app = totals_of(&f, STR_LIT("app"));
    assert_int_equal(app.events, FLOOD);
    assert_int_equal(app.records, AUDIT_SINGLES_PER_PERIOD + AUDIT_CLIENTS_PER_PERIOD + AUDIT_SINGLES_PER_CLIENT + 1);
    (void)verified(&f, NULL);
    end(&f);
}

static void the_end_of_a_period_writes_its_counts(void **state)
{
    enum { FLOOD = 2000 };
    Fixture f;
    uint64_t seq;
    (void)state;
    begin(&f, 0);
    audit_log_free(f.log);
    OK(audit_log_new(&(AuditOptions){.vfs = f.vfs, .budget = &f.budget, .period_us = 300000}, NULL, &f.log));
    for (unsigned i = 0; i < FLOOD; i++) {
        OK(audit_append_login(f.log, &(AuditRecord){.role = STR_LIT("app")}, AUDIT_SHARE_HALF, NULL, &seq));
    }
    os_sleep_us(300000);
    audit_upkeep(f.log);
    assert_int_equal(totals_of(&f, (Str){0}).events, FLOOD);
    OK(audit_append_login(f.log, &(AuditRecord){.role = STR_LIT("app")}, AUDIT_SHARE_HALF, NULL, &seq));
    assert_true(seq != 0);
    end(&f);
}

/* Each round stays within the limit of a second, which the test ends itself. */
static void a_steady_stream_of_refused_clients_is_bounded(void **state)
{
    enum { ROUNDS = 50 };
    Fixture f;
    (void)state;
    begin(&f, 0);
    for (unsigned i = 0; i < ROUNDS * AUDIT_REFUSALS_PER_SECOND; i++) {
        if (i % AUDIT_REFUSALS_PER_SECOND == 0) {
            f.log->refusals[AUDIT_REFUSED_CLIENT].second_ends_us = 0;
        }
        audit_append_refusal(f.log, AUDIT_REFUSED_CLIENT, &(AuditRecord){.role = STR_LIT("app")});
    }
    close_log(&f);
    open_log(&f, 0);
    const Totals all = totals_of(&f, (Str){0});
    assert_int_equal(all.events, ROUNDS * AUDIT_REFUSALS_PER_SECOND);
    assert_int_equal(all.records, AUDIT_SINGLES_PER_PERIOD + AUDIT_SINGLES_PER_CLIENT + 1);
    end(&f);
}

static uint64_t appends_until_failure(Fixture *f, AuditShare share)
{
    static char text[AUDIT_STATEMENT_BYTES];
    const AuditRecord record = {.statement = {memset(text, 'x', sizeof text), sizeof text}};
    uint64_t n = 0, seq;
    while (audit_append(f->log, &record, share, NULL, &seq) == ST_OK) {
        n++;
    }
    return n;
}

static void the_reserve_is_shared_and_refilled(void **state)
{
    Fixture f;
    uint64_t records = 0;
    (void)state;
    begin(&f, 1 << 20);
    OK(audit_log_start(f.log, 0, NULL));
    for (int round = 0; round < 2; round++) {
        simdisk_set_capacity(f.disk, simdisk_used_bytes(f.disk));
        assert_int_equal(appends_until_failure(&f, AUDIT_SHARE_NONE), 0);
        for (AuditShare share = AUDIT_SHARE_HALF; share <= AUDIT_SHARE_ALL; share++) {
            const uint64_t n = appends_until_failure(&f, share);
            assert_in_range(n, 200, 258);
            records += n;
        }
        simdisk_set_capacity(f.disk, 0);
        audit_upkeep(f.log);
    }
    cut_power(&f, 0);
    assert_int_equal(verified(&f, NULL).head.seq, records);
    end(&f);
}

static void the_reserve_grows_with_the_data(void **state)
{
    static const uint64_t data_mb[] = {1, 20, 100}, reserve_kb[] = {512, 1024, 4096};
    Fixture f;
    File *data = NULL, *reserve = NULL;
    uint64_t bytes = 0;
    (void)state;
    begin(&f, 0);
    OK(vfs_open(f.vfs, "data", FILE_CREATE, NULL, &data));
    OK(audit_log_start(f.log, 0, NULL));
    OK(vfs_open(f.vfs, "audit/reserve", 0, NULL, &reserve));
    for (size_t i = 0; i < ARRAY_LEN(data_mb); i++) {
        OK(file_truncate(data, data_mb[i] << 20, NULL));
        audit_upkeep(f.log);
        OK(file_size(reserve, NULL, &bytes));
        assert_int_equal(bytes, reserve_kb[i] << 10);
    }
    file_close(data);
    file_close(reserve);
    end(&f);
}

static void a_start_on_a_full_disk_shares_the_reserve_that_it_finds(void **state)
{
    Fixture f;
    File *data = NULL;
    (void)state;
    begin(&f, 1 << 20);
    OK(vfs_open(f.vfs, "data", FILE_CREATE, NULL, &data));
    OK(file_truncate(data, 20 << 20, NULL));
    OK(audit_log_start(f.log, 0, NULL));
    OK(file_truncate(data, 100 << 20, NULL));
    file_close(data);
    simdisk_set_capacity(f.disk, simdisk_used_bytes(f.disk));
    for (int start = 0; start < 2; start++) {
        close_log(&f);
        open_log(&f, 1 << 20);
        OK(audit_log_start(f.log, 0, NULL));
        assert_int_equal(appends_until_failure(&f, AUDIT_SHARE_HALF) > 0, start == 0);
    }
    assert_in_range(appends_until_failure(&f, AUDIT_SHARE_ALL), 50, 70);
    end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_bytes_stay_one_record),
        cmocka_unit_test(a_power_cut_at_every_io),
        cmocka_unit_test(a_fault_at_every_io),
        cmocka_unit_test(threads_share_syncs_and_change_files),
        cmocka_unit_test(a_power_cut_at_every_io_of_pruning),
        cmocka_unit_test(a_flood_of_refusals_is_counted),
        cmocka_unit_test(logins_from_ever_new_addresses_are_bounded),
        cmocka_unit_test(the_end_of_a_period_writes_its_counts),
        cmocka_unit_test(a_steady_stream_of_refused_clients_is_bounded),
        cmocka_unit_test(the_reserve_grows_with_the_data),
        cmocka_unit_test(a_start_on_a_full_disk_shares_the_reserve_that_it_finds),
        cmocka_unit_test(the_reserve_is_shared_and_refilled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
