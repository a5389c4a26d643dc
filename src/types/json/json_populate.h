/*
 * types/json/json_populate.h: a JSON object as a row, for callers outside of the module's kernels.
 */
#ifndef RDB_TYPES_JSON_JSON_POPULATE_H
#define RDB_TYPES_JSON_JSON_POPULATE_H

#include "types/func.h"

/* Computes jsonb_populate_record(base, json) in fx->arena, with the types of fx->call; each argument may be NULL. The
 * fields are read as their base types, so the caller has to check their domains. */
STATUS json_populate_unchecked(FnCtx *fx, const StrView *base, const void *json, StrView *out_record);

#endif
