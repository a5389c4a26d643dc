/*
 * bind/from.c: FROM items and joins (parse_clause.c).
 *
 * While the list is being bound, what stands to the left is in scope->names as lateral_only: LATERAL items see it, others
 * do not. A join with USING gets an item of its own for its merged columns; its inputs then show only as t.a.
 */
#include "bind/derive/collation.h"
#include "bind/range/given_row.h"
#include "bind/range/hierarchy.h"
#include "bind/json/json.h"
#include "bind/modify/modify_int.h"
#include "bind/record_fields.h"
#include "bind/routine/authors.h"
#include "bind/routine/routine_int.h"
#include "bind/range/row_security.h"
#include "bind/range/sample.h"
#include "bind/range/source.h"
#include "bind/stored/forms.h"
#include "bind/stored/function_columns.h"
#include "bind/stored/query_text.h"
#include "bind/range/transition.h"
#include "bind/range/version_shape.h"
#include "bind/xml/xml.h"
#include "catalog/objects/record_domain.h"
#include "expr/record_call.h"
#include "types/srf.h"

static Status new_item(Binder *b, const char *name, uint32_t n, RangeItem **out)
{
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, n + 1u);
    if (item == NULL || columns == NULL) {
        return ctx_nomem(b->cx, n * sizeof *columns);
    }
    item->name = name;
    item->columns = columns;
    item->n_columns = n;
    *out = item;
    return ST_OK;
}

Status bind_alias(Binder *b, RangeItem *item, const AstAlias *alias, int32_t location)
{
    if (alias == NULL) {
        return ST_OK;
    }
    item->name = alias->name.p;
    uint32_t at = 0;
    for (RangeColumn *c = item->columns; c < item->columns + item->n_columns; c++, at++) {
        at += c->n_dropped_before;
        c->name = at < alias->columns.count ? alias->columns.items[at].p : c->name;
    }
    if (alias->columns.count > at + item->n_dropped_after) {
        return bind_error(b, location, ST_INVALID_COLUMN_REFERENCE,
                          "table \"%s\" has %u columns available but %u columns specified", item->name, item->n_columns,
                          alias->columns.count);
    }
    return ST_OK;
}

static Status produced(Binder *b, Scope *s, RangeItem *item, const char *name, const ValueType *type,
                       LogicalColumn *out)
{
    *out = (LogicalColumn){.type = *type, .name = name};
    return bind_new_column(b, s, item, name, &out->id);
}

/* The columns of a query below, as those of an item of this level. */
static Status item_of_rows(Binder *b, Scope *s, const Rows *rows, const char *name, RangeItem **out)
{
    RangeItem *item;
    TRY(new_item(b, name, rows->n, &item));
    for (uint32_t i = 0; i < rows->n; i++) {
        const LogicalColumn *c = &rows->columns[i];
        b->owners.v[c->id] = (ColumnOwner){.scope = s, .item = item, .name = c->name, .fields = b->owners.v[c->id].fields};
        item->columns[i] = (RangeColumn){.name = c->name, .table = c->table, .attribute = c->attribute};
        TRY(expr_column(&b->c.b, c->id, &c->type, -1, &item->columns[i].expr));
        if (c->type.oid == OID_RECORD) {
            TRY(bind_record_column(b, s, rows->root, c->id, &item->columns[i].expr));
        }
    }
    *out = item;
    return ST_OK;
}

/* The alias of a table or view: as the statement writes it, or as a stored query keeps names. */
static Status name_table(Binder *b, const AstRangeVar *rv, RangeItem *item)
{
    if (b->stored > 0 && query_text_relation(rv) != 0) {
        query_text_names(rv, item);
        return ST_OK;
    }
    uint32_t n = rv->alias != NULL ? rv->alias->columns.count : 0;
    item->aliased = rv->alias != NULL;
    item->written = n > 0 && n <= item->n_columns ? item_column_number(item, n - 1) : 0;
    return bind_alias(b, item, rv->alias, -1);
}

/* ---- views ---- */

/* A view may have been replaced by one that reads itself, over whatever others. */
static Status check_recursion(Binder *b, const AstRangeVar *rv, const CatRelation *rel)
{
    for (const ViewChain *v = b->views; v != NULL; v = v->up) {
        if (v->view == rel->oid) {
            return bind_error(b, rv->node.location, ST_INVALID_OBJECT_DEFINITION,
                              "infinite recursion detected in rules for relation \"%s\"", rel->name);
        }
    }
    return ST_OK;
}

static Status view_query(Binder *b, const AstRangeVar *rv, const CatRelation *rel, Rows *out)
{
    AstStmtList *list;
    ViewChain *chain = ARENA_NEW(b->c.b.arena, ViewChain); /* policies keep it, and are bound after the statement */
    if (chain == NULL) {
        return ctx_nomem(b->cx, sizeof *chain);
    }
    *chain = (ViewChain){b->views, rel->oid};
    if (rel->view_text == NULL) {
        return bind_unsupported(b, rv->node.location, "this view");
    }
    TRY(check_recursion(b, rv, rel));
    /* Whoever may read a system view may read what it shows; other views read for their owners. */
    Oid reader = rel->oid < OID_FIRST_NORMAL ? READER_ANY : rel->security_invoker ? 0 : rel->owner;
    const Author author = b->author;
    TRY(author_enter_relation(b, rel, WRITTEN_BY_OWNER));
    Oid outer = bind_stored_begin(b, reader);
    Notes *notes = b->notes; /* what stands in a view is no part of the text */
    b->notes = NULL;
    b->views = chain;
    Status st = parse_sql(&parse_stored, b->cx, rel->view_text, strlen(rel->view_text), &list);
    st = st != ST_OK ? st : bind_select(b, NULL, list->items[0].stmt, true, out);
    b->views = chain->up;
    b->notes = notes;
    b->author = author;
    return bind_stored_end(b, outer, st, rv->node.location);
}

