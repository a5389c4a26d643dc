/*
 * types/array/record.c: see record.h.
 */
#include "types/array/record.h"

#include "base/rng.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/array/sent_type.h"
#include "types/enum.h"
#include "types/heap_text.h"
#include "types/io.h"
#include "types/kernels.h"
#include "types/text/nested_collator.h"

static void put_u32(uint32_t v, StrBuf *out)
{
    char bytes[4];
    store_u32(bytes, v);
    strbuf_append(out, bytes, sizeof bytes);
}

#define NAMED (UINT32_C(1) << 31)

void record_begin(uint32_t fields, bool named, StrBuf *out)
{
    put_u32(fields | (named ? NAMED : 0), out);
}

void record_put(const ValueType *t, const char *name, const void *value, StrBuf *out)
{
    const StrView *s = value;
    bool string = t->phys == P_STR;
    uint32_t len = value == NULL ? UINT32_MAX : string ? s->len : (uint32_t)phys_bytes((PhysType)t->phys);
    put_u32(t->oid, out);
    put_u32(len, out);
    if (name != NULL) {
        put_u32(t->domain, out);
        put_u32((uint32_t)strlen(name), out);
        strbuf_puts(out, name);
    }
    if (value != NULL) {
        strbuf_append(out, string ? strview_ptr(s) : value, len);
    }
}

/* ---- reading ---- */

RecordWalk record_walk(const void *record)
{
    const char *p = strview_ptr(record);
    ASSERT(((const StrView *)record)->len >= 4);
    return (RecordWalk){p + 4, load_u32(p) & ~NAMED, (load_u32(p) & NAMED) != 0};
}

bool record_next(RecordWalk *f, RecordField *out)
{
    if (f->left == 0) {
        return false;
    }
    uint32_t len = load_u32(f->p + 4);
    out->type = value_type_of(load_u32(f->p));
    out->is_null = len == UINT32_MAX;
    out->name = (Str){NULL, 0};
    f->p += 8;
    f->left--;
    if (f->named) {
        out->type.domain = load_u32(f->p);
        uint32_t name_bytes = load_u32(f->p + 4);
        out->name = (Str){name_bytes > 0 ? f->p + 8 : NULL, name_bytes};
        f->p += 8 + name_bytes;
    }
    if (out->is_null) {
        return true;
    }
    if (out->type.phys == P_STR) {
        StrView s = strview_make(f->p, len);
        memcpy(out->value, &s, sizeof s);
    } else {
        ASSERT(len == phys_bytes((PhysType)out->type.phys));
        memcpy(out->value, f->p, len);
    }
    f->p += len;
    return true;
}

Status record_field(Error *err, const void *record, uint32_t index, const ValueType *t, void *out, bool *out_null)
{
    RecordWalk f = record_walk(record);
    RecordField field = {.is_null = true};
    for (uint32_t i = 0; i <= index; i++) {
        if (!record_next(&f, &field)) {
            *out_null = true;
            return ST_OK;
        }
    }
    if (field.type.oid != t->oid || field.type.phys != t->phys) {
        char has[TYPE_NAME_BYTES], wanted[TYPE_NAME_BYTES];
        type_name_text(field.type.oid, has);
        type_name_text(t->oid, wanted);
        Status st = err_set(err, ST_DATATYPE_MISMATCH, "attribute %u of type record has wrong type", index + 1);
        err_detail(err, "Table has type %s, but query expects %s.", has, wanted);
        return st;
    }
    *out_null = field.is_null;
    if (!field.is_null) {
        memcpy(out, field.value, phys_bytes((PhysType)t->phys));
    }
    return ST_OK;
}

/* ---- input ---- */

typedef struct Reader {
    FnCtx *fx;
    Str text;
    size_t at;
    RecordFields fields;
    StrBuf record, field;
} Reader;

Status record_type_fields(FnCtx *fx, const ValueType *t, RecordFields *out)
{
    const NameHooks *names = fx->facts->names;
    return t->domain != 0 && names != NULL && names->record_fields != NULL
               ? names->record_fields(names->arg, fx, t->domain, out)
               : err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED,
                         "input of anonymous composite types is not implemented");
}

Status record_element_type(FnCtx *fx, const ValueType *t, ValueType *io_element)
{
    RecordFields element = {0};
    const Status st = type_is_composite_or_array(t) ? record_type_fields(fx, t, &element) : ST_OK;
    if (st == ST_OK && element.n == 1) {
        io_element->domain = element.types[0].domain;
    }
    return st;
}

