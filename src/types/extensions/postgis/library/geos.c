/*
 * types/extensions/postgis/library/geos.c: runs GEOS under a statement's limits, and converts values for it.
 */
#include <errno.h>

#include "base/guard.h"
#include "base/host_poll.h"
#include "os/thread.h"
#include "types/extensions/postgis/library/library_int.h"

/* ---- limits ---- */

/* GEOS is less tested with failed allocations, so it gets this much to reach its next check for interrupts. */
enum { GRACE_BYTES = 4 << 20, GRACE_US = 300 * 1000 };

Status geos_number(Ctx *cx, const char *what, double *io)
{
    const double most = 1e40;
    if (!isfinite(*io)) {
        return GEOM_INVALID(cx, "%s must be finite", what);
    }
    if (fabs(*io) > most) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "%s must be between %g and %g", what, -most, most);
    }
    if (fabs(*io) < 1 / most) {
        *io = copysign(0, *io);
    }
    return ST_OK;
}

/* No other statement waits for the hold of geos_run, so it need not keep the host's code from running. */
static void poll_host(GeosMeter *meter)
{
    Geos *g = (Geos *)meter;
    host_poll.crew_holds++;
    g->stopped = ctx_interrupted(g->r->cx);
    host_poll.crew_holds--;
}

static Status charge_and_poll(Geos *g)
{
    GeosMeter *m = &g->meter;
    const Ctx *cx = g->r->cx;
    if (cx->intr != NULL && (atomic_load(cx->intr) & INTR_HOST_POLL) != 0 && host_poll.call != NULL) {
        g->plugin->geos_suspend(poll_host);
        TRY(g->stopped);
    }
    if (m->used_bytes > m->allowed_bytes) {
        const size_t more = (size_t)(m->used_bytes - m->allowed_bytes) + BUDGET_SMALL_BYTES / 2;
        if (!budget_charge(g->r->cx->budget, more)) {
            return ctx_nomem(g->r->cx, more);
        }
        m->allowed_bytes += (int64_t)more;
    }
    return ctx_poll(g->r->cx);
}

static bool must_stop(GeosMeter *meter, bool is_allocation)
{
    Geos *g = (Geos *)meter;
    const bool is_too_deep = !os_stack_ok(OS_STACK_RESERVE);
    if (g->stopped == ST_OK) {
        g->stopped = is_too_deep ? err_set(g->r->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL) : charge_and_poll(g);
        if (g->stopped == ST_OK) {
            return false;
        }
        g->stopped_us = os_monotonic_us();
    }
    return !g->is_converting && !(g->is_prepared && is_allocation) &&
           (!is_allocation || is_too_deep || meter->used_bytes > meter->allowed_bytes + GRACE_BYTES ||
            os_monotonic_us() > g->stopped_us + GRACE_US);
}

/* Says once in the log that large inputs cannot be stopped for certain. */
static void warn_of_missing_worker(void)
{
    static atomic_bool has_warned;
    const GuardOwner *session = guard_current_owner();
    if (session != NULL && session->log != NULL && !atomic_exchange(&has_warned, true)) {
        log_line(session->log, LOG_WARNING,
                 "rustdb-geos cannot be run or has another version, so GEOS computes large geometries in this process");
    }
}

