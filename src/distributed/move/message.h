/*
 * distributed/move/message.h: the bytes of CALL_MOVE and CALL_PLACE. README.md has the formats. Private.
 */
#ifndef RDB_DISTRIBUTED_MOVE_MESSAGE_H
#define RDB_DISTRIBUTED_MOVE_MESSAGE_H

#include "distributed/move/rows.h"

enum { BATCH_BYTES = 1 << 20 }; /* a batch ends with the row that passes this */

static inline void move_put(StrBuf *out, uint64_t number)
{
    strbuf_append(out, &number, sizeof number);
}

/* Bytes that are being decoded. After a read beyond the end `failed` stays set, and all reads give zeros. */
typedef struct MoveMessage {
    Str rest;
    bool failed;
} MoveMessage;

Str move_take_bytes(MoveMessage *m, uint64_t len);
uint64_t move_take(MoveMessage *m);
uint32_t move_take32(MoveMessage *m);
/* 08P01 unless all bytes were taken, and no more. */
STATUS move_took_all(Ctx *cx, const MoveMessage *m);

static inline Status move_malformed(Ctx *cx)
{
    (void)err_set(cx->err, ST_PROTOCOL_VIOLATION, "malformed message about shards that move");
    return ST_PROTOCOL_VIOLATION;
}

void move_put_shards(StrBuf *out, const ShardSet *shards);
void move_take_shards(MoveMessage *m, ShardSet *out_shards);

/* ---- batches: rows to insert and to delete, of any tables ---- */

typedef struct BatchEntry {
    Oid table;
    bool deletes;
    Str image; /* the values of the columns that are not dropped; equal rows have equal images */
} BatchEntry;

/* Rows are physical (CatColumn.physical), and have no overflow references. */
void row_image_put(StrBuf *out, const CatRelation *rel, const HeapValue *row);
/* Strings point into the image. Dropped columns are left as they are. 08P01. */
STATUS row_image_take(Ctx *cx, const CatRelation *rel, Str image, HeapValue *out_row);
void batch_entry_put(StrBuf *out, const CatRelation *rel, bool deletes, const HeapValue *row);
BatchEntry batch_entry_take(MoveMessage *m);

#endif
