/*
 * types/extensions/isn/isn.c: the functions and the objects of the extension (see isn.h).
 *
 * Each type has its own comparisons. Two different types are compared as ean13, to which all are cast implicitly.
 */
#include "types/extensions/isn/isn.h"

#define THIS EXTENSION_isn

/* ---- functions ---- */

ROW_FN(cast)
{
    TRY(isn_check_cast(r->cx, row_str(r, 0), r->fx->call->result.oid));
    return row_give(r, row_str(r, 0));
}

KERNEL1(k_is_valid, StrView, uint8_t, r = a.len == ISN_DIGITS;)
KERNEL1(k_make_valid, StrView, StrView, r = strview_make(strview_ptr(&a), ISN_DIGITS);)
KERNEL0(k_is_weak, uint8_t, r = fx->facts->isn_weak;)

KERNEL_LIST(isn_kernel_list, K("isn_cast", k_cast), K("isn_is_valid", k_is_valid), K("isn_make_valid", k_make_valid),
            K("isn_is_weak", k_is_weak, FN_READS_SETTINGS))

/* ---- the binary form: the text of the EAN-13, since the short form of an ISSN leaves out two digits ---- */

static Status send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *out)
{
    (void)t;
    const ValueType ean13 = value_type_of(ISN_OID(ISN_EAN13));
    return isn_out(fx, &ean13, value, out);
}

static const TypeOps ISN_OPS = {.in = isn_in,
                                .out = isn_out,
                                .recv = plain_text_recv,
                                .send = send,
                                .compare = cmp_bytes,
                                .parses_in_parallel = true};

/* ---- the objects ---- */

#define EACH_SUBTYPE(X)                                                                                                \
    X(ISN_ISBN13, "isbn13"), X(ISN_ISMN13, "ismn13"), X(ISN_ISSN13, "issn13"), X(ISN_ISBN, "isbn"),                    \
        X(ISN_ISMN, "ismn"), X(ISN_ISSN, "issn"), X(ISN_UPC, "upc")
#define EACH_TYPE(X) X(ISN_EAN13, "ean13"), EACH_SUBTYPE(X)

#define TYPE_ROWS(type, name) TYPE(ISN_OID(type), name, name "_", 'U', 0)
static const TypeRow types[] = {EACH_TYPE(TYPE_ROWS)};

/* Each type has FUNCTIONS_PER_TYPE numbers, from OF(type, 0) on. The casts from ean13 follow those of all types. */
enum { EQUAL = 4, UNEQUAL, LESS, COMPARE = LESS + 4, IS_VALID, MAKE_VALID, FUNCTIONS_PER_TYPE = 20 };
enum { CASTS = (ISN_UPC + 1) * FUNCTIONS_PER_TYPE, WEAK = CASTS + ISN_UPC + 1 };
#define OF(type, function) ((type)*FUNCTIONS_PER_TYPE + (function))

#define COMPARISON(type, n, name)                                                                                      \
    IMMUTABLE(OF(type, n), "isn" name, "extension_" name, OID_BOOL, ARGS(ISN_OID(type), ISN_OID(type)))
#define FUNCTIONS_OF(type, name)                                                                                       \
    IO_FUNCTIONS(OF(type, 0), ISN_OID(type), name "_"), COMPARISON(type, EQUAL, "eq"),                                 \
        COMPARISON(type, UNEQUAL, "ne"), COMPARISON(type, LESS, "lt"), COMPARISON(type, LESS + 1, "le"),               \
        COMPARISON(type, LESS + 2, "gt"), COMPARISON(type, LESS + 3, "ge"),                                            \
        IMMUTABLE(OF(type, COMPARE), "bt" name "cmp", "extension_cmp", OID_INT4, ARGS(ISN_OID(type), ISN_OID(type))),  \
        IMMUTABLE(OF(type, IS_VALID), "is_valid", "isn_is_valid", OID_BOOL, ARGS(ISN_OID(type))),                      \
        IMMUTABLE(OF(type, MAKE_VALID), "make_valid", "isn_make_valid", ISN_OID(type), ARGS(ISN_OID(type)))