static Status malformed(Reader *r, const char *detail)
{
    Status st = err_set(r->fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "malformed record literal: \"%.*s\"",
                        (int)r->text.len, r->text.p);
    err_detail(r->fx->cx->err, "%s", detail);
    return st;
}

static int peek(const Reader *r)
{
    return r->at < r->text.len ? (uint8_t)r->text.p[r->at] : -1;
}

static void skip_spaces(Reader *r)
{
    while (peek(r) >= 0 && ascii_space((char)peek(r))) {
        r->at++;
    }
}

/* How enums are written in a literal holds for all its parts. */
static ValueType type_in_literal(const ValueType *record, const ValueType *field)
{
    ValueType t = *field;
    t.typmod =
        record->typmod == ENUM_BY_KEY && (t.oid >= OID_ENUM_FIRST || type_is_composite(&t)) ? ENUM_BY_KEY : t.typmod;
    return t;
}

/* Up to a comma or parenthesis that is in no quotes; nothing at all is NULL. */
static Status read_field(Reader *r, const ValueType *t)
{
    uint64_t value[2] VALUE_ALIGNED;
    bool quoted = false;
    strbuf_reset(&r->field);
    if (peek(r) == ',' || peek(r) == ')') {
        record_put(t, NULL, NULL, &r->record);
        return ST_OK;
    }
    for (; quoted || (peek(r) != ',' && peek(r) != ')'); r->at++) {
        int c = peek(r);
        bool doubled = quoted && c == '"' && r->at + 1 < r->text.len && r->text.p[r->at + 1] == '"';
        r->at += doubled || c == '\\';
        if (c < 0 || peek(r) < 0) {
            return malformed(r, "Unexpected end of input.");
        }
        if (c == '"' && !doubled) {
            quoted = !quoted;
        } else {
            strbuf_putc(&r->field, r->text.p[r->at]);
        }
    }
    Status st = r->field.failed ? ctx_nomem(r->fx->cx, r->field.len)
                                : type_in(r->fx, t, strbuf_str(&r->field), r->fx->arena, value);
    if (st == ST_OK) {
        record_put(t, NULL, value, &r->record);
        st = ctx_work(r->fx->cx, r->field.len + 32);
    }
    return st;
}

static Status read_record(Reader *r, const ValueType *t)
{
    skip_spaces(r);
    if (peek(r) != '(') {
        return malformed(r, "Missing left parenthesis.");
    }
    r->at++;
    record_begin(r->fields.n, false, &r->record);
    for (uint32_t i = 0; i < r->fields.n; i++) {
        if (i > 0 && peek(r) != ',') {
            return malformed(r, "Too few columns.");
        }
        r->at += i > 0;
        ValueType field = type_in_literal(t, &r->fields.types[i]);
        Status st = read_field(r, &field);
        if (st != ST_OK) {
            return st;
        }
    }
    if (peek(r) != ')') {
        return malformed(r, "Too many columns.");
    }
    r->at++;
    skip_spaces(r);
    return peek(r) < 0 ? ST_OK : malformed(r, "Junk after right parenthesis.");
}

static Status take_record(Reader *r, Status st, Arena *heap, void *out)
{
    if (st == ST_OK && !heap_take_text(heap, &r->record, out)) {
        st = ctx_nomem(r->fx->cx, r->record.len);
    }
    strbuf_done(&r->record);
    strbuf_done(&r->field);
    return st;
}

static Status begin_reader(FnCtx *fx, const ValueType *t, Str text, Reader *out)
{
    *out = (Reader){.fx = fx, .text = text};
    strbuf_init(&out->record, fx->cx->budget);
    strbuf_init(&out->field, fx->cx->budget);
    return os_stack_ok(OS_STACK_RESERVE) ? record_type_fields(fx, t, &out->fields)
                                         : err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
}

Status record_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    Reader r;
    Status st = begin_reader(fx, t, text, &r);
    return take_record(&r, st == ST_OK ? read_record(&r, t) : st, heap, out);
}

