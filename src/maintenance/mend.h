/*
 * maintenance/mend.h: what a repair needs to know about the files of a data directory.
 */
#ifndef RDB_MAINTENANCE_MEND_H
#define RDB_MAINTENANCE_MEND_H

#include "storage/salvage/salvage.h"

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
