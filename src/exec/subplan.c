/*
 * exec/subplan.c: subqueries that were not turned into joins, run for the rows of an expression.
 *
 * Key idea: what a subquery answers depends on its parameters, and those often repeat. So the last parameters are kept with the answer,
 * and it runs again only when they differ; one without parameters runs once in an execution, when a row first needs it.
 * It keeps its earlier answers too, while that pays (repeat/memo.h).
 * An EXISTS that has spent as much as its hashed form costs changes to that (plan/subplan/reserve.h).
 * Volatile ones with parameters run for equal ones too (PhysicalSubplan.varies).
 *
 *   EXISTS, scalar, ARRAY        the answer is a value
 *   ANY, ALL of other rows too   rows are tested against the operands as they come; without parameters they are kept (RowStore)
 *   (a, b) = (SELECT ...)        the same for the one row there may be
 *   ANY, hashed                  the rows are the keys of a hash table (past work_mem of files), operands probe it, a batch at a time
 *
 * ANY is the OR of its tests, ALL the AND, in three-valued logic; so both are one loop that ends at the deciding value.
 */
#include "exec/collect.h"

#include <math.h>

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/repeat/memo.h"
#include "exec/resting.h"
#include "exec/subplan.h"
#include "expr/long_ref.h"
#include "expr/slices.h"
#include "plan/cost/cost_model.h"
#include "plan/subplan/reserve.h"
#include "types/agg/agg.h"
#include "types/array/array.h"

typedef struct Answer {
    ExprValue value;
    bool is_null;
} Answer;

struct ExecSubplan {
    const PhysicalSubplan *plan;
    Op *root; /* NULL: not needed yet */
    OpExprs test;
    ExprParam *last; /* [n_params] what `answer` is for; strings in `strings` */
    bool has_last;   /* the exec parameters are set to them */
    bool borrows_last; /* the long strings of `last` are the caller's, and may be gone */
    bool known;      /* `answer` is theirs */
    Answer answer;
    Arena strings; /* of last */
    Arena answer_strings;
    Memo *memo;              /* earlier answers by all inputs; NULL: none are kept */
    double work, work_max;   /* of the runs of an EXISTS, and at which its reserve is considered next */
    uint64_t n_asked;        /* rows that it has answered meanwhile */
    bool uses_reserve;
    RowStore *rows;          /* ANY, ALL without parameters: all rows; NULL: not read yet */
    bool read;               /* they are, or stand in `keys` */
    KeySet keys;             /* hashed: rows without NULL */
    bool any_null;           /* hashed: some row had one */
    uint64_t n_rows;         /* hashed: all of them; ROW: tested so far */
    uint16_t *sel, *missing; /* [vector_size], if it is hashed or uses its reserve */
    const Vector **columns;  /* [n_operands] */
    Chunk *params;           /* looks at the inputs, for the reserve; NULL: that was never needed */
};
typedef struct ExecSubplan ExecSubplan;

enum { STRINGS_BYTES = 1024 };

/* ---- making them ---- */

static Status open_hash(Exec *e, ExecSubplan *s)
{
    uint32_t n = e->env->vector_size;
    const PhysicalSubplan *p = s->plan;
    s->sel = SCRATCH(&e->arena, uint16_t, n);
    s->missing = SCRATCH(&e->arena, uint16_t, n);
    s->columns = ARENA_ARRAY(&e->arena, const Vector *, p->n_operands);
    if (s->sel == NULL || s->missing == NULL || s->columns == NULL) {
        return ctx_nomem(e->cx, n * sizeof *s->sel);
    }
    return key_set_open(&s->keys, s->root, p->root->types, p->n_operands, e->env->work_mem_bytes);
}

