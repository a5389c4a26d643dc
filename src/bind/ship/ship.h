/*
 * bind/ship/ship.h: bound statements and rows as bytes, for another group of the cluster.
 *
 * Key idea: all groups have the same catalog with the same OIDs. So a logical tree travels with OIDs in place of its pointers,
 * and the receiver binds no name again: views, policies, defaults and privileges were settled by the sender. Values travel in
 * their physical form.
 */
#ifndef RDB_BIND_SHIP_SHIP_H
#define RDB_BIND_SHIP_SHIP_H

#include "bind/bind.h"
#include "expr/eval.h"

enum { SHIP_FORMAT = 1 }; /* a term of the peers */

/* Appends a statement that has no LOGICAL_REMOTE, LOGICAL_ROUTE, temporary table or scan of the past. */
STATUS ship_put_statement(Ctx *cx, const LogicalStatement *s, StrBuf *out);
/*
 * As bind_statement: the result lives in cx->arena, and its relations are locked and held until logical_release. Uses
 * catalog, registry and facts of `env`. 08P01 if the bytes are malformed.
 */
STATUS ship_take_statement(Ctx *cx, const BindEnv *env, Str bytes, LogicalStatement **out);

/* Takes advance *io_bytes, and fail with 08P01 if they are malformed. Strings may point into the bytes. */
STATUS ship_put_params(Ctx *cx, const ValueType *types, const ExprParam *params, uint32_t n, StrBuf *out);
STATUS ship_take_params(Ctx *cx, const ValueType *types, uint32_t n, Str *io_bytes, ExprParam *out_params);

/*
 * Appends the selected rows of the first n_columns vectors, which have these types, column by column. The receiver may want
 * another representation of a numeric column, because its plan may differ.
 */
STATUS ship_put_chunk(Ctx *cx, const ValueType *types, uint32_t n_columns, const Chunk *chunk, StrBuf *out);
/* The next chunk of the bytes, without a selection and in the representations of `types`. It lives in `arena`. */
STATUS ship_take_chunk(Ctx *cx, Arena *arena, const ValueType *types, uint32_t n_columns, Str *io_bytes,
                       Chunk **out_chunk);

#endif
