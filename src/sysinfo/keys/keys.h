/*
 * sysinfo/keys/keys.h: the SQL functions of named keys (docs/secure/KEYS.md). Private to sysinfo.
 */
#ifndef RDB_SYSINFO_KEYS_KEYS_H
#define RDB_SYSINFO_KEYS_KEYS_H

#include "catalog/rights/named_key.h"
#include "sysinfo/sysinfo_int.h"

extern const SysList sys_manage_keys_list; /* manage.c */
extern const SysList sys_seal_values_list; /* values.c */

/* Looks up the key called `name`. Fails with 42704 if there is none. */
STATUS sys_find_named_key(const SysRow *r, Str name, CatNamedKey *out_key);

#endif
