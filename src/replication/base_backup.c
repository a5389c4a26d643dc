/*
 * replication/base_backup.c: BASE_BACKUP sends a copy of the data directory as one tar archive, and then its manifest.
 *
 *     checkpoint --> "data" --> segments of the log --> small files, label, control file, version --> manifest
 *
 * The "data" of further groups follows home's, and their other files follow home's log (distributed/backup).
 * The keyring is taken after the end of the log is fixed, so it has every key that a page or a block can need. The version file
 * is the last, so no server opens a directory that was unpacked in part. The other small files are listed here by name: a master
 * key, a log or an export that lies in the data directory must not get into a backup.
 */
#include <inttypes.h>
#include <stdio.h>

#include "auth/hba.h"
#include "backup/block_hash.h"
#include "backup/record.h"
#include "backup/tar.h"
#include "base/minmax.h"
#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "replication/backup.h"
#include "replication/backup_pace.h"
#include "replication/sealed_files.h"
#include "session/engine/engine_int.h"
#include "session/foreign_command.h"
#include "distributed/backup/backup.h"
#include "session/engine/conf_check.h"
#include "settings/conf_file.h"
#include "storage/archive/backup_label.h"
#include "storage/archive/backup_status.h"
#include "storage/archive/side_file.h"
#include "storage/copy/store_copy.h"
#include "storage/seal/encryption.h"
#include "storage/seal/keyring.h"

enum { TORN_PAGE_WAIT_US = 1000, HASHES_WAIT_US = 1000 * 1000, PROGRESS_EVERY_US = 250 * 1000, SLICES_PER_S = 8 };
enum {
    SLICE_BYTES_MAX = 256 * 1024, /* it stays in the processor's cache while it is summed, queued and sent */
};

/* How a run of a file is sent: the letter of its message. */
typedef enum RunKind { RUN_DATA = 'd', RUN_ZEROS = 'z', RUN_KEPT = 'k' } RunKind;

typedef struct Backup {
    Replication *r;
    Ctx *cx;
    Store *store;
    BackupOptions options;
    BackupEntry entry;
    StoreCopy *copy;
    BackupLabel label;
    Manifest manifest; /* the last of its files is being sent while `is_in_file` */
    Checksum checksum;
    bool is_in_file;
    GroupBackup groups;
    bool is_of_group;  /* that file is a further group's */
    bool has_sent_log; /* home's */
    Str piece, unsent; /* what was read last, and the rest of it */
    bool awaits_hashes;
    bool client_has[BLOCKS_ASKED_MAX]; /* for each page of the piece */
    StrBuf content;                    /* of a small file */
    bool seals_secrets;
    StrBuf secrets; /* for SEALED_FILES_NAME */
    int64_t due_us; /* nothing is sent before */
    BackupPace pace;
    int64_t reported_us;
} Backup;

/* ---- messages ---- */

static Status send_position(Backup *b, Lsn lsn)
{
    static const ReplColumn columns[] = {{"recptr", OID_TEXT}, {"tli", OID_INT8}};
    char text[REPL_LSN_TEXT_BYTES];
    TRY(repl_send_result(b->r, columns, (const Str[]){repl_lsn_text(lsn, text), STR_LIT("1")}, ARRAY_LEN(columns)));
    return repl_send_complete(b->r, "SELECT");
}

static Status send_tablespaces(Backup *b)
{
    static const ReplColumn columns[] = {{"spcoid", OID_OID}, {"spclocation", OID_TEXT}, {"size", OID_INT8}};
    char kb[24];
    (void)snprintf(kb, sizeof kb, "%" PRIu64, b->entry.total_bytes / 1024);
    const Str values[] = {{NULL, 0}, {NULL, 0}, b->options.reports_progress ? str_from(kb) : (Str){NULL, 0}};
    TRY(repl_send_result(b->r, columns, values, ARRAY_LEN(columns)));
    return repl_send_complete(b->r, "SELECT");
}

static Status send_length(Backup *b, char kind, uint64_t len)
{
    char message[1 + sizeof len] = {kind};
    store_be64(message + 1, len);
    return repl_send_data(b->r, (Str){message, sizeof message}, STR_LIT(""));
}

