/*
 * exec/route/place.c: the partition constraint on rows that are written, and rows that move to another partition.
 *
 * A move is a DELETE and an INSERT, and fires their row triggers after the BEFORE UPDATE ones. For foreign keys and
 * transition tables it stays an UPDATE.
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/route/route.h"
#include "exec/shard/placed_rows.h"
#include "txn/deferred.h"

void target_adopt_writer(WriteTarget *t, Writer *w)
{
    write_set_target(w, t->routing->h->members[0].rel);
    w->placed = t->checks_place ? t : NULL;
    w->adopts = t->role == TARGET_ADOPTS;
    w->after_events |= w->adopts && (w->after_events & TRIGGER_UPDATE) != 0 ? TRIGGER_INSERT : 0;
}

/*
 * Returns a view of the batch's rows in the layout of the row source, that is, of the table that the statement names.
 */
static const Chunk *named_rows(const Batch *b)
{
    const WriteTarget *t = b->writer->placed;
    Routing *r = t->routing;
    const Member *m = &r->h->members[t->member];
    const uint32_t n = r->h->members[0].rel->n_columns;
    if (t->role != TARGET_CHANGES) { /* the row source's chunk is in use: it is this batch's child */
        for (uint32_t i = 0; i < n; i++) {
            if (m->attributes[i] != 0) {
                vec_ref(&r->checked->columns[i], &b->row->columns[m->attributes[i] - 1]);
            }
        }
        r->checked->count = b->row->count;
        return r->checked;
    }
    for (uint32_t i = 0; i < r->row->ncolumns; i++) {
        if (i >= n || m->attributes[i] != 0) {
            vec_ref(&r->row->columns[i], i < n ? &b->row->columns[m->attributes[i] - 1] : &b->child->columns[i - n]);
        }
    }
    r->row->count = b->row->count;
    return r->row;
}

static Status belongs(const WriteTarget *t, const Chunk *rows, uint16_t row, bool *out)
{
    uint32_t member = t->member;
    TRY(router_fits_named(&t->routing->router, rows, row, out));
    TRY(*out ? router_find(&t->routing->router, rows, row, false, &member) : ST_OK);
    *out &= member == t->member;
    return ST_OK;
}

Status target_place_updated(Batch *b)
{
    bool stays = true;
    ASSERT(b->n == 1);
    TRY(belongs(b->writer->placed, named_rows(b), (uint16_t)batch_number(b, 0), &stays));
    b->leaves = !stays;
    b->skipped = false;
    return stays ? ST_OK : batch_read_whole_row(b); /* another table gets copies of the long values */
}

Status target_place_inserted(Batch *b)
{
    const Chunk *rows = named_rows(b);
    for (uint32_t i = 0; i < b->limit; i++) {
        bool fits = true;
        TRY(belongs(b->writer->placed, rows, (uint16_t)batch_number(b, i), &fits));
        if (!fits) {
            b->limit = i;
            b->null_attribute = -1;
            b->check = BATCH_CHECK_PARTITION;
        }
    }
    return ST_OK;
}

/* ---- moving ---- */

static Status refuse_move(Batch *b)
{
    Error *err = b->writer->env->cx->err;
    if (b->plan->conflict != NULL && b->writer->placed->member != 0) {
        const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "invalid ON UPDATE specification");
        err_detail(err, "The result tuple would appear in a different partition than the original tuple.");
        return st;
    }
    batch_new_row(b, 0, b->new_row);
    return write_check_error(b->writer, NULL, false, b->new_row);
}

