/*
 * types/search/query.c: the type tsquery: between the stored form and a tree, the text and binary forms, and its order.
 */
#include "types/search/search.h"

enum { OPERAND_HEAD_BYTES = 5, DISTANCE_BYTES = 3, WIRE_OPERAND = 1, WIRE_OPERATOR = 2, ALL_WEIGHTS = 15 };

Status ts_new_node(FnCtx *fx, TsNode node, const TsNode **out)
{
    TsNode *copy = arena_copy(fx->arena, &node, sizeof node);
    if (copy == NULL) {
        (void)ctx_nomem(fx->cx, sizeof node);
        return ST_OUT_OF_MEMORY;
    }
    *out = copy;
    return ST_OK;
}

Status ts_check_distance(FnCtx *fx, int64_t distance)
{
    return distance >= 0 && distance <= TS_DISTANCE_MAX
               ? ST_OK
               : err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE,
                         "distance in phrase operator must be an integer value between zero and %d inclusive",
                         TS_DISTANCE_MAX);
}

/* ---- stored form ---- */

/* Reads an operand, the kind of an operator, or a distance. */
static TsNode next_item(const char **io_at)
{
    const char *at = *io_at;
    TsNode item = {.kind = (TsKind)at[0]};
    if (item.kind == TS_OPERAND) {
        item.weights = (uint8_t)at[1];
        item.is_prefix = at[2] != 0;
        item.lexeme = (Str){at + OPERAND_HEAD_BYTES, load_u16(at + 3)};
        *io_at += OPERAND_HEAD_BYTES + item.lexeme.len;
    } else if (item.kind == TS_DISTANCE) {
        item.distance = load_u16(at + 1);
        *io_at += DISTANCE_BYTES;
    } else {
        *io_at += 1;
    }
    return item;
}

static Status read_node(FnCtx *fx, const char **io_at, TsQuery *query, const TsNode **out)
{
    TsNode node = next_item(io_at);
    TRY(ts_descend(fx));
    if (node.kind == TS_OPERAND) {
        node.number = query->n_operands++;
        TRY(ts_new_node(fx, node, out));
        query->operands[node.number] = *out;
        return ST_OK;
    }
    TRY(read_node(fx, io_at, query, &node.right));
    TRY(node.kind != TS_NOT ? read_node(fx, io_at, query, &node.left) : ST_OK);
    node.distance = node.kind == TS_PHRASE ? next_item(io_at).distance : 0;
    return ts_new_node(fx, node, out);
}

Status ts_read_query(FnCtx *fx, Str value, TsQuery *out)
{
    const char *at = value.p + TS_HEADER_BYTES;
    *out = (TsQuery){0};
    TRY(ts_alloc(fx, ts_count(value), sizeof(void *), (void *)&out->operands));
    return ts_count(value) > 0 ? read_node(fx, &at, out, &out->root) : ST_OK;
}

typedef struct Writer {
    StrBuf bytes;
    uint32_t n_nodes;
    size_t text_bytes;
} Writer;

static Status write_node(FnCtx *fx, const TsNode *node, Writer *w)
{
    char item[OPERAND_HEAD_BYTES] = {(char)node->kind, (char)node->weights, (char)node->is_prefix};
    TRY(ts_descend(fx));
    w->n_nodes++;
    if (node->kind == TS_OPERAND) {
        if (node->lexeme.len > TS_LEXEME_BYTES_MAX || w->text_bytes >= TS_TEXT_BYTES_MAX) {
            return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "%s in tsquery",
                           node->lexeme.len > TS_LEXEME_BYTES_MAX ? "word is too long" : "value is too big");
        }
        w->text_bytes += node->lexeme.len + 1;
        store_u16(item + 3, (uint16_t)node->lexeme.len);
        strbuf_append(&w->bytes, item, sizeof item);
        strbuf_append(&w->bytes, node->lexeme.p, node->lexeme.len);
        return ST_OK;
    }
    strbuf_putc(&w->bytes, item[0]);
    TRY(write_node(fx, node->right, w));
    TRY(node->kind != TS_NOT ? write_node(fx, node->left, w) : ST_OK);
    if (node->kind == TS_PHRASE) {
        item[0] = TS_DISTANCE;
        store_u16(item + 1, node->distance);
        strbuf_append(&w->bytes, item, DISTANCE_BYTES);
    }
    return ST_OK;
}

Status ts_make_query(FnCtx *fx, const TsNode *root, Str *out)
{
    Writer w = {0};
    char *value = NULL;
    strbuf_init(&w.bytes, fx->cx->budget);
    Status st = root != NULL ? write_node(fx, root, &w) : ST_OK;
    st = st == ST_OK && w.bytes.failed ? ctx_nomem(fx->cx, 0) : st;
    st = st == ST_OK ? ts_alloc(fx, TS_HEADER_BYTES + w.bytes.len, 1, (void *)&value) : st;
    if (value != NULL) {
        store_u32(value, w.n_nodes);
        memcpy(value + TS_HEADER_BYTES, w.bytes.p, w.bytes.len);
        *out = (Str){value, TS_HEADER_BYTES + w.bytes.len};
    }
    strbuf_done(&w.bytes);
    return st;
}

