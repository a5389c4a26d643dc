/*
 * cluster/manager/config.c: when a node takes the cluster's configuration, and what it tells the cluster of its own.
 */
#include "base/testing/planted.h"
#include "base/try.h"
#include "cluster/manager/manager_int.h"
#include "distributed/config/report.h"
#include "session/replica/replica.h"
#include "session/worker.h"
#include "settings/pending.h"
#include "settings/scope.h"

enum { ARENA_BYTES = 8192, LEADER_WAIT_US = 10 * 1000 * 1000, RETRY_US = 1000 * 1000 };

/* The arguments and results of the steps below. */
typedef struct Work {
    Manager *m;
    ConfigRows rows;
    bool applies_all; /* also the changes for which nobody has asked for a reload yet */
    ConfigRow change;
    uint64_t rules_digest;
    Lsn gate;
} Work;

typedef Status ConfigStep(Ctx *cx, Work *w);

static Engine *engine_of(const Manager *m)
{
    return m->config.files.engine;
}

static Status with_arena(Ctx *cx, ConfigStep *step, Work *w)
{
    Arena arena, *outer = cx->arena;
    if (!config_is_shared(engine_of(w->m))) {
        return ST_OK;
    }
    arena_init(&arena, cx->budget, ARENA_BYTES);
    cx->arena = &arena;
    const Status st = step(cx, w);
    cx->arena = outer;
    arena_done(&arena);
    return st;
}

static Status with_lock(Ctx *cx, ConfigStep *step, Work *w)
{
    TRY(manager_lock(cx, &w->m->config.is_locked));
    const Status st = step(cx, w);
    manager_unlock(&w->m->config.is_locked);
    return st;
}

/* ---- taking changes ---- */

static Status catch_up_locked(Ctx *cx, Work *w)
{
    ManagerConfig *c = &w->m->config;
    Engine *e = engine_of(w->m);
    const bool is_first = !c->files.has_state;
    bool rules_changed = false;
    TRY(engine_await_log(cx, e, c->gate)); /* C1 */
    TRY(config_load(cx, e, c->files.cluster, &w->rows));
    TRY(config_files_update(cx, &c->files, &w->rows, &rules_changed));
    if (is_first && w->applies_all && !c->files.has_changed) { /* The engine has opened with these very files. */
        atomic_store(&c->loaded_version, w->rows.version);
    }
    const uint64_t loaded = atomic_load(&c->loaded_version);
    if (rules_changed || (is_first && c->files.has_changed) || w->rows.reload_version > loaded ||
        (w->applies_all && w->rows.alter_version > loaded)) {
        ctx_wait_begin(cx, WAIT_NONE);
        engine_reload(e);
        ctx_wait_end(cx);
        cluster_node_reload(w->m->node);
    }
    return ST_OK;
}

static Status catch_up(Ctx *cx, Work *w)
{
    return with_lock(cx, catch_up_locked, w);
}

Status manager_config_catch_up(Ctx *cx, Manager *m)
{
    return with_arena(cx, catch_up, &(Work){.m = m});
}

static Status apply_all(Manager *m, Error *err)
{
    Ctx cx;
    ctx_init(&cx, err, m->budget, NULL);
    const Status st = with_arena(&cx, catch_up, &(Work){.m = m, .applies_all = true});
    if (st != ST_OK) {
        log_error(m->log, LOG_WARNING, err, "taking the configuration of the cluster");
    }
    return st;
}

Status manager_configure(Manager *m, Engine *engine, Error *err, bool *out_needs_restart)
{
    ConfigFiles *files = &m->config.files;
    files->engine = engine;
    files->cluster = peers_identity(m->peers)->cluster;
    files->self = (uint32_t)peers_self(m->peers);
    atomic_store(&m->config.has_news, true);
    const Status st = apply_all(m, err);
    if (st != ST_OK && files->is_new) { /* Any other node has files to go by, and may need to run to free its disk. */
        return st;
    }
    err_clear(err);
    *out_needs_restart = false;
    for (SettingId id = 0; id < SETTING_COUNT; id++) {
        *out_needs_restart |= setting_is_shared(id) && server_setting_is_pending(engine_settings(engine), id);
    }
    return ST_OK;
}

/* ---- committing ---- */

