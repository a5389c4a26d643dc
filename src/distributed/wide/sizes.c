/*
 * distributed/wide/sizes.c: both ends of WIDE_SIZES, which measures a database without a session in it.
 */
#include "distributed/wide/wide.h"
#include "session/core.h"

typedef struct SizeQuestion {
    Oid database, tablespace;
    uint32_t wants_length;
} SizeQuestion;

Status wide_add_sizes(Session *s, GroupId group, Oid database, Oid tablespace, SizeMeasure measure, SysSizes *io_sizes)
{
    const SizeQuestion question = {database, tablespace, measure == MEASURE_LENGTH};
    const WideRequest request = {.service = WIDE_SIZES, .patience = WIDE_REPEATS, .bytes = WIDE_BYTES(question)};
    SysSizes theirs;
    TRY(wide_ask_fixed(&s->cx, s->engine, group, &request, &theirs, sizeof theirs));
    return wide_check(&s->cx, !__builtin_add_overflow(io_sizes->table, theirs.table, &io_sizes->table) &&
                                  !__builtin_add_overflow(io_sizes->indexes, theirs.indexes, &io_sizes->indexes));
}

/* The snapshot keeps the storage of the tables that are dropped meanwhile. */
static Status measure_assigned(Session *s, const SizeQuestion *q, SizeMeasure measure, SysSizes *io_sizes)
{
    const TxnFresh fresh = txn_fresh_begin(s->txn);
    const Status st = sysinfo_add_assigned_sizes(&s->cx, &s->view, q->database, q->tablespace, measure, io_sizes);
    txn_fresh_end(s->txn, fresh);
    return st;
}

Status wide_serve_sizes(Session *s, Str request, StrBuf *answer)
{
    SizeQuestion q;
    SysSizes sizes = {0};
    TRY(wide_take(&s->cx, &request, &q, sizeof q));
    TRY(wide_check(&s->cx, q.database != 0));
    TRY(block_need(s));
    const SizeMeasure measure = q.wants_length != 0 ? MEASURE_LENGTH : MEASURE_DISK;
    TRY(q.tablespace != 0 ? measure_assigned(s, &q, measure, &sizes)
                          : sysinfo_database_sizes(&s->cx, &s->view, q.database, measure, &sizes));
    strbuf_append(answer, &sizes, sizeof sizes);
    return ST_OK;
}
