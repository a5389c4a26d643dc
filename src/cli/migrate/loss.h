/*
 * cli/migrate/loss.h: nothing of the receiver is destroyed unless the sender can replace it (M13). Private.
 *
 * Terms
 *   doomed     what a step is about to drop, empty or overwrite in the receiver
 *   delivered  what the receiver has got from the sender, by the target's record
 */
#ifndef RDB_CLI_MIGRATE_LOSS_H
#define RDB_CLI_MIGRATE_LOSS_H

#include "cli/migrate/definitions.h"

typedef enum DoomedKind {
    DOOMED_ROWS,         /* of a table that is to be copied again */
    DOOMED_RELATION,     /* a table or sequence that is to be dropped */
    DOOMED_OWN_OBJECT,   /* an object that only the receiver has, and that is to be dropped with another */
    DOOMED_LARGE_OBJECT, /* it is to be removed or overwritten */
} DoomedKind;

typedef struct Doomed {
    DoomedKind kind;
    const char *object;       /* as a finding names it */
    const char *name;         /* ROWS, RELATION: the quoted name */
    const SourceTable *table; /* ROWS, RELATION: the sender's table of that name; NULL = none */
    Endpoint *sender;         /* ROWS, RELATION: an idle session; NULL = the sender's values have been looked at */
    const Sides *sides;       /* RELATION */
    const char *obstacle;     /* OWN_OBJECT: why it cannot be created again; NULL = it can */
    const char *digest;       /* LARGE_OBJECT: of the receiver's contents */
} Doomed;

/* ---- loss.c ---- */

/*
 * Fails with 2BP01 if the sender cannot replace what is doomed. `receiver` is the session that will destroy it. The
 * record must have been loaded by delivered_read. Jobs may call this concurrently.
 */
STATUS loss_refuse(const Migration *m, Endpoint *receiver, const Doomed *d);
/* Calls loss_refuse for the rows that a copy of the sender's table would replace. `sender` is that of Doomed. */
STATUS loss_refuse_rows(const Migration *m, Endpoint *sender, Endpoint *receiver, const SourceTable *t);
/*
 * Decides on all these tables before any is copied, sets their `has_old_rows`, and records them as delivered. A table
 * whose differing rows this run accepts is taken off the list and stays as it is, unless it needs a copy to be followed.
 */
STATUS loss_admit_copies(Migration *m, Tables *io_tables);

/* ---- delivered.c ---- */

/* Loads m->delivered, either for tables or for large objects, and m->spared. */
STATUS delivered_read(Migration *m, bool of_large_objects);
/*
 * Records that the tables of `receiver` with these quoted names hold copies of `columns`. Both are texts of arrays.
 * Where `columns` has no element, all columns count as copies.
 */
STATUS delivered_note_names(Migration *m, Endpoint *receiver, const char *names, const char *columns);
/* Records that the tables of `receiver` that have the names of these hold copies. */
STATUS delivered_note_tables(Migration *m, Endpoint *receiver, const Tables *tables);
/* Returns whether the receiver's table with this OID holds a copy, and sets *out_columns to those copied, or NULL. */
bool delivered_has_table(const Migration *m, Endpoint *receiver, const char *oid, const char **out_columns);
/*
 * Records a digest of the rows that `receiver` has in each extension's table among these. With `are_known` false it
 * removes the digests instead, since the tables are about to be copied.
 */
STATUS delivered_note_contents(Migration *m, Endpoint *receiver, const Tables *tables, bool are_known);
/* Records a digest for each extension's table of the receiver that has none, as after the extension was created. */
STATUS delivered_note_first_contents(Migration *m);
/* Finds out whether the receiver's rows of an extension's table differ from the recorded digest, if there is one. */
STATUS delivered_has_changed(const Migration *m, Endpoint *receiver, const SourceTable *t, bool *out_has);
/* Records the sender's large objects, whose first two columns are the OID and the digest. It reloads m->delivered. */
STATUS delivered_note_large_objects(Migration *m, const ClientRows *objects);
/* Returns whether a sender has ever had this large object with these contents. */
bool delivered_has_large_object(const Migration *m, Endpoint *receiver, const char *object, const char *digest);
/* Remembers the rows that --accept names, so that later steps do not delete them. */
STATUS delivered_spare_accepted(Migration *m);
/* Resolves --copy-again into m->named, and records that the rows of those tables may be replaced. */
STATUS delivered_note_named(Migration *m);

/* ---- rehearsal.c: all run in an open transaction of the receiver ---- */

/* Runs DDL. If the server refuses it, the transaction goes on, and m->err has the reason. */
STATUS receiver_attempt(Migration *m, const char *sql, bool *out_has_run);
/* Returns whether a statement has failed because an object that it names does not exist. */
bool error_is_of_missing_object(const Error *err);
/* Lists the receiver's relations and their parts by the names of their entries, sorted. A relation has its quoted name. */
STATUS receiver_census(Migration *m, ClientRows *out_rows);
/*
 * Creates what `start` will create after the outdated objects have been dropped, and on the way back copies the rows.
 * Fails if that cannot be done. `left` is the census after the drop. The caller rolls all back.
 */
STATUS rehearse_replacement(Migration *m, const Sides *s, const ClientRows *left);

#endif
