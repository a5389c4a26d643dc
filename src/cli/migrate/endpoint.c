/*
 * cli/migrate/endpoint.c: sessions in the source and the target (see migrate.h).
 */
#include <stdlib.h>

#include "cli/migrate/migrate.h"

enum { ARENA_BYTES = 16 * 1024 };

/* ---- addresses ---- */

static const char *write_address(const ConnInfo *info, const bool is_given[CONN_PARAMS], Arena *arena)
{
    StrBuf text;
    strbuf_init(&text, arena->budget);
    for (unsigned i = 0; i < CONN_PARAMS; i++) {
        if (is_given[i]) {
            conninfo_write((ConnParam)i, info->v[i], &text);
        }
    }
    const char *copy = text.failed ? NULL : arena_strdup(arena, text.p);
    strbuf_done(&text);
    return copy;
}

Status address_read(const char *role, const char *text, bool environment, Arena *arena, Error *err, Address *out)
{
    ConnInfo *info = &out->info;
    bool is_given[CONN_PARAMS];
    Error hidden; /* it may quote a mistyped password */
    err_clear(&hidden);
    out->role = role;
    if (!conninfo_is_string(text) || conninfo_parse(info, text, &hidden) != ST_OK) {
        (void)err_set(err, ST_SYNTAX_ERROR, "the address of the %s is no valid URI or connection string", role);
        err_hint(err, "Write postgresql://user@host:port/database, or \"host=... port=... user=... dbname=...\".");
        return ST_SYNTAX_ERROR;
    }
    for (unsigned i = 0; i < CONN_PARAMS; i++) {
        is_given[i] = info->v[i] != NULL || (environment && getenv(conninfo_variable((ConnParam)i)) != NULL);
    }
    TRY(conninfo_set(info, CONN_APPLICATION, "rustdb migrate", err));
    TRY(conninfo_complete(info, environment, err));
    TRY(info->v[CONN_DATABASE][0] == '\0' ? conninfo_set(info, CONN_DATABASE, info->v[CONN_USER], err) : ST_OK);
    is_given[CONN_HOST] = is_given[CONN_PORT] = is_given[CONN_USER] = is_given[CONN_DATABASE] = true;
    is_given[CONN_ENCODING] = is_given[CONN_APPLICATION] = false;
    out->text = write_address(info, is_given, arena);
    is_given[CONN_PASSWORD] = false;
    out->text_without_password = write_address(info, is_given, arena);
    return out->text != NULL && out->text_without_password != NULL ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

const char *address_with_options(const Address *address, const char *text, const char *options, Arena *arena)
{
    const char *all = sql_format(arena, "%s %s", address->info.v[CONN_OPTIONS], options);
    StrBuf whole;
    strbuf_init(&whole, arena->budget);
    strbuf_puts(&whole, text);
    conninfo_write(CONN_OPTIONS, all != NULL ? all : "", &whole);
    const char *copy = whole.failed || all == NULL ? NULL : arena_strdup(arena, whole.p);
    strbuf_done(&whole);
    return copy;
}

/* ---- sessions ---- */

Status endpoint_outcome(Endpoint *c, Status st)
{
    if (st != ST_OK) {
        err_context(c->err, "in the %s", c->address->role);
    }
    return st;
}

Status endpoint_query(Endpoint *c, const char *sql, ClientRows *out_rows)
{
    return endpoint_outcome(c, client_query(c->client, sql, &c->arena, c->err, out_rows));
}

Status endpoint_copy(Endpoint *c, const char *sql)
{
    return endpoint_outcome(c, client_copy_begin(c->client, sql, c->err));
}

/* Both sides must write a value alike, whatever their settings. A policy must fail rather than hide rows. */
static Status set_up(Endpoint *c, EndpointKind kind)
{
    TRY(endpoint_outcome(c, client_set_up_transfer(c->client, c->err)));
    TRY(RUN(c, "SET timezone = 'UTC'; SET bytea_output = hex; SET xmloption = content; SET array_nulls = on;"
               " SET standard_conforming_strings = on; SET quote_all_identifiers = off; SET row_security = off;"
               " SET default_transaction_read_only = off; SET default_transaction_isolation = 'read committed';"
               " SET synchronous_commit = on; SET client_min_messages = error"));
    return kind.is_target ? RUN(c, "SET role = none; SET check_function_bodies = off;"
                                   " SET session_replication_role = replica")
                          : ST_OK;
}

Status endpoint_open(Endpoint *c, const Address *address, EndpointKind kind, Error *err)
{
    ClientTarget target;
    ASSERT(c->address == NULL);
    c->address = address;
    c->err = err;
    budget_init(&c->budget, address->role, NULL, 0, 0);
    arena_init(&c->arena, &c->budget, ARENA_BYTES);
    TRY(endpoint_outcome(c, client_target(&address->info, err, &target)));
    target.database = kind.database != NULL ? kind.database : target.database;
    target.replication = kind.replicates ? "database" : NULL;
    target.encoding = NULL;
    TRY(endpoint_outcome(c, client_open(&target, &c->budget, err, &c->client)));
    return set_up(c, kind);
}

void endpoint_close(Endpoint *c)
{
    if (c->address != NULL) {
        client_close(c->client);
        arena_done(&c->arena);
        budget_done(&c->budget);
        memset(c, 0, sizeof *c);
    }
}

bool error_is_refusal(const Error *err)
{
    static const char *const passing[] = {"08", "40", "53", "55P03", "57", "58", "25006", "XX"};
    bool is = err->status == ST_INTERNAL; /* that stands for the errors that a server sends */
    for (size_t i = 0; i < ARRAY_LEN(passing); i++) {
        is &= strncmp(err->sqlstate, passing[i], strlen(passing[i])) != 0;
    }
    return is;
}

int64_t rows_number(const ClientRows *rows, size_t row, uint32_t column)
{
    return strtoll(rows_text(rows, row, column), NULL, 10);
}
