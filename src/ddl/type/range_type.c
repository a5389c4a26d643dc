/*
 * ddl/type/range_type.c: CREATE TYPE ... AS RANGE: a range type with its multirange type, their constructors, and the cast
 * from one to the other.
 */
#include "ddl/type/range_type.h"

#include "catalog/objects/collation.h"
#include "catalog/method/method.h"
#include "catalog/objects/range_type.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/locale/collation.h"
#include "ddl/routine/routine_ddl.h"
#include "types/range/range.h"
#include "types/text/collator.h"

enum { SUBTYPE, SUBTYPE_OPCLASS, COLLATION, CANONICAL, SUBTYPE_DIFF, MULTIRANGE_NAME, ATTRIBUTES };
enum { CLASS_OF_COLLATIONS = 3456 };

/* ---- what the statement says ---- */

static Status sort_attributes(Ddl *d, const AstList *list, const AstDefElem *out_given[ATTRIBUTES])
{
    static const char *const names[ATTRIBUTES] = {"subtype",   "subtype_opclass", "collation",
                                                  "canonical", "subtype_diff",    "multirange_type_name"};
    for (uint32_t i = 0; i < list->count; i++) {
        const AstDefElem *e = AST_CAST(list->items[i], DefElem, DEF_ELEM);
        size_t k = 0;
        while (k < ATTRIBUTES && strcmp(names[k], e->name.p) != 0) {
            k++;
        }
        if (k == ATTRIBUTES) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "type attribute \"%s\" not recognized", e->name.p);
        }
        if (out_given[k] != NULL) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options");
        }
        out_given[k] = e;
    }
    return ST_OK;
}

static Status read_subtype(Ddl *d, const AstDefElem *e, CatRangeNew *range)
{
    char text[TYPE_NAME_BYTES];
    AstTypeName name;
    if (e == NULL) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "type attribute \"subtype\" is required");
    }
    TRY(routine_attribute_type(d, e, &name));
    TRY(routine_type(d, &name, &range->subtype));
    type_name_text(range->subtype, text);
    const TypeRow *row = type_by_oid(range->subtype);
    if (row != NULL && row->kind == 'p') {
        return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "range subtype cannot be %s", text);
    }
    return user_range_type(range->subtype, 0) != 0
               ? ST_OK
               : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "a range of %s is not supported", text);
}

/* Bounds are compared in the default order of their type, and texts by their bytes in UTF-8. */
static Status read_order(Ddl *d, const AstDefElem *opclass, const AstDefElem *collation, CatRangeNew *range)
{
    const ValueType subtype = value_type_of(range->subtype);
    const OpclassRow *order = opclass_default(opclass_type(range->subtype), METHOD_BTREE);
    const Collator *collator = NULL;
    AstNames name;
    range->opclass = order->oid;
    range->collation = subtype.collation;
    TRY(opclass != NULL ? routine_attribute_name(d, opclass, &name) : ST_OK);
    if (opclass != NULL && !str_eq(name.items[name.count - 1], str_from(order->name))) {
        return ddl_unsupported(d, -1, "a range in another order than its subtype's default");
    }
    if (collation != NULL && subtype.collation == 0) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE,
                        "range collation specified but subtype does not support collation");
    }
    TRY(collation != NULL ? routine_attribute_name(d, collation, &name) : ST_OK);
    TRY(collation != NULL ? ddl_collate_clause(d, &name, &subtype, -1, &range->collation) : ST_OK);
    TRY(range->collation != 0 ? catalog_collator(d->cx, d->v, range->collation, &collator) : ST_OK);
    return collator_order(collator) == NULL || collator->sorts_by_encoding
               ? ST_OK
               : ddl_unsupported(d, -1, "a range of texts in another order than that of collation \"C\"");
}

