/*
 * exec/join/hash_join.c: joins on equality: where the rows come from (see join.h).
 *
 * The right side is read first and kept in a table; then each batch of the left side is joined with it. If the right side exceeds
 * work_mem, both sides are written to files by hash, and parts are joined one by one (Grace join). A part whose right side is still
 * too large is spread again, unless that does not help, since its keys have one hash: then the table takes a slice of the right
 * side at a time, and the left side is read once for each slice, `marks` telling which of its rows have been matched.
 *
 *   phase       what it does                                      then
 *   BUILD       right child to the table, or to files             PROBE, or SWAPPED if the left side ends first
 *   SWAPPED     a stand-in does the rest (swap.c)                 end
 *   PROBE       left child: joined, or to files                   REST, or the next part
 *   PART        left side of a part against a slice               REST
 *   REST        right rows of the table without a partner         next slice, next part, or end
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/join/join.h"
#include "exec/long_values/computed.h"
#include "exec/parallel/pipeline.h"
#include "exec/parallel/shared_build.h"
#include "exec/parallel/shared_tasks.h"

enum { BUILD, PROBE, PART, REST, SWAPPED, END };
enum { HOSTILE_ROWS = 10, DEPTH_MAX = 8, ROW_OVERHEAD = 2 * sizeof(TupleHead) };
enum { SPILLED_GROWTH = 8, FILTER_MEMORY_PARTS = 4 };
enum { SHARED_INDEX_TUPLES_MIN = 1 << 15 };

/* ---- opening ---- */

typedef struct Needs {
    JoinState *s;
    const Physical *node;
} Needs;

static void need_column(void *arg, const Expr *column)
{
    Needs *n = arg;
    JoinState *s = n->s;
    for (uint32_t i = 0; i < s->n_left + s->n_right; i++) {
        const Physical *side = i < s->n_left ? n->node->left : n->node->right;
        s->needed[i] |= side->ids[i < s->n_left ? i : i - s->n_left] == column->u.column;
    }
}

static STATUS find_needs(JoinState *s)
{
    Op *op = s->op;
    Needs n = {s, op->node};
    s->needed = ARENA_ARRAY(&op->exec->arena, bool, s->n_left + s->n_right);
    if (s->needed == NULL) {
        return ctx_nomem(op->exec->cx, s->n_left + s->n_right);
    }
    for (uint32_t i = 0; i < op->node->n_columns; i++) {
        s->needed[s->node->output[i]] = true;
    }
    Status st = ST_OK;
    for (uint32_t i = 0; i < s->node->condition.n && st == ST_OK; i++) {
        st = expr_columns(s->node->condition.exprs[i], need_column, &n, op->exec->cx->err);
    }
    return st;
}

