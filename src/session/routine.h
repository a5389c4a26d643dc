/*
 * session/routine.h: functions and procedures that users define, and the languages that run them.
 *
 * Key idea: a Routine is a row of pg_proc for one combination of actual types and one collation, with what its language
 * has compiled from the source. A session caches them. The caller of a language has dealt with all that pg_proc says
 * about a call: the EXECUTE privilege, STRICT, SECURITY DEFINER, SET clauses and the depth of the stack. The language
 * runs the body.
 *
 * Values are ExprParams in the representation that their ValueType names. Parameters and results have no typmod, so a
 * numeric is in variable form, also as a column of a row; such a column keeps its typmod, which the language applies.
 *
 * Invariants
 *  U1  A Routine is immutable once compiled, and belongs to one session. Calls of it may nest.
 *  U2  A Routine is freed only while no call of it runs. After any definition, new calls get a newly compiled one.
 *  U3  A call of a routine that returns no set returns at most one value; none means NULL (routine_return_value).
 */
#ifndef RDB_SESSION_ROUTINE_H
#define RDB_SESSION_ROUTINE_H

#include "session/services.h"
#include "types/user_fn.h"

struct TriggerCall;

typedef struct Routine {
    Oid oid;
    Oid schema;
    Oid owner;
    const char *name;
    const char *signature; /* "f(integer,text)", for the CONTEXT of errors; just the name in SQL and in validation */
    char kind;             /* f function, p procedure */
    char volatility;       /* i, s, v; the statements of all but a volatile routine are read-only */
    bool returns_set;
    bool is_trigger;       /* declared RETURNS trigger; `result` is then of type record */
    bool is_event_trigger; /* declared RETURNS event_trigger; is_trigger is set too, and `result` is void */
    bool is_polymorphic;   /* its declaration has polymorphic types */
    Str source;            /* with a zero byte behind it */
    bool has_sql_body;     /* `source` is the stored text of a RETURN or BEGIN ATOMIC body */

    const RoutineParam *params; /* all of them, in the order of the declaration */
    uint32_t n_params;
    uint32_t n_inputs;
    uint32_t n_outputs;
    Oid collation;   /* of the call's arguments, which parameters and variables take; 0: each has that of its type */
    uint8_t results; /* the Results that it serves, and that its plans may hold (types/earlier_results.h) */

    /* The actual type of the value, or of each member of the set. void for a procedure without output parameters. */
    ValueType result;
    /*
     * The columns of `result`, if it is a record of a known shape: the attributes of a composite type, two or more
     * output parameters (of a procedure, one or more), or the column definition list of the call. Otherwise there are
     * none.
     */
    const ValueType *column_types;
    const char *const *column_names;
    uint32_t n_columns;

    Oid trigger_table; /* the relation that a trigger function is compiled for; 0 = none */
    /*
     * CREATE FUNCTION compiles it only to find errors, and never calls it. Polymorphic types are then integer and its
     * kin, and a trigger function has no table.
     */
    bool is_validation;

    Arena *arena;   /* lives as long as the routine; the language may allocate here */
    void *compiled; /* the language's */
} Routine;

/* Gives the type of a parameter or a variable the routine's collation. The binder looks up its collator. */
static inline void routine_collate(const Routine *r, ValueType *io_type)
{
    if (r->collation != 0 && io_type->collation != 0) {
        io_type->collation = r->collation;
    }
}

/*
 * One call of a routine. The language reads the first fields, and returns results through the routine_return functions.
 */
typedef struct RoutineCall {
    const Routine *routine;
    const ExprParam *args;       /* [n_inputs], valid during the call */
    struct TriggerCall *trigger; /* NULL unless a trigger has fired; the language leaves its answer there */
    bool may_end_transaction;    /* a procedure that may run COMMIT and ROLLBACK */

    struct RoutineResults *results; /* private */
    struct CalledRoutine *called;   /* private */
} RoutineCall;

/*
 * Each of these gives the call its result, or adds to its set. They copy what they are given. A set goes to a temporary
 * file beyond work_mem.
 */
/*
 * Sets the call's result to a copy of `value`, or adds that to its result set. `value` is of type routine->result. A
 * set spills to a temporary file beyond work_mem.
 */
STATUS routine_return_value(Session *s, RoutineCall *call, const ExprParam *value);

/*
 * Builds a record from `values`, and returns it as routine_return_value does. The values are of routine->column_types,
 * and n_columns must not be 0.
 */
STATUS routine_return_row(Session *s, RoutineCall *call, const ExprParam *values);

/* Empties the result set of the call, which may then get other rows. */
void routine_return_nothing(RoutineCall *call);

/* boot lists the languages in SessionModules.languages. SQL is the session's own. */
typedef struct Language {
    const char *name; /* pg_language.lanname */
    /*
     * Sets routine->compiled. It runs in a transaction, under the routine's SET clauses, with cx->arena =
     * routine->arena. After a failure, `free` is called all the same.
     */
    Status (*compile)(Session *s, Routine *routine);
    /*
     * Runs the body, in frames that the language pushes itself, and adds its lines to the CONTEXT of an error. The
     * caller may be in the middle of any statement, whose view of the data must be the same afterwards.
     */
    Status (*call)(Session *s, RoutineCall *call);
    /* Releases what `compiled` holds outside routine->arena; `compiled` may be NULL. There may be no transaction. */
    void (*free)(Session *s, Routine *routine);
} Language;

/* Compiles a routine only to find its errors, for CREATE FUNCTION. Error positions refer to its source. */
STATUS routine_validate(Session *s, Oid oid);

/*
 * Calls a trigger function, compiled for `table`, which is NULL for an event trigger. It does not check EXECUTE,
 * because CREATE TRIGGER has done so. Fails with the function's errors, and with 54001 when the stack is nearly used
 * up.
 */
STATUS routine_call_trigger(Session *s, Oid function, const CatRelation *table, struct TriggerCall *trigger);

#endif
