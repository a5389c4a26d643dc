/*
 * sysinfo/behavior.h: asks what the caller's compatibility_level chooses. Private.
 */
#ifndef RDB_SYSINFO_BEHAVIOR_H
#define RDB_SYSINFO_BEHAVIOR_H

#include "settings/compatibility.h"
#include "sysinfo/call.h"

static inline Status sys_has_behavior(SysRow *r, Behavior behavior, bool *out_has)
{
    StrBuf level;
    bool found = false;
    strbuf_init(&level, r->cx->budget);
    const Status st = r->session->setting(r->session->arg, r->cx, STR_LIT("compatibility_level"), &level, &found);
    const bool lacks_memory = level.failed;
    *out_has = level_has_behavior(strbuf_str(&level), behavior);
    strbuf_done(&level);
    return lacks_memory ? ctx_nomem(r->cx, 1) : st;
}

#endif
