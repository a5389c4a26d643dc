/*
 * peer/wire.c: see wire.h.
 */
#include "peer/wire.h"

void wire_put_u32(StrBuf *out, uint32_t value)
{
    strbuf_append(out, &value, sizeof value);
}

void wire_put_u64(StrBuf *out, uint64_t value)
{
    strbuf_append(out, &value, sizeof value);
}

void wire_put_text(StrBuf *out, Str text)
{
    ASSERT(text.len <= UINT32_MAX);
    wire_put_u32(out, (uint32_t)text.len);
    strbuf_append(out, text.p, text.len);
}

static Str take(WireReader *r, size_t len)
{
    r->failed |= len > r->rest.len;
    if (r->failed || len == 0) {
        return STR_LIT("");
    }
    const Str taken = {r->rest.p, len};
    r->rest = (Str){r->rest.p + len, r->rest.len - len};
    return taken;
}

void wire_bytes(WireReader *r, void *out_bytes, size_t len)
{
    const Str taken = take(r, len);
    memset(out_bytes, 0, len);
    memcpy(out_bytes, taken.p, taken.len);
}

uint32_t wire_u32(WireReader *r)
{
    uint32_t value;
    wire_bytes(r, &value, sizeof value);
    return value;
}

uint64_t wire_u64(WireReader *r)
{
    uint64_t value;
    wire_bytes(r, &value, sizeof value);
    return value;
}

Str wire_text(WireReader *r)
{
    return take(r, wire_u32(r));
}

void wire_name(WireReader *r, char *out_name, size_t room)
{
    const Str text = wire_text(r);
    r->failed |= text.len >= room;
    for (size_t i = 0; i < text.len; i++) {
        r->failed |= text.p[i] < ' ' || text.p[i] > '~';
    }
    const size_t len = r->failed ? 0 : text.len;
    memcpy(out_name, text.p, len);
    out_name[len] = '\0';
}