static Status send_progress(Backup *b)
{
    b->reported_us = os_monotonic_us();
    return send_length(b, 'p', b->entry.sent_bytes);
}

static Status send_bytes(Backup *b, Str bytes)
{
    return bytes.len == 0 || b->options.is_discarded ? ST_OK : repl_send_data(b->r, STR_LIT("d"), bytes);
}

/* ---- the archive ---- */

static void count_sent(Backup *b, size_t len)
{
    b->entry.sent_bytes += len;
    b->entry.total_bytes = MAX(b->entry.sent_bytes, b->entry.total_bytes);
}

static Status archive_bytes(Backup *b, Str bytes)
{
    count_sent(b, bytes.len);
    return send_bytes(b, bytes);
}

static Status archive_zeros(Backup *b, size_t len)
{
    static const char zeros[2 * TAR_BLOCK_BYTES];
    ASSERT(len <= sizeof zeros);
    return archive_bytes(b, (Str){zeros, len});
}

static Status archive_header(Backup *b, Str path, uint64_t bytes, bool is_folder)
{
    TarEntry entry = {.bytes = bytes, .is_folder = is_folder};
    char block[TAR_BLOCK_BYTES];
    ASSERT(backup_path_is_safe(path));
    memcpy(entry.path, path.p, path.len);
    tar_write_header(&entry, b->label.start_us, block);
    return archive_bytes(b, (Str){block, sizeof block});
}

static bool has_path_beginning(const Manifest *m, const char *path, size_t len)
{
    for (size_t i = m->files.n; i-- > 0;) {
        if (strncmp(m->files.v[i].path, path, len) == 0) {
            return true;
        }
    }
    return false;
}

static Status begin_file(Backup *b, const char *path, uint64_t bytes)
{
    ManifestFile file = {.bytes = bytes, .kind = b->options.checksum};
    for (const char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        const Str folder = {path, (size_t)(slash - path)};
        TRY(has_path_beginning(&b->manifest, path, folder.len + 1) ? ST_OK : archive_header(b, folder, 0, true));
    }
    TRY(archive_header(b, str_from(path), bytes, false));
    memcpy(file.path, path, strlen(path));
    TRY(VEC_PUSH(&b->manifest.files, file) ? ST_OK : ctx_nomem(b->cx, sizeof file));
    b->is_in_file = true;
    return checksum_begin(&b->checksum, file.kind, b->cx->err);
}

static Status add_to_file(Backup *b, Str bytes)
{
    checksum_add(&b->checksum, bytes);
    return archive_bytes(b, bytes);
}

static Status leave_out_of_file(Backup *b, RunKind kind, Str bytes)
{
    if (kind == RUN_ZEROS) {
        checksum_add_zeros(&b->checksum, bytes.len);
    } else {
        checksum_add(&b->checksum, bytes);
    }
    count_sent(b, bytes.len);
    return b->options.is_discarded ? ST_OK : send_length(b, (char)kind, bytes.len);
}

static Status end_file(Backup *b)
{
    ManifestFile *file = &b->manifest.files.v[b->manifest.files.n - 1];
    b->is_in_file = false;
    TRY(checksum_end(&b->checksum, b->cx->err, file->checksum));
    return archive_zeros(b, tar_padding(file->bytes));
}

/* ---- small files ---- */

typedef enum FileKind { NEEDED_FILE, NEEDED_SECRET, OPTIONAL_FILE, TLS_FILE, TLS_KEY } FileKind;

static Status send_file(Backup *b, const char *path, Str content)
{
    TRY(begin_file(b, path, content.len));
    TRY(add_to_file(b, content));
    return end_file(b);
}

static Status send_content(Backup *b, const char *path)
{
    return b->content.failed ? ctx_nomem(b->cx, b->content.len) : send_file(b, path, strbuf_str(&b->content));
}

static bool is_encrypted(const Backup *b)
{
    return keyring_current(store_keyring(b->store)) != 0;
}

