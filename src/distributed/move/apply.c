/*
 * distributed/move/apply.c: a batch into the tables of a group.
 *
 * Key idea: an update is a deletion and an insertion of whole rows, and a batch is only their sum. So a row that has changed a thousand
 * times is written once, and the order of the changes does not matter: deletions go first.
 */
#include "base/minmax.h"
#include "exec/write/writer.h"
#include "distributed/move/move_int.h"

enum { INSERT_ROWS = 1024 };

/* ---- inserting ---- */

static Status ignore_change(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row)
{
    (void)arg;
    (void)rel;
    (void)old_row;
    (void)new_row;
    return ST_OK;
}

static Status ignore_repeated(void *arg, const CatRelation *rel, unsigned index, BTreeBytes key, Tid tid)
{
    (void)arg;
    (void)rel;
    (void)index;
    (void)key;
    (void)tid;
    return ST_OK;
}

/* Without these the writer would check deferrable keys at once, which a batch that ends within a transaction may violate. */
static const ExecReferences no_checks = {.changed = ignore_change, .moved = ignore_change, .repeated = ignore_repeated};

typedef struct Inserter {
    Session *session;
    const BatchTarget *target;
    bool only_strays;
    Writer writer;
    HeapValue *rows;
    uint32_t n, n_max;
    RowLocator *locator; /* of the table; NULL = none, and the next two are not used */
    uint32_t hashes[INSERT_ROWS];
    Tid tids[INSERT_ROWS];
} Inserter;

static Status flush(Inserter *in)
{
    uint32_t n_done = 0;
    if (in->n > 0) {
        TRY(write_insert(&in->writer, in->rows, in->n, in->locator != NULL ? in->tids : NULL, &n_done));
    }
    for (uint32_t i = 0; in->locator != NULL && i < in->n; i++) {
        locator_add(in->locator, in->hashes[i], in->tids[i]);
    }
    in->n = 0;
    write_rest(&in->writer);
    return ctx_poll(&in->session->cx);
}

static Status refuse_own_row(Session *s, const CatRelation *rel, const HeapValue *row)
{
    const CatColocation *c = &rel->placement->colocation;
    const uint32_t shard = shard_of_row(rel, rel->placement->key, c->n_shards, row);
    return c->owners[shard] != session_group(s)
               ? ST_OK
               : err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "group %u owns shard %u already",
                         session_group(s), c->first_shard + shard);
}

/* Also looks at the rows to delete, before any of them is. */
static Status refuse_own_rows(Inserter *in, const ImageSet *set)
{
    for (uint32_t i = 0; i < set->n; i++) {
        TRY(row_image_take(&in->session->cx, in->writer.rel, set->v[i].image, in->rows));
        TRY(refuse_own_row(in->session, in->writer.rel, in->rows));
    }
    return ST_OK;
}

static Status write_images(Inserter *in, ImageSet *set)
{
    Session *s = in->session;
    const CatRelation *rel = in->writer.rel;
    in->n_max = MIN(set->n, INSERT_ROWS);
    TRY(write_rows(&in->writer, s->cx.arena, in->n_max, &in->rows));
    TRY(in->only_strays ? refuse_own_rows(in, set) : ST_OK);
    TRY(images_delete(in->target, rel, set));
    in->locator = in->target->locators != NULL ? locators_find(in->target->locators, rel->oid) : NULL;
    for (const ImageCount *c = set->v; c < set->v + set->n; c++) {
        for (int64_t left = c->count; left > 0; left--) {
            if (in->locator != NULL) {
                TRY(image_hash(&s->cx, c->image, &in->hashes[in->n]));
            }
            TRY(row_image_take(&s->cx, rel, c->image, write_row(&in->writer, in->rows, in->n++)));
            TRY(in->n == in->n_max ? flush(in) : ST_OK);
        }
    }
    return flush(in);
}

static Status write_table(const BatchTarget *target, const CatRelation *rel, ImageSet *set)
{
    Session *s = target->session;
    Inserter in = {.session = s, .target = target, .only_strays = target->txn != s->txn};
    ExecEnv env = session_exec_env(s);
    env.txn = target->txn;
    if (target->locators != NULL) { /* The tables get the counts of the source. */
        env.tally = NULL;
    }
    env.records_reads = false;
    env.view = NULL;
    env.references = &no_checks;
    env.triggers = NULL;
    env.capture = NULL;
    TRY(in.only_strays ? strays_check(s, rel) : ST_OK);
    Status st = write_open(&in.writer, &env, &s->budget, s->cx.arena, rel);
    st = st == ST_OK ? write_images(&in, set) : st;
    write_done(&in.writer);
    return st;
}

