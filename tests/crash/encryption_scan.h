/*
 * A look at every byte that an encrypted store has on its disk.
 */
#ifndef RDB_TESTS_ENCRYPTION_SCAN_H
#define RDB_TESTS_ENCRYPTION_SCAN_H

#include "os/file.h"

/*
 * Aborts if the data file, the doublewrite area or a segment holds anything that is clear, or sealed with another data key
 * than `key_id`. It does not ask the store what is in use.
 */
void scan_for_older_bytes(Vfs *vfs, uint32_t key_id);

#endif
