/*
 * raft/batch.c: which members get the entries of a busy leader in batches.
 *
 * A commit needs a majority. Each further member costs the leader two messages, and itself a sync, for every entry. So while
 * the voters that answered first are a majority, the appends to the others gather in their backlog (send.c) and leave as one.
 * When a commit is late, all batches leave, and whoever answers first is needed from then on. Only the time of sending changes.
 */
#include "raft/group_int.h"

enum {
    BATCH_US = 100 * 1000, /* from one append to the next */
    BATCH_ENTRIES_MAX = 16,
    BATCHED_ENTRY_BYTES_MAX = ENTRY_RECORDS_BYTES / BATCH_ENTRIES_MAX,
    URGENT_US = 100 * 1000,
};

static bool majority_stands_without(const RaftGroup *g, const Link *spare)
{
    uint32_t voters = 0, prompt = 0;
    for (uint32_t i = 0; i < g->members.count; i++) {
        const Link *link = &g->links[i];
        const bool is_prompt = link->id == g->id || (link->match >= g->commit && !link_has_backlog(link));
        voters += g->members.at[i].voter;
        prompt += g->members.at[i].voter && link != spare && is_prompt;
    }
    return prompt > voters / 2;
}

static bool may_wait(const RaftGroup *g, const Link *link, const RaftMessage *append)
{
    const bool is_only_open_entry = append->entry_count == 1 && append->index == g->commit;
    const bool has_room = !link_has_backlog(link) ||
                          (link->batch_due_us != 0 && append->index + 1 - link->backlog_after < BATCH_ENTRIES_MAX);
    return is_only_open_entry && has_room && g->proposal.len > 0 && g->proposal.len <= BATCHED_ENTRY_BYTES_MAX &&
           g->now_us < link->append_us + BATCH_US && g->now_us >= link->urgent_until_us &&
           majority_stands_without(g, link);
}

void raft_batch_decide(RaftGroup *g, Link *link, const RaftMessage *append)
{
    const RaftReady *ready = &g->turn.ready;
    /* A member that is being removed must hear of the commit before its link is forgotten. */
    if (ready->entry_count > 0 && ready->entries[0].is_members) {
        link->urgent_until_us = g->now_us + group_timeout_us(g);
    }
    link->batch_due_us = may_wait(g, link, append) ? link->append_us + BATCH_US : 0;
}

void raft_batch_urge(RaftGroup *g, Link *link)
{
    link->batch_due_us = 0;
    if (link->urgent_until_us < g->now_us + URGENT_US) {
        link->urgent_until_us = g->now_us + URGENT_US;
    }
}

void raft_batch_end_due(RaftGroup *g)
{
    const bool is_late = g->last_index > g->commit && g->now_us >= g->lead.next_entry_us;
    for (Link *link = g->links; link < g->links + g->members.count; link++) {
        if (is_late || g->lead.transfer != TRANSFER_NONE || g->now_us >= link->batch_due_us) {
            link->batch_due_us = 0;
        }
    }
}
