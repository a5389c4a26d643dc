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
    Str name, version, comment;
    Oid *required;
    uint32_t n_required;
} ExtensionRow;

/*
 * Inserts the row, with the fixed objects of a built-in extension, and sets io->oid; or changes version, relocatability
 * and prerequisites. The other groups do the same, and get the configuration tables as they are here.
 */
STATUS extension_write_row(Ddl *d, ExtensionRow *io);
/* The other groups' side of that. */
STATUS step_extension_row(Ddl *d);

/* ---- script.c ---- */

/* Runs the script for `version` (see extension_script) as `role`, with the row's schema and prerequisites. */
STATUS extension_run_script(Ddl *d, const ExtensionControl *control, const ExtensionRow *row, Oid role,
                            const char *from);
/* CREATE SCHEMA, for the schema that a control file asks for. */
STATUS extension_create_schema(Ddl *d, const char *name);

/* ---- install.c ---- */

/* 0A000 unless it is built in or has a control file. */
STATUS extension_find_control(Ddl *d, Str name, ExtensionControl *out);

/* ---- ../ddl_extension.c ---- */

/* out_row->values is NULL if no extension of the name is installed. */
STATUS extension_find_row(Ddl *d, Str name, CatRow *out_row);
/* The row of an extension that the current role owns, locked; 42704, 42501. */
STATUS extension_open(Ddl *d, Str name, LockMode mode, CatRow *out_row);

#endif
