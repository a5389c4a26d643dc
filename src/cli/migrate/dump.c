/*
 * cli/migrate/dump.c: runs pg_dump, on either side (see migrate.h).
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "cli/child.h"
#include "cli/migrate/migrate.h"
#include "os/thread.h"

/* Both sides must write the constants of a definition alike. */
#define DUMP_SETTINGS                                                                                                  \
    "-c standard_conforming_strings=on -c timezone=UTC -c bytea_output=hex -c lc_monetary=C"                           \
    " -c quote_all_identifiers=off -c statement_timeout=0"

static Status set_variable(Migration *m, const char *name, const char *value)
{
    return value == NULL || setenv(name, value, 1) == 0 ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

/* Passwords go through the environment, because every user of the machine can read arguments. */
Status pg_dump_prepare(Migration *m)
{
    uint32_t unique = 0;
    os_random_bytes(&unique, sizeof unique);
    (void)snprintf(m->dump_session, sizeof m->dump_session, "rustdb migrate dump %08" PRIx32, unique);
    TRY(set_variable(m, "RUSTDB_SOURCE_PASSWORD", m->from.info.v[CONN_PASSWORD]));
    TRY(set_variable(m, "RUSTDB_SOURCE_PASSPHRASE", m->from.info.v[CONN_SSLPASSWORD]));
    TRY(set_variable(m, "RUSTDB_TARGET_PASSWORD", m->to.info.v[CONN_PASSWORD]));
    return set_variable(m, "RUSTDB_TARGET_PASSPHRASE", m->to.info.v[CONN_SSLPASSWORD]);
}

/* One word for the shell. NULL, also as `text`: no memory. */
static const char *shell_word(Arena *arena, const char *text)
{
    const char *word = "";
    for (const char *quote; text != NULL && (quote = strchr(text, '\'')) != NULL; text = quote + 1) {
        word = sql_format(arena, "%s'%s'\\'", word, arena_strndup(arena, text, (size_t)(quote - text)));
    }
    return sql_format(arena, "%s'%s'", word, text);
}

static Status start_child(Migration *m, const char *command, Child *out_child)
{
    if (command == NULL) {
        return err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
    }
    return child_start(out_child, command, CHILD_READ) && out_child->stream != NULL
               ? ST_OK
               : err_set(&m->err, ST_IO_ERROR, "could not start pg_dump: %s", strerror(errno));
}

/* Chooses the program if it is newer than *io_version. */
static Status consider(Migration *m, const char *program, long *io_version)
{
    const char *word = shell_word(&m->arena, program);
    char line[128] = "";
    Child child = {0};
    TRY(start_child(m, sql_format(&m->arena, "exec %s --version 2>/dev/null", word), &child));
    ASSERT(child.stream != NULL);
    const char *number = fgets(line, sizeof line, child.stream) != NULL ? strstr(line, ") ") : NULL;
    const long version = child_end(&child) == 0 && number != NULL ? strtol(number + 1, NULL, 10) : 0;
    if (version > *io_version) {
        *io_version = version;
        m->pg_dump = word;
    }
    return ST_OK;
}

/* pg_dump refuses a server that is newer than itself, and RustDB is at least of version 15. */
static Status find_pg_dump(Migration *m)
{
    const int needed = MAX(m->source.client->version, m->to.postgres_version);
    const char *path = m->given->pg_dump == NULL ? getenv("PATH") : NULL;
    long version = 0;
    TRY(consider(m, m->given->pg_dump != NULL ? m->given->pg_dump : "pg_dump", &version));
    while (path != NULL && *path != '\0' && version < needed) {
        const char *end = strchrnul(path, ':');
        TRY(consider(m, arena_printf(&m->arena, "%.*s/pg_dump", (int)(end - path), path), &version));
        path = *end == ':' ? end + 1 : end;
    }
    if (version >= needed) {
        return ST_OK;
    }
    (void)(version == 0 ? err_set(&m->err, ST_IO_ERROR, "pg_dump is needed to read the schema, but is missing")
                        : err_set(&m->err, ST_IO_ERROR, "pg_dump %ld is too old", version));
    err_hint(&m->err, "Install the client programs of PostgreSQL %d or later, or name their pg_dump with --pg-dump.",
             needed);
    return ST_IO_ERROR;
}

/*
 * Commands for the shell. The user's variables are not meant for the temporary server. libpq has no variable for
 * sslpassword, so it reads that from a service file, which is its standard input.
 */
static const char *environment_for(Migration *m, const Address *address)
{
    if (address != &m->from && address != &m->to) {
        return "unset PGSERVICE PGHOSTADDR PGCHANNELBINDING PGREQUIREAUTH PGREQUIREPEER PGTARGETSESSIONATTRS";
    }
    const char *side = address == &m->from ? "SOURCE" : "TARGET";
    const char *export = sql_format(&m->arena, "export PGPASSWORD=\"$RUSTDB_%s_PASSWORD\"", side);
    if (!address->info.is_given[CONN_SSLPASSWORD]) {
        return export;
    }
    return sql_format(&m->arena,
                      "exec <<END\n[key]\nsslpassword=$RUSTDB_%s_PASSPHRASE\nEND\n"
                      "%s PGSERVICE=key PGSERVICEFILE=/dev/stdin",
                      side, export);
}

Status script_of_pg_dump(Migration *m, const Address *address, const ClientRows *ignored, Script *io_script)
{
    Arena *arena = &m->arena;
    const char *settings =
        address == &m->from
            ? DUMP_SETTINGS
            : arena_printf(arena, DUMP_SETTINGS " -c role=none -c postgres_version=%d", address->postgres_version);
    const char *text =
        sql_format(arena, "%s application_name='%s'",
                   address_with_options(address, address->text_without_password, settings, arena), m->dump_session);
    Child child = {0};
    TRY(m->pg_dump == NULL ? find_pg_dump(m) : ST_OK);
    TRY(start_child(
        m,
        sql_format(arena,
                   "%s; exec %s --schema-only --no-tablespaces --no-subscriptions --no-password --encoding=%s"
                   " --exclude-schema=rustdb_migrate --lock-wait-timeout=%s --dbname=%s",
                   environment_for(m, address), m->pg_dump, source_has_any_bytes(m) ? "SQL_ASCII" : "UTF8",
                   arena_printf(arena, "%d", address->wait_s * 1000), shell_word(arena, text)),
        &child));
    const Status st = script_read(m, child.stream, ignored, io_script);
    const int status = child_end(&child);
    TRY(st);
    return status == 0
               ? ST_OK
               : err_set(&m->err, ST_IO_ERROR, "pg_dump of the %s has failed with status %d", address->role, status);
}

static bool uses_text_search(const Entry *e)
{
    static const char *const words[] = {"tsvector", "tsquery", "ts_lexize", "regconfig", "CREATE TEXT SEARCH "};
    bool uses = false;
    for (size_t i = 0; i < ARRAY_LEN(words) && !uses; i++) {
        uses = strcasestr(e->sql, words[i]) != NULL;
    }
    return uses;
}

/*
 * Inserts the extension with PostgreSQL 18's stemmers at `first`, if an entry from there on uses text search. Other
 * databases do without it, because PostgreSQL cannot restore a dump that names it.
 */
static Status add_stemmers(Migration *m, size_t first, Script *io_script)
{
    const Entry stemmers = {STEMMERS_OBJECT, "CREATE EXTENSION IF NOT EXISTS stemmers_18 WITH SCHEMA pg_catalog;\n",
                            PHASE_BEFORE_ROWS, false};
    bool is_needed = false;
    for (size_t i = first; i < io_script->n && !is_needed; i++) {
        is_needed = uses_text_search(&io_script->v[i]);
    }
    if (!is_needed) {
        return ST_OK;
    }
    if (!VEC_PUSH(io_script, stemmers)) {
        return err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
    }
    memmove(&io_script->v[first + 1], &io_script->v[first], (io_script->n - first - 1) * sizeof stemmers);
    io_script->v[first] = stemmers;
    return ST_OK;
}

/* A setting may name an object of the schema. */
Status script_of_database(Migration *m, Endpoint *c, const ClientRows *ignored, Script *io_script)
{
    report_activity(m->report, "reading the schema", NULL, 0);
    TRY(globals_list_roles(m, c, io_script));
    const size_t first_dumped = io_script->n;
    TRY(script_of_pg_dump(m, c->address, ignored, io_script));
    if (is_postgres_18(c)) {
        TRY(add_stemmers(m, first_dumped, io_script));
    }
    TRY(globals_list_tablespaces(m, c, io_script));
    return globals_list_settings(m, c, io_script);
}
