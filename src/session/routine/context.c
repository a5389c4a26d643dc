/*
 * session/routine/context.c: a routine's rights and SET clauses, for the time of a call.
 */
#include "session/access/authors.h"
#include "session/access/caller.h"
#include "session/access/restoring.h"
#include "session/routine/routine_int.h"

static Str name_of(const char *setting)
{
    return (Str){setting, strcspn(setting, "=")};
}

static Status apply_settings(Session *s, const CachedRoutine *r)
{
    const bool holds_loan = s->sys.holds_loan;
    Status st = ST_OK;
    s->sys.holds_loan = false; /* these values are constants, and end with the call */
    for (uint32_t i = 0; st == ST_OK && i < r->n_settings; i++) {
        const Str name = name_of(r->settings[i]);
        st = session_set(s, name, str_from(name.p + name.len + 1), true);
    }
    s->sys.holds_loan |= holds_loan;
    return st;
}

static void restore_settings(Session *s, const CachedRoutine *r, size_t mark)
{
    for (uint32_t i = 0; i < r->n_settings; i++) {
        caller_end_local(s, name_of(r->settings[i]), mark);
    }
    if (r->n_settings > 0) {
        facts_from_settings(s);
    }
}

Status routine_restore_names(Session *s, const CatView *before, bool had_own_path)
{
    TRY(session_prepare(s));
    s->view.role = before->role;
    if (!had_own_path) {
        s->view.path = before->path;
        s->view.n_path = before->n_path;
    }
    return ST_OK;
}

typedef struct InContext {
    Session *session;
    const CachedRoutine *cached;
    RoutineWork *work;
    void *arg;
} InContext;

/*
 * Runs the work of an InContext under the routine's SECURITY DEFINER and SET clauses, in a frame of its own if it has
 * any.
 */
static Status as_declared(void *arg)
{
    const InContext *c = arg;
    Session *s = c->session;
    const CachedRoutine *r = c->cached;
    const Routine *routine = &r->routine;
    if (LIKELY(!r->is_definer && r->n_settings == 0)) {
        return c->work(s, r, c->arg);
    }
    if (r->is_definer && s->own->access.loaded_table != 0) {
        TRY(restoring_enter_definer(s, routine->owner));
    }
    const CatView before = s->view;
    const bool had_own_path = before.path == s->own->names.path.v;
    const FrameOptions options = {.snapshot = routine->volatility == 'v' ? FRAME_VOLATILE : FRAME_READ_ONLY,
                                  .role = r->is_definer ? routine->owner : 0,
                                  .becomes_user = r->is_definer};
    const size_t mark = settings_mark(s->settings);
    Frame *frame = NULL;
    TRY(frame_push(s, &options, &frame));
    Status st = apply_settings(s, r);
    if (st == ST_OK) {
        st = session_prepare(s);
    }
    if (st == ST_OK) {
        st = c->work(s, r, c->arg);
    }
    restore_settings(s, r, mark);
    TRY(frame_pop(frame, st));
    return routine_restore_names(s, &before, had_own_path);
}

static void set_former_owner(Session *s, Oid role)
{
    if (UNLIKELY(s->view.former_owner != role)) {
        s->view.former_owner = role;
        s->own->names.are_old = true;
        s->own->names.rights_serial++;
    }
}

/*
 * Runs the routine, with the view's former_owner set if the routine has kept its author after a change of owner. An
 * author that calls such a routine itself has only the privileges that it has now.
 */
static Status with_former_rights(void *arg)
{
    const InContext *c = arg;
    Session *s = c->session;
    const CachedRoutine *r = c->cached;
    const Oid outer = s->view.former_owner, author = r->routine.owner;
    set_former_owner(s, r->is_kept && (r->is_definer || s->own->frame->is_lowered || outer == author) ? author : 0);
    const bool may_write_in_load = s->own->access.loaded_table != 0 && r->routine.volatility == 'v';
    const Status st = UNLIKELY(may_write_in_load) ? restoring_call(s, as_declared, arg) : as_declared(arg);
    set_former_owner(s, outer);
    return st;
}

Status routine_in_context(Session *s, const CachedRoutine *r, RoutineWork *work, void *arg)
{
    const AuthoredCode code = {.author = r->routine.is_validation ? 0 : r->routine.owner, .is_binding = r->is_kept};
    CatReadSet *outer = session_record_routine_reads(s);
    s->own->routines.immutable_calls += r->routine.volatility == 'i';
    const Status st = authors_run(s, &code, with_former_rights, &(InContext){s, r, work, arg});
    catalog_record_reads(&s->view, outer);
    return st;
}
