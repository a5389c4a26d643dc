/*
 * types/opclass/keys.c: collecting the keys of a value (see opclass.h).
 */
#include "base/rng.h"
#include "types/opclass/opclass.h"

void index_keys_init(IndexKeys *keys, Budget *budget)
{
    *keys = (IndexKeys){.spans = {.budget = budget}};
    strbuf_init(&keys->bytes, budget);
}

void index_keys_reset(IndexKeys *keys)
{
    strbuf_reset(&keys->bytes);
    keys->spans.n = 0;
}

void index_keys_done(IndexKeys *keys)
{
    strbuf_done(&keys->bytes);
    VEC_DONE(&keys->spans);
}

uint64_t index_hash(uint64_t seed, Str bytes)
{
    uint64_t hash = seed + bytes.len * SPLITMIX_STEP;
    size_t at = 0;
    for (; at + 8 < bytes.len; at += 8) {
        hash = mix64(hash ^ load_u64(bytes.p + at));
    }
    return mix64(bytes.len > 0 ? hash ^ load_few(bytes.p + at, bytes.len - at) : hash);
}

void index_key_cut(StrBuf *bytes, size_t at)
{
    if (bytes->failed || bytes->len - at <= INDEX_KEY_BYTES) {
        return;
    }
    const uint64_t hash = index_hash(0, (Str){bytes->p + at, bytes->len - at});
    bytes->len = at + INDEX_KEY_BYTES;
    strbuf_append(bytes, &hash, sizeof hash);
}

static size_t begin_key(IndexKeys *keys)
{
    const size_t at = keys->bytes.len;
    if (keys->head.len > 0) {
        strbuf_append(&keys->bytes, keys->head.p, keys->head.len);
    }
    return at;
}

static void end_key(IndexKeys *keys, size_t at)
{
    index_key_cut(&keys->bytes, at + keys->head.len);
    const IndexKeySpan span = {at, (uint32_t)(keys->bytes.len - at)};
    keys->bytes.failed = keys->bytes.failed || !VEC_PUSH(&keys->spans, span);
}

void index_keys_add(IndexKeys *keys, Str key)
{
    const size_t at = begin_key(keys);
    if (key.len > 0) {
        strbuf_append(&keys->bytes, key.p, key.len);
    }
    end_key(keys, at);
}

void index_keys_add_value(IndexKeys *keys, const ValueType *t, const void *value)
{
    const size_t at = begin_key(keys);
    type_key(t, value, &keys->bytes);
    end_key(keys, at);
}
