/*
 * exec/cte.c: WITH queries that are computed once, and recursive ones.
 *
 * Key idea: a WITH query with a single reader that never starts over is no different from a subquery: its chunks are handed on as they
 * come. The rows of all others are kept, and whoever is at their end computes more. So `WITH RECURSIVE ... LIMIT 10` ends although the
 * recursion would not.
 *
 * One that names columns of enclosing queries has rows for their values: whoever scans it gives these, and when they differ from the last
 * ones it starts over. All its scans belong to the query it stands in, which the planner keeps in one piece (make_right in plan/rel.c),
 * so they see the same values.
 *
 * A second look at a row (again.c) reads the rows that the statement has kept: nothing is deleted, locked or drawn from a sequence twice.
 *
 * WITH RECURSIVE works in rounds. The rows that one round delivers are given out and are what the next round's step sees (WORK_SCAN);
 * a round without rows is the last. With UNION only rows that no round had before count.
 *
 *      base --> out, next     next becomes work, the step starts anew     step(work) --> out, next     ...
 */
#include "exec/collect.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/cte_rows.h"
#include "exec/resting.h"
#include "exec/seen_rows.h"
#include "os/thread.h"
#include "plan/walk.h"

typedef struct CteScan CteScan;

struct ExecCte {
    Op *root; /* NULL: not needed yet */
    /* Of one that names columns from outside: */
    ExprParam *last; /* what `rows` are for; strings in `strings`. NULL: nothing yet */
    Arena *strings;
    CteScan *readers; /* of `rows` */
    bool has_inputs;
    uint32_t n_scans;
    RowStore *rows; /* computed so far; NULL: none are kept */
    bool complete;
    /* Of a recursive one: the last round's rows, and those of this round. */
    RowStore *work, *next;
    int64_t round; /* counts on when the query starts over */
};
typedef struct ExecCte ExecCte;

/* ---- the queries ---- */

static Status count_scans(Exec *e, const Physical *n)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(e->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    if (n->kind == PHYSICAL_CTE_SCAN) {
        e->ctes[n->u.cte.number].n_scans++;
        e->ctes[n->u.cte.number].has_inputs |= n->u.cte.inputs.n > 0;
    }
    for (uint32_t i = 0; physical_child(n, i) != NULL; i++) {
        TRY(count_scans(e, physical_child(n, i)));
    }
    return ST_OK;
}

static Status make_ctes(Exec *e)
{
    const PhysicalPlan *p = e->plan;
    e->ctes = ARENA_ARRAY(&e->arena, ExecCte, p->n_ctes);
    if (e->ctes == NULL) {
        return ctx_nomem(e->cx, p->n_ctes * sizeof *e->ctes);
    }
    Status st = count_scans(e, p->root);
    for (uint32_t i = 0; i < p->n_ctes && st == ST_OK; i++) {
        st = count_scans(e, p->ctes[i].root);
    }
    for (uint32_t i = 0; i < p->n_subplans && st == ST_OK; i++) {
        st = count_scans(e, p->subplans[i].root);
    }
    return st;
}

static Status get_cte(Exec *e, uint32_t number, ExecCte **out)
{
    ASSERT(number < e->plan->n_ctes);
    Status st = e->ctes == NULL ? make_ctes(e) : ST_OK;
    *out = e->ctes == NULL ? NULL : &e->ctes[number];
    return st;
}

static Status get_root(Exec *e, uint32_t number, ExecCte *c)
{
    if (c->root == NULL) {
        TRY(op_tree(e, e->plan->ctes[number].root, &c->root));
        c->root->n_unread = c->root->node->n_columns;
    }
    return ST_OK;
}

