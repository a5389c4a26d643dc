/*
 * cli/migrate/endpoint.c: sessions in the source and the target (see migrate.h).
 */
#include <stdlib.h>

#include "cli/migrate/migrate.h"
#include "os/thread.h"

enum { ARENA_BYTES = 16 * 1024, LOCK_RETRY_US = 300 * 1000 };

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
    out->role = role;
    TRY(conninfo_parse_quietly(info, role, text, err));
    TRY(conninfo_set(info, CONN_APPLICATION, "rustdb migrate", err));
    TRY(conninfo_complete(info, environment, err));
    TRY(info->v[CONN_DATABASE][0] == '\0' ? conninfo_set(info, CONN_DATABASE, info->v[CONN_USER], err) : ST_OK);
    memcpy(is_given, info->is_given, sizeof is_given);
    is_given[CONN_HOST] = is_given[CONN_PORT] = is_given[CONN_USER] = is_given[CONN_DATABASE] = true;
    is_given[CONN_ENCODING] = is_given[CONN_APPLICATION] = false;
    out->text = write_address(info, is_given, arena);
    is_given[CONN_PASSWORD] = is_given[CONN_SSLPASSWORD] = false;
    out->text_without_password = write_address(info, is_given, arena);
    is_given[CONN_SSLPASSWORD] = info->is_given[CONN_SSLPASSWORD];
    is_given[CONN_PASSFILE] = false;
    out->text_without_file = write_address(info, is_given, arena);
    return out->text != NULL && out->text_without_file != NULL && out->text_without_password != NULL
               ? ST_OK
               : err_set(err, ST_OUT_OF_MEMORY, NULL);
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

