/*
 * incremental/delta/delta.c: from events to the changes of tables, and from those to the change of a result (delta.h).
 */
#include <stdlib.h>

#include "feed/format.h"
#include "session/core.h"
#include "incremental/delta/delta_int.h"

enum { ARENA_BYTES = 8192, WORK_MEMS = 8 };

static Status delta_new(const DeltaQuery *q, Delta **out)
{
    Session *s = q->session;
    Delta *d = mem_alloc0(&s->budget, sizeof *d);
    if (d == NULL) {
        (void)ctx_nomem(&s->cx, sizeof *d);
        return ST_OUT_OF_MEMORY;
    }
    ASSERT(q->shape->obstacle == NULL);
    d->query = q;
    d->session = s;
    d->cx = &s->cx;
    d->memory_bytes = WORK_MEMS * s->own->config.work_mem_bytes;
    arena_init(&d->arena, &s->budget, ARENA_BYTES);
    strbuf_init(&d->row, &s->budget);
    *out = d;
    return ST_OK;
}

static Status delta_free(Delta *d, Status st)
{
    for (size_t i = 0; i < ARRAY_LEN(d->inputs); i++) {
        row_spool_close(&d->inputs[i]);
    }
    arena_done(&d->arena);
    strbuf_done(&d->row);
    mem_free(d->cx->budget, d, sizeof *d);
    return st;
}

static Status fill(Delta *d, const DeltaSink *sink)
{
    const DeltaShape *shape = d->query->shape;
    for (uint32_t i = 0; i < shape->n_leaves; i++) {
        if (delta_is_grouping(&shape->leaves[i])) {
            TRY(shape->leaves[i].outer_join != NULL ? unmatched_fill(d, i) : groups_fill(d, i));
        }
    }
    return delta_run_region(d, &shape->result, NULL, 0, d->query->result, sink);
}

Status delta_fill(const DeltaQuery *q, const DeltaSink *sink)
{
    Delta *d = NULL;
    TRY(delta_new(q, &d));
    return delta_free(d, fill(d, sink));
}

static Status add_to_bag(Delta *d, RowMap *bag, RowType type, RowValues values, int64_t weight)
{
    strbuf_reset(&d->row);
    row_encode(type, values, &d->row);
    return d->row.failed ? ctx_nomem(d->cx, d->row.len) : bag_add(d->cx, bag, strbuf_str(&d->row), weight);
}

/* ---- events ---- */

/* The change of one scan. It has only the columns that the query reads, so updates of others cancel out here. */
typedef struct ScanChange {
    const LogicalScan *scan; /* NULL: the leaf is a grouping */
    RowMap bag;
    RowRoom room;
    HeapValue *table_row;
} ScanChange;

static bool reads_table(const LogicalScan *scan, const FeedTable *table)
{
    for (uint32_t i = 0; scan->hierarchy != NULL && i < table->n_ancestors; i++) {
        if (table->ancestors[i] == scan->relation->oid) {
            return true;
        }
    }
    return table->oid == scan->relation->oid;
}

static Status add_row(Delta *d, ScanChange *c, const FeedTable *table, const FeedRow *row, int64_t weight)
{
    if (row->values == NULL) {
        return ST_OK;
    }
    TRY(feed_row_in(d->cx, &d->session->view, table, row, c->scan->relation, c->table_row));
    for (uint32_t i = 0; i < c->room.type.n; i++) {
        const HeapValue *value = &c->table_row[c->scan->attributes[i] - 1];
        TRY(value->state != HEAP_OVERFLOW ? ST_OK : ST_RETRY);
        memcpy(&c->room.cells[i], value->bytes, sizeof(ExprValue));
        c->room.values[i] = value->state == HEAP_NULL ? NULL : &c->room.cells[i];
    }
    return add_to_bag(d, &c->bag, c->room.type, c->room.values, weight);
}

static Status take_change(Delta *d, ScanChange *scans, const FeedChange *change)
{
    const uint32_t n_leaves = d->query->shape->n_leaves;
    for (uint32_t i = 0; i < n_leaves; i++) {
        ScanChange *c = &scans[i];
        if (c->scan != NULL && reads_table(c->scan, change->table)) {
            TRY(add_row(d, c, change->table, &change->old_row, -1));
            TRY(add_row(d, c, change->table, &change->new_row, 1));
            TRY(c->bag.bytes > d->memory_bytes / n_leaves ? delta_note_change(d, i, &c->bag) : ST_OK);
        }
    }
    return ST_OK;
}

static bool changes_rows_unseen(const FeedChange *change)
{
    return change->op == FEED_TRUNCATE ||
           (change->op == FEED_SCHEMA && (change->flags & (FEED_REWRITTEN | FEED_DROPPED)) != 0);
}

static Status read_commit(Delta *d, ScanChange *scans, const DeltaEvents *events, const FeedCommit *commit)
{
    const Lsn known_before = commit->xid.v == events->known_xid.v ? events->known_before : LSN_NONE;
    for (const ArenaMark mark = arena_mark(d->cx->arena);; arena_rewind(d->cx->arena, mark)) {
        const FeedChange *change = NULL;
        TRY(ctx_poll(d->cx));
        TRY(feed_next_change(d->cx, &d->session->view, events->reader, &change));
        if (change == NULL) {
            return ST_OK;
        }
        /* A client that resumes got its rows before this DDL, and what the query meant then is unknown. */
        TRY(changes_rows_unseen(change) || (events->resumes && change->op == FEED_SCHEMA) ? ST_RETRY : ST_OK);
        const bool is_row = change->op == FEED_INSERT || change->op == FEED_UPDATE || change->op == FEED_DELETE;
        TRY(is_row && lsn_le(known_before, change->lsn) ? take_change(d, scans, change) : ST_OK);
    }
}

