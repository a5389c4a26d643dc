/*
 * types/registry.c: look-ups in the fact tables, and the join with kernels (see registry.h).
 */
#include "types/registry.h"

#include <stdio.h>

#include "types/extensions/added_srfs.h"
#include "types/extensions/extension.h"
#include "types/func.h"
#include "types/io_functions.h"
#include "types/kernels.h"
#include "types/range/range.h"
#include "types/registry_batch.h"
#include "types/srf.h"
#include "types/text/nested_collator.h"

#define FN_ARGS(...) ((const Oid[]){__VA_ARGS__})

const TypeRow type_rows[] = {
#define TYPE(oid, name, phys, len, byval, pref, kind, cat, align, storage, delim, elem, array, coll, ...)              \
    {oid, name, phys, len, byval, pref, kind, cat, align, storage, delim, elem, array, coll, __VA_ARGS__},
#include "types/gen/types.def"
#undef TYPE
};
const uint32_t type_row_count = ARRAY_LEN(type_rows);

enum {
#define TYPE(oid, ...) TYPE_ROW_##oid,
#include "types/gen/types.def"
#undef TYPE
};

/* By OID: the number of its row, from 1. */
static const uint8_t type_row_numbers[] = {
#define TYPE(oid, ...) [oid] = TYPE_ROW_##oid + 1,
#include "types/gen/types.def"
#undef TYPE
};
STATIC_ASSERT(ARRAY_LEN(type_rows) < UINT8_MAX, "a row's number fits a byte");

/* Rows of own_functions.def override the usual kind and parallel safety. */
#pragma GCC diagnostic ignored "-Woverride-init"
#define PURE .volatility = 'i', .parallel = 's'
#define STABLE .volatility = 's', .parallel = 's'

