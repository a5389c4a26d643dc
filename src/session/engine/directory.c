/*
 * session/engine/directory.c: the files of a data directory that are not the store's: lock, format version, configuration, temporary files.
 *
 *   rustdb.lock     locked as long as an engine has the directory open
 *   rustdb.version  a number: the format of everything here; the first file that is written, also by an upgrade
 *   rustdb.conf     settings, for people to edit
 *   rustdb.auto.conf  settings that ALTER SYSTEM has written; may be missing
 *   rustdb.tolerated  what an earlier release has left in the configuration (conf_check.h); usually missing
 *   temp/           spill files, of no use after a restart
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/text/text_file.h"
#include "catalog/upgrade/upgrade.h"
#include "session/engine/engine.h"
#include "session/engine/engine_int.h"
#include "session/engine/format.h"
#include "session/replica/engine_cluster.h"
#include "settings/conf_file.h"
#include "settings/refused.h"
#include "settings/value.h"

static const char lock_name[] = "rustdb.lock", version_name[] = "rustdb.version", conf_name[] = "rustdb.conf";

Status directory_read_up_to(Vfs *vfs, const char *name, size_t bytes_max, StrBuf *out, Error *err)
{
    File *f;
    uint64_t size = 0;
    Status st = vfs_open(vfs, name, FILE_READONLY, err, &f);
    if (st != ST_OK) {
        return st;
    }
    st = file_size(f, err, &size);
    if (st == ST_OK && size > bytes_max) {
        st = err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "file \"%s\" is too large", name);
    }
    if (st == ST_OK && !strbuf_reserve(out, size)) {
        st = err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    if (st == ST_OK && size > 0) {
        st = file_read(f, out->p + out->len, size, 0, err);
    }
    if (st == ST_OK && size > 0) {
        out->len += size;
        out->p[out->len] = '\0';
    }
    file_close(f);
    return st;
}

Status directory_read(Vfs *vfs, const char *name, StrBuf *out, Error *err)
{
    return directory_read_up_to(vfs, name, DIRECTORY_FILE_BYTES_MAX, out, err);
}

Status directory_read_auto_conf(Vfs *vfs, StrBuf *out, Error *err)
{
    const Status st = directory_read(vfs, AUTO_CONF_NAME, out, err);
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(err);
        return ST_OK;
    }
    return st == ST_OK ? text_file_decode(out, AUTO_CONF_NAME, err) : st;
}

Status directory_write(Vfs *vfs, const char *name, Str text, Error *err)
{
    char other[64];
    File *f;
    (void)snprintf(other, sizeof other, "%s.new", name);
    Status st = vfs_open(vfs, other, FILE_CREATE, err, &f);
    if (st != ST_OK) {
        return st;
    }
    st = file_truncate(f, 0, err);
    if (st == ST_OK && text.len > 0) {
        st = file_write(f, text.p, text.len, 0, err);
    }
    if (st == ST_OK) {
        st = file_sync(f, err);
    }
    file_close(f);
    if (st == ST_OK) {
        st = vfs_rename(vfs, other, name, err);
    }
    return st == ST_OK ? vfs_sync_dir(vfs, "", err) : st;
}

/* ---- the format ---- */

bool engine_tolerates_file(const char *name)
{
    static const char *const harmless[] = {"lost+found", ".gitignore", ".gitkeep"};
    for (unsigned i = 0; i < ARRAY_LEN(harmless); i++) {
        if (strcmp(name, harmless[i]) == 0) {
            return true;
        }
    }
    /* Configuration may have been put there beforehand, and the server listens before the engine opens. */
    return strncmp(name, "rustdb.", 7) == 0 || strncmp(name, ".s.PGSQL.", 9) == 0;
}

static Status found_name(void *arg, const char *name)
{
    if (engine_tolerates_file(name)) {
        return ST_OK;
    }
    *(bool *)arg = true;
    return ST_END; /* one is enough */
}

Status directory_write_format(Vfs *vfs, int format, Error *err)
{
    char text[16];
    (void)snprintf(text, sizeof text, "%d\n", format);
    return directory_write(vfs, version_name, str_from(text), err);
}

/* The format that an engine gives its directory, unless it is a replica. */
static int own_format(const Engine *e)
{
    return e->cluster != NULL && e->cluster->kept_format != 0 ? e->cluster->kept_format : CATALOG_FORMAT;
}