/* Rows of files: the hash, then (right) the table's columns, (left) needed columns and keys. */
static STATUS plan_rows(JoinState *s)
{
    Op *op = s->op;
    const Physical *p = op->node;
    Arena *a = &op->exec->arena;
    ValueType *right = ARENA_ARRAY(a, ValueType, 1 + s->n_keys + s->n_right);
    ValueType *left = ARENA_ARRAY(a, ValueType, 1 + s->n_keys + s->n_left);
    s->right_at = ARENA_ARRAY(a, uint32_t, s->n_right);
    s->left_at = ARENA_ARRAY(a, uint32_t, s->n_left);
    s->right_row = ARENA_ARRAY(a, const Vector *, 1 + s->n_keys + s->n_right);
    s->left_row = ARENA_ARRAY(a, const Vector *, 1 + s->n_keys + s->n_left);
    s->hashes = SCRATCH(a, uint64_t, op->exec->env->vector_size);
    s->part_keys = ARENA_ARRAY(a, const Vector *, s->n_keys);
    s->part_sel = SCRATCH(a, uint16_t, op->exec->env->vector_size);
    s->ranges = ARENA_ARRAY(a, KeyRange, s->n_keys);
    if (s->ranges == NULL || right == NULL || left == NULL || s->right_at == NULL || s->left_at == NULL || s->right_row == NULL ||
        s->left_row == NULL || s->hashes == NULL || s->part_keys == NULL || s->part_sel == NULL) {
        return ctx_nomem(op->exec->cx, (1 + s->n_keys + s->n_right) * sizeof *right);
    }
    key_ranges_clear(s->ranges, s->n_keys);
    s->hash_column = vec_of_i64(s->hashes, op->exec->env->vector_size);
    right[0] = left[0] = value_type_of(OID_INT8);
    uint32_t n = 1;
    for (uint32_t i = 0; i < s->n_keys; i++) {
        right[n++] = s->node->right_keys.exprs[i]->type;
    }
    for (uint32_t i = 0; i < s->n_right; i++) {
        if (s->needed[s->n_left + i]) {
            s->right_at[i] = n - 1;
            right[n++] = p->right->types[i];
        }
    }
    uint32_t m = 1;
    for (uint32_t i = 0; i < s->n_left; i++) {
        if (s->needed[i]) {
            s->left_at[i] = m;
            left[m++] = p->left->types[i];
        }
    }
    for (uint32_t i = 0; i < s->n_keys; i++) {
        left[m++] = s->node->left_keys.exprs[i]->type;
    }
    s->n_left_row = m;
    Status st = tuples_open(&s->table, op, &s->budget, right + 1, n - 1, true, 0);
    return st != ST_OK ? st : spread_open(&s->spread, op, left, m, right, n);
}

static void borrow_table(JoinState *s, const JoinState *lender)
{
    COUNT_PATH(parallel_join_probe);
    ASSERT(lender->phase == PROBE && !lender->spilled);
    s->borrows = s->last_slice = true;
    s->phase = PROBE;
    s->table = lender->table;
    s->table.op = s->op;
    s->slots = lender->slots;
    s->n_slots = lender->n_slots;
    s->bits = lender->bits;
    s->direct = lender->direct;
    s->has_right_row = lender->has_right_row;
}

/* Left rows whose key is not in the table need not be read, unless they are given without a partner. */
static STATUS link_filters(JoinState *s)
{
    s->filters = ARENA_ARRAY(&s->op->exec->arena, RuntimeFilter, s->n_keys);
    if (s->filters == NULL) {
        return ctx_nomem(s->op->exec->cx, s->n_keys * sizeof *s->filters);
    }
    for (uint32_t i = 0; i < s->n_keys && !join_keeps_left(s) && !s->left_keys.is_volatile; i++) {
        const Expr *key = s->node->left_keys.exprs[i];
        const bool suits = runtime_keys_suit(&key->type) || s->op->exec->plan->reads_foreign;
        if (suits && (s->node->null_equal == NULL || !s->node->null_equal[i])) {
            TRY(runtime_filter_link(s->op, key, &s->filters[i]));
        }
    }
    return ST_OK;
}

static Status join_open(Op *op)
{
    JoinState *s = op->state;
    const Physical *p = op->node;
    uint32_t n = op->exec->env->vector_size;
    s->op = op;
    s->node = &p->u.join;
    s->kind = p->u.join.unmatched_only ? LOGICAL_ANTI : p->u.join.kind; /* which gives NULLs for the right side too */
    s->n_left = p->left->n_columns;
    s->n_right = p->right->n_columns;
    s->n_keys = p->u.join.left_keys.n;
    budget_init(&s->budget, "hash join", &op->exec->budget, 0, BUDGET_QUANTUM);
    Status st = ST_OK;
    for (uint32_t i = 0; i < s->n_keys && st == ST_OK; i++) {
        st = key_type_check(op, &s->node->right_keys.exprs[i]->type);
    }
    st = st != ST_OK ? st : op_exprs_open(op, &s->node->left_keys, op->child[0]->capacity, &s->left_keys);
    const Op *lender = exec_lender(op->exec, p);
    if (st == ST_OK && lender == NULL) {
        st = op_exprs_open(op, &s->node->right_keys, s->is_stand_in ? n : op->child[1]->capacity, &s->right_keys);
    }
    st = st != ST_OK ? st : op_exprs_open(op, &s->node->condition, n, &s->condition);
    st = st != ST_OK ? st : find_needs(s);
    st = st != ST_OK ? st : plan_rows(s);
    st = st != ST_OK ? st : join_probe_open(s);
    st = st != ST_OK || lender != NULL ? st : link_filters(s);
    if (st == ST_OK && lender != NULL) {
        borrow_table(s, lender->state);
    }
    return st != ST_OK ? st : op_new_view(op, p->types, p->n_columns, &op->out);
}

