/*
 * bind/routine/restore.h: the names that a lower role's code may use while a superuser restores a dump
 * (BindEnv.restores).
 *
 * A dump grants USAGE on schemas after it has loaded the rows, so the functions of checks, generated columns and
 * indexes run without it. They may still name the types, functions and operators of such a schema, since those run with
 * the rights of the caller and EXECUTE is asked as always. Relations need a loan (catalog/rights/loan.h), and so does
 * whatever leads to a relation or to a SECURITY DEFINER routine without naming it again.
 *
 * The superuser's own definitions have the flag too. It gives them no rights, but finds operators for them (lookup.c).
 */
#ifndef RDB_BIND_ROUTINE_RESTORE_H
#define RDB_BIND_ROUTINE_RESTORE_H

#include "bind/bind_int.h"
#include "catalog/objects/routine.h"

/*
 * Resolves the schema of a qualified call of one of the candidates, as catalog_schema does. During a restore it needs
 * no USAGE, within the limits described above.
 */
STATUS restore_schema_of_call(Binder *b, Str schema, const CatCandidates *candidates, Oid *out_oid);

/* Looks up a type by name, as BindCatalog.type does. During a restore it needs no USAGE on the schema. */
STATUS restore_type_named(Binder *b, Str schema, Str name, Oid *out_oid);

#endif
