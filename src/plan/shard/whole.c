/*
 * plan/shard/whole.c: a query whose fragments each go to the group of a constant or parameter goes there whole.
 *
 * Each fragment's group has all rows that count for it, so a group that is the same for all of them gives the query's answer. Where the
 * values differ in the text, the execution decides, and the plan that was cut stays as the other choice.
 */
#include "bind/ship/ship.h"
#include "plan/shard/cutter.h"

static Status list_keys(Cutter *c, Making *m, LogicalRemote *io)
{
    PLAN_VEC(RemoteKey) keys = {0};
    for (uint32_t i = 0; i < c->pinned.n; i++) {
        RemoteKey key = {c->pinned.v[i].relation, 0};
        bool is_new = true;
        TRY(fragment_value(c, m, c->pinned.v[i].value, &key.value));
        for (uint32_t k = 0; k < keys.n; k++) {
            is_new &= keys.v[k].value != key.value ||
                      colocation_of(keys.v[k].relation)->id != colocation_of(key.relation)->id;
        }
        TRY(is_new ? ADD(c, &keys, key) : ST_OK);
    }
    io->keys = keys.v;
    io->n_keys = keys.n;
    io->relation = c->pinned.v[0].relation;
    return ST_OK;
}

Status whole_try(Cutter *c, LogicalQuery *io_query)
{
    const LogicalStatement *s = c->statement;
    LogicalRemote remote = {.groups = REMOTE_OF_KEYS, .times = 1};
    Columns columns = {0};
    Logical *root;
    Making m;
    bool can = c->survey.may_go_whole && !s->changes && c->n_calls > 0 && c->pinned.n == c->n_calls &&
               !c->split->reads_here && !c->split->writes_here &&
               !(c->n_calls == 1 && io_query->root->kind == LOGICAL_REMOTE);
    TRY(can ? ship_can_put_query(c->p.cx, c->options->view, s->query, &can) : ST_OK);
    if (!can) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < io_query->output.n; i++) {
        TRY(ADD(c, &columns, io_query->output.v[i]));
        TRY(plan_new_column(&c->p, &columns.v[i].id));
    }
    TRY(fragment_begin(c, s->query, &m));
    TRY(list_keys(c, &m, &remote));
    TRY(fragment_end(c, &m, &remote.call));
    remote.otherwise = io_query->output;
    io_query->output = (LogicalColumns){columns.v, columns.n};
    TRY(fragment_node(c, &remote, &io_query->output, &root));
    root->right = remote.n_keys > 1 ? io_query->root : NULL;
    if (remote.n_keys <= 1) {
        c->ctes.n = 0;
    }
    io_query->root = root;
    return ST_OK;
}
