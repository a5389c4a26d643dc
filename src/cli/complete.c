/*
 * cli/complete.c: what a Tab may complete: commands of the shell, keywords, tables, files, databases, roles, extensions,
 * settings, and columns of the tables that the statement names.
 *
 * Names come from the catalog at each Tab, as in psql, so they are always those of now. In a failed transaction there are keywords alone.
 */
#include <ctype.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "cli/shell_state.h"
#include "parse/keywords.h"

enum { NAMES_MAX = 1000 };

/* Behind these a table is named. */
static const char *const BEFORE_TABLES[] = {"from", "join", "into",    "update", "table", "truncate",   "copy",
                                            "on",   "only", "analyze", "vacuum", "view",  "references", "lock"};
/* Those that a statement begins with. */
static const char *const STATEMENTS[] = {
    "ABORT",    "ALTER",     "ANALYZE", "BEGIN",      "CALL",    "CHECKPOINT", "CLOSE",   "CLUSTER",  "COMMENT",
    "COMMIT",   "COPY",      "CREATE",  "DEALLOCATE", "DECLARE", "DELETE",     "DISCARD", "DO",       "DROP",
    "END",      "EXECUTE",   "EXPLAIN", "FETCH",      "GRANT",   "INSERT",     "LISTEN",  "LOCK",     "MERGE",
    "MOVE",     "NOTIFY",    "PREPARE", "REASSIGN",   "REFRESH", "REINDEX",    "RELEASE", "RESET",    "REVOKE",
    "ROLLBACK", "SAVEPOINT", "SELECT",  "SET",        "SHOW",    "START",      "TABLE",   "TRUNCATE", "UNLISTEN",
    "UPDATE",   "VACUUM",    "VALUES",  "WITH"};

/* What \c takes. */
static const char DATABASES[] =
    "SELECT pg_catalog.quote_ident(datname) AS name FROM pg_catalog.pg_database WHERE datallowconn";
static const char ROLES[] = "SELECT pg_catalog.quote_ident(rolname) AS name FROM pg_catalog.pg_roles WHERE rolcanlogin";

static void offer(Completions *out, char *word)
{
    if (word != NULL && !VEC_PUSH(&out->words, word)) {
        free(word);
    }
}

static bool is_name_byte(char c)
{
    return is_word_byte(c) || c == '.' || c == '"' || c == '$';
}

/* The word that ends at `end`. */
static Str word_before(Str text, size_t end)
{
    size_t begin = end;
    while (begin > 0 && is_name_byte(text.p[begin - 1])) {
        begin--;
    }
    return (Str){text.p + begin, end - begin};
}

/* In the case in which the word was begun. */
static void offer_keyword(Completions *out, Str keyword, Str word)
{
    if (keyword.len < word.len || strncasecmp(keyword.p, word.p, word.len) != 0) {
        return;
    }
    bool lower = word.len > 0 && islower((unsigned char)word.p[0]);
    char *copy = strndup(keyword.p, keyword.len);
    for (char *p = copy; p != NULL && *p != '\0'; p++) {
        *p = (char)(lower ? tolower((unsigned char)*p) : toupper((unsigned char)*p));
    }
    offer(out, copy);
}

static void offer_keywords(Completions *out, Str word, bool begins)
{
    for (size_t i = 0; begins && i < ARRAY_LEN(STATEMENTS); i++) {
        offer_keyword(out, str_from(STATEMENTS[i]), word);
    }
    for (size_t i = 0; !begins && word.len > 0 && i < keyword_count(); i++) {
        offer_keyword(out, keyword_at(i)->word, word);
    }
}

static void offer_commands(Completions *out, Str word)
{
    for (size_t i = 0; i < command_name_count(); i++) {
        const char *name = command_name(i);
        char *copy;
        if (strncmp(name, word.p + 1, word.len - 1) == 0 && asprintf(&copy, "\\%s", name) >= 0) {
            offer(out, copy);
        }
    }
}

/* Rows of a query of one column. */
static void offer_names(Shell *s, Completions *out, const StrBuf *sql)
{
    Table t;
    bool failed = s->link->ops->status(s->link) == 'E'; /* a transaction that answers nothing any more */
    table_init(&t, &s->budget);
    if (!failed && !sql->failed && ask(s, strbuf_str(sql), true, &t)) {
        for (size_t i = 0; i < t.n_rows; i++) {
            Str name = table_value(&t, i, 0);
            offer(out, strndup(name.p, name.len));
        }
    }
    table_done(&t);
}

