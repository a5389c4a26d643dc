/*
 * distributed/config/report.c: see report.h.
 */
#include "distributed/config/report.h"

#include <inttypes.h>

#include "base/observe/metrics_text.h"
#include "base/text/scrub.h"
#include "catalog/upgrade/defaults.h"
#include "distributed/roster/cluster_sql.h"
#include "session/cluster/group_ops.h"
#include "session/core.h"
#include "settings/pending.h"
#include "settings/scope.h"
#include "settings/value.h"

#define RULES_NAME "host_rules"

/* The items of a comparison are the parameters, and then the host rules. */
enum { OID_GET_NODE_SETTINGS = 16330, RULES_ITEM = SETTING_COUNT, ITEMS, ARENA_BYTES = 8192 };

/* ---- one node ---- */

/* C5 */
static void write_value(ServerSettings *settings, SettingId id, StrBuf *out)
{
    const SettingValue value = server_setting(settings, id);
    if (!setting_is_shared(id) && setting_defs[id].type == SETTING_STRING) {
        strbuf_puts(out, value.s.len > 0 ? "(set)" : "");
    } else if (setting_takes_auto(id) && value.i == SETTING_AUTO) {
        strbuf_puts(out, "auto");
    } else {
        setting_write(&setting_defs[id], &value, true, out);
    }
}

static void write_field(const char *text, StrBuf *out)
{
    strbuf_append(out, text, strlen(text) + 1);
}

Status config_report(Ctx *cx, Engine *e, uint64_t rules_digest, StrBuf *out)
{
    static const char *const sources[] = {"default", "configuration file", "command line"};
    for (SettingId id = 0; id < SETTING_COUNT; id++) {
        const SettingSource source = server_setting_source(e->settings, id);
        const bool is_pending = server_setting_is_pending(e->settings, id);
        if (setting_scope(id) != SCOPE_NODE && !setting_defs[id].inert &&
            (source != SETTING_FROM_DEFAULT || is_pending)) {
            write_field(setting_defs[id].name, out);
            write_value(e->settings, id, out);
            strbuf_putc(out, '\0');
            write_field(sources[source], out);
            write_field(is_pending ? "t" : "f", out);
        }
    }
    if (rules_digest != 0) {
        write_field(RULES_NAME, out);
        strbuf_printf(out, "%016" PRIx64, rules_digest);
        strbuf_putc(out, '\0');
        write_field(server_setting(e->settings, SETTING_hba_file).s.len > 0 ? "hba_file" : "cluster", out);
        write_field("f", out);
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

/* ---- all nodes ---- */

typedef struct Entry {
    Str value, source;
    bool is_pending;
} Entry;

typedef struct Comparison {
    ConfigRows rows;
    uint32_t count;
    uint32_t nodes[SURVEY_MEMBERS_MAX]; /* the members that have reported */
    Entry *entries[ITEMS];              /* one for each of them; NULL if none reports the item */
} Comparison;

static const char *item_name(unsigned item)
{
    return item == RULES_ITEM ? RULES_NAME : setting_defs[item].name;
}

static Str next_field(Str *io_rest)
{
    const Str field = {io_rest->p, strnlen(io_rest->p, io_rest->len)};
    const size_t taken = field.len + (field.len < io_rest->len);
    *io_rest = (Str){io_rest->p + taken, io_rest->len - taken};
    return field;
}

static Status begin_item(Ctx *cx, Comparison *c, ServerSettings *defaults, unsigned item)
{
    StrBuf text;
    strbuf_init(&text, cx->budget);
    if (item != RULES_ITEM) {
        write_value(defaults, (SettingId)item, &text);
    }
    const Str value = {text.failed ? NULL : arena_strndup(cx->arena, text.p, text.len), text.len};
    strbuf_done(&text);
    c->entries[item] = ARENA_ARRAY(cx->arena, Entry, SURVEY_MEMBERS_MAX);
    if (value.p == NULL || c->entries[item] == NULL) {
        return ctx_nomem(cx, value.len);
    }
    for (unsigned i = 0; i < SURVEY_MEMBERS_MAX; i++) {
        c->entries[item][i] = (Entry){.value = value, .source = STR_LIT("default")};
    }
    return ST_OK;
}

static Status add_report(Ctx *cx, Comparison *c, ServerSettings *defaults, const ConfigRow *report)
{
    ASSERT(c->count < SURVEY_MEMBERS_MAX);
    for (Str rest = report->value; rest.len > 0;) {
        const Str name = next_field(&rest), value = next_field(&rest), source = next_field(&rest);
        const bool is_pending = str_eq(next_field(&rest), STR_LIT("t"));
        const unsigned item = setting_find(name);
        if (item == RULES_ITEM && !str_eq(name, STR_LIT(RULES_NAME))) { /* a parameter of a later program */
            continue;
        }
        if (c->entries[item] == NULL) {
            TRY(begin_item(cx, c, defaults, item));
        }
        c->entries[item][c->count] = (Entry){value, source, is_pending};
    }
    c->nodes[c->count++] = report->node;
    return ST_OK;
}

typedef struct Defaults {
    ServerSettings *settings;
    Error *err;
} Defaults;

static Status put_default(void *arg, Str name, Str value)
{
    const Defaults *d = arg;
    if (setting_find(name) == SETTING_COUNT) {
        return ST_OK;
    }
    return server_setting_set(d->settings, name, value, SETTING_FROM_DEFAULT, d->err);
}

static Status read_stored_defaults(void *settings, Ctx *cx, CatView *v)
{
    return catalog_each_default(cx, v, put_default, &(Defaults){settings, cx->err});
}

static Status add_reports(Ctx *cx, Engine *e, Comparison *c, ServerSettings *defaults, const ClusterSurvey *survey)
{
    TRY(engine_transact(cx, e, read_stored_defaults, defaults, &(Lsn){0}));
    for (uint32_t i = 0; i < survey->count; i++) {
        const ConfigRow *report = config_find(&c->rows, CONFIG_REPORT, config_node_name(survey->at[i].id).text);
        if (report != NULL) {
            TRY(add_report(cx, c, defaults, report));
        }
    }
    return ST_OK;
}

static Status compare(Ctx *cx, Engine *e, const ClusterSurvey *survey, Comparison *out)
{
    ServerSettings *defaults = NULL;
    *out = (Comparison){0};
    TRY(config_load(cx, e, survey->cluster, &out->rows));
    TRY(server_settings_new(cx->budget, cx->err, &defaults));
    server_settings_default_to_auto(defaults);
    const Status st = add_reports(cx, e, out, defaults, survey);
    server_settings_free(defaults);
    return st;
}

static bool differs(const Comparison *c, unsigned item)
{
    for (uint32_t i = 1; c->entries[item] != NULL && i < c->count; i++) {
        if (!str_eq(c->entries[item][i].value, c->entries[item][0].value)) {
            return true;
        }
    }
    return false;
}

/* ---- the view ---- */

static StrView view_of(Str text)
{
    return strview_make(text.p, (uint32_t)text.len);
}

static Status add_item(FnCtx *fx, SrfState *state, const Comparison *c, unsigned item)
{
    const StrView name = view_of(str_from(item_name(item)));
    const bool is_different = differs(c, item);
    for (uint32_t i = 0; c->entries[item] != NULL && i < c->count; i++) {
        const Entry *entry = &c->entries[item][i];
        char *text = arena_strndup(fx->cx->arena, entry->value.p, entry->value.len);
        if (text == NULL) {
            return ctx_nomem(fx->cx, entry->value.len);
        }
        utf8_scrub(text, entry->value.len); /* A file may hold any bytes. */
        const StrView value = view_of(str_from(text)), source = view_of(entry->source);
        const void *cells[] = {&name, &c->nodes[i], &value, &source, &entry->is_pending, &is_different};
        TRY(srf_add(fx, state, cells));
    }
    return ST_OK;
}

static Status get_node_settings(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = fx->cx->session;
    ClusterSurvey survey;
    Comparison c;
    bool may_read = false;
    (void)values;
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                       fx->call->fn->name);
    }
    TRY(cluster_require_home(fx->cx, s->engine, "a view of the cluster"));
    TRY(session_has_role(s, ROLE_READ_ALL_SETTINGS, &may_read));
    if (!may_read || !cluster_survey(s->engine, &survey) || !config_is_shared(s->engine)) {
        return ST_OK;
    }
    TRY(compare(fx->cx, s->engine, &survey, &c));
    for (unsigned item = 0; item < ITEMS; item++) {
        TRY(add_item(fx, state, &c, item));
    }
    return ST_OK;
}

