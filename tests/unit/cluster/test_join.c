/* Tokens, the exchange for a certificate, and base copies, with a power cut at each I/O of the new node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "../storage/helper_node.h"
#include "cluster/join.h"
#include "peer/simnet.h"

/* The member "a", whose manager knows one token, and the new node "b". */
typedef struct Pair {
    Fixture *a, *b;
    SimNet *net;
    PeerIdentity founder;
    Peers *peers;
    JoinService *joins;
    JoinOptions options;
    StrBuf token;
    PeerDigest secret, key;
    NodeId granted, replaced;
    unsigned refusals_logged;
    Log log;
} Pair;

static Status redeem(void *arg, Ctx *cx, const JoinRequest *request, NodeId *out_node)
{
    Pair *p = arg;
    const bool is_repeated = p->granted != 0 && peer_digest_equals(request->key, p->key);
    if (!is_repeated && request->replaces == 0 && (p->granted != 0 || !peer_digest_equals(request->token, p->secret))) {
        return err_set(cx->err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "the token is unknown or used");
    }
    p->granted = is_repeated ? p->granted : p->granted == 0 ? 2 : p->granted + 1;
    p->replaced = request->replaces;
    p->key = request->key;
    *out_node = p->granted;
    return ST_OK;
}

static void count_refusal(void *sink, const char *line, size_t len)
{
    static const char text[] = "wants to join as b:1: the token is unknown";
    ((Pair *)sink)->refusals_logged += memmem(line, len, text, strlen(text)) != NULL;
}

static int64_t no_clock(void *clock)
{
    (void)clock;
    return 0;
}

static Peers *open_peers(Pair *p, const PeerIdentity *identity, const char *host, const char *address)
{
    Peers *peers = NULL;
    const PeersConfig config = {
        .budget = &p->a->root, .identity = identity, .address = address, .host = simnet_host(p->net, host)};
    OK(p->a, peers_open(&config, &p->a->err, &peers));
    return peers;
}

static int setup_pair(void **state)
{
    static Pair pair;
    Pair *p = &pair;
    *p = (Pair){.log = {.write_line = count_refusal, .sink = p, .now_us = no_clock}};
    assert_int_equal(setup_sim((void **)&p->a) | setup_sim((void **)&p->b), 0);
    Fixture *f = p->a;
    OK(f, simnet_new(&f->disk_budget, 1, &f->err, &p->net));
    OK(f, peer_identity_found(1, &f->err, &p->founder));
    p->peers = open_peers(p, &p->founder, "a", "a:1");
    OK(f, join_service_open(&f->root, &p->log, p->peers, redeem, p, &f->err, &p->joins));
    strbuf_init(&p->token, &f->root);
    OK(f, join_token_make(p->peers, &f->err, &p->token, &p->secret));
    p->options = (JoinOptions){.vfs = p->b->vfs, .address = "b:1", .host = simnet_host(p->net, "b")};
    *state = p;
    return 0;
}

static int teardown_pair(void **state)
{
    Pair *p = *state;
    strbuf_done(&p->token);
    join_service_close(p->joins);
    peers_close(p->peers);
    simnet_free(p->net);
    return teardown((void **)&p->b) | teardown((void **)&p->a);
}

/* Takes `disk` in the place of the fixture's, and returns that. */
static SimDisk *swap_disk(Pair *p, SimDisk *disk)
{
    SimDisk *former = p->b->disk;
    vfs_free(p->b->vfs);
    p->b->disk = disk;
    OK(p->b, simdisk_vfs(disk, &p->b->err, &p->b->vfs));
    p->options.vfs = p->b->vfs;
    err_clear(&p->b->err);
    return former;
}

static void use_empty_disk(Pair *p, bool records)
{
    SimDisk *disk = NULL;
    OK(p->b, simdisk_new(&p->b->disk_budget, &p->b->err, &disk));
    OK(p->b, simdisk_record(disk, records, &p->b->err));
    simdisk_free(swap_disk(p, disk));
}

