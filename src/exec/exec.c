/*
 * exec/exec.c: making the operators of a plan, and driving them.
 *
 * Key idea: no recursion over the plan while it runs. The driver stands at one operator; when that wants input it goes down to the
 * child, when the child has output it goes up with the chunk. Where it stands is written in the operators (`waiting`), so
 * an execution that was left after any answer is entered again from its root, by whichever thread.
 */
#include "exec/exec_int.h"

#include "base/testing/code_paths.h"
#include "base/guard.h"
#include "base/try.h"
#include "exec/foreign/foreign.h"
#include "exec/long_values/computed.h"
#include "exec/long_values/outlet.h"
#include "exec/order_check.h"
#include "exec/parallel/gather.h"
#include "exec/parallel/pipeline.h"
#include "exec/repeat/keyed_scan.h"
#include "expr/failure.h"
#include "exec/resting.h"
#include "exec/switch/meter.h"
#include "os/thread.h"
#include "txn/ctid/watch.h"
#include "types/user_fn.h"

enum { ARENA_BYTES = 4096, REST_BYTES = 512 * 1024 };
/* Whole vectors cost about as much to make as so many short chunks cost to pass on. */
enum { SHORT_VECTOR_ROWS = 64, SHORT_CHUNKS_MAX = 512 };

/* ---- making operators ---- */

/* Each node may have a gather or a keyed scan above it. */
static size_t ops_max(const Exec *e)
{
    return (size_t)e->plan->n_nodes * 2;
}

static Status make(Exec *e, const Physical *node, const OpClass *class, Op *const child[2], uint32_t first, Op **out_op)
{
    ASSERT(class != NULL);
    Arena *arena = e->ops_arena != NULL ? e->ops_arena : &e->arena;
    Op *op = ARENA_NEW(arena, Op);
    void *state = class->state_bytes == 0 ? NULL : arena_alloc0(arena, class->state_bytes);
    if (op == NULL || (state == NULL && class->state_bytes != 0)) {
        return ctx_nomem(e->cx, class->state_bytes);
    }
    const bool is_extra = child[0] != NULL && child[0]->node == node;
    ASSERT(node->id < e->plan->n_nodes && (e->ops[node->id] == NULL || is_extra) && e->n_ops < ops_max(e));
    *op = (Op){.exec = e,
               .node = node,
               .class = class,
               .state = state,
               .arena = e->ops_arena,
               .capacity = child[0] == NULL && e->leaf_capacity > 0 ? e->leaf_capacity : e->env->vector_size,
               .wanted = UINT32_MAX,
               .first = first};
    for (int i = 0; i < 2; i++) {
        op->child[i] = child[i];
        if (child[i] != NULL) {
            child[i]->parent = op;
        }
    }
    op->number = e->n_ops;
    e->order[e->n_ops++] = op;
    if (!is_extra) {
        e->ops[node->id] = op;
        op->stats = e->workers_stats != NULL ? e->workers_stats[node->id] : op->stats;
    }
    *out_op = op;
    TRY(class->open == NULL ? ST_OK : class->open(op));
    return node->order.n_checked > 0 ? order_check_open(op) : ST_OK;
}

/* Which operators without a node of their own may be put above a node. */
typedef enum Place {
    PLACE_FREE,        /* a gather or a keyed scan */
    PLACE_SERIAL,      /* a keyed scan */
    PLACE_IN_PIPELINE, /* none, but above its right child both */
    PLACE_PLAIN,       /* none */
} Place;

