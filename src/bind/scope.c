/*
 * bind/scope.c: what names mean (parse_relation.c, transformColumnRef). Errors are in scope_error.c's words.
 */
#include "bind/derive/collation.h"
#include "bind/routine/routine_int.h"
#include "bind/scope_error.h"
#include "bind/stored/query_text.h"
#include "bind/range/version_shape.h"
#include "bind/system_columns.h"
#include "catalog/index_text.h"

Scope *scope_new(Binder *b, Scope *parent)
{
    Scope *s = ARENA_NEW(b->c.b.arena, Scope);
    if (s == NULL) {
        (void)ctx_nomem(b->cx, sizeof *s);
        return NULL;
    }
    s->parent = parent;
    s->ctes = parent != NULL ? parent->ctes : NULL;
    return s;
}

Status scope_add(Binder *b, Scope *s, RangeItem *item)
{
    return PUSH(b, &s->all, item);
}

/* A name of four parts begins with the database, which must be this one. */
static Status check_database(Binder *b, const AstColumnRef *ref)
{
    const Str *v = ref->names.items;
    const uint32_t parts = ref->names.count + ref->star;
    bool here = parts < 4;
    TRY(parts == 4 ? bind_is_here(b, v[0], &here) : ST_OK);
    return here ? ST_OK
                : bind_error(b, ref->node.location, ST_FEATURE_NOT_SUPPORTED,
                             "cross-database references are not implemented: %s.%s.%s.%s", v[0].p, v[1].p, v[2].p,
                             ref->names.count > 3 ? v[3].p : "*");
}

static bool seen(const Scope *s, const ScopeEntry *e)
{
    return !e->lateral_only || s->lateral_active;
}

static bool name_is(const char *a, Str b)
{
    return a != NULL && strlen(a) == b.len && memcmp(a, b.p, b.len) == 0;
}

static Status lateral_check(Binder *b, const ScopeEntry *e, int32_t location)
{
    if (!e->lateral_only || e->lateral_ok) {
        return ST_OK;
    }
    Status st = bind_error(b, location, ST_INVALID_COLUMN_REFERENCE,
                           "invalid reference to FROM-clause entry for table \"%s\"", e->item->name);
    err_detail(b->cx->err, "The combining JOIN type must be INNER or LEFT for a LATERAL reference.");
    return st;
}

/* ---- tables ---- */

static bool item_matches(const RangeItem *item, Str schema, Oid schema_oid, Str name)
{
    if (schema.p == NULL) {
        return name_is(item->name, name);
    }
    /* Qualified: the relation itself, not an alias. */
    return item->rel != NULL && (item->rel->schema == schema_oid || name_is(item->schema, schema)) &&
           name_is(item->rel->name, name) && name_is(item->name, name);
}

static Status find_item(Binder *b, Scope *s, Str schema, Str name, int32_t location, RangeItem **out)
{
    *out = NULL;
    const BindCatalog *c = b->env->catalog;
    Oid schema_oid = 0;
    TRY(schema.p != NULL && c->schema != NULL ? c->schema(c->arg, b->cx, schema, &schema_oid) : ST_OK);
    for (Scope *at = s; at != NULL && *out == NULL; at = at->parent) {
        const ScopeEntry *found = NULL;
        for (uint32_t i = 0; i < at->names.n; i++) {
            const ScopeEntry *e = &at->names.v[i];
            if (!e->table_visible || !seen(at, e) || !item_matches(e->item, schema, schema_oid, name)) {
                continue;
            }
            if (found != NULL) {
                return bind_error(b, location, ST_AMBIGUOUS_ALIAS, "table reference \"%s\" is ambiguous", name.p);
            }
            found = e;
        }
        if (found != NULL) {
            TRY(lateral_check(b, found, location));
            *out = found->item;
        }
    }
    return ST_OK;
}

/* ---- columns ---- */

static Status item_column(Binder *b, RangeItem *item, Str name, int32_t location, const RangeColumn **out)
{
    *out = NULL;
    for (uint32_t i = 0; i < item->n_columns; i++) {
        if (!name_is(item->columns[i].name, name)) {
            continue;
        }
        if (*out != NULL) {
            return bind_error(b, location, ST_AMBIGUOUS_COLUMN, "column reference \"%s\" is ambiguous", name.p);
        }
        *out = &item->columns[i];
    }
    return ST_OK;
}

