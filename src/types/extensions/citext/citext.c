/*
 * types/extensions/citext/citext.c: citext: text that is compared without regard to case.
 *
 * A value is stored as text is. Order, hash and index key are those of its characters in lower case. A collator orders
 * the first COLLATED_BYTES of them, which need no memory but the stack; between equals the code points decide.
 */
#include "base/rng.h"
#include "types/extensions/declare.h"
#include "types/extensions/letters.h"
#include "types/extensions/row.h"
#include "types/text/collator.h"

#define THIS EXTENSION_citext
enum { OID_CITEXT = EXTENSION_OID(THIS, BLOCK_TYPES, 0) };

static Status input(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t;
    const ValueType as_text = value_type_of(OID_TEXT);
    return type_in(fx, &as_text, text, heap, out);
}

enum { COLLATED_BYTES = 512 };

typedef struct Lowered {
    char bytes[COLLATED_BYTES + 4];
} Lowered;

static Str lowered_start(const StrView *value, Lowered *room)
{
    size_t len = 0;
    for (Str rest = strview_str(value); rest.len > 0 && len < COLLATED_BYTES;) {
        len += utf8_encode(char_lower(take_char(&rest)), room->bytes + len);
    }
    return (Str){room->bytes, len};
}

static int compare_code_points(const StrView *a, const StrView *b)
{
    Str x = strview_str(a), y = strview_str(b);
    while (x.len > 0 && y.len > 0) {
        const uint32_t from_x = char_lower(take_char(&x)), from_y = char_lower(take_char(&y));
        if (from_x != from_y) {
            return from_x < from_y ? -1 : 1;
        }
    }
    return (x.len > 0) - (y.len > 0);
}

static int compare(const ValueType *t, const void *a, const void *b)
{
    const Collator *c = collator_order(t->collator);
    const int by_code_points = compare_code_points(a, b);
    if (c == NULL || by_code_points == 0) {
        return by_code_points;
    }
    Lowered x, y;
    const int order = collator_compare(c, lowered_start(a, &x), lowered_start(b, &y));
    return order != 0 ? order : by_code_points;
}

static uint64_t hash(const ValueType *t, const void *value)
{
    (void)t;
    uint64_t h = 0;
    for (Str rest = strview_str(value); rest.len > 0;) {
        h = (h ^ char_lower(take_char(&rest))) * UINT64_C(0x100000001b3);
    }
    return mix64(h);
}

static void key(const ValueType *t, const void *value, StrBuf *out)
{
    const Collator *c = collator_order(t->collator);
    if (c != NULL) {
        Lowered room;
        const Str start = lowered_start(value, &room);
        collator_key(c, start, out);
        if (collator_is_deterministic(c) && start.len < COLLATED_BYTES) {
            return;
        }
    }
    for (Str rest = strview_str(value); rest.len > 0;) {
        char bytes[4];
        strbuf_append(out, bytes, utf8_encode(char_lower(take_char(&rest)), bytes));
    }
    strbuf_putc(out, '\0');
}

static const TypeOps CITEXT_OPS = {.in = input,
                                   .recv = plain_text_recv,
                                   .out = stored_text_out,
                                   .send = plain_text_send,
                                   .compare = compare,
                                   .hash = hash,
                                   .key = key};

KERNEL2(k_pattern_lt, StrView, StrView, uint8_t, r = compare_code_points(&a, &b) < 0;)
KERNEL2(k_pattern_le, StrView, StrView, uint8_t, r = compare_code_points(&a, &b) <= 0;)
KERNEL2(k_pattern_gt, StrView, StrView, uint8_t, r = compare_code_points(&a, &b) > 0;)
KERNEL2(k_pattern_ge, StrView, StrView, uint8_t, r = compare_code_points(&a, &b) >= 0;)
KERNEL2(k_pattern_cmp, StrView, StrView, int32_t, r = compare_code_points(&a, &b);)

KERNEL_LIST(citext_kernel_list, K("citext_pattern_lt", k_pattern_lt), K("citext_pattern_le", k_pattern_le),
            K("citext_pattern_gt", k_pattern_gt), K("citext_pattern_ge", k_pattern_ge),
            K("citext_pattern_cmp", k_pattern_cmp))

static const TypeRow types[] = {TYPE(OID_CITEXT, "citext", "citext", 'S', COLLATION_DEFAULT)};

