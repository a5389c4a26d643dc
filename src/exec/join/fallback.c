/*
 * exec/join/fallback.c: see fallback.h. The operators are made when they are first needed, like those of a subplan.
 */
#include "exec/join/fallback.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/join/join.h"

static Status make_join(Op *loop, Fallback *f, bool repeats)
{
    Exec *e = loop->exec;
    const Physical *node = loop->node->u.join.fallback;
    f->rest_sel = SCRATCH(&e->arena, uint16_t, e->env->vector_size);
    if (f->rest_sel == NULL) {
        return ctx_nomem(e->cx, e->env->vector_size * sizeof *f->rest_sel);
    }
    TRY(loop->node->u.join.restarts ? op_tree(e, node->right, &f->scan) : ST_OK);
    TRY(join_stand_in_open(loop, node, loop->child[0], f->scan != NULL ? f->scan : loop->child[1], &f->join));
    if (f->scan != NULL) {
        f->scan->parent = f->join;
        ((JoinState *)f->join->state)->doubts_sides = true;
        ((JoinState *)f->join->state)->keeps_order = loop->node->order.n > 0;
        TRY(runtime_filters_fall_back(loop, f->scan));
    }
    /* A hash join keeps its table once it has been restarted. */
    return repeats ? join_stand_in_restart(f->join) : ST_OK;
}

static Status next_right(const Fallback *f, const Chunk **out)
{
    Chunk *rows = NULL;
    ExecAnswer answer = EXEC_DONE;
    TRY(f->scan != NULL ? op_next(f->scan, &rows, &answer) : rows_read(f->kept, &rows));
    ASSERT(answer != EXEC_BLOCKED);
    f->join->ended[1] = rows == NULL;
    *out = rows;
    return ST_OK;
}

/* Builds the table before any left row is handed over. If the join would lose their order, the table is dropped. */
static Status build_for_order(Op *loop, Fallback *f)
{
    JoinState *s = f->join->state;
    const Chunk *in = NULL;
    for (;;) {
        ExecAnswer answer;
        TRY(join_stand_in_step(loop, f->join, in, &answer));
        ASSERT(answer != EXEC_OUTPUT);
        if (s->spilled || answer != EXEC_INPUT || f->join->wants == 0) {
            break;
        }
        TRY(next_right(f, &in));
    }
    f->is_refused = s->spilled || (join_gives_all_pairs(s) && !join_table_is_unique(s));
    if (!f->is_refused) {
        return ST_OK;
    }
    s->has_kept_table = false;
    return fallback_restart(f);
}

Status fallback_begin(Op *loop, Fallback *f, const Chunk *left, uint32_t first, RowReader *kept, bool repeats)
{
    ASSERT(!f->is_active && first < chunk_rows(left));
    TRY(f->join == NULL ? make_join(loop, f, repeats) : ST_OK);
    if (((const JoinState *)f->join->state)->keeps_order && !f->is_refused) {
        TRY(build_for_order(loop, f));
    }
    if (f->is_refused) {
        return ST_OK;
    }
    chunk_rest(left, first, f->rest_sel, &f->rest);
    f->kept = kept;
    if (f->scan == NULL) {
        rows_read_again(kept);
    }
    f->is_active = f->has_rest = true;
    COUNT_PATH_IF(loop_changes_to_hash, f->scan == NULL);
    COUNT_PATH_IF(lookups_change_to_hash, f->scan != NULL);
    loop->stats.hashed++;
    return ST_OK;
}

Status fallback_step(Op *loop, Fallback *f, const Chunk *in, ExecAnswer *out_answer)
{
    f->join->ended[0] = loop->ended[0];
    for (;;) {
        TRY(join_stand_in_step(loop, f->join, in, out_answer));
        if (*out_answer != EXEC_INPUT || (f->join->wants == 0 && !f->has_rest)) {
            return ST_OK;
        }
        if (f->join->wants == 1) {
            TRY(next_right(f, &in));
        } else {
            in = &f->rest;
            f->has_rest = false;
        }
    }
}

Status fallback_restart(Fallback *f)
{
    if (f->join == NULL) {
        return ST_OK;
    }
    TRY(f->scan != NULL ? op_restart(f->scan) : ST_OK);
    TRY(join_stand_in_restart(f->join));
    f->is_active = ((const JoinState *)f->join->state)->has_kept_table;
    f->has_rest = false;
    return ST_OK;
}

void fallback_end(Fallback *f)
{
    join_stand_in_end(f->join);
    f->join = NULL;
}
