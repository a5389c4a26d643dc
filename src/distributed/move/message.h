/*
 * distributed/move/message.h: the bytes of CALL_MOVE and CALL_PLACE. README.md has the formats. Private.
 */
#ifndef RDB_DISTRIBUTED_MOVE_MESSAGE_H
#define RDB_DISTRIBUTED_MOVE_MESSAGE_H

#include "distributed/move/rows.h"

enum { BATCH_BYTES = 1 << 20 }; /* a batch ends with the row that passes this */

/* Appends a number as 8 bytes. */
static inline void move_put(StrBuf *out, uint64_t number)
{
    strbuf_append(out, &number, sizeof number);
}

/* Bytes that are being decoded. After a read beyond the end `failed` stays set, and all reads give zeros. */
typedef struct MoveMessage {
    Str rest;
    bool failed;
} MoveMessage;

/* Takes the next `len` bytes. If there are too few, it sets m->failed and returns an empty string. */
Str move_take_bytes(MoveMessage *m, uint64_t len);

/* Takes the next 8-byte number. */
uint64_t move_take(MoveMessage *m);

/* Takes the next 8-byte number, and sets m->failed unless it fits in 32 bits. */
uint32_t move_take32(MoveMessage *m);

/* Fails with 08P01 unless the message has been read exactly to its end, without a failure. */
STATUS move_took_all(Ctx *cx, const MoveMessage *m);

/* Reports 08P01 for a malformed message. */
static inline Status move_malformed(Ctx *cx)
{
    (void)err_set(cx->err, ST_PROTOCOL_VIOLATION, "malformed message about shards that move");
    return ST_PROTOCOL_VIOLATION;
}

/* Appends a set of shards. */
void move_put_shards(StrBuf *out, const ShardSet *shards);

/* Takes a set of shards. */
void move_take_shards(MoveMessage *m, ShardSet *out_shards);

/* ---- batches: rows to insert and to delete, of any tables ---- */

typedef struct BatchEntry {
    Oid table;
    bool deletes;
    Str image; /* the values of the columns that are not dropped; equal rows have equal images */
} BatchEntry;

/* Appends the image of a row. The row is in physical order (CatColumn.physical), and has no overflow references. */
void row_image_put(StrBuf *out, const CatRelation *rel, const HeapValue *row);

/*
 * Decodes an image into a row in physical order. Strings point into the image, and dropped columns are left as they
 * are. Fails with 08P01 if it is malformed.
 */
STATUS row_image_take(Ctx *cx, const CatRelation *rel, Str image, HeapValue *out_row);

/* Appends an entry to a batch: the table, whether the row is deleted or inserted, and its image. */
void batch_entry_put(StrBuf *out, const CatRelation *rel, bool deletes, const HeapValue *row);

/* Takes the next entry of a batch. Its image points into the message. */
BatchEntry batch_entry_take(MoveMessage *m);

#endif