static Status join(Pair *p, PeerIdentity *out_identity)
{
    err_clear(&p->b->err);
    return join_cluster(&p->b->cx, &p->options, strbuf_str(&p->token), out_identity);
}

/* ---- tokens ---- */

static void a_changed_token_is_refused(void **state)
{
    Pair *p = *state;
    for (size_t i = 0; i < p->token.len; i++) {
        const char was = p->token.p[i];
        assert_int_equal(join_token_check((Str){p->token.p, i}, NULL), ST_INVALID_PARAMETER_VALUE);
        p->token.p[i] = was == 'A' ? 'z' : 'A';
        assert_int_equal(join_token_check(strbuf_str(&p->token), NULL), ST_INVALID_PARAMETER_VALUE);
        p->token.p[i] = was;
    }
    strbuf_puts(&p->token, "\r\n");
    assert_int_equal(join_token_check(strbuf_str(&p->token), NULL), ST_OK);
}

static void a_token_admits_one_node(void **state)
{
    Pair *p = *state;
    PeerIdentity identity, second;
    OK(p->b, join(p, &identity));
    assert_true(identity.node == 2 && identity.contact_count == 1 && identity.contacts[0].node == 1);
    assert_memory_equal(identity.cluster, p->founder.cluster, sizeof identity.cluster);

    peers_remove(p->peers, 2); /* as the manager does, perhaps before the node has heard its new id */
    OK(p->b, join_again(&p->b->cx, &p->options, NULL, 0, &second));
    assert_true(second.node == 3 && p->replaced == 2 && !join_is_rejoining(&second));
    assert_memory_not_equal(identity.key, second.key, sizeof identity.key);

    use_empty_disk(p, false);
    assert_int_equal(join(p, &identity), ST_INVALID_AUTHORIZATION_SPECIFICATION);
    assert_string_equal(p->b->err.message, "the cluster refuses this node: the token is unknown or used");
    assert_int_equal(p->refusals_logged, 1);
}

/* J1: the service never sees the secret. */
static void the_token_of_another_cluster_is_not_shown(void **state)
{
    Pair *p = *state;
    PeerIdentity other, identity;
    OK(p->a, peer_identity_found(1, &p->a->err, &other));
    Peers *elsewhere = open_peers(p, &other, "c", "a:1");
    strbuf_reset(&p->token);
    OK(p->a, join_token_make(elsewhere, &p->a->err, &p->token, &p->secret));
    peers_close(elsewhere);
    assert_int_equal(join(p, &identity), ST_INVALID_AUTHORIZATION_SPECIFICATION);
    assert_non_null(strstr(p->b->err.message, "another cluster's"));
    assert_true(p->granted == 0 && p->refusals_logged == 0);
}

/* J2 */
static void joining_goes_on_after_a_cut(void **state)
{
    Pair *p = *state;
    PeerIdentity identity;
    unsigned cuts_after_grant = 0;
    for (uint64_t io = 1;; io++) {
        SimDisk *survivor = NULL;
        p->granted = 0;
        use_empty_disk(p, false);
        simdisk_cut_at(p->b->disk, io);
        if (join(p, &identity) == ST_OK) {
            break;
        }
        cuts_after_grant += p->granted != 0;
        OK(p->b, simdisk_survivor(p->b->disk, io % 2 * io, &p->b->err, &survivor));
        simdisk_free(swap_disk(p, survivor));
        OK(p->b, join(p, &identity));
        assert_int_equal(identity.node, 2);
    }
    assert_true(cuts_after_grant > 0);
}

/* ---- base copies ---- */

static const EntryVote VOTE = {77, 1};

static void write_cell(Node *n, ObjectRef ref, uint64_t value)
{
    node_lead(n);
    StoreObject *object = open_object(n->f, ref);
    set_cell(n->f, object, 0, 0, value);
    object_close(object);
    OK(n->f, store_checkpoint(&n->f->cx, n->f->store));
}

