/*
 * types/extensions/hstore/hstore.c: the objects of hstore.
 */
#include "types/extensions/hstore/hstore.h"

#include "types/extensions/declare.h"
#include "types/srf_rows.h"

#define THIS EXTENSION_hstore

static const TypeRow types[] = {TYPE(OID_HSTORE, "hstore", "hstore_", 'U', 0)};

static const FnRow functions[] = {
    IO_FUNCTIONS(0, OID_HSTORE, "hstore_"),
    COMPARISON_FUNCTIONS(4, OID_HSTORE, "hstore_"),
    IMMUTABLE(11, "hstore_hash", "extension_hash", OID_INT4, ARGS(OID_HSTORE)),
    IMMUTABLE(12, "fetchval", "jsonb_object_field_text", OID_TEXT, ARGS(OID_HSTORE, OID_TEXT)),
    IMMUTABLE(13, "slice_array", "hstore_slice_to_array", OID_TEXT_ARRAY, ARGS(OID_HSTORE, OID_TEXT_ARRAY)),
    IMMUTABLE(14, "slice", "hstore_slice", OID_HSTORE, ARGS(OID_HSTORE, OID_TEXT_ARRAY)),
    IMMUTABLE(15, "exist", "jsonb_exists", OID_BOOL, ARGS(OID_HSTORE, OID_TEXT)),
    IMMUTABLE(16, "isexists", "jsonb_exists", OID_BOOL, ARGS(OID_HSTORE, OID_TEXT)),
    IMMUTABLE(17, "exists_any", "jsonb_exists_any", OID_BOOL, ARGS(OID_HSTORE, OID_TEXT_ARRAY)),
    IMMUTABLE(18, "exists_all", "jsonb_exists_all", OID_BOOL, ARGS(OID_HSTORE, OID_TEXT_ARRAY)),
    IMMUTABLE(19, "defined", "hstore_defined", OID_BOOL, ARGS(OID_HSTORE, OID_TEXT)),
    IMMUTABLE(20, "isdefined", "hstore_defined", OID_BOOL, ARGS(OID_HSTORE, OID_TEXT)),
    IMMUTABLE(21, "delete", "jsonb_delete", OID_HSTORE, ARGS(OID_HSTORE, OID_TEXT)),
    IMMUTABLE(22, "delete", "jsonb_delete_array", OID_HSTORE, ARGS(OID_HSTORE, OID_TEXT_ARRAY)),
    IMMUTABLE(23, "delete", "hstore_delete_hstore", OID_HSTORE, ARGS(OID_HSTORE, OID_HSTORE)),
    IMMUTABLE(24, "hs_concat", "jsonb_concat", OID_HSTORE, ARGS(OID_HSTORE, OID_HSTORE)),
    IMMUTABLE(25, "hs_contains", "jsonb_contains", OID_BOOL, ARGS(OID_HSTORE, OID_HSTORE)),
    IMMUTABLE(26, "hs_contained", "jsonb_contained", OID_BOOL, ARGS(OID_HSTORE, OID_HSTORE)),
    CALLED_ON_NULL(27, "hstore", "hstore_from_text", OID_HSTORE, ARGS(OID_TEXT, OID_TEXT)),
    CALLED_ON_NULL(28, "tconvert", "hstore_from_text", OID_HSTORE, ARGS(OID_TEXT, OID_TEXT)),
    CALLED_ON_NULL(29, "hstore", "hstore_from_arrays", OID_HSTORE, ARGS(OID_TEXT_ARRAY, OID_TEXT_ARRAY)),
    IMMUTABLE(30, "hstore", "hstore_from_array", OID_HSTORE, ARGS(OID_TEXT_ARRAY)),
    CALLED_ON_NULL(31, "hstore", "hstore_from_record", OID_HSTORE, ARGS(OID_RECORD)),
    CALLED_ON_NULL(32, "populate_record", "hstore_populate_record", OID_ANYELEMENT, ARGS(OID_ANYELEMENT, OID_HSTORE)),
    IMMUTABLE(33, "hstore_to_json", "hstore_to_json", OID_JSON, ARGS(OID_HSTORE)),
    IMMUTABLE(34, "hstore_to_json_loose", "hstore_to_json_loose", OID_JSON, ARGS(OID_HSTORE)),
    IMMUTABLE(35, "hstore_to_jsonb", "extension_same", OID_JSONB, ARGS(OID_HSTORE)),
    IMMUTABLE(36, "hstore_to_jsonb_loose", "hstore_to_jsonb_loose", OID_JSONB, ARGS(OID_HSTORE)),
    IMMUTABLE(37, "hstore_to_array", "hstore_to_array", OID_TEXT_ARRAY, ARGS(OID_HSTORE)),
    IMMUTABLE(38, "hstore_to_matrix", "hstore_to_matrix", OID_TEXT_ARRAY, ARGS(OID_HSTORE)),
    IMMUTABLE(39, "akeys", "hstore_akeys", OID_TEXT_ARRAY, ARGS(OID_HSTORE)),
    IMMUTABLE(40, "avals", "hstore_avals", OID_TEXT_ARRAY, ARGS(OID_HSTORE)),
    RETURNS_SET(41, "skeys", "hstore_skeys", OID_TEXT, ARGS(OID_HSTORE)),
    RETURNS_SET(42, "svals", "hstore_svals", OID_TEXT, ARGS(OID_HSTORE)),
    RETURNS_SET(43, "each", "hstore_each", OID_RECORD, ARGS(OID_HSTORE),
                WITH_OUTPUTS("ioo", "hs,key,value", OID_HSTORE, OID_TEXT, OID_TEXT)),
};

