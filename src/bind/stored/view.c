/*
 * bind/stored/view.c: views, routine bodies and rules: what is stored of them, and how they are shown (query_text.h).
 */
#include <stdio.h>

#include "bind/modify/modify_int.h"
#include "bind/routine/routine.h"
#include "bind/stored/change.h"
#include "bind/stored/named_value.h"
#include "bind/stored/query_text_int.h"
#include "bind/routine/variable.h"

enum { CONDITION_INDENT = 8 }; /* of a rule */

/* ---- what it depends on ---- */

typedef struct Relations {
    Binder *b;
    BIND_VEC(Oid) oids;
    BIND_VEC(Oid) types; /* of users */
    BIND_VEC(CatAddress) routines;
} Relations;

/*
 * A relation that stands in the query as a value, 's'::regclass, is stored by its OID, which is what a value without a name shows; so are the types
 * of users.
 */
static Status note_value(void *arg, FnCtx *fx, Oid reg_type, Oid object, StrBuf *sb, bool *out_found)
{
    Relations *r = arg;
    CatAddress address;
    (void)fx;
    (void)sb;
    *out_found = false;
    if (reg_type == OID_REGTYPE && object >= OID_FIRST_NORMAL) {
        return PUSH(r->b, &r->types, object);
    }
    TRY(named_value_address(r->b, reg_type, object, &address));
    if (address.oid != 0) {
        return PUSH(r->b, &r->routines, address);
    }
    return reg_type == OID_REGCLASS ? PUSH(r->b, &r->oids, object) : ST_OK;
}

/* ---- binding for text ---- */

/* Everything that a query needs while it becomes text; nothing of it is planned. */
typedef struct Work {
    Binder b;
    Notes notes;
    Frame frame;
} Work;

static void work_begin(Work *w, Ctx *cx, const BindEnv *env)
{
    *w = (Work){.b = {.cx = cx, .env = env, .next_range = 1}};
    w->b.c = bind_coercer(&w->b);
    w->b.stored = env->variables != NULL && env->variables->conflict == BIND_STORED_QUERY;
    w->b.frame = &w->frame;
    w->b.notes = &w->notes;
    u64map_init(&w->notes.map, cx->budget);
}

static void work_end(Work *w)
{
    for (uint32_t i = 0; i < w->b.relations.n; i++) {
        w->b.env->catalog->release(w->b.env->catalog->arg, w->b.relations.v[i]);
    }
    u64map_done(&w->notes.map);
}

static Status keep_text(Binder *b, const AstNode *query, const QueryForm *form, Str *out)
{
    StrBuf sb;
    strbuf_init(&sb, b->cx->budget);
    const Status st = query_text(b, query, form, &sb);
    *out = (Str){st == ST_OK ? arena_strndup(b->c.b.arena, sb.p, sb.len) : NULL, sb.len};
    strbuf_done(&sb);
    TRY(st);
    return out->p != NULL ? bind_check_stored(b, *out, query->tag != AST_RULE_STMT) : ctx_nomem(b->cx, out->len);
}

/* Of what has been bound, and has these rows. */
static Status describe(Binder *b, const AstNode *query, Rows rows, BindView *out)
{
    Str text = {0};
    Relations used = {.b = b};
    const NameHooks hooks = {.arg = &used, .reg_out = note_value};
    const QueryForm form = {.stored = true, .hooks = &hooks};
    if (b->params.n > 0 && b->env->variables == NULL) {
        return bind_error(b, -1, ST_UNDEFINED_PARAMETER, "there is no parameter $1");
    }
    for (uint32_t i = 0; i < b->relations.n; i++) {
        Oid oid = b->relations.v[i]->oid;
        TRY(PUSH(b, &used.oids, oid));
    }
    for (uint32_t i = 0; i < rows.n; i++) { /* a name may be a relation's, which is released before the caller reads it */
        rows.columns[i].name = arena_strdup(b->c.b.arena, rows.columns[i].name);
        TRY(rows.columns[i].name != NULL ? ST_OK : ctx_nomem(b->cx, CAT_NAME_MAX));
    }
    TRY(keep_text(b, query, &form, &text));
    *out = (BindView){.columns = {rows.columns, rows.n},
                      .text = text,
                      .relations = used.oids.v,
                      .n_relations = used.oids.n,
                      .types = used.types.v,
                      .n_types = used.types.n,
                      .fields = b->fields.v,
                      .n_fields = b->fields.n,
                      .routines = used.routines.v,
                      .n_routines = used.routines.n,
                      .keys = b->keys.v,
                      .n_keys = b->keys.n,
                      .uses = b->uses.v,
                      .n_uses = b->uses.n};
    return ST_OK;
}

