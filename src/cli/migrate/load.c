/*
 * cli/migrate/load.c: the entries in the target: storing them, running each once, and comparing them with the source.
 */
#include <stdlib.h>

#include "cli/migrate/migrate.h"

static bool is_kind(const char *object, const char *kind)
{
    return strncmp(object, kind, strlen(kind)) == 0;
}

Status entries_store(Migration *m, const Script *script)
{
    Endpoint *c = &m->target;
    for (size_t i = 0; i < script->n; i++) {
        const Entry *e = &script->v[i];
        const ArenaMark mark = arena_mark(&c->arena);
        TRY(RUN(c, "INSERT INTO rustdb_migrate.entries VALUES (%s, %L, %L)",
                arena_printf(&c->arena, "%zu, %d", i, (int)e->phase), e->object, e->sql));
        arena_rewind(&c->arena, mark);
    }
    return ST_OK;
}

/* ---- running ---- */

static const char *advice_for(const char *object, const Error *err)
{
    if (is_kind(object, "SETTING ")) {
        return "It is left out.";
    }
    if (is_kind(object, "EXTENSION ")) {
        return "Drop it from the source, or leave it out with start --skip-refused. The manual lists the extensions.";
    }
    return strcmp(err->sqlstate, "0A000") == 0
               ? "Replace it in the source, or leave it out with start --skip-refused."
               : "If it needs an object that was refused, mend that one. Or leave it out with start --skip-refused.";
}

static Status store_outcome(Migration *m, const char *number, const char *outcome, const char *sql)
{
    return RUN(&m->target, "UPDATE rustdb_migrate.entries SET outcome = %L WHERE n = %s; %s", outcome, number, sql);
}

/* A dump names roles that it does not create. True: the error was about one, which now exists. */
static bool create_missing_role(Migration *m)
{
    static const char before[] = "role \"", after[] = "\" does not exist";
    const char *message = m->err.message, *end = message != NULL ? strstr(message, after) : NULL;
    Error unwanted;
    err_clear(&unwanted);
    if (end == NULL || !is_kind(message, before) || end < message + strlen(before)) {
        return false;
    }
    const char *role = arena_strndup(&m->arena, message + strlen(before), (size_t)(end - message) - strlen(before));
    if (client_query(m->target.client, sql_format(&m->arena, "CREATE ROLE %I", role), NULL, &unwanted, NULL) != ST_OK) {
        return false;
    }
    err_clear(&m->err);
    return true;
}

/* The role of --to. If the source's role of that name is no superuser, its members and its functions gain rights. */
static bool is_own_superuser(const Migration *m, const char *object, const char *sql)
{
    return strcmp(object + strlen("ROLE "), m->to.info.v[CONN_USER]) == 0 && strstr(sql, " SUPERUSER ") != NULL;
}

/* M1: the statements of one query are one transaction. */
static Status run_entry(Migration *m, const ClientRows *entries, size_t i, bool leaves_out, unsigned *io_refused)
{
    const char *number = rows_text(entries, i, 0), *object = rows_text(entries, i, 1);
    Status st = store_outcome(m, number, "done", rows_text(entries, i, 2));
    while (st != ST_OK && m->given->dump != NULL && create_missing_role(m)) {
        st = store_outcome(m, number, "done", rows_text(entries, i, 2));
    }
    if (st == ST_OK || !error_is_refusal(&m->err)) {
        return st;
    }
    const bool exists = is_kind(object, "ROLE ") && strcmp(m->err.sqlstate, "42710") == 0;
    const bool is_harmless = exists || is_kind(object, "SETTING ");
    if (!exists) {
        report_finding(m->report, is_harmless || m->given->skip_refused != NULL ? SEVERITY_WARNING : SEVERITY_ERROR,
                       object, m->err.message,
                       m->given->skip_refused != NULL ? "It is left out." : advice_for(object, &m->err));
    } else if (m->given->to != NULL && !is_own_superuser(m, object, rows_text(entries, i, 2))) {
        report_finding(m->report, SEVERITY_WARNING, object,
                       "it exists in the target, and keeps its attributes and password",
                       "See to it that it is the same role.");
    }
    err_clear(&m->err);
    *io_refused += !is_harmless && !leaves_out;
    TRY(m->target.client->state != 'I' ? RUN(&m->target, "ROLLBACK") : ST_OK);
    return is_harmless || leaves_out ? store_outcome(m, number, "left out", "") : ST_OK;
}

