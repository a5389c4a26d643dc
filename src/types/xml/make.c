/*
 * types/xml/make.c: functions that build XML. bind/xml/xml.c composes XMLELEMENT and its kin from them.
 */
#include <libxml/chvalid.h>
#include <openssl/evp.h>

#include "base/minmax.h"
#include "base/try.h"
#include "types/array/array.h"
#include "types/heap_text.h"
#include "types/kernels.h"
#include "types/xml/xml.h"

/* ---- names and escapes ---- */

static bool is_name_char(uint32_t c, bool first)
{
    if (xmlIsBaseCharQ(c) || xmlIsIdeographicQ(c) || c == '_' || c == ':') {
        return true;
    }
    return !first && (xmlIsDigitQ(c) || c == '.' || c == '-' || xmlIsCombiningQ(c) || xmlIsExtenderQ(c));
}

void xml_put_name(Str identifier, bool fully, StrBuf *out)
{
    const bool reserved = fully && identifier.len >= 3 && str_eq_ascii_nocase((Str){identifier.p, 3}, STR_LIT("xml"));
    unsigned n = 0;
    for (size_t at = 0; at < identifier.len; at += n) {
        const uint32_t c = utf8_decode(identifier.p + at, identifier.len - at, &n);
        const bool looks_escaped = c == '_' && at + 1 < identifier.len && identifier.p[at + 1] == 'x';
        if ((c == ':' && (at == 0 || fully)) || looks_escaped || (reserved && at == 0) || !is_name_char(c, at == 0)) {
            strbuf_printf(out, "_x%04X_", c);
        } else {
            strbuf_append(out, identifier.p + at, n);
        }
    }
}

void xml_put_escaped(Str text, StrBuf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        switch (text.p[i]) {
        case '&': strbuf_puts(out, "&amp;"); break;
        case '<': strbuf_puts(out, "&lt;"); break;
        case '>': strbuf_puts(out, "&gt;"); break;
        case '\r': strbuf_puts(out, "&#x0d;"); break;
        default: strbuf_putc(out, text.p[i]); break;
        }
    }
}

static void put_attribute_value(Str text, StrBuf *out)
{
    unsigned n = 0;
    for (size_t at = 0; at < text.len; at += n) {
        const uint32_t c = utf8_decode(text.p + at, text.len - at, &n);
        if (c >= 0x80) {
            strbuf_printf(out, "&#x%X;", c);
        } else if (c == '\n' || c == '\r' || c == '\t') {
            strbuf_printf(out, "&#%u;", c);
        } else if (c == '"') {
            strbuf_puts(out, "&quot;");
        } else {
            xml_put_escaped((Str){text.p + at, 1}, out);
        }
    }
}

/* ---- SQL values as XML Schema writes them ---- */

static void put_binary(Str bytes, bool hex, StrBuf *out)
{
    enum { LINE_BYTES = 54, LINE_CHARS = 72 };
    for (size_t at = 0; hex && at < bytes.len; at++) {
        strbuf_printf(out, "%02X", (unsigned char)bytes.p[at]);
    }
    for (size_t at = 0; !hex && at < bytes.len; at += LINE_BYTES) {
        unsigned char line[LINE_CHARS + 1];
        const size_t n = MIN(bytes.len - at, LINE_BYTES);
        strbuf_puts(out, at > 0 ? "\r\n" : "");
        strbuf_append(out, line, (size_t)EVP_EncodeBlock(line, (const unsigned char *)bytes.p + at, (int)n));
    }
}

/* From the ISO style: "2001-02-03 04:05:06+07" becomes "2001-02-03T04:05:06+07:00". */
static Status put_time(FnCtx *fx, Oid type, Str iso, StrBuf *out)
{
    if (iso.p[iso.len - 1] == 'y') {
        const char *what = type == OID_DATE ? "date" : "timestamp";
        const Status st = err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "%s out of range", what);
        err_detail(fx->cx->err, "XML does not support infinite %s values.", what);
        return st;
    }
    const size_t len = iso.p[iso.len - 1] == 'C' ? iso.len - strlen(" BC") : iso.len;
    for (size_t i = 0; i < len; i++) {
        strbuf_putc(out, iso.p[i] == ' ' ? 'T' : iso.p[i]);
    }
    strbuf_puts(out, type == OID_TIMESTAMPTZ && iso.p[len - 3] != ':' ? ":00" : "");
    strbuf_append(out, iso.p + len, iso.len - len);
    return ST_OK;
}

