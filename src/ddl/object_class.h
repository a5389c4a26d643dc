/*
 * ddl/object_class.h: kinds of objects that are one row of a catalog. Private to ddl.
 *
 * Key idea: DROP, RENAME, OWNER TO, SET SCHEMA, COMMENT, GRANT, DROP OWNED, REASSIGN OWNED and DROP ROLE do the same to
 * all such objects. A class says where its catalog has the name, schema, owner and ACL, and how a statement names an
 * object. A new class is an ObjectClass in its own file and a row in object_classes (object_class.c). Relations, types,
 * schemas, databases and roles have code of their own.
 *
 * The OID is the first column of the catalog. Rows passed to the functions below are as the catalog has them now.
 */
#ifndef RDB_DDL_OBJECT_CLASS_H
#define RDB_DDL_OBJECT_CLASS_H

#include "ddl/ddl_int.h"

enum { OBJECT_CLASS_KINDS_MAX = 4 };

typedef struct ObjectClass {
    Oid class_id; /* pg_depend.classid */
    CatTableNo table;
    CatIndexNo by_oid;
    AstObjectKind kinds[OBJECT_CLASS_KINDS_MAX]; /* the words by which statements name it */
    uint8_t n_kinds;
    uint8_t name, schema, owner, acl; /* columns; 0 = it has none */
    char acl_kind;                    /* as in acl_default_owner */
    bool any_oid;                     /* clients choose the OIDs, so a low one is not that of a built-in object */

    /*
     * Finds the object that `name` stands for, without a lock. `name` is as DROP has it, also for ALTER ... ON table
     * RENAME. If there is none it fails; with `missing_ok` it sends the notice instead, and sets *out_oid to 0.
     */
    Status (*lookup)(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid);
    /* For an object that its table's lock protects; it may be gone. NULL: the object has a lock of its own. */
    Status (*lock)(Ddl *d, Oid oid, LockMode mode);
    /* 42501 unless the current role may change the object. NULL: the column `owner` decides. */
    Status (*must_own)(Ddl *d, const HeapValue *row);
    /* Refuses a DROP that names the object, which may still go with another. May be NULL. */
    Status (*may_drop)(Ddl *d, const HeapValue *row);
    /*
     * Fails if another object has the name in the schema (0 for a class without schemas). NULL: only the catalog's
     * index checks.
     */
    Status (*check_name)(Ddl *d, const HeapValue *row, Str name, Oid schema);
    /* Fails if the role cannot own the object. May be NULL. */
    Status (*check_owner)(Ddl *d, const HeapValue *row, Oid owner);
    /* Invalidates what is cached of the object, before its row is changed or deleted. May be NULL. */
    Status (*invalidate)(Ddl *d, const HeapValue *row);
    /* Removes what the object has beside its row, comment and dependencies, before those go. May be NULL. */
    Status (*drop)(Ddl *d, const HeapValue *row);
} ObjectClass;

extern const ObjectClass *const object_classes[]; /* ends with NULL */
extern const ObjectClass LARGE_OBJECT_CLASS;
extern const ObjectClass EXTENSION_CLASS;

/* Returns the class of this kind of object, or NULL if such objects have code of their own. */
const ObjectClass *object_class_of_kind(AstObjectKind kind);

/* Returns the class with this pg_depend.classid, or NULL. */
const ObjectClass *object_class_of_id(Oid class_id);

/* Returns the class whose objects are the rows of this catalog, or NULL. */
const ObjectClass *object_class_of_table(CatTableNo table);

/* Reads the object's catalog row. out_row->values is NULL if the object is gone. */
STATUS object_row(Ddl *d, const ObjectClass *c, Oid oid, CatRow *out_row);

/* Locks the object in `mode`, by its class's `lock` function if it has one. It waits for the lock. */
STATUS object_lock(Ddl *d, const ObjectClass *c, Oid oid, LockMode mode);
/*
 * Finds an object that the current role owns, locks it and looks again. Built-in objects are refused. out_row->values
 * is NULL if it is missing and `missing_ok` is set.
 */
STATUS object_open_owned(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, LockMode mode,
                         CatRow *out_row);
/* Replaces columns of the row of a locked object. */
STATUS object_set(Ddl *d, const ObjectClass *c, const CatRow *row, const CatSet *sets, unsigned n);

/* Changes the object's owner and adjusts its ACL, without checking privileges. Does nothing if the object is gone. */
STATUS object_set_owner(Ddl *d, const ObjectClass *c, Oid oid, Oid owner);
/* Removes a locked object whose dependents are gone. */
STATUS object_remove(Ddl *d, const ObjectClass *c, Oid oid);
/* Records that `object` needs `on`, of any class, and keeps others from dropping `on`. 42704 if it has been dropped. */
STATUS object_depend(Ddl *d, CatAddress object, CatAddress on);

/*
 * Deletes the object's dependencies on others, except that on its extension. It is called before a definition is
 * replaced.
 */
STATUS object_forget_dependencies(Ddl *d, CatAddress object);

/* Executes DROP. Kinds of objects without an ObjectClass are passed on to ddl_drop. */
STATUS object_drop(Ddl *d, const AstDropStmt *q);

/* Executes ALTER ... RENAME. Kinds of objects without an ObjectClass are passed on to ddl_rename. */
STATUS object_rename(Ddl *d, const AstRenameStmt *q);

/*
 * Executes ALTER ... OWNER TO. Kinds of objects without an ObjectClass or an owner column are passed on to
 * ddl_alter_owner.
 */
STATUS object_alter_owner(Ddl *d, const AstAlterOwnerStmt *q);

/*
 * Executes ALTER ... SET SCHEMA. Kinds of objects without an ObjectClass or a schema column are passed on to
 * ddl_set_schema.
 */
STATUS object_alter_schema(Ddl *d, const AstAlterSchemaStmt *q);

/* Executes COMMENT ON. Kinds of objects without an ObjectClass are passed on to ddl_comment. */
STATUS object_comment_on(Ddl *d, const AstCommentStmt *q);

#endif