/* The quote of a folder stays open: its files come next. */
static void offer_quoted_file(Completions *out, Str path)
{
    StrBuf quoted;
    strbuf_init(&quoted, out->words.budget);
    append_quoted(&quoted, path, '\'');
    if (!quoted.failed) {
        offer(out, strndup(quoted.p, quoted.len - (path.p[path.len - 1] == '/')));
    }
    strbuf_done(&quoted);
}

/* For \i, \o and others that take a file; in quotes if the word begins with one. */
static void offer_files(Completions *out, Str word)
{
    char *pattern;
    glob_t found;
    bool quoted = word.len > 0 && word.p[0] == '\'';
    if (asprintf(&pattern, "%.*s*", (int)word.len - quoted, word.p + quoted) < 0) {
        return;
    }
    if (glob(pattern, GLOB_MARK | GLOB_TILDE, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++) {
            if (quoted) {
                offer_quoted_file(out, str_from(found.gl_pathv[i]));
            } else {
                offer(out, strdup(found.gl_pathv[i]));
            }
        }
        globfree(&found);
    }
    free(pattern);
}

static void append_begins(StrBuf *sql, const char *column, Str word)
{
    strbuf_printf(sql, "pg_catalog.left(%s, %zu) = ", column, utf8_length(word.p, word.len));
    append_quoted(sql, word, '\'');
}

/* Tables that can be seen, schemas; behind "schema." what is in it. Those of the system only when asked for. */
static void offer_tables(Shell *s, Completions *out, Str word)
{
    StrBuf sql;
    strbuf_init(&sql, &s->budget);
    if (memchr(word.p, '.', word.len) != NULL) {
        strbuf_puts(
            &sql,
            "SELECT name FROM (SELECT pg_catalog.quote_ident(n.nspname) || '.' || pg_catalog.quote_ident(c.relname)"
            " AS name FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace"
            " WHERE c.relkind IN ('r', 'v', 'm', 'p', 'f', 'S')) x WHERE ");
        append_begins(&sql, "name", word);
    } else {
        strbuf_puts(
            &sql,
            "SELECT name FROM (SELECT pg_catalog.quote_ident(c.relname) AS name, n.nspname"
            " FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace"
            " WHERE c.relkind IN ('r', 'v', 'm', 'p', 'f') AND pg_catalog.pg_table_is_visible(c.oid)"
            " UNION ALL SELECT pg_catalog.quote_ident(nspname) || '.', nspname FROM pg_catalog.pg_namespace) x WHERE ");
        append_begins(&sql, "name", word);
        bool system = word.len >= 2 && strncmp(word.p, "pg_catalog", word.len < 10 ? word.len : 10) == 0;
        strbuf_puts(&sql, system ? ""
                                 : " AND nspname <> 'pg_catalog' AND nspname !~ '^pg_toast'"
                                   " AND nspname <> 'information_schema'");
    }
    strbuf_printf(&sql, " ORDER BY 1 LIMIT %d", NAMES_MAX);
    offer_names(s, out, &sql);
    strbuf_done(&sql);
}

