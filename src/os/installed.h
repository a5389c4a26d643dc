/*
 * os/installed.h: the files that come with the program or the library, wherever those were unpacked.
 */
#ifndef RDB_OS_INSTALLED_H
#define RDB_OS_INSTALLED_H

#include <limits.h>
#include <stdbool.h>

/*
 * Gives the path of PREFIX/lib/rustdb/`name`, where this code is in a file of PREFIX/bin or PREFIX/lib. False: there is no
 * such file, and `out_path` holds nothing of use.
 */
bool os_installed_path(const char *name, char out_path[PATH_MAX]);

#endif