const SystemColumn SYSTEM_COLUMNS[] = {
    {"ctid", ATTRIBUTE_CTID, OID_TID},     {"xmin", ATTRIBUTE_XMIN, OID_XID}, {"cmin", ATTRIBUTE_CMIN, OID_CID},
    {"xmax", ATTRIBUTE_XMAX, OID_XID},     {"cmax", ATTRIBUTE_CMAX, OID_CID}, {"tableoid", ATTRIBUTE_TABLEOID, OID_OID},
    {SYSTEM_ROW, ATTRIBUTE_ROW, OID_INT8},
};

/* A system column that is known only when the row has been written. */
static Status returned_column(Binder *b, Scope *s, RangeItem *item, const SystemColumn *sys, int32_t location,
                              const Expr **out)
{
    LogicalColumns *known = item->returned;
    uint32_t at = 0;
    while (at < known->n && known->v[at].attribute != sys->attribute) {
        at++;
    }
    if (at == known->n) {
        LogicalColumn *more = ARENA_ARRAY(b->c.b.arena, LogicalColumn, at + 1);
        if (more == NULL) {
            return ctx_nomem(b->cx, (at + 1) * sizeof *more);
        }
        for (uint32_t i = 0; i < at; i++) {
            more[i] = known->v[i];
        }
        more[at] = (LogicalColumn){.type = value_type_of(sys->type), .name = sys->name, .attribute = sys->attribute};
        TRY(bind_new_column(b, s, item, sys->name, &more[at].id));
        *known = (LogicalColumns){more, at + 1};
    }
    return expr_column(&b->c.b, known->v[at].id, &known->v[at].type, location, out);
}

Status system_column_admit_in_trigger(const CatRelation *rel, uint32_t column, Error *err)
{
    ASSERT(column < SYSTEM_COLUMN_COUNT);
    if (rel->placement == NULL || SYSTEM_COLUMNS[column].type != OID_XID) {
        return ST_OK;
    }
    return err_set(err, ST_FEATURE_NOT_SUPPORTED, "a trigger cannot read %s of distributed or reference table \"%s\"",
                   SYSTEM_COLUMNS[column].name, rel->name);
}

/* A system column of OLD or NEW in a trigger's condition. */
static Status system_parameter(Binder *b, const RangeItem *item, const char *name, int32_t location, const Expr **out,
                               bool *out_found)
{
    const uint32_t at = system_column_named(name);
    *out_found = at < SYSTEM_COLUMN_COUNT;
    if (!*out_found) {
        return ST_OK;
    }
    TRY(system_column_admit_in_trigger(item->rel, at, b->cx->err));
    const ValueType type = value_type_of(SYSTEM_COLUMNS[at].type);
    return expr_param(&b->c.b, EXPR_PARAM_EXTERN, item->system_params + at, &type, location, out);
}

Status scope_system_column(Binder *b, Scope *s, RangeItem *item, const char *name, int32_t location, const Expr **out,
                           bool *out_found)
{
    *out_found = false;
    if (item->system_params != 0) {
        return system_parameter(b, item, name, location, out, out_found);
    }
    for (size_t i = 0; i < ARRAY_LEN(SYSTEM_COLUMNS) && (item->scan != NULL || item->returned != NULL); i++) {
        const SystemColumn *sys = &SYSTEM_COLUMNS[i];
        if (strcmp(sys->name, name) != 0) {
            continue;
        }
        *out_found = true;
        if (sys->attribute != ATTRIBUTE_ROW) { /* which no statement can name */
            TRY(bind_reads(b, item->rel->oid, sys->attribute));
        }
        if (item->returned != NULL && (item->scan == NULL || sys->attribute != ATTRIBUTE_XMIN)) {
            return returned_column(b, s, item, sys, location, out);
        }
        Logical *scan = item->scan;
        ValueType t = value_type_of(sys->type);
        for (uint32_t k = 0; k < scan->columns.n; k++) {
            if (scan->u.scan.attributes[k] == sys->attribute) {
                return expr_column(&b->c.b, scan->columns.v[k].id, &t, location, out);
            }
        }
        /* The arrays were made with room for all of them (bind_table). */
        LogicalColumn *columns = (LogicalColumn *)(uintptr_t)scan->columns.v;
        int16_t *attributes = (int16_t *)(uintptr_t)scan->u.scan.attributes;
        ColumnId id;
        TRY(bind_new_column(b, s, item, sys->name, &id));
        attributes[scan->columns.n] = sys->attribute;
        columns[scan->columns.n++] = (LogicalColumn){
            .id = id, .type = t, .name = sys->name, .table = item->rel->oid, .attribute = sys->attribute};
        return expr_column(&b->c.b, id, &t, location, out);
    }
    return ST_OK;
}

