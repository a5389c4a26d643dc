/*
 * s3/credentials.c: the access key, from a file in the format of ~/.aws/credentials or from the environment.
 *
 * No message quotes a value or a line (S1), and no service is asked for a key (S2).
 */
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/text_file.h"
#include "s3/s3_int.h"

enum { FILE_BYTES_MAX = 1 << 20 };
enum { KEY_ID, SECRET, TOKEN, VALUES };

/* A file has them in lower case. */
static const char *const NAMES[VALUES] = {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"};

/* The values go into headers. */
static bool keep(Str value, char *out_text, size_t out_bytes)
{
    size_t n = 0;
    for (; n < value.len && n + 1 < out_bytes && (unsigned char)value.p[n] >= ' '; n++) {
        out_text[n] = value.p[n];
    }
    out_text[n] = '\0';
    return n == value.len;
}

static bool keep_all(const Str values[VALUES], S3Credentials *out)
{
    return values[KEY_ID].len > 0 && values[SECRET].len > 0 && keep(values[KEY_ID], out->id, sizeof out->id) &&
           keep(values[SECRET], out->secret, sizeof out->secret) && keep(values[TOKEN], out->token, sizeof out->token);
}

/* ---- a file ---- */

static void take_line(Str line, Str io_values[VALUES])
{
    const char *equals = memchr(line.p, '=', line.len);
    for (unsigned i = 0; equals != NULL && i < VALUES; i++) {
        const size_t name_len = (size_t)(equals - line.p);
        if (str_eq_ascii_nocase(str_trim((Str){line.p, name_len}), str_from(NAMES[i]))) {
            io_values[i] = str_trim((Str){equals + 1, line.len - name_len - 1});
        }
    }
}

/* Lines before the first section count for every profile. */
static void find_values(const char *text, Str profile, Str io_values[VALUES])
{
    bool is_wanted = true;
    for (size_t len = 0; *text != '\0'; text += len + (text[len] == '\n')) {
        len = strcspn(text, "\n");
        const Str line = str_trim((Str){text, len});
        if (line.len > 0 && line.p[0] == '[') {
            is_wanted = str_eq(str_trim((Str){line.p + 1, strcspn(line.p + 1, "]\n")}), profile);
        } else if (is_wanted) {
            take_line(line, io_values);
        }
    }
}

static Status refuse_unreadable(Ctx *cx, const char *path)
{
    return err_set(cx->err, ST_CONFIG_FILE_ERROR, "could not read credentials file \"%s\": %m", path);
}

static Status read_text(Ctx *cx, const char *path, StrBuf *out)
{
    struct stat found;
    if (stat(path, &found) != 0) {
        return refuse_unreadable(cx, path);
    }
    if (!S_ISREG(found.st_mode) || found.st_size > FILE_BYTES_MAX) {
        return err_set(cx->err, ST_CONFIG_FILE_ERROR, "credentials file \"%s\" is not a regular file of at most 1 MB",
                       path);
    }
    TRY(strbuf_reserve(out, (size_t)found.st_size + 1) ? ST_OK : ctx_nomem(cx, (size_t)found.st_size));
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return refuse_unreadable(cx, path);
    }
    out->len = fread(out->p, 1, (size_t)found.st_size, file);
    out->p[out->len] = '\0';
    (void)fclose(file);
    return text_file_decode(out, path, cx->err);
}

static Status parse_file(Ctx *cx, const char *path, StrBuf *text, S3Credentials *out)
{
    const Str named = s3_variable("AWS_PROFILE"), profile = named.len > 0 ? named : STR_LIT("default");
    Str values[VALUES] = {{0}};
    TRY(read_text(cx, path, text));
    find_values(text->p, profile, values);
    return keep_all(values, out) ? ST_OK
                                 : err_set(cx->err, ST_CONFIG_FILE_ERROR,
                                           "credentials file \"%s\" has no valid aws_access_key_id and "
                                           "aws_secret_access_key for profile \"%s\"",
                                           path, profile.p);
}

static Status from_file(Ctx *cx, const char *path, S3Credentials *out)
{
    StrBuf text;
    strbuf_init(&text, cx->budget);
    const Status st = parse_file(cx, path, &text, out);
    explicit_bzero(text.p, text.len);
    strbuf_done(&text);
    return st;
}

/* ---- the sources, in their order ---- */

Status s3_credentials_read(Ctx *cx, const char *file, S3Credentials *out_credentials)
{
    const Str shared = s3_variable("AWS_SHARED_CREDENTIALS_FILE"), home = s3_variable("HOME");
    char usual[PATH_MAX];
    Str values[VALUES];
    if (file[0] != '\0') {
        return from_file(cx, file, out_credentials);
    }
    for (unsigned i = 0; i < VALUES; i++) {
        values[i] = str_trim(s3_variable(NAMES[i]));
    }
    if (values[KEY_ID].len > 0 || values[SECRET].len > 0) {
        return keep_all(values, out_credentials)
                   ? ST_OK
                   : err_set(cx->err, ST_CONFIG_FILE_ERROR, "%s or %s is missing or not valid", NAMES[KEY_ID],
                             NAMES[SECRET]);
    }
    if (shared.len > 0) {
        return from_file(cx, shared.p, out_credentials);
    }
    if (home.len > 0 && snprintf(usual, sizeof usual, "%s/.aws/credentials", home.p) < PATH_MAX &&
        access(usual, F_OK) == 0) {
        return from_file(cx, usual, out_credentials);
    }
    out_credentials->id[0] = '\0';
    return ST_OK;
}
