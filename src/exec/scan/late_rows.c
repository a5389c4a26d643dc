/*
 * exec/scan/late_rows.c: see late_rows.h.
 *
 * Rows are fetched as an index scan fetches them: under the statement's snapshot, with references for long values, and
 * recorded as read for SERIALIZABLE.
 */
#include "exec/scan/late_rows.h"

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/scan/lookup_ahead.h"
#include "plan/scan/late_fetch.h"
#include "plan/scan/member_scan.h"

/* Full vectors of many columns would cost more to make than a page of results costs to fetch. */
enum { CHUNK_ROWS = 64, STRINGS_CHUNK_BYTES = 16 * 1024 };

/* Reads one table, or one partition or child. */
typedef struct Reader {
    PhysicalScan scan; /* its chunk is the LIMIT's */
    ScanMap map;
} Reader;

typedef struct Source {
    struct Source *next;
    const LateTable *plan;
    const Hierarchy *hierarchy; /* NULL: a single table */
    Reader **readers;           /* by member; each is made when it is first needed */
} Source;

struct LateRows {
    Op *op;
    Source *sources;
    const Chunk *in;
    uint32_t at, end; /* the pending ones of its rows */
    Chunk *out;
    Arena strings; /* of `out` */
};

static Status add_source(LateRows *r, const LateTable *plan)
{
    Exec *e = r->op->exec;
    const Hierarchy *h = plan->scan->kind == PHYSICAL_MEMBER_SCAN ? plan->scan->u.members->hierarchy : NULL;
    Source *source = ARENA_NEW(op_arena(r->op), Source);
    Reader **readers = ARENA_ARRAY(op_arena(r->op), Reader *, h != NULL ? h->n_members : 1);
    if (source == NULL || readers == NULL) {
        return ctx_nomem(e->cx, sizeof *source);
    }
    *source = (Source){r->sources, plan, h, readers};
    r->sources = source;
    return ST_OK;
}

Status late_rows_open(Op *limit, LateRows **out_rows)
{
    Exec *e = limit->exec;
    LateRows *r = *out_rows = ARENA_NEW(op_arena(limit), LateRows);
    if (r == NULL) {
        return ctx_nomem(e->cx, sizeof *r);
    }
    r->op = limit;
    arena_init(&r->strings, &e->budget, STRINGS_CHUNK_BYTES);
    for (const LateTable *table = limit->node->u.limit.late->tables; table != NULL; table = table->next) {
        TRY(add_source(r, table));
    }
    limit->capacity = MIN(limit->capacity, CHUNK_ROWS);
    return op_new_chunk(limit, limit->node->types, limit->node->n_columns, &r->out);
}

static Status make_reader(Op *op, const Source *s, uint32_t member)
{
    const Physical *scan = s->plan->scan;
    const Member *m = s->hierarchy != NULL ? &s->hierarchy->members[member] : NULL;
    const uint32_t n = op->node->n_columns;
    Reader *reader = ARENA_NEW(op_arena(op), Reader);
    int16_t *attributes = arena_copy(op_arena(op), s->plan->attributes, n * sizeof *attributes);
    if (reader == NULL || attributes == NULL) {
        return ctx_nomem(op->exec->cx, sizeof *reader);
    }
    for (uint32_t i = 0; m != NULL && i < n; i++) {
        if (attributes[i] > 0) {
            attributes[i] = m->attributes[attributes[i] - 1];
        }
    }
    reader->scan = (PhysicalScan){.relation = m != NULL ? m->rel : scan->u.scan.relation,
                                  .range = m != NULL ? scan->u.members->range : scan->u.scan.range,
                                  .attributes = attributes};
    TRY(scan_map(op, &reader->scan, &reader->map));
    s->readers[member] = reader;
    return ST_OK;
}

static Status find_member(Op *op, const Source *s, Tid tid, uint32_t *out_member)
{
    *out_member = 0;
    if (s->hierarchy != NULL) {
        TRY(hierarchy_member_at(op->exec->cx, op->exec->env->txn, s->hierarchy, tid, out_member));
        ASSERT(*out_member != MEMBER_NONE);
    }
    return s->readers[*out_member] == NULL ? make_reader(op, s, *out_member) : ST_OK;
}