/* An earlier release can restore a backup of its own format, and would not unseal them. */
static bool may_seal_secrets(const Backup *b)
{
    return is_encrypted(b) && feature_is_active(b->r->session->view.catalog, FEATURE_SEALED_SECRETS);
}

/* Any of the TLS files may have the key beside a certificate. */
static Status send_or_seal(Backup *b, const char *path, FileKind kind)
{
    const Str sign = STR_LIT("PRIVATE KEY-----");
    const bool has_key =
        kind == TLS_KEY || (kind == TLS_FILE && memmem(b->content.p, b->content.len, sign.p, sign.len) != NULL);
    if (!b->seals_secrets || (!has_key && kind != NEEDED_SECRET)) {
        return send_content(b, path);
    }
    sealed_files_add(&b->secrets, path, strbuf_str(&b->content));
    os_random_bytes(b->content.p, b->content.len);
    return has_key ? ST_OK : send_content(b, path);
}

static Status copy_file(Backup *b, const char *path, FileKind kind)
{
    const Status st = side_file_read(b->cx, session_directory(b->r->session), path, &b->content);
    if (st == ST_FILE_NOT_FOUND && kind != NEEDED_FILE && kind != NEEDED_SECRET) {
        err_clear(b->cx->err);
        return ST_OK;
    }
    if (st == ST_END) {
        err_clear(b->cx->err);
        return err_set(b->cx->err, ST_IO_ERROR, "file \"%s\" has become shorter while it was copied", path);
    }
    return st == ST_OK ? send_or_seal(b, path, kind) : st;
}

/*
 * Sends the host rules that apply without hba_file. A restored server lacks the original's command line, so the rules
 * that this names take their place.
 */
static Status copy_default_rules(Backup *b)
{
    ServerSettings *settings = engine_settings(b->r->session->engine);
    const Str name = server_setting(settings, SETTING_hba_file).s;
    const Str root = server_setting(settings, SETTING_data_directory).s;
    StrBuf path;
    if (server_setting_source(settings, SETTING_hba_file) != SETTING_FROM_COMMAND_LINE ||
        hba_follows_cluster(root, name, b->cx->budget)) {
        return copy_file(b, HBA_CLUSTER_FILE, OPTIONAL_FILE);
    }
    strbuf_init(&path, b->cx->budget);
    strbuf_reset(&b->content);
    hba_locate(root, name, &path);
    const Status st =
        path.failed ? ctx_nomem(b->cx, path.len) : hba_read(path.p, b->cx->budget, &b->content, b->cx->err);
    strbuf_done(&path);
    return st == ST_OK ? send_content(b, HBA_CLUSTER_FILE) : st;
}

/* Returns any other path as it is. */
static Str relative_to_data_directory(const Backup *b, Str path)
{
    const Str root = server_setting(engine_settings(b->r->session->engine), SETTING_data_directory).s;
    const bool is_inside = path.len > root.len && memcmp(path.p, root.p, root.len) == 0 && path.p[root.len] == '/';
    return is_inside ? (Str){path.p + root.len + 1, path.len - root.len - 1} : path;
}

/* Host rules are copied if they lie in the data directory, and certificates if a relative path names them there. */
static Status copy_configured_files(Backup *b)
{
    static const SettingId ids[] = {SETTING_hba_file,    SETTING_ssl_cert_file, SETTING_ssl_key_file,
                                    SETTING_ssl_ca_file, SETTING_ssl_crl_file,  SETTING_ssl_dh_params_file};
    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        char path[BACKUP_PATH_BYTES] = "";
        Str name = server_setting(engine_settings(b->r->session->engine), ids[i]).s;
        name = name.len > 2 && memcmp(name.p, "./", 2) == 0 ? (Str){name.p + 2, name.len - 2} : name;
        if (ids[i] == SETTING_hba_file) {
            name = relative_to_data_directory(b, name);
        }
        if (name.len > 0 && backup_path_is_safe(name)) {
            const FileKind kind = ids[i] == SETTING_hba_file       ? OPTIONAL_FILE
                                  : ids[i] == SETTING_ssl_key_file ? TLS_KEY
                                                                   : TLS_FILE;
            memcpy(path, name.p, name.len);
            TRY(has_path_beginning(&b->manifest, path, name.len + 1) ? ST_OK : copy_file(b, path, kind));
        }
    }
    return ST_OK;
}

