/*
 * audit/files.c: the files of the log: their names, and what a crash or a failed sync makes necessary.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "audit/audit_int.h"
#include "base/map.h"
#include "base/minmax.h"

enum { NAME_DIGITS = 20, COPY_BYTES = 8192, SCAN_ARENA_BYTES = 1024 };

static const char suffix[] = ".jsonl";

void audit_file_path(uint64_t first_seq, char out_path[AUDIT_PATH_BYTES])
{
    (void)snprintf(out_path, AUDIT_PATH_BYTES, AUDIT_DIRECTORY "/%0*" PRIu64 "%s", NAME_DIGITS, first_seq, suffix);
}

/* ---- listing ---- */

typedef struct Listing {
    VEC(uint64_t) seqs;
    Error *err;
} Listing;

static Status note_file(void *arg, const char *name)
{
    Listing *l = arg;
    if (strspn(name, "0123456789") != NAME_DIGITS || strcmp(name + NAME_DIGITS, suffix) != 0) {
        return ST_OK;
    }
    const uint64_t seq = strtoull(name, NULL, 10);
    return seq == 0 || seq > INT64_MAX || VEC_PUSH(&l->seqs, seq) ? ST_OK : err_set(l->err, ST_OUT_OF_MEMORY, NULL);
}

static int compare_seqs(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

Status audit_files_list(Vfs *vfs, Arena *arena, Error *err, AuditFiles *out_files)
{
    Listing l = {.seqs = {.budget = arena->budget}, .err = err};
    AuditFiles files = {0};
    bool exists;
    TRY(vfs_exists(vfs, AUDIT_DIRECTORY, err, &exists));
    Status st = exists ? vfs_list(vfs, AUDIT_DIRECTORY, note_file, &l, err) : ST_OK;
    if (st == ST_OK && l.seqs.n > 0) {
        qsort(l.seqs.v, l.seqs.n, sizeof *l.seqs.v, compare_seqs);
        files = (AuditFiles){arena_copy(arena, l.seqs.v, l.seqs.n * sizeof *l.seqs.v), l.seqs.n};
        st = files.first_seqs != NULL ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    VEC_DONE(&l.seqs);
    if (st == ST_OK) {
        *out_files = files;
    }
    return st;
}

/* ---- scanning ---- */

static Status scan_lines(AuditReader *r, char *last, AuditHasher *hasher, Error *err, AuditFileFacts *out_facts)
{
    AuditFileFacts facts = {0};
    AuditLine line, last_line = {.text = {last, 0}, .complete = true};
    AuditRecord record;
    Status st;
    while ((st = audit_reader_next(r, err, &line)) == ST_OK && memchr(line.text.p, '\0', line.text.len) == NULL) {
        if (line.complete) {
            if (facts.bytes == 0 && audit_reader_parse(r, &line, &record)) {
                facts.first_us = record.time_us;
            }
            facts.bytes = line.offset + line.text.len + 1;
            facts.head.seq = line.file_seq + line.number - 1;
            memcpy(last, line.text.p, line.text.len);
            last_line.text.len = line.text.len;
        }
    }
    TRY(st == ST_END ? ST_OK : st);
    if (audit_reader_parse(r, &last_line, &record)) {
        facts.last_us = record.time_us;
        facts.head.seq = MAX(record.seq, facts.head.seq); /* lines may have been removed */
    }
    TRY(audit_hash(hasher, last_line.text, err, &facts.head.hash));
    *out_facts = facts;
    return ST_OK;
}

Status audit_file_scan(const AuditOptions *o, uint64_t first_seq, Error *err, AuditFileFacts *out_facts)
{
    Arena arena;
    AuditReader *r;
    AuditHasher *hasher;
    TRY(audit_hasher_new(err, &hasher));
    arena_init(&arena, o->budget, SCAN_ARENA_BYTES);
    Status st = audit_reader_over(o->vfs, (AuditFiles){&first_seq, 1}, &arena, err, &r);
    if (st == ST_OK) {
        char *last = arena_alloc(&arena, AUDIT_LINE_BYTES);
        st = last != NULL ? scan_lines(r, last, hasher, err, out_facts) : err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    arena_done(&arena);
    audit_hasher_free(hasher);
    return st;
}

/* ---- repairing ---- */

static Status copy_range(File *from, uint64_t begin, uint64_t end, File *to, uint64_t to_offset, Error *err)
{
    char buffer[COPY_BYTES];
    for (uint64_t at = begin; at < end; at += COPY_BYTES) {
        const size_t len = end - at < COPY_BYTES ? (size_t)(end - at) : COPY_BYTES;
        TRY(file_read(from, buffer, len, at, err));
        if (from == to && memchr(buffer, '\0', len) != NULL) {
            return err_set(err, ST_IO_ERROR, "file \"%s\" has lost records; the server must be restarted",
                           file_path(from));
        }
        TRY(file_write(to, buffer, len, to_offset + (at - begin), err));
    }
    return ST_OK;
}

Status audit_file_rewrite(File *file, uint64_t from, uint64_t to, Error *err)
{
    TRY(copy_range(file, from, to, file, from, err));
    /* The size may have been lost as well, and only a change of it is written again. */
    TRY(file_truncate(file, to + 1, err));
    return file_truncate(file, to, err);
}

Status audit_file_cut(const AuditOptions *o, File *file, uint64_t offset, uint64_t size, Error *err)
{
    char path[AUDIT_PATH_BYTES + sizeof ".torn"];
    File *torn;
    uint64_t torn_bytes;
    (void)snprintf(path, sizeof path, "%s.torn", file_path(file));
    TRY(vfs_open(o->vfs, path, FILE_CREATE, err, &torn));
    Status st = file_size(torn, err, &torn_bytes);
    st = st == ST_OK ? copy_range(file, offset, size, torn, torn_bytes, err) : st;
    st = st == ST_OK ? file_sync(torn, err) : st;
    file_close(torn);
    TRY(st);
    TRY(vfs_sync_dir(o->vfs, AUDIT_DIRECTORY, err));
    TRY(file_truncate(file, offset, err));
    TRY(file_sync(file, err));
    log_line(o->log, LOG_WARNING, "the audit log had an incomplete end: %" PRIu64 " bytes were moved to \"%s\"",
             size - offset, path);
    return ST_OK;
}
