/*
 * audit/verify.c: checks the chain.
 *
 * Each record must follow the one before it in number, and carry the hash of its line. A chain that does not begin with
 * record 1 must itself contain the record in which the server announced that it removes the earlier ones.
 */
#include <inttypes.h>
#include <stdio.h>

#include "audit/audit_int.h"
#include "base/minmax.h"

enum { ARENA_BYTES = 1024, PLACE_BYTES = 96, ATTEMPTS = 3 };

typedef struct Verifier {
    AuditReader *reader;
    AuditHasher *hasher;
    const AuditHead *expected;
    Error *err;
    AuditSummary summary;
    AuditHead base;      /* what the first record follows */
    uint64_t pruned_seq; /* the records up to this one were removed by retention */
    char place[PLACE_BYTES], previous_place[PLACE_BYTES];
} Verifier;

static bool same_hash(const AuditHash *a, const AuditHash *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

static Status bad(Verifier *v, uint64_t seq, const char *place, const char *why)
{
    return err_set(v->err, ST_CORRUPTED, "record %" PRIu64 " (%s) %s", seq, place, why);
}

static Status missing(Verifier *v, uint64_t seq, const char *why, uint64_t other_seq)
{
    return err_set(v->err, ST_CORRUPTED, "record %" PRIu64 " is missing: %s %" PRIu64, seq, why, other_seq);
}

static Status check_link(Verifier *v, const AuditRecord *record)
{
    const AuditHead *head = &v->summary.head;
    if (record->seq != head->seq + 1) {
        char why[64];
        (void)snprintf(why, sizeof why, "is missing or out of order: this line has record %" PRIu64, record->seq);
        return bad(v, head->seq + 1, v->place, why);
    }
    if (same_hash(&record->prev, &head->hash)) {
        return ST_OK;
    }
    return head->seq == 0
               ? bad(v, record->seq, v->place, "was changed: \"prev\" of the first record must be zero")
               : bad(v, head->seq, v->previous_place, "was changed: its hash is not \"prev\" of the next record");
}

static Status note_pruning(Verifier *v, const AuditRecord *record)
{
    AuditHead removed;
    if (record->role.len > 0 || !str_eq(record->statement, STR_LIT(AUDIT_PRUNED)) ||
        !audit_head_parse(record->object, &removed)) {
        return ST_OK;
    }
    v->pruned_seq = MAX(removed.seq, v->pruned_seq);
    return removed.seq != v->base.seq || same_hash(&removed.hash, &v->base.hash)
               ? ST_OK
               : bad(v, v->summary.first_seq, "the oldest", "was changed: it does not follow the removed records");
}

static Status check_expected(Verifier *v, const AuditHead *head, const char *place)
{
    return v->expected == NULL || v->expected->seq != head->seq || same_hash(&v->expected->hash, &head->hash)
               ? ST_OK
               : bad(v, head->seq, place, "does not have the hash of the given head: it or an earlier one was changed");
}

static Status check_line(Verifier *v, const AuditLine *line)
{
    AuditHead *head = &v->summary.head;
    const bool is_first = v->summary.first_seq == 0;
    const uint64_t seq = is_first ? line->file_seq : head->seq + 1;
    AuditRecord record;
    if (v->summary.torn) {
        return bad(v, seq, v->place, "is incomplete");
    }
    memcpy(v->previous_place, v->place, sizeof v->place);
    (void)snprintf(v->place, sizeof v->place, "%s, line %" PRIu64, line->path, line->number);
    if (!line->complete && line->text.len < AUDIT_LINE_BYTES) {
        v->summary.torn = true;
        return ST_OK;
    }
    if (!audit_reader_parse(v->reader, line, &record)) {
        return bad(v, seq, v->place, "is not a valid record");
    }
    if (is_first) {
        v->summary.first_seq = seq;
        v->base = *head = seq > 1 ? (AuditHead){seq - 1, record.prev} : (AuditHead){0};
    }
    TRY(check_link(v, &record));
    if (line->number == 1 && line->file_seq != seq) {
        return bad(v, seq, v->place, "is in a file that is named after another record");
    }
    TRY(note_pruning(v, &record));
    head->seq = seq;
    TRY(audit_hash(v->hasher, line->text, v->err, &head->hash));
    return check_expected(v, head, v->place);
}

static Status check_ends(Verifier *v)
{
    if (v->pruned_seq < v->base.seq) {
        return missing(v, v->pruned_seq + 1, "retention has not removed it, but the log begins with record",
                       v->summary.first_seq);
    }
    if (v->expected != NULL && v->expected->seq > v->summary.head.seq) {
        return missing(v, v->summary.head.seq + 1, "the log ends before it, but the given head is record",
                       v->expected->seq);
    }
    if (v->expected != NULL && v->expected->seq < v->base.seq) {
        return missing(v, v->expected->seq,
                       "the given head cannot be checked, as retention has removed all before record",
                       v->summary.first_seq);
    }
    return check_expected(v, &v->base, "before the oldest");
}

static Status check_chain(Verifier *v)
{
    AuditLine line;
    Status st;
    while ((st = audit_reader_next(v->reader, v->err, &line)) == ST_OK) {
        TRY(check_line(v, &line));
    }
    return st == ST_END ? check_ends(v) : st;
}

/* *out_overtaken: the oldest file has gone meanwhile, as retention removes files. A failure then proves nothing. */
static Status verify_once(Vfs *vfs, Arena *arena, Verifier *v, bool *out_overtaken)
{
    AuditFiles files;
    char oldest[AUDIT_PATH_BYTES];
    bool exists = true;
    TRY(audit_files_list(vfs, arena, v->err, &files));
    TRY(audit_reader_over(vfs, files, arena, v->err, &v->reader));
    const Status st = check_chain(v);
    if (st == ST_CORRUPTED && files.n > 0) {
        audit_file_path(files.first_seqs[0], oldest);
        *out_overtaken = vfs_exists(vfs, oldest, NULL, &exists) == ST_OK && !exists;
    }
    return st;
}

Status audit_verify(Vfs *vfs, Budget *budget, const AuditHead *expected, Error *err, AuditSummary *out_summary)
{
    AuditHasher *hasher;
    TRY(audit_hasher_new(err, &hasher));
    Status st = ST_OK;
    bool overtaken = true;
    for (unsigned attempt = 0; attempt < ATTEMPTS && overtaken; attempt++) {
        Verifier v = {.hasher = hasher, .expected = expected, .err = err};
        Arena arena;
        arena_init(&arena, budget, ARENA_BYTES);
        err_clear(err);
        overtaken = false;
        st = verify_once(vfs, &arena, &v, &overtaken);
        arena_done(&arena);
        if (st == ST_OK) {
            *out_summary = v.summary;
        }
    }
    audit_hasher_free(hasher);
    return st;
}
