/*
 * ddl/maintain/analyze.c: ANALYZE of one table: a sample of its rows, and what the values of each column and of each indexed
 * expression in it say.
 *
 * Key idea: only the addresses of the sample are chosen first, then their columns are read, as many at a time as memory
 * allows. So the memory is bounded however wide the table is, and long values are not kept. Rows that go meanwhile are left out.
 *
 * As in PostgreSQL the sample has 300 rows for each entry that statistics may have (default_statistics_target), from as many pages at
 * most, each row with the same chance. The sample of a distributed table has rows of all groups.
 */
#include "catalog/method/method.h"
#include "catalog/objects/foreign.h"
#include "ddl/foreign/contents.h"
#include "ddl/maintain/analyze.h"

#include <math.h>
#include <stdlib.h>

#include "access/heap/rows_ahead.h"
#include "base/minmax.h"
#include "base/sort.h"
#include "catalog/statistics/page_counts.h"
#include "catalog/statistics/row_sample.h"
#include "catalog/upgrade/features.h"
#include "ddl/ddl_int.h"
#include "ddl/routine/routine_ddl.h"
#include "distributed/samples.h"
#include "lock/give_way.h"
#include "plan/shard/split.h"
#include "session/engine/table_counts.h"
#include "settings/compatibility.h"
#include "storage/frozen/frozen.h"
#include "storage/object/shrink.h"
#include "txn/freeze/freeze.h"

enum { ROWS_PER_ENTRY = 300, ARENA_BYTES = 64 * 1024, ROWS_BETWEEN_POLLS = 1024 };
enum { PASS_COLUMNS_MAX = 64, PASS_BYTES = 64 * 1024 * 1024 };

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

/* On a slow disk a sample takes seconds, for which one snapshot would stop purge. */
static void renew_snapshot(Ddl *d)
{
    if (session_is_automatic(d->s)) {
        txn_statement(d->v->txn);
    }
}

typedef struct Polling {
    Ddl *d;
    const CatRelation *rel;
} Polling;

static Status poll_table(void *arg)
{
    const Polling *p = arg;
    renew_snapshot(p->d);
    return poll(p->d, p->rel);
}

static Status choose_rows(Ddl *d, const CatRelation *rel, uint32_t max, Arena *scratch, RowSample *out)
{
    return row_sample_choose(&(RowSampling){d->cx, d->v->txn, rel, scratch, poll_table, &(Polling){d, rel}}, max, out);
}

