/*
 * catalog/shard/oid_tape.h: records the choices that the home group makes during a DDL statement, so that the other
 * member groups make the same.
 *
 * Key idea: a DDL statement runs in the home group and then again in each member. Wherever its result could differ (an
 * OID, the number in a name, a salt, a new colocation), the home group appends its choice to the *tape*, and the member
 * takes it from there. If a member asks for other choices than the home group has made, the transaction fails.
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
    bool wrote_permanent;   /* the definition has written a catalog row of an object that is not temporary */
    bool made_temporary;    /* it has created a temporary object */
    uint64_t digest;        /* of the permanent objects that it has created and dropped, and its shared rows */
    uint64_t shared_digest; /* of those rows alone */
} OidTape;

/* Returns whether the view takes its choices from a tape that the home group has recorded. */
static inline bool tape_replays(const CatView *v)
{
    return v->oid_tape != NULL && v->oid_tape->replays;
}

/*
 * Records the bytes on the tape in the home group. In a member it overwrites them with the home group's next choice.
 * Without a tape it does nothing.
 */
STATUS tape_agree(Ctx *cx, CatView *v, void *io_bytes, size_t len);
/*
 * Records or replays a text of any length, as tape_agree does. A member's copy is in cx->arena and ends with a zero
 * byte.
 */
STATUS tape_agree_text(Ctx *cx, CatView *v, Str *io_text);
/* Records error 40001, which says that the DDL statement took another course in this member than in the home group. */
Status tape_diverged(Ctx *cx);

/*
 * Assigns the OID of an object that all members have: a new one by catalog_new_oid, or in a member the one on the tape.
 */
STATUS catalog_draw_oid(Ctx *cx, CatView *v, Oid *out_oid);

/* For table.c: the kind of write that it reports to tape_note_row. */
typedef enum TapeWrite { TAPE_INSERT, TAPE_UPDATE, TAPE_DELETE } TapeWrite;
/* Updates the tape's `wrote_permanent`, `made_temporary` and digests for a catalog row that is about to be written. */
STATUS tape_note_row(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row, TapeWrite how);
/* Does the same for a tape that is not the view's. */
STATUS tape_note_row_in(Ctx *cx, CatView *v, OidTape *tape, CatTableNo table, const HeapValue *row, TapeWrite how);
/* Sets *out_is to whether the object is permanent. That is false of a relation, type or function that has no row. */
STATUS catalog_is_permanent_object(Ctx *cx, CatView *v, Oid class_id, const HeapValue *oid, bool *out_is);

#endif
