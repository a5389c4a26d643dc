/*
 * ddl/maintain/analyze.c: ANALYZE of one table: a sample of its rows, and what each column's values in it say.
 *
 * Key idea: only the addresses of the sample are chosen first, then each column is read for itself, or a few at a time. So the memory
 * is that of a few columns' values, however wide the table is, and long values are not kept. Rows that go meanwhile are left out.
 *
 * As in PostgreSQL the sample has 300 rows for each entry that statistics may have (default_statistics_target), from as many pages at
 * most, each row with the same chance. The columns of a distributed table are described from the rows of all groups, but columns together
 * only from those of the own group.
 */
#include "catalog/method/vectors.h"
#include "ddl/maintain/analyze.h"

#include <math.h>
#include <stdlib.h>

#include "base/sort.h"
#include "catalog/statistics/row_sample.h"
#include "session/engine/table_counts.h"
#include "ddl/ddl_int.h"
#include "distributed/samples.h"
#include "lock/give_way.h"
#include "plan/shard/split.h"
#include "storage/frozen/frozen.h"

enum { ROWS_PER_ENTRY = 300, ARENA_BYTES = 64 * 1024, ROWS_BETWEEN_POLLS = 1024 };
enum { PASS_COLUMNS_MAX = 64, PASS_BYTES = 16 * 1024 * 1024 };

/* ---- which rows ---- */

/* Nobody waits for an analysis that nobody asked for. */
static Status poll(Ddl *d, const CatRelation *rel)
{
    const LockTag tag = lock_tag_table(d->v->database, rel->oid);
    TRY(ctx_poll(d->cx));
    return session_is_automatic(d->s) && lock_is_wanted(txn_locks(catalog_txns(d->v->catalog)), &tag)
               ? err_set(d->cx->err, ST_QUERY_CANCELED, "canceling automatic analyze: table \"%s\" is needed",
                         rel->name)
               : ST_OK;
}

typedef struct Polling {
    Ddl *d;
    const CatRelation *rel;
} Polling;

static Status poll_table(void *arg)
{
    const Polling *p = arg;
    return poll(p->d, p->rel);
}

static Status choose_rows(Ddl *d, const CatRelation *rel, uint32_t max, Arena *scratch, RowSample *out)
{
    return row_sample_choose(&(RowSampling){d->cx, d->v->txn, rel, scratch, poll_table, &(Polling){d, rel}}, max, out);
}

/* The rows from which single columns are described. */
typedef struct ColumnRows {
    RowSample own;
    OtherRows others; /* none, unless samples_are_gathered */
    uint32_t max;     /* rows of the sample in all groups */
    double table_rows;
    StrBuf found; /* for samples_share */
} ColumnRows;

/* How many rows of the sample a group with so many rows gives at most. */
static uint32_t share_of(const ColumnRows *rows, double group_rows)
{
    return rows->table_rows <= rows->max ? rows->max
                                         : (uint32_t)fmax(1, round(rows->max * group_rows / rows->table_rows));
}

static Status add_other_groups(Ddl *d, const CatRelation *rel, ColumnRows *io)
{
    TRY(samples_count(d->s, rel, io->max, &io->others));
    io->table_rows += io->others.total;
    const uint32_t own = share_of(io, io->own.table_rows);
    return own < io->own.n ? choose_rows(d, rel, own, io->own.scratch, &io->own) : ST_OK;
}

/* ---- columns ---- */

/* Bytes as PostgreSQL counts them: a string has a length of one byte, or four. */
static double value_bytes(const ValueType *t, const HeapValue *v)
{
    return t->phys != P_STR ? (double)phys_bytes((PhysType)t->phys) : v->view.len + (v->view.len < 127 ? 1.0 : 4.0);
}

