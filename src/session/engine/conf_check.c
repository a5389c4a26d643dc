/*
 * session/engine/conf_check.c: see conf_check.h.
 */
#include "session/engine/conf_check.h"

#include <inttypes.h>
#include <stdio.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "auth/hba.h"
#include "base/text/text_file.h"
#include "base/try.h"
#include "s3/location.h"
#include "session/engine/engine_int.h"
#include "session/engine/format.h"
#include "session/replica/engine_cluster.h"
#include "settings/conf_file.h"
#include "settings/refused.h"
#include "settings/value.h"
#include "storage/archive/backup_label.h"

enum { FIRST_STRICT_FORMAT = 8 };

/* What becomes of a line or file that would be ignored, and that rustdb.tolerated does not list. */
typedef enum Verdict { VERDICT_REFUSE, VERDICT_LOG, VERDICT_TOLERATE } Verdict;

typedef struct Check {
    Engine *engine;
    Error *err;
    Verdict verdict;
    bool logs;
    StrBuf conf, auto_conf;
    StrBuf listed;    /* the text of rustdb.tolerated */
    StrBuf tolerated; /* the entries that are in use */
    StrBuf value, scratch;
    /* The last lines that set archive_command and archive_directory; `file` is NULL if there is none. */
    ConfReader command_line, directory_line;
    StrBuf command, directory;
} Check;

static void each_buffer(Check *c, void (*fn)(StrBuf *buffer, Budget *budget))
{
    StrBuf *const buffers[] = {&c->conf,  &c->auto_conf, &c->listed,  &c->tolerated,
                               &c->value, &c->scratch,   &c->command, &c->directory};
    for (size_t i = 0; i < ARRAY_LEN(buffers); i++) {
        fn(buffers[i], &c->engine->budget);
    }
}

static void free_buffer(StrBuf *buffer, Budget *budget)
{
    (void)budget;
    strbuf_done(buffer);
}

/* Replaces the content of `out`. A missing file is empty. */
static Status read_optional(Check *c, const char *name, StrBuf *out)
{
    bool exists = false;
    strbuf_reset(out);
    TRY(vfs_exists(c->engine->vfs, name, c->err, &exists));
    return exists ? directory_read(c->engine->vfs, name, out, c->err) : ST_OK;
}

static Status read_files(Check *c)
{
    TRY(engine_read_conf_files(c->engine, &c->conf, &c->auto_conf, c->err));
    return read_optional(c, TOLERATED_FILE, &c->listed);
}

/* ---- the verdict ---- */

static bool has_entry(const StrBuf *list, Str entry)
{
    return list->len > 0 && memmem(list->p, list->len, entry.p, entry.len) != NULL;
}

/*
 * Decides about `name`, which would be ignored for the reason that `refusal` and the error give. Unless it `matters` to
 * this engine, it is neither refused nor logged.
 */
