/*
 * The matcher asks for interrupts only when it builds a state or enters a subexpression, so it could try many starts
 * or split points of a long text without asking. It has a trace point in each such round, which becomes a poll here.
 */
#include_next "regex/regguts.h"

#undef MDEBUG
#define MDEBUG(unused)                                                                                                 \
    {                                                                                                                  \
        if (CANCEL_REQUESTED(v->re)) {                                                                                 \
            ERR(REG_CANCEL);                                                                                           \
        }                                                                                                              \
    }
