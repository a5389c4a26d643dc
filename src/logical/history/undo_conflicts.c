/*
 * logical/history/undo_conflicts.c: finding later commits that changed the rows of a transaction (see undo_int.h).
 *
 * Rows are known by a 63-bit hash of table and key, so a collision can only refuse an undo, never allow one. Memory is
 * bounded by taking the steps a window at a time, with one pass over the later changes for each window.
 */
#include "feed/format.h"
#include "logical/history/undo_int.h"

enum { WINDOW_STEP_BYTES = 64, WINDOW_STEPS_MIN = 1024, WINDOW_STEPS_HOSTILE = 3 };

typedef struct Search {
    Undo *u;
    FeedQuery query;
    uint64_t first, end; /* the steps of the window */
    U64Map rows;         /* their hashes -> the first transaction that changed the row; 0 = none */
} Search;

static Status note_row(Search *x, const UndoTable *t, const FeedChange *change, const FeedRow *row, TxnId xid)
{
    Session *s = x->u->s;
    uint64_t hash = 0, known = 0;
    if (row->values == NULL) {
        return ST_OK;
    }
    TRY(feed_row_in(&s->cx, &s->view, change->table, row, t->rel, t->rows[0]));
    TRY(undo_key_hash(x->u, t, t->rows[0], &hash));
    if (!u64map_get(&x->rows, hash, &known) || known != 0) {
        return ST_OK;
    }
    if (!x->u->dry_run) {
        const Status st = undo_refuse(x->u, "transaction %llu has changed one of its rows in table \"%s\" since",
                                      (unsigned long long)xid.v, t->rel->name);
        err_hint(&s->error, "rustdb_undo(%llu, dry_run => true) lists the conflicts.", (unsigned long long)x->u->xid.v);
        return st;
    }
    return u64map_put(&x->rows, hash, xid.v) ? ST_OK : ctx_nomem(&s->cx, sizeof hash);
}

static Status note_change(Search *x, const FeedChange *change, TxnId xid)
{
    uint64_t number = 0;
    if (change->table == NULL || !u64map_get(&x->u->table_numbers, change->table->oid, &number)) {
        return ST_OK; /* a child of one of the tables */
    }
    const UndoTable *t = &x->u->tables.v[number];
    if (change->op == FEED_SCHEMA && (change->flags & FEED_REWRITTEN) != 0) {
        return undo_refuse(x->u, "transaction %llu has rewritten table \"%s\" since", (unsigned long long)xid.v,
                           t->rel->name);
    }
    TRY(note_row(x, t, change, &change->old_row, xid));
    return note_row(x, t, change, &change->new_row, xid);
}

static Status read_changes(Search *x, FeedReader *reader)
{
    Session *s = x->u->s;
    const FeedCommit *commit = NULL;
    for (;;) {
        const FeedChange *change = NULL;
        const ArenaMark mark = arena_mark(s->cx.arena);
        TRY(ctx_poll(&s->cx));
        TRY(commit != NULL ? feed_next_change(&s->cx, &s->view, reader, &change) : ST_OK);
        TRY(change != NULL ? note_change(x, change, commit->xid) : feed_next_commit(&s->cx, &s->view, reader, &commit));
        arena_rewind(s->cx.arena, mark);
        if (commit == NULL) {
            return ST_OK;
        }
    }
}

static Status fill_window(Search *x)
{
    u64map_clear(&x->rows);
    for (uint64_t i = x->first; i < x->end; i++) {
        UndoStep step;
        TRY(ctx_poll(&x->u->s->cx));
        TRY(undo_step(x->u, i, &step));
        if (!u64map_put(&x->rows, step.hashes[0], 0) || !u64map_put(&x->rows, step.hashes[1], 0)) {
            return ctx_nomem(&x->u->s->cx, (size_t)(x->end - x->first) * WINDOW_STEP_BYTES);
        }
    }
    return ST_OK;
}

static Status list_conflicts(Search *x)
{
    uint64_t xid = 0;
    Vector column = {.phys = P_I64, .kind = VEC_FLAT, .capacity = 1, .data = &xid};
    const Chunk one = {.columns = &column, .ncolumns = 1, .capacity = 1, .count = 1};
    for (uint64_t i = x->first; i < x->end; i++) {
        UndoStep step;
        TRY(ctx_poll(&x->u->s->cx));
        TRY(undo_step(x->u, i, &step));
        xid = 0;
        for (unsigned k = 0; k < ARRAY_LEN(step.hashes) && xid == 0; k++) {
            const bool found = u64map_get(&x->rows, step.hashes[k], &xid);
            ASSERT(found);
        }
        TRY(exec_kept_add(x->u->conflicts, &one, 0, 1));
    }
    return ST_OK;
}

static Status search_window(Search *x)
{
    Session *s = x->u->s;
    FeedReader *reader = NULL;
    TRY(fill_window(x));
    TRY(feed_reader_new(&s->cx, x->u->feed, &s->view, &x->query, &reader));
    const Status st = read_changes(x, reader);
    feed_reader_free(reader);
    return st == ST_OK && x->u->dry_run ? list_conflicts(x) : st;
}

Status undo_find_conflicts(Undo *u, Lsn after, Lsn until)
{
    Session *s = u->s;
    const ExecEnv env = session_exec_env(s);
    const uint64_t n_steps = exec_kept_count(u->steps);
    const uint64_t window =
        env.spill_always ? WINDOW_STEPS_HOSTILE : WINDOW_STEPS_MIN + s->own->config.work_mem_bytes / WINDOW_STEP_BYTES;
    const ValueType xid_type = value_type_of(OID_INT8);
    if (n_steps == 0 || after.v >= until.v) {
        return ST_OK;
    }
    Oid *tables = ARENA_ARRAY(s->cx.arena, Oid, u->tables.n);
    TRY(tables != NULL ? ST_OK : ctx_nomem(&s->cx, u->tables.n * sizeof *tables));
    for (size_t i = 0; i < u->tables.n; i++) {
        tables[i] = u->tables.v[i].rel->oid;
    }
    TRY(u->dry_run ? exec_kept_new(&env, &xid_type, 1, &u->conflicts) : ST_OK);
    Search x = {.u = u,
                .query = {.tables = tables,
                          .n_tables = (uint32_t)u->tables.n,
                          .after = after,
                          .until = until,
                          .visible = true,
                          .truncated_rows = true}};
    Status st = ST_OK;
    u64map_init(&x.rows, &s->budget);
    for (; st == ST_OK && x.first < n_steps; x.first = x.end) {
        x.end = n_steps - x.first < window ? n_steps : x.first + window;
        st = search_window(&x);
    }
    u64map_done(&x.rows);
    return st;
}