/* ---- the right side ---- */

static bool is_full(const JoinState *s)
{
    size_t slots = s->table.count * 2 * sizeof *s->slots;
    return s->op->exec->env->spill_always
               ? s->table.count >= HOSTILE_ROWS
               : collect_is_full(s->op, budget_used(&s->budget) + slots, s->op->exec->env->work_mem_bytes);
}

Status join_add_tuples(const JoinState *s, const JoinIntake *rows, Tuples *to, KeyRange *ranges)
{
    const uint32_t first = to->count;
    TRY(tuples_add(to, rows->row + 1, rows->sel, rows->n));
    for (uint32_t i = 0; i < rows->n; i++) {
        tuple_head(to, first + i)->hash = rows->hashes[sel_row(rows->sel, i)];
    }
    for (uint32_t i = 0; i < s->n_keys; i++) {
        if (runtime_keys_suit(&to->columns[i].type)) {
            key_range_add(&ranges[i], to, i, first);
        }
    }
    return ST_OK;
}

/* The filters outlive the table, in a part of the memory that it had. */
static void begin_filters(JoinState *s)
{
    const double planned = s->op->node->right->cost.rows, grown = (double)s->table.count * SPILLED_GROWTH;
    const size_t bytes = (size_t)s->table.count * s->table.stride / FILTER_MEMORY_PARTS;
    for (uint32_t i = 0; i < s->n_keys; i++) {
        runtime_keys_begin(&s->filters[i], &s->budget, planned > grown ? planned : grown, bytes / s->n_keys);
    }
}

static void clear_filters(JoinState *s)
{
    for (uint32_t i = 0; s->filters != NULL && i < s->n_keys; i++) {
        runtime_keys_clear(&s->filters[i], &s->budget);
    }
}

/* Rows in s->right_row go to files. */
static STATUS spill_right(JoinState *s, const uint16_t *sel, uint32_t n)
{
    COUNT_PATH(join_spills);
    for (uint32_t i = 0; i < s->n_keys; i++) {
        runtime_keys_add(&s->filters[i], s->right_row[1 + i], sel, n);
    }
    return spread_add(&s->spread, 1, s->right_row, s->hashes, sel, n);
}

Status join_read_table(JoinState *s, uint32_t first)
{
    const uint32_t n_columns = s->table.n_columns, left = s->table.count - first;
    TRY(s->moved != NULL ? ST_OK : op_new_chunk(s->op, s->spread.types[1] + 1, n_columns, &s->moved));
    const uint32_t n = s->moved->count = left < s->moved->capacity ? left : s->moved->capacity;
    for (uint32_t i = 0; i < n; i++) {
        s->pair_tuples[i] = first + i;
        s->hashes[i] = tuple_head(&s->table, first + i)->hash;
    }
    s->right_row[0] = &s->hash_column;
    for (uint32_t i = 0; i < n_columns; i++) {
        vec_reset(&s->moved->columns[i]);
        tuples_get(&s->table, i, s->pair_tuples, n, NULL, &s->moved->columns[i]);
        s->right_row[1 + i] = &s->moved->columns[i];
    }
    return ST_OK;
}

