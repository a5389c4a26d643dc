/*
 * session/engine/engine.c: opening and closing an engine, its settings, and what a login asks.
 *
 * Initialising is a sequence of steps that can be cut anywhere: the file of the secret is written last, so a directory without it is
 * initialised further from where it stands.
 */
#include <stdio.h>
#include <stdlib.h>

#include "backup/record.h"
#include "base/text/text_file.h"
#include "catalog/define/template.h"
#include "os/overlay.h"
#include "session/access/authors.h"
#include "session/engine/format.h"
#include "session/engine/part.h"
#include "session/core.h"

#include "audit/audit.h"
#include "auth/password.h"
#include "catalog/following.h"
#include "catalog/salvage/salvage.h"
#include "catalog/shard/database_owner.h"
#include "catalog/upgrade/upgrade.h"
#include "session/cluster/config_ops.h"
#include "session/cluster/distribution.h"
#include "session/engine/archiving.h"
#include "session/engine/conf_check.h"
#include "session/engine/paused_work.h"
#include "session/feed/engine_feed.h"
#include "session/log/server_log.h"
#include "session/replica/replica_int.h"
#include "session/plan_cache/shared_plans.h"
#include "session/settings/zone.h"
#include "settings/compatibility.h"
#include "settings/conf_file.h"
#include "settings/value.h"
#include "storage/pool/damage.h"
#include "storage/pool/warm.h"
#include "sysinfo/sysinfo.h"
#include "txn/freeze/freeze.h"
#include "txn/losers/losers.h"
#include "txn/serial/serial.h"
#include "types/text/regex_cache.h"

static const char secret_name[] = "rustdb.secret";

enum { LOGIN_ARENA_BYTES = 4096, INTERNAL_TRANSACTIONS = 256, WAL_RING_BYTES = 16 << 20 };

/* ---- settings ---- */

static int64_t server_value(Engine *e, SettingId id)
{
    return setting_scaled(id, server_setting(e->settings, id).i);
}

ServerSettings *engine_settings(Engine *e)
{
    return e->settings;
}

int64_t engine_setting(Engine *e, const char *name)
{
    SettingId id = setting_find(str_from(name));
    ASSERT(id != SETTING_COUNT && setting_defs[id].type != SETTING_STRING && setting_defs[id].type != SETTING_REAL);
    return server_value(e, id);
}

Status engine_setting_text(Engine *e, const char *name, StrBuf *out)
{
    SettingId id = setting_find(str_from(name));
    ASSERT(id != SETTING_COUNT);
    SettingValue v = server_setting(e->settings, id);
    setting_write(&setting_defs[id], &v, true, out);
    return out->failed ? ST_OUT_OF_MEMORY : ST_OK;
}

static void log_skipped(void *arg, const char *name, const Error *refusal)
{
    if (refusal != NULL) {
        log_error(arg, LOG_WARNING, refusal, "this line is not applied, and the parameter keeps its value");
    } else {
        log_line(arg, LOG_WARNING, "parameter \"%s\" cannot be changed without restarting the server", name);
    }
}

/* The directory that the operator has named. That of a further group lies within it. */
static Vfs *node_directory(const Engine *e)
{
    return e->cluster != NULL && e->cluster->node_vfs != NULL ? e->cluster->node_vfs : e->vfs;
}

Status engine_read_conf_files(Engine *e, StrBuf *conf, StrBuf *auto_conf, Error *err)
{
    TRY(directory_read(node_directory(e), CONF_NAME, conf, err));
    TRY(text_file_decode(conf, CONF_NAME, err));
    return directory_read_auto_conf(node_directory(e), auto_conf, err);
}

static Status read_conf(Engine *e, bool reload, Error *err)
{
    StrBuf conf, altered;
    strbuf_init(&conf, &e->budget);
    strbuf_init(&altered, &e->budget);
    Status st = engine_read_conf_files(e, &conf, &altered, err);
    if (st == ST_OK) {
        st = server_settings_load(e->settings, strbuf_str(&conf), strbuf_str(&altered), reload,
                                  reload ? log_skipped : NULL, e->log, err); /* conf_check_at_start does the rest */
    }
    strbuf_done(&conf);
    strbuf_done(&altered);
    return st;
}

static uint32_t transactions_for(Engine *e, int64_t connections)
{
    return (uint32_t)(connections + server_value(e, SETTING_max_prepared_transactions) + INTERNAL_TRANSACTIONS);
}

static void follow_max_connections(Engine *e)
{
    Ctx cx;
    Error err;
    err_clear(&err);
    ctx_init(&cx, &err, &e->budget, NULL);
    if (txn_raise_limit(&cx, e->txns, transactions_for(e, server_value(e, SETTING_max_connections))) != ST_OK) {
        log_error(e->log, LOG_WARNING, &err, "making room for the transactions of max_connections");
    }
}

