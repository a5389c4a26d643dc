/*
 * types/extensions/postgis/measures/cut.c: see cut.h. One EdgeTree of all lines finds the edges at each point.
 */
#include "types/extensions/postgis/measures/cut.h"

#include "base/sort.h"
#include "types/extensions/postgis/measures/edges.h"

/* A place on a line, and later the piece that ends there. */
typedef struct Cut {
    uint32_t vertex; /* at or before the place, counted through all lines */
    uint32_t point;  /* its number in the blade */
    double share;    /* of the way to the next vertex, below 1 */
    Vec3 place;
    Geom piece;
} Cut;

typedef struct Cutter {
    RowCall *r;
    EdgeTree tree;
    VEC(Cut) cuts;
    Vec3 place; /* of the point that is being searched for, and its number */
    uint32_t point;
} Cutter;

/* ---- finding the cuts ---- */

static Status note_cut(void *cutter, const Edge *e)
{
    Cutter *c = cutter;
    if (v3_distance(segment_nearest(*e->a, *e->b, c->place), c->place) != 0) {
        return ST_OK;
    }
    const double before = v3_distance(*e->a, c->place), after = v3_distance(c->place, *e->b);
    const bool is_at_end = after == 0 && before > 0;
    const Cut cut = {.vertex = (uint32_t)((is_at_end ? e->b : e->a) - c->tree.vertices),
                     .point = c->point,
                     .share = is_at_end || before == 0 ? 0 : before / (before + after),
                     .place = c->place};
    return VEC_PUSH(&c->cuts, cut) ? ST_OK : ctx_nomem(c->r->cx, c->cuts.n * sizeof cut);
}

typedef struct BladePoint {
    Vec3 place;
    uint32_t number;
} BladePoint;

static int compare_numbers(double a, double b)
{
    return (a > b) - (a < b);
}

static int compare_blade_points(const void *left, const void *right, void *arg)
{
    (void)arg;
    const BladePoint *a = left, *b = right;
    return a->place.x != b->place.x   ? compare_numbers(a->place.x, b->place.x)
           : a->place.y != b->place.y ? compare_numbers(a->place.y, b->place.y)
                                      : compare_numbers(a->number, b->number);
}

