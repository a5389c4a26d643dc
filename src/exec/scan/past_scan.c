/*
 * exec/scan/past_scan.c: a table as it was: the rows of the child, corrected by later changes (see plan/scan/past_scan.h).
 *
 * The differences are fetched once and kept. Each run sums the signs of those that pass the filter, by row, in a hash
 * table. The child's rows then stream past it: a row with a negative sum is dropped and raises that sum. In the end the
 * rows with a positive sum are added. Differences that find no room go to files by hash, followed by the child's rows
 * that are not in the table, and these parts are worked off in the same way.
 *
 * Rows are equal if their bytes are: 1.0 is not 1.00, and json needs no operator. So inside, each column has the
 * plainest type of its width.
 */
#include "plan/scan/past_scan.h"

#include "base/try.h"
#include "exec/scan/past.h"
#include "exec/sort/sorter.h"

/* A stored row has two columns in front of the node's: a hash, and its sign (0 for a row of the child). */
enum { HASH, SIGN, FRONT };
enum { DIFFERENCES, PRESENT }; /* the sides of the Spread */
enum { BATCH_STRING_BYTES = 256 * 1024, KEYED_PAGE_BYTES = 4096 };

typedef struct PastScan {
    const PhysicalPast *plan;
    uint32_t n_columns;
    ValueType *types; /* of a stored row */
    Budget budget;    /* of `sums` */
    OpExprs filter, key;
    RowStore *differences; /* NULL until fetched; with a key, in the order of its hashes */
    Sorter sorter;         /* puts them in that order */
    Groups sums;           /* an int64_t behind each row */
    Spread spread;
    Chunk *batch;       /* stored rows on their way in, or out of `sums` */
    Chunk *typed;       /* looks at rows in the node's types */
    Vector *plain;      /* [FRONT + n_columns] looks at a chunk of the child as stored rows */
    const Vector **row; /* [FRONT + n_columns] the stored rows at hand */
    /* As long as a vector: */
    uint64_t *hashes;
    int64_t *zeros;
    uint32_t *groups;
    uint16_t *passed, *aside;
    /* Of one run: */
    bool summed;
    bool has_aside;   /* differences have gone to files in this pass */
    SpreadPart *part; /* whose present rows are being read; NULL = none */
    RowReader reader;
    uint32_t next_sum;
} PastScan;

static ValueType plainest_type(const ValueType *t)
{
    static const Oid types[PHYS_COUNT] = {
        [P_BOOL] = OID_CHAR, [P_I16] = OID_INT2, [P_I32] = OID_INT4,  [P_I64] = OID_INT8,
        [P_F32] = OID_INT4,  [P_F64] = OID_INT8, [P_I128] = OID_UUID, [P_STR] = OID_BYTEA};
    ASSERT(t->phys < PHYS_COUNT);
    return value_type_of(types[t->phys]);
}

/* vec_ref between physical types of one width. */
static void look_at(Vector *v, const Vector *from)
{
    v->kind = from->kind;
    v->data = from->data;
    v->nulls = from->nulls;
    v->capacity = from->capacity;
}

static Status allocate(Op *op, PastScan *s)
{
    Arena *a = op_arena(op);
    const uint32_t n = op->exec->env->vector_size, width = FRONT + s->n_columns;
    s->types = ARENA_ARRAY(a, ValueType, width);
    s->plain = ARENA_ARRAY(a, Vector, width);
    s->row = ARENA_ARRAY(a, const Vector *, width);
    s->hashes = SCRATCH(a, uint64_t, n);
    s->zeros = ARENA_ARRAY(a, int64_t, n);
    s->groups = SCRATCH(a, uint32_t, n);
    s->passed = SCRATCH(a, uint16_t, n);
    s->aside = SCRATCH(a, uint16_t, n);
    if (s->types == NULL || s->plain == NULL || s->row == NULL || s->hashes == NULL || s->zeros == NULL ||
        s->groups == NULL || s->passed == NULL || s->aside == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *s->hashes);
    }
    for (uint32_t i = 0; i < width; i++) {
        s->types[i] = i < FRONT ? value_type_of(OID_INT8) : plainest_type(&op->node->types[i - FRONT]);
        s->plain[i].phys = s->types[i].phys;
    }
    s->plain[HASH] = vec_of_i64(s->hashes, n);
    s->plain[SIGN] = vec_of_i64(s->zeros, n);
    return ST_OK;
}

static Status open_sorter(Op *op, PastScan *s)
{
    SorterKey *by_hash = ARENA_NEW(op_arena(op), SorterKey);
    if (by_hash == NULL) {
        return ctx_nomem(op->exec->cx, sizeof *by_hash);
    }
    *by_hash = (SorterKey){.type = s->types[HASH], .never_null = true};
    return sorter_open(&s->sorter, op, s->types, FRONT + s->n_columns, by_hash, 1, op->exec->env->work_mem_bytes);
}

