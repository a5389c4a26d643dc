/*
 * monitor/advice/missing.c: indexes that would make statements of pg_stat_statements cheaper.
 */
#include <stdio.h>
#include <stdlib.h>

#include "monitor/advice/trial.h"

enum {
    TIME_LIMIT_US = 2 * 1000 * 1000,
    STATEMENTS_MAX = 500,
    UNCHECKED_ROWS_MAX = 20,
    PAGES_PER_CALL_MIN = 8, /* a statement that reads fewer has nothing to gain */
};

/* Of the cost without it, a plan must cost at most so much with an index, and with a further column in that. */
static const double INDEX_COST_SHARE = 0.75, COLUMN_COST_SHARE = 0.8;

typedef struct Finding {
    Candidate index;
    AdvisedStatement statement;
} Finding;

typedef struct Search {
    const Advisor *a;
    int64_t deadline_us, since_us;
    VEC(Finding) findings;
    uint32_t n_unchecked_rows, n_left_out;
} Search;

static bool has_time(const Search *search)
{
    return os_monotonic_us() < search->deadline_us;
}

/* ---- one statement ---- */

/* *out_cost is `cost_without` if the plan does not take the index. */
static Status cost_with(Trial *t, const Candidate *index, double cost_without, double *out_cost)
{
    TrialPlan plan = {0};
    TRY(trial_plan(t, index, 1, false, &plan));
    *out_cost = plan.uses_supposed ? plan.cost : cost_without;
    return ST_OK;
}

/* `index` first, so that it wins a tie; then all that have one more column, at any place. */
static uint32_t list_wider(const Trial *t, const Candidate *index, Candidate *out)
{
    uint32_t n = 0;
    out[n++] = *index;
    for (const Candidate *column = t->columns; column < t->columns + t->n_columns; column++) {
        bool is_new = column->table == index->table;
        for (uint16_t k = 0; k < index->n_keys; k++) {
            is_new &= index->keys[k] != column->keys[0];
        }
        for (int at = index->n_keys; is_new && at >= 0; at--) {
            Candidate *wider = &out[n++];
            *wider = *index;
            memmove(&wider->keys[at + 1], &wider->keys[at], (size_t)(wider->n_keys++ - at) * sizeof *wider->keys);
            wider->keys[at] = column->keys[0];
        }
    }
    return n;
}

/* *out_wider is `index` if the planner has no use for another column. */
static Status choose_wider(Trial *t, const Candidate *index, Candidate *out_wider)
{
    Candidate *choices = ARENA_ARRAY(&t->arena, Candidate, 1 + t->n_columns * CANDIDATE_KEYS_MAX);
    TrialPlan plan = {0};
    TRY(choices != NULL ? ST_OK : ctx_nomem(&t->s->cx, t->n_columns * sizeof *choices));
    TRY(trial_plan(t, choices, list_wider(t, index, choices), true, &plan));
    *out_wider = *index;
    for (uint32_t i = 0; i < plan.n_used; i++) {
        *out_wider = plan.used[i].n_keys > out_wider->n_keys ? plan.used[i] : *out_wider;
    }
    return ST_OK;
}

/* Adds columns to an index of one while that pays. */
static Status grow(const Search *search, Trial *t, double cost_without, Candidate *io_index, double *out_cost)
{
    TRY(cost_with(t, io_index, cost_without, out_cost));
    while (io_index->n_keys < CANDIDATE_KEYS_MAX && has_time(search)) {
        Candidate wider = *io_index;
        double cost = *out_cost;
        TRY(choose_wider(t, io_index, &wider));
        TRY(wider.n_keys > io_index->n_keys ? cost_with(t, &wider, cost_without, &cost) : ST_OK);
        if (cost > COLUMN_COST_SHARE * *out_cost || wider.n_keys == io_index->n_keys) {
            break;
        }
        *io_index = wider;
        *out_cost = cost;
    }
    return ST_OK;
}

/* The findings from `first` on are of the same statement, which gets one index for each table. */
static Status keep(Search *search, size_t first, const Finding *finding)
{
    for (Finding *f = search->findings.v + first; f < search->findings.v + search->findings.n; f++) {
        if (f->index.table == finding->index.table) {
            *f = finding->statement.cost_share < f->statement.cost_share ? *finding : *f;
            return ST_OK;
        }
    }
    return VEC_PUSH(&search->findings, *finding) ? ST_OK : ctx_nomem(&search->a->s->cx, sizeof *finding);
}

