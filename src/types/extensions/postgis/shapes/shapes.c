/*
 * types/extensions/postgis/shapes/shapes.c: see shapes.h.
 */
#include "types/extensions/postgis/shapes/shapes.h"

Status shape_wrong_kind(RowCall *r, const char *wanted, unsigned kind)
{
    return GEOM_INVALID(r->cx, "%s takes a %s, not a %s", r->fx->call->fn->name, wanted, geom_kind_names[kind]);
}

Status arg_of_kind(RowCall *r, unsigned i, GeomKind kind, Geom *out)
{
    TRY(geom_arg(r, i, out));
    return out->kind == kind ? ST_OK : shape_wrong_kind(r, geom_kind_names[kind], out->kind);
}

Status vertex_arg(RowCall *r, unsigned i, Vertex *out)
{
    Geom point;
    TRY(arg_of_kind(r, i, GEOM_POINT, &point));
    if (point.n == 0) {
        return GEOM_INVALID(r->cx, "%s takes no empty point", r->fx->call->fn->name);
    }
    *out = geom_vertex(&point, 0);
    return ST_OK;
}

Status shape_give(RowCall *r, const Geom *like, GeomKind kind, const Vertex *vertices, uint32_t n)
{
    Geom path = geom_like(like, kind == GEOM_POINT ? GEOM_POINT : GEOM_LINE), polygon = geom_like(like, GEOM_POLYGON);
    TRY(geom_reserve(r, &path, n));
    for (uint32_t i = 0; i < n; i++) {
        geom_add_vertex(&path, vertices[i]);
    }
    polygon.parts = &path;
    polygon.n = n > 0;
    return geom_give(r, kind == GEOM_POLYGON ? &polygon : &path);
}

Status shape_store(RowCall *r, Arena *heap, StrView *out)
{
    if (r->text.failed || !heap_str(heap, r->text.p, r->text.len, out)) {
        return ctx_nomem(r->cx, r->text.len);
    }
    strbuf_reset(&r->text);
    return ST_OK;
}

/* The shoelace formula. Measuring x from the first vertex keeps the digits of a ring that is far from the origin. */
double shape_ring_area(const Geom *ring)
{
    double twice = 0;
    for (uint32_t i = 1; i + 1 < ring->n; i++) {
        twice +=
            (geom_vertex(ring, i).x - ring->ordinates[0]) * (geom_vertex(ring, i - 1).y - geom_vertex(ring, i + 1).y);
    }
    return twice / 2;
}

Status shape_walk(RowCall *r, Geom *g, unsigned roles, PathFn *visit, void *arg)
{
    if (!geom_has_parts(g)) {
        const PathRole role = g->kind == GEOM_POINT ? PATH_POINT : PATH_LINE;
        return g->n > 0 && (roles & role) ? visit(r, g, role, arg) : ST_OK;
    }
    for (uint32_t i = 0; i < g->n; i++) {
        const PathRole role = i == 0 ? PATH_SHELL : PATH_HOLE;
        if (g->kind != GEOM_POLYGON) {
            TRY(shape_walk(r, &g->parts[i], roles, visit, arg));
        } else if (g->parts[i].n > 0 && (roles & role)) {
            TRY(visit(r, &g->parts[i], role, arg));
        }
    }
    return ST_OK;
}

Status shape_give_changed(RowCall *r, unsigned roles, PathFn *change, void *arg)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    TRY(shape_walk(r, &g, roles, change, arg));
    return geom_give(r, &g);
}

Status parts_add(RowCall *r, PartList *io, const Geom *part)
{
    if (io->all.n == io->room) {
        TRY(geom_reserve(r, &io->all, 2 * (size_t)io->room + 2));
        io->room = 2 * io->room + 2;
    }
    io->all.parts[io->all.n++] = *part;
    return ST_OK;
}

Status parts_add_leaves(RowCall *r, PartList *io, const Geom *g)
{
    if (g->kind <= GEOM_POLYGON) {
        return parts_add(r, io, g);
    }
    for (uint32_t i = 0; i < g->n; i++) {
        TRY(parts_add_leaves(r, io, &g->parts[i]));
    }
    return ST_OK;
}
