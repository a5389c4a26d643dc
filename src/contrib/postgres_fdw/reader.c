/*
 * contrib/postgres_fdw/reader.c: runs a query in a portal of the remote server, and fetches its rows in portions.
 *
 * Without fetch_size the portions grow from 100 rows, so a consumer that stops early has cost little, and a long scan
 * needs few round trips.
 */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "contrib/postgres_fdw/join_keys.h"
#include "contrib/postgres_fdw/link.h"
#include "contrib/postgres_fdw/row_queue.h"

enum { FIRST_FETCH_ROWS = 100, FETCH_GROWTH = 8, FETCH_ROWS_MAX = 50000, FETCH_BYTES = 1024 * 1024 };
enum { CHUNK_BYTES = 1024 * 1024, SCRATCH_BYTES = 1024, PORTAL_NAME_BYTES = 24 };
/* PostgreSQL 13 compares each row with every element of = ANY, so longer lists are joined. */
enum { LISTED_KEYS_MAX = 16 };

typedef struct Reader {
    ForeignReader base;
    Session *session;
    const ForeignQuery *query;
    const ForeignPlan *plan;
    const ValueType *types;
    SessionFacts facts;
    Link *link;
    Arena scratch;
    RowQueue rows;
    Str *texts; /* of one row */

    char portal[PORTAL_NAME_BYTES]; /* "" = none is open */
    uint64_t transaction;           /* Link.transaction of the portal */
    bool has_more;                  /* the portal is suspended */
    uint32_t fetch_rows;            /* 0 = all */
    bool fetches_grow;
    uint64_t fetched_bytes; /* by the last request */
    uint64_t n_fetched;     /* since the start */
    double sample_part;     /* of the table's rows; 0 = it is not sampled, or the size of the table is known */

    /* Of the first request. */
    StrBuf sql;
    Str *values;
    Oid *value_types;
    uint32_t n_values;
} Reader;

static uint32_t n_remote_columns(const Reader *r)
{
    return MAX(r->query->outputs.n, 1U);
}

Status pgfdw_open_reader(Ctx *cx, const ForeignQuery *query, const ForeignPlan *plan, const ValueType *types,
                         ForeignReader **out_reader)
{
    Session *s = cx->session;
    if (s == NULL) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "a foreign table cannot be read outside of a session");
    }
    Reader *r = mem_alloc0(&s->budget, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    *r = (Reader){.session = s, .query = query, .plan = plan, .types = types, .facts = pgfdw_transfer_facts(s)};
    *out_reader = &r->base;
    arena_init(&r->scratch, &s->budget, SCRATCH_BYTES);
    strbuf_init(&r->sql, &s->budget);
    row_queue_init(&r->rows, s);
    r->texts = mem_alloc(&s->budget, n_remote_columns(r) * sizeof *r->texts);
    return r->texts != NULL ? link_acquire(s, query->relation, &r->link) : ctx_nomem(cx, sizeof *r->texts);
}

static void close_portal(Reader *r)
{
    if (r->portal[0] != '\0' && r->transaction == r->link->transaction) {
        link_close_portal(r->link, r->portal);
    }
    r->portal[0] = '\0';
}

void pgfdw_close_reader(ForeignReader *reader)
{
    Reader *r = (Reader *)reader;
    Budget *budget = &r->session->budget;
    close_portal(r);
    link_release(r->link);
    row_queue_done(&r->rows);
    strbuf_done(&r->sql);
    arena_done(&r->scratch);
    mem_free(budget, r->texts, r->texts != NULL ? n_remote_columns(r) * sizeof *r->texts : 0);
    mem_free(budget, r, sizeof *r);
}

/* ---- the text and the parameters of the query ---- */

static Status add_value(Reader *r, const StrBuf *text, Oid type)
{
    const char *copy = text != NULL && !text->failed ? arena_strndup(&r->scratch, text->p, text->len) : NULL;
    if (text != NULL && copy == NULL) {
        return ctx_nomem(&r->session->cx, text->len);
    }
    r->values[r->n_values] = (Str){copy, text != NULL ? text->len : 0};
    r->value_types[r->n_values++] = pgfdw_is_built_in(type) ? type : OID_TEXT; /* the query casts each */
    return ST_OK;
}

static Status add_parameters(Reader *r, const ExprParam *params, StrBuf *text)
{
    const RemoteQuery *parts = r->plan->own;
    FnCtx fx = {.cx = &r->session->cx, .arena = &r->scratch, .facts = &r->facts};
    for (uint32_t i = 0; i < r->query->params.n; i++) {
        const ValueType *type = &r->query->params.v[i]->type;
        strbuf_reset(text);
        if (!params[i].is_null) {
            TRY(type_out(&fx, type, &params[i].value, text));
        }
        TRY(add_value(r, params[i].is_null ? NULL : text, parts->is_untyped[i] ? 0 : type->oid));
    }
    return ST_OK;
}

