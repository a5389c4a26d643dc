/*
 * cli/migrate/undo.c: derives from an entry the statements that take it back (see definitions.h).
 *
 * pg_dump writes each kind of statement in one form, with keywords in capitals and names qualified. It quotes every name
 * that has a capital letter or a space. So the keywords outside of quotes tell the kind, and where the names are.
 */
#include "cli/migrate/definitions.h"
#include "cli/shell.h"

/* ---- parts of an entry ---- */

/* Returns the statements without their semicolons, followed by NULL. Returns NULL if memory runs out. */
static const char **statements_of(Migration *m, const Entry *e)
{
    size_t n_max = 1, n = 0;
    for (const char *p = e->sql; (p = strchr(p, ';')) != NULL; p++) {
        n_max++;
    }
    const char **statements = ARENA_ARRAY(&m->arena, const char *, n_max + 1);
    Splitter splitter;
    splitter_init(&splitter, &m->budget);
    splitter_add(&splitter, str_from(e->sql));
    splitter_add(&splitter, STR_LIT(";\n")); /* A user mapping has none. */
    bool has_failed = statements == NULL || splitter.text.failed;
    for (Str sql; !has_failed && n < n_max && splitter_next(&splitter, &sql) == SPLIT_STATEMENT;) {
        sql = str_trim((Str){sql.p, sql.len - 1});
        if (sql.len > 0) {
            statements[n] = arena_strndup(&m->arena, sql.p, sql.len);
            has_failed = statements[n++] == NULL;
        }
    }
    splitter_done(&splitter);
    return has_failed ? NULL : statements;
}

static const char *find(const char *sql, const char *keywords)
{
    return find_keywords(str_from(sql), keywords);
}

static const char *text_between(Migration *m, const char *begin, const char *end)
{
    return arena_strndup(&m->arena, begin, (size_t)(end - begin));
}

/* Returns the name that follows the keywords, which the statement has. The name ends at the first of `ends`. */
static const char *name_up_to(Migration *m, const char *sql, const char *keywords, const char *ends)
{
    const char *name = find(sql, keywords) + strlen(keywords);
    name += text_begins(name, "ONLY ") ? strlen("ONLY ") : 0;
    const char *end = name;
    for (bool is_quoted = false; *end != '\0' && (is_quoted || strchr(ends, *end) == NULL); end++) {
        is_quoted ^= *end == '"';
    }
    return text_between(m, name, end);
}

static const char *name_after(Migration *m, const char *sql, const char *keywords)
{
    return name_up_to(m, sql, keywords, " \n(");
}

static bool sets_owner(const char *sql)
{
    return text_begins(sql, "ALTER ") && find(sql, " OWNER TO ") != NULL;
}

static const char *owner_statement(const char *const *statements)
{
    while (*statements != NULL && !sets_owner(*statements)) {
        statements++;
    }
    return *statements;
}

/* ---- statements that have one or two names ---- */

typedef struct Undo {
    const char *start;  /* of the statement; the first name follows it */
    const char *having; /* keywords that tell it from others with that start; NULL = none */
    const char *second; /* the keywords before the second name; NULL = it has none */
    const char *format; /* takes the names */
} Undo;