static Status receive_field(Reader *r, const ValueType *t)
{
    uint64_t value[2] VALUE_ALIGNED;
    if (r->text.len - r->at < 8) {
        return err_set(r->fx->cx->err, ST_PROTOCOL_VIOLATION, "insufficient data left in message");
    }
    Oid type = load_be32(r->text.p + r->at);
    uint32_t len = load_be32(r->text.p + r->at + 4);
    r->at += 8;
    if (sent_type_conflicts(type, t->oid)) {
        return err_set(r->fx->cx->err, ST_DATATYPE_MISMATCH,
                       "binary data has type %u instead of expected %u in a record column", type, type_declared(t));
    }
    if (len == UINT32_MAX) {
        record_put(t, NULL, NULL, &r->record);
        return ST_OK;
    }
    if (len > r->text.len - r->at) {
        return err_set(r->fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "insufficient data left in message");
    }
    Status st = type_recv(r->fx, t, (Str){r->text.p + r->at, len}, r->fx->arena, value);
    r->at += len;
    if (st == ST_OK) {
        record_put(t, NULL, value, &r->record);
    }
    return st;
}

static Status receive_record(Reader *r)
{
    if (r->text.len < 4) {
        return recv_size(r->fx->cx->err, r->text, 4);
    }
    uint32_t n = load_be32(r->text.p);
    if (n != r->fields.n) {
        return err_set(r->fx->cx->err, ST_DATATYPE_MISMATCH, "wrong number of columns: %d, expected %u", (int)n,
                       r->fields.n);
    }
    r->at = 4;
    record_begin(n, false, &r->record);
    for (uint32_t i = 0; i < n; i++) {
        Status st = receive_field(r, &r->fields.types[i]);
        if (st != ST_OK) {
            return st;
        }
    }
    return r->at == r->text.len
               ? ST_OK
               : err_set(r->fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "improper binary format in a record");
}

Status record_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    Reader r;
    Status st = begin_reader(fx, t, bytes, &r);
    return take_record(&r, st == ST_OK ? receive_record(&r) : st, heap, out);
}

/* ---- text and binary ---- */

static bool needs_quotes(Str s)
{
    for (size_t i = 0; i < s.len; i++) {
        if (strchr("\"\\(),", s.p[i]) != NULL || ascii_space(s.p[i])) {
            return true;
        }
    }
    return s.len == 0;
}

static void put_text(Str s, StrBuf *sb)
{
    if (!needs_quotes(s)) {
        strbuf_append(sb, s.p, s.len);
        return;
    }
    strbuf_putc(sb, '"');
    for (size_t i = 0; i < s.len; i++) {
        if (s.p[i] == '"' || s.p[i] == '\\') {
            strbuf_putc(sb, s.p[i]);
        }
        strbuf_putc(sb, s.p[i]);
    }
    strbuf_putc(sb, '"');
}

Status record_out(FnCtx *fx, const void *value, StrBuf *sb)
{
    RecordWalk f = record_walk(value);
    RecordField field;
    StrBuf text;
    Status st = ST_OK;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    strbuf_init(&text, fx->cx->budget);
    strbuf_putc(sb, '(');
    for (bool first = true; st == ST_OK && record_next(&f, &field); first = false) {
        strbuf_puts(sb, first ? "" : ",");
        if (field.is_null) {
            continue;
        }
        strbuf_reset(&text);
        st = type_out(fx, &field.type, field.value, &text);
        put_text(strbuf_str(&text), sb);
        sb->failed |= text.failed;
        st = st == ST_OK ? ctx_work(fx->cx, text.len + 32) : st;
    }
    strbuf_putc(sb, ')');
    strbuf_done(&text);
    return st;
}

Status record_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    RecordWalk f = record_walk(value);
    RecordField field;
    RecordFields declared = {0};
    Status found = t->domain != 0 && fx->facts->names != NULL ? record_type_fields(fx, t, &declared) : ST_OK;
    if (found != ST_OK) {
        return found;
    }
    put_be32(sb, f.left);
    for (uint32_t i = 0; record_next(&f, &field); i++) {
        field.type.domain = i < declared.n ? declared.types[i].domain : field.type.domain;
        put_be32(sb, type_declared(&field.type));
        size_t at = sb->len;
        put_be32(sb, UINT32_MAX);
        Status st = field.is_null ? ST_OK : type_send(fx, &field.type, field.value, sb);
        if (st != ST_OK) {
            return st;
        }
        if (!field.is_null && !sb->failed) {
            store_be32(sb->p + at, (uint32_t)(sb->len - at - 4));
        }
    }
    return ST_OK;
}

/* ---- order, hash, key ---- */

/* As record_next for field `i` of a record of type `t`. The field gets its collator. */
static bool next_collated(const ValueType *t, RecordWalk *f, uint32_t i, RecordField *out)
{
    if (!record_next(f, out)) {
        return false;
    }
    out->type.collator = collator_in_record(t->collator, i, &out->type);
    return true;
}

