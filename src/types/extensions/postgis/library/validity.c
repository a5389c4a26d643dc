/*
 * types/extensions/postgis/library/validity.c: tests whether a geometry is valid or simple, and repairs it.
 */
#include "types/extensions/postgis/library/library_int.h"

enum { RING_VERTICES_MIN = 4 };

static bool is_closed(const Geom *line)
{
    const Vertex first = geom_vertex(line, 0), last = geom_vertex(line, line->n - 1);
    return first.x == last.x && first.y == last.y;
}

/* ---- tests ---- */

/*
 * Converts the first argument for a validity test. *out is NULL if GEOS cannot even represent it, and GEOS's message
 * says why.
 */
static Status input_to_test(Geos *g, GEOSGeometry **out)
{
    Geom geom;
    g->takes_any = true;
    TRY(geom_arg(g->r, 0, &geom));
    const Status st = geos_input(g, &geom, out);
    if (st != ST_INVALID_PARAMETER_VALUE) {
        return st;
    }
    err_clear(g->r->cx->err);
    *out = NULL;
    return ST_OK;
}

/* Gives both the answer and the reason, so it serves either result type. */
static Status test_validity(Geos *g, void *unused)
{
    (void)unused;
    RowCall *r = g->r;
    GEOSGeometry *input = NULL;
    char *reason = NULL;
    bool is_valid = false;
    TRY(input_to_test(g, &input));
    r->value.b = false;
    if (input == NULL) {
        return row_give(r, str_trim(str_from(g->meter.message)));
    }
    if (r->n_args == 1 && r->fx->call->result.oid == OID_TEXT) { /* This form also tells the place. */
        reason = GEOS(g, isValidReason, input);
    } else {
        is_valid = GEOS(g, isValidDetail, input, r->n_args > 1 ? row_i32(r, 1) : 0, &reason, NULL) == 1;
    }
    if (!is_valid && reason == NULL) {
        return geos_failure(g);
    }
    r->value.b = is_valid;
    strbuf_puts(&r->text, is_valid ? "Valid Geometry" : reason);
    GEOS(g, Free, reason);
    return ST_OK;
}

ROW_FN(validity)
{
    return geos_run(r, test_validity, NULL);
}

static Status test_simplicity(Geos *g, void *geom)
{
    GEOSGeometry *input = NULL;
    bool is_simple = false;
    TRY(geos_input(g, geom, &input));
    TRY(geos_answer(g, GEOS(g, isSimple, input), &is_simple));
    g->r->value.b = is_simple;
    return ST_OK;
}

ROW_FN(is_simple)
{
    Geom geom;
    TRY(geom_arg(r, 0, &geom));
    return geos_run(r, test_simplicity, &geom);
}

ROW_FN(is_ring)
{
    Geom geom;
    TRY(geom_arg(r, 0, &geom));
    r->value.b = false;
    if (geom_vertex_count(&geom) == 0) {
        return ST_OK;
    }
    if (geom.kind != GEOM_LINE) {
        return GEOM_INVALID(r->cx, "ST_IsRing needs a LineString, not a %s", geom_kind_names[geom.kind]);
    }
    return is_closed(&geom) ? geos_run(r, test_simplicity, &geom) : ST_OK;
}

/* ---- repairs ---- */

/* Makes a copy that GEOS can represent: its vertices are finite, and its rings are closed and long enough. */
static Status well_formed(RowCall *r, const Geom *from, bool is_ring, Geom *out)
{
    *out = geom_like(from, from->kind);
    TRY(geom_reserve(r, out, (size_t)from->n + (is_ring ? RING_VERTICES_MIN : 0)));
    for (uint32_t i = 0; i < from->n; i++) {
        if (geom_has_parts(from)) {
            TRY(well_formed(r, &from->parts[i], from->kind == GEOM_POLYGON, &out->parts[out->n++]));
            continue;
        }
        const Vertex v = geom_vertex(from, i);
        if (isfinite(v.x) && isfinite(v.y)) {
            geom_add_vertex(out, v);
        }
    }
    while (is_ring && out->n > 0 && (out->n < RING_VERTICES_MIN || !is_closed(out))) {
        geom_add_vertex(out, geom_vertex(out, 0));
    }
    return ST_OK;
}

