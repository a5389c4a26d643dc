/*
 * access/long/long_compress.c: compressing long values block by block, and restoring them.
 */
#include "access/long/long_compress.h"

#include <lz4.h>
#include <string.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "base/try.h"

enum { LENGTH_BYTES = 4, VALUE_BYTES_MIN = 128, ENTROPY_BYTES_MIN = 4096 };
static const uint32_t BY_ZSTD = UINT32_C(1) << 31;

static uint32_t block_len(size_t value_len, size_t at)
{
    return value_len - at < LONG_BLOCK_BYTES ? (uint32_t)(value_len - at) : LONG_BLOCK_BYTES;
}

static size_t worth_storing(size_t len)
{
    return len - len / 8;
}

/* Compresses a block that LZ4 has left at `stored` bytes again. Returns its length word; `to` changes only if it is a quarter smaller. */
static uint32_t compress_harder(Budget *budget, const char *block, uint32_t len, char *to, uint32_t stored)
{
    const size_t capacity = stored - stored / 4;
    char *other = mem_alloc(budget, capacity);
    if (other == NULL) {
        return stored;
    }
    const size_t n = ZSTD_compress(other, capacity, block, len, 1);
    if (!ZSTD_isError(n)) {
        memcpy(to, other, n);
    }
    mem_free(budget, other, capacity);
    return ZSTD_isError(n) ? stored : (uint32_t)n | BY_ZSTD;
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
    } else if (len >= ENTROPY_BYTES_MIN && stored > len / 2) {
        stored = compress_harder(c->budget, block, len, to, stored);
    }
    store_u32(c->bytes + c->len, stored);
    c->len += LENGTH_BYTES + (stored & ~BY_ZSTD);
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

static Status restore_block(Ctx *cx, const char *bytes, uint32_t stored, bool by_zstd, uint32_t len, char *out)
{
    if (by_zstd) {
        const size_t n = ZSTD_decompress(out, len, bytes, stored);
        if (ZSTD_getErrorCode(n) == ZSTD_error_memory_allocation) {
            return ctx_nomem(cx, len);
        }
        return n == len ? ST_OK : ST_NOT_FOUND;
    }
    if (stored == len) {
        memcpy(out, bytes, len);
        return ST_OK;
    }
    return LZ4_decompress_safe(bytes, out, (int)stored, (int)len) == (int)len ? ST_OK : ST_NOT_FOUND;
}

Status long_decompress(Ctx *cx, LongSource *source, void *arg, uint32_t stored_len, uint32_t value_len, uint32_t wanted,
                       char *out)
{
    uint32_t offset = 0;
    for (uint32_t at = 0; at < wanted; at += LONG_BLOCK_BYTES) {
        const uint32_t len = block_len(value_len, at);
        const char *bytes = NULL;
        if (stored_len - offset < LENGTH_BYTES) {
            return ST_NOT_FOUND;
        }
        TRY(source(cx, arg, offset, LENGTH_BYTES, &bytes));
        const bool by_zstd = (load_u32(bytes) & BY_ZSTD) != 0;
        const uint32_t stored = load_u32(bytes) & ~BY_ZSTD;
        offset += LENGTH_BYTES;
        if (stored == 0 || stored > len || stored > stored_len - offset) {
            return ST_NOT_FOUND;
        }
        TRY(source(cx, arg, offset, stored, &bytes));
        offset += stored;
        TRY(restore_block(cx, bytes, stored, by_zstd, len, out + at));
    }
    return offset == stored_len || wanted < value_len ? ST_OK : ST_NOT_FOUND;
}
