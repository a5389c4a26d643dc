/*
 * distributed/commit/by_hand.c: a superuser ends the parts of a transaction whose coordinator's group is lost.
 *
 * The decision is lost with that group, so the outcome is the superuser's guess. It is refused while the group answers.
 */
#include "distributed/commit/commit_int.h"

#include "base/minmax.h"

typedef struct Ending {
    Session *session;
    Decisions *decisions;
    DecisionKey key;    /* the parts tell its coordinator */
    GroupList answered; /* of the members */
    GroupList parts;
    Ts shared; /* not below any of the marks */
} Ending;

static void note_parts(Ending *e, GroupId group, Str rows)
{
    group_list_add(&e->answered, group);
    for (size_t i = 0; i < word_count(rows); i += ROW_WORDS) {
        if (word_at(rows, i + ROW_TERM) == e->key.term && word_at(rows, i + ROW_NUMBER) == e->key.number &&
            word_at(rows, i + ROW_IS_DECISION) == 0) {
            const uint64_t ts = word_at(rows, i + ROW_TS);
            e->key.coordinator = (GroupId)word_at(rows, i + ROW_COORDINATOR);
            e->shared.v = MAX(ts, e->shared.v);
            group_list_add(&e->parts, group);
        }
    }
}

static Status find_parts(Ending *e, const GroupList *members)
{
    Ctx *cx = &e->session->cx;
    StrBuf rows;
    Status st = ST_OK;
    strbuf_init(&rows, cx->budget);
    for (uint32_t i = 0; i < members->n && st == ST_OK; i++) {
        bool answers = false;
        st = view_get_rows(cx, e->decisions, members->v[i], &rows, &answers);
        if (st == ST_OK && answers) {
            note_parts(e, members->v[i], strbuf_str(&rows));
        }
    }
    strbuf_done(&rows);
    return st;
}

static Status may_end(const Ending *e)
{
    Session *s = e->session;
    if (!s->superuser) {
        return err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "must be superuser to finish a distributed transaction");
    }
    if (group_list_has(&e->answered, e->key.coordinator)) {
        const Status st = err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                  "group %u coordinates this transaction, and will finish it", e->key.coordinator);
        err_hint(&s->error, "It can be finished by hand only while that group does not answer.");
        return st;
    }
    return ST_OK;
}

/* C3 holds here too. The last question passes a fence, and so returns when the end of the part is durable. */
static Status end_parts(const Ending *e, uint64_t outcome)
{
    Session *s = e->session;
    const DecisionKey key = e->key;
    const bool has_own = group_list_has(&e->parts, e->decisions->here);
    Lsn gate = LSN_NONE;
    TRY(txn_reach(&s->cx, s->engine->txns, e->shared, &gate));
    TRY(wal_wait(&s->cx, engine_store(s->engine), gate));
    TRY(remote_call(s, &e->parts, CALL_RAISE, CALL_OUTSIDE, WORDS(e->shared.v), NULL, NULL));
    TRY(has_own ? part_finish(&s->cx, s->engine, NULL, key, outcome) : ST_OK);
    TRY(remote_call(s, &e->parts, CALL_COMMIT, CALL_OUTSIDE,
                    WORDS(COMMIT_PREPARED, key.coordinator, key.term, key.number, outcome, txn_now(s->engine->txns).v),
                    NULL, NULL));
    TRY(txn_fence(&s->cx, s->engine->txns));
    return remote_call(s, &e->parts, CALL_RESOLVE, CALL_OUTSIDE, WORDS(RESOLVE_UNFINISHED, key.coordinator), NULL,
                       NULL);
}

Status shard_end_by_hand(Session *s, Str name, bool commits, bool *out_is_found)
{
    Ending e = {.session = s};
    GroupList members = {0};
    *out_is_found = false;
    if (!key_from_name(name, &e.key)) {
        return ST_OK;
    }
    TRY(decisions_of(s, &e.decisions));
    TRY(catalog_member_groups(&s->cx, &s->view, &members));
    TRY(find_parts(&e, &members));
    if (e.parts.n == 0) {
        return ST_OK;
    }
    TRY(may_end(&e));
    log_line(s->engine->log, LOG_WARNING, "transaction %.*s, which group %u has coordinated, is %s by hand",
             (int)name.len, name.p, e.key.coordinator, commits ? "committed" : "rolled back");
    TRY(end_parts(&e, commits ? e.shared.v : DECISION_ABORTED));
    *out_is_found = true;
    return ST_OK;
}
