/*
 * ddl/ddl_view.c: CREATE [OR REPLACE] VIEW, ALTER VIEW (DefineView, checkViewTupleDesc).
 *
 * The binder makes the text that is stored (bind_view); what it names becomes a dependency of the view's rule. Then the view is bound once as
 * any query would bind it: one that nobody could read is refused here and now.
 */
#include <stdlib.h>

#include "catalog/extension/members.h"
#include "catalog/upgrade/features.h"
#include "ddl/locale/collation.h"
#include "ddl/type/stored_records.h"
#include "ddl/wrong_kind.h"
#include "parse/parse.h"
#include "ddl/ddl_int.h"
#include "ddl/role/handover.h"

/* ---- what the query names ---- */

static int by_object(const void *a, const void *b)
{
    const CatAddress *x = a, *y = b;
    return x->oid != y->oid ? (x->oid > y->oid) - (x->oid < y->oid) : (x->sub < y->sub) - (x->sub > y->sub);
}

/* Each column once; the relation itself only where no column is named. */
STATUS ddl_depends_on_query(Ddl *d, CatAddress by, Oid owner, const BindView *def)
{
    uint32_t n = 0;
    uint32_t n_max = def->n_relations + def->n_uses + def->n_types + def->n_keys + 1u;
    CatAddress *on = ARENA_ARRAY(d->cx->arena, CatAddress, n_max);
    if (on == NULL) {
        return ctx_nomem(d->cx, n_max * sizeof *on);
    }
    for (uint32_t i = 0; i < def->n_relations; i++) {
        on[n++] = (CatAddress){CLASS_RELATION, def->relations[i], 0};
    }
    for (uint32_t i = 0; i < def->n_types; i++) {
        on[n++] = (CatAddress){CLASS_TYPE, def->types[i], 0};
    }
    for (uint32_t i = 0; i < def->n_keys; i++) {
        on[n++] = (CatAddress){CLASS_CONSTRAINT, def->keys[i], 0};
    }
    for (uint32_t i = 0; i < def->n_uses; i++) {
        if (def->uses[i].attribute > 0) {
            on[n++] = (CatAddress){CLASS_RELATION, def->uses[i].table, def->uses[i].attribute};
        }
    }
    qsort(on, n, sizeof *on, by_object);
    for (uint32_t i = 0; i < n; i++) {
        bool again = i > 0 && on[i].oid == on[i - 1].oid && (on[i].sub == 0 || on[i].sub == on[i - 1].sub);
        if (!again && (on[i].oid != owner || (on[i].sub != 0 && by.class_id != CLASS_REWRITE))) {
            TRY(on[i].class_id == CLASS_TYPE ? ddl_depends_on_type(d, by, on[i].oid)
                                             : catalog_depend(d->cx, d->v, by, on[i], 'n'));
        }
    }
    TRY(ddl_depends_on_routines(d, by, def->routines, def->n_routines));
    return ddl_depends_on_fields(d, by, def->fields, def->n_fields);
}

STATUS ddl_view_depends(Ddl *d, Oid view, const BindView *def)
{
    Oid rule = 0;
    TRY(catalog_view_rule(d->cx, d->v, view, &rule));
    return ddl_depends_on_query(d, (CatAddress){CLASS_REWRITE, rule, 0}, view, def);
}

/* ---- columns ---- */

STATUS ddl_view_columns(Ddl *d, const BindView *def, const AstNames *names, CatColumnNew **out)
{
    CatColumnNew *columns = ARENA_ARRAY(d->cx->arena, CatColumnNew, def->columns.n + 1u);
    if (columns == NULL) {
        return ctx_nomem(d->cx, def->columns.n * sizeof *columns);
    }
    for (uint32_t i = 0; i < def->columns.n; i++) {
        const LogicalColumn *c = &def->columns.v[i];
        const TypeRow *type = type_by_oid(type_declared(&c->type)); /* NULL: of a user */
        if (type != NULL && type->kind == 'p') {
            return ddl_unsupported(d, -1, "a view with a column of records that have no composite type");
        }
        columns[i] = (CatColumnNew){.name = i < names->count ? names->items[i] : str_from(c->name),
                                    .type = type_declared(&c->type),
                                    .typmod = c->type.typmod,
                                    .collation = c->type.collation};
    }
    *out = columns;
    return ST_OK;
}

