/*
 * exec/scan/source_scan.c: the rows of a TableSource, part by part. To a parallel pipeline a part is what a page is in a table.
 */
#include "plan/scan/source_scan.h"

#include "base/minmax.h"
#include "base/try.h"
#include "exec/runtime/filter.h"
#include "exec/scan/scan_reads.h"
#include "expr/fold.h"
#include "expr/pred.h"
#include "types/text/database_bytes.h"

typedef struct SourceScan {
    const SourceTable *table;
    SourceReader *reader; /* NULL until the first row is wanted */
    ScanTests hints;
    uint32_t part, end_part; /* those that are yet to be begun */
    bool started, in_part;
} SourceScan;

static Status add_deferred(Op *op, SourcePredicates *io)
{
    Exec *e = op->exec;
    PhysicalSource *plan = op->node->u.source;
    const ExprBuilder b = {e->cx, op_arena(op), e->env->registry};
    const Expr *condition, *rest;
    HeapPredicate *made = NULL;
    uint32_t n = 0;
    TRY(expr_and(&b, plan->deferred.exprs, plan->deferred.n, &condition));
    TRY(expr_rewrite(&b, condition, scan_put_parameter, &e->expr, &condition));
    TRY(expr_fold(&b, e->env->facts, condition, &condition));
    TRY(expr_heap_predicates(&b, condition, &(ExprHeapColumns){source_find_column, plan}, &made, &n, &rest));
    HeapPredicate *all = ARENA_ARRAY(op_arena(op), HeapPredicate, io->n + n);
    if (all == NULL) {
        return ctx_nomem(e->cx, n * sizeof *all);
    }
    for (uint32_t i = 0; i < io->n + n; i++) {
        all[i] = i < io->n ? io->v[i] : made[i - io->n];
    }
    *io = (SourcePredicates){all, io->n + n};
    return ST_OK;
}

static Status open_reader(Op *op, SourceScan *s)
{
    const PhysicalSource *plan = op->node->u.source;
    SourceRequest request = {.columns = plan->columns,
                             .n_columns = op->node->n_columns,
                             .predicates = plan->predicates,
                             .capacity = op->capacity,
                             .facts = op->exec->env->facts};
    TRY(plan->deferred.n > 0 ? add_deferred(op, &request.predicates) : ST_OK);
    return s->table->source->open(op->exec->cx, s->table, &request, &s->reader);
}

/* Reads the source's next chunk into op->out, moving on to further parts. op->out is NULL after the last part. */
static Status read_chunk(Op *op, SourceScan *s)
{
    const TableSource *source = s->table->source;
    scan_tests_refresh(op, &s->hints);
    const SourcePredicates hints = {s->hints.v, s->hints.n};
    for (op->out = NULL; op->out == NULL && (s->in_part || s->part < s->end_part);) {
        TRY(ctx_poll(op->exec->cx));
        if (s->in_part) {
            TRY(source->next(s->reader, hints, &op->out));
            s->in_part = op->out != NULL;
        } else {
            TRY(source->seek(s->reader, s->part++, hints, &s->in_part));
            op->stats.parts_read += s->in_part;
        }
    }
    return ST_OK;
}

/* Fails if the chunk in op->out has a character that the database's encoding lacks. */
static Status check_encoding(Op *op)
{
    const Chunk *chunk = op->out;
    FnCtx fx = {.cx = op->exec->cx, .arena = op->exec->cx->arena, .facts = op->exec->env->facts};
    for (uint32_t i = 0; i < op->node->n_columns; i++) {
        TRY(vector_check_encoding(&fx, &op->node->types[i], &chunk->columns[i], chunk->sel, chunk_rows(chunk)));
    }
    return ST_OK;
}

/* Returns the next chunk of the source's parts. In a parallel scan, only the parts in op->range are read. */
static Status source_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    SourceScan *s = op->state;
    if (!s->started) {
        s->table = op->node->u.source->logical->u.source->table;
        s->started = true;
        s->in_part = false;
        s->part = 0;
        s->end_part = s->table->n_parts;
    }
    if (op->pauses) {
        *out_answer = EXEC_BLOCKED;
        return ST_OK;
    }
    if (op->has_range) {
        op->has_range = false;
        s->part = op->range.first_member == 0 ? op->range.first_page : s->end_part;
        s->end_part = MIN(op->range.end_page, s->end_part);
    }
    TRY(s->reader == NULL ? open_reader(op, s) : ST_OK);
    TRY(read_chunk(op, s));
    if (op->out != NULL && UNLIKELY(op->exec->env->facts->database_encoding != NULL)) {
        TRY(check_encoding(op));
    }
    *out_answer = op->out != NULL ? EXEC_OUTPUT : EXEC_DONE;
    if (op->out != NULL) {
        scan_tests_observe(&s->hints, op->out);
    }
    return ST_OK;
}

static Status source_restart(Op *op)
{
    ((SourceScan *)op->state)->started = false;
    return ST_OK;
}

static void source_end(Op *op)
{
    SourceScan *s = op->state;
    scan_tests_end(op, &s->hints);
    if (s->reader != NULL) {
        s->table->source->close(s->reader);
    }
}

const OpClass op_source_scan = {
    .state_bytes = sizeof(SourceScan),
    .step = source_step,
    .restart = source_restart,
    .end = source_end,
};
