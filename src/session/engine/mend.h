/*
 * session/engine/mend.h: what a repair needs to know about the files of a data directory.
 */
#ifndef RDB_SESSION_ENGINE_MEND_H
#define RDB_SESSION_ENGINE_MEND_H

#include "storage/salvage/salvage.h"

/* While this directory exists, a repair is exchanging files, and no engine opens the data directory. */
#define ENGINE_REPAIR_READY "repair.ready"

/* Which configuration files were changed. */
typedef struct ConfChanges {
    bool conf, auto_conf;
} ConfChanges;

/*
 * Writes rustdb.version and rustdb.secret anew where they are missing or damaged, and comments out the lines of rustdb.conf
 * and rustdb.auto.conf that keep an engine from starting. *out_changes tells of the latter.
 */
STATUS engine_mend_files(Vfs *vfs, Budget *budget, const Salvage *salvage, Error *err, ConfChanges *out_changes);

#endif
