/*
 * exec/join/nested_loop.c: joins that look at the right side once for each row of the left one.
 *
 * The right side depends on the left row (its parameters are set and it starts anew: an index look-up, a lateral subquery), or it does
 * not: then it is read once, kept, and gone through again. A merge join is the same loop over the right rows of one key (merge.h).
 *
 * Where the plan allows it, the rows of a dependent right side are cached by its parameters (repeat/memo.h).
 *
 * A lateral right side with PhysicalJoin.row_numbers does both. It runs for the first of the left rows that have the same numbers, and its
 * rows are kept as they come. The other left rows go through the kept rows.
 *
 * Key idea: a left row stands beside a chunk of right rows as constants, so the condition is evaluated a chunk at a time. Matches are
 * gathered until a chunk is full or the left chunk is done with: left columns by row number, right ones copied, since their rows go
 * with the next ones. Many matches at a time, and matches with a long value, are not copied: then the output looks at both sides.
 *
 * SEMI and ANTI copy nothing: their output is a selection of the left chunk. A SEMI `with_partner` is an inner join that ends at the first match.
 *
 * The loop counts its work. Once that equals what a better method takes to prepare, it changes to that method between two left rows: a hash
 * join (fallback.h), or a search in its sorted rows (band.h). So it never takes much more than twice the time of the better one.
 *
 * State: left row `row` of chunk `left`; its right side is `open`; of the last right chunk, matches at..n_matches are still to be put out.
 */
#include <float.h>
#include <math.h>

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/join/band.h"
#include "exec/join/fallback.h"
#include "exec/join/merge.h"
#include "exec/long_values/computed.h"
#include "exec/long_values/outlet.h"
#include "exec/parallel/pipeline.h"
#include "exec/repeat/memo.h"
#include "exec/scan/lookup_ahead.h"
#include "exec/switch/meter.h"
#include "plan/box_condition.h"
#include "plan/cost/cost_model.h"
#include "plan/join/join_memo.h"

enum { BY_REFERENCE = 256 }; /* matches that are worth a chunk of their own */
enum { MATCH_PAIRS = 8 };    /* where one pair of so many matches, no other method is faster */
enum { TREE_TURNS = 16 };    /* left rows whose tests of all boxes cost as much as an R-tree */

typedef struct NestedLoop {
    OpExprs condition;
    Chunk *pair;       /* [left columns as constants, right columns] */
    Chunk *out;        /* gathered */
    Chunk *view;       /* by reference, or a selection of the left chunk */
    const Chunk *left; /* NULL: to be asked for */
    uint32_t row;      /* 0..chunk_rows(left) */
    bool open;
    bool matched; /* the left row has been */
    const Chunk *right;
    uint32_t tested; /* rows of `right`: those behind them are left because the next one fails */
    Chunk rest;
    uint16_t *rest_sel; /* NULL: not needed yet */
    uint16_t *matches;
    uint32_t at, n_matches;
    uint16_t *left_rows; /* [capacity] of each row of out */
    RowStore *kept;      /* the right side without parameters; NULL: not read yet */
    RowReader reader;
    bool read, empty; /* `empty`: it was read, and has no rows */
    int64_t *numbers; /* [n_row_numbers] of the left row for which `kept` was made */
    Memo *memo;       /* of the right side's rows, by row numbers or else by parameters; NULL = none */
    const Vector **memo_keys;
    bool is_cached;   /* the left row's right rows come from `memo` */
    Merge *merge;     /* NULL: no merge join */

    double work, work_max; /* since the method was last changed; and when that is considered next */
    double runs;           /* in that time, less one */
    double lookups;        /* in that time */
    Fallback fallback;
    Band *band; /* NULL: it was never needed */
    bool is_sorted;
    ReadWindow window; /* over the rows of `left` */
} NestedLoop;

static bool left_only(const Op *op)
{
    return physical_gives_one_side(&op->node->u.join);
}

/* Does a left row need only its first partner? */
static bool ends_at_first(const Op *op)
{
    return left_only(op) || op->node->u.join.with_partner || op->node->u.join.unmatched_only;
}

