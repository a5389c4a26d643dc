/*
 * types/extensions/bloom/bloom.c: an index method for equality on any of several columns, by INDEX_CLASS_SCALAR.
 */
#include "types/extensions/bloom/bloom.h"
#include "types/extensions/declare.h"

#define THIS EXTENSION_bloom

static const ExtensionClass classes[] = {
    OPERATOR_CLASS(0, "int4_ops", OID_BLOOM_METHOD, OID_INT4, true),
    OPERATOR_CLASS(1, "text_ops", OID_BLOOM_METHOD, OID_TEXT, true),
};

const Extension bloom_extension = {
    .name = "bloom", .version = "1.0", .comment = PG_TEXT_EXTENSION_bloom, .omitted = "blhandler", LIST(classes)};
