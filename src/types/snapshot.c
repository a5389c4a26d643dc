/*
 * types/snapshot.c: the types pg_snapshot and txid_snapshot (see snapshot.h).
 */
#include "types/snapshot.h"

#include <inttypes.h>

#include "base/try.h"
#include "types/kernels.h"
#include "types/srf_rows.h"

enum { COUNT_BYTES = 4, ID_BYTES = 8 };
enum { XMIN, XMAX, FIRST_RUNNING }; /* places among the ids */

static uint32_t ids_in(Str value)
{
    return (uint32_t)((value.len - COUNT_BYTES) / ID_BYTES);
}

static uint64_t id_at(Str value, uint32_t place)
{
    return load_be64(value.p + COUNT_BYTES + (size_t)place * ID_BYTES);
}

Status snapshot_value(Ctx *cx, uint64_t xmin, uint64_t xmax, const uint64_t *running, uint32_t n, Arena *heap,
                      StrView *out_value)
{
    const size_t len = COUNT_BYTES + ((size_t)n + FIRST_RUNNING) * ID_BYTES;
    char *p = len <= VALUE_BYTES_MAX ? heap_bytes(heap, len) : NULL;
    if (p == NULL) {
        return ctx_nomem(cx, len);
    }
    store_be32(p, n);
    for (size_t i = 0; i < (size_t)n + FIRST_RUNNING; i++) {
        store_be64(p + COUNT_BYTES + i * ID_BYTES, i == XMIN ? xmin : i == XMAX ? xmax : running[i - FIRST_RUNNING]);
    }
    *out_value = strview_make(p, (uint32_t)len);
    return ST_OK;
}

/* Removes duplicates of running ids; false if the ids are no snapshot. */
static bool normalize(uint64_t *ids, uint32_t *io_n)
{
    uint32_t kept = FIRST_RUNNING;
    if (*io_n < FIRST_RUNNING || (uint32_t)ids[XMIN] == 0 || (uint32_t)ids[XMAX] == 0 || ids[XMAX] < ids[XMIN]) {
        return false;
    }
    for (uint32_t i = FIRST_RUNNING; i < *io_n; i++) {
        const uint64_t last = kept > FIRST_RUNNING ? ids[kept - 1] : 0;
        if (ids[i] < ids[XMIN] || ids[i] >= ids[XMAX] || ids[i] < last) {
            return false;
        }
        if (ids[i] != last) {
            ids[kept++] = ids[i];
        }
    }
    *io_n = kept;
    return true;
}

/* Reads "xmin:xmax:id,id"; `out_ids` has room for an id in every second character. */
static bool read_ids(Str text, uint64_t *out_ids, uint32_t *out_n)
{
    *out_n = 0;
    for (size_t at = 0; at < text.len; at++) {
        const size_t start = at;
        uint64_t id = 0;
        for (; at < text.len && ascii_digit(text.p[at]); at++) {
            if (__builtin_mul_overflow(id, 10u, &id) || __builtin_add_overflow(id, (unsigned)(text.p[at] - '0'), &id)) {
                return false;
            }
        }
        const bool is_bound = *out_n < FIRST_RUNNING;
        if (at == start || (at < text.len ? text.p[at] != (is_bound ? ':' : ',') : is_bound)) {
            return false;
        }
        out_ids[(*out_n)++] = id;
    }
    return true;
}

static Status snapshot_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value)
{
    (void)t;
    uint64_t *ids = ARENA_ARRAY(fx->arena, uint64_t, text.len / 2 + FIRST_RUNNING);
    uint32_t n = 0;
    TRY(ids != NULL ? ST_OK : ctx_nomem(fx->cx, text.len));
    if (!read_ids(text, ids, &n) || !normalize(ids, &n)) {
        return err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION,
                       "invalid input syntax for type pg_snapshot: \"%.*s\"", (int)text.len, text.p);
    }
    return snapshot_value(fx->cx, ids[XMIN], ids[XMAX], ids + FIRST_RUNNING, n - FIRST_RUNNING, heap, out_value);
}

static Status snapshot_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out_value)
{
    (void)t;
    const size_t claimed = bytes.len >= COUNT_BYTES ? load_be32(bytes.p) : 0;
    TRY(recv_size(fx->cx->err, bytes, COUNT_BYTES + (claimed + FIRST_RUNNING) * ID_BYTES));
    uint32_t n = ids_in(bytes);
    uint64_t *ids = ARENA_ARRAY(fx->arena, uint64_t, n);
    TRY(ids != NULL ? ST_OK : ctx_nomem(fx->cx, bytes.len));
    for (uint32_t i = 0; i < n; i++) {
        ids[i] = id_at(bytes, i);
    }
    if (!normalize(ids, &n)) {
        return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid external pg_snapshot data");
    }
    return snapshot_value(fx->cx, ids[XMIN], ids[XMAX], ids + FIRST_RUNNING, n - FIRST_RUNNING, heap, out_value);
}

static Status snapshot_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)fx;
    (void)t;
    const Str s = strview_str(value);
    strbuf_printf(sb, "%" PRIu64 ":%" PRIu64 ":", id_at(s, XMIN), id_at(s, XMAX));
    for (uint32_t i = FIRST_RUNNING; i < ids_in(s); i++) {
        strbuf_printf(sb, "%s%" PRIu64, i > FIRST_RUNNING ? "," : "", id_at(s, i));
    }
    return ST_OK;
}

static Status snapshot_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)fx;
    (void)t;
    const Str s = strview_str(value);
    strbuf_append(sb, s.p, s.len);
    return ST_OK;
}

const TypeOps SNAPSHOT_OPS = {.in = snapshot_in, .recv = snapshot_recv, .out = snapshot_out, .send = snapshot_send};

static bool is_visible(uint64_t id, Str snapshot)
{
    for (uint32_t i = FIRST_RUNNING; i < ids_in(snapshot); i++) {
        if (id_at(snapshot, i) >= id) {
            return id_at(snapshot, i) != id;
        }
    }
    return id < id_at(snapshot, XMAX);
}

KERNEL1(k_xmin, StrView, uint64_t, r = id_at(strview_str(&a), XMIN);)
KERNEL1(k_xmax, StrView, uint64_t, r = id_at(strview_str(&a), XMAX);)
KERNEL2(k_visible, uint64_t, StrView, uint8_t, r = is_visible(a, strview_str(&b));)

Status snapshot_running_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    const Str s = strview_str(values[0]);
    for (uint32_t i = FIRST_RUNNING; i < ids_in(s); i++) {
        const uint64_t id = id_at(s, i);
        TRY(srf_add(fx, state, (const void *[]){&id}));
    }
    return ST_OK;
}

KERNEL_LIST(snapshot_kernel_list, K("pg_snapshot_xmin", k_xmin), K("pg_snapshot_xmax", k_xmax),
            K("pg_visible_in_snapshot", k_visible))
