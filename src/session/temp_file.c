/*
 * session/temp_file.c: see temp_file.h.
 */
#include "session/temp_file.h"

#include "session/core.h"

Status session_temp_create(Session *s, Error *err, TempFile **out_file)
{
    return temp_create(s->engine->vfs, &s->own->temp_quota, err, out_file);
}
