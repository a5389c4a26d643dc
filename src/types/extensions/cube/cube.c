/*
 * types/extensions/cube/cube.c: the objects of cube, and its functions.
 */
#include "types/extensions/cube/cube.h"

#include <math.h>

#include "base/minmax.h"
#include "types/extensions/declare.h"

#define THIS EXTENSION_cube

static Status give_cube(RowCall *r, const Cube *c)
{
    cube_append(c, &r->text);
    return ST_OK;
}

static Status give_number(RowCall *r, double x)
{
    r->value.f64 = x;
    return ST_OK;
}

static double smaller(double a, double b)
{
    return MIN(a, b);
}

static double larger(double a, double b)
{
    return MAX(a, b);
}

/* The first two arguments. Returns the number of dimensions of the one that has more. */
static unsigned load_pair(const RowCall *r, Cube *out_a, Cube *out_b)
{
    cube_load(r->args[0], out_a);
    cube_load(r->args[1], out_b);
    return MAX(out_a->n, out_b->n);
}

/* ---- constructors ---- */

static Status check_dimensions(RowCall *r, uint32_t n)
{
    if (n <= CUBE_DIMENSIONS_MAX) {
        return ST_OK;
    }
    const Status st = err_set(r->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "can't extend cube");
    err_detail(r->cx->err, "A cube cannot have more than %d dimensions.", CUBE_DIMENSIONS_MAX);
    return st;
}

static Status check_array(RowCall *r, const ArrayView *array)
{
    for (uint32_t i = 0; array->nulls != NULL && i < array->n; i++) {
        if (array_is_null(array, i)) {
            return err_set(r->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "cannot work with arrays containing NULLs");
        }
    }
    return check_dimensions(r, array->n);
}

ROW_FN(of_arrays)
{
    const ArrayView first = row_array(r, 0), second = row_array(r, r->n_args - 1);
    Cube c = {.n = first.n};
    TRY(check_array(r, &first));
    TRY(check_array(r, &second));
    if (first.n != second.n) {
        return err_set(r->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "UR and LL arrays must be of same length");
    }
    for (uint32_t i = 0; i < c.n; i++) {
        array_element(&first, i, &c.first[i]);
        array_element(&second, i, &c.second[i]);
    }
    return give_cube(r, &c);
}

/* One or two numbers make a further dimension of the cube before them, or the only one. */
ROW_FN(of_numbers)
{
    const unsigned first = fn_arg_type(r->fx->call, 0)->oid == OID_CUBE;
    Cube c = {.n = 0};
    if (first > 0) {
        cube_load(r->args[0], &c);
    }
    TRY(check_dimensions(r, c.n + 1));
    c.first[c.n] = row_f64(r, first);
    c.second[c.n++] = row_f64(r, r->n_args - 1);
    return give_cube(r, &c);
}

ROW_FN(subset)
{
    const ArrayView places = row_array(r, 1);
    Cube from, c = {.n = places.n};
    cube_load(r->args[0], &from);
    TRY(check_array(r, &places));
    for (uint32_t i = 0; i < c.n; i++) {
        int32_t place = 0;
        array_element(&places, i, &place);
        if (place <= 0 || (unsigned)place > from.n) {
            return err_set(r->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "Index out of bounds");
        }
        c.first[i] = from.first[place - 1];
        c.second[i] = from.second[place - 1];
    }
    return give_cube(r, &c);
}

static Status combine(RowCall *r, double (*of_lows)(double, double), double (*of_highs)(double, double))
{
    Cube a, b, c;
    c.n = load_pair(r, &a, &b);
    for (unsigned i = 0; i < c.n; i++) {
        c.first[i] = of_lows(cube_low(&a, i), cube_low(&b, i));
        c.second[i] = of_highs(cube_high(&a, i), cube_high(&b, i));
    }
    return give_cube(r, &c);
}

ROW_FN(union)
{
    return combine(r, smaller, larger);
}

ROW_FN(intersection)
{
    return combine(r, larger, smaller);
}

/* A side that a negative radius turns inside out shrinks to its middle. */
ROW_FN(enlarge)
{
    const double radius = row_f64(r, 1);
    const int32_t wanted = MIN(row_i32(r, 2), CUBE_DIMENSIONS_MAX);
    Cube from, c;
    cube_load(r->args[0], &from);
    c.n = radius > 0 && wanted > (int32_t)from.n ? (unsigned)wanted : from.n;
    for (unsigned i = 0; i < c.n; i++) {
        c.first[i] = cube_low(&from, i) - radius;
        c.second[i] = cube_high(&from, i) + radius;
        if (c.first[i] > c.second[i]) {
            c.first[i] = c.second[i] = (c.first[i] + c.second[i]) / 2;
        }
    }
    return give_cube(r, &c);
}

/* ---- predicates and distances ---- */

