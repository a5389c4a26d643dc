/*
 * catalog/rights/authorship.h: the author of an object whose ownership has passed from a lower role to a protected role
 * (role_rights.h).
 *
 * An object's owner is the author of its code (session/access/authors.h), unless a security label names another role. Labels
 * are rows of pg_seclabel, so a dump keeps them. They hold a role's name, and follow that role (ddl/role/stand_in.h).
 *
 *   provider "author"        The role has written the object's code. That code is called *kept*.
 *   provider "former_owner"  The object has no code of the role.
 *
 * Either label lets the role's kept code use the object as it did before. The role itself gets no right by a label.
 * pg_former_owner is the author of code that has no single one. Unrelated code shares that role, so its labels open no object.
 */
#ifndef RDB_CATALOG_RIGHTS_AUTHORSHIP_H
#define RDB_CATALOG_RIGHTS_AUTHORSHIP_H

#include "catalog/catalog.h"

#define LABEL_AUTHOR "author"
#define LABEL_FORMER_OWNER "former_owner"

/* Returns whether the object can carry such a label: it is user-defined, or is the schema public. */
static inline bool catalog_may_have_label(CatAddress object)
{
    return object.oid >= OID_FIRST_NORMAL ||
           (object.oid == OID_PUBLIC && object.class_id == cat_table_defs[CAT_pg_namespace].oid);
}

/*
 * Finds the author of an object of catalog `table`: the role in its "author" label, or else `owner`. The label counts
 * only while `owner` is a protected role, since a lower owner could change the code.
 */
STATUS catalog_author(Ctx *cx, CatView *v, CatTableNo table, Oid object, Oid owner, Oid *out_author);
/* Finds the author of a relation, by catalog_author. */
static inline Status catalog_relation_author(Ctx *cx, CatView *v, const CatRelation *rel, Oid *out_author)
{
    return catalog_author(cx, v, CAT_pg_class, rel->oid, rel->owner, out_author);
}

/* Replaces a cached author by pg_former_owner if that role has been dropped since. */
STATUS catalog_current_author(Ctx *cx, CatView *v, Oid *io_author);

/*
 * Sets *out_was to whether the object has a label that names the role. For a column's sequence, a label of the table
 * counts too.
 */
STATUS catalog_was_owner(Ctx *cx, CatView *v, CatTableNo table, Oid object, Oid role, bool *out_was);
/*
 * Sets *out_uses to whether a kept routine of the role is running (CatView.former_owner) and catalog_was_owner holds.
 */
STATUS catalog_uses_as_former_owner(Ctx *cx, CatView *v, CatTableNo table, Oid object, Oid role, bool *out_uses);

/*
 * Sets the object's label of this provider to the name of a role, or removes it if role.p is NULL. The caller
 * invalidates the cache entries of the object.
 */
STATUS catalog_set_label(Ctx *cx, CatView *v, CatAddress object, const char *provider, Str role);
/* Deletes all security labels of the object. */
STATUS catalog_drop_labels(Ctx *cx, CatView *v, CatAddress object);

/* Adds a hint that names code_privileges to an error which the rule on authors may have caused. Returns `st`. */
Status authorship_explain(Error *err, Status st);

/* A name without a schema, and where the search path has led. */
typedef struct BareName {
    enum { BARE_RELATION, BARE_ROUTINE, BARE_NEW_OBJECT } kind;
    Str name;   /* empty for a new object */
    Oid schema; /* 0 = nothing was found */
} BareName;

/* How the rule that code runs with its author's privileges (code_privileges) affects the running code. */
typedef struct CodeContext {
    bool is_under_rule; /* also code without a label is (session/access/code_privileges.h) */
    Oid caller;         /* current_user as PostgreSQL would have it; 0 = it is the same (session/access/caller.h) */
    bool filters_rows;  /* a policy has called the code */
    bool serves_key;    /* within a foreign key's action, where FORCE ROW LEVEL SECURITY does not apply */
    /*
     * With a caller, or else NULL: a function of a policy's condition and the table's name. It is true where the
     * condition is, and for any other row makes the client's statement fail at its end (session/access/hidden_rows.h).
     */
    const struct FnCall *row_watch;
    Oid session_user;
} CodeContext;

/* What a session knows of the code that it runs for a protected role (session/access/authors.h). */
typedef struct Lowering {
    Oid (*author)(const struct Session *s);
    bool (*suspects_temporaries)(const struct Session *s);
    CodeContext (*context)(const struct Session *s);
    Status (*check_name)(struct Session *s, const CatView *v, const BareName *bare);
} Lowering;
/*
 * Installs the callbacks by which the catalog asks a session about the running code. Call it before there are sessions.
 */
void catalog_set_lowering(Catalog *c, const Lowering *lowering);
/*
 * Returns the author of the code that is running with a lower role's privileges for a protected role, or 0 if none is.
 */
Oid catalog_lowered_for(const Ctx *cx, const CatView *v);
/* Returns whether a lower role's code, run for a protected role, may have named a temporary object of the session. */
bool catalog_suspects_temporaries(const Ctx *cx, const CatView *v);
/* Returns the CodeContext of the running code. Without a session, only `is_under_rule` is set. */
CodeContext catalog_code_context(const Ctx *cx, const CatView *v);
/*
 * Fails with 42501 if an unqualified name would resolve differently were the code not run with its author's privileges.
 */
STATUS catalog_check_bare_name(const Ctx *cx, const CatView *v, const BareName *bare);

#endif