/* A view is its query, with the names of the view's columns. */
Status bind_view_item(Binder *b, Scope *s, const AstRangeVar *rv, const CatRelation *rel, RangeItem **out_item,
                      Logical **out)
{
    Rows rows;
    TRY(view_query(b, rv, rel, &rows));
    if (rel->security_barrier) {
        TRY(bind_logical(b, LOGICAL_LIMIT, rows.root, NULL, &rows.root));
        rows.root->u.limit.barrier = true;
    }
    if (rel->oid < OID_FIRST_NORMAL && rows.n > rel->n_columns) {
        rows.n = rel->n_columns; /* The catalog has yet to be upgraded to the columns that this program has added. */
    }
    if (rows.n != rel->n_columns) {
        return bind_error(b, -1, ST_CORRUPTED, "view \"%s\" has %u columns, its query %u", rel->name, rel->n_columns,
                          rows.n);
    }
    for (uint32_t i = 0; i < rows.n; i++) {
        rows.columns[i].name = rel->columns[i].name;
        rows.columns[i].table = rel->oid;
        rows.columns[i].attribute = rel->columns[i].attnum;
    }
    TRY(item_of_rows(b, s, &rows, rel->name, out_item));
    (*out_item)->rel = rel;
    (*out_item)->schema = rv->schema.p;
    (*out_item)->rows = rows.root;
    TRY(bind_version_shape(b, s, rv, *out_item));
    TRY(name_table(b, rv, *out_item));
    *out = rows.root;
    return scope_add(b, s, *out_item);
}

/* ---- tables ---- */

enum { SYSTEM_COLUMNS = 7 };

/* Binds a catalog as a view with the text of version_query. */
static Status catalog_as_view(Binder *b, Scope *s, const AstRangeVar *rv, const CatRelation *rel, RangeItem **out_item,
                              Logical **out)
{
    CatRelation view = *rel;
    view.view_text = (char *)(uintptr_t)version_query(b, rv, rel);
    TRY(bind_view_item(b, s, rv, &view, out_item, out));
    RangeItem *item = *out_item;
    const LogicalColumns all = (*out)->columns;
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, item->n_columns + SYSTEM_COLUMNS);
    item->rel = rel;
    if (columns == NULL) {
        return ctx_nomem(b->cx, item->n_columns * sizeof *columns);
    }
    item->columns = memcpy(columns, item->columns, item->n_columns * sizeof *columns);
    for (const LogicalColumn *c = all.v + rel->n_columns; c < all.v + all.n; c++) {
        b->owners.v[c->id] = (ColumnOwner){.scope = s, .item = item, .name = c->name};
        columns[item->n_columns] = (RangeColumn){.name = c->name, .unlisted = true};
        TRY(expr_column(&b->c.b, c->id, &c->type, -1, &columns[item->n_columns++].expr));
    }
    return ST_OK;
}

Status bind_table(Binder *b, Scope *s, const AstRangeVar *rv, LockMode mode, AclMode want, RangeItem **out_item,
                  Logical **out)
{
    const CatRelation *rel;
    RangeItem *item;
    Logical *l;
    TRY(bind_hold(b, rv, mode, want, &rel));
    uint32_t held = b->relations.n - 1;
    if (rel->kind == 'i' || rel->kind == 'c') {
        return bind_error(b, rv->node.location, ST_WRONG_OBJECT_TYPE,
                          rel->kind == 'c' ? "\"%s\" is a composite type" : "cannot open relation \"%s\"", rel->name);
    }
    bool is_view = rel->kind == 'v' || rel->kind == 'S';
    bool refreshed = rel->kind == 'm' && rel->oid == b->env->refreshed && b->env->refreshes_query;
    /* For the text of a query it is enough what the catalog says of a view; system views have columns of types that only their queries tell. */
    bool bound = b->notes == NULL || rel->oid < OID_FIRST_NORMAL;
    if ((is_view || refreshed) && mode == LOCK_ACCESS_SHARE && bound) {
        TRY(bind_view_item(b, s, rv, rel, out_item, out));
        (*out_item)->held = held;
        return ST_OK;
    }
    if (mode == LOCK_ACCESS_SHARE && version_query(b, rv, rel) != NULL) {
        TRY(catalog_as_view(b, s, rv, rel, out_item, out));
        (*out_item)->held = held;
        return ST_OK;
    }
    const Hierarchy *hierarchy;
    TRY(bind_hierarchy(b, rv->inherit, mode, want, &rel, &hierarchy));
    uint32_t live = 0;
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        live += !rel->columns[i].dropped;
    }
    TRY(new_item(b, rel->name, live, &item));
    TRY(bind_logical(b, LOGICAL_SCAN, NULL, NULL, &l));
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, live + SYSTEM_COLUMNS);
    int16_t *attributes = ARENA_ARRAY(b->c.b.arena, int16_t, live + SYSTEM_COLUMNS);
    if (columns == NULL || attributes == NULL) {
        return ctx_nomem(b->cx, live * sizeof *columns);
    }
    uint32_t n = 0;
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        if (c->dropped) {
            continue;
        }
        if (c->value_type.phys == P_NONE) {
            return bind_error(b, rv->node.location, ST_FEATURE_NOT_SUPPORTED,
                              "type %s of column \"%s\" is not supported", type_text(c->type).s, c->name);
        }
        TRY(produced(b, s, item, c->name, &c->value_type, &columns[n]));
        columns[n].table = rel->oid;
        columns[n].attribute = c->attnum;
        attributes[n] = c->attnum;
        item->columns[n] = (RangeColumn){.name = c->name, .table = rel->oid, .attribute = c->attnum};
        TRY(expr_column(&b->c.b, columns[n].id, &columns[n].type, -1, &item->columns[n].expr));
        n++;
    }
    item->rel = rel;
    item->held = held;
    item->schema = rv->schema.p;
    item->scan = is_view ? NULL : l;
    item->range = b->next_range++;
    l->columns = (LogicalColumns){columns, n};
    TRY(mode == LOCK_ACCESS_SHARE ? bind_version_shape(b, s, rv, item) : ST_OK);
    TRY(name_table(b, rv, item));
    l->u.scan = (LogicalScan){
        .relation = rel, .held = held, .alias = item->name, .attributes = attributes, .range = item->range};
    l->u.scan.hierarchy = hierarchy != NULL && hierarchy->n_members > 1 && rv->inherit ? hierarchy : NULL;
    l->u.scan.past = b->env->reads_past && cat_is_table(rel) && rel->oid >= OID_FIRST_NORMAL &&
                     rel->persistence != 't' && !row_security_in_policy(b);
    *out_item = item;
    *out = l;
    return scope_add(b, s, item);
}

