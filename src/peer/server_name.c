/*
 * peer/server_name.c: see server_name.h.
 */
#include "peer/server_name.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/testing/planted.h"
#include "peer/wire.h"

enum { CLUSTER_DIGITS = 16 };

ServerName server_name_of(ServerName own, const HostPort *callee)
{
    char address[sizeof callee->host + sizeof ":65535"];
    (void)snprintf(address, sizeof address, "%s:%u", callee->host, callee->port);
    const PeerDigest digest = peer_digest(str_from(address));
    (void)snprintf(own.text + CLUSTER_DIGITS, sizeof own.text - CLUSTER_DIGITS, "-%015" PRIx64 SERVER_NAME_SUFFIX,
                   load_u64(digest.bytes) >> 4);
    return own;
}

ServerName server_name_own(const EndpointOptions *options)
{
    ServerName name = {0};
    if (options->identity != NULL) {
        peer_cluster_text(options->identity, name.text);
    }
    return server_name_of(name, &options->address);
}

void server_name_judge(const ServerName *own, const char *name, Link *io_link)
{
    if (name == NULL || strlen(name) != strlen(own->text) || strstr(name, SERVER_NAME_SUFFIX) == NULL) {
        return;
    }
    const bool is_for_this_node = name[CLUSTER_DIGITS] != '-' ||
                                  strcmp(name + CLUSTER_DIGITS, own->text + CLUSTER_DIGITS) == 0 ||
                                  PLANTED("any_name_counts");
    io_link->is_of_foreign_member = is_for_this_node && strncmp(name, own->text, CLUSTER_DIGITS) != 0;
    io_link->is_distrusted &= is_for_this_node;
}
