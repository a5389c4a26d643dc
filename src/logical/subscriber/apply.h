/*
 * logical/subscriber/apply.h: the publisher's changes into our tables. Private.
 *
 * Key idea: a change runs as an INSERT, UPDATE or DELETE that the engine has written, like the action of a foreign key.
 * So defaults, checks, partitions, shards, triggers and feeds need nothing here. The *shape* of a change says which
 * columns it sets and by which it finds its row; a table keeps the plans of its recent shapes.
 */
#ifndef RDB_LOGICAL_SUBSCRIBER_APPLY_H
#define RDB_LOGICAL_SUBSCRIBER_APPLY_H

#include "logical/subscriber/worker.h"

enum { TARGET_SHAPES = 32 };
enum { SHAPE_SETS = 1, SHAPE_EQUALS = 2, SHAPE_IS_NULL = 4 }; /* of one column */

typedef struct TargetColumn {
    const char *name;
    bool in_identity;       /* the publisher sends its old value */
    bool is_key;            /* rows are found by it */
    const CatColumn *local; /* of Target.rel */
} TargetColumn;

/* A table as the publisher has described it, and ours of the same name. */
typedef struct Target {
    Arena arena;
    const char *schema, *name;
    bool has_full_identity;
    uint16_t n_columns;
    TargetColumn *columns;
    SessionValue *old_row, *new_row, *params; /* room for one change */
    int32_t *typmods;                         /* of `params` */
    uint8_t *shape;                           /* likewise: the type of its message, then a byte for each column */

    CatRelation *rel;
    uint64_t locked_in; /* Applier.group */
    uint64_t from_lsn;  /* earlier transactions are left out; UINT64_MAX: it is not subscribed to */
    uint64_t stale_lsn; /* the last transaction for which its copy has been marked as stale (W8) */
    bool is_mapped;     /* the fields below, and `local` and `is_key` of its columns, are of `rel` */
    bool sets_keys;     /* also those that an update leaves as they are */
    bool compares_rows; /* it has no key, so one row is looked for that has all the old values */
    struct {
        const uint8_t *shape;
        Source *source;
    } statements[TARGET_SHAPES];
    unsigned n_made;
} Target;

typedef struct Applier {
    Attempt *attempt;
    Session *session;
    U64Map targets;      /* by the publisher's OID */
    uint64_t group;      /* counts our transactions */
    uint64_t commit_lsn; /* of the publisher's transaction */
    Frame *frame;        /* NULL = none; it stays while tables have the same owner */
    Oid owner;
    int64_t missing_rows;
    Arena decoded; /* the texts of the current change, if they have come in a single-byte encoding */
} Applier;

/* ---- apply.c ---- */

/* Initialises an applier that uses the attempt's session. */
void applier_init(Applier *a, Attempt *attempt);
/* Calls applier_end with `st`, and frees all targets. */
void applier_done(Applier *a, Status st);
/* Prepares a local transaction that has just begun: defers constraints, and has tables locked anew. */
STATUS applier_begin(Applier *a);
/* Leaves the frame in which changes ran as a table's owner, before the local transaction ends. Returns `st` or an error
 * of leaving. */
STATUS applier_end(Applier *a, Status st);
/* Processes the body of a Relation message, replacing any earlier description of that table. */
STATUS applier_describe(Applier *a, Str body);
/* Applies the body of an Insert, Update, Delete or Truncate message, as `type` says, to the local tables. */
STATUS applier_apply(Applier *a, char type, Str body);

/* ---- target.c ---- */

/* Creates a target from the description in a Relation message. The local table is not looked up yet. */
STATUS target_new(Session *s, Str description, Target **out_target);
/* Frees the target and its cached statements. */
void target_free(Session *s, Target *t);
/* Finds and locks the local table, once in each local transaction, and maps its columns. *out_applies is false if this
 * remote transaction's changes to it are to be skipped. */
STATUS target_lock(Applier *a, Target *t, bool *out_applies);
/* Returns the cached or newly made statement for t->shape. Its parameters are the values that it sets, then those that
 * it compares, each in column order. */
STATUS target_statement(Session *s, Target *t, Statement **out_statement);

#endif
