/*
 * types/extensions/btree_gin/btree_gin.c: operator classes of gin for scalar types. INDEX_CLASS_SCALAR serves them.
 */
#include "types/extensions/declare.h"
#include "types/macaddr.h"

#define THIS EXTENSION_btree_gin
#define CLASS(n, name, type) OPERATOR_CLASS(n, name "_ops", GIN, type, true)

static const ExtensionClass classes[] = {
    CLASS(0, "int2", OID_INT2),
    CLASS(1, "int4", OID_INT4),
    CLASS(2, "int8", OID_INT8),
    CLASS(3, "float4", OID_FLOAT4),
    CLASS(4, "float8", OID_FLOAT8),
    CLASS(5, "money", OID_MONEY),
    CLASS(6, "oid", OID_OID),
    CLASS(7, "timestamp", OID_TIMESTAMP),
    CLASS(8, "timestamptz", OID_TIMESTAMPTZ),
    CLASS(9, "time", OID_TIME),
    CLASS(10, "timetz", OID_TIMETZ),
    CLASS(11, "date", OID_DATE),
    CLASS(12, "interval", OID_INTERVAL),
    CLASS(13, "macaddr", OID_MACADDR),
    CLASS(14, "macaddr8", OID_MACADDR8),
    CLASS(15, "inet", OID_INET),
    CLASS(16, "cidr", OID_CIDR),
    CLASS(17, "text", OID_TEXT),
    CLASS(18, "varchar", OID_VARCHAR),
    CLASS(19, "bpchar", OID_BPCHAR),
    CLASS(20, "name", OID_NAME),
    CLASS(21, "char", OID_CHAR),
    CLASS(22, "bytea", OID_BYTEA),
    CLASS(23, "bit", OID_BIT),
    CLASS(24, "varbit", OID_VARBIT),
    CLASS(25, "numeric", OID_NUMERIC),
    CLASS(26, "uuid", OID_UUID),
    CLASS(27, "bool", OID_BOOL),
    CLASS(28, "enum", OID_ANYENUM),
};

const Extension btree_gin_extension = {
    .name = "btree_gin",
    .version = "1.3",
    .comment = PG_TEXT_EXTENSION_btree_gin,
    .is_trusted = true,
    .omitted = "gin_@(btree_consistent|compare_prefix_*|extract_@(query|value)_*|enum_cmp|numeric_cmp)",
    LIST(classes)};