static Status put_array(Reader *r, const ForeignKeys *keys, StrBuf *element, StrBuf *out)
{
    FnCtx fx = {.cx = &r->session->cx, .arena = &r->scratch, .facts = &r->facts};
    for (uint32_t i = 0; i < keys->n; i++) {
        strbuf_reset(element);
        TRY(type_out(&fx, &keys->type, &keys->values[i], element));
        strbuf_puts(out, i == 0 ? "{\"" : "\",\"");
        for (size_t k = 0; k < element->len; k++) {
            strbuf_append(out, "\\", element->p[k] == '"' || element->p[k] == '\\');
            strbuf_putc(out, element->p[k]);
        }
        out->failed |= element->failed;
    }
    strbuf_puts(out, "\"}");
    return ST_OK;
}

/* A column that is text here may be an enum or a uuid there, so it is compared as text. */
static Status add_keys(Reader *r, const ForeignKeys *keys, const char *word, StrBuf *text)
{
    const bool is_text = keys->type.oid == OID_TEXT || keys->type.oid == OID_VARCHAR;
    const ValueType array = value_type_of(type_by_oid(is_text ? OID_TEXT : keys->type.oid)->array);
    StrBuf element;
    strbuf_reset(text);
    strbuf_init(&element, &r->session->budget);
    const Status st = put_array(r, keys, &element, text);
    strbuf_done(&element);
    TRY(st);
    TRY(add_value(r, text, array.oid));
    strbuf_puts(&r->sql, word);
    pgfdw_put_column(r->query->relation, foreign_attribute(keys->column), &r->sql);
    strbuf_printf(&r->sql, keys->n <= LISTED_KEYS_MAX ? "%s = ANY ($%u)" : "%s IN (SELECT unnest($%u))",
                  is_text ? "::text" : "", r->n_values);
    return ST_OK;
}

/* Lets the server choose the sample of ANALYZE, if it knows the size of the table. */
static Status add_sampling(Reader *r, uint32_t sample_rows, StrBuf *text)
{
    const ForeignRelation *relation = r->query->relation;
    const char *method = pgfdw_option(relation, "analyze_sampling"), *found[2];
    if (method != NULL && strcmp(method, "off") == 0) {
        return ST_OK;
    }
    strbuf_reset(text);
    TRY(pgfdw_put_table(&r->session->cx, relation, text));
    TRY(link_query_row(r->link, relation,
                       sql_format(&r->scratch, "SELECT reltuples, relkind FROM pg_class WHERE oid = %L::regclass",
                                  text->failed ? NULL : text->p),
                       &r->scratch, ARRAY_LEN(found), found));
    const double rows = strtod(found[0], NULL);
    if (!(rows > sample_rows) || !isfinite(rows)) {
        return ST_OK;
    }
    if (method == NULL || strcmp(method, "auto") == 0) {
        method = found[1][0] != '\0' && strchr("rmp", found[1][0]) != NULL ? "bernoulli" : "random";
    }
    r->sample_part = sample_rows / rows;
    if (strcmp(method, "random") == 0) {
        strbuf_printf(&r->sql, " WHERE random() < %.12f", r->sample_part);
    } else {
        strbuf_printf(&r->sql, " TABLESAMPLE %s(%.10f)", strcmp(method, "system") == 0 ? "SYSTEM" : "BERNOULLI",
                      100 * r->sample_part);
    }
    return ST_OK;
}

static Status compose(Reader *r, const ForeignRequest *request, StrBuf *text)
{
    const RemoteQuery *parts = r->plan->own;
    const uint32_t n = r->query->params.n + request->n_keys;
    bool has_where = parts->has_where;
    r->values = ARENA_ARRAY(&r->scratch, Str, n + 1);
    r->value_types = ARENA_ARRAY(&r->scratch, Oid, n + 1);
    r->n_values = 0;
    if (r->values == NULL || r->value_types == NULL) {
        return ctx_nomem(&r->session->cx, n * sizeof *r->values);
    }
    strbuf_reset(&r->sql);
    strbuf_append(&r->sql, r->plan->text, parts->head_bytes);
    TRY(add_parameters(r, request->params, text));
    for (const ForeignKeys *keys = request->keys; keys != NULL && keys < request->keys + request->n_keys; keys++) {
        bool can_send = false;
        TRY(join_keys_can_send(r->link, r->query->relation, keys, &can_send));
        if (can_send) {
            TRY(add_keys(r, keys, has_where ? " AND " : " WHERE ", text));
            has_where = true;
        }
    }
    if (request->sample_rows > 0) {
        ASSERT(!has_where);
        TRY(add_sampling(r, request->sample_rows, text));
    }
    strbuf_puts(&r->sql, r->plan->text + parts->head_bytes);
    return r->sql.failed ? ctx_nomem(&r->session->cx, r->sql.len) : ST_OK;
}

