/*
 * client/password_file.c: the password in the first line of a file, or in a file like ~/.pgpass.
 */
#include "client/password_file.h"

#include <stdio.h>
#include <sys/stat.h>

#include "auth/password.h"
#include "base/text/text_file.h"
#include "client/client_int.h"

enum { FILE_BYTES_MAX = 1 << 20 };

static void read_start(const char *path, bool only_first_line, StrBuf *out)
{
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        return;
    }
    /* A pipe may stay open after the line. */
    for (int byte; out->len < FILE_BYTES_MAX && !out->failed && (byte = getc(f)) != EOF;) {
        size_t unused;
        strbuf_putc(out, (char)byte);
        TextForm form = text_form_of(strbuf_str(out), &unused);
        if (only_first_line && text_form_ends_line(form, strbuf_str(out))) {
            break;
        }
    }
    (void)fclose(f);
}

Status secret_file_read(const char *path, bool only_first_line, Error *err, SecretFile *out_file)
{
    StrBuf *text = &out_file->text;
    budget_init(&out_file->budget, "password", NULL, 0, 0);
    strbuf_init(text, &out_file->budget);
    read_start(path, only_first_line, text);
    TRY(text_file_decode(text, path, err));
    return text->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : text->len > 0 ? ST_OK : ST_NOT_FOUND;
}

void secret_file_done(SecretFile *file)
{
    auth_wipe(file->text.p, file->text.len);
    strbuf_done(&file->text);
    budget_done(&file->budget);
}

Status password_file_read(const char *path, char *out_password, size_t bytes, Error *err)
{
    SecretFile file;
    Status st = secret_file_read(path, true, err, &file);
    const size_t len = st == ST_OK ? strcspn(file.text.p, "\r\n") : 0;
    if ((st == ST_OK || st == ST_NOT_FOUND) && (len == 0 || len >= bytes)) {
        st = err_set(err, ST_CONFIG_FILE_ERROR, "no password can be read from \"%s\"%s", path,
                     len == 0 ? "" : ": its first line is too long");
    }
    if (st == ST_OK) {
        memcpy(out_password, file.text.p, len);
        out_password[len] = '\0';
    }
    secret_file_done(&file);
    return st;
}

/* ---- lines of host:port:database:user:password ---- */

/* Takes a field off the line, and removes its backslashes in place. */
static Str take_field(char **io_line)
{
    char *start = *io_line, *from = start, *to = start;
    while (*from != '\0' && *from != ':') {
        from += from[0] == '\\' && from[1] != '\0';
        *to++ = *from++;
    }
    *io_line = from + (*from == ':');
    return (Str){start, (size_t)(to - start)};
}

static bool field_matches(char **io_line, const char *wanted, const char *alias)
{
    const bool is_any = strncmp(*io_line, "*:", 2) == 0;
    const Str field = take_field(io_line);
    return is_any || str_eq(field, str_from(wanted)) || (alias != NULL && str_eq(field, str_from(alias)));
}

static Str find_password(const ClientTarget *t, char *text)
{
    const bool is_default = !t->info->is_given[CONN_HOST] && strcmp(t->host, "127.0.0.1") == 0;
    const bool is_local = is_default || strcmp(t->host, "/var/run/postgresql") == 0;
    const bool is_physical = t->replication != NULL && strcmp(t->replication, "true") == 0;
    char port[sizeof "65535"];
    (void)snprintf(port, sizeof port, "%u", t->port);
    while (text != NULL) {
        char *line = strsep(&text, "\r\n");
        if (field_matches(&line, t->host, is_local ? "localhost" : NULL) && field_matches(&line, port, NULL) &&
            field_matches(&line, t->database, is_physical ? "replication" : NULL) &&
            field_matches(&line, t->user, NULL)) {
            return take_field(&line);
        }
    }
    return STR_LIT("");
}

Status client_password(const ClientTarget *target, StrBuf *out, Error *err)
{
    const char *given = target->info->v[CONN_PASSWORD], *path = target->info->v[CONN_PASSFILE];
    struct stat facts;
    SecretFile file;
    if (given[0] != '\0' || stat(path, &facts) != 0 || !S_ISREG(facts.st_mode)) {
        strbuf_puts(out, given);
        return ST_OK;
    }
    if ((facts.st_mode & (S_IRWXG | S_IRWXO)) != 0) {
        return err_set(err, ST_CONFIG_FILE_ERROR,
                       "password file \"%s\" has group or world access; permissions should be u=rw (0600) or less",
                       path);
    }
    const Status st = secret_file_read(path, false, err, &file);
    if (st == ST_OK) {
        const Str found = find_password(target, file.text.p);
        strbuf_append(out, found.p, found.len);
    }
    secret_file_done(&file);
    return st == ST_NOT_FOUND ? ST_OK : st;
}