static void apply_settings(Engine *e)
{
    if (e->txns != NULL) {
        store_set_delays(txn_store(e->txns), server_value(e, SETTING_write_behind_delay),
                         server_value(e, SETTING_wal_writer_delay));
        const int64_t freeze_after = server_value(e, SETTING_freeze_after);
        txn_set_freeze_delay(e->txns, freeze_after < 0 ? FREEZE_NEVER : freeze_after);
        /* A checkpoint takes a while: what is written meanwhile is the other half. */
        store_set_checkpoints(txn_store(e->txns), (uint64_t)server_value(e, SETTING_max_wal_size) / 2,
                              server_value(e, SETTING_checkpoint_timeout),
                              server_value(e, SETTING_log_checkpoints) != 0);
    }
    if (e->txns != NULL && e->replica != NULL) {
        replica_apply_settings(e);
    }
    atomic_store_explicit(&e->load_us, os_wall_us() - EPOCH_2000_US,
                          memory_order_relaxed); /* relaxed: shown, no more */
}

void engine_reload(Engine *e)
{
    Error err;
    err_clear(&err);
    mutex_lock(&e->reload_mutex);
    Status st = read_conf(e, true, &err);
    if (st == ST_OK) {
        engine_configure_log(e);
        conf_check_at_reload_locked(e);
        governor_reload(e->governor);
        archiving_reload(e);
        follow_max_connections(e);
        apply_settings(e);
        engine_audit_reload(e);
        engine_encryption_reload(e);
        engine_feed_reload(e);
        parts_settings_changed(e);
        log_line(e->log, LOG_INFO, "settings were read again");
    } else {
        log_error(e->log, LOG_ERROR, &err, "reading rustdb.conf again; nothing was changed");
    }
    if (e->cluster != NULL && e->cluster->config != NULL) {
        e->cluster->config->reloaded(e->cluster->config_arg);
    }
    mutex_unlock(&e->reload_mutex);
}

/* data_directory and config_file, whatever anybody has set them to. */
static Status name_files(Engine *e, Error *err)
{
    StrBuf conf;
    Str root = str_from(vfs_root(node_directory(e)));
    strbuf_init(&conf, &e->budget);
    strbuf_printf(&conf, "%.*s/rustdb.conf", (int)root.len, root.p);
    Status st = conf.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
    if (st == ST_OK) {
        st = server_setting_set(e->settings, STR_LIT("data_directory"), root, SETTING_FROM_COMMAND_LINE, err);
    }
    if (st == ST_OK) {
        st = server_setting_set(e->settings, STR_LIT("config_file"), strbuf_str(&conf), SETTING_FROM_COMMAND_LINE, err);
    }
    strbuf_done(&conf);
    return st;
}

static Status load_settings(Engine *e, const EngineOptions *o, Error *err)
{
    Status st = server_settings_new(&e->budget, err, &e->settings);
    if (st == ST_OK && o->serves) {
        server_settings_default_to_auto(e->settings);
    }
    if (st == ST_OK) {
        server_settings_set_canonicalizer(e->settings, zone_canonical, e);
        st = read_conf(e, false, err);
    }
    for (uint32_t i = 0; st == ST_OK && i < o->n_settings; i++) {
        st = server_setting_set(e->settings, str_from(o->settings[2 * i]), str_from(o->settings[2 * i + 1]),
                                SETTING_FROM_COMMAND_LINE, err);
    }
    if (st == ST_OK) {
        st = name_files(e, err);
    }
    return st == ST_OK ? governor_new(e, o->serves, err, &e->governor) : st;
}

/* ---- short transactions of the engine's own ---- */

typedef struct Task {
    Ctx *cx;
    CatView view;
    Arena arena;
    Arena *outer;
} Task;

/* database 0: the shared catalogs alone. */
static Status task_begin_in(Ctx *cx, Engine *e, Oid database, Task *t)
{
    Txn *txn;
    t->cx = cx;
    t->outer = cx->arena;
    arena_init(&t->arena, &e->budget, LOGIN_ARENA_BYTES);
    cx->arena = &t->arena;
    Status st = catalog_view_init(cx, e->catalog, database, OID_ADMIN, &t->view);
    if (st == ST_OK) {
        st = txn_begin(cx, e->txns, TXN_READ_COMMITTED, false, 0, &txn);
    }
    if (st != ST_OK) {
        cx->arena = t->outer;
        arena_done(&t->arena);
        return st;
    }
    txn_statement(txn);
    catalog_view_begin(&t->view, txn);
    return ST_OK;
}

static Status task_begin(Ctx *cx, Engine *e, Task *t)
{
    return task_begin_in(cx, e, 0, t);
}

static Status task_end(Task *t, Status st, Lsn *out_gate)
{
    Lsn gate = LSN_NONE;
    if (st == ST_OK) {
        st = catalog_commit(t->cx, &t->view, &gate);
    }
    if (st != ST_OK) {
        (void)catalog_abort(t->cx, &t->view); /* st says what failed first */
    }
    catalog_view_done(&t->view);
    arena_done(&t->arena);
    t->cx->arena = t->outer;
    if (out_gate != NULL) {
        *out_gate = gate;
    }
    return st;
}

Status engine_transact(Ctx *cx, Engine *e, EngineWork *work, void *arg, Lsn *out_gate)
{
    Task t;
    TRY(task_begin(cx, e, &t));
    return task_end(&t, work(arg, cx, &t.view), out_gate);
}

