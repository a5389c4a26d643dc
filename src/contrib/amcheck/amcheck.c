/*
 * contrib/amcheck/amcheck.c: those checks of `rustdb check` that hold beside writers, for one relation.
 *
 * Key idea: a page is checked under its latch, and rows are read by the statement's snapshot, which keeps purge from
 * their entries and long values. What only a stopped server can tell, such as a leaked page or an entry too many, is
 * left out.
 */
#include <stdio.h>

#include "catalog/index_state.h"
#include "catalog/method/covering.h"
#include "catalog/method/method.h"
#include "catalog/shard/whole.h"
#include "contrib/contrib.h"
#include "session/access/safe_path.h"
#include "storage/object/shrink.h"
#include "storage/page.h"
#include "sysinfo/call.h"
#include "types/extensions/extension.h"

typedef struct Check {
    Ctx *cx;
    Txn *txn;
    const CatRelation *table;
    Tid *tids;         /* of one page */
    uint16_t *columns; /* the physical ones that are read, ascending */
    unsigned n_columns;
    HeapValue *fetched, *row; /* in the order of `columns`, and by physical number */

    const CatIndex *index; /* NULL: the table is checked */
    CatKeys keys;
    CatEntries entries;
    char problem[256]; /* the first of the tree */
} Check;

static Status begin(const SysRow *r, const CatRelation *table, const CatIndex *index, Check *out)
{
    Arena *arena = r->cx->arena;
    const unsigned n = heap_newest(&table->shape)->n_columns;
    bool *is_read = ARENA_ARRAY(arena, bool, n + 1);
    *out = (Check){.cx = r->cx,
                   .txn = r->view->txn,
                   .table = table,
                   .index = index,
                   .tids = ARENA_ARRAY(arena, Tid, HEAP_SLOTS_MAX),
                   .columns = ARENA_ARRAY(arena, uint16_t, n + 1),
                   .fetched = ARENA_ARRAY(arena, HeapValue, n + 1),
                   .row = ARENA_ARRAY(arena, HeapValue, n + 1)};
    if (is_read == NULL || out->tids == NULL || out->columns == NULL || out->fetched == NULL || out->row == NULL) {
        return ctx_nomem(r->cx, HEAP_SLOTS_MAX * sizeof *out->tids);
    }
    if (table->partitioning != NULL) {
        return err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "\"%s\" is partitioned: check its partitions", table->name);
    }
    if (table->persistence == 't' && table->schema != r->view->temp) {
        return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot check a temporary table of another session");
    }
    if (index != NULL) {
        index_holds_columns(table, index, is_read);
    }
    for (unsigned i = 0; index == NULL && i < table->n_columns; i++) {
        if (!table->columns[i].dropped) {
            is_read[table->columns[i].physical] = true;
        }
    }
    for (unsigned i = 0; i < n; i++) {
        out->columns[out->n_columns] = (uint16_t)i;
        out->n_columns += is_read[i];
    }
    return whole_require_table(r->cx, r->view, table, "amcheck", "Run rustdb check on a stopped node.");
}

/* ---- rows ---- */

static Status require_entry(Check *c, BTreeBytes key, Tid tid)
{
    Tid found;
    BTreeBatch batch = {.tids = &found, .max = 1};
    bool more = false;
    TRY(btree_lookup_from(c->cx, c->index->tree, key, tid, &batch, &more));
    if (batch.n > 0 && found.v == tid.v) {
        return ST_OK;
    }
    return err_set(c->cx->err, ST_CORRUPTED, "row (%llu,%u) of table \"%s\" has no entry in index \"%s\"",
                   (unsigned long long)page_number(tid_page(tid)), tid_slot(tid) + 1, c->table->name, c->index->name);
}

