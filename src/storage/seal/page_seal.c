/*
 * storage/seal/page_seal.c: which bytes of a page are sealed.
 */
#include "storage/seal/page_seal.h"

#include "os/thread.h"

STATIC_ASSERT(sizeof(Seal) == PAGE_TRAILER_BYTES, "on-disk format");

static SealText text_of(uint8_t *page)
{
    const size_t from = offsetof(PageHeader, lsn);
    return (SealText){{(const char *)page + from, PAGE_HEADER_BYTES - from}, page + PAGE_HEADER_BYTES, PAGE_BODY_BYTES};
}

void pages_seal(Keyring *ring, uint8_t *pages, uint32_t n)
{
    uint8_t random[PAGES_SEAL_MAX][SEAL_RANDOM_BYTES];
    Seal seal = {.key_id = keyring_current(ring)};
    ASSERT(n <= PAGES_SEAL_MAX);
    if (seal.key_id != 0) {
        os_random_bytes(random, n * sizeof random[0]);
    }
    for (uint32_t i = 0; i < n; i++) {
        uint8_t *page = pages + (size_t)i * PAGE_BYTES;
        ASSERT_SLOW(page_key_id(page) == 0);
        if (seal.key_id != 0) {
            memcpy(seal.random, random[i], sizeof seal.random);
            keyring_seal(ring, SEAL_PAGE, page_header(page)->id, text_of(page), &seal);
        }
        memcpy(page + PAGE_BODY_END, &seal, sizeof seal);
        page_set_checksum(page);
    }
}

Unsealed page_unseal(Keyring *ring, uint8_t *page)
{
    Seal seal;
    memcpy(&seal, page + PAGE_BODY_END, sizeof seal);
    const Unsealed result = keyring_unseal(ring, SEAL_PAGE, page_header(page)->id, text_of(page), &seal);
    if (result == UNSEALED_OK) {
        memset(page + PAGE_BODY_END, 0, PAGE_TRAILER_BYTES);
    }
    return result;
}