/* What the table holds goes to files. */
static STATUS move_table(JoinState *s)
{
    begin_filters(s);
    for (uint32_t at = 0; at < s->table.count; at += s->moved->count) {
        TRY(join_read_table(s, at));
        TRY(spill_right(s, NULL, s->moved->count));
    }
    join_table_clear(s);
    s->spilled = true;
    return ST_OK;
}

static void take_rows(const JoinState *s, const Chunk *in, const Vector *const *keys, JoinIntake *io)
{
    io->sel = in->sel;
    io->n = chunk_rows(in);
    if (!join_keeps_right(s)) {
        io->n = join_without_nulls(s, keys, io->sel, io->n, io->sel_room);
        io->sel = io->sel_room;
    }
    hash_keys(&s->table, s->n_keys, keys, io->sel, io->n, io->hashes);
    for (uint32_t i = 0; i < s->n_keys; i++) {
        io->row[1 + i] = keys[i];
    }
    for (uint32_t i = 0; i < s->n_right; i++) {
        if (s->needed[s->n_left + i]) {
            io->row[1 + s->right_at[i]] = &in->columns[i];
        }
    }
}

Status join_intake(const JoinState *s, Op *sender, const Chunk *in, JoinIntake *io)
{
    TRY(op_exprs_take(io->keys, sender, &in));
    take_rows(s, in, io->keys->values, io);
    return ST_OK;
}

Status join_add_right(JoinState *s, const Chunk *in, const Vector *const *keys)
{
    JoinIntake rows = {.row = s->right_row, .hashes = s->hashes, .sel_room = s->sel};
    TRY(!s->spilled && is_full(s) ? move_table(s) : ST_OK);
    take_rows(s, in, keys, &rows);
    s->has_right_row |= chunk_rows(in) > 0;
    s->has_right_null |= rows.n < chunk_rows(in);
    s->right_row[0] = &s->hash_column;
    return s->spilled ? spill_right(s, rows.sel, rows.n) : join_add_tuples(s, &rows, &s->table, s->ranges);
}

/* ---- the left side ---- */

void join_set_left_row(JoinState *s, const Chunk *in, const Vector *const *keys)
{
    s->left_row[0] = &s->hash_column;
    for (uint32_t i = 0; i < s->n_left; i++) {
        if (s->needed[i]) {
            s->left_row[s->left_at[i]] = &in->columns[i];
        }
    }
    for (uint32_t i = 0; i < s->n_keys; i++) {
        s->left_row[s->n_left_row - s->n_keys + i] = keys[i];
    }
}

Status join_add_left(JoinState *s, const Chunk *in, const Vector *const *keys)
{
    JoinBatch *b = &s->batch;
    const uint16_t *sel = in->sel;
    uint32_t n = chunk_rows(in);
    if (s->node->null_aware && s->has_right_row) {
        n = join_without_nulls(s, keys, sel, n, s->part_sel);
        sel = s->part_sel;
    }
    if (s->direct.first == NULL) {
        hash_keys(&s->table, s->n_keys, keys, sel, n, s->hashes);
    }
    if (s->spilled) {
        join_set_left_row(s, in, keys);
        return spread_add(&s->spread, 0, s->left_row, s->hashes, sel, n);
    }
    for (uint32_t i = 0; i < s->n_left; i++) {
        b->columns[i] = &in->columns[i];
    }
    b->keys = keys;
    b->hashes = s->hashes;
    b->sel = sel;
    b->n = n;
    b->count = in->count;
    memset(b->matched, 0, vec_null_words(in->count) * sizeof *b->matched);
    return join_batch_begin(s);
}

/* ---- parts ---- */

static void end_part(JoinState *s)
{
    rows_read_end(&s->left_reader);
    rows_read_end(&s->right_reader);
    spread_part_free(&s->spread, s->part);
    s->part = NULL;
    s->waiting = NULL;
    mem_free(&s->budget, s->marks, s->mark_bytes);
    s->marks = NULL;
    s->mark_bytes = 0;
}

