/*
 * types/extensions/postgis/library/transform.c: ST_Transform, and the spheroid of a reference system.
 */
#include "types/extensions/postgis/library/library_int.h"

/* PROJ does not survive a failed allocation, so the statement must have CREATION_BYTES to spare beforehand. */
enum { CREATION_BYTES = 3 << 20, DEFINITION_BYTES_MAX = 8192 };

/* A transformation that is taken from the plug-in's pool. */
typedef struct Borrowed {
    const SpatialPlugin *plugin;
    Transformation *transformation; /* NULL = none */
    int32_t from, to;               /* if it is between SRIDs */
} Borrowed;

static Status borrow(Ctx *cx, const char *from, const char *to, Borrowed *io)
{
    char message[SPATIAL_MESSAGE_BYTES];
    TRY(spatial_plugin(cx->err, &io->plugin));
    io->transformation = io->plugin->find(from, to);
    if (io->transformation != NULL) {
        return ST_OK;
    }
    TRY(ctx_poll(cx));
    if (!budget_charge(cx->budget, CREATION_BYTES)) {
        return ctx_nomem(cx, CREATION_BYTES);
    }
    io->transformation = io->plugin->create(from, to, message);
    budget_release(cx->budget, CREATION_BYTES);
    return io->transformation != NULL ? ST_OK : library_refusal(cx, "", message);
}

static void give_back(Borrowed *b)
{
    if (b->transformation != NULL) {
        b->plugin->release(b->transformation);
    }
    *b = (Borrowed){0};
}

/*
 * Transforms every vertex of *io with a borrowed transformation. Fails with 22023 for one that cannot be transformed.
 */
static Status apply(RowCall *r, const Borrowed *b, Geom *io)
{
    const Geom from = *io;
    io->n = 0;
    TRY(geom_reserve(r, io, from.n));
    for (uint32_t i = 0; i < from.n; i++) {
        if (geom_has_parts(io)) {
            io->parts[io->n++] = from.parts[i];
            TRY(apply(r, b, &io->parts[i]));
            continue;
        }
        const Vertex v = geom_vertex(&from, i);
        double xyz[] = {v.x, v.y, v.z};
        char message[SPATIAL_MESSAGE_BYTES];
        if (!isfinite(v.x) || !isfinite(v.y)) {
            return GEOM_INVALID(r->cx, "the geometry has a coordinate that is not finite");
        }
        if (!b->plugin->transform(b->transformation, xyz, message)) {
            return GEOM_INVALID(r->cx, "could not transform the point (%g %g): %s", v.x, v.y, message);
        }
        geom_add_vertex(io, (Vertex){xyz[0], xyz[1], xyz[2], v.m});
        TRY(ctx_work(r->cx, WORK_NODE));
    }
    return ST_OK;
}

Status transform_between(RowCall *r, const char *from, const char *to, Geom *io)
{
    Borrowed b = {0};
    TRY(borrow(r->cx, from, to, &b));
    const Status st = apply(r, &b, io);
    give_back(&b);
    return st;
}

/* Transforms *io to the system `srid`, and sets its SRID. *io_kept stays borrowed, for the next geometry. */
static Status transform_to_srid(RowCall *r, Borrowed *io_kept, Geom *io, int32_t srid)
{
    if (io->srid == srid && srid != SRID_UNKNOWN) {
        return ST_OK;
    }
    if (io_kept->transformation == NULL || io_kept->from != io->srid || io_kept->to != srid) {
        const char *from = NULL, *to = NULL;
        give_back(io_kept);
        TRY(srid_definitions(r, io->srid, &from));
        TRY(srid_definitions(r, srid, &to));
        *io_kept = (Borrowed){.from = io->srid, .to = srid};
        TRY(borrow(r->cx, from, to, io_kept));
    }
    TRY(apply(r, io_kept, io));
    return geom_set_srid(r->cx, io, srid);
}

Status geom_transform(RowCall *r, Geom *io, int32_t srid)
{
    Borrowed b = {0};
    const Status st = transform_to_srid(r, &b, io, srid);
    give_back(&b);
    return st;
}

Status srid_find_spheroid(RowCall *r, int32_t srid, Spheroid *out)
{
    const char *system = NULL;
    Borrowed b = {0};
    if (srid == SRID_WGS84 || srid == SRID_UNKNOWN) {
        *out = SPHEROID_WGS84;
        return ST_OK;
    }
    TRY(srid_definitions(r, srid, &system));
    TRY(borrow(r->cx, system, "", &b));
    b.plugin->ellipsoid(b.transformation, &out->radius, &out->flattening);
    give_back(&b);
    return ST_OK;
}

Status srid_spheroid(RowCall *r, int32_t srid, Spheroid *out)
{
    TRY(srid_find_spheroid(r, srid, out));
    return out->radius > 0 ? ST_OK : GEOM_INVALID(r->cx, "SRID %d has no longitudes and latitudes", srid);
}

/* ---- kernels ---- */

static Status transform_row(RowCall *r)
{
    Geom geom;
    TRY(geom_arg(r, 0, &geom));
    TRY(transform_to_srid(r, *r->fx->site, &geom, row_i32(r, 1)));
    return geom_give(r, &geom);
}

/* It borrows once for a batch, so that parallel workers seldom meet at the pool, and idle sessions hold nothing. */
KERNEL_FN(k_transform)
{
    Borrowed kept = {0};
    void *of_batch = &kept, **site = fx->site;
    fx->site = &of_batch;
    const Status st = row_run(transform_row, fx, args, sel, n, out);
    fx->site = site;
    give_back(&kept);
    return st;
}

static Status definition_arg(RowCall *r, unsigned i, const char **out)
{
    const Str text = row_str(r, i);
    if (text.len == 0 || text.len > DEFINITION_BYTES_MAX || memchr(text.p, '\f', text.len) != NULL) {
        return GEOM_INVALID(r->cx, "the definition of a reference system must have 1 to %d bytes, and no form feed",
                            DEFINITION_BYTES_MAX);
    }
    *out = arena_strndup(r->arena, text.p, text.len);
    return *out != NULL ? ST_OK : ctx_nomem(r->cx, text.len);
}

ROW_FN(transform_by_text)
{
    const unsigned last = r->n_args - 1;
    const char *from = NULL, *to = NULL;
    Geom geom;
    TRY(geom_arg(r, 0, &geom));
    if (last == 1) {
        TRY(srid_definitions(r, geom.srid, &from));
    } else {
        TRY(definition_arg(r, 1, &from));
    }
    if (r->fx->call->args[last].oid == OID_INT4) {
        TRY(geom_set_srid(r->cx, &geom, row_i32(r, last)));
        TRY(srid_definitions(r, geom.srid, &to));
    } else {
        geom.srid = SRID_UNKNOWN;
        TRY(definition_arg(r, last, &to));
    }
    TRY(transform_between(r, from, to, &geom));
    return geom_give(r, &geom);
}

KERNEL_LIST(gis_transform_kernels, K("gis_transform", k_transform), K("gis_transform_by_text", k_transform_by_text))