static Status open_subplan(Exec *e, ExecSubplan *s, uint32_t number)
{
    const PhysicalSubplan *p = &e->plan->subplans[number];
    s->plan = p;
    arena_init(&s->strings, &e->budget, STRINGS_BYTES);
    arena_init(&s->answer_strings, &e->budget, STRINGS_BYTES);
    s->last = ARENA_ARRAY(&e->arena, ExprParam, p->n_params);
    if (s->last == NULL) {
        return ctx_nomem(e->cx, p->n_params * sizeof *s->last);
    }
    Op *root;
    Status st = op_tree(e, p->root, &root);
    if (st == ST_OK) {
        s->root = root;
        if (p->n_operands == 0 && !p->hashed) { /* the evaluator reads the value of a correlated scalar one */
            const bool is_unread = p->kind == EXPR_SUBLINK_EXISTS || (p->kind == EXPR_SUBLINK_SCALAR && p->n_params > 0);
            root->n_unread = p->root->n_columns - !is_unread;
        }
        st = op_exprs_open(root, &p->test, e->env->vector_size, &s->test);
    }
    if (st == ST_OK && p->may_memoize && !p->varies && !s->test.is_volatile) {
        st = memo_new(s->root, 0, &s->memo);
    }
    return st == ST_OK && p->hashed ? open_hash(e, s) : st;
}

static Status get_subplan(Exec *e, uint32_t number, ExecSubplan **out)
{
    ASSERT(number < e->plan->n_subplans);
    if (e->subplans == NULL) {
        e->subplans = ARENA_ARRAY(&e->arena, ExecSubplan, e->plan->n_subplans);
        if (e->subplans == NULL) {
            return ctx_nomem(e->cx, e->plan->n_subplans * sizeof **out);
        }
    }
    *out = &e->subplans[number];
    return (*out)->root != NULL ? ST_OK : open_subplan(e, *out, number);
}

void exec_subplans_end(Exec *e)
{
    for (uint32_t i = 0; e->subplans != NULL && i < e->plan->n_subplans; i++) {
        ExecSubplan *s = &e->subplans[i];
        if (s->plan != NULL) {
            op_exprs_end(&s->test);
            rows_free(s->rows);
            key_set_end(&s->keys);
            memo_end(s->memo);
            arena_done(&s->strings);
            arena_done(&s->answer_strings);
        }
    }
}

static void renew(ExecSubplan *s)
{
    op_exprs_restart(&s->test);
    rows_free(s->rows);
    s->rows = NULL;
    s->has_last = s->known = s->read = false;
    s->work = s->work_max = 0;
    s->n_asked = 0;
    arena_reset(&s->strings);
    arena_reset(&s->answer_strings);
    memo_renew(s->memo);
}

bool exec_subplans_renew(Exec *e)
{
    for (uint32_t i = 0; i < e->plan->n_subplans; i++) {
        ExecSubplan *s = &e->subplans[i];
        if (s->plan == NULL) {
            continue;
        }
        if (s->plan->hashed || s->root == NULL) {
            return false;
        }
        renew(s);
    }
    return true;
}

/* ---- parameters ---- */

static bool same_value(const ExprParam *a, const Vector *v, uint32_t row)
{
    bool is_null = vec_is_null(v, row);
    if (a->is_null || is_null) {
        return a->is_null == is_null;
    }
    const void *p = vec_at(v, row);
    return v->phys == P_STR ? strview_eq(&a->value.str, p) : memcmp(&a->value, p, phys_bytes((PhysType)v->phys)) == 0;
}

static void set_param(ExprParam *p, const Vector *v, uint32_t row)
{
    p->is_null = vec_is_null(v, row);
    if (!p->is_null) {
        memcpy(&p->value, vec_at(v, row), phys_bytes((PhysType)v->phys));
    }
}

static bool is_long(const Vector *v, uint32_t row)
{
    return v->phys == P_STR && !vec_is_null(v, row) && ((const StrView *)vec_at(v, row))->len > COMPUTED_LONG_BYTES;
}

/* Returns whether the row's long parameters, or else all its others, have their last values. */
static bool same_params(const ExecSubplan *s, const Vector *const *inputs, uint32_t row, bool of_long_ones)
{
    for (uint32_t i = 0; i < s->plan->n_params; i++) {
        if (is_long(inputs[i], row) == of_long_ones && !same_value(&s->last[i], inputs[i], row)) {
            return false;
        }
    }
    return true;
}

/*
 * Sets the exec parameters to the row's; when they differ from the last ones, what hung on those is forgotten.
 * A join may repeat a long value beside a key that changes with each row. So long values are only borrowed while the
 * other parameters differ, and are copied and compared only when those repeat.
 */
