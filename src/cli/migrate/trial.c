/*
 * cli/migrate/trial.c: a temporary server in memory, into which a schema is loaded (see migrate.h).
 */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "boot/boot.h"
#include "cli/migrate/migrate.h"
#include "net/server.h"
#include "pgwire/protocol.h"

enum { SOCKET_PORT = 5432 };

Status trial_start(Migration *m, const char *database, Trial *io_trial, Address *out_address)
{
    static const Protocol *const protocols[] = {&PGWIRE_PROTOCOL, NULL};
    char folder[sizeof io_trial->folder] = "/tmp/rustdb-check-XXXXXX";
    if (mkdtemp(folder) == NULL) {
        return err_set(&m->err, ST_IO_ERROR, "could not create a folder in /tmp: %s", strerror(errno));
    }
    memcpy(io_trial->folder, folder, sizeof folder);
    TRY(engine_open(&(EngineOptions){0}, &m->err, &io_trial->engine));
    const ServerOptions options = {.engine = io_trial->engine,
                                   .listen = "",
                                   .port = SOCKET_PORT,
                                   .socket_dir = io_trial->folder,
                                   .protocols = protocols};
    TRY(server_start(&options, &m->err, &io_trial->server));
    const char *address =
        arena_printf(&m->arena, "host=%s port=%d user=postgres dbname=%s", folder, SOCKET_PORT, database);
    TRY(address != NULL ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    out_address->wait_s = m->to.wait_s;
    out_address->postgres_version = m->to.postgres_version;
    return address_read("temporary server", address, false, &m->arena, &m->err, out_address);
}

void trial_stop(Trial *t)
{
    if (t->server != NULL) {
        server_free(t->server);
    }
    if (t->engine != NULL) {
        engine_close(t->engine, false);
    }
    if (t->folder[0] != '\0') {
        (void)rmdir(t->folder);
    }
}
