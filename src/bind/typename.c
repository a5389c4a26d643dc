/*
 * bind/typename.c: type names with modifiers (parse_type.c).
 */
#include <stdio.h>

#include "bind/bind_int.h"
#include "types/ops.h"
#include "bind/routine/restore.h"
#include "types/enum.h"
#include "types/extensions/extension.h"
#include "types/numeric/numeric.h"
#include "catalog/upgrade/features.h"
#include "types/system_row.h"

static void name_text(const AstNames *n, char out[256])
{
    int at = 0;
    out[0] = 0;
    for (uint32_t i = 0; i < n->count && at < 200; i++) {
        at += snprintf(out + at, 256 - (size_t)at, "%s%.100s", i > 0 ? "." : "", n->items[i].p);
    }
}

/*
 * Stored expressions name the types of users by OID, so that these may be renamed: pg_catalog."#16385". "=" instead of "#" stands behind a literal
 * whose enums, itself or in its fields, are written by their keys (types/enum.h). Both get by the checks of domains, so clients cannot say them.
 */
static Oid stored_type(Str name, bool *out_by_key)
{
    uint64_t oid = 0;
    size_t i = 1;
    for (; i < name.len && i < 11 && name.p[i] >= '0' && name.p[i] <= '9'; i++) {
        oid = oid * 10 + (uint64_t)(name.p[i] - '0');
    }
    bool is = name.len > 1 && (name.p[0] == '#' || name.p[0] == '=') && i == name.len && oid <= UINT32_MAX;
    *out_by_key = is && name.p[0] == '=';
    return is ? (Oid)oid : 0;
}

static Status find_type(Binder *b, const AstTypeName *t, Oid *out)
{
    const BindCatalog *c = b->env->catalog;
    const AstNames *n = &t->names;
    Str name = n->items[n->count - 1];
    Str schema = n->count > 1 ? n->items[n->count - 2] : (Str){0};
    char text[256];
    *out = 0;
    if (schema.p == NULL || str_eq(schema, STR_LIT("pg_catalog"))) {
        const TypeRow *row = type_by_name(name);
        *out = row != NULL ? row->oid : 0;
    }
    if (*out == 0 && c->type != NULL) {
        TRY(restore_type_named(b, schema, name, out));
    }
    if (*out == 0) {
        name_text(n, text);
        return bind_error(b, t->node.location, ST_UNDEFINED_OBJECT, "type \"%s\" does not exist", text);
    }
    return ST_OK;
}

/* ---- modifiers ---- */

/* A constant or a name. */
static Status modifier(Binder *b, const AstTypeName *t, Oid type, const AstNode *node, int32_t *out)
{
    const AstConst *c = (const AstConst *)node;
    const AstColumnRef *name = (const AstColumnRef *)node;
    FnCtx fx = {.cx = b->cx, .arena = b->c.b.arena, .facts = b->c.facts};
    ExprValue v;
    Str text;
    if (node->tag == AST_CONST && c->kind == AST_CONST_INT) {
        *out = c->ival;
        return ST_OK;
    } else if (node->tag == AST_CONST && (c->kind == AST_CONST_FLOAT || c->kind == AST_CONST_STRING)) {
        text = c->text;
    } else if (node->tag == AST_COLUMN_REF && name->names.count == 1 && !name->star) {
        text = name->names.items[0];
    } else {
        return bind_error(b, t->node.location, ST_SYNTAX_ERROR,
                          "type modifiers must be simple constants or identifiers");
    }
    Status st = type_read_modifier(&fx, type, text, &v.i32);
    if (st != ST_OK) {
        err_position(b->cx->err, t->node.location + 1);
        return st;
    }
    *out = v.i32;
    return ST_OK;
}

