/*
 * exec/method/postings.h: sorting the entries of a new index whose rows have many keys. Private.
 *
 * Key idea: most entries repeat a key. So the TIDs of each key are gathered by hashing while memory lasts, and the sorter
 * gets one row for up to a few hundred of them. On the way out these lists are taken apart again.
 */
#ifndef RDB_EXEC_POSTINGS_H
#define RDB_EXEC_POSTINGS_H

#include "exec/exec_int.h"
#include "types/opclass/opclass.h"

typedef struct Postings Postings;

/* It lives in the arena of op's execution, and keeps to work_mem. */
STATUS postings_open(Op *op, Postings **out_postings);
void postings_end(Postings *p); /* also after a failed open; NULL is allowed */
/* The keys of one row, in any order and with repetitions. *io_entries counts the distinct ones. */
STATUS postings_add(Postings *p, const IndexKeys *keys, Tid tid, uint64_t *io_entries);
STATUS postings_finish(Postings *p);
/* The next entries, at most `max`, by key and TID; none at the end. The keys live until the next call. */
STATUS postings_read(Postings *p, uint32_t max, StrView *out_keys, Tid *out_tids, uint32_t *out_n);

#endif
