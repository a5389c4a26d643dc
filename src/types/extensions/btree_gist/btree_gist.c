/*
 * types/extensions/btree_gist/btree_gist.c: operator classes of gist for scalar types, and the distance of two values.
 * INDEX_CLASS_SCALAR serves all the classes.
 */
#include "types/extensions/declare.h"
#include "types/macaddr.h"

#define THIS EXTENSION_btree_gist
#define CLASS(n, name, type) OPERATOR_CLASS(n, "gist_" name "_ops", GIST, type, true)

static const ExtensionClass classes[] = {
    CLASS(0, "int2", OID_INT2),
    CLASS(1, "int4", OID_INT4),
    CLASS(2, "int8", OID_INT8),
    CLASS(3, "float4", OID_FLOAT4),
    CLASS(4, "float8", OID_FLOAT8),
    CLASS(5, "cash", OID_MONEY),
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
    CLASS(18, "bpchar", OID_BPCHAR),
    CLASS(19, "bytea", OID_BYTEA),
    CLASS(20, "bit", OID_BIT),
    CLASS(21, "vbit", OID_VARBIT),
    CLASS(22, "numeric", OID_NUMERIC),
    CLASS(23, "uuid", OID_UUID),
    CLASS(24, "bool", OID_BOOL),
    CLASS(25, "enum", OID_ANYENUM),
};

#define DIFFERENCE(as) "GREATEST($1, $2)" as " OPERATOR(pg_catalog.-) LEAST($1, $2)" as
#define DISTANCE(n, name, type, result) IN_SQL(n, name "_dist", 0, DIFFERENCE(""), result, ARGS(type, type))

static const FnRow functions[] = {
    DISTANCE(0, "int2", OID_INT2, OID_INT2),
    DISTANCE(1, "int4", OID_INT4, OID_INT4),
    DISTANCE(2, "int8", OID_INT8, OID_INT8),
    DISTANCE(3, "float4", OID_FLOAT4, OID_FLOAT4),
    DISTANCE(4, "float8", OID_FLOAT8, OID_FLOAT8),
    DISTANCE(5, "cash", OID_MONEY, OID_MONEY),
    DISTANCE(6, "date", OID_DATE, OID_INT4),
    DISTANCE(7, "time", OID_TIME, OID_INTERVAL),
    DISTANCE(8, "ts", OID_TIMESTAMP, OID_INTERVAL),
    DISTANCE(9, "tstz", OID_TIMESTAMPTZ, OID_INTERVAL),
    DISTANCE(10, "interval", OID_INTERVAL, OID_INTERVAL),
    IN_SQL(11, "oid_dist", 0, "(" DIFFERENCE("::bigint") ")::pg_catalog.oid", OID_OID, ARGS(OID_OID, OID_OID)),
};

#define DISTANCE_OPERATOR(function, type, result)                                                                      \
    OPERATOR((function) + 1, type, "<->", type, result, function, (function) + 1)

static const OperRow operators[] = {
    DISTANCE_OPERATOR(0, OID_INT2, OID_INT2),          DISTANCE_OPERATOR(1, OID_INT4, OID_INT4),
    DISTANCE_OPERATOR(2, OID_INT8, OID_INT8),          DISTANCE_OPERATOR(3, OID_FLOAT4, OID_FLOAT4),
    DISTANCE_OPERATOR(4, OID_FLOAT8, OID_FLOAT8),      DISTANCE_OPERATOR(5, OID_MONEY, OID_MONEY),
    DISTANCE_OPERATOR(6, OID_DATE, OID_INT4),          DISTANCE_OPERATOR(7, OID_TIME, OID_INTERVAL),
    DISTANCE_OPERATOR(8, OID_TIMESTAMP, OID_INTERVAL), DISTANCE_OPERATOR(9, OID_TIMESTAMPTZ, OID_INTERVAL),
    DISTANCE_OPERATOR(10, OID_INTERVAL, OID_INTERVAL), DISTANCE_OPERATOR(11, OID_OID, OID_OID),
};

const Extension btree_gist_extension = {.name = "btree_gist",
                                        .version = "1.7",
                                        .comment = PG_TEXT_EXTENSION_btree_gist,
                                        .is_trusted = true,
                                        .omitted = "@(gbt_*|gbtreekey*|gist_translate_cmptype_btree)",
                                        LIST(functions),
                                        LIST(operators),
                                        LIST(classes)};
