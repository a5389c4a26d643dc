/*
 * session/statement/rewritten.c: runs the products of a statement that is rewritten (bind/modify/rewrite.h).
 *
 * The plan of such a statement only tells its parameters and columns, and asks for its privileges. Its products are
 * planned each time that it runs.
 *
 * As in PostgreSQL an INSERT runs before its actions and an UPDATE or DELETE behind them, and each product sees what the
 * earlier ones have done.
 */
#include "session/cluster/distribution.h"
#include "session/replica/replica_int.h"

typedef struct Run {
    Session *session;
    Portal *portal;
    Frame *frame;
    bool is_counted; /* the statement itself has run, so its count is the one in the tag */
} Run;

Status rewritten_refuse(Session *s, const Plan *plan)
{
    return !plan->is_rewritten ? ST_OK
                               : err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                                         "a change of %s is not supported within EXPLAIN, COPY or another command",
                                         plan->written_catalog != 0 ? "a system catalog" : "a relation with rules");
}

/* ---- rules ---- */

static Status keep_rows(void *portal, const PhysicalPlan *plan, const Chunk *chunk)
{
    return portal_keep(portal, plan->root->types, chunk, 0, chunk_rows(chunk));
}

static Status execute(Run *r, Plan *plan, const ChunkSink *sink, FrameCounts *out_counts)
{
    Session *s = r->session;
    const Portal *p = r->portal;
    ASSERT(plan->logical->n_params <= p->n_params);
    TRY(plan_may_run(s, plan));
    TRY(block_may_change(s, plan->logical, tree_command(s, p->statement->tree)));
    return frame_execute(r->frame, plan, p->params, plan->logical->n_params, sink, out_counts);
}

/*
 * Executes one statement of a rewrite, and updates the portal's row count. If the original statement does not run, the
 * tag counts the rows of the last INSTEAD action that has the same command.
 */
static Status run_alone(Run *r, const BindRewrite *product, Plan *plan)
{
    Portal *p = r->portal;
    const ChunkSink sink = {keep_rows, p};
    const bool changes =
        product->depth == 0 || (product->command != AST_SELECT_STMT && product->command != AST_NOTIFY_STMT);
    FrameCounts counts = {0};
    if (product->is_replaced) {
        return plan_may_run(r->session, plan);
    }
    TRY(execute(r, plan, changes && p->columns != NULL && plan->physical->output.n > 0 ? &sink : NULL, &counts));
    r->is_counted |= product->depth == 0;
    if (product->depth == 0 || (!r->is_counted && product->command == p->statement->tree->tag &&
                                product->path[product->depth - 1].is_instead)) {
        p->changed = counts.changed;
    }
    return ST_OK;
}

static Status run_product(Run *r, BindRewrite *product);

static Status run_with_actions(Run *r, const BindRewrite *product, Plan *plan)
{
    const bool is_first = (product->depth == 0 ? r->portal->statement->tree->tag : product->command) == AST_INSERT_STMT;
    TRY(is_first ? run_alone(r, product, plan) : ST_OK);
    for (uint32_t i = 0; i < product->n_steps; i++) {
        BindRewrite action = {.depth = product->depth + 1};
        ASSERT(product->depth < REWRITE_DEPTH_MAX);
        memcpy(action.path, product->path, product->depth * sizeof *action.path);
        action.path[product->depth] = product->steps[i];
        TRY(run_product(r, &action));
    }
    return is_first ? ST_OK : run_alone(r, product, plan);
}

static Status run_product(Run *r, BindRewrite *product)
{
    Plan *plan = NULL;
    TRY(ctx_poll(&r->session->cx));
    TRY(plan_product(r->session, r->portal, product, &plan));
    const Status st = run_with_actions(r, product, plan);
    plan_drop(r->session, plan);
    return st;
}

/* ---- catalogs ---- */

typedef struct CatalogRows {
    Session *session;
    CatTableNo table;
    AstTag command;
    VEC(HeapValue) values; /* of all rows, one after the other; strings are in the frame's arena */
    uint32_t width;
} CatalogRows;

/* Copies a chunk's rows into the CatalogRows in `arg`. */
static Status note_rows(void *arg, const PhysicalPlan *plan, const Chunk *chunk)
{
    CatalogRows *rows = arg;
    Ctx *cx = &rows->session->cx;
    rows->width = plan->output.n;
    for (uint32_t i = 0; i < chunk_rows(chunk); i++) {
        for (uint32_t k = 0; k < rows->width; k++) {
            const ValueType *type = &plan->root->types[k];
            HeapValue value = heap_value_of(&chunk->columns[k], sel_row(chunk->sel, i), type);
            if (value.state == HEAP_PRESENT && type->phys == P_STR) {
                const Str text = cat_get_str(&value);
                const char *copy = arena_strndup(&rows->session->own->frame->arena, text.p, text.len);
                if (copy == NULL) {
                    return ctx_nomem(cx, text.len);
                }
                value = cat_str((Str){copy, text.len});
            }
            TRY(VEC_PUSH(&rows->values, value) ? ST_OK : ctx_nomem(cx, sizeof value));
        }
    }
    return ST_OK;
}

static Status write_rows(Session *s, void *arg)
{
    const CatalogRows *rows = arg;
    const uint32_t new_at = rows->command == AST_UPDATE_STMT ? rows->width / 2 : 0;
    for (size_t at = 0; at < rows->values.n; at += rows->width) {
        const HeapValue *row = &rows->values.v[at];
        TRY(s->engine->ddl->write_catalog(s, rows->table, rows->command != AST_INSERT_STMT ? row : NULL,
                                          rows->command != AST_DELETE_STMT ? row + new_at : NULL));
    }
    return ST_OK;
}

static Status define_rows(Session *s, void *arg)
{
    return command_define_with(s, write_rows, arg);
}

/* Runs a write to a system catalog: computes the affected rows, and carries out their changes as DDL. */
static Status change_catalog(Run *r)
{
    Session *s = r->session;
    Portal *p = r->portal;
    const char *name = tree_command(s, p->statement->tree);
    BindRewrite product = {.depth = 1};
    CatalogRows rows = {.session = s,
                        .table = cat_table_number(p->plan->written_catalog),
                        .command = (AstTag)p->statement->tree->tag,
                        .values = {.budget = &s->budget}};
    FrameCounts counts = {0};
    Plan *plan = NULL;
    TRY(frame_refuse_if_confined(s, "change a system catalog"));
    TRY(replica_refuse(s, name));
    TRY(replica_await_settled(s));
    TRY(plan_product(s, p, &product, &plan));
    Status st = execute(r, plan, &(ChunkSink){note_rows, &rows}, &counts);
    plan_drop(s, plan);
    if (st == ST_OK && counts.rows > 0) {
        st = distribution(s)->define(s, name, NULL, (Str){0}, define_rows, &rows);
    }
    VEC_DONE(&rows.values);
    p->changed = counts.rows;
    return st;
}

Status rewritten_run(Session *s, Portal *p)
{
    Run r = {.session = s, .portal = p};
    BindRewrite itself = {.depth = 0};
    ASSERT(p->plan->is_rewritten && p->exec == NULL);
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_SEES_SNAPSHOT}, &r.frame));
    r.frame->variables = r.frame->parent->variables;
    r.frame->tables = r.frame->parent->tables;
    TRY(frame_pop(r.frame, p->plan->written_catalog != 0 ? change_catalog(&r) : run_product(&r, &itself)));
    p->kind = PORTAL_ROWS;
    return portal_audit(s, p);
}
