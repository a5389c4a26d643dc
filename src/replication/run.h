/*
 * replication/run.h: what a replication command implements, and what it may call. A new command is a ReplCommandDef and
 * a row in the table of commands.c.
 *
 *     begin --> step, step, ... --> REPL_DONE --> end
 *                 |   receive, watch                ^
 *                 +------ any failure --------------+
 *
 * All callbacks run on the session's thread, which may be another one each time, and put errors into session->error.
 * Each step does a bounded amount of work. A transaction that a command begins outside of a block is committed after
 * REPL_DONE. statement_timeout does not apply.
 */
#ifndef RDB_REPLICATION_RUN_H
#define RDB_REPLICATION_RUN_H

#include "replication/command.h"
#include "replication/replication.h"
#include "session/services.h"

typedef struct ReplCommandDef {
    const char *tag;     /* of the CommandComplete that follows REPL_DONE */
    bool needs_database; /* 55000 on a physical connection */
    bool is_audited;     /* it is recorded in the class admin before it begins */
    size_t state_bytes;  /* of Replication.state */
    Status (*begin)(Replication *r);
    /* NULL: the command is done after `begin`. *out_next is REPL_MORE on entry. */
    Status (*step)(Replication *r, ReplNext *out_next);
    /* A whole CopyData of the client, in CopyBoth mode. It also comes while the output has no room. A step follows. */
    Status (*receive)(Replication *r, Str message);
    /* Replaces `step`, at least once a second, while the output has no room. May be NULL. */
    Status (*watch)(Replication *r);
    /* Called once for each `begin`, also after its failure. `outcome` is ST_CONNECTION_FAILURE if the client has left. May be NULL. */
    void (*end)(Replication *r, Status outcome);
} ReplCommandDef;

typedef enum ReplCopy { REPL_COPY_NONE, REPL_COPY_OUT, REPL_COPY_BOTH } ReplCopy;

struct Replication {
    /* Of the connection. */
    Session *session;
    bool has_database;                   /* replication=database */
    char physical_slot[REPL_NAME_BYTES]; /* the temporary one that it has created; "" = none */
    struct SlotExport *export;           /* the snapshot that its last command has exported; NULL = none */

    /* Of the running command. */
    const ReplCommand *command;
    Arena arena; /* freed after `end` */
    void *state; /* zeroed before `begin` */
    Lsn gate;    /* a command may raise it: what it sends from then on waits until the log is durable up to there */
    bool client_is_done; /* the client has sent CopyDone */

    /* Private to run.c. */
    const ReplCommandDef *def; /* NULL: no command runs */
    const ReplOutput *output;
    void *owner;
    ReplCopy copy;
    bool awaits_client; /* CopyBoth has begun, so the command ends no sooner than the client's CopyDone */
    bool is_done;
    StrBuf message; /* the pieces of a CopyData */
};

/* Returns the implementation of a parsed command, or NULL if it is not supported. */
const ReplCommandDef *repl_command_def(const Replication *r, const ReplCommand *command);

/* Sends a RowDescription and one DataRow. A value whose `p` is NULL is SQL's NULL. */
STATUS repl_send_result(Replication *r, const ReplColumn *columns, const Str *values, uint32_t n);
/* Sends a CommandComplete, for a command that has others before its last one. */
STATUS repl_send_complete(Replication *r, const char *tag);
/* Sends CopyOutResponse or CopyBothResponse, as `mode` says. */
STATUS repl_begin_copy(Replication *r, ReplCopy mode);
/* Sends one CopyData of `head` followed by `body`. */
STATUS repl_send_data(Replication *r, Str head, Str body);
/* Sends CopyDone. */
STATUS repl_end_copy(Replication *r);
/*
 * Returns whether the output has room. Sending never fails for lack of it, but a step that sends many messages returns
 * REPL_MORE when this is false.
 */
bool repl_has_room(const Replication *r);
/* Ends a REPL_WAIT, or the next one. Any thread may call it until `end` returns; it does not block. */
void repl_wake(Replication *r);

enum { REPL_LSN_TEXT_BYTES = 18 };
/* Writes an LSN as pg_lsn prints it, and returns that text. */
Str repl_lsn_text(Lsn lsn, char out_text[REPL_LSN_TEXT_BYTES]);

#endif
