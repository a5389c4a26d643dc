/*
 * cli/import_load.c: runs an import over the shell's link, and prints what was found.
 *
 * The table is created and filled in one transaction or, within the user's transaction, under one savepoint. No
 * transaction of the import is open while the file is surveyed.
 */
#include <inttypes.h>

#include "base/error_context.h"
#include "base/minmax.h"
#include "base/try.h"
#include "cli/import_int.h"
#include "import/data_set.h"
#include "settings/compatibility.h"
#include "sources/sources.h"

enum { INDENT = 2, GAP = 2 };

typedef struct Load {
    Shell *s;
    const ImportJob *job;
    ImportOptions options; /* the job's, and what the server's compatibility_level adds */
    ImportFile *file;
    Error err;
    Error refusal; /* the server's error of the COPY, which counts rows rather than lines */
    Arena arena;
    Ctx cx;
    StrBuf sql;
    ImportTable table;
    Import *import;
    ImportFiles files; /* of a folder */
    const char **paths;
    bool nested; /* in a transaction of the user */
    bool commit_in_doubt;
} Load;

void import_visible_error(const Error *from, Error *out_error)
{
    ErrorContext room;
    const char *const parts[] = {from->message, from->detail, from->hint, err_context_with_query(from, &room)};
    void (*const setters[])(Error *, const char *, ...) = {NULL, err_detail, err_hint, err_context};
    Budget budget;
    StrBuf text;
    budget_init(&budget, "message", NULL, 0, 0);
    strbuf_init(&text, &budget);
    err_clear(out_error);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        strbuf_reset(&text);
        import_put_visible(str_from(parts[i] != NULL ? parts[i] : ""), &text);
        if (i == 0) {
            (void)err_set(out_error, from->status, "%s", text.p);
        } else if (parts[i] != NULL) {
            setters[i](out_error, "%s", text.p);
        }
    }
    memcpy(out_error->sqlstate, from->sqlstate, sizeof out_error->sqlstate);
    strbuf_done(&text);
    budget_done(&budget);
}

/* ---- statements ---- */

/* Runs l->sql and empties it. An error of the server goes to fate.error, or else to l->err. */
static Status run_sql(Load *l, Fate fate)
{
    Table unused;
    table_init(&unused, &l->s->budget);
    fate.keep = fate.keep != NULL ? fate.keep : &unused;
    fate.error = fate.error != NULL ? fate.error : &l->err;
    bool no_memory = l->sql.failed;
    bool well = !no_memory && run_text(l->s, strbuf_str(&l->sql), &fate);
    no_memory |= fate.keep->failed;
    table_done(&unused);
    strbuf_reset(&l->sql);
    if (no_memory) {
        return err_set(fate.error, ST_OUT_OF_MEMORY, NULL);
    }
    return well ? ST_OK : err_set(fate.error, ST_CONNECTION_FAILURE, "the connection was lost");
}

static Status run_words(Load *l, const char *sql)
{
    strbuf_puts(&l->sql, sql);
    return run_sql(l, (Fate){0});
}

/* Runs `work` so that a failure leaves no trace, neither in the database nor in the user's transaction. */
static Status atomically(Load *l, Status (*work)(Load *l))
{
    Shell *s = l->s;
    Status st = run_words(l, l->nested ? "SAVEPOINT rustdb_import" : "BEGIN");
    bool begun = st == ST_OK;
    st = st == ST_OK ? work(l) : st;
    st = st == ST_OK ? import_check_canceled(s, &l->err) : st;
    if (st == ST_OK) {
        st = run_words(l, l->nested ? "RELEASE rustdb_import" : "COMMIT");
        l->commit_in_doubt = st != ST_OK && !l->nested && l->err.status == ST_CONNECTION_FAILURE;
    }
    /* A second Ctrl-C can cancel the rollback itself. */
    for (int tries = 0; st != ST_OK && (begun || !l->nested) && tries < 3; tries++) {
        if (s->quit || s->link->ops->status(s->link) == 'I' ||
            run_words(l, l->nested ? "ROLLBACK TO rustdb_import; RELEASE rustdb_import" : "ROLLBACK") == ST_OK) {
            break;
        }
    }
    return st;
}

/* Names in the statements are UTF-8, whatever the user has set. */
static Status set_encoding(Load *l, Encoding encoding)
{
    if (l->s->quit || l->s->link->encoding == encoding) {
        return ST_OK;
    }
    strbuf_printf(&l->sql, "SET client_encoding = '%s'", encoding_name(encoding));
    return run_sql(l, (Fate){0});
}

