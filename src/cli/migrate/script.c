/*
 * cli/migrate/script.c: reads a schema, from pg_dump or from a file, into entries.
 *
 * pg_dump writes a comment before the statements of each object, and has sorted the objects so that those which can wait
 * for the rows come last. In a file without such comments each statement is an entry.
 */
#include <errno.h>
#include <stdlib.h>

#include "cli/migrate/migrate.h"
#include "cli/shell.h"

enum { OBJECT_BYTES_SHOWN = 70 };

typedef struct Reader {
    Migration *migration;
    Script *script;
    const ClientRows *ignored;
    Splitter splitter;
    const char *object; /* of the entry in `sql`; NULL = none */
    StrBuf sql;
    bool is_of_pg_dump, has_headers, has_late_objects;
    Phase phase;
} Reader;

static bool begins(Str text, const char *start)
{
    return text.len >= strlen(start) && memcmp(text.p, start, strlen(start)) == 0;
}

static bool text_ends(Str text, const char *end)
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
    /* The functions that check a row have only their author's rights. A view may itself have to wait for a key. */
    const bool is_early_right = r->object != NULL && text_begins(r->object, "ACL ") && !r->has_late_objects;
    r->has_late_objects |= r->phase != PHASE_BEFORE_ROWS &&
                           (text_begins(r->sql.p, "CREATE MATERIALIZED ") || text_begins(r->sql.p, "CREATE VIEW ") ||
                            text_begins(r->sql.p, "CREATE FUNCTION ") || text_begins(r->sql.p, "CREATE PROCEDURE "));
    const Entry entry = {r->object, arena_strdup(&m->arena, r->sql.p), is_early_right ? PHASE_BEFORE_ROWS : r->phase,
                         false};
    const bool is_kept = !r->sql.failed && entry.object != NULL && entry.sql != NULL && VEC_PUSH(r->script, entry);
    strbuf_reset(&r->sql);
    return is_kept ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

/*
 * Foreign keys hold only once all tables are at one position. A constraint that is NOT VALID must not
 * see rows that are copied or applied late. A comment follows its object.
 */
static Phase phase_of(Str type, Str sql, Phase previous)
{
    if (str_eq(type, STR_LIT("FK CONSTRAINT")) || str_eq(type, STR_LIT("CHECK CONSTRAINT")) ||
        text_ends(sql, " NOT VALID;")) {
        return PHASE_CONSISTENT;
    }
    static const char *const later[] = {"CONSTRAINT", "INDEX",        "STATISTICS",  "RULE",          "TRIGGER",
                                        "POLICY",     "ROW SECURITY", "DEFAULT ACL", "EVENT TRIGGER", "PUBLICATION"};
    for (size_t i = 0; i < ARRAY_LEN(later); i++) {
        if (str_eq(type, str_from(later[i]))) {
            return PHASE_AFTER_ROWS;
        }
    }
    return previous == PHASE_CONSISTENT && !str_eq(type, STR_LIT("COMMENT")) ? PHASE_AFTER_ROWS : previous;
}

const char *find_keywords(Str sql, const char *words)
{
    for (char quote = '\0'; sql.len > 0;) {
        if (quote == '\0' && begins(sql, words)) {
            return sql.p;
        }
        const char c = message_byte(&sql);
        quote = (char)(c == quote ? '\0' : quote == '\0' && (c == '"' || c == '\'') ? c : quote);
    }
    return NULL;
}

/* Can an entry of this type begin with this statement? */
static bool is_type_of(Str type, Str sql)
{
    static const char *const types[][2] = {{"COMMENT ON ", "COMMENT"},
                                           {"SECURITY LABEL ", "SECURITY LABEL"},
                                           {"DEFAULT PRIVILEGES ", "DEFAULT ACL"},
                                           {"GRANT ", "ACL"},
                                           {"REVOKE ", "ACL"},
                                           {" FOREIGN KEY ", "FK CONSTRAINT"},
                                           {" CHECK ", "CHECK CONSTRAINT"},
                                           {" ADD CONSTRAINT ", "CONSTRAINT"},
                                           {" SET DEFAULT ", "DEFAULT"},
                                           {" ADD GENERATED ", "SEQUENCE"},
                                           {" OWNED BY ", "SEQUENCE OWNED BY"},
                                           {"ALTER INDEX ", "INDEX ATTACH"},
                                           {" ATTACH ", "TABLE ATTACH"},
                                           {" ROW LEVEL ", "ROW SECURITY"},
                                           {" ADD TABLE ", "PUBLICATION TABLE"},
                                           {" ADD TABLES ", "PUBLICATION TABLES IN SCHEMA"}};
    if (begins(sql, "CREATE ")) {
        size_t n = 0;
        while (n < sql.len && (sql.p[n] == ' ' || (sql.p[n] >= 'A' && sql.p[n] <= 'Z'))) {
            n++;
        }
        return n >= type.len + 2 && sql.p[n - type.len - 2] == ' ' &&
               str_eq(type, (Str){sql.p + n - type.len - 1, type.len});
    }
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (find_keywords(sql, types[i][0]) != NULL) {
            return str_eq(type, str_from(types[i][1]));
        }
    }
    return false;
}