static Status send_keyring(Backup *b)
{
    uint64_t generation = 0;
    strbuf_reset(&b->content);
    TRY(keyring_export(b->cx, store_keyring(b->store), &b->content, &generation));
    return generation != 0 ? send_content(b, KEYRING_FILE) : ST_OK;
}

static Status send_secrets(Backup *b)
{
    side_seal(store_keyring(b->store), &b->secrets);
    return b->secrets.failed ? ctx_nomem(b->cx, b->secrets.len)
                             : send_file(b, SEALED_FILES_NAME, strbuf_str(&b->secrets));
}

static Status send_small_files(Backup *b)
{
    b->seals_secrets = may_seal_secrets(b);
    TRY(copy_file(b, "catalog.root", NEEDED_FILE));
    TRY(copy_file(b, SECRET_FILE, NEEDED_SECRET));
    TRY(copy_file(b, HISTORY_FILE, OPTIONAL_FILE));
    TRY(copy_file(b, CONF_NAME, OPTIONAL_FILE));
    TRY(copy_file(b, AUTO_CONF_NAME, OPTIONAL_FILE));
    TRY(copy_file(b, TOLERATED_FILE, OPTIONAL_FILE));
    TRY(copy_default_rules(b));
    TRY(copy_configured_files(b));
    TRY(b->seals_secrets ? send_secrets(b) : ST_OK);
    TRY(send_keyring(b)); /* afterwards, so that it has their key */
    strbuf_reset(&b->content);
    backup_label_write(&b->label, str_from(b->options.label), &b->content);
    TRY(send_content(b, BACKUP_LABEL_FILE));
    TRY(send_file(b, "control", store_copy_control(b->copy)));
    return copy_file(b, "rustdb.version", NEEDED_FILE);
}

static Status send_manifest(Backup *b)
{
    b->manifest.start = b->label.start;
    b->manifest.stop = b->label.stop;
    strbuf_reset(&b->content);
    TRY(manifest_write(&b->manifest, b->label.start_us, b->options.encodes_paths, &b->content, b->cx->err));
    TRY(repl_send_data(b->r, STR_LIT("m"), STR_LIT("")));
    return send_bytes(b, strbuf_str(&b->content));
}

/* ---- phases ---- */

static Status start_pages(Backup *b)
{
    TRY(backup_open_copy(b->cx, b->store, b->options.start, b->options.verifies, &b->copy));
    b->label.start = b->entry.start = store_copy_start(b->copy);
    b->entry.total_bytes = store_copy_data_bytes(b->copy) + store_copy_log_bytes(b->copy) + b->groups.due_bytes;
    b->entry.phase = BACKUP_PAGES;
    b->pace = backup_pace_begin(os_monotonic_us(), wal_end(b->store));
    TRY(send_position(b, placeholder_position(b->label.start)));
    TRY(send_tablespaces(b));
    TRY(repl_begin_copy(b->r, b->options.is_delta ? REPL_COPY_BOTH : REPL_COPY_OUT));
    TRY(repl_send_data(b->r, STR_LIT("n"), STR_LIT("base.tar\0\0")));
    TRY(archive_header(b, STR_LIT("pg_wal"), 0, true));
    TRY(archive_header(b, STR_LIT("pg_tblspc"), 0, true));
    return begin_file(b, "data", store_copy_data_bytes(b->copy));
}

static Status start_log(Backup *b)
{
    b->label.stop_us = os_wall_us(); /* first: a restore takes the backup for complete up to this time */
    TRY(group_backup_cut(&b->groups, b->copy, &b->label.stop));
    b->entry.stop = b->label.stop;
    b->entry.total_bytes = b->entry.sent_bytes + store_copy_log_bytes(b->copy) + b->groups.due_bytes;
    b->entry.phase = BACKUP_LOG;
    return ST_OK;
}