static Status make_tree(Exec *e, const Physical *root, Place place, Op **out_op)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(e->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    uint32_t first = e->n_ops;
    Op *child[2] = {NULL, NULL};
    if (root->is_partner && exec_pin_of(e, root) != NULL) {
        return make(e, root, &op_partner, child, first, out_op);
    }
    if (place <= PLACE_SERIAL && keyed_scan_suits(e, root)) {
        TRY(make_tree(e, root, PLACE_PLAIN, &child[0]));
        return make(e, root, &op_keyed_scan, child, first, out_op);
    }
    if (place == PLACE_FREE && pipeline_is_parallel(e, root)) {
        TRY(make_tree(e, root, PLACE_IN_PIPELINE, &child[0]));
        return make(e, root, &op_gather, child, first, out_op);
    }
    if (root->left != NULL) {
        TRY(make_tree(e, root->left, place, &child[0]));
    }
    if (root->right != NULL && exec_lender(e, root) == NULL) {
        TRY(make_tree(e, root->right, place == PLACE_IN_PIPELINE ? PLACE_FREE : place, &child[1]));
    }
    return make(e, root, op_class(root), child, first, out_op);
}

static bool may_be_parallel(const Exec *e)
{
    return e->env->parallel.helpers > 0 && e->env->vector_size > 1 && e->pinned == NULL;
}

Status op_tree(Exec *e, const Physical *root, Op **out_op)
{
    return make_tree(e, root, may_be_parallel(e) ? PLACE_FREE : PLACE_SERIAL, out_op);
}

Status op_tree_serial(Exec *e, const Physical *root, Op **out_op)
{
    return make_tree(e, root, PLACE_SERIAL, out_op);
}

Status op_tree_plain(Exec *e, const Physical *root, Op **out_op)
{
    return make_tree(e, root, PLACE_PLAIN, out_op);
}

/* ---- driving them ---- */

static ExecPages all_pages(const Exec *e)
{
    ExecPages p = exec_pages(e->cx);
    p.temp_read_bytes = e->temp_read_bytes;
    p.temp_written_bytes = e->temp_written_bytes;
    return p;
}

static void ask(Op *op)
{
    if (!op->started) {
        op->started = true;
        op->stats.loops++;
        if (COUNTS_CODE_PATHS) {
            op_class_count_run(op->class);
        }
    }
    if (op->exec->take_times) {
        op->asked_us = os_monotonic_us();
    }
    if (op->exec->take_pages) {
        op->asked_pages = all_pages(op->exec);
    }
}

static void add_pages(ExecPages *to, ExecPages now, const ExecPages *before)
{
    to->hit += now.hit - before->hit;
    to->read += now.read - before->read;
    to->temp_read_bytes += now.temp_read_bytes - before->temp_read_bytes;
    to->temp_written_bytes += now.temp_written_bytes - before->temp_written_bytes;
    to->wal_records += now.wal_records - before->wal_records;
    to->wal_bytes += now.wal_bytes - before->wal_bytes;
}

static void note_effort(Op *op)
{
    if (op->exec->take_times) {
        int64_t us = os_monotonic_us() - op->asked_us;
        op->stats.total_us += us;
        op->stats.startup_us += op->answered ? 0 : us;
    }
    if (op->exec->take_pages) {
        add_pages(&op->stats.pages, all_pages(op->exec), &op->asked_pages);
    }
}

static void note_answer(Op *op, uint32_t rows)
{
    op->stats.rows += rows;
    note_effort(op);
    op->answered = true;
}

/* All operators from `top` down to this one have worked, and will be asked again. */
static void note_block(Op *op, const Op *top)
{
    for (note_effort(op); op != top; note_effort(op)) {
        op = op->parent;
    }
}

static Status step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    if (op->done) {
        *out_answer = EXEC_DONE;
        return ST_OK;
    }
    Status st = ctx_poll(op->exec->cx);
    if (UNLIKELY(op->n_sliced > 0)) {
        *out_answer = EXEC_OUTPUT;
        return st;
    }
    TRY(st);
    return meter_is_running(op->exec) ? meter_step(op, in, out_answer) : op->class->step(op, in, out_answer);
}

/* Hands the answer of the child that was asked to its parent. */
static Op *go_up(Op *op, bool ended)
{
    Op *parent = op->parent;
    ASSERT(parent->waiting && parent->child[parent->wants] == op);
    parent->waiting = false;
    parent->ended[parent->wants] = ended;
    return parent;
}