/* A header has its names without quotes, so it may seem to have several types. Then the statement decides. */
static Str take_type(Str *io_line, Str sql, Str *out_name)
{
    const Str whole = *io_line;
    for (Str rest = whole; rest.len > 0;) {
        const Str before = take_until(&rest, "; Type: ");
        const bool is_only = before.p == whole.p && memmem(rest.p, rest.len, "; Type: ", strlen("; Type: ")) == NULL;
        *io_line = rest;
        const Str type = take_until(io_line, "; Schema: ");
        if (is_only || is_type_of(type, sql)) {
            *out_name = (Str){whole.p, (size_t)(before.p - whole.p) + before.len};
            return type;
        }
    }
    *out_name = whole;
    *io_line = STR_LIT("-");
    return STR_LIT("OBJECT");
}

/* "t; Type: TABLE; Schema: public; Owner: o" */
static Status take_header(Reader *r, Str line, Str sql)
{
    Str name;
    const Str type = take_type(&line, sql, &name);
    if (begins(type, "USER MAPPING")) { /* its name repeats that */
        (void)take_until(&name, "USER MAPPING ");
    }
    const Str schema = take_until(&line, "; Owner: ");
    const bool has_schema = !str_eq(schema, STR_LIT("-"));
    const bool is_about_other = text_ends(type, "ACL") || begins(type, "COMMENT");
    TRY(close_entry(r));
    r->has_headers = true;
    r->phase = phase_of(type, sql, r->phase);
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
    return (begins(sql, "SET ") && !begins(sql, "SET SESSION AUTHORIZATION ")) ||
           begins(sql, "SELECT pg_catalog.set_config('search_path', ''");
}

static bool is_ignored(const Reader *r, Str sql)
{
    const char *text =
        r->ignored->n > 0 && begins(sql, "ALTER TABLE ") ? arena_strndup(&r->migration->arena, sql.p, sql.len) : NULL;
    return text != NULL && rows_find(r->ignored, text) != NULL;
}

/*
 * Appends a statement to the entry, without the column option pg_attver. PostgreSQL 15.20 gives that to every column,
 * with a value that differs between servers. A pg_dump of an earlier minor release takes it for a user's option.
 */
static void append_statement(Reader *r, Str sql)
{
    const char *option = begins(sql, "ALTER ") && text_ends(sql, ");") ? find_keywords(sql, "pg_attver=") : NULL;
    if (option == NULL) {
        strbuf_printf(&r->sql, "%.*s\n", (int)sql.len, sql.p);
        return;
    }
    const Str before = message_bytes(&sql, (size_t)(option - sql.p));
    (void)take_until(&sql, ", ");
    if (sql.len > 0) {
        strbuf_printf(&r->sql, "%.*s%.*s\n", (int)before.len, before.p, (int)sql.len, sql.p);
    } else if (text_ends(before, ", ")) {
        strbuf_printf(&r->sql, "%.*s);\n", (int)(before.len - strlen(", ")), before.p);
    }
}

static Status take_statement(Reader *r, Str sql)
{
    Str header = {"", 0};
    for (sql = str_trim(sql); begins(sql, "--"); sql = str_trim(sql)) {
        Str line = take_until(&sql, "\n");
        r->is_of_pg_dump |= begins(line, "-- PostgreSQL database dump");
        if (r->is_of_pg_dump && begins(line, "-- Name: ")) {
            (void)take_until(&line, ": ");
            header = line;
        }
    }
    TRY(header.len > 0 ? take_header(r, header, sql) : ST_OK);
    if (begins(sql, "COPY ") && text_ends(sql, "FROM stdin;")) {
        (void)err_set(&r->migration->err, ST_FEATURE_NOT_SUPPORTED, "the dump has rows");
        err_hint(&r->migration->err, "Make it with pg_dump --schema-only.");
        return ST_FEATURE_NOT_SUPPORTED;
    }
    if (sql.len == 0 || is_ignored(r, sql) || (r->is_of_pg_dump && is_setting_of_dump(sql))) {
        return ST_OK;
    }
    if (begins(sql, "CREATE USER MAPPING ")) { /* entries are stored, and its options hold a password */
        sql = take_until(&sql, " OPTIONS (");
    }
    append_statement(r, sql);
    if (r->has_headers) {
        return ST_OK;
    }
    r->object = arena_strndup(&r->migration->arena, sql.p, utf8_clip(sql.p, sql.len, OBJECT_BYTES_SHOWN));
    return close_entry(r);
}

static Status take_line(Reader *r, Str line)
{
    Str sql;
    const bool is_any_bytes = source_has_any_bytes(r->migration);
    if (memchr(line.p, '\0', line.len) != NULL || (!is_any_bytes && !utf8_valid(line.p, line.len, NULL))) {
        return err_set(&r->migration->err, ST_FEATURE_NOT_SUPPORTED, "the dump is not plain SQL in UTF-8");
    }
    splitter_add(&r->splitter, line);
    for (SplitResult found; (found = splitter_next(&r->splitter, &sql)) != SPLIT_MORE;) {
        TRY(found == SPLIT_STATEMENT ? take_statement(r, sql) : ST_OK);
    }
    return r->splitter.text.failed ? err_set(&r->migration->err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

Status script_read(Migration *m, FILE *in, const ClientRows *ignored, Script *io_script)
{
    Reader r = {.migration = m, .script = io_script, .ignored = ignored};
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
    const Status st = script_read(m, in, &(ClientRows){0}, io_script);
    (void)fclose(in);
    return st;
}
