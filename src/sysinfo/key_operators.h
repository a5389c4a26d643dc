/*
 * sysinfo/key_operators.h: the function that computes pg_constraint.conpfeqop, conppeqop and conffeqop.
 *
 * The operators follow from the types of a foreign key's columns, so they are not stored.
 */
#ifndef RDB_SYSINFO_KEY_OPERATORS_H
#define RDB_SYSINFO_KEY_OPERATORS_H

#include "sysinfo/sysinfo_int.h"

extern const SysList sys_key_operators_list;

#endif