/* Does the right side run for the current left row? Otherwise its rows are kept. */
static bool runs_right(const Op *op, const NestedLoop *s)
{
    return op->node->u.join.restarts && !s->read;
}

static Status pair_open(Op *op, NestedLoop *s)
{
    const Physical *l = op->node->left;
    const Physical *r = op->node->right;
    Exec *e = op->exec;
    ValueType *types = ARENA_ARRAY(&e->arena, ValueType, l->n_columns + r->n_columns);
    if (types == NULL) {
        return ctx_nomem(e->cx, sizeof *types);
    }
    memcpy(types, l->types, l->n_columns * sizeof *types);
    memcpy(types + l->n_columns, r->types, r->n_columns * sizeof *types);
    return op_new_view(op, types, l->n_columns + r->n_columns, &s->pair);
}

static double first_work_max(const Op *op)
{
    const PhysicalJoin *j = &op->node->u.join;
    if (j->n_row_numbers > 0) {
        return HUGE_VAL; /* until the right side has run to its end */
    }
    if (band_is_of_boxes(j->band)) {
        return 0;
    }
    return j->fallback != NULL || j->band != NULL ? op_threshold(op, COST_CHANGE) : HUGE_VAL;
}

/* The scans of a recheck give another row each time, whatever the parameters are. */
static Status open_memo(Op *op, NestedLoop *s)
{
    const PhysicalJoin *j = &op->node->u.join;
    Exec *e = op->exec;
    if (!j->numbers_recur && (j->memo == NULL || e->pinned != NULL)) {
        return ST_OK;
    }
    const uint32_t n_keys = j->numbers_recur ? j->n_row_numbers : j->n_params;
    s->memo_keys = ARENA_ARRAY(&e->arena, const Vector *, n_keys);
    if (s->memo_keys == NULL) {
        return ctx_nomem(e->cx, n_keys * sizeof *s->memo_keys);
    }
    return memo_new(op->child[1], j->numbers_recur ? MEMO_EXACT : j->memo->values, &s->memo);
}

static Status loop_open(Op *op)
{
    NestedLoop *s = op->state;
    const Physical *p = op->node;
    Exec *e = op->exec;
    s->matches = ARENA_ARRAY(&e->arena, uint16_t, e->env->vector_size);
    s->left_rows = ARENA_ARRAY(&e->arena, uint16_t, e->env->vector_size);
    s->numbers = ARENA_ARRAY(&e->arena, int64_t, p->u.join.n_row_numbers);
    if (s->matches == NULL || s->left_rows == NULL || s->numbers == NULL) {
        return ctx_nomem(e->cx, e->env->vector_size * sizeof *s->matches);
    }
    s->work_max = first_work_max(op);
    Status st = pair_open(op, s);
    if (st == ST_OK) {
        st = op_exprs_open(op, &p->u.join.condition, e->env->vector_size, &s->condition);
    }
    if (st == ST_OK) {
        st = op_new_view(op, p->types, p->n_columns, &s->view);
    }
    if (st == ST_OK && p->kind == PHYSICAL_MERGE_JOIN) {
        st = merge_open(op, &s->merge);
    }
    if (st == ST_OK) {
        st = open_memo(op, s);
    }
    return st == ST_OK && !left_only(op) ? op_new_chunk(op, p->types, p->n_columns, &s->out) : st;
}

/* ---- the right side ---- */

static Status keep_right(Op *op, NestedLoop *s)
{
    const Physical *r = op->node->right;
    Chunk *c;
    ExecAnswer answer;
    if (s->read) {
        rows_read_again(&s->reader);
        return ST_OK;
    }
    Status st = rows_new(op, r->types, r->n_columns, op->exec->env->work_mem_bytes, &s->kept);
    s->empty = true;
    while (st == ST_OK && (st = op_next(op->child[1], &c, &answer)) == ST_OK && answer == EXEC_OUTPUT) {
        s->empty &= chunk_rows(c) == 0;
        st = rows_add(s->kept, c);
    }
    if (st == ST_OK) {
        st = rows_read_begin(s->kept, &s->reader);
    }
    s->read = st == ST_OK;
    return st;
}

static void forget_right(NestedLoop *s)
{
    rows_read_end(&s->reader);
    rows_free(s->kept);
    s->kept = NULL;
    s->read = false;
}

