/*
 * sysinfo/files/directory.c: what monitors ask of this node's directories: the pg_ls_* functions, and whether replay is paused.
 */
#include "sysinfo/files/directory.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "catalog/objects/routine.h"
#include "os/file.h"
#include "os/temp_list.h"
#include "storage/wal/wal_facts.h"
#include "storage/wal_format.h"
#include "sysinfo/behavior.h"
#include "types/datetime/datetime.h"

enum { US_PER_SECOND = 1000000 };

int64_t sys_timestamp_of(int64_t unix_s)
{
    return (unix_s - SECS_1970_TO_2000) * US_PER_SECOND;
}

bool sys_file_facts(const char *directory, const char *name, SysFile *out_file)
{
    struct stat facts;
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s/%s", directory, name) >= (int)sizeof path || stat(path, &facts) != 0 ||
        !S_ISREG(facts.st_mode)) {
        return false;
    }
    *out_file = (SysFile){facts.st_size, sys_timestamp_of(facts.st_mtime)};
    return true;
}

Status sys_begin_restricted(FnCtx *fx, SysRow *out_row)
{
    TRY(sys_begin(fx, out_row));
    return catalog_may_call_restricted(fx->cx, out_row->view, fx->call->fn, out_row->session->role, 0);
}

Status sys_resolve_path(SysRow *r, Str text, const char **out_path)
{
    const bool is_absolute = text.len > 0 && text.p[0] == '/';
    *out_path = arena_printf(r->cx->arena, "%s%s%.*s", is_absolute ? "" : vfs_root(r->session->directory),
                             is_absolute ? "" : "/", (int)text.len, text.p);
    return *out_path != NULL ? ST_OK : ctx_nomem(r->cx, text.len);
}

Status sys_file_error(SysRow *r, const char *action, const char *shown, int cause)
{
    char reason[128];
    const Status st = cause == ENOENT    ? ST_FILE_NOT_FOUND
                      : cause == EACCES  ? ST_INSUFFICIENT_PRIVILEGE
                      : cause == ENOTDIR ? ST_WRONG_OBJECT_TYPE
                      : cause == EINVAL  ? ST_INVALID_PARAMETER_VALUE
                                         : ST_IO_ERROR;
    return err_set(r->cx->err, st, "could not %s \"%s\": %s", action, shown, strerror_r(cause, reason, sizeof reason));
}

/* ---- reading a directory ---- */

typedef struct Listing {
    SysRow *r;
    SrfState *state;
    const char *directory;
    const char *shown; /* its name in errors */
    bool may_be_missing;
    bool has_dots; /* "." and ".." are listed */
    Status (*add)(const struct Listing *l, const char *name);
} Listing;

/* A name that is not UTF-8 cannot be a text, and is left out. */
static Status add_names(const Listing *l, DIR *dir)
{
    for (const struct dirent *e = readdir(dir); e != NULL; e = readdir(dir)) {
        const bool is_dots = strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0;
        TRY(ctx_poll(l->r->cx));
        if ((l->has_dots || !is_dots) && utf8_valid(e->d_name, strlen(e->d_name), NULL)) {
            TRY(l->add(l, e->d_name));
        }
    }
    return ST_OK;
}

static Status list_directory(const Listing *l)
{
    ASSERT(l->directory != NULL);
    DIR *dir = opendir(l->directory);
    if (dir == NULL) {
        return errno == ENOENT && l->may_be_missing ? ST_OK : sys_file_error(l->r, "open directory", l->shown, errno);
    }
    const Status st = add_names(l, dir);
    closedir(dir);
    return st;
}

static Status add_file_row(FnCtx *fx, SrfState *state, const char *name, const SysFile *file)
{
    const StrView text = strview_make(name, (uint32_t)strlen(name));
    return srf_add(fx, state, (const void *[]){&text, &file->bytes, &file->modified_us});
}

static Status add_file(const Listing *l, const char *name)
{
    SysFile file;
    if (name[0] == '.' || !sys_file_facts(l->directory, name, &file)) {
        return ST_OK;
    }
    return add_file_row(l->r->fx, l->state, name, &file);
}

Status sys_list_files(SysRow *r, SrfState *state, const char *directory)
{
    return list_directory(&(Listing){
        .r = r, .state = state, .directory = directory, .shown = directory, .may_be_missing = true, .add = add_file});
}

/* ---- pg_ls_dir ---- */

static Status add_name(const Listing *l, const char *name)
{
    const StrView text = strview_make(name, (uint32_t)strlen(name));
    return srf_add(l->r->fx, l->state, (const void *[]){&text});
}

static bool goes_up(const char *path)
{
    for (const char *at = strstr(path, ".."); at != NULL; at = strstr(at + 1, "..")) {
        if ((at == path || at[-1] == '/') && (at[2] == '/' || at[2] == '\0')) {
            return true;
        }
    }
    return false;
}