static Status fire_before_delete(Batch *b, Tid tid, TxnRowResult *out_result, Tid *out_tid)
{
    Writer *w = b->writer;
    const ExecTriggers *hooks = w->env->triggers;
    TRY(txn_lock_row(&w->cx, w->env->txn, w->rel->table, tid, TXN_UPDATE, LOCK_WAIT, b->seen, out_result, out_tid));
    const RowChange change = {.rel = w->rel,
                              .target = w->target,
                              .event = TRIGGER_DELETE,
                              .old_row = b->old,
                              .old_version = batch_old_version(b, 0, tid)};
    return *out_result == TXN_ROW_OK ? hooks->before_row(hooks->arg, &change, &b->arena, NULL, &b->skipped) : ST_OK;
}

/* Reports the deletion of a moved row to AFTER triggers, and to foreign keys, whose rows must follow its new key. */
static Status tell_moved(Batch *b, Tid tid)
{
    Writer *w = b->writer;
    const ExecEnv *env = w->env;
    const RowChange change = {.rel = w->rel,
                              .target = w->target,
                              .event = TRIGGER_DELETE,
                              .old_row = b->old,
                              .moves = true,
                              .old_version = batch_old_version(b, 0, tid)};
    batch_new_row(b, 0, b->new_row);
    TRY(w->tells_old ? env->references->moved(env->references->arg, w->rel, b->old, b->new_row) : ST_OK);
    return (w->after_events & (TRIGGER_DELETE | TRIGGER_UPDATE)) != 0
               ? env->triggers->after_row(env->triggers->arg, &change)
               : ST_OK;
}

static Status hand_over(Routing *r, const Chunk *rows, uint16_t row, TargetRole role)
{
    WriteTarget *adopter;
    ExecAnswer answer;
    uint32_t member;
    if (r->adopter != NULL) { /* MERGE has looked again at a row, has moved it, and now inserts its former match */
        return err_set(r->op->exec->cx->err, ST_SERIALIZATION_FAILURE,
                       "could not serialize access due to concurrent update");
    }
    TRY(routing_find(r, rows, row, &member));
    TRY(routing_target(r, member, role, &adopter));
    r->adopted_row = row;
    r->adopted = *rows;
    r->adopted.sel = &r->adopted_row;
    r->adopted.sel_count = 1;
    TRY(target_step(adopter, &r->adopted, &answer));
    r->adopter = answer == EXEC_OUTPUT ? adopter : NULL;
    return ST_OK;
}

Status target_move(Batch *b, Tid tid, TxnRowResult *out_result, Tid *out_tid)
{
    COUNT_PATH(row_changes_partition);
    Writer *w = b->writer;
    Routing *r = w->placed->routing;
    const uint16_t row = (uint16_t)batch_number(b, 0);
    if (w->placed->member == 0 || b->plan->conflict != NULL) {
        return refuse_move(b);
    }
    TRY(UNLIKELY(w->here != 0) ? placed_check_moved(b) : ST_OK);
    *out_result = TXN_ROW_OK;
    TRY(w->before_events & TRIGGER_DELETE ? fire_before_delete(b, tid, out_result, out_tid) : ST_OK);
    if (*out_result != TXN_ROW_OK || b->skipped) {
        return ST_OK;
    }
    const PageMark pages = page_mark(&w->cx);
    TRY(txn_delete_moved(&w->cx, w->env->txn, w->rel->table, tid, b->seen, out_result, out_tid));
    write_count(w, RELATION_DELETED, *out_result == TXN_ROW_OK, pages);
    if (*out_result != TXN_ROW_OK) {
        return ST_OK;
    }
    b->skipped = true; /* the adopter counts and returns the row */
    TRY(write_capture(w, b->old, NULL));
    TRY(txn_write_deferred(&w->cx, w->env->txn)); /* the checks of foreign and unique keys must meet all entries */
    TRY(tell_moved(b, tid));
    return hand_over(r, named_rows(b), row, TARGET_ADOPTS);
}

/* ---- MERGE ---- */

Status target_insert(WriteTarget *t, Batch *b, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        TRY(hand_over(t->routing, b->row, (uint16_t)batch_number(b, b->next + i), TARGET_INSERTS));
    }
    return ST_OK;
}