/* Notes that `kept` has all rows of the lateral right side. */
static Status end_lateral_rows(Op *op, NestedLoop *s)
{
    s->read = true;
    s->work = 0;
    s->work_max = op->node->u.join.band != NULL ? op_threshold(op, COST_CHANGE) : HUGE_VAL;
    return rows_read_begin(s->kept, &s->reader);
}

/* Returns whether the cache has the right rows of the current left row. */
static bool find_cached(const Op *op, NestedLoop *s)
{
    const PhysicalJoin *j = &op->node->u.join;
    const uint32_t n_keys = j->numbers_recur ? j->n_row_numbers : j->n_params;
    for (uint32_t i = 0; i < n_keys; i++) {
        s->memo_keys[i] = &s->left->columns[j->numbers_recur ? j->row_numbers[i] : j->params[i].column];
    }
    return memo_find(s->memo, s->memo_keys, n_keys, sel_row(s->left->sel, s->row));
}

static Status keep_cached_rows(Op *op, NestedLoop *s)
{
    COUNT_PATH(loop_finds_lateral_result);
    Chunk *rows = NULL;
    TRY(memo_read(s->memo, &rows));
    while (rows != NULL) {
        TRY(rows_add(s->kept, rows));
        TRY(memo_read(s->memo, &rows));
    }
    return end_lateral_rows(op, s);
}

/* Replaces the kept rows if the left row has other row numbers than the one for which the right side ran. */
static Status follow_row_numbers(Op *op, NestedLoop *s)
{
    const PhysicalJoin *j = &op->node->u.join;
    const Physical *r = op->node->right;
    const uint32_t row = sel_row(s->left->sel, s->row);
    bool are_same = s->read;
    for (uint32_t i = 0; i < j->n_row_numbers; i++) {
        const Vector *column = &s->left->columns[j->row_numbers[i]];
        const int64_t number = vec_is_null(column, row) ? 0 : *(const int64_t *)vec_at(column, row);
        are_same &= number == s->numbers[i];
        s->numbers[i] = number;
    }
    COUNT_PATH_IF(loop_repeats_lateral_rows, are_same);
    if (are_same) {
        return ST_OK;
    }
    forget_right(s);
    band_restart(s->band);
    s->is_sorted = false;
    s->work_max = HUGE_VAL;
    TRY(rows_new(op, r->types, r->n_columns, op->exec->env->work_mem_bytes, &s->kept));
    return s->memo != NULL && find_cached(op, s) ? keep_cached_rows(op, s) : ST_OK;
}

/* Adds a chunk of the running right side to the cache and to the kept rows. NULL says that it has ended. */
static Status note_right_rows(Op *op, NestedLoop *s, const Chunk *rows)
{
    if (s->memo != NULL) {
        if (rows != NULL) {
            TRY(memo_add_rows(s->memo, rows));
        }
        const PhysicalMemo *planned = op->node->u.join.memo;
        const bool first_decides = ends_at_first(op) && s->condition.state == NULL;
        if (rows == NULL || (planned != NULL && (planned->has_one_row || first_decides))) {
            memo_end_rows(s->memo);
        }
    }
    if (s->kept == NULL) {
        return ST_OK;
    }
    return rows != NULL ? rows_add(s->kept, rows) : end_lateral_rows(op, s);
}

static void set_params(const Op *op, const NestedLoop *s, uint32_t left_row)
{
    const PhysicalJoin *j = &op->node->u.join;
    uint32_t row = sel_row(s->left->sel, left_row);
    for (uint32_t i = 0; i < j->n_params; i++) {
        const Vector *v = &s->left->columns[j->params[i].column];
        ExprParam *to = &op->exec->exec[j->params[i].number];
        to->is_null = vec_is_null(v, row);
        if (!to->is_null) {
            memcpy(&to->value, vec_at(v, row), phys_bytes((PhysType)v->phys));
        }
    }
}

