/*
 * sources/folder_keys.c: columns from the names of folders, as in sales/year=2024/region=EU/part-0.parquet (Hive's partitions).
 */
#include <ctype.h>
#include <stdlib.h>

#include "sources/table_int.h"

bool folder_next_key(const char **io_path, Str *out_key, Str *out_value)
{
    for (const char *slash; (slash = strchr(*io_path, '/')) != NULL;) {
        const char *name = *io_path, *equals = memchr(name, '=', (size_t)(slash - name));
        *io_path = slash + 1;
        if (equals != NULL && equals > name && equals - name <= SOURCE_NAME_BYTES_MAX) {
            *out_key = (Str){name, (size_t)(equals - name)};
            *out_value = (Str){equals + 1, (size_t)(slash - equals - 1)};
            return true;
        }
    }
    return false;
}

/* p NULL for NULL. Of two folders with one key the inner one counts. */
static Str value_of(const char *path, FolderKey wanted)
{
    Str key, value, found = {0};
    while (folder_next_key(&path, &key, &value)) {
        found = (wanted.ignores_case ? str_eq_ascii_nocase : str_eq)(key, wanted.name) ? value : found;
    }
    return str_eq(found, STR_LIT("__HIVE_DEFAULT_PARTITION__")) || str_eq(found, STR_LIT("NULL")) ? (Str){0} : found;
}

static Status unescape(FnCtx *fx, Str *io)
{
    char *text = arena_alloc(fx->arena, io->len);
    size_t len = 0;
    for (size_t i = 0; text != NULL && i < io->len; i++) {
        const char *p = io->p + i;
        const bool is_escape = i + 2 < io->len && p[0] == '%' && isxdigit((uint8_t)p[1]) && isxdigit((uint8_t)p[2]);
        text[len++] = (char)(is_escape ? strtol((char[]){p[1], p[2], '\0'}, NULL, 16) : p[0]);
        i += is_escape ? 2 : 0;
    }
    *io = (Str){text, len};
    return text != NULL ? ST_OK : ctx_nomem(fx->cx, len);
}

/* A slash follows the value. A number with a leading zero stays text, as the zero may count. */
static Oid type_of_text(Str value)
{
    enum { DIGITS_MAX = 18 };
    const size_t sign = value.p[0] == '-', digits = strspn(value.p + sign, "0123456789");
    if (sign + digits == value.len && digits > 0 && digits <= DIGITS_MAX && (value.p[sign] != '0' || value.len == 1)) {
        return OID_INT8;
    }
    const bool is_date = value.len == strlen("2000-01-01") && value.p[4] == '-' && value.p[7] == '-' &&
                         strspn(value.p, "0123456789-") == value.len;
    return is_date ? OID_DATE : OID_TEXT;
}

static Status read_as(FnCtx *fx, const FileTable *t, FolderKey key, uint32_t column, const ValueType *type)
{
    for (uint32_t i = 0; i < t->n_files; i++) {
        HeapValue *to = &t->files[i].constants[column];
        uint64_t value[2] VALUE_ALIGNED = {0};
        Str text =
            place_in_file(t, &t->files[i], column) != NOT_STORED ? (Str){0} : value_of(t->files[i].stored.path, key);
        to->state = text.p != NULL ? HEAP_PRESENT : HEAP_NULL;
        if (text.p != NULL) {
            const StoreAccess access = {.cx = fx->cx, .file = &t->files[i].stored};
            TRY(unescape(fx, &text));
            TRY(access_blame(&access, type_in(fx, type, text, fx->arena, value)));
        }
        memcpy(to->bytes, value, sizeof value);
    }
    return ctx_poll(fx->cx);
}

Status folder_read_values(FnCtx *fx, const FileTable *t, FolderKey key, uint32_t column, ValueType *io_type)
{
    Oid type = 0;
    if (column < t->n_stored) {
        return read_as(fx, t, key, column, io_type);
    }
    for (uint32_t i = 0; i < t->n_files; i++) {
        const Str text = value_of(t->files[i].stored.path, key);
        const Oid own = text.p != NULL ? type_of_text(text) : type;
        type = type == 0 || type == own ? own : OID_TEXT;
    }
    *io_type = value_type_of(type != 0 ? type : OID_TEXT);
    const Status st = read_as(fx, t, key, column, io_type);
    if (type != OID_DATE || strncmp(status_sqlstate(st), "22", 2) != 0) {
        return st;
    }
    err_clear(fx->cx->err); /* such as 0000-00-00 */
    *io_type = value_type_of(OID_TEXT);
    return read_as(fx, t, key, column, io_type);
}
