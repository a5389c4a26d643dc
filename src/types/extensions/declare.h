/*
 * types/extensions/declare.h: how an extension's file lists its objects. Private.
 *
 * The file defines THIS as EXTENSION_name. The first argument of a row is the object's number among those of its kind
 * in the extension; it makes the OID, and other rows refer to the object by it.
 */
#ifndef RDB_TYPES_EXTENSIONS_DECLARE_H
#define RDB_TYPES_EXTENSIONS_DECLARE_H

#include "pg_text/labels.h"
#include "types/extensions/extension.h"
#include "types/kernels.h"

/* In the initialiser of an Extension: the static array of the member's name, and its length. */
#define LIST(member) .member = (member), .n_##member = ARRAY_LEN(member)
#define KERNELS(...) .kernels = ((const KernelList *const[]){__VA_ARGS__, NULL}) /* addresses of KERNEL_LISTs */
#define TYPE_OPS(...) .type_ops = ((const TypeOps *const[]){__VA_ARGS__})        /* one for each TYPE */

/* ---- types ---- */

/* Two rows: the type and that of its arrays. The type's functions are `prefix` with "in", "out", "recv" and "send". */
#define TYPE(type, type_name, prefix, type_category, type_collation)                                                   \
    TYPE_WITH(type, type_name, prefix, type_category, type_collation, 'x', ',', "-", "-")
/* The same with pg_type's typstorage, typdelim, typmodin and typmodout. */
#define TYPE_WITH(type, type_name, prefix, type_category, type_collation, type_storage, type_delim, type_modin,        \
                  type_modout)                                                                                         \
    TYPE_ROW(type, type_name, prefix, type_collation, .category = (type_category), .array = (type) + 1,                \
             .subscript = "-", .storage = (type_storage), .delim = (type_delim), .modin = (type_modin),                \
             .modout = (type_modout)),                                                                                 \
        TYPE_ROW((type) + 1, "_" type_name, "array_", type_collation, .category = 'A', .elem = (type),                 \
                 .subscript = "array_subscript_handler", .storage = 'x', .delim = (type_delim), .modin = (type_modin), \
                 .modout = (type_modout))
#define TYPE_ROW(type, type_name, prefix, type_collation, ...)                                                         \
    {                                                                                                                  \
        .oid = (type), .name = (type_name), .phys = P_STR, .len = -1, .kind = 'b', .align = 'i',                       \
        .collation = (type_collation), .input = prefix "in", .output = prefix "out", .receive = prefix "recv",         \
        .send = prefix "send", __VA_ARGS__                                                                             \
    }

/* ---- functions ---- */

#define FUNCTION_OID(n) EXTENSION_OID(THIS, BLOCK_FUNCTIONS, n)
#define ARGS(...) .args = (const Oid[]){__VA_ARGS__}, .nargs = sizeof((Oid[]){__VA_ARGS__}) / sizeof(Oid)
#define NO_ARGS .nargs = 0
/* Input and output arguments together: their modes, names and types. */
#define WITH_OUTPUTS(letters, names, ...)                                                                              \
    .modes = (letters), .arg_names = (names), .all_args = ((const Oid[]){__VA_ARGS__, 0})

#define FUNCTION_ROW(n, fn_name, source, result, ...)                                                                  \
    {                                                                                                                  \
        .oid = FUNCTION_OID(n), .name = (fn_name), .src = (source), .rettype = (result), __VA_ARGS__                   \
    }
/* After the name come the kernel, the result type, and ARGS or NO_ARGS with any other members of FnRow. */
#define FUNCTION(n, name, fn_volatility, fn_flags, ...)                                                                \
    FUNCTION_ROW(n, name, __VA_ARGS__, .kind = 'f', .language = 'i', .parallel = 's', .volatility = (fn_volatility),   \
                 .flags = (fn_flags))
