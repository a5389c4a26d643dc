/*
 * cli/migrate/definitions.h: what the files that compare and change definitions share. Private.
 *
 * Terms
 *   baseline  the sender's entries at the time when the receiver last got them
 *   outdated  an object of the receiver that the sender has changed or dropped since the baseline
 */
#ifndef RDB_CLI_MIGRATE_DEFINITIONS_H
#define RDB_CLI_MIGRATE_DEFINITIONS_H

#include "cli/migrate/migrate.h"

/* ---- lookup.c: scripts that are sorted by object. Several entries may have one object's name. ---- */

/* Appends the entry to the script. */
STATUS script_append(Migration *m, Script *io_script, Entry e);
/* Appends all entries of `from` to the script, and sorts it. */
STATUS script_append_sorted(Migration *m, const Script *from, Script *io_script);
/* Sorts the entries by their objects, and those of one object by their statements. */
void script_sort(Script *io_script);
/* Returns whether both entries belong to the same object. */
bool entries_share_object(const Entry *a, const Entry *b);
/* Returns the first entry of the object to which `e` belongs, or NULL if there is none. */
const Entry *script_find(const Script *sorted, const Entry *e);
/* Returns whether the script has an entry with the object and the statements of `e`. */
bool script_has_text(const Script *sorted, const Entry *e);
/* Returns the statements of all entries of the object to which `e` belongs. Returns NULL if memory runs out. */
const char *script_text(Migration *m, const Script *sorted, const Entry *e);
/* Returns whether two sorted scripts have the same entries for the object to which `e` belongs. */
bool scripts_agree(const Script *x, const Script *y, const Entry *e);

/* ---- definitions.c ---- */

/*
 * Appends the entries of the source and of the target, each in the order of their creation. What the migration itself
 * has changed for its duration is left out.
 */
STATUS definitions_read(Migration *m, Script *io_source, Script *io_target);

/* Returns the phase in which an entry runs once its receiver has tables. */
Phase entry_later_phase(const Entry *e);
/* Returns whether the entry grants a privilege on a support function that RustDB's extensions lack. */
bool is_right_on_omitted(const Entry *e);

/* ---- baseline.c ---- */

/* Appends the baseline of the present direction, sorted. It is empty if an earlier release has begun the migration. */
STATUS baseline_read(Migration *m, Script *io_baseline);
/* Replaces the baseline's entries for the objects of `created`, which the receiver is about to get. */
STATUS baseline_add(Migration *m, const Script *created);
/* Returns whether the entry's object is accepted, or is a table whose rows are. Then it is never replaced. */
bool is_kept(const Migration *m, const Entry *e);
/* Returns whether the receiver's object, to which `e` belongs, is outdated. The scripts are sorted. */
bool is_outdated(const Migration *m, const Script *baseline, const Script *sent, const Script *received,
                 const Entry *e);

/* ---- outdated.c, own_objects.c ---- */

/* The entries that outdated_drop works with. */
typedef struct Sides {
    Script in_order;                 /* the receiver's entries, in the order of their creation */
    Script received, sent, baseline; /* sorted */
    Script outdated;                 /* of in_order */
    Script sent_in_order;
} Sides;

/* Returns whether the entry's object exists in the receiver, and is accepted or has never been the sender's. */
bool is_receivers_own(const Migration *m, const Sides *s, const Entry *e);
/* Returns whether the entry is a privilege, a comment, or an index without an expression. Creating it runs no code. */
bool is_plain_accessory(const Entry *e);
#define OWN_CODE_OBSTACLE "the way back runs no definition that only the source has"
/* Records the receiver's own entries for outdated_restore_own. */
STATUS own_objects_note(Migration *m, const Sides *s);

/* ---- undo.c: statements that are derived from those of pg_dump. All return NULL if memory runs out. ---- */

/* Returns the statements that take the entry back, with all that depends on its object, or "" if there are none. */
const char *entry_undo(Migration *m, const Entry *e);
/*
 * Returns statements that turn the object of the entry `before` into that of `after` without dropping it, or "" if
 * there are none. The server may refuse them.
 */
const char *entry_change_in_place(Migration *m, const Entry *before, const Entry *after);
/* Returns the quoted name of the table on which the entry builds an index, also for a constraint, or else "". */
const char *entry_indexed_table(Migration *m, const Entry *e);

#endif
