/*
 * types/io_functions.h: the input, output and send functions of the built-in types, for SQL that calls them by name: textin(int4out(1)).
 */
#ifndef RDB_TYPES_IO_FUNCTIONS_H
#define RDB_TYPES_IO_FUNCTIONS_H

#include "types/func.h"

/* NULL: it is no such function. */
const KernelDef *io_function_kernel(const FnRow *fn);
const KernelDef *io_input_kernel(Oid type); /* A cast through text has its flags. */

#endif
