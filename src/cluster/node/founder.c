/*
 * cluster/node/founder.c: keeps a first node that has lost its directory from founding a second cluster.
 *
 * Its command is the one that founds a cluster, and a new directory tells it nothing. But the other members go on calling
 * its address. So a founder listens for a moment before it writes anything. Members that are down or cut off call later, so a
 * new cluster heeds such calls until it has a second node. That long it has this file:
 *
 *   rustdb.founder   "alone", or "called" after such a call; the node then refuses to start until the file is removed
 *
 * Silence proves nothing, so a founder without data also waits for the operator (session/replica/founding.h).
 *
 * A caller proves nothing. Once the cluster has data, only one that says it is a member counts, not a failed handshake as such.
 * A call for another HOST:PORT never counts (peer/server_name.h).
 */
#include "base/try.h"
#include "cluster/node/node_int.h"
#include "session/replica/founding.h"

#define FOUNDER_FILE "rustdb.founder"
#define ALONE "alone\n"
#define CALLED "called\n"

enum {
    LISTEN_US = 1000 * 1000, /* a member calls twice in a second */
    LOOK_EVERY_US = 20 * 1000,
};

static Status refuse(const ClusterNode *node, bool has_data, Error *err)
{
    const Status st = err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "a cluster already has a node at %s, so this node does not %s", node->options.address,
                              has_data ? "go on as a cluster of its own" : "found another one");
    err_hint(err,
             "Its other nodes call this address. To return to it, call rustdb_remove_node and rustdb_add_node there, "
             "and start this node with --join on an empty directory. To have a new cluster, stop those nodes%s.",
             has_data ? " and remove the file \"" FOUNDER_FILE "\"" : "");
    return st;
}

/* Links of the simulated network do not tell who has called. */
Status founder_listen(Ctx *cx, ClusterNode *node)
{
    if (node->options.host != NULL) {
        return ST_OK;
    }
    for (const int64_t until_us = os_monotonic_us() + LISTEN_US; os_monotonic_us() < until_us;) {
        TRY(ctx_poll(cx));
        os_sleep_us(LOOK_EVERY_US);
        const PeerStats calls = peers_stats(node->peers);
        TRY(calls.foreign_members + calls.distrusted > 0 ? refuse(node, false, cx->err) : ST_OK);
    }
    bool has_data = false;
    TRY(vfs_exists(node->vfs, "catalog.root", cx->err, &has_data));
    if (!has_data) {
        TRY(node_write_file(node->vfs, UNCONFIRMED_FILE, STR_LIT(""), cx->err));
    }
    return node_write_file(node->vfs, FOUNDER_FILE, STR_LIT(ALONE), cx->err);
}

Status founder_resume(ClusterNode *node, Error *err)
{
    StrBuf text;
    strbuf_init(&text, &node->budget);
    const Status st = node_read_file(node->vfs, FOUNDER_FILE, &text, err);
    const bool was_called = st == ST_OK && text.len > 0 && strcmp(text.p, CALLED) == 0;
    node->is_lone_founder = text.len > 0;
    strbuf_done(&text);
    return was_called ? refuse(node, true, err) : st;
}

Status founder_forget(ClusterNode *node, Error *err)
{
    node->is_lone_founder = false;
    return node_remove_file(node->vfs, FOUNDER_FILE, err);
}

Status founder_check(ClusterNode *node, Error *err)
{
    Error ignored; /* The error is ignored: the next start reaches the same result. */
    err_clear(&ignored);
    if (node->is_lone_founder && node->identity.contact_count > 0) {
        (void)!founder_forget(node, &ignored);
    }
    if (!node->is_lone_founder || peers_stats(node->peers).foreign_members == 0) {
        return ST_OK;
    }
    (void)!node_write_file(node->vfs, FOUNDER_FILE, STR_LIT(CALLED), &ignored);
    return refuse(node, true, err);
}
