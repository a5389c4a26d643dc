/*
 * session/engine/encryption.c: from the settings to master keys; rustdb_encrypt; audit records and metrics.
 *
 * The text of the master keys is in memory only while the engine opens, reloads, or makes its first key.
 */
#include "storage/seal/encryption.h"

#include <stdio.h>
#include <sys/stat.h>

#include "base/observe/metrics_text.h"
#include "base/try.h"
#include "os/process.h"
#include "os/shell.h"
#include "session/audit/audit.h"
#include "session/cluster/group_ops.h"
#include "session/core.h"
#include "session/replica/engine_cluster.h"
#include "settings/conf_file.h"
#include "storage/entries/entry_log.h"

enum { COMMAND_SECONDS_MAX = 30, OID_GET_ENCRYPTION = 15091 };

/* ---- reading the master keys ---- */

static const char *home_of(Engine *e)
{
    return e->encryption.home != NULL ? e->encryption.home : vfs_root(e->vfs);
}

static Status read_key_file(Ctx *cx, Budget *budget, const char *home, Str name, MasterKeys **out_keys)
{
    StrBuf path;
    strbuf_init(&path, budget);
    os_resolve_path(str_from(home), name, &path);
    const Status st = path.failed ? ctx_nomem(cx, name.len) : master_keys_read_file(budget, path.p, cx->err, out_keys);
    strbuf_done(&path);
    return st;
}

/* Errors do not quote the command, which may hold a secret. */
static Status run_key_command(Ctx *cx, Budget *budget, const char *home, const char *command, MasterKeys **out_keys)
{
    char text[MASTER_KEYS_TEXT_BYTES_MAX + 1];
    ShellOutput output = {
        .buffer = text, .capacity = sizeof text, .timeout_us = COMMAND_SECONDS_MAX * INT64_C(1000000)};
    int exit_status = 0;
    Status st = shell_read(cx, home, command, &output, &exit_status);
    if (st == ST_OK && output.timed_out) {
        st = err_set(cx->err, ST_CONFIG_FILE_ERROR, "encryption_key_command did not end within %d seconds",
                     COMMAND_SECONDS_MAX);
    } else if (st == ST_OK && exit_status != 0 && output.len < sizeof text) {
        st = err_set(cx->err, ST_CONFIG_FILE_ERROR, "encryption_key_command failed with exit status %d", exit_status);
    } else if (st == ST_OK) {
        st = master_keys_parse(budget, (Str){text, output.len}, "the output of encryption_key_command", cx->err,
                               out_keys);
    }
    seal_wipe(text, output.len);
    return st;
}

static bool is_given_as_option(ServerSettings *settings, SettingId id)
{
    return server_setting_source(settings, id) == SETTING_FROM_COMMAND_LINE;
}

/* An option of the program beats the configuration file. */
Status master_keys_of_settings(Ctx *cx, Budget *budget, ServerSettings *settings, const char *home,
                               MasterKeys **out_keys)
{
    const Str file = server_setting(settings, SETTING_encryption_key_file).s;
    const Str command = server_setting(settings, SETTING_encryption_key_command).s;
    const bool file_is_option = is_given_as_option(settings, SETTING_encryption_key_file);
    if (file.len > 0 && command.len > 0 &&
        file_is_option == is_given_as_option(settings, SETTING_encryption_key_command)) {
        return err_set(cx->err, ST_CONFIG_FILE_ERROR,
                       "only one of encryption_key_file and encryption_key_command may be set");
    }
    if (file.len > 0 && (command.len == 0 || file_is_option)) {
        return read_key_file(cx, budget, home, file, out_keys);
    }
    if (command.len == 0) {
        return ST_OK;
    }
    StrBuf terminated;
    strbuf_init(&terminated, budget);
    strbuf_append(&terminated, command.p, command.len);
    const Status st =
        terminated.failed ? ctx_nomem(cx, command.len) : run_key_command(cx, budget, home, terminated.p, out_keys);
    strbuf_done(&terminated);
    return st;
}

static Status read_master_keys(Ctx *cx, Engine *e, MasterKeys **out_keys)
{
    return master_keys_of_settings(cx, &e->budget, e->settings, home_of(e), out_keys);
}

/* False unless encryption_key_file names something that exists. *out_path is initialised in any case. */
static bool find_key_file(Engine *e, StrBuf *out_path, struct stat *out_status)
{
    strbuf_init(out_path, &e->budget);
    os_resolve_path(str_from(home_of(e)), server_setting(e->settings, SETTING_encryption_key_file).s, out_path);
    return !out_path->failed && out_path->len > 0 && stat(out_path->p, out_status) == 0;
}

