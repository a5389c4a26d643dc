/*
 * types/extensions/index_classes.h: the code behind the operator classes of extensions, for catalog/method/classes.c.
 * hstore is stored as jsonb and has its class; btree_gin and btree_gist have the scalar one.
 */
#ifndef RDB_TYPES_EXTENSIONS_INDEX_CLASSES_H
#define RDB_TYPES_EXTENSIONS_INDEX_CLASSES_H

#include "types/opclass/opclass.h"

extern const IndexClass INDEX_CLASS_TRIGRAM, INDEX_CLASS_LTREE, INDEX_CLASS_LTREE_ARRAY;

#endif