/* The server cannot read this machine's password file. An address of --link may have a password or file of its own. */
Status link_address(Migration *m, const Endpoint *c, const char **out_text)
{
    const Address *address = m->given->link != NULL ? &m->link : c->address;
    StrBuf password, text;
    Error unreadable; /* then the login has not needed the file */
    if (m->given->link != NULL &&
        (address->info.is_given[CONN_PASSWORD] || strstr(m->given->link, "passfile") != NULL ||
         strcmp(address->info.v[CONN_USER], c->address->info.v[CONN_USER]) != 0)) {
        *out_text = address->text;
        return ST_OK;
    }
    err_clear(&unreadable);
    strbuf_init(&password, &m->budget);
    strbuf_init(&text, &m->budget);
    strbuf_puts(&text, address->text_without_file);
    if (client_password(&c->client->target, &password, &unreadable) == ST_OK && password.len > 0) {
        conninfo_write(CONN_PASSWORD, password.p, &text);
    }
    *out_text = text.failed || password.failed ? NULL : arena_strdup(&m->arena, text.p);
    strbuf_done(&password);
    strbuf_done(&text);
    return *out_text != NULL ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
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

/* set_config resets a setting that is given NULL. event_triggers exists from version 17 on. */
static Status set_event_triggers(Endpoint *c, bool are_off)
{
    return RUN(c,
               "SET search_path = ''; SELECT set_config(name, CASE WHEN %s THEN value END, false) FROM (VALUES"
               " ('session_replication_role', 'replica'), ('event_triggers', 'off')) s (name, value)"
               " WHERE current_setting(name, true) IS NOT NULL AND current_setting('is_superuser')::bool; %s",
               are_off ? "true" : "false",
               are_off ? "RESET search_path; SET row_security = on" : "SET row_security = off");
}

/* Some DDL must be alone in its transaction, so the settings are the session's. A failed block takes them back itself. */
Status endpoint_define(Endpoint *c, const char *sql)
{
    Error *err = c->err, later;
    if (c->is_target) {
        return endpoint_query(c, sql, NULL);
    }
    TRY(set_event_triggers(c, true));
    const Status st = endpoint_query(c, sql, NULL);
    err_clear(&later);
    c->err = st == ST_OK ? err : &later;
    const Status restored = st == ST_OK || err->status == ST_INTERNAL ? set_event_triggers(c, false) : st;
    c->err = err;
    return st != ST_OK ? st : restored;
}

Status endpoint_run_politely(Endpoint *c, const char *sql)
{
    const int64_t end_us = os_monotonic_us() + (int64_t)c->address->wait_s * SECOND_US;
    for (;; os_sleep_us(LOCK_RETRY_US)) {
        const Status st = DEFINE(c, "SET LOCAL lock_timeout = '100ms'; %s", sql);
        if (st == ST_OK || strcmp(c->err->sqlstate, "55P03") != 0 || os_monotonic_us() >= end_us) {
            return st;
        }
        err_clear(c->err);
        TRY(c->client->state != 'I' ? RUN(c, "ROLLBACK") : ST_OK);
    }
}

/* The database's settings may be newer than the session, and outrank those of the session's role. */
const char OWN_SETTINGS[] =
    "SET LOCAL row_security = on; SELECT set_config(name, coalesce(value, reset_val), true) FROM"
    " (SELECT lower(name), reset_val, true FROM pg_settings) s (name, reset_val, is_known) FULL JOIN"
    " (SELECT lower(split_part(c, '=', 1)), substr(c, strpos(c, '=') + 1) FROM pg_db_role_setting, unnest(setconfig) c"
    " WHERE setrole = 0 AND setdatabase = (SELECT oid" THIS_DATABASE ")) d (name, value) USING (name)"
    " WHERE is_known IS NULL AND name LIKE '%.%' OR name IN ('search_path', 'timezone', 'datestyle', 'intervalstyle',"
    " 'extra_float_digits', 'bytea_output', 'xmlbinary', 'default_text_search_config');";

/* The text of a SQL_ASCII database need not be UTF-8, and passes as it is. */
static Status note_encoding(Endpoint *c)
{
    ClientRows name;
    TRY(ASK(c, &name, "SHOW server_encoding"));
    if (!encoding_find(str_from(rows_text(&name, 0, 0)), &c->encoding)) {
        c->encoding = ENC_UTF8;
    }
    return c->encoding == ENC_SQL_ASCII ? RUN(c, "SET client_encoding = SQL_ASCII") : ST_OK;
}

/*
 * Both sides must write a value alike, whatever their settings. A policy must fail rather than hide rows. In the source
 * no commit holds its locks while it waits for a standby, and the planner evaluates no check (M8).
 */
static Status set_up(Endpoint *c, EndpointKind kind)
{
    TRY(endpoint_outcome(c, client_set_up_transfer(c->client, c->err)));
    TRY(note_encoding(c));
    TRY(RUN(c,
            "SET timezone = 'UTC'; SET bytea_output = hex; SET xmloption = content; SET array_nulls = on;"
            " SET standard_conforming_strings = on; SET quote_all_identifiers = off; SET row_security = off;"
            " SET default_transaction_read_only = off; SET default_transaction_isolation = 'read committed';"
            " SET lc_monetary = 'C'; SET check_function_bodies = off; SET client_min_messages = error; SET"
            " lock_timeout = %L",
            arena_printf(&c->arena, "%ds", c->address->wait_s)));
    if (!kind.is_target) {
        return RUN(c, "SET synchronous_commit = local; SET constraint_exclusion = off; SET jit = off");
    }
    const int version = c->address->postgres_version;
    return RUN(c,
               "SET role = none; SET synchronous_commit = on; SET session_replication_role = replica;"
               " SET event_triggers = off; %s; %s",
               SQL_RUN_CODE_AS_AUTHORS,
               version != 0 ? arena_printf(&c->arena, "SET postgres_version = %d", version) : "");
}

Status endpoint_open(Endpoint *c, const Address *address, EndpointKind kind, Error *err)
{
    ClientTarget target;
    ASSERT(c->address == NULL);
    c->address = address;
    c->err = err;
    c->is_target = kind.is_target;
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
        is &= !text_begins(err->sqlstate, passing[i]);
    }
    return is;
}

/* ---- results ---- */

int64_t rows_number(const ClientRows *rows, size_t row, uint32_t column)
{
    return strtoll(rows_text(rows, row, column), NULL, 10);
}

static int by_first_column(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void rows_sort(ClientRows *io_rows)
{
    if (io_rows->n > 0) {
        qsort(io_rows->values, io_rows->n, io_rows->n_columns * sizeof(char *), by_first_column);
    }
}

const char *const *rows_find(const ClientRows *rows, const char *key)
{
    return rows->n > 0 ? bsearch(&key, rows->values, rows->n, rows->n_columns * sizeof(char *), by_first_column) : NULL;
}