static Status check_row(Check *c, Tid tid)
{
    const CatRelation *t = c->table;
    bool is_found = false;
    TRY(txn_fetch(c->cx, c->txn, t->table, &t->shape, tid, c->columns, c->n_columns, c->fetched, &is_found));
    if (!is_found) {
        return err_set(c->cx->err, ST_CORRUPTED, "a row that a scan of \"%s\" finds cannot be fetched", t->name);
    }
    for (unsigned i = 0; i < c->n_columns; i++) {
        if (c->fetched[i].state == HEAP_OVERFLOW) {
            TRY(txn_fetch_overflow(c->cx, c->txn, t->table, &c->fetched[i], c->cx->arena));
        }
        c->row[c->columns[i]] = c->fetched[i];
    }
    if (c->index != NULL) {
        TRY(catalog_index_whole_entries(c->cx, &c->keys, (unsigned)(c->index - t->indexes), c->row, &c->entries));
    }
    for (size_t i = 0; c->index != NULL && i < c->entries.sorted.n; i++) {
        TRY(require_entry(c, c->entries.sorted.v[i], tid));
    }
    return ctx_poll(c->cx);
}

static Status check_rows_of_page(Check *c, uint32_t ordinal, bool *out_more)
{
    HeapBatch batch = {0};
    uint64_t recheck[HEAP_WORDS_MAX] = {0};
    TRY(txn_scan_page(c->cx, c->txn, c->table->table, &c->table->shape, ordinal, NULL, 0, NULL, 0, &batch, c->tids,
                      recheck, out_more));
    for (uint32_t i = 0; i < batch.n_rows; i++) {
        const ArenaMark mark = arena_mark(c->cx->arena);
        const Status st = check_row(c, c->tids[i]);
        arena_rewind(c->cx->arena, mark);
        TRY(st);
    }
    return ctx_poll(c->cx);
}

/* ---- indexes ---- */

static void note_problem(void *arg, const char *text)
{
    Check *c = arg;
    if (c->problem[0] == '\0') {
        (void)snprintf(c->problem, sizeof c->problem, "%s", text);
    }
}

static Status find_all_entries(Check *c)
{
    Status st = ST_OK;
    bool more = true;
    TRY(catalog_keys_open(c->cx, c->table, &c->keys));
    cat_entries_init(&c->entries, c->cx->budget);
    for (uint32_t ordinal = 0; st == ST_OK && more; ordinal++) {
        st = check_rows_of_page(c, ordinal, &more);
    }
    cat_entries_done(&c->entries);
    catalog_keys_close(&c->keys);
    return st;
}

static Status check_index(SysRow *r, const CatRelation *table)
{
    const CatIndex *index = catalog_index_of(table, sys_oid(r, 0));
    const bool reads_rows = (r->n_args > 1 && sys_bool(r, 1)) || (r->n_args > 2 && sys_bool(r, 2));
    Check c;
    BTreeCheck tree = {.arg = &c, .report = note_problem};
    SafePath path;
    if (index->method != METHOD_BTREE || !index->valid) {
        return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "\"%s\" is not a valid btree index", index->name);
    }
    TRY(begin(r, table, index, &c));
    TRY(btree_check(r->cx, index->tree, &tree));
    if (tree.problems > 0) {
        return err_set(r->cx->err, ST_INDEX_CORRUPTED, "index \"%s\" is damaged: %s", index->name, c.problem);
    }
    if (!reads_rows) {
        return ST_OK;
    }
    if (index->valid_from.v > txn_snapshot_ts(c.txn).v) {
        return err_set(r->cx->err, ST_SERIALIZATION_FAILURE, "index \"%s\" is newer than the snapshot", index->name);
    }
    if (index->computed == NULL) {
        return find_all_entries(&c);
    }
    /* The functions of the index get neither a superuser's privileges, nor names that the caller has chosen. */
    TRY(safe_path_begin(r->cx->session, true, true, &path));
    return safe_path_end(r->cx->session, &path, find_all_entries(&c));
}

SYS_FN(index_kernel)
{
    CatRelation *table = NULL;
    StoreObject *object = NULL;
    Status st = sys_open_storage(r, r->args[0], true, &table, &object);
    if (st == ST_OK) {
        st = check_index(r, table);
    }
    catalog_release(table);
    return st;
}

/* ---- tables ---- */

enum { ARG_RELATION, ARG_STOPS, ARG_LONG_VALUES, ARG_SKIP, ARG_FIRST, ARG_LAST };

