/*
 * types/json/json_exact.h: values as JSON for a client, which must be able to send them back unchanged.
 *
 * They are written as to_json writes them, except for a geometry, which to_json rounds and strips of M as PostGIS does.
 */
#ifndef RDB_TYPES_JSON_JSON_EXACT_H
#define RDB_TYPES_JSON_JSON_EXACT_H

#include "types/func.h"

/* Appends a value that is not NULL. */
STATUS json_put_exact(FnCtx *fx, const ValueType *t, const void *v, StrBuf *out);

/* Returns whether `t` is PostGIS's geometry, or an array of it. */
bool type_holds_geometry(const ValueType *t);

/*
 * Appends a geometry as GeoJSON with all its digits. One that GeoJSON cannot hold, because it has M or a coordinate that
 * is not finite, becomes a string with its text.
 */
STATUS geometry_to_exact_json(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb);

#endif