Status op_next(Op *top, Chunk **out_chunk, ExecAnswer *out_answer)
{
    Op *op = top;
    const Chunk *in = NULL;
    if (!os_stack_ok(OS_STACK_RESERVE)) { /* operators run others on their own, and expressions run subplans */
        return err_set(top->exec->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    ask(top);
    for (bool has_stepped = false;; has_stepped = true) {
        while (op->waiting) {
            op = op->child[op->wants];
            ask(op);
        }
        if (UNLIKELY(top->may_pause) && has_stepped && in == NULL && meter_turn_is_over(top->exec)) {
            note_block(op, top);
            *out_chunk = NULL;
            *out_answer = EXEC_BLOCKED;
            return ST_OK;
        }
        ExecAnswer answer = EXEC_DONE;
        Status st = step(op, in, &answer);
        if (st != ST_OK) {
            return st;
        }
        in = NULL;
        if (answer == EXEC_INPUT) {
            ASSERT(op->child[op->wants] != NULL && !op->ended[op->wants]);
            op->waiting = true;
            continue;
        }
        if (answer == EXEC_OUTPUT && op->out->count >= SHORT_VECTOR_ROWS && ++op->exec->n_full_chunks == SHORT_CHUNKS_MAX) {
            atomic_store(&op->exec->plan->is_short, false);
        }
        if (answer == EXEC_OUTPUT && chunk_rows(op->out) == 0) {
            continue;
        }
        Chunk *out = answer == EXEC_OUTPUT ? op->out : NULL;
        if (out != NULL && exec_met_long_values(op->exec)) {
            TRY(outlet_next(op, &out));
        } else { /* references have no order */
            ASSERT_SLOW(out == NULL || op->last_keys == NULL || order_check_output(op));
        }
        if (answer != EXEC_BLOCKED) {
            note_answer(op, out != NULL ? chunk_rows(out) : 0);
            op->done = answer == EXEC_DONE;
        } else {
            note_block(op, top);
        }
        if (op == top || answer == EXEC_BLOCKED) {
            *out_chunk = out;
            *out_answer = answer;
            return ST_OK;
        }
        in = out;
        op = go_up(op, answer == EXEC_DONE);
    }
}

static Status fail_again(const Op *root)
{
    err_copy(root->exec->cx->err, root->failure);
    return root->failure->status;
}

Status op_next_of_query(Op *root, Chunk **out_chunk, ExecAnswer *out_answer)
{
    Exec *e = root->exec;
    *out_answer = EXEC_DONE;
    TRY(root->failure != NULL ? fail_again(root) : ST_OK);
    const Status st = op_next(root, out_chunk, out_answer);
    if (st != ST_OK) { /* The caller may put off the error and ask again, but the operators have lost rows. */
        root->failure = ARENA_NEW(&e->arena, Error);
        if (root->failure == NULL) {
            err_clear(e->cx->err);
            return ctx_nomem(e->cx, sizeof(Error));
        }
        err_copy(root->failure, e->cx->err);
        root->failure->status = st;
    }
    return st;
}

static void to_start(Op *op)
{
    op->ended[0] = op->ended[1] = false;
    op->n_sliced = 0;
    op->waiting = op->started = op->answered = op->done = op->has_range = false;
}

Status op_restart(Op *top)
{
    Exec *e = top->exec;
    TRY(top->failure != NULL ? fail_again(top) : ST_OK);
    for (uint32_t i = top->first; i <= top->number; i++) {
        Op *op = e->order[i];
        if (!op->started) {
            continue;
        }
        ASSERT(op->node->kind != PHYSICAL_MODIFY && op->node->kind != PHYSICAL_ROUTE); /* rows change only once */
        to_start(op);
        Status st = op->class->restart == NULL ? ST_OK : op->class->restart(op);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

bool op_renew_by_restart(Op *op)
{
    return op->class->restart == NULL || op->class->restart(op) == ST_OK;
}

/* ---- chunks and expressions of operators ---- */

Status op_new_chunk(Op *op, const ValueType *types, uint32_t n, Chunk **out_chunk)
{
    Exec *e = op->exec;
    Chunk *c = ARENA_NEW(op_arena(op), Chunk);
    if (c == NULL || !chunk_init(c, types, n, op->capacity, op_arena(op))) {
        return ctx_nomem(e->cx, (size_t)n * op->capacity * sizeof(uint64_t));
    }
    *out_chunk = c;
    return ST_OK;
}

Status op_new_view(Op *op, const ValueType *types, uint32_t n, Chunk **out_chunk)
{
    Exec *e = op->exec;
    Chunk *c = ARENA_NEW(op_arena(op), Chunk);
    Vector *columns = ARENA_ARRAY(op_arena(op), Vector, n);
    if (c == NULL || columns == NULL) {
        return ctx_nomem(e->cx, n * sizeof *columns);
    }
    for (uint32_t i = 0; i < n; i++) {
        columns[i].phys = types[i].phys;
        columns[i].capacity = op->capacity;
    }
    *c = (Chunk){.columns = columns, .ncolumns = n, .capacity = op->capacity};
    *out_chunk = c;
    return ST_OK;
}

void chunk_rest(const Chunk *in, uint32_t first, uint16_t *sel, Chunk *out_rest)
{
    const uint32_t n = chunk_rows(in) - first;
    for (uint32_t i = 0; i < n; i++) {
        sel[i] = (uint16_t)sel_row(in->sel, first + i);
    }
    *out_rest = *in;
    out_rest->sel = sel;
    out_rest->sel_count = n;
}

static ExprVisit note_subplan(void *arg, const Expr *e)
{
    OpExprs *x = arg;
    if (e->kind == EXPR_SUBPLAN) {
        x->subplans_first = e->u.number < x->subplans_first ? e->u.number : x->subplans_first;
        x->subplans_end = e->u.number < x->subplans_end ? x->subplans_end : e->u.number + 1;
    }
    return e->facts & EXPR_HAS_SUBLINK ? EXPR_DESCEND : EXPR_SKIP;
}

static ExprVisit find_paced(void *arg, const Expr *e)
{
    OpExprs *x = arg;
    if (expr_is_leakproof(e) || !(e->facts & EXPR_HAS_COLUMN)) {
        return EXPR_SKIP;
    }
    const UserFn *routine = e->kind == EXPR_CALL ? user_fn(e->u.call->call.fn) : NULL;
    x->is_paced |= (routine != NULL && user_fn_has_body(routine)) ||
                   (e->kind == EXPR_SUBPLAN && x->exec->plan->subplans[e->u.number].n_params > 0);
    return EXPR_DESCEND;
}

Status op_exprs_open(Op *op, const PhysicalExprs *exprs, uint32_t capacity, OpExprs *out)
{
    Exec *e = op->exec;
    *out = (OpExprs){.exprs = exprs, .exec = e, .in_turn = exprs->in_turn, .subplans_first = UINT32_MAX};
    for (uint32_t i = 0; i < exprs->n; i++) {
        if (exprs->exprs[i]->facts & EXPR_HAS_VOLATILE) {
            out->is_volatile = out->is_paced = true;
            TRY(expr_walk(exprs->exprs[i], note_subplan, out, e->cx->err));
        } else if (!expr_is_leakproof(exprs->exprs[i])) {
            TRY(expr_walk(exprs->exprs[i], find_paced, out, e->cx->err));
        }
    }
    if (exprs->n == 0) {
        return ST_OK;
    }
    out->values = ARENA_ARRAY(op_arena(op), const Vector *, exprs->n);
    if (out->values == NULL) {
        return ctx_nomem(e->cx, exprs->n * sizeof *out->values);
    }
    TRY(expr_state_new(e->cx, exprs->program, &e->expr, capacity, op_arena(op), &out->state));
    return expr_bound_slices(out->state, op_threshold(op, EXPR_SLICE_BYTES_MAX));
}

/* What is the same for all rows, such as a setting, may have been changed for the row before. */
static void begin_turn(const OpExprs *x)
{
    if (UNLIKELY(x->in_turn)) {
        expr_params_changed(x->state);
    }
}

Status op_exprs_eval(OpExprs *x, const Chunk *in, const uint16_t *sel, uint32_t n)
{
    if (x->state == NULL) {
        return ST_OK;
    }
    begin_turn(x);
    return expr_project(x->state, in, in == NULL ? NULL : sel, in == NULL ? 1 : n, x->values);
}

Status op_exprs_eval_slice(OpExprs *x, const Chunk *in, const uint16_t *sel, uint32_t *io_n)
{
    if (x->state == NULL) {
        return ST_OK;
    }
    begin_turn(x);
    return expr_project_slice(x->state, in, sel, io_n, x->values);
}

Status op_exprs_eval_one(OpExprs *x, uint32_t i, const Chunk *in, const uint16_t *sel, uint32_t n)
{
    if (i > 0) {
        return expr_eval_next(x->state, i, sel, n, &x->values[i]);
    }
    begin_turn(x);
    return expr_eval(x->state, in, sel, n, &x->values[0]);
}

/* out_sel NULL: all values, for which *io_n may be lowered to one slice; otherwise a condition. */
static STATUS eval_first(OpExprs *x, const Chunk *in, const uint16_t *sel, uint32_t *io_n, uint16_t *out_sel,
                         uint32_t *out_passed)
{
    begin_turn(x);
    return out_sel == NULL ? expr_project_slice(x->state, in, sel, io_n, x->values)
                           : expr_filter(x->state, in, sel, *io_n, out_sel, out_passed);
}

/* Only what a value is to blame for goes away with its row, and only what has no effects may be evaluated again. */
static bool may_come_later(const OpExprs *x, Status st)
{
    return !x->is_volatile && expr_is_row_error(st) && !expr_failure_has_effects(x->state);
}

/* Halving finds the first row that fails, whichever expression it fails in; the error is then that row's, too. */
static STATUS eval_before_error(OpExprs *x, const Chunk *in, const uint16_t *sel, uint32_t *io_n, uint16_t *out_sel,
                                uint32_t *out_passed)
{
    Error *err = x->exec->cx->err;
    uint32_t good = 0;
    Status st = eval_first(x, in, sel, io_n, out_sel, out_passed);
    if (st == ST_OK || !may_come_later(x, st)) {
        return st;
    }
    for (uint32_t bad = *io_n; bad > good + 1;) {
        const uint32_t n = *io_n = good + (bad - good) / 2;
        err_clear(err);
        st = eval_first(x, in, sel, io_n, out_sel, out_passed);
        if (st == ST_OK ? *io_n < n : *io_n <= 1 || !may_come_later(x, st)) { /* A shorter slice ends before the error. */
            return st;
        }
        *(st == ST_OK ? &good : &bad) = *io_n;
    }
    if (good == 0) {
        return st;
    }
    err_clear(err);
    COUNT_PATH(error_put_off);
    *io_n = good;
    return eval_first(x, in, sel, io_n, out_sel, out_passed);
}

Status op_exprs_project(OpExprs *x, const Chunk *in, const uint16_t *sel, uint32_t *io_n)
{
    return x->state == NULL ? ST_OK : eval_before_error(x, in, sel, io_n, NULL, NULL);
}

Status op_exprs_filter(OpExprs *x, const Chunk *in, const uint16_t *sel, uint32_t *io_n, uint16_t *out_sel,
                       uint32_t *out_passed)
{
    ASSERT(sel != out_sel);
    return eval_before_error(x, in, sel, io_n, out_sel, out_passed);
}

void op_exprs_restart(OpExprs *x)
{
    if (x->state != NULL) {
        expr_params_changed(x->state);
        expr_forget_rest(x->state);
        exec_subplans_restart(x->exec, x->subplans_first, x->subplans_end);
    }
}

void op_exprs_end(OpExprs *x)
{
    expr_state_free(x->state);
    x->state = NULL;
}

Status op_exprs_value(OpExprs *x, uint32_t i, ExprValue *out_value, bool *out_is_null)
{
    ASSERT(i < x->exprs->n);
    Status st = op_exprs_eval(x, NULL, NULL, 1);
    if (st == ST_OK) {
        const Vector *v = x->values[i];
        *out_is_null = vec_is_null(v, 0);
        memcpy(out_value, vec_at(v, 0), phys_bytes((PhysType)v->phys));
    }
    return st;
}

/* ---- an execution ---- */

/* is_short is never set again, so workers and second looks get the size of the execution whose `env` they copy. */
static uint32_t vector_size_for(const Exec *e, const ExecEnv *env)
{
    return env->vector_size > SHORT_VECTOR_ROWS && atomic_load(&e->plan->is_short) ? SHORT_VECTOR_ROWS : env->vector_size;
}

static void take_env(Exec *e, const ExecEnv *env, uint32_t vector_size)
{
    e->own_env = *env;
    e->own_env.vector_size = vector_size;
    e->n_full_chunks = 0;
    e->n_ctid_aliases = env->txn != NULL ? ctid_alias_count(env->txn) : 0;
    e->env = &e->own_env;
    e->cx = env->cx;
    e->long_values.cx = env->cx;
    e->long_values.txn = env->txn;
    e->expr.facts = env->facts;
    e->expr.params = env->params;
    e->expr.nparams = env->n_params;
    for (uint32_t i = 0; i < e->plan->n_exec_params; i++) {
        e->exec[i].is_null = true;
    }
}

static Status start(Exec *e, const ExecEnv *env, const Physical *root)
{
    PhysicalPlan *p = e->plan;
    e->ops = ARENA_ARRAY(&e->arena, Op *, p->n_nodes);
    e->order = ARENA_ARRAY(&e->arena, Op *, ops_max(e));
    e->exec = ARENA_ARRAY(&e->arena, ExprParam, p->n_exec_params);
    if (e->ops == NULL || e->order == NULL || e->exec == NULL) {
        return ctx_nomem(e->cx, p->n_nodes * sizeof *e->ops);
    }
    e->expr = (ExprEnv){.exec = e->exec,
                        .nexec = p->n_exec_params,
                        .subplan = exec_subplan,
                        .subplan_is_false = exec_subplan_is_false,
                        .subplan_arg = e};
    e->expr.met_long_values = &p->met_long_values;
    e->expr.long_values = &e->long_values;
    e->long_values.tally = e->tally;
    e->long_values.budget = &e->budget;
    take_env(e, env, vector_size_for(e, env));
    return op_tree(e, root, &e->root);
}

Status exec_start_at(const ExecEnv *env, PhysicalPlan *plan, const Physical *root, ExecPinned *pins, Exec **out_exec)
{
    ASSERT(env->vector_size > 0 && env->vector_size <= VECTOR_SIZE);
    Ctx *cx = env->cx;
    Exec *e = mem_alloc0(cx->budget, sizeof *e);
    if (e == NULL) {
        return ctx_nomem(cx, sizeof *e);
    }
    e->cx = cx;
    e->plan = plan_hold(plan);
    budget_init(&e->budget, "execution", cx->budget, 0, BUDGET_QUANTUM);
    arena_init(&e->arena, &e->budget, ARENA_BYTES);
    e->pinned = pins;
    e->tally = env->tally;
    if (e->tally != NULL) {
        e->tally->users++;
    }
    Status st = GUARDED(cx, start(e, env, root));
    if (st != ST_OK) {
        exec_free(e);
        return st;
    }
    *out_exec = e;
    return ST_OK;
}

static bool is_after_snapshot(const ExecEnv *env, Ts time)
{
    return time.v != 0 && txn_snapshot_ts(env->txn).v != TS_NONE.v && txn_snapshot_ts(env->txn).v < time.v;
}

/* The session has locked the partitions and children that the run may read. */
static bool is_left_out(const ExecEnv *env, const LogicalStatement *l, const CatRelation *rel)
{
    if (l->late_env == NULL || rel->n_parents == 0) {
        return false;
    }
    const LockTag tag = lock_tag_table(env->view->database, rel->oid);
    return !lock_held(txn_lock_owner(env->txn), &tag, LOCK_ACCESS_SHARE);
}

/* A table that the statement reads and that was filled after its snapshot; NULL = none. *io_latest rises to each such time. */
static const CatRelation *newer_table(const ExecEnv *env, const LogicalStatement *l, Ts *io_latest)
{
    for (uint32_t i = 0; l != NULL && i < l->n_relations; i++) {
        const Ts filled_at = l->relations[i]->filled_at;
        if (UNLIKELY(filled_at.v != TS_NONE.v) && l->wanted[i] != ACL_INSERT) {
            *io_latest = filled_at.v > io_latest->v ? filled_at : *io_latest;
            if (is_after_snapshot(env, filled_at) && !is_left_out(env, l, l->relations[i])) {
                return l->relations[i];
            }
        }
    }
    return NULL;
}

Status exec_start(const ExecEnv *env, PhysicalPlan *plan, Exec **out_exec)
{
    Ts latest = {0};
    const CatRelation *newer = newer_table(env, plan->statement, &latest);
    if (newer != NULL) {
        const Status st = err_set(env->cx->err, ST_SERIALIZATION_FAILURE,
                                  "could not serialize access because table \"%s\" has been rewritten", newer->name);
        err_hint(env->cx->err, "The transaction might succeed if retried.");
        return st;
    }
    TRY(exec_start_at(env, plan, plan->root, NULL, out_exec));
    (*out_exec)->filled_at = latest;
    if (plan->statement != NULL) { /* the columns behind the client's were for filters and sorts */
        (*out_exec)->root->n_unread = plan->root->n_columns - plan->output.n;
    }
    return ST_OK;
}

void exec_want(Exec *e, uint32_t rows)
{
    ASSERT(rows > 0);
    e->root->wanted = rows;
}

static Status next_chunk(Exec *e, Chunk **out_chunk, ExecAnswer *out_answer)
{
    if (UNLIKELY(e->work_max > 0)) {
        return meter_run_limited(e, out_chunk, out_answer);
    }
    Status st = UNLIKELY(e->root->failure != NULL) ? fail_again(e->root) : op_next(e->root, out_chunk, out_answer);
    /* A second look at a row (pinned) must not change tables a second time. */
    bool finishes = st == ST_OK && *out_answer == EXEC_DONE && e->plan->n_ctes > 0 && e->pinned == NULL;
    return finishes ? exec_ctes_finish(e) : st;
}

Status exec_next(Exec *e, Chunk **out_chunk, ExecAnswer *out_answer)
{
    return GUARDED(e->cx, next_chunk(e, out_chunk, out_answer));
}

void exec_follow_settings(Exec *e, uint64_t serial)
{
    e->expr.settings_serial = serial;
}

void exec_feed(Exec *e, const Chunk *rows)
{
    ASSERT(e->fed == NULL && !e->fed_all);
    e->fed = rows;
    e->fed_all = rows == NULL;
}

uint64_t exec_rows_changed(const Exec *e)
{
    return e->rows_changed;
}

static Status end_operators(Exec *e, volatile uint32_t *io_left)
{
    while (*io_left > 0) {
        Op *op = e->order[--*io_left];
        outlet_free(op);
        if (op->class->end != NULL) {
            op->class->end(op);
        }
    }
    exec_subplans_end(e);
    exec_ctes_end(e);
    return ST_OK;
}

void exec_free(Exec *e)
{
    if (e == NULL) {
        return;
    }
    /* If an assertion fails in one operator, the guard's owner remembers it, and the others still close their files. */
    volatile uint32_t left = e->n_ops; /* It is read after the guard has jumped back. */
    do {
        (void)GUARDED(e->cx, end_operators(e, &left));
    } while (left > 0);
    if (e->tally != NULL) {
        e->tally->users--;
    }
    long_cache_clear(&e->long_values);
    foreign_places_end(e);
    arena_done(&e->arena);
    budget_done(&e->budget);
    plan_release(e->plan);
    mem_free(e->cx->budget, e, sizeof *e);
}

bool exec_rest(Exec *e)
{
    if (e->take_times || e->take_pages) {
        return false;
    }
    for (uint32_t i = 0; i < e->n_ops; i++) {
        Op *op = e->order[i];
        to_start(op);
        if (op->failure != NULL || op->class->renew == NULL || !op->class->renew(op)) {
            return false;
        }
    }
    if ((e->subplans != NULL && !exec_subplans_renew(e)) || (e->ctes != NULL && !exec_ctes_renew(e))) {
        return false;
    }
    long_cache_clear(&e->long_values); /* L3 */
    e->used_columns = NULL;
    budget_trim(&e->budget);
    return budget_used(&e->budget) <= REST_BYTES;
}

void exec_trim(Exec *e)
{
    budget_trim(&e->budget);
}

size_t exec_resting_bytes(const Exec *e)
{
    return sizeof *e + budget_used(&e->budget);
}

bool exec_again(Exec *e, const ExecEnv *env)
{
    const ExecEnv *old = &e->own_env;
    if (old->vector_size != vector_size_for(e, env) || old->work_mem_bytes != env->work_mem_bytes ||
        old->all_hashes_equal != env->all_hashes_equal || old->spill_always != env->spill_always ||
        old->capture_serial != env->capture_serial || old->parallel.helpers != env->parallel.helpers ||
        old->parallel.forced != env->parallel.forced || old->threshold_divisor != env->threshold_divisor ||
        is_after_snapshot(env, e->filled_at)) {
        return false;
    }
    take_env(e, env, old->vector_size);
    COUNT_PATH(execution_reused);
    e->rows_changed = 0;
    return true;
}

/* ---- statistics ---- */

void exec_take_times(Exec *e)
{
    e->take_times = true;
}

void exec_take_pages(Exec *e)
{
    e->take_pages = true;
}

ExecPages exec_pages(const Ctx *cx)
{
    const Tally *t = cx->tally;
    return t == NULL ? (ExecPages){0}
                     : (ExecPages){.hit = count_read(&t->counts[COUNT_PAGES_HIT]),
                                   .read = count_read(&t->counts[COUNT_PAGES_READ]),
                                   .wal_records = count_read(&t->counts[COUNT_WAL_RECORDS]),
                                   .wal_bytes = count_read(&t->counts[COUNT_WAL_BYTES])};
}

const ExecNodeStats *exec_node_stats(const Exec *e, uint32_t node)
{
    static const ExecNodeStats never_run;
    ASSERT(node < e->plan->n_nodes);
    return e->ops[node] != NULL ? &e->ops[node]->stats : e->workers_stats != NULL ? &e->workers_stats[node] : &never_run;
}

void exec_add_stats(Exec *e, uint32_t node, const ExecNodeStats *stats)
{
    if (e->ops[node] == NULL && e->workers_stats == NULL) {
        e->workers_stats = ARENA_ARRAY(&e->arena, ExecNodeStats, e->plan->n_nodes);
    }
    ExecNodeStats *to = e->ops[node] != NULL ? &e->ops[node]->stats : e->workers_stats != NULL ? &e->workers_stats[node] : NULL;
    if (to == NULL) { /* figures are not worth an error */
        return;
    }
    to->rows += stats->rows;
    to->loops += stats->loops;
    to->parts_read += stats->parts_read;
    to->lookups += stats->lookups;
    to->cache_hits += stats->cache_hits;
    to->cache_misses += stats->cache_misses;
    to->hashed += stats->hashed;
    to->sorted += stats->sorted;
    to->swapped += stats->swapped;
    to->switched += stats->switched;
    to->runtime_filters = stats->runtime_filters > to->runtime_filters ? stats->runtime_filters : to->runtime_filters;
    to->spilled_bytes += stats->spilled_bytes;
    to->rows_removed += stats->rows_removed;
    to->rows_rejected += stats->rows_rejected;
    to->rows_failed_recheck += stats->rows_failed_recheck;
    to->startup_us += stats->startup_us;
    to->total_us += stats->total_us;
    add_pages(&to->pages, stats->pages, &(ExecPages){0});
}
