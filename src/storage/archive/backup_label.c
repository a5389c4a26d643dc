/*
 * storage/archive/backup_label.c: writing and reading the label of a backup: lines of "NAME: value".
 */
#include "storage/archive/backup_label.h"

#include "storage/archive/side_file.h"
#include "storage/archive/text.h"

void backup_label_write(const BackupLabel *label, Str name, StrBuf *out)
{
    char history[HISTORY_TEXT_BYTES];
    history_id_text(label->history, history);
    strbuf_printf(out, "START WAL LOCATION: %s\nSTOP WAL LOCATION: %s\nSTART TIME: %s\nSTOP TIME: %s\nHISTORY: %s\n",
                  position_text(label->start).text, position_text(label->stop).text, moment_text(label->start_us).text,
                  moment_text(label->stop_us).text, history);
    strbuf_puts(out, "LABEL: ");
    for (size_t i = 0; i < name.len; i++) {
        strbuf_append(out, (unsigned char)name.p[i] < ' ' ? " " : name.p + i, 1);
    }
    strbuf_putc(out, '\n');
}

/* The value of the first complete line with this name; empty if there is none. */
static Str value_of(Str text, const char *name)
{
    const size_t name_len = strlen(name);
    const char *end;
    while (text.len > 0 && (end = memchr(text.p, '\n', text.len)) != NULL) {
        const size_t len = (size_t)(end - text.p);
        if (len > name_len && memcmp(text.p, name, name_len) == 0 && text.p[name_len] == ':') {
            return str_trim((Str){text.p + name_len + 1, len - name_len - 1});
        }
        text = (Str){end + 1, text.len - len - 1};
    }
    return STR_LIT("");
}

static const char *first_wrong_line(Str text, BackupLabel *label)
{
    if (!position_parse(value_of(text, "START WAL LOCATION"), &label->start)) {
        return "START WAL LOCATION";
    }
    if (!position_parse(value_of(text, "STOP WAL LOCATION"), &label->stop) || lsn_lt(label->stop, label->start)) {
        return "STOP WAL LOCATION";
    }
    if (!moment_parse(value_of(text, "START TIME"), &label->start_us)) {
        return "START TIME";
    }
    if (!moment_parse(value_of(text, "STOP TIME"), &label->stop_us)) {
        return "STOP TIME";
    }
    return history_id_parse(value_of(text, "HISTORY"), &label->history) ? NULL : "HISTORY";
}

Status backup_label_parse(Str text, Error *err, BackupLabel *out_label)
{
    BackupLabel label = {0};
    const char *wrong = first_wrong_line(text, &label);
    if (wrong != NULL) {
        return err_set(err, ST_CORRUPTED, "file \"" BACKUP_LABEL_FILE "\" has no valid line \"%s\"", wrong);
    }
    *out_label = label;
    return ST_OK;
}

Status backup_label_read(Ctx *cx, Vfs *directory, BackupLabel *out_label)
{
    StrBuf text;
    strbuf_init(&text, cx->budget);
    Status st = side_file_read(cx, directory, BACKUP_LABEL_FILE, &text);
    st = st == ST_OK ? backup_label_parse(strbuf_str(&text), cx->err, out_label) : st;
    strbuf_done(&text);
    return st;
}
