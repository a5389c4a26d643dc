/*
 * types/extensions/postgis/index/locate.c: see locate.h.
 *
 * A ring holds a point if it winds around it, which the edges that cross a ray to the east tell. A large area that
 * repeats gets an R-tree of short runs of edges, so that only those near the ray are read. It also gets a grid: a
 * cell that no edge comes near keeps the answer for its first point.
 */
#include "types/extensions/postgis/index/locate.h"

#include "base/minmax.h"

enum { RUN_EDGES = 8, INDEXED_BYTES_MIN = 1024, INDEXED_AT_USE = 6 };
enum { CELL_MIXED = PLACE_BOUNDARY, CELL_UNKNOWN = PLACE_INSIDE + 1 };

void locator_init(Locator *l, Budget *budget)
{
    *l = (Locator){.runs.budget = budget, .tree.boxes.budget = budget};
}

void locator_done(Locator *l)
{
    VEC_DONE(&l->runs);
    VEC_DONE(&l->tree.boxes);
}

/* ---- the side of an edge (Shewchuk: Adaptive Precision Floating-Point Arithmetic, 1997) ---- */

/* Adds a term to n numbers of rising size whose sum is exact, which makes n + 1 of them. */
static void add_exactly(double *io_parts, size_t n, double term)
{
    for (size_t i = 0; i < n; i++) {
        const double sum = term + io_parts[i], taken = sum - term;
        io_parts[i] = (term - (sum - taken)) + (io_parts[i] - taken);
        term = sum;
    }
    io_parts[n] = term;
}

static double exact_side(const Ordinate *a, const Ordinate *b, double x, double y)
{
    const double factors[][2] = {{a[0], b[1]}, {-a[0], y}, {-x, b[1]}, {-a[1], b[0]}, {a[1], x}, {y, b[0]}};
    double parts[2 * ARRAY_LEN(factors)];
    size_t n = 0;
    for (size_t i = 0; i < ARRAY_LEN(factors); i++) {
        const double product = fma(factors[i][0], factors[i][1], 0); /* no compiler fuses this with a later sum */
        add_exactly(parts, n++, fma(factors[i][0], factors[i][1], -product));
        add_exactly(parts, n++, product);
    }
    while (n > 1 && parts[n - 1] == 0) {
        n--;
    }
    return parts[n - 1];
}

/* Positive if the point is left of the line from a to b, and 0 if it is on it. */
static double side_of(const Ordinate *a, const Ordinate *b, double x, double y)
{
    const double left = (a[0] - x) * (b[1] - y), right = (a[1] - y) * (b[0] - x), error = 0x1p-51;
    return fabs(left - right) > error * (fabs(left) + fabs(right)) ? left - right : exact_side(a, b, x, y);
}

/* ---- a point ---- */

/* Adds a run of edges to the point's winding number. Returns true if the point is on one of the edges. */
static bool wind(const Locator *l, const EdgeRun *run, double x, double y, int *io_winding)
{
    const Ordinate *a = (const Ordinate *)(l->value.p + run->at);
    for (uint32_t i = 0; i < run->n_edges; i++, a += l->stride) {
        const Ordinate *b = a + l->stride;
        if (LIKELY((a[1] - y) * (b[1] - y) > 0) || (a[0] < x && b[0] < x) || (a[1] < y && b[1] < y) ||
            (a[1] > y && b[1] > y)) {
            continue;
        }
        const double side = side_of(a, b, x, y);
        if (side == 0 && (a[0] <= x || b[0] <= x)) {
            return true;
        }
        *io_winding += (side > 0 && a[1] <= y && y < b[1]) - (side < 0 && b[1] <= y && y < a[1]);
    }
    return false;
}

/* The runs that the ray may meet, in their order. */
typedef struct Ray {
    PackedSearch search;
    size_t next;
} Ray;

static const EdgeRun *next_run(const Locator *l, Ray *ray)
{
    if (l->is_indexed) {
        return packed_search_next(&ray->search, &ray->next) ? &l->runs.v[ray->next] : NULL;
    }
    return ray->next < l->runs.n ? &l->runs.v[ray->next++] : NULL;
}

/*
 * Returns where the point lies in the area, by winding numbers. In an area that is not valid, the first polygon that
 * has the point decides, and in it the first such hole.
 */
static PointPlace place_of(const Locator *l, double x, double y, size_t *io_edges)
{
    Ray ray = {.next = 0};
    bool is_inside = false;
    uint32_t shell = 0;
    if (l->is_indexed) {
        packed_search_begin(&ray.search, &l->tree, (PackedBox){{(float)x, (float)y}, {INFINITY, (float)y}});
    }
    for (const EdgeRun *run = next_run(l, &ray); run != NULL && (!is_inside || run->shell == shell);) {
        const uint32_t ring = run->ring;
        int winding = 0;
        shell = run->shell;
        for (; run != NULL && run->ring == ring; run = next_run(l, &ray)) {
            *io_edges += run->n_edges;
            if ((ring == shell || is_inside) && wind(l, run, x, y, &winding)) {
                return PLACE_BOUNDARY;
            }
        }
        if (winding != 0) {
            is_inside = ring == shell;
        }
    }
    return is_inside ? PLACE_INSIDE : PLACE_OUTSIDE;
}

