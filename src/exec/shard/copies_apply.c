/*
 * exec/shard/copies_apply.c: a member repeats home's changes of reference tables (see copies.h).
 *
 * Changes are taken in series: neighbours of one table and command. Home has waited for every transaction that was in the way of a row,
 * so here a change waits at most for the second phase of such a commit.
 *
 * Rows without a key are found by one scan for each series. Among equal rows any will do.
 */
#include "base/map.h"
#include "base/try.h"
#include "exec/shard/copies.h"
#include "exec/shard/placed_rows.h"
#include "types/portable_hash.h"

enum { ARENA_BYTES = 16 * 1024, INSERT_ROWS = 256 };
#define NO_CHANGE UINT64_MAX

typedef struct Change {
    Oid table, index;
    uint32_t command;
    Str old_row, new_row; /* empty: none */
    Tid tid;              /* of a row without a key, once it is found and locked */
    uint64_t next;        /* the next change that still looks for a row of the same hash */
} Change;

typedef struct Series {
    const ExecEnv *env;
    bool is_relocated;
    Writer writer;
    Arena arena; /* of the series */
    Arena row;   /* of one change */
    VEC(Change) changes;
    U64Map wanted; /* hash of an old row -> the first change that looks for it */
    StrBuf bytes;
    HeapValue *old_row, *new_row, *set_values;
    uint16_t *set_columns;
} Series;

/* ---- reading ---- */

static STATUS malformed(const Series *s)
{
    return err_set(s->env->cx->err, ST_PROTOCOL_VIOLATION, "malformed change of a reference table");
}

static bool take(Str *io, size_t bytes, Str *out)
{
    if (io->len < bytes) {
        return false;
    }
    *out = (Str){io->p, bytes};
    *io = (Str){io->p + bytes, io->len - bytes};
    return true;
}

static bool take_change(Str *io, Change *out)
{
    Str head;
    if (!take(io, CHANGE_HEAD_BYTES, &head)) {
        return false;
    }
    *out = (Change){.table = load_u32(head.p), .command = load_u32(head.p + 4), .index = load_u32(head.p + 8)};
    return take(io, load_u32(head.p + 12), &out->old_row) && take(io, load_u32(head.p + 16), &out->new_row) &&
           out->old_row.len + out->new_row.len > 0;
}

static bool take_value(PhysType phys, Str *io, HeapValue *out)
{
    Str bytes;
    if (!take(io, phys == P_STR ? sizeof(uint32_t) : phys_bytes(phys), &bytes)) {
        return false;
    }
    if (phys != P_STR) {
        *out = (HeapValue){.view = {.len = 0}, .state = HEAP_PRESENT};
        memcpy(out->bytes, bytes.p, bytes.len);
        return true;
    }
    if (!take(io, load_u32(bytes.p), &bytes)) {
        return false;
    }
    *out = heap_string(bytes.p, (uint32_t)bytes.len);
    return true;
}

/* Decodes a serialized row into the physical row `io_row`. Omitted columns stay as they are. */
static STATUS take_row(const Series *s, Str bytes, HeapValue *io_row)
{
    const CatRelation *rel = s->writer.rel;
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        Str tag;
        if (c->dropped) {
            continue;
        }
        if (!take(&bytes, 1, &tag) || (uint8_t)*tag.p > TAG_OMITTED ||
            (*tag.p == TAG_VALUE && !take_value((PhysType)c->value_type.phys, &bytes, &io_row[c->physical]))) {
            return malformed(s);
        }
        if (*tag.p == TAG_NULL) {
            io_row[c->physical] = heap_null();
        }
    }
    return bytes.len == 1 ? ST_OK : malformed(s);
}

/* ---- finding rows ---- */

static STATUS missing(const Series *s)
{
    return err_set(s->env->cx->err, ST_CORRUPTED, "a copy of reference table \"%s\" lacks a row that home has",
                   s->writer.rel->name);
}

static STATUS hash_of(Series *s, Str row, uint64_t *out_hash)
{
    FnCtx fx = {.cx = s->env->cx, .arena = &s->row, .facts = s->env->facts};
    TRY(portable_hash_bytes(&fx, row, 0, out_hash));
    *out_hash >>= 1; /* a map has no key UINT64_MAX */
    return ST_OK;
}

