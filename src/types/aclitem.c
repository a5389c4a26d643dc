/*
 * types/aclitem.c: see aclitem.h.
 */
#include "types/aclitem.h"

#include <ctype.h>
#include <stdio.h>

#include "base/try.h"
#include "types/io.h"
#include "types/kernels.h"

/* ---- input: each function consumes a part of *io_text, and returns ST_NOT_FOUND if that part is malformed ---- */

static bool take_char(Str *io_text, char c)
{
    if (io_text->len == 0 || io_text->p[0] != c) {
        return false;
    }
    *io_text = (Str){io_text->p + 1, io_text->len - 1};
    return true;
}

/* Takes the text up to the first `end` outside quotes. */
static Str take_name(Str *io_text, char end)
{
    size_t len = 0;
    for (bool is_quoted = false; len < io_text->len && (is_quoted || io_text->p[len] != end); len++) {
        is_quoted ^= io_text->p[len] == '"';
    }
    const Str name = {io_text->p, len};
    *io_text = (Str){io_text->p + len, io_text->len - len};
    return name;
}

/* Unlike an SQL identifier, a name without quotes keeps its case. */
static Status read_role(FnCtx *fx, Str name, StrBuf *out_value)
{
    enum { QUOTED_BYTES = 2 * 63 + 3 };
    const ValueType role_type = value_type_of(OID_REGROLE);
    char quoted[QUOTED_BYTES];
    Oid role = 0;
    if (name.len == 0 || name.p[0] == '#') {
        strbuf_append(out_value, name.p, name.len);
        return ST_OK;
    }
    const char *quote = name.p[0] == '"' ? "" : "\"";
    if (snprintf(quoted, sizeof quoted, "%s%.*s%s", quote, (int)name.len, name.p, quote) >= (int)sizeof quoted) {
        return ST_NOT_FOUND;
    }
    const Status st = type_in(fx, &role_type, str_from(quoted), fx->arena, &role);
    if (st == ST_UNDEFINED_OBJECT || st == ST_INVALID_NAME) {
        err_clear(fx->cx->err);
        return ST_NOT_FOUND;
    }
    strbuf_printf(out_value, "#%u", role);
    return st;
}

static Status read_privileges(Str *io_text, StrBuf *out_value)
{
    static const char letters[] = ACLITEM_LETTERS;
    uint32_t granted = 0, grantable = 0;
    while (io_text->len > 0 && io_text->p[0] != '/') {
        const char *letter = io_text->p[0] != '\0' ? strchr(letters, io_text->p[0]) : NULL;
        if (letter == NULL || !take_char(io_text, *letter)) {
            return ST_NOT_FOUND;
        }
        granted |= 1U << (letter - letters);
        grantable |= (uint32_t)take_char(io_text, '*') << (letter - letters);
    }
    for (unsigned i = 0; letters[i] != '\0'; i++) {
        strbuf_append(out_value, &letters[i], granted >> i & 1);
        strbuf_append(out_value, "*", grantable >> i & 1);
    }
    return ST_OK;
}

static Status read_item(FnCtx *fx, Str text, StrBuf *out_value)
{
    TRY(read_role(fx, take_name(&text, '='), out_value));
    if (!take_char(&text, '=')) {
        return ST_NOT_FOUND;
    }
    strbuf_putc(out_value, '=');
    TRY(read_privileges(&text, out_value));
    if (!take_char(&text, '/')) {
        return ST_NOT_FOUND;
    }
    strbuf_putc(out_value, '/');
    return read_role(fx, text, out_value);
}

Status aclitem_read(FnCtx *fx, Str text, StrBuf *out_value)
{
    ASSERT(out_value->len == 0);
    const Status st = read_item(fx, text, out_value);
    if (st != ST_NOT_FOUND) {
        return st;
    }
    strbuf_reset(out_value);
    strbuf_append(out_value, text.p, text.len);
    return ST_OK;
}

/* ---- output ---- */

/* As ACLs write names: in quotes only when there is more to them than letters, digits and underscores. */
static Status acl_role_out(FnCtx *fx, Oid role, StrBuf *sb)
{
    const ValueType role_type = value_type_of(OID_REGROLE);
    StrBuf name;
    strbuf_init(&name, fx->cx->budget);
    Status st = type_out(fx, &role_type, &role, &name);
    Str text = strbuf_str(&name);
    bool quoted = text.len > 2 && text.p[0] == '"', plain = quoted;
    for (size_t i = 1; plain && i + 1 < text.len; i++) {
        plain = isalnum((unsigned char)text.p[i]) || text.p[i] == '_';
    }
    strbuf_append(sb, text.p + plain, text.len - (plain ? 2 : 0));
    if (st == ST_OK && name.failed) {
        st = ctx_nomem(fx->cx, text.len);
    }
    strbuf_done(&name);
    return st;
}

Status aclitem_out(FnCtx *fx, Str value, StrBuf *out_text)
{
    for (size_t i = 0; i < value.len;) {
        if (value.p[i] != '#' || (i > 0 && value.p[i - 1] != '/')) {
            strbuf_putc(out_text, value.p[i++]);
            continue;
        }
        Oid role = 0;
        for (i++; i < value.len && isdigit((unsigned char)value.p[i]); i++) {
            role = role * 10 + (Oid)(value.p[i] - '0');
        }
        TRY(acl_role_out(fx, role, out_text));
    }
    return ST_OK;
}

KERNEL2(k_equal, StrView, StrView, uint8_t, r = str_eq(strview_str(&a), strview_str(&b));)

KERNEL_LIST(aclitem_kernel_list, K("aclitem_eq", k_equal, .since_format = 7))
