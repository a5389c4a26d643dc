/*
 * exec/shard/gather.c: see gather.h.
 *
 * Fragments that only read are all started before the first is read. One that locks or changes rows runs in one group after the other, in
 * the order of their ids: so two such statements meet in the same order everywhere, and a LIMIT above leaves the later groups alone.
 */
#include "exec/shard/gather.h"

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/long_values/outlet.h"
#include "exec/shard/call.h"
#include "exec/shard/change.h"
#include "exec/shard/late_errors.h"

typedef struct Stream {
    RemoteRun *run; /* NULL: not yet, or no more */
    const Chunk *rows;
    uint32_t at; /* the next of its selected rows */
    bool is_over;
} Stream;

typedef struct Gather {
    OpCall call;
    bool begun;
    bool falls_back; /* the keys are in different groups */
    GroupList groups;
    uint32_t shard;
    Stream streams[GROUPS_MAX]; /* by place in `groups` */
    uint32_t current;
    uint64_t changed;
    Chunk view;
    Chunk *copy; /* NULL: none was needed yet */
    uint16_t *sel;
    GroupRows counts;
} Gather;

static const PhysicalRemote *plan_of(const Op *op)
{
    return op->node->u.remote;
}

static Status remote_open(Op *op)
{
    Gather *s = op->state;
    return op_call_open(op, &plan_of(op)->call, &s->call);
}

/* ---- runs ---- */

static void count_rows(GroupRows *counts, GroupId group, uint64_t rows)
{
    uint32_t at = 0;
    while (at < counts->n && counts->v[at].group < group) {
        at++;
    }
    if (at == counts->n || counts->v[at].group != group) {
        if (counts->n == GROUPS_MAX) {
            return;
        }
        memmove(&counts->v[at + 1], &counts->v[at], (counts->n++ - at) * sizeof *counts->v);
        counts->v[at].group = group;
        counts->v[at].rows = 0;
    }
    counts->v[at].rows += rows;
}

static Status find_groups(Op *op, Gather *s)
{
    const LogicalRemote *l = plan_of(op)->logical;
    s->groups.n = 0;
    s->shard = UINT32_MAX;
    if (l->groups == REMOTE_FIXED) {
        group_list_add(&s->groups, l->group);
    } else if (l->groups == REMOTE_ALL) {
        const GroupId only = op->exec->env->remote->only;
        s->groups = only != 0 ? (GroupList){.n = 1, .v = {only}} : l->relation->placement->colocation.groups;
    }
    for (uint32_t i = l->n_keys; i-- > 0;) {
        s->shard = remote_key_groups(plan_of(op), i, &s->call.params[l->keys[i].value], &s->groups);
    }
    s->falls_back = l->groups == REMOTE_OF_KEYS && s->groups.n > 1;
    if (s->falls_back) {
        s->groups.n = 0;
    }
    return l->groups == REMOTE_OF_INPUT ? op_call_groups(&s->call, l->relation, l->input, &s->groups) : ST_OK;
}

static Status start(Op *op, Gather *s, uint32_t i)
{
    const ExecRemote *remote = op->exec->env->remote;
    const LogicalRemote *l = plan_of(op)->logical;
    const GroupId group = s->groups.v[i];
    RemoteStart how = {.params = s->call.params};
    TRY(remote->open(remote->arg, s->call.fragment, group, l->relation, s->shard, &s->streams[i].run));
    TRY(shard_change_starts(op, &plan_of(op)->call, group, s->groups.n == 1, &how.more_follow));
    TRY(op_call_feed(&s->call, l->relation, group, s->streams[i].run));
    count_rows(&s->counts, group, 0);
    return remote->start(s->streams[i].run, &how);
}

static Status fill(Op *op, Gather *s, uint32_t i);

/*
 * Chooses the groups when computing the key has failed. A row of any group may need that key, so all groups run the
 * fragment. No row gets past the key, so a fragment that was made for one group gives the same in each, and only the
 * first counts. A fragment that would insert in each fails at once instead.
 */
static Status begin_without_key(Op *op, Gather *s, const Error *failure)
{
    const LogicalRemote *l = plan_of(op)->logical;
    const LogicalQuery *q = l->call.fragment->statement->query;
    const bool only_changes_found =
        q->n_ctes == 0 && q->root->kind == LOGICAL_MODIFY &&
        (q->root->u.modify.kind == LOGICAL_UPDATE || q->root->u.modify.kind == LOGICAL_DELETE);
    s->shard = UINT32_MAX;
    s->falls_back = op->child[0] != NULL;
    s->groups = s->falls_back ? (GroupList){0} : l->relation->placement->colocation.groups;
    if (s->falls_back || l->groups != REMOTE_OF_KEYS) {
        return ST_OK;
    }
    if (l->call.fragment->statement->changes && !only_changes_found) {
        err_copy(op->exec->cx->err, failure);
        return failure->status;
    }
    for (uint32_t i = 1; i < s->groups.n; i++) {
        while (!s->streams[i].is_over) {
            s->streams[i].rows = NULL;
            TRY(fill(op, s, i));
        }
    }
    return ST_OK;
}

