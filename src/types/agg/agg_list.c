/*
 * types/agg/agg_list.c: aggregates that keep every row: string_agg and xmlagg, and the list of bytes that others use too.
 */
#include "base/arena_large.h"
#include "types/agg/agg_int.h"
#include "types/text/text_part.h"
#include "types/xml/xml.h"

/* ---- string_agg ---- */

Status agg_bytes_append(FnCtx *fx, Arena *arena, AggBytes *s, const char *p, uint32_t len)
{
    if ((uint64_t)s->len + len > VALUE_BYTES_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       "string buffer exceeds maximum allowed length (%u bytes)", VALUE_BYTES_MAX);
    }
    if (s->len + len > s->cap) {
        const uint32_t cap = s->len + len < 64 ? 128 : (uint32_t)arena_grown_size(s->len + len);
        char *bigger = arena_grow(arena, s->p, s->cap, cap);
        if (bigger == NULL) {
            return ctx_nomem(fx->cx, cap);
        }
        s->p = bigger;
        s->cap = cap;
    }
    Status st = text_copy(fx->cx, s->p + s->len, (Str){p, len});
    s->len += len;
    return st;
}

/* The buffer starts with the first row's delimiter, which the result leaves out: so states can be joined. */
static Status bytes_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                           uint32_t row)
{
    AggBytes *s = state;
    (void)c;
    const StrView *v = vec_at(args[0], row);
    Status st = ST_OK;
    if (vec_is_null(args[0], row)) {
        return ST_OK;
    }
    if (!vec_is_null(args[1], row)) {
        const StrView *sep = vec_at(args[1], row);
        s->first_sep = s->any ? s->first_sep : sep->len;
        st = agg_bytes_append(fx, arena, s, strview_ptr(sep), sep->len);
    }
    s->any = true;
    return st != ST_OK ? st : agg_bytes_append(fx, arena, s, strview_ptr(v), v->len);
}
Status agg_bytes_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    AggBytes *a = into;
    const AggBytes *b = from;
    (void)c;
    if (!b->any) {
        return ST_OK;
    }
    a->first_sep = a->any ? a->first_sep : b->first_sep;
    a->any = true;
    return agg_bytes_append(fx, arena, a, b->p, b->len);
}
Status agg_bytes_give(FnCtx *fx, const AggBytes *s, Str open, Str close, Arena *heap, void *out, bool *out_null)
{
    char small[STRVIEW_INLINE];
    size_t own = s->len - s->first_sep, len = own + open.len + close.len;
    *out_null = !s->any;
    if (!s->any) {
        return ST_OK;
    }
    char *p = len <= sizeof small ? small : arena_alloc_value(heap, len);
    if (p == NULL) {
        return ctx_nomem(fx->cx, len);
    }
    memcpy(p, open.p, open.len);
    memcpy(p + open.len + own, close.p, close.len);
    Status st = text_copy(fx->cx, p + open.len, (Str){s->p + s->first_sep, own});
    *(StrView *)out = strview_make(p, (uint32_t)len);
    return st;
}
static Status bytes_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    (void)c;
    return agg_bytes_give(fx, state, STR_LIT(""), STR_LIT(""), heap, out, out_null);
}
void agg_bytes_save(const AggCall *c, const void *state, StrBuf *out)
{
    const AggBytes *s = state;
    (void)c;
    strbuf_append(out, s, sizeof *s);
    strbuf_append(out, s->p, s->len);
}
Status agg_bytes_load(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state)
{
    AggBytes *s = state;
    (void)c;
    ASSERT(bytes.len >= sizeof *s);
    memcpy(s, bytes.p, sizeof *s);
    uint32_t len = s->len;
    s->p = NULL;
    s->len = s->cap = 0;
    ASSERT(bytes.len == sizeof *s + len);
    return agg_bytes_append(fx, arena, s, bytes.p + sizeof *s, len);
}

/* ---- xmlagg ---- */

/* The result has no XML declaration. */
static Status xml_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args, uint32_t row)
{
    (void)c;
    AggBytes *s = state;
    XmlParts parts;
    if (vec_is_null(args[0], row)) {
        return ST_OK;
    }
    xml_split(strview_str(vec_at(args[0], row)), &parts);
    s->any = true;
    return agg_bytes_append(fx, arena, s, parts.body.p, (uint32_t)parts.body.len);
}

/* ---- which ---- */

static const AggDef list_defs[] = {{"string_agg", W_SUM, ROUND16(sizeof(AggBytes)), true, bytes_update,
                                    agg_bytes_combine, bytes_final, agg_bytes_save, agg_bytes_load, NULL, false},
                                   {"xmlagg", W_SUM, ROUND16(sizeof(AggBytes)), true, xml_update, agg_bytes_combine,
                                    bytes_final, agg_bytes_save, agg_bytes_load, NULL, false}};

const AggDef *agg_list_find(const char *name)
{
    return AGG_FIND(list_defs, name);
}