/* The level whose FROM item it is: the owner of a system column must be that. */
static Scope *level_of(Scope *s, const RangeItem *item)
{
    for (Scope *at = s; at != NULL; at = at->parent) {
        for (uint32_t i = 0; i < at->all.n; i++) {
            if (at->all.v[i] == item) {
                return at;
            }
        }
        for (uint32_t i = 0; item->returned != NULL && i < at->names.n; i++) {
            if (at->names.v[i].item == item) {
                return at;
            }
        }
    }
    return s;
}

static Status found_column(Binder *b, const RangeColumn *c, int32_t location, const Expr **out, Target *out_target)
{
    TRY(bind_reads(b, c->table, c->attribute));
    if (out_target != NULL) {
        out_target->table = c->table;
        out_target->attribute = c->attribute;
    }
    if (c->expr->kind == EXPR_COLUMN) {
        return expr_column(&b->c.b, c->expr->u.column, &c->expr->type, location, out);
    }
    *out = c->expr;
    return ST_OK;
}

/* The rows of system relations are records, as their columns depend on postgres_version. bind_composite converts them. */
static Oid row_type_of(const Binder *b, const RangeItem *item)
{
    const bool typed =
        item->rel != NULL && item->rel->row_type >= OID_FIRST_NORMAL && b->env->catalog->composite != NULL;
    return typed ? item->rel->row_type : item->row_type;
}

/* Aliases name the fields for (t).a, but a value of a relation's type has the names of the relation. It carries them, so that json need not look them up. */
static Status row_of_item(Binder *b, const RangeItem *item, int32_t location, const Expr **out)
{
    uint32_t n = item->n_columns + (item->rel != NULL || item->row_type != 0 ? item->n_later : 0);
    while (item->rel != NULL && n > 0 && item->columns[n - 1].unlisted) { /* a check's tableoid */
        n--;
    }
    const Oid type = row_type_of(b, item);
    const Expr **fields = ARENA_ARRAY(b->c.b.arena, const Expr *, n + 1u);
    const char **names = ARENA_ARRAY(b->c.b.arena, const char *, 2 * n + 1u);
    if (fields == NULL || names == NULL) {
        return ctx_nomem(b->cx, n * sizeof *fields);
    }
    const char **carried = names + n;
    const bool follows_columns = b->notes != NULL && (item->rel != NULL ? !b->notes->pins_whole_rows : bind_depends_exactly(b));
    for (uint32_t i = 0; i < n; i++) {
        const RangeColumn *c = &item->columns[i];
        fields[i] = c->expr;
        names[i] = c->name;
        carried[i] = item->rel != NULL ? item_column_own_name(item, i)
                     : b->stored > 0   ? query_text_column_name(item, c->name)
                                       : c->name;
        TRY(follows_columns ? ST_OK : bind_reads(b, c->table, c->attribute));
    }
    TRY(expr_row(&b->c.b, fields, item->row_type == 0 ? carried : NULL, n, location, out));
    TRY(expr_of_composite(&b->c.b, *out, type, out));
    TRY(note_part(b, item, *out));
    const RecordShape shape = {.row = *out, .names = names, .item = item};
    return PUSH(b, &b->shapes, shape);
}

static Status scope_whole_row(Binder *b, Scope *s, RangeItem *item, int32_t location, const Expr **out)
{
    if (item->scalar && item->n_columns == 1) {
        return found_column(b, &item->columns[0], location, out, NULL);
    }
    TRY(row_of_item(b, item, location, out));
    if (item->side == NULL && item->witness != NULL) { /* `old` or `new` of RETURNING */
        return bind_record_guard(b, item->witness, out);
    }
    if (!item->nullable || item->side == NULL) { /* as in PostgreSQL 15, the row of a join is never NULL */
        return ST_OK;
    }
    const Expr *witness;
    TRY(bind_witness(b, level_of(s, item), item));
    TRY(expr_column(&b->c.b, item->witness->u.column, &item->witness->type, location, &witness));
    return bind_record_guard(b, witness, out);
}

