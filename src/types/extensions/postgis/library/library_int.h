/*
 * types/extensions/postgis/library/library_int.h: what the files of the folder share. Private.
 */
#ifndef RDB_TYPES_POSTGIS_LIBRARY_INT_H
#define RDB_TYPES_POSTGIS_LIBRARY_INT_H

#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/library/plugin/abi.h"

/* ---- load.c ---- */

/* Loads the plug-in, once for the process. */
STATUS spatial_plugin(Error *err, const SpatialPlugin **out);
/* 22023 with a library's words, which may have any bytes. */
Status library_refusal(Ctx *cx, const char *prefix, char *message);

/* ---- geos.c ---- */

enum { GEOS_OWNED_MAX = 6 };

/* One piece of work in GEOS. */
typedef struct Geos {
    GeosMeter meter;
    RowCall *r;
    const SpatialPlugin *plugin;
    GEOSContextHandle_t context;
    Status stopped; /* why GEOS must stop; it stays set, because GEOS hides some failures */
    int64_t stopped_us;
    bool is_converting;  /* GEOS is not stopped meanwhile: it would lose the parts that it is given */
    bool is_prepared;    /* only its checks may stop it: a prepared test crashes if an allocation fails */
    bool takes_any;      /* coordinates need not be finite */
    uint8_t result_dims; /* GEOM_Z if an input has it */
    int32_t srid;
    GEOSGeometry *owned[GEOS_OWNED_MAX];
    unsigned n_owned;
} Geos;

#define GEOS(g, function, ...) ((g)->plugin->function((g)->context, ##__VA_ARGS__))

/*
 * Every coordinate and length passes here: where its products overflow or vanish, GEOS loops or frees a block twice.
 * A tiny number becomes 0. 22023 if it is not finite, and 54000 if it is huge.
 */
STATUS geos_number(Ctx *cx, const char *what, double *io);
/* Runs `work` under the statement's interrupts and budget, and frees the geometries that it owns. */
STATUS geos_run(RowCall *r, Status (*work)(Geos *g, void *arg), void *arg);
/* The error after a function of GEOS has failed. */
Status geos_failure(Geos *g);
/* Takes over what a function of GEOS has returned; NULL is its failure. */
STATUS geos_own(Geos *g, GEOSGeometry *result);
/* Likewise for the answer of a predicate. */
STATUS geos_answer(Geos *g, char answer, bool *out);
/* GEOS's form, without M and without empty parts, on which GEOS crashes. The caller frees the result of geos_make. */
STATUS geos_make(Geos *g, const Geom *from, GEOSGeometry **out);
STATUS geos_input(Geos *g, const Geom *from, GEOSGeometry **out);
/* geos_own, and then our form of it in r->arena. */
STATUS geos_output(Geos *g, GEOSGeometry *result, Geom *out);

/* ---- arguments.c ---- */

/* A geometry, a geography or the text of a geometry. */
STATUS shape_arg(RowCall *r, unsigned i, Geom *out);
/* Takes the next of "name=value name=value". False at the end. */
bool option_next(Str *io_options, Str *out_name, Str *out_value);
/* The place of the word in a list such as "a b c", in any case; -1 = it is not there. */
int option_place(Str word, const char *list);
Status option_invalid(Ctx *cx, Str name, Str value, const char *hint);

/* ---- systems.c ---- */

/* The definitions of the system, as SpatialPlugin.create takes them, in r->arena. 22023: it is not known. */
STATUS srid_definitions(RowCall *r, int32_t srid, const char **out);

/* ---- transform.c ---- */

/* Leaves the SRID as it is. */
STATUS transform_between(RowCall *r, const char *from, const char *to, Geom *io);

/* ---- plane.c ---- */

/* Projects n geographies onto a plane that suits them, in metres, and gives its definition. */
STATUS plane_enter(RowCall *r, Geom *io_all, unsigned n, const char **out_plane);
STATUS plane_leave(RowCall *r, const char *plane, Geom *io);

#endif
