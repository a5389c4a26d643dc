/*
 * exec/order_check.c: see order_check.h.
 */
#include "exec/order_check.h"

enum { STRING_BYTES_MAX = 96 }; /* from a longer key on, a row is not compared with the next chunk */

/* One key of the last row of the last chunk. */
typedef struct OrderKey {
    ExprValue value;
    bool is_known, is_null;
    char bytes[STRING_BYTES_MAX] VALUE_ALIGNED;
} OrderKey;

Status order_check_open(Op *op)
{
    op->last_keys = ARENA_ARRAY(op_arena(op), OrderKey, op->node->order.n_checked);
    return op->last_keys != NULL ? ST_OK : ctx_nomem(op->exec->cx, sizeof(OrderKey));
}

/* NULL stands for the value NULL. */
static const void *key_at(const Op *op, uint32_t key, uint32_t i)
{
    const Vector *v = &op->out->columns[op->node->order.checked[key]];
    const uint32_t row = sel_row(op->out->sel, i);
    return vec_is_null(v, row) ? NULL : vec_at(v, row);
}

/* Negative if `a` comes first. */
static int compare(const Physical *node, uint32_t key, const void *a, const void *b)
{
    const PhysicalSortKey *direction = &node->order.directions[key];
    const ValueType *type = &node->types[node->order.checked[key]];
    if (a == NULL || b == NULL) {
        return a == b ? 0 : (a == NULL) == direction->nulls_first ? -1 : 1;
    }
    return direction->descending ? type_cmp(type, b, a) : type_cmp(type, a, b);
}

static bool follows(const Op *op, uint32_t i)
{
    int order = 0;
    for (uint32_t k = 0; k < op->node->order.n_checked && order == 0 && (i > 0 || op->last_keys[k].is_known); k++) {
        const OrderKey *last = &op->last_keys[k];
        const void *before = i > 0 ? key_at(op, k, i - 1) : last->is_null ? NULL : &last->value;
        order = compare(op->node, k, before, key_at(op, k, i));
    }
    return order <= 0;
}

static void remember(OrderKey *key, PhysType phys, const void *value)
{
    const StrView *text = phys == P_STR ? value : NULL;
    key->is_null = value == NULL;
    key->is_known = text == NULL || text->len <= STRING_BYTES_MAX;
    if (text != NULL && key->is_known) {
        memcpy(key->bytes, strview_ptr(text), text->len);
        key->value.str = strview_make(key->bytes, text->len);
    } else if (value != NULL) {
        memcpy(&key->value, value, phys_bytes(phys));
    }
}

bool order_check_output(Op *op)
{
    const PhysicalOrder *order = &op->node->order;
    const uint32_t n = chunk_rows(op->out);
    for (uint32_t i = op->answered ? 0 : 1; i < n; i++) {
        if (!follows(op, i)) {
            return false;
        }
    }
    for (uint32_t k = 0; k < order->n_checked; k++) {
        remember(&op->last_keys[k], (PhysType)op->node->types[order->checked[k]].phys, key_at(op, k, n - 1));
    }
    return true;
}
