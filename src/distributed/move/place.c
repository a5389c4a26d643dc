/*
 * distributed/move/place.c: changes of the shard map and of the groups (see place.h).
 */
#include "distributed/move/place.h"

#include "distributed/move/move_int.h"

enum { PLACE_COLOCATION = 1, PLACE_GROUP = 2 }; /* the numbers are sent */

/* ---- in each group ---- */

static void take_groups(MoveMessage *m, uint32_t n, GroupId *out_each, GroupList *out_all)
{
    for (uint32_t i = 0; i < n && !m->failed; i++) {
        const GroupId group = move_take32(m);
        const bool is_new = !group_list_has(out_all, group);
        m->failed |= group < GROUP_HOME || (is_new && out_all->n == GROUPS_MAX);
        if (is_new && !m->failed) {
            group_list_add(out_all, group);
        }
        if (out_each != NULL) {
            out_each[i] = group;
        }
    }
}

static Status put_colocation(Session *s, MoveMessage *m)
{
    GroupId owners[SHARDS_MAX];
    CatColocation c = {.id = move_take32(m), .owners = owners};
    Oid *tables = NULL;
    uint32_t n_tables = 0;
    c.key_type = move_take32(m);
    c.first_shard = move_take32(m);
    c.valid_from.v = move_take(m);
    c.n_shards = move_take32(m);
    m->failed |= c.id == 0 || c.n_shards == 0 || c.n_shards > SHARDS_MAX;
    take_groups(m, c.n_shards, owners, &c.groups);
    take_groups(m, move_take32(m), NULL, &c.with_strays);
    TRY(move_took_all(&s->cx, m));
    TRY(catalog_colocated_tables(&s->cx, &s->view, c.id, &tables, &n_tables));
    for (uint32_t i = 0; i < n_tables && !holds_shards(s, c.id); i++) {
        const LockTag tag = lock_tag_table(s->view.database, tables[i]);
        TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_ACCESS_EXCLUSIVE, LOCK_WAIT, -1));
    }
    return catalog_put_colocation(&s->cx, &s->view, &c);
}

static Status put_group(Session *s, MoveMessage *m)
{
    CatGroup group = {.id = move_take32(m)};
    const uint64_t state = move_take(m);
    group.founder = move_take32(m);
    m->failed |= group.id <= GROUP_HOME || state < GROUP_FORMING || state > GROUP_RETIRED;
    TRY(move_took_all(&s->cx, m));
    group.state = (GroupState)state;
    return catalog_put_group(&s->cx, &s->view, &group);
}

Status place_serve(Session *s, Str request, StrBuf *answer)
{
    MoveMessage m = {.rest = request};
    const uint64_t kind = move_take(&m);
    (void)answer;
    TRY(block_need(s));
    session_note_definitions(s);
    s->own->block.serial++; /* plans that the transaction has locked are looked at again */
    return kind == PLACE_COLOCATION ? put_colocation(s, &m)
           : kind == PLACE_GROUP    ? put_group(s, &m)
                                    : move_malformed(&s->cx);
}

/* ---- in the coordinator ---- */

static Status send_and_free(Session *s, const GroupList *groups, StrBuf *request)
{
    const bool has_others = groups->n > (group_list_has(groups, session_group(s)) ? 1u : 0u);
    Status st = request->failed ? ctx_nomem(&s->cx, request->len) : place_serve(s, strbuf_str(request), NULL);
    if (st == ST_OK && has_others) {
        st = remote_call(s, groups, CALL_PLACE, CALL_WRITES, strbuf_str(request), NULL, NULL);
    }
    strbuf_done(request);
    return st;
}

Status place_colocation(Session *s, const GroupList *groups, const CatColocation *colocation)
{
    StrBuf request;
    strbuf_init(&request, &s->budget);
    move_put(&request, PLACE_COLOCATION);
    move_put(&request, colocation->id);
    move_put(&request, colocation->key_type);
    move_put(&request, colocation->first_shard);
    move_put(&request, colocation->valid_from.v);
    move_put(&request, colocation->n_shards);
    for (uint32_t i = 0; i < colocation->n_shards; i++) {
        move_put(&request, colocation->owners[i]);
    }
    move_put(&request, colocation->with_strays.n);
    for (uint32_t i = 0; i < colocation->with_strays.n; i++) {
        move_put(&request, colocation->with_strays.v[i]);
    }
    return send_and_free(s, groups, &request);
}

Status place_group(Session *s, const GroupList *groups, const CatGroup *group)
{
    StrBuf request;
    strbuf_init(&request, &s->budget);
    move_put(&request, PLACE_GROUP);
    move_put(&request, group->id);
    move_put(&request, group->state);
    move_put(&request, group->founder);
    return send_and_free(s, groups, &request);
}
