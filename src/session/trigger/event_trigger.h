/*
 * session/trigger/event_trigger.h: event triggers, which fire around definitions.
 *
 * Key idea: no statement reports what it has done. While one runs that an event trigger watches, the catalog tells which
 * objects' rows it writes (CatView.observer), and the command's tag picks those that count.
 */
#ifndef RDB_SESSION_EVENT_TRIGGER_H
#define RDB_SESSION_EVENT_TRIGGER_H

#include "session/services.h"

#define EVENT_COMMAND_START "ddl_command_start"
#define EVENT_COMMAND_END "ddl_command_end"
#define EVENT_SQL_DROP "sql_drop"
#define EVENT_LOGIN "login"

typedef enum EventTagKind {
    EVENT_TAG_UNKNOWN,
    EVENT_TAG_SILENT, /* a command that fires no event trigger */
    EVENT_TAG_FIRES
} EventTagKind;
/* `tag` is in upper case. */
EventTagKind event_tag_kind(const char *tag);

typedef struct EventRun EventRun;

/*
 * Before a definition: fires ddl_command_start. *out_run is NULL if no event trigger watches it. Otherwise, also after a
 * failure, event_triggers_end must follow.
 */
STATUS event_triggers_begin(Session *s, const AstNode *tree, const char *tag, EventRun **out_run);
/* If `st`, the definition's status, is no failure, fires sql_drop and ddl_command_end. Frees the run. */
STATUS event_triggers_end(EventRun *run, Status st);
/* Before an object is dropped; `original` and `normal` as in DdlObject. */
STATUS event_triggers_note_dropped(Session *s, CatAddress object, bool original, bool normal);
/* For a statement that works on many objects: pg_event_trigger_ddl_commands() gets a row for this one. */
STATUS event_triggers_note_command(Session *s, CatAddress object);
/* Fires the triggers on login in the transaction of the login, and commits it if there are any. */
STATUS event_triggers_login(Session *s);

#endif
