/*
 * cli/migrate/script.c: reads a schema, from pg_dump or from a file, into entries.
 *
 * pg_dump writes a comment before the statements of each object, and has sorted the objects so that those which can wait
 * for the rows come last. In a file without such comments each statement is an entry.
 */
#include <errno.h>
#include <stdlib.h>

#include "cli/child.h"
#include "cli/migrate/migrate.h"
#include "cli/shell.h"

enum { OBJECT_BYTES_SHOWN = 70 };

typedef struct Reader {
    Migration *migration;
    Script *script;
    Splitter splitter;
    const char *object; /* of the entry in `sql`; NULL = none */
    StrBuf sql;
    bool is_of_pg_dump, has_headers;
    Phase phase;
} Reader;

static bool begins(Str text, const char *start)
{
    return text.len >= strlen(start) && memcmp(text.p, start, strlen(start)) == 0;
}

bool text_ends(Str text, const char *end)
{
    return text.len >= strlen(end) && memcmp(text.p + text.len - strlen(end), end, strlen(end)) == 0;
}

/* Takes what stands before `mark`, or all, off the front. */
static Str take_until(Str *io, const char *mark)
{
    const char *found = memmem(io->p, io->len, mark, strlen(mark));
    const Str taken = message_bytes(io, found != NULL ? (size_t)(found - io->p) : io->len);
    (void)message_bytes(io, strlen(mark));
    return taken;
}

