/*
 * bind/stored/query_from.c: the text of FROM (get_from_clause_item).
 */
#include "bind/range/sample.h"
#include "bind/derive/collation.h"
#include "bind/stored/forms.h"
#include "bind/stored/function_columns.h"
#include "bind/stored/query_text_int.h"
#include "catalog/upgrade/features.h"
#include "types/user_fn.h"

static Status put_from_item(Text *t, const void *node);

static void put_name_list(Text *t, const char *const *names, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        strbuf_puts(t->out, i == 0 ? "(" : ", ");
        text_ident(t, names[i]);
    }
    strbuf_puts(t->out, n > 0 ? ")" : "");
}

static void put_alias(Text *t, const RangeItem *item, bool list)
{
    strbuf_putc(t->out, ' ');
    text_ident(t, item->text->name);
    if (list) {
        put_name_list(t, item->text->columns, item->text->n_columns);
    }
}

/* ---- columns that are newer than the stored query ---- */

typedef struct ListedColumn {
    const char *name;
    bool is_newer;
} ListedColumn;
typedef BIND_VEC(ListedColumn) ListedColumns;

/* A function's newer columns may belong in the middle. Its columns were made in their order. */
static Status list_item_columns(Text *t, const RangeItem *item, ListedColumns *out)
{
    const uint32_t n = item->n_columns, n_all = item->text->n_columns;
    for (uint32_t old = 0, newer = n; old < n || newer < n_all;) {
        const bool is_newer = old == n || (newer < n_all && item->rel == NULL &&
                                           item->columns[newer].expr->u.column < item->columns[old].expr->u.column);
        const uint32_t k = is_newer ? newer++ : old++;
        TRY(PUSH(t->b, out, ((ListedColumn){item->text->columns[k], is_newer})));
    }
    return ST_OK;
}

static Status name_join_columns(Text *t, const RangeItem *join, U64Map *taken, ListedColumns *io)
{
    const char *same = NULL;
    for (uint32_t i = 0; i < join->n_columns; i++) {
        TRY(text_take_name(t, taken, join->text->columns[i], &same));
    }
    for (uint32_t i = 0, k = 0; i < io->n; i++) {
        if (io->v[i].is_newer) {
            TRY(text_take_name(t, taken, io->v[i].name, &io->v[i].name));
        } else if (k < join->n_columns) {
            io->v[i].name = join->text->columns[k++];
        }
    }
    return ST_OK;
}

/* The columns that a FROM item will have when its text is read. `out` is empty. */
static Status list_columns(Text *t, const AstNode *node, ListedColumns *out)
{
    node = node->tag == AST_TABLE_SAMPLE ? ((const AstTableSample *)node)->relation : node;
    const RangeItem *item = ((const FromNote *)note_find(t->b->notes, node))->item;
    if (node->tag != AST_JOIN_EXPR) {
        return list_item_columns(t, item, out);
    }
    const AstJoinExpr *j = (const AstJoinExpr *)node;
    const uint32_t n_merged = item != NULL ? item->n_merged : 0;
    TRY(bind_deeper(t->b));
    for (uint32_t i = 0; i < n_merged; i++) {
        TRY(PUSH(t->b, out, (ListedColumn){.name = item->text->merged[i]}));
    }
    for (unsigned right = 0; right < 2; right++) {
        ListedColumns side = {0};
        TRY(list_columns(t, right ? j->right : j->left, &side));
        for (uint32_t i = 0; i < side.n; i++) {
            bool is_merged = false;
            for (uint32_t k = 0; k < n_merged; k++) {
                is_merged |= !side.v[i].is_newer && strcmp(side.v[i].name, item->text->merged[k]) == 0;
            }
            TRY(is_merged ? ST_OK : PUSH(t->b, out, side.v[i]));
        }
    }
    U64Map taken;
    u64map_init(&taken, t->b->cx->budget);
    const Status st = item != NULL && j->alias != NULL ? name_join_columns(t, item, &taken, out) : ST_OK;
    u64map_done(&taken);
    return st;
}