/* Returns where the point lies in an indexed area. The answer for a grid cell that no edge meets is cached. */
static PointPlace place_by_grid(Locator *l, double x, double y, size_t *io_edges)
{
    const PackedBox point = {{(float)x, (float)y}, {(float)x, (float)y}};
    PackedBox cell;
    size_t at = 0, run = 0;
    for (unsigned d = 0; d < 2; d++) {
        const float step = (l->box.high[d] - l->box.low[d]) / GRID_SIDE,
                    i = floorf((point.low[d] - l->box.low[d]) / step);
        cell.low[d] = l->box.low[d] + i * step;
        cell.high[d] = cell.low[d] + step;
        if (!(i >= 0 && i < GRID_SIDE && cell.low[d] <= point.low[d] && point.low[d] <= cell.high[d])) {
            return place_of(l, x, y, io_edges);
        }
        at = at * GRID_SIDE + (size_t)i;
    }
    if (l->cells[at] == CELL_UNKNOWN) {
        PackedSearch search;
        packed_search_begin(&search, &l->tree, cell);
        l->cells[at] = packed_search_next(&search, &run) ? CELL_MIXED : (uint8_t)place_of(l, x, y, io_edges);
    }
    return l->cells[at] == CELL_MIXED ? place_of(l, x, y, io_edges) : (PointPlace)l->cells[at];
}

Status locator_place(RowCall *r, Locator *l, double x, double y, PointPlace *out)
{
    ASSERT_SLOW(stored_kind(l->value) == GEOM_POLYGON || stored_kind(l->value) == GEOM_MULTIPOLYGON);
    size_t edges = 0;
    *out = l->is_indexed ? place_by_grid(l, x, y, &edges) : place_of(l, x, y, &edges);
    return ctx_work(r->cx, edges);
}

bool locator_may_meet(const Locator *l, const FloatBox *box)
{
    ASSERT_SLOW(l->is_indexed);
    PackedSearch search;
    size_t run = 0;
    packed_search_begin(&search, &l->tree, (PackedBox){{box->low[0], box->low[1]}, {box->high[0], box->high[1]}});
    return packed_search_next(&search, &run);
}

/* ---- reading a value ---- */

static Status add_path(RowCall *r, Locator *l, Str value, const Geom *path, EdgeRun run, uint32_t edges_max)
{
    if (path->n == 0) {
        return ST_OK;
    }
    const Ordinate *first = path->ordinates, *last = first + (size_t)(path->n - 1) * l->stride;
    uint32_t i = 0;
    l->has_open_ring |= first[0] != last[0] || first[1] != last[1];
    do {
        run.at = (uint32_t)((const char *)(first + (size_t)i * l->stride) - value.p);
        run.n_edges = MIN(path->n - 1 - i, edges_max);
        if (!VEC_PUSH(&l->runs, run)) {
            return ctx_nomem(r->cx, l->runs.n * sizeof run);
        }
        i += run.n_edges;
    } while (i + 1 < path->n);
    return ST_OK;
}

static Status read_runs(RowCall *r, Locator *l, Str value, uint32_t edges_max)
{
    Geom g;
    l->value = (Str){0};
    l->is_indexed = l->has_open_ring = false;
    l->runs.n = 0;
    TRY(geom_read(r, value, &g));
    ASSERT(g.kind != GEOM_COLLECTION);
    l->stride = geom_stride(g.dims);
    for (uint32_t i = 0, shell = 0; i < (g.kind <= GEOM_POLYGON ? 1 : g.n); i++) {
        const Geom *part = g.kind <= GEOM_POLYGON ? &g : &g.parts[i];
        const Geom *paths = geom_has_parts(part) ? part->parts : part;
        const uint32_t n_paths = geom_has_parts(part) ? part->n : 1;
        for (uint32_t k = 0; k < n_paths; k++) {
            TRY(add_path(r, l, value, &paths[k], (EdgeRun){.ring = shell + k, .shell = shell}, edges_max));
        }
        shell += n_paths;
    }
    l->value = value;
    return ST_OK;
}

Status locator_read(RowCall *r, Locator *l, Str value)
{
    ASSERT_SLOW(!stored_is_empty(value));
    l->n_uses = 0;
    return read_runs(r, l, value, UINT32_MAX);
}

static Status build_index(RowCall *r, Locator *l)
{
    TRY(read_runs(r, l, l->value, RUN_EDGES));
    memset(l->cells, l->has_open_ring ? CELL_MIXED : CELL_UNKNOWN, sizeof l->cells);
    l->box = stored_box(l->value);
    l->tree.boxes.n = 0;
    for (size_t i = 0; i < l->runs.n; i++) {
        const Ordinate *p = (const Ordinate *)(l->value.p + l->runs.v[i].at);
        PackedBox box = PACKED_NOWHERE;
        for (uint32_t k = 0; k <= l->runs.v[i].n_edges; k++, p += l->stride) {
            packed_widen(&box, &(PackedBox){{(float)p[0], (float)p[1]}, {(float)p[0], (float)p[1]}});
        }
        if (!VEC_PUSH(&l->tree.boxes, box)) {
            return ctx_nomem(r->cx, i * sizeof box);
        }
        TRY(ctx_round(r->cx, i));
    }
    l->is_indexed = packed_tree_build(&l->tree);
    return l->is_indexed ? ST_OK : ctx_nomem(r->cx, l->runs.n * sizeof(PackedBox));
}

Status locator_use(RowCall *r, Locator *l)
{
    if (l->is_indexed || l->value.len < INDEXED_BYTES_MIN || ++l->n_uses < INDEXED_AT_USE) {
        return ST_OK;
    }
    return build_index(r, l);
}
