/*
 * ddl/type/ddl_type.c: types that users define: enums, and what all have in common.
 *
 * Whoever changes or drops a type has its lock; so has, in a weaker mode, who makes a column of it (ddl_keep_type).
 */
#include "catalog/upgrade/features.h"
#include "ddl/role/handover.h"
#include "ddl/type/stored_records.h"
#include "os/thread.h"
#include "ddl/ddl_int.h"
#include "ddl/routine/named.h"
#include "types/geometry/geometry.h"
#include "types/system_row.h"

/* ---- names and locks ---- */

/* Programs of format 3 have no values of these types. */
static Status require_known_everywhere(Ddl *d, Oid type)
{
    const TypeRow *row = type_by_oid(type);
    const Oid plain = row != NULL && row->name[0] == '_' ? type_element(type) : type;
    const bool is_later =
        plain == OID_LINE || plain == OID_LSEG || plain == OID_PATH || plain == OID_POLYGON || plain == OID_CIRCLE;
    return is_later ? feature_require(d->v->catalog, FEATURE_GEOMETRIC_TYPES, type_by_oid(plain)->name, d->cx->err)
                    : ST_OK;
}

/* *out_row: the relation whose row type it is, or NULL. */
static Status keep(Ddl *d, Oid type, const CatRelation **out_row)
{
    TRY(require_known_everywhere(d, type));
    CatObject o;
    *out_row = NULL;
    if (type < OID_FIRST_NORMAL) {
        return ST_OK;
    }
    TRY(catalog_object(d->cx, d->v, CAT_TYPE, type, &o));
    if (o.element != 0 && o.array == 0) {
        const CatRelation *row;
        return keep(d, o.element, &row); /* with which the type of its arrays goes */
    }
    TRY(ddl_lock_object(d, CAT_TYPE, type, LOCK_ACCESS_SHARE));
    TRY(catalog_object(d->cx, d->v, CAT_TYPE, type, &o)); /* it may have been dropped while we waited */
    if (o.oid == 0) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "type with OID %u does not exist", type);
    }
    return o.relation != 0 ? ddl_open_oid(d, o.relation, LOCK_ACCESS_SHARE, out_row) : ST_OK;
}

/* Arrays have the rights of their elements. */
STATUS ddl_may_use_type(Ddl *d, Oid type)
{
    CatObject o;
    TRY(catalog_object(d->cx, d->v, CAT_TYPE, type, &o));
    return catalog_may_use_object(d->cx, d->v, CAT_TYPE, o.element != 0 && o.array == 0 ? o.element : type, ACL_USAGE);
}

STATUS ddl_keep_type(Ddl *d, Oid type)
{
    const CatRelation *row;
    TRY(keep(d, type, &row));
    TRY(ddl_may_use_type(d, type));
    if (type < OID_FIRST_NORMAL && type_needs_catalog(type)) {
        return ddl_unsupported(d, -1, "a column of a system relation's row type");
    }
    return row == NULL || row->kind != 'v'
               ? ST_OK
               : feature_require(d->v->catalog, FEATURE_VIEW_ROW_COLUMNS, row->name, d->cx->err);
}

STATUS ddl_depends_on_type(Ddl *d, CatAddress object, Oid type)
{
    const CatRelation *row;
    TRY(keep(d, type, &row));
    if (!d->rebinds) {
        TRY(ddl_may_use_type(d, type));
    }
    return catalog_depend(d->cx, d->v, object, (CatAddress){CLASS_TYPE, type, 0}, 'n');
}

STATUS ddl_depends_on_fields(Ddl *d, CatAddress object, const BindField *fields, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const CatRelation *row;
        TRY(keep(d, fields[i].type, &row));
        if (row == NULL) { /* of a system catalog */
            continue;
        }
        if (row->columns[fields[i].attribute - 1].dropped) { /* while we waited */
            return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "attribute %d of type %s has been dropped", fields[i].attribute,
                            row->name);
        }
        TRY(catalog_depend(d->cx, d->v, object, (CatAddress){CLASS_RELATION, row->oid, fields[i].attribute}, 'n'));
    }
    return ST_OK;
}

