/*
 * session/shard/member_groups.c: see member_groups.h.
 */
#include "session/shard/member_groups.h"

#include "session/engine/engine_int.h"

static Status read_members(void *out_members, Ctx *cx, CatView *v)
{
    return catalog_member_groups(cx, v, out_members);
}

Status engine_member_groups(Ctx *cx, Engine *e, GroupList *out_members)
{
    Lsn gate = LSN_NONE;
    *out_members = (GroupList){.n = 1, .v = {GROUP_HOME}};
    return e->links != NULL ? engine_transact(cx, e, read_members, out_members, &gate) : ST_OK;
}