const FnRow fn_rows[] = {
#define FN(oid, name, src, kind, vol, par, lang, flags, nargs, ndef, ret, variadic, ...)                               \
    {oid, name, src, kind, vol, par, lang, flags, nargs, ndef, ret, variadic, __VA_ARGS__},
#include "types/gen/functions.def"
#undef FN
#define INPUTS(...) .args = FN_ARGS(__VA_ARGS__), .nargs = sizeof(FN_ARGS(__VA_ARGS__)) / sizeof(Oid)
#define ALL_ARGS(letters, names, ...) .modes = (letters), .arg_names = (names), .all_args = FN_ARGS(__VA_ARGS__, 0)
#define OWN_FUNCTION(oid, name, comment, ...)                                                                          \
    {oid, #name, #name, .kind = 'f', .parallel = 'r', .language = 'i', __VA_ARGS__},
#include "types/own_functions.def"
#undef OWN_FUNCTION
};
const uint32_t fn_row_count = ARRAY_LEN(fn_rows);

const OperRow oper_rows[] = {
#define OPER(...) {__VA_ARGS__},
#include "types/gen/operators.def"
#undef OPER
};
const uint32_t oper_row_count = ARRAY_LEN(oper_rows);

const CastRow cast_rows[] = {
#define CAST(...) {__VA_ARGS__},
#include "types/gen/casts.def"
#undef CAST
};
const uint32_t cast_row_count = ARRAY_LEN(cast_rows);

const AggRow agg_rows[] = {
#define AGG(...) {__VA_ARGS__},
#include "types/gen/aggregates.def"
#include "types/own_aggregates.def"
#undef AGG
};
const uint32_t agg_row_count = ARRAY_LEN(agg_rows);

const OpclassRow opclass_rows[] = {
#define OPCLASS(...) {__VA_ARGS__},
#include "types/gen/opclasses.def"
#undef OPCLASS
};
const uint32_t opclass_row_count = ARRAY_LEN(opclass_rows);

const AmopRow amop_rows[] = {
#define AMOP(...) {__VA_ARGS__},
#include "types/gen/amops.def"
#undef AMOP
};
const uint32_t amop_row_count = ARRAY_LEN(amop_rows);

const CollationRow collation_rows[] = {
#define COLLATION(...) {__VA_ARGS__},
#include "types/gen/collations.def"
#undef COLLATION
};
const uint32_t collation_row_count = ARRAY_LEN(collation_rows);

enum {
#define OWN_FUNCTION(oid, ...) OWN_FUNCTION_##oid,
#include "types/own_functions.def"
#undef OWN_FUNCTION
    OWN_FUNCTIONS,
    GENERATED_FUNCTIONS = ARRAY_LEN(fn_rows) - OWN_FUNCTIONS
};

const uint16_t fn_name_index[] = {
#include "types/gen/function_names.def"
#define OWN_FUNCTION(oid, ...) GENERATED_FUNCTIONS + OWN_FUNCTION_##oid,
#include "types/own_functions.def"
#undef OWN_FUNCTION
};
const uint16_t oper_name_index[] = {
#include "types/gen/operator_names.def"
};
STATIC_ASSERT(ARRAY_LEN(fn_name_index) == ARRAY_LEN(fn_rows), "one index entry a function");
STATIC_ASSERT(ARRAY_LEN(oper_name_index) == ARRAY_LEN(oper_rows), "one index entry an operator");

/* ---- by OID ---- */

/* Binary search for a row whose first field is the OID, in a table of `count` rows of `bytes` each. */
static const void *row_by_oid(const void *rows, uint32_t count, size_t bytes, Oid oid)
{
    uint32_t low = 0;
    uint32_t high = count;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        const void *row = (const char *)rows + mid * bytes;
        Oid at = *(const Oid *)row;
        if (at == oid) {
            return row;
        }
        if (at < oid) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return NULL;
}

/* In the table of built-in rows, or in the list of the extension whose block has the OID. */
#define ROW_BY_OID(table, list, oid)                                                                                   \
    (LIKELY((oid) < OID_EXTENSION_FIRST)                                                                               \
         ? row_by_oid(table##_rows, table##_row_count, sizeof *table##_rows, oid)                                      \
         : row_by_oid(extension_of(oid)->list, extension_of(oid)->n_##list, sizeof *extension_of(oid)->list, oid))

/* What all of users' ranges have in common, and their multiranges. */
#define RANGE_ROW(prefix, type_kind)                                                                                   \
    {                                                                                                                  \
        .name = (prefix), .phys = P_STR, .len = -1, .kind = (type_kind), .category = 'R', .align = 'i',                \
        .storage = 'x', .delim = ',', .input = prefix "_in", .output = prefix "_out", .receive = prefix "_recv",       \
        .send = prefix "_send", .modin = "-", .modout = "-", .subscript = "-"                                          \
    }
static const TypeRow range_row = RANGE_ROW("range", 'r'), multirange_row = RANGE_ROW("multirange", 'm');

/* What all enums have in common, and the arrays of enums and of users' ranges. */
static const TypeRow enum_row = {.name = "enum",
                                 .phys = P_STR,
                                 .len = 4,
                                 .byval = true,
                                 .kind = 'e',
                                 .category = 'E',
                                 .align = 'i',
                                 .storage = 'p',
                                 .delim = ',',
                                 .input = "enum_in",
                                 .output = "enum_out",
                                 .receive = "enum_recv",
                                 .send = "enum_send",
                                 .modin = "-",
                                 .modout = "-",
                                 .subscript = "-"};
static const TypeRow enum_array_row = {.name = "_enum",
                                       .phys = P_STR,
                                       .len = -1,
                                       .kind = 'b',
                                       .category = 'A',
                                       .align = 'i',
                                       .storage = 'x',
                                       .delim = ',',
                                       .input = "array_in",
                                       .output = "array_out",
                                       .receive = "array_recv",
                                       .send = "array_send",
                                       .modin = "-",
                                       .modout = "-",
                                       .subscript = "array_subscript_handler"};

const TypeRow *type_by_oid(Oid oid)
{
    if (oid >= OID_ENUM_FIRST) {
        return type_is_enum(oid)    ? &enum_row
               : oid % 2 == 1       ? &enum_array_row
               : type_is_range(oid) ? &range_row
                                    : &multirange_row;
    }
    if (oid < ARRAY_LEN(type_row_numbers)) {
        return type_row_numbers[oid] != 0 ? &type_rows[type_row_numbers[oid] - 1] : NULL;
    }
    return ROW_BY_OID(type, types, oid);
}
const FnRow *fn_by_oid(Oid oid)
{
    const FnRow *row = ROW_BY_OID(fn, functions, oid);
    return row == NULL || !oid_is_of_extension(oid) || row->language == 'i' ? row : NULL;
}
const OperRow *oper_by_oid(Oid oid)
{
    const OperRow *row = ROW_BY_OID(oper, operators, oid);
    return row == NULL || !oid_is_of_extension(oid) || fn_by_oid(row->fn) != NULL ? row : NULL;
}
const AggRow *agg_row(Oid fn)
{
    return ROW_BY_OID(agg, aggregates, fn);
}

const OpclassRow *opclass_by_oid(Oid oid)
{
    return ROW_BY_OID(opclass, classes, oid);
}

const ExtensionClass *extension_class(Oid opclass)
{
    return oid_is_of_extension(opclass) ? (const ExtensionClass *)opclass_by_oid(opclass) : NULL;
}

const CollationRow *collation_by_oid(Oid oid)
{
    return row_by_oid(collation_rows, collation_row_count, sizeof(CollationRow), oid);
}

/* ---- by name ---- */

static int name_cmp(const char *row_name, Str name)
{
    if (name.len > 0 && row_name[0] != name.p[0]) { /* most comparisons end here, without a call */
        return (uint8_t)row_name[0] - (uint8_t)name.p[0];
    }
    int c = strncmp(row_name, name.p, name.len);
    return c != 0 ? c : row_name[name.len] != '\0';
}

static const char *fn_name_at(uint32_t i)
{
    return fn_rows[fn_name_index[i]].name;
}
static const char *oper_name_at(uint32_t i)
{
    return oper_rows[oper_name_index[i]].name;
}

/* Equal range of a name in an index; returns its length. */
static uint32_t name_range(const char *(*name_at)(uint32_t), uint32_t count, Str name, uint32_t *out_first)
{
    uint32_t low = 0;
    uint32_t high = count;
    if (memchr(name.p, 0, name.len) != NULL) {
        return 0;
    }
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        if (name_cmp(name_at(mid), name) < 0) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    uint32_t n = 0;
    while (low + n < count && name_cmp(name_at(low + n), name) == 0) {
        n++;
    }
    *out_first = low;
    return n;
}

/* RustDB's own are a short, fixed list. */
static uint32_t own_by_name(Str name, uint32_t *out_first)
{
    uint32_t n = 0;
    for (uint32_t i = fn_row_count; name.len > 0 && i-- > GENERATED_FUNCTIONS;) {
        if (fn_rows[i].name[0] == name.p[0] && name_cmp(fn_rows[i].name, name) == 0) {
            *out_first = i;
            n++;
        }
    }
    return n;
}

uint32_t fn_by_name(Str name, uint32_t *out_first)
{
    const uint32_t n = name_range(fn_name_at, GENERATED_FUNCTIONS, name, out_first);
    return n > 0 || memchr(name.p, 0, name.len) != NULL ? n : own_by_name(name, out_first);
}

uint32_t fn_added_overloads(uint32_t first, uint32_t *out_first)
{
    return first < GENERATED_FUNCTIONS ? own_by_name(str_from(fn_name_at(first)), out_first) : 0;
}

uint32_t oper_by_name(Str name, uint32_t *out_first)
{
    return name_range(oper_name_at, oper_row_count, name, out_first);
}

/* The tables below are short and asked at bind time only; a scan of 180 rows is cheaper than an index to keep. */
const TypeRow *type_by_name(Str name)
{
    for (uint32_t i = 0; i < type_row_count; i++) {
        if (name_cmp(type_rows[i].name, name) == 0) {
            return &type_rows[i];
        }
    }
    return NULL;
}

const CollationRow *collation_by_name(Str name)
{
    for (uint32_t i = 0; i < collation_row_count; i++) {
        if (name_cmp(collation_rows[i].name, name) == 0) {
            return &collation_rows[i];
        }
    }
    return NULL;
}

/* A type without classes of its own is served by the one that it is binary-coercible to. */
Oid opclass_type(Oid type)
{
    switch (type) {
    case OID_VARCHAR:
    case OID_PG_NODE_TREE: return OID_TEXT;
    case OID_CIDR: return OID_INET;
    case OID_OIDVECTOR:
    case OID_XID:
    case OID_CID: return type;
    default: break;
    }
    if (type_is_unsigned_i32(type)) { /* oid and the reg* types */
        return OID_OID;
    }
    if (range_kind(type) != NULL) {
        return type_is_range(type) ? OID_ANYRANGE : OID_ANYMULTIRANGE;
    }
    return type_is_enum(type) ? OID_ANYENUM : type_element(type) != 0 ? OID_ANYARRAY : type;
}

bool opclass_orders(const OpclassRow *opclass, Oid type)
{
    const bool bits = type == OID_BIT || type == OID_VARBIT;
    return opclass->type == opclass_type(type) || (bits && (opclass->type == OID_BIT || opclass->type == OID_VARBIT));
}

bool opclass_orders_bytes(Oid opclass)
{
    enum { TEXT_PATTERN_OPS = 4217, BPCHAR_PATTERN_OPS = 4219 };
    const ExtensionClass *own = extension_class(opclass);
    return own != NULL ? own->orders_bytes : opclass >= TEXT_PATTERN_OPS && opclass <= BPCHAR_PATTERN_OPS;
}

const OpclassRow *opclass_default(Oid type, Oid method)
{
    const Extension *x = extension_of(type);
    for (uint32_t i = 0; i < (x->n_types > 0 ? x->n_classes : opclass_row_count); i++) {
        const OpclassRow *row = x->n_types > 0 ? &x->classes[i].row : &opclass_rows[i];
        if (row->type == type && row->method == method && row->is_default) {
            return row;
        }
    }
    return NULL;
}

const OpclassRow *opclass_by_name(Str name, Oid method)
{
    for (uint32_t i = 0; i < opclass_row_count; i++) {
        if (opclass_rows[i].method == method && name_cmp(opclass_rows[i].name, name) == 0) {
            return &opclass_rows[i];
        }
    }
    return NULL;
}

/* < 0: the row stands before what is sought. */
static int amop_cmp(const AmopRow *row, Oid family, Oid left, Oid right, int strategy)
{
    if (row->family != family) {
        return row->family < family ? -1 : 1;
    }
    if (row->left != left) {
        return row->left < left ? -1 : 1;
    }
    return row->right != right ? (row->right < right ? -1 : 1) : row->strategy - strategy;
}

Oid amop_operator(Oid family, Oid left, Oid right, int strategy)
{
    const bool is_built_in = !oid_is_of_extension(family);
    const AmopRow *rows = is_built_in ? amop_rows : extension_of(family)->amops;
    uint32_t low = 0;
    uint32_t high = is_built_in ? amop_row_count : extension_of(family)->n_amops;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        int c = amop_cmp(&rows[mid], family, left, right, strategy);
        if (c == 0) {
            return rows[mid].operator;
        }
        low = c < 0 ? mid + 1 : low;
        high = c < 0 ? high : mid;
    }
    return 0;
}

uint32_t cast_from(Oid source, uint32_t *out_first)
{
    uint32_t low = 0;
    uint32_t high = cast_row_count;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        if (cast_rows[mid].source < source) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    uint32_t n = 0;
    while (low + n < cast_row_count && cast_rows[low + n].source == source) {
        n++;
    }
    *out_first = low;
    return n;
}

const CastRow *cast_find(Oid source, Oid target)
{
    uint32_t first = 0;
    uint32_t n = cast_from(source, &first);
    for (uint32_t i = 0; i < n; i++) {
        if (cast_rows[first + i].target == target) {
            return &cast_rows[first + i];
        }
    }
    const Extension *x = extension_of(oid_is_of_extension(source) ? source : target);
    for (uint32_t i = 0; i < x->n_casts; i++) {
        if (x->casts[i].source == source && x->casts[i].target == target) {
            return &x->casts[i];
        }
    }
    return NULL;
}

/* ---- kernels ---- */

static uint64_t src_hash(const char *src)
{
    uint64_t h = 0xcbf29ce484222325u; /* FNV-1a */
    for (; *src != '\0'; src++) {
        h = (h ^ (uint8_t)*src) * 0x100000001b3u;
    }
    return h ^ h >> 32;
}

static const KernelDef **src_slot(const Registry *r, const char *src)
{
    size_t i = src_hash(src) & (r->src_capacity - 1);
    while (r->by_src[i] != NULL && strcmp(r->by_src[i]->src, src) != 0) {
        i = (i + 1) & (r->src_capacity - 1);
    }
    return &r->by_src[i];
}

/* The table stays at most half full. */
static bool reserve_kernels(Registry *r, size_t count)
{
    const Registry old = *r;
    size_t capacity = 4096;
    while (capacity < 2 * count) {
        capacity *= 2;
    }
    if (capacity <= old.src_capacity) {
        return true;
    }
    const KernelDef **slots = mem_alloc0(r->budget, capacity * sizeof *slots);
    if (slots == NULL) {
        return false;
    }
    r->by_src = slots;
    r->src_capacity = capacity;
    for (size_t i = 0; i < old.src_capacity; i++) {
        if (old.by_src[i] != NULL) {
            *src_slot(r, old.by_src[i]->src) = old.by_src[i];
        }
    }
    mem_free(r->budget, old.by_src, old.src_capacity * sizeof *slots);
    return true;
}

Status registry_enter_kernels(Registry *r, const KernelDef *defs, uint32_t n, Error *err)
{
    if (!reserve_kernels(r, r->src_count + n)) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    for (uint32_t i = 0; i < n; i++) {
        const KernelDef **slot = src_slot(r, defs[i].src);
        r->src_count += *slot == NULL;
        *slot = &defs[i];
    }
    return ST_OK;
}

static void resolve_functions(Registry *r, bool again)
{
    for (uint32_t i = 0; i < fn_row_count; i++) {
        if (again || r->fn_kernels[i] == NULL) {
            const KernelDef *named = *src_slot(r, fn_rows[i].src);
            r->fn_kernels[i] = named != NULL ? named : r->fn_kernels[i];
        }
    }
}

void registry_resolve_kernels(Registry *r)
{
    resolve_functions(r, true);
}

STATUS registry_add_kernels(Registry *r, const KernelDef *defs, uint32_t n, Error *err)
{
    const size_t count_if_all_are_new = r->src_count + n;
    const Status st = registry_enter_kernels(r, defs, n, err);
    if (st == ST_OK) {
        resolve_functions(r, r->src_count != count_if_all_are_new);
    }
    return st;
}

const KernelDef *registry_kernel_named(const Registry *r, const char *src)
{
    return *src_slot(r, src);
}

/* The kernels of this module are extension_count + 1 groups of lists, the built-in ones first. A group may be NULL. */
static const KernelList *const *kernel_group(uint32_t i)
{
    return i == 0 ? kernel_lists : extensions[i - 1]->kernels;
}

bool registry_kernel_is_added(const Registry *r, const KernelDef *def)
{
    for (uint32_t i = 0; i <= extension_count; i++) {
        for (const KernelList *const *list = kernel_group(i); list != NULL && *list != NULL; list++) {
            if ((uintptr_t)def - (uintptr_t)(*list)->defs < (*list)->n * sizeof *def) {
                return false;
            }
        }
    }
    return def->src != NULL && registry_kernel_named(r, def->src) == def;
}

Status registry_init(Registry *r, Budget *budget, Error *err)
{
    *r = (Registry){.budget = budget};
    r->fn_kernels = mem_alloc0(budget, fn_row_count * sizeof *r->fn_kernels);
    r->fn_srfs = mem_alloc0(budget, fn_row_count * sizeof *r->fn_srfs);
    if (r->fn_kernels == NULL || r->fn_srfs == NULL) {
        registry_done(r);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    for (uint32_t i = 0; i <= extension_count; i++) {
        for (const KernelList *const *list = kernel_group(i); list != NULL && *list != NULL; list++) {
            Status st = registry_enter_kernels(r, (*list)->defs, (*list)->n, err);
            if (st != ST_OK) {
                registry_done(r);
                return st;
            }
        }
    }
    resolve_functions(r, false);
    for (uint32_t i = 0; i < fn_row_count; i++) {
        r->fn_kernels[i] = r->fn_kernels[i] != NULL ? r->fn_kernels[i] : io_function_kernel(&fn_rows[i]);
    }
    return ST_OK;
}

void registry_done(Registry *r)
{
    if (r == NULL) {
        return;
    }
    if (r->fn_kernels != NULL) {
        mem_free(r->budget, r->fn_kernels, fn_row_count * sizeof *r->fn_kernels);
        r->fn_kernels = NULL;
    }
    if (r->fn_srfs != NULL) {
        mem_free(r->budget, r->fn_srfs, fn_row_count * sizeof *r->fn_srfs);
        r->fn_srfs = NULL;
    }
    mem_free(r->budget, r->by_src, r->src_capacity * sizeof *r->by_src);
    r->by_src = NULL;
    r->src_capacity = r->src_count = 0;
}

void registry_add_srfs(Registry *r, const SrfDef *defs, uint32_t n)
{
    if (n > 0 && oid_is_of_extension(defs[0].fn)) { /* an extension's table takes one place */
        ASSERT(r->n_extension_srfs < ARRAY_LEN(r->extension_srfs));
        ASSERT(n == extension_added_srf_count(extension_of(defs[0].fn)));
        r->extension_srfs[r->n_extension_srfs++] = defs;
        return;
    }
    for (uint32_t i = 0; i < n; i++) {
        const FnRow *row = fn_by_oid(defs[i].fn);
        ASSERT(row != NULL);
        r->fn_srfs[row - fn_rows] = &defs[i];
    }
}

const KernelDef *registry_kernel(const Registry *r, const FnRow *row)
{
    if (row->oid >= OID_FIRST_NORMAL) {
        return registry_kernel_named(r, row->src);
    }
    row = (row->flags & FN_USER) != 0 ? fn_by_oid(row->oid) : row; /* a copy, under a user's operator */
    ASSERT(row >= fn_rows && row < fn_rows + fn_row_count);
    return r->fn_kernels[row - fn_rows];
}

/* ---- types ---- */

bool numeric_typmod(int32_t typmod, int *out_precision, int *out_scale)
{
    if (typmod < 4) {
        return false;
    }
    int32_t packed = typmod - 4;
    *out_precision = (packed >> 16) & 0xffff;
    *out_scale = ((packed & 0x7ff) ^ 1024) - 1024;
    return true;
}

int32_t numeric_typmod_make(int precision, int scale)
{
    return (precision << 16 | (scale & 0x7ff)) + 4;
}

/* A numeric column's form: fixed when all its digits fit and its scale is an ordinary one. */
static void numeric_form(ValueType *t)
{
    int precision;
    int scale;
    if (numeric_typmod(t->typmod, &precision, &scale) && precision <= 38 && scale >= 0 && scale <= precision) {
        t->precision = (uint8_t)precision;
        t->scale = (int16_t)scale;
        t->phys = precision <= 18 ? P_I64 : P_I128;
    }
}

Status value_type(Oid oid, int32_t typmod, Error *err, ValueType *out)
{
    const TypeRow *row = type_by_oid(oid);
    if (row == NULL) {
        return err_set(err, ST_UNDEFINED_OBJECT, "type with OID %u does not exist", oid);
    }
    if (row->phys == P_NONE) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "type %s is not supported", row->name);
    }
    ValueType t = {.oid = oid, .collation = row->collation, .typmod = typmod, .phys = row->phys};
    if (oid == OID_NUMERIC) {
        numeric_form(&t);
    }
    *out = t;
    return ST_OK;
}

ValueType value_type_of(Oid oid)
{
    const TypeRow *row = type_by_oid(oid);
    ASSERT(row != NULL && row->phys != P_NONE);
    return (ValueType){.oid = oid, .collation = row->collation, .typmod = -1, .phys = row->phys};
}

Oid type_array(Oid element)
{
    if (element >= OID_ENUM_FIRST) {
        return element % 2 == 0 ? element + 1 : 0;
    }
    const TypeRow *row = type_by_oid(element);
    return row != NULL ? row->array : 0;
}

ValueType type_of_elements(const ValueType *array, Oid element)
{
    ValueType t = value_type_of(element);
    t.collator = t.collation != 0 || type_nests_texts(element) ? array->collator : NULL;
    t.collation = t.collation != 0 && array->collation != 0 ? array->collation : t.collation;
    return t;
}

Oid type_element(Oid oid)
{
    if (oid >= OID_ENUM_FIRST) {
        return oid % 2 == 1 ? oid - 1 : 0;
    }
    const TypeRow *row = type_by_oid(oid);
    bool is_array = row != NULL && row->elem != 0 && strcmp(row->subscript, "array_subscript_handler") == 0;
    return is_array ? row->elem : 0;
}

static const struct TypeSqlName {
    Oid oid;
    const char *name;
} sql_names[] = {
    {OID_BOOL, "boolean"},
    {OID_CHAR, "\"char\""},
    {OID_INT8, "bigint"},
    {OID_INT2, "smallint"},
    {OID_INT4, "integer"},
    {OID_FLOAT4, "real"},
    {OID_FLOAT8, "double precision"},
    {OID_BPCHAR, "character"},
    {OID_VARCHAR, "character varying"},
    {OID_TIME, "time without time zone"},
    {OID_TIMESTAMP, "timestamp without time zone"},
    {OID_TIMESTAMPTZ, "timestamp with time zone"},
    {OID_TIMETZ, "time with time zone"},
    {OID_VARBIT, "bit varying"},
    {OID_ANY, "\"any\""},
};

static const char *sql_name(const TypeRow *row)
{
    for (size_t i = 0; i < ARRAY_LEN(sql_names); i++) {
        if (sql_names[i].oid == row->oid) {
            return sql_names[i].name;
        }
    }
    return row->name;
}

/* "(p)" goes behind "timestamp", "time", "interval fields": before " without time zone". */
static void format_with_precision(const char *name, int32_t precision, StrBuf *out)
{
    const char *tail = strstr(name, " with");
    size_t head = tail != NULL ? (size_t)(tail - name) : strlen(name);
    strbuf_append(out, name, head);
    strbuf_printf(out, "(%d)", precision);
    strbuf_puts(out, name + head);
}

/* PostgreSQL's interval typmod: range of fields << 16 | precision, 0xFFFF = full. */
static void format_interval(int32_t typmod, StrBuf *out)
{
    static const struct {
        int range;
        const char *name;
    } fields[] = {{4, " year"},
                  {2, " month"},
                  {8, " day"},
                  {1024, " hour"},
                  {2048, " minute"},
                  {4096, " second"},
                  {6, " year to month"},
                  {1032, " day to hour"},
                  {3080, " day to minute"},
                  {7176, " day to second"},
                  {3072, " hour to minute"},
                  {7168, " hour to second"},
                  {6144, " minute to second"}};
    strbuf_puts(out, "interval");
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (fields[i].range == ((typmod >> 16) & 0x7fff)) {
            strbuf_puts(out, fields[i].name);
        }
    }
    if ((typmod & 0xffff) != 0xffff) {
        strbuf_printf(out, "(%d)", typmod & 0xffff);
    }
}

static void format_scalar(const TypeRow *row, int32_t typmod, StrBuf *out)
{
    const char *name = sql_name(row);
    int precision;
    int scale;
    switch (row->oid) {
    case OID_BPCHAR:
    case OID_VARCHAR:
        strbuf_puts(out, name);
        if (typmod > 4) {
            strbuf_printf(out, "(%d)", typmod - 4);
        }
        return;
    case OID_NUMERIC:
        strbuf_puts(out, name);
        if (numeric_typmod(typmod, &precision, &scale)) {
            strbuf_printf(out, "(%d,%d)", precision, scale);
        }
        return;
    case OID_INTERVAL:
        if (typmod >= 0) {
            format_interval(typmod, out);
            return;
        }
        break;
    case OID_TIME:
    case OID_TIMETZ:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
        if (typmod >= 0) {
            format_with_precision(name, typmod, out);
            return;
        }
        break;
    case OID_BIT:
    case OID_VARBIT:
        strbuf_puts(out, name);
        if (typmod >= 0) {
            strbuf_printf(out, "(%d)", typmod);
        }
        return;
    default: break;
    }
    strbuf_puts(out, name);
    type_add_modifier(row->oid, typmod, out);
}

void type_format(Oid oid, int32_t typmod, StrBuf *out)
{
    const TypeRow *row = type_by_oid(oid);
    if (row == NULL) {
        strbuf_puts(out, oid == 0 ? "-" : "???");
        return;
    }
    Oid elem = row->name[0] == '_' ? type_element(oid) : 0;
    const TypeRow *elem_row = elem != 0 ? type_by_oid(elem) : NULL;
    format_scalar(elem_row != NULL ? elem_row : row, typmod, out);
    if (elem_row != NULL) {
        strbuf_puts(out, "[]");
    }
}

void type_name_text(Oid oid, char out[TYPE_NAME_BYTES])
{
    const TypeRow *row = type_by_oid(oid);
    if (oid >= OID_FIRST_NORMAL || (row == NULL && oid != 0)) {
        (void)snprintf(out, TYPE_NAME_BYTES, "%c%u%c", TYPE_MARK, oid, TYPE_MARK);
        return;
    }
    Oid elem = row != NULL && row->name[0] == '_' ? type_element(oid) : 0;
    const TypeRow *named = elem != 0 ? type_by_oid(elem) : row;
    (void)snprintf(out, TYPE_NAME_BYTES, "%s%s", named != NULL ? sql_name(named) : "???", elem != 0 ? "[]" : "");
}