static Status bind_params(Exec *e, ExecSubplan *s, const Vector *const *inputs, uint32_t row)
{
    const PhysicalSubplan *p = s->plan;
    const bool short_ones_repeat = s->has_last && !p->each_row && same_params(s, inputs, row, false);
    if (short_ones_repeat && !s->borrows_last && same_params(s, inputs, row, true)) {
        for (uint32_t i = 0; i < p->n_params; i++) {
            e->exec[p->params[i]] = s->last[i]; /* a second look at a changed row has overwritten them */
        }
        return ST_OK;
    }
    const bool may_borrow = !short_ones_repeat && (s->has_last || p->each_row);
    s->has_last = s->known = s->borrows_last = false;
    arena_reset(&s->strings);
    for (uint32_t i = 0; i < p->n_params; i++) {
        ExprParam *to = &s->last[i];
        set_param(to, inputs[i], row);
        if (may_borrow && is_long(inputs[i], row)) {
            s->borrows_last = true;
        } else if (!to->is_null && inputs[i]->phys == P_STR &&
                   !heap_str(&s->strings, strview_ptr(&to->value.str), to->value.str.len, &to->value.str)) {
            return ctx_nomem(e->cx, to->value.str.len);
        }
        e->exec[p->params[i]] = *to;
    }
    s->has_last = true;
    return op_restart(s->root);
}

void exec_subplans_restart(const Exec *e, uint32_t first, uint32_t end)
{
    for (uint32_t i = first; e->subplans != NULL && i < end; i++) {
        e->subplans[i].has_last &= !e->plan->subplans[i].varies;
    }
}

/* ---- one value: EXISTS, scalar, ARRAY ---- */

static Status run_exists(ExecSubplan *s)
{
    Chunk *c;
    ExecAnswer answer;
    s->root->wanted = 1;
    Status st = op_next_of_query(s->root, &c, &answer);
    s->answer = (Answer){.value.b = answer == EXEC_OUTPUT};
    return st;
}

static Status run_scalar(Exec *e, ExecSubplan *s)
{
    Chunk *c;
    ExecAnswer answer;
    s->answer.is_null = true;
    s->root->wanted = 1;
    for (bool first = true;; first = false) {
        Status st = op_next_of_query(s->root, &c, &answer);
        if (st != ST_OK || answer == EXEC_DONE) {
            return st;
        }
        if (!first || chunk_rows(c) > 1) {
            return err_set(e->cx->err, ST_CARDINALITY_VIOLATION, NULL);
        }
        const Vector *v = &c->columns[0];
        uint32_t row = sel_row(c->sel, 0);
        s->answer.is_null = vec_is_null(v, row);
        if (s->answer.is_null) {
            continue;
        }
        memcpy(&s->answer.value, vec_at(v, row), phys_bytes((PhysType)v->phys));
        StrView *str = &s->answer.value.str;
        if (v->phys == P_STR && !heap_str(&s->answer_strings, strview_ptr(str), str->len, str)) {
            return ctx_nomem(e->cx, str->len);
        }
    }
}

/* ARRAY is array_agg, which makes arrays of arrays too, but for no rows. */
typedef struct Collect {
    AggCall call;
    FnCall convert; /* numeric elements are in variable form */
    bool converts;
    void *state;
    Vector converted;
    Vector result;
    Arena arena;   /* of the state */
    Arena scratch; /* of a chunk */
} Collect;

static Status collect_open(Exec *e, const ValueType *type, Collect *c)
{
    enum { ARRAY_AGG_OF_ELEMENTS = 2335, ARRAY_AGG_OF_ARRAYS = 4053 }; /* pg_proc.oid */
    Oid array = type_array(type->oid);                                 /* oidvector has one, too */
    bool nested = array == 0;
    const FnRow *fn = fn_by_oid(nested ? ARRAY_AGG_OF_ARRAYS : ARRAY_AGG_OF_ELEMENTS);
    Status st = agg_resolve(fn, type, 1, nested ? type->oid : array, e->cx->err, &c->call);
    c->converts = st == ST_OK && !rep_same(type, &c->call.args[0]);
    if (c->converts) {
        st = rep_convert(type, &c->call.args[0], e->cx->err, &c->convert);
    }
    if (st != ST_OK) {
        return st;
    }
    c->state = arena_alloc(&c->arena, c->call.state_bytes);
    if (c->state == NULL || !vec_init(&c->converted, (PhysType)c->call.args[0].phys, e->env->vector_size, &c->arena) ||
        !vec_init(&c->result, P_STR, 1, &c->arena)) {
        return ctx_nomem(e->cx, c->call.state_bytes);
    }
    agg_init(&c->call, c->state, c->call.state_bytes, 1);
    return ST_OK;
}

