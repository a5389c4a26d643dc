/*
 * sysinfo/rows.c: set-returning functions, most of them under system views.
 */
#include <stdio.h>

#include "catalog/shard/database_owner.h"
#include "parse/keywords.h"
#include "sysinfo/sysinfo_int.h"
#include "types/datetime/datetime.h"
#include "txn/distributed.h"
#include "txn/prepared/prepared.h"
#include "types/datetime/datetime.h"
#include "types/numeric/numeric.h"
#include "types/datetime/timezone.h"
#include "sysinfo/groups.h"

static StrView view_of_text(const char *s)
{
    return strview_make(s, (uint32_t)strlen(s));
}

/* ---- pg_settings ---- */

typedef struct Rows {
    SysRow r;
    SrfState *state;
    int32_t only_pid; /* of pg_stat_get_activity; 0 = all */
} Rows;

static Status enum_values(SysRow *r, const char *const *values, StrView *out)
{
    ArrayBuilder b;
    array_builder_init(&b, r->cx->arena, OID_TEXT);
    for (; *values != NULL; values++) {
        StrView v = view_of_text(*values);
        if (!array_builder_add(&b, &v, false)) {
            return ctx_nomem(r->cx, sizeof v);
        }
    }
    return array_builder_finish(&b, r->cx, r->cx->arena, out);
}

static Status add_setting(void *arg, const SysSetting *s)
{
    Rows *rows = arg;
    const char *const texts[] = {s->name,       NULL,       s->unit,       s->category,   s->short_desc,
                                 s->extra_desc, s->context, s->vartype,    s->source,     s->min_value,
                                 s->max_value,  NULL,       s->boot_value, s->reset_value};
    StrView views[ARRAY_LEN(texts)], setting = strview_make(s->setting.p, (uint32_t)s->setting.len), values;
    const uint8_t pending_restart = s->pending_restart;
    const void *cells[17] = {0};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (texts[i] != NULL) {
            views[i] = view_of_text(texts[i]);
            cells[i] = &views[i];
        }
    }
    cells[1] = &setting;
    if (s->enum_values != NULL) {
        TRY(enum_values(&rows->r, s->enum_values, &values));
        cells[11] = &values;
    }
    cells[16] = &pending_restart;
    return srf_add(rows->r.fx, rows->state, cells);
}

static Status all_settings(FnCtx *fx, SrfState *state, const void *const *values)
{
    Rows rows = {.state = state};
    (void)values;
    TRY(sys_begin(fx, &rows.r));
    return rows.r.session->settings(rows.r.session->arg, fx->cx, add_setting, &rows);
}

/* ---- pg_stat_activity ---- */

enum { ACTIVITY_COLUMNS = 30 };

static const void *time_or_null(const int64_t *us)
{
    return *us != 0 ? us : NULL;
}

/* What pg_stat_ssl shows; in the order of the function's columns. */
typedef struct TlsCells {
    StrView version, cipher, subject, serial, issuer;
} TlsCells;

static Status add_tls(SysRow *r, const NetTls *tls, TlsCells *own, const void **cells)
{
    own->version = view_of_text(tls->version);
    own->cipher = view_of_text(tls->cipher);
    cells[0] = &own->version;
    cells[1] = &own->cipher;
    cells[2] = &tls->bits;
    if (tls->subject[0] != '\0') {
        own->subject = view_of_text(tls->subject);
        cells[3] = &own->subject;
    }
    if (tls->serial[0] != '\0') {
        ValueType numeric = value_type_of(OID_NUMERIC);
        TRY(type_in(r->fx, &numeric, str_from(tls->serial), r->cx->arena, &own->serial));
        cells[4] = &own->serial;
    }
    if (tls->issuer[0] != '\0') {
        own->issuer = view_of_text(tls->issuer);
        cells[5] = &own->issuer;
    }
    return ST_OK;
}

