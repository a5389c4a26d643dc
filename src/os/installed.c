/*
 * os/installed.c: see installed.h.
 */
#include "os/installed.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"

/* The dynamic linker has no name for the main program, and no entry at all for a static one. */
static const char *own_file(void)
{
    static const char here = 0;
    Dl_info info;
    void *object = NULL;
    const struct link_map *map = dladdr1(&here, &info, &object, RTLD_DL_LINKMAP) != 0 ? object : NULL;
    return map != NULL && map->l_name[0] != '\0' ? map->l_name : "/proc/self/exe";
}

static int kept_folder = -1; /* set before other threads start */

static bool own_folder(char out_folder[PATH_MAX])
{
    const bool is_resolved = realpath(own_file(), out_folder) != NULL;
    char *slash = is_resolved ? strrchr(out_folder, '/') : NULL;
    if (!is_resolved && errno == EACCES && kept_folder >= 0) {
        return snprintf(out_folder, PATH_MAX, "/proc/self/fd/%d", kept_folder) > 0;
    }
    if (slash == NULL && readlink(own_file(), memset(out_folder, 0, PATH_MAX), PATH_MAX - 1) > 0) {
        slash = strrchr(out_folder, '/'); /* An upgrade has replaced the running program. */
    }
    if (slash != NULL) {
        *slash = '\0';
    }
    return slash != NULL;
}

void os_keep_installed_reachable(void)
{
    char folder[PATH_MAX];
    if (kept_folder < 0 && own_folder(folder)) {
        kept_folder = open(folder, O_PATH | O_CLOEXEC);
    }
}

static bool is_readable(const char *folder, const char *place, const char *name, char out_path[PATH_MAX])
{
    return snprintf(out_path, PATH_MAX, "%s%s/%s", folder, place, name) < PATH_MAX && access(out_path, R_OK) == 0;
}

bool os_installed_path(const char *name, char out_path[PATH_MAX])
{
    char folder[PATH_MAX];
    ASSERT(name[0] != '/');
    return own_folder(folder) && is_readable(folder, "/../lib/rustdb", name, out_path);
}

Status os_find_plugin(const InstalledPlugin *plugin, Error *err, char out_path[PATH_MAX])
{
    const char *named = secure_getenv(plugin->variable);
    char folder[PATH_MAX];
    if (named != NULL && named[0] != '\0') {
        if (realpath(named, out_path) == NULL) {
            return err_set(err, ST_FILE_NOT_FOUND, "could not find \"%s\", which %s names: %m", named,
                           plugin->variable);
        }
        return ST_OK;
    }
    if (!own_folder(folder)) {
        err_set(err, ST_FILE_NOT_FOUND, "could not find %s: the program's own path is unknown", plugin->file);
        err_hint(err, "Mount /proc, or set %s to the path of the plug-in.", plugin->variable);
        return ST_FILE_NOT_FOUND;
    }
    const bool is_multiarch = strstr(basename(folder), "-linux-") != NULL; /* as PREFIX/lib/x86_64-linux-gnu */
    const char *place = is_multiarch ? "/../rustdb" : "/../lib/rustdb";
    if (is_readable(folder, "", plugin->file, out_path) || is_readable(folder, place, plugin->file, out_path)) {
        return ST_OK;
    }
    err_set(err, ST_FILE_NOT_FOUND, "could not find %s, which %s needs", plugin->file, plugin->user);
    err_detail(err, "It is not readable in \"%s\" or \"%s%s\".", folder, folder, place);
    err_hint(err, "%s", plugin->hint);
    return ST_FILE_NOT_FOUND;
}
