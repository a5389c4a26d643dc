/*
 * catalog/depend.c: pg_depend: which object needs which.
 */
#include "catalog/catalog_int.h"

STATUS catalog_depend(Ctx *cx, CatView *v, CatAddress object, CatAddress on, char type)
{
    if (on.oid < OID_FIRST_NORMAL && on.oid != OID_PUBLIC && type != 'x') { /* 'x': DEPENDS ON EXTENSION plpgsql */
        return ST_OK; /* built-in objects are never dropped; PostgreSQL does not record these either */
    }
    HeapValue row[] = {cat_oid(object.class_id), cat_oid(object.oid), cat_int4(object.sub), cat_oid(on.class_id),
                       cat_oid(on.oid),          cat_int4(on.sub),    cat_char(type)};
    return cat_insert(cx, v, CAT_pg_depend, row);
}

STATUS depend_add(Ctx *cx, CatView *v, Oid class_id, Oid oid, int32_t sub, Oid ref_class, Oid ref, int32_t ref_sub,
                  char type)
{
    return catalog_depend(cx, v, (CatAddress){class_id, oid, sub}, (CatAddress){ref_class, ref, ref_sub}, type);
}

/* Forgets what the object depends on, and what is said to depend on it. */
STATUS depend_drop(Ctx *cx, CatView *v, Oid class_id, Oid oid)
{
    HeapValue key[2] = {cat_oid(class_id), cat_oid(oid)};
    Status st = delete_where(cx, v, pg_depend_depender_index, key, 2);
    return st == ST_OK ? delete_where(cx, v, pg_depend_reference_index, key, 2) : st;
}

STATUS catalog_independent(Ctx *cx, CatView *v, CatAddress object, CatAddress on)
{
    CatRowSet set;
    HeapValue key[3] = {cat_oid(object.class_id), cat_oid(object.oid), cat_int4(object.sub)};
    Status st = cat_find(cx, v, pg_depend_depender_index, key, 3, &set);
    for (uint32_t i = 0; st == ST_OK && i < set.n; i++) {
        const HeapValue *r = set.rows[i].values;
        if (cat_get_oid(&r[pg_depend_refclassid]) == on.class_id && cat_get_oid(&r[pg_depend_refobjid]) == on.oid &&
            (int32_t)r[pg_depend_refobjsubid].u32 == on.sub) {
            st = cat_delete(cx, v, CAT_pg_depend, &set.rows[i]);
        }
    }
    return st;
}

/* One side of each row that the index finds for the object: the columns from `first` on. */
static STATUS find_side(Ctx *cx, CatView *v, CatIndexNo index, CatAddress of, unsigned first, CatDependency **out,
                        uint32_t *out_n)
{
    CatRowSet set;
    HeapValue key[3] = {cat_oid(of.class_id), cat_oid(of.oid), cat_int4(of.sub)};
    Status st = cat_find(cx, v, index, key, of.sub != 0 ? 3 : 2, &set);
    if (st != ST_OK) {
        return st;
    }
    CatDependency *d = ARENA_ARRAY(cx->arena, CatDependency, set.n + 1u);
    if (d == NULL) {
        return ctx_nomem(cx, set.n * sizeof *d);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *r = set.rows[i].values;
        d[i] = (CatDependency){
            .object = {cat_get_oid(&r[first]), cat_get_oid(&r[first + 1]), (int32_t)r[first + 2].u32},
            .type = (char)r[pg_depend_deptype].u8,
        };
    }
    *out = d;
    *out_n = set.n;
    return ST_OK;
}

STATUS catalog_dependents(Ctx *cx, CatView *v, CatAddress of, CatDependency **out, uint32_t *out_n)
{
    return find_side(cx, v, pg_depend_reference_index, of, pg_depend_classid, out, out_n);
}

STATUS catalog_dependencies(Ctx *cx, CatView *v, CatAddress of, CatDependency **out, uint32_t *out_n)
{
    return find_side(cx, v, pg_depend_depender_index, of, pg_depend_refclassid, out, out_n);
}
