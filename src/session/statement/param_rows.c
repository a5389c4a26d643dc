/*
 * session/statement/param_rows.c: see param_rows.h.
 */
#include "session/statement/param_rows.h"

#include "session/core.h"

/* The copy shares what the original's analysis found, and the original outlives its runs. */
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

/* NULL: all rows have been fed. */
static const Chunk *next_rows(ParamFeed *feed)
{
    Chunk *c = feed->chunk;
    const size_t left = feed->n_rows - feed->fed;
    if (left == 0) {
        return NULL;
    }
    chunk_reset(c);
    c->count = left < c->capacity ? (uint32_t)left : c->capacity;
    for (uint32_t i = 0; i < c->ncolumns; i++) {
        fill_column(&c->columns[i], &feed->values[feed->fed * c->ncolumns + i], c->ncolumns, c->count);
    }
    feed->fed += c->count;
    return c;
}

Status param_rows_next(Portal *p, Chunk **out_chunk, ExecAnswer *out_answer)
{
    TRY(p->feed->chunk == NULL ? make_chunk(p) : ST_OK);
    TRY(exec_next(p->exec, out_chunk, out_answer));
    while (*out_answer == EXEC_BLOCKED) {
        exec_feed(p->exec, next_rows(p->feed));
        TRY(exec_next(p->exec, out_chunk, out_answer));
    }
    return ST_OK;
}
