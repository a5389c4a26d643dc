/*
 * bind/ship/ship.h: bound statements and rows as bytes, for another Raft group of the cluster.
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

/*
 * Appends a statement; equal statements give equal bytes. 0A000 if it has a LOGICAL_REMOTE, a LOGICAL_ROUTE, a temporary table, a
 * scan of the past or WHERE CURRENT OF. Its `relations` must have all that the tree names, in any order and with any others, of
 * which temporary ones are left out; LogicalScan.held need not be right. `wanted` and `as` may be NULL. Column ids are below
 * next_column. Locations in the text and `split` do not travel.
 */
STATUS ship_put_statement(Ctx *cx, const LogicalStatement *s, StrBuf *out);
/*
 * As bind_statement: the result lives in cx->arena, and its relations are locked and held until logical_release. Uses
 * catalog, registry and facts of `env`. 08P01 if the bytes are malformed.
 */
STATUS ship_take_statement(Ctx *cx, const BindEnv *env, Str bytes, LogicalStatement **out);

/*
 * Can another Raft group compute this expression? Not if it contains, even in a sublink, something that
 * ship_put_statement refuses. Nor if it names a temporary function, type or collation of the view's session, or a
 * temporary relation by a constant of type regclass.
 */
STATUS ship_can_put_expr(Ctx *cx, CatView *v, const Expr *e, bool *out_can);
STATUS ship_can_put_type(Ctx *cx, CatView *v, const ValueType *type, bool *out_can);
STATUS ship_can_put_query(Ctx *cx, CatView *v, const LogicalQuery *q, bool *out_can);

/*
 * Only in builds with slow checks. If the environment has RDB_SHIP_ALL, replaces a statement by what comes of putting and taking
 * it, temporary objects included. After a failure *io_statement is still the caller's.
 */
STATUS ship_round_trip(Ctx *cx, const BindEnv *env, LogicalStatement **io_statement);

/*
 * The ship_take functions advance *io_bytes, and fail with 08P01 if the bytes are malformed. Strings may point into the
 * bytes.
 */
STATUS ship_put_params(Ctx *cx, const ValueType *types, const ExprParam *params, uint32_t n, StrBuf *out);
STATUS ship_take_params(Ctx *cx, const ValueType *types, uint32_t n, Str *io_bytes, ExprParam *out_params);

/*
 * Appends the selected rows of the first n_columns vectors, which have these types, column by column. The receiver may want
 * another representation of a numeric column, because its plan may differ.
 */
STATUS ship_put_chunk(Ctx *cx, const ValueType *types, uint32_t n_columns, const Chunk *chunk, StrBuf *out);
/*
 * The next chunk of the bytes, without a selection and in the representations of `types`. A CONSTANT vector stays one. It lives in
 * `arena` and the bytes, its capacity is its count (or 1), and it needs chunk_done only if the heaps of its vectors are used later.
 */
STATUS ship_take_chunk(Ctx *cx, Arena *arena, const ValueType *types, uint32_t n_columns, Str *io_bytes,
                       Chunk **out_chunk);

#endif