static bool is_within(const char *path, const char *directory)
{
    ASSERT(path != NULL && directory != NULL);
    const size_t len = strlen(directory);
    return strncmp(path, directory, len) == 0 && (path[len] == '/' || path[len] == '\0') && !goes_up(path + len);
}

/* Only pg_read_server_files may look beyond the data directory and log_directory. */
static Status check_path(SysRow *r, const char *path, bool is_absolute)
{
    CatObject role;
    const char *logs = NULL;
    bool reads_all = false;
    TRY(catalog_object(r->cx, r->view, CAT_ROLE, r->session->role, &role));
    TRY(catalog_is_member(r->cx, r->view, r->session->role, ROLE_READ_SERVER_FILES, CAT_PRIVILEGED, &reads_all));
    TRY(sys_log_directory(r, &logs));
    if (role.superuser || reads_all || is_within(path, vfs_root(r->session->directory)) ||
        (is_absolute && is_within(path, logs))) {
        return ST_OK;
    }
    return sys_fail(r, ST_INSUFFICIENT_PRIVILEGE,
                    is_absolute ? "absolute path not allowed" : "path must be in or below the data directory");
}

Status sys_permitted_path(SysRow *r, Str text, const char **out_path)
{
    TRY(sys_resolve_path(r, text, out_path));
    return check_path(r, *out_path, text.len > 0 && text.p[0] == '/');
}

/* Monitors count a slot's spill files in pg_replslot/NAME. Slots have no files here, so each such directory is empty. */
static bool is_slot_directory(const char *path)
{
    static const char parent[] = "pg_replslot/";
    return strncmp(path, parent, sizeof parent - 1) == 0 && strchr(path + sizeof parent - 1, '/') == NULL;
}

static Status list_any(FnCtx *fx, SrfState *state, const void *const *values)
{
    const bool has_options = fx->call->fn->nargs == 3;
    const Str given = strview_str(values[0]);
    SysRow r;
    Listing l = {.r = &r,
                 .state = state,
                 .shown = arena_strndup(fx->cx->arena, given.p, given.len),
                 .may_be_missing = has_options && *(const uint8_t *)values[1] != 0,
                 .has_dots = has_options && *(const uint8_t *)values[2] != 0,
                 .add = add_name};
    if (l.shown == NULL) {
        return ctx_nomem(fx->cx, given.len);
    }
    TRY(sys_begin_restricted(fx, &r));
    TRY(sys_permitted_path(&r, given, &l.directory));
    l.may_be_missing |= is_slot_directory(l.shown);
    return list_directory(&l);
}

/* ---- the directories of the engine ---- */

/* PostgreSQL's name is the timeline, which is always 1 here, and 16 digits that count the segments. */
Status sys_segment_name(SysRow *r, uint64_t segment, char out_name[SYS_SEGMENT_NAME_BYTES])
{
    char path[WAL_PATH_BYTES];
    bool is_as_in_postgres = false;
    TRY(sys_has_behavior(r, BEHAVIOR_postgres_wal_names, &is_as_in_postgres));
    if (is_as_in_postgres) {
        (void)snprintf(out_name, SYS_SEGMENT_NAME_BYTES, "00000001%016llX", (unsigned long long)segment);
    } else {
        wal_segment_path(segment, path);
        (void)snprintf(out_name, SYS_SEGMENT_NAME_BYTES, "%s", strchr(path, '/') + 1);
    }
    return ST_OK;
}

static Status locate_lsn(SysRow *r, Lsn lsn, char out_name[SYS_SEGMENT_NAME_BYTES], uint32_t *out_offset)
{
    TRY(sys_refuse_in_recovery(r));
    const SegmentOffset place = store_segment_of(txn_store(catalog_txns(r->view->catalog)), lsn);
    TRY(sys_segment_name(r, place.segment, out_name));
    *out_offset = place.offset;
    return ST_OK;
}

SYS_FN(wal_file_name)
{
    char name[SYS_SEGMENT_NAME_BYTES];
    uint32_t offset = 0;
    TRY(locate_lsn(r, (Lsn){(uint64_t)sys_i64(r, 0)}, name, &offset));
    strbuf_puts(&r->text, name);
    return ST_OK;
}

static Status wal_file_name_offset(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    char name[SYS_SEGMENT_NAME_BYTES];
    uint32_t offset = 0;
    TRY(sys_begin(fx, &r));
    TRY(locate_lsn(&r, (Lsn){*(const uint64_t *)values[0]}, name, &offset));
    const StrView text = strview_make(name, (uint32_t)strlen(name));
    return srf_add(fx, state, (const void *[]){&text, &offset});
}

