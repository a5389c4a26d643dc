/*
 * session/resources/governor.h: keeps the sizes of the buffer pool and of other memory as the settings and the machine
 * have them. Private to session.
 */
#ifndef RDB_SESSION_RESOURCES_GOVERNOR_H
#define RDB_SESSION_RESOURCES_GOVERNOR_H

#include "session/engine/engine.h"
#include "sysinfo/sysinfo.h"

typedef struct Governor Governor;

/* After the settings are loaded: chooses the first sizes, and sets the limit of the engine's budget. */
STATUS governor_new(Engine *e, bool serves, Error *err, Governor **out);
void governor_free(Governor *g); /* before the store closes; takes NULL */

/* What the store is to be opened with. */
typedef struct FirstSizes {
    size_t pool_bytes, pool_capacity_bytes, memory_bytes;
} FirstSizes;
FirstSizes governor_first_sizes(const Governor *g);

/* The store is open. `follows`: the machine is watched even if no size is auto. */
STATUS governor_start(Governor *g, bool follows, Error *err);
/* Has memory run short within the last second? */
bool governor_is_short(const Governor *g);
/* The settings have changed. The memory limit follows at once, the pool in the background. One caller at a time. */
void governor_reload(Governor *g);

struct Crew *governor_crew(Governor *g); /* the threads that help with parallel queries */
/*
 * Reports that short statements keep `busy` processors busy. The helper threads of parallel queries then get only the
 * remaining processors, less one for the query's own thread.
 */
void engine_set_busy_processors(Engine *e, unsigned busy);

/* 22023 for a buffer_pool_size, in bytes, that the machine does not have. */
STATUS governor_check_pool(Governor *g, int64_t bytes, Error *err);

/* The engine's rows of rustdb_resources: that of memory_limit, and all. */
SysResource governor_memory(Governor *g);
enum { GOVERNOR_ROWS_MAX = 4 };
unsigned governor_rows(Governor *g, SysResource out[GOVERNOR_ROWS_MAX]);

#endif
