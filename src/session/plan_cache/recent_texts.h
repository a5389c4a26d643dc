/*
 * session/plan_cache/recent_texts.h: the last few texts that one EXECUTE of a routine has run, with their plans.
 *
 * Key idea: a kept statement is used only while a new one would come out the same. Otherwise the text is parsed again,
 * so EXECUTE still sees new tables, types and settings at once. A text is kept when it comes for the second time.
 */
#ifndef RDB_SESSION_RECENT_TEXTS_H
#define RDB_SESSION_RECENT_TEXTS_H

#include "session/services.h"

typedef struct RecentTexts RecentTexts;

/* Works like source_new, for a text that runs once. Its statements get no generic plan, only one for their values. */
STATUS source_for_one_run(Session *s, Str text, Source **out_source);

/*
 * Gets the source of `text`, whose parameters have the `n` given types, and holds it for the caller. *io_recent starts
 * as NULL. It may wait for the locks on the statement's tables. The statement must not be opened as a cursor.
 */
STATUS recent_texts_get(Session *s, RecentTexts **io_recent, Str text, const ValueType *types, uint32_t n,
                        Source **out_source);

/* Frees the texts and their plans. NULL is allowed. */
void recent_texts_free(Session *s, RecentTexts *recent);

#endif