Status engine_transact_in(Ctx *cx, Engine *e, Oid database, EngineWork *work, void *arg)
{
    Task t;
    TRY(task_begin_in(cx, e, database, &t));
    return task_end(&t, work(arg, cx, &t.view), NULL);
}

/* ---- initialising ---- */

static Status put_password(Ctx *cx, CatView *v, PasswordVerifiers which, Str password)
{
    CatRow row;
    HeapValue key = cat_oid(OID_ADMIN);
    StrBuf record;
    strbuf_init(&record, cx->budget);
    Status st = password_make_with(which, password, cx->budget, &record, cx->err);
    if (st == ST_OK) {
        st = cat_find_one(cx, v, pg_authid_oid_index, &key, 1, &row);
    }
    if (st == ST_OK) {
        ASSERT(row.values != NULL); /* bootstrap made him */
        HeapValue values[CAT_COLUMNS_MAX];
        memcpy(values, row.values, (pg_authid_rolvaliduntil + 1) * sizeof *values);
        Str shown, hidden;
        password_split(strbuf_str(&record), &shown, &hidden);
        values[pg_authid_rolpassword] = cat_str(shown);
        st = cat_update(cx, v, CAT_pg_authid, &row, values);
        st = st == ST_OK ? catalog_set_argon2id(cx, v, OID_ADMIN, hidden) : st;
    }
    strbuf_done(&record);
    return st;
}

static Status set_admin_password(Ctx *cx, Engine *e, const char *password)
{
    Task t;
    Lsn gate;
    Status st = task_begin(cx, e, &t);
    if (st != ST_OK) {
        return st;
    }
    const PasswordVerifiers which = (PasswordVerifiers)server_setting(e->settings, SETTING_password_verifiers).i;
    st = task_end(&t, put_password(cx, &t.view, which, str_from(password)), &gate);
    return st == ST_OK ? wal_wait(cx, txn_store(e->txns), gate) : st;
}

static Status initialise(Ctx *cx, Engine *e, const EngineOptions *o)
{
    bool exists;
    Status st = catalog_exists(e->catalog, cx->err, &exists);
    if (st == ST_OK && !exists) {
        log_line(e->log, LOG_INFO, "initialising data directory \"%s\"", vfs_root(e->vfs));
        const int64_t level = server_setting(e->settings, SETTING_compatibility_level).i;
        st = catalog_bootstrap(cx, e->catalog, e->txns, o->admin != NULL ? o->admin : "postgres",
                               o->locale != NULL ? o->locale : "C.UTF-8",
                               level_number_has_behavior(level, BEHAVIOR_glibc_classes));
    }
    return st;
}

static Status write_secret(Engine *e, Error *err)
{
    os_random_bytes(e->secret, sizeof e->secret);
    return directory_write(e->vfs, secret_name, (Str){(const char *)e->secret, sizeof e->secret}, err);
}

/* The last step: see the head. */
static Status finish_initialising(Ctx *cx, Engine *e, const EngineOptions *o)
{
    TRY(o->password != NULL ? set_admin_password(cx, e, o->password) : ST_OK);
    TRY(parts_step(cx, e, STEP_INITIALISE));
    return write_secret(e, cx->err);
}

static Status read_secret(Engine *e, Error *err, bool *out_found)
{
    StrBuf sb;
    strbuf_init(&sb, &e->budget);
    Status st = directory_read(e->vfs, secret_name, &sb, err);
    *out_found = st == ST_OK;
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(err);
        st = ST_OK;
    } else if (st == ST_OK && sb.len != sizeof e->secret) {
        st = err_set(err, ST_CORRUPTED, "file \"%s\" has %zu bytes instead of %zu", secret_name, sb.len,
                     sizeof e->secret);
        err_hint(err, "Restore it, or remove it to have a new one made.");
    } else if (st == ST_OK) {
        memcpy(e->secret, sb.p, sizeof e->secret);
    }
    strbuf_done(&sb);
    return st;
}

/* An unknown role must get the same mock salt in all groups, as a known one has the same salt. */
static void share_secret(Engine *e)
{
    StrBuf sb;
    strbuf_init(&sb, &e->budget);
    if (node_directory(e) != e->vfs && directory_read(node_directory(e), secret_name, &sb, NULL) == ST_OK &&
        sb.len == sizeof e->secret) {
        memcpy(e->secret, sb.p, sizeof e->secret);
    }
    strbuf_done(&sb);
}

/* ---- work in all databases ---- */

typedef struct Databases {
    char admin[CAT_NAME_MAX + 1];
    VEC(EngineDatabase) v;
} Databases;

static Status note_database(void *arg, Ctx *cx, const CatRow *row)
{
    Databases *all = arg;
    EngineDatabase d = {.oid = cat_get_oid(&row->values[pg_database_oid])};
    Str name = cat_get_str(&row->values[pg_database_datname]);
    memcpy(d.name, name.p, name.len);
    return VEC_PUSH(&all->v, d) ? ST_OK : ctx_nomem(cx, sizeof d);
}

static Status list_databases(void *arg, Ctx *cx, CatView *v)
{
    Databases *out = arg;
    CatObject admin;
    Status st = catalog_object(cx, v, CAT_ROLE, OID_ADMIN, &admin);
    memcpy(out->admin, admin.name, sizeof out->admin);
    return st == ST_OK ? cat_scan(cx, v, CAT_pg_database, note_database, out) : st;
}