static Status begin_fresh(Engine *e, bool must_exist, Error *err)
{
    const char *root = vfs_root(e->vfs);
    bool occupied = false, has_catalog = false;
    if (vfs_exists(e->vfs, "catalog.root", NULL, &has_catalog) == ST_OK && has_catalog) {
        return err_set(err, ST_CORRUPTED, "file \"%s\" of data directory \"%s\" is missing", version_name, root);
    }
    if (must_exist) {
        Status st = err_set(err, ST_FILE_NOT_FOUND, "\"%s\" is not a RustDB data directory", root);
        err_detail(err, "File \"%s\" is missing.", version_name);
        return st;
    }
    Status st = vfs_list(e->vfs, "", found_name, &occupied, err);
    if (occupied) {
        err_clear(err);
        st = err_set(err, ST_FILE_EXISTS, "directory \"%s\" exists but is not empty", root);
        err_hint(err, "Name an empty or a new directory, or one that RustDB has initialised.");
        return st;
    }
    return st == ST_OK ? directory_write_format(e->vfs, own_format(e), err) : st;
}

static Status refuse_format(Vfs *vfs, int format, Error *err)
{
    Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED,
                        "directory \"%s\" has format version %d, this program reads versions %d to %d", vfs_root(vfs),
                        format, CATALOG_FORMAT_OLDEST, CATALOG_FORMAT);
    err_hint(err, format > CATALOG_FORMAT
                      ? "A newer RustDB has written it. Open it with that version or a later one."
                      : "Dump it with pg_dump through the version that made it, and load that into a new directory.");
    return st;
}

Status directory_read_format(Vfs *vfs, Budget *budget, Error *err, int *out_format)
{
    StrBuf sb;
    strbuf_init(&sb, budget);
    Status st = directory_read(vfs, version_name, &sb, err);
    const size_t digits = st == ST_OK && sb.len > 0 ? strspn(sb.p, "0123456789") : 0;
    if (st == ST_OK && (digits == 0 || digits > 9 || digits != strcspn(sb.p, "\r\n"))) {
        st = err_set(err, ST_CORRUPTED, "file \"%s/%s\" names no format version", vfs_root(vfs), version_name);
    } else if (st == ST_OK) {
        const int format = (int)strtol(sb.p, NULL, 10);
        st = format < CATALOG_FORMAT_OLDEST || format > CATALOG_FORMAT ? refuse_format(vfs, format, err) : ST_OK;
        *out_format = st == ST_OK ? format : *out_format;
    }
    strbuf_done(&sb);
    return st;
}

static Status check_version(Engine *e, bool must_exist, Error *err)
{
    int format = 0;
    Status st = directory_read_format(e->vfs, &e->budget, err, &format);
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(err);
        st = begin_fresh(e, must_exist, err);
    }
    return st;
}

Status directory_raise_version(Engine *e, Error *err)
{
    int format = 0;
    const Status st = directory_read_format(e->vfs, &e->budget, err, &format);
    if (st != ST_OK || format >= own_format(e)) {
        return st;
    }
    log_line(e->log, LOG_INFO, "upgrading data directory \"%s\" from format %d to %d; %s", vfs_root(e->vfs), format, own_format(e),
             engine_is_branch(e) ? "only the branch is changed" : "earlier versions of RustDB cannot open it afterwards");
    return directory_write_format(e->vfs, own_format(e), err);
}

/* ---- temporary files ---- */

typedef struct Clearing {
    Engine *e;
    Error *err;
} Clearing;

static Status remove_temp(void *arg, const char *name)
{
    Clearing *c = arg;
    char path[300];
    (void)snprintf(path, sizeof path, "temp/%s", name);
    return vfs_unlink(c->e->vfs, path, c->err);
}

static Status clear_temp(Engine *e, Error *err)
{
    Clearing c = {e, err};
    Status st = vfs_mkdir(e->vfs, "temp", err);
    return st == ST_OK ? vfs_list(e->vfs, "temp", remove_temp, &c, err) : st;
}

/* ---- rustdb.conf ---- */

