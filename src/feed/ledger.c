/*
 * feed/ledger.c: the size of each class of commits, which tells whose events fill the store.
 *
 * Key idea: rdb_commit has no sizes, and finding one costs a look-up for each batch. So the ledger is in memory, and is kept
 * only while the store is large. It weighs the stored commits in order, beside the other work of the rounds.
 */
#include "base/minmax.h"
#include "base/rng.h"
#include "feed/retention.h"

/* Further classes count as commits that have changed every table of their database. */
enum { CLASSES_MAX = 16384 };

void ledger_init(Ledger *l, Budget *budget)
{
    *l = (Ledger){.sizes = {.budget = budget}};
    u64map_init(&l->classes, budget);
}

void ledger_done(Ledger *l)
{
    u64map_done(&l->classes);
    VEC_DONE(&l->sizes);
}

void ledger_reset(Ledger *l, bool is_active)
{
    u64map_clear(&l->classes);
    l->sizes.n = 0;
    l->batch_bytes = l->entry_bytes = 0;
    l->weighed_to = LSN_NONE;
    l->is_active = is_active;
}

/* ---- classes ---- */

static uint64_t class_key(Oid database, uint64_t tables)
{
    return mix64(mix64(database) ^ tables) >> 1;
}

static ClassSize *find_class(const Ledger *l, Oid database, uint64_t tables)
{
    uint64_t index = 0;
    return u64map_get(&l->classes, class_key(database, tables), &index) ? &l->sizes.v[index] : NULL;
}

/* No class is removed before a reset, so ledger_remove_batch finds the one that is chosen here. */
static Status add_batches(Ctx *cx, Ledger *l, const CommitNote *note, uint64_t bytes)
{
    const bool is_further = l->sizes.n >= CLASSES_MAX && find_class(l, note->database, note->tables) == NULL;
    const ClassSize empty = {.database = note->database, .tables = is_further ? UINT64_MAX : note->tables};
    ClassSize *size = find_class(l, empty.database, empty.tables);
    if (size == NULL) {
        if (!VEC_RESERVE(&l->sizes, 1) ||
            !u64map_put(&l->classes, class_key(empty.database, empty.tables), l->sizes.n)) {
            return ctx_nomem(cx, sizeof empty);
        }
        size = &l->sizes.v[l->sizes.n++];
        *size = empty;
    }
    size->bytes += bytes;
    l->batch_bytes += bytes;
    return ST_OK;
}

void ledger_remove_batch(Ledger *l, const QueuedCommit *c, uint64_t bytes)
{
    if (bytes == 0 || lsn_lt(l->weighed_to, c->at.position)) {
        return;
    }
    ClassSize *size = find_class(l, c->note.database, c->note.tables);
    size = size != NULL ? size : find_class(l, c->note.database, UINT64_MAX);
    if (size == NULL || size->bytes < bytes) { /* the batch could not be read when it was weighed */
        ledger_reset(l, true);
        return;
    }
    size->bytes -= bytes;
    l->batch_bytes -= bytes;
}

void ledger_remove_entries(Ledger *l, const Commits *row)
{
    const uint64_t bytes = lsn_le(row->v[row->n - 1].at.position, l->weighed_to) ? row->n * COMMIT_ENTRY_BYTES : 0;
    l->entry_bytes -= MIN(bytes, l->entry_bytes);
}

/* ---- weighing ---- */

Status commit_bytes(Round *r, CatView *v, const QueuedCommit *c, uint64_t *out_bytes)
{
    uint64_t bytes = 0;
    for (uint32_t number = 0; number < c->note.n_batches; number++) {
        const ArenaMark mark = arena_mark(r->cx->arena);
        KeyedRow row;
        TRY(removal_find_batch(r, v, c, number, &row));
        bytes += batch_stored_bytes(&row);
        arena_rewind(r->cx->arena, mark);
    }
    *out_bytes = bytes;
    return ST_OK;
}

static Status weigh_next_row(Round *r, CatView *v, CommitRange *io_garbage)
{
    Ledger *l = &r->state->ledger;
    const Commits *commits = r->commits;
    TRY(removal_read_row(r, v, lsn_max(l->weighed_to, r->state->swept_to)));
    for (const QueuedCommit *c = commits->v; c < commits->v + commits->n; c++) {
        uint64_t bytes = 0;
        TRY(commit_bytes(r, v, c, &bytes));
        TRY(bytes > 0 ? add_batches(r->cx, l, &c->note, bytes) : ST_OK);
        if (bytes > 0 && !holders_need(r, c)) {
            *io_garbage = (CommitRange){lsn_min(io_garbage->from, commits->before.position), c->at.position};
        }
    }
    l->entry_bytes += (uint64_t)commits->n * COMMIT_ENTRY_BYTES;
    l->weighed_to = lsn_min(round_row_end(r), r->stored);
    return ST_OK;
}

static Status weigh_rows(void *arg, Ctx *cx, CatView *v)
{
    Round *r = arg;
    const Ledger *l = &r->state->ledger;
    CommitRange garbage = {LSN_MAX, LSN_NONE};
    while (lsn_lt(l->weighed_to, r->stored) && !round_is_over(r)) {
        TRY(weigh_next_row(r, v, &garbage));
    }
    TRY(removal_release(r, garbage.from, garbage.to));
    const uint64_t bytes = l->batch_bytes + l->entry_bytes;
    const bool corrects = lsn_le(r->stored, l->weighed_to) && bytes != atomic_load(&r->feed->bytes);
    return corrects ? horizon_set(cx, v, 0, HORIZON_BYTES, bytes) : ST_OK;
}

Status ledger_weigh(Round *r, bool *out_done)
{
    Ledger *l = &r->state->ledger;
    const Status st = l->is_active ? feed_transact(r->cx, r->feed, weigh_rows, r) : ST_OK;
    if (st != ST_OK) {
        ledger_reset(l, true);
        return st;
    }
    *out_done = !l->is_active || lsn_le(r->stored, l->weighed_to);
    if (l->is_active && *out_done) {
        atomic_store(&r->feed->bytes, l->batch_bytes + l->entry_bytes);
    }
    return ST_OK;
}

/* ---- who keeps how much ---- */

uint64_t ledger_message_bytes(const Ledger *l)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < l->sizes.n; i++) {
        bytes += l->sizes.v[i].tables == 0 ? l->sizes.v[i].bytes : 0;
    }
    return bytes;
}

Holder *ledger_heaviest(Round *r, const Holder **out_oldest)
{
    const Ledger *l = &r->state->ledger;
    Holder *oldest = NULL, *heaviest = NULL;
    for (size_t i = 0; i < r->holders.n; i++) {
        Holder *h = &r->holders.v[i];
        h->bytes = 0;
        oldest = oldest == NULL || lsn_lt(h->now, oldest->now) ? h : oldest;
    }
    if (oldest != NULL) {
        oldest->bytes = l->entry_bytes;
    }
    for (size_t i = 0; i < l->sizes.n; i++) {
        Holder *h = holders_oldest(r, l->sizes.v[i].database, l->sizes.v[i].tables);
        if (h != NULL) {
            h->bytes += l->sizes.v[i].bytes;
        }
    }
    for (size_t i = 0; i < r->holders.n; i++) {
        Holder *h = &r->holders.v[i];
        heaviest = lsn_lt(h->now, r->stored) && (heaviest == NULL || h->bytes > heaviest->bytes) ? h : heaviest;
    }
    *out_oldest = oldest;
    return heaviest;
}
