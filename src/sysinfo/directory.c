/*
 * sysinfo/directory.c: what monitors ask of this node's data directory: pg_ls_waldir, pg_control_system, and whether replay is paused.
 */
#include <sys/stat.h>

#include "catalog/objects/routine.h"
#include "catalog/upgrade/upgrade.h"
#include "os/file.h"
#include "sysinfo/sysinfo_int.h"
#include "types/datetime/datetime.h"

enum { US_PER_SECOND = 1000000 };

/* *out_found false: the file is gone, or the directory is not on a disk. */
static Status file_facts(SysRow *r, const char *path, int64_t *out_bytes, int64_t *out_modified_us, bool *out_found)
{
    struct stat facts;
    const char *whole = arena_printf(r->cx->arena, "%s/%s", vfs_root(r->session->directory), path);
    if (whole == NULL) {
        return ctx_nomem(r->cx, strlen(path));
    }
    *out_found = stat(whole, &facts) == 0 && S_ISREG(facts.st_mode);
    if (*out_found) {
        *out_bytes = facts.st_size;
        *out_modified_us = (facts.st_mtime - SECS_1970_TO_2000) * US_PER_SECOND;
    }
    return ST_OK;
}

typedef struct Listing {
    SysRow r;
    SrfState *state;
} Listing;

static Status add_segment(void *arg, const char *name)
{
    Listing *l = arg;
    const StrView text = strview_make(name, (uint32_t)strlen(name));
    const char *path = arena_printf(l->r.cx->arena, "wal/%s", name);
    int64_t bytes = 0, modified_us = 0;
    bool found = false;
    TRY(path != NULL ? file_facts(&l->r, path, &bytes, &modified_us, &found) : ctx_nomem(l->r.cx, text.len));
    return found ? srf_add(l->r.fx, l->state, (const void *[]){&text, &bytes, &modified_us}) : ST_OK;
}

static Status list_log(FnCtx *fx, SrfState *state, const void *const *values)
{
    Listing l = {.state = state};
    (void)values;
    TRY(sys_begin(fx, &l.r));
    TRY(catalog_may_call_restricted(fx->cx, l.r.view, fx->call->fn, l.r.session->role, 0));
    return vfs_list(l.r.session->directory, "wal", add_segment, &l, fx->cx->err);
}

/* Both versions are the format of the directory. The identifier is that of IDENTIFY_SYSTEM. */
static Status control_system(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    int64_t bytes = 0, modified_us = 0;
    bool found = false;
    (void)values;
    TRY(sys_begin(fx, &r));
    const int32_t format = (int32_t)catalog_active_format(r.view->catalog);
    const int64_t id = (int64_t)(load_u64(store_uuid(txn_store(catalog_txns(r.view->catalog)))) & INT64_MAX);
    TRY(file_facts(&r, "control", &bytes, &modified_us, &found));
    return srf_add(fx, state, (const void *[]){&format, &format, &id, found ? &modified_us : NULL});
}

/* A follower's replay cannot be paused. */
SYS_FN(is_replay_paused)
{
    if (sys_follows(r)) {
        return ST_OK;
    }
    const Status st = sys_fail(r, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "recovery is not in progress");
    err_hint(r->cx->err, "Recovery control functions can only be executed during recovery.");
    return st;
}

SYS_FN(replay_pause_state)
{
    strbuf_puts(&r->text, "not paused");
    return is_replay_paused_row(r);
}

static const KernelDef kernels[] = {SYS_F4("pg_is_wal_replay_paused", is_replay_paused, FN_READS_SESSION),
                                    SYS_F4("pg_get_wal_replay_pause_state", replay_pause_state, FN_READS_SESSION)};
static const SrfDef srfs[] = {{.fn = 3354, .rows = list_log, .flags = FN_READS_SESSION, .since_format = 4},
                              {.fn = 3441, .rows = control_system, .flags = FN_READS_SESSION, .since_format = 4}};
const SysList sys_directory_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
