/*
 * catalog/objects/domain.c: domains: what their values are, and what they demand of them.
 *
 * The base type of a domain never changes, so a relation may keep its columns' value types; defaults and constraints may, and are read when a
 * statement is bound.
 */
#include "base/try.h"
#include "catalog/catalog_int.h"

#include "catalog/objects/collation.h"
#include "catalog/objects/record_domain.h"
#include "catalog/relation_columns.h"
#include "catalog/shard/oid_tape.h"
#include "os/thread.h"
#include "types/extensions/extension.h"
#include "types/system_row.h"

enum { OID_TYPE_CLASS = 1247, OID_CONSTRAINT_CLASS = 2606, OID_NAMESPACE_CLASS = 2615 };

static STATUS type_row(Ctx *cx, CatView *v, Oid oid, CatRow *out)
{
    HeapValue key = cat_oid(oid);
    Status st = cat_find_one(cx, v, pg_type_oid_index, &key, 1, out);
    return st == ST_OK && out->values == NULL
               ? err_set(cx->err, ST_UNDEFINED_OBJECT, "type with OID %u does not exist", oid)
               : st;
}

static STATUS unsupported(Ctx *cx, Oid oid, const char *what)
{
    char name[TYPE_NAME_BYTES];
    type_name_text(oid, name);
    return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "%s %s is not supported", what, name);
}

/* Of an array whose elements are a domain's or of a composite type. */
static STATUS array_value_type(Ctx *cx, CatView *v, Oid oid, Oid element, ValueType *out)
{
    ValueType e;
    Status st = catalog_value_type(cx, v, element, -1, &e);
    if (st != ST_OK) {
        return st;
    }
    if (type_array(e.oid) == 0) {
        return unsupported(cx, element, "an array of values of");
    }
    st = value_type(type_array(e.oid), e.typmod, cx->err, out);
    out->domain = oid;
    type_copy_collation(out, &e);
    return st;
}