static bool can_give_rows(const JoinState *s, const SpreadPart *p)
{
    return (p->rows[0] != NULL || join_keeps_right(s)) && (p->rows[1] != NULL || join_keeps_left(s));
}

static bool is_too_large(const JoinState *s, const SpreadPart *p)
{
    if (p->rows[1] == NULL || p->depth >= DEPTH_MAX) {
        return false;
    }
    uint64_t n = rows_count(p->rows[1]);
    return s->op->exec->env->spill_always
               ? n > HOSTILE_ROWS && p->depth < 2
               : rows_bytes(p->rows[1]) + n * ROW_OVERHEAD >
                     collect_allowance(s->op, budget_used(&s->budget), s->op->exec->env->work_mem_bytes);
}

static STATUS spread_side(JoinState *s, const SpreadPart *p, int side)
{
    const Vector **row = side == 0 ? s->left_row : s->right_row;
    RowReader reader;
    Status st = p->rows[side] != NULL ? rows_read_begin(p->rows[side], &reader) : ST_OK;
    if (st != ST_OK || p->rows[side] == NULL) {
        return st;
    }
    for (Chunk *in = NULL; (st = rows_read(&reader, &in)) == ST_OK && in != NULL;) {
        for (uint32_t i = 0; i < in->ncolumns; i++) {
            row[i] = &in->columns[i];
        }
        st = spread_add(&s->spread, side, row, in->columns[0].data, NULL, in->count);
        if (st != ST_OK) {
            break;
        }
    }
    rows_read_end(&reader);
    return st;
}

static STATUS spread_again(JoinState *s, SpreadPart *p)
{
    COUNT_PATH(join_spills_again);
    uint64_t n = rows_count(p->rows[1]);
    Status st = spread_side(s, p, 0);
    st = st != ST_OK ? st : spread_side(s, p, 1);
    st = st != ST_OK ? st : spread_close(&s->spread);
    for (SpreadPart *q = s->spread.todo; st == ST_OK && q != NULL && q->depth == p->depth + 1; q = q->next) {
        if (q->rows[1] != NULL && rows_count(q->rows[1]) == n) {
            q->depth = DEPTH_MAX; /* all of one hash, it seems */
        }
    }
    return st;
}

/* Fills the table from the part's right side, page by page. */
static STATUS load_slice(JoinState *s)
{
    Status st = ST_OK;
    join_table_clear(s);
    s->last_slice = s->part->rows[1] == NULL;
    while (st == ST_OK && !s->last_slice) {
        if (s->waiting == NULL) {
            st = rows_read(&s->right_reader, &s->waiting);
        }
        if (st != ST_OK || s->waiting == NULL) {
            s->last_slice = true;
        } else if (s->table.count > 0 && is_full(s)) {
            break;
        } else {
            const Chunk *in = s->waiting;
            for (uint32_t i = 0; i < in->ncolumns; i++) {
                s->right_row[i] = &in->columns[i];
            }
            const JoinIntake rows = {.row = s->right_row, .hashes = in->columns[0].data, .n = in->count};
            st = join_add_tuples(s, &rows, &s->table, s->ranges);
            s->waiting = NULL;
        }
    }
    if (st == ST_OK && !s->last_slice && s->marks == NULL && s->part->rows[0] != NULL) {
        s->mark_bytes = (rows_count(s->part->rows[0]) + 63) / 64 * sizeof(uint64_t);
        s->marks = mem_alloc0(&s->budget, s->mark_bytes);
        if (s->marks == NULL) {
            st = ctx_nomem(s->op->exec->cx, s->mark_bytes);
            s->mark_bytes = 0;
        }
    }
    s->left_row_number = 0;
    rows_read_again(&s->left_reader);
    s->phase = PART;
    return st != ST_OK ? st : join_table_index(s->op->exec->cx, s);
}

