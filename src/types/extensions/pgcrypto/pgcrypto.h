/*
 * types/extensions/pgcrypto/pgcrypto.h: ciphers for the files of pgcrypto. Private.
 *
 * OpenSSL does the work. Long inputs go to it in pieces, with a poll after each. Every failure clears OpenSSL's queue of
 * errors, which the thread shares with TLS.
 */
#ifndef RDB_TYPES_EXTENSIONS_PGCRYPTO_H
#define RDB_TYPES_EXTENSIONS_PGCRYPTO_H

#include "types/extensions/row.h"
#include "types/srf.h"
#include "types/text/digest.h"

enum { CIPHER_KEY_BYTES_MAX = 56, CIPHER_BLOCK_BYTES_MAX = 16 };

typedef struct CipherRun {
    const char *name; /* OpenSSL's, such as "AES-128-CBC" */
    bool encrypts;
    bool pads; /* as PKCS #7 */
    Str key;   /* of a length that the cipher takes */
    Str iv;    /* cut or filled with zeros to the length of a block */
} CipherRun;
/* The result is in r->arena. Fails with 39000 for a cipher that cannot be loaded, or for bad padding. */
STATUS cipher_run(RowCall *r, const CipherRun *run, Str data, Str *out);

/* Clears OpenSSL's error queue and fails with `message` and 39000 (external_routine_invocation_exception), which
 * pgcrypto uses for nearly all failures. */
Status crypto_fail(Ctx *cx, const char *message);

/* Returns whether `word` equals `name`, ignoring ASCII case. */
static inline bool is_named(Str word, const char *name)
{
    return str_eq_ascii_nocase(word, str_from(name));
}

/* armor.c */
Status armor_headers_rows(FnCtx *fx, SrfState *state, const void *const *values);

#endif