/* pg_rewrite.ev_action holds SQL text, but clients read it as PostgreSQL's tree. */
static Status show_rule_tree(Binder *b, RangeItem *item)
{
    if (item->rel->oid != cat_table_defs[CAT_pg_rewrite].oid || b->notes != NULL) {
        return ST_OK;
    }
    const Expr *args[] = {item->columns[pg_rewrite_ev_class].expr, item->columns[pg_rewrite_ev_type].expr};
    return bind_call(b, "rustdb_rule_tree", args, ARRAY_LEN(args), -1, &item->columns[pg_rewrite_ev_action].expr);
}

/* A name in FROM that is no WITH query's. */
static Status named_relation(Binder *b, Scope *s, const AstRangeVar *rv, RangeItem **out_item, Logical **out)
{
    if (bind_find_transition(b, rv) != NULL) {
        return bind_transition(b, s, rv, out_item, out);
    }
    TRY(bind_table(b, s, rv, LOCK_ACCESS_SHARE, ACL_SELECT, out_item, out));
    TRY(show_rule_tree(b, *out_item));
    TRY(bind_given_row(b, rv, *out_item, out));
    TRY(bind_version_filter(b, *out_item, out));
    return row_security_filter(b, *out_item, ACL_SELECT | ACL_UPDATE, out);
}

/* ---- subqueries ---- */

static Status subselect(Binder *b, Scope *s, const AstRangeSubselect *r, RangeItem **out_item, Logical **out)
{
    Rows rows;
    bool was = s->lateral_active;
    BindPlace place = s->place;
    TRY(r->alias == NULL ? bind_require_format(b, "subquery without an alias") : ST_OK);
    s->lateral_active = r->lateral;
    s->place = PLACE_FROM_SUBSELECT; /* an aggregate over this scope's columns would belong to it */
    Status st = bind_select(b, s, r->query, true, &rows);
    s->place = place;
    s->lateral_active = was;
    TRY(st);
    TRY(item_of_rows(b, s, &rows, "unnamed_subquery", out_item));
    TRY(bind_alias(b, *out_item, r->alias, -1));
    (*out_item)->rows = rows.root;
    *out = rows.root;
    return scope_add(b, s, *out_item);
}

/* JSON_TABLE or XMLTABLE. */
static Status table_function(Binder *b, Scope *s, const AstNode *node, RangeItem **out_item, Logical **out)
{
    const AstJsonTable *json = node->tag == AST_JSON_TABLE ? (const AstJsonTable *)node : NULL;
    const AstXmlTable *xml = (const AstXmlTable *)node;
    const bool was = s->lateral_active;
    const BindPlace place = s->place;
    Rows rows;
    s->lateral_active = true;
    s->place = PLACE_FROM_FUNCTION;
    const Status st = json != NULL ? bind_json_table(b, s, json, &rows) : bind_xml_table(b, s, xml, &rows);
    s->place = place;
    s->lateral_active = was;
    TRY(st);
    TRY(item_of_rows(b, s, &rows, json != NULL ? "json_table" : "xmltable", out_item));
    TRY(bind_alias(b, *out_item, json != NULL ? json->alias : xml->alias, -1));
    *out = rows.root;
    return scope_add(b, s, *out_item);
}

/* ---- functions ---- */

typedef struct Functions {
    const AstRangeFunction *r;
    ExprVec calls;
    RangeItem *item;
    ColumnVec columns;    /* of the operator */
    FunctionColumns own;  /* of the item: the same, or the fields of records */
    bool has_fields;
    Rows source; /* root is NULL unless the only call names a source */
    BIND_VEC(uint32_t) widths;
} Functions;

/* A function's only column is called as its OUT argument; else as the item, when it has the item for itself; else as the function. */
static const char *only_name(const Functions *f, const char *function)
{
    return f->r->functions.count == 1 && f->r->alias != NULL ? f->r->alias->name.p : function;
}

static Status function_column(Binder *b, Scope *s, Functions *f, LogicalColumn c)
{
    RangeColumn shown = {.name = c.name};
    TRY(bind_new_column(b, s, f->item, c.name, &c.id));
    TRY(expr_column(&b->c.b, c.id, &c.type, -1, &shown.expr));
    TRY(PUSH(b, &f->own.shown, shown));
    return PUSH(b, &f->columns, c);
}

static Status opened_member(Binder *b, Functions *f, const OpenedRows *rows)
{
    const char *const *names = bind_record_names(b, rows->record);
    for (uint32_t i = 0; i < rows->record->nargs; i++) {
        const RangeColumn field = {.name = names[i], .expr = rows->record->args[i]};
        TRY(PUSH(b, &f->own.shown, field));
    }
    f->has_fields = true;
    TRY(PUSH(b, &f->columns, rows->value));
    TRY(PUSH(b, &f->widths, 1));
    return PUSH(b, &f->calls, rows->call);
}

/* For the text of a query, which is not planned: the fields are columns of the item itself. */
static Status noted_member(Binder *b, Scope *s, Functions *f, const Expr *e)
{
    const Expr *record = e;
    TRY(bind_open_record(b, &record));
    for (uint32_t i = 0; i < record->nargs; i++) {
        const LogicalColumn c = {.type = record->args[i]->type, .name = bind_record_names(b, record)[i]};
        TRY(function_column(b, s, f, c));
    }
    f->item->row_type = e->type.domain;
    TRY(PUSH(b, &f->widths, record->nargs));
    return PUSH(b, &f->calls, e->kind == EXPR_DOMAIN && e->u.domain->of_fields ? e->args[0] : e);
}

/* Values of a composite type give a column for each field. The function's own result is judged by their domains only when it has been made. */
static Status composite_member(Binder *b, Scope *s, Functions *f, const Expr *e)
{
    const bool unchecked = e->kind == EXPR_DOMAIN && e->u.domain->of_fields;
    OpenedRows rows = {.call = unchecked ? e->args[0] : e, .value = {.type = e->type, .name = "value"}};
    if (b->notes != NULL) {
        return noted_member(b, s, f, e);
    }
    TRY(bind_sets_on_top(b, rows.call));
    TRY(bind_new_column(b, s, NULL, rows.value.name, &rows.value.id));
    TRY(expr_column(&b->c.b, rows.value.id, &e->type, e->location, &rows.record));
    b->owners.v[rows.value.id].fields = routine_columns_of(b, e);
    TRY(unchecked ? bind_domain(b, rows.record, &e->type, EXPR_FORM_CAST_IMPLICIT, e->location, &rows.record) : ST_OK);
    TRY(bind_open_record(b, &rows.record));
    f->item->row_type = e->type.domain;
    return opened_member(b, f, &rows);
}