#define CAST_FUNCTION(type, name) IMMUTABLE(CASTS + (type), name, "isn_cast", ISN_OID(type), ARGS(ISN_OID(ISN_EAN13)))

static const FnRow functions[] = {
    EACH_TYPE(FUNCTIONS_OF),
    EACH_SUBTYPE(CAST_FUNCTION),
    STABLE(WEAK, "isn_weak", "isn_is_weak", OID_BOOL, NO_ARGS),
    FUNCTION_ROW(WEAK + 1, "isn_weak", "SELECT pg_catalog.set_config('isn.weak', $1::pg_catalog.text, false)::boolean",
                 OID_BOOL, ARGS(OID_BOOL), .kind = 'f', .language = 's', .parallel = 'u', .volatility = 'v',
                 .flags = FN_STRICT),
};

/* The number of a type's operator =. Then come <> and the four of order. */
#define EQUALS(type) (6 * (type) + 1)
#define OPERATORS_OF(type, name)                                                                                       \
    OPERATOR_ROW(EQUALS(type), ISN_OID(type), "=", ISN_OID(type), OID_BOOL, OF(type, EQUAL), EQUALS(type),             \
                 EQUALS(type) + 1, true, "eqsel", "eqjoinsel"),                                                        \
        OPERATOR_ROW(EQUALS(type) + 1, ISN_OID(type), "<>", ISN_OID(type), OID_BOOL, OF(type, UNEQUAL),                \
                     EQUALS(type) + 1, EQUALS(type), false, "neqsel", "neqjoinsel"),                                   \
        ORDER_OPERATORS(EQUALS(type) + 2, ISN_OID(type), "", OF(type, LESS))
static const OperRow operators[] = {EACH_TYPE(OPERATORS_OF)};

#define CASTS_OF(type, name)                                                                                           \
    CAST(2 * (type), ISN_OID(ISN_EAN13), ISN_OID(type), 'e', CASTS + (type)),                                          \
        BINARY_CAST(2 * (type) + 1, ISN_OID(type), ISN_OID(ISN_EAN13), 'i')
#define BETWEEN(n, long_type, short_type)                                                                              \
    BINARY_CAST(n, ISN_OID(long_type), ISN_OID(short_type), 'a'),                                                      \
        BINARY_CAST((n) + 1, ISN_OID(short_type), ISN_OID(long_type), 'a')
static const CastRow casts[] = {EACH_SUBTYPE(CASTS_OF), BETWEEN(16, ISN_ISBN13, ISN_ISBN),
                                BETWEEN(18, ISN_ISMN13, ISN_ISMN), BETWEEN(20, ISN_ISSN13, ISN_ISSN)};

#define CLASSES_OF(type, name)                                                                                         \
    OPERATOR_CLASS(2 * (type), name "_ops", METHOD_BTREE, ISN_OID(type), true),                                        \
        OPERATOR_CLASS(2 * (type) + 1, name "_ops", METHOD_HASH, ISN_OID(type), true)
static const ExtensionClass classes[] = {EACH_TYPE(CLASSES_OF)};

#define AMOPS_OF(type, name)                                                                                           \
    BTREE_AMOPS_WITH(2 * (type), ISN_OID(type), EQUALS(type), EQUALS(type) + 2),                                       \
        AMOP(2 * (type) + 1, METHOD_HASH, ISN_OID(type), 1, EQUALS(type))
static const AmopRow amops[] = {EACH_TYPE(AMOPS_OF)};

#define OPS_OF(type, name) &ISN_OPS
const Extension isn_extension = {
    .name = "isn",
    .version = "1.2",
    .comment = PG_TEXT_EXTENSION_isn,
    .is_trusted = true,
    .format = 7,
    .omitted = "@(isn_out|ean13_out|isn@(eq|ne|[lg][te])|@(bt|hash)@(ean|is[bms]n|upc)?(13)?(cmp))",
    KERNELS(&isn_kernel_list),
    TYPE_OPS(EACH_TYPE(OPS_OF)),
    LIST(types),
    LIST(functions),
    LIST(operators),
    LIST(casts),
    LIST(classes),
    LIST(amops)};