static STATUS want(Series *s, size_t number)
{
    Change *c = &s->changes.v[number];
    uint64_t hash = 0;
    TRY(hash_of(s, c->old_row, &hash));
    if (!u64map_get(&s->wanted, hash, &c->next)) {
        c->next = NO_CHANGE;
    }
    return u64map_put(&s->wanted, hash, number) ? ST_OK : ctx_nomem(s->env->cx, sizeof hash);
}

/*
 * Matches the row at `tid` with a waiting change whose old row has the same bytes. If there is one, it locks the row,
 * gives the change its TID and decrements *io_left. The row is skipped if an earlier series of this command, or another
 * transaction, has changed it.
 */
static STATUS offer(Series *s, Tid tid, uint64_t *io_left)
{
    Writer *w = &s->writer;
    uint64_t hash = 0, first = NO_CHANGE;
    TxnRowResult result;
    bool found = false;
    TRY(write_fetch(w, tid, NULL, &s->row, s->old_row, &found));
    strbuf_reset(&s->bytes);
    TRY(found ? copies_put_row(w, s->old_row, &s->bytes) : ST_OK);
    TRY(hash_of(s, strbuf_str(&s->bytes), &hash));
    (void)u64map_get(&s->wanted, hash, &first);
    uint64_t *link = &first;
    while (*link != NO_CHANGE && !str_eq(s->changes.v[*link].old_row, strbuf_str(&s->bytes))) {
        link = &s->changes.v[*link].next;
    }
    if (*link == NO_CHANGE) {
        return ST_OK;
    }
    TRY(txn_lock_row(&w->cx, s->env->txn, w->rel->table, tid, TXN_NO_KEY_UPDATE, LOCK_WAIT, (TxnSeen){TS_NONE}, &result,
                     &tid));
    if (result != TXN_ROW_OK) {
        return ST_OK;
    }
    s->changes.v[*link].tid = tid;
    *link = s->changes.v[*link].next;
    --*io_left;
    return u64map_put(&s->wanted, hash, first) ? ST_OK : ctx_nomem(s->env->cx, sizeof hash);
}

/* Finds and locks the old rows of all changes that name no index, in one scan of the table. */
static STATUS find_without_keys(Series *s)
{
    Writer *w = &s->writer;
    uint64_t left = 0;
    for (size_t i = 0; i < s->changes.n; i++) {
        if (s->changes.v[i].old_row.len > 0 && s->changes.v[i].index == 0) {
            TRY(want(s, i));
            left++;
        }
    }
    Tid *tids = left > 0 ? ARENA_ARRAY(&s->arena, Tid, HEAP_SLOTS_MAX) : NULL;
    if (left > 0 && tids == NULL) {
        return ctx_nomem(s->env->cx, HEAP_SLOTS_MAX * sizeof *tids);
    }
    bool more = true;
    for (uint32_t ordinal = 0; left > 0 && more; ordinal++) {
        HeapBatch page = {.strings = NULL};
        uint64_t recheck[HEAP_WORDS_MAX] = {0};
        TRY(txn_scan_page(&w->cx, s->env->txn, w->rel->table, &w->rel->shape, ordinal, NULL, 0, NULL, 0, &page, tids,
                          recheck, &more));
        for (uint32_t i = 0; i < page.n_rows && left > 0; i++) {
            TRY(offer(s, tids[i], &left));
            arena_reset(&s->row);
        }
        arena_reset(&w->scratch);
        TRY(ctx_poll(s->env->cx));
    }
    return left == 0 ? ST_OK : missing(s);
}

/* The row is changed in its newest version, however late that was committed. */
static const TxnSeen ANY_VERSION = {{UINT64_MAX}};

/*
 * Finds and locks the old row of `c` by its unique key, and sets c->tid. It tries again whenever a transaction that has
 * moved the row commits.
 */