/* ---- text ---- */

static void put_operand(const TsNode *node, StrBuf *out)
{
    ts_put_lexeme(node->lexeme, out);
    strbuf_puts(out, node->is_prefix ? ":*" : node->weights != 0 ? ":" : "");
    for (int weight = 3; weight >= 0; weight--) {
        if (node->weights >> weight & 1) {
            strbuf_putc(out, (char)('D' - weight));
        }
    }
}

/* In parentheses, if the node binds less tightly than `least`. */
static Status put_node(FnCtx *fx, const TsNode *node, int least, StrBuf *out)
{
    static const int PRECEDENCE[] = {[TS_OR] = 1, [TS_AND] = 2, [TS_PHRASE] = 3, [TS_NOT] = 4};
    static const char *const SIGNS[] = {[TS_OR] = " | ", [TS_AND] = " & ", [TS_PHRASE] = " <-> ", [TS_NOT] = "!"};
    const int own = PRECEDENCE[node->kind];
    TRY(ts_descend(fx));
    if (node->kind == TS_OPERAND) {
        put_operand(node, out);
        return ST_OK;
    }
    strbuf_puts(out, own < least ? "( " : "");
    TRY(node->kind != TS_NOT ? put_node(fx, node->left, own, out) : ST_OK);
    if (node->kind == TS_PHRASE && node->distance != 1) {
        strbuf_printf(out, " <%d> ", node->distance);
    } else {
        strbuf_puts(out, SIGNS[node->kind]);
    }
    TRY(put_node(fx, node->right, own + (node->kind == TS_PHRASE), out));
    strbuf_puts(out, own < least ? " )" : "");
    return ST_OK;
}

Status ts_put_query(FnCtx *fx, const TsNode *root, StrBuf *out)
{
    TRY(root != NULL ? put_node(fx, root, 0, out) : ST_OK);
    return out->failed ? ctx_nomem(fx->cx, 0) : ST_OK;
}

static Status parse(FnCtx *fx, Str text, Str *out)
{
    return ts_parse_query(&(TsCall){.fx = fx}, NULL, TS_SYNTAX_OPERATORS, text, out);
}

static Status query_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value)
{
    (void)t;
    return ts_input(fx, parse, text, heap, out_value);
}

/* Writes the tree of a value with `put`. The tree has an arena of its own, since `put` may use that of the caller. */
static Status output(FnCtx *fx, Str value, Status (*put)(FnCtx *fx, const TsNode *root, StrBuf *out), StrBuf *out)
{
    enum { TREE_BYTES = 1024 };
    Arena tree;
    FnCtx own = *fx;
    TsQuery query;
    arena_init(&tree, fx->cx->budget, TREE_BYTES);
    own.arena = &tree;
    Status st = ts_read_query(&own, value, &query);
    st = st == ST_OK && query.root != NULL ? put(fx, query.root, out) : st;
    arena_done(&tree);
    return st == ST_OK && out->failed ? ctx_nomem(fx->cx, 0) : st;
}

static Status query_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    return output(fx, strview_str(value), ts_put_query, sb);
}

/* ---- binary form ---- */

static Status malformed(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "malformed tsquery");
}

static Status receive_node(FnCtx *fx, Str *io_bytes, const TsNode **out)
{
    uint32_t type = 0, first = 0, second = 0;
    TRY(ts_descend(fx));
    TRY(ts_receive_number(fx, io_bytes, 1, &type));
    TRY(ts_receive_number(fx, io_bytes, 1, &first));
    if (type == WIRE_OPERAND && first <= ALL_WEIGHTS) {
        TRY(ts_receive_number(fx, io_bytes, 1, &second));
        TsNode node = {.weights = (uint8_t)first, .is_prefix = second != 0};
        TRY(ts_receive_lexeme(fx, io_bytes, &node.lexeme));
        return ts_new_node(fx, node, out);
    }
    if (type != WIRE_OPERATOR || first < TS_NOT || first > TS_PHRASE) {
        return malformed(fx);
    }
    TRY(first == TS_PHRASE ? ts_receive_number(fx, io_bytes, 2, &second) : ST_OK);
    TRY(ts_check_distance(fx, second));
    TsNode node = {.kind = (TsKind)first, .distance = (uint16_t)second};
    TRY(receive_node(fx, io_bytes, &node.right));
    TRY(first != TS_NOT ? receive_node(fx, io_bytes, &node.left) : ST_OK);
    return ts_new_node(fx, node, out);
}

