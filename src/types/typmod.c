/*
 * types/typmod.c: type modifiers such as the 20 of varchar(20), and the functions that pg_type.typmodin and typmodout name.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "types/array/array.h"
#include "types/extensions/extension.h"
#include "types/kernels.h"
#include "types/numeric/numeric.h"

enum { CHAR_LENGTH_MAX = 10485760, TIME_PRECISION_MAX = 6, VARHDR = 4 };
enum { INTERVAL_ALL_FIELDS = 0x7fff, MODIFIERS_MAX = 2 };

static Status char_typmod(Error *err, const char *name, const int32_t *mods, uint32_t n, int32_t *out)
{
    if (n != 1) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid type modifier");
    }
    if (mods[0] < 1) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "length for type %s must be at least 1", name);
    }
    if (mods[0] > CHAR_LENGTH_MAX) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "length for type %s cannot exceed %d", name, CHAR_LENGTH_MAX);
    }
    *out = mods[0] + VARHDR;
    return ST_OK;
}

static Status bit_typmod(Error *err, const char *name, const int32_t *mods, uint32_t n, int32_t *out)
{
    if (n != 1) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid type modifier");
    }
    if (mods[0] < 1) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "length for type %s must be at least 1", name);
    }
    if (mods[0] > 8 * CHAR_LENGTH_MAX) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "length for type %s cannot exceed %d", name,
                       8 * CHAR_LENGTH_MAX);
    }
    *out = mods[0];
    return ST_OK;
}

/* Precisions beyond 6 are cut, with a warning in PostgreSQL. */
static Status time_typmod(Error *err, Oid oid, const int32_t *mods, uint32_t n, int32_t *out)
{
    if (n != 1) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid type modifier");
    }
    if (mods[0] < 0) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "%s(%d)%s precision must not be negative",
                       oid == OID_TIME || oid == OID_TIMETZ ? "TIME" : "TIMESTAMP", mods[0],
                       oid == OID_TIMETZ || oid == OID_TIMESTAMPTZ ? " WITH TIME ZONE" : "");
    }
    *out = MIN(mods[0], TIME_PRECISION_MAX);
    return ST_OK;
}

/* PostgreSQL packs the fields (AST_INTERVAL_*) above 16 bits of precision, all ones = not given. */
static Status interval_typmod(Error *err, const int32_t *mods, uint32_t n, int32_t *out)
{
    if (n > 2 || (n == 2 && mods[1] < 0) || mods[0] < 0 || mods[0] > INTERVAL_ALL_FIELDS) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid INTERVAL type modifier");
    }
    int32_t precision = n < 2 ? 0xffff : MIN(mods[1], TIME_PRECISION_MAX);
    *out = n < 2 && mods[0] == INTERVAL_ALL_FIELDS ? -1 : mods[0] << 16 | precision;
    return ST_OK;
}

Status type_typmod_in(const TypeRow *row, const int32_t *mods, unsigned n, Error *err, int32_t *out)
{
    const TypeOps *ops = type_ops(row->oid);
    ASSERT(n > 0);
    if (ops != NULL && ops->read_modifier != NULL) {
        return ops->read_modifier(row, mods, n, err, out);
    }
    switch (row->oid) {
    case OID_VARCHAR: return char_typmod(err, "varchar", mods, n, out);
    case OID_BPCHAR: return char_typmod(err, "char", mods, n, out);
    case OID_BIT: return bit_typmod(err, "bit", mods, n, out);
    case OID_VARBIT: return bit_typmod(err, "varbit", mods, n, out);
    case OID_NUMERIC: return num_typmod_in(err, mods, n, out);
    case OID_TIME:
    case OID_TIMETZ:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return time_typmod(err, row->oid, mods, n, out);
    case OID_INTERVAL: return interval_typmod(err, mods, n, out);
    default: return err_set(err, ST_FEATURE_NOT_SUPPORTED, "modifiers of type %s are not supported", row->name);
    }
}