static Status note_leftover(void *arg, Ctx *cx, const CatRow *row)
{
    char name[CAT_NAME_MAX + 1];
    Str text = cat_get_str(&row->values[pg_namespace_nspname]);
    (void)cx;
    (void)snprintf(name, sizeof name, "%.*s", (int)text.len, text.p);
    *(bool *)arg |= temp_is_schema(name);
    return ST_OK;
}

static Status sweep_database(Ctx *cx, Engine *e, const char *admin, const EngineDatabase *d)
{
    Task t;
    bool any = false;
    TRY(task_begin_in(cx, e, d->oid, &t));
    TRY(task_end(&t, cat_scan(cx, &t.view, CAT_pg_namespace, note_leftover, &any), NULL));
    return any ? temp_sweep(cx, e, admin, d->name) : ST_OK;
}

static Status unless_absent(Ctx *cx, Engine *e, EngineDatabaseFn *fn, const char *admin, const EngineDatabase *d)
{
    Task t;
    bool is_absent = false;
    TRY(task_begin(cx, e, &t));
    TRY(task_end(&t, catalog_database_is_absent(cx, &t.view, d->oid, &is_absent), NULL));
    return is_absent ? ST_OK : fn(cx, e, admin, d);
}

Status engine_pass_over_damage(Ctx *cx, Engine *e, const char *doing, Status st)
{
    if (!status_is_damage(st)) {
        return st;
    }
    log_error(e->log, LOG_WARNING, cx->err, doing);
    err_clear(cx->err);
    return ST_OK;
}

Status engine_each_database(Ctx *cx, Engine *e, EngineDatabaseFn *fn, const char *doing, bool *io_complete)
{
    Databases all = {.v = {.budget = &e->budget}};
    Status st = engine_transact_in(cx, e, 0, list_databases, &all);
    for (size_t i = 0; st == ST_OK && i < all.v.n; i++) {
        st = unless_absent(cx, e, fn, all.admin, &all.v.v[i]);
        *io_complete &= st == ST_OK;
        st = st == ST_RETRY ? ST_OK : engine_pass_over_damage(cx, e, doing, st);
    }
    *io_complete &= st == ST_OK;
    VEC_DONE(&all.v);
    return engine_pass_over_damage(cx, e, doing, st);
}

Status engine_sweep_temporary(Ctx *cx, Engine *e)
{
    return engine_each_database(cx, e, sweep_database, "looking for temporary tables that a crash has left",
                                &(bool){true});
}

/* ---- opening ---- */

/* A loser may hold the name of a temporary schema, which has its session's pid. Pids usually begin at 1. */
static void avoid_pids_of_losers(Engine *e)
{
    if (txn_has_losers(e->txns)) {
        uint32_t random;
        os_random_bytes(&random, sizeof random);
        e->last_pid = (int32_t)(random >> 2);
    }
}

static Status open_store(Ctx *cx, Engine *e, bool create, const EngineOptions *o)
{
    StoreConfig sc;
    TxnConfig tc;
    store_config_default(&sc);
    txn_config_default(&tc);
    const FirstSizes sizes = governor_first_sizes(e->governor);
    sc.pool_bytes = sizes.pool_bytes;
    sc.pool_capacity_bytes = sizes.pool_capacity_bytes;
    sc.eviction = (EvictionPolicy)server_value(e, SETTING_buffer_eviction);
    sc.write_strategy = (WriteStrategy)server_value(e, SETTING_buffer_write_strategy);
    sc.wal_ring_bytes = WAL_RING_BYTES;
    server_setting_note_auto(e->settings, SETTING_wal_buffers, WAL_RING_BYTES / 1024);
    sc.wal_segment_bytes = (size_t)server_value(e, SETTING_wal_segment_size);
    sc.checkpoint_wal_bytes = (uint64_t)server_value(e, SETTING_max_wal_size) / 2;
    sc.checkpoint_every_us = server_value(e, SETTING_checkpoint_timeout);
    sc.direct_io = server_setting(e->settings, SETTING_direct_io).i != 0;
    sc.master_keys = e->encryption.master_keys;
    sc.salvage = o->salvage;
    sc.restore = o->restore;
    sc.entry_log = o->entry_log;
    sc.recovery_end = o->recover_to;
    sc.failed = o->failed;
    sc.background = tc.background = e->has_threads;
    tc.defers_losers = o->serves;
    /* More undo goes to its file; were it to fill the limit, one old snapshot would end all writing. */
    size_t most = sizes.memory_bytes / 4, undo = (size_t)server_value(e, SETTING_undo_memory);
    tc.undo_memory_bytes = undo < most ? undo : most;
    tc.undo_file_bytes = (uint64_t)server_value(e, SETTING_undo_file_limit);
    tc.version_table_bytes = 2 * most;
    tc.read_set_bytes = (size_t)server_value(e, SETTING_read_set_memory);
    tc.deadlock_timeout_us = server_value(e, SETTING_deadlock_timeout);
    tc.max_prepared = (uint32_t)server_value(e, SETTING_max_prepared_transactions);
    tc.max_transactions = transactions_for(e, server_value(e, SETTING_max_connections));
    tc.transactions_capacity = transactions_for(e, (int64_t)setting_defs[SETTING_max_connections].max);
    temp_set_open_max(e->vfs, (uint32_t)server_value(e, SETTING_max_files_per_process));
    if (server_value(e, SETTING_io_uring) == 0) {
        vfs_avoid_uring(e->vfs);
    }
    TxnHooks hooks = catalog_hooks(e->catalog);
    Status st = e->replica != NULL ? replica_open_txns(cx, e, &sc, &tc, &hooks)
                                   : txn_open(cx, e->vfs, &e->budget, e->log, &sc, &tc, &hooks, create, &e->txns);
    if (st == ST_OK) {
        size_t notify = (size_t)server_value(e, SETTING_notify_queue_memory);
        notify_hub_start(&e->notify, e->vfs, e->txns, notify < most ? notify : most);
        txn_watch_freezing(e->txns, e->crash_watch, background_key(e, BACKGROUND_FREEZING, 0, 0));
        if (e->replica == NULL && e->links == NULL) {
            txn_allow_reordering(e->txns);
        }
        locks_attach(e);
        avoid_pids_of_losers(e);
        apply_settings(e);
    }
    return st;
}