static Status read_ahead(Op *op, NestedLoop *s)
{
    const uint32_t n = read_window_next(op->exec->cx, object_store(txn_table_object(op->node->right->u.scan.relation->table)),
                                        &s->window, s->row, chunk_rows(s->left));
    if (LIKELY(n == 0)) {
        return ST_OK;
    }
    EntryList keys;
    Status st = ST_OK;
    entry_list_init(&keys, &op->exec->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        set_params(op, s, s->row + i);
        st = index_scan_list_keys(op->child[1], &keys);
    }
    if (st == ST_OK) {
        index_scan_read_ahead(op->child[1], &keys);
    }
    entry_list_done(&keys);
    return st;
}

/* Starts the right side for the left row. */
static Status open_right(Op *op, NestedLoop *s)
{
    const PhysicalJoin *j = &op->node->u.join;
    s->open = true;
    s->matched = false;
    s->right = NULL;
    s->at = s->n_matches = 0;
    if (s->merge != NULL) {
        return merge_find(s->merge, sel_row(s->left->sel, s->row));
    }
    if (j->n_row_numbers > 0) {
        TRY(follow_row_numbers(op, s));
    }
    if (s->is_sorted) {
        return band_find(s->band, sel_row(s->left->sel, s->row));
    }
    s->is_cached = j->memo != NULL && s->memo != NULL && find_cached(op, s);
    s->work += runs_right(op, s) && !s->is_cached ? COST_LOOKUP : COST_TURN;
    if (!runs_right(op, s)) {
        COUNT_PATH(loop_over_kept_rows);
        return keep_right(op, s);
    }
    s->lookups++;
    if (s->is_cached) {
        COUNT_PATH(loop_remembered);
        return ST_OK;
    }
    COUNT_PATH(loop_with_parameters);
    TRY(op->node->right->kind == PHYSICAL_INDEX_SCAN && op->node->right->u.scan.nearest == NULL ? read_ahead(op, s) : ST_OK);
    set_params(op, s, s->row);
    return op_restart(op->child[1]);
}

static Status rest_of_right(Op *op, NestedLoop *s, Chunk **out)
{
    Exec *e = op->exec;
    s->rest_sel = s->rest_sel != NULL ? s->rest_sel : ARENA_ARRAY(&e->arena, uint16_t, e->env->vector_size);
    if (s->rest_sel == NULL) {
        return ctx_nomem(e->cx, e->env->vector_size * sizeof *s->rest_sel);
    }
    chunk_rest(s->right, s->tested, s->rest_sel, &s->rest);
    *out = &s->rest;
    return ST_OK;
}

static Status next_right(Op *op, NestedLoop *s, Chunk **out)
{
    ExecAnswer answer;
    if (s->right != NULL && s->tested < chunk_rows(s->right)) {
        return rest_of_right(op, s, out);
    }
    if (s->merge != NULL) {
        return merge_next(s->merge, out);
    }
    if (!runs_right(op, s)) {
        return s->is_sorted ? band_next(s->band, out) : rows_read(&s->reader, out);
    }
    if (s->is_cached) {
        return memo_read(s->memo, out);
    }
    /* Rows of a LATERAL subquery may be locked: those for which there is no use any more are not. */
    const bool one = ends_at_first(op);
    op->child[1]->wanted = one ? 1 : op->wanted == UINT32_MAX ? UINT32_MAX : op->wanted - s->out->count;
    const ExecNodeStats *seen = &op->child[1]->stats;
    const uint64_t before = seen->rows + seen->rows_removed;
    TRY(op_next(op->child[1], out, &answer));
    s->work += (double)(seen->rows + seen->rows_removed - before) * COST_FETCH;
    if (op->node->right->kind == PHYSICAL_INDEX_SCAN && op->node->right->u.scan.key_tests != NULL) {
        s->work += (double)index_scan_take_failed(op->child[1]) * COST_ENTRY_TEST;
    }
    *out = answer == EXEC_OUTPUT ? *out : NULL;
    return note_right_rows(op, s, *out);
}

/* ---- matches ---- */

/* Makes `to` stand for one row of `from`. */
static void constant(Vector *to, const Vector *from, uint32_t row)
{
    static uint64_t null_bit = 1; /* never written */
    to->kind = VEC_CONSTANT;
    to->data = vec_at(from, row);
    to->nulls = vec_is_null(from, row) ? &null_bit : NULL;
}