/* The value lies in cx->arena, or is overflow; strings that are kept go to `keep`. */
static Status take_value(Ddl *d, const CatRelation *rel, HeapValue *v, Arena *keep, Sample *s)
{
    const bool is_string = s->type->phys == P_STR;
    s->rows++;
    if (v->state == HEAP_NULL) {
        s->nulls++;
        return ST_OK;
    }
    s->bytes += value_bytes(s->type, v);
    if (is_string && v->view.len > SAMPLE_LONG_BYTES) {
        if (s->long_rows != NULL) {
            s->long_rows[s->too_long] = s->rows - 1;
        }
        s->too_long++;
        return ST_OK;
    }
    if (v->state == HEAP_OVERFLOW) {
        TRY(txn_fetch_overflow(d->cx, d->v->txn, rel->table, v, d->cx->arena));
    }
    if (is_string && v->view.len > STRVIEW_INLINE) {
        const char *copy = arena_copy(keep, heap_view_ptr(&v->view), v->view.len);
        if (copy == NULL) {
            return ctx_nomem(d->cx, v->view.len);
        }
        v->view = heap_view(copy, v->view.len);
    }
    SampleValue *to = &s->values[s->n];
    *to = (SampleValue){.number = s->n++, .row = s->rows - 1};
    memcpy(to->value, v->bytes, phys_bytes((PhysType)s->type->phys));
    return ST_OK;
}

/* Columns that are read in one pass over the sample. */
typedef struct Pass {
    uint32_t n;
    const CatColumn *columns[PASS_COLUMNS_MAX];
    uint16_t physical[PASS_COLUMNS_MAX]; /* ascending */
    Sample samples[PASS_COLUMNS_MAX];
} Pass;

static Status read_row(Ddl *d, const CatRelation *rel, Tid tid, Arena *keep, Pass *pass)
{
    HeapValue values[PASS_COLUMNS_MAX];
    bool found;
    TRY(txn_fetch(d->cx, d->v->txn, rel->table, &rel->shape, tid, pass->physical, pass->n, values, &found));
    for (uint32_t i = 0; found && i < pass->n; i++) {
        TRY(take_value(d, rel, &values[i], keep, &pass->samples[i]));
    }
    return ST_OK;
}

static Status read_columns(Ddl *d, const CatRelation *rel, const RowSample *rows, Pass *pass)
{
    Arena *keep = d->cx->arena;
    Status st = ST_OK;
    d->cx->arena = rows->scratch;
    for (uint32_t i = 0; i < rows->n && st == ST_OK; i++) {
        arena_reset(rows->scratch);
        st = i % ROWS_BETWEEN_POLLS == 0 ? poll(d, rel) : ST_OK;
        if (st == ST_OK) {
            st = read_row(d, rel, rows->tids[i], keep, pass);
        }
    }
    d->cx->arena = keep;
    return st;
}

static Status read_samples(Ddl *d, const CatRelation *rel, const RowSample *rows, uint32_t room, Pass *pass)
{
    for (uint32_t i = 0; i < pass->n; i++) {
        pass->samples[i].values = arena_alloc(d->cx->arena, room * sizeof(SampleValue));
        if (pass->samples[i].values == NULL) {
            return ctx_nomem(d->cx, room * sizeof(SampleValue));
        }
    }
    TxnFresh fresh = txn_fresh_begin(d->v->txn);
    Status st = read_columns(d, rel, rows, pass);
    txn_fresh_end(d->v->txn, fresh);
    return st;
}

/* ---- the values of other groups ---- */

/* Each share may have been rounded up. */
static uint32_t room_of(const ColumnRows *rows)
{
    return rows->others.groups.n > 0 ? rows->max + rows->others.groups.n + 1 : rows->own.n;
}

typedef struct Gathering {
    Ddl *d;
    const CatRelation *rel;
    Arena *keep;
    Sample *sample;
    uint32_t room;
} Gathering;

/* The table may have grown since its rows were counted. */
static Status take_gathered(void *gathering, HeapValue *value)
{
    const Gathering *g = gathering;
    return g->sample->rows < g->room ? take_value(g->d, g->rel, value, g->keep, g->sample) : ST_OK;
}

/* Gives the values of one group, from `first` on, their relative places in its table. */
static void note_places(Sample *s, uint32_t first)
{
    for (uint32_t i = first; i < s->n; i++) {
        s->values[i].row = (uint32_t)((uint64_t)(i - first) * UINT32_MAX / (s->n - first));
    }
}

static int compare_places(const void *a, const void *b, void *arg)
{
    (void)arg;
    const SampleValue *x = a;
    const SampleValue *y = b;
    return (x->row > y->row) - (x->row < y->row);
}