static Status end_definition(Work *w, Status st)
{
    const BindEnv *env = w->b.env;
    Error *err = w->b.cx->err;
    if (st != ST_OK && err->position > 0) {
        err->position = env->text != NULL ? parse_position(env->text, env->text_len, err->position - 1) : 0;
    }
    work_end(w);
    return st;
}

Status bind_query_definition(Ctx *cx, const BindEnv *env, AstNode *query, QueryUse use, BindView *out)
{
    Work w;
    Rows rows;
    *out = (BindView){.n_uses = 0};
    work_begin(&w, cx, env);
    w.b.stored |= use == QUERY_OF_STORED_TEXT;
    w.notes.pins_whole_rows = use == QUERY_OF_VIEW && !bind_depends_exactly(&w.b);
    const Status st = bind_select(&w.b, NULL, query, true, &rows);
    return end_definition(&w, st == ST_OK ? describe(&w.b, query, rows, out) : st);
}

Status bind_view(Ctx *cx, const BindEnv *env, AstNode *query, BindView *out)
{
    return bind_query_definition(cx, env, query, QUERY_OF_VIEW, out);
}

Status bind_query_again(Ctx *cx, const BindEnv *env, AstNode *query, BindView *out)
{
    return bind_query_definition(cx, env, query, QUERY_OF_STORED_TEXT, out);
}

static Status bind_stored_query(Binder *b, const CatRelation *view, AstNode **out_query, Rows *out)
{
    AstStmtList *list;
    TRY(parse_sql(&parse_stored, b->cx, view->view_text, strlen(view->view_text), &list));
    (void)bind_stored_begin(b, READER_ANY);
    *out_query = list->items[0].stmt;
    return bind_select(b, NULL, *out_query, true, out);
}

Status bind_view_origins(Ctx *cx, const BindEnv *env, const CatRelation *view, LogicalColumns *out)
{
    Work w;
    AstNode *query = NULL;
    Rows rows = {0};
    work_begin(&w, cx, env);
    const Status st = bind_stored_query(&w.b, view, &query, &rows);
    work_end(&w);
    for (uint32_t i = 0; st == ST_OK && i < rows.n; i++) {
        rows.columns[i].name = NULL; /* its relation is released */
    }
    cx->err->position = 0; /* in a text that the client has not seen */
    *out = (LogicalColumns){rows.columns, rows.n};
    return st;
}

static Status show(Binder *b, const CatRelation *view, const QueryForm *form, StrBuf *out)
{
    Rows rows;
    AstNode *query = NULL;
    TRY(bind_stored_query(b, view, &query, &rows));
    TRY(query_text(b, query, form, out));
    strbuf_putc(out, ';');
    return ST_OK;
}

Status bind_view_shown(Ctx *cx, const BindEnv *env, const CatRelation *view, bool pretty, int wrap, StrBuf *out)
{
    Work w;
    const QueryForm form = {
        .pretty = pretty, .wrap = wrap, .hooks = env->facts->names, .facts = env->facts, .view = view};
    work_begin(&w, cx, env);
    Status st = show(&w.b, view, &form, out);
    if (st != ST_OK) {
        cx->err->position = 0; /* in a text that the client has not seen */
    }
    work_end(&w);
    return st;
}

/* ---- changes ---- */

static Status bind_for_text(Binder *b, AstNode *statement)
{
    Rows rows;
    b->notes->is_change = bind_changes_rows(statement);
    return statement->tag == AST_SELECT_STMT ? bind_select(b, NULL, statement, true, &rows)
                                             : bind_modify(b, NULL, statement, &rows);
}

/* Named text is what a session with the default settings and an empty search path would be shown. */
static Status keep_named_text(Binder *b, const AstNode *query, Str *out)
{
    CatView *view = b->c.view;
    const Oid *path = view->path;
    const uint32_t n_path = view->n_path;
    view->path = &(const Oid){OID_PG_CATALOG};
    view->n_path = 1;
    const Status st = keep_text(b, query, &(QueryForm){.hooks = b->env->facts->names}, out);
    view->path = path;
    view->n_path = n_path;
    return st;
}