/* The column definitions of a member: its own, or those behind the alias. */
static const AstList *definitions(const AstRangeFunction *r, const AstNodeList *pair)
{
    const AstNode *own = pair->items.count > 1 ? pair->items.items[1] : NULL;
    return own != NULL ? &((const AstNodeList *)own)->items : &r->column_defs;
}

/* Definitions behind the alias must be of all columns, and of one function. */
static Status check_definitions(Binder *b, const AstRangeFunction *r, const AstNodeList *first)
{
    const char *wrong = r->column_defs.count == 0 ? NULL
                        : definitions(r, first) != &r->column_defs
                            ? "multiple column definition lists are not allowed for the same function"
                        : r->functions.count > 1
                            ? "ROWS FROM() with multiple functions cannot have a column definition list"
                        : r->ordinality ? "WITH ORDINALITY cannot be used with a column definition list"
                                        : NULL;
    return wrong == NULL ? ST_OK : bind_error(b, r->column_defs.items[0]->location, ST_SYNTAX_ERROR, "%s", wrong);
}

Status bind_redundant_definitions(Binder *b, int32_t location)
{
    return bind_error(b, location, ST_SYNTAX_ERROR,
                      "a column definition list is redundant for a function returning a named composite type");
}

static Status refuse_definitions(Binder *b, const ValueType *first, uint32_t n_columns, int32_t location)
{
    if (n_columns == 1 && type_is_composite(first)) {
        return bind_redundant_definitions(b, location);
    }
    return bind_error(b, location, ST_SYNTAX_ERROR, "a column definition list is %s",
                      n_columns > 1 ? "redundant for a function with OUT parameters"
                                    : "only allowed for functions returning \"record\"");
}

/* Makes reading the record *io fail unless it has the number of fields and the composite types of `columns`. */
static Status require_like(Binder *b, const ColumnVec *columns, const Expr **io)
{
    const Expr *args[2] = {*io};
    ExprVec nulls = {0};
    for (uint32_t i = 0; i < columns->n; i++) {
        const Expr *null = NULL;
        TRY(expr_const_null(&b->c.b, &columns->v[i].type, &null));
        TRY(PUSH(b, &nulls, null));
    }
    TRY(expr_row(&b->c.b, nulls.v, NULL, nulls.n, -1, &args[1]));
    return bind_call(b, "rustdb_record_like", args, ARRAY_LEN(args), (*io)->location, io);
}

/* Reading a field checks its type, and a coercion then applies its modifier and domain. */
static Status open_as_defined(Binder *b, const ColumnVec *columns, const Expr **io)
{
    const bool is_checked = record_fields_are_active(b);
    const int32_t at = (*io)->location;
    BIND_VEC(const char *) names = {0};
    ExprVec fields = {0};
    TRY(is_checked ? require_like(b, columns, io) : ST_OK);
    for (uint32_t i = 0; i < columns->n; i++) {
        const ValueType *type = &columns->v[i].type;
        ValueType stored = value_type_of(type->oid);
        const Expr *field = NULL;
        stored.domain = is_checked && type_is_composite_or_array(type) ? type->domain : 0;
        TRY(expr_field(&b->c.b, *io, i, &stored, at, &field));
        TRY(type_holds_records(type->oid) && !is_checked ? coerce_cast(&b->c, field, type, at, &field)
                                                         : record_fields_check(b, type, at, &field));
        TRY(PUSH(b, &names, columns->v[i].name));
        TRY(PUSH(b, &fields, field));
    }
    return bind_record(b, fields.v, names.v, fields.n, at, io);
}

/* Records of a built-in function, with a column definition list. */
static Status defined_member(Binder *b, Scope *s, Functions *f, const Expr *e, const AstList *defs)
{
    OpenedRows rows = {.call = e, .value = {.type = e->type, .name = "value"}};
    ColumnVec columns = {0};
    TRY(bind_require_format(b, "a column definition list for this function"));
    TRY(bind_check_width(b, defs->count));
    TRY(bind_new_column(b, s, NULL, rows.value.name, &rows.value.id));
    TRY(expr_column(&b->c.b, rows.value.id, &e->type, e->location, &rows.record));
    for (uint32_t i = 0; i < defs->count; i++) {
        const AstColumnDef *def = AST_CAST(defs->items[i], ColumnDef, COLUMN_DEF);
        LogicalColumn column = {.name = def->name.p};
        TRY(bind_type_name(b, def->type, &column.type));
        TRY(PUSH(b, &columns, column));
        TRY(b->notes != NULL ? function_column(b, s, f, column) : ST_OK);
    }
    if (b->notes != NULL) {
        TRY(PUSH(b, &f->widths, defs->count));
        return PUSH(b, &f->calls, e);
    }
    TRY(open_as_defined(b, &columns, &rows.record));
    return opened_member(b, f, &rows);
}

