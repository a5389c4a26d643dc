/*
 * session/statement/script.h: runs SQL inside a definition, such as the script of an extension that it installs.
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
/* Runs definitions on behalf of the running one, with its role and settings. Each reaches the other groups by itself. */
STATUS script_run_nested(Session *s, Str text);
/* Runs one statement that the engine has written, with parameters, as the current role, and drops its rows. */
STATUS script_run_own(Session *s, Str text, const ExprParam *params, uint32_t n_params);

/* Resolves the setting extension_directory to a path in cx->arena. *out_path is NULL if the setting is empty. */
STATUS script_directory(Session *s, Ctx *cx, const char **out_path);

#endif