/* The rows from which columns are described. */
typedef struct ColumnRows {
    RowSample own;    /* of a foreign table it has no addresses, */
    ForeignSample foreign; /* and these are its rows */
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
    const bool is_long = is_string && v->view.len > SAMPLE_LONG_BYTES;
    const bool has_contents = s->elements != NULL || s->boxes != NULL;
    if (v->state == HEAP_OVERFLOW && (has_contents || !is_long)) {
        TRY(txn_fetch_overflow(d->cx, d->v->txn, rel->table, v, d->cx->arena));
    }
    if (has_contents) {
        uint64_t value[2] VALUE_ALIGNED;
        memcpy(value, v->bytes, phys_bytes((PhysType)s->type->phys));
        TRY(analyze_take_contents(d->cx, s, value));
    }
    if (is_long) {
        if (s->long_rows != NULL) {
            s->long_rows[s->too_long] = s->rows - 1;
        }
        s->too_long++;
        return ST_OK;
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

/* One pass over the sample. It reads some columns, and gives their values or those of expressions to `samples`. */
typedef struct Pass {
    Ddl *d;
    const CatRelation *rel;
    const ColumnRows *rows;
    Arena *keep;
    SampledColumns read; /* by ascending physical number */
    uint16_t *physical;  /* of those */
    CatKeys *keys;       /* The expressions are computed as the keys of an index are. NULL: there are none. */
    HeapValue *row;      /* their input, by physical number */
    uint8_t key_of[PASS_COLUMNS_MAX]; /* with `keys`: which of them each sample gets */
    uint32_t n_absent;                /* rows that a partial index leaves out; n_rows does not count them */
    uint32_t n_rows, n_samples;
    Sample samples[PASS_COLUMNS_MAX];
} Pass;

/* Each share may have been rounded up. */
static uint32_t room_of(const ColumnRows *rows)
{
    return rows->others.groups.n > 0 ? rows->max + rows->others.groups.n + 1 : rows->own.n;
}

static Status pass_init(Ddl *d, const CatRelation *rel, const ColumnRows *rows, Pass *out_pass)
{
    Arena *arena = d->cx->arena;
    const uint32_t n = rel->n_columns + 1U;
    Pass *p = out_pass;
    *p = (Pass){.d = d,
                .rel = rel,
                .rows = rows,
                .keep = arena,
                .read = {.v = ARENA_ARRAY(arena, const CatColumn *, n), .values = ARENA_ARRAY(arena, HeapValue, n)},
                .physical = ARENA_ARRAY(arena, uint16_t, n)};
    return p->read.v != NULL && p->read.values != NULL && p->physical != NULL ? ST_OK
                                                                              : ctx_nomem(d->cx, n * sizeof(HeapValue));
}

static void add_read(Pass *p, const CatColumn *c)
{
    ASSERT(p->read.n < p->rel->n_columns && (p->read.n == 0 || p->physical[p->read.n - 1] < c->physical));
    p->physical[p->read.n] = c->physical;
    p->read.v[p->read.n++] = c;
}

/* `is_joint`: the sample is described together with the others. */
static Status add_sample(Pass *p, const ValueType *type, uint32_t target, bool is_joint)
{
    const size_t room = room_of(p->rows) + 1U;
    ASSERT(p->n_samples < PASS_COLUMNS_MAX);
    p->key_of[p->n_samples] = (uint8_t)p->n_samples;
    Sample *s = &p->samples[p->n_samples++];
    *s = (Sample){.type = type,
                  .table_rows = p->rows->table_rows,
                  .target = target,
                  .values = arena_alloc(p->keep, room * sizeof(SampleValue)),
                  .long_rows = is_joint ? ARENA_ARRAY(p->keep, uint32_t, room) : NULL};
    return s->values != NULL && (!is_joint || s->long_rows != NULL) ? ST_OK
                                                                    : ctx_nomem(p->d->cx, room * sizeof(SampleValue));
}

/* Earlier releases know neither these statistics nor those of indexes, and could not be sent them. */
static bool describes_contents(const Ddl *d)
{
    return feature_is_active(d->v->catalog, FEATURE_CONTENT_STATISTICS);
}

/* Adds a sample that is described by itself. */
static Status add_own_sample(Pass *p, const ValueType *type, uint32_t target)
{
    Ddl *d = p->d;
    TRY(add_sample(p, type, target, false));
    Sample *s = &p->samples[p->n_samples - 1];
    return describes_contents(d) ? analyze_begin_contents(d->cx, p->keep, &d->s->facts, room_of(p->rows) + 1, s) : ST_OK;
}

static Status compute_row(Pass *p, HeapValue *out_values, CatKeyKind *out_kind)
{
    Ddl *d = p->d;
    for (uint32_t i = 0; i < p->read.n; i++) {
        HeapValue *v = &p->read.values[i];
        TRY(v->state == HEAP_OVERFLOW ? txn_fetch_overflow(d->cx, d->v->txn, p->rel->table, v, d->cx->arena) : ST_OK);
        p->row[p->physical[i]] = *v;
    }
    return catalog_index_values(d->cx, p->keys, 0, p->row, out_values, out_kind);
}

/* Takes the row that is in Pass.read. cx->arena is the scratch arena. */
static Status take_row(Pass *p)
{
    HeapValue computed[CAT_INDEX_COLUMNS_MAX];
    HeapValue *values = p->keys != NULL ? computed : p->read.values;
    CatKeyKind kind = CAT_KEY_SHARED;
    if (p->keys != NULL) {
        TRY(compute_row(p, computed, &kind));
    }
    if (kind == CAT_KEY_ABSENT) {
        p->n_absent++;
        return ST_OK;
    }
    for (uint32_t i = 0; i < p->n_samples; i++) {
        TRY(take_value(p->d, p->rel, &values[p->key_of[i]], p->keep, &p->samples[i]));
    }
    p->n_rows++;
    return ST_OK;
}

static Status read_row(Pass *p, Tid tid)
{
    const CatRelation *rel = p->rel;
    bool found = false;
    Ctx *cx = p->d->cx;
    Txn *txn = p->d->v->txn;
    Status st = txn_fetch_frozen(cx, txn, rel->table, &rel->shape, tid, 0, p->physical, p->read.n, p->read.values, &found);
    if (st == ST_NOT_FOUND) {
        st = txn_fetch(cx, txn, rel->table, &rel->shape, tid, p->physical, p->read.n, p->read.values, &found);
    }
    TRY(st);
    return found ? take_row(p) : ST_OK;
}

static Status read_own_rows(Pass *p)
{
    Ddl *d = p->d;
    const RowSample *rows = &p->rows->own;
    const RowsWanted wanted = {.table = txn_table_object(p->rel->table),
                               .layout = heap_newest(&p->rel->shape),
                               .columns = p->physical,
                               .n_columns = p->read.n};
    ReadWindow window = {0};
    Status st = ST_OK;
    d->cx->arena = rows->scratch;
    for (uint32_t i = 0; i < rows->n && st == ST_OK; i++) {
        arena_reset(rows->scratch);
        rows_read_listed_ahead(d->cx, &wanted, rows->tids, rows->n, i, &window);
        st = i % ROWS_BETWEEN_POLLS == 0 ? poll(d, p->rel) : ST_OK;
        renew_snapshot(d);
        const TxnFresh fresh = txn_fresh_begin(d->v->txn);
        st = st == ST_OK ? read_row(p, rows->tids[i]) : st;
        txn_fresh_end(d->v->txn, fresh);
    }
    d->cx->arena = p->keep;
    return st;
}

static Status read_foreign_rows(Pass *p)
{
    Ctx *cx = p->d->cx;
    const ForeignSample *sample = &p->rows->foreign;
    Status st = ST_OK;
    cx->arena = p->rows->own.scratch;
    for (size_t i = 0; i < sample->rows.n && st == ST_OK; i++) {
        arena_reset(cx->arena);
        for (uint32_t k = 0; k < p->read.n; k++) {
            p->read.values[k] = sample->rows.v[i]->values[p->physical[k]];
        }
        st = ctx_poll(cx);
        if (st == ST_OK) {
            st = take_row(p);
        }
    }
    cx->arena = p->keep;
    return st;
}

/* ---- the rows of other groups ---- */

/* The table may have grown since its rows were counted. */
static Status take_gathered(void *pass)
{
    Pass *p = pass;
    Ctx *cx = p->d->cx;
    if (p->n_rows >= room_of(p->rows)) {
        return ST_OK;
    }
    TRY(p->n_rows % ROWS_BETWEEN_POLLS == 0 ? poll(p->d, p->rel) : ST_OK);
    cx->arena = p->rows->own.scratch;
    arena_reset(cx->arena);
    const Status st = take_row(p);
    cx->arena = p->keep;
    return st;
}

/* Numbers the values of one group, whose rows begin at `first`, by their relative places in its table. */
static void note_places(Pass *p, uint32_t first)
{
    for (Sample *s = p->samples; s < p->samples + p->n_samples; s++) {
        for (uint32_t i = s->n; i > 0 && s->values[i - 1].row >= first; i--) {
            SampleValue *v = &s->values[i - 1];
            v->number = (uint32_t)((uint64_t)(v->row - first) * UINT32_MAX / (p->n_rows - first));
        }
    }
}

static int compare_places(const void *a, const void *b, void *arg)
{
    (void)arg;
    const SampleValue *x = a;
    const SampleValue *y = b;
    return (x->number > y->number) - (x->number < y->number);
}

/* The groups' values are interleaved by their places, so that the correlation is the one that each group has. */
static Status gather_rows(Pass *p)
{
    const OtherRows *others = &p->rows->others;
    note_places(p, 0);
    for (uint32_t i = 0; i < others->groups.n; i++) {
        const uint32_t first = p->n_rows, wanted = share_of(p->rows, others->rows[i]);
        TRY(poll(p->d, p->rel));
        TRY(others->rows[i] > 0
                ? samples_fetch(p->d->s, p->rel, &p->read, others->groups.v[i], wanted, take_gathered, p)
                : ST_OK);
        note_places(p, first);
    }
    for (Sample *s = p->samples; s < p->samples + p->n_samples; s++) {
        TRY(sort_array(p->d->cx, s->values, s->n, sizeof *s->values, compare_places, NULL));
        for (uint32_t i = 0; i < s->n; i++) {
            s->values[i].number = i;
        }
    }
    return ST_OK;
}

static Status read_samples(Pass *p)
{
    TRY(cat_is_foreign(p->rel) ? read_foreign_rows(p) : read_own_rows(p));
    return p->rows->others.groups.n > 0 ? gather_rows(p) : ST_OK;
}

/* ---- describing columns ---- */

static Status describe_column(Ddl *d, const CatRelation *rel, ColumnRows *rows, const CatColumn *c, Sample *s)
{
    CatStatistics found;
    TRY(analyze_column(d->cx, s, &found));
    TRY(analyze_describe_contents(d->cx, s, &found));
    TRY(ddl_column_distinct(d, rel->oid, c->attnum, &found.distinct));
    if (rows->others.groups.n > 0) {
        samples_put_statistics(&rows->found, 0, c->attnum, &found);
    }
    return catalog_set_column_statistics(d->cx, d->v, rel, c->attnum, &found);
}

/* Each pass may have to read the sample's pages from disk. */
static uint32_t pass_width(const Ddl *d, const CatRelation *rel, const ColumnRows *rows)
{
    const double bytes = fmin(PASS_BYTES, (double)budget_surplus(d->cx->budget) / 8);
    const double table_bytes = cat_is_foreign(rel) ? 0 : (double)object_page_count(txn_table_object(rel->table)) * PAGE_BYTES;
    const double per_value = (double)sizeof(SampleValue) + table_bytes / fmax(rows->own.table_rows, 1) / rel->n_columns;
    return (uint32_t)fmin(PASS_COLUMNS_MAX, 1 + bytes / (per_value * (room_of(rows) + 1)));
}

/* Describes as many columns that want statistics as one pass takes, from column *io_next on. */
static Status describe_next(Ddl *d, const CatRelation *rel, ColumnRows *rows, const uint32_t *targets,
                            uint32_t *io_next)
{
    Pass pass;
    TRY(pass_init(d, rel, rows, &pass));
    for (const uint32_t width = pass_width(d, rel, rows); *io_next < rel->n_columns && pass.read.n < width; ++*io_next) {
        const CatColumn *c = &rel->columns[*io_next];
        if (targets[*io_next] == 0) {
            continue;
        }
        /* Other groups send long values only for the columns that need them. */
        const bool is_whole = rows->others.groups.n > 0 && describes_contents(d) && analyze_reads_whole(&c->value_type);
        if (pass.read.n > 0 && (c->physical < pass.physical[pass.read.n - 1] || is_whole != pass.read.are_whole)) {
            break;
        }
        pass.read.are_whole = is_whole;
        add_read(&pass, c);
        TRY(add_own_sample(&pass, &c->value_type, targets[*io_next]));
    }
    TRY(pass.read.n > 0 ? read_samples(&pass) : ST_OK);
    for (uint32_t i = 0; i < pass.read.n && pass.n_rows > 0; i++) {
        TRY(describe_column(d, rel, rows, pass.read.v[i], &pass.samples[i]));
    }
    return ST_OK;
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

/* Makes the pass read what the first index of `table` needs. `table` is a copy of p->rel with another list of indexes. */
static Status read_inputs(Pass *p, const CatRelation *table)
{
    uint32_t width = 1;
    for (const CatColumn *c = table->columns; c < table->columns + table->n_columns; c++) {
        width = c->dropped || c->physical < width ? width : c->physical + 1U;
    }
    bool *is_read = ARENA_ARRAY(p->keep, bool, width);
    const CatColumn **by_physical = ARENA_ARRAY(p->keep, const CatColumn *, width);
    p->row = ARENA_ARRAY(p->keep, HeapValue, width);
    if (is_read == NULL || by_physical == NULL || p->row == NULL) {
        return ctx_nomem(p->d->cx, width * sizeof *p->row);
    }
    catalog_index_reads(table, table->indexes, is_read);
    for (const CatColumn *c = table->columns; c < table->columns + table->n_columns; c++) {
        if (!c->dropped && is_read[c->physical]) {
            by_physical[c->physical] = c;
        }
    }
    for (uint32_t i = 0; i < width; i++) {
        if (by_physical[i] != NULL) {
            add_read(p, by_physical[i]);
        }
    }
    p->read.are_whole = true;
    return ST_OK;
}

/* Fills the samples with the keys of that index. The session computes them for all groups, so no code of users runs there. */
static Status read_keys(Pass *p, const CatRelation *table)
{
    CatKeys keys = {0};
    TRY(read_inputs(p, table));
    Status st = catalog_keys_open(p->d->cx, table, &keys);
    p->keys = &keys;
    st = st == ST_OK ? read_samples(p) : st;
    p->keys = NULL;
    catalog_keys_close(&keys);
    return st;
}

/* An object of one expression has no kinds, and gets the most common values. */
static Status sample_computed(Pass *p, CatJointDefinition *io_of, Sample **out_samples)
{
    Ddl *d = p->d;
    CatRelation table;
    TRY(catalog_bind_joint(d->cx, d->v, p->rel, io_of));
    TRY(catalog_joint_as_index(d->cx, d->v, p->rel, io_of, &table));
    io_of->kinds = io_of->n_columns == 1 ? JOINT_COMMON : io_of->kinds;
    for (unsigned i = 0; i < io_of->n_columns; i++) {
        const ValueType *type = &table.indexes->columns[i].type;
        if (type_compare(type) == NULL) {
            return ST_OK;
        }
        out_samples[i] = &p->samples[i];
        TRY(add_sample(p, type, 0, true));
    }
    return read_keys(p, &table);
}

static Status sample_stored(Pass *p, const CatJointDefinition *of, Sample **out_samples)
{
    const CatColumn *columns = p->rel->columns, *in_order[JOINT_COLUMNS_MAX] = {0}; /* that of the stored row */
    for (unsigned i = 0; i < of->n_columns; i++) {
        const CatColumn *c = &columns[of->attnums[i] - 1];
        unsigned at = 0;
        for (unsigned k = 0; k < of->n_columns; k++) {
            at += columns[of->attnums[k] - 1].physical < c->physical;
        }
        in_order[at] = c;
        out_samples[i] = &p->samples[at];
    }
    for (unsigned i = 0; i < of->n_columns; i++) {
        ASSERT(in_order[i] != NULL);
        add_read(p, in_order[i]);
        TRY(add_sample(p, &in_order[i]->value_type, 0, true));
    }
    return read_samples(p);
}

static Status describe_joint(Ddl *d, const CatRelation *rel, ColumnRows *rows, CatJointDefinition of, uint32_t target)
{
    Pass pass;
    Sample *samples[JOINT_COLUMNS_MAX];
    CatJointData found;
    TRY(pass_init(d, rel, rows, &pass));
    TRY(of.expressions.len > 0 ? sample_computed(&pass, &of, samples) : sample_stored(&pass, &of, samples));
    if (pass.n_rows == 0) {
        return ST_OK;
    }
    TRY(analyze_joint(d->cx, &of, samples, target, &found));
    if (rows->others.groups.n > 0) {
        samples_put_joint(&rows->found, of.oid, &found);
    }
    return catalog_set_joint_statistics(d->cx, d->v, &of, &found);
}

/* ---- indexed expressions ---- */

/* Reads how many entries the statistics of a column or key may have: SET STATISTICS, else default_statistics_target. */
static Status read_target(Ddl *d, Oid relation, int16_t attnum, uint32_t *out)
{
    const HeapValue key[] = {cat_oid(relation), cat_int2(attnum)};
    CatRow row;
    TRY(cat_find_one(d->cx, d->v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &row));
    const int32_t own = row.values != NULL ? (int32_t)row.values[pg_attribute_attstattarget].u32 : -1;
    *out = (uint32_t)(own >= 0 ? own : setting_i64(d->s->settings, SETTING_default_statistics_target));
    return ST_OK;
}

/* A user's function may fail in this session although it has worked for the index, as under another search path. */
static Status may_evaluate(Ddl *d, const CatIndex *x, bool *out_may)
{
    CatDependency *on = NULL;
    uint32_t n = 0;
    if (!setting_has_behavior(d->s->settings, BEHAVIOR_analyzed_routines)) {
        TRY(catalog_dependencies(d->cx, d->v, (CatAddress){CLASS_RELATION, x->oid, 0}, &on, &n));
    }
    bool uses_code = false;
    for (uint32_t i = 0; i < n; i++) {
        const CatAddress used = on[i].object;
        uses_code |= used.oid >= OID_FIRST_NORMAL && (used.class_id == CLASS_FUNCTION || used.class_id == CLASS_OPERATOR);
    }
    *out_may = !uses_code;
    return ST_OK;
}

/* Sets *out to 0 for a key that gets no statistics. The expression of an invalid index may be the one that fails. */
static Status read_key_target(Ddl *d, const CatIndex *x, unsigned key, uint32_t *out)
{
    *out = 0;
    bool is_described = x->columns[key].attnum == 0 && x->valid && x->stale_icu == 0 && describes_contents(d);
    if (is_described) {
        TRY(may_evaluate(d, x, &is_described));
    }
    return is_described ? read_target(d, x->oid, (int16_t)(key + 1), out) : ST_OK;
}

static Status raise_to_key_targets(Ddl *d, const CatRelation *rel, uint32_t *io_most)
{
    for (const CatIndex *x = rel->indexes; x < rel->indexes + rel->n_indexes; x++) {
        for (unsigned k = 0; k < x->n_keys; k++) {
            uint32_t target;
            TRY(read_key_target(d, x, k, &target));
            *io_most = MAX(*io_most, target);
        }
    }
    return ST_OK;
}

static Status describe_key(Pass *p, ColumnRows *rows, const CatIndex *x, uint32_t sample)
{
    Ddl *d = p->d;
    Sample *s = &p->samples[sample];
    const unsigned key = p->key_of[sample];
    CatStatistics found;
    s->table_rows = ceil(s->table_rows * p->n_rows / (p->n_rows + p->n_absent));
    TRY(analyze_column(d->cx, s, &found));
    TRY(analyze_describe_contents(d->cx, s, &found));
    if (rows->others.groups.n > 0) {
        samples_put_statistics(&rows->found, x->oid, (int16_t)(key + 1), &found);
    }
    return catalog_set_key_statistics(d->cx, d->v, p->rel, x, key, &found);
}

/* Describes the expressions of an index, over the rows that it holds. */
static Status describe_index(Ddl *d, const CatRelation *rel, ColumnRows *rows, uint32_t number)
{
    const CatIndex *x = &rel->indexes[number];
    Pass pass;
    TRY(pass_init(d, rel, rows, &pass));
    for (unsigned k = 0; k < x->n_keys; k++) {
        uint32_t target;
        TRY(read_key_target(d, x, k, &target));
        if (target > 0) {
            TRY(add_own_sample(&pass, &x->columns[k].type, target));
            pass.key_of[pass.n_samples - 1] = (uint8_t)k;
        }
    }
    CatRelation alone = *rel;
    alone.indexes += number;
    alone.n_indexes = 1;
    if (pass.n_samples > 0) {
        TRY(read_keys(&pass, &alone));
    }
    for (uint32_t i = 0; i < pass.n_samples && pass.n_rows > 0; i++) {
        TRY(describe_key(&pass, rows, x, i));
    }
    return ST_OK;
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
    *out = object_length(o, false);
    object_close(o);
    return ST_OK;
}

/* Reads the target of each column. It is 0 if no statistics are wanted. */
static Status read_targets(Ddl *d, const CatRelation *rel, const AstNames *columns, uint32_t *out, uint32_t *out_most)
{
    const uint32_t usual = (uint32_t)setting_i64(d->s->settings, SETTING_default_statistics_target);
    *out_most = 1;
    out[rel->n_columns] = usual; /* for expressions */
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        out[i] = 0;
        if (c->dropped || !is_listed(c, columns)) {
            continue;
        }
        TRY(read_target(d, rel->oid, c->attnum, &out[i]));
        *out_most = out[i] > *out_most ? out[i] : *out_most;
    }
    return columns->count == 0 ? raise_to_key_targets(d, rel, out_most) : ST_OK;
}

/* As in PostgreSQL, indexes are left out if the statement lists columns. */
static Status describe_columns(Ddl *d, const CatRelation *rel, ColumnRows *rows, const uint32_t *targets,
                               const Joints *joints, bool with_indexes)
{
    Arena values;
    Arena *outer = d->cx->arena;
    Status st = ST_OK;
    arena_init(&values, d->cx->budget, ARENA_BYTES);
    d->cx->arena = &values;
    for (uint32_t next = 0; st == ST_OK && next < rel->n_columns;) {
        arena_reset(&values);
        st = describe_next(d, rel, rows, targets, &next);
    }
    for (uint32_t i = 0; st == ST_OK && with_indexes && i < rel->n_indexes; i++) {
        arena_reset(&values);
        st = rel->indexes[i].expressions != NULL ? describe_index(d, rel, rows, i) : ST_OK;
    }
    for (uint32_t i = 0; st == ST_OK && i < joints->n; i++) {
        const uint32_t target = joint_target(rel, &joints->objects[i], targets);
        arena_reset(&values);
        st = target > 0 ? describe_joint(d, rel, rows, joints->objects[i], target) : ST_OK;
    }
    d->cx->arena = outer;
    arena_done(&values);
    return st;
}

/* The pages grow as the rows do, because the planner multiplies their ratio by the pages of the own group. */
static Status set_sizes(Ddl *d, const CatRelation *rel, double own_rows, double rows)
{
    StoreObject *o = txn_table_object(rel->table);
    const double scale = rows == own_rows ? 1 : own_rows > 0 ? rows / own_rows : 0;
    const uint32_t plain_pages = (uint32_t)fmin(round(object_plain_pages(o) * scale), INT32_MAX);
    const uint32_t pages = (uint32_t)fmin(round(object_length(o, true) * scale), INT32_MAX);
    TRY(catalog_set_page_counts(d->cx, d->v, rel->oid, pages, plain_pages, (float)rows));
    for (uint32_t i = 0; i < rel->n_indexes; i++) {
        uint32_t n_pages = 0;
        TRY(index_pages(d, &rel->indexes[i], &n_pages));
        TRY(catalog_set_statistics(d->cx, d->v, rel->indexes[i].oid, n_pages, (float)rows));
    }
    return ST_OK;
}

/*
 * The automatic ANALYZE of each group gathers for itself, and writes in no other. A participant only sets the sizes, and
 * gets the statistics from its coordinator.
 */
static Status describe_table(Ddl *d, const CatRelation *rel, const AstNames *columns, Arena *scratch, ColumnRows *io)
{
    const bool is_spread = samples_are_gathered(d->s, rel), gathers = is_spread && !session_is_participant(d->s);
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
    if (cat_is_foreign(rel)) {
        TRY(foreign_sample_read(d, rel, io->max, &io->foreign));
        io->table_rows = io->foreign.table_rows;
        io->own = (RowSample){.n = (uint32_t)io->foreign.rows.n, .table_rows = io->table_rows, .scratch = scratch};
        TRY(describe_columns(d, rel, io, targets, &joints, false));
        return catalog_set_statistics(d->cx, d->v, rel->oid, (uint32_t)fmin(ceil(io->table_rows / FOREIGN_ROWS_OF_PAGE), INT32_MAX), (float)io->table_rows);
    }
    TRY(choose_rows(d, rel, io->max, scratch, &io->own));
    const double own_rows = io->table_rows = io->own.table_rows;
    TRY(gathers ? add_other_groups(d, rel, io) : ST_OK);
    if (gathers || !is_spread) {
        TRY(describe_columns(d, rel, io, targets, &joints, columns->count == 0));
    }
    TRY(gathers && !session_is_automatic(d->s) ? samples_share(d->s, rel, &io->found) : ST_OK);
    if (!gathers) {
        io->table_rows = round(own_rows * split_table_scale(rel, session_group(d->s)));
    }
    return set_sizes(d, rel, own_rows, io->table_rows);
}

Status analyze_table(Ddl *d, const CatRelation *rel, const AstNames *columns)
{
    Arena scratch;
    arena_init(&scratch, d->cx->budget, ARENA_BYTES);
    ColumnRows rows = {.max = 0};
    strbuf_init(&rows.found, d->cx->budget);
    Status st = describe_table(d, rel, columns, &scratch, &rows);
    strbuf_done(&rows.found);
    foreign_sample_done(&rows.foreign);
    arena_done(&scratch);
    if (st == ST_OK && !cat_is_foreign(rel)) {
        table_counts_analyzed(d->s, rel->oid, rows.table_rows, columns->count == 0);
    }
    return st;
}

/* ---- indexes ---- */

Status maintain_indexes(Ddl *d, const CatRelation *rel, bool thorough)
{
    const IndexVacuum how = {thorough, poll_table, &(Polling){d, rel}};
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        if (rel->indexes[i].ops->vacuum != NULL) {
            TRY(rel->indexes[i].ops->vacuum(d->cx, d->v->txn, rel, i, &how));
        }
    }
    return ST_OK;
}
