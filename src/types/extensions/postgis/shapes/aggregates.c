/*
 * types/extensions/postgis/shapes/aggregates.c: the aggregates of geometries.
 */
#include "types/extensions/postgis/aggregates.h"

#include "types/extensions/postgis/shapes/shapes.h"

/* ---- ST_Extent and ST_3DExtent ---- */

typedef struct Extent {
    GeomBox box;
    bool any;
} Extent;

/*
 * Extends the extent to cover a box. So that the order of rows does not matter, -0 becomes 0, and different SRIDs give
 * the unknown one.
 */
static void widen(Extent *io, const GeomBox *by)
{
    if (!(by->low[0] <= by->high[0] && by->low[1] <= by->high[1])) {
        return;
    }
    for (int d = 0; d < 3; d++) {
        if (!io->any || by->low[d] < io->box.low[d]) {
            io->box.low[d] = by->low[d] + 0.0;
        }
        if (!io->any || by->high[d] > io->box.high[d]) {
            io->box.high[d] = by->high[d] + 0.0;
        }
    }
    io->box.srid = !io->any || io->box.srid == by->srid ? by->srid : SRID_UNKNOWN;
    io->any = true;
}

static Status extent_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                            uint32_t row)
{
    (void)c, (void)arena;
    const Str value = strview_str(vec_at(args[0], row));
    const Ordinate *p = stored_point(value);
    if (p != NULL && stored_dims(value) == 0) {
        widen(state, &(GeomBox){{p[0], p[1]}, {p[0], p[1]}, stored_srid(value)});
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(fx->arena);
    Geom g;
    TRY(geom_read(&(RowCall){.cx = fx->cx, .arena = fx->arena}, value, &g));
    const GeomBox box = geom_box(&g);
    widen(state, &box);
    arena_rewind(fx->arena, mark);
    return ST_OK;
}

static Status extent_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    (void)fx, (void)c, (void)arena;
    const Extent *other = from;
    if (other->any) {
        widen(into, &other->box);
    }
    return ST_OK;
}

static Status extent_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const Extent *extent = state;
    GeomBox box = extent->box;
    if (c->result.oid == OID_BOX2D) {
        box.low[2] = box.high[2] = 0;
        box.srid = SRID_UNKNOWN;
    }
    *out_null = !extent->any;
    return heap_str(heap, (const char *)&box, GEOM_BOX_BYTES, out) ? ST_OK : ctx_nomem(fx->cx, GEOM_BOX_BYTES);
}

/* ---- ST_Collect and the like. The state is the stored values, each after its length. ---- */

static Status list_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                          uint32_t row)
{
    (void)c;
    const Str value = strview_str(vec_at(args[0], row));
    const uint32_t len = (uint32_t)value.len;
    ((AggBytes *)state)->any = true;
    TRY(agg_bytes_append(fx, arena, state, (const char *)&len, sizeof len));
    return agg_bytes_append(fx, arena, state, value.p, len);
}

static Str take_value(const AggBytes *list, size_t *io_at)
{
    const Str value = {list->p + *io_at + sizeof(uint32_t), load_u32(list->p + *io_at)};
    *io_at += sizeof(uint32_t) + value.len;
    return value;
}

static Status gather(RowCall *r, const AggBytes *list, GatherFn *give, Arena *heap, StrView *out)
{
    Geom all = {.kind = GEOM_COLLECTION};
    size_t n = 0;
    for (size_t at = 0; at < list->len; n++) {
        take_value(list, &at);
    }
    if (n == 0) {
        return row_give_null(r);
    }
    TRY(geom_reserve(r, &all, n));
    for (size_t at = 0; at < list->len; all.n++) {
        TRY(geom_read(r, take_value(list, &at), &all.parts[all.n]));
        TRY(geom_same_srid(r->cx, all.parts[0].srid, all.parts[all.n].srid));
    }
    TRY(give(r, all.parts, all.n));
    return shape_store(r, heap, out);
}

typedef struct ListAggregate {
    AggDef def;
    GatherFn *give;
} ListAggregate;

static Status list_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    enum { CHUNK_BYTES = 4096 };
    Arena scratch;
    RowCall r = {.fx = fx, .cx = fx->cx, .arena = &scratch};
    arena_init(&scratch, fx->cx->budget, CHUNK_BYTES);
    strbuf_init(&r.text, fx->cx->budget);
    const Status st = gather(&r, state, ((const ListAggregate *)c->def)->give, heap, out);
    strbuf_done(&r.text);
    arena_done(&scratch);
    *out_null = r.is_null;
    return st;
}

#define EXTENT                                                                                                         \
    .state_bytes = ROUND16(sizeof(Extent)), .update = extent_update, .combine = extent_combine, .final = extent_final
#define OF_LIST                                                                                                        \
    .state_bytes = ROUND16(sizeof(AggBytes)), .update = list_update, .combine = agg_bytes_combine,                     \
    .final = list_final, .save = agg_bytes_save, .load = agg_bytes_load

const AggDef *shapes_aggregate(const char *name)
{
    static const AggDef extents[] = {{"st_extent", EXTENT, .exact = true}, {"st_3dextent", EXTENT, .exact = true}};
    static const ListAggregate lists[] = {{{"st_collect", OF_LIST}, shape_give_collection},
                                          {{"st_makeline", OF_LIST}, shape_give_line},
                                          {{"st_polygonize", OF_LIST}, geos_give_polygons},
                                          {{"st_union", OF_LIST, .what = W_UNION}, geos_give_union}};
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        if (strcmp(lists[i].def.name, name) == 0) {
            return &lists[i].def;
        }
    }
    return AGG_FIND(extents, name);
}
