/*
 * bind/stored/row_condition.c: the conditions of policies and triggers (see row_condition.h).
 */
#include "bind/stored/row_condition.h"

#include "bind/routine/authors.h"
#include "bind/range/row_security.h"
#include "bind/stored/query_text_int.h"
#include "bind/system_columns.h"

static const char *const ROW_NAMES[] = {"old", "new"};

/* A binder for one condition, outside any statement. */
typedef struct Work {
    Binder b;
    Notes notes;
    Frame frame;
} Work;

static void work_begin(Work *w, Ctx *cx, const BindEnv *env, bool for_text)
{
    *w = (Work){.b = {.cx = cx, .env = env, .next_range = 1}};
    w->b.c = bind_coercer(&w->b);
    w->b.frame = &w->frame;
    w->b.notes = for_text ? &w->notes : NULL;
    u64map_init(&w->notes.map, cx->budget);
}

static Status work_end(Work *w, Status st)
{
    const BindEnv *env = w->b.env;
    Error *err = w->b.cx->err;
    for (uint32_t i = 0; i < w->b.relations.n; i++) {
        env->catalog->release(env->catalog->arg, w->b.relations.v[i]);
    }
    u64map_done(&w->notes.map);
    if (st != ST_OK && err->position > 0) {
        const bool seen = env->text != NULL && w->b.stored == 0;
        err->position = seen ? parse_position(env->text, env->text_len, err->position - 1) : 0;
    }
    return st;
}

static Status show_item(Binder *b, Scope *s, RangeItem *item)
{
    const ScopeEntry e = {.item = item, .table_visible = true, .columns_visible = true};
    return PUSH(b, &s->names, e);
}

static Status parse_stored_condition(Binder *b, Str text, AstSelectStmt **out)
{
    AstStmtList *list = NULL;
    const char *copy = arena_strndup(b->c.b.arena, text.p, text.len);
    TRY(copy != NULL ? parse_sql(&parse_stored, b->cx, copy, text.len, &list) : ctx_nomem(b->cx, text.len));
    ASSERT(list != NULL);
    *out = AST_CAST(list->items[0].stmt, SelectStmt, SELECT_STMT);
    return ST_OK;
}

/* ---- definitions ---- */

/* Binds it once in its own place, for the errors in PostgreSQL's words. */
static Status check_condition(Binder *b, const AstSelectStmt *q, bool of_trigger)
{
    const Expr *unused;
    Logical *rows = NULL;
    Scope *s = scope_new(b, NULL);
    TRY(s != NULL ? bind_from(b, s, &q->from, &rows) : ST_OUT_OF_MEMORY);
    return of_trigger ? bind_condition(b, s, q->where, PLACE_TRIGGER_WHEN, "WHEN", &unused)
                      : bind_condition(b, s, q->where, PLACE_POLICY, "POLICY", &unused);
}

static Status define(Ctx *cx, const BindEnv *env, const AstRangeVar *table, AstNode *condition, bool of_trigger,
                     BindView *out)
{
    AstAlias aliases[2];
    AstRangeVar tables[2];
    AstNode *from[2];
    Work w;
    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        aliases[i] = (AstAlias){.node = {AST_ALIAS, -1}, .name = str_from(ROW_NAMES[i])};
        tables[i] = *table;
        tables[i].alias = of_trigger ? &aliases[i] : NULL;
        from[i] = &tables[i].node;
    }
    AstSelectStmt q = {.node = {AST_SELECT_STMT, -1}, .from = {from, of_trigger ? 2 : 1}, .where = condition};
    work_begin(&w, cx, env, true);
    TRY(work_end(&w, check_condition(&w.b, &q, of_trigger)));
    return bind_query_definition(cx, env, &q.node, QUERY_OF_CONDITION, out);
}

Status bind_policy_definition(Ctx *cx, const BindEnv *env, const AstRangeVar *table, AstNode *condition, BindView *out)
{
    return define(cx, env, table, condition, false, out);
}

Status bind_when_definition(Ctx *cx, const BindEnv *env, const AstRangeVar *table, AstNode *condition, BindView *out)
{
    return define(cx, env, table, condition, true, out);
}

Status bind_row_condition_again(Ctx *cx, const BindEnv *env, const char *text, BindView *out)
{
    AstStmtList *list = NULL;
    BindEnv without_positions = *env;
    without_positions.text = NULL;
    TRY(parse_sql(&parse_stored, cx, text, strlen(text), &list));
    TRY(bind_query_definition(cx, &without_positions, list->items[0].stmt, QUERY_OF_STORED_TEXT, out));
    out->text = str_from(text);
    return ST_OK;
}