/* The groups' values are interleaved by their places, so that the correlation is the one that each group has. */
static Status gather_column(Ddl *d, const CatRelation *rel, const ColumnRows *rows, const CatColumn *c, Sample *s)
{
    Gathering g = {d, rel, d->cx->arena, s, room_of(rows)};
    note_places(s, 0);
    for (uint32_t i = 0; i < rows->others.groups.n; i++) {
        const uint32_t first = s->n, wanted = share_of(rows, rows->others.rows[i]);
        TRY(poll(d, rel));
        TRY(rows->others.rows[i] > 0 ? samples_fetch(d->s, rel, c, rows->others.groups.v[i], wanted, take_gathered, &g)
                                     : ST_OK);
        note_places(s, first);
    }
    TRY(sort_array(d->cx, s->values, s->n, sizeof *s->values, compare_places, NULL));
    for (uint32_t i = 0; i < s->n; i++) {
        s->values[i].number = i;
    }
    return ST_OK;
}

/* ---- describing columns ---- */

static Status describe_column(Ddl *d, const CatRelation *rel, ColumnRows *rows, const CatColumn *c, Sample *s)
{
    const bool is_gathered = rows->others.groups.n > 0;
    CatStatistics found;
    TRY(is_gathered ? gather_column(d, rel, rows, c, s) : ST_OK);
    if (s->rows == 0) {
        return ST_OK;
    }
    TRY(analyze_column(d->cx, s, &found));
    TRY(ddl_column_distinct(d, rel->oid, c->attnum, &found.distinct));
    if (is_gathered) {
        samples_put_statistics(&rows->found, c->attnum, &found);
    }
    return catalog_set_column_statistics(d->cx, d->v, rel, c->attnum, &found);
}

static Status describe(Ddl *d, const CatRelation *rel, ColumnRows *rows, Pass *pass)
{
    Status st = read_samples(d, rel, &rows->own, room_of(rows), pass);
    for (uint32_t i = 0; i < pass->n && st == ST_OK; i++) {
        st = describe_column(d, rel, rows, pass->columns[i], &pass->samples[i]);
    }
    return st;
}

/* Reading one column of a packed row costs as much as reading all, so a wide table is read as many at a time as PASS_BYTES hold. */
static uint32_t pass_width(const CatRelation *rel, const ColumnRows *rows)
{
    if (rel->n_columns <= PASS_COLUMNS_MAX) {
        return 1;
    }
    const double table_bytes = (double)object_page_count(txn_table_object(rel->table)) * PAGE_BYTES;
    const double per_value = (double)sizeof(SampleValue) + table_bytes / fmax(rows->own.table_rows, 1) / rel->n_columns;
    return (uint32_t)fmin(PASS_COLUMNS_MAX, 1 + PASS_BYTES / (per_value * (room_of(rows) + 1)));
}

/* Takes up to `width` columns that want statistics, from column *io_next on. */
static void next_pass(const CatRelation *rel, const ColumnRows *rows, const uint32_t *targets, uint32_t width,
                      uint32_t *io_next, Pass *out_pass)
{
    uint32_t n = 0;
    for (; *io_next < rel->n_columns && n < width; ++*io_next) {
        const CatColumn *c = &rel->columns[*io_next];
        if (targets[*io_next] == 0) {
            continue;
        }
        if (n > 0 && c->physical < out_pass->physical[n - 1]) {
            break;
        }
        out_pass->columns[n] = c;
        out_pass->physical[n] = c->physical;
        out_pass->samples[n++] =
            (Sample){.type = &c->value_type, .table_rows = rows->table_rows, .target = targets[*io_next]};
    }
    out_pass->n = n;
}

/* ---- columns together ---- */

typedef struct Joints {
    CatJointDefinition *objects;
    uint32_t n;
} Joints;

/* 0: the object is left out, as when one of its columns is. */
static uint32_t joint_target(const CatRelation *rel, const CatJointDefinition *of, const uint32_t *targets)
{
    uint32_t most = of->expressions.len > 0 ? targets[rel->n_columns] : 0;
    for (unsigned i = 0; i < of->n_columns; i++) {
        const uint32_t own = targets[of->attnums[i] - 1];
        if (own == 0 || type_compare(&rel->columns[of->attnums[i] - 1].value_type) == NULL) {
            return 0;
        }
        most = own > most ? own : most;
    }
    return of->target >= 0 ? (uint32_t)of->target : most;
}