/* Dimensions that only `outer` has do not count. */
static bool contains(const Cube *outer, const Cube *inner)
{
    bool does = true;
    for (unsigned i = 0; i < inner->n; i++) {
        does &= i < outer->n ? !(cube_low(outer, i) > cube_low(inner, i) || cube_high(outer, i) < cube_high(inner, i))
                             : inner->first[i] == 0 && inner->second[i] == 0;
    }
    return does;
}

ROW_FN(contains)
{
    Cube a, b;
    (void)load_pair(r, &a, &b);
    r->value.b = contains(&a, &b);
    return ST_OK;
}

ROW_FN(contained)
{
    Cube a, b;
    (void)load_pair(r, &a, &b);
    r->value.b = contains(&b, &a);
    return ST_OK;
}

/* Between the two in one dimension; 0 where they meet. */
static double gap(const Cube *a, const Cube *b, unsigned i)
{
    return cube_high(a, i) < cube_low(b, i)   ? cube_low(b, i) - cube_high(a, i)
           : cube_high(b, i) < cube_low(a, i) ? cube_low(a, i) - cube_high(b, i)
                                              : 0;
}

typedef struct Gaps {
    double sum, sum_of_squares, largest;
} Gaps;

static Gaps gaps_of(const RowCall *r)
{
    Cube a, b;
    Gaps gaps = {0};
    for (unsigned i = 0, n = load_pair(r, &a, &b); i < n; i++) {
        const double d = gap(&a, &b, i);
        gaps = (Gaps){gaps.sum + d, gaps.sum_of_squares + d * d, larger(d, gaps.largest)};
    }
    return gaps;
}

ROW_FN(overlap)
{
    r->value.b = gaps_of(r).largest == 0;
    return ST_OK;
}

ROW_FN(distance)
{
    return give_number(r, sqrt(gaps_of(r).sum_of_squares));
}

ROW_FN(taxicab)
{
    return give_number(r, gaps_of(r).sum);
}

ROW_FN(chebyshev)
{
    return give_number(r, gaps_of(r).largest);
}

/* ---- properties ---- */

ROW_FN(size)
{
    Cube c;
    cube_load(r->args[0], &c);
    double size = 1;
    for (unsigned i = 0; i < c.n; i++) {
        size *= fabs(c.second[i] - c.first[i]);
    }
    return give_number(r, cube_is_point(&c) ? 0 : size);
}

ROW_FN(dimensions)
{
    Cube c;
    cube_load(r->args[0], &c);
    r->value.i32 = (int32_t)c.n;
    return ST_OK;
}

ROW_FN(is_point)
{
    Cube c;
    cube_load(r->args[0], &c);
    r->value.b = cube_is_point(&c);
    return ST_OK;
}

/* A number below 1 wraps around to a dimension that no cube has. */
ROW_FN(lower)
{
    Cube c;
    cube_load(r->args[0], &c);
    return give_number(r, cube_low(&c, (unsigned)row_i32(r, 1) - 1));
}

ROW_FN(upper)
{
    Cube c;
    cube_load(r->args[0], &c);
    return give_number(r, cube_high(&c, (unsigned)row_i32(r, 1) - 1));
}

/* The coordinates as they were given: those of the first corner, then those of the second. */
ROW_FN(coordinate)
{
    const unsigned at = (unsigned)row_i32(r, 1) - 1;
    Cube c;
    cube_load(r->args[0], &c);
    if (at >= 2 * c.n) {
        return err_set(r->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "cube index %d is out of bounds", row_i32(r, 1));
    }
    return give_number(r, at < c.n ? c.first[at] : c.second[at - c.n]);
}

/* The lower and the upper bound of each dimension in turn. A negative number negates the bound. */
ROW_FN(bound)
{
    const int64_t number = row_i32(r, 1);
    const unsigned at = (unsigned)((number < 0 ? -number : number) - 1);
    Cube c;
    cube_load(r->args[0], &c);
    if (number == 0) {
        return err_set(r->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "zero cube index is not defined");
    }
    const double bound = at % 2 == 0 ? cube_low(&c, at / 2) : cube_high(&c, at / 2);
    return give_number(r, number < 0 ? -bound : bound);
}

KERNEL_LIST(cube_kernel_list, K("cube_of_arrays", k_of_arrays), K("cube_of_numbers", k_of_numbers),
            K("cube_subset", k_subset), K("cube_union", k_union), K("cube_inter", k_intersection),
            K("cube_enlarge", k_enlarge), K("cube_contains", k_contains), K("cube_contained", k_contained),
            K("cube_overlap", k_overlap), K("cube_distance", k_distance), K("distance_taxicab", k_taxicab),
            K("distance_chebyshev", k_chebyshev), K("cube_size", k_size), K("cube_dim", k_dimensions),
            K("cube_is_point", k_is_point), K("cube_ll_coord", k_lower), K("cube_ur_coord", k_upper),
            K("cube_coord", k_coordinate), K("cube_coord_llur", k_bound))

