/*
 * contrib/postgres_fdw/options.h: the validator of postgres_fdw. Private.
 *
 * The validator has accepted all stored options, unless a superuser has taken it from the wrapper. Booleans are true,
 * false, on or off in any case. strtod reads the costs, fetch_size and batch_size.
 */
#ifndef RDB_CONTRIB_POSTGRES_FDW_OPTIONS_H
#define RDB_CONTRIB_POSTGRES_FDW_OPTIONS_H

#include "contrib/contrib.h"

/* Registers the kernel postgres_fdw_validator. It is a STEP_REGISTER. */
STATUS postgres_fdw_register_validator(Ctx *cx, Engine *e);
/* Returns whether the value of the option `extensions` has this name. */
bool postgres_fdw_lists_extension(const char *list, const char *name);

#endif
