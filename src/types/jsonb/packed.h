/*
 * types/jsonb/packed.h: builds an array or object of very many members, which need far less memory as a *packed list*
 * than as JsonbMembers. In such a list each key and each value follows its length, which is a uint32_t. The list of an
 * object has keys and values by turns.
 */
#ifndef RDB_TYPES_JSONB_PACKED_H
#define RDB_TYPES_JSONB_PACKED_H

#include "types/jsonb/jsonb.h"

/* As jsonb_make for the members of `list`, which is shorter than 4 GB. The value is put into `heap`. */
STATUS jsonb_make_packed(FnCtx *fx, JsonbForm form, Str list, Arena *heap, Str *out);

#endif
