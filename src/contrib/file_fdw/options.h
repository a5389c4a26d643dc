/*
 * contrib/file_fdw/options.h: the options of file_fdw, and who may set them. Private.
 *
 * The right to name a file is checked whenever a table's options change. Reading then takes only SELECT on the table.
 */
#ifndef RDB_CONTRIB_FILE_FDW_OPTIONS_H
#define RDB_CONTRIB_FILE_FDW_OPTIONS_H

#include "catalog/objects/foreign.h"
#include "contrib/contrib.h"

/* Copies those of a table's options that are options of COPY into `arena`. */
STATUS file_fdw_format(Ctx *cx, Arena *arena, ForeignOptions options, ForeignOptions *out_format);
/* Finds the file's name among a table's options. Fails with HV002 if there is none. */
STATUS file_fdw_path(Error *err, ForeignOptions options, const char **out_path);

/* Registers the kernel file_fdw_validator. It is a STEP_REGISTER. */
STATUS file_fdw_register_validator(Ctx *cx, Engine *e);

#endif
