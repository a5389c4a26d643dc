/*
 * distributed/config/files.c: see files.h.
 */
#include "distributed/config/files.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "auth/hba.h"
#include "base/text/text_file.h"
#include "base/try.h"
#include "session/engine/conf_check.h"
#include "session/engine/engine_int.h"
#include "settings/conf_file.h"
#include "settings/scope.h"
#include "settings/value.h"

#define STATE_FILE "rustdb.config"

/* ---- whole files ---- */

/* Moves the text into cx->arena, and frees the buffer also if `st` is a failure. */
static Status finish_text(Ctx *cx, Status st, StrBuf *text, Str *out_text)
{
    char *copy = st == ST_OK && !text->failed ? ARENA_ARRAY(cx->arena, char, text->len + 1) : NULL;
    if (copy != NULL) {
        memcpy(copy, text->p, text->len);
        *out_text = (Str){copy, text->len};
    }
    strbuf_done(text);
    return st == ST_OK && copy == NULL ? ctx_nomem(cx, 1) : st;
}

/* out_text->p is NULL if the file is missing. */
static Status read_file(Ctx *cx, const ConfigFiles *f, const char *name, Str *out_text)
{
    StrBuf text;
    bool exists = false;
    TRY(vfs_exists(f->engine->vfs, name, cx->err, &exists));
    if (!exists) {
        *out_text = (Str){0};
        return ST_OK;
    }
    strbuf_init(&text, cx->budget);
    Status st = directory_read_up_to(f->engine->vfs, name, CONFIG_VALUE_BYTES_MAX, &text, cx->err);
    if (st == ST_OK && strcmp(name, STATE_FILE) != 0) {
        st = text_file_decode(&text, name, cx->err);
    }
    return finish_text(cx, st, &text, out_text);
}

static Status write_file(Ctx *cx, ConfigFiles *f, const char *name, Str text)
{
    const bool has_settings = strcmp(name, HBA_CLUSTER_FILE) != 0;
    if (has_settings && text.len > DIRECTORY_FILE_BYTES_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "file \"%s\" would be too large", name);
    }
    if (has_settings) {
        TRY(conf_check_tolerate_locked(f->engine, name, text, cx->err)); /* C3 */
    }
    TRY(directory_write(f->engine->vfs, name, text, cx->err));
    f->has_changed = true;
    return ST_OK;
}

static uint64_t checksum_of(const ConfigState *state)
{
    return XXH3_64bits(state, offsetof(ConfigState, checksum));
}

static Status save_state(Ctx *cx, ConfigFiles *f, ConfigState state)
{
    memcpy(state.cluster, f->cluster, sizeof state.cluster);
    state.checksum = checksum_of(&state);
    if (!f->has_state || state.checksum != f->state.checksum) {
        TRY(directory_write(f->engine->vfs, STATE_FILE, (Str){(const char *)&state, sizeof state}, cx->err));
    }
    f->state = state;
    f->has_state = true;
    return ST_OK;
}

/* With a damaged state, or that of another cluster, the node takes all changes again. */
static Status load_state(Ctx *cx, ConfigFiles *f, const ConfigRows *rows)
{
    const ConfigRow *first = config_find(rows, CONFIG_TEMPLATE, CONF_NAME);
    ConfigState state = {0};
    Str bytes = {0};
    TRY(read_file(cx, f, STATE_FILE, &bytes));
    if (bytes.len == sizeof state) {
        memcpy(&state, bytes.p, sizeof state);
    }
    f->is_new = bytes.p == NULL && first != NULL && f->self >= first->node;
    f->has_state = state.checksum == checksum_of(&state) && state.version <= rows->version &&
                   memcmp(state.cluster, f->cluster, sizeof state.cluster) == 0;
    f->state = f->has_state ? state : (ConfigState){.version = f->is_new ? first->version : 0};
    return ST_OK;
}

/* ---- settings ---- */

