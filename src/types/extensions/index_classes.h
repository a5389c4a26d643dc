/*
 * types/extensions/index_classes.h: the code behind the operator classes of extensions, for catalog/method/classes.c.
 * hstore is stored as jsonb and has its class; btree_gin and btree_gist have the scalar one.
 */
#ifndef RDB_TYPES_EXTENSIONS_INDEX_CLASSES_H
#define RDB_TYPES_EXTENSIONS_INDEX_CLASSES_H

#include "types/opclass/opclass.h"

extern const IndexClass INDEX_CLASS_TRIGRAM, INDEX_CLASS_LTREE, INDEX_CLASS_LTREE_ARRAY, INDEX_CLASS_CUBE,
    INDEX_CLASS_INTARRAY;

/* For a class that passes a search on to another: that one's strategy for `column function query`, which it must have. */
static inline int index_class_strategy(const IndexClass *class, const char *function)
{
    const IndexOperator *op = class->operators;
    while (strcmp(op->src, function) != 0 || op->column_arg != 0) {
        op++;
        ASSERT(op < class->operators + class->n_operators);
    }
    return op->strategy;
}

#endif
