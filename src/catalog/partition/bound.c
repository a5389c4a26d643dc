/*
 * catalog/partition/bound.c: partition bounds as keys, as stored text and as SQL.
 *
 * Stored form: "{BOUND " and the strategy's letter, then for each item a blank and one of "-" (MINVALUE), "+"
 * (MAXVALUE), "N" (NULL) or "length:text", then "}". A hash bound has two plain numbers. Values are written under the
 * default settings and without names, so the text means the same in every session.
 */
#include "base/try.h"
#include "catalog/partition/partition.h"

static const char mark[] = "{BOUND ";
static const char kind_letters[] = {[BOUND_MINVALUE] = '-', [BOUND_MAXVALUE] = '+', [BOUND_NULL] = 'N'};

static const ValueType *type_of_value(const CatPartitioning *p, uint32_t i)
{
    return &p->key.columns[i % p->key.n_keys].type;
}

/* ---- keys ---- */

void partition_key_append(const CatPartitioning *p, unsigned column, const BoundValue *value, StrBuf *out)
{
    ASSERT(column < p->key.n_keys && value->kind != BOUND_NULL);
    strbuf_putc(out, (char)value->kind);
    if (value->kind == BOUND_VALUE) {
        type_key(&p->key.columns[column].type, &value->value, out);
    }
}

Status partition_key_of(Ctx *cx, Arena *a, const CatPartitioning *p, const BoundValue *values, unsigned n, Str *out)
{
    StrBuf key;
    strbuf_init(&key, cx->budget);
    for (unsigned i = 0; i < n; i++) {
        partition_key_append(p, i, &values[i], &key);
    }
    const Str kept = {key.failed ? NULL : arena_copy(a, key.p, key.len), key.len};
    strbuf_done(&key);
    *out = kept;
    return kept.p != NULL ? ST_OK : ctx_nomem(cx, kept.len);
}

/* ---- the stored form ---- */

Status partition_bound_encode(Ctx *cx, const CatPartitioning *p, const PartitionBound *bound, StrBuf *out)
{
    FnCtx fx = {.cx = cx, .arena = cx->arena, .facts = &session_facts_default};
    StrBuf text;
    Status st = ST_OK;
    strbuf_init(&text, cx->budget);
    strbuf_printf(out, "%s%c", mark, bound->strategy);
    if (bound->strategy == PARTITION_HASH) {
        strbuf_printf(out, " %u %u", bound->modulus, bound->remainder);
    }
    for (uint32_t i = 0; i < bound->n_values && st == ST_OK; i++) {
        const BoundValue *value = &bound->values[i];
        if (value->kind != BOUND_VALUE) {
            strbuf_printf(out, " %c", kind_letters[value->kind]);
            continue;
        }
        strbuf_reset(&text);
        st = type_out(&fx, type_of_value(p, i), &value->value, &text);
        strbuf_printf(out, " %zu:%s", text.len, text.p);
        out->failed |= text.failed;
    }
    strbuf_putc(out, '}');
    strbuf_done(&text);
    return st == ST_OK && out->failed ? ctx_nomem(cx, out->len) : st;
}

bool partition_bound_is_encoded(Str text)
{
    return text.len > sizeof mark && memcmp(text.p, mark, sizeof mark - 1) == 0 && text.p[text.len - 1] == '}';
}

static bool take_char(Str *io, char c)
{
    if (io->len == 0 || io->p[0] != c) {
        return false;
    }
    *io = (Str){io->p + 1, io->len - 1};
    return true;
}

static bool take_number(Str *io, uint32_t *out)
{
    uint64_t number = 0;
    size_t n = 0;
    for (; n < io->len && ascii_digit(io->p[n]) && number <= INT32_MAX; n++) {
        number = number * 10 + (uint64_t)(io->p[n] - '0');
    }
    *io = (Str){io->p + n, io->len - n};
    *out = (uint32_t)number;
    return n > 0 && number <= INT32_MAX;
}

/* False at the end of the items, and where the text is damaged. */
static bool take_item(Str *io, BoundKind *out_kind, Str *out_text)
{
    uint32_t len = 0;
    if (!take_char(io, ' ')) {
        return false;
    }
    *out_kind = take_char(io, '-')   ? BOUND_MINVALUE
                : take_char(io, '+') ? BOUND_MAXVALUE
                : take_char(io, 'N') ? BOUND_NULL
                                     : BOUND_VALUE;
    if (*out_kind == BOUND_VALUE && (!take_number(io, &len) || !take_char(io, ':') || len > io->len)) {
        return false;
    }
    *out_text = (Str){io->p, len};
    *io = (Str){io->p + len, io->len - len};
    return true;
}

static Status damaged(Ctx *cx)
{
    return err_set(cx->err, ST_CORRUPTED, "partition bound does not fit the partition key");
}

