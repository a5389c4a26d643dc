/*
 * types/extensions/bloom/bloom.h: the OID of the index method.
 */
#ifndef RDB_TYPES_EXTENSIONS_BLOOM_H
#define RDB_TYPES_EXTENSIONS_BLOOM_H

#include "types/extensions/extension.h"

enum { OID_BLOOM_METHOD = EXTENSION_OID(EXTENSION_bloom, BLOCK_METHODS, 0) };

#endif
