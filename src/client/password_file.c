/*
 * client/password_file.c: the password in the first line of a file.
 */
#include "client/password_file.h"

#include <stdio.h>

#include "auth/password.h"
#include "base/text_file.h"

enum { FILE_BYTES_MAX = 1 << 20 };

static void read_start(const char *path, StrBuf *out)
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
        if (text_form_ends_line(form, strbuf_str(out))) {
            break;
        }
    }
    (void)fclose(f);
}

Status password_file_read(const char *path, char *out_password, size_t bytes, Error *err)
{
    Budget budget;
    StrBuf text;
    budget_init(&budget, "password", NULL, 0, 0);
    strbuf_init(&text, &budget);
    read_start(path, &text);
    Status st = text_file_decode(&text, path, err);
    size_t len = st == ST_OK && !text.failed ? strcspn(text.p, "\r\n") : 0;
    if (st == ST_OK && (len == 0 || len >= bytes)) {
        st = err_set(err, ST_CONFIG_FILE_ERROR, "no password can be read from \"%s\"%s", path,
                     len == 0 ? "" : ": its first line is too long");
    }
    if (st == ST_OK) {
        memcpy(out_password, text.p, len);
        out_password[len] = '\0';
    }
    auth_wipe(text.p, text.len);
    strbuf_done(&text);
    budget_done(&budget);
    return st;
}