static Status complete_options(Load *l)
{
    Table t;
    table_init(&t, &l->s->budget);
    strbuf_puts(&l->sql, "SELECT " COMPATIBILITY_LEVEL_SQL);
    const Status st = run_sql(l, (Fate){.keep = &t});
    const Str level = st == ST_OK && t.n_rows == 1 && t.n_columns == 1 ? table_value(&t, 0, 0) : STR_LIT("");
    l->options = l->job->options;
    l->options.ignores_layout = !level_has_behavior(level, BEHAVIOR_sheet_layout);
    l->options.loads_numbered_line = !level_has_behavior(level, BEHAVIOR_numbered_headings);
    l->options.ignores_pandas_index = !level_has_behavior(level, BEHAVIOR_pandas_index);
    table_done(&t);
    return st;
}

static Status look_up_table(Load *l)
{
    Table t;
    TRY(complete_options(l));
    table_init(&t, &l->s->budget);
    import_put_lookup(&l->table, &l->sql);
    Status st = run_sql(l, (Fate){.keep = &t});
    for (size_t row = 0; st == ST_OK && row < t.n_rows && t.n_columns == 2; row++) {
        st = import_table_add(&l->cx, &l->table, table_value(&t, row, 0), table_value(&t, row, 1));
    }
    table_done(&t);
    return st;
}

/* ---- the report ---- */

static void say(Load *l, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void say(Load *l, const char *fmt, ...)
{
    StrBuf line, visible;
    va_list ap;
    if (l->s->quiet) {
        return;
    }
    strbuf_init(&line, &l->s->budget);
    strbuf_init(&visible, &l->s->budget);
    va_start(ap, fmt);
    strbuf_vprintf(&line, fmt, ap);
    va_end(ap);
    while (line.len > 0 && line.p[line.len - 1] == ' ') {
        line.len--;
    }
    import_put_visible(strbuf_str(&line), &visible);
    (void)fprintf(l->s->target.out, "%s\n", visible.p);
    (void)fflush(l->s->target.out);
    strbuf_done(&visible);
    strbuf_done(&line);
}

static int width_of(const char *text)
{
    return (int)screen_width(str_from(text));
}

static void say_findings(Load *l)
{
    const ImportReport *r = import_report(l->import);
    int names = width_of("encoding"), types = 0;
    say(l, "%s: %" PRIu64 " row%s, %u column%s", l->file->source.name[0] != '\0' ? l->job->path : "standard input",
        r->rows, r->rows == 1 ? "" : "s", r->n_columns, r->n_columns == 1 ? "" : "s");
    for (uint32_t i = 0; i < r->n_findings; i++) {
        say(l, "%*s%-*s%s", INDENT, "", names + GAP, r->findings[i].topic, r->findings[i].text);
    }
    for (uint32_t i = 0; i < r->n_columns; i++) {
        names = MAX(width_of(r->columns[i].name), names);
        types = MAX(width_of(r->columns[i].type), types);
    }
    say(l, "%s", "");
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const ImportColumn *c = &r->columns[i];
        say(l, "%*s%s%*s%s%*s%s", INDENT, "", c->name, names + GAP - width_of(c->name), "", c->type,
            types + GAP - width_of(c->type), "", c->remark);
    }
    say(l, "%s", "");
}

static void say_outcome(Load *l)
{
    uint64_t rows = import_report(l->import)->rows;
    const char *plural = rows == 1 ? "" : "s", *pending = l->nested ? " The transaction is still open." : "";
    if (l->job->dry_run && !l->table.exists) {
        import_put_create(l->import, &l->sql);
        say(l, "Nothing was loaded. Without --dry-run, the rows would go into a new table:");
        say(l, "%s;", l->sql.p);
        strbuf_reset(&l->sql);
        return;
    }
    import_put_table(&l->table, &l->sql);
    if (l->job->dry_run) {
        say(l, "Nothing was loaded. Without --dry-run, the rows would be appended to table %s.", l->sql.p);
    } else if (l->table.exists) {
        say(l, "Appended %" PRIu64 " row%s to table %s.%s", rows, plural, l->sql.p, pending);
    } else {
        say(l, "Created table %s with %" PRIu64 " row%s.%s", l->sql.p, rows, plural, pending);
    }
    strbuf_reset(&l->sql);
}

/* ---- the steps ---- */

/* Runs a step that only reads the file, in such a way that Ctrl-C ends the step and not the program. */
static Status interruptibly(Load *l, Status (*step)(Load *l))
{
    statement_begin(l->s);
    Status st = step(l);
    statement_end(l->s);
    import_file_activity(l->file, NULL);
    return st == ST_OK ? import_check_canceled(l->s, &l->err) : st;
}