static Status describe_change(Binder *b, const AstNode *query, bool is_bound, BindView *out)
{
    TRY(describe(b, query, (Rows){0}, out));
    return is_bound ? ST_OK : keep_named_text(b, query, &out->text);
}

Status bind_change(Ctx *cx, const BindEnv *env, AstNode *statement, bool is_bound, BindView *out)
{
    Work w;
    work_begin(&w, cx, env);
    const Status st = bind_for_text(&w.b, statement);
    return end_definition(&w, st == ST_OK ? describe_change(&w.b, statement, is_bound, out) : st);
}

/* ---- rules ---- */

static const AstNode *node_of(const RulePart *part)
{
    return part->action != NULL ? part->action : &part->rule->node;
}

Status bind_rule_part(Ctx *cx, const BindEnv *env, const RulePart *part, bool is_bound, BindView *out)
{
    Work w;
    work_begin(&w, cx, env);
    w.notes.is_change = true;
    w.b.rule_text = part->was_named;
    w.b.stored |= part->was_bound;
    const Status st = bind_rule_definition(&w.b, part->rule, part->action);
    return end_definition(&w, st == ST_OK ? describe_change(&w.b, node_of(part), is_bound, out) : st);
}

static Status show_rule_part(Ctx *cx, const BindEnv *env, const RulePart *part, Str text, bool pretty, StrBuf *out)
{
    const QueryForm form = {.pretty = pretty,
                            .hooks = env->facts->names,
                            .facts = env->facts,
                            .indent = part->action == NULL ? CONDITION_INDENT : 0};
    Work w;
    if (part->was_named) {
        strbuf_puts(out, part->action != NULL ? " " : "");
        return bind_named_shown(cx, env->catalog->view, text, out);
    }
    work_begin(&w, cx, env);
    w.notes.is_change = true;
    (void)bind_stored_begin(&w.b, READER_ANY);
    const Status st = bind_rule_definition(&w.b, part->rule, part->action);
    return end_definition(&w, st == ST_OK ? query_text(&w.b, node_of(part), &form, out) : st);
}

Status bind_rule_shown(Ctx *cx, const BindEnv *env, Oid relation, const CatRule *rule, bool pretty, StrBuf *out)
{
    char number[16];
    AstAlias alias = {.node = {AST_ALIAS, -1}, .name = STR_LIT("")};
    AstRangeVar target = {.node = {AST_RANGE_VAR, -1}, .schema = STR_LIT("##"), .alias = &alias};
    AstRuleStmt q = {.node = {AST_RULE_STMT, -1}, .relation = &target, .event = bind_rule_command(rule)};
    RulePart part = {.rule = &q, .was_named = !rule_is_bound(rule)};
    AstStmtList *actions = NULL;
    target.name = (Str){number, (size_t)snprintf(number, sizeof number, "%u", relation)};
    if (rule->condition != NULL && relation >= OID_FIRST_NORMAL) {
        strbuf_puts(out, "\n   WHERE ");
        TRY(parse_expr(&parse_stored, cx, rule->condition, strlen(rule->condition), &q.where));
        TRY(show_rule_part(cx, env, &part, str_from(rule->condition), pretty, out));
    }
    strbuf_puts(out, rule->is_instead ? " DO INSTEAD " : " DO ");
    if (rule->actions == NULL) {
        strbuf_puts(out, "NOTHING;");
        return ST_OK;
    }
    TRY(parse_sql(&parse_stored, cx, rule->actions, strlen(rule->actions), &actions));
    strbuf_puts(out, actions->count > 1 ? "(" : "");
    for (const AstRawStmt *s = actions->items; s < actions->items + actions->count; s++) {
        part.action = s->stmt;
        TRY(show_rule_part(cx, env, &part, (Str){rule->actions + s->begin, s->len}, pretty, out));
        strbuf_puts(out, actions->count > 1 ? ";\n" : "");
    }
    strbuf_puts(out, actions->count > 1 ? ");" : ";");
    return ST_OK;
}

/* ---- the body of a routine ---- */

