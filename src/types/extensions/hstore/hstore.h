/*
 * types/extensions/hstore/hstore.h: hstore: a set of keys with a text or NULL for each.
 *
 * Key idea: a value is stored as a jsonb object (jsonb.h) whose members are strings or null. jsonb sorts keys as hstore
 * shows them, by length and then by bytes, and its kernels serve for look-up, containment, merging and deletion.
 */
#ifndef RDB_TYPES_EXTENSIONS_HSTORE_H
#define RDB_TYPES_EXTENSIONS_HSTORE_H

#include "types/extensions/extension.h"
#include "types/jsonb/jsonb.h"

enum { OID_HSTORE = EXTENSION_OID(EXTENSION_hstore, BLOCK_TYPES, 0) };
extern const TypeOps HSTORE_OPS;

/* Returns the text of a member's jsonb value. The result's p is NULL if the value is null or the member is missing. */
static inline Str hstore_text(Str member)
{
    return member.p != NULL && jsonb_form(member) == JSONB_STRING ? jsonb_string(member) : (Str){NULL, 0};
}

/* Adds a pair; value.p NULL is NULL. A key whose p is NULL fails with 22004. */
STATUS hstore_add(FnCtx *fx, JsonbMembers *m, Str key, Str value);
/* Builds an hstore of the pairs in fx->arena, reordering them. Of equal keys the first wins. */
STATUS hstore_make(FnCtx *fx, JsonbMembers *m, Str *out);
TypeOutFn hstore_to_json;
extern const TypeSubscript HSTORE_SUBSCRIPT;

/* Produces the rows of svals: the values of the hstore in values[0]. */
Status hstore_values_rows(FnCtx *fx, SrfState *state, const void *const *values);
/* Produces the rows of each: the keys and values of the hstore in values[0]. */
Status hstore_each_rows(FnCtx *fx, SrfState *state, const void *const *values);

#endif
