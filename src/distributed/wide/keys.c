/*
 * distributed/wide/keys.c: both ends of WIDE_NAMED_KEY, which lends a session of another group one version of a named key.
 *
 * rustdb_seal is called row by row, so the session keeps the keys that it has used last. It asks again in its next
 * statement, after LOAN_US, and after it has changed a key. It wipes them when its transaction ends.
 */
#include "distributed/link/link_int.h"
#include "distributed/wide/wide.h"
#include "txn/distributed.h"

enum { LOANS_MAX = 16, LOAN_US = 1000 * 1000 };

/* The name follows. */
typedef struct KeyQuestion {
    Oid role, id;
    int32_t version;
} KeyQuestion;

typedef struct KeyLoan {
    KeyQuestion question;
    int64_t statement_us, until_us;
    SysOpenKey key;
} KeyLoan;

typedef struct KeyLoans {
    unsigned n_taken; /* ever; the oldest gives way */
    KeyLoan at[LOANS_MAX];
} KeyLoans;

Status wide_serve_named_key(Session *s, Str request, StrBuf *answer)
{
    KeyQuestion q;
    SysOpenKey key = {0};
    TRY(wide_take(&s->cx, &request, &q, sizeof q));
    TRY(txn_await_definitions(&s->cx, s->engine->txns));
    TRY(block_need(s));
    const Status st = sysinfo_open_key(&s->cx, &s->view, q.role, &(SysKeyWish){request, q.id, q.version}, &key);
    if (st == ST_OK) {
        strbuf_append(answer, &key, sizeof key);
    }
    seal_wipe(&key, sizeof key);
    return st;
}

/* It is the session's own participant that answers, because the transaction may have changed the key. */
static Status borrow(Session *s, const KeyQuestion *q, Str name, SysOpenKey *out_key)
{
    StrBuf bytes, answer;
    strbuf_init(&bytes, &s->budget);
    strbuf_init(&answer, &s->budget);
    strbuf_append(&bytes, q, sizeof *q);
    strbuf_append(&bytes, name.p, name.len);
    const WideRequest request = {.service = WIDE_NAMED_KEY, .patience = WIDE_REPEATS, .bytes = strbuf_str(&bytes)};
    Status st = bytes.failed ? ctx_nomem(&s->cx, bytes.len) : WIDE_OPS.call_home(s, &request, &answer);
    if (st == ST_OK) {
        st = wide_check(&s->cx, answer.len == sizeof *out_key);
    }
    if (st == ST_OK) {
        memcpy(out_key, answer.p, sizeof *out_key);
        out_key->key.name[CAT_NAME_MAX] = '\0';
        seal_wipe(answer.p, answer.len);
    }
    strbuf_done(&answer);
    strbuf_done(&bytes);
    return st;
}

static const KeyLoan *find_loan(const Session *s, const KeyLoans *loans, const KeyQuestion *q, Str name)
{
    const int64_t now_us = os_monotonic_us();
    for (const KeyLoan *loan = loans->at; loan < loans->at + LOANS_MAX; loan++) {
        if (loan->statement_us == s->facts.statement_us && loan->until_us > now_us &&
            memcmp(&loan->question, q, sizeof *q) == 0 && (q->id != 0 || str_eq(name, str_from(loan->key.key.name)))) {
            return loan;
        }
    }
    return NULL;
}

Status wide_open_key(void *session, const SysKeyWish *wish, SysOpenKey *out_key, bool *out_is_elsewhere)
{
    Session *s = session;
    const KeyQuestion q = {s->sys.role, wish->id, wish->version};
    *out_is_elsewhere = session_defers_to_home(s);
    if (!*out_is_elsewhere) {
        return ST_OK;
    }
    Coordinator *co = NULL;
    TRY(coordinator_get(s, &co));
    const KeyLoans *known = co->key_loans;
    const KeyLoan *loan = known != NULL ? find_loan(s, known, &q, wish->name) : NULL;
    if (loan != NULL) {
        *out_key = loan->key;
        return ST_OK;
    }
    TRY(borrow(s, &q, wish->name, out_key));
    if (known == NULL) {
        co->key_loans = mem_alloc0(&s->budget, sizeof(KeyLoans));
    }
    KeyLoans *loans = co->key_loans;
    if (loans != NULL) { /* without memory the next row asks again */
        loans->at[loans->n_taken++ % LOANS_MAX] =
            (KeyLoan){q, s->facts.statement_us, os_monotonic_us() + LOAN_US, *out_key};
    }
    return ST_OK;
}

void wide_forget_keys(Session *s)
{
    Coordinator *co = s->own->cluster.coordinator;
    KeyLoans *loans = co != NULL ? co->key_loans : NULL;
    if (loans != NULL) {
        seal_wipe(loans, sizeof *loans);
        mem_free(&s->budget, loans, sizeof *loans);
        co->key_loans = NULL;
    }
}
