/*
 * distributed/databases/authors.c: whether the databases of any group name a role as an author
 * (catalog/rights/authorship.h).
 */
#include "catalog/rights/shared_depend.h"
#include "distributed/databases/databases_int.h"

Status databases_serve_has_author(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    Oid *labelled = NULL;
    uint32_t n = 0;
    bool is_exact = false;
    (void)database;
    TRY(shared_depend_is_complete(&s->cx, &s->view, &is_exact));
    if (is_exact) { /* Otherwise all databases would be listed. */
        TRY(shared_depend_labelled(&s->cx, &s->view, wire_take_rest(r), &labelled, &n));
    }
    wire_put_u8(answer, n > 0);
    return ST_OK;
}

static Status note_answer(void *io_have, GroupId group, Str answer)
{
    (void)group;
    *(bool *)io_have |= answer.len == 1 && answer.p[0] == 1;
    return ST_OK;
}

Status databases_have_author(Session *s, Str role, bool *out_have)
{
    GroupList members;
    *out_have = false;
    TRY(catalog_member_groups(&s->cx, &s->view, &members));
    return databases_call(s, &members, &(DatabasesRequest){DATABASES_HAS_AUTHOR, 0, role}, note_answer, out_have);
}