/* ---- showing ---- */

bool bind_is_row_condition(Str text)
{
    const Str start = STR_LIT(" SELECT");
    return text.len > start.len && memcmp(text.p, start.p, start.len) == 0;
}

/* A policy's columns are qualified only inside subqueries. */
static Status put_condition(Text *t, const AstSelectStmt *q)
{
    const Scope *s = t->query->scope;
    for (uint32_t i = 0; s->all.n == ARRAY_LEN(ROW_NAMES) && i < s->all.n; i++) {
        s->all.v[i]->name = ROW_NAMES[i];
    }
    t->unqualified = s->all.n == 1 ? t->query : NULL;
    TRY(text_names_begin(t, t->query, &q->from));
    return text_expr(t, t->query->where, EXPR_IS_CONDITION);
}

static Status show(Binder *b, Str text, const QueryForm *form, StrBuf *out)
{
    AstSelectStmt *q = NULL;
    Rows rows;
    (void)bind_stored_begin(b, READER_ANY);
    TRY(parse_stored_condition(b, text, &q));
    TRY(bind_select(b, NULL, &q->node, true, &rows));
    Text t = {.b = b, .form = form, .out = out, .query = note_find(b->notes, q)};
    u64map_init(&t.names, b->cx->budget);
    const Status st = put_condition(&t, q);
    u64map_done(&t.names);
    return st == ST_OK && out->failed ? ctx_nomem(b->cx, out->len) : st;
}

Status bind_row_condition_shown(Ctx *cx, const BindEnv *env, Str text, bool pretty, StrBuf *out)
{
    const QueryForm form = {.pretty = pretty, .hooks = env->facts->names, .facts = env->facts};
    Work w;
    work_begin(&w, cx, env, true);
    return work_end(&w, show(&w.b, text, &form, out));
}

/* ---- a trigger's rows as parameters ---- */

/* The search begins at `likely`. */
static uint32_t column_named(const CatRelation *rel, const char *name, uint32_t likely)
{
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const uint32_t at = (likely + i) % rel->n_columns;
        if (!rel->columns[at].dropped && strcmp(rel->columns[at].name, name) == 0) {
            return at;
        }
    }
    return rel->n_columns;
}

/* A row of `rel`, whose parameters are the columns of `given`: that table, or a partition of it. */
static Status row_of_params(Binder *b, const CatRelation *rel, const CatRelation *given, uint32_t which,
                            RangeItem **out)
{
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, rel->n_columns + 1u);
    if (item == NULL || columns == NULL) {
        return ctx_nomem(b->cx, rel->n_columns * sizeof *columns);
    }
    *item = (RangeItem){.name = ROW_NAMES[which], .rel = rel, .columns = columns};
    for (uint32_t i = 0, at = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        if (!c->dropped) {
            at = given == rel ? i : column_named(given, c->name, at); /* the columns of a filter have no names */
            if (at == given->n_columns) {
                return bind_error(b, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                                  c->name, given->name);
            }
            RangeColumn *r = &columns[item->n_columns++];
            *r = (RangeColumn){.name = c->name, .attribute = c->attnum};
            TRY(expr_param(&b->c.b, EXPR_PARAM_EXTERN, which * given->n_columns + at + 1,
                           &given->columns[at].value_type, -1, &r->expr));
        }
    }
    *out = item;
    return ST_OK;
}

