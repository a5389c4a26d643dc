/*
 * sysinfo/backups.c: the rows of rustdb_backups, rustdb_backup_check and pg_stat_progress_basebackup.
 *
 * As in pg_stat_activity, the details of a backup are for its own role and for members of pg_read_all_stats.
 */
#include "backup/record.h"
#include "sysinfo/sysinfo_int.h"
#include "types/datetime/datetime.h"

typedef Status AddFn(SysRow *r, SrfState *state, const BackupEntry *entry, bool may_see);

static Status may_watch(SysRow *r, const BackupEntry *entry, bool *out_may)
{
    TRY(catalog_is_member(r->cx, r->view, r->view->role, entry->role, CAT_PRIVILEGED, out_may));
    return *out_may ? ST_OK
                    : catalog_is_member(r->cx, r->view, r->view->role, ROLE_READ_ALL_STATS, CAT_PRIVILEGED, out_may);
}

static Status add_all(FnCtx *fx, SrfState *state, AddFn *add)
{
    SysRow r;
    TRY(sys_begin(fx, &r));
    BackupEntries all = {.budget = r.cx->budget};
    Status st = backup_record_list(r.cx, r.session->backups, &all);
    for (size_t i = 0; st == ST_OK && i < all.n; i++) {
        bool may_see = false;
        st = may_watch(&r, &all.v[i], &may_see);
        st = st == ST_OK ? add(&r, state, &all.v[i], may_see) : st;
    }
    VEC_DONE(&all);
    return st;
}

static const void *text_cell(const char *text, StrView *out_view)
{
    *out_view = strview_make(text, (uint32_t)strlen(text));
    return text[0] != '\0' ? out_view : NULL;
}

static const char *state_of(const BackupEntry *entry)
{
    if (entry->phase == BACKUP_DONE) {
        return entry->is_discarded ? "discarded" : "done";
    }
    return entry->phase == BACKUP_FAILED ? "failed" : "running";
}

static Status add_backup(SysRow *r, SrfState *state, const BackupEntry *e, bool may_see)
{
    const int64_t epoch_us = SECS_1970_TO_2000 * 1000000;
    const int64_t started_us = e->start_us - epoch_us, ended_us = e->stop_us - epoch_us;
    StrView texts[5];
    const void *cells[] = {&e->id,
                           text_cell(state_of(e), &texts[0]),
                           text_cell(e->label, &texts[1]),
                           text_cell(e->role_name, &texts[2]),
                           text_cell(e->client, &texts[3]),
                           &started_us,
                           e->stop_us != 0 ? &ended_us : NULL,
                           e->start.v != 0 ? &e->start.v : NULL,
                           e->stop.v != 0 ? &e->stop.v : NULL,
                           &e->sent_bytes,
                           e->total_bytes != 0 ? &e->total_bytes : NULL,
                           text_cell(e->error, &texts[4])};
    return may_see ? srf_add(r->fx, state, cells) : ST_OK;
}

static Status add_progress(SysRow *r, SrfState *state, const BackupEntry *e, bool may_see)
{
    enum { PARAMS = 20 };
    const Oid none = 0;
    const int64_t params[PARAMS] = {e->phase, e->total_bytes != 0 ? (int64_t)e->total_bytes : -1,
                                    (int64_t)e->sent_bytes, 1, e->phase == BACKUP_LOG};
    const void *cells[3 + PARAMS] = {&e->pid, &none, may_see ? &none : NULL};
    for (unsigned i = 0; may_see && i < PARAMS; i++) {
        cells[3 + i] = &params[i];
    }
    return e->phase < BACKUP_DONE ? srf_add(r->fx, state, cells) : ST_OK;
}

Status sys_backup_progress(FnCtx *fx, SrfState *state)
{
    return add_all(fx, state, add_progress);
}

static Status get_backups(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)values;
    return add_all(fx, state, add_backup);
}

static const void *time_cell(int64_t since_1970_us, int64_t *out_us)
{
    *out_us = since_1970_us - SECS_1970_TO_2000 * 1000000;
    return since_1970_us != 0 ? out_us : NULL;
}

static Status get_backup_check(FnCtx *fx, SrfState *state, const void *const *values)
{
    static const char *const states[] = {[BACKUP_CHECK_PENDING] = "pending",
                                         [BACKUP_CHECK_OK] = "ok",
                                         [BACKUP_CHECK_DAMAGED] = "damaged",
                                         [BACKUP_CHECK_FAILED] = "failed"};
    SysRow r;
    StrView texts[2];
    int64_t times[3];
    bool may_see = false;
    (void)values;
    TRY(sys_begin(fx, &r));
    TRY(catalog_is_member(r.cx, r.view, r.view->role, ROLE_READ_ALL_STATS, CAT_PRIVILEGED, &may_see));
    const BackupCheck check = backup_record_check(r.session->backups);
    if (!may_see || check.state == BACKUP_CHECK_OFF) {
        return ST_OK;
    }
    const void *cells[] = {text_cell(states[check.state], &texts[0]),
                           time_cell(check.checked_us, &times[0]),
                           time_cell(check.from_us, &times[1]),
                           time_cell(check.until_us, &times[2]),
                           &check.n_intact,
                           text_cell(check.error, &texts[1])};
    return srf_add(fx, state, cells);
}

static const SrfDef srfs[] = {{.fn = 15170, .rows = get_backups, .flags = FN_READS_SESSION},
                              {.fn = 16040, .rows = get_backup_check, .flags = FN_READS_SESSION}};
const SysList sys_backups_list = {.srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
