/*
 * tests/fuzz/audit_fuzz_file.c: any bytes as a file of the audit log.
 *
 * The reader must deliver every byte once, and what it parses must be text that survives being written and read again.
 * The writer must be able to continue the file, and a chain that was intact must stay so.
 */
#include <stdio.h>
#include <stdlib.h>

#include "audit/audit.h"
#include "audit/reader.h"
#include "os/sim/simdisk.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(bool condition, const char *what)
{
    if (!condition) {
        (void)fprintf(stderr, "%s\n", what);
        abort();
    }
}

static void check_record(const AuditRecord *record)
{
    static char line[AUDIT_LINE_BYTES], texts[AUDIT_LINE_BYTES];
    AuditRecord again;
    const Str statement = record->statement;
    check(utf8_valid(statement.p, statement.len, NULL) && memchr(statement.p, 0, statement.len) == NULL, "not text");
    if (record->time_us < INT64_C(253402300800000000)) { /* month 99 of the year 9999 is in the year 10007 */
        check(audit_record_parse((Str){line, audit_record_format(record, line)}, texts, &again), "not read again");
        check(again.seq == record->seq && again.time_us == record->time_us && again.xid == record->xid,
              "other numbers");
        check(statement.len > AUDIT_STATEMENT_BYTES || str_eq(again.statement, statement), "another statement");
    }
}

static void check_lines(Vfs *vfs, Budget *budget, size_t size)
{
    Arena arena;
    AuditReader *reader;
    AuditLine line;
    AuditRecord record;
    Error err;
    uint64_t offset = 0;
    err_clear(&err);
    arena_init(&arena, budget, 1024);
    check(audit_reader_new(vfs, &arena, NULL, &reader) == ST_OK, "no reader");
    while (audit_reader_next(reader, &err, &line) == ST_OK) {
        check(line.offset == offset, "bytes were skipped");
        offset += line.text.len + line.complete;
        if (audit_reader_parse(reader, &line, &record)) {
            check_record(&record);
        }
    }
    check(offset == size, "the file was not read to its end");
    arena_done(&arena);
}

static void check_continuing(Vfs *vfs, Budget *budget, Str data)
{
    AuditSummary summary;
    AuditLog *log;
    Error err;
    uint64_t seq;
    const Status before = audit_verify(vfs, budget, NULL, &err, &summary);
    check(before == ST_OK || before == ST_CORRUPTED, "the verifier has failed");
    check(audit_log_new(&(AuditOptions){.vfs = vfs, .budget = budget}, NULL, &log) == ST_OK, "no log");
    check(audit_append(log, &(AuditRecord){.role = data, .statement = data}, AUDIT_SHARE_ALL, NULL, &seq) == ST_OK,
          "not appended");
    audit_log_free(log);
    check(before != ST_OK || (audit_verify(vfs, budget, NULL, &err, &summary) == ST_OK && summary.head.seq == seq),
          "the writer has broken the chain");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Budget budget;
    SimDisk *disk = NULL;
    Vfs *vfs = NULL;
    File *file = NULL;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    check(simdisk_new(&budget, NULL, &disk) == ST_OK && simdisk_vfs(disk, NULL, &vfs) == ST_OK &&
              vfs_mkdir(vfs, AUDIT_DIRECTORY, NULL) == ST_OK &&
              vfs_open(vfs, AUDIT_DIRECTORY "/00000000000000000001.jsonl", FILE_CREATE, NULL, &file) == ST_OK &&
              (size == 0 || file_write(file, data, size, 0, NULL) == ST_OK),
          "no file");
    file_close(file);
    check_lines(vfs, &budget, size);
    check_continuing(vfs, &budget, (Str){(const char *)data, size});
    vfs_free(vfs);
    simdisk_free(disk);
    budget_done(&budget);
    return 0;
}