Status entries_run(Migration *m, Phase phase, bool leaves_out, unsigned *io_refused)
{
    static const char *const activities[] = {"creating roles and tables", "building indexes, and granting rights",
                                             "checking foreign keys"};
    ClientRows entries;
    TRY(ASK(&m->target, &entries,
            "SELECT n, object, sql FROM rustdb_migrate.entries WHERE outcome IS NULL AND phase = %s ORDER BY n",
            arena_printf(&m->arena, "%d", (int)phase)));
    report_activity(m->report, activities[phase], "objects", (int64_t)entries.n);
    for (size_t i = 0; i < entries.n; i++) {
        const ArenaMark mark = arena_mark(&m->target.arena);
        TRY(run_entry(m, &entries, i, leaves_out, io_refused));
        arena_rewind(&m->target.arena, mark);
        report_advance(m->report, 1);
    }
    return ST_OK;
}

/* ---- comparing ---- */

static int by_object(const void *a, const void *b)
{
    const Entry *x = a, *y = b;
    const int order = strcmp(x->object, y->object);
    return order != 0 ? order : strcmp(x->sql, y->sql);
}

static void sort_entries(Script *script)
{
    if (script->v != NULL) {
        qsort(script->v, script->n, sizeof(Entry), by_object);
    }
}

/* Where a table's statements go on after a change of its replica identity, which the migration itself may have made. */
static const char *after_identity(const char *line)
{
    const char *end = strchrnul(line, '\n');
    const Str text = {line, (size_t)(end - line)};
    return is_kind(line, "ALTER TABLE ONLY ") &&
                   (text_ends(text, " REPLICA IDENTITY FULL;") || text_ends(text, " REPLICA IDENTITY NOTHING;"))
               ? end + (*end == '\n')
               : line;
}

static bool is_same(const char *x, const char *y)
{
    while (*x != '\0' || *y != '\0') {
        x = after_identity(x);
        y = after_identity(y);
        const size_t n = strcspn(x, "\n") + (strchr(x, '\n') != NULL);
        if (strncmp(x, y, n > 0 ? n : 1) != 0) {
            return false;
        }
        x += n;
        y += n;
    }
    return true;
}

static void compare(const Migration *m, Script *was, Script *is, Severity severity, unsigned *out_changed)
{
    sort_entries(was);
    sort_entries(is);
    *out_changed = 0;
    for (size_t i = 0, k = 0; i < was->n || k < is->n;) {
        const int order = i == was->n ? 1 : k == is->n ? -1 : strcmp(was->v[i].object, is->v[k].object);
        const char *object = order < 0 ? was->v[i].object : is->v[k].object;
        if (strstr(object, m->name) == NULL && (order != 0 || !is_same(was->v[i].sql, is->v[k].sql))) {
            report_finding(m->report, severity, object,
                           order < 0   ? "it has been dropped from the source since the start"
                           : order > 0 ? "it has been created in the source since the start"
                                       : "it has been changed in the source since the start",
                           severity == SEVERITY_ERROR ? "Do the same in the target, and give --accept-ddl to finish."
                                                      : NULL);
            ++*out_changed;
        }
        i += order <= 0;
        k += order >= 0;
    }
}

static Status read_both(Migration *m, Script *io_was, Script *io_is)
{
    ClientRows rows;
    TRY(ASK(&m->target, &rows, "SELECT object, sql FROM rustdb_migrate.entries"));
    for (size_t i = 0; i < rows.n; i++) {
        const Entry entry = {.object = rows_text(&rows, i, 0), .sql = rows_text(&rows, i, 1)};
        TRY(VEC_PUSH(io_was, entry) ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    }
    return script_of_source(m, io_is);
}

Status entries_compare(Migration *m, Severity severity, unsigned *out_changed)
{
    Script was = {.budget = &m->budget}, is = {.budget = &m->budget};
    const Status st = read_both(m, &was, &is);
    if (st == ST_OK) {
        compare(m, &was, &is, severity, out_changed);
    }
    VEC_DONE(&was);
    VEC_DONE(&is);
    return st;
}