static Status open_scan(Delta *d, const DeltaLeaf *leaf, ScanChange *out)
{
    RowType type = {0};
    out->scan = &leaf->node->u.scan;
    out->table_row = ARENA_ARRAY(&d->arena, HeapValue, out->scan->relation->n_columns + 1u);
    TRY(out->table_row != NULL ? ST_OK : ctx_nomem(d->cx, out->scan->relation->n_columns * sizeof(HeapValue)));
    TRY(row_type_of_columns(d->cx, &d->arena, &leaf->node->columns, &type));
    return row_room_init(d->cx, &d->arena, type, &out->room);
}

static Status read_commits(Delta *d, ScanChange *scans, const DeltaEvents *events)
{
    const DeltaShape *shape = d->query->shape;
    for (uint32_t i = 0; i < shape->n_leaves; i++) {
        TRY(delta_is_grouping(&shape->leaves[i]) ? ST_OK : open_scan(d, &shape->leaves[i], &scans[i]));
    }
    for (const ArenaMark mark = arena_mark(d->cx->arena);; arena_rewind(d->cx->arena, mark)) {
        const FeedCommit *commit = NULL;
        TRY(feed_next_commit(d->cx, &d->session->view, events->reader, &commit));
        if (commit == NULL) {
            break;
        }
        TRY(read_commit(d, scans, events, commit));
    }
    for (uint32_t i = 0; i < shape->n_leaves; i++) {
        TRY(delta_note_change(d, i, &scans[i].bag));
    }
    return ST_OK;
}

static Status read_events(Delta *d, const DeltaEvents *events)
{
    const uint32_t n = d->query->shape->n_leaves;
    ScanChange *scans = ARENA_ARRAY(&d->arena, ScanChange, n + 1u);
    if (scans == NULL) {
        return ctx_nomem(d->cx, n * sizeof *scans);
    }
    for (uint32_t i = 0; i < n; i++) {
        bag_init(&scans[i].bag, d->cx->budget);
    }
    const Status st = read_commits(d, scans, events);
    for (uint32_t i = 0; i < n; i++) {
        row_map_clear(&scans[i].bag);
    }
    return st;
}

/* ---- the result ---- */

typedef struct ResultChange {
    Delta *d;
    RowMap *bag;
} ResultChange;

static Status take_result(void *arg, RowValues values, int64_t weight)
{
    const ResultChange *c = arg;
    TRY(c->bag->bytes <= c->d->memory_bytes ? ST_OK : ST_RETRY);
    return add_to_bag(c->d, c->bag, c->d->query->result, values, weight);
}

static Status advance(Delta *d, const DeltaEvents *events, RowMap *io_change)
{
    const DeltaShape *shape = d->query->shape;
    TRY(read_events(d, events));
    for (uint32_t i = 0; i < shape->n_leaves; i++) {
        if (shape->leaves[i].outer_join != NULL) {
            ASSERT(!events->resumes); /* only live queries do, and they have no outer joins */
            TRY(unmatched_advance(d, i));
        } else if (delta_is_grouping(&shape->leaves[i])) {
            TRY(events->resumes ? groups_fill_before(d, i) : ST_OK);
            TRY(d->changed != 0 ? groups_advance(d, i) : ST_OK);
        }
    }
    return delta_run_change(d, &shape->result, d->query->result,
                            &(DeltaSink){take_result, &(ResultChange){d, io_change}});
}

Status delta_advance(const DeltaQuery *q, const DeltaEvents *events, RowMap *io_change)
{
    Delta *d = NULL;
    TRY(delta_new(q, &d));
    return delta_free(d, advance(d, events, io_change));
}

bool delta_may_refill(Status st)
{
    return st != ST_OK && st != ST_QUERY_CANCELED && st != ST_LOCK_NOT_AVAILABLE && st != ST_DEADLOCK_DETECTED &&
           st != ST_SERIALIZATION_FAILURE && strncmp(status_sqlstate(st), "08", 2) != 0 && !session_ends_with(st);
}

/* ---- what is captured ---- */

static int by_oid(const void *a, const void *b)
{
    const Oid x = *(const Oid *)a, y = *(const Oid *)b;
    return (x > y) - (x < y);
}

Status delta_tables(Ctx *cx, const LogicalStatement *s, Oid except, const Oid **out_tables, uint32_t *out_n)
{
    Oid *tables = ARENA_ARRAY(cx->arena, Oid, s->n_relations + 1u);
    uint32_t n = 0, n_distinct = 0;
    if (tables == NULL) {
        return ctx_nomem(cx, s->n_relations * sizeof *tables);
    }
    for (uint32_t i = 0; i < s->n_relations; i++) {
        /* Descendants need no privilege, and are captured with the table that the statement names. */
        if (s->wanted[i] != 0 && delta_can_follow(s->relations[i]) && s->relations[i]->oid != except) {
            tables[n++] = s->relations[i]->oid;
        }
    }
    qsort(tables, n, sizeof *tables, by_oid);
    for (uint32_t i = 0; i < n; i++) {
        if (i == 0 || tables[i] != tables[n_distinct - 1]) {
            tables[n_distinct++] = tables[i];
        }
    }
    *out_tables = tables;
    *out_n = n_distinct;
    return ST_OK;
}

bool delta_consumer_serves(FeedConsumer *c, const Oid *tables, uint32_t n)
{
    if (c == NULL) {
        return n == 0;
    }
    const FeedConsumerDef *def = feed_consumer_def(c);
    return !feed_consumer_is_lost(c) && feed_consumer_position(c).v != LSN_NONE.v && def->n_tables == n &&
           memcmp(def->tables, tables, n * sizeof *tables) == 0;
}
