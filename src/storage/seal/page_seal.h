/*
 * storage/seal/page_seal.h: encrypts (*seals*) pages on their way to the disk, and decrypts them on their way back.
 *
 * The body is encrypted, the header is authenticated, and the trailer is the Seal. The checksum is taken afterwards, so
 * torn pages are found, mended and copied without a key. In the buffer pool a page is clear and its trailer is zero.
 */
#ifndef RDB_STORAGE_SEAL_PAGE_SEAL_H
#define RDB_STORAGE_SEAL_PAGE_SEAL_H

#include "storage/page.h"
#include "storage/seal/keyring.h"

enum { PAGES_SEAL_MAX = 256 };

/* Seals `n` adjacent clear pages with the current data key, if there is one, and sets their checksums. */
void pages_seal(Keyring *ring, uint8_t *pages, uint32_t n);
/*
 * Verifies and decrypts a page with a valid checksum, in place. After a failure only its header and trailer are
 * meaningful.
 */
MUST_CHECK Unsealed page_unseal(Keyring *ring, uint8_t *page);

/* Returns the id of the key that a page from the disk is encrypted with, or 0 if it is not encrypted. */
static inline uint32_t page_key_id(const uint8_t *page)
{
    return load_u32(page + PAGE_BODY_END + offsetof(Seal, key_id));
}

#endif
