/*
 * cli/restore/texts.h: running SQL in a session of the restored engine. Its errors stay in the session.
 */
#ifndef RDB_CLI_RESTORE_TEXTS_H
#define RDB_CLI_RESTORE_TEXTS_H

#include "base/map.h"
#include "session/session.h"

typedef VEC(const char *) Texts;

/* Starts one statement. A NULL for `sql` stands for a failed allocation. */
STATUS texts_start(Ctx *cx, Session *s, const char *sql, Portal **out_portal);
/* Runs one statement, and appends the values of its first column, except the nulls. They are of type text, in cx->arena. */
STATUS texts_collect(Ctx *cx, Session *s, const char *sql, Texts *io_texts);

#endif