static Status collect_chunk(FnCtx *fx, Collect *c, const Chunk *rows)
{
    const Vector *v = &rows->columns[0];
    Status st = ST_OK;
    arena_reset(&c->scratch);
    if (c->converts) {
        vec_reset(&c->converted);
        st = fn_invoke(fx, &c->convert, &v, rows->sel, chunk_rows(rows), &c->converted);
        v = &c->converted;
    }
    return st != ST_OK ? st
                       : agg_update(fx, &c->call, &c->arena, c->state, c->call.state_bytes, NULL, &v, rows->sel,
                                    chunk_rows(rows));
}

static Status collect_value(Exec *e, ExecSubplan *s, FnCtx *fx, Collect *c)
{
    StrView *to = &s->answer.value.str;
    Status st = agg_finalize(fx, &c->call, c->state, c->call.state_bytes, 1, &c->result);
    if (st == ST_OK && vec_is_null(&c->result, 0)) { /* no rows */
        ArrayBuilder empty;
        Oid element = type_element(c->call.result.oid);
        array_builder_init(&empty, &c->arena, element);
        return array_builder_finish(&empty, e->cx, &s->answer_strings, to);
    }
    const StrView *v = vec_at(&c->result, 0);
    return st == ST_OK && !heap_str(&s->answer_strings, strview_ptr(v), v->len, to) ? ctx_nomem(e->cx, v->len) : st;
}

static Status run_array(Exec *e, ExecSubplan *s)
{
    Collect c = {0};
    FnCtx fx = {.cx = e->cx, .arena = &c.scratch, .facts = e->env->facts, .site_arena = &c.arena};
    Chunk *rows;
    ExecAnswer answer;
    arena_init(&c.arena, &e->budget, STRINGS_BYTES);
    arena_init(&c.scratch, &e->budget, STRINGS_BYTES);
    Status st = collect_open(e, &s->plan->root->types[0], &c);
    while (st == ST_OK && (st = op_next_of_query(s->root, &rows, &answer)) == ST_OK && answer == EXEC_OUTPUT) {
        st = collect_chunk(&fx, &c, rows);
    }
    s->answer.is_null = false;
    st = st == ST_OK ? collect_value(e, s, &fx, &c) : st;
    vec_done(&c.converted);
    vec_done(&c.result);
    arena_done(&c.scratch);
    arena_done(&c.arena);
    return st;
}

/*
 * A row looked at again meets the answers that the statement had before: they may be numbers taken from a sequence, or rows locked for it
 * (EvalPlanQualStart copies the values of InitPlans for the same reason). A parallel worker meets those of its leader.
 */
static bool was_answered(const Exec *e, ExecSubplan *s)
{
    const Exec *other = e->env->shared_pipeline != NULL ? e->env->shared_pipeline->exec : e->first;
    if (other == NULL || other->subplans == NULL || !subplan_is_constant(s->plan)) {
        return false;
    }
    const ExecSubplan *before = &other->subplans[s - e->subplans];
    if (before->known) {
        COUNT_PATH(subplan_answer_inherited);
        s->answer = before->answer;
        s->known = true;
    }
    return before->known;
}

static Status one_value(Exec *e, ExecSubplan *s)
{
    if (s->known || was_answered(e, s)) {
        return ST_OK;
    }
    if (e->is_on_trial && subplan_is_constant(s->plan)) {
        e->lacks = s->plan;
        return err_set(e->cx->err, ST_RETRY, NULL);
    }
    arena_reset(&s->answer_strings);
    Status st;
    switch (s->plan->kind) {
    case EXPR_SUBLINK_EXISTS: st = run_exists(s); break;
    case EXPR_SUBLINK_ARRAY: st = run_array(e, s); break;
    default: st = run_scalar(e, s); break;
    }
    s->known = s->has_last = st == ST_OK; /* after a failure it starts over */
    return st;
}