static const Undo UNDOS[] = {
    {"CREATE TABLE ", NULL, NULL, "DROP TABLE %s CASCADE"},
    {"CREATE UNLOGGED TABLE ", NULL, NULL, "DROP TABLE %s CASCADE"},
    {"CREATE FOREIGN TABLE ", NULL, NULL, "DROP FOREIGN TABLE %s CASCADE"},
    {"CREATE VIEW ", NULL, NULL, "DROP VIEW %s CASCADE"},
    {"CREATE OR REPLACE VIEW ", NULL, NULL, "DROP VIEW %s CASCADE"},
    {"CREATE MATERIALIZED VIEW ", NULL, NULL, "DROP MATERIALIZED VIEW %s CASCADE"},
    {"CREATE SEQUENCE ", NULL, NULL, "DROP SEQUENCE %s CASCADE"},
    {"CREATE UNLOGGED SEQUENCE ", NULL, NULL, "DROP SEQUENCE %s CASCADE"},
    {"CREATE TYPE ", NULL, NULL, "DROP TYPE %s CASCADE"},
    {"CREATE DOMAIN ", NULL, NULL, "DROP DOMAIN %s CASCADE"},
    {"CREATE SCHEMA ", NULL, NULL, "DROP SCHEMA %s CASCADE"},
    {"CREATE COLLATION ", NULL, NULL, "DROP COLLATION %s CASCADE"},
    {"CREATE CONVERSION ", NULL, NULL, "DROP CONVERSION %s CASCADE"},
    {"CREATE DEFAULT CONVERSION ", NULL, NULL, "DROP CONVERSION %s CASCADE"},
    {"CREATE STATISTICS ", NULL, NULL, "DROP STATISTICS %s"},
    {"CREATE EVENT TRIGGER ", NULL, NULL, "DROP EVENT TRIGGER %s"},
    {"CREATE PUBLICATION ", NULL, NULL, "DROP PUBLICATION %s"},
    {"CREATE EXTENSION IF NOT EXISTS ", NULL, NULL, "DROP EXTENSION %s CASCADE"},
    {"CREATE FOREIGN DATA WRAPPER ", NULL, NULL, "DROP FOREIGN DATA WRAPPER %s CASCADE"},
    {"CREATE SERVER ", NULL, NULL, "DROP SERVER %s CASCADE"},
    {"CREATE TEXT SEARCH CONFIGURATION ", NULL, NULL, "DROP TEXT SEARCH CONFIGURATION %s CASCADE"},
    {"CREATE TEXT SEARCH DICTIONARY ", NULL, NULL, "DROP TEXT SEARCH DICTIONARY %s CASCADE"},
    {"CREATE USER MAPPING FOR ", NULL, " SERVER ", "DROP USER MAPPING FOR %s SERVER %s"},
    {"CREATE TRIGGER ", NULL, " ON ", "DROP TRIGGER %s ON %s"},
    {"CREATE CONSTRAINT TRIGGER ", NULL, " ON ", "DROP TRIGGER %s ON %s"},
    {"CREATE POLICY ", NULL, " ON ", "DROP POLICY %s ON %s"},
    {"CREATE RULE ", NULL, " TO ", "DROP RULE %s ON %s"},
    {"ALTER TABLE ", NULL, " ADD CONSTRAINT ", "ALTER TABLE %s DROP CONSTRAINT %s CASCADE"},
    {"ALTER TABLE ", NULL, " ATTACH PARTITION ", "ALTER TABLE %s DETACH PARTITION %s"},
    {"ALTER TABLE ", " SET DEFAULT ", " ALTER COLUMN ", "ALTER TABLE ONLY %s ALTER %s DROP DEFAULT"},
    {"ALTER TABLE ", " ADD GENERATED ", " ALTER COLUMN ", "ALTER TABLE %s ALTER %s DROP IDENTITY"},
    {"ALTER TABLE ", " ENABLE ROW LEVEL SECURITY", NULL, "ALTER TABLE %s DISABLE ROW LEVEL SECURITY"},
    {"ALTER DOMAIN ", NULL, " ADD CONSTRAINT ", "ALTER DOMAIN %s DROP CONSTRAINT %s"},
    {"ALTER SEQUENCE ", " OWNED BY ", NULL, "ALTER SEQUENCE %s OWNED BY NONE"},
    {"ALTER PUBLICATION ", NULL, " ADD TABLE ", "ALTER PUBLICATION %s DROP TABLE ONLY %s"},
    {"ALTER PUBLICATION ", NULL, " ADD TABLES IN SCHEMA ", "ALTER PUBLICATION %s DROP TABLES IN SCHEMA %s"},
};

static const char *undo_by_names(Migration *m, const char *sql)
{
    for (const Undo *u = UNDOS; u < UNDOS + ARRAY_LEN(UNDOS); u++) {
        if (text_begins(sql, u->start) && (u->having == NULL || find(sql, u->having) != NULL) &&
            (u->second == NULL || find(sql, u->second) != NULL)) {
            return sql_format(&m->arena, u->format, name_after(m, sql, u->start),
                              u->second != NULL ? name_after(m, sql, u->second) : "");
        }
    }
    return "";
}

/* ---- privileges ---- */

/* Returns the statement with `verb` and `preposition` replaced, or "" if it lacks one of them. */
static const char *reverse(Migration *m, const char *sql, const char *const from[2], const char *const to[2])
{
    const char *verb = find(sql, from[0]), *preposition = verb != NULL ? find(verb, from[1]) : NULL;
    if (preposition == NULL) {
        return "";
    }
    return sql_format(&m->arena, "%s%s%s%s%s", text_between(m, sql, verb), to[0],
                      text_between(m, verb + strlen(from[0]), preposition), to[1], name_after(m, verb, from[1]));
}