static Status begin(Op *op, Gather *s)
{
    const Fragment *fragment = plan_of(op)->call.fragment;
    if (op->exec->env->remote == NULL) {
        return placement_refuse(op->exec->cx, "Read the table with an ordinary query.",
                                "rows of other groups cannot be read here");
    }
    s->begun = true;
    TRY(fragment->statement->changes ? shard_change_begins(op, fragment) : ST_OK);
    TRY(op_call_prepare(&s->call));
    for (uint32_t i = 0; s->call.late != NULL && i < plan_of(op)->logical->n_keys; i++) {
        const Error *failure = late_error_of_value(&s->call, plan_of(op)->logical->keys[i].value);
        if (failure != NULL) {
            return begin_without_key(op, s, failure);
        }
    }
    TRY(find_groups(op, s));
    for (uint32_t i = 0; i < s->groups.n && fragment->statement->read_only; i++) {
        TRY(start(op, s, i));
    }
    return ST_OK;
}

static void end_stream(Op *op, Gather *s, uint32_t i)
{
    const ExecRemote *remote = op->exec->env->remote;
    Stream *stream = &s->streams[i];
    if (plan_of(op)->call.fragment->statement->changes) {
        const uint64_t changed = remote->changed(stream->run);
        op->exec->rows_changed += op == op->exec->root ? changed : 0;
        s->changed += changed;
        count_rows(&s->counts, s->groups.v[i], op->node->n_columns == 0 ? changed : 0);
    }
    remote->close(stream->run);
    *stream = (Stream){.is_over = true};
}

/* Afterwards the stream has a row, or is over. */
static Status fill(Op *op, Gather *s, uint32_t i)
{
    Stream *stream = &s->streams[i];
    while (!stream->is_over && (stream->rows == NULL || stream->at == chunk_rows(stream->rows))) {
        Chunk *rows = NULL;
        TRY(stream->run == NULL ? start(op, s, i) : ST_OK);
        TRY(op->exec->env->remote->next(stream->run, op->wanted, &rows));
        stream->rows = rows;
        stream->at = 0;
        if (rows == NULL) {
            end_stream(op, s, i);
        } else {
            count_rows(&s->counts, s->groups.v[i], chunk_rows(rows));
            exec_look_for_long_values(op->exec, rows);
        }
    }
    return ST_OK;
}

/* ---- rows ---- */

static void give(Op *op, Gather *s, const Chunk *rows)
{
    s->view = *rows;
    s->view.ncolumns = op->node->n_columns;
    op->out = &s->view;
}

static Status empty_copy(Op *op, Gather *s)
{
    if (s->copy == NULL) {
        s->sel = ARENA_ARRAY(&op->exec->arena, uint16_t, op->capacity);
        TRY(s->sel != NULL ? op_new_chunk(op, op->node->types, op->node->n_columns, &s->copy)
                           : ctx_nomem(op->exec->cx, op->capacity * sizeof *s->sel));
    }
    chunk_reset(s->copy);
    op->out = s->copy;
    return ST_OK;
}

/* The stream's n rows before `at`. */
static Status copy_rows(Op *op, Gather *s, const Stream *from, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        s->sel[i] = (uint16_t)sel_row(from->rows->sel, from->at - n + i);
    }
    for (uint32_t i = 0; i < s->copy->ncolumns; i++) {
        if (!vec_copy(&s->copy->columns[i], s->copy->count, &from->rows->columns[i], s->sel, n)) {
            return ctx_nomem(op->exec->cx, n * sizeof(StrView));
        }
    }
    s->copy->count += n;
    return ST_OK;
}

static Status next_in_turn(Op *op, Gather *s, bool *out_has_rows)
{
    COUNT_PATH(remote_in_turn);
    for (; s->current < s->groups.n; s->current++) {
        Stream *stream = &s->streams[s->current];
        TRY(fill(op, s, s->current));
        if (stream->is_over) {
            continue;
        }
        const uint32_t left = chunk_rows(stream->rows) - stream->at, n = MIN(left, op->capacity);
        stream->at += n;
        *out_has_rows = true;
        if (stream->rows->count <= op->capacity) {
            give(op, s, stream->rows);
            return ST_OK;
        }
        TRY(empty_copy(op, s));
        return copy_rows(op, s, stream, n);
    }
    return ST_OK;
}

