/*
 * replication/backup_options.c: the options of BASE_BACKUP.
 */
#include "base/try.h"
#include "replication/backup.h"

enum { LABEL_BYTES_MAX = 1024, RATE_KB_MIN = 32, RATE_KB_MAX = 1024 * 1024 };

static bool is_word(const char *text, const char *word)
{
    return str_eq_ascii_nocase(str_from(text), str_from(word));
}

static Status read_label(const ReplOption *option, Error *err, BackupOptions *o)
{
    TRY(repl_option_text(option, err, &o->label));
    return strlen(o->label) <= LABEL_BYTES_MAX
               ? ST_OK
               : err_set(err, ST_INVALID_PARAMETER_VALUE, "backup label too long (max %d bytes)", LABEL_BYTES_MAX);
}

static Status read_progress(const ReplOption *option, Error *err, BackupOptions *o)
{
    return repl_option_bool(option, err, &o->reports_progress);
}

static Status read_verify(const ReplOption *option, Error *err, BackupOptions *o)
{
    return repl_option_bool(option, err, &o->verifies);
}

static Status read_sparse(const ReplOption *option, Error *err, BackupOptions *o)
{
    return repl_option_bool(option, err, &o->is_sparse);
}

static Status read_delta(const ReplOption *option, Error *err, BackupOptions *o)
{
    return repl_option_bool(option, err, &o->is_delta);
}

/* A backup always has its log, so it never waits for the archive; and there are no tablespaces. */
static Status read_settled(const ReplOption *option, Error *err, BackupOptions *o)
{
    bool value = false;
    (void)o;
    return repl_option_bool(option, err, &value);
}

static Status read_checkpoint(const ReplOption *option, Error *err, BackupOptions *o)
{
    const char *text = "";
    TRY(repl_option_text(option, err, &text));
    o->start = is_word(text, "last")   ? BACKUP_FROM_LAST_CHECKPOINT
               : is_word(text, "fast") ? BACKUP_FROM_NEW_CHECKPOINT
                                       : BACKUP_FROM_RECENT_CHECKPOINT;
    return o->start != BACKUP_FROM_RECENT_CHECKPOINT || is_word(text, "spread")
               ? ST_OK
               : err_set(err, ST_SYNTAX_ERROR, "unrecognized checkpoint type: \"%s\"", text);
}

static Status read_max_rate(const ReplOption *option, Error *err, BackupOptions *o)
{
    uint32_t kb = 0;
    TRY(repl_option_number(option, err, &kb));
    if (kb < RATE_KB_MIN || kb > RATE_KB_MAX) {
        return err_set(err, ST_NUMERIC_VALUE_OUT_OF_RANGE,
                       "%u is outside the valid range for parameter \"MAX_RATE\" (%d .. %d)", kb, RATE_KB_MIN,
                       RATE_KB_MAX);
    }
    o->max_bytes_per_s = kb * 1024;
    return ST_OK;
}

static Status read_manifest(const ReplOption *option, Error *err, BackupOptions *o)
{
    const char *text = "";
    TRY(repl_option_text(option, err, &text));
    o->encodes_paths = is_word(text, "force-encode");
    o->has_manifest = o->encodes_paths || is_word(text, "yes");
    return o->has_manifest || is_word(text, "no") || repl_option_bool(option, NULL, &o->has_manifest) == ST_OK
               ? ST_OK
               : err_set(err, ST_SYNTAX_ERROR, "unrecognized manifest option: \"%s\"", text);
}

static Status read_checksums(const ReplOption *option, Error *err, BackupOptions *o)
{
    const char *text = "";
    TRY(repl_option_text(option, err, &text));
    return checksum_find(str_from(text), &o->checksum)
               ? ST_OK
               : err_set(err, ST_SYNTAX_ERROR, "unrecognized checksum algorithm: \"%s\"", text);
}

static Status read_target(const ReplOption *option, Error *err, BackupOptions *o)
{
    const char *text = "";
    TRY(repl_option_text(option, err, &text));
    o->is_discarded = strcmp(text, "blackhole") == 0;
    return o->is_discarded || strcmp(text, "client") == 0
               ? ST_OK
               : err_set(err, ST_FEATURE_NOT_SUPPORTED, "backup target \"%s\" is not supported", text);
}

static Status read_compression(const ReplOption *option, Error *err, BackupOptions *o)
{
    const char *text = "";
    (void)o;
    TRY(repl_option_text(option, err, &text));
    if (strcmp(option->name, "compression") == 0 && strcmp(text, "none") == 0) {
        return ST_OK;
    }
    const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "compression on the server is not supported");
    err_hint(err, "Let the client compress: pg_basebackup -Ft --compress=client-zstd.");
    return st;
}

static Status read_target_detail(const ReplOption *option, Error *err, BackupOptions *o)
{
    (void)option, (void)o;
    return err_set(err, ST_FEATURE_NOT_SUPPORTED, "backup targets with a detail are not supported");
}

static const struct {
    const char *name;
    Status (*read)(const ReplOption *option, Error *err, BackupOptions *o);
} OPTIONS[] = {
    {"label", read_label},
    {"progress", read_progress},
    {"checkpoint", read_checkpoint},
    {"wait", read_settled},
    {"wal", read_settled},
    {"tablespace_map", read_settled},
    {"max_rate", read_max_rate},
    {"verify_checksums", read_verify},
    {"sparse", read_sparse},
    {"delta", read_delta},
    {"manifest", read_manifest},
    {"manifest_checksums", read_checksums},
    {"target", read_target},
    {"target_detail", read_target_detail},
    {"compression", read_compression},
    {"compression_detail", read_compression},
};

static Status read_option(const ReplOption *option, Error *err, BackupOptions *o)
{
    for (size_t i = 0; i < ARRAY_LEN(OPTIONS); i++) {
        if (strcmp(option->name, OPTIONS[i].name) == 0) {
            return OPTIONS[i].read(option, err, o);
        }
    }
    return err_set(err, ST_SYNTAX_ERROR, "unrecognized base backup option: \"%s\"", option->name);
}

Status backup_options_read(const ReplCommand *command, Error *err, BackupOptions *out_options)
{
    BackupOptions o = {.label = "base backup", .verifies = true, .checksum = CHECKSUM_KINDS};
    TRY(repl_options_are_distinct(command, err));
    for (uint32_t i = 0; i < command->n_options; i++) {
        TRY(read_option(&command->options[i], err, &o));
    }
    if (o.checksum == CHECKSUM_KINDS) {
        o.checksum = o.has_manifest ? CHECKSUM_CRC32C : CHECKSUM_NONE;
    } else if (!o.has_manifest) {
        return err_set(err, ST_SYNTAX_ERROR, "manifest checksums require a backup manifest");
    }
    *out_options = o;
    return ST_OK;
}
