/*
 * incremental/incremental.h: the table by which `boot` adds this module to an engine.
 */
#ifndef RDB_INCREMENTAL_INCREMENTAL_H
#define RDB_INCREMENTAL_INCREMENTAL_H

#include "feed/reader.h"
#include "session/engine/part.h"

extern const EnginePart INCREMENTAL_PART;

/* A reader of the visible changes of the consumer's tables. */
STATUS open_changes(Session *s, FeedConsumer *c, Lsn after, Lsn until, FeedReader **out);

#endif
