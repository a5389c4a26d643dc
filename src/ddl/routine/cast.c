/*
 * ddl/routine/cast.c: CREATE CAST, and casts as an object class. A cast belongs to the owners of its two types.
 */
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "catalog/upgrade/functions.h"
#include "ddl/routine/routine_ddl.h"
#include "types/binary_cast.h"

static Status invalid(Ddl *d, const char *message)
{
    return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "%s", message);
}

static Status find(Ddl *d, Oid source, Oid target, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(source), cat_oid(target)};
    return cat_find_one(d->cx, d->v, pg_cast_source_target_index, key, ARRAY_LEN(key), out_row);
}

static Status must_own_cast(Ddl *d, const HeapValue *row)
{
    const Oid types[] = {cat_get_oid(&row[pg_cast_castsource]), cat_get_oid(&row[pg_cast_casttarget])};
    char names[2][TYPE_NAME_BYTES];
    for (unsigned i = 0; i < 2; i++) {
        CatObject type = {0};
        type_name_text(types[i], names[i]);
        TRY(catalog_object(d->cx, d->v, CAT_TYPE, types[i], &type));
        const Status st = ddl_must_own(d, types[i], type.owner, "type", names[i]);
        if (st != ST_INSUFFICIENT_PRIVILEGE) {
            return st;
        }
        err_clear(d->cx->err);
    }
    return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of type %s or type %s", names[0], names[1]);
}

/* ---- CREATE CAST ---- */

static Status read_type(Ddl *d, const AstTypeName *name, const char *side, ValueType *out)
{
    Oid oid = 0;
    TRY(routine_type(d, name, &oid));
    const TypeRow *row = type_by_oid(oid);
    if (row != NULL && row->kind == 'p') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "%s data type %s is a pseudo-type", side, row->name);
    }
    return catalog_value_type(d->cx, d->v, oid, -1, out);
}

static bool is_taken_as(const ValueType *given, const ValueType *wanted)
{
    const CastRow *cast = cast_find(given->oid, type_declared(wanted));
    return type_declared(given) == type_declared(wanted) || given->oid == type_declared(wanted) ||
           bind_is_polymorphic(wanted->oid) || (cast != NULL && cast->method == 'b' && cast->context == 'i');
}

static Status check_function(Ddl *d, const UserFn *u, const ValueType *source, const ValueType *target)
{
    if (u->row.nargs < 1 || u->row.nargs > 3) {
        return invalid(d, "cast function must take one to three arguments");
    }
    if (!is_taken_as(source, &u->args[0].type)) {
        return invalid(d, "argument of cast function must match or be binary-coercible from source data type");
    }
    if (u->row.nargs > 1 && type_declared(&u->args[1].type) != OID_INT4) {
        return invalid(d, "second argument of cast function must be type integer");
    }
    if (u->row.nargs > 2 && type_declared(&u->args[2].type) != OID_BOOL) {
        return invalid(d, "third argument of cast function must be type boolean");
    }
    if (!is_taken_as(&u->result, target)) {
        return invalid(d, "return data type of cast function must match or be binary-coercible to target data type");
    }
    if (u->row.kind != 'f') {
        return invalid(d, "cast function must be a normal function");
    }
    if ((u->row.flags & FN_RETSET) != 0) {
        return invalid(d, "cast function must not return a set");
    }
    return ST_OK;
}

static Status read_function(Ddl *d, const AstObjectWithArgs *name, const ValueType *source, const ValueType *target,
                            Oid *out_oid)
{
    const UserFn *u = NULL;
    CatRow row;
    TRY(ROUTINE_CLASS.lookup(d, AST_OBJECT_FUNCTION, &name->node, false, out_oid));
    TRY(object_row(d, &ROUTINE_CLASS, *out_oid, &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_FUNCTION, "function %u was concurrently dropped", *out_oid);
    }
    TRY(catalog_routine_of_row(d->cx, d->v, row.values, &u));
    TRY(catalog_require_function(d->v->catalog, d->bind.registry, *out_oid, d->cx->err));
    return check_function(d, u, source, target);
}

/* Tells whether a value of the type is stored as the characters of its text. */
static bool is_stored_as_text(const TypeRow *type)
{
    return type->category == 'S' || type->oid == OID_JSON || type->oid == OID_XML;
}

/*
 * Checks a cast WITHOUT FUNCTION. Kernels trust their arguments, so no cast may make an invalid value: a text is read by
 * the target's input function, and other bytes are kept only where the target accepts all of them.
 */
