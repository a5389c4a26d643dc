/*
 * types/snapshot.h: the types pg_snapshot and txid_snapshot.
 *
 * A value is its binary form: the number of running transactions (32 bits), then xmin, xmax and their ids in ascending
 * order (64 bits each), all big-endian.
 */
#ifndef RDB_TYPES_SNAPSHOT_H
#define RDB_TYPES_SNAPSHOT_H

#include "types/ops.h"

enum { OID_TXID_SNAPSHOT = 2970, OID_PG_SNAPSHOT = 5038 };

extern const TypeOps SNAPSHOT_OPS;

/* Builds a pg_snapshot value in `heap`. The n ids in `running` must be ascending, distinct and within [xmin, xmax). */
STATUS snapshot_value(Ctx *cx, uint64_t xmin, uint64_t xmax, const uint64_t *running, uint32_t n, Arena *heap,
                      StrView *out_value);

#endif