static Status put_scalar(FnCtx *fx, const ValueType *t, const void *value, bool escaped, StrBuf *out)
{
    const bool is_time = t->oid == OID_DATE || t->oid == OID_TIMESTAMP || t->oid == OID_TIMESTAMPTZ;
    SessionFacts iso = *fx->facts;
    FnCtx with_iso = *fx;
    StrBuf shown;
    if (t->oid == OID_BOOL) {
        strbuf_puts(out, *(const uint8_t *)value != 0 ? "true" : "false");
        return ST_OK;
    }
    if (t->oid == OID_BYTEA) {
        put_binary(strview_str(value), fx->facts->xml_hex, out);
        return ST_OK;
    }
    if (t->oid == OID_XML || (!escaped && !is_time)) {
        return type_out(fx, t, value, out);
    }
    iso.date_style = DATESTYLE_ISO;
    with_iso.facts = &iso;
    strbuf_init(&shown, fx->cx->budget);
    Status st = type_out(is_time ? &with_iso : fx, t, value, &shown);
    st = st == ST_OK && shown.failed ? ctx_nomem(fx->cx, shown.len) : st;
    if (st == ST_OK && is_time) {
        st = put_time(fx, t->oid, (Str){shown.p, shown.len}, out);
    } else if (st == ST_OK) {
        xml_put_escaped((Str){shown.p, shown.len}, out);
    }
    strbuf_done(&shown);
    return st;
}

static Status put_value(FnCtx *fx, const ValueType *t, const void *value, bool escaped, StrBuf *out)
{
    ArrayView a;
    if (type_element(t->oid) == 0) {
        return put_scalar(fx, t, value, escaped, out);
    }
    const ValueType element_type = value_type_of(type_element(t->oid));
    array_view(value, &a);
    for (uint32_t i = 0; i < a.n; i++) {
        StrView element; /* as large as any physical value */
        if (!array_is_null(&a, i)) {
            array_element(&a, i, &element);
            strbuf_puts(out, "<element>");
            TRY(put_scalar(fx, &element_type, &element, true, out));
            strbuf_puts(out, "</element>");
        }
    }
    return ST_OK;
}

Status xml_put_content(FnCtx *fx, const ValueType *t, const void *value, StrBuf *out)
{
    return put_value(fx, t, value, true, out);
}

/* ---- functions ---- */

enum { MAKER_ARGS_MAX = 3 };

/* Writes the result for one row. Arguments that are null are NULL; ST_END makes the result null. */
typedef Status Maker(FnCtx *fx, const void *const *args, StrBuf *out);

static Status make_rows(Maker *make, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    StrBuf text;
    Status st = ST_OK;
    ASSERT(fx->call->nargs <= MAKER_ARGS_MAX);
    strbuf_init(&text, fx->cx->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        const uint32_t row = fx->error_row = sel_row(sel, i);
        const void *values[MAKER_ARGS_MAX] = {0};
        for (unsigned k = 0; k < fx->call->nargs; k++) {
            values[k] = vec_is_null(args[k], row) ? NULL : vec_at(args[k], row);
        }
        strbuf_reset(&text);
        st = make(fx, values, &text);
        if (st == ST_END) {
            vec_set_null(out, row);
            st = ST_OK;
        } else if (st == ST_OK && !heap_take_text(&out->heap, &text, vec_at(out, row))) {
            st = ctx_nomem(fx->cx, text.len);
        }
    }
    strbuf_done(&text);
    return st;
}