static Status finish(Backup *b)
{
    TRY(send_small_files(b));
    TRY(archive_zeros(b, (size_t)2 * TAR_BLOCK_BYTES));
    TRY(send_progress(b));
    TRY(b->options.has_manifest ? send_manifest(b) : ST_OK);
    TRY(repl_end_copy(b->r));
    return send_position(b, (Lsn){placeholder_position(b->label.start).v + PLACEHOLDER_BYTES});
}

/* ST_END: there is none now. */
static Status begin_file_of_group(Backup *b)
{
    GroupFile file;
    TRY(group_backup_next(&b->groups, &file));
    b->is_of_group = true;
    const uint64_t least_bytes = b->entry.sent_bytes + file.bytes + b->groups.due_bytes;
    b->entry.total_bytes = MAX(least_bytes, b->entry.total_bytes);
    return begin_file(b, file.path, file.bytes);
}

static Status begin_segment(Backup *b)
{
    CopiedSegment segment;
    const Status st = store_copy_segment(b->cx, b->copy, &segment);
    b->is_of_group = false;
    b->has_sent_log = st == ST_END;
    return st == ST_OK ? begin_file(b, segment.path, segment.bytes) : st == ST_END ? ST_OK : st;
}

static Status begin_next_file(Backup *b, ReplNext *out_next)
{
    if (b->entry.phase == BACKUP_LOG && !b->has_sent_log) {
        return begin_segment(b);
    }
    const Status st = begin_file_of_group(b);
    if (st != ST_END) {
        return st;
    }
    if (b->has_sent_log) {
        out_next->step = REPL_DONE;
        return finish(b);
    }
    return start_log(b);
}

/* Resting must not cost the backup its hold on the log. How the logs of further groups grow is not known here. */
static bool may_rest(const Backup *b)
{
    const int64_t limit_mb = server_setting(engine_settings(b->r->session->engine), SETTING_max_slot_wal_keep_size).i;
    return b->groups.opened.n == 0 && (limit_mb < 0 || store_copy_log_growth(b->copy) < ((uint64_t)limit_mb << 20) / 4);
}

/* Of the unsent bytes from `at` to the end of their block. */
static size_t block_rest(const Backup *b, size_t at)
{
    const size_t rest = BACKUP_BLOCK_BYTES - (size_t)(b->unsent.p + at - b->piece.p) % BACKUP_BLOCK_BYTES;
    return MIN(rest, b->unsent.len - at);
}

static RunKind kind_at(const Backup *b, size_t at)
{
    const char *p = b->unsent.p + at;
    const size_t block = (size_t)(p - b->piece.p) / BACKUP_BLOCK_BYTES;
    if (block < BLOCKS_ASKED_MAX && b->client_has[block]) {
        return RUN_KEPT;
    }
    return b->options.is_sparse && p[0] == '\0' && memcmp(p, p + 1, block_rest(b, at) - 1) == 0 ? RUN_ZEROS : RUN_DATA;
}

static Str next_run(const Backup *b, RunKind kind)
{
    size_t len = block_rest(b, 0);
    while (len < b->unsent.len && (kind != RUN_DATA || len < SLICE_BYTES_MAX) && kind_at(b, len) == kind) {
        len += block_rest(b, len);
    }
    return (Str){b->unsent.p, len};
}

/* Time in which the client did not read is no credit for a burst. Holes count for the rate, as they do for progress. */
static Status send_slice(Backup *b, int64_t now_us)
{
    const uint32_t rate = b->options.max_bytes_per_s;
    const RunKind kind = kind_at(b, 0);
    Str slice = next_run(b, kind);
    if (rate != 0) {
        const int64_t earliest_us = now_us - 1000000 / SLICES_PER_S;
        slice.len = kind == RUN_KEPT || slice.len < rate / SLICES_PER_S ? slice.len : rate / SLICES_PER_S;
        b->due_us = MAX(b->due_us, earliest_us) + (int64_t)(slice.len * 1000000 / rate);
    } else if (may_rest(b)) {
        b->due_us = backup_pace_next(&b->pace, now_us, wal_end(b->store));
    }
    b->unsent = (Str){b->unsent.p + slice.len, b->unsent.len - slice.len};
    TRY(kind == RUN_DATA ? add_to_file(b, slice) : leave_out_of_file(b, kind, slice));
    return now_us - b->reported_us >= PROGRESS_EVERY_US ? send_progress(b) : ST_OK;
}