/* ---- ANY and ALL, row by row; ROW ---- */

/* The answer of (a, b) = (SELECT ...) is the test of its only row. */
static Status test_only_row(Exec *e, ExecSubplan *s, const Chunk *c, Answer *out)
{
    s->n_rows += chunk_rows(c);
    if (s->n_rows > 1) {
        return err_set(e->cx->err, ST_CARDINALITY_VIOLATION, NULL);
    }
    Status st = op_exprs_eval(&s->test, c, c->sel, 1);
    if (st == ST_OK) {
        const Vector *v = s->test.values[0];
        uint32_t row = sel_row(c->sel, 0);
        out->is_null = vec_is_null(v, row);
        out->value.b = !out->is_null && *(const uint8_t *)vec_at(v, row);
    }
    return st;
}

/* Tests the rows of one chunk. *out_decided: one of them settles the matter; otherwise answer->is_null says if any was unknown. */
static Status test_rows(Exec *e, ExecSubplan *s, const Chunk *c, bool deciding, Answer *io_answer, bool *out_decided)
{
    *out_decided = false;
    if (s->plan->kind == EXPR_SUBLINK_ROW) {
        return test_only_row(e, s, c, io_answer);
    }
    Status st = op_exprs_eval(&s->test, c, c->sel, chunk_rows(c));
    if (st != ST_OK) {
        return st;
    }
    const Vector *v = s->test.values[0];
    for (uint32_t i = 0; i < chunk_rows(c); i++) {
        uint32_t row = sel_row(c->sel, i);
        if (vec_is_null(v, row)) {
            io_answer->is_null = true;
        } else if (*(const uint8_t *)vec_at(v, row) == deciding) {
            *io_answer = (Answer){.value.b = deciding};
            *out_decided = true;
            return ST_OK;
        }
    }
    return ST_OK;
}

/* Reads all rows of a subquery without parameters, for any number of operands; of ROW a second one, which is an error already, is the last. */
static Status keep_rows(Exec *e, ExecSubplan *s)
{
    const Physical *root = s->plan->root;
    Chunk *c;
    ExecAnswer answer;
    if (s->read) {
        return ST_OK;
    }
    rows_free(s->rows);
    s->rows = NULL;
    uint32_t most = s->plan->kind == EXPR_SUBLINK_ROW ? 1 : UINT32_MAX;
    Status st = rows_new(s->root, root->types, root->n_columns, e->env->work_mem_bytes, &s->rows);
    while (st == ST_OK && (st = op_next_of_query(s->root, &c, &answer)) == ST_OK && answer == EXEC_OUTPUT) {
        st = rows_add(s->rows, c);
        if (chunk_rows(c) > most) {
            break;
        }
        most -= most < UINT32_MAX ? chunk_rows(c) : 0;
    }
    s->read = st == ST_OK;
    return st;
}

static Status test_kept(Exec *e, ExecSubplan *s, bool deciding, Answer *io_answer)
{
    COUNT_PATH(subplan_kept_rows);
    RowReader reader;
    Chunk *c;
    bool decided = false;
    Status st = rows_read_begin(s->rows, &reader);
    if (st != ST_OK) {
        return st;
    }
    while (!decided && (st = rows_read(&reader, &c)) == ST_OK && c != NULL) {
        st = test_rows(e, s, c, deciding, io_answer, &decided);
        if (st != ST_OK) {
            break;
        }
    }
    rows_read_end(&reader);
    return st;
}

