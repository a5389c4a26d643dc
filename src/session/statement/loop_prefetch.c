/*
 * session/statement/loop_prefetch.c: see loop_prefetch.h.
 *
 * A batch consists of `copied` and then `last`. The rows that the portal gave last stay valid until it is asked for more, so they
 * are copied only if the batch needs further rows.
 */
#include "session/statement/loop_prefetch.h"

#include "expr/failure.h"
#include "session/core.h"

enum { FIRST_BATCH_ROWS = 10, BATCH_ROWS = 50 };

typedef struct LoopPrefetch {
    Chunk copied;      /* has no columns until a row is copied */
    const Chunk *last; /* NULL = none */
    uint32_t n_rows;   /* of the batch */
    uint32_t next;     /* the row of the batch that the loop gets next */
    uint32_t batch_rows_max;
    bool has_ended; /* the query has no rows after this batch */
    Error *failure; /* of the row after this batch; NULL = none */
} LoopPrefetch;

Status loop_prefetch_begin(Frame *f, Portal *cursor)
{
    ASSERT(cursor->named.name == NULL && !cursor->scrolls && cursor->position == 0);
    while (f->options.savepoint) {
        f = f->parent;
    }
    if (f->options.ends_transactions || cursor->exec == NULL) {
        return ST_OK;
    }
    cursor->prefetch = ARENA_NEW(&cursor->arena, LoopPrefetch);
    if (cursor->prefetch == NULL) {
        return ctx_nomem(&f->session->cx, sizeof(LoopPrefetch));
    }
    cursor->prefetch->batch_rows_max = FIRST_BATCH_ROWS;
    return ST_OK;
}

void loop_prefetch_end(Portal *cursor)
{
    chunk_done(&cursor->prefetch->copied);
}

static size_t string_bytes(const Chunk *rows)
{
    size_t bytes = 0;
    for (const Vector *v = rows->columns; v < rows->columns + rows->ncolumns; v++) {
        for (uint32_t i = 0; v->phys == P_STR && i < chunk_rows(rows); i++) {
            const uint32_t row = sel_row(rows->sel, i);
            bytes += vec_is_null(v, row) ? 0 : ((const StrView *)vec_at(v, row))->len;
        }
    }
    return bytes;
}

/* Appends `last` to `copied`. */
static Status copy_last(Session *s, Portal *cursor, LoopPrefetch *r)
{
    Chunk *to = &r->copied;
    const uint32_t n = chunk_rows(r->last);
    if (to->capacity == 0 &&
        !chunk_init(to, cursor->plan->physical->root->types, cursor->columns->n, BATCH_ROWS, &cursor->arena)) {
        return ctx_nomem(&s->cx, BATCH_ROWS * sizeof(StrView));
    }
    for (uint32_t i = 0; i < to->ncolumns; i++) {
        if (!vec_copy(&to->columns[i], to->count, &r->last->columns[i], r->last->sel, n)) {
            return ctx_nomem(&s->cx, n * sizeof(StrView));
        }
    }
    to->count += n;
    r->last = NULL;
    return ST_OK;
}

/*
 * Adds rows to the batch: those that the execution has computed already, or else one new row. Asking it for several would lose the
 * rows before one for which a volatile function fails.
 */
static Status pull(Session *s, Portal *cursor, LoopPrefetch *r)
{
    const uint32_t computed = cursor->chunk != NULL ? chunk_rows(cursor->chunk) - cursor->given : 0;
    const uint32_t missing = r->batch_rows_max - r->n_rows;
    uint32_t wanted = computed < missing ? computed : missing;
    if (wanted == 0) {
        wanted = 1;
    }
    TRY(portal_pull(s, cursor, wanted, &r->last));
    r->has_ended = r->last == NULL;
    r->n_rows += r->has_ended ? 0 : chunk_rows(r->last);
    return ST_OK;
}

/* Moves the session's error to r->failure. If memory is short, the error stays and `st` is returned. */
static Status put_off_error(Session *s, Portal *cursor, LoopPrefetch *r, Status st)
{
    r->failure = ARENA_NEW(&cursor->arena, Error);
    if (r->failure == NULL) {
        return st;
    }
    err_copy(r->failure, &s->error);
    err_clear(&s->error);
    s->own->audit.error_recorded = false;
    return ST_OK;
}

/* Fetches the next batch of rows. An error that has left no effects is deferred until the loop reaches its row. */
static Status read_batch(Session *s, Portal *cursor, LoopPrefetch *r)
{
    size_t bytes = 0;
    chunk_reset(&r->copied);
    r->n_rows = r->next = 0;
    TRY(pull(s, cursor, r));
    while (!r->has_ended && r->n_rows < r->batch_rows_max) {
        bytes += string_bytes(r->last);
        if (bytes > s->own->config.planning.work_mem_bytes) {
            break;
        }
        TRY(copy_last(s, cursor, r));
        const uint64_t n_effects = expr_count_effects(&s->cx);
        const Status st = pull(s, cursor, r);
        if (st != ST_OK) {
            const bool may_wait = expr_error_may_wait(st) && expr_count_effects(&s->cx) == n_effects;
            return may_wait ? put_off_error(s, cursor, r, st) : st;
        }
    }
    r->batch_rows_max = BATCH_ROWS;
    return ST_OK;
}

Status loop_prefetch_next(Session *s, Portal *cursor, FrameCursorRow *out_row)
{
    LoopPrefetch *r = cursor->prefetch;
    if (r->next == r->n_rows && r->failure != NULL) {
        err_copy(&s->error, r->failure);
        return s->error.status;
    }
    if (r->next == r->n_rows && !r->has_ended) {
        TRY(read_batch(s, cursor, r));
    }
    if (r->next == r->n_rows) {
        *out_row = (FrameCursorRow){0};
    } else if (r->next < r->copied.count) {
        *out_row = (FrameCursorRow){&r->copied, r->next++};
    } else {
        *out_row = (FrameCursorRow){r->last, sel_row(r->last->sel, r->next++ - r->copied.count)};
    }
    return ST_OK;
}
