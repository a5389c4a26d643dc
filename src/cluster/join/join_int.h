/*
 * cluster/join/join_int.h: what the files of this folder share. README.md has the formats.
 */
#ifndef RDB_CLUSTER_JOIN_JOIN_INT_H
#define RDB_CLUSTER_JOIN_JOIN_INT_H

#include "cluster/join.h"
#include "peer/wire.h"
#include "storage/entries/entry_log.h"

#define JOIN_SERVICE "join"
#define MEMBERS_SERVICE "members"
#define COPY_SERVICE "copy"

/* ---- token.c ---- */

enum { JOIN_SECRET_BYTES = 32 };

typedef struct Contacts {
    unsigned count;
    PeerContact at[PEER_CONTACTS_MAX];
} Contacts;

/* Lists this node, and then the other nodes that it knows. */
void contacts_of(Peers *peers, Contacts *out_contacts);

/* Adds a contact, unless its address is listed already or the list is full. */
void contacts_add(Contacts *contacts, const PeerContact *contact);

/* Appends the contacts in their wire format. */
void contacts_write(const Contacts *contacts, StrBuf *out);

/* Reads what contacts_write has written. Sets r->failed if the list is empty, too long or invalid. */
void contacts_read(WireReader *r, Contacts *out_contacts);

typedef struct Token {
    uint8_t secret[JOIN_SECRET_BYTES];
    PeerPublicKey authority;
    Contacts contacts;
} Token;

/* Decodes the text of a join token and verifies its checksum. Fails with 22023 if it is not a complete token. */
STATUS token_parse(Str text, Error *err, Token *out_token);

/* ---- service.c ---- */

typedef enum JoinWay { JOIN_BY_TOKEN = 1, JOIN_AGAIN } JoinWay;

/*
 * Answers a request with the addresses of the members, if it names this cluster's authority. It is the PeerHandler of
 * MEMBERS_SERVICE, and its argument is the Peers.
 */
Status join_tell_members(void *peers, Ctx *cx, PeerStream *stream);

/* ---- base copy ---- */

typedef enum CopyPiece { COPY_FILE = 1, COPY_BYTES, COPY_ZEROS, COPY_END } CopyPiece;
enum { COPY_BYTES_MAX = 1 << 20, COPY_NAME_BYTES = 48 };

/* The log that a copy gets. */
typedef struct CopyPlan {
    uint64_t magic;
    uint64_t sent_files; /* a bit for each of COPY_STORE_FILES that the copy has */
    EntryPosition base;
    EntryMembers members;
} CopyPlan;
STATIC_ASSERT(sizeof(CopyPlan) == 13496, "on-disk format");

/* install.c */

/* Returns the index of `name` in the list of the store's files, or -1 if it is none of them. */
int copy_store_file(const char *name);

/* Creates the staging file that will become `name` when the copy is installed. */
STATUS copy_stage_file(Vfs *vfs, const char *name, Error *err, File **out_file);

/*
 * Durably marks the staged files, each of them synced, as a complete copy (J3). Fails with 08P01 if the data file or
 * the control file is missing.
 */
STATUS copy_stage_complete(Vfs *vfs, CopyPlan *plan, Error *err);
/* Removes a copy, complete or not. */
STATUS copy_stage_clear(Vfs *vfs, Error *err);

#endif
