/*
 * types/text/bytea.c: digests of bytea.
 */
#include <openssl/err.h>
#include <openssl/evp.h>

#include "base/try.h"
#include "types/text/digest.h"
#include "types/text/text_part.h"

/* ---- digests ---- */

STATIC_ASSERT(DIGEST_BYTES_MAX >= EVP_MAX_MD_SIZE, "a Digest holds every hash");

Status digest_unknown(Ctx *cx, const char *algorithm)
{
    ERR_clear_error();
    return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "Cannot use \"%s\": No such hash algorithm", algorithm);
}

static Status run_digest(Ctx *cx, const EVP_MD *kind, const char *name, const Str *parts, size_t n, Digest *out)
{
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    *out = (Digest){.len = 0};
    if (hash == NULL) {
        return ctx_nomem(cx, 0);
    }
    Status st = ST_OK;
    bool ok = kind != NULL && EVP_DigestInit_ex(hash, kind, NULL) == 1;
    for (size_t i = 0; i < n; i++) {
        for (Str rest = parts[i]; ok && st == ST_OK && rest.len > 0;) {
            const Str piece = next_piece(&rest);
            ok = EVP_DigestUpdate(hash, piece.p, piece.len) == 1;
            st = ctx_work(cx, piece.len);
        }
    }
    ok = ok && EVP_DigestFinal_ex(hash, (uint8_t *)out->bytes, &out->len) == 1;
    EVP_MD_CTX_free(hash);
    return st != ST_OK || ok ? st : digest_unknown(cx, name);
}

Status digest_of(Ctx *cx, const char *algorithm, const Str *parts, size_t n, Digest *out)
{
    return run_digest(cx, EVP_get_digestbyname(algorithm), algorithm, parts, n, out);
}

static Status digest(FnCtx *fx, Arena *heap, const EVP_MD *kind, Str s, StrView *out)
{
    Digest d;
    TRY(run_digest(fx->cx, kind, EVP_MD_get0_name(kind), &s, 1, &d));
    return heap_str(heap, d.bytes, d.len, out) ? ST_OK : ctx_nomem(fx->cx, d.len);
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
