/*
 * bind/polymorphic.c: what anyelement, anyarray and their kin stand for in one call. PostgreSQL's rules: enforce_generic_type_consistency.
 */
#include "bind/overload.h"
#include "bind/routine/routine.h"
#include "types/range/range.h"

typedef struct PolyFamily {
    Oid element; /* 0 = not known yet */
    Oid array;
    Oid range; /* only an argument tells it: a subtype does not */
    bool needs_nonarray, needs_enum;
} PolyFamily;

static bool takes_range(Oid declared)
{
    return declared == OID_ANYRANGE || declared == OID_ANYCOMPATIBLERANGE;
}

static bool takes_multirange(Oid declared)
{
    return declared == OID_ANYMULTIRANGE || declared == OID_ANYCOMPATIBLEMULTIRANGE;
}

/* All ranges and multiranges of a family are of one kind. */
static bool range_note(PolyFamily *f, Oid declared, Oid actual)
{
    const bool fits = takes_range(declared) ? type_is_range(actual) : type_is_multirange(actual);
    if (!fits || (f->range != 0 && f->range != range_type_of(actual))) {
        return false;
    }
    f->range = range_type_of(actual);
    return true;
}

static bool poly_note(PolyFamily *f, Oid declared, Oid actual)
{
    bool takes_array = declared == OID_ANYARRAY;
    f->needs_nonarray |= declared == OID_ANYNONARRAY;
    f->needs_enum |= declared == OID_ANYENUM;
    if (actual == OID_UNKNOWN) {
        return true;
    }
    if (takes_range(declared) || takes_multirange(declared)) {
        return range_note(f, declared, actual);
    }
    if (takes_array) {
        if (f->array != 0 && f->array != actual) {
            return false;
        }
        f->array = actual;
        return true;
    }
    if (f->element != 0 && f->element != actual) {
        return false;
    }
    f->element = actual;
    return true;
}

/* Completes one from the other; text stands in when all arguments are unknown literals. */
static bool poly_complete(PolyFamily *f)
{
    if (f->array != 0) {
        Oid e = f->array == OID_ANYARRAY ? OID_ANYELEMENT : type_element(f->array);
        if (e == 0 || (f->element != 0 && f->element != e)) {
            return false;
        }
        f->element = e;
    }
    if (f->range != 0) {
        if (f->element != 0 && f->element != range_kind(f->range)->subtype) {
            return false;
        }
        f->element = range_kind(f->range)->subtype;
    }
    if (f->element == 0) {
        f->element = OID_TEXT;
    }
    if (f->array == 0) {
        f->array = type_array(f->element);
    }
    return !(f->needs_nonarray && type_category(f->element) == 'A') &&
           !(f->needs_enum && type_category(f->element) != 'E');
}

static bool is_poly(Oid t)
{
    return t == OID_ANYELEMENT || t == OID_ANYARRAY || t == OID_ANYNONARRAY || t == OID_ANYENUM ||
           t == OID_ANYRANGE || t == OID_ANYMULTIRANGE;
}

bool overload_undetermined(const Oid *actual, const Oid *params, uint32_t n)
{
    enum { ELEMENT = 1, RANGE = 2, COMPATIBLE_RANGE = 4 }; /* anycompatible alone falls back on text */
    unsigned needed = 0, known = 0;
    for (uint32_t i = 0; i < n; i++) {
        const bool is_range = takes_range(params[i]) || takes_multirange(params[i]);
        const unsigned told = is_poly(params[i]) ? ELEMENT | (is_range ? RANGE : 0) : is_range ? COMPATIBLE_RANGE : 0;
        needed |= told;
        known |= actual[i] != OID_UNKNOWN ? told : 0;
    }
    return needed != known;
}

static bool is_compatible_poly(Oid t)
{
    return t == OID_ANYCOMPATIBLE || t == OID_ANYCOMPATIBLEARRAY || t == OID_ANYCOMPATIBLENONARRAY ||
           t == OID_ANYCOMPATIBLERANGE || t == OID_ANYCOMPATIBLEMULTIRANGE;
}

bool bind_is_polymorphic(Oid type)
{
    return is_poly(type) || is_compatible_poly(type);
}