static Status past_open(Op *op)
{
    PastScan *s = op->state;
    s->plan = op->node->u.past;
    s->n_columns = op->node->n_columns;
    const uint32_t width = FRONT + s->n_columns;
    budget_init(&s->budget, "past scan", &op->exec->budget, 0, BUDGET_QUANTUM);
    TRY(allocate(op, s));
    TRY(op_exprs_open(op, &s->plan->filter, op->capacity, &s->filter));
    TRY(op_exprs_open(op, &s->plan->key, 1, &s->key));
    TRY(op_new_chunk(op, s->types, width, &s->batch));
    TRY(op_new_view(op, op->node->types, s->n_columns, &s->typed));
    TRY(groups_open(&s->sums, op, &s->budget, s->types + FRONT, s->n_columns, sizeof(int64_t)));
    TRY(spread_open(&s->spread, op, s->types, width, s->types, width));
    op->out = s->typed;
    return s->plan->key.n > 0 ? open_sorter(op, s) : ST_OK;
}

/* Makes the chunk of stored rows the one at hand. */
static void take_stored(PastScan *s, const Chunk *stored)
{
    for (uint32_t i = 0; i < FRONT + s->n_columns; i++) {
        s->row[i] = &stored->columns[i];
    }
    s->typed->count = stored->count;
}

static void take_child(PastScan *s, const Chunk *in)
{
    for (uint32_t i = 0; i < FRONT + s->n_columns; i++) {
        if (i >= FRONT) {
            look_at(&s->plain[i], &in->columns[s->plan->columns[i - FRONT]]);
        }
        s->row[i] = &s->plain[i];
    }
    s->typed->count = in->count;
}

/* Shows a selection of the rows at hand in the node's types. */
static void show_typed(PastScan *s, uint16_t *sel, uint32_t n)
{
    for (uint32_t i = 0; i < s->n_columns; i++) {
        look_at(&s->typed->columns[i], s->row[FRONT + i]);
    }
    s->typed->sel = sel;
    s->typed->sel_count = n;
}

/* ---- fetching the differences ---- */

static Status store_batch(Op *op, PastScan *s)
{
    const uint32_t n = s->batch->count, key = s->plan->key_column;
    if (n == 0) {
        return ST_OK;
    }
    take_stored(s, s->batch);
    if (s->plan->key.n > 0) {
        show_typed(s, NULL, 0);
        type_hash(&op->node->types[key], &s->typed->columns[key], NULL, n, false, s->batch->columns[HASH].data);
        TRY(sorter_add(&s->sorter, s->row, s->row + HASH, NULL, n));
    } else {
        TRY(rows_add(s->differences, s->batch));
    }
    chunk_reset(s->batch);
    return ST_OK;
}

static Status take_difference(void *arg, const PastRow *row)
{
    Op *op = arg;
    PastScan *s = op->state;
    const uint32_t at = s->batch->count++;
    size_t string_bytes = 0;
    ((int64_t *)s->batch->columns[SIGN].data)[at] = row->sign;
    for (uint32_t i = 0; i < s->n_columns; i++) {
        const int16_t attribute = s->plan->attributes[i];
        const HeapValue value = attribute > 0 ? row->values[attribute - 1] : cat_oid(row->table);
        const uint16_t only = (uint16_t)at;
        Vector *v = &s->batch->columns[FRONT + i];
        heap_value_show(v, at, &value);
        if (v->phys == P_STR && !vec_own_strings(v, &only, 1)) {
            return ctx_nomem(op->exec->cx, value.view.len);
        }
        string_bytes += v->heap.total_bytes;
    }
    return s->batch->count == op->capacity || string_bytes > BATCH_STRING_BYTES ? store_batch(op, s) : ST_OK;
}

static Status store_sorted(PastScan *s)
{
    Chunk *sorted = NULL;
    TRY(sorter_finish(&s->sorter));
    for (;;) {
        TRY(sorter_read(&s->sorter, &sorted));
        if (sorted == NULL) {
            sorter_clear(&s->sorter);
            return ST_OK;
        }
        TRY(rows_add(s->differences, sorted));
    }
}

static Status fetch_differences(Op *op, PastScan *s)
{
    const ExecEnv *env = op->exec->env;
    const bool keyed = s->plan->key.n > 0;
    ASSERT(env->past != NULL);
    TRY(rows_new_in(op, &op->exec->budget, s->types, FRONT + s->n_columns, env->spill_always ? 0 : env->work_mem_bytes,
                    keyed ? KEYED_PAGE_BYTES : 0, NULL, &s->differences));
    TRY(env->past->differences(env, s->plan->table, &(PastSink){take_difference, op}));
    TRY(store_batch(op, s));
    TRY(keyed ? store_sorted(s) : ST_OK);
    return rows_finish(s->differences);
}