static Status choose_file(void *arg, uint32_t file)
{
    Load *l = arg;
    return import_file_switch(l->file, l->paths[file], &l->err);
}

static Status survey(Load *l)
{
    TRY(import_file_prepare(l->file, l->s, &l->err));
    import_file_activity(l->file, "Examining");
    if (l->file->folder[0] != '\0') {
        uint32_t n = 0;
        TRY(sources_list_folder(&l->cx, l->file->folder, &l->paths, &n));
        l->files = (ImportFiles){.n = n, .arg = l, .source = &l->file->source, .choose = choose_file};
        return import_open_files(&l->cx, &l->files, &l->options, &l->table, &l->arena, &l->import);
    }
    return import_open(&l->cx, &l->file->source, &l->options, &l->table, &l->import);
}

static Status convert_only(Load *l)
{
    Str unused;
    Status st;
    import_file_activity(l->file, "Checking");
    while ((st = import_next(l->import, &unused)) == ST_OK) {
    }
    return st == ST_END ? ST_OK : st;
}

static LineResult supply_rows(void *arg, Str *out_data)
{
    Load *l = arg;
    Status st = l->err.status != ST_OK ? l->err.status : import_next(l->import, out_data);
    return st == ST_OK ? LINE_READ : st == ST_END ? LINE_END : LINE_ABANDONED;
}

static Status create_and_copy(Load *l)
{
    if (!l->table.exists) {
        import_put_create(l->import, &l->sql);
        TRY(run_sql(l, (Fate){0}));
    }
    import_put_copy(l->import, &l->sql);
    import_file_activity(l->file, "Loading");
    Status st = run_sql(l, (Fate){.error = &l->refusal, .copy_in = supply_rows, .copy_arg = l});
    import_file_activity(l->file, NULL);
    /* If the import has abandoned the COPY, the server says that it was canceled, unless an earlier row was wrong. */
    bool abandoned = l->err.status != ST_OK && strcmp(l->refusal.sqlstate, status_sqlstate(ST_QUERY_CANCELED)) == 0;
    if (abandoned || import_check_canceled(l->s, &l->err) != ST_OK) {
        err_clear(&l->refusal);
    }
    return l->err.status != ST_OK ? l->err.status : st;
}

static Status locate_refusal(Load *l)
{
    Error located;
    import_file_activity(l->file, "Finding the refused line");
    import_locate_error(l->import, &l->refusal, &located);
    err_copy(&l->err, &located);
    return l->err.status;
}

static Status run_steps(Load *l)
{
    TRY(import_table_name(&l->cx, l->job->table, l->file->source.name, &l->table));
    TRY(set_encoding(l, ENC_UTF8));
    TRY(atomically(l, look_up_table));
    TRY(interruptibly(l, survey));
    say_findings(l);
    if (l->job->dry_run) {
        return interruptibly(l, convert_only);
    }
    Status st = atomically(l, create_and_copy);
    return l->refusal.status != ST_OK ? interruptibly(l, locate_refusal) : st;
}

void import_run(Shell *s, const ImportJob *job, ImportFile *file)
{
    Load l = {.s = s, .job = job, .file = file, .nested = s->link->ops->status(s->link) != 'I'};
    int64_t begin_us = os_monotonic_us();
    const Encoding client_encoding = s->link->encoding;
    Error visible;
    err_clear(&l.err);
    err_clear(&l.refusal);
    arena_init(&l.arena, &s->budget, 4096);
    ctx_init(&l.cx, &l.err, &s->budget, &l.arena);
    strbuf_init(&l.sql, &s->budget);
    Status st = run_steps(&l);
    if (st == ST_OK) {
        say_outcome(&l);
    } else {
        const char *path = l.files.current < l.files.n ? l.paths[l.files.current] : job->path;
        err_context(&l.err, "importing %s; %s", file->source.name[0] != '\0' ? path : "standard input",
                    l.commit_in_doubt ? "it is not known whether the commit took place" : "nothing was loaded");
    }
    Status restored = set_encoding(&l, client_encoding);
    if (st != ST_OK || restored != ST_OK) {
        import_visible_error(&l.err, &visible);
    }
    end_as_statement(s, st != ST_OK || restored != ST_OK ? &visible : NULL,
                     st == ST_OK && !job->dry_run ? import_report(l.import)->rows : 0, begin_us);
    import_free(l.import);
    strbuf_done(&l.sql);
    arena_done(&l.arena);
}