static Status fetch_row(LateRows *r, const Source *s, Tid tid, uint32_t row, bool *out_found)
{
    uint32_t member = 0;
    const Status st = find_member(r->op, s, tid, &member);
    if (st != ST_OK) {
        *out_found = false;
        return scan_pass_damage(r->op, st);
    }
    Reader *reader = s->readers[member];
    relation_use(reader->map.counts);
    TRY(scan_fetch(r->op, &reader->scan, &reader->map, tid, &r->strings, r->out, row, out_found));
    if (*out_found) {
        return ST_OK;
    }
    /* By A1 the page is damaged, or the index that gave the address. */
    return scan_pass_damage(r->op, err_set(r->op->exec->cx->err, ST_CORRUPTED, "could not fetch a row of table \"%s\"",
                                           reader->scan.relation->name));
}

static Tid address_of(const LateRows *r, const Source *s, uint32_t at)
{
    const Vector *addresses = &r->in->columns[s->plan->address];
    const uint32_t row = sel_row(r->in->sel, at);
    ASSERT(!vec_is_null(addresses, row)); /* A1 */
    return (Tid){load_u64(vec_at(addresses, row))};
}

/*
 * Prefetches the pages of the next `n` rows. The scan may have read only an index, or so much that they were evicted.
 */
static Status read_ahead(const LateRows *r, const Source *s, uint32_t n)
{
    Tid tids[CHUNK_ROWS];
    if (s->hierarchy != NULL || n < 2) {
        return ST_OK;
    }
    if (s->readers[0] == NULL) {
        TRY(make_reader(r->op, s, 0));
    }
    for (uint32_t i = 0; i < n; i++) {
        tids[i] = address_of(r, s, r->at + i);
    }
    const RowsWanted rows = scan_rows_wanted(&s->readers[0]->scan, &s->readers[0]->map);
    rows_read_ahead(r->op->exec->cx, &rows, tids, n);
    return ST_OK;
}

static Status copy_other_columns(const LateRows *r, const uint16_t *rows)
{
    const Physical *node = r->op->node;
    for (uint32_t i = 0; i < node->n_columns; i++) {
        const uint32_t from = node->u.limit.late->from[i];
        if (from < node->left->n_columns &&
            !vec_copy(&r->out->columns[i], 0, &r->in->columns[from], rows, r->out->count)) {
            return ctx_nomem(r->op->exec->cx, sizeof(Vector));
        }
    }
    return ST_OK;
}

void late_rows_begin(LateRows *r, const Chunk *rows)
{
    r->in = rows;
    r->at = 0;
    r->end = chunk_rows(rows);
}

Status late_rows_next(LateRows *r)
{
    COUNT_PATH(limit_fetches_late);
    ASSERT(late_rows_are_pending(r));
    const uint32_t n = MIN(r->end - r->at, r->op->capacity);
    uint16_t rows[CHUNK_ROWS] = {0};
    arena_reset(&r->strings);
    chunk_reset(r->out);
    for (const Source *s = r->sources; s != NULL; s = s->next) {
        TRY(read_ahead(r, s, n));
    }
    for (const uint32_t end = r->at + n; r->at < end; r->at++) {
        bool found = true;
        for (const Source *s = r->sources; s != NULL && found; s = s->next) {
            TRY(fetch_row(r, s, address_of(r, s, r->at), r->out->count, &found));
        }
        rows[r->out->count] = (uint16_t)sel_row(r->in->sel, r->at);
        r->out->count += found;
    }
    r->op->out = r->out;
    return copy_other_columns(r, rows);
}

bool late_rows_are_pending(const LateRows *r)
{
    return r != NULL && r->at < r->end;
}

void late_rows_clear(LateRows *r)
{
    if (r != NULL) {
        r->at = r->end = 0;
    }
}

void late_rows_end(LateRows *r)
{
    if (r == NULL) {
        return;
    }
    if (r->out != NULL) {
        chunk_done(r->out);
    }
    arena_done(&r->strings);
}