/* Last to first, as in PostgreSQL; so none is drained before a later one has read its rows. */
Status exec_ctes_finish(Exec *e)
{
    for (uint32_t i = e->plan->n_ctes; i-- > 0;) {
        ExecCte *c;
        Chunk *chunk;
        ExecAnswer answer = EXEC_OUTPUT;
        if (!e->plan->ctes[i].modifies) {
            continue;
        }
        Status st = get_cte(e, i, &c);
        st = st == ST_OK ? get_root(e, i, c) : st;
        while (st == ST_OK && answer == EXEC_OUTPUT) {
            st = op_next_of_query(c->root, &chunk, &answer);
        }
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

void exec_ctes_end(Exec *e)
{
    for (uint32_t i = 0; e->ctes != NULL && i < e->plan->n_ctes; i++) {
        if (e->ctes[i].strings != NULL) {
            arena_done(e->ctes[i].strings);
        }
        rows_free(e->ctes[i].rows);
        rows_free(e->ctes[i].work);
        rows_free(e->ctes[i].next);
    }
}

bool exec_ctes_renew(Exec *e)
{
    for (uint32_t i = 0; i < e->plan->n_ctes; i++) {
        ExecCte *c = &e->ctes[i];
        if (c->last != NULL || c->work != NULL) {
            return false;
        }
        rows_free(c->rows);
        c->rows = NULL;
        c->complete = false;
        if (c->root != NULL) {
            c->root->wanted = UINT32_MAX;
        }
    }
    return true;
}

/* ---- reading them ---- */

struct CteScan {
    ExecCte *cte;
    bool direct; /* chunks come from the query's own operators */
    RowReader reader;
    uint64_t n_read;
    RowStore *tail; /* see copy_tail */
    RowReader tail_reader;
    CteScan *next_reader;
    OpExprs inputs; /* what the query names from outside, */
    ExprParam *now; /* and its values; NULL: nothing */
};

static Status cte_open(Op *op)
{
    CteScan *s = op->state;
    const Physical *p = op->node;
    Status st = op_new_view(op, p->types, p->n_columns, &op->out);
    if (st == ST_OK && p->u.cte.inputs.n > 0) {
        s->now = ARENA_ARRAY(&op->exec->arena, ExprParam, p->u.cte.inputs.n);
        st = s->now == NULL ? ctx_nomem(op->exec->cx, p->u.cte.inputs.n * sizeof *s->now)
                            : op_exprs_open(op, &p->u.cte.inputs, 1, &s->inputs);
    }
    return st;
}

/* ---- columns from outside ---- */

static bool same_param(const ExprParam *a, const ExprParam *b, PhysType phys)
{
    if (a->is_null || b->is_null) {
        return a->is_null == b->is_null;
    }
    return phys == P_STR ? strview_eq(&a->value.str, &b->value.str)
                         : memcmp(&a->value, &b->value, phys_bytes(phys)) == 0;
}

static Status keep_params(Op *op, const CteScan *s, ExecCte *c)
{
    Exec *e = op->exec;
    const Physical *p = op->node;
    const uint32_t n = p->u.cte.inputs.n;
    if (c->last == NULL) {
        ExprParam *last = ARENA_ARRAY(&e->arena, ExprParam, n);
        Arena *strings = ARENA_NEW(&e->arena, Arena);
        if (last == NULL || strings == NULL) {
            return ctx_nomem(e->cx, n * sizeof *last);
        }
        arena_init(strings, &e->budget, 256);
        c->last = last;
        c->strings = strings;
    }
    arena_reset(c->strings);
    for (uint32_t i = 0; i < n; i++) {
        ExprParam *to = &c->last[i];
        *to = s->now[i];
        if (!to->is_null && p->u.cte.inputs.exprs[i]->type.phys == P_STR &&
            !heap_str(c->strings, strview_ptr(&to->value.str), to->value.str.len, &to->value.str)) {
            return ctx_nomem(e->cx, to->value.str.len);
        }
        e->exec[e->plan->ctes[p->u.cte.number].params[i]] = *to;
    }
    return ST_OK;
}

/* Gives the query what it names from outside. Its rows stay while that is the same. */
static Status bind_inputs(Op *op, CteScan *s, ExecCte *c)
{
    const Physical *p = op->node;
    bool same = c->last != NULL;
    for (uint32_t i = 0; i < p->u.cte.inputs.n; i++) {
        Status st = op_exprs_value(&s->inputs, i, &s->now[i].value, &s->now[i].is_null);
        if (st != ST_OK) {
            return st;
        }
        same = same && same_param(&c->last[i], &s->now[i], (PhysType)p->u.cte.inputs.exprs[i]->type.phys);
    }
    if (same) {
        return ST_OK;
    }
    for (CteScan *r = c->readers; r != NULL; r = r->next_reader) {
        rows_read_end(&r->reader); /* they start over too, but perhaps later */
    }
    c->readers = NULL;
    rows_free(c->rows);
    c->rows = NULL;
    c->complete = false;
    Status st = keep_params(op, s, c);
    return st == ST_OK ? op_restart(c->root) : st;
}

static void add_reader(ExecCte *c, CteScan *s)
{
    for (const CteScan *r = c->readers; r != NULL; r = r->next_reader) {
        if (r == s) {
            return;
        }
    }
    s->next_reader = c->readers;
    c->readers = s;
}

static bool may_look_again(const Physical *p)
{
    return p->kind == PHYSICAL_LOCK_ROWS ||
           (p->kind == PHYSICAL_MODIFY && (p->u.modify.kind == LOGICAL_UPDATE || p->u.modify.kind == LOGICAL_DELETE));
}

/* May the operator have to start over, here or in a second look? Then its rows must be kept: they are computed once. */
static bool may_restart(const Op *op)
{
    const Exec *e = op->exec;
    for (; op->parent != NULL; op = op->parent) {
        const Physical *p = op->parent->node;
        if (may_look_again(p)) {
            return true;
        }
        if (op == op->parent->child[1] &&
            (p->kind == PHYSICAL_RECURSIVE || (p->kind == PHYSICAL_NESTED_LOOP && p->u.join.restarts))) {
            return true;
        }
    }
    for (uint32_t i = 0; i < e->plan->n_ctes; i++) {
        if (e->ctes[i].root == op) {
            return e->ctes[i].last != NULL; /* it starts over for other values from outside */
        }
    }
    return op != e->root; /* a subplan */
}

static Status new_store(const ExecCte *c, RowStore **out)
{
    const Physical *root = c->root->node;
    return rows_new(c->root, root->types, root->n_columns, c->root->exec->env->work_mem_bytes, out);
}

static Status keep_chunk(ExecCte *c)
{
    Chunk *chunk;
    ExecAnswer answer;
    TRY(op_next_of_query(c->root, &chunk, &answer));
    c->complete = answer != EXEC_OUTPUT;
    return c->complete ? ST_OK : rows_add(c->rows, chunk);
}

Status exec_cte_rows(Exec *e, uint32_t number, RowStore **out_rows)
{
    ExecCte *c;
    while (e->first != NULL) {
        e = e->first;
    }
    TRY(get_cte(e, number, &c));
    TRY(get_root(e, number, c));
    ASSERT(c->n_scans == 0); /* so nobody else has run it */
    c->root->n_unread = 0;   /* The rows go to other groups (L2 of long_values/README.md). */
    TRY(c->rows == NULL ? new_store(c, &c->rows) : ST_OK);
    while (!c->complete) {
        TRY(keep_chunk(c));
    }
    *out_rows = c->rows;
    return ST_OK;
}

/*
 * The last page of a store may go to its file when another reader adds rows, so nobody may go on looking at it.
 * The pages of the copy have no bound on their bytes, so one takes all the rows, however long their strings are.
 */
static Status copy_tail(CteScan *s, Chunk **io)
{
    if (s->tail == NULL) {
        Op *root = s->cte->root;
        TRY(rows_new_in(root, &root->exec->budget, root->node->types, root->node->n_columns, SIZE_MAX, SIZE_MAX / 2,
                        NULL, &s->tail));
        TRY(rows_read_begin(s->tail, &s->tail_reader));
    }
    rows_clear(s->tail);
    TRY(rows_add(s->tail, *io));
    rows_read_again(&s->tail_reader);
    TRY(rows_read(&s->tail_reader, io));
    ASSERT(chunk_rows(*io) == rows_count(s->tail));
    return ST_OK;
}

static void skip_rows(Chunk *page, uint32_t n)
{
    page->sel = page->sel_words;
    page->sel_count = page->count - n;
    for (uint32_t i = 0; i < page->sel_count; i++) {
        page->sel_words[i] = (uint16_t)(n + i);
    }
}

/* *out is NULL at the end. */
static Status read_kept(const Op *op, CteScan *s, Chunk **out)
{
    COUNT_PATH(cte_kept);
    ExecCte *c = s->cte;
    if (s->n_read == rows_count(c->rows) && !c->complete) {
        c->root->wanted = op->wanted;
        TRY(keep_chunk(c));
    }
    if (s->n_read == rows_count(c->rows)) {
        *out = NULL;
        return ST_OK;
    }
    const uint64_t first = rows_read_page_of(&s->reader, s->n_read);
    TRY(rows_read(&s->reader, out));
    if (s->n_read > first) {
        skip_rows(*out, (uint32_t)(s->n_read - first));
    }
    s->n_read += chunk_rows(*out);
    return s->n_read == rows_count(c->rows) && !c->complete ? copy_tail(s, out) : ST_OK;
}

/*
 * May rows that the query reads be thrown away while it stands halfway? Those of a WITH query with values from outside may, and a work table
 * that such queries read. All that it can read have lower numbers, but for those inside it, which start over only when it runs.
 */
static bool may_lose_source(const Exec *e, uint32_t number)
{
    for (uint32_t i = 0; i < number; i++) {
        if (e->ctes[i].has_inputs || e->plan->ctes[i].n_rounds > 0) {
            return true;
        }
    }
    return false;
}

static Status cte_start(Op *op, CteScan *s)
{
    uint32_t number = op->node->u.cte.number;
    ExecCte *c;
    Exec *owner = op->exec;
    while (s->now == NULL && owner->first != NULL) {
        owner = owner->first;
    }
    Status st = get_cte(owner, number, &c);
    if (st == ST_OK) {
        st = get_root(owner, number, c);
    }
    if (st != ST_OK) {
        return st;
    }
    if (s->now != NULL) {
        st = bind_inputs(op, s, c);
        if (st != ST_OK) {
            return st;
        }
        add_reader(c, s);
    }
    s->cte = c;
    s->direct = s->now == NULL && c->n_scans == 1 && c->rows == NULL && op->exec->pinned == NULL && !may_restart(op);
    if (s->direct) {
        return ST_OK;
    }
    TRY(c->rows == NULL ? new_store(c, &c->rows) : ST_OK);
    const bool to_end = owner->plan->ctes[number].modifies || (s->now != NULL && may_lose_source(owner, number));
    while (!c->complete && to_end) {
        TRY(keep_chunk(c));
    }
    s->n_read = 0;
    return rows_read_begin(c->rows, &s->reader);
}

/* The columns of the rows that the scan wants. */
static void look_at(Op *op, const Chunk *rows)
{
    const uint32_t *columns = op->node->u.cte.columns;
    Chunk *out = op->out;
    for (uint32_t i = 0; i < out->ncolumns; i++) {
        vec_ref(&out->columns[i], &rows->columns[columns[i]]);
    }
    out->count = rows->count;
    out->sel = rows->sel;
    out->sel_count = rows->sel_count;
}

static Status cte_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    CteScan *s = op->state;
    Chunk *c = NULL;
    Status st = s->cte == NULL ? cte_start(op, s) : ST_OK;
    if (st == ST_OK && s->direct) {
        COUNT_PATH(cte_handed_through);
        s->cte->root->wanted = op->wanted;
        st = op_next_of_query(s->cte->root, &c, out_answer);
    } else if (st == ST_OK) {
        st = read_kept(op, s, &c);
    }
    if (st == ST_OK && c != NULL) {
        look_at(op, c);
    }
    *out_answer = c != NULL ? EXEC_OUTPUT : EXEC_DONE;
    return st;
}

static Status cte_restart(Op *op)
{
    CteScan *s = op->state;
    ASSERT(!s->direct);
    rows_read_end(&s->reader);
    s->cte = NULL;
    if (s->now != NULL) {
        op_exprs_restart(&s->inputs);
    }
    return ST_OK;
}

static void cte_end(Op *op)
{
    CteScan *s = op->state;
    rows_read_end(&s->reader);
    rows_read_end(&s->tail_reader);
    rows_free(s->tail);
    if (s->now != NULL) {
        op_exprs_end(&s->inputs);
    }
}

static bool cte_renew(Op *op)
{
    CteScan *s = op->state;
    if (s->now != NULL) {
        return false;
    }
    cte_end(op);
    *s = (CteScan){0};
    return true;
}

const OpClass op_cte_scan = {
    .state_bytes = sizeof(CteScan),
    .open = cte_open,
    .step = cte_step,
    .restart = cte_restart,
    .renew = cte_renew,
    .end = cte_end,
};

/* ---- the last round's rows ---- */

/* A second look from inside a step belongs to the round of the execution that looked first. */
static ExecCte *running_recursion(const Exec *e, uint32_t number)
{
    while (e->ctes == NULL || e->ctes[number].work == NULL) {
        e = e->first;
        ASSERT(e != NULL);
    }
    return &e->ctes[number];
}

static Status work_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    CteScan *s = op->state;
    Chunk *c = NULL;
    Status st = ST_OK;
    if (s->cte == NULL) {
        s->cte = running_recursion(op->exec, op->node->u.cte.number);
        st = rows_read_begin(s->cte->work, &s->reader);
    }
    st = st == ST_OK ? rows_read(&s->reader, &c) : st;
    if (c != NULL) {
        look_at(op, c);
    }
    *out_answer = c != NULL ? EXEC_OUTPUT : EXEC_DONE;
    return st;
}