static Status refuse_unfinished_repair(Engine *e, Error *err)
{
    bool unfinished = false;
    Status st = vfs_exists(e->vfs, ENGINE_REPAIR_READY, err, &unfinished);
    if (unfinished) {
        st = err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "a repair of data directory \"%s\" is not finished",
                     vfs_root(e->vfs));
        err_hint(err, "Run \"rustdb repair\" on it again.");
    }
    return st;
}

/* Taking the lock writes its file, and a directory whose master key is missing stays as it is. */
static Status open_directory(Ctx *cx, Engine *e, const EngineOptions *o)
{
    e->encryption.home = o->key_home;
    if (e->replica != NULL) { /* the node has opened the keyring */
        TRY(directory_open(e, true, cx->err));
        vfs_make_private(e->vfs, e->log);
        return load_settings(e, o, cx->err);
    }
    const bool needs_key = engine_has_keyring(e);
    if (needs_key) {
        TRY(load_settings(e, o, cx->err));
        TRY(engine_read_master_keys(e, cx->err));
        TRY(engine_try_master_keys(cx, e));
    }
    TRY(directory_open(e, o->must_exist, cx->err));
    vfs_make_private(e->vfs, e->log);
    TRY(needs_key ? ST_OK : load_settings(e, o, cx->err));
    return engine_read_master_keys(e, cx->err);
}

static Status register_functions(Ctx *cx, Engine *e)
{
    TRY(registry_init(&e->registry, &e->budget, cx->err));
    TRY(sysinfo_register(&e->registry, cx->err));
    encryption_view_register(&e->registry);
    TRY(routines_register(&e->registry, cx->err));
    TRY(replica_functions_register(&e->registry, cx->err));
    return parts_step(cx, e, STEP_REGISTER);
}

/* *out_is_complete: the directory has been initialised to the end. */
static Status open_secret(Ctx *cx, Engine *e, bool *out_is_complete)
{
    TRY(read_secret(e, cx->err, out_is_complete));
    if (!*out_is_complete && engine_follows(e)) { /* a replica is never initialised here */
        TRY(write_secret(e, cx->err));
        *out_is_complete = true;
    }
    share_secret(e);
    return ST_OK;
}

static Status new_catalog(Ctx *cx, Engine *e, const EngineOptions *o)
{
    TRY(catalog_new(&e->budget, e->vfs, cx->err, &e->catalog));
    for (size_t i = 0; i < e->modules->n_parts; i++) {
        catalog_add_methods(e->catalog, e->modules->parts[i]->index_methods);
    }
    catalog_set_lowering(e->catalog, &AUTHORS_LOWERING);
    e->index_facts = session_facts_default;
    e->index_facts.tz_cache = e->zones;
    e->index_env = (BindIndexEnv){&e->registry, &e->index_facts};
    catalog_set_binder(e->catalog, bind_index_texts, &e->index_env, &e->index_facts);
    if (o->links != NULL) {
        catalog_set_group(e->catalog, o->links->here);
    } else if (o->group != 0) {
        catalog_set_group(e->catalog, o->group);
    }
    if (e->cluster != NULL && e->cluster->kept_format != 0) {
        catalog_keep_format(e->catalog, e->cluster->kept_format);
    }
    catalog_set_log(e->catalog, e->log);
    return ST_OK;
}

static Status recover(Ctx *cx, Engine *e, const EngineOptions *o, bool is_complete)
{
    bool has_catalog = false;
    TRY(is_complete && o->salvage == NULL ? catalog_check_format(cx, e->catalog) : ST_OK);
    /* With a catalog, a missing control file is damage: a new store would wipe the data. */
    TRY(catalog_exists(e->catalog, cx->err, &has_catalog));
    TRY(e->replica == NULL ? directory_raise_version(e, cx->err) : ST_OK); /* format.h */
    return open_store(cx, e, !is_complete && !has_catalog, o);
}

