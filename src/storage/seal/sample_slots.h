/*
 * storage/seal/sample_slots.h: the side files "samples/0", "samples/1" and so on, whose content belongs to monitor/samples.
 *
 * They stay while the data key changes, so a conversion seals them again. Backups and copies of a node leave them out.
 */
#ifndef RDB_STORAGE_SEAL_SAMPLE_SLOTS_H
#define RDB_STORAGE_SEAL_SAMPLE_SLOTS_H

#include "base/str.h"
#include "storage/storage.h"

#define SAMPLE_DIRECTORY "samples"
enum { SAMPLE_SLOTS = 7 * 24 + 1, SAMPLE_SLOT_BYTES_MAX = 512 * 1024 };

/*
 * Replaces *out with the decrypted content of a slot's file, and takes no lock. Returns ST_END if the slot is empty.
 * Fails with ST_CORRUPTED if it cannot be decrypted.
 */
STATUS sample_slot_read(Ctx *cx, Store *s, uint32_t slot, StrBuf *out);
/* Encrypts the content in place, and replaces the slot's file with it atomically and durably. */
STATUS sample_slot_write(Ctx *cx, Store *s, uint32_t slot, StrBuf *io_content);
/* Removes the slot's file. A failure is ignored. */
void sample_slot_remove(Store *s, uint32_t slot);

#endif