STATUS catalog_value_type(Ctx *cx, CatView *v, Oid oid, int32_t typmod, ValueType *out)
{
    CatRow row;
    if (!type_needs_catalog(oid)) {
        return value_type(oid, typmod, cx->err, out);
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    Status st = type_row(cx, v, oid, &row);
    if (st != ST_OK) {
        return st;
    }
    const HeapValue *r = row.values;
    if (r[pg_type_typtype].u8 == 'd' && oid < OID_FIRST_NORMAL) { /* information_schema's stand for their base types. */
        return value_type(cat_get_oid(&r[pg_type_typbasetype]), -1, cx->err, out);
    }
    if (r[pg_type_typtype].u8 == 'd') {
        Oid collation = cat_get_oid(&r[pg_type_typcollation]);
        st = catalog_value_type(cx, v, cat_get_oid(&r[pg_type_typbasetype]), (int32_t)r[pg_type_typtypmod].u32, out);
        out->domain = oid;
        out->collation = collation != 0 ? collation : out->collation;
        return st == ST_OK ? catalog_collator(cx, v, out->collation, &out->collator) : st;
    }
    Oid element = cat_get_oid(&r[pg_type_typelem]);
    if (element != 0) {
        return array_value_type(cx, v, oid, element, out);
    }
    *out = value_type_of(OID_RECORD);
    out->domain = oid;
    return ST_OK;
}

Status catalog_below_domains(Ctx *cx, CatView *v, Oid type, Oid *out_base)
{
    while (v != NULL && type >= OID_FIRST_NORMAL) {
        CatObject o;
        CatRow row;
        TRY(catalog_object(cx, v, CAT_TYPE, type, &o));
        if (o.oid == 0 || o.kind != 'd') {
            break;
        }
        TRY(type_row(cx, v, type, &row));
        type = cat_get_oid(&row.values[pg_type_typbasetype]);
    }
    *out_base = type;
    return ST_OK;
}

Status catalog_has_domain(Ctx *cx, CatView *v, const ValueType *t, bool *out_has)
{
    Oid base = 0;
    TRY(type_is_composite_or_array(t) ? catalog_below_domains(cx, v, t->domain, &base) : ST_OK);
    *out_has = base != t->domain;
    return ST_OK;
}

static Status composite_of(Ctx *cx, const CatRelation *rel, Arena *a, CatComposite *out)
{
    *out = (CatComposite){.names = ARENA_ARRAY(a, const char *, rel->n_columns + 1u),
                          .types = ARENA_ARRAY(a, ValueType, rel->n_columns + 1u),
                          .attnums = ARENA_ARRAY(a, int16_t, rel->n_columns + 1u)};
    bool failed = out->names == NULL || out->types == NULL || out->attnums == NULL;
    for (uint32_t i = 0; !failed && i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        if (c->dropped) {
            continue;
        }
        ValueType *t = &out->types[out->n];
        *t = c->value_type;
        if (t->oid == OID_NUMERIC) {
            *t = value_type_of(OID_NUMERIC);
            t->typmod = c->value_type.typmod;
            t->domain = c->value_type.domain;
        }
        out->attnums[out->n] = c->attnum;
        out->names[out->n] = arena_strdup(a, c->name);
        failed = out->names[out->n++] == NULL;
    }
    return failed ? ctx_nomem(cx, out->n * sizeof *out->types) : ST_OK;
}

STATUS catalog_composite(Ctx *cx, CatView *v, Arena *a, Oid type, CatComposite *out)
{
    CatObject o;
    CatRelation *rel, columns;
    TRY(catalog_object(cx, v, CAT_TYPE, type, &o));
    if (o.oid != 0 && o.kind == 'd') {
        TRY(catalog_below_domains(cx, v, type, &type));
        TRY(catalog_object(cx, v, CAT_TYPE, type, &o));
    }
    if (o.relation == 0) {
        return unsupported(cx, type, "type");
    }
    if (v->fresh > 0) { /* A table is being loaded, and its index may use the row type of that very table. */
        TRY(relation_read_columns(cx, v, o.relation, &columns));
        return composite_of(cx, &columns, a, out);
    }
    TRY(catalog_relation(cx, v, o.relation, &rel));
    const Status st = composite_of(cx, rel, a, out);
    catalog_release(rel);
    return st;
}

STATUS catalog_domain_base(Ctx *cx, CatView *v, Oid domain, ValueType *out)
{
    CatRow row;
    Status st = type_row(cx, v, domain, &row);
    return st != ST_OK ? st
                       : catalog_value_type(cx, v, cat_get_oid(&row.values[pg_type_typbasetype]),
                                            (int32_t)row.values[pg_type_typtypmod].u32, out);
}

/* ---- what it demands ---- */

typedef struct Demands {
    Ctx *cx;
    CatView *v;
    CatDomain *out;
    VEC(CatRow) checks; /* outermost domain first, by name descending: read backwards */
} Demands;

static STATUS take_level(Demands *d, Oid domain)
{
    CatRowSet set = {0};
    HeapValue key = cat_oid(domain);
    Status st = cat_find(d->cx, d->v, pg_constraint_contypid_index, &key, 1, &set);
    size_t first = d->checks.n;
    for (uint32_t i = 0; st == ST_OK && i < set.n; i++) {
        size_t at = d->checks.n;
        if (set.rows[i].values[pg_constraint_contype].u8 != 'c') { /* It only names the domain's NOT NULL. */
            continue;
        }
        if (!VEC_PUSH(&d->checks, set.rows[i])) {
            return ctx_nomem(d->cx, sizeof set.rows[i]);
        }
        Str name = cat_get_str(&set.rows[i].values[pg_constraint_conname]);
        for (; at > first && str_cmp(cat_get_str(&d->checks.v[at - 1].values[pg_constraint_conname]), name) < 0; at--) {
            d->checks.v[at] = d->checks.v[at - 1];
        }
        d->checks.v[at] = set.rows[i];
    }
    return st;
}

static char *text_of(Ctx *cx, const HeapValue *v)
{
    Str s = cat_get_str(v);
    return arena_strndup(cx->arena, s.p, s.len);
}

static STATUS take_checks(Demands *d)
{
    CatDomain *out = d->out;
    out->n_checks = (uint32_t)d->checks.n;
    out->names = ARENA_ARRAY(d->cx->arena, const char *, out->n_checks + 1u);
    out->checks = ARENA_ARRAY(d->cx->arena, const char *, out->n_checks + 1u);
    if (out->names == NULL || out->checks == NULL) {
        return ctx_nomem(d->cx, out->n_checks * sizeof *out->names);
    }
    for (uint32_t i = 0; i < out->n_checks; i++) {
        const HeapValue *r = d->checks.v[out->n_checks - 1 - i].values;
        out->names[i] = text_of(d->cx, &r[pg_constraint_conname]);
        out->checks[i] = text_of(d->cx, &r[pg_constraint_conbin]);
        if (out->names[i] == NULL || out->checks[i] == NULL) {
            return ctx_nomem(d->cx, CAT_NAME_MAX);
        }
    }
    return ST_OK;
}

/* The domain and those it is over. */
static STATUS take_levels(Demands *d, Oid domain)
{
    Status st = ST_OK;
    while (st == ST_OK && domain >= OID_FIRST_NORMAL && domain < OID_EXTENSION_FIRST) {
        CatRow row;
        st = type_row(d->cx, d->v, domain, &row);
        if (st != ST_OK || row.values[pg_type_typtype].u8 != 'd') {
            d->out->array = st == ST_OK && cat_get_oid(&row.values[pg_type_typelem]) != 0 ? domain : 0;
            break;
        }
        d->out->not_null |= row.values[pg_type_typnotnull].u8 != 0;
        st = take_level(d, domain);
        domain = cat_get_oid(&row.values[pg_type_typbasetype]);
    }
    return st == ST_OK ? take_checks(d) : st;
}

static STATUS take_names(Ctx *cx, CatView *v, const HeapValue *r, CatDomain *out)
{
    CatObject schema;
    Status st = catalog_object(cx, v, CAT_SCHEMA, cat_get_oid(&r[pg_type_typnamespace]), &schema);
    out->oid = cat_get_oid(&r[pg_type_oid]);
    out->name = text_of(cx, &r[pg_type_typname]);
    out->schema = arena_strdup(cx->arena, schema.name);
    if (r[pg_type_typdefaultbin].state == HEAP_PRESENT) {
        out->default_text = text_of(cx, &r[pg_type_typdefaultbin]);
    }
    return st == ST_OK && (out->name == NULL || out->schema == NULL) ? ctx_nomem(cx, CAT_NAME_MAX) : st;
}

STATUS catalog_domain(Ctx *cx, CatView *v, Oid type, CatDomain *out)
{
    CatRow row;
    *out = (CatDomain){0};
    Status st = type_row(cx, v, type, &row);
    if (st == ST_OK && row.values[pg_type_typtype].u8 != 'd') {
        type = cat_get_oid(&row.values[pg_type_typelem]);
        out->of_elements = true;
        st = type_row(cx, v, type, &row);
    }
    st = st == ST_OK ? take_names(cx, v, row.values, out) : st;
    st = st == ST_OK ? catalog_value_type(cx, v, type, -1, &out->value) : st;
    if (st != ST_OK) {
        return st;
    }
    out->value.domain = 0;  /* whatever it is over: this serves the conditions of all levels */
    TRY(type_holds_records(out->value.oid) ? catalog_below_domains(cx, v, type, &out->value.domain) : ST_OK);
    out->value.collation = value_type_of(out->value.oid).collation; /* VALUE does not have the domain's */
    out->value.collator = NULL;
    if (out->of_elements) { /* as they lie in arrays */
        out->value = value_type_of(out->value.oid);
        out->default_text = NULL;
    }
    Demands d = {.cx = cx, .v = v, .out = out, .checks = {.budget = cx->budget}};
    st = take_levels(&d, type);
    VEC_DONE(&d.checks);
    return st;
}

/* ---- constraints ---- */

static HeapValue no_value(unsigned column)
{
    return cat_column_defs[column].not_null ? cat_oid(0) : heap_null();
}

/* With text.p NULL it adds the row that names the domain's NOT NULL. */
STATUS catalog_add_domain_check(Ctx *cx, CatView *v, Oid domain, Str name, Str text, bool validated, Oid *out_oid)
{
    HeapValue r[CAT_COLUMNS_MAX];
    CatObject o;
    Status st = check_name(cx, name);
    st = st == ST_OK ? catalog_object(cx, v, CAT_TYPE, domain, &o) : st;
    st = st == ST_OK ? catalog_draw_oid(cx, v, out_oid) : st;
    if (st != ST_OK) {
        return st;
    }
    CatSpan columns = v->catalog->columns[CAT_pg_constraint];
    for (unsigned i = 0; i < columns.n; i++) {
        r[i] = no_value(columns.first + i);
    }
    r[pg_constraint_oid] = cat_oid(*out_oid);
    r[pg_constraint_conname] = cat_str(name);
    r[pg_constraint_connamespace] = cat_oid(o.schema);
    r[pg_constraint_contype] = cat_char(text.p != NULL ? 'c' : 'n');
    r[pg_constraint_convalidated] = cat_bool(validated);
    r[pg_constraint_contypid] = cat_oid(domain);
    r[pg_constraint_confupdtype] = r[pg_constraint_confdeltype] = r[pg_constraint_confmatchtype] = cat_char(' ');
    r[pg_constraint_conislocal] = cat_bool(true);
    r[pg_constraint_conbin] = text.p != NULL ? cat_str(text) : heap_null();
    st = cat_insert(cx, v, CAT_pg_constraint, r);
    return st == ST_OK ? depend_add(cx, v, OID_CONSTRAINT_CLASS, *out_oid, 0, OID_TYPE_CLASS, domain, 0, 'a') : st;
}

STATUS catalog_drop_domain_check(Ctx *cx, CatView *v, Oid constraint)
{
    HeapValue key = cat_oid(constraint);
    Status st = depend_drop(cx, v, OID_CONSTRAINT_CLASS, constraint);
    return st == ST_OK ? delete_where(cx, v, pg_constraint_oid_index, &key, 1) : st;
}