static Status any_all(Exec *e, ExecSubplan *s, const Vector *const *inputs, uint32_t row, Answer *out)
{
    const PhysicalSubplan *p = s->plan;
    bool deciding = p->kind == EXPR_SUBLINK_ANY;
    for (uint32_t i = 0; i < p->n_operands; i++) {
        set_param(&e->exec[p->operands[i]], inputs[p->n_params + i], row);
    }
    op_exprs_restart(&s->test);
    *out = (Answer){.value.b = !deciding, .is_null = p->kind == EXPR_SUBLINK_ROW};
    s->n_rows = p->hashed ? s->n_rows : 0;
    if (p->n_params == 0) {
        Status st = keep_rows(e, s);
        return st == ST_OK ? test_kept(e, s, deciding, out) : st;
    }
    Chunk *c;
    ExecAnswer answer;
    bool decided = false;
    Status st = op_restart(s->root);
    s->root->wanted = p->varies ? 1 : UINT32_MAX;
    while (st == ST_OK && !decided && (st = op_next_of_query(s->root, &c, &answer)) == ST_OK && answer == EXEC_OUTPUT) {
        st = test_rows(e, s, c, deciding, out, &decided);
    }
    return st;
}

/* ---- ANY, hashed ---- */

/* The rows of sel where no key is NULL; returns how many. */
static uint32_t without_nulls(const Vector *const *keys, uint32_t n_keys, const uint16_t *sel, uint32_t n,
                              uint16_t *out)
{
    uint32_t k = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        bool any = false;
        for (uint32_t c = 0; c < n_keys; c++) {
            any |= vec_is_null(keys[c], row);
        }
        out[k] = (uint16_t)row;
        k += !any;
    }
    return k;
}

static Status add_keys(ExecSubplan *s, const Chunk *c)
{
    const PhysicalSubplan *p = s->plan;
    const Vector **keys = s->columns;
    for (uint32_t i = 0; i < p->n_operands; i++) {
        keys[i] = &c->columns[i];
    }
    uint32_t n = without_nulls(keys, p->n_operands, c->sel, chunk_rows(c), s->sel);
    s->any_null |= n < chunk_rows(c);
    s->n_rows += chunk_rows(c);
    return key_set_put(&s->keys, keys, s->sel, n);
}

/* Hashes the subquery's next rows, until it ends or `rows_max` have been read in all. */
static Status hash_next_rows(ExecSubplan *s, double rows_max)
{
    while (!s->read && (double)s->n_rows <= rows_max) {
        Chunk *c;
        ExecAnswer answer;
        TRY(op_next_of_query(s->root, &c, &answer));
        TRY(answer == EXEC_OUTPUT ? add_keys(s, c) : key_set_settle(&s->keys));
        s->read = answer != EXEC_OUTPUT;
    }
    return ST_OK;
}

/* Rows of several columns are kept, too: with a NULL in one of them another may still say no. */
static Status hash_rows(Exec *e, ExecSubplan *s)
{
    if (s->read || s->plan->n_operands == 1 || s->plan->null_is_false) {
        return hash_next_rows(s, HUGE_VAL);
    }
    RowReader reader;
    Chunk *c;
    TRY(keep_rows(e, s));
    s->read = false;
    TRY(rows_read_begin(s->rows, &reader));
    Status st;
    while ((st = rows_read(&reader, &c)) == ST_OK && c != NULL && (st = add_keys(s, c)) == ST_OK) {
    }
    rows_read_end(&reader);
    TRY(st);
    TRY(key_set_settle(&s->keys));
    s->read = true;
    return ST_OK;
}

static Status hashed_any(Exec *e, ExecSubplan *s, const Vector *const *inputs, const uint16_t *sel, uint32_t n,
                         Vector *out, uint32_t *out_row)
{
    COUNT_PATH(subplan_hashed);
    const PhysicalSubplan *p = s->plan;
    uint8_t *result = out->data;
    *out_row = sel_row(sel, 0);
    Status st = hash_rows(e, s);
    if (st != ST_OK) {
        return st;
    }
    uint32_t n_missing = 0;
    uint32_t n_keys = without_nulls(inputs, p->n_operands, sel, n, s->sel);
    st = key_set_missing(&s->keys, inputs, s->sel, n_keys, s->missing, &n_missing);
    for (uint32_t i = 0, k = 0, m = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        bool complete = k < n_keys && s->sel[k] == row;
        bool found = complete && (m == n_missing || s->missing[m] != row);
        k += complete;
        m += complete && !found;
        result[row] = found;
        if (found || p->null_is_false || s->n_rows == 0 || (complete && !s->any_null)) {
            continue;
        }
        Answer a = {.is_null = true};
        if (p->n_operands > 1) {
            st = any_all(e, s, inputs, row, &a);
            *out_row = row;
        }
        result[row] = a.value.b && !a.is_null;
        if (a.is_null) {
            vec_set_null(out, row);
        }
    }
    return st;
}

