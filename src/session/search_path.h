/*
 * session/search_path.h: reading the text of a search path (facts.c).
 */
#ifndef RDB_SESSION_SEARCH_PATH_H
#define RDB_SESSION_SEARCH_PATH_H

#include "session/services.h"

enum { PATH_NAME_BYTES = 256 };

/* Takes the next identifier off a list, folded unless it is quoted. Returns false at the end. */
bool facts_next_name(Str *io, char out[PATH_NAME_BYTES]);
/* A search path passes over the schemas that the view's role may not use. */
STATUS facts_may_search(Session *s, Oid schema, bool *out);

#endif