static Status is_made_of(Ddl *d, Oid type, Oid part, bool *out)
{
    CatRow row;
    HeapValue key = cat_oid(type);
    TRY(cat_find_one(d->cx, d->v, pg_type_oid_index, &key, 1, &row));
    *out = row.values != NULL &&
           (cat_get_oid(&row.values[pg_type_typbasetype]) == part || cat_get_oid(&row.values[pg_type_typelem]) == part);
    return ST_OK;
}

STATUS ddl_type_holders(Ddl *d, Oid type, CatDependency **out, uint32_t *out_n)
{
    CatDependency *by;
    uint32_t n, kept = 0;
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_TYPE, type, 0}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        const CatAddress a = by[i].object;
        bool holds = a.class_id == CLASS_RELATION && a.sub != 0;
        TRY(a.class_id == CLASS_TYPE ? is_made_of(d, a.oid, type, &holds) : ST_OK);
        if (holds) {
            by[kept++] = by[i];
        }
    }
    *out = by;
    *out_n = kept;
    return ST_OK;
}

STATUS ddl_stored_column(Ddl *d, Oid type, DdlSkipColumn *skip, void *arg, CatAddress *out)
{
    CatDependency *by;
    uint32_t n;
    out->oid = 0;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(ddl_type_holders(d, type, &by, &n));
    for (uint32_t i = 0; i < n && out->oid == 0; i++) {
        CatAddress a = by[i].object;
        const CatRelation *rel = NULL;
        if (a.class_id == CLASS_TYPE) {
            TRY(ddl_stored_column(d, a.oid, skip, arg, out));
        }
        if (a.class_id != CLASS_RELATION || a.sub == 0 || (skip != NULL && skip(arg, a))) {
            continue;
        }
        TRY(ddl_open_oid(d, a.oid, LOCK_SHARE, &rel));
        if (rel->kind == 'r' || rel->kind == 'm') {
            *out = a;
        } else if (rel->kind == 'c' || rel->kind == 'v') {
            TRY(ddl_stored_column(d, rel->row_type, skip, arg, out));
        }
    }
    return ST_OK;
}

STATUS ddl_stored_value(Ddl *d, Oid type, CatAddress *out)
{
    CatDependency *by;
    uint32_t n;
    out->oid = 0;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_TYPE, type, 0}, &by, &n));
    for (uint32_t i = 0; i < n && out->oid == 0; i++) {
        const CatAddress a = by[i].object;
        const CatRelation *rel = NULL;
        bool made_of = false;
        TRY(a.class_id == CLASS_TYPE ? is_made_of(d, a.oid, type, &made_of) : ST_OK);
        if (made_of) {
            TRY(ddl_stored_value(d, a.oid, out));
        } else if (a.class_id == CLASS_RELATION && a.sub != 0) {
            TRY(ddl_again(d, a.oid, &rel));
            TRY(rel->kind == 'c' ? ddl_stored_value(d, rel->row_type, out) : ST_OK);
            if (rel->kind == 'v') {
                TRY(ddl_stored_column(d, rel->row_type, NULL, NULL, out));
            }
            *out = cat_is_table(rel) ? a : *out;
        } else if (by[i].type == 'n' && a.class_id != CLASS_FUNCTION) { /* not the type's own relation */
            TRY(a.class_id == CLASS_RELATION ? ddl_again(d, a.oid, &rel) : ST_OK);
            const bool is_typed_table = rel != NULL && rel->kind == 'r';
            bool is_named = false;
            TRY(stored_records_named(d, a, type, &is_named));
            *out = is_named && !is_typed_table ? a : *out;
        }
    }
    return ST_OK;
}

static Str last_name(const AstNames *names)
{
    return names->items[names->count - 1];
}

