/*
 * logical/subscriber/publisher.c: connections to a publisher (see subscriber.h).
 */
#include "base/try.h"
#include "logical/subscriber/subscriber.h"

enum { PUBLISHER_VERSION_MIN = 15 };

/* The messages of the parser quote the text, which may be a mistyped password. */
static Status read_connection(const char *connection, const char *application, ConnInfo *io_info, Error *err,
                              ClientTarget *out_target)
{
    Error hidden;
    err_clear(&hidden);
    TRY(conninfo_set(io_info, CONN_APPLICATION, application, err));
    if (conninfo_parse(io_info, connection, &hidden) != ST_OK) {
        (void)err_set(err, ST_SYNTAX_ERROR, "invalid connection string syntax");
        err_hint(err, "Write a URI, or name=value for host, port, user, password, dbname, options, application_name, "
                      "connect_timeout, channel_binding, sslmode, sslrootcert, sslcert, sslkey and sslcrl.");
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

Status publisher_open(Session *s, const CatSubscription *sub, bool for_replication, Publisher *io_publisher)
{
    ClientTarget target;
    Error why;
    ASSERT(io_publisher->client == NULL);
    err_clear(&why);
    TRY(read_connection(sub->connection, sub->name, &io_publisher->info, &s->error, &target));
    target.replication = for_replication ? "database" : NULL;
    target.cx = &s->cx;
    if (client_open(&target, &s->budget, &why, &io_publisher->client) != ST_OK) {
        TRY(ctx_poll(&s->cx));
        return err_set(&s->error, ST_CONNECTION_FAILURE, "could not connect to the publisher: %s", why.message);
    }
    if (io_publisher->client->version < PUBLISHER_VERSION_MIN) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "publishers older than PostgreSQL %d are not supported",
                       PUBLISHER_VERSION_MIN);
    }
    return client_set_up_transfer(io_publisher->client, &s->error);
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
