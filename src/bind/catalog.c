/*
 * bind/catalog.c: BindCatalog over a view of the real catalog.
 */
#include "base/try.h"
#include "bind/bind.h"
#include "catalog/find_rows.h"
#include "catalog/objects/collation.h"
#include "types/array/array.h"

static Status relation(void *arg, Ctx *cx, Str schema, Str name, LockMode mode, const CatRelation **out_rel)
{
    CatRelation *rel;
    const CatView *v = arg;
    Status st = catalog_open_relation(cx, arg, schema, name, mode, &rel);
    if (st == ST_OK && rel->persistence == 't' && rel->schema != v->temp) {
        catalog_release(rel);
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot access temporary tables of other sessions");
    }
    if (st == ST_OK) {
        *out_rel = rel;
    } else if (st == ST_INVALID_SCHEMA_NAME) { /* to a query a missing schema is a missing table */
        err_clear(cx->err);
        st = err_set(cx->err, ST_UNDEFINED_TABLE, "relation \"%.*s.%.*s\" does not exist", (int)schema.len, schema.p,
                     (int)name.len, name.p);
    }
    return st;
}

static Status relation_by_oid(void *arg, Ctx *cx, Oid oid, LockMode mode, const CatRelation **out_rel)
{
    CatRelation *rel;
    Status st = mode != 0 ? catalog_open_oid(cx, arg, oid, mode, &rel) : catalog_relation(cx, arg, oid, &rel);
    if (st == ST_OK) {
        *out_rel = rel;
    } else if (st == ST_UNDEFINED_TABLE) {
        err_clear(cx->err);
        st = err_set(cx->err, ST_UNDEFINED_TABLE, "relation with OID %u does not exist", oid);
    }
    return st;
}

static void release(void *arg, const CatRelation *rel)
{
    (void)arg;
    catalog_release((CatRelation *)(uintptr_t)rel); /* only the reference count changes */
}

/* The domains of information_schema stand for their base types: they check nothing that can fail. */
static Status base_type(Ctx *cx, CatView *v, Oid *io_oid)
{
    CatRow row;
    HeapValue key = cat_oid(*io_oid);
    ArenaMark mark = arena_mark(cx->arena);
    Status st = cat_find_one(cx, v, pg_type_oid_index, &key, 1, &row);
    if (st == ST_OK && row.values != NULL && row.values[pg_type_typtype].u8 == 'd') {
        *io_oid = cat_get_oid(&row.values[pg_type_typbasetype]);
    }
    arena_rewind(cx->arena, mark);
    return st;
}

static Status type(void *arg, Ctx *cx, Str schema, Str name, Oid *out_oid)
{
    CatView *v = arg;
    CatObject object;
    Oid oid = 0;
    Status st = schema.p != NULL ? catalog_schema(cx, v, schema, &oid) : ST_OK;
    st = st != ST_OK ? st : catalog_object_named(cx, v, CAT_TYPE, oid, name, &object);
    if (st == ST_OK) {
        *out_oid = object.oid;
        st = object.oid != 0 && object.oid < OID_FIRST_NORMAL ? base_type(cx, v, out_oid) : ST_OK;
    }
    return st;
}

static Status value_type_of_oid(void *arg, Ctx *cx, Oid oid, int32_t typmod, ValueType *out)
{
    return catalog_value_type(cx, arg, oid, typmod, out);
}

static Status domain(void *arg, Ctx *cx, Oid oid, CatDomain *out)
{
    return catalog_domain(cx, arg, oid, out);
}

static Status composite(void *arg, Ctx *cx, Oid type, CatComposite *out)
{
    return catalog_composite(cx, arg, cx->arena, type, out);
}

static Status array_type(void *arg, Ctx *cx, Oid element, Oid *out_oid)
{
    CatObject o;
    Status st = catalog_object(cx, arg, CAT_TYPE, element, &o);
    if (st == ST_OK && o.array == 0) {
        char name[TYPE_NAME_BYTES];
        type_name_text(element, name);
        return err_set(cx->err, ST_UNDEFINED_OBJECT, "could not find array type for data type %s", name);
    }
    *out_oid = st == ST_OK ? o.array : 0;
    return st;
}

static Status element_type(void *arg, Ctx *cx, Oid array, Oid *out_oid)
{
    CatObject o;
    const Status st = catalog_object(cx, arg, CAT_TYPE, array, &o);
    *out_oid = st == ST_OK ? o.element : 0;
    return st;
}

/* ---- functions in SQL ---- */

static Status take_names(Ctx *cx, const ArrayView *names, uint32_t n, const char *const **out)
{
    const char **texts = ARENA_ARRAY(cx->arena, const char *, n + 1u);
    for (uint32_t i = 0; texts != NULL && i < n; i++) {
        StrView v;
        array_element(names, i, &v);
        texts[i] = arena_strndup(cx->arena, strview_ptr(&v), v.len);
        if (texts[i] == NULL) {
            return ctx_nomem(cx, v.len);
        }
    }
    *out = texts;
    return texts != NULL ? ST_OK : ctx_nomem(cx, n * sizeof *texts);
}

