/*
 * import/table.c: the table that a file goes into: its name, and its columns if it exists.
 */
#include "import/input_int.h"
#include "import/value_int.h"
#include "parse/catalog_path.h"
#include "parse/keywords.h"

static Str without_extension(Str file)
{
    const char *dot = memrchr(file.p, '.', file.len);
    return dot != NULL && dot > file.p ? (Str){file.p, (size_t)(dot - file.p)} : file;
}

/* As in orders.csv.zst, where two extensions follow the name, but not in orders.2024.zip. */
static bool is_packed_again(Str stem, Str extension)
{
    const size_t inner_at = without_extension(stem).len;
    return is_one_of(extension, ".gz .zst .zstd ") ||
           (is_one_of(extension, ".zip ") &&
            is_one_of((Str){stem.p + inner_at, stem.len - inner_at}, ".csv .tsv .txt .json .jsonl .ndjson "));
}

static Status name_from_path(Ctx *cx, const char *path, ImportTable *out_table)
{
    const char *slash = strrchr(path, '/');
    Str file = str_from(slash != NULL ? slash + 1 : path);
    Str stem = without_extension(file);
    if (is_packed_again(stem, str_from(stem.p + stem.len))) {
        stem = without_extension(stem);
    }
    Name name = name_simplified(utf8_valid(stem.p, stem.len, NULL) ? stem : STR_LIT(""));
    if (name.text[0] == '\0') {
        (void)err_set(cx->err, ST_INVALID_NAME, "there is no file name to name the table after");
        err_hint(cx->err, "Name the table with --table.");
        return ST_INVALID_NAME;
    }
    const char *copy = arena_strdup(cx->arena, name.text);
    if (copy == NULL) {
        return ctx_nomem(cx, sizeof name);
    }
    *out_table = (ImportTable){.name = copy};
    return ST_OK;
}

/* Reads up to a dot outside quotes. False if that part is empty, too long, or has an open quote. */
static bool read_name_part(const char **io_p, Name *out_name)
{
    const char *p = *io_p;
    size_t len = 0;
    bool quoted = false;
    for (; *p != '\0' && (quoted || *p != '.'); p++) {
        if (*p == '"' && !(quoted && p[1] == '"')) {
            quoted = !quoted;
            continue;
        }
        if (len == IMPORT_NAME_BYTES_MAX) {
            return false;
        }
        p += *p == '"';
        out_name->text[len++] = (char)(!quoted && *p >= 'A' && *p <= 'Z' ? *p - 'A' + 'a' : *p);
    }
    out_name->text[len] = '\0';
    *io_p = p;
    return len > 0 && !quoted;
}

Status import_table_name(Ctx *cx, const char *given, const char *path, ImportTable *out_table)
{
    if (given == NULL) {
        return name_from_path(cx, path, out_table);
    }
    Name *parts = ARENA_ARRAY(cx->arena, Name, 2);
    if (parts == NULL) {
        return ctx_nomem(cx, 2 * sizeof *parts);
    }
    const char *p = given;
    bool valid = utf8_valid(given, strlen(given), NULL) && read_name_part(&p, &parts[0]);
    bool qualified = valid && *p == '.';
    if (qualified) {
        p++;
        valid = read_name_part(&p, &parts[1]) && *p == '\0';
    }
    if (!valid) {
        (void)err_set(cx->err, ST_INVALID_NAME, "invalid table name %s", import_show(str_from(given)).text);
        err_hint(cx->err, "Write NAME or SCHEMA.NAME, each of at most %d bytes.", IMPORT_NAME_BYTES_MAX);
        return ST_INVALID_NAME;
    }
    *out_table = (ImportTable){.schema = qualified ? parts[0].text : NULL, .name = parts[qualified].text};
    return ST_OK;
}

void import_put_table(const ImportTable *table, StrBuf *out)
{
    if (table->schema != NULL) {
        strbuf_put_ident(out, str_from(table->schema));
        strbuf_putc(out, '.');
    }
    strbuf_put_ident(out, str_from(table->name));
}

/* Operators are qualified, so that none of a user's can take their place. A table without columns gives one row. */
void import_put_lookup(const ImportTable *table, StrBuf *out)
{
    StrBuf name;
    strbuf_init(&name, out->budget);
    import_put_table(table, &name);
    strbuf_puts(out, CATALOG_PATH_COMMENT);
    strbuf_puts(out, "WITH RECURSIVE a(number, name, type, typmod) AS ("
                     " SELECT attnum, attname, atttypid, atttypmod FROM pg_catalog.pg_class c"
                     " LEFT JOIN pg_catalog.pg_attribute ON attrelid OPERATOR(pg_catalog.=) c.oid"
                     " AND attnum OPERATOR(pg_catalog.>) 0 AND NOT attisdropped"
                     " AND attgenerated OPERATOR(pg_catalog.=) ''"
                     " WHERE c.oid OPERATOR(pg_catalog.=) pg_catalog.to_regclass(E'");
    for (size_t i = 0; i < name.len; i++) {
        strbuf_append(out, name.p + i, name.p[i] == '\'' || name.p[i] == '\\');
        strbuf_putc(out, name.p[i]);
    }
    strbuf_puts(out, "') UNION ALL SELECT number, name, typbasetype, typtypmod FROM a JOIN pg_catalog.pg_type t"
                     " ON t.oid OPERATOR(pg_catalog.=) a.type AND typtype OPERATOR(pg_catalog.=) 'd')"
                     " SELECT name, pg_catalog.format_type(a.type, a.typmod)"
                     " FROM a LEFT JOIN pg_catalog.pg_type t ON t.oid OPERATOR(pg_catalog.=) a.type"
                     " WHERE (typtype OPERATOR(pg_catalog.=) 'd') IS NOT TRUE ORDER BY number");
    out->failed |= name.failed;
    strbuf_done(&name);
}

Status import_table_add(Ctx *cx, ImportTable *table, Str name, Str type)
{
    if (!table->exists) {
        table->columns = ARENA_ARRAY(cx->arena, ImportColumn, IMPORT_COLUMNS_MAX);
        table->exists = table->columns != NULL;
    }
    if (!table->exists) {
        return ctx_nomem(cx, IMPORT_COLUMNS_MAX * sizeof(ImportColumn));
    }
    if (name.p == NULL || type.p == NULL) {
        return ST_OK;
    }
    if (table->n_columns == IMPORT_COLUMNS_MAX) {
        return err_set(cx->err, ST_TOO_MANY_COLUMNS, "the table has more than %d columns", IMPORT_COLUMNS_MAX);
    }
    ImportColumn *column = (ImportColumn *)&table->columns[table->n_columns]; /* allocated above */
    *column =
        (ImportColumn){arena_strndup(cx->arena, name.p, name.len), arena_strndup(cx->arena, type.p, type.len), ""};
    if (column->name == NULL || column->type == NULL) {
        return ctx_nomem(cx, name.len + type.len);
    }
    table->n_columns++;
    return ST_OK;
}
