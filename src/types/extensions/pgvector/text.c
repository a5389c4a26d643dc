/*
 * types/extensions/pgvector/text.c: the text forms "[1,0,2]" and, of a sparse value, "{1:1,3:2}/3".
 */
#include <math.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "base/try.h"
#include "base/work.h"
#include "types/extensions/pgvector/embedding.h"
#include "types/text/text_format.h"

typedef struct Element {
    int32_t index;
    float value;
} Element;

typedef struct Reader {
    Ctx *cx;
    Oid type;
    Str text;
    const char *at, *end;
    Arena scratch;
    size_t elements_max; /* that a text of this length can have */
} Reader;

static Status refuse(const Reader *r, const char *detail)
{
    TRY(check_utf8(r->cx->err, r->text));
    const Status st = err_set(r->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type %s: \"%.*s\"",
                              embedding_type_name(r->type), (int)r->text.len, r->text.p);
    if (detail != NULL) {
        err_detail(r->cx->err, "%s", detail);
    }
    return st;
}

/* Returns whether anything follows. */
static inline bool skip_spaces(Reader *r)
{
    while (r->at < r->end && ascii_space(*r->at)) {
        r->at++;
    }
    return r->at < r->end;
}

static inline bool accept(Reader *r, char c)
{
    if (!skip_spaces(r) || *r->at != c) {
        return false;
    }
    r->at++;
    return true;
}

static inline Status read_value(Reader *r, float *out)
{
    bool is_out_of_range;
    (void)skip_spaces(r);
    const char *start = r->at;
    r->at += float4_scan((Str){start, (size_t)(r->end - start)}, out, &is_out_of_range);
    if (r->at == start) {
        return refuse(r, NULL);
    }
    if (LIKELY(!is_out_of_range && fabsf(*out) < HALF_OVERFLOW)) {
        return ST_OK;
    }
    if (is_out_of_range ? isinf(*out) || r->type == OID_SPARSEVEC : r->type == OID_HALFVEC && isfinite(*out)) {
        return err_set(r->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "\"%.*s\" is out of range for type %s",
                       (int)(r->at - start), start, embedding_type_name(r->type));
    }
    return embedding_check_element(r->cx->err, r->type, *out);
}

static Status read_dense(Reader *r, Embedding *out)
{
    float *values = ARENA_ARRAY(&r->scratch, float, r->elements_max);
    uint32_t n = 0;
    TRY(values != NULL ? ST_OK : ctx_nomem(r->cx, r->elements_max * sizeof *values));
    TRY(accept(r, '[') ? ST_OK : refuse(r, "Vector contents must start with \"[\"."));
    TRY(accept(r, ']') ? embedding_check_dimensions(r->cx->err, r->type, 0, -1) : ST_OK);
    do {
        TRY(n < EMBEDDING_ELEMENTS_MAX ? read_value(r, &values[n++])
                                       : embedding_check_count(r->cx->err, r->type, n + 1));
    } while (accept(r, ','));
    TRY(accept(r, ']') ? ST_OK : refuse(r, NULL));
    *out = embedding_of_floats(values, n);
    return skip_spaces(r) ? refuse(r, "Junk after closing right brace.") : ST_OK;
}

/* A size beyond INT32_MAX is read as that. */
static Status read_integer(Reader *r, int32_t *out)
{
    const bool is_negative = accept(r, '-');
    int64_t size = 0;
    (void)(is_negative || accept(r, '+'));
    const char *start = r->at;
    for (; r->at < r->end && *r->at >= '0' && *r->at <= '9'; r->at++) {
        size = size * 10 + (*r->at - '0');
        size = MIN(size, INT32_MAX);
    }
    *out = (int32_t)(is_negative ? -size : size);
    return r->at > start ? ST_OK : refuse(r, NULL);
}

/* Reads up to the closing brace, and leaves zeros out. */
static Status read_elements(Reader *r, Element *out_elements, uint32_t *out_n)
{
    int64_t n_read = 0;
    do {
        Element e = {0};
        TRY(embedding_check_count(r->cx->err, r->type, ++n_read));
        TRY(read_integer(r, &e.index));
        TRY(accept(r, ':') ? read_value(r, &e.value) : refuse(r, NULL));
        if (e.value != 0) {
            out_elements[(*out_n)++] = e;
        }
    } while (accept(r, ','));
    return accept(r, '}') ? ST_OK : refuse(r, NULL);
}

static int by_index(const void *left, const void *right)
{
    const Element *a = left, *b = right;
    return (a->index > b->index) - (a->index < b->index);
}

static Status read_sparse(Reader *r, Embedding *out)
{
    Element *elements = ARENA_ARRAY(&r->scratch, Element, r->elements_max);
    uint32_t *words = ARENA_ARRAY(&r->scratch, uint32_t, 2 * r->elements_max), n = 0;
    int32_t dimensions = 0;
    if (elements == NULL || words == NULL) {
        return ctx_nomem(r->cx, r->elements_max * sizeof *elements);
    }
    TRY(accept(r, '{') ? ST_OK : refuse(r, "Vector contents must start with \"{\"."));
    TRY(accept(r, '}') ? ST_OK : read_elements(r, elements, &n));
    TRY(accept(r, '/') ? read_integer(r, &dimensions) : refuse(r, "Unexpected end of input."));
    TRY(skip_spaces(r) ? refuse(r, "Junk after closing.") : ST_OK);
    qsort(elements, n, sizeof *elements, by_index);
    for (uint32_t i = 0; i < n; i++) {
        words[i] = (uint32_t)elements[i].index - 1;
        words[n + i] = load_u32(&elements[i].value);
    }
    *out = (Embedding){OID_SPARSEVEC, dimensions > 0 ? (uint32_t)dimensions : 0, n, words + n, words};
    return ST_OK;
}

Status embedding_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value)
{
    enum { SCRATCH_CHUNK_BYTES = 1024 };
    Reader r = {.cx = fx->cx, .type = t->oid, .text = text, .at = text.p, .end = text.p + text.len};
    Embedding e = {0};
    r.elements_max = text.len / 2 < EMBEDDING_ELEMENTS_MAX ? text.len / 2 + 1 : EMBEDDING_ELEMENTS_MAX;
    arena_init(&r.scratch, fx->cx->budget, SCRATCH_CHUNK_BYTES);
    Status st = t->oid == OID_SPARSEVEC ? read_sparse(&r, &e) : read_dense(&r, &e);
    st = st == ST_OK ? embedding_store(fx->cx, &e, t->oid, t->typmod, heap, out_value) : st;
    arena_done(&r.scratch);
    return st;
}

/* As in pgvector, the digits do not depend on extra_float_digits. */
Status embedding_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    const Embedding e = embedding_of(t->oid, strview_str(value));
    strbuf_putc(sb, e.indices != NULL ? '{' : '[');
    for (uint32_t i = 0; i < e.n; i++) {
        char text[FLOAT_TEXT_BYTES];
        if (i > 0) {
            strbuf_putc(sb, ',');
        }
        if (e.indices != NULL) {
            strbuf_append(sb, text, int8_text(embedding_index(&e, i) + 1, text));
            strbuf_putc(sb, ':');
        }
        strbuf_append(sb, text, float4_text(embedding_value(&e, i), 1, text));
    }
    if (e.indices != NULL) {
        strbuf_printf(sb, "}/%u", e.dimensions);
    } else {
        strbuf_putc(sb, ']');
    }
    return ctx_work(fx->cx, (size_t)e.n * FLOAT_TEXT_BYTES);
}
