/*
 * session/statement/foreign_import.c: see foreign_import.h.
 */
#include "session/statement/foreign_import.h"

#include "session/core.h"
#include "session/engine/part.h"

Status foreign_importer_of(Session *s, const ForeignServer *server, const ForeignImporter **out_importer)
{
    if (server->handler == NULL) {
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "foreign-data wrapper \"%s\" has no handler",
                       server->wrapper_name);
    }
    for (size_t i = 0; i < s->engine->modules->n_parts; i++) {
        const ForeignImporter *importer = s->engine->modules->parts[i]->foreign_importer;
        if (importer != NULL && strcmp(importer->handler, server->handler) == 0) {
            *out_importer = importer;
            return ST_OK;
        }
    }
    return err_set(&s->error, ST_FDW_NO_SCHEMAS, "foreign-data wrapper \"%s\" does not support IMPORT FOREIGN SCHEMA",
                   server->wrapper_name);
}
