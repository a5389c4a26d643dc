#include "ddl/routine/routine_ddl.h"

Status routine_read_sql_body(Ddl *d, AstNode *body, RoutineNew *io)
{
    (void)body;
    (void)io;
    return ddl_unsupported(d, -1, "a function body that is not a string");
}

Status routine_body_depends(Ddl *d, const RoutineNew *r, Oid oid)
{
    (void)d;
    (void)r;
    (void)oid;
    return ST_OK;
}