/* ---- CREATE OR REPLACE ---- */

static Status type_words(Ddl *d, Oid type, int32_t typmod, const char **out)
{
    StrBuf sb;
    strbuf_init(&sb, d->cx->budget);
    Status st = catalog_format_type(d->cx, d->v, type, typmod, &sb);
    *out = st == ST_OK && !sb.failed ? arena_strndup(d->cx->arena, sb.p, sb.len) : NULL;
    st = st == ST_OK && *out == NULL ? ctx_nomem(d->cx, sb.len) : st;
    strbuf_done(&sb);
    return st;
}

/* Whoever reads the view must find what he found before. */
static Status check_column(Ddl *d, const CatColumn *old, const CatColumnNew *now)
{
    const char *from, *to;
    if (!str_eq(str_from(old->name), now->name)) {
        Status st = ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "cannot change name of view column \"%s\" to \"%s\"",
                             old->name, now->name.p);
        err_hint(d->cx->err, "Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.");
        return st;
    }
    const bool has_typmod = old->value_type.domain == 0; /* otherwise the domain has it, and the column -1 */
    if (old->type != now->type || (has_typmod && old->typmod != now->typmod)) {
        TRY(type_words(d, old->type, old->typmod, &from));
        TRY(type_words(d, now->type, now->typmod, &to));
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                        "cannot change data type of view column \"%s\" from %s to %s", old->name, from, to);
    }
    if (old->collation != now->collation && now->collation != 0) {
        const char *was = NULL;
        const char *is = NULL;
        TRY(catalog_collation_name(d->cx, d->v, old->collation, &was));
        TRY(catalog_collation_name(d->cx, d->v, now->collation, &is));
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                        "cannot change collation of view column \"%s\" from \"%s\" to \"%s\"", old->name, was, is);
    }
    return ST_OK;
}

/* Tables may store values of the view's row type, which get a NULL for each new column. */
static Status grow_row_type(Ddl *d, const CatRelation *before, const CatViewNew *view)
{
    CatAddress stored = {0};
    if (view->n_columns == before->n_columns || !feature_is_active(d->v->catalog, FEATURE_VIEW_ROW_COLUMNS)) {
        return ST_OK;
    }
    for (uint32_t i = before->n_columns; i < view->n_columns; i++) {
        TRY(ddl_refuse_recursion(d, view->columns[i].type, before->row_type));
    }
    TRY(ddl_stored_column(d, before->row_type, NULL, NULL, &stored));
    return stored.oid != 0 ? stored_records_rewrite(d, &(RecordReshape){before->row_type, RESHAPE_NO_FIELD}, NULL, NULL)
                           : ST_OK;
}

static Status replace(Ddl *d, Oid oid, const CatViewNew *view)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, oid, &rel));
    TRY(ddl_own_relation(d, rel)); /* before anybody has to wait for it */
    TRY(ddl_open_oid(d, oid, LOCK_ACCESS_EXCLUSIVE, &rel));
    TRY(ddl_own_relation(d, rel));
    if (rel->kind != 'v') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a view", rel->name);
    }
    TRY(ddl_may_run_as_owner(d, rel));
    if (view->n_columns < rel->n_columns) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "cannot drop columns from view");
    }
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        TRY(check_column(d, &rel->columns[i], &view->columns[i]));
    }
    TRY(handover_adopt_view(d, rel));
    TRY(catalog_replace_view(d->cx, d->v, rel->oid, view));
    TRY(grow_row_type(d, rel, view));
    return catalog_set_relation(d->cx, d->v, rel->oid, pg_class_reloptions, heap_null());
}

/* ---- options ---- */