static Status find_matches(Op *op, NestedLoop *s)
{
    const Chunk *r = s->right;
    uint32_t n = s->tested = chunk_rows(r);
    s->at = 0;
    if (s->condition.state == NULL) {
        for (uint32_t i = 0; i < n; i++) {
            s->matches[i] = (uint16_t)sel_row(r->sel, i);
        }
        s->n_matches = n;
        return ST_OK;
    }
    uint32_t n_left = op->node->left->n_columns;
    uint32_t row = sel_row(s->left->sel, s->row);
    for (uint32_t i = 0; i < n_left; i++) {
        constant(&s->pair->columns[i], &s->left->columns[i], row);
    }
    for (uint32_t i = 0; i < op->node->right->n_columns; i++) {
        vec_ref(&s->pair->columns[n_left + i], &r->columns[i]);
    }
    s->pair->count = r->count;
    TRY(op_exprs_filter(&s->condition, s->pair, r->sel, &n, s->matches, &s->n_matches));
    s->tested = n;
    op->stats.rows_removed += n - s->n_matches;
    s->work += ends_at_first(op) ? n * COST_PAIR : fmax(0, (double)n - s->n_matches * MATCH_PAIRS) * COST_PAIR;
    return ST_OK;
}

/* The output looks at the left row and the right chunk. */
static void refer(Op *op, NestedLoop *s)
{
    COUNT_PATH(loop_by_reference);
    const Physical *p = op->node;
    uint32_t n_left = p->left->n_columns;
    Chunk *v = s->view;
    for (uint32_t i = 0; i < p->n_columns; i++) {
        uint32_t from = p->u.join.output[i];
        if (from < n_left) {
            constant(&v->columns[i], &s->left->columns[from], sel_row(s->left->sel, s->row));
        } else {
            vec_ref(&v->columns[i], &s->right->columns[from - n_left]);
        }
    }
    v->count = s->right->count;
    v->sel = s->matches;
    v->sel_count = s->n_matches;
    s->at = s->n_matches;
    op->out = v;
}

/* Returns whether gathering the matches would copy a long value. */
static bool matches_long_value(const Op *op, const NestedLoop *s)
{
    const Physical *p = op->node;
    const uint32_t n_left = p->left->n_columns;
    for (uint32_t i = 0; i < p->n_columns && exec_met_long_values(op->exec); i++) {
        const uint32_t from = p->u.join.output[i];
        if (from >= n_left && op_has_long_string(op, &s->right->columns[from - n_left], s->matches, s->n_matches)) {
            return true;
        }
    }
    return false;
}

/* Copies matches behind the rows that `out` has, as many as fit. */
static Status gather(Op *op, NestedLoop *s)
{
    const Physical *p = op->node;
    uint32_t n_left = p->left->n_columns;
    Chunk *out = s->out;
    uint32_t n = s->n_matches - s->at < out->capacity - out->count ? s->n_matches - s->at : out->capacity - out->count;
    for (uint32_t i = 0; i < p->n_columns; i++) {
        uint32_t from = p->u.join.output[i];
        if (from >= n_left &&
            !vec_copy(&out->columns[i], out->count, &s->right->columns[from - n_left], s->matches + s->at, n)) {
            return ctx_nomem(op->exec->cx, n * sizeof(StrView));
        }
    }
    uint16_t row = (uint16_t)sel_row(s->left->sel, s->row);
    for (uint32_t i = 0; i < n; i++) {
        s->left_rows[out->count + i] = row;
    }
    out->count += n;
    s->at += n;
    return ST_OK;
}

/* A left row that nothing matched, in an outer join. */
static void gather_alone(Op *op, NestedLoop *s)
{
    const Physical *p = op->node;
    Chunk *out = s->out;
    for (uint32_t i = 0; i < p->n_columns; i++) {
        if (p->u.join.output[i] >= p->left->n_columns) {
            vec_set_null(&out->columns[i], out->count);
        }
    }
    s->left_rows[out->count++] = (uint16_t)sel_row(s->left->sel, s->row);
}

