/*
 * contrib/postgres_fdw/import.h: describes the tables of a remote schema, for IMPORT FOREIGN SCHEMA. Private.
 */
#ifndef RDB_CONTRIB_POSTGRES_FDW_IMPORT_H
#define RDB_CONTRIB_POSTGRES_FDW_IMPORT_H

#include "session/statement/foreign_import.h"

extern const ForeignImporter POSTGRES_FDW_IMPORTER;

#endif
