/*
 * session/settings/facts.c: what a session's settings mean: facts for functions and output, timeouts, role, search path.
 *
 * Settings are read once for each change of any of them (settings_serial), not once a statement.
 */
#include <stdio.h>

#include "base/rng.h"
#include "base/testing/threshold.h"
#include "catalog/objects/search.h"
#include "catalog/upgrade/features.h"
#include "session/access/code_privileges.h"
#include "session/access/restoring.h"
#include "session/auth/credentials.h"
#include "session/cluster/distribution.h"
#include "session/core.h"
#include "session/engine/defaults.h"
#include "session/resources/sizing.h"
#include "settings/changes.h"
#include "settings/compatibility.h"
#include "settings/plan_hash.h"
#include "types/search/config.h"

static bool has_older_nodes(const Session *s)
{
    return !feature_is_active(s->engine->catalog, FEATURE_NEWER_SYNTAX);
}

void facts_init(Session *s)
{
    s->own->names.path.budget = &s->budget;
    u64map_init(&s->own->names.known_roles.map, &s->budget);
    s->facts = session_facts_default;
    s->facts.tz_cache = s->engine->zones;
    s->own->names.hooks = catalog_name_hooks(&s->view);
    s->facts.names = &s->own->names.hooks;
    s->facts.session = &s->sys;
    s->facts.has_older_nodes = has_older_nodes(s);
    s->facts.statement_us = s->facts.transaction_us = os_wall_us() - EPOCH_2000_US;
}

void facts_done(Session *s)
{
    u64map_done(&s->own->names.known_roles.map);
    VEC_DONE(&s->own->names.path);
    converter_done(&s->own->config.client.converter);
}

static void date_style(Str text, SessionFacts *f)
{
    static const struct {
        const char *word;
        uint8_t style;
    } styles[] = {
        {"ISO", DATESTYLE_ISO}, {"Postgres", DATESTYLE_POSTGRES}, {"SQL", DATESTYLE_SQL}, {"German", DATESTYLE_GERMAN}};
    for (size_t i = 0; i < ARRAY_LEN(styles); i++) {
        size_t len = strlen(styles[i].word);
        f->date_style = text.len > len && memcmp(text.p, styles[i].word, len) == 0 ? styles[i].style : f->date_style;
    }
    const char *order = text.len >= 3 ? text.p + text.len - 3 : "MDY";
    f->date_order = memcmp(order, "DMY", 3) == 0   ? DATEORDER_DMY
                    : memcmp(order, "YMD", 3) == 0 ? DATEORDER_YMD
                                                   : DATEORDER_MDY;
}

static int64_t ms(const Session *s, SettingId id)
{
    return setting_i64(s->settings, id) * 1000;
}

/* Returns the work_mem that the planner assumes, in bytes. */
static size_t planned_work_mem(const Session *s)
{
    const SessionConfig *c = &s->own->config;
    return c->work_mem_is_auto ? (size_t)server_setting_auto(s->engine->settings, SETTING_work_mem) * 1024
                               : c->work_mem_bytes;
}

static void read_planning(const Session *s, PlanSettings *out)
{
    const SessionSettings *v = s->settings;
    memset(out, 0, sizeof *out);
    out->seq_page_cost = setting_real(v, SETTING_seq_page_cost);
    out->random_page_cost = setting_real(v, SETTING_random_page_cost);
    out->cpu_tuple_cost = setting_real(v, SETTING_cpu_tuple_cost);
    out->cpu_index_tuple_cost = setting_real(v, SETTING_cpu_index_tuple_cost);
    out->cpu_operator_cost = setting_real(v, SETTING_cpu_operator_cost);
    out->cursor_tuple_fraction = (float)setting_real(v, SETTING_cursor_tuple_fraction);
    out->estimate_scale = setting_real(v, SETTING_debug_estimate_scale);
    out->threshold_divisor = (uint32_t)setting_i64(v, SETTING_debug_threshold_divisor);
    out->work_mem_bytes = planned_work_mem(s);
    out->enable_seqscan = setting_on(v, SETTING_enable_seqscan);
    out->enable_indexscan = setting_on(v, SETTING_enable_indexscan);
    out->enable_hashjoin = setting_on(v, SETTING_enable_hashjoin);
    out->enable_nestloop = setting_on(v, SETTING_enable_nestloop);
    out->enable_hashagg = setting_on(v, SETTING_enable_hashagg);
    out->enable_sort = setting_on(v, SETTING_enable_sort);
    out->enable_mergejoin = setting_on(v, SETTING_enable_mergejoin);
    out->enable_bitmapscan = setting_on(v, SETTING_enable_bitmapscan);
    out->enable_tidscan = setting_on(v, SETTING_enable_tidscan);
    out->enable_indexonlyscan = setting_on(v, SETTING_enable_indexonlyscan);
    out->enable_incremental_sort = setting_on(v, SETTING_enable_incremental_sort);
    out->enable_memoize = setting_on(v, SETTING_enable_memoize);
    out->only_plain_nearest = !setting_has_behavior(v, BEHAVIOR_approximate_searches);
    out->defers_costly_calls = !setting_has_behavior(v, BEHAVIOR_calls_below_joins);
    out->defers_large_columns = !setting_has_behavior(v, BEHAVIOR_large_columns_below_joins);
    out->force_generic_plan = setting_i64(v, SETTING_plan_cache_mode) == 1; /* the places of its words */
    out->force_custom_plan = setting_i64(v, SETTING_plan_cache_mode) == 2;
}