/* Equal points are searched for once, or many lines that end at one place would make quadratic work. */
static Status find_cuts(Cutter *c, const Geom *points, uint32_t n)
{
    BladePoint *sorted = row_alloc(c->r, n, sizeof *sorted);
    const double reach = 0;
    size_t n_finite = 0;
    if (sorted == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (uint32_t i = 0; i < n; i++) {
        if (points[i].n > 0 && isfinite(points[i].ordinates[0]) && isfinite(points[i].ordinates[1])) {
            sorted[n_finite++] = (BladePoint){{{points[i].ordinates[0], points[i].ordinates[1], 0}}, i};
        }
    }
    TRY(sort_array(c->r->cx, sorted, n_finite, sizeof *sorted, compare_blade_points, NULL));
    for (size_t i = 0; i < n_finite; i++) {
        if (i == 0 || sorted[i].place.x != c->place.x || sorted[i].place.y != c->place.y) {
            c->place = sorted[i].place;
            c->point = sorted[i].number;
            TRY(edges_search(&c->tree, &(EdgeSearch){bounds_of(&c->place, 1), &reach, note_cut, c}));
        }
    }
    return ST_OK;
}

static int compare_along(const void *left, const void *right, void *arg)
{
    (void)arg;
    const Cut *a = left, *b = right;
    return a->vertex != b->vertex ? compare_numbers(a->vertex, b->vertex) : compare_numbers(a->share, b->share);
}

static int compare_points(const void *left, const void *right, void *arg)
{
    (void)arg;
    return compare_numbers(((const Cut *)left)->point, ((const Cut *)right)->point);
}

/* ---- making the pieces ---- */

static Vertex vertex_of(const Geom *line, const Cut *cut)
{
    Vertex v = geom_vertex(line, cut->vertex);
    if (cut->share > 0) {
        v = vertex_between(v, geom_vertex(line, cut->vertex + 1), cut->share);
        v.x = cut->place.x;
        v.y = cut->place.y;
    }
    return v;
}

/* Makes to->piece, without repeated vertices. Both cuts count their vertices from the start of the line. */
static Status make_piece(RowCall *r, const Geom *line, const Cut *from, Cut *to)
{
    to->piece = geom_like(line, GEOM_LINE);
    TRY(geom_reserve(r, &to->piece, (size_t)to->vertex - from->vertex + 2));
    path_add_distinct(&to->piece, vertex_of(line, from));
    for (uint32_t i = from->vertex + 1; i <= to->vertex; i++) {
        path_add_distinct(&to->piece, geom_vertex(line, i));
    }
    if (to->share > 0) {
        path_add_distinct(&to->piece, vertex_of(line, to));
    }
    return ST_OK;
}

/* Repeated vertices can leave a piece with only one. */
static Status add_piece(RowCall *r, const Cut *end, PartList *io)
{
    return end->piece.n > 1 ? parts_add(r, io, &end->piece) : ST_OK;
}

/* `cuts` are the n that lie inside the line, in their order along it. */
static Status add_pieces(RowCall *r, const Geom *line, Cut *cuts, size_t n, CutOrder order, PartList *io)
{
    const Cut start = {0};
    Cut end = {.vertex = line->n - 1};
    for (size_t i = 0; i <= n; i++) {
        TRY(make_piece(r, line, i > 0 ? &cuts[i - 1] : &start, i < n ? &cuts[i] : &end));
    }
    if (order == CUT_BY_POINTS) {
        TRY(sort_array(r->cx, cuts, n, sizeof *cuts, compare_points, NULL));
        TRY(add_piece(r, &end, io));
    }
    for (size_t i = 0; i < n; i++) {
        TRY(add_piece(r, &cuts[i], io));
    }
    return order == CUT_BY_POINTS ? ST_OK : add_piece(r, &end, io);
}

static Status cut_all(Cutter *c, const Geom *lines, const Geom *points, CutOrder order, PartList *io)
{
    const uint32_t n_points = geom_has_parts(points) ? points->n : 1;
    uint32_t *met_by = row_alloc(c->r, n_points, sizeof *met_by); /* of each point: the last line through it */
    if (met_by == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    memset(met_by, 0xff, n_points * sizeof *met_by);
    TRY(edges_build(c->r, lines, IN_PLANE, &c->tree));
    TRY(find_cuts(c, geom_has_parts(points) ? points->parts : points, n_points));
    TRY(sort_array(c->r->cx, c->cuts.v, c->cuts.n, sizeof(Cut), compare_along, NULL));
    size_t next = 0;
    for (uint32_t i = 0, first = 0; i < lines->n; first += lines->parts[i++].n) {
        const Geom *line = &lines->parts[i];
        const size_t from = next;
        size_t n = 0;
        for (; next < c->cuts.n && c->cuts.v[next].vertex < first + line->n; next++) {
            Cut cut = c->cuts.v[next];
            cut.vertex -= first;
            if (met_by[cut.point] != i && (cut.vertex > 0 || cut.share > 0) && cut.vertex + 1 < line->n) {
                c->cuts.v[from + n++] = cut;
            }
            met_by[cut.point] = i;
        }
        TRY(n > 0 ? add_pieces(c->r, line, c->cuts.v + from, n, order, io) : parts_add(c->r, io, line));
    }
    return ST_OK;
}

Status cut_lines(RowCall *r, const Geom *lines, const Geom *points, CutOrder order, PartList *io)
{
    Cutter c = {.r = r, .cuts.budget = r->cx->budget};
    const Status st = cut_all(&c, lines, points, order, io);
    VEC_DONE(&c.cuts);
    return st;
}