/* RETURN or BEGIN ATOMIC; of the old form, in a string, "select expression" of pg_catalog alone. */
static Status function_body(Ctx *cx, const HeapValue *row, Str *out)
{
    static const char select[] = "select ";
    Str old = cat_get_str(&row[pg_proc_prosrc]);
    if (row[pg_proc_prosqlbody].state == HEAP_PRESENT) {
        *out = cat_get_str(&row[pg_proc_prosqlbody]);
    } else if (old.len >= sizeof select && memcmp(old.p, select, sizeof select - 1) == 0) {
        int len = (int)(old.len - (sizeof select - 1));
        const char *text = arena_printf(cx->arena, "RETURN %.*s", len, old.p + sizeof select - 1);
        if (text == NULL) {
            return ctx_nomem(cx, old.len);
        }
        *out = (Str){text, strlen(text)};
    }
    return ST_OK;
}

static Status take_function(Ctx *cx, const HeapValue *row, uint32_t n_args, BindSqlFunction *out)
{
    Str body = {0};
    ArrayView types = {0}, names = {0};
    Oid *args = ARENA_ARRAY(cx->arena, Oid, n_args + 1u);
    if (args == NULL) {
        return ctx_nomem(cx, n_args * sizeof *args);
    }
    array_view((const StrView *)(const void *)&row[pg_proc_proargtypes].view, &types); /* HeapView may alias */
    if (row[pg_proc_proargnames].state == HEAP_PRESENT) {
        array_view((const StrView *)(const void *)&row[pg_proc_proargnames].view, &names);
    }
    for (uint32_t i = 0; i < n_args; i++) {
        array_element(&types, i, &args[i]);
    }
    Str name = cat_get_str(&row[pg_proc_proname]);
    Status st = function_body(cx, row, &body);
    if (st != ST_OK) {
        return st;
    }
    *out = (BindSqlFunction){.name = arena_strndup(cx->arena, name.p, name.len),
                             .body = body,
                             .args = args,
                             .result = cat_get_oid(&row[pg_proc_prorettype])};
    return names.n >= n_args && n_args > 0 ? take_names(cx, &names, n_args, &out->names) : ST_OK;
}

/* Overloads of functions in SQL that differ in types alone: there are none outside of pg_catalog, where the OID is known. */
static Status sql_function(void *arg, Ctx *cx, Oid oid, Str schema, Str name, uint32_t n_args, BindSqlFunction *out)
{
    CatView *v = arg;
    CatRowSet set = {0};
    CatObject in = {.oid = 0};
    const HeapValue key = cat_oid(oid);
    TRY(oid != 0 ? cat_find(cx, v, pg_proc_oid_index, &key, 1, &set)
                 : catalog_object_named(cx, v, CAT_SCHEMA, 0, schema, &in));
    if (in.oid != 0) {
        TRY(cat_find_named(cx, v, pg_proc_proname_args_nsp_index, name, in.oid, &set));
    }
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *row = set.rows[i].values;
        bool has_body = oid != 0 || row[pg_proc_prosqlbody].state == HEAP_PRESENT;
        if (has_body && row[pg_proc_pronargs].u16 == n_args) {
            return take_function(cx, row, n_args, out);
        }
    }
    return ST_OK;
}

static Status is_database(void *arg, Ctx *cx, Str name, bool *out)
{
    CatView *v = arg;
    CatObject o;
    Status st = catalog_object(cx, v, CAT_DATABASE, v->database, &o);
    if (st == ST_OK) {
        *out = str_eq(name, str_from(o.name));
    }
    return st;
}

static Status schema_named(void *arg, Ctx *cx, Str name, Oid *out_oid)
{
    CatObject schema = {0};
    Status st = catalog_object_named(cx, arg, CAT_SCHEMA, 0, name, &schema);
    *out_oid = schema.oid;
    return st;
}

static Status collation(void *arg, Ctx *cx, Str schema, Str name, Oid *out_oid)
{
    return catalog_collation_oid(cx, arg, schema, name, out_oid);
}

static Status collation_name(void *arg, Ctx *cx, Oid oid, const char **out_name)
{
    return catalog_collation_name(cx, arg, oid, out_name);
}

static Status collator(void *arg, Ctx *cx, Oid oid, const Collator **out_collator)
{
    return catalog_collator(cx, arg, oid, out_collator);
}

bool bind_has_postgres_regex(const BindEnv *env)
{
    return env->catalog != NULL && env->catalog->view != NULL && catalog_has_postgres_regex(env->catalog->view);
}

BindCatalog bind_catalog(CatView *view)
{
    return (BindCatalog){
        .arg = view,
        .view = view,
        .relation = relation,
        .relation_by_oid = relation_by_oid,
        .release = release,
        .type = type,
        .value_type = value_type_of_oid,
        .domain = domain,
        .element_type = element_type,
        .array_type = array_type,
        .composite = composite,
        .sql_function = sql_function,
        .schema = schema_named,
        .is_database = is_database,
        .collation = collation,
        .collation_name = collation_name,
        .collator = collator,
    };
}