/* ---- EXISTS, by its reserve ---- */

/* Counts the work of the run that began at the mark `since`. */
static void count_run(const Exec *e, ExecSubplan *s, PageMark since)
{
    const PageMark now = page_mark(e->cx);
    s->work += MAX(COST_LOOKUP, (double)(now.hit - since.hit + now.read - since.read) * COST_PAGE_VISIT);
}

/*
 * Changes to the reserve once the runs have cost as much, with those that are sure to come for `rows_at_hand` more rows.
 * The estimate of its rows may be far too low. So they are hashed only as far as that work pays for them, and more of
 * them whenever it has doubled.
 */
static Status consider_reserve(Exec *e, ExecSubplan *s, uint32_t rows_at_hand)
{
    s->n_asked++;
    if (s->work < s->work_max || s->work < op_threshold(s->root, WORTH_HASHED_SUBQUERY)) {
        return ST_OK;
    }
    const uint32_t number = subplan_reserve(s->plan)->u.number;
    const PhysicalCost *whole = &e->plan->subplans[number].root->cost;
    const double work = s->work + s->work / (double)s->n_asked * rows_at_hand;
    if (work < threshold_scaled_cost(e->env->threshold_divisor, whole->total + whole->rows * COST_HASH_ROW)) {
        return ST_OK;
    }
    ExecSubplan *reserve = NULL;
    TRY(get_subplan(e, number, &reserve));
    TRY(hash_next_rows(reserve, work / (2 * COST_HASH_ROW)));
    COUNT_PATH_IF(subplan_reserve_put_off, !reserve->read);
    s->work_max = 2 * s->work;
    s->uses_reserve = reserve->read;
    return ST_OK;
}

static Status open_params(Exec *e, ExecSubplan *s)
{
    const PhysicalSubplan *p = s->plan;
    ValueType *types = ARENA_ARRAY(&e->arena, ValueType, p->n_params);
    s->sel = SCRATCH(&e->arena, uint16_t, e->env->vector_size);
    if (types == NULL || s->sel == NULL) {
        return ctx_nomem(e->cx, p->n_params * sizeof *types);
    }
    for (uint32_t i = 0; i < p->n_params; i++) {
        types[i] = e->plan->exec_params[p->params[i]];
    }
    return op_new_view(s->root, types, p->n_params, &s->params);
}

/* Answers the selected rows from number `first` on. */
static Status ask_reserve(Exec *e, ExecSubplan *s, const Vector *const *inputs, const uint16_t *sel, uint32_t first,
                          uint32_t n, Vector *out)
{
    COUNT_PATH(subplan_reserve);
    TRY(s->params == NULL ? open_params(e, s) : ST_OK);
    if (first > 0) {
        n -= first;
        for (uint32_t i = 0; i < n; i++) {
            s->sel[i] = (uint16_t)sel_row(sel, first + i);
        }
        sel = s->sel;
    }
    for (uint32_t i = 0; i < s->plan->n_params; i++) {
        vec_ref(&s->params->columns[i], inputs[i]);
    }
    s->params->count = sel_bound(sel, n);
    op_exprs_restart(&s->test);
    TRY(op_exprs_eval(&s->test, s->params, sel, n));
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        ((uint8_t *)out->data)[row] = *(const uint8_t *)vec_at(s->test.values[0], row);
    }
    return ST_OK;
}

/* ---- the expression's side ---- */

static Status put_answer(Exec *e, const ExecSubplan *s, const Answer *a, Vector *out, uint32_t row)
{
    if (a->is_null) {
        vec_set_null(out, row);
        return ST_OK;
    }
    if (out->phys == P_STR && s->plan->n_params > 0) { /* the next parameters free it */
        const StrView *v = &a->value.str;
        return heap_str(&out->heap, strview_ptr(v), v->len, (StrView *)out->data + row) ? ST_OK
                                                                                        : ctx_nomem(e->cx, v->len);
    }
    size_t bytes = phys_bytes((PhysType)out->phys);
    memcpy((char *)out->data + row * bytes, &a->value, bytes);
    return ST_OK;
}

