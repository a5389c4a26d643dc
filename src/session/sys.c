/*
 * session/sys.c: what functions of system information ask a session (SysSession).
 */
#include <stdio.h>

#include "base/text/scrub.h"
#include "expr/failure.h"
#include "session/cluster/config_ops.h"
#include "session/cluster/distribution.h"
#include "session/core.h"
#include "session/log/shown_text.h"
#include "session/statement/script.h"
#include "sysinfo/wait_events.h"
#include "session/notify/notify_queue.h"
#include "session/stats/counts.h"
#include "settings/file_report.h"
#include "settings/value.h"

static Status sys_setting(void *arg, Ctx *cx, Str name, StrBuf *out, bool *out_found)
{
    TRY(session_may_see(arg, name));
    *out_found = session_show(arg, name, out);
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

static Status sys_set(void *arg, Ctx *cx, Str name, Str value, bool is_local)
{
    const Session *s = arg;
    if (s->own->frame->restricted) {
        return err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE,
                       "cannot set parameter \"%.*s\" within security-restricted operation", (int)name.len, name.p);
    }
    expr_note_effect();
    return session_set(arg, name, value, is_local);
}

static Status sys_extension_directory(void *arg, Ctx *cx, const char **out_path)
{
    return script_directory(arg, cx, out_path);
}

static Str sys_log_directory(void *arg)
{
    return setting_str(((const Session *)arg)->settings, SETTING_log_directory);
}

/* ---- pg_settings ---- */

static const char *const context_names[] = {
    [SETTING_INTERNAL] = "internal", [SETTING_POSTMASTER] = "postmaster",
    [SETTING_SIGHUP] = "sighup",     [SETTING_SU_BACKEND] = "superuser-backend",
    [SETTING_BACKEND] = "backend",   [SETTING_SUSET] = "superuser",
    [SETTING_USER] = "user",
};
static const char *const type_names[] = {
    [SETTING_BOOL] = "bool",     [SETTING_INTEGER] = "integer", [SETTING_REAL] = "real",
    [SETTING_STRING] = "string", [SETTING_ENUM] = "enum",
};

static const char *const *split_words(Arena *a, const char *words)
{
    size_t n = 2;
    for (const char *p = words; *p != '\0'; p++) {
        n += *p == ',';
    }
    const char **v = ARENA_ARRAY(a, const char *, n);
    char *copy = arena_strdup(a, words);
    if (v == NULL || copy == NULL) {
        return NULL;
    }
    for (size_t i = 0; copy != NULL; i++) {
        v[i] = copy;
        copy = strchr(copy, ',');
        if (copy != NULL) {
            *copy++ = '\0';
        }
    }
    return v;
}

static Status one_setting(Session *s, Ctx *cx, Arena *a, const SettingDef *d,
                          Status (*fn)(void *fn_arg, const SysSetting *s), void *fn_arg)
{
    StrBuf value;
    SettingId id = (SettingId)(d - setting_defs);
    bool is_number = d->type == SETTING_INTEGER || d->type == SETTING_REAL;
    const bool is_auto = setting_takes_auto(id) && setting_i64(s->settings, id) == SETTING_AUTO;
    bool waits;
    const char *source = setting_source(s->settings, id, &waits);
    SysSetting row = {.name = d->name,
                      .unit = d->unit[0] != '\0' ? d->unit : NULL,
                      .category = d->category,
                      .short_desc = d->short_desc,
                      .extra_desc = is_auto ? "The value is auto: the server chooses it." : NULL,
                      .context = context_names[d->context],
                      .vartype = type_names[d->type],
                      .source = source,
                      .pending_restart = waits,
                      .boot_value = d->boot,
                      .min_value = is_number ? arena_printf(a, "%.15g", d->min) : NULL,
                      .max_value = is_number ? arena_printf(a, "%.15g", d->max) : NULL,
                      .enum_values = d->type == SETTING_ENUM ? split_words(a, d->enums) : NULL};
    strbuf_init(&value, cx->budget);
    setting_reset_text(s->settings, id, &value);
    row.reset_value = d->boot != NULL || value.len > 0 ? arena_strndup(a, value.p, value.len) : NULL;
    strbuf_reset(&value);
    if (setting_of_transaction(id)) {
        (void)session_show(s, str_from(d->name), &value);
    } else {
        setting_text(s->settings, id, &value);
    }
    row.setting = strbuf_str(&value);
    Status st = value.failed ? ctx_nomem(cx, value.len) : fn(fn_arg, &row);
    strbuf_done(&value);
    return st;
}