/* The function only tunes PostgreSQL's gist. It is checked and kept, and never called. */
static Status read_difference(Ddl *d, const AstDefElem *e, CatRangeNew *range)
{
    const Oid types[] = {range->subtype, range->subtype};
    AstNames name;
    CatRow row;
    TRY(routine_attribute_name(d, e, &name));
    TRY(routine_find_named(d, &name, types, ARRAY_LEN(types), &row));
    range->subtype_diff = cat_get_oid(&row.values[pg_proc_oid]);
    const bool gives_double = cat_get_oid(&row.values[pg_proc_prorettype]) == OID_FLOAT8;
    if (gives_double && row.values[pg_proc_provolatile].u8 == 'i') {
        return routine_may_use(d, range->subtype_diff);
    }
    const char *signature = routine_signature_text(d, name.items[name.count - 1].p, types, ARRAY_LEN(types));
    return signature == NULL ? ST_OUT_OF_MEMORY
                             : ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "range subtype diff function %s must %s",
                                        signature, gives_double ? "be immutable" : "return type double precision");
}

/* "floatrange" has "floatmultirange", and "period" has "period_multirange". */
static Status name_multirange(Ddl *d, const AstNames *range, AstNames *out)
{
    static const char ending[] = "_multirange";
    const Str name = range->items[range->count - 1];
    const char *word = strstr(name.p, "range");
    Str *names = arena_copy(d->cx->arena, range->items, range->count * sizeof *names);
    const char *text =
        word != NULL
            ? ddl_text(d, "%.*smulti%s", (int)(word - name.p), name.p, word)
            : ddl_text(d, "%.*s%s", (int)utf8_clip(name.p, name.len, CAT_NAME_MAX + 1 - sizeof ending), name.p, ending);
    if (names == NULL || text == NULL) {
        return ctx_nomem(d->cx, name.len);
    }
    names[range->count - 1] = (Str){text, utf8_clip(text, strlen(text), CAT_NAME_MAX)};
    *out = (AstNames){names, range->count};
    return ST_OK;
}

/* ---- the parts of the type ---- */

typedef struct Constructor {
    const char *kernel;
    Oid args[3];
    uint32_t n_args;
    Oid variadic;
} Constructor;

static Status fill_arguments(Ddl *d, const Constructor *c, RoutineNew *r)
{
    const char mode = 'v';
    memcpy(r->inputs, c->args, sizeof c->args);
    r->n_inputs = c->n_args;
    r->row[pg_proc_pronargs] = cat_int2((int16_t)c->n_args);
    r->row[pg_proc_provariadic] = cat_oid(c->variadic);
    if (c->variadic != 0) {
        TRY(catalog_array_value(d->cx, OID_OID, 1, c->args, 1, &r->row[pg_proc_proallargtypes]));
        TRY(catalog_array_value(d->cx, OID_CHAR, 1, &mode, 1, &r->row[pg_proc_proargmodes]));
    }
    return catalog_array_value(d->cx, OID_OID, 0, c->args, c->n_args, &r->row[pg_proc_proargtypes]);
}

/*
 * Returns whether the parts get PostgreSQL's owners and privileges. Otherwise another group may run an earlier release,
 * which gives the constructors to the type's owner, and no default privileges to the multirange.
 */
static bool has_postgres_owners(const Ddl *d)
{
    return feature_is_active(d->v->catalog, FEATURE_SHARED_DEPENDENCIES);
}

static Status add_constructor(Ddl *d, const AstNames *name, Oid type, const Constructor *c, Oid *out_oid)
{
    RoutineNew r;
    TRY(routine_begin(d, name, 'f', &r));
    if (has_postgres_owners(d)) {
        r.row[pg_proc_proowner] = cat_oid(OID_ADMIN);
    }
    r.row[pg_proc_prolang] = cat_oid(OID_LANGUAGE_INTERNAL);
    r.row[pg_proc_procost] = cat_float4(1);
    r.row[pg_proc_proisstrict] = cat_bool(type_is_multirange(type));
    r.row[pg_proc_provolatile] = cat_char('i');
    r.row[pg_proc_proparallel] = cat_char('s');
    r.row[pg_proc_prorettype] = cat_oid(type);
    r.row[pg_proc_prosrc] = cat_text(c->kernel);
    TRY(fill_arguments(d, c, &r));
    TRY(routine_store(d, &r, false, out_oid));
    const CatAddress function = {CLASS_FUNCTION, *out_oid, 0}, whole = {CLASS_TYPE, type, 0};
    TRY(catalog_independent(d->cx, d->v, function, whole));
    return catalog_depend(d->cx, d->v, function, whole, 'i');
}