/* ---- summing them ---- */

static int64_t *sum_of(const PastScan *s, uint32_t group)
{
    return (int64_t *)(void *)(tuple_at(&s->sums.tuples, group) + s->sums.tuples.tail_at);
}

/* Finds the groups of the rows at hand. Afterwards their hash is that of the whole row. */
static Status find_groups(PastScan *s, const uint16_t *sel, uint32_t n)
{
    hash_keys(&s->sums.tuples, s->n_columns, s->row + FRONT, sel, n, s->hashes);
    s->row[HASH] = &s->plain[HASH];
    return groups_find(&s->sums, s->row + FRONT, s->hashes, sel, n, s->groups);
}

static Status add_signs(Op *op, PastScan *s, const uint16_t *sel, uint32_t n)
{
    const uint32_t had = s->sums.tuples.count;
    const int64_t *signs = s->row[SIGN]->data;
    uint32_t n_aside = 0;
    groups_limit(&s->sums, op->exec->env->work_mem_bytes);
    TRY(find_groups(s, sel, n));
    for (uint32_t group = had; group < s->sums.tuples.count; group++) {
        *sum_of(s, group) = 0;
    }
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        if (s->groups[row] == GROUP_NONE) {
            s->aside[n_aside++] = (uint16_t)row;
        } else {
            *sum_of(s, s->groups[row]) += signs[row];
        }
    }
    s->has_aside |= n_aside > 0;
    return n_aside > 0 ? spread_add(&s->spread, DIFFERENCES, s->row, s->hashes, s->aside, n_aside) : ST_OK;
}

static Status sum_page(Op *op, PastScan *s, const Chunk *page, bool filters)
{
    uint32_t n = page->count;
    take_stored(s, page);
    if (!filters || s->filter.state == NULL) {
        return add_signs(op, s, NULL, n);
    }
    show_typed(s, NULL, 0);
    TRY(expr_filter(s->filter.state, s->typed, NULL, n, s->passed, &n));
    return n > 0 ? add_signs(op, s, s->passed, n) : ST_OK;
}

/* Reads the pages that may have rows with this hash of the key; all of them if that is NULL. */
static Status sum_rows(Op *op, PastScan *s, RowStore *rows, bool filters, const int64_t *key_hash)
{
    RowReader reader;
    TRY(rows_read_begin(rows, &reader));
    if (key_hash != NULL) {
        rows_read_from(&reader, *key_hash);
    }
    Status st = ST_OK;
    for (Chunk *page = NULL; st == ST_OK && (st = rows_read(&reader, &page)) == ST_OK && page != NULL;) {
        if (key_hash != NULL && *(const int64_t *)page->columns[HASH].data > *key_hash) {
            break;
        }
        st = ctx_poll(op->exec->cx);
        if (st == ST_OK) {
            st = sum_page(op, s, page, filters);
        }
    }
    rows_read_end(&reader);
    return st;
}

static Status sum_differences(Op *op, PastScan *s)
{
    uint64_t hash = 0;
    TRY(s->differences == NULL ? fetch_differences(op, s) : ST_OK);
    if (s->plan->key.n == 0 || rows_count(s->differences) == 0) {
        return sum_rows(op, s, s->differences, true, NULL);
    }
    ValueType type = s->plan->key.exprs[0]->type;
    type_copy_collation(&type, &op->node->types[s->plan->key_column]);
    TRY(op_exprs_eval(&s->key, NULL, NULL, 1));
    type_hash(&type, s->key.values[0], NULL, 1, false, &hash);
    return sum_rows(op, s, s->differences, true, &(int64_t){(int64_t)hash});
}

/* ---- giving rows ---- */

/*
 * Outputs those of the selected present rows that also existed at the past moment. Rows whose differences may have
 * spilled are set aside for a later pass.
 */
static Status pass_present(PastScan *s, uint16_t *sel, uint32_t n)
{
    uint32_t n_passed = 0, n_aside = 0;
    if (s->sums.tuples.count == 0) {
        show_typed(s, sel, n);
        return ST_OK;
    }
    s->sums.max = s->sums.tuples.count;
    TRY(find_groups(s, sel, n));
    for (uint32_t i = 0; i < n; i++) {
        const uint16_t row = (uint16_t)sel_row(sel, i);
        const uint32_t group = s->groups[row];
        if (group == GROUP_NONE && s->has_aside) {
            s->aside[n_aside++] = row;
        } else if (group != GROUP_NONE && *sum_of(s, group) < 0) {
            ++*sum_of(s, group);
        } else {
            s->passed[n_passed++] = row;
        }
    }
    show_typed(s, s->passed, n_passed);
    return n_aside > 0 ? spread_add(&s->spread, PRESENT, s->row, s->hashes, s->aside, n_aside) : ST_OK;
}

