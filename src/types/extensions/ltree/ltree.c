/*
 * types/extensions/ltree/ltree.c: the objects of ltree, and its predicates.
 *
 * Either side of a predicate may be an array. The predicate holds if it does for any pair of elements.
 */
#include "types/extensions/ltree/ltree.h"

#include "types/extensions/declare.h"

#define THIS EXTENSION_ltree

/* An argument that is one value or an array of them. */
typedef struct Side {
    Oid type; /* of the values */
    uint32_t n;
    Str only; /* p NULL: the values are in `array` */
    ArrayView array;
} Side;

static Status open_side(RowCall *r, unsigned i, Side *out)
{
    const Oid type = fn_arg_type(r->fx->call, i)->oid;
    if (type != OID_LTREE_ARRAY && type != OID_LQUERY_ARRAY) {
        *out = (Side){.type = type, .n = 1, .only = row_str(r, i)};
        return ST_OK;
    }
    *out = (Side){.type = type_element(type), .array = row_array(r, i)};
    out->n = out->array.n;
    if (out->array.ndim > 1) {
        return err_set(r->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "array must be one-dimensional");
    }
    for (uint32_t k = 0; out->array.nulls != NULL && k < out->n; k++) {
        if (array_is_null(&out->array, k)) {
            return err_set(r->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "array must not contain nulls");
        }
    }
    return ST_OK;
}

static Str side_value(const Side *side, uint32_t i)
{
    return side->only.p != NULL ? side->only : array_string(&side->array, i);
}

/* The path is the left one if the other side is a pattern. Two paths: is the left one an ancestor, or a descendant? */
static Status pair_matches(RowCall *r, Str path, Oid other_type, Str other, bool is_ancestor, bool *out)
{
    if (other_type == OID_LTREE) {
        *out = is_ancestor ? ltree_is_ancestor(path, other) : ltree_is_ancestor(other, path);
        return ctx_work(r->cx, other.len + 1);
    }
    return other_type == OID_LQUERY ? lquery_matches(r, other, path, out) : ltxtquery_matches(r, other, path, out);
}

/* The result is whether there is a match, or the first path that matches. */
static Status find_match(RowCall *r, bool is_ancestor)
{
    Side sides[2];
    TRY(open_side(r, 0, &sides[0]));
    TRY(open_side(r, 1, &sides[1]));
    const Side *paths = &sides[sides[0].type != OID_LTREE], *others = &sides[sides[0].type == OID_LTREE];
    const bool gives_path = r->fx->call->result.oid != OID_BOOL;
    for (uint32_t i = 0; i < paths->n; i++) {
        for (uint32_t k = 0; k < others->n; k++) {
            bool found = false;
            TRY(pair_matches(r, side_value(paths, i), others->type, side_value(others, k), is_ancestor, &found));
            if (found) {
                r->value.b = 1;
                return gives_path ? row_give(r, side_value(paths, i)) : ST_OK;
            }
        }
    }
    r->value.b = 0;
    return gives_path ? row_give_null(r) : ST_OK;
}

ROW_FN(ancestor)
{
    return find_match(r, true);
}

ROW_FN(matches)
{
    return find_match(r, false);
}

/* The longest path that is a proper ancestor of both `path` and of what `common` is one of. */
static Str common_ancestor(Str common, Str path)
{
    size_t len = 0;
    for (size_t i = 0; i < path.len && i <= common.len; i++) {
        if (path.p[i] != (i < common.len ? common.p[i] : '.')) {
            break;
        }
        len = path.p[i] == '.' ? i : len;
    }
    return (Str){common.p, len};
}

ROW_FN(lca)
{
    Str common = {NULL, 0};
    for (unsigned i = 0; i < r->n_args; i++) {
        Side side;
        TRY(open_side(r, i, &side));
        for (uint32_t k = 0; k < side.n; k++) {
            const Str path = side_value(&side, k);
            if (path.len == 0) {
                return row_give_null(r);
            }
            common = common_ancestor(common.p != NULL ? common : path, path);
            TRY(ctx_work(r->cx, path.len));
        }
    }
    return common.p != NULL ? row_give(r, common) : row_give_null(r);
}

KERNEL_LIST(ltree_kernel_list, K("ltree_ancestor", k_ancestor), K("ltree_matches", k_matches), K("lca", k_lca))

static const TypeRow types[] = {
    TYPE(OID_LTREE, "ltree", "ltree_", 'U', 0),
    TYPE(OID_LQUERY, "lquery", "lquery_", 'U', 0),
    TYPE(OID_LTXTQUERY, "ltxtquery", "ltxtq_", 'U', 0),
};