static void copy_and_install(Pair *p, Peers *peers, CopySource *source, Store *store)
{
    Fixture *f = p->b;
    CopyProgress progress = {0};
    bool has_data = false;
    copy_source_resume(source, store);
    OK(f, base_copy_fetch(&f->cx, peers, 1, f->vfs, NULL, &progress));
    copy_source_pause(source);
    assert_true(progress.total_bytes > 0 && progress.received_bytes == progress.total_bytes);
    OK(f, base_copy_install(&f->cx, f->vfs, NULL, &has_data));
    assert_true(has_data);
}

/* J3: the directory has no data, or a whole copy that catches up; and it never loses its vote. */
static void check_survivor(Node *from, Node *to, ObjectRef ref, bool has_voted)
{
    Fixture *f = to->f;
    bool has_data = false;
    OK(f, base_copy_install(&f->cx, f->vfs, NULL, &has_data));
    assert_true(has_data || !has_voted);
    if (has_data) {
        node_open(to);
        const EntryVote vote = entry_log_vote(to->log);
        assert_true(!has_voted || (vote.term == VOTE.term && vote.vote == VOTE.vote));
        OK(f, entry_log_set_vote(&f->cx, to->log, VOTE));
        node_replicate(from, to);
        node_open_store(to);
        StoreObject *object = open_object(f, ref);
        assert_int_equal(get_cell(f, object, 0, 0), 2);
        object_close(object);
        node_close(to);
    }
}

static void a_copy_survives_every_cut(void **state)
{
    Pair *p = *state;
    const EntryMembers both = {.index = 1, .n = 2, .v = {{1, 1, "a:1"}, {2, 0, "b:1"}}};
    PeerIdentity identity;
    CopySource *source = NULL;
    Node from, to;
    open_store(p->a, true);
    const ObjectRef ref = make_object(p->a);
    StoreObject *object = open_object(p->a, ref);
    (void)add_page(p->a, object);
    object_close(object);
    close_store(p->a, true);
    node_init(&from, p->a);
    node_init(&to, p->b);
    node_found(&from);
    OK(p->a, entry_log_set_members(&p->a->cx, from.log, &both));
    OK(p->a, copy_source_open(&p->a->root, NULL, p->peers, p->a->vfs, from.log, &p->a->err, &source));
    peers_remove(p->peers, 9);
    use_empty_disk(p, true);
    OK(p->b, join(p, &identity));
    Peers *peers = open_peers(p, &identity, "b", "b:1");

    write_cell(&from, ref, 1);
    copy_and_install(p, peers, source, p->a->store);
    assert_true(peers_is_removed(peers, 9));
    node_step_down(&from, false);
    node_open(&to);
    OK(p->b, entry_log_set_vote(&p->b->cx, to.log, VOTE));
    node_close(&to);
    const uint64_t voted_at = simdisk_io_count(p->b->disk);
    OK(p->b, base_copy_fetch(&p->b->cx, peers, 1, p->b->vfs, NULL, NULL)); /* J5: it does not wait for the source */
    write_cell(&from, ref, 2);
    node_step_down(&from, false);
    copy_and_install(p, peers, source, NULL); /* J4 */

    const SimDisk *recorded = p->b->disk;
    for (uint64_t io = 0; (io = simdisk_next_change(recorded, io)) != 0;) {
        SimDisk *survivor = NULL;
        OK(p->b, simdisk_survivor_at(recorded, io, io % 3 * io, &p->b->err, &survivor));
        SimDisk *former = swap_disk(p, survivor);
        check_survivor(&from, &to, ref, io > voted_at);
        simdisk_free(swap_disk(p, former));
    }
    peers_close(peers);
    copy_source_close(source);
    node_close(&from);
}

#define PAIR(test) cmocka_unit_test_setup_teardown(test, setup_pair, teardown_pair)

int main(void)
{
    const struct CMUnitTest tests[] = {
        PAIR(a_changed_token_is_refused),
        PAIR(a_token_admits_one_node),
        PAIR(the_token_of_another_cluster_is_not_shown),
        PAIR(joining_goes_on_after_a_cut),
        PAIR(a_copy_survives_every_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