static Status close_entry(Reader *r)
{
    Migration *m = r->migration;
    if (r->sql.len == 0 && !r->sql.failed) {
        return ST_OK;
    }
    const Entry entry = {r->object, arena_strdup(&m->arena, r->sql.p), r->phase};
    const bool is_kept = !r->sql.failed && entry.object != NULL && entry.sql != NULL && VEC_PUSH(r->script, entry);
    strbuf_reset(&r->sql);
    return is_kept ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

/* Foreign keys hold only once all tables are at one position. A comment follows its object. */
static Phase phase_of(Str type, Phase previous)
{
    static const char *const later[] = {"CONSTRAINT", "CHECK CONSTRAINT", "INDEX",         "STATISTICS",
                                        "RULE",       "TRIGGER",          "POLICY",        "ROW SECURITY",
                                        "ACL",        "DEFAULT ACL",      "EVENT TRIGGER", "PUBLICATION"};
    for (size_t i = 0; i < ARRAY_LEN(later); i++) {
        if (str_eq(type, str_from(later[i]))) {
            return PHASE_AFTER_ROWS;
        }
    }
    if (str_eq(type, STR_LIT("FK CONSTRAINT"))) {
        return PHASE_CONSISTENT;
    }
    return previous == PHASE_CONSISTENT && !str_eq(type, STR_LIT("COMMENT")) ? PHASE_AFTER_ROWS : previous;
}

/* "t; Type: TABLE; Schema: public; Owner: o" */
static Status take_header(Reader *r, Str line)
{
    Str name = take_until(&line, "; Type: ");
    const Str type = take_until(&line, "; Schema: ");
    if (begins(type, "USER MAPPING")) { /* its name repeats that */
        (void)take_until(&name, "USER MAPPING ");
    }
    const Str schema = take_until(&line, "; Owner: ");
    const bool has_schema = !str_eq(schema, STR_LIT("-"));
    const bool is_about_other = text_ends(type, "ACL") || begins(type, "COMMENT");
    TRY(close_entry(r));
    r->has_headers = true;
    r->phase = phase_of(type, r->phase);
    r->object = arena_printf(&r->migration->arena, "%.*s %.*s%s%.*s", (int)type.len, type.p,
                             has_schema ? (int)schema.len : 0, schema.p,
                             !has_schema      ? ""
                             : is_about_other ? ": "
                                              : ".",
                             (int)name.len, name.p);
    return ST_OK;
}

/* The target's sessions have the settings that a dump asks for. */
static bool is_setting_of_dump(Str sql)
{
    return begins(sql, "SET ") || begins(sql, "SELECT pg_catalog.set_config('search_path', ''");
}

static Status take_statement(Reader *r, Str sql)
{
    for (sql = str_trim(sql); begins(sql, "--"); sql = str_trim(sql)) {
        Str line = take_until(&sql, "\n");
        r->is_of_pg_dump |= begins(line, "-- PostgreSQL database dump");
        if (r->is_of_pg_dump && begins(line, "-- Name: ")) {
            (void)take_until(&line, ": ");
            TRY(take_header(r, line));
        }
    }
    if (begins(sql, "COPY ") && text_ends(sql, "FROM stdin;")) {
        (void)err_set(&r->migration->err, ST_FEATURE_NOT_SUPPORTED, "the dump has rows");
        err_hint(&r->migration->err, "Make it with pg_dump --schema-only.");
        return ST_FEATURE_NOT_SUPPORTED;
    }
    if (sql.len == 0 || (r->is_of_pg_dump && is_setting_of_dump(sql))) {
        return ST_OK;
    }
    if (begins(sql, "CREATE USER MAPPING ")) { /* entries are stored, and its options hold a password */
        sql = take_until(&sql, " OPTIONS (");
    }
    strbuf_printf(&r->sql, "%.*s\n", (int)sql.len, sql.p);
    if (r->has_headers) {
        return ST_OK;
    }
    r->object = arena_strndup(&r->migration->arena, sql.p, utf8_clip(sql.p, sql.len, OBJECT_BYTES_SHOWN));
    return close_entry(r);
}

static Status take_line(Reader *r, Str line)
{
    Str sql;
    if (memchr(line.p, '\0', line.len) != NULL || !utf8_valid(line.p, line.len, NULL)) {
        return err_set(&r->migration->err, ST_FEATURE_NOT_SUPPORTED, "the dump is not plain SQL in UTF-8");
    }
    splitter_add(&r->splitter, line);
    for (SplitResult found; (found = splitter_next(&r->splitter, &sql)) != SPLIT_MORE;) {
        TRY(found == SPLIT_STATEMENT ? take_statement(r, sql) : ST_OK);
    }
    return r->splitter.text.failed ? err_set(&r->migration->err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

static Status read_script(Migration *m, FILE *in, Script *io_script)
{
    Reader r = {.migration = m, .script = io_script};
    char *line = NULL;
    size_t room = 0;
    Status st = ST_OK;
    splitter_init(&r.splitter, &m->budget);
    strbuf_init(&r.sql, &m->budget);
    for (ssize_t n; st == ST_OK && (n = getline(&line, &room, in)) > 0;) {
        st = take_line(&r, (Str){line, (size_t)n});
    }
    if (st == ST_OK) {
        st = ferror(in) ? err_set(&m->err, ST_IO_ERROR, "could not read the dump: %s", strerror(errno))
                        : take_statement(&r, splitter_rest(&r.splitter));
    }
    st = st == ST_OK ? close_entry(&r) : st;
    free(line);
    strbuf_done(&r.sql);
    splitter_done(&r.splitter);
    return st;
}

Status script_of_file(Migration *m, const char *path, Script *io_script)
{
    FILE *in = fopen(path, "re");
    if (in == NULL) {
        return err_set(&m->err, ST_IO_ERROR, "could not open \"%s\": %s", path, strerror(errno));
    }
    const Status st = read_script(m, in, io_script);
    (void)fclose(in);
    return st;
}

/* ---- pg_dump; migrate.c has set the variables ---- */

static Status start_pg_dump(Migration *m, const char *command, Child *out_child)
{
    return child_start(out_child, command, CHILD_READ) && out_child->stream != NULL
               ? ST_OK
               : err_set(&m->err, ST_IO_ERROR, "could not start pg_dump: %s", strerror(errno));
}

static Status check_pg_dump(Migration *m)
{
    const int needed = m->source.client->version;
    char line[128] = "";
    Child child;
    TRY(start_pg_dump(m, "exec \"$RUSTDB_PG_DUMP\" --version 2>/dev/null", &child));
    const char *number = fgets(line, sizeof line, child.stream) != NULL ? strstr(line, ") ") : NULL;
    const long version = child_end(&child) == 0 && number != NULL ? strtol(number + 1, NULL, 10) : 0;
    if (version >= needed) {
        return ST_OK;
    }
    (void)(version == 0 ? err_set(&m->err, ST_IO_ERROR, "pg_dump is needed to read the schema, but is missing")
                        : err_set(&m->err, ST_IO_ERROR, "pg_dump %ld is too old for the source", version));
    err_hint(&m->err, "Install the client programs of PostgreSQL %d or later, or name their pg_dump with --pg-dump.",
             needed);
    return ST_IO_ERROR;
}

static int by_first_column(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/*
 * ALTER COLUMN ... USING, a column that is dropped and added, and tables that swap names all change rows without
 * replicating them, and may leave the dump as it was. So a table's entry names the versions of its rows in the catalog.
 */
static Status note_table_versions(Migration *m, Script *io_script)
{
    ClientRows tables;
    TRY(ASK(&m->source, &tables,
            "SELECT 'TABLE ' || nspname || '.' || relname, c.oid || ' ' || sum(a.xmin::text::int8) FROM pg_class c"
            " JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute a ON attrelid = c.oid WHERE relkind = 'r'"
            " GROUP BY 1, c.oid"));
    qsort(tables.values, tables.n, 2 * sizeof(char *), by_first_column);
    for (Entry *e = io_script->v; e < io_script->v + io_script->n; e++) {
        const char *const *row = bsearch(&e->object, tables.values, tables.n, 2 * sizeof(char *), by_first_column);
        e->sql = row != NULL ? sql_format(&m->arena, "-- version %s\n%s", row[1], e->sql) : e->sql;
        TRY(e->sql != NULL ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    }
    return ST_OK;
}

Status script_of_source(Migration *m, Script *io_script)
{
    Child child;
    report_activity(m->report, "reading the schema", NULL, 0);
    TRY(check_pg_dump(m));
    TRY(globals_list(m, io_script));
    TRY(start_pg_dump(m,
                      "exec \"$RUSTDB_PG_DUMP\" --schema-only --no-tablespaces --no-subscriptions --no-password"
                      " --encoding=UTF8 --exclude-schema=rustdb_migrate --dbname=\"$RUSTDB_SOURCE\"",
                      &child));
    const Status st = read_script(m, child.stream, io_script);
    const int status = child_end(&child);
    TRY(st);
    return status == 0 ? note_table_versions(m, io_script)
                       : err_set(&m->err, ST_IO_ERROR, "pg_dump has failed with status %d", status);
}
