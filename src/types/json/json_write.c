/*
 * types/json/json_write.c: any value as json (datum_to_json). Names of a record's fields come from its type, or from the record itself (record.h).
 */
#include "base/try.h"
#include "base/work.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/heap_text.h"
#include "types/io.h"
#include "types/json/json.h"
#include "types/json/json_exact.h"
#include "types/array/record.h"
#include "types/ops.h"

#include <stdio.h>

/* What stands between the members of the outermost array or record. */
static void put_comma(bool pretty, StrBuf *out)
{
    strbuf_puts(out, pretty ? ",\n " : ",");
}

static Status put_value(FnCtx *fx, const ValueType *t, const void *v, bool pretty, bool exact, StrBuf *out);

static Status put_array(FnCtx *fx, const ArrayView *a, const ValueType *t, int dim, bool pretty, bool exact,
                        uint32_t *io_at, StrBuf *out)
{
    strbuf_putc(out, '[');
    for (int32_t i = 0; dim < a->ndim && i < a->dims[dim]; i++) {
        uint8_t element[16] VALUE_ALIGNED;
        Status st = ST_OK;
        if (i > 0) {
            put_comma(pretty, out);
        }
        if (dim + 1 < a->ndim) {
            st = put_array(fx, a, t, dim + 1, false, exact, io_at, out);
        } else if (array_is_null(a, *io_at)) {
            strbuf_puts(out, "null");
            (*io_at)++;
        } else {
            array_element(a, (*io_at)++, element);
            st = put_value(fx, t, element, false, exact, out);
        }
        if (st != ST_OK) {
            return st;
        }
    }
    strbuf_putc(out, ']');
    return ST_OK;
}

static void put_name(const RecordFields *declared, const RecordField *f, uint32_t i, StrBuf *out)
{
    char number[16];
    (void)snprintf(number, sizeof number, "f%u", i + 1);
    json_put_string(i < declared->n     ? str_from(declared->names[i])
                    : f->name.p != NULL ? f->name
                                        : str_from(number),
                    out);
}

Status json_declared_fields(FnCtx *fx, const ValueType *t, const RecordWalk *w, RecordFields *out)
{
    RecordFields declared = {0};
    /* A value that was a whole row has the names of that time, and a field may have been renamed since. */
    const bool asks_type = type_is_composite(t) && (!w->named || fx->facts->names != NULL);
    TRY(asks_type ? record_type_fields(fx, t, &declared) : ST_OK);
    declared.n = w->named && declared.n < w->left ? 0 : declared.n;
    *out = declared;
    return ST_OK;
}

static Status put_record(FnCtx *fx, const ValueType *t, const void *v, bool pretty, bool exact, StrBuf *out)
{
    RecordWalk w = record_walk(v);
    RecordField f;
    RecordFields declared = {0};
    ArenaMark mark = arena_mark(fx->arena);
    Status st = json_declared_fields(fx, t, &w, &declared);
    strbuf_putc(out, '{');
    for (uint32_t i = 0; st == ST_OK && record_next(&w, &f); i++) {
        if (i > 0) {
            put_comma(pretty, out);
        }
        put_name(&declared, &f, i, out);
        strbuf_putc(out, ':');
        f.type.domain = i < declared.n ? declared.types[i].domain : f.type.domain;
        if (f.is_null) {
            strbuf_puts(out, "null");
        } else {
            st = put_value(fx, &f.type, f.value, false, exact, out);
        }
    }
    strbuf_putc(out, '}');
    arena_rewind(fx->arena, mark);
    return st;
}

/* ISO 8601: a T between date and time, minutes in the zone's offset. */
static void put_time(Str s, bool zone, StrBuf *out)
{
    const char *blank = memchr(s.p, ' ', s.len);
    const char *era = s.len > 3 && memcmp(s.p + s.len - 3, " BC", 3) == 0 ? " BC" : "";
    s.len -= strlen(era);
    bool short_zone = zone && s.len > 3 && (s.p[s.len - 3] == '+' || s.p[s.len - 3] == '-');
    strbuf_putc(out, '"');
    if (blank != NULL && s.p[0] >= '0' && s.p[0] <= '9') {
        strbuf_append(out, s.p, (size_t)(blank - s.p));
        strbuf_putc(out, 'T');
        strbuf_append(out, blank + 1, s.len - (size_t)(blank + 1 - s.p));
    } else {
        strbuf_append(out, s.p, s.len);
    }
    strbuf_printf(out, "%s%s\"", short_zone ? ":00" : "", era);
}