/* Fills in the left columns of what was gathered. */
static void finish_gathered(Op *op, NestedLoop *s)
{
    const Physical *p = op->node;
    for (uint32_t i = 0; i < p->n_columns; i++) {
        uint32_t from = p->u.join.output[i];
        if (from < p->left->n_columns) {
            vec_gather(&s->out->columns[i], &s->left->columns[from], s->left_rows, s->out->count);
        }
    }
    op->out = s->out;
}

/* ---- changing the method ---- */

static bool is_due(const NestedLoop *s)
{
    return s->work >= s->work_max && !s->open;
}

/* Returns whether the step that began at left row `first` ends here, for a change of method or for the end of a turn. */
static bool must_pause(const Op *op, const NestedLoop *s, uint32_t first)
{
    return is_due(s) || (!s->open && s->row > first && meter_turn_is_over(op->exec));
}

/* A parallel worker starts its pipeline over for each morsel. */
static bool runs_by_morsels(const Op *op)
{
    const Op *shared = op->exec->env->shared_pipeline;
    while (shared != NULL && shared->node != op->node) {
        shared = shared->child[0];
    }
    return shared != NULL;
}

/* The work at which the other method pays. DBL_MAX: later look-ups may be larger. */
static double change_limit(const Op *op, const NestedLoop *s)
{
    const PhysicalJoin *j = &op->node->u.join;
    if (!runs_right(op, s)) {
        const double rows = (double)rows_count(s->kept);
        if (band_is_of_boxes(j->band)) {
            return chunk_rows(s->left) >= TREE_TURNS ? 0 : TREE_TURNS * (COST_TURN + rows * COST_PAIR);
        }
        return j->fallback != NULL                           ? rows * COST_HASH_ROW
               : rows > op_threshold(op, 2 * BAND_PAGE_ROWS) ? rows * COST_SORT_ROW
                                                             : HUGE_VAL;
    }
    const PhysicalExprs *rest = &j->fallback->u.join.condition;
    const bool has_subquery = rest->n > 0 && (rest->exprs[0]->facts & EXPR_HAS_SUBLINK);
    if (op->exec->env->shared_pipeline != NULL && (has_subquery || !pipeline_is_pure(op->exec, j->fallback->right))) {
        return HUGE_VAL;
    }
    const double runs = s->work > s->lookups * j->change.lookup_max ? 0 : runs_by_morsels(op) ? 1 : s->runs + 1;
    return s->work < s->lookups * j->change.lookup_min ? DBL_MAX : fmax(j->change.scan, runs * j->change.run);
}

/* Look-ups for the rest of the left chunk are sure to come if all rows are wanted, so the loop need not make them to know their work. */
static double work_at_hand(const Op *op, const NestedLoop *s)
{
    return op->wanted == UINT32_MAX && s->lookups > 0 && !s->read ? s->work / s->lookups * (chunk_rows(s->left) - s->row) : 0;
}

static Status sort_kept_rows(Op *op, NestedLoop *s)
{
    TRY(s->band == NULL ? band_open(op, &s->band) : ST_OK);
    TRY(band_sort(s->band, &s->reader, &s->is_sorted));
    COUNT_PATH_IF(loop_changes_to_sorted, s->is_sorted);
    op->stats.sorted += s->is_sorted;
    return s->is_sorted ? band_left(s->band, s->left) : ST_OK;
}

static Status consider_change(Op *op, NestedLoop *s)
{
    const PhysicalJoin *j = &op->node->u.join;
    TRY(runs_right(op, s) ? ST_OK : keep_right(op, s));
    const double due = threshold_scaled_cost(op->exec->env->threshold_divisor, change_limit(op, s));
    if (s->work + work_at_hand(op, s) < due) {
        s->work_max = runs_right(op, s) && due < HUGE_VAL ? fmin(due, 2 * s->work) : due;
        return ST_OK;
    }
    const bool repeats = s->runs > 0 || runs_by_morsels(op);
    s->work = s->runs = s->lookups = 0;
    s->work_max = HUGE_VAL;
    return j->fallback != NULL ? fallback_begin(op, &s->fallback, s->left, s->row, &s->reader, repeats)
                               : sort_kept_rows(op, s);
}

/* ---- the loop ---- */

