/*
 * bind/ship/ship.h: serialization of bound statements and rows for another Raft group of the cluster. To *put* is to
 * serialize, and to *take* is to deserialize.
 *
 * Key idea: all groups have the same catalog with the same OIDs. So a logical tree is sent with OIDs in place of its
 * pointers, and the receiver binds no name again: the sender has settled views, policies, defaults and privileges.
 * Values are sent in their physical form.
 */
#ifndef RDB_BIND_SHIP_SHIP_H
#define RDB_BIND_SHIP_SHIP_H

#include "bind/bind.h"
#include "expr/eval.h"

enum { SHIP_FORMAT = 1 }; /* the version of this format, on which nodes must agree */

/*
 * Appends a statement; equal statements give equal bytes. 0A000 if it has a LOGICAL_REMOTE, a LOGICAL_ROUTE, a
 * temporary table, a scan of the past or WHERE CURRENT OF. Its `relations` must have all that the tree names, in any
 * order and with any others, of which temporary ones are left out; LogicalScan.held need not be right. `wanted` and
 * `as` may be NULL. Column ids are below next_column. Locations in the text and `split` do not travel.
 */
STATUS ship_put_statement(Ctx *cx, const LogicalStatement *s, StrBuf *out);

/*
 * Deserializes a statement. As with bind_statement, the result lives in cx->arena, and its relations are locked and
 * held until logical_release. Uses the catalog, registry and facts of `env`. Fails with 08P01 if the bytes are
 * malformed.
 */
STATUS ship_take_statement(Ctx *cx, const BindEnv *env, Str bytes, LogicalStatement **out);

/*
 * Sets *out_can to whether another Raft group can compute the expression. It cannot if the expression contains, even in
 * a sublink, something that ship_put_statement refuses. Nor can it if the expression names a temporary function, type
 * or collation of the view's session, or a temporary relation by a regclass constant.
 */
STATUS ship_can_put_expr(Ctx *cx, CatView *v, const Expr *e, bool *out_can);

/* Sets *out_can to whether the type can be sent to another group, that is, whether it involves no temporary object. */
STATUS ship_can_put_type(Ctx *cx, CatView *v, const ValueType *type, bool *out_can);

/* Sets *out_can to whether another group can run the query, by the rules of ship_can_put_expr. */
STATUS ship_can_put_query(Ctx *cx, CatView *v, const LogicalQuery *q, bool *out_can);

/*
 * Replaces a statement by the result of serializing and deserializing it, temporary objects included, if the
 * environment has RDB_SHIP_ALL. It is only for builds with slow checks. After a failure the caller still owns
 * *io_statement.
 */
STATUS ship_round_trip(Ctx *cx, const BindEnv *env, LogicalStatement **io_statement);

/* Appends the values of `n` parameters, which have these types. Fails for a reference to a long value. */
STATUS ship_put_params(Ctx *cx, const ValueType *types, const ExprParam *params, uint32_t n, StrBuf *out);

/*
 * Reads `n` parameter values and advances *io_bytes. Strings may point into the bytes. Fails with 08P01 if the bytes
 * are malformed.
 */
STATUS ship_take_params(Ctx *cx, const ValueType *types, uint32_t n, Str *io_bytes, ExprParam *out_params);

/*
 * Appends the selected rows of the first n_columns vectors, which have these types, column by column. The receiver may
 * want another representation of a numeric column, because its plan may differ.
 */
STATUS ship_put_chunk(Ctx *cx, const ValueType *types, uint32_t n_columns, const Chunk *chunk, StrBuf *out);

/*
 * Reads the next chunk and advances *io_bytes. Fails with 08P01 if the bytes are malformed. The chunk has no selection
 * and the representations of `types`; a CONSTANT vector stays one. It lives in `arena` and the bytes, its capacity is
 * its count (or 1), and it needs chunk_done only if the heaps of its vectors are used later.
 */
STATUS ship_take_chunk(Ctx *cx, Arena *arena, const ValueType *types, uint32_t n_columns, Str *io_bytes,
                       Chunk **out_chunk);

#endif
