/*
 * contrib/postgres_fdw/postgres_fdw.c: the wrapper for PostgreSQL and RustDB servers: its table of functions, and those
 * that concern a whole table.
 */
#include "contrib/postgres_fdw/postgres_fdw.h"

#include <math.h>
#include <stdlib.h>

#include "contrib/postgres_fdw/import.h"
#include "contrib/postgres_fdw/link.h"
#include "contrib/postgres_fdw/options.h"
#include "contrib/validator.h"

/* ---- options ---- */

const char *pgfdw_option(const ForeignRelation *relation, const char *name)
{
    const char *own = foreign_option(relation->table.options, name);
    return own != NULL ? own : foreign_option(relation->server.options, name);
}

bool pgfdw_is_on(const char *value, bool absent)
{
    bool is_on = absent;
    return value != NULL && option_read_bool(NULL, &(ForeignOption){"", value}, &is_on) == ST_OK ? is_on : absent;
}

double pgfdw_number(const char *value, double absent)
{
    const double number = value != NULL ? strtod(value, NULL) : absent;
    return number >= 0 && number <= INT32_MAX ? number : absent;
}

/* ---- whole tables ---- */

/* Runs the statement on the table's server, and gives `n` texts of its first row in cx->arena. */
static Status run_statement(Ctx *cx, const ForeignRelation *relation, const StrBuf *sql, uint32_t n,
                            const char **out_values)
{
    Link *link = NULL;
    TRY(link_acquire(cx->session, relation, &link));
    const Status st = link_query_row(link, relation, sql->failed ? NULL : sql->p, cx->arena, n, out_values);
    link_release(link);
    return st;
}

static Status ask_for_rows(Ctx *cx, const ForeignRelation *relation, StrBuf *sql, double *io_rows)
{
    static const char label[] = " rows=";
    const char *line;
    strbuf_puts(sql, "EXPLAIN SELECT NULL FROM ");
    TRY(pgfdw_put_table(cx, relation, sql));
    TRY(run_statement(cx, relation, sql, 1, &line));
    const char *costs = strrchr(line, '('), *rows = costs != NULL ? strstr(costs, label) : NULL;
    if (rows == NULL) {
        return err_set(cx->err, ST_FDW_ERROR, "could not interpret the EXPLAIN output of server \"%s\"",
                       relation->server.name);
    }
    const double found = strtod(rows + strlen(label), NULL);
    *io_rows = isfinite(found) ? found : *io_rows;
    return ST_OK;
}

static Status estimate(Ctx *cx, const ForeignRelation *relation, ForeignEstimate *io_estimate)
{
    const ForeignOptions options = relation->server.options;
    StrBuf sql;
    io_estimate->startup_cost = pgfdw_number(foreign_option(options, "fdw_startup_cost"), io_estimate->startup_cost);
    io_estimate->row_cost = pgfdw_number(foreign_option(options, "fdw_tuple_cost"), io_estimate->row_cost);
    if (!pgfdw_is_on(pgfdw_option(relation, "use_remote_estimate"), false)) {
        return ST_OK;
    }
    strbuf_init(&sql, cx->budget);
    const Status st = ask_for_rows(cx, relation, &sql, &io_estimate->table_rows);
    strbuf_done(&sql);
    return st;
}

static Status may_change(Ctx *cx, const ForeignRelation *relation, LogicalModifyKind kind)
{
    static const char *const changes[] = {"inserts", "updates", "deletes"};
    return pgfdw_is_on(pgfdw_option(relation, "updatable"), true)
               ? ST_OK
               : err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "foreign table \"%s\" does not allow %s",
                         relation->rel->name, changes[kind]);
}

static Status list_truncated(Ctx *cx, const ForeignRelation *relations, size_t n, StrBuf *sql)
{
    for (size_t i = 0; i < n; i++) {
        if (!pgfdw_is_on(pgfdw_option(&relations[i], "truncatable"), true)) {
            return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "foreign table \"%s\" does not allow truncates", relations[i].rel->name);
        }
        strbuf_puts(sql, i == 0 ? "TRUNCATE " : ", ");
        TRY(pgfdw_put_table(cx, &relations[i], sql));
    }
    return ST_OK;
}

static Status truncate_tables(Ctx *cx, const ForeignRelation *relations, size_t n, bool cascades,
                              bool restarts_sequences)
{
    StrBuf sql;
    strbuf_init(&sql, cx->budget);
    Status st = list_truncated(cx, relations, n, &sql);
    if (st == ST_OK) {
        strbuf_printf(&sql, " %s IDENTITY %s", restarts_sequences ? "RESTART" : "CONTINUE",
                      cascades ? "CASCADE" : "RESTRICT");
        st = run_statement(cx, relations, &sql, 0, NULL);
    }
    strbuf_done(&sql);
    return st;
}

static const ForeignWrapper wrapper = {
    .handler = "postgres_fdw_handler",
    .estimate = estimate,
    .can_evaluate = pgfdw_can_evaluate,
    .plan = pgfdw_plan,
    .open_reader = pgfdw_open_reader,
    .start = pgfdw_start,
    .next = pgfdw_next,
    .close_reader = pgfdw_close_reader,
    .may_change = may_change,
    .open_writer = pgfdw_open_writer,
    .fetch = pgfdw_fetch,
    .write = pgfdw_write,
    .close_writer = pgfdw_close_writer,
    .truncate = truncate_tables,
};

static Status register_functions(Ctx *cx, Engine *e)
{
    TRY(postgres_fdw_register_validator(cx, e));
    return pgfdw_register_functions(cx, e);
}

const Contrib postgres_fdw_contrib = {.part = {.foreign_wrapper = &wrapper,
                                               .foreign_importer = &POSTGRES_FDW_IMPORTER,
                                               .steps[STEP_REGISTER] = register_functions,
                                               .session_ends = links_end}};
