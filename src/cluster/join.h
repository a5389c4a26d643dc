/*
 * cluster/join.h: how a node becomes a member: it trades a token for a certificate, and then copies the data.
 *
 *     leader:    rustdb_add_node --> join_token_make           JoinService, redeem            CopySource
 *                                          |                         ^                         |
 *     new node:                          token  ------------->  join_cluster --> peers_open --> base_copy_fetch --> base_copy_install
 *
 * It keeps J1, J2, J3, J4, J5 of the invariants in join/README.md.
 *
 * Either side may be killed at any point, and the same calls go on from there.
 */
#ifndef RDB_CLUSTER_JOIN_H
#define RDB_CLUSTER_JOIN_H

#include "peer/peer.h"

struct EntryLog;
struct Store;

/*
 * Lists what nodes must agree on, for PeersConfig, and returns the number of terms. They are the formats of log, store,
 * catalog, fragments and links, and the collation library. `format` is that of the node's directory, which decides the
 * versions that the node uses.
 */
unsigned join_terms(int format, PeerTerm out_terms[PEER_TERMS_MAX]);

/* ---- tokens ---- */

/*
 * Appends a new token to `text`: one line without blanks, with a random secret, the public key of the authority, and
 * the addresses of this node and of the others that it knows. The manager stores *out_digest, and never the token.
 */
STATUS join_token_make(Peers *peers, Error *err, StrBuf *text, PeerDigest *out_digest);

/* Checks that the text is a complete token, and fails with 22023 otherwise. White space around it is ignored. */
STATUS join_token_check(Str text, Error *err);

/* ---- the members' side of joining ---- */

typedef struct JoinRequest {
    PeerDigest token;    /* as join_token_make gave it; unused with `replaces` */
    NodeId replaces;     /* not 0: that node, proven by its certificate, has lost its log and asks for a new id */
    PeerDigest key;      /* of the new node's public key */
    const char *address; /* that it advertises; checked by peer_address_check */
} JoinRequest;

/*
 * Decides on a request, on a thread of the Peers; waits must heed `cx`. Returns the new node's id once that is
 * committed together with `key`. A request whose `key` is stored already gets the same id again (J2), unless that node
 * has been removed. Otherwise a request of a removed node (`replaces`) must be refused. The certificate goes out
 * afterwards.
 *
 * 28000 (invalid_authorization_specification) refuses the node for good: the token is unknown, used, expired or for
 * another address. The message is logged here and shown by the new node. After any other failure, such as 57P03 on a
 * node that does not lead, the new node tries the next member.
 */
typedef Status JoinRedeem(void *arg, Ctx *cx, const JoinRequest *request, NodeId *out_node);

typedef struct JoinService JoinService;

/*
 * Starts to serve join requests, each of which `redeem` decides. A Peers has one such service at a time. Only a leader
 * needs one.
 */
STATUS join_service_open(Budget *budget, Log *log, Peers *peers, JoinRedeem *redeem, void *arg, Error *err,
                         JoinService **out_joins);

/* Stops and frees the service, which may be NULL. It interrupts running calls of `redeem` and waits for them. */
void join_service_close(JoinService *joins);

/* ---- the new node's side ---- */

typedef struct JoinOptions {
    Vfs *vfs;
    Log *log;
    const char *address, *listen_address; /* as in PeersConfig */
    SimHost *host;
    const struct MasterSeal *seal; /* of the identity's file (join/identity_file.h); NULL = none */
} JoinOptions;

/*
 * Trades the token for an identity, and saves it with identity_file_save. It asks the members in turn until one decides
 * or `cx` is interrupted, and logs why it waits. Fails with 22023 for a bad token, 28000 if the cluster refuses it, and
 * 08004 if the node disagrees with the cluster on a term. A directory whose identity has `node` 0 has begun to join,
 * and must call this again.
 */
STATUS join_cluster(Ctx *cx, const JoinOptions *options, Str token, PeerIdentity *out_identity);

/*
 * Obtains and saves an identity with a new id, for a member that has lost its log or its vote. Raft must not run under
 * the old id any more, nor on the old data under the new one (base_copy_discard). `members` are asked besides the
 * identity's contacts. Waits and fails as join_cluster does, and with 28000 if the old id was removed. Once it has
 * begun, join_is_rejoining holds until this call succeeds.
 */
STATUS join_again(Ctx *cx, const JoinOptions *options, const PeerContact *members, unsigned member_count,
                  PeerIdentity *out_identity);
/*
 * Durably marks the saved identity as one that must not vote again. join_again does this too, but a node calls it at
 * once.
 */
STATUS join_begin_again(Ctx *cx, const JoinOptions *options, const PeerContact *members, unsigned member_count);

/* Returns whether the identity is marked by join_begin_again, so that the node must get a new id before it votes. */
bool join_is_rejoining(const PeerIdentity *identity);

/* ---- base copy: the source ---- */

typedef struct CopySource CopySource;

/* Offers copies of the directory to other members. It starts paused. `entry_log` must outlive it. */
STATUS copy_source_open(Budget *budget, Log *log, Peers *peers, Vfs *vfs, struct EntryLog *entry_log, Error *err,
                        CopySource **out_source);

/* Breaks off running copies and frees the source, which may be NULL. */
void copy_source_close(CopySource *source);

/*
 * Starts to serve copies from a paused source. They are read from `store`, a leader's or a follower's, which has
 * finished its recovery. If `store` is NULL they are read straight from the files, for a node that waits without an
 * engine (J4).
 */
void copy_source_resume(CopySource *source, struct Store *store);
/*
 * Breaks off running copies, waits for their threads, and refuses new ones. Call it before an engine opens or closes.
 */
void copy_source_pause(CopySource *source);

/* ---- base copy: the receiver ---- */

typedef struct CopyProgress {
    _Atomic uint64_t received_bytes, total_bytes;
} CopyProgress;

/*
 * Copies the data of a member into files beside the directory's own, and syncs them. Raft must not run from now until
 * base_copy_install. Takes about 10 MB of memory at the source, and 2 MB here. `progress` may be NULL.
 *
 * Without a log it asks `from`, which may be 0, and then the other nodes that `peers` knows, until it has a copy. With
 * a log it asks only `from`, once (J5), and also returns ST_OK without a copy: Raft then runs again, and names the
 * leader of that time. It fails only for an interrupt of `cx`, an error of its own disk, and with 08004 if this node is
 * refused.
 */
STATUS base_copy_fetch(Ctx *cx, Peers *peers, NodeId from, Vfs *vfs, Log *log, CopyProgress *progress);

/*
 * Puts a complete copy in the place of the directory's data, and gives the directory an empty log that begins at the
 * copy's checkpoint; term and vote stay. Removes an incomplete copy. Call it after base_copy_fetch and at every start,
 * with no engine and no EntryLog open: it also completes an installation that was cut off. *out_has_data: the directory
 * now has data and a log. If not, it needs base_copy_fetch.
 */
STATUS base_copy_install(Ctx *cx, Vfs *vfs, Log *log, bool *out_has_data);

/*
 * Removes data, log, term and vote, for a node that will return under a new id. It keeps the identity and the
 * configuration.
 */
STATUS base_copy_discard(Ctx *cx, Vfs *vfs);

#endif
