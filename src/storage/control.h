/*
 * storage/control.h: reading the control file without a store.
 */
#ifndef RDB_STORAGE_CONTROL_H
#define RDB_STORAGE_CONTROL_H

#include "storage/storage_int.h"

/*
 * Reads the newer valid one of the two copies in the control file. Fails with ST_CORRUPTED if neither is valid, and
 * with 0A000 for an unsupported format.
 */
STATUS control_load(Ctx *cx, File *file, Control *out_control);

#endif