/* Two rows: a predicate, and the same with its arguments exchanged. */
#define BOTH_WAYS(n, name, kernel, exchanged_name, exchanged_kernel, left, right)                                      \
    IMMUTABLE(n, name, kernel, OID_BOOL, ARGS(left, right)),                                                           \
        IMMUTABLE((n) + 1, exchanged_name, exchanged_kernel, OID_BOOL, ARGS(right, left))
#define PATTERN(n, name, exchanged_name, left, right)                                                                  \
    BOTH_WAYS(n, name, "ltree_matches", exchanged_name, "ltree_matches", left, right)
#define LCA(n, ...) IMMUTABLE(n, "lca", "lca", OID_LTREE, ARGS(__VA_ARGS__))

static const FnRow functions[] = {
    IO_FUNCTIONS(0, OID_LTREE, "ltree_"),
    IO_FUNCTIONS(4, OID_LQUERY, "lquery_"),
    IO_FUNCTIONS(8, OID_LTXTQUERY, "ltxtq_"),
    COMPARISON_FUNCTIONS(12, OID_LTREE, "ltree_"),
    IMMUTABLE(19, "subltree", "subltree", OID_LTREE, ARGS(OID_LTREE, OID_INT4, OID_INT4)),
    IMMUTABLE(20, "subpath", "subpath", OID_LTREE, ARGS(OID_LTREE, OID_INT4, OID_INT4)),
    IMMUTABLE(21, "subpath", "subpath", OID_LTREE, ARGS(OID_LTREE, OID_INT4)),
    IMMUTABLE(22, "index", "ltree_index", OID_INT4, ARGS(OID_LTREE, OID_LTREE)),
    IMMUTABLE(23, "index", "ltree_index", OID_INT4, ARGS(OID_LTREE, OID_LTREE, OID_INT4)),
    IMMUTABLE(24, "nlevel", "nlevel", OID_INT4, ARGS(OID_LTREE)),
    IMMUTABLE(25, "ltree2text", "extension_same", OID_TEXT, ARGS(OID_LTREE)),
    IMMUTABLE(26, "text2ltree", "extension_in", OID_LTREE, ARGS(OID_TEXT)),
    IMMUTABLE(27, "ltree_addltree", "ltree_concat", OID_LTREE, ARGS(OID_LTREE, OID_LTREE)),
    IMMUTABLE(28, "ltree_addtext", "ltree_concat", OID_LTREE, ARGS(OID_LTREE, OID_TEXT)),
    IMMUTABLE(29, "ltree_textadd", "ltree_concat", OID_LTREE, ARGS(OID_TEXT, OID_LTREE)),
    BOTH_WAYS(30, "ltree_isparent", "ltree_ancestor", "ltree_risparent", "ltree_matches", OID_LTREE, OID_LTREE),
    PATTERN(32, "ltq_regex", "ltq_rregex", OID_LTREE, OID_LQUERY),
    PATTERN(34, "lt_q_regex", "lt_q_rregex", OID_LTREE, OID_LQUERY_ARRAY),
    PATTERN(36, "ltxtq_exec", "ltxtq_rexec", OID_LTREE, OID_LTXTQUERY),
    BOTH_WAYS(38, "_ltree_isparent", "ltree_ancestor", "_ltree_r_isparent", "ltree_matches", OID_LTREE_ARRAY,
              OID_LTREE),
    BOTH_WAYS(40, "_ltree_risparent", "ltree_matches", "_ltree_r_risparent", "ltree_ancestor", OID_LTREE_ARRAY,
              OID_LTREE),
    PATTERN(42, "_ltq_regex", "_ltq_rregex", OID_LTREE_ARRAY, OID_LQUERY),
    PATTERN(44, "_lt_q_regex", "_lt_q_rregex", OID_LTREE_ARRAY, OID_LQUERY_ARRAY),
    PATTERN(46, "_ltxtq_exec", "_ltxtq_rexec", OID_LTREE_ARRAY, OID_LTXTQUERY),
    IMMUTABLE(48, "_ltree_extract_isparent", "ltree_ancestor", OID_LTREE, ARGS(OID_LTREE_ARRAY, OID_LTREE)),
    IMMUTABLE(49, "_ltree_extract_risparent", "ltree_matches", OID_LTREE, ARGS(OID_LTREE_ARRAY, OID_LTREE)),
    IMMUTABLE(50, "_ltq_extract_regex", "ltree_matches", OID_LTREE, ARGS(OID_LTREE_ARRAY, OID_LQUERY)),
    IMMUTABLE(51, "_ltxtq_extract_exec", "ltree_matches", OID_LTREE, ARGS(OID_LTREE_ARRAY, OID_LTXTQUERY)),
    LCA(52, OID_LTREE_ARRAY),
    LCA(53, OID_LTREE, OID_LTREE),
    LCA(54, OID_LTREE, OID_LTREE, OID_LTREE),
    LCA(55, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE),
    LCA(56, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE),
    LCA(57, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE),
    LCA(58, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE),
    LCA(59, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE, OID_LTREE),
};

