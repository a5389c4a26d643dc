/*
 * catalog/rights/authorship.h: the author of an object that a protected role has got from a lower role.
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

static inline bool catalog_may_have_label(CatAddress object)
{
    return object.oid >= OID_FIRST_NORMAL ||
           (object.oid == OID_PUBLIC && object.class_id == cat_table_defs[CAT_pg_namespace].oid);
}

/* The author of an object in `table`. A label counts only while `owner` is protected, since a lower owner could change the code. */
STATUS catalog_author(Ctx *cx, CatView *v, CatTableNo table, Oid object, Oid owner, Oid *out_author);
static inline Status catalog_relation_author(Ctx *cx, CatView *v, const CatRelation *rel, Oid *out_author)
{
    return catalog_author(cx, v, CAT_pg_class, rel->oid, rel->owner, out_author);
}
/* For an author that a cache has held: pg_former_owner if the role has been dropped since. */
STATUS catalog_current_author(Ctx *cx, CatView *v, Oid *io_author);

/* Has the object, or the table of a column's sequence, a label that names the role? */
STATUS catalog_was_owner(Ctx *cx, CatView *v, CatTableNo table, Oid object, Oid role, bool *out_was);
/* The same, but false unless a kept routine of the role is running (CatView.former_owner). */
STATUS catalog_uses_as_former_owner(Ctx *cx, CatView *v, CatTableNo table, Oid object, Oid role, bool *out_uses);

/* `role` p NULL removes the label. The caller invalidates what caches the object. */
STATUS catalog_set_label(Ctx *cx, CatView *v, CatAddress object, const char *provider, Str role);
STATUS catalog_drop_labels(Ctx *cx, CatView *v, CatAddress object);

/* Adds a hint that names code_privileges to an error which the rule on authors may have caused. Returns `st`. */
Status authorship_explain(Error *err, Status st);

/* A name without a schema, and where the search path has led. */
typedef struct BareName {
    enum { BARE_RELATION, BARE_ROUTINE, BARE_NEW_OBJECT } kind;
    Str name;   /* empty for a new object */
    Oid schema; /* 0 = nothing was found */
} BareName;

/* How the rule bears on the code that is running. */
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
/* Before there are sessions. */
void catalog_set_lowering(Catalog *c, const Lowering *lowering);
/* The author of the lower role's code that is running for a protected role; 0 = none is. */
Oid catalog_lowered_for(const Ctx *cx, const CatView *v);
/* May such code have named a temporary object of the session? */
bool catalog_suspects_temporaries(const Ctx *cx, const CatView *v);
/* Without a session, all code is under the rule. */
CodeContext catalog_code_context(const Ctx *cx, const CatView *v);
/* 42501 if the name would lead elsewhere without the rule. */
STATUS catalog_check_bare_name(const Ctx *cx, const CatView *v, const BareName *bare);

#endif