#define MAKER(name)                                                                                                    \
    static Maker name;                                                                                                 \
    KERNEL_FN(k_##name)                                                                                                \
    {                                                                                                                  \
        return make_rows(name, fx, args, sel, n, out);                                                                 \
    }                                                                                                                  \
    static Status name(FnCtx *fx, const void *const *args, StrBuf *out)

static Str text_of(const void *value)
{
    return value != NULL ? strview_str(value) : STR_LIT("");
}

static void put_text(const void *value, StrBuf *out)
{
    const Str text = text_of(value);
    strbuf_append(out, text.p, text.len);
}

static bool contains(Str text, const char pair[2])
{
    for (size_t i = 1; i < text.len; i++) {
        if (text.p[i - 1] == pair[0] && text.p[i] == pair[1]) {
            return true;
        }
    }
    return false;
}

MAKER(content)
{
    return args[0] != NULL ? put_value(fx, &fx->call->args[0], args[0], true, out) : ST_END;
}

/* (attributes so far, name, value) */
MAKER(attribute)
{
    StrBuf text;
    put_text(args[0], out);
    if (args[2] == NULL) {
        return ST_OK;
    }
    strbuf_init(&text, fx->cx->budget);
    const Status st = put_value(fx, &fx->call->args[2], args[2], false, &text);
    strbuf_putc(out, ' ');
    put_text(args[1], out);
    strbuf_puts(out, "=\"");
    put_attribute_value((Str){text.p, text.len}, out);
    strbuf_putc(out, '"');
    out->failed |= text.failed;
    strbuf_done(&text);
    return st;
}

static void put_element(const void *name, const void *attributes, const void *inside, StrBuf *out)
{
    strbuf_putc(out, '<');
    put_text(name, out);
    put_text(attributes, out);
    if (inside == NULL) {
        strbuf_puts(out, "/>");
        return;
    }
    strbuf_putc(out, '>');
    put_text(inside, out);
    strbuf_puts(out, "</");
    put_text(name, out);
    strbuf_putc(out, '>');
}

/* (name, attributes, content) */
MAKER(element)
{
    (void)fx;
    put_element(args[0], args[1], args[2], out);
    return ST_OK;
}

/* (name, content); strict, so that a forest leaves out null values. */
MAKER(forest)
{
    (void)fx;
    put_element(args[0], NULL, args[1], out);
    return ST_OK;
}

MAKER(comment)
{
    const Str text = text_of(args[0]);
    if (contains(text, "--") || (text.len > 0 && text.p[text.len - 1] == '-')) {
        return err_set(fx->cx->err, ST_INVALID_XML_COMMENT, "invalid XML comment");
    }
    strbuf_puts(out, "<!--");
    put_text(args[0], out);
    strbuf_puts(out, "-->");
    return ST_OK;
}

static Status bad_instruction(FnCtx *fx, Status st, const char *detail)
{
    err_set(fx->cx->err, st, "invalid XML processing instruction");
    err_detail(fx->cx->err, "XML processing instruction %s.", detail);
    return st;
}

/* (target [, content]) */
MAKER(instruction)
{
    const bool has_content = fx->call->nargs > 1;
    if (args[0] != NULL && str_eq_ascii_nocase(strview_str(args[0]), STR_LIT("xml"))) {
        return bad_instruction(fx, ST_SYNTAX_ERROR, "target name cannot be \"xml\"");
    }
    if (args[0] == NULL || (has_content && args[1] == NULL)) {
        return ST_END;
    }
    Str text = has_content ? strview_str(args[1]) : STR_LIT("");
    if (contains(text, "?>")) {
        return bad_instruction(fx, ST_INVALID_XML_PROCESSING_INSTRUCTION, "cannot contain \"?>\"");
    }
    while (text.len > 0 && text.p[0] == ' ') {
        text = (Str){text.p + 1, text.len - 1};
    }
    strbuf_puts(out, "<?");
    put_text(args[0], out);
    strbuf_puts(out, has_content ? " " : "");
    strbuf_append(out, text.p, text.len);
    strbuf_puts(out, "?>");
    return ST_OK;
}

/* (value, version, XmlStandalone) */
MAKER(root)
{
    (void)fx;
    XmlParts parts;
    if (args[0] == NULL) {
        return ST_END;
    }
    const int32_t asked = args[2] != NULL ? *(const int32_t *)args[2] : STANDALONE_UNCHANGED;
    xml_split(strview_str(args[0]), &parts);
    xml_put_declaration(args[1] != NULL ? strview_str(args[1]) : (Str){0},
                        asked >= 0 && asked < STANDALONE_UNCHANGED ? (XmlStandalone)asked : parts.standalone, out);
    strbuf_append(out, parts.body.p, parts.body.len);
    return ST_OK;
}

/* The declaration says what both values agree on. */
MAKER(concat)
{
    (void)fx;
    XmlParts a, b;
    if (args[0] == NULL || args[1] == NULL) {
        put_text(args[0] != NULL ? args[0] : args[1], out);
        return args[0] == args[1] ? ST_END : ST_OK;
    }
    xml_split(strview_str(args[0]), &a);
    xml_split(strview_str(args[1]), &b);
    const bool same_version = a.version.p != NULL && b.version.p != NULL && str_eq(a.version, b.version);
    xml_put_declaration(same_version ? a.version : (Str){0}, MAX(a.standalone, b.standalone), out);
    strbuf_append(out, a.body.p, a.body.len);
    strbuf_append(out, b.body.p, b.body.len);
    return ST_OK;
}

KERNEL_LIST(xml_make_kernel_list, K("rustdb_xmlcontent", k_content, FN_READS_SETTINGS),
            K("rustdb_xmlattribute", k_attribute, KERNEL_CALLED_ON_NULL | FN_READS_SETTINGS),
            KN("rustdb_xmlelement", k_element), K("rustdb_xmlforest", k_forest), K("xmlcomment", k_comment),
            KN("rustdb_xmlpi", k_instruction), KN("rustdb_xmlroot", k_root), KN("xmlconcat2", k_concat))
