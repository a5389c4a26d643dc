/*
 * ddl/maintain/renew_keys.h: gives an index or a partition key the corrected results (catalog/upgrade/earlier_keys.h).
 */
#ifndef RDB_DDL_MAINTAIN_RENEW_KEYS_H
#define RDB_DDL_MAINTAIN_RENEW_KEYS_H

#include "session/session.h"

/*
 * DdlOps.renew_keys. An index with earlier keys is rebuilt, which fails with 23505 if it has duplicates now. The rows of
 * a partitioned table are checked and never moved: 23514 if one belongs elsewhere now, and 0A000 if some are in other groups.
 */
STATUS ddl_renew_keys(Session *s, Oid table, Oid relation);

#endif
