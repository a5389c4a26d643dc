/*
 * types/extensions/ltree/path.c: the type ltree, and the functions that take paths apart and join them.
 */
#include "base/minmax.h"
#include "types/extensions/letters.h"
#include "types/extensions/ltree/ltree.h"
#include "types/text/text_format.h"

/* ---- text ---- */

Status ltree_scan_label(WordScanner *s, Str *out)
{
    const char *start = s->rest.p;
    size_t chars = 0;
    for (Str after = s->rest; after.len > 0; s->rest = after, chars++) {
        const uint32_t c = take_char(&after);
        if (c != '_' && !char_is_alnum(c)) {
            break;
        }
        TRY(ctx_work(s->cx, 2));
    }
    if (chars > LTREE_LABEL_CHARS_MAX) {
        const Status st = err_set(s->cx->err, ST_NAME_TOO_LONG, "label string is too long");
        err_detail(s->cx->err, "Label length is %zu, must be at most %d, at character %zu.", chars,
                   LTREE_LABEL_CHARS_MAX, utf8_length(s->text.p, s->text.len - s->rest.len) + 1);
        return st;
    }
    *out = (Str){start, (size_t)(s->rest.p - start)};
    return chars > 0 ? ST_OK : word_syntax_error(s);
}

Status ltree_too_many_levels(Ctx *cx, const char *what, size_t levels)
{
    return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "number of %s (%zu) exceeds the maximum allowed (%d)", what,
                   levels, LTREE_LEVELS_MAX);
}

static Status check_path(Ctx *cx, Str text)
{
    WordScanner s = {cx, "ltree", text, text};
    size_t levels = 0;
    if (text.len == 0) {
        return ST_OK;
    }
    do {
        Str label;
        TRY(ltree_scan_label(&s, &label));
        levels++;
    } while (word_accept(&s, '.'));
    if (s.rest.len > 0) {
        TRY(word_syntax_error(&s));
    }
    return levels <= LTREE_LEVELS_MAX ? ST_OK : ltree_too_many_levels(cx, "ltree labels", levels);
}

static Status input(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t;
    TRY(check_utf8(fx->cx->err, text));
    TRY(check_path(fx->cx, text));
    return heap_str(heap, text.p, text.len, out) ? ST_OK : ctx_nomem(fx->cx, text.len);
}

/* Hash and key are those that compare.c gives a string without zero bytes. */
const TypeOps LTREE_OPS = {.in = input,
                           .recv = versioned_text_recv,
                           .out = stored_text_out,
                           .send = versioned_text_send,
                           .compare = cmp_bytes};

/* ---- parts ---- */

uint32_t ltree_levels(Str path)
{
    uint32_t levels = 0;
    for (; path.len > 0; levels++) {
        (void)take_until(&path, '.');
    }
    return levels;
}

bool ltree_is_ancestor(Str ancestor, Str path)
{
    return ancestor.len == 0 || (path.len >= ancestor.len && memcmp(path.p, ancestor.p, ancestor.len) == 0 &&
                                 (path.len == ancestor.len || path.p[ancestor.len] == '.'));
}

static Str without_levels(Str path, int64_t n)
{
    for (; n > 0 && path.len > 0; n--) {
        (void)take_until(&path, '.');
    }
    return path;
}

static Str first_levels(Str path, int64_t n)
{
    const Str rest = without_levels(path, n);
    return n == 0 ? (Str){path.p, 0} : rest.len == 0 ? path : (Str){path.p, path.len - rest.len - 1};
}

/* The levels from `start`, counted from 0, to before `end`. */
static Status give_levels(RowCall *r, int64_t start, int64_t end)
{
    const Str path = row_str(r, 0);
    if (start < 0 || start >= ltree_levels(path) || end < start) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid positions");
    }
    return row_give(r, first_levels(without_levels(path, start), end - start));
}

ROW_FN(subltree)
{
    return give_levels(r, row_i32(r, 1), row_i32(r, 2));
}

/* As in PostgreSQL, a negative start may go round the path twice. */
ROW_FN(subpath)
{
    const int64_t levels = ltree_levels(row_str(r, 0)), len = r->n_args > 2 ? row_i32(r, 2) : LTREE_LEVELS_MAX;
    int64_t start = row_i32(r, 1);
    start += start < 0 ? levels : 0;
    start += start < 0 ? levels : 0;
    return give_levels(r, start, len < 0 ? levels + len : start + len);
}

ROW_FN(index)
{
    const Str wanted = row_str(r, 1);
    const int64_t levels = ltree_levels(row_str(r, 0)), offset = r->n_args > 2 ? row_i32(r, 2) : 0;
    int64_t at = offset >= 0 ? offset : MAX(levels + offset, 0);
    r->value.i32 = -1;
    for (Str rest = without_levels(row_str(r, 0), at); rest.len > 0 && wanted.len > 0; at++) {
        if (ltree_is_ancestor(wanted, rest)) {
            r->value.i32 = (int32_t)at;
            break;
        }
        (void)take_until(&rest, '.');
        TRY(ctx_work(r->cx, wanted.len));
    }
    return ST_OK;
}

KERNEL1(k_nlevel, StrView, int32_t, r = (int32_t)ltree_levels(strview_str(&a));)

/* Either side may be a text. */
ROW_FN(concat)
{
    const Str a = row_str(r, 0), b = row_str(r, 1);
    for (unsigned i = 0; i < 2; i++) {
        TRY(r->fx->call->args[i].oid == OID_TEXT ? check_path(r->cx, row_str(r, i)) : ST_OK);
    }
    const size_t levels = (size_t)ltree_levels(a) + ltree_levels(b);
    TRY(levels > LTREE_LEVELS_MAX ? ltree_too_many_levels(r->cx, "ltree levels", levels) : ST_OK);
    strbuf_append(&r->text, a.p, a.len);
    strbuf_puts(&r->text, a.len > 0 && b.len > 0 ? "." : "");
    return row_give(r, b);
}

KERNEL_LIST(ltree_path_kernel_list, K("subltree", k_subltree), K("subpath", k_subpath), K("ltree_index", k_index),
            K("nlevel", k_nlevel), K("ltree_concat", k_concat))