/* Columns of the tables among the statement's words; when there are none yet, of all tables of the user. */
static void offer_columns(Shell *s, Completions *out, Str statement, Str word)
{
    const char *dot = memrchr(word.p, '.', word.len);
    size_t prefix = dot != NULL ? (size_t)(dot - word.p) + 1 : 0; /* "t." of "t.na" */
    StrBuf sql, names;
    strbuf_init(&sql, &s->budget);
    strbuf_init(&names, &s->budget);
    for (size_t i = 0; i < statement.len;) {
        size_t n = 0;
        while (i + n < statement.len && is_word_byte(statement.p[i + n])) {
            n++;
        }
        if (n > 0) {
            strbuf_puts(&names, names.len > 0 ? ", " : "");
            append_quoted(&names, (Str){statement.p + i, n}, '\'');
        }
        i += n + (n == 0);
    }
    for (int named = 1; named >= 0 && out->words.n == 0; named--) {
        strbuf_reset(&sql);
        strbuf_puts(&sql, "SELECT DISTINCT ");
        append_quoted(&sql, (Str){word.p, prefix}, '\'');
        strbuf_puts(&sql, " || pg_catalog.quote_ident(a.attname) FROM pg_catalog.pg_attribute a"
                          " JOIN pg_catalog.pg_class c ON c.oid = a.attrelid"
                          " JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace"
                          " WHERE a.attnum > 0 AND NOT a.attisdropped AND c.relkind IN ('r', 'v', 'm', 'p', 'f') AND ");
        if (named == 1) {
            strbuf_printf(&sql, "c.relname IN ('', %s) AND ", names.len > 0 ? names.p : "''");
        } else {
            strbuf_puts(&sql, "n.nspname NOT IN ('pg_catalog', 'information_schema', 'pg_toast') AND ");
        }
        strbuf_puts(&sql, "pg_catalog.pg_table_is_visible(c.oid) AND ");
        append_begins(&sql, "pg_catalog.quote_ident(a.attname)", (Str){word.p + prefix, word.len - prefix});
        strbuf_printf(&sql, " ORDER BY 1 LIMIT %d", NAMES_MAX);
        offer_names(s, out, &sql);
    }
    strbuf_done(&names);
    strbuf_done(&sql);
}

/* `names` is a query with the column "name". A name that needs quotes is found also without the first one. */
static void offer_from_query(Shell *s, Completions *out, const char *names, Str word)
{
    StrBuf sql;
    strbuf_init(&sql, &s->budget);
    strbuf_printf(&sql, "SELECT name FROM (%s) x WHERE ", names);
    append_begins(&sql, word.len > 0 && word.p[0] == '"' ? "name" : "pg_catalog.ltrim(name, '\"')", word);
    strbuf_printf(&sql, " ORDER BY 1 LIMIT %d", NAMES_MAX);
    offer_names(s, out, &sql);
    strbuf_done(&sql);
}

static void offer_format_words(Completions *out, Str option, Str word)
{
    const char *name;
    for (size_t i = 0; (name = format_word(option, i)) != NULL; i++) {
        if (strncmp(name, word.p, word.len) == 0) {
            offer(out, strdup(name));
        }
    }
}

/* A command as far as it is typed. Blanks within single quotes divide nothing. */
typedef struct Typed {
    Str name, previous, word; /* the first word, the last but one, the last (empty behind a blank) */
    unsigned position;        /* of the last; the name has 0 */
} Typed;

static Typed read_command(Str command)
{
    Typed t = {.word = {command.p, 0}};
    bool quoted = false;
    for (size_t i = 0; i < command.len; i++) {
        quoted ^= command.p[i] == '\'';
        if (quoted || !ascii_space(command.p[i])) {
            t.word.len++;
            continue;
        }
        if (t.word.len > 0) {
            t.name = t.position++ == 0 ? t.word : t.name;
            t.previous = t.word;
        }
        t.word = (Str){command.p + i + 1, 0};
    }
    return t;
}

static bool wants_file(const Typed *t)
{
    static const char *const commands[] = {"\\i", "\\ir",    "\\include", "\\o",    "\\out",
                                           "\\w", "\\write", "\\e",       "\\edit", "\\cd"};
    for (unsigned i = 0; i < ARRAY_LEN(commands); i++) {
        if (str_eq(t->name, str_from(commands[i]))) {
            return true;
        }
    }
    return str_eq(t->name, STR_LIT("\\copy")) &&
           (str_eq_ascii_nocase(t->previous, STR_LIT("from")) || str_eq_ascii_nocase(t->previous, STR_LIT("to")));
}

/* An option, the table behind --table, or the file. */
static void complete_import(Shell *s, const Typed *t, Completions *out)
{
    const Option *o;
    bool is_value = false;
    for (size_t i = 0; (o = import_option(i)) != NULL; i++) {
        char *flag;
        if (o->name == NULL || asprintf(&flag, "--%s", o->name) < 0) {
            continue;
        }
        is_value |= o->value != NULL && str_eq(t->previous, str_from(flag));
        if (t->word.len > 0 && strncmp(flag, t->word.p, t->word.len) == 0) {
            offer(out, flag);
        } else {
            free(flag);
        }
    }
    if (str_eq(t->previous, STR_LIT("--table")) || str_eq(t->previous, STR_LIT("-t"))) {
        offer_tables(s, out, t->word);
    } else if (!is_value && out->words.n == 0) {
        offer_files(out, t->word);
    }
}