/* One member of ROWS FROM: any expression gives a row of one column, a function those of its OUT arguments. */
static Status member_columns(Binder *b, Scope *s, Functions *f, const AstNodeList *pair)
{
    AstNode *node = pair->items.items[0];
    const char *name = bind_output_name(node);
    const Expr *e;
    ValueType types[SRF_COLUMNS_MAX];
    Str names[SRF_COLUMNS_MAX] = {{0}};
    uint32_t n = 1;
    const AstList *defs = definitions(f->r, pair);
    OpenedRows json = {0};
    TRY(bind_json_rows(b, s, node, defs, &json));
    if (json.record != NULL) {
        return opened_member(b, f, &json);
    }
    TRY(bind_expr_at(b, s, node, PLACE_FROM_FUNCTION, &e));
    TRY(coerce_known(&b->c, e, &e));
    TRY(expr_record_call_as(&b->c.b, EXPR_SET, &e));
    if (bind_is_source(b, e)) {
        return f->r->functions.count > 1 || f->r->ordinality
                   ? bind_unsupported(b, node->location, "reading files WITH ORDINALITY or beside other functions")
                   : bind_source(b, s, e, defs, only_name(f, name), &f->source);
    }
    const UserFn *routine = e->kind == EXPR_SET || e->kind == EXPR_CALL ? user_fn(e->u.call->call.fn) : NULL;
    const bool takes_list = routine != NULL && user_fn_has_body(routine) && routine->columns.n == 0 &&
                            e->type.oid == OID_RECORD && e->type.domain == 0;
    if (takes_list && defs->count > 0) {
        TRY(routine_define_columns(b, defs, &e));
        return composite_member(b, s, f, e);
    }
    if ((type_is_composite(&e->type) || routine_columns_of(b, e) != NULL) && defs->count == 0) {
        f->own.n_composites += type_is_composite(&e->type) && e->type.domain >= OID_FIRST_NORMAL;
        return composite_member(b, s, f, e);
    }
    TRY(bind_sets_on_top(b, e));
    types[0] = e->type;
    if ((e->kind == EXPR_SET || e->kind == EXPR_CALL) && e->op <= EXPR_FORM_SQL) {
        n = srf_columns(&e->u.call->call, types, names, SRF_COLUMNS_MAX);
    }
    for (uint32_t i = 0; routine != NULL && n == 1 && i < routine->n_params; i++) {
        const RoutineParam *p = &routine->params[i];
        names[0] = routine_mode_is_output(p->mode) && p->name != NULL ? str_from(p->name) : names[0];
    }
    if (defs->count > 0) {
        n = routine != NULL && routine->columns.n > n ? routine->columns.n : n;
        if (n == 1 && e->type.oid == OID_RECORD && e->type.domain == 0) {
            return defined_member(b, s, f, e, defs);
        }
        return refuse_definitions(b, n == 1 ? &e->type : &types[0], n, defs->items[0]->location);
    }
    if (n == 1 && types[0].oid == OID_RECORD) {
        return bind_error(b, node->location, ST_SYNTAX_ERROR,
                          "a column definition list is required for functions returning \"record\"");
    }
    for (uint32_t i = 0; i < n; i++) {
        LogicalColumn c = {.type = types[i], .name = only_name(f, name)};
        if (names[i].len > 0) {
            c.name = arena_strndup(b->c.b.arena, names[i].p, names[i].len);
            if (c.name == NULL) {
                return ctx_nomem(b->cx, names[i].len);
            }
        }
        TRY(function_column(b, s, f, c));
    }
    TRY(PUSH(b, &f->widths, n));
    return PUSH(b, &f->calls, e);
}

static Status member(Binder *b, Scope *s, Functions *f, const AstNodeList *pair)
{
    const uint32_t n_composites = f->own.n_composites;
    TRY(member_columns(b, s, f, pair));
    return function_columns_end_call(b, &f->own, f->own.n_composites > n_composites ? f->item->row_type : 0);
}

uint32_t bind_count_calls(const AstNodeList *pair)
{
    const AstFuncCall *call = (const AstFuncCall *)pair->items.items[0];
    const bool is_many = call->node.tag == AST_FUNC_CALL && call->args.count > 1 && !call->variadic &&
                         str_eq(call->name.items[call->name.count - 1], STR_LIT("unnest"));
    return is_many ? call->args.count : 1;
}

/* unnest(a, b) in FROM is ROWS FROM (unnest(a), unnest(b)). *out_is false: it is something else. */
static Status unnest_many(Binder *b, Scope *s, Functions *f, const AstNodeList *pair, bool *out_is)
{
    const AstFuncCall *call = (const AstFuncCall *)pair->items.items[0];
    *out_is = bind_count_calls(pair) > 1;
    for (uint32_t i = 0; *out_is && i < call->args.count; i++) {
        AstFuncCall one = *call;
        AstNode *node = &one.node;
        AstNodeList alone = *pair;
        one.args = (AstList){&call->args.items[i], 1};
        alone.items = (AstList){&node, 1};
        TRY(member(b, s, f, &alone));
    }
    return ST_OK;
}

/* Applies the COLLATE clauses of the last member's column definitions. */
static Status collate_member(Binder *b, Functions *f, const AstList *defs)
{
    for (uint32_t i = 0; i < defs->count && f->source.root == NULL; i++) {
        const AstColumnDef *def = AST_CAST(defs->items[i], ColumnDef, COLUMN_DEF);
        const Expr **shown = &f->own.shown.v[f->own.shown.n - defs->count + i].expr, *plain = *shown;
        if (def->collation == NULL) {
            continue;
        }
        TRY(bind_collate(b, def->collation, plain, shown));
        TRY(bind_collations(b, *shown));
        TRY(b->notes != NULL ? expr_column(&b->c.b, plain->u.column, &(*shown)->type, -1, shown) : ST_OK);
    }
    return ST_OK;
}

/* The fields that are read from records become columns, for an outer join to make them NULL. */
static Status project_fields(Binder *b, Scope *s, RangeItem *item, Logical **io)
{
    ColumnVec columns = {0};
    ExprVec fields = {0};
    for (RangeColumn *shown = item->columns; shown < item->columns + item->n_columns; shown++) {
        LogicalColumn c = {0};
        TRY(produced(b, s, item, shown->name, &shown->expr->type, &c));
        TRY(PUSH(b, &columns, c));
        TRY(PUSH(b, &fields, shown->expr));
        TRY(expr_column(&b->c.b, c.id, &c.type, -1, &shown->expr));
    }
    TRY(bind_logical(b, LOGICAL_PROJECT, *io, NULL, io));
    (*io)->columns = (LogicalColumns){columns.v, columns.n};
    (*io)->u.project = (LogicalExprs){fields.v, fields.n};
    return ST_OK;
}

/* The item gets the columns of an inlined function's query, under the names and collations that it has. */
static Status inlined_function(Binder *b, Scope *s, const Rows *rows, RangeItem *item, Logical **io)
{
    bool is_collated = false;
    ASSERT(rows->n == item->n_columns);
    for (uint32_t i = 0; i < rows->n; i++) {
        const LogicalColumn *c = &rows->columns[i];
        b->owners.v[c->id] = (ColumnOwner){.scope = s, .item = item, .name = item->columns[i].name};
        const Expr **shown = &item->columns[i].expr, *declared = *shown;
        TRY(bind_collations(b, declared));
        TRY(expr_column(&b->c.b, c->id, &c->type, -1, shown));
        if (c->type.collation != declared->type.collation) {
            TRY(expr_collate_as(&b->c.b, *shown, &declared->type, shown));
            is_collated = true;
        }
    }
    return is_collated ? project_fields(b, s, item, io) : ST_OK;
}

