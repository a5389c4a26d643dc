/*
 * access/long_compress.c: compressing long values block by block, and restoring them.
 */
#include "access/long_compress.h"

#include <lz4.h>
#include <string.h>

#include "base/try.h"

enum { LENGTH_BYTES = 4, VALUE_BYTES_MIN = 128 };

static uint32_t block_len(size_t value_len, size_t at)
{
    return value_len - at < LONG_BLOCK_BYTES ? (uint32_t)(value_len - at) : LONG_BLOCK_BYTES;
}

static size_t worth_storing(size_t len)
{
    return len - len / 8;
}

/* False if the block does not fit the capacity. */
static bool append_block(LongCompressed *c, const char *block, uint32_t len)
{
    if (c->capacity - c->len <= LENGTH_BYTES) {
        return false;
    }
    const size_t room = c->capacity - c->len - LENGTH_BYTES;
    char *to = c->bytes + c->len + LENGTH_BYTES;
    uint32_t stored = (uint32_t)LZ4_compress_default(block, to, (int)len, (int)(room < len ? room : len - 1));
    if (stored == 0 && room < len) {
        return false;
    }
    if (stored == 0) {
        memcpy(to, block, len);
        stored = len;
    }
    store_u32(c->bytes + c->len, stored);
    c->len += LENGTH_BYTES + stored;
    return true;
}

/* Tries the first `len` bytes of the value; c->bytes is NULL afterwards if they are not worth it. */
static Status compress_prefix(Ctx *cx, const char *value, size_t len, LongCompressed *c)
{
    c->capacity = worth_storing(len);
    c->bytes = mem_alloc(c->budget, c->capacity);
    for (size_t at = 0; c->bytes != NULL && at < len; at += LONG_BLOCK_BYTES) {
        TRY(at > 0 ? ctx_poll(cx) : ST_OK);
        if (!append_block(c, value + at, block_len(len, at))) {
            long_compressed_done(c);
        }
    }
    return ST_OK;
}

Status long_compress(Ctx *cx, Str value, LongCompressed *out)
{
    enum { SAMPLED_BYTES_MIN = 16 * LONG_BLOCK_BYTES };
    *out = (LongCompressed){.budget = cx->budget};
    if (value.len < VALUE_BYTES_MIN) {
        return ST_OK;
    }
    /* A large image or archive shows in its first block that the memory and the time would be wasted. */
    if (value.len >= SAMPLED_BYTES_MIN) {
        TRY(compress_prefix(cx, value.p, LONG_BLOCK_BYTES, out));
        if (out->bytes == NULL) {
            return ST_OK;
        }
        long_compressed_done(out);
    }
    return compress_prefix(cx, value.p, value.len, out);
}

void long_compressed_done(LongCompressed *c)
{
    if (c->bytes != NULL) {
        mem_free(c->budget, c->bytes, c->capacity);
    }
    *c = (LongCompressed){.budget = c->budget};
}

Status long_decompress(Ctx *cx, LongSource *source, void *arg, uint32_t stored_len, uint32_t value_len, char *out)
{
    uint32_t offset = 0;
    for (uint32_t at = 0; at < value_len; at += LONG_BLOCK_BYTES) {
        const uint32_t len = block_len(value_len, at);
        const char *bytes = NULL;
        if (stored_len - offset < LENGTH_BYTES) {
            return ST_NOT_FOUND;
        }
        TRY(source(cx, arg, offset, LENGTH_BYTES, &bytes));
        const uint32_t stored = load_u32(bytes);
        offset += LENGTH_BYTES;
        if (stored == 0 || stored > len || stored > stored_len - offset) {
            return ST_NOT_FOUND;
        }
        TRY(source(cx, arg, offset, stored, &bytes));
        offset += stored;
        if (stored == len) {
            memcpy(out + at, bytes, len);
        } else if (LZ4_decompress_safe(bytes, out + at, (int)stored, (int)len) != (int)len) {
            return ST_NOT_FOUND;
        }
    }
    return offset == stored_len ? ST_OK : ST_NOT_FOUND;
}
