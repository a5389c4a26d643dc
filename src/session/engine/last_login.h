/*
 * session/engine/last_login.h: when each role last logged in. engine_note_login (engine.h) records a login.
 */
#ifndef RDB_SESSION_LAST_LOGIN_H
#define RDB_SESSION_LAST_LOGIN_H

#include "catalog/catalog.h"
#include "os/thread.h"
#include "session/engine/engine.h"

typedef struct LastLogins {
    Mutex mutex;    /* guards `unsaved` */
    U64Map unsaved; /* role -> timestamp that rdb_login does not have yet */
} LastLogins;

/* Initialize an empty table of unsaved login times, and free it. */
void last_logins_init(LastLogins *l, Budget *budget);
void last_logins_done(LastLogins *l);

/* Writes the unsaved login times to rdb_login, and logs a failure. Only one thread may call it at a time. */
void last_logins_save(Engine *e);

/* Sets *out_time to the timestamp of the role's last login, saved or not, or to NULL if it has never logged in. */
STATUS last_login_of(Ctx *cx, Engine *e, CatView *v, Oid role, HeapValue *out_time);

#endif
