/*
 * access/usage.c: sums up the pages of a table or B+tree (usage.h).
 */
#include "access/usage.h"

#include "access/btree/btree_node.h"
#include "access/heap/heap_int.h"
#include "base/try.h"
#include "storage/object/shrink.h"

static Status add_table_page(Ctx *cx, const uint8_t *page, PageUsage *u)
{
    HeapPage p;
    TRY(heap_open(page, NULL, cx->err, &p));
    const uint64_t arrays = heap_head_const(page)->arrays_end - (uint64_t)PAGE_HEADER_BYTES;
    const uint64_t unused_slots = p.capacity > 0 ? arrays * (uint64_t)(p.capacity - p.n_used) / p.capacity : 0;
    const uint64_t free_bytes = p.n_used > 0 ? heap_free_bytes(&p) + unused_slots : PAGE_BODY_BYTES;
    const uint64_t dead_bytes = p.n_used > 0 ? (PAGE_BODY_BYTES - free_bytes) * p.n_deleted / p.n_used : 0;
    u->live += (uint64_t)(p.n_used - p.n_deleted);
    u->live_bytes += PAGE_BODY_BYTES - free_bytes - dead_bytes;
    u->dead += p.n_deleted;
    u->dead_bytes += dead_bytes;
    u->free_bytes += free_bytes;
    return ST_OK;
}

static void add_node(const Node *n, PageId id, uint32_t ordinal, PageUsage *u)
{
    if (n->h.level >= u->root_level) {
        u->root_level = n->h.level;
        u->root_ordinal = ordinal;
    }
    u->free_bytes += node_room(n);
    if (n->h.level > 0) {
        u->inner_pages++;
        return;
    }
    u->leaf_pages++;
    u->empty_leaves += n->h.count == 0;
    u->scattered_leaves += n->h.right != 0 && n->h.right < id.v;
    u->leaf_bytes += NODE_SPACE;
    u->leaf_free_bytes += node_room(n);
    u->live += n->h.count;
    u->live_bytes += node_used(n);
}

static void add_free_page(PageUsage *u)
{
    u->free_pages++;
    u->free_bytes += PAGE_BODY_BYTES;
}

static Status add_page(Ctx *cx, StoreObject *o, uint32_t ordinal, PageUsage *u)
{
    PageId id;
    BufFrame *frame = NULL;
    Node node;
    Status st = object_page_at(o, ordinal, &id) ? object_fix_page(cx, o, id, LATCH_SHARED, &frame) : ST_NOT_FOUND;
    if (st == ST_NOT_FOUND) {
        add_free_page(u);
        return ST_OK;
    }
    TRY(st);
    const uint8_t *page = buf_page(frame);
    const unsigned type = page_header_const(page)->type;
    if (type == PAGE_TABLE) {
        st = add_table_page(cx, page, u);
    } else if (type == PAGE_OVERFLOW || type == PAGE_GROUP) {
        u->live_bytes += PAGE_BODY_BYTES;
    } else if (type == PAGE_INDEX && node_load(page, &node)) {
        add_node(&node, id, ordinal, u);
    } else {
        add_free_page(u);
    }
    buf_unfix(frame);
    return st;
}

Status page_usage(Ctx *cx, StoreObject *o, PageUsage *out_usage)
{
    PageUsage u = {.pages = object_length(o, true)};
    for (uint32_t ordinal = 0; ordinal < u.pages; ordinal++) {
        TRY(ctx_poll(cx));
        TRY(add_page(cx, o, ordinal, &u));
    }
    *out_usage = u;
    return ST_OK;
}