static void conf_entry(StrBuf *sb, const SettingDef *d)
{
    const char *boot = d->boot != NULL ? d->boot : "";
    bool quoted = d->type == SETTING_STRING || d->type == SETTING_ENUM;
    if (setting_takes_auto((SettingId)(d - setting_defs))) {
        strbuf_printf(sb, "#%s = auto  # or in %s; the library's default is %s\n", d->name, d->unit, boot);
        return;
    }
    strbuf_printf(sb, "#%s = %s%s%s", d->name, quoted ? "'" : "", boot, quoted ? "'" : "");
    strbuf_printf(sb, "%s%s%s\n", d->unit[0] != '\0' ? "  # in " : "", d->unit,
                  d->context == SETTING_POSTMASTER ? (d->unit[0] != '\0' ? "; needs a restart" : "  # needs a restart")
                                                   : "");
}

/*
 * Every setting that does something, by category, commented out. Limits that an upgraded server must not meet unawares
 * are off by default, and a new directory sets them here.
 */
static Status write_conf(Engine *e, bool is_new, Error *err)
{
    StrBuf sb;
    strbuf_init(&sb, &e->budget);
    strbuf_puts(&sb, "# Settings of this server: name = value. Lines show the defaults; remove the # to change one.\n"
                     "# Read at the start and on SIGHUP. Sessions change most of them for themselves with SET.\n");
    strbuf_puts(&sb, is_new ? "\n# ---- Set for a new server ----\n\nrole_max_tokens = 1000\n" : "");
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        const char *category = setting_defs[i].category;
        bool first = true;
        for (unsigned k = 0; k < i && first; k++) { /* some hundred: this happens once in a directory's life */
            first = strcmp(setting_defs[k].category, category) != 0;
        }
        bool headed = false;
        for (unsigned k = i; first && k < SETTING_COUNT; k++) {
            const SettingDef *d = &setting_defs[k];
            if (strcmp(d->category, category) == 0 && !setting_has_no_place_in_file((SettingId)k) && !d->inert && d->boot != NULL) {
                if (!headed) {
                    strbuf_printf(&sb, "\n# ---- %s ----\n", category);
                    headed = true;
                }
                strbuf_printf(&sb, "\n# %s\n", d->short_desc);
                conf_entry(&sb, d);
            }
        }
    }
    Status st =
        sb.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : directory_write(e->vfs, conf_name, strbuf_str(&sb), err);
    strbuf_done(&sb);
    return st;
}

/* The directory turned out to be none of ours: nothing is left in it. */
static void take_lock_file_away(Engine *e)
{
    bool ours = true;
    Error ignored;
    err_clear(&ignored);
    if (vfs_exists(e->vfs, version_name, &ignored, &ours) == ST_OK && !ours) {
        Status st = vfs_unlink(e->vfs, lock_name, &ignored);
        (void)st;
    }
}

Status directory_open(Engine *e, bool must_exist, Error *err)
{
    bool has_conf;
    int format = 0;
    /* Taking the lock writes its file, and a directory that is refused stays as it is. The check that counts follows. */
    Status st = directory_read_format(e->vfs, &e->budget, err, &format);
    if (st == ST_FEATURE_NOT_SUPPORTED) {
        return st;
    }
    err_clear(err);
    st = e->replica == NULL ? vfs_lock(e->vfs, lock_name, err, &e->lock) : ST_OK; /* a node's log has the lock */
    if (st == ST_OBJECT_IN_USE) {
        Error cause;
        err_copy(&cause, err);
        err_clear(err);
        st = err_set(err, st, "data directory \"%s\" is in use by another server", vfs_root(e->vfs));
        if (cause.detail != NULL) {
            err_detail(err, "%s", cause.detail);
        }
        err_hint(err, engine_is_branch(e) ? "Stop it, or take a backup with \"rustdb backup\" and branch from that."
                                          : "Stop the other one, or name another directory.");
    }
    if (st == ST_OK) {
        st = check_version(e, must_exist, err);
        if (st != ST_OK) {
            take_lock_file_away(e);
        }
    }
    if (st == ST_OK) {
        st = clear_temp(e, err);
    }
    if (st == ST_OK) {
        st = vfs_exists(e->vfs, conf_name, err, &has_conf);
    }
    return st == ST_OK && !has_conf ? write_conf(e, format == 0 && e->replica == NULL, err) : st;
}

void directory_close(Engine *e)
{
    if (e->lock != NULL) {
        vfs_unlock(e->lock);
        e->lock = NULL;
    }
}
