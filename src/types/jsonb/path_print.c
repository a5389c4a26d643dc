/*
 * types/jsonb/path_print.c: the canonical text of a path, and the type jsonpath.
 *
 * The text is what is stored, so it must parse to the same tree: an operator with an accessor behind it always has
 * its parentheses.
 */
#include "os/thread.h"
#include "types/json/json.h"
#include "types/jsonb/path.h"
#include "types/text/text_format.h"

enum { PRECEDENCE_MAX = 6, PARSER_ARENA_BYTES = 4096 };

static Status put_chain(FnCtx *fx, const PathNode *node, bool parenthesized, StrBuf *out);

static int precedence(PathOp op)
{
    if (op <= PATH_STARTS_WITH) {
        return op == PATH_OR ? 0 : op == PATH_AND ? 1 : 2;
    }
    if (op < PATH_ADD || op > PATH_MINUS) {
        return PRECEDENCE_MAX;
    }
    return op <= PATH_SUBTRACT ? 3 : op <= PATH_MODULO ? 4 : 5;
}

static Status put_operand(FnCtx *fx, const PathNode *of, const PathNode *operand, StrBuf *out)
{
    return put_chain(fx, operand, precedence(operand->op) <= precedence(of->op), out);
}

static Status put_between(FnCtx *fx, const char *before, const PathNode *node, const char *after, StrBuf *out)
{
    strbuf_puts(out, before);
    TRY(put_chain(fx, node, false, out));
    strbuf_puts(out, after);
    return ST_OK;
}

static Status put_pattern(FnCtx *fx, const PathNode *node, StrBuf *out)
{
    TRY(put_operand(fx, node, node->left, out));
    strbuf_puts(out, " like_regex ");
    json_put_string(node->text, out);
    if (node->flags != 0) {
        strbuf_puts(out, " flag \"");
        for (unsigned i = 0; i < sizeof LIKE_LETTERS - 1; i++) {
            strbuf_append(out, &LIKE_LETTERS[i], node->flags >> i & 1);
        }
        strbuf_putc(out, '"');
    }
    return ST_OK;
}

static Status put_subscripts(FnCtx *fx, const PathNode *node, StrBuf *out)
{
    for (const PathNode *range = node->left; range != NULL; range = range->next) {
        TRY(put_between(fx, range == node->left ? "[" : ",", range->left, "", out));
        TRY(range->right != NULL ? put_between(fx, " to ", range->right, "", out) : ST_OK);
    }
    strbuf_putc(out, ']');
    return ST_OK;
}

static void put_level(const char *before, uint32_t level, StrBuf *out)
{
    strbuf_puts(out, before);
    if (level == PATH_LEVEL_LAST) {
        strbuf_puts(out, "last");
    } else {
        strbuf_printf(out, "%u", level);
    }
}

static void put_descendants(const PathNode *node, StrBuf *out)
{
    strbuf_puts(out, ".**");
    if (node->first != 0 || node->last != PATH_LEVEL_LAST) {
        put_level("{", node->first, out);
        if (node->last != node->first) {
            put_level(" to ", node->last, out);
        }
        strbuf_putc(out, '}');
    }
}

static Status put_operator(FnCtx *fx, const PathNode *node, StrBuf *out)
{
    if (node->right == NULL) {
        strbuf_puts(out, path_op_name(node->op));
        return put_operand(fx, node, node->left, out);
    }
    TRY(put_operand(fx, node, node->left, out));
    strbuf_printf(out, " %s ", path_op_name(node->op));
    return put_operand(fx, node, node->right, out);
}

static Status put_node(FnCtx *fx, const PathNode *node, StrBuf *out)
{
    static const char *const fixed[PATH_OPS] = {
        [PATH_ROOT] = "$", [PATH_CURRENT] = "@", [PATH_LAST] = "last", [PATH_ANY_KEY] = ".*", [PATH_ANY_INDEX] = "[*]"};
    switch (node->op) {
    case PATH_LIKE_REGEX: return put_pattern(fx, node, out);
    case PATH_NOT: return put_between(fx, "!(", node->left, ")", out);
    case PATH_IS_UNKNOWN: return put_between(fx, "(", node->left, ") is unknown", out);
    case PATH_EXISTS: return put_between(fx, "exists (", node->left, ")", out);
    case PATH_FILTER: return put_between(fx, "?(", node->left, ")", out);
    case PATH_LITERAL: return jsonb_put(fx, node->text, false, out);
    case PATH_INDEXES: return put_subscripts(fx, node, out);
    case PATH_DESCENDANTS: put_descendants(node, out); return ST_OK;
    case PATH_VARIABLE:
    case PATH_KEY:
        strbuf_putc(out, node->op == PATH_KEY ? '.' : '$');
        json_put_string(node->text, out);
        return ST_OK;
    default: break;
    }
    if (node->op <= PATH_MINUS) {
        return put_operator(fx, node, out);
    }
    if (fixed[node->op] != NULL) {
        strbuf_puts(out, fixed[node->op]);
        return ST_OK;
    }
    strbuf_printf(out, ".%s(", path_op_name(node->op));
    for (unsigned i = 0; i < node->n_modifiers; i++) {
        strbuf_printf(out, "%s%d", i > 0 ? "," : "", node->modifiers[i]);
    }
    if (node->text.p != NULL) {
        json_put_string(node->text, out);
    }
    strbuf_putc(out, ')');
    return ST_OK;
}

static bool needs_parentheses(const PathNode *node, bool wanted)
{
    if (node->op == PATH_LITERAL) {
        return node->next != NULL && jsonb_is_number(node->text);
    }
    const bool has_its_own = node->op >= PATH_NOT && node->op <= PATH_EXISTS;
    return node->op <= PATH_MINUS && (node->next != NULL || (wanted && !has_its_own));
}

static Status put_chain(FnCtx *fx, const PathNode *node, bool parenthesized, StrBuf *out)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    for (; node != NULL; node = node->next) {
        const bool parentheses = needs_parentheses(node, parenthesized);
        strbuf_append(out, "(", parentheses);
        TRY(put_node(fx, node, out));
        strbuf_append(out, ")", parentheses);
        TRY(ctx_work(fx->cx, WORK_NODE));
    }
    return ST_OK;
}

Status path_print(FnCtx *fx, const Path *path, StrBuf *out)
{
    strbuf_puts(out, path->is_strict ? "strict " : "");
    TRY(put_chain(fx, path->chain, true, out));
    return out->failed ? ctx_nomem(fx->cx, out->len) : ST_OK;
}

/* ---- the type ---- */

static Status input(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value)
{
    Arena nodes;
    StrBuf canonical;
    Path path;
    FnCtx own = *fx;
    (void)t;
    TRY(check_utf8(fx->cx->err, text));
    arena_init(&nodes, fx->cx->budget, PARSER_ARENA_BYTES);
    strbuf_init(&canonical, fx->cx->budget);
    own.arena = &nodes;
    Status st = path_parse(&own, text, &path);
    st = st == ST_OK ? path_print(&own, &path, &canonical) : st;
    if (st == ST_OK && !heap_str(heap, canonical.p, canonical.len, out_value)) {
        st = ctx_nomem(fx->cx, canonical.len);
    }
    path_done(&path);
    strbuf_done(&canonical);
    arena_done(&nodes);
    return st;
}

static Status output(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)fx;
    (void)t;
    strbuf_append(sb, strview_ptr(value), ((const StrView *)value)->len);
    return ST_OK;
}

const TypeOps JSONPATH_OPS = {.in = input, .recv = versioned_text_recv, .out = output, .send = versioned_text_send};