static Status search_indexes(Search *search, Trial *t, const StatementRow *row)
{
    const size_t first = search->findings.n;
    TrialPlan now = {0}, seeds = {0};
    TRY(trial_plan(t, NULL, 0, false, &now));
    TRY(trial_plan(t, t->columns, t->n_columns, true, &seeds));
    for (uint32_t i = 0; i < seeds.n_used && has_time(search); i++) {
        Candidate index = seeds.used[i];
        double cost = 0;
        TRY(grow(search, t, now.cost, &index, &cost));
        if (cost > 0 && cost <= INDEX_COST_SHARE * now.cost) {
            TRY(keep(search, first, &(Finding){index, {row, cost / now.cost}}));
        }
    }
    return ST_OK;
}

/* Is the error about the statement, and not about this session or the server? */
static bool is_statements_fault(Status st)
{
    static const char *const classes[] = {"0A", "22", "39", "3F", "42", "54", "55"};
    for (size_t i = 0; i < ARRAY_LEN(classes); i++) {
        if (memcmp(status_sqlstate(st), classes[i], 2) == 0) {
            return true;
        }
    }
    return false;
}

static Status report_unchecked(Search *search, const StatementRow *row)
{
    enum { REASON_BYTES = 512 };
    Error *err = &search->a->s->error;
    const Str message = str_from(err->message != NULL ? err->message : "a table was dropped");
    char reason[REASON_BYTES];
    (void)snprintf(reason, sizeof reason, "It could not be planned: %.*s",
                   (int)utf8_clip(message.p, message.len, REASON_BYTES - 64), message.p);
    err_clear(err);
    if (search->n_unchecked_rows == UNCHECKED_ROWS_MAX) {
        search->n_left_out++;
        return ST_OK;
    }
    search->n_unchecked_rows++;
    return advice_add(search->a, &(Advice){.kind = "unchecked",
                                           .reason = reason,
                                           .since_us = search->since_us,
                                           .statements = &(AdvisedStatement){.row = row},
                                           .n_statements = 1});
}

static Status examine(Search *search, const StatementRow *row)
{
    Session *s = search->a->s;
    Trial t;
    Status st = trial_begin(&t, s, row);
    if (st == ST_OK && row->text.len + 4 > STATEMENT_TEXT_BYTES_MAX) {
        st = err_set(&s->error, ST_PROGRAM_LIMIT_EXCEEDED, "its text was cut");
    }
    st = st == ST_OK && t.n_columns > 0 ? search_indexes(search, &t, row) : st;
    const bool reads_only_catalogs = t.has_relations && t.tables.count == 0 && st != ST_LOCK_NOT_AVAILABLE;
    trial_end(&t);
    if (st == ST_OK || !is_statements_fault(st)) {
        return st;
    }
    if (reads_only_catalogs) {
        err_clear(&s->error);
        return ST_OK;
    }
    return report_unchecked(search, row);
}

/* ---- all statements ---- */

static bool may_read_tables(Str text)
{
    static const char *const words[] = {"select", "with", "update", "delete", "insert", "merge", "("};
    Scanner scanner = scan_begin(text.p, text.len);
    const ScanToken first = scan_next(&scanner);
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (str_eq_ascii_nocase((Str){text.p + first.begin, first.len}, str_from(words[i]))) {
            return true;
        }
    }
    return false;
}

static bool may_gain(const StatementRow *row)
{
    const StatementSums *sums = &row->sums;
    return sums->executions.n > 0 && may_read_tables(row->text) &&
           (sums->counts[USAGE_PAGES_HIT] + sums->counts[USAGE_PAGES_READ]) / sums->executions.n >= PAGES_PER_CALL_MIN;
}

static int by_time_descending(const void *a, const void *b)
{
    const uint64_t x = ((const StatementRow *)a)->sums.executions.total_us;
    const uint64_t y = ((const StatementRow *)b)->sums.executions.total_us;
    return (x < y) - (x > y);
}

/* Those of this database whose texts pg_stat_statements shows to the viewer, the most costly first. */
static Status choose_statements(Session *s, StatementRows *out_rows)
{
    StatementRows rows = {0};
    bool sees_all = false;
    size_t n = 0;
    TRY(catalog_is_member(&s->cx, &s->view, s->role, ROLE_READ_ALL_STATS, CAT_PRIVILEGED, &sees_all));
    TRY(statement_table_read(&s->cx, &s->engine->stats.statements, true, &rows));
    for (size_t i = 0; i < rows.n; i++) {
        const StatementKey *key = &rows.v[i].key;
        if (key->database == s->view.database && (sees_all || key->role == s->role) && may_gain(&rows.v[i])) {
            rows.v[n++] = rows.v[i];
        }
    }
    if (n > 1) {
        qsort(rows.v, n, sizeof *rows.v, by_time_descending);
    }
    *out_rows = (StatementRows){rows.v, n};
    return ST_OK;
}