/* Four rows: an operator and its commutator, and both again under the names with a leading "^". */
#define PREDICATES(n, left, name, commutator, right, function)                                                         \
    PREDICATE(n, left, name, right, function, (n) + 1, NONE),                                                          \
        PREDICATE((n) + 1, right, commutator, left, (function) + 1, n, NONE),                                          \
        PREDICATE((n) + 2, left, "^" name, right, function, (n) + 3, NONE),                                            \
        PREDICATE((n) + 3, right, "^" commutator, left, (function) + 1, (n) + 2, NONE)

static const OperRow operators[] = {
    COMPARISON_OPERATORS(OID_LTREE, "", 12),
    OPERATOR(7, OID_LTREE, "||", OID_LTREE, OID_LTREE, 27, NONE),
    OPERATOR(8, OID_LTREE, "||", OID_TEXT, OID_LTREE, 28, NONE),
    OPERATOR(9, OID_TEXT, "||", OID_LTREE, OID_LTREE, 29, NONE),
    PREDICATES(10, OID_LTREE, "@>", "<@", OID_LTREE, 30),
    PREDICATES(14, OID_LTREE, "~", "~", OID_LQUERY, 32),
    PREDICATES(18, OID_LTREE, "?", "?", OID_LQUERY_ARRAY, 34),
    PREDICATES(22, OID_LTREE, "@", "@", OID_LTXTQUERY, 36),
    PREDICATES(26, OID_LTREE_ARRAY, "@>", "<@", OID_LTREE, 38),
    PREDICATES(30, OID_LTREE_ARRAY, "<@", "@>", OID_LTREE, 40),
    PREDICATES(34, OID_LTREE_ARRAY, "~", "~", OID_LQUERY, 42),
    PREDICATES(38, OID_LTREE_ARRAY, "?", "?", OID_LQUERY_ARRAY, 44),
    PREDICATES(42, OID_LTREE_ARRAY, "@", "@", OID_LTXTQUERY, 46),
    OPERATOR(46, OID_LTREE_ARRAY, "?@>", OID_LTREE, OID_LTREE, 48, NONE),
    OPERATOR(47, OID_LTREE_ARRAY, "?<@", OID_LTREE, OID_LTREE, 49, NONE),
    OPERATOR(48, OID_LTREE_ARRAY, "?~", OID_LQUERY, OID_LTREE, 50, NONE),
    OPERATOR(49, OID_LTREE_ARRAY, "?@", OID_LTXTQUERY, OID_LTREE, 51, NONE),
};

static const ExtensionClass classes[] = {
    OPERATOR_CLASS(0, "ltree_ops", METHOD_BTREE, OID_LTREE, true),
    OPERATOR_CLASS(1, "gist_ltree_ops", GIST, OID_LTREE, true, .code = &INDEX_CLASS_LTREE,
                   .options = SIGNATURE_OPTIONS),
    OPERATOR_CLASS(2, "gist__ltree_ops", GIST, OID_LTREE_ARRAY, true, .code = &INDEX_CLASS_LTREE_ARRAY,
                   .options = SIGNATURE_OPTIONS),
};
static const AmopRow amops[] = {BTREE_AMOPS(0, OID_LTREE, 3)};

extern const KernelList ltree_path_kernel_list;
const Extension ltree_extension = {
    .name = "ltree",
    .version = "1.2",
    .comment = PG_TEXT_EXTENSION_ltree,
    .is_trusted = true,
    .omitted =
        "@(?(_)ltree_@(?(de)compress|consistent|gist_*|penalty|picksplit|same|union)|ltreeparentsel|hash_ltree*)",
    KERNELS(&ltree_kernel_list, &ltree_path_kernel_list),
    TYPE_OPS(&LTREE_OPS, &LQUERY_OPS, &LTXTQUERY_OPS),
    LIST(types),
    LIST(functions),
    LIST(operators),
    LIST(classes),
    LIST(amops)};
