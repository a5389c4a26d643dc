/*
 * net/firewall.c: the lists are parsed when their settings have changed, and searched by bisection.
 */
#include "net/firewall.h"

const char FIREWALL_NO_MEMORY[] = "out of memory";

void firewall_init(Firewall *f, ServerSettings *settings, Budget *budget)
{
    *f = (Firewall){.settings = settings, .deny.set.budget = budget, .allow.set.budget = budget};
    mutex_init(&f->mutex, RANK_SERVER);
    u64map_init(&f->connections, budget);
}

void firewall_done(Firewall *f)
{
    VEC_DONE(&f->deny.set);
    VEC_DONE(&f->allow.set);
    u64map_done(&f->connections);
    mutex_done(&f->mutex);
}

/* A value stays where it is until the engine closes, so its address identifies it. False: no memory. */
static bool refresh(FirewallList *list, Str text)
{
    if (text.p == list->text.p && text.len == list->text.len) {
        return true;
    }
    const bool parsed = cidr_set_parse(&list->set, text);
    list->text = parsed ? text : (Str){NULL, 0};
    return parsed;
}

const char *firewall_filter(const CidrSet *deny, const CidrSet *allow, const NetAddr *peer)
{
    if (cidr_set_has(deny, peer)) {
        return "the address is in firewall_deny";
    }
    const bool is_allowed = peer->family == NET_UNIX || allow->n == 0 || cidr_set_has(allow, peer);
    return is_allowed ? NULL : "the address is not in firewall_allow";
}

static const char *enter_locked(Firewall *f, const NetAddr *peer)
{
    const uint64_t limit = (uint64_t)server_setting(f->settings, SETTING_firewall_max_connections_per_address).i;
    const uint64_t client = cidr_client_key(peer);
    uint64_t open = 0;
    if (!refresh(&f->deny, server_setting(f->settings, SETTING_firewall_deny).s) ||
        !refresh(&f->allow, server_setting(f->settings, SETTING_firewall_allow).s)) {
        return FIREWALL_NO_MEMORY;
    }
    const char *refusal = firewall_filter(&f->deny.set, &f->allow.set, peer);
    if (refusal != NULL) {
        return refusal;
    }
    if (u64map_get(&f->connections, client, &open) && limit > 0 && open >= limit) {
        return "the address has reached firewall_max_connections_per_address";
    }
    return u64map_put(&f->connections, client, open + 1) ? NULL : FIREWALL_NO_MEMORY;
}

const char *firewall_enter(Firewall *f, const NetAddr *peer)
{
    if (peer->family == NET_UNIX) {
        return NULL;
    }
    mutex_lock(&f->mutex);
    const char *refusal = enter_locked(f, peer);
    mutex_unlock(&f->mutex);
    return refusal;
}

void firewall_leave(Firewall *f, const NetAddr *peer)
{
    const uint64_t client = cidr_client_key(peer);
    uint64_t open = 0;
    if (peer->family == NET_UNIX) {
        return;
    }
    mutex_lock(&f->mutex);
    const bool was_counted = u64map_remove(&f->connections, client, &open);
    const bool is_kept = open <= 1 || u64map_put(&f->connections, client, open - 1); /* into the room just made */
    mutex_unlock(&f->mutex);
    ASSERT(was_counted && is_kept);
}