/* The next part that may give rows, and the first slice of its right side. */
static STATUS next_part(JoinState *s)
{
    Status st = ST_OK;
    end_part(s);
    while (st == ST_OK && (s->part = spread_take(&s->spread)) != NULL) {
        SpreadPart *p = s->part;
        if (can_give_rows(s, p) && !is_too_large(s, p)) {
            st = p->rows[0] != NULL ? rows_read_begin(p->rows[0], &s->left_reader) : ST_OK;
            st = st == ST_OK && p->rows[1] != NULL ? rows_read_begin(p->rows[1], &s->right_reader) : st;
            return st != ST_OK ? st : load_slice(s);
        }
        st = can_give_rows(s, p) ? spread_again(s, p) : ST_OK;
        end_part(s);
    }
    s->phase = END;
    return st;
}

/* The marks of the batch's rows. */
static void load_marks(JoinState *s)
{
    JoinBatch *b = &s->batch;
    memset(b->matched, 0, vec_null_words(b->count) * sizeof *b->matched);
    uint32_t n = 0;
    for (uint32_t i = 0; i < b->count && s->marks != NULL; i++) {
        uint64_t at = s->left_row_number + i;
        uint64_t matched = s->marks[at / 64] >> (at % 64) & 1;
        b->matched[i / 64] |= matched << (i % 64);
        s->misses[n] = (uint16_t)i;
        n += !matched;
    }
    COUNT_PATH_IF(join_in_slices, s->marks != NULL);
    if (s->marks != NULL && !join_gives_all_pairs(s)) { /* the others have been given out, or never will be */
        memcpy(s->part_sel, s->misses, n * sizeof *s->misses);
        b->sel = s->part_sel;
        b->n = n;
    }
}

static void save_marks(JoinState *s)
{
    const JoinBatch *b = &s->batch;
    for (uint32_t i = 0; i < b->count && s->marks != NULL; i++) {
        uint64_t at = s->left_row_number + i;
        s->marks[at / 64] |= (b->matched[i / 64] >> (i % 64) & 1) << (at % 64);
    }
    s->left_row_number += b->count;
    s->batch.count = 0;
}

/* The next batch of the part's left side, if there is one. */
static STATUS next_of_part(JoinState *s, bool *out_found)
{
    JoinBatch *b = &s->batch;
    Chunk *in = NULL;
    save_marks(s);
    Status st = s->part->rows[0] != NULL ? rows_read(&s->left_reader, &in) : ST_OK;
    *out_found = in != NULL;
    if (st != ST_OK || in == NULL) {
        return st;
    }
    for (uint32_t i = 0; i < s->n_left; i++) {
        b->columns[i] = s->needed[i] ? &in->columns[s->left_at[i]] : NULL;
    }
    for (uint32_t i = 0; i < s->n_keys; i++) {
        s->part_keys[i] = &in->columns[s->n_left_row - s->n_keys + i];
    }
    b->keys = s->part_keys;
    b->hashes = in->columns[0].data;
    b->sel = NULL;
    b->n = b->count = in->count;
    load_marks(s);
    return join_batch_begin(s);
}

/* ---- the machine ---- */

/* All left rows have met the table: its own rows without partner come, or it is done with. */
static void begin_rest(JoinState *s)
{
    s->phase = REST;
    s->rest_at = join_gives_right(s) ? 0 : s->table.count;
}

static STATUS after_rest(JoinState *s)
{
    if (s->part != NULL && !s->last_slice) {
        return load_slice(s);
    }
    if (!s->has_kept_table) {
        clear_filters(s);
        join_table_clear(s);
    }
    if (s->spilled) {
        return next_part(s);
    }
    s->phase = END;
    return ST_OK;
}

static void begin_probe(JoinState *s)
{
    const bool matches_none = !s->spilled && s->table.count == 0, matches_all = s->node->null_aware && s->has_right_null;
    s->phase = (join_keeps_left(s) ? matches_all : matches_none) ? END : PROBE;
    s->last_slice = true;
}

