/*
 * remote/remote_int.h: what the files of the module share. Private.
 */
#ifndef RDB_REMOTE_REMOTE_INT_H
#define RDB_REMOTE_REMOTE_INT_H

#include "base/try.h"
#include "remote/remote.h"

/* Replaces the bytes of the error's texts that are not UTF-8 by question marks. */
void remote_repair_texts(Error *io_error);

#endif
