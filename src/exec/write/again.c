/*
 * exec/write/again.c: looking again at a row that another transaction has changed (PostgreSQL's EvalPlanQual).
 *
 * Key idea: the plan below an operator is run a second time, by an execution of its own whose scans of the pinned FROM items give one row
 * each. So whatever conditions and expressions the plan has are applied to the newest version, and nothing here knows them. What the
 * row was joined with is pinned too (plan/partners.c): a table by its TID, anything else by its values.
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/exec_int.h"

enum { AGAIN_ROWS = 16 }; /* chunks of such an execution; nearly always they hold one row */

typedef struct ExecAgain {
    ExecEnv env;
    Exec *exec;
    Chunk row; /* the first one of a chunk */
    uint16_t sel;
} ExecAgain;

/* ---- pins ---- */

STATUS exec_pins_new(Op *op, uint32_t n_tables, const PhysicalPartners *partners, ExecPinned **out_pins)
{
    const uint32_t n = n_tables + partners->n;
    ExecPinned *pins = ARENA_ARRAY(&op->exec->arena, ExecPinned, n);
    if (pins == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *pins);
    }
    for (uint32_t i = 0; i < partners->n; i++) {
        const Physical *node = partners->v[i].node;
        pins[n_tables + i] = (ExecPinned){
            .range = node->is_partner ? UINT32_MAX : node->u.scan.range, .stays = true, .partner = &partners->v[i]};
    }
    for (uint32_t i = 1; i < n; i++) {
        pins[i - 1].next = &pins[i];
    }
    *out_pins = pins;
    return ST_OK;
}

const ExecPinned *exec_pin_of(const Exec *e, const Physical *node)
{
    const ExecPinned *p = e->pinned;
    while (p != NULL && (p->partner == NULL || p->partner->node != node)) {
        p = p->next;
    }
    return p;
}

static void pin_partner(ExecPinned *pin, const Chunk *joined, uint32_t number)
{
    const PhysicalPartner *partner = pin->partner;
    const bool absent = partner->row != UINT32_MAX && vec_is_null(&joined->columns[partner->row], number);
    if (partner->node->is_partner) {
        pin->joined = absent ? NULL : joined;
        pin->number = number;
    } else {
        pin->tid = absent ? TID_NONE : *(const Tid *)vec_at(&joined->columns[partner->row], number);
    }
}

/* ---- the operator that gives a partner's values ---- */

static Status partner_open(Op *op)
{
    op->capacity = 1;
    return op_new_chunk(op, op->node->types, op->node->n_columns, &op->out);
}

static Status partner_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    const ExecPinned *pin = exec_pin_of(op->exec, op->node);
    const uint16_t number = (uint16_t)pin->number;
    if (op->answered || pin->joined == NULL) {
        *out_answer = EXEC_DONE;
        return ST_OK;
    }
    chunk_reset(op->out);
    for (uint32_t i = 0; i < op->out->ncolumns; i++) {
        if (!vec_copy(&op->out->columns[i], 0, &pin->joined->columns[pin->partner->values[i]], &number, 1)) {
            return ctx_nomem(op->exec->cx, sizeof(Vector));
        }
    }
    op->out->count = 1;
    *out_answer = EXEC_OUTPUT;
    return ST_OK;
}

static void partner_end(Op *op)
{
    chunk_done(op->out);
}

const OpClass op_partner = {.open = partner_open, .step = partner_step, .end = partner_end};

/* ---- the second run ---- */

static STATUS start(Op *op, ExecPinned *pins)
{
    Exec *e = op->exec;
    if (op->again == NULL) {
        op->again = ARENA_NEW(&e->arena, ExecAgain);
        if (op->again == NULL) {
            return ctx_nomem(e->cx, sizeof *op->again);
        }
    }
    ExecAgain *a = op->again;
    if (a->exec == NULL) {
        a->env = *e->env;
        if (e->plan->n_ctes == 0 && a->env.vector_size > AGAIN_ROWS) { /* kept rows come in the chunks of `e` */
            a->env.vector_size = AGAIN_ROWS;
        }
        Status st = exec_start_at(&a->env, e->plan, op->node->left, pins, &a->exec);
        if (st != ST_OK) {
            return st;
        }
        a->exec->first = e;
        a->exec->root->n_unread = op->node->left->n_columns;
    }
    /* The outer values that the plan depends on are those of now. */
    memcpy(a->exec->exec, e->exec, e->plan->n_exec_params * sizeof *e->exec);
    a->exec->pinned = pins;
    return op_restart(a->exec->root);
}

static STATUS look(Op *op, ExecPinned *pins, Chunk **out_row)
{
    COUNT_PATH(changed_row_rechecked);
    Chunk *found = NULL;
    ExecAnswer answer = EXEC_DONE;
    Status st = start(op, pins);
    if (st == ST_OK) {
        st = exec_next(op->again->exec, &found, &answer);
    }
    if (st != ST_OK) {
        return st;
    }
    ASSERT(answer != EXEC_BLOCKED); /* COPY's rows are not in any table */
    *out_row = NULL;
    if (answer == EXEC_OUTPUT) {
        ExecAgain *a = op->again;
        a->row = *found;
        a->sel = (uint16_t)sel_row(found->sel, 0);
        a->row.sel = &a->sel;
        a->row.sel_count = 1;
        *out_row = &a->row;
    }
    return ST_OK;
}

/*
 * In PostgreSQL each version of a row has a ctid of its own, so WHERE ctid = ... holds for no newer one. Here the ctid stays. So the
 * conditions are tried with another one first, and only a row that passes them is made again with its own.
 */
static STATUS look_at_new_versions(Op *op, ExecPinned *pins, Chunk **out_row)
{
    bool gave_ctid = false;
    for (ExecPinned *p = pins; p != NULL; p = p->next) {
        p->hides_ctid = !p->stays;
        p->gave_ctid = false;
    }
    TRY(look(op, pins, out_row));
    for (ExecPinned *p = pins; p != NULL; p = p->next) {
        p->hides_ctid = false;
        gave_ctid |= p->gave_ctid;
    }
    return gave_ctid && *out_row != NULL ? look(op, pins, out_row) : ST_OK;
}

/* A row that is locked only FOR KEY SHARE may have moved on since its TID was learnt. */
static STATUS follow(Op *op, ExecPinned *pins, bool *out_moved)
{
    Exec *e = op->exec;
    Status st = ST_OK;
    *out_moved = false;
    for (ExecPinned *p = pins; p != NULL && st == ST_OK; p = p->next) {
        Tid to = TID_NONE;
        if (p->tid.v != 0 && !p->stays) {
            st = txn_moved_to(e->cx, e->env->txn, p->table, p->tid, &to);
        }
        if (st == ST_OK && to.v != 0) {
            p->tid = to;
            *out_moved = true;
        }
    }
    return st;
}

/* Each round more is a move by another transaction. */
STATUS exec_look_again(Op *op, ExecPinned *pins, const Chunk *joined, uint32_t number, Chunk **out_row)
{
    bool moved = true;
    Status st = ST_OK;
    *out_row = NULL;
    for (ExecPinned *p = pins; p != NULL; p = p->next) {
        if (p->partner != NULL) {
            pin_partner(p, joined, number);
        }
    }
    while (st == ST_OK && *out_row == NULL && moved) {
        st = look_at_new_versions(op, pins, out_row);
        if (st == ST_OK && *out_row == NULL) {
            st = follow(op, pins, &moved);
        }
    }
    return st;
}

void exec_look_end(Op *op)
{
    if (op->again != NULL) {
        exec_free(op->again->exec);
        op->again->exec = NULL;
    }
}
