/*
 * types/extensions/pgcrypto/pgp.h: OpenPGP messages (RFC 4880). Private.
 *
 * A message is a packet that gives the session key to a password or a public key, then an encrypted packet. That one holds a literal
 * packet with the data, which may stand inside one compressed packet. Nothing nests deeper.
 */
#ifndef RDB_TYPES_EXTENSIONS_PGP_H
#define RDB_TYPES_EXTENSIONS_PGP_H

#include "types/extensions/pgcrypto/pgcrypto.h"

enum {
    PGP_PUBLIC_SESSION_KEY = 1,
    PGP_SESSION_KEY = 3,
    PGP_SECRET_KEY = 5,
    PGP_PUBLIC_KEY = 6,
    PGP_SECRET_SUBKEY = 7,
    PGP_COMPRESSED = 8,
    PGP_ENCRYPTED = 9,
    PGP_MARKER = 10,
    PGP_LITERAL = 11,
    PGP_PUBLIC_SUBKEY = 14,
    PGP_PROTECTED = 18, /* encrypted, with a hash against changes */
};
enum { PGP_UNCOMPRESSED, PGP_ZIP, PGP_ZLIB };
enum { S2K_SIMPLE = 0, S2K_SALTED = 1, S2K_ITERATED = 3, S2K_SALT_BYTES = 8 };
enum { PGP_KEY_BYTES_MAX = 32, PGP_SHA1_BYTES = 20 };
#define PGP_HASH_HEADER "\xd3\x14" /* of the packet that ends protected data */

typedef struct PgpCipher {
    uint8_t id;
    const char *name, *openssl;
    size_t key_bytes, block_bytes;
} PgpCipher;

/* How a password becomes a key (section 3.7). */
typedef struct PgpS2k {
    uint8_t mode;
    uint8_t hash;
    uint8_t count; /* coded */
    char salt[S2K_SALT_BYTES];
} PgpS2k;

typedef struct PgpOptions {
    const PgpCipher *cipher;
    const PgpCipher *s2k_cipher; /* of a separate session key; NULL = `cipher` */
    PgpS2k s2k;                  /* without its salt */
    int compression, compression_level;
    bool converts_crlf, is_unprotected, has_session_key, is_unicode;
} PgpOptions;

typedef struct PgpPacket {
    unsigned tag;
    Str body;
} PgpPacket;

typedef struct PgpSessionKey {
    const PgpCipher *cipher;
    Str key;
} PgpSessionKey;

/* A subkey for encryption. Numbers are big-endian. */
typedef struct PgpKey {
    uint64_t id;
    uint8_t algorithm;
    Str modulus;
    Str base;   /* RSA's public exponent, or ElGamal's generator */
    Str power;  /* ElGamal's public number */
    Str locked; /* what follows these in a secret key; p is NULL in a public one */
    Str secret; /* the secret exponent, once it is unlocked */
} PgpKey;

/* Results are in r->arena, or point into what was given. */

/* ---- pgp.c ---- */

/* Sets *out to the defaults and applies the "name=value, ..." list in argument number `argument`, if the call has it.
 * Fails with 39000 for an invalid option. */
STATUS pgp_options(RowCall *r, unsigned argument, PgpOptions *out);
/* Returns the cipher with this OpenPGP algorithm id, or NULL if it is not supported. */
const PgpCipher *pgp_cipher(unsigned id);
/* Derives a key for `cipher` from a password (string-to-key). Fails with 39000 for an empty password or an unsupported
 * hash. */
STATUS pgp_derive_key(RowCall *r, const PgpS2k *s2k, Str password, const PgpCipher *cipher, Str *out_key);
/* Encrypts or decrypts `data` in CFB mode with a zero IV. With `resynchronizes`, CFB restarts after the random prefix,
 * as PGP_ENCRYPTED requires; `data` must then hold at least a block and two bytes. */
STATUS pgp_cfb(RowCall *r, const PgpCipher *cipher, Str key, bool encrypts, bool resynchronizes, Str data, Str *out);
/* Concatenates the n parts. */
STATUS pgp_join(RowCall *r, const Str *parts, size_t n, Str *out);

/* ---- pgp_packet.c; each pgp_take function takes what it reads off *io ---- */

/* Reports "Wrong key or corrupt data", the one error for both causes, and returns its status. */
Status pgp_corrupt(RowCall *r);
/* Consumes n bytes. Returns false, consuming nothing, if fewer are left. */
bool pgp_take_bytes(Str *io, size_t n, Str *out);
/* Consumes a big-endian number of up to four bytes. Returns false if too few are left. */
bool pgp_take_number(Str *io, size_t bytes, size_t *out);
/* Consumes one packet of the old or the new format, and returns its tag and body. */
STATUS pgp_take_packet(RowCall *r, Str *io, PgpPacket *out);
/* Consumes a cipher id and an S2K specifier, and derives the key from the password with them. */
STATUS pgp_take_password_key(RowCall *r, Str *io, Str password, PgpSessionKey *out);
/* Builds a packet of the new format whose body is `head` followed by `rest`. */
STATUS pgp_make_packet(RowCall *r, unsigned tag, Str head, Str rest, Str *out);

/* ---- pgp_key.c ---- */

/* Finds the one subkey for encryption in an exported key, public or secret. */
STATUS pgp_read_key(RowCall *r, Str exported, PgpKey *out);
/* Sets io->secret from the secret key material, decrypting it with the password if it is protected. Fails for a public
 * key, a wrong password or a bad checksum. */
STATUS pgp_unlock_key(RowCall *r, Str password, PgpKey *io);
/* Returns whether the packet is a public-key encrypted session key for this key id or for the wildcard id 0. */
bool pgp_is_for(const PgpPacket *packet, const PgpKey *key);
/* Encrypts the session key with the public key, and builds the packet that carries it. */
STATUS pgp_seal_session_key(RowCall *r, const PgpKey *key, const PgpSessionKey *session, Str *out_packet);
/* Decrypts the session key in `body`, a packet that pgp_is_for has accepted. The key must be unlocked. */
STATUS pgp_open_session_key(RowCall *r, const PgpKey *key, Str body, PgpSessionKey *out);

#endif
