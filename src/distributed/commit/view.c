/*
 * distributed/commit/view.c: the rows of rustdb_distributed_transactions: the prepared parts and the kept decisions of all members.
 */
#include "distributed/commit/commit_int.h"

enum { OID_GET_DISTRIBUTED_TRANSACTIONS = 15440, TS_COUNTER_BITS = 12 };

/* ---- in each group ---- */

typedef struct Listing {
    const Decisions *decisions;
    StrBuf *out;
} Listing;

static Status put_decisions(void *arg, Ctx *cx, CatView *v)
{
    const Listing *l = arg;
    DecisionRow row;
    for (DecisionKey next = {0};; next = (DecisionKey){.term = row.key.term, .number = row.key.number + 1}) {
        TRY(decision_seek(cx, v, next, &row));
        if (row.key.number == 0) {
            return ST_OK;
        }
        if (decision_is_void(l->decisions, row.key)) {
            continue;
        }
        const uint64_t wall_us = row.shared.v >> TS_COUNTER_BITS;
        TRY(words_append(cx, l->out,
                         WORDS(l->decisions->here, row.key.term, row.key.number, true, 0, wall_us, row.shared.v)));
    }
}

Status view_put_rows(Ctx *cx, const Decisions *d, StrBuf *out)
{
    Parts parts = {.budget = cx->budget};
    Lsn gate;
    Status st = parts_list(cx, d->engine, &parts);
    const Ts published = txn_published(d->engine->txns);
    for (size_t i = 0; i < parts.n && st == ST_OK; i++) {
        const Part *p = &parts.v[i];
        const DecisionKey key = p->key;
        st = words_append(
            cx, out,
            WORDS(key.coordinator, key.term, key.number, false, p->database, (uint64_t)p->wall_us, published.v));
    }
    VEC_DONE(&parts);
    TRY(st);
    TRY(engine_transact(cx, d->engine, put_decisions, &(Listing){d, out}, &gate));
    return wal_wait(cx, engine_store(d->engine), gate);
}

/* ---- in the session ---- */

static Status add_rows(FnCtx *fx, SrfState *state, GroupId group, Str words)
{
    for (size_t i = 0; i < word_count(words); i += ROW_WORDS) {
        char text[KEY_NAME_BYTES];
        const DecisionKey key = {.term = word_at(words, i + ROW_TERM), .number = word_at(words, i + ROW_NUMBER)};
        const size_t len = key_to_name(key, text).len;
        const bool is_decision = word_at(words, i + ROW_IS_DECISION) != 0;
        const char *word = is_decision ? "committed" : "prepared";
        const StrView name = strview_make(text, (uint32_t)len), status = strview_make(word, (uint32_t)strlen(word));
        const GroupId coordinator = (GroupId)word_at(words, i + ROW_COORDINATOR);
        const Oid database = (Oid)word_at(words, i + ROW_DATABASE);
        const int64_t since_us = (int64_t)(word_at(words, i + ROW_WALL_US) - EPOCH_2000_US);
        TRY(srf_add(fx, state,
                    (const void *[]){&name, &coordinator, &group, &status, &since_us, is_decision ? NULL : &database}));
    }
    return ST_OK;
}

/* The view is wanted most while a group is down. */
Status view_get_rows(Ctx *cx, const Decisions *d, GroupId group, StrBuf *out, bool *out_answers)
{
    strbuf_reset(out);
    const Status st = group == d->here
                          ? view_put_rows(cx, d, out)
                          : remote_ask(cx, d->engine, group, 0, CALL_RESOLVE, WORDS(RESOLVE_LIST), ASK_TIMEOUT_US, out);
    *out_answers = st != ST_CONNECTION_FAILURE && st != ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION;
    if (*out_answers) {
        return st == ST_OK ? words_expect(cx, strbuf_str(out), 0, ROW_WORDS) : st;
    }
    err_clear(cx->err);
    session_notice(cx->session, "WARNING", st, NULL, "group %u does not answer, so its rows are missing", group);
    return ST_OK;
}

static Status get_transactions(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = fx->cx->session;
    Decisions *d = NULL;
    GroupList members = {0};
    StrBuf words;
    (void)values;
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                       fx->call->fn->name);
    }
    TRY(catalog_member_groups(fx->cx, &s->view, &members));
    if (s->engine->links == NULL || (members.n == 1 && engine_follows(s->engine))) {
        return ST_OK;
    }
    TRY(decisions_of(s, &d));
    strbuf_init(&words, fx->cx->budget);
    Status st = ST_OK;
    for (uint32_t i = 0; i < members.n && st == ST_OK; i++) {
        bool answers = false;
        st = view_get_rows(fx->cx, d, members.v[i], &words, &answers);
        st = st == ST_OK && answers ? add_rows(fx, state, members.v[i], strbuf_str(&words)) : st;
    }
    strbuf_done(&words);
    return st;
}

void commit_view_register(Registry *registry)
{
    static const SrfDef srfs[] = {
        {.fn = OID_GET_DISTRIBUTED_TRANSACTIONS, .rows = get_transactions, .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
}