/* As put_alias. Newer columns must be listed, so that they neither shift the others nor take their names. */
static Status put_alias_with_newer(Text *t, const AstNode *node, const RangeItem *item, bool list)
{
    ListedColumns all = {0};
    TRY(t->form->stored ? ST_OK : list_columns(t, node, &all));
    const bool has_newer = all.n > item->n_columns;
    put_alias(t, item, list && !has_newer);
    for (uint32_t i = 0; has_newer && i < all.n; i++) {
        strbuf_puts(t->out, i == 0 ? "(" : ", ");
        text_ident(t, all.v[i].name);
    }
    strbuf_puts(t->out, has_newer ? ")" : "");
    return ST_OK;
}

/* ---- items ---- */

/* "#"."16400" t(a, b): a name for each attribute, dropped ones too. */
static void put_stored_relation(Text *t, const RangeItem *item)
{
    uint32_t at = 0;
    const CatRelation *rel = item->rel;
    strbuf_printf(t->out, "\"%c", STORED_MARK);
    if (item->aliased) {
        strbuf_printf(t->out, "%d", item->written);
    }
    if (item->version != 0) {
        strbuf_printf(t->out, "\".\"%u%c%u\"", rel->oid, VERSION_MARK, item->version);
        put_alias(t, item, true);
        return;
    }
    strbuf_printf(t->out, "\".\"%u\" ", rel->oid);
    text_ident(t, item->text->name);
    /* Text that is stored again must not come to know the later columns. */
    const uint32_t n = item->n_later > 0 ? (uint32_t)item->columns[item->n_columns].attribute - 1 : rel->n_columns;
    for (uint32_t i = 0; i < n; i++) {
        bool live = at < item->n_columns && item->columns[at].attribute == rel->columns[i].attnum;
        strbuf_puts(t->out, i == 0 ? "(" : ", ");
        text_ident(t, live ? item->text->columns[at] : rel->columns[i].name);
        at += live;
    }
    strbuf_puts(t->out, n > 0 ? ")" : "");
}

Status text_relation(Text *t, const CatRelation *rel)
{
    bool found = false;
    FnCtx fx = {.cx = t->b->cx, .arena = t->b->c.b.arena, .facts = t->b->c.facts};
    const NameHooks *hooks = t->form->hooks;
    TRY(hooks != NULL ? hooks->reg_out(hooks->arg, &fx, OID_REGCLASS, rel->oid, t->out, &found) : ST_OK);
    if (!found) {
        text_ident(t, rel->name);
    }
    return ST_OK;
}

/* As text_relation, with the schema also where a WITH query has the same name. */
static Status put_relation_name(Text *t, const CatRelation *rel)
{
    const AstRangeVar plain = {.name = str_from(rel->name)};
    Scope *s = t->query->scope;
    while (s != NULL && bind_find_cte(s, &plain) == NULL) {
        s = s->parent;
    }
    if (s == NULL) {
        return text_relation(t, rel);
    }
    CatObject schema;
    TRY(catalog_object(t->b->cx, t->b->c.view, CAT_SCHEMA, rel->schema, &schema));
    text_ident(t, schema.name);
    strbuf_putc(t->out, '.');
    text_ident(t, rel->name);
    return ST_OK;
}

static Status put_relation(Text *t, const AstRangeVar *rv, const RangeItem *item)
{
    const CatRelation *rel = item->rel;
    strbuf_puts(t->out, rv->inherit ? "" : "ONLY ");
    if (t->form->stored) {
        put_stored_relation(t, item);
        return ST_OK;
    }
    TRY(put_relation_name(t, rel));
    if (item->aliased || item->text->list || strcmp(item->text->name, rel->name) != 0) {
        put_alias(t, item, item->text->list);
    }
    return ST_OK;
}

static Status put_range_var(Text *t, const AstRangeVar *rv, const RangeItem *item)
{
    if (item->rel != NULL) {
        return put_relation(t, rv, item);
    }
    text_ident(t, rv->name.p);
    bool list = item->text->list || (rv->alias != NULL && rv->alias->columns.count > 0);
    if (rv->alias != NULL || list || strcmp(item->text->name, rv->name.p) != 0) {
        put_alias(t, item, list);
    }
    return ST_OK;
}

static Status put_subselect(Text *t, const AstRangeSubselect *r, const RangeItem *item)
{
    strbuf_puts(t->out, r->lateral ? "LATERAL (" : "(");
    TRY(text_query(t, AST_CAST(r->query, SelectStmt, SELECT_STMT), NULL, false));
    strbuf_putc(t->out, ')');
    put_alias(t, item, item->text->list || (r->alias != NULL && r->alias->columns.count > 0));
    return ST_OK;
}