#define IMMUTABLE(n, name, ...) FUNCTION(n, name, 'i', FN_STRICT, __VA_ARGS__)
#define STABLE(n, name, ...) FUNCTION(n, name, 's', FN_STRICT, __VA_ARGS__)
#define VOLATILE(n, name, ...) FUNCTION(n, name, 'v', FN_STRICT, __VA_ARGS__)
#define CALLED_ON_NULL(n, name, ...) FUNCTION(n, name, 'i', 0, __VA_ARGS__)
#define RETURNS_SET(n, name, ...) FUNCTION(n, name, 'i', FN_STRICT | FN_RETSET, __VA_ARGS__, .rows = 1000)
#define AGGREGATE(n, name, type)                                                                                       \
    FUNCTION_ROW(n, name, "aggregate_dummy", type, ARGS(type), .kind = 'a', .language = 'i', .parallel = 's',          \
                 .volatility = 'i')

/* A strict, immutable function of language SQL. Its body names everything with its schema. */
#define IN_SQL(n, name, fn_flags, body, ...)                                                                           \
    FUNCTION_ROW(n, name, "SELECT " body, __VA_ARGS__, .kind = 'f', .language = 's', .parallel = 's',                  \
                 .volatility = 'i', .flags = FN_STRICT | (fn_flags), .rows = ((fn_flags)&FN_RETSET) != 0 ? 1000 : 0)

/* Four rows, from n on: the input and output functions of a type. */
#define IO_FUNCTIONS(n, type, prefix)                                                                                  \
    IMMUTABLE(n, prefix "in", "extension_in", type, ARGS(OID_CSTRING)),                                                \
        IMMUTABLE((n) + 1, prefix "out", "extension_out", OID_CSTRING, ARGS(type)),                                    \
        IMMUTABLE((n) + 2, prefix "recv", "extension_recv", type, ARGS(OID_INTERNAL)),                                 \
        IMMUTABLE((n) + 3, prefix "send", "extension_send", OID_BYTEA, ARGS(type))

/* Seven rows, from n on: =, <>, <, <=, >, >= and the three-way comparison, by the type's TypeOps. */
#define COMPARISON_FUNCTIONS(n, type, prefix)                                                                          \
    IMMUTABLE(n, prefix "eq", "extension_eq", OID_BOOL, ARGS(type, type)),                                             \
        IMMUTABLE((n) + 1, prefix "ne", "extension_ne", OID_BOOL, ARGS(type, type)),                                   \
        IMMUTABLE((n) + 2, prefix "lt", "extension_lt", OID_BOOL, ARGS(type, type)),                                   \
        IMMUTABLE((n) + 3, prefix "le", "extension_le", OID_BOOL, ARGS(type, type)),                                   \
        IMMUTABLE((n) + 4, prefix "gt", "extension_gt", OID_BOOL, ARGS(type, type)),                                   \
        IMMUTABLE((n) + 5, prefix "ge", "extension_ge", OID_BOOL, ARGS(type, type)),                                   \
        IMMUTABLE((n) + 6, prefix "cmp", "extension_cmp", OID_INT4, ARGS(type, type))

/* ---- operators ---- */

/* Operators count from 1; NONE stands for a missing commutator or negator. */
enum { NONE = 0 };
#define OPERATOR_OID(n) ((int)(n) == NONE ? 0 : EXTENSION_OID(THIS, BLOCK_OPERATORS, n))
#define OPERATOR_ROW(n, left, name, right, result, function, commutator, negator, joins, estimator, join_estimator)    \
    {                                                                                                                  \
        OPERATOR_OID(n), name, left, right, result, OPERATOR_OID(commutator), OPERATOR_OID(negator),                   \
            FUNCTION_OID(function), joins, joins, estimator, join_estimator                                            \
    }
#define OPERATOR(n, left, name, right, result, function, commutator)                                                   \
    OPERATOR_ROW(n, left, name, right, result, function, commutator, NONE, false, "-", "-")