static Status decode_values(Ctx *cx, Arena *a, const CatPartitioning *p, Str *io, PartitionBound *bound)
{
    FnCtx fx = {.cx = cx, .arena = cx->arena, .facts = &session_facts_default};
    BoundKind kind = BOUND_NULL;
    Str text = {0};
    for (Str rest = *io; take_item(&rest, &kind, &text);) {
        bound->n_values++;
    }
    const bool is_range = bound->strategy == PARTITION_RANGE;
    if (is_range ? bound->n_values != 2u * p->key.n_keys : bound->n_values == 0) {
        return damaged(cx);
    }
    bound->values = ARENA_ARRAY(a, BoundValue, bound->n_values);
    if (bound->values == NULL) {
        return ctx_nomem(cx, bound->n_values * sizeof *bound->values);
    }
    for (uint32_t i = 0; i < bound->n_values && take_item(io, &kind, &text); i++) {
        bound->values[i].kind = kind;
        if (kind == BOUND_VALUE) {
            /* A value may point into the text that it was read from. */
            const char *kept = type_of_value(p, i)->phys == P_STR ? arena_strndup(a, text.p, text.len) : text.p;
            TRY(kept != NULL ? type_in(&fx, type_of_value(p, i), (Str){kept, text.len}, a, &bound->values[i].value)
                             : ctx_nomem(cx, text.len));
        } else if (is_range == (kind == BOUND_NULL)) {
            return damaged(cx);
        }
    }
    return ST_OK;
}

Status partition_bound_decode(Ctx *cx, Arena *a, const CatPartitioning *p, Str text, PartitionBound *out)
{
    if (!partition_bound_is_encoded(text)) {
        return damaged(cx);
    }
    PartitionBound bound = {.strategy = text.p[sizeof mark - 1]};
    Str rest = {text.p + sizeof mark, text.len - sizeof mark};
    bool sound = bound.strategy == p->strategy || bound.strategy == PARTITION_DEFAULT;
    if (sound && bound.strategy == PARTITION_HASH) {
        sound = take_char(&rest, ' ') && take_number(&rest, &bound.modulus) && take_char(&rest, ' ') &&
                take_number(&rest, &bound.remainder) && bound.remainder < bound.modulus;
    } else if (sound && bound.strategy != PARTITION_DEFAULT) {
        TRY(decode_values(cx, a, p, &rest, &bound));
    }
    if (!sound || rest.len != 1) {
        return damaged(cx);
    }
    *out = bound;
    return ST_OK;
}

/* ---- SQL ---- */

/* Would the lexer read the text as a constant of the type? */
static bool needs_no_quotes(Oid type, Str text)
{
    if (text.len == 0 || !ascii_digit(text.p[0])) {
        return false;
    }
    return type == OID_INT4 || (type == OID_NUMERIC && memchr(text.p, '.', text.len) != NULL);
}

static Status put_value(FnCtx *fx, const ValueType *type, const BoundValue *value, StrBuf *out)
{
    static const char *const words[] = {
        [BOUND_MINVALUE] = "MINVALUE", [BOUND_MAXVALUE] = "MAXVALUE", [BOUND_NULL] = "NULL"};
    StrBuf text;
    if (value->kind != BOUND_VALUE || type->oid == OID_BOOL) {
        strbuf_puts(out, value->kind != BOUND_VALUE ? words[value->kind] : value->value.b ? "true" : "false");
        return ST_OK;
    }
    strbuf_init(&text, fx->cx->budget);
    const Status st = type_out(fx, type, &value->value, &text);
    const char *quote = needs_no_quotes(type->oid, strbuf_str(&text)) ? "" : "'";
    strbuf_puts(out, quote);
    for (size_t i = 0; i < text.len; i++) {
        strbuf_append(out, text.p[i] == '\'' ? "''" : &text.p[i], text.p[i] == '\'' ? 2 : 1);
    }
    strbuf_puts(out, quote);
    out->failed |= text.failed;
    strbuf_done(&text);
    return st;
}

Status partition_bound_text(FnCtx *fx, const CatPartitioning *p, const PartitionBound *bound, StrBuf *out)
{
    const bool is_range = bound->strategy == PARTITION_RANGE;
    if (bound->strategy == PARTITION_DEFAULT) {
        strbuf_puts(out, "DEFAULT");
    } else if (bound->strategy == PARTITION_HASH) {
        strbuf_printf(out, "FOR VALUES WITH (modulus %u, remainder %u)", bound->modulus, bound->remainder);
    } else {
        strbuf_puts(out, is_range ? "FOR VALUES FROM (" : "FOR VALUES IN (");
        for (uint32_t i = 0; i < bound->n_values; i++) {
            strbuf_puts(out, i == 0 ? "" : is_range && i == p->key.n_keys ? ") TO (" : ", ");
            TRY(put_value(fx, type_of_value(p, i), &bound->values[i], out));
        }
        strbuf_putc(out, ')');
    }
    return out->failed ? ctx_nomem(fx->cx, out->len) : ST_OK;
}