/* The sample of an object with expressions, which are computed as the keys of an index are. */
typedef struct Computed {
    CatRelation table;
    CatKeys keys;
    uint16_t *physical; /* the columns that are read, ascending */
    uint32_t n_physical;
    HeapValue *read, *row; /* in that order, and by physical number */
    Sample samples[JOINT_COLUMNS_MAX];
} Computed;

static Status find_inputs(Ddl *d, Computed *c)
{
    uint32_t width = 1;
    for (uint16_t i = 0; i < c->table.n_columns; i++) {
        width = c->table.columns[i].dropped || c->table.columns[i].physical < width ? width
                                                                                    : c->table.columns[i].physical + 1U;
    }
    bool *is_read = ARENA_ARRAY(d->cx->arena, bool, width);
    c->physical = ARENA_ARRAY(d->cx->arena, uint16_t, width);
    c->read = ARENA_ARRAY(d->cx->arena, HeapValue, width);
    c->row = ARENA_ARRAY(d->cx->arena, HeapValue, width);
    if (is_read == NULL || c->physical == NULL || c->read == NULL || c->row == NULL) {
        return ctx_nomem(d->cx, width * sizeof *c->row);
    }
    catalog_index_reads(&c->table, c->table.indexes, is_read);
    for (uint32_t i = 0; i < width; i++) {
        c->physical[c->n_physical] = (uint16_t)i;
        c->n_physical += is_read[i];
    }
    return ST_OK;
}

static Status compute_row(Ddl *d, const CatRelation *rel, Tid tid, Arena *keep, Computed *c)
{
    HeapValue values[JOINT_COLUMNS_MAX];
    CatKeyKind kind;
    bool found = false;
    TRY(txn_fetch(d->cx, d->v->txn, rel->table, &rel->shape, tid, c->physical, c->n_physical, c->read, &found));
    if (!found) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < c->n_physical; i++) {
        TRY(c->read[i].state == HEAP_OVERFLOW
                ? txn_fetch_overflow(d->cx, d->v->txn, rel->table, &c->read[i], d->cx->arena)
                : ST_OK);
        c->row[c->physical[i]] = c->read[i];
    }
    TRY(catalog_index_values(d->cx, &c->keys, 0, c->row, values, &kind));
    for (unsigned i = 0; i < c->table.indexes->n_keys; i++) {
        TRY(take_value(d, rel, &values[i], keep, &c->samples[i]));
    }
    return ST_OK;
}

static Status compute_rows(Ddl *d, const CatRelation *rel, const RowSample *rows, Computed *c)
{
    Arena *keep = d->cx->arena;
    Status st = catalog_keys_open(d->cx, &c->table, &c->keys);
    const TxnFresh fresh = txn_fresh_begin(d->v->txn);
    d->cx->arena = rows->scratch;
    for (uint32_t i = 0; i < rows->n && st == ST_OK; i++) {
        arena_reset(rows->scratch);
        st = i % ROWS_BETWEEN_POLLS == 0 ? poll(d, rel) : ST_OK;
        st = st == ST_OK ? compute_row(d, rel, rows->tids[i], keep, c) : st;
    }
    d->cx->arena = keep;
    txn_fresh_end(d->v->txn, fresh);
    catalog_keys_close(&c->keys);
    return st;
}