static Str schema_name(const AstNames *names)
{
    return names->count > 1 ? names->items[names->count - 2] : (Str){0};
}

/* "a.b", as messages show what was written. */
static const char *written(Ddl *d, const AstNames *names)
{
    Str schema = schema_name(names);
    return ddl_text(d, "%s%s%s", schema.p != NULL ? schema.p : "", schema.p != NULL ? "." : "", last_name(names).p);
}

/* The schema that the name says, 0 = none; 3F000: no such schema. */
static Status schema_of_name(Ddl *d, const AstNames *names, Oid *out)
{
    Str in = schema_name(names);
    *out = 0;
    return in.p != NULL ? catalog_schema(d->cx, d->v, in, out) : ST_OK;
}

static Status missing_type(Ddl *d, const AstNames *names)
{
    const char *name = written(d, names);
    return name == NULL ? ST_OUT_OF_MEMORY : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "type \"%s\" does not exist", name);
}

STATUS ddl_type_named(Ddl *d, const AstNames *names, CatObject *out)
{
    Oid schema;
    TRY(schema_of_name(d, names, &schema));
    TRY(catalog_object_named(d->cx, d->v, CAT_TYPE, schema, last_name(names), out));
    return out->oid != 0 ? ST_OK : missing_type(d, names);
}

static Status must_own(Ddl *d, const CatObject *o)
{
    return ddl_must_own(d, o->oid, o->owner, "type", o->name);
}

/* Locked so that nobody else changes it; not locked when it is somebody else's: all that can follow is a refusal, and nobody is to wait for that. */
STATUS ddl_open_type(Ddl *d, const AstNames *names, CatObject *out)
{
    Oid schema;
    bool own;
    TRY(ddl_type_named(d, names, out));
    TRY(ddl_owns(d, out->oid, out->owner, &own));
    if (!own) {
        return ST_OK;
    }
    TRY(schema_of_name(d, names, &schema));
    TRY(ddl_lock_named(d, CAT_TYPE, schema, last_name(names), LOCK_EXCLUSIVE, out));
    return out->oid != 0 ? ST_OK : missing_type(d, names);
}

/* ---- CREATE TYPE AS ENUM ---- */

STATUS ddl_type_schema(Ddl *d, const AstNames *names, Oid *out)
{
    AstRangeVar rv = {.node = {AST_RANGE_VAR, -1}, .schema = schema_name(names), .name = last_name(names)};
    return ddl_creation_schema(d, &rv, out);
}

STATUS ddl_create_enum(Ddl *d, const AstCreateEnumStmt *q)
{
    Oid schema, oid;
    TRY(ddl_type_schema(d, &q->name, &schema));
    TRY(catalog_create_enum(d->cx, d->v, schema, last_name(&q->name), q->labels.items, q->labels.count, &oid));
    return default_acl_of_type(d, oid, schema);
}

/* ---- CREATE TYPE AS (...) ---- */

STATUS ddl_create_composite(Ddl *d, const AstCompositeTypeStmt *q)
{
    Oid schema;
    CatColumnNew *columns = ARENA_ARRAY(d->cx->arena, CatColumnNew, q->columns.count + 1u);
    if (columns == NULL) {
        return ctx_nomem(d->cx, q->columns.count * sizeof *columns);
    }
    TRY(ddl_creation_schema(d, q->name, &schema));
    d->bind.text = NULL; /* PostgreSQL gives no positions here */
    d->bind.text_len = 0;
    for (uint32_t i = 0; i < q->columns.count; i++) {
        DdlColumn c;
        TRY(ddl_column_definition(d, q->name->name.p, AST_CAST(q->columns.items[i], ColumnDef, COLUMN_DEF), &c));
        columns[i] = c.as_new;
    }
    CatObject o;
    TRY(catalog_create_composite(d->cx, d->v, schema, q->name->name, columns, q->columns.count));
    TRY(catalog_object_named(d->cx, d->v, CAT_TYPE, schema, q->name->name, &o));
    return default_acl_of_type(d, o.oid, schema);
}