/*
 * Updates the hash of the settings that plans and their constants depend on. The planner's settings are read only when it
 * changes, so one that lacks the mark AFFECTS_PLANS has no effect at all.
 */
static void follow_plan_settings(Session *s)
{
    SessionPrivate *own = s->own;
    /* Two settings mean more than their text says: `auto`, and the name of a user's text search configuration. */
    uint64_t hash = settings_plan_hash(s->settings, load_u64(s->engine->secret));
    hash = mix64(hash + planned_work_mem(s));
    hash = mix64(hash + s->facts.text_search_config);
    if (hash != own->plan_cache.settings_hash) {
        own->plan_cache.settings_hash = hash;
        read_planning(s, &own->config.planning);
        references_clear(s);
    }
}

/* Copies as much of the text as fits into `size` bytes with its terminator. */
static void copy_cut(char *to, size_t size, Str text)
{
    const size_t len = text.len < size ? text.len : size - 1;
    if (len > 0) {
        memcpy(to, text.p, len);
    }
    to[len] = '\0';
}

/* A zone that no SET has checked, such as a role's default, may be read from its file here. */
static Status zone_from_settings(Session *s, Error *err)
{
    const TimeZone *zone = NULL;
    TimeZone room;
    TRY(tz_find(s->engine->zones, setting_str(s->settings, SETTING_TimeZone), err, &room, &zone));
    if (zone == NULL) { /* the server's value may name no zone; the zone of an earlier SET must not stay then */
        s->facts.timezone = session_facts_default.timezone;
    } else if (s->facts.timezone == NULL || strcmp(tz_name(zone), tz_name(s->facts.timezone)) != 0) {
        s->own->config.timezone = *zone;
        s->facts.timezone = &s->own->config.timezone;
    }
    return ST_OK;
}

