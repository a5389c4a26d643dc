/*
 * types/agg/agg_json.c: json_agg and json_object_agg. Those of jsonb collect the same text, and read it at the end.
 *
 * The strict ones keep the first delimiter until the end, since a group may have only rows that are left out. Such a member of
 * an object stays until then too, behind a tab, because its key must be unique all the same.
 */
#include "types/agg/agg_int.h"
#include "types/json/json.h"
#include "types/jsonb/jsonb.h"

/* The text of one row, delimiter and all, goes behind the others. */
static Status take(FnCtx *fx, Arena *arena, AggBytes *s, Status st, uint32_t delimiter, StrBuf *row)
{
    if (st == ST_OK && row->failed) {
        st = ctx_nomem(fx->cx, row->len);
    }
    if (st == ST_OK) {
        s->first_sep = s->any ? s->first_sep : delimiter;
        s->any = true;
        st = agg_bytes_append(fx, arena, s, row->p, (uint32_t)row->len);
    }
    strbuf_done(row);
    return st;
}

static Status put(FnCtx *fx, const AggCall *c, unsigned arg, const Vector *const *args, uint32_t row, StrBuf *out)
{
    if (vec_is_null(args[arg], row)) {
        strbuf_puts(out, "null");
        return ST_OK;
    }
    return json_put_value(fx, &c->args[arg], vec_at(args[arg], row), false, out);
}

/* Arrays and records begin on lines of their own. */
static Status list_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                          uint32_t row)
{
    StrBuf sb;
    strbuf_init(&sb, fx->cx->budget);
    bool line = !vec_is_null(args[0], row) && (c->args[0].oid == OID_RECORD || type_element(c->args[0].oid) != 0);
    strbuf_puts(&sb, line ? ", \n " : ", ");
    uint32_t delimiter = (uint32_t)sb.len;
    Status st = put(fx, c, 0, args, row, &sb);
    return take(fx, arena, state, st, delimiter, &sb);
}

static Status strict_list_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                                 uint32_t row)
{
    ((AggBytes *)state)->any = true;
    return vec_is_null(args[0], row) ? ST_OK : list_update(fx, c, arena, state, args, row);
}

static Status put_key(FnCtx *fx, const AggCall *c, const Vector *key, uint32_t row, StrBuf *out)
{
    return vec_is_null(key, row) ? err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "field name must not be null")
                                 : json_put_key(fx, &c->args[0], vec_at(key, row), out);
}

static Status object_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                            uint32_t row)
{
    StrBuf sb;
    strbuf_init(&sb, fx->cx->budget);
    strbuf_puts(&sb, ", ");
    uint32_t delimiter = (uint32_t)sb.len;
    Status st = put_key(fx, c, args[0], row, &sb);
    strbuf_puts(&sb, " : ");
    st = st != ST_OK ? st : put(fx, c, 1, args, row, &sb);
    return take(fx, arena, state, st, delimiter, &sb);
}

static Status strict_object_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                                   uint32_t row)
{
    AggBytes *s = state;
    const uint32_t at = s->len;
    s->any = true;
    TRY(object_update(fx, c, arena, state, args, row));
    s->p[at + 1] = vec_is_null(args[1], row) ? '\t' : ' ';
    return ST_OK;
}

static Status give(FnCtx *fx, const AggCall *c, const void *state, Str open, Str close, Arena *heap, void *out,
                   bool *out_null)
{
    if (c->result.oid != OID_JSONB) {
        return agg_bytes_give(fx, state, open, close, heap, out, out_null);
    }
    Arena scratch;
    StrView text;
    arena_init(&scratch, fx->cx->budget, 4096);
    Status st = agg_bytes_give(fx, state, open, close, &scratch, &text, out_null);
    st = st != ST_OK || *out_null ? st : jsonb_parse_into(fx, strview_str(&text), heap, out);
    arena_done(&scratch);
    return st;
}

static Status list_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    return give(fx, c, state, STR_LIT("["), STR_LIT("]"), heap, out, out_null);
}
static Status object_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    return give(fx, c, state, STR_LIT("{ "), STR_LIT(" }"), heap, out, out_null);
}

static Status strict_list_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    AggBytes s = *(const AggBytes *)state;
    s.first_sep = s.len == 0 ? 0 : s.p[2] == '\n' ? 4 : 2;
    return list_final(fx, c, &s, heap, out, out_null);
}

static void keep_member(void *arg, const JsonMember *m)
{
    StrBuf *kept = arg;
    if (m->name.p[-1] != '\t') {
        strbuf_puts(kept, kept->len > 0 ? ", " : "");
        strbuf_append(kept, m->name.p, (size_t)(m->value.p + m->value.len - m->name.p));
    }
}

/* Of the forms that are strict, or unique, or both. */
static Status checked_object_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out,
                                   bool *out_null)
{
    AggBytes s = *(const AggBytes *)state;
    Str duplicate = {0};
    StrView all;
    StrBuf kept;
    s.first_sep = 1;
    TRY(agg_bytes_give(fx, &s, STR_LIT("{"), STR_LIT("}"), fx->arena, &all, out_null));
    if (*out_null) {
        return ST_OK;
    }
    TRY(strstr(c->def->name, "unique") != NULL ? json_find_duplicate(fx, strview_str(&all), false, &duplicate) : ST_OK);
    TRY(json_refuse_duplicate(fx, duplicate));
    strbuf_init(&kept, fx->cx->budget);
    Status st = json_members(fx->cx, strview_str(&all), keep_member, &kept);
    s = (AggBytes){.p = kept.len > 0 ? kept.p : s.p, .len = (uint32_t)kept.len, .any = true};
    st = st != ST_OK ? st : kept.failed ? ctx_nomem(fx->cx, kept.len) : object_final(fx, c, &s, heap, out, out_null);
    strbuf_done(&kept);
    return st;
}

#define DEF(name, update, final)                                                                                       \
    {                                                                                                                  \
        name, W_SUM, ROUND16(sizeof(AggBytes)), true, update, agg_bytes_combine, final, agg_bytes_save,                \
            agg_bytes_load, NULL, false                                                                                \
    }
#define BOTH(name, update, final) DEF("json_" name, update, final), DEF("jsonb_" name, update, final)
static const AggDef json_defs[] = {BOTH("agg", list_update, list_final),
                                   BOTH("agg_strict", strict_list_update, strict_list_final),
                                   BOTH("object_agg", object_update, object_final),
                                   BOTH("object_agg_strict", strict_object_update, checked_object_final),
                                   BOTH("object_agg_unique", object_update, checked_object_final),
                                   BOTH("object_agg_unique_strict", strict_object_update, checked_object_final)};

const AggDef *agg_json_find(const char *name)
{
    return AGG_FIND(json_defs, name);
}
