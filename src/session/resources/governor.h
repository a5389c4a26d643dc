/*
 * session/resources/governor.h: the *governor*, a thread that resizes the buffer pool and the limit of other memory to
 * follow the settings and the machine. Private to session.
 */
#ifndef RDB_SESSION_RESOURCES_GOVERNOR_H
#define RDB_SESSION_RESOURCES_GOVERNOR_H

#include "session/engine/engine.h"
#include "sysinfo/sysinfo.h"

typedef struct Governor Governor;

/*
 * Creates the governor, chooses the initial sizes, and sets the limit of the engine's budget. The settings must be
 * loaded.
 */
STATUS governor_new(Engine *e, bool serves, Error *err, Governor **out);

/* Stops the governor's thread and frees `g`, which may be NULL. Call it before the store closes. */
void governor_free(Governor *g);

/* What the store is to be opened with. */
typedef struct FirstSizes {
    size_t pool_bytes, pool_capacity_bytes, memory_bytes;
} FirstSizes;

/* Returns the initial sizes of the buffer pool and of the memory limit. */
FirstSizes governor_first_sizes(const Governor *g);

/* Starts the governor's thread if a size is `auto` or `follows` is true. The store must be open. */
STATUS governor_start(Governor *g, bool follows, Error *err);

/* Returns whether memory has run short within the last second. */
bool governor_is_short(const Governor *g);

/*
 * Applies changed settings: the memory limit at once, and the pool's size in the background. Only one thread may call
 * it at a time.
 */
void governor_reload(Governor *g);

/* Returns the pool of worker threads for parallel queries. */
struct Crew *governor_crew(Governor *g);

/*
 * Reports that short statements keep `busy` processors busy. The helper threads of parallel queries then get only the
 * remaining processors, less one for the query's own thread.
 */
void engine_set_busy_processors(Engine *e, unsigned busy);

/* Fails with 22023 if a buffer_pool_size of so many bytes does not fit into the memory that the server may use. */
STATUS governor_check_pool(Governor *g, int64_t bytes, Error *err);

/* Returns the row of rustdb_resources for memory_limit. */
SysResource governor_memory(Governor *g);
enum { GOVERNOR_ROWS_MAX = 4 };

/* Writes all of the engine's rows of rustdb_resources to `out`, and returns their number. */
unsigned governor_rows(Governor *g, SysResource out[GOVERNOR_ROWS_MAX]);

#endif
