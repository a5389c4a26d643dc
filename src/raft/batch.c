/*
 * raft/batch.c: which members get the entries of a busy leader in batches.
 *
 * A commit needs a majority. Each further member costs the leader two messages, and itself a sync, for every entry. So while
 * the voters that answered first are a majority, the appends to the others gather in their backlog (send.c) and leave as one.
 * When a commit is late, all batches leave, and whoever answers first is needed from then on. Only the time of sending changes.
 *
 * At moderate rates every voter has answered before the next entry, so the leader has a choice. A voter that answers much more
 * slowly gets the batches. Voters of similar speed take turns, which divides the work evenly over the nodes.
 */
#include "raft/group_int.h"

#include "base/minmax.h"

enum {
    BATCH_US = 100 * 1000, /* from one append to the next */
    BATCH_ENTRIES_MAX = 16,
    BATCHED_ENTRY_BYTES_MAX = ENTRY_RECORDS_BYTES / BATCH_ENTRIES_MAX,
    URGENT_US = 100 * 1000,
    ANSWERS_IN_MEAN = 8,
    /* Answer times that differ by less than half, plus this much, count as similar. */
    SIMILAR_ANSWER_US = 250,
};

/* ---- answer times ---- */

void raft_batch_note_append(RaftGroup *g, Link *link, const RaftMessage *append)
{
    if (link->timed_index == 0) {
        link->timed_index = append->index + append->entry_count;
        link->timed_since_us = g->now_us;
    }
}

void raft_batch_note_answer(RaftGroup *g, Link *link)
{
    if (link->timed_index == 0 || link->match < link->timed_index) {
        return;
    }
    const int64_t taken_us = MIN(g->now_us - link->timed_since_us, BATCH_US);
    link->answer_us += (taken_us - link->answer_us) / ANSWERS_IN_MEAN;
    link->timed_index = 0;
}

static bool is_much_slower(const Link *link, const Link *other)
{
    return link->answer_us > other->answer_us + other->answer_us / 2 + SIMILAR_ANSWER_US;
}

/* ---- batches ---- */

static bool is_up_to_date(const RaftGroup *g, const Link *link)
{
    return link->match >= g->commit && !link_has_backlog(link);
}

/* May commits rely on `voter` while `spare` gets batches? */
static bool can_stand_in(const RaftGroup *g, const Link *voter, const Link *spare)
{
    if (voter->id == g->id) {
        return true;
    }
    if (voter == spare || !is_up_to_date(g, voter)) {
        return false;
    }
    if (!is_up_to_date(g, spare) || is_much_slower(spare, voter)) {
        return true;
    }
    const bool has_turn = voter->batch_begun_us >= spare->batch_begun_us || g->now_us < voter->urgent_until_us;
    return has_turn && !is_much_slower(voter, spare);
}

static bool majority_stands_without(const RaftGroup *g, const Link *spare)
{
    uint32_t voters = 0, standing = 0;
    for (uint32_t i = 0; i < g->members.count; i++) {
        voters += g->members.at[i].voter;
        standing += g->members.at[i].voter && can_stand_in(g, &g->links[i], spare);
    }
    return standing > voters / 2;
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
    if (link->batch_due_us != 0 && !link_has_backlog(link)) {
        link->batch_begun_us = g->now_us;
    }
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