static Status modifiers(Binder *b, const AstTypeName *t, Oid oid, const TypeRow *row, int32_t *out)
{
    int32_t mods[8];
    uint32_t n = t->typmods.count;
    *out = -1;
    if (n == 0) {
        return ST_OK;
    }
    if (row == NULL || strcmp(row->modin, "-") == 0) {
        return bind_error(b, t->node.location, ST_SYNTAX_ERROR, "type modifier is not allowed for type \"%s\"",
                          type_text(oid).s);
    }
    for (uint32_t i = 0; i < n && i < ARRAY_LEN(mods); i++) {
        TRY(modifier(b, t, row->oid, t->typmods.items[i], &mods[i]));
    }
    Status st = type_typmod_in(row, mods, n < ARRAY_LEN(mods) ? n : ARRAY_LEN(mods), b->cx->err, out);
    if (st != ST_OK) {
        err_position(b->cx->err, t->node.location + 1);
    }
    return st;
}

/* Domains and composite types; the type of their arrays is known to the catalog alone. */
static Status type_of_catalog(Binder *b, const AstTypeName *t, Oid oid, ValueType *out)
{
    const BindCatalog *c = b->env->catalog;
    if (t->typmods.count > 0) {
        return bind_error(b, t->node.location, ST_SYNTAX_ERROR, "type modifier is not allowed for type \"%s\"",
                          type_text(oid).s);
    }
    if (oid < OID_FIRST_NORMAL && b->c.view != NULL) {
        TRY(feature_require(b->c.view->catalog, FEATURE_SYSTEM_ROW_TYPES, t->names.items[t->names.count - 1].p,
                            b->cx->err));
    }
    if (t->array_bounds.count > 0) {
        TRY(c->array_type(c->arg, b->cx, oid, &oid));
    }
    Status st = bind_value_type(b, oid, -1, out);
    if (st != ST_OK) {
        err_position(b->cx->err, t->node.location + 1);
    }
    return st;
}

Status bind_type_name(Binder *b, const AstTypeName *t, ValueType *out)
{
    Oid oid;
    int32_t typmod;
    if (t->pct_type) {
        return bind_unsupported(b, t->node.location, "%TYPE");
    }
    if (t->setof) {
        return bind_error(b, t->node.location, ST_DATATYPE_MISMATCH, "type name cannot be SETOF");
    }
    if (t->stored && t->names.count == 2 && str_eq(t->names.items[0], STR_LIT("pg_catalog"))) {
        bool by_key;
        oid = stored_type(t->names.items[1], &by_key);
        if (oid != 0) {
            typmod = by_key ? ENUM_BY_KEY : -1;
            if (t->typmods.count > 0 && t->typmods.items[0]->tag == AST_CONST) {
                TRY(modifier(b, t, oid, t->typmods.items[0], &typmod));
            } else if (t->typmods.count > 0) { /* The words of TypeOps.write_modifier. */
                const Oid base = type_element(oid) != 0 ? type_element(oid) : oid;
                TRY(modifiers(b, t, base, type_by_oid(base), &typmod));
            }
            TRY(bind_value_type(b, oid, typmod, out));
            out->typmod = by_key && type_is_composite(out) ? ENUM_BY_KEY : out->typmod;
            return ST_OK;
        }
    }
    TRY(find_type(b, t, &oid));
    if (type_needs_catalog(oid)) {
        return type_of_catalog(b, t, oid, out);
    }
    const TypeRow *row = type_by_oid(oid);
    if (row == NULL) {
        return bind_unsupported(b, t->node.location, "a type that is not built in");
    }
    TRY(modifiers(b, t, oid, row, &typmod));
    if (t->array_bounds.count > 0) {
        if (type_array(oid) == 0) {
            return bind_error(b, t->node.location, ST_UNDEFINED_OBJECT, "could not find array type for data type %s",
                              type_text(oid).s);
        }
        oid = type_array(oid);
    }
    Status st = value_type(oid, typmod, b->cx->err, out);
    if (st != ST_OK) {
        err_position(b->cx->err, t->node.location + 1);
    }
    return st;
}
