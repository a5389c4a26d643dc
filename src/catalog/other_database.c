/*
 * catalog/other_database.c: see other_database.h. The keys of the cache have the database, so one view serves for all.
 */
#include "catalog/other_database.h"

#include "base/try.h"
#include "catalog/catalog_int.h"

Status catalog_in_database(Ctx *cx, CatView *v, Oid database, CatWork *work, void *arg)
{
    CatDatabase *const own = v->db, *other = NULL;
    const Oid own_oid = v->database;
    TRY(database != 0 ? database_get(cx, v->catalog, database, &other) : ST_OK);
    v->db = other;
    v->database = database;
    const Status st = work(arg, cx, v);
    database_release(other);
    v->db = own;
    v->database = own_oid;
    return st;
}
