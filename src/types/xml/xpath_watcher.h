/*
 * types/xml/xpath_watcher.h: a thread that stops a long evaluation of XPath when its statement is interrupted.
 *
 * libxml2 calls nothing back while it walks an axis, but it compares its count of steps with a limit at each one. The
 * watcher lowers that limit. libxml2 reads it without a lock, and is correct with the old word as with the new one.
 *
 * One watcher serves any number of evaluations, one after another. It ends within the call that has started it.
 */
#ifndef RDB_TYPES_XML_XPATH_WATCHER_H
#define RDB_TYPES_XML_XPATH_WATCHER_H

#include "base/ctx.h"

typedef struct XpathWatcher XpathWatcher;

/* Returns NULL if `cx` has no interrupts, or without memory or a thread. The other functions then do nothing. */
XpathWatcher *xpath_watcher_new(const Ctx *cx);
/*
 * Until the next call, *steps_max becomes 1 soon after the context has an interrupt for which ctx_poll fails. With NULL
 * nothing is watched, and the caller may use the former limit again.
 */
void xpath_watcher_watch(XpathWatcher *w, unsigned long *steps_max);
/* Waits for the thread to end. */
void xpath_watcher_free(XpathWatcher *w);

#endif
