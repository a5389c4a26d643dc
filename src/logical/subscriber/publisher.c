/*
 * logical/subscriber/publisher.c: connections to a publisher (see subscriber.h).
 */
#include <stdio.h>

#include "client/money.h"
#include "logical/subscriber/worker.h"
#include "session/engine/engine.h"

enum { PUBLISHER_VERSION_MIN = 13 };

/* The messages of the parser quote the text, which may be a mistyped password. */
static Status read_connection(const char *connection, const char *application, ConnInfo *io_info, Error *err,
                              ClientTarget *out_target)
{
    Error hidden;
    err_clear(&hidden);
    TRY(conninfo_set(io_info, CONN_FALLBACK_APPLICATION, application, err));
    if (conninfo_parse(io_info, connection, &hidden) != ST_OK) {
        (void)err_set(err, ST_SYNTAX_ERROR, "invalid connection string syntax");
        err_hint(err, "Write a URI, or name=value with the keywords of libpq, such as host, port, user and dbname.");
        return ST_SYNTAX_ERROR;
    }
    TRY(conninfo_complete(io_info, false, err));
    return client_target(io_info, err, out_target);
}

Status publisher_check_connection(const char *connection, Error *err)
{
    ConnInfo info = {0};
    ClientTarget target;
    const Status st = read_connection(connection, "rustdb", &info, err, &target);
    conninfo_done(&info);
    return st;
}

/* PostgreSQL 18 only warns when it skips the changes of a missing publication. */
static void log_warning(void *arg, Str body)
{
    const Publisher *p = arg;
    char severity[SEVERITY_BYTES];
    Error notice;
    message_problem(body, &notice, severity);
    if (strcmp(severity, "WARNING") == 0) {
        log_error(p->log, LOG_WARNING, &notice, p->description);
    }
}

Status publisher_open(Session *s, const CatSubscription *sub, bool for_replication, Publisher *io_publisher)
{
    ClientTarget target;
    Error why;
    ASSERT(io_publisher->client == NULL);
    if (engine_is_branch(s->engine)) { /* it would advance or drop the slot of its base */
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "a branch does not connect to publishers");
    }
    err_clear(&why);
    TRY(read_connection(sub->connection, sub->name, &io_publisher->info, &s->error, &target));
    target.replication = for_replication ? "database" : NULL;
    if (s->facts.database_encoding != NULL) { /* So any bytes arrive under SQL_ASCII. */
        target.encoding = encoding_name(byte_encoding_id(s->facts.database_encoding));
    }
    target.cx = &s->cx;
    target.notice = log_warning;
    target.report_arg = io_publisher;
    io_publisher->log = s->engine->log;
    (void)snprintf(io_publisher->description, sizeof io_publisher->description, "the publisher of subscription \"%s\"",
                   sub->name);
    if (client_open(&target, &s->budget, &why, &io_publisher->client) != ST_OK) {
        TRY(ctx_poll(&s->cx));
        (void)err_set(&s->error, ST_CONNECTION_FAILURE, "could not connect to the publisher: %s", why.message);
        if (why.detail != NULL) {
            err_detail(&s->error, "%s", why.detail);
        }
        return ST_CONNECTION_FAILURE;
    }
    if (io_publisher->client->version < PUBLISHER_VERSION_MIN) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "publishers older than PostgreSQL %d are not supported",
                       PUBLISHER_VERSION_MIN);
    }
    io_publisher->client->query_encoding = s->facts.database_encoding;
    return client_set_up_transfer(io_publisher->client, &s->error);
}

Status publisher_check_money(Attempt *a)
{
    Client *client = a->publisher.client;
    Error *err = &a->session->error;
    ClientRows found;
    TRY(client_query(client, CLIENT_OTHER_LOCALE, &a->arena, err, &found));
    if (found.n > 0) {
        TRY(client_query(
            client,
            sql_format(&a->arena,
                       "SELECT name, tablename, decimals, locale FROM (" CLIENT_OTHER_MONEY
                       ") m JOIN pg_publication_tables t"
                       " ON relation::regclass::text = format('%%I.%%I', schemaname, tablename) WHERE pubname IN (%s)"
                       " AND (to_jsonb(t) -> 'attnames' ? name) IS NOT FALSE",
                       publisher_name_list(&a->arena, &a->sub, "%L")),
            &a->arena, err, &found));
    }
    if (found.n == 0) {
        return ST_OK;
    }
    (void)err_set(err, ST_FEATURE_NOT_SUPPORTED,
                  "column \"%s\" of table \"%s\" has money with %s decimals under the publisher's lc_monetary \"%s\"",
                  rows_text(&found, 0, 0), rows_text(&found, 0, 1), rows_text(&found, 0, 2), rows_text(&found, 0, 3));
    err_hint(err, "Here money has 2 decimals. Change the column to numeric, or leave it out of the publication.");
    return ST_FEATURE_NOT_SUPPORTED;
}

void publisher_close(Publisher *p)
{
    client_close(p->client);
    conninfo_done(&p->info);
    p->client = NULL;
}

const char *publisher_name_list(Arena *arena, const CatSubscription *sub, const char *format)
{
    const char *list = sql_format(arena, format, sub->publications[0]);
    for (uint32_t i = 1; i < sub->n_publications; i++) {
        list = sql_format(arena, "%s,%s", list, sql_format(arena, format, sub->publications[i]));
    }
    return list;
}