static Status judge(Check *c, const char *name, Str value, Status refusal, bool matters)
{
    ASSERT(refusal != ST_OK);
    strbuf_reset(&c->scratch);
    conf_write_line(str_from(name), value, &c->scratch);
    const Str entry = strbuf_str(&c->scratch);
    const bool is_tolerated = c->verdict == VERDICT_TOLERATE || (entry.len > 0 && has_entry(&c->listed, entry));
    if (matters && !is_tolerated && c->verdict == VERDICT_REFUSE) {
        return refusal;
    }
    if (is_tolerated && !has_entry(&c->tolerated, entry)) {
        strbuf_append(&c->tolerated, entry.p, entry.len);
    }
    if (matters && c->logs) {
        const char *safe = setting_safe_value(setting_find(str_from(name)));
        char what[160];
        (void)snprintf(what, sizeof what, "%s %s%s", name, safe != NULL ? "is taken as " : "has no effect",
                       safe != NULL ? safe : "");
        log_error(c->engine->log, LOG_WARNING, c->err, what);
    }
    err_clear(c->err);
    return c->scratch.failed || c->tolerated.failed ? err_set(c->err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

/* ---- lines ---- */

static bool is_on_command_line(const Check *c, SettingId id)
{
    return server_setting_source(c->engine->settings, id) == SETTING_FROM_COMMAND_LINE;
}

static void note_archive_line(Check *c, const ConfReader *line, SettingId id)
{
    if (id == SETTING_archive_command || id == SETTING_archive_directory) {
        StrBuf *text = id == SETTING_archive_command ? &c->command : &c->directory;
        *(id == SETTING_archive_command ? &c->command_line : &c->directory_line) = *line;
        strbuf_reset(text);
        strbuf_append(text, c->value.p, c->value.len);
    }
}

static Status check_value(Check *c, const ConfReader *line, SettingId id)
{
    SettingValue unused;
    const Str text = strbuf_str(&c->value);
    strbuf_reset(&c->scratch);
    const Status st =
        server_setting_read(c->engine->settings, id, text, SETTING_FROM_FILE, &c->scratch, c->err, &unused);
    if (st == ST_OK || st == ST_OUT_OF_MEMORY) {
        return st;
    }
    conf_locate(line, c->err);
    return judge(c, setting_defs[id].name, text, st, !is_on_command_line(c, id) || setting_has_no_place_in_file(id));
}

/* The loader reports bad syntax and unknown names. */
static Status read_lines(Check *c, ConfReader line, bool checks_values)
{
    for (Str name; conf_next(&line, NULL, &name, &c->value) == ST_OK;) {
        const SettingId id = setting_find(name);
        note_archive_line(c, &line, id);
        if (checks_values && id != SETTING_COUNT) {
            TRY(check_value(c, &line, id));
        }
    }
    return c->value.failed || c->command.failed || c->directory.failed ? err_set(c->err, ST_OUT_OF_MEMORY, NULL)
                                                                       : ST_OK;
}

static Str value_in_force(const Check *c, SettingId id, const StrBuf *of_files)
{
    return is_on_command_line(c, id) ? server_setting(c->engine->settings, id).s : strbuf_str(of_files);
}

/* An archive_directory that is set to the empty string turns the archive off on purpose. */
static Status check_archive_command(Check *c)
{
    const Str command = value_in_force(c, SETTING_archive_command, &c->command);
    const bool has_directory = c->directory_line.file != NULL || is_on_command_line(c, SETTING_archive_directory);
    const bool is_bucket = s3_is_address(value_in_force(c, SETTING_archive_directory, &c->directory));
    if (command.len == 0 || (has_directory && !is_bucket)) {
        return ST_OK;
    }
    const Status st =
        err_set(c->err, ST_CONFIG_FILE_ERROR, "archive_command is not run, because archive_directory is %s",
                is_bucket ? "a bucket" : "not set");
    err_hint(c->err,
             "The command copies each finished file of a local archive_directory. Set that, or remove the command.");
    if (is_on_command_line(c, SETTING_archive_command) && c->verdict != VERDICT_LOG) {
        return st;
    }
    if (c->command_line.file != NULL) {
        conf_locate(&c->command_line, c->err);
    }
    return judge(c, "archive_command", command, st, c->engine->serves);
}

static Status check_lines(Check *c, bool checks_values)
{
    TRY(read_lines(c, (ConfReader){.file = CONF_NAME, .rest = strbuf_str(&c->conf), .quotes = CONF_QUOTES_ESCAPED},
                   checks_values));
    TRY(read_lines(
        c, (ConfReader){.file = AUTO_CONF_NAME, .rest = strbuf_str(&c->auto_conf), .quotes = CONF_QUOTES_DOUBLED},
        checks_values));
    return check_archive_command(c);
}

/* ---- PostgreSQL's files ---- */

/* Returns the number of the first line that is no comment, or 0. */
static unsigned first_line(Check *c, Str text)
{
    ConfReader line = {.file = "", .rest = text, .quotes = CONF_QUOTES_ESCAPED};
    Str name;
    return conf_next(&line, NULL, &name, &c->scratch) != ST_END ? line.line : 0;
}

/* The file's text is in c->value. */
static Status refuse_file(Check *c, const char *name, bool matters, const char *hint)
{
    char digest[sizeof "0123456789abcdef"];
    const ConfReader line = {.file = name, .line = first_line(c, strbuf_str(&c->value))};
    if (line.line == 0) {
        return ST_OK;
    }
    const Status st = err_set(c->err, ST_CONFIG_FILE_ERROR, "file \"%s\" of data directory \"%s\" is not read", name,
                              vfs_root(c->engine->vfs));
    err_hint(c->err, "%s", hint);
    conf_locate(&line, c->err);
    (void)snprintf(digest, sizeof digest, "%016" PRIx64, (uint64_t)XXH3_64bits(c->value.p, c->value.len));
    return judge(c, name, str_from(digest), st, matters);
}

static Status check_host_rules(Check *c)
{
    if (server_setting(c->engine->settings, SETTING_hba_file).s.len > 0) {
        return ST_OK;
    }
    TRY(read_optional(c, "pg_hba.conf", &c->value));
    if (c->value.len == 0) {
        return ST_OK;
    }
    TRY(read_optional(c, HBA_CLUSTER_FILE, &c->scratch));
    if (str_eq(strbuf_str(&c->value), strbuf_str(&c->scratch))) { /* These are the rules in force. */
        return ST_OK;
    }
    return refuse_file(c, "pg_hba.conf", c->engine->serves,
                       "Set hba_file = 'pg_hba.conf' in " CONF_NAME ", or remove the file.");
}

static Status check_settings_file(Check *c, const char *name)
{
    TRY(read_optional(c, name, &c->value));
    return refuse_file(c, name, true, "Move its settings to " CONF_NAME ", and remove the file.");
}

/* An earlier release may have run the directory as a primary. A backup that has never been started has not run. */
static Status check_standby_signal(Check *c)
{
    bool is_signaled = false, is_backup = false;
    TRY(vfs_exists(c->engine->vfs, "standby.signal", c->err, &is_signaled));
    if (!is_signaled) {
        return ST_OK;
    }
    TRY(vfs_exists(c->engine->vfs, BACKUP_LABEL_FILE, c->err, &is_backup));
    const Status st = err_set(c->err, ST_FEATURE_NOT_SUPPORTED,
                              "file \"standby.signal\" is not supported, and the directory would be a second primary");
    err_hint(c->err, "For a replica, add a node to a cluster. For a separate server, remove \"standby.signal\" and "
                     "\"postgresql.auto.conf\".");
    return is_backup && c->verdict != VERDICT_LOG ? st : judge(c, "standby.signal", STR_LIT(""), st, true);
}

static Status check_files(Check *c)
{
    TRY(check_standby_signal(c));
    TRY(check_settings_file(c, "postgresql.conf"));
    TRY(check_settings_file(c, "postgresql.auto.conf"));
    return check_host_rules(c);
}

/* ---- the occasions ---- */

/* The further groups of a node read the files that its home group has checked. */
static bool has_own_files(const Engine *e)
{
    return e->cluster == NULL || e->cluster->node_vfs == NULL || e->cluster->node_vfs == e->vfs;
}

static Status store_tolerated(Check *c)
{
    const Str text = strbuf_str(&c->tolerated);
    if (c->tolerated.failed) {
        return err_set(c->err, ST_OUT_OF_MEMORY, NULL);
    }
    if (str_eq(text, strbuf_str(&c->listed))) {
        return ST_OK;
    }
    return text.len > 0 ? directory_write(c->engine->vfs, TOLERATED_FILE, text, c->err)
                        : vfs_unlink(c->engine->vfs, TOLERATED_FILE, c->err);
}

static Status check_at_start(Check *c, const EngineOptions *o)
{
    int format = 0;
    TRY(directory_read_format(c->engine->vfs, &c->engine->budget, c->err, &format));
    /* A restore or a repair finishes first. The server then refuses what the operator has to correct. */
    c->verdict = format < FIRST_STRICT_FORMAT               ? VERDICT_TOLERATE
                 : o->restore != NULL || o->salvage != NULL ? VERDICT_LOG
                                                            : VERDICT_REFUSE;
    TRY(read_files(c));
    if (!o->serves) { /* A tool may work on a part of the directory, so only a server removes entries. */
        strbuf_append(&c->tolerated, c->listed.p, c->listed.len);
    }
    TRY(check_lines(c, true));
    TRY(check_files(c));
    return store_tolerated(c);
}

Status conf_check_at_start(Engine *e, const EngineOptions *o, Error *err)
{
    Check c = {.engine = e, .err = err, .logs = true};
    each_buffer(&c, strbuf_init);
    const Status st = has_own_files(e) ? check_at_start(&c, o) : ST_OK;
    each_buffer(&c, free_buffer);
    return st;
}

static Status check_at_reload(Check *c)
{
    TRY(read_files(c));
    TRY(check_lines(c, false));
    return check_files(c);
}

void conf_check_at_reload_locked(Engine *e)
{
    Error err;
    Check c = {.engine = e, .err = &err, .verdict = VERDICT_LOG, .logs = true};
    err_clear(&err);
    each_buffer(&c, strbuf_init);
    if (has_own_files(e) && check_at_reload(&c) != ST_OK) {
        log_error(e->log, LOG_WARNING, &err, "checking the configuration");
    }
    each_buffer(&c, free_buffer);
}

static Status check_change(Check *c, Str auto_conf)
{
    TRY(read_optional(c, CONF_NAME, &c->conf));
    TRY(text_file_decode(&c->conf, CONF_NAME, c->err));
    TRY(read_optional(c, TOLERATED_FILE, &c->listed));
    strbuf_append(&c->auto_conf, auto_conf.p, auto_conf.len);
    return c->auto_conf.failed ? err_set(c->err, ST_OUT_OF_MEMORY, NULL) : check_lines(c, false);
}

Status conf_check_change_locked(Engine *e, SettingId id, Str auto_conf, Error *err)
{
    Check c = {.engine = e, .err = err, .verdict = VERDICT_REFUSE};
    if ((id != SETTING_archive_command && id != SETTING_archive_directory && id != SETTING_COUNT) ||
        !has_own_files(e)) {
        return ST_OK;
    }
    each_buffer(&c, strbuf_init);
    const Status st = check_change(&c, auto_conf);
    each_buffer(&c, free_buffer);
    return st;
}

static Status tolerate(Check *c, const char *file, Str text)
{
    StrBuf *replaced = strcmp(file, CONF_NAME) == 0 ? &c->conf : &c->auto_conf;
    TRY(read_files(c));
    strbuf_reset(replaced);
    strbuf_append(replaced, text.p, text.len);
    strbuf_append(&c->tolerated, c->listed.p, c->listed.len);
    if (replaced->failed) {
        return err_set(c->err, ST_OUT_OF_MEMORY, NULL);
    }
    TRY(check_lines(c, true));
    return store_tolerated(c);
}

Status conf_check_tolerate_locked(Engine *e, const char *file, Str text, Error *err)
{
    Check c = {.engine = e, .err = err, .verdict = VERDICT_TOLERATE};
    ASSERT(has_own_files(e));
    each_buffer(&c, strbuf_init);
    const Status st = tolerate(&c, file, text);
    each_buffer(&c, free_buffer);
    return st;
}