Status sys_may_watch(SysRow *r, const SysActivity *a, bool *out_may)
{
    TRY(catalog_is_member(r->cx, r->view, r->view->role, a->role, CAT_PRIVILEGED, out_may));
    return *out_may ? ST_OK
                    : catalog_is_member(r->cx, r->view, r->view->role, ROLE_READ_ALL_STATS, CAT_PRIVILEGED, out_may);
}

static Status add_activity(void *arg, const SysActivity *a)
{
    Rows *rows = arg;
    SysRow *r = &rows->r;
    const uint8_t no = 0, encrypted = a->tls != NULL;
    TlsCells tls;
    const uint32_t xid = (uint32_t)a->transaction, xmin = (uint32_t)a->oldest_unseen;
    if (rows->only_pid != 0 && a->pid != rows->only_pid) {
        return ST_OK;
    }
    const void *cells[ACTIVITY_COLUMNS] = {a->database != 0 ? &a->database : NULL, &a->pid, &a->role};
    StrView application = strview_make(a->application.p, (uint32_t)a->application.len),
            type = view_of_text(a->is_walsender ? "walsender" : "client backend");
    bool may_see;
    TRY(sys_may_watch(r, a, &may_see));
    Str shown = may_see ? a->query : STR_LIT("<insufficient privilege>");
    StrView query = strview_make(shown.p, (uint32_t)shown.len), state, wait_type, wait, address;
    cells[3] = &application;
    cells[5] = &query;
    if (may_see) {
        if (a->state != NULL) {
            state = view_of_text(a->state);
            cells[4] = &state;
        }
        if (a->wait_event != NULL) {
            wait_type = view_of_text(a->wait_event_type);
            wait = view_of_text(a->wait_event);
            cells[6] = &wait_type;
            cells[7] = &wait;
        }
        cells[8] = time_or_null(&a->xact_start_us);
        cells[9] = time_or_null(&a->query_start_us);
        cells[10] = time_or_null(&a->backend_start_us);
        cells[11] = time_or_null(&a->state_change_us);
        if (a->client_address.len > 0) {
            ValueType inet = value_type_of(OID_INET);
            TRY(type_in(r->fx, &inet, a->client_address, r->cx->arena, &address));
            cells[12] = &address;
        }
        cells[14] = &a->client_port;
        cells[15] = a->transaction != 0 ? &xid : NULL;
        cells[16] = a->oldest_unseen != 0 ? &xmin : NULL;
        cells[17] = &type;
        cells[18] = &encrypted;
        if (a->tls != NULL) {
            TRY(add_tls(r, a->tls, &tls, &cells[19]));
        }
        cells[25] = cells[27] = &no; /* gss_auth, gss_enc */
        cells[29] = a->query_id != 0 ? &a->query_id : NULL;
    }
    return srf_add(r->fx, rows->state, cells);
}

static Status all_activity(FnCtx *fx, SrfState *state, const void *const *values)
{
    Rows rows = {.state = state, .only_pid = values[0] != NULL ? *(const int32_t *)values[0] : 0};
    TRY(sys_begin(fx, &rows.r));
    const SysSession *s = rows.r.session;
    return (s->groups != NULL ? s->groups->activity : s->activity)(s->arg, fx->cx, add_activity, &rows);
}

/* ---- the views pg_stat_progress_* ---- */

enum { PARAMS = 20 };

/* The subscripts of `params` are the numbers of the function's columns param1 to param20. */
static Status add_progress(Rows *rows, const SysActivity *a, Oid table, const uint64_t params[1 + PARAMS])
{
    bool may_see;
    TRY(sys_may_watch(&rows->r, a, &may_see));
    const void *cells[3 + PARAMS] = {&a->pid, &a->database, may_see ? &table : NULL};
    for (unsigned i = 1; may_see && i <= PARAMS; i++) {
        cells[2 + i] = &params[i];
    }
    return srf_add(rows->r.fx, rows->state, cells);
}