static const SrfDef srfs[] = {
    {.fn = FUNCTION_OID(41), .rows = jsonb_keys_rows},
    {.fn = FUNCTION_OID(42), .rows = hstore_values_rows},
    {.fn = FUNCTION_OID(43), .rows = hstore_each_rows},
};

static const OperRow operators[] = {
    COMPARISON_OPERATORS(OID_HSTORE, "#", 4),
    OPERATOR(7, OID_HSTORE, "->", OID_TEXT, OID_TEXT, 12, NONE),
    OPERATOR(8, OID_HSTORE, "->", OID_TEXT_ARRAY, OID_TEXT_ARRAY, 13, NONE),
    PREDICATE(9, OID_HSTORE, "?", OID_TEXT, 15, NONE, NONE),
    PREDICATE(10, OID_HSTORE, "?|", OID_TEXT_ARRAY, 17, NONE, NONE),
    PREDICATE(11, OID_HSTORE, "?&", OID_TEXT_ARRAY, 18, NONE, NONE),
    PREDICATE(12, OID_HSTORE, "@>", OID_HSTORE, 25, 13, NONE),
    PREDICATE(13, OID_HSTORE, "<@", OID_HSTORE, 26, 12, NONE),
    OPERATOR(14, OID_HSTORE, "-", OID_TEXT, OID_HSTORE, 21, NONE),
    OPERATOR(15, OID_HSTORE, "-", OID_TEXT_ARRAY, OID_HSTORE, 22, NONE),
    OPERATOR(16, OID_HSTORE, "-", OID_HSTORE, OID_HSTORE, 23, NONE),
    OPERATOR(17, OID_HSTORE, "||", OID_HSTORE, OID_HSTORE, 24, NONE),
    OPERATOR(18, 0, "%%", OID_HSTORE, OID_TEXT_ARRAY, 37, NONE),
    OPERATOR(19, 0, "%#", OID_HSTORE, OID_TEXT_ARRAY, 38, NONE),
    OPERATOR(20, OID_ANYELEMENT, "#=", OID_HSTORE, OID_ANYELEMENT, 32, NONE),
};

static const CastRow casts[] = {
    CAST(0, OID_TEXT_ARRAY, OID_HSTORE, 'e', 30),
    CAST(1, OID_HSTORE, OID_JSON, 'e', 33),
    CAST(2, OID_HSTORE, OID_JSONB, 'e', 35),
};

static const ExtensionClass classes[] = {
    OPERATOR_CLASS(0, "btree_hstore_ops", METHOD_BTREE, OID_HSTORE, true),
    OPERATOR_CLASS(1, "hash_hstore_ops", METHOD_HASH, OID_HSTORE, true),
    OPERATOR_CLASS(2, "gin_hstore_ops", GIN, OID_HSTORE, true, .code = &INDEX_CLASS_JSONB),
    OPERATOR_CLASS(3, "gist_hstore_ops", GIST, OID_HSTORE, true, .code = &INDEX_CLASS_JSONB,
                   .options = SIGNATURE_OPTIONS),
};

static const AmopRow amops[] = {BTREE_AMOPS(0, OID_HSTORE, 3), AMOP(1, METHOD_HASH, OID_HSTORE, 1, 1)};

extern const KernelList hstore_kernel_list;
const Extension hstore_extension = {
    .name = "hstore",
    .version = "1.8",
    .comment = PG_TEXT_EXTENSION_hstore,
    .is_trusted = true,
    .omitted = "@(ghstore_*|gin_*_hstore*|hstore_@(subscript_handler|hash_extended|version_diag))",
    KERNELS(&hstore_kernel_list),
    TYPE_OPS(&HSTORE_OPS),
    LIST(types),
    LIST(functions),
    LIST(srfs),
    LIST(operators),
    LIST(casts),
    LIST(classes),
    LIST(amops)};