static Status check_page(Check *c, uint32_t ordinal, bool reads_rows)
{
    StoreObject *object = txn_table_object(c->table->table);
    BufFrame *frame = NULL;
    PageId id;
    bool more = false;
    Status st =
        object_page_at(object, ordinal, &id) ? object_fix_page(c->cx, object, id, LATCH_SHARED, &frame) : ST_NOT_FOUND;
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? ST_OK : st;
    }
    if (page_header_const(buf_page(frame))->type == PAGE_TABLE) {
        st = heap_page_check(buf_page(frame), c->cx->err);
    }
    buf_unfix(frame);
    return st == ST_OK && reads_rows ? check_rows_of_page(c, ordinal, &more) : st;
}

static Status report(FnCtx *fx, SrfState *state, int64_t block)
{
    const Str text = str_from(fx->cx->err->message);
    StrView message;
    if (!heap_str(fx->arena, text.p, text.len, &message)) {
        return ctx_nomem(fx->cx, text.len);
    }
    err_clear(fx->cx->err);
    return srf_add(fx, state, (const void *[]){&block, NULL, NULL, &message});
}

static Status check_table(const SysRow *r, SrfState *state, const CatRelation *table, const void *const *values)
{
    const int64_t n = object_length(txn_table_object(table->table), true);
    const int64_t first = values[ARG_FIRST] != NULL ? *(const int64_t *)values[ARG_FIRST] : 0;
    const int64_t last = values[ARG_LAST] != NULL ? *(const int64_t *)values[ARG_LAST] : n - 1;
    Check c;
    TRY(begin(r, table, NULL, &c));
    if (n > 0 && (first < 0 || first >= n || last < 0 || last >= n)) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "the blocks of \"%s\" are 0 to %lld", table->name,
                       (long long)n - 1);
    }
    for (int64_t block = first; n > 0 && block <= last; block++) {
        TRY(ctx_poll(r->cx));
        const Status st = check_page(&c, (uint32_t)block, *(const bool *)values[ARG_LONG_VALUES]);
        if (st != ST_CORRUPTED) {
            TRY(st);
            continue;
        }
        TRY(report(r->fx, state, block));
        if (*(const bool *)values[ARG_STOPS]) {
            break;
        }
    }
    return ST_OK;
}

static Status check_arguments(Ctx *cx, const void *const *values)
{
    for (int i = 0; i < ARG_FIRST; i++) {
        if (values[i] == NULL) {
            return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "only startblock and endblock may be null");
        }
    }
    /* There is no visibility map, so no page is marked as one that `skip` may leave out. */
    const Str skip = strview_str(values[ARG_SKIP]);
    if (str_eq_ascii_nocase(skip, STR_LIT("none")) || str_eq_ascii_nocase(skip, STR_LIT("all-visible")) ||
        str_eq_ascii_nocase(skip, STR_LIT("all-frozen"))) {
        return ST_OK;
    }
    return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "skip must be \"none\", \"all-visible\" or \"all-frozen\"");
}

static Status table_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    CatRelation *rel = NULL;
    SysRow r;
    TRY(sys_begin(fx, &r));
    TRY(check_arguments(r.cx, values));
    TRY(catalog_open_oid(r.cx, r.view, *(const Oid *)values[ARG_RELATION], LOCK_ACCESS_SHARE, &rel));
    Status st;
    if (rel->sequence != NULL) { /* all it has is its header */
        int64_t last = 0;
        bool is_called = false;
        st = catalog_sequence_state(r.cx, r.view, rel, &last, &is_called);
    } else if (rel->table != NULL) {
        st = check_table(&r, state, rel, values);
    } else {
        st = err_set(r.cx->err, ST_WRONG_OBJECT_TYPE, "relation \"%s\" stores no rows", rel->name);
    }
    catalog_release(rel);
    return st;
}

static Status register_sql(Ctx *cx, Engine *e)
{
    static const KernelDef kernel = SYS("amcheck_index", index_kernel, FN_READS_STORAGE | FN_ASKS_PRIVILEGES);
    static const SrfDef srf = {
        .fn = EXTENSION_OID(EXTENSION_amcheck, BLOCK_FUNCTIONS, 0), .rows = table_rows, .flags = FN_READS_STORAGE};
    registry_add_srfs(parts_registry(e), &srf, 1);
    return registry_add_kernels(parts_registry(e), &kernel, 1, cx->err);
}

const Contrib amcheck_contrib = {.part.steps[STEP_REGISTER] = register_sql};