static Status check_binary(Ddl *d, const ValueType *source, const ValueType *target)
{
    const TypeRow *from = type_by_oid(source->oid), *to = type_by_oid(target->oid);
    const bool keeps_bits = binary_cast_keeps_bits(source->oid, target->oid);
    TRY(session_must_be_superuser(d->s, "must be superuser to create a cast WITHOUT FUNCTION"));
    if (from->len != to->len || from->byval != to->byval || from->align != to->align) {
        return invalid(d, "source and target data types are not physically compatible");
    }
    if (type_has_domain(source) || type_has_domain(target)) {
        return invalid(d, "domain data types must not be marked binary-compatible");
    }
    if (type_is_composite(source) || type_is_composite(target)) {
        return invalid(d, "composite data types are not binary-compatible");
    }
    if (from->kind == 'e' || to->kind == 'e') {
        return invalid(d, "enum data types are not binary-compatible");
    }
    if (type_element(source->oid) != 0 || type_element(target->oid) != 0) {
        return invalid(d, "array data types are not binary-compatible");
    }
    if (from != to && !(is_stored_as_text(from) && is_stored_as_text(to)) && !keeps_bits) {
        return ddl_unsupported(d, -1, "a cast WITHOUT FUNCTION between these types");
    }
    return feature_require(d->v->catalog, FEATURE_SUPPORT_OBJECTS, "CREATE CAST WITHOUT FUNCTION", d->cx->err);
}

static Status store(Ddl *d, HeapValue *row)
{
    const CatAddress used[] = {{CLASS_TYPE, cat_get_oid(&row[pg_cast_castsource]), 0},
                               {CLASS_TYPE, cat_get_oid(&row[pg_cast_casttarget]), 0},
                               {CLASS_FUNCTION, cat_get_oid(&row[pg_cast_castfunc]), 0}};
    char names[2][TYPE_NAME_BYTES];
    CatRow old;
    Oid oid = 0;
    TRY(find(d, used[0].oid, used[1].oid, &old));
    if (old.values != NULL) {
        type_name_text(used[0].oid, names[0]);
        type_name_text(used[1].oid, names[1]);
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "cast from type %s to type %s already exists", names[0], names[1]);
    }
    session_types_changed(d->s);
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    row[pg_cast_oid] = cat_oid(oid);
    TRY(cat_insert(d->cx, d->v, CAT_pg_cast, row));
    return ddl_depends_on_routines(d, (CatAddress){CLASS_CAST, oid, 0}, used, ARRAY_LEN(used));
}

Status ddl_create_cast(Ddl *d, const AstCreateCastStmt *q)
{
    HeapValue row[CAT_COLUMNS_MAX];
    ValueType source = {0}, target = {0};
    Oid function = 0;
    TRY(read_type(d, q->source, "source", &source));
    TRY(read_type(d, q->target, "target", &target));
    row[pg_cast_castsource] = cat_oid(type_declared(&source));
    row[pg_cast_casttarget] = cat_oid(type_declared(&target));
    TRY(must_own_cast(d, row));
    if (type_has_domain(&source) || type_has_domain(&target)) {
        session_notice(d->s, "WARNING", ST_WRONG_OBJECT_TYPE, NULL,
                       "cast will be ignored because the %s data type is a domain",
                       type_has_domain(&source) ? "source" : "target");
    }
    if (q->function == NULL && !q->inout) {
        TRY(check_binary(d, &source, &target));
    }
    TRY(q->function != NULL ? read_function(d, q->function, &source, &target, &function) : ST_OK);
    if (type_declared(&source) == type_declared(&target)) {
        return invalid(d, "source data type and target data type are the same");
    }
    row[pg_cast_castfunc] = cat_oid(function);
    row[pg_cast_castcontext] = cat_char(q->context == 0 ? 'i' : q->context == 1 ? 'a' : 'e');
    row[pg_cast_castmethod] = cat_char(function != 0 ? 'f' : q->inout ? 'i' : 'b');
    return store(d, row);
}

/* ---- the object class ---- */

static Status lookup_cast(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    const AstList *pair = &AST_CAST(name, NodeList, NODE_LIST)->items;
    char names[2][TYPE_NAME_BYTES];
    Oid types[2] = {0};
    CatRow row;
    (void)kind;
    *out_oid = 0;
    for (unsigned i = 0; i < 2; i++) {
        TRY(routine_type_or_skip(d, AST_CAST(pair->items[i], TypeName, TYPE_NAME), missing_ok, &types[i]));
        if (types[i] == 0) {
            return ST_OK;
        }
        type_name_text(types[i], names[i]);
    }
    TRY(find(d, types[0], types[1], &row));
    if (row.values != NULL) {
        *out_oid = cat_get_oid(&row.values[pg_cast_oid]);
    } else if (missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "cast from type %s to type %s does not exist, skipping", names[0],
                       names[1]);
    } else {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "cast from type %s to type %s does not exist", names[0], names[1]);
    }
    return ST_OK;
}

const ObjectClass CAST_CLASS = {
    .class_id = CLASS_CAST,
    .table = CAT_pg_cast,
    .by_oid = pg_cast_oid_index,
    .kinds = {AST_OBJECT_CAST},
    .n_kinds = 1,
    .lookup = lookup_cast,
    .must_own = must_own_cast,
    .invalidate = routine_invalidate,
};
