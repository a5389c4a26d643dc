/*
 * sysinfo/encryption.c: rustdb_encrypt, and the row of rustdb_encryption.
 */
#include "storage/seal/encryption.h"

#include "sysinfo/sysinfo_int.h"

SYS_FN(encrypt_all)
{
    uint32_t key_id = 0;
    if (*r->session->read_only) {
        return sys_fail(r, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute rustdb_encrypt() in a read-only transaction");
    }
    TRY(r->session->encrypt(r->session->arg, r->cx, sys_str(r, 0), &key_id));
    r->value.i32 = (int32_t)key_id;
    return ST_OK;
}

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

static Status get_encryption(FnCtx *fx, SrfState *state, const void *const *args)
{
    SysRow r;
    (void)args;
    TRY(sys_begin(fx, &r));
    const EncryptionStatus status = store_encryption(txn_store(catalog_txns(r.view->catalog)));
    const bool has_key = status.keys.key_id != 0;
    const StrView name = view_of(encryption_state_name(status.keys.state));
    const StrView cipher = view_of(has_key ? seal_cipher_name(status.keys.cipher) : "");
    const void *cells[] = {&name, has_key ? &cipher : NULL, has_key ? &status.keys.key_id : NULL, &status.pages_left};
    return srf_add(fx, state, cells);
}

static const KernelDef kernels[] = {SYS("rustdb_encrypt", encrypt_all)};
static const SrfDef srfs[] = {{.fn = 15091, .rows = get_encryption}};
const SysList sys_encryption_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
