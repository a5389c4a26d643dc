/*
 * contrib/postgres_fdw/row_queue.h: the rows of one fetch, as the bodies of their messages. Private.
 *
 * Nobody knows how long the next rows are, so those beyond a few megabytes wait in a temporary file. All rows are added
 * before the first is taken.
 */
#ifndef RDB_CONTRIB_POSTGRES_FDW_ROW_QUEUE_H
#define RDB_CONTRIB_POSTGRES_FDW_ROW_QUEUE_H

#include "session/services.h"

typedef struct RowQueue {
    Session *session;
    uint64_t n_rows; /* that have not been taken */
    StrBuf memory;   /* each row behind its length */
    size_t at;       /* of the next row there */
    TempFile *file;  /* NULL until it is needed */
    uint64_t written_bytes, read_bytes;
} RowQueue;

void row_queue_init(RowQueue *q, Session *s);
void row_queue_clear(RowQueue *q);
void row_queue_done(RowQueue *q);
STATUS row_queue_add(RowQueue *q, Str row);
/* The row is valid until the next call. There must be one. */
STATUS row_queue_take(RowQueue *q, Str *out_row);

#endif