/* The functions in SQL call those of text, with arguments in lower case or with the flag for either case. */
#define TEXT(n) "$" #n "::pg_catalog.text"
#define LOWER(n) "pg_catalog.lower(" TEXT(n) ")"
#define REGEXP(name, rest) "pg_catalog." name "(" TEXT(1) ", " TEXT(2) ", " rest ")"
/* A later flag overrides an earlier one, so the caller's c makes case count again. */
#define FLAGS(n) "'i' OPERATOR(pg_catalog.||) $" #n
#define QUOTED(n) "pg_catalog.regexp_replace(" TEXT(n) ", E'\\\\W', E'\\\\\\\\\\\\&', 'g')"
#define MATCH_FUNCTIONS(n, pattern)                                                                                    \
    IMMUTABLE(n, "texticlike", "texticlike", OID_BOOL, ARGS(OID_CITEXT, pattern)),                                     \
        IMMUTABLE((n) + 1, "texticnlike", "texticnlike", OID_BOOL, ARGS(OID_CITEXT, pattern)),                         \
        IMMUTABLE((n) + 2, "texticregexeq", "texticregexeq", OID_BOOL, ARGS(OID_CITEXT, pattern)),                     \
        IMMUTABLE((n) + 3, "texticregexne", "texticregexne", OID_BOOL, ARGS(OID_CITEXT, pattern))

static const FnRow functions[] = {
    IO_FUNCTIONS(0, OID_CITEXT, "citext"),
    COMPARISON_FUNCTIONS(4, OID_CITEXT, "citext_"),
    IMMUTABLE(11, "citext_pattern_lt", "citext_pattern_lt", OID_BOOL, ARGS(OID_CITEXT, OID_CITEXT)),
    IMMUTABLE(12, "citext_pattern_le", "citext_pattern_le", OID_BOOL, ARGS(OID_CITEXT, OID_CITEXT)),
    IMMUTABLE(13, "citext_pattern_gt", "citext_pattern_gt", OID_BOOL, ARGS(OID_CITEXT, OID_CITEXT)),
    IMMUTABLE(14, "citext_pattern_ge", "citext_pattern_ge", OID_BOOL, ARGS(OID_CITEXT, OID_CITEXT)),
    IMMUTABLE(15, "citext_pattern_cmp", "citext_pattern_cmp", OID_INT4, ARGS(OID_CITEXT, OID_CITEXT)),
    IMMUTABLE(16, "citext_hash", "extension_hash", OID_INT4, ARGS(OID_CITEXT)),
    IMMUTABLE(17, "citext_smaller", "extension_smaller", OID_CITEXT, ARGS(OID_CITEXT, OID_CITEXT)),
    IMMUTABLE(18, "citext_larger", "extension_larger", OID_CITEXT, ARGS(OID_CITEXT, OID_CITEXT)),
    AGGREGATE(19, "min", OID_CITEXT),
    AGGREGATE(20, "max", OID_CITEXT),
    IMMUTABLE(21, "citext", "rtrim1", OID_CITEXT, ARGS(OID_BPCHAR)),
    IMMUTABLE(22, "citext", "booltext", OID_CITEXT, ARGS(OID_BOOL)),
    IMMUTABLE(23, "citext", "network_show", OID_CITEXT, ARGS(OID_INET)),
    MATCH_FUNCTIONS(24, OID_CITEXT),
    MATCH_FUNCTIONS(28, OID_TEXT),
    IN_SQL(32, "regexp_match", 0, REGEXP("regexp_match", "'i'"), OID_TEXT_ARRAY, ARGS(OID_CITEXT, OID_CITEXT)),
    IN_SQL(33, "regexp_match", 0, REGEXP("regexp_match", FLAGS(3)), OID_TEXT_ARRAY,
           ARGS(OID_CITEXT, OID_CITEXT, OID_TEXT)),
    IN_SQL(34, "regexp_matches", FN_RETSET, REGEXP("regexp_matches", "'i'"), OID_TEXT_ARRAY,
           ARGS(OID_CITEXT, OID_CITEXT)),
    IN_SQL(35, "regexp_matches", FN_RETSET, REGEXP("regexp_matches", FLAGS(3)), OID_TEXT_ARRAY,
           ARGS(OID_CITEXT, OID_CITEXT, OID_TEXT)),
    IN_SQL(36, "regexp_replace", 0, REGEXP("regexp_replace", "$3, 'i'"), OID_TEXT,
           ARGS(OID_CITEXT, OID_CITEXT, OID_TEXT)),
    IN_SQL(37, "regexp_replace", 0, REGEXP("regexp_replace", "$3, " FLAGS(4)), OID_TEXT,
           ARGS(OID_CITEXT, OID_CITEXT, OID_TEXT, OID_TEXT)),
    IN_SQL(38, "regexp_split_to_array", 0, REGEXP("regexp_split_to_array", "'i'"), OID_TEXT_ARRAY,
           ARGS(OID_CITEXT, OID_CITEXT)),
    IN_SQL(39, "regexp_split_to_array", 0, REGEXP("regexp_split_to_array", FLAGS(3)), OID_TEXT_ARRAY,
           ARGS(OID_CITEXT, OID_CITEXT, OID_TEXT)),
    IN_SQL(40, "regexp_split_to_table", FN_RETSET, REGEXP("regexp_split_to_table", "'i'"), OID_TEXT,
           ARGS(OID_CITEXT, OID_CITEXT)),
    IN_SQL(41, "regexp_split_to_table", FN_RETSET, REGEXP("regexp_split_to_table", FLAGS(3)), OID_TEXT,
           ARGS(OID_CITEXT, OID_CITEXT, OID_TEXT)),
    IN_SQL(42, "strpos", 0, "pg_catalog.strpos(" LOWER(1) ", " LOWER(2) ")", OID_INT4, ARGS(OID_CITEXT, OID_CITEXT)),
    IN_SQL(43, "replace", 0, "pg_catalog.regexp_replace(" TEXT(1) ", " QUOTED(2) ", " TEXT(3) ", 'gi')", OID_TEXT,
           ARGS(OID_CITEXT, OID_CITEXT, OID_CITEXT)),
    IN_SQL(44, "split_part", 0, "(pg_catalog.regexp_split_to_array(" TEXT(1) ", " QUOTED(2) ", 'i'))[$3]", OID_TEXT,
           ARGS(OID_CITEXT, OID_CITEXT, OID_INT4)),
    IN_SQL(
        45, "translate", 0,
        "pg_catalog.translate(pg_catalog.translate(" TEXT(1) ", " LOWER(2) ", $3), pg_catalog.upper(" TEXT(2) "), $3)",
        OID_TEXT, ARGS(OID_CITEXT, OID_CITEXT, OID_TEXT)),
};