/* ---- fetching ---- */

static void write_first(void *arg, Link *link)
{
    Reader *r = arg;
    (void)snprintf(r->portal, sizeof r->portal, "c%" PRIu64, ++link->n_portals);
    r->transaction = link->transaction;
    link_put_parse(link, strbuf_str(&r->sql), r->value_types, r->n_values);
    link_put_bind(link, r->portal, (LinkValues){r->values, r->n_values});
    link_put_execute(link, r->portal, r->fetch_rows);
}

static void write_next(void *arg, Link *link)
{
    const Reader *r = arg;
    link_put_execute(link, r->portal, r->fetch_rows);
}

static Status take_answer(void *arg, ClientMessage m)
{
    Reader *r = arg;
    if (m.type == 'D') {
        r->fetched_bytes += m.body.len;
        r->n_fetched++;
        return row_queue_add(&r->rows, m.body);
    }
    r->has_more = m.type == 's';
    if (m.type == 'C') {
        r->base.rows_changed = link_rows_of_tag(m.body);
    }
    return ST_OK;
}

static Status fetch(Reader *r, void (*write)(void *arg, Link *link))
{
    r->fetched_bytes = 0;
    r->has_more = false;
    row_queue_clear(&r->rows);
    TRY(link_run(r->link, &(LinkRequest){r->query->relation, r->sql.p, r, write, take_answer}));
    if (!r->has_more) {
        close_portal(r);
        r->base.table_rows = r->sample_part > 0 ? (double)r->n_fetched / r->sample_part : 0;
    } else if (r->fetches_grow && r->rows.n_rows > 0) {
        const uint64_t fitting = FETCH_BYTES / (r->fetched_bytes / r->rows.n_rows + sizeof(uint32_t));
        r->fetch_rows = (uint32_t)MAX(1, MIN(MIN(fitting, (uint64_t)r->fetch_rows * FETCH_GROWTH), FETCH_ROWS_MAX));
    }
    return ST_OK;
}

/*
 * A query that is not fetched in portions can also run in parallel on the server. A cursor that is older than a savepoint
 * fetches all its rows at once, because a rollback to that savepoint would close its remote portal (K4).
 */
static void choose_fetch_rows(Reader *r)
{
    const ForeignQuery *q = r->query;
    const double given = pgfdw_number(pgfdw_option(q->relation, "fetch_size"), 0);
    const bool is_short = (q->is_grouped && q->group_keys.n == 0) ||
                          (q->limit != NULL && expr_is_const(q->limit) && q->limit->u.value != NULL &&
                           q->limit->u.value->i64 <= (given >= 1 ? (int64_t)given : FIRST_FETCH_ROWS));
    r->fetches_grow = given < 1;
    if (is_short || q->command != FOREIGN_SELECT || foreign_tables_query_outlives_savepoint(r->session)) {
        r->fetch_rows = 0;
    } else {
        r->fetch_rows = given >= 1 ? (uint32_t)given : FIRST_FETCH_ROWS;
    }
}

Status pgfdw_start(ForeignReader *reader, const ForeignRequest *request)
{
    Reader *r = (Reader *)reader;
    StrBuf text;
    close_portal(r);
    arena_reset(&r->scratch);
    r->n_fetched = 0;
    strbuf_init(&text, &r->session->budget);
    const Status st = compose(r, request, &text);
    strbuf_done(&text);
    TRY(st);
    choose_fetch_rows(r);
    return fetch(r, write_first);
}

static Status convert_row(Reader *r, FnCtx *fx, Str body, Chunk *io_rows)
{
    TRY(remote_split_row(body, n_remote_columns(r), fx->cx->err, r->texts));
    for (uint32_t i = 0; i < r->query->outputs.n; i++) {
        const Status st = pgfdw_value_in(fx, &r->types[i], r->texts[i], io_rows->count, &io_rows->columns[i]);
        if (st != ST_OK) {
            const Expr *output = r->query->outputs.v[i];
            pgfdw_name_column(fx->cx->err, r->query->relation,
                              output->kind == EXPR_COLUMN ? foreign_attribute(output) : 0);
            return st;
        }
    }
    io_rows->count++;
    return ST_OK;
}

Status pgfdw_next(ForeignReader *reader, Chunk *io_rows)
{
    Reader *r = (Reader *)reader;
    FnCtx fx = {.cx = &r->session->cx, .arena = &r->scratch, .facts = &r->facts};
    while (r->rows.n_rows == 0 && r->has_more) {
        TRY(fetch(r, write_next));
    }
    arena_reset(&r->scratch);
    for (size_t bytes = 0; r->rows.n_rows > 0 && io_rows->count < io_rows->capacity && bytes < CHUNK_BYTES;) {
        Str body;
        TRY(row_queue_take(&r->rows, &body));
        TRY(convert_row(r, &fx, body, io_rows));
        bytes += body.len;
    }
    return ST_OK;
}
