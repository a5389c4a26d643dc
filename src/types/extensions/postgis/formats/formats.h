/*
 * types/extensions/postgis/formats/formats.h: the readers and writers of the external forms.
 *
 * Readers put their result into r->arena, which they need in proportion to the input, whatever counts it claims. They fail
 * with 22P02 or 22P03, with 54000 beyond GEOM_DEPTH_MAX, and with 0A000 for curves and surfaces.
 */
#ifndef RDB_TYPES_POSTGIS_FORMATS_H
#define RDB_TYPES_POSTGIS_FORMATS_H

#include "types/array/record.h"
#include "types/extensions/postgis/geometry.h"

extern const TypeOps GEOMETRY_OPS, GEOGRAPHY_OPS, GEOM_BOX_OPS, SPHEROID_OPS;

/* ---- tokens.c. Each take_ skips blanks, and moves *io only behind what it has found. ---- */

enum { DECIMALS_USUAL = 15 };
void put_ordinate(double v, int32_t decimals, StrBuf *out);
void put_ordinates(const Ordinate *v, size_t n, char between, int32_t decimals, StrBuf *out);
bool take_text(Str *io, const char *text); /* in any case */
bool take_number(Str *io, double *out);
STATUS take_kind(Str *io, Error *err, unsigned *out_kind); /* ST_NOT_FOUND, or 0A000 */
unsigned take_dims(Str *io);                               /* Z, M, ZM or nothing */
Status geom_refuse_curves(Error *err);
/* For a reader that is about to read a part at this depth. It adds room as needed, and *out_part is an empty part. */
STATUS geom_next_part(RowCall *r, Geom *io, unsigned depth, Geom **out_part);
/* 22023 unless each line has two vertices, and each ring is closed and has four. */
STATUS geom_check_lines(Ctx *cx, const Geom *g);

/* ---- the forms ---- */

STATUS wkt_read(RowCall *r, Str text, Geom *out);  /* also with SRID=n; in front, and hexadecimal WKB */
STATUS wkb_read(RowCall *r, Str bytes, Geom *out); /* ISO or extended */
STATUS geojson_read(RowCall *r, Str text, Geom *out);

enum { WKB_EXTENDED = 1, WKB_BIG_ENDIAN = 2, WKB_HEX = 4 };
void wkb_write(const Geom *g, unsigned form, StrBuf *out);
TypeOutFn geometry_to_json;
/* "EPSG:4326" or its URN, in r->arena; empty if the SRID is not known. Without r->fx, each SRID is EPSG's. */
STATUS srid_name(RowCall *r, int32_t srid, bool is_urn, Str *out);
/* Gives a value that a function has read or cast, as its result type and the SRID in its second argument want. */
STATUS geom_give_read(RowCall *r, Geom *g);
/* geom_arg for a function that also has an overload of text. */
STATUS geom_or_text_arg(RowCall *r, unsigned i, Geom *out);

/* A record as a feature. Each field has its name. */
typedef struct RowFeature {
    RecordField *fields, *geometry;
    uint32_t n;
    Geom geom; /* empty if it is NULL */
} RowFeature;
/* An empty name takes the first spatial field. 22023 if there is none. */
STATUS feature_read(RowCall *r, const ValueType *t, const void *record, Str geometry_name, RowFeature *out);

/* For an argument that may be missing or NULL. */
static inline int32_t row_i32_or(const RowCall *r, unsigned i, int32_t otherwise)
{
    return i < r->n_args && r->args[i] != NULL ? row_i32(r, i) : otherwise;
}

static inline Str row_str_or(const RowCall *r, unsigned i, const char *otherwise)
{
    return i < r->n_args && r->args[i] != NULL ? row_str(r, i) : str_from(otherwise);
}

#endif