/* See T2 of catalog/define/template.h. Damage is reported to the sessions that meet it. */
static Status store_template(Ctx *cx, Engine *e)
{
    const Status st = catalog_store_template(cx, e->catalog);
    if (!status_is_damage(st)) {
        return st;
    }
    err_clear(cx->err);
    return ST_OK;
}

static Status open_data(Ctx *cx, Engine *e, const EngineOptions *o, bool is_complete)
{
    const bool follows = engine_follows(e); /* then engine_promote does all that writes */
    TRY(is_complete ? ST_OK : initialise(cx, e, o));
    TRY(follows ? catalog_open_following(cx, e->catalog, e->txns) : catalog_open(cx, e->catalog, e->txns));
    TRY(follows ? ST_OK : txn_sweep(cx, e->txns));
    TRY(follows || vfs_is_temporary(e->vfs) ? ST_OK : store_template(cx, e));
    TRY(engine_feed_open(cx, e));
    TRY(parts_step(cx, e, STEP_OPEN));
    e->is_new = !is_complete;
    if (engine_is_branch(e) && o->password != NULL) {
        TRY(set_admin_password(cx, e, o->password));
    }
    return is_complete ? ST_OK : finish_initialising(cx, e, o);
}

static Status start_services(Ctx *cx, Engine *e, const EngineOptions *o)
{
    const bool follows = engine_follows(e);
    archiving_check_node(cx, e);
    TRY(follows ? ST_OK : archiving_start(cx, e, o));
    TRY(engine_audit_open(e, cx->err));
    engine_encryption_start(e);
    TRY(stats_open(e, cx->err));
    TRY(backup_record_open(cx, e->vfs, e->log, &e->backups));
    TRY(governor_start(e->governor, o->serves, cx->err));
    TRY(e->has_threads ? timers_start(e, cx->err) : ST_OK);
    if (!e->is_new && !follows) {
        TRY(engine_sweep_temporary(cx, e));
        TRY(parts_step(cx, e, STEP_UPGRADE));
    }
    TRY(parts_step(cx, e, STEP_START));
    if (o->serves) {
        store_keep_warm(txn_store(e->txns));
    }
    if (follows) {
        return replica_start(cx, e);
    }
    if (!e->is_new) {
        TRY(parts_step(cx, e, STEP_REBUILD));
    }
    /* An engine that only founds a further group must not start the backups, jobs and subscriptions of home. */
    return e->cluster == NULL || e->cluster->further_group == 0 ? parts_step(cx, e, STEP_SERVE) : ST_OK;
}

static Status open_all(Ctx *cx, Engine *e, const EngineOptions *o)
{
    bool is_complete = false;
    TRY(refuse_unfinished_repair(e, cx->err));
    TRY(tz_cache_new(&e->budget, NULL, cx->err, &e->zones));
    TRY(open_directory(cx, e, o));
    TRY(conf_check_at_start(e, o, cx->err));
    TRY(paused_work_open(e, o, cx->err));
    TRY(parts_prepare(e, o, cx->err));
    TRY(register_functions(cx, e));
    TRY(regex_cache_new(cx, &e->budget, &e->registry.regex_cache));
    TRY(open_secret(cx, e, &is_complete));
    TRY(new_catalog(cx, e, o));
    TRY(recover(cx, e, o, is_complete));
    if (o->salvage != NULL) {
        return catalog_salvage(cx, e->catalog, e->txns, engine_feed_mend, e);
    }
    TRY(open_data(cx, e, o, is_complete));
    engine_configure_log(e);
    return start_services(cx, e, o);
}

static Status open_vfs(Engine *e, const EngineOptions *o, Error *err)
{
    if (o->vfs != NULL) {
        e->vfs = o->vfs;
        return ST_OK;
    }
    Status st = o->dir != NULL ? vfs_open_data_dir(&e->budget, o->dir, !o->must_exist, err, &e->vfs)
                               : vfs_open_temporary(&e->budget, err, &e->vfs);
    e->owns_vfs = st == ST_OK;
    return st;
}

