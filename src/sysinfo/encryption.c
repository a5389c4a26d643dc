/*
 * sysinfo/encryption.c: rustdb_encrypt.
 */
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

static const KernelDef kernels[] = {SYS("rustdb_encrypt", encrypt_all)};
const SysList sys_encryption_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