/* What is no column of the table, where only such are allowed: a system column, or the table's name for the whole row. */
static Status refuse_in_definition(Binder *b, const Scope *s, Str name, bool whole_row, int32_t location)
{
    bool is_system = false, generated = s->place == PLACE_GENERATED;
    for (size_t i = 0; i < ARRAY_LEN(SYSTEM_COLUMNS); i++) {
        is_system |=
            str_eq(name, str_from(SYSTEM_COLUMNS[i].name)) && SYSTEM_COLUMNS[i].attribute != ATTRIBUTE_TABLEOID;
    }
    if (whole_row && generated) {
        Status st = bind_error(b, location, ST_INVALID_OBJECT_DEFINITION,
                               "cannot use whole-row variable in column generation expression");
        err_detail(b->cx->err, "This would cause the generated column to depend on its own value.");
        return st;
    }
    if (whole_row || !is_system || !(generated || s->place == PLACE_CHECK)) {
        return ST_OK;
    }
    return bind_error(b, location, ST_INVALID_COLUMN_REFERENCE,
                      generated ? "cannot use system column \"%s\" in column generation expression"
                                : "system column \"%s\" reference in check constraint is invalid",
                      name.p);
}

Status scope_from_row(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out)
{
    RangeItem *item;
    const AstNames *n = &ref->names;
    Str schema = n->count > 1 ? n->items[n->count - 2] : (Str){0};
    TRY(check_database(b, ref));
    TRY(find_item(b, s, schema, n->items[n->count - 1], ref->node.location, &item));
    TRY(item != NULL ? refuse_in_definition(b, s, n->items[n->count - 1], true, ref->node.location) : ST_OK);
    return item != NULL ? scope_whole_row(b, s, item, ref->node.location, out)
                        : scope_missing_table(b, s, schema, n->items[n->count - 1], ref->node.location);
}

static Status check_system_column(Binder *b, const Scope *s, Str name, int32_t location)
{
    if (s->place != PLACE_MERGE_WHEN || name_is("tableoid", name)) {
        return ST_OK;
    }
    return bind_error(b, location, ST_INVALID_COLUMN_REFERENCE,
                      "cannot use system column \"%s\" in MERGE WHEN condition", name.p);
}

static Status bare_column(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out, Target *out_target)
{
    Str name = ref->names.items[0];
    int32_t location = ref->node.location;
    for (Scope *at = s; at != NULL; at = at->parent) {
        const RangeColumn *found = NULL;
        const Expr *system = NULL;
        for (uint32_t i = 0; i < at->names.n; i++) {
            const ScopeEntry *e = &at->names.v[i];
            const RangeColumn *c;
            bool is_system = false;
            if (!e->columns_visible || !seen(at, e)) {
                continue;
            }
            TRY(item_column(b, e->item, name, location, &c));
            if (c == NULL) {
                const Expr *x = NULL;
                TRY(scope_system_column(b, at, e->item, name.p, location, &x, &is_system));
                if (!is_system) {
                    continue;
                }
                TRY(check_system_column(b, s, name, location));
                if (found != NULL || system != NULL) {
                    return bind_error(b, location, ST_AMBIGUOUS_COLUMN, "column reference \"%s\" is ambiguous", name.p);
                }
                system = x;
                continue;
            }
            if (found != NULL || system != NULL) {
                return bind_error(b, location, ST_AMBIGUOUS_COLUMN, "column reference \"%s\" is ambiguous", name.p);
            }
            TRY(lateral_check(b, e, location));
            found = c;
        }
        if (found != NULL) {
            return found_column(b, found, location, out, out_target);
        }
        if (system != NULL) {
            *out = system;
            return ST_OK;
        }
    }
    RangeItem *item;
    TRY(find_item(b, s, (Str){0}, name, location, &item));
    if (item == NULL && s->names.n == 1 && s->names.v[0].item->rel != NULL && str_eq(name, STR_LIT(STORED_WHOLE_ROW))) {
        item = s->names.v[0].item;
    }
    TRY(refuse_in_definition(b, s, name, item != NULL, location));
    return item != NULL ? scope_whole_row(b, s, item, location, out)
                        : scope_missing_column(b, s, NULL, name.p, location);
}

