/*
 * session/cluster/survey.h: what one node knows of all members at one moment, from Raft and from their reports.
 *
 * Every node hears from every other, so a follower's survey is as complete as the leader's. It is plain data.
 */
#ifndef RDB_SESSION_CLUSTER_SURVEY_H
#define RDB_SESSION_CLUSTER_SURVEY_H

#include <stddef.h>
#include <stdint.h>

#include "base/ids.h"

enum {
    SURVEY_MEMBERS_MAX = 16,
    SURVEY_ADDRESS_BYTES = 264, /* HOST:PORT and a zero */
    SURVEY_CLUSTER_BYTES = 16,
    SURVEY_VERSION_BYTES = 16,
    SURVEY_ZONE_BYTES = 64,
};

/* A member's health as cluster/health has judged it, in a form that lower layers can read. */
typedef struct SurveyHealth {
    const char *name; /* static */
    bool is_ok, may_lead;
    bool acknowledges; /* it counts for the failure tolerance */
} SurveyHealth;

typedef struct SurveyMember {
    uint32_t id;
    char address[SURVEY_ADDRESS_BYTES];
    bool is_voter;
    bool is_up;        /* it has spoken within two election timeouts */
    bool is_caught_up; /* it has synced what was committed an election timeout ago */
    int64_t silent_us;
    SurveyHealth health;

    /* The rest is what it has said last, and zero if it has said nothing since this node started. */
    uint64_t term;
    Lsn flushed, replayed;
    int64_t flush_lag_us, replay_lag_us; /* the age of the oldest commit that it lacks */
    bool has_report;
    bool serves;       /* it has an open engine */
    bool is_copying;   /* it receives a base copy */
    bool is_stopping;  /* or draining: it wants neither clients nor the lead */
    bool cannot_write; /* its disk is full, fails or hangs, or it has met damage */
    bool is_encrypted;
    uint32_t sessions, processors, cpu_permille;
    uint64_t memory_bytes, disk_free_bytes;
    char version[SURVEY_VERSION_BYTES];
    char zone[SURVEY_ZONE_BYTES];
    int newest_format; /* that its program can write */
} SurveyMember;

typedef struct ClusterSurvey {
    uint8_t cluster[SURVEY_CLUSTER_BYTES];
    uint32_t self, leader; /* leader: 0 = unknown */
    bool leads;            /* this node does, and could commit now */
    uint64_t term;
    Lsn committed; /* as far as this node knows */
    uint32_t voters_wanted;
    int64_t replace_after_us; /* 0 = never */
    uint64_t elections, entries, read_rounds, sent_bytes, received_bytes, refused_connections;
    uint32_t count;
    SurveyMember at[SURVEY_MEMBERS_MAX]; /* in the order of their ids */
} ClusterSurvey;

/* Returns the member with this node id, or NULL if there is none. */
static inline const SurveyMember *survey_member(const ClusterSurvey *survey, uint32_t id)
{
    for (uint32_t i = 0; i < survey->count; i++) {
        if (survey->at[i].id == id) {
            return &survey->at[i];
        }
    }
    return NULL;
}

#endif
