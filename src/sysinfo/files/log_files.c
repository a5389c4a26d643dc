/*
 * sysinfo/files/log_files.c: the functions about the files of logging_collector.
 */
#include "base/observe/log_record.h"
#include "catalog/objects/routine.h"
#include "sysinfo/files/directory.h"

static const LogControl *control_of(const SysRow *r)
{
    return log_control(store_log_sink(txn_store(catalog_txns(r->view->catalog))));
}

Status sys_log_directory(SysRow *r, const char **out_path)
{
    return sys_resolve_path(r, r->session->log_directory(r->session->arg), out_path);
}

static Status list_logs(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    const char *directory = NULL;
    (void)values;
    TRY(sys_begin_restricted(fx, &r));
    TRY(sys_log_directory(&r, &directory));
    return sys_list_files(&r, state, directory);
}

/* Without an argument it names the file of the first format that has one. As of PostgreSQL 17, pg_monitor may call it. */
SYS_FN(current_file)
{
    static const char *const formats[] = {
        [LOG_TO_STDERR] = "stderr", [LOG_TO_CSV] = "csvlog", [LOG_TO_JSON] = "jsonlog"};
    const LogControl *control = control_of(r);
    const bool takes_any = r->n_args == 0 || r->args[0] == NULL;
    bool is_known = takes_any;
    TRY(catalog_may_call_restricted(r->cx, r->view, r->fx->call->fn, r->session->role, ROLE_MONITOR));
    for (LogDestination d = 0; d < LOG_DESTINATIONS; d++) {
        const bool is_meant = takes_any || str_eq(sys_str(r, 0), str_from(formats[d]));
        is_known |= is_meant;
        if (is_meant && control != NULL && control->current_file(control->arg, d, &r->text)) {
            return ST_OK;
        }
    }
    if (is_known) {
        return sys_null(r);
    }
    const Str given = sys_str(r, 0);
    const Status st = err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "log format \"%.*s\" is not supported",
                              (int)given.len, given.p);
    err_hint(r->cx->err, "The supported log formats are \"stderr\", \"csvlog\", and \"jsonlog\".");
    return st;
}

SYS_FN(rotate)
{
    const LogControl *control = control_of(r);
    TRY(catalog_may_call_restricted(r->cx, r->view, r->fx->call->fn, r->session->role, ROLE_ADMINISTRATOR));
    TRY(r->session->audit(r->session->arg, AUDIT_ADMIN, STR_LIT("")));
    r->value.b = control != NULL && control->rotate(control->arg);
    if (!r->value.b) {
        r->session->warn(r->session->arg, "rotation not possible because log collection not active");
    }
    return ST_OK;
}

static const KernelDef kernels[] = {SYS("pg_current_logfile", current_file, FN_READS_SESSION, .since_format = 7),
                                    SYS("pg_current_logfile_1arg", current_file, FN_READS_SESSION, .since_format = 7),
                                    SYS("pg_rotate_logfile_v2", rotate, .since_format = 7)};
static const SrfDef srfs[] = {{.fn = 3353, .rows = list_logs, .flags = FN_READS_SESSION, .since_format = 7}};
const SysList sys_log_files_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