/* ---- DELTA: for each piece of pages, the client tells the hashes of those that it has ---- */

static Status ask_for_hashes(Backup *b)
{
    b->piece = b->unsent;
    memset(b->client_has, 0, sizeof b->client_has);
    b->awaits_hashes = b->options.is_delta && b->entry.phase == BACKUP_PAGES && b->piece.len > 0 &&
                       b->piece.len % BACKUP_BLOCK_BYTES == 0 && b->piece.len / BACKUP_BLOCK_BYTES <= BLOCKS_ASKED_MAX;
    return b->awaits_hashes ? send_length(b, 'q', b->piece.len) : ST_OK;
}

static Status refuse_answer(const Backup *b)
{
    return err_set(b->cx->err, ST_PROTOCOL_VIOLATION, "the client has not sent the hashes that were asked for");
}

static Status receive_hashes(Replication *r, Str message)
{
    Backup *b = r->state;
    const size_t n = b->piece.len / BACKUP_BLOCK_BYTES;
    TRY(b->awaits_hashes && message.len == n * sizeof(BlockHash) ? ST_OK : refuse_answer(b));
    for (size_t i = 0; i < n; i++) {
        const BlockHash own = block_hash(b->piece.p + i * BACKUP_BLOCK_BYTES);
        b->client_has[i] = memcmp(&own, message.p + i * sizeof own, sizeof own) == 0;
    }
    b->awaits_hashes = false;
    return ST_OK;
}

/* ---- a file ---- */

/* A further group uses its node's secret, of which its own file can be a copy. */
static Status read_of_group(Backup *b)
{
    const char *name = strrchr(b->manifest.files.v[b->manifest.files.n - 1].path, '/');
    TRY(group_backup_read(&b->groups, &b->unsent));
    if (b->unsent.len > 0 && name != NULL && strcmp(name + 1, SECRET_FILE) == 0 && is_encrypted(b)) {
        strbuf_reset(&b->content);
        TRY(strbuf_reserve(&b->content, b->unsent.len) ? ST_OK : ctx_nomem(b->cx, b->unsent.len));
        os_random_bytes(b->content.p, b->unsent.len);
        b->unsent.p = b->content.p;
    }
    return ST_OK;
}

static Status continue_file(Backup *b, ReplNext *out_next)
{
    const int64_t now_us = os_monotonic_us();
    if (now_us < b->due_us) {
        *out_next = (ReplNext){REPL_WAIT, b->due_us - now_us};
        return store_copy_check(b->copy, b->cx->err);
    }
    if (b->unsent.len == 0) {
        const Status st = b->is_of_group                   ? read_of_group(b)
                          : b->entry.phase == BACKUP_PAGES ? store_copy_pages(b->cx, b->copy, &b->unsent)
                                                           : store_copy_log(b->cx, b->copy, &b->unsent);
        if (st == ST_WOULD_BLOCK) {
            *out_next = (ReplNext){REPL_WAIT, TORN_PAGE_WAIT_US};
            return ST_OK;
        }
        TRY(st);
        TRY(ask_for_hashes(b));
    }
    if (b->awaits_hashes) {
        *out_next = (ReplNext){REPL_WAIT, HASHES_WAIT_US};
        return b->r->client_is_done ? refuse_answer(b) : store_copy_check(b->copy, b->cx->err);
    }
    return b->unsent.len > 0 ? send_slice(b, now_us) : end_file(b);
}

/* ---- the command ---- */

static void keep_text(char *out, size_t out_bytes, const char *text)
{
    const size_t len = utf8_clip(text, strlen(text), out_bytes - 1);
    memcpy(out, text, len);
    out[len] = '\0';
}

