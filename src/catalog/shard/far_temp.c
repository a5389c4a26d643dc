/*
 * catalog/shard/far_temp.c: see far_temp.h.
 */
#include "catalog/shard/far_temp.h"

#include "catalog/catalog_int.h"
#include "catalog/shard/placement.h"

void catalog_set_far_temp(Catalog *c, FarTempTest *test)
{
    atomic_store(&c->far_temp, test);
}

bool far_temp_has(Ctx *cx, const CatView *v, FarKind kind, Str name, Oid found_in)
{
    FarTempTest *test = atomic_load(&v->catalog->far_temp);
    return UNLIKELY(test != NULL) && test(cx, v, kind, name, found_in);
}

Status far_temp_refuse(Ctx *cx, const CatView *v, FarKind kind, Str name, Oid found_in)
{
    static const char *const words[] = {[FAR_SCHEMA] = "schema", [FAR_RELATION] = "relation", [FAR_TYPE] = "type"};
    if (!far_temp_has(cx, v, kind, name, found_in)) {
        return ST_OK;
    }
    return placement_refuse(
        cx,
        "Use it in a statement of its own or in a statement-level trigger. If a permanent object "
        "is meant, qualify its name with its schema.",
        "temporary %s \"%.*s\" cannot be used in the part of a statement that runs in another group", words[kind],
        (int)name.len, name.p);
}
