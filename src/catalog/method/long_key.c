/*
 * catalog/method/long_key.c: see long_key.h.
 */
#include "catalog/method/long_key.h"

#include <openssl/sha.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/toast.h"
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

static bool may_fit_compressed(const CatIndex *x, const HeapValue *values)
{
    enum { POSTGRES_ENTRY_MAX = 2704 };
    size_t bytes = 0;
    for (unsigned i = 0; i < x->n_keys; i++) {
        if (values[i].state == HEAP_PRESENT && toast_has_same_bytes(x->columns[i].type.oid)) {
            bytes += toast_bytes_min(cat_get_str(&values[i]), POSTGRES_ENTRY_MAX);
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
