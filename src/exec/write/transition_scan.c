/*
 * exec/write/transition_scan.c: the rows of a trigger's transition table, or of a fragment's input.
 *
 * The session keeps the rows, and frees them when the trigger's statement ends. A cursor may outlive that, so each step
 * asks for them anew. They are copied, because other scans of the same table share its one read buffer.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "exec/exec_int.h"
#include "exec/long_values/outlet.h"
#include "exec/shard/remote.h"
#include "exec/write/row_hooks.h"

typedef struct TransitionScan {
    uint64_t at;     /* the next row */
    uint64_t serial; /* of the table, once `at` is not 0 */
    uint16_t *sel;
} TransitionScan;

static Status transition_open(Op *op)
{
    TransitionScan *s = op->state;
    s->sel = ARENA_ARRAY(&op->exec->arena, uint16_t, op->capacity);
    if (s->sel == NULL) {
        return ctx_nomem(op->exec->cx, op->capacity * sizeof *s->sel);
    }
    return op_new_chunk(op, op->node->types, op->node->n_columns, &op->out);
}

static STATUS copy_rows(Op *op, TransitionScan *s, ExecKept *rows)
{
    const Chunk *page;
    uint32_t first;
    TRY(exec_kept_read(rows, s->at, &page, &first));
    const uint32_t n = MIN(page->count - first, op->capacity);
    for (uint32_t i = 0; i < n; i++) {
        s->sel[i] = (uint16_t)(first + i);
    }
    chunk_reset(op->out);
    for (uint32_t i = 0; i < op->out->ncolumns; i++) {
        if (!vec_copy(&op->out->columns[i], 0, &page->columns[i], s->sel, n)) {
            return ctx_nomem(op->exec->cx, n * sizeof(StrView));
        }
    }
    op->out->count = n;
    exec_look_for_long_values(op->exec, op->out);
    s->at += n;
    return ST_OK;
}

static Status transition_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    TransitionScan *s = op->state;
    const ExecTriggers *hooks = op->exec->env->triggers;
    const char *name = op->node->u.transition_table;
    ExecKept *rows = NULL;
    uint64_t serial = 0;
    const ExecInputs *inputs = op->exec->env->inputs;
    if (inputs != NULL) {
        rows = inputs->rows(inputs->arg, name);
    } else {
        TRY(hooks->transition_table(hooks->arg, name, op->node->types, op->node->n_columns, &rows, &serial));
    }
    if (s->at > 0 && serial != s->serial) {
        return err_set(op->exec->cx->err, ST_UNDEFINED_TABLE, "transition table \"%s\" no longer exists", name);
    }
    s->serial = serial;
    *out_answer = s->at < exec_kept_count(rows) ? EXEC_OUTPUT : EXEC_DONE;
    return *out_answer == EXEC_OUTPUT ? copy_rows(op, s, rows) : ST_OK;
}

static Status transition_restart(Op *op)
{
    TransitionScan *s = op->state;
    s->at = 0;
    return ST_OK;
}

static void transition_end(Op *op)
{
    chunk_done(op->out);
}

const OpClass op_transition_scan = {
    .state_bytes = sizeof(TransitionScan),
    .open = transition_open,
    .step = transition_step,
    .restart = transition_restart,
    .renew = op_renew_by_restart,
    .end = transition_end,
};