/* WITH LOCAL CHECK OPTION is one more option. */
static Status all_options(Ddl *d, const AstViewStmt *q, AstList *out)
{
    *out = q->options;
    if (q->check_option == AST_CHECK_OPTION_NONE) {
        return ST_OK;
    }
    AstDefElem *e = ARENA_NEW(d->cx->arena, AstDefElem);
    AstString *value = ARENA_NEW(d->cx->arena, AstString);
    AstNode **items = ARENA_ARRAY(d->cx->arena, AstNode *, q->options.count + 1u);
    if (e == NULL || value == NULL || items == NULL) {
        return ctx_nomem(d->cx, sizeof *e);
    }
    for (uint32_t i = 0; i < q->options.count; i++) {
        items[i] = q->options.items[i];
    }
    value->node = (AstNode){AST_STRING, -1};
    value->text = q->check_option == AST_CHECK_OPTION_LOCAL ? STR_LIT("local") : STR_LIT("cascaded");
    e->node = (AstNode){AST_DEF_ELEM, -1};
    e->name = STR_LIT("check_option");
    e->arg = &value->node;
    items[q->options.count] = &e->node;
    *out = (AstList){items, q->options.count + 1};
    return ST_OK;
}

/* Rows can only be checked that come in through the view. */
STATUS ddl_view_may_check(Ddl *d, const AstList *options, Str text)
{
    const char *reason = NULL;
    bool checks = false;
    for (uint32_t i = 0; i < options->count; i++) {
        checks |= str_eq(AST_CAST(options->items[i], DefElem, DEF_ELEM)->name, STR_LIT("check_option"));
    }
    TRY(checks ? bind_view_updatable(d->cx, &d->bind, text, &reason) : ST_OK);
    if (reason == NULL) {
        return ST_OK;
    }
    Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                         "WITH CHECK OPTION is supported only on automatically updatable views");
    err_hint(d->cx->err, "%s", reason);
    return st;
}

/* ---- the statement ---- */

STATUS ddl_view_query(Ddl *d, AstNode *query, BindView *out)
{
    if (query->tag != AST_SELECT_STMT) {
        return ddl_unsupported(d, query->location, "a view of this statement");
    }
    if (((AstSelectStmt *)query)->into != NULL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "views must not contain SELECT INTO");
    }
    const AstWithClause *with = ((AstSelectStmt *)query)->with; /* nowhere else can they stand */
    for (uint32_t i = 0; with != NULL && i < with->ctes.count; i++) {
        if (AST_CAST(with->ctes.items[i], CommonTableExpr, COMMON_TABLE_EXPR)->query->tag != AST_SELECT_STMT) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                            "views must not contain data-modifying statements in WITH");
        }
    }
    return bind_view(d->cx, &d->bind, query, out);
}

/* Binds a query of the relation as its first reader will. One that reads itself is allowed, as in PostgreSQL, until somebody reads it. */
STATUS ddl_view_check(Ddl *d, Oid oid)
{
    const char *name;
    const CatRelation *rel = NULL;
    AstStmtList *list;
    LogicalStatement *l;
    BindEnv env = d->bind;
    TRY(ddl_again(d, oid, &rel));
    TRY(ddl_full_name(d, rel, &name));
    const char *sql = ddl_text(d, "SELECT * FROM %s", name);
    TRY(sql != NULL ? parse_sql(NULL, d->cx, sql, strlen(sql), &list) : ST_OUT_OF_MEMORY);
    env.text = sql;
    env.text_len = strlen(sql);
    env.catalog_path = true; /* Bodies in strings are not inlined: in a restore their names mean nothing yet. */
    env.locks_late = true;
    Status st = bind_statement(d->cx, &env, list->items[0].stmt, &l);
    if (st == ST_OK) {
        logical_release(&d->catalog, l);
    } else if (st == ST_INVALID_OBJECT_DEFINITION) {
        err_clear(d->cx->err);
        st = ST_OK;
    } else {
        d->cx->err->position = 0;
    }
    return st;
}