/* Gives the next of the rows that were there at the moment and are not now; none when all have been given. */
static Status give_vanished(Op *op, PastScan *s)
{
    uint32_t n = 0;
    while (s->next_sum < s->sums.tuples.count && n < op->capacity) {
        int64_t *sum = sum_of(s, s->next_sum);
        if (*sum < 0) {
            return err_set(op->exec->cx->err, ST_CORRUPTED, "\"%s\" lacks a row that its history has recorded",
                           s->plan->table->relation->name);
        }
        if (*sum == 0) {
            s->next_sum++;
        } else {
            --*sum;
            s->groups[n++] = s->next_sum;
        }
    }
    chunk_reset(s->batch);
    for (uint32_t i = 0; i < s->n_columns && n > 0; i++) {
        tuples_get(&s->sums.tuples, i, s->groups, n, NULL, &s->batch->columns[FRONT + i]);
    }
    s->batch->count = n;
    take_stored(s, s->batch);
    show_typed(s, NULL, 0);
    return ST_OK;
}

static void end_part(PastScan *s)
{
    rows_read_end(&s->reader);
    s->reader = (RowReader){0};
    spread_part_free(&s->spread, s->part);
    s->part = NULL;
}

static void forget_sums(PastScan *s)
{
    groups_clear(&s->sums);
    s->next_sum = 0;
    s->has_aside = false;
}

/* s->part stays NULL if there is none. */
static Status begin_part(Op *op, PastScan *s)
{
    TRY(spread_close(&s->spread));
    forget_sums(s);
    s->part = spread_take(&s->spread);
    if (s->part == NULL) {
        return ST_OK;
    }
    RowStore *const *rows = s->part->rows;
    TRY(rows[DIFFERENCES] != NULL ? sum_rows(op, s, rows[DIFFERENCES], false, NULL) : ST_OK);
    return rows[PRESENT] != NULL ? rows_read_begin(rows[PRESENT], &s->reader) : ST_OK;
}

/* Continues after the child's last row, with the rows set aside and those deleted since. The output may be empty. */
static Status give_rest(Op *op, PastScan *s, ExecAnswer *out_answer)
{
    Chunk *page = NULL;
    *out_answer = EXEC_OUTPUT;
    TRY(s->reader.rows != NULL ? rows_read(&s->reader, &page) : ST_OK);
    if (page != NULL) {
        take_stored(s, page);
        return pass_present(s, NULL, page->count);
    }
    end_part(s);
    TRY(give_vanished(op, s));
    if (s->batch->count == 0) {
        TRY(begin_part(op, s));
        s->typed->count = 0;
        s->typed->sel = NULL;
        *out_answer = s->part != NULL ? EXEC_OUTPUT : EXEC_DONE;
    }
    return ST_OK;
}

static Status past_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    PastScan *s = op->state;
    if (!s->summed) {
        s->summed = true;
        TRY(sum_differences(op, s));
    }
    if (in != NULL) {
        *out_answer = EXEC_OUTPUT;
        take_child(s, in);
        return pass_present(s, in->sel, chunk_rows(in));
    }
    if (!op->ended[0]) {
        op->child[0]->wanted = op->wanted;
        *out_answer = EXEC_INPUT;
        return ST_OK;
    }
    return give_rest(op, s, out_answer);
}

static Status past_restart(Op *op)
{
    PastScan *s = op->state;
    end_part(s);
    forget_sums(s);
    spread_clear(&s->spread);
    op_exprs_restart(&s->filter);
    op_exprs_restart(&s->key);
    s->summed = false;
    return ST_OK;
}

static void past_end(Op *op)
{
    PastScan *s = op->state;
    if (s->budget.name == NULL) { /* not opened */
        return;
    }
    end_part(s);
    groups_clear(&s->sums);
    spread_clear(&s->spread);
    sorter_end(&s->sorter);
    rows_free(s->differences);
    op_exprs_end(&s->filter);
    op_exprs_end(&s->key);
    if (s->batch != NULL) {
        chunk_done(s->batch);
    }
    budget_done(&s->budget);
}

const OpClass op_past_scan = {
    .state_bytes = sizeof(PastScan),
    .open = past_open,
    .step = past_step,
    .restart = past_restart,
    .end = past_end,
};
