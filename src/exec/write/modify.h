/*
 * exec/write/modify.h: the state of PHYSICAL_MODIFY, shared by modify.c and conflict.c. Private.
 */
#ifndef RDB_EXEC_MODIFY_H
#define RDB_EXEC_MODIFY_H

#include "exec/write/batch.h"

typedef struct Modify {
    Op *op;
    Writer writer;
    BatchSet set;
    Batch main;
    /* Rows that take a way of their own, one at a time: looked at again, or changed because of a conflict. Made when first needed. */
    Batch one;
    bool one_open;
    ExecPinned *pins;  /* the row looked at again, then its partners */
    const Chunk *in;   /* being worked off; NULL = the next one is wanted */
    uint32_t at;       /* its rows before this have been in a batch */
    uint32_t rows_max; /* of a batch */
    uint32_t rows;     /* most rows of a child's chunk */
    uint64_t changed;  /* rows, that env->changed has not been told of */
    Chunk *out;
    bool hooked; /* write_has_statement_hooks, */
    bool begun;  /* and write_statement_begins has been called */
    /* ON CONFLICT */
    BatchSet conflict_set;
    OpExprs views; /* whether they show the row there */
    OpExprs condition;
    Chunk *both;        /* view: the row that is there, the new one */
    bool *arbiters;     /* by index of the relation */
    bool has_inserted;
    uint16_t number;    /* the one row of `one` */
    HeapValue *new_row; /* physical */
} Modify;

/* conflict.c */
STATUS conflict_open(Modify *m);
void conflict_end(Modify *m);
/*
 * Inserts the row at position i of the main batch, or does to the row that is in its way what the statement says. *out_own_way: that
 * was an update, and the row stands in `one`.
 */
STATUS conflict_insert(Modify *m, uint32_t i, bool *out_own_way);

/* instead.c: implements exec_row_fed for a view with INSTEAD OF triggers. */
uint64_t instead_row_fed(const Op *op);

/* Counts rows when the statement's own INSERT, UPDATE or DELETE is at work, not one in a WITH query. */
void modify_note_changed(Modify *m, uint32_t n);

#endif