static Status worker_error(Error *err, WorkerTrouble trouble, int number)
{
    if (trouble == WORKER_OUT_OF_STACK) {
        return err_set(err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    if (trouble == WORKER_NOT_STARTED) {
        errno = number;
        return err_set(err, ST_INSUFFICIENT_RESOURCES, "could not start a worker process for GEOS: %m");
    }
    const Status st = err_set(err, ST_EXTERNAL_ROUTINE_EXCEPTION, "the worker process for GEOS ended unexpectedly");
    if (number != 0) {
        err_detail(err, "It was terminated by signal %d.", number);
    }
    return st;
}

static void report_trouble(GeosMeter *meter, WorkerTrouble trouble, int number)
{
    Geos *g = (Geos *)meter;
    if (trouble == WORKER_UNAVAILABLE) {
        warn_of_missing_worker();
    } else if (g->stopped == ST_OK) {
        g->stopped = worker_error(g->r->cx->err, trouble, number);
    }
}

Status geos_run(RowCall *r, Status (*work)(Geos *g, void *arg), void *arg)
{
    Geos g = {.meter = {.must_stop = must_stop, .report = report_trouble}, .r = r};
    TRY(spatial_plugin(r->cx->err, &g.plugin));
    g.context = g.plugin->geos_enter(&g.meter);
    if (g.context == NULL) {
        return ctx_nomem(r->cx, sizeof g);
    }
    guard_hold(); /* A failed assertion must not jump over GEOS's frames, nor leave the meter set. */
    const Status st = work(&g, arg);
    guard_release();
    while (g.n_owned > 0) {
        GEOS(&g, Geom_destroy, g.owned[--g.n_owned]);
    }
    g.plugin->geos_leave(g.keeps_objects);
    budget_release(r->cx->budget, (size_t)g.meter.allowed_bytes);
    return g.stopped != ST_OK ? g.stopped : st;
}

Status geos_failure(Geos *g)
{
    TRY(g->stopped);
    if (strstr(g->meter.message, "bad_alloc") != NULL) {
        return ctx_nomem(g->r->cx, (size_t)g->meter.allowed_bytes);
    }
    const Status st = library_refusal(g->r->cx, "GEOS cannot process the geometry: ", g->meter.message);
    err_hint(g->r->cx->err, "ST_IsValidReason tells whether a geometry is invalid, and ST_MakeValid repairs it.");
    return st;
}

Status geos_own(Geos *g, GEOSGeometry *result)
{
    if (result == NULL) {
        return geos_failure(g);
    }
    ASSERT(g->n_owned < GEOS_OWNED_MAX);
    g->owned[g->n_owned++] = result;
    return g->stopped;
}

Status geos_answer(Geos *g, char answer, bool *out)
{
    *out = answer == 1;
    return answer == 0 || answer == 1 ? g->stopped : geos_failure(g);
}

/* ---- to GEOS ---- */

static const int GEOS_TYPES[GEOM_KINDS] = {-1,
                                           GEOS_POINT,
                                           GEOS_LINESTRING,
                                           GEOS_POLYGON,
                                           GEOS_MULTIPOINT,
                                           GEOS_MULTILINESTRING,
                                           GEOS_MULTIPOLYGON,
                                           GEOS_GEOMETRYCOLLECTION};

/*
 * Converts a point, line or ring to GEOS's form. The ordinates are copied, because GEOS needs them aligned. A line of
 * one vertex gets it twice.
 */
static Status make_vertices(Geos *g, const Geom *from, bool is_ring, GEOSGeometry **out)
{
    const ArenaMark mark = arena_mark(g->r->arena);
    const uint32_t n = from->kind == GEOM_LINE && from->n == 1 ? 2 : from->n;
    Geom copy = {.kind = GEOM_LINE, .dims = from->dims & GEOM_Z};
    TRY(geom_reserve(g->r, &copy, n));
    for (uint32_t i = 0; i < n; i++) {
        Vertex v = geom_vertex(from, i < from->n ? i : 0);
        if (!g->takes_any || (isfinite(v.x) && isfinite(v.y))) {
            TRY(geos_number(g->r->cx, "a coordinate", &v.x));
            TRY(geos_number(g->r->cx, "a coordinate", &v.y));
        }
        geom_add_vertex(&copy, v);
    }
    GEOSCoordSequence *vertices =
        GEOS(g, CoordSeq_copyFromBuffer, (const void *)copy.ordinates, n, copy.dims != 0, false);
    arena_rewind(g->r->arena, mark);
    *out = vertices == NULL           ? NULL
           : from->kind == GEOM_POINT ? GEOS(g, Geom_createPoint, vertices)
           : is_ring                  ? GEOS(g, Geom_createLinearRing, vertices)
                                      : GEOS(g, Geom_createLineString, vertices);
    return ST_OK;
}

static bool is_empty(const Geom *g)
{
    bool all_are = geom_has_parts(g) || g->n == 0;
    for (uint32_t i = 0; all_are && i < g->n && (i == 0 || g->kind != GEOM_POLYGON); i++) {
        all_are = is_empty(&g->parts[i]);
    }
    return all_are;
}

static Status make_node(Geos *g, const Geom *from, bool is_ring, GEOSGeometry **out);

/* Converts a polygon or collection to GEOS's form, without its empty parts. */
static Status make_parts(Geos *g, const Geom *from, GEOSGeometry **out)
{
    GEOSGeometry **parts = row_alloc(g->r, from->n, sizeof *parts);
    unsigned n = 0;
    if (parts == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (uint32_t i = 0; i < from->n; i++) {
        if (is_empty(&from->parts[i])) {
            continue;
        }
        const Status st = make_node(g, &from->parts[i], from->kind == GEOM_POLYGON, &parts[n]);
        if (st != ST_OK) {
            while (n > 0) {
                GEOS(g, Geom_destroy, parts[--n]);
            }
            return st;
        }
        n++;
    }
    *out = from->kind == GEOM_POLYGON ? GEOS(g, Geom_createPolygon, parts[0], parts + 1, n - 1)
                                      : GEOS(g, Geom_createCollection, GEOS_TYPES[from->kind], parts, n);
    return ST_OK;
}

static Status make_node(Geos *g, const Geom *from, bool is_ring, GEOSGeometry **out)
{
    TRY(g->stopped);
    if (from->kind <= GEOM_POLYGON && is_empty(from)) {
        *out = from->kind == GEOM_POINT  ? GEOS(g, Geom_createEmptyPoint)
               : from->kind == GEOM_LINE ? GEOS(g, Geom_createEmptyLineString)
                                         : GEOS(g, Geom_createEmptyPolygon);
    } else if (geom_has_parts(from)) {
        TRY(make_parts(g, from, out));
    } else {
        TRY(make_vertices(g, from, is_ring, out));
    }
    return *out != NULL ? ST_OK : geos_failure(g);
}

Status geos_make(Geos *g, const Geom *from, GEOSGeometry **out)
{
    g->srid = from->srid;
    g->result_dims |= from->dims & GEOM_Z;
    g->is_converting = true;
    const Status st = make_node(g, from, false, out);
    g->is_converting = false;
    return st;
}

Status geos_input(Geos *g, const Geom *from, GEOSGeometry **out)
{
    TRY(geos_make(g, from, out));
    return geos_own(g, *out);
}

/* ---- from GEOS ---- */

static Status read_vertices(Geos *g, const GEOSGeometry *from, Geom *io)
{
    const GEOSCoordSequence *vertices = GEOS(g, Geom_getCoordSeq, from);
    unsigned n = 0;
    if (vertices == NULL || !GEOS(g, CoordSeq_getSize, vertices, &n)) {
        return geos_failure(g);
    }
    TRY(geom_reserve(g->r, io, n));
    double *ordinates = (double *)(uintptr_t)io->ordinates;
    io->n = n;
    return GEOS(g, CoordSeq_copyToBuffer, vertices, ordinates, io->dims != 0, false) ? ST_OK : geos_failure(g);
}

/* Converts a GEOS geometry and its parts into *io, whose dims and SRID are already set. */
static Status read_node(Geos *g, const GEOSGeometry *from, Geom *io)
{
    const int type = GEOS(g, GeomTypeId, from);
    io->kind = GEOM_LINE; /* also for a ring */
    for (unsigned kind = GEOM_POINT; kind < GEOM_KINDS; kind++) {
        if (GEOS_TYPES[kind] == type) {
            io->kind = (uint8_t)kind;
        }
    }
    if (GEOS(g, isEmpty, from)) {
        return ST_OK;
    }
    if (!geom_has_parts(io)) {
        return read_vertices(g, from, io);
    }
    const bool has_rings = io->kind == GEOM_POLYGON;
    const int n = has_rings ? GEOS(g, GetNumInteriorRings, from) + 1 : GEOS(g, GetNumGeometries, from);
    TRY(geom_reserve(g->r, io, (size_t)n));
    for (int i = 0; i < n; i++) {
        const GEOSGeometry *part = !has_rings ? GEOS(g, GetGeometryN, from, i)
                                   : i == 0   ? GEOS(g, GetExteriorRing, from)
                                              : GEOS(g, GetInteriorRingN, from, i - 1);
        io->parts[io->n++] = geom_like(io, GEOM_ANY);
        TRY(read_node(g, part, &io->parts[i]));
        if (io->kind != GEOM_COLLECTION && io->parts[i].kind != geom_part_kind(io->kind)) {
            io->kind = GEOM_COLLECTION;
        }
    }
    return ST_OK;
}

Status geos_output(Geos *g, GEOSGeometry *result, Geom *out)
{
    TRY(geos_own(g, result));
    *out = (Geom){.dims = g->result_dims != 0 && GEOS(g, HasZ, result) == 1 ? GEOM_Z : 0, .srid = g->srid};
    return read_node(g, result, out);
}
