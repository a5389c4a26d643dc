/*
 * catalog/upgrade/earlier_keys.h: stored keys that the corrections of formats 6 and 8 may change.
 *
 * Key idea: the storage of an index or a partitioned table records whether its keys have the corrected results. If not,
 * and a correction may concern them, it has *earlier keys*: they go on being computed as before (types/earlier_results.h).
 * So writes, uniqueness and nodes of the earlier release work as they did. Queries have the corrected results, and
 * therefore neither read such an index nor prune by such a partition key.
 *
 * No answer depends on when the keys are renewed (maintenance/renew_keys.c), or on whether that succeeds.
 */
#ifndef RDB_CATALOG_UPGRADE_EARLIER_KEYS_H
#define RDB_CATALOG_UPGRADE_EARLIER_KEYS_H

#include "base/map.h"
#include "catalog/catalog.h"
#include "expr/earlier_program.h"

/* The collator of a key whose nested texts are still in the order of their bytes, against their collations. */
extern const Collator earlier_nested_order;

/* Returns whether an index or a partition key is still computed with the results from before the corrections. */
bool index_has_earlier_keys(const CatIndex *x);
/* Returns whether it has expressions or nested texts, without which no correction concerns it. */
bool index_may_have_earlier_keys(const CatIndex *x);

/*
 * Sets *io_may if this node may give another result than it did with the `stored` ones. It errs towards yes: the body
 * of a routine is judged by its words, and by all routines that have one of them as their name.
 */
STATUS call_may_be_corrected(Ctx *cx, CatView *v, Results stored, const Expr *node, bool *io_may);
/*
 * Returns whether the node calls a built-in function that may give another result than before format 6. Unlike
 * call_may_be_corrected, it does not consider user-defined routines.
 */
bool builtin_may_be_corrected(Ctx *cx, const Expr *node);

typedef struct UncorrectedKeys {
    Oid table;
    Oid relation; /* an index, or the table for its partition key */
} UncorrectedKeys;
typedef VEC(UncorrectedKeys) UncorrectedKeysVec;

/* Appends the indexes and partition keys of the view's database that may lack a correction of the active format. */
STATUS catalog_find_uncorrected_keys(Ctx *cx, CatView *v, UncorrectedKeysVec *io_found);
/* Records that an index or a partition key has the corrected results. The caller has locked the table. */
STATUS catalog_note_corrected_keys(Ctx *cx, CatView *v, UncorrectedKeys keys);

#endif
