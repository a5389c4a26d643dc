/*
 * cluster/manager/keys.c: before a statement makes a key, the leader asks each node whether it could open it.
 *
 * The request is the key as it would be logged, sealed with the master key. The answer is "yes" or "no".
 */
#include "base/try.h"
#include "cluster/manager/manager_int.h"
#include "storage/entries/entry_log.h"
#include "storage/seal/key_witness.h"

#define KEY_SERVICE "key"

enum { UP_TIMEOUT_US = 30 * 1000 * 1000, DOWN_TIMEOUT_US = 1000 * 1000 }; /* a key command may take 30 s */

static Keyring *keyring_of(Manager *m)
{
    return entry_log_keyring(cluster_node_entry_log(m->node));
}

static Status serve_key(void *arg, Ctx *cx, PeerStream *stream)
{
    Str sealed = STR_LIT("");
    TRY(peer_stream_receive(cx, stream, &sealed));
    const Status st = keyring_try_logged(cx, keyring_of(arg), sealed);
    const Str answer = st == ST_OK ? STR_LIT("yes") : STR_LIT("no");
    return peer_stream_send(cx, stream, &answer, 1);
}

/* A node that does not answer has no objection: keys must be replaceable while a node is down. */
static Status ask(Ctx *cx, Manager *m, const SurveyMember *member, Str sealed)
{
    StrBuf answer;
    strbuf_init(&answer, cx->budget);
    Status st = peers_call(cx, m->peers, member->id, KEY_SERVICE, sealed,
                           member->is_up ? UP_TIMEOUT_US : DOWN_TIMEOUT_US, &answer);
    const bool objects = st == ST_OK && str_eq(strbuf_str(&answer), STR_LIT("no"));
    strbuf_done(&answer);
    err_clear(cx->err);
    if (!objects) {
        return ctx_interrupted(cx);
    }
    st =
        err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %u lacks the master key of the leader", member->id);
    err_hint(cx->err, "Give every node the same key by encryption_key_file or encryption_key_command, and reload it.");
    return st;
}

/* Rotation by age has no session. It runs on the page writer, which must not wait for other nodes. */
static Status ask_all(void *arg, Ctx *cx, Str sealed)
{
    Manager *m = arg;
    ClusterSurvey survey;
    manager_survey(m, &survey);
    for (uint32_t i = 0; cx->session != NULL && i < survey.count; i++) {
        TRY(survey.at[i].id != survey.self ? ask(cx, m, &survey.at[i], sealed) : ST_OK);
    }
    return ST_OK;
}

void manager_keys_start(Manager *m)
{
    keyring_set_witness(keyring_of(m), ask_all, m);
    peers_serve(m->peers, &(PeerService){.name = KEY_SERVICE, .handler = serve_key, .arg = m});
}

void manager_keys_stop(Manager *m)
{
    peers_withdraw(m->peers, KEY_SERVICE);
}

void manager_keys_done(Manager *m)
{
    keyring_set_witness(keyring_of(m), NULL, NULL);
}