static Status add_copy_progress(void *arg, const SysActivity *a)
{
    const SysCopyProgress *p = &a->copy_progress;
    const uint64_t params[1 + PARAMS] = {[1] = p->bytes_done, [2] = p->bytes_total, [3] = p->tuples_done, [4] = p->tuples_excluded, [5] = p->command, [6] = p->type, [7] = p->tuples_skipped};
    return p->command != SYS_NO_COPY ? add_progress(arg, a, p->table, params) : ST_OK;
}

static Status add_index_progress(void *arg, const SysActivity *a)
{
    const SysIndexProgress *p = &a->index_progress;
    const uint64_t params[1 + PARAMS] = {
        [1] = p->command,       [4] = p->lockers_total, [5] = p->lockers_done,  [6] = (uint64_t)p->locker_pid,
        [7] = p->index,         [9] = METHOD_BTREE,     [10] = p->phase,        [11] = (uint64_t)p->step,
        [12] = p->tuples_total, [13] = p->tuples_done,  [16] = p->blocks_total, [17] = p->blocks_done};
    return p->command != SYS_NO_INDEX_COMMAND ? add_progress(arg, a, p->table, params) : ST_OK;
}

/* Only COPY, CREATE INDEX and backups report their progress. */
static Status all_progress(FnCtx *fx, SrfState *state, const void *const *values)
{
    Rows rows = {.state = state};
    if (str_eq_ascii_nocase(strview_str(values[0]), STR_LIT("BASEBACKUP"))) {
        return sys_backup_progress(fx, state);
    }
    const bool of_copy = str_eq_ascii_nocase(strview_str(values[0]), STR_LIT("COPY"));
    if (!of_copy && !str_eq_ascii_nocase(strview_str(values[0]), STR_LIT("CREATE INDEX"))) {
        return ST_OK;
    }
    TRY(sys_begin(fx, &rows.r));
    return rows.r.session->activity(rows.r.session->arg, fx->cx, of_copy ? add_copy_progress : add_index_progress, &rows);
}

/* ---- pg_prepared_xacts ---- */

static Status add_prepared(void *arg, const PreparedInfo *p)
{
    Rows *rows = arg;
    if (gid_is_shared(p->gid)) { /* a transaction manager would take it for one that it has to end */
        return ST_OK;
    }
    const uint32_t xid = (uint32_t)p->id.v;
    const StrView gid = view_of_text(p->gid);
    const int64_t prepared_us = p->wall_us - SECS_1970_TO_2000 * 1000000;
    return srf_add(rows->r.fx, rows->state, (const void *[]){&xid, &gid, &prepared_us, &p->owner, &p->database});
}

static Status all_prepared(FnCtx *fx, SrfState *state, const void *const *values)
{
    Rows rows = {.state = state};
    (void)values;
    TRY(sys_begin(fx, &rows.r));
    TxnSystem *ts = catalog_txns(rows.r.view->catalog);
    TRY(prepared_each(fx->cx, ts, add_prepared, &rows));
    txn_raise_gate(rows.r.view->txn, prepared_gate(ts));
    const SysSession *s = rows.r.session;
    return s->groups != NULL ? s->groups->prepared(s->arg, fx->cx, add_prepared, &rows) : ST_OK;
}

/* ---- pg_prepared_statements, pg_cursors ---- */

static StrView view_of(Str s)
{
    return strview_make(s.p, (uint32_t)s.len);
}

static Status add_statement(void *arg, const SysStatement *st)
{
    Rows *rows = arg;
    ArrayBuilder b;
    StrView name = view_of(st->name), text = view_of(st->text), types;
    const uint8_t from_sql = st->from_sql;
    const int64_t generic = (int64_t)st->generic_plans, custom = (int64_t)st->custom_plans;
    array_builder_init(&b, rows->r.cx->arena, OID_REGTYPE);
    for (uint32_t i = 0; i < st->n_params; i++) {
        if (!array_builder_add(&b, &st->params[i], false)) {
            return ctx_nomem(rows->r.cx, sizeof st->params[i]);
        }
    }
    TRY(array_builder_finish(&b, rows->r.cx, rows->r.cx->arena, &types));
    return srf_add(rows->r.fx, rows->state,
                   (const void *[]){&name, &text, &st->prepared_us, &types, &from_sql, &generic, &custom});
}