/* Behind a command of the shell: its own name, a file, a format, a database and a role, a table. */
static void complete_command(Shell *s, Str command, Completions *out)
{
    Typed t = read_command(command);
    out->replaced = t.word.len;
    if (t.position == 0) {
        offer_commands(out, t.word);
    } else if (wants_file(&t)) {
        offer_files(out, t.word);
    } else if (str_eq(t.name, STR_LIT("\\import"))) {
        complete_import(s, &t, out);
    } else if (str_eq(t.name, STR_LIT("\\pset"))) {
        if (t.position <= 2) {
            offer_format_words(out, t.position == 1 ? STR_LIT("") : t.previous, t.word);
        }
    } else if (str_eq(t.name, STR_LIT("\\c")) || str_eq(t.name, STR_LIT("\\connect"))) {
        if (t.position <= 2) {
            offer_from_query(s, out, t.position == 1 ? DATABASES : ROLES, t.word);
        }
    } else {
        offer_tables(s, out, t.word);
    }
}

/* A word without quotes means the same name in any case. */
static void complete_place(Shell *s, const NamePlace *place, Str word, Completions *out)
{
    char *folded = strndup(word.p, word.len);
    if (folded == NULL) {
        return;
    }
    for (char *p = folded; folded[0] != '"' && *p != '\0'; p++) {
        *p = (char)tolower((unsigned char)*p);
    }
    offer_from_query(s, out, place->names, str_from(folded));
    free(folded);
    for (const char *keyword = place->keywords; *keyword != '\0'; keyword += *keyword == ' ') {
        const size_t len = strcspn(keyword, " ");
        offer_keyword(out, (Str){keyword, len}, word);
        keyword += len;
    }
    if (out->words.n == 0) {
        offer_keywords(out, word, false);
    }
}

static void complete_statement(Shell *s, Str text, Completions *out)
{
    Str word = word_before(text, text.len);
    size_t end = (size_t)(word.p - text.p);
    out->replaced = word.len;
    while (end > 0 && ascii_space(text.p[end - 1])) {
        end--;
    }
    const NamePlace *place = name_place_behind((Str){text.p, end});
    if (place != NULL) {
        complete_place(s, place, word, out);
        return;
    }
    Str previous = word_before(text, end);
    bool table = false;
    for (size_t i = 0; i < ARRAY_LEN(BEFORE_TABLES); i++) {
        table |= str_eq_ascii_nocase(previous, str_from(BEFORE_TABLES[i]));
    }
    if (table) {
        offer_tables(s, out, word);
    } else if (end > 0) {
        offer_columns(s, out, (Str){text.p, end}, word);
    }
    if (!table || out->words.n == 0) {
        offer_keywords(out, word, end == 0);
    }
}

void complete(void *shell, Str before, Completions *out)
{
    Shell *s = shell;
    Splitter splitter; /* finds what is underway: a statement with its earlier lines, a command, a quoted text */
    Str part;
    SplitResult r, last = SPLIT_MORE;
    if (atomic_load(&s->busy)) { /* data of COPY: the link can answer nothing else now */
        out->literal = true;
        return;
    }
    splitter_init(&splitter, &s->budget);
    splitter_add(&splitter, strbuf_str(&s->typed));
    splitter_add(&splitter, before);
    while ((r = splitter_next(&splitter, &part)) != SPLIT_MORE) {
        last = r;
    }
    Str rest = splitter_rest(&splitter);
    char inside = splitter_prompt(&splitter);
    if (splitter.text.failed) {
        out->replaced = 0;
    } else if (last == SPLIT_COMMAND && str_trim(rest).len == 0) {
        complete_command(s, strbuf_str(&splitter.command), out);
    } else if (inside == '\'' || inside == '$' || inside == '*') {
        out->literal = true;
    } else {
        complete_statement(s, rest, out);
    }
    splitter_done(&splitter);
}