/* ---- ALTER TYPE ... VALUE ---- */

/* The place of a label in the order; n = there is none. */
static uint32_t label_place(const EnumLabels *l, Str name)
{
    uint32_t i = 0;
    while (i < l->n && !str_eq(l->v[i].name, name)) {
        i++;
    }
    return i;
}

static Status no_label(Ddl *d, Str name)
{
    return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "\"%s\" is not an existing enum label", name.p);
}

static Status rename_label(Ddl *d, const AstAlterEnumStmt *q, Oid type, const EnumLabels *l)
{
    if (label_place(l, q->old_label) == l->n) {
        return no_label(d, q->old_label);
    }
    if (label_place(l, q->new_label) < l->n) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "enum label \"%s\" already exists", q->new_label.p);
    }
    TRY(bodies_release_name(d, (CatAddress){CLASS_TYPE, type, 0}, q->old_label));
    return catalog_rename_enum_label(d->cx, d->v, type, q->old_label, q->new_label);
}

static Status add_label(Ddl *d, const AstAlterEnumStmt *q, Oid type, const EnumLabels *l)
{
    uint32_t place = l->n;
    if (label_place(l, q->new_label) < l->n) {
        if (q->if_not_exists) {
            session_notice(d->s, "NOTICE", ST_DUPLICATE_OBJECT, NULL, "enum label \"%s\" already exists, skipping",
                           q->new_label.p);
            return ST_OK;
        }
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "enum label \"%s\" already exists", q->new_label.p);
    }
    if (q->neighbor.p != NULL) {
        place = label_place(l, q->neighbor);
        if (place == l->n) {
            return no_label(d, q->neighbor);
        }
        place += q->after;
    }
    return catalog_add_enum_label(d->cx, d->v, type, q->new_label, place);
}

STATUS ddl_alter_enum(Ddl *d, const AstAlterEnumStmt *q)
{
    CatObject o;
    const EnumLabels *l;
    TRY(ddl_open_type(d, &q->name, &o));
    if (!type_is_enum(o.oid)) {
        char name[TYPE_NAME_BYTES];
        type_name_text(o.oid, name);
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "%s is not an enum", name);
    }
    TRY(must_own(d, &o));
    TRY(catalog_enum_labels(d->cx, d->v, o.oid, &l));
    return q->old_label.p != NULL ? rename_label(d, q, o.oid, l) : add_label(d, q, o.oid, l);
}

/* ---- RENAME, OWNER ---- */

/* Row types and arrays change with what they belong to. */
static Status stands_alone(Ddl *d, const CatObject *o)
{
    char name[TYPE_NAME_BYTES], element[TYPE_NAME_BYTES];
    const CatRelation *rel = NULL;
    type_name_text(o->oid, name);
    TRY(o->relation != 0 ? ddl_again(d, o->relation, &rel) : ST_OK);
    if (rel != NULL && rel->kind != 'c') {
        Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "%s is a table's row type", name);
        err_hint(d->cx->err, "Use ALTER TABLE instead.");
        return st;
    }
    if (o->element != 0 && o->array == 0) {
        type_name_text(o->element, element);
        Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot alter array type %s", name);
        err_hint(d->cx->err, "You can alter type %s, which will alter the array type as well.", element);
        return st;
    }
    return ST_OK;
}

static Status open_kind(Ddl *d, const AstNames *names, bool domain, CatObject *out)
{
    char name[TYPE_NAME_BYTES];
    TRY(ddl_open_type(d, names, out));
    type_name_text(out->oid, name);
    return !domain || out->kind == 'd' ? ST_OK : ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "%s is not a domain", name);
}

STATUS ddl_rename_type(Ddl *d, const AstNames *names, bool domain, Str name)
{
    CatObject o;
    TRY(open_kind(d, names, domain, &o));
    TRY(must_own(d, &o));
    TRY(stands_alone(d, &o));
    TRY(bodies_release_name(d, (CatAddress){CLASS_TYPE, o.oid, 0}, str_from(o.name)));
    return o.relation != 0 ? catalog_rename_relation(d->cx, d->v, o.relation, name)
                           : catalog_rename_type(d->cx, d->v, o.oid, name);
}