static const TypeRow types[] = {TYPE(OID_CUBE, "cube", "cube_", 'U', 0)};

#define OF_CUBE(n, name, result, ...) IMMUTABLE(n, name, name, result, ARGS(OID_CUBE, ##__VA_ARGS__))

static const FnRow functions[] = {
    IO_FUNCTIONS(0, OID_CUBE, "cube_"),
    COMPARISON_FUNCTIONS(4, OID_CUBE, "cube_"),
    IMMUTABLE(11, "cube", "cube_of_arrays", OID_CUBE, ARGS(OID_FLOAT8_ARRAY, OID_FLOAT8_ARRAY)),
    IMMUTABLE(12, "cube", "cube_of_arrays", OID_CUBE, ARGS(OID_FLOAT8_ARRAY)),
    IMMUTABLE(13, "cube", "cube_of_numbers", OID_CUBE, ARGS(OID_FLOAT8)),
    IMMUTABLE(14, "cube", "cube_of_numbers", OID_CUBE, ARGS(OID_FLOAT8, OID_FLOAT8)),
    IMMUTABLE(15, "cube", "cube_of_numbers", OID_CUBE, ARGS(OID_CUBE, OID_FLOAT8)),
    IMMUTABLE(16, "cube", "cube_of_numbers", OID_CUBE, ARGS(OID_CUBE, OID_FLOAT8, OID_FLOAT8)),
    OF_CUBE(17, "cube_contains", OID_BOOL, OID_CUBE),
    OF_CUBE(18, "cube_contained", OID_BOOL, OID_CUBE),
    OF_CUBE(19, "cube_overlap", OID_BOOL, OID_CUBE),
    OF_CUBE(20, "cube_union", OID_CUBE, OID_CUBE),
    OF_CUBE(21, "cube_inter", OID_CUBE, OID_CUBE),
    OF_CUBE(22, "cube_size", OID_FLOAT8),
    OF_CUBE(23, "cube_subset", OID_CUBE, OID_INT4_ARRAY),
    OF_CUBE(24, "cube_distance", OID_FLOAT8, OID_CUBE),
    OF_CUBE(25, "distance_taxicab", OID_FLOAT8, OID_CUBE),
    OF_CUBE(26, "distance_chebyshev", OID_FLOAT8, OID_CUBE),
    OF_CUBE(27, "cube_dim", OID_INT4),
    OF_CUBE(28, "cube_ll_coord", OID_FLOAT8, OID_INT4),
    OF_CUBE(29, "cube_ur_coord", OID_FLOAT8, OID_INT4),
    OF_CUBE(30, "cube_coord", OID_FLOAT8, OID_INT4),
    OF_CUBE(31, "cube_coord_llur", OID_FLOAT8, OID_INT4),
    OF_CUBE(32, "cube_is_point", OID_BOOL),
    OF_CUBE(33, "cube_enlarge", OID_CUBE, OID_FLOAT8, OID_INT4),
};

static const OperRow operators[] = {
    COMPARISON_OPERATORS(OID_CUBE, "", 4),
    PREDICATE(7, OID_CUBE, "@>", OID_CUBE, 17, 8, NONE),
    PREDICATE(8, OID_CUBE, "<@", OID_CUBE, 18, 7, NONE),
    PREDICATE(9, OID_CUBE, "&&", OID_CUBE, 19, 9, NONE),
    OPERATOR(10, OID_CUBE, "<->", OID_CUBE, OID_FLOAT8, 24, 10),
    OPERATOR(11, OID_CUBE, "<#>", OID_CUBE, OID_FLOAT8, 25, 11),
    OPERATOR(12, OID_CUBE, "<=>", OID_CUBE, OID_FLOAT8, 26, 12),
    OPERATOR(13, OID_CUBE, "->", OID_INT4, OID_FLOAT8, 30, NONE),
    OPERATOR(14, OID_CUBE, "~>", OID_INT4, OID_FLOAT8, 31, NONE),
};

static const ExtensionClass classes[] = {
    OPERATOR_CLASS(0, "cube_ops", METHOD_BTREE, OID_CUBE, true),
    OPERATOR_CLASS(1, "gist_cube_ops", GIST, OID_CUBE, true, .code = &INDEX_CLASS_CUBE),
};
static const AmopRow amops[] = {BTREE_AMOPS(0, OID_CUBE, 3)};

const Extension cube_extension = {.name = "cube",
                                  .version = "1.5",
                                  .comment = "points and boxes of many dimensions",
                                  .is_trusted = true,
                                  .format = 4,
                                  .omitted = "g_cube_*",
                                  KERNELS(&cube_kernel_list),
                                  TYPE_OPS(&CUBE_OPS),
                                  LIST(types),
                                  LIST(functions),
                                  LIST(operators),
                                  LIST(classes),
                                  LIST(amops)};