void config_view_register(Registry *registry)
{
    static const SrfDef srfs[] = {{.fn = OID_GET_NODE_SETTINGS, .rows = get_node_settings, .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
}

/* ---- the metrics ---- */

static Status write_metrics(Ctx *cx, Engine *e, const ClusterSurvey *survey, StrBuf *out)
{
    static const char differing[] = "rustdb_cluster_setting_differs", lost[] = "rustdb_cluster_backup_setting_lost";
    Comparison c;
    TRY(compare(cx, e, survey, &c));
    metrics_write_family(out, METRIC_GAUGE, differing, "1 if the nodes have different values of the setting.");
    for (unsigned item = 0; item < ITEMS; item++) {
        if (c.entries[item] != NULL || item == RULES_ITEM) {
            metrics_write_sample(out, differing, "name", item_name(item), differs(&c, item));
        }
    }
    metrics_write_family(
        out, METRIC_GAUGE, lost,
        "1 if this node leads without a setting for the archive or for backups that a leader has had.");
    for (unsigned i = 0; i < CONFIG_BACKUP_SETTINGS_COUNT; i++) {
        const SettingId id = CONFIG_BACKUP_SETTINGS[i];
        metrics_write_sample(out, lost, "name", item_name(id),
                             !engine_follows(e) && server_setting(e->settings, id).s.len == 0 &&
                                 config_find(&c.rows, CONFIG_IN_USE, item_name(id)) != NULL);
    }
    return ST_OK;
}

Status config_write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    ClusterSurvey survey;
    Arena arena, *outer = cx->arena;
    if (!cluster_survey(e, &survey) || !config_is_shared(e)) {
        return ST_OK;
    }
    arena_init(&arena, cx->budget, ARENA_BYTES);
    cx->arena = &arena;
    const Status st = write_metrics(cx, e, &survey, out);
    cx->arena = outer;
    arena_done(&arena);
    return st;
}
