/*
 * storage/seal/side_seal.c: a sealed side file is the ciphertext, its Seal, and a magic number.
 */
#include "os/thread.h"
#include "storage/seal/encryption.h"

#define SIDE_MAGIC UINT64_C(0x314c414553424452) /* "RDBSEAL1" */

typedef struct Trailer {
    Seal seal;
    uint64_t magic;
} Trailer;
STATIC_ASSERT(sizeof(Trailer) == 40, "on-disk format");

static Seal seal_of(Str content)
{
    Trailer trailer = {0};
    if (content.len >= sizeof trailer) {
        memcpy(&trailer, content.p + content.len - sizeof trailer, sizeof trailer);
    }
    return trailer.magic == SIDE_MAGIC ? trailer.seal : (Seal){0};
}

void side_seal(Keyring *ring, StrBuf *io_content)
{
    Trailer trailer = {.seal.key_id = keyring_current(ring), .magic = SIDE_MAGIC};
    if (trailer.seal.key_id == 0 || io_content->failed) {
        return;
    }
    const SealText text = {.data = (uint8_t *)io_content->p, .len = io_content->len};
    os_random_bytes(trailer.seal.random, sizeof trailer.seal.random);
    keyring_seal(ring, SEAL_SIDE_FILE, 0, text, &trailer.seal);
    strbuf_append(io_content, &trailer, sizeof trailer);
}

uint32_t side_seal_key(Str content)
{
    return seal_of(content).key_id;
}

Unsealed side_unseal(Keyring *ring, StrBuf *io_content)
{
    const Seal seal = seal_of(strbuf_str(io_content));
    if (seal.key_id != 0) {
        io_content->len -= sizeof(Trailer);
        io_content->p[io_content->len] = '\0';
    }
    const SealText text = {.data = (uint8_t *)io_content->p, .len = io_content->len};
    return keyring_unseal(ring, SEAL_SIDE_FILE, 0, text, &seal);
}
