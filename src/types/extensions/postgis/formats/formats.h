/*
 * types/extensions/postgis/formats/formats.h: the readers and writers of the external forms.
 *
 * Readers put their result into r->arena, which they need in proportion to the input, whatever counts it claims. They
 * fail with 22P02 or 22P03, with 54000 beyond GEOM_DEPTH_MAX, and with 0A000 for curves and surfaces.
 */
#ifndef RDB_TYPES_POSTGIS_FORMATS_H
#define RDB_TYPES_POSTGIS_FORMATS_H

#include "types/array/record.h"
#include "types/extensions/postgis/geometry.h"

extern const TypeOps GEOMETRY_OPS, GEOGRAPHY_OPS, GEOM_BOX_OPS, SPHEROID_OPS;

/* ---- tokens.c. Each take_ function skips blanks, and advances *io only if it finds its token. ---- */

enum { DECIMALS_USUAL = 15 };

/*
 * Appends a coordinate as text, rounded to at most `decimals` decimal places. Very small and very large numbers get an
 * exponent.
 */
void put_ordinate(double v, int32_t decimals, StrBuf *out);

/* Appends n coordinates as put_ordinate does, separated by the character `between`. */
void put_ordinates(const Ordinate *v, size_t n, char between, int32_t decimals, StrBuf *out);

/* Consumes `text`, ignoring case, and returns whether it was there. */
bool take_text(Str *io, const char *text);

/* Consumes a floating-point number or NaN, and returns whether one was there. */
bool take_number(Str *io, double *out);

/*
 * Consumes the name of a geometry type, and sets *out_kind to its GeomKind. Returns ST_NOT_FOUND if there is none, and
 * fails with 0A000 for curves and surfaces.
 */
STATUS take_kind(Str *io, Error *err, unsigned *out_kind);

/* Consumes an optional Z, M or ZM, and returns its GEOM_Z and GEOM_M bits. */
unsigned take_dims(Str *io);

/* Fails with 0A000, saying that curves, triangles and polyhedral surfaces are not supported. */
Status geom_refuse_curves(Error *err);

/*
 * Appends an empty part to *io, growing its array as needed, for a reader to fill through *out_part. Fails with 54000
 * if `depth` is too great.
 */
STATUS geom_next_part(RowCall *r, Geom *io, unsigned depth, Geom **out_part);

/* Fails with 22023 if a line has only one vertex, or a ring is not closed or has fewer than four. */
STATUS geom_check_lines(Ctx *cx, const Geom *g);

/* ---- the forms ---- */

/* Parses WKT or hexadecimal WKB, either of which may have "SRID=n;" in front. */
STATUS wkt_read(RowCall *r, Str text, Geom *out);

/* Parses ISO or extended WKB. */
STATUS wkb_read(RowCall *r, Str bytes, Geom *out);

/* Parses a GeoJSON geometry. */
STATUS geojson_read(RowCall *r, Str text, Geom *out);

enum { WKB_EXTENDED = 1, WKB_BIG_ENDIAN = 2, WKB_HEX = 4 };

/* Appends the geometry as WKB. `form` has WKB_ flags; only the extended form includes the SRID. */
void wkb_write(const Geom *g, unsigned form, StrBuf *out);

/* Appends a geometry as GeoJSON, for its conversion to json. */
TypeOutFn geometry_to_json;

/*
 * Builds the name of a reference system in r->arena, such as "EPSG:4326" or its URN. It is empty if the SRID is
 * unknown. Without r->fx, every SRID is taken to be EPSG's.
 */
STATUS srid_name(RowCall *r, int32_t srid, bool is_urn, Str *out);

/*
 * Makes a parsed or cast geometry the call's result. It applies the SRID in the second argument, if there is one, and
 * converts to geography if that is the result type.
 */
STATUS geom_give_read(RowCall *r, Geom *g);

/* Reads argument i as a geometry, and parses it if the argument's type is text. */
STATUS geom_or_text_arg(RowCall *r, unsigned i, Geom *out);

/* A record as a feature. Each field has its name. */
typedef struct RowFeature {
    RecordField *fields, *geometry;
    uint32_t n;
    Geom geom; /* empty if it is NULL */
} RowFeature;

/*
 * Splits a record into its fields, and reads the geometry in the field `geometry_name`, or in the first spatial field
 * if that name is empty. Fails with 22023 if there is none.
 */
STATUS feature_read(RowCall *r, const ValueType *t, const void *record, Str geometry_name, RowFeature *out);

/* Returns the integer argument i, or `otherwise` if it is missing or NULL. */
static inline int32_t row_i32_or(const RowCall *r, unsigned i, int32_t otherwise)
{
    return i < r->n_args && r->args[i] != NULL ? row_i32(r, i) : otherwise;
}

/* Returns the text argument i, or `otherwise` if it is missing or NULL. */
static inline Str row_str_or(const RowCall *r, unsigned i, const char *otherwise)
{
    return i < r->n_args && r->args[i] != NULL ? row_str(r, i) : str_from(otherwise);
}

#endif
