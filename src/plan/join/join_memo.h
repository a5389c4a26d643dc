/*
 * plan/join/join_memo.h: how a nested loop caches the rows of its right side by its parameters (exec/repeat/memo.h).
 */
#ifndef RDB_PLAN_JOIN_MEMO_H
#define RDB_PLAN_JOIN_MEMO_H

typedef struct PhysicalMemo {
    double values;    /* how many different ones the parameters are expected to take; 0: they hardly repeat */
    bool lasts;       /* the right side reads no other exec parameters, so the cache outlasts a restart of the loop */
    bool has_one_row; /* at most, so a result is complete before the right side has ended */
} PhysicalMemo;

#endif
