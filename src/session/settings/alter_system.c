/*
 * session/settings/alter_system.c: ALTER SYSTEM: checks a value and replaces rustdb.auto.conf. The next reload applies it.
 * In a cluster both reach all nodes (distributed/config/README.md).
 */
#include "catalog/rights/parameter.h"
#include "catalog/upgrade/features.h"
#include "session/cluster/cluster_wide.h"
#include "session/cluster/config_ops.h"
#include "session/cluster/distribution.h"
#include "session/cluster/group_ops.h"
#include "session/access/setting_rights.h"
#include "session/core.h"
#include "session/engine/conf_check.h"
#include "session/engine/start_check.h"
#include "session/replica/engine_cluster.h"
#include "settings/conf_file.h"
#include "settings/refused.h"
#include "settings/scope.h"
#include "settings/value.h"

static Status find_parameter(Session *s, Str name, SettingId *out_id)
{
    const SettingId id = setting_find(name);
    TRY(session_may_set(s, name, SETTING_FOR_SERVER));
    if (id == SETTING_COUNT) {
        return err_set(&s->error, ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%.*s\"", (int)name.len,
                       name.p);
    }
    TRY(setting_check_source(id, SETTING_FROM_FILE, &s->error));
    *out_id = id;
    return ST_OK;
}

static Status check_value(Session *s, SettingId id, Str text)
{
    SettingValue value;
    StrBuf canonical;
    ASSERT(id < SETTING_COUNT);
    strbuf_init(&canonical, &s->budget);
    const Status st =
        server_setting_read(s->engine->settings, id, text, SETTING_FROM_FILE, &canonical, &s->error, &value);
    strbuf_done(&canonical);
    return st == ST_OK && id == SETTING_buffer_pool_size
               ? governor_check_pool(s->engine->governor, setting_scaled(id, value.i), &s->error)
               : st;
}

/*
 * Rewrites rustdb.auto.conf with the parameter's new value, or with `only_checks` tests that it could. SETTING_COUNT as
 * `id` removes all parameters, even from a file that cannot be read.
 */
static Status rewrite_file(Session *s, SettingId id, Str value, bool only_checks)
{
    Engine *e = s->engine;
    StrBuf before, after;
    Status st = ST_OK;
    ASSERT(s->superuser || id < SETTING_COUNT);
    AclMode granted = ACL_ALTER_SYSTEM; /* a superuser, and whom one has given the parameter, may set any value */
    TRY(s->superuser
            ? ST_OK
            : catalog_parameter_rights(&s->cx, &s->view, str_from(setting_defs[id].name), s->role, &granted, NULL));
    strbuf_init(&before, &s->budget);
    strbuf_init(&after, &s->budget);
    ctx_wait_begin(&s->cx, WAIT_NONE);
    mutex_lock(&e->reload_mutex);
    if (id == SETTING_COUNT) {
        auto_conf_empty(&after);
        st = after.failed ? ctx_nomem(&s->cx, after.len) : ST_OK;
    } else {
        st = directory_read_auto_conf(e->vfs, &before, &s->error);
        if (st == ST_OK) {
            st = auto_conf_change(strbuf_str(&before), id, value, &after, &s->error);
        }
    }
    if (st == ST_OK && after.len > DIRECTORY_FILE_BYTES_MAX) { /* the next start could not read it */
        st = err_set(&s->error, ST_PROGRAM_LIMIT_EXCEEDED, "file \"%s\" would be too large", AUTO_CONF_NAME);
    }
    if (st == ST_OK) {
        st = conf_check_change_locked(e, id, strbuf_str(&after), &s->error);
    }
    if (st == ST_OK && (granted & ACL_ALTER_SYSTEM) == 0) {
        st = engine_check_start_locked(e, id, strbuf_str(&after), &s->budget, &s->error);
    }
    if (st == ST_OK && !only_checks) {
        st = directory_write(e->vfs, AUTO_CONF_NAME, strbuf_str(&after), &s->error);
    }
    mutex_unlock(&e->reload_mutex);
    ctx_wait_end(&s->cx);
    strbuf_done(&before);
    strbuf_done(&after);
    return st;
}

