/*
 * raft/plugin.c: finds and loads rustdb-raft.so. The dynamic linker remembers that it is loaded, so this file keeps no state.
 */
#include "raft/plugin.h"

#include <dlfcn.h>
#include <string.h>
#include <sys/prctl.h>

#include "base/try.h"
#include "os/installed.h"
#include "raft/group.h"

#define PLUGIN_FILE "rustdb-raft.so"
#define PLUGIN_HINT "Build it with \"make plugin\" from the sources of this program, or install the package."

static const InstalledPlugin RAFT = {PLUGIN_FILE, "RUSTDB_RAFT_PLUGIN", "a node of a cluster", PLUGIN_HINT};

/* ISO C has no conversion from an object pointer to a function pointer. */
static bool resolve(void *library, const char *name, void *out_function)
{
    void *symbol = dlsym(library, name);
    memcpy(out_function, (const void *)&symbol, sizeof symbol);
    return symbol != NULL;
}

/*
 * After each call from C, a thread of Go's runtime polls every 20 microseconds until it has taken its processor back, which
 * costs more than the call. The runtime has no setting for that, but its threads inherit the timer slack of the one that loads it.
 */
static void *open_with_slack(const char *path)
{
    enum { SLACK_NS = 20 * 1000 * 1000 };
    int before_ns = prctl(PR_GET_TIMERSLACK);
    (void)prctl(PR_SET_TIMERSLACK, (unsigned long)SLACK_NS);
    void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    (void)prctl(PR_SET_TIMERSLACK, before_ns > 0 ? (unsigned long)before_ns : 0UL);
    return library;
}

static STATUS load(Error *err, void **out_library)
{
    /* By its soname: a running node keeps its plug-in when an upgrade replaces the file, or when it loses root's rights. */
    *out_library = dlopen(PLUGIN_FILE, RTLD_NOW | RTLD_NOLOAD);
    if (*out_library != NULL) {
        return ST_OK;
    }
    char path[PATH_MAX];
    TRY(os_find_plugin(&RAFT, err, path));
    *out_library = open_with_slack(path);
    if (*out_library == NULL) {
        err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "could not load the Raft plug-in: %s", dlerror());
        err_hint(err, PLUGIN_HINT);
        return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
    }
    return ST_OK;
}

Status raft_plugin_open(Error *err, RaftPlugin *out_plugin)
{
    void *library = NULL;
    TRY(load(err, &library));
    RaftPlugin plugin = {0};
    uint32_t version = resolve(library, "rdb_raft_version", (void *)&plugin.version) ? plugin.version() : 0;
    if (version != RAFT_ABI_VERSION || !resolve(library, "rdb_raft_host", (void *)&plugin.host) ||
        !resolve(library, "rdb_raft_open", (void *)&plugin.open) ||
        !resolve(library, "rdb_raft_turn", (void *)&plugin.turn) ||
        !resolve(library, "rdb_raft_close", (void *)&plugin.close)) {
        err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                PLUGIN_FILE " does not belong to this version of the program");
        err_detail(err, "Its interface has version %u, and the program needs version %d.", version, RAFT_ABI_VERSION);
        err_hint(err, PLUGIN_HINT);
        return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
    }
    *out_plugin = plugin;
    return ST_OK;
}

Status raft_plugin_load(Error *err)
{
    RaftPlugin plugin;
    return raft_plugin_open(err, &plugin);
}
