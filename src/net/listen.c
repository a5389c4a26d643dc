/*
 * net/listen.c: the listening sockets that listen_addresses and unix_socket_directories name.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/try.h"
#include "net/cluster/parked.h"
#include "net/server.h"
#include "settings/settings.h"

enum { BACKLOG = 4096, DEFAULT_SOCKET_MODE = 0777 };

/* Takes the next item of a comma-separated list, without surrounding blanks and double quotes. False: none is left. */
static bool next_item(const char **io_at, Str *out_item)
{
    const char *start = *io_at + strspn(*io_at, ", \t");
    const char *quote = *start == '"' ? strchr(start + 1, '"') : NULL;
    if (*start == '\0') {
        return false;
    }
    if (quote != NULL) {
        *out_item = (Str){start + 1, (size_t)(quote - start - 1)};
        *io_at = quote + 1;
    } else {
        size_t len = strcspn(start, ",");
        *out_item = str_trim((Str){start, len});
        *io_at = start + len;
    }
    return true;
}

static Status listen_tcp(Listeners *l, const ServerOptions *o, Error *err)
{
    Str item;
    for (const char *at = o->listen; next_item(&at, &item); l->n++) {
        char address[SOCKET_ADDR_TEXT_BYTES];
        if (item.len >= sizeof address || l->n == LISTENERS_MAX) {
            return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid list of addresses to listen on: \"%s\"",
                           o->listen);
        }
        (void)snprintf(address, sizeof address, "%.*s", (int)item.len, item.p);
        const char *numeric = strcmp(address, "localhost") == 0 ? "127.0.0.1" : address;
        TRY(net_listen_tcp(numeric, l->port, BACKLOG, err, &l->v[l->n]));
        l->port = l->v[l->n].addr.port; /* If the system chose the port, the other listeners use the same. */
    }
    return ST_OK;
}

static Status listen_in_directory(Listeners *l, Str dir, const NetSocketAccess *access, Error *err)
{
    char path[SOCKET_PATH_BYTES];
    if (l->n == LISTENERS_MAX) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "more than %d addresses and socket directories", LISTENERS_MAX);
    }
    /* A name that is cut here is too long for a socket, and net_listen_unix refuses it. */
    (void)snprintf(path, sizeof path, "%.*s", (int)dir.len, dir.p);
    TRY(net_listen_unix(path, l->port, BACKLOG, access, err, &l->v[l->n]));
    l->n++;
    return ST_OK;
}

static Status listen_unix(Listeners *l, const ServerOptions *o, Error *err)
{
    NetSocketAccess who = {.mode = DEFAULT_SOCKET_MODE, .group = ""};
    if (o->settings != NULL) {
        Str group = server_setting(o->settings, SETTING_unix_socket_group).s;
        who.mode = (uint32_t)server_setting(o->settings, SETTING_unix_socket_permissions).i;
        who.group = group.len > 0 ? group.p : "";
    }
    if (access(o->socket_dir, F_OK) == 0) { /* One directory, even if its name holds a comma. */
        return listen_in_directory(l, str_from(o->socket_dir), &who, err);
    }
    Str item;
    for (const char *at = o->socket_dir; next_item(&at, &item);) {
        TRY(listen_in_directory(l, item, &who, err));
    }
    return ST_OK;
}

Status listeners_open(Listeners *l, const ServerOptions *o, Error *err)
{
    l->port = o->port;
    TRY(listen_tcp(l, o, err));
    return o->socket_dir != NULL ? listen_unix(l, o, err) : ST_OK;
}

void listeners_close(Listeners *l)
{
    for (unsigned i = 0; i < l->n; i++) {
        net_listener_close(&l->v[i]);
    }
    while (l->n_held > 0) {
        net_close(l->held[--l->n_held].fd);
    }
    free(l->held);
    l->held = NULL;
    parked_release(&l->parked, NULL);
}
