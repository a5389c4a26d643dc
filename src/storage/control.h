/*
 * storage/control.h: reading the control file without a store.
 */
#ifndef RDB_STORAGE_CONTROL_H
#define RDB_STORAGE_CONTROL_H

#include "storage/storage_int.h"

/* The newer valid slot. ST_CORRUPTED; 0A000 for another format. */
STATUS control_load(Ctx *cx, File *file, Control *out_control);

#endif
