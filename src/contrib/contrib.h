/*
 * contrib/contrib.h: the parts of built-in extensions that need a session: their functions of language C, index
 * methods, and the scheduler of pg_cron. ts_stat and query_to_xml, which run a query, are here too.
 */
#ifndef RDB_CONTRIB_CONTRIB_H
#define RDB_CONTRIB_CONTRIB_H

#include "session/engine/part.h"
#include "session/routine.h"

extern const Language C_LANGUAGE;
extern const EnginePart CRON_PART, TABLE_XML_PART, TS_STAT_PART;
extern const struct IndexMethod BLOOM_METHOD, HNSW_METHOD, IVFFLAT_METHOD;

#endif
