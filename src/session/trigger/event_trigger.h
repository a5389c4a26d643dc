/*
 * session/trigger/event_trigger.h: fires event triggers around DDL statements and at login.
 *
 * Key idea: no statement reports what it has done. While one runs that an event trigger watches, the catalog tells
 * which objects' rows it writes (CatView.observer), and the command's tag picks those that count.
 */
#ifndef RDB_SESSION_EVENT_TRIGGER_H
#define RDB_SESSION_EVENT_TRIGGER_H

#include "session/services.h"

#define EVENT_COMMAND_START "ddl_command_start"
#define EVENT_COMMAND_END "ddl_command_end"
#define EVENT_SQL_DROP "sql_drop"
#define EVENT_TABLE_REWRITE "table_rewrite"
#define EVENT_LOGIN "login"

typedef enum EventTagKind {
    EVENT_TAG_UNKNOWN,
    EVENT_TAG_SILENT, /* a command that fires no event trigger */
    EVENT_TAG_FIRES
} EventTagKind;

/* Returns whether a command tag, in upper case, fires event triggers, fires none, or is unknown. */
EventTagKind event_tag_kind(const char *tag);

/* Returns whether the command with this tag, in upper case, can fire table_rewrite. */
bool event_tag_rewrites(const char *tag);

/* The values of pg_event_trigger_table_rewrite_reason(). */
typedef enum RewriteReason { REWRITE_PERSISTENCE = 1, REWRITE_DEFAULT = 2, REWRITE_COLUMN = 4 } RewriteReason;

typedef struct EventRun EventRun;

/*
 * Fires the ddl_command_start triggers before a DDL statement, and starts collecting what it does. *out_run is NULL if
 * no event trigger watches it. Otherwise event_triggers_end must follow, even after a failure.
 */
STATUS event_triggers_begin(Session *s, const AstNode *tree, const char *tag, EventRun **out_run);

/*
 * Fires the sql_drop and ddl_command_end triggers if `st`, the DDL statement's status, is ST_OK, and frees the run.
 * Returns `st`, or a trigger's failure.
 */
STATUS event_triggers_end(EventRun *run, Status st);

/*
 * Adds an object that is about to be dropped to pg_event_trigger_dropped_objects(). `original` and `normal` are as in
 * DdlObject.
 */
STATUS event_triggers_note_dropped(Session *s, CatAddress object, bool original, bool normal);

/* Adds a row for this object to pg_event_trigger_ddl_commands(), for a statement that works on many objects. */
STATUS event_triggers_note_command(Session *s, CatAddress object);

/* Returns whether the running DDL statement would fire a trigger on table_rewrite. */
bool event_triggers_watch_rewrites(const Session *s);

/*
 * Fires the table_rewrite triggers before the rows of `table` are written anew, once in a statement for each table and
 * reason. It does nothing for a relation that stores no rows. The triggers may read the table, so its rows must fit
 * its definition.
 */
STATUS event_triggers_before_rewrite(Session *s, const CatRelation *table, RewriteReason reason);

/* Fires the triggers on login in the transaction of the login, and commits it if there are any. */
STATUS event_triggers_login(Session *s);

#endif