/* `stored` gives the rows the names that its text has for them; NULL: they have today's. */
static Status trigger_scope(Binder *b, const CatRelation *rel, const AstSelectStmt *stored, Scope **out)
{
    const AstRangeVar *table = stored != NULL ? AST_CAST(stored->from.items[0], RangeVar, RANGE_VAR) : NULL;
    const CatRelation *named = rel;
    /* The parent needs no lock: its columns change only together with those of the partition. */
    TRY(table != NULL && rel->is_partition && query_text_relation(table) != rel->oid ? bind_hold(b, table, 0, 0, &named)
                                                                                     : ST_OK);
    *out = scope_new(b, NULL);
    TRY(*out != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    for (uint32_t i = 0; i < ARRAY_LEN(ROW_NAMES); i++) {
        RangeItem *item = NULL;
        TRY(row_of_params(b, named, rel, i, &item));
        item->system_params = 2U * rel->n_columns + i * SYSTEM_COLUMN_COUNT + 1;
        if (stored != NULL) {
            query_text_names(AST_CAST(stored->from.items[i], RangeVar, RANGE_VAR), item);
        }
        TRY(show_item(b, *out, item));
    }
    return ST_OK;
}

static Status when(Binder *b, const CatRelation *rel, const char *text, const Expr **out)
{
    AstSelectStmt *q = NULL;
    Scope *s = NULL;
    (void)bind_stored_begin(b, READER_ANY);
    TRY(parse_stored_condition(b, str_from(text), &q));
    TRY(trigger_scope(b, rel, q, &s));
    TRY(author_enter_relation(b, rel, WRITTEN_BY_ADMINISTRATORS));
    return bind_condition(b, s, q->where, PLACE_TRIGGER_WHEN, "WHEN", out);
}

Status bind_trigger_when(Ctx *cx, const BindEnv *env, const CatRelation *rel, const char *text, const Expr **out)
{
    Work w;
    work_begin(&w, cx, env, false);
    return work_end(&w, when(&w.b, rel, text, out));
}

static Status value(Binder *b, const CatRelation *rel, const char *sql, const Expr **out)
{
    AstNode *node = NULL;
    Scope *s = NULL;
    (void)bind_stored_begin(b, READER_ANY);
    TRY(parse_expr(&parse_stored, b->cx, sql, strlen(sql), &node));
    TRY(trigger_scope(b, rel, NULL, &s));
    return bind_expr_at(b, s, node, PLACE_TRIGGER_WHEN, out);
}

Status bind_trigger_value(Ctx *cx, const BindEnv *env, const CatRelation *rel, const char *sql, const Expr **out)
{
    Work w;
    work_begin(&w, cx, env, false);
    return work_end(&w, value(&w.b, rel, sql, out));
}

/* ---- a publication's filter ---- */

static Status filter(Binder *b, const CatRelation *rel, const char *text, const Expr **out)
{
    AstSelectStmt *q = NULL;
    RangeItem *item = NULL;
    Scope *s = scope_new(b, NULL);
    (void)bind_stored_begin(b, READER_ANY);
    TRY(s != NULL ? parse_stored_condition(b, str_from(text), &q) : ST_OUT_OF_MEMORY);
    TRY(row_of_params(b, rel, rel, 0, &item));
    query_text_names(AST_CAST(q->from.items[0], RangeVar, RANGE_VAR), item);
    TRY(show_item(b, s, item));
    return bind_condition(b, s, q->where, PLACE_WHERE, "PUBLICATION WHERE", out);
}

Status bind_row_filter(Ctx *cx, const BindEnv *env, const CatRelation *rel, const char *text, const Expr **out)
{
    Work w;
    work_begin(&w, cx, env, false);
    return work_end(&w, filter(&w.b, rel, text, out));
}

static Status written_filter(Binder *b, const AstRangeVar *table, AstNode *condition, const Expr **out)
{
    AstRangeVar copy = *table;
    AstNode *from = &copy.node;
    Logical *rows = NULL;
    Scope *s = scope_new(b, NULL);
    TRY(s != NULL ? bind_from(b, s, &(AstList){&from, 1}, &rows) : ST_OUT_OF_MEMORY);
    return bind_condition(b, s, condition, PLACE_WHERE, "PUBLICATION WHERE", out);
}

Status bind_filter_definition(Ctx *cx, const BindEnv *env, const AstRangeVar *table, AstNode *condition,
                              const Expr **out_expr, BindView *out)
{
    Work w;
    work_begin(&w, cx, env, true);
    TRY(work_end(&w, written_filter(&w.b, table, condition, out_expr)));
    return define(cx, env, table, condition, false, out);
}

/* ---- a policy over a row of a statement ---- */

/* The policy may read columns that the statement's role may not, so its columns belong to no table. */
static Status own_copy(Binder *b, const RangeItem *row, RangeItem **out)
{
    const uint32_t n = row->n_columns + row->n_later;
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, n + 1u);
    if (item == NULL || columns == NULL) {
        return ctx_nomem(b->cx, n * sizeof *columns);
    }
    *item = (RangeItem){.rel = row->rel, .columns = columns, .n_columns = n, .scan = row->scan, .held = row->held};
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = row->columns[i];
        columns[i].table = 0;
    }
    *out = item;
    return ST_OK;
}

Status bind_policy_over(Binder *b, const char *text, const RangeItem *row, const Expr **out)
{
    AstSelectStmt *q = NULL;
    RangeItem *item = NULL;
    Scope *s = scope_new(b, NULL);
    TRY(s != NULL ? parse_stored_condition(b, str_from(text), &q) : ST_OUT_OF_MEMORY);
    TRY(own_copy(b, row, &item));
    query_text_names(AST_CAST(q->from.items[0], RangeVar, RANGE_VAR), item);
    TRY(show_item(b, s, item));
    return bind_condition(b, s, q->where, PLACE_POLICY, "POLICY", out);
}
