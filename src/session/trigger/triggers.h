/*
 * session/trigger/triggers.h: fires the triggers of users. Private to session; README.md has the rules.
 */
#ifndef RDB_SESSION_TRIGGERS_H
#define RDB_SESSION_TRIGGERS_H

#include "exec/write/row_hooks.h"
#include "session/constraint/check_queue.h"
#include "session/trigger/trigger_call.h"

/* The rows of one transition table. */
typedef struct TransitionRows {
    bool wanted;
    ExecKept *kept; /* NULL: there are none so far */
} TransitionRows;

/* What one statement does to one table by one operation, together with the foreign keys' actions that it causes. */
typedef struct TriggerTarget {
    CatRelation *rel; /* held */
    uint8_t event;
    uint32_t level;     /* the depth of the frame that settles the statement's events */
    bool before_fired;  /* its BEFORE statement triggers */
    bool closed;        /* a trigger has seen its transition tables: further rows begin another target */
    uint32_t n_endings; /* only the AFTER statement events of the last ending fire */
    TransitionRows old_rows, new_rows;
    Arena arena;
    Chunk row; /* one row on its way into them */
} TriggerTarget;

typedef struct Triggers {
    ExecTriggers hooks;
    VEC(TriggerTarget *) targets;     /* of the statements that are under way, the outermost first */
    U64Map expressions;               /* by trigger (trigger_expr.c) */
    const struct TriggerRun *running; /* the innermost trigger that has transition tables; NULL = none */
    uint64_t n_runs;                  /* of such triggers so far */
} Triggers;

/* ---- before_trigger.c ---- */

/* Initialize the session's trigger state and its hooks for the executor, and free them. */
void triggers_init(Session *s);
void triggers_done(Session *s);

/* OLD and NEW side by side: values[attnum - 1] and values[n_columns + attnum - 1]. A row that is absent is all NULL. */
typedef struct TriggerRows {
    ExprParam *values;
    const ExprParam *old_row, *new_row; /* into `values`; NULL: the event has none */
    RowVersion old_version, new_version;
} TriggerRows;

/* Allocates OLD and NEW for a row of `rel` in cx->arena, with all values NULL. */
STATUS trigger_rows_new(Session *s, const CatRelation *rel, bool has_old, bool has_new, TriggerRows *out);

/* Builds OLD and NEW from a row change, in cx->arena. Strings are not copied. */
STATUS trigger_rows_of(Session *s, const RowChange *change, TriggerRows *out);

/*
 * Sets *out_due to whether the trigger fires for the change, by its event, enabled state, UPDATE OF and WHEN. `kind` is
 * the wanted level and timing, as in tgtype.
 */
STATUS trigger_is_due(Session *s, const CatTrigger *t, uint8_t kind, const RowChange *change, const TriggerRows *rows,
                      bool *out_due);

/*
 * Returns the TriggerCall for firing the trigger, without `updated` and `tables`. The row that the function returns
 * will live in cx->arena.
 */
TriggerCall trigger_call_of(Session *s, const CatRelation *rel, const CatTrigger *t, uint8_t event,
                            const TriggerRows *rows);

/* Calls the trigger's function, built-in or user-defined, which leaves its row in call->result. */
STATUS trigger_invoke(Session *s, const CatTrigger *t, const TriggerRows *rows, TriggerCall *call);

/* ---- after_trigger.c ---- */

/*
 * Adds a changed row to the transition tables, and queues its AFTER ROW triggers. It is a hook of the executor, and
 * `arg` is the session.
 */
Status triggers_after_row(void *arg, const RowChange *change);

/*
 * Tells whether the condition or the function of an AFTER UPDATE row trigger of the table names a ctid. It is a hook of
 * the executor, and `arg` is the session.
 */
Status triggers_read_ctid(void *arg, const CatRelation *rel, bool *out_reads);

/* Queues the table's AFTER STATEMENT triggers. It is a hook of the executor, and `arg` is the session. */
Status triggers_after_statement(void *arg, const RowChange *change);

/*
 * Fires the AFTER trigger of a queued event, whose action is REF_TRIGGER. It does nothing if the table has been
 * dropped.
 */
STATUS triggers_fire_event(Session *s, const RefEvent *e);

/* ---- transition.c ---- */

/*
 * Finds or creates the running statement's open TriggerTarget for this table and operation. *out_index is its index in
 * Triggers.targets.
 */
STATUS trigger_target(Session *s, const CatRelation *rel, uint8_t event, uint32_t *out_index);

/* Adds the old and new row of a change to those transition tables of the target that are wanted. */
STATUS trigger_target_add(Session *s, TriggerTarget *target, const RowChange *change);

/*
 * Calls the trigger's function with the target's transition tables visible to it, and closes the target to further
 * rows.
 */
STATUS trigger_invoke_with_tables(Session *s, const CatTrigger *t, TriggerTarget *target, const TriggerRows *rows,
                                  TriggerCall *call);

/*
 * Finds the rows of the running trigger's transition table called `name`, for the executor. *out_serial identifies the
 * trigger's call. Fails with 42P01 if there is none with these column types.
 */
Status triggers_transition_table(void *arg, const char *name, const ValueType *types, uint32_t n_columns,
                                 ExecKept **out_rows, uint64_t *out_serial);

/* Frees the targets of the statements in frames of this depth and above. */
void triggers_forget(Session *s, uint32_t level);

/* Returns whether a running statement fires triggers of the table. */
bool triggers_wait(const Session *s, Oid table);

/* ---- trigger_expr.c ---- */

/* Evaluates the trigger's WHEN condition for the rows. NULL counts as false. */
STATUS trigger_when_holds(Session *s, const CatRelation *rel, const CatTrigger *t, const TriggerRows *rows,
                          bool *out_holds);

/* Writes the expression that a built-in trigger function computes of its rows (bind_trigger_value). */
typedef Status TriggerSql(Session *s, const TriggerCall *call, StrBuf *out);

/*
 * Evaluates the expression that `sql` writes, which is compiled once for each trigger. Strings are copied to
 * call->arena.
 */
STATUS trigger_compute(Session *s, const TriggerCall *call, TriggerSql *sql, const TriggerRows *rows, ExprParam *out);

/* Frees all compiled WHEN conditions and other trigger expressions of the session. */
void trigger_expressions_clear(Session *s);

/* ---- builtin.c ---- */

/* Runs a trigger function of pg_catalog. */
STATUS trigger_call_builtin(Session *s, Oid function, const TriggerRows *rows, TriggerCall *call);

#endif
