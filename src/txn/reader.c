/*
 * txn/reader.c: see reader.h.
 */
#include "txn/reader.h"

#include "base/cache.h"
#include "txn/txn_int.h"

Status txn_reader_new(Ctx *cx, const Txn *t, Txn **out_reader)
{
    Txn *reader = mem_alloc_aligned(cx->budget, sizeof *reader, CACHE_LINE_BYTES);
    if (reader == NULL) {
        return ctx_nomem(cx, sizeof *reader);
    }
    memset(reader, 0, sizeof *reader);
    reader->ts = t->ts;
    reader->read_only = true;
    reader->slot = TXN_NO_SLOT;
    reader->reader.budget = t->reader.budget;
    txn_reader_begin(reader, t);
    *out_reader = reader;
    return ST_OK;
}

void txn_reader_free(Budget *budget, Txn *reader)
{
    if (reader != NULL) {
        undo_reader_done(&reader->reader);
        mem_free(budget, reader, sizeof *reader);
    }
}

void txn_reader_begin(Txn *reader, const Txn *t)
{
    ASSERT(reader->ts == t->ts);
    reader->id = t->id;
    reader->snapshot = t->snapshot;
    reader->command = t->command;
    reader->in_log_order = reads_in_log_order(t);
}

void txn_reader_end(const Txn *reader, Txn *t)
{
    txn_raise_gate(t, reader->gate);
    note_commit_seen(t, reader->newest_seen);
}
