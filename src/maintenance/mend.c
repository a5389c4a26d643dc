/*
 * maintenance/mend.c: the small files of a data directory in a repair.
 */
#include "maintenance/mend.h"

#include <stdio.h>

#include "base/try.h"
#include "catalog/upgrade/upgrade.h"
#include "session/engine/engine_int.h"
#include "session/engine/format.h"
#include "base/text/text_file.h"
#include "settings/conf_file.h"

typedef struct Mending {
    Vfs *vfs;
    Budget *budget;
    const Salvage *salvage;
    Error *err;
    StrBuf content; /* of the file at hand */
} Mending;

/* A missing file reads as empty. */
static Status read_file(Mending *m, const char *name)
{
    strbuf_reset(&m->content);
    Status st = directory_read(m->vfs, name, &m->content, m->err);
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(m->err);
        return ST_OK;
    }
    return st;
}

/* The catalog's root file has the format too, so a directory of a later release is still refused. */
static Status mend_version(Mending *m)
{
    TRY(read_file(m, "rustdb.version"));
    const size_t digits = m->content.len > 0 ? strspn(m->content.p, "0123456789") : 0;
    if (digits > 0 && digits == strcspn(m->content.p, "\r\n")) {
        return ST_OK;
    }
    salvage_report(m->salvage, FINDING_MENDED, "File \"rustdb.version\" is missing or damaged. It is written anew.");
    return directory_write_format(m->vfs, CATALOG_FORMAT, m->err);
}

/* It only disguises failed logins of roles that do not exist, so any random bytes will do. */
static Status mend_secret(Mending *m)
{
    char secret[ENGINE_SECRET_BYTES];
    TRY(read_file(m, "rustdb.secret"));
    if (m->content.len == sizeof secret) {
        return ST_OK;
    }
    salvage_report(m->salvage, FINDING_MENDED, "File \"rustdb.secret\" is missing or damaged. It is written anew.");
    os_random_bytes(secret, sizeof secret);
    return directory_write(m->vfs, "rustdb.secret", (Str){secret, sizeof secret}, m->err);
}

static Status accepts(Mending *m, const char *name, Str text, bool *out_accepts)
{
    ServerSettings *settings;
    Error reason;
    err_clear(&reason);
    TRY(server_settings_new(m->budget, m->err, &settings));
    const Str none = STR_LIT("");
    const bool is_auto = strcmp(name, AUTO_CONF_NAME) == 0; /* The two files quote differently. */
    Status st =
        server_settings_load(settings, is_auto ? none : text, is_auto ? text : none, false, NULL, NULL, &reason);
    server_settings_free(settings);
    *out_accepts = st == ST_OK && memchr(text.p, '\0', text.len) == NULL;
    return st == ST_OUT_OF_MEMORY ? err_set(m->err, st, NULL) : ST_OK;
}

static void comment_out(Str line, StrBuf *out)
{
    strbuf_puts(out, "# refused: ");
    for (size_t i = 0; i < line.len; i++) {
        strbuf_putc(out, line.p[i] >= ' ' && line.p[i] <= '~' ? line.p[i] : '?');
    }
}

static Status comment_out_refused(Mending *m, const char *name, StrBuf *out)
{
    Str rest = strbuf_str(&m->content);
    for (unsigned number = 1; rest.len > 0; number++) {
        const char *end = memchr(rest.p, '\n', rest.len);
        const Str line = {rest.p, end != NULL ? (size_t)(end - rest.p) : rest.len};
        const size_t taken = line.len + (end != NULL);
        bool accepted;
        TRY(accepts(m, name, line, &accepted));
        if (accepted) {
            strbuf_append(out, line.p, line.len);
        } else {
            salvage_report(m->salvage, FINDING_OTHER_LOSS,
                           "Line %u of \"%s\" is not a valid setting. It is commented out.", number, name);
            comment_out(line, out);
        }
        strbuf_putc(out, '\n');
        rest = (Str){rest.p + taken, rest.len - taken};
    }
    return out->failed ? err_set(m->err, ST_OUT_OF_MEMORY, NULL)
                       : directory_write(m->vfs, name, strbuf_str(out), m->err);
}

static Status mend_conf(Mending *m, const char *name, bool *out_changed)
{
    StrBuf mended;
    bool accepted = false;
    TRY(read_file(m, name));
    const Status decoded = text_file_decode(&m->content, name, NULL);
    TRY(decoded == ST_OUT_OF_MEMORY ? err_set(m->err, decoded, NULL)
                                    : accepts(m, name, strbuf_str(&m->content), &accepted));
    accepted &= decoded == ST_OK;
    if (decoded != ST_OK) {
        salvage_report(m->salvage, FINDING_OTHER_LOSS, "File \"%s\" is not all text. Settings may be missing from it.",
                       name);
    }
    *out_changed = !accepted;
    strbuf_init(&mended, m->budget);
    Status st = accepted ? ST_OK : comment_out_refused(m, name, &mended);
    strbuf_done(&mended);
    return st;
}

Status engine_mend_files(Vfs *vfs, Budget *budget, const Salvage *salvage, Error *err, ConfChanges *out_changes)
{
    Mending m = {.vfs = vfs, .budget = budget, .salvage = salvage, .err = err};
    strbuf_init(&m.content, budget);
    Status st = mend_version(&m);
    if (st == ST_OK) {
        st = mend_secret(&m);
    }
    if (st == ST_OK) {
        st = mend_conf(&m, CONF_NAME, &out_changes->conf);
    }
    if (st == ST_OK) {
        st = mend_conf(&m, AUTO_CONF_NAME, &out_changes->auto_conf);
    }
    strbuf_done(&m.content);
    return st;
}