static Status function(Binder *b, Scope *s, const AstRangeFunction *r, RangeItem **out_item, Logical **out)
{
    const AstNodeList *first = AST_CAST(r->functions.items[0], NodeList, NODE_LIST);
    RangeItem *item;
    Logical *l;
    TRY(check_definitions(b, r, first));
    TRY(new_item(b, bind_output_name(first->items.items[0]), 0, &item));
    Functions f = {.r = r, .item = item};
    bool was = s->lateral_active;
    s->lateral_active = true;
    for (uint32_t i = 0; i < r->functions.count; i++) {
        const AstNodeList *pair = AST_CAST(r->functions.items[i], NodeList, NODE_LIST);
        bool many;
        TRY(unnest_many(b, s, &f, pair, &many));
        TRY(many ? ST_OK : member(b, s, &f, pair));
        TRY(collate_member(b, &f, definitions(r, pair)));
    }
    s->lateral_active = was;
    if (f.source.root != NULL) {
        TRY(item_of_rows(b, s, &f.source, item->name, out_item));
        TRY(bind_alias(b, *out_item, r->alias, -1));
        *out = f.source.root;
        return scope_add(b, s, *out_item);
    }
    if (r->ordinality) {
        LogicalColumn c = {.type = value_type_of(OID_INT8), .name = "ordinality"};
        TRY(function_column(b, s, &f, c));
        TRY(function_columns_end_call(b, &f.own, 0));
    }
    TRY(bind_logical(b, LOGICAL_FUNCTIONS, NULL, NULL, &l));
    uint32_t n_later = 0;
    TRY(function_columns_name(b, r, &f.own, item, &n_later));
    item->scalar = f.own.shown.n == 1 && !f.has_fields && f.own.n_composites == 0 &&
                   definitions(r, AST_CAST(r->functions.items[0], NodeList, NODE_LIST))->count == 0;
    item->row_type = f.calls.n == 1 && !r->ordinality ? item->row_type : 0;
    Rows inlined = {0};
    TRY(f.calls.n == 1 && !r->ordinality ? routine_inline_set(b, f.calls.v[0], &inlined) : ST_OK);
    if (inlined.root != NULL) {
        l = inlined.root;
        TRY(inlined_function(b, s, &inlined, item, &l));
    } else {
        l->columns = (LogicalColumns){f.columns.v, f.columns.n};
        l->u.functions = (LogicalFunctions){.calls = {f.calls.v, f.calls.n},
                                            .widths = f.widths.v,
                                            .ordinality = r->ordinality,
                                            .alias = query_text_plain_alias(item->name)};
        TRY(f.has_fields ? project_fields(b, s, item, &l) : ST_OK);
    }
    item->n_later = n_later;
    item->n_columns -= n_later;
    *out_item = item;
    *out = l;
    return scope_add(b, s, item);
}

/* ---- joins ---- */

static Status from_item(Binder *b, Scope *s, AstNode *node, ScopeEntries *io, Logical **out, bool *out_lateral);

static Status append(Binder *b, ScopeEntries *to, const ScopeEntries *from)
{
    for (uint32_t i = 0; i < from->n; i++) {
        TRY(PUSH(b, to, from->v[i]));
    }
    return ST_OK;
}

static void set_lateral(ScopeEntries *e, bool only, bool ok)
{
    for (uint32_t i = 0; i < e->n; i++) {
        e->v[i].lateral_only = only;
        e->v[i].lateral_ok = ok;
    }
}

/* Two entries of one FROM clause may not have the same name. */
static Status check_names(Binder *b, const ScopeEntries *have, const ScopeEntries *more)
{
    for (uint32_t i = 0; i < more->n; i++) {
        const RangeItem *m = more->v[i].item;
        for (uint32_t k = 0; k < have->n && more->v[i].table_visible && m->name != NULL; k++) {
            const RangeItem *h = have->v[k].item;
            bool tables = h->rel != NULL && m->rel != NULL && h->rel != m->rel && strcmp(h->name, h->rel->name) == 0 &&
                          strcmp(m->name, m->rel->name) == 0;
            if (have->v[k].table_visible && h->name != NULL && strcmp(h->name, m->name) == 0 && !tables) {
                return bind_error(b, -1, ST_DUPLICATE_ALIAS, "table name \"%s\" specified more than once", m->name);
            }
        }
    }
    return ST_OK;
}

typedef struct JoinSide {
    const char *words; /* "left" */
    ScopeEntries names;
    Logical *rows;
    bool lateral;
} JoinSide;

static Status side_column(Binder *b, const JoinSide *side, const char *name, int32_t location, const RangeColumn **out)
{
    *out = NULL;
    for (uint32_t i = 0; i < side->names.n; i++) {
        const RangeItem *item = side->names.v[i].item;
        for (uint32_t k = 0; side->names.v[i].columns_visible && k < item->n_columns; k++) {
            if (strcmp(item->columns[k].name, name) != 0) {
                continue;
            }
            if (*out != NULL) {
                return bind_error(b, location, ST_AMBIGUOUS_COLUMN,
                                  "common column name \"%s\" appears more than once in %s table", name, side->words);
            }
            *out = &item->columns[k];
        }
    }
    return ST_OK;
}

/* The value of a merged column, by the kind of join. */
static Status merge(Binder *b, AstJoinKind kind, const RangeColumn *l, const RangeColumn *r, RangeColumn *out)
{
    const Expr *pair[2] = {l->expr, r->expr};
    Oid type;
    TRY(bind_reads(b, l->table, l->attribute));
    TRY(bind_reads(b, r->table, r->attribute));
    if (b->notes != NULL) {
        TRY(bind_note_column(b, l));
        TRY(bind_note_column(b, r));
    }
    TRY(coerce_common_type(&b->c, pair, 2, "JOIN/USING", &type));
    TRY(coerce_all(&b->c, pair, 2, type, "JOIN/USING"));
    const bool same_typmod = l->expr->type.oid == r->expr->type.oid && l->expr->type.typmod == r->expr->type.typmod;
    bool is_cast[2] = {l->expr->type.oid != type, r->expr->type.oid != type};
    for (unsigned i = 0; i < 2 && !same_typmod; i++) {
        if (pair[i]->type.typmod != -1) {
            /* The text of a view names the side's own column. */
            TRY(b->notes == NULL ? expr_relabel(&b->c.b, pair[i], -1, -1, &pair[i]) : ST_OK);
            is_cast[i] = true;
        }
    }
    /* An inner join may show either side: the one that needs no cast. */
    const bool right = kind == AST_JOIN_RIGHT || (kind == AST_JOIN_INNER && is_cast[0] && !is_cast[1]);
    *out = right ? *r : *l;
    out->n_dropped_before = 0;
    if (kind == AST_JOIN_FULL) {
        out->table = 0;
        out->attribute = 0;
        return expr_coalesce(&b->c.b, pair, 2, -1, &out->expr);
    }
    out->expr = pair[right];
    return ST_OK;
}

