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
/* This node, and then the others that it knows. */
void contacts_of(Peers *peers, Contacts *out_contacts);
/* Does nothing if the address is there already, or there is no room. */
void contacts_add(Contacts *contacts, const PeerContact *contact);
void contacts_write(const Contacts *contacts, StrBuf *out);
void contacts_read(WireReader *r, Contacts *out_contacts);

typedef struct Token {
    uint8_t secret[JOIN_SECRET_BYTES];
    PeerPublicKey authority;
    Contacts contacts;
} Token;
STATUS token_parse(Str text, Error *err, Token *out_token);

/* ---- service.c ---- */

typedef enum JoinWay { JOIN_BY_TOKEN = 1, JOIN_AGAIN } JoinWay;

/* A PeerHandler for MEMBERS_SERVICE, whose argument is the Peers. */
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
/* The place of `name` in the list of the store's files; -1 if it is none of them. */
int copy_store_file(const char *name);
/* Creates the file that will become `name`. */
STATUS copy_stage_file(Vfs *vfs, const char *name, Error *err, File **out_file);
/* Makes the staged files, each of them synced, a complete copy (J3). 08P01 if one is missing that every copy has. */
STATUS copy_stage_complete(Vfs *vfs, CopyPlan *plan, Error *err);
/* Removes a copy, complete or not. */
STATUS copy_stage_clear(Vfs *vfs, Error *err);

#endif