/* A pipe or a terminal is read at the start alone. Later it would be empty, or keep the reader waiting for ever. */
static bool key_file_is_stream(Engine *e)
{
    StrBuf path;
    struct stat status;
    const bool is_stream = find_key_file(e, &path, &status) && (S_ISFIFO(status.st_mode) || S_ISCHR(status.st_mode));
    strbuf_done(&path);
    return is_stream;
}

static Status read_master_keys_again(void *engine, Ctx *cx, MasterKeys **out_keys)
{
    return key_file_is_stream(engine) ? ST_OK : read_master_keys(cx, engine, out_keys);
}

/* ---- opening and closing ---- */

bool engine_has_keyring(Engine *e)
{
    bool has_keyring = false, has_conf = false;
    return vfs_exists(e->vfs, KEYRING_FILE, NULL, &has_keyring) == ST_OK && has_keyring &&
           vfs_exists(e->vfs, CONF_NAME, NULL, &has_conf) == ST_OK && has_conf;
}

Status engine_read_master_keys(Engine *e, Error *err)
{
    Ctx cx;
    ctx_init(&cx, err, &e->budget, NULL);
    return e->encryption.master_keys == NULL ? read_master_keys(&cx, e, &e->encryption.master_keys) : ST_OK;
}

Status engine_try_master_keys(Ctx *cx, Engine *e)
{
    Keyring *ring = NULL;
    TRY(keyring_open(cx, e->vfs, &e->budget, e->encryption.master_keys, &ring));
    keyring_free(ring);
    return ST_OK;
}

void engine_lend_master_keys(Engine *e, EntryLog *log)
{
    keyring_set_source(entry_log_keyring(log), read_master_keys_again, e);
}

static void audit_own_event(Engine *e, const char *object, const char *event)
{
    Error err;
    err_clear(&err);
    if (engine_audit_event(e, &(AuditClient){0}, true, AUDIT_ADMIN, str_from(object), event, &err) != ST_OK) {
        log_error(e->log, LOG_ERROR, &err, "recording a change of keys in the audit log");
    }
}

static void on_key_rotated(void *engine, uint32_t key_id)
{
    char event[64];
    (void)snprintf(event, sizeof event, "key_rotation_interval: new data key %u", key_id);
    audit_own_event(engine, "data key", event);
}

static void warn_of_public_key_file(Engine *e)
{
    StrBuf path;
    struct stat status;
    if (find_key_file(e, &path, &status) && (status.st_mode & S_IROTH) != 0) {
        log_line(e->log, LOG_WARNING, "key file \"%s\" can be read by all users", path.p);
    }
    strbuf_done(&path);
}

static void forget_master_keys(Engine *e)
{
    master_keys_free(e->encryption.master_keys);
    e->encryption.master_keys = NULL;
}

void engine_encryption_start(Engine *e)
{
    Store *store = engine_store(e);
    const EncryptionStatus status = store_encryption(store);
    forget_master_keys(e);
    if (e->serves) {
        warn_of_public_key_file(e);
    }
    if (status.keys.has_master && status.keys.state == ENCRYPTION_OFF) {
        log_line(e->log, LOG_INFO,
                 "a master key is set, but the data are not encrypted until rustdb_encrypt() is called");
    }
    if (status.master_changed_at_start) {
        audit_own_event(e, "master key", "start: the keyring is sealed with a new master key");
    }
    keyring_set_source(store_keyring(store), read_master_keys_again, e);
    store_on_key_rotation(store, on_key_rotated, e);
    store_set_key_rotation(store, engine_setting(e, "key_rotation_interval"));
}

void engine_encryption_reload(Engine *e)
{
    Ctx cx;
    Error err;
    MasterKeys *keys = NULL;
    bool rotated = false;
    err_clear(&err);
    ctx_init(&cx, &err, &e->budget, NULL);
    store_set_key_rotation(engine_store(e), engine_setting(e, "key_rotation_interval"));
    if (key_file_is_stream(e)) {
        log_line(e->log, LOG_INFO, "the key file is a pipe or a device, and is read only at the start");
        return;
    }
    Status st = read_master_keys(&cx, e, &keys);
    const bool has_keys = st == ST_OK;
    if (has_keys) {
        st = keyring_set_masters(&cx, store_keyring(engine_store(e)), keys, &rotated);
    }
    atomic_store_explicit(&e->encryption.keys_fail, st != ST_OK, memory_order_relaxed); /* relaxed: it is only shown */
    if (st != ST_OK && has_keys && st != ST_CONFIG_FILE_ERROR) {
        log_error(
            e->log, LOG_ERROR, &err,
            "sealing the keyring; it may need the old or the new master key, so keep both until a reload succeeds");
    } else if (st != ST_OK) {
        log_error(e->log, LOG_ERROR, &err, "reading the master keys again; the master key stays as it was");
    } else if (rotated) {
        log_line(e->log, LOG_INFO, "the keyring is now sealed with the first key of %s", master_keys_source(keys));
        audit_own_event(e, "master key", "reload: the keyring is sealed with a new master key");
    }
    master_keys_free(keys);
}