static bool takes_a_row(const FnRow *fn)
{
    const Oid first = fn->nargs > 0 && fn->nargs - fn->ndefaults <= 1 ? fn->args[0] : 0;
    return (fn->kind == 'f' || fn->kind == 'a') &&
           (first == OID_RECORD || first == OID_ANY || first == OID_ANYELEMENT || first == OID_ANYNONARRAY);
}

/* t.f stands for f(t.*) if such a function takes a row, as in PostgREST's t.count. ST_NOT_FOUND: there is none. */
static Status computed_column(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out)
{
    AstColumnRef row = {.node = ref->node, .names = {ref->names.items, ref->names.count - 1}, .star = true};
    AstNode *arg = &row.node;
    AstFuncCall call = {.node = {AST_FUNC_CALL, ref->node.location},
                        .name = {&ref->names.items[ref->names.count - 1], 1},
                        .args = {&arg, 1}};
    Visible visible;
    TRY(routine_visible_functions(b, &call.name, false, &visible));
    uint32_t first = 0;
    const uint32_t n_built_in = fn_by_name(call.name.items[0], &first);
    bool is_found = false;
    for (uint32_t i = 0; i < n_built_in + visible.n; i++) {
        is_found |= takes_a_row(i < n_built_in ? &fn_rows[fn_name_index[first + i]] : visible.rows[i - n_built_in].fn);
    }
    return is_found ? bind_expr(b, s, &call.node, out) : ST_NOT_FOUND;
}

Status scope_from_column(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out, Target *out_target)
{
    const AstNames *n = &ref->names;
    int32_t location = ref->node.location;
    if (s->place == PLACE_DEFAULT) {
        return bind_error(b, location, ST_FEATURE_NOT_SUPPORTED, "cannot use column reference in DEFAULT expression");
    }
    if (n->count == 1) {
        return bare_column(b, s, ref, out, out_target);
    }
    TRY(check_database(b, ref));
    Str schema = n->count > 2 ? n->items[n->count - 3] : (Str){0};
    Str table = n->items[n->count - 2];
    Str column = n->items[n->count - 1];
    RangeItem *item;
    const RangeColumn *c;
    bool is_system;
    TRY(find_item(b, s, schema, table, location, &item));
    if (item == NULL) {
        return scope_missing_table(b, s, schema, table, location);
    }
    const int16_t attribute = item->by_number ? query_text_attribute(item->rel, column) : 0;
    column = attribute != 0 ? str_from(item->rel->columns[attribute - 1].name) : column;
    TRY(item_column(b, item, column, location, &c));
    if (c != NULL) {
        return found_column(b, c, location, out, out_target);
    }
    TRY(scope_system_column(b, level_of(s, item), item, column.p, location, out, &is_system));
    const Status st = is_system ? check_system_column(b, s, column, location) : computed_column(b, s, ref, out);
    return st != ST_NOT_FOUND ? st : scope_missing_column(b, s, table.p, column.p, location);
}

static Status item_targets(Binder *b, const RangeItem *item, int32_t location, Targets *out)
{
    for (uint32_t i = 0; i < item->n_columns; i++) {
        if (item->columns[i].unlisted) {
            continue;
        }
        Target t = {.name = item->columns[i].name};
        TRY(found_column(b, &item->columns[i], location, &t.expr, &t));
        TRY(bind_collations(b, t.expr));
        TRY(PUSH(b, out, t));
    }
    return ST_OK;
}

Status scope_from_star(Binder *b, Scope *s, const AstColumnRef *ref, Targets *out)
{
    const AstNames *n = &ref->names;
    int32_t location = ref->node.location;
    if (n->count > 0) {
        RangeItem *item;
        Str schema = n->count > 1 ? n->items[n->count - 2] : (Str){0};
        TRY(check_database(b, ref));
        TRY(find_item(b, s, schema, n->items[n->count - 1], location, &item));
        return item != NULL ? item_targets(b, item, location, out)
                            : scope_missing_table(b, s, schema, n->items[n->count - 1], location);
    }
    bool some = false;
    for (uint32_t i = 0; i < s->names.n; i++) {
        if (s->names.v[i].columns_visible && seen(s, &s->names.v[i])) {
            some = true;
            TRY(item_targets(b, s->names.v[i].item, location, out));
        }
    }
    return some ? ST_OK : bind_error(b, location, ST_SYNTAX_ERROR, "SELECT * with no tables specified is not valid");
}