const OpClass op_work_scan = {
    .state_bytes = sizeof(CteScan),
    .open = cte_open,
    .step = work_step,
    .restart = cte_restart,
    .end = cte_end,
};

/* ---- recursion ---- */

typedef struct Recursive {
    ExecCte *cte;
    Chunk out;
    /* UNION: */
    SeenRows seen;
    uint16_t *sel;
} Recursive;

static Status recursive_open(Op *op)
{
    Recursive *s = op->state;
    const Physical *p = op->node;
    Exec *e = op->exec;
    uint32_t n = e->env->vector_size;
    if (!p->u.cte.distinct) {
        return ST_OK;
    }
    s->sel = SCRATCH(&e->arena, uint16_t, n);
    if (s->sel == NULL) {
        return ctx_nomem(e->cx, n * sizeof *s->sel);
    }
    return seen_rows_open(&s->seen, op, p->types, p->n_columns, e->env->work_mem_bytes);
}

static Status recursive_start(Op *op, Recursive *s)
{
    const Physical *p = op->node;
    size_t memory = op->exec->env->work_mem_bytes;
    Status st = get_cte(op->exec, p->u.cte.number, &s->cte);
    if (st == ST_OK && s->cte->work == NULL) {
        st = rows_new(op, p->types, p->n_columns, memory, &s->cte->work);
    }
    if (st == ST_OK && s->cte->next == NULL) {
        st = rows_new(op, p->types, p->n_columns, memory, &s->cte->next);
    }
    return st;
}