typedef struct Repair {
    Geom geom;
    bool by_structure, keeps_collapsed;
} Repair;

/* Returns the result of GEOS's MakeValid with these options, or NULL after a failure. */
static GEOSGeometry *repaired(Geos *g, const GEOSGeometry *input, const Repair *how)
{
    return GEOS(g, MakeValidBy, input, how->by_structure ? GEOS_MAKE_VALID_STRUCTURE : GEOS_MAKE_VALID_LINEWORK,
                how->keeps_collapsed);
}

static Status give_repaired(Geos *g, void *repair)
{
    const Repair *how = repair;
    GEOSGeometry *input = NULL;
    Geom result;
    TRY(geos_input(g, &how->geom, &input));
    TRY(geos_output(g, repaired(g, input, how), &result));
    if (how->geom.kind <= GEOM_POLYGON || result.kind > GEOM_POLYGON) {
        return geom_give(g->r, &result);
    }
    Geom multi = geom_like(&result, result.kind + (unsigned)GEOM_POLYGON);
    multi.parts = &result;
    multi.n = result.n > 0;
    return geom_give(g->r, &multi);
}

ROW_FN(make_valid)
{
    Repair how = {.keeps_collapsed = true};
    Geom geom;
    for (Str options = r->n_args > 1 ? row_str(r, 1) : STR_LIT(""), name, value;
         option_next(&options, &name, &value);) {
        const int option = option_place(name, "method keepcollapsed");
        const int choice = option_place(value, option == 0 ? "linework structure" : "false true");
        if (option < 0 || choice < 0) {
            return option_invalid(r->cx, name, value, "method=linework|structure and keepcollapsed=true|false");
        }
        *(option == 0 ? &how.by_structure : &how.keeps_collapsed) = choice == 1;
        TRY(ctx_work(r->cx, WORK_NODE));
    }
    TRY(geom_arg(r, 0, &geom));
    TRY(well_formed(r, &geom, false, &how.geom));
    return geos_run(r, give_repaired, &how);
}

/* ---- polygons whose coordinates are integers ---- */

/* Rounding the vertices that a repair adds can make new crossings. Snap rounding never does, but is far slower. */
enum { PLAIN_REPAIRS_MAX = 2 };

typedef struct GridRepair {
    Geom *geom;
    bool has_valid_parts, snaps, is_done;
} GridRepair;

static Vertex rounded(const void *unused, Vertex v)
{
    (void)unused;
    return (Vertex){.x = rint(v.x), .y = rint(v.y)};
}

static Status repair_on_grid(Geos *g, void *repair)
{
    GridRepair *p = repair;
    GEOSGeometry *input = NULL;
    TRY(geos_input(g, p->geom, &input));
    TRY(geos_answer(g, GEOS(g, isValidDetail, input, 0, NULL, NULL), &p->is_done));
    if (p->is_done) {
        return ST_OK;
    }
    /* A buffer of width 0 is the cheapest union. */
    GEOSGeometry *valid =
        p->has_valid_parts ? GEOS(g, Buffer, input, 0, 1) : repaired(g, input, &(Repair){.by_structure = true});
    if (p->snaps) {
        TRY(geos_own(g, valid));
        valid = GEOS(g, Geom_setPrecision, valid, 1, 0);
        p->is_done = true;
    }
    TRY(geos_output(g, valid, p->geom));
    return geom_map(g->r, p->geom, 0, rounded, NULL);
}

Status geos_repair_on_grid(RowCall *r, const Geom *g, Geom *out)
{
    GridRepair repair = {.geom = out};
    TRY(well_formed(r, g, false, out));
    for (unsigned n = 0; !repair.is_done; n++) {
        repair.has_valid_parts = n == 0 && g->kind == GEOM_MULTIPOLYGON;
        repair.snaps = n == PLAIN_REPAIRS_MAX;
        TRY(geos_run(r, repair_on_grid, &repair));
    }
    return ST_OK;
}

KERNEL_LIST(gis_validity_kernels, K("gis_validity", k_validity), K("gis_is_simple", k_is_simple),
            K("gis_is_ring", k_is_ring), K("gis_make_valid", k_make_valid))