void facts_from_settings(Session *s)
{
    SessionPrivate *own = s->own;
    SessionConfig *c = &own->config;
    const SessionSettings *v = s->settings;
    SessionFacts *f = &s->facts;
    c->lacks_timezone = zone_from_settings(s, NULL) != ST_OK;
    client_encoding_from_settings(s);
    date_style(setting_str(v, SETTING_DateStyle), f);
    f->interval_style =
        (uint8_t)setting_i64(v, SETTING_IntervalStyle); /* the words are in the order of INTERVALSTYLE_... */
    f->xml_document = setting_i64(v, SETTING_xmloption) == 1;
    f->xml_hex = setting_i64(v, SETTING_xmlbinary) == 1;
    f->bytea_escape = setting_i64(v, SETTING_bytea_output) == 0;
    const Str monetary = setting_str(v, SETTING_lc_monetary);
    f->dollar_currency = monetary.len >= 5 && str_eq_ascii_nocase((Str){monetary.p, 5}, STR_LIT("en_US"));
    const Oid built_in = ts_config_of_setting(setting_str(v, SETTING_default_text_search_config));
    if (built_in != 0 || f->text_search_config < OID_FIRST_NORMAL) { /* find_search_objects looks for a user's */
        f->text_search_config = built_in;
    }
    f->trigram_thresholds[TRIGRAM_WHOLE] = setting_real(v, SETTING_pg_trgm_similarity_threshold);
    f->trigram_thresholds[TRIGRAM_WORD] = setting_real(v, SETTING_pg_trgm_word_similarity_threshold);
    f->trigram_thresholds[TRIGRAM_STRICT_WORD] = setting_real(v, SETTING_pg_trgm_strict_word_similarity_threshold);
    f->isn_weak = setting_on(v, SETTING_isn_weak);
    f->extra_float_digits = (int8_t)setting_i64(v, SETTING_extra_float_digits);
    f->postgres_version = (uint8_t)setting_postgres_version(v);
    c->statement_timeout_us = session_is_automatic(s) ? 0 : ms(s, SETTING_statement_timeout); /* meant for clients */
    c->lock_timeout_us = ms(s, SETTING_lock_timeout);
    c->transaction_timeout_us = session_is_automatic(s) ? 0 : ms(s, SETTING_transaction_timeout);
    interrupts_settings_changed(s);
    statement_log_read_settings(s);
    c->default_isolation = (Isolation)setting_i64(v, SETTING_default_transaction_isolation);
    c->default_read_only = setting_on(v, SETTING_default_transaction_read_only);
    c->default_deferrable = setting_on(v, SETTING_default_transaction_deferrable);
    c->work_mem_is_auto = setting_i64(v, SETTING_work_mem) == SETTING_AUTO;
    c->work_mem_bytes = c->work_mem_is_auto ? WORK_MEM_SURE_BYTES : (size_t)setting_i64(v, SETTING_work_mem) * 1024;
    role_limits_from_settings(s);
    as_of_from_settings(s);
    own->temp_quota.limit_bytes = setting_i64(v, SETTING_temp_file_limit) * 1024;
    c->debug_execution = (DebugExecution)setting_i64(v, SETTING_debug_execution);
    c->threshold_divisor = (uint32_t)setting_i64(v, SETTING_debug_threshold_divisor);
    const double worker_cost = setting_real(v, SETTING_parallel_setup_cost);
    c->parallel = (ExecParallel){.helpers = (uint32_t)setting_i64(v, SETTING_max_parallel_workers_per_gather),
                                 .helpers_of_engine = (uint32_t)setting_i64(v, SETTING_max_parallel_workers),
                                 .worker_cost = threshold_scaled_cost(c->threshold_divisor, worker_cost),
                                 .forced = setting_i64(v, SETTING_force_parallel_mode) != 0};
    stats_read_settings(s);
    restoring_follow_settings(s);
    code_privileges_follow_settings(s);
    s->sys.bans = engine_bans(s->engine);
    Str application = setting_str(v, SETTING_application_name);
    spin_lock(&own->activity_lock);
    copy_cut(own->activity.application, sizeof own->activity.application, application);
    spin_unlock(&own->activity_lock);
    c->serial = settings_serial(v);
    own->names.are_old = true;
    follow_plan_settings(s);
    source_cache_follow_names(s);
}

void facts_follow_settings(Session *s)
{
    if (settings_builtin_changed_since(s->settings, s->own->config.serial)) {
        facts_from_settings(s);
    } else {
        s->own->config.serial = settings_serial(s->settings);
    }
}

/* ---- the role ---- */

typedef struct KnownRole {
    Named named;
    Oid oid;
    char name[CAT_NAME_MAX + 1];
} KnownRole;

Status facts_know_role(Session *s, const CatObject *role)
{
    SessionPrivate *own = s->own;
    KnownRole *known = (KnownRole *)(void *)names_find(&own->names.known_roles, role->name);
    if (known == NULL) {
        known = ARENA_NEW(&own->arena, KnownRole);
        if (known == NULL) {
            return ctx_nomem(&s->cx, sizeof *known);
        }
        memcpy(known->name, role->name, sizeof known->name);
        known->named.name = known->name;
        if (!names_add(&own->names.known_roles, &known->named)) {
            return ctx_nomem(&s->cx, sizeof *known);
        }
    }
    known->oid = role->oid;
    return ST_OK;
}

Oid facts_known_role(const Session *s, Str name)
{
    char cut[CAT_NAME_MAX + 1];
    copy_cut(cut, sizeof cut, name);
    const KnownRole *known = (const KnownRole *)(void *)names_find(&s->own->names.known_roles, cut);
    return known != NULL && !str_eq(name, STR_LIT("none")) ? known->oid : 0;
}

/* A role that the session has switched to stays in force when it is dropped, without privileges (S10). */
static Status read_role(Session *s, Oid oid, CatObject *out)
{
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, oid, out));
    if (out->oid == 0 && oid != s->own->login.role) {
        *out = (CatObject){.oid = oid};
        (void)snprintf(out->name, sizeof out->name, "unknown (OID=%u)", oid);
    }
    return ST_OK;
}

