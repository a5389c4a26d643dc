/*
 * cluster/groups/node_status.c: see node_status.h. Each replica is a text of its own, so a later version may append fields to it.
 */
#include "cluster/groups/node_status.h"

#include "peer/peer.h"
#include "peer/wire.h"

enum { LEADS = 1u << 0, IS_NEW = 1u << 1, IS_CONVERTING = 1u << 2, IS_VACATING = 1u << 3 };
enum { IS_VOTER = 1u << 0, IS_CAUGHT_UP = 1u << 1 };

NodeKey node_key(const char *address)
{
    const PeerDigest digest = peer_digest(str_from(address));
    return load_u64(digest.bytes) >> 1 | 1;
}

const ReplicaStatus *node_status_replica(const NodeStatus *status, GroupId group)
{
    for (uint32_t i = 0; status != NULL && i < status->count; i++) {
        if (status->at[i].group == group) {
            return &status->at[i];
        }
    }
    return NULL;
}

const StatusMember *node_status_member(const ReplicaStatus *replica, uint64_t id)
{
    for (uint32_t i = 0; i < replica->member_count; i++) {
        if (replica->members[i].id == id) {
            return &replica->members[i];
        }
    }
    return NULL;
}

/* ---- status ---- */

static void write_replica(const ReplicaStatus *r, StrBuf *out)
{
    wire_put_u32(out, r->group);
    wire_put_u64(out, r->id);
    wire_put_u32(out, r->phase);
    wire_put_u32(out, r->flags);
    wire_put_u32(out, (r->leads ? LEADS : 0u) | (r->is_new ? IS_NEW : 0u) | (r->is_converting ? IS_CONVERTING : 0u) |
                          (r->is_vacating ? IS_VACATING : 0u));
    wire_put_u64(out, r->term);
    wire_put_u64(out, r->flushed.v);
    wire_put_u64(out, r->replayed.v);
    wire_put_u32(out, r->key_id);
    wire_put_u32(out, r->cipher);
    wire_put_u64(out, r->members_index);
    wire_put_u32(out, r->member_count);
    for (const StatusMember *m = r->members; m < r->members + r->member_count; m++) {
        wire_put_u64(out, m->id);
        wire_put_u64(out, m->node);
        wire_put_u32(out, (m->is_voter ? IS_VOTER : 0u) | (m->is_caught_up ? IS_CAUGHT_UP : 0u));
    }
    if (r->client_count != 0) {
        wire_put_u32(out, r->client_count);
    }
}

void node_status_write(const NodeStatus *status, StrBuf *out)
{
    wire_put_text(out, str_from(status->address));
    wire_put_u32(out, status->count);
    for (uint32_t i = 0; i < status->count; i++) {
        wire_put_u32(out, 0);
        const size_t begin = out->len;
        write_replica(&status->at[i], out);
        if (!out->failed) {
            store_u32(out->p + begin - sizeof(uint32_t), (uint32_t)(out->len - begin));
        }
    }
    if (status->client_address[0] != '\0') {
        wire_put_text(out, str_from(status->client_address));
    }
}

static bool is_id(uint64_t id)
{
    return id != 0 && id != UINT64_MAX;
}

static bool read_replica(Str bytes, ReplicaStatus *out)
{
    WireReader r = {.rest = bytes};
    out->group = wire_u32(&r);
    out->id = wire_u64(&r);
    const uint32_t phase = wire_u32(&r);
    out->phase = phase <= NODE_ENDED ? (NodePhase)phase : NODE_WAITING;
    out->flags = wire_u32(&r);
    const uint32_t bits = wire_u32(&r);
    out->leads = (bits & LEADS) != 0;
    out->is_new = (bits & IS_NEW) != 0;
    out->is_converting = (bits & IS_CONVERTING) != 0;
    out->is_vacating = (bits & IS_VACATING) != 0;
    out->term = wire_u64(&r);
    out->flushed.v = wire_u64(&r);
    out->replayed.v = wire_u64(&r);
    out->key_id = wire_u32(&r);
    out->cipher = wire_u32(&r);
    out->members_index = wire_u64(&r);
    out->member_count = wire_u32(&r);
    r.failed |= out->group == 0 || out->group > INT32_MAX || out->id == UINT64_MAX;
    r.failed |= out->member_count > RAFT_MEMBERS_MAX;
    for (uint32_t i = 0; !r.failed && i < out->member_count; i++) {
        StatusMember *m = &out->members[i];
        m->id = wire_u64(&r);
        m->node = wire_u64(&r);
        const uint32_t own = wire_u32(&r);
        m->is_voter = (own & IS_VOTER) != 0;
        m->is_caught_up = (own & IS_CAUGHT_UP) != 0;
        r.failed |= !is_id(m->id) || !is_id(m->node);
    }
    out->client_count = r.rest.len > 0 ? wire_u32(&r) : 0;
    return !r.failed;
}

bool node_status_read(Str bytes, NodeStatus *out_status)
{
    WireReader r = {.rest = bytes};
    wire_name(&r, out_status->address, sizeof out_status->address);
    out_status->count = wire_u32(&r);
    r.failed = r.failed || out_status->count > GROUPS_MAX || peer_address_check(out_status->address, NULL) != ST_OK;
    for (uint32_t i = 0; !r.failed && i < out_status->count; i++) {
        const bool is_read = read_replica(wire_text(&r), &out_status->at[i]);
        r.failed |= !is_read;
    }
    out_status->client_address[0] = '\0';
    if (r.rest.len > 0) {
        wire_name(&r, out_status->client_address, sizeof out_status->client_address);
    }
    return !r.failed;
}

/* ---- orders ---- */

void group_order_write(const GroupOrder *order, StrBuf *out)
{
    wire_put_u32(out, order->kind);
    wire_put_u32(out, order->group);
    wire_put_u64(out, order->to);
    wire_put_u64(out, order->replica);
    wire_put_u64(out, order->as_of);
    wire_put_text(out, str_from(order->address));
}

bool group_order_read(Str bytes, GroupOrder *out_order)
{
    WireReader r = {.rest = bytes};
    GroupOrder order = {0};
    const uint32_t kind = wire_u32(&r);
    order.group = wire_u32(&r);
    order.to = wire_u64(&r);
    order.replica = wire_u64(&r);
    order.as_of = wire_u64(&r);
    wire_name(&r, order.address, sizeof order.address);
    if (r.failed || kind < ORDER_FOUND || kind > ORDER_VACATE || order.group <= GROUP_HOME || order.group > INT32_MAX ||
        (kind >= ORDER_ADD && !is_id(order.replica))) {
        return false;
    }
    order.kind = (GroupOrderKind)kind;
    *out_order = order;
    return true;
}