static Status all_statements(FnCtx *fx, SrfState *state, const void *const *values)
{
    Rows rows = {.state = state};
    (void)values;
    TRY(sys_begin(fx, &rows.r));
    return rows.r.session->statements(rows.r.session->arg, fx->cx, add_statement, &rows);
}

static Status add_cursor(void *arg, const SysCursor *c)
{
    Rows *rows = arg;
    StrView name = view_of(c->name), text = view_of(c->text);
    const uint8_t holds = c->holds, binary = c->binary, scrolls = c->scrolls;
    return srf_add(rows->r.fx, rows->state, (const void *[]){&name, &text, &holds, &binary, &scrolls, &c->created_us});
}

static Status all_cursors(FnCtx *fx, SrfState *state, const void *const *values)
{
    Rows rows = {.state = state};
    (void)values;
    TRY(sys_begin(fx, &rows.r));
    return rows.r.session->cursors(rows.r.session->arg, fx->cx, add_cursor, &rows);
}

/* ---- pg_locks ---- */

typedef struct Locks {
    Rows rows;
    Status failed; /* lock_each's callback cannot stop it */
} Locks;

static void add_lock(void *arg, const LockInfo *l)
{
    Locks *locks = arg;
    const void *cells[16] = {0};
    const uint64_t *f = l->tag.field;
    StrView kind = view_of_text(lock_kind_name(l->tag.kind)), mode = view_of_text(lock_mode_name(l->mode)), owner;
    Oid database = (Oid)f[0], first = (Oid)f[1], second = (Oid)f[2], xid = (Oid)f[0], high = (Oid)(f[1] >> 32);
    int32_t page = (int32_t)(f[2] >> 24);
    int16_t tuple = (int16_t)((f[2] >> 8 & 0xffff) + 1), sub = (int16_t)f[2], zero = 0;
    int64_t since_us = l->since_wall_us - SECS_1970_TO_2000 * 1000000;
    const uint8_t granted = l->granted, fast = l->fast_path;
    char text[48];
    const bool is_routine = l->granted && l->mode == OWNERSHIP_USE && catalog_is_ownership_tag(&l->tag);
    if (locks->failed != ST_OK || is_routine) {
        return;
    }
    if (l->pid != 0) {
        snprintf(text, sizeof text, "%llu/%llu", (unsigned long long)l->owner_serial,
                 (unsigned long long)l->virtual_txn);
    } else {
        snprintf(text, sizeof text, "-1/%llu", (unsigned long long)l->txn.v);
    }
    owner = view_of_text(text);
    cells[0] = &kind;
    cells[1] = l->tag.kind != LOCK_KIND_TRANSACTION && l->tag.kind != LOCK_KIND_VIRTUAL ? &database : NULL;
    switch (l->tag.kind) {
    case LOCK_KIND_ROW:
        cells[3] = &page;
        cells[4] = &tuple;
        cells[2] = &first;
        break;
    case LOCK_KIND_TABLE: cells[2] = &first; break;
    case LOCK_KIND_VIRTUAL: cells[5] = &owner; break;
    case LOCK_KIND_TRANSACTION: cells[6] = &xid; break;
    case LOCK_KIND_OBJECT:
        cells[7] = &first;
        cells[8] = &second;
        cells[9] = &zero;
        break;
    case LOCK_KIND_ADVISORY:
        cells[7] = &high;
        cells[8] = &first;
        cells[9] = &sub;
        break;
    }
    cells[10] = &owner;
    cells[11] = l->pid != 0 ? &l->pid : NULL; /* a prepared transaction has no session */
    cells[12] = &mode;
    cells[13] = &granted;
    cells[14] = &fast;
    cells[15] = l->granted ? NULL : &since_us;
    locks->failed = srf_add(locks->rows.r.fx, locks->rows.state, cells);
}