/* A switchover waits for the transaction of a session, but knows of no other writer. */
static Status store_locked(Ctx *cx, Work *w, const ConfigRow *changes, uint32_t count)
{
    Manager *m = w->m;
    ClusterSurvey survey;
    if (!manager_leads(m) || !config_is_shared(engine_of(m)) || (cx->session == NULL && engine_is_held(engine_of(m)))) {
        return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "no leader takes changes now");
    }
    manager_survey(m, &survey);
    TRY(config_store(cx, engine_of(m), &survey, changes, count, &w->gate));
    m->config.gate = lsn_max(m->config.gate, w->gate);
    return engine_await_log(cx, engine_of(m), w->gate);
}

static Status commit_locked(Ctx *cx, Work *w)
{
    return store_locked(cx, w, &w->change, 1);
}

Status manager_config_commit(Ctx *cx, Manager *m, const ConfigRow *change, Lsn *out_gate)
{
    Work w = {.m = m, .change = *change};
    TRY(with_lock(cx, commit_locked, &w));
    *out_gate = w.gate;
    return ST_OK;
}

static Status admit_locked(Ctx *cx, Work *w)
{
    ConfigRow templates[CONFIG_TEMPLATES];
    TRY(catch_up_locked(cx, w));
    TRY(config_files_make_templates(cx, &w->m->config.files, &w->rows, w->change.node, templates));
    return store_locked(cx, w, templates, CONFIG_TEMPLATES);
}

static Status admit(Ctx *cx, Work *w)
{
    return with_lock(cx, admit_locked, w);
}

Status manager_config_admit(Ctx *cx, Manager *m, uint32_t node)
{
    return with_arena(cx, admit, &(Work){.m = m, .change = {.node = node}});
}

/* ---- telling the cluster ---- */

static Status tell(Ctx *cx, Work *w, const ConfigRow *change)
{
    return config_service_commit(cx, w->m, change, 0, &w->gate);
}

static Status find_edit_locked(Ctx *cx, Work *w)
{
    ConfigFiles *files = &w->m->config.files;
    TRY(catch_up_locked(cx, w));
    TRY(config_files_find_edit(cx, files, &w->rows, &w->change));
    w->rules_digest = config_rules_digest(strbuf_str(&files->rules));
    return ST_OK;
}

static Status note_rules_locked(Ctx *cx, Work *w)
{
    return config_files_note_rules(cx, &w->m->config.files, w->change.value);
}

static Status tell_rules(Ctx *cx, Work *w)
{
    TRY(with_lock(cx, find_edit_locked, w));
    if (w->change.value.p == NULL) {
        return ST_OK;
    }
    TRY(tell(cx, w, &w->change));
    log_line(w->m->log, LOG_NOTICE, "the host rules of this node have changed, and are now those of the cluster");
    return with_lock(cx, note_rules_locked, w);
}

static Status tell_report(Ctx *cx, Work *w)
{
    const uint32_t self = w->m->config.files.self;
    const ConfigNodeName name = config_node_name(self);
    const ConfigRow *stored = config_find(&w->rows, CONFIG_REPORT, name.text);
    StrBuf report;
    strbuf_init(&report, cx->budget);
    Status st = config_report(cx, engine_of(w->m), w->rules_digest, &report);
    const ConfigRow row = {
        .kind = CONFIG_REPORT, .name = str_from(name.text), .node = self, .value = strbuf_str(&report)};
    if (st == ST_OK && (stored == NULL || !str_eq(stored->value, row.value))) {
        st = tell(cx, w, &row);
    }
    strbuf_done(&report);
    return st;
}

static Status tell_news(Ctx *cx, Work *w)
{
    ManagerConfig *c = &w->m->config;
    TRY(tell_rules(cx, w));
    if (w->rows.alter_version > w->rows.reload_version && w->rows.alter_version <= atomic_load(&c->loaded_version)) {
        TRY(tell(cx, w, &(ConfigRow){.kind = CONFIG_RELOAD})); /* C6 */
    }
    return tell_report(cx, w);
}

