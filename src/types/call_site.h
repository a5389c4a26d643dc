/*
 * types/call_site.h: what the caller of a KERNEL_SITE kernel keeps for it. FnCtx.site points to CallSite.object.
 *
 * A kernel that prepares a long argument must recognise it in later rows. The address cannot tell, because it is reused
 * for other bytes, and a comparison costs the argument's length. So the caller may give the argument a *serial*: at one
 * call site, two strings with the same address, length and serial have the same bytes.
 */
#ifndef RDB_TYPES_CALL_SITE_H
#define RDB_TYPES_CALL_SITE_H

#include "types/func.h"

enum { ARG_SERIAL_NONE = 0 }; /* It says nothing about the bytes. */

typedef struct CallSite {
    void *object; /* the kernel's SiteObject, or NULL; fn_site_free frees it */
    uint64_t (*arg_serial)(const FnCtx *fx, unsigned arg, const StrView *value); /* may be NULL */
} CallSite;

/*
 * Returns the serial of `value`, which points into the vector of argument number `arg` of the running kernel. For a
 * string that lies elsewhere it is ARG_SERIAL_NONE.
 */
static inline uint64_t fn_arg_serial(const FnCtx *fx, unsigned arg, const StrView *value)
{
    const CallSite *site = (const CallSite *)fx->site;
    return site != NULL && site->arg_serial != NULL ? site->arg_serial(fx, arg, value) : ARG_SERIAL_NONE;
}

#endif