static Status add_wal_file(const Listing *l, const char *name)
{
    char shown[SYS_SEGMENT_NAME_BYTES];
    uint64_t segment = 0;
    SysFile file;
    if (!wal_segment_number(name, &segment)) {
        return add_file(l, name);
    }
    TRY(sys_segment_name(l->r, segment, shown));
    return sys_file_facts(l->directory, name, &file) ? add_file_row(l->r->fx, l->state, shown, &file) : ST_OK;
}

static Status list_wal(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    Listing l = {.r = &r, .state = state, .shown = "wal", .may_be_missing = true, .add = add_wal_file};
    (void)values;
    TRY(sys_begin_restricted(fx, &r));
    TRY(sys_resolve_path(&r, str_from(l.shown), &l.directory));
    return list_directory(&l);
}

/* The archiver keeps a position, and no files of status. Each full segment beyond it is listed as ready. */
static Status list_archive_status(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    uint64_t first = 0, end = 0;
    (void)values;
    TRY(sys_begin_restricted(fx, &r));
    store_unarchived_segments(txn_store(catalog_txns(r.view->catalog)), &first, &end);
    for (uint64_t segment = first; segment < end; segment++) {
        char path[WAL_PATH_BYTES], shown[SYS_SEGMENT_NAME_BYTES], name[sizeof shown + sizeof ".ready"];
        SysFile file;
        wal_segment_path(segment, path);
        TRY(sys_segment_name(&r, segment, shown));
        (void)snprintf(name, sizeof name, "%s.ready", shown);
        if (sys_file_facts(vfs_root(r.session->directory), path, &file)) {
            TRY(add_file_row(fx, state, name, &(SysFile){.modified_us = file.modified_us}));
        }
    }
    return ST_OK;
}

static Status add_temporary_files(SysRow *r, SrfState *state)
{
    enum { NEWER_FILES = 64 }; /* room for those that are made meanwhile; any further ones are missed */
    const size_t room = temp_list(r->session->directory, NULL, 0) + NEWER_FILES;
    TempFacts *files = ARENA_ARRAY(r->cx->arena, TempFacts, room);
    if (files == NULL) {
        return ctx_nomem(r->cx, room * sizeof *files);
    }
    const size_t n = temp_list(r->session->directory, files, room);
    for (size_t i = 0; i < n && i < room; i++) {
        char name[24];
        (void)snprintf(name, sizeof name, "%llu", (unsigned long long)files[i].number);
        const SysFile file = {(int64_t)files[i].size_bytes, sys_timestamp_of(files[i].modified_us / US_PER_SECOND)};
        TRY(add_file_row(r->fx, state, name, &file));
    }
    return ST_OK;
}

/* All temporary files lie in pg_default. */
static Status list_temporary(FnCtx *fx, SrfState *state, const void *const *values)
{
    enum { DEFAULT_TABLESPACE = 1663 };
    const Oid tablespace = fx->call->fn->nargs > 0 ? *(const Oid *)values[0] : DEFAULT_TABLESPACE;
    SysRow r;
    CatRow row;
    TRY(sys_begin_restricted(fx, &r));
    TRY(sys_find(&r, pg_tablespace_oid_index, tablespace, &row));
    if (row.values == NULL) {
        return err_set(r.cx->err, ST_UNDEFINED_OBJECT, "tablespace with OID %u does not exist", tablespace);
    }
    return tablespace == DEFAULT_TABLESPACE ? add_temporary_files(&r, state) : ST_OK;
}

/* Logical decoding reads the event store, so it writes no snapshots, no mappings and no files of a slot. */
static Status list_no_files(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    (void)state, (void)values;
    return sys_begin_restricted(fx, &r);
}

/* ---- replay ---- */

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

static const KernelDef kernels[] = {SYS("pg_walfile_name", wal_file_name, FN_READS_SESSION, .since_format = 7),
                                    SYS_F4("pg_is_wal_replay_paused", is_replay_paused, FN_READS_SESSION),
                                    SYS_F4("pg_get_wal_replay_pause_state", replay_pause_state, FN_READS_SESSION)};
#define LISTING(oid, code, format)                                                                                     \
    {                                                                                                                  \
        .fn = (oid), .rows = (code), .flags = FN_READS_SESSION, .since_format = (format)                               \
    }
static const SrfDef srfs[] = {
    LISTING(2625, list_any, 7),       LISTING(3297, list_any, 7),       LISTING(3354, list_wal, 4),
    LISTING(5029, list_temporary, 7), LISTING(5030, list_temporary, 7), LISTING(5031, list_archive_status, 7),
    LISTING(6270, list_no_files, 7),  LISTING(6271, list_no_files, 7),  LISTING(2850, wal_file_name_offset, 7),
};
const SysList sys_directory_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