static int compare_fields(const RecordField *a, const RecordField *b)
{
    if (a->is_null || b->is_null) {
        return a->is_null - b->is_null;
    }
    if (a->type.oid != b->type.oid) {
        return a->type.oid < b->type.oid ? -1 : 1;
    }
    CompareFn *cmp = type_compare(&a->type);
    return cmp != NULL ? cmp(&a->type, a->value, b->value) : 0;
}

int record_compare(const ValueType *t, const void *x, const void *y)
{
    RecordWalk a = record_walk(x), b = record_walk(y);
    RecordField fa, fb;
    for (uint32_t i = 0;; i++) {
        bool more_a = next_collated(t, &a, i, &fa), more_b = record_next(&b, &fb);
        if (!more_a || !more_b) {
            return more_a - more_b;
        }
        int c = compare_fields(&fa, &fb);
        if (c != 0) {
            return c < 0 ? -1 : 1;
        }
    }
}

uint64_t record_hash(const ValueType *t, const void *value)
{
    RecordWalk f = record_walk(value);
    RecordField field;
    uint64_t h = f.left;
    for (uint32_t i = 0; next_collated(t, &f, i, &field); i++) {
        Vector one = {.phys = field.type.phys, .kind = VEC_CONSTANT, .capacity = 1, .data = field.value};
        uint64_t own = 0;
        if (!field.is_null) {
            type_hash(&field.type, &one, NULL, 1, false, &own);
        }
        h = mix64(h * 31 + own);
    }
    return h;
}

void record_key(const ValueType *t, const void *value, StrBuf *out)
{
    RecordWalk f = record_walk(value);
    RecordField field;
    for (uint32_t i = 0; next_collated(t, &f, i, &field); i++) {
        strbuf_putc(out, field.is_null ? 2 : 1);
        if (!field.is_null) {
            type_key(&field.type, field.value, out);
        }
    }
    strbuf_putc(out, 0); /* shorter ones first, and none is a prefix of another */
}

/* ---- comparisons in SQL ---- */

static Status dissimilar(FnCtx *fx, const RecordField *a, const RecordField *b, uint32_t column)
{
    char left[TYPE_NAME_BYTES], right[TYPE_NAME_BYTES];
    type_name_text(a->type.oid, left);
    type_name_text(b->type.oid, right);
    return err_set(fx->cx->err, ST_DATATYPE_MISMATCH,
                   "cannot compare dissimilar column types %s and %s at record column %u", left, right, column);
}

static Status check_type(FnCtx *fx, const ValueType *t, bool equality)
{
    char name[TYPE_NAME_BYTES];
    if (type_compare(t) != NULL) {
        return ST_OK;
    }
    type_name_text(t->oid, name);
    return err_set(fx->cx->err, ST_UNDEFINED_FUNCTION, "could not identify %s for type %s",
                   equality ? "an equality operator" : "a comparison function", name);
}

/* As record_compare, but records that have no order among each other are errors: record_eq, record_cmp. */
static Status compare_in_sql(FnCtx *fx, const ValueType *t, const void *x, const void *y, bool equality, int *out)
{
    RecordWalk a = record_walk(x), b = record_walk(y);
    RecordField fa, fb;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    *out = 0;
    for (uint32_t i = 1; *out == 0; i++) {
        bool more_a = next_collated(t, &a, i - 1, &fa), more_b = record_next(&b, &fb);
        if (more_a != more_b) {
            return err_set(fx->cx->err, ST_DATATYPE_MISMATCH,
                           "cannot compare record types with different numbers of columns");
        }
        if (!more_a) {
            return ST_OK;
        }
        if (fa.type.oid != fb.type.oid) {
            return dissimilar(fx, &fa, &fb, i);
        }
        Status st = check_type(fx, &fa.type, equality);
        if (st == ST_OK && !fa.is_null && !fb.is_null) {
            st = record_check_comparable(fx, &fa.type, fa.value, fb.value, equality);
        }
        if (st != ST_OK) {
            return st;
        }
        *out = compare_fields(&fa, &fb);
    }
    return ST_OK;
}