/* Leaves the rows that have not been seen before. */
static Status only_new(Recursive *s)
{
    Chunk *c = &s->out;
    Status st = seen_rows_add(&s->seen, c, s->sel, &c->sel_count);
    c->sel = s->sel;
    return st;
}

/* Subplans and WITH queries that read the work table learn by their parameters that it has changed. */
static void count_round(Op *op, ExecCte *c)
{
    const PhysicalCte *plan = &op->exec->plan->ctes[op->node->u.cte.number];
    c->round++;
    for (uint32_t i = 0; i < plan->n_rounds; i++) {
        op->exec->exec[plan->rounds[i]] = (ExprParam){.value.i64 = c->round};
    }
}

static Status next_round(Op *op, Recursive *s, ExecAnswer *out_answer)
{
    ExecCte *c = s->cte;
    *out_answer = rows_count(c->next) == 0 ? EXEC_DONE : EXEC_INPUT;
    if (*out_answer == EXEC_DONE) {
        return ST_OK;
    }
    count_round(op, c);
    Status st = op_restart(op->child[1]); /* lets go of the old work rows */
    RowStore *done = c->work;
    c->work = c->next;
    c->next = done;
    rows_clear(done);
    op->wants = 1;
    op->ended[1] = false;
    return st;
}

static Status recursive_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Recursive *s = op->state;
    Status st = s->cte == NULL ? recursive_start(op, s) : ST_OK;
    if (st != ST_OK) {
        return st;
    }
    if (in == NULL) {
        *out_answer = EXEC_INPUT;
        return op->ended[op->wants] ? next_round(op, s, out_answer) : ST_OK;
    }
    s->out = *in;
    s->out.ncolumns = op->node->n_columns;
    op->out = &s->out;
    st = op->node->u.cte.distinct ? only_new(s) : ST_OK;
    if (st == ST_OK) {
        st = rows_add(s->cte->next, &s->out);
    }
    *out_answer = chunk_rows(&s->out) > 0 ? EXEC_OUTPUT : EXEC_INPUT;
    return st;
}

static Status recursive_restart(Op *op)
{
    Recursive *s = op->state;
    op->wants = 0;
    seen_rows_clear(&s->seen);
    if (s->cte != NULL) {
        rows_clear(s->cte->work);
        rows_clear(s->cte->next);
    }
    return ST_OK;
}

static void recursive_end(Op *op)
{
    Recursive *s = op->state;
    seen_rows_end(&s->seen);
}

const OpClass op_recursive = {
    .state_bytes = sizeof(Recursive),
    .open = recursive_open,
    .step = recursive_step,
    .restart = recursive_restart,
    .end = recursive_end,
};
