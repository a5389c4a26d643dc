/*
 * session/past/as_of.c: reading the setting as_of, and deciding which statements it applies to (see as_of.h).
 */
#include <stdio.h>

#include "session/core.h"

#define DAY_US INT64_C(86400000000)
enum { MONTH_DAYS = 30, AGE_DAYS_MAX = 1000 * 365 };

/* ---- texts ---- */

static bool read_as(Session *s, Oid type, Str text, void *out_value)
{
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, &s->budget, s->cx.arena);
    FnCtx fx = {.cx = &cx, .arena = cx.arena, .facts = &s->facts};
    const ValueType t = value_type_of(type);
    return type_in(&fx, &t, text, cx.arena, out_value) == ST_OK;
}

static bool read_interval(Session *s, Str text, int64_t *out_us)
{
    Interval v;
    if (!read_as(s, OID_INTERVAL, text, &v)) {
        return false;
    }
    const int64_t days = (int64_t)v.months * MONTH_DAYS + v.days + v.time_us / DAY_US;
    if (days < -AGE_DAYS_MAX || days > AGE_DAYS_MAX) {
        return false;
    }
    *out_us = days * DAY_US + v.time_us % DAY_US;
    return true;
}

static AsOf read_setting(Session *s, Str text)
{
    AsOf a = {.is_set = true, .moment.kind = MOMENT_TIME};
    text = str_trim(text);
    if (text.len == 0) {
        return (AsOf){0};
    }
    if (read_as(s, OID_PG_LSN, text, &a.moment.value)) {
        a.moment.kind = MOMENT_POSITION;
    } else if (text.p[0] != '-' && read_as(s, OID_TIMESTAMPTZ, text, &a.moment.value)) {
        a.is_invalid = a.moment.value == INT64_MAX || a.moment.value == INT64_MIN;
    } else {
        a.is_relative = read_interval(s, text, &a.moment.value);
        a.is_invalid = !a.is_relative;
    }
    return a;
}

static Status write_time(Session *s, int64_t time_us, Str *out_value, char buf[CANONICAL_BYTES])
{
    const SessionFacts utc = session_facts_default;
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &utc};
    const ValueType t = value_type_of(OID_TIMESTAMPTZ);
    StrBuf text;
    strbuf_init(&text, &s->budget);
    Status st = type_out(&fx, &t, &time_us, &text);
    if (st == ST_OK && text.failed) {
        st = ctx_nomem(&s->cx, CANONICAL_BYTES);
    }
    if (st == ST_OK) {
        (void)snprintf(buf, CANONICAL_BYTES, "%s", text.p);
        *out_value = str_from(buf);
    }
    strbuf_done(&text);
    return st;
}

static Status refuse(Session *s, Str value, const char *detail)
{
    const Status st = err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "invalid value for parameter \"as_of\": \"%.*s\"",
                              (int)value.len, value.p);
    err_detail(&s->error, "%s", detail);
    err_hint(&s->error, "Write a timestamp, a log position such as '0/16B3748', or an interval such as '-5 min'.");
    return st;
}

static Status rewrite(Session *s, bool pins, Str *io_value, char buf[CANONICAL_BYTES])
{
    const AsOf a = read_setting(s, *io_value);
    const int64_t now_us = os_wall_us() - EPOCH_2000_US;
    if (a.is_invalid) {
        return refuse(s, *io_value, "It names no moment.");
    }
    if (a.moment.kind != MOMENT_TIME) {
        if (!a.is_set) {
            *io_value = STR_LIT("");
        }
        return ST_OK;
    }
    const int64_t time_us = a.is_relative ? now_us + a.moment.value : a.moment.value;
    if (time_us > now_us) {
        return refuse(s, *io_value, "That moment lies in the future.");
    }
    return pins || !a.is_relative ? write_time(s, time_us, io_value, buf) : ST_OK;
}

Status as_of_canonical(Session *s, Str *io_value, char buf[CANONICAL_BYTES])
{
    return rewrite(s, false, io_value, buf);
}

Status as_of_pin(Session *s, Str *io_value, char buf[CANONICAL_BYTES])
{
    s->own->as_of.ignored = (ExecMoment){0};
    return io_value->p != NULL ? rewrite(s, true, io_value, buf) : ST_OK;
}

void as_of_from_settings(Session *s)
{
    SessionPrivate *own = s->own;
    const Str text = setting_str(s->settings, SETTING_as_of);
    const AsOf before = own->as_of;
    if (LIKELY(text.len == 0 && !before.is_set)) {
        return;
    }
    own->as_of = session_is_automatic(s) ? (AsOf){0} : read_setting(s, text);
    own->as_of.ignored = before.ignored;
    s->sys.read_only = own->as_of.is_set ? &own->as_of.is_set : &own->block.read_only;
    if (own->as_of.is_set != before.is_set) {
        own->block.serial++; /* A portal that is bound but has not run is planned again. */
    }
}

/* ---- statements ---- */

bool as_of_applies(const Session *s)
{
    const AsOf *a = &s->own->as_of;
    return UNLIKELY(a->is_set) && !s->own->frame->options.internal &&
           (a->moment.kind != a->ignored.kind || a->moment.value != a->ignored.value);
}

ExecMoment as_of_moment(const Session *s)
{
    const AsOf *a = &s->own->as_of;
    if (a->is_invalid) {
        return (ExecMoment){0};
    }
    return a->is_relative ? (ExecMoment){MOMENT_TIME, s->facts.transaction_us + a->moment.value} : a->moment;
}

Status as_of_refuse_write(Session *s, const char *command)
{
    const Status st =
        err_set(&s->error, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute %s in a read-only transaction", command);
    err_hint(&s->error, "The session reads the past until RESET as_of.");
    return st;
}

ExecMoment as_of_ignore(Session *s, bool ignores)
{
    const ExecMoment outer = s->own->as_of.ignored;
    s->own->as_of.ignored = ignores ? s->own->as_of.moment : outer;
    return outer;
}

Status as_of_follow_query(Session *s, const char *function, bool reads_present, ExecMoment *out_outer)
{
    const Portal *query = s->own->frame->computing;
    if (!reads_present && query != NULL && query->plan->reads_past) {
        const ExecMoment now = as_of_moment(s);
        if (!s->own->as_of.is_set || now.kind != query->env.as_of.kind || now.value != query->env.as_of.value) {
            const Status st =
                err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "cannot call function %s, because as_of has changed since its query began", function);
            err_hint(&s->error, "Fetch all rows before you change as_of.");
            return st;
        }
    }
    *out_outer = as_of_ignore(s, reads_present || (query != NULL && !query->plan->reads_past));
    return ST_OK;
}

void as_of_heed(Session *s, ExecMoment outer)
{
    s->own->as_of.ignored = outer;
}