/* ---- a batch, table by table ---- */

typedef struct Part {
    Oid table;
    uint32_t n_entries;
    CatRelation *rel;
    ImageSet images;
} Part;

typedef struct Parts {
    VEC(Part) v;
    U64Map by_table; /* subscripts */
} Parts;

static Part *part_of(Parts *parts, Oid table)
{
    uint64_t at = parts->v.n;
    if (!u64map_get(&parts->by_table, table, &at) &&
        !(VEC_PUSH(&parts->v, (Part){.table = table}) && u64map_put(&parts->by_table, table, at))) {
        return NULL;
    }
    return &parts->v.v[at];
}

static Status count_entries(Ctx *cx, MoveMessage m, Parts *parts)
{
    while (m.rest.len > 0) {
        Part *part = part_of(parts, batch_entry_take(&m).table);
        if (part == NULL) {
            return ctx_nomem(cx, sizeof *part);
        }
        part->n_entries++;
    }
    return move_took_all(cx, &m);
}

/* Locks the tables, and sums up the entries of each. */
static Status sum_up(Session *s, MoveMessage m, Parts *parts)
{
    TRY(count_entries(&s->cx, m, parts));
    for (size_t i = 0; i < parts->v.n; i++) {
        Part *part = &parts->v.v[i];
        TRY(move_open_table(s, part->table, LOCK_ROW_EXCLUSIVE, &part->rel));
        TRY(images_init(&s->cx, part->n_entries, &part->images));
    }
    while (m.rest.len > 0) {
        const BatchEntry entry = batch_entry_take(&m);
        Part *part = part_of(parts, entry.table);
        ASSERT(part != NULL);
        TRY(images_add(&s->cx, &part->images, entry.image, entry.deletes ? -1 : 1));
    }
    return ST_OK;
}

static Status write_parts(const BatchTarget *target, Parts *parts)
{
    Txn *txn = target->txn;
    const TxnFresh fresh = txn_fresh_begin(txn);
    Status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < parts->v.n; i++) {
        st = write_table(target, parts->v.v[i].rel, &parts->v.v[i].images);
    }
    txn_fresh_end(txn, fresh);
    return st;
}

static void parts_done(Parts *parts)
{
    for (size_t i = 0; i < parts->v.n; i++) {
        catalog_release(parts->v.v[i].rel);
    }
    VEC_DONE(&parts->v);
    u64map_done(&parts->by_table);
}

Status batch_write_hidden(const BatchTarget *target, MoveMessage batch)
{
    Session *s = target->session;
    Parts parts = {.v = {.budget = &s->budget}};
    ASSERT(target->locators != NULL && target->txn == s->txn);
    u64map_init(&parts.by_table, &s->budget);
    Status st = sum_up(s, batch, &parts);
    if (st == ST_OK) {
        st = write_parts(target, &parts);
    }
    parts_done(&parts);
    return st;
}

static Status write_batch(Session *s, MoveMessage batch, bool is_of_strays)
{
    const LockMark locks = lock_mark(txn_lock_owner(s->txn));
    Parts parts = {.v = {.budget = &s->budget}};
    Txn *txn = s->txn;
    u64map_init(&parts.by_table, &s->budget);
    Status st = sum_up(s, batch, &parts);
    st = st == ST_OK && is_of_strays ? strays_begin(s, &txn) : st;
    st = st == ST_OK ? write_parts(&(BatchTarget){.session = s, .txn = txn}, &parts) : st;
    st = is_of_strays ? strays_end(s, locks, st) : st;
    parts_done(&parts);
    return st;
}

Status move_op_insert(Session *s, MoveMessage *request, StrBuf *answer)
{
    (void)answer;
    return write_batch(s, *request, false);
}

Status move_op_apply(Session *s, MoveMessage *request, StrBuf *answer)
{
    (void)answer;
    return write_batch(s, *request, true);
}