/* A value may be valid only on some machines, such as the name of a locale. It must not keep this node from starting (C3). */
static Status apply_change(Ctx *cx, const ConfigFiles *f, const ConfigRow *row, Str *io_text)
{
    const SettingId id = setting_find(row->name);
    StrBuf after;
    strbuf_init(&after, cx->budget);
    if (row->kind == CONFIG_RESET_ALL) {
        return finish_text(cx, auto_conf_reset_shared(*io_text, &after, cx->err), &after, io_text);
    }
    if (!setting_is_shared(id)) {
        log_line(f->engine->log, LOG_WARNING,
                 "the cluster has changed parameter \"%s\", which this program does not share", row->name.p);
        return ST_OK;
    }
    const Status st = row->value.p != NULL ? conf_check_value(id, row->value, cx->budget, cx->err) : ST_OK;
    if (st != ST_OK && st != ST_OUT_OF_MEMORY) {
        log_error(f->engine->log, LOG_WARNING, cx->err, "a setting of the cluster is not applied on this node");
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    return finish_text(cx, auto_conf_change(*io_text, id, row->value, &after, cx->err), &after, io_text);
}

static Status update_settings(Ctx *cx, ConfigFiles *f, const ConfigRows *rows)
{
    Str before = {0};
    TRY(read_file(cx, f, AUTO_CONF_NAME, &before));
    Str text = before;
    for (const ConfigRow *row = rows->at; row < rows->at + rows->count; row++) {
        if ((row->kind == CONFIG_SETTING || row->kind == CONFIG_RESET_ALL) && row->version > f->state.version) {
            TRY(apply_change(cx, f, row, &text));
        }
    }
    return str_eq(text, before) ? ST_OK : write_file(cx, f, AUTO_CONF_NAME, text);
}

/* ---- host rules ---- */

uint64_t config_rules_digest(Str rules)
{
    uint64_t digest = 0;
    bool is_quoted = false, is_comment = false;
    char gap = '\0'; /* the white space since the last word */
    for (size_t i = 0; i < rules.len; i++) {
        const char c = rules.p[i];
        is_comment = c != '\n' && (is_comment || (c == '#' && !is_quoted));
        is_quoted = c != '\n' && !is_comment && is_quoted != (c == '"');
        if (is_comment || (ascii_space(c) && !is_quoted)) {
            gap = c == '\n' || gap == '\n' ? '\n' : ' ';
            continue;
        }
        const char pair[] = {digest != 0 ? gap : '\0', c};
        digest = XXH3_64bits_withSeed(pair, sizeof pair, digest) | 1;
        gap = '\0';
    }
    return digest;
}

/* Returns the empty string if the node follows the cluster's copy. */
static Str own_rules_name(const ConfigFiles *f)
{
    const Str name = server_setting(f->engine->settings, SETTING_hba_file).s;
    return hba_follows_cluster(str_from(vfs_root(f->engine->vfs)), name, &f->engine->budget) ? STR_LIT("") : name;
}

static Status read_own_rules(Ctx *cx, const ConfigFiles *f, Str *out_text)
{
    StrBuf path, text;
    strbuf_init(&path, cx->budget);
    strbuf_init(&text, cx->budget);
    hba_locate(str_from(vfs_root(f->engine->vfs)), own_rules_name(f), &path);
    const Status st = path.failed ? ctx_nomem(cx, path.len) : hba_read(path.p, cx->budget, &text, cx->err);
    strbuf_done(&path);
    return finish_text(cx, st, &text, out_text);
}

static Status read_valid_rules(Ctx *cx, const ConfigFiles *f, Str *out_text)
{
    const bool is_own = own_rules_name(f).len > 0;
    HbaRules *rules = NULL;
    TRY(is_own ? read_own_rules(cx, f, out_text) : read_file(cx, f, HBA_CLUSTER_FILE, out_text));
    if (!is_own && out_text->len == 0) {
        return ST_OK;
    }
    TRY(hba_parse(*out_text, "", cx->budget, cx->err, &rules));
    const Status st = hba_check(rules, cx->err);
    hba_free(rules);
    return st;
}

static Status remember_rules(Ctx *cx, ConfigFiles *f, Str text)
{
    StrBuf copy;
    strbuf_init(&copy, f->rules.budget);
    strbuf_append(&copy, text.p, text.len);
    if (copy.failed) {
        strbuf_done(&copy);
        return ctx_nomem(cx, text.len);
    }
    strbuf_done(&f->rules);
    f->rules = copy;
    f->has_rules_file = text.p != NULL;
    return ST_OK;
}

/* The server refuses invalid rules too, and logs why. */
static Status refresh_rules(Ctx *cx, ConfigFiles *f, bool *out_are_valid)
{
    Str text = {0};
    const Status st = read_valid_rules(cx, f, &text);
    *out_are_valid = st == ST_OK;
    if (st != ST_OK && st != ST_OUT_OF_MEMORY) {
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    return remember_rules(cx, f, text);
}

/* A node makes no copy of its own hba_file, so it returns to its earlier rules when it is started without that. */
static Status update_rules(Ctx *cx, ConfigFiles *f, const ConfigRows *rows, ConfigState *io_state, bool *out_written)
{
    const ConfigRow *row = config_find(rows, CONFIG_RULES, "");
    const bool uses_copy = own_rules_name(f).len == 0, is_author = row != NULL && row->node == f->self;
    bool has_copy = false;
    if (row == NULL && f->is_new) {
        row = config_find(rows, CONFIG_TEMPLATE, HBA_CLUSTER_FILE);
    }
    if (row == NULL) {
        return ST_OK;
    }
    TRY(vfs_exists(f->engine->vfs, HBA_CLUSTER_FILE, cx->err, &has_copy));
    const uint64_t digest = config_rules_digest(row->value);
    const bool is_newer = row->version > f->state.version || f->is_new;
    const bool writes = is_author  ? is_newer && uses_copy && digest != f->state.rules_digest
                        : has_copy ? is_newer
                                   : digest != 0;
    if (!writes) {
        return ST_OK;
    }
    TRY(write_file(cx, f, HBA_CLUSTER_FILE, row->value));
    if (!uses_copy) {
        return ST_OK;
    }
    *out_written = true;
    io_state->rules_digest = digest;
    return remember_rules(cx, f, row->value);
}

Status config_files_note_rules(Ctx *cx, ConfigFiles *f, Str rules)
{
    ConfigState state = f->state;
    ASSERT(f->has_state);
    if (!str_eq(rules, strbuf_str(&f->rules))) { /* The rules of another node have arrived meanwhile. */
        return ST_OK;
    }
    state.rules_digest = config_rules_digest(rules);
    return save_state(cx, f, state);
}

/* Before the edit. Until the first edit, the cluster's rules are those that its newest node has started with. */
static bool had_rules_of_cluster(const ConfigFiles *f, const ConfigRows *rows)
{
    const ConfigRow *edited = config_find(rows, CONFIG_RULES, "");
    if (edited != NULL) {
        return edited->node == f->self || config_rules_digest(edited->value) == f->state.rules_digest;
    }
    const ConfigRow *first = config_find(rows, CONFIG_TEMPLATE, HBA_CLUSTER_FILE);
    return first != NULL && config_rules_digest(first->value) == f->state.rules_digest;
}

/* C7 */
static bool edit_is_shared(const ConfigFiles *f, const ConfigRows *rows)
{
    if (own_rules_name(f).len == 0) { /* A lost file must not open the other nodes. */
        const ConfigRow *row = config_find(rows, CONFIG_RULES, "");
        return f->has_rules_file || (row != NULL && row->node == f->self);
    }
    return had_rules_of_cluster(f, rows);
}

Status config_files_find_edit(Ctx *cx, ConfigFiles *f, const ConfigRows *rows, ConfigRow *out_edit)
{
    const ConfigRow *row = config_find(rows, CONFIG_RULES, "");
    bool are_valid = false;
    TRY(refresh_rules(cx, f, &are_valid));
    const Str text = strbuf_str(&f->rules);
    const uint64_t digest = config_rules_digest(text);
    *out_edit = (ConfigRow){.kind = CONFIG_RULES, .node = f->self};
    if (!are_valid || digest == f->state.rules_digest) {
        return ST_OK;
    }
    if (!edit_is_shared(f, rows)) {
        log_line(f->engine->log, LOG_NOTICE, "the host rules have changed on this node only");
    } else if (text.len > CONFIG_VALUE_BYTES_MAX) {
        log_line(f->engine->log, LOG_WARNING, "the host rules are too long to be given to the other nodes");
    } else if (row == NULL || config_rules_digest(row->value) != digest) {
        out_edit->value = (Str){arena_strndup(cx->arena, text.p, text.len), text.len};
        return out_edit->value.p != NULL ? ST_OK : ctx_nomem(cx, text.len);
    }
    return config_files_note_rules(cx, f, text);
}

/* ---- new nodes ---- */

static Status shared_lines(Ctx *cx, const char *name, Str from, Str own, Str *out_lines)
{
    StrBuf lines;
    strbuf_init(&lines, cx->budget);
    conf_copy_shared(from, own, strcmp(name, CONF_NAME) == 0 ? CONF_QUOTES_ESCAPED : CONF_QUOTES_DOUBLED, &lines);
    return finish_text(cx, ST_OK, &lines, out_lines);
}

Status config_files_make_templates(Ctx *cx, ConfigFiles *f, const ConfigRows *rows, uint32_t joining,
                                   ConfigRow out_rows[CONFIG_TEMPLATES])
{
    static const char *const names[CONFIG_TEMPLATES] = {HBA_CLUSTER_FILE, CONF_NAME, AUTO_CONF_NAME};
    const ConfigRow *earlier = config_find(rows, CONFIG_TEMPLATE, CONF_NAME);
    ASSERT(atomic_load(&f->written_version) == rows->version);
    for (unsigned i = 0; i < CONFIG_TEMPLATES; i++) {
        Str text = strbuf_str(&f->rules);
        if (i > 0) {
            TRY(read_file(cx, f, names[i], &text));
            TRY(shared_lines(cx, names[i], text, STR_LIT(""), &text));
        }
        out_rows[i] = (ConfigRow){.kind = CONFIG_TEMPLATE,
                                  .name = str_from(names[i]),
                                  .node = earlier != NULL && earlier->node < joining ? earlier->node : joining,
                                  .value = text};
    }
    return ST_OK;
}

/* The lines come first, so that any line which the operator adds later stands above them. */
static Status take_template(Ctx *cx, ConfigFiles *f, const ConfigRows *rows, const char *name)
{
    const ConfigRow *row = config_find(rows, CONFIG_TEMPLATE, name);
    Str own = {0}, lines = {0};
    StrBuf text;
    ASSERT(row != NULL);
    TRY(read_file(cx, f, name, &own));
    TRY(shared_lines(cx, name, row->value, own, &lines));
    if (lines.len == 0) {
        return ST_OK;
    }
    strbuf_init(&text, cx->budget);
    strbuf_printf(&text, "# From the leader's file, when this node joined.\n%.*s\n", (int)lines.len, lines.p);
    strbuf_append(&text, own.p, own.len);
    TRY(finish_text(cx, ST_OK, &text, &lines));
    return write_file(cx, f, name, lines);
}

static Status take_templates(Ctx *cx, ConfigFiles *f, const ConfigRows *rows)
{
    if (take_template(cx, f, rows, CONF_NAME) != ST_OK) { /* The operator may have mounted it read-only. */
        log_error(f->engine->log, LOG_WARNING, cx->err, "adding the leader's settings to " CONF_NAME);
        err_clear(cx->err);
    }
    return take_template(cx, f, rows, AUTO_CONF_NAME);
}

/* ---- the whole ---- */

/* C2: the state is written last, and every step before it may be repeated. */
static Status update_locked(Ctx *cx, ConfigFiles *f, const ConfigRows *rows, bool *out_rules_changed)
{
    if (!f->has_state) {
        TRY(load_state(cx, f, rows));
        TRY(refresh_rules(cx, f, &(bool){false}));
    }
    ConfigState state = f->state;
    ASSERT(state.version <= rows->version); /* C1 */

    if (!f->has_state) { /* The rules that a node brings along are no edit. */
        state.rules_digest = config_rules_digest(strbuf_str(&f->rules));
    }
    if (f->is_new) {
        TRY(take_templates(cx, f, rows));
    }
    if (rows->alter_version > state.version) {
        TRY(update_settings(cx, f, rows));
    }
    TRY(update_rules(cx, f, rows, &state, out_rules_changed));
    if (rows->alter_version > state.version || rows->reload_version > state.version) {
        state.version = rows->version;
    }
    TRY(save_state(cx, f, state));
    f->is_new = false;
    atomic_store(&f->written_version, rows->version);
    return ST_OK;
}

Status config_files_update(Ctx *cx, ConfigFiles *f, const ConfigRows *rows, bool *out_rules_changed)
{
    *out_rules_changed = false;
    ctx_wait_begin(cx, WAIT_NONE);
    mutex_lock(&f->engine->reload_mutex);
    const Status st = update_locked(cx, f, rows, out_rules_changed);
    mutex_unlock(&f->engine->reload_mutex);
    ctx_wait_end(cx);
    return st;
}
