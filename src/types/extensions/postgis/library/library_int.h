/*
 * types/extensions/postgis/library/library_int.h: what the files of the folder share. Private.
 */
#ifndef RDB_TYPES_POSTGIS_LIBRARY_INT_H
#define RDB_TYPES_POSTGIS_LIBRARY_INT_H

#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/library/plugin/abi.h"

/* ---- load.c ---- */

/* Returns the plug-in's table of functions in *out. The first call in the process loads the plug-in. */
STATUS spatial_plugin(Error *err, const SpatialPlugin **out);

/*
 * Fails with 22023, with `prefix` and a library's message. That may have any bytes; unprintable ones are overwritten
 * with spaces.
 */
Status library_refusal(Ctx *cx, const char *prefix, char *message);

/* ---- geos.c ---- */

enum { GEOS_OWNED_MAX = 6 };

/* The state of one geos_run. */
typedef struct Geos {
    GeosMeter meter;
    RowCall *r;
    const SpatialPlugin *plugin;
    GEOSContextHandle_t context;
    Status stopped; /* why GEOS must stop; it stays set, because GEOS hides some failures */
    int64_t stopped_us;
    bool is_converting;  /* GEOS is not stopped meanwhile: it would lose the parts that it is given */
    bool is_prepared;    /* only its checks may stop it: a prepared test crashes if an allocation fails */
    bool keeps_objects;  /* geometries that this run has made outlive it */
    bool takes_any;      /* coordinates need not be finite */
    uint8_t result_dims; /* GEOM_Z if an input has it */
    int32_t srid;
    GEOSGeometry *owned[GEOS_OWNED_MAX];
    unsigned n_owned;
} Geos;

#define GEOS(g, function, ...) ((g)->plugin->function((g)->context, ##__VA_ARGS__))

/*
 * Checks a coordinate or length before GEOS gets it, and rounds a tiny one to 0. GEOS loops or frees a block twice
 * where products overflow or vanish. Fails with 22023 if the number is not finite, and with 54000 if it is huge.
 */
STATUS geos_number(Ctx *cx, const char *what, double *io);

/*
 * Calls `work` with a GEOS context, under the statement's interrupts and memory budget. Afterwards it frees the
 * geometries that were passed to geos_own, and all that GEOS has lost. So no object of GEOS may outlive the call,
 * unless `work` sets g->keeps_objects. Calls do not nest.
 */
STATUS geos_run(RowCall *r, Status (*work)(Geos *g, void *arg), void *arg);

/*
 * Sets and returns the error after a GEOS function has failed: the interrupt that stopped it, out of memory, or 22023
 * with GEOS's message.
 */
Status geos_failure(Geos *g);

/*
 * Registers a geometry that GEOS has returned, to be freed at the end of geos_run. If it is NULL, this fails with
 * GEOS's error.
 */
STATUS geos_own(Geos *g, GEOSGeometry *result);

/* Converts the return value of a GEOS predicate to *out, or fails with GEOS's error if it signals one. */
STATUS geos_answer(Geos *g, char answer, bool *out);

/*
 * Converts a geometry to GEOS's form, without M and without empty parts, on which GEOS crashes. The caller frees the
 * result.
 */
STATUS geos_make(Geos *g, const Geom *from, GEOSGeometry **out);

/* Converts a geometry as geos_make does, and has geos_run free the result. */
STATUS geos_input(Geos *g, const Geom *from, GEOSGeometry **out);

/* Converts a geometry that GEOS has returned to a Geom in r->arena, after passing it to geos_own. */
STATUS geos_output(Geos *g, GEOSGeometry *result, Geom *out);

/* ---- arguments.c ---- */

/* Reads argument i, which is a geometry, a geography or the text of a geometry. */
STATUS shape_arg(RowCall *r, unsigned i, Geom *out);

/* Removes the next option from a list "name=value name=value", and returns its two parts. Returns false at the end. */
bool option_next(Str *io_options, Str *out_name, Str *out_value);

/* Returns the index of `word` in a space-separated list, ignoring case, or -1 if it is not there. */
int option_place(Str word, const char *list);

/* Fails with 22023 for an invalid option. `hint` lists the valid ones. */
Status option_invalid(Ctx *cx, Str name, Str value, const char *hint);

/* ---- systems.c ---- */

/*
 * Looks up the definitions of a reference system, as SpatialPlugin.create takes them, in r->arena. Fails with 22023 if
 * the SRID is unknown.
 */
STATUS srid_definitions(RowCall *r, int32_t srid, const char **out);

/* ---- transform.c ---- */

/*
 * Transforms the coordinates of *io between two reference systems that are given by their definitions. It leaves the
 * SRID as it is.
 */
STATUS transform_between(RowCall *r, const char *from, const char *to, Geom *io);

/* ---- plane.c ---- */

/*
 * Projects n > 0 geographies in place onto a plane that suits their extent, in metres. *out_plane is the definition of
 * that projection.
 */
STATUS plane_enter(RowCall *r, Geom *io_all, unsigned n, const char **out_plane);

/* Transforms *io from the projection of plane_enter back to a geography of its SRID. */
STATUS plane_leave(RowCall *r, const char *plane, Geom *io);

#endif
