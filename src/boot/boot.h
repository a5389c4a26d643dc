/*
 * boot/boot.h: opening an engine with all modules of the product.
 */
#ifndef RDB_BOOT_BOOT_H
#define RDB_BOOT_BOOT_H

#include "session/engine/engine.h"

/* Recovers if need be (with progress in the log). Errors name the directory and say what to do. */
STATUS engine_open(const EngineOptions *o, Error *err, Engine **out_engine);

#endif