/* An object of one expression has no kinds, and gets the most common values. */
static Status describe_computed(Ddl *d, const CatRelation *rel, const RowSample *rows, CatJointDefinition of,
                                uint32_t target)
{
    Computed c = {0};
    Sample *samples[JOINT_COLUMNS_MAX];
    TRY(catalog_bind_joint(d->cx, d->v, rel, &of));
    TRY(catalog_joint_as_index(d->cx, d->v, rel, &of, &c.table));
    TRY(find_inputs(d, &c));
    of.kinds = of.n_columns == 1 ? JOINT_COMMON : of.kinds;
    for (unsigned i = 0; i < of.n_columns; i++) {
        samples[i] = &c.samples[i];
        *samples[i] = (Sample){.type = &c.table.indexes->columns[i].type,
                               .table_rows = rows->table_rows,
                               .values = ARENA_ARRAY(d->cx->arena, SampleValue, rows->n + 1U),
                               .long_rows = ARENA_ARRAY(d->cx->arena, uint32_t, rows->n + 1U)};
        if (samples[i]->values == NULL || samples[i]->long_rows == NULL) {
            return ctx_nomem(d->cx, rows->n * sizeof(SampleValue));
        }
        if (type_compare(samples[i]->type) == NULL) {
            return ST_OK;
        }
    }
    TRY(compute_rows(d, rel, rows, &c));
    return c.samples[0].rows > 0 ? analyze_joint(d->cx, d->v, &of, samples, target) : ST_OK;
}

static Status describe_joint(Ddl *d, const CatRelation *rel, const RowSample *rows, const CatJointDefinition *of,
                             uint32_t target)
{
    Pass pass = {.n = of->n_columns};
    Sample *samples[JOINT_COLUMNS_MAX];
    if (of->expressions.len > 0) {
        return describe_computed(d, rel, rows, *of, target);
    }
    for (unsigned i = 0; i < of->n_columns; i++) {
        const CatColumn *c = &rel->columns[of->attnums[i] - 1];
        unsigned at = 0; /* in the order of the stored row */
        for (unsigned k = 0; k < of->n_columns; k++) {
            at += rel->columns[of->attnums[k] - 1].physical < c->physical;
        }
        pass.physical[at] = c->physical;
        samples[i] = &pass.samples[at];
        *samples[i] = (Sample){.type = &c->value_type,
                               .table_rows = rows->table_rows,
                               .long_rows = ARENA_ARRAY(d->cx->arena, uint32_t, rows->n + 1u)};
        TRY(samples[i]->long_rows != NULL ? ST_OK : ctx_nomem(d->cx, rows->n * sizeof(uint32_t)));
    }
    TRY(read_samples(d, rel, rows, rows->n, &pass));
    return pass.samples[0].rows > 0 ? analyze_joint(d->cx, d->v, of, samples, target) : ST_OK;
}

/* ---- the table ---- */

static bool is_listed(const CatColumn *c, const AstNames *columns)
{
    for (uint32_t i = 0; i < columns->count; i++) {
        if (str_eq(columns->items[i], str_from(c->name))) {
            return true;
        }
    }
    return columns->count == 0;
}

static Status index_pages(Ddl *d, const CatIndex *x, uint32_t *out)
{
    StoreObject *o;
    TRY(object_open(d->cx, txn_store(catalog_txns(d->v->catalog)), x->ref.object, &o));
    *out = object_page_count(o);
    object_close(o);
    return ST_OK;
}

/* How many entries the statistics of each column may have: ALTER TABLE ... SET STATISTICS, else default_statistics_target; 0: none are wanted. */
static Status read_targets(Ddl *d, const CatRelation *rel, const AstNames *columns, uint32_t *out, uint32_t *out_most)
{
    const uint32_t usual = (uint32_t)setting_i64(d->s->settings, SETTING_default_statistics_target);
    *out_most = 1;
    out[rel->n_columns] = usual; /* for expressions */
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        const HeapValue key[] = {cat_oid(rel->oid), cat_int2(c->attnum)};
        CatRow row;
        out[i] = 0;
        if (c->dropped || !is_listed(c, columns)) {
            continue;
        }
        TRY(cat_find_one(d->cx, d->v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &row));
        int32_t own = row.values != NULL ? (int32_t)row.values[pg_attribute_attstattarget].u32 : -1;
        out[i] = own >= 0 ? (uint32_t)own : usual;
        *out_most = out[i] > *out_most ? out[i] : *out_most;
    }
    return ST_OK;
}

