/*
 * session/statement/cursor_layout.h: the rows of a cursor, after a composite type of its columns has gained or lost attributes.
 *
 * A cursor's values keep the layout of the moment when it was opened, since the change may still be rolled back. FETCH converts them.
 */
#ifndef RDB_SESSION_STATEMENT_CURSOR_LAYOUT_H
#define RDB_SESSION_STATEMENT_CURSOR_LAYOUT_H

#include "session/statement/frame_statement.h"

/* When the cursor is opened. */
STATUS cursor_layout_note(Session *s, Portal *cursor);
/* Converts a row that was fetched from it, into cx->arena. */
STATUS cursor_layout_update_row(Session *s, Portal *cursor, FrameCursorRow *io_row);
/* Converts the rows that a FETCH statement has kept. */
STATUS cursor_layout_update_kept(Session *s, Portal *cursor, Portal *fetch);

#endif