static Status run_for_row(Exec *e, ExecSubplan *s, const Vector *const *inputs, uint32_t row, Answer *out)
{
    TRY(bind_params(e, s, inputs, row));
    if (s->plan->n_operands > 0) {
        return any_all(e, s, inputs, row, out);
    }
    const bool may_change = subplan_reserve(s->plan) != NULL && !s->known;
    const PageMark since = may_change ? page_mark(e->cx) : (PageMark){0};
    const bool is_new = !s->known;
    TRY(one_value(e, s));
    if (is_new && s->plan->n_params == 0) {
        long_cache_note_answer(&e->long_values);
    }
    *out = s->answer;
    if (may_change) {
        count_run(e, s, since);
    }
    return ST_OK;
}

static PhysType phys_of_answer(const PhysicalSubplan *p)
{
    return p->kind == EXPR_SUBLINK_SCALAR  ? (PhysType)p->root->types[0].phys
           : p->kind == EXPR_SUBLINK_ARRAY ? P_STR
                                           : P_BOOL;
}

static Status answer_row(Exec *e, ExecSubplan *s, const Vector *const *inputs, uint32_t row, Answer *out)
{
    if (s->memo != NULL && memo_find(s->memo, inputs, s->plan->n_params + s->plan->n_operands, row)) {
        COUNT_PATH(subplan_remembered);
        const ExprParam earlier = memo_value(s->memo);
        *out = (Answer){.value = earlier.value, .is_null = earlier.is_null};
        return ST_OK;
    }
    TRY(run_for_row(e, s, inputs, row, out));
    if (s->memo != NULL) {
        memo_keep_value(s->memo, &(ExprParam){.value = out->value, .is_null = out->is_null}, phys_of_answer(s->plan));
    }
    return ST_OK;
}

Status exec_subplan_compute(Exec *e, const PhysicalSubplan *constant)
{
    ExecSubplan *s = NULL;
    Answer unused;
    ASSERT(subplan_is_constant(constant));
    Status st = get_subplan(e, (uint32_t)(constant - e->plan->subplans), &s);
    return st != ST_OK ? st : answer_row(e, s, NULL, 0, &unused);
}

Status subplan_put_answer(void *exec, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const ExecSubplan *all = ((const Exec *)exec)->subplans;
    const ExecSubplan *s = e->kind == EXPR_SUBPLAN && all != NULL ? &all[e->u.number] : NULL;
    if (s == NULL || !s->known || !subplan_is_constant(s->plan) ||
        (e->type.phys == P_STR && !s->answer.is_null && is_long_ref(&s->answer.value.str))) {
        *out = e;
        return ST_OK;
    }
    return expr_const(b, &e->type, s->answer.is_null ? NULL : &s->answer.value, -1, out);
}

Status exec_subplan_is_false(void *arg, uint32_t number, bool *out_is_false)
{
    Exec *e = arg;
    ExecSubplan *s = NULL;
    *out_is_false = false;
    if (e->plan->subplans[number].hashed) {
        TRY(get_subplan(e, number, &s));
        TRY(hash_rows(e, s));
        *out_is_false = s->n_rows == 0;
    }
    return ST_OK;
}

Status exec_subplan(void *arg, uint32_t number, const Vector *const *inputs, const uint16_t *sel, uint32_t n,
                    Vector *out, uint32_t *out_row)
{
    Exec *e = arg;
    ExecSubplan *s = NULL;
    *out_row = sel_row(sel, 0);
    Status st = get_subplan(e, number, &s);
    if (st != ST_OK) {
        return st;
    }
    if (s->plan->hashed) {
        return hashed_any(e, s, inputs, sel, n, out, out_row);
    }
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        if (s->uses_reserve) {
            return ask_reserve(e, s, inputs, sel, i, n, out);
        }
        uint32_t row = sel_row(sel, i);
        Answer a;
        *out_row = row;
        st = answer_row(e, s, inputs, row, &a);
        if (st == ST_OK) {
            st = put_answer(e, s, &a, out, row);
        }
        if (st == ST_OK && subplan_reserve(s->plan) != NULL) {
            st = consider_reserve(e, s, n - 1 - i);
        }
    }
    return st;
}