Status type_read_modifier(FnCtx *fx, Oid oid, Str text, int32_t *out_mod)
{
    const ValueType int4 = value_type_of(OID_INT4);
    const TypeOps *ops = type_traits(oid);
    if (ops->read_modifier_word != NULL && text.len > 0 && !ascii_digit(text.p[text.len - 1])) {
        return ops->read_modifier_word(text, fx->cx->err, out_mod);
    }
    return type_in(fx, &int4, text, fx->arena, out_mod);
}

void type_add_modifier(Oid oid, int32_t typmod, StrBuf *name)
{
    const TypeOps *ops = type_ops(type_element(oid) != 0 ? type_element(oid) : oid);
    if (typmod < 0 || ops == NULL || ops->read_modifier == NULL || name->failed) {
        return;
    }
    const char *brackets = name->len > 2 && name->p[name->len - 1] == ']' ? "[]" : "";
    name->len -= strlen(brackets);
    if (ops->write_modifier != NULL) {
        ops->write_modifier(typmod, name);
    } else {
        strbuf_printf(name, "(%d)", typmod);
    }
    strbuf_puts(name, brackets);
}

/* ---- functions ---- */

/* A built-in function is called as its type, with "typmodin" or "typmodout" behind. */
static const TypeRow *type_of_call(const FnCtx *fx)
{
    const char *name = fx->call->fn->name;
    const Extension *x = extension_of(fx->call->fn->oid);
    for (uint32_t i = 0; i < x->n_types; i++) {
        if (strcmp(x->types[i].modin, name) == 0 || strcmp(x->types[i].modout, name) == 0) {
            return &x->types[i];
        }
    }
    const TypeRow *row = type_by_name((Str){name, (size_t)(strstr(name, "typmod") - name)});
    ASSERT(row != NULL);
    return row;
}

static Status read_modifiers(FnCtx *fx, const StrView *texts, int32_t *out_typmod)
{
    int32_t mods[MODIFIERS_MAX] = {0};
    ArrayView a;
    array_view(texts, &a);
    if (a.ndim != 1) {
        return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "typmod array must be one-dimensional");
    }
    for (uint32_t i = 0; i < a.n && i < MODIFIERS_MAX; i++) {
        StrView text;
        if (array_is_null(&a, i)) {
            return err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "typmod array must not contain nulls");
        }
        array_element(&a, i, &text);
        TRY(type_read_modifier(fx, type_of_call(fx)->oid, strview_str(&text), &mods[i]));
    }
    return type_typmod_in(type_of_call(fx), mods, a.n, fx->cx->err, out_typmod);
}

/* What format_type writes behind the first words of the type's name. */
static Status write_modifiers(FnCtx *fx, int32_t typmod, Arena *heap, StrView *out)
{
    const TypeRow *row = type_of_call(fx);
    StrBuf name;
    strbuf_init(&name, fx->cx->budget);
    type_format(row->oid, typmod, &name);
    const bool names_zone = row->category == 'D';
    const size_t at = name.failed ? 0 : strcspn(name.p, names_zone || row->oid == OID_INTERVAL ? " (" : "(");
    const bool stored = !name.failed && heap_str(heap, name.p + at, name.len - at, out);
    strbuf_done(&name);
    return stored ? ST_OK : ctx_nomem(fx->cx, TYPE_NAME_BYTES);
}

KERNEL1(k_typmod_in, StrView, int32_t, int32_t typmod = -1; FAIL_IF(read_modifiers(fx, &a, &typmod)); r = typmod;)
KERNEL1(k_typmod_out, int32_t, StrView, StrView text = {0}; FAIL_IF(write_modifiers(fx, a, &out->heap, &text));
        r = text;)

#define BOTH(type) K_F4(type "typmodin", k_typmod_in), K_F4(type "typmodout", k_typmod_out)
KERNEL_LIST(typmod_kernel_list, BOTH("bit"), BOTH("bpchar"), BOTH("interval"), BOTH("numeric"), BOTH("time"),
            BOTH("timestamp"), BOTH("timestamptz"), BOTH("timetz"), BOTH("varbit"), BOTH("varchar"),
            K("extension_typmod_in", k_typmod_in), K("extension_typmod_out", k_typmod_out))