static STATUS find_by_key(Series *s, Change *c)
{
    Writer *w = &s->writer;
    const CatRelation *rel = w->rel;
    unsigned x = 0;
    while (x < rel->n_indexes && rel->indexes[x].oid != c->index) {
        x++;
    }
    if (x == rel->n_indexes || !copies_index_names_rows(&rel->indexes[x])) {
        return err_set(s->env->cx->err, ST_SERIALIZATION_FAILURE,
                       "could not serialize access due to a concurrent change of an index of \"%s\"", rel->name);
    }
    BTreeBytes key;
    CatKeyKind kind;
    for (uint16_t i = 0; i < w->n_physical; i++) {
        s->old_row[i] = heap_null();
    }
    TRY(take_row(s, c->old_row, s->old_row));
    TRY(write_key(w, x, s->old_row, &key, &kind));
    for (TxnRowResult result = TXN_ROW_GONE; result != TXN_ROW_OK;) {
        bool own = false;
        TRY(ctx_poll(s->env->cx));
        TRY(txn_index_find(&w->cx, s->env->txn, rel->indexes[x].tree, rel->table, key, &c->tid, &own));
        TRY(c->tid.v != 0 ? txn_lock_row(&w->cx, s->env->txn, rel->table, c->tid, TXN_NO_KEY_UPDATE, LOCK_WAIT,
                                         ANY_VERSION, &result, &c->tid)
                          : missing(s));
        TRY(result == TXN_ROW_SELF ? missing(s) : ST_OK);
    }
    return ST_OK;
}

/* ---- changing them ---- */

/*
 * Updates the row at `tid` from s->old_row to s->new_row: in place if possible, and otherwise as a new row with new
 * index entries.
 */
static STATUS update(Series *s, Tid tid)
{
    Writer *w = &s->writer;
    const CatRelation *rel = w->rel;
    TxnRowResult result = TXN_ROW_OK;
    bool moves = false, changes_key = false;
    unsigned n = 0;
    for (uint16_t i = 0; i < w->n_physical; i++) {
        const HeapValue *was = &s->old_row[i], *is = &s->new_row[i];
        if (was->state != is->state ||
            (is->state != HEAP_NULL && memcmp(was->bytes, is->bytes, sizeof is->bytes) != 0)) {
            s->set_columns[n] = i;
            s->set_values[n++] = *is;
            moves |= w->keyed[i];
            changes_key |= w->unique[i];
        }
    }
    TRY(n > 0 && !moves ? txn_update(&w->cx, s->env->txn, rel->table, &rel->shape, tid, s->set_columns, s->set_values,
                                     n, ANY_VERSION, &result, &tid, &moves)
                        : ST_OK);
    if (moves) {
        const PageId page = tid_page(tid);
        TRY(txn_move(&w->cx, s->env->txn, rel->table, &rel->shape, tid, s->new_row,
                     changes_key ? TXN_UPDATE : TXN_NO_KEY_UPDATE, ANY_VERSION, &result, &tid));
        relation_count(w->counts, RELATION_MOVED, result == TXN_ROW_OK && tid_page(tid).v != page.v);
        TRY(write_fill(w, true, &s->row, s->new_row));
        TRY(result == TXN_ROW_OK ? write_entries(w, s->new_row, tid) : ST_OK);
    }
    TRY(result == TXN_ROW_OK ? ST_OK : missing(s));
    return changes_key ? write_tell(w, s->old_row, s->new_row) : ST_OK;
}

static STATUS change_row(Series *s, Change *c)
{
    Writer *w = &s->writer;
    TxnSeen newest = {TS_NONE};
    bool found = false;
    TRY(c->index != 0 ? find_by_key(s, c) : ST_OK);
    TRY(write_fetch(w, c->tid, &newest, &s->row, s->old_row, &found));
    TRY(found ? ST_OK : missing(s));
    relation_count_change(w->counts, c->new_row.len > 0 ? RELATION_UPDATED : RELATION_DELETED, 1);
    if (c->new_row.len > 0) {
        memcpy(s->new_row, s->old_row, w->n_physical * sizeof *s->new_row);
        TRY(take_row(s, c->new_row, s->new_row));
        return update(s, c->tid);
    }
    TxnRowResult result;
    TRY(txn_delete(&w->cx, s->env->txn, w->rel->table, c->tid, ANY_VERSION, &result, &c->tid));
    return result == TXN_ROW_OK ? write_tell(w, s->old_row, NULL) : missing(s);
}

/* Inserts the consecutive INSERT changes from *io_at on as one batch, and advances *io_at. */
static STATUS insert_rows(Series *s, size_t *io_at)
{
    Writer *w = &s->writer;
    const Change *first = &s->changes.v[*io_at];
    HeapValue *rows = NULL;
    uint32_t n = 0, done = 0;
    while (n < INSERT_ROWS && *io_at + n < s->changes.n && first[n].old_row.len == 0) {
        n++;
    }
    TRY(write_rows(w, &s->row, n, &rows));
    for (uint32_t i = 0; i < n; i++) {
        TRY(take_row(s, first[i].new_row, write_row(w, rows, i)));
    }
    *io_at += n;
    return write_insert(w, rows, n, NULL, &done);
}

