/*
 * bind/range/hierarchy.h: a table that a statement names, with its partitions or children and the tables above it.
 *
 * Key idea: the logical tree knows only the named table. Its columns keep their ColumnIds whichever descendant a row
 * comes from, and the planner and executor translate attribute numbers. A row's address names its page, and the page
 * its table (hierarchy_member_at), so no column has to say where a row came from.
 *
 * All tables are among the statement's relations. Descendants have the lock mode of the named table and need no
 * privilege; ancestors are not locked (H3 of catalog/partition/partition.h).
 *
 * In a hierarchy that *locks late* the binder reads the definitions of the descendants without their locks.
 *
 * L1  No page of such a member is read or written before the member is locked, and its definition is found to be current
 *     under that lock. The session does this for scans (session/plan_cache/plan_tables.h), the router for new rows
 *     (exec/route/enter.c), and the planner asks PlanStatistics.may_read.
 */
#ifndef RDB_BIND_RANGE_HIERARCHY_H
#define RDB_BIND_RANGE_HIERARCHY_H

#include "bind/logical.h"
#include "catalog/partition/partition.h"

#define MEMBER_NONE UINT32_MAX

/* A table of a hierarchy: the named table, or one of its descendants or ancestors. */
typedef struct Member {
    const CatRelation *rel;
    const int16_t *attributes;  /* [named table's n_columns] the same column's number here; 0 for a dropped one */
    const uint32_t *partitions; /* of a partitioned table: the member that each partition is, or MEMBER_NONE */
    uint32_t parent;            /* the member that it was reached from; MEMBER_NONE for the named table */
} Member;

typedef struct Ancestor {
    Member table;
    uint32_t partition; /* the one through which the named table descends from it */
} Ancestor;

/* Maps a storage object to the member whose rows it holds. */
typedef struct MemberStorage {
    ObjId object;
    uint32_t member;
} MemberStorage;

/* The checks and generated columns of a member, where they are not the named table's. */
typedef struct MemberRules {
    const ColumnId
        *row_ids; /* [its n_columns]: LogicalModify.row_columns where it has those; NULL = no rules of its own */
    const struct LogicalCheck *checks;
    uint32_t n_checks;
    const LogicalModifyColumn *generated; /* in its own attribute numbers */
    uint32_t n_generated;
} MemberRules;

typedef struct Hierarchy {
    const struct Hierarchy *next; /* of the statement */
    const Member *members;        /* the named table, then its descendants, each once, parents first */
    uint32_t n_members;
    const MemberStorage *storage; /* [n_members] ascending by object */
    const Ancestor *ancestors;    /* the parent first; only where rows are written to a partition */
    uint32_t n_ancestors;
    uint32_t first_held;      /* the descendants stand in LogicalStatement.relations from here on */
    const MemberRules *rules; /* [n_members], if the statement changes the table */
} Hierarchy;

/* Returns the statement's hierarchy that holds the descendants of `rel`, or NULL if there is none. */
const Hierarchy *hierarchy_of(const LogicalStatement *s, const CatRelation *rel);

/*
 * Finds the member that stores the row `tid`, which the transaction has read or locked. *out is MEMBER_NONE if the row
 * belongs to a table outside the hierarchy.
 */
STATUS hierarchy_member_at(Ctx *cx, Txn *t, const Hierarchy *h, Tid tid, uint32_t *out);

/* Translates a member's attribute number to that of the named table. Returns 0 if the named table lacks the column. */
int16_t hierarchy_named_attribute(const Hierarchy *h, const Member *m, int16_t attnum);

/* Returns whether the statement locks the descendants in `h` only when they are used, and not while it is bound. */
bool hierarchy_locks_late(const LogicalStatement *s, const Hierarchy *h);

/*
 * Builds the Member for `rel`, a descendant of `named`, in cx->arena. Its partitions and parent are not filled in.
 * Fails if the columns do not match, as in the middle of ALTER TABLE.
 */
STATUS hierarchy_new_member(Ctx *cx, const CatRelation *named, const CatRelation *rel, Member *out);

/*
 * Binds the checks and generated columns of a partition that has changed since `s` was bound, with the privileges that
 * `s` was bound with. `row_ids` are LogicalModify.row_columns. Allocates in cx->arena.
 */
STATUS bind_member_rules(Ctx *cx, CatView *view, const LogicalStatement *s, const CatRelation *named,
                         const ColumnId *row_ids, const Member *member, MemberRules *out);

/* Returns whether `parent` is a direct parent of `rel`. */
bool hierarchy_has_parent(const CatRelation *rel, Oid parent);

#endif