/* Up to the elements that decide. Arrays of different sizes are unequal without a look at any. */
static Status check_elements(FnCtx *fx, const ValueType *t, const void *x, const void *y, bool equality)
{
    ArrayView a, b;
    int order = 0;
    array_view(x, &a);
    array_view(y, &b);
    const ValueType element = type_of_elements(t, a.elem);
    Status st = check_type(fx, &element, equality);
    if (a.elem != OID_RECORD || (equality && a.n != b.n)) {
        return st;
    }
    for (uint32_t i = 0; i < a.n && i < b.n && order == 0 && st == ST_OK; i++) {
        StrView left, right;
        order = array_is_null(&a, i) - array_is_null(&b, i);
        if (order == 0 && !array_is_null(&a, i)) {
            array_element(&a, i, &left);
            array_element(&b, i, &right);
            st = compare_in_sql(fx, &element, &left, &right, equality, &order);
        }
    }
    return st;
}

Status record_check_comparable(FnCtx *fx, const ValueType *t, const void *a, const void *b, bool equality)
{
    int unused;
    if (t->oid == OID_RECORD) {
        return compare_in_sql(fx, t, a, b, equality, &unused);
    }
    return type_compare(t) == array_compare ? check_elements(fx, t, a, b, equality) : ST_OK;
}

#define COMPARE(name, equality, op)                                                                                    \
    KERNEL2(name, StrView, StrView, uint8_t, int order = 0; FAIL_IF(compare_in_sql(fx, &fx->call->args[0], &a, &b, equality, &order));     \
            r = order op 0;)
COMPARE(k_eq, true, ==)
COMPARE(k_ne, true, !=)
COMPARE(k_lt, false, <)
COMPARE(k_le, false, <=)
COMPARE(k_gt, false, >)
COMPARE(k_ge, false, >=)
KERNEL2(k_cmp, StrView, StrView, int32_t, int order = 0; FAIL_IF(compare_in_sql(fx, &fx->call->args[0], &a, &b, false, &order)); r = order;)

/* A value has several stored forms, so identity is decided by a text that no setting makes ambiguous. */
static Status are_identical(const FnCtx *fx, const StrView *a, const StrView *b, uint8_t *out_are)
{
    SessionFacts facts = session_facts_default;
    FnCtx plain = *fx;
    StrBuf texts;
    facts.names = fx->facts->names;
    plain.facts = &facts;
    strbuf_init(&texts, fx->cx->budget);
    Status st = record_out(&plain, a, &texts);
    const size_t len = texts.len;
    st = st == ST_OK ? record_out(&plain, b, &texts) : st;
    st = st == ST_OK && texts.failed ? ctx_nomem(fx->cx, texts.len) : st;
    *out_are = st == ST_OK && texts.len == 2 * len && memcmp(texts.p, texts.p + len, len) == 0;
    strbuf_done(&texts);
    return st;
}
KERNEL2(k_image_eq, StrView, StrView, uint8_t, FAIL_IF(are_identical(fx, &a, &b, &r));)
KERNEL2(k_image_ne, StrView, StrView, uint8_t, FAIL_IF(are_identical(fx, &a, &b, &r)); r = !r;)

/* ---- column definition lists ---- */

static Status unlike(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_DATATYPE_MISMATCH, "function return row and query-specified return row do not match");
}

/* Checks what record_field cannot: the number of fields, and which composite type each has. */
static Status check_like(FnCtx *fx, const StrView *record, const StrView *model)
{
    RecordWalk given = record_walk(record), wanted = record_walk(model);
    RecordField has, wants;
    if (given.left != wanted.left) {
        const Status st = unlike(fx);
        err_detail(fx->cx->err, "Returned row contains %u attribute%s, but query expects %u.", given.left,
                   given.left == 1 ? "" : "s", wanted.left);
        return st;
    }
    for (uint32_t i = 1; record_next(&given, &has) && record_next(&wanted, &wants); i++) {
        if (!has.is_null && type_is_composite_or_array(&wants.type) && has.type.domain != wants.type.domain) {
            const Status st = unlike(fx);
            err_detail(fx->cx->err, "Returned attribute %u does not have the composite type that the query expects.", i);
            return st;
        }
    }
    return ST_OK;
}
KERNEL2(k_like, StrView, StrView, StrView, FAIL_IF(check_like(fx, &a, &b)); r = a;)

KERNEL_LIST(record_kernel_list, K("rustdb_record_like", k_like), K("record_eq", k_eq), K("record_ne", k_ne), K("record_lt", k_lt), K("record_le", k_le),
            K("record_gt", k_gt), K("record_ge", k_ge), K("btrecordcmp", k_cmp),
            K("record_image_eq", k_image_eq, .since_format = 5),
            K("record_image_ne", k_image_ne, .since_format = 7))
