/*
 * os/installed.c: see installed.h.
 */
#include "os/installed.h"

#include <dlfcn.h>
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

bool os_installed_path(const char *name, char out_path[PATH_MAX])
{
    char file[PATH_MAX];
    ASSERT(name[0] != '/');
    char *slash = realpath(own_file(), file) != NULL ? strrchr(file, '/') : NULL;
    if (slash == NULL) {
        return false;
    }
    *slash = '\0';
    return snprintf(out_path, PATH_MAX, "%s/../lib/rustdb/%s", file, name) < PATH_MAX && access(out_path, R_OK) == 0;
}