/* The index and the filter of each key. Only the index writes to tuples, and to no byte that a filter reads. */
static Status finish_table(void *arg, Ctx *cx, uint32_t task)
{
    JoinState *s = arg;
    return task == 0 ? join_table_index(cx, s)
                     : runtime_keys_collect(cx, &s->filters[task - 1], &s->table, task - 1, s->ranges[task - 1]);
}

static uint32_t count_finishing_threads(const JoinState *s)
{
    const ExecParallel *parallel = &s->op->exec->env->parallel;
    uint32_t helpers = 0;
    for (uint32_t i = 0;
         i < s->n_keys && (s->table.count >= op_threshold(s->op, SHARED_INDEX_TUPLES_MIN) || parallel->forced); i++) {
        helpers += helpers < parallel->helpers && runtime_keys_pay(&s->filters[i], s->table.count);
    }
    return 1 + helpers;
}

static STATUS end_build(JoinState *s)
{
    begin_probe(s);
    if (s->spilled) {
        for (uint32_t i = 0; i < s->n_keys; i++) {
            runtime_keys_finish(&s->filters[i]);
        }
        return ST_OK;
    }
    s->has_kept_table = s->keeps_table;
    for (uint32_t i = 0; i < s->n_keys; i++) {
        s->filters[i].table = &s->table;
        s->filters[i].table_column = i;
    }
    return shared_tasks_run(s->op->exec, count_finishing_threads(s), 1 + s->n_keys, finish_table, s);
}

/* NOT IN is true for any value if the subquery has no rows. As in PostgreSQL, the value is then not computed. */
static STATUS add_left_without_key(JoinState *s, const Chunk *in)
{
    static const uint64_t nothing[2] VALUE_ALIGNED = {0, 0};
    static uint64_t null_bit = 1; /* never written */
    s->null_key = (Vector){.phys = s->node->left_keys.exprs[0]->type.phys,
                           .kind = VEC_CONSTANT,
                           .capacity = 1,
                           .data = (void *)(uintptr_t)nothing,
                           .nulls = &null_bit};
    s->left_keys.values[0] = &s->null_key;
    return join_add_left(s, in, s->left_keys.values);
}

Status join_take_keys(const JoinState *s, OpExprs *keys, const Chunk **io_in)
{
    const Chunk *in = *io_in;
    return s->is_stand_in ? op_exprs_eval(keys, in, in->sel, chunk_rows(in))
                          : op_exprs_take(keys, s->op->child[s->op->wants], io_in);
}

static STATUS take_input(JoinState *s, const Chunk *in)
{
    const bool is_right = s->op->wants == 1;
    if (s->phase == BUILD && !is_right) {
        return join_keep_ahead(s, in);
    }
    if (!is_right && s->node->null_aware && !s->has_right_row) {
        return add_left_without_key(s, in);
    }
    OpExprs *keys = is_right ? &s->right_keys : &s->left_keys;
    TRY(join_take_keys(s, keys, &in));
    return (is_right ? join_add_right : join_add_left)(s, in, keys->values);
}

/* Left rows that were read ahead come first. */
static STATUS take_rows_ahead(JoinState *s, bool *out_found)
{
    const Chunk *rows;
    const Vector *const *keys = NULL;
    TRY(join_next_ahead(s, &rows, &keys));
    *out_found = rows != NULL;
    return rows != NULL ? join_add_left(s, rows, keys) : ST_OK;
}

static STATUS ask_for_input(JoinState *s, ExecAnswer *out_answer)
{
    Op *op = s->op;
    op->wants = s->phase == BUILD && !join_reads_ahead(s, is_full(s));
    TRY(op->wants == 1 ? shared_build(s) : ST_OK);
    op->child[0]->wanted = s->spilled ? UINT32_MAX : op_wanted_of_child(op);
    *out_answer = EXEC_INPUT;
    return ST_OK;
}

