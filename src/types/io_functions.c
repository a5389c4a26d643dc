/*
 * types/io_functions.c: see io_functions.h. Three kernels serve all types.
 */
#include "types/io_functions.h"

#include "types/heap_text.h"
#include "types/kernels.h"

KERNEL_FN(k_input)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        if (fx->call->nargs == 3 && *(const int32_t *)vec_at(args[2], row) >= 0) {
            FAIL(ST_FEATURE_NOT_SUPPORTED, "calling %s with a type modifier is not supported", fx->call->fn->name);
        }
        FAIL_IF(type_in(fx, &fx->call->result, strview_str(vec_at(args[0], row)), &out->heap,
                        (char *)out->data + row * phys_bytes((PhysType)out->phys)));
    }
    return ST_OK;
}

typedef Status Writer(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb);

static Status written(FnCtx *fx, Writer *writer, const void *value, Arena *heap, StrView *out)
{
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    Status st = writer(fx, fn_arg_type(fx->call, 0), value, &text);
    if (st == ST_OK && !heap_take_text(heap, &text, out)) {
        st = ctx_nomem(fx->cx, text.len);
    }
    strbuf_done(&text);
    return st;
}

KERNEL0(k_output, StrView, FAIL_IF(written(fx, type_out, vec_at(args[0], row), &out->heap, &r));)
KERNEL0(k_send, StrView, FAIL_IF(written(fx, type_send, vec_at(args[0], row), &out->heap, &r));)

/* The pseudo-type anyarray names anyarray_out, where arrays have array_out. */
static bool is_named(const TypeRow *type, const char *named, const FnRow *fn)
{
    const size_t prefix = strlen("any");
    if (type->kind == 'p' && strncmp(named, "any", prefix) == 0) {
        return strcmp(named + prefix, fn->name) == 0;
    }
    return type->phys != P_NONE && strcmp(named, fn->name) == 0;
}

enum { OF_TEXT = FN_READS_SETTINGS | FN_READS_CATALOG };
static const KernelDef input = K_F4("input", k_input, OF_TEXT),
                       time_input = K_F4("input", k_input, OF_TEXT | FN_READS_CLOCK),
                       output = K_F4("output", k_output, OF_TEXT), binary = K_F4("send", k_send, OF_TEXT);

/* Dates and times read 'now' and 'today', and ranges and records may contain them. */
const KernelDef *io_input_kernel(Oid type)
{
    const Oid scalar = type_element(type) != 0 ? type_element(type) : type;
    const TypeRow *row = type_by_oid(scalar);
    return !type_is_enum(scalar) && (row == NULL || strchr("DRCP", row->category) != NULL) ? &time_input : &input;
}

const KernelDef *io_function_kernel(const FnRow *fn)
{
    if (fn->nargs > 0 && fn->args[0] == OID_CSTRING) {
        const TypeRow *result = type_by_oid(fn->rettype);
        return result != NULL && result->kind == 'b' && is_named(result, result->input, fn)
                   ? io_input_kernel(fn->rettype)
                   : NULL;
    }
    const bool writes = fn->nargs == 1 && (fn->rettype == OID_CSTRING || fn->rettype == OID_BYTEA);
    const TypeRow *type = writes ? type_by_oid(fn->args[0]) : NULL;
    return type == NULL                       ? NULL
           : is_named(type, type->output, fn) ? &output
           : is_named(type, type->send, fn)   ? &binary
                                              : NULL;
}