static Status note_use(Ctx *cx, Work *w)
{
    TRY(catch_up(cx, w));
    const uint64_t loaded = atomic_load(&w->m->config.loaded_version); /* The values below are at least as new. */
    for (unsigned i = 0; i < CONFIG_BACKUP_SETTINGS_COUNT; i++) {
        const char *name = setting_defs[CONFIG_BACKUP_SETTINGS[i]].name;
        if (server_setting(engine_settings(engine_of(w->m)), CONFIG_BACKUP_SETTINGS[i]).s.len > 0 &&
            config_find(&w->rows, CONFIG_IN_USE, name) == NULL) {
            const ConfigRow row = {.kind = CONFIG_IN_USE, .name = str_from(name), .version = loaded};
            TRY(manager_config_commit(cx, w->m, &row, &w->gate));
        }
    }
    return ST_OK;
}

/* ---- the thread ---- */

static Status tend(Ctx *cx, Work *w)
{
    ManagerConfig *c = &w->m->config;
    const Lsn replayed = engine_replayed_lsn(engine_of(w->m));
    if (replayed.v != c->looked_at.v) {
        uint64_t version = 0;
        TRY(config_version(cx, engine_of(w->m), c->files.cluster, &version));
        if (version != atomic_load(&c->files.written_version)) {
            TRY(catch_up(cx, w));
        }
        c->looked_at = replayed;
    }
    /* News are found by comparing with the rows, which must show what was told last. */
    if (lsn_le(c->told_at, replayed) && atomic_exchange(&c->has_news, false)) {
        const Status st = tell_news(cx, w);
        c->told_at = lsn_max(c->told_at, w->gate);
        c->has_noted_use = false;
        if (st != ST_OK) {
            atomic_store(&c->has_news, true);
            return st;
        }
    }
    if (!c->has_noted_use && manager_leads(w->m)) {
        TRY(note_use(cx, w));
        c->has_noted_use = true;
    }
    return ST_OK;
}

void manager_config_tend(Manager *m)
{
    ManagerConfig *c = &m->config;
    Error err;
    Ctx cx;
    if (os_monotonic_us() < c->retry_us) {
        return;
    }
    err_clear(&err);
    ctx_init(&cx, &err, m->budget, NULL);
    cx.intr = &m->interrupts;
    const Status st = with_arena(&cx, tend, &(Work){.m = m});
    const bool lacks_leader = st == ST_CANNOT_CONNECT_NOW || st == ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION ||
                              st == ST_CONNECTION_FAILURE || st == ST_CRASH_SHUTDOWN;
    if (st != ST_OK && st != c->last_failure && !lacks_leader && atomic_load(&m->interrupts) == 0) {
        log_error(m->log, LOG_WARNING, &err, "sharing the configuration with the cluster");
    }
    c->last_failure = st;
    c->retry_us = st != ST_OK && st != ST_CANNOT_CONNECT_NOW ? os_monotonic_us() + RETRY_US : 0;
}

/* ---- for the engine ---- */

static Status change_everywhere(Ctx *cx, Manager *m, const ConfigRow *change)
{
    Lsn gate = LSN_NONE;
    TRY(config_service_commit(cx, m, change, LEADER_WAIT_US, &gate));
    return config_service_spread(cx, m, gate);
}

static Status alter_op(void *m, Ctx *cx, SettingId id, Str value)
{
    if (id == SETTING_COUNT) {
        return change_everywhere(cx, m, &(ConfigRow){.kind = CONFIG_RESET_ALL});
    }
    ASSERT(setting_is_shared(id)); /* C5 */
    return change_everywhere(
        cx, m, &(ConfigRow){.kind = CONFIG_SETTING, .name = str_from(setting_defs[id].name), .value = value});
}

static Status reload_op(void *m, Ctx *cx)
{
    return change_everywhere(cx, m, &(ConfigRow){.kind = CONFIG_RELOAD});
}

static void reloaded_op(void *arg)
{
    Manager *m = arg;
    atomic_store(&m->config.loaded_version, atomic_load(&m->config.files.written_version));
    atomic_store(&m->config.has_news, true);
    manager_wake(m);
}

/* After a failure the thread tries again. A leader with outdated settings is better than none. */
static void promoting_op(void *m)
{
    Error err;
    err_clear(&err);
    if (!PLANTED("promotion_keeps_settings")) {
        (void)apply_all(m, &err);
    }
}

const ClusterConfigOps manager_config_ops = {
    .alter = alter_op, .reload = reload_op, .reloaded = reloaded_op, .promoting = promoting_op};