static Status receive(FnCtx *fx, Str bytes, Str *out)
{
    const TsNode *root = NULL;
    uint32_t n = 0;
    TRY(ts_receive_number(fx, &bytes, 4, &n));
    TRY(n > 0 ? receive_node(fx, &bytes, &root) : ST_OK);
    TRY(recv_size(fx->cx->err, bytes, 0));
    TRY(ts_make_query(fx, root, out));
    ASSERT(out->p != NULL);
    return ts_count(*out) == n ? ST_OK : malformed(fx);
}

static Status query_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out_value)
{
    (void)t;
    return ts_input(fx, receive, bytes, heap, out_value);
}

static Status send_node(FnCtx *fx, const TsNode *node, StrBuf *out)
{
    TRY(ts_descend(fx));
    if (node->kind == TS_OPERAND) {
        strbuf_append(out, (const uint8_t[]){WIRE_OPERAND, node->weights, node->is_prefix}, 3);
        return ts_send_lexeme(fx, node->lexeme, out);
    }
    strbuf_append(out, (const uint8_t[]){WIRE_OPERATOR, (uint8_t)node->kind}, 2);
    if (node->kind == TS_PHRASE) {
        put_be16(out, node->distance);
    }
    TRY(send_node(fx, node->right, out));
    return node->kind != TS_NOT ? send_node(fx, node->left, out) : ST_OK;
}

static Status query_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    put_be32(sb, ts_count(strview_str(value)));
    return output(fx, strview_str(value), send_node, sb);
}

/* ---- order ---- */

/* As in PostgreSQL, weights and the mark of a prefix do not count, and the sizes are compared first. */
static uint64_t size_rank(Str query)
{
    uint64_t bytes = 0;
    for (const char *at = query.p + TS_HEADER_BYTES; at < query.p + query.len;) {
        const TsNode item = next_item(&at);
        bytes += item.lexeme.len + (item.kind == TS_OPERAND);
    }
    return (uint64_t)ts_count(query) << 32 | bytes;
}

/* It uses the table of the reflected CRC-32, but shifts to the left. */
uint32_t ts_checksum(Str lexeme)
{
    const uint32_t polynomial = 0xedb88320;
    uint32_t sum = UINT32_MAX;
    for (size_t i = 0; i < lexeme.len; i++) {
        uint32_t entry = sum >> 24 ^ (uint8_t)lexeme.p[i];
        for (int bit = 0; bit < 8; bit++) {
            entry = entry >> 1 ^ (entry & 1 ? polynomial : 0);
        }
        sum = entry ^ sum << 8;
    }
    return ~sum;
}

/* Kinds, distances and checksums, which are signed, all descend. */
static uint64_t item_rank(const TsNode *item)
{
    const uint32_t detail = item->kind == TS_OPERAND ? ts_checksum(item->lexeme) ^ 1u << 31 : item->distance;
    return ~((uint64_t)item->kind << 32 | detail);
}

static int query_compare(const ValueType *t, const void *left, const void *right)
{
    const Str a = strview_str(left), b = strview_str(right);
    const uint64_t size_a = size_rank(a), size_b = size_rank(b);
    int order = (size_a > size_b) - (size_a < size_b);
    (void)t;
    for (const char *p = a.p + TS_HEADER_BYTES, *q = b.p + TS_HEADER_BYTES; order == 0 && p < a.p + a.len;) {
        const TsNode x = next_item(&p), y = next_item(&q);
        const uint64_t rank_x = item_rank(&x), rank_y = item_rank(&y);
        order = (rank_x > rank_y) - (rank_x < rank_y);
        order = order == 0 && x.kind == TS_OPERAND ? str_cmp(x.lexeme, y.lexeme) : order;
    }
    return (order > 0) - (order < 0);
}

static uint64_t query_hash(const ValueType *t, const void *value)
{
    const Str query = strview_str(value);
    uint64_t hash = ts_count(query);
    (void)t;
    for (const char *at = query.p + TS_HEADER_BYTES; at < query.p + query.len;) {
        const TsNode item = next_item(&at);
        hash = ts_hash_bytes(hash + item.kind + item.distance, item.kind == TS_OPERAND ? item.lexeme : STR_LIT(""));
    }
    return hash;
}

static void query_key(const ValueType *t, const void *value, StrBuf *out)
{
    const Str query = strview_str(value);
    (void)t;
    put_be64(out, size_rank(query));
    for (const char *at = query.p + TS_HEADER_BYTES; at < query.p + query.len;) {
        const TsNode item = next_item(&at);
        put_be64(out, item_rank(&item));
        if (item.kind == TS_OPERAND) {
            strbuf_append(out, item.lexeme.p, item.lexeme.len);
            strbuf_putc(out, '\0');
        }
    }
}

const TypeOps TSQUERY_OPS = {.in = query_in,
                             .recv = query_recv,
                             .out = query_out,
                             .send = query_send,
                             .compare = query_compare,
                             .hash = query_hash,
                             .key = query_key};
