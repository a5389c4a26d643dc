/*
 * types/agg/agg_json.c: json_agg and json_object_agg, which collect text, and their twins for jsonb, which collect a packed list
 * (jsonb/packed.h). The strict and the unique object aggregates of jsonb collect text too, and read it at the end.
 *
 * The strict ones keep the first delimiter until the end, since a group may have only rows that are left out. Such a member of
 * an object stays until then too, behind a tab, because its key must be unique all the same.
 */
#include "types/agg/agg_int.h"
#include "types/heap_text.h"
#include "types/json/json.h"
#include "types/jsonb/packed.h"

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

static Status list_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    (void)c;
    return agg_bytes_give(fx, state, STR_LIT("["), STR_LIT("]"), heap, out, out_null);
}
static Status object_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    (void)c;
    return agg_bytes_give(fx, state, STR_LIT("{ "), STR_LIT(" }"), heap, out, out_null);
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
        strbuf_puts(kept, kept->len > strlen("{ ") ? ", " : "");
        strbuf_append(kept, m->name.p, (size_t)(m->value.p + m->value.len - m->name.p));
    }
}

/* Checks the keys, and appends the object without the members that are left out. */
static Status put_checked_object(FnCtx *fx, const AggCall *c, AggBytes s, StrBuf *kept)
{
    const ArenaMark mark = arena_mark(fx->arena);
    Str duplicate = {0};
    StrView all;
    bool is_null = false;
    s.first_sep = 1;
    TRY(agg_bytes_give(fx, &s, STR_LIT("{"), STR_LIT("}"), fx->arena, &all, &is_null));
    if (strstr(c->def->name, "unique") != NULL) {
        TRY(json_find_duplicate(fx, strview_str(&all), false, &duplicate));
    }
    TRY(json_refuse_duplicate(fx, duplicate));
    strbuf_puts(kept, "{ ");
    TRY(json_members(fx->cx, strview_str(&all), keep_member, kept));
    strbuf_puts(kept, " }");
    arena_rewind(fx->arena, mark);
    return kept->failed ? ctx_nomem(fx->cx, kept->len) : ST_OK;
}

/* Of the forms that are strict, or unique, or both. */
static Status checked_object_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out,
                                   bool *out_null)
{
    const AggBytes *s = state;
    StrBuf kept;
    *out_null = !s->any;
    if (*out_null) {
        return ST_OK;
    }
    strbuf_init(&kept, fx->cx->budget);
    Status st = put_checked_object(fx, c, *s, &kept);
    if (st == ST_OK && c->result.oid == OID_JSONB) {
        st = jsonb_parse_into(fx, strbuf_str(&kept), heap, out);
    } else if (st == ST_OK && !heap_take_text(heap, &kept, out)) {
        st = ctx_nomem(fx->cx, s->len);
    }
    strbuf_done(&kept);
    return st;
}

/* ---- packed lists ---- */

static Status pack(FnCtx *fx, Arena *arena, AggBytes *s, Str part)
{
    const uint32_t len = (uint32_t)part.len;
    TRY(agg_bytes_append(fx, arena, s, (const char *)&len, sizeof len));
    return agg_bytes_append(fx, arena, s, part.p, len);
}

/* Appends the last argument as jsonb, and frees what the row has put into fx->arena since `mark`. */
static Status pack_value(FnCtx *fx, const AggCall *c, Arena *arena, AggBytes *s, const Vector *const *args, uint32_t row,
                         ArenaMark mark)
{
    const unsigned arg = c->nargs - 1u;
    Str value = jsonb_constant(JSONB_NULL);
    if (!vec_is_null(args[arg], row)) {
        TRY(jsonb_of_value(fx, &c->args[arg], vec_at(args[arg], row), &value));
    }
    s->any = true;
    TRY(pack(fx, arena, s, value));
    if (fx->arena != arena) {
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}

static Status packed_list_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                                 uint32_t row)
{
    return pack_value(fx, c, arena, state, args, row, arena_mark(fx->arena));
}

static Status strict_packed_list_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state,
                                        const Vector *const *args, uint32_t row)
{
    ((AggBytes *)state)->any = true;
    return vec_is_null(args[0], row) ? ST_OK : packed_list_update(fx, c, arena, state, args, row);
}

/* Returns the row's key as a jsonb string in fx->arena. */
static Status read_key(FnCtx *fx, const AggCall *c, const Vector *key, uint32_t row, Str *out)
{
    StrBuf token;
    strbuf_init(&token, fx->cx->budget);
    Status st = put_key(fx, c, key, row, &token);
    if (st == ST_OK) {
        st = token.failed ? ctx_nomem(fx->cx, token.len) : jsonb_parse(fx, strbuf_str(&token), out);
    }
    strbuf_done(&token);
    return st;
}

static Status packed_object_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                                   uint32_t row)
{
    const ArenaMark mark = arena_mark(fx->arena);
    Str key = {0};
    TRY(read_key(fx, c, args[0], row, &key));
    TRY(pack(fx, arena, state, jsonb_string(key)));
    return pack_value(fx, c, arena, state, args, row, mark);
}

static Status packed_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const AggBytes *s = state;
    Str value = {0};
    *out_null = !s->any;
    if (*out_null) {
        return ST_OK;
    }
    TRY(jsonb_make_packed(fx, c->nargs == 2 ? JSONB_OBJECT : JSONB_ARRAY, (Str){s->p, s->len}, heap, &value));
    *(StrView *)out = strview_make(value.p, (uint32_t)value.len);
    return ST_OK;
}

#define DEF(name, update, final)                                                                                       \
    {                                                                                                                  \
        name, W_SUM, ROUND16(sizeof(AggBytes)), true, update, agg_bytes_combine, final, agg_bytes_save,                \
            agg_bytes_load, NULL, false                                                                                \
    }
#define BOTH(name, update, final) DEF("json_" name, update, final), DEF("jsonb_" name, update, final)
static const AggDef json_defs[] = {DEF("json_agg", list_update, list_final),
                                   DEF("json_agg_strict", strict_list_update, strict_list_final),
                                   DEF("json_object_agg", object_update, object_final),
                                   DEF("jsonb_agg", packed_list_update, packed_final),
                                   DEF("jsonb_agg_strict", strict_packed_list_update, packed_final),
                                   DEF("jsonb_object_agg", packed_object_update, packed_final),
                                   BOTH("object_agg_strict", strict_object_update, checked_object_final),
                                   BOTH("object_agg_unique", object_update, checked_object_final),
                                   BOTH("object_agg_unique_strict", strict_object_update, checked_object_final)};

const AggDef *agg_json_find(const char *name)
{
    return AGG_FIND(json_defs, name);
}
