/*
 * session/statement/loop_prefetch.h: the rows of a FOR loop's query, computed in batches before the loop's body sees
 * them.
 *
 * PostgreSQL fetches 10 rows before it runs the body, and then 50 at a time. A program can tell, because the functions
 * of the query do not see what the body does for earlier rows of the same batch: its writes, its role and its settings.
 *
 * Two things differ from PostgreSQL. A batch ends early once its values fill work_mem. And an error that has left no
 * effects is raised only when the loop reaches its row, so a loop that exits before that row succeeds.
 */
#ifndef RDB_SESSION_STATEMENT_LOOP_PREFETCH_H
#define RDB_SESSION_STATEMENT_LOOP_PREFETCH_H

#include "session/statement/frame_statement.h"

/*
 * Makes frame_fetch_next read the cursor in batches. It does nothing in a procedure or DO block that may end its
 * transaction, where PostgreSQL fetches single rows too. The cursor must have no name and must not scroll, and no row
 * may have been fetched.
 */
STATUS loop_prefetch_begin(Frame *f, Portal *cursor);
/*
 * Fetches the next row of a prefetching cursor, which is valid until the next call. out_row->chunk is NULL at the end.
 */
STATUS loop_prefetch_next(Session *s, Portal *cursor, FrameCursorRow *out_row);
/* Frees the rows of a prefetching cursor. */
void loop_prefetch_end(Portal *cursor);

#endif
