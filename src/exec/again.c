/*
 * exec/again.c: looking again at a row that another transaction has changed (PostgreSQL's EvalPlanQual).
 *
 * Key idea: the plan below an operator is run a second time, by an execution of its own whose scans of the pinned FROM items give one row
 * each. So whatever conditions and expressions the plan has are applied to the newest version, and nothing here knows them.
 */
#include "exec/exec_int.h"

enum { AGAIN_ROWS = 16 }; /* chunks of such an execution; nearly always they hold one row */

typedef struct ExecAgain {
    ExecEnv env;
    Exec *exec;
    Chunk row; /* the first one of a chunk */
    uint16_t sel;
} ExecAgain;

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
    }
    /* The outer values that the plan depends on are those of now. */
    memcpy(a->exec->exec, e->exec, e->plan->n_exec_params * sizeof *e->exec);
    a->exec->pinned = pins;
    return op_restart(a->exec->root);
}

static STATUS look(Op *op, ExecPinned *pins, Chunk **out_row)
{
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

/* Rows that have moved on since their TIDs were learnt are followed. */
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
STATUS exec_look_again(Op *op, ExecPinned *pins, Chunk **out_row)
{
    bool moved = true;
    Status st = ST_OK;
    *out_row = NULL;
    while (st == ST_OK && *out_row == NULL && moved) {
        st = look(op, pins, out_row);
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