static bool is_merged(const char *const *names, uint32_t n, const char *name)
{
    for (uint32_t i = 0; i < n; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

typedef BIND_VEC(const char *) NameVec;

/* Returns the "#OID" of the operator for USING's column at *io_at, if stored text names one, and moves on to the next column. */
static Str using_operator(const AstJoinExpr *j, uint32_t *io_at)
{
    const uint32_t at = *io_at;
    const bool is_named = j->stored && at + 2 < j->using.count && str_eq(j->using.items[at], j->using.items[at + 1]);
    *io_at += is_named ? 3 : 1;
    return is_named ? j->using.items[at + 2] : (Str){0};
}

static Status using_names(Binder *b, const AstJoinExpr *j, const JoinSide *l, const JoinSide *r, NameVec *out)
{
    for (uint32_t i = 0; i < j->using.count; (void)using_operator(j, &i)) {
        const char *name = j->using.items[i].p;
        if (is_merged(out->v, out->n, name)) {
            return bind_error(b, -1, ST_DUPLICATE_COLUMN, "column name \"%s\" appears more than once in USING clause",
                              name);
        }
        TRY(PUSH(b, out, name));
    }
    for (uint32_t i = 0; j->natural && i < l->names.n; i++) {
        const RangeItem *item = l->names.v[i].item;
        for (uint32_t k = 0; l->names.v[i].columns_visible && k < item->n_columns; k++) {
            const RangeColumn *other;
            TRY(side_column(b, r, item->columns[k].name, -1, &other));
            if (other != NULL) {
                TRY(PUSH(b, out, item->columns[k].name));
            }
        }
    }
    return ST_OK;
}

/* *io_n_dropped counts the dropped columns behind the last one of `out`. */
static Status rest_columns(Binder *b, const JoinSide *side, const NameVec *merged, uint32_t *io_n_dropped,
                           RangeColumnVec *out)
{
    for (uint32_t i = 0; i < side->names.n; i++) {
        const RangeItem *item = side->names.v[i].item;
        if (!side->names.v[i].columns_visible) {
            continue;
        }
        for (uint32_t k = 0; k < item->n_columns; k++) {
            *io_n_dropped += item->columns[k].n_dropped_before;
            if (!is_merged(merged->v, merged->n, item->columns[k].name)) {
                TRY(PUSH(b, out, item->columns[k]));
                out->v[out->n - 1].n_dropped_before = *io_n_dropped;
                *io_n_dropped = 0;
            }
        }
        *io_n_dropped += item->n_dropped_after;
    }
    return ST_OK;
}

/* For its text, a column that goes by the name of the join alone is the join's: all of one with an alias, merged ones of a FULL JOIN. */
static Status own_columns(Binder *b, Scope *s, const AstJoinExpr *j, RangeItem *item)
{
    for (uint32_t i = 0; i < item->n_columns; i++) {
        RangeColumn *c = &item->columns[i];
        ColumnId id;
        if (j->alias != NULL || c->expr->kind != EXPR_COLUMN) {
            TRY(bind_new_column(b, s, item, c->name, &id));
            TRY(expr_column(&b->c.b, id, &c->expr->type, -1, &c->expr));
        }
    }
    return ST_OK;
}

static Status join_item(Binder *b, Scope *s, const AstJoinExpr *j, JoinSide *l, JoinSide *r, const Expr **out_condition,
                        RangeItem **out)
{
    NameVec names = {0};
    RangeColumnVec columns = {0};
    ExprVec conditions = {0};
    ExprVec inputs = {0};
    Coercer comparer = b->c;
    comparer.in_stored_node = j->stored;
    TRY(using_names(b, j, l, r, &names));
    for (uint32_t i = 0, at = 0; i < names.n; i++) {
        const RangeColumn *lc, *rc;
        const Expr *condition;
        RangeColumn c;
        TRY(side_column(b, l, names.v[i], -1, &lc));
        TRY(side_column(b, r, names.v[i], -1, &rc));
        if (lc == NULL || rc == NULL) {
            return bind_error(b, -1, ST_UNDEFINED_COLUMN,
                              "column \"%s\" specified in USING clause does not exist in %s table", names.v[i],
                              lc == NULL ? "left" : "right");
        }
        comparer.operator_schema = using_operator(j, &at);
        TRY(bind_operator(&comparer, "=", lc->expr, rc->expr, -1, &condition));
        TRY(coerce_boolean(&b->c, condition, "JOIN/USING", &condition));
        TRY(bind_collations(b, condition));
        TRY(merge(b, j->kind, lc, rc, &c));
        TRY(PUSH(b, &inputs, lc->expr));
        TRY(PUSH(b, &inputs, rc->expr));
        TRY(PUSH(b, &conditions, condition));
        TRY(PUSH(b, &columns, c));
    }
    uint32_t n_dropped = 0;
    TRY(rest_columns(b, l, &names, &n_dropped, &columns));
    TRY(rest_columns(b, r, &names, &n_dropped, &columns));
    if (conditions.n > 0) {
        TRY(expr_and(&b->c.b, conditions.v, conditions.n, out_condition));
    }
    TRY(new_item(b, NULL, columns.n, out));
    if (columns.n > 0) {
        memcpy((*out)->columns, columns.v, columns.n * sizeof *columns.v);
    }
    (*out)->is_join = true;
    (*out)->n_dropped_after = n_dropped;
    (*out)->merged = names.v;
    (*out)->merged_from = inputs.v;
    (*out)->using_alias = j->using_alias != NULL ? j->using_alias->name.p : NULL;
    (*out)->n_merged = names.n;
    TRY(bind_alias(b, *out, j->alias, -1));
    TRY(b->notes != NULL ? own_columns(b, s, j, *out) : ST_OK);
    return scope_add(b, s, *out);
}

/* ON sees both sides and nothing of the enclosing FROM but by LATERAL. */
static Status join_on(Binder *b, Scope *s, const AstJoinExpr *j, const JoinSide *l, const JoinSide *r, const Expr **out)
{
    ScopeEntries was = s->names;
    ScopeEntries now = {0};
    TRY(append(b, &now, &l->names));
    TRY(append(b, &now, &r->names));
    set_lateral(&now, false, true);
    s->names = now;
    bool lateral = s->lateral_active;
    s->lateral_active = false;
    Status st = bind_condition(b, s, j->on, PLACE_JOIN_ON, "JOIN/ON", out);
    s->names = was;
    s->lateral_active = lateral;
    return st;
}

static Status join(Binder *b, Scope *s, const AstJoinExpr *j, ScopeEntries *io, Logical **out, bool *out_lateral)
{
    static const LogicalJoinKind kinds[] = {[AST_JOIN_INNER] = LOGICAL_INNER,
                                            [AST_JOIN_LEFT] = LOGICAL_LEFT,
                                            [AST_JOIN_FULL] = LOGICAL_FULL,
                                            [AST_JOIN_RIGHT] = LOGICAL_RIGHT};
    JoinSide l = {.words = "left"}, r = {.words = "right"};
    ScopeEntries was = s->names;
    const Expr *condition = NULL;
    TRY(from_item(b, s, j->left, &l.names, &l.rows, &l.lateral));
    /* The right side's LATERAL items see the left side. */
    ScopeEntries both = {0};
    ScopeEntries left = {0};
    TRY(append(b, &left, &l.names));
    set_lateral(&left, true, j->kind == AST_JOIN_INNER || j->kind == AST_JOIN_LEFT);
    TRY(append(b, &both, &was));
    TRY(append(b, &both, &left));
    s->names = both;
    Status st = from_item(b, s, j->right, &r.names, &r.rows, &r.lateral);
    s->names = was;
    TRY(st);
    TRY(check_names(b, &l.names, &r.names));
    TRY(bind_logical(b, LOGICAL_JOIN, l.rows, r.rows, out));
    TRY(bind_join_side(b, &l.names, &(*out)->left, j->kind == AST_JOIN_RIGHT || j->kind == AST_JOIN_FULL));
    TRY(bind_join_side(b, &r.names, &(*out)->right, j->kind == AST_JOIN_LEFT || j->kind == AST_JOIN_FULL));
    bool merged = j->natural || j->using.count > 0;
    RangeItem *item = NULL;
    if (merged || j->alias != NULL) {
        TRY(join_item(b, s, j, &l, &r, &condition, &item));
    }
    if (j->on != NULL) {
        TRY(join_on(b, s, j, &l, &r, &condition));
    }
    if (merged && j->using_alias != NULL) { /* names the merged columns, which come first */
        RangeItem *alias;
        TRY(new_item(b, j->using_alias->name.p, item->n_merged, &alias));
        memcpy(alias->columns, item->columns, item->n_merged * sizeof *alias->columns);
        alias->merged = item->merged; /* by which the text of a query finds the join */
        ScopeEntry e = {.item = alias, .table_visible = true};
        TRY(PUSH(b, io, e));
    }
    if (item != NULL) {
        ScopeEntry e = {.item = item, .table_visible = j->alias != NULL, .columns_visible = true};
        TRY(PUSH(b, io, e));
    }
    for (unsigned side = 0; side < 2 && j->alias == NULL; side++) {
        ScopeEntries *names = side == 0 ? &l.names : &r.names;
        for (uint32_t i = 0; i < names->n; i++) {
            names->v[i].columns_visible &= item == NULL;
        }
        TRY(append(b, io, names));
    }
    (*out)->u.join.kind = kinds[j->kind];
    (*out)->u.join.condition = condition;
    (*out)->u.join.lateral = r.lateral;
    *out_lateral = l.lateral || r.lateral; /* the right one may look further than this left side */
    return b->notes != NULL ? note_from(b, &j->node, item, *out) : ST_OK;
}

static Status from_item(Binder *b, Scope *s, AstNode *node, ScopeEntries *io, Logical **out, bool *out_lateral)
{
    RangeItem *item;
    TRY(bind_deeper(b));
    *out_lateral = false;
    switch (node->tag) {
    case AST_RANGE_VAR: {
        CteEntry *cte = bind_find_cte(s, (AstRangeVar *)node);
        TRY(cte != NULL ? bind_cte_scan(b, s, cte, (AstRangeVar *)node, &item, out)
                        : named_relation(b, s, (AstRangeVar *)node, &item, out));
        break;
    }
    case AST_RANGE_SUBSELECT:
        *out_lateral = ((AstRangeSubselect *)node)->lateral;
        TRY(subselect(b, s, (AstRangeSubselect *)node, &item, out));
        break;
    case AST_RANGE_FUNCTION:
        TRY(function(b, s, (AstRangeFunction *)node, &item, out));
        *out_lateral = (*out)->kind != LOGICAL_SOURCE;
        break;
    case AST_JSON_TABLE:
    case AST_XML_TABLE:
        *out_lateral = true;
        TRY(table_function(b, s, node, &item, out));
        break;
    case AST_JOIN_EXPR: return join(b, s, (AstJoinExpr *)node, io, out, out_lateral);
    case AST_TABLE_SAMPLE: {
        const AstTableSample *sample = (const AstTableSample *)node;
        TRY(from_item(b, s, sample->relation, io, out, out_lateral));
        *out_lateral = true;
        return bind_sample(b, s, sample, io->v[io->n - 1].item, out);
    }
    case AST_UNSUPPORTED: return bind_unsupported(b, node->location, ((AstUnsupported *)node)->feature.p);
    default: return bind_unsupported(b, node->location, ast_tag_name((AstTag)node->tag));
    }
    TRY(b->notes != NULL ? note_from(b, node, item, *out) : ST_OK);
    const bool has_name = node->tag != AST_RANGE_SUBSELECT || ((AstRangeSubselect *)node)->alias != NULL;
    ScopeEntry e = {.item = item, .table_visible = has_name, .columns_visible = true};
    return PUSH(b, io, e);
}

Status bind_from(Binder *b, Scope *s, const AstList *from, Logical **out)
{
    TRY(bind_rule_rows(b, s, from, out));
    for (uint32_t i = 0; i < from->count; i++) {
        ScopeEntries names = {0};
        Logical *l;
        bool lateral;
        TRY(from_item(b, s, from->items[i], &names, &l, &lateral));
        TRY(check_names(b, &s->names, &names));
        set_lateral(&names, true, true);
        TRY(append(b, &s->names, &names));
        if (*out == NULL) {
            *out = l;
            continue;
        }
        TRY(bind_logical(b, LOGICAL_JOIN, *out, l, out));
        (*out)->u.join.kind = LOGICAL_INNER;
        (*out)->u.join.lateral = lateral;
    }
    set_lateral(&s->names, false, true);
    return ST_OK;
}