static Status all_locks(FnCtx *fx, SrfState *state, const void *const *values)
{
    Locks locks = {.rows.state = state};
    (void)values;
    TRY(sys_begin(fx, &locks.rows.r));
    TxnSystem *ts = catalog_txns(locks.rows.r.view->catalog);
    const SysSession *s = locks.rows.r.session;
    TRY(s->groups != NULL ? s->groups->locks(s->arg, fx->cx, add_lock, &locks)
                          : lock_each(fx->cx, txn_locks(ts), add_lock, &locks));
    return locks.failed;
}

/* ---- facts of the language ---- */

static Status all_keywords(FnCtx *fx, SrfState *state, const void *const *values)
{
    static const struct {
        uint8_t code;
        const char *text;
    } categories[] = {
        [KEYWORD_UNRESERVED] = {'U', "unreserved"},
        [KEYWORD_COL_NAME] = {'C', "unreserved (cannot be function or type name)"},
        [KEYWORD_TYPE_FUNC_NAME] = {'T', "reserved (can be function or type name)"},
        [KEYWORD_RESERVED] = {'R', "reserved"},
    };
    (void)values;
    for (size_t i = 0; i < keyword_count(); i++) {
        const Keyword *k = keyword_at(i);
        StrView word = strview_make(k->word.p, (uint32_t)k->word.len),
                text = view_of_text(categories[k->category].text);
        StrView label = view_of_text(k->bare_label ? "can be bare label" : "requires AS");
        uint8_t bare = k->bare_label;
        TRY(srf_add(fx, state, (const void *[]){&word, &categories[k->category].code, &bare, &text, &label}));
    }
    return ST_OK;
}

/* As it is when the transaction began. */
static Status add_zone(void *arg, const TimeZone *tz)
{
    Rows *rows = arg;
    FnCtx *fx = rows->r.fx;
    const char *letters;
    bool dst;
    const int32_t east_s = tz_offset_at(tz, fx->facts->transaction_us / US_PER_SEC + SECS_1970_TO_2000, &dst, &letters);
    const StrView name = view_of_text(tz_name(tz)), abbreviation = view_of_text(letters);
    const Interval offset = {.time_us = east_s * US_PER_SEC};
    const uint8_t is_dst = dst;
    return srf_add(fx, rows->state, (const void *[]){&name, &abbreviation, &offset, &is_dst});
}

static Status all_zones(FnCtx *fx, SrfState *state, const void *const *values)
{
    Rows rows = {.state = state};
    (void)values;
    TRY(sys_begin(fx, &rows.r));
    return tz_each(fx->cx, fx->facts->tz_cache, add_zone, &rows);
}

static Status all_abbreviations(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)values;
    for (uint32_t i = 0; i < tz_abbreviation_count; i++) {
        const TzAbbreviation *a = &tz_abbreviations[i];
        const int64_t now_s = fx->facts->transaction_us / US_PER_SEC + SECS_1970_TO_2000;
        const TimeZone *zone;
        const char *letters;
        TimeZone room;
        bool dst = a->dst;
        TRY(tz_of_abbreviation(fx->facts->tz_cache, a, fx->cx->err, &room, &zone));
        StrView name = view_of_text(a->name);
        Interval offset = {.time_us =
                               (zone != NULL ? tz_offset_at(zone, now_s, &dst, &letters) : a->east_s) * US_PER_SEC};
        TRY(srf_add(fx, state, (const void *[]){&name, &offset, &dst}));
    }
    return ST_OK;
}