/* `wanted`, unless it is none; else the role with this OID. */
static Status role_or(Session *s, Str wanted, Oid other, CatObject *out)
{
    const Oid known = facts_known_role(s, wanted);
    return read_role(s, known != 0 ? known : other, out);
}

static Status find_role(Session *s)
{
    SessionPrivate *own = s->own;
    CatObject user, role;
    TRY(role_or(s, setting_str(s->settings, SETTING_session_authorization), own->login.role, &user));
    TRY(role_or(s, setting_str(s->settings, SETTING_role), user.oid, &role));
    TRY(own->frame->user != 0 ? catalog_object(&s->cx, &s->view, CAT_ROLE, own->frame->user, &role) : ST_OK);
    if (role.oid == 0) {
        return err_set(&s->error, ST_INVALID_AUTHORIZATION_SPECIFICATION, "role with OID %u does not exist",
                       own->frame->user != 0 ? own->frame->user : own->login.role);
    }
    s->session_role = s->sys.session_role = user.oid;
    s->role = s->view.role = s->sys.role = role.oid;
    s->superuser = role.superuser;
    own->names.user_superuser = user.superuser;
    copy_cut(own->names.role_name, sizeof own->names.role_name, str_from(role.name));
    return own->frame->user != 0 || setting_on(s->settings, SETTING_is_superuser) == s->superuser
               ? ST_OK
               : setting_put(s->settings, SETTING_is_superuser, s->superuser ? STR_LIT("on") : STR_LIT("off"),
                             &s->error);
}

/* ---- the search path ---- */

bool facts_next_name(Str *io, char out[PATH_NAME_BYTES])
{
    const char *p = io->p, *end = io->p + io->len;
    size_t n = 0;
    while (p < end && (*p == ' ' || *p == ',' || *p == '\t' || *p == '\n')) {
        p++;
    }
    if (p == end) {
        return false;
    }
    bool quoted = *p == '"';
    for (p += quoted; p < end; p++) {
        if (quoted && *p == '"' && (p + 1 == end || p[1] != '"')) {
            p++;
            break;
        }
        if (!quoted && (*p == ',' || *p == ' ')) {
            break;
        }
        p += quoted && *p == '"';
        char c = !quoted && *p >= 'A' && *p <= 'Z' ? (char)(*p + 32) : *p;
        if (n + 1 < PATH_NAME_BYTES) {
            out[n++] = c;
        }
    }
    out[n] = '\0';
    *io = (Str){p, (size_t)(end - p)};
    return true;
}

Status facts_may_search(Session *s, Oid schema, bool *out)
{
    Status st = catalog_may_use_object(&s->cx, &s->view, CAT_SCHEMA, schema, ACL_USAGE);
    *out = st == ST_OK;
    if (st == ST_INSUFFICIENT_PRIVILEGE) {
        err_clear(&s->error);
        return ST_OK;
    }
    return st;
}

static Status make_path(Session *s, Oid *path, uint32_t max, uint32_t *out_n)
{
    enum { IMPLIED = 2 }; /* the temporary schema and pg_catalog: before all others unless they are named */
    char name[PATH_NAME_BYTES];
    uint32_t n = IMPLIED, first = IMPLIED, temp_at = 0;
    bool has_catalog = false;
    const bool hides_temp = s->own->access.n_safe_paths > 0;
    CatView *v = &s->view;
    TRY(temp_find(s));
    v->temp_named = v->temp_default = false;
    for (Str rest = setting_str(s->settings, SETTING_search_path); facts_next_name(&rest, name) && n < max;) {
        CatObject schema;
        const char *wanted = strcmp(name, "$user") == 0 ? s->own->names.role_name : name;
        if (strcmp(name, "pg_temp") == 0) {
            v->temp_default |= n == IMPLIED;
            temp_at = v->temp_named ? temp_at : n;
            v->temp_named = true;
        }
        TRY(catalog_object_named(&s->cx, &s->view, CAT_SCHEMA, 0, str_from(wanted), &schema));
        bool known = schema.oid == 0 || (hides_temp && schema.oid == v->temp), usable;
        for (uint32_t i = IMPLIED; i < n && !known; i++) {
            known = path[i] == schema.oid;
        }
        if (!known) {
            TRY(facts_may_search(s, schema.oid, &usable));
        }
        if (!known && usable) {
            path[n++] = schema.oid;
            has_catalog |= schema.oid == OID_PG_CATALOG;
        }
    }
    if (!has_catalog) {
        path[--first] = OID_PG_CATALOG;
    }
    if (!v->temp_named && v->temp != 0 && !hides_temp) {
        path[--first] = v->temp;
    }
    if (s->own->cluster.participant != NULL) {
        distribution(s)->place_temporaries(s, v->temp_named ? temp_at - first : 0);
    }
    *out_n = n - first;
    memmove(path, path + first, *out_n * sizeof *path);
    return ST_OK;
}

