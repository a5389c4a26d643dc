/*
 * ddl/table/relabel.c: see relabel.h. As in PostgreSQL, the expression decides: it must be the column under casts that can neither
 * change a value nor refuse one.
 */
#include "ddl/table/relabel.h"

#include "access/numeric_view.h"
#include "base/minmax.h"
#include "catalog/upgrade/features.h"
#include "os/thread.h"
#include "types/datetime/timezone.h"

enum { TIME_DIGITS_MAX = 6 };

static bool is_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR;
}

static bool is_timestamp(Oid type)
{
    return type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ;
}

static bool is_wider_integer(Oid from, Oid to)
{
    return (from == OID_INT2 && to == OID_INT4) || ((from == OID_INT2 || from == OID_INT4) && to == OID_INT8);
}

/* Rises with the smallest field that the modifier keeps, and then with the digits of the seconds. */
static unsigned interval_fineness(int32_t typmod)
{
    static const unsigned field_bits[] = {2, 1, 3, 10, 11, 12}; /* YEAR to SECOND */
    const unsigned fields = (uint32_t)typmod >> 16, digits = (uint32_t)typmod & 0xffff;
    unsigned smallest = 0;
    for (unsigned i = 0; i < ARRAY_LEN(field_bits); i++) {
        smallest = (fields >> field_bits[i] & 1) != 0 ? i : smallest;
    }
    return smallest + (smallest + 1 < ARRAY_LEN(field_bits) ? 0 : MIN(digits, TIME_DIGITS_MAX));
}

static bool modifier_admits(Oid type, int32_t from, int32_t to)
{
    const bool grows = from != -1 && from <= to;
    if (from == to || to == -1) {
        return true;
    }
    switch (type) {
    case OID_VARCHAR:
    case OID_VARBIT: return grows;
    case OID_TIME:
    case OID_TIMETZ:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return grows || to == TIME_DIGITS_MAX;
    case OID_INTERVAL: return interval_fineness(from) <= interval_fineness(to);
    case OID_NUMERIC: return grows && ((from ^ to) & 0xffff) == 0; /* the scale must stay */
    default: return false;
    }
}

static bool is_utc(const TimeZone *zone)
{
    int32_t east_s = 0;
    return zone == NULL || (tz_is_fixed(zone, &east_s) && east_s == 0);
}

/* *io_typmod is a modifier that the operand obeys, and then one that the result does. */
static bool call_keeps_value(const Ddl *d, const Expr *e, int32_t *io_typmod)
{
    const Oid from = e->args[0]->type.oid, to = e->type.oid;
    if (e->op == EXPR_FORM_REP || e->u.call->is_typmod) {
        return e->op == EXPR_FORM_REP || modifier_admits(to, *io_typmod, e->type.typmod);
    }
    if (e->u.call->relabel) {
        *io_typmod = from == to ? *io_typmod : -1;
        return e->type.phys == e->args[0]->type.phys;
    }
    return (e->op == EXPR_FORM_CAST_EXPLICIT || e->op == EXPR_FORM_CAST_IMPLICIT) &&
           (is_wider_integer(from, to) || (is_timestamp(from) && is_timestamp(to) && is_utc(d->exec.facts->timezone)));
}

static bool keeps_value(const Ddl *d, const CatColumn *was, const Expr *e, int32_t *out_typmod)
{
    if (e->kind == EXPR_COLUMN) {
        *out_typmod = was->value_type.typmod;
        return e->u.column + 1 == (ColumnId)was->attnum;
    }
    if (e->nargs != 1 || !os_stack_ok(OS_STACK_RESERVE) || !keeps_value(d, was, e->args[0], out_typmod)) {
        return false;
    }
    return e->kind == EXPR_COLLATE || (e->kind == EXPR_DOMAIN && !e->u.domain->not_null) ||
           (e->kind == EXPR_CALL && call_keeps_value(d, e, out_typmod));
}

static Relabeling between(const Ddl *d, const ValueType *from, const ValueType *to)
{
    if (from->oid == OID_NUMERIC && to->oid == OID_NUMERIC && from->phys != P_STR && to->phys == P_STR) {
        const bool fits_view = from->precision <= DENSE_DIGITS_MAX && from->scale <= DENSE_SCALE_MAX;
        return fits_view && feature_is_active(d->v->catalog, FEATURE_UNLIMITED_NUMERICS) ? RELABEL_WIDER : RELABEL_NONE;
    }
    if (from->scale != to->scale || (type_holds_records(from->oid) && from->domain != to->domain)) {
        return RELABEL_NONE;
    }
    if (from->phys != to->phys) {
        const bool is_wider_numeric = to->oid == OID_NUMERIC && from->phys == P_I64 && to->phys == P_I128;
        return is_wider_numeric || is_wider_integer(from->oid, to->oid) ? RELABEL_WIDER : RELABEL_NONE;
    }
    if (from->oid == to->oid || (is_text(from->oid) && is_text(to->oid))) {
        return RELABEL_SAME;
    }
    if ((is_timestamp(from->oid) && is_timestamp(to->oid)) || (from->oid == OID_CIDR && to->oid == OID_INET)) {
        return RELABEL_ORDERED;
    }
    return type_element(from->oid) == 0 ? RELABEL_BYTES : RELABEL_NONE; /* an array names the type of its elements */
}

/* Every group runs the statement, and all must decide alike. */
static bool suits_older_nodes(const CatColumn *was, const CatColumn *now)
{
    return (was->type == now->type || (is_text(was->type) && is_text(now->type))) &&
           was->value_type.phys == now->value_type.phys &&
           (now->type != OID_INTERVAL || now->typmod == was->typmod || now->typmod == -1);
}

Relabeling ddl_relabeling(const Ddl *d, const CatColumn *was, const CatColumn *now, const Expr *value, bool has_using)
{
    int32_t typmod = -1;
    if (!has_using && was->type == now->type && was->typmod == now->typmod) {
        return RELABEL_SAME;
    }
    const bool is_allowed =
        feature_is_active(d->v->catalog, FEATURE_RETYPING_IN_PLACE) || (!has_using && suits_older_nodes(was, now));
    return is_allowed && keeps_value(d, was, value, &typmod) ? between(d, &was->value_type, &now->value_type)
                                                             : RELABEL_NONE;
}
