/*
 * types/io_functions.h: the input, output and send functions of the built-in types, for SQL that calls them by name: textin(int4out(1)).
 */
#ifndef RDB_TYPES_IO_FUNCTIONS_H
#define RDB_TYPES_IO_FUNCTIONS_H

#include "types/func.h"

/* Returns the kernel for `fn` if it is the input, output or send function of a built-in type, and otherwise NULL. */
const KernelDef *io_function_kernel(const FnRow *fn);
/* Returns the kernel that parses text as a value of the type. Its flags say whether parsing can read the clock, as for
 * 'now'. An I/O conversion cast has the same flags. */
const KernelDef *io_input_kernel(Oid type);

#endif