/* ---- which nodes are reached ---- */

static bool is_node(const Session *s)
{
    return s->engine->cluster != NULL && s->engine->cluster->config != NULL;
}

static bool wants_own_node(const Session *s)
{
    enum { ROUTE_LOCAL = 2 }; /* the number of the word in settings.def */
    return setting_i64(s->settings, SETTING_cluster_route) == ROUTE_LOCAL;
}

/* Only the home group's leader can reach all nodes. */
static bool goes_through_home(const Session *s)
{
    return session_defers_to_home(s) && !wants_own_node(s);
}

/* NULL if the session's changes reach all nodes. */
static const char *why_only_here(const Session *s)
{
    if (wants_own_node(s)) {
        return "The session has cluster_route = local.";
    }
    return feature_is_active(s->engine->catalog, FEATURE_SHARED_CONFIG)
               ? NULL
               : "The nodes share their settings once all of them are upgraded.";
}

/*
 * Turns a failure to reach the cluster into a warning, so that the action takes effect on this node. A cluster that
 * cannot commit, as with full disks, may need a change of its settings in order to recover.
 */
static Status go_on_alone(Session *s, Status st, const char *action)
{
    Error cause;
    if (st == ST_QUERY_CANCELED || st == ST_ADMIN_SHUTDOWN || engine_state(s->engine, NULL) != ST_OK) {
        return st;
    }
    err_copy(&cause, &s->error);
    err_clear(&s->error);
    session_notice(s, "WARNING", ST_WARNING, "Repeat it later, and see the view rustdb_node_settings.",
                   "%s may have reached only node %u: %s", action, (unsigned)s->engine->cluster->node_id,
                   cause.message != NULL ? cause.message : status_text(st));
    return ST_OK;
}

/*
 * Commits ALTER SYSTEM in the cluster, or failing that writes it to this node's file. RESET ALL also takes this node's
 * own parameters out of its file.
 */
static Status alter_everywhere(Session *s, SettingId id, Str value)
{
    const EngineCluster *cluster = s->engine->cluster;
    TRY(rewrite_file(s, id, value, id != SETTING_COUNT));
    const Status st = cluster->config->alter(cluster->config_arg, &s->cx, id, value);
    if (st == ST_OK) {
        return ST_OK;
    }
    TRY(go_on_alone(s, st, "ALTER SYSTEM"));
    return rewrite_file(s, id, value, false);
}

/* The request has the name, which is empty for RESET ALL, and then a zero byte and the value unless it is a RESET. */
static Status alter_through_home(Session *s, Str name, Str value)
{
    StrBuf bytes;
    strbuf_init(&bytes, &s->budget);
    strbuf_append(&bytes, name.p, name.len);
    if (value.p != NULL) {
        strbuf_putc(&bytes, '\0');
        strbuf_append(&bytes, value.p, value.len);
    }
    const WideRequest request = {.service = WIDE_ALTER_SYSTEM, .patience = WIDE_REPEATS, .bytes = strbuf_str(&bytes)};
    const Status st = bytes.failed ? ctx_nomem(&s->cx, bytes.len) : distribution(s)->wide->call_home(s, &request, NULL);
    strbuf_done(&bytes);
    return st;
}

static Status alter(Session *s, SettingId id, Str value)
{
    const Str name = str_from(id != SETTING_COUNT ? setting_defs[id].name : "");
    TRY(session_audit_action(s, AUDIT_ADMIN, name));
    if (goes_through_home(s)) {
        return alter_through_home(s, name, value);
    }
    if (!is_node(s)) {
        return rewrite_file(s, id, value, false);
    }
    const char *why =
        id == SETTING_COUNT || setting_is_shared(id)
            ? why_only_here(s)
            : "Each node has its own value of this parameter. Reach the others with cluster_route = local.";
    if (why == NULL) {
        return alter_everywhere(s, id, value);
    }
    TRY(rewrite_file(s, id, value, false));
    session_notice(s, "NOTICE", ST_OK, why, "ALTER SYSTEM has changed only node %u",
                   (unsigned)s->engine->cluster->node_id);
    return ST_OK;
}

