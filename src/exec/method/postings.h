/*
 * exec/method/postings.h: sorts the entries of a new inverted index, whose rows have many keys. Private.
 *
 * Key idea: most entries repeat a key. So the TIDs of each key are collected into a posting list by hashing while
 * memory lasts, and the sorter gets one row for up to a few hundred of them. Reading expands the lists into entries
 * again.
 */
#ifndef RDB_EXEC_POSTINGS_H
#define RDB_EXEC_POSTINGS_H

#include "exec/exec_int.h"
#include "types/opclass/opclass.h"

typedef struct Postings Postings;

/* Creates an empty collector in the arena of op's execution. It keeps to work_mem. */
STATUS postings_open(Op *op, Postings **out_postings);
/* Frees the collector's resources, also after a failed open. `p` may be NULL. */
void postings_end(Postings *p);
/*
 * Adds an entry for each distinct key of the row `tid`, and adds their number to *io_entries. The keys may be in any
 * order and may repeat.
 */
STATUS postings_add(Postings *p, const IndexKeys *keys, Tid tid, uint64_t *io_entries);
/* Ends the input and sorts the entries, so that postings_read can begin. */
STATUS postings_finish(Postings *p);
/*
 * Returns up to `max` further entries, sorted by key and TID. *out_n is 0 at the end. The keys are valid until the next
 * call.
 */
STATUS postings_read(Postings *p, uint32_t max, StrView *out_keys, Tid *out_tids, uint32_t *out_n);

#endif