/* `column_rows` is NULL in a participant whose coordinator describes the single columns. */
static Status describe_columns(Ddl *d, const CatRelation *rel, const RowSample *rows, ColumnRows *column_rows,
                               const uint32_t *targets, const Joints *joints)
{
    Arena values;
    Arena *outer = d->cx->arena;
    Status st = ST_OK;
    arena_init(&values, d->cx->budget, ARENA_BYTES);
    d->cx->arena = &values;
    for (uint32_t next = 0; st == ST_OK && column_rows != NULL && next < rel->n_columns;) {
        Pass pass;
        next_pass(rel, column_rows, targets, pass_width(rel, column_rows), &next, &pass);
        arena_reset(&values);
        st = pass.n > 0 ? describe(d, rel, column_rows, &pass) : ST_OK;
    }
    for (uint32_t i = 0; st == ST_OK && i < joints->n; i++) {
        const uint32_t target = joint_target(rel, &joints->objects[i], targets);
        arena_reset(&values);
        st = target > 0 ? describe_joint(d, rel, rows, &joints->objects[i], target) : ST_OK;
    }
    d->cx->arena = outer;
    arena_done(&values);
    return st;
}

/* The pages grow as the rows do, because the planner multiplies their ratio by the pages of the own group. */
static Status set_sizes(Ddl *d, const CatRelation *rel, double own_rows, double rows)
{
    const double own_pages = object_plain_pages(txn_table_object(rel->table));
    const double pages = rows == own_rows ? own_pages : own_rows > 0 ? round(own_pages * rows / own_rows) : 0;
    TRY(catalog_set_statistics(d->cx, d->v, rel->oid, (uint32_t)fmin(pages, INT32_MAX), (float)rows));
    for (uint32_t i = 0; i < rel->n_indexes; i++) {
        uint32_t n_pages = 0;
        TRY(index_pages(d, &rel->indexes[i], &n_pages));
        TRY(catalog_set_statistics(d->cx, d->v, rel->indexes[i].oid, n_pages, (float)rows));
    }
    return ST_OK;
}

/* The automatic ANALYZE of each group gathers for itself, and writes in no other. */
static Status describe_table(Ddl *d, const CatRelation *rel, const AstNames *columns, Arena *scratch, ColumnRows *io)
{
    const bool is_spread = samples_are_gathered(d->s, rel), gathers = is_spread && !session_is_participant(d->s);
    RowSample rows;
    Joints joints = {0};
    uint32_t most = 1;
    uint32_t *targets = ARENA_ARRAY(d->cx->arena, uint32_t, rel->n_columns + 1u); /* scratch is emptied for each page */
    TRY(targets != NULL ? read_targets(d, rel, columns, targets, &most) : ctx_nomem(d->cx, rel->n_columns));
    TRY(catalog_joint_definitions(d->cx, d->v, rel->oid, &joints.objects, &joints.n));
    for (uint32_t i = 0; i < joints.n; i++) {
        const uint32_t target = joint_target(rel, &joints.objects[i], targets);
        most = target > most ? target : most;
    }
    io->max = most * ROWS_PER_ENTRY;
    TRY(choose_rows(d, rel, io->max, scratch, &rows));
    io->own = rows;
    io->table_rows = rows.table_rows;
    TRY(gathers ? add_other_groups(d, rel, io) : ST_OK);
    TRY(describe_columns(d, rel, &rows, is_spread && !gathers ? NULL : io, targets, &joints));
    TRY(gathers && !session_is_automatic(d->s) ? samples_share(d->s, rel, &io->found) : ST_OK);
    if (!gathers) {
        io->table_rows = round(rows.table_rows * split_table_scale(rel, session_group(d->s)));
    }
    return set_sizes(d, rel, rows.table_rows, io->table_rows);
}

Status analyze_table(Ddl *d, const CatRelation *rel, const AstNames *columns)
{
    Arena scratch;
    arena_init(&scratch, d->cx->budget, ARENA_BYTES);
    ColumnRows rows = {.max = 0};
    strbuf_init(&rows.found, d->cx->budget);
    Status st = describe_table(d, rel, columns, &scratch, &rows);
    strbuf_done(&rows.found);
    arena_done(&scratch);
    if (st == ST_OK) {
        table_counts_analyzed(d->s, rel->oid, rows.table_rows, columns->count == 0);
    }
    return st;
}

/* ---- vector indexes ---- */

Status maintain_vectors(Ddl *d, const CatRelation *rel, bool thorough)
{
    return vector_vacuum(d->cx, d->v->txn, rel, &(IvfVacuum){thorough, poll_table, &(Polling){d, rel}});
}
