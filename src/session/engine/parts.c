/*
 * session/engine/parts.c: calls the parts of an engine (part.h).
 */
#include "session/engine/part.h"

#include "session/core.h"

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
    for (size_t i = e->modules->n_parts; i-- > 0;) {
        const EnginePart *part = e->modules->parts[i];
        if (part->interrupt != NULL) {
            part->interrupt(e);
        }
    }
}

void parts_stop(Engine *e)
{
    for (size_t i = e->modules->n_parts; i-- > 0;) {
        const EnginePart *part = e->modules->parts[i];
        if (part->stop != NULL) {
            part->stop(e);
        }
    }
}

void parts_close(Engine *e, bool checkpoint)
{
    for (size_t i = e->modules->n_parts; i-- > 0;) {
        const EnginePart *part = e->modules->parts[i];
        if (part->close != NULL) {
            part->close(e, checkpoint);
        }
    }
}

void parts_release(Engine *e)
{
    for (size_t i = e->modules->n_parts; i-- > 0;) {
        const EnginePart *part = e->modules->parts[i];
        if (part->release != NULL) {
            part->release(e);
        }
    }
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
    for (size_t i = e->modules->n_parts; i-- > 0;) {
        const EnginePart *part = e->modules->parts[i];
        if (part->definitions_changed != NULL) {
            part->definitions_changed(e);
        }
    }
}

void parts_settings_changed(Engine *e)
{
    for (size_t i = 0; i < e->modules->n_parts; i++) {
        const EnginePart *part = e->modules->parts[i];
        if (part->settings_changed != NULL) {
            part->settings_changed(e);
        }
    }
}

void parts_clients_resume(Engine *e)
{
    for (size_t i = 0; i < e->modules->n_parts; i++) {
        const EnginePart *part = e->modules->parts[i];
        if (part->clients_resume != NULL) {
            part->clients_resume(e);
        }
    }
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
    for (size_t i = s->engine->modules->n_parts; i-- > 0;) {
        const EnginePart *part = s->engine->modules->parts[i];
        if (part->session_ends != NULL) {
            part->session_ends(s);
        }
    }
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
