/*
 * session/statement/param_rows.c: see param_rows.h.
 */
#include "session/statement/param_rows.h"

#include "bind/derive/walk.h"
#include "session/core.h"
#include "session/statement/direct.h"

/* ---- whether rows can tell that they are one statement ---- */

static bool is_plain_cell(const AstNode *cell)
{
    while (cell->tag == AST_TYPE_CAST) {
        cell = ((const AstTypeCast *)cell)->arg;
    }
    return cell->tag == AST_PARAM_REF || cell->tag == AST_CONST || cell->tag == AST_SET_TO_DEFAULT;
}

static bool is_plain_insert(const AstInsertStmt *q)
{
    const AstSelectStmt *from = (const AstSelectStmt *)q->source;
    const AstOnConflict *conflict = q->on_conflict;
    if (from == NULL || from->values.count != 1 || from->order_by.count > 0 || from->limit != NULL ||
        from->offset != NULL || from->with != NULL || q->with != NULL || q->returning.count > 0 ||
        (conflict != NULL &&
         (conflict->action == AST_CONFLICT_UPDATE || (conflict->infer != NULL && conflict->infer->where != NULL)))) {
        return false;
    }
    const AstList *cells = &((const AstNodeList *)from->values.items[0])->items;
    bool is_plain = true;
    for (size_t i = 0; i < cells->count; i++) {
        is_plain &= is_plain_cell(cells->items[i]);
    }
    for (size_t i = 0; i < q->columns.count; i++) {
        is_plain &= ((const AstResTarget *)q->columns.items[i])->path.count == 0;
    }
    return is_plain;
}

static bool is_plain_table(const CatRelation *rel)
{
    bool is_plain = rel->kind == 'r' && rel->n_triggers == 0 && rel->n_rules == 0;
    for (uint16_t i = 0; i < rel->n_references; i++) {
        is_plain &= rel->references[i].table != rel->oid;
    }
    return is_plain;
}

/* Defaults, checks and policies could read the table. */
static ExprVisit find_reader(void *found, const Expr *e)
{
    *(bool *)found |= e->kind == EXPR_SUBLINK || (e->kind == EXPR_CALL && e->u.call->call.fn != NULL &&
                                                  e->u.call->call.fn->oid >= OID_FIRST_NORMAL);
    return EXPR_DESCEND;
}

bool statement_rows_are_independent(const Statement *st)
{
    if (st->plan == NULL || st->tree->tag != AST_INSERT_STMT || !is_plain_insert((const AstInsertStmt *)st->tree)) {
        return false;
    }
    const LogicalStatement *l = st->plan->logical;
    bool depends = false;
    Error ignored;
    err_clear(&ignored);
    for (uint32_t i = 0; i < l->n_relations; i++) {
        depends |= !is_plain_table(l->relations[i]);
    }
    return logical_walk_exprs(l->query, find_reader, &depends, &ignored) == ST_OK && !depends;
}

/* ---- the run ---- */

/*
 * Makes st->for_rows, the copy of an INSERT that takes rows of parameters. The copy shares what the original's analysis
 * found, and the original outlives its runs.
 */
static Status make_copy_for_rows(Session *s, Statement *st)
{
    if (st->tree == NULL || st->tree->tag != AST_INSERT_STMT) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                       "rows can be added only to an INSERT with one row of VALUES");
    }
    TRY(source_copy(s, st->source, st->tree, st->text, &st->for_rows));
    Statement *copy = source_only_statement(st->for_rows);
    ASSERT(st->analysed);
    copy->takes_rows = copy->analysed = true;
    copy->params = st->params;
    copy->n_params = st->n_params;
    copy->columns = st->columns;
    return ST_OK;
}

static Status run_rows(Session *s, Statement *st, ParamFeed *feed, Portal **holder)
{
    TRY(st->for_rows == NULL ? make_copy_for_rows(s, st) : ST_OK);
    return direct_run(s, source_only_statement(st->for_rows), NULL, 0, feed, holder);
}

Status session_run_rows(Session *s, Statement *st, ParamFeed *feed, Portal **holder)
{
    ASSERT(feed->n_rows > 0 && feed->fed == 0 && feed->chunk == NULL);
    session_settings_refresh(s->settings);
    session_enter(s);
    return session_leave(s, SESSION_GUARDED(s, run_rows(s, st, feed, holder)));
}

/* Its strings stay the caller's, so it owns nothing beside the arena's memory. */
static Status make_chunk(Portal *p)
{
    ParamFeed *feed = p->feed;
    const Physical *input = p->plan->physical->root;
    while (input->kind != PHYSICAL_INPUT) {
        input = input->left;
    }
    ASSERT(input->n_columns == p->statement->n_params);
    const uint32_t capacity = feed->n_rows < p->env.vector_size ? (uint32_t)feed->n_rows : p->env.vector_size;
    feed->types = input->types;
    feed->chunk = ARENA_NEW(&p->arena, Chunk);
    return feed->chunk != NULL && chunk_init(feed->chunk, input->types, input->n_columns, capacity, &p->arena)
               ? ST_OK
               : ctx_nomem(&p->session->cx, capacity * sizeof(ExprValue));
}

static void fill_column(Vector *v, const ExprParam *from, size_t stride, uint32_t n)
{
    const size_t bytes = phys_bytes((PhysType)v->phys);
    char *to = v->data;
    for (uint32_t row = 0; row < n; row++, to += bytes) {
        const ExprParam *param = &from[row * stride];
        if (param->is_null) {
            vec_set_null(v, row);
        } else if (bytes == sizeof(int64_t)) { /* a constant size makes it one move */
            memcpy(to, &param->value, sizeof(int64_t));
        } else {
            memcpy(to, &param->value, bytes);
        }
    }
}

/* Leaves the chunk empty when all rows have been fed. */
static Status next_rows(ParamFeed *feed)
{
    Chunk *c = feed->chunk;
    const size_t left = feed->n_rows - feed->fed;
    chunk_reset(c);
    if (feed->fill != NULL) {
        return feed->fill(feed->fill_arg, feed->types, c);
    }
    c->count = left < c->capacity ? (uint32_t)left : c->capacity;
    for (uint32_t i = 0; left > 0 && i < c->ncolumns; i++) {
        fill_column(&c->columns[i], &feed->values[feed->fed * c->ncolumns + i], c->ncolumns, c->count);
    }
    feed->fed += c->count;
    return ST_OK;
}

Status param_rows_next(Portal *p, Chunk **out_chunk, ExecAnswer *out_answer)
{
    TRY(p->feed->chunk == NULL ? make_chunk(p) : ST_OK);
    TRY(exec_next(p->exec, out_chunk, out_answer));
    while (*out_answer == EXEC_BLOCKED) {
        TRY(next_rows(p->feed));
        exec_feed(p->exec, p->feed->chunk->count > 0 ? p->feed->chunk : NULL);
        TRY(exec_next(p->exec, out_chunk, out_answer));
    }
    return ST_OK;
}