void engine_encryption_stop(Engine *e)
{
    forget_master_keys(e);
    if (e->txns != NULL) {
        store_set_key_rotation(engine_store(e), 0);
        store_on_key_rotation(engine_store(e), NULL, NULL);
    }
}

/* ---- rustdb_encrypt ---- */

/* They are the operator's to remove, so the conversion leaves them. */
static Status warn_of_originals(void *session, const char *name)
{
    Session *s = session;
    char message[160];
    if (strncmp(name, "before-repair-", strlen("before-repair-")) == 0) {
        (void)snprintf(message, sizeof message, "the files in directory \"%.40s\" stay as they are; remove them", name);
        s->sys.warn(s, message);
    }
    return ST_OK;
}

Status session_encrypt(void *session, Ctx *cx, Str cipher_name, uint32_t *out_key_id)
{
    Session *s = session;
    SealCipher cipher = SEAL_AES_256_GCM;
    bool may = false;
    TRY(session_has_role(s, ROLE_ADMINISTRATOR, &may));
    if (!may) {
        return err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for function rustdb_encrypt");
    }
    TRY(seal_cipher_parse(cipher_name, cx->err, &cipher));
    TRY(session_audit_action(s, AUDIT_ADMIN, STR_LIT("data key")));
    TRY(vfs_list(s->engine->vfs, "", warn_of_originals, s, cx->err));
    return store_encrypt(cx, engine_store(s->engine), cipher, out_key_id);
}

/* ---- the view and the metrics ---- */

/* The state is "on" only when it is so for all groups of which the node has a replica. */
static EncryptionStatus shown_status(Engine *e)
{
    EncryptionStatus status = store_encryption(engine_store(e));
    const EngineCluster *cluster = e->cluster;
    if (status.keys.state == ENCRYPTION_ON && cluster != NULL && cluster->groups != NULL &&
        cluster->groups->is_converting(cluster->groups_arg, status.keys.key_id)) {
        status.keys.state = ENCRYPTION_CONVERTING;
    }
    return status;
}

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

static Status get_encryption(FnCtx *fx, SrfState *state, const void *const *args)
{
    const Session *s = fx->cx->session;
    (void)args;
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                       fx->call->fn->name);
    }
    const EncryptionStatus status = shown_status(s->engine);
    const bool has_key = status.keys.key_id != 0;
    const StrView name = view_of(encryption_state_name(status.keys.state));
    const StrView cipher = view_of(has_key ? seal_cipher_name(status.keys.cipher) : "");
    const void *cells[] = {&name, has_key ? &cipher : NULL, has_key ? &status.keys.key_id : NULL, &status.pages_left};
    return srf_add(fx, state, cells);
}

void encryption_view_register(Registry *registry)
{
    static const SrfDef srfs[] = {{.fn = OID_GET_ENCRYPTION, .rows = get_encryption, .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
}

void engine_encryption_metrics(Engine *e, StrBuf *out)
{
    const EncryptionStatus status = shown_status(e);
    const int64_t age_us = status.keys.key_id != 0 ? os_wall_us() - status.keys.key_made_us : 0;
    metrics_write_family(out, METRIC_GAUGE, "rustdb_encryption_state", "1 for the present state of encryption.");
    for (EncryptionState state = ENCRYPTION_OFF; state <= ENCRYPTION_ON; state++) {
        metrics_write_sample(out, "rustdb_encryption_state", "state", encryption_state_name(state),
                             state == status.keys.state);
    }
    metrics_write_gauge(out, "rustdb_encryption_key_age_seconds", "Age of the current data key; 0 if there is none.",
                        (double)age_us / 1e6);
    metrics_write_gauge(out, "rustdb_encryption_pages_left", "Pages that the conversion has yet to look at.",
                        (double)status.pages_left);
    metrics_write_counter(out, "rustdb_encryption_pages_rewritten_total", "Pages that conversions have rewritten.",
                          (double)status.pages_rewritten);
    metrics_write_gauge(out, "rustdb_encryption_master_key_error",
                        "1 if the last reload could not read or use the master keys.",
                        atomic_load_explicit(&e->encryption.keys_fail, memory_order_relaxed));
}