#define PREDICATE(n, left, name, right, function, commutator, negator)                                                 \
    OPERATOR_ROW(n, left, name, right, OID_BOOL, function, commutator, negator, false, "matchingsel", "matchingjoinsel")

/* Four rows, from n on: <, <=, > and >= between two `mark`s, for four functions in this order. */
#define ORDER_OPERATORS(n, type, mark, function)                                                                       \
    ORDER_OPERATOR(n, type, mark "<" mark, function, (n) + 2, (n) + 3, "scalarlt"),                                    \
        ORDER_OPERATOR((n) + 1, type, mark "<=" mark, (function) + 1, (n) + 3, (n) + 2, "scalarle"),                   \
        ORDER_OPERATOR((n) + 2, type, mark ">" mark, (function) + 2, n, (n) + 1, "scalargt"),                          \
        ORDER_OPERATOR((n) + 3, type, mark ">=" mark, (function) + 3, (n) + 1, n, "scalarge")
#define ORDER_OPERATOR(n, type, name, function, commutator, negator, estimator)                                        \
    OPERATOR_ROW(n, type, name, type, OID_BOOL, function, commutator, negator, false, estimator "sel",                 \
                 estimator "joinsel")
/* Operators 1 to 6, for the COMPARISON_FUNCTIONS from `function` on. */
#define COMPARISON_OPERATORS(type, mark, function)                                                                     \
    OPERATOR_ROW(1, type, "=", type, OID_BOOL, function, 1, 2, true, "eqsel", "eqjoinsel"),                            \
        OPERATOR_ROW(2, type, "<>", type, OID_BOOL, (function) + 1, 2, 1, false, "neqsel", "neqjoinsel"),              \
        ORDER_OPERATORS(3, type, mark, (function) + 2)

/* ---- casts and operator classes ---- */

#define CAST(n, source, target, context, function)                                                                     \
    {                                                                                                                  \
        EXTENSION_OID(THIS, BLOCK_CASTS, n), source, target, FUNCTION_OID(function), context, 'f'                      \
    }
#define BINARY_CAST(n, source, target, context)                                                                        \
    {                                                                                                                  \
        EXTENSION_OID(THIS, BLOCK_CASTS, n), source, target, 0, context, 'b'                                           \
    }

enum { GIST = METHOD_GIST, GIN = METHOD_GIN };

#define CLASS_OID(n) EXTENSION_OID(THIS, BLOCK_CLASSES, n)
#define FAMILY_OID(n) EXTENSION_OID(THIS, BLOCK_FAMILIES, n)
/* Any other members of ExtensionClass follow. */
#define OPERATOR_CLASS(n, name, method, type, is_default, ...)                                                         \
    {                                                                                                                  \
        .row = {CLASS_OID(n), name, method, FAMILY_OID(n), type, 0, is_default}, __VA_ARGS__                           \
    }
#define AMOP(class, method, type, strategy, oper)                                                                      \
    {                                                                                                                  \
        EXTENSION_OID(THIS, BLOCK_AMOPS, 5 * (class) + (strategy)), FAMILY_OID(class), type, type, strategy,           \
            OPERATOR_OID(oper), method                                                                                 \
    }
/* The five strategies of a B-tree class, for operator 1 and the ORDER_OPERATORS from `order` on. */
#define BTREE_AMOPS(class, type, order) BTREE_AMOPS_WITH(class, type, 1, order)
#define BTREE_AMOPS_WITH(class, type, equality, order)                                                                 \
    AMOP(class, METHOD_BTREE, type, 1, order), AMOP(class, METHOD_BTREE, type, 2, (order) + 1),                        \
        AMOP(class, METHOD_BTREE, type, 3, equality), AMOP(class, METHOD_BTREE, type, 4, (order) + 3),                 \
        AMOP(class, METHOD_BTREE, type, 5, (order) + 2)

#endif