/* The statements are reversed, last first. What another role than the owner has granted goes with its grant option. */
static const char *undo_privileges(Migration *m, const char *const *statements)
{
    static const char *const grant[] = {"GRANT ", " TO "}, *const revoke[] = {"REVOKE ", " FROM "};
    const char *undo = "";
    for (; *statements != NULL; statements++) {
        const char *sql = *statements;
        if (text_begins(sql, "SET SESSION AUTHORIZATION ") && statements[1] != NULL) {
            statements++;
        } else if (find(sql, revoke[0]) != NULL) {
            undo = sql_format(&m->arena, "%s; %s", reverse(m, sql, revoke, grant), undo);
        } else if (find(sql, grant[0]) != NULL) {
            undo = sql_format(&m->arena, "%s CASCADE; %s", reverse(m, sql, grant, revoke), undo);
        }
    }
    return undo;
}

/* ---- the interface ---- */

static bool creates_index(const char *sql)
{
    return text_begins(sql, "CREATE INDEX ") || text_begins(sql, "CREATE UNIQUE INDEX ");
}

static bool creates_routine(const char *sql)
{
    return text_begins(sql, "CREATE FUNCTION ") || text_begins(sql, "CREATE PROCEDURE ");
}

const char *entry_undo(Migration *m, const Entry *e)
{
    const char *const *statements = statements_of(m, e);
    if (statements == NULL || statements[0] == NULL) {
        return statements != NULL ? "" : NULL;
    }
    const char *sql = statements[0], *owner = owner_statement(statements);
    if (text_begins(e->object, "ACL ") || text_begins(e->object, "DEFAULT ACL ")) {
        return undo_privileges(m, statements);
    }
    if ((text_begins(sql, "COMMENT ON ") || text_begins(sql, "SECURITY LABEL ")) && find(sql, " IS ") != NULL) {
        return sql_format(&m->arena, "%s IS NULL", text_between(m, sql, find(sql, " IS ")));
    }
    if (creates_index(sql)) {
        return sql_format(&m->arena, "DROP INDEX %s.%s CASCADE", name_up_to(m, sql, " ON ", "."),
                          name_after(m, sql, " INDEX "));
    }
    if (text_begins(sql, "CREATE CAST ") && find(sql, ") WITH") != NULL) {
        return sql_format(&m->arena, "DROP %s) CASCADE", text_between(m, sql + strlen("CREATE "), find(sql, ") WITH")));
    }
    /* The statement that sets the owner has the signature in the form that DROP takes. */
    if (owner != NULL &&
        (creates_routine(sql) || text_begins(sql, "CREATE AGGREGATE ") || text_begins(sql, "CREATE OPERATOR "))) {
        return sql_format(&m->arena, "DROP %s CASCADE",
                          text_between(m, owner + strlen("ALTER "), find(owner, " OWNER TO ")));
    }
    return undo_by_names(m, sql);
}

static bool differ_only_in_owner(const char *const *a, const char *const *b)
{
    while (*a != NULL && *b != NULL && (strcmp(*a, *b) == 0 || (sets_owner(*a) && sets_owner(*b)))) {
        a++;
        b++;
    }
    return *a == NULL && *b == NULL;
}

const char *entry_change_in_place(Migration *m, const Entry *before, const Entry *after)
{
    const char *const *was = statements_of(m, before), *const *is = statements_of(m, after);
    if (was == NULL || is == NULL) {
        return NULL;
    }
    if (owner_statement(is) != NULL && differ_only_in_owner(was, is)) {
        return owner_statement(is);
    }
    return creates_routine(after->sql) ? sql_format(&m->arena, "CREATE OR REPLACE %s", after->sql + strlen("CREATE "))
                                       : "";
}

const char *entry_indexed_table(Migration *m, const Entry *e)
{
    if (creates_index(e->sql)) {
        return name_after(m, e->sql, " ON ");
    }
    return text_begins(e->object, "CONSTRAINT ") && text_begins(e->sql, "ALTER TABLE ")
               ? name_after(m, e->sql, "ALTER TABLE ")
               : "";
}