static bool is_function(const Expr *e)
{
    return e->kind == EXPR_SET || e->kind == EXPR_SESSION || e->kind == EXPR_COALESCE || e->kind == EXPR_MIN_MAX ||
           e->kind == EXPR_NULLIF || (e->kind == EXPR_CALL && e->op <= EXPR_FORM_SQL);
}

static Status put_call(Text *t, const Expr *e)
{
    if (is_function(e)) {
        return text_expr(t, e, EXPR_IS_TARGET);
    }
    strbuf_puts(t->out, "CAST(");
    TRY(text_expr(t, e, EXPR_IS_CONDITION));
    strbuf_puts(t->out, " AS ");
    TRY(expr_deparse_type(t->b->cx, &e->type, t->form->hooks, t->out));
    strbuf_putc(t->out, ')');
    return ST_OK;
}

static bool all_unnest(const FromNote *n)
{
    bool all = n->n_calls > 1;
    for (uint32_t i = 0; i < n->n_calls; i++) {
        const Expr *e = n->calls[i];
        all &= e->kind == EXPR_SET && e->nargs == 1 && strcmp(e->u.call->call.fn->name, "unnest") == 0;
    }
    return all;
}

static Status put_definition(Text *t, const char *name, const AstColumnDef *def)
{
    ValueType type;
    text_ident(t, name);
    strbuf_putc(t->out, ' ');
    TRY(bind_type_name(t->b, def->type, &type));
    TRY(expr_deparse_type(t->b->cx, &type, t->form->hooks, t->out));
    if (def->collation == NULL) {
        return ST_OK;
    }
    TRY(bind_collation_oid(t->b, &def->collation->name, &type.collation));
    strbuf_puts(t->out, " COLLATE ");
    return expr_deparse_collation(t->b->cx, type.collation, t->form->hooks, t->out);
}

/* A column definition list. */
static Status put_definitions(Text *t, const RangeItem *item, const AstList *defs)
{
    for (uint32_t i = 0; i < defs->count; i++) {
        strbuf_puts(t->out, i == 0 ? "(" : ", ");
        TRY(put_definition(t, item->text->columns[i], AST_CAST(defs->items[i], ColumnDef, COLUMN_DEF)));
    }
    strbuf_putc(t->out, ')');
    return ST_OK;
}

/* The columns are declared by their names in the files, so the view keeps them whatever becomes of the files. */
static Status put_source(Text *t, const FromNote *n)
{
    bool renames = false;
    strbuf_puts(t->out, "ROWS FROM(");
    TRY(put_call(t, n->calls[0]));
    for (uint32_t i = 0; i < n->source_columns->n; i++) {
        const LogicalColumn *c = &n->source_columns->v[i];
        strbuf_puts(t->out, i == 0 ? " AS (" : ", ");
        text_ident(t, c->name);
        strbuf_putc(t->out, ' ');
        TRY(expr_deparse_type(t->b->cx, &c->type, t->form->hooks, t->out));
        renames |= strcmp(c->name, n->item->text->columns[i]) != 0;
    }
    strbuf_puts(t->out, "))");
    put_alias(t, n->item, renames);
    return ST_OK;
}

/* The column definition list of one function within ROWS FROM; NULL: it has none. */
static const AstNodeList *own_definitions(const AstRangeFunction *r, uint32_t at)
{
    return (const AstNodeList *)AST_CAST(r->functions.items[at], NodeList, NODE_LIST)->items.items[1];
}

static Status put_own_definitions(Text *t, const AstNodeList *list)
{
    for (uint32_t i = 0; list != NULL && i < list->items.count; i++) {
        const AstColumnDef *def = AST_CAST(list->items.items[i], ColumnDef, COLUMN_DEF);
        strbuf_puts(t->out, i == 0 ? " AS (" : ", ");
        TRY(put_definition(t, def->name.p, def));
    }
    strbuf_puts(t->out, list != NULL ? ")" : "");
    return ST_OK;
}

