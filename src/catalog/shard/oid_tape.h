/*
 * catalog/shard/oid_tape.h: what home chooses during a definition, so that the other members choose the same.
 *
 * Key idea: a definition runs in home and then again in each member. Wherever it could come out otherwise (an OID, the number in
 * a name, a salt, a new colocation), home appends its choice to the tape, and the member takes it from there. A member that
 * asks for other choices than home has made fails the transaction.
 */
#ifndef RDB_CATALOG_SHARD_OID_TAPE_H
#define RDB_CATALOG_SHARD_OID_TAPE_H

#include "catalog/catalog.h"

/* CatView.oid_tape. */
typedef struct OidTape {
    bool replays;
    StrBuf recorded; /* in home */
    Str left;        /* in a member: what it has not taken yet */
    /*
     * In a member: a new sequence of which home has reserved numbers, so that this group's own copy may give them out.
     */
    Oid lent_sequence;
    bool wrote_permanent; /* the definition has written a catalog row of an object that is not temporary */
    bool made_temporary;  /* it has created a temporary object */
    uint64_t digest;      /* of the OIDs and names of the permanent objects that it has created and dropped */
} OidTape;

static inline bool tape_replays(const CatView *v)
{
    return v->oid_tape != NULL && v->oid_tape->replays;
}

/* In home records the bytes, in a member replaces them by home's. Without a tape it does nothing. */
STATUS tape_agree(Ctx *cx, CatView *v, void *io_bytes, size_t len);
/* The same for a text of any length; a member's copy is in cx->arena and ends with a zero byte. */
STATUS tape_agree_text(Ctx *cx, CatView *v, Str *io_text);
/* Records 40001: the definition has taken another course in this member than in home. */
Status tape_diverged(Ctx *cx);

/* catalog_new_oid for an object that all members have. */
STATUS catalog_draw_oid(Ctx *cx, CatView *v, Oid *out_oid);

/* For table.c: a row is about to be written. */
typedef enum TapeWrite { TAPE_INSERT, TAPE_UPDATE, TAPE_DELETE } TapeWrite;
STATUS tape_note_row(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row, TapeWrite how);

#endif
