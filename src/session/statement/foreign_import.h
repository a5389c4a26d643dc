/*
 * session/statement/foreign_import.h: what a foreign-data wrapper does for IMPORT FOREIGN SCHEMA.
 *
 * An importer is the `foreign_importer` of an EnginePart. It runs on the session's thread, so cx->session is set.
 */
#ifndef RDB_SESSION_STATEMENT_FOREIGN_IMPORT_H
#define RDB_SESSION_STATEMENT_FOREIGN_IMPORT_H

#include "catalog/objects/foreign.h"
#include "session/services.h"

/* A foreign table to create. */
typedef struct ForeignImported {
    const struct ForeignImported *next;
    const char *name;
    const char *definition; /* what follows the name in CREATE FOREIGN TABLE */
} ForeignImported;

typedef struct ForeignImporter {
    const char *handler; /* the symbol of its wrapper's handler function */
    /* Lists the tables that the statement asks for, in `arena`. */
    Status (*describe)(Ctx *cx, Arena *arena, const ForeignServer *server, const AstImportSchemaStmt *request,
                       const ForeignImported **out_first);
} ForeignImporter;

/* Finds the importer of a server. Fails with 55000 if its wrapper has no handler, and with HV00P if it cannot import. */
STATUS foreign_importer_of(Session *s, const ForeignServer *server, const ForeignImporter **out_importer);

#endif