static Status add_cast(Ddl *d, Oid range, Oid function)
{
    Oid oid = 0;
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    const HeapValue row[] = {
        [pg_cast_oid] = cat_oid(oid),
        [pg_cast_castsource] = cat_oid(range),
        [pg_cast_casttarget] = cat_oid(multirange_type_of(range)),
        [pg_cast_castfunc] = cat_oid(function),
        [pg_cast_castcontext] = cat_char('e'),
        [pg_cast_castmethod] = cat_char('f'),
    };
    TRY(cat_insert(d->cx, d->v, CAT_pg_cast, row));
    return catalog_depend(d->cx, d->v, (CatAddress){CLASS_CAST, oid, 0}, (CatAddress){CLASS_FUNCTION, function, 0},
                          'i');
}

static Status add_functions(Ddl *d, const AstNames *name, const AstNames *multirange_name, Oid range, Oid subtype)
{
    const Constructor constructors[] = {
        {"range_constructor2", {subtype, subtype}, 2, 0}, {"range_constructor3", {subtype, subtype, OID_TEXT}, 3, 0},
        {"multirange_constructor0", {0}, 0, 0},           {"multirange_constructor2", {type_array(range)}, 1, range},
        {"multirange_constructor1", {range}, 1, 0}, /* last: it is the cast */
    };
    Oid function = 0;
    for (size_t i = 0; i < ARRAY_LEN(constructors); i++) {
        const bool of_range = constructors[i].n_args > 1;
        TRY(add_constructor(d, of_range ? name : multirange_name, of_range ? range : multirange_type_of(range),
                            &constructors[i], &function));
    }
    return add_cast(d, range, function);
}

/* ---- the statement ---- */

Status ddl_create_range(Ddl *d, const AstCreateRangeStmt *q)
{
    const AstDefElem *given[ATTRIBUTES] = {0};
    CatRangeNew range = {.name = q->name.items[q->name.count - 1]};
    AstNames multirange = q->name;
    Oid oid = 0;
    TRY(ddl_type_schema(d, &q->name, &range.schema));
    TRY(sort_attributes(d, &q->params, given));
    TRY(read_subtype(d, given[SUBTYPE], &range));
    TRY(ddl_may_use_type(d, range.subtype));
    TRY(read_order(d, given[SUBTYPE_OPCLASS], given[COLLATION], &range));
    TRY(given[CANONICAL] != NULL ? ddl_unsupported(d, -1, "a canonical function of a range type") : ST_OK);
    TRY(given[SUBTYPE_DIFF] != NULL ? read_difference(d, given[SUBTYPE_DIFF], &range) : ST_OK);
    TRY(given[MULTIRANGE_NAME] != NULL ? routine_attribute_name(d, given[MULTIRANGE_NAME], &multirange)
                                       : name_multirange(d, &q->name, &multirange));
    TRY(ddl_type_schema(d, &multirange, &range.multirange_schema));
    range.multirange_name = multirange.items[multirange.count - 1];
    TRY(catalog_create_range(d->cx, d->v, &range, &oid));
    const CatAddress type = {CLASS_TYPE, oid, 0};
    TRY(object_depend(d, type, (CatAddress){CLASS_FUNCTION, range.subtype_diff, 0}));
    TRY(object_depend(d, type, (CatAddress){CLASS_OF_COLLATIONS, range.collation, 0}));
    TRY(default_acl_of_type(d, oid, range.schema));
    if (has_postgres_owners(d)) {
        TRY(default_acl_of_type(d, multirange_type_of(oid), range.multirange_schema));
    }
    return add_functions(d, &q->name, &multirange, oid, range.subtype);
}
