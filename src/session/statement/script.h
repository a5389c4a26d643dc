/*
 * session/statement/script.h: runs the script of an extension inside the statement that installs or updates it.
 */
#ifndef RDB_SESSION_STATEMENT_SCRIPT_H
#define RDB_SESSION_STATEMENT_SCRIPT_H

#include "session/services.h"

typedef struct Script {
    const char *file; /* for the context of errors */
    Str text;
    Oid extension;   /* what the statements create becomes its members; 0 = of none */
    Oid role;        /* current_user while they run */
    Str search_path; /* as the setting has it */
} Script;

/*
 * Runs the statements as a DO block would, and drops their rows. Notices are not sent, bodies of functions are not
 * checked, and whatever the script sets ends with it. Each definition in it reaches the other groups by itself.
 */
STATUS script_run(Session *s, const Script *script);

/* Resolves the setting extension_directory to a path in cx->arena. *out_path is NULL if the setting is empty. */
STATUS script_directory(Session *s, Ctx *cx, const char **out_path);

#endif