static STATUS apply_changes(Series *s)
{
    Writer *w = &s->writer;
    TRY(write_rows(w, &s->arena, 1, &s->old_row));
    TRY(write_rows(w, &s->arena, 1, &s->new_row));
    TRY(write_rows(w, &s->arena, 1, &s->set_values));
    s->set_columns = ARENA_ARRAY(&s->arena, uint16_t, w->n_physical + 1u);
    TRY(s->set_columns != NULL ? find_without_keys(s) : ctx_nomem(s->env->cx, w->n_physical));
    for (size_t at = 0; at < s->changes.n;) {
        TRY(s->changes.v[at].old_row.len == 0 ? insert_rows(s, &at) : change_row(s, &s->changes.v[at++]));
        arena_reset(&s->row);
        arena_reset(&w->scratch);
        TRY(ctx_poll(s->env->cx));
    }
    return ST_OK;
}

/* It sees the newest committed rows, and writes as the command that changed them in home. */
static STATUS apply_to(Series *s, const CatRelation *rel)
{
    Txn *t = s->env->txn;
    TRY(write_open(&s->writer, s->env, s->env->cx->budget, &s->arena, rel));
    s->writer.tells_new &= s->is_relocated; /* home has checked what the new rows of a copy reference */
    const TxnFresh fresh = txn_fresh_begin(t);
    const TxnView own = txn_view_swap(t, (TxnView){txn_snapshot_ts(t).v, s->changes.v[0].command});
    const Status st = s->changes.v[0].command < own.command ? apply_changes(s) : malformed(s);
    txn_fresh_end(t, fresh);
    return st;
}

static STATUS apply_series(Series *s, Str *io_changes)
{
    const ExecEnv *env = s->env;
    CatRelation *rel = NULL;
    for (Str rest = *io_changes; rest.len > 0; *io_changes = rest) {
        Change c = {0};
        TRY(take_change(&rest, &c) && !(s->is_relocated && c.old_row.len > 0) ? ST_OK : malformed(s));
        if (s->changes.n > 0 && (c.table != s->changes.v[0].table || c.command != s->changes.v[0].command)) {
            break;
        }
        TRY(VEC_PUSH(&s->changes, c) ? ST_OK : ctx_nomem(env->cx, sizeof c));
    }
    ASSERT(s->changes.n > 0);
    Status st = catalog_open_oid(env->cx, env->view, s->changes.v[0].table, LOCK_ROW_EXCLUSIVE, &rel);
    if (st == ST_OK || st == ST_UNDEFINED_TABLE) {
        st = st == ST_OK && (s->is_relocated ? cat_is_distributed(rel) : cat_is_reference(rel)) ? apply_to(s, rel)
                                                                                                : malformed(s);
    }
    write_done(&s->writer);
    catalog_release(rel);
    return st;
}

static STATUS apply_all(const ExecEnv *env, Str changes, bool is_relocated)
{
    Budget *budget = env->cx->budget;
    ExecEnv quiet = *env;
    Status st = ST_OK;
    quiet.triggers = NULL;
    quiet.capture = is_relocated ? env->capture : NULL;
    quiet.records_reads = false;
    while (st == ST_OK && changes.len > 0) {
        Series s = {.env = &quiet, .is_relocated = is_relocated, .changes = {.budget = budget}};
        arena_init(&s.arena, budget, ARENA_BYTES);
        arena_init(&s.row, budget, ARENA_BYTES);
        u64map_init(&s.wanted, budget);
        strbuf_init(&s.bytes, budget);
        st = apply_series(&s, &changes);
        strbuf_done(&s.bytes);
        u64map_done(&s.wanted);
        VEC_DONE(&s.changes);
        arena_done(&s.row);
        arena_done(&s.arena);
    }
    return st;
}

STATUS copies_apply(const ExecEnv *env, Str changes)
{
    return apply_all(env, changes, false);
}

bool copies_take_relocated(Str *io_rows, RelocatedRow *out_row)
{
    Str rest = *io_rows;
    Change c;
    if (!take_change(&rest, &c)) {
        return false;
    }
    *out_row = (RelocatedRow){c.table, c.index, {io_rows->p, io_rows->len - rest.len}};
    *io_rows = rest;
    return true;
}

STATUS copies_store_relocated(const ExecEnv *env, Str rows)
{
    return apply_all(env, rows, true);
}
