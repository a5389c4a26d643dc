/*
 * catalog/objects/nested_collation.h: the collators of composite types and jsonb (types/text/nested_collator.h).
 */
#ifndef RDB_CATALOG_OBJECTS_NESTED_COLLATION_H
#define RDB_CATALOG_OBJECTS_NESTED_COLLATION_H

#include "catalog/catalog.h"
#include "types/text/nested_collator.h"

/* Returns the collator_order of the locale of the view's database. */
const Collator *catalog_locale_order(const CatView *v);

/*
 * Finds the collator that values of a type with type_nests_texts have by their type alone: a composite type has the
 * collations of its attributes, and jsonb and an anonymous record have the database's. It is NULL for a composite type
 * whose texts, if it has any, all sort by their bytes.
 */
STATUS catalog_nested_collator(Ctx *cx, CatView *v, const ValueType *t, const Collator **out_collator);

/*
 * Returns whether statements compare nested texts by their collations. During a rolling upgrade they compare bytes, as
 * the nodes of the earlier release do, which may sort a part of the same result.
 */
bool catalog_has_nested_collations(const CatView *v);

#endif