static Status show_body_query(Binder *b, const UserFn *u, AstNode *query, int indent, StrBuf *out)
{
    const QueryForm form = {.hooks = b->env->facts->names, .facts = b->env->facts, .routine = u, .indent = indent};
    const Expr *params[FN_ARGS_MAX];
    InlinedArgs args = {.v = params};
    for (const RoutineParam *p = u->params; p < u->params + u->n_params; p++) {
        if (routine_mode_is_input(p->mode)) {
            TRY(expr_param(&b->c.b, EXPR_PARAM_EXTERN, args.n + 1, &p->type, -1, &params[args.n]));
            args.n++;
        }
    }
    b->inlined = &args;
    (void)bind_stored_begin(b, READER_ANY);
    const Status st = bind_for_text(b, query);
    b->inlined = NULL;
    return st == ST_OK ? query_text(b, query, &form, out) : st;
}

/* Turns ` SELECT x AS "#return"`, from `start` on, into `RETURN x`. */
static void restore_return(StrBuf *sb, size_t start)
{
    static const char select[] = " SELECT", name[] = " AS \"" BODY_RETURN_NAME "\"";
    const size_t n = sizeof name - 1, head = sizeof select - 1;
    if (!sb->failed && sb->len - start > head + n && memcmp(sb->p + sb->len - n, name, n) == 0) {
        memmove(sb->p + start, sb->p + start + 1, sb->len - start - 1);
        memcpy(sb->p + start, "RETURN", head - 1);
        sb->len -= n + 1;
        sb->p[sb->len] = '\0';
    }
}

Status bind_body_shown(Ctx *cx, const BindEnv *env, const UserFn *u, Str body, StrBuf *out)
{
    AstStmtList *list = NULL;
    const char *text = arena_strndup(cx->arena, body.p, body.len);
    if (text == NULL) {
        return ctx_nomem(cx, body.len);
    }
    const bool is_block = strncmp(text, BODY_ATOMIC_MARK, sizeof BODY_ATOMIC_MARK - 1) == 0;
    text += is_block ? sizeof BODY_ATOMIC_MARK - 1 : 0;
    TRY(parse_sql(&parse_stored, cx, text, strlen(text), &list));
    strbuf_puts(out, is_block ? "BEGIN ATOMIC\n" : "");
    for (const AstRawStmt *s = list->items; s < list->items + list->count; s++) {
        const size_t start = out->len;
        Work w;
        work_begin(&w, cx, env);
        const bool is_named = bind_is_named_change(s->stmt);
        strbuf_puts(out, is_named ? " " : "");
        const Status st = is_named ? bind_named_shown(cx, w.b.c.view, (Str){text + s->begin, s->len}, out)
                                   : show_body_query(&w.b, u, s->stmt, is_block ? 1 : 0, out);
        work_end(&w);
        cx->err->position = 0; /* in a text that the client has not seen */
        TRY(st);
        if (!bind_changes_rows(s->stmt)) {
            restore_return(out, start);
        }
        strbuf_puts(out, is_block ? ";\n" : "");
    }
    strbuf_puts(out, is_block ? "END" : "");
    return ST_OK;
}

/* ---- what it reads ---- */

typedef struct RelationWalk {
    Ctx *cx;
    CatView *v;
    bool by_name; /* a system view names its relations; in the others a name is a WITH query or an alias */
    Status (*fn)(void *arg, Oid relation);
    void *arg;
} RelationWalk;

static Status visit_relations(void *arg, AstNode *node)
{
    RelationWalk *w = arg;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(w->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    if (node->tag != AST_RANGE_VAR) {
        return ast_each_child(node, visit_relations, w);
    }
    const AstRangeVar *rv = AST_CAST(node, RangeVar, RANGE_VAR);
    Oid schema, oid = query_text_relation(rv);
    if (w->by_name) {
        TRY(catalog_schema(w->cx, w->v, rv->schema.len != 0 ? rv->schema : STR_LIT("pg_catalog"), &schema));
        TRY(catalog_relation_oid(w->cx, w->v, schema, rv->name, &oid));
    }
    return oid != 0 ? w->fn(w->arg, oid) : ST_OK;
}

Status bind_view_relations(Ctx *cx, CatView *v, const CatRelation *view, Status (*fn)(void *arg, Oid relation),
                           void *arg)
{
    AstStmtList *list;
    if (view->view_text == NULL) {
        return ST_OK;
    }
    TRY(parse_sql(&parse_stored, cx, view->view_text, strlen(view->view_text), &list));
    return visit_relations(&(RelationWalk){cx, v, view->oid < OID_FIRST_NORMAL, fn, arg}, list->items[0].stmt);
}