static Status sys_settings(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const SysSetting *s), void *fn_arg)
{
    Arena a;
    bool sees_all;
    Status st = session_has_role(arg, ROLE_READ_ALL_SETTINGS, &sees_all);
    arena_init(&a, cx->budget, 1024);
    for (unsigned i = 0; st == ST_OK && i < SETTING_COUNT; i++) {
        if (!setting_defs[i].secret || sees_all) {
            st = one_setting(arg, cx, &a, &setting_defs[i], fn, fn_arg);
            arena_reset(&a);
        }
    }
    arena_done(&a);
    return st;
}

static Status file_settings(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const FileSetting *f), void *fn_arg)
{
    Engine *e = ((Session *)arg)->engine;
    StrBuf conf, altered;
    strbuf_init(&conf, cx->budget);
    strbuf_init(&altered, cx->budget);
    Status st = engine_read_conf_files(e, &conf, &altered, cx->err);
    if (st == ST_OK) {
        st = settings_report_files(e->settings, strbuf_str(&conf), strbuf_str(&altered), cx->budget, cx->err, fn,
                                   fn_arg);
    }
    strbuf_done(&conf);
    strbuf_done(&altered);
    return st;
}

/* ---- pg_prepared_statements, pg_cursors ---- */

typedef struct Telling {
    const Session *session;
    Status (*fn)(void *fn_arg, const SysStatement *st);
    void *fn_arg;
} Telling;

static Str with_semicolon(const Statement *st)
{
    const Str whole = st->source->text;
    const char *end = st->text.p + st->text.len;
    return (Str){st->text.p, st->text.len + (end >= whole.p && end < whole.p + whole.len && *end == ';')};
}

static Status tell_statement(void *arg, const Named *n)
{
    const Telling *t = arg;
    const Prepared *prepared = (const Prepared *)(const void *)n;
    const Statement *st = prepared->statement;
    const SysStatement row = {.name = str_from(n->name),
                              .text = with_semicolon(st),
                              .prepared_us = prepared->prepared_us,
                              .params = statement_described_params(t->session, st),
                              .n_params = st->n_params,
                              .from_sql = st->from_sql,
                              .generic_plans = prepared->generic_plans,
                              .custom_plans = prepared->custom_plans};
    return t->fn(t->fn_arg, &row);
}

static Status sys_statements(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const SysStatement *st), void *fn_arg)
{
    Telling t = {arg, fn, fn_arg};
    (void)cx;
    return names_each(&((Session *)arg)->own->statements.named, tell_statement, &t);
}

/* As PostgreSQL also those of the protocol, the unnamed one included; but not what runs a simple text. */
static Status sys_cursors(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const SysCursor *c), void *fn_arg)
{
    const SessionPrivate *own = ((Session *)arg)->own;
    (void)cx;
    for (const Portal *p = own->portals.all; p != NULL; p = p->next) {
        const SysCursor row = {.name = p->named.name != NULL ? str_from(p->named.name) : STR_LIT(""),
                               .text = p->statement->text,
                               .created_us = p->created_us,
                               .holds = p->holds,
                               .scrolls = p->scrolls,
                               .binary = p->binary};
        if (p->named.name != NULL || p == own->portals.unnamed) {
            TRY(fn(fn_arg, &row));
        }
    }
    return ST_OK;
}

/* ---- pg_stat_activity ---- */

static void sys_current_query(void *arg, StrBuf *out)
{
    put_submitted_text(arg, out);
}

void session_show_progress(Session *s, const SysIndexProgress *progress)
{
    spin_lock(&s->own->activity_lock);
    s->own->activity.index_progress = *progress;
    spin_unlock(&s->own->activity_lock);
}

