/*
 * session/engine/parts.c: calls the parts of an engine (part.h).
 */
#include "session/engine/part.h"

#include "session/core.h"

enum { FORWARD, BACKWARD };

/* Calls `member` of each part that has it. */
#define CALL_PARTS(engine, order, member, ...)                                                                         \
    for (size_t i = 0, n = (engine)->modules->n_parts; i < n; i++) {                                                   \
        const EnginePart *part = (engine)->modules->parts[(order) == FORWARD ? i : n - 1 - i];                         \
        if (part->member != NULL) {                                                                                    \
            part->member(__VA_ARGS__);                                                                                 \
        }                                                                                                              \
    }

Status parts_prepare(Engine *e, const EngineOptions *o, Error *err)
{
    for (size_t i = 0; i < e->modules->n_parts; i++) {
        const EnginePart *part = e->modules->parts[i];
        TRY(part->prepare != NULL ? part->prepare(e, o, err) : ST_OK);
    }
    return ST_OK;
}

Status parts_step(Ctx *cx, Engine *e, EngineStep step)
{
    for (size_t i = 0; i < e->modules->n_parts; i++) {
        const EnginePart *part = e->modules->parts[i];
        TRY(part->steps[step] != NULL ? part->steps[step](cx, e) : ST_OK);
    }
    return ST_OK;
}

void parts_interrupt(Engine *e)
{
    CALL_PARTS(e, BACKWARD, interrupt, e);
}

void parts_stop(Engine *e)
{
    CALL_PARTS(e, BACKWARD, stop, e);
}

void parts_close(Engine *e, bool checkpoint)
{
    CALL_PARTS(e, BACKWARD, close, e, checkpoint);
}

void parts_release(Engine *e)
{
    CALL_PARTS(e, BACKWARD, release, e);
}

Status parts_write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    for (size_t i = 0; i < e->modules->n_parts; i++) {
        const EnginePart *part = e->modules->parts[i];
        TRY(part->write_metrics != NULL ? part->write_metrics(cx, e, out) : ST_OK);
    }
    return ST_OK;
}

void parts_definitions_changed(Engine *e)
{
    CALL_PARTS(e, BACKWARD, definitions_changed, e);
}

Status parts_database_arrived(Session *s, Oid database)
{
    for (size_t i = 0; i < s->engine->modules->n_parts; i++) {
        const EnginePart *part = s->engine->modules->parts[i];
        if (part->database_arrived != NULL) {
            TRY(part->database_arrived(s, database));
        }
    }
    return ST_OK;
}

void parts_settings_changed(Engine *e)
{
    CALL_PARTS(e, FORWARD, settings_changed, e);
}

void parts_clients_resume(Engine *e)
{
    CALL_PARTS(e, FORWARD, clients_resume, e);
}

Status parts_name_changed(Session *s, const NameChange *change)
{
    for (size_t i = 0; i < s->engine->modules->n_parts; i++) {
        const EnginePart *part = s->engine->modules->parts[i];
        TRY(part->name_changed != NULL ? part->name_changed(s, change) : ST_OK);
    }
    return ST_OK;
}

void parts_session_ends(Session *s)
{
    CALL_PARTS(s->engine, BACKWARD, session_ends, s);
}

bool parts_hold_session(const Session *s)
{
    for (size_t i = 0; i < s->engine->modules->n_parts; i++) {
        const EnginePart *part = s->engine->modules->parts[i];
        if (part->holds_session != NULL && part->holds_session(s)) {
            return true;
        }
    }
    return false;
}

Registry *parts_registry(Engine *e)
{
    return &e->registry;
}