static Status put_function(Text *t, const AstRangeFunction *r, const FromNote *n)
{
    bool lateral = r->lateral, defines = false;
    for (uint32_t i = 0; i < r->functions.count; i++) {
        defines |= own_definitions(r, i) != NULL;
    }
    bool unnest = all_unnest(n) && !defines,
         rows = !unnest && (defines || n->n_calls > 1 || (r->ordinality && r->rows_from));
    for (uint32_t i = 0; i < n->n_calls && !lateral; i++) {
        TRY(bind_names_columns(t->b, t->query->scope, n->calls[i], &lateral));
    }
    strbuf_puts(t->out, lateral ? "LATERAL " : "");
    strbuf_puts(t->out, unnest ? "UNNEST(" : rows ? "ROWS FROM(" : "");
    for (uint32_t i = 0, at = 0; i < r->functions.count; i++) {
        const uint32_t n_calls = bind_count_calls(AST_CAST(r->functions.items[i], NodeList, NODE_LIST));
        for (const uint32_t end = at + n_calls; at < end; at++) {
            ASSERT(at < n->n_calls);
            strbuf_puts(t->out, at > 0 ? ", " : "");
            TRY(unnest ? text_expr(t, n->calls[at]->args[0], EXPR_IS_TARGET) : put_call(t, n->calls[at]));
        }
        TRY(n_calls == 1 ? put_own_definitions(t, own_definitions(r, i)) : ST_OK);
    }
    strbuf_puts(t->out, unnest || rows ? ")" : "");
    strbuf_puts(t->out, r->ordinality ? " WITH ORDINALITY" : "");
    if (t->form->stored && function_columns_need_keys(t->b, n->item)) {
        put_alias(t, n->item, false);
        function_columns_put_keyed(n->item, n->item->text->columns, t->out);
        return ST_OK;
    }
    if (r->column_defs.count == 0) {
        return put_alias_with_newer(t, &r->node, n->item, true);
    }
    put_alias(t, n->item, false);
    return put_definitions(t, n->item, &r->column_defs);
}

static Status put_table_function(Text *t, const AstNode *node, const RangeItem *item)
{
    const AstJsonTable *json = node->tag == AST_JSON_TABLE ? (const AstJsonTable *)node : NULL;
    const AstXmlTable *xml = (const AstXmlTable *)node;
    const AstAlias *alias = json != NULL ? json->alias : xml->alias;
    strbuf_puts(t->out, t->query->scope->all.v[0] != item ? "LATERAL " : "");
    TRY(json != NULL ? text_json_table(t, json) : text_xml_table(t, xml));
    put_alias(t, item, item->text->list || (alias != NULL && alias->columns.count > 0));
    return ST_OK;
}

/* Stored text names a user's operator after its column (routine/lookup.c). */
static Status put_using(Text *t, const FromNote *n)
{
    const uint32_t n_merged = n->item->n_merged;
    ASSERT(n_merged == 1 || (n->condition->kind == EXPR_AND && n->condition->nargs == n_merged));
    for (uint32_t i = 0; i < n_merged; i++) {
        const Expr *e = n_merged == 1 ? n->condition : n->condition->args[i];
        while (e->nargs > 0 && !(e->kind == EXPR_CALL && e->op == EXPR_FORM_OPERATOR)) { /* a cast to boolean */
            e = e->args[0];
        }
        const UserFn *u = t->form->stored && e->kind == EXPR_CALL ? user_fn(e->u.call->call.fn) : NULL;
        strbuf_puts(t->out, i == 0 ? " USING (" : ", ");
        text_ident(t, n->item->text->merged[i]);
        if (u != NULL && u->oper >= OID_FIRST_NORMAL) {
            const NameHooks *hooks = t->form->hooks; /* which record the dependency */
            TRY(feature_require(t->b->c.view->catalog, FEATURE_NAMED_OPERATORS, "USING", t->b->cx->err));
            TRY(hooks->reg_out(hooks->arg, NULL, OID_REGOPERATOR, u->oper, t->out, &(bool){false}));
            strbuf_puts(t->out, ", ");
            text_ident(t, n->item->text->merged[i]);
            strbuf_printf(t->out, ", \"#%u\"", u->oper);
        }
    }
    strbuf_putc(t->out, ')');
    return ST_OK;
}