STATUS ddl_view_reads_temporary(Ddl *d, const BindView *def, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < def->n_relations; i++) {
        const CatRelation *rel = NULL;
        TRY(ddl_again(d, def->relations[i], &rel));
        *out |= rel->persistence == 't';
    }
    return ST_OK;
}

/* A view goes with what it reads. */
static Status schema_of(Ddl *d, const AstViewStmt *q, const BindView *def, Oid *out)
{
    bool temporary;
    AstRangeVar rv = *q->view;
    TRY(ddl_view_reads_temporary(d, def, &temporary));
    if (temporary && rv.persistence != 't') {
        rv.persistence = 't';
        session_notice(d->s, "NOTICE", ST_OK, NULL, "view \"%s\" will be a temporary view", rv.name.p);
    }
    return ddl_view_schema(d, &rv, out);
}

static Status create(Ddl *d, const AstViewStmt *q, const BindView *def, const CatViewNew *view, Oid *out_oid)
{
    Oid schema;
    TRY(schema_of(d, q, def, &schema));
    TRY(catalog_relation_oid(d->cx, d->v, schema, q->view->name, out_oid));
    if (*out_oid != 0 && q->replace) {
        TRY(catalog_script_may_reuse(d->cx, d->v, (CatAddress){CLASS_RELATION, *out_oid, 0}, "view", q->view->name));
        return replace(d, *out_oid, view);
    }
    TRY(catalog_create_view(d->cx, d->v, schema, q->view->name, view, out_oid));
    return default_acl_of_relation(d, 'r', *out_oid, schema);
}

STATUS ddl_create_view(Ddl *d, const AstViewStmt *q)
{
    Oid oid;
    BindView def;
    AstList options;
    CatViewNew view = {.kind = 'v'};
    CatColumnNew *columns;
    if (q->view->persistence == 'u') {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "views cannot be unlogged because they do not have storage");
    }
    TRY(ddl_view_query(d, q->query, &def));
    TRY(all_options(d, q, &options));
    TRY(ddl_view_may_check(d, &options, def.text));
    if (q->columns.count > def.columns.n) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "CREATE VIEW specifies more column names than columns");
    }
    TRY(ddl_view_columns(d, &def, &q->columns, &columns));
    for (uint32_t i = 0; i < def.columns.n; i++) {
        TRY(ddl_may_use_type(d, columns[i].type));
    }
    view.text = def.text;
    view.columns = columns;
    view.n_columns = def.columns.n;
    TRY(create(d, q, &def, &view, &oid));
    TRY(ddl_set_options(d, oid, 'v', &options, false));
    TRY(ddl_view_depends(d, oid, &def));
    return ddl_view_check(d, oid);
}

/* ---- ALTER VIEW ---- */


STATUS ddl_view_takes(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    bool has_rows = rel->kind == 'm';
    if (cmd->kind == AST_ALTER_SET_REL_OPTIONS && !has_rows) {
        return ddl_view_may_check(d, &AST_CAST(cmd->def, NodeList, NODE_LIST)->items, str_from(rel->view_text));
    }
    if (cmd->kind == AST_ALTER_CHANGE_OWNER || cmd->kind == AST_ALTER_SET_REL_OPTIONS ||
        cmd->kind == AST_ALTER_RESET_REL_OPTIONS || (cmd->kind == AST_ALTER_COLUMN_DEFAULT && !has_rows)) {
        return ST_OK;
    }
    if (has_rows && (cmd->kind == AST_ALTER_SET_OPTIONS || cmd->kind == AST_ALTER_RESET_OPTIONS ||
                     cmd->kind == AST_ALTER_SET_STATISTICS || cmd->kind == AST_ALTER_SET_STORAGE ||
                     cmd->kind == AST_ALTER_SET_COMPRESSION ||
                     cmd->kind == AST_ALTER_CLUSTER_ON || cmd->kind == AST_ALTER_DROP_CLUSTER ||
                     cmd->kind == AST_ALTER_SET_TABLE_SPACE || cmd->kind == AST_ALTER_SET_ACCESS_METHOD)) {
        return ST_OK;
    }
    return ddl_refuse_action(d, rel, cmd->kind);
}
