/*
 * sysinfo/notify.c: pg_notify, pg_listening_channels and pg_notification_queue_usage.
 */
#include "sysinfo/sysinfo_int.h"

static Str text_or_empty(const SysRow *r, unsigned i)
{
    return r->args[i] != NULL ? sys_str(r, i) : STR_LIT("");
}

SYS_FN(notify)
{
    return r->session->notify(r->session->arg, text_or_empty(r, 0), text_or_empty(r, 1));
}

SYS_FN(queue_usage)
{
    r->value.f64 = r->session->notify_usage(r->session->arg);
    return ST_OK;
}

typedef struct ChannelRows {
    FnCtx *fx;
    SrfState *state;
} ChannelRows;

static Status add_channel(void *arg, Str channel)
{
    ChannelRows *rows = arg;
    StrView name = strview_make(channel.p, (uint32_t)channel.len);
    return srf_add(rows->fx, rows->state, (const void *[]){&name});
}

static Status listening_channels(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    (void)values;
    TRY(sys_begin(fx, &r));
    return r.session->channels(r.session->arg, add_channel, &(ChannelRows){fx, state});
}

static const KernelDef kernels[] = {SYS("pg_notify", notify, FN_HAS_EFFECTS | FN_ANY_ROLE | FN_ANY_GROUP),
                                    SYS("pg_notification_queue_usage", queue_usage, FN_READS_SESSION)};
static const SrfDef srfs[] = {{.fn = 3035, .rows = listening_channels, .flags = FN_READS_SESSION}};
const SysList sys_notify_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