static bool comes_before(const LogicalRemote *l, const Stream *a, const Stream *b)
{
    const uint32_t a_row = sel_row(a->rows->sel, a->at), b_row = sel_row(b->rows->sel, b->at);
    for (const RemoteOrder *o = l->order; o < l->order + l->n_order; o++) {
        const Vector *x = &a->rows->columns[o->column], *y = &b->rows->columns[o->column];
        const bool x_null = vec_is_null(x, a_row), y_null = vec_is_null(y, b_row);
        if (x_null != y_null) {
            return x_null == o->direction.nulls_first;
        }
        const int order = x_null ? 0 : type_cmp(&o->type, vec_at(x, a_row), vec_at(y, b_row));
        if (order != 0) {
            return (order < 0) != o->direction.descending;
        }
    }
    return false;
}

/*
 * Merges the groups' sorted rows into the next chunk. It ends where a group's chunk does, because the next row depends
 * on that group's next chunk.
 */
static Status next_in_order(Op *op, Gather *s, bool *out_has_rows)
{
    COUNT_PATH(remote_merged);
    const LogicalRemote *l = plan_of(op)->logical;
    Stream *last = NULL;
    uint32_t n = 0; /* rows of `last` that are taken and not yet copied */
    for (uint32_t i = 0; i < s->groups.n; i++) {
        TRY(fill(op, s, i));
    }
    TRY(empty_copy(op, s));
    while (s->copy->count + n < op->capacity && (last == NULL || last->at < chunk_rows(last->rows))) {
        Stream *first = NULL;
        for (Stream *stream = s->streams; stream < s->streams + s->groups.n; stream++) {
            if (!stream->is_over && (first == NULL || comes_before(l, stream, first))) {
                first = stream;
            }
        }
        if (first == NULL) {
            return ST_OK;
        }
        TRY(first != last && n > 0 ? copy_rows(op, s, last, n) : ST_OK);
        n = first == last ? n + 1 : 1;
        last = first;
        last->at++;
    }
    *out_has_rows = true;
    return last != NULL ? copy_rows(op, s, last, n) : ST_OK;
}

static Status advance(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Gather *s = op->state;
    const PhysicalRemote *plan = plan_of(op);
    bool has_rows = false;
    TRY(s->begun ? ST_OK : begin(op, s));
    if (s->falls_back) {
        op->child[0]->wanted = op->wanted;
        *out_answer = in != NULL ? EXEC_OUTPUT : op->ended[0] ? EXEC_DONE : EXEC_INPUT;
        if (in != NULL) {
            give(op, s, in);
        }
        return ST_OK;
    }
    TRY(plan->logical->n_order > 0 && s->groups.n > 1 ? next_in_order(op, s, &has_rows)
                                                      : next_in_turn(op, s, &has_rows));
    *out_answer = has_rows ? EXEC_OUTPUT : EXEC_DONE;
    const bool ends_change = !has_rows && plan->call.fragment->statement->changes;
    return ends_change ? shard_change_ends(op, &plan->call, s->changed) : ST_OK;
}

static Status remote_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    return late_errors_restore(&((Gather *)op->state)->call, advance(op, in, out_answer));
}

static Status remote_restart(Op *op)
{
    Gather *s = op->state;
    for (uint32_t i = 0; i < s->groups.n; i++) {
        if (s->streams[i].run != NULL) {
            op->exec->env->remote->close(s->streams[i].run);
        }
        s->streams[i] = (Stream){0};
    }
    s->groups.n = s->current = 0;
    s->changed = 0;
    s->begun = false;
    return ST_OK;
}

static void remote_end(Op *op)
{
    Gather *s = op->state;
    (void)op_renew_by_restart(op);
    op_call_end(&s->call);
    if (s->copy != NULL) {
        chunk_done(s->copy);
    }
}

const OpClass op_remote = {
    .state_bytes = sizeof(Gather),
    .open = remote_open,
    .step = remote_step,
    .restart = remote_restart,
    .renew = op_renew_by_restart,
    .end = remote_end,
};

const GroupRows *exec_remote_rows(const Exec *e, uint32_t node)
{
    const Op *op = e->ops[node];
    return op != NULL && op->class == &op_remote ? &((const Gather *)op->state)->counts : NULL;
}