static Status put_join(Text *t, const AstJoinExpr *j, const FromNote *n)
{
    static const char *const words[] = {" JOIN ", " LEFT JOIN ", " FULL JOIN ", " RIGHT JOIN "};
    bool merged = n->item != NULL && n->item->n_merged > 0, pretty = t->form->pretty;
    bool cross = j->kind == AST_JOIN_INNER && n->condition == NULL && !merged;
    bool right = pretty && j->right->tag == AST_JOIN_EXPR && ((const AstJoinExpr *)j->right)->alias == NULL;
    bool parens = !pretty || j->alias != NULL;
    strbuf_puts(t->out, parens ? "(" : "");
    TRY(put_from_item(t, j->left));
    text_line(t, cross ? " CROSS JOIN " : words[j->kind], -STEP, STEP, JOIN_STEP);
    strbuf_puts(t->out, right ? "(" : "");
    TRY(put_from_item(t, j->right));
    strbuf_puts(t->out, right ? ")" : "");
    if (merged) {
        TRY(put_using(t, n));
        if (n->item->text->using_alias != NULL) {
            strbuf_puts(t->out, " AS ");
            text_ident(t, n->item->text->using_alias);
        }
    } else if (n->condition != NULL) {
        strbuf_puts(t->out, pretty ? " ON " : " ON (");
        TRY(text_expr(t, n->condition, EXPR_IS_CONDITION));
        strbuf_puts(t->out, pretty ? "" : ")");
    } else if (!cross) {
        strbuf_puts(t->out, " ON TRUE");
    }
    strbuf_puts(t->out, parens ? ")" : "");
    return j->alias != NULL
               ? put_alias_with_newer(t, &j->node, n->item, n->item->text->list || j->alias->columns.count > 0)
               : ST_OK;
}

static Status put_sample(Text *t, const AstTableSample *sample, const FromNote *n)
{
    const Str method = sample->method.items[sample->method.count - 1];
    CatObject schema;
    Oid handler = 0;
    TRY(sample_method_handler(t->b, method, &handler, &schema));
    TRY(put_from_item(t, sample->relation));
    strbuf_puts(t->out, " TABLESAMPLE ");
    if (schema.oid != 0 && t->form->stored) { /* The query depends on the function that names the method. */
        FnCtx fx = {.cx = t->b->cx, .arena = t->b->c.b.arena};
        bool found = false;
        TRY(t->form->hooks->reg_out(t->form->hooks->arg, &fx, OID_REGPROC, handler, t->out, &found));
    }
    if (schema.oid != 0) {
        catalog_quote(str_from(schema.name), t->out);
        strbuf_putc(t->out, '.');
    }
    strbuf_puts(t->out, method.p);
    for (uint32_t i = 0; i < n->n_calls; i++) {
        strbuf_puts(t->out, i == 0 ? " (" : " REPEATABLE (");
        TRY(text_expr(t, n->calls[i], EXPR_IS_CONDITION));
        strbuf_putc(t->out, ')');
    }
    return ST_OK;
}

static Status put_from_item(Text *t, const void *item)
{
    const AstNode *node = item;
    const FromNote *n = note_find(t->b->notes, node);
    TRY(bind_deeper(t->b));
    ASSERT(n != NULL);
    switch (node->tag) {
    case AST_RANGE_VAR: return put_range_var(t, (const AstRangeVar *)node, n->item);
    case AST_RANGE_SUBSELECT: return put_subselect(t, (const AstRangeSubselect *)node, n->item);
    case AST_RANGE_FUNCTION:
        return n->source_columns != NULL ? put_source(t, n) : put_function(t, (const AstRangeFunction *)node, n);
    case AST_JSON_TABLE:
    case AST_XML_TABLE: return put_table_function(t, node, n->item);
    case AST_TABLE_SAMPLE: return put_sample(t, (const AstTableSample *)node, n);
    default: return put_join(t, AST_CAST(node, JoinExpr, JOIN_EXPR), n);
    }
}

Status text_from(Text *t, const char *word, const AstList *from)
{
    for (uint32_t i = 0; i < from->count; i++) {
        if (i == 0) {
            text_line(t, word, -STEP, STEP, 2);
            TRY(put_from_item(t, from->items[i]));
            continue;
        }
        strbuf_puts(t->out, ", ");
        TRY(text_wrapped(t, put_from_item, from->items[i], false, NULL));
    }
    return ST_OK;
}
