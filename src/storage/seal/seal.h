/*
 * storage/seal/seal.h: authenticated encryption with 24-byte nonces. To *seal* is to encrypt and authenticate.
 *
 * The ciphers are XAES-256-GCM (c2sp.org/XAES-256-GCM) and XChaCha20-Poly1305 (draft-irtf-cfrg-xchacha). Each derives a
 * subkey from the head of the nonce and runs OpenSSL's AES-256-GCM or ChaCha20-Poly1305 with the rest.
 *
 * A nonce is a purpose (4 bytes), a position (8) and 12 random bytes. It has no counter, because crashes, restores and
 * clones of a machine repeat counters and LSNs. For the same reason random bytes are never kept for later: a caller
 * fetches those of one batch of writes and uses them at once.
 */
#ifndef RDB_STORAGE_SEAL_SEAL_H
#define RDB_STORAGE_SEAL_SEAL_H

#include "base/status.h"
#include "base/str.h"

enum { SEAL_KEY_BYTES = 32, SEAL_NONCE_BYTES = 24, SEAL_RANDOM_BYTES = 12, SEAL_TAG_BYTES = 16 };

/* The numbers are stored. */
typedef enum SealCipher { SEAL_AES_256_GCM = 1, SEAL_CHACHA20_POLY1305 = 2 } SealCipher;
/* Returns "aes-256-gcm" or "chacha20-poly1305". */
const char *seal_cipher_name(SealCipher cipher);
/* Parses the name of a cipher, ignoring case. Fails with 22023, naming the choices, if it is unknown. */
STATUS seal_cipher_parse(Str name, Error *err, SealCipher *out_cipher);

/* Keeps the nonces of different kinds of data apart. The numbers are part of the formats. */
typedef enum SealPurpose {
    SEAL_PAGE = 1,        /* position: the page id */
    SEAL_LOG_BLOCK = 2,   /* position: the start LSN */
    SEAL_KEYRING = 3,     /* position: the generation */
    SEAL_WRAPPED_KEY = 4, /* position: 0 */
    SEAL_SIDE_FILE = 5,   /* position: 0 */
    SEAL_VALUE = 6,       /* position: the caller's choice */
} SealPurpose;

typedef struct SealKey {
    SealCipher cipher;
    uint8_t bytes[SEAL_KEY_BYTES];
} SealKey;

/* What is stored beside sealed bytes: the trailer of a page, and what follows the header of a log block. */
typedef struct Seal {
    uint8_t tag[SEAL_TAG_BYTES];
    uint8_t random[SEAL_RANDOM_BYTES];
    uint32_t key_id; /* 0: not sealed */
} Seal;
STATIC_ASSERT(sizeof(Seal) == 32, "on-disk format");

typedef struct SealNonce {
    uint8_t bytes[SEAL_NONCE_BYTES];
} SealNonce;
/* Builds a nonce from its three parts. */
SealNonce seal_nonce(SealPurpose purpose, uint64_t position, const uint8_t random[SEAL_RANDOM_BYTES]);

/* `data` is encrypted or decrypted in place; `clear` is only authenticated. Both are shorter than 2 GB. */
typedef struct SealText {
    Str clear;
    uint8_t *data;
    size_t len;
} SealText;

/* OpenSSL's contexts for both ciphers, made once so that sealing allocates nothing. One thread uses it at a time. */
typedef struct Sealer Sealer;
/* Creates a Sealer. Fails if memory is exhausted or OpenSSL lacks one of the ciphers. */
STATUS sealer_new(Budget *budget, Error *err, Sealer **out_sealer);
/* Wipes and frees a Sealer. NULL is allowed. */
void sealer_free(Sealer *s);

/* Encrypts text.data in place, and computes the tag that authenticates it together with text.clear. */
void sealer_seal(Sealer *s, const SealKey *key, const SealNonce *nonce, SealText text, uint8_t out_tag[SEAL_TAG_BYTES]);
/*
 * Decrypts text.data in place, and verifies the tag. Returns false if the tag is wrong. The data must then not be used.
 */
MUST_CHECK bool sealer_open(Sealer *s, const SealKey *key, const SealNonce *nonce, SealText text,
                            const uint8_t tag[SEAL_TAG_BYTES]);

/* Zeroes a secret in a way that the compiler keeps. */
void seal_wipe(void *p, size_t len);

#endif
