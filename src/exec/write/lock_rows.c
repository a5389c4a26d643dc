/*
 * exec/write/lock_rows.c: SELECT ... FOR UPDATE, NO KEY UPDATE, SHARE, KEY SHARE; NOWAIT and SKIP LOCKED.
 *
 * A row goes up when all its table rows are locked. One that another transaction has changed since the snapshot goes up as it is now, if it
 * is still part of the result; it stays locked if it is not. Its partners stay the same (exec_look_again).
 *
 * Rows go up in the order they come, so rows as they are now are given one by one, between runs of the others.
 * No more rows are locked than are wanted above: the others of a job queue's table are for other sessions.
 */
#include "base/try.h"
#include "bind/range/hierarchy.h"
#include "exec/exec_int.h"

typedef struct LockRows {
    const Chunk *in;
    uint32_t at; /* next row of `in` */
    uint16_t *sel;
    ExecPinned *pins; /* the tables to lock, then their partners */
    Chunk *changed;   /* a row as it is now, to be given */
    Chunk out;
} LockRows;

static Status lock_open(Op *op)
{
    LockRows *s = op->state;
    uint32_t n = op->node->u.lock.n;
    op->capacity = op->child[0]->capacity;
    s->sel = ARENA_ARRAY(&op->exec->arena, uint16_t, op->capacity);
    if (s->sel == NULL) {
        return ctx_nomem(op->exec->cx, op->capacity * sizeof *s->sel);
    }
    TRY(exec_pins_new(op, n, &op->node->u.lock.partners, &s->pins));
    for (uint32_t i = 0; i < n; i++) {
        s->pins[i].range = op->node->u.lock.ranges[i];
        s->pins[i].table = op->node->u.lock.relations[i]->table;
    }
    return ST_OK;
}

typedef enum Outcome { LOCKED, SKIPPED, CHANGED } Outcome;

static STATUS lock_one(Op *op, uint32_t i, ExecPinned *pin, Outcome *out)
{
    const PhysicalLockRows *plan = &op->node->u.lock;
    const CatRelation *rel = plan->relations[i];
    const LogicalRowLock *mode = &plan->modes[i];
    Exec *e = op->exec;
    TxnRowResult result;
    const Hierarchy *h = hierarchy_of(e->plan->statement, rel);
    if (h != NULL) {
        uint32_t member;
        TRY(hierarchy_member_at(e->cx, e->env->txn, h, pin->tid, &member));
        ASSERT(member != MEMBER_NONE);
        rel = h->members[member].rel;
        pin->table = rel->table;
    }
    /* LOCK_TRY for NOWAIT as well: the text names the table. */
    LockWait wait = mode->wait == LOCK_WAIT ? LOCK_WAIT : LOCK_TRY;
    Status st = txn_lock_row(e->cx, e->env->txn, rel->table, pin->tid, mode->strength, wait, (TxnSeen){TS_NONE},
                             &result, &pin->tid);
    if (st == ST_WOULD_BLOCK) {
        *out = SKIPPED;
        return mode->wait == LOCK_TRY ? ST_OK
                                      : err_set(e->cx->err, ST_LOCK_NOT_AVAILABLE,
                                                "could not obtain lock on row in relation \"%s\"", rel->name);
    }
    if (st == ST_OK) {
        *out = result == TXN_ROW_OK ? LOCKED : result == TXN_ROW_CHANGED ? CHANGED : SKIPPED;
    }
    return st;
}

static void read_tids(Op *op, const Chunk *in, uint32_t row)
{
    const PhysicalLockRows *plan = &op->node->u.lock;
    LockRows *s = op->state;
    for (uint32_t i = 0; i < plan->n; i++) {
        const Vector *v = &in->columns[plan->rows[i]];
        ASSERT(v->phys == P_I64);
        s->pins[i].tid = vec_is_null(v, row) ? TID_NONE : *(const Tid *)vec_at(v, row); /* NULL: an outer join's */
        s->pins[i].first = s->pins[i].tid;
    }
}

/* Locks all table rows of a row, and then looks at it again if any has changed. *out_now NULL: it is as it was. */
static STATUS lock_row(Op *op, const Chunk *in, uint32_t row, bool *out_locked, Chunk **out_now)
{
    LockRows *s = op->state;
    bool changed = false;
    *out_now = NULL;
    *out_locked = false;
    read_tids(op, in, row);
    for (uint32_t i = 0; i < op->node->u.lock.n; i++) {
        Outcome outcome = LOCKED;
        if (s->pins[i].tid.v != 0 && !tid_is_foreign(s->pins[i].tid)) { /* a foreign scan has locked its rows */
            TRY(lock_one(op, i, &s->pins[i], &outcome));
        }
        if (outcome == SKIPPED) {
            return ST_OK;
        }
        s->pins[i].stays = outcome == LOCKED;
        changed |= outcome == CHANGED;
    }
    TRY(changed ? exec_look_again(op, s->pins, in, row, out_now) : ST_OK);
    *out_locked = !changed || *out_now != NULL;
    return ST_OK;
}

static void give(Op *op, const Chunk *rows, uint16_t *sel, uint32_t n, ExecAnswer *out_answer)
{
    LockRows *s = op->state;
    s->out = *rows;
    s->out.ncolumns = op->node->n_columns;
    s->out.sel = sel;
    s->out.sel_count = n;
    op->out = &s->out;
    *out_answer = EXEC_OUTPUT;
}

static Status lock_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    LockRows *s = op->state;
    op->child[0]->wanted = op->wanted;
    if (in != NULL) {
        s->in = in;
        s->at = 0;
    }
    if (s->changed != NULL) {
        Chunk *now = s->changed;
        s->changed = NULL;
        give(op, now, now->sel, 1, out_answer);
        return ST_OK;
    }
    uint32_t n = 0;
    while (s->in != NULL && s->at < chunk_rows(s->in) && s->changed == NULL && n < op->wanted) {
        uint32_t row = sel_row(s->in->sel, s->at++);
        bool locked;
        Chunk *now;
        Status st = lock_row(op, s->in, row, &locked, &now);
        if (st != ST_OK) {
            return st;
        }
        if (locked && now == NULL) {
            s->sel[n++] = (uint16_t)row;
        } else if (locked) {
            s->changed = now;
        }
    }
    if (n > 0) {
        give(op, s->in, s->sel, n, out_answer);
    } else if (s->changed != NULL) {
        return lock_step(op, NULL, out_answer);
    } else {
        s->in = NULL;
        *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    }
    return ST_OK;
}

static Status lock_restart(Op *op)
{
    LockRows *s = op->state;
    s->in = NULL;
    s->changed = NULL;
    return ST_OK;
}

static bool lock_renew(Op *op)
{
    exec_look_end(op);
    return op_renew_by_restart(op);
}

const OpClass op_lock_rows = {
    .state_bytes = sizeof(LockRows),
    .open = lock_open,
    .step = lock_step,
    .restart = lock_restart,
    .renew = lock_renew,
    .end = exec_look_end,
};
