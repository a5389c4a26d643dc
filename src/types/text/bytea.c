/*
 * types/text/bytea.c: digests of bytea.
 */
#include <openssl/evp.h>

#include "types/text/text_part.h"

/* ---- digests ---- */

static Status digest(FnCtx *fx, Arena *heap, const EVP_MD *kind, Str s, StrView *out)
{
    unsigned char bytes[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    Status st = ST_OK;
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    bool ok = hash != NULL && EVP_DigestInit_ex(hash, kind, NULL) == 1;
    while (ok && st == ST_OK && s.len > 0) {
        Str piece = next_piece(&s);
        ok = EVP_DigestUpdate(hash, piece.p, piece.len) == 1;
        st = ctx_work(fx->cx, piece.len);
    }
    ok = ok && EVP_DigestFinal_ex(hash, bytes, &n) == 1;
    EVP_MD_CTX_free(hash);
    if (st != ST_OK) {
        return st;
    }
    if (!ok) {
        return err_set(fx->cx->err, ST_INTERNAL, "could not compute %s hash", EVP_MD_get0_name(kind));
    }
    return heap_str(heap, (const char *)bytes, n, out) ? ST_OK : ctx_nomem(fx->cx, n);
}
KERNEL1(k_sha224, StrView, StrView, FAIL_IF(digest(fx, &out->heap, EVP_sha224(), STR(a), &r));)
KERNEL1(k_sha256, StrView, StrView, FAIL_IF(digest(fx, &out->heap, EVP_sha256(), STR(a), &r));)
KERNEL1(k_sha384, StrView, StrView, FAIL_IF(digest(fx, &out->heap, EVP_sha384(), STR(a), &r));)
KERNEL1(k_sha512, StrView, StrView, FAIL_IF(digest(fx, &out->heap, EVP_sha512(), STR(a), &r));)

KERNEL1(
    k_bit_count, StrView, int64_t, const char *p = strview_ptr(&a);
    for (uint32_t k = 0; k < a.len; k++) { r += (int64_t)__builtin_popcount((uint8_t)p[k]); })

KERNEL_LIST(bytea_kernel_list, K("sha224_bytea", k_sha224), K("sha256_bytea", k_sha256), K("sha384_bytea", k_sha384),
            K("sha512_bytea", k_sha512), K("bytea_bit_count", k_bit_count))