static uint32_t count_names(Str list)
{
    uint32_t n = 2;
    for (size_t i = 0; i < list.len; i++) {
        n += list.p[i] == ',';
    }
    return n;
}

static uint64_t path_hash(const Session *s, const Oid *path, size_t n)
{
    uint64_t hash = load_u64(s->engine->secret);
    for (size_t i = 0; i < n; i++) {
        hash = mix64(hash + path[i]);
    }
    return hash;
}

Status facts_find_path(Session *s)
{
    SessionNames *names = &s->own->names;
    uint32_t max = 2 + count_names(setting_str(s->settings, SETTING_search_path)), n = 0;
    Oid *path = arena_alloc(&s->own->scratch, max * sizeof *path);
    if (path == NULL) {
        return ctx_nomem(&s->cx, max * sizeof *path);
    }
    TRY(make_path(s, path, max, &n));
    if (n == names->path.n && memcmp(path, names->path.v, n * sizeof *path) == 0) {
        return ST_OK;
    }
    if (n > names->path.n && !VEC_RESERVE(&names->path, n - names->path.n)) {
        return ctx_nomem(&s->cx, n * sizeof *path);
    }
    names->path_hash = path_hash(s, path, n);
    memcpy(names->path.v, path, n * sizeof *path);
    names->path.n = n;
    s->view.path = names->path.v;
    s->view.n_path = n;
    return ST_OK;
}

/* ---- text search ---- */

/* A default configuration that does not exist is an error only for the functions that need it. */
static Status find_search_objects(Session *s)
{
    const Str setting = setting_str(s->settings, SETTING_default_text_search_config);
    Oid config = 0;
    TRY(catalog_search_objects(&s->cx, &s->view, &s->facts.search));
    if (ts_config_of_setting(setting) != 0) {
        return ST_OK;
    }
    TRY(catalog_search_config_named(&s->cx, &s->view, setting, &config));
    if (config != s->facts.text_search_config) {
        s->facts.text_search_config = config;
        follow_plan_settings(s);
    }
    return ST_OK;
}

static Status read_catalog(Session *s)
{
    SessionPrivate *own = s->own;
    /* Acquire: what was committed before the number rose is found by the look-ups below. */
    uint64_t definitions = atomic_load_explicit(&s->engine->definitions, memory_order_acquire);
    const uint64_t generation = session_generation(s);
    TRY(!session_owns_database(s) && !own->options.internal ? distribution(s)->admit_client(s) : ST_OK);
    if (own->names.generation != generation) {
        TRY(session_read_defaults(s));
    }
    TRY(find_role(s));
    const ArenaMark mark = arena_mark(&own->scratch); /* a function may come here for each of its calls */
    TRY(s->view.database != 0 ? facts_find_path(s) : ST_OK); /* physical replication has no schemas */
    TRY(s->view.database != 0 ? find_search_objects(s) : ST_OK);
    arena_rewind(&own->scratch, mark);
    own->names.definitions = definitions;
    own->names.generation = generation;
    own->config.serial = settings_serial(s->settings); /* find_role may have put one */
    own->names.are_old = false;
    own->names.rights_serial++;
    return ST_OK;
}

Status facts_from_catalog(Session *s)
{
    CatReadSet *outer = session_record_reads(s);
    const Status st = read_catalog(s);
    catalog_record_reads(&s->view, outer);
    return st;
}

Status session_prepare(Session *s)
{
    SessionPrivate *own = s->own;
    TRY(block_need(s));
    if (UNLIKELY(s->facts.has_older_nodes)) { /* the format never falls */
        s->facts.has_older_nodes = has_older_nodes(s);
    }
    if (LIKELY(!own->names.are_old &&
               own->names.definitions == atomic_load_explicit(&s->engine->definitions, memory_order_relaxed))) {
        return ST_OK; /* relaxed: one committed this very moment may as well count as later */
    }
    if (own->config.lacks_timezone) { /* names.are_old stays set until this has succeeded */
        TRY(zone_from_settings(s, &s->error));
        facts_from_settings(s);
    }
    if (!own->names.are_old && own->names.generation == session_generation(s) && session_owns_database(s)) {
        own->names.definitions = own->reads.definitions;
        return ST_OK;
    }
    return facts_from_catalog(s);
}
