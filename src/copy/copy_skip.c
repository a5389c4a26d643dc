/*
 * copy/copy_skip.c: ON_ERROR ignore: COPY FROM leaves out the rows with a value that its column's type refuses.
 *
 * A row can be left out only until it is handed to the INSERT. The INSERT is what checks domains, so their checks are
 * compiled here once more and run on each value as it is read.
 */
#include "copy/copy_int.h"
#include "expr/eval.h"

enum { SHOWN_BYTES = 100 };

/* ---- domains ---- */

/* The input column that a value of the INSERT puts into a domain, or layout->n. */
static uint32_t domain_column(const Expr *value, const ExprLayout *layout)
{
    if (value->kind != EXPR_DOMAIN) {
        return layout->n;
    }
    while (value->nargs > 0) {
        value = value->args[0];
    }
    uint32_t i = value->kind == EXPR_COLUMN ? 0 : layout->n;
    while (i < layout->n && layout->ids[i] != value->u.column) {
        i++;
    }
    return i;
}

static Status compile_domain(Copy *c, const Expr *value, const ExprLayout *layout)
{
    Ctx *cx = &c->s->cx;
    const ExprProgram *program = NULL;
    value = value->kind == EXPR_CASE ? value->args[value->nargs - 1] : value; /* of the option DEFAULT */
    uint32_t column = domain_column(value, layout);
    if (column == layout->n) {
        return ST_OK;
    }
    ExprEnv *env = ARENA_NEW(cx->arena, ExprEnv);
    if (env == NULL) {
        return ctx_nomem(cx, sizeof *env);
    }
    env->facts = c->env.facts;
    TRY(expr_compile(cx, cx->arena, &value, 1, layout, &program));
    return expr_state_new(cx, program, env, c->env.vector_size, cx->arena, &c->in.skip.domains[column]);
}

Status copy_skip_open(Copy *c)
{
    Ctx *cx = &c->s->cx;
    ColumnId *ids = ARENA_ARRAY(cx->arena, ColumnId, c->n_columns + 1u);
    ValueType *types = ARENA_ARRAY(cx->arena, ValueType, c->n_columns + 1u);
    c->in.skip.domains = ARENA_ARRAY(cx->arena, ExprState *, c->n_columns + 1u);
    if (ids == NULL || types == NULL || c->in.skip.domains == NULL) {
        return ctx_nomem(cx, c->n_columns * sizeof *types);
    }
    if (c->plan == NULL) {
        return ST_OK;
    }
    /* The node above the input computes the columns' values: the INSERT, or a projection if there is a WHERE. */
    const Logical *above = plan_logical(c->plan)->query->root;
    while (above->left->kind != LOGICAL_INPUT) {
        above = above->left;
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        ids[i] = above->left->columns.v[i].id;
        types[i] = c->columns[i].type;
    }
    const ExprLayout layout = {ids, types, c->n_columns};
    bool projects = above->kind == LOGICAL_PROJECT;
    for (uint32_t i = 0; i < (projects ? above->u.project.n : above->u.modify.n_set); i++) {
        TRY(compile_domain(c, projects ? above->u.project.v[i] : above->u.modify.set[i].value, &layout));
    }
    return ST_OK;
}

void copy_skip_done(Copy *c)
{
    for (uint32_t i = 0; c->in.skip.domains != NULL && i < c->n_columns; i++) {
        expr_state_free(c->in.skip.domains[i]);
    }
    c->in.skip.domains = NULL;
}

Status copy_skip_check_domain(Copy *c, uint32_t column, uint32_t row)
{
    ExprState *check = c->in.skip.domains[column];
    if (check == NULL) {
        return ST_OK;
    }
    const Vector *unused = NULL;
    const uint16_t sel = (uint16_t)row;
    Chunk with_row = c->in.rows;
    with_row.count = row + 1;
    return expr_eval(check, &with_row, &sel, 1, &unused);
}

/* ---- skipped rows ---- */

/* Data exceptions, violations of a domain, and names in a value (of a regclass, say) that name nothing. */
static bool blames_value(Status st)
{
    const char *sqlstate = status_sqlstate(st);
    return strncmp(sqlstate, "22", 2) == 0 || strncmp(sqlstate, "23", 2) == 0 || strncmp(sqlstate, "3F", 2) == 0 ||
           (strncmp(sqlstate, "42", 2) == 0 && st != ST_INSUFFICIENT_PRIVILEGE);
}

static void list_row(Copy *c, uint32_t column, Str text)
{
    unsigned long long line = c->in.lines.number;
    const char *name = c->columns[column].name;
    if (text.p == NULL) {
        session_notice(c->s, "NOTICE", ST_OK, NULL,
                       "skipping row due to data type incompatibility at line %llu for column \"%s\": null input", line,
                       name);
        return;
    }
    size_t shown = utf8_clip(text.p, text.len, SHOWN_BYTES);
    session_notice(c->s, "NOTICE", ST_OK, NULL,
                   "skipping row due to data type incompatibility at line %llu for column \"%s\": \"%.*s%s\"", line,
                   name, (int)shown, text.p, shown < text.len ? "..." : "");
}

Status copy_skip_row(Copy *c, Status st, uint32_t column, Str text)
{
    if (!blames_value(st)) {
        return st;
    }
    err_clear(&c->s->error);
    uint64_t skipped = ++c->in.skip.rows;
    if (c->o.verbosity == COPY_LOG_VERBOSE) {
        list_row(c, column, text);
    }
    if (c->o.reject_limit > 0 && skipped > c->o.reject_limit) {
        return err_set(&c->s->error, ST_INVALID_TEXT_REPRESENTATION,
                       "skipped more than REJECT_LIMIT (%llu) rows due to data type incompatibility",
                       (unsigned long long)c->o.reject_limit);
    }
    return ST_OK;
}

void copy_skip_report(Copy *c)
{
    unsigned long long rows = c->in.skip.rows;
    if (rows == 0 || c->o.verbosity == COPY_LOG_SILENT) {
        return;
    }
    session_notice(c->s, "NOTICE", ST_OK, NULL, "%llu %s skipped due to data type incompatibility", rows,
                   rows == 1 ? "row was" : "rows were");
}
