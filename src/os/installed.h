/*
 * os/installed.h: the files that come with the program or the library, wherever those were unpacked.
 */
#ifndef RDB_OS_INSTALLED_H
#define RDB_OS_INSTALLED_H

#include <limits.h>

#include "base/status.h"

/*
 * Gives the path of PREFIX/lib/rustdb/`name`, where this code is in a file of PREFIX/bin or PREFIX/lib. False: there is
 * no such file, and `out_path` holds nothing of use.
 */
bool os_installed_path(const char *name, char out_path[PATH_MAX]);

/*
 * Keeps the installation's folder open, so that its files stay reachable even below a folder that is closed to another
 * user. It is called before the process changes its user.
 */
void os_keep_installed_reachable(void);

typedef struct InstalledPlugin {
    const char *file;
    const char *variable; /* of the environment; if it names a file, no other is tried */
    const char *user;     /* who needs it */
    const char *hint;     /* how to get it */
} InstalledPlugin;

/* Looks beside the file that has this code, and in PREFIX/lib/rustdb. 58P01 if it is not there. */
STATUS os_find_plugin(const InstalledPlugin *plugin, Error *err, char out_path[PATH_MAX]);

#endif