Status engine_open_with(const EngineOptions *o, const SessionModules *modules, Error *err, Engine **out_engine)
{
    Ctx cx;
    Arena arena;
    int64_t begin_us = os_monotonic_us();
    Engine *e = calloc(1, sizeof *e); /* it holds the budget itself */
    if (e == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    budget_init(&e->budget, "engine", o->budget, 0, 0);
    e->log = o->log;
    e->cluster = o->cluster;
    e->reload_asked = o->reload_asked;
    e->has_threads = !o->no_threads;
    e->serves = o->serves;
    e->start_us = os_wall_us() - EPOCH_2000_US;
    atomic_init(&e->definitions, 1);
    atomic_init(&e->type_changes, 1);
    mutex_init(&e->reload_mutex, RANK_SERVER);
    shared_plans_init(e);
    commands_init(e, modules);
    sessions_init(e);
    credentials_init(e);
    notify_hub_init(&e->notify, &e->budget);
    table_counts_init(e);
    stats_init(e);
    memo_init(&e->audited_tokens, &e->budget, AUDITED_TOKENS_MAX, sizeof(uint64_t));
    statement_firewall_init(&e->firewall, &e->budget);
    last_logins_init(&e->last_logins, &e->budget);
    arena_init(&arena, &e->budget, LOGIN_ARENA_BYTES);
    ctx_init(&cx, err, &e->budget, &arena);
    Status st = open_vfs(e, o, err);
    if (st == ST_OK && o->entry_log != NULL) {
        st = replica_new(e, o, err);
    }
    if (st == ST_OK) {
        st = archiving_check_directory(e, o, err);
    }
    if (st == ST_OK) {
        st = open_all(&cx, e, o);
    }
    arena_done(&arena);
    if (status_is_damage(st) || (st == ST_FILE_NOT_FOUND && e->catalog != NULL)) {
        damage_hint(err);
    }
    if (st != ST_OK) {
        engine_close(e, false);
        return st;
    }
    log_line(e->log, LOG_INFO, "data directory \"%s\" is open after %lld ms", vfs_root(e->vfs),
             (long long)((os_monotonic_us() - begin_us) / 1000));
    *out_engine = e;
    return ST_OK;
}

/* Also of a half opened one. */
void engine_close(Engine *e, bool checkpoint)
{
    Ctx cx;
    Error err;
    Arena arena;
    if (e == NULL) {
        return;
    }
    err_clear(&err);
    arena_init(&arena, &e->budget, LOGIN_ARENA_BYTES);
    ctx_init(&cx, &err, &e->budget, &arena);
    parts_interrupt(e);
    replica_stop(e);
    token_watch_stop(e);
    parts_stop(e);
    parts_close(e, checkpoint);
    if (checkpoint || e->replica == NULL) { /* without a majority the wait for its commit would not end */
        last_logins_save(e);
    }
    timers_stop(e);
    governor_free(e->governor);
    engine_encryption_stop(e);
    audit_log_free(e->audit);
    stats_done(e, checkpoint);
    parts_release(e);
    feed_stop(e->feed, checkpoint);
    backup_record_free(e->backups);
    archiving_stop(e, checkpoint);
    shared_plans_done(e);
    txn_close(&cx, e->txns, checkpoint);
    crash_watch_close(e->crash_watch, checkpoint);
    replica_free(e);
    feed_free(e->feed);
    catalog_free(e->catalog);
    arena_done(&arena);
    tz_cache_free(e->zones);
    regex_cache_free(e->registry.regex_cache);
    if (e->registry.budget != NULL) {
        registry_done(&e->registry);
    }
    server_settings_free(e->settings);
    directory_close(e);
    if (e->owns_vfs) {
        vfs_free(e->vfs);
    }
    memo_done(&e->audited_tokens);
    credentials_done(e);
    sessions_done(e);
    notify_hub_done(&e->notify);
    table_counts_done(e);
    statement_firewall_done(&e->firewall);
    last_logins_done(&e->last_logins);
    mutex_done(&e->reload_mutex);
    budget_done(&e->budget);
    free(e);
}

Status engine_checkpoint(Engine *e, Error *err)
{
    Ctx cx;
    ctx_init(&cx, err, &e->budget, NULL);
    return store_checkpoint(&cx, txn_store(e->txns));
}

Status engine_check(Engine *e, CatalogCheck *check, Error *err)
{
    enum { ARENA_BYTES = 64 * 1024 };
    Ctx cx;
    Arena arena;
    parts_stop(e); /* Their threads write by themselves. */
    txn_stop_freezing(e->txns);
    arena_init(&arena, &e->budget, ARENA_BYTES);
    ctx_init(&cx, err, &e->budget, &arena);
    Status st = catalog_check(&cx, e->catalog, check);
    arena_done(&arena);
    return st;
}

Status engine_state(Engine *e, Error *err)
{
    return store_state(txn_store(e->txns), err);
}

bool engine_serves(const Engine *e)
{
    return e->serves;
}

bool engine_is_branch(const Engine *e)
{
    return e->serves && vfs_is_overlay(e->vfs);
}

bool engine_is_new(const Engine *e)
{
    return e->is_new;
}

Budget *engine_budget(Engine *e)
{
    return &e->budget;
}

uint32_t engine_temp_files_open_max(Engine *e)
{
    return temp_open_max(e->vfs);
}

Log *engine_log(Engine *e)
{
    return e->log;
}

Store *engine_store(Engine *e)
{
    return txn_store(e->txns);
}

/* ---- login ---- */

static Status login_role(Ctx *cx, CatView *v, Str user, EngineLogin *out)
{
    CatRow row;
    HeapValue key = cat_str(user);
    Status st = cat_find_one(cx, v, pg_authid_rolname_index, &key, 1, &row);
    if (st != ST_OK || row.values == NULL) {
        return st;
    }
    const HeapValue *r = row.values;
    const CatAccount account = catalog_account_of(r);
    out->role_exists = true;
    out->role = cat_get_oid(&r[pg_authid_oid]);
    out->may_login = account.may_login;
    out->superuser = r[pg_authid_rolsuper].u8 != 0;
    out->valid_until_us = account.valid_until_us;
    out->expired = account.valid_until_us < os_wall_us();
    out->password_stamp = account.password_stamp;
    if (r[pg_authid_rolpassword].state != HEAP_PRESENT) {
        return ST_OK;
    }
    Str shown = cat_get_str(&r[pg_authid_rolpassword]), hidden = STR_LIT("");
    st = catalog_argon2id(cx, v, out->role, &hidden);
    const int len = snprintf(out->record, sizeof out->record, "%.*s%s%.*s", (int)shown.len, shown.p,
                             hidden.len > 0 ? " " : "", (int)hidden.len, hidden.p);
    if (st == ST_OK && len > ENGINE_RECORD_BYTES) {
        st = err_set(cx->err, ST_CORRUPTED, "the password record of role \"%.*s\" is too long", (int)user.len, user.p);
    }
    return st;
}

static Status login_rows(Ctx *cx, CatView *v, Str user, Str database, EngineLogin *out)
{
    CatRow row;
    HeapValue key = cat_oid(OID_ADMIN);
    Status st = cat_find_one(cx, v, pg_authid_oid_index, &key, 1, &row);
    if (st == ST_OK) {
        out->admin_has_password = row.values != NULL && row.values[pg_authid_rolpassword].state == HEAP_PRESENT;
        st = login_role(cx, v, user, out);
    }
    key = cat_str(database);
    if (st == ST_OK) {
        st = cat_find_one(cx, v, pg_database_datname_index, &key, 1, &row);
    }
    if (st == ST_OK && row.values != NULL) {
        out->database_exists = true;
        out->database_allows = row.values[pg_database_datallowconn].u8 != 0;
    }
    return st;
}

Status engine_login(Ctx *cx, Engine *e, Str user, Str database, EngineLogin *out)
{
    Task t;
    EngineLogin *login = out;
    *login = (EngineLogin){0};
    Status st = task_begin(cx, e, &t);
    return st == ST_OK ? task_end(&t, login_rows(cx, &t.view, user, database, login), NULL) : st;
}

static Status read_names(Ctx *cx, CatView *v, Oid database, EngineNames *out)
{
    CatObject role, object;
    CatRow row;
    HeapValue key = cat_oid(database);
    Status st = catalog_object(cx, v, CAT_ROLE, OID_ADMIN, &role);
    st = st == ST_OK ? catalog_object(cx, v, CAT_DATABASE, database, &object) : st;
    st = st == ST_OK ? cat_find_one(cx, v, pg_database_oid_index, &key, 1, &row) : st;
    if (st == ST_OK && row.values != NULL && row.values[pg_database_datallowconn].u8 != 0) {
        memcpy(out->admin, role.name, sizeof out->admin);
        memcpy(out->database, object.name, sizeof out->database);
    }
    return st;
}

Status engine_names(Ctx *cx, Engine *e, Oid database, EngineNames *out)
{
    Task t;
    *out = (EngineNames){0};
    Status st = task_begin(cx, e, &t);
    return st == ST_OK ? task_end(&t, read_names(cx, &t.view, database, out), NULL) : st;
}

Status engine_admin_name(Ctx *cx, Engine *e, const char **out_name)
{
    Task t;
    CatObject role = {0};
    TRY(task_begin(cx, e, &t));
    TRY(task_end(&t, catalog_object(cx, &t.view, CAT_ROLE, OID_ADMIN, &role), NULL));
    *out_name = arena_strdup(cx->arena, role.name);
    return *out_name != NULL ? ST_OK : ctx_nomem(cx, sizeof role.name);
}

const uint8_t *engine_mock_secret(Engine *e)
{
    return e->secret;
}

static Status role_oid(Ctx *cx, CatView *v, Str name, Oid *out)
{
    CatRow row;
    HeapValue key = cat_str(name);
    Status st = cat_find_one(cx, v, pg_authid_rolname_index, &key, 1, &row);
    *out = st == ST_OK && row.values != NULL ? cat_get_oid(&row.values[pg_authid_oid]) : 0;
    return st;
}

Status engine_may_monitor(Ctx *cx, Engine *e, Str role, bool *out_may)
{
    Task t;
    Oid oid = 0;
    bool may = false;
    TRY(task_begin(cx, e, &t));
    Status st = role_oid(cx, &t.view, role, &oid);
    if (st == ST_OK && oid != 0) {
        st = catalog_is_member(cx, &t.view, oid, ROLE_MONITOR, CAT_PRIVILEGED, &may);
    }
    TRY(task_end(&t, st, NULL));
    *out_may = may;
    return ST_OK;
}

bool engine_is_member(Ctx *cx, Engine *e, Str role, Str member)
{
    Task t;
    Oid role_id = 0, member_id = 0;
    bool is = false;
    Status st = task_begin(cx, e, &t);
    if (st != ST_OK) {
        return false;
    }
    st = role_oid(cx, &t.view, role, &role_id);
    if (st == ST_OK) {
        st = role_oid(cx, &t.view, member, &member_id);
    }
    if (st == ST_OK && role_id != 0 && member_id != 0) {
        st = catalog_is_member(cx, &t.view, member_id, role_id, CAT_GRANTED, &is);
    }
    return task_end(&t, st, NULL) == ST_OK && is;
}