void session_show_copy(Session *s, const SysCopyProgress *progress)
{
    spin_lock(&s->own->activity_lock);
    s->own->activity.copy_progress = *progress;
    spin_unlock(&s->own->activity_lock);
}

/* Copied with the table locked, told with nothing locked. */
typedef struct Seen {
    struct Activity activity;
    int32_t pid, client_port;
    Oid database;
    WaitEvent waits_for;
    uint64_t query_id;
    TxnInfo txn;
    char address[64];
    bool encrypted, is_walsender;
    NetTls tls;
} Seen;
typedef struct Snapshot {
    VEC(Seen) sessions;
    U64Map by_pid; /* subscripts */
    bool failed;
} Snapshot;

static void look_at(void *arg, Session *s)
{
    Snapshot *all = arg;
    SessionPrivate *own = s->own;
    Seen seen = {.pid = s->pid, .database = own->login.database, .client_port = own->options.client_port};
    seen.is_walsender = own->options.origin.replication != REPLICATION_NONE;
    spin_lock(&own->activity_lock);
    seen.activity = own->activity;
    spin_unlock(&own->activity_lock);
    /* The text was noted before it was checked, and may be cut within a character. */
    seen.activity.query_len = (uint32_t)utf8_complete(seen.activity.query, seen.activity.query_len);
    utf8_scrub(seen.activity.query, seen.activity.query_len);
    /* Relaxed: a moment's value. */
    seen.waits_for =
        seen.activity.active ? atomic_load_explicit(&own->tally.waits_for, memory_order_relaxed) : WAIT_CLIENT;
    seen.query_id = atomic_load_explicit(&own->stats.query_id, memory_order_relaxed);
    (void)snprintf(seen.address, sizeof seen.address, "%s", own->options.client_address);
    if (own->options.tls != NULL) {
        seen.encrypted = true;
        seen.tls = *own->options.tls;
    }
    all->failed |=
        !VEC_PUSH(&all->sessions, seen) || !u64map_put(&all->by_pid, (uint64_t)seen.pid, all->sessions.n - 1);
}

/* Its session may have gone, or come, since the sessions were looked at. */
static void look_at_txn(void *arg, const TxnInfo *info)
{
    Snapshot *all = arg;
    uint64_t at;
    if (u64map_get(&all->by_pid, (uint64_t)info->pid, &at)) {
        all->sessions.v[at].txn = *info;
    }
}

static Status sys_activity(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const SysActivity *a), void *fn_arg)
{
    Session *s = arg;
    Snapshot all = {.sessions = {.budget = cx->budget}};
    u64map_init(&all.by_pid, cx->budget);
    sessions_each(s->engine, look_at, &all);
    Status st = all.failed ? ctx_nomem(cx, sizeof(Seen)) : txn_each(cx, s->engine->txns, look_at_txn, &all);
    for (size_t i = 0; st == ST_OK && i < all.sessions.n; i++) {
        const Seen *seen = &all.sessions.v[i];
        const struct Activity *a = &seen->activity;
        const SysActivity row = {
            .pid = seen->pid,
            .database = seen->database,
            .role = a->role,
            .application = str_from(a->application),
            .query = {a->query, a->query_len},
            .state = a->active         ? "active"
                     : a->block == 'T' ? "idle in transaction"
                     : a->block == 'E' ? "idle in transaction (aborted)"
                                       : "idle",
            .wait_event_type = SYS_WAIT_EVENTS[seen->waits_for].type,
            .wait_event = SYS_WAIT_EVENTS[seen->waits_for].event,
            .client_address = str_from(seen->address),
            .client_port = seen->client_port,
            .is_walsender = seen->is_walsender,
            .tls = seen->encrypted ? &seen->tls : NULL,
            .backend_start_us = a->backend_start_us,
            .xact_start_us = a->xact_start_us,
            .query_start_us = a->query_start_us,
            .state_change_us = a->state_change_us,
            .query_id = seen->query_id,
            .transaction = seen->txn.id.v,
            .oldest_unseen = seen->txn.oldest_unseen.v,
            .index_progress = a->index_progress,
            .copy_progress = a->copy_progress,
        };
        st = fn(fn_arg, &row);
    }
    VEC_DONE(&all.sessions);
    u64map_done(&all.by_pid);
    return st == ST_OK ? distribution(s)->each_sender(s->engine, fn, fn_arg) : st;
}