static Status join_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    JoinState *s = op->state;
    if (s->phase == BUILD && op->ended[0]) {
        s->phase = SWAPPED;
        TRY(join_swap(s));
    }
    if (s->phase == SWAPPED) {
        return join_swapped_step(s, in, out_answer);
    }
    Status st = in != NULL ? take_input(s, in) : ST_OK;
    while (st == ST_OK) {
        uint32_t n = 0;
        bool found = false;
        if (s->phase == REST) {
            st = join_rest_next(s, &n);
        } else if (s->phase != BUILD && s->batch.count > 0) {
            st = join_batch_next(s, &n);
        }
        if (st != ST_OK || n > 0) {
            *out_answer = EXEC_OUTPUT;
            return st;
        }
        switch (s->phase) {
        case BUILD:
        case PROBE:
            s->batch.count = 0;
            TRY(s->phase == PROBE ? take_rows_ahead(s, &found) : ST_OK);
            if (found) {
                break;
            }
            if (!op->ended[s->phase == BUILD]) {
                return ask_for_input(s, out_answer);
            }
            if (s->phase == BUILD) {
                st = end_build(s);
            } else if (s->spilled) {
                clear_filters(s);
                st = spread_close(&s->spread);
                st = st != ST_OK ? st : next_part(s);
            } else if (s->borrows) {
                s->phase = END; /* the leader gives the rows without a partner */
            } else {
                begin_rest(s);
            }
            break;
        case PART:
            st = next_of_part(s, &found);
            if (!found) {
                begin_rest(s);
            }
            break;
        case REST: st = after_rest(s); break;
        default: *out_answer = EXEC_DONE; return ST_OK;
        }
    }
    return st;
}

static void forget_rows(JoinState *s)
{
    s->batch.count = 0;
    if (s->borrows) {
        s->phase = PROBE;
        return;
    }
    end_part(s);
    clear_filters(s);
    join_table_clear(s);
    spread_clear(&s->spread);
    s->spilled = s->has_right_row = s->has_right_null = false;
    s->phase = BUILD;
}

/* Marks of matched rows belong to one run. */
static bool may_keep_table(const JoinState *s)
{
    const Op *op = s->op;
    bool keys_are_fixed = true;
    for (uint32_t i = 0; i < s->n_keys; i++) {
        const unsigned varies = EXPR_HAS_EXEC_PARAM | EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK;
        keys_are_fixed &= (s->node->right_keys.exprs[i]->facts & varies) == 0;
    }
    return keys_are_fixed && !s->borrows && !s->is_turned && !join_keeps_right(s) && !s->node->right_only && op->exec->pinned == NULL &&
           pipeline_is_repeatable(op->exec, op->node->right);
}

static Status join_restart(Op *op)
{
    JoinState *s = op->state;
    if (!s->restarted) {
        s->restarted = true;
        s->keeps_table = may_keep_table(s);
    }
    for (uint32_t i = 0; s->filters != NULL && i < s->n_keys; i++) {
        s->filters[i].run++;
    }
    COUNT_PATH_IF(join_keeps_table, s->has_kept_table);
    if (s->has_kept_table) {
        s->batch.count = 0;
        begin_probe(s);
    } else {
        forget_rows(s);
    }
    op_exprs_restart(&s->left_keys);
    op_exprs_restart(&s->right_keys);
    op_exprs_restart(&s->condition);
    return join_swap_restart(s);
}

static void join_end(Op *op)
{
    JoinState *s = op->state;
    if (s->op == NULL) { /* not opened */
        return;
    }
    join_swap_end(s);
    forget_rows(s);
    for (int i = 0; i < 2; i++) {
        Chunk *c = i == 0 ? s->moved : s->own;
        if (c != NULL) {
            chunk_done(c);
        }
    }
    op_exprs_end(&s->left_keys);
    op_exprs_end(&s->right_keys);
    op_exprs_end(&s->condition);
    budget_done(&s->budget);
}

const OpClass op_hash_join = {
    .state_bytes = sizeof(JoinState),
    .open = join_open,
    .step = join_step,
    .restart = join_restart,
    .end = join_end,
};