/* "name=value" in two columns. */
static Status options_to_table(FnCtx *fx, SrfState *state, const void *const *values)
{
    ArrayView options;
    array_view(values[0], &options);
    for (uint32_t i = 0; i < options.n; i++) {
        StrView item, value;
        array_element(&options, i, &item);
        Str s = strview_str(&item);
        const char *eq = memchr(s.p, '=', s.len);
        size_t len = eq != NULL ? (size_t)(eq - s.p) : s.len;
        StrView name = strview_make(s.p, (uint32_t)len);
        value = eq != NULL ? strview_make(eq + 1, (uint32_t)(s.len - len - 1)) : name;
        TRY(srf_add(fx, state, (const void *[]){&name, eq != NULL ? &value : NULL}));
    }
    return ST_OK;
}

/* information_schema._pg_expandarray(array): its elements, and their places from 1. */
static Status expand_array(FnCtx *fx, SrfState *state, const void *const *values)
{
    ArrayView a;
    array_view(values[0], &a);
    for (uint32_t i = 0; i < a.n; i++) {
        uint8_t element[16] VALUE_ALIGNED;
        int32_t place = (int32_t)i + 1;
        array_element(&a, i, element);
        TRY(srf_add(fx, state, (const void *[]){array_is_null(&a, i) ? NULL : element, &place}));
    }
    return ST_OK;
}

/* ---- what there is none of ---- */

static Status nothing(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)fx;
    (void)state;
    (void)values;
    return ST_OK;
}

static const SrfDef srfs[] = {
    {.fn = 2084, .rows = all_settings, .flags = FN_READS_SESSION},
    {.fn = 2022, .rows = all_activity, .flags = FN_READS_SESSION},
    {.fn = 2510, .rows = all_statements, .flags = FN_READS_SESSION},
    {.fn = 2511, .rows = all_cursors, .flags = FN_READS_SESSION},
    {.fn = 1371, .rows = all_locks, .flags = FN_READS_SESSION | FN_RUNS_RESTRICTED},
    {.fn = 1686, .rows = all_keywords, .flags = FN_READS_CATALOG},
    {.fn = 2599, .rows = all_abbreviations, .flags = FN_READS_SESSION},
    {.fn = 2289, .rows = options_to_table, .flags = FN_READS_CATALOG},
    {.fn = 13208, .rows = expand_array},
    {.fn = 2306, .rows = nothing, .flags = FN_READS_SESSION},                      /* pg_stat_get_slru */
    {.fn = 3318, .rows = all_progress, .flags = FN_READS_SESSION},                 /* pg_stat_get_progress_info */
    {.fn = 6248, .rows = nothing, .flags = FN_READS_SESSION | FN_RUNS_RESTRICTED}, /* pg_stat_get_recovery_prefetch */
    {.fn = 1065, .rows = all_prepared, .flags = FN_READS_SESSION | FN_RUNS_RESTRICTED}, /* pg_prepared_xact */
    {.fn = 3400, .rows = nothing, .flags = FN_READS_SESSION},                           /* pg_config */
    {.fn = 3329, .rows = sys_file_settings, .flags = FN_READS_SESSION},                 /* pg_show_all_file_settings */
    {.fn = 3401, .rows = sys_hba_rules, .flags = FN_READS_SESSION},
    {.fn = 6250, .rows = nothing, .flags = FN_READS_SESSION},          /* pg_ident_file_mappings */
    {.fn = 2282, .rows = nothing, .flags = FN_READS_SESSION},          /* pg_get_backend_memory_contexts */
    {.fn = 5052, .rows = nothing, .flags = FN_READS_SESSION},          /* pg_get_shmem_allocations */
    {.fn = 2856, .rows = all_zones, .flags = FN_READS_SESSION},        /* pg_timezone_names */
    {.fn = 3035, .rows = nothing, .flags = FN_READS_SESSION},          /* pg_listening_channels */
    {.fn = 3317, .rows = nothing, .flags = FN_READS_SESSION}, /* pg_stat_get_wal_receiver */
};
const SysList sys_rows_list = {.srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
