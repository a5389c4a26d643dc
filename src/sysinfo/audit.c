/*
 * sysinfo/audit.c: the audit log in SQL: rustdb_audit_head, rustdb_audit_tail, and the rows of rustdb_audit.
 *
 * Rows are read from the files as they are asked for, so memory does not depend on the size of the log.
 */
#include <inttypes.h>
#include <stdio.h>

#include "audit/audit.h"
#include "audit/reader.h"
#include "sysinfo/sysinfo_int.h"
#include "types/datetime/datetime.h"

enum { COLUMNS = 12, TEXT_COLUMNS = 9 };

typedef struct Scan {
    AuditReader *reader;
    uint64_t first, last; /* the records that are wanted */
    bool has_warned;
    /* The current row. */
    AuditRecord record;
    int64_t time;
    char prev[AUDIT_HASH_TEXT_BYTES];
    StrView texts[TEXT_COLUMNS];
    const void *values[COLUMNS];
} Scan;

static Status may_read(SysRow *r)
{
    bool may;
    TRY(catalog_is_member(r->cx, r->view, r->view->role, ROLE_ADMINISTRATOR, CAT_PRIVILEGED, &may));
    return may ? ST_OK
               : sys_fail(r, ST_INSUFFICIENT_PRIVILEGE,
                          "must be superuser or have privileges of pg_administrator to read the audit log");
}

SYS_FN(get_head)
{
    AuditHead head;
    char text[AUDIT_HEAD_TEXT_BYTES];
    TRY(may_read(r));
    ctx_wait_begin(r->cx, WAIT_LOG);
    const Status st = audit_head(r->session->audit_log, r->cx->err, &head);
    ctx_wait_end(r->cx);
    TRY(st);
    audit_head_text(&head, text);
    strbuf_puts(&r->text, text);
    return ST_OK;
}

/* ---- rows ---- */

static Status start_all(FnCtx *fx, SrfState *state, const void *const *args)
{
    SysRow r;
    (void)args;
    TRY(sys_begin(fx, &r));
    TRY(may_read(&r));
    Scan *scan = arena_alloc0(srf_arena(state), sizeof *scan);
    if (scan == NULL) {
        return ctx_nomem(r.cx, sizeof *scan);
    }
    scan->last = UINT64_MAX;
    *srf_own(state) = scan;
    return audit_reader_new(audit_log_vfs(r.session->audit_log), srf_arena(state), r.cx->err, &scan->reader);
}

/* The arguments: how many records, and the record before which they end. NULL is no limit. */
static Status start_tail(FnCtx *fx, SrfState *state, const void *const *args)
{
    const int64_t count = args[0] != NULL ? *(const int32_t *)args[0] : INT64_MAX;
    const int64_t before = args[1] != NULL ? *(const int64_t *)args[1] : INT64_MAX;
    if (count < 0) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "the number of records must not be negative");
    }
    TRY(start_all(fx, state, args));
    Scan *scan = *srf_own(state);
    uint64_t newest;
    TRY(audit_reader_newest(scan->reader, fx->cx->err, &newest));
    scan->last = before < 1 ? 0 : (uint64_t)before <= newest ? (uint64_t)before - 1 : newest;
    scan->first = scan->last > (uint64_t)count ? scan->last - (uint64_t)count + 1 : 1;
    audit_reader_seek(scan->reader, scan->first);
    return ST_OK;
}

static void fill_row(Scan *scan)
{
    const AuditRecord *r = &scan->record;
    audit_hash_text(&r->prev, scan->prev);
    scan->time = r->time_us - SECS_1970_TO_2000 * US_PER_SEC;
    const Str texts[TEXT_COLUMNS] = {str_from(audit_class_name(r->cls)),
                                     r->role,
                                     r->address,
                                     r->protocol,
                                     r->database,
                                     r->object,
                                     r->statement,
                                     r->sqlstate,
                                     str_from(scan->prev)};
    const void **value = scan->values;
    *value++ = &r->seq;
    *value++ = &scan->time;
    for (unsigned i = 0; i < TEXT_COLUMNS; i++) {
        if (i == TEXT_COLUMNS - 1) {
            *value++ = r->xid != 0 ? &r->xid : NULL;
        }
        scan->texts[i] = strview_make(texts[i].p, (uint32_t)texts[i].len);
        *value++ = texts[i].len > 0 ? &scan->texts[i] : NULL;
    }
    ASSERT(value == scan->values + COLUMNS);
}

static Status warn_of_damage(FnCtx *fx, Scan *scan, const AuditLine *line)
{
    SysRow r;
    char message[192];
    TRY(sys_begin(fx, &r));
    (void)snprintf(message, sizeof message,
                   "line %" PRIu64 " of \"%s\" is not an audit record; run \"rustdb audit verify\"", line->number,
                   line->path);
    r.session->warn(r.session->arg, message);
    scan->has_warned = true;
    return ST_OK;
}

static Status next_row(FnCtx *fx, SrfState *state, const void *const **out_values)
{
    Scan *scan = *srf_own(state);
    for (;;) {
        AuditLine line;
        TRY(ctx_poll(fx->cx));
        TRY(audit_reader_next(scan->reader, fx->cx->err, &line));
        /* By its place, so that the lines before the first need not be parsed. */
        const uint64_t seq = line.file_seq + line.number - 1;
        if (seq > scan->last) {
            return ST_END;
        }
        if (seq < scan->first || !line.complete) {
            continue;
        }
        if (audit_reader_parse(scan->reader, &line, &scan->record)) {
            fill_row(scan);
            *out_values = scan->values;
            return ST_OK;
        }
        TRY(scan->has_warned ? ST_OK : warn_of_damage(fx, scan, &line));
    }
}

static const KernelDef kernels[] = {SYS("rustdb_audit_head", get_head, FN_READS_SESSION)};
static const SrfDef srfs[] = {{.fn = 15061, .start = start_tail, .next_row = next_row, .flags = FN_READS_SESSION},
                              {.fn = 15062, .start = start_all, .next_row = next_row, .flags = FN_READS_SESSION}};
const SysList sys_audit_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
