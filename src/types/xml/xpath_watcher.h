/*
 * types/xml/xpath_watcher.h: a thread that stops a long evaluation of XPath when its statement is interrupted.
 *
 * libxml2 calls nothing back while it walks an axis, but it compares its count of steps with a limit at each one. The
 * watcher lowers that limit.
 */
#ifndef RDB_TYPES_XML_XPATH_WATCHER_H
#define RDB_TYPES_XML_XPATH_WATCHER_H

#include "base/ctx.h"
#include "os/thread.h"

/* It begins zeroed, and does not move while it runs. */
typedef struct XpathWatcher {
    OsThread *thread; /* NULL: it does not run */
    const Ctx *cx;
    unsigned long *steps_max;
    _Atomic uint32_t must_stop;
} XpathWatcher;

/*
 * From now on *steps_max becomes 1 soon after `cx` has an interrupt for which ctx_poll fails. Nothing happens if `cx` has
 * no interrupts, or no thread can be started.
 */
void xpath_watcher_start(XpathWatcher *w, const Ctx *cx, unsigned long *steps_max);
/* Waits for the thread to end, if it runs. */
void xpath_watcher_stop(XpathWatcher *w);

#endif