/* Host rules admit a logical connection to one database, and a backup has them all. */
static Status refuse_logical(Error *err)
{
    const Status st =
        err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "BASE_BACKUP requires a physical replication connection");
    err_hint(err, "Connect with replication=true.");
    return st;
}

static Status begin_backup(Replication *r)
{
    Session *s = r->session;
    const SessionOptions *client = session_options(s);
    Backup *b = r->state;
    *b = (Backup){.r = r, .cx = &s->cx, .store = engine_store(s->engine)};
    manifest_init(&b->manifest, &s->budget);
    strbuf_init(&b->content, &s->budget);
    strbuf_init(&b->secrets, &s->budget);
    TRY(r->has_database ? refuse_logical(&s->error) : ST_OK);
    TRY(backup_options_read(r->command, &s->error, &b->options));
    TRY(group_backup_begin(s, b->options.start, b->options.verifies, &b->groups));
    b->label = (BackupLabel){.history = store_history(b->store), .start_us = os_wall_us()};
    b->entry = (BackupEntry){.phase = BACKUP_CHECKPOINT,
                             .pid = s->pid,
                             .role = s->session_role,
                             .is_discarded = b->options.is_discarded,
                             .start_us = b->label.start_us};
    keep_text(b->entry.role_name, sizeof b->entry.role_name, client->user);
    keep_text(b->entry.client, sizeof b->entry.client, client->client_address);
    keep_text(b->entry.label, sizeof b->entry.label, b->options.label);
    return backup_record_begin(b->cx, s->sys.backups, &b->entry);
}

static Status step_backup(Replication *r, ReplNext *out_next)
{
    Backup *b = r->state;
    TRY(b->entry.phase == BACKUP_CHECKPOINT ? start_pages(b)
        : b->is_in_file                     ? continue_file(b, out_next)
                                            : begin_next_file(b, out_next));
    backup_record_update(r->session->sys.backups, &b->entry);
    return ST_OK;
}

static Status watch_backup(Replication *r)
{
    const Backup *b = r->state;
    return b->copy != NULL ? store_copy_check(b->copy, b->cx->err) : ST_OK;
}

static void record_end(Backup *b, Status outcome)
{
    Session *s = b->r->session;
    BackupEntry *entry = &b->entry;
    entry->phase = outcome == ST_OK ? BACKUP_DONE : BACKUP_FAILED;
    entry->stop_us = os_wall_us();
    if (outcome == ST_OK) {
        entry->total_bytes = entry->sent_bytes;
        log_line(engine_log(s->engine), LOG_INFO,
                 "backup %" PRIu64 " sent: %" PRIu64 " MiB in %.1f s, with %.1f s of rest", entry->id,
                 entry->sent_bytes >> 20, (double)(entry->stop_us - entry->start_us) / 1e6,
                 (double)b->pace.rested_us / 1e6);
    } else {
        const bool has_message = s->error.status == outcome && s->error.message != NULL;
        keep_text(entry->error, sizeof entry->error, has_message ? s->error.message : "the connection has ended");
        log_line(engine_log(s->engine), LOG_NOTICE, "backup %" PRIu64 " failed: %s", entry->id, entry->error);
    }
    backup_record_update(s->sys.backups, entry);
    if (outcome == ST_OK && !entry->is_discarded && !engine_follows(s->engine)) {
        backup_status_set_last_backup(b->store, entry->stop_us);
    }
}

static void end_backup(Replication *r, Status outcome)
{
    Backup *b = r->state;
    group_backup_end(&b->groups);
    store_copy_close(b->copy);
    if (b->entry.id != 0) {
        record_end(b, outcome);
    }
    checksum_done(&b->checksum);
    strbuf_done(&b->content);
    strbuf_done(&b->secrets);
    manifest_done(&b->manifest);
}

const ReplCommandDef REPL_BASE_BACKUP_DEF = {.tag = "BASE_BACKUP",
                                             .is_audited = true,
                                             .state_bytes = sizeof(Backup),
                                             .begin = begin_backup,
                                             .step = step_backup,
                                             .receive = receive_hashes,
                                             .watch = watch_backup,
                                             .end = end_backup};