STATUS ddl_set_type_owner(Ddl *d, const AstNames *names, bool domain, Oid owner)
{
    CatObject o;
    TRY(open_kind(d, names, domain, &o));
    TRY(stands_alone(d, &o));
    if (o.owner == owner) {
        return ST_OK;
    }
    TRY(must_own(d, &o));
    TRY(ddl_may_give_in(d, owner, o.schema));
    TRY(handover_object(d, (CatAddress){CLASS_TYPE, o.oid, 0}, o.owner, owner));
    return o.relation != 0 ? catalog_set_owner(d->cx, d->v, o.relation, owner)
                           : catalog_set_type_owner(d->cx, d->v, o.oid, owner);
}

STATUS ddl_move_type(Ddl *d, const AstNames *names, bool domain, Str schema)
{
    CatObject o, other;
    Oid to;
    TRY(open_kind(d, names, domain, &o));
    TRY(must_own(d, &o));
    TRY(stands_alone(d, &o));
    AstRangeVar rv = {.node = {AST_RANGE_VAR, -1}, .schema = schema, .name = str_from(o.name)};
    TRY(ddl_creation_schema(d, &rv, &to));
    if (to == o.schema) {
        return ST_OK;
    }
    TRY(bodies_release_name(d, (CatAddress){CLASS_TYPE, o.oid, 0}, str_from(o.name)));
    TRY(catalog_object_named(d->cx, d->v, CAT_TYPE, to, str_from(o.name), &other));
    return other.oid == 0
               ? catalog_move_type(d->cx, d->v, o.oid, to)
               : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "type \"%s\" already exists in schema \"%s\"", o.name, schema.p);
}

/* ---- DROP ---- */

STATUS ddl_find_dropped_type(Ddl *d, const AstDropStmt *q, const AstNames *names, CatAddress *out)
{
    CatObject o;
    Oid schema;
    Status st = schema_of_name(d, names, &schema);
    if (st == ST_INVALID_SCHEMA_NAME && q->missing_ok) {
        err_clear(d->cx->err);
        session_notice(d->s, "NOTICE", ST_OK, NULL, "schema \"%s\" does not exist, skipping", schema_name(names).p);
        return ST_OK;
    }
    TRY(st);
    TRY(catalog_object_named(d->cx, d->v, CAT_TYPE, schema, last_name(names), &o));
    TRY(o.oid != 0 ? ddl_may_drop(d, o.schema, o.oid, o.owner, "type", o.name)
                   : ST_OK); /* before anybody has to wait for us */
    TRY(ddl_lock_named(d, CAT_TYPE, schema, last_name(names), LOCK_ACCESS_EXCLUSIVE, &o));
    if (o.oid == 0 && q->missing_ok) {
        const char *name = written(d, names);
        TRY(name != NULL ? ST_OK : ST_OUT_OF_MEMORY);
        session_notice(d->s, "NOTICE", ST_OK, NULL, "type \"%s\" does not exist, skipping", name);
        return ST_OK;
    }
    if (o.oid == 0) {
        return missing_type(d, names);
    }
    if (q->kind == AST_OBJECT_DOMAIN && o.kind != 'd') {
        const char *name = written(d, names);
        return name == NULL ? ST_OUT_OF_MEMORY : ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a domain", name);
    }
    TRY(ddl_may_drop(d, o.schema, o.oid, o.owner, "type", o.name));
    if (o.oid < OID_FIRST_NORMAL) {
        char name[TYPE_NAME_BYTES];
        type_name_text(o.oid, name);
        return ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                        "cannot drop type %s because it is required by the database system", name);
    }
    *out = (CatAddress){.class_id = CLASS_TYPE, .oid = o.oid};
    return ST_OK;
}