/* An index that begins with the finding's takes its place, if the statement gains by that one too. */
static Status try_longer(Search *search, Finding *f)
{
    Candidate longest = f->index;
    for (size_t i = 0; i < search->findings.n; i++) {
        longest = candidate_begins_with(&search->findings.v[i].index, &longest) ? search->findings.v[i].index : longest;
    }
    if (longest.n_keys == f->index.n_keys) {
        return ST_OK;
    }
    Trial t;
    TrialPlan now = {0};
    double cost = 0;
    Status st = trial_begin(&t, search->a->s, f->statement.row);
    st = st == ST_OK ? trial_plan(&t, NULL, 0, false, &now) : st;
    st = st == ST_OK ? cost_with(&t, &longest, now.cost, &cost) : st;
    trial_end(&t);
    if (st == ST_OK && cost > 0 && cost <= INDEX_COST_SHARE * now.cost) {
        f->index = longest;
        f->statement.cost_share = cost / now.cost;
    }
    return st;
}

/* ---- rows ---- */

static Status put_command(const Advisor *a, const Candidate *index, StrBuf *out)
{
    CatRelation *table = NULL;
    TRY(catalog_relation(&a->s->cx, &a->s->view, index->table, &table)); /* its trial has locked it */
    strbuf_puts(out, "CREATE INDEX ON ");
    const Status st = advice_put_name(a, table->schema, table->name, out);
    for (uint16_t k = 0; k < index->n_keys; k++) {
        strbuf_puts(out, k == 0 ? " (" : ", ");
        catalog_quote(str_from(table->columns[index->keys[k] - 1].name), out);
    }
    strbuf_putc(out, ')');
    catalog_release(table);
    return st == ST_OK && out->failed ? ctx_nomem(&a->s->cx, out->len) : st;
}

/* Reports the index of findings.v[first] with all statements that want it, and empties their findings. */
static Status report_index(Search *search, size_t first, AdvisedStatement *room)
{
    const Candidate index = search->findings.v[first].index;
    StrBuf command;
    char reason[80];
    uint32_t n = 0;
    for (Finding *f = search->findings.v + first; f < search->findings.v + search->findings.n; f++) {
        if (candidate_equals(&f->index, &index)) {
            room[n++] = f->statement;
            f->index = (Candidate){0};
        }
    }
    (void)snprintf(reason, sizeof reason, "The planner would use it for %u statement%s.", n, n == 1 ? "" : "s");
    strbuf_init(&command, &search->a->s->budget);
    Status st = put_command(search->a, &index, &command);
    if (st == ST_OK) {
        st = advice_add(search->a, &(Advice){.kind = "missing",
                                             .table = index.table,
                                             .reason = reason,
                                             .command = command.p,
                                             .since_us = search->since_us,
                                             .statements = room,
                                             .n_statements = n});
    }
    strbuf_done(&command);
    return st;
}

static Status report_findings(Search *search)
{
    Ctx *cx = &search->a->s->cx;
    char reason[80];
    AdvisedStatement *room = ARENA_ARRAY(cx->arena, AdvisedStatement, search->findings.n + 1);
    TRY(room != NULL ? ST_OK : ctx_nomem(cx, search->findings.n * sizeof *room));
    for (size_t i = 0; i < search->findings.n; i++) {
        TRY(search->findings.v[i].index.n_keys > 0 ? report_index(search, i, room) : ST_OK);
    }
    if (search->n_left_out == 0) {
        return ST_OK;
    }
    (void)snprintf(reason, sizeof reason, "Further statements that were not planned: %u.", search->n_left_out);
    return advice_add(search->a, &(Advice){.kind = "unchecked", .reason = reason, .since_us = search->since_us});
}

static Status search_all(Search *search)
{
    StatementRows rows = {0};
    size_t done = 0;
    TRY(choose_statements(search->a->s, &rows));
    for (; done < rows.n && done < STATEMENTS_MAX && has_time(search); done++) {
        TRY(examine(search, &rows.v[done]));
    }
    search->n_left_out += (uint32_t)(rows.n - done);
    search->deadline_us += TIME_LIMIT_US / 2;
    for (size_t i = 0; i < search->findings.n && has_time(search); i++) {
        TRY(try_longer(search, &search->findings.v[i]));
    }
    return report_findings(search);
}

Status advise_on_missing(const Advisor *a)
{
    Search search = {.a = a,
                     .deadline_us = os_monotonic_us() + TIME_LIMIT_US,
                     .since_us = statement_table_info(&a->s->engine->stats.statements).reset_us,
                     .findings.budget = &a->s->budget};
    const Status st = search_all(&search);
    VEC_DONE(&search.findings);
    return st;
}