/* The common type of the arguments of "anycompatible" parameters, by the rule of UNION. */
static bool compatible_note(PolyFamily *f, Oid declared, Oid actual)
{
    Oid element = actual;
    f->needs_nonarray |= declared == OID_ANYCOMPATIBLENONARRAY;
    if (actual == OID_UNKNOWN) {
        return true;
    }
    if (takes_range(declared) || takes_multirange(declared)) {
        if (!range_note(f, declared, actual)) {
            return false;
        }
        element = range_kind(f->range)->subtype;
    }
    if (declared == OID_ANYCOMPATIBLEARRAY) {
        element = type_element(actual);
        if (element == 0) {
            return false;
        }
    }
    if (f->element == 0 || f->element == element) {
        f->element = element;
        return true;
    }
    if (type_category(f->element) != type_category(element)) {
        return false;
    }
    if (!type_by_oid(f->element)->preferred && coerce_possible(f->element, element, COERCE_IMPLICIT) &&
        !coerce_possible(element, f->element, COERCE_IMPLICIT)) {
        f->element = element;
        return true;
    }
    return coerce_possible(element, f->element, COERCE_IMPLICIT);
}

/* A range type that no argument tells stays as declared: the candidate stands, and overload_undetermined refuses it if it is chosen. */
static Oid range_actual(Oid declared, const PolyFamily *f)
{
    if (f->range == 0) {
        return declared;
    }
    return takes_range(declared) ? f->range : multirange_type_of(f->range);
}

static Oid poly_actual(Oid declared, const PolyFamily *any, const PolyFamily *compatible)
{
    switch (declared) {
    case OID_ANYELEMENT:
    case OID_ANYNONARRAY:
    case OID_ANYENUM: return any->element;
    case OID_ANYARRAY: return any->array;
    case OID_ANYCOMPATIBLE:
    case OID_ANYCOMPATIBLENONARRAY: return compatible->element;
    case OID_ANYCOMPATIBLEARRAY: return compatible->array;
    case OID_ANYRANGE:
    case OID_ANYMULTIRANGE: return range_actual(declared, any);
    case OID_ANYCOMPATIBLERANGE:
    case OID_ANYCOMPATIBLEMULTIRANGE: return range_actual(declared, compatible);
    default: return declared;
    }
}

bool overload_needs_element(const Oid *actual, const Oid *params, uint32_t n, bool is_aggregate, Oid declared_result)
{
    bool unknown_element = false;
    uint32_t related = is_aggregate || (is_poly(declared_result) && declared_result != OID_ANYARRAY);
    for (uint32_t i = 0; i < n; i++) {
        unknown_element |= params[i] == OID_ANYARRAY && actual[i] == OID_ANYARRAY;
        related += is_poly(params[i]);
    }
    return unknown_element && related > 1;
}

bool overload_polymorphic(const Oid *actual, Oid *params, uint32_t n, Oid declared_result, Oid *out_result)
{
    PolyFamily any = {0};
    PolyFamily compatible = {0};
    bool some = is_poly(declared_result) || is_compatible_poly(declared_result);
    for (uint32_t i = 0; i < n; i++) {
        if (is_poly(params[i])) {
            some = true;
            if (!poly_note(&any, params[i], actual[i])) {
                return false;
            }
        } else if (is_compatible_poly(params[i])) {
            some = true;
            if (!compatible_note(&compatible, params[i], actual[i])) {
                return false;
            }
        }
    }
    any.needs_nonarray |= declared_result == OID_ANYNONARRAY;
    /* The input functions of enums have no argument that would tell the type. */
    any.needs_enum |= declared_result == OID_ANYENUM && (any.element != 0 || any.array != 0 || any.range != 0);
    compatible.needs_nonarray |= declared_result == OID_ANYCOMPATIBLENONARRAY;
    *out_result = declared_result;
    if (!some) {
        return true;
    }
    if (overload_needs_element(actual, params, n, false, declared_result) || !poly_complete(&any) ||
        !poly_complete(&compatible)) {
        return false;
    }
    for (uint32_t i = 0; i < n; i++) {
        params[i] = poly_actual(params[i], &any, &compatible);
        if (params[i] == 0) {
            return false;
        }
    }
    *out_result = poly_actual(declared_result, &any, &compatible);
    return *out_result != 0;
}