Status session_reload_configuration(Session *s)
{
    Engine *e = s->engine;
    if (goes_through_home(s)) {
        const WideRequest request = {.service = WIDE_RELOAD, .patience = WIDE_REPEATS, .bytes = STR_LIT("")};
        return distribution(s)->wide->call_home(s, &request, NULL);
    }
    const bool is_everywhere = is_node(s) && why_only_here(s) == NULL;
    const Status st = is_everywhere ? e->cluster->config->reload(e->cluster->config_arg, &s->cx) : ST_OK;
    if (st != ST_OK) {
        TRY(go_on_alone(s, st, "the reload"));
    }
    if (st != ST_OK || !is_everywhere) {
        engine_reload(e);
    }
    if (e->reload_asked != NULL) {
        e->reload_asked();
    }
    return ST_OK;
}

Status reload_serve(Session *s, Str request, StrBuf *answer)
{
    (void)request;
    (void)answer;
    return session_reload_configuration(s);
}

/* ---- the statement ---- */

static Status reset_all(Session *s)
{
    return s->superuser
               ? alter(s, SETTING_COUNT, (Str){0})
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "permission denied to perform ALTER SYSTEM RESET ALL");
}

static Status set_parameter(Session *s, SettingId id, Str value)
{
    char buf[CANONICAL_BYTES];
    ASSERT(id < SETTING_COUNT);
    const char *name = setting_defs[id].name;
    TRY(setting_canonical(s, str_from(name), &value, buf));
    TRY(check_value(s, id, value));
    TRY(alter(s, id, value));
    if (server_setting_source(s->engine->settings, id) == SETTING_FROM_COMMAND_LINE) {
        session_notice(s, "WARNING", ST_WARNING, "The new value applies when the server is started without it.",
                       "parameter \"%s\" is set on the server's command line", name);
    }
    return ST_OK;
}

Status alter_system_run(Session *s, const AstVariableSetStmt *stmt)
{
    SettingId id = SETTING_COUNT;
    StrBuf value;
    TRY(session_prevent_block(s, "ALTER SYSTEM"));
    TRY(session_prepare(s));
    if (!goes_through_home(s)) {
        TRY(cluster_require_home(&s->cx, s->engine, "ALTER SYSTEM"));
    }
    if (stmt->kind == AST_SET_RESET_ALL) {
        return reset_all(s);
    }
    TRY(find_parameter(s, stmt->name, &id));
    if (stmt->kind != AST_SET_VALUE) {
        return alter(s, id, (Str){0});
    }
    strbuf_init(&value, &s->budget);
    Status st = set_arguments(s, stmt, &value);
    if (st == ST_OK) {
        st = set_parameter(s, id, strbuf_str(&value));
    }
    strbuf_done(&value);
    return st;
}

/* The caller has sent the warnings about the value. */
Status alter_system_serve(Session *s, Str request, StrBuf *answer)
{
    const char *end = request.len > 0 ? memchr(request.p, '\0', request.len) : NULL;
    const Str name = {request.p, end != NULL ? (size_t)(end - request.p) : request.len};
    const Str value = end != NULL ? (Str){end + 1, request.len - name.len - 1} : (Str){0};
    SettingId id = SETTING_COUNT;
    (void)answer;
    TRY(session_prepare(s));
    if (name.len == 0) {
        return reset_all(s);
    }
    TRY(find_parameter(s, name, &id));
    if (value.p != NULL) {
        TRY(check_value(s, id, value));
    }
    return alter(s, id, value);
}
