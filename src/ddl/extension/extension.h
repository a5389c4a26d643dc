/*
 * ddl/extension/extension.h: what the statements about extensions share. Private to ddl.
 */
#ifndef RDB_DDL_EXTENSION_H
#define RDB_DDL_EXTENSION_H

#include "catalog/extension/available.h"
#include "ddl/object_class.h"

/* ---- row.c ---- */

/* An extension's row of pg_extension, and what it depends on. */
typedef struct ExtensionRow {
    Oid oid; /* 0: it is to be inserted */
    Oid owner, schema;
    bool is_relocatable;
    bool adds_supplement; /* writing the row also adds the functions of a built-in extension's supplement */
    bool hides_built_in;  /* it comes from files, although a built-in extension has its name */
    Str name, version, comment;
    Oid *required;
    uint32_t n_required;
} ExtensionRow;

/*
 * Inserts the row, with the fixed objects of a built-in extension, and sets io->oid; or changes version, relocatability
 * and prerequisites. The other groups do the same, and get the configuration tables as they are here.
 */
STATUS extension_write_row(Ddl *d, ExtensionRow *io);

/* Replays extension_write_row in another group. */
STATUS step_extension_row(Ddl *d);

/* ---- script.c ---- */

/* Runs the script for `version` (see extension_script) as `role`, with the row's schema and prerequisites. */
STATUS extension_run_script(Ddl *d, const ExtensionControl *control, const ExtensionRow *row, Oid role,
                            const char *from);

/* Runs the script of a built-in extension's supplement in the same way. */
STATUS extension_run_supplement(Ddl *d, const ExtensionControl *control, const ExtensionRow *row, Oid role);

/*
 * Drops an existing routine whose signature a new one is about to take, if a later release has added it to an
 * extension and the current role owns that extension. Fails with 2BP01 if an object uses the routine.
 */
STATUS extension_displace_routine(Ddl *d, Oid routine, Str name, bool *out_is_gone);

/* Creates the schema that a control file asks for, as the current role. */
STATUS extension_create_schema(Ddl *d, const char *name);

/* ---- install.c ---- */

/* Finds the control data of an extension. Fails with 0A000 unless it is built in or has a control file. */
STATUS extension_find_control(Ddl *d, Str name, ExtensionControl *out);

/* ---- ../ddl_extension.c ---- */

/* Looks up an installed extension's row of pg_extension. out_row->values is NULL if there is none. */
STATUS extension_find_row(Ddl *d, Str name, CatRow *out_row);

/*
 * Locks an extension and returns its row. Fails with 42704 if it is not installed, and with 42501 unless the current
 * role owns it.
 */
STATUS extension_open(Ddl *d, Str name, LockMode mode, CatRow *out_row);

/* Returns whether one of PostgreSQL 13 to 18 can install this version of an extension that has had several. */
bool extension_version_is_shipped(const char *extension, const char *version);

#endif