static Status put_value(FnCtx *fx, const ValueType *t, const void *v, bool pretty, bool exact, StrBuf *out)
{
    StrBuf text;
    SessionFacts facts = *fx->facts;
    FnCtx iso = *fx;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(ctx_work(fx->cx, 64));
    if (type_traits(t->oid)->to_json != NULL) {
        return exact && type_holds_geometry(t) ? geometry_to_exact_json(fx, t, v, out)
                                            : type_traits(t->oid)->to_json(fx, t, v, out);
    }
    if (t->oid == OID_BOOL) {
        strbuf_puts(out, *(const uint8_t *)v ? "true" : "false");
        return ST_OK;
    }
    if (type_element(t->oid) != 0 || t->oid == OID_ANYARRAY) {
        ArrayView a;
        uint32_t at = 0;
        array_view(v, &a);
        ValueType element = value_type_of(a.elem);
        TRY(record_element_type(fx, t, &element));
        return put_array(fx, &a, &element, 0, pretty, exact, &at, out);
    }
    if (t->oid == OID_RECORD) {
        return put_record(fx, t, v, pretty, exact, out);
    }
    if (t->oid == OID_JSON || t->oid == OID_JSONB) {
        return type_out(fx, t, v, out);
    }
    if (t->oid == OID_TEXT || t->oid == OID_VARCHAR) {
        json_put_string(strview_str(v), out);
        return ST_OK;
    }
    facts.date_style = DATESTYLE_ISO;
    iso.facts = &facts;
    strbuf_init(&text, fx->cx->budget);
    Status st = type_out(&iso, t, v, &text);
    Str s = strbuf_str(&text);
    bool number = t->oid == OID_INT2 || t->oid == OID_INT4 || t->oid == OID_INT8 || t->oid == OID_FLOAT4 ||
                  t->oid == OID_FLOAT8 || t->oid == OID_NUMERIC;
    number = number && s.len > 0 && (s.p[s.len - 1] >= '0' && s.p[s.len - 1] <= '9'); /* not NaN, Infinity */
    if (number) {
        strbuf_append(out, s.p, s.len);
    } else if (t->oid == OID_TIMESTAMP || t->oid == OID_TIMESTAMPTZ) {
        put_time(s, t->oid == OID_TIMESTAMPTZ, out);
    } else {
        json_put_string(s, out);
    }
    st = st == ST_OK && text.failed ? ctx_nomem(fx->cx, text.len) : st;
    strbuf_done(&text);
    return st;
}

Status json_put_value(FnCtx *fx, const ValueType *t, const void *v, bool pretty, StrBuf *out)
{
    return put_value(fx, t, v, pretty, false, out);
}

Status json_put_exact(FnCtx *fx, const ValueType *t, const void *v, StrBuf *out)
{
    return put_value(fx, t, v, false, true, out);
}

/* ---- kernels ---- */

/* `pretty`: whether each member of the outermost level begins a line; NULL: none does. */
static Status to_json(FnCtx *fx, const Vector *value, const Vector *pretty, const uint16_t *sel, uint32_t n,
                      Vector *out)
{
    const ValueType *t = fn_arg_type(fx->call, 0);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        if (t->oid == OID_JSON) {
            *(StrView *)vec_at(out, row) = *(const StrView *)vec_at(value, row);
            continue;
        }
        bool lines = pretty != NULL && *(const uint8_t *)vec_at(pretty, row);
        StrBuf sb;
        strbuf_init(&sb, fx->cx->budget);
        Status st = json_put_value(fx, t, vec_at(value, row), lines, &sb);
        if (st == ST_OK && !heap_take_text(&out->heap, &sb, vec_at(out, row))) {
            st = ctx_nomem(fx->cx, sb.len);
        }
        strbuf_done(&sb);
        if (st != ST_OK) {
            return fn_fail(fx, row, st);
        }
    }
    return ST_OK;
}
KERNEL_FN(k_to_json)
{
    return to_json(fx, args[0], NULL, sel, n, out);
}
KERNEL_FN(k_to_json_pretty)
{
    return to_json(fx, args[0], args[1], sel, n, out);
}

KERNEL_LIST(json_write_kernel_list, K("to_json", k_to_json, FN_READS_SETTINGS),
            K("array_to_json", k_to_json, FN_READS_SETTINGS), K("row_to_json", k_to_json, FN_READS_SETTINGS),
            K("array_to_json_pretty", k_to_json_pretty, FN_READS_SETTINGS),
            K("row_to_json_pretty", k_to_json_pretty, FN_READS_SETTINGS))
