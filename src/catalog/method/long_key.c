/*
 * catalog/method/long_key.c: see long_key.h.
 */
#include "catalog/method/long_key.h"

#include <openssl/sha.h>

#include "base/rng.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/upgrade/features.h"

STATIC_ASSERT(KEY_HEAD_BYTES + SHA256_DIGEST_LENGTH == BTREE_ENTRY_MAX, "on-disk format");

void long_key_cut(StrBuf *io_bytes, size_t at)
{
    unsigned char digest[SHA256_DIGEST_LENGTH] = {0};
    if (!io_bytes->failed && io_bytes->len - at > BTREE_ENTRY_MAX) {
        io_bytes->failed = SHA256((const unsigned char *)io_bytes->p + at, io_bytes->len - at, digest) == NULL;
        io_bytes->len = at + KEY_HEAD_BYTES;
        strbuf_append(io_bytes, digest, sizeof digest);
    }
}

/*
 * A lower bound of the length under pglz and LZ4, from the number of distinct runs of four bytes. A literal takes one
 * byte and adds at most one run. A match takes at least two bytes and adds at most three.
 */
static size_t compressed_bytes_min(const char *p, size_t len)
{
    uint64_t seen[(UINT16_MAX + 1) / 64] = {0};
    size_t n_runs = 0;
    for (size_t i = 0; i + sizeof(uint32_t) <= len; i++) {
        const uint16_t hash = (uint16_t)mix64(load_u32(p + i));
        n_runs += (seen[hash / 64] >> hash % 64 & 1) == 0;
        seen[hash / 64] |= UINT64_C(1) << hash % 64;
    }
    return n_runs * 2 / 3;
}

static bool may_fit_compressed(const CatIndex *x, const HeapValue *values)
{
    enum { POSTGRES_ENTRY_MAX = 2704 };
    size_t bytes = 0;
    for (unsigned i = 0; i < x->n_keys; i++) {
        const Oid type = x->columns[i].type.oid;
        if (values[i].state == HEAP_PRESENT &&
            (type == OID_TEXT || type == OID_VARCHAR || type == OID_BPCHAR || type == OID_BYTEA)) {
            bytes += compressed_bytes_min(heap_view_ptr(&values[i].view), values[i].view.len);
        }
    }
    return bytes <= POSTGRES_ENTRY_MAX;
}

Status long_key_check(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row)
{
    const CatIndex *x = &k->rel->indexes[index];
    const bool is_active = feature_is_active(k->rel->entry->catalog, FEATURE_LONG_KEYS);
    HeapValue values[CAT_INDEX_COLUMNS_MAX];
    CatKeyKind kind = CAT_KEY_ABSENT;
    TRY(catalog_index_values(cx, k, index, row, values, &kind));
    if (kind == CAT_KEY_ABSENT || (is_active && may_fit_compressed(x, values))) {
        return ST_OK;
    }
    StrBuf key;
    strbuf_init(&key, cx->budget);
    for (unsigned i = 0; i < x->n_keys; i++) {
        cat_key_append(&x->columns[i], &values[i], &key);
    }
    Status st = key.failed ? ctx_nomem(cx, key.len) : ST_OK;
    if (st == ST_OK && key.len > BTREE_ENTRY_MAX) {
        st = err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "index row size %zu exceeds the maximum of %d bytes", key.len,
                     BTREE_ENTRY_MAX);
        err_hint(cx->err, "Index \"%s\" takes a longer key only %s. Consider an index on a hash of the value.", x->name,
                 is_active ? "if it compresses well" : "once all nodes are upgraded");
    }
    strbuf_done(&key);
    return st;
}