/* Puts out what was found for the current left row, or goes on to look. *out_ready: op->out is to be given out before more is done. */
static Status advance(Op *op, NestedLoop *s, bool *out_ready)
{
    *out_ready = false;
    if (s->at < s->n_matches) {
        s->matched = true;
        const bool are_many = s->out->count == 0 && s->n_matches >= op_threshold(op, BY_REFERENCE);
        *out_ready = s->at == 0 && (are_many || matches_long_value(op, s));
        if (!*out_ready) {
            return gather(op, s);
        }
        if (s->out->count > 0) {
            finish_gathered(op, s);
        } else {
            refer(op, s);
        }
        return ST_OK;
    }
    const bool first_only = ends_at_first(op);
    Chunk *right = NULL;
    Status st = s->open ? ST_OK : open_right(op, s);
    if (st == ST_OK && !(first_only && s->matched)) {
        st = next_right(op, s, &right);
    }
    if (st != ST_OK) {
        return st;
    }
    s->right = right;
    if (right != NULL) {
        st = find_matches(op, s);
        if (first_only && s->n_matches > 1) {
            s->n_matches = 1;
        }
        if (st == ST_OK && s->merge != NULL) {
            merge_matched(s->merge, s->matches, s->n_matches);
        }
        return st;
    }
    if (!s->matched && (op->node->u.join.kind == LOGICAL_LEFT || op->node->u.join.kind == LOGICAL_FULL)) {
        gather_alone(op, s);
    }
    s->open = false;
    s->row++;
    return ST_OK;
}

static Status inner_step(Op *op, NestedLoop *s, ExecAnswer *out_answer)
{
    const uint32_t most = s->condition.in_turn ? 1 : op->wanted < s->out->capacity ? op->wanted : s->out->capacity;
    chunk_reset(s->out);
    *out_answer = EXEC_OUTPUT;
    for (const uint32_t first = s->row; s->row < chunk_rows(s->left) && !must_pause(op, s, first);) {
        bool ready;
        Status st = advance(op, s, &ready);
        if (st != ST_OK || ready) {
            return st;
        }
        if (s->out->count > 0 && (s->out->count >= most || op_chunk_is_heavy(op, s->out))) {
            finish_gathered(op, s);
            return ST_OK;
        }
    }
    if (s->out->count > 0 || s->row < chunk_rows(s->left)) {
        finish_gathered(op, s);
        return ST_OK;
    }
    *out_answer = EXEC_INPUT;
    return ST_OK;
}

/* SEMI: the left rows that have a match; ANTI: the others. */
static Status semi_step(Op *op, NestedLoop *s, ExecAnswer *out_answer)
{
    const Physical *p = op->node;
    bool wanted = p->u.join.kind == LOGICAL_SEMI;
    uint32_t n = 0;
    const uint32_t most = s->condition.in_turn ? 1 : op->wanted;
    for (const uint32_t first = s->row; s->row < chunk_rows(s->left) && !must_pause(op, s, first) && (n == 0 || n < most); s->row++) {
        Chunk *right;
        Status st = open_right(op, s);
        while (st == ST_OK && s->n_matches == 0 && (st = next_right(op, s, &right)) == ST_OK && right != NULL) {
            s->right = right;
            st = find_matches(op, s);
        }
        if (st != ST_OK) {
            return st;
        }
        s->open = false;
        if ((s->n_matches > 0) == wanted) {
            s->left_rows[n++] = (uint16_t)sel_row(s->left->sel, s->row);
        }
    }
    for (uint32_t i = 0; i < p->n_columns; i++) {
        ASSERT(p->u.join.output[i] < p->left->n_columns);
        vec_ref(&s->view->columns[i], &s->left->columns[p->u.join.output[i]]);
    }
    s->view->count = s->left->count;
    s->view->sel = s->left_rows;
    s->view->sel_count = n;
    op->out = s->view;
    *out_answer = n > 0 || s->row < chunk_rows(s->left) ? EXEC_OUTPUT : EXEC_INPUT;
    return ST_OK;
}

