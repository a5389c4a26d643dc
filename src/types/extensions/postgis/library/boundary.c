/*
 * types/extensions/postgis/library/boundary.c: ST_Boundary. That of GEOS would lose M, and refuses collections.
 */
#include <stdlib.h>

#include "types/extensions/postgis/geometry.h"

typedef struct End {
    Vertex at;
    uint32_t number;
    uint32_t cancels; /* 1 + the number of an earlier end at the same place; 0 = none */
    size_t slot;      /* in the result */
} End;

static int by_place(const End *a, const End *b)
{
    return memcmp((const char *)&a->at, (const char *)&b->at, offsetof(Vertex, m));
}

static int by_number(const void *a, const void *b)
{
    return (int)((const End *)a)->number - (int)((const End *)b)->number;
}

static int by_place_and_number(const void *a, const void *b)
{
    const int order = by_place(a, b);
    return order != 0 ? order : by_number(a, b);
}

/* Lists the ends that are left, in the order of PostGIS's answers: the last one fills the gap of one that goes. */
static size_t cancel_pairs(End *ends, size_t n, End **out_left)
{
    size_t n_left = 0;
    qsort(ends, n, sizeof *ends, by_place_and_number);
    for (size_t i = 1; i < n; i++) {
        if (ends[i - 1].cancels == 0 && by_place(&ends[i - 1], &ends[i]) == 0) {
            ends[i].cancels = ends[i - 1].number + 1;
        }
    }
    qsort(ends, n, sizeof *ends, by_number);
    for (End *end = ends; end < ends + n; end++) {
        End *placed = end->cancels == 0 ? end : out_left[--n_left];
        placed->slot = end->cancels == 0 ? n_left++ : ends[end->cancels - 1].slot;
        out_left[placed->slot] = placed;
    }
    return n_left;
}

/* The room doubles whenever the count is a power of two. */
static Status add_part(RowCall *r, Geom *io, Geom part)
{
    if ((io->n & (io->n - 1)) == 0) {
        TRY(geom_reserve(r, io, 2 * (size_t)io->n + 1));
    }
    io->parts[io->n++] = part;
    return ST_OK;
}

/* Adds the places where an odd number of the lines end. */
static Status add_ends(RowCall *r, const Geom *lines, uint32_t n_lines, Geom *io_points)
{
    End *ends = row_alloc(r, 2 * (size_t)n_lines, sizeof *ends);
    End **odd = row_alloc(r, 2 * (size_t)n_lines, sizeof *odd);
    size_t n = 0;
    if (ends == NULL || odd == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (uint32_t i = 0; i < 2 * n_lines; i++) {
        const Geom *line = &lines[i / 2];
        if (line->n > 0) {
            const Vertex v = geom_vertex(line, i % 2 * (line->n - 1));
            ends[n] = (End){.at = {v.x + 0.0, v.y + 0.0, v.z + 0.0, v.m}, .number = (uint32_t)n}; /* -0 becomes 0. */
            n++;
            n -= i % 2 == 1 && by_place(&ends[n - 2], &ends[n - 1]) == 0 ? 2 : 0; /* The line is closed. */
        }
    }
    const size_t n_odd = cancel_pairs(ends, n, odd);
    for (size_t i = 0; i < n_odd; i++) {
        Geom point = geom_like(io_points, GEOM_POINT);
        TRY(geom_reserve(r, &point, 1));
        geom_add_vertex(&point, odd[i]->at);
        TRY(add_part(r, io_points, point));
    }
    return ST_OK;
}

static Status add_boundary(RowCall *r, const Geom *g, Geom *io_points, Geom *io_rings)
{
    if (g->kind == GEOM_POINT) {
        return add_part(r, io_points, geom_like(g, GEOM_POINT));
    }
    if (g->kind == GEOM_LINE || g->kind == GEOM_MULTILINE) {
        return g->kind == GEOM_LINE ? add_ends(r, g, 1, io_points) : add_ends(r, g->parts, g->n, io_points);
    }
    for (uint32_t i = 0; i < g->n && g->kind != GEOM_MULTIPOINT; i++) {
        if (g->kind == GEOM_POLYGON) {
            TRY(add_part(r, io_rings, g->parts[i]));
        } else {
            TRY(add_boundary(r, &g->parts[i], io_points, io_rings));
        }
    }
    return ST_OK;
}

ROW_FN(boundary)
{
    static const uint8_t empty_kinds[GEOM_KINDS] = {GEOM_ANY,        GEOM_POINT,      GEOM_MULTIPOINT, GEOM_MULTILINE,
                                                    GEOM_MULTIPOINT, GEOM_MULTIPOINT, GEOM_COLLECTION, GEOM_COLLECTION};
    Geom g;
    TRY(geom_arg(r, 0, &g));
    Geom found[] = {geom_like(&g, GEOM_MULTIPOINT), geom_like(&g, GEOM_MULTILINE)},
         all = geom_like(&g, GEOM_COLLECTION);
    TRY(add_boundary(r, &g, &found[0], &found[1]));
    for (size_t i = 0; i < ARRAY_LEN(found); i++) {
        if (found[i].n > 0) {
            TRY(add_part(r, &all, found[i].n == 1 ? found[i].parts[0] : found[i]));
        }
    }
    if (geom_vertex_count(&all) == 0) {
        all = geom_like(&g, empty_kinds[g.kind]);
    }
    return geom_give(r, all.n == 1 ? all.parts : &all);
}

KERNEL_LIST(gis_boundary_kernels, K("gis_boundary", k_boundary))