/* ---- signals ---- */

static Status sys_signal(void *arg, Ctx *cx, int32_t pid, bool terminate, int64_t wait_ms, bool *out_done)
{
    (void)cx; /* the session's own */
    return interrupts_signal(arg, pid, terminate, wait_ms, out_done);
}

static Status sys_notify(void *arg, Str channel, Str payload)
{
    expr_note_effect();
    return notify_send(arg, channel, payload);
}

static Status sys_channels(void *arg, Status (*fn)(void *fn_arg, Str channel), void *fn_arg)
{
    return notify_each_channel(arg, fn, fn_arg);
}

static double sys_notify_usage(void *arg)
{
    return notify_hub_usage(&((Session *)arg)->engine->notify);
}

static Status sys_reload(void *arg, Ctx *cx)
{
    Session *s = arg;
    (void)cx;
    TRY(session_audit_action(s, AUDIT_ADMIN, STR_LIT("")));
    return session_reload_configuration(s);
}

static Status sys_audit(void *arg, AuditClass cls, Str object)
{
    return session_audit_change(arg, cls, object);
}

static unsigned sys_resources(void *arg, SysResource out[SYS_RESOURCES_MAX])
{
    STATIC_ASSERT(GOVERNOR_ROWS_MAX + ROLE_ROWS_MAX <= SYS_RESOURCES_MAX, "all rows fit");
    Session *s = arg;
    const unsigned n = governor_rows(s->engine->governor, out);
    return n + role_limits_rows(s, out + n);
}

static void sys_revoked(void *arg)
{
    session_note_revocation(arg);
}

static Status sys_last_login(void *arg, Ctx *cx, Oid role, HeapValue *out_time)
{
    Session *s = arg;
    return last_login_of(cx, s->engine, &s->view, role, out_time);
}

static void sys_defined(void *arg)
{
    session_note_definitions(arg);
}

static void sys_warn(void *arg, const char *message)
{
    session_notice(arg, "WARNING", ST_WARNING, NULL, "%s", message);
}

void sys_init(Session *s)
{
    s->sys = (SysSession){.view = &s->view,
                          .pid = s->pid,
                          .engine_start_us = s->engine->start_us,
                          /* relaxed: shown, no more */
                          .config_load_us = atomic_load_explicit(&s->engine->load_us, memory_order_relaxed),
                          .read_only = &s->own->block.read_only,
                          .n_savepoints = &s->own->block.savepoints.n,
                          .origin = &s->own->options.origin,
                          .server_address = &s->own->options.server_address,
                          .server_port = &s->own->options.server_port,
                          .directory = s->engine->vfs,
                          .bans = engine_bans(s->engine),
                          .backups = s->engine->backups,
                          .groups = s->engine->links != NULL ? distribution(s)->sys_groups : NULL,
                          .arg = s,
                          .revoked = sys_revoked,
                          .warn = sys_warn,
                          .last_login = sys_last_login,
                          .defined = sys_defined,
                          .extension_directory = sys_extension_directory,
                          .log_directory = sys_log_directory,
                          .setting = sys_setting,
                          .set = sys_set,
                          .settings = sys_settings,
                          .file_settings = file_settings,
                          .current_query = sys_current_query,
                          .activity = sys_activity,
                          .counts = &SESSION_COUNTS,
                          .notify = sys_notify,
                          .channels = sys_channels,
                          .notify_usage = sys_notify_usage,
                          .statements = sys_statements,
                          .cursors = sys_cursors,
                          .statement_stats = &STATEMENT_STATS,
                          .audit = sys_audit,
                          .audit_log = s->engine->audit,
                          .signal = sys_signal,
                          .resources = sys_resources,
                          .encrypt = session_encrypt,
                          .reload = sys_reload};
    u64map_init(&s->sys.sequences.values, &s->budget);
}