/* The left side has ended: of a merge join, right rows without a partner may follow. */
static Status right_rest(Op *op, NestedLoop *s, ExecAnswer *out_answer)
{
    static const uint64_t nothing[2] VALUE_ALIGNED = {0, 0};
    static uint64_t null_bit = 1; /* never written */
    const Physical *p = op->node;
    const uint32_t n_left = p->left->n_columns;
    Chunk *rest = NULL;
    Status st = ST_OK;
    if (p->u.join.kind == LOGICAL_RIGHT || p->u.join.kind == LOGICAL_FULL) {
        st = merge_rest(s->merge, &rest);
    }
    *out_answer = rest != NULL ? EXEC_OUTPUT : EXEC_DONE;
    for (uint32_t i = 0; i < p->n_columns && rest != NULL; i++) {
        Vector *v = &s->view->columns[i];
        uint32_t from = p->u.join.output[i];
        if (from >= n_left) {
            vec_ref(v, &rest->columns[from - n_left]);
        } else {
            v->kind = VEC_CONSTANT;
            v->data = (void *)(uintptr_t)nothing;
            v->nulls = &null_bit;
        }
    }
    s->view->count = rest != NULL ? rest->count : 0;
    s->view->sel = NULL;
    op->out = s->view;
    return st;
}

/* Nothing can come any more, however many left rows there are. */
static bool is_over(const Op *op, const NestedLoop *s)
{
    LogicalJoinKind kind = op->node->u.join.kind;
    return s->read && s->empty && (kind == LOGICAL_INNER || kind == LOGICAL_SEMI);
}

static Status loop_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    NestedLoop *s = op->state;
    if (s->fallback.is_active) {
        return fallback_step(op, &s->fallback, in, out_answer);
    }
    if (in != NULL) {
        TRY(s->merge != NULL ? merge_left(s->merge, in) : s->is_sorted ? band_left(s->band, in) : ST_OK);
        s->left = in;
        s->row = 0;
        s->window.end = 0;
        s->open = false;
        s->at = s->n_matches = 0;
    }
    op->child[0]->wanted = op_wanted_of_child(op);
    if (op->ended[0] && s->merge != NULL) {
        return right_rest(op, s, out_answer);
    }
    if (s->left == NULL || op->ended[0] || is_over(op, s)) {
        *out_answer = op->ended[0] || is_over(op, s) ? EXEC_DONE : EXEC_INPUT;
        return ST_OK;
    }
    TRY(is_due(s) && s->row < chunk_rows(s->left) ? consider_change(op, s) : ST_OK);
    if (s->fallback.is_active) {
        return fallback_step(op, &s->fallback, NULL, out_answer);
    }
    return left_only(op) ? semi_step(op, s, out_answer) : inner_step(op, s, out_answer);
}

static Status loop_restart(Op *op)
{
    NestedLoop *s = op->state;
    forget_right(s);
    if (op->node->u.join.memo == NULL || !op->node->u.join.memo->lasts) {
        memo_clear(s->memo);
    }
    if (s->merge != NULL) {
        merge_restart(s->merge);
    }
    s->left = NULL;
    op_exprs_restart(&s->condition);
    band_restart(s->band);
    s->is_sorted = false;
    /* Kept rows are read anew, and what was compared with the last ones does not count. */
    s->work = op->node->u.join.restarts && op->node->u.join.n_row_numbers == 0 ? s->work : 0;
    s->work_max = s->work > 0 ? s->work_max : first_work_max(op);
    s->runs++;
    return fallback_restart(&s->fallback);
}

static bool loop_renew(Op *op)
{
    NestedLoop *s = op->state;
    s->work = s->lookups = 0;
    s->window = (ReadWindow){0};
    memo_renew(s->memo);
    const bool is_plain = s->fallback.join == NULL && s->band == NULL && op_renew_by_restart(op);
    s->runs = 0;
    return is_plain;
}

static void loop_end(Op *op)
{
    NestedLoop *s = op->state;
    forget_right(s);
    memo_end(s->memo);
    merge_end(s->merge);
    fallback_end(&s->fallback);
    band_end(s->band);
    op_exprs_end(&s->condition);
    if (s->out != NULL) {
        chunk_done(s->out);
    }
}

const OpClass op_nested_loop = {
    .state_bytes = sizeof(NestedLoop),
    .open = loop_open,
    .step = loop_step,
    .restart = loop_restart,
    .renew = loop_renew,
    .end = loop_end,
};