/* An operator, and its negation by the next function. */
#define MATCH(n, name, pattern, function)                                                                              \
    PREDICATE(n, OID_CITEXT, name, pattern, function, NONE, (n) + 1),                                                  \
        PREDICATE((n) + 1, OID_CITEXT, "!" name, pattern, (function) + 1, NONE, n)

static const OperRow operators[] = {
    COMPARISON_OPERATORS(OID_CITEXT, "", 4), ORDER_OPERATORS(7, OID_CITEXT, "~", 11), MATCH(11, "~~", OID_CITEXT, 24),
    MATCH(13, "~~*", OID_CITEXT, 24),        MATCH(15, "~", OID_CITEXT, 26),          MATCH(17, "~*", OID_CITEXT, 26),
    MATCH(19, "~~", OID_TEXT, 28),           MATCH(21, "~~*", OID_TEXT, 28),          MATCH(23, "~", OID_TEXT, 30),
    MATCH(25, "~*", OID_TEXT, 30),
};

static const CastRow casts[] = {
    BINARY_CAST(0, OID_CITEXT, OID_TEXT, 'i'),    BINARY_CAST(1, OID_CITEXT, OID_VARCHAR, 'i'),
    BINARY_CAST(2, OID_CITEXT, OID_BPCHAR, 'a'),  BINARY_CAST(3, OID_TEXT, OID_CITEXT, 'a'),
    BINARY_CAST(4, OID_VARCHAR, OID_CITEXT, 'a'), CAST(5, OID_BPCHAR, OID_CITEXT, 'a', 21),
    CAST(6, OID_BOOL, OID_CITEXT, 'a', 22),       CAST(7, OID_INET, OID_CITEXT, 'a', 23),
};

static const AggRow aggregates[] = {
    {FUNCTION_OID(19), 'n', 0, OPERATOR_OID(3), OID_CITEXT, "citext_smaller", "-", NULL},
    {FUNCTION_OID(20), 'n', 0, OPERATOR_OID(5), OID_CITEXT, "citext_larger", "-", NULL},
};

static const ExtensionClass classes[] = {
    OPERATOR_CLASS(0, "citext_ops", METHOD_BTREE, OID_CITEXT, true),
    OPERATOR_CLASS(1, "citext_ops", METHOD_HASH, OID_CITEXT, true),
    OPERATOR_CLASS(2, "citext_pattern_ops", METHOD_BTREE, OID_CITEXT, false, .orders_bytes = true),
};

static const AmopRow amops[] = {
    BTREE_AMOPS(0, OID_CITEXT, 3),
    AMOP(1, METHOD_HASH, OID_CITEXT, 1, 1),
    BTREE_AMOPS(2, OID_CITEXT, 7),
};

const Extension citext_extension = {.name = "citext",
                                    .version = "1.6",
                                    .comment = PG_TEXT_EXTENSION_citext,
                                    .is_trusted = true,
                                    .omitted = "citext_hash_extended",
                                    KERNELS(&citext_kernel_list),
                                    TYPE_OPS(&CITEXT_OPS),
                                    LIST(types),
                                    LIST(functions),
                                    LIST(operators),
                                    LIST(casts),
                                    LIST(aggregates),
                                    LIST(classes),
                                    LIST(amops)};
